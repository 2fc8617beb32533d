/**
 * A program written against commit a6113bd7. It uses what `sluice` has added since 78167f8, and must compile and run unchanged.
 */
import assert from 'node:assert/strict';
import { avro, Client, type Job, json, jsonSchema, protobuf, type Serde, startBroker, string } from 'sluice';

export type {
  AddedJob,
  AddOptions,
  Admin,
  Backoff,
  BrokerVersions,
  DeadLetterContent,
  DeadLetterList,
  DeadLetterPosition,
  DeletedRecords,
  DeleteRecordsRequest,
  DescribedGroup,
  EmbeddedBrokerConfig,
  EpochEndOffset,
  GroupLagSettings,
  InlineReference,
  Job,
  JobCounts,
  JobFailure,
  JobHandler,
  LeaderEpochRequest,
  ListDeadLettersSettings,
  ListedDeadLetter,
  NewGroupOffset,
  NewJob,
  OffsetResult,
  PartitionLag,
  PartitionProducers,
  ProcessOptions,
  ProducerState,
  ProtobufOptions,
  Queue,
  QueueCloseOptions,
  QueueDescription,
  QueueOptions,
  QueuePartition,
  ReceiveSettings,
  RedriveRequest,
  RedriveResult,
  RegistryAuth,
  RegistryOptions,
  RejectOptions,
  ReleaseOptions,
  SchemaOptions,
  SchemaReference,
  ShareConsumer,
  ShareConsumerOptions,
  ShareRecord,
  TieredBrokerDescription,
  TieredPartitionDescription,
  TieredStorageDescription,
  TieredStorageSettings,
  UnavailablePartition,
  WaitOptions,
} from 'sluice';

const CONFIG = { 'offsets.topic.num.partitions': 1, 'share.coordinator.state.topic.num.partitions': 1 };

export async function runQueues(): Promise<void> {
  await using broker = await startBroker({ config: CONFIG });
  await using client = new Client({ brokers: broker.bootstrapServers });
  const admin = client.admin();
  const queue = client.queue('emails', {
    value: json<string>(),
    groupId: 'senders',
    attempts: 3,
    backoff: { delayMs: 1, multiplier: 2, maxDelayMs: 10 },
    lockMs: 30_000,
    order: 'key',
    deadLetterTopic: 'dlq.failed',
    partitions: 1,
    replicationFactor: 1,
    setup: true,
    producer: { compression: 'gzip' },
  });
  const added = await queue.add('flaky', { key: 'ann', headers: { origin: 'shop' } });
  await queue.addAll([
    { value: 'bad', key: 'ann' },
    { value: 'later', delayMs: 3_600_000 },
    { value: 'tomorrow', at: new Date(Date.now() + 86_400_000) },
  ]);
  const jobs: Job<string>[] = [];
  const errors: unknown[] = [];
  const processing = queue.process(
    (job) => {
      job.signal.throwIfAborted();
      jobs.push(job);
      if (job.value === 'bad') job.reject('no such address');
      else if (job.attempt === 1) throw new Error('planned');
      else if (job.attempt === 2) job.retry({ delayMs: 1, reason: 'busy' });
    },
    {
      concurrency: 2,
      prefetch: 2,
      timeoutMs: 60_000,
      onError: (error) => errors.push(error),
      signal: new AbortController().signal,
    },
  );
  await broker.waitForRecords('dlq.failed', { count: 1, timeoutMs: 60_000, isolation: 'read_committed' });
  await queue.close({ timeoutMs: 60_000 });
  await processing;
  assert.deepEqual(
    jobs.map(({ value, attempt }) => `${value} ${attempt}`),
    ['flaky 1', 'flaky 2', 'flaky 3', 'bad 1'],
  );
  const { id, key, headers, record } = jobs[0]!;
  assert.deepEqual([id, key, headers[0]?.key, record.topic, errors.length], [added.id, 'ann', 'origin', queue.name, 1]);
  const { dead, deadLetterTopic } = await admin.describeQueue('senders');
  assert.deepEqual([dead, deadLetterTopic], [1, 'dlq.failed']);
  const [letter] = (await admin.listDeadLetters('senders')).letters;
  assert.deepEqual([letter?.source.offset, letter?.reason, letter?.isHandled], [1n, 'no such address', false]);
  assert.equal((await admin.redriveDeadLetters({ group: 'senders' })).sent, 1);
}

export async function runShareConsumer(): Promise<void> {
  await using broker = await startBroker({ config: CONFIG, topics: { orders: 1 } });
  await using client = new Client({ brokers: broker.bootstrapServers });
  const admin = client.admin();
  for (const value of ['skipped', 'good', 'bad']) await client.producer().send({ topic: 'orders', value });
  const offsets = [{ topic: 'orders', partition: 0, offset: 1n }];
  assert.ok((await admin.resetShareGroupOffsets('shipping', offsets))[0]?.ok);
  const consumer = client.shareConsumer({
    groupId: 'shipping',
    topics: ['orders'],
    key: string,
    value: string,
    maxRecords: 1,
    acquireMode: 'record_limit',
    renewLocks: true,
    maxWaitMs: 50,
    maxBytes: 1_000_000,
  });
  const [first] = await consumer.receive();
  assert.equal(first?.value, 'good');
  await first.accept();
  for await (const record of consumer) {
    assert.equal(record.value, 'bad');
    if (record.deliveryCount === 1) await record.release({ delayMs: 1, reason: 'busy' });
    else {
      await record.reject({ reason: 'invalid' });
      break;
    }
  }
  await consumer.close();
  assert.ok((await admin.deleteShareGroupOffsets('shipping', ['orders']))[0]?.ok);
  await admin.commitGroupOffsets('billing', offsets);
  assert.equal(Number((await admin.groupLag('billing'))[0]?.lag), 2);
  assert.deepEqual((await admin.describeTieredStorage({ topics: ['orders'], brokers: [1] })).partitions, []);
}

export async function runSchemas(): Promise<void> {
  await using broker = await startBroker({ config: CONFIG, schemaRegistry: true, http: true });
  await using client = new Client({ brokers: broker.bootstrapServers });
  assert.equal((await fetch(`${broker.httpUrl}/metrics`)).status, 200);
  const url = broker.schemaRegistryUrl!;
  const size = { name: 'Size', subject: 'sizes', schema: { type: 'enum', name: 'Size', symbols: ['S', 'L'] } };
  const order = { type: 'record', name: 'Order', fields: [{ name: 'size', type: 'Size' }] };
  const proto = 'syntax = "proto3"; message Other {} message Order { string size = 1; }';
  const serdes: Record<string, Serde<{ size: string }>> = {
    avro: avro({ schema: order, references: [size], subject: 'record', normalize: true, register: true }),
    latest: avro({ subject: () => 'Order', version: 'latest', registry: url }),
    protobuf: protobuf({ schema: proto, message: 'Order', framing: 'header', subject: 'topic-record' }),
    json: jsonSchema({
      schema: { type: 'object', required: ['size'] },
      registry: { url: [url], headers: () => ({}), requestTimeoutMs: 30_000, operationTimeoutMs: 60_000 },
      check: (content) => content as { size: string },
    }),
  };
  for (const [topic, value] of Object.entries(serdes)) {
    await client.producer({ value }).send({ topic, value: { size: 'L' } });
    await using consumer = client.consumer({ offsetReset: 'earliest', until: 'end', value });
    consumer.assign([{ topic, partition: 0 }]);
    const values: unknown[] = [];
    for await (const record of consumer) values.push(record.value);
    assert.deepEqual(values, [{ size: 'L' }]);
  }
  assert.deepEqual(await (await fetch(`${url}/subjects`)).json(), ['Order', 'json-value', 'protobuf-Order', 'sizes']);
}
