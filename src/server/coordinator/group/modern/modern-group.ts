/**
 * The state of a group whose assignment the broker computes: members, epochs, subscriptions and the target assignment.
 * Only replayed records change it, except for `metadataStale` and the members' connections.
 *
 * The group epoch increases when members, subscriptions or topics change. The target assignment follows the group
 * epoch, and each member follows the target assignment with its heartbeats.
 */
import type { Timestamp } from '../../../../common/base/units.ts';
import { ErrorCode } from '../../../../common/protocol/error-codes.ts';
import type { CoordinatorRecord, RecordKind } from '../../runtime/record-kind.ts';
import type { CommitDecision, Group, OffsetCommitter } from '../group.ts';
import type { MemberConnection } from '../member-connection.ts';
import { isReconciled, type ModernMember } from './member.ts';
import { Subscriptions } from './subscriptions.ts';

const FIRST_EPOCH = 1;
/** Epoch of a deleted target assignment. */
const NO_EPOCH = -1;

export type GroupKey = { groupId: string };
type MemberKey = GroupKey & { memberId: string };

/** The record types that every modern group has. Their numbers and their other fields depend on the group type. */
export interface ModernKinds {
  readonly group: RecordKind<GroupKey, { epoch: number; metadataHash: bigint }>;
  readonly member: RecordKind<MemberKey>;
  readonly targetEpoch: RecordKind<GroupKey, { assignmentEpoch: number; assignmentTimestamp: Timestamp }>;
  readonly target: RecordKind<MemberKey>;
  readonly assignment: RecordKind<MemberKey>;
}

/** `Target` is the target assignment of one member, such as partitions or tasks. */
export abstract class ModernGroup<Member extends ModernMember, Target> implements Group {
  abstract readonly type: string;
  abstract readonly protocolType: string;
  abstract readonly isKeptWhenEmpty: boolean;
  abstract readonly kinds: ModernKinds;
  /** The target assignment of a new member. */
  abstract readonly emptyTarget: Target;
  readonly groupId: string;
  readonly subscriptions = new Subscriptions();
  groupEpoch = FIRST_EPOCH;
  /** Hash of the subscribed topics when the group epoch was last increased. */
  metadataHash = 0n;
  assignmentEpoch = FIRST_EPOCH;
  /** Wall-clock time when the target assignment was computed; 0 if unknown. */
  assignmentTimestamp: Timestamp = 0;
  /** Whether the metadata may have changed since the hash was computed. Not stored: true after loading. */
  metadataStale = true;
  readonly #members = new Map<string, Member>();
  readonly #staticMembers = new Map<string, string>();
  readonly #targets = new Map<string, Target>();
  /** The connection of each member's latest heartbeat. Not stored. */
  readonly #connections = new Map<string, MemberConnection | undefined>();

  constructor(groupId: string) {
    this.groupId = groupId;
  }

  abstract memberRecord(member: Member): CoordinatorRecord;
  abstract targetRecord(memberId: string, target: Target): CoordinatorRecord;
  abstract assignmentRecord(member: Member): CoordinatorRecord;
  abstract sameTarget(left: Target, right: Target): boolean;
  abstract checkOffsetCommit(committer: OffsetCommitter): CommitDecision;
  abstract checkOffsetFetch(memberId: string | null, memberEpoch: number): ErrorCode;
  abstract checkOffsetDelete(): ErrorCode;

  get members(): ReadonlyMap<string, Member> {
    return this.#members;
  }

  get targets(): ReadonlyMap<string, Target> {
    return this.#targets;
  }

  get isEmpty(): boolean {
    return this.#members.size === 0;
  }

  get stateName(): string {
    if (this.isEmpty) return 'Empty';
    if (this.groupEpoch > this.assignmentEpoch) return 'Assigning';
    for (const member of this.#members.values()) {
      if (!isReconciled(member, this.assignmentEpoch)) return 'Reconciling';
    }
    return 'Stable';
  }

  staticMember(instanceId: string | null): Member | undefined {
    const memberId = instanceId === null ? undefined : this.#staticMembers.get(instanceId);
    return memberId === undefined ? undefined : this.#members.get(memberId);
  }

  /** Whether the member is stored. A static member that rejoins is still stored under its previous member id. */
  has({ memberId, instanceId }: Pick<Member, 'memberId' | 'instanceId'>): boolean {
    return this.#members.has(memberId) || this.staticMember(instanceId) !== undefined;
  }

  /** The target assignment of a member, or of the static member that it replaces. */
  targetOf({ memberId, instanceId }: Member): Target {
    return this.#targets.get(this.staticMember(instanceId)?.memberId ?? memberId) ?? this.emptyTarget;
  }

  /**
   * Records the connection of a heartbeat, and returns whether the member's previous heartbeat used another one. If so,
   * that response may have been lost, and the member needs its assignment again. Kafka relies on the member to ask for
   * it with a full request, which librdkafka does not send after a timeout.
   */
  noteConnection(memberId: string, connection: MemberConnection | undefined): { readonly hasReconnected: boolean } {
    const hasReconnected = this.#connections.get(memberId) !== connection;
    this.#connections.set(memberId, connection);
    return { hasReconnected };
  }

  /** A copy of the subscriptions after members have left or changed. `added` is a new or changed member. */
  subscriptionsAfter(removed: readonly Member[], added?: Member): Subscriptions {
    const subscriptions = new Subscriptions(this.subscriptions);
    for (const member of removed) subscriptions.replace(member, undefined);
    subscriptions.replace(undefined, added);
    return subscriptions;
  }

  checkDelete(): ErrorCode {
    return this.isEmpty ? ErrorCode.NONE : ErrorCode.NON_EMPTY_GROUP;
  }

  isSubscribedTo(topic: string): boolean {
    return this.subscriptions.has(topic);
  }

  retentionStart(commitTimestamp: Timestamp): Timestamp {
    return commitTimestamp;
  }

  epochRecord(epoch: number, metadataHash: bigint): CoordinatorRecord {
    return this.kinds.group.record({ groupId: this.groupId }, { epoch, metadataHash });
  }

  targetEpochRecord(assignmentEpoch: number, assignmentTimestamp: Timestamp): CoordinatorRecord {
    return this.kinds.targetEpoch.record({ groupId: this.groupId }, { assignmentEpoch, assignmentTimestamp });
  }

  /** Deletes a member. Kafka requires this order: current assignment, target assignment, member. */
  memberTombstones(memberId: string): CoordinatorRecord[] {
    const { assignment, target, member } = this.kinds;
    return [assignment, target, member].map((kind) => kind.tombstone({ groupId: this.groupId, memberId }));
  }

  /** Tombstones for the type-specific records that only these members need. */
  unusedTombstones(_leaving: readonly Member[]): CoordinatorRecord[] {
    return [];
  }

  tombstones(memberIds: readonly string[] = [...this.#members.keys()]): CoordinatorRecord[] {
    const { groupId, kinds } = this;
    const ofMembers = (kind: RecordKind<MemberKey>) =>
      memberIds.map((memberId) => kind.tombstone({ groupId, memberId }));
    return [
      ...ofMembers(kinds.assignment),
      ...ofMembers(kinds.target),
      kinds.targetEpoch.tombstone({ groupId }),
      ...ofMembers(kinds.member),
      ...this.otherTombstones(),
      kinds.group.tombstone({ groupId }),
    ];
  }

  /** Deletes the records of the group that are not among `ModernKinds`. */
  protected otherTombstones(): CoordinatorRecord[] {
    return [];
  }

  /** Applies any record except the tombstone of the group itself. */
  replay(record: CoordinatorRecord): void {
    const { kinds } = this;
    if (kinds.group.has(record) && record.value !== null) {
      this.groupEpoch = record.value.epoch;
      this.metadataHash = record.value.metadataHash;
    } else if (kinds.targetEpoch.has(record)) {
      this.assignmentEpoch = record.value?.assignmentEpoch ?? NO_EPOCH;
      this.assignmentTimestamp = record.value?.assignmentTimestamp ?? 0;
    } else {
      this.replayTypeSpecific(record);
    }
  }

  /** Applies a record whose value depends on the group type, with `setMember` and `setTarget`. */
  protected abstract replayTypeSpecific(record: CoordinatorRecord): void;

  /** Undefined removes the member. */
  protected setMember(memberId: string, member: Member | undefined): void {
    const before = this.#members.get(memberId);
    this.subscriptions.replace(before, member);
    if (member !== undefined) {
      this.#members.set(memberId, member);
      if (member.instanceId !== null) this.#staticMembers.set(member.instanceId, memberId);
      return;
    }
    this.#members.delete(memberId);
    this.#connections.delete(memberId);
    const instanceId = before?.instanceId ?? null;
    if (instanceId !== null && this.#staticMembers.get(instanceId) === memberId) this.#staticMembers.delete(instanceId);
  }

  /** Undefined deletes the target. */
  protected setTarget(memberId: string, target: Target | undefined): void {
    if (target === undefined) this.#targets.delete(memberId);
    else this.#targets.set(memberId, target);
  }
}
