/** Commits and fetches the offsets of a group, with or without a member id. Does not retry. */
import { exactOffsetOf, offsetFields } from '../../../common/base/exact-values.ts';
import { type LeaderEpoch, type Offset, partitionName, type TopicPartition } from '../../../common/base/units.ts';
import { ZERO_UUID } from '../../../common/base/uuid.ts';
import { offsetCommit } from '../../../common/protocol/apis/offset-commit.ts';
import { offsetFetch } from '../../../common/protocol/apis/offset-fetch.ts';
import { ErrorCode } from '../../../common/protocol/error-codes.ts';
import type { CoordinatorLink } from '../../coordinator-link.ts';
import { brokerError } from '../../errors.ts';
import { groupByTopic, indexesByTopic } from '../../group-by-topic.ts';
import type { MemberIdentity } from './membership.ts';

/** An offset to commit, or a committed one, as programs see it. */
export interface CommitPoint extends TopicPartition {
  /** The next record to read. */
  readonly offset: bigint;
  readonly leaderEpoch?: LeaderEpoch;
  /** Any text that the program wants to keep with the offset. */
  readonly metadata?: string;
}

/** A `CommitPoint` inside the client, which calculates with numbers. */
export interface OffsetToCommit extends Omit<CommitPoint, 'offset'> {
  readonly offset: Offset;
  /** Only beyond 2^53. */
  readonly exactOffset?: string;
}

export interface CommittedOffset extends TopicPartition {
  /** -1 if no offset is committed. */
  readonly offset: Offset;
  /** Only beyond 2^53. */
  readonly exactOffset?: string;
  /** Epoch of the leader that wrote the record before the offset; -1 if it is unknown. */
  readonly leaderEpoch: LeaderEpoch;
  readonly metadata: string;
}

/** Returns the first error of any partition, or NONE. Rejects if there is no response. */
export async function commitOffsets(
  link: CoordinatorLink,
  { memberId, epoch, instanceId }: MemberIdentity,
  offsets: readonly OffsetToCommit[],
): Promise<number> {
  const topics = groupByTopic(offsets, ({ partition, offset, exactOffset, leaderEpoch, metadata }) => ({
    partitionIndex: partition,
    committedOffset: exactOffsetOf({ offset, exactOffset }),
    committedLeaderEpoch: leaderEpoch ?? -1,
    committedMetadata: metadata ?? '',
  })).map((topic) => ({ ...topic, topicId: ZERO_UUID }));
  const { key: groupId } = link;
  const body = { groupId, memberId, generationIdOrMemberEpoch: epoch, groupInstanceId: instanceId, topics };
  const response = await link.request('offsets', offsetCommit, body, { atMostVersion: offsetCommit.before.topicIds });
  const codes = response.topics.flatMap(({ partitions }) => partitions.map(({ errorCode }) => errorCode));
  // A partition that the response leaves out may not be committed.
  const requested = new Set(offsets.map(({ topic, partition }) => partitionName(topic, partition)));
  const missing = codes.length < requested.size ? ErrorCode.UNKNOWN_SERVER_ERROR : ErrorCode.NONE;
  const failure = codes.find((code) => code !== ErrorCode.NONE) ?? missing;
  link.forgetAfter(failure);
  return failure;
}

/**
 * Returns the committed offsets in the order of the partitions. Waits for open transactions that commit offsets.
 * Rejects with the first error. `member` is needed with the protocol of KIP-848 only.
 */
export async function fetchCommitted(
  link: CoordinatorLink,
  member: MemberIdentity | undefined,
  partitions: readonly TopicPartition[],
): Promise<CommittedOffset[]> {
  const { key: groupId } = link;
  const topics = indexesByTopic(partitions).map((topic) => ({ ...topic, topicId: ZERO_UUID }));
  const identity = { memberId: member?.memberId ?? null, memberEpoch: member?.epoch ?? -1 };
  const response = await link.request(
    'offsets',
    offsetFetch,
    (connection) =>
      connection.versions.choose(offsetFetch, offsetFetch.before.topicIds) >= offsetFetch.since.groupList
        ? { groupId: '', topics: [], groups: [{ groupId, ...identity, topics }], requireStable: true }
        : {
            groupId,
            topics,
            groups: [],
            requireStable:
              connection.versions.choose(offsetFetch, offsetFetch.before.topicIds) >= offsetFetch.since.requireStable,
          },
    { atMostVersion: offsetFetch.before.topicIds },
  );
  const group = response.groups[0] ?? response;
  const found = group.topics.flatMap((topic) => topic.partitions.map((each) => ({ topic: topic.name, ...each })));
  const failure = [group, ...found].find(({ errorCode }) => errorCode !== ErrorCode.NONE)?.errorCode;
  if (failure !== undefined) {
    link.forgetAfter(failure);
    throw brokerError(failure, `the offsets of group ${groupId}`);
  }
  const byPartition = new Map(found.map((each) => [`${each.topic}/${each.partitionIndex}`, each]));
  return partitions.map(({ topic, partition }) => {
    const each = byPartition.get(`${topic}/${partition}`);
    if (each === undefined) {
      const about = `the offset of group ${groupId} in ${partitionName(topic, partition)}`;
      throw brokerError(ErrorCode.UNKNOWN_SERVER_ERROR, about, 'the response does not contain it');
    }
    const { committedOffset: offset, committedLeaderEpoch: leaderEpoch, metadata } = each;
    return { topic, partition, ...offsetFields(offset), leaderEpoch, metadata: metadata ?? '' };
  });
}
