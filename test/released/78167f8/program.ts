/**
 * A program written against commit 78167f8. It uses what `sluice` and `sluice/kafkajs` have added since 786f72c, and must
 * compile and run unchanged with every later release: never edit it.
 */
import assert from 'node:assert/strict';
import {
  type Acl,
  type AclFilter,
  type Admin,
  Client,
  type DelegationToken,
  type EmbeddedBroker,
  type EmbeddedBrokerConfig,
  type EntityQuotas,
  json,
  type NewDelegationToken,
  type NewUser,
  type QuotaChange,
  type ReceivedBatch,
  type RecordHandler,
  type RequestFault,
  type RunOptions,
  type SaslCredentials,
  SluiceError,
  startBroker,
  string,
  type Transaction,
  type User,
} from 'sluice';
import {
  AclOperationTypes,
  AclPermissionTypes,
  AclResourceTypes,
  Kafka,
  logLevel,
  ResourcePatternTypes,
} from 'sluice/kafkajs';

export async function run(): Promise<void> {
  await using broker = await startBroker({
    topics: { orders: 2, invoices: 1, failed: 1 },
    config: { 'transaction.state.log.num.partitions': 1, 'group.initial.rebalance.delay.ms': 0 },
  });
  await using client = new Client({ brokers: broker.bootstrapServers, connectRetries: 1000, retryBackoffMs: 10 });
  await survivesFaults(broker, client);
  await processOnce(broker, client);
  await handleWithRetries(broker, client);
}

async function survivesFaults(broker: EmbeddedBroker, client: Client): Promise<void> {
  const fault: RequestFault = { requests: 'Produce', error: 'NOT_ENOUGH_REPLICAS', times: 2 };
  const removeFault = broker.addFault(fault);
  await using producer = client.producer({ value: json<number>() });
  await producer.sendAll([1, 2, 3].map((value) => ({ topic: 'orders', partition: 0, value, timestamp: new Date() })));
  assert.ok(producer.metrics.retriedBatches > 0);
  removeFault();
  await broker.stop();
  await broker.start();
  const records = await broker.records('orders', { value: json<number>() });
  assert.deepEqual(
    records.map(({ value }) => value),
    [1, 2, 3],
  );
}

async function processOnce(broker: EmbeddedBroker, client: Client): Promise<void> {
  await using producer = client.producer({
    transactionalId: 'invoices',
    transactionTimeoutMs: 30_000,
    key: string,
    value: string,
  });
  await using consumer = client.consumer({
    groupId: 'invoices',
    topics: ['orders'],
    isolation: 'read_committed',
    autoCommit: false,
    until: 'end',
    value: string,
  });
  await producer.process(consumer, (batch: ReceivedBatch<Buffer, string>, transaction: Transaction<string, string>) => {
    for (const { value } of batch) transaction.write({ topic: 'invoices', value: `invoice ${value}` });
  });
  const aborted = producer.transaction(async ({ send }) => {
    await send({ topic: 'invoices', value: 'aborted' });
    throw new Error('planned');
  });
  await assert.rejects(aborted, /planned/);
  await assert.rejects(producer.send({ topic: 'invoices', value: 'outside' }), { code: 'NO_TRANSACTION' });
  await using reader = client.consumer({ until: 'end', isolation: 'read_committed', value: string });
  reader.assign([{ topic: 'invoices', partition: 0 }]);
  const values: unknown[] = [];
  for await (const { value } of reader) values.push(value);
  assert.deepEqual(values, ['invoice 1', 'invoice 2', 'invoice 3']);
  assert.equal((await broker.records('orders')).length, 3);
}

async function handleWithRetries(broker: EmbeddedBroker, client: Client): Promise<void> {
  await using consumer = client.consumer({ groupId: 'shipping', topics: ['orders'], until: 'end', value: string });
  let failures = 0;
  const handler: RecordHandler<Buffer, string> = async ({ value }) => {
    if (value === '2') throw new Error('out of stock');
  };
  const options: RunOptions<Buffer, string> = {
    concurrency: 2,
    retries: 1,
    retryBackoffMs: 1,
    retryBackoffMaxMs: 2,
    deadLetterTopic: 'failed',
    onError: () => void failures++,
  };
  await consumer.run(handler, options);
  assert.equal(failures, 2);
  const [dead] = await broker.records('failed');
  assert.deepEqual([dead?.value, String(dead?.header('dead-letter-offset'))], ['2', '1']);
}

const SECURED: EmbeddedBrokerConfig = {
  listeners: 'SASL_PLAINTEXT://127.0.0.1:0',
  'inter.broker.listener.name': 'SASL_PLAINTEXT',
  'sasl.mechanism.inter.broker.protocol': 'PLAIN',
  'sasl.enabled.mechanisms': 'PLAIN,SCRAM-SHA-256',
  'listener.name.sasl_plaintext.plain.sasl.jaas.config':
    'org.apache.kafka.common.security.plain.PlainLoginModule required username="admin" password="secret" user_admin="secret";',
  'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
  'super.users': 'User:admin',
  'delegation.token.secret.key': 'key',
};

export async function runSecured(): Promise<void> {
  await using broker = await startBroker({ config: SECURED });
  const brokers = broker.bootstrapServers;
  const sasl: SaslCredentials = { mechanism: 'PLAIN', username: 'admin', password: 'secret' };
  await using client = new Client({ brokers, sasl });
  await client.admin().createTopics([{ name: 'orders' }, { name: 'secrets' }]);
  await limitUser(client.admin(), brokers);
  await useToken(client.admin(), brokers);
  await changeQuotas(client.admin());

  const admin = new Kafka({
    brokers: [brokers],
    sasl: { ...sasl, mechanism: 'plain' },
    logLevel: logLevel.NOTHING,
  }).admin();
  const acl = {
    resourceType: AclResourceTypes.TOPIC,
    resourceName: 'orders',
    resourcePatternType: ResourcePatternTypes.LITERAL,
    principal: 'User:bob',
    host: '*',
    operation: AclOperationTypes.READ,
    permissionType: AclPermissionTypes.ALLOW,
  };
  await admin.connect();
  assert.equal(await admin.createAcls({ acl: [acl] }), true);
  assert.equal((await admin.describeAcls(acl)).resources.length, 1);
  await admin.disconnect();
}

async function limitUser(admin: Admin, brokers: string): Promise<void> {
  const user: NewUser = { name: 'ann', password: 'hers', mechanism: 'SCRAM-SHA-256', iterations: 4096 };
  assert.ok((await admin.createUsers([user]))[0]?.ok);
  const users: User[] = await admin.listUsers();
  assert.deepEqual(users, [{ name: 'ann', mechanism: 'SCRAM-SHA-256', iterations: 4096 }]);
  const resource = { resourceType: 'topic', resourceName: 'orders', patternType: 'literal' } as const;
  const acl: Acl = { ...resource, principal: 'User:ann', host: '*', operation: 'write', permission: 'allow' };
  assert.ok((await admin.createAcls([acl]))[0]?.ok);
  const filter: AclFilter = { principal: 'User:ann' };
  assert.deepEqual(await admin.describeAcls(filter), [acl]);
  await using client = new Client({ brokers, sasl: { mechanism: 'SCRAM-SHA-256', username: 'ann', password: 'hers' } });
  await client.producer().send({ topic: 'orders', value: 'allowed' });
  const denied = await client
    .producer()
    .send({ topic: 'secrets', value: 'denied' })
    .catch((error: unknown) => error);
  assert.ok(denied instanceof SluiceError && denied.code === 'TOPIC_AUTHORIZATION_FAILED');
  const [deleted] = await admin.deleteAcls([filter]);
  assert.deepEqual(deleted?.ok && deleted.deleted, [acl]);
  assert.ok((await admin.deleteUsers([{ name: 'ann', mechanism: 'SCRAM-SHA-256' }]))[0]?.ok);
}

async function useToken(admin: Admin, brokers: string): Promise<void> {
  const wanted: NewDelegationToken = { renewers: ['User:ann'], maxLifetimeMs: 3_600_000 };
  const { id, hmac, maxTime }: DelegationToken = await admin.createDelegationToken(wanted);
  assert.deepEqual(
    (await admin.listDelegationTokens()).map((each) => each.id),
    [id],
  );
  const sasl = { mechanism: 'SCRAM-SHA-256', username: id, password: hmac, delegationToken: true } as const;
  await using client = new Client({ brokers, sasl });
  await client.producer().send({ topic: 'secrets', value: 'as the owner' });
  assert.ok((await admin.renewDelegationToken(hmac, 600_000)) <= maxTime);
  await admin.expireDelegationToken(hmac);
  assert.deepEqual(await admin.listDelegationTokens(), []);
}

async function changeQuotas(admin: Admin): Promise<void> {
  const change: QuotaChange = { entity: { user: 'ann' }, set: { producer_byte_rate: 1_000_000 } };
  assert.ok((await admin.alterQuotas([change]))[0]?.ok);
  const quotas: EntityQuotas[] = await admin.describeQuotas({ user: 'ann' });
  assert.deepEqual(
    quotas.map(({ entity }) => entity),
    [{ user: 'ann' }],
  );
  assert.ok((await admin.alterQuotas([{ entity: { user: 'ann' }, remove: ['producer_byte_rate'] }]))[0]?.ok);
}
