/**
 * The state of a consumer group: members, epochs, target assignment, partition owners and resolved patterns. Only
 * replayed records change it, except for `metadataStale`.
 */
import type { Timestamp } from '../../../../base/units.ts';
import type { Uuid } from '../../../../base/uuid.ts';
import { offsetCommit } from '../../../../protocol/apis/offset-commit.ts';
import { type ErrorCode as Code, ErrorCode } from '../../../../protocol/error-codes.ts';
import { CONSUMER_PROTOCOL_TYPE } from '../../../../protocol/state/consumer-protocol.ts';
import { NO_PARTITIONS, type TopicPartitions } from '../../assignors/assignor.ts';
import type { CommitDecision, Group, OffsetCommitter } from '../../group.ts';
import type { GroupRecord } from '../../records.ts';
import { type ResolvedPattern, Subscriptions } from '../subscriptions.ts';
import { type ConsumerMember, isReconciled, MEMBER_STATE } from './member.ts';
import { groupTombstones } from './records.ts';

const FIRST_EPOCH = 1;
/** Epoch of a deleted target assignment. */
export const NO_EPOCH = -1;

export class ConsumerGroup implements Group {
  readonly type = 'consumer';
  readonly protocolType = CONSUMER_PROTOCOL_TYPE;
  readonly groupId: string;
  groupEpoch = FIRST_EPOCH;
  /** Hash of the subscribed topics when the group epoch was last increased. */
  metadataHash = 0n;
  assignmentEpoch = FIRST_EPOCH;
  /** Wall-clock time when the target assignment was computed; 0 if unknown. */
  assignmentTimestamp: Timestamp = 0;
  /** Whether the log has the partition metadata record of Kafka releases before 4.1, which the next change deletes. */
  hasPartitionMetadata = false;
  /** Whether the metadata may have changed since the hash was computed. Not stored: true after loading. */
  metadataStale = true;
  readonly #members = new Map<string, ConsumerMember>();
  readonly #staticMembers = new Map<string, string>();
  readonly #targets = new Map<string, TopicPartitions>();
  /** Member id by partition of the target assignment. */
  readonly #targetOwners = new Map<Uuid, Map<number, string>>();
  /** Member id by partition that the member owns or has not revoked yet. */
  readonly #owners = new Map<Uuid, Map<number, string>>();
  readonly #subscriptions = new Subscriptions();
  readonly #resolved = new Map<string, ResolvedPattern>();
  #classicMembers = 0;

  constructor(groupId: string) {
    this.groupId = groupId;
  }

  get members(): ReadonlyMap<string, ConsumerMember> {
    return this.#members;
  }

  get subscriptions(): Subscriptions {
    return this.#subscriptions;
  }

  get resolved(): ReadonlyMap<string, ResolvedPattern> {
    return this.#resolved;
  }

  get targets(): ReadonlyMap<string, TopicPartitions> {
    return this.#targets;
  }

  /** Number of members that use the classic protocol. */
  get classicMembers(): number {
    return this.#classicMembers;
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

  staticMemberId(instanceId: string | null): string | undefined {
    return instanceId === null ? undefined : this.#staticMembers.get(instanceId);
  }

  staticMember(instanceId: string | null): ConsumerMember | undefined {
    const memberId = this.staticMemberId(instanceId);
    return memberId === undefined ? undefined : this.#members.get(memberId);
  }

  /** The target assignment of a member, or of the static member that it replaces. */
  targetOf(memberId: string, instanceId: string | null): TopicPartitions {
    const owner = instanceId === null ? memberId : this.staticMemberId(instanceId);
    return (owner === undefined ? undefined : this.#targets.get(owner)) ?? NO_PARTITIONS;
  }

  isInTargetAssignment(topicId: Uuid, partition: number): boolean {
    return this.#targetOwners.get(topicId)?.has(partition) === true;
  }

  isOwned(topicId: Uuid, partition: number): boolean {
    return this.#owners.get(topicId)?.has(partition) === true;
  }

  /** Whether another member still owns a partition of the member's target assignment. */
  hasUnreleasedPartitions(member: ConsumerMember): boolean {
    if (member.state !== MEMBER_STATE.UNRELEASED_PARTITIONS) return false;
    for (const [topicId, partitions] of this.#targets.get(member.memberId) ?? NO_PARTITIONS) {
      for (const partition of partitions) {
        if (!member.assigned.get(topicId)?.has(partition) && this.isOwned(topicId, partition)) return true;
      }
    }
    return false;
  }

  /** The assignor that most members request if `before` is replaced by `after`; undefined if none requests one. */
  preferredAssignor(before?: ConsumerMember, after?: ConsumerMember): string | undefined {
    const votes = new Map<string, number>();
    const vote = (member: ConsumerMember | undefined): void => {
      const name = member?.serverAssignor ?? null;
      if (name !== null) votes.set(name, (votes.get(name) ?? 0) + 1);
    };
    // A static member that comes back is still stored under its previous member id.
    const previousId = this.staticMemberId(before?.instanceId ?? null);
    for (const member of this.#members.values()) {
      if (member.memberId !== before?.memberId && member.memberId !== previousId) vote(member);
    }
    vote(after);
    let preferred: string | undefined;
    for (const [name, count] of votes) {
      if (preferred === undefined || count > votes.get(preferred)!) preferred = name;
    }
    return preferred;
  }

  /** Whether a member with these classic protocols can join: one of them must be common to all classic members. */
  supportsClassic(protocolType: string, names: readonly string[]): boolean {
    if (protocolType !== CONSUMER_PROTOCOL_TYPE) return false;
    if (this.isEmpty) return names.length > 0;
    return names.some((name) => {
      for (const { classic } of this.#members.values()) {
        if (classic !== null && !classic.supportedProtocols.some((protocol) => protocol.name === name)) return false;
      }
      return true;
    });
  }

  // State changes, called only when records are replayed.

  putMember(member: ConsumerMember): void {
    const before = this.#members.get(member.memberId);
    this.#members.set(member.memberId, member);
    this.#subscriptions.replace(before, member);
    if (before !== undefined) this.#removeOwnership(before);
    this.#addOwnership(member);
    if (member.instanceId !== null) this.#staticMembers.set(member.instanceId, member.memberId);
    this.#classicMembers += Number(member.classic !== null) - Number((before?.classic ?? null) !== null);
  }

  removeMember(memberId: string): void {
    const member = this.#members.get(memberId);
    if (member === undefined) return;
    this.#members.delete(memberId);
    this.#subscriptions.replace(member, undefined);
    this.#removeOwnership(member);
    if (member.instanceId !== null && this.#staticMembers.get(member.instanceId) === memberId) {
      this.#staticMembers.delete(member.instanceId);
    }
    this.#classicMembers -= Number(member.classic !== null);
  }

  /** Undefined deletes the target. If two members have the same partition, the later record counts. */
  setTarget(memberId: string, target: TopicPartitions | undefined): void {
    for (const [topicId, partitions] of this.#targets.get(memberId) ?? NO_PARTITIONS) {
      dropOwner(this.#targetOwners, topicId, partitions, memberId);
    }
    if (target === undefined) {
      this.#targets.delete(memberId);
      return;
    }
    this.#targets.set(memberId, target);
    for (const [topicId, partitions] of target) addOwner(this.#targetOwners, topicId, partitions, memberId);
  }

  resolvePattern(pattern: string, resolved: ResolvedPattern | undefined): void {
    this.#subscriptions.resolve(this.#resolved.get(pattern), resolved);
    if (resolved === undefined) this.#resolved.delete(pattern);
    else this.#resolved.set(pattern, resolved);
  }

  #addOwnership({ memberId, assigned, pendingRevocation }: ConsumerMember): void {
    for (const partitions of [assigned, pendingRevocation]) {
      for (const [topicId, epochs] of partitions) addOwner(this.#owners, topicId, epochs.keys(), memberId);
    }
  }

  #removeOwnership({ memberId, assigned, pendingRevocation }: ConsumerMember): void {
    for (const partitions of [assigned, pendingRevocation]) {
      for (const [topicId, epochs] of partitions) dropOwner(this.#owners, topicId, epochs.keys(), memberId);
    }
  }

  // The group interface for offset commits and administration.

  checkOffsetCommit(committer: OffsetCommitter): CommitDecision {
    const { memberId, groupInstanceId, generationOrEpoch: epoch, transactional, apiVersion } = committer;
    if (epoch < 0 && this.isEmpty) return { errorCode: ErrorCode.NONE };
    // Old transactional producers send no member information.
    if (transactional && epoch === -1 && memberId === '' && groupInstanceId === null) {
      return { errorCode: ErrorCode.NONE };
    }
    const member = this.#members.get(memberId);
    if (member === undefined) return { errorCode: ErrorCode.UNKNOWN_MEMBER_ID };
    if (!transactional && member.classic === null && apiVersion < offsetCommit.since.memberEpoch) {
      return { errorCode: ErrorCode.UNSUPPORTED_VERSION };
    }
    if (epoch === member.memberEpoch) return { errorCode: ErrorCode.NONE };
    const stale = staleEpochError(member);
    if (epoch > member.memberEpoch) return { errorCode: stale };
    // The client may have sent this before its epoch increased. It counts for partitions that it already owned
    // (KIP-1251).
    return {
      errorCode: ErrorCode.NONE,
      checkPartition: (_topic, topicId, partition) => {
        const assignmentEpoch =
          member.assigned.get(topicId)?.get(partition) ?? member.pendingRevocation.get(topicId)?.get(partition);
        return assignmentEpoch === undefined || epoch < assignmentEpoch ? stale : ErrorCode.NONE;
      },
    };
  }

  checkOffsetFetch(memberId: string | null, memberEpoch: number): Code {
    if (memberId === null && memberEpoch < 0) return ErrorCode.NONE;
    const member = memberId === null ? undefined : this.#members.get(memberId);
    if (member === undefined) return ErrorCode.UNKNOWN_MEMBER_ID;
    return memberEpoch === member.memberEpoch ? ErrorCode.NONE : staleEpochError(member);
  }

  checkOffsetDelete(): Code {
    return ErrorCode.NONE;
  }

  checkDelete(): Code {
    return this.isEmpty ? ErrorCode.NONE : ErrorCode.NON_EMPTY_GROUP;
  }

  isSubscribedTo(topic: string): boolean {
    return this.#subscriptions.has(topic);
  }

  retentionStart(commitTimestamp: Timestamp): Timestamp {
    return commitTimestamp;
  }

  tombstones(): readonly GroupRecord[] {
    return groupTombstones(this.groupId, [...this.#members.keys()], [...this.#resolved.keys()]);
  }
}

function staleEpochError(member: ConsumerMember): Code {
  return member.classic === null ? ErrorCode.STALE_MEMBER_EPOCH : ErrorCode.ILLEGAL_GENERATION;
}

type Owners = Map<Uuid, Map<number, string>>;

function addOwner(owners: Owners, topicId: Uuid, partitions: Iterable<number>, memberId: string): void {
  let ofTopic = owners.get(topicId);
  for (const partition of partitions) {
    if (ofTopic === undefined) {
      ofTopic = new Map();
      owners.set(topicId, ofTopic);
    }
    ofTopic.set(partition, memberId);
  }
}

/** Removes partitions that still belong to the member; the others have a new owner. */
function dropOwner(owners: Owners, topicId: Uuid, partitions: Iterable<number>, memberId: string): void {
  const ofTopic = owners.get(topicId);
  if (ofTopic === undefined) return;
  for (const partition of partitions) if (ofTopic.get(partition) === memberId) ofTopic.delete(partition);
  if (ofTopic.size === 0) owners.delete(topicId);
}
