/** Producers store the bytes that they were given, or tell the caller that they have not. */
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { after, test } from 'node:test';
import { Kafka, logLevel } from '../../../src/client/kafkajs/index.ts';
import { until } from '../../../src/common/base/until.test-support.ts';
import { avro, buffer, Client, startBroker } from '../../../src/index.ts';

const REQUEST_LIMIT_BYTES = 200_000;
const broker = await startBroker({
  schemaRegistry: true,
  config: { 'socket.request.max.bytes': String(REQUEST_LIMIT_BYTES), 'num.partitions': '1' },
});
const client = new Client({ brokers: broker.bootstrapServers });
after(() => client.close().finally(() => broker.close()));

async function stored(topic: string, partitions = [0]) {
  await using consumer = client.consumer({ until: 'end', offsetReset: 'earliest' });
  consumer.assign(partitions.map((partition) => ({ topic, partition })));
  const records = [];
  for await (const record of consumer) records.push(record);
  return records;
}

const NUMBERS = [1, 2, 3, 4, 5, 6];

/** Yields the same record, with the same buffers and headers, for each number. */
function* reused(topic: string) {
  const bytes = Buffer.alloc(1);
  const record = { topic, key: bytes, value: bytes, headers: [{ key: 'n', value: bytes }] };
  for (const number of NUMBERS) {
    bytes[0] = number;
    yield record;
  }
  bytes[0] = 0;
  record.headers.pop();
}

async function assertStored(topic: string): Promise<void> {
  assert.deepEqual(
    (await stored(topic)).map((record) => [record.key!.at(-1), record.value!.at(-1), record.header('n')![0]]),
    NUMBERS.map((number) => [number, number, number]),
  );
}

const WAITS = {
  metadata: {},
  space: { bufferBytes: 1 },
  schema: { value: avro({ schema: '"bytes"' }) },
};
const CALLS = {
  send: (producer, records) => Promise.all(Array.from(records, (record) => producer.send(record))),
  sendAll: (producer, records) => Promise.all(Array.from(records, (record) => producer.sendAll([record]))),
  generator: (producer, records) => producer.sendAll(records),
  write(producer, records) {
    for (const record of records) producer.write(record);
    return producer.flush();
  },
};

for (const [wait, options] of Object.entries(WAITS)) {
  for (const [name, call] of Object.entries(CALLS)) {
    // `write` never waits for space.
    if (wait === 'space' && name === 'write') continue;
    test(`${name} copies reused buffers of records that wait for ${wait}`, async () => {
      await using producer = client.producer(options as object);
      await call(producer, reused(`${name}-${wait}`));
      await assertStored(`${name}-${wait}`);
    });
  }
}

test('sendAll copies the buffer that a serializer reuses', async () => {
  const bytes = Buffer.alloc(1);
  const serializer = { serialize: (number: number) => bytes.fill(number) };
  await using producer = client.producer({ key: serializer, value: serializer });
  const topic = 'serializer';
  await producer.sendAll(NUMBERS.map((value) => ({ topic, key: value, value, headers: { n: Buffer.of(value) } })));
  await assertStored(topic);
});

test('queue.add copies reused buffers, with and without an ID', async () => {
  await using queue = client.queue('jobs', { value: buffer, partitions: 1 });
  await Promise.all(
    Array.from(reused('jobs'), ({ value }, at) =>
      queue.add(value, {
        key: String.fromCharCode(value[0]!),
        headers: { n: value },
        id: at % 2 ? `job${at}` : undefined,
      }),
    ),
  );
  await assertStored('jobs');
});

test('the KafkaJS API copies reused buffers, and passes the other properties to the partitioner', async (context) => {
  const kafka = new Kafka({ brokers: [broker.bootstrapServers], logLevel: logLevel.NOTHING });
  const producer = kafka.producer({
    createPartitioner:
      () =>
      ({ message }) =>
        Object(message).shard,
  });
  await producer.connect();
  context.after(() => producer.disconnect());
  await Promise.all(
    Array.from(reused('kafkajs'), ({ topic, key, value }) => {
      const message = { key, value, headers: { n: [value] }, shard: 0 };
      return producer.send({ topic, messages: [message] });
    }),
  );
  await assertStored('kafkajs');
});

test('after a write without a callback has failed, the next one throws once and buffers nothing', async () => {
  const topic = 'small';
  await client.admin().createTopic({ name: topic, configs: { 'max.message.bytes': '1000' } });
  await using producer = client.producer();
  const failWrite = async (): Promise<void> => {
    const { failedRecords } = producer.metrics;
    producer.write({ topic, value: randomBytes(2000) });
    await until(() => producer.metrics.failedRecords > failedRecords);
  };
  await failWrite();
  await producer.send({ topic, value: 'sent' });
  producer.write({ topic, value: 'with a callback' }, () => undefined);
  assert.throws(() => producer.write({ topic, value: 'not buffered' }), { code: 'MESSAGE_TOO_LARGE' });
  producer.write({ topic, value: 'after the error' });
  await assert.rejects(producer.flush(), { code: 'MESSAGE_TOO_LARGE' });

  await failWrite();
  await assert.rejects(producer.flush(), { code: 'MESSAGE_TOO_LARGE' });
  producer.write({ topic, value: 'after the flush' });
  await producer.flush();
  assert.deepEqual(
    (await stored(topic)).map(({ value }) => String(value)),
    ['sent', 'with a callback', 'after the error', 'after the flush'],
  );
});

const TOO_LARGE = { code: 'MESSAGE_TOO_LARGE', message: /its 300\d{3} bytes .* request limit of 200000 bytes/ };

for (const acks of ['all', 1, 0] as const) {
  test(`a record above the request limit fails with its size, and the others are written (acks ${acks})`, async () => {
    const topic = `limit-${acks}`;
    await using producer = client.producer({ acks });
    const send = (bytes: number) => producer.send({ topic, value: Buffer.alloc(bytes) });
    await Promise.all([send(1), assert.rejects(send(300_000), TOO_LARGE), send(2), send(REQUEST_LIMIT_BYTES - 200)]);
    await until(async () => (await stored(topic)).length === 3);
    assert.deepEqual(
      (await stored(topic)).map(({ value }) => value!.length),
      [1, 2, REQUEST_LIMIT_BYTES - 200],
    );
  });
}

test('batches and requests are split to fit the request limit, which applies after compression', async () => {
  const [topic, partitions] = ['split', [0, 1, 2]];
  await client.admin().createTopic({ name: topic, partitions: partitions.length });
  await using producer = client.producer({ batchBytes: 500_000, compression: 'gzip' });
  const records = Array.from({ length: 90 }, (_, at) => ({ topic, partition: at % 3, value: randomBytes(10_000) }));
  await producer.sendAll(records);
  await producer.send({ topic, partition: 2, value: Buffer.alloc(300_000) });
  const values = (await stored(topic, partitions)).filter(({ partition }) => partition === 0).map(({ value }) => value);
  assert.deepEqual(
    values,
    records.filter(({ partition }) => partition === 0).map(({ value }) => value),
  );
});

test('a record above the request limit aborts its transaction, and fails its job', async () => {
  const value = Buffer.alloc(300_000);
  await using producer = client.producer({ transactionalId: 'limit' });
  const send = (value: Buffer) =>
    producer.transaction((transaction) => transaction.send({ topic: 'in-transaction', value }));
  await assert.rejects(send(value), { ...TOO_LARGE, code: 'TRANSACTION_ABORTED' });
  await send(Buffer.of(1));
  await using queue = client.queue('large-jobs', { value: buffer });
  for (const id of [undefined, 'large']) await assert.rejects(queue.add(value, { id }), TOO_LARGE);
  await queue.add(Buffer.of(1), { id: 'small' });
});

test('a record that is sent after its transaction has failed does not wait for the delivery timeout', async () => {
  await using producer = client.producer({ transactionalId: 'late' });
  const send = (transaction, bytes: number) => transaction.send({ topic: 'after-failure', value: Buffer.alloc(bytes) });
  const codes: string[] = [];
  const failing = producer.transaction(async (transaction) => {
    for (const bytes of [300_000, 1]) await send(transaction, bytes).catch(({ code }) => codes.push(code));
  });
  await assert.rejects(failing, { ...TOO_LARGE, code: 'TRANSACTION_ABORTED' });
  assert.deepEqual(codes, ['MESSAGE_TOO_LARGE', 'MESSAGE_TOO_LARGE']);
  await producer.transaction((transaction) => send(transaction, 2));
  assert.deepEqual(
    (await stored('after-failure')).map(({ value }) => value!.length),
    [2],
  );
});
