/** ListGroups, DescribeGroups (classic groups only), DeleteGroups, and the progress of groups. */

import type { Offset, TopicPartition } from '../../../common/base/units.ts';
import type { DeleteGroupsResponse } from '../../../common/protocol/apis/delete-groups.ts';
import { type DescribeGroupsResponse, describeGroups } from '../../../common/protocol/apis/describe-groups.ts';
import type { ListGroupsResponse } from '../../../common/protocol/apis/list-groups.ts';
import { ErrorCode } from '../../../common/protocol/error-codes.ts';
import type { ClassicGroup } from './classic/classic-group.ts';
import { metadataOf } from './classic/member.ts';
import { CLASSIC_STATE_NAMES } from './classic/states.ts';
import { canBeReplaced, type Group } from './group.ts';
import type { GroupContext, GroupResult } from './group-type.ts';
import { isDeletedTopic } from './offsets/deleted-topics.ts';
import { deleteGroupOffsets, isRedriveProgress, isStale } from './offsets/expiry.ts';

export type ListedGroup = ListGroupsResponse['groups'][number];
export type DescribedGroup = DescribeGroupsResponse['groups'][number];
export type DeletedGroup = DeleteGroupsResponse['results'][number];

const NO_METADATA = Buffer.alloc(0);

/** Filters ignore case. An empty filter matches every group. */
export function listGroups(
  { groups }: GroupContext,
  filters: { readonly states: readonly string[]; readonly types: readonly string[] },
): ListedGroup[] {
  const states = new Set(filters.states.map((state) => state.trim().toLowerCase()));
  const types = new Set(filters.types.map((type) => type.trim().toLowerCase()));
  const listed: ListedGroup[] = [];
  for (const group of groups.values()) {
    const {
      groupId,
      type,
      protocolType,
      stateName: groupState,
    } = group.type === 'classic' ? groups.live(group) : group;
    if (states.size > 0 && !states.has(groupState.toLowerCase())) continue;
    if (types.size > 0 && !types.has(type)) continue;
    listed.push({ groupId, protocolType, groupState, groupType: type });
  }
  return listed;
}

export function describeClassicGroup(
  { groups, rebalances }: GroupContext,
  groupId: string,
  apiVersion: number,
): DescribedGroup {
  const group = groups.classic(groupId);
  if (group !== undefined)
    return { ...describeGroup(groups.live(group)), lastRebalance: rebalances.last(groupId) ?? null };
  const dead = {
    groupId,
    groupState: CLASSIC_STATE_NAMES.dead,
    protocolType: '',
    protocolData: '',
    members: [],
  };
  if (apiVersion < describeGroups.since.groupNotFound) return { ...dead, errorCode: ErrorCode.NONE };
  const problem = groups.get(groupId) === undefined ? 'not found' : 'is not a classic group';
  return { ...dead, errorCode: ErrorCode.GROUP_ID_NOT_FOUND, errorMessage: `Group ${groupId} ${problem}.` };
}

function describeGroup(group: ClassicGroup): DescribedGroup {
  // During a rebalance the subscriptions and the assignments of the members belong to different generations.
  const isStable = group.state === 'stable';
  return {
    errorCode: ErrorCode.NONE,
    groupId: group.groupId,
    groupState: group.stateName,
    protocolType: group.protocolType,
    protocolData: isStable ? (group.protocol ?? '') : '',
    members: [...group.members.values()].map((member) => ({
      memberId: member.memberId,
      groupInstanceId: member.groupInstanceId,
      clientId: member.clientId,
      clientHost: member.clientHost,
      memberMetadata: (isStable ? metadataOf(member, group.protocol) : undefined) ?? NO_METADATA,
      memberAssignment: member.assignment,
    })),
  };
}

export function deleteGroup(shard: GroupContext, groupId: string): GroupResult<DeletedGroup> {
  const group = shard.groups.get(groupId);
  // A redrive group never has members, so a script that deletes empty groups would mistake it for an unused one.
  const isRedrive = [...(shard.offsets.topics(groupId)?.keys() ?? [])].some((topic) =>
    isRedriveProgress(shard, groupId, topic),
  );
  const errorCode = isRedrive ? ErrorCode.NON_EMPTY_GROUP : (group?.checkDelete() ?? ErrorCode.GROUP_ID_NOT_FOUND);
  const reply = { groupId, errorCode };
  if (group === undefined || errorCode !== ErrorCode.NONE) return { records: [], reply };
  shard.rebalances.forget(groupId);
  return { records: [...deleteGroupOffsets(shard, groupId), ...group.tombstones()], reply };
}

/** A group's committed positions, for computing its lag. */
export interface GroupProgress {
  readonly groupId: string;
  readonly members: number;
  readonly partitions: readonly PartitionProgress[];
}

interface PartitionProgress extends TopicPartition {
  readonly offset: Offset;
  /** The offset's metadata, if the offset tracks redriven dead letters instead of a consumer. */
  readonly redriveMetadata: string | undefined;
}

/** Omits stale offsets and those of deleted topics. Undefined for an empty group that has no others. */
export function groupProgress(context: GroupContext, group: Group): GroupProgress | undefined {
  const { groupId, members } = group;
  const all = [...(context.offsets.topics(groupId) ?? [])].flatMap(([topic, partitions]) =>
    [...partitions].map(([partition, committed]) => ({ topic, partition, committed })),
  );
  const partitions = all
    .filter((each) => !isDeletedTopic(context, each.topic, each.committed.topicId) && !isStale(context, group, each))
    .map(({ topic, partition, committed }) => ({
      topic,
      partition,
      offset: Number(committed.offset),
      redriveMetadata:
        members.size === 0 && isRedriveProgress(context, groupId, topic) ? committed.metadata : undefined,
    }));
  if (all.length > 0 && partitions.length === 0 && canBeReplaced(group)) return undefined;
  return { groupId, members: members.size, partitions };
}
