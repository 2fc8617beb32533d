/**
 * Validates record batches before they are written. It checks headers and checksums. A leader also reads the records
 * unless the topic opts out, and corrects the maximum timestamp in place. Errors are returned
 * as data with the codes of Kafka's ProduceRequest, UnifiedLog and LogValidator. The log itself checks sequence
 * numbers, because they depend on earlier batches.
 */
import type { LeaderEpoch, Offset, Timestamp } from '../base/units.ts';
import { produce } from '../protocol/apis/produce.ts';
import { ErrorCode } from '../protocol/error-codes.ts';
import * as batch from './batch.ts';
import { BROKEN, matchesChecksum, PARTIAL, wholeBatchBytes } from './bounds.ts';
import { CODECS } from './compression/codec-numbers.ts';
import { headerTimestamp } from './max-timestamp.ts';
import {
  type BatchError,
  type BatchProblem,
  MISNUMBERED,
  type RecordRules,
  topicReadsRecords,
  validateRecords,
} from './validate-records.ts';

export type { AppendOrigin, RecordError } from './validate-records.ts';

export interface ValidationRules extends RecordRules {
  /** Maximum size of a batch (`max.message.bytes`); ignored for replicas. */
  readonly maxMessageBytes: number;
  /** Maximum size of all batches together (`segment.bytes`); ignored for replicas. */
  readonly segmentBytes: number;
  /** Version of the produce request, which must be 7 or later for zstd; the latest by default. */
  readonly produceVersion?: number;
  /** For replicas: the requested leader epoch. Batches of later epochs are ignored. */
  readonly leaderEpoch?: LeaderEpoch;
}

export interface ValidBatches {
  readonly ok: true;
  readonly batches: number;
  readonly records: number;
  /** Size of the accepted batches. Less than the input if a replica's fetch response ends inside a batch. */
  readonly bytes: number;
  /** Base offset of the first batch as received; 0 from clients. */
  readonly firstOffset: Offset;
  /** Last offset of the last batch as received; -1 without batches. */
  readonly lastOffset: Offset;
  /** Highest maximum timestamp of all headers; -1 without batches. */
  readonly maxTimestamp: Timestamp;
  /** Codec of the last compressed batch; 0 if none is compressed. */
  readonly codec: number;
  /** Whether a client's records have wrong offset deltas, so that the batch must be renumbered before it is stored. */
  readonly isMisnumbered: boolean;
}

export interface InvalidBatches extends BatchError {
  readonly ok: false;
  readonly batchIndex: number;
}

export type ValidationResult = ValidBatches | InvalidBatches;

/** Attribute bits that clients may use. Append time and control have error messages of their own. */
const CLIENT_ATTRIBUTE_BITS = 0x3f;

const batchError = (errorCode: ErrorCode, message: string): BatchError => ({ errorCode, message });
const reject = (reason: BatchError, batchIndex: number): InvalidBatches => ({ ok: false, ...reason, batchIndex });

/**
 * Validates all batches in `bytes`. A client sends exactly one batch, and a coordinator only complete ones. A fetch
 * response for a replica may end with an incomplete batch; validation also stops at the first batch of a later leader
 * epoch.
 */
export function validateBatches(bytes: Buffer, rules: ValidationRules): ValidationResult {
  const replica = rules.origin === 'replica';
  let at = 0;
  let batches = 0;
  let records = 0;
  let lastOffset: Offset = -1;
  let maxTimestamp: Timestamp = batch.NO_TIMESTAMP;
  let codec = 0;
  let isMisnumbered = false;
  while (at < bytes.length) {
    const size = wholeBatchBytes(bytes, at);
    if (size === BROKEN)
      return reject(batchError(ErrorCode.CORRUPT_MESSAGE, 'the bytes are not a record batch'), batches);
    if (size === PARTIAL) {
      if (replica) break;
      return reject(batchError(ErrorCode.INVALID_RECORD, 'the last record batch is incomplete'), batches);
    }
    if (replica && isOfLaterEpoch(bytes, at, rules.leaderEpoch)) break;
    const problem = replica
      ? validateReplicatedBatch(bytes, at, lastOffset)
      : validateBatch(bytes, at, size, rules, batches);
    if (problem === MISNUMBERED) isMisnumbered = true;
    else if (problem !== undefined) return reject(problem, batches);
    batches++;
    records += batch.recordCount(bytes, at);
    lastOffset = batch.lastOffset(bytes, at);
    maxTimestamp = Math.max(maxTimestamp, replica ? headerTimestamp(bytes, at) : batch.maxTimestamp(bytes, at));
    codec = batch.codecOf(batch.attributes(bytes, at)) || codec;
    at += size;
  }
  if (!replica) {
    if (batches === 0) return reject(batchError(ErrorCode.INVALID_RECORD, 'the request contains no record batch'), 0);
    if (at > rules.segmentBytes) {
      const message = `the batches have ${at} bytes, more than segment.bytes (${rules.segmentBytes})`;
      return reject(batchError(ErrorCode.RECORD_LIST_TOO_LARGE, message), 0);
    }
  }
  const firstOffset = batches === 0 ? 0 : batch.baseOffset(bytes, 0);
  return { ok: true, batches, records, bytes: at, firstOffset, lastOffset, maxTimestamp, codec, isMisnumbered };
}

function isOfLaterEpoch(bytes: Buffer, at: number, epoch: LeaderEpoch | undefined): boolean {
  return epoch !== undefined && batch.magic(bytes, at) === batch.MAGIC_V2 && batch.leaderEpoch(bytes, at) > epoch;
}

/** Validates a batch that the leader has already validated: only its format, offsets and checksum. */
function validateReplicatedBatch(bytes: Buffer, at: number, after: Offset): BatchError | undefined {
  if (batch.magic(bytes, at) !== batch.MAGIC_V2) {
    return batchError(
      ErrorCode.UNSUPPORTED_FOR_MESSAGE_FORMAT,
      'the leader has batches in a message format older than v2',
    );
  }
  const base = batch.baseOffset(bytes, at);
  if (!Number.isSafeInteger(base) || batch.lastOffsetDelta(bytes, at) < 0) {
    return batchError(ErrorCode.CORRUPT_MESSAGE, `the batch has invalid offsets and starts at ${base}`);
  }
  if (base <= after) {
    return batchError(ErrorCode.CORRUPT_MESSAGE, `offsets are out of order: ${base} follows ${after}`);
  }
  return validateChecksum(bytes, at);
}

/**
 * Validates a batch on the leader. The checks run in Kafka's order, so that a batch with several errors gets the same
 * error code as in Kafka.
 */
function validateBatch(bytes: Buffer, at: number, size: number, rules: ValidationRules, index: number): BatchProblem {
  const fromClient = rules.origin === 'client';
  if (batch.magic(bytes, at) !== batch.MAGIC_V2) {
    return batchError(ErrorCode.INVALID_RECORD, 'record batches must have format version 2');
  }
  const codec = batch.codecOf(batch.attributes(bytes, at));
  if (codec === CODECS.zstd && (rules.produceVersion ?? Infinity) < produce.since.zstd) {
    return batchError(ErrorCode.UNSUPPORTED_COMPRESSION_TYPE, 'zstd requires produce requests of version 7 or later');
  }
  if (fromClient && (index > 0 || at + size !== bytes.length)) {
    return batchError(
      ErrorCode.INVALID_RECORD,
      'a produce request must have exactly one record batch for each partition',
    );
  }
  if (fromClient && batch.baseOffset(bytes, at) !== 0) {
    return batchError(ErrorCode.INVALID_RECORD, `the base offset must be 0, not ${batch.baseOffset(bytes, at)}`);
  }
  if (size > rules.maxMessageBytes) {
    const message = `the batch has ${size} bytes, more than max.message.bytes (${rules.maxMessageBytes})`;
    return batchError(ErrorCode.MESSAGE_TOO_LARGE, message);
  }
  return (
    validateChecksum(bytes, at) ??
    (codec > CODECS.zstd
      ? batchError(ErrorCode.UNSUPPORTED_COMPRESSION_TYPE, `unknown compression codec ${codec}`)
      : undefined) ??
    (fromClient ? (validateClientBatch(bytes, at) ?? validateTimestampType(bytes, at)) : undefined) ??
    (readsRecords(bytes, at, rules) ? validateRecords(bytes, at, rules) : undefined)
  );
}

/** Whether a leader must look at more than the header and the checksum of the batch at `at`. */
export function readsRecords(bytes: Buffer, at: number, rules: ValidationRules): boolean {
  return topicReadsRecords(rules, batch.codecOf(batch.attributes(bytes, at))) || doubtsMaxTimestamp(bytes, at, rules);
}

function validateChecksum(bytes: Buffer, at: number): BatchError | undefined {
  if (matchesChecksum(bytes, at)) return undefined;
  return batchError(ErrorCode.CORRUPT_MESSAGE, `the batch does not match its checksum ${batch.storedCrc(bytes, at)}`);
}

/**
 * Checks the rules that apply only to clients. Coordinators also write markers and records that cover several offsets.
 */
function validateClientBatch(bytes: Buffer, at: number): BatchError | undefined {
  const attributes = batch.attributes(bytes, at);
  const count = batch.recordCount(bytes, at);
  const lastDelta = batch.lastOffsetDelta(bytes, at);
  if (count <= 0 || lastDelta !== count - 1) {
    return batchError(ErrorCode.INVALID_RECORD, `the last offset delta ${lastDelta} does not match ${count} records`);
  }
  if (batch.isControl(attributes))
    return batchError(ErrorCode.INVALID_RECORD, 'clients must not write control records');
  if ((attributes & ~CLIENT_ATTRIBUTE_BITS) !== 0) {
    return batchError(ErrorCode.INVALID_RECORD, 'producers must not set reserved attribute bits');
  }
  return validateProducer(bytes, at, batch.isTransactional(attributes));
}

function validateProducer(bytes: Buffer, at: number, transactional: boolean): BatchError | undefined {
  const id = batch.producerId(bytes, at);
  if (id === batch.NO_PRODUCER_ID) {
    if (!transactional) return undefined;
    return batchError(ErrorCode.INVALID_RECORD, 'a transactional batch needs a producer id');
  }
  if (id < 0 || !Number.isSafeInteger(id))
    return batchError(ErrorCode.INVALID_RECORD, `the producer id ${id} is invalid`);
  const epoch = batch.producerEpoch(bytes, at);
  if (epoch < 0) return batchError(ErrorCode.INVALID_RECORD, `producer ${id} has an invalid epoch ${epoch}`);
  const sequence = batch.baseSequence(bytes, at);
  if (sequence >= 0) return undefined;
  return batchError(ErrorCode.INVALID_RECORD, `producer ${id} has an invalid sequence number ${sequence}`);
}

function validateTimestampType(bytes: Buffer, at: number): BatchError | undefined {
  if (!batch.usesAppendTime(batch.attributes(bytes, at))) return undefined;
  return batchError(ErrorCode.INVALID_TIMESTAMP, 'producers must not set the timestamp type to LogAppendTime');
}

/**
 * Whether the maximum timestamp must be computed from the records, because the header's value is missing, contradicts
 * the base timestamp, or is further in the future than the topic allows.
 */
function doubtsMaxTimestamp(bytes: Buffer, at: number, rules: ValidationRules): boolean {
  if (rules.timestampType === 'LogAppendTime') return false;
  const max = batch.maxTimestamp(bytes, at);
  const base = batch.baseTimestamp(bytes, at);
  if (max < 0 || max < base || (max > base && batch.recordCount(bytes, at) === 1)) return true;
  return rules.timestampAfterMaxMs >= 0 && max - rules.nowMs > rules.timestampAfterMaxMs;
}
