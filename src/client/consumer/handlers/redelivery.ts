import type { LeaderEpoch, Offset } from '../../../common/base/units.ts';
import type { Uuid } from '../../../common/base/uuid.ts';
import type { InProgress } from '../assignment/assigned-partition.ts';
import type { Failures } from './handler-state.ts';

/** A poison record in a handler's buffer fails every later flush, which would dead-letter the rest of the topic. */
export const MAX_DELIVERIES_WITH_DEAD_LETTERS = 100;
export const MAX_DEAD_LETTERS = 10_000;
/** A handler that fails somewhere between any two of its transactions would never commit. */
export const MAX_FUTILE_DELIVERIES = 10;
const MAX_FAILED_RECORDS = 1000;
/** Only a transaction removes boundaries, and some handlers have none. */
const MAX_BOUNDARIES = 50_000;

interface RetriedCall extends Pick<InProgress, 'assigned' | 'first' | 'next'> {
  readonly error: unknown;
}

/** The progress that a handler loop keeps when it rewinds a partition: splits, retry counts, and which records to skip. */
export class Redelivery {
  /** No call of a batch handler spans one of these offsets. */
  readonly boundaries = new Set<Offset>();
  /** These distinguish a record from one that has replaced it after a log truncation, or in a recreated topic. */
  readonly #deadLetters = new Map<Offset, { readonly leaderEpoch: LeaderEpoch; readonly topicId: Uuid }>();
  readonly #failures = new Map<Offset, Failures>();
  #lastBoundary: Offset = -1;
  /** How many deliveries have added a dead letter since the partition's last committed transaction. */
  #deliveriesWithDeadLetters = 0;
  #hasNewDeadLetter = false;
  #lastRetried: RetriedCall | undefined;
  /** Whether this delivery has retried other records than the retry before. */
  #hasRetriedAnother = false;
  /** The futile deliveries that began at the offset `from`. */
  #futile = { from: -1, count: 0 };

  get lastRetriedError(): unknown {
    return this.#lastRetried?.error;
  }

  /** False once the partition has passed every failure. Restoring splits decodes a batch again, so later batches skip it. */
  hasBoundaryAfter(offset: Offset): boolean {
    return offset < this.#lastBoundary;
  }

  addBoundaries(offsets: readonly Offset[]): void {
    if (this.boundaries.size >= MAX_BOUNDARIES) return;
    for (const offset of offsets) this.boundaries.add(offset);
    this.#lastBoundary = offsets.reduce((last, offset) => Math.max(last, offset), this.#lastBoundary);
  }

  /** Returns false once a limit is reached, beyond which redeliveries may never get past the dead letters. */
  addDeadLetter({ assigned, first, leaderEpoch }: InProgress): boolean {
    if (this.#deadLetters.size >= MAX_DEAD_LETTERS) return false;
    this.#deadLetters.set(first, { leaderEpoch, topicId: assigned.topicId });
    this.boundaries.add(first).add(first + 1);
    this.#lastBoundary = Math.max(this.#lastBoundary, first + 1);
    if (!this.#hasNewDeadLetter) this.#deliveriesWithDeadLetters++;
    this.#hasNewDeadLetter = true;
    return this.#deliveriesWithDeadLetters < MAX_DELIVERIES_WITH_DEAD_LETTERS;
  }

  isDeadLetter({ assigned, first, leaderEpoch }: InProgress): boolean {
    const known = this.#deadLetters.get(first);
    return known?.leaderEpoch === leaderEpoch && known.topicId === assigned.topicId;
  }

  keepFailures(offset: Offset, failures: Failures): void {
    if (this.#failures.size >= MAX_FAILED_RECORDS) this.#failures.delete(this.#failures.keys().next().value!);
    this.#failures.set(offset, failures);
  }

  /** A batch may be redelivered with other bounds. */
  takeFailures({ first, next }: InProgress): Failures | undefined {
    for (const [offset, failures] of this.#failures)
      if (offset >= first && offset < next && this.#failures.delete(offset)) return failures;
    return undefined;
  }

  /** A call is retried in place, after its failure has dropped the earlier records of this partition. */
  onRetry({ assigned, first, next }: InProgress, error: unknown): void {
    const last = this.#lastRetried;
    this.#hasRetriedAnother ||= last?.assigned !== assigned || next <= last.first || first >= last.next;
    this.#lastRetried = { assigned, first, next, error };
  }

  /**
   * Counts a delivery that ends because a transaction covers dropped records, and returns false at the limit. One record that
   * keeps failing has its own retries, and a dead letter is progress, so neither counts.
   */
  addFutileDelivery(from: Offset): boolean {
    if (this.#futile.from !== from) this.#futile = { from, count: 0 };
    if (!this.#hasRetriedAnother || this.#hasNewDeadLetter) return true;
    if (++this.#futile.count < MAX_FUTILE_DELIVERIES) return true;
    this.#futile.count = 0;
    return false;
  }

  onRewind(): void {
    this.#hasRetriedAnother = false;
    this.#hasNewDeadLetter = false;
  }

  onTransactionCommitted(offset: Offset): void {
    this.#deliveriesWithDeadLetters = 0;
    this.#hasNewDeadLetter = false;
    for (const each of this.#failures.keys()) if (each < offset) this.#failures.delete(each);
    for (const each of this.boundaries) if (each <= offset) this.boundaries.delete(each);
    for (const each of this.#deadLetters.keys()) if (each < offset) this.#deadLetters.delete(each);
  }
}
