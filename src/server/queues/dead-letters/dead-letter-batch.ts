/** Builds one batch of dead letters from the records that failed. */

import { SluiceError } from '../../../common/base/errors.ts';
import { exactTimestampOf } from '../../../common/base/exact-values.ts';
import type { Offset, Timestamp } from '../../../common/base/units.ts';
import { ZERO_UUID } from '../../../common/base/uuid.ts';
import { ErrorCode, errorName } from '../../../common/protocol/error-codes.ts';
import * as batch from '../../../common/records/batch.ts';
import { matchesChecksum } from '../../../common/records/bounds.ts';
import { BatchWriter, buildBatch, maxRecordBytesOf, type NewRecord } from '../../../common/records/builder.ts';
import { CODECS } from '../../../common/records/compression/codec-numbers.ts';
import { CorruptRecords } from '../../../common/records/corrupt-records.ts';
import { type DeadLetterContent, deadLetterHeaders, isKeptHeader } from '../../../common/records/dead-letter.ts';
import { DELAYED_OFFSET_HEADER, DELIVER_AT_HEADER } from '../../../common/records/delivery-time.ts';
import { openRecords, type RecordView, viewRecord } from '../../../common/records/reader.ts';
import type { RecordCursor } from '../../../common/records/record-cursor.ts';
import { loadBatches } from '../../replication/reads/load-batches.ts';
import type { ServedPartition } from '../../replication/served-partition.ts';
import type { DeadRange } from './dead-letters.ts';

export interface BatchRules {
  readonly groupId: string;
  readonly source: ServedPartition;
  readonly copiesRecords: boolean;
  /** A worker's reason and stack trace may quote the record. */
  readonly includesReasons: boolean;
  readonly maxBatchBytes: number;
  readonly maxRecordBytes: number;
  readonly nowMs: Timestamp;
}

export interface DeadLetterBatch {
  readonly bytes: Buffer;
  /** The number of offsets that the batch covers, counted in order from the start of the ranges. */
  readonly count: number;
  /** Dead letters whose original record was too large to copy or no longer exists. */
  readonly incomplete: readonly { readonly offset: Offset; readonly content: DeadLetterContent }[];
}

/** These must match Kafka's text exactly, because applications compare the header value. */
const MESSAGES = {
  rejected: 'Offset rejected by client.',
  'delivery-limit': 'Offset delivery count exceeded the threshold.',
} as const;
/** Only a batch with a single record may exceed this size. */
const MAX_BATCH_BYTES = 2 ** 20;
/** Limits how long one batch keeps the event loop busy. */
const MAX_READ_BYTES = 4 * 2 ** 20;

/** Includes as many offsets as fit, and at least one. Throws if the source partition cannot currently be read. */
export function buildDeadLetters(ranges: Iterable<DeadRange>, rules: BatchRules): DeadLetterBatch {
  const writer = new BatchWriter();
  const incomplete: DeadLetterBatch['incomplete'][number][] = [];
  const records = new SourceRecords(rules.source);
  const limitBytes = Math.min(rules.maxBatchBytes, MAX_BATCH_BYTES);
  const finish = (): DeadLetterBatch => ({ bytes: writer.finish({}), count: writer.count, incomplete });
  for (const range of ranges) {
    for (let offset = range.firstOffset; offset <= range.lastOffset; offset++) {
      if (records.readBytes > MAX_READ_BYTES) return finish();
      let record: RecordView | undefined;
      try {
        record = records.find(offset);
      } catch (error) {
        // The next batch starts at this offset and retries the read.
        if (writer.count > 0 && error instanceof SluiceError) return finish();
        throw error;
      }
      const content = record === undefined ? 'unavailable' : rules.copiesRecords ? 'copied' : 'omitted';
      const deadLetterWith = (kind: DeadLetterContent, stack: string | undefined) =>
        deadLetterOf({ range, offset, record, content: kind, stack }, rules);
      let deadLetter = deadLetterWith(content, range.stack);
      if (writer.bytes + maxRecordBytesOf(deadLetter) > limitBytes) {
        if (writer.count > 0) return finish();
        // A redrive needs the record, so the stack trace is the first thing to leave out.
        const stacks = new Set([range.stack, undefined]);
        for (const stack of content === 'copied' ? stacks : []) {
          const alone = buildAlone(deadLetterWith(content, stack), rules);
          if (alone !== undefined) return { bytes: alone, count: 1, incomplete };
        }
        const kind = content === 'copied' ? 'too-large' : content;
        if (kind === 'too-large') incomplete.push({ offset, content: kind });
        deadLetter = deadLetterWith(kind, range.stack);
        if (writer.bytes + maxRecordBytesOf(deadLetter) > limitBytes) deadLetter = deadLetterWith(kind, undefined);
      }
      if (content === 'unavailable') incomplete.push({ offset, content });
      writer.append(deadLetter.timestamp, deadLetter.key, deadLetter.value, deadLetter.headers);
    }
  }
  return finish();
}

interface Failed {
  readonly range: DeadRange;
  readonly offset: Offset;
  readonly record: RecordView | undefined;
  readonly content: DeadLetterContent;
  readonly stack: string | undefined;
}

/** A dead letter is timestamped with the current time, so that retention is measured from the failure. */
function deadLetterOf(
  { range, offset, record, content, stack }: Failed,
  { groupId, source, includesReasons, nowMs }: BatchRules,
): NewRecord {
  const headers = deadLetterHeaders({
    topic: source.topic,
    partition: source.partition,
    offset,
    group: groupId,
    deliveryCount: range.deliveryCount,
    message: MESSAGES[range.cause],
    reason: (includesReasons && range.reason) || undefined,
    stack: includesReasons ? stack : undefined,
    content,
    timestamp: record && exactTimestampOf(record),
  });
  if (record === undefined || content !== 'copied') return { key: null, value: null, timestamp: nowMs, headers };
  const { key, value } = record;
  const has = (name: string): boolean => record.headers.some((header) => header.key === name);
  // Record the original offset, as the copy of a delayed record does, so that a delayed job keeps its ID when redriven.
  if (has(DELIVER_AT_HEADER) && !has(DELAYED_OFFSET_HEADER)) {
    headers.unshift({ key: DELAYED_OFFSET_HEADER, value: Buffer.from(String(offset)) });
  }
  return { key, value, timestamp: nowMs, headers: [...record.headers.filter(isKeptHeader), ...headers] };
}

/**
 * Builds a single-record batch, compressing it if necessary, since the record may have fit in its source topic only
 * when compressed. Returns undefined if it is still too large.
 */
function buildAlone(deadLetter: NewRecord, { maxBatchBytes, maxRecordBytes }: BatchRules): Buffer | undefined {
  const plain = buildBatch({ records: [deadLetter] });
  if (plain.length <= maxBatchBytes) return plain;
  if (plain.length > maxRecordBytes) return undefined;
  const compressed = buildBatch({ records: [deadLetter], codec: CODECS.gzip, level: 1 });
  return compressed.length <= maxBatchBytes ? compressed : undefined;
}

const READ_PARAMS = { minBytes: 0, maxBytes: 1, maxWaitMs: 0, isolation: 'read_uncommitted' } as const;
const ONE_BATCH = { maxBytes: 1, minOneBatch: true, isRetry: true, allowsCopy: false };

/** Looks up records by offset. Ascending offsets in the same batch share one read. */
class SourceRecords {
  readBytes = 0;
  readonly #source: ServedPartition;
  #cursor: RecordCursor | undefined;
  #lastOffset: Offset = -1;

  constructor(source: ServedPartition) {
    this.#source = source;
  }

  /** Returns undefined if the record is deleted or corrupt. The result is valid until the next call. */
  find(offset: Offset): RecordView | undefined {
    try {
      if (this.#cursor === undefined || offset <= this.#cursor.offset || offset > this.#lastOffset) {
        this.#cursor = this.#open(offset);
      }
      while (this.#cursor?.next()) {
        if (this.#cursor.offset >= offset) return this.#cursor.offset === offset ? viewRecord(this.#cursor) : undefined;
      }
    } catch (error) {
      if (!(error instanceof CorruptRecords)) throw error;
      this.#cursor = undefined;
    }
    return undefined;
  }

  #open(offset: Offset): RecordCursor | undefined {
    const { topic, partition } = this.#source;
    const position = { offset, maxBytes: 1, currentLeaderEpoch: -1, lastFetchedEpoch: -1, logStartOffset: -1 };
    const read = this.#source.read({ topic, topicId: ZERO_UUID, partition, ...position }, READ_PARAMS, ONE_BATCH);
    if (read.errorCode === ErrorCode.OFFSET_OUT_OF_RANGE || read.errorCode === ErrorCode.CORRUPT_MESSAGE)
      return undefined;
    // The high watermark of a new leader may still be below the record.
    const errorCode =
      read.errorCode || (offset >= read.highWatermark ? ErrorCode.OFFSET_NOT_AVAILABLE : ErrorCode.NONE);
    if (read.remoteWaitMs !== undefined && read.records === undefined) {
      throw new SluiceError(
        'REPLICA_NOT_AVAILABLE',
        `offset ${offset} has not been downloaded from tiered storage yet`,
      );
    }
    const bytes = read.records === undefined ? undefined : loadBatches(read.records);
    if (errorCode !== ErrorCode.NONE) {
      throw new SluiceError(errorName(errorCode), `reading offset ${offset} failed with ${errorName(errorCode)}`);
    }
    if (bytes === undefined || bytes.length === 0 || !matchesChecksum(bytes, 0)) return undefined;
    const cursor = openRecords(bytes, 0);
    this.#lastOffset = batch.lastOffset(bytes, 0);
    this.readBytes += cursor.bytes.length;
    return cursor;
  }
}
