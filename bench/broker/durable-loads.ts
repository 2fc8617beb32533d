/**
 * What an fsync before each acknowledgment costs a single node. Each workload runs without fsync and with it on the same process, so that
 * the faster mode warms the JIT compiler for the slower one. Windows end after a time, because throughput differs tenfold between them.
 */
import { existsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { seededRandom } from '../../src/common/base/random.ts';
import { incrementalAlterConfigs } from '../../src/common/protocol/apis/incremental-alter-configs.ts';
import { Client, type Queue } from '../../src/index.ts';
import { NO_FSYNC } from '../../src/server/config/no-fsync.ts';
import { projectRoot } from '../../test/harness/system/paths.ts';
import { measureSyncMs } from '../harness/fsync-time.ts';
import { compileProgram, runMeasured } from '../harness/native-program.ts';
import { withChannel } from '../harness/new-topic.ts';
import { flushPageCache } from '../harness/page-cache.ts';
import { watchCpu } from '../harness/process-usage.ts';
import { CONCURRENCY, JOB, Workload } from '../queues/workload.ts';
import { cpuPer, type Load, rate, type Size, type WarmUp, type Window } from './load.ts';
import type { Nodes } from './nodes.ts';
import { prepareMemory, withNewTopic } from './recorded-loads.ts';
import { runClients } from './stateful-clients.ts';

const PARTITIONS = 12;
const WINDOW_SECONDS = 1;
/** More than a producer writes in a window. */
const BULK_WINDOW_BYTES = 4e8;
const ORDER_COUNT = 20_000;
const FLUSH_OPTION = 'log.flush.interval.messages';
const [BROKER_RESOURCE, SET, DELETE] = [4, 0, 1];

/** For a new process, for the first workload that runs a part of the broker, and for later ones. */
const NEW: WarmUp = { flatWindows: 4, maxSeconds: 90, minJvmSeconds: 40 };
const COLD: WarmUp = { flatWindows: 3, maxSeconds: 45, minJvmSeconds: 20 };
const WARM: WarmUp = { flatWindows: 2, maxSeconds: 30 };

/** Runs one window. The topic is new. */
type Work = (nodes: Nodes, topic: string, seconds: number) => Promise<Window>;

function inBothModes(name: string, title: string, unit: string, warmUp: WarmUp, work: Work): Load {
  const window = async (nodes: Nodes, size: Size, hasFsync: boolean): Promise<Window> => {
    await setFsync(nodes, hasFsync);
    // A broker applies metadata in order, so it has the new setting once it leads this topic.
    return withNewTopic(nodes, PARTITIONS, async (topic) => {
      if (size.maxWarmUpSeconds > 0) await flushPageCache();
      const syncMs = hasFsync ? measureSyncMs(nodes.home) : undefined;
      return { ...(await work(nodes, topic, WINDOW_SECONDS * size.window)), syncMs };
    });
  };
  return {
    name,
    title,
    topology: 'durable node',
    unit,
    figures: [rate(`${unit}s/s`), cpuPer(unit)],
    warmUp,
    isComparedWithKafka: true,
    run: (nodes, size) => window(nodes, size, false),
    withFsync: { warmUp: WARM, run: (nodes, size) => window(nodes, size, true) },
  };
}

/** This checkout fsyncs by default. Kafka must be told to, and so must earlier releases of Sluice. */
async function setFsync({ port, product }: Nodes, hasFsync: boolean): Promise<void> {
  const isDefault = hasFsync && product.kind === 'sluice' && product.checkout === projectRoot;
  const value = hasFsync ? '1' : NO_FSYNC[FLUSH_OPTION];
  const configs = [{ name: FLUSH_OPTION, configOperation: isDefault ? DELETE : SET, value }];
  const request = { resources: [{ resourceType: BROKER_RESOURCE, resourceName: '', configs }], validateOnly: false };
  const { responses } = await withChannel(port, (channel) => channel.request(incrementalAlterConfigs, 1, request));
  if (responses[0]!.errorCode !== 0) throw new Error(`cannot set ${FLUSH_OPTION}: ${responses[0]!.errorMessage}`);
}

/** JSON lines of about 250 bytes, which compress to between a third and a half. */
function ordersFile({ home }: Nodes): string {
  const path = join(home, 'orders');
  if (existsSync(path)) return path;
  const random = seededRandom(1);
  const hex = (digits: number): string => Array.from({ length: digits }, () => random.below(16).toString(16)).join('');
  const words = Array.from({ length: 500 }, () => hex(8));
  const lines = Array.from({ length: ORDER_COUNT }, (_, id) => {
    const note = Array.from({ length: 17 }, () => words[random.below(words.length)]).join(' ');
    return `${JSON.stringify({ id, customer: hex(16), cents: random.below(100_000), status: 'paid', note })}\n`;
  });
  writeFileSync(path, lines.join(''));
  return path;
}

function librdkafka(producers: number, partition: number, properties: readonly string[]): Work {
  return async (nodes, topic, seconds) => {
    const program = await compileProgram('orders', ['-lrdkafka', '-lpthread']);
    const parameters = [nodes.bootstrap, topic, partition, ordersFile(nodes), producers, seconds, ...properties];
    const { numbers, cpu } = await runMeasured(program, parameters, nodes.pids);
    return { count: numbers[0]!, seconds: numbers[1]!, cpu };
  };
}

function java(command: string, optionsOf: (nodes: Nodes) => Record<string, string | number>): Work {
  return (nodes, topic, seconds) => {
    const options = { topic, seconds, count: 2 ** 30, ...optionsOf(nodes) };
    return counted(nodes, () => runClients(nodes, command, options));
  };
}

async function counted(nodes: Nodes, work: () => Promise<number>): Promise<Window> {
  const [used, startedAt] = [watchCpu(nodes.pids), performance.now()];
  const count = await work();
  return { count, seconds: (performance.now() - startedAt) / 1000, cpu: used() };
}

const ANY_PARTITION = -1;
const SYNCHRONOUS = [
  'linger.ms=0',
  'batch.num.messages=1',
  'max.in.flight=1',
  'socket.nagle.disable=true',
  'sticky.partitioning.linger.ms=0',
  'queue.buffering.max.messages=24',
];

const PRODUCERS = {
  librdkafka: (codec: string) =>
    librdkafka(1, ANY_PARTITION, ['enable.idempotence=true', 'batch.size=16384', `compression.type=${codec}`]),
  Java: (codec: string) => java('send-lines', (nodes) => ({ file: ordersFile(nodes), codec })),
};

function bulk(name: string, producer: keyof typeof PRODUCERS, codec: string): Load {
  const title = `${producer} producer, 16 KB batches, ${codec === 'none' ? 'uncompressed' : codec}`;
  return atFullSpeed(name, title, PRODUCERS[producer](codec));
}

function atFullSpeed(name: string, title: string, send: Work): Load {
  return inBothModes(name, title, 'record', WARM, async (nodes, topic, seconds) => {
    await prepareMemory(BULK_WINDOW_BYTES * seconds);
    return send(nodes, topic, seconds);
  });
}

/** Only shows what validation costs with another codec. */
const withoutFsync = (load: Load): Load => ({ ...load, withFsync: undefined });

/** Adds jobs for this time, and resolves with their number when they are done. */
type AddJobs = (durationMs: number) => Promise<number>;

/** Jobs have no IDs, which Kafka lacks. Each server keeps its client, because a worker takes seconds to join on Kafka. */
function queue(name: string, title: string, warmUp: WarmUp, start: (jobs: Queue<string>) => Promise<AddJobs>): Load {
  const opened = new Map<Nodes, { readonly client: Client; readonly add: AddJobs }>();
  const work: Work = (nodes, _, seconds) => counted(nodes, () => opened.get(nodes)!.add(1000 * seconds));
  return {
    ...inBothModes(name, title, 'job', warmUp, work),
    async prepare(nodes) {
      const client = new Client({ brokers: nodes.bootstrap });
      opened.set(nodes, { client, add: await start(client.queue<string>(name)) });
    },
    cleanUp: (nodes) => opened.get(nodes)!.client.close(),
  };
}

async function withoutWorker(jobs: Queue<string>): Promise<AddJobs> {
  await jobs.add(JOB);
  return async (durationMs) => {
    let count = 0;
    for (const endAt = performance.now() + durationMs; performance.now() < endAt; count++) await jobs.add(JOB);
    return count;
  };
}

function withWorker(calls: number) {
  return async (jobs: Queue<string>): Promise<AddJobs> => {
    const workload = await Workload.start({
      pids: [],
      add: (job) => jobs.add(job),
      process: async (handler) => void jobs.process(handler, { concurrency: CONCURRENCY }),
    });
    return async (durationMs) => (await workload.atFullSpeed(durationMs, calls)).jobs;
  };
}

export const DURABLE_LOADS: readonly Load[] = [
  inBothModes('durable-1', 'one synchronous sender', 'record', NEW, librdkafka(1, 0, SYNCHRONOUS)),
  inBothModes('durable-8', 'eight synchronous senders', 'record', WARM, librdkafka(8, ANY_PARTITION, SYNCHRONOUS)),
  bulk('durable-bulk', 'librdkafka', 'none'),
  atFullSpeed('durable-default', 'librdkafka producer, default settings', librdkafka(1, ANY_PARTITION, [])),
  bulk('durable-lz4', 'librdkafka', 'lz4'),
  bulk('durable-zstd', 'librdkafka', 'zstd'),
  withoutFsync(bulk('validated-snappy', 'librdkafka', 'snappy')),
  withoutFsync(bulk('validated-gzip', 'librdkafka', 'gzip')),
  bulk('durable-java', 'Java', 'none'),
  bulk('durable-java-lz4', 'Java', 'lz4'),
  bulk('durable-java-zstd', 'Java', 'zstd'),
  queue('durable-add', 'sequential queue.add, no worker', WARM, withoutWorker),
  queue('durable-jobs-100', '100 concurrent queue.add calls, one worker', COLD, withWorker(100)),
  queue('durable-jobs', 'sequential queue.add, one worker', WARM, withWorker(1)),
  inBothModes(
    'durable-commits',
    '12 groups commit offsets of 12 partitions',
    'commit',
    COLD,
    java('commit', () => ({ partitions: PARTITIONS })),
  ),
  inBothModes(
    'durable-transactions',
    'eight producers commit records and offsets of 6 partitions',
    'transaction',
    COLD,
    java('transact', () => ({ partitions: 6 })),
  ),
];
