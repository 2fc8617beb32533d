import assert from 'node:assert/strict';
import { test } from 'node:test';
import { startCluster } from '../index.ts';
import { until } from '../until.ts';

const config = { 'group.consumer.heartbeat.interval.ms': 20, 'group.consumer.min.heartbeat.interval.ms': 20 };
const PROTOCOLS = [{ groupProtocol: 'classic', heartbeatIntervalMs: 20 }, { groupProtocol: 'consumer' }] as const;
const GROUP = { groupId: 'billing', topics: ['orders'], offsetReset: 'earliest', autoCommitIntervalMs: 5 } as const;

for (const options of PROTOCOLS) {
  test(`a rebalance with the ${options.groupProtocol} protocol resolves when the partitions are assigned again`, async () => {
    await using cluster = await startCluster({ topics: { orders: 2 }, config });
    await assert.rejects(cluster.rebalance('billing'), { code: 'GROUP_ID_NOT_FOUND' });
    const admin = cluster.client().admin();
    let revoked = 0;
    const onRevoked = (partitions: readonly unknown[]) => {
      revoked += partitions.length;
    };
    for (const _ of [1, 2])
      void cluster
        .client()
        .consumer({ ...GROUP, ...options, onRevoked })
        .run(() => undefined);
    await cluster.waitForGroup('billing', { members: 2 });
    const before = revoked;
    await cluster.rebalance('billing');
    const { state, members, lastRebalance } = await admin.describeGroup('billing');
    assert.deepEqual([state, ...members.map(({ assignment }) => assignment.length)], ['Stable', 1, 1]);
    assert.equal(lastRebalance?.reason, 'the test asked for it');
    if (options.groupProtocol === 'consumer') assert.equal(revoked - before, 2);
  });

  for (const brokers of [1, 3]) {
    test(`${brokers} disturbed brokers repeat records and lose none, with the ${options.groupProtocol} protocol`, async () => {
      await using cluster = await startCluster({ brokers, topics: { orders: 3 }, config, users: { shop: 'secret' } });
      const seen: string[] = [];
      for (const _ of [1, 2]) {
        void cluster
          .client()
          .consumer({ ...GROUP, ...options })
          .run(({ value }) => void seen.push(String(value)));
      }
      await cluster.waitForGroup('billing', { members: 2 });
      const disturbance = cluster.disturb({ seed: brokers });
      const producer = cluster.client().producer();
      const sent = Array.from({ length: 30 }, (_, index) => String(index));
      for (const value of sent) await producer.send({ topic: 'orders', key: value, value });
      await cluster.waitForGroup('billing');
      const actions = await disturbance.stop();
      assert.deepEqual(new Set(seen), new Set(sent));
      assert.ok(seen.length > sent.length, 'records were repeated');
      assert.equal((await cluster.records('orders')).length, sent.length);
      assert.equal(new Set(actions.flatMap(({ type, effect }) => (effect === undefined ? [] : [type]))).size, 4);
    });
  }
}

test('a disturbed queue repeats a job and finishes all', async () => {
  await using cluster = await startCluster();
  await using _ = cluster.disturb({ seed: 1 });
  const queue = cluster.client().queue<number>('mails');
  const done: number[] = [];
  queue.process(({ value }) => void done.push(value));
  for (const value of [1, 2, 3]) await queue.add(value);
  await cluster.waitForQueue('mails');
  assert.deepEqual(new Set(done), new Set([1, 2, 3]));
  assert.ok(done.length > 3, 'a job was repeated');
});

test('a producer with long pauses between few retries gets on, although leaders move', async () => {
  await using cluster = await startCluster({ brokers: 3, topics: ['orders'] });
  const client = cluster.client({ retryBackoffMs: 300, retryBackoffMaxMs: 300 });
  const producer = client.producer({ retries: 5 });
  await using _ = cluster.disturb({ seed: 3 });
  for (const value of ['a', 'b']) await producer.send({ topic: 'orders', value });
  assert.equal((await cluster.records('orders')).length, 2);
});

test('a client that has not recovered is not hit again', async () => {
  await using cluster = await startCluster({ topics: ['orders'] });
  const { actions } = cluster.disturb({ seed: 1 });
  const hits = () => actions.filter(({ effect }) => effect !== undefined).length;
  const send = (clientId: string, retries: number) =>
    cluster.client({ clientId }).producer({ retries, idempotent: false }).send({ topic: 'orders', value: 'lamp' });
  await assert.rejects(send('slow', 0));
  await send('quick', 5);
  assert.equal(hits(), 2);
  const count = actions.length + 8;
  await until(() => (actions.length >= count ? undefined : 'too few actions'), { timeoutMs: 30_000 });
  await send('quick', 0);
  assert.equal(hits(), 2);
});

test('a seed gives the same actions, and a reset ends them', async () => {
  await using cluster = await startCluster({ topics: ['orders'] });
  const typesOf = async (seed: number) => {
    const { actions } = cluster.disturb({ seed });
    assert.throws(() => cluster.disturb(), /disturbed already/);
    await until(() => (actions.length >= 8 ? undefined : 'too few actions'), { timeoutMs: 30_000 });
    await cluster.reset();
    return actions.slice(0, 8).map(({ type }) => type);
  };
  const first = await typesOf(7);
  assert.deepEqual(await typesOf(7), first);
  assert.notDeepEqual(await typesOf(8), first);
  await cluster.client().producer({ retries: 0 }).send({ topic: 'orders', value: 'undisturbed' });
});
