/** Producers whose metadata loses partitions. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ZERO_UUID } from '../../common/base/uuid.ts';
import { addPartitionsToTxn } from '../../common/protocol/apis/add-partitions-to-txn.ts';
import { ErrorCode } from '../../common/protocol/error-codes.ts';
import { ORDERS_ID, SimulatedProducer, watch } from './simulated-producer.test-support.ts';
import { SimulatedTransactions } from './simulated-transactions.test-support.ts';

const NEW_ID = 'd8tRS7h4TJ2Vt43Dp85v2A';
const CHOSEN = { partition: undefined };
const toLastPartition = { partitioner: ({ partitions }: { partitions: readonly unknown[] }) => partitions.length - 1 };

function shrink(sim: SimulatedProducer, topicId: string): void {
  sim.brokers.topics[0] = { name: 'orders', topicId, partitions: [{ leader: 0, leaderEpoch: 0 }] };
}

test('records for a partition that is gone fail promptly, and later ones use the recreated topic', async () => {
  const sim = new SimulatedProducer(toLastPartition);
  await sim.sendNow('a', CHOSEN);
  shrink(sim, NEW_ID);
  sim.replies.push(ErrorCode.UNKNOWN_TOPIC_ID);
  sim.send('b', CHOSEN);
  await sim.pass(200);
  assert.match(sim.errors['b']!.message, /orders-2: the topic was recreated with fewer partitions/);
  sim.cluster.forgetTopic('orders');
  await sim.sendNow('c', CHOSEN);
  assert.deepEqual(sim.outcomes, { a: 0, b: 'UNKNOWN_TOPIC_OR_PARTITION', c: 0 });
});

test("records wait, with a backoff, while a broker's metadata lacks a new partition of the same topic", async () => {
  const sim = new SimulatedProducer();
  await sim.sendNow('a', { partition: 2 });
  const current = sim.brokers.topics[0]!;
  sim.replies.push(ErrorCode.NOT_LEADER_OR_FOLLOWER);
  shrink(sim, ORDERS_ID);
  sim.send('b', { partition: 2 });
  await sim.pass(10_000);
  assert.ok(sim.lookupsMs.length <= 102, `${sim.lookupsMs.length} lookups`);
  sim.brokers.topics[0] = current;
  await sim.pass(200);
  assert.deepEqual(sim.outcomes, { a: 0, b: 1 });
});

test('without topic IDs, a partition is gone once it has been missing for five seconds', async () => {
  const sim = new SimulatedProducer();
  sim.brokers.topics[0] = { ...sim.brokers.topics[0]!, topicId: ZERO_UUID };
  await sim.sendNow('a', { partition: 2 });
  shrink(sim, ZERO_UUID);
  sim.replies.push(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION);
  sim.send('b', { partition: 2 });
  await sim.pass(4000);
  assert.deepEqual(sim.outcomes, { a: 0 });
  await sim.pass(2000);
  assert.deepEqual(sim.outcomes, { a: 0, b: 'UNKNOWN_TOPIC_OR_PARTITION' });
});

test('with acks 0, a closed connection makes the producer look up its topics again', async () => {
  const sim = new SimulatedProducer({ ...toLastPartition, acks: 0 });
  await sim.sendNow('a', CHOSEN);
  shrink(sim, NEW_ID);
  for (const channel of sim.channels) void channel.close();
  await sim.sendNow('b', CHOSEN);
  await sim.sendNow('c', CHOSEN);
  assert.deepEqual(sim.outcomes, { a: -1, b: 'UNKNOWN_TOPIC_OR_PARTITION', c: -1 });
  assert.equal(sim.batches.at(-1)!.broker, 0);
});

test('a transaction that cannot add a partition that is gone aborts promptly', async () => {
  const sim = new SimulatedTransactions({ level: 0 });
  await sim.cluster.topic('orders');
  shrink(sim, NEW_ID);
  const resultsByPartition = [{ partitionIndex: 2, partitionErrorCode: ErrorCode.UNKNOWN_TOPIC_OR_PARTITION }];
  sim.brokers.serve(addPartitionsToTxn, () => ({ resultsByTopicV3AndBelow: [{ name: 'orders', resultsByPartition }] }));
  const transaction = watch(sim.transactions.run(() => sim.send('a', { partition: 2 })));
  await sim.pass(1000);
  assert.match(transaction.error!.message, /recreated with fewer partitions/);
  assert.equal(sim.cluster.lastKnownTopic('orders')!.partitions.length, 1);
});
