import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Commit } from './consistency/commits.ts';
import { withOtherParts } from './point-in-time.ts';

function commit(timestamp: number, more: Partial<Commit> = {}): Commit {
  return {
    producerId: 1,
    epoch: 0,
    offset: 0,
    timestamp,
    firstOffset: 0,
    beganAt: timestamp,
    hasOwnEpoch: false,
    ...more,
  };
}

function keptWithoutLast(...all: Commit[]): number[] {
  const undone = withOtherParts(all.slice(-1), all);
  return all.filter((each) => !undone.has(each)).map(({ timestamp }) => timestamp);
}

test('a producer epoch identifies the parts of a transaction, regardless of timestamps', () => {
  const of = (epoch: number) => ({ epoch, hasOwnEpoch: true });
  assert.deepEqual(keptWithoutLast(commit(9000, of(1)), commit(5, of(2)), commit(9001, of(2))), [9000]);
});

test("without per-transaction epochs, a producer's commits are rolled back to its last idle period", () => {
  const [other, late] = [commit(6001, { producerId: 2 }), commit(60_000, { beganAt: 5900 })];
  assert.deepEqual(keptWithoutLast(commit(1000), commit(4500), commit(5200), commit(6000), other, late), [1000, 6001]);
});
