import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ErrorCode } from '../../common/protocol/error-codes.ts';
import { ALTER_OPERATION } from '../config/alter.ts';
import { RESOURCE_TYPE, topicConfigsOf } from '../metadata/image.ts';
import { type Cluster, creation, type NewTopic, withCluster } from './controller.test-support.ts';

const MIN_IN_SYNC = 'min.insync.replicas';

/** Resolves with the replication factor of the new topic, and its own minimum ISR. */
async function create({ controller, quorum }: Cluster, topic: NewTopic) {
  const { topics } = await controller.createTopics(creation([topic]));
  assert.equal(topics[0]!.errorCode, ErrorCode.NONE);
  const { replicas } = quorum.image().topics.byName.get(topic.name)!.partitions[0]!;
  return [replicas.length, topicConfigsOf(quorum.image(), topic.name).get(MIN_IN_SYNC)];
}

test('a topic gets one replica per broker up to three, and with three a minimum ISR of two', async () => {
  await withCluster(async (cluster) => {
    assert.deepEqual(await create(cluster, { name: 'one' }), [1, undefined]);
    await cluster.addBroker(2);
    assert.deepEqual(await create(cluster, { name: 'two' }), [2, undefined]);
    await cluster.addBroker(3, { unfenced: false });
    assert.deepEqual(await create(cluster, { name: 'one-is-restarting' }), [3, '2']);
    await cluster.addBroker(4);
    assert.deepEqual(await create(cluster, { name: 'four' }), [3, '2']);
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

for (const [option, value, factor] of [
  ['default.replication.factor', '1', 1],
  ['default.replication.factor', '3', 3],
  [MIN_IN_SYNC, '1', 3],
] as const) {
  test(`with ${option}=${value} on the controller, a topic stores no minimum ISR`, async () => {
    await withCluster(async (cluster) => assert.deepEqual(await create(cluster, { name: 'a' }), [factor, undefined]), {
      brokers: 3,
      config: { [option]: value },
    });
  });
}

test('a cluster-wide minimum ISR replaces the default only if it exceeds one', async () => {
  await withCluster(
    async (cluster) => {
      const setForCluster = (value: string) => {
        const configs = [{ name: MIN_IN_SYNC, value, configOperation: ALTER_OPERATION.SET }];
        const resources = [{ resourceType: RESOURCE_TYPE.BROKER, resourceName: '', configs }];
        return cluster.controller.incrementalAlterConfigs({ resources, validateOnly: false });
      };
      await setForCluster('1');
      assert.deepEqual(await create(cluster, { name: 'a' }), [3, '2']);
      await setForCluster('3');
      assert.deepEqual(await create(cluster, { name: 'b' }), [3, undefined]);
    },
    { brokers: 3 },
  );
});
