/**
 * Applies the request of a member to its group: increases the group epoch if necessary, resolves patterns, computes the
 * target assignment and reconciles the member. Heartbeats of the consumer protocol and JoinGroup requests of classic
 * members use this.
 *
 * Unlike in Kafka 4.4, a new pattern raises the group epoch even if it matches nothing. Otherwise the member would keep
 * its former topics in its target and block others.
 */
import { pushAll } from '../../../../../common/base/collections/push-all.ts';
import type { CoordinatorRecord } from '../../../runtime/record-kind.ts';
import type { GroupAssignment, MemberSpec, TopicPartitions } from '../../assignors/assignor.ts';
import type { GroupClient } from '../../group-type.ts';
import { isReconciled, sameTopics } from '../member.ts';
import type { TopicPartitionList } from '../partitions.ts';
import { isRequestError, type RequestError } from '../request-error.ts';
import type { ConsumerGroup } from './consumer-group.ts';
import type { ConsumerGroups } from './consumer-groups.ts';
import { type ConsumerMember, sameAssignment, sameMetadata } from './member.ts';
import { updatePatterns } from './patterns.ts';
import { reconcile } from './reconcile.ts';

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
  readonly records: readonly CoordinatorRecord[];
}

export function applyMemberUpdate(consumers: ConsumerGroups, update: MemberUpdate): MemberUpdateResult | RequestError {
  const { group, before, updated } = update;
  const isNew = !group.has(before);
  const records: CoordinatorRecord[] = [];
  if (isNew || !sameMetadata(before, updated)) records.push(group.memberRecord(updated));
  const namesChanged = !sameTopics(before.subscribedTopicNames, updated.subscribedTopicNames);
  const patterns = updatePatterns(consumers, update);
  if (isRequestError(patterns)) return patterns;
  pushAll(records, patterns.records);
  const mustIncreaseEpoch =
    namesChanged ||
    (updated.classic === null
      ? patterns.change === 'resolved' || changesAssignor(consumers, update)
      : patterns.change !== 'none');
  const subscriptions = () => group.subscriptionsAfter(isNew ? [] : [before], updated);
  const groupEpoch = consumers.updateGroupEpoch(group, subscriptions, mustIncreaseEpoch);
  pushAll(records, groupEpoch.records);
  if (group.hasPartitionMetadata) records.push(group.partitionMetadataTombstone());
  const target = consumers.updateTarget(group, updated, groupEpoch.epoch, (members) =>
    assign(consumers, update, members, subscriptions().isHomogeneous(members.length)),
  );
  pushAll(records, target.records);
  const subscriptionChanged = namesChanged || patterns.change !== 'none';
  const member = reconcileMember(consumers, update, target, subscriptionChanged);
  if (isRequestError(member)) return member;
  if (!sameAssignment(updated, member)) {
    records.push(group.assignmentRecord(member));
    consumers.updateRevocationTimer(group.groupId, member);
  }
  if (isNew) onJoined(consumers, update);
  if (groupEpoch.epoch > group.groupEpoch) {
    consumers.shard.rebalances.started(group.groupId, rebalanceReason(update, { isNew, subscriptionChanged }));
  }
  return { member, records };
}

function onJoined({ shard }: ConsumerGroups, { group: { groupId }, updated, client }: MemberUpdate): void {
  const { memberId, classic } = updated;
  shard.rebalances.memberJoined(groupId, memberId);
  const type = classic === null ? 'heartbeat' : 'join';
  shard.disconnects.onJoined({ type, groupId, memberId, connection: client.connection });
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
function changesAssignor(consumers: ConsumerGroups, { group, before, updated }: MemberUpdate): boolean {
  if (before.serverAssignor === updated.serverAssignor) return false;
  const defaultName = consumers.settings(group.groupId).assignors[0]!.name;
  return (group.preferredAssignor() ?? defaultName) !== (group.preferredAssignor(before, updated) ?? defaultName);
}

function assign(
  consumers: ConsumerGroups,
  { group, before, updated }: MemberUpdate,
  members: readonly ConsumerMember[],
  homogeneous: boolean,
): GroupAssignment {
  const image = consumers.shard.image();
  const { assignors } = consumers.settings(group.groupId);
  const preferred = group.preferredAssignor(before, updated);
  const assignor = assignors.find(({ name }) => name === preferred) ?? assignors[0]!;
  const specOf = (member: ConsumerMember): MemberSpec => ({
    instanceId: member.instanceId,
    rackId: member.rackId,
    subscribedTopicIds: group.subscribedTopicIds(member, image),
    assignment: group.targetOf(member),
  });
  return assignor.assign({
    members: new Map(members.map((member) => [member.memberId, specOf(member)])),
    homogeneous,
    partitionCount: (topicId) => image.topics.byId.get(topicId)?.partitions.length ?? 0,
    isAssigned: (topicId, partition) => group.isInTargetAssignment(topicId, partition),
  });
}

function reconcileMember(
  consumers: ConsumerGroups,
  { group, updated, owned }: MemberUpdate,
  { epoch, target }: { readonly epoch: number; readonly target: TopicPartitions },
  subscriptionChanged: boolean,
): ConsumerMember | RequestError {
  if (!subscriptionChanged && isReconciled(updated, epoch)) return updated;
  return reconcile({
    member: updated,
    targetEpoch: epoch,
    target,
    subscriptionChanged,
    subscribedTopicIds: group.subscribedTopicIds(updated, consumers.shard.image()),
    isOwned: (topicId, partition) => group.isOwned(topicId, partition),
    owned,
  });
}
