import assert from 'node:assert/strict';
import { spawn, spawnSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { rmSync } from 'node:fs';
import { createServer, type Server, type Socket } from 'node:net';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { systemClock } from '../../common/base/clock.ts';
import { isFileRegion, type ReplyPart } from '../../common/base/files/file-region.ts';
import type { FileHandle } from '../../common/base/files/file-system.ts';
import { seededRandom } from '../../common/base/random.ts';
import { atDepth, freshSeed } from '../../common/base/random-tests.test-support.ts';
import { IoBatch } from '../../common/base/scheduling/io-batch.ts';
import { until } from '../../common/base/until.test-support.ts';
import { patternBytes, RawClient, RegionCounter, sleep } from '../../common/network/loopback.test-support.ts';
import { nodeTransport, type TransportSocket } from '../../common/network/transport.ts';
import { disk } from '../system/files/disk.ts';
import { makeTemporaryDirectory } from '../system/files/temporary-directory.ts';
import { Errno, type Libc, libc } from '../system/process/libc.ts';
import { createSendStatistics, RegionSender, type SendStatistics } from './send-file.ts';
import { SocketWriter } from './socket-writer.ts';

const directory = makeTemporaryDirectory('sluice-send');
const CONTENT = patternBytes(24 * 1024 * 1024 + 77);
const file = disk.open(join(directory, 'content'));
file.writeSync([CONTENT], 0);
after(() => {
  file.close();
  rmSync(directory, { recursive: true, force: true });
});

interface Harness {
  readonly client: RawClient;
  readonly writer: SocketWriter;
  readonly socket: TransportSocket;
  readonly statistics: SendStatistics;
  readonly failures: unknown[];
  closed: boolean;
}

/** Connects a client to a server that sends with a `SocketWriter`. */
async function createHarness(systemCalls: Libc | undefined): Promise<Harness> {
  const statistics = createSendStatistics();
  const failures: unknown[] = [];
  let harness: Harness | undefined;
  let client: RawClient | undefined;
  const server = await nodeTransport.listen(
    { host: '127.0.0.1', port: 0, backlog: 5 },
    {
      admit: (_address, decide) => decide(true),
      onGone: () => undefined,
      onAcceptError: (error) => assert.fail(error),
      onSocket: (socket) => {
        const writer = new SocketWriter({
          socket,
          libc: systemCalls,
          statistics,
          onProgress: () => undefined,
          onFailure: (error) => {
            failures.push(error);
            socket.destroy();
          },
        });
        const created = { client: client!, writer, socket, statistics, failures, closed: false };
        harness = created;
        return {
          onData: () => undefined,
          onEnd: () => socket.end(),
          onDrain: () => undefined,
          onClose: () => {
            created.closed = true;
            writer.abort();
          },
        };
      },
    },
  );
  client = new RawClient(server.port);
  await until(() => harness !== undefined, 'the connection is accepted');
  server.close();
  return harness!;
}

function send(target: Harness, parts: readonly ReplyPart[]): void {
  target.writer.enqueue(parts);
  target.writer.flush();
}

async function finish(target: Harness): Promise<void> {
  target.client.socket.destroy();
  await until(() => target.closed, 'the server side is closed');
}

const variants: { name: string; calls: Libc | undefined; skip: string | false }[] = [
  { name: 'with sendfile', calls: libc, skip: libc === undefined ? 'needs Linux and koffi' : false },
  { name: 'by copying', calls: undefined, skip: false },
];

for (const { name, calls, skip } of variants) {
  test(`random replies of buffers and regions arrive byte for byte ${name}`, { skip }, async () => {
    const random = seededRandom(freshSeed);
    const target = await createHarness(calls);
    const regions = new RegionCounter();
    const expected: Buffer[] = [];
    let total = 0;
    while (total < atDepth({ quick: 10, thorough: 100 }) * 1024 * 1024) {
      const parts: ReplyPart[] = [];
      for (let count = random.below(6); count >= 0; count--) {
        const length = [1, 100, 5000, 300_000, 6_000_000][random.below(5)]! + random.below(1000);
        const position = random.below(CONTENT.length - length);
        if (random.fraction() < 0.5) parts.push(regions.region(file, position, length));
        else if (length < 400_000) parts.push(CONTENT.subarray(position, position + length));
        else continue;
        expected.push(CONTENT.subarray(position, position + length));
        total += length;
      }
      send(target, parts);
      if (random.fraction() < 0.3) await sleep(random.below(4));
    }
    await until(() => target.client.received >= total, `${total} bytes arrive (SLUICE_SEED=${freshSeed})`);
    assert.ok(target.client.bytes().equals(Buffer.concat(expected)), `SLUICE_SEED=${freshSeed}`);
    assert.equal(target.writer.idle, true);
    assert.equal(target.writer.queuedBytes, 0);
    assert.deepEqual([regions.released, regions.releasedTwice], [regions.created, 0]);
    assert.deepEqual(target.failures, []);
    if (calls === undefined) assert.equal(target.statistics.sendfileBytes, 0);
    else {
      const { sendfileBytes, copiedBytes } = target.statistics;
      assert.ok(copiedBytes < sendfileBytes / 50, `${copiedBytes} of ${sendfileBytes} bytes were copied`);
    }
    await finish(target);
  });

  test(`a region is sent after all bytes before it, even if the socket was full ${name}`, { skip }, async () => {
    const target = await createHarness(calls);
    target.client.socket.pause();
    const regions = new RegionCounter();
    const large = patternBytes(9 * 1024 * 1024, 5);
    send(target, [large]);
    assert.ok(target.socket.writableLength > 0, 'the socket is full');
    send(target, [regions.region(file, 100, 1_000_000)]);
    send(target, [regions.region(file, 5, 10), Buffer.from('end')]);
    target.client.socket.resume();
    await until(() => target.client.received === large.length + 1_000_013, 'all bytes arrive');
    const expected = Buffer.concat([
      large,
      CONTENT.subarray(100, 1_000_100),
      CONTENT.subarray(5, 15),
      Buffer.from('end'),
    ]);
    assert.ok(target.client.bytes().equals(expected));
    assert.equal(regions.released, 2);
    await finish(target);
  });

  test(`every region is released once if the client resets the connection ${name}`, { skip }, async () => {
    const target = await createHarness(calls);
    const regions = new RegionCounter();
    for (let count = 0; count < 10; count++) send(target, [Buffer.from('head'), regions.region(file, 0, 20_000_000)]);
    await until(() => target.client.received > 5_000_000, 'the first bytes arrive');
    target.client.socket.resetAndDestroy();
    await until(() => target.closed, 'the server side is closed');
    await until(() => regions.released === regions.created, 'all regions are released');
    await sleep();
    assert.deepEqual([regions.created, regions.released, regions.releasedTwice], [10, 10, 0]);
    assert.equal(target.writer.queuedBytes, 0);
  });

  test(`a client that does not read causes only limited buffering ${name}`, { skip }, async () => {
    const target = await createHarness(calls);
    target.client.socket.pause();
    const regions = new RegionCounter();
    send(target, [regions.region(file, 0, 20_000_000)]);
    await sleep(100);
    assert.ok(target.socket.writableLength <= 256 * 1024, `${target.socket.writableLength} bytes are held`);
    assert.equal(regions.released, 0);
    await finish(target);
    await until(() => regions.released === 1, 'the region is released');
  });

  test(`a file shorter than its region fails the connection ${name}`, { skip }, async () => {
    const target = await createHarness(calls);
    const regions = new RegionCounter();
    send(target, [regions.region(file, CONTENT.length - 1000, 5000)]);
    await until(() => target.failures.length > 0 && target.closed, 'the connection fails');
    assert.match(String(target.failures[0]), /FILE_TRUNCATED|shorter than the response/);
    assert.equal(regions.released, 1);
  });
}

test('a file without a descriptor is copied', async () => {
  const target = await createHarness(libc);
  const regions = new RegionCounter();
  const simulated: FileHandle = {
    path: 'simulated',
    fd: -1,
    size: () => file.size(),
    writeSync: () => undefined,
    readSync: (into, position) => file.readSync(into, position),
    read: (into, position) => file.read(into, position),
    truncateSync: () => undefined,
    sync: async () => undefined,
    syncNow: () => undefined,
    close: () => undefined,
  };
  send(target, [regions.region(simulated, 3, 1_000_000), regions.region(file, 0, 50_000)]);
  await until(() => target.client.received === 1_050_000, 'all bytes arrive');
  assert.ok(target.client.bytes().equals(Buffer.concat([CONTENT.subarray(3, 1_000_003), CONTENT.subarray(0, 50_000)])));
  assert.equal(target.statistics.copiedBytes, libc === undefined ? 1_050_000 : 1_000_000);
  await finish(target);
});

test('a file stays open until a pending read ends, even if the client disconnects', async () => {
  const target = await createHarness(undefined);
  const regions = new RegionCounter();
  let endRead: ((count: number) => void) | undefined;
  const slow = { ...simulatedReads(), read: () => new Promise<number>((resolve) => (endRead = resolve)) };
  send(target, [regions.region(slow, 0, 1000), regions.region(file, 0, 10)]);
  await until(() => endRead !== undefined, 'the read starts');
  await finish(target);
  assert.equal(regions.released, 1, 'only the region without a pending read is released');
  endRead!(1000);
  await until(() => regions.released === 2, 'the other region is released');
  assert.equal(regions.releasedTwice, 0);
});

function simulatedReads(): FileHandle {
  return {
    path: 'simulated',
    fd: -1,
    size: () => 0,
    writeSync: () => undefined,
    readSync: () => 0,
    read: async () => 0,
    truncateSync: () => undefined,
    sync: async () => undefined,
    syncNow: () => undefined,
    close: () => undefined,
  };
}

test('a read error fails the connection and releases the region', async () => {
  const target = await createHarness(libc);
  const regions = new RegionCounter();
  const broken = { ...simulatedReads(), read: () => Promise.reject(new Error('EIO: i/o error')) };
  send(target, [Buffer.from('head'), regions.region(broken, 0, 1000)]);
  await until(() => target.closed, 'the connection fails');
  assert.match(String(target.failures[0]), /EIO/);
  assert.equal(regions.released, 1);
});

test('bytes outside the page cache are read on the thread pool and then sent with sendfile', async (context) => {
  if (libc === undefined) return context.skip('needs Linux and koffi');
  const cold = disk.open(join(directory, 'cold'));
  cold.writeSync([CONTENT], 0);
  await cold.sync();
  libc.dropCache(cold.fd, 0, CONTENT.length);
  if (libc.isResident(cold.fd, 0, CONTENT.length)) {
    cold.close();
    return context.skip('this file system does not drop pages');
  }
  libc.dropCache(cold.fd, 0, CONTENT.length);
  const target = await createHarness(libc);
  const regions = new RegionCounter();
  send(target, [regions.region(cold, 0, CONTENT.length)]);
  await until(() => target.client.received === CONTENT.length, 'all bytes arrive');
  assert.ok(target.client.bytes().equals(CONTENT));
  assert.ok(target.statistics.coldReads > 0);
  assert.ok(target.statistics.sendfileBytes > CONTENT.length * 0.98);
  await finish(target);
  assert.equal(regions.released, 1);
  cold.close();
});

test('reading cold data does not block the event loop or other readers', async (context) => {
  if (libc === undefined) return context.skip('needs Linux and koffi');
  // A simulated slow disk: positions from 1,000,000 on are not in the page cache, and the read ends when the test says so.
  let endRead = (): void => undefined;
  const readEnded = new Promise<void>((resolve) => {
    endRead = resolve;
  });
  const slowDisk = { ...simulatedReads(), fd: file.fd, read: () => readEnded.then(() => 1) };
  const calls: Libc = { ...libc, isResident: (_fd, position) => position < 1_000_000 };
  const cold = await createHarness(calls);
  const warm = await createHarness(calls);
  const regions = new RegionCounter();
  send(cold, [regions.region(slowDisk, 1_000_000, 1_000_000)]);
  send(warm, [regions.region(file, 0, 900_000)]);
  await until(() => warm.client.received === 900_000, 'the warm reader has its bytes');
  assert.equal(cold.client.received, 0);
  endRead();
  await until(() => cold.client.received === 1_000_000, 'the cold reader gets its bytes');
  assert.equal(cold.statistics.coldReads, 1);
  await finish(cold);
  await finish(warm);
});

test('a fast reader does not block the event loop', async (context) => {
  if (libc === undefined) return context.skip('needs Linux and koffi');
  // This simulated socket is never full, so only the limit for one turn of the event loop can interrupt the sending.
  let sent = 0;
  const sendfile: Libc['sendfile'] = (_socket, _file, _position, count) => {
    sent += count;
    return count;
  };
  const calls: Libc = { ...libc, sendfile };
  const target = await createHarness(calls);
  send(target, [new RegionCounter().region(file, 0, CONTENT.length)]);
  assert.ok(sent <= 4 * 1024 * 1024, `${sent} bytes in one turn`);
  await until(() => sent === CONTENT.length, 'all bytes are sent');
  await finish(target);
});

test('small regions are sent together with the bytes before them, up to a limit', {
  skip: libc === undefined && 'needs Linux and koffi',
}, async () => {
  const target = await createHarness(libc);
  const regions = new RegionCounter();
  send(target, [Buffer.from('head'), regions.region(file, 7, 5000), Buffer.from('head'), regions.region(file, 1, 100)]);
  assert.deepEqual([regions.released, target.writer.queuedBytes], [2, 0]);
  assert.deepEqual([target.statistics.copiedBytes, target.statistics.sendfileCalls], [5100, 0]);
  const many = Array.from({ length: 1000 }, (_, index) => regions.region(file, index, 10_000));
  send(target, many);
  await until(() => target.client.received === 5108 + 1000 * 10_000, 'all bytes arrive');
  const expected = ['head', CONTENT.subarray(7, 5007), 'head', CONTENT.subarray(1, 101)].map((part) =>
    Buffer.from(part),
  );
  const others = many.map(({ position }) => CONTENT.subarray(position, position + 10_000));
  assert.ok(target.client.bytes().equals(Buffer.concat([...expected, ...others])));
  assert.deepEqual([regions.released, regions.releasedTwice], [regions.created, 0]);
  await finish(target);
});

test('with a small send buffer, the kernel holds few unsent bytes', {
  skip: libc === undefined ? 'needs Linux and koffi' : false,
}, async () => {
  const taken: number[] = [];
  for (const bytes of [undefined, 32_768]) {
    const target = await createHarness(libc);
    target.client.socket.pause();
    if (bytes !== undefined) assert.equal(libc!.setSendBuffer(target.socket.descriptor(), bytes), 0);
    send(target, [new RegionCounter().region(file, 0, CONTENT.length)]);
    await until(() => target.statistics.fullSockets > 0, 'the kernel takes no more');
    taken.push(target.statistics.sendfileBytes);
    await finish(target);
  }
  const [systemSized, small] = taken as [number, number];
  assert.ok(small < systemSized / 4, `${small} bytes were taken with a small buffer, ${systemSized} with the system's`);
  assert.equal(libc!.setSendBuffer(0x7fff, 1), -Errno.EBADF);
});

const strace = spawnSync('strace', ['-V']).status === 0;

test('records are sent only with sendfile, as the system calls show', {
  skip: libc === undefined ? 'needs Linux and koffi' : !strace && 'strace is not installed',
}, async () => {
  const length = 20 * 1024 * 1024;
  let received = 0;
  const hash = createHash('sha256');
  const server: Server = createServer((socket: Socket) => {
    socket.on('data', (chunk: Buffer) => {
      received += chunk.length;
      hash.update(chunk);
    });
    socket.on('error', () => undefined);
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  const port = (server.address() as { port: number }).port;
  const script = fileURLToPath(new URL(`./send-file-process.test-support.ts`, import.meta.url));
  const traceFile = join(directory, 'trace');
  const child = spawn(
    'strace',
    // biome-ignore format: one line per option is hard to read
    ['-f', '-qq', '-o', traceFile, '-e', 'trace=sendfile,read,readv,pread64,preadv,preadv2,write,writev,pwrite64,sendto,sendmsg',
        process.execPath, script, String(port), file.path, String(length)],
    { stdio: ['ignore', 'inherit', 'inherit'] },
  );
  const status = await new Promise<number | null>((resolve) => child.on('exit', resolve));
  await until(() => received >= length + 4, 'all bytes arrive');
  server.close();
  assert.equal(status, 0);
  assert.equal(
    hash.digest('hex'),
    createHash('sha256').update('head').update(CONTENT.subarray(0, length)).digest('hex'),
  );
  const { bySendfile, otherwise } = countTraced(disk.readFile(traceFile).toString('latin1'));
  assert.ok(bySendfile + otherwise >= length, `${bySendfile} + ${otherwise} bytes were traced`);
  assert.ok(otherwise <= length / 1000, `${otherwise} of ${length} bytes were written, ${bySendfile} sent by sendfile`);
});

/** Counts bytes of sendfile and of write calls. Writes to descriptors other than the socket are included, but tiny. */
function countTraced(trace: string): { bySendfile: number; otherwise: number } {
  let bySendfile = 0;
  let otherwise = 0;
  for (const line of trace.split('\n')) {
    const call = /^\d+\s+(?:<\.\.\. )?(\w+)[( ].*=\s+(\d+)\s*$/.exec(line);
    if (call === null) continue;
    const count = Number(call[2]);
    if (call[1] === 'sendfile') bySendfile += count;
    else if (['write', 'writev', 'sendto', 'sendmsg'].includes(call[1]!)) otherwise += count;
  }
  return { bySendfile, otherwise };
}

test('isFileRegion distinguishes a file region from a buffer', () => {
  assert.equal(isFileRegion(new RegionCounter().region(file, 0, 1)), true);
  assert.equal(isFileRegion(Buffer.alloc(1)), false);
});

test('all regions of a response share one byte limit per event loop iteration, which shrinks while other connections send requests', () => {
  const kibibytesInTurn = (hasOthers: boolean): number => {
    const statistics = createSendStatistics();
    const sender = new RegionSender({
      socket: { writableLength: 0, descriptor: () => 0 } as TransportSocket,
      libc: { sendfile: (_socket, _file, _position, count) => count } as Libc,
      statistics,
      onReady: () => undefined,
      onFailure: assert.ifError,
    });
    if (hasOthers) IoBatch.of(systemClock).read(() => undefined, Buffer.alloc(0));
    for (let regions = 0; regions < 100; regions++) {
      sender.start({ file, position: 0, length: 64 * 1024, isRecent: true, release: () => undefined });
      if (sender.step() === 'waiting') break;
    }
    return statistics.sendfileBytes / 1024;
  };
  assert.deepEqual([kibibytesInTurn(false), kibibytesInTurn(true)], [2048, 256]);
});
