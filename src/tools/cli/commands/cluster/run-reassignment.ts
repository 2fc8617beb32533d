/**
 * Shared logic for `cluster rebalance`, `drain` and `reassign`: print a plan and, with --execute, start the
 * reassignment. The controller tracks its progress, so the command can be interrupted and rerun.
 */

import type { OngoingReassignment } from '../../../../client/admin/reassignments.ts';
import type { RebalancePlan } from '../../../../client/admin/rebalance-plan.ts';
import type { Cluster } from '../../../../client/cluster/cluster.ts';
import { Admin } from '../../../../client/public/admin/admin.ts';
import { type ClusterState, readClusterState } from '../../../../client/public/admin/cluster-state.ts';
import {
  bytesToCopy,
  cancelAllReassignments,
  type ReassignmentPlan,
  removeThrottle,
  startReassignments,
} from '../../../../client/public/admin/reassignment-plan.ts';
import { SluiceError } from '../../../../common/base/errors.ts';
import { type BrokerId, partitionName, type TopicPartition } from '../../../../common/base/units.ts';
import {
  beforeReassignments,
  enabledBalancer,
  ongoingBeside,
  whyUndone,
} from '../../../inspect/cluster/beside-balancer.ts';
import { voterWarning } from '../../../inspect/cluster/decommission.ts';
import {
  countHiddenReplicas,
  describeHiddenReplicas,
  HIDDEN_REPLICAS_REMEDY,
} from '../../../inspect/cluster/hidden-replicas.ts';
import { whyLeftBehind, whyTooFewBrokers, whyUnknown } from '../../../inspect/plans/drain.ts';
import {
  dropsReplicas,
  planCancellation,
  planDirectoryMoves,
  planReassignment,
} from '../../../inspect/plans/reassignments.ts';
import type { ClientOptions } from '../../connection/connection-options.ts';
import { openCluster } from '../../connection/open-cluster.ts';
import { approve, confirm } from '../../input/approve.ts';
import { byteCount } from '../../input/arguments.ts';
import { printOutcomes, reportFailures } from '../../output/outcomes.ts';
import {
  dryRunMessage,
  planMessage,
  printJson,
  printMessage,
  printRows,
  printWarning,
  reportError,
} from '../../output/output.ts';
import { formatBytes, formatCounted } from '../../output/progress.ts';
import { watchReassignments } from './watch-reassignments.ts';

export interface ReassignmentOptions extends ClientOptions {
  readonly execute: boolean;
  readonly dryRun: boolean;
  /** Only `reassign` can remove replicas. */
  readonly yes?: boolean;
  readonly watch: boolean;
  readonly cancel: boolean;
  /** Bytes per second for each broker, with an optional unit. */
  readonly throttle?: string;
}

/** `drainedId` is the broker being drained, if any. */
export async function runReassignment(
  options: ReassignmentOptions,
  planReassignments: (state: ClusterState) => ReassignmentPlan,
  drainedId?: BrokerId,
): Promise<void> {
  const throttle = options.throttle === undefined ? undefined : byteCount('--throttle', options.throttle);
  await using cluster = await openCluster(options, 'sluice-cluster');
  const admin = new Admin(cluster);
  if (options.cancel) return await cancelReassignments(admin, options);
  const balancer = await enabledBalancer(cluster);
  const undone = balancer && drainedId !== undefined ? await whyUndone(cluster, balancer, drainedId) : undefined;
  if (undone !== undefined && options.execute) throw undone;
  if (undone !== undefined) printMessage(`${undone.message}. ${undone.remedy}`);
  const { all, ofOperators: ongoing } = await ongoingBeside(cluster, admin, balancer !== undefined);
  // Watch only our own moves: the balancer keeps starting new ones, so watching them all might never end.
  const watch = (own: readonly TopicPartition[]) => watchUntilReassigned(cluster, drainedId, balancer && own);
  if (ongoing.length > 0) {
    checkFollowing(ongoing.length, options);
    // A dry run must not watch, because watching ends by removing the throttle and running an election.
    if (options.dryRun) return printMessage(dryRunMessage());
    if (throttle !== undefined) await throttleRunning(admin, ongoing, throttle);
    return await watch(ongoing);
  }
  let state = await readClusterState(admin);
  if (balancer !== undefined) state = beforeReassignments(state, [...all, ...(await admin.ongoingReassignments())]);
  const obstacle =
    drainedId === undefined ? undefined : (whyUnknown(state, drainedId) ?? whyTooFewBrokers(state, drainedId));
  if (obstacle !== undefined) throw obstacle;
  const plan = planReassignments(state);
  printStuckPartitions(plan);
  printPlan(plan, options);
  const { moves, directories = [] } = plan;
  if (directories.length > 0) await confirm(options, () => planDirectoryMoves(directories), 'never');
  if (moves.length > 0) {
    const makePlan = () => planReassignment(cluster, moves, { isDrain: drainedId !== undefined });
    await confirm(options, makePlan, moves.some(dropsReplicas) ? 'terminal' : 'never', 'warn');
  }
  if (!options.execute) {
    if (moves.length + directories.length > 0) printMessage(planMessage(options));
    if (drainedId === undefined) return;
    const leftBehind = whyLeftBehind(state, drainedId);
    if (leftBehind !== undefined) printWarning(`${leftBehind.message}. ${leftBehind.remedy}`);
    await checkHiddenReplicas(cluster, drainedId);
    return;
  }
  await startReassignments(admin, plan, { throttle, brokers: state.brokers, onOutcomes: reportFailures });
  if (options.watch) await watch(moves);
  else if (moves.length > 0) {
    printMessage('The reassignment has started. Run the command with --watch to follow it.');
    if (drainedId !== undefined) await checkNoneLeftBehind(cluster, state, drainedId);
  } else if (drainedId !== undefined) await checkDrained(cluster, drainedId);
}

/** A new plan would conflict with the reassignment in progress, so the command either watches that one or fails. */
function checkFollowing(count: number, options: ReassignmentOptions): void {
  printMessage(`${formatCounted(count, 'partition')} ${count === 1 ? 'is' : 'are'} already being reassigned`);
  if (!options.watch) {
    throw new SluiceError('REASSIGNMENT_IN_PROGRESS', 'another reassignment is in progress', {
      remedy: 'Wait for it with --watch, or cancel it with --cancel. To change its throttle, use --watch --throttle.',
    });
  }
  const unused = givenFlags(options, { execute: '--execute', ...PLAN_FLAGS });
  if (unused !== '')
    printMessage(
      `ignoring ${unused}: no new reassignments can start now, so run the command again when the current ones have finished`,
    );
  if (options.json) printJson({ moves: [], bytes: 0 });
}

/** Command-specific options that select what to move. */
const PLAN_FLAGS = {
  topic: '--topic',
  replicas: '--replicas',
  replicationFactor: '--replication-factor',
  fromFile: '--from-file',
};

function givenFlags(options: ReassignmentOptions, flags: Readonly<Record<string, string>>): string {
  return Object.entries(options)
    .filter(([name, value]) => name in flags && (Array.isArray(value) ? value.length > 0 : Boolean(value)))
    .map(([name]) => flags[name])
    .join(', ');
}

/**
 * Resubmits the same targets with a new throttle, like `kafka-reassign-partitions --additional`. Replication does not
 * restart.
 */
async function throttleRunning(admin: Admin, ongoing: readonly OngoingReassignment[], throttle: number): Promise<void> {
  const moves = ongoing.map(({ topic, partition, replicas, adding, removing }) => ({
    topic,
    partition,
    replicas: replicas.filter((id) => !adding.includes(id)),
    target: replicas.filter((id) => !removing.includes(id)),
    bytes: undefined,
  }));
  const { brokers } = await admin.describeCluster();
  await startReassignments(admin, { moves, stuck: [] }, { throttle, brokers, onOutcomes: reportFailures });
  printMessage(`the throttle is now ${formatBytes(throttle)}/s`);
}

function printStuckPartitions({ stuck }: RebalancePlan): void {
  const [first] = stuck;
  if (first === undefined) return;
  const partitions = `${formatCounted(stuck.length, 'partition')}, such as ${partitionName(first.topic, first.partition)}`;
  printMessage(`cannot move ${partitions}: every remaining broker already has a replica`);
}

const PLAN_COLUMNS = ['topic', 'partition', 'replicas', 'target', 'bytes'];

export function printPlan({ moves }: RebalancePlan, { json }: { readonly json: boolean }): void {
  const totalBytes = moves.reduce((sum, move) => sum + (bytesToCopy(move) ?? 0), 0);
  const unknown = new Set(moves.filter((move) => bytesToCopy(move) === undefined));
  if (json) {
    const plan = moves.map((move) => {
      const { topic, partition, replicas, target } = move;
      return {
        topic,
        partition,
        replicas,
        target,
        bytes: bytesToCopy(move) ?? 0,
        ...(unknown.has(move) && { isSizeUnknown: true }),
      };
    });
    printJson({ moves: plan, bytes: totalBytes, ...(unknown.size > 0 && { isSizeUnknown: true }) });
  } else if (moves.length > 0) {
    const rows = moves.map((move) => ({
      topic: move.topic,
      partition: move.partition,
      replicas: move.replicas.join(','),
      target: move.target.join(','),
      bytes: unknown.has(move) ? 'unknown' : formatBytes(bytesToCopy(move)!),
    }));
    printRows(rows, { json: false, columns: PLAN_COLUMNS });
  }
  if (moves.length === 0) printMessage('nothing to move');
}

/** Waits for the reassignment, then removes the throttle and elects the preferred leaders. */
async function watchUntilReassigned(
  cluster: Cluster,
  drainedId: BrokerId | undefined,
  only: readonly TopicPartition[] | undefined,
): Promise<void> {
  const admin = new Admin(cluster);
  const cancelled = await watchReassignments(cluster, only);
  await removeThrottle(admin);
  if (cancelled.length > 0) {
    const count = formatCounted(cancelled.length, 'partition');
    const message = `the reassignment of ${count} was cancelled, such as ${cancelled[0]}`;
    const remedy = 'Run the command again to move the remaining replicas.';
    reportError(new SluiceError('REASSIGNMENT_CANCELLED', message, { remedy }));
    return;
  }
  await electPreferredLeaders(admin);
  if (drainedId === undefined) printMessage('all replicas are in place');
  else await checkDrained(cluster, drainedId);
}

/** The response to an election also names the topics that the user may not describe. */
async function electPreferredLeaders(admin: Admin): Promise<void> {
  const failed = (await admin.electLeaders('preferred')).filter((outcome) => !outcome.ok);
  if (failed.length === 0) return;
  const visible = new Set((await admin.listTopics()).map(({ name }) => name));
  for (const { topic, error } of failed) if (visible.has(topic)) printMessage(error.message);
  const hidden = failed.filter(({ topic }) => !visible.has(topic)).length;
  if (hidden > 0)
    printMessage(
      `the preferred leader was not elected for ${formatCounted(hidden, 'partition')} that you may not describe`,
    );
}

async function checkNoneLeftBehind(cluster: Cluster, state: ClusterState, id: BrokerId): Promise<void> {
  const error = whyLeftBehind(state, id);
  if (error !== undefined) reportError(error);
  await checkHiddenReplicas(cluster, id);
}

/** Fails the command if the broker has replicas that this user cannot move. Returns true if it is known to have none. */
async function checkHiddenReplicas(cluster: Cluster, id: BrokerId): Promise<boolean> {
  const count = await countHiddenReplicas(cluster, id);
  if (count === 0) return true;
  const [message, remedy] = [describeHiddenReplicas(id, count), HIDDEN_REPLICAS_REMEDY];
  if (count === undefined) printMessage(`${message}. ${remedy}`);
  else reportError(new SluiceError('BROKER_NOT_DRAINED', message, { remedy }));
  return false;
}

async function checkDrained(cluster: Cluster, id: BrokerId): Promise<void> {
  const state = await readClusterState(new Admin(cluster), { sizes: false });
  const left = state.partitions.filter(({ replicas }) => replicas.includes(id));
  const [first] = left;
  if (first === undefined) {
    if (!(await checkHiddenReplicas(cluster, id))) return;
    printMessage(`broker ${id} has no replicas left: stop it, then run \`sluice cluster unregister ${id}\``);
    const warning = await voterWarning(cluster, id);
    if (warning !== undefined) printWarning(warning);
    return;
  }
  const count = formatCounted(left.length, 'replica');
  const message = `broker ${id} still has ${count}, including one of ${partitionName(first.topic, first.partition)}`;
  const remedy = 'Run the command again: topics may have been created in the meantime.';
  reportError(whyLeftBehind(state, id) ?? new SluiceError('BROKER_NOT_DRAINED', message, { remedy }));
}

async function cancelReassignments(admin: Admin, options: ReassignmentOptions): Promise<void> {
  const { json } = options;
  const unused = givenFlags(options, { throttle: '--throttle', watch: '--watch', ...PLAN_FLAGS });
  if (unused !== '') printMessage(`ignoring ${unused}: --cancel stops all reassignments and removes the throttle`);
  if (!(await approve(options, () => planCancellation(admin), 'never'))) return;
  const outcomes = await cancelAllReassignments(admin);
  if (outcomes.length === 0 && !json) printMessage('no reassignment is in progress');
  else {
    const columns = ['topic', 'partition', 'cancelled'];
    printOutcomes(outcomes, { json, columns }, ({ topic, partition }) => ({ topic, partition, cancelled: true }));
  }
}
