/** ShareGroupDescribe: a share group with its members and their assignments. */
import type { ShareGroupDescribeResponse } from '../../../../../common/protocol/apis/share-group-describe.ts';
import { ErrorCode } from '../../../../../common/protocol/error-codes.ts';
import { SIMPLE_ASSIGNOR_NAME } from '../../assignors/simple.ts';
import { toTopicPartitionList } from '../partitions.ts';
import type { ShareGroups } from './share-groups.ts';

export type DescribedShareGroup = ShareGroupDescribeResponse['groups'][number];

export function describeShareGroup(shares: ShareGroups, groupId: string): DescribedShareGroup {
  const group = shares.find(groupId);
  if (group === undefined) return shareGroupErrorResponse(groupId, shares.notFound(groupId));
  const { byId } = shares.shard.image().topics;
  return {
    errorCode: ErrorCode.NONE,
    groupId,
    groupState: group.stateName,
    groupEpoch: group.groupEpoch,
    assignmentEpoch: group.assignmentEpoch,
    assignorName: SIMPLE_ASSIGNOR_NAME,
    members: Array.from(group.members.values(), (member) => ({
      memberId: member.memberId,
      rackId: member.rackId,
      memberEpoch: member.memberEpoch,
      clientId: member.clientId,
      clientHost: member.clientHost,
      subscribedTopicNames: [...member.subscribedTopicNames].sort(),
      assignment: {
        // Deleted topics have no name and are left out.
        topicPartitions: toTopicPartitionList(member.assigned).flatMap((topic) => {
          const topicName = byId.get(topic.topicId)?.name;
          return topicName === undefined ? [] : [{ ...topic, topicName }];
        }),
      },
    })),
  };
}

export function shareGroupErrorResponse(
  groupId: string,
  error: { readonly errorCode: ErrorCode; readonly errorMessage?: string },
): DescribedShareGroup {
  return { ...error, groupId, groupState: '', assignorName: '', members: [] };
}
