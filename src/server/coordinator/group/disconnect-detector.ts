/**
 * Ends the session of a consumer early when its client has closed the connection and does not return. The kernel closes the
 * connections of a dead process, so a crash costs seconds instead of a session timeout. Kafka has no counterpart.
 *
 * Removing a live member repeats its work, so all of these must hold:
 *
 * 1. The member's group type allows it (`GroupManager.expirableSession`).
 * 2. The client closed the connection of the member's latest request, which had been answered without error. Live clients
 *    close their connections after errors and timeouts.
 * 3. No heartbeat was overdue. A client that sends none during a long handler cannot be expected to return soon.
 * 4. The member has sent nothing for a heartbeat interval plus `RETURN_MARGIN_MS`.
 * 5. The network works, and somebody gains. Either another member is still using a connection that is older than the close,
 *    or a new member has joined since, in which case the wait counts from that join. After an outage, members reconnect one
 *    by one, so a reconnect proves nothing.
 *
 * A member that has never had an assignment has no work to repeat, so it is removed as soon as its client closes the connection
 * of its pending JoinGroup.
 *
 * The session timer keeps running, and is only ever made to expire sooner. Nothing here is persisted, so a new coordinator
 * waits for the full session timeout.
 */
import type { Clock, Timer } from '../../../common/base/clock.ts';
import { ErrorCode } from '../../../common/protocol/error-codes.ts';
import type { Groups } from './groups.ts';
import type { MemberConnection } from './member-connection.ts';
import { ObservedInterval } from './observed-interval.ts';

/** The session of a member that may be removed early. */
export interface ExpirableSession {
  readonly timeoutMs: number;
  /** Undefined for a classic member. */
  readonly heartbeatIntervalMs: number | undefined;
  /** Makes the session timer expire now. */
  expire(disconnect: Disconnect): void;
}

export interface Disconnect {
  /** For the log and the rebalance reason. */
  readonly reason: string;
  /** How long the member may have been dead. */
  readonly silentMs: number;
  /** The member was waiting for its first assignment. */
  readonly wasJoining: boolean;
}

export interface MemberRequest {
  readonly type: 'join' | 'sync' | 'heartbeat';
  readonly groupId: string;
  readonly memberId: string;
  /** Undefined if the request has no socket, as in tests. */
  readonly connection: MemberConnection | undefined;
}

interface DetectorDependencies {
  readonly clock: Clock;
  readonly groups: Groups;
  readonly isEnabled: () => boolean;
  readonly sessionOf: (groupId: string, memberId: string) => ExpirableSession | undefined;
}

interface WatchedMember {
  readonly groupId: string;
  readonly memberId: string;
  readonly interval: ObservedInterval;
  readonly onClose: () => void;
  /** False only if the member joined at this coordinator, and no SyncGroup has succeeded since. */
  mayHaveAssignment: boolean;
  latest: LatestRequest;
}

interface LatestRequest {
  readonly type: MemberRequest['type'];
  readonly connection: MemberConnection;
  readonly receivedMs: number;
  /** Undefined while the request is pending, and after an error. */
  succeededMs?: number;
  isAnswered?: true;
}

/** A member that has not returned since its client closed the connection. */
interface Absence {
  readonly closedMs: number;
  readonly waitMs: number;
  /** The deadline that follows from the first join of a new member after the close. */
  afterJoinMs?: number;
  /** The next check. Without it, the member waits for evidence that the network works. */
  timer?: Timer | undefined;
}

interface WatchedGroup {
  readonly members: Map<string, WatchedMember>;
  readonly absences: Map<WatchedMember, Absence>;
}

export const DISCONNECTED_MEMBER = 'Member has disconnected, removing it from the group';

/** The time to reconnect and find the coordinator, once the next heartbeat is due. */
const RETURN_MARGIN_MS = 3000;
/** How much later than usual a heartbeat may be without being overdue. */
const HEARTBEAT_JITTER_MS = 500;
/** The default of all common clients. */
const DEFAULT_HEARTBEAT_INTERVAL_MS = 3000;
/** During an outage, librdkafka's reconnect backoff grows to 10 s. */
const MAX_RECONNECT_MS = 12_000;
/** A timer that is later than this shows that the broker was stalled. */
const MAX_TIMER_DELAY_MS = 250;
const MIN_MEMBERS_BEFORE_PRUNING = 16;

export class DisconnectDetector {
  readonly #deps: DetectorDependencies;
  readonly #groups = new Map<string, WatchedGroup>();
  #additionsUntilPruning = MIN_MEMBERS_BEFORE_PRUNING;

  constructor(dependencies: DetectorDependencies) {
    this.#deps = dependencies;
  }

  /** Call this before the request is handled. */
  onRequest(request: MemberRequest): void {
    const { groupId, memberId, connection } = request;
    this.onReturn(groupId, memberId);
    if (connection === undefined || !this.#deps.isEnabled() || !this.#isMember(request)) return;
    const member = this.#record(request, connection);
    const nowMs = member.latest.receivedMs;
    for (const [other, absence] of this.#groups.get(groupId)!.absences) {
      if (nowMs >= absence.closedMs + absence.waitMs && isWitness(member, absence))
        this.#checkAt(other, absence, nowMs);
    }
  }

  /** Call this while the request that adds a member to its group is handled. */
  onJoined(request: MemberRequest): void {
    const { groupId, connection } = request;
    if (connection === undefined || !this.#deps.isEnabled()) return;
    // With the consumer protocol, a member that was removed may join again under its former ID.
    const former = this.#find(request);
    if (former !== undefined) this.#forget(former);
    const member = this.#record(request, connection);
    member.mayHaveAssignment = request.type !== 'join';
    for (const [other, absence] of this.#groups.get(groupId)!.absences) {
      absence.afterJoinMs ??= deadlineAfterJoin(absence, member.latest.receivedMs);
      if (absence.timer === undefined) this.#checkAt(other, absence, absence.afterJoinMs);
    }
  }

  /** A connection serves these requests one at a time, so a response on the latest connection is to the latest request. */
  onResponse(request: MemberRequest, errorCode: number): void {
    const member = this.#find(request);
    if (member === undefined) return;
    const isSuccess = errorCode === ErrorCode.NONE;
    if (isSuccess && request.type === 'sync') member.mayHaveAssignment = true;
    const { latest } = member;
    if (latest.connection !== request.connection || !latest.connection.isOpen) return;
    latest.isAnswered = true;
    if (isSuccess) latest.succeededMs = this.#deps.clock.monotonicMs();
  }

  /** Any request of the member shows that it is alive, including an offset commit. */
  onReturn(groupId: string, memberId: string): void {
    const group = this.#groups.get(groupId);
    const member = group?.members.get(memberId);
    if (member === undefined) return;
    group!.absences.get(member)?.timer?.cancel();
    group!.absences.delete(member);
  }

  close(): void {
    for (const { members } of this.#groups.values()) for (const member of members.values()) this.#forget(member);
  }

  #record({ type, groupId, memberId }: MemberRequest, connection: MemberConnection): WatchedMember {
    const receivedMs = this.#deps.clock.monotonicMs();
    const latest = { type, connection, receivedMs };
    const member = this.#find({ groupId, memberId }) ?? this.#add(groupId, memberId, latest);
    const before = member.latest;
    // A gap that spans an error, a JoinGroup or a reconnect says nothing about the interval.
    const isRegular = type === 'heartbeat' && before.type !== 'join' && before.connection === connection;
    if (isRegular && before.succeededMs !== undefined) member.interval.add(receivedMs - before.succeededMs);
    if (before.connection !== connection) before.connection.closeListeners.delete(member.onClose);
    connection.closeListeners.add(member.onClose);
    connection.firstUsedMs ??= receivedMs;
    member.latest = latest;
    return member;
  }

  #onClose(member: WatchedMember): void {
    const session = this.#deps.sessionOf(member.groupId, member.memberId);
    if (session === undefined) return;
    const closedMs = this.#deps.clock.monotonicMs();
    const { longestMs, isKnown } = member.interval;
    const intervalOr = (assumedMs: number): number =>
      Math.max(longestMs, session.heartbeatIntervalMs ?? (isKnown ? 0 : assumedMs));
    // While the interval is unknown, caution means assuming a short one for the heartbeat that is due, and a long one for the wait.
    const dueAfterMs = intervalOr(DEFAULT_HEARTBEAT_INTERVAL_MS) + HEARTBEAT_JITTER_MS;
    const waitMs = intervalOr(session.timeoutMs / 3) + RETURN_MARGIN_MS;
    const { succeededMs } = member.latest;
    const isOnTime = succeededMs !== undefined && closedMs - succeededMs <= dueAfterMs;
    if (!isOnTime && !isJoining(member)) return;
    const absence = { closedMs, waitMs: isOnTime ? waitMs : 0 };
    this.#groups.get(member.groupId)!.absences.set(member, absence);
    this.#checkAt(member, absence, closedMs + absence.waitMs);
  }

  #checkAt(member: WatchedMember, absence: Absence, dueMs: number): void {
    const { clock } = this.#deps;
    absence.timer?.cancel();
    const timer = clock.after(Math.ceil(dueMs - clock.monotonicMs()), () => {
      if (this.#groups.get(member.groupId)?.absences.get(member)?.timer !== timer) return;
      absence.timer = undefined;
      const nowMs = Math.max(dueMs, clock.monotonicMs());
      const lateMs = nowMs - dueMs;
      // Timers run before sockets are read, so a member that returned during the stall has not been heard yet.
      if (lateMs > MAX_TIMER_DELAY_MS) this.#checkAt(member, absence, nowMs + Math.min(lateMs, RETURN_MARGIN_MS));
      else this.#check(member, absence, nowMs);
    });
    absence.timer = timer;
  }

  /** The witness is looked up only now, because a proxy that shuts down closes its connections one after another. */
  #check(member: WatchedMember, absence: Absence, nowMs: number): void {
    const { members } = this.#groups.get(member.groupId)!;
    const { afterJoinMs = Infinity } = absence;
    const hasWitness = () => members.values().some((other) => isWitness(other, absence) && this.#isMember(other));
    if (isJoining(member) || nowMs >= afterJoinMs || hasWitness()) this.#expire(member, absence, nowMs);
    else if (afterJoinMs !== Infinity) this.#checkAt(member, absence, afterJoinMs);
  }

  #expire(member: WatchedMember, { closedMs }: Absence, nowMs: number): void {
    const { groupId, memberId, latest } = member;
    this.#forget(member);
    const wasJoining = isJoining(member);
    const when = wasJoining
      ? 'before its first assignment'
      : `and did not return for ${Math.round(nowMs - closedMs)} ms`;
    this.#deps.sessionOf(groupId, memberId)?.expire({
      reason: `member ${memberId} closed its connection ${when}`,
      silentMs: Math.max(1, Math.round(nowMs - latest.receivedMs)),
      wasJoining,
    });
  }

  #isMember({ groupId, memberId }: Pick<WatchedMember, 'groupId' | 'memberId'>): boolean {
    return this.#deps.groups.get(groupId)?.members.has(memberId) === true;
  }

  #find({ groupId, memberId }: Pick<WatchedMember, 'groupId' | 'memberId'>): WatchedMember | undefined {
    return this.#groups.get(groupId)?.members.get(memberId);
  }

  #add(groupId: string, memberId: string, latest: LatestRequest): WatchedMember {
    if (--this.#additionsUntilPruning === 0) this.#prune();
    const onClose = (): void => this.#onClose(member);
    const member = { groupId, memberId, interval: new ObservedInterval(), onClose, mayHaveAssignment: true, latest };
    const group = this.#groups.getOrInsertComputed(groupId, () => ({ members: new Map(), absences: new Map() }));
    group.members.set(memberId, member);
    return member;
  }

  /** Members leave in many ways, so former ones are dropped in bulk. They never outnumber the others for long. */
  #prune(): void {
    let kept = 0;
    for (const { members } of this.#groups.values()) {
      for (const member of members.values()) {
        if (this.#isMember(member)) kept++;
        else this.#forget(member);
      }
    }
    this.#additionsUntilPruning = Math.max(kept, MIN_MEMBERS_BEFORE_PRUNING);
  }

  #forget({ groupId, memberId, latest, onClose }: WatchedMember): void {
    this.onReturn(groupId, memberId);
    latest.connection.closeListeners.delete(onClose);
    const { members } = this.#groups.get(groupId)!;
    members.delete(memberId);
    if (members.size === 0) this.#groups.delete(groupId);
  }
}

/** The join may mark the end of an outage. A client's backoff grows with the outage, so its next attempt can be that far off. */
function deadlineAfterJoin({ closedMs, waitMs }: Absence, joinedMs: number): number {
  return joinedMs + Math.max(waitMs, Math.min(joinedMs - closedMs, MAX_RECONNECT_MS));
}

/** Whether the member has never had an assignment, and its JoinGroup is pending. */
function isJoining({ mayHaveAssignment, latest }: WatchedMember): boolean {
  return !mayHaveAssignment && latest.type === 'join' && latest.isAnswered !== true;
}

/** Whether the member shows that connections which were open at the time of the close still work. */
function isWitness({ latest: { connection, receivedMs } }: WatchedMember, { closedMs }: Absence): boolean {
  return connection.isOpen && connection.firstUsedMs! < closedMs && receivedMs > closedMs;
}
