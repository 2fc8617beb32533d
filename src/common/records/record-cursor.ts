/**
 * Iterates over the uncompressed records of one batch without allocating an object for each: `next()` moves to a record
 * and sets its fields as numbers and positions. The format of a record:
 *
 *   length varint | attributes int8 | timestamp delta varlong | offset delta varint
 *   key length varint | key | value length varint | value | header count varint | headers
 *
 * All integers are zigzag varints, and a length of -1 means null. A header has key length, key, value length and value.
 */
// The global `Buffer` is a getter, which would run for every record.
import { Buffer } from 'node:buffer';
import { type Int64, wrapInt64 } from '../base/bytes/int64.ts';
import type { Offset, Timestamp } from '../base/units.ts';
import { MalformedMessage } from '../protocol/message-errors.ts';
import { type Cursor, readVarint, readVarlong } from '../protocol/varint.ts';
import { CorruptRecords } from './corrupt-records.ts';

/** Minimum size of a record without its length: five one-byte numbers and the attributes. */
const MIN_RECORD_BYTES = 6;

/** Range and count of a batch's records, and the values to which their deltas are added. */
export interface RecordSpan {
  readonly from: number;
  readonly to: number;
  readonly count: number;
  readonly baseOffset?: Offset;
  readonly baseTimestamp?: Int64;
  /** Replaces the timestamps of all records if the batch has LogAppendTime. */
  readonly appendTimestamp?: Timestamp;
}

/** Receives the positions of one header. A value length of -1 means null. */
export type HeaderVisitor = (keyAt: number, keyLength: number, valueAt: number, valueLength: number) => void;

export class RecordCursor {
  /** The uncompressed records. All positions of the cursor refer to this buffer. */
  readonly bytes: Buffer;
  offset: Offset = 0;
  /** Rounded beyond 2^53; see `exactTimestamp`. */
  timestamp: Timestamp = 0;
  /** Offset relative to the base offset of the batch. */
  offsetDelta = 0;
  keyAt = 0;
  /** -1 for a null key. */
  keyLength = -1;
  valueAt = 0;
  /** -1 for a null value, which is a tombstone in a compacted topic. */
  valueLength = -1;
  headerCount = 0;
  headersAt = 0;
  /** Start of the current record including its length field. */
  recordAt = 0;
  /** Size of the current record without its length field. */
  bodyLength = 0;
  recordEnd: number;
  private readonly cursor: Mutable<Cursor>;
  private readonly to: number;
  private readonly baseOffset: Offset;
  private readonly baseTimestamp: Int64;
  private wideTimestamp: Int64 | undefined = undefined;
  private readonly appendTimestamp: Timestamp | undefined;
  private left: number;
  private memory: ArrayBufferLike | undefined = undefined;
  private memoryOffset = 0;

  /** The records must fill their span exactly. */
  constructor(bytes: Buffer, span: RecordSpan) {
    this.bytes = bytes;
    this.recordEnd = span.from;
    this.to = span.to;
    this.baseOffset = span.baseOffset ?? 0;
    this.baseTimestamp = span.baseTimestamp ?? 0;
    this.appendTimestamp = span.appendTimestamp;
    this.cursor = { bytes, at: span.from, end: span.to };
    this.left = span.count;
  }

  /**
   * A view into `bytes`, or null for a length of -1. A third faster than `subarray`, which looks up the backing memory
   * on every call.
   */
  view(at: number, length: number): Buffer | null {
    if (length < 0) return null;
    if (this.memory === undefined) {
      this.memory = this.bytes.buffer;
      this.memoryOffset = this.bytes.byteOffset;
    }
    return Buffer.from(this.memory, this.memoryOffset + at, length);
  }

  get exactTimestamp(): Int64 {
    return this.wideTimestamp ?? this.timestamp;
  }

  /** The maximum of `exactTimestamp` and `other`. Unlike that getter, it allocates no number unless the maximum changes. */
  laterTimestamp(other: Int64): Int64 {
    if (this.wideTimestamp !== undefined) return this.wideTimestamp > other ? this.wideTimestamp : other;
    return this.timestamp > other ? this.timestamp : other;
  }

  /** Moves to the next record. Returns false after the last one. Throws CorruptRecords. */
  next(): boolean {
    if (this.left <= 0) {
      if (this.recordEnd === this.to) return false;
      throw new CorruptRecords('the batch has trailing bytes after its last record');
    }
    this.left--;
    try {
      if (!this.readTypical()) this.read();
    } catch (error) {
      throw asCorruptRecords(error);
    }
    return true;
  }

  /**
   * The fast path, for a valid record whose lengths have at most two bytes, and whose deltas at most three. Returns false for any
   * other record, which `read` then decodes or rejects. Positions only advance, so one bounds check at the end covers all fields.
   *
   * The varints are decoded in place, so that the CPU predicts the position of each field. A function would have to return it.
   */
  private readTypical(): boolean {
    const { bytes, recordEnd: start } = this;
    let at = start;
    let length = bytes[at++]!;
    if (length > 0x7f) length = (length & 0x7f) | (bytes[at++]! << 7);
    const bodyAt = at++;
    let timestamp = bytes[at++]!;
    if (timestamp > 0x7f) timestamp = (timestamp & 0x7f) | (bytes[at++]! << 7);
    if (timestamp > 0x3fff) timestamp = (timestamp & 0x3fff) | (bytes[at++]! << 14);
    let offset = bytes[at++]!;
    if (offset > 0x7f) offset = (offset & 0x7f) | (bytes[at++]! << 7);
    if (offset > 0x3fff) offset = (offset & 0x3fff) | (bytes[at++]! << 14);
    let key = bytes[at++]!;
    if (key > 0x7f) key = (key & 0x7f) | (bytes[at++]! << 7);
    const keyAt = at;
    at += key >> 1;
    let value = bytes[at++]!;
    if (value > 0x7f) value = (value & 0x7f) | (bytes[at++]! << 7);
    const valueAt = at;
    at += value >> 1;
    const headers = bytes[at++]!;
    if ((length | key | value) > 0x3fff || (timestamp | offset) > 0x1f_ffff || headers > 0x7f) return false;
    const keyLength = unzigzag(key);
    const valueLength = unzigzag(value);
    const headerCount = unzigzag(headers);
    const end = bodyAt + unzigzag(length);
    if (keyLength < -1 || valueLength < -1 || end > this.to || !headersFit(headerCount, end - at)) return false;
    this.recordAt = start;
    this.bodyLength = end - bodyAt;
    this.recordEnd = end;
    this.setTimestamp(unzigzag(timestamp));
    this.offsetDelta = unzigzag(offset);
    this.offset = this.baseOffset + this.offsetDelta;
    this.keyLength = keyLength;
    this.keyAt = keyAt;
    this.valueLength = valueLength;
    this.valueAt = valueAt;
    this.headerCount = headerCount;
    this.headersAt = at;
    return true;
  }

  private read(): void {
    const cursor = this.cursor;
    this.recordAt = this.recordEnd;
    cursor.at = this.recordEnd;
    cursor.end = this.to;
    const length = readVarint(cursor);
    const end = cursor.at + length;
    if (length < MIN_RECORD_BYTES || end > this.to) throw new CorruptRecords('a record has an invalid length');
    this.bodyLength = length;
    this.recordEnd = end;
    cursor.end = end;
    cursor.at++; // Record attributes are unused.
    this.setTimestamp(readVarlong(cursor));
    this.offsetDelta = readVarint(cursor);
    this.offset = this.baseOffset + this.offsetDelta;
    this.keyLength = readVarint(cursor);
    this.keyAt = skip(cursor, this.keyLength);
    this.valueLength = readVarint(cursor);
    this.valueAt = skip(cursor, this.valueLength);
    this.headerCount = readVarint(cursor);
    this.headersAt = cursor.at;
    if (!headersFit(this.headerCount, end - cursor.at)) {
      throw new CorruptRecords('the length of a record does not match its content');
    }
  }

  private setTimestamp(delta: Int64): void {
    const base = this.baseTimestamp;
    if (typeof base === 'number' && typeof delta === 'number' && Math.abs(base + delta) <= Number.MAX_SAFE_INTEGER) {
      // With `??`, V8 would allocate a number for each record.
      if (this.appendTimestamp === undefined) this.timestamp = base + delta;
      else this.timestamp = this.appendTimestamp;
      this.wideTimestamp = undefined;
    } else {
      this.wideTimestamp = this.appendTimestamp ?? wrapInt64(BigInt(base) + BigInt(delta));
      this.timestamp = Number(this.wideTimestamp);
    }
  }

  /** Calls `visit` for every header of the current record. Throws CorruptRecords. */
  forEachHeader(visit: HeaderVisitor): void {
    const cursor = this.cursor;
    cursor.at = this.headersAt;
    cursor.end = this.recordEnd;
    try {
      for (let index = 0; index < this.headerCount; index++) {
        const keyLength = readVarint(cursor);
        if (keyLength < 0) throw new CorruptRecords('a record header has no key');
        const keyAt = skip(cursor, keyLength);
        const valueLength = readVarint(cursor);
        visit(keyAt, keyLength, skip(cursor, valueLength), valueLength);
      }
    } catch (error) {
      throw asCorruptRecords(error);
    }
    if (cursor.at !== this.recordEnd) throw new CorruptRecords('the length of a record does not match its content');
  }
}

type Mutable<T> = { -readonly [K in keyof T]: T[K] };

function unzigzag(raw: number): number {
  return (raw >> 1) ^ -(raw & 1);
}

function headersFit(count: number, leftBytes: number): boolean {
  return count === 0 ? leftBytes === 0 : count > 0 && count <= leftBytes;
}

/** Skips a nullable field and returns its start. */
function skip(cursor: Cursor, length: number): number {
  const at = cursor.at;
  if (length < -1 || length > cursor.end - at) throw new CorruptRecords('a field of a record has an invalid length');
  if (length > 0) cursor.at = at + length;
  return at;
}

function asCorruptRecords(error: unknown): unknown {
  return error instanceof MalformedMessage ? new CorruptRecords(error.message, { cause: error }) : error;
}
