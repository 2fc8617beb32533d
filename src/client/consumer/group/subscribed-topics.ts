/** Resolves subscriptions to topics and their partitions. Always requests new metadata. */
import { ErrorCode } from '../../../common/protocol/error-codes.ts';
import type { Cluster } from '../../cluster/cluster.ts';
import type { PartitionCounts, PartitionRacks } from '../assignors/assignor.ts';
import type { Subscription } from './membership.ts';

/** Names of the subscribed topics. A pattern or function does not match internal topics. */
export async function subscribedTopics(cluster: Cluster, subscription: Subscription): Promise<string[]> {
  if (subscription.kind === 'topics') return [...new Set(subscription.topics)].sort();
  return (await topicNames(cluster)).filter((name) => includesTopic(subscription, name));
}

/** The topics that a pattern or function can match, sorted by name. */
export async function topicNames(cluster: Cluster): Promise<string[]> {
  const { topics } = await cluster.fetchMetadata(undefined);
  return topics
    .filter(({ errorCode, isInternal }) => errorCode === ErrorCode.NONE && !isInternal)
    .map(({ name }) => name ?? '')
    .sort();
}

export function includesTopic(subscription: Subscription, name: string): boolean {
  if (subscription.kind === 'topics') return subscription.topics.includes(name);
  return subscription.kind === 'function' ? subscription.matches(name) : matches(subscription.pattern, name);
}

/** The whole name has to match, as in Kafka's Java client. */
function matches(pattern: RegExp, name: string): boolean {
  return new RegExp(`^(?:${pattern.source})$`, pattern.flags.replace(/[gy]/g, '')).test(name);
}

/** For a pattern that matches none of these names. Undefined unless it matches a part of one. */
export function whyNoMatch(pattern: RegExp, names: readonly string[]): string | undefined {
  const example = names.find((name) => name.search(pattern) >= 0);
  if (example === undefined) return undefined;
  return `the pattern ${pattern} must match the whole name of a topic, but matches only a part of ${example}; use .* for the rest`;
}

/** Partition counts and racks of the existing topics, which the leader needs for the assignment. */
export interface TopicLayout {
  readonly counts: PartitionCounts;
  readonly racks: PartitionRacks;
}

export async function topicLayout(cluster: Cluster, names: readonly string[]): Promise<TopicLayout> {
  const counts = new Map<string, number>();
  const racks = new Map<string, ReadonlySet<string>[]>();
  if (names.length === 0) return { counts, racks };
  const { topics, brokers } = await cluster.fetchMetadata(names);
  const rackOf = new Map(brokers.map(({ nodeId, rack }) => [nodeId, rack]));
  for (const { name, errorCode, partitions } of topics) {
    if (name === null || errorCode !== ErrorCode.NONE) continue;
    counts.set(name, partitions.length);
    const replicaRacks: ReadonlySet<string>[] = [];
    for (const { partitionIndex, replicaNodes } of partitions) {
      replicaRacks[partitionIndex] = new Set(
        replicaNodes.map((id) => rackOf.get(id)).filter((rack) => typeof rack === 'string'),
      );
    }
    racks.set(name, replicaRacks);
  }
  return { counts, racks };
}

export function isSameCounts(left: PartitionCounts, right: PartitionCounts): boolean {
  return left.size === right.size && [...left].every(([topic, count]) => right.get(topic) === count);
}
