/**
 * Lets the broker's own records share the next fsync of a producer that awaits each acknowledgment. In a queue, the fsync of a job
 * delivers it, which appends its lock just before the next job arrives. That job would wait for the lock's fsync and then for its own.
 */
import type { Clock } from '../../../common/base/clock.ts';

/** The resolution of timers. On a disk that is faster than this, waiting could cost more than it saves. */
const MIN_LINGER_MS = 1;
const MAX_LINGER_MS = 5;
const LINGER_SHARE_OF_FLUSH = 0.25;

export class FlushLinger {
  readonly #clock: Clock;
  #hasProducer = false;
  /** When the last flush acknowledged a producer, if that flush was slow. */
  #acknowledgedMs = Number.NEGATIVE_INFINITY;
  #lingerMs = MIN_LINGER_MS;
  #isBackToBack = false;
  #endWait: (() => void) | undefined;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** A producer's records are written, and need the next flush. */
  noteProducer(): void {
    if (this.#hasProducer) return;
    this.#hasProducer = true;
    this.#isBackToBack = this.#isJustAcknowledged();
    this.#endWait?.();
  }

  /** Undefined unless a producer is expected. */
  wait(): Promise<void> | undefined {
    if (this.#hasProducer || !this.#isBackToBack || !this.#isJustAcknowledged()) return undefined;
    return new Promise((resolve) => {
      const timer = this.#clock.after(this.#lingerMs, () => this.#endWait!());
      this.#endWait = () => {
        this.#endWait = undefined;
        timer.cancel();
        resolve();
      };
    });
  }

  /** Call when a flush begins, and call the result when it ends. */
  timeFlush(): (() => void) | undefined {
    if (!this.#hasProducer) return undefined;
    this.#hasProducer = false;
    const startedMs = this.#clock.monotonicMs();
    return () => {
      const nowMs = this.#clock.monotonicMs();
      if (nowMs - startedMs < MIN_LINGER_MS) return;
      this.#acknowledgedMs = nowMs;
      this.#lingerMs = Math.min(MAX_LINGER_MS, Math.ceil(LINGER_SHARE_OF_FLUSH * (nowMs - startedMs)));
    };
  }

  #isJustAcknowledged(): boolean {
    return this.#clock.monotonicMs() - this.#acknowledgedMs < this.#lingerMs;
  }
}
