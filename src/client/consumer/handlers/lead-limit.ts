/**
 * Limits how far other keys can get ahead of a hot key. Before a partition is revoked, every record that a later record
 * has overtaken must run, and records with the same key run sequentially. A partition therefore stops delivering while
 * any of its keys would take too long to catch up.
 */

import type { HandledRecord, HandledRecords } from './handled-records.ts';

/** The maximum time that waiting records may add to a rebalance or `close`. */
const MAX_CATCH_UP_MS = 3000;
/** The assumed duration of a record until the first handler finishes. */
const UNKNOWN_DURATION_MS = 1000;
/** The minimum assumed duration until the key queue's first record finishes, because a hot key may also be slow. */
const MIN_NEW_KEY_QUEUE_DURATION_MS = 200;
/**
 * The minimum assumed duration, because a fast key may slow down or start failing after its records have been
 * overtaken.
 */
const MIN_DURATION_MS = 100;
const WEIGHT_OF_NEWEST = 1 / 8;

export interface MeasuredKeyQueue {
  readonly waiting: readonly { readonly handled: HandledRecord }[];
  /** The recent time for one of its records, with retries. */
  durationMs: number | undefined;
}

export class LeadLimit {
  readonly #handled: HandledRecords;
  /** Per-key queues that are too far behind, each with its last waiting record. That partition delivers nothing later until the queue catches up. */
  readonly #holding = new Map<MeasuredKeyQueue, HandledRecord>();
  #durationMs: number | undefined;

  constructor(handled: HandledRecords) {
    this.#handled = handled;
  }

  /** Call when the waiting records of a key queue have changed. */
  check(queue: MeasuredKeyQueue): void {
    const isBehind = queue.waiting.length * this.#expectedMs(queue) > MAX_CATCH_UP_MS;
    const holder = isBehind ? queue.waiting.at(-1)!.handled : undefined;
    const former = this.#holding.get(queue);
    if (holder === former) return;
    if (holder === undefined) this.#holding.delete(queue);
    else {
      this.#holding.set(queue, holder);
      this.#handled.changeHolds(holder, 1);
    }
    if (former !== undefined) this.#handled.changeHolds(former, -1);
  }

  onFinished(queue: MeasuredKeyQueue, durationMs: number): void {
    queue.durationMs = movingAverage(queue.durationMs, durationMs);
    this.#durationMs = movingAverage(this.#durationMs, durationMs);
    for (const each of this.#holding.keys()) this.check(each);
  }

  #expectedMs({ durationMs = MIN_NEW_KEY_QUEUE_DURATION_MS }: MeasuredKeyQueue): number {
    return Math.max(MIN_DURATION_MS, durationMs, this.#durationMs ?? UNKNOWN_DURATION_MS);
  }
}

function movingAverage(average: number | undefined, newest: number): number {
  return average === undefined ? newest : average + (newest - average) * WEIGHT_OF_NEWEST;
}
