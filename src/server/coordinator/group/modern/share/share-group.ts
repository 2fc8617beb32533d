/**
 * A share group (KIP-932). Its members may share partitions, so they adopt a new assignment immediately, without
 * revocation.
 */
import type { Uuid } from '../../../../../common/base/uuid.ts';
import { isQueue } from '../../../../../common/config-names/queues.ts';
import { ErrorCode } from '../../../../../common/protocol/error-codes.ts';
import * as schemas from '../../../../../common/protocol/state/share-group-records.ts';
import { configsOf, type MetadataImage, RESOURCE_TYPE } from '../../../../metadata/image.ts';
import { type CoordinatorRecord, recordKind } from '../../../runtime/record-kind.ts';
import { NO_PARTITIONS, type TopicPartitions } from '../../assignors/assignor.ts';
import type { CommitDecision } from '../../group.ts';
import { LEAVING_EPOCH, type ModernMember, newModernMember } from '../member.ts';
import { ModernGroup } from '../modern-group.ts';
import { samePartitions, targetFromRecord, toTopicPartitionList } from '../partitions.ts';
import { NO_STATE_PARTITIONS, type StatePartitions } from './state-partitions.ts';

export const SHARE_RECORDS = {
  member: recordKind(schemas.shareGroupMemberMetadataKey, schemas.shareGroupMemberMetadataValue),
  group: recordKind(schemas.shareGroupMetadataKey, schemas.shareGroupMetadataValue),
  targetEpoch: recordKind(
    schemas.shareGroupTargetAssignmentMetadataKey,
    schemas.shareGroupTargetAssignmentMetadataValue,
  ),
  target: recordKind(schemas.shareGroupTargetAssignmentMemberKey, schemas.shareGroupTargetAssignmentMemberValue),
  assignment: recordKind(schemas.shareGroupCurrentMemberAssignmentKey, schemas.shareGroupCurrentMemberAssignmentValue),
  statePartitions: recordKind(
    schemas.shareGroupStatePartitionMetadataKey,
    schemas.shareGroupStatePartitionMetadataValue,
  ),
};

/** What Kafka stores as the name of a deleted topic. */
const UNKNOWN_TOPIC_NAME = '<UNKNOWN>';

export interface ShareMember extends ModernMember {
  readonly assigned: TopicPartitions;
  /** From the member's heartbeats. It is stored, because the heartbeat of any member can initialize a topic. */
  readonly startsAtEarliest: boolean;
}

export function newShareMember(memberId: string): ShareMember {
  return { ...newModernMember(memberId), assigned: NO_PARTITIONS, startsAtEarliest: false };
}

export class ShareGroup extends ModernGroup<ShareMember, TopicPartitions> {
  readonly type = 'share';
  readonly protocolType = 'share';
  readonly isKeptWhenEmpty = true;
  readonly kinds = SHARE_RECORDS;
  readonly emptyTarget = NO_PARTITIONS;
  readonly sameTarget = samePartitions;
  #statePartitions = NO_STATE_PARTITIONS;
  /** Cached, because every heartbeat needs it. Reset whenever a record is replayed. */
  #hasUnassigned: boolean | undefined;
  /** The configs that the cached value is based on, because a topic can become a queue. */
  #checkedConfigs: MetadataImage['configs'] | undefined;

  get statePartitions(): StatePartitions {
    return this.#statePartitions;
  }

  override get stateName(): string {
    return this.isEmpty ? 'Empty' : 'Stable';
  }

  /**
   * Whether a subscribed topic has initialized partitions that are missing from the target assignment or, for a queue,
   * from any subscriber's target.
   */
  hasUnassignedPartitions(image: MetadataImage): boolean {
    const { topics, configs } = image;
    if (configs !== this.#checkedConfigs) this.#hasUnassigned = undefined;
    this.#checkedConfigs = configs;
    this.#hasUnassigned ??= [...this.#statePartitions.initialized].some(([topicId, partitions]) => {
      const topic = topics.byId.get(topicId);
      if (topic === undefined || !this.isSubscribedTo(topic.name)) return false;
      const assigned = new Set([...this.targets.values()].flatMap((target) => [...(target.get(topicId) ?? [])]));
      const isPartial = ({ memberId, subscribedTopicNames }: ShareMember): boolean =>
        subscribedTopicNames.has(topic.name) && (this.targets.get(memberId)?.get(topicId)?.size ?? 0) < partitions.size;
      return assigned.size < partitions.size || (isQueueTopic(topicId, image) && this.members.values().some(isPartial));
    });
    return this.#hasUnassigned;
  }

  /** The share state must be deleted first. If there is state afterwards, a member has joined in the meantime. */
  override checkDelete(): ErrorCode {
    const { initializing, initialized } = this.#statePartitions;
    return initializing.size + initialized.size > 0 ? ErrorCode.NON_EMPTY_GROUP : super.checkDelete();
  }

  checkOffsetCommit(): CommitDecision {
    return { errorCode: ErrorCode.GROUP_ID_NOT_FOUND };
  }

  checkOffsetFetch(): ErrorCode {
    return ErrorCode.GROUP_ID_NOT_FOUND;
  }

  checkOffsetDelete(): ErrorCode {
    return ErrorCode.GROUP_ID_NOT_FOUND;
  }

  memberRecord(member: ShareMember): CoordinatorRecord {
    const { memberId, rackId, clientId, clientHost, startsAtEarliest } = member;
    const subscribedTopicNames = [...member.subscribedTopicNames].sort();
    const value = { rackId, clientId, clientHost, subscribedTopicNames, startsAtEarliest };
    return SHARE_RECORDS.member.record({ groupId: this.groupId, memberId }, value);
  }

  targetRecord(memberId: string, target: TopicPartitions): CoordinatorRecord {
    const topicPartitions = toTopicPartitionList(target);
    return SHARE_RECORDS.target.record({ groupId: this.groupId, memberId }, { topicPartitions });
  }

  assignmentRecord({ memberId, memberEpoch, previousMemberEpoch, state, assigned }: ShareMember): CoordinatorRecord {
    const value = { memberEpoch, previousMemberEpoch, state, assignedPartitions: toTopicPartitionList(assigned) };
    return SHARE_RECORDS.assignment.record({ groupId: this.groupId, memberId }, value);
  }

  statePartitionsRecord(state: StatePartitions, { topics }: MetadataImage): CoordinatorRecord {
    const topicOf = (topicId: Uuid) => ({ topicId, topicName: topics.byId.get(topicId)?.name ?? UNKNOWN_TOPIC_NAME });
    const named = (all: TopicPartitions) =>
      toTopicPartitionList(all).map((each) => ({ ...each, ...topicOf(each.topicId) }));
    return SHARE_RECORDS.statePartitions.record(
      { groupId: this.groupId },
      {
        initializingTopics: named(state.initializing),
        initializedTopics: named(state.initialized),
        deletingTopics: Array.from(state.deleting, topicOf),
      },
    );
  }

  protected override otherTombstones(): CoordinatorRecord[] {
    return [SHARE_RECORDS.statePartitions.tombstone({ groupId: this.groupId })];
  }

  protected replayTypeSpecific(record: CoordinatorRecord): void {
    this.#hasUnassigned = undefined;
    if (SHARE_RECORDS.member.has(record)) {
      const { key, value } = record;
      const before = this.members.get(key.memberId) ?? newShareMember(key.memberId);
      const member = value && { ...before, ...value, subscribedTopicNames: new Set(value.subscribedTopicNames) };
      this.setMember(key.memberId, member ?? undefined);
    } else if (SHARE_RECORDS.target.has(record)) {
      const { key, value } = record;
      this.setTarget(key.memberId, value === null ? undefined : targetFromRecord(value.topicPartitions));
    } else if (SHARE_RECORDS.assignment.has(record)) {
      const { key, value } = record;
      if (value === null && !this.members.has(key.memberId)) return;
      this.setMember(key.memberId, {
        ...(this.members.get(key.memberId) ?? newShareMember(key.memberId)),
        memberEpoch: value?.memberEpoch ?? LEAVING_EPOCH,
        previousMemberEpoch: value?.previousMemberEpoch ?? LEAVING_EPOCH,
        assigned: targetFromRecord(value?.assignedPartitions ?? []),
      });
    } else if (SHARE_RECORDS.statePartitions.has(record)) {
      const { value } = record;
      this.#statePartitions = {
        initializing: targetFromRecord(value?.initializingTopics ?? []),
        initialized: targetFromRecord(value?.initializedTopics ?? []),
        deleting: new Set(value?.deletingTopics.map(({ topicId }) => topicId)),
      };
    }
  }
}

export function queuesAmong(topics: TopicPartitions, image: MetadataImage): Set<Uuid> {
  return new Set([...topics.keys()].filter((topicId) => isQueueTopic(topicId, image)));
}

function isQueueTopic(topicId: Uuid, image: MetadataImage): boolean {
  const topic = image.topics.byId.get(topicId);
  return topic !== undefined && isQueue(configsOf(image, RESOURCE_TYPE.TOPIC, topic.name));
}
