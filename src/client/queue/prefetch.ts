/**
 * How many jobs a worker takes beyond those that it can run at once. Short jobs would otherwise wait for a round trip each,
 * and long ones would wait in a busy worker while another is idle.
 */

/** The worker takes what it can start within this time. */
const HORIZON_MS = 25;
/** The weight of the latest job in the average duration. */
const WEIGHT = 1 / 16;

export class Prefetch {
  readonly #concurrency: number;
  readonly #maxJobs: number;
  #averageMs: number | undefined;
  #finishedNow = 0;
  #finishedBefore = 0;

  constructor(concurrency: number, maxJobs: number) {
    this.#concurrency = concurrency;
    this.#maxJobs = maxJobs;
  }

  /** At most as many as have finished lately, because the jobs after an idle time may be of another kind. */
  get jobs(): number {
    if (this.#averageMs === undefined) return 0;
    const startable = Math.floor((this.#concurrency * HORIZON_MS) / this.#averageMs);
    return Math.min(this.#maxJobs, this.#finishedNow + this.#finishedBefore, startable);
  }

  onFinished(durationMs: number): void {
    this.#averageMs = (this.#averageMs ?? durationMs) * (1 - WEIGHT) + durationMs * WEIGHT;
    this.#finishedNow++;
  }

  /** "Lately" is this period and the one before. */
  nextPeriod(): void {
    this.#finishedBefore = this.#finishedNow;
    this.#finishedNow = 0;
  }

  reset(): void {
    this.#finishedBefore = 0;
    this.#finishedNow = 0;
  }
}
