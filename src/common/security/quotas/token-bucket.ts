/** Kafka's `TokenBucket` for the controller mutation quota. It starts full, and a mutation may take it below zero. */
import { MAX_THROTTLE_MS, type QuotaWindows } from './quota-windows.ts';

export class TokenBucket {
  readonly #windows: QuotaWindows;
  #tokens = Number.POSITIVE_INFINITY;
  #updatedMs = 0;

  constructor(windows: QuotaWindows) {
    this.#windows = windows;
  }

  take(tokens: number, limitPerSecond: number, nowMs: number): void {
    this.#refill(limitPerSecond, nowMs);
    this.#tokens -= tokens;
  }

  /** The time until the bucket has refilled to zero tokens; 0 if it is not below zero. */
  throttleMs(limitPerSecond: number, nowMs: number): number {
    this.#refill(limitPerSecond, nowMs);
    if (this.#tokens >= 0) return 0;
    return Math.min(MAX_THROTTLE_MS, Math.round((-this.#tokens / limitPerSecond) * 1000));
  }

  #refill(limitPerSecond: number, nowMs: number): void {
    const { count, sizeMs } = this.#windows;
    const capacity = ((count * sizeMs) / 1000) * limitPerSecond;
    this.#tokens = Math.min(capacity, this.#tokens + ((nowMs - this.#updatedMs) / 1000) * limitPerSecond);
    this.#updatedMs = nowMs;
  }
}
