import assert from 'node:assert/strict';
import { test } from 'node:test';
import { silentLogger } from '../../../common/base/logging/logger.ts';
import { seededRandom } from '../../../common/base/random.ts';
import { atDepth } from '../../../common/base/random-tests.test-support.ts';
import { SimulatedClock } from '../../../common/base/simulated-clock.test-support.ts';
import { ErrorCode } from '../../../common/protocol/error-codes.ts';
import type { FileCall, FileThreads } from '../../system/file-threads/file-call.ts';
import { simulatedFileThreads } from '../../system/file-threads/simulated-file-threads.test-support.ts';
import { simulatedWriteThreads } from '../../system/file-threads/simulated-write-thread.test-support.ts';
import { SimulatedDisk } from '../../system/files/simulated-disk.test-support.ts';
import { testLogConfig } from '../base/log-config.test-support.ts';
import { HANG_MS } from '../files/directory-writer.ts';
import { appendEach, buildRecords } from '../log/log.test-support.ts';
import { Log } from '../log/log.ts';
import { withSchedulers } from '../schedulers.ts';
import { LogManager } from './log-manager.ts';

const TOPIC_ID = 'ckhF3xLEQsqTd6aJf9KTaQ';
const OTHER_ID = 'dkhF3xLEQsqTd6aJf9KTaQ';
const T0 = { topic: 't', partition: 0 };
const U0 = { topic: 'u', partition: 0 };
const CONFIG = { ...testLogConfig, retentionMs: -1, fileDeleteDelayMs: 1000 };

async function start(disk = new SimulatedDisk({ random: seededRandom(1) }), metadataDirectory = '/m') {
  const clock = new SimulatedClock();
  const fileSystem = disk.boot();
  const calls = {
    durationMs: (_call: FileCall): number => 0,
    errorOf: (_call: FileCall): Error | undefined => undefined,
    longestWaitMs: 0,
  };
  const threadsFor = (call: FileCall) => simulatedFileThreads({ clock, fileSystem }, () => calls.durationMs(call));
  const fileThreads: FileThreads = {
    start: (call, onDone) => {
      const error = calls.errorOf(call);
      const running =
        error === undefined
          ? threadsFor(call).start(call, onDone)
          : threadsFor(call).start({ kind: 'syncDirectory', path: '/' }, () => onDone({ error }));
      const wait = (timeoutMs: number): void => {
        calls.longestWaitMs = Math.max(calls.longestWaitMs, timeoutMs);
        running.wait(timeoutMs);
      };
      return { wait };
    },
    run: (call) => threadsFor(call).run(call),
  };
  const startWriteThread = simulatedWriteThreads(clock, { durationMs: () => 1 });
  const manager = new LogManager(
    { directories: ['/a', '/b'], metadataDirectory, nodeId: 1, configOf: () => CONFIG },
    withSchedulers({ fileSystem, clock, logger: silentLogger, random: seededRandom(2), startWriteThread, fileThreads }),
  );
  const pass = async (ms: number): Promise<void> => {
    for (let step = 0; step < 200; step++) {
      clock.advance(ms / 200);
      do await new Promise(setImmediate);
      while (clock.endTurn());
    }
  };
  await Promise.all([manager.open(), pass(0)]);
  return { manager, disk, calls, pass, clock };
}

async function startWithLog() {
  const world = await start();
  const log = world.manager.getOrCreate(T0, TOPIC_ID, CONFIG);
  appendEach(log, ['a', 'b', 'c']);
  return { ...world, log };
}

test('a moved log survives if the destination disk hangs during the rename and is offline at the next startup', async () => {
  const { manager, disk, calls, pass } = await startWithLog();
  calls.durationMs = (call) => (call.kind === 'rename' && call.to === '/b/t-0' ? Number.POSITIVE_INFINITY : 0);
  manager.move(T0, '/b');
  await pass(2 * HANG_MS);
  assert.deepEqual([manager.directoryOf(T0), manager.onlineDirectories], ['/b', ['/a']]);
  disk.kill();
  disk.failBelow('/b', 'EIO');
  await (await start(disk)).pass(2000);
  disk.kill();
  disk.heal('/b');
  assert.equal((await start(disk)).manager.get(T0)?.endOffset, 3);
});

test('the future log survives if the source disk fails right after the current log is renamed', async () => {
  const { manager, disk, calls, pass } = await startWithLog();
  calls.durationMs = () => {
    if (disk.find('/a/t-0') === undefined) disk.failBelow('/a', 'EIO');
    return 0;
  };
  manager.move(T0, '/b');
  await pass(10_000);
  assert.deepEqual(manager.onlineDirectories, ['/b']);
  disk.kill();
  disk.heal('/a');
  assert.equal((await start(disk)).manager.get(T0)?.endOffset, 3);
});

test('a moved log survives if it fails before it is renamed, while its directory stays online', async () => {
  const { manager, disk, calls, pass, clock } = await startWithLog();
  const error = Object.assign(new Error('permission denied'), { code: 'EACCES' });
  calls.durationMs = (call) => {
    if (call.kind !== 'rename' || call.path !== '/a/t-0') return 0;
    clock.after(200, () => Log.partsOf(manager.get(T0)!).health.noteError(error, 'read'));
    return 500;
  };
  manager.move(T0, '/b');
  await pass(10_000);
  assert.deepEqual([manager.hasFailed(T0), manager.onlineDirectories], [true, ['/a', '/b']]);
  disk.kill();
  assert.equal((await start(disk)).manager.get(T0)?.endOffset, 3);
});

test('a deleted log is removed after file descriptors ran out', async () => {
  const { manager, log, disk, pass } = await startWithLog();
  manager.delete(T0);
  disk.failBelow(log.directory, 'EMFILE');
  await pass(3000);
  assert.ok(disk.find(log.directory));
  disk.heal(log.directory);
  await pass(3000);
  assert.equal(disk.find(log.directory), undefined);
});

test('a move completes even if each fsync on the new disk takes a second', async () => {
  const { manager, disk, calls, pass } = await startWithLog();
  calls.durationMs = ({ kind }) => (['sync', 'syncDirectory', 'replace', 'store'].includes(kind) ? 1000 : 0);
  manager.move(T0, '/b');
  await pass(40_000);
  assert.equal(manager.directoryOf(T0), '/b');
  assert.ok(!manager.fileSystem.list('/a').some(({ name }) => name.startsWith('t-0')));
  disk.losePower();
  assert.equal((await start(disk)).manager.get(T0)?.endOffset, 3);
});

test('a deferred file operation survives a long shortage of file descriptors, and keeps no closed file open', async () => {
  const { manager, disk, calls, pass } = await startWithLog();
  // The commit of the log's records closes files too.
  await pass(10);
  const file = manager.fileSystem.openReadOnly('/a/meta.properties');
  const kinds = new Set<string>();
  calls.durationMs = ({ kind }) => kinds.add(kind) && 50;
  manager.fileSystem.syncDirectory('/a/t-0');
  file.close();
  disk.failBelow('/a/t-0', 'EMFILE');
  await pass(2 * HANG_MS);
  assert.notEqual(manager.fileSystem.pendingChanges?.('/a/t-0'), undefined);
  disk.heal('/a/t-0');
  await pass(2000);
  assert.equal(manager.fileSystem.pendingChanges?.('/a/t-0'), undefined);
  assert.deepEqual([manager.onlineDirectories, kinds.has('close')], [['/a', '/b'], false]);
});

test('a start offset is not durable while its checkpoint is pending', async () => {
  const { log, calls, pass } = await startWithLog();
  calls.durationMs = ({ kind }) => (kind === 'replace' ? 5000 : 0);
  log.maintenance.advanceStartOffset(1);
  log.truncateTo(2);
  appendEach(log, ['d']);
  let isDurable = false;
  void log.maintenance.persistStartOffset().then((result) => (isDurable = result));
  await pass(1000);
  assert.equal(isDurable, false);
  await pass(10_000);
  assert.equal(isDurable, true);
});

test('saving truncated records issues all writes before any fsync', async () => {
  const { log, calls } = await startWithLog();
  log.maintenance.roll();
  appendEach(log, ['d']);
  const kinds: string[] = [];
  calls.durationMs = (call) => {
    if ('file' in call && call.file.path.includes('-stray') && call.kind !== 'close') kinds.push(call.kind);
    return 0;
  };
  log.truncateTo(1);
  assert.deepEqual(kinds, ['write', 'write', 'sync', 'sync']);
});

test('a slow disk without space for the copy of truncated records stays online', async () => {
  const { log, disk, calls, pass } = await startWithLog();
  appendEach(log, new Array(6).fill('x'.repeat(900_000)));
  disk.capacityBytes = disk.usedBytes + 2 * 2 ** 20;
  calls.durationMs = () => 50;
  log.truncateTo(1);
  await pass(2 * HANG_MS);
  assert.deepEqual([log.offline, log.endOffset], [false, 1]);
});

test('a separate metadata directory that hangs fails its flushes, and does not hold up the shutdown', async () => {
  const { manager, calls, pass } = await start();
  calls.durationMs = (call) => ('path' in call && call.path === '/m' ? Number.POSITIVE_INFINITY : 0);
  manager.fileSystem.makeDirectory('/m');
  let outcome = '';
  manager.fileSystem.syncDirectoryAsync('/m').catch((error: Error) => (outcome = error.message));
  await pass(2 * HANG_MS);
  assert.match(outcome, /ETIMEDOUT/);
  await Promise.all([manager.close(), pass(1000)]);
});

for (const [remedy, stuckPath] of [
  ['the disk grows', '/a/t-0/state'],
  ['a log is deleted', '/a/state'],
  ['its own log is deleted', '/a/t-0/state'],
] as const) {
  test(`a deferred file operation waits on a full disk until ${remedy}`, async () => {
    const { manager, log, disk, calls, pass } = await startWithLog();
    appendEach(log, new Array(9).fill('x'.repeat(900_000)));
    await pass(1000);
    calls.durationMs = () => 50;
    disk.capacityBytes = disk.usedBytes;
    manager.fileSystem.replaceFile(stuckPath, Buffer.alloc(3 * 2 ** 20));
    log.maintenance.roll();
    appendEach(log, ['d']);
    log.flush().catch(() => undefined);
    await pass(1.5 * HANG_MS);
    assert.deepEqual([manager.onlineDirectories, disk.find(stuckPath)], [['/a', '/b'], undefined]);
    if (remedy === 'the disk grows') disk.capacityBytes *= 2;
    else manager.delete(T0);
    manager.move(T0, '/a');
    const next = manager.getOrCreate(T0, TOPIC_ID, CONFIG);
    await pass(20_000);
    assert.equal(manager.fileSystem.pendingChanges?.('/a'), undefined);
    assert.equal(disk.find(stuckPath) === undefined, remedy === 'its own log is deleted');
    assert.equal(disk.find(log.directory) === undefined, next !== log);
    appendEach(next, ['e']);
    await pass(1000);
    assert.deepEqual(manager.onlineDirectories, ['/a', '/b']);
    disk.kill();
    assert.equal((await start(disk)).manager.get(T0)?.endOffset, next === log ? 14 : 1);
  });
}

/** Each sync takes 600 ms, and a producer appends every 50 ms. */
async function startBusyMove(seed: number) {
  const world = await start(new SimulatedDisk({ random: seededRandom(seed), mode: 'any' }));
  const { manager, calls, clock } = world;
  manager.getOrCreate(T0, TOPIC_ID, CONFIG);
  calls.durationMs = ({ kind }) => (['sync', 'syncDirectory', 'replace', 'store'].includes(kind) ? 600 : 0);
  const counts = { sent: 0, durable: 0 };
  const producer = clock.every(50, () => {
    const bytes = buildRecords({ values: ['v'], producerId: 7, producerEpoch: 0, baseSequence: counts.sent });
    const outcome = manager.get(T0)!.appender.appendAsLeader(bytes, { leaderEpoch: 0, origin: 'client' }, 'batched');
    assert.ok(outcome.ok && outcome.firstOffset === counts.sent++);
    void outcome.durable!.then(() => counts.durable++);
  });
  manager.move(T0, '/b');
  return { ...world, counts, producer };
}

test('a move between slow disks completes under constant appends, rejects none, and does not block', async () => {
  const { manager, calls, pass, counts, producer } = await startBusyMove(1);
  await pass(20_000);
  assert.equal(manager.get(T0)!.directory, '/b/t-0');
  producer.cancel();
  await pass(5000);
  assert.deepEqual([counts.durable, manager.get(T0)!.committableOffset], [counts.sent, counts.sent]);
  assert.ok(calls.longestWaitMs <= 10);
});

test('a power loss at any point of a move between slow disks leaves one log with all acknowledged records', async () => {
  const outcomes = new Set<string | undefined>();
  for (let atMs = 4000; atMs < 16_000; atMs += atDepth({ quick: 1100, thorough: 50 })) {
    const { disk, pass, counts } = await startBusyMove(atMs);
    await pass(atMs);
    disk.losePower();
    outcomes.add(disk.find('/a/t-0') === undefined ? '/b' : '/a');
    assert.ok((await start(disk)).manager.get(T0)!.endOffset >= counts.durable, `after ${atMs} ms`);
  }
  assert.equal(outcomes.size, 2);
});

test('appends continue if the new disk hangs in the last step of a move', async () => {
  const { manager, calls, pass, counts } = await startBusyMove(1);
  calls.durationMs = (call) =>
    call.kind === 'store' && call.path.startsWith('/b/recovery') ? Number.POSITIVE_INFINITY : 0;
  await pass(5000);
  assert.equal(manager.directoryOf(T0), '/a');
  assert.ok(counts.durable > counts.sent - 5);
});

test('the metadata log and retention are not blocked by a file operation that is waiting for disk space', async () => {
  const { manager, disk, calls, pass } = await start(undefined, '/a');
  const { fileSystem } = manager;
  const log = manager.getOrCreate(T0, TOPIC_ID, CONFIG);
  for (let segment = 0; segment < 4; segment++) {
    appendEach(log, new Array(2).fill('x'.repeat(900_000)));
    log.maintenance.roll();
  }
  fileSystem.makeDirectory('/a/__cluster_metadata-0');
  await pass(1000);
  calls.durationMs = ({ kind }) => (kind === 'replace' ? 50 : 0);
  disk.capacityBytes = disk.usedBytes;
  fileSystem.replaceFile('/a/state', Buffer.alloc(3 * 2 ** 20));
  await pass(10_000);
  assert.ok(log.writer?.isStalled);
  fileSystem.open('/a/__cluster_metadata-0/file').close();
  assert.ok(disk.find('/a/__cluster_metadata-0/file'));
  log.maintenance.advanceStartOffset(6);
  await pass(40_000);
  assert.deepEqual([fileSystem.pendingChanges?.('/a'), log.offline], [undefined, false]);
  disk.kill();
  const { startOffset, endOffset } = (await start(disk)).manager.get(T0)!;
  assert.deepEqual([startOffset, endOffset], [6, 8]);
});

for (const [code, online] of [
  ['EACCES', ['/a', '/b']],
  ['EIO', ['/b']],
  ['EROFS', ['/b']],
] as const) {
  test(`a deferred file operation on a log that fails with ${code} leaves ${online.join(' and ')} online`, async () => {
    const { manager, log, disk, calls, pass } = await startWithLog();
    manager.move(U0, '/a');
    const other = manager.getOrCreate(U0, TOPIC_ID, CONFIG);
    calls.durationMs = () => 50;
    disk.failBelow('/a/t-0/00000000000000000003.log', code);
    log.maintenance.roll();
    other.maintenance.roll();
    const flushed = assert.rejects(log.flush());
    await Promise.all([flushed, pass(5000)]);
    assert.deepEqual([manager.onlineDirectories, log.offline, other.offline], [online, true, code !== 'EACCES']);
    assert.equal(disk.find('/a/t-0/00000000000000000003.index'), undefined, 'later changes of the log are dropped');
  });
}

test('the other logs continue after a deferred file operation has failed, and the next startup recovers its log', async () => {
  const { manager, log, disk, calls, pass } = await startWithLog();
  manager.move(U0, '/a');
  const other = manager.getOrCreate(U0, TOPIC_ID, CONFIG);
  failLater(calls, (call) => call.kind === 'create' && call.path.startsWith('/a/t-0/'));
  log.maintenance.roll();
  const staged = [log, other].map((each) => stage(each, 'd'));
  await pass(5000);
  assert.deepEqual(await Promise.all(staged), [false, true]);
  assert.deepEqual([...manager.offlineLogs.keys()], ['t-0']);
  await Promise.all([manager.close(), pass(5000)]);
  assert.equal(disk.find('/a/.kafka_cleanshutdown'), undefined);
  const next = (await start(disk)).manager;
  assert.deepEqual([next.get(T0)?.endOffset, next.get(U0)?.endOffset], [3, 1]);
});

test('a pending checkpoint that fails takes the directory offline', async () => {
  const { manager, calls, pass } = await startWithLog();
  failLater(calls, ({ kind }) => kind === 'replace');
  manager.fileSystem.replaceFile('/a/recovery-point-offset-checkpoint', Buffer.from('0\n0\n'));
  await pass(1000);
  assert.deepEqual(manager.onlineDirectories, ['/b']);
});

test('a truncation removes no committed records if the deferred backup copy of those records fails', async () => {
  const { manager, log, disk, calls, pass } = await startWithLog();
  failLater(calls, ({ kind }) => kind === 'makeDirectory');
  log.truncateTo(1);
  await pass(5000);
  assert.deepEqual([manager.onlineDirectories, manager.hasFailed(T0)], [['/a', '/b'], true]);
  disk.kill();
  assert.equal((await start(disk)).manager.get(T0)?.endOffset, 3);
});

for (const isCreatedAtOnce of [false, true]) {
  test(`a deleted log whose pending rename fails keeps its name until the next startup (recreated immediately: ${isCreatedAtOnce})`, async () => {
    const { manager, disk, calls, pass } = await startWithLog();
    const create = (): Log => {
      manager.move(T0, '/a');
      return manager.getOrCreate(T0, OTHER_ID, CONFIG);
    };
    failLater(calls, (call) => call.kind === 'rename' && call.path === '/a/t-0');
    manager.delete(T0);
    const written = isCreatedAtOnce && stage(create(), 'lost');
    await pass(5000);
    assert.deepEqual([manager.onlineDirectories, await written], [['/a', '/b'], false]);
    assert.equal(manager.hasFailed(T0), isCreatedAtOnce);
    calls.durationMs = () => 0;
    calls.errorOf = () => undefined;
    manager.delete(T0);
    assert.throws(create, { code: 'STORAGE_FAILED' });
    await pass(5000);
    assert.deepEqual(namesOfT0(manager), ['t-0']);
    disk.kill();
    assert.equal((await start(disk)).manager.getOrCreate(T0, OTHER_ID, CONFIG).endOffset, 0);
  });
}

test('only the move fails if a deferred file operation on the future log fails, and the next startup can retry it', async () => {
  const { manager, log, disk, calls, pass } = await startWithLog();
  failLater(calls, ({ kind }) => kind === 'makeDirectory');
  manager.move(T0, '/b');
  await pass(5000);
  assert.deepEqual([manager.onlineDirectories, manager.directoryOf(T0), log.offline], [['/a', '/b'], '/a', false]);
  assert.equal(manager.move(T0, '/b'), ErrorCode.KAFKA_STORAGE_ERROR);
  disk.kill();
  const next = await start(disk);
  next.manager.move(T0, '/b');
  await next.pass(10_000);
  assert.deepEqual([next.manager.directoryOf(T0), next.manager.get(T0)?.endOffset], ['/b', 3]);
});

test('a moved log survives if the deferred rename of the future log fails', async () => {
  const { manager, disk, calls, pass } = await startWithLog();
  failLater(calls, (call) => call.kind === 'rename' && call.to === '/b/t-0');
  manager.move(T0, '/b');
  await pass(10_000);
  assert.deepEqual([manager.onlineDirectories, manager.hasFailed(T0)], [['/a', '/b'], true]);
  disk.kill();
  assert.equal((await start(disk)).manager.get(T0)?.endOffset, 3);
});

test('moving a log back to its old directory fails with KAFKA_STORAGE_ERROR if the old log could not be renamed', async () => {
  const { manager, calls, pass } = await startWithLog();
  failLater(calls, (call) => call.kind === 'rename' && call.path === '/a/t-0');
  manager.move(T0, '/b');
  await pass(10_000);
  assert.deepEqual([manager.onlineDirectories, manager.get(T0)!.directory], [['/a', '/b'], '/b/t-0']);
  assert.equal(manager.move(T0, '/a'), ErrorCode.KAFKA_STORAGE_ERROR);
});

/** The matching calls become pending, and then fail with EACCES. */
function failLater(calls: Awaited<ReturnType<typeof start>>['calls'], matches: (call: FileCall) => boolean): void {
  calls.durationMs = (call) => (matches(call) ? 500 : 0);
  calls.errorOf = (call) => (matches(call) ? Object.assign(new Error('denied'), { code: 'EACCES' }) : undefined);
}

/** Resolves with whether the record was written. */
async function stage(log: Log, value: string): Promise<boolean> {
  const { endOffset } = log;
  log.appender.appendAsLeader(buildRecords({ values: [value] }), { leaderEpoch: 0, origin: 'client' }, 'batched');
  await Log.partsOf(log)
    .writes.written()
    .catch(() => undefined);
  return log.endOffset > endOffset;
}

function namesOfT0({ fileSystem }: LogManager): string[] {
  return fileSystem.list('/a').flatMap(({ name }) => (name.startsWith('t-0') ? [name] : []));
}
