/** A record that is refused must not fail the unrelated records that share its batch. */
import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { CompressionTypes, Kafka, logLevel, type Message } from '../../../src/client/kafkajs/index.ts';
import { seededRandom } from '../../../src/common/base/random.ts';
import { freshSeed } from '../../../src/common/base/random-tests.test-support.ts';
import { Client, type EmbeddedBroker, startBroker } from '../../../src/index.ts';

const TOMORROW = Date.now() + 24 * 3600 * 1000;
const CONFIGS = { 'cleanup.policy': 'compact', 'message.timestamp.after.max.ms': '3600000' };

let broker: EmbeddedBroker;
let client: Client;

before(async () => {
  broker = await startBroker();
  client = new Client({ brokers: broker.bootstrapServers });
});
after(async () => {
  await client?.close();
  await broker?.close();
});

const statusesOf = (results: readonly PromiseSettledResult<unknown>[]) => results.map(({ status }) => status);

async function storedValues(topic: string): Promise<string[]> {
  const consumer = client.consumer({ until: 'end' });
  consumer.assign([{ topic, partition: 0 }]);
  const values: string[] = [];
  for await (const { value } of consumer) values.push(String(value));
  await consumer.close();
  return values;
}

for (const [name, options] of Object.entries({
  idempotent: { retries: 0 },
  compressing: { compression: 'gzip' },
  plain: { acks: 1, retries: 0 },
} as const)) {
  test(`${name} producer: only the invalid records fail, and the others are written once and in order`, async () => {
    await client.admin().createTopic({ name, partitions: 1, configs: CONFIGS });
    const random = seededRandom(freshSeed);
    const producer = client.producer({ ...options, batchBytes: 400, lingerMs: 0 });
    const records = Array.from({ length: 300 }, (_, index) => {
      const kind = index === 0 ? -1 : random.below(20);
      return {
        topic: name,
        key: kind === 0 ? null : `k${index}`,
        value: `${index}`,
        ...(kind === 1 && { timestamp: TOMORROW }),
      };
    });
    const results = await Promise.allSettled(records.map((record) => producer.send(record)));
    const valid = records
      .filter(({ key, timestamp }) => key !== null && timestamp === undefined)
      .map(({ value }) => value);
    const acknowledged = results.flatMap((each, index) =>
      each.status === 'fulfilled' ? [[`${index}`, each.value.offset]] : [],
    );
    const replay = `SLUICE_SEED=${freshSeed}`;
    assert.deepEqual(
      acknowledged,
      valid.map((value, offset) => [value, BigInt(offset)]),
      replay,
    );
    assert.deepEqual(await storedValues(name), valid, replay);
    await producer.flush();
    assert.equal(producer.metrics.bufferedBytes, 0);
    assert.equal(producer.metrics.failedRecords, records.length - valid.length);
  });
}

test('sluice/kafkajs: a call with an invalid message writes none of its messages, and other calls succeed', async () => {
  const topic = 'calls';
  await client.admin().createTopic({ name: topic, partitions: 1, configs: CONFIGS });
  const producer = new Kafka({ brokers: [broker.bootstrapServers], logLevel: logLevel.NOTHING }).producer();
  await producer.connect();
  const valid = (value: string): Message => ({ key: value, value });
  await producer.send({ topic, messages: [valid('first')] });
  const calls: Message[][] = [
    [valid('a'), valid('b')],
    [valid('with a keyless one'), { value: 'no key' }],
    [valid('c')],
    [{ ...valid('too late'), timestamp: String(TOMORROW) }, valid('with a late one')],
    [valid('with a number'), { key: 'k', value: 1 as never }],
    [valid('with nanoseconds'), { ...valid('nanoseconds'), timestamp: `${Date.now()}000000` }],
    [valid('d')],
  ];
  const results = await Promise.allSettled(calls.map((messages) => producer.send({ topic, messages })));
  await producer.disconnect();
  const offsets = results.map((each) => (each.status === 'fulfilled' ? each.value[0]!.baseOffset : 'rejected'));
  assert.deepEqual(offsets, ['1', 'rejected', '3', 'rejected', 'rejected', 'rejected', '4']);
  assert.deepEqual(await storedValues(topic), ['first', 'a', 'b', 'c', 'd']);
});

for (const idempotent of [true, false]) {
  test(`only the invalid record fails, even in a retry (idempotent: ${idempotent})`, async () => {
    const topic = `retried-${idempotent}`;
    await client.admin().createTopic({ name: topic, partitions: 1, configs: CONFIGS });
    const producer = client.producer({ idempotent });
    broker.addFault({ requests: 'Produce', error: 'NOT_LEADER_OR_FOLLOWER', times: 1 });
    const sent = ['a', null, 'b'].map((key) => producer.send({ topic, key, value: `${key}` }));
    assert.deepEqual(statusesOf(await Promise.allSettled(sent)), ['fulfilled', 'rejected', 'fulfilled']);
    await producer.send({ topic, key: 'c', value: 'c' });
    assert.deepEqual(await storedValues(topic), ['a', 'b', 'c']);
  });
}

test('sluice/kafkajs: a rejected call writes nothing, regardless of its size and of adjacent calls', async () => {
  const topic = 'whole';
  await client.admin().createTopic({ name: topic, partitions: 1, configs: CONFIGS });
  const producer = new Kafka({ brokers: [broker.bootstrapServers], logLevel: logLevel.NOTHING }).producer();
  await producer.connect();
  const kilobytes = (count: number, value: string, keyless = -1): Message[] =>
    Array.from({ length: count }, (_, index) => ({ key: index === keyless ? null : 'k', value: value.repeat(1000) }));
  await producer.send({ topic, messages: kilobytes(1, 'a') });
  const calls = [
    kilobytes(1, 'b'),
    [...kilobytes(1, 'x'), { key: 'k', value: 'x'.repeat(2e6) }, ...kilobytes(1, 'x')],
    kilobytes(800, 'x', 3),
    kilobytes(490, 'c'),
    kilobytes(40, 'x', 3),
    kilobytes(400, 'd'),
    kilobytes(900, 'x', 899),
    kilobytes(1500, 'e'),
  ];
  const results = await Promise.allSettled(calls.map((messages) => producer.send({ topic, messages })));
  await producer.disconnect();
  assert.deepEqual(
    statusesOf(results),
    calls.map(([first]) => (String(first!.value).startsWith('x') ? 'rejected' : 'fulfilled')),
  );
  const stored = (await storedValues(topic)).map((value) => value[0]).join('');
  assert.equal(stored, `ab${'c'.repeat(490)}${'d'.repeat(400)}${'e'.repeat(1500)}`);
});

test('sluice/kafkajs: a commit after a rejected call aborts, and a subsequent abort resolves', async () => {
  const topic = 'aborted';
  await client.admin().createTopic({ name: topic, partitions: 1, configs: CONFIGS });
  const kafka = new Kafka({ brokers: [broker.bootstrapServers], logLevel: logLevel.NOTHING });
  const producer = kafka.producer({ transactionalId: topic });
  await producer.connect();
  const transaction = await producer.transaction();
  await assert.rejects(transaction.send({ topic, messages: [{ value: 'no key' }] }));
  await assert.rejects(transaction.commit(), /the transaction was aborted/);
  await transaction.abort();
  await producer.disconnect();
});

test('sluice/kafkajs: large calls succeed if they span many batches or their transaction compresses them', async () => {
  const topic = 'large';
  await client.admin().createTopic({ name: topic, partitions: 1 });
  const kafka = new Kafka({ brokers: [broker.bootstrapServers], logLevel: logLevel.NOTHING });
  const producer = kafka.producer({ transactionalId: 'large' });
  await producer.connect();
  await producer.send({ topic, messages: Array.from({ length: 150_000 }, () => ({ value: '1' })) });
  const transaction = await producer.transaction();
  const messages = [{ value: 'x'.repeat(3e6) }];
  const [sent] = await transaction.send({ topic, compression: CompressionTypes.GZIP, messages });
  await transaction.commit();
  await producer.disconnect();
  assert.equal(sent?.baseOffset, '150000');
});

test('a transaction without records commits if its consumer has no offsets to commit', async () => {
  const consumer = client.consumer({ groupId: 'idle', autoCommit: false });
  const producer = client.producer({ transactionalId: 'idle' });
  await assert.doesNotReject(producer.transaction((transaction) => transaction.commitOffsets(consumer)));
});
