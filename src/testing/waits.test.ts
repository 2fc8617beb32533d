import assert from 'node:assert/strict';
import { test } from 'node:test';
import { json } from '../client/public/serializers.ts';
import { avro } from '../client/schemas/serdes.ts';
import { startCluster } from './index.ts';

const NOW = { timeoutMs: 0 };
const QUICK = { offsetReset: 'earliest', autoCommitIntervalMs: 5, heartbeatIntervalMs: 20 } as const;

test('records are produced and read with any serializer, also with a schema', async () => {
  await using cluster = await startCluster({ schemaRegistry: true });
  const value = avro<{ id: number }>({
    schema: { type: 'record', name: 'Order', fields: [{ name: 'id', type: 'int' }] },
  });
  const serializers = { key: json<number[]>(), value };
  const [receipt] = await cluster.produce('orders', [{ key: [1], value: { id: 7 } }], serializers);
  assert.equal(receipt?.offset, 0n);
  for (const records of [cluster.records('orders', serializers), cluster.waitForRecords('orders', serializers)]) {
    assert.deepEqual(
      (await records).map((each) => [each.key, each.value]),
      [[[1], { id: 7 }]],
    );
  }
  await assert.rejects(cluster.produce('orders', ['lamp'] as never), /records\[0\] must be an object/);
});

test('a wait for a group does not pass before the group has committed every partition', async () => {
  await using cluster = await startCluster({ topics: { orders: 2 } });
  await cluster.produce(
    'orders',
    [0, 1].map((partition) => ({ partition, value: 'x' })),
  );
  await assert.rejects(cluster.waitForGroup('billing', NOW), /group billing does not exist/);
  const client = cluster.client();
  await client.admin().commitGroupOffsets('billing', [{ topic: 'orders', partition: 0, offset: 1n }]);
  await assert.rejects(cluster.waitForGroup('billing', NOW), {
    code: 'REQUEST_TIMED_OUT',
    message: /a lag of 1 \(members: 0; orders-1: committed nothing, end 1\)/,
  });
  await assert.rejects(cluster.waitForGroup('billing', { members: 1, ...NOW }), /has 0 of 1 members/);
  await cluster.waitForGroup('billing', { lag: 1, ...NOW });
  const seen: number[] = [];
  void client
    .consumer({ groupId: 'billing', topics: ['orders'], ...QUICK })
    .run(({ partition }) => void seen.push(partition));
  await cluster.waitForGroup('billing', { lag: 0, members: 1 });
  assert.deepEqual(seen, [1]);
});

test('markers and aborted records are no lag', async () => {
  await using cluster = await startCluster({ topics: ['orders'] });
  const client = cluster.client();
  const producer = client.producer({ transactionalId: 'shop' });
  await producer.transaction((transaction) => transaction.send({ topic: 'orders', value: 'kept' }));
  const aborted = producer.transaction(async (transaction) => {
    await transaction.send({ topic: 'orders', value: 'dropped' });
    throw new Error('no');
  });
  await assert.rejects(aborted, /no/);
  const commit = (offset: bigint) =>
    client.admin().commitGroupOffsets('g', [{ topic: 'orders', partition: 0, offset }]);
  await commit(0n);
  await assert.rejects(cluster.waitForGroup('g', NOW), /a lag of/);
  await commit(1n);
  await cluster.waitForGroup('g');
});

test('a wait for a queue does not pass while its worker has joined but not fetched', async () => {
  await using cluster = await startCluster();
  const fault = cluster.addFault({ requests: 'ShareFetch', error: 'NOT_LEADER_OR_FOLLOWER' });
  const queue = cluster.client().queue('mails');
  await queue.add(1);
  queue.process(() => undefined);
  await fault.waitForHits();
  await assert.rejects(cluster.waitForQueue('mails', NOW), /no worker has read|1 waiting/);
  fault();
  await cluster.waitForQueue('mails');
});

test('a wait for a queue ends when its jobs are finished, or as many are left as the test expects', async () => {
  await using cluster = await startCluster();
  await assert.rejects(cluster.waitForQueue('mails', NOW), /queue mails does not exist/);
  const client = cluster.client();
  await client.admin().createQueue('mails');
  await assert.rejects(cluster.waitForQueue('mails', NOW), /queue mails has had no job/);
  const queue = client.queue<string, unknown, string>('mails', { backoff: 60_000 });
  await queue.add('first');
  await assert.rejects(cluster.waitForQueue('mails', NOW), /no worker|1 waiting/);
  const done: string[] = [];
  queue.process(({ value }) => {
    if (value === 'bad') throw new Error('no such address');
    done.push(value);
  });
  await cluster.waitForQueue('mails');
  assert.deepEqual(done, ['first']);
  await queue.add('soon', { delayMs: 50 });
  await cluster.waitForQueue('mails');
  assert.deepEqual(done, ['first', 'soon']);
  await queue.add('tomorrow', { delayMs: 86_400_000 });
  await queue.add('bad');
  assert.equal((await cluster.waitForQueue('mails', { delayed: 1, retrying: 1 })).failedAttempts, 1);
  await assert.rejects(
    cluster.waitForQueue('mails', NOW),
    /1 retrying, 1 delayed \(workers: 1; last failure: .*no such address/,
  );
});
