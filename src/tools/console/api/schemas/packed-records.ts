/** Records as they travel to a worker process. Serializing an object and its buffers would cost more than filtering the record. */
import { BATCH_HEADER_BYTES } from '../../../../common/records/batch.ts';
import { BatchWriter, maxRecordBytesOf } from '../../../../common/records/builder.ts';
import { openRecords, type RecordHeader, viewRecord } from '../../../../common/records/reader.ts';

export interface BufferedRecord {
  readonly partition: number;
  readonly offset: number;
  readonly timestamp: number;
  readonly key: Buffer | null;
  readonly value: Buffer | null;
  readonly headers: readonly RecordHeader[];
}

export interface PackedRecords {
  /** A record batch with the keys, values and headers. */
  readonly batch: Uint8Array;
  /** The partition, offset and timestamp of each record, because the records come from many batches. */
  readonly positions: Float64Array;
}

export function packRecords(records: readonly BufferedRecord[]): PackedRecords {
  const capacityBytes = records.reduce((sum, record) => sum + maxRecordBytesOf(record), BATCH_HEADER_BYTES);
  const writer = new BatchWriter({ capacityBytes });
  const positions = new Float64Array(3 * records.length);
  let at = 0;
  for (const { partition, offset, timestamp, key, value, headers } of records) {
    writer.append(0, key, value, headers);
    positions[at++] = partition;
    positions[at++] = offset;
    positions[at++] = timestamp;
  }
  return { batch: writer.finish({}), positions };
}

export function unpackRecords({ batch, positions }: PackedRecords): BufferedRecord[] {
  const cursor = openRecords(Buffer.from(batch.buffer, batch.byteOffset, batch.length), 0);
  const records: BufferedRecord[] = [];
  for (let at = 0; cursor.next(); at += 3) {
    const { key, value, headers } = viewRecord(cursor);
    records.push({
      partition: positions[at]!,
      offset: positions[at + 1]!,
      timestamp: positions[at + 2]!,
      key,
      value,
      headers,
    });
  }
  return records;
}
