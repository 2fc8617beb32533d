/** StreamsGroupDescribe (89), versions 0-1: streams groups with their topologies and the tasks of their members. */
import {
  type StreamsGroupDescribeResponse,
  streamsGroupDescribe,
} from '../../../../common/protocol/apis/streams-group-describe.ts';
import { ErrorCode } from '../../../../common/protocol/error-codes.ts';
import type { Access } from '../../../../common/security/access.ts';
import { ResourceType } from '../../../../common/security/acl-types.ts';
import { Operation } from '../../../../common/security/operations.ts';
import {
  type DescribedStreamsGroup,
  streamsGroupErrorResponse,
} from '../../../coordinator/group/modern/streams/describe.ts';
import { topicsOf } from '../../../coordinator/group/modern/streams/subtopology.ts';
import type { BrokerServices } from '../../services.ts';
import { withAuthorizedOperations } from '../group-operations.ts';
import { whyNoStreamsGroups } from '../group-protocols.ts';
import { handler } from '../handler.ts';
import { limitRepeats } from '../repeat-limit.ts';
import { onGroups } from '../required-permissions.ts';

/** Kafka stores the processors of a topology only with a Java plug-in. */
const DESCRIPTION_NOT_STORED = 1;

export const handleStreamsGroupDescribe = (services: BrokerServices) =>
  handler(
    streamsGroupDescribe,
    [onGroups(Operation.describe, 'groupIds')],
    async (request, { access }): Promise<StreamsGroupDescribeResponse> => {
      if (whyNoStreamsGroups(services) !== undefined) {
        return { groups: request.groupIds.map((id) => streamsGroupErrorResponse(id, ErrorCode.UNSUPPORTED_VERSION)) };
      }
      const described = await services.groups.describeStreamsGroups(limitRepeats(request.groupIds));
      const groups = described
        .map((group) => withoutDeniedTopics(group, access))
        .map((group) =>
          request.includeTopologyDescription && group.errorCode === ErrorCode.NONE
            ? { ...group, topologyDescriptionStatus: DESCRIPTION_NOT_STORED }
            : group,
        );
      return { groups: request.includeAuthorizedOperations ? withAuthorizedOperations(groups, access) : groups };
    },
  );

/** A client sees a group only if it may describe all topics of its topology. */
function withoutDeniedTopics(group: DescribedStreamsGroup, access: Access): DescribedStreamsGroup {
  const topics = topicsOf(group.topology?.subtopologies ?? []);
  if (topics.every((name) => access.allows(Operation.describe, ResourceType.topic, name))) return group;
  const errorMessage = "The group's topology has topics that the client is not authorized to describe.";
  return { ...streamsGroupErrorResponse(group.groupId, ErrorCode.TOPIC_AUTHORIZATION_FAILED), errorMessage };
}
