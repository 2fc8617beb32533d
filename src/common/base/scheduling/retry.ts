import type { Clock } from '../clock.ts';
import type { Random } from '../random.ts';
import { type Backoff, backoffMs, type SleepOptions, sleep } from './waiting.ts';

export interface RetryRules extends SleepOptions {
  readonly clock: Clock;
  /** Varies a growing pause. */
  readonly random?: Random;
  /** A number is a constant pause in milliseconds. */
  readonly backoff: Backoff | number;
  /** Sees every failure, so it can also report it or throw a better error. `failures` includes this one. */
  readonly shouldRetry: (error: unknown, failures: number) => boolean;
  readonly maxAttempts?: number;
  /** No pause reaches beyond this time from the call. It does not end a running attempt. */
  readonly timeoutMs?: number;
  /** The rejection if one of the `signals` has fired before an attempt. Default: its reason. */
  readonly abortError?: (signal: AbortSignal) => unknown;
}

/** Calls `attempt` until it succeeds. Rejects with the last failure when the rules allow no further attempt. */
export async function retry<Result>(
  rules: RetryRules,
  attempt: (failures: number) => Promise<Result>,
): Promise<Result> {
  const { clock, random, backoff, signals = [], maxAttempts = Infinity, timeoutMs = Infinity } = rules;
  const deadlineMs = clock.monotonicMs() + timeoutMs;
  for (let failures = 0; ; ) {
    for (const signal of signals) if (signal?.aborted) throw rules.abortError?.(signal) ?? signal.reason;
    try {
      return await attempt(failures);
    } catch (error) {
      failures++;
      if (!rules.shouldRetry(error, failures) || failures >= maxAttempts) throw error;
      const pauseMs = typeof backoff === 'number' ? backoff : backoffMs(backoff, failures, random);
      if (clock.monotonicMs() + pauseMs >= deadlineMs) throw error;
      await sleep(clock, pauseMs, rules);
    }
  }
}
