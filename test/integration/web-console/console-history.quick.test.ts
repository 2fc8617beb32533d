/** The history of the console, sampled from a live broker. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import type { PartitionLag } from '../../../src/client/admin/group-lag.ts';
import { BrokerConnection } from '../../../src/client/cluster/broker-connection.ts';
import { Cluster } from '../../../src/client/cluster/cluster.ts';
import { systemDependencies } from '../../../src/client/cluster/dependencies.ts';
import { ProducerCore } from '../../../src/client/producer/producer-core.ts';
import { Admin } from '../../../src/client/public/admin/admin.ts';
import { Client } from '../../../src/client/public/client.ts';
import { systemClock } from '../../../src/common/base/clock.ts';
import { silentLogger } from '../../../src/common/base/logging/logger.ts';
import { SimulatedClock } from '../../../src/common/base/simulated-clock.test-support.ts';
import { describeLogDirs } from '../../../src/common/protocol/apis/describe-log-dirs.ts';
import { describeShareGroupOffsets } from '../../../src/common/protocol/apis/describe-share-group-offsets.ts';
import { offsetFetch } from '../../../src/common/protocol/apis/offset-fetch.ts';
import { ErrorCode } from '../../../src/common/protocol/error-codes.ts';
import { disk } from '../../../src/server/system/files/disk.ts';
import { makeTemporaryDirectory } from '../../../src/server/system/files/temporary-directory.ts';
import { startBroker } from '../../../src/testing/embedded.ts';
import type { History as Points } from '../../../src/tools/console/api/api-types.ts';
import type { ApiRequest } from '../../../src/tools/console/api/route.ts';
import { ClusterSampler } from '../../../src/tools/console/history/cluster-sampler.ts';
import { CLUSTER, groupSeries, type Row, type Sample, topicSeries } from '../../../src/tools/console/history/frames.ts';
import { History } from '../../../src/tools/console/history/history.ts';
import { historyRoutes } from '../../../src/tools/console/history/routes.ts';
import { sourcesOf } from '../../../src/tools/console/history/series-sources.ts';

const RECORDS = 100;
const PASSED_MS = 100_000;
const AGE_MS = 50_000;

test('samples include topic throughput and group lag, and the API returns them', async () => {
  await using broker = await startBroker({ topics: { orders: 2, idle: 1 } });
  let passedMs = 0;
  const clock = { ...systemClock, monotonicMs: () => systemClock.monotonicMs() + passedMs };
  await using cluster = new Cluster({ bootstrapServers: broker.bootstrapServers }, { ...systemDependencies, clock });
  const admin = new Admin(cluster);
  const sampler = new ClusterSampler(cluster, admin);
  await sampler.read();
  await using producer = new ProducerCore(cluster);
  const timestamp = Date.now() - AGE_MS;
  for (let index = 0; index < RECORDS; index++) {
    producer.write({ topic: 'orders', partition: 0, value: 'x'.repeat(100), timestamp });
  }
  await producer.flush();
  await admin.commitGroupOffsets('billing', [{ topic: 'orders', partition: 0, offset: 40n }]);
  passedMs = PASSED_MS;
  const sample = await sampler.read();

  const assertBusy = (row: Row): void => {
    const [records, bytes, lag, lagSeconds] = row as unknown as [number, number, number, number];
    // The time that the test itself takes makes the rates a little lower. The commit is a record too.
    assert.ok(records > 0.5 && records <= (RECORDS + 1) / (PASSED_MS / 1000), `${records} records/s`);
    assert.ok(bytes > 50 && bytes < 200, `${bytes} bytes/s`);
    assert.equal(lag, 60);
    assert.ok(lagSeconds >= AGE_MS / 1000, `${lagSeconds} s`);
  };
  assertBusy(sample.get(CLUSTER)!);
  assertBusy(sample.get(topicSeries('orders'))!);
  assert.deepEqual([...sample.get(topicSeries('idle'))!], [0, 0, NaN, NaN]);
  assert.equal(sample.get(groupSeries('billing'))![2], 60);

  const directory = makeTemporaryDirectory('sluice-history');
  const history = await historyWith(sample, directory);
  try {
    const read = (query: Readonly<Record<string, string>>): Promise<unknown> => {
      const request = { query: new URLSearchParams(query), cluster, admin } as unknown as ApiRequest;
      return historyRoutes(history)[0]!.handle(request);
    };
    assert.deepEqual(((await read({ series: 'lag', group: 'billing' })) as Points).values, [60]);
    assert.deepEqual(((await read({ series: 'lag', topic: 'idle' })) as Points).values, [null]);
    await assert.rejects(read({ series: 'lag', topic: 'missing' }), { code: 'UNKNOWN_TOPIC_OR_PARTITION' });
    await assert.rejects(read({ series: 'other' }), { code: 'INVALID_ARGUMENT' });
  } finally {
    await history.close();
    await disk.removeTree(directory);
  }
});

test("throughput includes a topic's first records, even those produced before the first sample or live chart", async () => {
  await using broker = await startBroker();
  let nowMs = 0;
  const clock = { ...systemClock, monotonicMs: () => nowMs };
  await using cluster = new Cluster({ bootstrapServers: broker.bootstrapServers }, { ...systemDependencies, clock });
  await using client = new Client({ brokers: broker.bootstrapServers });
  const sampler = new ClusterSampler(cluster, new Admin(cluster), undefined, { atMs: 0, ids: new Set() });
  for (const topic of ['first', 'second']) {
    await client.admin().createTopic({ name: topic, partitions: 2 });
    await client.producer().sendAll(Array.from({ length: RECORDS }, () => ({ topic, value: 'x' })));
    nowMs += 1000;
    for (const sample of [await sampler.fork().read(), await sampler.read()])
      for (const series of [CLUSTER, topicSeries(topic)]) assert.equal(sample.get(series)![0], RECORDS, series);
  }
});

test('the sampler sends DescribeLogDirs only for partitions that have new records', async (context) => {
  await using broker = await startBroker({ topics: { orders: 3, idle: 2 } });
  await using cluster = new Cluster({ bootstrapServers: broker.bootstrapServers });
  await using producer = new ProducerCore(cluster);
  const sampler = new ClusterSampler(cluster, new Admin(cluster));
  await sampler.read();
  await producer.send({ topic: 'orders', partition: 1, value: 'x' });
  const { mock } = context.mock.method(cluster, 'call');
  await sampler.read();
  await sampler.read();
  const asked = mock.calls.flatMap(({ arguments: [, api, body] }) => (api?.key === describeLogDirs.key ? [body] : []));
  assert.deepEqual(asked, [{ topics: [{ topic: 'orders', partitions: [1] }] }]);
});

test("a queue's lag excludes finished jobs behind a delayed job", async () => {
  await using broker = await startBroker({ config: { 'share.coordinator.state.topic.num.partitions': '1' } });
  await using client = new Client({ brokers: broker.bootstrapServers });
  await using queue = client.queue<string>('emails');
  await queue.addAll([
    { value: 'tomorrow', delayMs: 86_400_000 },
    { id: 'now', value: 'now' },
  ]);
  void queue.process(() => 'sent');
  await queue.result('now');
  await using cluster = new Cluster({ bootstrapServers: broker.bootstrapServers });
  const admin = new Admin(cluster);
  const sample = await new ClusterSampler(cluster, admin).read();
  const [{ lag }] = (await admin.groupLag(await admin.describeGroup('emails'))) as [PartitionLag];
  assert.equal(sample.get(groupSeries('emails'))![2], lag);
  assert.ok(lag! < 2, `lag ${lag}`);
});

test('the sources of a lag series are listed while a coordinator is down', async (context) => {
  await using broker = await startBroker({ topics: { orders: 1 } });
  await using cluster = new Cluster({ bootstrapServers: broker.bootstrapServers });
  for (const group of ['billing', 'unavailable'])
    await new Admin(cluster).commitGroupOffsets(group, [{ topic: 'orders', partition: 0, offset: 0n }]);
  const errorCode = ErrorCode.COORDINATOR_NOT_AVAILABLE;
  const { request } = BrokerConnection.prototype;
  async function duringOutage(this: BrokerConnection, ...call: Parameters<typeof request>): Promise<unknown> {
    if (call[0].key === describeShareGroupOffsets.key) {
      const topics = [{ topicName: 'jobs', partitions: [{ partitionIndex: 0, startOffset: -1, errorCode }] }];
      return { groups: [{ groupId: 'emails', errorCode: ErrorCode.NONE, topics }] };
    }
    const response = await request.apply(this, call);
    if (call[0].key !== offsetFetch.key) return response;
    const { groups } = response as { groups: { groupId: string }[] };
    return {
      groups: groups.map((each) => (each.groupId === 'unavailable' ? { ...each, errorCode, topics: [] } : each)),
    };
  }
  context.mock.method(BrokerConnection.prototype, 'request', duringOutage as typeof request);
  assert.deepEqual(await sourcesOf(cluster, { topic: 'orders' }), ['billing']);
  assert.deepEqual(await sourcesOf(cluster, { group: 'emails' }), ['jobs']);
});

async function historyWith(sample: Sample, directory: string): Promise<History> {
  const clock = new SimulatedClock();
  const dependencies = { clock, logger: silentLogger, fileSystem: disk };
  const history = new History({ directory, readSample: async () => sample }, dependencies);
  // Resolves when the files are open.
  await history.read(CLUSTER, 'lag');
  clock.advance(5000);
  await setImmediate();
  return history;
}
