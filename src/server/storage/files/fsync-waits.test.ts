import assert from 'node:assert/strict';
import { test } from 'node:test';
import { FsyncWaits } from './fsync-waits.ts';

/** One commit per second, from `fromS` on. */
function record(waits: FsyncWaits, fromS: number, count: number, waitMs: number): FsyncWaits {
  for (let second = fromS; second < fromS + count; second++) waits.record(second * 1000, second * 1000 + waitMs);
  return waits;
}

test('a disk is slow once nearly all commits have been slow for 30 s, until a window is fast', () => {
  const waits = record(new FsyncWaits(), 0, 30, 200);
  assert.equal(waits.slowAverageMs(30_000), undefined);
  assert.equal(record(waits, 30, 1, 200).slowAverageMs(31_000), 200);
  assert.equal(record(record(waits, 31, 1, 0), 32, 9, 200).slowAverageMs(41_000), 180);
  assert.equal(record(waits, 41, 11, 3).slowAverageMs(52_000), undefined);
  assert.deepEqual([waits.count, waits.totalMs], [52, 8033]);
});

test('one long stall, a hard disk and bursts between idle minutes do not count as slow', () => {
  assert.equal(record(new FsyncWaits(), 0, 1, 40_000).slowAverageMs(40_000), undefined);
  assert.equal(record(new FsyncWaits(), 0, 100, 30).slowAverageMs(100_000), undefined);
  assert.equal(record(record(new FsyncWaits(), 0, 10, 200), 100, 10, 200).slowAverageMs(110_000), undefined);
  assert.equal(record(new FsyncWaits(), 0, 40, 200).slowAverageMs(101_000), undefined);
});
