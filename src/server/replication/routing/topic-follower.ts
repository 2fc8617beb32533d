/**
 * Keeps an in-memory copy up to date with one topic partition: it reads to the end, waits for new records, and retries
 * on errors.
 */
import type { Clock } from '../../../common/base/clock.ts';
import { backoffMs, sleep } from '../../../common/base/scheduling/waiting.ts';

interface TopicCache {
  /** Applies everything that is committed now. Calls never overlap. */
  readToEnd(): Promise<void>;
  /** Resolves when there may be more to read. */
  untilNews(signal: AbortSignal): Promise<void>;
  /** `failures` is the number of consecutive failures. */
  onFailure(error: unknown, failures: number): void;
  /** Fires when the current leader is replaced, which ends the backoff after a failure. */
  termEnded?(): AbortSignal;
}

const BACKOFF = { firstMs: 25, maxMs: 2000 };

export class TopicFollower {
  /** The error of the last attempt to follow; undefined after a successful read. */
  failure: unknown;
  readonly #clock: Clock;
  readonly #cache: TopicCache;
  #round: Promise<void> | undefined;
  #nextRound: Promise<void> | undefined;

  constructor(clock: Clock, cache: TopicCache) {
    this.#clock = clock;
    this.#cache = cache;
  }

  /** The read in progress. */
  get round(): Promise<void> | undefined {
    return this.#round;
  }

  /** One attempt to read everything that is committed now. */
  catchUp(): Promise<void> {
    if (this.#round === undefined) {
      this.#round = this.#cache.readToEnd().finally(() => {
        this.#round = undefined;
      });
      return this.#round;
    }
    // The round in progress may have looked up its end offset before this call.
    const next = (): Promise<void> => {
      this.#nextRound = undefined;
      return this.catchUp();
    };
    this.#nextRound ??= this.#round.then(next, next);
    return this.#nextRound;
  }

  /** Runs until the signal fires. */
  async follow(signal: AbortSignal): Promise<void> {
    for (let failures = 0; !signal.aborted;) {
      const signals = [signal, this.#cache.termEnded?.()];
      try {
        await this.catchUp();
        this.failure = undefined;
        if (!signal.aborted) await this.#cache.untilNews(signal);
        failures = 0;
      } catch (error) {
        this.failure = error;
        this.#cache.onFailure(error, ++failures);
        await sleep(this.#clock, backoffMs(BACKOFF, failures), { signals, keepsProcessAlive: false });
      }
    }
  }
}
