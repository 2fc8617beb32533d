/** A segment in the object store: Kafka's RemoteLogSegmentMetadata (KIP-405). */
import type { LeaderEpoch, Offset } from '../../../common/base/units.ts';
import type { Uuid } from '../../../common/base/uuid.ts';
import type { EpochStart } from '../base/checkpoint-file.ts';

/** The numbers match those in `__remote_log_metadata`. Only a segment in COPY_SEGMENT_FINISHED can be read. */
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

/** The fields that make up the names of a segment's objects. */
export interface RemoteSegmentName extends TopicIdPartition {
  /** Every new copy of a segment gets a new ID, so no object is ever overwritten with different content. */
  readonly segmentId: Uuid;
  readonly startOffset: Offset;
}

export interface RemoteSegment extends RemoteSegmentName {
  /** The last offset, inclusive as in Kafka. The next segment begins at `endOffset + 1`. */
  readonly endOffset: Offset;
  readonly maxTimestampMs: number;
  /** Specific to Sluice: when the segment last received a batch that had already expired. Absent if it never did. */
  readonly backfillMs?: number;
  /** The broker that wrote the latest metadata record for this segment. `eventTimestampMs` is when it did. */
  readonly brokerId: number;
  readonly eventTimestampMs: number;
  /** The leader epochs of the segment's records, in ascending order. */
  readonly leaderEpochs: readonly EpochStart[];
  /** The size of the `.log` object. */
  readonly sizeBytes: number;
  /** Custom metadata that a Kafka plugin stored with the segment. */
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

/** The `backfillMs` field of a segment, for formats that store -1 or nothing if there was no backfill. */
export function backfillField(backfillMs = -1): Pick<RemoteSegment, 'backfillMs'> {
  return backfillMs < 0 ? {} : { backfillMs };
}
