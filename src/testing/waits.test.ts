import assert from 'node:assert/strict';
import { test } from 'node:test';
import { json } from '../client/base/serializers.ts';
import { avro } from '../client/schemas/serdes.ts';
import { startBroker, startCluster } from './index.ts';

const DAY = 86_400_000;
const NOW = { timeoutMs: 0 };
const QUICK = { offsetReset: 'earliest', autoCommitIntervalMs: 5, heartbeatIntervalMs: 20 } as const;

test('produces and reads records with any serializer, including schema-based ones', async () => {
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

test('waitForGroup does not resolve before the group has committed every partition', async () => {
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
  await cluster.waitForGroup('billing', { lag: 1, members: 0, ...NOW });
  const seen: number[] = [];
  void client
    .consumer({ groupId: 'billing', topics: ['orders'], ...QUICK })
    .run(({ partition }) => void seen.push(partition));
  await cluster.waitForGroup('billing', { lag: 0, members: 1 });
  assert.deepEqual(seen, [1]);
});

for (const groupProtocol of ['classic', 'consumer'] as const) {
  test(`waitForGroup covers topics added by the application's next release, with the ${groupProtocol} protocol`, async () => {
    await using cluster = await startCluster();
    for (const topic of ['orders', 'refunds']) await cluster.produce(topic, [{ value: topic }]);
    const seen: string[] = [];
    const release = (topics: string[]) => {
      const client = cluster.client();
      void client.consumer({ groupId: 'g', groupProtocol, topics }).run(({ value }) => void seen.push(String(value)));
      return client;
    };
    const first = release(['orders']);
    await cluster.waitForGroup('g');
    await first.close();
    await assert.rejects(cluster.waitForGroup('g', NOW), /group g has no member/);
    const second = release(['orders', 'refunds']);
    await cluster.waitForGroup('g');
    assert.deepEqual(seen, ['orders', 'refunds']);
    await second.close();

    const third = release(['orders']);
    await cluster.produce('refunds', [{ value: 'unread' }]);
    await cluster.waitForGroup('g', { members: 1, lag: 0 });
    await assert.rejects(cluster.waitForGroup('g', NOW), /no member of group g reads refunds.*members: 1, lag: 0/);
    await third.close();

    release(['orders', 'refnds']);
    await cluster.waitForGroup('g', { members: 1 });
    await assert.rejects(cluster.waitForGroup('g', NOW), /subscribes to topic refnds, which does not exist/);
  });
}

test('waitForGroup and waitForQueue wait for buffered producer records, but only for their own topics', async () => {
  await using cluster = await startCluster({ topics: ['orders', 'other'], schemaRegistry: true });
  const client = cluster.client();
  let handled = 0;
  const queue = client.queue('mails');
  queue.process(() => void handled++);
  await queue.add(1);
  void client.consumer({ groupId: 'g', topics: ['orders'] }).run(() => void handled++);
  await Promise.all([cluster.waitForGroup('g'), cluster.waitForQueue('mails')]);
  cluster.addFault({ requests: 'Produce', topic: 'other', error: 'NOT_ENOUGH_REPLICAS' });
  cluster
    .client()
    .producer()
    .write({ topic: 'other', value: 'stuck' }, () => undefined);
  client.producer({ lingerMs: 50 }).write({ topic: 'orders', value: 'lamp' });
  await cluster.waitForGroup('g');
  assert.equal(handled, 2);
  client.producer({ value: avro<number>({ schema: { type: 'int' } }) }).write({ topic: 'orders', value: 1 });
  await cluster.waitForGroup('g');
  assert.equal(handled, 3);
  void client.producer({ lingerMs: 50 }).sendAll([{ topic: 'mails', value: '2' }]);
  await cluster.waitForQueue('mails');
  assert.equal(handled, 4);
});

test('schedules and aborted records do not count as jobs, and retention does not hide earlier jobs', async () => {
  await using cluster = await startCluster();
  const client = cluster.client();
  const queue = client.queue('reports');
  await queue.schedule('rare', { everyMs: 1000 * DAY }, {});
  await queue.unschedule('rare');
  queue.process(() => undefined);
  const aborted = client.producer({ transactionalId: 'shop' }).transaction(async (transaction) => {
    await transaction.send({ topic: 'reports', value: '1' });
    throw new Error('undone');
  });
  await assert.rejects(aborted, /undone/);
  await cluster.advanceTime(100 * DAY);
  await assert.rejects(cluster.waitForQueue('reports', { timeoutMs: 100 }), /has not received any jobs/);
  await queue.schedule('daily', { everyMs: DAY }, {});
  await cluster.advanceTime(DAY);
  await cluster.waitForQueue('reports');
  await queue.unschedule('daily');
  await cluster.advanceTime(100 * DAY);
  await cluster.waitForQueue('reports');
});

test('a waitFor call reports active faults on timeout, appears in report(), and shows its caller if it is not awaited', async () => {
  await using cluster = await startCluster();
  cluster.disturb({ seed: 7 });
  const fault = cluster.addFault({ requests: 'Fetch' });
  const hindrances = /after 0 ms; a disturbance with seed 7 is running; the fault {"requests":"Fetch"} is active/;
  await assert.rejects(cluster.waitForGroup('g', NOW), hindrances);
  for (const end of [cluster.reset, cluster.close]) {
    const waits = [
      cluster.waitForGroup('g'),
      cluster.waitForQueue('q'),
      cluster.waitForRecords('t'),
      fault.waitForHits(),
    ];
    const expected = { code: 'CLIENT_CLOSED', message: /Is an await missing/, stack: /waits\.test\./ };
    const rejections = Promise.all(waits.map((wait) => assert.rejects(wait, expected)));
    await cluster.report();
    assert.match(await cluster.report(), /Unfinished waits:\n {2}waitForGroup\("g"\): group g does not exist/);
    await end();
    await rejections;
  }
});

test('cluster methods that depend on a stopped broker fail with an error that names it', async () => {
  await using single = await startCluster({ topics: ['orders'] });
  await single.broker(1).stop();
  for (const call of [
    () => single.records('orders'),
    () => single.produce('orders', [{ value: 'lamp' }]),
    () => single.moveLeader('orders', 0),
    () => single.rebalance('g'),
    () => single.waitForGroup('g', NOW),
    () => single.waitForQueue('q', NOW),
    () => single.waitForRecords('orders', NOW),
  ]) {
    await assert.rejects(call, /broker 1 is stopped/);
  }
  assert.deepEqual((await Promise.all([single.records('orders'), single.broker(1).start()]))[0], []);

  const safe = { assignments: [[1, 2]], configs: { 'min.insync.replicas': '2' } };
  await using two = await startCluster({ brokers: 2, topics: { split: { assignments: [[1], [2]] }, safe } });
  await two.broker(2).kill();
  await assert.rejects(two.records('split'), /broker 2 is stopped, so split-1 has no leader/);
  await assert.rejects(two.waitForRecords('split', NOW), /broker 2 is stopped/);
  await assert.rejects(two.produce('safe', [{ value: 'lamp' }]), /safe-0 has too few in-sync replicas/);
  await two.produce('split', [{ partition: 0, value: 'lamp' }]);
});

test('records() omits aborted records by default, and honors isolation', async () => {
  for (const start of [startCluster, startBroker]) {
    await using cluster = await start({ topics: ['orders'] });
    const aborted = cluster
      .client()
      .producer({ transactionalId: 'shop' })
      .transaction(async (transaction) => {
        await transaction.send({ topic: 'orders', value: 'dropped' });
        throw new Error('undone');
      });
    await assert.rejects(aborted, /undone/);
    assert.equal((await cluster.records('orders')).length, 0);
    assert.equal((await cluster.records('orders', { isolation: 'read_uncommitted' })).length, 1);
    assert.equal((await cluster.records('orders', { isolation: 'read_committed' })).length, 0);
  }
});

test('transaction markers and aborted records do not count as lag', async () => {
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
  await cluster.waitForGroup('g', { members: 0, lag: 0 });
});

test('waitForQueue does not resolve while its worker has joined but not fetched', async () => {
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

test('waitForQueue resolves when all jobs are finished, or when the expected job counts remain', async () => {
  await using cluster = await startCluster();
  await assert.rejects(cluster.waitForQueue('mails', NOW), /queue mails does not exist/);
  const client = cluster.client();
  await client.admin().createQueue('mails');
  await assert.rejects(cluster.waitForQueue('mails', NOW), /queue mails has not received any jobs/);
  const queue = client.queue<string, unknown, string>('mails', { backoff: 60_000 });
  await queue.add('first');
  await assert.rejects(cluster.waitForQueue('mails', NOW), /never had a worker|no worker|1 waiting/);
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

test('closing or resetting the cluster prints each unfinished wait, unless a report has shown it', async (context) => {
  const print = context.mock.method(console, 'error', () => undefined);
  await using cluster = await startCluster();
  for (const [id, end] of [
    ['reported', () => cluster.report().then(() => cluster.reset())],
    ['first', () => cluster.reset()],
    ['second', () => cluster.close()],
  ]) {
    const rejection = assert.rejects(cluster.waitForGroup(id), { code: 'CLIENT_CLOSED' });
    await new Promise(setImmediate);
    await Promise.all([end(), rejection]);
  }
  assert.deepEqual(
    print.mock.calls.map(({ arguments: [text] }) => text),
    [
      'The test cluster was reset with unfinished waits:\n  waitForGroup("first"): group first does not exist',
      'The test cluster was closed with unfinished waits:\n  waitForGroup("second"): group second does not exist',
    ],
  );
});
