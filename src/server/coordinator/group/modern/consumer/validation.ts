/** Validates the fields of a ConsumerGroupHeartbeat request independently of the group. */

import {
  type ConsumerGroupHeartbeatRequest,
  consumerGroupHeartbeat,
} from '../../../../../common/protocol/apis/consumer-group-heartbeat.ts';
import { ErrorCode } from '../../../../../common/protocol/error-codes.ts';
import type { Assignor } from '../../assignors/assignor.ts';
import { JOINING_EPOCH, LEAVING_EPOCH, STATIC_LEAVING_EPOCH } from '../member.ts';
import { type RequestError, requestError } from '../request-error.ts';

export function checkHeartbeat(
  request: ConsumerGroupHeartbeatRequest,
  version: number,
  assignors: readonly Assignor[],
): RequestError | undefined {
  const problem = findProblem(request, version);
  if (problem !== undefined) return requestError(ErrorCode.INVALID_REQUEST, problem);
  const { serverAssignor } = request;
  if (serverAssignor === null || assignors.some(({ name }) => name === serverAssignor)) return undefined;
  const names = assignors.map(({ name }) => name).join(', ');
  return requestError(
    ErrorCode.UNSUPPORTED_ASSIGNOR,
    `ServerAssignor ${serverAssignor} is not supported. Supported assignors: ${names}.`,
  );
}

function findProblem(request: ConsumerGroupHeartbeatRequest, version: number): string | undefined {
  const { memberEpoch } = request;
  const needsId =
    version >= consumerGroupHeartbeat.since.ownMemberIds || memberEpoch > 0 || memberEpoch === LEAVING_EPOCH;
  if (needsId && isBlank(request.memberId)) return 'MemberId must not be empty.';
  if (isBlank(request.groupId)) return 'GroupId must not be empty.';
  if (isBlank(request.instanceId)) return 'InstanceId must not be empty.';
  if (isBlank(request.rackId)) return 'RackId must not be empty.';
  if (memberEpoch === JOINING_EPOCH) return findJoinProblem(request);
  if (memberEpoch === STATIC_LEAVING_EPOCH) {
    return request.instanceId === null ? 'InstanceId must be set when a static member leaves temporarily.' : undefined;
  }
  return memberEpoch < STATIC_LEAVING_EPOCH ? `MemberEpoch ${memberEpoch} is invalid.` : undefined;
}

function findJoinProblem(request: ConsumerGroupHeartbeatRequest): string | undefined {
  if (request.rebalanceTimeoutMs === -1) return 'RebalanceTimeoutMs is required when a member joins.';
  if (request.topicPartitions === null || request.topicPartitions.length > 0) {
    return 'TopicPartitions must be an empty list when a member joins.';
  }
  if (request.subscribedTopicNames === null && request.subscribedTopicRegex === null) {
    return 'SubscribedTopicNames or SubscribedTopicRegex is required when a member joins.';
  }
  return undefined;
}

function isBlank(text: string | null): boolean {
  return text !== null && text.trim() === '';
}
