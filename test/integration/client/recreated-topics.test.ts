/** A topic is deleted and created again before a commit. The group must not get the old offset for the new topic. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Kafka, logLevel } from '../../../src/client/kafkajs/index.ts';
import { until } from '../../../src/common/base/until.test-support.ts';
import { startCluster, type TestCluster } from '../../../src/testing/index.ts';

const topic = 'orders';
const groupId = 'billing';

async function recreate(cluster: TestCluster): Promise<void> {
  const client = cluster.client();
  await client.admin().deleteTopic(topic);
  await client.admin().createTopic({ name: topic, partitions: 1 });
  await client.producer().send({ topic, value: 'new' });
}

test('process() commits no offsets for a deleted topic, and continues with the recreated topic', async () => {
  await using cluster = await startCluster({ topics: { orders: 1 } });
  const client = cluster.client();
  await client.producer().send({ topic, value: 'old' });
  const consumer = client.consumer({ groupId, topics: [topic], offsetReset: 'earliest', autoCommit: false });
  const offsetsAtBatches: unknown[] = [];
  const processing = client.producer({ transactionalId: groupId }).process(consumer, async () => {
    offsetsAtBatches.push(await client.admin().groupOffsets(groupId));
    if (offsetsAtBatches.length > 1) return;
    // Without fetches, the consumer does not notice the new topic.
    consumer.pause();
    await recreate(cluster);
    setImmediate(() => consumer.resume());
  });
  await until(() => offsetsAtBatches.length === 2, 'the new topic is read');
  await consumer.close();
  await processing;
  assert.deepEqual(offsetsAtBatches, [[], []]);
});

test("kafkajs's commitOffsets omits the offset of the deleted topic, and sendOffsets rejects", async () => {
  await using cluster = await startCluster({ topics: { orders: 1 } });
  await cluster.client().producer().send({ topic, value: 'old' });
  const kafka = new Kafka({ brokers: cluster.bootstrapServers.split(','), logLevel: logLevel.NOTHING });
  const consumer = kafka.consumer({ groupId });
  const producer = kafka.producer({ transactionalId: groupId });
  await using _clients = { [Symbol.asyncDispose]: () => consumer.disconnect().then(() => producer.disconnect()) };
  await producer.connect();
  await consumer.subscribe({ topic, fromBeginning: true });
  let isHandled = false;
  await consumer.run({
    autoCommit: false,
    eachMessage: async ({ pause }) => {
      pause();
      isHandled = true;
    },
  });
  await until(() => isHandled, 'the old message is handled');
  await recreate(cluster);
  const offset = { partition: 0, offset: '1' };
  await consumer.commitOffsets([{ topic, ...offset }]);
  const transaction = await producer.transaction();
  const sent = transaction.sendOffsets({ consumerGroupId: groupId, topics: [{ topic, partitions: [offset] }] });
  await assert.rejects(sent, /deleted and recreated/);
  await transaction.abort();
  assert.deepEqual(await cluster.client().admin().groupOffsets(groupId), []);
});
