/** Requests about the cluster: ApiVersions, Metadata, DescribeCluster, DescribeTopicPartitions and DescribeLogDirs. */
import { apiVersions } from '../../../src/common/protocol/apis/api-versions.ts';
import { describeCluster } from '../../../src/common/protocol/apis/describe-cluster.ts';
import { describeLogDirs } from '../../../src/common/protocol/apis/describe-log-dirs.ts';
import { describeTopicPartitions } from '../../../src/common/protocol/apis/describe-topic-partitions.ts';
import { getTelemetrySubscriptions } from '../../../src/common/protocol/apis/get-telemetry-subscriptions.ts';
import { metadata } from '../../../src/common/protocol/apis/metadata.ts';
import { pushTelemetry } from '../../../src/common/protocol/apis/push-telemetry.ts';
import { decodeResponseFrame } from '../../../src/common/protocol/frames.ts';
import type { BrokerClient, BrokerPair } from '../../harness/differential/broker-pair.ts';
import type { Comparable } from '../../harness/differential/compare.ts';
import type { Scenarios } from '../../harness/differential/scenarios.ts';
import type { Body } from '../../harness/protocol/test-connection.ts';

const CLIENT = { clientSoftwareName: 'a-client', clientSoftwareVersion: '1.0.2' };
const UNKNOWN_ID = 'AAAAAAAAAAAAAAAAAAAB7Q';

async function versionsAndClientNames(pair: BrokerPair): Promise<void> {
  const { apiKeys } = await pair.sluice.connection.request(apiVersions, 0, {});
  const served = (apiKeys as { apiKey: number }[]).map(({ apiKey }) => apiKey);
  // Kafka lists the APIs for the metrics of clients only if it has a plugin for them.
  const sluiceApis = new Set(
    served.filter((key) => key !== getTelemetrySubscriptions.key && key !== pushTelemetry.key),
  );
  const select = (body: Body): unknown => ({
    ...body,
    apiKeys: (body['apiKeys'] as { apiKey: number }[]).filter(({ apiKey }) => sluiceApis.has(apiKey)),
  });
  await pair.compareAllVersions('valid client name', apiVersions, CLIENT, { select });
  for (const name of ['', ' ', 'a b', '-a', 'a-', '.a', 'a.', 'a_b', 'é', 'a'.repeat(40)]) {
    await pair.compare(
      `software name ${JSON.stringify(name)}`,
      apiVersions,
      3,
      { ...CLIENT, clientSoftwareName: name },
      { select },
    );
    await pair.compare(
      `software version ${JSON.stringify(name)}`,
      apiVersions,
      4,
      { ...CLIENT, clientSoftwareVersion: name },
      { select },
    );
  }
}

/** KIP-1242: the request contains the cluster id and the broker id that the client expects. */
async function expectedBroker(pair: BrokerPair): Promise<void> {
  const clusterIds = new Map<BrokerClient, string>();
  for (const broker of pair.brokers) {
    clusterIds.set(broker, String((await broker.connection.request(describeCluster, 0, {}))['clusterId']));
  }
  const select = ({ errorCode }: Body): unknown => errorCode;
  const compare = (description: string, expected: (clusterId: string) => Body) =>
    pair.compare(description, apiVersions, 5, (broker) => ({ ...CLIENT, ...expected(clusterIds.get(broker)!) }), {
      select,
    });
  await compare('this broker', (clusterId) => ({ clusterId, nodeId: 1 }));
  await compare('another broker', (clusterId) => ({ clusterId, nodeId: 2 }));
  await compare('another cluster', () => ({ clusterId: 'another', nodeId: 1 }));
  await compare('an empty cluster id', () => ({ clusterId: '', nodeId: 1 }));
  await compare('only a cluster id', (clusterId) => ({ clusterId }));
  await compare('only a broker id', () => ({ nodeId: 1 }));
  await compare('a negative broker id', (clusterId) => ({ clusterId, nodeId: -2 }));
}

async function unknownApiVersions(pair: BrokerPair): Promise<void> {
  const decode = (frame: Buffer): Comparable => {
    const { body } = decodeResponseFrame(apiVersions, 0, frame);
    return body as unknown as Comparable;
  };
  for (const version of [6, 99, 32767, -1]) {
    const frame = pair.kafka.connection.encode(apiVersions, 0, {});
    frame.writeInt16BE(version, 6);
    await pair.compareRawResponses(`version ${version}`, frame, decode);
  }
}

async function metadataByName(pair: BrokerPair): Promise<void> {
  await pair.createTopics({ name: 'meta-one' }, { name: 'meta-three', partitions: 3 });
  const compare = (description: string, topics: unknown, more: Body = {}) =>
    pair.compareAllVersions(description, metadata, { topics, allowAutoTopicCreation: false, ...more });
  await pair.compareAllVersions('all topics', metadata, (_, version) => ({ topics: version === 0 ? [] : null }));
  await pair.compareAllVersions('an empty list of topics', metadata, { topics: [] });
  await compare('by name', [{ name: 'meta-three' }, { name: 'meta-one' }]);
  await compare('the same topic twice', [{ name: 'meta-one' }, { name: 'meta-one' }]);
  await pair.compareAllVersions(
    'unknown topic',
    metadata,
    { topics: [{ name: 'meta-none' }], allowAutoTopicCreation: false },
    { from: 4 },
  );
  await pair.compareAllVersions(
    'invalid names',
    metadata,
    { topics: ['', '.', '..', 'a b', 'x'.repeat(250), 'é'].map((name) => ({ name })), allowAutoTopicCreation: false },
    { from: 4 },
  );
  const operations = { includeClusterAuthorizedOperations: true, includeTopicAuthorizedOperations: true };
  await compare('authorized operations', [{ name: 'meta-one' }], operations);
  await compare('authorized operations without topics', [], operations);
}

async function metadataById(pair: BrokerPair): Promise<void> {
  const idOf = (broker: BrokerClient, name: string): string => broker.topicIds.get(name)!;
  const compare = (description: string, topics: (broker: BrokerClient) => unknown) =>
    pair.compareAllVersions(
      description,
      metadata,
      (broker) => ({ topics: topics(broker), allowAutoTopicCreation: false }),
      { from: 10 },
    );
  await compare('by id', (broker) => [{ name: null, topicId: idOf(broker, 'meta-one') }]);
  await compare('by id and name', (broker) => [{ name: 'meta-one', topicId: idOf(broker, 'meta-one') }]);
  await compare('by the id of another topic and name', (broker) => [
    { name: 'meta-three', topicId: idOf(broker, 'meta-one') },
  ]);
  await compare('unknown id', () => [{ name: null, topicId: UNKNOWN_ID }]);
  await compare('neither id nor name', () => [{ name: null }]);
  await compare('one by id, one by name', (broker) => [
    { name: null, topicId: idOf(broker, 'meta-one') },
    { name: 'meta-three' },
  ]);
  await compare('one unknown and one known id', (broker) => [
    { name: null, topicId: UNKNOWN_ID },
    { name: null, topicId: idOf(broker, 'meta-three') },
  ]);
  await compare('the same id twice', (broker) => [
    { name: null, topicId: idOf(broker, 'meta-one') },
    { name: null, topicId: idOf(broker, 'meta-one') },
  ]);
  await compare('one with a name, one with neither id nor name', () => [{ name: 'meta-one' }, { name: null }]);
}

async function autoCreation(pair: BrokerPair): Promise<void> {
  for (const version of [0, 3, 4, 9, 12, 13]) {
    const name = `auto-${version}`;
    const select = ({ topics }: Body): unknown =>
      (topics as { name: string; errorCode: number }[]).map(({ name }) => name);
    await pair.compare(
      'first request',
      metadata,
      version,
      { topics: [{ name }], allowAutoTopicCreation: true },
      { select },
    );
    await pair.waitForTopic(name);
    await pair.compare('after the creation', metadata, version, { topics: [{ name }], allowAutoTopicCreation: true });
  }
  await pair.createTopics({ name: 'auto.collision' });
  for (const name of ['', '.', 'a b', 'auto_collision', '__cluster_metadata']) {
    const body = { topics: [{ name }], allowAutoTopicCreation: true };
    await pair.compare(`invalid name, ${JSON.stringify(name)}`, metadata, 12, body);
  }
  await pair.compare('all topics afterwards', metadata, 12, { topics: null });
}

async function cluster(pair: BrokerPair): Promise<void> {
  await pair.compareAllVersions('without options', describeCluster, {});
  await pair.compareAllVersions('authorized operations', describeCluster, { includeClusterAuthorizedOperations: true });
  await pair.compareAllVersions('with fenced brokers', describeCluster, { includeFencedBrokers: true });
  for (const endpointType of [0, 2, 3, -1]) {
    await pair.compare(`endpoint type ${endpointType}`, describeCluster, 1, { endpointType });
    await pair.compare(`endpoint type ${endpointType}`, describeCluster, 2, { endpointType });
  }
}

async function partitionPages(pair: BrokerPair): Promise<void> {
  await pair.createTopics({ name: 'page-a', partitions: 3 }, { name: 'page-b', partitions: 2 }, { name: 'page-c' });
  const topics = ['page-c', 'page-a', 'page-b'].map((name) => ({ name }));
  const compare = (description: string, body: Body) => pair.compare(description, describeTopicPartitions, 0, body);
  for (const responsePartitionLimit of [-1, 0, 1, 2, 3, 4, 5, 6, 2000, 100_000]) {
    await compare(`limit ${responsePartitionLimit}`, { topics, responsePartitionLimit });
    for (const [topicName, partitionIndex] of [
      ['page-a', 1],
      ['page-a', 3],
      ['page-a', 99],
      ['page-a', -1],
      ['page-b', 0],
      ['page-bb', 1],
      ['page-z', 0],
      ['', 0],
    ] as const) {
      const cursor = { topicName, partitionIndex };
      await compare(`limit ${responsePartitionLimit} from ${topicName}/${partitionIndex}`, {
        topics,
        responsePartitionLimit,
        cursor,
      });
    }
  }
  await compare('an empty name', { topics: [{ name: '' }], responsePartitionLimit: 10 });
  const unusualNames = ['page-a', 'page-a', 'page-none', 'a b'].map((name) => ({ name }));
  await compare('duplicate, unknown and invalid names', { topics: unusualNames, responsePartitionLimit: 10 });
  await compare('duplicate, unknown and invalid names with a small limit', {
    topics: unusualNames,
    responsePartitionLimit: 2,
  });
  await compare('all topics', { topics: [], responsePartitionLimit: 2000 });
  await compare('all topics with a small limit', { topics: [], responsePartitionLimit: 4 });
}

async function logDirectories(pair: BrokerPair): Promise<void> {
  const topics = [{ topic: 'page-a', partitions: [0, 2] }];
  await pair.compareAllVersions('some partitions', describeLogDirs, { topics });
  await pair.compareAllVersions('an empty list', describeLogDirs, { topics: [] });
  await pair.compareAllVersions('unknown topic', describeLogDirs, {
    topics: [{ topic: 'page-none', partitions: [0] }],
  });
  await pair.compareAllVersions('unknown partition', describeLogDirs, {
    topics: [{ topic: 'page-a', partitions: [9] }],
  });
  await pair.compareAllVersions('a topic without partitions', describeLogDirs, {
    topics: [{ topic: 'page-a', partitions: [] }],
  });
  await pair.compareAllVersions('all topics', describeLogDirs, { topics: null });
}

export const clusterScenarios: Scenarios = {
  'ApiVersions with valid and invalid client names': versionsAndClientNames,
  'ApiVersions with the expected cluster and broker': expectedBroker,
  'ApiVersions with an unknown version': unknownApiVersions,
  'Metadata by name': metadataByName,
  'Metadata by id': metadataById,
  'Metadata with automatic topic creation': autoCreation,
  DescribeCluster: cluster,
  'DescribeTopicPartitions with limits and cursors': partitionPages,
  DescribeLogDirs: logDirectories,
};
