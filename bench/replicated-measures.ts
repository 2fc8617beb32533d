/**
 * Measures a new cluster of three brokers in one round: replicated writes, their latency, and how fast a follower catches
 * up. Brokers and load generators share the machine.
 */
import { readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import type { Cluster } from '../test/harness/cluster/cluster.ts';
import { startCluster } from '../test/harness/cluster/start-cluster.ts';
import type { SystemName } from '../test/harness/cluster/system.ts';
import { produce } from './generators.ts';
import { flushPageCache, touchFreeMemory } from './page-cache.ts';
import { cpuSeconds, residentMebibytes } from './process-usage.ts';
import { type RecordedLoad, replayToLeaders } from './replay-to-leaders.ts';
import type { Sample } from './report.ts';

export interface ReplicatedSize {
  readonly smallRecords: number;
  readonly largeRecords: number;
  readonly unbatchedRecords: number;
  readonly latencySeconds: number;
  readonly recordedBytes: number;
  readonly catchUpBytes: number;
}

export const FULL: ReplicatedSize = {
  smallRecords: 1_500_000,
  largeRecords: 300_000,
  unbatchedRecords: 20_000,
  latencySeconds: 15,
  recordedBytes: 4e8,
  catchUpBytes: 1e9,
};
export const SMOKE: ReplicatedSize = {
  smallRecords: 200_000,
  largeRecords: 40_000,
  unbatchedRecords: 2000,
  latencySeconds: 4,
  recordedBytes: 2e7,
  catchUpBytes: 1e8,
};

export interface Round {
  readonly system: SystemName;
  readonly round: number;
  readonly size: ReplicatedSize;
  /** Names of the measurements to run. If empty, all. */
  readonly only: readonly string[];
  readonly classPath: string;
}

interface RoundContext extends Round {
  readonly cluster: Cluster;
  readonly record: (measure: string, unit: string, better: Sample['better'], value: number) => void;
}

const REPLICAS = 3;
const PARTITIONS = 6;
/** Additional records that warm up the generator and the brokers. */
const WARM_UP_SHARE = 0.2;
const SMALL_BYTES = 100;
const LARGE_BYTES = 1000;
const LARGE_BATCH_BYTES = 120_000;
const RECORDS_PER_SECOND = 5000;
const BYTES_PER_GIGABYTE = 1e9;
const BYTES_PER_MEGABYTE = 1e6;
const CATCH_UP_TIMEOUT_MS = 300_000;

export const MEASURES: readonly { readonly name: string; readonly run: (context: RoundContext) => Promise<void> }[] = [
  { name: 'produce-100', run: (context) => measureProduce(context, '100 B', SMALL_BYTES, context.size.smallRecords) },
  { name: 'produce-1000', run: (context) => measureProduce(context, '1 KB', LARGE_BYTES, context.size.largeRecords) },
  { name: 'produce-unbatched', run: measureUnbatched },
  { name: 'recorded', run: measureRecorded },
  { name: 'latency', run: measureLatency },
  { name: 'catch-up', run: measureCatchUp },
  { name: 'memory', run: measureMemory },
];

export async function measureRound(round: Round): Promise<Sample[]> {
  const samples: Sample[] = [];
  const record: RoundContext['record'] = (measure, unit, better, value) => {
    samples.push({ system: round.system, round: round.round, measure, unit, better, value });
    console.error(`  ${measure}: ${Math.round(value * 100) / 100} ${unit}`);
  };
  const cluster = await startCluster({ system: round.system, flags: 'benchmark' });
  try {
    for (const { name, run } of MEASURES) {
      if (round.only.length === 0 || round.only.includes(name)) await run({ ...round, cluster, record });
    }
  } finally {
    await cluster.close();
  }
  return samples;
}

/** Sum of all brokers. Does not include ZooKeeper, which uses very little. */
function brokersCpuSeconds({ brokers }: Cluster): number {
  return brokers.reduce((sum, { pid }) => sum + (pid === undefined ? 0 : cpuSeconds(pid)), 0);
}

async function createTopic({ cluster }: RoundContext, name: string): Promise<void> {
  await cluster.createTopic({ name, partitions: PARTITIONS, replicationFactor: REPLICAS });
}

interface ProducerMeasurement {
  readonly rate: number;
  readonly cpuSecondsPerGigabyte: number;
}

interface Records {
  readonly topic: string;
  readonly recordBytes: number;
  readonly records: number;
  readonly batched?: boolean;
}

async function measureProducer({ cluster, classPath }: RoundContext, sent: Records): Promise<ProducerMeasurement> {
  const { topic, recordBytes, records, batched = true } = sent;
  const warmUpRecords = Math.round(records * WARM_UP_SHARE);
  const cpuBefore = brokersCpuSeconds(cluster);
  const { bootstrap } = cluster;
  const { recordsPerSecond: rate } = await produce({
    classPath,
    bootstrap,
    topic,
    records,
    warmUpRecords,
    recordBytes,
    acks: 'all',
    batched,
  });
  const gigabytes = ((records + warmUpRecords) * recordBytes) / BYTES_PER_GIGABYTE;
  return { rate, cpuSecondsPerGigabyte: (brokersCpuSeconds(cluster) - cpuBefore) / gigabytes };
}

async function measureProduce(
  context: RoundContext,
  label: string,
  recordBytes: number,
  records: number,
): Promise<void> {
  const topic = `replicated-${recordBytes}`;
  await createTopic(context, topic);
  const { rate, cpuSecondsPerGigabyte } = await measureProducer(context, { topic, recordBytes, records });
  context.record(`produce ${label}`, 'records/s', 'higher', rate);
  context.record(`CPU of three brokers to produce ${label}`, 's/GB', 'lower', cpuSecondsPerGigabyte);
}

async function measureUnbatched(context: RoundContext): Promise<void> {
  const topic = 'replicated-unbatched';
  await createTopic(context, topic);
  const records = context.size.unbatchedRecords;
  const { rate } = await measureProducer(context, { topic, recordBytes: SMALL_BYTES, records, batched: false });
  context.record('produce 100 B, one per request', 'records/s', 'higher', rate);
}

/** Measures with recorded requests, so that the brokers are the limit and not their client. */
async function measureRecorded(context: RoundContext): Promise<void> {
  const { cluster, size, record } = context;
  const topic = 'replicated-recorded';
  await createTopic(context, topic);
  const warmUp = (load: RecordedLoad) => replayToLeaders(cluster, { ...load, records: load.records * WARM_UP_SHARE });
  const single = { topic, recordBytes: SMALL_BYTES, recordsPerBatch: 1, records: size.unbatchedRecords };
  await warmUp(single);
  const { recordsPerSecond } = await replayToLeaders(cluster, single);
  record('produce 100 B, one per request, recorded requests', 'records/s', 'higher', recordsPerSecond);
  for (const [label, recordBytes] of Object.entries({ '100 B': SMALL_BYTES, '1 KB': LARGE_BYTES })) {
    const load = { topic, ...inLargeBatches(size.recordedBytes, recordBytes) };
    await warmUp(load);
    await touchFreeMemory((REPLICAS + 1) * size.recordedBytes);
    const cpuBefore = brokersCpuSeconds(cluster);
    const batched = await replayToLeaders(cluster, load);
    const cpu = (brokersCpuSeconds(cluster) - cpuBefore) / (size.recordedBytes / BYTES_PER_GIGABYTE);
    record(`produce ${label}, recorded requests`, 'records/s', 'higher', batched.recordsPerSecond);
    record(`CPU of three brokers to produce ${label}, recorded requests`, 's/GB', 'lower', cpu);
  }
}

function inLargeBatches(bytes: number, recordBytes: number): Omit<RecordedLoad, 'topic'> {
  return { recordBytes, recordsPerBatch: LARGE_BATCH_BYTES / recordBytes, records: bytes / recordBytes };
}

async function measureLatency(context: RoundContext): Promise<void> {
  const { cluster, classPath, size, record } = context;
  const topic = 'replicated-paced';
  // Otherwise the kernel would still write the data of earlier measurements.
  await flushPageCache();
  await createTopic(context, topic);
  const records = RECORDS_PER_SECOND * size.latencySeconds;
  const load = { classPath, bootstrap: cluster.bootstrap, topic, records, recordBytes: LARGE_BYTES } as const;
  const warmUpRecords = Math.round(records * WARM_UP_SHARE);
  const cpuBefore = brokersCpuSeconds(cluster);
  const result = await produce({
    ...load,
    warmUpRecords,
    acks: 'all',
    batched: true,
    pace: RECORDS_PER_SECOND,
    lingerMs: 0,
  });
  const what = `1 KB, ${RECORDS_PER_SECOND} records/s`;
  record(`acknowledgement of ${what}: mean`, 'ms', 'lower', result.meanMs);
  record(`acknowledgement of ${what}: p50`, 'ms', 'lower', result.p50Ms);
  record(`acknowledgement of ${what}: p99`, 'ms', 'lower', result.p99Ms);
  const cpu = brokersCpuSeconds(cluster) - cpuBefore;
  record(
    `CPU of three brokers, ${what}`,
    '% of a core',
    'lower',
    (cpu / (size.latencySeconds * (1 + WARM_UP_SHARE))) * 100,
  );
}

/** Stops a broker, writes records, and measures how long the broker takes to catch up after its restart. */
async function measureCatchUp(context: RoundContext): Promise<void> {
  const { cluster, size, record } = context;
  const topic = 'catch-up';
  await createTopic(context, topic);
  const follower = cluster.broker(REPLICAS);
  await follower.stop();
  await replayToLeaders(cluster, { topic, ...inLargeBatches(size.catchUpBytes, LARGE_BYTES) });
  const { dataDirectory } = follower.environment;
  await flushPageCache();
  await touchFreeMemory(2 * size.catchUpBytes);
  const started = performance.now();
  await cluster.startBroker(follower);
  await cluster.waitUntil(
    'the follower fetches',
    CATCH_UP_TIMEOUT_MS,
    async () => storedBytes(dataDirectory, topic) > 0,
  );
  const cpuBefore = brokersCpuSeconds(cluster);
  const fetching = performance.now();
  await cluster.waitUntilInSync(topic, CATCH_UP_TIMEOUT_MS);
  const ended = performance.now();
  const bytes = storedBytes(dataDirectory, topic);
  const seconds = (ended - fetching) / 1000;
  record('start of a follower to in sync', 's', 'lower', (ended - started) / 1000);
  record('catch-up of a follower', 'MB/s', 'higher', bytes / BYTES_PER_MEGABYTE / seconds);
  const cpu = (brokersCpuSeconds(cluster) - cpuBefore) / (bytes / BYTES_PER_GIGABYTE);
  record('CPU of three brokers to catch up', 's/GB', 'lower', cpu);
}

/** Size of a topic's segments in a data directory. */
function storedBytes(dataDirectory: string, topic: string): number {
  let bytes = 0;
  for (const name of readdirSync(dataDirectory)) {
    if (!name.startsWith(`${topic}-`)) continue;
    const directory = join(dataDirectory, name);
    for (const file of readdirSync(directory)) {
      if (file.endsWith('.log')) bytes += statSync(join(directory, file)).size;
    }
  }
  return bytes;
}

async function measureMemory({ cluster, record }: RoundContext): Promise<void> {
  const peaks = cluster.brokers.map(({ pid }) => (pid === undefined ? 0 : residentMebibytes(pid).peak));
  record('peak memory of a broker', 'MiB', 'lower', Math.max(...peaks));
}
