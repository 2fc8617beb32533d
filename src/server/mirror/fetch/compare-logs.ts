/**
 * Compares a log with its mirror. Each side applies compaction and retention independently, so only records that both
 * still have are compared.
 */

import { isDeepStrictEqual } from 'node:util';
import type { Offset } from '../../../common/base/units.ts';
import * as batch from '../../../common/records/batch.ts';
import { replaceProducerId } from '../../../common/records/patch-batch.ts';
import { readRecords } from '../../../common/records/reader.ts';
import type { LogView, ReadBatches } from '../../backup/leader-log.ts';
import { movedProducerId } from '../../replication/restored-batches.ts';

/** A read always returns at least one batch, however small the limit. */
const ONE_BATCH = 1;

export interface LogPair {
  readonly source: Pick<LogView, 'read'>;
  readonly local: Pick<LogView, 'read'>;
}

/** The offset range [`from`, `to`). The comparison stops early after `maxBytes`. */
interface Window {
  readonly from: Offset;
  readonly to: Offset;
  readonly maxBytes?: number | undefined;
}

/** Controls the backward search in `commonEnd`. `maxBytes` applies to each window. */
export interface Search extends Window {
  readonly firstWidth: number;
  readonly growth: number;
  /** Stop at the first mismatch found. There may then be other mismatches below the returned offset. */
  readonly stopsAtDifference?: boolean;
}

/**
 * Returns the offset at which the logs diverge: the base offset of the first local batch that differs, or `to` if none
 * does.
 *
 * Searches backward in growing windows until a window has matching batches and no mismatch. That is enough, because
 * diverged logs never converge again. `lastMatch` is the source's last matching batch in that window. If it is absent,
 * a result of `to` only means that no mismatch was seen.
 */
export async function commonEnd(logs: LogPair, search: Search): Promise<{ end: Offset; lastMatch?: Buffer }> {
  let end = search.to;
  for (let to = end, width = search.firstWidth; to > search.from; width *= search.growth) {
    const from = Math.max(search.from, to - width);
    const window = { from, to, maxBytes: search.maxBytes };
    const { differsAt, lastMatch } = await compareLogs(logs, window, width === 1 ? ONE_BATCH : undefined);
    if (differsAt === undefined && lastMatch !== undefined) return { end, lastMatch };
    end = Math.min(end, differsAt ?? end);
    if (differsAt !== undefined && search.stopsAtDifference === true) break;
    to = Math.min(from, end);
  }
  return { end };
}

/**
 * Scans forward to the first mismatch. `batches` counts the matching batches, and `next` is the first offset not
 * compared.
 */
export async function compareLogs(
  logs: LogPair,
  { from, to, maxBytes = Infinity }: Window,
  readBytes?: number,
): Promise<{ differsAt?: Offset; batches: number; next: Offset; lastMatch?: Buffer | undefined }> {
  const source = new Cursor((offset) => logs.source.read(offset, readBytes));
  const local = new Cursor((offset) => logs.local.read(offset, readBytes));
  let batches = 0;
  let lastMatch: Buffer | undefined;
  let next = from;
  for (let bytes = 0; next < to && bytes < maxBytes;) {
    const ours = await local.seek(next);
    const theirs = ours && (await source.seek(next));
    if (ours === undefined || theirs === undefined) return { batches, next: to, lastMatch };
    bytes += Math.max(ours.length, theirs.length);
    const first = Math.max(batch.baseOffset(ours, 0), batch.baseOffset(theirs, 0));
    const last = Math.min(batch.lastOffset(ours, 0), batch.lastOffset(theirs, 0));
    const result = first <= last && first < to ? compareBatches(ours, theirs) : 'unknown';
    if (result === 'different') return { differsAt: batch.baseOffset(ours, 0), batches, next };
    if (result === 'equal') {
      batches++;
      lastMatch = theirs;
    }
    next = first > last ? first : Math.max(last + 1, emptyTo(ours), emptyTo(theirs));
  }
  return { batches, next: Math.min(next, to), lastMatch };
}

function emptyTo(bytes: Buffer): Offset {
  return batch.recordCount(bytes, 0) === 0 ? batch.lastOffset(bytes, 0) + 1 : 0;
}

type Comparison = 'equal' | 'different' | 'unknown';

/** Relies on compaction preserving a batch's base offset, last offset and producer ID. */
function compareBatches(ours: Buffer, theirs: Buffer): Comparison {
  const id = batch.producerId(ours, 0);
  const isAlike =
    batch.baseOffset(ours, 0) === batch.baseOffset(theirs, 0) &&
    batch.lastOffset(ours, 0) === batch.lastOffset(theirs, 0) &&
    movedProducerId(id) === movedProducerId(batch.producerId(theirs, 0));
  if (batch.recordCount(ours, 0) === 0 || batch.recordCount(theirs, 0) === 0) {
    // A batch emptied by compaction keeps its timestamp, whereas a batch that fills a gap has none.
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

  /** Returns the batch that contains `offset`, or else the next batch. */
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
