import { inSeconds } from '../../base/health.ts';
import type { GroupMembership } from './membership.ts';

const SLOW_JOIN_MS = 5000;

export interface JoinWatchParts {
  readonly groupId: string;
  readonly membership: GroupMembership;
  /** Whether the coordinator has the member's JoinGroup or SyncGroup request, and has not responded. */
  isHeld(): boolean;
  /** Whether the member has no partitions, although its topics exist. */
  isUnassigned(): boolean;
  warn(message: string): void;
  info(message: string): void;
}

const WAITS = {
  joining:
    'the coordinator is waiting for the other members. Typically, one has crashed or exited without close(), and its session has not expired yet (up to 45 s by default). A member that is still processing a record also delays the rebalance',
  syncing:
    "the group's leader has not sent the assignment. If it has crashed, the group continues when its session expires (up to 45 s by default)",
  unassigned:
    'other members have all partitions. If one has crashed or exited without close(), its partitions move when its session expires (up to 45 s by default)',
} as const;

/**
 * Explains, once per rebalance, why a member has been waiting for its partitions. No request fails meanwhile, so `OutageLog`
 * has nothing to report.
 */
export class JoinWatch {
  readonly #parts: JoinWatchParts;
  #sinceMs: number | undefined;
  #isReported = false;

  constructor(parts: JoinWatchParts) {
    this.#parts = parts;
  }

  /** Call about once a second. */
  check(nowMs: number): void {
    const { groupId, membership, warn, info } = this.#parts;
    const wait = this.#findWait();
    if (wait === undefined && membership.state === 'stable') this.#isReported = false;
    this.#sinceMs = wait === undefined ? undefined : (this.#sinceMs ?? nowMs);
    const waitedMs = nowMs - (this.#sinceMs ?? nowMs);
    if (wait === undefined || this.#isReported || waitedMs < SLOW_JOIN_MS) return;
    this.#isReported = true;
    const why = `group ${groupId} for ${inSeconds(waitedMs)}: ${WAITS[wait]}.`;
    // With KIP-848 a member joins at once, and cannot tell a crashed member from a group that has more members than partitions.
    if (wait === 'unassigned') info(`a consumer has had no partitions in ${why}`);
    else warn(`a consumer has been waiting to join ${why}`);
  }

  #findWait(): keyof typeof WAITS | undefined {
    const { membership, isHeld, isUnassigned } = this.#parts;
    if (isHeld()) return membership.state === 'syncing' ? 'syncing' : 'joining';
    return membership.usesMemberEpoch && membership.state === 'stable' && isUnassigned() ? 'unassigned' : undefined;
  }
}
