/**
 * Measures tiered storage: writes with and without uploads, remote reads, and how memory usage and the time to add a
 * replica grow with ten times the segments. Finally, compares the results with their targets.
 *
 * usage: npm run bench -- tiered [--mebibytes N] [--rounds N] [--segments N,N] [--only-writes] [PART...]
 *   --mebibytes  the size of the topic of each round (default 1024)
 *   --rounds     the number of rounds after one warm-up round (default 5)
 *   --segments   the numbers of remote segments for `growth` (default 15,150,1500)
 *   PART         directory, kafka, minio, minio-idle or growth (default: all)
 *
 * The results depend on the disk, which holds both the log and the object store. Set TMPDIR=/dev/shm to exclude the disk.
 */
import assert from 'node:assert/strict';
import { mkdirSync, readdirSync, rmSync } from 'node:fs';
import { constants, loadavg, setPriority } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { makeTemporaryDirectory } from '../../src/server/system/files/temporary-directory.ts';
import { aivenSettings, findAivenPlugIn } from '../../test/harness/kafka/aiven-plug-in.ts';
import { startApacheKafka } from '../../test/harness/kafka/apache-kafka.ts';
import { kafkaClassPath } from '../../test/harness/kafka/kafka-jars.ts';
import type { S3Server } from '../../test/harness/object-store/s3-server.ts';
import type { RunningBroker } from '../../test/harness/system/running-broker.ts';
import type { Available } from '../../test/harness/system/toolchain.ts';
import { machine, median, table } from '../harness/results.ts';
import { startWithoutFsync } from '../harness/start-sluice.ts';
import { type Growth, measureGrowth } from './growth.ts';
import { measureReads, measureWrites, type TieredTopic } from './rounds.ts';
import { bucketSettings, directorySettings, startMinio } from './stores.ts';
import { MEBIBYTE, PROMPT_TASKS } from './topics.ts';

const { values: flags, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    mebibytes: { type: 'string', default: '1024' },
    rounds: { type: 'string', default: '5' },
    segments: { type: 'string', default: '15,150,1500' },
    'only-writes': { type: 'boolean', default: false },
  },
});
const PARTS = { directory, kafka, minio, 'minio-idle': idleMinio, growth };
/** A write whose uploads mostly follow after it says little about a write with uploads. */
const MIN_UPLOADED_SHARE = 0.5;

const home = makeTemporaryDirectory('sluice-bench-tiered');
const size = { home, mebibytes: Number(flags.mebibytes), rounds: Number(flags.rounds) };
const goals: string[][] = [];
let readsFromDirectory: readonly number[] | undefined;
try {
  for (const name of positionals) assert.ok(name in PARTS, `${name} is none of ${Object.keys(PARTS).join(', ')}`);
  console.log(`${machine()}; load average before: ${loadavg()[0]!.toFixed(1)}`);
  for (const [name, part] of Object.entries(PARTS)) {
    if (positionals.length === 0 || positionals.includes(name)) await part();
  }
  console.log(`\n${table(['measure', 'result', 'goal', 'met'], goals)}`);
} finally {
  rmSync(home, { recursive: true, force: true });
}

async function directory(): Promise<void> {
  await using broker = removed(await startWith(directorySettings(join(home, 'sluice'))));
  const topics = await reportWrites('directory', broker);
  if (flags['only-writes']) return;
  readsFromDirectory = (await reportReads('directory', broker, topics)).read;
}

async function kafka(): Promise<void> {
  const aiven = aivenSettings({ plugIn: required(await findAivenPlugIn()), directory: newDirectory('kafka') });
  const classPath = required(await kafkaClassPath());
  const settings = { ...aiven, ...PROMPT_TASKS };
  await using broker = removed(await startApacheKafka({ classPath, flags: 'benchmark', settings }));
  const topics = await reportWrites('Kafka, directory', broker);
  if (flags['only-writes']) return;
  const { read } = await reportReads('Kafka, directory', broker, topics);
  if (readsFromDirectory === undefined) return;
  atLeast('directory: read from the tier, to Kafka', median(readsFromDirectory) / median(read), 1);
}

async function minio(): Promise<void> {
  await using s3 = await startMinio();
  await using broker = removed(await startWithBucket(s3));
  const topics = await reportWrites('MinIO', broker);
  if (flags['only-writes']) return;
  const { read, download } = await reportReads('MinIO', broker, topics, s3);
  console.log(`MinIO: plain download ${spread(download, 'MiB/s')}`);
  atLeast('MinIO: read from the tier, to a plain download', median(read) / median(download), 0.8);
}

/** A real store has its own processors. This one gets the lowest priority, so that it takes little from the producer. */
async function idleMinio(): Promise<void> {
  await using s3 = await startMinio();
  for (const thread of readdirSync(`/proc/${s3.pid}/task`))
    setPriority(Number(thread), constants.priority.PRIORITY_LOW);
  await using broker = removed(await startWithBucket(s3));
  await reportWrites('MinIO with low priority', broker);
}

async function growth(): Promise<void> {
  let earlier: (Growth & { segments: number }) | undefined;
  for (const segments of flags.segments.split(',').map(Number)) {
    const { memoryMebibytes, syncMs } = await measureGrowth(
      home,
      directorySettings(join(home, `growth-${segments}`)),
      segments,
    );
    const memory = `${memoryMebibytes.toFixed(1)} MiB of memory`;
    console.log(`${segments} remote segments: ${memory}; a new replica is in sync after ${spread(syncMs, 'ms')}`);
    if (earlier !== undefined) {
      const step = `${segments} segments, to ${earlier.segments}`;
      atMost(`time of a new replica with ${step}`, median(syncMs) / median(earlier.syncMs), 1.2);
      atMost(`memory with ${step}`, memoryMebibytes / earlier.memoryMebibytes, 1.2);
    }
    earlier = { segments, memoryMebibytes, syncMs };
  }
}

async function reportWrites(name: string, broker: RunningBroker): Promise<TieredTopic[]> {
  const { plain, tiered, all } = await measureWrites(broker, size);
  const [without, withUploads] = [column(plain, 'mebibytesPerSecond'), column(tiered, 'mebibytesPerSecond')];
  const ratio = median(withUploads) / median(without);
  const uploaded = median(column(tiered, 'uploadedShare'));
  const cpu = [tiered, plain].map((rounds) => median(column(rounds, 'cpuMsPerMebibyte')).toFixed(2));
  const result = `${percent(ratio)}, ${percent(uploaded)} uploaded meanwhile`;
  console.log(
    `${name}: write with uploads ${spread(withUploads, 'MiB/s')}, without ${spread(without, 'MiB/s')}: ${result}`,
  );
  console.log(`${name}: write, upload and delete locally ${spread(column(tiered, 'sustainedPerSecond'), 'MiB/s')}`);
  console.log(`${name}: broker's CPU with uploads ${cpu[0]} ms per MiB, without ${cpu[1]}`);
  if (broker.name === 'sluice') {
    const isMet = ratio >= 0.9 && uploaded >= MIN_UPLOADED_SHARE;
    addGoal(`${name}: write with uploads, to without`, result, `≥ 90 %, ≥ ${percent(MIN_UPLOADED_SHARE)}`, isMet);
  }
  return all;
}

async function reportReads(name: string, broker: RunningBroker, topics: readonly TieredTopic[], s3?: S3Server) {
  const reads = await measureReads(broker, topics, s3);
  const cpu = `broker's CPU ${median(reads.cpuMs).toFixed(2)} ms per MiB`;
  console.log(`${name}: read from the tier ${spread(reads.read, 'MiB/s')}, ${cpu}`);
  return reads;
}

/** The cache has its default size, unless all topics would fit into that. */
function startWith(settings: Record<string, string>, environment: Readonly<Record<string, string>> = {}) {
  const cache = { 'sluice.remote.storage.cache.bytes': String(Math.min(1024, size.mebibytes) * MEBIBYTE) };
  return startWithoutFsync({ settings: { ...settings, ...cache }, environment });
}

function startWithBucket(s3: S3Server) {
  return startWith(bucketSettings(s3), s3.environment);
}

function removed(broker: RunningBroker): RunningBroker & AsyncDisposable {
  return { ...broker, [Symbol.asyncDispose]: () => broker.remove() };
}

function newDirectory(name: string): string {
  mkdirSync(join(home, name));
  return join(home, name);
}

function required(found: Available<string>): string {
  assert.ok(found.value !== undefined, JSON.stringify(found));
  return found.value;
}

function atLeast(measure: string, ratio: number, goal: number): void {
  addGoal(measure, percent(ratio), `≥ ${percent(goal)}`, ratio >= goal);
}

function atMost(measure: string, ratio: number, goal: number): void {
  addGoal(measure, percent(ratio), `≤ ${percent(goal)}`, ratio <= goal);
}

function addGoal(measure: string, result: string, goal: string, isMet: boolean): void {
  goals.push([measure, result, goal, isMet ? 'yes' : 'no']);
}

function column<Key extends string>(rows: readonly Record<Key, number>[], key: Key): number[] {
  return rows.map((row) => row[key]);
}

function percent(ratio: number): string {
  return `${(100 * ratio).toFixed(0)} %`;
}

function spread(values: readonly number[], unit: string, digits = 0): string {
  const [middle, lowest, highest] = [median(values), Math.min(...values), Math.max(...values)];
  return `${middle.toFixed(digits)} ${unit} (${lowest.toFixed(digits)} to ${highest.toFixed(digits)})`;
}
