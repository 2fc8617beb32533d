/**
 * Reads the records of one batch and decompresses them if necessary. The checksum is not verified: consumers that need
 * it call `matchesChecksum`.
 */
import type { Offset, Timestamp } from '../base/units.ts';
import * as batch from './batch.ts';
import { BROKEN, PARTIAL, wholeBatchBytes } from './bounds.ts';
import { decompress, MAX_UNCOMPRESSED_BYTES } from './compression/codecs.ts';
import { CorruptRecords } from './corrupt-records.ts';
import { RecordCursor, type RecordSpan } from './record-cursor.ts';

export interface RecordHeader {
  readonly key: string;
  readonly value: Buffer | null;
}

/** A record as an object. Its buffers are views of the batch, or of the decompressed records. */
export interface RecordView {
  readonly offset: Offset;
  readonly timestamp: Timestamp;
  /** Set only for values beyond 2^53, where `timestamp` is rounded. */
  readonly exactTimestamp?: bigint;
  readonly key: Buffer | null;
  readonly value: Buffer | null;
  readonly headers: readonly RecordHeader[];
}

export interface ReadOptions {
  /** Maximum size of the decompressed records. */
  readonly maxUncompressedBytes?: number;
  /** See `decompress`. */
  readonly maxParts?: number;
}

const NO_HEADERS: readonly RecordHeader[] = [];

/**
 * Returns a cursor before the first record of the batch at `at`, which reads records without allocating an object for
 * each.
 *
 * @throws CorruptRecords also from the cursor's `next`
 */
export function openRecords(bytes: Buffer, at: number, options: ReadOptions = {}): RecordCursor {
  const size = wholeBatchBytes(bytes, at);
  if (size === BROKEN || size === PARTIAL) throw new CorruptRecords('the bytes are not a complete record batch');
  if (batch.magic(bytes, at) !== batch.MAGIC_V2)
    throw new CorruptRecords('the batch uses a message format older than v2');
  const codec = batch.codecOf(batch.attributes(bytes, at));
  const from = at + batch.BATCH_HEADER_BYTES;
  const to = at + size;
  const count = batch.recordCount(bytes, at);
  // A batch whose records were all removed by compaction keeps its codec but has no compressed data.
  if (codec === 0 || (count === 0 && from === to)) return new RecordCursor(bytes, spanOf(bytes, at, { from, to }));
  const { maxUncompressedBytes = MAX_UNCOMPRESSED_BYTES, maxParts } = options;
  const plain = decompress(codec, bytes.subarray(from, to), maxUncompressedBytes, maxParts);
  return new RecordCursor(plain, spanOf(bytes, at, { from: 0, to: plain.length }));
}

/** Range, count and base values of the records of a batch. */
function spanOf(bytes: Buffer, at: number, { from, to }: { readonly from: number; readonly to: number }): RecordSpan {
  // Without object spread, because V8 reads the fields of spread objects slowly.
  return {
    from,
    to,
    count: batch.recordCount(bytes, at),
    baseOffset: batch.baseOffset(bytes, at),
    baseTimestamp: batch.exactBaseTimestamp(bytes, at),
    appendTimestamp: batch.usesAppendTime(batch.attributes(bytes, at)) ? batch.maxTimestamp(bytes, at) : undefined,
  };
}

/** Yields the records of the batch at `at`. Throws CorruptRecords, possibly after some records. */
export function* readRecords(bytes: Buffer, at: number, options: ReadOptions = {}): Generator<RecordView, void, void> {
  const cursor = openRecords(bytes, at, options);
  while (cursor.next()) yield viewRecord(cursor);
}

/** The cursor's current record as an object, which stays valid when the cursor moves. */
export function viewRecord(cursor: RecordCursor): RecordView {
  const record = {
    offset: cursor.offset,
    timestamp: cursor.timestamp,
    key: cursor.view(cursor.keyAt, cursor.keyLength),
    value: cursor.view(cursor.valueAt, cursor.valueLength),
    headers: viewHeaders(cursor),
  };
  const { exactTimestamp } = cursor;
  return typeof exactTimestamp === 'bigint' ? { ...record, exactTimestamp } : record;
}

/** The headers of the cursor's current record. */
export function viewHeaders(cursor: RecordCursor): readonly RecordHeader[] {
  if (cursor.headerCount === 0) return NO_HEADERS;
  const headers: RecordHeader[] = [];
  const { bytes } = cursor;
  cursor.forEachHeader((keyAt, keyLength, valueAt, valueLength) => {
    headers.push({
      key: bytes.toString('utf8', keyAt, keyAt + keyLength),
      value: cursor.view(valueAt, valueLength),
    });
  });
  return headers;
}
