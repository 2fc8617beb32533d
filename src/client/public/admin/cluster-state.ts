import type { BrokerId } from '../../../common/base/units.ts';
import type { ClusterDescription, LogDirectory } from '../../admin/brokers.ts';
import type { PlannedPartition } from '../../admin/rebalance-plan.ts';
import type { PartitionInfo } from '../../cluster/metadata-cache.ts';
import type { Admin } from './admin.ts';

export interface ClusterPartition extends PlannedPartition, Pick<PartitionInfo, 'leader' | 'inSync'> {
  /** Whether it belongs to an internal topic such as `__consumer_offsets`. */
  readonly internal: boolean;
}

/** The brokers of a cluster and all of its partitions. */
export interface ClusterState extends ClusterDescription {
  readonly partitions: readonly ClusterPartition[];
  /** Brokers that get no new replicas, because all their log directories are cordoned. Known only with the sizes. */
  readonly cordonedBrokers?: readonly BrokerId[];
}

/** With `sizes: false`, no request goes to a specific broker, so the result does not depend on all of them responding. */
export async function readClusterState(
  admin: Admin,
  { sizes = true }: { readonly sizes?: boolean } = {},
): Promise<ClusterState> {
  const [described, topics] = await Promise.all([admin.describeCluster(), admin.listTopics()]);
  const brokers = availableBrokers(described);
  const directories = sizes ? await admin.describeLogDirectories({ brokers }) : [];
  const bytes = partitionBytes(directories);
  const cordonedBrokers = brokers.filter((id) => isCordoned(directories.filter(({ broker }) => broker === id)));
  const partitions = topics.flatMap(({ name: topic, internal, partitions: list }) =>
    list.map(({ partition, replicas, leader, inSync }) => {
      return { topic, partition, replicas, leader, inSync, internal, bytes: bytes.get(`${topic}/${partition}`) };
    }),
  );
  return { ...described, partitions, cordonedBrokers };
}

/** Whether the broker with these log directories gets no new replicas. */
export function isCordoned(directories: readonly (LogDirectory & { readonly ok: boolean })[]): boolean {
  const online = directories.filter(({ ok }) => ok);
  return online.length > 0 && online.every(({ cordoned }) => cordoned);
}

/** The size of the largest replica of each partition, because the others may still be catching up. */
function partitionBytes(directories: readonly LogDirectory[]): ReadonlyMap<string, number> {
  const bytes = new Map<string, number>();
  for (const directory of directories) {
    for (const replica of directory.replicas) {
      const key = `${replica.topic}/${replica.partition}`;
      bytes.set(key, Math.max(bytes.get(key) ?? 0, replica.bytes));
    }
  }
  return bytes;
}

/** The brokers that are registered and not fenced. */
export function availableBrokers({ brokers }: Pick<ClusterDescription, 'brokers'>): BrokerId[] {
  return brokers.filter(({ fenced }) => !fenced).map(({ id }) => id);
}
