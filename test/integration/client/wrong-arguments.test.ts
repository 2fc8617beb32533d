/**
 * Passes wrong values to every public function, as a program in plain JavaScript can. The function must work or fail with
 * a `SluiceError` (or an error of kafkajs), never with a TypeError from inside it.
 */
import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { avro, Client, type EmbeddedBroker, json, SluiceError, startBroker, string } from 'sluice';
import { Kafka, KafkaJSError, logLevel } from 'sluice/kafkajs';

const WRONG: readonly unknown[] = [
  undefined,
  null,
  true,
  7,
  -1,
  1.5,
  Number.NaN,
  3n,
  '',
  'nonsense',
  '0',
  Symbol('wrong'),
  () => undefined,

  {},
  [],
  [undefined],
  [null],
  [7],
  ['nonsense'],
  [{}],
  [[]],
  { topic: 7 },
  { signal: 'never' },
  new Map(),
  new Date(0),
];
const topicPartition = { topic: 'orders', partition: 0 };

type Call = (...values: never[]) => unknown;

let broker: EmbeddedBroker;
let client: Client;

before(async () => {
  broker = await startBroker({ config: { 'group.initial.rebalance.delay.ms': 0, 'num.partitions': 1 } });
  client = new Client({ brokers: broker.bootstrapServers, operationTimeoutMs: 1000, retryBackoffMs: 10 });
  await client.producer().send({ topic: 'orders', value: 'first' });
});
after(async () => {
  await client?.close();
  await broker?.close();
});

/** Calls the function with each argument replaced by each wrong value. Returns the errors that are defects. */
async function misuse(name: string, call: Call, right: readonly unknown[]): Promise<string[]> {
  const defects: string[] = [];
  for (const position of right.keys()) {
    for (const value of WRONG) {
      try {
        await call(...(right.with(position, value) as never[]));
      } catch (error) {
        if (error instanceof SluiceError && error.code !== 'UNEXPECTED') continue;
        if (error instanceof KafkaJSError && !(error.cause instanceof TypeError)) continue;
        const shown = typeof value === 'object' ? JSON.stringify(value) : String(value);
        defects.push(`${name}, argument ${position + 1}: ${shown}: ${error}`);
      }
    }
  }
  return defects;
}

test('every admin method rejects invalid arguments', async () => {
  const admin = client.admin();
  const settings = {};
  const pattern = { resourceType: 'topic', resourceName: 'orders', patternType: 'literal' };
  const acl = { ...pattern, principal: 'User:alice', host: '*', operation: 'read', permission: 'allow' };
  const arguments_: { readonly [Name in keyof typeof admin]: readonly unknown[] } = {
    createTopics: [[{ name: 'new' }], settings],
    createTopic: [{ name: 'newer' }, settings],
    deleteTopics: [['none'], settings],
    deleteTopic: ['none', settings],
    createPartitions: [[{ name: 'new', count: 2 }], settings],
    listTopics: [settings],
    describeTopics: [['orders'], settings],
    describeConfigs: [[{ type: 'topic', name: 'orders' }], settings],
    alterConfigs: [[{ type: 'topic', name: 'orders', set: { 'retention.ms': '1000' } }], settings],
    listConfigResources: [['topic'], settings],
    describeCluster: [settings],
    describeVersions: [settings],
    createDelegationToken: [{ owner: 'User:alice' }, settings],
    listDelegationTokens: [['User:alice'], settings],
    renewDelegationToken: ['AAAA', 1000, settings],
    expireDelegationToken: ['AAAA', 1000, settings],
    describeLogDirectories: [settings],
    moveReplicas: [[{ ...topicPartition, broker: 0, path: '/nowhere' }], settings],
    reassignPartitions: [[{ ...topicPartition, replicas: null }], settings],
    ongoingReassignments: [[topicPartition], settings],
    electLeaders: ['preferred', [topicPartition], settings],
    describeQuotas: [{ user: 'alice' }, settings],
    alterQuotas: [[{ entity: { user: 'alice' }, set: { producer_byte_rate: 1000 } }], settings],
    describeFeatures: [settings],
    updateFeatures: [[{ name: 'none', level: 1, change: 'upgrade' }], settings],
    unregisterBroker: [99, settings],
    listGroups: [settings],
    describeGroup: ['billing', settings],
    deleteGroups: [['none'], settings],
    deleteGroupOffsets: ['billing', [topicPartition], settings],
    listOffsets: [[{ ...topicPartition, at: 'latest' }], settings],
    deleteRecords: [[{ ...topicPartition, before: 0n }], settings],
    describeProducers: [[topicPartition], settings],
    offsetsForLeaderEpochs: [[{ ...topicPartition, leaderEpoch: 0 }], settings],
    groupOffsets: ['billing', settings],
    commitGroupOffsets: ['billing', [{ ...topicPartition, offset: 0n }], settings],
    groupLag: ['billing', settings],
    describeTieredStorage: [settings],
    createQueue: ['billing', { attempts: 3 }],
    describeQueue: ['billing', settings],
    listDeadLetters: ['billing', settings],
    resetShareGroupOffsets: ['billing', [{ ...topicPartition, offset: 0n }], settings],
    deleteShareGroupOffsets: ['billing', ['orders'], settings],
    redriveDeadLetters: [{ group: 'billing' }],
    describeAcls: [{ principal: 'User:alice' }, settings],
    createAcls: [[acl], settings],
    deleteAcls: [[{ principal: 'User:alice' }], settings],
    planMirror: [{ name: 'own', from: broker.bootstrapServers }, settings],
    createMirror: [{ name: 'own', from: broker.bootstrapServers }, settings],
    listMirrors: [settings],
    alterMirror: ['none', { maxBytesPerSecond: 1 }, settings],
    describeMirror: ['none', settings],
    pauseMirror: ['none', settings],
    resumeMirror: ['none', settings],
    verifyMirror: ['none', settings],
    promoteMirror: ['none', settings],
    failOverMirror: ['none', settings],
    deleteMirror: ['none', settings],
    listUsers: [settings],
    createUsers: [[{ name: 'alice', password: 'x' }], settings],
    deleteUsers: [[{ name: 'alice' }], settings],
  };
  const defects: string[] = [];
  for (const [name, right] of Object.entries(arguments_)) {
    const method = admin[name as keyof typeof admin] as Call;
    defects.push(...(await misuse(name, method.bind(admin), right)));
  }
  assert.deepEqual(defects, []);
});

test('every producer method rejects invalid arguments', async () => {
  const producer = client.producer({ lingerMs: 0 });
  const record = { topic: 'orders', value: 'x' };
  const send = producer.send.bind(producer) as Call;
  const defects = [
    ...(await misuse('send', send, [record, {}])),
    ...(await misuse('sendAll', producer.sendAll.bind(producer) as Call, [[record], {}])),
    ...(await misuse('write', producer.write.bind(producer) as Call, [record, () => undefined])),
  ];
  for (const field of ['topic', 'partition', 'key', 'value', 'headers', 'timestamp']) {
    const sendWith = (value: unknown) => send(...([{ ...record, [field]: value }] as never[]));
    defects.push(...(await misuse(`the record's ${field}`, sendWith as Call, [undefined])));
  }
  await producer.flush().catch(() => undefined);
  assert.deepEqual(defects, []);
});

test('every consumer method rejects invalid arguments', async () => {
  const consumer = client.consumer({ groupId: 'wrong' });
  consumer.assign([topicPartition]);
  const methods: Partial<Record<keyof typeof consumer, readonly unknown[]>> = {
    seek: [topicPartition, 0n],
    seekToBeginning: [[topicPartition]],
    seekToEnd: [[topicPartition]],
    seekToTimestamp: [0, [topicPartition]],
    pause: [[topicPartition]],
    resume: [[topicPartition]],
    position: [topicPartition],
    lag: [topicPartition],
    commit: [[{ ...topicPartition, offset: 0n }]],
    committed: [[topicPartition]],
    assign: [[topicPartition]],
    subscribe: ['orders'],
  };
  const defects: string[] = [];
  for (const [name, right] of Object.entries(methods)) {
    const method = consumer[name as keyof typeof consumer] as unknown as Call;
    defects.push(...(await misuse(name, method.bind(consumer), right)));
  }
  defects.push(...(await misuse('close', consumer.close.bind(consumer) as Call, [{}])));
  assert.deepEqual(defects, []);
});

test('every option rejects invalid values', async () => {
  const defects: string[] = [];
  const make = (options: object) => new Client({ brokers: 'localhost', ...options }).close();
  for (const name of ['brokers', 'clientId', 'connectTimeoutMs', 'requestTimeoutMs', 'metadataMaxAgeMs', 'tls']) {
    defects.push(...(await misuse(name, ((value: unknown) => make({ [name]: value })) as Call, [undefined])));
  }
  defects.push(...(await misuse('Client', ((options: never) => new Client(options).close()) as Call, [{}])));
  const parts = { producer: ['key', 'value', 'acks', 'compression', 'partitioner', 'lingerMs', 'idempotent'] as const };
  for (const name of parts.producer) {
    const producer = (value: never): unknown => client.producer({ [name]: value }).close();
    defects.push(...(await misuse(`producer's ${name}`, producer as Call, [undefined])));
  }
  for (const name of [
    'key',
    'value',
    'topics',
    'groupId',
    'assignors',
    'offsetReset',
    'onAssigned',
    'signal',
    'rack',
  ]) {
    const consumer = (value: never): unknown => client.consumer({ groupId: 'g', [name]: value }).close();
    defects.push(...(await misuse(`consumer's ${name}`, consumer as Call, [undefined])));
  }
  defects.push(...(await misuse('producer', client.producer.bind(client) as Call, [{}])));
  defects.push(...(await misuse('consumer', client.consumer.bind(client) as Call, [{}])));
  defects.push(...(await misuse('json', json as Call, [(content: unknown) => content])));
  const references = [{ name: 'a', subject: 'a', version: 1 }];
  const registry = { url: 'http://localhost', auth: { token: 'a' } };
  defects.push(...(await misuse('avro', avro as Call, [{ schema: '"int"', references, registry }])));
  assert.deepEqual(defects, []);
});

test('startBroker rejects invalid options before it starts anything', async () => {
  await assert.rejects(startBroker({ dataDirectory: '/tmp' } as never), { code: 'INVALID_OPTION' });
  await assert.rejects(startBroker({ datadir: '/tmp' } as never), { message: /did you mean dataDir\?$/ });
  const wrong = { port: '9092', host: 7, dataDir: 7, config: 'num.partitions=3', logLevel: 'loud' };
  for (const [name, value] of Object.entries(wrong)) {
    const message = new RegExp(`^${name} must be .*, not `);
    await assert.rejects(startBroker({ [name]: value }), { code: 'INVALID_OPTION', message });
  }
  await assert.rejects(startBroker('localhost:9092' as never), { code: 'INVALID_ARGUMENT' });
});

test('an error names the argument, the expected value and the actual value', async () => {
  const admin = client.admin();
  await assert.rejects(admin.createTopics([{ name: 'a', partitions: '3' as never }]), {
    code: 'INVALID_ARGUMENT',
    message: 'topics[0].partitions must be a whole number of at least -1, not "3"',
  });
  await assert.rejects(admin.describeGroup(undefined as never), { message: 'id must be a string, not undefined' });
  assert.throws(() => client.producer({ value: 'json' as never }), {
    code: 'INVALID_OPTION',
    message: 'value must be an object with serialize, not "json"',
  });
});

test('groupLag accepts a group id or a group description', async () => {
  await client.admin().commitGroupOffsets('lagging', [{ ...topicPartition, offset: 0n }]);
  const lag = await client.admin().groupLag('lagging');
  assert.deepEqual(lag, await client.admin().groupLag(await client.admin().describeGroup('lagging')));
  assert.equal(lag[0]?.current, 0n);
  await assert.rejects(client.admin().groupLag('unknown'), { code: 'GROUP_ID_NOT_FOUND' });
  assert.equal(string.deserialize(Buffer.from('x'), { topic: 'orders', part: 'key' }), 'x');
});

test('the sluice/kafkajs classes reject invalid arguments', async () => {
  const kafka = new Kafka({
    brokers: [broker.bootstrapServers],
    retry: { retries: 1, initialRetryTime: 10 },
    logLevel: logLevel.NOTHING,
  });
  const { topic, partition } = topicPartition;
  const admin = kafka.admin();
  const producer = kafka.producer();
  const consumer = kafka.consumer({ groupId: 'kafkajs' });
  await Promise.all([admin.connect(), producer.connect(), consumer.connect()]);
  await consumer.subscribe({ topics: [topic] });
  await consumer.run({ eachMessage: async () => undefined });
  const offsets = { groupId: 'none', topic, partitions: [{ partition, offset: '0' }] };
  const calls: readonly (readonly [name: string, call: Call, right: readonly unknown[]])[] = [
    ['createTopics', admin.createTopics, [{ topics: [{ topic: 'fresh' }] }]],
    ['deleteTopics', admin.deleteTopics, [{ topics: ['none'] }]],
    ['createPartitions', admin.createPartitions, [{ topicPartitions: [{ topic, count: 1 }] }]],
    ['fetchTopicMetadata', admin.fetchTopicMetadata, [{ topics: [topic] }]],
    ['fetchTopicOffsets', admin.fetchTopicOffsets, [topic]],
    ['fetchTopicOffsetsByTimestamp', admin.fetchTopicOffsetsByTimestamp, [topic, 0]],
    ['fetchOffsets', admin.fetchOffsets, [{ groupId: 'none' }]],
    ['setOffsets', admin.setOffsets, [offsets]],
    ['resetOffsets', admin.resetOffsets, [{ groupId: 'none', topic }]],
    ['deleteTopicRecords', admin.deleteTopicRecords, [offsets]],
    ['describeConfigs', admin.describeConfigs, [{ resources: [{ type: 2, name: topic }] }]],
    ['alterConfigs', admin.alterConfigs, [{ resources: [{ type: 2, name: topic, configEntries: [] }] }]],
    ['describeGroups', admin.describeGroups, [['none']]],
    ['deleteGroups', admin.deleteGroups, [['none']]],
    ['alterPartitionReassignments', admin.alterPartitionReassignments, [{ topics: [] }]],
    ['listPartitionReassignments', admin.listPartitionReassignments, [{ topics: [] }]],
    ['send', producer.send, [{ topic, messages: [{ value: 'x' }] }]],
    ['sendBatch', producer.sendBatch, [{ topicMessages: [] }]],
    ['commitOffsets', consumer.commitOffsets, [[{ topic, partition, offset: '0' }]]],
    ['seek', consumer.seek, [{ topic, partition, offset: '0' }]],
    ['pause', consumer.pause, [[{ topic }]]],
    ['resume', consumer.resume, [[{ topic }]]],
    ['subscribe', consumer.subscribe, [{ topics: [topic] }]],
    ['producer', kafka.producer, [{}]],
    ['consumer', kafka.consumer, [{ groupId: 'other' }]],
    ['Kafka', ((config: never) => new Kafka(config)) as Call, [{ brokers: ['localhost'] }]],
  ];
  const defects: string[] = [];
  for (const [name, call, right] of calls) {
    const owner = name in admin ? admin : name in producer ? producer : name in consumer ? consumer : kafka;
    defects.push(...(await misuse(name, call.bind(owner) as Call, right)));
  }
  await Promise.all([admin.disconnect(), producer.disconnect(), consumer.disconnect()]);
  assert.deepEqual(defects, []);
});
