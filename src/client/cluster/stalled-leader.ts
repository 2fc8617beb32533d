/**
 * Lets producers and consumers leave a hung leader as soon as the cluster has replaced it. The connections to a frozen or
 * powered-off machine stay open, so nothing else would end a request before its timeout.
 */
import type { BrokerId, TopicPartition } from '../../common/base/units.ts';
import type { Cluster } from './cluster.ts';
import type { TopicInfo } from './metadata-cache.ts';

/** How long a response may be overdue before the metadata is refreshed, and the interval between further refreshes. */
export const STALL_MS = 2000;

/** Asks another broker who leads those of the partitions that `stalled` is believed to lead. Never rejects. */
export async function refreshLeaders(
  cluster: Cluster,
  stalled: BrokerId,
  partitions: Iterable<TopicPartition>,
): Promise<void> {
  const topics = new Set<string>();
  for (const { topic, partition } of partitions) {
    const leader = cluster.lastKnownTopic(topic)?.partitions[partition]?.leader ?? -1;
    if (leader === stalled || leader < 0) topics.add(topic);
  }
  if (topics.size === 0 || cluster.brokers.every(({ id }) => id === stalled)) return;
  cluster.avoidBroker(stalled);
  await cluster.fetchMetadata([...topics]).catch(() => undefined);
}

/**
 * Whether another broker has been elected since `before` was current. A different leader is not enough, because the metadata
 * may come from a broker that lags behind.
 */
export function hasNewLeader(cluster: Cluster, before: TopicInfo, partition: number): boolean {
  const topic = cluster.lastKnownTopic(before.name);
  const [former, current] = [before.partitions[partition], topic?.partitions[partition]];
  if (topic?.id !== before.id || former === undefined || current === undefined) return false;
  return current.leader >= 0 && current.leader !== former.leader && current.leaderEpoch > former.leaderEpoch;
}
