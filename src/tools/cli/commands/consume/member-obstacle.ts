/** Explains why a group member would be blocked, because the consumer itself retries silently. */

import { incompleteResult, readablePartitions } from '../../../../client/admin/availability.ts';
import type { Cluster } from '../../../../client/cluster/cluster.ts';
import type { PartitionInfo } from '../../../../client/cluster/metadata-cache.ts';
import { OUTAGE_REMEDY } from '../../../../client/cluster/silent-brokers.ts';
import { Admin } from '../../../../client/public/admin/admin.ts';
import { SluiceError } from '../../../../common/base/errors.ts';
import { partitionName } from '../../../../common/base/units.ts';
import { coordinatorPartitionOf, OFFSETS_TOPIC } from '../../../../common/config-names/system-topics.ts';
import { partitionHealth } from '../../../../server/inspect/partition-health.ts';
import { readMinIsr } from '../../../inspect/cluster/min-isr.ts';

/**
 * Returns undefined if there is no obstacle that the user can see. On a healthy cluster, this takes a single request.
 */
export async function findMemberObstacle(
  cluster: Cluster,
  group: string,
  topics: readonly string[],
): Promise<SluiceError | undefined> {
  await cluster.fetchMetadata([...new Set([OFFSETS_TOPIC, ...topics])]);
  const partitionsOf = (topic: string) => cluster.lastKnownTopic(topic)?.partitions ?? [];
  const coordinators = partitionsOf(OFFSETS_TOPIC);
  const own = coordinators[coordinatorPartitionOf(group, coordinators.length)];
  if (own !== undefined && isDegraded(own)) {
    const minIsr = (await readMinIsr(new Admin(cluster), [OFFSETS_TOPIC])).get(OFFSETS_TOPIC);
    if (partitionHealth(own, { minIsr }).isUnderMinIsr) {
      const replicas = `${own.inSync.length} of ${own.replicas.length} replicas of ${partitionName(OFFSETS_TOPIC, own.partition)}`;
      const message = `group ${group} can neither rebalance nor commit because only ${replicas} are in sync`;
      return new SluiceError('COORDINATOR_NOT_AVAILABLE', message, { retriable: true, remedy: OUTAGE_REMEDY });
    }
  }
  const degraded = topics.flatMap((topic) =>
    partitionsOf(topic)
      .filter(isDegraded)
      .map(({ partition }) => ({ topic, partition })),
  );
  const { unavailable } = await readablePartitions(cluster, degraded);
  return unavailable.length === 0 ? undefined : incompleteResult(unavailable);
}

function isDegraded({ leader, inSync, replicas }: PartitionInfo): boolean {
  return leader < 0 || inSync.length < replicas.length;
}
