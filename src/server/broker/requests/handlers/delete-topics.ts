/** DeleteTopics (20), versions 1-6: by name, from version 6 on also by id. The controller handles it. */

import { ZERO_UUID } from '../../../../common/base/uuid.ts';
import {
  type DeleteTopicsRequest,
  type DeleteTopicsResponse,
  deleteTopics,
} from '../../../../common/protocol/apis/delete-topics.ts';
import { ErrorCode, errorMessage } from '../../../../common/protocol/error-codes.ts';
import type { Access } from '../../../../common/security/access.ts';
import { CLUSTER_NAME, ResourceType } from '../../../../common/security/acl-types.ts';
import { Operation } from '../../../../common/security/operations.ts';
import { withMutationQuota } from '../../quotas/partition-changes.ts';
import type { BrokerServices } from '../../services.ts';
import { handler } from '../handler.ts';

type TopicState = DeleteTopicsRequest['topics'][number];
type TopicResult = DeleteTopicsResponse['responses'][number];

export const handleDeleteTopics = ({ controller, topics: topicLookup }: BrokerServices) =>
  handler(
    deleteTopics,
    'checked by the handler',
    (request, context) =>
      withMutationQuota(context, deleteTopics.since.quotaError, async (quota): Promise<DeleteTopicsResponse> => {
        const { access } = context;
        if (access.has(Operation.delete, ResourceType.cluster, CLUSTER_NAME))
          return controller.deleteTopics(request, quota);
        const denied: TopicResult[] = [];
        const mayDelete = ({ name, topicId }: TopicState): boolean => {
          const topic = name ?? topicLookup.topicName(topicId);
          const denial = topic === undefined ? undefined : denialFor(topic, access, topicLookup);
          if (denial === undefined) return true;
          // A request by id must not reveal the name of a topic that the client may not describe.
          const shownName = denial === 'hidden' ? name : topic!;
          const errorCode = ErrorCode.TOPIC_AUTHORIZATION_FAILED;
          denied.push({ errorCode, errorMessage: errorMessage(errorCode), name: shownName, topicId });
          return false;
        };
        const topics = request.topics.filter(mayDelete);
        const topicNames = request.topicNames.filter((name) => mayDelete({ name, topicId: ZERO_UUID }));
        if (topics.length + topicNames.length === 0) return { responses: denied };
        const { responses } = await controller.deleteTopics({ ...request, topics, topicNames }, quota);
        return { responses: [...responses, ...denied] };
      }),
    { forController: true },
  );

/** Undefined if the client may delete the topic, or learn that it does not exist. */
function denialFor(
  topic: string,
  access: Access,
  topicLookup: BrokerServices['topics'],
): 'hidden' | 'visible' | undefined {
  if (!access.has(Operation.describe, ResourceType.topic, topic)) return 'hidden';
  const isAllowed = !topicLookup.hasPartition(topic, 0) || access.allows(Operation.delete, ResourceType.topic, topic);
  return isAllowed ? undefined : 'visible';
}
