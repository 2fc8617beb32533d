/**
 * ConsumerGroupHeartbeat: joins, updates and removes a member, computes the target assignment if the group epoch has
 * increased, and reconciles the member with it. Error codes are the same as in Kafka 4.4.
 */
import { newUuid } from '../../../../../common/base/uuid.ts';
import type {
  ConsumerGroupHeartbeatRequest,
  ConsumerGroupHeartbeatResponse,
} from '../../../../../common/protocol/apis/consumer-group-heartbeat.ts';
import { ErrorCode } from '../../../../../common/protocol/error-codes.ts';
import type { GroupClient, GroupResult } from '../../group-type.ts';
import { admit, checkSize, findMember } from '../admission.ts';
import { JOINING_EPOCH, LEAVING_EPOCH, STATIC_LEAVING_EPOCH } from '../member.ts';
import {
  NO_ASSIGNED_PARTITIONS,
  ownsOnly,
  sameAssigned,
  toTopicPartitionList,
  withEpoch,
  withoutEpochs,
} from '../partitions.ts';
import { isRequestError, type RequestError } from '../request-error.ts';
import type { ConsumerGroups } from './consumer-groups.ts';
import { type ConsumerMember, newMember } from './member.ts';
import { applyMemberUpdate } from './member-update.ts';
import { checkHeartbeat } from './validation.ts';

type Reply = GroupResult<ConsumerGroupHeartbeatResponse>;

export function consumerHeartbeat(
  consumers: ConsumerGroups,
  request: ConsumerGroupHeartbeatRequest,
  client: GroupClient,
): Reply {
  const settings = consumers.settings(request.groupId);
  const error = checkHeartbeat(request, client.apiVersion, settings.assignors);
  if (error !== undefined) return errorResult(error);
  const { memberEpoch } = request;
  const outcome =
    memberEpoch === LEAVING_EPOCH || memberEpoch === STATIC_LEAVING_EPOCH
      ? leave(consumers, request)
      : updateMember(consumers, request, client);
  return isRequestError(outcome) ? errorResult(outcome) : outcome;
}

function errorResult({ errorCode, errorMessage }: RequestError): Reply {
  return {
    records: [],
    reply: { errorCode, errorMessage, memberId: null, memberEpoch: 0, heartbeatIntervalMs: 0, assignment: null },
  };
}

function updateMember(
  consumers: ConsumerGroups,
  request: ConsumerGroupHeartbeatRequest,
  client: GroupClient,
): Reply | RequestError {
  const { groupId, instanceId, memberEpoch, topicPartitions: owned } = request;
  const found = consumers.findOrCreate(groupId, memberEpoch === JOINING_EPOCH);
  if (isRequestError(found)) return found;
  const { group } = found;
  const sizeError = checkSize(group, request, consumers.settings(groupId).maxMembers);
  if (sizeError !== undefined) return sizeError;
  const memberId = request.memberId === '' ? newUuid(consumers.shard.random) : request.memberId;
  const admission = admit(group, {
    memberId,
    instanceId,
    memberEpoch,
    canCreate: memberEpoch === JOINING_EPOCH,
    ownsOnlyAssigned: ({ assigned }) => ownsOnly(owned, assigned),
    // A classic member does not announce that it is leaving.
    mayReplace: ({ classic }) => classic !== null,
  });
  if (isRequestError(admission)) return admission;
  const before = admission.member ?? newMember(memberId);
  const updated = applyRequest(before, request, client);
  const result = applyMemberUpdate(consumers, { group, before, updated, owned, client });
  if (isRequestError(result)) return result;
  found.onAccepted?.();
  const { member } = result;
  consumers.startSession(groupId, member);
  const { hasReconnected } = group.noteConnection(memberId, client.connection);
  const needsAssignment = hasReconnected || isFull(request) || !sameAssigned(before.assigned, member.assigned);
  const reply = {
    errorCode: ErrorCode.NONE,
    memberId,
    memberEpoch: member.memberEpoch,
    heartbeatIntervalMs: consumers.settings(groupId).heartbeatIntervalMs,
    assignment: needsAssignment ? { topicPartitions: toTopicPartitionList(member.assigned) } : null,
  };
  return { records: [...found.records, ...admission.records, ...result.records], reply };
}

/** The member with the data of the request. Fields that are null or -1 in the request keep their value. */
function applyRequest(
  member: ConsumerMember,
  request: ConsumerGroupHeartbeatRequest,
  client: GroupClient,
): ConsumerMember {
  const { subscribedTopicNames: names, rebalanceTimeoutMs } = request;
  return {
    ...member,
    instanceId: request.instanceId ?? member.instanceId,
    rackId: request.rackId ?? member.rackId,
    rebalanceTimeoutMs: rebalanceTimeoutMs === -1 ? member.rebalanceTimeoutMs : rebalanceTimeoutMs,
    serverAssignor: request.serverAssignor ?? member.serverAssignor,
    subscribedTopicNames: names === null ? member.subscribedTopicNames : new Set(names),
    subscribedTopicRegex: request.subscribedTopicRegex ?? member.subscribedTopicRegex,
    clientId: client.clientId,
    clientHost: client.clientHost,
    classic: null,
  };
}

/** A member sends all fields when it joins or after an error. It then needs its whole assignment again. */
function isFull(request: ConsumerGroupHeartbeatRequest): boolean {
  return (
    request.memberEpoch === JOINING_EPOCH ||
    (request.rebalanceTimeoutMs !== -1 &&
      (request.subscribedTopicNames !== null || request.subscribedTopicRegex !== null) &&
      request.topicPartitions !== null)
  );
}

function leave(consumers: ConsumerGroups, request: ConsumerGroupHeartbeatRequest): Reply | RequestError {
  const { groupId, memberId, memberEpoch, instanceId } = request;
  const group = consumers.find(groupId);
  if (group === undefined) return consumers.notFound(groupId);
  const member = findMember(group, request);
  if (isRequestError(member)) return member;
  const reply: ConsumerGroupHeartbeatResponse = {
    errorCode: ErrorCode.NONE,
    memberId,
    memberEpoch,
    heartbeatIntervalMs: 0,
    assignment: null,
  };
  if (instanceId === null || memberEpoch !== STATIC_LEAVING_EPOCH) {
    return consumers.fence(group, [member], `member ${memberId} left`, reply);
  }
  // The partitions stay assigned until the session expires. Their assignment epoch becomes 0, so that the member can
  // commit offsets for them when it rejoins.
  const away: ConsumerMember = {
    ...member,
    memberEpoch: STATIC_LEAVING_EPOCH,
    assigned: withEpoch(withoutEpochs(member.assigned), 0),
    pendingRevocation: NO_ASSIGNED_PARTITIONS,
  };
  return { records: [group.assignmentRecord(away)], reply };
}
