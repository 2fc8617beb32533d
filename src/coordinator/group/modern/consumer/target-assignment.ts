/** Computes the target assignment of a group and its records. */
import type { MetadataImage } from '../../../../metadata/image.ts';
import { type Assignor, type MemberSpec, NO_PARTITIONS, type TopicPartitions } from '../../assignors/assignor.ts';
import type { GroupRecord } from '../../records.ts';
import { subscribedTopicIds } from '../subscriptions.ts';
import type { ConsumerGroup } from './consumer-group.ts';
import type { ConsumerMember } from './member.ts';
import { samePartitions } from './partitions.ts';
import { targetEpochRecord, targetRecord } from './records.ts';

export interface TargetAssignmentInput {
  readonly group: ConsumerGroup;
  readonly groupEpoch: number;
  readonly assignor: Assignor;
  readonly homogeneous: boolean;
  /** The member whose request causes the computation, as the request changes it. */
  readonly member: ConsumerMember;
  readonly image: MetadataImage;
  readonly nowMs: number;
}

export interface TargetAssignment {
  readonly epoch: number;
  /** The target assignment of that member. */
  readonly partitions: TopicPartitions;
  readonly records: readonly GroupRecord[];
}

export function computeTargetAssignment(input: TargetAssignmentInput): TargetAssignment {
  const { group, groupEpoch, assignor, homogeneous, member, image, nowMs } = input;
  const members = memberSpecs(input);
  const assignment = assignor.assign({
    members,
    homogeneous,
    partitionCount: (topicId) => image.topics.byId.get(topicId)?.partitions.length ?? 0,
    isAssigned: (topicId, partition) => group.isInTargetAssignment(topicId, partition),
  });
  const records: GroupRecord[] = [];
  for (const memberId of members.keys()) {
    const partitions = assignment.get(memberId) ?? NO_PARTITIONS;
    const before = group.targets.get(memberId);
    if (before !== undefined && samePartitions(before, partitions)) continue;
    records.push(targetRecord(group.groupId, memberId, partitions));
  }
  records.push(targetEpochRecord(group.groupId, groupEpoch, nowMs));
  return { epoch: groupEpoch, partitions: assignment.get(member.memberId) ?? NO_PARTITIONS, records };
}

function memberSpecs({ group, member, image }: TargetAssignmentInput): Map<string, MemberSpec> {
  const spec = (one: ConsumerMember, assignment: TopicPartitions): MemberSpec => ({
    instanceId: one.instanceId,
    rackId: one.rackId,
    subscribedTopicIds: subscribedTopicIds(one, group.resolved, image),
    assignment,
  });
  const specs = new Map<string, MemberSpec>();
  for (const [memberId, one] of group.members)
    specs.set(memberId, spec(one, group.targets.get(memberId) ?? NO_PARTITIONS));
  // A static member that comes back under a new id gets the place and the partitions of its previous member id.
  const replaced = group.staticMemberId(member.instanceId);
  const replacesMember = replaced !== undefined && replaced !== member.memberId;
  const previousId = replacesMember ? replaced : member.memberId;
  if (replacesMember) specs.delete(replaced);
  specs.set(member.memberId, spec(member, group.targets.get(previousId) ?? NO_PARTITIONS));
  return specs;
}
