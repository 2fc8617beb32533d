import { systemClock } from '../common/base/clock.ts';
import { SluiceError } from '../common/base/errors.ts';
import { sleep } from '../common/base/scheduling/waiting.ts';

export interface UntilOptions {
  /** In real time, even with fake timers. */
  readonly timeoutMs: number;
  /** How much of the time so far does not count. */
  readonly excusedMs?: () => number;
  readonly remedy?: string;
  /** Possible causes, for the end of the message. */
  readonly hindrances?: () => readonly string[];
}

/** Shorter than test runners' default timeouts. */
export const DEFAULT_WAIT_MS = 4000;

/** Most waits end within a few event-loop turns. Longer ones poll less often. */
const MAX_INTERVAL_MS = 20;
const INTERVAL_SHARE = 0.1;

/** Resolves when `problem` returns undefined. Rejects with REQUEST_TIMED_OUT, whose message has the last problem. */
export async function until(
  problem: () => string | undefined | Promise<string | undefined>,
  { timeoutMs, excusedMs, remedy, hindrances }: UntilOptions,
): Promise<void> {
  const startedMs = systemClock.monotonicMs();
  for (let seen = await problem(); seen !== undefined; seen = await problem()) {
    const waitedMs = systemClock.monotonicMs() - startedMs;
    if (Math.max(0, waitedMs - (excusedMs?.() ?? 0)) >= timeoutMs) {
      const message = [`${seen} after ${timeoutMs} ms`, ...(hindrances?.() ?? [])].join('; ');
      throw new SluiceError('REQUEST_TIMED_OUT', message, { remedy });
    }
    const intervalMs = Math.min(MAX_INTERVAL_MS, waitedMs * INTERVAL_SHARE);
    if (intervalMs >= 1) await sleep(systemClock, intervalMs);
    else await new Promise<void>((resolve) => systemClock.afterTurn(resolve));
  }
}
