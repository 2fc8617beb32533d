/** One search, from the undisturbed run to the report. Tests in every language share it. */

import { systemClock } from '../../common/base/clock.ts';
import { onAbort } from '../../common/base/scheduling/waiting.ts';
import type { TestClusterOptions } from '../cluster-options.ts';
import { type Point, parsePoint, pointName } from '../faults/point.ts';
import { LOOPBACK } from '../node-config.ts';
import { RunningCluster } from '../running-cluster.ts';
import type { SearchOptions } from './explore-options.ts';
import { DEFAULT_ABSENCE_MS } from './faults/lost-consumers.ts';
import {
  type Coverage,
  coverageReport,
  type ExploredPoint,
  gapWarnings,
  stuckWarnings,
  type UnreachedPoint,
} from './report/coverage.ts';
import { type Output, SearchProgress } from './report/search-progress.ts';
import { performRun, type RunResult, type TestBody } from './run.ts';
import { type Outcome, type Perform, Search } from './search.ts';
import { selectPoints } from './search-order.ts';

export interface Exploration extends Coverage {
  /** Why the pass may mean less than it seems, such as a proxy that the service never used. */
  readonly warnings: readonly string[];
  /** The coverage report that the search has printed. */
  readonly report: string;
}

/** @internal */
export interface FrontEnd extends Output {
  warn(message: string): void;
  /** Calls `perform` when the test is ready for another run. */
  withTest(perform: (test: TestBody) => Promise<RunResult>): Promise<RunResult>;
}

const DEFAULT_MAX_RUNS = 500;
const DEFAULT_TIMEOUT_MS = 60_000;

/** @internal */
export async function runExploration(
  cluster: TestClusterOptions,
  options: SearchOptions,
  frontEnd: FrontEnd,
): Promise<Exploration> {
  const { replay, signal } = options;
  signal?.throwIfAborted();
  const search = new Search(performer(cluster, options, frontEnd), frontEnd.syntax, options.include ?? []);
  const progress = new SearchProgress(frontEnd, systemClock);
  const outcomes = new Map<Point, Outcome>();
  // A runner that has timed out shows neither the rejection nor later output.
  const stopListening = signal && replay === undefined ? onAbort(signal, () => progress.onStopped()) : undefined;
  try {
    const point = replay === undefined ? undefined : parsePoint(replay)!;
    if (point === undefined) await tryAll(search, options, progress, outcomes);
    else outcomes.set(point, await search.replay(point));
  } catch (error) {
    if (signal?.aborted !== true) progress.onFailed();
    throw error;
  } finally {
    stopListening?.();
  }
  const coverage = coverageOf(outcomes);
  const warnings = [...search.setup.warnings, ...stuckWarnings(search.stuckAt)];
  if (options.startAt !== undefined && replay === undefined) {
    warnings.push(`this search is partial. Remove ${frontEnd.syntax.name('startAt')} to try the earlier fault points.`);
  }
  try {
    warnings.unshift(...gapWarnings(coverage, frontEnd.syntax));
    const effort = `${search.runs} ${search.runs === 1 ? 'run' : 'runs'}, ${progress.elapsed}`;
    const report = coverageReport(coverage, effort, search.setup.notes);
    progress.print(report);
    return { ...coverage, warnings, report };
  } finally {
    for (const warning of warnings) frontEnd.warn(warning);
  }
}

async function tryAll(search: Search, options: SearchOptions, progress: SearchProgress, outcomes: Map<Point, Outcome>) {
  const { maxRuns = DEFAULT_MAX_RUNS } = options;
  const baseline = await search.baseline();
  const { points, excluded } = selectPoints(baseline, options, search.syntax);
  for (const [point, skipped] of excluded) outcomes.set(point, { skipped });
  let attempts = 0;
  for (const [done, point] of points.entries()) {
    let outcome = search.knownOutcome(point);
    if (typeof outcome !== 'object' && ++attempts > maxRuns)
      outcome = { unreached: `${search.syntax.name('maxRuns')} is ${maxRuns}` };
    if (outcome === undefined) {
      const ahead = points.slice(done + 1).filter((each) => !baseline.redundancies.coveredBy.has(pointName(each)));
      const runsLeft = 1 + Math.min(ahead.length, maxRuns - attempts);
      progress.onPoint(point, { done, total: points.length, runsLeft });
    }
    outcomes.set(point, outcome ?? (await search.try(point)));
  }
  if (search.intermittent !== undefined) throw search.intermittent;
}

function performer(ofCluster: TestClusterOptions, options: SearchOptions, frontEnd: FrontEnd): Perform {
  const { timeoutMs = DEFAULT_TIMEOUT_MS, skip, signal } = options;
  const { brokers = 1, host = LOOPBACK } = ofCluster;
  return (run) =>
    frontEnd.withTest(async (test) => {
      signal?.throwIfAborted();
      // Use a new cluster instead of a reset, so that clients left open by an earlier run cannot reach it.
      const cluster = await RunningCluster.start({ ...ofCluster, brokers, host });
      return performRun(cluster, test, {
        timeoutMs,
        skippedGroups: skip?.groups ?? [],
        skippedTypes: skip?.types ?? [],
        signal,
        maxAbsenceMs: Math.max(DEFAULT_ABSENCE_MS, options.timeoutMs ?? 0),
        ...run,
      });
    });
}

function coverageOf(outcomes: ReadonlyMap<Point, Outcome>): Coverage {
  const tried: ExploredPoint[] = [];
  const unreached: UnreachedPoint[] = [];
  const skipped: UnreachedPoint[] = [];
  for (const [point, outcome] of outcomes) {
    const named = { ...point, replay: pointName(point) };
    if (outcome === 'passed') tried.push(named);
    else if ('skipped' in outcome) skipped.push({ ...named, reason: outcome.skipped });
    else unreached.push({ ...named, reason: outcome.unreached });
  }
  return { tried, unreached, skipped };
}
