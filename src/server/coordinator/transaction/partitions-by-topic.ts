/** Immutable sets of partitions, grouped by topic as in requests and records. */
export type PartitionsByTopic = ReadonlyMap<string, ReadonlySet<number>>;

export const EMPTY_PARTITIONS: PartitionsByTopic = new Map();

export function partitionsByTopic(
  topics: Iterable<{ readonly topic: string; readonly partitions: readonly number[] }>,
): PartitionsByTopic {
  const result = new Map<string, Set<number>>();
  for (const { topic, partitions } of topics) {
    const known = result.get(topic);
    if (known === undefined) result.set(topic, new Set(partitions));
    else for (const partition of partitions) known.add(partition);
  }
  return result;
}

export function containsAll(all: PartitionsByTopic, some: PartitionsByTopic): boolean {
  for (const [topic, partitions] of some) {
    const known = all.get(topic);
    for (const partition of partitions) if (known?.has(partition) !== true) return false;
  }
  return true;
}

export function union(left: PartitionsByTopic, right: PartitionsByTopic): PartitionsByTopic {
  const result = new Map(left);
  for (const [topic, partitions] of right) result.set(topic, new Set([...(left.get(topic) ?? []), ...partitions]));
  return result;
}
