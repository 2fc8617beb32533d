import type { Clock } from '../base/clock.ts';
import { onAbort, sleep } from '../base/scheduling/waiting.ts';
import type { BrokerConfig } from '../config/broker-config.ts';

/** Limits how many segments a broker uploads at once, and how fast. Partitions take turns. */
export class CopyLimits {
  readonly #config: () => BrokerConfig;
  readonly #clock: Clock;
  /** At most one for each partition. */
  readonly #waiting = new Set<() => void>();
  #running = 0;
  /** When the bytes so far are paid for, on the monotonic clock. */
  #paidAtMs = 0;

  constructor({ config, clock }: { readonly config: () => BrokerConfig; readonly clock: Clock }) {
    this.#config = config;
    this.#clock = clock;
  }

  /** Runs `copy` when it is its turn. Rejects if `signal` fires first. */
  async run<Result>(signal: AbortSignal, copy: () => Promise<Result>): Promise<Result> {
    await new Promise<void>((resolve, reject) => {
      signal.throwIfAborted();
      const begin = (): void => {
        detach();
        resolve();
      };
      const detach = onAbort(signal, () => {
        this.#waiting.delete(begin);
        reject(signal.reason);
      });
      this.#waiting.add(begin);
      this.#admit();
    });
    try {
      return await copy();
    } finally {
      this.#running--;
      this.#admit();
    }
  }

  #admit(): void {
    for (const begin of this.#waiting) {
      if (this.#running >= this.#config().get('remote.log.manager.copier.thread.pool.size')) return;
      this.#waiting.delete(begin);
      this.#running++;
      begin();
    }
  }

  /** Call it before `bytes` are sent. Undefined if they may be sent now. */
  throttle(bytes: number, signal: AbortSignal): Promise<void> | undefined {
    const nowMs = this.#clock.monotonicMs();
    const bytesPerMs = this.#config().get('remote.log.manager.copy.max.bytes.per.second') / 1000;
    const waitMs = Math.max(0, this.#paidAtMs - nowMs);
    this.#paidAtMs = nowMs + waitMs + bytes / bytesPerMs;
    return waitMs < 1 ? undefined : sleep(this.#clock, waitMs, { signals: [signal] });
  }
}
