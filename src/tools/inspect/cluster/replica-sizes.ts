/** What log directories report: the sizes of replicas, and cordons. */
import { availableLogDirectories, type LogDirectory } from '../../../client/admin/brokers.ts';
import type { Cluster } from '../../../client/cluster/cluster.ts';
import { isCordoned } from '../../../client/public/admin/cluster-state.ts';
import { type BrokerId, partitionName } from '../../../common/base/units.ts';

export function largest(sizes: readonly number[]): number | undefined {
  return sizes.length === 0 ? undefined : Math.max(...sizes);
}

/** Returns a function that looks up the known sizes of a partition on some brokers. */
export function replicaSizes(directories: readonly LogDirectory[]) {
  const bytes = new Map<string, number>();
  for (const { broker, replicas } of directories) {
    for (const { topic, partition, bytes: size, future } of replicas) {
      if (!future) bytes.set(`${broker} ${partitionName(topic, partition)}`, size);
    }
  }
  return (topic: string, partition: number, ids: readonly number[]): number[] =>
    ids.flatMap((id) => bytes.get(`${id} ${partitionName(topic, partition)}`) ?? []);
}

/** Best effort, like `logDirectoriesOf`. */
export async function readCordonedBrokers(cluster: Cluster): Promise<BrokerId[]> {
  const byBroker = Map.groupBy(await logDirectoriesOf(cluster, []), ({ broker }) => broker);
  return [...byBroker].filter(([, directories]) => isCordoned(directories)).map(([id]) => id);
}

/** Best effort: a broker may be down, or the user may lack permission to describe the cluster. */
export function logDirectoriesOf(cluster: Cluster, topics: readonly string[]) {
  return availableLogDirectories(cluster, { topics }).then(
    ({ results }) => results,
    () => [],
  );
}
