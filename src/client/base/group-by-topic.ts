import type { TopicPartition } from '../../common/base/units.ts';

/** Groups partitions by topic, as requests contain them. `toPartition` converts each element of the list. */
export function groupByTopic<T extends TopicPartition, P>(
  list: readonly T[],
  toPartition: (element: T) => P,
): { readonly name: string; readonly partitions: P[] }[] {
  const topics = new Map<string, P[]>();
  for (const element of list) {
    topics.getOrInsert(element.topic, []).push(toPartition(element));
  }
  return [...topics].map(([name, partitions]) => ({ name, partitions }));
}

export function indexesByTopic(list: readonly TopicPartition[]): { name: string; partitionIndexes: number[] }[] {
  const topics = groupByTopic(list, ({ partition }) => partition);
  return topics.map(({ name, partitions }) => ({ name, partitionIndexes: partitions }));
}
