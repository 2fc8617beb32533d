/**
 * Fetches share group partitions from coordinators and job counts from leaders, without waiting for brokers that are
 * down.
 */
import { recoverWith, SluiceError } from '../../../common/base/errors.ts';
import { type Offset, partitionName, type TopicPartition } from '../../../common/base/units.ts';
import { describeShareGroupOffsets } from '../../../common/protocol/apis/describe-share-group-offsets.ts';
import {
  type LeaderCounts,
  MAX_QUEUE_PARTITIONS,
  type NamedSharePartition,
  sluiceDescribeQueues,
} from '../../../common/protocol/apis/sluice-describe-queues.ts';
import { ErrorCode } from '../../../common/protocol/error-codes.ts';
import { fromLeaders } from '../../admin/availability.ts';
import { fromCoordinator } from '../../admin/coordinators.ts';
import { compareTopicPartitions, withCoordinator } from '../../admin/groups.ts';
import { brokerError } from '../../base/errors.ts';
import { groupByTopic } from '../../base/group-by-topic.ts';
import type { BrokerConnection } from '../../cluster/broker-connection.ts';
import type { Cluster } from '../../cluster/cluster.ts';
import { OUTAGE_REMEDY } from '../../cluster/silent-brokers.ts';

/** Has neither `counts` nor `error` if the leader does not support SluiceDescribeQueues. */
export interface CountedPartition extends NamedSharePartition {
  readonly counts?: LeaderCounts;
  readonly error?: SluiceError;
}

/** The position reported by Kafka's DescribeShareGroupOffsets API. Both numbers are -1 if unknown. */
export interface StoredPosition extends TopicPartition {
  readonly startOffset: Offset;
  readonly lag: number;
  readonly error: SluiceError | undefined;
}

/** A healthy share coordinator responds within milliseconds, even after a restart. */
const STATE_TIMEOUT_MS = 2000;

/** Returns the group's partitions in sorted order, omitting topics that the user may not describe. */
export function sharePartitionsOf(cluster: Cluster, groupId: string): Promise<NamedSharePartition[]> {
  return fromCoordinator(cluster, { kind: 'group', key: groupId }, (signal) =>
    withCoordinator(cluster, groupId, { signal }, async (connection) => {
      const partitions = connection.versions.serves(sluiceDescribeQueues)
        ? await listPartitions(connection, groupId)
        : await readPositions(connection, groupId, undefined);
      return partitions.map(({ topic, partition }) => ({ groupId, topic, partition })).sort(compareTopicPartitions);
    }),
  );
}

/** Empty for a consumer group, and on a cluster without share groups. */
export function sharePartitionsIfAny(
  cluster: Cluster,
  groupId: string,
  signal: AbortSignal | undefined,
): Promise<NamedSharePartition[]> {
  return cluster
    .retrying(signal, () => sharePartitionsOf(cluster, groupId))
    .catch(recoverWith([], 'GROUP_ID_NOT_FOUND', 'UNSUPPORTED_VERSION'));
}

/**
 * Returns false only if the coordinator confirms it, so that an operator can pause a queue during a coordinator outage.
 */
export function mayReadTopic(cluster: Cluster, groupId: string, topic: string): Promise<boolean> {
  return sharePartitionsOf(cluster, groupId).then(
    (partitions) => partitions.some((each) => each.topic === topic),
    (error: unknown) => !(error instanceof SluiceError && error.code === 'GROUP_ID_NOT_FOUND'),
  );
}

/** Whether the group has a start offset in any partition of the topic. A partition whose state is unavailable may have one. */
export async function hasPosition(
  cluster: Cluster,
  groupId: string,
  topic: string,
  signal: AbortSignal,
): Promise<boolean> {
  const positions = await withCoordinator(cluster, groupId, { signal }, (connection) =>
    readPositions(connection, groupId, undefined),
  ).catch(recoverWith([], 'GROUP_ID_NOT_FOUND'));
  return positions.some((each) => each.topic === topic && (each.startOffset >= 0 || each.error !== undefined));
}

async function listPartitions(connection: BrokerConnection, groupId: string): Promise<readonly TopicPartition[]> {
  const response = await connection.request(sluiceDescribeQueues, { groupId, partitions: [], timeoutMs: 0 });
  if (response.errorCode !== ErrorCode.NONE) throw brokerError(response.errorCode, `group ${groupId}`);
  return response.groupPartitions;
}

export function storedPositions(
  cluster: Cluster,
  groupId: string,
  partitions: readonly TopicPartition[],
): Promise<StoredPosition[]> {
  return fromCoordinator(cluster, { kind: 'group', key: groupId }, (signal) =>
    withCoordinator(cluster, groupId, { signal }, (connection) => readPositions(connection, groupId, partitions)),
  );
}

async function readPositions(
  connection: BrokerConnection,
  groupId: string,
  wanted: readonly TopicPartition[] | undefined,
): Promise<StoredPosition[]> {
  const byTopic = wanted && groupByTopic(wanted, ({ partition }) => partition);
  const topics = byTopic?.map(({ name, partitions }) => ({ topicName: name, partitions })) ?? null;
  const [group] = (await connection.request(describeShareGroupOffsets, { groups: [{ groupId, topics }] })).groups;
  if (group?.errorCode !== ErrorCode.NONE) {
    throw brokerError(group?.errorCode ?? ErrorCode.UNKNOWN_SERVER_ERROR, `group ${groupId}`, group?.errorMessage);
  }
  return group.topics.flatMap(({ topicName: topic, partitions }) =>
    partitions.map(({ partitionIndex: partition, startOffset, lag, errorCode, errorMessage }) => {
      const error = errorCode === ErrorCode.NONE ? undefined : brokerError(errorCode, `group ${groupId}`, errorMessage);
      return { topic, partition, startOffset, lag, error };
    }),
  );
}

/** Returns counts in the order of `wanted`. Requests to each leader are batched across groups. */
export async function countPartitions(
  cluster: Cluster,
  wanted: readonly NamedSharePartition[],
  { wantsFailures }: { readonly wantsFailures: boolean },
): Promise<CountedPartition[]> {
  const counted = new Map<NamedSharePartition, CountedPartition>();
  const { unavailable } = await fromLeaders(cluster, wanted, async (own, _signal, leader) => {
    const connection = await cluster.connection(leader);
    if (!connection.versions.serves(sluiceDescribeQueues)) {
      for (const each of own) counted.set(each, each);
      return [];
    }
    const missing = own.filter((each) => !counted.has(each));
    let moved: SluiceError | undefined;
    for (let from = 0; from < missing.length; from += MAX_QUEUE_PARTITIONS) {
      const partitions = missing.slice(from, from + MAX_QUEUE_PARTITIONS);
      const body = { partitions, wantsFailures, timeoutMs: STATE_TIMEOUT_MS };
      const response = await connection.request(sluiceDescribeQueues, body);
      if (response.errorCode !== ErrorCode.NONE) throw brokerError(response.errorCode, `broker ${leader}`);
      for (const [index, each] of partitions.entries()) {
        const { errorCode = ErrorCode.UNKNOWN_SERVER_ERROR, counts } = response.partitions[index] ?? {};
        if (errorCode === ErrorCode.NOT_LEADER_OR_FOLLOWER) moved = brokerError(errorCode, `broker ${leader}`);
        else counted.set(each, counts ? { ...each, counts } : { ...each, error: errorOf(errorCode, leader) });
      }
    }
    if (moved !== undefined) throw moved;
    return [];
  });
  const errors = new Map(unavailable.map(({ topic, partition, error }) => [partitionName(topic, partition), error]));
  return wanted.map(
    (each) => counted.get(each) ?? { ...each, error: errors.get(partitionName(each.topic, each.partition))! },
  );
}

function errorOf(errorCode: number, leader: number): SluiceError {
  if (errorCode !== ErrorCode.COORDINATOR_NOT_AVAILABLE) return brokerError(errorCode, `broker ${leader}`);
  const message = `broker ${leader} cannot read the share state from __share_group_state`;
  return new SluiceError('COORDINATOR_NOT_AVAILABLE', message, { retriable: true, remedy: OUTAGE_REMEDY });
}
