/**
 * Compares a broker with the limit of the machine: a C program that only reads a socket, checks CRC-32C and appends to a
 * file, and one that only sends a file with sendfile. Both get the same recorded requests from the same generator. The
 * result is the share of the C program's throughput that the broker reaches.
 *
 * usage: node dist/bench/limit.js [--rounds 5] [--megabytes 2000] [--smoke] [--out DIRECTORY]
 */
import { mkdirSync, readdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { makeTemporaryDirectory } from '../src/base/temporary-directory.ts';
import { startSluice } from '../test/harness/sluice/sluice-process.ts';
import { findDrain } from './generators.ts';
import { compileProgram, runForNumbers, startServer } from './native-program.ts';
import { createTopic } from './new-topic.ts';
import { touchFreeMemory } from './page-cache.ts';
import { cpuSeconds } from './process-usage.ts';
import { type Frames, replay, writeFrames } from './recorded-frames.ts';
import { formatNumber, median, table, writeResults } from './results.ts';

interface Shape {
  readonly recordBytes: number;
  /** Gives requests of about 128 KiB, like producers that are configured for throughput. */
  readonly recordsPerBatch: number;
  readonly label: string;
}

const SHAPES: readonly Shape[] = [
  { recordBytes: 100, recordsPerBatch: 1200, label: '100 B' },
  { recordBytes: 1000, recordsPerBatch: 130, label: '1 KB' },
];
const PARTITIONS = 4;
const WARM_UP_SHARE = 0.1;
/** Memory for the values, their headers and the warm-up. */
const TOUCHED_SHARE = 1.4;
const BYTES_PER_MEGABYTE = 1e6;
const BYTES_PER_GIGABYTE = 1e9;

/** One system in one round. */
export interface LimitSample {
  readonly measure: string;
  readonly system: 'broker' | 'limit';
  readonly megabytesPerSecond: number;
  readonly cpuSecondsPerGigabyte: number;
}

export interface LimitedBroker {
  readonly port: number;
  readonly pid: number;
  readonly dataDirectory: string;
}

interface Load {
  readonly frames: Frames;
  readonly measure: string;
  readonly requests: number;
}

async function measureReplay(
  system: LimitSample['system'],
  port: number,
  pid: number,
  load: Load,
): Promise<LimitSample> {
  const { frames, measure, requests } = load;
  const warmUpRequests = Math.ceil(requests * WARM_UP_SHARE);
  await touchFreeMemory(TOUCHED_SHARE * requests * frames.valueBytes);
  const cpuBefore = cpuSeconds(pid);
  const { bytesPerSecond, bytes, acknowledged } = await replay({ port, frames, requests, warmUpRequests });
  if (system === 'broker' && acknowledged !== requests + warmUpRequests)
    throw new Error(`${acknowledged} of ${requests + warmUpRequests} batches were acknowledged`);
  const cpuSecondsPerGigabyte = (cpuSeconds(pid) - cpuBefore) / (bytes / BYTES_PER_GIGABYTE);
  return { measure, system, megabytesPerSecond: bytesPerSecond / BYTES_PER_MEGABYTE, cpuSecondsPerGigabyte };
}

async function measureFetchLimit(measure: string, files: readonly string[], bytes: number): Promise<LimitSample> {
  const server = await startServer(await compileProgram('sendfile-limit'), files);
  try {
    const take = await compileProgram('take');
    await runForNumbers(take, [server.port, bytes]);
    const cpuBefore = cpuSeconds(server.pid);
    const [taken, seconds] = (await runForNumbers(take, [server.port, bytes])) as [number, number];
    return {
      measure,
      system: 'limit',
      megabytesPerSecond: taken / seconds / BYTES_PER_MEGABYTE,
      cpuSecondsPerGigabyte: (cpuSeconds(server.pid) - cpuBefore) / (taken / BYTES_PER_GIGABYTE),
    };
  } finally {
    await server.stop();
  }
}

/** Paths of all segments of a topic. */
function segments(dataDirectory: string, topic: string): string[] {
  return Array.from({ length: PARTITIONS }, (_, partition) => join(dataDirectory, `${topic}-${partition}`)).flatMap(
    (directory) =>
      readdirSync(directory)
        .filter((file) => file.endsWith('.log'))
        .sort()
        .map((file) => join(directory, file)),
  );
}

interface Round {
  readonly round: number;
  readonly megabytes: number;
}

/** Writes and reads both record sizes, with the running broker and with the C programs. */
export async function measureLimit(broker: LimitedBroker, { round, megabytes }: Round): Promise<LimitSample[]> {
  const home = makeTemporaryDirectory('sluice-bench-limit');
  const samples: LimitSample[] = [];
  try {
    for (const { recordBytes, recordsPerBatch, label } of SHAPES) {
      const topic = `limit-${recordBytes}-${round}`;
      const frames = writeFrames(join(home, topic), { topic, partitions: PARTITIONS, recordBytes, recordsPerBatch });
      const requests = Math.ceil((megabytes * BYTES_PER_MEGABYTE) / frames.valueBytes);
      await createTopic(broker.port, { name: topic, partitions: PARTITIONS });
      const load = { frames, measure: `produce ${label}`, requests };
      const bareC = () => measureProduceLimit(home, load);
      const sluice = () => measureReplay('broker', broker.port, broker.pid, load);
      // The machine is cooler for the system that runs first, so the order alternates.
      for (const run of round % 2 === 0 ? [bareC, sluice] : [sluice, bareC]) samples.push(await run());
      samples.push(...(await measureFetch(broker, { topic, label, requests, frames, round })));
    }
  } finally {
    rmSync(home, { recursive: true, force: true });
  }
  return samples;
}

async function measureProduceLimit(home: string, load: Load): Promise<LimitSample> {
  const directory = join(home, 'log');
  mkdirSync(directory);
  const server = await startServer(await compileProgram('receive-limit'), [join(directory, 'file')]);
  try {
    return await measureReplay('limit', server.port, server.pid, load);
  } finally {
    await server.stop();
    rmSync(directory, { recursive: true });
  }
}

interface StoredTopic {
  readonly topic: string;
  readonly label: string;
  readonly requests: number;
  readonly frames: Frames;
  readonly round: number;
}

async function measureFetch(broker: LimitedBroker, stored: StoredTopic): Promise<LimitSample[]> {
  const { topic, label, requests, frames, round } = stored;
  const drain = await findDrain();
  const records = (requests + Math.ceil(requests * WARM_UP_SHARE)) * frames.recordsPerRequest;
  const load = { bootstrap: `127.0.0.1:${broker.port}`, topic, partitions: PARTITIONS, records };
  const measure = `fetch ${label}`;
  const { bytes } = await drain(load);
  const sluice = async (): Promise<LimitSample> => {
    const cpuBefore = cpuSeconds(broker.pid);
    const { bytesPerSecond } = await drain(load);
    const cpuSecondsPerGigabyte = (cpuSeconds(broker.pid) - cpuBefore) / (bytes / BYTES_PER_GIGABYTE);
    return {
      measure,
      system: 'broker',
      megabytesPerSecond: bytesPerSecond / BYTES_PER_MEGABYTE,
      cpuSecondsPerGigabyte,
    };
  };
  const bareC = () => measureFetchLimit(measure, segments(broker.dataDirectory, topic), bytes);
  const samples: LimitSample[] = [];
  for (const run of round % 2 === 0 ? [bareC, sluice] : [sluice, bareC]) samples.push(await run());
  return samples;
}

/** The broker's share of the C program's throughput, by measurement. */
export function throughputShares(samples: readonly LimitSample[]): Map<string, number> {
  const rate = (measure: string, system: LimitSample['system']): number =>
    median(samples.filter((each) => each.measure === measure && each.system === system).map(rateOf));
  const measures = new Set(samples.map(({ measure }) => measure));
  return new Map([...measures].map((measure) => [measure, rate(measure, 'broker') / rate(measure, 'limit')]));
}

const rateOf = ({ megabytesPerSecond }: LimitSample): number => megabytesPerSecond;

function render(samples: readonly LimitSample[]): string {
  const shares = throughputShares(samples);
  const cell = (measure: string, system: LimitSample['system'], of: (sample: LimitSample) => number): string =>
    formatNumber(median(samples.filter((each) => each.measure === measure && each.system === system).map(of)));
  const rows = [...shares].map(([measure, share]) => [
    measure,
    cell(measure, 'broker', rateOf),
    cell(measure, 'limit', rateOf),
    `${(share * 100).toFixed(0)} %`,
    measure.startsWith('produce') ? '90 %' : '100 %',
    cell(measure, 'broker', ({ cpuSecondsPerGigabyte }) => cpuSecondsPerGigabyte),
    cell(measure, 'limit', ({ cpuSecondsPerGigabyte }) => cpuSecondsPerGigabyte),
  ]);
  const head = ['', 'Sluice, MB/s', 'bare C, MB/s', 'share', 'goal', 'CPU of Sluice, s/GB', 'CPU of bare C, s/GB'];
  return table(head, rows);
}

async function main(): Promise<void> {
  const { values } = parseArgs({
    options: {
      rounds: { type: 'string' },
      megabytes: { type: 'string' },
      smoke: { type: 'boolean', default: false },
      out: { type: 'string' },
    },
  });
  const rounds = Number(values.rounds ?? (values.smoke ? 1 : 5));
  const megabytes = Number(values.megabytes ?? (values.smoke ? 50 : 2000));
  const samples: LimitSample[] = [];
  for (let round = 0; round < rounds; round++) {
    // With a new broker, no round is slowed by data of an earlier one that must still be written to disk.
    const broker = await startSluice();
    try {
      const { port, dataDirectory } = broker;
      samples.push(...(await measureLimit({ port, pid: broker.child.pid!, dataDirectory }, { round, megabytes })));
    } finally {
      await broker.remove();
    }
    for (const [measure, share] of throughputShares(samples))
      console.error(`round ${round + 1}: ${measure} ${(share * 100).toFixed(0)} %`);
  }
  const title = `Sluice and bare C programs: ${megabytes} MB, ${rounds} rounds`;
  writeResults({ name: 'limit', title, markdown: render(samples), json: samples }, values.out);
}

if (process.argv[1] === import.meta.filename) await main();
