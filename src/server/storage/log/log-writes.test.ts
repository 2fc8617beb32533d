import assert from 'node:assert/strict';
import { test } from 'node:test';
import { silentLogger } from '../../../common/base/logging/logger.ts';
import { type Random, seededRandom } from '../../../common/base/random.ts';
import { forEachSeed } from '../../../common/base/random-tests.test-support.ts';
import { IoBatch } from '../../../common/base/scheduling/io-batch.ts';
import { SimulatedClock } from '../../../common/base/simulated-clock.test-support.ts';
import { ErrorCode } from '../../../common/protocol/error-codes.ts';
import { buildMarker } from '../../../common/records/transaction-marker.ts';
import { simulatedWriteThreads } from '../../system/file-threads/simulated-write-thread.test-support.ts';
import { SimulatedDisk } from '../../system/files/simulated-disk.test-support.ts';
import type { LogConfig } from '../base/log-config.ts';
import { DirectoryWriter, type WriterThreadMode } from '../files/directory-writer.ts';
import { DiskReserve } from '../files/disk-reserve.ts';
import type { AppendOutcome, LeaderAppendOptions } from '../record-work/prepare-append.ts';
import { withSchedulers } from '../schedulers.ts';
import { appendEach, buildRecords, FIRST_TIMESTAMP, newLog, readAll } from './log.test-support.ts';
import { Log } from './log.ts';
import { durableEnd } from './log-fixture.test-support.ts';

const CLIENT = { leaderEpoch: 0, origin: 'client' } as const;

function setUp(config: Partial<LogConfig> = {}, capacityBytes?: number, mode: WriterThreadMode = 'never') {
  const random = seededRandom(1);
  const clock = new SimulatedClock();
  const disk = new SimulatedDisk({ random, capacityBytes });
  const dependencies = withSchedulers({ fileSystem: disk.boot(), clock, logger: silentLogger, random });
  const diskSpace = new DiskReserve('/', dependencies);
  diskSpace.begin();
  const startWriteThread = simulatedWriteThreads(clock, { durationMs: () => random.below(3) });
  const writer = new DirectoryWriter(
    { path: '/', mode, isAlone: true, onHang: assert.fail },
    { ...dependencies, startWriteThread },
  );
  const log = newLog('/t-0', config, { ...dependencies, diskSpace, writer });
  const heard: (number | 'dropped')[] = [];
  log.writes.listener = { onWritten: (bytes) => heard.push(bytes), onDropped: () => heard.push('dropped') };
  return { log, clock, disk, heard };
}

function produce(log: Log, baseSequence: number, value = 'v'): AppendOutcome {
  const records = buildRecords({ values: [value], producerId: 7, producerEpoch: 0, baseSequence });
  return log.appender.appendAsLeader(records, CLIENT, 'batched');
}

function summary(outcome: AppendOutcome): unknown {
  return outcome.ok ? [outcome.firstOffset, outcome.duplicate] : outcome.errorCode;
}

test('the appends of one I/O batch share a write, and their records are invisible until then', () => {
  const { log, clock, disk, heard } = setUp();
  appendEach(log, ['first']);
  const { operations } = disk;
  const { size } = log;
  for (let sequence = 0; sequence < 100; sequence++)
    assert.deepEqual(summary(produce(log, sequence)), [sequence + 1, false]);
  assert.deepEqual([log.endOffset, log.highWatermark, log.nextOffset, log.size], [1, 1, 101, size]);
  assert.deepEqual(log.producers.active(), []);
  clock.endTurn();
  assert.equal(disk.operations, operations + 1);
  assert.equal(log.endOffset, 101);
  assert.deepEqual(heard, [size, log.size - size]);
});

test('a log with one append per I/O batch writes immediately, until appends arrive together again', () => {
  const { log, clock } = setUp();
  const stagedOf = (count: number): number => {
    for (let left = count; left > 0; left--) produce(log, log.nextOffset);
    const staged = log.nextOffset - log.endOffset;
    IoBatch.of(clock).read(() => undefined, Buffer.alloc(0));
    return staged;
  };
  assert.deepEqual([1, 1, 1, 5, 5].map(stagedOf), [1, 1, 0, 4, 5]);
});

test('after a failed write, a retry is not mistaken for a duplicate', () => {
  const { log, clock, disk, heard } = setUp();
  produce(log, 0);
  clock.endTurn();
  produce(log, 1);
  produce(log, 2);
  assert.deepEqual(summary(produce(log, 1)), [1, true]);
  log.writes.beginEpoch(1);
  disk.fault = (operation) => (operation === 'write' ? { code: 'ENOSPC', shortBytes: 80 } : undefined);
  clock.endTurn();
  assert.deepEqual([heard.at(-1), log.nextOffset, log.offline], ['dropped', 1, false]);
  assert.deepEqual(log.epochs.entries.at(-1), { epoch: 1, startOffset: 1 });
  assert.equal(summary(produce(log, 1)), ErrorCode.KAFKA_STORAGE_ERROR, 'the disk is known to be full');
  disk.fault = undefined;
  assert.equal(summary(produce(log, 2)), ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER);
  assert.deepEqual(summary(produce(log, 1)), [1, false]);
});

for (const failure of ['dropped', 'refused']) {
  test(`the second batch of a new producer does not overtake a first one that was ${failure}`, () => {
    const { log, clock, disk } = setUp();
    disk.fault = (operation) => (operation === 'write' ? { code: 'EAGAIN' } : undefined);
    assert.equal(produce(log, 40, failure === 'dropped' ? 'v' : 'v'.repeat(20_000)).ok, failure === 'dropped');
    clock.endTurn();
    disk.fault = undefined;
    assert.equal(summary(produce(log, 41)), ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER);
    assert.deepEqual(summary(produce(log, 40)), [0, false]);
    assert.deepEqual(summary(produce(log, 41)), [1, false]);
    clock.endTurn();
    log.producers.expire(Number.MAX_SAFE_INTEGER);
    assert.deepEqual(summary(produce(log, 42)), [2, false], 'an expired producer begins anywhere');
  });
}

test('a new producer that never retries its rejected first batch can append after an epoch bump', () => {
  const { log } = setUp();
  const sent = (producerEpoch: number, baseSequence: number): Buffer =>
    buildRecords({ values: ['v'], producerId: 7, producerEpoch, baseSequence });
  log.producers.expectRetry(sent(0, 0));
  log.producers.expectRetry(sent(0, 1));
  assert.equal(summary(log.appender.appendAsLeader(sent(0, 1), CLIENT)), ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER);
  assert.deepEqual(summary(log.appender.appendAsLeader(sent(1, 0), CLIENT)), [0, false]);
});

test('the verification of a transaction continues if its first batch is dropped, until a marker ends it', () => {
  const { log, clock, disk } = setUp();
  const producer = { producerId: 7, producerEpoch: 0 };
  const verification = log.producers.beginVerification({ ...producer, baseSequence: 0, supportsEpochBump: false });
  assert.ok('guard' in verification);
  const send = (baseSequence: number): unknown => {
    const records = buildRecords({ values: ['v'], ...producer, baseSequence, transactional: true });
    return summary(log.appender.appendAsLeader(records, { ...CLIENT, verification }, 'batched'));
  };
  const failWrite = (): void => {
    disk.fault = (operation) => (operation === 'write' ? { code: 'EAGAIN' } : undefined);
    clock.endTurn();
    disk.fault = undefined;
  };
  assert.deepEqual(send(0), [0, false]);
  failWrite();
  assert.equal(send(1), ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER);
  assert.deepEqual(send(0), [0, false]);
  const marker = buildMarker({ ...producer, committed: false, coordinatorEpoch: 0 }, FIRST_TIMESTAMP);
  assert.ok(log.appender.appendAsLeader(marker, { leaderEpoch: 0, origin: 'coordinator' }).ok);
  log.appender.appendAsLeader(buildRecords({ values: ['other'] }), CLIENT, 'batched');
  failWrite();
  assert.equal(send(1), ErrorCode.INVALID_TXN_STATE);
});

test('on a nearly full disk, an append reports the failure of its write synchronously', () => {
  const { log, heard } = setUp({}, 1000);
  let sequence = 0;
  while (produce(log, sequence).ok) assert.equal(log.endOffset, ++sequence);
  assert.ok(sequence > 0 && !heard.includes('dropped'));
});

test('a flush covers pending records, and fails if their write does', async () => {
  const { log, clock, disk } = setUp();
  const settle = async (outcome: AppendOutcome): Promise<void> => {
    assert.ok(outcome.ok && outcome.durable !== undefined);
    do await new Promise(setImmediate);
    while (clock.endTurn());
    await outcome.durable;
  };
  produce(log, 0);
  await settle(produce(log, 0));
  assert.equal(durableEnd(log), 1);
  disk.fault = (operation) => (operation === 'write' ? { code: 'ENOSPC' } : undefined);
  await assert.rejects(settle(produce(log, 1)), /could not be written/);
});

/** A batch that is often valid after the batches in `log`. */
function randomAppend(log: Log, random: Random, timestamp: number): [Buffer, LeaderAppendOptions] {
  const producerId = random.below(4);
  const known = log.producers.active().find((producer) => producer.producerId === producerId);
  const producerEpoch = Math.max(0, (known?.producerEpoch ?? 0) + ([1, -1][random.below(25)] ?? 0));
  const leaderEpoch = Math.max(0, log.epochs.latest);
  if (producerId > 1 && random.below(6) === 0) {
    const marker = { producerId, producerEpoch, committed: random.below(2) === 0, coordinatorEpoch: 0 };
    return [buildMarker(marker, timestamp), { leaderEpoch, origin: 'coordinator' }];
  }
  const next = producerEpoch === known?.producerEpoch ? known.lastSequence + 1 : 0;
  const baseSequence = Math.max(0, next + ([1, -1, -3, -6][random.below(16)] ?? 0));
  const transactional = producerId > 1 && random.below(10) > 0;
  const values = ['x'.repeat(random.below(40) === 0 ? 40_000 : random.below(300))];
  const producer = producerId === 0 ? {} : { producerId, producerEpoch, baseSequence, transactional };
  return [buildRecords({ values, timestamp, ...producer }), { leaderEpoch, origin: 'client' }];
}

/** Promises are equal only if they are the same object. */
function comparable(outcome: AppendOutcome): unknown {
  return outcome.ok ? { ...outcome, durable: outcome.durable !== undefined } : outcome;
}

function stateOf(log: Log): unknown {
  const { segments, snapshots } = Log.partsOf(log);
  return {
    batches: readAll(log, log.startOffset),
    segments: segments.all.map(({ baseOffset }) => baseOffset),
    snapshots: snapshots.offsets,
    aborted: segments.abortedTransactions(0, log.lastStableOffset),
    producers: log.producers.active(),
    epochs: log.epochs.entries,
  };
}

test('a log with deferred or threaded writes has the same outcomes and content as one that writes immediately', async () => {
  await forEachSeed({ quick: 20, thorough: 500 }, (seed) => {
    const random = seededRandom(seed);
    const config = { segmentBytes: 50_000, indexIntervalBytes: 100, segmentMs: [100, 10_000][random.below(2)]! };
    const { log: atOnce } = setUp(config);
    const { log: later, clock } = setUp(config, undefined, seed % 2 === 0 ? 'always' : 'never');
    for (let step = 0; step < 400; step++) {
      const [bytes, options] = randomAppend(atOnce, random, FIRST_TIMESTAMP + step);
      assert.equal(later.producers.hasAppended(bytes), atOnce.producers.hasAppended(bytes));
      const expected = atOnce.appender.appendAsLeader(Buffer.from(bytes), options);
      assert.deepEqual(comparable(later.appender.appendAsLeader(bytes, options, 'batched')), comparable(expected));
      bytes.fill(0);
      const choice = random.below(100);
      const end = Math.max(0, atOnce.endOffset - random.below(5));
      if (choice < 8) clock.endTurn();
      if (choice > 70) clock.advance(1);
      for (const log of [atOnce, later]) {
        if (choice === 8) log.maintenance.roll();
        if (choice === 9) log.truncateTo(end);
        if (choice === 10) log.writes.beginEpoch(log.epochs.latest + 1);
      }
    }
    while (later.endOffset < later.nextOffset) {
      clock.endTurn();
      clock.advance(1);
    }
    assert.deepEqual(stateOf(later), stateOf(atOnce));
  });
});
