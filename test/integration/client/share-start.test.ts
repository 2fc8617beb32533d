import assert from 'node:assert/strict';
import { test } from 'node:test';
import { until } from '../../../src/common/base/until.test-support.ts';
import { startCluster } from '../../../src/testing/index.ts';

test('a new share group reads the available partitions, and an offline one from its start once it returns', async () => {
  const topic = 'orders';
  await using cluster = await startCluster({
    brokers: 3,
    topics: { [topic]: { partitions: 3, replicationFactor: 1 } },
  });
  const [admin, producer] = [cluster.client().admin(), cluster.client().producer()];
  const values: string[] = [];
  async function share(groupId: string, into: string[]) {
    for await (const record of cluster.client().shareConsumer({ groupId, topics: [topic] })) {
      into.push(String(record.value));
      void record.accept();
    }
  }
  for (const partition of [0, 1, 2]) {
    await producer.sendAll(['deleted', `kept in ${partition}`].map((value) => ({ topic, partition, value })));
    await admin.deleteRecords([{ topic, partition, before: 1n }]);
  }
  // The internal topics can be created only while all brokers are up.
  const earlier: string[] = [];
  void share('earlier', earlier);
  await until(() => earlier.length === 3);

  await cluster.broker(3).stop();
  await until(async () => {
    const [described] = await admin.describeTopics([topic]);
    return described.ok && described.partitions.some(({ leader }) => leader < 0);
  });
  void share('new', values);
  await until(() => values.length === 2);
  await cluster.broker(3).start();
  await until(() => values.length === 3);
  assert.deepEqual(values.sort(), ['kept in 0', 'kept in 1', 'kept in 2']);
});

test('a running share group reads topics whole that are created, recreated or newly subscribed, across coordinators', async () => {
  await using cluster = await startCluster({ brokers: 3, topics: { first: { replicationFactor: 3 } } });
  const admin = cluster.client().admin();
  const values = new Set<string>();
  async function share(topics: string[]) {
    for await (const record of cluster.client().shareConsumer({ groupId: 'workers', topics })) {
      values.add(String(record.value));
      void record.accept();
    }
  }
  const send = (topic: string, value: string) =>
    cluster.produce(
      topic,
      [0, 1].map((partition) => ({ partition, value: `${value} ${partition}` })),
    );
  const received = (value: string) => until(() => values.has(`${value} 0`) && values.has(`${value} 1`));
  await cluster.produce('first', [{ value: 'first' }]);
  void share(['first', 'late']);
  await until(() => values.has('first'));

  await admin.createTopic({ name: 'late', partitions: 2, replicationFactor: 3 });
  await send('late', 'created');
  await received('created');

  await admin.createTopic({ name: 'other', partitions: 2, replicationFactor: 3 });
  await send('other', 'subscribed');
  void share(['first', 'other']);
  await received('subscribed');

  await admin.deleteTopic('late');
  await admin.createTopic({ name: 'late', partitions: 2, replicationFactor: 3 });
  await send('late', 'recreated');
  const [offsets] = await admin.describeTopics(['__consumer_offsets']);
  assert.ok(offsets.ok && offsets.partitions.length === 1);
  await cluster.broker(offsets.partitions[0].leader).stop();
  await received('recreated');
});
