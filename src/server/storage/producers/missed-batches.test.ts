import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ErrorCode } from '../../../common/protocol/error-codes.ts';
import { MissedBatches } from './missed-batches.ts';
import { data, statesAfter } from './producers.test-support.ts';

type Batch = Parameters<typeof data>[0];

function afterMissing(...batches: Batch[]) {
  const written = statesAfter();
  const missed = new MissedBatches(written);
  for (const batch of batches) missed.add(data(batch), 0);
  const mustWait = (batch: Batch): boolean => missed.rejectionOf(data(batch), 0, written) !== undefined;
  return { written, missed, mustWait };
}

test("after a producer's first batch is rejected, only its later batches in that epoch get OUT_OF_ORDER_SEQUENCE_NUMBER", () => {
  const { missed, written, mustWait } = afterMissing({ sequence: 5 });
  assert.equal(
    missed.rejectionOf(data({ sequence: 6 }), 0, written)?.errorCode,
    ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER,
  );
  const others = [{ sequence: 4 }, { sequence: 5 }, { sequence: 6, epoch: 1 }, { sequence: 6, id: 8 }];
  assert.deepEqual(others.filter(mustWait), []);
  assert.equal(missed.rejectionOf(data({ sequence: 6 }), 0, statesAfter(data({ sequence: 5 }))), undefined);
});

test('the lowest rejected sequence number of the newest epoch is expected next, regardless of rejection order', () => {
  const first = { epoch: 1, sequence: 5 };
  for (const other of [{ sequence: 0 }, { sequence: 9 }, { epoch: 1, sequence: 9 }]) {
    for (const { mustWait } of [afterMissing(first, other), afterMissing(other, first)]) {
      assert.deepEqual([first, { epoch: 1, sequence: 6 }].map(mustWait), [false, true]);
    }
  }
});

test('a rejected batch blocks no later batches if it is not idempotent or its producer is already known', () => {
  const { missed, written, mustWait } = afterMissing({ id: -1 }, { id: 1, sequence: -1 });
  written.apply(data({ id: 2 }), 0);
  missed.add(data({ id: 2, sequence: 1 }), 0);
  written.reset(0);
  assert.deepEqual([-1, 1, 2].map((id) => ({ id, sequence: 6 })).filter(mustWait), []);
});

test('tracks the rejected first batches of at most eight producers, and a copy of the log inherits the overflow flag', () => {
  const { missed, written, mustWait } = afterMissing(...Array.from({ length: 8 }, (_, id) => ({ id, sequence: 5 })));
  missed.add(data({ id: 7, sequence: 0 }), 0);
  assert.deepEqual([missed.hasForgotten, mustWait({ id: 7, sequence: 1 })], [false, true]);
  missed.add(data({ id: 8 }), 0);
  assert.deepEqual([missed.hasForgotten, mustWait({ id: 8, sequence: 1 })], [true, false]);
  const copy = new MissedBatches(written);
  copy.takeOver(missed);
  assert.ok(copy.hasForgotten && copy.rejectionOf(data({ id: 0, sequence: 6 }), 0, written));
});

test('a rejected first batch is no longer tracked once its producer has written or the log is truncated', () => {
  const { missed, written, mustWait } = afterMissing({ id: 1 }, { id: 2 });
  const waiting = () => [1, 2].filter((id) => mustWait({ id, sequence: 6 }));
  written.apply(data({ id: 1 }), 0);
  missed.removeWritten();
  written.reset(0);
  assert.deepEqual(waiting(), [2]);
  missed.clear();
  missed.removeWritten();
  assert.deepEqual(waiting(), []);
});
