/** What a load of the comparison is: the nodes that it needs, how it runs for one window, and the figures that it yields. */
import type { CpuTime } from '../harness/process-usage.ts';
import type { Nodes, Server, Topology } from './nodes.ts';
import type { Reference } from './references.ts';

export const KAFKA = 'Apache Kafka';
export const SLUICE = 'Sluice';

/** The label of a server while it runs `Load.withFsync`. */
export const fsyncing = (label: string): string => `${label} with fsync`;

export interface Size {
  /** A factor for the length of windows. */
  readonly window: number;
  readonly everydaySeconds: number;
  readonly maxWarmUpSeconds: number;
  /** A factor for the number of connections, partitions, groups and records that a load creates. */
  readonly count: number;
}

export const FULL: Size = { window: 1, everydaySeconds: 6, maxWarmUpSeconds: Number.POSITIVE_INFINITY, count: 1 };
export const QUICK: Size = { window: 0.5, everydaySeconds: 2, maxWarmUpSeconds: 5, count: 1 };
export const SMOKE: Size = { window: 0.03, everydaySeconds: 0.5, maxWarmUpSeconds: 0, count: 0.05 };

/** The result of one run of a load on one server. */
export interface Window {
  /** How many of the load's `unit` were done. */
  readonly count: number;
  readonly seconds: number;
  /** Of the server. */
  readonly cpu: CpuTime;
  readonly p50Ms?: number;
  readonly p99Ms?: number;
  readonly readMegabytesPerSecond?: number;
  readonly syncMs?: number | undefined;
  /** The longest wait during each disturbance. */
  readonly waitsMs?: Readonly<Record<string, number>>;
  /** How long each disturbance has lasted. */
  readonly durationsMs?: Readonly<Record<string, number>>;
  /** The server's CPU time during each step. */
  readonly cpuSeconds?: Readonly<Record<string, number>>;
  /** Operations of clients that have failed. */
  readonly failures?: number;
  readonly mebibytes?: number;
  /** Peak sizes on disk, in the order of the load's figures. */
  readonly logMebibytes?: readonly number[];
  readonly shareOfCore?: number;
  /** Of a load that makes its comparisons itself. */
  readonly ratios?: Readonly<Record<string, number>>;
}

export interface Figure {
  readonly name: string;
  readonly better: 'higher' | 'lower';
  of(window: Window): number;
}

export interface WarmUp {
  /** The CPU time is flat when this many windows in a row were not cheaper than the best one before them. */
  readonly flatWindows: number;
  readonly maxSeconds: number;
  /** For a load that prepares the data of all windows in advance. */
  readonly maxWindows?: number;
  /** A JVM that compiles on busy cores needs the same CPU time in each window, though it is not warm. */
  readonly minJvmSeconds?: number;
  /** For a load with a fixed rate: a server that uses more of the machine still compiles, however flat its CPU time is. */
  readonly maxShareOfCores?: number;
}

export interface Load {
  readonly name: string;
  /** Describes the load in each of its rows. */
  readonly title: string;
  readonly topology: Topology;
  readonly unit: string;
  readonly figures: readonly Figure[];
  /** Without it, the first window counts. */
  readonly warmUp?: WarmUp;
  /** Runs only if `--only` names it. */
  readonly isOptional?: boolean;
  /** It needs another product, so with `--peer none` it runs only if `--only` names it. */
  readonly needsPeers?: boolean;
  readonly isComparedWithKafka: boolean;
  /** For a load that takes long. */
  readonly maxRounds?: number;
  readonly maxKafkaRounds?: number;
  /** Other servers that get the same load. */
  readonly references?: readonly { readonly server: Reference; run(server: Server, size: Size): Promise<Window> }[];
  /** Another load on Sluice that this one is compared with. Without a topology, it runs on the same nodes. */
  readonly baseline?: {
    readonly label: string;
    readonly topology?: Topology;
    run(nodes: Nodes, size: Size): Promise<Window>;
  };
  /** The same load on the same nodes, with an fsync before each acknowledgment. It warms up after the load itself. */
  readonly withFsync?: { readonly warmUp: WarmUp; run(nodes: Nodes, size: Size): Promise<Window> } | undefined;
  /** Creates what the load needs. */
  prepare?(nodes: Nodes, size: Size): Promise<unknown>;
  /** Runs once before the warm-up, unless the size has none. */
  prime?(nodes: Nodes, size: Size): Promise<unknown>;
  run(nodes: Nodes, size: Size): Promise<Window>;
  /** Removes what would slow down later loads. */
  cleanUp?(nodes: Nodes): Promise<unknown>;
}

export function rate(name: string, factor = 1): Figure {
  return { name, better: 'higher', of: ({ count, seconds }) => (factor * count) / seconds };
}

export function cpuMicroseconds({ cpu, count }: Window): number {
  return ((cpu.user + cpu.system) * 1e6) / count;
}

export function cpuPer(unit: string): Figure {
  return { name: `CPU, µs per ${unit}`, better: 'lower', of: cpuMicroseconds };
}

export function p99(name: string): Figure {
  return { name: `${name}, ms`, better: 'lower', of: ({ p99Ms }) => p99Ms! };
}

export function duration(name: string): Figure {
  return { name: `${name}, s`, better: 'lower', of: ({ seconds }) => seconds };
}

/** For measurements that are not about CPU time. */
export const NO_CPU: CpuTime = { user: 0, system: 0 };
