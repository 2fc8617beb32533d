/** Compares a log with its copy. Each side compacts and deletes by itself, so only what both still have can differ. */
import { isDeepStrictEqual } from 'node:util';
import type { Offset } from '../../../common/base/units.ts';
import * as batch from '../../../common/records/batch.ts';
import { replaceProducerId } from '../../../common/records/patch-batch.ts';
import { readRecords } from '../../../common/records/reader.ts';
import { movedProducerId } from '../../replication/restored-batches.ts';
import type { BatchesOf, CompareLogs, ReadBatches } from '../parts.ts';
import { LeaderLog } from '../../backup/leader-log.ts';

/** `onMatch` gets each batch of the source that the local log has too. */
export async function compareLogs(
  logs: Parameters<CompareLogs>[0],
  { from, to, maxBytes }: Parameters<CompareLogs>[1],
  onMatch?: (sourceBatch: Buffer) => void,
): ReturnType<CompareLogs> {
  const source = new Cursor(logs.source);
  const local = new Cursor(logs.local);
  let batches = 0;
  let next = from;
  for (let bytes = 0; next < to && bytes < maxBytes; ) {
    const ours = await local.seek(next);
    const theirs = ours && (await source.seek(next));
    if (ours === undefined || theirs === undefined) return { differsAt: undefined, batches, next: to };
    bytes += Math.max(ours.length, theirs.length);
    const first = Math.max(batch.baseOffset(ours, 0), batch.baseOffset(theirs, 0));
    const last = Math.min(batch.lastOffset(ours, 0), batch.lastOffset(theirs, 0));
    const result = first <= last && first < to ? compareBatches(ours, theirs) : 'unknown';
    if (result === 'different') return { differsAt: batch.baseOffset(ours, 0), batches, next };
    if (result === 'equal') {
      batches++;
      onMatch?.(theirs);
    }
    next = first > last ? first : Math.max(last + 1, emptyTo(ours), emptyTo(theirs));
  }
  return { differsAt: undefined, batches, next: Math.min(next, to) };
}

/** Reads from whichever broker leads the partition, with retries. */
export const batchesOf: BatchesOf =
  (cluster, { topic, partition }, signal) =>
  (offset) =>
    cluster.retrying({ signal, onFailure: () => cluster.forgetTopic(topic) }, async () => {
      const { leader, leaderEpoch } = await cluster.leader(topic, partition, signal);
      const { id: topicId } = await cluster.topic(topic, { signal });
      return new LeaderLog(await cluster.connection(leader), { topic, topicId, partition, leaderEpoch }).read(offset);
    });

function emptyTo(bytes: Buffer): Offset {
  return batch.recordCount(bytes, 0) === 0 ? batch.lastOffset(bytes, 0) + 1 : 0;
}

type Comparison = 'equal' | 'different' | 'unknown';

/** Compaction keeps the first and last offset of a batch, and its producer. */
function compareBatches(ours: Buffer, theirs: Buffer): Comparison {
  const id = batch.producerId(ours, 0);
  const isAlike =
    batch.baseOffset(ours, 0) === batch.baseOffset(theirs, 0) &&
    batch.lastOffset(ours, 0) === batch.lastOffset(theirs, 0) &&
    movedProducerId(id) === movedProducerId(batch.producerId(theirs, 0));
  if (batch.recordCount(ours, 0) === 0 || batch.recordCount(theirs, 0) === 0) {
    // An emptied batch keeps its timestamp. One that fills a gap has none.
    const timestamp = batch.maxTimestamp(ours, 0);
    return isAlike && timestamp > 0 && timestamp === batch.maxTimestamp(theirs, 0) ? 'equal' : 'unknown';
  }
  if (!isAlike) return 'different';
  const header = Buffer.from(theirs.subarray(0, batch.BATCH_HEADER_BYTES));
  replaceProducerId(header, 0, id);
  return batch.storedCrc(header, 0) === batch.storedCrc(ours, 0) ? 'equal' : compareRecords(ours, theirs);
}

function compareRecords(ours: Buffer, theirs: Buffer): Comparison {
  const others = readRecords(theirs, 0);
  let other = others.next();
  let result: Comparison = 'unknown';
  for (const record of readRecords(ours, 0)) {
    while (!other.done && other.value.offset < record.offset) other = others.next();
    if (other.done) break;
    if (other.value.offset > record.offset) continue;
    if (!isDeepStrictEqual(record, other.value)) return 'different';
    result = 'equal';
  }
  return result;
}

class Cursor {
  readonly #read: ReadBatches;
  #bytes: Buffer = Buffer.alloc(0);
  #at = 0;

  constructor(read: ReadBatches) {
    this.#read = read;
  }

  /** The batch that has `offset`, or the next one. */
  async seek(offset: Offset): Promise<Buffer | undefined> {
    const found = this.#find(offset);
    if (found !== undefined) return found;
    this.#bytes = await this.#read(offset);
    this.#at = 0;
    return this.#find(offset);
  }

  #find(offset: Offset): Buffer | undefined {
    while (this.#at < this.#bytes.length) {
      const end = this.#at + batch.batchBytes(this.#bytes, this.#at);
      if (batch.lastOffset(this.#bytes, this.#at) >= offset) return this.#bytes.subarray(this.#at, end);
      this.#at = end;
    }
    return undefined;
  }
}
