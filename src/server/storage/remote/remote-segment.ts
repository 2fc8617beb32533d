/** A segment in the object store: Kafka's RemoteLogSegmentMetadata (KIP-405). */
import type { LeaderEpoch, Offset } from '../../../common/base/units.ts';
import type { Uuid } from '../../../common/base/uuid.ts';
import type { EpochStart } from '../directories/checkpoint-file.ts';

/** The numbers are those in `__remote_log_metadata`. Only a segment in COPY_SEGMENT_FINISHED can be read. */
export const RemoteSegmentState = {
  COPY_SEGMENT_STARTED: 0,
  COPY_SEGMENT_FINISHED: 1,
  DELETE_SEGMENT_STARTED: 2,
  DELETE_SEGMENT_FINISHED: 3,
} as const;
export type RemoteSegmentState = (typeof RemoteSegmentState)[keyof typeof RemoteSegmentState];

export interface TopicIdPartition {
  readonly topicId: Uuid;
  readonly topic: string;
  readonly partition: number;
}

/** What the names of a segment's objects consist of. */
export interface RemoteSegmentName extends TopicIdPartition {
  /** Every attempt to copy a segment has a new id, so no object is ever overwritten. */
  readonly segmentId: Uuid;
  readonly startOffset: Offset;
}

export interface RemoteSegment extends RemoteSegmentName {
  /** The last offset, inclusive as in Kafka. The next segment begins at `endOffset + 1`. */
  readonly endOffset: Offset;
  readonly maxTimestampMs: number;
  /** The broker that wrote the newest record about this segment, and when. */
  readonly brokerId: number;
  readonly eventTimestampMs: number;
  /** The epochs of the segment's records, rising. */
  readonly leaderEpochs: readonly EpochStart[];
  /** The size of the `.log` object. */
  readonly sizeBytes: number;
  /** What Kafka's plug-in has stored with the segment. */
  readonly customMetadata: Buffer | null;
  /** True if the segment is known to have no aborted transactions. */
  readonly isTransactionIndexEmpty: boolean;
  readonly state: RemoteSegmentState;
}

/** The epoch of the record at `offset`, or -1 if the segment does not have that offset. */
export function epochInSegment(segment: RemoteSegment, offset: Offset): LeaderEpoch {
  if (offset < segment.startOffset || offset > segment.endOffset) return -1;
  return segment.leaderEpochs.findLast((entry) => entry.startOffset <= offset)?.epoch ?? -1;
}
