/**
 * Keys of the timers of a member. They have their own file so that fence.ts can cancel timers without importing
 * member-timers.ts, which imports fence.ts.
 */
import type { ConsumerGroupContext } from './context.ts';

export type TimerKind = 'session' | 'rebalance' | 'join' | 'sync';
const KINDS: readonly TimerKind[] = ['session', 'rebalance', 'join', 'sync'];

/** Group ids may contain any character. The length prefix keeps the keys unambiguous. */
export function timerKey(kind: TimerKind, groupId: string, memberId: string): string {
  return `consumer-${kind}:${groupId.length}:${groupId}:${memberId}`;
}

export function cancelSyncTimer(context: ConsumerGroupContext, groupId: string, memberId: string): void {
  context.timers.cancel(timerKey('sync', groupId, memberId));
}

export function cancelTimers(context: ConsumerGroupContext, groupId: string, memberId: string): void {
  for (const kind of KINDS) context.timers.cancel(timerKey(kind, groupId, memberId));
}
