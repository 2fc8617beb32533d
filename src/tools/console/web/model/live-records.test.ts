import assert from 'node:assert/strict';
import { test } from 'node:test';
import { startBefore, withArrived } from './live-records.ts';

const at = (partition: number, offset: number, timestamp = 0) => ({ partition, offset: String(offset), timestamp });

test('new records go on top in the order of their times, but never reorder a partition', () => {
  const arrived = [at(0, 5, 30), at(0, 6, 10), at(0, 7, 50), at(1, 2, 20), at(1, 3, 40)];
  const expected = [at(0, 7, 50), at(1, 3, 40), at(0, 6, 10), at(0, 5, 30), at(1, 2, 20), at(0, 4, 99)];
  assert.deepEqual(withArrived([at(0, 4, 99)], arrived), expected);
});

test('records that arrive again are listed once', () => {
  const shown = [at(0, 6), at(1, 9), at(0, 5), at(0, 4)];
  assert.deepEqual(withArrived(shown, [at(0, 5), at(0, 6)]), [at(0, 6), at(0, 5), at(1, 9), at(0, 4)]);
});

test('older records are read from where each partition ends in the list', () => {
  assert.equal(startBefore([at(0, 6), at(1, 9), at(0, 5)]), 'newest~0.5~1.9');
});
