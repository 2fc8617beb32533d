import assert from 'node:assert/strict';
import { afterEach, beforeEach, describe, it } from 'node:test';
import { silentLogger } from '../../../common/base/logging/logger.ts';
import { seededRandom } from '../../../common/base/random.ts';
import { atDepth, fc } from '../../../common/base/random-tests.test-support.ts';
import { SimulatedClock } from '../../../common/base/simulated-clock.test-support.ts';
import { ErrorCode } from '../../../common/protocol/error-codes.ts';
import { buildBatch } from '../../../common/records/builder.ts';
import { testLogConfig } from '../../storage/base/log-config.test-support.ts';
import { Log } from '../../storage/log/log.ts';
import { rejectAppend } from '../../storage/record-work/prepare-append.ts';
import { createLog } from '../../storage/recovery/open-log.ts';
import { withSchedulers } from '../../storage/schedulers.ts';
import { SimulatedDisk } from '../../system/files/simulated-disk.test-support.ts';
import { appendFetched, divergingOffset, trimLog } from './follower-log.ts';
import { nextStep } from './next-step.ts';

function truncateDiverged(log, leader): number {
  trimLog(log, { action: 'truncate', offset: divergingOffset(log, leader) });
  return log.endOffset;
}

function resetToLeader(log, bounds): void {
  const step = nextStep({ log }, { kind: 'outOfRange', ...bounds });
  if (step.action !== 'continue') trimLog(log, step);
}

let count = 0;
let fileSystem = new SimulatedDisk({ random: seededRandom(1) }).boot();
const logs: Log[] = [];

beforeEach(() => {
  fileSystem = new SimulatedDisk({ random: seededRandom(1) }).boot();
});
afterEach(() => {
  for (const log of logs.splice(0)) log.abandon();
});

function newLog(epochs: readonly number[] = []): Log {
  const log = createLog(
    { directory: `/data/t-${count++}`, topic: 't', partition: 0, config: { ...testLogConfig, segmentBytes: 300 } },
    withSchedulers({ fileSystem, clock: new SimulatedClock(), logger: silentLogger, random: seededRandom(1) }),
  );
  logs.push(log);
  for (const epoch of epochs) append(log, epoch);
  return log;
}

function emptyLogAt(offset: number): Log {
  const log = newLog();
  log.truncateFullyAndStartAt(offset);
  log.updateHighWatermark(offset);
  return log;
}

function append(log: Log, leaderEpoch: number): void {
  const outcome = appendFetched(log, batchAt(log.endOffset, leaderEpoch), leaderEpoch);
  assert.equal(outcome.ok, true);
}

function batchAt(baseOffset: number, leaderEpoch: number, records = 1): Buffer {
  const one = { key: null, value: Buffer.from('value'), timestamp: 1 };
  return buildBatch({ baseOffset, leaderEpoch, records: Array.from({ length: records }, () => one) });
}

/** Truncates the follower like repeated fetches do, until both logs match. */
function reconcile(follower: Log, leader: Log): number {
  for (let rounds = 0; rounds < 100; rounds++) {
    const epoch = follower.epochs.latest;
    if (epoch < 0) return rounds;
    const theirs = leader.endOffsetForEpoch(epoch);
    assert.ok(theirs.epoch >= 0, `the leader does not know epoch ${epoch}`);
    if (theirs.epoch === epoch && theirs.endOffset >= follower.endOffset) return rounds;
    truncateDiverged(follower, theirs);
  }
  assert.fail('the logs still diverge after 100 fetches');
}

describe('a diverging follower', () => {
  it('keeps exactly the records that both logs have in common', async () => {
    const history = fc.array(fc.constantFrom(0, 0, 0, 1, 1, 2), { maxLength: 12 });
    await fc.assert(
      fc.property(history, history, history, (shared, ours, theirs) => {
        // The logs continue in different epochs, because an epoch has only one leader.
        const common = rising(shared, 0);
        const base = common.at(-1) ?? 0;
        const follower = newLog([...common, ...rising(ours, base + 1, 2)]);
        const leader = newLog([...common, ...rising(theirs, base + 2, 2)]);
        Log.partsOf(leader).epochs.assign(base + 1000, leader.endOffset);
        reconcile(follower, leader);
        assert.equal(follower.endOffset, common.length);
      }),
      { numRuns: atDepth({ quick: 50, thorough: 1500 }) },
    );
  });

  it("truncates to the leader's end offset if it cannot tell where the epoch ends in its own log", () => {
    assert.equal(truncateDiverged(newLog([2, 2, 2]), { epoch: -1, endOffset: 1 }), 1);
    assert.equal(truncateDiverged(newLog([2, 2, 2]), { epoch: 7, endOffset: 2 }), 2);
    assert.equal(truncateDiverged(newLog([2, 2, 2]), { epoch: 7, endOffset: 9 }), 3);
  });

  it('truncates to the end of epoch 0 in its own log if that is lower', () => {
    assert.equal(truncateDiverged(newLog([0, 2, 2]), { epoch: 0, endOffset: 2 }), 1);
  });

  it('removes an epoch without records', () => {
    const follower = newLog([0, 0]);
    Log.partsOf(follower).epochs.assign(3, 2);
    const leader = newLog([0, 0, 4]);
    reconcile(follower, leader);
    assert.equal(follower.epochs.latest, 0);
    assert.equal(follower.endOffset, 2);
  });
});

/** Returns epochs that start at `first` and never decrease. */
function rising(steps: readonly number[], first: number, by = 1): number[] {
  let epoch = first;
  return steps.map((step) => {
    epoch += step * by;
    return epoch;
  });
}

describe('a follower', () => {
  it('ignores batches from a later epoch than the fetch', () => {
    const log = newLog([1]);
    const fetched = Buffer.concat([batchAt(1, 1), batchAt(2, 5)]);
    assert.equal(appendFetched(log, fetched, 1).ok, true);
    assert.equal(log.endOffset, 2);
  });

  it('with an empty log appends a batch that spans its log start offset, without exposing the deleted records', () => {
    const log = emptyLogAt(7);
    assert.equal(appendFetched(log, batchAt(5, 1, 4), 1).ok, true);
    assert.deepEqual([log.startOffset, log.highWatermark, log.endOffset], [7, 7, 9]);
    const read = log.reader.read(6, { maxBytes: 1000, minOneBatch: true, upTo: 9 });
    assert.equal(read.ok || read.errorCode, ErrorCode.OFFSET_OUT_OF_RANGE);
  });

  it('with an empty log keeps its offsets if it cannot write a batch that spans its log start offset', (t) => {
    const log = emptyLogAt(7);
    const rejection = rejectAppend(ErrorCode.KAFKA_STORAGE_ERROR, 'the disk is full');
    t.mock.method(Log.partsOf(log).writes, 'add', () => rejection, { times: 1 });
    assert.equal(appendFetched(log, batchAt(5, 1, 4), 1).ok, false);
    assert.deepEqual([log.startOffset, log.highWatermark, log.endOffset], [7, 7, 7]);
    assert.equal(appendFetched(log, batchAt(5, 1, 4), 1).ok, true);
    assert.deepEqual([log.startOffset, log.highWatermark, log.endOffset], [7, 7, 9]);
  });

  it('accepts a batch below its log start offset only if the log is empty and the batch is valid and spans that offset', () => {
    const nonEmpty = emptyLogAt(6);
    append(nonEmpty, 1);
    for (const [log, fetched, expected] of [
      [emptyLogAt(7), batchAt(5, 1, 3), [true, 8]],
      [emptyLogAt(7), batchAt(5, 1, 2), [false, 7]],
      [emptyLogAt(7), batchAt(5, 1, 3).fill(0xff, 70), [false, 7]],
      [nonEmpty, batchAt(5, 1, 3), [false, 7]],
    ] as const) {
      assert.deepEqual([appendFetched(log, fetched, 1).ok, log.endOffset], expected);
    }
  });

  it('does not truncate while the writer thread is writing to the log', () => {
    const log = emptyLogAt(7);
    Object.defineProperty(log.writes, 'hasJob', { value: true });
    assert.throws(() => appendFetched(log, batchAt(5, 1, 4), 1), /write is in progress/);
    assert.throws(() => resetToLeader(log, { startOffset: 9, endOffset: 9 }), /write is in progress/);
    assert.equal(log.endOffset, 7);
  });

  it("keeps its records if it ends exactly at the start of the leader's log", () => {
    const log = newLog([1, 1]);
    resetToLeader(log, { startOffset: 2, endOffset: 2 });
    assert.deepEqual([log.startOffset, log.endOffset], [0, 2]);
  });

  it('rejects records that it already has', () => {
    const log = newLog([1, 1]);
    const outcome = appendFetched(log, batchAt(1, 1), 1);
    assert.equal(!outcome.ok && outcome.errorCode, ErrorCode.OFFSET_OUT_OF_RANGE);
  });

  it("is reset only if its end offset is outside of the leader's log", () => {
    const behind = newLog([1, 1]);
    resetToLeader(behind, { startOffset: 5, endOffset: 9 });
    assert.equal(behind.startOffset, 5);
    const ahead = newLog([1, 1, 1]);
    resetToLeader(ahead, { startOffset: 0, endOffset: 2 });
    assert.equal(ahead.endOffset, 2);
    const within = newLog([1, 1, 1]);
    resetToLeader(within, { startOffset: 1, endOffset: 9 });
    assert.equal(within.endOffset, 3);
    assert.equal(within.startOffset, 0);
  });
});
