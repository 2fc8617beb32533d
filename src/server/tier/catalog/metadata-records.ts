/** Encodes and decodes the records in `__remote_log_metadata`, and maps each one to its partition. */
import { unpooled } from '../../../common/base/bytes/unpooled.ts';
import { uuidToBytes } from '../../../common/base/uuid.ts';
import { decodeWhole, encodeToBuffer, MalformedMessage } from '../../../common/protocol/codec.ts';
import {
  remoteLogSegmentMetadataRecord as additionRecord,
  remotePartitionDeleteMetadataRecord as partitionRecord,
  remoteLogSegmentMetadataUpdateRecord as updateRecord,
} from '../../../common/protocol/state/remote-log-records.ts';
import { partitionOfKey } from '../../../common/records/murmur2.ts';
import {
  backfillField,
  objectName,
  parseObjectName,
  type RemoteSegment,
  RemoteSegmentState,
  type TopicIdPartition,
} from '../../storage/remote-objects.ts';

export type SegmentUpdate = TopicIdPartition &
  Pick<RemoteSegment, 'segmentId' | 'brokerId' | 'eventTimestampMs' | 'customMetadata' | 'state'>;

export type MetadataEvent =
  | { readonly kind: 'addition'; readonly segment: RemoteSegment }
  | { readonly kind: 'update'; readonly update: SegmentUpdate }
  | { readonly kind: 'partitionDeletion'; readonly partition: TopicIdPartition; readonly isFinished: boolean }
  | { readonly kind: 'deletionMark'; readonly partition: TopicIdPartition; readonly deletedAtMs: number }
  /** A later release wrote the record, so its meaning is unknown. */
  | { readonly kind: 'newer'; readonly reason: string }
  | { readonly kind: 'invalid'; readonly reason: string };

/**
 * A value starts with three varints: this frame version, the record type and the record version. All known values take
 * one byte each.
 */
const FRAME_VERSION = 1;
const PREFIX_BYTES = 3;
const DELETE_PARTITION_MARKED = 0;
const DELETE_PARTITION_FINISHED = 2;

export function encodeAddition(segment: RemoteSegment): Buffer {
  const body = encodeToBuffer(additionRecord, 0, {
    remoteLogSegmentId: idOf(segment),
    startOffset: segment.startOffset,
    endOffset: segment.endOffset,
    brokerId: segment.brokerId,
    maxTimestampMs: segment.maxTimestampMs,
    eventTimestampMs: segment.eventTimestampMs,
    segmentLeaderEpochs: segment.leaderEpochs.map((each) => ({ leaderEpoch: each.epoch, offset: each.startOffset })),
    segmentSizeInBytes: segment.sizeBytes,
    customMetadata: segment.customMetadata,
    remoteLogSegmentState: segment.state,
    txnIndexEmpty: segment.isTransactionIndexEmpty,
    backfillMs: segment.backfillMs ?? -1,
  });
  return Buffer.concat([Buffer.of(FRAME_VERSION, additionRecord.type, 0), body]);
}

/**
 * The event timestamp of a DELETE_SEGMENT_STARTED record that abandons an unfinished upload. Such a record is ignored
 * after COPY_SEGMENT_FINISHED, because replicas may have deleted their local files by then. Kafka's record format has
 * no field for this condition.
 */
export const IF_UNFINISHED_MS = -1;

export function encodeUpdate(update: SegmentUpdate): Buffer {
  const body = encodeToBuffer(updateRecord, 0, {
    remoteLogSegmentId: idOf(update),
    brokerId: update.brokerId,
    eventTimestampMs: update.eventTimestampMs,
    customMetadata: update.customMetadata,
    remoteLogSegmentState: update.state,
  });
  return Buffer.concat([Buffer.of(FRAME_VERSION, updateRecord.type, 0), body]);
}

export function encodeDeletionMark(
  { topic, topicId, partition }: TopicIdPartition,
  brokerId: number,
  deletedAtMs: number,
): Buffer {
  const body = encodeToBuffer(partitionRecord, 0, {
    topicIdPartition: { name: topic, id: topicId, partition },
    brokerId,
    eventTimestampMs: Math.floor(deletedAtMs),
    remotePartitionDeleteState: DELETE_PARTITION_MARKED,
  });
  return Buffer.concat([Buffer.of(FRAME_VERSION, partitionRecord.type, 0), body]);
}

function idOf({ topic, topicId, partition, segmentId }: SegmentUpdate) {
  return { topicIdPartition: { name: topic, id: topicId, partition }, id: segmentId };
}

export function decodeEvent(value: Buffer | null): MetadataEvent {
  if (value === null || value.length < PREFIX_BYTES || value[0] !== FRAME_VERSION) {
    return { kind: 'invalid', reason: 'it is not a remote log metadata record' };
  }
  const [, type, version] = value;
  try {
    if (version === 0 && type === additionRecord.type) return decodeAddition(value);
    if (version === 0 && type === updateRecord.type) return decodeUpdate(value);
    if (version === 0 && type === partitionRecord.type) return decodePartitionDeletion(value);
    return { kind: 'newer', reason: `version ${version} of record type ${type} is not supported` };
  } catch (error) {
    if (!(error instanceof MalformedMessage)) throw error;
    return { kind: 'invalid', reason: error.message };
  }
}

function decodeAddition(value: Buffer): MetadataEvent {
  const record = decodeWhole(additionRecord, 0, value, PREFIX_BYTES);
  const { startOffset, endOffset, segmentLeaderEpochs, remoteLogSegmentState: state } = record;
  if (state !== RemoteSegmentState.COPY_SEGMENT_STARTED) {
    return { kind: 'invalid', reason: `a new segment has invalid state ${state}` };
  }
  if (startOffset < 0 || endOffset < startOffset || segmentLeaderEpochs.length === 0) {
    return { kind: 'invalid', reason: 'the segment has no offsets or no leader epochs' };
  }
  const { name: topic, id: topicId, partition } = record.remoteLogSegmentId.topicIdPartition;
  const segment = {
    topic,
    topicId,
    partition,
    segmentId: record.remoteLogSegmentId.id,
    startOffset,
    endOffset,
    maxTimestampMs: record.maxTimestampMs,
    ...backfillField(record.backfillMs),
    brokerId: record.brokerId,
    eventTimestampMs: record.eventTimestampMs,
    leaderEpochs: segmentLeaderEpochs
      .map(({ leaderEpoch, offset }) => ({ epoch: leaderEpoch, startOffset: offset }))
      .sort((left, right) => left.epoch - right.epoch),
    sizeBytes: record.segmentSizeInBytes,
    customMetadata: record.customMetadata && unpooled(record.customMetadata),
    isTransactionIndexEmpty: record.txnIndexEmpty,
    state,
  };
  // Validate the names, because deletion removes everything under the prefix that they form.
  if (
    parseObjectName(objectName(segment, 'log')) === undefined ||
    segment.sizeBytes < 0 ||
    !Number.isSafeInteger(endOffset)
  ) {
    return { kind: 'invalid', reason: 'the segment has an invalid name, size or end offset' };
  }
  return { kind: 'addition', segment };
}

function decodeUpdate(value: Buffer): MetadataEvent {
  const record = decodeWhole(updateRecord, 0, value, PREFIX_BYTES);
  const state = Object.values(RemoteSegmentState).find((each) => each === record.remoteLogSegmentState);
  if (state === undefined || state === RemoteSegmentState.COPY_SEGMENT_STARTED) {
    return { kind: 'invalid', reason: `an update has invalid state ${record.remoteLogSegmentState}` };
  }
  const { topicIdPartition, id: segmentId } = record.remoteLogSegmentId;
  const { name: topic, id: topicId, partition } = topicIdPartition;
  const { brokerId, eventTimestampMs } = record;
  const customMetadata = record.customMetadata && unpooled(record.customMetadata);
  const update = { topic, topicId, partition, segmentId, brokerId, eventTimestampMs, customMetadata, state };
  return { kind: 'update', update };
}

function decodePartitionDeletion(value: Buffer): MetadataEvent {
  const record = decodeWhole(partitionRecord, 0, value, PREFIX_BYTES);
  const { name: topic, id: topicId, partition } = record.topicIdPartition;
  if (record.remotePartitionDeleteState === DELETE_PARTITION_MARKED)
    return { kind: 'deletionMark', partition: { topic, topicId, partition }, deletedAtMs: record.eventTimestampMs };
  const isFinished = record.remotePartitionDeleteState === DELETE_PARTITION_FINISHED;
  return { kind: 'partitionDeletion', partition: { topic, topicId, partition }, isFinished };
}

/**
 * Matches Kafka's RemoteLogMetadataTopicPartitioner, whose key is Java's `Objects.hash(lowHalf, highHalf, partition)`.
 */
export function metadataPartitionOf({ topicId, partition }: TopicIdPartition, partitionCount: number): number {
  const id = uuidToBytes(topicId)!;
  const hashOfLong = (at: number): number => id.readInt32BE(at) ^ id.readInt32BE(at + 4);
  const key = Buffer.alloc(4);
  key.writeInt32BE(
    [hashOfLong(8), hashOfLong(0), partition].reduce((hash, each) => (Math.imul(hash, 31) + each) | 0, 1),
  );
  return partitionOfKey(key, partitionCount);
}
