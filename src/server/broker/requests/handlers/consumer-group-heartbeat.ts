/**
 * ConsumerGroupHeartbeat (68), versions 0-1: a member joins, stays in or leaves a group of the KIP-848 protocol, and
 * receives its assignment.
 */
import { consumerGroupHeartbeat } from '../../../../common/protocol/apis/consumer-group-heartbeat.ts';
import { ErrorCode } from '../../../../common/protocol/error-codes.ts';
import { Operation } from '../../../../common/security/operations.ts';
import type { BrokerServices } from '../../services.ts';
import { groupClientOf } from '../group-client.ts';
import { servesConsumerProtocol } from '../group-protocols.ts';
import { handler } from '../handler.ts';
import { onGroup, onTopics } from '../required-permissions.ts';

export const handleConsumerGroupHeartbeat = (services: BrokerServices) =>
  handler(
    consumerGroupHeartbeat,
    [onGroup(Operation.read), onTopics(Operation.describe, 'subscribedTopicNames', undefined, { all: true })],
    (request, context) =>
      servesConsumerProtocol(services)
        ? services.groups.consumerGroupHeartbeat(request, groupClientOf(context))
        : { errorCode: ErrorCode.UNSUPPORTED_VERSION },
  );
