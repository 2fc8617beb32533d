/**
 * Measures tiered storage, with a directory and with MinIO as the store: writes with and without uploads, reads of records
 * that are only in the store, and the memory and the time to add a replica with ten times the segments.
 *
 * usage: node dist/bench/tiered.js [MIB] [PART...]
 *   MIB   the size of the topic of each round (default 128)
 *   PART  directory, kafka, minio or growth (default: all)
 */
import assert from 'node:assert/strict';
import { mkdirSync, rmSync } from 'node:fs';
import { loadavg } from 'node:os';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { makeTemporaryDirectory } from '../src/base/temporary-directory.ts';
import { eventually } from '../src/base/until.test-support.ts';
import { Client } from '../src/index.ts';
import { listOffsets } from '../src/protocol/apis/list-offsets.ts';
import { aivenSettings, findAivenPlugIn } from '../test/harness/kafka/aiven-plug-in.ts';
import { startApacheKafka } from '../test/harness/kafka/apache-kafka.ts';
import { kafkaClassPath } from '../test/harness/kafka/kafka-jars.ts';
import { findS3Program, type S3Server, startS3Server } from '../test/harness/object-store/s3-server.ts';
import { TestConnection } from '../test/harness/protocol/test-connection.ts';
import { startSluice } from '../test/harness/sluice/sluice-process.ts';
import type { RunningBroker } from '../test/harness/system/running-broker.ts';
import type { Available } from '../test/harness/system/toolchain.ts';
import { findDrain } from './generators.ts';
import { touchFreeMemory } from './page-cache.ts';
import { residentMebibytes } from './process-usage.ts';
import { replay, writeFrames } from './recorded-frames.ts';
import { machine, median } from './results.ts';

const MEBIBYTE = 2 ** 20;
const TOPIC_MEBIBYTES = Number(process.argv[2] ?? 128);
const PARTS = process.argv.length > 3 ? process.argv.slice(3) : ['directory', 'kafka', 'minio', 'growth'];
const SEGMENT_MEBIBYTES = 32;
const ROUNDS = 4;
const RECORDS_PER_BATCH = 125;
const BATCHES_PER_MEBIBYTE = 8;
/** Of 1 MiB each. */
const SEGMENT_COUNTS = [30, 300];
const EARLIEST_LOCAL = -4;
const WAIT = { timeoutMs: 120_000, pauseMs: 10 };
const TIERED = { 'remote.storage.enable': 'true', 'local.retention.bytes': '1' };
/** With the defaults, no upload would begin within a round. */
const PROMPT_TASKS = {
  'remote.log.manager.task.interval.ms': '50',
  'log.retention.check.interval.ms': '200',
  'log.initial.task.delay.ms': '0',
  'log.segment.delete.delay.ms': '0',
  'rlmm.config.remote.log.metadata.topic.num.partitions': '1',
  'rlmm.config.remote.log.metadata.topic.replication.factor': '1',
  'rlmm.config.remote.log.metadata.topic.min.isr': '1',
};

/** In MiB/s, one value for each round. */
type Rates = Record<'plain' | 'tiered' | 'sustained' | 'read' | 'download', number[]>;

const home = makeTemporaryDirectory('sluice-bench-tiered');
const drain = await findDrain();
console.log(`${machine()}; load average before: ${loadavg()[0]!.toFixed(1)}`);
try {
  const own = PARTS.includes('directory') ? await measureDirectory() : undefined;
  if (PARTS.includes('growth')) for (const segments of SEGMENT_COUNTS) await measureGrowth(segments);
  if (PARTS.includes('minio')) await measureMinio();
  if (PARTS.includes('kafka')) await measureKafka(own);
} finally {
  rmSync(home, { recursive: true, force: true });
}

async function measureDirectory(): Promise<Rates> {
  const rates = await measureRounds(await startSluice({ settings: directorySettings('sluice') }));
  reportWrites('directory', rates);
  console.log(`directory: read from the tier ${format(rates.read)}`);
  return rates;
}

async function measureMinio(): Promise<void> {
  await using s3 = await startS3Server('minio', required(await findS3Program('minio')));
  const settings = {
    ...PROMPT_TASKS,
    'sluice.remote.storage.url': `s3://${s3.bucket}`,
    'sluice.remote.storage.endpoint': s3.endpoint,
    'sluice.remote.storage.region': s3.region,
  };
  const rates = await measureRounds(await startSluice({ settings, environment: s3.environment }), s3);
  reportWrites('MinIO', rates);
  compare('MinIO: read from the tier', rates.read, 'plain download', rates.download);
}

async function measureKafka(own: Rates | undefined): Promise<void> {
  const aiven = aivenSettings({ plugIn: required(await findAivenPlugIn()), directory: newDirectory('kafka') });
  const classPath = required(await kafkaClassPath());
  const settings = { ...aiven, ...PROMPT_TASKS };
  const rates = await measureRounds(await startApacheKafka({ classPath, flags: 'benchmark', settings }));
  reportWrites('Kafka, directory', rates);
  if (own === undefined) console.log(`Kafka, directory: read from the tier ${format(rates.read)}`);
  else compare('directory: read from the tier', own.read, 'Kafka', rates.read);
}

/** Each round reads a new topic, so that no cache of the broker helps. Removes the broker. */
async function measureRounds(broker: RunningBroker, s3?: S3Server): Promise<Rates> {
  const rates: Rates = { plain: [], tiered: [], sustained: [], read: [], download: [] };
  try {
    await using client = new Client({ brokers: broker.bootstrap });
    const admin = client.admin();
    const segments = { 'segment.bytes': String(SEGMENT_MEBIBYTES * MEBIBYTE) };
    // Round 0 warms the broker up.
    for (let round = 0; round <= ROUNDS; round++) {
      const [plain, topic] = [`plain-${round}`, `tiered-${round}`];
      await admin.createTopics([
        { name: plain, partitions: 1, configs: segments },
        { name: topic, partitions: 1, configs: { ...segments, ...TIERED } },
      ]);
      await touchFreeMemory(4 * TOPIC_MEBIBYTES * MEBIBYTE);
      // The two topics take turns at being first.
      if (round % 2 === 0) rates.plain.push(await write(broker, plain, TOPIC_MEBIBYTES));
      const startedMs = performance.now();
      rates.tiered.push(await write(broker, topic, TOPIC_MEBIBYTES));
      const records = await untilOnlyRemote(broker, topic, TOPIC_MEBIBYTES - SEGMENT_MEBIBYTES);
      rates.sustained.push((1000 * TOPIC_MEBIBYTES) / (performance.now() - startedMs));
      if (round % 2 === 1) rates.plain.push(await write(broker, plain, TOPIC_MEBIBYTES));
      const read = await drain({ bootstrap: broker.bootstrap, topic, partitions: 1, records });
      rates.read.push(read.bytesPerSecond / MEBIBYTE);
      if (s3 !== undefined) rates.download.push(await download(s3, topic));
      await admin.deleteTopic(plain);
    }
  } finally {
    await broker.remove();
  }
  for (const values of Object.values(rates)) values.shift();
  return rates;
}

async function measureGrowth(segments: number): Promise<void> {
  const settings = { ...directorySettings(`growth-${segments}`), 'node.id': '1' };
  const dataDirectory = newDirectory(`data-${segments}`);
  const topic = 'history';
  const brokers = [await startSluice({ dataDirectory, settings })];
  try {
    const { port, bootstrap } = brokers[0]!;
    await using client = new Client({ brokers: bootstrap });
    const admin = client.admin();
    await admin.createTopic({ name: topic, partitions: 1, configs: { ...TIERED, 'segment.bytes': String(MEBIBYTE) } });
    await write(brokers[0]!, topic, segments + 1);
    await untilOnlyRemote(brokers[0]!, topic, segments);
    // After a restart, the memory shows what the segments need, and not what the writes have left behind.
    await brokers[0]!.stop();
    const leader = await startSluice({ dataDirectory, settings, port });
    brokers.push(leader);
    await eventually(async () => {
      assert.equal((await admin.describeTieredStorage()).partitions[0]?.remoteSegments, segments);
    }, WAIT);
    const memory = residentMebibytes(leader.child.pid!).now;
    const joining = { 'node.id': '2', 'process.roles': 'broker', 'controller.quorum.voters': `1@${bootstrap}` };
    const follower = await startSluice({ settings: { ...settings, ...joining } });
    brokers.push(follower);
    await follower.ready;
    const startedMs = performance.now();
    await admin.reassignPartitions([{ topic, partition: 0, replicas: [1, 2] }]);
    await eventually(async () => assert.deepEqual(await admin.ongoingReassignments(), []), WAIT);
    const syncMs = performance.now() - startedMs;
    const directories = await admin.describeLogDirectories({ brokers: [2], topics: [topic] });
    const copied = directories.flatMap(({ replicas }) => replicas)[0]!.bytes / MEBIBYTE;
    console.log(
      `${segments} remote segments: ${memory.toFixed(1)} MiB of memory; a new replica is in sync after ${syncMs.toFixed(0)} ms, with ${copied.toFixed(1)} MiB`,
    );
  } finally {
    for (const broker of brokers.reverse()) await broker.remove();
  }
}

async function write({ port }: RunningBroker, topic: string, mebibytes: number): Promise<number> {
  await eventually(() => localStartOffset(port, topic), WAIT);
  const spec = { topic, partitions: 1, recordBytes: 1024, recordsPerBatch: RECORDS_PER_BATCH };
  const frames = writeFrames(join(home, 'frames'), spec);
  const written = await replay({ port, frames, requests: mebibytes * BATCHES_PER_MEBIBYTE, warmUpRequests: 0 });
  return written.bytesPerSecond / MEBIBYTE;
}

/** Waits until about this much has left the disk, and returns the number of those records. */
function untilOnlyRemote({ port }: RunningBroker, topic: string, mebibytes: number): Promise<number> {
  return eventually(async () => {
    const offset = await localStartOffset(port, topic);
    assert.ok(offset >= mebibytes * BATCHES_PER_MEBIBYTE * RECORDS_PER_BATCH, `${topic} is local from ${offset} on`);
    return offset;
  }, WAIT);
}

async function localStartOffset(port: number, name: string): Promise<number> {
  const connection = new TestConnection(port);
  try {
    const partitions = [{ partitionIndex: 0, currentLeaderEpoch: -1, timestamp: EARLIEST_LOCAL }];
    const request = { replicaId: -1, isolationLevel: 0, topics: [{ name, partitions }] };
    const { topics } = await connection.request(listOffsets, 8, request);
    const { errorCode, offset } = (topics as { partitions: { errorCode: number; offset: number }[] }[])[0]!
      .partitions[0]!;
    assert.equal(errorCode, 0);
    return Number(offset);
  } finally {
    connection.close();
  }
}

/** Gets one segment after the other with `fetch`, and drops the bytes. */
async function download(s3: S3Server, topic: string): Promise<number> {
  const keys = (await s3.keys()).filter((key) => key.startsWith(`${topic}-`) && key.endsWith('.log'));
  const startedMs = performance.now();
  let bytes = 0;
  for (const key of keys) for await (const chunk of (await s3.request(`/${key}`)).body!) bytes += chunk.length;
  return (1000 * bytes) / MEBIBYTE / (performance.now() - startedMs);
}

function directorySettings(name: string): Record<string, string> {
  return { ...PROMPT_TASKS, 'sluice.remote.storage.url': pathToFileURL(newDirectory(name)).href };
}

function newDirectory(name: string): string {
  mkdirSync(join(home, name));
  return join(home, name);
}

function required(found: Available<string>): string {
  assert.ok(found.value !== undefined, JSON.stringify(found));
  return found.value;
}

/** Uploads can fall behind in a short round, so the second line includes the time that they need to finish. */
function reportWrites(store: string, { plain, tiered, sustained }: Rates): void {
  compare(`${store}: write with uploads`, tiered, 'without', plain);
  console.log(`${store}: write, upload and delete locally ${format(sustained)}`);
}

function compare(name: string, values: number[], otherName: string, others: number[]): void {
  const percent = ((100 * median(values)) / median(others)).toFixed(0);
  console.log(`${name} ${format(values)}, ${otherName} ${format(others)}: ${percent} %`);
}

function format(values: readonly number[]): string {
  return `${median(values).toFixed(0)} MiB/s (${Math.min(...values).toFixed(0)} to ${Math.max(...values).toFixed(0)})`;
}
