/** Applies the records of consumer groups to the groups of a shard. */
import type { Group } from '../../group.ts';
import type { GroupRecord, GroupRecordOf } from '../../records.ts';
import { ConsumerGroup, NO_EPOCH } from './consumer-group.ts';
import { newMember, withCurrentAssignment, withMetadata, withoutAssignment } from './member.ts';
import { targetFromRecord } from './partitions.ts';

export type ConsumerGroupRecord = Extract<GroupRecord, { kind: `consumerGroup${string}` }>;

/** The groups of a shard, classic groups and consumer groups. */
export interface GroupDirectory {
  get(groupId: string): Group | undefined;
  set(group: Group): void;
  delete(groupId: string): void;
}

export function isConsumerGroupRecord(record: GroupRecord): record is ConsumerGroupRecord {
  return record.kind.startsWith('consumerGroup');
}

/** Copies the buffers that it keeps, because they may be views of a large read buffer. */
export function replayConsumerGroup(groups: GroupDirectory, record: ConsumerGroupRecord): void {
  const { groupId } = record.key;
  const known = groups.get(groupId);
  let group = known instanceof ConsumerGroup ? known : undefined;
  if (group === undefined) {
    // Ignore tombstones of unknown groups. Any other record creates the group, or replaces a classic group that only
    // had offsets or was converted by this record and the ones before it.
    if (record.value === null) return;
    group = new ConsumerGroup(groupId);
    groups.set(group);
  }
  if (record.kind === 'consumerGroupMetadata' && record.value === null) groups.delete(groupId);
  else applyRecord(group, record);
}

/** Applies any record except the tombstone of the group itself. */
export function applyRecord(group: ConsumerGroup, record: ConsumerGroupRecord): void {
  switch (record.kind) {
    case 'consumerGroupMetadata':
      if (record.value === null) return;
      group.groupEpoch = record.value.epoch;
      group.metadataHash = record.value.metadataHash;
      return;
    case 'consumerGroupPartitionMetadata':
      group.hasPartitionMetadata = record.value !== null;
      return;
    case 'consumerGroupMemberMetadata':
      applyMember(group, record);
      return;
    case 'consumerGroupTargetAssignmentMetadata':
      group.assignmentEpoch = record.value?.assignmentEpoch ?? NO_EPOCH;
      group.assignmentTimestamp = record.value?.assignmentTimestamp ?? 0;
      return;
    case 'consumerGroupTargetAssignmentMember':
      group.setTarget(
        record.key.memberId,
        record.value === null ? undefined : targetFromRecord(record.value.topicPartitions),
      );
      return;
    case 'consumerGroupCurrentMemberAssignment':
      applyAssignment(group, record);
      return;
    case 'consumerGroupRegularExpression':
      applyPattern(group, record);
  }
}

function applyMember(group: ConsumerGroup, { key, value }: GroupRecordOf<'consumerGroupMemberMetadata'>): void {
  if (value === null) group.removeMember(key.memberId);
  else group.putMember(withMetadata(group.members.get(key.memberId) ?? newMember(key.memberId), value));
}

function applyAssignment(
  group: ConsumerGroup,
  { key, value }: GroupRecordOf<'consumerGroupCurrentMemberAssignment'>,
): void {
  const member = group.members.get(key.memberId);
  if (value !== null) group.putMember(withCurrentAssignment(member ?? newMember(key.memberId), value));
  else if (member !== undefined) group.putMember(withoutAssignment(member));
}

function applyPattern(group: ConsumerGroup, { key, value }: GroupRecordOf<'consumerGroupRegularExpression'>): void {
  const resolved =
    value === null ? undefined : { topics: new Set(value.topics), version: value.version, timestamp: value.timestamp };
  group.resolvePattern(key.regularExpression, resolved);
}
