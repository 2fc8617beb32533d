import assert from 'node:assert/strict';
import { test } from 'node:test';
import { systemClock } from '../../../common/base/clock.ts';
import { silentLogger } from '../../../common/base/logging/logger.ts';
import { seededRandom } from '../../../common/base/random.ts';
import { SimulatedClock } from '../../../common/base/simulated-clock.test-support.ts';
import { ErrorCode } from '../../../common/protocol/error-codes.ts';
import { buildBatch } from '../../../common/records/builder.ts';
import { ControlType } from '../../../common/records/control.ts';
import { simulatedFileThreads } from '../../system/file-threads/simulated-file-threads.test-support.ts';
import { simulatedWriteThreads } from '../../system/file-threads/simulated-write-thread.test-support.ts';
import { workerFileThreads } from '../../system/file-threads/worker-file-threads.ts';
import { startWriteThread } from '../../system/file-threads/worker-write-thread.ts';
import type { StartWriteThread, WriteThread, WriteThreadOptions } from '../../system/file-threads/write-thread.ts';
import { disk } from '../../system/files/disk.ts';
import { SimulatedDisk } from '../../system/files/simulated-disk.test-support.ts';
import { memoryLimits } from '../../system/process/memory-limits.ts';
import { testLogConfig } from '../base/log-config.test-support.ts';
import type { LogConfig } from '../base/log-config.ts';
import { JOURNAL_FILES } from '../base/log-files.ts';
import { append as appendEntries, compactOnce, mark, readEntries } from '../cleaner/compaction.test-support.ts';
import { defaultCleanerSettings } from '../cleaner/log-cleaner.ts';
import { LogManager } from '../directories/log-manager.ts';
import { buildRecords, readAll, withDirectory } from '../log/log.test-support.ts';
import { Log } from '../log/log.ts';
import type { AppendOutcome } from '../record-work/prepare-append.ts';
import { withSchedulers } from '../schedulers.ts';
import { HANG_MS } from './directory-writer.ts';
import { RESERVE_FILE } from './disk-reserve.ts';

const TOPIC_ID = 'ckhF3xLEQsqTd6aJf9KTaQ';

function append(log: Log, value = 'v'): AppendOutcome {
  return log.appender.appendAsLeader(
    buildRecords({ values: [value] }),
    { leaderEpoch: 0, origin: 'client' },
    'batched',
  );
}

/** One log in each directory. */
async function setUp(directories: readonly string[], config: LogConfig = testLogConfig) {
  const random = seededRandom(1);
  const clock = new SimulatedClock();
  const simulated = new SimulatedDisk({ random });
  const fileSystem = simulated.boot();
  const jobMs = new Map<string, number>();
  const durationMs = (path: string): number => jobMs.get(path.slice(0, 2)) ?? 1;
  const threads = simulatedWriteThreads(clock, { durationMs });
  const fileThreads = simulatedFileThreads({ clock, fileSystem }, durationMs);
  const started: WriteThread[] = [];
  const startOptions: (WriteThreadOptions | undefined)[] = [];
  const startThread: StartWriteThread = (directory, onProgress, options) => {
    startOptions.push(options);
    started.push(threads(directory, onProgress));
    return started.at(-1)!;
  };
  const manager = new LogManager(
    { directories, nodeId: 1, configOf: () => config },
    withSchedulers({ fileSystem, clock, logger: silentLogger, random, startWriteThread: startThread, fileThreads }),
  );
  const pass = async (ms: number): Promise<void> => {
    for (let step = 0; step < 100; step++) {
      clock.advance(ms / 100);
      do await new Promise(setImmediate);
      while (clock.endTurn());
    }
  };
  await Promise.all([manager.open(), pass(0)]);
  const logs = directories.map((_, partition) => manager.getOrCreate({ topic: 't', partition }, TOPIC_ID, config));
  return { manager, logs: logs as [Log, Log], jobMs, pass, clock, simulated, fileSystem, started, startOptions };
}

test('the event loop does no I/O on a hung directory, and only that directory goes offline', async () => {
  const { manager, logs, jobMs, pass, simulated } = await setUp(['/a', '/b'], {
    ...testLogConfig,
    segmentBytes: 100,
  });
  const [hanging, healthy] = logs;
  for (const log of logs) append(log);
  await pass(2000);
  jobMs.set('/a', Number.POSITIVE_INFINITY);
  const touched: string[] = [];
  simulated.fault = (operation, path) => void (operation !== 'read' && path.startsWith('/a') && touched.push(path));
  for (const log of logs) append(log);
  await pass(100);
  assert.deepEqual([hanging.endOffset, healthy.endOffset], [1, 2]);
  await pass(HANG_MS / 2);
  assert.deepEqual([hanging.writer?.isStalled, hanging.offline], [true, false]);
  await pass(HANG_MS);
  assert.deepEqual([hanging.offline, hanging.nextOffset, healthy.offline], [true, 1, false]);
  await Promise.all([manager.close(), pass(1000)]);
  assert.deepEqual(touched, []);
});

const COMPACTED: LogConfig = {
  ...testLogConfig,
  compactPolicy: true,
  deletePolicy: false,
  minCleanableRatio: 0,
  indexIntervalBytes: 0,
};

/** Two closed segments, with entries in all three indexes. */
function fillForCompaction(log: Log): void {
  for (let index = 0; index < 200; index++) {
    appendEntries(log, [{ key: `k${index % 100}`, value: `${index}` }]);
    if (index === 120) log.maintenance.roll();
  }
  appendEntries(log, [{ key: 'x', value: 'x' }], {
    producerId: 1,
    producerEpoch: 0,
    baseSequence: 0,
    transactional: true,
  });
  mark(log, ControlType.ABORT, { producerId: 1 });
  log.maintenance.roll();
}

/** Collects the paths that the event loop writes to, and those that it syncs while it waits. */
function recordBlockingCalls(simulated: SimulatedDisk): string[] {
  const calls: string[] = [];
  simulated.fault = (operation, path) => {
    const { stackTraceLimit } = Error;
    Error.stackTraceLimit = 20;
    const stack = new Error().stack!;
    Error.stackTraceLimit = stackTraceLimit;
    const isBlocking = /\.(writeSync|syncNow|syncDirectory) /.test(stack);
    if (isBlocking && !/#perform|performInThread/.test(stack)) calls.push(`${operation} ${path}`);
    return undefined;
  };
  return calls;
}

test('compaction neither writes nor fsyncs on the event loop', async () => {
  const { logs, pass, clock, simulated, fileSystem } = await setUp(['/a', '/b'], COMPACTED);
  const [log] = logs;
  fillForCompaction(log);
  await pass(2000);
  const calls = recordBlockingCalls(simulated);
  const [compaction] = await Promise.all([compactOnce(log, clock), pass(100)]);
  assert.equal(compaction?.segmentsAfter, 1);
  assert.deepEqual(calls, []);
  assert.deepEqual(readEntries(log).slice(0, 2), ['100:k0=100', '101:k1=101']);
  const { offsetIndex } = Log.partsOf(log).segments.all[0]!;
  // 100 records, the emptied batch of the aborted transaction and its marker. A segment's first batch has no entry.
  assert.equal(fileSystem.sizeOf(offsetIndex.file.slot.path), 101 * 8);
});

test('compaction stops using a disk that hangs at any of its steps, and does not delay shutdown', async () => {
  for (let steps = 0, isDone = false; !isDone; steps++) {
    const { manager, logs, jobMs, pass, simulated } = await setUp(['/a', '/b'], COMPACTED);
    const [log, healthy] = logs;
    fillForCompaction(log);
    await pass(defaultCleanerSettings.backoffMs - 50);
    const touched: string[] = [];
    let jobs = 0;
    jobMs.get = (directory) => {
      if (directory !== '/a' || jobs++ < steps) return 1;
      simulated.fault = (operation, path) => void (operation !== 'read' && path.startsWith('/a') && touched.push(path));
      return Number.POSITIVE_INFINITY;
    };
    await pass(200);
    assert.ok(readEntries(log).includes('199:k99=199'));
    await Promise.all([manager.close(), pass(10_000)]);
    isDone = log.hosting.cleanedTo !== undefined;
    assert.ok(!isDone || steps > 8, 'each step waits for the disk');
    assert.deepEqual([touched, log.offline, healthy.offline], [[], true, false], `after ${steps} jobs`);
  }
});

/** Each kind of change to the logs in /a. Returns the records that remain. */
async function changeEverything(manager: LogManager, clock: SimulatedClock): Promise<string[][]> {
  const create = (topic: string, config: LogConfig): Log => {
    manager.move({ topic, partition: 0 }, '/a');
    return manager.getOrCreate({ topic, partition: 0 }, TOPIC_ID, {
      ...config,
      segmentBytes: 200,
      fileDeleteDelayMs: 0,
    });
  };
  const fill = async (log: Log): Promise<void> => {
    for (let index = 0; index < 5; index++) {
      const batch = buildBatch({
        records: [{ key: Buffer.from(`k${index % 2}`), value: Buffer.from(`${index}`), timestamp: clock.wallMs() }],
      });
      assert.ok(log.appender.appendAsLeader(batch, { leaderEpoch: 0, origin: 'client' }, 'batched').ok);
    }
    await log.flush();
  };
  create('plain', testLogConfig);
  manager.delete({ topic: 'plain', partition: 0 });
  const [plain, compacted] = [create('plain', testLogConfig), create('compacted', COMPACTED)];
  await Promise.all([fill(plain), fill(compacted)]);
  plain.truncateTo(3);
  await fill(plain);
  plain.maintenance.advanceStartOffset(4);
  plain.maintenance.applyRetention(clock.wallMs());
  await plain.maintenance.persistStartOffset();
  await compactOnce(compacted, clock);
  for (const path of ['/b', '/a']) {
    manager.move(compacted, path);
    while (manager.directoryOf(compacted) !== path) await new Promise<void>((resolve) => clock.after(100, resolve));
  }
  await fill(manager.get(compacted)!);
  return [plain, compacted].map((log) => readEntries(manager.get(log)!));
}

test('whenever a disk freezes, the event loop does not write to it, the other disk keeps working, and nothing is lost', async () => {
  const FREEZE_MS = 7000;
  const CALLS_BETWEEN_FREEZES = 23;
  let expected: string[][] | undefined;
  for (let freezeAt = -1, calls = 0; freezeAt < calls; freezeAt += CALLS_BETWEEN_FREEZES) {
    const { manager, logs, jobMs, pass, clock, simulated, fileSystem } = await setUp(['/a', '/b']);
    let thawMs = 0;
    calls = 0;
    jobMs.get = (directory) => {
      if (directory === '/a' && calls++ === freezeAt) thawMs = clock.monotonicMs() + FREEZE_MS;
      return directory === '/a' ? Math.max(0, thawMs - clock.monotonicMs()) : 0;
    };
    const blocking: string[] = [];
    simulated.fault = (operation, path) => {
      const writes = operation !== 'read' && operation !== 'list';
      if (writes && !isInThread()) blocking.push(`${operation} ${path}`);
      return undefined;
    };
    let records: string[][] | undefined;
    const work = changeEverything(manager, clock).then((remaining) => {
      records = remaining;
    });
    for (let seconds = 0; records === undefined || clock.monotonicMs() < thawMs; seconds += 2) {
      assert.ok(seconds < 30, `call ${freezeAt}: the work ends`);
      append(logs[1]);
      void logs[1].flush();
      await pass(2000);
      assert.equal(logs[1].recoveryPoint, logs[1].nextOffset, `call ${freezeAt}`);
    }
    await work;
    expected ??= records;
    assert.deepEqual([blocking, records, manager.onlineDirectories], [[], expected, ['/a', '/b']], `call ${freezeAt}`);
    jobMs.get = () => 0;
    await Promise.all([manager.close(), pass(100)]);
    simulated.fault = undefined;
    const restarted = new LogManager(
      {
        directories: ['/a', '/b'],
        nodeId: 1,
        configOf: (topic) => (topic === 'compacted' ? COMPACTED : testLogConfig),
      },
      withSchedulers({ fileSystem, clock, logger: silentLogger, random: seededRandom(2) }),
    );
    await Promise.all([restarted.open(), pass(0)]);
    const stored = ['plain', 'compacted'].map((topic) => readEntries(restarted.get({ topic, partition: 0 })!));
    assert.deepEqual(stored, expected, `call ${freezeAt}`);
  }
});

function isInThread(): boolean {
  const { stackTraceLimit } = Error;
  Error.stackTraceLimit = 14;
  const stack = new Error().stack!;
  Error.stackTraceLimit = stackTraceLimit;
  return /#perform|performInThread|removeTree/.test(stack);
}

test('retention rolls an expired active segment in a thread', async () => {
  const { logs, pass, simulated } = await setUp(['/a', '/b'], { ...testLogConfig, retentionMs: 0 });
  const [log] = logs;
  log.appender.appendAsLeader(buildRecords({ values: ['old'], timestamp: 1 }), { leaderEpoch: 0, origin: 'client' });
  await Promise.all([log.flush(), pass(2000)]);
  const calls = recordBlockingCalls(simulated);
  await pass(40_000);
  assert.deepEqual([log.startOffset, log.size, calls], [1, 0, []]);
});

test('a log directory move is copied by the writer thread, and is aborted if the destination disk hangs', async () => {
  const { manager, logs, jobMs, pass, simulated } = await setUp(['/a', '/b']);
  for (const log of logs) for (let index = 0; index < 30; index++) append(log, 'x'.repeat(100_000));
  await pass(2000);
  const calls = recordBlockingCalls(simulated);
  manager.move(logs[0], '/b');
  await pass(100);
  assert.deepEqual([manager.directoryOf(logs[0]), manager.get(logs[0])!.endOffset], ['/b', 30]);
  assert.deepEqual(
    calls.filter((call) => /^write .*\.log$/.test(call)),
    [],
  );

  jobMs.set('/a', Number.POSITIVE_INFINITY);
  manager.move(logs[1], '/a');
  await pass(HANG_MS + 5000);
  const { online, futures } = manager.directories()[0]!;
  assert.deepEqual([online, futures, manager.directoryOf(logs[1]), logs[1].offline], [false, [], '/b', false]);
});

test('shutdown abandons a hung directory, but keeps it locked while the write can still reach the disk', async () => {
  const { manager, logs, jobMs, pass, fileSystem } = await setUp(['/a', '/b']);
  jobMs.set('/a', 20_000);
  for (const log of logs) append(log);
  await Promise.all([manager.close(), pass(10_000)]);
  assert.deepEqual(
    ['/a', '/b'].map((path) => fileSystem.exists(`${path}/.kafka_cleanshutdown`)),
    [false, true],
  );
  assert.throws(() => fileSystem.lock('/a'), { code: 'DIRECTORY_LOCKED' });
  await pass(31_000);
  fileSystem.lock('/a');
});

test('a new log avoids a directory that hangs', async () => {
  const { manager, logs, jobMs, pass } = await setUp(['/a', '/b']);
  jobMs.set('/a', Number.POSITIVE_INFINITY);
  append(logs[0]);
  await pass(5000);
  assert.equal(manager.getOrCreate({ topic: 't', partition: 2 }, TOPIC_ID, testLogConfig).directory, '/b/t-2');
});

test('a process that is suspended during a write does not mistake its disk for a hung one', async (context) => {
  const { logs, jobMs, clock, started } = await setUp(['/a', '/b']);
  const [log] = logs;
  append(log);
  clock.endTurn();
  // The time limit passes while no thread runs, and the event loop continues first.
  context.mock.method(started[0]!, 'wait', () => undefined, { times: 1 });
  log.writes.writeNow();
  assert.deepEqual([log.offline, log.endOffset], [false, 1]);

  jobMs.set('/a', Number.POSITIVE_INFINITY);
  append(log);
  clock.endTurn();
  log.writes.writeNow();
  assert.deepEqual([log.offline, log.endOffset], [true, 1]);
});

for (const { kind, directories, bytes } of [
  { kind: 'a writer thread', directories: ['/a', '/b'], bytes: 30_000 },
  { kind: 'the end of the I/O batch', directories: ['/a'], bytes: 10_000 },
]) {
  test(`records that wait for ${kind} do not consume the reserve of a full disk`, async () => {
    const { manager, pass, simulated, fileSystem } = await setUp(directories);
    const logs = Array.from({ length: 200 }, (_, partition) => {
      manager.move({ topic: 'many', partition }, '/a');
      return manager.getOrCreate({ topic: 'many', partition }, TOPIC_ID, testLogConfig);
    });
    // Only logs that have shared a write are staged in such numbers.
    for (const log of [...logs, ...logs]) assert.ok(append(log).ok);
    await pass(2000);
    assert.ok(fileSystem.exists(`/a/${RESERVE_FILE}`));
    const { usedBytes } = simulated;
    const journalBytes = () => JOURNAL_FILES.reduce((sum, name) => sum + (fileSystem.sizeOf(`/a/${name}`) ?? 0), 0);
    const journalBefore = journalBytes();
    simulated.capacityBytes = usedBytes;
    for (const log of logs) assert.ok(append(log, 'x'.repeat(bytes)).ok);
    await pass(500);
    // A full disk also releases journal files.
    assert.equal(usedBytes - simulated.usedBytes, 2 ** 20 + journalBefore - journalBytes());
    assert.ok(logs.every((log) => log.nextOffset === 2 && !log.offline));

    simulated.capacityBytes *= 100;
    for (const log of logs) assert.ok(append(log).ok);
    await pass(500);
    assert.ok(logs.every((log) => log.endOffset === 3));
  });
}

test('a stalled directory pauses no producer, and rejects records when its queue is full', async () => {
  const value = 'x'.repeat(2 ** 20 - 100);
  const count = memoryLimits().writeBacklogBytes / 2 ** 20 + 1;
  const { logs, jobMs, pass } = await setUp(['/a', '/b']);
  jobMs.set('/a', Number.POSITIVE_INFINITY);
  append(logs[0]);
  await pass(1);
  for (let index = 0; index < count; index++) assert.ok(append(logs[0], value).ok);
  await Promise.all([logs[0].backpressure.pauseAfterAppend(), logs[0].backpressure.untilCapacity(1), pass(5000)]);
  const refused = append(logs[0]);
  assert.equal(refused.ok || refused.errorCode, ErrorCode.REQUEST_TIMED_OUT);
  assert.ok(append(logs[1]).ok);
});

test('a saturated disk applies backpressure without blocking the event loop, and a low-traffic log is written first', async (context) => {
  const { manager, log: quiet, jobMs, pass, started } = await slowSingleDirectory();
  append(quiet);
  await pass(200);
  const wait = context.mock.method(started[0]!, 'wait');
  const { backlog } = Log.partsOf(quiet).writer!;
  const value = 'x'.repeat(2 ** 20 - 100);
  const busy = Array.from({ length: 40 }, (_, partition) =>
    manager.getOrCreate({ topic: 'busy', partition }, TOPIC_ID, testLogConfig),
  );
  jobMs.set('/a', 100);
  const producers = busy.map(async (log) => {
    for (let count = 0; count < 2; count++) {
      if (!log.backpressure.hasCapacity) await log.backpressure.untilCapacity(value.length);
      assert.ok(append(log, value).ok);
      assert.ok(backlog.bytes <= backlog.maxAdmittedBytes + 2 * 2 ** 20);
      await log.backpressure.pauseAfterAppend();
    }
  });
  for (let count = 0; count < 10; count++) {
    append(quiet);
    await pass(400);
    assert.deepEqual([quiet.endOffset, backlog.isLong], [quiet.nextOffset, true]);
  }
  await Promise.all([...producers, pass(10_000)]);
  assert.deepEqual([busy.every((log) => log.endOffset === 2), wait.mock.callCount()], [true, 0]);
});

test('a sole log directory switches to a writer thread if the kernel throttles only some of its writes', async () => {
  const { writer } = Log.partsOf((await setUp(['/a'])).logs[0]);
  for (let index = 1; index <= 100; index++)
    if (writer!.wantsSample(100)) writer!.noteSample(index % 8 === 0 ? 100 : 0);
  assert.ok(writer!.isActive);
});

test('a sole log directory switches to a writer thread after two slow large writes', async () => {
  const { writer } = Log.partsOf((await setUp(['/a'])).logs[0]);
  writer!.noteSample(0);
  for (let count = 0; count < 2; count++) if (writer!.wantsSample(2 ** 20)) writer!.noteSample(150);
  assert.ok(writer!.isActive);
});

test('slow appends to a log in writeback do not make its directory count as slow', async () => {
  const { logs, jobMs, pass, started, startOptions } = await setUp(['/a']);
  const { writer, writes } = Log.partsOf(logs[0]);
  jobMs.set('/a', 200);
  const appends = async (): Promise<void> => {
    for (let count = 0; count < 5; count++) {
      await pass(300);
      append(logs[0]);
    }
    await pass(300);
  };
  await writes.useThreadDuring(appends());
  assert.deepEqual([started.length, logs[0].endOffset, writer!.isActive], [1, 5, false]);
  assert.ok(startOptions[0].writesWhileStarting, 'a thread that starts slowly must not look like a stalled disk');
});

test('while the writer thread starts, only a sole log directory keeps writing on the event loop', async () => {
  const worlds = [await slowSingleDirectory(), await setUp(['/a', '/b'])];
  for (const { logs, pass } of worlds) {
    append(logs[0]);
    await pass(10);
  }
  assert.deepEqual(
    worlds.map(({ startOptions }) => startOptions[0]?.writesWhileStarting),
    [true, false],
  );
});

async function slowSingleDirectory() {
  const world = await setUp(['/a']);
  const { logs, clock, simulated } = world;
  const [log] = logs;
  const monotonicMs = clock.monotonicMs.bind(clock);
  let blockedMs = 0;
  clock.monotonicMs = () => monotonicMs() + blockedMs;
  simulated.fault = (operation) => {
    if (operation === 'write') blockedMs += 50;
    return undefined;
  };
  for (let index = 0; index < 3; index++) {
    append(log);
    clock.endTurn();
    assert.equal(log.endOffset, index + 1);
  }
  simulated.fault = undefined;
  return { ...world, log };
}

test('a sole log directory uses a writer thread only while its disk is slow', async () => {
  const { log, clock, pass } = await slowSingleDirectory();
  append(log);
  clock.endTurn();
  assert.deepEqual([log.endOffset, log.nextOffset], [3, 4]);
  await pass(70_000);
  append(log);
  clock.endTurn();
  assert.equal(log.endOffset, 5);
});

test('a worker thread writes records, indexes and snapshots that the next startup finds', () =>
  withDirectory(async (path) => {
    const config = { ...testLogConfig, segmentBytes: 4 * 2 ** 20, maxMessageBytes: 4 * 2 ** 20 };
    const open = async (): Promise<[LogManager, Log]> => {
      const manager = new LogManager(
        { directories: [path], nodeId: 1, configOf: () => config, writerThread: 'always' },
        withSchedulers({
          fileSystem: disk,
          clock: systemClock,
          logger: silentLogger,
          random: seededRandom(1),
          startWriteThread,
          fileThreads: workerFileThreads,
        }),
      );
      await manager.open();
      return [manager, manager.getOrCreate({ topic: 't', partition: 0 }, TOPIC_ID, config)];
    };
    const [manager, log] = await open();
    for (let index = 0; index < 2000; index++) {
      assert.ok(append(log, `${index}`.padEnd(index === 700 ? 3 * 2 ** 20 : 3001)).ok);
      if (index % 100 === 0) await log.writes.pending();
      if (index % 100 === 50) log.writes.start();
      if (index % 300 === 60) log.writes.writeNow();
    }
    await log.flush();
    assert.equal(log.recoveryPoint, 2000);
    const written = readAll(log, 0);
    await manager.close();
    const [again, reopened] = await open();
    assert.ok(readAll(reopened, 0).equals(written) && written.includes('1999 '));
    assert.ok(readAll(reopened, 1500, 1501).includes('1500 '));
    await again.close();
  }));

test('a worker thread reports the underlying I/O error', () =>
  withDirectory(async (path) => {
    disk.makeDirectory(path);
    disk.open(`${path}/file`).close();
    const file = disk.openReadOnly(`${path}/file`);
    const thread = startWriteThread!(path, () => undefined);
    thread.run([{ kind: 'write', file, parts: [Buffer.from('x')], position: 0, isAppend: true }, { kind: 'probe' }]);
    thread.wait(1, Number.POSITIVE_INFINITY);
    const [write, probe] = [thread.resultOf(0)!, thread.resultOf(1)!];
    assert.deepEqual(
      [(write.error as NodeJS.ErrnoException).code, write.isTorn, probe.error],
      ['EBADF', true, undefined],
    );
    thread.close();
    file.close();
  }));
