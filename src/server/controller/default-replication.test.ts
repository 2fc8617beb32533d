import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ErrorCode } from '../../common/protocol/error-codes.ts';
import { topicConfigsOf } from '../metadata/image.ts';
import { type Cluster, creation, type NewTopic, withCluster } from './controller.test-support.ts';

const MIN_IN_SYNC = 'min.insync.replicas';

/** Resolves with the replication factor of the new topic, and its own minimum ISR. */
async function create({ controller, quorum }: Cluster, topic: NewTopic) {
  const { topics } = await controller.createTopics(creation([topic]));
  assert.equal(topics[0]!.errorCode, ErrorCode.NONE);
  const { replicas } = quorum.image().topics.byName.get(topic.name)!.partitions[0]!;
  return [replicas.length, topicConfigsOf(quorum.image(), topic.name).get(MIN_IN_SYNC)];
}

test('a topic gets one replica per broker up to three, and stores no minimum ISR', async () => {
  await withCluster(async (cluster) => {
    assert.deepEqual(await create(cluster, { name: 'one' }), [1, undefined]);
    await cluster.addBroker(2);
    assert.deepEqual(await create(cluster, { name: 'two' }), [2, undefined]);
    await cluster.addBroker(3, { unfenced: false });
    assert.deepEqual(await create(cluster, { name: 'one-is-restarting' }), [3, undefined]);
    await cluster.addBroker(4);
    assert.deepEqual(await create(cluster, { name: 'four' }), [3, undefined]);
  });
});

test('a replication factor, an assignment or a minimum ISR in the request is used as it is', async () => {
  await withCluster(
    async (cluster) => {
      assert.deepEqual(await create(cluster, { name: 'a', replicationFactor: 1 }), [1, undefined]);
      assert.deepEqual(await create(cluster, { name: 'b', replicationFactor: 3 }), [3, undefined]);
      const assignments = [{ partitionIndex: 0, brokerIds: [1, 2, 3] }];
      assert.deepEqual(await create(cluster, { name: 'c', assignments }), [3, undefined]);
      assert.deepEqual(await create(cluster, { name: 'd', configs: [{ name: MIN_IN_SYNC, value: '1' }] }), [3, '1']);
      assert.deepEqual(await create(cluster, { name: '__consumer_offsets' }), [3, undefined]);
    },
    { brokers: 3 },
  );
});

test('default.replication.factor replaces the number of brokers', async () => {
  await withCluster(async (cluster) => assert.deepEqual(await create(cluster, { name: 'a' }), [1, undefined]), {
    brokers: 3,
    config: { 'default.replication.factor': '1' },
  });
});
