/** Measures how expensive a read of the cluster is, so that expensive reads can be repeated less often. */
import type { Clock } from '../../../common/base/clock.ts';
import { eventLoopActiveMs } from '../../../common/base/scheduling/event-loop.ts';

/** The brokers take about as long to write their responses as the console takes to read them. */
const WORK_PER_ACTIVE_MS = 2;

/** Returns a function that gives the milliseconds of work since this call. Waiting for the network is not work. */
export function measureWork(clock: Clock): () => number {
  const startedMs = clock.monotonicMs();
  const activeMs = eventLoopActiveMs();
  return () => Math.min(clock.monotonicMs() - startedMs, (eventLoopActiveMs() - activeMs) * WORK_PER_ACTIVE_MS);
}
