/** Whose options count when a broker asks the controller for a topic. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { OFFSETS_TOPIC, TRANSACTION_STATE_TOPIC } from '../../../src/common/config-names/system-topics.ts';
import type { BrokerServices } from '../../../src/server/broker/services.ts';
import { startTestBroker } from '../../harness/sluice/test-broker.ts';

test("an auto-created topic uses the partition and replica counts set on the requesting broker, or else the controller's", async (t) => {
  const services: BrokerServices[] = [];
  const onServices = (each: BrokerServices): void => void services.push(each);
  const controller = await startTestBroker({
    onServices,
    config: {
      'offsets.topic.replication.factor': '1',
      'transaction.state.log.replication.factor': '1',
      'num.partitions': '3',
    },
  });
  t.after(() => controller.close());
  const broker = await startTestBroker({
    onServices,
    config: {
      'node.id': '2',
      'process.roles': 'broker',
      'controller.quorum.voters': `1@127.0.0.1:${controller.port}`,
      'offsets.topic.num.partitions': '1',
      'transaction.state.log.num.partitions': '1',
      'transaction.state.log.replication.factor': '2',
      'default.replication.factor': '2',
    },
  });
  try {
    const { internalTopics, topicCreation } = services[1]!;
    await internalTopics.ensure(OFFSETS_TOPIC);
    await internalTopics.ensure(TRANSACTION_STATE_TOPIC);
    await topicCreation.create(['orders']);
    const { byName } = services[0]!.quorum.image().topics;
    const replicasOf = (name: string) => byName.get(name)?.partitions.map(({ replicas }) => replicas.length);
    assert.deepEqual([OFFSETS_TOPIC, TRANSACTION_STATE_TOPIC, 'orders'].map(replicasOf), [[1], [2], [2, 2, 2]]);
  } finally {
    await broker.close();
  }
});
