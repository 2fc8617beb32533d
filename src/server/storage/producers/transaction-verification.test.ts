import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ErrorCode } from '../../../common/protocol/error-codes.ts';
import type { ProducerEntry } from './producer-entry.ts';
import { data, marker, PRODUCER, statesAfter } from './producers.test-support.ts';
import { TransactionVerifications, type VerificationRequest } from './transaction-verification.ts';

const REQUEST = { producerId: PRODUCER, producerEpoch: 1, baseSequence: 5, supportsEpochBump: false };

function begun(change: Partial<VerificationRequest> = {}) {
  const verifications = new TransactionVerifications();
  const begin = (other: Partial<VerificationRequest> = {}, nowMs = 100) =>
    verifications.begin({ ...REQUEST, ...other }, nowMs);
  const guard = begin(change);
  /** The highest sequence number with which the transaction may begin. */
  const maxSequence = (entry?: ProducerEntry) =>
    [9, 5, 2, 0].find((sequence) => verifications.sequenceRejection(data({ sequence }), 0, entry) === undefined);
  return { verifications, begin, guard, maxSequence, isRunning: () => verifications.holds(PRODUCER, guard) };
}

const first = (offset: number, id = PRODUCER) => data({ id, epoch: 1, transactional: true, offset });

test('a verification guard and its sequence check apply only to their own producer', () => {
  const { verifications, guard, isRunning } = begun();
  assert.deepEqual([isRunning(), verifications.size, verifications.isIdle], [true, 1, false]);
  assert.ok(!verifications.holds(8, guard) && !verifications.holds(8, undefined) && !verifications.holds(PRODUCER, {}));
  const errorOf = (id: number) => verifications.sequenceRejection(data({ id, sequence: 6 }), 0, undefined)?.errorCode;
  assert.deepEqual([PRODUCER, 8].map(errorOf), [ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER, undefined]);
});

test('the lowest waiting sequence number of the newest epoch must be appended first', () => {
  for (const [producerEpoch, baseSequence, expected] of [
    [1, 9, 5],
    [1, 2, 2],
    [0, 2, 5],
    [2, 9, 9],
  ]) {
    const { begin, guard, maxSequence } = begun();
    assert.equal(begin({ producerEpoch, baseSequence }), guard);
    assert.equal(maxSequence(), expected, `epoch ${producerEpoch}, sequence ${baseSequence}`);
  }
});

test('with transaction version 2, a producer without batches must begin with sequence 0', () => {
  const { maxSequence } = begun({ supportsEpochBump: true });
  const entries = [undefined, ...[marker(), data()].map((bytes) => statesAfter(bytes).entries.get(PRODUCER))];
  assert.deepEqual(entries.map(maxSequence), [0, 0, 5]);
});

test("the producer's first batch or a marker ends a verification, except the marker of the previous epoch bump", () => {
  const cases = [
    ['its first batch', true, first(0), false],
    ['a marker with the next epoch', true, marker({ epoch: 2 }), false],
    ['a marker with its epoch, before version 2', false, marker({ epoch: 1 }), false],
    ['a marker with its epoch', true, marker({ epoch: 1 }), true],
    ['a batch outside the transaction', false, data({ epoch: 1 }), true],
    ['a batch of another producer', false, first(0, 8), true],
  ] as const;
  for (const [name, supportsEpochBump, bytes, continues] of cases) {
    const { verifications, isRunning } = begun({ supportsEpochBump });
    verifications.noteAppend(bytes, 0, 1);
    assert.deepEqual([isRunning(), verifications.isIdle], [continues, !continues], name);
  }
});

test('a verification resumes only if the batch that ended it is dropped before its write', () => {
  // What is appended at offset 10, and the end of the written batches at the append and at the failure.
  const cases = [
    ['dropped', first(10), 10, 10, true],
    ['written later', first(10), 10, 11, false],
    ['written at once, then truncated', first(10), 11, 10, false],
    ['a dropped marker', marker({ epoch: 1, offset: 10 }), 10, 10, false],
  ] as const;
  for (const [name, bytes, endAtAppend, endAtFailure, resumes] of cases) {
    const { verifications, isRunning } = begun();
    verifications.noteAppend(bytes, 0, endAtAppend);
    verifications.resumeFrom(endAtFailure);
    assert.equal(isRunning(), resumes, name);
  }
});

test('a dropped batch does not restore its verification guard after a truncation or a newer verification', () => {
  const [truncated, renewed] = [begun(), begun()];
  for (const { verifications } of [truncated, renewed]) verifications.noteAppend(first(10), 0, 10);
  truncated.verifications.forgetEnded();
  renewed.begin();
  for (const { verifications, isRunning } of [truncated, renewed]) {
    verifications.resumeFrom(10);
    assert.equal(isRunning(), false);
  }
});

test('takeOver preserves in-progress verifications, and can restore those of dropped batches', () => {
  const { verifications, begin } = begun();
  const guards = [1, 2, 3, 4].map((producerId) => begin({ producerId }));
  verifications.noteAppend(first(10, 1), 0, 10);
  verifications.noteAppend(first(11, 2), 0, 11);
  verifications.noteAppend(first(12, 3), 0, 11);
  const copy = new TransactionVerifications();
  copy.takeOver(verifications);
  copy.resumeFrom(11);
  assert.deepEqual(
    guards.map((guard, index) => copy.holds(index + 1, guard)),
    [false, true, true, true],
  );
});

test('a verification that never ends expires', () => {
  const { verifications, isRunning } = begun();
  verifications.expire(149, 50);
  assert.equal(isRunning(), true);
  verifications.expire(150, 50);
  assert.equal(isRunning(), false);
});
