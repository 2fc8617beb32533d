/** The requests that several probes and states send. Their topics have one partition. */
import { alterPartitionReassignments } from '../../../src/common/protocol/apis/alter-partition-reassignments.ts';
import { createTopics } from '../../../src/common/protocol/apis/create-topics.ts';
import { deleteTopics } from '../../../src/common/protocol/apis/delete-topics.ts';
import { fetch } from '../../../src/common/protocol/apis/fetch.ts';
import { incrementalAlterConfigs } from '../../../src/common/protocol/apis/incremental-alter-configs.ts';
import { listOffsets } from '../../../src/common/protocol/apis/list-offsets.ts';
import { metadata } from '../../../src/common/protocol/apis/metadata.ts';
import { offsetCommit } from '../../../src/common/protocol/apis/offset-commit.ts';
import { offsetFetch } from '../../../src/common/protocol/apis/offset-fetch.ts';
import { produce } from '../../../src/common/protocol/apis/produce.ts';
import { batchOf } from '../../harness/protocol/partition-io.ts';
import { request, TIMEOUT_MS as timeoutMs } from './observer.ts';

export const [OFFSETS, TRANSACTIONS, SHARE_STATE] = [
  '__consumer_offsets',
  '__transaction_state',
  '__share_group_state',
];
export const RESOURCE = { topic: 2, broker: 4, group: 32 } as const;
export const TIMESTAMP = { latest: -1, earliest: -2, earliestLocal: -4 } as const;

export function create(
  name: string,
  brokerIds: readonly number[],
  settings: Record<string, string> = {},
  partitions = 1,
) {
  const assignments = Array.from({ length: partitions }, (_, partitionIndex) => ({ partitionIndex, brokerIds }));
  const configs = Object.entries(settings).map(([key, value]) => ({ name: key, value }));
  return request(createTopics, 7, {
    timeoutMs,
    topics: [{ name, numPartitions: -1, replicationFactor: -1, assignments, configs }],
  });
}

export function remove(...topicNames: string[]) {
  return request(deleteTopics, 5, { timeoutMs, topicNames });
}

export function describe(names: readonly string[], brokerId?: number) {
  return request(metadata, 12, { topics: names.map((name) => ({ name })), allowAutoTopicCreation: false }, brokerId);
}

export function reassign(names: readonly string[], replicas: readonly number[]) {
  const topics = names.map((name) => ({ name, partitions: [{ partitionIndex: 0, replicas }] }));
  return request(alterPartitionReassignments, 0, { timeoutMs, topics });
}

export function configure(type: keyof typeof RESOURCE, resourceName: string, name: string, value: string) {
  const resources = [{ resourceType: RESOURCE[type], resourceName, configs: [{ name, configOperation: 0, value }] }];
  return request(incrementalAlterConfigs, 1, { resources }, type === 'broker' ? Number(resourceName) : undefined);
}

export interface Producer {
  readonly transactionalId: string | null;
  readonly producerId: number;
  readonly producerEpoch: number;
}

export function write(name: string, value: string, acks = -1, producer?: Producer) {
  const transactionalId = producer?.transactionalId ?? null;
  const records = batchOf(
    [value],
    producer && { ...producer, baseSequence: 0, transactional: transactionalId !== null },
  );
  const topicData = [{ name, partitionData: [{ index: 0, records }] }];
  return request(produce, 12, { transactionalId, acks, timeoutMs, topicData }, name);
}

/** Reads committed records. */
export function read(topic: string, fetchOffset = 0, maxWaitMs = 0) {
  const topics = [{ topic, partitions: [{ partition: 0, fetchOffset, partitionMaxBytes: 2 ** 20 }] }];
  return request(fetch, 12, { maxWaitMs, minBytes: 1, isolationLevel: 1, topics }, topic);
}

export function offsetAt(name: string, timestamp: number) {
  const topics = [{ name, partitions: [{ partitionIndex: 0, timestamp }] }];
  return request(listOffsets, 10, { replicaId: -1, timeoutMs, topics }, name);
}

/** For the group that has the name of the topic. */
export function commit(name: string, committedOffset: number) {
  const topics = [{ name, partitions: [{ partitionIndex: 0, committedOffset, committedMetadata: '' }] }];
  return request(offsetCommit, 9, { groupId: name, topics }, OFFSETS);
}

export function committed(name: string, requireStable = true) {
  const groups = [{ groupId: name, topics: [{ name, partitionIndexes: [0] }] }];
  return request(offsetFetch, 9, { groups, requireStable }, OFFSETS);
}
