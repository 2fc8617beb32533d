/**
 * Timers after which members are fenced: no heartbeat (session), partitions not revoked (rebalance), and for classic
 * members no JoinGroup (join) or SyncGroup (sync) when one is expected.
 */
import { EMPTY_RESULT } from '../../records.ts';
import { ConsumerGroup } from './consumer-group.ts';
import type { ConsumerGroupContext } from './context.ts';
import { fenceMembers } from './fence.ts';
import { type ConsumerMember, MEMBER_STATE } from './member.ts';
import { type TimerKind, timerKey } from './timer-keys.ts';

const FAILURES: Readonly<Record<TimerKind, string>> = {
  session: 'sent no heartbeat',
  rebalance: 'did not hand over its partitions',
  join: 'did not join again',
  sync: 'did not ask for its assignment',
};

function scheduleFencing(
  context: ConsumerGroupContext,
  kind: TimerKind,
  groupId: string,
  memberId: string,
  delayMs: number,
  shouldFence: (member: ConsumerMember) => boolean = () => true,
): void {
  context.timers.schedule(timerKey(kind, groupId, memberId), delayMs, () => {
    const group = context.groups.get(groupId);
    const member = group instanceof ConsumerGroup ? group.members.get(memberId) : undefined;
    if (!(group instanceof ConsumerGroup) || member === undefined || !shouldFence(member)) return EMPTY_RESULT;
    context.logger.info('Group member fenced after a timeout', { group: groupId, member: memberId, timeout: kind });
    const reason = `member ${memberId} ${FAILURES[kind]} for ${delayMs} ms`;
    return fenceMembers(context, group, [member], { reason, reply: undefined });
  });
}

/** Starts or restarts the session timeout of a member. */
export function startSession(context: ConsumerGroupContext, groupId: string, member: ConsumerMember): void {
  const timeoutMs = member.classic?.sessionTimeoutMs ?? context.settings(groupId).sessionTimeoutMs;
  scheduleFencing(context, 'session', groupId, member.memberId, timeoutMs);
}

/** Starts the rebalance timeout of a member that must revoke partitions, and cancels it otherwise. */
export function updateRevocationTimer(context: ConsumerGroupContext, groupId: string, member: ConsumerMember): void {
  const { memberId, memberEpoch, state, rebalanceTimeoutMs } = member;
  if (state !== MEMBER_STATE.UNREVOKED_PARTITIONS) {
    context.timers.cancel(timerKey('rebalance', groupId, memberId));
    return;
  }
  scheduleFencing(
    context,
    'rebalance',
    groupId,
    memberId,
    rebalanceTimeoutMs,
    (current) => current.memberEpoch === memberEpoch,
  );
}

/** Starts the time within which a classic member must join again, unless it is already running. */
export function startJoinTimer(context: ConsumerGroupContext, groupId: string, member: ConsumerMember): void {
  const key = timerKey('join', groupId, member.memberId);
  if (context.timers.has(key)) return;
  scheduleFencing(context, 'join', groupId, member.memberId, member.rebalanceTimeoutMs);
}

/** Starts the time within which a classic member must send SyncGroup after it has joined. */
export function startSyncTimer(context: ConsumerGroupContext, groupId: string, member: ConsumerMember): void {
  context.timers.cancel(timerKey('join', groupId, member.memberId));
  scheduleFencing(context, 'sync', groupId, member.memberId, member.rebalanceTimeoutMs);
}

/** Starts the timers of all members after loading, because the times of their last heartbeats are not stored. */
export function startAllTimers(context: ConsumerGroupContext, group: ConsumerGroup): void {
  for (const member of group.members.values()) {
    startSession(context, group.groupId, member);
    if (member.classic === null) updateRevocationTimer(context, group.groupId, member);
  }
}
