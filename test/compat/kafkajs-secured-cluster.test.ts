/** A service written for kafkajs, on three brokers with TLS, SASL and ACLs, with several clients at the same time. */

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { type TestContext, test } from 'node:test';
import { CompressionTypes, type Consumer, Kafka, logLevel, type Producer } from '../../src/client/kafkajs/index.ts';
import { eventually, until } from '../../src/common/base/until.test-support.ts';
import { startSecuredNodes } from '../harness/sluice/secured-nodes.ts';

const ORDERS = 300;

async function prepare(kafka: Kafka): Promise<void> {
  const admin = kafka.admin();
  const permissions = {
    resourceName: '*',
    resourcePatternType: 3,
    principal: 'User:shop',
    host: '*',
    operation: 2,
    permissionType: 3,
  };
  await admin.createAcls({ acl: [2, 3, 5].map((resourceType) => ({ ...permissions, resourceType })) });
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
async function startSecuredBrokers(context: TestContext): Promise<(username: string) => Kafka> {
  const { addresses, caFile } = await startSecuredNodes(context, { 'transaction.state.log.num.partitions': '2' });
  return (username) =>
    new Kafka({
      brokers: addresses,
      ssl: { ca: readFileSync(caFile) },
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
  const kafkaOf = await startSecuredBrokers(context);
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
