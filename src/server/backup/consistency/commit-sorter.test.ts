import assert from 'node:assert/strict';
import { test } from 'node:test';
import { CommitSorter } from './commit-sorter.ts';

/**
 * The markers of one producer that uses the old transaction protocol. The consistency point is at offset 10 in both
 * partitions.
 */
function sort(...markers: [name: string, offset: number, timestamp: number][]) {
  const endsAt = (offset: number) => new Map(['a', 'b'].map((name) => [name, { offset }]));
  const sorter = new CommitSorter(endsAt(5), endsAt(10), endsAt(15));
  for (const [name, offset, timestamp] of markers)
    sorter.add(name, {
      producerId: 1,
      epoch: 0,
      hasOwnEpoch: false,
      beganAt: 0,
      firstOffset: offset - 1,
      offset,
      timestamp,
    });
  const { undone, isCertain } = sorter.sort();
  return { ...Object.fromEntries(undone), isCertain };
}

test('a transaction is rolled back if one of its commit markers is after the consistency point', () => {
  assert.deepEqual(sort(['a', 4, 0], ['b', 10, 1]), { b: [10], isCertain: true });
  assert.deepEqual(sort(['a', 9, 0], ['b', 20, 1]), { b: [20], isCertain: true });
  assert.deepEqual(sort(['a', 9, 0], ['a', 11, 1]), { a: [11], isCertain: true });
});

test('marker timestamps decide when offsets are inconclusive', () => {
  const expected = { a: [11], b: [12], isCertain: false };
  assert.deepEqual(sort(['a', 9, 0], ['b', 10, 2], ['a', 11, 100], ['b', 12, 101]), expected);
  assert.deepEqual(sort(['a', 9, 0], ['b', 9, 2], ['a', 11, 100], ['b', 12, 101]), expected);
});
