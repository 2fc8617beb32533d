/**
 * Frees the disk of a leader or a follower. A local segment goes only if the catalog has a finished copy of the same lineage, and
 * this broker has just seen that copy in its own store: another broker may have another URL, or a directory that is not shared.
 */
import { SluiceError } from '../../base/errors.ts';
import { objectName } from '../../storage/remote/object-names.ts';
import { hasSegmentObjects } from '../../storage/remote/segment-objects.ts';
import { copyAt, type TieredReplica } from './tiered-replica.ts';

export async function applyLocalRetention(replica: TieredReplica, signal: AbortSignal): Promise<void> {
  const { partition, catalog, context } = replica;
  const { store, clock } = context;
  const { log } = partition;
  const { truncations } = log;
  const isUnchanged = () => !signal.aborted && partition.log === log && log.truncations === truncations;
  if (log.offline || log.isStalled) return;
  log.applyRetention(clock.wallMs());
  const expiredTo = log.locallyExpiredTo(clock.wallMs());
  while (catalog.isLoaded) {
    const from = Math.max(log.tieredTo, log.localStartOffset);
    const copy = from < expiredTo ? copyAt(replica, from) : undefined;
    if (copy === undefined) return;
    if (!(await hasSegmentObjects(store, copy.segment, signal))) {
      if (!isUnchanged() || log.startOffset >= copy.nextOffset) return;
      const message = `${store.location} lacks ${objectName(copy.segment, 'log')}, so the local segments stay`;
      throw new SluiceError('OBJECT_NOT_FOUND', message, {
        remedy: 'Give all brokers the same sluice.remote.storage.url. A directory must be shared between them.',
      });
    }
    // Recovery cannot rebuild leader epochs and producers from segments that are gone.
    if (isUnchanged() && log.recoveryPoint < copy.nextOffset) await log.flush();
    if (!isUnchanged() || log.isStalled) return;
    log.markTiered(copy.nextOffset);
    log.applyRetention(clock.wallMs());
  }
}
