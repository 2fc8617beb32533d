import type { Clock } from '../../../common/base/clock.ts';
import { Sleeper } from '../../../common/base/scheduling/waiting.ts';

/** Not every reason to cancel a retry is announced through `wakeAll`. */
const MAX_SLEEP_MS = 1000;
const PROBE_INTERVAL_MS = 1000;
/** This many transient failures without a success in between count as an outage. */
const OUTAGE_FAILURES = 5;
/** Longer than a rebalance, after which the retries of an outage continue. */
const MAX_GAP_MS = 60_000;

/**
 * Decides when failed handler calls are retried. Each retry waits for its own backoff. During an outage, it also acts as a
 * circuit breaker: retries of transient failures queue up, and one per interval probes the dependency, whatever the
 * concurrency. Any success releases the queue.
 */
export class RetryScheduler {
  readonly #clock: Clock;
  readonly #probeIntervalMs: number;
  readonly #sleepers = new Set<Sleeper>();
  /** Retries whose backoff is over, oldest first. */
  readonly #probes = new Set<Sleeper>();
  #failures = 0;
  #failingSinceMs = 0;
  #lastWaitEndedMs = 0;
  #nextProbeAtMs = 0;

  constructor(clock: Clock, maxBackoffMs: number) {
    this.#clock = clock;
    this.#probeIntervalMs = Math.min(PROBE_INTERVAL_MS, maxBackoffMs);
  }

  #isOutage(): boolean {
    return this.#failures >= OUTAGE_FAILURES;
  }

  /** Whether a call has succeeded since the last transient failure. */
  get hasRecovered(): boolean {
    return this.#failures === 0;
  }

  get hasWaiting(): boolean {
    return this.#sleepers.size > 0;
  }

  /** Returns when the failures began. That survives a rebalance or seek, which replaces the failing task. */
  onTransientFailure(startedMs: number): number {
    // If the failing records were skipped or moved to another member, no success has ended their outage.
    if (!this.hasWaiting && startedMs - this.#lastWaitEndedMs > MAX_GAP_MS) this.#failures = 0;
    if (this.#failures++ === 0) this.#failingSinceMs = this.#clock.monotonicMs();
    return this.#failingSinceMs;
  }

  /** Returns true if this ends an outage. */
  onSuccess(): boolean {
    const wasOutage = this.#isOutage();
    this.#failures = 0;
    if (wasOutage) this.wakeAll();
    return wasOutage;
  }

  wakeAll(): void {
    for (const each of this.#sleepers) each.wake();
  }

  /** Resolves with true when the retry is due, or with false once `mayRetry` returns false. */
  async wait(retryAtMs: number, isTransient: boolean, mayRetry: () => boolean): Promise<boolean> {
    const sleeper = new Sleeper();
    this.#sleepers.add(sleeper);
    try {
      // Even a backoff of 0 lets timers and I/O run.
      for (let leftMs = retryAtMs - this.#clock.monotonicMs(); mayRetry();) {
        await sleeper.sleep(this.#clock, Math.max(0, Math.min(Math.ceil(leftMs), MAX_SLEEP_MS)));
        leftMs = retryAtMs - this.#clock.monotonicMs();
        if (leftMs <= 0 && isTransient && this.#isOutage()) leftMs = this.#claimProbe(sleeper);
        if (leftMs <= 0) return mayRetry();
      }
      return false;
    } finally {
      this.#sleepers.delete(sleeper);
      this.#lastWaitEndedMs = this.#clock.monotonicMs();
      if (this.#probes.delete(sleeper)) this.#nextProbe()?.wake();
    }
  }

  #nextProbe(): Sleeper | undefined {
    return this.#probes.values().next().value;
  }

  /** Returns how long the retry still has to wait. */
  #claimProbe(sleeper: Sleeper): number {
    this.#probes.add(sleeper);
    if (this.#nextProbe() !== sleeper) return Infinity;
    const nowMs = this.#clock.monotonicMs();
    if (nowMs < this.#nextProbeAtMs) return this.#nextProbeAtMs - nowMs;
    this.#nextProbeAtMs = nowMs + this.#probeIntervalMs;
    return 0;
  }
}
