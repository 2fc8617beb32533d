/** What consumers say when their position is not in the log. */
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { Cluster } from '../../../src/client/cluster/cluster.ts';
import { SimulatedBrokers } from '../../../src/client/cluster/simulated-brokers.test-support.ts';
import { ConsumerCore } from '../../../src/client/consumer/consumer-core.ts';
import { SimulatedGroup, SimulatedLogs } from '../../../src/client/consumer/simulated-group.test-support.ts';
import { KafkaJSConsumer } from '../../../src/client/kafkajs/kafkajs-consumer.ts';
import { createLogger, logLevel } from '../../../src/client/kafkajs/kafkajs-logger.ts';
import { LazyCluster } from '../../../src/client/kafkajs/lazy-cluster.ts';
import { ErrorCode } from '../../../src/common/protocol/error-codes.ts';

/** A log with the offsets 5 to 9. */
function trimmedLog(context: TestContext) {
  const brokers = new SimulatedBrokers();
  const topic = { name: 'orders', topicId: 'b8tRS7h4TJ2Vt43Dp85v2A', partitions: [{ leader: 1, leaderEpoch: 1 }] };
  brokers.topics.push(topic);
  const logs = new SimulatedLogs(brokers);
  logs.append('orders', 0, [...'0123456789']);
  logs.startOffset = 5;
  logs.refuse = (_, __, offset) => (offset < 5 ? ErrorCode.OFFSET_OUT_OF_RANGE : 0);
  const group = new SimulatedGroup(brokers, topic);
  const makeCluster = () => new Cluster({ bootstrapServers: 'b:1' }, brokers.dependencies);
  const warnings: string[] = [];
  context.mock.method(process, 'emitWarning', (message: string) => void warnings.push(message));
  const during = async (work: Promise<unknown>) => {
    await brokers.pass(5000);
    await work;
  };
  const consume = async (meanwhile?: () => void) => {
    const cluster = makeCluster();
    const consumer = new ConsumerCore(cluster, { groupId: 'g' });
    consumer.subscribe('orders');
    const reading = (async () => {
      for await (const _ of consumer);
    })();
    await brokers.pass(5000);
    meanwhile?.();
    await brokers.pass(5000);
    await during(Promise.all([consumer.close(), reading]));
    await during(cluster.close());
  };
  return { brokers, topic, logs, group, makeCluster, warnings, during, consume };
}

test('a consumer warns once if its committed offset is out of range', async (context) => {
  const { group, warnings, consume } = trimmedLog(context);
  group.committed.set('orders/0', 2);
  await consume();
  assert.deepEqual(warnings, ['group g, orders-0: offset 2 is not in the log any more; reading continues at offset 5']);
});

test('a consumer without a committed offset starts without a warning', async (context) => {
  const { warnings, consume } = trimmedLog(context);
  await consume();
  assert.deepEqual(warnings, []);
});

test('a consumer warns once if log truncation rewinds its position', async (context) => {
  const { logs, group, warnings, consume } = trimmedLog(context);
  group.committed.set('orders/0', 12);
  group.committedEpoch = 0;
  logs.epochEnd = { leaderEpoch: 0, endOffset: 10 };
  await consume();
  assert.deepEqual(warnings, [
    'group g, orders-0: offset 12 follows records that were truncated; reading continues at offset 10',
  ]);
});

test('a consumer warns once if its topic is recreated while it reads', async (context) => {
  const { topic, logs, warnings, consume } = trimmedLog(context);
  await consume(() => {
    topic.topicId = 'c8tRS7h4TJ2Vt43Dp85v2A';
    logs.partitions.clear();
    logs.startOffset = 0;
    logs.refuse = () => 0;
  });
  assert.deepEqual(warnings, [
    'group g, orders-0: offset 10 belongs to a deleted topic with this name; reading continues at offset 0',
  ]);
});

test("kafkajs's consumer warns through its logger", async (context) => {
  const { brokers, group, makeCluster, warnings, during } = trimmedLog(context);
  group.committed.set('orders/0', 2);
  const logged: string[] = [];
  const logger = createLogger({
    level: logLevel.WARN,
    create: () => (entry) => void logged.push(entry.log.message),
    clock: brokers.clock,
  });
  const cluster = new LazyCluster({ brokers: ['b:1'], retry: {}, make: makeCluster });
  const consumer = new KafkaJSConsumer(cluster, { groupId: 'g' }, logger);
  await during(consumer.connect());
  await during(consumer.subscribe({ topics: ['orders'] }));
  await during(consumer.run({ eachMessage: async () => undefined }));
  await during(consumer.disconnect());
  assert.deepEqual(logged, ['orders-0: offset 2 is not in the log any more; reading continues at offset 5']);
  assert.deepEqual(warnings, []);
});
