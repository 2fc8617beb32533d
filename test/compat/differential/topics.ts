/** CreateTopics, CreatePartitions and DeleteTopics. */
import { createPartitions } from '../../../src/common/protocol/apis/create-partitions.ts';
import { createTopics } from '../../../src/common/protocol/apis/create-topics.ts';
import { deleteTopics } from '../../../src/common/protocol/apis/delete-topics.ts';
import { metadata } from '../../../src/common/protocol/apis/metadata.ts';
import type { BrokerClient, BrokerPair } from '../../harness/differential/broker-pair.ts';
import type { Scenarios } from '../../harness/differential/scenarios.ts';
import type { Body } from '../../harness/protocol/test-connection.ts';

const UNKNOWN_ID = 'AAAAAAAAAAAAAAAAAAAB7Q';
const TIMEOUT_MS = 5_000;
const NO_CONFIGS: readonly { readonly name: string; readonly value: string | null }[] = [];

interface NewTopic {
  readonly name: string;
  readonly numPartitions?: number;
  readonly replicationFactor?: number;
  readonly assignments?: readonly { readonly partitionIndex: number; readonly brokerIds: readonly number[] }[];
  readonly configs?: readonly { readonly name: string; readonly value: string | null }[];
}

function createRequest(topics: readonly NewTopic[], more: Body = {}): Body {
  const newTopics = topics.map((topic) => {
    const counts =
      topic.assignments === undefined
        ? { numPartitions: 1, replicationFactor: 1 }
        : { numPartitions: -1, replicationFactor: -1 };
    return { ...counts, assignments: [], configs: NO_CONFIGS, ...topic };
  });
  return { topics: newTopics, timeoutMs: TIMEOUT_MS, validateOnly: false, ...more };
}

const config = (name: string, value: string | null): { readonly name: string; readonly value: string | null } => ({
  name,
  value,
});

async function createEveryVersion(pair: BrokerPair): Promise<void> {
  await pair.compareAllVersions('a new topic', createTopics, (_, version) =>
    createRequest([{ name: `create-v${version}` }]),
  );
  await pair.compareAllVersions('an existing topic', createTopics, (_, version) =>
    createRequest([{ name: `create-v${version}` }]),
  );
  await pair.compareAllVersions('validateOnly', createTopics, (_, version) =>
    createRequest([{ name: `create-not-v${version}`, numPartitions: 3 }], { validateOnly: true }),
  );
  await pair.compareAllVersions('with default counts', createTopics, (_, version) =>
    createRequest([{ name: `create-default-v${version}`, numPartitions: -1, replicationFactor: -1 }]),
  );
  const configs = [
    config('retention.ms', '1000'),
    config('cleanup.policy', 'compact,delete'),
    config('max.message.bytes', '1000'),
  ];
  await pair.compareAllVersions('with configs', createTopics, (_, version) =>
    createRequest([{ name: `create-configs-v${version}`, configs }]),
  );
  const assignments = [
    { partitionIndex: 1, brokerIds: [1] },
    { partitionIndex: 0, brokerIds: [1] },
  ];
  await pair.compareAllVersions('with assignments', createTopics, (_, version) =>
    createRequest([{ name: `create-hand-v${version}`, assignments }]),
  );
  await pair.compare('no topics', createTopics, 7, createRequest([]));
  await pair.compare(
    'two valid, one invalid',
    createTopics,
    7,
    createRequest([{ name: 'create-x' }, { name: 'a b' }, { name: 'create-y', numPartitions: 4 }]),
  );
  for (const name of ['create-v7', 'create-hand-v7', 'create-default-v7', 'create-y']) await pair.waitForTopic(name);
  await pair.compare('the created topics', metadata, 12, { topics: null });
}

async function unusualNames(pair: BrokerPair): Promise<void> {
  const names = [
    '',
    '.',
    '..',
    'a b',
    'a/b',
    'é',
    'a\n',
    'x'.repeat(249),
    'x'.repeat(250),
    '__cluster_metadata',
    '__consumer_offsets2',
  ];
  for (const name of names) {
    const description = name.length > 100 ? `${name.length} letters` : JSON.stringify(name);
    await pair.compare(description, createTopics, 5, createRequest([{ name }], { validateOnly: true }));
    await pair.compare(description, createTopics, 7, createRequest([{ name }], { validateOnly: true }));
  }
  await pair.createTopics({ name: 'name.dotted' });
  await pair.compare('collision', createTopics, 7, createRequest([{ name: 'name_dotted' }]));
  await pair.compare(
    'collision within the request',
    createTopics,
    7,
    createRequest([{ name: 'name_within.it' }, { name: 'name.within_it' }], { validateOnly: true }),
    {
      select: ({ topics }) => (topics as Body[]).map(({ errorCode }) => errorCode).sort(),
    },
  );
  await pair.compare(
    'duplicates',
    createTopics,
    7,
    createRequest([{ name: 'name-twice' }, { name: 'name-twice' }, { name: 'name-once' }]),
  );
  await pair.compare(
    'duplicates of an existing topic',
    createTopics,
    7,
    createRequest([{ name: 'name-once' }, { name: 'name-once' }]),
  );
}

async function invalidCounts(pair: BrokerPair): Promise<void> {
  const compare = (description: string, topic: Omit<NewTopic, 'name'>) =>
    pair.compare(description, createTopics, 7, createRequest([{ name: 'count', ...topic }], { validateOnly: true }));
  for (const numPartitions of [0, -2, -2147483648]) await compare(`${numPartitions} partitions`, { numPartitions });
  for (const replicationFactor of [0, -2, 2, 32767])
    await compare(`factor ${replicationFactor}`, { replicationFactor });
  await compare('two invalid counts', { numPartitions: 0, replicationFactor: 0 });
  await compare('-1 partitions and an invalid factor', { numPartitions: -1, replicationFactor: 2 });
  const assignment = (partitionIndex: number, ...brokerIds: number[]) => ({ partitionIndex, brokerIds });
  await compare('counts and assignments', { numPartitions: 1, replicationFactor: 1, assignments: [assignment(0, 1)] });
  await compare('partitions and assignments', {
    numPartitions: 1,
    replicationFactor: -1,
    assignments: [assignment(0, 1)],
  });
  await compare('a factor and assignments', {
    numPartitions: -1,
    replicationFactor: 1,
    assignments: [assignment(0, 1)],
  });
  await compare('a missing partition', { assignments: [assignment(0, 1), assignment(2, 1)] });
  await compare('no partition 0', { assignments: [assignment(1, 1)] });
  await compare('a negative partition', { assignments: [assignment(-1, 1), assignment(0, 1)] });
  await compare('the same partition twice', { assignments: [assignment(0, 1), assignment(0, 1)] });
  await compare('no broker', { assignments: [assignment(0)] });
  await compare('an unknown broker', { assignments: [assignment(0, 7)] });
  await compare('a negative broker', { assignments: [assignment(0, -1)] });
  await compare('the same broker twice', { assignments: [assignment(0, 1, 1)] });
  await compare('different numbers of replicas', { assignments: [assignment(0, 1), assignment(1, 1, 2)] });
}

async function unusualConfigs(pair: BrokerPair): Promise<void> {
  const cases: Record<string, readonly { readonly name: string; readonly value: string | null }[]> = {
    'an unknown config': [config('no.such.config', '1')],
    'an empty name': [config('', '1')],
    'a null value': [config('retention.ms', null)],
    'not a number': [config('retention.ms', 'soon')],
    'a value with spaces': [config('retention.ms', ' 5 ')],
    'a value below the minimum': [config('retention.ms', '-2')],
    'a value above 64 bits': [config('retention.ms', '9223372036854775808')],
    'the largest 64-bit value': [config('retention.ms', '9223372036854775807')],
    'a value above 32 bits': [config('max.message.bytes', '2147483648')],
    'an invalid list element': [config('cleanup.policy', 'keep')],
    'an empty list': [config('cleanup.policy', '')],
    'a list': [config('cleanup.policy', 'delete, compact')],
    'a list with a duplicate': [config('cleanup.policy', 'delete,delete')],
    'an invalid boolean': [config('preallocate', 'maybe')],
    'a boolean in capitals': [config('preallocate', 'TRUE')],
    'a double above the maximum': [config('min.cleanable.dirty.ratio', '1.5')],
    'an unknown codec': [config('compression.type', 'brotli')],
    'a codec level out of range': [config('compression.gzip.level', '10')],
    'the default codec level': [config('compression.gzip.level', '-1')],
    'a segment size below the minimum': [config('segment.bytes', '100')],
    'the minimum segment size': [config('segment.bytes', '1048576')],
    'a minimum lag above the maximum lag': [
      config('min.compaction.lag.ms', '10'),
      config('max.compaction.lag.ms', '5'),
    ],
    'the same config twice': [config('retention.ms', '1'), config('retention.ms', '2')],
    'remote storage': [config('remote.storage.enable', 'true')],
    'a local retention above the retention': [config('local.retention.ms', '100'), config('retention.ms', '50')],
    'unclean leader election': [config('unclean.leader.election.enable', 'true')],
    'a broker config': [config('log.retention.ms', '5')],
    'a negative timestamp limit': [config('message.timestamp.before.max.ms', '-1')],
    'a removed config': [config('message.format.version', '3.0')],
    'throttled replicas': [config('leader.replication.throttled.replicas', '0:1,1:1')],
    'all replicas throttled': [config('leader.replication.throttled.replicas', '*')],
    'invalid throttled replicas': [config('leader.replication.throttled.replicas', 'all')],
  };
  for (const [description, configs] of Object.entries(cases)) {
    await pair.compare(
      description,
      createTopics,
      7,
      createRequest([{ name: 'config', configs }], { validateOnly: true }),
    );
  }
}

async function addPartitions(pair: BrokerPair): Promise<void> {
  await pair.createTopics({ name: 'grow-a', partitions: 2 }, { name: 'grow-b', partitions: 2 });
  const compare = (description: string, topics: readonly Body[], more: Body = {}, version = 3) =>
    pair.compare(description, createPartitions, version, {
      topics: topics.map((topic) => ({ assignments: null, ...topic })),
      timeoutMs: TIMEOUT_MS,
      validateOnly: false,
      ...more,
    });
  const assignment = (...brokerIds: number[]) => ({ brokerIds });
  for (const version of [0, 1, 2, 3]) {
    await compare('fewer', [{ name: 'grow-a', count: 1 }], {}, version);
    await compare('the same number', [{ name: 'grow-a', count: 2 }], {}, version);
    await compare('validateOnly', [{ name: 'grow-a', count: 5 }], { validateOnly: true }, version);
  }
  await compare('0 partitions', [{ name: 'grow-a', count: 0 }]);
  await compare('a negative number', [{ name: 'grow-a', count: -1 }]);
  await compare('unknown topic', [{ name: 'grow-none', count: 3 }]);
  await compare('an invalid name', [{ name: 'a b', count: 3 }]);
  await compare('the same topic twice', [
    { name: 'grow-a', count: 3 },
    { name: 'grow-a', count: 3 },
  ]);
  await compare('the same topic twice and an unknown one', [
    { name: 'grow-a', count: 3 },
    { name: 'grow-a', count: 4 },
    { name: 'grow-none', count: 3 },
  ]);
  await compare('too few assignments', [{ name: 'grow-a', count: 4, assignments: [assignment(1)] }]);
  await compare('too many assignments', [{ name: 'grow-a', count: 3, assignments: [assignment(1), assignment(1)] }]);
  await compare('no assignments', [{ name: 'grow-a', count: 3, assignments: [] }]);
  await compare('an unknown broker', [{ name: 'grow-a', count: 3, assignments: [assignment(9)] }]);
  await compare('the same broker twice', [{ name: 'grow-a', count: 3, assignments: [assignment(1, 1)] }]);
  await compare('no broker', [{ name: 'grow-a', count: 3, assignments: [assignment()] }]);
  await compare('another replication factor', [{ name: 'grow-a', count: 3, assignments: [assignment(1, 2)] }]);
  await compare('no topics', []);
  await compare('with an assignment', [{ name: 'grow-a', count: 3, assignments: [assignment(1)] }]);
  await compare('one known, one unknown topic', [
    { name: 'grow-b', count: 4 },
    { name: 'grow-none', count: 4 },
  ]);
  await pair.waitForTopic('grow-a', 3);
  await pair.waitForTopic('grow-b', 4);
  await pair.compare('the new partitions', metadata, 12, { topics: [{ name: 'grow-a' }, { name: 'grow-b' }] });
}

async function deletion(pair: BrokerPair): Promise<void> {
  const names = [1, 2, 3, 4, 5].map((version) => `delete-v${version}`);
  const more = ['id', 'both', 'twice', 'name', 'other', 'pair'].map((kind) => `delete-${kind}`);
  await pair.createTopics(...[...names, ...more].map((name) => ({ name })));
  const idOf = (broker: BrokerClient, name: string): string => broker.topicIds.get(name)!;
  for (const version of [1, 2, 3, 4, 5]) {
    await pair.compare('by name', deleteTopics, version, { topicNames: [`delete-v${version}`], timeoutMs: TIMEOUT_MS });
    await waitUntilDeleted(pair, `delete-v${version}`);
    await pair.compare('a deleted topic', deleteTopics, version, {
      topicNames: [`delete-v${version}`],
      timeoutMs: TIMEOUT_MS,
    });
    await pair.compare('invalid names', deleteTopics, version, { topicNames: ['a b', ''], timeoutMs: TIMEOUT_MS });
    await pair.compare('the same topic twice', deleteTopics, version, {
      topicNames: ['delete-twice', 'delete-twice'],
      timeoutMs: TIMEOUT_MS,
    });
  }
  const compare = (description: string, topics: (broker: BrokerClient) => unknown) =>
    pair.compare(description, deleteTopics, 6, (broker) => ({ topics: topics(broker), timeoutMs: TIMEOUT_MS }));
  await compare('neither id nor name', () => [{ name: null }]);
  await compare('id and name', (broker) => [{ name: 'delete-both', topicId: idOf(broker, 'delete-both') }]);
  await compare('unknown id', () => [{ name: null, topicId: UNKNOWN_ID }]);
  await compare('unknown name', () => [{ name: 'delete-none' }]);
  await compare('the same id twice', (broker) => [
    { name: null, topicId: idOf(broker, 'delete-twice') },
    { name: null, topicId: idOf(broker, 'delete-twice') },
  ]);
  await compare('the same name twice', () => [{ name: 'delete-twice' }, { name: 'delete-twice' }]);
  await compare('the same unknown id twice', () => [
    { name: null, topicId: UNKNOWN_ID },
    { name: null, topicId: UNKNOWN_ID },
  ]);
  await compare('the same topic by id and by name', (broker) => [
    { name: null, topicId: idOf(broker, 'delete-pair') },
    { name: 'delete-pair' },
  ]);
  await compare('two without id and name', () => [{ name: null }, { name: null }]);
  await compare('no topics', () => []);
  await compare('by id', (broker) => [{ name: null, topicId: idOf(broker, 'delete-id') }]);
  await compare('by name, with an unknown one', () => [{ name: 'delete-name' }, { name: 'delete-none' }]);
  await waitUntilDeleted(pair, 'delete-id');
  await waitUntilDeleted(pair, 'delete-name');
  await pair.compare('the remaining topics', metadata, 12, { topics: null });
  await compare('the id of a deleted topic', (broker) => [{ name: null, topicId: idOf(broker, 'delete-id') }]);
}

async function waitUntilDeleted(pair: BrokerPair, name: string): Promise<void> {
  const body = { topics: [{ name }], allowAutoTopicCreation: false };
  await pair.waitUntil(metadata, 12, body, ({ topics }) => (topics as Body[])[0]!['errorCode'] !== 0);
}

export const topicScenarios: Scenarios = {
  'CreateTopics in every version': createEveryVersion,
  'CreateTopics with unusual names': unusualNames,
  'CreateTopics with invalid counts and assignments': invalidCounts,
  'CreateTopics with valid and invalid configs': unusualConfigs,
  CreatePartitions: addPartitions,
  'DeleteTopics by name and by id': deletion,
};
