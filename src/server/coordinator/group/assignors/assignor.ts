/**
 * The interface of broker-side assignors (KIP-848). Assignors are pure functions: the same specification gives the same
 * assignment on every broker.
 */
import { type Uuid, uuidToBytes } from '../../../../common/base/uuid.ts';

/** Partitions by topic id. */
export type TopicPartitions = ReadonlyMap<Uuid, ReadonlySet<number>>;

export const NO_PARTITIONS: TopicPartitions = new Map();

export interface MemberSpec {
  /** Null unless the member is static. */
  readonly instanceId: string | null;
  /** Sent by the member. As in Kafka 4.4, no assignor uses it yet. */
  readonly rackId: string | null;
  /** Existing topics that the member subscribes to. */
  readonly subscribedTopicIds: ReadonlySet<Uuid>;
  /** The member's last target assignment, which a sticky assignor keeps as far as possible. */
  readonly assignment: TopicPartitions;
}

export interface GroupSpec {
  /** Keyed by member id. The order breaks ties. */
  readonly members: ReadonlyMap<string, MemberSpec>;
  /** Whether all members subscribe to the same topics. */
  readonly homogeneous: boolean;
  /** Number of partitions of a subscribed topic. */
  partitionCount(topicId: Uuid): number;
  /** Whether the last target assignment contains the partition, even if its member has left. */
  isAssigned(topicId: Uuid, partition: number): boolean;
}

/** Target assignments by member id. Members without partitions can be missing. */
export type GroupAssignment = ReadonlyMap<string, TopicPartitions>;

export interface Assignor {
  readonly name: string;
  assign(spec: GroupSpec): GroupAssignment;
}

/** A mutable assignment, used while the target assignment is computed. */
export type DraftAssignment = Map<Uuid, Set<number>>;

export function draftOf(assignment: TopicPartitions): DraftAssignment {
  const draft: DraftAssignment = new Map();
  for (const [topicId, partitions] of assignment) draft.set(topicId, new Set(partitions));
  return draft;
}

export function addPartition(draft: DraftAssignment, topicId: Uuid, partition: number): void {
  draft.getOrInsertComputed(topicId, () => new Set()).add(partition);
}

/** Removes a partition, and its topic if no partition is left. */
export function removePartition(draft: DraftAssignment, topicId: Uuid, partition: number): void {
  const partitions = draft.get(topicId);
  if (partitions === undefined) return;
  partitions.delete(partition);
  if (partitions.size === 0) draft.delete(topicId);
}

/** Compares ids as Kafka does, as two signed 64-bit numbers, so that assignors give the same result as Kafka's. */
export function compareUuids(left: Uuid, right: Uuid): number {
  const leftBytes = uuidToBytes(left)!;
  const rightBytes = uuidToBytes(right)!;
  for (const at of [0, 8]) {
    const difference = leftBytes.readBigInt64BE(at) - rightBytes.readBigInt64BE(at);
    if (difference !== 0n) return difference < 0n ? -1 : 1;
  }
  return 0;
}
