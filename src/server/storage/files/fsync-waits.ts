/** An fsync on a cloud volume takes a few milliseconds, and one on a hard disk up to about 30. */
const SLOW_MS = 50;
/** A burst of load or a busy event loop delays only some commits, and a throttled volume lets a few through. */
const MIN_SLOW_SHARE = 0.8;
const WINDOW_MS = 10_000;
const MIN_SLOW_WINDOWS = 3;
/** After this long without a commit, nothing is known about the disk. */
const MAX_IDLE_MS = 60_000;

const windowFrom = (startMs: number) => ({ startMs, count: 0, slowCount: 0, totalMs: 0 });

/** How long the commits of a log directory wait for an fsync, of the journal or of their own log. */
export class FsyncWaits {
  count = 0;
  totalMs = 0;
  #lastMs = Number.NEGATIVE_INFINITY;
  #window = windowFrom(0);
  /** The number of consecutive slow windows, and the average wait in the last one. */
  #slowWindows = 0;
  #averageMs = 0;

  record(startMs: number, endMs: number): void {
    if (startMs - this.#lastMs > MAX_IDLE_MS) {
      this.#window = windowFrom(startMs);
      this.#slowWindows = 0;
    }
    const waitMs = endMs - startMs;
    this.#lastMs = endMs;
    this.count++;
    this.totalMs += waitMs;
    const window = this.#window;
    window.count++;
    window.totalMs += waitMs;
    if (waitMs >= SLOW_MS) window.slowCount++;
    if (endMs - window.startMs < WINDOW_MS) return;
    this.#slowWindows = window.slowCount >= MIN_SLOW_SHARE * window.count ? this.#slowWindows + 1 : 0;
    this.#averageMs = window.totalMs / window.count;
    this.#window = windowFrom(endMs);
  }

  /** The recent average wait, if nearly all commits have been slow for a while. */
  slowAverageMs(nowMs: number): number | undefined {
    const isSlow = this.#slowWindows >= MIN_SLOW_WINDOWS && nowMs - this.#lastMs <= MAX_IDLE_MS;
    return isSlow ? this.#averageMs : undefined;
  }
}
