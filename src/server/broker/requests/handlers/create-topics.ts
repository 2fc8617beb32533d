/** CreateTopics (19), versions 2-7. The controller handles it. */

import { withTimeout } from '../../../../common/base/scheduling/waiting.ts';
import { type CreateTopicsResponse, createTopics } from '../../../../common/protocol/apis/create-topics.ts';
import { ErrorCode } from '../../../../common/protocol/error-codes.ts';
import { CLUSTER_NAME, ResourceType } from '../../../../common/security/acl-types.ts';
import { Operation } from '../../../../common/security/operations.ts';
import { needsClusterPermission } from '../../../state/topic-policy.ts';
import { withMutationQuota } from '../../quotas/partition-changes.ts';
import type { BrokerServices } from '../../services.ts';
import { handler } from '../handler.ts';
import { onTopics } from '../required-permissions.ts';

/** Metadata takes longer than this to arrive only if this broker is isolated. The topics exist regardless. */
const MAX_METADATA_WAIT_MS = 2000;

export const handleCreateTopics = (services: BrokerServices) =>
  handler(
    createTopics,
    [onTopics(Operation.create, 'topics', 'name', { orOnCluster: Operation.create })],
    async (request, context): Promise<CreateTopicsResponse> => {
      const { access } = context;
      const attaches = request.topics.some(({ configs }) => configs.some(({ name }) => needsClusterPermission(name)));
      const mayAttach = attaches && access.allows(Operation.alter, ResourceType.cluster, CLUSTER_NAME);
      const response = await withMutationQuota(context, createTopics.since.quotaError, (quota) =>
        services.controller.createTopics(request, quota, { mayAttach }),
      );
      const topics = response.topics.map((topic) =>
        access.has(Operation.describeConfigs, ResourceType.topic, topic.name) ? topic : withoutConfigs(topic),
      );
      return { ...response, topics };
    },
    {
      forController: true,
      afterForwarding: ({ validateOnly, timeoutMs }, response) =>
        validateOnly || timeoutMs <= 0 ? undefined : untilKnown(services, response, timeoutMs),
    },
  );

/**
 * Waits for the new topics to appear in the local metadata, which the controller's response can overtake. KafkaJS
 * immediately asks the same broker for them, and fails if they are unknown.
 */
function untilKnown(
  { quorum, clock }: BrokerServices,
  { topics }: CreateTopicsResponse,
  timeoutMs: number,
): Promise<void> | undefined {
  const created = topics.filter(({ errorCode }) => errorCode === ErrorCode.NONE);
  const areKnown = (): boolean => created.every(({ name }) => quorum.image().topics.byName.has(name));
  if (areKnown()) return undefined;
  let unsubscribe: () => void;
  const known = new Promise<void>((resolve) => {
    unsubscribe = quorum.subscribe(() => {
      if (areKnown()) resolve();
    });
  });
  return withTimeout(clock, Math.min(timeoutMs, MAX_METADATA_WAIT_MS), known).finally(() => unsubscribe());
}

/** For clients that may create a topic, but not see its configs. */
function withoutConfigs(topic: CreateTopicsResponse['topics'][number]): typeof topic {
  const { errorCode, errorMessage, name, topicId } = topic;
  if (errorCode !== ErrorCode.NONE) return topic;
  const topicConfigErrorCode = ErrorCode.TOPIC_AUTHORIZATION_FAILED;
  return { errorCode, errorMessage, name, topicId, configs: [], topicConfigErrorCode };
}
