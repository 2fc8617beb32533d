/** Joins the batches of one partition in a fetch response, for programs that expect one batch per response. */
import type { LeaderEpoch, Offset, TopicPartition } from '../../common/base/units.ts';
import * as batch from '../../common/records/batch.ts';
import { type ConsumedRecord, FetchedBatch, type FetchedBytes, type SplitFetch } from './fetched-batch.ts';

/** Limits the memory for the records of a joined batch, whose size is unknown before decompression. */
const MAX_COMPRESSED_PARTS = 64;

interface Span {
  readonly first: Offset;
  readonly last: Offset;
  readonly epoch: LeaderEpoch;
}

/**
 * Consecutive batches. Its offsets include the transaction markers and aborted records around them, so it may have no
 * records. Read it with `records`, not with `cursor`.
 */
export class JoinedBatch extends FetchedBatch {
  readonly parts: readonly FetchedBatch[];
  readonly #source: TopicPartition & FetchedBytes;
  readonly #span: Span;

  constructor(source: TopicPartition & FetchedBytes, parts: readonly FetchedBatch[], span: Span) {
    // Without parts it still takes space in the buffer, so that its offsets do not count as delivered too early.
    const byteLength = parts.reduce((sum, part) => sum + part.byteLength, batch.BATCH_HEADER_BYTES);
    super(source, 0, byteLength, { from: span.first, before: span.last + 1 });
    this.parts = parts;
    this.#source = source;
    this.#span = span;
  }

  override get baseOffset(): Offset {
    return this.#span.first;
  }

  override get lastOffset(): Offset {
    return this.#span.last;
  }

  override get leaderEpoch(): LeaderEpoch {
    return this.#span.epoch;
  }

  override isIntact(): boolean {
    return this.parts.every((part) => part.isIntact());
  }

  override from(offset: Offset): JoinedBatch {
    const parts = this.parts.filter(({ lastOffset }) => lastOffset >= offset).map((part) => part.from(offset));
    return new JoinedBatch(this.#source, parts, { ...this.#span, first: Math.max(offset, this.#span.first) });
  }

  withParts(parts: readonly FetchedBatch[]): JoinedBatch {
    return new JoinedBatch(this.#source, parts, this.#span);
  }

  override *records(): Generator<ConsumedRecord, void, void> {
    for (const part of this.parts) yield* part.records();
  }
}

/** Batches that cover all offsets of the response from `from` on. */
export function joinBatches(source: TopicPartition & FetchedBytes, split: SplitFetch, from: Offset): JoinedBatch[] {
  if (split.next <= from || split.epoch === undefined) return [];
  const joined: JoinedBatch[] = [];
  let first = Math.max(from, batch.baseOffset(source.bytes, 0));
  let parts: FetchedBatch[] = [];
  let compressedParts = 0;
  for (const part of split.batches) {
    if (part.codec !== 0 && ++compressedParts > MAX_COMPRESSED_PARTS) {
      joined.push(
        new JoinedBatch(source, parts, { first, last: part.baseOffset - 1, epoch: parts.at(-1)!.leaderEpoch }),
      );
      [first, parts, compressedParts] = [part.baseOffset, [], 1];
    }
    parts.push(part);
  }
  return [...joined, new JoinedBatch(source, parts, { first, last: split.next - 1, epoch: split.epoch })];
}
