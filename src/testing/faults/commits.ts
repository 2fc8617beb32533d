/**
 * The requests that commit or acknowledge records, and how to simulate losing each. A broker never loses a commit that
 * it has acknowledged, so the member's session or locks are expired just beforehand, as after a long pause, and the
 * broker rejects the request itself.
 */

import type { OffsetCommitRequest } from '../../common/protocol/apis/offset-commit.ts';
import type { ShareFetchRequest } from '../../common/protocol/apis/share-fetch.ts';
import { formatPrincipal } from '../../common/security/principal.ts';
import { principalOf } from '../../server/broker/requests/connection-principal.ts';
import type { Reply } from '../../server/connections/reply-queue.ts';
import { ClassicGroup } from '../../server/coordinator/group/classic/classic-group.ts';
import { findGroup, removeMember } from '../groups.ts';
import { leaderOf } from '../partition-bounds.ts';
import type { RunningCluster } from '../running-cluster.ts';
import { withBody } from './fail-request.ts';
import type { RecordPlace, RecordRange } from './point.ts';
import { topicName } from './record-ranges.ts';
import type { Arrival } from './request-faults.ts';

export interface Commit {
  /** The records that it finishes. */
  readonly ranges: readonly RecordRange[];
  lose(): Promise<Reply>;
  /** Stores the commit up to this record, or all of it, before the member is removed. Only plain commits have it. */
  readonly storeAndReject?: (firstLost?: RecordPlace) => Promise<Reply>;
}

const ACCEPT = 1;

/**
 * Describes an OffsetCommit or TxnOffsetCommit. Returns undefined unless it comes from a member of a consumer group.
 */
export function offsetCommitOf(cluster: RunningCluster, { request, route }: Arrival): Commit | undefined {
  const body = request.body as OffsetCommitRequest;
  const { groupId: group, memberId } = body;
  const found = findGroup(cluster, group);
  if (!found?.group.members.has(memberId) || !['classic', 'consumer'].includes(found.group.type)) return undefined;
  const ranges = body.topics.flatMap(({ name, topicId, partitions }) =>
    partitions.flatMap(({ partitionIndex: partition, committedOffset }) => {
      const where = { topic: topicName(cluster, topicId, name), partition, group };
      return withinLog(cluster, { ...where, from: committedOffsetOf(cluster, where), to: Number(committedOffset) });
    }),
  );
  // The coordinator takes these steps in order. Waiting for its replicas between them would let a later commit overtake.
  const lose = async () => (await Promise.all([removeMember(found, memberId), route(request)]))[1];
  if (request.handler.api.name === 'TxnOffsetCommit') return { ranges, lose };
  const storeAndReject = async (firstLost?: RecordPlace) => {
    const stored = firstLost === undefined ? request : withBody(request, cutAt(cluster, body, firstLost));
    return (await Promise.all([route(stored), lose()]))[1];
  };
  return { ranges, lose, storeAndReject };
}

/** Describes a ShareAcknowledge or ShareFetch. Unlike a real pause, losing it does not count as a delivery attempt. */
export function acknowledgementOf(cluster: RunningCluster, { request, broker, route }: Arrival): Commit | undefined {
  const { groupId: group, memberId, topics } = request.body as ShareFetchRequest;
  const queues = cluster.broker(broker).services?.queues;
  if (group === null || memberId === null || queues === undefined) return undefined;
  const parts = topics.flatMap(({ topicId, partitions }) =>
    partitions.flatMap(({ partitionIndex: partition, acknowledgementBatches }) =>
      acknowledgementBatches.map((batch) => ({ ...batch, topicId, partition })),
    ),
  );
  const ranges = parts
    .filter(({ acknowledgeTypes }) => acknowledgeTypes.includes(ACCEPT))
    .flatMap(({ topicId, partition, firstOffset, lastOffset }) =>
      withinLog(cluster, {
        topic: topicName(cluster, topicId),
        partition,
        group,
        from: firstOffset,
        to: lastOffset + 1,
      }),
    );
  const lose = async () => {
    const principal = formatPrincipal(principalOf(request.connection));
    for (const { topicId, partition } of parts) {
      const shared = queues.partitions.open(group, topicId, partition);
      if (!('errorCode' in shared)) shared.releaseAll({ memberId, principal, keepsLocks: true }, 'closed');
    }
    return route(request);
  };
  return { ranges, lose };
}

/** 0 if the group has none. */
export function committedOffsetOf(
  cluster: RunningCluster,
  { group = '', topic, partition }: Omit<RecordPlace, 'offset'>,
): number {
  return Number(findGroup(cluster, group)?.shard.context.offsets.get(group, topic, partition)?.offset ?? 0);
}

/** Expires the sessions of all members of a consumer group, so that their uncommitted progress is lost. */
export async function removeMembers(cluster: RunningCluster, group: string): Promise<void> {
  const found = findGroup(cluster, group);
  if (found === undefined || !['classic', 'consumer'].includes(found.group.type)) return;
  // A client that has ended in the middle of its first join would hold up the next rebalance.
  const joining = found.group instanceof ClassicGroup ? found.group.pendingJoinMembers.keys() : [];
  await Promise.all([...joining, ...found.group.members.keys()].map((id) => removeMember(found, id)));
}

/** Clamps the range to the log, because an application can commit any offset. */
function withinLog(cluster: RunningCluster, range: RecordRange): RecordRange[] {
  const leader = leaderOf(cluster, range.topic, range.partition);
  if (leader === undefined) return [];
  const [from, to] = [Math.max(range.from, leader.startOffset), Math.min(range.to, leader.log.endOffset)];
  return from < to ? [{ ...range, from, to }] : [];
}

function cutAt(cluster: RunningCluster, commit: OffsetCommitRequest, place: RecordPlace): OffsetCommitRequest {
  const topics = commit.topics.map((topic) => {
    if (topicName(cluster, topic.topicId, topic.name) !== place.topic) return topic;
    const partitions = topic.partitions.map((each) =>
      each.partitionIndex === place.partition
        ? { ...each, committedOffset: place.offset, committedLeaderEpoch: -1 }
        : each,
    );
    return { ...topic, partitions };
  });
  return { ...commit, topics };
}
