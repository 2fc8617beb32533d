/**
 * Restores the last batches of each producer after a snapshot was loaded. Kafka's snapshot format has only the newest
 * batch of a producer, but a client may resend any of its last five. Without the other four a resent batch would be
 * OUT_OF_ORDER_SEQUENCE_NUMBER, and the producer would write its records again under another epoch. So they are read
 * from the batch headers before the snapshot's offset.
 */
import type { Offset, ProducerId } from '../../../common/base/units.ts';
import * as batch from '../../../common/records/batch.ts';
import { headerTimestamp } from '../../../common/records/max-timestamp.ts';
import { type AppendedBatch, MAX_BATCHES, type ProducerEntry, sequenceAfter } from '../producers/producer-entry.ts';
import { BatchCursor, nextBatch, nextBatchAsync } from '../segment/batch-cursor.ts';
import type { Segment } from '../segment/segment.ts';
import type { LogParts } from './log-parts.ts';

/** Enough for five batches of Kafka's default size from each of a dozen producers. */
const MAX_BYTES = 2 ** 20;
/** Limits the number of files that are opened when segments are small. */
const MAX_SEGMENTS = 8;
/** Longer than clients retry a batch. */
const MAX_AGE_MS = 15 * 60_000;

/** Synchronous, for truncation. `offset` is that of the snapshot that was loaded. */
export function restoreBatches(log: LogParts, offset: Offset): void {
  const search = searchBefore(log, offset);
  if (search === undefined) return;
  for (const { segment, cursor } of search.spans) {
    const file = segment.file.use();
    while (nextBatch(cursor, file) && search.add(cursor));
  }
  search.finish();
}

/** Like `restoreBatches`, but reads on the thread pool. For recovery. */
export async function restoreBatchesAsync(log: LogParts, offset: Offset): Promise<void> {
  const search = searchBefore(log, offset);
  if (search === undefined) return;
  for (const { segment, cursor } of search.spans) {
    const file = segment.borrow();
    try {
      while ((await nextBatchAsync(cursor, file)) && search.add(cursor));
    } finally {
      segment.file.giveBack();
    }
  }
  search.finish();
}

/** Undefined if no client can resend anything. */
function searchBefore({ segments, producers, clock, fileSystem }: LogParts, offset: Offset): BatchHistory | undefined {
  const last = segments.indexOf(offset - 1);
  const newest = segments.all[last];
  const mayLackBatches = producers.entries.values().some(({ batches }) => batches.length === 1);
  if (!mayLackBatches || newest === undefined) return undefined;
  if (clock.wallMs() - fileSystem.modifiedMs(newest.file.path) > MAX_AGE_MS) return undefined;
  const spans: Span[] = [];
  let left = MAX_BYTES;
  for (let index = last; index >= 0 && left > 0 && spans.length < MAX_SEGMENTS; index--) {
    const segment = segments.all[index]!;
    const from = left < segment.size ? segment.offsetIndex.boundaryAtMost(segment.size - left) : 0;
    spans.unshift({ segment, cursor: new BatchCursor({ from, to: segment.size, windowBytes: 2 ** 16 }) });
    left -= segment.size;
  }
  return new BatchHistory(producers.entries, spans, offset);
}

interface Span {
  readonly segment: Segment;
  readonly cursor: BatchCursor;
}

class BatchHistory {
  /** What to read, from the oldest segment to the newest. */
  readonly spans: readonly Span[];
  readonly #entries: ReadonlyMap<ProducerId, ProducerEntry>;
  readonly #batches = new Map<ProducerEntry, AppendedBatch[]>();
  readonly #upTo: Offset;
  #nextOffset: Offset = 0;

  constructor(entries: ReadonlyMap<ProducerId, ProducerEntry>, spans: readonly Span[], upTo: Offset) {
    this.spans = spans;
    this.#entries = entries;
    this.#upTo = upTo;
  }

  /** Adds the current batch. Returns false if there is nothing more to read. */
  add({ bytes, at }: BatchCursor): boolean {
    const lastOffset = batch.lastOffset(bytes, at);
    // A corrupt index may have led to bytes that are not a batch.
    if (batch.baseOffset(bytes, at) < this.#nextOffset || lastOffset >= this.#upTo) return false;
    this.#nextOffset = lastOffset + 1;
    const entry = this.#entries.get(batch.producerId(bytes, at));
    const firstSequence = batch.baseSequence(bytes, at);
    if (entry === undefined || firstSequence < 0 || batch.producerEpoch(bytes, at) !== entry.epoch) return true;
    const offsetDelta = batch.lastOffsetDelta(bytes, at);
    const timestamp = headerTimestamp(bytes, at);
    const appended = { lastSequence: sequenceAfter(firstSequence, offsetDelta), lastOffset, offsetDelta, timestamp };
    const earlier = this.#batches.get(entry);
    if (earlier === undefined) this.#batches.set(entry, [appended]);
    else if (earlier.push(appended) > MAX_BATCHES) earlier.shift();
    return true;
  }

  /** Adds the earlier batches to each producer if the newest one is the same as in the snapshot. */
  finish(): void {
    for (const [{ batches }, found] of this.#batches) {
      const newest = batches.at(-1);
      if (batches.length !== 1 || found.at(-1)!.lastOffset !== newest!.lastOffset) continue;
      batches.splice(0, 1, ...found.slice(0, -1), newest!);
    }
  }
}
