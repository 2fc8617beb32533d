/**
 * Rewrites a batch with fewer records, with a delete horizon, or without records, like Kafka's cleaner. Offsets,
 * producer fields, epoch and codec are preserved. The base and max timestamps come from the retained records.
 */
import { writeInt32, writeInt64 } from '../../../common/base/bytes/big-endian.ts';
import { type Int64, nearestInt64, subtractInt64 } from '../../../common/base/bytes/int64.ts';
import type { Timestamp } from '../../../common/base/units.ts';
import { sizeOfVarint, sizeOfVarlong, writeVarint, writeVarlong } from '../../../common/protocol/varint.ts';
import * as batch from '../../../common/records/batch.ts';
import { compress } from '../../../common/records/compression/codecs.ts';
import { crc32c } from '../../../common/records/crc32c.ts';
import { largestTimestamp } from '../../../common/records/max-timestamp.ts';
import type { RecordCursor } from '../../../common/records/record-cursor.ts';

const INITIAL_CAPACITY = 256;
const INITIAL_BYTES = 64 * 1024;

/** Positions of a batch's retained records in its uncompressed bytes. Parallel arrays avoid an object per record. */
export class KeptRecords {
  count = 0;
  starts = new Int32Array(INITIAL_CAPACITY);
  ends = new Int32Array(INITIAL_CAPACITY);
  offsetDeltas = new Int32Array(INITIAL_CAPACITY);
  #timestamps = new Float64Array(INITIAL_CAPACITY);
  /** Exact values of the timestamps that lose precision in `#timestamps`, by index. */
  readonly #wideTimestamps = new Map<number, Int64>();

  add(record: RecordCursor): void {
    if (this.count === this.starts.length) this.#grow();
    this.starts[this.count] = record.recordAt;
    this.ends[this.count] = record.recordEnd;
    this.offsetDeltas[this.count] = record.offsetDelta;
    this.#timestamps[this.count] = record.timestamp;
    if (!Number.isSafeInteger(record.timestamp)) this.#wideTimestamps.set(this.count, record.exactTimestamp);
    this.count++;
  }

  timestampAt(index: number): Int64 {
    const timestamp = this.#timestamps[index]!;
    return Number.isSafeInteger(timestamp) ? timestamp : this.#wideTimestamps.get(index)!;
  }

  #grow(): void {
    const size = 2 * this.starts.length;
    const larger = <Kind extends Int32Array | Float64Array>(before: Kind, after: Kind): Kind => {
      after.set(before);
      return after;
    };
    this.starts = larger(this.starts, new Int32Array(size));
    this.ends = larger(this.ends, new Int32Array(size));
    this.offsetDeltas = larger(this.offsetDeltas, new Int32Array(size));
    this.#timestamps = larger(this.#timestamps, new Float64Array(size));
  }
}

export class BatchRewriter {
  /** Records before compression. */
  readonly #uncompressed = new BatchOutput(INITIAL_BYTES);

  /** Appends the batch at `at` with the records in `kept`. `records` are the uncompressed records of the batch. */
  rewrite(
    source: { readonly bytes: Buffer; readonly at: number; readonly records: Buffer; readonly kept: KeptRecords },
    horizon: Timestamp | undefined,
    out: BatchOutput,
  ): void {
    const { bytes, at, records, kept } = source;
    const bits = batch.attributes(bytes, at);
    const codec = batch.codecOf(bits);
    const base = horizon === undefined ? kept.timestampAt(0) : nearestInt64(horizon);
    // If the base timestamp is unchanged, so are the timestamp deltas, and records can be copied as they are.
    const isUnchanged = base === batch.exactBaseTimestamp(bytes, at) && !batch.usesAppendTime(bits);
    const start = out.length;
    const target = codec === 0 ? out : this.#uncompressed;
    if (codec === 0) {
      out.reserve(batch.BATCH_HEADER_BYTES);
      out.length += batch.BATCH_HEADER_BYTES;
    } else {
      target.length = 0;
    }
    if (isUnchanged) copyRecords(records, kept, target);
    else writeRecords(records, kept, base, target);
    if (codec !== 0) {
      const block = compress(codec, target.bytes.subarray(0, target.length));
      out.reserve(batch.BATCH_HEADER_BYTES + block.length);
      out.length += batch.BATCH_HEADER_BYTES;
      out.copy(block, 0, block.length);
    }
    let largest: Int64 = batch.NO_TIMESTAMP;
    for (let index = 0; index < kept.count; index++) {
      const timestamp = kept.timestampAt(index);
      if (timestamp > largest) largest = timestamp;
    }
    writeHeader(bytes, at, out, start, {
      bits: horizonBits(bits, horizon),
      baseTimestamp: base,
      maxTimestamp: batch.usesAppendTime(bits) ? batch.maxTimestamp(bytes, at) : largest,
      count: kept.count,
    });
  }

  /** Appends the batch at `at` without records, to keep its producer's last sequence number or its last offset. */
  writeEmpty(bytes: Buffer, at: number, out: BatchOutput): void {
    const start = out.length;
    const bits = batch.attributes(bytes, at);
    out.reserve(batch.BATCH_HEADER_BYTES);
    out.length += batch.BATCH_HEADER_BYTES;
    writeHeader(bytes, at, out, start, {
      bits: batch.attributeBits({
        codec: 0,
        appendTime: batch.usesAppendTime(bits),
        transactional: batch.isTransactional(bits),
        control: batch.isControl(bits),
      }),
      baseTimestamp: batch.NO_TIMESTAMP,
      maxTimestamp: largestTimestamp(bytes, at),
      count: 0,
    });
  }
}

function horizonBits(bits: number, horizon: Timestamp | undefined): number {
  return batch.attributeBits({
    codec: batch.codecOf(bits),
    appendTime: batch.usesAppendTime(bits),
    transactional: batch.isTransactional(bits),
    control: batch.isControl(bits),
    deleteHorizon: horizon !== undefined,
  });
}

/** Copies each run of adjacent records in one call. */
function copyRecords(records: Buffer, kept: KeptRecords, out: BatchOutput): void {
  for (let index = 0; index < kept.count;) {
    const from = kept.starts[index]!;
    let to = kept.ends[index]!;
    for (index++; index < kept.count && kept.starts[index] === to; index++) to = kept.ends[index]!;
    out.copy(records, from, to);
  }
}

function writeRecords(records: Buffer, kept: KeptRecords, base: Int64, out: BatchOutput): void {
  for (let index = 0; index < kept.count; index++) {
    const timestampDelta = subtractInt64(kept.timestampAt(index), base);
    const offsetDelta = kept.offsetDeltas[index]!;
    const end = kept.ends[index]!;
    // The length, the attributes and the two deltas are re-encoded. The key, value and headers are copied.
    const keyAt = afterVarint(records, afterVarint(records, afterVarint(records, kept.starts[index]!) + 1));
    const body = 1 + sizeOfVarlong(timestampDelta) + sizeOfVarint(offsetDelta) + (end - keyAt);
    out.reserve(sizeOfVarint(body) + body);
    let at = writeVarint(out.bytes, body, out.length);
    out.bytes[at++] = 0;
    at = writeVarlong(out.bytes, timestampDelta, at);
    at = writeVarint(out.bytes, offsetDelta, at);
    out.length = at;
    out.copy(records, keyAt, end);
  }
}

/** Position after the varint at `at`, which is valid because the record was read before. */
function afterVarint(bytes: Buffer, at: number): number {
  let next = at;
  while (bytes[next++]! >= 0x80);
  return next;
}

/** Writes the header of the batch that begins at `start` of the output. Copies all other fields from the original. */
function writeHeader(
  bytes: Buffer,
  at: number,
  { bytes: target, length }: BatchOutput,
  start: number,
  fields: {
    readonly bits: number;
    readonly baseTimestamp: Int64;
    readonly maxTimestamp: Int64;
    readonly count: number;
  },
): void {
  bytes.copy(target, start, at, at + batch.BATCH_HEADER_BYTES);
  writeInt32(target, length - start - batch.LOG_OVERHEAD, start + 8);
  target.writeInt16BE(fields.bits, start + 21);
  writeInt64(target, fields.baseTimestamp, start + 27);
  writeInt64(target, fields.maxTimestamp, start + 35);
  writeInt32(target, fields.count, start + 57);
  writeInt32(target, crc32c(target, start + batch.CRC_START, length) | 0, start + 17);
}

/** A growable buffer of batches. It owns its memory, so it can be transferred to another thread. */
export class BatchOutput {
  bytes: Buffer;
  length = 0;

  constructor(capacityBytes: number) {
    this.bytes = Buffer.allocUnsafeSlow(capacityBytes);
  }

  /** Ensures capacity for `bytes` more bytes after `length`. */
  reserve(bytes: number): void {
    const needed = this.length + bytes;
    if (needed <= this.bytes.length) return;
    const grown = Buffer.allocUnsafeSlow(Math.max(needed, this.bytes.length * 2));
    this.bytes.copy(grown, 0, 0, this.length);
    this.bytes = grown;
  }

  /** Appends a copy of `source` from `from` to `to`. */
  copy(source: Buffer, from: number, to: number): void {
    this.reserve(to - from);
    source.copy(this.bytes, this.length, from, to);
    this.length += to - from;
  }
}
