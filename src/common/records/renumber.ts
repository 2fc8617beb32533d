import { sizeOfVarint, writeVarint } from '../protocol/varint.ts';
import * as batch from './batch.ts';
import { compress } from './compression/codecs.ts';
import { openRecords } from './reader.ts';
import { withRecordBytes } from './recompress.ts';

/** An offset delta grows by at most four bytes, and the record's length field by one. */
const MAX_GROWTH_BYTES = 5;

/**
 * A copy of the batch at `at` in the given codec, whose records have the offset deltas 0, 1, 2 and so on. All their other bytes are
 * kept, including header keys that are not valid UTF-8. The batch must have passed `validateRecords`.
 */
export function renumber(
  bytes: Buffer,
  at: number,
  { codec, level }: { readonly codec: number; readonly level?: number },
  maxUncompressedBytes?: number,
): Buffer {
  const cursor = openRecords(bytes, at, { maxUncompressedBytes });
  const source = cursor.bytes;
  const records = Buffer.allocUnsafe(source.length + batch.recordCount(bytes, at) * MAX_GROWTH_BYTES);
  let end = 0;
  for (let index = 0; cursor.next(); index++) {
    const bodyAt = cursor.recordEnd - cursor.bodyLength;
    // The attributes and the timestamp delta come first.
    const deltaAt = afterVarint(source, bodyAt + 1);
    const keyAt = afterVarint(source, deltaAt);
    end = writeVarint(records, cursor.bodyLength - (keyAt - deltaAt) + sizeOfVarint(index), end);
    end += source.copy(records, end, bodyAt, deltaAt);
    end = writeVarint(records, index, end);
    end += source.copy(records, end, keyAt, cursor.recordEnd);
  }
  return withRecordBytes(bytes, at, codec, compress(codec, records.subarray(0, end), level));
}

function afterVarint(bytes: Buffer, at: number): number {
  let last = at;
  while (bytes[last]! >= 0x80) last++;
  return last + 1;
}
