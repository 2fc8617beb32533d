/** Formats the results of the comparison: a table of ratios, one with the CPU time and warm-up of each server, and a summary of fsync. */
import { formatNumber, median, table } from '../harness/results.ts';
import { cpuMicroseconds, type Figure, fsyncing, KAFKA, type Load, SLUICE, type Window } from './load.ts';

/** One server under one load. */
export interface Measured {
  readonly label: string;
  readonly mode?: string | undefined;
  /** One for each round. */
  readonly windows: Window[];
  warmUp?: { readonly seconds: number; readonly isFlat: boolean; readonly costs: readonly number[] };
}

export interface LoadResult {
  readonly load: Load;
  /** Sluice, and the server that it is compared with if there is one. */
  readonly pairs: readonly (readonly Measured[])[];
}

export function renderTables(results: readonly LoadResult[]): string {
  const ratios = ['workload', 'metric', 'better', 'Sluice', 'baseline', 'baseline value', 'ratio', 'ratio by round'];
  const costs = ['workload', 'server', 'CPU per', 'user, µs', 'system, µs', 'total, µs', 'Sluice / server', 'warm-up'];
  const tables = [table(ratios, results.flatMap(ratioRows)), table(costs, results.flatMap(costRows))];
  return [...tables, ...fsyncTable(results)].join('\n\n');
}

/** The columns of the summary: the labels of both sides, and an index into the figures of the load. */
const FSYNC_COLUMNS = [
  ['Both fsync: throughput', fsyncing(SLUICE), fsyncing(KAFKA), 0],
  ['Both fsync: CPU time', fsyncing(SLUICE), fsyncing(KAFKA), 1],
  ['Neither fsyncs: throughput', SLUICE, KAFKA, 0],
  ['Neither fsyncs: CPU time', SLUICE, KAFKA, 1],
  ['Defaults: throughput', fsyncing(SLUICE), KAFKA, 0],
] as const;

/** Sluice's ratios to Kafka on the `durable node`, as docs/reference/performance.md shows them. */
function fsyncTable(results: readonly LoadResult[]): string[] {
  const rows = results
    .filter((result) => result.load.topology === 'durable node' && sideOf(result, KAFKA) !== undefined)
    .map((result) => {
      const cells = FSYNC_COLUMNS.map(([, ownLabel, otherLabel, index]) => {
        const [own, other, figure] = [
          sideOf(result, ownLabel),
          sideOf(result, otherLabel),
          result.load.figures[index]!,
        ];
        if (own === undefined || other === undefined) return '';
        const [, , ratio, spread] = comparedCells(own.windows.map(figure.of), other, figure);
        return `${ratio} (${spread})${other.warmUp?.isFlat === false ? ' \\*' : ''}`;
      });
      const syncsMs = [...new Set(result.pairs.flat())].flatMap(({ windows }) =>
        windows.flatMap(({ syncMs }) => syncMs ?? []),
      );
      return [result.load.title, ...cells, formatNumber(median(syncsMs))];
    });
  return rows.length === 0 ? [] : [table(['Workload', ...FSYNC_COLUMNS.map(([name]) => name), 'fsync (ms)'], rows)];
}

export function sideOf({ pairs }: LoadResult, label: string): Measured | undefined {
  return pairs.flat().find((side) => side.label === label);
}

function ratioRows({ load, pairs }: LoadResult): string[][] {
  return pairs
    .filter((pair) => isFastestMode(pair[1], pairs))
    .flatMap(([own, other]) =>
      load.figures.map((figure) => {
        const values = own!.windows.map(figure.of);
        const title = own!.label === SLUICE ? load.title : `${load.title} (${own!.label})`;
        const cells = [title, figure.name, figure.better, formatNumber(median(values))];
        return [...cells, ...(other === undefined ? ['', '', '', ''] : comparedCells(values, other, figure))];
      }),
    );
}

function comparedCells(values: readonly number[], other: Measured, figure: Figure): string[] {
  const others = other.windows.map(figure.of);
  if (!others.every(Number.isFinite)) return ['', '', '', ''];
  const ratios = others.map((value, round) => values[round]! / value);
  const label = other.warmUp?.isFlat === false ? `${other.label} (not warm)` : other.label;
  const spread =
    ratios.length === 1 ? 'one round' : `${formatNumber(Math.min(...ratios))} to ${formatNumber(Math.max(...ratios))}`;
  return [label, formatNumber(median(others)), formatNumber(median(values) / median(others)), spread];
}

/** NaN without a side. */
export function medianOf(side: Measured | undefined, figure: Figure): number {
  return median(side?.windows.map(figure.of) ?? []);
}

export function isFastestMode(side: Measured | undefined, pairs: LoadResult['pairs']): boolean {
  if (side?.mode === undefined) return true;
  const rate = ({ windows }: Measured): number => median(windows.map(({ count, seconds }) => count / seconds));
  return pairs.every(([, other]) => other!.label !== side.label || rate(other!) <= rate(side));
}

function costRows({ load, pairs }: LoadResult): string[][] {
  if (load.warmUp === undefined || pairs.length === 0) return [];
  const cost = ({ windows }: Measured): number => median(windows.map(cpuMicroseconds));
  return [...new Set(pairs.flat())].map((side) => {
    const { label, mode, windows, warmUp } = side;
    const sluice = pairs.find((pair) => pair.includes(side))![0]!;
    const part = (kind: 'user' | 'system'): string =>
      formatNumber(median(windows.map(({ cpu, count }) => (cpu[kind] * 1e6) / count)));
    return [
      load.name,
      mode === undefined ? label : `${label}, ${mode}`,
      load.unit,
      part('user'),
      part('system'),
      formatNumber(cost(side)),
      side === sluice ? '' : formatNumber(cost(sluice) / cost(side)),
      warmUp === undefined ? 'none' : `${warmUp.seconds.toFixed(0)} s, ${warmUp.isFlat ? 'warm' : 'not warm'}`,
    ];
  });
}
