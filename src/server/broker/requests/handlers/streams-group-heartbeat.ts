/**
 * StreamsGroupHeartbeat (88), versions 0-1: a Kafka Streams thread joins, stays in or leaves a streams group
 * (KIP-1071), and receives its tasks. The broker creates the topology's internal topics if the client is authorized to.
 */
import {
  type StreamsGroupHeartbeatResponse as Response,
  streamsGroupHeartbeat,
} from '../../../../common/protocol/apis/streams-group-heartbeat.ts';
import { ErrorCode } from '../../../../common/protocol/error-codes.ts';
import type { Access } from '../../../../common/security/access.ts';
import { CLUSTER_NAME, ResourceType } from '../../../../common/security/acl-types.ts';
import { Operation } from '../../../../common/security/operations.ts';
import { isInternalTopic } from '../../../config/system-topics.ts';
import { topicNameProblem } from '../../../controller/topic-names.ts';
import {
  type StreamsHeartbeatReply,
  streamsHeartbeatError,
} from '../../../coordinator/group/modern/streams/heartbeat.ts';
import { STATUS, someOf } from '../../../coordinator/group/modern/streams/status.ts';
import { topicsOf } from '../../../coordinator/group/modern/streams/subtopology.ts';
import type { BrokerServices } from '../../services.ts';
import { groupClientOf } from '../group-client.ts';
import { whyNoStreamsGroups } from '../group-protocols.ts';
import { handler } from '../handler.ts';
import { onGroup } from '../required-permissions.ts';

/** A failed topic creation is retried after this many heartbeat intervals. */
const BACKOFF_INTERVALS = 2;

export const handleStreamsGroupHeartbeat = (services: BrokerServices) =>
  handler(streamsGroupHeartbeat, [onGroup(Operation.read)], async (request, context): Promise<Response> => {
    const disabled = whyNoStreamsGroups(services);
    if (disabled !== undefined) return errorResponse(ErrorCode.UNSUPPORTED_VERSION, disabled);
    const rejection = checkTopics(topicsOf(request.topology?.subtopologies ?? []), context.access);
    if (rejection !== undefined) return rejection;
    const reply = await services.groups.streamsGroupHeartbeat(request, groupClientOf(context));
    const { response, missingTopics } = reply;
    const obstacle = missingTopics.length === 0 ? undefined : createMissingTopics(services, reply, context.access);
    if (obstacle === undefined) return response;
    const status = response.status!.map((each) =>
      each.statusCode === STATUS.MISSING_INTERNAL_TOPICS
        ? { ...each, statusDetail: `${each.statusDetail} ${obstacle}` }
        : each,
    );
    return { ...response, status };
  });

function checkTopics(topics: readonly string[], access: Access): Response | undefined {
  const invalid = topics.filter((name) => isInternalTopic(name) || topicNameProblem(name) !== undefined);
  if (invalid.length > 0) {
    const message = `These topic names are invalid or reserved for Kafka's internal topics: ${someOf(invalid)}.`;
    return errorResponse(ErrorCode.STREAMS_INVALID_TOPOLOGY, message);
  }
  const denied = topics.filter((name) => !access.allows(Operation.describe, ResourceType.topic, name));
  if (denied.length === 0) return undefined;
  return errorResponse(ErrorCode.TOPIC_AUTHORIZATION_FAILED, `The client may not describe ${someOf(denied)}.`);
}

/** Does not wait for the controller. Returns why the topics cannot be created, if that is known. */
function createMissingTopics(
  { streamsTopicCreation }: BrokerServices,
  { response, missingTopics }: StreamsHeartbeatReply,
  access: Access,
): string | undefined {
  if (!access.has(Operation.create, ResourceType.cluster, CLUSTER_NAME)) {
    const denied = missingTopics.filter(({ name }) => !access.allows(Operation.create, ResourceType.topic, name));
    if (denied.length > 0) return `The client may not create ${someOf(denied.map(({ name }) => name))}.`;
  }
  const failures = streamsTopicCreation.start(missingTopics, BACKOFF_INTERVALS * response.heartbeatIntervalMs!);
  return failures.length === 0 ? undefined : `The broker could not create ${someOf(failures)}.`;
}

function errorResponse(errorCode: ErrorCode, errorMessage: string): Response {
  return streamsHeartbeatError({ errorCode, errorMessage }).response;
}
