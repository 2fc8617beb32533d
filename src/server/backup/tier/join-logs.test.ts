import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { RemoteSegment } from '../../storage/remote/remote-segment.ts';
import { resolveSegments } from '../../storage/remote/resolve-segments.ts';
import type { SavedPartition } from '../manifest.ts';
import { isSameLog, joinLogs } from './join-logs.ts';

type Range = readonly [baseOffset: number, endOffset: number, epoch?: number];

function bucket(...ranges: Range[]) {
  const segments = ranges.map(([startOffset, end, epoch = 0]): Partial<RemoteSegment> => {
    return { startOffset, endOffset: end - 1, leaderEpochs: [{ epoch, startOffset }] };
  });
  return resolveSegments(segments as RemoteSegment[], [], undefined);
}

function backup(...ranges: Range[]): SavedPartition {
  const files = ranges.map(([baseOffset, endOffset, leaderEpoch = 0]) => {
    return { baseOffset, endOffset, leaderEpoch, maxTimestamp: 0, bytes: 0, sha256: '' };
  });
  return { startOffset: 0, endOffset: ranges.at(-1)![1], completeAt: 0, files };
}

test('joinLogs merges backup and tiered segments into a log without offset gaps', () => {
  const { files, gaps, endOffset } = joinLogs(bucket([0, 10], [20, 30]), backup([0, 5], [5, 25]), 0);
  assert.deepEqual([files.map(({ baseOffset }) => baseOffset), gaps, endOffset], [[0, 5, 20], [], 30]);
});

test('offsets missing between a backup and tiered storage are reported as a gap, but compacted offsets are not', () => {
  const { files, gaps } = joinLogs(bucket([20, 30]), backup([0, 5], [8, 10]), 0);
  assert.deepEqual(gaps, [{ baseOffset: 10, endOffset: 20 }]);
  assert.deepEqual(
    files.map(({ followsLoss }) => followsLoss),
    [false, false, true],
  );
});

test('a last segment that only the backup references is reported as missing', () => {
  const saved = joinLogs(bucket([0, 10], [10, 20]), undefined, 0);
  assert.deepEqual(joinLogs(bucket([0, 10]), saved, 0).gaps, [{ baseOffset: 10, endOffset: 20 }]);
});

test('leader epochs show whether a backup and a bucket have the same records', () => {
  const log = bucket([5, 10, 1], [10, 20, 3]);
  assert.ok(isSameLog(log, backup([0, 3, 0], [3, 10, 1], [10, 15, 3], [15, 25, 4])));
  for (const other of [backup([0, 12, 1]), backup([0, 25, 2]), backup([0, 3, 4])]) assert.ok(!isSameLog(log, other));
});
