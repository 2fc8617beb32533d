/** What long-running services rely on in the KafkaJS replacement. */
import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import { Kafka } from '../../../src/client/kafkajs/index.ts';
import { startBroker } from '../../../src/index.ts';

const broker = await startBroker({ host: '127.0.0.1', topics: ['ids', 'restarts', 'spied'] });
after(() => broker.close());
const kafka = new Kafka({ brokers: [broker.bootstrapServers], logLevel: 0, connectionTimeout: 20_000 });

test('idempotent: false allocates no producer ID, and concurrent sends keep their order', async () => {
  const producer = kafka.producer({ idempotent: false });
  await producer.connect();
  const values = ['a', 'b', 'c'];
  await Promise.all(values.map((value) => producer.send({ topic: 'ids', messages: [{ value }] })));
  await producer.disconnect();
  const [{ producers }] = await broker
    .client()
    .admin()
    .describeProducers([{ topic: 'ids', partition: 0 }]);
  assert.deepEqual([producers, (await broker.records('ids')).map(({ value }) => value)], [[], values]);
});

test('a new group commits its initial offsets even if it stops right after joining', async () => {
  await broker.client().producer().send({ topic: 'restarts', value: 'old' });
  const consumer = kafka.consumer({ groupId: 'restarts' });
  await consumer.subscribe({ topic: 'restarts' });
  await consumer.run({ eachMessage: async () => undefined });
  await consumer.disconnect();
  assert.equal((await broker.client().admin().groupOffsets('restarts'))[0]?.offset, 1n);
});

test('spies on public methods see only the calls of the application', async () => {
  const calls: string[] = [];
  const [topic, groupId] = ['spied', 'spied'];
  const retry = { retries: 0, restartOnFailure: async () => false };
  const clients = [kafka.producer(), kafka.consumer({ groupId, retry }), kafka.admin()] as const;
  for (const client of clients) {
    for (const [name, method] of Object.entries(client))
      if (typeof method === 'function') client[name] = (...given) => calls.push(name) && method(...given);
  }
  const [producer, consumer, admin] = clients;
  await producer.connect();
  await producer.send({ topic, messages: [{ value: 'a' }] });
  await consumer.subscribe({ topic, fromBeginning: true });
  const crashed = new Promise((resolve) => consumer.on(consumer.events.CRASH, resolve));
  await consumer.run({
    eachMessage: async ({ pause }) => {
      pause()();
      throw new Error('crash');
    },
  });
  await crashed;
  await admin.resetOffsets({ groupId, topic, earliest: true });
  await admin.fetchOffsets({ groupId, topics: [topic], resolveOffsets: true });
  for (const client of clients) await client.disconnect();
  assert.equal(
    calls.join(' '),
    'connect send subscribe on run resetOffsets fetchOffsets disconnect disconnect disconnect',
  );
});
