/**
 * Consumers of a partition with damaged segment files. A fetch fails only at the damaged bytes; other records, other
 * partitions and new appends are not affected.
 */
import assert from 'node:assert/strict';
import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { eventually } from '../../../src/common/base/until.test-support.ts';
import { listOffsets } from '../../../src/common/protocol/apis/list-offsets.ts';
import { ErrorCode } from '../../../src/common/protocol/error-codes.ts';
import * as batch from '../../../src/common/records/batch.ts';
import { matchesChecksum } from '../../../src/common/records/bounds.ts';
import { Client } from '../../../src/index.ts';
import { batchOf, fetchFrom, produceTo, readAll, valuesIn } from '../../harness/protocol/partition-io.ts';
import type { TestConnection } from '../../harness/protocol/test-connection.ts';
import { SluiceCommand } from '../../harness/sluice/sluice-command.ts';
import { type InProcessNode, makeTopic, startTestBroker } from '../../harness/sluice/test-broker.ts';

const TOPIC = 'damaged';
const RECORDS = 40;
const SEGMENT_BYTES = 1000;
const CONFIGS = { 'internal.segment.bytes': String(SEGMENT_BYTES), 'index.interval.bytes': '1' };
const FIRST_TIMESTAMP = 1_700_000_000_000;
const NAME_DIGITS = 20;
const ATTEMPTS = 20;

const recordValue = (offset: number): string => `${offset} ${'x'.repeat(150)}`;
const valuesFrom = (first: number, end = RECORDS): string[] =>
  Array.from({ length: end - first }, (_, index) => recordValue(first + index));

interface SegmentFile {
  readonly path: string;
  readonly baseOffset: number;
  /** The offset after its last record. */
  readonly endOffset: number;
}

function segmentsOf(dataDirectory: string): SegmentFile[] {
  const directory = join(dataDirectory, `${TOPIC}-0`);
  const names = readdirSync(directory)
    .filter((name) => name.endsWith('.log'))
    .sort();
  const bases = names.map((name) => Number.parseInt(name.slice(0, NAME_DIGITS), 10));
  return names.map((name, index) => ({
    path: join(directory, name),
    baseOffset: bases[index]!,
    endOffset: bases[index + 1] ?? RECORDS,
  }));
}

/** Calls `damage` with the segment's bytes and the position of the batch with this offset, and writes the bytes back. */
function damageBatch(
  { path, baseOffset }: SegmentFile,
  offset: number,
  damage: (bytes: Buffer, at: number) => void,
): void {
  const bytes = readFileSync(path);
  let at = 0;
  for (let each = baseOffset; each < offset; each++) at += batch.batchBytes(bytes, at);
  damage(bytes, at);
  writeFileSync(path, bytes);
}

/** Started brokers by data directory, to be closed when their test ends. */
const running = new Map<string, InProcessNode>();

/** Writes two partitions with one record per batch and a few batches per segment. Returns the data directory. */
async function writePartitions(context: TestContext): Promise<string> {
  const dataDirectory = mkdtempSync(join(tmpdir(), 'sluice-damaged-'));
  context.after(async () => {
    await running.get(dataDirectory)?.close();
    rmSync(dataDirectory, { recursive: true, force: true });
  });
  const broker = await startTestBroker({ dataDirectory });
  const connection = broker.connect();
  await makeTopic(connection, TOPIC, { partitions: 2, configs: CONFIGS });
  for (const partition of [0, 1]) {
    for (let offset = 0; offset < RECORDS; offset++) {
      const records = [{ key: null, value: Buffer.from(recordValue(offset)), timestamp: FIRST_TIMESTAMP + offset }];
      const { errorCode } = await produceTo(connection, { topic: TOPIC, partition }, batchOf([], { records }));
      assert.equal(errorCode, 0);
    }
  }
  connection.close();
  await broker.close();
  return dataDirectory;
}

async function startBrokerOn(context: TestContext, dataDirectory: string) {
  const broker = await startTestBroker({ dataDirectory });
  running.set(dataDirectory, broker);
  const connection = broker.connect();
  context.after(() => connection.close());
  return { broker, connection };
}

/** Reads to the end, continuing after the last offset of each response as a consumer does. */
async function consume(connection: TestConnection, from: number): Promise<string[]> {
  const values: string[] = [];
  for (let offset = from; offset < RECORDS;) {
    const { errorCode, records } = await fetchFrom(connection, { topic: TOPIC }, offset);
    assert.equal(errorCode, 0, `fetch from ${offset}`);
    values.push(...valuesIn(records).slice(Math.max(0, offset - Number(records.readBigInt64BE(0)))));
    for (let at = 0; at + batch.LOG_OVERHEAD <= records.length; at += batch.batchBytes(records, at)) {
      if (at + batch.batchBytes(records, at) <= records.length) offset = batch.lastOffset(records, at) + 1;
    }
  }
  return values;
}

const damageMessages = ({ lines }: InProcessNode) =>
  lines.filter(({ message }) => message === 'Cannot read part of a log');

/** Checks the other partition, appends to the damaged one, and that the broker logged one error, which names the file. */
async function checkUndamagedParts(broker: InProcessNode, connection: TestConnection, file: string): Promise<void> {
  assert.deepEqual(await readAll(connection, { topic: TOPIC, partition: 1 }), valuesFrom(0));
  const { errorCode, baseOffset } = await produceTo(connection, { topic: TOPIC }, batchOf(['one more']));
  assert.deepEqual([errorCode, baseOffset], [0, RECORDS]);
  assert.deepEqual(valuesIn((await fetchFrom(connection, { topic: TOPIC }, RECORDS)).records), ['one more']);
  const lines = damageMessages(broker);
  assert.equal(lines.length, 1, JSON.stringify(lines));
  assert.ok(String(lines[0]!.fields['damage']).includes(file), JSON.stringify(lines));
  assert.equal(lines[0]!.level, 'error');
  const others = broker.lines.filter((line) => line.level === 'error' && line !== lines[0]);
  assert.deepEqual(others, []);
}

async function offsetAt(connection: TestConnection, timestamp: number): Promise<{ errorCode: number; offset: number }> {
  const partitions = [{ partitionIndex: 0, currentLeaderEpoch: -1, timestamp }];
  const topics = [{ name: TOPIC, partitions }];
  const body = await connection.request(listOffsets, 6, { replicaId: -1, isolationLevel: 0, topics });
  return (body['topics'] as { partitions: { errorCode: number; offset: number }[] }[])[0]!.partitions[0]!;
}

test('a batch with a wrong checksum is sent unchanged, and the consumer detects it', async (context) => {
  const dataDirectory = await writePartitions(context);
  const segment = segmentsOf(dataDirectory)[3]!;
  const damaged = segment.baseOffset + 1;
  damageBatch(segment, damaged, (bytes, at) => bytes.writeUInt8(bytes.readUInt8(at + 100) ^ 1, at + 100));
  const { broker, connection } = await startBrokerOn(context, dataDirectory);
  const { errorCode, records } = await fetchFrom(connection, { topic: TOPIC }, damaged);
  assert.equal(errorCode, 0);
  assert.equal(Number(records.readBigInt64BE(0)), damaged);
  assert.equal(matchesChecksum(records, 0), false);
  assert.equal(matchesChecksum(records, batch.batchBytes(records, 0)), true, 'the next batch is undamaged');
  assert.deepEqual(await consume(connection, damaged + 1), valuesFrom(damaged + 1));
  assert.deepEqual(damageMessages(broker), []);
});

test('an unreadable batch causes CORRUPT_MESSAGE only for fetches at its offset', async (context) => {
  const dataDirectory = await writePartitions(context);
  const segment = segmentsOf(dataDirectory)[3]!;
  const damaged = segment.baseOffset + 1;
  damageBatch(segment, damaged, (bytes, at) => bytes.writeInt32BE(-7, at + 8));
  const { broker, connection } = await startBrokerOn(context, dataDirectory);
  for (let attempt = 0; attempt < ATTEMPTS; attempt++) {
    const { errorCode, records } = await fetchFrom(connection, { topic: TOPIC }, damaged);
    assert.deepEqual([errorCode, records.length], [ErrorCode.CORRUPT_MESSAGE, 0]);
  }
  const before = await fetchFrom(connection, { topic: TOPIC }, segment.baseOffset, { maxBytes: 200 });
  assert.deepEqual([before.errorCode, valuesIn(before.records)[0]], [0, recordValue(segment.baseOffset)]);
  assert.deepEqual(await consume(connection, damaged + 2), valuesFrom(damaged + 2));
  assert.equal((await offsetAt(connection, FIRST_TIMESTAMP + damaged)).errorCode, ErrorCode.CORRUPT_MESSAGE);
  assert.equal((await offsetAt(connection, FIRST_TIMESTAMP + segment.endOffset)).offset, segment.endOffset);
  assert.equal((await offsetAt(connection, FIRST_TIMESTAMP + 1)).offset, 1);
  await checkUndamagedParts(broker, connection, segment.path);
});

test('if a segment is missing when the broker starts, consumers continue with the next segment', async (context) => {
  const dataDirectory = await writePartitions(context);
  const segment = segmentsOf(dataDirectory)[3]!;
  rmSync(segment.path);
  const { broker, connection } = await startBrokerOn(context, dataDirectory);
  for (let attempt = 0; attempt < ATTEMPTS; attempt++) {
    const { errorCode, records } = await fetchFrom(connection, { topic: TOPIC }, segment.baseOffset + 1);
    assert.deepEqual([errorCode, Number(records.readBigInt64BE(0))], [0, segment.endOffset]);
  }
  assert.deepEqual(await consume(connection, 0), [
    ...valuesFrom(0, segment.baseOffset),
    ...valuesFrom(segment.endOffset),
  ]);
  await checkUndamagedParts(broker, connection, segmentsOf(dataDirectory)[3]!.path);
});

test('if a segment is deleted while the broker runs, fetches from it return CORRUPT_MESSAGE and no empty file replaces it', async (context) => {
  const dataDirectory = await writePartitions(context);
  const segment = segmentsOf(dataDirectory)[3]!;
  const { broker, connection } = await startBrokerOn(context, dataDirectory);
  // It opens the log.
  await fetchFrom(connection, { topic: TOPIC }, 0);
  rmSync(segment.path);
  for (let attempt = 0; attempt < ATTEMPTS; attempt++) {
    const { errorCode, records } = await fetchFrom(connection, { topic: TOPIC }, segment.baseOffset + 1);
    assert.deepEqual([errorCode, records.length], [ErrorCode.CORRUPT_MESSAGE, 0]);
  }
  assert.equal(existsSync(segment.path), false);
  const before = await fetchFrom(connection, { topic: TOPIC }, 0);
  assert.deepEqual([before.errorCode, valuesIn(before.records)[0]], [0, recordValue(0)]);
  assert.deepEqual(await consume(connection, segment.endOffset), valuesFrom(segment.endOffset));
  await checkUndamagedParts(broker, connection, segment.path);
});

async function doctor({ port }: InProcessNode): Promise<string> {
  return (await new SluiceCommand({ brokers: `127.0.0.1:${port}` }).run(['doctor', '--json'])).stdout;
}

test('doctor reports a skipped segment until its file is back', async (context) => {
  const dataDirectory = await writePartitions(context);
  const { path, endOffset } = segmentsOf(dataDirectory)[3]!;
  const bytes = readFileSync(path);
  rmSync(path);
  const damaged = await startBrokerOn(context, dataDirectory);
  await consume(damaged.connection, 0);
  assert.match(await doctor(damaged.broker), new RegExp(`log-gap.*before offset ${endOffset} `, 's'));
  await damaged.broker.close();
  writeFileSync(path, bytes);
  const repaired = await startBrokerOn(context, dataDirectory);
  assert.deepEqual(await consume(repaired.connection, 0), valuesFrom(0));
  assert.doesNotMatch(await doctor(repaired.broker), /log-gap|log-end-lost/);
});

test('doctor reports that the newest segment of a sole replica is missing', async (context) => {
  const dataDirectory = await writePartitions(context);
  rmSync(segmentsOf(dataDirectory).at(-1)!.path);
  const { broker } = await startBrokerOn(context, dataDirectory);
  assert.match(await doctor(broker), new RegExp(`log-end-lost.*before offset ${RECORDS} `, 's'));
});

test('a flipped bit in the last base offset costs that batch, but no offset is reused', async (context) => {
  const dataDirectory = await writePartitions(context);
  damageBatch(segmentsOf(dataDirectory).at(-1)!, RECORDS - 1, (bytes, at) => {
    bytes[at + 7]! ^= 32;
  });
  const { broker, connection } = await startBrokerOn(context, dataDirectory);
  assert.equal((await fetchFrom(connection, { topic: TOPIC }, RECORDS)).errorCode, ErrorCode.NONE);
  assert.equal((await produceTo(connection, { topic: TOPIC }, batchOf(['new']))).baseOffset, RECORDS);
  await using client = new Client({ brokers: `127.0.0.1:${broker.port}` });
  const consumer = client.consumer({ until: 'end', offsetReset: 'earliest' });
  consumer.assign([{ topic: TOPIC, partition: 0 }]);
  const values = [];
  for await (const { value } of consumer) values.push(String(value));
  assert.deepEqual(values, [...valuesFrom(0, RECORDS - 1), 'new']);
  assert.match(await doctor(broker), /log-end-lost/);
});

test('a queue continues after offsets that were skipped', async (context) => {
  const dataDirectory = await writePartitions(context);
  const run = async (use: (client: Client) => Promise<void>): Promise<void> => {
    const { broker } = await startBrokerOn(context, dataDirectory);
    const client = new Client({ brokers: `127.0.0.1:${broker.port}` });
    await use(client).finally(() => client.close());
    await broker.close();
  };
  await run(async (client) => {
    const queue = client.queue<string>('mails', { partitions: 1 });
    for (const value of ['kept', 'lost']) await queue.add(value);
  });
  const path = join(dataDirectory, 'mails-0', `${'0'.repeat(NAME_DIGITS)}.log`);
  const bytes = readFileSync(path);
  let at = 0;
  while (!bytes.subarray(at, at + batch.batchBytes(bytes, at)).includes('lost')) at += batch.batchBytes(bytes, at);
  writeFileSync(path, bytes.subarray(0, at));
  await run(async (client) => {
    const queue = client.queue<string>('mails');
    const { id } = await queue.add('new');
    const seen: string[] = [];
    void queue.process(({ value }) => void seen.push(value));
    await queue.result(id);
    await eventually(async () =>
      assert.deepEqual([seen.toSorted(), (await queue.counts()).waiting], [['kept', 'new'], 0]),
    );
  });
});
