/** Reads a group for display in the CLI and the console. */
import { fromBrokers } from '../../../client/admin/availability.ts';
import { fromCoordinator } from '../../../client/admin/coordinators.ts';
import { describeGroup, type GroupDescription } from '../../../client/admin/describe-groups.ts';
import { deletedLags, groupLag, type PartitionLag } from '../../../client/admin/group-lag.ts';
import type { Cluster } from '../../../client/cluster/cluster.ts';
import { partitionName, type TopicPartition } from '../../../common/base/units.ts';
import { timedOffsets } from '../cluster/all-groups.ts';
import { LagTimes } from '../lag/lag-times.ts';
import { findStandstills, type Standstills } from '../lag/stuck-groups.ts';

export function readGroup(cluster: Cluster, key: string): Promise<GroupDescription> {
  return fromCoordinator(cluster, { kind: 'group', key }, (signal) => describeGroup(cluster, key, { signal }));
}

interface ProgressOptions {
  /** The maximum number of partitions for which `lagSeconds` is computed. Each one transfers a batch. */
  readonly maxTimes: number;
  readonly stuckAfterMs?: number;
}

/**
 * Reads the group's position in each partition and finds where it is stuck. A partition without a reachable leader has
 * an `error`.
 */
export async function readGroupProgress(cluster: Cluster, group: GroupDescription, options: ProgressOptions) {
  const read = (signal: AbortSignal) => groupLag(cluster, group, { partial: true, signal });
  const lags = (await fromCoordinator(cluster, { kind: 'group', key: group.id }, read)).map((each) => ({
    ...each,
    committed: Number(each.current ?? -1),
    shareGroup: group.type === 'share' ? group.id : undefined,
  }));
  const secondsOf = options.maxTimes === 0 ? undefined : await new LagTimes(cluster, options.maxTimes).read([lags]);
  const [standstills, deleted] = await Promise.all([
    standstillsOf(cluster, group, lags, options.stuckAfterMs),
    deletedLags(cluster, lags),
  ]);
  const partitions = lags.map((each, index) => ({ ...each, lagSeconds: secondsOf?.(each), deleted: deleted[index]! }));
  return { partitions, ...standstills };
}

/** Like `findStandstills`, for one group whose lag is known. */
async function standstillsOf(
  cluster: Cluster,
  group: GroupDescription,
  lags: readonly PartitionLag[],
  stuckAfterMs?: number,
): Promise<Standstills> {
  if (group.type === 'share' || !lags.some(({ lag = 0 }) => lag > 0)) return { stuck: [], waiting: [] };
  const { id, coordinator } = group;
  const { results: offsets } = await fromBrokers(cluster, [coordinator], () => timedOffsets(cluster, id, coordinator));
  const ends = new Map(lags.map(({ topic, partition, end }) => [partitionName(topic, partition), Number(end ?? 0)]));
  const endOf = ({ topic, partition }: TopicPartition) => ends.get(partitionName(topic, partition));
  return findStandstills(cluster, [{ ...group, offsets }], { endOf, stuckAfterMs });
}
