/** JoinGroup requests for classic groups: new, existing and static members. */

import type { Random } from '../../../../common/base/random.ts';
import {
  type JoinGroupRequest,
  type JoinGroupResponse,
  joinGroup as joinGroupApi,
} from '../../../../common/protocol/apis/join-group.ts';
import { subscribedTopicsIn } from '../../../../common/protocol/consumer-protocol.ts';
import { ErrorCode } from '../../../../common/protocol/error-codes.ts';
import { canBeReplaced, type Group } from '../group.ts';
import { EMPTY_RESULT, type GroupClient, type GroupContext, type GroupResult } from '../group-type.ts';
import { withClientReason } from '../rebalances.ts';
import { ClassicGroup } from './classic-group.ts';
import { joinErrorResponse } from './error-responses.ts';
import { classicGroupRecord, newGroupRecord } from './group-record.ts';
import { leaveGroup } from './leave.ts';
import { type ClassicMember, copyOfProtocols, NO_ASSIGNMENT, type SupportedProtocol, sameProtocols } from './member.ts';
import { PendingRequests } from './pending-requests.ts';
import {
  joinResponse,
  maybeCompleteJoin,
  NEW_MEMBER_JOIN_TIMEOUT_MS,
  prepareRebalance,
  rebalanceOrCompleteJoin,
  renewSession,
  startSession,
} from './rebalance.ts';
import { REJOIN_ACTIONS } from './states.ts';

/** A JoinGroup request and what its handling needs. */
interface JoinContext {
  readonly context: GroupContext;
  readonly group: ClassicGroup;
  readonly client: GroupClient;
  readonly memberId: string;
  readonly groupInstanceId: string | null;
  readonly protocolType: string;
  readonly protocols: readonly SupportedProtocol[];
  readonly sessionTimeoutMs: number;
  readonly rebalanceTimeoutMs: number;
  /** The client's reason for joining (KIP-800). */
  readonly reason: string | null;
  readonly respond: (response: JoinGroupResponse) => void;
}

/**
 * Calls `respond` immediately or when the next generation starts. `respond` must ignore calls after the first.
 */
export function joinGroup(
  context: GroupContext,
  request: JoinGroupRequest,
  client: GroupClient,
  respond: (response: JoinGroupResponse) => void,
): GroupResult<void> {
  const { groupId, memberId } = request;
  const known = context.groups.classic(groupId);
  if (known === undefined && memberId !== '') {
    respond(joinErrorResponse(ErrorCode.UNKNOWN_MEMBER_ID, memberId));
    return EMPTY_RESULT;
  }
  const replaced = known === undefined ? context.groups.get(groupId) : undefined;
  if (replaced !== undefined && !canBeReplaced(replaced)) {
    respond(joinErrorResponse(ErrorCode.INCONSISTENT_GROUP_PROTOCOL, memberId));
    return EMPTY_RESULT;
  }
  const group = known ?? createGroup(context, groupId);
  const held = known === undefined ? new DeferredResponse(respond) : undefined;
  const join: JoinContext = {
    context,
    group,
    client,
    memberId,
    groupInstanceId: request.groupInstanceId,
    protocolType: request.protocolType,
    protocols: copyOfProtocols(request.protocols),
    sessionTimeoutMs: request.sessionTimeoutMs,
    // Version 0 has one timeout for both.
    rebalanceTimeoutMs: client.apiVersion === 0 ? request.sessionTimeoutMs : request.rebalanceTimeoutMs,
    reason: request.reason,
    respond: held?.respond ?? respond,
  };
  const result = processJoin(join);
  return held === undefined ? result : writeNewGroup(join, held, replaced);
}

/**
 * Delays the response to the first member of a group until the group's record is written. Otherwise a failed write
 * would leave the client with an unknown member id, and many clients then ask for a new id without a backoff.
 */
class DeferredResponse {
  #response: JoinGroupResponse | undefined;
  #isReleased = false;
  readonly #send: (response: JoinGroupResponse) => void;

  constructor(send: (response: JoinGroupResponse) => void) {
    this.#send = send;
  }

  readonly respond = (response: JoinGroupResponse): void => {
    if (this.#isReleased) this.#send(response);
    else this.#response ??= response;
  };

  release(): void {
    this.#isReleased = true;
    if (this.#response !== undefined) this.#send(this.#response);
  }

  fail(response: JoinGroupResponse): void {
    this.#response = response;
    this.release();
  }
}

function createGroup(context: GroupContext, groupId: string): ClassicGroup {
  const group = new ClassicGroup(groupId, 'empty');
  group.stateTimestamp = context.clock.wallMs();
  context.groups.set(group);
  return group;
}

/**
 * Writes the record of a new group immediately, so that the group exists after a restart. The first member waits for
 * the initial rebalance delay or must join again with its member id, so that there is nothing else to write yet.
 */
function writeNewGroup(
  { context, group }: JoinContext,
  held: DeferredResponse,
  replaced: Group | undefined,
): GroupResult<void> {
  const records = [...(replaced?.tombstones() ?? []), newGroupRecord(group)];
  const [firstMemberId] = [...group.pendingJoinMembers, ...group.members.keys()];
  const onWriteCompleted = (errorCode: ErrorCode, isAppended = false): void => {
    if (errorCode === ErrorCode.NONE) {
      held.release();
      return;
    }
    if (!isAppended) {
      if (replaced === undefined) context.groups.delete(group.groupId);
      else context.groups.set(replaced);
    } else if (firstMemberId !== undefined) removeUnannounced(context, group, firstMemberId);
    held.fail(joinErrorResponse(errorCode, ''));
    // More clients may have joined while the record was being written.
    group.failPendingRequests(errorCode);
  };
  return { records, reply: undefined, onWriteCompleted };
}

/** Removes a member ID that its client never received. A rebalance would wait for it until its session expires. */
function removeUnannounced(context: GroupContext, group: ClassicGroup, memberId: string): void {
  const member = { memberId, groupInstanceId: null, reason: 'the new group could not be stored in time' };
  context.timers.schedule(`unannounced-${group.groupId}-${memberId}`, 0, () =>
    context.groups.get(group.groupId) === group ? leaveGroup(context, group, [member]) : EMPTY_RESULT,
  );
}

function processJoin(join: JoinContext): GroupResult<void> {
  const { group, memberId, respond } = join;
  if (!hasCapacity(join)) {
    group.remove(memberId);
    respond(joinErrorResponse(ErrorCode.GROUP_MAX_SIZE_REACHED, ''));
    return EMPTY_RESULT;
  }
  if (group.state === 'dead') {
    respond(joinErrorResponse(ErrorCode.COORDINATOR_NOT_AVAILABLE, memberId));
    return EMPTY_RESULT;
  }
  if (!group.supports(join.protocolType, join.protocols)) {
    respond(joinErrorResponse(ErrorCode.INCONSISTENT_GROUP_PROTOCOL, memberId));
    return EMPTY_RESULT;
  }
  if (memberId === '') return join.groupInstanceId === null ? joinNew(join) : joinStatic(join, join.groupInstanceId);
  return group.pendingJoinMembers.has(memberId) ? joinPending(join) : rejoin(join);
}

/**
 * Checks the maximum size of the group. During a rebalance only members that have joined again count: if the limit has
 * been lowered below the size of the group, the last members to join are rejected.
 */
function hasCapacity({ context, group, memberId }: JoinContext): boolean {
  const maxMembers = context.config().get('group.max.size');
  switch (group.state) {
    case 'empty':
    case 'dead':
      return true;
    case 'preparingRebalance':
      return group.members.get(memberId)?.joinRequests.isEmpty === false || group.membersAwaitingJoin < maxMembers;
    case 'completingRebalance':
    case 'stable':
      return group.members.has(memberId) || group.members.size < maxMembers;
  }
}

function joinNew(join: JoinContext): GroupResult<void> {
  const { context, group, client } = join;
  const memberId = newMemberId(client.clientId, context.random);
  if (client.apiVersion < joinGroupApi.since.memberIdRequired) return addMember(join, memberId);
  group.pendingJoinMembers.add(memberId);
  startSession(context, group.groupId, memberId, join.sessionTimeoutMs);
  join.respond(joinErrorResponse(ErrorCode.MEMBER_ID_REQUIRED, memberId));
  return EMPTY_RESULT;
}

function joinPending(join: JoinContext): GroupResult<void> {
  if (join.groupInstanceId === null) return addMember(join, join.memberId);
  // A static member never gets MEMBER_ID_REQUIRED, so it cannot have a pending member id.
  join.respond(joinErrorResponse(ErrorCode.UNKNOWN_SERVER_ERROR, join.memberId));
  return EMPTY_RESULT;
}

function rejoin(join: JoinContext): GroupResult<void> {
  const { group, memberId, respond } = join;
  const errorCode = group.checkMember(memberId, join.groupInstanceId);
  if (errorCode !== ErrorCode.NONE) {
    respond(joinErrorResponse(errorCode, memberId));
    return EMPTY_RESULT;
  }
  const member = group.members.get(memberId)!;
  const hasChanged = !sameProtocols(member.protocols, join.protocols);
  const action = REJOIN_ACTIONS[group.state];
  switch (action) {
    case 'update':
      return updateMember(join, member);
    case 'updateIfChanged':
      if (hasChanged) return updateMember(join, member);
      break;
    case 'updateIfChangedOrLeader':
      if (hasChanged || group.isLeader(memberId)) return updateMember(join, member);
      break;
    case 'unknownMember':
      respond(joinErrorResponse(ErrorCode.UNKNOWN_MEMBER_ID, memberId));
      return EMPTY_RESULT;
    case 'unavailable':
      respond(joinErrorResponse(ErrorCode.COORDINATOR_NOT_AVAILABLE, memberId));
      return EMPTY_RESULT;
  }
  // The first response may have been lost, so resend it. In a stable group the leader need not recompute the
  // assignment.
  const answer = joinResponse(group, memberId);
  respond(group.state === 'stable' ? { ...answer, members: [] } : answer);
  return EMPTY_RESULT;
}

function updateMember(join: JoinContext, member: ClassicMember): GroupResult<void> {
  const reason = withClientReason(rejoinReason(join, member), join.reason);
  join.group.update(member, memberUpdate(join));
  join.group.awaitJoin(member, join.respond);
  return rebalanceOrCompleteJoin(join.context, join.group, reason);
}

function rejoinReason({ group, protocols }: JoinContext, member: ClassicMember): string {
  const { memberId } = member;
  // Consumers also rejoin to release partitions, and their metadata then differs in other fields.
  const topicsOf = (list: readonly SupportedProtocol[]): string | undefined =>
    subscribedTopicsIn(list[0]?.metadata)?.toSorted().join();
  if (topicsOf(member.protocols) !== topicsOf(protocols)) return `member ${memberId} changed its subscription`;
  return `${group.isLeader(memberId) ? 'the leader' : 'member'} ${memberId} rejoined`;
}

function memberUpdate({
  protocols,
  rebalanceTimeoutMs,
  sessionTimeoutMs,
}: JoinContext): Parameters<ClassicGroup['update']>[1] {
  return { protocols, rebalanceTimeoutMs, sessionTimeoutMs };
}

function addMember(join: JoinContext, memberId: string): GroupResult<void> {
  const { context, group, client } = join;
  if (group.state === 'preparingRebalance' && group.previousState === 'empty') group.newMemberAdded = true;
  const member: ClassicMember = {
    memberId,
    groupInstanceId: join.groupInstanceId,
    clientId: client.clientId,
    clientHost: client.clientHost,
    protocolType: join.protocolType,
    ...memberUpdate(join),
    assignment: NO_ASSIGNMENT,
    joinRequests: new PendingRequests(),
    syncRequests: new PendingRequests(),
    isNew: true,
  };
  group.add(member);
  context.rebalances.memberJoined(group.groupId, memberId);
  context.disconnects.onJoined({ type: 'join', groupId: group.groupId, memberId, connection: client.connection });
  group.awaitJoin(member, join.respond);
  startSession(context, group.groupId, memberId, NEW_MEMBER_JOIN_TIMEOUT_MS);
  return rebalanceOrCompleteJoin(context, group, withClientReason(`member ${memberId} joined`, join.reason));
}

function joinStatic(join: JoinContext, groupInstanceId: string): GroupResult<void> {
  const { context, group } = join;
  const memberId = newMemberId(groupInstanceId, context.random);
  const oldMemberId = group.staticMemberId(groupInstanceId);
  if (oldMemberId === undefined) return addMember(join, memberId);
  const old = { ...group.members.get(oldMemberId)! };
  const member = group.replaceStaticMember(groupInstanceId, oldMemberId, memberId);
  renewSession(context, group, member);
  group.update(member, memberUpdate(join));
  group.awaitJoin(member, join.respond);
  const reason = withClientReason(`static member ${groupInstanceId} rejoined`, join.reason);
  switch (group.state) {
    case 'stable':
      // The member keeps its partitions without a rebalance, unless its protocols change the selected protocol.
      return group.selectProtocol() === group.protocol
        ? writeReplacedMember(join, member, old)
        : rebalanceOrCompleteJoin(context, group, reason);
    case 'completingRebalance':
      // The leader may be computing an assignment for the old member id.
      return prepareRebalance(context, group, reason);
    default:
      return maybeCompleteJoin(context, group);
  }
}

/** Writes the new member id of a static member and answers its request without a rebalance. */
function writeReplacedMember(join: JoinContext, member: ClassicMember, old: ClassicMember): GroupResult<void> {
  const { context, group, client } = join;
  const { memberId } = member;
  const leaderBefore = group.isLeader(memberId) ? old.memberId : (group.leader ?? '');
  const assignments = new Map([...group.members.values()].map((each) => [each.memberId, each.assignment]));
  const onWriteCompleted = (errorCode: ErrorCode): void => {
    if (group.members.get(memberId) !== member) return;
    if (errorCode !== ErrorCode.NONE) {
      group.completeJoinRequests(member, { ...joinResponse(group, ''), members: [], errorCode, leader: leaderBefore });
      group.update(member, old);
      const restored = group.replaceStaticMember(join.groupInstanceId!, memberId, old.memberId);
      renewSession(context, group, restored);
      return;
    }
    const answer = joinResponse(group, memberId);
    if (client.apiVersion >= joinGroupApi.since.skipAssignment) {
      group.completeJoinRequests(member, { ...answer, skipAssignment: group.isLeader(memberId) });
    } else {
      // Before KIP-814 a leader always assigns, so the response does not say that this member is the leader.
      group.completeJoinRequests(member, { ...answer, members: [], leader: leaderBefore });
    }
  };
  return { records: [classicGroupRecord(group, assignments)], reply: undefined, onWriteCompleted };
}

/** Creates a member id like Kafka: client id or group instance id, and a random UUID. */
function newMemberId(prefix: string, random: Random): string {
  const bytes = random.bytes(16);
  bytes[6] = (bytes[6]! & 0x0f) | 0x40;
  bytes[8] = (bytes[8]! & 0x3f) | 0x80;
  const hex = bytes.toString('hex');
  const parts = [hex.slice(0, 8), hex.slice(8, 12), hex.slice(12, 16), hex.slice(16, 20), hex.slice(20)];
  return `${prefix}-${parts.join('-')}`;
}
