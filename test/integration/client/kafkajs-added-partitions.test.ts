/** Where the KafkaJS replacement starts without `fromBeginning`, if only some partitions of a topic have a committed offset. */
import assert from 'node:assert/strict';
import { after, type TestContext, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { Kafka } from '../../../src/client/kafkajs/index.ts';
import { startCluster } from '../../../src/testing/index.ts';

const cluster = await startCluster({ config: { 'group.initial.rebalance.delay.ms': 500 } });
after(() => cluster.close());
const admin = cluster.client().admin();
const PARTITIONS = [0, 1, 2, 3];

/** A topic with one old record in each partition, and a group of the same name that has read those of `committed`. */
async function setUp(context: TestContext, topic: string, committed: number[], committedLeaderEpoch = 0) {
  const write = (age: string) =>
    cluster.produce(
      topic,
      PARTITIONS.map((partition) => ({ partition, value: `${age} ${partition}` })),
    );
  await admin.createTopic({ name: topic, partitions: PARTITIONS.length });
  await write('old');
  for (const partition of committed)
    await admin.commitGroupOffsets(topic, [{ topic, partition, offset: 1n, committedLeaderEpoch }]);
  const seen: string[] = [];
  const until = async (isMet) => {
    while (!(await isMet())) await sleep(20, undefined, { signal: context.signal });
  };
  const start = async (clientId: string, options = {}) => {
    const kafka = new Kafka({ clientId, brokers: [cluster.bootstrapServers], logLevel: 0 });
    const consumer = kafka.consumer({ groupId: topic, maxWaitTimeInMs: 50 });
    context.after(() => consumer.disconnect());
    let hasFetched = false;
    consumer.on(consumer.events.FETCH, () => (hasFetched = true));
    await consumer.subscribe({ topic });
    await consumer.run({ ...options, eachMessage: async ({ message }) => void seen.push(String(message.value)) });
    await until(() => hasFetched);
  };
  const offsets = async () => (await admin.groupOffsets(topic)).map(({ offset }) => offset);
  /** The old records that the members have read by the time they get to new ones. */
  const replayed = async () => {
    await write('new');
    await until(() => seen.filter((value) => value.startsWith('new')).length === PARTITIONS.length);
    return seen.filter((value) => value.startsWith('old')).sort();
  };
  return { start, until, offsets, replayed };
}

for (const members of [['a'], ['a', 'b', 'c', 'd']]) {
  test(`${members.length} members read the partitions that were added while the group was down`, async (context) => {
    const { start, replayed } = await setUp(context, `grown-${members.length}`, [0, 1]);
    await Promise.all(members.map((name) => start(name)));
    assert.deepEqual(await replayed(), ['old 2', 'old 3']);
  });
}

for (const [name, committed, options] of [
  ['new', [], {}],
  ['gap', [0, 2], {}],
  ['manual', [0, 1], { autoCommit: false }],
]) {
  test(`the group "${name}" replays nothing`, async (context) => {
    const { start, replayed } = await setUp(context, name, committed);
    await start('a', options);
    assert.deepEqual(await replayed(), []);
  });
}

test('a group whose offsets have no leader epoch, like those of KafkaJS, replays nothing', async (context) => {
  const { start, replayed } = await setUp(context, 'migrated', [0], -1);
  await start('a');
  assert.deepEqual(await replayed(), []);
});

test('setOffsets for the first partition does not replay the others', async (context) => {
  const { start, replayed } = await setUp(context, 'set', []);
  const kafkaAdmin = new Kafka({ brokers: [cluster.bootstrapServers], logLevel: 0 }).admin();
  context.after(() => kafkaAdmin.disconnect());
  await kafkaAdmin.setOffsets({ groupId: 'set', topic: 'set', partitions: [{ partition: 0, offset: '0' }] });
  await start('a');
  assert.deepEqual(await replayed(), ['old 0']);
});

test('the start offsets of an empty topic are enough to recognize added partitions', async (context) => {
  const topic = 'quiet';
  await admin.createTopic({ name: topic, partitions: 2 });
  const consumer = new Kafka({ brokers: [cluster.bootstrapServers], logLevel: 0 }).consumer({ groupId: topic });
  context.after(() => consumer.disconnect());
  await consumer.subscribe({ topic });
  await consumer.run({ eachMessage: async () => undefined });
  await consumer.disconnect();
  const epochs = (await admin.groupOffsets(topic)).map(({ leaderEpoch }) => leaderEpoch);
  assert.deepEqual(epochs, [0, 0]);
});

test('a new group replays nothing if a member looks up its offsets after another has committed', async (context) => {
  const { start, until, offsets, replayed } = await setUp(context, 'staggered', []);
  const names = ['a', 'b', 'c', 'd'];
  const starting = Promise.all(names.map((name) => start(name)));
  await until(
    async () => (await admin.describeGroup('staggered').catch(() => undefined))?.members.length === names.length,
  );
  // The last member of the round-robin assignment has the last partition.
  const fault = cluster.addFault({ requests: 'OffsetFetch', clientId: 'd', delayMs: 1500, times: 1 });
  await starting;
  await until(async () => (await offsets()).length === PARTITIONS.length);
  assert.deepEqual([fault.hits, await offsets(), await replayed()], [1, [1n, 1n, 1n, 1n], []]);
});

test('a single member commits all start offsets before any progress, so a crash leaves no partition without one', async (context) => {
  const { start, offsets } = await setUp(context, 'single', []);
  await start('a');
  assert.deepEqual(await offsets(), [1n, 1n, 1n, 1n]);
});
