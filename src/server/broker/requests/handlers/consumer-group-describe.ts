/** ConsumerGroupDescribe (69), versions 0-1: groups of the KIP-848 protocol, with their members' current and target assignments. */

import {
  type ConsumerGroupDescribeResponse,
  consumerGroupDescribe,
} from '../../../../common/protocol/apis/consumer-group-describe.ts';
import { ErrorCode } from '../../../../common/protocol/error-codes.ts';
import type { Access } from '../../../../common/security/access.ts';
import { ResourceType } from '../../../../common/security/acl-types.ts';
import { Operation } from '../../../../common/security/operations.ts';
import { consumerGroupErrorResponse } from '../../../coordinator/group/modern/consumer/describe.ts';
import type { BrokerServices } from '../../services.ts';
import { withAuthorizedOperations } from '../group-operations.ts';
import { servesConsumerProtocol } from '../group-protocols.ts';
import { handler } from '../handler.ts';
import { limitRepeats } from '../repeat-limit.ts';
import { onGroups } from '../required-permissions.ts';

export const handleConsumerGroupDescribe = (services: BrokerServices) =>
  handler(
    consumerGroupDescribe,
    [onGroups(Operation.describe, 'groupIds')],
    async (request, context): Promise<ConsumerGroupDescribeResponse> => {
      if (!servesConsumerProtocol(services)) {
        const groups = request.groupIds.map((groupId) =>
          consumerGroupErrorResponse(groupId, ErrorCode.UNSUPPORTED_VERSION),
        );
        return { groups };
      }
      const described = await services.groups.describeConsumerGroups(limitRepeats(request.groupIds));
      const groups = described.map((group) => withoutDeniedTopics(group, context.access));
      if (!request.includeAuthorizedOperations) return { groups };
      return { groups: withAuthorizedOperations(groups, context.access) };
    },
  );

type DescribedGroup = ConsumerGroupDescribeResponse['groups'][number];

/** A client sees the members only if it may describe all topics that are assigned to them. */
function withoutDeniedTopics(group: DescribedGroup, access: Access): DescribedGroup {
  const topics = group.members.flatMap(({ assignment, targetAssignment }) =>
    [assignment, targetAssignment].flatMap(({ topicPartitions }) => topicPartitions.map(({ topicName }) => topicName)),
  );
  if (topics.every((name) => access.allows(Operation.describe, ResourceType.topic, name))) return group;
  const errorMessage = 'The group has assigned topics that the client is not authorized to describe.';
  return { ...consumerGroupErrorResponse(group.groupId, ErrorCode.TOPIC_AUTHORIZATION_FAILED), errorMessage };
}
