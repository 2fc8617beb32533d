/**
 * Recognizes a plain topic that was a queue by the facts in its log. The fact that finished a group's last job lies just before
 * the group's start offset, or after it.
 */
import type { Offset } from '../../base/units.ts';
import * as batch from '../../records/batch.ts';
import type { Partition } from '../../replication/partition.ts';
import { ReadBatches } from './read-batches.ts';

/** Needs only the header. The other control batches of a topic are transaction markers. */
export function holdsFacts(bytes: Buffer, at: number): boolean {
  const attributes = batch.attributes(bytes, at);
  return batch.isControl(attributes) && !batch.isTransactional(attributes);
}

/** Whether the batch before `offset` has facts. False if it cannot be read from the local disk. */
export async function followsFacts(source: Partition, offset: Offset): Promise<boolean> {
  if (offset <= source.log.localStartOffset) return false;
  let batches: ReadBatches | undefined;
  try {
    await source.load(offset - 1);
    const read = source.readRecords(offset - 1, { maxBytes: 1, minOneBatch: true, upTo: source.highWatermark }, false);
    if (!read.ok || read.region === undefined) return false;
    batches = new ReadBatches(read.region);
    return batches.next() && holdsFacts(batches.bytes, batches.at);
  } catch {
    // The reads of the group report a log that fails.
    return false;
  } finally {
    batches?.release();
  }
}
