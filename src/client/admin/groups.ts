/** Lists and deletes groups, and reads, commits and deletes their offsets. */

import { SluiceError } from '../../common/base/errors.ts';
import { exactOffsetOf } from '../../common/base/exact-values.ts';
import type { BrokerId, LeaderEpoch, Offset, TopicPartition } from '../../common/base/units.ts';
import { ZERO_UUID } from '../../common/base/uuid.ts';
import { REDRIVE_SUFFIX } from '../../common/config-names/queues.ts';
import { deleteGroups as deleteGroupsApi } from '../../common/protocol/apis/delete-groups.ts';
import { describeShareGroupOffsets } from '../../common/protocol/apis/describe-share-group-offsets.ts';
import { listGroups as listGroupsApi } from '../../common/protocol/apis/list-groups.ts';
import { offsetCommit as offsetCommitApi } from '../../common/protocol/apis/offset-commit.ts';
import { offsetDelete as offsetDeleteApi } from '../../common/protocol/apis/offset-delete.ts';
import { offsetFetch as offsetFetchApi } from '../../common/protocol/apis/offset-fetch.ts';
import { ErrorCode, isRetriable } from '../../common/protocol/error-codes.ts';
import { brokerError } from '../base/errors.ts';
import { groupByTopic } from '../base/group-by-topic.ts';
import { type BrokerConnection, isSluice } from '../cluster/broker-connection.ts';
import type { Cluster } from '../cluster/cluster.ts';
import { findCoordinator } from '../cluster/find-coordinator.ts';
import { type CoordinatorResults, fromCoordinators } from './coordinators.ts';
import { type Outcome, toOutcome } from './outcome.ts';
import type { CallSettings } from './topics.ts';

export interface ListedGroup {
  readonly id: string;
  /** `classic`, `consumer`, `share` or `streams`. */
  readonly type: string;
  /** For example `Empty` or `Stable`; empty before Kafka 2.6. */
  readonly state: string;
  /** `consumer` for consumer groups. */
  readonly protocolType: string;
}

export interface ListGroupsSettings extends CallSettings {
  /** Only groups in one of these states, for example `Stable`. Default: all. */
  readonly states?: readonly string[];
  /** Only groups of one of these types: `classic`, `consumer`, `share`, `streams`. Default: all. */
  readonly types?: readonly string[];
}

/** Lists the groups on all brokers. */
export async function listGroups(cluster: Cluster, settings: ListGroupsSettings = {}): Promise<ListedGroup[]> {
  await cluster.retrying(settings.signal, () => cluster.fetchMetadata([]));
  const lists = await Promise.all(cluster.brokers.map(({ id }) => listGroupsOf(cluster, id, settings)));
  return lists.flat().sort(compareGroups);
}

/** Like `listGroups`, but does not wait for brokers that are down or unresponsive. */
export async function listAvailableGroups(
  cluster: Cluster,
  filters: Omit<ListGroupsSettings, 'signal'> = {},
): Promise<CoordinatorResults<ListedGroup>> {
  const listed = await fromCoordinators(cluster, 'group', (id, signal) =>
    listGroupsOf(cluster, id, { ...filters, signal }),
  );
  listed.results.sort(compareGroups);
  return listed;
}

async function listGroupsOf(cluster: Cluster, broker: BrokerId, settings: ListGroupsSettings): Promise<ListedGroup[]> {
  const { states = [], types = [] } = settings;
  const groups = await cluster.retrying(settings.signal, async () => {
    const connection = await cluster.connection(broker);
    const knowsTypes = connection.versions.choose(listGroupsApi) >= listGroupsApi.since.groupTypes;
    const filters = { statesFilter: states, typesFilter: knowsTypes ? types : [] };
    const response = await connection.request(listGroupsApi, filters);
    if (response.errorCode !== ErrorCode.NONE) throw brokerError(response.errorCode, `the groups of broker ${broker}`);
    if (knowsTypes) return response.groups;
    const hasClassic = types.length === 0 || types.some((type) => type.toLowerCase() === 'classic');
    return hasClassic ? response.groups.map((group) => ({ ...group, groupType: 'classic' })) : [];
  });
  return groups.map(({ groupId: id, groupType: type, groupState: state, protocolType }) => ({
    id,
    type,
    state,
    protocolType,
  }));
}

function compareGroups(left: ListedGroup, right: ListedGroup): number {
  return left.id < right.id ? -1 : 1;
}

/**
 * Calls `request` with a connection to the group's coordinator. After a retriable error, looks up the coordinator again
 * and retries.
 */
export function withCoordinator<T>(
  cluster: Cluster,
  groupId: string,
  settings: CallSettings,
  request: (connection: BrokerConnection, coordinator: BrokerId) => Promise<T>,
): Promise<T> {
  return cluster.retrying(settings.signal, async () => {
    const coordinator = await findCoordinator(cluster, groupId);
    return request(await cluster.connection(coordinator), coordinator);
  });
}

export interface GroupOffset extends TopicPartition {
  /** The offset of the next record to read. */
  readonly offset: bigint;
  /** -1 if the consumer did not commit one. */
  readonly leaderEpoch: LeaderEpoch;
  /** Text that the application committed with the offset. */
  readonly metadata: string;
}

export interface NewGroupOffset extends TopicPartition {
  readonly offset: bigint;
  readonly metadata?: string;
}

/** All committed offsets of a group, sorted. */
export async function groupOffsets(
  cluster: Cluster,
  groupId: string,
  settings: CallSettings = {},
): Promise<GroupOffset[]> {
  return (await allGroupOffsets(cluster, groupId, settings)).filter(({ offset }) => offset >= 0);
}

/** Includes negative offsets, which some clients commit to make a consumer start at the beginning or end of the log. */
export async function allGroupOffsets(
  cluster: Cluster,
  groupId: string,
  settings: CallSettings & { readonly requireStable?: boolean } = {},
): Promise<GroupOffset[]> {
  const topics = await withCoordinator(cluster, groupId, settings, async (connection) => {
    // Committed offsets can outlive their topic, so use a version that identifies topics by name.
    const version = connection.versions.choose(offsetFetchApi, offsetFetchApi.before.topicIds);
    const takesList = version >= offsetFetchApi.since.groupList;
    const requireStable = settings.requireStable === true && version >= offsetFetchApi.since.requireStable;
    const body = takesList
      ? { groupId: '', topics: [], groups: [{ groupId, topics: null }], requireStable }
      : { groupId, topics: null, groups: [], requireStable };
    const response = await connection.request(offsetFetchApi, body, { atMostVersion: offsetFetchApi.before.topicIds });
    const group = takesList ? response.groups[0] : response;
    const code = group?.errorCode ?? ErrorCode.UNKNOWN_SERVER_ERROR;
    if (group === undefined || code !== ErrorCode.NONE) throw brokerError(code, `group ${groupId}`);
    const rejected = group.topics
      .flatMap(({ partitions }) => partitions)
      .find(({ errorCode }) => errorCode !== ErrorCode.NONE);
    if (rejected !== undefined) throw brokerError(rejected.errorCode, `the offsets of group ${groupId}`);
    return group.topics;
  });
  return topics
    .flatMap(({ name: topic, partitions }) =>
      partitions.map(
        ({ partitionIndex: partition, committedOffset: offset, committedLeaderEpoch: leaderEpoch, metadata }) => {
          return { topic, partition, offset: BigInt(offset), leaderEpoch, metadata: metadata ?? '' };
        },
      ),
    )
    .sort(compareTopicPartitions);
}

/**
 * The share-partition start offset of each partition: the first record that the share group has not finished.
 * With `partial`, a partition whose state cannot be read has an `error` instead of failing the call.
 */
export async function shareGroupOffsets(
  cluster: Cluster,
  groupId: string,
  settings: CallSettings & { readonly partial?: boolean } = {},
): Promise<(TopicPartition & { readonly offset: bigint; readonly lag?: number; readonly error?: SluiceError })[]> {
  return withCoordinator(cluster, groupId, settings, async (connection) => {
    const response = await connection.request(describeShareGroupOffsets, { groups: [{ groupId, topics: null }] });
    const described = response.groups[0];
    const code = described?.errorCode ?? ErrorCode.UNKNOWN_SERVER_ERROR;
    if (described === undefined || code !== ErrorCode.NONE)
      throw brokerError(code, `group ${groupId}`, described?.errorMessage);
    const offsets = described.topics.flatMap(({ topicName: topic, partitions }) =>
      partitions.flatMap(({ partitionIndex: partition, startOffset, lag, errorCode, errorMessage }) => {
        const found = { topic, partition, offset: BigInt(startOffset), lag: lag < 0 ? undefined : lag };
        // The state of a group can outlive its topic.
        if (errorCode === ErrorCode.NONE || errorCode === ErrorCode.UNKNOWN_TOPIC_OR_PARTITION)
          return startOffset < 0 ? [] : [found];
        const error = brokerError(errorCode, `${topic}-${partition} of group ${groupId}`, errorMessage);
        if (!settings.partial) throw error;
        return [{ ...found, error }];
      }),
    );
    return offsets.sort(compareTopicPartitions);
  });
}

/** Sorts by topic, then by partition. */
export function compareTopicPartitions(left: TopicPartition, right: TopicPartition): number {
  if (left.topic !== right.topic) return left.topic < right.topic ? -1 : 1;
  return left.partition - right.partition;
}

interface CommitSettings extends CallSettings {
  /** Replaces Apache Kafka's `offsets.retention.minutes`. The leader epochs are then not stored. */
  readonly kafkaRetentionMs?: number;
  /** Replaces no existing offset or metadata. Rejects with UNSUPPORTED_VERSION if the coordinator cannot check that. */
  readonly ifAbsent?: boolean;
}

/** KIP-211 removed the retention time from OffsetCommit. */
const LAST_RETENTION_VERSION = 4;

/** Commits offsets without a member id. The outcome is UNKNOWN_MEMBER_ID if the group has members. */
export async function commitGroupOffsets(
  cluster: Cluster,
  groupId: string,
  offsets: readonly (TopicPartition & {
    readonly offset: Offset;
    readonly exactOffset?: string;
    readonly metadata?: string;
    readonly committedLeaderEpoch?: LeaderEpoch;
  })[],
  settings: CommitSettings = {},
): Promise<Outcome<TopicPartition>[]> {
  return withCoordinator(cluster, groupId, settings, async (connection) => {
    const { ifAbsent = false } = settings;
    if (ifAbsent && !connection.versions.commitsIfAbsent)
      throw new SluiceError('UNSUPPORTED_VERSION', `the coordinator of group ${groupId} has no conditional commits`);
    const retentionTimeMs = isSluice(connection) ? undefined : settings.kafkaRetentionMs;
    const topics = groupByTopic(offsets, ({ partition, offset, exactOffset, metadata, committedLeaderEpoch = -1 }) => ({
      partitionIndex: partition,
      committedOffset: exactOffsetOf({ offset, exactOffset }),
      committedLeaderEpoch: retentionTimeMs === undefined ? committedLeaderEpoch : -1,
      committedMetadata: metadata ?? '',
    })).map((topic) => ({ ...topic, topicId: ZERO_UUID }));
    const body = { groupId, memberId: '', topics, retentionTimeMs, ifAbsent };
    const response = await connection.request(offsetCommitApi, body, {
      atMostVersion: retentionTimeMs === undefined ? offsetCommitApi.before.topicIds : LAST_RETENTION_VERSION,
    });
    return partitionOutcomes(groupId, response.topics);
  });
}

/** The outcome is GROUP_SUBSCRIBED_TO_TOPIC if a member subscribes to the topic. */
export async function deleteGroupOffsets(
  cluster: Cluster,
  groupId: string,
  partitions: readonly TopicPartition[],
  settings: CallSettings = {},
): Promise<Outcome<TopicPartition>[]> {
  const topics = groupByTopic(partitions, ({ partition }) => ({ partitionIndex: partition }));
  return withCoordinator(cluster, groupId, settings, async (connection) => {
    const response = await connection.request(offsetDeleteApi, { groupId, topics });
    if (response.errorCode !== ErrorCode.NONE) throw brokerError(response.errorCode, `group ${groupId}`);
    return partitionOutcomes(groupId, response.topics);
  });
}

/**
 * Throws on a retriable error code, since the coordinator has then changed nothing. As in Kafka's admin client, an
 * unknown partition is not retried and fails only that partition.
 */
function partitionOutcomes(
  groupId: string,
  topics: readonly {
    readonly name: string;
    readonly partitions: readonly { readonly partitionIndex: number; readonly errorCode: number }[];
  }[],
): Outcome<TopicPartition>[] {
  const results = topics.flatMap(({ name: topic, partitions }) =>
    partitions.map(({ partitionIndex: partition, errorCode }) => ({ topic, partition, errorCode })),
  );
  const retriable = results.find(
    ({ errorCode }) => isRetriable(errorCode) && errorCode !== ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
  );
  if (retriable !== undefined) throw brokerError(retriable.errorCode, `group ${groupId}`);
  return results.map(({ topic, partition, errorCode }) =>
    toOutcome({ topic, partition }, `group ${groupId}, ${topic}-${partition}`, errorCode),
  );
}

/** Deletes empty groups and their committed offsets. */
export function deleteGroups(
  cluster: Cluster,
  groupIds: readonly string[],
  settings: CallSettings = {},
): Promise<Outcome<{ readonly id: string }>[]> {
  return Promise.all(
    groupIds.map(async (id) => {
      const errorCode = await withCoordinator(cluster, id, settings, async (connection) => {
        const response = await connection.request(deleteGroupsApi, { groupsNames: [id] });
        const code = response.results[0]?.errorCode ?? ErrorCode.UNKNOWN_SERVER_ERROR;
        if (isRetriable(code)) throw brokerError(code, `group ${id}`);
        return code;
      });
      if (errorCode === ErrorCode.NON_EMPTY_GROUP && id.endsWith(REDRIVE_SUFFIX)) {
        return { id, ok: false, error: redriveGroupError(id) };
      }
      return toOutcome({ id }, `group ${id}`, errorCode);
    }),
  );
}

function redriveGroupError(id: string): SluiceError {
  return new SluiceError(
    'NON_EMPTY_GROUP',
    `group ${id} tracks which dead letters have been redriven, or has members`,
    {
      remedy:
        'Keep the group, or the next redrive runs finished jobs again. It expires once its dead-letter topic is deleted.',
    },
  );
}
