/**
 * ConsumerGroupHeartbeat: joins, updates and removes a member, computes the target assignment if the group epoch has
 * increased, and reconciles the member with it. Error codes are the same as in Kafka 4.4.
 */
import { newUuid } from '../../../../base/uuid.ts';
import type {
  ConsumerGroupHeartbeatRequest,
  ConsumerGroupHeartbeatResponse,
} from '../../../../protocol/apis/consumer-group-heartbeat.ts';
import { ErrorCode } from '../../../../protocol/error-codes.ts';
import type { GroupClient } from '../../classic/context.ts';
import type { GroupRecord, GroupResult } from '../../records.ts';
import { type AdmissionRequest, admit, checkSize } from '../admission.ts';
import { isRequestError, type RequestError, requestError } from '../request-error.ts';
import { ConsumerGroup } from './consumer-group.ts';
import type { ConsumerGroupContext } from './context.ts';
import { fenceMembers } from './fence.ts';
import { type ConsumerMember, JOINING_EPOCH, LEAVING_EPOCH, newMember, STATIC_LEAVING_EPOCH } from './member.ts';
import { startSession } from './member-timers.ts';
import { applyMemberUpdate } from './member-update.ts';
import { NO_ASSIGNED_PARTITIONS, sameAssigned, toTopicPartitionList, withEpoch, withoutEpochs } from './partitions.ts';
import { assignmentRecord } from './records.ts';
import { checkHeartbeat } from './validation.ts';

type Reply = GroupResult<ConsumerGroupHeartbeatResponse>;

export function heartbeat(
  context: ConsumerGroupContext,
  request: ConsumerGroupHeartbeatRequest,
  client: GroupClient,
): Reply {
  const settings = context.settings(request.groupId);
  const error = checkHeartbeat(request, client.apiVersion, settings.assignors);
  if (error !== undefined) return errorResult(error);
  const { memberEpoch } = request;
  const outcome =
    memberEpoch === LEAVING_EPOCH || memberEpoch === STATIC_LEAVING_EPOCH
      ? leave(context, request)
      : updateMember(context, request, client);
  return isRequestError(outcome) ? errorResult(outcome) : outcome;
}

function errorResult({ errorCode, errorMessage }: RequestError): Reply {
  return {
    records: [],
    reply: { errorCode, errorMessage, memberId: null, memberEpoch: 0, heartbeatIntervalMs: 0, assignment: null },
  };
}

function updateMember(
  context: ConsumerGroupContext,
  request: ConsumerGroupHeartbeatRequest,
  client: GroupClient,
): Reply | RequestError {
  const { groupId, instanceId, memberEpoch, topicPartitions: owned } = request;
  const found = findOrCreateGroup(context, groupId, memberEpoch === JOINING_EPOCH);
  if (isRequestError(found)) return found;
  const { group } = found;
  const sizeError = checkSize(group, request.memberId, instanceId, context.settings(groupId).maxMembers);
  if (sizeError !== undefined) return sizeError;
  const memberId = request.memberId === '' ? newUuid(context.random) : request.memberId;
  const admissionRequest: AdmissionRequest = {
    memberId,
    instanceId,
    memberEpoch,
    owned,
    canCreate: memberEpoch === JOINING_EPOCH,
    classic: false,
  };
  const admission = admit(group, admissionRequest);
  if (isRequestError(admission)) return admission;
  const before = admission.member ?? newMember(memberId);
  const updated = applyRequest(before, request, client);
  const result = applyMemberUpdate(context, { group, before, updated, owned, client });
  if (isRequestError(result)) return result;
  found.onAccepted?.();
  startSession(context, groupId, result.member);
  return {
    records: [...found.records, ...admission.records, ...result.records],
    reply: replyTo(request, before, result.member, context.settings(groupId).heartbeatIntervalMs),
  };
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

function replyTo(
  request: ConsumerGroupHeartbeatRequest,
  before: ConsumerMember,
  member: ConsumerMember,
  heartbeatIntervalMs: number,
): ConsumerGroupHeartbeatResponse {
  // A member sends all fields when it joins or after an error. It then needs its whole assignment again.
  const full =
    request.memberEpoch === JOINING_EPOCH ||
    (request.rebalanceTimeoutMs !== -1 &&
      (request.subscribedTopicNames !== null || request.subscribedTopicRegex !== null) &&
      request.topicPartitions !== null);
  const changed = !sameAssigned(before.assigned, member.assigned);
  return {
    errorCode: ErrorCode.NONE,
    memberId: member.memberId,
    memberEpoch: member.memberEpoch,
    heartbeatIntervalMs,
    assignment: full || changed ? { topicPartitions: toTopicPartitionList(member.assigned) } : null,
  };
}

interface FoundGroup {
  readonly group: ConsumerGroup;
  /** Records that replace an empty or classic group by this one. */
  readonly records: readonly GroupRecord[];
  /** Called when the member is accepted. */
  readonly onAccepted?: () => void;
}

/** Returns the consumer group. For a joining member it may be new, or converted from a classic group. */
function findOrCreateGroup(
  context: ConsumerGroupContext,
  groupId: string,
  canCreate: boolean,
): FoundGroup | RequestError {
  const group = context.groups.get(groupId);
  if (group instanceof ConsumerGroup) return { group, records: [] };
  if (!canCreate) {
    const problem = group === undefined ? 'not found' : 'is not a consumer group';
    return requestError(ErrorCode.GROUP_ID_NOT_FOUND, `Group ${groupId} ${problem}.`);
  }
  if (group === undefined) return { group: new ConsumerGroup(groupId), records: [] };
  if (group.isEmpty) return { group: new ConsumerGroup(groupId), records: group.tombstones() };
  return context.protocolChange.upgrade(group);
}

function leave(context: ConsumerGroupContext, request: ConsumerGroupHeartbeatRequest): Reply | RequestError {
  const { groupId, memberId, memberEpoch, instanceId } = request;
  const group = context.groups.get(groupId);
  if (!(group instanceof ConsumerGroup)) {
    return requestError(ErrorCode.GROUP_ID_NOT_FOUND, `Group ${groupId} is not a consumer group.`);
  }
  const member = instanceId === null ? group.members.get(memberId) : group.staticMember(instanceId);
  if (member === undefined) {
    return requestError(ErrorCode.UNKNOWN_MEMBER_ID, `Member ${instanceId ?? memberId} is not in group ${groupId}.`);
  }
  if (member.memberId !== memberId) {
    return requestError(
      ErrorCode.FENCED_INSTANCE_ID,
      `Instance id ${instanceId} belongs to member ${member.memberId}, not to ${memberId}.`,
    );
  }
  const reply: ConsumerGroupHeartbeatResponse = {
    errorCode: ErrorCode.NONE,
    memberId,
    memberEpoch,
    heartbeatIntervalMs: 0,
    assignment: null,
  };
  if (instanceId === null || memberEpoch !== STATIC_LEAVING_EPOCH) {
    return fenceMembers(context, group, [member], { reason: `member ${memberId} left`, reply });
  }
  // The partitions stay assigned until the session expires. Their assignment epoch becomes 0, so that the member can
  // commit offsets for them when it comes back.
  const away: ConsumerMember = {
    ...member,
    memberEpoch: STATIC_LEAVING_EPOCH,
    assigned: withEpoch(withoutEpochs(member.assigned), 0),
    pendingRevocation: NO_ASSIGNED_PARTITIONS,
  };
  return { records: [assignmentRecord(groupId, away)], reply };
}
