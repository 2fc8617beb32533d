/** Services that a test file starts once, with clients that the cluster does not close. */

import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { Client } from '../../../src/client/public/client.ts';
import { avro } from '../../../src/client/schemas/serdes.ts';
import { startCluster, type TestCluster } from '../../../src/testing/test-cluster.ts';
import { until } from '../../../src/testing/until.ts';

const PATIENT = { timeoutMs: 30_000 };
const ROUNDS = ['a', 'b', 'c'];

const clientOf = (cluster: TestCluster) => new Client(cluster.clientSettings().sluice);
const recordSchema = (name: string, field: string, type = 'int') => ({
  type: 'record',
  name,
  fields: [{ name: field, type }],
});

async function callRegistry(cluster: TestCluster, path: string, body?: object): Promise<unknown> {
  const response = await fetch(`${cluster.schemaRegistryUrl}${path}`, {
    headers: { 'content-type': 'application/json', connection: 'close' },
    ...(body && { method: 'POST', body: JSON.stringify(body) }),
  });
  assert.equal(response.status, 200);
  return response.json();
}

const CHANGES = {
  'a reset': (cluster: TestCluster) => cluster.reset(),
  'its topic was created again': async (cluster: TestCluster) => {
    const admin = cluster.client().admin();
    await admin.deleteTopics(['orders']);
    await admin.createTopics([{ name: 'orders' }]);
  },
};

describe('an open consumer gets each record once', { concurrency: true }, () => {
  for (const [title, change] of Object.entries(CHANGES)) {
    for (const groupProtocol of ['classic', 'consumer'] as const) {
      for (const offsetReset of ['earliest', 'latest'] as const) {
        test(`after ${title} (${groupProtocol}, ${offsetReset})`, async () => {
          await using cluster = await startCluster({ topics: ['orders'] });
          await using client = clientOf(cluster);
          const seen: string[] = [];
          const options = { groupId: 'billing', topics: ['orders'], autoCommitIntervalMs: 200 };
          void client.consumer({ ...options, groupProtocol, offsetReset }).run(({ value }) => seen.push(String(value)));
          await cluster.waitForGroup('billing', { members: 1, ...PATIENT });
          for (const value of ROUNDS) {
            if (seen.length > 0) await change(cluster);
            await cluster.produce('orders', [{ value }]);
            await until(() => (seen.includes(value) ? undefined : `${value} is missing`), PATIENT);
            await cluster.waitForGroup('billing', PATIENT);
          }
          assert.deepEqual(seen, ROUNDS);
        });
      }
    }
  }
});

for (const brokers of [1, 3]) {
  test(`an open queue runs its jobs after each reset of ${brokers} brokers, and a closed queue is not recreated`, async () => {
    await using cluster = await startCluster({ brokers });
    await using client = clientOf(cluster);
    const queue = client.queue<string>('mails');
    const seen: string[] = [];
    void queue.process(({ value }) => void seen.push(value));
    for (const value of ROUNDS) {
      await queue.add(value);
      await queue.add(value, { id: 'same' });
      await cluster.waitForQueue('mails', PATIENT);
      await cluster.reset();
    }
    assert.equal(seen.join(''), 'aabbcc');
    await queue.close();
    await cluster.reset();
    assert.deepEqual(await cluster.client().admin().listTopics(), []);
  });

  test(`an open producer commits after each reset of ${brokers} brokers, but a transaction that spans a reset fails`, async () => {
    await using cluster = await startCluster({ brokers, topics: ['orders'] });
    await using client = clientOf(cluster);
    const producer = client.producer({ transactionalId: 'shop' });
    for (const value of ROUNDS) {
      await producer.transaction((transaction) => transaction.send({ topic: 'orders', value }));
      assert.deepEqual(
        (await cluster.waitForRecords('orders', PATIENT)).map((record) => record.value),
        [value],
      );
      await cluster.reset();
    }
    const across = producer.transaction(async (transaction) => {
      await transaction.send({ topic: 'orders', value: 'lost' });
      await cluster.reset();
    });
    await assert.rejects(across);
  });
}

test('a schema id cached by a serializer stays valid after a reset clears the subjects', async () => {
  await using cluster = await startCluster({ topics: ['orders'], schemaRegistry: true });
  await using client = clientOf(cluster);
  const producer = client.producer({ value: avro({ schema: recordSchema('Order', 'quantity') }) });
  await producer.send({ topic: 'orders', value: { quantity: 1 } });
  await cluster.broker(1).kill();
  await cluster.reset();
  await cluster.reset();
  assert.deepEqual(await callRegistry(cluster, '/subjects'), []);
  await cluster.produce('orders', [{ value: { cents: 5 } }], {
    value: avro({ schema: recordSchema('Refund', 'cents') }),
  });
  await producer.send({ topic: 'orders', value: { quantity: 3 } });
  const records = await cluster.records('orders', { value: avro() });
  assert.equal(JSON.stringify(records.map(({ value }) => value)), '[{"cents":5},{"quantity":3}]');
  assert.deepEqual(await callRegistry(cluster, '/subjects/orders-value/versions'), [1]);
});

test('the references of a schema stay valid after a reset, and the registry URL survives the loss of broker 1', async () => {
  await using cluster = await startCluster({ brokers: 3, schemaRegistry: true });
  const register = async (subject: string, schema: object, references: object[] = []) => {
    const body = { schema: JSON.stringify(schema), references };
    return ((await callRegistry(cluster, `/subjects/${subject}/versions`, body)) as { id: number }).id;
  };
  const itemId = await register('item', recordSchema('Item', 'quantity'));
  const id = await register('order', recordSchema('Order', 'item', 'Item'), [
    { name: 'Item', subject: 'item', version: 1 },
  ]);
  await cluster.reset();
  await register('item', recordSchema('Item', 'cents'));
  await cluster.produce('orders', [{ value: Buffer.from([0, 0, 0, 0, id, 6]) }]);
  const [order] = await cluster.records('orders', { value: avro() });
  assert.equal(JSON.stringify(order!.value), '{"item":{"quantity":3}}');
  await cluster.broker(1).kill();
  assert.equal(await register('again', recordSchema('Item', 'quantity')), itemId);
});
