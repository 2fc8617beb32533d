/**
 * Applies the request of a member to its group: increases the group epoch if necessary, resolves patterns, computes the
 * target assignment and reconciles the member. Heartbeats of the consumer protocol and JoinGroup requests of classic
 * members use this.
 */

import { pushAll } from '../../../../base/push-all.ts';
import type { GroupClient } from '../../classic/context.ts';
import type { GroupRecord } from '../../records.ts';
import { metadataHash } from '../metadata-hash.ts';
import { isRequestError, type RequestError } from '../request-error.ts';
import { Subscriptions, subscribedTopicIds } from '../subscriptions.ts';
import type { ConsumerGroup } from './consumer-group.ts';
import type { ConsumerGroupContext } from './context.ts';
import { type ConsumerMember, isReconciled, patternOf, sameAssignment, sameMetadata, sameTopics } from './member.ts';
import { updateRevocationTimer } from './member-timers.ts';
import type { TopicPartitionList } from './partitions.ts';
import { updatePatterns } from './patterns.ts';
import { reconcile } from './reconcile.ts';
import { assignmentRecord, epochRecord, memberRecord, partitionMetadataTombstone } from './records.ts';
import { computeTargetAssignment, type TargetAssignment } from './target-assignment.ts';

export interface MemberUpdate {
  readonly group: ConsumerGroup;
  /** The member as stored, or a new one. */
  readonly before: ConsumerMember;
  /** The member with the data of the request. */
  readonly updated: ConsumerMember;
  /** The partitions that the member reports as owned; null if the request does not contain them. */
  readonly owned: readonly TopicPartitionList[] | null;
  readonly client: GroupClient;
}

export interface MemberUpdateResult {
  readonly member: ConsumerMember;
  readonly records: readonly GroupRecord[];
}

export function applyMemberUpdate(
  context: ConsumerGroupContext,
  update: MemberUpdate,
): MemberUpdateResult | RequestError {
  const { group, before, updated } = update;
  const records: GroupRecord[] = [];
  // The member record of a static member that joins is still stored under its previous member id.
  if (!isRecorded(group, before) || !sameMetadata(before, updated)) records.push(memberRecord(group.groupId, updated));
  const namesChanged = !sameTopics(before.subscribedTopicNames, updated.subscribedTopicNames);
  const patterns = updatePatterns(context, update);
  if (isRequestError(patterns)) return patterns;
  pushAll(records, patterns.records);
  const mustBumpEpoch =
    namesChanged ||
    (updated.classic === null
      ? patterns.change === 'resolved' || changesAssignor(context, update)
      : patterns.change !== 'none');
  const groupEpoch = updateGroupEpoch(context, update, mustBumpEpoch);
  pushAll(records, groupEpoch.records);
  const target = updateTargetAssignment(context, update, groupEpoch);
  pushAll(records, target.records);
  const isSubscriptionChanged = namesChanged || patterns.change !== 'none';
  const member = reconcileMember(context, update, target, isSubscriptionChanged);
  if (isRequestError(member)) return member;
  if (!sameAssignment(updated, member)) {
    records.push(assignmentRecord(group.groupId, member));
    if (member.classic === null) updateRevocationTimer(context, group.groupId, member);
  }
  if (groupEpoch.epoch > group.groupEpoch) {
    const isNew = !isRecorded(group, before);
    context.rebalances.started(
      group.groupId,
      rebalanceReason(update, { isNew, subscriptionChanged: isSubscriptionChanged }),
    );
  }
  return { member, records };
}

function rebalanceReason(
  { updated, before }: MemberUpdate,
  { isNew, subscriptionChanged }: { readonly isNew: boolean; readonly subscriptionChanged: boolean },
): string {
  const { memberId } = updated;
  if (isNew) return `member ${memberId} joined`;
  if (subscriptionChanged) return `member ${memberId} changed its subscription`;
  if (before.serverAssignor !== updated.serverAssignor) return `member ${memberId} changed the assignor`;
  return 'a subscribed topic was created, deleted, or has new partitions';
}

/** Whether the request changes the group's assignor, which requires a new target assignment. */
function changesAssignor(context: ConsumerGroupContext, { group, before, updated }: MemberUpdate): boolean {
  if (before.serverAssignor === updated.serverAssignor) return false;
  const defaultName = context.settings(group.groupId).assignors[0]!.name;
  return (group.preferredAssignor() ?? defaultName) !== (group.preferredAssignor(before, updated) ?? defaultName);
}

function isRecorded(group: ConsumerGroup, { memberId, instanceId }: ConsumerMember): boolean {
  return group.members.has(memberId) || group.staticMemberId(instanceId) !== undefined;
}

interface GroupEpochUpdate {
  readonly epoch: number;
  readonly homogeneous: boolean;
  readonly records: readonly GroupRecord[];
}

/** Increases the group epoch if the subscriptions or the metadata of the subscribed topics have changed. */
function updateGroupEpoch(
  context: ConsumerGroupContext,
  { group, before, updated }: MemberUpdate,
  mustBumpEpoch: boolean,
): GroupEpochUpdate {
  const { groupId } = group;
  const epoch = group.groupEpoch;
  if (!mustBumpEpoch && !group.metadataStale) {
    return { epoch, homogeneous: group.subscriptions.isHomogeneous(group.members.size), records: [] };
  }
  const subscriptions = new Subscriptions(group.subscriptions);
  const oldPattern = patternOf(before);
  const isUnused =
    oldPattern !== undefined && oldPattern !== patternOf(updated) && group.subscriptions.subscribers(oldPattern) === 1;
  subscriptions.replace(isRecorded(group, before) ? before : undefined, updated);
  if (isUnused) subscriptions.resolve(group.resolved.get(oldPattern), undefined);
  const isNew = !isRecorded(group, updated);
  const homogeneous = subscriptions.isHomogeneous(group.members.size + Number(isNew));
  const hash = metadataHash(subscriptions.topics(), context.image());
  const records: GroupRecord[] = [];
  const isIncreased = mustBumpEpoch || hash !== group.metadataHash;
  if (isIncreased) records.push(epochRecord(groupId, epoch + 1, hash));
  else group.metadataStale = false;
  if (group.hasPartitionMetadata) records.push(partitionMetadataTombstone(groupId));
  return { epoch: isIncreased ? epoch + 1 : epoch, homogeneous, records };
}

function updateTargetAssignment(
  context: ConsumerGroupContext,
  { group, before, updated }: MemberUpdate,
  groupEpoch: GroupEpochUpdate,
): TargetAssignment {
  const last: TargetAssignment = {
    epoch: group.assignmentEpoch,
    partitions: group.targetOf(updated.memberId, updated.instanceId),
    records: [],
  };
  if (group.assignmentEpoch >= groupEpoch.epoch) return last;
  const { assignmentIntervalMs, assignors } = context.settings(group.groupId);
  const nowMs = context.clock.wallMs();
  const ageMs = nowMs - group.assignmentTimestamp;
  // After the clock was set back, the age is negative and must not delay the assignment.
  const isTooSoon = group.assignmentTimestamp > 0 && ageMs >= 0 && ageMs < assignmentIntervalMs;
  if (isTooSoon) return last;
  const preferred = group.preferredAssignor(before, updated);
  const assignor = assignors.find(({ name }) => name === preferred) ?? assignors[0]!;
  return computeTargetAssignment({
    group,
    groupEpoch: groupEpoch.epoch,
    assignor,
    homogeneous: groupEpoch.homogeneous,
    member: updated,
    image: context.image(),
    nowMs,
  });
}

function reconcileMember(
  context: ConsumerGroupContext,
  { group, updated, owned }: MemberUpdate,
  target: TargetAssignment,
  subscriptionChanged: boolean,
): ConsumerMember | RequestError {
  if (!subscriptionChanged && isReconciled(updated, target.epoch)) return updated;
  return reconcile({
    member: updated,
    targetEpoch: target.epoch,
    target: target.partitions,
    subscriptionChanged,
    subscribedTopicIds: subscribedTopicIds(updated, group.resolved, context.image()),
    isOwned: (topicId, partition) => group.isOwned(topicId, partition),
    owned,
  });
}
