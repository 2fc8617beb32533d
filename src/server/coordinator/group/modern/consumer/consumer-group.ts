/** A consumer group (KIP-848). It extends a modern group with partition ownership and resolved patterns. */

import type { Uuid } from '../../../../../common/base/uuid.ts';
import { offsetCommit } from '../../../../../common/protocol/apis/offset-commit.ts';
import { type ErrorCode as Code, ErrorCode } from '../../../../../common/protocol/error-codes.ts';
import { CONSUMER_PROTOCOL_TYPE } from '../../../../../common/protocol/state/consumer-protocol.ts';
import * as schemas from '../../../../../common/protocol/state/group-records.ts';
import type { MetadataImage } from '../../../../metadata/image.ts';
import { type CoordinatorRecord, recordKind } from '../../../runtime/record-kind.ts';
import { NO_PARTITIONS, type TopicPartitions } from '../../assignors/assignor.ts';
import type { CommitDecision, OffsetCommitter } from '../../group.ts';
import { MEMBER_STATE, patternOf } from '../member.ts';
import { ModernGroup } from '../modern-group.ts';
import { assignedToRecord, samePartitions, targetFromRecord, toTopicPartitionList } from '../partitions.ts';
import type { ResolvedPattern, Subscriptions } from '../subscriptions.ts';
import { type ConsumerMember, newMember, withCurrentAssignment, withMetadata, withoutAssignment } from './member.ts';

export const CONSUMER_RECORDS = {
  group: recordKind(schemas.consumerGroupMetadataKey, schemas.consumerGroupMetadataValue),
  /** Kafka releases before 4.1 used this record instead of the metadata hash. */
  partitionMetadata: recordKind(schemas.consumerGroupPartitionMetadataKey, schemas.consumerGroupPartitionMetadataValue),
  member: recordKind(schemas.consumerGroupMemberMetadataKey, schemas.consumerGroupMemberMetadataValue),
  targetEpoch: recordKind(
    schemas.consumerGroupTargetAssignmentMetadataKey,
    schemas.consumerGroupTargetAssignmentMetadataValue,
  ),
  target: recordKind(schemas.consumerGroupTargetAssignmentMemberKey, schemas.consumerGroupTargetAssignmentMemberValue),
  assignment: recordKind(
    schemas.consumerGroupCurrentMemberAssignmentKey,
    schemas.consumerGroupCurrentMemberAssignmentValue,
  ),
  pattern: recordKind(schemas.consumerGroupRegularExpressionKey, schemas.consumerGroupRegularExpressionValue),
};

export class ConsumerGroup extends ModernGroup<ConsumerMember, TopicPartitions> {
  readonly type = 'consumer';
  readonly protocolType = CONSUMER_PROTOCOL_TYPE;
  readonly isKeptWhenEmpty = false;
  readonly kinds = CONSUMER_RECORDS;
  readonly emptyTarget = NO_PARTITIONS;
  readonly sameTarget = samePartitions;
  /** Whether the log has a partition metadata record, which the next change deletes. */
  hasPartitionMetadata = false;
  /** Member id by partition of the target assignment. */
  readonly #targetOwners: Owners = new Map();
  /** Member id by partition that the member owns or has not revoked yet. */
  readonly #owners: Owners = new Map();
  readonly #resolved = new Map<string, ResolvedPattern>();

  get resolved(): ReadonlyMap<string, ResolvedPattern> {
    return this.#resolved;
  }

  /** Ids of the existing topics that a member subscribes to. An unresolved pattern matches no topics. */
  subscribedTopicIds(member: ConsumerMember, { topics }: MetadataImage): ReadonlySet<Uuid> {
    const pattern = patternOf(member);
    const matched = pattern === undefined ? undefined : this.#resolved.get(pattern)?.topics;
    const names = [...member.subscribedTopicNames, ...(matched ?? [])];
    return new Set(names.flatMap((name) => topics.byName.get(name)?.id ?? []));
  }

  /** The topics of a pattern do not count once it has no subscribers. */
  override subscriptionsAfter(removed: readonly ConsumerMember[], added?: ConsumerMember): Subscriptions {
    const subscriptions = super.subscriptionsAfter(removed, added);
    for (const pattern of unusedPatterns(removed, subscriptions)) {
      subscriptions.resolve(this.#resolved.get(pattern), undefined);
    }
    return subscriptions;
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
    for (const [topicId, partitions] of this.targets.get(member.memberId) ?? NO_PARTITIONS) {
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
    // A static member that rejoins is still stored under its previous member id.
    const previousId = this.staticMember(before?.instanceId ?? null)?.memberId;
    for (const member of this.members.values()) {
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
      for (const { classic } of this.members.values()) {
        if (classic !== null && !classic.supportedProtocols.some((protocol) => protocol.name === name)) return false;
      }
      return true;
    });
  }

  checkOffsetCommit(committer: OffsetCommitter): CommitDecision {
    const { memberId, groupInstanceId, generationOrEpoch: epoch, transactional, apiVersion } = committer;
    if (epoch < 0 && this.isEmpty) return { errorCode: ErrorCode.NONE };
    // Old transactional producers send no member information.
    if (transactional && epoch === -1 && memberId === '' && groupInstanceId === null) {
      return { errorCode: ErrorCode.NONE };
    }
    const member = this.members.get(memberId);
    if (member === undefined) return { errorCode: ErrorCode.UNKNOWN_MEMBER_ID };
    if (!transactional && member.classic === null && apiVersion < offsetCommit.since.memberEpoch) {
      return { errorCode: ErrorCode.UNSUPPORTED_VERSION };
    }
    if (epoch === member.memberEpoch) return { errorCode: ErrorCode.NONE };
    const stale = staleEpochError(member);
    if (epoch > member.memberEpoch) return { errorCode: stale };
    // The client may have sent this before its epoch increased. Accept it for partitions that it already owned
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
    const member = memberId === null ? undefined : this.members.get(memberId);
    if (member === undefined) return ErrorCode.UNKNOWN_MEMBER_ID;
    return memberEpoch === member.memberEpoch ? ErrorCode.NONE : staleEpochError(member);
  }

  checkOffsetDelete(): Code {
    return ErrorCode.NONE;
  }

  // Records.

  memberRecord(member: ConsumerMember): CoordinatorRecord {
    return this.kinds.member.record(
      { groupId: this.groupId, memberId: member.memberId },
      {
        instanceId: member.instanceId,
        rackId: member.rackId,
        clientId: member.clientId,
        clientHost: member.clientHost,
        subscribedTopicNames: [...member.subscribedTopicNames].sort(),
        subscribedTopicRegex: member.subscribedTopicRegex,
        rebalanceTimeoutMs: member.rebalanceTimeoutMs,
        serverAssignor: member.serverAssignor,
        classicMemberMetadata: member.classic,
      },
    );
  }

  targetRecord(memberId: string, target: TopicPartitions): CoordinatorRecord {
    return this.kinds.target.record(
      { groupId: this.groupId, memberId },
      { topicPartitions: toTopicPartitionList(target) },
    );
  }

  assignmentRecord(member: ConsumerMember): CoordinatorRecord {
    return this.kinds.assignment.record(
      { groupId: this.groupId, memberId: member.memberId },
      {
        memberEpoch: member.memberEpoch,
        previousMemberEpoch: member.previousMemberEpoch,
        state: member.state,
        assignedPartitions: assignedToRecord(member.assigned),
        partitionsPendingRevocation: assignedToRecord(member.pendingRevocation),
      },
    );
  }

  patternRecord(regularExpression: string, resolved: ResolvedPattern): CoordinatorRecord {
    const value = { ...resolved, topics: [...resolved.topics].sort() };
    return this.kinds.pattern.record({ groupId: this.groupId, regularExpression }, value);
  }

  patternTombstone(regularExpression: string): CoordinatorRecord {
    return this.kinds.pattern.tombstone({ groupId: this.groupId, regularExpression });
  }

  partitionMetadataTombstone(): CoordinatorRecord {
    return this.kinds.partitionMetadata.tombstone({ groupId: this.groupId });
  }

  override unusedTombstones(leaving: readonly ConsumerMember[]): CoordinatorRecord[] {
    return unusedPatterns(leaving, super.subscriptionsAfter(leaving)).map((pattern) => this.patternTombstone(pattern));
  }

  protected override otherTombstones(): CoordinatorRecord[] {
    const patterns = Array.from(this.#resolved.keys(), (pattern) => this.patternTombstone(pattern));
    return [...patterns, this.partitionMetadataTombstone()];
  }

  // State changes, only when records are replayed.

  protected replayTypeSpecific(record: CoordinatorRecord): void {
    const { kinds, members } = this;
    if (kinds.member.has(record)) {
      const { memberId } = record.key;
      const member = members.get(memberId) ?? newMember(memberId);
      this.setMember(memberId, record.value === null ? undefined : withMetadata(member, record.value));
    } else if (kinds.assignment.has(record)) {
      const { memberId } = record.key;
      const member = members.get(memberId);
      if (record.value === null) this.setMember(memberId, member && withoutAssignment(member));
      else this.setMember(memberId, withCurrentAssignment(member ?? newMember(memberId), record.value));
    } else if (kinds.target.has(record)) {
      const { key, value } = record;
      this.setTarget(key.memberId, value === null ? undefined : targetFromRecord(value.topicPartitions));
    } else if (kinds.pattern.has(record)) {
      const { key, value } = record;
      this.#setPattern(key.regularExpression, value === null ? undefined : { ...value, topics: new Set(value.topics) });
    } else if (kinds.partitionMetadata.has(record)) {
      this.hasPartitionMetadata = record.value !== null;
    }
  }

  protected override setMember(memberId: string, member: ConsumerMember | undefined): void {
    for (const [topicId, epochs] of heldBy(this.members.get(memberId)))
      dropOwner(this.#owners, topicId, epochs.keys(), memberId);
    for (const [topicId, epochs] of heldBy(member)) addOwner(this.#owners, topicId, epochs.keys(), memberId);
    super.setMember(memberId, member);
  }

  /** If two members have the same partition, the later record wins. */
  protected override setTarget(memberId: string, target: TopicPartitions | undefined): void {
    for (const [topicId, partitions] of this.targets.get(memberId) ?? []) {
      dropOwner(this.#targetOwners, topicId, partitions, memberId);
    }
    for (const [topicId, partitions] of target ?? []) addOwner(this.#targetOwners, topicId, partitions, memberId);
    super.setTarget(memberId, target);
  }

  #setPattern(pattern: string, resolved: ResolvedPattern | undefined): void {
    this.subscriptions.resolve(this.#resolved.get(pattern), resolved);
    if (resolved === undefined) this.#resolved.delete(pattern);
    else this.#resolved.set(pattern, resolved);
  }
}

function heldBy(member: ConsumerMember | undefined) {
  return member === undefined ? [] : [...member.assigned, ...member.pendingRevocation];
}

/** The patterns of these members that have no subscribers. */
function unusedPatterns(members: readonly ConsumerMember[], subscriptions: Subscriptions): string[] {
  const patterns = new Set(members.flatMap((member) => patternOf(member) ?? []));
  return [...patterns].filter((pattern) => subscriptions.subscribers(pattern) === 0);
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
