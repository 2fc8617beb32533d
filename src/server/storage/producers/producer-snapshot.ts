/**
 * The `.snapshot` file of a partition: its producers at one offset, as Kafka's ProducerSnapshot version 1. Big endian:
 *
 *   0 version int16 = 1 | 2 CRC-32C of all that follows uint32 | 6 number of producers int32 | then for each:
 *   0 producer id int64 | 8 epoch int16 | 10 last sequence int32 | 14 last offset int64 | 22 offset delta int32
 *   26 timestamp int64 | 34 coordinator epoch int32 | 38 first offset of the open transaction int64, -1 for none
 *
 * An entry has room for one batch, but a producer may retry any of its last five. With `allBatches`, a producer has one entry for
 * each of them, oldest first. Kafka and earlier versions of Sluice keep the last entry of a producer.
 */
import { readInt64, writeInt64 } from '../../../common/base/bytes/big-endian.ts';
import { NO_SEQUENCE } from '../../../common/records/batch.ts';
import { crc32c } from '../../../common/records/crc32c.ts';
import { type AppendedBatch, NO_OFFSET, ProducerEntry } from './producer-entry.ts';

const VERSION = 1;
const CRC_AT = 2;
const COUNT_AT = 6;
const ENTRIES_AT = 10;
const ENTRY_BYTES = 46;
const NO_BATCH: AppendedBatch = { lastSequence: NO_SEQUENCE, lastOffset: NO_OFFSET, offsetDelta: 0, timestamp: 0 };

/** A partition can have hundreds of thousands of producers, so this allocates nothing for each of them. */
export function encodeSnapshot(entries: ReadonlyMap<number, ProducerEntry>, { allBatches = false } = {}): Buffer {
  let count = entries.size;
  if (allBatches) for (const { batches } of entries.values()) count += Math.max(0, batches.length - 1);
  const bytes = Buffer.allocUnsafe(ENTRIES_AT + count * ENTRY_BYTES);
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  view.setInt16(0, VERSION);
  view.setInt32(COUNT_AT, count);
  let at = ENTRIES_AT;
  for (const entry of entries.values()) {
    const { batches, lastTimestamp } = entry;
    const last = Math.max(0, batches.length - 1);
    for (let index = allBatches ? 0 : last; index <= last; index++, at += ENTRY_BYTES) {
      const batch = batches[index] ?? NO_BATCH;
      // Kafka drops expired entries one by one, so an earlier entry must not outlive the last one.
      const timestamp = index === last ? lastTimestamp : Math.min(batch.timestamp, lastTimestamp);
      writeInt64(bytes, entry.producerId, at);
      view.setInt16(at + 8, entry.epoch);
      view.setInt32(at + 10, batch.lastSequence);
      writeInt64(bytes, batch.lastOffset, at + 14);
      view.setInt32(at + 22, batch.offsetDelta);
      writeInt64(bytes, timestamp, at + 26);
      view.setInt32(at + 34, entry.coordinatorEpoch);
      writeInt64(bytes, entry.transactionStart, at + 38);
    }
  }
  view.setUint32(CRC_AT, crc32c(bytes, COUNT_AT, bytes.length));
  return bytes;
}

/** The producers in a snapshot, or undefined if the snapshot is corrupt or has an unknown version. */
export function decodeSnapshot(bytes: Buffer): ProducerEntry[] | undefined {
  const entries = snapshotEntries(bytes);
  return entries && [...entries];
}

/** Like `decodeSnapshot`, but decodes each producer only when the iteration reaches it. */
export function snapshotEntries(bytes: Buffer): Iterable<ProducerEntry> | undefined {
  if (bytes.length < ENTRIES_AT || bytes.readInt16BE(0) !== VERSION) return undefined;
  const count = bytes.readInt32BE(COUNT_AT);
  if (bytes.length !== ENTRIES_AT + count * ENTRY_BYTES) return undefined;
  if (bytes.readUInt32BE(CRC_AT) !== crc32c(bytes, COUNT_AT, bytes.length)) return undefined;
  return decodeEntries(bytes);
}

function* decodeEntries(bytes: Buffer): Iterable<ProducerEntry> {
  for (let at = ENTRIES_AT; at < bytes.length;) {
    const entry = new ProducerEntry(readInt64(bytes, at));
    for (; at < bytes.length && readInt64(bytes, at) === entry.producerId; at += ENTRY_BYTES)
      decodeEntry(bytes, at, entry);
    yield entry;
  }
}

function decodeEntry(bytes: Buffer, at: number, entry: ProducerEntry): void {
  entry.epoch = bytes.readInt16BE(at + 8);
  entry.coordinatorEpoch = bytes.readInt32BE(at + 34);
  entry.transactionStart = readInt64(bytes, at + 38);
  const lastOffset = readInt64(bytes, at + 14);
  const timestamp = readInt64(bytes, at + 26);
  if (lastOffset >= 0) entry.addBatch(bytes.readInt32BE(at + 10), lastOffset, bytes.readInt32BE(at + 22), timestamp);
  entry.lastTimestamp = timestamp;
}
