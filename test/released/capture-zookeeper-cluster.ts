/**
 * Writes the znodes and data directories of a cluster on ZooKeeper, so that tests can continue it with later versions.
 *
 * usage: node test/released/capture-zookeeper-cluster.ts SLUICE FOLDER
 *
 * SLUICE is the file dist/bundle/cli/main.js of the released version, whose brokers this program starts. It stops them in
 * the order 3, 2, 1. After it stops broker 3, it starts to move a replica there, so the reassignment stays incomplete.
 */
import assert from 'node:assert/strict';
import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Client, string } from 'sluice';
import { systemClock } from '../../src/common/base/clock.ts';
import { silentLogger } from '../../src/common/base/logging/logger.ts';
import { systemRandom } from '../../src/common/base/random.ts';
import { until } from '../../src/common/base/until.test-support.ts';
import { nodeTransport } from '../../src/common/network/transport.ts';
import { makeTemporaryDirectory } from '../../src/server/system/files/temporary-directory.ts';
import { openSession } from '../../src/server/zookeeper/session.ts';
import type { ZooKeeper } from '../../src/server/zookeeper/zookeeper.ts';
import { startEnsemble } from '../harness/kafka/zookeeper.ts';
import { type BrokerProcess, startBrokerProcess } from '../harness/sluice/sluice-process.ts';
import { describe } from './capture-data.ts';
import { saveTree } from './file-tree.ts';

/** The root in `zookeeper.connect`. */
export const ROOT = '/kafka';

/** The configuration of a broker whose data directories are below `root`. */
export function configOf(id: number, root: string): Record<string, string> {
  const directories = ['a', 'b'].map((name) => join(root, String(id), name));
  return {
    'node.id': String(id),
    'log.dirs': directories.join(),
    'broker.rack': `rack-${id % 2}`,
    'min.insync.replicas': '1',
    'offsets.topic.num.partitions': '2',
    'offsets.topic.replication.factor': '2',
    'log.index.size.max.bytes': '4096',
    'log.cleaner.enable': 'false',
  };
}

const DYNAMIC_SOURCES: ReadonlySet<string> = new Set(['topic', 'broker', 'all brokers', 'group']);

/** Returns what the brokers report about the cluster, besides topics, records and groups. */
export async function describeMetadata(brokers: string): Promise<Record<string, unknown>> {
  await using client = new Client({ brokers });
  const admin = client.admin();
  const names = (await admin.listTopics()).map(({ name }) => name).sort();
  const topics = (await admin.describeTopics(names)).map((each) => {
    assert.ok(each.ok);
    return [each.name, each.partitions.map(({ replicas, inSync }) => ({ replicas, inSync: inSync.toSorted() }))];
  });
  const resources = await admin.listConfigResources();
  const described = await admin.describeConfigs(resources.filter(({ type }) => type !== 'broker-logger'));
  const configs = described.map((each) => {
    assert.ok(each.ok);
    const own = each.entries.filter(({ source }) => DYNAMIC_SOURCES.has(source));
    return [`${each.type} ${each.name}`, own.map(({ name, value }) => `${name}=${value}`)];
  });
  const features = await admin.describeFeatures();
  return {
    topics: Object.fromEntries(topics),
    configs: Object.fromEntries(configs),
    // Later versions support more features and levels.
    features: Object.fromEntries(features.flatMap(({ name, level }) => (level > 0 ? [[name, level]] : []))),
    reassignments: await admin.ongoingReassignments(),
  };
}

async function fill(brokers: string): Promise<void> {
  await using client = new Client({ brokers });
  const admin = client.admin();
  await until(async () => (await admin.describeCluster()).brokers.length >= 3);
  const created = await admin.createTopics([
    {
      name: 'orders',
      assignments: [
        [1, 2],
        [2, 3],
        [3, 1],
      ],
      configs: { 'retention.ms': '-1' },
    },
    {
      name: 'customers',
      assignments: [[2, 1, 3]],
      configs: { 'cleanup.policy': 'compact', 'min.insync.replicas': '2' },
    },
    { name: 'gone', partitions: 2, replicationFactor: 3 },
  ]);
  assert.ok(created.every(({ ok }) => ok));
  await admin.deleteTopic('gone');
  await send(client, 'first');
  await admin.commitGroupOffsets('classic-group', [{ topic: 'orders', partition: 1, offset: 3n, metadata: 'note' }]);
  const altered = await admin.alterConfigs([
    { type: 'broker', name: '', set: { 'log.retention.ms': '-1' } },
    { type: 'broker', name: '2', set: { 'log.cleaner.threads': '2' } },
    { type: 'group', name: "a group's name/1", set: { 'consumer.session.timeout.ms': '50000' } },
  ]);
  for (const each of altered) assert.ok(each.ok, JSON.stringify(each));
}

async function send(client: Client, round: string): Promise<void> {
  await using producer = client.producer({ key: string, value: string });
  for (let n = 0; n < 12; n++) {
    const timestamp = 1_790_000_000_000 + n;
    await producer.send({ topic: 'orders', partition: n % 3, key: `${round}-${n}`, value: String(n), timestamp });
    await producer.send({ topic: 'customers', key: `customer-${n % 4}`, value: `${round}-${n}`, timestamp });
  }
}

/** Returns the persistent znodes below `path` with their data, parents first. */
async function readZnodes(session: ZooKeeper, path: string): Promise<[string, string][]> {
  const { children } = await session.getChildren(path);
  const { data, stat } = await session.getData(path);
  assert.equal(stat.ephemeralOwner, 0n, `${path} belongs to a broker that still runs`);
  const text = data.toString();
  assert.ok(Buffer.from(text).equals(data), `${path} is not text`);
  const below = await Promise.all(
    [...children].sort().map((name) => readZnodes(session, `${path === '/' ? '' : path}/${name}`)),
  );
  return [[path, text], ...below.flat()];
}

async function capture(main: string, folder: string): Promise<void> {
  const root = makeTemporaryDirectory('sluice-capture');
  const ensemble = await startEnsemble(1);
  const connect = `${ensemble.connect}${ROOT}`;
  const start = (id: number): Promise<BrokerProcess> =>
    startBrokerProcess(join(root, String(id)), {
      main,
      settings: { ...configOf(id, root), 'zookeeper.connect': connect },
    });
  try {
    const brokers = [await start(1), await start(2), await start(3)] as const;
    const address = `127.0.0.1:${brokers[0].port}`;
    await fill(address);
    await brokers[2].stop();
    {
      await using client = new Client({ brokers: address });
      const [moved] = await client.admin().reassignPartitions([{ topic: 'orders', partition: 0, replicas: [3, 2] }]);
      assert.ok(moved!.ok);
      await send(client, 'second');
    }
    const contents = { ...(await describe(address)), metadata: await describeMetadata(address) };
    await brokers[1].stop();
    await brokers[0].stop();
    const session = openSession(
      { connect, sessionTimeoutMs: 5000, connectionTimeoutMs: 5000, maxInFlight: 10 },
      { clock: systemClock, random: systemRandom, transport: nodeTransport, logger: silentLogger },
    );
    const znodes = await readZnodes(session, '/');
    await session.close();
    writeFileSync(
      join(folder, 'zookeeper-cluster.json'),
      `${JSON.stringify({ contents, znodes: Object.fromEntries(znodes) }, null, 1)}\n`,
    );
    saveTree(join(folder, 'zookeeper-cluster.json.gz'), root);
  } finally {
    await ensemble.close();
    rmSync(root, { recursive: true, force: true });
  }
}

if (process.argv[1] === import.meta.filename) await capture(process.argv[2]!, process.argv[3]!);
