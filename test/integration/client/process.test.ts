/** `producer.process` puts the batches of a backlog into few transactions, and each record takes effect once. */
import assert from 'node:assert/strict';
import { after, before, type TestContext, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { Client, type ConsumerOptions, type EmbeddedBroker, startBroker, string } from 'sluice';
import { until } from '../../../src/common/base/until.test-support.ts';

let broker: EmbeddedBroker;
let pipelines = 0;

before(async () => {
  broker = await startBroker();
});
after(() => broker.close());

const upTo = (count: number): number[] => Array.from({ length: count }, (_, index) => index);

/** The input has the numbers below `count`, each in a batch of its own. */
async function pipeline(
  context: TestContext,
  count: number,
  { partitions = 1, ...options }: ConsumerOptions & { partitions?: number } = {},
) {
  const client = new Client({ brokers: broker.bootstrapServers });
  context.after(() => client.close());
  const [topic, output] = [`in-${++pipelines}`, `out-${pipelines}`];
  await client.admin().createTopics([
    { name: topic, partitions },
    { name: output, configs: { 'max.message.bytes': '20000' } },
  ]);
  const writer = client.producer({ lingerMs: 0 });
  for (const each of upTo(count)) await writer.send({ topic, partition: each % partitions, value: String(each) });
  const reading = { offsetReset: 'earliest', isolation: 'read_committed', value: string } as const;
  const consumer = client.consumer({
    ...reading,
    groupId: topic,
    topics: [topic],
    autoCommit: false,
    until: 'end',
    ...options,
  });
  const producer = client.producer({ transactionalId: topic });
  const seen: number[] = [];
  return {
    client,
    topic,
    output,
    consumer,
    producer,
    seen,
    copy: (afterWrite: (value: number, write) => unknown = () => undefined) =>
      producer.process(consumer, ({ records }, { write }) => {
        assert.equal(records.length, 1);
        const { value } = records[0]!;
        seen.push(Number(value));
        write({ topic: output, value });
        return afterWrite(Number(value), write);
      }),
    async written() {
      await writer.send({ topic: output, value: 'end' });
      await using reader = client.consumer(reading);
      reader.assign([{ topic: output, partition: 0 }]);
      const values: number[] = [];
      let lastOffset = -1;
      for await (const { value, offset } of reader) {
        if (value === 'end') break;
        values.push(Number(value));
        lastOffset = Number(offset);
      }
      // There is a marker between two transactions.
      return { values: values.sort((a, b) => a - b), transactions: lastOffset + 2 - values.length };
    },
  };
}

test('process() handles a backlog in few transactions, and the handler gets each stored batch once', async (context) => {
  const { copy, seen, written } = await pipeline(context, 600, { partitions: 3 });
  await copy();
  const { values, transactions } = await written();
  assert.deepEqual([values, seen.length], [upTo(600), 600]);
  context.diagnostic(`${transactions} transactions`);
  assert.ok(transactions <= 60, `${transactions} transactions`);
});

test('a transaction does not wait for further records', async (context) => {
  const { copy, client, consumer, topic } = await pipeline(context, 1, { until: 'forever' });
  const copying = copy();
  await until(async () => (await client.admin().groupOffsets(topic))[0]?.offset === 1n);
  await Promise.all([consumer.close(), copying]);
});

test('a slow handler gets one transaction per batch', async (context) => {
  const { copy, written } = await pipeline(context, 3);
  await copy(() => sleep(110));
  assert.deepEqual(await written(), { values: upTo(3), transactions: 3 });
});

for (const cause of ['handler', 'record'] as const) {
  test(`after a failed ${cause}, earlier batches stay committed, and the application can skip the failed batch`, async (context) => {
    const { copy, consumer, topic, output, written } = await pipeline(context, 20, { partitions: 2 });
    const failing = copy((value, write) => {
      if (value !== 11) return;
      if (cause === 'handler') throw new Error('planned');
      write({ topic: output, value: 'x'.repeat(30_000) }, () => undefined);
    });
    await assert.rejects(failing, cause === 'handler' ? /planned/ : { code: 'TRANSACTION_ABORTED' });
    assert.equal(consumer.position({ topic, partition: 1 }), 5n);
    consumer.seek({ topic, partition: 1 }, 6n);
    await copy();
    assert.deepEqual((await written()).values, upTo(20).toSpliced(11, 1));
  });
}

test('a handler that seeks, pauses and fails loses no earlier batch', async (context) => {
  const { copy, consumer, topic, written } = await pipeline(context, 10);
  const failing = copy((value) => {
    if (value !== 5) return;
    consumer.seek({ topic, partition: 0 }, 6n);
    consumer.pause();
    throw new Error('planned');
  });
  await assert.rejects(failing, /planned/);
  consumer.resume();
  await copy();
  assert.deepEqual((await written()).values, upTo(10).toSpliced(5, 1));
});

test('no batch is lost if a handler seeks and then throws for every batch', async (context) => {
  const { copy, consumer, topic, seen, written } = await pipeline(context, 10);
  const failing = copy((value) => {
    if (value === 5) consumer.seek({ topic, partition: 0 }, 5n);
    if (seen.includes(5)) throw new Error('planned');
  });
  await assert.rejects(failing, /planned/);
  await copy();
  assert.deepEqual((await written()).values, upTo(10));
});

test('close() waits for the running handler, and then commits the transaction', async (context) => {
  const { copy, consumer, seen, written } = await pipeline(context, 20);
  await copy((value) => void (value === 5 && consumer.close()));
  assert.deepEqual([seen, (await written()).values], [upTo(6), upTo(6)]);
});

test('a cooperative rebalance revokes a partition only after its batches in the transaction are committed', async (context) => {
  const { copy, client, consumer, topic, seen, written } = await pipeline(context, 2, {
    assignors: ['cooperative-sticky'],
  });
  const other = `${topic}-other`;
  await client.admin().createTopic({ name: other });
  for (const value of ['2', '3']) await client.producer().send({ topic: other, value });
  consumer.subscribe([topic, other]);
  await copy(async (value) => {
    if (seen.length !== 3) return;
    consumer.subscribe([value < 2 ? topic : other]);
    await sleep(300);
  });
  assert.deepEqual((await written()).values, upTo(4));
});
