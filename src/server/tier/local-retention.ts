/**
 * Enforces local retention on a leader or follower. A local segment is deleted only if the catalog has a finished
 * upload from the same lineage, and this broker has just seen that upload in its own store. Another broker may have a
 * different URL, or a directory that is not shared.
 */
import { SluiceError } from '../../common/base/errors.ts';
import type { Offset } from '../../common/base/units.ts';
import { copyAt, lineageOf, problemOfCopy, type TieredReplica } from './tiered-replica.ts';

const LET_IT_LEAD =
  'make this broker the partition\'s leader ("sluice cluster reassign" and "elect-leaders"), so that it uploads its segments again';

/**
 * Rejects with the reason if expired segments cannot be deleted. `onLostCopy` receives the first offset whose upload is
 * not intact.
 */
export async function applyLocalRetention(
  replica: TieredReplica,
  signal: AbortSignal,
  onLostCopy: (offset: Offset) => void,
): Promise<void> {
  const { partition, catalog, context } = replica;
  const { store, clock } = context;
  const { log } = partition;
  const { truncations } = log;
  const isUnchanged = () => !signal.aborted && partition.log === log && log.truncations === truncations;
  if (log.offline || log.writer?.isHanging) return;
  await log.maintenance.applyRetentionInSlices(clock.wallMs());
  const expiredTo = log.maintenance.locallyExpiredTo(clock.wallMs());
  // If the catalog cannot load, this rejects with the reason.
  if (!catalog.isLoaded && log.localStartOffset < expiredTo) await catalog.catchUp(signal);
  while (isUnchanged() && catalog.isLoaded) {
    const from = Math.max(log.maintenance.tieredTo, log.localStartOffset);
    if (from >= expiredTo) return;
    const copy = copyAt(replica, from);
    if (copy === undefined) return rejectGap(replica, from);
    const problem = await problemOfCopy(store, copy.segment, signal);
    if (problem !== undefined) {
      if (!isUnchanged() || log.startOffset >= copy.nextOffset) return;
      // The leader may have replaced the upload in the meantime.
      if (copyAt(replica, from)?.segment.segmentId !== copy.segment.segmentId) continue;
      onLostCopy(from);
      const remedy = `Give all brokers the same sluice.remote.storage.url, and make sure that a directory is shared between them. If the object is lost and the leader does not replace it, ${LET_IT_LEAD}.`;
      throw new SluiceError('OBJECT_NOT_FOUND', `${problem}, so the local segments are not deleted`, { remedy });
    }
    // The rest of the remote segment is checked again when those records expire locally.
    const tieredTo = Math.min(copy.nextOffset, expiredTo);
    // Recovery cannot rebuild leader epochs and producer state from deleted segments.
    if (isUnchanged() && log.recoveryPoint < tieredTo) await log.flush();
    if (!isUnchanged() || log.writer?.isHanging) return;
    log.maintenance.markTiered(tieredTo);
    await log.maintenance.applyRetentionInSlices(clock.wallMs());
  }
}

/**
 * Leaders upload in offset order, so a follower would wait forever for an upload that is missing below the newest one.
 */
function rejectGap({ partition, catalog }: TieredReplica, offset: Offset): void {
  if (partition.isLeader || (catalog.highestOffset(lineageOf(partition.log))?.offset ?? -1) < offset) return;
  const message = `no remote segment contains offset ${offset} of ${partition.topic}-${partition.partition}, so the local segments are not deleted`;
  throw new SluiceError('OBJECT_NOT_FOUND', message, { remedy: `If this persists, ${LET_IT_LEAD}.` });
}
