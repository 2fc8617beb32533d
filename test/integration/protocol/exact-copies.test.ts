/** Timestamps and committed offsets beyond 2^53 stay exact where Sluice reads them and writes them again. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { Cluster } from '../../../src/client/cluster/cluster.ts';
import { PartitionReader } from '../../../src/client/consumer/fetching/reader.ts';
import { Kafka, logLevel } from '../../../src/client/kafkajs/index.ts';
import { ProducerCore } from '../../../src/client/producer/producer-core.ts';
import { CsvRows } from '../../../src/common/base/text/csv-rows.ts';
import { eventually } from '../../../src/common/base/until.test-support.ts';
import { Client } from '../../../src/index.ts';
import { browsedRecord } from '../../../src/tools/console/api/records/record-data.ts';
import { readHeader } from '../../../src/tools/inspect/record-text/csv-header.ts';
import { CSV_HEADER, csvLine } from '../../../src/tools/inspect/record-text/csv-line.ts';
import { CLI_TERMS } from '../../../src/tools/inspect/record-text/input-record.ts';
import { type MirrorNode, MirrorSite } from '../../harness/mirror/mirror-site.ts';

const NANOSECONDS = 1_800_000_000_000_000_123n;
/** The first and the third round to the same number. */
const TIMESTAMPS = [NANOSECONDS, 1_700_000_000_001n, NANOSECONDS + 1n, 2n ** 63n - 1n];
const CONFIG = {
  'log.message.timestamp.after.max.ms': String(2n ** 63n - 1n),
  'group.initial.rebalance.delay.ms': '0',
};
const topic = 'wide';

async function start(context: TestContext) {
  const site = new MirrorSite(context);
  const node = await site.start('node', { config: CONFIG });
  for (const name of [topic, 'copy']) await node.create(name);
  await using cluster = new Cluster({ bootstrapServers: node.address });
  await using producer = new ProducerCore(cluster, {});
  await Promise.all(TIMESTAMPS.map((timestamp) => producer.send({ topic, value: 'value', timestamp })));
  return { site, node, kafka: new Kafka({ brokers: [node.address], logLevel: logLevel.NOTHING }) };
}

async function timestampsOf(node: MirrorNode, name: string): Promise<bigint[]> {
  return (await node.sluice(`consume ${name} -o :end --format %T\\n`)).trim().split('\n').map(BigInt);
}

test('a forwarded record keeps its exact timestamp, and forwarding it without exactTimestamp warns once', async (context) => {
  const { node } = await start(context);
  const { mock } = context.mock.method(process, 'emitWarning', () => undefined);
  await using client = new Client({ brokers: node.address });
  await using consumer = client.consumer({ groupId: 'reader', topics: [topic], until: 'end' });
  const records = [];
  for await (const record of consumer) records.push(record);
  assert.deepEqual(
    records.map((record) => record.exactTimestamp),
    TIMESTAMPS.map((each) => (each > 2 ** 53 ? each : undefined)),
  );
  assert.equal(records[0]!.toJSON()['exactTimestamp'], String(NANOSECONDS));
  const producer = client.producer();
  await producer.sendAll(records.map((record) => ({ ...record, topic: 'copy' })));
  await producer.send({ ...records[0]!, topic: 'copy', timestamp: 5 });
  assert.deepEqual(await timestampsOf(node, 'copy'), [...TIMESTAMPS, 5n]);
  assert.equal(mock.callCount(), 0);
  await producer.sendAll(records.slice(0, 3).map(({ value, timestamp }) => ({ topic: 'copy', value, timestamp })));
  assert.equal(mock.callCount(), 1);
  assert.match(String(mock.calls[0]!.arguments[0]), /may be rounded.*exactTimestamp/);
});

test('a batch that the producer splits keeps its timestamps', async (context) => {
  const { node } = await start(context);
  await node.create('small', [], { 'max.message.bytes': '400' });
  await using cluster = new Cluster({ bootstrapServers: node.address });
  await using producer = new ProducerCore(cluster, { compression: 'none' });
  const value = 'x'.repeat(200);
  await Promise.all(TIMESTAMPS.map((timestamp) => producer.send({ topic: 'small', value, timestamp })));
  assert.deepEqual(await timestampsOf(node, 'small'), TIMESTAMPS);
});

test('dead letters from run() carry the exact timestamps', async (context) => {
  const { node } = await start(context);
  await using client = new Client({ brokers: node.address });
  await using consumer = client.consumer({ groupId: 'reader', topics: [topic], until: 'end' });
  await consumer.run(() => assert.fail(), { retries: 0, deadLetterTopic: 'copy' });
  const headers = await node.sluice('consume copy -o :end --format %h\\n');
  assert.deepEqual(headers.match(/(?<=dead-letter-timestamp=)\d+/g)?.map(BigInt), TIMESTAMPS);
});

test('dead letters from a share group carry the exact timestamps, and redrive finds their originals', async (context) => {
  const { node } = await start(context);
  await node.create('dlq.wide');
  const set = {
    'share.auto.offset.reset': 'earliest',
    'errors.deadletterqueue.topic.name': 'dlq.wide',
    'errors.deadletterqueue.copy.record.enable': 'false',
  };
  await node.admin.alterConfigs([
    { type: 'topic', name: 'dlq.wide', set: { 'errors.deadletterqueue.group.enable': 'true' } },
  ]);
  await node.admin.alterConfigs([{ type: 'group', name: topic, set }]);
  await using client = new Client({ brokers: node.address });
  await using consumer = client.shareConsumer({ groupId: topic, topics: [topic], maxWaitMs: 20 });
  for (let count = 0; count < TIMESTAMPS.length;)
    count += (await Promise.all((await consumer.receive()).map((record) => record.reject()))).length;
  await eventually(async () => {
    const headers = await node.sluice('consume dlq.wide -o :end --format %h\\n');
    assert.deepEqual(headers.match(/(?<=sluice-dlq-timestamp=)\d+/g)?.map(BigInt), TIMESTAMPS);
  });
  assert.deepEqual(await node.admin.redriveDeadLetters({ group: topic }), { sent: 4, skippedCount: 0, skipped: [] });
});

test('64-bit timestamps keep their precision through consume, produce and other commands', async (context) => {
  const { node } = await start(context);
  for (const format of ['json', '%T %v\\n']) {
    const input = await node.command.output(['consume', topic, '-o', ':end', '--format', format]);
    const report = await node.command.output(['produce', 'copy', '--format', format, '--report', '--json'], { input });
    assert.deepEqual(report.match(/(?<="timestamp":)\d+/g)?.map(BigInt), TIMESTAMPS);
  }
  assert.deepEqual(await timestampsOf(node, 'copy'), [...TIMESTAMPS, ...TIMESTAMPS]);
  const tooLarge = await node.command.run(['produce', 'copy', '--format', 'json'], {
    input: `{"value":"v","timestamp":${2n ** 63n}}\n`,
  });
  assert.match(tooLarge.stderr, /is not a time/);
  assert.match(await node.sluice(`topics offsets ${topic} --at max-timestamp --json`), /: 9223372036854775807\n/);
  const segment = join(node.dataDirectory, `${topic}-0`, `${'0'.repeat(20)}.log`);
  assert.match(await node.command.output(['log', 'dump', segment, '--json']), /"baseTimestamp":1800000000000000123,/);
});

test('the console shows, exports and imports 64-bit values at full precision', async (context) => {
  const { node } = await start(context);
  await using cluster = new Cluster({ bootstrapServers: node.address });
  const partitions = [{ topic, partition: 0 }];
  await using reader = await PartitionReader.open(cluster, { partitions, from: { offset: 0 }, until: 'end' });
  const csv = new CsvRows();
  const { toRecord } = readHeader(csv.add(CSV_HEADER.slice(1, -1))!, { terms: CLI_TERMS });
  for await (const record of reader) {
    const shown = browsedRecord(record, null, 100);
    assert.equal(BigInt(shown.exactTimestamp ?? shown.timestamp), TIMESTAMPS[record.offset]);
    assert.equal(BigInt(toRecord(csv.add(csvLine(record).slice(0, -1))!).timestamp!), TIMESTAMPS[record.offset]);
  }
});

test('sluice/kafkajs reads, sends, looks up and commits 64-bit values at full precision', async (context) => {
  const { node, kafka } = await start(context);
  const [consumer, producer, admin] = [kafka.consumer({ groupId: 'reader' }), kafka.producer(), kafka.admin()];
  const transactional = kafka.producer({ transactionalId: 'writer' });
  const all = [consumer, producer, admin, transactional];
  await using _ = { [Symbol.asyncDispose]: async () => void (await Promise.all(all.map((each) => each.disconnect()))) };
  await Promise.all(all.map((each) => each.connect()));
  await consumer.subscribe({ topic, fromBeginning: true });
  await consumer.run({
    autoCommit: false,
    eachMessage: async ({ message }) => void (await producer.send({ topic: 'copy', messages: [message] })),
  });
  await eventually(async () => assert.deepEqual(await timestampsOf(node, 'copy'), TIMESTAMPS));
  const found = await admin.fetchTopicOffsetsByTimestamp(topic, String(NANOSECONDS + 1n) as never);
  assert.deepEqual(found, [{ partition: 0, offset: '2' }]);

  const position = { partition: 0, offset: String(NANOSECONDS) };
  await consumer.commitOffsets([{ topic, ...position }]);
  await admin.setOffsets({ groupId: 'set', topic, partitions: [position] });
  const transaction = await transactional.transaction();
  await transaction.sendOffsets({ consumerGroupId: 'sent', topics: [{ topic, partitions: [position] }] });
  await transaction.commit();
  for (const group of ['reader', 'set', 'sent'])
    await eventually(async () => assert.deepEqual(await node.offsets(group), [`${topic}:${NANOSECONDS}`]));
  assert.throws(() => consumer.seek({ topic, ...position }), /beyond 2\^53/);
});

test('a committed offset keeps its precision in a consumer, the commands, a backup and a mirror', async (context) => {
  const { site, node, kafka } = await start(context);
  const admin = kafka.admin();
  const commit = (offset: bigint) =>
    admin.setOffsets({ groupId: 'g', topic, partitions: [{ partition: 0, offset: String(offset) }] });
  await using _ = { [Symbol.asyncDispose]: () => admin.disconnect() };
  await admin.connect();
  await commit(NANOSECONDS);
  await using client = new Client({ brokers: node.address });
  await using consumer = client.consumer({ groupId: 'g' });
  const committed = await consumer.committed([{ topic, partition: 0 }]);
  assert.equal(committed[0]!.offset, NANOSECONDS);
  await assert.rejects(consumer.commit(committed), { code: 'INVALID_OFFSET' });
  for (const line of ['describe g', `reset-offsets g --topic ${topic} --to-earliest`])
    assert.match(await node.sluice(`groups ${line} --json`), /"currentOffset": 1800000000000000123,/);

  const directory = join(site.home, 'backups');
  await node.sluice(`backup create ${directory}`);
  const restored = await site.start('restored');
  await restored.sluice(`backup restore ${directory}`);
  assert.deepEqual(await restored.offsets('g'), [`${topic}:${NANOSECONDS}`]);
  assert.deepEqual(await timestampsOf(restored, topic), TIMESTAMPS);

  const mirror = await site.start('mirror');
  await mirror.sluice(`mirrors create old-site --from ${node.address}`);
  await site.eventually(async () => assert.deepEqual(await mirror.offsets('g'), [`${topic}:${NANOSECONDS}`]));
  await commit(NANOSECONDS + 1n);
  await mirror.sluice('mirrors promote old-site --yes --wait 30s');
  assert.deepEqual(await mirror.offsets('g'), [`${topic}:${NANOSECONDS + 1n}`]);
  assert.deepEqual(await timestampsOf(mirror, topic), TIMESTAMPS);
});
