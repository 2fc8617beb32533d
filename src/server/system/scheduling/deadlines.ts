/**
 * Tracks the timeouts of waiting requests with a single timer. Almost every request completes long before its timeout,
 * and a timer per request would cost more than the request itself.
 */
import type { Clock, Timer } from '../../../common/base/clock.ts';
import { IoBatch } from '../../../common/base/scheduling/io-batch.ts';

/** Each expiry scans all waits, so scans are at least this far apart. */
const MIN_INTERVAL_MS = 1;
export const NO_DEADLINE = -1;

export interface Expiring {
  /** Belongs to `Deadlines`. Begins as NO_DEADLINE. */
  deadlineIndex: number;
  /** Called at most once for each `add`. */
  expire(): void;
}

export class Deadlines {
  readonly #clock: Clock;
  readonly #ioBatch: IoBatch;
  readonly #waits: (Expiring | undefined)[] = [];
  readonly #timesMs: number[] = [];
  #count = 0;
  #timer: Timer | undefined;
  #timerMs = Number.POSITIVE_INFINITY;

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#ioBatch = IoBatch.of(clock);
  }

  addAfter(wait: Expiring, timeoutMs: number): void {
    this.add(wait, this.#ioBatch.monotonicMs() + timeoutMs);
  }

  /** `atMs` is on the monotonic clock. The timer does not keep the process alive: the request's connection does. */
  add(wait: Expiring, atMs: number): void {
    wait.deadlineIndex = this.#count;
    this.#waits[this.#count] = wait;
    this.#timesMs[this.#count++] = atMs;
    if (atMs < this.#timerMs) this.#startTimer(atMs);
  }

  /** Has no effect if the wait has expired or was removed. */
  remove(wait: Expiring): void {
    const index = wait.deadlineIndex;
    if (index === NO_DEADLINE) return;
    const last = this.#waits[--this.#count]!;
    this.#waits[index] = last;
    this.#timesMs[index] = this.#timesMs[this.#count]!;
    this.#waits[this.#count] = undefined;
    last.deadlineIndex = index;
    wait.deadlineIndex = NO_DEADLINE;
  }

  #startTimer(atMs: number): void {
    this.#timer?.cancel();
    this.#timerMs = atMs;
    this.#timer = this.#clock.after(atMs - this.#clock.monotonicMs(), this.#expire, { keepsProcessAlive: false });
  }

  readonly #expire = (): void => {
    // A system timer can fire a fraction of a millisecond early.
    const nowMs = Math.max(this.#clock.monotonicMs(), this.#timerMs);
    const due: Expiring[] = [];
    let nextMs = Number.POSITIVE_INFINITY;
    for (let index = 0; index < this.#count; index++) {
      const atMs = this.#timesMs[index]!;
      if (atMs <= nowMs) due.push(this.#waits[index]!);
      else nextMs = Math.min(nextMs, atMs);
    }
    this.#timerMs = Number.POSITIVE_INFINITY;
    if (due.length < this.#count) this.#startTimer(Math.max(nextMs, nowMs + MIN_INTERVAL_MS));
    for (const wait of due) {
      // Expiring one wait can complete another, whose owner may then reuse it.
      if (wait.deadlineIndex === NO_DEADLINE || this.#timesMs[wait.deadlineIndex]! > nowMs) continue;
      this.remove(wait);
      wait.expire();
    }
  };
}
