/** An application that follows the manual of 0.10.0. It uses only the package's entry points, as a user's project does. */
import assert from 'node:assert/strict';
import {
  type Admin,
  avro,
  Client,
  type ClientOptions,
  type Health,
  type Job,
  json,
  jsonSchema,
  protobuf,
  type Receipt,
  type SchemaInput,
  type Serde,
  SluiceError,
  startBroker,
  string,
} from 'sluice';
import { type EachMessagePayload, Kafka, logLevel, type RecordMetadata } from 'sluice/kafkajs';
import { type OutgoingRecord, Client as ProducingClient } from 'sluice/producer';
import { explore, startCluster, type TestCluster } from 'sluice/testing';
import { z } from 'zod';

const Order = z.object({ item: z.string().default('lamp'), cents: z.number() });
const ORDERS: SchemaInput<typeof Order>[] = [
  { cents: 1999 },
  { item: 'desk', cents: -1 },
  { item: 'chair', cents: 50 },
];

export async function produceAndConsume(): Promise<void> {
  await using broker = await startBroker();
  const options: ClientOptions = {
    brokers: broker.bootstrapServers,
    clientId: 'shop',
    requestTimeoutMs: 30_000,
    clusterId: 'any',
  };
  await using client = new Client(options);
  await client.connect();
  const admin: Admin = client.admin();
  await admin.createTopic({ name: 'orders', partitions: 1, configs: { 'retention.ms': '-1' } }, { ifNotExists: true });

  const producer = client.producer({ key: string, value: json(Order), compression: 'gzip', lingerMs: 1 });
  const receipt: Receipt = await producer.send({
    topic: 'orders',
    key: 'ann',
    value: ORDERS[0]!,
    headers: { via: 'web' },
    timestamp: Temporal.Now.instant(),
  });
  assert.deepEqual([receipt.topic, receipt.partition, receipt.offset], ['orders', 0, 0n]);
  await producer.sendAll([{ topic: 'orders', key: 'bob', value: ORDERS[1]! }]);
  producer.write({ topic: 'orders', key: 'eve', value: ORDERS[2]! });
  await producer.flush();
  await assert.rejects(
    client.producer().send({ topic: 'orders', value: 'x'.repeat(2_000_000) }),
    (error) => error instanceof SluiceError && error.code === 'RECORD_TOO_LARGE' && !error.retriable,
  );

  const consumer = client.consumer({
    groupId: 'billing',
    topics: ['orders'],
    key: string,
    value: json(Order),
    offsetReset: 'earliest',
    autoCommit: false,
    until: 'end',
  });
  const seen: string[] = [];
  for await (const record of consumer) {
    seen.push(`${record.offset} ${record.key} ${record.value?.item} ${record.header('via') ?? '-'}`);
    await consumer.commit();
  }
  await consumer.close();
  assert.deepEqual(seen, ['0 ann lamp web', '1 bob desk -', '2 eve chair -']);
  assert.equal((await admin.groupOffsets('billing'))[0]?.offset, 3n);
  await admin.commitGroupOffsets('billing', [{ topic: 'orders', partition: 0, offset: 1n }]);
  assert.equal((await admin.groupLag('billing'))[0]?.lag, 2);
  assert.ok((await admin.deleteTopics(['orders']))[0]?.ok);
}

export async function loadLookupTable(): Promise<void> {
  await using cluster = await startCluster({ topics: ['customers'] });
  const client = cluster.client();
  await client.producer({ key: string, value: json() }).sendAll([
    { topic: 'customers', key: 'ann', value: { id: 2n ** 60n } },
    { topic: 'customers', key: 'bob', value: { id: 2 } },
    { topic: 'customers', key: 'bob', value: null },
  ]);
  const customers = new Map<string | null, unknown>();
  const consumer = client.consumer({
    topics: ['customers'],
    key: string,
    value: json(),
    onCaughtUp: () => void consumer.close(),
    onLost: () => customers.clear(),
  });
  for await (const { key, value } of consumer) {
    if (value === null) customers.delete(key);
    else customers.set(key, value);
  }
  assert.deepEqual([...customers], [['ann', { id: 2n ** 60n }]]);
}

async function clusterWithOrders(): Promise<TestCluster> {
  const cluster = await startCluster({ topics: ['orders', 'invoices', 'failed'] });
  const producer = cluster.client().producer({ value: json(Order) });
  await producer.sendAll(ORDERS.map((value) => ({ topic: 'orders', partition: 0, value })));
  return cluster;
}

const FROM_ORDERS = { topics: ['orders'], value: json(Order), offsetReset: 'earliest' } as const;

export async function handleWithDeadLetters(): Promise<void> {
  await using cluster = await clusterWithOrders();
  const consumer = cluster.client().consumer({ ...FROM_ORDERS, groupId: 'shipping' });
  const shipped: string[] = [];
  let outages = 2;
  const running = consumer.runBatches(
    (records) => {
      if (outages-- > 0) throw new Error('the database is down');
      if (records.some(({ value }) => value!.cents < 0)) throw new RangeError('invalid order');
      shipped.push(...records.map(({ value }) => value!.item));
    },
    {
      classifyError: (error) => (error instanceof RangeError ? 'permanent' : 'transient'),
      deadLetterTopic: 'failed',
      onError: () => undefined,
    },
  );
  await cluster.waitForGroup('shipping');
  await consumer.close();
  await running;
  const health: Health = consumer.health();
  assert.deepEqual([shipped, health.state], [['lamp', 'chair'], 'closed']);
  const [dead] = await cluster.records('failed');
  assert.deepEqual([dead?.header('dead-letter-offset'), dead?.header('dead-letter-group')].map(String), [
    '1',
    'shipping',
  ]);
  const { sent } = await cluster.client().admin().redriveDeadLetters({ group: 'shipping', topic: 'failed' });
  assert.equal(sent, 1);
}

export async function processExactlyOnce(): Promise<void> {
  await using cluster = await clusterWithOrders();
  const client = cluster.client();
  const open = (groupId: string) =>
    client.consumer({ ...FROM_ORDERS, groupId, autoCommit: false, isolation: 'read_committed', until: 'end' });
  const producer = client.producer({ transactionalId: 'billing', value: string });
  await producer.process(open('batches'), (batch, { write }) => {
    for (const { value } of batch.records) write({ topic: 'invoices', partition: 0, value: `batch ${value!.item}` });
  });
  const aborted = producer.transaction(async ({ send }) => {
    await send({ topic: 'invoices', partition: 0, value: 'aborted' });
    throw new Error('declined');
  });
  await assert.rejects(aborted, /declined/);
  const consumer = open('records');
  await consumer.run(({ value }) =>
    producer.transaction(async ({ send, commitOffsets }) => {
      await send({ topic: 'invoices', partition: 0, value: `record ${value!.item}` });
      await commitOffsets(consumer);
    }),
  );
  assert.deepEqual(
    (await cluster.records('invoices')).map(({ value }) => value),
    ['batch', 'record'].flatMap((kind) => ['lamp', 'desk', 'chair'].map((item) => `${kind} ${item}`)),
  );
}

export async function runJobs(): Promise<void> {
  await using cluster = await startCluster();
  const client = cluster.client();
  const backoff = { delayMs: 1, multiplier: 2, maxDelayMs: 10 };
  const queue = client.queue('prices', { value: json(Order), attempts: 3, backoff }).withResult<number>();
  await queue.add({ cents: 1999 }, { id: 'later', delayMs: 3_600_000 });
  assert.ok((await queue.add({ cents: 1 }, { id: 'later' })).isDuplicate);
  await queue.add({ cents: -1 }, { id: 'invalid' });
  await queue.schedule('yearly', { cron: '0 0 1 1 *', timeZone: 'Europe/Berlin' }, { cents: 1 });
  assert.equal((await queue.counts()).delayed, 1);
  assert.ok(await queue.retry('later'));
  const handler = (job: Job<z.output<typeof Order>>): number => {
    if (job.value.cents < 0) job.reject('invalid price');
    else if (job.attempt === 1) throw new Error('try again');
    return job.value.cents;
  };
  const working = queue.process(handler, { concurrency: 2, onError: () => undefined });
  assert.equal(await queue.result('later'), 1999);
  await assert.rejects(queue.result('invalid'), { code: 'JOB_FAILED' });
  assert.equal((await queue.get('invalid'))?.reason, 'invalid price');
  await queue.close();
  await working;
}

export async function shareRecords(): Promise<void> {
  await using cluster = await clusterWithOrders();
  const client = cluster.client();
  await client.admin().resetShareGroupOffsets('packing', [{ topic: 'orders', partition: 0, offset: 2n }]);
  const consumer = client.shareConsumer({
    groupId: 'packing',
    topics: ['orders'],
    value: json(Order),
    renewLocks: true,
  });
  const deliveries: string[] = [];
  for await (const record of consumer) {
    deliveries.push(`${record.value?.item} ${record.deliveryCount}`);
    if (record.deliveryCount === 1) await record.release({ delayMs: 1 });
    else {
      await record.accept();
      break;
    }
  }
  assert.deepEqual(deliveries, ['chair 1', 'chair 2']);
}

export async function useSchemas(): Promise<void> {
  await using cluster = await startCluster({ topics: ['avro', 'protobuf', 'json'], schemaRegistry: true });
  const client = cluster.client();
  const serdes: Record<string, Serde<{ size: string }>> = {
    avro: avro({ schema: { type: 'record', name: 'Box', fields: [{ name: 'size', type: 'string' }] } }),
    protobuf: protobuf({ schema: 'syntax = "proto3"; message Box { string size = 1; }' }),
    json: jsonSchema({ schema: z.object({ size: z.string() }) }),
  };
  for (const [topic, value] of Object.entries(serdes)) {
    await client.producer({ value }).send({ topic, value: { size: 'L' } });
    const consumer = client.consumer({ groupId: topic, topics: [topic], offsetReset: 'earliest', until: 'end', value });
    const values: unknown[] = [];
    for await (const record of consumer) values.push(record.value);
    assert.deepEqual(values, [{ size: 'L' }]);
  }
}

export async function useOtherEntryPoints(): Promise<void> {
  await using cluster = await startCluster({ topics: ['greetings'] });
  const client = new ProducingClient({ brokers: cluster.bootstrapServers });
  const record: OutgoingRecord<string, string> = { topic: 'greetings', value: 'hello' };
  await client.producer().send(record);
  await client.close();

  const kafka = new Kafka({ brokers: [cluster.bootstrapServers], logLevel: logLevel.NOTHING });
  const [producer, consumer] = [kafka.producer(), kafka.consumer({ groupId: 'readers' })];
  await Promise.all([producer.connect(), consumer.connect()]);
  const sent: RecordMetadata[] = await producer.send({ topic: 'greetings', messages: [{ value: 'bye' }] });
  await consumer.subscribe({ topics: ['greetings'], fromBeginning: true });
  const values: string[] = [];
  await consumer.run({
    eachMessage: async ({ message }: EachMessagePayload) => void values.push(String(message.value)),
  });
  await cluster.waitForGroup('readers');
  await Promise.all([producer.disconnect(), consumer.disconnect()]);
  assert.deepEqual([sent[0]?.baseOffset, values], ['1', ['hello', 'bye']]);
}

export async function limitUser(): Promise<void> {
  const shop = {
    password: 'lamp',
    acls: [{ resourceType: 'topic', resourceName: 'orders', operation: 'write' }],
  } as const;
  await using cluster = await startCluster({
    topics: ['orders', 'salaries'],
    tls: true,
    users: { admin: 'secret', shop },
  });
  const producer = cluster.client({ user: 'shop' }).producer();
  await producer.send({ topic: 'orders', value: 'lamp' });
  await assert.rejects(producer.send({ topic: 'salaries', value: '1' }), { code: 'TOPIC_AUTHORIZATION_FAILED' });
  assert.equal((await cluster.records('orders')).length, 1);
}

export async function replayFault(): Promise<void> {
  const replay = 'lose-commit orders-0@0 billing';
  const exploreBilling = (isIdempotent: boolean) =>
    explore({ topics: ['orders'], replay }, async (cluster, run) => {
      let charges = 0;
      await run.start(() => {
        const client = cluster.client();
        const charge = (): void => {
          charges = isIdempotent ? 1 : charges + 1;
        };
        client
          .consumer({ groupId: 'billing', topics: ['orders'] })
          .run(charge)
          .catch(() => undefined);
        return { stop: () => client.close() };
      });
      await cluster.produce('orders', [{ value: 'paid' }]);
      await cluster.waitForGroup('billing');
      assert.equal(charges, 1);
    });
  await assert.rejects(exploreBilling(false), { replay });
  assert.equal((await exploreBilling(true)).tried[0]?.type, 'lose-commit');
}
