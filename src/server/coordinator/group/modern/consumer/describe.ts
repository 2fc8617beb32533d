/** ConsumerGroupDescribe: a consumer group with the current and the target assignment of its members. */

import type { ConsumerGroupDescribeResponse } from '../../../../../common/protocol/apis/consumer-group-describe.ts';
import { ErrorCode } from '../../../../../common/protocol/error-codes.ts';
import type { MetadataImage } from '../../../../metadata/image.ts';
import type { TopicPartitions } from '../../assignors/assignor.ts';
import { toTopicPartitionList, withoutEpochs } from '../partitions.ts';
import type { ConsumerGroups } from './consumer-groups.ts';
import type { ConsumerMember } from './member.ts';

export type DescribedConsumerGroup = ConsumerGroupDescribeResponse['groups'][number];
type DescribedMember = DescribedConsumerGroup['members'][number];
type DescribedAssignment = DescribedMember['assignment'];

const MEMBER_TYPE = { CLASSIC: 0, CONSUMER: 1 } as const;

export function describeConsumerGroup(consumers: ConsumerGroups, groupId: string): DescribedConsumerGroup {
  const group = consumers.find(groupId);
  if (group === undefined) return { ...EMPTY, groupId, ...consumers.notFound(groupId) };
  return {
    ...EMPTY,
    groupId,
    groupState: group.stateName,
    groupEpoch: group.groupEpoch,
    assignmentEpoch: group.assignmentEpoch,
    assignorName: group.preferredAssignor() ?? consumers.settings(groupId).assignors[0]!.name,
    lastRebalance: consumers.shard.rebalances.last(groupId) ?? null,
    members: [...group.members.values()].map((member) =>
      describeMember(member, group.targetOf(member), consumers.shard.image()),
    ),
  };
}

/** A response that contains only an error. */
export function consumerGroupErrorResponse(groupId: string, errorCode: ErrorCode): DescribedConsumerGroup {
  return { ...EMPTY, groupId, errorCode };
}

const EMPTY = {
  errorCode: ErrorCode.NONE,
  errorMessage: null,
  groupState: '',
  groupEpoch: 0,
  assignmentEpoch: 0,
  assignorName: '',
  members: [],
};

function describeMember(member: ConsumerMember, target: TopicPartitions, image: MetadataImage): DescribedMember {
  // A member owns partitions that it must revoke until it confirms that it has revoked them.
  const held = new Map(withoutEpochs(member.assigned));
  for (const [topicId, partitions] of withoutEpochs(member.pendingRevocation)) {
    held.set(topicId, new Set([...(held.get(topicId) ?? []), ...partitions]));
  }
  return {
    memberId: member.memberId,
    instanceId: member.instanceId,
    rackId: member.rackId,
    memberEpoch: member.memberEpoch,
    clientId: member.clientId,
    clientHost: member.clientHost,
    subscribedTopicNames: [...member.subscribedTopicNames].sort(),
    subscribedTopicRegex: member.subscribedTopicRegex,
    assignment: named(held, image),
    targetAssignment: named(target, image),
    memberType: member.classic === null ? MEMBER_TYPE.CONSUMER : MEMBER_TYPE.CLASSIC,
  };
}

/** Deleted topics have no name and are left out. */
function named(partitions: TopicPartitions, image: MetadataImage): DescribedAssignment {
  const topicPartitions = toTopicPartitionList(partitions).flatMap((topic) => {
    const topicName = image.topics.byId.get(topic.topicId)?.name;
    return topicName === undefined ? [] : [{ ...topic, topicName }];
  });
  return { topicPartitions };
}
