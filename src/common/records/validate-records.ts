/**
 * Validation of the records in a batch, which decompresses the batch and reads every record. With
 * `sluice.record.validation.enable=false`, it runs only if the maximum timestamp of the header is in doubt or a topic config needs
 * it: keys for compacted topics, the lowest timestamp for `message.timestamp.before.max.ms`, the record size for
 * `max.decompressed.message.bytes`, and the headers for `sluice.delayed.delivery.enable` and queues.
 */
import type { Int64 } from '../base/bytes/int64.ts';
import type { Timestamp } from '../base/units.ts';
import { ErrorCode } from '../protocol/error-codes.ts';
import { attributes, BATCH_HEADER_BYTES, batchBytes, codecOf, exactMaxTimestamp, NO_TIMESTAMP } from './batch.ts';
import { CODECS } from './compression/codec-numbers.ts';
import { freeOutput } from './compression/free-output.ts';
import { requireKafkaLz4Frame } from './compression/lz4.ts';
import { CorruptRecords } from './corrupt-records.ts';
import { deliveryTimeOf, deliveryTimeProblem, holdsCopies, holdsScheduledJobs } from './delivery-time.ts';
import { jobHeaderProblem } from './job-headers.ts';
import { setMaxTimestamp } from './patch-batch.ts';
import { openRecords, type ReadOptions } from './reader.ts';
import type { RecordCursor } from './record-cursor.ts';

/** An invalid record of a batch, reported in the produce response. */
export interface RecordError {
  /** Index of the record in its batch. */
  readonly index: number;
  readonly message: string;
}

/** The reason why a batch is invalid. */
export interface BatchError {
  readonly errorCode: ErrorCode;
  readonly message: string;
  /** The invalid records, if the error concerns individual records. */
  readonly recordErrors?: readonly RecordError[];
}

/** The records are valid, but their offset deltas are not 0, 1, 2 and so on. The batch must not be stored without `renumber`. */
export const MISNUMBERED = 'misnumbered';

/** Undefined if the batch can be stored as it is. */
export type BatchProblem = BatchError | typeof MISNUMBERED | undefined;

/** Source of the batches: a produce request, a coordinator of this broker, or the leader of a replica. */
export type AppendOrigin = 'client' | 'coordinator' | 'replica';

export interface RecordRules extends ReadOptions {
  readonly origin: AppendOrigin;
  /** Whether the topic is compacted, so that every record needs a key. */
  readonly compacted: boolean;
  readonly timestampType: 'CreateTime' | 'LogAppendTime';
  /** Maximum age of a timestamp relative to `nowMs`; unlimited if negative. */
  readonly timestampBeforeMaxMs: number;
  /** Maximum time that a timestamp may be ahead of `nowMs`; unlimited if negative. */
  readonly timestampAfterMaxMs: number;
  readonly nowMs: Timestamp;
  /** Whether every record is read, with its headers. */
  readonly validatesRecords?: boolean;
  /** Whether the delivery times of records are checked. */
  readonly delaysDelivery?: boolean | undefined;
  /** Whether the job headers of records are checked too. Needs `delaysDelivery`. */
  readonly isQueue?: boolean;
  /** Maximum uncompressed size of a record in a compressed batch; unlimited by default. */
  readonly maxRecordBytes?: number;
}

/** Maximum number of invalid records in a response. */
const MAX_RECORD_ERRORS = 1000;

/**
 * Whether the topic needs anything that the header does not show: keys, the lowest timestamp, or each record's size and
 * format.
 */
export function topicReadsRecords(rules: RecordRules, codec: number): boolean {
  if (rules.compacted || rules.validatesRecords === true || rules.delaysDelivery === true) return true;
  if (codec !== CODECS.none && (rules.maxRecordBytes ?? Infinity) < Infinity) return true;
  const isAgeLimited = rules.timestampBeforeMaxMs >= 0 && rules.timestampBeforeMaxMs < rules.nowMs;
  return rules.timestampType === 'CreateTime' && isAgeLimited;
}

/**
 * Validates the records of the batch at `at`, and returns an error with the invalid ones. If all are valid, it corrects
 * the maximum timestamp of the header in place, like Kafka.
 */
export function validateRecords(bytes: Buffer, at: number, rules: RecordRules): BatchProblem {
  if (rules.delaysDelivery === true && (holdsCopies(bytes, at) || holdsScheduledJobs(bytes, at))) {
    return { errorCode: ErrorCode.INVALID_RECORD, message: 'this sequence number is reserved for delayed records' };
  }
  let cursor: RecordCursor | undefined;
  try {
    const codec = codecOf(attributes(bytes, at));
    if (codec === CODECS.lz4 && rules.origin === 'client' && topicReadsRecords(rules, codec))
      requireKafkaLz4Frame(bytes.subarray(at + BATCH_HEADER_BYTES, at + batchBytes(bytes, at)));
    cursor = openRecords(bytes, at, rules);
    return validateEachRecord(cursor, bytes, at, rules);
  } catch (error) {
    if (!(error instanceof CorruptRecords)) throw error;
    return { errorCode: ErrorCode.INVALID_RECORD, message: `the records cannot be read: ${error.message}` };
  } finally {
    if (cursor !== undefined && cursor.bytes !== bytes) freeOutput(cursor.bytes, bytes);
  }
}

function validateEachRecord(cursor: RecordCursor, bytes: Buffer, at: number, rules: RecordRules): BatchProblem {
  const codec = codecOf(attributes(bytes, at));
  const maxRecordBytes = codec === CODECS.none ? Infinity : (rules.maxRecordBytes ?? Infinity);
  const createTime = rules.timestampType === 'CreateTime';
  let isMisnumbered = false;
  let largest: Int64 = NO_TIMESTAMP;
  let errors: RecordError[] | undefined;
  let errorCode: ErrorCode = ErrorCode.INVALID_RECORD;
  for (let index = 0; cursor.next(); index++) {
    if (cursor.bodyLength > maxRecordBytes) {
      const message = `a record has ${cursor.bodyLength} bytes, more than max.decompressed.message.bytes of ${maxRecordBytes}`;
      return { errorCode: ErrorCode.INVALID_RECORD, message };
    }
    if (cursor.offsetDelta !== index) isMisnumbered = true;
    if (cursor.headerCount > 0 && rules.validatesRecords === true) cursor.forEachHeader(skipHeader);
    largest = cursor.laterTimestamp(largest);
    let message: string | undefined;
    if (rules.compacted && cursor.keyLength < 0) message = 'compacted topic cannot accept a message without a key';
    else if (createTime && isOutOfRange(cursor.timestamp, rules)) {
      message = `timestamp ${cursor.exactTimestamp} is out of range for this topic`;
      errorCode = ErrorCode.INVALID_TIMESTAMP;
    } else if (rules.delaysDelivery === true) {
      message = deliveryTimeProblem(deliveryTimeOf(cursor), rules.nowMs);
      if (rules.isQueue === true) message ??= jobHeaderProblem(cursor);
    }
    if (message === undefined) continue;
    errors ??= [];
    if (errors.length < MAX_RECORD_ERRORS) errors.push({ index, message });
  }
  if (errors !== undefined) return { errorCode, message: errors[0]!.message, recordErrors: errors };
  if (createTime && largest !== exactMaxTimestamp(bytes, at)) setMaxTimestamp(bytes, at, largest);
  // How a batch is stored must not depend on its maximum timestamp, so only the topic's config enables renumbering.
  return isMisnumbered && rules.origin === 'client' && topicReadsRecords(rules, codec) ? MISNUMBERED : undefined;
}

function skipHeader(): void {
  // The cursor checks the format of a header before it calls this.
}

function isOutOfRange(timestamp: number, rules: RecordRules): boolean {
  if (timestamp === NO_TIMESTAMP) return false;
  const age = rules.nowMs - timestamp;
  return (
    (rules.timestampBeforeMaxMs >= 0 && age > rules.timestampBeforeMaxMs) ||
    (rules.timestampAfterMaxMs >= 0 && -age > rules.timestampAfterMaxMs)
  );
}
