/** A topic with two replicas and unclean elections, whose former leader has compacted records that the new leader lacks. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ProducerCore } from '../../src/client/producer/producer-core.ts';
import { Admin } from '../../src/client/public/admin/admin.ts';
import { reaches } from '../../src/common/base/marks.test-support.ts';
import { markCounts } from '../../src/common/base/marks.ts';
import { readStateLog } from '../cluster/rollback/state-logs.ts';
import { PROFILES as topic } from '../cluster/rollback/state-workload.ts';
import { PLAIN_LAYOUT } from '../harness/cluster/layouts.ts';
import { ClusterWorld } from './cluster-world.ts';
import { DATA_DIRECTORY } from './node-properties.ts';
import { rebuildsOf, watchRebuildWrites } from './small-disks.ts';

const TIMEOUT_MS = 60_000;
const MIB = 2 ** 20;
const CONFIG = {
  'log.cleaner.enable': 'true',
  'log.cleaner.backoff.ms': '200',
  'auto.leader.rebalance.enable': 'false',
  'log.segment.delete.delay.ms': '0',
};
const TOPIC_CONFIGS = {
  'cleanup.policy': 'compact',
  'segment.ms': '100',
  'min.cleanable.dirty.ratio': '0',
  'min.insync.replicas': '1',
  'unclean.leader.election.enable': 'true',
};

async function start(context, { nodes = 'dedicated', replicaCount = 2, partitions = 1, configs = {} } = {}) {
  const world = new ClusterWorld({ seed: 1, brokers: 4, layout: { ...PLAIN_LAYOUT, nodes }, config: CONFIG });
  context.after(() => world.close());
  const run = (promise) => world.runUntilSettled(promise, TIMEOUT_MS);
  const until = async (isTrue) => assert.ok(await world.runUntil(isTrue, TIMEOUT_MS), String(isTrue));
  for (const host of world.hosts) host.start();
  await until(() => world.hosts.every(({ hasStarted }) => hasStarted));
  const replicas = world.brokers.slice(0, replicaCount);
  const client = world.client('client');
  const admin = new Admin(client);
  await run(
    admin.createTopic({
      name: topic,
      assignments: new Array(partitions).fill(replicas.map(({ brokerId }) => brokerId)),
      configs: { ...TOPIC_CONFIGS, ...configs },
    }),
  );
  const producer = new ProducerCore(client, {});
  const state = () => world.brokers.at(-1).services.quorum.image().topics.byName.get(topic).partitions[0];
  const write = async (key, ...values) => {
    for (const value of values) {
      for (let partition = 0; partition < partitions; partition++)
        await run(producer.send({ topic, partition, key, value }));
      await world.runFor(500);
    }
  };
  await write('name', 'old');
  return {
    world,
    run,
    until,
    admin,
    replicas,
    state,
    write,
    producer,
    straysOf: ({ disk }) => [...disk.find(DATA_DIRECTORY).entries.keys()].filter((name) => name.endsWith('-stray')),
    values: async () => {
      await until(() => state().isr.length === replicaCount);
      await world.runFor(1000);
      const log = await run(readStateLog(client, topic, state().isr));
      return log.replicas.map(({ latest }) => String(latest.get('name')?.value));
    },
  };
}

/** Resolves at the moment at which `former` has an empty log. */
async function beginRebuild({ replicas: [former, stale], write, until, state }) {
  stale.kill();
  await write('name', 'lost', 'lost', 'lost');
  former.kill();
  stale.start();
  await until(() => state().leader === stale.brokerId);
  former.start();
  await reaches('replica is rebuilt', () => until(() => former.replica(topic, 0)?.log.endOffset === 0));
  return { former, stale };
}

for (const nodes of ['dedicated', 'zookeeper']) {
  for (const crash of ['no crash', 'kill', 'losePower']) {
    test(`no election chooses a replica that is being rebuilt: ${nodes}, ${crash}`, async (context) => {
      const cluster = await start(context, { nodes });
      const { former, stale } = await beginRebuild(cluster);
      stale.kill();
      former[crash]?.();
      former.start();
      await cluster.world.runFor(10_000);
      await cluster.run(cluster.admin.electLeaders('unclean', [{ topic, partition: 0 }]));
      await cluster.world.runFor(1000);
      assert.equal(cluster.state().leader, -1);
      stale.start();
      assert.deepEqual(await cluster.values(), ['old', 'old']);
      stale.kill();
      await cluster.until(() => cluster.state().leader === former.brokerId);
    });
  }
}

test('the former log stays, even if the rebuild ends with a leader that has lost its disk', async (context) => {
  const { world, admin, run, values, straysOf, ...cluster } = await start(context);
  await cluster.write('other', 'last copy');
  const { former, stale } = await beginRebuild(cluster);
  stale.loseDisk();
  stale.start();
  await world.runFor(10_000);
  await run(admin.electLeaders('unclean', [{ topic, partition: 0 }]));
  await values();
  const files = straysOf(former).flatMap((name) => [...former.disk.find(`${DATA_DIRECTORY}/${name}`).entries.values()]);
  for (const value of ['last copy', 'lost'])
    assert.ok(
      files.some((file) => file.content().includes(value)),
      value,
    );
});

test('a copy is complete only when all common records are durable, even if the high watermark is stale', async (context) => {
  const cluster = await start(context);
  for (let key = 0; key < 20; key++) await cluster.write(`key ${key}`, 'x'.repeat(500_000));
  const { former, stale } = await beginRebuild(cluster);
  context.mock.getter(stale.replica(topic, 0), 'highWatermark', () => 1);
  await cluster.until(() => rebuildsOf(former).length > 0);
  await cluster.until(() => rebuildsOf(former).length === 0);
  assert.equal(former.replica(topic, 0).log.recoveryPoint, 21);
});

test('a replica that has only copied a compacted log is rebuilt too', async (context) => {
  const { replicas, write, until, state, values } = await start(context, { replicaCount: 3 });
  const [leader, stale, copy] = replicas;
  stale.kill();
  copy.loseDisk();
  await write('name', 'lost', 'lost', 'lost');
  copy.changes = { 'log.cleaner.enable': 'false' };
  copy.start();
  await until(() => state().isr.length === 1);
  await until(() => state().isr.includes(copy.brokerId));
  for (const host of [copy, leader]) host.losePower();
  stale.start();
  await until(() => state().leader === stale.brokerId);
  for (const host of [copy, leader]) host.start();
  assert.deepEqual(await values(), ['old', 'old', 'old']);
});

test('a replica that loses only records above its compacted range is truncated', async (context) => {
  const { replicas, write, until, state, values } = await start(context);
  const [former, stale] = replicas;
  await write('name', 'new', 'new');
  await former.services.logs.cleaner.close();
  const rebuilds = markCounts.get('replica is rebuilt');
  stale.kill();
  await write('name', 'lost');
  former.kill();
  stale.start();
  await until(() => state().leader === stale.brokerId);
  former.changes = { 'log.cleaner.enable': 'false' };
  former.start();
  assert.deepEqual(await values(), ['new', 'new']);
  assert.equal(markCounts.get('replica is rebuilt'), rebuilds);
});

test('a replica drops its divergent records even if its leader copied the log after compaction', async (context) => {
  const { replicas, write, until, state, values } = await start(context, { replicaCount: 3 });
  const [first, second, third] = replicas;
  await first.services.logs.cleaner.close();
  for (const host of [second, third]) host.kill();
  await write('name', 'lost');
  first.kill();
  second.start();
  await until(() => state().leader === second.brokerId);
  // Compaction removes the first records of the new epoch, so the next replica cannot see where that epoch began.
  await write('other', 'a', 'b', 'c', 'd');
  third.start();
  await until(() => state().isr.includes(third.brokerId));
  second.kill();
  await until(() => state().leader === third.brokerId);
  for (const host of [first, second]) host.start();
  assert.deepEqual(await values(), ['old', 'old', 'old']);
});

const filesOf = ({ disk }, name) => disk.find(`${DATA_DIRECTORY}/${name}`).entries;
const holds = (host, name, text) => [...filesOf(host, name).values()].some((file) => file.content().includes(text));

test('a replica that is truncated instead of rebuilt saves the committed records that only it has', async (context) => {
  const cluster = await start(context, { configs: { 'min.compaction.lag.ms': '3600000' } });
  const { replicas, write, until, state, run, admin, straysOf } = cluster;
  const [former, stale] = replicas;
  const configure = (set) => run(admin.alterConfigs([{ type: 'topic', name: topic, set }]));
  await write('name', 'new', 'new');
  await configure({ 'segment.ms': '3600000' });
  former.kill();
  former.changes = { 'replica.high.watermark.checkpoint.interval.ms': '3600000' };
  former.start();
  await until(() => former.hasStarted && state().leader === stale.brokerId && state().isr.length === 2);
  stale.kill();
  await write('other', 'only copy');
  await configure({ 'min.compaction.lag.ms': '0' });
  await until(() => former.replica(topic, 0).log.compaction.firstDirtyOffset > 0);
  const rebuilds = markCounts.get('replica is rebuilt');
  former.losePower();
  stale.start();
  await until(() => state().leader === stale.brokerId);
  former.start();
  assert.deepEqual(await cluster.values(), ['new', 'new']);
  assert.equal(markCounts.get('replica is rebuilt'), rebuilds);
  assert.deepEqual(
    straysOf(former).map((name) => holds(former, name, 'only copy')),
    [true],
  );
});

test('rebuilds wait for disk space, say how much they need, and take turns', async (context) => {
  const cluster = await start(context, { partitions: 3, configs: { 'segment.bytes': String(MIB) } });
  const { world, until, run, admin, producer, straysOf } = cluster;
  for (let key = 0; key < 6; key++) await cluster.write(`key ${key}`, 'x'.repeat(900_000));
  const [{ disk, brokerId }] = cluster.replicas;
  await run(admin.createTopic({ name: 'clicks', assignments: [[brokerId]] }));
  await world.runFor(1000);
  disk.capacityBytes = disk.usedBytes + 7 * MIB;
  world.afterEvent = watchRebuildWrites(world);
  const { former } = await beginRebuild(cluster);
  for (const restarts of [false, true]) {
    if (restarts) former.kill();
    former.start();
    await world.runFor(15_000);
    const messages = rebuildsOf(former).map(({ failure }) => failure.message);
    assert.equal(messages.length, 3);
    for (const message of messages)
      assert.match(message, /needs 9\.2 MiB of free space in \S+, which is 2\.\d MiB more .* former log is \S+-stray$/);
    assert.ok(!cluster.state().isr.includes(brokerId));
  }
  await run(producer.send({ topic: 'clicks', value: 'x'.repeat(500_000) }));
  // There is room for one copy at a time.
  disk.capacityBytes += 5 * MIB;
  await until(() => {
    assert.ok(disk.capacityBytes - disk.usedBytes > 3 * MIB);
    return rebuildsOf(former).length === 0;
  });
  assert.deepEqual(await cluster.values(), ['old', 'old']);
  assert.ok((await run(former.services.logs.strayBytes(DATA_DIRECTORY))) < 3 * MIB);
  assert.deepEqual(
    straysOf(former).map((name) => holds(former, name, 'lost')),
    [true, true, true],
  );
});

test('a copy pauses if other data takes its space', async (context) => {
  const cluster = await start(context, { configs: { 'segment.bytes': String(MIB) } });
  for (let key = 0; key < 8; key++) await cluster.write(`key ${key}`, 'x'.repeat(900_000));
  const { former } = await beginRebuild(cluster);
  const { disk } = former;
  await cluster.until(() => former.replica(topic, 0).log.size > 0);
  disk.capacityBytes = disk.usedBytes + 5 * MIB;
  await cluster.world.runFor(15_000);
  assert.match(rebuildsOf(former)[0].kind.summary, /waiting for disk space/);
  assert.ok(disk.capacityBytes - disk.usedBytes > 2 * MIB);
  disk.capacityBytes += 20 * MIB;
  assert.deepEqual(await cluster.values(), ['old', 'old']);
});

for (const isDown of [false, true]) {
  test(`deleting a topic deletes its former logs and no other stray log: the broker is ${isDown ? 'down' : 'up'}`, async (context) => {
    const cluster = await start(context);
    const { world, straysOf } = cluster;
    const { former } = await beginRebuild(cluster);
    await cluster.values();
    const [name] = straysOf(former);
    former.kill();
    // Earlier releases gave a former log such a name.
    const other = `${topic}-0.${'a'.repeat(32)}-stray`;
    const fileSystem = former.disk.boot();
    fileSystem.makeDirectory(`${DATA_DIRECTORY}/${other}`);
    const metadata = fileSystem.readFile(`${DATA_DIRECTORY}/${topic}-0/partition.metadata`);
    fileSystem.replaceFile(`${DATA_DIRECTORY}/${other}/partition.metadata`, metadata);
    if (!isDown) former.start();
    await world.runFor(10_000);
    assert.deepEqual(straysOf(former), [name, other]);
    await cluster.run(cluster.admin.deleteTopic(topic));
    former.start();
    await world.runFor(10_000);
    assert.deepEqual(
      [...filesOf(former, '').keys()].filter((each) => each.startsWith(topic)),
      [other],
    );
  });
}

test('a simulated compaction does not depend on the load of the real event loop', async (context) => {
  const digests = [];
  for (const utilization of [0, 1]) {
    context.mock.method(performance, 'eventLoopUtilization', () => ({ idle: 0, active: 1000, utilization }));
    const { world, write, replicas } = await start(context);
    await write('name', 'new', 'newer', 'newest');
    assert.ok(replicas[0].replica(topic, 0).log.compaction.firstDirtyOffset > 0);
    digests.push(world.trace.digest);
  }
  assert.equal(digests[0], digests[1]);
});
