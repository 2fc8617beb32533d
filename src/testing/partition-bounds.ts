import type { Offset, TopicPartition } from '../common/base/units.ts';
import type { Partition } from '../server/replication/partition.ts';
import type { RunningCluster } from './running-cluster.ts';

export interface PartitionBounds extends TopicPartition {
  readonly start: Offset;
  /** The end of the leader's log, so that a wait also covers records that were sent with `acks: 1`. */
  readonly end: Offset;
}

/** The partitions of a topic as their leaders have them now. Undefined while one has no leader. */
export function partitionBounds(cluster: RunningCluster, topic: string): PartitionBounds[] | undefined {
  const bounds: PartitionBounds[] = [];
  for (const [partition, { leader }] of cluster.image?.topics.byName.get(topic)?.partitions.entries() ?? []) {
    const served = cluster.brokers.find(({ id }) => id === leader)?.services?.replicas.find(topic, partition);
    if (typeof served !== 'object') return undefined;
    bounds.push({ topic, partition, start: served.startOffset, end: (served as Partition).log.endOffset });
  }
  return bounds;
}
