/** What monitoring sees, and what it costs clients, while brokers start and fail. */
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { planRebalance } from '../../src/client/admin/rebalance-plan.ts';
import { ProducerCore } from '../../src/client/producer/producer-core.ts';
import { Admin } from '../../src/client/public/admin/admin.ts';
import { readClusterState } from '../../src/client/public/admin/cluster-state.ts';
import { readLeaderCounts } from '../../src/server/broker/requests/leader-counts.ts';
import { totalLag } from '../../src/tools/console/api/snapshot/cluster-snapshot.ts';
import { SnapshotReader } from '../../src/tools/console/api/snapshot/snapshot-reader.ts';
import { ClusterSampler } from '../../src/tools/console/history/cluster-sampler.ts';
import { CLUSTER, groupSeries, topicSeries } from '../../src/tools/console/history/frames.ts';
import { localBroker } from '../../src/tools/console/history/local-broker.ts';
import { allGroups } from '../../src/tools/inspect/cluster/all-groups.ts';
import { allOffsets } from '../../src/tools/inspect/cluster/all-offsets.ts';
import { readOutlines } from '../../src/tools/inspect/cluster/read-outlines.ts';
import { type Layout, PLAIN_LAYOUT } from '../harness/cluster/layouts.ts';
import { ClusterWorld } from './cluster-world.ts';
import { describedMetrics, findFalseMetrics, scrapedMetrics } from './metric-invariants.ts';

const topic = 'orders';
const LAG_SUM = 'kafka_consumergroup_lag_sum{consumergroup="g",topic="orders"}';
/** More than the start checks itself. */
const MANY = 100;

/** Each partition has one record, which the group has not read. */
async function start(
  context: TestContext,
  nodes: Layout['nodes'],
  count: number,
  replicationFactor: number,
  options = {},
) {
  const config = { 'offsets.topic.num.partitions': '1', ...options };
  const world = new ClusterWorld({ seed: 1, layout: { ...PLAIN_LAYOUT, nodes }, brokers: 3, config });
  context.after(() => world.close());
  const run = <Result>(promise: Promise<Result>) => world.runUntilSettled(promise, 60_000);
  const until = async (isTrue: () => boolean) => assert.ok(await world.runUntil(isTrue, 60_000), String(isTrue));
  for (const each of world.hosts) each.start();
  await until(() => world.hosts.every(({ hasStarted }) => hasStarted));
  const client = world.client('client');
  const [admin, producer] = [new Admin(client), new ProducerCore(client)];
  await run(admin.createTopic({ name: topic, partitions: count, replicationFactor }));
  const partitions = Array.from({ length: count }, (_, partition) => ({ topic, partition }));
  await run(
    admin.commitGroupOffsets(
      'g',
      partitions.map((each) => ({ ...each, offset: 0n })),
    ),
  );
  await run(Promise.all(partitions.map((each) => producer.send({ ...each, value: 'x' }))));
  await world.runFor(100);
  const scrape = async () => {
    const serving = world.brokers.filter(({ hasStarted }) => hasStarted);
    const all = await run(Promise.all(serving.map(({ services }) => scrapedMetrics(services!))));
    return new Map(all.flatMap((metrics) => [...metrics]));
  };
  const truth = await scrape();
  assert.equal(truth.get(LAG_SUM), count);
  const watch = async (scrapes: number): Promise<void> => {
    for (let done = 0; done < scrapes; done++) {
      assert.deepEqual(findFalseMetrics(await scrape(), truth), []);
      await world.runFor(50);
    }
  };
  const host = world.brokers[0]!;
  const restart = async (): Promise<void> => {
    host.stop();
    await until(() => !host.isUp);
    host.start();
    await until(() => host.hasStarted);
  };
  return { world, host, client, admin, partitions, truth, run, scrape, watch, restart };
}

test('metrics are correct or absent while logs are waiting to be checked', async (context) => {
  const { host, restart, run, scrape, truth } = await start(context, 'single', MANY, 1);
  await restart();
  host.disk.fault = (operation, at) => (operation === 'list' && at.includes(topic) ? { code: 'EMFILE' } : undefined);
  const [described, scraped] = [await run(describedMetrics(host.services!)), await scrape()];
  assert.deepEqual([...findFalseMetrics(scraped, truth), ...findFalseMetrics(described, truth)], []);
  assert.ok(described.size < MANY && !scraped.has(LAG_SUM));
  host.disk.fault = undefined;
  await run(host.services!.logs.checkUnopened());
  assert.equal((await scrape()).get(LAG_SUM), MANY);
});

test("scrapes and the console's history report lags and newest records without opening a log", async (context) => {
  const { host, client, admin, restart, run, scrape, watch, truth } = await start(context, 'single', MANY, 1);
  const newest = async () => run(allOffsets(client, await run(admin.describeTopics([topic])), 'newest'));
  const before = await newest();
  await restart();
  await watch(20);
  assert.deepEqual(await scrape(), truth);
  assert.deepEqual(await newest(), before);
  const sample = await run(new ClusterSampler(client, admin, localBroker(host.services!)).read());
  const [, , lag, seconds] = sample.get(groupSeries('g'))!;
  assert.deepEqual([lag, seconds! > 0], [MANY, true]);
  assert.equal([...host.services!.replicas.unopened()].length, MANY);
});

test('a log needed by a request is opened ahead of logs queued for background opening', async (context) => {
  const { host, restart, run, partitions } = await start(context, 'single', MANY, 1);
  await restart();
  const { logs, replicas } = host.services!;
  const order: number[] = [];
  logs.openListeners.push(({ partition }) => order.push(partition));
  await run(
    Promise.all([...partitions.map((each) => logs.openLate([each])), replicas.untilOpen(partitions.slice(-1))]),
  );
  assert.ok(order.slice(0, 5).includes(MANY - 1), String(order));
});

test('metrics are correct or absent while killed brokers restart one by one', async (context) => {
  const { world, scrape, watch } = await start(context, 'dedicated', 6, 3);
  for (const each of world.brokers) each.kill();
  for (const each of world.brokers) {
    each.start();
    await watch(200);
  }
  assert.equal((await scrape()).get(LAG_SUM), 6);
});

test('no view reports a total lag while a partition has no leader', async (context) => {
  const { world, host, client, admin, run, scrape, watch } = await start(context, 'dedicated', 3, 1);
  host.kill();
  await watch(100);
  await world.runFor(10_000);
  assert.equal((await scrape()).has(LAG_SUM), false);
  const sample = await run(new ClusterSampler(client, admin).read());
  assert.equal(sample.get(groupSeries('g'))![2], NaN);
  const reader = new SnapshotReader(client, admin);
  const listed = await run(reader.readTopics(undefined));
  const { groups } = await run(reader.readDetails(listed, { previous: undefined, isChanged: false }));
  assert.equal(totalLag(groups!.get('g')!.partitions).lag, null);
});

test('no throughput metric or plan counts a leaderless partition as 0', async (context) => {
  const { world, host, client, admin, run } = await start(context, 'dedicated', 3, 1);
  const [sampler, reader] = [new ClusterSampler(client, admin), new SnapshotReader(client, admin)];
  const listed = () => run(reader.readTopics(undefined));
  const previous = await run(reader.readDetails(await listed(), { previous: undefined, isChanged: false }));
  await run(sampler.read());
  const lostId = host.services!.brokerId;
  host.kill();
  await world.runFor(15_000);
  const sample = await run(sampler.read());
  const { topics } = await run(reader.readDetails(await listed(), { previous, isChanged: false }));
  const { brokers, partitions } = await run(readClusterState(admin));
  const { moves } = planRebalance(
    brokers.filter(({ id }) => id !== lostId),
    partitions.filter(({ internal }) => !internal),
  );
  assert.deepEqual(
    {
      history: [CLUSTER, topicSeries(topic)].flatMap((series) => [...sample.get(series)!].slice(0, 2)),
      list: [topics.get(topic)!.recordsPerSecond, topics.get(topic)!.bytesPerSecond],
      plan: moves.map(({ bytes }) => bytes),
    },
    { history: [NaN, NaN, NaN, NaN], list: [undefined, undefined], plan: [undefined] },
  );
});

test('the history has no total lag while a coordinator is unavailable', async (context) => {
  const options = { 'offsets.topic.num.partitions': '3', 'offsets.topic.replication.factor': '1' };
  const { world, client, admin, run } = await start(context, 'dedicated', 1, 3, options);
  await run(admin.commitGroupOffsets('h', [{ topic, partition: 0, offset: 0n }]));
  const lags = async () => {
    const sample = await run(new ClusterSampler(client, admin).read());
    return [CLUSTER, topicSeries(topic), groupSeries('g')].map((series) => sample.get(series)![2]);
  };
  assert.deepEqual(await lags(), [2, 2, 1]);
  const { coordinator } = await run(admin.describeGroup('h'));
  world.brokers.find(({ services }) => services!.brokerId === coordinator)!.kill();
  await world.runFor(15_000);
  assert.deepEqual(await lags(), [NaN, NaN, 1]);
});

test('computing lag in seconds opens no log on another broker, for scrapes or for listings', async (context) => {
  const { world, host, client, admin, run, restart, watch, scrape } = await start(context, 'dedicated', 3 * MANY, 1);
  await restart();
  await world.runFor(5000);
  await watch(20);
  assert.equal([...(await scrape()).keys()].filter((name) => name.includes('lag_seconds')).length, 3 * MANY);
  const reader = new SnapshotReader(client, admin);
  const listed = await run(reader.readTopics(undefined));
  const { groups } = await run(reader.readDetails(listed, { previous: undefined, isChanged: false }));
  assert.ok(
    groups!
      .get('g')!
      .partitions.slice(0, 30)
      .every(({ lagSeconds }) => lagSeconds! > 0),
  );
  assert.equal([...host.services!.replicas.unopened()].length, MANY);
});

test('DescribeProducers opens no log, and the topic outline opens only the logs that it shows', async (context) => {
  const options = { 'producer.id.expiration.ms': '60000' };
  const { world, host, client, admin, run, restart, partitions } = await start(context, 'single', MANY, 1, options);
  const before = await run(admin.describeProducers(partitions));
  await restart();
  assert.deepEqual(await run(admin.describeProducers(partitions)), before);
  assert.equal([...host.services!.replicas.unopened()].length, MANY);
  await world.runFor(60_000);
  assert.ok((await run(admin.describeProducers(partitions))).every((each) => each.ok && each.producers.length === 0));
  const shown = (await run(client.topic(topic))).partitions.slice(0, 2);
  assert.equal((await run(readOutlines(client, topic, shown))).size, 2);
  assert.equal([...host.services!.replicas.unopened()].length, MANY - 2);
});

test('share group counts open no log, and match those of the open log', async (context) => {
  const { host, client, admin, run, restart, partitions } = await start(context, 'single', MANY, 1);
  const producer = new ProducerCore(client);
  for (let count = 0; count < 4; count++) await run(producer.send({ topic, partition: 0, value: 'x' }));
  const starts = partitions.slice(0, 3).map((each) => ({ ...each, offset: each.partition === 2 ? 1n : 0n }));
  await run(admin.resetShareGroupOffsets('s', starts));
  const { shareStates, quorum, clock } = host.services!;
  const key = { groupId: 's', topicId: quorum.image().topics.byName.get(topic)!.id, partition: 0 };
  const stored = await run(shareStates.read(key, 0));
  assert.ok(stored.ok);
  const stateBatches = [
    { firstOffset: 0, lastOffset: 0, deliveryState: 0, deliveryCount: 1, notBeforeMs: clock.wallMs() + 600_000 },
    { firstOffset: 1, lastOffset: 2, deliveryState: 2, deliveryCount: 1 },
  ];
  await run(shareStates.write(key, { ...stored, leaderEpoch: 0, deliveryCompleteCount: 2, stateBatches }));
  await restart();
  const services = host.services!;
  const look = async () => ({
    counts: await run(
      Promise.all(partitions.slice(0, 4).map((each) => readLeaderCounts(services, { ...each, groupId: 's' }, 5000))),
    ),
    lags: (await run(allGroups(client))).find(({ id }) => id === 's')!.offsets.map(({ lag }) => lag),
  });
  const unopened = await look();
  assert.deepEqual(unopened.lags, [3, 1, 0]);
  assert.equal([...services.replicas.unopened()].length, MANY);
  await run(services.logs.openLate(partitions));
  assert.deepEqual(unopened, await look());
});
