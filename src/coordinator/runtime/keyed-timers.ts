import type { Clock, Timer } from '../../base/clock.ts';
import type { CoordinatorResult, ShardTimers } from './shard-state.ts';

/** The timers of one shard by key. `run` executes the operation of an expired timer as a request of the shard. */
export class KeyedTimers<Rec> implements ShardTimers<Rec> {
  readonly #clock: Clock;
  readonly #run: (operation: () => CoordinatorResult<unknown, Rec>) => void;
  readonly #timers = new Map<string, Timer>();

  constructor(clock: Clock, run: (operation: () => CoordinatorResult<unknown, Rec>) => void) {
    this.#clock = clock;
    this.#run = run;
  }

  get size(): number {
    return this.#timers.size;
  }

  schedule(key: string, delayMs: number, operation: () => CoordinatorResult<unknown, Rec>): void {
    this.#timers.get(key)?.cancel();
    const timer = this.#clock.after(delayMs, () => {
      // The timer may have been replaced in the same event-loop turn in which it expired.
      if (this.#timers.get(key) !== timer) return;
      this.#timers.delete(key);
      this.#run(operation);
    });
    this.#timers.set(key, timer);
  }

  cancel(key: string): void {
    this.#timers.get(key)?.cancel();
    this.#timers.delete(key);
  }

  has(key: string): boolean {
    return this.#timers.has(key);
  }

  cancelAll(): void {
    for (const timer of this.#timers.values()) timer.cancel();
    this.#timers.clear();
  }
}
