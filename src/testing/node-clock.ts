import type { Clock, Timer } from '../common/base/clock.ts';

export interface NodeClock extends Clock {
  /** Cancels the timers that a stopped node has left, as the end of its process would. Each would keep the node in memory. */
  end(): void;
}

/** The clock for one run of a node. */
export function nodeClock(clock: Clock): NodeClock {
  const pending = new Set<Timer>();
  let hasEnded = false;
  const track = (timer: Timer): Timer => {
    if (hasEnded) timer.cancel();
    else pending.add(timer);
    return {
      cancel: () => {
        pending.delete(timer);
        timer.cancel();
      },
    };
  };
  return {
    ...clock,
    wallMs: () => clock.wallMs(),
    monotonicMs: () => clock.monotonicMs(),
    afterTurn: (callback) => clock.afterTurn(callback),
    every: (periodMs, callback, options) => track(clock.every(periodMs, callback, options)),
    after: (delayMs, callback, options) => {
      const run = (): void => {
        pending.delete(timer);
        callback();
      };
      const timer = clock.after(delayMs, run, options);
      return track(timer);
    },
    end: () => {
      hasEnded = true;
      for (const timer of pending) timer.cancel();
      pending.clear();
    },
  };
}
