/**
 * Recent latencies in buckets whose width grows with the latency. Adjacent buckets differ by a fifth. Memory and the
 * time to record a latency are constant.
 */
const BUCKETS_PER_DOUBLING = 4;
const MIN_MS = 0.001;
/** Up to 17 minutes. */
const DOUBLINGS = 30;
const BUCKETS = DOUBLINGS * BUCKETS_PER_DOUBLING;
/** Quantiles cover the last one to two windows. */
const WINDOW_MS = 60_000;

export class LatencyHistogram {
  /** The number of latencies recorded since the start. */
  count = 0;
  /** Their sum. */
  sumMs = 0;
  #current = new Uint32Array(BUCKETS);
  #previous = new Uint32Array(BUCKETS);
  #windowStartMs = 0;
  /** The requests of one wake-up have the same latency. */
  #lastMs = 0;
  #lastBucket = 0;

  record(latencyMs: number, nowMs: number): void {
    if (nowMs - this.#windowStartMs >= WINDOW_MS) this.#startWindow(nowMs);
    if (latencyMs !== this.#lastMs) {
      const bucket = Math.floor(Math.log2(latencyMs / MIN_MS) * BUCKETS_PER_DOUBLING);
      this.#lastMs = latencyMs;
      this.#lastBucket = Math.max(0, Math.min(BUCKETS - 1, bucket));
    }
    this.#current[this.#lastBucket]!++;
    this.count++;
    this.sumMs += latencyMs;
  }

  #startWindow(nowMs: number): void {
    const isPreviousRecent = nowMs - this.#windowStartMs < 2 * WINDOW_MS;
    [this.#previous, this.#current] = [this.#current, this.#previous];
    this.#current.fill(0);
    if (!isPreviousRecent) this.#previous.fill(0);
    this.#windowStartMs = nowMs;
  }

  /** The quantiles of recent latencies in milliseconds, for `shares` such as 0.99. 0 if there are no latencies. */
  quantiles(shares: readonly number[], nowMs: number): number[] {
    if (nowMs - this.#windowStartMs >= WINDOW_MS) this.#startWindow(nowMs);
    let total = 0;
    for (let bucket = 0; bucket < BUCKETS; bucket++) total += this.#at(bucket);
    return shares.map((share) => {
      if (total === 0) return 0;
      let below = 0;
      for (let bucket = 0; bucket < BUCKETS; bucket++) {
        below += this.#at(bucket);
        if (below >= share * total) return MIN_MS * 2 ** ((bucket + 1) / BUCKETS_PER_DOUBLING);
      }
      return MIN_MS * 2 ** DOUBLINGS;
    });
  }

  #at(bucket: number): number {
    return this.#current[bucket]! + this.#previous[bucket]!;
  }
}
