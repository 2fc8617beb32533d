import { poll } from '../../src/common/base/until.test-support.ts';

const TIMEOUT_MS = 120_000;
const POLL_MS = 500;

/** Reads until the condition is true or the time is over. Returns what was read last, for the caller to compare. */
export async function waitFor<T>(read: () => Promise<T>, condition: (value: T) => boolean): Promise<T> {
  return poll(read, condition, { timeoutMs: TIMEOUT_MS, pauseMs: POLL_MS });
}
