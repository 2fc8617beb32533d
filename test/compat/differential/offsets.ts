/** ListOffsets, OffsetForLeaderEpoch and DeleteRecords. */
import { deleteRecords } from '../../../src/common/protocol/apis/delete-records.ts';
import { listOffsets } from '../../../src/common/protocol/apis/list-offsets.ts';
import { offsetForLeaderEpoch } from '../../../src/common/protocol/apis/offset-for-leader-epoch.ts';
import { buildBatch } from '../../../src/common/records/builder.ts';
import { CODECS } from '../../../src/common/records/compression/codecs.ts';
import type { BrokerPair } from '../../harness/differential/broker-pair.ts';
import type { Scenarios } from '../../harness/differential/scenarios.ts';
import type { Body } from '../../harness/protocol/test-connection.ts';
import { batchOf, bytesOf, compareProduce, NOW_MS } from './requests.ts';

const recordsAt = (...timestamps: readonly number[]) =>
  timestamps.map((timestamp) => ({ key: bytesOf('k'), value: bytesOf('v'), timestamp }));

async function byTimestamp(pair: BrokerPair): Promise<void> {
  // By default, the brokers delete records with timestamps of 1970 30 seconds after they start.
  await pair.createTopics({ name: 'timed', partitions: 4, configs: { 'retention.ms': '-1' } });
  const produce = (partition: number, records: Buffer) =>
    compareProduce(pair, 'setup', { topic: 'timed', partition, records });
  await produce(0, buildBatch({ records: recordsAt(NOW_MS, NOW_MS + 10, NOW_MS + 20) }));
  await produce(0, buildBatch({ records: recordsAt(NOW_MS + 30, NOW_MS + 25, NOW_MS + 40), codec: CODECS.gzip }));
  await produce(0, buildBatch({ records: recordsAt(NOW_MS + 5) }));
  await produce(0, buildBatch({ records: recordsAt(NOW_MS + 40, NOW_MS + 40), codec: CODECS.zstd }));
  await produce(1, buildBatch({ records: recordsAt(-1, -1) }));
  await produce(2, buildBatch({ records: recordsAt(0, 5) }));
  const specialTimestamps = [-1, -2, -3, -4, -5, -6, -7, -100];
  const timestamps = [
    0,
    1,
    5,
    NOW_MS - 1000,
    NOW_MS,
    NOW_MS + 1,
    NOW_MS + 10,
    NOW_MS + 15,
    NOW_MS + 21,
    NOW_MS + 26,
    NOW_MS + 30,
    NOW_MS + 31,
    NOW_MS + 40,
    NOW_MS + 41,
    NOW_MS + 100_000,
  ];
  for (const isolationLevel of [0, 1]) {
    for (const timestamp of [...specialTimestamps, ...timestamps]) {
      const partitions = [0, 1, 2, 3].map((partitionIndex) => ({ partitionIndex, timestamp }));
      const body = { replicaId: -1, isolationLevel, topics: [{ name: 'timed', partitions }], timeoutMs: 1000 };
      await pair.compareAllVersions(
        `timestamp ${timestamp < 10 ? timestamp : `+${timestamp - NOW_MS}`}, isolation ${isolationLevel}`,
        listOffsets,
        body,
      );
    }
  }
}

async function unusualListOffsets(pair: BrokerPair): Promise<void> {
  await pair.createTopics({ name: 'odd', partitions: 2 });
  await compareProduce(pair, 'setup', { topic: 'odd', records: batchOf(3) });
  const compare = (description: string, topics: readonly Body[], more: Body = {}) =>
    pair.compareAllVersions(description, listOffsets, { replicaId: -1, topics, ...more });
  const ofTopic = (...partitions: readonly Body[]) => [{ name: 'odd', partitions }];
  await compare('unknown topic', [{ name: 'odd-none', partitions: [{ partitionIndex: 0, timestamp: -1 }] }]);
  await compare('invalid topic', [{ name: 'a b', partitions: [{ partitionIndex: 0, timestamp: -1 }] }]);
  await compare(
    'unknown partition',
    ofTopic({ partitionIndex: 9, timestamp: -1 }, { partitionIndex: -1, timestamp: -1 }),
  );
  await compare(
    'the same partition twice',
    ofTopic(
      { partitionIndex: 0, timestamp: -1 },
      { partitionIndex: 0, timestamp: -2 },
      { partitionIndex: 1, timestamp: -2 },
    ),
  );
  await compare('no topics', []);
  await compare('no partitions', ofTopic());
  for (const currentLeaderEpoch of [-1, 0, 1, 9, -4]) {
    await compare(`epoch ${currentLeaderEpoch}`, ofTopic({ partitionIndex: 0, timestamp: -1, currentLeaderEpoch }));
    await compare(
      `epoch ${currentLeaderEpoch} by time`,
      ofTopic({ partitionIndex: 0, timestamp: NOW_MS, currentLeaderEpoch }),
    );
  }
  for (const replicaId of [-2, 1, 7]) {
    await compare(
      `replica ${replicaId}`,
      ofTopic({ partitionIndex: 0, timestamp: -1 }, { partitionIndex: 1, timestamp: -2 }),
      { replicaId },
    );
  }
  await compare('unknown isolation level', ofTopic({ partitionIndex: 0, timestamp: -1 }), { isolationLevel: 5 });
}

async function leaderEpochs(pair: BrokerPair): Promise<void> {
  await pair.createTopics({ name: 'epochs' }, { name: 'epochs-empty' });
  await compareProduce(pair, 'setup', { topic: 'epochs', records: batchOf(3) });
  const compare = (description: string, topic: string, partitions: readonly Body[], more: Body = {}) =>
    pair.compareAllVersions(description, offsetForLeaderEpoch, {
      replicaId: -1,
      topics: [{ topic, partitions }],
      ...more,
    });
  for (const topic of ['epochs', 'epochs-empty', 'epochs-none', 'a b']) {
    for (const leaderEpoch of [-1, 0, 1, 9, -3]) {
      for (const currentLeaderEpoch of [-1, 0, 1]) {
        await compare(`${topic}: epoch ${leaderEpoch}, current ${currentLeaderEpoch}`, topic, [
          { partition: 0, leaderEpoch, currentLeaderEpoch },
        ]);
      }
    }
  }
  await compare('unknown partition', 'epochs', [
    { partition: 5, leaderEpoch: 0 },
    { partition: -1, leaderEpoch: 0 },
  ]);
  await compare('the same partition twice', 'epochs', [
    { partition: 0, leaderEpoch: 0 },
    { partition: 0, leaderEpoch: 0 },
  ]);
  await compare('no partitions', 'epochs', []);
  await compare('from a replica', 'epochs', [{ partition: 0, leaderEpoch: 0 }], { replicaId: 7 });
}

async function deletion(pair: BrokerPair): Promise<void> {
  await pair.createTopics(
    { name: 'cut', partitions: 2 },
    { name: 'cut-compact', configs: { 'cleanup.policy': 'compact' } },
    { name: 'cut-both', configs: { 'cleanup.policy': 'compact,delete' } },
    { name: 'cut-neither', configs: { 'cleanup.policy': '' } },
  );
  const topics = ['cut', 'cut-compact', 'cut-both', 'cut-neither'];
  for (const topic of topics)
    for (let batch = 0; batch < 4; batch++) await compareProduce(pair, 'setup', { topic, records: batchOf(3) });
  const compare = (description: string, name: string, offset: number, partitionIndex = 0, version = 2) =>
    pair.compare(`${description} of ${name}`, deleteRecords, version, {
      topics: [{ name, partitions: [{ partitionIndex, offset }] }],
      timeoutMs: 1000,
    });
  for (const offset of [13, 100, -2, -100]) await compare(`before ${offset}`, 'cut', offset);
  await compare('before 0', 'cut', 0);
  await compare('before 2', 'cut', 2, 0, 0);
  await compare('before 1, which is already deleted', 'cut', 1, 0, 1);
  await compare('before 6', 'cut', 6);
  await compare('before the end', 'cut', -1);
  await compare('before the end again', 'cut', 12);
  await compare('before the end', 'cut', -1, 1);
  await compare('unknown partition', 'cut', 0, 7);
  await compare('unknown topic', 'cut-none', 0);
  await compare('invalid topic', 'a b', 0);
  for (const topic of topics.slice(1))
    for (const offset of [5, -1, 99]) await compare(`before ${offset}`, topic, offset);
  await pair.compare('no topics', deleteRecords, 2, { topics: [], timeoutMs: 1000 });
  const twice = [
    { partitionIndex: 0, offset: 12 },
    { partitionIndex: 0, offset: 12 },
  ];
  await pair.compare('the same partition twice', deleteRecords, 2, {
    topics: [{ name: 'cut', partitions: twice }],
    timeoutMs: 1000,
  });
  for (const timestamp of [-1, -2, -3, -4, NOW_MS]) {
    const partitions = [{ partitionIndex: 0, timestamp }];
    await pair.compare(`after the deletion, timestamp ${timestamp}`, listOffsets, 11, {
      replicaId: -1,
      topics: topics.map((name) => ({ name, partitions })),
    });
  }
  await pair.compare('after the deletion', offsetForLeaderEpoch, 4, {
    replicaId: -1,
    topics: [{ topic: 'cut', partitions: [{ partition: 0, leaderEpoch: 0 }] }],
  });
}

export const offsetScenarios: Scenarios = {
  'ListOffsets by timestamp': byTimestamp,
  'ListOffsets with epochs, replica ids and invalid requests': unusualListOffsets,
  OffsetForLeaderEpoch: leaderEpochs,
  DeleteRecords: deletion,
};
