import type { Clock } from '../clock.ts';
import type { Random } from '../random.ts';
import { type Backoff, backoffMs, type SleepOptions, sleep } from './waiting.ts';

export interface RetryRules extends SleepOptions {
  readonly clock: Clock;
  /** Adds jitter to an exponential backoff. */
  readonly random?: Random;
  /** A number means a fixed backoff in milliseconds. */
  readonly backoff: Backoff | number;
  /** Sees every failure, so it can also report it or throw a better error. `failures` includes this one. */
  readonly shouldRetry: (error: unknown, failures: number) => boolean;
  readonly maxAttempts?: number;
  /** No backoff extends past this long after the call. A running attempt is not interrupted. */
  readonly timeoutMs?: number;
  /** The error to reject with if one of the `signals` aborts before an attempt. Default: the signal's reason. */
  readonly abortError?: (signal: AbortSignal) => unknown;
}

/** Calls `attempt` until it succeeds. Rejects with the last failure when the rules allow no further attempt. */
export async function retry<Result>(
  rules: RetryRules,
  attempt: (failures: number) => Promise<Result>,
): Promise<Result> {
  const { clock, random, backoff, signals = [], maxAttempts = Infinity, timeoutMs = Infinity } = rules;
  const deadlineMs = clock.monotonicMs() + timeoutMs;
  for (let failures = 0; ;) {
    for (const signal of signals) if (signal?.aborted) throw rules.abortError?.(signal) ?? signal.reason;
    try {
      return await attempt(failures);
    } catch (error) {
      failures++;
      if (!rules.shouldRetry(error, failures) || failures >= maxAttempts) throw error;
      const delayMs = typeof backoff === 'number' ? backoff : backoffMs(backoff, failures, random);
      if (clock.monotonicMs() + delayMs >= deadlineMs) throw error;
      await sleep(clock, delayMs, rules);
    }
  }
}
