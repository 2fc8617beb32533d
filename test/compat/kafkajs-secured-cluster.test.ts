/** A service written for kafkajs, on three brokers with TLS, SASL and ACLs, with several clients at the same time. */

import assert from 'node:assert/strict';
import { readFileSync, rmSync } from 'node:fs';
import { type TestContext, test } from 'node:test';
import { makeTemporaryDirectory } from '../../src/base/temporary-directory.ts';
import { eventually, until } from '../../src/base/until.test-support.ts';
import { CompressionTypes, type Consumer, Kafka, logLevel, type Producer } from '../../src/client/kafkajs/index.ts';
import { TestAuthority } from '../harness/security/certificates.ts';
import { NodeProcesses } from '../harness/sluice/node-processes.ts';

const IDS = [1, 2, 3];
const ORDERS = 300;
const JAAS =
  'org.apache.kafka.common.security.plain.PlainLoginModule required username="admin" password="secret" user_admin="secret" user_shop="secret";';

function securedOptions(nodes: NodeProcesses, authority: TestAuthority, id: number): Record<string, string> {
  return {
    listeners: `SASL_SSL://${nodes.address(id)},CONTROLLER://${nodes.address(id, 'controller')}`,
    'listener.security.protocol.map': 'SASL_SSL:SASL_SSL,CONTROLLER:SASL_SSL',
    'inter.broker.listener.name': 'SASL_SSL',
    'sasl.enabled.mechanisms': 'PLAIN',
    'sasl.mechanism.inter.broker.protocol': 'PLAIN',
    'sasl.mechanism.controller.protocol': 'PLAIN',
    'listener.name.sasl_ssl.plain.sasl.jaas.config': JAAS,
    'listener.name.controller.plain.sasl.jaas.config': JAAS,
    'ssl.keystore.type': 'PKCS12',
    'ssl.keystore.location': authority.path('broker.p12'),
    'ssl.keystore.password': 'secret',
    'ssl.truststore.type': 'PEM',
    'ssl.truststore.location': authority.path('ca.crt'),
    'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
    'super.users': 'User:admin',
    'transaction.state.log.num.partitions': '2',
  };
}

async function prepare(kafka: Kafka): Promise<void> {
  const admin = kafka.admin();
  const rights = {
    resourceName: '*',
    resourcePatternType: 3,
    principal: 'User:shop',
    host: '*',
    operation: 2,
    permissionType: 3,
  };
  await admin.createAcls({ acl: [2, 3, 5].map((resourceType) => ({ ...rights, resourceType })) });
  const layout = { numPartitions: '3' as never, replicationFactor: '3' as never };
  const configEntries = [{ name: 'cleanup.policy', value: 'compact' }];
  const topics = [
    { topic: 'orders', ...layout, configEntries },
    { topic: 'invoices', ...layout },
  ];
  await eventually(() => admin.createTopics({ topics }));
  await admin.disconnect();
}

/** Copies orders to invoices, exactly once. */
async function bill(consumer: Consumer, producer: Producer): Promise<void> {
  await consumer.subscribe({ topic: 'orders', fromBeginning: true });
  await consumer.run({
    autoCommit: false,
    eachBatch: async ({ batch, resolveOffset, uncommittedOffsets }) => {
      const transaction = await producer.transaction();
      const messages = batch.messages.map(({ key, value }) => ({ key, value }));
      await transaction.send({ topic: 'invoices', compression: CompressionTypes.GZIP, messages });
      resolveOffset(batch.lastOffset());
      await transaction.sendOffsets({ consumerGroupId: 'billing', ...uncommittedOffsets() });
      await transaction.commit();
    },
  });
}

/** Returns a function that creates the client of a user. */
async function startCluster(context: TestContext): Promise<(username: string) => Kafka> {
  const directory = makeTemporaryDirectory('sluice-certificates');
  context.after(() => rmSync(directory, { recursive: true, force: true }));
  const authority = new TestAuthority(directory);
  authority.certify('broker', { hosts: ['127.0.0.1'] });
  const nodes = await NodeProcesses.create(context);
  for (const id of IDS) nodes.configureMember(id, IDS, securedOptions(nodes, authority, id));
  await nodes.start(...IDS);
  return (username) =>
    new Kafka({
      brokers: IDS.map((id) => nodes.address(id)),
      ssl: { ca: readFileSync(authority.path('ca.crt')) },
      sasl: { mechanism: 'plain', username, password: 'secret' },
      // Options from the environment are text.
      ...({
        connectionTimeout: '30000',
        retry: { retries: '20', initialRetryTime: '50', maxRetryTime: '1000' },
      } as object),
      logLevel: logLevel.NOTHING,
    });
}

test('concurrent producers, transactions and consumers process each valid order once', async (context) => {
  const kafkaOf = await startCluster(context);
  await prepare(kafkaOf('admin'));

  const kafka = kafkaOf('shop');
  const shops = [kafka.producer(), kafka.producer()];
  const billing = ['a', 'b'].map((transactionalId) => {
    return [
      kafka.consumer({ groupId: 'billing', heartbeatInterval: 100 }),
      kafka.producer({ transactionalId }),
    ] as const;
  });
  const reader = kafka.consumer({ groupId: 'reader' });
  const clients = [...shops, ...billing.flat(), reader];
  try {
    await Promise.all(clients.map((each) => each.connect()));
    // The leaders of all partitions have to know the topics, and so the ACLs, which were created before them.
    const admin = kafka.admin();
    for (const topic of ['orders', 'invoices']) await eventually(() => admin.fetchTopicOffsets(topic));
    await admin.disconnect();
    const invoices: string[] = [];
    const lags = new Map<number, string>();
    reader.on(reader.events.END_BATCH_PROCESS, ({ payload }) => lags.set(payload.partition, payload.offsetLag));
    await reader.subscribe({ topic: 'invoices', fromBeginning: true });
    await reader.run({ eachMessage: async ({ message }) => void invoices.push(String(message.value)) });
    await Promise.all(billing.map(([consumer, producer]) => bill(consumer, producer)));

    const orders = Array.from({ length: ORDERS }, (_, index) => ({
      key: index % 25 === 7 ? null : `k${index}`,
      value: `${index}`,
    }));
    const results = await Promise.allSettled(
      orders.map((order, index) => shops[index % 2]!.send({ topic: 'orders', messages: [order] })),
    );
    assert.deepEqual(
      results.map((each) => (each.status === 'fulfilled' ? 'sent' : each.reason.type)),
      orders.map(({ key }) => (key === null ? 'INVALID_RECORD' : 'sent')),
    );
    const valid = orders.filter(({ key }) => key !== null).map(({ value }) => value);
    const isRead = () => invoices.length >= valid.length && [...lags.values()].every((lag) => lag === '0');
    await until(isRead, 'all invoices are read, and the lag is 0');
    assert.deepEqual(invoices.sort(), valid.sort());
  } finally {
    await Promise.allSettled(clients.map((each) => each.disconnect()));
  }
});
