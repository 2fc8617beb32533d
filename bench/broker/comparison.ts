/**
 * Runs the loads on Sluice and on what it is compared with. Each server is started once and is idle while another one is measured.
 * For each load, each server is warmed until its CPU time is flat, and then they take turns.
 */

import { execFileSync } from 'node:child_process';
import { existsSync, mkdirSync } from 'node:fs';
import { availableParallelism, tmpdir } from 'node:os';
import { join } from 'node:path';
import { loadIsal } from '../../src/common/records/crc32c.ts';
import { makeTemporaryDirectory } from '../../src/server/system/files/temporary-directory.ts';
import { KAFKA_VERSION, kafkaClassPath } from '../../test/harness/kafka/kafka-jars.ts';
import { projectRoot } from '../../test/harness/system/paths.ts';
import { flushPageCache } from '../harness/page-cache.ts';
import { formatNumber, type Results, saveResults, writeResults } from '../harness/results.ts';
import { consumerFailover } from './aged-loads.ts';
import { agedNode } from './aged-node-load.ts';
import { backlog, recoveryGrowth } from './backlog-loads.ts';
import { badDay } from './bad-day-load.ts';
import { bulk, bulkReplicated } from './bulk-loads.ts';
import { renderCharts } from './charts.ts';
import { CLIENT_LOADS, TLS_LOADS } from './client-loads.ts';
import { disturbed } from './disturbed-load.ts';
import { DURABLE_LOADS } from './durable-loads.ts';
import { ENCRYPTED_LOADS } from './encrypted-loads.ts';
import { cold, everyday, flushed, light, lightFlushed, secured } from './everyday-loads.ts';
import { catchUp, failover } from './failure-loads.ts';
import { renderGoals } from './goals.ts';
import { idle } from './idle-load.ts';
import { cpuMicroseconds, fsyncing, KAFKA, type Load, type Size, SLUICE, type WarmUp, type Window } from './load.ts';
import { nodeClient } from './node-client-load.ts';
import { type Nodes, type Product, type Server, startNodes, type Topology } from './nodes.ts';
import { peakMemory, start } from './process-loads.ts';
import { type ProfileKind, profileFlags, startProfile } from './profiles.ts';
import { RECORDED_LOADS, replicated } from './recorded-loads.ts';
import { natsVersion, type Reference } from './references.ts';
import { restart } from './restart-load.ts';
import { STATEFUL_LOADS } from './stateful-loads.ts';
import { SCALE_LOADS, slowDisk } from './strain-loads.ts';
import { type LoadResult, type Measured, renderTables } from './tables.ts';
import { TIER_LOADS } from './tier-loads.ts';

export interface ComparisonOptions {
  readonly only: readonly string[] | undefined;
  readonly rounds: number;
  readonly size: Size;
  readonly hasPeers: boolean;
  readonly hasLimits: boolean;
  /** Sluice keeps its fsync. The reference servers and most goals assume equal guarantees, so they are left out. */
  readonly comparesDefaults: boolean;
  readonly node: string;
  readonly against: string | undefined;
  readonly profile: ProfileKind | undefined;
  readonly out: string | undefined;
}

/** In the order in which they run. Loads that follow each other with the same topology share their nodes. */
export const LOADS: readonly Load[] = [
  secured,
  light,
  lightFlushed,
  everyday,
  cold,
  flushed,
  replicated,
  bulkReplicated,
  failover,
  restart,
  catchUp,
  consumerFailover,
  ...STATEFUL_LOADS,
  ...DURABLE_LOADS,
  ...RECORDED_LOADS,
  ...CLIENT_LOADS,
  peakMemory,
  start,
  idle,
  disturbed,
  bulk,
  backlog,
  recoveryGrowth,
  agedNode,
  badDay,
  ...SCALE_LOADS,
  nodeClient,
  ...TIER_LOADS,
  slowDisk,
  ...ENCRYPTED_LOADS,
  ...TLS_LOADS,
];

/** The comparison with Kafka in docs/reference/performance.md and the README. */
export const PUBLISHED: readonly string[] = [
  'light',
  'replicated',
  'failover',
  'restart',
  'durable-1',
  'durable-8',
  'durable-bulk',
  'durable-java',
  'durable-jobs',
  'durable-commits',
  'durable-transactions',
  'single',
  '16k',
  '128k',
  'fetch',
  'memory',
  'start',
];

/** A window is cheaper than another if it needs less than this share of its CPU time. */
const CHEAPER_SHARE = 0.95;
const MAX_FLAT_WINDOWS = 2;

/** One server under one load. */
interface Side extends Measured {
  readonly kind: Product['kind'] | Reference['kind'];
  /** The nodes that get the load itself, and not its baseline. */
  readonly nodes?: Nodes;
  /** Default: that of the load. */
  readonly warmUpRule?: WarmUp;
  run(): Promise<Window>;
}

export async function compare(options: ComparisonOptions): Promise<void> {
  const { only, rounds, out, hasPeers } = options;
  const startedAt = performance.now();
  const loads = LOADS.filter(
    (load) => only?.includes(load.name) ?? (!load.isOptional && (hasPeers || !load.needsPeers)),
  );
  const [servers, about] = [new Servers(), versions(options)];
  const results: LoadResult[] = loads.map((load) => ({ load, pairs: [] }));
  const failures: unknown[] = [];
  const report = () =>
    toReport(
      `${about}; ${rounds} rounds in ${((performance.now() - startedAt) / 60_000).toFixed(1)} minutes`,
      results,
      options,
    );
  // The figures of finished loads are worth having, also if the run is interrupted or another load fails.
  const print = () => writeResults(report(), out);
  process.prependOnceListener('exit', print);
  for (const [index, load] of loads.entries()) {
    await servers.keepOnly(load.topology);
    console.error(`${load.name}, after ${((performance.now() - startedAt) / 1000).toFixed(0)} s`);
    try {
      results[index] = await measure(load, servers, options);
      saveResults(report(), out);
    } catch (error) {
      failures.push(new Error(`the load ${load.name} failed`, { cause: error }));
      console.error(error, servers.output());
      // New servers would be cold, so the old ones stay unless they seem to be the cause.
      const hasFailedTwice = results[index - 1]?.pairs.length === 0;
      if (hasFailedTwice || !servers.areRunning()) await servers.keepOnly(undefined);
    }
  }
  await servers.keepOnly(undefined);
  process.off('exit', print);
  print();
  if (failures.length > 0) throw new AggregateError(failures, 'some loads failed');
}

function toReport(about: string, results: readonly LoadResult[], { comparesDefaults }: ComparisonOptions): Results {
  const withGoals = results.filter(({ load }) => !comparesDefaults || load.withFsync !== undefined);
  const markdown = [about, renderTables(results), renderGoals(withGoals)].join('\n\n');
  const figuresOf = ({ label, mode, windows, warmUp }: Measured) => ({ label, mode, windows, warmUp });
  const json = results.map(({ load, pairs }) => ({ load: load.name, pairs: pairs.map((pair) => pair.map(figuresOf)) }));
  return { name: 'broker', title: 'Sluice in comparison', markdown, json, plots: renderCharts(results) };
}

async function measure(load: Load, servers: Servers, options: ComparisonOptions): Promise<LoadResult> {
  const { node, profile, size, comparesDefaults } = options;
  const own = await servers.nodes(
    'own',
    { kind: 'sluice', checkout: projectRoot, node, flags: profileFlags(profile), keepsFsync: comparesDefaults },
    load.topology,
  );
  const pairs = await pairSides(load, own, servers, options);
  const sides = [...new Set(pairs.flat())];
  const loaded = sides.flatMap(({ nodes }) => nodes ?? []);
  for (const nodes of loaded) await load.prepare?.(nodes, size);
  if (size.maxWarmUpSeconds > 0) {
    await flushPageCache();
    for (const side of sides) {
      if (side.nodes !== undefined) await load.prime?.(side.nodes, size);
      if (load.warmUp !== undefined) await warm(side, side.warmUpRule ?? load.warmUp, size);
    }
  }
  const endProfile = profile && startProfile(profile, own, profilePath(load, options));
  for (let round = 0; round < Math.min(options.rounds, load.maxRounds ?? Infinity); round++) {
    const due = sides.filter(({ kind }) => kind !== 'kafka' || round < (load.maxKafkaRounds ?? options.rounds));
    // The machine is cooler for the side that runs first, so the order alternates.
    for (const side of round % 2 === 0 ? due : due.toReversed()) side.windows.push(await side.run());
  }
  await endProfile?.();
  for (const nodes of loaded) await load.cleanUp?.(nodes);
  return { load, pairs };
}

/** Each pair is a side and the one that it is compared with, if there is any. */
async function pairSides(load: Load, own: Nodes, servers: Servers, options: ComparisonOptions): Promise<Side[][]> {
  const { size, node, against, hasPeers, hasLimits, comparesDefaults } = options;
  const { baseline, references = [] } = load;
  const sideOf = (label: string, nodes: Nodes): Side => ({
    label,
    nodes,
    kind: nodes.product.kind,
    run: () => load.run(nodes, size),
    windows: [],
  });
  const sluice = sideOf(SLUICE, own);
  const pairs: Side[][] = [];
  if (baseline !== undefined) {
    const { label, topology = load.topology } = baseline;
    const nodes = await servers.nodes('own', own.product, topology);
    pairs.push([sluice, { label, kind: 'sluice', run: () => baseline.run(nodes, size), windows: [] }]);
  }
  if (against !== undefined) {
    const nodes = await servers.nodes(
      'against',
      { kind: 'sluice', checkout: against, node, flags: [], keepsFsync: comparesDefaults },
      load.topology,
    );
    pairs.push([sluice, sideOf(against, nodes)]);
  }
  if (hasPeers && load.isComparedWithKafka) {
    const { value: classPath, reason } = await kafkaClassPath();
    if (classPath === undefined) throw new Error(`there is no Apache Kafka: ${reason}`);
    const nodes = await servers.nodes('kafka', { kind: 'kafka', classPath }, load.topology);
    pairs.push([sluice, sideOf(KAFKA, nodes)]);
  }
  for (const { server: reference, run } of comparesDefaults ? [] : references) {
    if (reference.kind === 'limit' ? !hasLimits : !hasPeers || natsVersion() === undefined) continue;
    const server = await servers.reference(reference, node, load.topology);
    const { label, mode, kind } = reference;
    pairs.push([sluice, { label, mode, kind, run: () => run(server, size), windows: [] }]);
  }
  if (pairs.length === 0) pairs.push([sluice]);
  return [...pairs, ...fsyncPairs(load, pairs, size)];
}

/** Compares the same servers with fsync, and then the two defaults: Sluice with fsync, and Kafka without. */
function fsyncPairs({ withFsync }: Load, pairs: readonly Side[][], size: Size): Side[][] {
  if (withFsync === undefined) return [];
  const sideOf = ({ label, kind, nodes }: Side): Side => ({
    label: fsyncing(label),
    kind,
    warmUpRule: withFsync.warmUp,
    run: () => withFsync.run(nodes!, size),
    windows: [],
  });
  const sluice = sideOf(pairs[0]![0]!);
  const kafka = pairs.flat().filter(({ kind }) => kind === 'kafka');
  return [...pairs.map(([, ...other]) => [sluice, ...other.map(sideOf)]), ...kafka.map((side) => [sluice, side])];
}

async function warm(side: Side, warmUp: WarmUp, size: Size): Promise<void> {
  const {
    maxSeconds,
    maxWindows = Number.POSITIVE_INFINITY,
    minJvmSeconds = 0,
    maxShareOfCores = Number.POSITIVE_INFINITY,
  } = warmUp;
  // Only a JVM gets cheaper again after a long pause.
  const flatWindows = side.kind === 'kafka' ? warmUp.flatWindows : Math.min(warmUp.flatWindows, MAX_FLAT_WINDOWS);
  const startedAt = performance.now();
  const costs: number[] = [];
  let [seconds, isFlat] = [0, false];
  while (!isFlat && costs.length < maxWindows && seconds < Math.min(maxSeconds, size.maxWarmUpSeconds)) {
    const window = await side.run();
    costs.push(cpuMicroseconds(window));
    const isSaturated =
      (window.cpu.user + window.cpu.system) / window.seconds > maxShareOfCores * availableParallelism();
    seconds = (performance.now() - startedAt) / 1000;
    const [best, latest] = [Math.min(...costs.slice(0, -flatWindows)), Math.min(...costs.slice(-flatWindows))];
    isFlat = latest >= CHEAPER_SHARE * best && !isSaturated && (side.kind !== 'kafka' || seconds >= minJvmSeconds);
  }
  side.warmUp = { seconds, isFlat, costs };
  console.error(`  ${side.label}: warm-up with ${costs.map((cost) => formatNumber(cost)).join('; ')} µs`);
}

function profilePath(load: Load, { out = makeTemporaryDirectory('sluice-profile') }: ComparisonOptions): string {
  mkdirSync(out, { recursive: true });
  return join(out, load.name);
}

function versions({ node, hasPeers, comparesDefaults }: ComparisonOptions): string {
  const firstLine = (command: string, ...parameters: string[]): string =>
    execFileSync(command, parameters, { encoding: 'utf8' }).split('\n')[0]!;
  const parts = [`Sluice on Node ${firstLine(node, '--version')} ${loadIsal() ? 'with' : 'without'} ISA-L`];
  if (comparesDefaults) parts.push('with its default fsync');
  if (hasPeers) {
    parts.push(`Apache Kafka ${KAFKA_VERSION} on ${firstLine('java', '--version')}`);
    parts.push(`NATS ${natsVersion() ?? 'is not installed'}`);
  }
  const fileSystem = firstLine('findmnt', '--noheadings', '--output', 'FSTYPE', '--target', tmpdir());
  return `${parts.join(', ')}; data on ${fileSystem}`;
}

/** Starts each server when it is first needed. */
class Servers {
  #running: { readonly key: unknown; readonly topology: Topology; readonly server: Server }[] = [];

  async nodes(name: string, product: Product, topology: Topology): Promise<Nodes> {
    const nodes = (await this.#once(name, topology, () => startNodes(product, topology))) as Nodes;
    await nodes.waitUntilServing();
    return nodes;
  }

  reference(reference: Reference, node: string, topology: Topology): Promise<Server> {
    return this.#once(reference, topology, () => reference.start(node));
  }

  output(): string {
    return this.#running.map(({ server }) => server.output?.() ?? '').join('\n');
  }

  areRunning(): boolean {
    return this.#running.every(({ server }) => server.pids.every((pid) => existsSync(`/proc/${pid}`)));
  }

  /** Removes the servers of all other topologies. */
  async keepOnly(kept: Topology | undefined): Promise<void> {
    await Promise.all(this.#running.filter(({ topology }) => topology !== kept).map(({ server }) => server.remove()));
    this.#running = this.#running.filter(({ topology }) => topology === kept);
  }

  async #once(key: unknown, topology: Topology, start: () => Promise<Server>): Promise<Server> {
    const found = this.#running.find((each) => each.key === key && each.topology === topology);
    if (found !== undefined) return found.server;
    const server = await start();
    this.#running.push({ key, topology, server });
    return server;
  }
}
