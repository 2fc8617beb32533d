/** Schemas of the records in `__remote_log_metadata` (Kafka 4.4). */
import { array, bool, bytes, int8, int32, int64, storedRecord, string, struct, uuid } from '../schema.ts';
import { SLUICE_TAG } from '../sluice-tag.ts';

const topicIdPartition = struct('0+', { name: string('0+'), id: uuid('0+'), partition: int32('0+') });
const remoteLogSegmentId = struct('0+', { topicIdPartition, id: uuid('0+') });
const customMetadata = bytes('0+', { nullable: '0+', default: null });

export const remoteLogSegmentMetadataRecord = storedRecord(0, 'RemoteLogSegmentMetadataRecord', '0', '0+', {
  remoteLogSegmentId,
  startOffset: int64('0+'),
  endOffset: int64('0+'),
  brokerId: int32('0+'),
  maxTimestampMs: int64('0+'),
  eventTimestampMs: int64('0+'),
  segmentLeaderEpochs: array('0+', { leaderEpoch: int32('0+'), offset: int64('0+') }),
  segmentSizeInBytes: int32('0+'),
  customMetadata,
  remoteLogSegmentState: int8('0+'),
  txnIndexEmpty: bool('0+', { tag: 0 }),
  /** When the segment last received a batch that had already expired. Retention counts from then. */
  backfillMs: int64('0+', { tag: SLUICE_TAG, default: -1 }),
});

export const remoteLogSegmentMetadataUpdateRecord = storedRecord(1, 'RemoteLogSegmentMetadataUpdateRecord', '0', '0+', {
  remoteLogSegmentId,
  brokerId: int32('0+'),
  eventTimestampMs: int64('0+'),
  customMetadata,
  remoteLogSegmentState: int8('0+'),
});

export const remotePartitionDeleteMetadataRecord = storedRecord(2, 'RemotePartitionDeleteMetadataRecord', '0', '0+', {
  topicIdPartition,
  brokerId: int32('0+'),
  eventTimestampMs: int64('0+'),
  remotePartitionDeleteState: int8('0+'),
});
