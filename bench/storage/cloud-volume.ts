/**
 * Measures what fsync costs on a volume with the limits of AWS gp3: 3,000 IOPS, 125 MB/s and 1 ms per request. A Java producer spreads
 * keyed records over 200 partitions. Needs root, FUSE, a loop device and libfuse3-dev.
 *
 * usage: npm run bench -- cloud-volume [--nodes 1|3] [--systems LIST] [--against CHECKOUT] [--seconds N] [--rounds N] [--operations]
 *   --nodes       default 1
 *   --systems     of sluice, sluice-no-fsync, kafka and kafka-fsync (default: those that the goals need)
 *   --against     also runs another built checkout, with fsync
 *   --seconds     the duration of the load at 5,000 records/s (default 20). The other loads take a quarter of that.
 *   --rounds      default 3
 *   --operations  instead times offset commits, transactions, queue.add, new topics and, on three nodes, a failover: alone, and beside a
 *                 topic with 1,000 partitions that receives 5,000 records/s
 */
import { execFileSync } from 'node:child_process';
import { resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { NO_FSYNC } from '../../src/server/config/no-fsync.ts';
import { kafkaClassPath } from '../../test/harness/kafka/kafka-jars.ts';
import { projectRoot } from '../../test/harness/system/paths.ts';
import { type Nodes, type Product, startNodes } from '../broker/nodes.ts';
import { mountCloudVolume, VOLUME } from '../harness/cloud-volume.ts';
import { formatNumber, goal, median, table, writeResults } from '../harness/results.ts';
import { OperationTimes } from './operation-times.ts';
import { startSpreadProducer } from './spread-producer.ts';

const { values: flags } = parseArgs({
  options: {
    nodes: { type: 'string', default: '1' },
    systems: { type: 'string' },
    against: { type: 'string' },
    seconds: { type: 'string', default: '20' },
    rounds: { type: 'string', default: '3' },
    operations: { type: 'boolean', default: false },
  },
});
const nodeCount = Number(flags.nodes);
const seconds = Number(flags.seconds);
const RATE = 5000;
/** A record's key and value, and its share of a batch. */
const RECORD_BYTES = 525;
const FSYNC = { 'log.flush.interval.messages': '1' };
const [P50, P99] = ['5,000 records/s: p50 in ms', '5,000 records/s: p99 in ms'];
const [ONE_SENDER, FLAT_OUT] = ['One synchronous sender: records/s', 'Flat out: records/s'];

const { value: classPath = '', reason } = await kafkaClassPath();
if (classPath === '') throw new Error(`the load generator needs Apache Kafka: ${reason}`);
const sluiceAt = (checkout: string): Product => ({ kind: 'sluice', checkout, node: process.execPath, flags: [] });
const SYSTEMS: Readonly<Record<string, readonly [Product, Readonly<Record<string, string>>]>> = {
  sluice: [sluiceAt(projectRoot), FSYNC],
  'sluice-no-fsync': [sluiceAt(projectRoot), NO_FSYNC],
  kafka: [{ kind: 'kafka', classPath }, NO_FSYNC],
  'kafka-fsync': [{ kind: 'kafka', classPath }, FSYNC],
  against: [sluiceAt(resolve(flags.against ?? '')), FSYNC],
};
const peers = flags.operations ? [] : nodeCount === 1 ? ['kafka', 'kafka-fsync'] : ['sluice-no-fsync'];
const systems = [
  ...(flags.systems?.split(',') ?? ['sluice', ...peers]),
  ...(flags.against === undefined ? [] : ['against']),
];
if (![1, 3].includes(nodeCount) || !systems.every((name) => Object.hasOwn(SYSTEMS, name)))
  throw new Error('--nodes or --systems is invalid; see --help');

/** By system, the results of each round. */
const results = new Map<string, Record<string, number>[]>(systems.map((name) => [name, []]));
for (let round = 0; round < Number(flags.rounds); round++) {
  for (const [name, rounds] of results) rounds.push(await measure(name));
}
const markdown = [resultTable(), ...(flags.operations ? [] : [goalTable()])].join('\n\n');
writeResults(
  {
    name: 'cloud-volume',
    title: `${nodeCount === 1 ? 'One node' : 'Three nodes'} on a cloud volume`,
    markdown,
    json: Object.fromEntries(results),
  },
  undefined,
);

async function measure(system: string): Promise<Record<string, number>> {
  const [product, settings] = SYSTEMS[system]!;
  await using volume = await mountCloudVolume(nodeCount);
  await using steps = new AsyncDisposableStack();
  const started = await startNodes(product, nodeCount === 1 ? 'one node' : 'three nodes', {
    parent: volume.path,
    settings,
  });
  const nodes = steps.adopt(started, () => started.remove());
  await nodes.waitUntilServing();
  return await (flags.operations ? measureOperations(nodes) : measureSpread(nodes, system));
}

async function measureSpread(nodes: Nodes, system: string): Promise<Record<string, number>> {
  await nodes.topic('events', 200);
  await using producer = startSpreadProducer(classPath, nodes.bootstrap, 'events');
  const run = (rate: number | 'max' | 'sync', duration = seconds / 4) => {
    execFileSync('sync');
    return producer.run(rate, duration);
  };
  const warmUpSeconds = Math.min(5, seconds / 4);
  if (system === 'kafka-fsync') {
    // It cannot keep up with the other loads, and would take minutes to drain them.
    await run('sync', 3 * warmUpSeconds);
    return { [ONE_SENDER]: (await run('sync')).recordsPerSecond };
  }
  for (const rate of ['sync', RATE, 'max'] as const) await run(rate, warmUpSeconds);
  const [sender, paced, flatOut] = [await run('sync'), await run(RATE, seconds), await run('max')];
  return {
    [P50]: paced.p50Ms,
    [P99]: paced.p99Ms,
    [ONE_SENDER]: sender.recordsPerSecond,
    [FLAT_OUT]: flatOut.recordsPerSecond,
  };
}

async function measureOperations(nodes: Nodes): Promise<Record<string, number>> {
  await using operations = new OperationTimes(nodes);
  const measureAll = async (suffix: string): Promise<[string, number][]> => {
    const times = { ...(await operations.measure()), ...(nodeCount > 1 && { Failover: await operations.failOver() }) };
    return Object.entries(times).map(([name, ms]) => [`${name}${suffix}: ms`, ms]);
  };
  const alone = await measureAll('');
  await nodes.topic('wide', 1000);
  await using producer = startSpreadProducer(classPath, nodes.bootstrap, 'wide');
  await producer.run(RATE, 3);
  // The load ends with the producer.
  producer.run(RATE, 3600).catch(() => undefined);
  return Object.fromEntries([...alone, ...(await measureAll(', beside 1,000 partitions'))]);
}

function valuesOf(system: string, measure: string): number[] {
  return results.get(system)?.flatMap((round) => round[measure] ?? []) ?? [];
}

function withRange(values: readonly number[]): string {
  if (values.length === 0) return '';
  const range = values.length > 1 ? ` (${formatNumber(Math.min(...values))}–${formatNumber(Math.max(...values))})` : '';
  return formatNumber(median(values)) + range;
}

function resultTable(): string {
  const measures = Object.keys(results.get(systems[0]!)![0]!);
  return table(
    ['Measure', ...systems],
    measures.map((name) => [name, ...systems.map((system) => withRange(valuesOf(system, name)))]),
  );
}

function goalTable(): string {
  const ratios = (measure: string, peer: string): number[] =>
    valuesOf(peer, measure).map((value, round) => (valuesOf('sluice', measure)[round] ?? Number.NaN) / value);
  const bandwidthShares = valuesOf('sluice', FLAT_OUT).map(
    (rate) => (rate * RECORD_BYTES) / (VOLUME.megabytesPerSecond * 1e6),
  );
  const goals: [string, number[], 'at least' | 'at most', number][] =
    nodeCount === 1
      ? [
          ['p50, to Kafka without fsync', ratios(P50, 'kafka'), 'at most', 1.5],
          ['p99, to Kafka without fsync', ratios(P99, 'kafka'), 'at most', 2],
          ["Flat out, to the volume's bandwidth", bandwidthShares, 'at least', 0.4],
          ['One sender, to Kafka with fsync', ratios(ONE_SENDER, 'kafka-fsync'), 'at least', 2.5],
        ]
      : [
          ['p50, to Sluice without fsync', ratios(P50, 'sluice-no-fsync'), 'at most', 1.3],
          ['Flat out, to Sluice without fsync', ratios(FLAT_OUT, 'sluice-no-fsync'), 'at least', 0.75],
        ];
  const rows = goals
    .filter(([, values]) => values.length > 0)
    .map(([name, values, bound, limit]) => goal(name, median(values), bound, limit).with(1, withRange(values)));
  return table(['Goal', 'Result', 'Target', 'Met'], rows);
}
