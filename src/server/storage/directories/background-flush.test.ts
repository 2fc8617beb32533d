import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { seededRandom } from '../../../common/base/random.ts';
import { SimulatedClock } from '../../../common/base/simulated-clock.test-support.ts';
import { simulatedWriteThreads } from '../../system/file-threads/simulated-write-thread.test-support.ts';
import { SimulatedDisk } from '../../system/files/simulated-disk.test-support.ts';
import { testLogConfig, UNFLUSHED } from '../base/log-config.test-support.ts';
import { appendEach, buildRecords, testDependencies } from '../log/log.test-support.ts';
import type { Log } from '../log/log.ts';
import { failingDisk } from './failing-file-system.test-support.ts';
import { LogManager } from './log-manager.ts';

const CONFIG = { ...testLogConfig, retentionMs: -1 };
const LIMITS = { maxRescanBytes: 100_000, minSnapshotBytes: 10_000, minBytesPerProducer: 2048, maxAgeMs: 30_000 };
const LARGE = 'x'.repeat(60_000);

async function startBroker() {
  const clock = new SimulatedClock();
  const disk = new SimulatedDisk({ random: seededRandom(1), mode: 'any', nowMs: () => clock.wallMs() });
  const settle = async () => {
    do await setImmediate();
    while (clock.endTurn());
  };
  const start = async () => {
    clock.clear();
    const { fileSystem, operations } = failingDisk(disk.boot());
    const options = { directories: ['/data'], nodeId: 1, configOf: () => CONFIG, flushLimits: LIMITS };
    const startWriteThread = simulatedWriteThreads(clock, { durationMs: () => 1 });
    const manager = new LogManager(options, { ...testDependencies({ fileSystem, clock }), startWriteThread });
    await Promise.all([manager.open(), settle()]);
    const log = (partition = 0) => manager.getOrCreate({ topic: 't', partition }, 'ckhF3xLEQsqTd6aJf9KTaQ', CONFIG);
    const snapshots = () => fileSystem.list('/data/t-0').filter(({ name }) => name.includes('.snapshot'));
    return { log, snapshots, fileSystem, operations };
  };
  const wait = async (seconds: number) => {
    for (let second = 0; second < seconds; second++) {
      clock.advance(1000);
      await settle();
    }
  };
  return { ...(await start()), disk, start, wait };
}

function produce(log: Log, baseSequence: number, value = LARGE) {
  const bytes = buildRecords({ values: [value], producerId: 7, producerEpoch: 0, baseSequence });
  return log.appender.appendAsLeader(bytes, { leaderEpoch: 0, origin: 'client' });
}

test('a small write is flushed after 30 seconds and survives a power failure, and an idle log is left alone', async () => {
  const { log, wait, disk, start, fileSystem, operations, snapshots } = await startBroker();
  log().setConfig({ ...CONFIG, ...UNFLUSHED });
  appendEach(log(), ['a', 'b']);
  await wait(30);
  assert.equal(log().recoveryPoint, 0);
  await wait(6);
  assert.equal(fileSystem.readFile('/data/recovery-point-offset-checkpoint').toString(), '0\n1\nt 0 2\n');
  assert.deepEqual(snapshots(), []);
  operations.length = 0;
  await wait(90);
  assert.deepEqual(
    operations.filter((operation) => operation.includes('t-0')),
    [],
  );
  disk.losePower();
  assert.equal((await start()).log().endOffset, 2);
});

test('a low-traffic log is flushed once it goes idle or accumulates enough data, even if writes continue', async () => {
  const { log, wait } = await startBroker();
  const [pausing, growing] = [log(0), log(1)];
  const write = async (seconds: number, logs: readonly Log[]) => {
    for (let second = 0; second < seconds; second += 5) {
      for (const each of logs) appendEach(each, ['a']);
      await wait(5);
    }
  };
  await write(60, [pausing, growing]);
  assert.deepEqual([pausing.recoveryPoint, growing.recoveryPoint], [0, 0]);
  appendEach(growing, [LARGE]);
  await write(35, [growing]);
  assert.equal(pausing.recoveryPoint, 12);
  assert.ok(growing.recoveryPoint > 12);
});

test('the number of segment reads in crash recovery does not grow with the log size', async () => {
  const readsAfterCrash = async (seconds: number) => {
    const { log, wait, disk, start, snapshots } = await startBroker();
    for (let second = 0; second < seconds; second++) {
      appendEach(log(), Array(20).fill(LARGE), { timestamp: 1_700_000_000_000 + second });
      await wait(1);
    }
    assert.equal(snapshots().length, 2, 'superseded snapshots are removed');
    appendEach(log(), ['not flushed']);
    disk.kill();
    const restarted = await start();
    assert.equal(restarted.log().endOffset, seconds * 20 + 1);
    return restarted.operations.filter((operation) => /^read .*\.log$/.test(operation)).length;
  };
  assert.equal(await readsAfterCrash(20), await readsAfterCrash(2));
});

for (const event of ['a crash', 'a truncation']) {
  test(`after ${event}, each of the last five batches before a snapshot is still recognized as a duplicate`, async () => {
    const broker = await startBroker();
    let log = broker.log();
    for (let sequence = 0; sequence < 5; sequence++) assert.ok(produce(log, sequence).ok);
    appendEach(log, Array(30).fill(LARGE));
    await broker.wait(1);
    assert.equal(broker.snapshots().length, 1);
    appendEach(log, ['later']);
    if (event === 'a truncation') log.truncateTo(35);
    else {
      broker.disk.kill();
      log = (await broker.start()).log();
    }
    for (let sequence = 0; sequence < 5; sequence++) {
      const outcome = produce(log, sequence);
      assert.deepEqual(outcome.ok && [outcome.duplicate, outcome.firstOffset], [true, sequence]);
    }
  });
}

test('many small logs are flushed at a bounded rate, and a large write overtakes them', async () => {
  const { log, wait } = await startBroker();
  const logs = Array.from({ length: 120 }, (_, partition) => log(partition));
  const flushed = () => logs.filter(({ recoveryPoint, endOffset }) => recoveryPoint === endOffset).length;
  for (const each of logs) appendEach(each, ['a']);
  await wait(31);
  assert.equal(flushed(), 50);
  appendEach(log(119), [LARGE, LARGE]);
  await wait(1);
  assert.equal(log(119).recoveryPoint, 3);
  assert.equal(flushed(), 101);
  await wait(1);
  assert.equal(flushed(), 120);
});

test('appends to a log move off the event loop during its writeback, and appends to other logs do not', async () => {
  const { log, wait, disk } = await startBroker();
  const isWrittenAtOnce = (each: Log) => {
    each.appender.appendAsLeader(buildRecords({ values: [LARGE] }), { leaderEpoch: 0, origin: 'client' }, 'batched');
    return each.endOffset === each.nextOffset;
  };
  appendEach(log(0), [LARGE, LARGE]);
  const { promise: slowSync, resolve: endSync } = Promise.withResolvers<void>();
  disk.syncDelay = () => slowSync;
  await wait(1);
  assert.deepEqual([isWrittenAtOnce(log(0)), isWrittenAtOnce(log(1))], [false, true]);
  await wait(2);
  assert.deepEqual([log(0).endOffset, log(0).recoveryPoint], [3, 0], 'the append does not wait for the flush');
  endSync();
  await wait(1);
  assert.equal(isWrittenAtOnce(log(0)), false, 'the bulk load may continue');
  await wait(10);
  assert.equal(isWrittenAtOnce(log(0)), true);
});

test('a log with many producers is flushed as often as any other, but writes its large producer snapshot less often', async () => {
  const { log, wait, snapshots, operations } = await startBroker();
  for (let producerId = 0; producerId < 500; producerId++) {
    const bytes = buildRecords({ values: ['v'], producerId, producerEpoch: 0, baseSequence: 0 });
    assert.ok(log().appender.appendAsLeader(bytes, { leaderEpoch: 0, origin: 'client' }).ok);
  }
  const write = async (seconds: number) => {
    for (let second = 0; second < seconds; second++) {
      appendEach(log(), [LARGE, LARGE]);
      await wait(1);
      assert.equal(log().recoveryPoint, log().endOffset);
    }
  };
  await write(7);
  assert.equal(snapshots().length, 0);
  operations.length = 0;
  appendEach(log(), ['small']);
  await wait(5);
  assert.deepEqual(
    operations.filter((operation) => /^sync .*\.log$/.test(operation)),
    [],
    'flushed bytes do not make it due again',
  );
  await write(2);
  assert.equal(snapshots().length, 1);
});
