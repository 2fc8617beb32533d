/**
 * Compares the declared effects of all options with running brokers: whether they read the option at all, and whether
 * they use a value that is changed at run time. Clients use every feature of a cluster of two brokers, and the test
 * records which options the brokers read, and with which values.
 */
import assert from 'node:assert/strict';
import { mkdirSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, it } from 'node:test';
import { Client } from '../../../src/client/public/client.ts';
import { systemClock } from '../../../src/common/base/clock.ts';
import { until } from '../../../src/common/base/until.test-support.ts';
import { ZERO_UUID } from '../../../src/common/base/uuid.ts';
import { alterShareGroupOffsets } from '../../../src/common/protocol/apis/alter-share-group-offsets.ts';
import { getTelemetrySubscriptions } from '../../../src/common/protocol/apis/get-telemetry-subscriptions.ts';
import { listOffsets } from '../../../src/common/protocol/apis/list-offsets.ts';
import { shareAcknowledge } from '../../../src/common/protocol/apis/share-acknowledge.ts';
import { shareFetch } from '../../../src/common/protocol/apis/share-fetch.ts';
import { shareGroupHeartbeat } from '../../../src/common/protocol/apis/share-group-heartbeat.ts';
import { streamsGroupHeartbeat } from '../../../src/common/protocol/apis/streams-group-heartbeat.ts';
import { ErrorCode } from '../../../src/common/protocol/error-codes.ts';
import { type BrokerOptionName, brokerOptionNames, brokerOptions } from '../../../src/server/config/broker-options.ts';
import { groupOptions } from '../../../src/server/config/group-config.ts';
import { type Option, parseValue } from '../../../src/server/config/option.ts';
import { httpOptions } from '../../../src/server/config/options/http.ts';
import { saslOptions } from '../../../src/server/config/options/sasl.ts';
import { schemaRegistryOptions } from '../../../src/server/config/options/schema-registry.ts';
import { AIVEN_S3 } from '../../../src/server/config/options/tiered-storage.ts';
import { tlsOptions } from '../../../src/server/config/options/tls.ts';
import { otherValue } from '../../../src/server/config/other-value.test-support.ts';
import { topicSynonyms } from '../../../src/server/config/topic-options.ts';
import {
  streamsJoin,
  wordCountTopology,
} from '../../../src/server/coordinator/group/modern/streams/requests.test-support.ts';
import { SimulatedBucket } from '../../../src/server/object-store/simulated-object-store.test-support.ts';
import { makeTemporaryDirectory } from '../../../src/server/system/files/temporary-directory.ts';
import { TestAuthority } from '../../harness/security/certificates.ts';
import { IdentityProvider } from '../../harness/security/identity-provider.ts';
import { type InProcessNode, startTestBroker } from '../../harness/sluice/test-broker.ts';

/** The values, as JSON, with which the brokers have read each option. */
const reads = new Map<BrokerOptionName, Set<string>>();
const brokers: InProcessNode[] = [];
const bucket = new SimulatedBucket(systemClock);
let home = '';
let client: Client;

const TOPIC = 'watched';
const REJECT = 3;
const TIERED = { 'remote.storage.enable': 'true', 'cleanup.policy': 'delete' };
const THROTTLED = { 'leader.replication.throttled.replicas': '*', 'follower.replication.throttled.replicas': '*' };

/** Short intervals, so that periodic tasks soon read their options. */
const SHORT_INTERVALS = {
  'log.cleaner.backoff.ms': '20',
  'producer.id.expiration.check.interval.ms': '20',
  'log.retention.check.interval.ms': '20',
  'replica.fetch.wait.max.ms': '20',
  'offsets.topic.num.partitions': '1',
  'transaction.state.log.num.partitions': '1',
  'share.coordinator.state.topic.num.partitions': '1',
  'share.coordinator.state.topic.prune.interval.ms': '100',
  'transaction.remove.expired.transaction.cleanup.interval.ms': '20',
  'group.initial.rebalance.delay.ms': '0',
  'leader.imbalance.check.interval.seconds': '1',
  'unclean.leader.election.interval.ms': '20',
  'remote.log.manager.task.interval.ms': '20',
  'remote.log.manager.task.retry.backoff.ms': '1',
  'rlmm.config.remote.log.metadata.topic.num.partitions': '1',
};

async function start(id: number, config: Readonly<Record<string, string>>): Promise<void> {
  const directories = ['a', 'b'].map((name) => join(home, `${id}-${name}`));
  for (const path of directories) mkdirSync(path);
  brokers.push(
    await startTestBroker({
      dataDirectory: directories.join(','),
      // The default replication factor is read only if it is set.
      config: { ...SHORT_INTERVALS, 'default.replication.factor': '1', 'node.id': String(id), ...config },
      openObjectStore: () => bucket.open(),
      onRead: (name, value) => {
        const values = reads.get(name) ?? new Set();
        reads.set(name, values.add(JSON.stringify(value)));
      },
    }),
  );
}

before(async () => {
  home = makeTemporaryDirectory('sluice-options');
  await start(1, { 'sluice.remote.storage.url': bucket.location });
  const aiven = {
    'remote.log.storage.system.enable': 'true',
    'rsm.config.storage.backend.class': AIVEN_S3,
    'rsm.config.storage.s3.bucket.name': 'simulated',
  };
  await start(2, {
    ...aiven,
    'process.roles': 'broker',
    'controller.quorum.voters': `1@127.0.0.1:${brokers[0]!.port}`,
  });
  client = new Client({ brokers: `127.0.0.1:${brokers[0]!.port}` });
  await client.admin().createTopic({ name: TOPIC, partitions: 2, replicationFactor: 2, configs: THROTTLED });
  await client.admin().createTopic({ name: 'tiered', replicationFactor: 2, configs: TIERED });
  const attachment = { url: 's3://other', topic: 'old', topicId: ZERO_UUID, partitions: [[0, 0, 0]] };
  await client.admin().createTopic({ name: 'attached', configs: { 'sluice.attachment': JSON.stringify(attachment) } });
  // A broker loads the code of mirrors at the first request for one.
  await assert.rejects(client.admin().describeMirror('none'), { code: 'RESOURCE_NOT_FOUND' });
});

async function closeAll(): Promise<void> {
  await client.close();
  for (const broker of brokers.splice(0).toReversed()) await broker.close();
}

after(async () => {
  await closeAll();
  rmSync(home, { recursive: true, force: true });
});

let rounds = 0;

/** Uses every feature whose code reads an option. */
async function useCluster(): Promise<void> {
  const round = ++rounds;
  const admin = client.admin();
  await writeAndRead(round);
  await Promise.all([useShareAndStreamsGroups(round), useTier(round)]);
  await admin.describeTopics([TOPIC]);
  const connection = brokers[0]!.connect();
  await connection.send(getTelemetrySubscriptions, 0, { clientInstanceId: ZERO_UUID });
  connection.close();
  await admin.createTopic({ name: `standard-${round}` });
  await admin.deleteTopic(`standard-${round}`);
  const timeouts = { 'consumer.session.timeout.ms': '50000', 'consumer.heartbeat.interval.ms': '6000' };
  const group = { type: 'group', name: `group-${round}` } as const;
  await admin.alterConfigs([{ ...group, set: { ...timeouts, 'consumer.assignment.interval.ms': '1500' } }]);
  await admin.moveReplicas(
    [0, 1].map((partition) => ({
      broker: 1,
      topic: TOPIC,
      partition,
      path: join(home, (partition + round) % 2 === 0 ? '1-a' : '1-b'),
    })),
  );
  // Each broker is the leader of one partition and a new follower, which is not in sync yet, of the other.
  const topic = `spread-${round}`;
  await admin.createTopic({ name: topic, assignments: [[1], [2]], configs: THROTTLED });
  const producer = client.producer();
  for (const partition of [0, 1]) await producer.send({ topic, partition, key: 'key', value: 'record' });
  await producer.close();
  await admin.reassignPartitions([
    { topic, partition: 0, replicas: [1, 2] },
    { topic, partition: 1, replicas: [2, 1] },
  ]);
}

/** A record goes to a store that refuses the first attempt. It is read and searched there. */
async function useTier(round: number): Promise<void> {
  const topic = `tiered-${round}`;
  const admin = client.admin();
  bucket.before = (operation, key) => {
    if (operation !== 'put' || !key.endsWith('.log')) return;
    bucket.before = undefined;
    throw new Error('refused');
  };
  const configs = { ...TIERED, 'local.retention.ms': '1', 'remote.copy.lag.ms': '0' };
  await admin.createTopic({ name: topic, assignments: [[1]], configs });
  await using producer = client.producer();
  await producer.send({ topic, value: 'old' });
  await until(
    async () => (await admin.describeTieredStorage({ topics: [topic] })).partitions[0]?.localStartOffset === 1n,
  );
  await using consumer = client.consumer({ until: 'end' });
  consumer.assign([{ topic, partition: 0 }]);
  for await (const _ of consumer.batches()) break;
  const connection = brokers[0]!.connect();
  const topics = [{ name: topic, partitions: [{ partitionIndex: 0, timestamp: 1 }] }];
  await connection.request(listOffsets, 7, { replicaId: -1, topics });
  connection.close();
}

async function writeAndRead(round: number): Promise<void> {
  const producer = client.producer({ transactionalId: 'watched' });
  await producer.transaction(({ send }) => send({ topic: TOPIC, key: 'key', value: `${round}` }));
  await producer.close();
  const consumer = client.consumer({
    groupId: `group-${round}`,
    groupProtocol: round % 2 === 0 ? 'classic' : 'consumer',
    offsetReset: 'earliest',
    rack: 'here',
    topics: [TOPIC],
  });
  for await (const _ of consumer.batches()) break;
  await consumer.close();
}

/** Members join groups with configs of their own, and a record is rejected whose dead letter has no topic yet. */
async function useShareAndStreamsGroups(round: number): Promise<void> {
  const groupId = `jobs-${round}`;
  const admin = client.admin();
  await admin.createTopic({ name: groupId, assignments: [[1]] });
  const producer = client.producer();
  await producer.send({ topic: groupId, key: 'key', value: 'job' });
  await producer.close();
  // The limits of the broker are read only for a group that has a value.
  const set = Object.fromEntries(
    Object.entries(groupOptions).map(([name, { synonym }]) => [name, brokerOptions[synonym].default!]),
  );
  await admin.alterConfigs([
    { type: 'group', name: `limited-${round}`, set },
    { type: 'group', name: groupId, set: { 'errors.deadletterqueue.topic.name': `dlq.${groupId}` } },
  ]);
  const connections = brokers.slice(0, 2).map((broker) => broker.connect());
  const offsets = [{ topicName: groupId, partitions: [{ partitionIndex: 0, startOffset: 0 }] }];
  const member = { groupId, memberId: 'member' };
  let topicId: unknown;
  // One of the brokers is the coordinator.
  for (const connection of connections) {
    await until(async () => {
      const { errorCode, responses } = await connection.request(alterShareGroupOffsets, 0, {
        groupId,
        topics: offsets,
      });
      topicId = (responses as { topicId: string }[])[0]?.topicId ?? topicId;
      return errorCode !== ErrorCode.NONE || topicId !== ZERO_UUID;
    });
    await connection.request(shareGroupHeartbeat, 1, { ...member, memberEpoch: 0, subscribedTopicNames: [groupId] });
    const application = `application-${round}`;
    await connection.request(
      streamsGroupHeartbeat,
      0,
      streamsJoin({ groupId: application, topology: wordCountTopology(application, 'none') }),
    );
  }
  const topicsWith = (...acknowledgementBatches: object[]) => [
    { topicId, partitions: [{ partitionIndex: 0, acknowledgementBatches }] },
  ];
  const limits = { maxWaitMs: 10_000, minBytes: 1, maxRecords: 1, batchSize: 1 };
  await connections[0]!.request(shareFetch, 2, { ...member, ...limits, shareSessionEpoch: 0, topics: topicsWith() });
  const rejection = { firstOffset: 0, lastOffset: 0, acknowledgeTypes: [REJECT] };
  await connections[0]!.request(shareAcknowledge, 2, {
    ...member,
    shareSessionEpoch: 1,
    topics: topicsWith(rejection),
  });
  for (const connection of connections) connection.close();
}

/** Two brokers whose connections use TLS, SASL and ACLs, also between each other. */
async function useSecuredCluster(): Promise<void> {
  const authority = new TestAuthority(home);
  authority.certify('broker');
  await using provider = await IdentityProvider.start();
  const module = 'org.apache.kafka.common.security.plain.PlainLoginModule';
  const config = {
    listeners: 'CLIENTS://localhost:0,CERTIFIED://localhost:0',
    'listener.security.protocol.map': 'CLIENTS:SASL_SSL,CERTIFIED:SSL,CONTROLLERS:SASL_SSL',
    'inter.broker.listener.name': 'CLIENTS',
    'sasl.enabled.mechanisms': 'PLAIN,OAUTHBEARER',
    'sasl.mechanism.inter.broker.protocol': 'PLAIN',
    'sasl.mechanism.controller.protocol': 'OAUTHBEARER',
    ...provider.brokerOptions(),
    'sasl.oauthbearer.token.endpoint.url': provider.tokenUrl,
    'sasl.oauthbearer.client.credentials.client.id': 'admin',
    'sasl.oauthbearer.assertion.claim.iss': 'admin',
    'sasl.oauthbearer.assertion.private.key.file': authority.path('broker.key'),
    'sasl.oauthbearer.assertion.algorithm': 'ES256',
    'sasl.jaas.config': `${module} required username="admin" password="secret" user_admin="secret";`,
    'ssl.keystore.location': authority.path('broker.p12'),
    'ssl.keystore.password': 'secret',
    'ssl.truststore.location': authority.path('ca.crt'),
    'delegation.token.secret.key': 'secret',
    'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
    'super.users': 'User:admin',
  };
  await start(3, config);
  const voters = `3@localhost:${brokers.at(-1)!.port}`;
  const joining = { 'process.roles': 'broker', 'controller.listener.names': 'CONTROLLERS' };
  await start(4, { ...config, ...joining, 'controller.quorum.voters': voters });
  const connection = {
    brokers: `localhost:${brokers.at(-1)!.port}`,
    tls: { ca: readFileSync(authority.path('ca.crt')) },
  };
  const sasl = { mechanism: 'PLAIN', username: 'admin', password: 'secret' };
  const secured = new Client({ ...connection, sasl });
  await secured.admin().createTopic({ name: TOPIC, replicationFactor: 2 });
  await secured.producer().send({ topic: TOPIC, value: 'on both brokers' });
  await secured.admin().createDelegationToken();
  const impostor = new Client({ ...connection, sasl: { ...sasl, password: 'wrong' } });
  await assert.rejects(impostor.admin().listTopics(), { code: 'AUTHENTICATION_FAILED' });
  await impostor.close();
  await secured.close();
}

/** A broker without TLS and SASL does not read these. */
const isSecurityOption = (name: string): boolean => name in tlsOptions || name in saslOptions;

/** Returns a valid value other than the current one that fits the values of related options. */
function newValue(name: BrokerOptionName): string {
  if (name === 'cordoned.log.dirs') return join(home, '1-a');
  // After a longer pause, the cleaner would read the options of the next group late.
  if (name === 'log.cleaner.backoff.ms') return '21';
  // With 0, the other value of the table, no record stays long enough for the consumer.
  if (name === 'log.retention.bytes') return '1000000000';
  if (/^remote\..*\.per\.second$/.test(name)) return '1000000';
  if (/^log\.(local\.retention|remote\.copy\.lag)\./.test(name)) return name.includes('lag') ? '5' : '500000';
  return name === 'max.connections.per.ip.overrides' ? '127.0.0.9:5' : otherValue(brokerOptions[name]);
}

/** Brokers with a simulated store make no backups. test/backups and the shop use real ones. */
const isBackupOption = (name: string): boolean => name.startsWith('sluice.backup.');

const changeable = brokerOptionNames.filter(
  (name) =>
    brokerOptions[name].mode !== 'read-only' &&
    brokerOptions[name].effect.kind === 'honoured' &&
    // Refused without ZooKeeper. The simulation of migrations uses it.
    name !== 'sluice.zookeeper.migration.confirm' &&
    // Clients must not make a broker read files.
    name !== 'config.providers' &&
    // This cluster has no schema registry.
    !(name in schemaRegistryOptions) &&
    !isBackupOption(name) &&
    !isSecurityOption(name),
);
/** Options are changed in so many groups, because neighbours in the table can hide each other's effects. */
const GROUPS = 7;

for (let group = 0; group < GROUPS; group++) {
  const names = changeable.filter((_, index) => index % GROUPS === group);
  it(`a dynamic change takes effect: ${names.join(', ')}`, async () => {
    const values = names.map((name) => ({ name, value: newValue(name) }));
    const changes = (['per-broker', 'cluster-wide'] as const).map((mode) => ({
      target: { type: 'broker', name: mode === 'per-broker' ? '1' : '' } as const,
      set: Object.fromEntries(
        values.filter(({ name }) => brokerOptions[name].mode === mode).map(({ name, value }) => [name, value]),
      ),
    }));
    const results = await client.admin().alterConfigs(changes.map(({ target, set }) => ({ ...target, set })));
    for (const result of results) assert.ok(result.ok, result.ok ? '' : result.error.message);
    const unused = (): string[] =>
      values.filter(({ name, value }) => !isUsed(name, value)).map(({ name, value }) => `${name}=${value}`);
    for (let round = 0; round < 2 && unused().length > 0; round++) await useCluster();
    await until(
      () => unused().length === 0,
      () => `${unused().join(', ')}: not used`,
    );
    await client.admin().alterConfigs(changes.map(({ target, set }) => ({ ...target, remove: Object.keys(set) })));
  });
}

function isUsed(name: BrokerOptionName, value: string): boolean {
  const parsed = parseValue(brokerOptions[name] as Option, value);
  assert.ok(parsed.ok, name);
  return reads.get(name)?.has(JSON.stringify(parsed.value)) === true;
}

/** Options that only provide the value of another option, such as log.retention.hours for log.retention.ms. */
const fallbacks = new Set<string>(
  brokerOptionNames.flatMap((name) => brokerOptions[name].fallbacks.map(({ option }) => option)),
);
const isReadIndirectly = (name: string): boolean => name === 'broker.id' || fallbacks.has(name);
/** DescribeConfigs reads the options that are defaults of topic configs even if they have no effect. */
const describedByTopics = new Set<string>(Object.values(topicSynonyms));
/** This cluster has no ZooKeeper, so nothing reads these. */
const isZooKeeperOption = (name: string): boolean => /^(sluice\.)?zookeeper\./.test(name);
/** Only a quorum of several controllers reads these. */
const isRaftOption = (name: string): boolean =>
  /^controller\.quorum\.(election|fetch|request|retry|auto\.join)\./.test(name);
/** This cluster has no schema registry. registry-listener.test.ts shows their effect. */
const isRegistryOption = (name: string): boolean => name in schemaRegistryOptions;
/** live-changes.test.ts shows their effect. */
const isForCertificateChange = (name: string): boolean => name.startsWith('ssl.allow.');
/** Read only when offsets expire, every ten minutes. offsets.test.ts shows its effect. */
const isForOffsetExpiry = (name: string): boolean => name === 'offsets.retention.minutes';
/** `sluice start` reads these, because it owns what they configure. */
const READ_BY_COMMAND = new Set(['config.providers', ...Object.keys(httpOptions)]);

it('brokers read an option if and only if it is declared to have an effect', async () => {
  await useCluster();
  await useSecuredCluster();
  await closeAll();
  const unread: string[] = [];
  const readWithoutEffect: string[] = [];
  for (const name of brokerOptionNames) {
    const honoured = brokerOptions[name].effect.kind === 'honoured';
    const isReadElsewhere =
      isForCertificateChange(name) ||
      isForOffsetExpiry(name) ||
      isZooKeeperOption(name) ||
      isRaftOption(name) ||
      isBackupOption(name) ||
      isRegistryOption(name) ||
      READ_BY_COMMAND.has(name);
    if (honoured && !reads.has(name) && !isReadIndirectly(name) && !isReadElsewhere) unread.push(name);
    if (!honoured && reads.has(name) && !describedByTopics.has(name)) readWithoutEffect.push(name);
  }
  assert.deepEqual({ unread, readWithoutEffect }, { unread: [], readWithoutEffect: [] });
});
