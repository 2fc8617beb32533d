/**
 * While tiering is off, the leader removes all copies, also those of records that are still on the disks. If it is turned on
 * again, such a removal may be under way, and a replica must not delete its files because of that copy.
 */
import { sleep } from '../../../common/base/scheduling/waiting.ts';
import type { TieredReplica } from '../tiered-replica.ts';

/** By default two minutes, which covers a leader whose metadata lags, and the retries of its last write to the catalog. */
const INTERVALS = 4;

/** Resolves when the catalog shows the removals that were begun while tiering was off. */
export async function untilRemovalsShow({ catalog, context }: TieredReplica, signal: AbortSignal): Promise<void> {
  await catalog.catchUp(signal);
  if (catalog.totals().segments === 0) return;
  const delayMs = INTERVALS * context.config().get('remote.log.manager.task.interval.ms');
  await sleep(context.clock, delayMs, { signals: [signal], keepsProcessAlive: false });
  await catalog.catchUp(signal);
}
