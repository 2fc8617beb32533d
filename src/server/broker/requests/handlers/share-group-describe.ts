/** ShareGroupDescribe (77), version 1: share groups with their members and assignments. */

import { shareGroupDescribe } from '../../../../common/protocol/apis/share-group-describe.ts';
import { ErrorCode } from '../../../../common/protocol/error-codes.ts';
import type { Access } from '../../../../common/security/access.ts';
import { ResourceType } from '../../../../common/security/acl-types.ts';
import { Operation } from '../../../../common/security/operations.ts';
import { type DescribedShareGroup, shareGroupErrorResponse } from '../../../coordinator/group/modern/share/describe.ts';
import { ShareGroupService } from '../../../coordinator/group/modern/share/share-group-service.ts';
import type { BrokerServices } from '../../services.ts';
import { withAuthorizedOperations } from '../group-operations.ts';
import { whyNoShareGroups } from '../group-protocols.ts';
import { handler } from '../handler.ts';
import { limitRepeats } from '../repeat-limit.ts';
import { onGroups } from '../required-permissions.ts';

export const handleShareGroupDescribe = (services: BrokerServices) =>
  handler(shareGroupDescribe, [onGroups(Operation.describe, 'groupIds')], async (request, { access }) => {
    const errorMessage = whyNoShareGroups(services);
    const describe = async (groupId: string): Promise<DescribedShareGroup> => {
      if (errorMessage !== undefined) {
        return shareGroupErrorResponse(groupId, { errorCode: ErrorCode.UNSUPPORTED_VERSION, errorMessage });
      }
      if (groupId === '') return shareGroupErrorResponse(groupId, { errorCode: ErrorCode.INVALID_GROUP_ID });
      return withoutDeniedTopics(await new ShareGroupService(services).describe(groupId), access);
    };
    const groups = await Promise.all(limitRepeats(request.groupIds).map(describe));
    return { groups: request.includeAuthorizedOperations ? withAuthorizedOperations(groups, access) : groups };
  });

/** A client sees the members only if it may describe all topics that are assigned to them. */
function withoutDeniedTopics(group: DescribedShareGroup, access: Access): DescribedShareGroup {
  const topics = group.members.flatMap(({ assignment }) => assignment.topicPartitions);
  if (topics.every(({ topicName }) => access.allows(Operation.describe, ResourceType.topic, topicName))) return group;
  const errorMessage = 'The group has assigned topics that the client is not authorized to describe.';
  return shareGroupErrorResponse(group.groupId, { errorCode: ErrorCode.TOPIC_AUTHORIZATION_FAILED, errorMessage });
}
