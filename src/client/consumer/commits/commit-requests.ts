/** Commits and fetches the offsets of a group, with or without a member id. Does not retry. */
import { offsetFields } from '../../../common/base/exact-values.ts';
import { partitionName, type TopicPartition } from '../../../common/base/units.ts';
import { ZERO_UUID } from '../../../common/base/uuid.ts';
import { offsetCommit } from '../../../common/protocol/apis/offset-commit.ts';
import { offsetFetch } from '../../../common/protocol/apis/offset-fetch.ts';
import { ErrorCode } from '../../../common/protocol/error-codes.ts';
import { brokerError } from '../../base/errors.ts';
import { indexesByTopic } from '../../base/group-by-topic.ts';
import {
  type CommittedOffset,
  type MemberIdentity,
  type OffsetToCommit,
  topicsByRequest,
} from '../../cluster/committed-offsets.ts';
import type { CoordinatorLink } from '../../cluster/coordinator-link.ts';

/** Returns the error code of each offset, in the same order. Rejects if there is no response. */
export async function commitOffsets(
  link: CoordinatorLink,
  { memberId, epoch, instanceId }: MemberIdentity,
  offsets: readonly OffsetToCommit[],
): Promise<number[]> {
  const member = { groupId: link.key, memberId, generationIdOrMemberEpoch: epoch, groupInstanceId: instanceId };
  const responses = await Promise.all(
    topicsByRequest(offsets).map(({ hasIds, topics }) => {
      const atMostVersion = hasIds ? Infinity : offsetCommit.before.topicIds;
      return link.request('offsets', offsetCommit, { ...member, topics }, { atMostVersion });
    }),
  );
  const codes = new Map<string, number>();
  for (const { name, topicId, partitions } of responses.flatMap(({ topics }) => topics)) {
    for (const { partitionIndex, errorCode } of partitions) {
      codes.set(partitionName(name || topicId, partitionIndex), errorCode);
      link.forgetAfter(errorCode);
    }
  }
  // A partition that the response leaves out may not be committed.
  return offsets.map(
    ({ topic, topicId = ZERO_UUID, partition }) =>
      codes.get(partitionName(topicId, partition)) ??
      codes.get(partitionName(topic, partition)) ??
      ErrorCode.UNKNOWN_SERVER_ERROR,
  );
}

/**
 * Returns the committed offsets in the order of the partitions. With `requireStable`, waits for open transactions that commit offsets.
 * Rejects with the first error. `member` is needed with the protocol of KIP-848 only.
 */
export async function fetchCommitted(
  link: CoordinatorLink,
  member: MemberIdentity | undefined,
  partitions: readonly TopicPartition[],
  { requireStable = true } = {},
): Promise<CommittedOffset[]> {
  const { key: groupId } = link;
  const topics = indexesByTopic(partitions).map((topic) => ({ ...topic, topicId: ZERO_UUID }));
  const identity = { memberId: member?.memberId ?? null, memberEpoch: member?.epoch ?? -1 };
  const response = await link.request(
    'offsets',
    offsetFetch,
    (connection) =>
      connection.versions.choose(offsetFetch, offsetFetch.before.topicIds) >= offsetFetch.since.groupList
        ? { groupId: '', topics: [], groups: [{ groupId, ...identity, topics }], requireStable }
        : {
            groupId,
            topics,
            groups: [],
            requireStable:
              requireStable &&
              connection.versions.choose(offsetFetch, offsetFetch.before.topicIds) >= offsetFetch.since.requireStable,
          },
    { atMostVersion: offsetFetch.before.topicIds },
  );
  const group = response.groups[0] ?? response;
  const found = group.topics.flatMap((topic) => topic.partitions.map((each) => ({ topic: topic.name, ...each })));
  const failure = [group, ...found].find(({ errorCode }) => errorCode !== ErrorCode.NONE)?.errorCode;
  if (failure !== undefined) {
    link.forgetAfter(failure);
    throw brokerError(failure, `offsets of group ${groupId}`);
  }
  const byPartition = new Map(found.map((each) => [`${each.topic}/${each.partitionIndex}`, each]));
  return partitions.map(({ topic, partition }) => {
    const each = byPartition.get(`${topic}/${partition}`);
    if (each === undefined) {
      const about = `the offset of group ${groupId} in ${partitionName(topic, partition)}`;
      throw brokerError(ErrorCode.UNKNOWN_SERVER_ERROR, about, 'missing from the response');
    }
    const { committedOffset: offset, committedLeaderEpoch: leaderEpoch, metadata } = each;
    return { topic, partition, ...offsetFields(offset), leaderEpoch, metadata: metadata ?? '' };
  });
}
