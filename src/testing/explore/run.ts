/** Runs a test once, on a new cluster and with at most one fault point. */

import { systemClock } from '../../common/base/clock.ts';
import { SluiceError } from '../../common/base/errors.ts';
import { onAbort, withTimeout } from '../../common/base/scheduling/waiting.ts';
import { clusterReport, section } from '../cluster-report.ts';
import type { Hit } from '../faults/disturber.ts';
import type { Point } from '../faults/point.ts';
import type { RunningCluster } from '../running-cluster.ts';
import type { TestCluster } from '../test-cluster.ts';
import type { ExploredRun } from './explored-test.ts';
import type { Redundancies } from './faults/equivalent-requests.ts';
import { describeWork } from './report/record-in-progress.ts';
import { type SetupGaps, setupGaps } from './report/setup-gaps.ts';
import { type EarlyEnd, type PlanOptions, RunPlan } from './run-plan.ts';
import { MAX_STOP_MS, type Service } from './service/service.ts';

export type TestBody = (cluster: RunningCluster, run: ExploredRun, service: Service) => unknown;

export interface RunOptions extends PlanOptions {
  readonly timeoutMs: number;
  readonly signal: AbortSignal | undefined;
}

export interface RunResult {
  /** All fault points that the run passed. */
  readonly points: readonly Point[];
  readonly hit: Hit | undefined;
  /** The points that the same injection has tried. */
  readonly sharedPoints: readonly Point[];
  /** By point name. */
  readonly redundancies: Redundancies;
  readonly setup: SetupGaps;
  /** Set if the test ended too early to judge the fault. */
  readonly earlyEnd: EarlyEnd | undefined;
  /** Whether a zombie's partitions found no new owner. */
  readonly hasNoSuccessor: boolean;
  readonly wasStuck: boolean;
  /** Whether the service was restarted while its process was still running without its consumer. */
  readonly mayHaveLostConsumer: boolean;
  /** The longest time from a delivery to its commit. */
  readonly commitDelayMs: number;
  readonly failure: Failure | undefined;
}

export interface Failure {
  readonly error: unknown;
  readonly report: string;
  /** Names the record that the service was processing. */
  readonly work: string | undefined;
}

const MAX_CLEANUP_MS = 2000;
const STILL_STOPPING =
  'The crashed instance had not stopped yet. Its stop function must return even though all of its calls fail.\n';

/** Closes the cluster. Rejects only with the reason of the signal. */
export async function performRun(cluster: RunningCluster, test: TestBody, options: RunOptions): Promise<RunResult> {
  const { timeoutMs, signal } = options;
  const { promise: interrupted, reject: fail } = Promise.withResolvers<never>();
  const plan = new RunPlan(cluster, options, fail);
  const stopListening = signal && onAbort(signal, () => fail(signal.reason));
  const within = (what: string, work: Promise<unknown>) =>
    withTimeout(systemClock, timeoutMs, work, () => {
      throw new SluiceError('REQUEST_TIMED_OUT', `${what} did not finish within ${timeoutMs} ms`, {
        remedy: "Find out what it is waiting for, or raise explore's timeoutMs option.",
      });
    }).then(
      () => undefined,
      (error: unknown) => ({ error }),
    );
  let earlyEnd: EarlyEnd | undefined;
  const body = callTest(test, cluster, plan, signal)
    .finally(() => {
      earlyEnd = plan.earlyEnd;
    })
    .then(() => {
      // A test that polls for its result can see the recovery before the plan is sure of it.
      if (plan.hasRecovered) earlyEnd = undefined;
    });
  try {
    const outcome = await within('the test', Promise.race([interrupted, body]));
    const ofTest = options.isProbe ? await probeOutcome(plan, interrupted) : outcome;
    // Once the plan has ended, nothing waits for a second instance any longer.
    const { hasNoSuccessor } = plan.requests;
    const setup = setupGaps(plan, options.skippedGroups);
    plan.end();
    const isAborted = signal?.aborted === true;
    const report = ofTest === undefined || isAborted ? undefined : await runReport(cluster, plan);
    const stopped = Promise.all([plan.service.stop({ isAborted }), plan.recoveries.finished()]);
    const ofStop = await within('stopping the service', isAborted ? atMost(MAX_STOP_MS, stopped) : stopped);
    signal?.throwIfAborted();
    const failed = ofTest ?? (options.isProbe ? undefined : ofStop);
    const work = failed && plan.work && (await describeWork(cluster, plan.work));
    const failure = failed && { ...failed, work, report: report ?? (await runReport(cluster, plan)) };
    const { points, hit, sharedPoints, wasStuck } = plan;
    const [{ commitDelayMs }, { redundancies }] = [plan.progress, plan.requests.equivalents];
    return {
      points,
      hit,
      sharedPoints,
      redundancies,
      setup,
      earlyEnd,
      hasNoSuccessor,
      wasStuck,
      mayHaveLostConsumer: plan.lostConsumers.isSuspected,
      commitDelayMs,
      failure,
    };
  } finally {
    stopListening?.();
    await plan.service.close();
    await cluster.close();
    // The waits of an interrupted test reject now. Its cleanup must not overlap with the next run or test.
    await atMost(MAX_CLEANUP_MS, body);
  }
}

async function callTest(test: TestBody, cluster: RunningCluster, plan: RunPlan, signal?: AbortSignal) {
  signal?.throwIfAborted();
  const { service, proxies } = plan;
  const run: ExploredRun = { start: (start) => service.start(start), proxy: (target) => proxies.open(target) };
  await test(cluster, run, service);
  if (proxies.size > 0 && !service.canRestart) {
    throw new SluiceError('INVALID_ARGUMENT', 'the test calls run.proxy but not run.start, so nothing can crash', {
      remedy: 'Start the service with run.start.',
    });
  }
}

/** The test may have timed out while the probe was waiting, so its own outcome does not count. */
async function probeOutcome({ lostConsumers }: RunPlan, interrupted: Promise<never>) {
  const error = await Promise.race([lostConsumers.verdict, interrupted]).catch(() => undefined);
  return error && { error };
}

function atMost(timeoutMs: number, work: Promise<unknown>): Promise<unknown> {
  return withTimeout(systemClock, timeoutMs, work).catch(() => undefined);
}

async function runReport(
  cluster: RunningCluster,
  { service, proxies, latestStarts, supervisor }: RunPlan,
): Promise<string> {
  const ignored = [...service.ignoredErrors];
  const ofProxies = [...proxies.errors].map(([target, message]) => `${target}: ${message}`);
  return [
    ...[supervisor, latestStarts].flatMap(({ explanation }) => (explanation === undefined ? [] : `${explanation}\n`)),
    ...(service.isDown && !service.hasStopped ? [STILL_STOPPING] : []),
    await clusterReport(cluster),
    ...(ignored.length > 0 ? [section('Uncaught errors that were attributed to the fault', ignored)] : []),
    ...(ofProxies.length > 0 ? [section('Errors from proxied servers', ofProxies)] : []),
  ].join('\n');
}

/** A reset would end the disturbance, and the rest of the test would pass without any point. */
export function withoutReset<T extends TestCluster>(cluster: T): T {
  return Object.assign(cluster, { reset: rejectReset });
}

async function rejectReset(): Promise<void> {
  throw new SluiceError('INVALID_ARGUMENT', 'a test within explore cannot reset its cluster', {
    remedy: 'Remove the call. Each run gets an empty cluster.',
  });
}
