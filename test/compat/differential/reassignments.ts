/** ElectLeaders, AlterPartitionReassignments, ListPartitionReassignments, UnregisterBroker and UnregisterController. */
import assert from 'node:assert/strict';
import { alterPartitionReassignments } from '../../../src/common/protocol/apis/alter-partition-reassignments.ts';
import { alterReplicaLogDirs } from '../../../src/common/protocol/apis/alter-replica-log-dirs.ts';
import { describeLogDirs } from '../../../src/common/protocol/apis/describe-log-dirs.ts';
import { electLeaders } from '../../../src/common/protocol/apis/elect-leaders.ts';
import { listPartitionReassignments } from '../../../src/common/protocol/apis/list-partition-reassignments.ts';
import { unregisterBroker } from '../../../src/common/protocol/apis/unregister-broker.ts';
import { unregisterController } from '../../../src/common/protocol/apis/unregister-controller.ts';
import type { BrokerPair } from '../../harness/differential/broker-pair.ts';
import type { Scenarios } from '../../harness/differential/scenarios.ts';
import type { Body } from '../../harness/protocol/test-connection.ts';

const TOPIC = 'led';
const timeoutMs = 5_000;

async function elections(pair: BrokerPair): Promise<void> {
  await pair.createTopics({ name: TOPIC, partitions: 2 });
  for (const electionType of [0, 1, 2, -1]) {
    const compare = (description: string, topicPartitions: unknown) =>
      pair.compareAllVersions(`${description}, type ${electionType}`, electLeaders, {
        electionType,
        topicPartitions,
        timeoutMs,
      });
    await compare('partitions with their preferred leader', [{ topic: TOPIC, partitions: [0, 1] }]);
    await compare('the same partition twice', [{ topic: TOPIC, partitions: [0, 0] }]);
    await compare('unknown partitions and topics', [
      { topic: TOPIC, partitions: [9, -1] },
      { topic: 'no-such-topic', partitions: [0] },
      { topic: '', partitions: [0] },
    ]);
    await compare('no partitions', [{ topic: TOPIC, partitions: [] }]);
    await compare('no topics', []);
    // The response also contains the topics of other scenarios.
    const select = (body: Body): unknown => ({
      ...body,
      replicaElectionResults: (body['replicaElectionResults'] as { topic: string }[]).filter(
        ({ topic }) => topic === TOPIC,
      ),
    });
    const allTopics = { electionType, topicPartitions: null, timeoutMs };
    await pair.compareAllVersions(`all topics, type ${electionType}`, electLeaders, allTopics, { select });
  }
}

async function reassignments(pair: BrokerPair): Promise<void> {
  await pair.createTopics({ name: 'moved', partitions: 2 });
  const compare = (description: string, partitions: readonly Body[], name = 'moved', more: Body = {}) =>
    pair.compareAllVersions(description, alterPartitionReassignments, {
      timeoutMs,
      topics: [{ name, partitions }],
      ...more,
    });
  await compare('the current replicas', [{ partitionIndex: 0, replicas: [1] }]);
  await compare('an unknown broker', [{ partitionIndex: 0, replicas: [1, 9] }]);
  await compare('a negative broker', [{ partitionIndex: 0, replicas: [-1] }]);
  await compare('the same broker twice', [{ partitionIndex: 0, replicas: [1, 1] }]);
  await compare('no brokers', [{ partitionIndex: 0, replicas: [] }]);
  await compare('nothing to cancel', [{ partitionIndex: 0, replicas: null }]);
  await compare('an unknown partition', [{ partitionIndex: 9, replicas: [1] }]);
  await compare('an unknown topic', [{ partitionIndex: 0, replicas: [1] }], 'no-such-topic');
  await compare('one valid, one invalid', [
    { partitionIndex: 0, replicas: [1] },
    { partitionIndex: 1, replicas: [7] },
  ]);
  await compare('the same partition twice', [
    { partitionIndex: 0, replicas: [1] },
    { partitionIndex: 0, replicas: null },
  ]);
  const fixedFactor = { allowReplicationFactorChange: false };
  await pair.compare('the same replication factor', alterPartitionReassignments, 1, {
    timeoutMs,
    ...fixedFactor,
    topics: [{ name: 'moved', partitions: [{ partitionIndex: 0, replicas: [1] }] }],
  });
  await pair.compare('another replication factor and an unknown broker', alterPartitionReassignments, 1, {
    timeoutMs,
    ...fixedFactor,
    topics: [{ name: 'moved', partitions: [{ partitionIndex: 0, replicas: [1, 9] }] }],
  });
  await pair.compareAllVersions('no topics', alterPartitionReassignments, { timeoutMs, topics: [] });
}

async function listing(pair: BrokerPair): Promise<void> {
  const compare = (description: string, topics: unknown) =>
    pair.compareAllVersions(description, listPartitionReassignments, { timeoutMs, topics });
  await compare('all topics', null);
  await compare('no topics', []);
  await compare('partitions without a reassignment', [{ name: 'moved', partitionIndexes: [0, 1, 9] }]);
  await compare('unknown topics', [{ name: 'no-such-topic', partitionIndexes: [0] }]);
}

async function unregistering(pair: BrokerPair): Promise<void> {
  for (const brokerId of [99, -1, 0]) {
    await pair.compareAllVersions(`broker ${brokerId}`, unregisterBroker, { brokerId });
  }
}

async function unregisteringControllers(pair: BrokerPair): Promise<void> {
  for (const controllerId of [99, -1]) {
    await pair.compareAllVersions(`controller ${controllerId}`, unregisterController, { controllerId });
  }
}

async function logDirectories(pair: BrokerPair): Promise<void> {
  await pair.createTopics({ name: 'placed' });
  const { kafka, sluice } = await pair.sendToBoth(describeLogDirs, 4, { topics: [] });
  const [ofKafka, ofSluice] = [kafka, sluice].map((response) => {
    assert.ok(response.kind === 'response');
    return (response.body['results'] as Body[])[0]!['logDir'];
  });
  for (const [description, name, partition] of [
    ['the present directory', 'placed', 0],
    ['an unknown partition', 'placed', 9],
    ['an unknown topic', 'no-such-topic', 0],
  ] as const) {
    const topics = [{ name, partitions: [partition] }];
    await pair.compareAllVersions(description, alterReplicaLogDirs, (broker) => ({
      dirs: [{ path: broker === pair.kafka ? ofKafka : ofSluice, topics }],
    }));
    await pair.compareAllVersions(`${description}, an unknown directory`, alterReplicaLogDirs, {
      dirs: [{ path: '/nowhere', topics }],
    });
  }
}

export const reassignmentScenarios: Scenarios = {
  AlterReplicaLogDirs: logDirectories,
  ElectLeaders: elections,
  AlterPartitionReassignments: reassignments,
  ListPartitionReassignments: listing,
  UnregisterBroker: unregistering,
  UnregisterController: unregisteringControllers,
};
