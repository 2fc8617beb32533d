/** StreamsGroupDescribe: a streams group with its topology, and the current and the target tasks of its members. */
import { compareText } from '../../../../../common/base/text/compare-text.ts';
import type { StreamsGroupDescribeResponse } from '../../../../../common/protocol/apis/streams-group-describe.ts';
import { ErrorCode } from '../../../../../common/protocol/error-codes.ts';
import type { MetadataImage } from '../../../../metadata/image.ts';
import { isRequestError } from '../request-error.ts';
import { metadataOf, NO_OFFSETS } from './member.ts';
import { STICKY } from './sticky-assignor.ts';
import type { StreamsGroups } from './streams-groups.ts';
import type { InternalTopic } from './subtopology.ts';
import { toTaskLists } from './tasks.ts';
import type { Topology } from './topology.ts';

export type DescribedStreamsGroup = StreamsGroupDescribeResponse['groups'][number];

export function describeStreamsGroup(streams: StreamsGroups, groupId: string): DescribedStreamsGroup {
  const group = streams.find(groupId);
  if (group === undefined) return { groupId, groupState: '', members: [], ...streams.notFound(groupId) };
  return {
    errorCode: ErrorCode.NONE,
    groupId,
    groupState: group.stateName,
    groupEpoch: group.groupEpoch,
    assignmentEpoch: group.assignmentEpoch,
    assignorName: STICKY,
    topology: group.topology === undefined ? null : describeTopology(group.topology, streams.shard.image()),
    lastRebalance: streams.shard.rebalances.last(groupId) ?? null,
    members: Array.from(group.members.values(), (member) => ({
      ...metadataOf(member),
      ...(streams.shard.groups.live(group).reportedOffsets.get(member.memberId) ?? NO_OFFSETS),
      memberId: member.memberId,
      memberEpoch: member.memberEpoch,
      assignment: toTaskLists(member.assigned),
      targetAssignment: toTaskLists(group.targetOf(member)),
    })),
  };
}

/** A response that contains only an error. */
export function streamsGroupErrorResponse(groupId: string, errorCode: ErrorCode): DescribedStreamsGroup {
  return { groupId, errorCode, groupState: '', members: [] };
}

/** Internal topics have their real partition counts once all topics exist. */
function describeTopology(topology: Topology, image: MetadataImage) {
  const { plan } = topology.resolve(image);
  const counts = isRequestError(plan) ? undefined : plan.partitionCounts;
  const describeTopics = (topics: readonly InternalTopic[]) =>
    topics
      .map((topic) => ({ ...topic, partitions: counts?.get(topic.name) ?? topic.partitions }))
      .sort((left, right) => compareText(left.name, right.name));
  const subtopologies = topology.subtopologies.map((each) => ({
    subtopologyId: each.subtopologyId,
    sourceTopics: each.sourceTopics.toSorted(compareText),
    repartitionSinkTopics: each.repartitionSinkTopics.toSorted(compareText),
    repartitionSourceTopics: describeTopics(each.repartitionSourceTopics),
    stateChangelogTopics: describeTopics(each.stateChangelogTopics),
  }));
  return { epoch: topology.epoch, subtopologies };
}
