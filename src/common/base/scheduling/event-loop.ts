/** Measures how busy the event loop of this thread is. */
import { type PerformanceEntry, PerformanceObserver, performance } from 'node:perf_hooks';

/** Over a shorter interval, a single request would dominate the result. */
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

/** The total time in which the event loop was not waiting for events. */
export function eventLoopActiveMs(): number {
  return performance.eventLoopUtilization().active;
}

/** Runtime statistics on how this thread spends its time. */
export interface LoopProbe {
  /** The total time spent waiting for events. */
  idleMs(): number;
  /** The total CPU time of this thread. */
  cpuMs(): number;
  /** The time spent in recent GC pauses between two monotonic timestamps. */
  gcMs(fromMs: number, toMs: number): number;
  close(): void;
}

const MAX_KEPT_PAUSES = 256;

export function openLoopProbe(): LoopProbe {
  const pauses: PerformanceEntry[] = [];
  const keep = (entries: readonly PerformanceEntry[]): void => {
    for (const entry of entries) if (pauses.push(entry) > MAX_KEPT_PAUSES) pauses.shift();
  };
  const observer = new PerformanceObserver((list) => keep(list.getEntries()));
  observer.observe({ entryTypes: ['gc'] });
  return {
    idleMs: () => performance.nodeTiming.idleTime,
    cpuMs: () => {
      const { user, system } = process.threadCpuUsage();
      return (user + system) / 1000;
    },
    gcMs: (fromMs, toMs) => {
      keep(observer.takeRecords());
      const overlapMs = ({ startTime, duration }: PerformanceEntry): number =>
        Math.max(0, Math.min(toMs, startTime + duration) - Math.max(fromMs, startTime));
      return pauses.reduce((sum, pause) => sum + overlapMs(pause), 0);
    },
    close: () => observer.disconnect(),
  };
}
