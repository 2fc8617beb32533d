/** The types and helpers for offset commits that consumers and transactions share. */

import { exactOffsetOf } from '../../common/base/exact-values.ts';
import type { LeaderEpoch, Offset, TopicPartition } from '../../common/base/units.ts';
import { type Uuid, ZERO_UUID } from '../../common/base/uuid.ts';
import type { Cluster } from './cluster.ts';

/** A committed offset, or an offset to commit. */
export interface CommitPoint extends TopicPartition {
  /** The offset of the next record to read. */
  readonly offset: bigint;
  readonly leaderEpoch?: LeaderEpoch;
  /** Any text that the application wants to keep with the offset. */
  readonly metadata?: string;
}

/** The client's internal form of `CommitPoint`, with the offset as a number. */
export interface OffsetToCommit extends Omit<CommitPoint, 'offset'> {
  readonly offset: Offset;
  /** Set only if the offset exceeds 2^53. */
  readonly exactOffset?: string;
  /** The topic from which the records were read, if that is known. */
  readonly topicId?: Uuid;
}

export interface CommittedOffset extends TopicPartition {
  /** -1 if no offset is committed. */
  readonly offset: Offset;
  /** Set only if the offset exceeds 2^53. */
  readonly exactOffset?: string;
  /** Epoch of the leader that wrote the record before the offset; -1 if it is unknown. */
  readonly leaderEpoch: LeaderEpoch;
  readonly metadata: string;
}

/** Fields of requests that only members may send. */
export interface MemberIdentity {
  readonly memberId: string;
  /** Generation or member epoch; -1 without a membership. */
  readonly epoch: number;
  readonly instanceId: string | null;
}

interface CommitTopic {
  readonly name: string;
  readonly topicId: Uuid;
  readonly partitions: ReturnType<typeof toPartition>[];
}

/**
 * Groups offsets for OffsetCommit and TxnOffsetCommit. Topic IDs are preferred, because a commit by name could apply a
 * deleted topic's offset to a recreated topic. A request uses either IDs or names, so offsets without a topic ID go in
 * a separate request.
 */
export function topicsByRequest(offsets: readonly OffsetToCommit[]): { hasIds: boolean; topics: CommitTopic[] }[] {
  const withIds = new Map<Uuid, CommitTopic>();
  const withNames = new Map<string, CommitTopic>();
  for (const each of offsets) {
    const { topic: name, topicId = ZERO_UUID } = each;
    const [topics, key] = topicId === ZERO_UUID ? [withNames, name] : [withIds, topicId];
    topics
      .getOrInsertComputed(key, (): CommitTopic => ({ name, topicId, partitions: [] }))
      .partitions.push(toPartition(each));
  }
  return [withIds, withNames]
    .filter(({ size }) => size > 0)
    .map((topics) => ({ hasIds: topics === withIds, topics: [...topics.values()] }));
}

function toPartition({ partition, offset, exactOffset, leaderEpoch, metadata }: OffsetToCommit) {
  return {
    partitionIndex: partition,
    committedOffset: exactOffsetOf({ offset, exactOffset }),
    committedLeaderEpoch: leaderEpoch ?? -1,
    committedMetadata: metadata ?? '',
  };
}

/** Whether the cached metadata shows that the topic has been deleted and recreated. */
export function isOfReplacedTopic(cluster: Cluster, { topic, topicId = ZERO_UUID }: OffsetToCommit): boolean {
  const id = cluster.lastKnownTopic(topic)?.id ?? ZERO_UUID;
  return id !== topicId && id !== ZERO_UUID && topicId !== ZERO_UUID;
}

/**
 * Refreshes metadata in the background after UNKNOWN_TOPIC_ID, the only way to distinguish a recreated topic from a
 * lagging coordinator.
 */
export function refreshTopics(cluster: Cluster, offsets: readonly OffsetToCommit[]): void {
  for (const name of new Set(offsets.map(({ topic }) => topic))) {
    cluster.forgetTopic(name);
    // The next commit fails again and reports the error.
    cluster.topic(name).catch(() => undefined);
  }
}
