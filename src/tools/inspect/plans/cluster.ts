/** Plans for leader elections, feature updates, broker unregistration and quorum recovery. */

import { formatPartitions } from '../../../client/admin/availability.ts';
import type { FeatureUpdate } from '../../../client/admin/features.ts';
import type { Cluster } from '../../../client/cluster/cluster.ts';
import { Admin } from '../../../client/public/admin/admin.ts';
import { availableBrokers } from '../../../client/public/admin/cluster-state.ts';
import { formatCounted } from '../../../common/base/text/quantities.ts';
import { type BrokerId, partitionName, type TopicPartition } from '../../../common/base/units.ts';
import { hiddenReplicaWarnings } from '../cluster/hidden-replicas.ts';
import { missingAlterPermission } from './cluster-access.ts';
import { whoLosesData } from './data-loss.ts';
import type { Plan } from './plan.ts';
import { withRejectedParts } from './rejections.ts';

export async function planElection(
  cluster: Cluster,
  only: readonly TopicPartition[] | undefined,
  { unclean }: { readonly unclean: boolean },
): Promise<Plan> {
  const admin = new Admin(cluster);
  const selected = only && new Set(only.map(({ topic, partition }) => partitionName(topic, partition)));
  const partitions = (await allPartitions(admin))
    .filter(({ topic, partition }) => selected?.has(partitionName(topic, partition)) ?? true)
    .filter(({ leader, replicas }) => (unclean ? leader < 0 : leader !== replicas[0]));
  const available = availableBrokers(await admin.describeCluster());
  const hasCandidate = ({ replicas, inSync, offline }: (typeof partitions)[number]): boolean =>
    unclean ? replicas.some((id) => available.includes(id) && !offline.includes(id)) : inSync.includes(replicas[0]!);
  const stuck = partitions.filter((each) => !hasCandidate(each));
  const truncated = unclean ? partitions.filter(hasCandidate) : [];
  const count = formatCounted(partitions.length, 'partition');
  const plan = {
    action: unclean
      ? `elect any available replica for ${count}, and lose any records that it does not have`
      : `elect the preferred replica for ${count}, if it is in sync`,
    targets: partitions.map(({ topic, partition, leader, replicas }) => {
      return { topic, partition, leader: leader < 0 ? null : leader, replicas: replicas.join(',') };
    }),
    warnings: await replicaLossWarnings(
      cluster,
      truncated,
      'An out-of-sync replica becomes the leader, and the acknowledged records that it does not have are lost',
    ),
    refusal: await missingAlterPermission(cluster),
    identity: Object.fromEntries(
      partitions.map((each) => [`partition ${partitionName(each.topic, each.partition)}`, each.topicId]),
    ),
  };
  const problem = unclean ? 'no replica is available for' : 'the preferred replica is not in sync for';
  const reasons = stuck.length === 0 ? [] : [`${problem} ${formatPartitions(stuck)}`];
  return withRejectedParts(plan, reasons, { isAll: stuck.length === partitions.length });
}

async function allPartitions(admin: Admin) {
  return (await admin.listTopics()).flatMap(({ name, id, partitions }) =>
    partitions.map((each) => ({ ...each, topic: name, topicId: id })),
  );
}

async function replicaLossWarnings(
  cluster: Cluster,
  partitions: readonly TopicPartition[],
  what: string,
): Promise<string[]> {
  if (partitions.length === 0) return [];
  const losses = partitions.map(({ topic, partition }) => ({ topic, partition, cause: 'replicaLoss' as const }));
  return [`${what}, in ${formatPartitions(partitions)}.`, ...(await whoLosesData(cluster, losses))];
}

export function planFeatureUpdates(updates: readonly FeatureUpdate[]): Plan & { readonly isUnsafe: boolean } {
  const isUnsafe = updates.some(({ change }) => change === 'unsafe-downgrade');
  const levels = updates.map(({ name, level }) => `${name} to ${level}`).join(', ');
  return { action: `set ${levels}${isUnsafe ? ', even if metadata is lost' : ''}`, isUnsafe };
}

export async function planUnregistration(cluster: Cluster, id: BrokerId): Promise<Plan> {
  const admin = new Admin(cluster);
  const held = (await allPartitions(admin)).filter(({ replicas }) => replicas.includes(id));
  const offline = held.filter(({ leader }) => leader < 0);
  const isUp = availableBrokers(await admin.describeCluster()).includes(id);
  return {
    action: `remove broker ${id} from the cluster`,
    warnings: [
      ...(await replicaLossWarnings(
        cluster,
        offline,
        `Broker ${id} may have the only copy of some records. Until it returns, clients can no longer read or write`,
      )),
      ...(await hiddenReplicaWarnings(cluster, id)),
    ],
    refusal: await missingAlterPermission(cluster),
    identity: { [`broker ${id}`]: [isUp, held.length > 0, offline.length] },
  };
}

export function planQuorumRecovery(id: BrokerId, { rejoin }: { readonly rejoin: boolean }): Plan {
  if (!rejoin) return { action: `make node ${id} the only voter, and lose any metadata changes that it does not have` };
  return {
    action: `move the metadata log of node ${id} aside`,
    consequences: ['The node then fetches the metadata from the active controller.'],
  };
}
