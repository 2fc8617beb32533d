/** An fsync on a cloud volume takes a few milliseconds, and one on a hard disk up to about 30. */
const SLOW_MS = 50;
const MIN_SLOW_DURATION_MS = 30_000;
const MIN_SLOW_COMMITS = 5;
/** After this long without a commit, nothing is known about the disk. */
const MAX_IDLE_MS = 60_000;

interface SlowCommits {
  readonly sinceMs: number;
  lastMs: number;
  count: number;
  totalMs: number;
}

/** How long the commits of a log directory wait for an fsync, of the journal or of their own log. */
export class FsyncWaits {
  count = 0;
  totalMs = 0;
  /** A single fast commit ends the run: a burst of load or a busy event loop delays only some of them. */
  #slow: SlowCommits | undefined;

  record(startMs: number, endMs: number): void {
    const waitMs = endMs - startMs;
    this.count++;
    this.totalMs += waitMs;
    if (waitMs < SLOW_MS) {
      this.#slow = undefined;
      return;
    }
    if (this.#slow === undefined || startMs - this.#slow.lastMs > MAX_IDLE_MS)
      this.#slow = { sinceMs: startMs, lastMs: endMs, count: 0, totalMs: 0 };
    this.#slow.lastMs = endMs;
    this.#slow.count++;
    this.#slow.totalMs += waitMs;
  }

  /** The average wait, if all recent commits were slow. */
  slowAverageMs(nowMs: number): number | undefined {
    if (this.#slow === undefined) return undefined;
    const { sinceMs, lastMs, count, totalMs } = this.#slow;
    const isSustained = count >= MIN_SLOW_COMMITS && lastMs - sinceMs >= MIN_SLOW_DURATION_MS;
    return isSustained && nowMs - lastMs <= MAX_IDLE_MS ? totalMs / count : undefined;
  }
}
