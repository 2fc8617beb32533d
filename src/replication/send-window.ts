/** A follower that has been idle may get this much at once. */
const MIN_WINDOW_BYTES = 256 * 1024;
const PERIOD_MS = 250;

/** A partition with no more than this to replicate need not wait for its turn. */
export const MAX_QUIET_PARTITION_BYTES = 64 * 1024;
/** The room for such partitions beside the window. */
export const MAX_QUIET_BYTES = 256 * 1024;

/**
 * How many bytes a leader may have on their way to a follower: a little more than the follower has taken in one period.
 * More would only queue before a slow link or disk, where the records of all other partitions wait behind them. As long as the
 * follower keeps up, the window doubles with each round trip.
 */
export class SendWindow {
  #period = 0;
  #currentBytes = 0;
  #previousBytes = 0;
  #lastDeliveryMs = 0;

  bytes(nowMs: number): number {
    this.#advance(nowMs);
    return MIN_WINDOW_BYTES + Math.max(this.#currentBytes, this.#previousBytes);
  }

  recordDelivery(bytes: number, nowMs: number): void {
    this.#advance(nowMs);
    // A delivery that took longer than a period counts with its share of one.
    this.#currentBytes += Math.floor((bytes * PERIOD_MS) / Math.max(PERIOD_MS, nowMs - this.#lastDeliveryMs));
    this.#lastDeliveryMs = nowMs;
  }

  #advance(nowMs: number): void {
    const period = Math.floor(nowMs / PERIOD_MS);
    if (period === this.#period) return;
    this.#previousBytes = period === this.#period + 1 ? this.#currentBytes : 0;
    this.#currentBytes = 0;
    this.#period = period;
  }
}
