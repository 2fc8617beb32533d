/** `consumer.run`: order, retries, commits, concurrency and the dead-letter topic. */
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { after, before, test } from 'node:test';
import { type Admin, Client, type Consumer, type EmbeddedBroker, startBroker, string } from '../../../src/index.ts';

const GROUP_OPTIONS = { offsetReset: 'earliest', heartbeatIntervalMs: 200 } as const;
const SHORT_BACKOFF = { retryBackoffMs: 1, retryBackoffMaxMs: 2 };

let broker: EmbeddedBroker;
let client: Client;
let admin: Admin;

before(async () => {
  broker = await startBroker({ config: { 'group.initial.rebalance.delay.ms': 0, 'offsets.topic.num.partitions': 4 } });
  client = new Client({ brokers: broker.bootstrapServers });
  admin = client.admin();
});
after(async () => {
  await client?.close();
  await broker?.close();
});

async function createTopicWithRecords(topic: string, partitions: number, records: number): Promise<void> {
  await admin.createTopic({ name: topic, partitions });
  await using producer = client.producer();
  await producer.sendAll(
    Array.from({ length: records }, (_, index) => ({ topic, partition: index % partitions, value: `${index}` })),
  );
}

const consumerFor = (topic: string, groupId = topic): Consumer<Buffer, string> =>
  client.consumer({ ...GROUP_OPTIONS, groupId, topics: [topic], value: string });

async function committed(topic: string, partition = 0): Promise<bigint> {
  const offsets = await admin.groupOffsets(topic);
  return offsets.find((each) => each.partition === partition)?.offset ?? -1n;
}

test('a failed record is processed again, in order, and committed once it succeeds', async () => {
  await createTopicWithRecords('retried', 1, 4);
  const consumer = consumerFor('retried');
  const seen: string[] = [];
  await consumer.run(
    (record) => {
      seen.push(record.value!);
      if (record.value === '1' && seen.length < 4) throw new Error('not yet');
      if (record.value === '3') void consumer.close();
    },
    { ...SHORT_BACKOFF, concurrency: 4 },
  );
  await consumer.close();
  assert.deepEqual(seen, ['0', '1', '1', '1', '2', '3']);
  assert.equal(await committed('retried'), 4n);
});

test('partitions are processed concurrently, up to the limit, and each one in order', async () => {
  await createTopicWithRecords('parallel', 4, 40);
  const consumer = consumerFor('parallel');
  const seen: string[][] = [[], [], [], []];
  let running = 0;
  let maxRunning = 0;
  let left = 40;
  await consumer.run(
    async ({ partition, value }) => {
      maxRunning = Math.max(maxRunning, ++running);
      await new Promise((resolve) => setTimeout(resolve, 2));
      seen[partition]!.push(value!);
      running--;
      if (--left === 0) void consumer.close();
    },
    { concurrency: 3 },
  );
  await consumer.close();
  assert.equal(maxRunning, 3);
  for (const [partition, values] of seen.entries()) {
    assert.deepEqual(
      values,
      Array.from({ length: 10 }, (_, index) => `${index * 4 + partition}`),
    );
    assert.equal(await committed('parallel', partition), 10n);
  }
});

test('with until "end", run() resolves when every record is processed', async () => {
  await createTopicWithRecords('finite', 3, 30);
  const consumer = client.consumer({ groupId: 'finite', topics: ['finite'], until: 'end' });
  let processed = 0;
  const isLast = (offset: bigint): boolean => offset === 9n;
  await consumer.run(
    async ({ offset }) => {
      // The last records are still being processed when everything is read.
      await new Promise((resolve) => setTimeout(resolve, isLast(offset) ? 50 : 0));
      processed++;
    },
    { concurrency: 3 },
  );
  assert.equal(processed, 30);
  await consumer.close();
  for (const partition of [0, 1, 2]) assert.equal(await committed('finite', partition), 10n);
});

test('without a dead-letter topic, run() rejects, and the next run starts with the failed record', async () => {
  await createTopicWithRecords('stopped', 1, 3);
  const consumer = consumerFor('stopped');
  const failures: number[] = [];
  const running = consumer.run(
    ({ value }) => {
      if (value === '1') throw new Error('no stock');
    },
    { ...SHORT_BACKOFF, retries: 2, onError: (_error, _record, count) => failures.push(count) },
  );
  await assert.rejects(running, /no stock/);
  assert.deepEqual(failures, [1, 2, 3]);
  const seen: string[] = [];
  await consumer.run(({ value }) => {
    seen.push(value!);
    if (value === '2') void consumer.close();
  });
  await consumer.close();
  assert.deepEqual(seen, ['1', '2']);
});

test('records whose retries fail go to the dead-letter topic, with their origin and the error', async () => {
  await createTopicWithRecords('letters', 1, 3);
  await admin.createTopic({ name: 'letters-failed' });
  const consumer = consumerFor('letters');
  await consumer.run(
    ({ value }) => {
      if (value === '1') throw new Error('no stock');
      if (value === '2') void consumer.close();
    },
    { ...SHORT_BACKOFF, retries: 1, deadLetterTopic: 'letters-failed' },
  );
  await consumer.close();
  assert.equal(await committed('letters'), 3n);
  await using failed = consumerFor('letters-failed');
  for await (const record of failed) {
    assert.equal(record.value, '1');
    const headers = Object.fromEntries(record.headers.map(({ key, value }) => [key, String(value)]));
    assert.deepEqual(headers, {
      'dead-letter-topic': 'letters',
      'dead-letter-partition': '0',
      'dead-letter-offset': '1',
      'dead-letter-error': 'no stock',
      'dead-letter-group': 'letters',
      'dead-letter-timestamp': String((await broker.records('letters'))[1]!.timestamp),
    });
    break;
  }
});

test('without autoCommit, a dead letter is committed if a handler has committed the record before it', async () => {
  await createTopicWithRecords('manual', 1, 2);
  const consumer = client.consumer({ groupId: 'manual', topics: ['manual'], until: 'end', autoCommit: false });
  await consumer.run(
    async ({ offset }) => {
      if (offset === 1n) throw new Error('no stock');
      await consumer.commit();
    },
    { retries: 0, deadLetterTopic: 'manual-failed', onError: () => undefined },
  );
  await consumer.close();
  assert.equal(await committed('manual'), 2n);
});

const failAll = (consumer: Consumer<Buffer, Buffer>, deadLetterTopic: string): Promise<void> =>
  consumer.run(({ value }) => assert.fail(`cannot use ${value}`), {
    retries: 0,
    deadLetterTopic,
    onError: () => undefined,
  });

test('an old record that fits its topic only when compressed is dead-lettered with the current timestamp', async () => {
  const value = 'x'.repeat(3_000_000);
  const timestamp = Date.now() - 6 * 86_400_000;
  await using producer = client.producer({ compression: 'gzip', maxRequestBytes: 5_000_000 });
  await producer.send({ topic: 'packed', value, timestamp });
  await using consumer = client.consumer({ groupId: 'packed', topics: ['packed'], until: 'end' });
  await failAll(consumer, 'packed-failed');
  const [letter, ...more] = await broker.records('packed-failed');
  assert.deepEqual(
    [letter!.value === value, String(letter!.header('dead-letter-timestamp')), more],
    [true, `${timestamp}`, []],
  );
  assert.ok(letter!.timestamp > timestamp + 86_400_000);
});

test('a record that is too large for the dead-letter topic is not skipped, and the suggested remedy lets it through', async () => {
  await admin.createTopic({ name: 'large', configs: { 'max.message.bytes': '5000000' } });
  await using producer = client.producer({ maxRequestBytes: 5_000_000 });
  await producer.send({ topic: 'large', value: randomBytes(1_500_000).toString('base64') });
  await using consumer = client.consumer({ groupId: 'large', topics: ['large'], until: 'end' });
  const rejection = { code: 'MESSAGE_TOO_LARGE', remedy: /Raise max.message.bytes of large-failed/ };
  await assert.rejects(failAll(consumer, 'large-failed'), rejection);
  await admin.alterConfigs([{ type: 'topic', name: 'large-failed', set: { 'max.message.bytes': '6000000' } }]);
  await failAll(consumer, 'large-failed');
  assert.equal((await broker.records('large-failed')).length, 1);
});

test('an invalid option or handler rejects before anything is read', async () => {
  await using consumer = consumerFor('unread');
  await assert.rejects(
    consumer.run(() => undefined, { concurrency: 0 }),
    /concurrency must be/,
  );
  await assert.rejects(consumer.run('handler' as never), /handler must be/);
});
