/** The charts of docs/reference/performance.md: Sluice beside Apache Kafka. */
import { type BarGroup, barChart } from '../harness/bar-chart.ts';
import { BAD_DAY_TITLES } from './bad-day-load.ts';
import { fsyncing, KAFKA, SLUICE } from './load.ts';
import { type LoadResult, medianOf } from './tables.ts';

/** `figure` is an index into the figures of the load. Default: the first. */
type Row = readonly [load: string, title: string, figure?: number];

interface Chart {
  readonly title: string;
  readonly rows: readonly Row[];
  /** The label of Sluice's side, for workloads that have two. */
  readonly own?: string;
}

const CHARTS: Readonly<Record<string, Chart>> = {
  'three-nodes': {
    title: 'Three nodes, three replicas',
    rows: [
      ['light', 'steady-state workload'],
      ['light', 'steady-state workload', 2],
      ['replicated', 'replayed batches of 128 KB'],
      ['failover', 'kill -9 of a leader'],
      ['restart', 'rolling restart'],
    ],
  },
  'bad-day': {
    title: 'Failure scenarios on three secured nodes',
    rows: BAD_DAY_TITLES.map((title, figure) => ['bad-day', title, figure]),
  },
  backlog: {
    title: 'Single node with 6 GB on disk',
    rows: [0, 1, 2, 3].map((figure) => ['backlog', 'default Java clients', figure]),
  },
  'one-node': {
    title: 'Single node with real clients',
    rows: [
      ['java-100', 'Java producer, 100 B, default batches'],
      ['java-1000', 'Java producer, 1 KB, batches of 128 KB'],
      ['transactions', 'librdkafka, transactions of 100 KB'],
      ['consume-100', 'librdkafka consumer, 100 B'],
      ['consume-1000', 'librdkafka consumer, 1 KB'],
      ['kcat', 'kcat consumer, 1 KB'],
      ['start', 'freshly started node'],
      ['start', 'freshly started node', 1],
      ['memory', 'after throughput runs'],
    ],
  },
  fsync: {
    title: 'Single node with default settings: only Sluice fsyncs',
    own: fsyncing(SLUICE),
    rows: [
      ['durable-1', 'one synchronous sender'],
      ['durable-8', 'eight synchronous senders'],
      ['durable-bulk', 'librdkafka producer, 16 KB batches'],
      ['durable-java', 'Java producer, 16 KB batches'],
      ['durable-jobs', 'sequential queue.add, one worker'],
      ['durable-commits', 'offset commits of 12 groups'],
      ['durable-transactions', 'transactions of eight producers'],
    ],
  },
  batches: {
    title: 'Single node with replayed requests',
    rows: [
      ['single', 'unbatched 100 B records, five requests in flight'],
      ['together', 'unbatched records, 100 pipelined requests'],
      ['16k', 'batches of 16 KB'],
      ['128k', 'batches of 128 KB'],
      ['fetch', 'fetch without decoding'],
    ],
  },
};

/** Returns SVG by file name. A chart needs at least one load that has also run on Kafka. */
export function renderCharts(results: readonly LoadResult[]): Record<string, string> {
  const charts = Object.entries(CHARTS).flatMap(([name, { title, rows, own = SLUICE }]) => {
    const groups = rows.flatMap((row) => groupOf(row, own, results) ?? []);
    return groups.length === 0 ? [] : [[`bench-${name}.svg`, barChart({ title, names: ['Sluice', KAFKA], groups })]];
  });
  return Object.fromEntries(charts);
}

function groupOf([name, title, index = 0]: Row, own: string, results: readonly LoadResult[]): BarGroup | undefined {
  const result = results.find(({ load }) => load.name === name);
  const pair = result?.pairs.find(([first, other]) => first?.label === own && other?.label === KAFKA);
  if (result === undefined || pair === undefined) return undefined;
  const figure = result.load.figures[index]!;
  return {
    title: pair[1]!.warmUp?.isFlat === false ? `${title} *` : title,
    unit: `${figure.name.replace(`${title}: `, '')} (${figure.better} is better)`,
    values: pair.map((side) => medianOf(side, figure)),
  };
}
