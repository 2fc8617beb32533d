/**
 * Real-time polling helpers for all tests. The timeouts only stop tests that would hang. They count the sleeps between
 * attempts rather than wall-clock time, so a busy machine gets longer.
 */
import { setTimeout as sleep } from 'node:timers/promises';

const TIMEOUT_MS = 60_000;
const MAX_INTERVAL_MS = 100;

export interface WaitOptions {
  readonly timeoutMs?: number;
  /** The pause between attempts. Default: a tenth of the time so far, between 1 and 100 ms. */
  readonly pauseMs?: number;
}

/** Resolves when the condition holds. `what` describes it in the error; a function can add what the test saw last. */
export async function until(
  condition: () => boolean | Promise<boolean>,
  what: string | (() => string) = String(condition),
  options: WaitOptions = {},
): Promise<void> {
  let cause: unknown;
  const attempt = async (): Promise<boolean> => {
    try {
      return await condition();
    } catch (error) {
      if (!isRemovedWhileListed(error)) throw error;
      cause = error;
      return false;
    }
  };
  if (await poll(attempt, (holds) => holds, options)) return;
  throw new Error(`gave up waiting: ${typeof what === 'string' ? what : what()}`, { cause });
}

/** Brokers remove directories on other threads, so one can vanish in the middle of a recursive listing. */
function isRemovedWhileListed(error: unknown): boolean {
  const { code, syscall } = error as NodeJS.ErrnoException;
  return code === 'ENOENT' && syscall === 'scandir';
}

/** Repeats `attempt` until it does not throw, and rejects with its last error if it never succeeds. */
export async function eventually<T>(attempt: () => Promise<T>, options: WaitOptions = {}): Promise<T> {
  const settle = async () => (await Promise.allSettled([attempt()]))[0];
  const result = await poll(settle, ({ status }) => status === 'fulfilled', { pauseMs: MAX_INTERVAL_MS, ...options });
  if (result.status === 'rejected') throw result.reason;
  return result.value;
}

/**
 * Polls until the value is accepted or the timeout expires. Returns the last value, so that an assertion can show it.
 */
export async function poll<T>(
  read: () => T | Promise<T>,
  accepts: (value: T) => boolean,
  { timeoutMs = TIMEOUT_MS, pauseMs }: WaitOptions = {},
): Promise<T> {
  for (let waitedMs = 0; ;) {
    const value = await read();
    if (accepts(value) || waitedMs >= timeoutMs) return value;
    const nextMs = pauseMs ?? Math.min(MAX_INTERVAL_MS, Math.max(1, Math.floor(waitedMs / 10)));
    await sleep(nextMs);
    waitedMs += nextMs;
  }
}
