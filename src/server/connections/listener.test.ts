import assert from 'node:assert/strict';
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { after, test } from 'node:test';
import type { Clock } from '../../common/base/clock.ts';
import { systemClock } from '../../common/base/clock.ts';
import { silentLogger } from '../../common/base/logging/logger.ts';
import { until } from '../../common/base/until.test-support.ts';
import {
  countingTransport,
  framed,
  patternBytes,
  RawClient,
  RealTurnClock,
  RegionCounter,
  recordingLogger,
  sleep,
} from '../../common/network/loopback.test-support.ts';
import { MemoryBudget } from '../../common/network/memory-budget.ts';
import { nodeTransport, SHARED_READ_BYTES, type Transport } from '../../common/network/transport.ts';
import { disk } from '../system/files/disk.ts';
import { makeTemporaryDirectory } from '../system/files/temporary-directory.ts';
import { libc } from '../system/process/libc.ts';
import type { Connection, RequestHandler } from './connection.ts';
import type { ConnectionLimits } from './connection-limits.ts';
import { ConnectionQuotas } from './connection-quotas.ts';
import { type ListenDependencies, type Listener, type ListenOptions, listen } from './listener.ts';
import { sessionKey } from './session-slots.ts';

const open: Listener[] = [];
after(async () => {
  for (const listener of open) await listener.close({ graceMs: 0 });
});

async function start(
  handler: RequestHandler,
  extra: { clock?: Clock; limits?: Partial<ConnectionLimits> } & Partial<ListenDependencies> &
    Pick<ListenOptions, 'authenticated'> = {},
): Promise<{ listener: Listener; logger: ReturnType<typeof recordingLogger> }> {
  const logger = recordingLogger();
  const listener = await listen(
    { host: '127.0.0.1', port: 0, handler, limits: extra.limits, authenticated: extra.authenticated },
    { ...extra, clock: extra.clock ?? systemClock, logger },
  );
  open.push(listener);
  return { listener, logger };
}

/** Reports another address for each peer, because 127.0.0.1 is the only IPv4 loopback address of macOS. */
function withPeersAt(peer: string): Transport {
  return {
    ...nodeTransport,
    listen: (address, listener) =>
      nodeTransport.listen(address, {
        admit: (_, decide) => listener.admit(peer, decide),
        onGone: () => listener.onGone(peer),
        onSocket: (socket) => listener.onSocket(Object.assign(socket, { remoteAddress: peer })),
        onAcceptError: (error) => listener.onAcceptError(error),
      }),
  };
}

const echo: RequestHandler = (frame) => [framed(frame)];
/** A frame with a number, padded to the minimum length of a frame. */
const request = (number: number): Buffer => framed(String(number).padStart(8, '0'));
const numbers = (client: RawClient): number[] => client.frames().map((frame) => Number(frame.toString()));
const upTo = (count: number): number[] => Array.from({ length: count }, (_, index) => index);

test('pipelined requests are handled and answered in order, even if later ones finish first', async () => {
  const started: number[] = [];
  const { listener } = await start(async (frame) => {
    const number = Number(frame.toString());
    started.push(number);
    await sleep((50 - number) % 7);
    return [framed(frame)];
  });
  const client = new RawClient(listener.port);
  client.socket.write(Buffer.concat(upTo(50).map(request)));
  await until(() => client.frames().length === 50, 'all responses arrive');
  assert.deepEqual(started, upTo(50));
  assert.deepEqual(numbers(client), upTo(50));
  client.socket.destroy();
});

test('requests above the limit of requests in flight wait and are not lost', async () => {
  let running = 0;
  let maxRunning = 0;
  const { listener } = await start(
    async (frame) => {
      maxRunning = Math.max(maxRunning, ++running);
      await sleep(1);
      running--;
      return [framed(frame)];
    },
    { limits: { maxRequestsInFlight: 4 } },
  );
  const client = new RawClient(listener.port);
  client.socket.write(Buffer.concat(upTo(100).map(request)));
  await until(() => client.frames().length === 100, 'all responses arrive');
  assert.equal(maxRunning, 4);
  assert.deepEqual(numbers(client), upTo(100));
  client.socket.destroy();
});

test('synchronous handlers can serve more pipelined requests than the limit of requests in flight', async () => {
  const { listener } = await start(echo, { limits: { maxRequestsInFlight: 3 } });
  const client = new RawClient(listener.port);
  client.socket.write(Buffer.concat(upTo(1000).map(request)));
  await until(() => client.frames().length === 1000, 'all responses arrive');
  assert.deepEqual(numbers(client), upTo(1000));
  client.socket.destroy();
});

test('a request without a response does not block others', async () => {
  const { listener } = await start((frame) => (Number(frame.toString()) % 2 === 0 ? 'none' : [framed(frame)]));
  const client = new RawClient(listener.port);
  client.socket.write(Buffer.concat(upTo(10).map(request)));
  await until(() => client.frames().length === 5, 'the responses to odd numbers arrive');
  assert.deepEqual(numbers(client), [1, 3, 5, 7, 9]);
  client.socket.destroy();
});

test('a `close` response closes the connection after the earlier responses, and drops later ones', async () => {
  const { listener } = await start(async (frame) => {
    const number = Number(frame.toString());
    await sleep(10 - number);
    return number === 3 ? 'close' : [framed(frame)];
  });
  const client = new RawClient(listener.port);
  client.socket.write(Buffer.concat(upTo(6).map(request)));
  await until(() => client.closed, 'the connection is closed');
  assert.deepEqual(numbers(client), [0, 1, 2]);
  assert.equal(client.error, undefined, 'the connection was closed normally, without a reset');
  await until(() => listener.connections() === 0, 'the listener has removed the connection');
});

test('a client that has closed its sending side still gets all responses', async () => {
  const { listener } = await start(
    async (frame) => {
      await sleep(2);
      return [framed(frame)];
    },
    { limits: { maxRequestsInFlight: 2 } },
  );
  const client = new RawClient(listener.port);
  client.socket.end(Buffer.concat(upTo(20).map(request)));
  await until(() => client.closed, 'the connection is closed');
  assert.deepEqual(numbers(client), upTo(20));
  await until(() => listener.connections() === 0, 'the listener has removed the connection');
});

for (const [what, bytes, reason] of [
  ['a frame over the limit', prefixed(10_001), /frame of 10001 bytes is larger than the limit of 10000/],
  ['a negative length', prefixed(-5), /frame length -5 is impossible/],
  ['a length too short for a header', prefixed(7), /frame length 7 is impossible/],
  ['an HTTP request', Buffer.from('GET / HTTP/1.1\r\nHost: x\r\n\r\n'), /larger than the limit/],
  ['a TLS hello', Buffer.from('16030100c8010000c40303', 'hex'), /looks like a TLS handshake/],
] as const) {
  test(`${what} closes the connection, and one log message names the client and the reason`, async () => {
    const { listener, logger } = await start(echo, { limits: { maxFrameBytes: 10_000 } });
    const client = new RawClient(listener.port);
    client.socket.write(Buffer.concat([request(1), bytes]));
    await until(() => client.closed, 'the connection is closed');
    await until(() => listener.connections() === 0, 'the listener has removed the connection');
    assert.equal(logger.warnings().length, 1);
    assert.match(String(logger.warnings()[0]!.fields['reason']), reason);
    assert.match(String(logger.warnings()[0]!.fields['peer']), /^127\.0\.0\.1:\d+$/);
    const next = new RawClient(listener.port);
    next.socket.write(request(7));
    await until(() => next.frames().length === 1, 'other clients are served');
    next.socket.destroy();
  });
}

function prefixed(size: number): Buffer {
  const bytes = Buffer.alloc(4);
  bytes.writeInt32BE(size);
  return bytes;
}

test('before authentication, requests are small and served one at a time', async () => {
  let running = 0;
  let maxRunning = 0;
  const { listener, logger } = await start(
    async (frame, connection) => {
      maxRunning = Math.max(maxRunning, ++running);
      await sleep(2);
      running--;
      if (frame.toString().endsWith('login')) connection.authenticated = true;
      return [framed(frame.subarray(0, 8))];
    },
    { authenticated: false },
  );
  const client = new RawClient(listener.port);
  client.socket.write(Buffer.concat([request(0), request(1), request(2)]));
  await until(() => client.frames().length === 3, 'three responses arrive');
  assert.equal(maxRunning, 1);
  client.socket.write(framed('   login'));
  client.socket.write(framed(Buffer.alloc(100_000)));
  client.socket.write(Buffer.concat(upTo(5).map(request)));
  await until(() => client.frames().length === 10, 'all other responses arrive');
  assert.ok(maxRunning > 1);
  client.socket.destroy();

  const unauthenticated = new RawClient(listener.port);
  unauthenticated.socket.write(prefixed(65_537));
  await until(() => unauthenticated.closed, 'the unauthenticated client is disconnected');
  assert.match(String(logger.warnings()[0]!.fields['reason']), /larger than the limit of 65536/);
});

test('a closing listener gives a client a moment to finish authenticating', async () => {
  const clock = new RealTurnClock();
  const { listener } = await start(echo, { clock, authenticated: false });
  const client = new RawClient(listener.port);
  await until(() => listener.connections() === 1, 'the client is connected');
  const closing = listener.close({ graceMs: 5000 });
  client.socket.write(request(1));
  await until(() => client.frames().length === 1, 'the step of the login gets its response');
  clock.advance(500);
  await closing;
});

test('a client that sends many requests without authentication is disconnected', async () => {
  const { listener, logger } = await start(echo, { authenticated: false, limits: { maxUnauthenticatedRequests: 3 } });
  const client = new RawClient(listener.port);
  client.socket.write(Buffer.concat(upTo(5).map(request)));
  await until(() => client.closed, 'the client is disconnected');
  assert.deepEqual(numbers(client), upTo(3));
  assert.match(String(logger.warnings()[0]!.fields['reason']), /more than 3 requests before authentication/);
});

test('limits the number of unauthenticated connections per address', async () => {
  const login: RequestHandler = (frame, connection) => {
    connection.authenticated = true;
    return [framed(frame)];
  };
  const { listener, logger } = await start(login, {
    authenticated: false,
    limits: { maxUnauthenticatedPerAddress: 2 },
  });
  const first = new RawClient(listener.port);
  const second = new RawClient(listener.port);
  await until(() => listener.connections() === 2, 'both are connected');
  const third = new RawClient(listener.port);
  await until(() => third.closed, 'the third is refused');
  assert.match(String(logger.warnings()[0]!.fields['reason']), /2 connections from this address/);
  first.socket.write(request(1));
  await until(() => first.frames().length === 1, 'the first is authenticated');
  const fourth = new RawClient(listener.port);
  fourth.socket.write(request(1));
  await until(() => fourth.frames().length === 1, 'the fourth has the free place');
  for (const { socket } of [first, second, fourth]) socket.destroy();
});

test('a connection is closed if the client does not authenticate in time', async () => {
  const clock = new RealTurnClock();
  const { listener, logger } = await start(echo, { clock, authenticated: false });
  const client = new RawClient(listener.port);
  await until(() => listener.connections() === 1, 'the client is connected');
  clock.advance(9_000);
  assert.equal(listener.connections(), 1);
  clock.advance(1_500);
  await until(() => client.closed, 'the connection is closed');
  assert.match(String(logger.warnings()[0]!.fields['reason']), /not authenticated within 10000 ms/);
});

test('a connection is closed if a request arrives too slowly', async () => {
  const clock = new RealTurnClock();
  const transport = countingTransport();
  const { listener, logger } = await start(echo, { clock, transport, limits: { partialFrameMs: 5_000 } });
  const slow = new RawClient(listener.port);
  const normal = new RawClient(listener.port);
  let sentBytes = 0;
  const send = async (client: RawClient, bytes: Buffer): Promise<void> => {
    client.socket.write(bytes);
    sentBytes += bytes.length;
    await until(() => transport.receivedBytes === sentBytes, 'the bytes arrive');
  };
  await until(() => listener.connections() === 2, 'both are connected');
  await send(slow, prefixed(1000));
  for (let second = 0; second < 4; second++) {
    await send(slow, Buffer.from('x'));
    await send(normal, framed('12345678').subarray(0, 6));
    clock.advance(1_000);
    await send(normal, framed('12345678').subarray(6));
  }
  assert.equal(listener.connections(), 2);
  clock.advance(3_000);
  await until(() => slow.closed, 'the slow connection is closed');
  await until(() => normal.frames().length === 4, 'the other client has its responses');
  assert.match(String(logger.warnings()[0]!.fields['reason']), /not completed within 5000 ms/);
  normal.socket.destroy();
});

test('a large request at a normal rate may take longer than the limit for stalled requests', async () => {
  const clock = new RealTurnClock();
  const transport = countingTransport();
  const { listener, logger } = await start((frame) => [framed(String(frame.length).padStart(8, '0'))], {
    clock,
    transport,
    limits: { partialFrameMs: 1_000 },
  });
  const client = new RawClient(listener.port);
  const frame = framed(Buffer.alloc(4_000_000));
  for (let at = 0; at < frame.length; at += 500_000) {
    client.socket.write(frame.subarray(at, at + 500_000));
    const sentBytes = Math.min(frame.length, at + 500_000);
    await until(() => transport.receivedBytes === sentBytes, 'the bytes arrive');
    clock.advance(2_000);
  }
  await until(() => client.frames().length === 1, 'the response arrives');
  assert.deepEqual(logger.warnings(), []);
  client.socket.destroy();
});

test('an idle connection is closed, but not one with a request in flight', async () => {
  const clock = new RealTurnClock();
  let finish: (() => void) | undefined;
  const { listener } = await start((frame) => new Promise((resolve) => (finish = () => resolve([framed(frame)]))), {
    clock,
    limits: { idleMs: 60_000 },
  });
  const idle = new RawClient(listener.port);
  const waiting = new RawClient(listener.port);
  waiting.socket.write(request(1));
  await until(() => listener.connections() === 2 && finish !== undefined, 'both clients are connected');
  clock.advance(50_000);
  assert.equal(listener.connections(), 2);
  clock.advance(15_000);
  await until(() => idle.closed, 'the idle connection is closed');
  clock.advance(100_000);
  finish!();
  await until(() => waiting.frames().length === 1, 'the other client has its response');
  waiting.socket.destroy();
});

test('responses for a slow client take limited memory, and none is lost', async () => {
  const reply = framed(patternBytes(100_000));
  let served = 0;
  const { listener } = await start(() => {
    served++;
    return [reply];
  });
  const client = new RawClient(listener.port);
  client.socket.pause();
  client.socket.write(Buffer.concat(upTo(500).map(request)));
  await sleep(200);
  // The contents of two socket buffers in the kernel, the limit of the listener, and one response.
  assert.ok(served * reply.length < 16_000_000, `${served} requests were served`);
  client.socket.resume();
  await until(() => client.received === 500 * reply.length, 'all responses arrive');
  assert.equal(served, 500);
  client.socket.destroy();
});

test('responses with file regions are sent in order, and each region is released once', async () => {
  const directory = makeTemporaryDirectory('sluice-listener');
  const file = disk.open(join(directory, 'segment'));
  const content = patternBytes(3_000_000);
  file.writeSync([content], 0);
  const regions = new RegionCounter();
  for (const calls of libc === undefined ? [null] : [libc, null]) {
    const { listener } = await start(
      async (frame) => {
        const number = Number(frame.toString());
        await sleep(number % 3);
        if (number % 2 === 0) return [framed(frame)];
        const length = 1 + number * 20_000;
        return [prefixed(length), regions.region(file, number, length)];
      },
      { libc: calls },
    );
    const client = new RawClient(listener.port);
    client.socket.write(Buffer.concat(upTo(40).map(request)));
    await until(() => client.frames().length === 40, 'all responses arrive');
    for (const [number, frame] of client.frames().entries()) {
      const expected =
        number % 2 === 0 ? request(number).subarray(4) : content.subarray(number, number + 1 + number * 20_000);
      assert.ok(frame.equals(expected), `reply ${number}`);
    }
    client.socket.destroy();
    await until(() => listener.connections() === 0, 'the connection is closed');
  }
  assert.deepEqual([regions.released, regions.releasedTwice], [regions.created, 0]);
  file.close();
  rmSync(directory, { recursive: true, force: true });
});

test('regions of responses that finish after the client has disconnected are released', async () => {
  const directory = makeTemporaryDirectory('sluice-listener');
  const file = disk.open(join(directory, 'segment'));
  file.writeSync([patternBytes(30_000_000)], 0);
  const regions = new RegionCounter();
  const finish: (() => void)[] = [];
  const { listener } = await start(
    () =>
      new Promise((resolve) => finish.push(() => resolve([prefixed(20_000_000), regions.region(file, 0, 20_000_000)]))),
  );
  const client = new RawClient(listener.port);
  client.socket.write(Buffer.concat(upTo(5).map(request)));
  await until(() => finish.length === 5, 'all five requests are handled');
  finish[0]!();
  finish[2]!();
  await until(() => client.received > 1_000_000, 'some bytes arrive');
  client.socket.resetAndDestroy();
  await until(() => listener.connections() === 0, 'the connection is closed');
  for (const index of [1, 3, 4]) finish[index]!();
  await until(() => regions.released === 5, 'all regions are released');
  await sleep(20);
  assert.equal(regions.releasedTwice, 0);
  file.close();
  rmSync(directory, { recursive: true, force: true });
});

test('an error in a handler closes only its connection and is logged once', async () => {
  const { listener, logger } = await start((frame) => {
    const number = Number(frame.toString());
    if (number === 1) throw new Error('thrown');
    if (number === 2) return Promise.reject(new Error('rejected'));
    return [framed(frame)];
  });
  const other = new RawClient(listener.port);
  for (const [number, reason] of [
    [1, /thrown/],
    [2, /rejected/],
  ] as const) {
    const client = new RawClient(listener.port);
    client.socket.write(request(number));
    await until(() => client.closed, 'the connection is closed');
    assert.match(String(logger.warnings().at(-1)!.fields['reason']), reason);
  }
  assert.equal(logger.warnings().length, 2);
  other.socket.write(request(5));
  await until(() => other.frames().length === 1, 'the other client is served');
  other.socket.destroy();
});

test('connections above max.connections.per.ip are closed and logged once, until others have closed', async () => {
  const quotas = new ConnectionQuotas({ maxPerAddress: 3, overrides: new Map([['127.0.0.2', 1]]) });
  const { listener, logger } = await start(echo, { quotas });
  const second = await start(echo, { quotas, transport: withPeersAt('127.0.0.2') });
  const clients = upTo(8).map(() => new RawClient(listener.port));
  const others = upTo(2).map(() => new RawClient(second.listener.port));
  await until(
    () => [...clients, ...others].filter((client) => client.closed).length === 6,
    'six connections are closed',
  );
  assert.deepEqual([listener.connections(), second.listener.connections()], [3, 1]);
  assert.equal(logger.warnings().length, 1, 'the messages are rate-limited');
  for (const client of clients) client.socket.destroy();
  await until(() => quotas.total === 1, 'the connections are closed');
  const again = new RawClient(listener.port);
  again.socket.write(request(1));
  await until(() => again.frames().length === 1, 'a new client is served');
  again.socket.destroy();
  for (const client of others) client.socket.destroy();
});

test('all requests of a connection above max.connections are served once another connection closes', async () => {
  const { listener, logger } = await start(echo, { quotas: new ConnectionQuotas({ maxConnections: 1 }) });
  const first = new RawClient(listener.port);
  first.socket.write(request(1));
  await until(() => first.frames().length === 1, 'the first one is served');
  const halfClosed = new RawClient(listener.port);
  halfClosed.socket.end(request(2));
  await until(() => logger.warnings().length === 1, 'the second client waits');
  const waiting = new RawClient(listener.port);
  waiting.socket.write(Buffer.concat(upTo(5).map(request)));
  // The response to this later request shows that the waiting clients are not just slow.
  await sleep();
  first.socket.write(request(3));
  await until(() => first.frames().length === 2, 'the first one is served again');
  assert.deepEqual([halfClosed.received, waiting.received, waiting.closed], [0, 0, false]);
  first.socket.destroy();
  await until(() => waiting.frames().length === 5 && halfClosed.closed, 'the others are served');
  assert.deepEqual([numbers(halfClosed), numbers(waiting)], [[2], upTo(5)]);
  waiting.socket.destroy();
});

test('closing a listener closes its queued connections', async () => {
  const { listener, logger } = await start(echo, { quotas: new ConnectionQuotas({ maxConnections: 0 }) });
  const client = new RawClient(listener.port);
  await until(() => logger.warnings().length === 1, 'the client waits');
  await listener.close({ graceMs: 0 });
  await until(() => client.closed, 'the connection is closed');
});

test('requests above the memory budget wait, and incomplete ones that together exceed it still finish', async () => {
  const budget = new MemoryBudget(2_000_000);
  let maxBytes = 0;
  const { listener } = await start(
    async (frame) => {
      maxBytes = Math.max(maxBytes, budget.usedBytes);
      await sleep(1);
      return [framed(String(frame.length).padStart(8, '0'))];
    },
    { budget },
  );
  const clients = upTo(20).map(() => new RawClient(listener.port));
  const frame = framed(Buffer.alloc(1_500_000));
  for (const client of clients) for (let count = 0; count < 3; count++) client.socket.write(frame);
  await until(() => clients.every((client) => client.frames().length === 3), 'all responses arrive');
  // The limit, one frame over it, and one chunk for each connection.
  assert.ok(maxBytes < 2_000_000 + 1_600_000 + 20 * SHARED_READ_BYTES, `${maxBytes} bytes were in use`);
  for (const client of clients) client.socket.destroy();
  await until(() => budget.usedBytes === 0 && listener.connections() === 0, 'the budget is released');
  assert.equal(budget.waiting, 0);
});

test('while the budget is exhausted, large requests stay in their sockets and small ones are served', async () => {
  const budget = new MemoryBudget(1_000_000);
  const transport = countingTransport();
  const limits = { ownRequestBytes: 65_536, readAheadBytes: 16_384 };
  const { listener } = await start(() => [framed('response')], { budget, transport, limits });
  budget.take(1_000_000);
  const [small, ...large] = upTo(11).map(() => new RawClient(listener.port));
  for (const client of large) client.socket.write(framed(Buffer.alloc(900_000)));
  await until(() => budget.waiting === large.length, 'the large requests wait');
  assert.ok(transport.receivedBytes <= large.length * 16_384, `${transport.receivedBytes} bytes were read`);
  small!.socket.write(framed(Buffer.alloc(60_000)));
  await until(() => small!.frames().length === 1, 'the small request is served');
  budget.release(1_000_000);
  await until(() => large.every((client) => client.frames().length === 1), 'the large requests are served');
  for (const client of [small!, ...large]) client.socket.destroy();
});

test('the budget is released when clients disconnect during requests', async () => {
  const budget = new MemoryBudget(1_000_000);
  const finish: (() => void)[] = [];
  const { listener } = await start(() => new Promise((resolve) => finish.push(() => resolve('none'))), { budget });
  const clients = upTo(6).map(() => new RawClient(listener.port));
  for (const client of clients)
    client.socket.write(Buffer.concat([request(1), framed(Buffer.alloc(900_000)).subarray(0, 500_000)]));
  await until(() => budget.waiting > 0 && finish.length > 0, 'a connection waits for the budget');
  for (const client of clients) client.socket.resetAndDestroy();
  // A connection that waits for the budget does not read, so it notices the reset only when it may continue.
  await until(() => {
    for (const run of finish.splice(0)) run();
    return listener.connections() === 0 && budget.usedBytes === 0;
  }, 'all connections are closed and the budget is released');
  assert.equal(budget.waiting, 0);
});

test('closing a listener finishes in-flight requests and rejects new connections', async () => {
  let started = 0;
  const { listener } = await start(async (frame) => {
    started++;
    await sleep(50);
    return [framed(frame)];
  });
  const client = new RawClient(listener.port);
  const idle = new RawClient(listener.port);
  client.socket.write(Buffer.concat([request(1), request(2)]));
  await until(() => started === 2, 'both requests are in flight');
  const closing = listener.close({ graceMs: 5_000 });
  client.socket.write(request(3));
  const late = new RawClient(listener.port);
  await closing;
  await until(() => client.closed && idle.closed && late.closed, 'all connections are closed');
  assert.deepEqual(numbers(client), [1, 2]);
  assert.notEqual(late.error, undefined);
});

test('connections that are still open after the grace period are closed', async () => {
  const { listener } = await start(() => new Promise(() => undefined));
  const client = new RawClient(listener.port);
  client.socket.write(request(1));
  await sleep(20);
  await listener.close({ graceMs: 50 });
  await until(() => client.closed, 'the connection is closed');
  assert.equal(listener.connections(), 0);
});

test('the error for a port in use has a remedy', async () => {
  const { listener } = await start(echo);
  await assert.rejects(
    listen({ host: '127.0.0.1', port: listener.port, handler: echo }, { clock: systemClock, logger: silentLogger }),
    (error: { code: string; remedy?: string }) => error.code === 'LISTENER_PORT_IN_USE' && error.remedy !== undefined,
  );
  await assert.rejects(
    // A link-local address without an interface is invalid.
    listen({ host: 'fe80::1', port: 0, handler: echo }, { clock: systemClock, logger: silentLogger }),
    { code: 'LISTENER_FAILED' },
  );
});

test('a connection stores typed values, and reports when it closes', async () => {
  const NAME = sessionKey<string>('name');
  const seen: (string | undefined)[] = [];
  let ended = 0;
  let kept: Connection | undefined;
  const { listener } = await start((frame, connection) => {
    kept = connection;
    seen.push(connection.state.get(NAME));
    connection.state.set(NAME, frame.toString());
    if (seen.length === 1) connection.onClose(() => ended++);
    return [framed(frame)];
  });
  const client = new RawClient(listener.port);
  client.socket.write(Buffer.concat([request(1), request(2)]));
  await until(() => client.frames().length === 2, 'both responses arrive');
  assert.deepEqual(seen, [undefined, '00000001']);
  assert.equal(kept!.listenerName, 'PLAINTEXT');
  kept!.close();
  await until(() => ended === 1 && client.closed, 'the connection reports its end');
  kept!.onClose(() => ended++);
  assert.equal(ended, 2);
});

for (const [title, close, expected] of [
  ['the client closes it', (client) => client.socket.end(), true],
  ['the client resets it', (client) => client.socket.resetAndDestroy(), true],
  ['the broker closes it, and the client follows', (_, connection) => connection.close(), false],
  ['the broker destroys it', (_, connection) => connection.destroy!(), false],
] satisfies [string, (client: RawClient, connection: Connection) => void, boolean][]) {
  test(`a connection knows who has closed it when ${title}`, async () => {
    let kept: Connection | undefined;
    let isClosedByPeer: boolean | undefined;
    const { listener } = await start((frame, connection) => {
      kept = connection;
      connection.onPeerEnd(() => {
        isClosedByPeer = connection.isClosedByPeer;
      });
      return [framed(frame)];
    });
    const client = new RawClient(listener.port);
    client.socket.write(request(1));
    await until(() => client.frames().length === 1, 'the response arrives');
    close(client, kept!);
    await until(() => isClosedByPeer !== undefined, 'the connection reports its end');
    assert.equal(isClosedByPeer, expected);
  });
}

test('a throttled connection gets its response immediately, and its next request is served later', async () => {
  const clock = new RealTurnClock();
  const handler: RequestHandler = (frame, connection) => {
    if (frame.toString() === '00000000') {
      connection.throttle(200);
      connection.throttle(1000);
      connection.throttle(500);
    }
    return [framed(frame)];
  };
  const { listener } = await start(handler, { clock });
  const [throttled, other] = [new RawClient(listener.port), new RawClient(listener.port)];
  throttled.socket.write(Buffer.concat([request(0), request(1)]));
  await until(() => throttled.frames().length === 1, 'the response arrives');
  clock.advance(999);
  other.socket.write(request(2));
  await until(() => other.frames().length === 1, 'another client is served');
  assert.deepEqual(numbers(throttled), [0]);
  clock.advance(1);
  await until(() => throttled.frames().length === 2, 'the throttled client is served again');
});

test('a throttled connection finishes reading a partially received request, so that its shared memory is released', async () => {
  const clock = new RealTurnClock();
  const budget = new MemoryBudget(1_000_000);
  let connection: Connection | undefined;
  const handler: RequestHandler = (frame, from) => {
    connection = from;
    return [framed(String(frame.length).padStart(8, '0'))];
  };
  const { listener } = await start(handler, { clock, budget });
  const client = new RawClient(listener.port);
  client.socket.write(request(0));
  await until(() => connection !== undefined, 'the connection is open');
  const large = framed(patternBytes(600_000));
  client.socket.write(large.subarray(0, 400_000));
  await until(() => budget.usedBytes >= 600_000, 'the request has its memory');
  connection!.throttle(1000);
  client.socket.write(Buffer.concat([large.subarray(400_000), request(1)]));
  await until(() => client.frames().length === 2, 'the request is served');
  await until(() => budget.usedBytes < 100, 'its memory is free');
  assert.deepEqual(numbers(client), [8, 600_000]);
});
