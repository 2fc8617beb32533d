/** A program that changes a record and then fails gets the stored record again. */
import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { type ConsumerRunConfig, Kafka, type KafkaMessage, logLevel } from '../../../src/client/kafkajs/index.ts';
import { eventually, until } from '../../../src/common/base/until.test-support.ts';
import { buffer, Client, type EmbeddedBroker, json, startBroker } from '../../../src/index.ts';

type Bytes = Uint8Array | null | undefined;

const STORED = ['k0 0 h0', 'k1 1 h1', 'k2 2 h2'];
const TWO_RETRIES = { retries: 2, retryBackoffMs: 1 };

let broker: EmbeddedBroker;
let client: Client;

before(async () => {
  broker = await startBroker({
    config: { 'group.initial.rebalance.delay.ms': 0, 'offsets.topic.num.partitions': 1, 'log.cleaner.backoff.ms': 20 },
  });
  client = new Client({ brokers: broker.bootstrapServers });
});
after(async () => {
  await client?.close();
  await broker?.close();
});

async function fill(topic: string, compression: 'none' | 'gzip' = 'none'): Promise<void> {
  await client.admin().createTopic({ name: topic, partitions: 1 });
  await using producer = client.producer({ compression });
  const headersOf = (index: number) => [{ key: 'h', value: `h${index}` }];
  await producer.sendAll(STORED.map((_, at) => ({ topic, key: `k${at}`, value: `${at}`, headers: headersOf(at) })));
}

const readerOf = (topic: string) => ({ groupId: topic, topics: [topic], until: 'end' as const });

/** Returns the text that the buffers had. */
function overwrite(...buffers: Bytes[]): string {
  const text = buffers.join(' ');
  for (const each of buffers) each?.fill(0x78);
  return text;
}

for (const compression of ['none', 'gzip'] as const) {
  test(`run() retries with the original bytes, and dead-letters those bytes (compression: ${compression})`, async () => {
    const topic = `run-${compression}`;
    await fill(topic, compression);
    await using consumer = client.consumer(readerOf(topic));
    const seen: string[] = [];
    await consumer.run(
      (record) => {
        seen.push(overwrite(record.key, record.value, record.header('h')));
        if (record.offset === 1n) throw new Error('never');
      },
      { ...TWO_RETRIES, deadLetterTopic: `${topic}-dead` },
    );
    await using letters = client.consumer(readerOf(`${topic}-dead`));
    for await (const letter of letters) seen.push(overwrite(letter.key, letter.value, letter.header('h')));
    assert.deepEqual(
      seen,
      [0, 1, 1, 1, 2, 1].map((at) => STORED[at]),
    );
  });
}

test('run() retries a mutated record that is no longer in the log, and dead-letters its original bytes', async () => {
  const topic = 'compacted';
  const configs = { 'cleanup.policy': 'compact', 'segment.ms': '1', 'min.cleanable.dirty.ratio': '0' };
  await client.admin().createTopic({ name: topic, partitions: 1, configs });
  await using producer = client.producer();
  await producer.send({ topic, key: 'k', value: 'old' });
  const compactAway = () =>
    eventually(async () => {
      await producer.send({ topic, key: 'k', value: 'new' });
      await using reader = client.consumer({ until: 'end' });
      reader.assign([{ topic, partition: 0 }]);
      for await (const { offset } of reader) assert.notEqual(offset, 0n);
    });
  await using consumer = client.consumer(readerOf(topic));
  const seen: string[] = [];
  let compacted: Promise<void> | undefined;
  await consumer.run(
    async ({ key, value }) => {
      seen.push(overwrite(key, value));
      compacted ??= compactAway();
      await compacted;
      throw new Error('never');
    },
    { ...TWO_RETRIES, deadLetterTopic: `${topic}-dead` },
  );
  await compacted;
  assert.deepEqual(seen, ['k old', 'k old', 'k old']);
  await using letters = client.consumer(readerOf(`${topic}-dead`));
  for await (const letter of letters) seen.push(overwrite(letter.key, letter.value));
  assert.deepEqual(seen.slice(3), ['k old']);
});

test('run() retries each record with its own bytes, across batches and partitions', async () => {
  const topic = 'many';
  await client.admin().createTopic({ name: topic, partitions: 3 });
  await using producer = client.producer({ compression: 'none', batchBytes: 200 });
  const values = Array.from({ length: 90 }, (_, at) => `${at}`.repeat(1 + (at % 7)));
  const receipts = await producer.sendAll(values.map((value, at) => ({ topic, partition: at % 3, value })));
  await using consumer = client.consumer(readerOf(topic));
  const seen = new Map<string, string[]>(receipts.map(({ partition, offset }) => [`${partition}:${offset}`, []]));
  await consumer.run(
    ({ partition, offset, value }) => assert.equal(seen.get(`${partition}:${offset}`)!.push(overwrite(value)), 2),
    {
      ...TWO_RETRIES,
      concurrency: 3,
    },
  );
  assert.deepEqual(
    [...seen.values()],
    values.map((value) => [value, value]),
  );
});

test('run() deserializes the value again for a retry', async () => {
  await client.producer().send({ topic: 'lists', value: '[1,2]' });
  await using consumer = client.consumer({ ...readerOf('lists'), value: json<number[]>() });
  const seen: unknown[] = [];
  await consumer.run(({ value }) => assert.equal(seen.push(value!.pop()), 3), TWO_RETRIES);
  assert.deepEqual(seen, [2, 2, 2]);
});

test('a loop that resumes after a break gets the original bytes', async () => {
  await fill('loop');
  await using consumer = client.consumer(readerOf('loop'));
  const seen: string[] = [];
  for (let loop = 0; loop < 2; loop++) {
    for await (const record of consumer) {
      if (seen.push(overwrite(record.key, record.value, record.header('h'))) === 2) break;
    }
  }
  assert.deepEqual(
    seen,
    [0, 1, 1, 2].map((at) => STORED[at]),
  );
});

test('an aborted transaction rewinds to its first record after a mutated record was refetched', async () => {
  await fill('aborted');
  await using consumer = client.consumer({ ...readerOf('aborted'), autoCommit: false });
  await using producer = client.producer({ transactionalId: 'aborted' });
  const seen: string[] = [];
  const readUpTo = async (count: number): Promise<void> => {
    for await (const record of consumer) {
      if (seen.push(overwrite(record.key, record.value, record.header('h'))) === count) break;
    }
  };
  const failing = producer.transaction(async (transaction) => {
    await readUpTo(2);
    await readUpTo(3);
    await transaction.commitOffsets(consumer);
    throw new Error('abort');
  });
  await assert.rejects(failing, /abort/);
  await readUpTo(6);
  assert.deepEqual(
    seen,
    [0, 1, 1, 0, 1, 2].map((at) => STORED[at]),
  );
});

test('the next attempt of a job gets the original bytes', async () => {
  await using queue = client.queue('jobs', { value: buffer, backoff: 0 });
  await queue.add(Buffer.from('job'));
  const seen: string[] = [];
  void queue.process(({ value }) => assert.equal(seen.push(overwrite(value)), 2));
  await until(() => seen.length === 2);
  assert.deepEqual(seen, ['job', 'job']);
});

for (const handler of ['eachMessage', 'eachBatch'] as const) {
  test(`kafkajs's ${handler} retries with the original bytes, as often as configured`, async (t) => {
    await fill(handler);
    const kafka = new Kafka({ brokers: [broker.bootstrapServers], logLevel: logLevel.NOTHING });
    const retry = { retries: 2, initialRetryTime: 1, restartOnFailure: async () => false };
    const consumer = kafka.consumer({ groupId: handler, retry });
    t.after(() => consumer.disconnect());
    const crashed = new Promise((resolve) => consumer.on(consumer.events.CRASH, resolve));
    await consumer.connect();
    await consumer.subscribe({ topic: handler, fromBeginning: true });
    const seen: string[] = [];
    const handle = ({ key, value, headers, offset }: KafkaMessage): void => {
      seen.push(overwrite(key, value, headers?.['h'] as Bytes));
      if (offset === '1') throw new Error('never');
    };
    const handlers: ConsumerRunConfig = {
      eachMessage: async ({ message }) => handle(message),
      eachBatch: async ({ batch }) => batch.messages.forEach(handle),
    };
    await consumer.run({ [handler]: handlers[handler] });
    await crashed;
    assert.deepEqual(
      seen,
      (handler === 'eachMessage' ? [0, 1, 1, 1] : [0, 1, 0, 1, 0, 1]).map((at) => STORED[at]),
    );
  });
}
