/** Measures how busy the event loop of this thread is. */
import { performance } from 'node:perf_hooks';

/** In a shorter span, a single request would dominate the result. */
const SPAN_MS = 100;

/** Returns a function that gives the recent utilization of the event loop, from 0 (idle) to 1. */
export function eventLoopLoad(): () => number {
  let before = performance.eventLoopUtilization();
  let share = 0;
  return () => {
    const now = performance.eventLoopUtilization();
    const { idle, active, utilization } = performance.eventLoopUtilization(now, before);
    if (idle + active >= SPAN_MS) {
      share = utilization;
      before = now;
    }
    return share;
  };
}
