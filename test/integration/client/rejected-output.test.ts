/** What becomes of a record whose output the broker rejects. */
import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import { string } from '../../../src/index.ts';
import { startCluster } from '../../../src/testing/index.ts';

const cluster = await startCluster();
after(() => cluster.close());

async function setUp(name: string, values: string[], partitions = 1) {
  const client = cluster.client();
  const [output, deadLetterTopic] = [`${name}-output`, `${name}-failed`];
  await client.admin().createTopic({ name, partitions });
  await client.admin().createTopic({ name: deadLetterTopic, partitions: 1, configs: { 'retention.ms': '-1' } });
  await client.admin().createTopic({ name: output, partitions: 1, configs: { 'max.message.bytes': '1000' } });
  const producer = client.producer();
  await producer.sendAll(values.map((value, index) => ({ topic: name, partition: index % partitions, value })));
  const consumer = client.consumer({ groupId: name, topics: [name], until: 'end', value: string });
  const outputOf = ({ value }) => ({ topic: output, value: value.includes('large') ? 'x'.repeat(5000) : value });
  const valuesOf = async (topic: string) => (await cluster.records(topic)).map(({ value }) => value);
  const outcome = async () => {
    await client.close();
    const offsets = await cluster.client().admin().groupOffsets(name);
    const committed = offsets.reduce((sum, { offset }) => sum + offset, 0n);
    return [(await valuesOf(output)).sort(), await valuesOf(deadLetterTopic), committed];
  };
  return { producer, consumer, outputOf, outcome, options: { retries: 0, deadLetterTopic } };
}

test('a handler that awaits send continues after the dead letter', async () => {
  const { producer, consumer, outputOf, outcome, options } = await setUp('sent', ['a', 'large', 'b']);
  await consumer.run((record) => producer.send(outputOf(record)), options);
  assert.deepEqual(await outcome(), [['a', 'b'], ['large'], 3n]);
});

test('a dead letter does not stand in for the earlier records whose buffered output was rejected', async () => {
  const { producer, consumer, outputOf, outcome, options } = await setUp('buffered', ['a', 'large', 'b']);
  const buffer: string[] = [];
  const handle = ({ value }) =>
    buffer.push(value) === 3 && producer.write(outputOf({ value: buffer.splice(0).join() })) && producer.flush();
  await assert.rejects(consumer.run(handle, options), { code: 'MESSAGE_TOO_LARGE' });
  assert.deepEqual(await outcome(), [[], [], 0n]);
});

test('concurrent calls whose flush rejects for one output are not dead-lettered', async () => {
  const { producer, consumer, outputOf, outcome, options } = await setUp('together', ['a', 'large', 'b', 'c'], 4);
  const started = new Set<number>();
  const allStarted = Promise.withResolvers<void>();
  const handle = async (record) => {
    if (started.add(record.partition).size === 4) allStarted.resolve();
    await allStarted.promise;
    producer.write(outputOf(record));
    await producer.flush();
  };
  await assert.rejects(consumer.run(handle, { ...options, concurrency: 4 }), { code: 'MESSAGE_TOO_LARGE' });
  assert.deepEqual(await outcome(), [['a', 'b', 'c'], [], 0n]);
});
