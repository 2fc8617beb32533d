import assert from 'node:assert/strict';
import { it } from 'node:test';
import { type RemoteSegment, RemoteSegmentState } from '../../../storage/remote/remote-segment.ts';
import { removableSegments } from './decisions.ts';

it('keeps the remote segments if a leader begins again on an empty disk, until its start moves', () => {
  const segments = [0, 100].map(
    (startOffset) =>
      ({
        startOffset,
        endOffset: startOffset + 99,
        leaderEpochs: [{ epoch: 0, startOffset }],
        state: RemoteSegmentState.COPY_SEGMENT_FINISHED,
      }) as unknown as RemoteSegment,
  );
  const removableAt = (startOffset: number) => {
    const lineage = { epochs: [{ epoch: 2, startOffset }], logEndOffset: 10 };
    const log = { startOffset, localStartOffset: startOffset, lineage, localSegments: [] };
    return [...removableSegments({ ...log, remoteSegments: () => segments }, [], 2)];
  };
  assert.deepEqual(removableAt(0), []);
  assert.deepEqual(removableAt(5), segments);
});
