/** Finds the partitions in which a group has read everything before an open transaction. */
import type { Cluster } from '../../../client/cluster/cluster.ts';
import { listOffsetsAt } from '../../../client/cluster/list-offsets.ts';
import { awaitStableEnds, isCutShort, type StableEnd } from '../../../client/consumer/fetching/stable-ends.ts';
import type { Offset, TopicPartition } from '../../../common/base/units.ts';
import { nextRecords } from '../cluster/next-record.ts';

interface LaggingPartition extends TopicPartition {
  readonly committed: Offset;
  readonly lag: number;
}

/** Each read costs several requests and a batch transfer. */
const MAX_READS = 20;

/** Rejects if a partition is unavailable. */
export async function findBlockingTransactions(
  cluster: Cluster,
  lagging: readonly LaggingPartition[],
): Promise<StableEnd[]> {
  const stable = await listOffsetsAt(cluster, lagging, 'latest', { isolation: 'read_committed' });
  // A group that is past the last stable offset reads uncommitted records, so nothing blocks it.
  const candidates = lagging
    .map((each, at) => ({ ...each, before: each.committed + each.lag, gap: stable[at]!.offset - each.committed }))
    .filter(({ gap, lag }) => gap >= 0 && gap < lag)
    .sort((left, right) => left.gap - right.gap);
  const blocked: typeof candidates = [];
  let reads = 0;
  for (const each of candidates) {
    // A gap may hold only transaction markers and aborted records. Stopping at the first one with a record limits a
    // group that is merely slow to one read.
    if (each.gap > 0) {
      if (++reads > MAX_READS || (await nextRecords(cluster, each, each.committed)).next?.cause !== 'transaction')
        break;
    }
    blocked.push(each);
  }
  return blocked.length === 0 ? [] : (await awaitStableEnds(cluster, blocked, { waitMs: 0 })).filter(isCutShort);
}
