/** The goals of the comparison, and a table that tells which of them a run has met. */

import { formatNumber, table } from '../harness/results.ts';
import { backlog } from './backlog-loads.ts';
import { badDay } from './bad-day-load.ts';
import { bulk } from './bulk-loads.ts';
import { CLIENT_LOADS } from './client-loads.ts';
import { fsyncing, KAFKA, SLUICE } from './load.ts';
import { MINIMAL_REPLICATION } from './minimal-replication/reference.ts';
import { nodeClient } from './node-client-load.ts';
import { BARE_TLS, JETSTREAM, MINIMAL_NODE } from './references.ts';
import { isFastestMode, type LoadResult, medianOf, sideOf } from './tables.ts';

/** Whether the limit is the least or the most follows from the figure. */
interface Goal {
  readonly measure: string;
  readonly load: string;
  readonly limit: number;
  /** The label of the other side. Default: the load's baseline. Null: the limit is for Sluice's own figure. */
  readonly to?: string | null;
  /** The label of Sluice's side. Default: the one without fsync. */
  readonly from?: string;
  /** An index into the figures of the load. Default: the first. */
  readonly figure?: number;
}

const MINIMAL = MINIMAL_NODE[0]!.label;

function fsyncGoals(load: string, throughput: number, cpu: number): Goal[] {
  const sides = { load, from: fsyncing(SLUICE), to: fsyncing(KAFKA) };
  return [
    { measure: `${load}: throughput with fsync`, ...sides, limit: throughput },
    { measure: `${load}: CPU with fsync`, ...sides, figure: 1, limit: cpu },
  ];
}

const GOALS: readonly Goal[] = [
  ...fsyncGoals('durable-1', 2, 0.5),
  ...fsyncGoals('durable-8', 2.5, 0.33),
  ...['durable-bulk', 'durable-lz4', 'durable-zstd'].flatMap((load) => [
    ...fsyncGoals(load, 4.5, 0.33),
    { measure: `${load}: throughput with fsync`, load, from: fsyncing(SLUICE), to: KAFKA, limit: 0.75 },
  ]),
  ...['durable-bulk', 'durable-lz4', 'durable-zstd', 'validated-snappy', 'validated-gzip'].map((load) => ({
    measure: `${load}: CPU without fsync`,
    load,
    figure: 1,
    to: KAFKA,
    limit: 0.5,
  })),
  ...[0.5, 0.15, 0.5, 0.05, 0.08].map((limit, figure) => ({
    measure: badDay.figures[figure]!.name,
    load: badDay.name,
    figure,
    to: KAFKA,
    limit,
  })),
  ...[0.6, 0.6, 0.5, 0.1].map((limit, figure) => ({
    measure: `backlog: ${backlog.figures[figure]!.name}`,
    load: backlog.name,
    figure,
    to: KAFKA,
    limit,
  })),
  ...[0.55, 1, 1, 0.6].map((limit, figure) => ({
    measure: `bulk: ${bulk.figures[figure]!.name}`,
    load: bulk.name,
    figure,
    to: KAFKA,
    limit,
  })),
  { measure: 'crash recovery with ten times the stored data', load: 'recovery-growth', limit: 1.5 },
  { measure: 'max produce latency while segments are deleted', load: 'aged-node', to: KAFKA, limit: 1 },
  { measure: 'commit downtime on an aged cluster', load: 'consumer-failover', to: KAFKA, limit: 0.1 },
  { measure: 'CPU to compact a log', load: 'compaction', to: KAFKA, limit: 0.7 },
  { measure: 'CPU to write to a compacted topic', load: 'compaction', figure: 1, to: KAFKA, limit: 0.6 },
  { measure: 'CPU to compact a day of transaction markers', load: 'markers', to: KAFKA, limit: 0.8 },
  { measure: 'CPU to compact those markers again', load: 'markers', figure: 1, to: KAFKA, limit: 0.8 },
  { measure: 'CPU per record of 4 MB', load: 'large-records', to: KAFKA, limit: 0.7 },
  { measure: 'CPU per offset commit', load: 'offset-commits', to: KAFKA, limit: 0.9 },
  { measure: 'CPU per poll of a lag monitor', load: 'lag-monitor', to: KAFKA, limit: 0.7 },
  { measure: 'CPU per GB with TLS, writing', load: 'tls-write', to: BARE_TLS[0]!.label, limit: 1.25 },
  { measure: 'CPU per GB with TLS, writing', load: 'tls-write', limit: 1.8 },
  { measure: 'CPU per GB with TLS, reading', load: 'tls-read', limit: 2.1 },
  { measure: 'CPU per record of a Java producer with TLS', load: 'java-tls', figure: 1, to: KAFKA, limit: 0.7 },
  {
    measure: 'CPU per record with TLS, SCRAM and three replicas',
    load: 'java-scram',
    figure: 1,
    to: KAFKA,
    limit: 0.5,
  },
  { measure: 'max produce latency over all disturbances', load: 'disturbed', to: KAFKA, limit: 0.5 },
  { measure: 'max produce latency in a rolling restart, ms', load: 'restart', to: null, limit: 250 },
  { measure: 'failed operations in a rolling restart', load: 'restart', figure: 1, to: null, limit: 0 },
  { measure: 'p99 latency during remote reads from a directory', load: 'tier-directory', limit: 1.5 },
  { measure: 'p99 latency during remote reads from MinIO', load: 'tier-minio', limit: 1.5 },
  { measure: 'steady-state CPU', load: 'everyday', to: MINIMAL_REPLICATION.label, limit: 1.8 },
  { measure: 'steady-state CPU', load: 'everyday', to: KAFKA, limit: 0.3 },
  { measure: 'steady-state CPU in the first 30 s', load: 'cold', limit: 1.3 },
  { measure: 'steady-state CPU with flush.messages=1', load: 'flushed', to: KAFKA, limit: 0.56 },
  { measure: 'unbatched throughput, five requests in flight', load: 'single', to: MINIMAL, limit: 0.8 },
  { measure: 'unbatched throughput, five requests in flight', load: 'single', to: JETSTREAM.label, limit: 1.2 },
  { measure: 'unbatched throughput, 100 pipelined requests', load: 'together', to: MINIMAL, limit: 0.5 },
  { measure: 'unbatched throughput, 100 pipelined requests', load: 'together', to: JETSTREAM.label, limit: 1.2 },
  ...CLIENT_LOADS.filter(({ isOptional }) => !isOptional).map(({ name, title }) => ({
    measure: `throughput: ${title}`,
    load: name,
    to: KAFKA,
    limit: 1,
  })),
  { measure: '30,000 idle partitions: time to the first record', load: 'idle', limit: 1.5 },
  { measure: '30,000 idle partitions: memory', load: 'idle', figure: 1, limit: 2.5 },
  { measure: '30,000 idle partitions: CPU', load: 'idle', figure: 2, limit: 1.2 },
  ...nodeClient.figures.map(({ name }, figure) => ({
    measure: `Node client relative to the fastest alternative: ${name}`,
    load: nodeClient.name,
    figure,
    to: null,
    limit: 2,
  })),
  { measure: 'fetch throughput', load: 'fetch', limit: 1 },
  { measure: 'startup time', load: 'start', to: KAFKA, limit: 0.1 },
  { measure: 'idle memory, MiB', load: 'start', figure: 1, to: null, limit: 85 },
];

/** Has the goals of all loads that were to run. A load that failed or was not reached has a result without pairs. */
export function renderGoals(results: readonly LoadResult[]): string {
  const rows = GOALS.flatMap((goal) =>
    results.filter(({ load }) => load.name === goal.load).map((result) => goalRow(goal, result)),
  );
  return table(['metric', 'baseline', 'value', 'goal', 'result'], rows);
}

function goalRow(goal: Goal, result: LoadResult): string[] {
  const { load, pairs } = result;
  const { measure, limit, from = SLUICE, to = load.baseline!.label } = goal;
  const figure = load.figures[goal.figure ?? 0]!;
  const other = pairs.find(([, side]) => side?.label === to && isFastestMode(side, pairs))?.[1];
  const value = medianOf(sideOf(result, from), figure) / (to === null ? 1 : medianOf(other, figure));
  const [sign, isMet] = figure.better === 'higher' ? ['≥', value >= limit] : ['≤', value <= limit];
  const verdict = isMet ? 'met' : 'missed';
  const label = other?.warmUp?.isFlat === false ? `${to} (not warm)` : (to ?? '');
  return [measure, label, formatNumber(value), `${sign} ${limit}`, Number.isFinite(value) ? verdict : 'not measured'];
}
