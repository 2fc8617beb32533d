/**
 * The base class for group types whose assignment the broker computes. One instance manages the groups of one shard. It
 * implements the heartbeat steps that all such types share: find the group, `admit` the member (admission.ts), update
 * the group epoch, update the target assignment, and start the session. Requests return records, and persistent state
 * changes only when those are replayed.
 */
import { ErrorCode } from '../../../../common/protocol/error-codes.ts';
import type { MetadataDelta } from '../../../metadata/delta.ts';
import type { MetadataImage } from '../../../metadata/image.ts';
import type { CoordinatorRecord } from '../../runtime/record-kind.ts';
import { DISCONNECTED_MEMBER, type Disconnect } from '../disconnect-detector.ts';
import { canBeReplaced } from '../group.ts';
import { EMPTY_RESULT, type GroupContext, type GroupManager, type GroupResult } from '../group-type.ts';
import type { ModernMember } from './member.ts';
import { metadataHash } from './metadata-hash.ts';
import type { GroupKey, ModernGroup } from './modern-group.ts';
import { type RequestError, requestError } from './request-error.ts';
import type { Subscriptions } from './subscriptions.ts';

/** The settings of one group: its config overrides, or else the broker's defaults. */
export interface ModernSettings {
  readonly sessionTimeoutMs: number;
  readonly heartbeatIntervalMs: number;
  /** Minimum time between two target assignments. */
  readonly assignmentIntervalMs: number;
  readonly maxMembers: number;
}

/** A time limit after which a member is fenced. */
export interface MemberTimeout {
  readonly name: string;
  /** What the member failed to do, for use in the rebalance reason. */
  readonly failure: string;
}

export const SESSION_TIMEOUT: MemberTimeout = { name: 'session', failure: 'sent no heartbeat' };

export interface FoundGroup<G> {
  /** A new group becomes visible when its records are replayed. */
  readonly group: G;
  /** Records that replace a group of another type by this one. */
  readonly records: readonly CoordinatorRecord[];
  /** Called when the member is accepted. */
  readonly onAccepted?: () => void;
}

/** Computes the target assignments by member id. Members that get nothing can be missing. */
export type Assign<Member, Target> = (members: readonly Member[]) => ReadonlyMap<string, Target>;

export abstract class ModernGroups<G extends ModernGroup<Member, Target>, Member extends ModernMember, Target>
  implements GroupManager
{
  readonly shard: GroupContext;
  /** The name of the type in error messages. */
  protected abstract readonly type: string;
  protected abstract readonly groupClass: new (
    groupId: string,
  ) => G;
  /** All timeouts that members of this type can have. */
  protected readonly timeouts: readonly MemberTimeout[] = [SESSION_TIMEOUT];

  constructor(shard: GroupContext) {
    this.shard = shard;
  }

  abstract settings(groupId: string): ModernSettings;

  /** Returns the group if it is of this type. */
  find(groupId: string): G | undefined {
    const group = this.shard.groups.get(groupId);
    return group instanceof this.groupClass ? group : undefined;
  }

  /** The error to return if `find` finds no group. */
  notFound(groupId: string): RequestError {
    const problem = this.shard.groups.get(groupId) === undefined ? 'not found' : `is not a ${this.type} group`;
    return requestError(ErrorCode.GROUP_ID_NOT_FOUND, `Group ${groupId} ${problem}.`);
  }

  /** For a joining member the group may be new, or replace an empty group of another type. */
  findOrCreate(groupId: string, isJoining: boolean): FoundGroup<G> | RequestError {
    const group = this.shard.groups.get(groupId);
    if (group instanceof this.groupClass) return { group, records: [] };
    if (!isJoining || (group !== undefined && !canBeReplaced(group))) return this.notFound(groupId);
    return { group: new this.groupClass(groupId), records: group?.tombstones() ?? [] };
  }

  /** Bumps the group epoch if `mustIncrease` is set, or if the metadata of the subscribed topics has changed. */
  updateGroupEpoch(
    group: G,
    subscriptions: () => Subscriptions,
    mustIncrease: boolean,
  ): { readonly epoch: number; readonly records: readonly CoordinatorRecord[] } {
    const epoch = group.groupEpoch;
    if (!mustIncrease && !group.metadataStale) return { epoch, records: [] };
    const hash = metadataHash(subscriptions().topics(), this.shard.image());
    if (mustIncrease || hash !== group.metadataHash) {
      return { epoch: epoch + 1, records: [group.epochRecord(epoch + 1, hash)] };
    }
    group.metadataStale = false;
    return { epoch, records: [] };
  }

  /**
   * Computes a new target assignment if the last one is behind `groupEpoch` and the assignment interval has passed.
   * `member` is the sender of the request, with the request's changes applied. Returns its target.
   */
  updateTarget(
    group: G,
    member: Member,
    groupEpoch: number,
    assign: Assign<Member, Target>,
  ): { readonly epoch: number; readonly target: Target; readonly records: readonly CoordinatorRecord[] } {
    if (group.assignmentEpoch >= groupEpoch || this.#isTooSoon(group)) {
      return { epoch: group.assignmentEpoch, target: group.targetOf(member), records: [] };
    }
    const members = new Map(group.members);
    // A static member that rejoins under a new id replaces its previous member id.
    const previousId = group.staticMember(member.instanceId)?.memberId;
    if (previousId !== undefined && previousId !== member.memberId) members.delete(previousId);
    members.set(member.memberId, member);
    const targets = assign([...members.values()]);
    const records: CoordinatorRecord[] = [];
    for (const memberId of members.keys()) {
      const before = group.targets.get(memberId);
      const target = targets.get(memberId) ?? group.emptyTarget;
      if (before === undefined || !group.sameTarget(before, target)) records.push(group.targetRecord(memberId, target));
    }
    records.push(group.targetEpochRecord(groupEpoch, this.shard.clock.wallMs()));
    return { epoch: groupEpoch, target: targets.get(member.memberId) ?? group.emptyTarget, records };
  }

  #isTooSoon({ groupId, assignmentTimestamp }: G): boolean {
    const ageMs = this.shard.clock.wallMs() - assignmentTimestamp;
    // After the clock was set back, the age is negative and must not delay the assignment.
    return assignmentTimestamp > 0 && ageMs >= 0 && ageMs < this.settings(groupId).assignmentIntervalMs;
  }

  /**
   * Removes members that leave or have timed out. Their assignments go to other members with the next target
   * assignment, which another member's heartbeat computes.
   */
  fence<Reply>(group: G, members: readonly Member[], reason: string, reply: Reply, silentMs = 0): GroupResult<Reply> {
    const [member] = members;
    if (member === undefined) return { records: [], reply };
    const { rebalances, offsets } = this.shard;
    const cause = { hasLeft: silentMs === 0, silentMs };
    rebalances.memberLeaving(group.groupId, { group, member, offsets: offsets.topics(group.groupId), ...cause });
    for (const { memberId } of members) {
      for (const timeout of this.timeouts) this.cancelTimer(timeout, group.groupId, memberId);
    }
    return { ...this.removeMembers(group, members, reason), reply };
  }

  protected removeMembers(group: G, members: readonly Member[], reason: string): Omit<GroupResult<void>, 'reply'> {
    this.shard.rebalances.started(group.groupId, reason);
    const epoch = group.groupEpoch + 1;
    const records = [
      ...members.flatMap(({ memberId }) => group.memberTombstones(memberId)),
      ...group.unusedTombstones(members),
      group.epochRecord(epoch, metadataHash(group.subscriptionsAfter(members).topics(), this.shard.image())),
    ];
    // An empty group needs no assignment. With timestamp 0 the next member need not wait for the assignment interval.
    if (members.length === group.members.size) records.push(group.targetEpochRecord(epoch, 0));
    return { records };
  }

  /** Starts or restarts the session timeout of a member. */
  startSession(groupId: string, { memberId }: Member, timeoutMs = this.settings(groupId).sessionTimeoutMs): void {
    this.startTimer(SESSION_TIMEOUT, groupId, memberId, timeoutMs);
  }

  /** Starts or restarts a timeout. `stillApplies` gets the member's state at the time of expiry. */
  startTimer(
    timeout: MemberTimeout,
    groupId: string,
    memberId: string,
    delayMs: number,
    stillApplies?: (member: Member) => boolean,
  ): void {
    const { timers, logger } = this.shard;
    timers.schedule(timerKey(timeout, groupId, memberId), delayMs, () => {
      const group = this.find(groupId);
      const member = group?.members.get(memberId);
      if (group === undefined || member === undefined || stillApplies?.(member) === false) return EMPTY_RESULT;
      logger.info('Group member fenced after a timeout', { group: groupId, member: memberId, timeout: timeout.name });
      return this.fence(group, [member], `member ${memberId} ${timeout.failure} for ${delayMs} ms`, undefined, delayMs);
    });
  }

  /** Makes the session timer of a member expire now. */
  protected expireDisconnected(groupId: string, memberId: string, { reason, silentMs }: Disconnect): void {
    const { timers, logger } = this.shard;
    timers.runNow(timerKey(SESSION_TIMEOUT, groupId, memberId), () => {
      const group = this.find(groupId);
      const member = group?.members.get(memberId);
      if (group === undefined || member === undefined) return EMPTY_RESULT;
      logger.info(DISCONNECTED_MEMBER, { group: groupId, member: memberId, reason });
      return this.fence(group, [member], reason, undefined, silentMs);
    });
  }

  hasTimer(timeout: MemberTimeout, groupId: string, memberId: string): boolean {
    return this.shard.timers.has(timerKey(timeout, groupId, memberId));
  }

  cancelTimer(timeout: MemberTimeout, groupId: string, memberId: string): void {
    this.shard.timers.cancel(timerKey(timeout, groupId, memberId));
  }

  replay(record: CoordinatorRecord): void {
    const { groupId } = record.key as GroupKey;
    let group = this.find(groupId);
    if (group === undefined) {
      // Ignore tombstones of unknown groups. Any other record creates the group, or replaces a classic group that only
      // had offsets or was converted by this record and the ones before it.
      if (record.value === null) return;
      group = new this.groupClass(groupId);
      this.shard.groups.set(group);
    }
    if (record.kind === group.kinds.group && record.value === null) this.shard.groups.delete(groupId);
    else group.replay(record);
  }

  onLoaded(): void {
    for (const group of this.shard.groups.ofType(this.groupClass)) {
      for (const member of group.members.values()) this.onMemberLoaded(group.groupId, member);
    }
  }

  /** Members get full timeouts, because the times of their last heartbeats are not stored. */
  protected onMemberLoaded(groupId: string, member: Member): void {
    this.startSession(groupId, member);
  }

  /** Marks the groups whose topics changed. They check the metadata with the next heartbeat of any member. */
  onMetadataUpdate(delta: MetadataDelta, _image: MetadataImage): void {
    const topics = [...delta.createdTopics, ...delta.deletedTopics, ...delta.changedTopics.map(({ topic }) => topic)];
    if (topics.length === 0) return;
    for (const group of this.shard.groups.ofType(this.groupClass)) {
      group.metadataStale ||= topics.some(({ name }) => group.isSubscribedTo(name));
    }
  }
}

/** Group ids may contain any character. The length prefix keeps the keys unambiguous. */
function timerKey({ name }: MemberTimeout, groupId: string, memberId: string): string {
  return `member-${name}:${groupId.length}:${groupId}:${memberId}`;
}
