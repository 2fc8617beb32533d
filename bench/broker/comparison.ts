/**
 * Runs the loads on Sluice and on what it is compared with. Each server is started once and is idle while another one is measured.
 * For each load, each server is warmed until its CPU time is flat, and then they take turns.
 */
import { execFileSync } from 'node:child_process';
import { mkdirSync } from 'node:fs';
import { availableParallelism, tmpdir } from 'node:os';
import { join } from 'node:path';
import { makeTemporaryDirectory } from '../../src/base/files/temporary-directory.ts';
import { KAFKA_VERSION, kafkaClassPath } from '../../test/harness/kafka/kafka-jars.ts';
import { projectRoot } from '../../test/harness/system/paths.ts';
import { formatNumber, writeResults } from '../results.ts';
import { CLIENT_LOADS, everyday, TLS_LOADS } from './client-loads.ts';
import { catchUp, failover } from './failure-loads.ts';
import { cpuMicroseconds, type Load, type Size, type WarmUp, type Window } from './load.ts';
import { type Nodes, type Product, type Server, startNodes } from './nodes.ts';
import { peakMemory, start } from './process-loads.ts';
import { type ProfileKind, profileFlags, startProfile } from './profiles.ts';
import { RECORDED_LOADS, replicated } from './recorded-loads.ts';
import { natsVersion, type Reference } from './references.ts';
import { SCALE_LOADS, slowDisk } from './strain-loads.ts';
import { type LoadResult, type Measured, renderTables } from './tables.ts';

export interface ComparisonOptions {
  readonly only: readonly string[] | undefined;
  readonly rounds: number;
  readonly size: Size;
  readonly hasPeers: boolean;
  readonly hasLimits: boolean;
  readonly node: string;
  readonly against: string | undefined;
  readonly profile: ProfileKind | undefined;
  readonly out: string | undefined;
}

/** In the order in which they run. Loads that follow each other with the same topology share their nodes. */
export const LOADS: readonly Load[] = [
  everyday,
  replicated,
  failover,
  catchUp,
  ...RECORDED_LOADS,
  ...CLIENT_LOADS,
  peakMemory,
  start,
  ...SCALE_LOADS,
  slowDisk,
  ...TLS_LOADS,
];

/** A window is cheaper than another if it needs less than this share of its CPU time. */
const CHEAPER_SHARE = 0.95;

/** One server under one load. */
interface Side extends Measured {
  readonly isJvm: boolean;
  run(): Promise<Window>;
}

export async function compare(options: ComparisonOptions): Promise<void> {
  const { only, rounds, out } = options;
  const startedAt = performance.now();
  const loads = LOADS.filter(({ name, isOptional }) => only?.includes(name) ?? !isOptional);
  const servers = new Servers();
  const results: LoadResult[] = [];
  const failures: unknown[] = [];
  for (const [index, load] of loads.entries()) {
    if (load.topology !== loads[index - 1]?.topology) await servers.removeAll();
    console.error(`${load.name}, after ${((performance.now() - startedAt) / 1000).toFixed(0)} s`);
    try {
      results.push(await measure(load, servers, options));
    } catch (error) {
      // The figures of the other loads are still worth having.
      failures.push(new Error(`the load ${load.name} failed`, { cause: error }));
      console.error(error, servers.output());
      await servers.removeAll();
    }
  }
  await servers.removeAll();
  const minutes = ((performance.now() - startedAt) / 60_000).toFixed(1);
  const markdown = `${versions(options)}; ${rounds} rounds in ${minutes} minutes\n\n${renderTables(results)}`;
  const json = results.map(({ load, pairs }) => ({ load: load.name, pairs }));
  writeResults({ name: 'broker', title: 'Sluice in comparison', markdown, json }, out);
  if (failures.length > 0) throw new AggregateError(failures, 'some loads failed');
}

async function measure(load: Load, servers: Servers, options: ComparisonOptions): Promise<LoadResult> {
  const { node, profile, size } = options;
  const own = await servers.nodes(
    'own',
    { kind: 'sluice', checkout: projectRoot, node, flags: profileFlags(profile) },
    load,
  );
  const pairs = await pairSides(load, own, servers, options);
  const sides = [...new Set(pairs.flat())];
  for (const side of sides) if (load.warmUp !== undefined) await warm(side, load.warmUp, size);
  const endProfile = profile && startProfile(profile, own, profilePath(load, options));
  for (let round = 0; round < options.rounds; round++) {
    // The machine is cooler for the side that runs first, so the order alternates.
    for (const side of round % 2 === 0 ? sides : sides.toReversed()) side.windows.push(await side.run());
  }
  await endProfile?.();
  return { load, pairs };
}

/** Each pair is a side and the one that it is compared with, if there is any. */
async function pairSides(load: Load, own: Nodes, servers: Servers, options: ComparisonOptions): Promise<Side[][]> {
  const { size, node, against, hasPeers, hasLimits } = options;
  const { baseline, references = [] } = load;
  const sideOf = (label: string, run: Side['run'], isJvm = false): Side => ({ label, run, isJvm, windows: [] });
  const sluice = sideOf('Sluice', () => load.run(own, size));
  const pairs: Side[][] = [];
  if (baseline !== undefined) pairs.push([sluice, sideOf(baseline.label, () => baseline.run(own, size))]);
  if (against !== undefined) {
    const nodes = await servers.nodes('against', { kind: 'sluice', checkout: against, node, flags: [] }, load);
    pairs.push([sluice, sideOf(against, () => load.run(nodes, size))]);
  }
  if (hasPeers && load.isComparedWithKafka) {
    const { value: classPath, reason } = await kafkaClassPath();
    if (classPath === undefined) throw new Error(`there is no Apache Kafka: ${reason}`);
    const nodes = await servers.nodes('kafka', { kind: 'kafka', classPath }, load);
    pairs.push([sluice, sideOf('Apache Kafka', () => load.run(nodes, size), true)]);
  }
  for (const { server: reference, run } of references) {
    if (reference.kind === 'limit' ? !hasLimits : !hasPeers || natsVersion() === undefined) continue;
    const server = await servers.reference(reference, node);
    pairs.push([sluice, { ...sideOf(reference.label, () => run(server, size)), mode: reference.mode }]);
  }
  return pairs.length > 0 ? pairs : [[sluice]];
}

async function warm(side: Side, warmUp: WarmUp, size: Size): Promise<void> {
  const { flatWindows, maxSeconds, minJvmSeconds = 0, maxShareOfCores = Number.POSITIVE_INFINITY } = warmUp;
  if (size.maxWarmUpSeconds === 0) return;
  const startedAt = performance.now();
  const costs: number[] = [];
  let [seconds, isFlat] = [0, false];
  while (!isFlat && seconds < Math.min(maxSeconds, size.maxWarmUpSeconds)) {
    const window = await side.run();
    costs.push(cpuMicroseconds(window));
    const isSaturated =
      (window.cpu.user + window.cpu.system) / window.seconds > maxShareOfCores * availableParallelism();
    seconds = (performance.now() - startedAt) / 1000;
    const [best, latest] = [Math.min(...costs.slice(0, -flatWindows)), Math.min(...costs.slice(-flatWindows))];
    isFlat = latest >= CHEAPER_SHARE * best && !isSaturated && (!side.isJvm || seconds >= minJvmSeconds);
  }
  side.warmUp = { seconds, isFlat, costs };
  console.error(`  ${side.label}: warm-up with ${costs.map((cost) => formatNumber(cost)).join('; ')} µs`);
}

function profilePath(load: Load, { out = makeTemporaryDirectory('sluice-profile') }: ComparisonOptions): string {
  mkdirSync(out, { recursive: true });
  return join(out, load.name);
}

function versions({ node, hasPeers }: ComparisonOptions): string {
  const firstLine = (command: string, ...parameters: string[]): string =>
    execFileSync(command, parameters, { encoding: 'utf8' }).split('\n')[0]!;
  const parts = [`Sluice on Node ${firstLine(node, '--version')}`];
  if (hasPeers) {
    parts.push(`Apache Kafka ${KAFKA_VERSION} on ${firstLine('java', '--version')}`);
    parts.push(`NATS ${natsVersion() ?? 'is not installed'}`);
  }
  const fileSystem = firstLine('findmnt', '--noheadings', '--output', 'FSTYPE', '--target', tmpdir());
  return `${parts.join(', ')}; data on ${fileSystem}`;
}

/** Starts each server when it is first needed. */
class Servers {
  readonly #running = new Map<unknown, Server>();

  async nodes(name: string, product: Product, { topology }: Load): Promise<Nodes> {
    const nodes = (await this.#once(name, () => startNodes(product, topology))) as Nodes;
    await nodes.waitUntilServing();
    return nodes;
  }

  reference(reference: Reference, node: string): Promise<Server> {
    return this.#once(reference, () => reference.start(node));
  }

  output(): string {
    return [...this.#running.values()].map((server) => server.output?.() ?? '').join('\n');
  }

  async removeAll(): Promise<void> {
    await Promise.all([...this.#running.values()].map((server) => server.remove()));
    this.#running.clear();
  }

  async #once(key: unknown, start: () => Promise<Server>): Promise<Server> {
    if (!this.#running.has(key)) this.#running.set(key, await start());
    return this.#running.get(key)!;
  }
}
