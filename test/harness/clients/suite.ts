/**
 * The tests that every Kafka client has to pass. The test file of each client runs those whose operations the client supports.
 * Operations are batched, because some clients take seconds to start.
 */
import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import { poll } from '../../../src/common/base/until.test-support.ts';
import type { RunningBroker } from '../system/running-broker.ts';
import { requireToolchain } from '../system/toolchain.ts';
import {
  type Client,
  type CodecName,
  consumeAll,
  type Operation,
  type OperationName,
  type OperationValues,
  positionsFor,
  runAll,
  runOne,
} from './client.ts';
import { type ClientName, findClient, findFirst, operationsOf } from './clients.ts';
import { assertSameRecords, type ConsumedRecord, makeCorpus, type TestRecord } from './records.ts';
import { isOlder, startTarget, type Target, targetName } from './target.ts';

export interface SuiteContext {
  readonly broker: RunningBroker;
  readonly target: Target;
  readonly client: Client;
  /** Prepares topics and reads them back, because not every client can. */
  readonly helper: Client;
}

const HELPERS: readonly ClientName[] = ['confluent-kafka', 'franz-go', 'java'];

export interface SuiteTest {
  readonly title: string;
  /** The test runs for clients that support all of these operations. */
  readonly operations: readonly OperationName[];
  readonly run: (context: SuiteContext) => Promise<void>;
}

const SUITE_TESTS: readonly SuiteTest[] = [
  {
    title: 'creates and describes topics, and gets an error for invalid ones',
    operations: ['createTopics', 'describeTopics'],
    run: createTopicsTest,
  },
  { title: 'describes the cluster and lists topics', operations: ['listTopics'], run: describeClusterTest },
  {
    title: 'produces records with every codec and all acks, and they are read back unchanged',
    operations: ['produce'],
    run: produceTest,
  },
  { title: 'creates a topic by producing to it', operations: ['produce'], run: autoCreateTopicTest },
  {
    title: 'lists the first and last offsets and offsets by timestamp',
    operations: ['listOffsets'],
    run: listOffsetsTest,
  },
  {
    title: 'consumes from the middle of a compressed batch, and batches larger than the fetch limit',
    operations: ['consume'],
    run: consumeFromMiddleTest,
  },
  {
    title: 'commits and aborts transactions, and consumers of committed records read exactly the committed ones',
    operations: ['runTransactions'],
    run: transactionsTest,
  },
  { title: 'describes and alters configs', operations: ['describeConfigs', 'alterConfigs'], run: alterConfigsTest },
  {
    title: 'increases the number of partitions but cannot decrease it',
    operations: ['createPartitions'],
    run: createPartitionsTest,
  },
  { title: 'deletes the records before an offset', operations: ['deleteRecords'], run: deleteRecordsTest },
  { title: 'deletes topics', operations: ['deleteTopics'], run: deleteTopicsTest },
  {
    title: 'describes producers, log directories and config resources',
    operations: ['describeProducers', 'describeLogDirs', 'listConfigResources'],
    run: describeInternalsTest,
  },
];

/** Declares the tests for one client, and `more` tests that run after them. */
export function clientSuite(name: ClientName, target: Target = targetName, more: readonly SuiteTest[] = []): void {
  // The tests share a broker, and some of them list all topics.
  describe(target === targetName ? name : `${name} with ${target}`, { concurrency: 1 }, () => {
    let suite: SuiteContext | undefined;
    let reason = 'the broker did not start';

    before(async () => {
      const factory = await findClient(name);
      const helper = await findFirst(HELPERS.includes(name) ? [name] : HELPERS);
      if (factory.value === undefined || helper.value === undefined) {
        reason = factory.reason ?? helper.reason ?? reason;
        return;
      }
      const broker = await startTarget({}, target);
      suite = { broker, target, client: factory.value(broker.bootstrap), helper: helper.value(broker.bootstrap) };
    });
    after(() => suite?.broker.remove());

    for (const { title, operations, run } of [...SUITE_TESTS, ...more]) {
      if (!operations.every((operation) => operationsOf(name).has(operation))) continue;
      test(title, async (context) => {
        const found = requireToolchain(context, suite === undefined ? { reason } : { value: suite });
        if (found !== undefined) await run(found);
      });
    }
  });
}

async function createTopicsTest({ client }: SuiteContext): Promise<void> {
  const create = (name: string, partitions: number) =>
    ({ op: 'createTopics', topics: [{ name, partitions }] }) as const;
  const results = await client.run([
    { op: 'createTopics', topics: [{ name: 'created', partitions: 4, configs: { 'retention.ms': '123456789' } }] },
    create('created', 4),
    create('not/allowed', 1),
    create('created.too', 1),
  ]);
  assert.equal(errorCode(results[0], 'created'), 'NONE');
  assert.equal(errorCode(results[1], 'created'), 'TOPIC_ALREADY_EXISTS');
  assert.equal(errorCode(results[2], 'not/allowed'), 'INVALID_TOPIC_EXCEPTION');
  assert.equal(errorCode(results[3], 'created.too'), 'NONE');
  const described = await describeWhenReady(client, ['created', 'created.too']);
  assert.equal(described['created']?.partitions, 4);
  assert.equal(described['created.too']?.partitions, 1);
  assert.equal(new Set(described['created']?.leaders).size, 1);
}

const PROPAGATION_TIMEOUT_MS = 60_000;

/** Apache Kafka responds to CreateTopics before its metadata cache contains the topic. */
async function describeWhenReady(client: Client, names: readonly string[]): Promise<OperationValues['describeTopics']> {
  for (const deadline = performance.now() + PROPAGATION_TIMEOUT_MS; ;) {
    const described = await runOne(client, { op: 'describeTopics', names });
    const isReady = names.every(
      (name) => described[name]?.error === undefined && !described[name]?.leaders?.includes(-1),
    );
    if (isReady || performance.now() > deadline) return described;
  }
}

/** Apache Kafka responds to a change before its brokers have applied it, so only Sluice's first result has to be current. */
async function propagated<T>(target: Target, first: T, read: () => Promise<T>, isCurrent: (value: T) => boolean) {
  return target === 'sluice' || isCurrent(first) ? first : poll(read, isCurrent, { timeoutMs: 5000, pauseMs: 250 });
}

/** The error code of one topic. Some clients throw instead, and then the whole operation has the error. */
function errorCode(result: { ok?: unknown; error?: string } | undefined, topic: string): string | undefined {
  return result?.error ?? (result?.ok as Record<string, string> | undefined)?.[topic];
}

async function describeClusterTest({ client, helper, broker, target }: SuiteContext): Promise<void> {
  await runOne(helper, { op: 'createTopics', topics: [{ name: 'listed', partitions: 2 }] });
  const list = () => runOne(client, { op: 'listTopics' });
  const listed = await propagated(target, await list(), list, (names) => names.includes('listed'));
  assert.ok(listed.includes('listed'));
  if (!client.operations.has('describeCluster')) return;
  const cluster = await runOne(client, { op: 'describeCluster' });
  assert.equal(cluster.clusterId.length, 22);
  assert.equal(cluster.brokers.length, 1);
  assert.equal(cluster.brokers[0]?.port, broker.port);
  assert.equal(cluster.controller, cluster.brokers[0]?.id);
}

interface PlannedProduce {
  readonly topic: string;
  readonly records: readonly TestRecord[];
  readonly operation: Operation;
}

function planProduceOperations(client: Client): PlannedProduce[] {
  const writes: PlannedProduce[] = [];
  for (const codec of client.codecs) {
    const modes = client.acks.map((acks) => ({ acks, idempotent: false }));
    if (client.idempotence) modes.push({ acks: -1, idempotent: true });
    for (const { acks, idempotent } of modes) {
      const topic = `write.${codec}.${acks === -1 ? 'all' : acks}${idempotent ? '.idempotent' : ''}`;
      const records = makeCorpus({
        label: topic,
        partitions: 3,
        count: 40,
        large: acks === -1 && !idempotent,
        headers: client.headers,
      });
      writes.push({ topic, records, operation: { op: 'produce', topic, records, codec, acks, idempotent } });
    }
  }
  // With acks=0 a client does not notice that the leader of a new topic is not ready. So these writes come last.
  const rank = ({ operation }: PlannedProduce) => (operation.op === 'produce' && operation.acks === 0 ? 1 : 0);
  return writes.sort((left, right) => rank(left) - rank(right));
}

async function produceTest({ client, helper }: SuiteContext): Promise<void> {
  const writes = planProduceOperations(client);
  const reader = client.operations.has('consume') ? client : helper;
  const create: Operation = { op: 'createTopics', topics: writes.map(({ topic }) => ({ name: topic, partitions: 3 })) };
  const writing = writes.map(({ operation }) => operation);
  const reading = writes.map(
    ({ topic, records }) => ({ op: 'consume', topic, partitions: positionsFor(records) }) as const,
  );
  let read: readonly unknown[];
  if (reader === client && client.operations.has('createTopics')) {
    read = (await runAll(client, [create, ...writing, ...reading])).slice(1 + writing.length);
  } else {
    await runOne(helper, create);
    await runAll(client, writing);
    read = await runAll(reader, reading);
  }
  for (const [i, { topic, records }] of writes.entries()) {
    assertSameRecords(read[i] as ConsumedRecord[], records, { subject: topic });
  }
}

async function autoCreateTopicTest({ client, helper }: SuiteContext): Promise<void> {
  const topic = 'created.by.writing';
  const records = makeCorpus({ label: topic, partitions: 1, count: 5, headers: client.headers });
  await runOne(client, { op: 'produce', topic, records, codec: 'none', acks: -1 });
  assertSameRecords(await consumeAll(helper, topic, records), records, { subject: topic });
}

const FIRST_TIMESTAMP = 1_700_000_000_000;

async function listOffsetsTest({ client, helper }: SuiteContext): Promise<void> {
  const topic = 'offsets';
  const records = makeCorpus({ label: topic, partitions: 1, count: 92, startTimestamp: FIRST_TIMESTAMP });
  // By default, the broker deletes records this old 30 seconds after startup.
  const configs = { 'retention.ms': '-1' };
  await runOne(helper, { op: 'createTopics', topics: [{ name: topic, partitions: 1, configs }] });
  await runOne(helper, { op: 'produce', topic, records, codec: 'lz4', acks: -1 });
  const listOffsets = (at: number | 'earliest' | 'latest' | 'maxTimestamp') =>
    ({ op: 'listOffsets', topic, partition: 0, at }) as const;
  const last = FIRST_TIMESTAMP + (records.length - 1) * 10;
  const [earliest, latest, exact, between, afterLast, beforeFirst] = await runAll(client, [
    listOffsets('earliest'),
    listOffsets('latest'),
    listOffsets(FIRST_TIMESTAMP + 500),
    listOffsets(FIRST_TIMESTAMP + 505),
    listOffsets(last + 1),
    listOffsets(1),
  ]);
  assert.equal(earliest.offset, 0);
  assert.equal(latest.offset, records.length);
  assert.equal(exact.offset, 50);
  assert.equal(between.offset, 51);
  // No record is that late, so the broker returns -1. Several clients replace this by the end offset.
  assert.ok([-1, records.length].includes(afterLast.offset), `offset after the last record: ${afterLast.offset}`);
  assert.equal(beforeFirst.offset, 0);
  if (client.name === 'kcat' || hasKafkajsApi(client)) return;
  const newest = await runOne(client, listOffsets('maxTimestamp'));
  assert.equal(newest.offset, records.length - 1);
  assert.equal(newest.timestamp, last);
}

async function consumeFromMiddleTest({ client, helper }: SuiteContext): Promise<void> {
  const codecs: readonly CodecName[] = ['none', 'gzip', 'snappy', 'lz4', 'zstd'];
  const records = makeCorpus({ label: 'middle', partitions: 1, count: 300, large: true, headers: client.headers });
  const topics = codecs.map((codec) => ({ codec, topic: `middle.${codec}` }));
  await runAll(helper, [
    { op: 'createTopics', topics: topics.map(({ topic }) => ({ name: topic, partitions: 1 })) },
    ...topics.map(
      ({ topic, codec }) => ({ op: 'produce', topic, records, codec, acks: -1, idempotent: true }) as const,
    ),
  ] as Operation[]);
  const starts = [1, 150];
  const reads = topics.flatMap(({ topic }) =>
    starts.map((offset, i) => {
      const partitions = [{ partition: 0, offset, count: records.length - offset }];
      const isolation = i % 2 === 0 ? 'read_uncommitted' : 'read_committed';
      return { op: 'consume', topic, partitions, fetchBytes: 1000, isolation } as const;
    }),
  );
  const results = await runAll(client, reads);
  for (const [i, consumed] of results.entries()) {
    const from = starts[i % starts.length]!;
    const subject = `${reads[i]!.topic} from ${from}`;
    assertSameRecords(consumed, records.slice(from), { subject, firstOffsets: new Map([[0, from]]) });
  }
}

async function alterConfigsTest({ client, helper, target }: SuiteContext): Promise<void> {
  const topic = 'configured';
  await runOne(helper, {
    op: 'createTopics',
    topics: [{ name: topic, partitions: 1, configs: { 'max.message.bytes': '500000' } }],
  });
  if (target !== 'sluice') await describeWhenReady(helper, [topic]);
  const describeTopic = { op: 'describeConfigs', type: 'topic', name: topic } as const;
  const set = { 'retention.ms': '7200000', 'cleanup.policy': 'compact' };
  const [before, altered, first] = await runAll(client, [
    describeTopic,
    { op: 'alterConfigs', type: 'topic', name: topic, set },
    describeTopic,
  ] as const);
  assert.equal(before['retention.ms']?.value, '604800000');
  assert.equal(before['retention.ms']?.default, true);
  assert.equal(before['max.message.bytes']?.value, '500000');
  assert.equal(before['max.message.bytes']?.default, false);
  assert.equal(altered, 'NONE');
  const read = () => runOne(client, describeTopic);
  const afterwards = await propagated(target, first, read, (configs) => configs['retention.ms']?.default === false);
  assert.equal(afterwards['retention.ms']?.value, '7200000');
  assert.equal(afterwards['retention.ms']?.default, false);
  assert.equal(afterwards['cleanup.policy']?.value, 'compact');
  const invalid = await client.run([
    { op: 'alterConfigs', type: 'topic', name: topic, set: { 'retention.ms': 'soon' } },
    { op: 'alterConfigs', type: 'topic', name: topic, set: { 'no.such.config': '1' } },
  ]);
  assert.deepEqual(
    invalid.map((result) => result.error ?? result.ok),
    [target === 'kafka-2.8' ? 'INVALID_REQUEST' : 'INVALID_CONFIG', 'INVALID_CONFIG'],
  );
  await deleteConfigTest(client, target, topic);
}

/** The API of kafkajs has no call for some operations. */
function hasKafkajsApi({ name }: Client): boolean {
  return name === 'kafkajs' || name === 'sluice-kafkajs';
}

/** kafkajs uses AlterConfigs, which replaces all configs. Clients with IncrementalAlterConfigs can also delete a single one. */
async function deleteConfigTest(client: Client, target: Target, topic: string): Promise<void> {
  if (hasKafkajsApi(client)) return;
  const [outcome, first, broker] = await runAll(client, [
    { op: 'alterConfigs', type: 'topic', name: topic, delete: ['retention.ms'] },
    { op: 'describeConfigs', type: 'topic', name: topic },
    { op: 'describeConfigs', type: 'broker', name: '1' },
  ] as const);
  assert.equal(outcome, 'NONE');
  const read = () => runOne(client, { op: 'describeConfigs', type: 'topic', name: topic });
  const described = await propagated(target, first, read, (configs) => configs['retention.ms']?.default === true);
  assert.equal(described['retention.ms']?.value, '604800000');
  assert.equal(described['cleanup.policy']?.value, 'compact');
  assert.equal(broker['log.segment.bytes']?.value, '1073741824');
}

async function createPartitionsTest({ client, helper, target }: SuiteContext): Promise<void> {
  const topic = 'growing';
  await runOne(helper, { op: 'createTopics', topics: [{ name: topic, partitions: 2 }] });
  const results = await client.run([
    { op: 'createPartitions', topic, total: 5 },
    { op: 'createPartitions', topic, total: 3 },
  ]);
  assert.deepEqual(
    results.map((result) => result.error ?? result.ok),
    ['NONE', 'INVALID_PARTITIONS'],
  );
  const read = () => describeWhenReady(client, [topic]);
  const described = await propagated(target, await read(), read, (topics) => topics[topic]?.partitions === 5);
  assert.equal(described[topic]?.partitions, 5);
}

async function deleteRecordsTest({ client, helper }: SuiteContext): Promise<void> {
  const topic = 'shortened';
  const records = makeCorpus({ label: topic, partitions: 1, count: 50 });
  await runAll(helper, [
    { op: 'createTopics', topics: [{ name: topic, partitions: 1 }] },
    { op: 'produce', topic, records, codec: 'gzip', acks: -1 },
  ]);
  const [deleted, earliest, outOfRange] = await client.run([
    { op: 'deleteRecords', topic, partition: 0, before: 20 },
    { op: 'listOffsets', topic, partition: 0, at: 'earliest' },
    { op: 'deleteRecords', topic, partition: 0, before: 1000 },
  ]);
  assert.deepEqual((deleted?.ok as { lowWatermark: number } | undefined)?.lowWatermark, 20, deleted?.error);
  assert.equal((earliest?.ok as { offset: number } | undefined)?.offset, 20);
  assert.equal(outOfRange?.error, 'OFFSET_OUT_OF_RANGE');
  const remaining = await consumeAll(helper, topic, records.slice(20));
  assertSameRecords(remaining, records.slice(20), { subject: topic, firstOffsets: new Map([[0, 20]]) });
}

async function deleteTopicsTest({ client, helper, target }: SuiteContext): Promise<void> {
  const topic = 'short-lived';
  const oldRecords = makeCorpus({ label: 'first', partitions: 1, count: 30 });
  const newRecords = makeCorpus({ label: 'second', partitions: 1, count: 3 });
  const create = { op: 'createTopics', topics: [{ name: topic, partitions: 1 }] } as const;
  await runAll(helper, [create, { op: 'produce', topic, records: oldRecords, codec: 'none', acks: -1 }]);
  const results = await client.run([
    { op: 'deleteTopics', names: [topic] },
    { op: 'deleteTopics', names: ['missing'] },
    { op: 'listTopics' },
  ]);
  assert.equal(errorCode(results[0], topic), 'NONE');
  assert.equal(errorCode(results[1], 'missing'), 'UNKNOWN_TOPIC_OR_PARTITION');
  const list = () => runOne(client, { op: 'listTopics' });
  const listed = await propagated(target, results[2]!.ok as readonly string[], list, (names) => !names.includes(topic));
  assert.ok(!listed.includes(topic));
  const [, , consumed] = await runAll(helper, [
    create,
    { op: 'produce', topic, records: newRecords, codec: 'none', acks: -1 },
    { op: 'consume', topic, partitions: positionsFor(newRecords) },
  ] as const);
  assertSameRecords(consumed, newRecords, { subject: 'a topic that was deleted and created again' });
}

async function describeInternalsTest({ client, broker, target }: SuiteContext): Promise<void> {
  const topic = 'internals';
  const records = makeCorpus({ label: topic, partitions: 1, count: 12 });
  const [, , producers, directories] = await runAll(client, [
    { op: 'createTopics', topics: [{ name: topic, partitions: 1, configs: { 'retention.ms': '86400000' } }] },
    { op: 'produce', topic, records, codec: 'none', acks: -1, idempotent: true },
    { op: 'describeProducers', topic, partition: 0 },
    { op: 'describeLogDirs' },
  ] as const);
  assert.equal(producers.length, 1);
  assert.equal(producers[0]?.lastSequence, records.length - 1);
  assert.equal(producers[0]?.producerEpoch, 0);
  assert.deepEqual(
    directories.map(({ path, error }) => ({ path, error })),
    [{ path: broker.dataDirectory, error: 'NONE' }],
  );
  assert.ok(directories[0]!.partitions[`${topic}-0`]! > 500);
  const resources = (await client.run([{ op: 'listConfigResources' }]))[0]!;
  // Kafka supports this since 4.1.
  if (isOlder(target)) assert.match(resources.error ?? 'no error', /UNSUPPORTED_VERSION/);
  else assert.ok((resources.ok as readonly string[]).includes(`2:${topic}`), JSON.stringify(resources));
}

async function transactionsTest({ client, helper }: SuiteContext): Promise<void> {
  const topic = 'transactions';
  await runOne(helper, { op: 'createTopics', topics: [{ name: topic, partitions: 1 }] });
  const transactions = [true, false, false, true, true, false, true].map((commit, index) => {
    return { commit, values: [0, 1, 2].map((number) => `${commit ? 'kept' : 'aborted'} ${index}.${number}`) };
  });
  await runOne(client, { op: 'runTransactions', topic, transactionalId: `${client.name}-1`, transactions });
  const kept = transactions.filter(({ commit }) => commit).flatMap(({ values }) => values);
  const partitions = [{ partition: 0, offset: 'beginning', count: kept.length }] as const;
  const read = await runOne(helper, { op: 'consume', topic, partitions, isolation: 'read_committed' });
  assert.deepEqual(
    read.map(({ value }) => String(value)),
    kept,
  );
}
