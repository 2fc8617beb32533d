/**
 * Where in a log delayed records wait. It keeps nothing for each record, only a summary for each stretch of the log that has
 * some. When the first of them is due, the leader reads the stretch again.
 */
import type { Offset, Timestamp } from '../../../common/base/units.ts';
import * as batch from '../../../common/records/batch.ts';
import { holdsCopies } from '../../../common/records/delivery-time.ts';
import { roundsIn } from './copies.ts';
import { forEachDelayed } from './delayed-records.ts';
import { type DeliveryProgress, isDelivered, type Round, withRound } from './delivery-progress.ts';
import { InflationBudget } from './inflation-budget.ts';

/** A summary of waiting records. It may include some that were delivered since the stretch was last read. */
export class Stretch {
  count = 0;
  firstOffset: Offset = Infinity;
  lastOffset: Offset = -1;
  /** The offset after the batch of the last record. */
  endOffset: Offset = -1;
  firstDueMs: Timestamp = Infinity;
  lastDueMs: Timestamp = -Infinity;
  /** How many bytes the index had seen before the stretch. */
  readonly position: number;

  constructor(position: number) {
    this.position = position;
  }

  add(offset: Offset, dueMs: Timestamp, batchEndOffset: Offset): void {
    this.count++;
    this.firstOffset = Math.min(this.firstOffset, offset);
    this.lastOffset = offset;
    this.endOffset = batchEndOffset;
    this.firstDueMs = Math.min(this.firstDueMs, dueMs);
    this.lastDueMs = Math.max(this.lastDueMs, dueMs);
  }

  absorb(next: Stretch): void {
    this.count += next.count;
    this.lastOffset = next.lastOffset;
    this.endOffset = next.endOffset;
    this.firstDueMs = Math.min(this.firstDueMs, next.firstDueMs);
    this.lastDueMs = Math.max(this.lastDueMs, next.lastDueMs);
  }
}

/** The delivery of one record reads this much, or its batch if that is larger. */
const MIN_STRETCH_BYTES = 16 * 1024;
/** About 3 MiB for a partition. Beyond it, neighbours are merged, and deliveries read more. */
export const MAX_STRETCHES = 16_384;

export class WaitingIndex {
  /** The index knows the batches below this offset. */
  endOffset: Offset = 0;
  #progress: DeliveryProgress = [];
  #stretches: Stretch[] = [];
  #position = 0;
  #stretchBytes = MIN_STRETCH_BYTES;
  #firstDueMs: Timestamp = Infinity;
  /** The start offset of the last `prune`; undefined if it has work to do in any case. */
  #prunedFor: Offset | undefined;

  get progress(): DeliveryProgress {
    return this.#progress;
  }

  /** In the order of their offsets. */
  get stretches(): readonly Stretch[] {
    return this.#stretches;
  }

  /** No record below this offset waits. */
  get firstOffset(): Offset {
    return this.#stretches[0]?.firstOffset ?? this.endOffset;
  }

  get count(): number {
    return this.#stretches.reduce((sum, { count }) => sum + count, 0);
  }

  /** Infinity if no record waits. It may be too early until `prune` is called. */
  get firstDueMs(): Timestamp {
    return this.#firstDueMs;
  }

  /** Takes the next committed batch. */
  addBatch(bytes: Buffer, at: number, budget = new InflationBudget()): void {
    const endOffset = batch.lastOffset(bytes, at) + 1;
    if (holdsCopies(bytes, at)) for (const round of roundsIn(bytes, at)) this.addRound(round);
    let stretch: Stretch | undefined;
    forEachDelayed(bytes, at, budget, ({ offset }, dueMs) => {
      stretch ??= this.#openStretch();
      stretch.add(offset, dueMs, endOffset);
      if (dueMs < this.#firstDueMs) this.#firstDueMs = dueMs;
    });
    this.#position += batch.batchBytes(bytes, at);
    this.endOffset = endOffset;
  }

  addRound(round: Round): void {
    const progress = withRound(this.#progress, round);
    if (progress !== this.#progress) this.#prunedFor = undefined;
    this.#progress = progress;
  }

  /** Call `prune` before the next batch. */
  replace(index: number, stretch: Stretch): void {
    this.#stretches[index] = stretch;
    this.#prunedFor = undefined;
  }

  /** Forgets the stretches whose records are all delivered or deleted. */
  prune(startOffset: Offset): void {
    if (this.#prunedFor === startOffset) return;
    this.#prunedFor = startOffset;
    const stretches = this.#stretches;
    let [kept, firstDueMs] = [0, Infinity];
    for (const stretch of stretches) {
      const { count, lastOffset, lastDueMs } = stretch;
      if (count === 0 || lastOffset < startOffset || isDelivered(this.#progress, lastOffset, lastDueMs)) continue;
      stretches[kept++] = stretch;
      firstDueMs = Math.min(firstDueMs, stretch.firstDueMs);
    }
    stretches.length = kept;
    this.#firstDueMs = firstDueMs;
    if (this.#stretches.length < MAX_STRETCHES / 4) this.#stretchBytes = MIN_STRETCH_BYTES;
  }

  #openStretch(): Stretch {
    const last = this.#stretches.at(-1);
    if (last !== undefined && this.#position - last.position < this.#stretchBytes) return last;
    if (this.#stretches.length >= MAX_STRETCHES) this.#coarsen();
    const stretch = new Stretch(this.#position);
    this.#stretches.push(stretch);
    return stretch;
  }

  #coarsen(): void {
    this.prune(0);
    while (this.#stretches.length > 0.75 * MAX_STRETCHES) {
      this.#stretchBytes *= 2;
      const merged: Stretch[] = [];
      for (const stretch of this.#stretches) {
        const last = merged.at(-1);
        if (last !== undefined && stretch.position - last.position < this.#stretchBytes) last.absorb(stretch);
        else merged.push(stretch);
      }
      this.#stretches = merged;
    }
  }
}
