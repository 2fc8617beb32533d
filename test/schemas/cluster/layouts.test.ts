/** The schema registry with ZooKeeper, and in a cluster that was upgraded from the previous release. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { eventually } from '../../../src/common/base/until.test-support.ts';
import { avro, Client } from '../../../src/index.ts';
import { formatLayout, type Layout, PLAIN_LAYOUT } from '../../harness/cluster/layouts.ts';
import { registryUrls, startProcessCluster } from '../../harness/cluster/start-cluster.ts';
import { recordSchema, registryAt } from '../../harness/protocol/registry-requests.ts';

const TIMEOUT_MS = 60_000;
const topic = 'orders';
const LAYOUTS: readonly Layout[] = [
  { ...PLAIN_LAYOUT, nodes: 'zookeeper' },
  { ...PLAIN_LAYOUT, origin: 'previous-release' },
];

for (const layout of LAYOUTS) {
  test(`schemas and their deletion reach every broker and survive crashes: ${formatLayout(layout)}`, async (context) => {
    const cluster = await startProcessCluster({ layout, schemaRegistry: true });
    context.after(() => cluster.close());
    const registries = registryUrls(cluster).map((url) => registryAt(url));
    const statuses = (id: number) => Promise.all(registries.map((each) => each.status('GET', `/schemas/ids/${id}`)));
    const untilStatus = (id: number, status: number) =>
      eventually(async () => assert.deepEqual(await statuses(id), [status, status, status]), { timeoutMs: TIMEOUT_MS });
    await untilStatus(1, 404);

    const registered = await Promise.all(registries.map((each, at) => each.register(`s${at}`, recordSchema(`R${at}`))));
    assert.deepEqual(registered.map(({ id }) => id).sort(), [1, 2, 3]);
    await cluster.waitUntilInSync('_schemas', TIMEOUT_MS);
    assert.equal((await cluster.view('_schemas'))!.partitions[0]!.replicas.length, 3);

    await using client = new Client({ brokers: cluster.bootstrap });
    const configs = { 'confluent.value.schema.validation': 'true' };
    await client.admin().createTopic({ name: topic, partitions: 1, replicationFactor: 3, configs });
    await client.producer({ value: avro({ schema: recordSchema('Order') }) }).send({ topic, value: { count: 7 } });
    await assert.rejects(client.producer().send({ topic, value: 'no schema' }), { code: 'INVALID_RECORD' });

    const { id } = await registries[0]!.register('gone', recordSchema('Gone'));
    assert.deepEqual(await statuses(id), [200, 200, 200]);
    assert.equal(await registries[1]!.status('DELETE', '/subjects/gone'), 200);
    assert.equal(await registries[2]!.status('DELETE', '/subjects/gone?permanent=true'), 200);
    assert.deepEqual(await statuses(id), [404, 404, 404]);

    await Promise.all(cluster.nodes.map((node) => node.kill()));
    await cluster.startAll();
    await untilStatus(1, 200);
    await untilStatus(id, 404);
    await cluster.waitUntilInSync('_schemas', TIMEOUT_MS);
    assert.equal((await registries[0]!.register('next', recordSchema('Next'))).id, id + 1);
    await using consumer = client.consumer({ until: 'end', offsetReset: 'earliest', value: avro<{ count: number }>() });
    consumer.assign([{ topic, partition: 0 }]);
    const counts: number[] = [];
    for await (const { value } of consumer) counts.push(value!.count);
    assert.deepEqual(counts, [7]);
  });
}
