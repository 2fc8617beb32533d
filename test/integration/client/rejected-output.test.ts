/** A handler that awaits `flush` retries and dead-letters a record whose output the broker rejects. */
import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import { string } from '../../../src/index.ts';
import { startCluster } from '../../../src/testing/index.ts';

const cluster = await startCluster();
after(() => cluster.close());
const RETRYING = { retries: 1, retryBackoffMs: 1 };

async function setUp(name: string, values: string[]) {
  const client = cluster.client();
  const [output, deadLetterTopic] = [`${name}-output`, `${name}-failed`];
  await client.admin().createTopic({ name, partitions: 1 });
  await client.admin().createTopic({ name: output, partitions: 1, configs: { 'max.message.bytes': '1000' } });
  const producer = client.producer();
  await producer.sendAll(values.map((value) => ({ topic: name, value })));
  const consumer = client.consumer({ groupId: name, topics: [name], until: 'end', value: string });
  const write = ({ value }) => producer.write({ topic: output, value: value === 'large' ? 'x'.repeat(5000) : value });
  const valuesOf = async (topic: string) => (await cluster.records(topic)).map(({ value }) => value);
  const outcome = async () => {
    await client.close();
    const [{ offset }] = await cluster.client().admin().groupOffsets(name);
    return [[...new Set(await valuesOf(output))], await valuesOf(deadLetterTopic), offset];
  };
  return { producer, consumer, write, outcome, options: { ...RETRYING, deadLetterTopic } };
}

test('run continues after the dead letter', async () => {
  const { producer, consumer, write, outcome, options } = await setUp('records', ['a', 'large', 'b']);
  await consumer.run((record) => write(record) && producer.flush(), options);
  assert.deepEqual(await outcome(), [['a', 'b'], ['large'], 3n]);
});

test('runBatches continues although flush reports only the first of two failures', async () => {
  const { producer, consumer, write, outcome, options } = await setUp('batches', ['a', 'large', 'large', 'b']);
  await consumer.runBatches((records) => records.every(write) && producer.flush(), options);
  assert.deepEqual(await outcome(), [['a', 'b'], ['large', 'large'], 4n]);
});

test("an earlier call's write that only shares a batch with the rejected one does not stop the consumer", async () => {
  const { producer, consumer, write, outcome, options } = await setUp('shared', ['a', 'large', 'b']);
  await consumer.run((record) => write(record) && record.value === 'large' && producer.flush(), options);
  assert.deepEqual(await outcome(), [['a', 'b'], ['large'], 3n]);
});

test('a record is not dead-lettered for the error of an earlier record that its flush reports', async () => {
  const { producer, consumer, write, outcome, options } = await setUp('stale', ['large', 'a']);
  const handle = async (record) => {
    write(record);
    await producer.send({ topic: 'stale-output', value: 'sent' });
    write({ value: 'sent' });
    await producer.flush();
  };
  await consumer.run(handle, { ...options, retries: 0 });
  assert.deepEqual(await outcome(), [['sent', 'a'], ['large'], 2n]);
});
