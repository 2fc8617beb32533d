/**
 * Measures one system in one round. Each round starts a new broker and runs the measurements in order, because some read
 * what earlier ones have written.
 */
import { startApacheKafka } from '../test/harness/kafka/apache-kafka.ts';
import { startSluice } from '../test/harness/sluice/sluice-process.ts';
import { unusedPorts } from '../test/harness/system/ports.ts';
import { firstAcknowledgement } from './first-record.ts';
import { produce, type Reader, type ReadLoad, type ReadResult, readWithKcat } from './generators.ts';
import { measureCompression, measureLatency, measureShareOfLimit } from './load-measures.ts';
import type { MeasurementContext, Setup, Size } from './measurement-context.ts';
import { createTopic } from './new-topic.ts';
import { flushPageCache } from './page-cache.ts';
import { cpuSeconds, residentMebibytes } from './process-usage.ts';
import type { Sample } from './report.ts';
import { median } from './results.ts';
import { measureTransactions } from './transaction-measures.ts';

const SMALL_BYTES = 100;
const LARGE_BYTES = 1000;
const PARTITIONS = 4;
/** Additional records that warm up the generator and the broker. */
const WARM_UP_SHARE = 0.1;
const BYTES_PER_GIGABYTE = 1e9;

interface Measure {
  readonly name: string;
  /** Runs only if `--only` names it. */
  readonly optional?: true;
  readonly run: (context: MeasurementContext) => Promise<void>;
}

export const MEASURES: readonly Measure[] = [
  { name: 'start', run: measureStart },
  { name: 'produce-100', run: (context) => measureProduce(context, { recordBytes: SMALL_BYTES, label: '100 B' }) },
  { name: 'produce-1000', run: (context) => measureProduce(context, { recordBytes: LARGE_BYTES, label: '1 KB' }) },
  { name: 'produce-unbatched', run: measureUnbatched },
  { name: 'fetch', run: measureFetch },
  { name: 'transactions', run: measureTransactions },
  { name: 'latency', optional: true, run: measureLatency },
  { name: 'compression', optional: true, run: measureCompression },
  { name: 'limit', optional: true, run: measureShareOfLimit },
  { name: 'memory', run: measureMemory },
];

export async function runSystem(setup: Setup): Promise<Sample[]> {
  const samples: Sample[] = [];
  const { system, round } = setup;
  const record: MeasurementContext['record'] = (measure, unit, better, value) => {
    samples.push({ system, round, measure, unit, better, value });
    console.error(`  ${measure}: ${Math.round(value * 100) / 100} ${unit}`);
  };
  const [port] = (await unusedPorts(1)) as [number];
  const started = { port, waitUntilReady: false };
  const broker =
    system === 'sluice'
      ? await startSluice(started)
      : await startApacheKafka({ ...started, classPath: setup.classPath, flags: 'benchmark' });
  const context: MeasurementContext = { ...setup, broker, pid: broker.child.pid!, record };
  try {
    for (const { name, optional, run } of MEASURES) {
      const wanted = setup.only.length === 0 ? optional === undefined : setup.only.includes(name);
      // All others need the broker to be ready, which `start` waits for.
      if (name === 'start' || wanted) await run(context);
    }
  } finally {
    await broker.remove();
  }
  return samples;
}

async function measureStart({ broker, pid, size, record }: MeasurementContext): Promise<void> {
  const acknowledged = await firstAcknowledgement(broker.port);
  record('start to first acknowledged record', 'ms', 'lower', acknowledged - broker.startedAt);
  const cpuBefore = cpuSeconds(pid);
  await new Promise((resolve) => setTimeout(resolve, size.idleMs));
  record('idle CPU', '% of a core', 'lower', ((cpuSeconds(pid) - cpuBefore) / (size.idleMs / 1000)) * 100);
  record('idle memory', 'MiB', 'lower', residentMebibytes(pid).now);
}

interface RecordKind {
  readonly recordBytes: number;
  readonly label: string;
}

function topicName(recordBytes: number, acks: string): string {
  return `bench-${recordBytes}-${acks}`;
}

function recordCounts(size: Size, recordBytes: number): { records: number; warmUpRecords: number } {
  const records = recordBytes === SMALL_BYTES ? size.smallRecords : size.largeRecords;
  return { records, warmUpRecords: Math.round(records * WARM_UP_SHARE) };
}

async function measureProduce(context: MeasurementContext, { recordBytes, label }: RecordKind): Promise<void> {
  const { size, broker, classPath, pid, record } = context;
  const { records, warmUpRecords } = recordCounts(size, recordBytes);
  for (const acks of ['1', 'all'] as const) {
    const topic = topicName(recordBytes, acks);
    await createTopic(broker.port, { name: topic, partitions: PARTITIONS });
    const cpuBefore = cpuSeconds(pid);
    const load = { classPath, bootstrap: broker.bootstrap, topic, records, warmUpRecords, recordBytes, acks };
    const { recordsPerSecond } = await produce({ ...load, batched: true });
    const gigabytes = ((records + warmUpRecords) * recordBytes) / BYTES_PER_GIGABYTE;
    record(`produce ${label}, acks=${acks}`, 'records/s', 'higher', recordsPerSecond);
    record(`broker CPU to produce ${label}, acks=${acks}`, 's/GB', 'lower', (cpuSeconds(pid) - cpuBefore) / gigabytes);
  }
}

async function measureUnbatched(context: MeasurementContext): Promise<void> {
  const { size, broker, classPath, record } = context;
  const topic = 'bench-unbatched';
  await createTopic(broker.port, { name: topic, partitions: 1 });
  const records = size.unbatchedRecords;
  const load = { classPath, bootstrap: broker.bootstrap, topic, records, recordBytes: SMALL_BYTES, acks: '1' } as const;
  const unbatched = { ...load, warmUpRecords: Math.round(records * WARM_UP_SHARE), batched: false };
  const { recordsPerSecond } = await produce(unbatched);
  record('produce 100 B, one per request', 'records/s', 'higher', recordsPerSecond);
}

/** Reads what the produce measurements have written. */
async function measureFetch(context: MeasurementContext): Promise<void> {
  const { size, broker, consumer, drain, pid, record } = context;
  await flushPageCache();
  for (const { recordBytes, label } of [
    { recordBytes: SMALL_BYTES, label: '100 B' },
    { recordBytes: LARGE_BYTES, label: '1 KB' },
  ]) {
    const { records, warmUpRecords } = recordCounts(size, recordBytes);
    const topic = topicName(recordBytes, 'all');
    const load = { bootstrap: broker.bootstrap, topic, partitions: PARTITIONS, records: records + warmUpRecords };
    const times = Math.max(1, Math.round(size.readMegabytes / ((load.records * recordBytes) / 1e6)));
    const consumed = await readRepeatedly(consumer, load, { times, pid });
    record(`consume ${label} from the start`, 'records/s', 'higher', consumed.recordsPerSecond);
    record(`broker CPU to consume ${label}`, 's/GB', 'lower', consumed.brokerCpu);
    record(`the consumer's own CPU to consume ${label}`, 's/GB', 'lower', consumed.readerCpu);
    const drained = await readRepeatedly(drain, load, { times, pid });
    record(`fetch ${label} from the start, nothing decoded`, 'MB/s', 'higher', drained.bytesPerSecond / 1e6);
    record(`broker CPU to fetch ${label}, nothing decoded`, 's/GB', 'lower', drained.brokerCpu);
    if (recordBytes === LARGE_BYTES) {
      const rate = await readWithKcat({ ...load, bytes: consumed.bytes });
      if (rate !== undefined) record('kcat reads 1 KB from the start', 'MB/s', 'higher', rate / 1e6);
    }
  }
}

interface RepeatedRead extends ReadResult {
  /** CPU seconds per gigabyte. */
  readonly brokerCpu: number;
  readonly readerCpu: number;
}

/** Reads a topic repeatedly. The first time fills the page cache, warms up the broker and does not count. */
async function readRepeatedly(
  read: Reader,
  load: ReadLoad,
  { times, pid }: { readonly times: number; readonly pid: number },
): Promise<RepeatedRead> {
  await read(load);
  const cpuBefore = cpuSeconds(pid);
  const results: ReadResult[] = [];
  for (let time = 0; time < times; time++) results.push(await read(load));
  const brokerSeconds = cpuSeconds(pid) - cpuBefore;
  const middle = (of: (result: ReadResult) => number): number => median(results.map(of));
  const { bytes } = results[0]!;
  const gigabytes = (bytes * times) / BYTES_PER_GIGABYTE;
  const readerSeconds = results.reduce((sum, result) => sum + result.cpuSeconds, 0);
  return {
    recordsPerSecond: middle(({ recordsPerSecond }) => recordsPerSecond),
    bytesPerSecond: middle(({ bytesPerSecond }) => bytesPerSecond),
    bytes,
    cpuSeconds: readerSeconds,
    brokerCpu: brokerSeconds / gigabytes,
    readerCpu: readerSeconds / gigabytes,
  };
}

async function measureMemory({ pid, record }: MeasurementContext): Promise<void> {
  record('peak memory under load', 'MiB', 'lower', residentMebibytes(pid).peak);
}
