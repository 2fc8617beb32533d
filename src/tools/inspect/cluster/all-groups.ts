/** Fetches all groups in a cluster, with their members and offsets, in batched requests. */

import { classicGroup, consumerGroup, type GroupMember, shareGroup } from '../../../client/admin/describe-groups.ts';
import { streamsGroupMembers } from '../../../client/admin/describe-streams-groups.ts';
import { type ListedGroup, withCoordinator } from '../../../client/admin/groups.ts';
import { brokerError } from '../../../client/base/errors.ts';
import type { BrokerConnection } from '../../../client/cluster/broker-connection.ts';
import type { Cluster } from '../../../client/cluster/cluster.ts';
import { unlessSilent } from '../../../client/cluster/silent-brokers.ts';
import type { BrokerId, Offset, Timestamp, TopicPartition } from '../../../common/base/units.ts';
import { consumerGroupDescribe } from '../../../common/protocol/apis/consumer-group-describe.ts';
import { describeGroups } from '../../../common/protocol/apis/describe-groups.ts';
import { describeShareGroupOffsets } from '../../../common/protocol/apis/describe-share-group-offsets.ts';
import { listGroups } from '../../../common/protocol/apis/list-groups.ts';
import { offsetFetch } from '../../../common/protocol/apis/offset-fetch.ts';
import { shareGroupDescribe } from '../../../common/protocol/apis/share-group-describe.ts';
import { ErrorCode, isRetriable } from '../../../common/protocol/error-codes.ts';
import { GroupBatches } from './group-batches.ts';

export interface GroupOverview extends ListedGroup {
  readonly coordinator: BrokerId;
  /** Undefined if this client cannot describe groups of this type. */
  readonly members: readonly GroupMember[] | undefined;
  readonly offsets: readonly TimedOffset[];
  /** True if some of the group's offsets are temporarily unavailable. */
  readonly lacksOffsets?: boolean;
}

export interface GroupSurvey {
  readonly groups: GroupOverview[];
  /** True if every broker returned its groups along with all their offsets. */
  readonly isComplete: boolean;
}

export interface TimedOffset extends TopicPartition {
  readonly offset: Offset;
  /** When the committed offset last changed. Only Sluice brokers report this. */
  readonly unchangedSince?: Timestamp;
  /** `stalledSince` and `stops` are described in the OffsetFetch schema. */
  readonly stalledSince?: Timestamp;
  readonly stops?: readonly { readonly at: Timestamp; readonly endOffset: Offset; readonly isClean: boolean }[];
  /** Set if the offset has been unused for seven days. It must cause no finding or alert. */
  readonly isStale?: true;
  /** Set for share groups, which may already have processed records beyond `offset`. */
  readonly lag?: number | undefined;
}

const batchesByCluster = new WeakMap<Cluster, GroupBatches>();

/** Returns the groups sorted by ID, omitting those on unresponsive brokers. Rejects if no broker responds. */
export async function allGroups(cluster: Cluster, brokers?: readonly BrokerId[]): Promise<GroupOverview[]> {
  return (await fromAllBrokers(cluster, groupsOf, brokers)).groups;
}

/** Like `allGroups`, but also reports whether the result is complete, for callers that aggregate over groups. */
export function surveyGroups(cluster: Cluster): Promise<GroupSurvey> {
  return fromAllBrokers(cluster, groupsOf);
}

/** For findings and metrics: drops stale offsets, and the groups without members that have no others. */
export function withoutStaleOffsets(groups: readonly GroupOverview[]): GroupOverview[] {
  return groups.flatMap((group) => {
    const offsets = group.offsets.filter(({ isStale }) => !isStale);
    if (offsets.length === group.offsets.length) return [group];
    return offsets.length === 0 && !group.members?.length ? [] : [{ ...group, offsets }];
  });
}

/** Like `allGroups`, but skips members and offsets, which take much longer to fetch. */
export async function listedGroups(cluster: Cluster, brokers?: readonly BrokerId[]): Promise<GroupOverview[]> {
  return (await fromAllBrokers(cluster, listedGroupsOf, brokers)).groups;
}

async function fromAllBrokers(
  cluster: Cluster,
  read: typeof groupsOf,
  brokers?: readonly BrokerId[],
): Promise<GroupSurvey> {
  await cluster.fetchMetadata([]);
  const batches = batchesByCluster.getOrInsertComputed(cluster, () => new GroupBatches());
  const results = await Promise.allSettled(
    (brokers ?? cluster.brokers.map(({ id }) => id)).map((id) =>
      unlessSilent(cluster, id, async () => read(await cluster.connection(id), id, batches)),
    ),
  );
  const found = results.flatMap((result) => (result.status === 'fulfilled' ? [result.value] : []));
  const failure = results.find((result) => result.status === 'rejected');
  if (found.length === 0 && failure !== undefined) throw failure.reason;
  const groups = found.flat().sort((left, right) => (left.id < right.id ? -1 : 1));
  return { groups, isComplete: failure === undefined && !groups.some(({ lacksOffsets }) => lacksOffsets) };
}

type Members = Map<string, readonly GroupMember[]>;
type Offsets = Map<string, Pick<GroupOverview, 'offsets' | 'lacksOffsets'>>;

async function listedGroupsOf(connection: BrokerConnection, coordinator: BrokerId): Promise<GroupOverview[]> {
  const response = await connection.request(listGroups, { statesFilter: [], typesFilter: [] });
  if (response.errorCode !== ErrorCode.NONE)
    throw brokerError(response.errorCode, `the groups of broker ${coordinator}`);
  return response.groups.map(({ groupId: id, groupType, groupState: state, protocolType }) => {
    return { id, type: groupType || 'classic', state, protocolType, coordinator, members: undefined, offsets: [] };
  });
}

async function groupsOf(
  connection: BrokerConnection,
  coordinator: BrokerId,
  batches: GroupBatches,
): Promise<GroupOverview[]> {
  const listed = await listedGroupsOf(connection, coordinator);
  const members: Members = new Map();
  const offsets: Offsets = new Map();
  const idsOf = (type: string): string[] => listed.filter((group) => group.type === type).map(({ id }) => id);
  const addMembers = <Group extends { readonly errorCode: number; readonly groupId: string }>(
    { groups }: { readonly groups: readonly Group[] },
    describe: (group: Group) => { readonly members: readonly GroupMember[] },
  ): void => {
    for (const group of groups)
      if (group.errorCode === ErrorCode.NONE) members.set(group.groupId, describe(group).members);
  };
  const recordSizes = (ids: readonly string[]): void => {
    for (const id of ids) batches.record(id, offsets.get(id)?.offsets.length ?? 0);
  };
  // Fetch offsets first, because their count also predicts the size of the assignments.
  for (const ids of batches.split(listed.filter(({ type }) => type !== 'share').map(({ id }) => id))) {
    await readOffsets(connection, ids, offsets);
    recordSizes(ids);
  }
  const options = { includeAuthorizedOperations: false };
  for (const groups of batches.split(idsOf('classic'))) {
    addMembers(await connection.request(describeGroups, { groups, ...options }), classicGroup);
  }
  for (const groupIds of batches.split(idsOf('consumer'))) {
    addMembers(await connection.request(consumerGroupDescribe, { groupIds, ...options }), consumerGroup);
  }
  for (const groupIds of batches.split(idsOf('share'))) {
    addMembers(await connection.request(shareGroupDescribe, { groupIds, ...options }), shareGroup);
    await readShareOffsets(connection, groupIds, offsets);
    recordSizes(groupIds);
  }
  for (const ids of batches.split(idsOf('streams'))) {
    for (const [id, ofGroup] of await streamsGroupMembers(connection, ids)) members.set(id, ofGroup);
  }
  return listed.map(({ id, type, state, protocolType }) => {
    return { id, type, state, protocolType, coordinator, members: members.get(id), offsets: [], ...offsets.get(id) };
  });
}

async function readShareOffsets(connection: BrokerConnection, groupIds: string[], offsets: Offsets): Promise<void> {
  const groups = groupIds.map((groupId) => ({ groupId, topics: null }));
  for (const group of (await connection.request(describeShareGroupOffsets, { groups })).groups) {
    const known = group.topics.flatMap(({ topicName: topic, partitions }) =>
      partitions.map(({ partitionIndex: partition, startOffset: offset, lag }) => ({
        topic,
        partition,
        offset,
        lag: lag < 0 ? undefined : lag,
      })),
    );
    offsets.set(group.groupId, offsetsOf(known, [group, ...group.topics.flatMap(({ partitions }) => partitions)]));
  }
}

/** The committed offsets of one group, from its coordinator. Does not retry. */
export async function timedOffsets(
  cluster: Cluster,
  id: string,
  coordinator: BrokerId,
): Promise<readonly TimedOffset[]> {
  const offsets: Offsets = new Map();
  await readOffsets(await cluster.connection(coordinator), [id], offsets);
  return offsets.get(id)?.offsets ?? [];
}

/** The topics that a group of any type consumes, with duplicates. Works even while a share coordinator is down. */
export function topicsOfGroup(cluster: Cluster, id: string): Promise<string[]> {
  return withCoordinator(cluster, id, {}, async (connection) => {
    const committed: Offsets = new Map();
    await readOffsets(connection, [id], committed);
    const { offsets = [], lacksOffsets } = committed.get(id) ?? {};
    if (lacksOffsets) throw brokerError(ErrorCode.COORDINATOR_NOT_AVAILABLE, `group ${id}`);
    const names = offsets.filter(({ isStale }) => !isStale).map(({ topic }) => topic);
    if (!connection.versions.serves(describeShareGroupOffsets)) return names;
    const { groups } = await connection.request(describeShareGroupOffsets, { groups: [{ groupId: id, topics: null }] });
    return [...names, ...groups.flatMap(({ topics }) => topics.map(({ topicName }) => topicName))];
  });
}

async function readOffsets(connection: BrokerConnection, ids: readonly string[], offsets: Offsets): Promise<void> {
  const settings = { atMostVersion: offsetFetch.before.topicIds };
  const takesList = connection.versions.choose(offsetFetch, offsetFetch.before.topicIds) >= offsetFetch.since.groupList;
  const bodies = takesList
    ? [{ groupId: '', topics: [], groups: ids.map((groupId) => ({ groupId, topics: null, includeTimes: true })) }]
    : ids.map((groupId) => ({ groupId, topics: null, groups: [] }));
  for (const body of bodies) {
    const response = await connection.request(offsetFetch, body, settings);
    for (const { groupId, topics, errorCode } of takesList
      ? response.groups
      : [{ ...response, groupId: body.groupId }]) {
      const known = topics.flatMap(({ name: topic, partitions }) =>
        partitions.map((each) => ({
          topic,
          partition: each.partitionIndex,
          offset: Number(each.committedOffset),
          unchangedSince: 'unchangedSince' in each && each.unchangedSince >= 0 ? each.unchangedSince : undefined,
          ...('stalledSince' in each && each.stalledSince >= 0 && { stalledSince: each.stalledSince }),
          ...('isStale' in each && each.isStale && { isStale: true as const }),
          ...('stops' in each && each.stops.length > 0 && { stops: each.stops }),
        })),
      );
      offsets.set(groupId, offsetsOf(known, [{ errorCode }]));
    }
  }
}

function offsetsOf(all: readonly TimedOffset[], outcomes: readonly { readonly errorCode: number }[]) {
  const lacksOffsets = outcomes.some(({ errorCode }) => isRetriable(errorCode));
  return { offsets: all.filter(({ offset }) => offset >= 0), ...(lacksOffsets && { lacksOffsets }) };
}
