/** Brokers continue a cluster on ZooKeeper with the znodes and data directories of a released version. */

import assert from 'node:assert/strict';
import { readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { Client } from 'sluice';
import { systemClock } from '../../src/common/base/clock.ts';
import { seededRandom } from '../../src/common/base/random.ts';
import { eventually, until } from '../../src/common/base/until.test-support.ts';
import { nodeTransport, type Transport } from '../../src/common/network/transport.ts';
import { makeTemporaryDirectory } from '../../src/server/system/files/temporary-directory.ts';
import { SimulatedEnsemble } from '../../src/server/zookeeper/ensemble.test-support.ts';
import { type InProcessNode, startTestBroker } from '../harness/sluice/test-broker.ts';
import { projectRoot } from '../harness/system/paths.ts';
import { describe } from './capture-data.ts';
import { configOf, describeMetadata, ROOT } from './capture-zookeeper-cluster.ts';
import { restoreTree } from './file-tree.ts';

interface ReleasedCluster {
  readonly contents: { readonly metadata: Readonly<Record<string, unknown>> };
  /** Data by path below the root, parents first. */
  readonly znodes: Readonly<Record<string, string>>;
}

const folder = join(projectRoot, 'test/released/786f72c');
const released = JSON.parse(readFileSync(join(folder, 'zookeeper-cluster.json'), 'utf8')) as ReleasedCluster;

/** An ensemble in memory, on the real clock, with the released znodes. */
function startEnsemble(): SimulatedEnsemble {
  const ensemble = new SimulatedEnsemble({ servers: 1 }, { clock: systemClock, random: seededRandom(1) });
  for (const [path, data] of Object.entries(released.znodes)) {
    ensemble.writeByHand([{ kind: 'create', path: path === '/' ? ROOT : ROOT + path, data: Buffer.from(data) }]);
  }
  return ensemble;
}

/** Connects to the ensemble in memory, and to everything else over real sockets. */
function transportTo(ensemble: SimulatedEnsemble, client: string): Transport {
  const simulated = ensemble.transport(client);
  return {
    listen: (address, listener) => nodeTransport.listen(address, listener),
    connect: (address, listener) =>
      (ensemble.connect.startsWith(`${address.host}:`) ? simulated : nodeTransport).connect(address, listener),
  };
}

/** Waits until the replicas of both brokers are in sync. */
async function waitForMetadata(address: string, expected: Readonly<Record<string, unknown>>): Promise<void> {
  await eventually(async () => assert.deepEqual(await describeMetadata(address), expected));
}

async function producerIds(client: Client): Promise<number[]> {
  const [described] = await client.admin().describeProducers([{ topic: 'orders', partition: 0 }]);
  assert.ok(described!.ok);
  return described!.producers.map(({ producerId }) => Number(producerId));
}

test('brokers continue the cluster that 786f72c had on ZooKeeper', async () => {
  const root = makeTemporaryDirectory('sluice-released');
  const ensemble = startEnsemble();
  const brokers: InProcessNode[] = [];
  const start = async (id: number): Promise<string> => {
    const config = { ...configOf(id, root), 'zookeeper.connect': `${ensemble.connect}${ROOT}` };
    const broker = await startTestBroker({ config, transport: transportTo(ensemble, `broker-${id}`) });
    brokers.push(broker);
    return `127.0.0.1:${broker.port}`;
  };
  try {
    restoreTree(join(folder, 'zookeeper-cluster.json.gz'), root);
    const address = await start(1);
    await start(2);
    await using client = new Client({ brokers: address });
    const admin = client.admin();
    const { metadata, ...contents } = released.contents;
    assert.deepEqual(await describe(address), contents);
    await waitForMetadata(address, metadata);
    await start(3);
    await until(async () => (await admin.ongoingReassignments()).length === 0);
    const [orders] = await admin.describeTopics(['orders']);
    assert.ok(orders!.ok);
    assert.deepEqual(orders!.partitions[0]!.replicas, [3, 2]);
    const { offset } = await client.producer().send({ topic: 'orders', partition: 0, value: 'new' });
    assert.equal(offset, 8n);
    const { block_end: lastAllocated } = JSON.parse(released.znodes['/latest_producer_id_block']!);
    const newIds = (await producerIds(client)).filter((id) => id > Number(lastAllocated));
    assert.equal(newIds.length, 1, 'the new producer has an id that was never allocated before');
    await admin.createTopic({ name: 'new', partitions: 1, replicationFactor: 3 });
    const problems = brokers.flatMap(({ lines }) => lines.filter(({ level }) => level === 'error'));
    assert.deepEqual(problems, []);
  } finally {
    for (const broker of brokers.toReversed()) await broker.close();
    ensemble.close();
    rmSync(root, { recursive: true, force: true });
  }
});
