/**
 * Measures how throughput, latency and the broker's CPU change with one parameter at a time: message size, batch size,
 * partitions, connections, consumers of a topic, and stored data. The generators send recorded requests
 * (recorded-frames.ts) and Fetch requests, so that the clients are not the bottleneck. Write latency is measured at a
 * tenth of the maximum throughput, and read latency at full speed.
 *
 * usage: npm run bench -- scaling [--only message,batch,partitions,connections,consumers,stored] [--rounds 1] [--megabytes 400]
 *          [--seconds 3] [--max-partitions 10000] [--max-connections 5000] [--max-gigabytes 2] [--smoke] [--out DIRECTORY]
 *
 * --at 10,1000 measures only these points of a curve.
 * --max-gigabytes 20 measures the whole curve of stored data and needs 25 GB of disk. 5,000 connections need `ulimit -n 12000`.
 */
import { rmSync } from 'node:fs';
import { parseArgs } from 'node:util';
import { makeTemporaryDirectory } from '../../src/server/system/files/temporary-directory.ts';
import { svg } from '../harness/plot.ts';
import { formatNumber, median, table, writeResults } from '../harness/results.ts';
import { startWithoutFsync } from '../harness/start-sluice.ts';
import { CURVES, type Curve, FULL, type Point, type Scale, SMOKE } from './scaling-curves.ts';

function selectedValues(curve: Curve, scale: Scale): number[] {
  return curve.values(scale).filter((value) => value <= curve.max(scale));
}

async function measureCurve(curve: Curve, scale: Scale, values: readonly number[]): Promise<Point[]> {
  const home = makeTemporaryDirectory('sluice-bench-scaling');
  const broker = await startWithoutFsync();
  const points: Point[] = [];
  try {
    const stored = { records: 0, bytes: 0 };
    const setting = { port: broker.port, pid: broker.child.pid!, home, scale, stored };
    for (const value of values) {
      const point = await curve.measure(value, setting);
      points.push(point);
      console.error(`  ${value}: ${formatNumber(point.megabytesPerSecond)} MB/s, p99 ${formatNumber(point.p99Ms)} ms`);
    }
  } finally {
    await broker.remove();
    rmSync(home, { recursive: true, force: true });
  }
  return points;
}

/** Returns the median of all rounds for each point. */
function mergeRounds(rounds: readonly (readonly Point[])[]): Point[] {
  const [first = []] = rounds;
  return first.map((point, index) => {
    const of = (measure: (point: Point) => number): number => median(rounds.map((round) => measure(round[index]!)));
    return {
      value: point.value,
      unitsPerSecond: of(({ unitsPerSecond }) => unitsPerSecond),
      megabytesPerSecond: of(({ megabytesPerSecond }) => megabytesPerSecond),
      p50Ms: of(({ p50Ms }) => p50Ms),
      p99Ms: of(({ p99Ms }) => p99Ms),
      cpuSecondsPerGigabyte: of(({ cpuSecondsPerGigabyte }) => cpuSecondsPerGigabyte),
      ...(point.fetch !== undefined && {
        fetch: {
          megabytesPerSecond: of(({ fetch }) => fetch!.megabytesPerSecond),
          p99Ms: of(({ fetch }) => fetch!.p99Ms),
          cpuSecondsPerGigabyte: of(({ fetch }) => fetch!.cpuSecondsPerGigabyte),
        },
      }),
    };
  });
}

function render(curve: Curve, points: readonly Point[]): string {
  const both = points.some(({ fetch }) => fetch !== undefined);
  const head = [curve.label, `${curve.unit}/s`, 'MB/s', 'p50, ms', 'p99, ms', 'CPU, s/GB'];
  const more = both ? ['fetch of old data, MB/s', 'its p99, ms', 'its CPU, s/GB'] : [];
  const rows = points.map((point) => {
    const { unitsPerSecond, megabytesPerSecond, p50Ms, p99Ms, cpuSecondsPerGigabyte, fetch } = point;
    const cells = [unitsPerSecond, megabytesPerSecond, p50Ms, p99Ms, cpuSecondsPerGigabyte];
    const fetched =
      fetch === undefined ? [] : [fetch.megabytesPerSecond, fetch.p99Ms, fetch.cpuSecondsPerGigabyte].map(formatNumber);
    return [point.value.toLocaleString('en'), ...cells.map(formatNumber), ...fetched];
  });
  return `### ${curve.title}\n\n${table([...head, ...more], rows)}`;
}

function plots(curve: Curve, points: readonly Point[]): Record<string, string> {
  const line = (measure: (point: Point) => number) => points.map((point) => [point.value, measure(point)] as const);
  const x = { label: curve.label, scale: 'log' } as const;
  const name = curve.reads ? 'fetch' : 'produce';
  const old = points.some(({ fetch }) => fetch !== undefined);
  const rates = [
    { name, points: line(({ megabytesPerSecond }) => megabytesPerSecond) },
    ...(old ? [{ name: 'fetch of old data', points: line(({ fetch }) => fetch!.megabytesPerSecond) }] : []),
  ];
  const latencies = [
    { name: 'p50', points: line(({ p50Ms }) => p50Ms) },
    { name: 'p99', points: line(({ p99Ms }) => p99Ms) },
  ];
  const { title } = curve;
  return {
    [`scaling-${curve.name}-rate.svg`]: svg({ title, x, y: { label: 'MB/s', scale: 'log' }, lines: rates }),
    [`scaling-${curve.name}-latency.svg`]: svg({ title, x, y: { label: 'ms', scale: 'log' }, lines: latencies }),
  };
}

function parse() {
  const { values } = parseArgs({
    options: {
      only: { type: 'string', default: CURVES.map(({ name }) => name).join() },
      at: { type: 'string' },
      rounds: { type: 'string', default: '1' },
      megabytes: { type: 'string' },
      seconds: { type: 'string' },
      'max-partitions': { type: 'string' },
      'max-connections': { type: 'string' },
      'max-gigabytes': { type: 'string' },
      smoke: { type: 'boolean', default: false },
      out: { type: 'string' },
    },
  });
  const base = values.smoke ? SMOKE : FULL;
  const curves = values.only.split(',').map((name) => {
    const found = CURVES.find((curve) => curve.name === name);
    if (found === undefined)
      throw new Error(`--only ${name}: must be one of ${CURVES.map((curve) => curve.name).join(', ')}`);
    return found;
  });
  const scale: Scale = {
    megabytes: Number(values.megabytes ?? base.megabytes),
    seconds: Number(values.seconds ?? base.seconds),
    maxPartitions: Number(values['max-partitions'] ?? base.maxPartitions),
    maxConnections: Number(values['max-connections'] ?? base.maxConnections),
    maxConsumers: base.maxConsumers,
    maxGigabytes: Number(values['max-gigabytes'] ?? base.maxGigabytes),
  };
  return { curves, scale, at: values.at?.split(',').map(Number), rounds: Number(values.rounds), out: values.out };
}

async function main(): Promise<void> {
  const { curves, scale, at, rounds, out } = parse();
  const tables: string[] = [];
  const drawn: Record<string, string> = {};
  const json: Record<string, readonly Point[]> = {};
  for (const curve of curves) {
    const measured: Point[][] = [];
    for (let round = 0; round < rounds; round++) {
      console.error(`${curve.title}, round ${round + 1} of ${rounds}`);
      measured.push(await measureCurve(curve, scale, at ?? selectedValues(curve, scale)));
    }
    const points = mergeRounds(measured);
    json[curve.name] = points;
    tables.push(render(curve, points));
    Object.assign(drawn, plots(curve, points));
  }
  const title = `Scaling, ${rounds} ${rounds === 1 ? 'round' : 'rounds'}`;
  writeResults({ name: 'scaling', title, markdown: tables.join('\n\n'), json, plots: drawn }, out);
}

if (process.argv[1] === import.meta.filename) await main();
