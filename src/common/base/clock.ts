/**
 * Time and timers as a dependency: the real clock in production, a simulated one in tests. Use `wallMs` only for
 * timestamps that leave the process, because it may jump; measure all waits and ages with `monotonicMs`.
 */
import { performance } from 'node:perf_hooks';
import { clearTimeout, setImmediate, setInterval, setTimeout } from './real-timers.ts';

export { nextTick, queueMicrotask } from './real-timers.ts';

export interface Timer {
  cancel(): void;
}

export interface TimerOptions {
  /**
   * Whether the process stays alive until the timer fires. Default true: a caller may await a promise that only the
   * callback resolves, and Node exits if nothing else is open. False is for periodic work that may be skipped at exit.
   */
  readonly keepsProcessAlive?: boolean;
  /** The callback looks at the wall clock, and may run early. A test cluster runs it when its time moves. */
  readonly followsWallClock?: boolean;
}

export interface Clock {
  /** Only the clock of a test cluster has it: the clock of its clients, from which `wallMs` can move ahead. */
  readonly unmoved?: Clock;
  /** Milliseconds since the Unix epoch, whole; may jump when the host's clock is set. */
  wallMs(): number;
  /** Milliseconds from an arbitrary start, fractional; never goes back. */
  monotonicMs(): number;
  /** Runs `callback` once after `delayMs`. */
  after(delayMs: number, callback: () => void, options?: TimerOptions): Timer;
  /** Runs `callback` every `periodMs` until cancelled. */
  every(periodMs: number, callback: () => void, options?: TimerOptions): Timer;
  /** Runs `callback` after the events that are already pending, so that work they all need is done only once. */
  afterTurn(callback: () => void): void;
}

/** setTimeout treats a longer delay as 1 ms. */
const MAX_DELAY_MS = 2 ** 31 - 1;

/** For what must not jump with the time of a test cluster, such as logins. */
export function unmovedClock<C extends Pick<Clock, 'wallMs' | 'unmoved'>>(clock: C): C | Clock {
  return clock.unmoved ?? clock;
}

/** Its timers are real under fake timers. `Date.now` is not, so that the timestamps of records follow the time of the test. */
export const systemClock: Clock = {
  wallMs: () => Date.now(),
  monotonicMs: () => performance.now(),
  after: (delayMs, callback, options) => {
    const handle = setTimeout(callback, Math.min(Math.max(0, delayMs), MAX_DELAY_MS));
    if (options?.keepsProcessAlive === false) handle.unref();
    return { cancel: () => clearTimeout(handle) };
  },
  every: (periodMs, callback, options) => {
    const handle = setInterval(callback, Math.min(Math.max(1, periodMs), MAX_DELAY_MS));
    if (options?.keepsProcessAlive === false) handle.unref();
    return { cancel: () => clearTimeout(handle) };
  },
  afterTurn: (callback) => {
    setImmediate(callback);
  },
};
