/** Simulates clusters with random steps from a seed, and shortens the list of steps that leads to a failure. */
import { messageOf } from '../../src/common/base/errors.ts';
import { seededRandom } from '../../src/common/base/random.ts';
import { formatLayout, type Layout } from '../harness/cluster/layouts.ts';
import type { QueueReport } from '../queues/cluster/chaos/queue-checker.ts';
import { startSimulatedCluster } from './cluster-origins.ts';
import { ClusterRun } from './cluster-run.ts';
import { type ClusterStep, KINDS_WITH_OPERATOR, randomClusterStep, runClusterStep } from './cluster-steps.ts';
import type { ClusterSetup, QuorumKind } from './cluster-world.ts';

export type ClusterHistory = ClusterSetup & {
  readonly seed: number;
  readonly steps: readonly ClusterStep[];
  readonly hasQueue?: boolean;
  readonly derivesMinIsr?: boolean;
};

export interface ClusterOutcome {
  /** Undefined if there was no failure. */
  readonly failure: Error | undefined;
  /** The step that failed. If it is the number of steps, the recovery failed. */
  readonly step: number;
  readonly faults: number;
  readonly events: number;
  readonly elections: number;
  readonly acknowledged: number;
  readonly simulatedMs: number;
  readonly digest: string;
  /** Undefined without a queue, or if the run failed before its end. */
  readonly queue: QueueReport | undefined;
}

/** The number of attempts to shorten a failing history. */
const MAX_ATTEMPTS = 60;
const SHORT_HISTORY_STEPS = 40;
const LONG_HISTORY_STEPS = 150;

/**
 * The length of the history of a seed. Many short histories find more than a few long ones in the same time, but some
 * failures need many faults.
 */
export function stepCount(seed: number): number {
  return seed % 10 === 0 ? LONG_HISTORY_STEPS : SHORT_HISTORY_STEPS;
}

/**
 * `cluster` is a kind of quorum in its plain layout, or any layout, in which even seeds leave the minimum ISR to its default.
 * For `kinds` see `randomClusterStep`.
 */
export function randomClusterHistory(
  seed: number,
  steps: number,
  cluster: QuorumKind | Layout = 'one-voter',
  kinds = typeof cluster === 'string' ? undefined : KINDS_WITH_OPERATOR,
): ClusterHistory {
  const random = seededRandom(seed);
  const setup = typeof cluster === 'string' ? { quorum: cluster } : { layout: cluster, derivesMinIsr: seed % 2 === 0 };
  return { ...setup, seed, steps: Array.from({ length: steps }, () => randomClusterStep(random, kinds)) };
}

/** One in eight clusters has five brokers, the others have three. */
export function brokerCount(seed: number): number {
  return seed % 8 === 0 ? 5 : 3;
}

export async function runClusterHistory(
  { seed, steps, ...setup }: ClusterHistory,
  print?: (line: string) => void,
): Promise<ClusterOutcome> {
  const run = new ClusterRun({ ...setup, seed, brokers: brokerCount(seed), print });
  let failure: Error | undefined;
  let step = -1;
  try {
    await startSimulatedCluster(run);
    for (step = 0; step < steps.length; step++) await runClusterStep(run, steps[step]!);
    await run.finish();
  } catch (error) {
    failure = error instanceof Error ? error : new Error(messageOf(error));
  } finally {
    run.close();
  }
  const { world, invariants, workload, faults } = run;
  return {
    failure,
    step,
    faults,
    events: world.events,
    elections: invariants.elections,
    acknowledged: workload.acknowledged,
    simulatedMs: world.clock.monotonicMs(),
    digest: world.trace.digest,
    queue: run.queue?.report,
  };
}

/** Returns the error message without its numbers. */
function failureKind({ message }: Error): string {
  return message.replace(/\d+(\.\d+)?/g, '').slice(0, 60);
}

/** Removes groups of steps as long as the history still fails with the same kind of error. */
export async function shortenClusterHistory(history: ClusterHistory, failure: Error): Promise<ClusterHistory> {
  const kind = failureKind(failure);
  let { steps } = history;
  let attempts = 0;
  for (let size = Math.ceil(steps.length / 2); size >= 1; size = size === 1 ? 0 : Math.ceil(size / 2)) {
    for (let from = steps.length - size; from >= 0 && attempts < MAX_ATTEMPTS; attempts++) {
      const shorter = [...steps.slice(0, from), ...steps.slice(from + size)];
      const outcome = await runClusterHistory({ ...history, steps: shorter });
      if (outcome.failure !== undefined && failureKind(outcome.failure) === kind)
        steps = shorter.slice(0, outcome.step + 1);
      from = Math.min(from, steps.length) - size;
    }
  }
  return { ...history, steps };
}

/** The option of `npm run simulate` that selects this cluster. */
export function clusterOption(cluster: QuorumKind | Layout): string {
  return typeof cluster === 'string' ? `--quorum ${cluster}` : `--layout ${formatLayout(cluster)}`;
}

/** Simulates a seed. If it fails, the error contains the command that replays it. */
export async function simulateCluster(
  seed: number,
  cluster: QuorumKind | Layout,
  { hasQueue = false } = {},
): Promise<ClusterOutcome> {
  const steps = stepCount(seed);
  const history = randomClusterHistory(seed, steps, cluster);
  const outcome = await runClusterHistory({ ...history, hasQueue });
  if (outcome.failure === undefined) return outcome;
  const lines = [
    `cluster seed ${seed} fails at step ${outcome.step} of ${steps}: ${outcome.failure.message}`,
    `replay it with: npm run simulate -- cluster ${clusterOption(cluster)} --seed ${seed}${hasQueue ? ' --queue' : ''} --trace`,
    outcome.failure.stack ?? '',
  ];
  throw new Error(lines.join('\n'), { cause: outcome.failure });
}
