/**
 * The average rate over the last windows, calculated like Kafka's `Rate`. After a pause, the missing windows count as empty. So a
 * client can use the quota of all windows at once.
 */
import { MAX_THROTTLE_MS, type QuotaWindows } from './quota-windows.ts';

interface Sample {
  readonly startMs: number;
  lastMs: number;
  amount: number;
}

export class WindowedRate {
  readonly #windows: QuotaWindows;
  /** The oldest comes first. Windows without use have none. */
  readonly #samples: Sample[] = [];

  constructor(windows: QuotaWindows) {
    this.#windows = windows;
  }

  /** A negative amount takes back an earlier one. */
  add(amount: number, nowMs: number): void {
    const latest = this.#samples.at(-1);
    if (latest === undefined || nowMs - latest.startMs >= this.#windows.sizeMs) {
      this.#samples.push({ startMs: nowMs, lastMs: nowMs, amount });
      this.#removeOld(nowMs);
    } else {
      latest.amount += amount;
      latest.lastMs = nowMs;
    }
  }

  /** How long the client must pause until its average rate is at the limit. 0 if it is not above it. */
  throttleMs(limitPerSecond: number, nowMs: number): number {
    this.#removeOld(nowMs);
    let total = 0;
    for (const { amount } of this.#samples) total += amount;
    const spanMs = this.#spanMs(nowMs);
    const rate = (total * 1000) / spanMs;
    if (rate <= limitPerSecond) return 0;
    return Math.min(MAX_THROTTLE_MS, Math.round(((rate - limitPerSecond) / limitPerSecond) * spanMs));
  }

  /** All complete windows, and the part of the current one that has passed. */
  #spanMs(nowMs: number): number {
    const { count, sizeMs } = this.#windows;
    const elapsedMs = nowMs - (this.#samples[0]?.startMs ?? nowMs);
    const missing = Math.max(0, count - 1 - Math.floor(elapsedMs / sizeMs));
    return Math.max(1, elapsedMs + missing * sizeMs);
  }

  #removeOld(nowMs: number): void {
    const { count, sizeMs } = this.#windows;
    while (this.#samples.length > 0 && nowMs - this.#samples[0]!.lastMs >= count * sizeMs) this.#samples.shift();
  }
}
