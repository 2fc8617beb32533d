import type { Clock } from '../../base/clock.ts';

/** Takes a few milliseconds, even before the code is optimized. */
export const RECORDS_PER_TURN = 200;

/**
 * Limits the records that all loading shards of a coordinator replay in one turn of the event loop. After a failover, a broker loads
 * many shards just when producers wait for it, and a write with acks=all needs several turns.
 */
export class ReplayBudget {
  readonly #clock: Clock;
  #used = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Counts a record. Returns false if it has to wait for the next turn. */
  take(): boolean {
    if (this.#used === RECORDS_PER_TURN) return false;
    if (this.#used++ === 0) this.#clock.afterTurn(() => this.#refill());
    return true;
  }

  #refill(): void {
    this.#used = 0;
  }

  /** Resolves when the events that are ready have been handled. */
  nextTurn(): Promise<void> {
    return new Promise((resolve) => this.#clock.afterTurn(resolve));
  }
}
