/**
 * The error for a wrong argument names the argument and says what it must be. Programs in plain JavaScript depend on that,
 * because no compiler checks them.
 */
import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { Client, type EmbeddedBroker, SluiceError, startBroker } from 'sluice';

type Methods = Record<string, (...args: unknown[]) => unknown>;
type Mistakes = Record<string, readonly (readonly [args: readonly unknown[], message: string])[]>;

const topicPartition = { topic: 'orders', partition: 0 };
const wrongPartitions = [{ topic: 'orders', partition: 'a' }];
const PARTITION_ERROR = 'partitions[0].partition must be a whole number of at least 0, not "a"';
const SETTINGS = 'settings must be an object, not 5';

let broker: EmbeddedBroker;
let client: Client;

before(async () => {
  broker = await startBroker({ config: { 'num.partitions': 2 } });
  client = new Client({ brokers: broker.bootstrapServers });
});

after(async () => {
  await client.close();
  await broker.close();
});

function methodsOf(target: object): string[] {
  const prototype = Object.getPrototypeOf(target) as object;
  return Object.entries(Object.getOwnPropertyDescriptors(prototype))
    .filter(([name, { value }]) => name !== 'constructor' && typeof value === 'function' && value.length > 0)
    .map(([name]) => name);
}

async function assertMessages(target: object, mistakes: Mistakes): Promise<void> {
  assert.deepEqual(
    methodsOf(target).filter((name) => !Object.hasOwn(mistakes, name)),
    [],
    'methods with arguments that have no case in this test',
  );
  for (const [name, cases] of Object.entries(mistakes)) {
    for (const [args, message] of cases) {
      await assert.rejects(
        async () => (target as Methods)[name]!(...args),
        (error: unknown) => {
          assert.ok(error instanceof SluiceError, `${name}: ${String(error)}`);
          assert.equal(error.message, message, name);
          return true;
        },
      );
    }
  }
}

const NAMES = 'names must be a list, not "orders"';

test("the admin client's errors name the invalid argument", () =>
  assertMessages(client.admin(), {
    createTopics: [
      [[{ name: 'orders' }], 'topics must be a list, not an object'],
      [[[{ name: 'orders', partitions: '3' }]], 'topics[0].partitions must be a whole number of at least -1, not "3"'],
      [[[], 5], SETTINGS],
    ],
    createTopic: [[['orders'], 'topic must be an object with name, not "orders"']],
    deleteTopics: [[['orders'], NAMES]],
    deleteTopic: [[[undefined], 'name must be a string, not undefined']],
    createPartitions: [[[[{ name: 'orders' }]], 'topics[0].count must be a whole number of at least 0, not undefined']],
    listTopics: [[[{ signal: 'now' }], 'settings.signal must be an AbortSignal, not "now"']],
    describeTopics: [[['orders'], NAMES]],
    describeConfigs: [
      [
        [[{ type: 'topics', name: 'orders' }]],
        'resources[0].type must be one of "topic", "broker", "broker-logger", "client-metrics", "group", not "topics"',
      ],
    ],
    alterConfigs: [
      [
        [[{ type: 'topic', name: 'orders', set: { 'retention.ms': 5 } }]],
        'changes[0].set["retention.ms"] must be a string, not 5',
      ],
    ],
    listConfigResources: [[['topic'], 'types must be a list, not "topic"']],
    describeCluster: [[[5], SETTINGS]],
    describeVersions: [[[5], SETTINGS]],
    describeLogDirectories: [[[{ brokers: 0 }], 'settings.brokers must be a list, not 0']],
    moveReplicas: [[[[{ ...topicPartition, broker: 0 }]], 'moves[0].path must be a string, not undefined']],
    reassignPartitions: [
      [[[{ ...topicPartition, replicas: 1 }]], 'partitions[0].replicas must be a list of broker ids or null, not 1'],
    ],
    ongoingReassignments: [[[wrongPartitions], PARTITION_ERROR]],
    electLeaders: [
      [['best'], 'kind must be one of "preferred", "unclean", not "best"'],
      [['preferred', wrongPartitions], PARTITION_ERROR],
    ],
    describeTieredStorage: [[[5], SETTINGS]],
    createQueue: [[[5], 'name must be a string, not 5']],
    describeQueue: [[[5], 'id must be a string, not 5']],
    listDeadLetters: [[['emails', 5], SETTINGS]],
    resetShareGroupOffsets: [[['emails', 0], 'offsets must be a list, not 0']],
    deleteShareGroupOffsets: [[['emails', 'orders'], 'topics must be a list, not "orders"']],
    redriveDeadLetters: [[['emails'], 'request must be an object with group, not "emails"']],
    describeFeatures: [[[5], SETTINGS]],
    updateFeatures: [[[{}], 'updates must be a list, not an object']],
    describeQuotas: [[[{ user: 5 }], 'entity.user must be a string, not 5']],
    alterQuotas: [
      [
        [[{ entity: { user: 'alice' }, set: { producer_byte_rate: '1MB' } }]],
        'changes[0].set["producer_byte_rate"] must be a number of at least 0, not "1MB"',
      ],
    ],
    createDelegationToken: [
      [[{ maxLifetimeMs: 'long' }], 'token.maxLifetimeMs must be a whole number of at least 0, not "long"'],
    ],
    listDelegationTokens: [[[['User:alice'], 5], SETTINGS]],
    renewDelegationToken: [[[5], 'hmac must be a string, not 5']],
    expireDelegationToken: [[['hmac', '1d'], 'periodMs must be a whole number of at least 0, not "1d"']],
    describeAcls: [[[{ principal: 5 }], 'filter.principal must be a string, not 5']],
    createAcls: [[[{}], 'acls must be a list, not an object']],
    deleteAcls: [[[[{ host: 5 }]], 'filters[0].host must be a string, not 5']],
    listUsers: [[[5], SETTINGS]],
    createUsers: [[[[{ name: 'alice', password: 5 }]], 'users[0].password must be a string, not 5']],
    deleteUsers: [[[['alice']], 'users[0] must be an object with name, not "alice"']],
    unregisterBroker: [[['0'], 'id must be a whole number of at least 0, not "0"']],
    listGroups: [[[{ states: 'Stable' }], 'settings.states must be a list, not "Stable"']],
    describeGroup: [[[['billing']], 'id must be a string, not a list']],
    deleteGroups: [[['billing'], 'ids must be a list, not "billing"']],
    deleteGroupOffsets: [[['billing', wrongPartitions], PARTITION_ERROR]],
    listOffsets: [
      [
        [[{ ...topicPartition, at: 'end' }]],
        'requests[0].at must be "earliest", "latest", "max-timestamp" or a timestamp, not "end"',
      ],
    ],
    deleteRecords: [[[[{ ...topicPartition, before: 'end' }]], 'requests[0].before must be an offset, not "end"']],
    describeProducers: [[[wrongPartitions], PARTITION_ERROR]],
    offsetsForLeaderEpochs: [
      [[[topicPartition]], 'partitions[0].leaderEpoch must be a whole number of at least 0, not undefined'],
    ],
    groupOffsets: [[[5], 'id must be a string, not 5']],
    commitGroupOffsets: [
      [['billing', [{ ...topicPartition, offset: -1n }]], 'offsets[0].offset must be an offset, not -1'],
    ],
    groupLag: [[[5], 'group must be the id or the description of a group, not 5']],
    planMirror: [[[5], 'mirror must be an object with name, from, not 5']],
    createMirror: [[[5], 'mirror must be an object with name, from, not 5']],
    listMirrors: [[[5], 'settings must be an object, not 5']],
    describeMirror: [[[5], 'name must be a string, not 5']],
    alterMirror: [[[5], 'name must be a string, not 5']],
    pauseMirror: [[[5], 'name must be a string, not 5']],
    resumeMirror: [[[5], 'name must be a string, not 5']],
    verifyMirror: [[[5], 'name must be a string, not 5']],
    promoteMirror: [[[5], 'name must be a string, not 5']],
    failOverMirror: [[[5], 'name must be a string, not 5']],
    deleteMirror: [[[5], 'name must be a string, not 5']],
  }));

test("the consumer's errors name the invalid argument", () =>
  assertMessages(client.consumer({ groupId: 'billing' }), {
    subscribe: [[[5], 'topics must be a topic, a list of topics or a regular expression, not 5']],
    assign: [[[wrongPartitions], PARTITION_ERROR]],
    seek: [
      [['orders', 5], 'partition must be an object with topic, partition, not "orders"'],
      [[topicPartition, [5]], 'offset must be an offset, not a list'],
    ],
    seekToBeginning: [[[wrongPartitions], PARTITION_ERROR]],
    seekToEnd: [[[wrongPartitions], PARTITION_ERROR]],
    seekToTimestamp: [[['now'], 'timestamp must be a whole number of at least 0, not "now"']],
    pause: [[[wrongPartitions], PARTITION_ERROR]],
    resume: [[[wrongPartitions], PARTITION_ERROR]],
    position: [[[0], 'partition must be an object with topic, partition, not 0']],
    lag: [[[0], 'partition must be an object with topic, partition, not 0']],
    commit: [[[[{ ...topicPartition, offset: 'next' }]], 'points[0].offset must be an offset, not "next"']],
    committed: [[[wrongPartitions], PARTITION_ERROR]],
    withSpan: [[[5], 'run must be a function, not 5']],
    run: [
      [[5], 'handler must be a function, not 5'],
      [
        [() => undefined, { retries: 'a' }],
        'options.retries must be a whole number of at least 0, or Infinity, not "a"',
      ],
    ],
    runBatches: [
      [[5], 'handler must be a function, not 5'],
      [[() => undefined, { maxRecords: 'a' }], 'options.maxRecords must be a whole number of at least 1, not "a"'],
    ],
    health: [[[{ stuckAfterMs: 'a' }], 'options.stuckAfterMs must be a number of at least 0, not "a"']],
    close: [[[{ leave: 'yes' }], 'options.leave must be true or false, not "yes"']],
  }));

test("the producer's errors name the invalid argument", () => {
  const record = { topic: 'orders', value: 'a' };
  const unsendable = (reason: string): string => `a record cannot be sent: ${reason}`;
  return assertMessages(client.producer(), {
    send: [
      [['orders'], 'record must be an object, not "orders"'],
      [[record, 5], SETTINGS],
      [[{ ...record, partition: '1' }], unsendable('its partition is "1", not a whole number')],
      [[{ ...record, timestamp: '2026' }], unsendable('its timestamp is "2026", not a number of milliseconds')],
      [[{ ...record, headers: 'a' }], 'headers must be an object or a list, not "a"'],
      [[{ ...record, headers: { a: 1 } }], unsendable('the header value is 1, not a string or bytes')],
    ],
    sendAll: [[[5], 'records must be a list, not 5']],
    write: [[[record, 'done'], 'callback must be a function, not "done"']],
    process: [[[{}, 5], 'handle must be a function, not 5']],
    transaction: [[[record], 'run must be a function, not an object']],
    close: [[[{ timeoutMs: 'a' }], 'options.timeoutMs must be a number of at least 0, not "a"']],
  });
});

test('passing null for an optional argument is the same as omitting it', async () => {
  const admin = client.admin() as unknown as Methods;
  const created = await admin['createTopic']!({ name: 'nulls', partitions: 3, assignments: null }, { signal: null });
  assert.equal((created as { readonly partitions: number }).partitions, 3);
  await admin['describeLogDirectories']!({ brokers: null, topics: null, signal: null });
  const producer = client.producer() as unknown as Methods;
  await producer['send']!({ topic: 'nulls', value: 'a', partition: null, headers: null }, { signal: null });
  assert.equal(producer['write']!({ topic: 'nulls', value: 'a' }, null), true);
  await producer['flush']!();
});

test('if a partitioner returns an invalid partition, only that record fails', async () => {
  const partitioner = (_: unknown, key: Uint8Array | null) => (key === null ? 1 : ('1' as unknown as number));
  const producer = client.producer({ partitioner });
  const [wrong, right] = await Promise.allSettled([
    producer.send({ topic: 'shared', key: 'a', value: 'a' }),
    producer.send({ topic: 'shared', value: 'b' }),
  ]);
  assert.equal(wrong.status === 'rejected' && wrong.reason.code, 'PARTITIONER_FAILED');
  assert.equal(right.status === 'fulfilled' && right.value.partition, 1);
});
