/** OffsetFetch for one group. */

import { ZERO_UUID } from '../../../../common/base/uuid.ts';
import type { OffsetFetchRequest, OffsetFetchResponse } from '../../../../common/protocol/apis/offset-fetch.ts';
import { type ErrorCode as Code, ErrorCode } from '../../../../common/protocol/error-codes.ts';
import { LOCAL_COMMIT_EPOCH } from '../../../config/mirrors.ts';
import type { GroupContext } from '../group-type.ts';
import type { CommittedOffset } from './committed-offsets.ts';
import { isDeletedTopic } from './deleted-topics.ts';
import { isStale } from './expiry.ts';

export type FetchGroup = Omit<OffsetFetchRequest['groups'][number], 'includeTimes'> & {
  readonly includeTimes?: boolean;
};
export type FetchedGroup = NonNullable<OffsetFetchResponse['groups']>[number];
type FetchedPartition = FetchedGroup['topics'][number]['partitions'][number];

export interface FetchOptions {
  readonly requireStable: boolean;
  readonly isForMirror?: boolean;
}

export function fetchErrorResponse({ groupId }: FetchGroup, errorCode: Code): FetchedGroup {
  return { groupId, topics: [], errorCode };
}

/**
 * Returns the offsets of the requested partitions, or of all partitions if `topics` is null. With `requireStable`,
 * partitions whose offset an open transaction may change are answered with UNSTABLE_OFFSET_COMMIT (KIP-447). Topics
 * must have their name, and their id if the request's version contains it.
 */
export function fetchOffsets(
  context: GroupContext,
  request: FetchGroup,
  { requireStable, isForMirror = false }: FetchOptions,
): FetchedGroup {
  const { groupId, topics } = request;
  const { groups, offsets } = context;
  const errorCode =
    groups.get(groupId)?.checkOffsetFetch(request.memberId, request.memberEpoch) ?? ErrorCode.GROUP_ID_NOT_FOUND;
  const committedTopics = errorCode === ErrorCode.NONE ? offsets.topics(groupId) : undefined;
  // As in Kafka an unknown group is not an error: it has no committed offsets.
  if (errorCode !== ErrorCode.NONE && errorCode !== ErrorCode.GROUP_ID_NOT_FOUND)
    return fetchErrorResponse(request, errorCode);
  const describe = (topic: string, partition: number, committed: CommittedOffset | undefined): FetchedPartition => {
    if (requireStable && offsets.hasPendingTransactions(groupId, topic, partition)) {
      return noOffset(partition, ErrorCode.UNSTABLE_OFFSET_COMMIT);
    }
    if (committed === undefined) return noOffset(partition);
    const described = committedPartition(partition, committed, isForMirror);
    if (!request.includeTimes) return described;
    const turnover = context.rebalances.turnover(groupId);
    // The cluster or the consumers may have been down earlier, in which case the group could not commit.
    const ableSince = Math.max(context.loadedAtMs, context.rebalances.calmEndedAt(groupId), turnover?.resumedAt ?? 0);
    const unchangedSince = Math.max(committed.unchangedSince, ableSince);
    const stale = isStale(context, groups.get(groupId)!, { topic, partition, committed }) && { isStale: true };
    return { ...described, ...turnover?.describe({ topic, partition }, committed), unchangedSince, ...stale };
  };
  if (topics === null) {
    const all: FetchedGroup['topics'][number][] = [];
    committedTopics?.forEach((committedPartitions, name) => {
      const partitions: FetchedPartition[] = [];
      const currentId = context.image().topics.byName.get(name)?.id;
      committedPartitions.forEach((committed, partition) => {
        if (committed.topicId === currentId) partitions.push(describe(name, partition, committed));
      });
      if (partitions.length > 0) all.push({ name, topicId: ZERO_UUID, partitions });
    });
    return { groupId, topics: all, errorCode: ErrorCode.NONE };
  }
  const some = topics.map(({ name, topicId, partitionIndexes }) => ({
    name,
    topicId,
    partitions: partitionIndexes.map((partition) => {
      const committed = committedTopics?.get(name)?.get(partition);
      const isOfDeletedTopic =
        committed !== undefined &&
        (topicId === ZERO_UUID ? isDeletedTopic(context, name, committed.topicId) : topicId !== committed.topicId);
      return describe(name, partition, isOfDeletedTopic ? undefined : committed);
    }),
  }));
  return { groupId, topics: some, errorCode: ErrorCode.NONE };
}

function noOffset(partitionIndex: number, errorCode: Code = ErrorCode.NONE): FetchedPartition {
  return { partitionIndex, committedOffset: -1, committedLeaderEpoch: -1, metadata: '', errorCode };
}

function committedPartition(
  partitionIndex: number,
  { offset, leaderEpoch, metadata }: CommittedOffset,
  isForMirror: boolean,
): FetchedPartition {
  return {
    partitionIndex,
    committedOffset: offset,
    committedLeaderEpoch: leaderEpoch === LOCAL_COMMIT_EPOCH && !isForMirror ? -1 : leaderEpoch,
    metadata,
    errorCode: ErrorCode.NONE,
  };
}
