/**
 * Rebalances of a classic group: members rejoin or are removed after the rebalance timeout, then the leader sends the
 * assignment, which all members receive. Also has the timers for joins, SyncGroup requests and sessions.
 */
import type { JoinGroupResponse } from '../../../../common/protocol/apis/join-group.ts';
import { type ErrorCode as Code, ErrorCode } from '../../../../common/protocol/error-codes.ts';
import { DISCONNECTED_MEMBER, type Disconnect } from '../disconnect-detector.ts';
import { EMPTY_RESULT, type GroupContext, type GroupResult } from '../group-type.ts';
import type { ClassicGroup } from './classic-group.ts';
import { classicGroupRecord } from './group-record.ts';
import { type ClassicMember, NO_ASSIGNMENT } from './member.ts';
import { canRebalance } from './states.ts';

/**
 * A client may silently drop its first JoinGroup request and send another one without a member id. Each dropped request
 * leaves an orphaned member behind, so new members are removed if their JoinGroup has been pending for this long.
 */
export const NEW_MEMBER_JOIN_TIMEOUT_MS = 5 * 60_000;

const joinKey = (groupId: string): string => `join-${groupId}`;
const syncKey = (groupId: string): string => `sync-${groupId}`;
const heartbeatKey = (groupId: string, memberId: string): string => `heartbeat-${groupId}-${memberId}`;

/** The response for a member of the current generation. Only the leader gets the member list. */
export function joinResponse(group: ClassicGroup, memberId: string): JoinGroupResponse {
  return {
    errorCode: ErrorCode.NONE,
    generationId: group.generation,
    protocolType: group.protocolType,
    protocolName: group.protocol,
    leader: group.leader ?? '',
    skipAssignment: false,
    memberId,
    members: group.isLeader(memberId) ? group.memberList() : [],
  };
}

/** Starts or restarts the session timeout of a member, or of a member id that has not joined yet. */
export function startSession(context: GroupContext, groupId: string, memberId: string, timeoutMs: number): void {
  context.timers.schedule(heartbeatKey(groupId, memberId), timeoutMs, () => expireSession(context, groupId, memberId));
}

export function endSession(context: GroupContext, groupId: string, memberId: string): void {
  context.timers.cancel(heartbeatKey(groupId, memberId));
}

/** Restarts the session timeout of a member that sent a request. */
export function renewSession(context: GroupContext, group: ClassicGroup, member: ClassicMember): void {
  startSession(context, group.groupId, member.memberId, member.sessionTimeoutMs);
}

function expireSession(context: GroupContext, groupId: string, memberId: string): GroupResult<void> {
  const group = context.groups.classic(groupId);
  if (group === undefined || group.state === 'dead') return EMPTY_RESULT;
  if (group.pendingJoinMembers.has(memberId)) {
    group.remove(memberId);
    return completeJoinIfAllJoined(context, group);
  }
  const member = group.members.get(memberId);
  // A member with a pending request cannot send heartbeats, so its session does not expire. A new member's session
  // does.
  if (member === undefined || (!member.isNew && isWaiting(member))) return EMPTY_RESULT;
  context.logger.info('Member has failed, removing it from the group: session timeout expired', {
    group: groupId,
    member: memberId,
  });
  removeMember(context, group, memberId, { silentMs: member.sessionTimeoutMs });
  const reason = `member ${memberId} sent no heartbeat for ${member.sessionTimeoutMs} ms`;
  return canRebalance(group.state) && !group.isEmpty
    ? prepareRebalance(context, group, reason)
    : completeJoinIfAllJoined(context, group);
}

/** Makes the session timer of a member expire now. */
export function expireDisconnected(
  context: GroupContext,
  group: ClassicGroup,
  member: ClassicMember,
  { reason, silentMs, wasJoining }: Disconnect,
): void {
  // A request is pending on another connection.
  if (!wasJoining && isWaiting(member)) return;
  const { memberId } = member;
  context.timers.runNow(heartbeatKey(group.groupId, memberId), () => {
    if (!group.members.has(memberId)) return EMPTY_RESULT;
    context.logger.info(DISCONNECTED_MEMBER, { group: group.groupId, member: memberId, reason });
    // A member without an assignment cannot have crashed at a record, so it is no evidence of a poison message.
    if (wasJoining) group.remove(memberId);
    else removeMember(context, group, memberId, { silentMs });
    return rebalanceOrCompleteJoin(context, group, reason);
  });
}

export function removeMember(
  context: GroupContext,
  group: ClassicGroup,
  memberId: string,
  { hasLeft = false, silentMs = 0 } = {},
): void {
  const { groupId } = group;
  const member = group.members.get(memberId);
  const offsets = context.offsets.topics(groupId);
  context.rebalances.memberLeaving(groupId, { group, member, offsets, hasLeft, silentMs });
  group.remove(memberId);
}

/** Completes the join phase if all members have joined, even during the initial rebalance delay. */
function completeJoinIfAllJoined(context: GroupContext, group: ClassicGroup): GroupResult<void> {
  return group.state === 'preparingRebalance' && group.allJoined ? completeJoin(context, group) : EMPTY_RESULT;
}

function isWaiting(member: ClassicMember): boolean {
  return !member.joinRequests.isEmpty || !member.syncRequests.isEmpty;
}

/** Starts a rebalance after a membership change, or completes the current one if all have joined. */
export function rebalanceOrCompleteJoin(context: GroupContext, group: ClassicGroup, reason: string): GroupResult<void> {
  return canRebalance(group.state) ? prepareRebalance(context, group, reason) : maybeCompleteJoin(context, group);
}

export function prepareRebalance(context: GroupContext, group: ClassicGroup, reason: string): GroupResult<void> {
  context.rebalances.started(group.groupId, reason);
  if (group.state === 'completingRebalance') completeAllSyncRequests(context, group, ErrorCode.REBALANCE_IN_PROGRESS);
  group.pendingSyncMembers.clear();
  context.timers.cancel(syncKey(group.groupId));
  const isFirst = group.state === 'empty';
  group.transition('rebalance', context.clock.wallMs());
  if (isFirst) {
    const delayMs = context.config().get('group.initial.rebalance.delay.ms');
    awaitMoreMembers(context, group, { delayMs, leftMs: Math.max(group.rebalanceTimeoutMs - delayMs, 0) });
    return EMPTY_RESULT;
  }
  return group.allJoined ? completeJoin(context, group) : awaitJoins(context, group);
}

/** Completes the join phase if all members have joined, except during the initial rebalance delay of an empty group. */
export function maybeCompleteJoin(context: GroupContext, group: ClassicGroup): GroupResult<void> {
  const isOver = group.state === 'preparingRebalance' && group.previousState !== 'empty' && group.allJoined;
  return isOver ? completeJoin(context, group) : EMPTY_RESULT;
}

/** Delays the first generation while new members keep joining, up to the rebalance timeout. */
function awaitMoreMembers(
  context: GroupContext,
  group: ClassicGroup,
  { delayMs, leftMs }: { readonly delayMs: number; readonly leftMs: number },
): void {
  const { groupId } = group;
  context.timers.schedule(joinKey(groupId), delayMs, () => {
    const current = context.groups.classic(groupId);
    if (current === undefined || current.state !== 'preparingRebalance') return EMPTY_RESULT;
    if (!current.newMemberAdded || leftMs === 0) return completeJoin(context, current);
    current.newMemberAdded = false;
    const nextMs = Math.min(context.config().get('group.initial.rebalance.delay.ms'), leftMs);
    awaitMoreMembers(context, current, { delayMs: nextMs, leftMs: Math.max(leftMs - delayMs, 0) });
    return EMPTY_RESULT;
  });
}

function awaitJoins(context: GroupContext, group: ClassicGroup): GroupResult<void> {
  const { groupId } = group;
  context.timers.schedule(joinKey(groupId), group.rebalanceTimeoutMs, () => {
    const current = context.groups.classic(groupId);
    const isPreparing = current !== undefined && current.state === 'preparingRebalance';
    return isPreparing ? completeJoin(context, current) : EMPTY_RESULT;
  });
  return EMPTY_RESULT;
}

/** Ends the join phase: removes dynamic members that have not joined, and starts the next generation. */
function completeJoin(context: GroupContext, group: ClassicGroup): GroupResult<void> {
  context.timers.cancel(joinKey(group.groupId));
  for (const member of [...group.members.values()]) {
    if (!member.joinRequests.isEmpty || member.groupInstanceId !== null) continue;
    removeMember(context, group, member.memberId);
    endSession(context, group.groupId, member.memberId);
  }
  if (!group.electJoinedLeader() && group.members.size > 0) {
    // Only static members are left and none has joined. Wait until one joins or their sessions expire.
    return awaitJoins(context, group);
  }
  group.startGeneration(context.clock.wallMs());
  const fields = { group: group.groupId, generation: group.generation, members: group.members.size };
  context.logger.debug(group.isEmpty ? 'Group is now empty' : 'Stabilized group', fields);
  if (group.isEmpty) return writeEmptyGroup(context, group);
  for (const member of group.members.values()) {
    group.completeJoinRequests(member, joinResponse(group, member.memberId));
    renewSession(context, group, member);
    member.isNew = false;
    group.pendingSyncMembers.add(member.memberId);
  }
  awaitSyncs(context, group);
  return EMPTY_RESULT;
}

/** Without this record, the next coordinator would restore the members of the previous generation. */
function writeEmptyGroup(context: GroupContext, group: ClassicGroup): GroupResult<void> {
  const { groupId } = group;
  const write = (): GroupResult<void> =>
    context.groups.get(groupId) === group && group.isEmpty
      ? { records: [classicGroupRecord(group, new Map())], reply: undefined, onWriteCompleted: () => undefined }
      : EMPTY_RESULT;
  // The members are already gone, so retrying the request or timer that removed them would write nothing.
  const onWriteCompleted = (errorCode: Code, isAppended = false): void => {
    if (errorCode !== ErrorCode.NONE && !isAppended) context.timers.schedule(`empty-${groupId}`, 0, write);
  };
  return { ...write(), onWriteCompleted };
}

/** Removes members that have joined but not sent a SyncGroup request within the rebalance timeout. */
function awaitSyncs(context: GroupContext, group: ClassicGroup): void {
  const { groupId, generation } = group;
  context.timers.schedule(syncKey(groupId), group.rebalanceTimeoutMs, () => {
    const current = context.groups.classic(groupId);
    if (current === undefined || current.generation !== generation || current.pendingSyncMembers.size === 0)
      return EMPTY_RESULT;
    if (current.state !== 'completingRebalance' && current.state !== 'stable') return EMPTY_RESULT;
    const late = [...current.pendingSyncMembers];
    for (const memberId of late) {
      removeMember(context, current, memberId);
      endSession(context, groupId, memberId);
    }
    return prepareRebalance(context, current, `${late.length} members joined but did not request their assignment`);
  });
}

/** Notes that a member has sent its SyncGroup request for this generation. */
export function removePendingSync(context: GroupContext, group: ClassicGroup, memberId: string): void {
  group.pendingSyncMembers.delete(memberId);
  if (group.pendingSyncMembers.size === 0) context.timers.cancel(syncKey(group.groupId));
}

/** Answers all pending SyncGroup requests, with the assignment or with an error. */
export function completeAllSyncRequests(context: GroupContext, group: ClassicGroup, errorCode: Code): void {
  const isAssigned = errorCode === ErrorCode.NONE;
  for (const member of group.members.values()) {
    if (!isAssigned) member.assignment = NO_ASSIGNMENT;
    const answered = group.completeSyncRequests(member, {
      errorCode,
      protocolType: isAssigned ? group.protocolType : null,
      protocolName: isAssigned ? group.protocol : null,
      assignment: member.assignment,
    });
    // The session timeout may have passed while the request was pending, so it must be started again.
    if (answered) renewSession(context, group, member);
  }
}
