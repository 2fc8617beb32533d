/** Plans for reassigning replicas between brokers and moving them between a broker's log directories. */

import { balancerReport } from '../../../client/admin/balancer.ts';
import { fromController } from '../../../client/admin/coordinators.ts';
import { type OngoingReassignment, ongoingReassignments } from '../../../client/admin/reassignments.ts';
import type { PlannedReassignment } from '../../../client/admin/rebalance-plan.ts';
import type { Cluster } from '../../../client/cluster/cluster.ts';
import { Admin } from '../../../client/public/admin/admin.ts';
import { bytesToCopy, newReplicas } from '../../../client/public/admin/reassignment-plan.ts';
import { recoverWith } from '../../../common/base/errors.ts';
import { formatBytes, formatCounted } from '../../../common/base/text/quantities.ts';
import { partitionName, type TopicPartition } from '../../../common/base/units.ts';
import { readMinIsr } from '../cluster/min-isr.ts';
import { readCordonedBrokers } from '../cluster/replica-sizes.ts';
import { type ReassignmentProgress, readReassignmentProgress } from '../views/reassignment-progress.ts';
import { missingAlterPermission } from './cluster-access.ts';
import { countedNames } from './name-list.ts';
import type { Plan } from './plan.ts';

const BALANCER_WARNING =
  'The balancer is on and may move replicas back. To prevent that, list the topics in sluice.balancer.excluded.topics.';

/**
 * A drain gets no balancer warning: it requires a broker that the balancer excludes, so the balancer cannot undo it.
 */
export async function planReassignment(
  cluster: Cluster,
  wanted: readonly PlannedReassignment[],
  { isDrain = false } = {},
): Promise<Plan> {
  const { moves, running, identity } = await currentStateOf(cluster, wanted);
  const reduced = moves.filter(dropsReplicas);
  const lost = reduced.reduce((sum, { replicas, target }) => sum + replicas.length - target.length, 0);
  const steps = [
    moves.length > reduced.length && `reassign ${formatCounted(moves.length - reduced.length, 'partition')}`,
    lost > 0 && `remove ${formatCounted(lost, 'replica')} of ${formatCounted(reduced.length, 'partition')}`,
  ];
  const bytes = moves.reduce((sum, move) => sum + bytesLeft(move, running.get(nameOf(move))), 0);
  const amount = Number.isNaN(bytes) ? 'an unknown amount of data' : formatBytes(bytes);
  const balancer = isDrain ? undefined : await balancerReport(cluster).catch(recoverWith(undefined));
  return {
    action: steps.filter(Boolean).join(', and '),
    consequences: [bytes === 0 ? 'No data is copied.' : `The brokers copy ${amount}.`],
    warnings: [
      ...replacedWarnings([...running.values()]),
      ...(balancer?.enabled === true ? [BALANCER_WARNING] : []),
      ...(await stuckWarnings(cluster, moves).catch(recoverWith([]))),
      ...dropWarnings(reduced),
      ...(await minIsrWarnings(cluster, moves)),
    ],
    refusal: await whyInvalid(cluster, moves, running).catch(recoverWith(undefined)),
    identity,
  };
}

/** During a reassignment, the metadata also lists the new replicas, which do not have the data yet. */
async function currentStateOf(cluster: Cluster, wanted: readonly PlannedReassignment[]) {
  const [topics, ongoing] = await Promise.all([new Admin(cluster).listTopics(), runningReassignments(cluster)]);
  const names = new Set(wanted.map(nameOf));
  const replaced = await readReassignmentProgress(
    cluster,
    ongoing.filter((each) => names.has(nameOf(each))),
  );
  const running = new Map(replaced.map((each) => [nameOf(each), each]));
  const byName = new Map(topics.map((topic) => [topic.name, topic]));
  const identity: Record<string, unknown> = {};
  const moves = wanted.map((move) => {
    const topic = byName.get(move.topic);
    const { replicas, adding = [] } = { ...move, ...topic?.partitions[move.partition], ...running.get(nameOf(move)) };
    identity[`partition ${nameOf(move)}`] = [topic?.id, replicas, adding];
    return { ...move, replicas: replicas.filter((id) => !adding.includes(id)) };
  });
  return { moves, running, identity };
}

/** Empty if the controller is unavailable, or the user may not describe the cluster. */
export function runningReassignments(cluster: Cluster): Promise<OngoingReassignment[]> {
  const list = (signal: AbortSignal) => ongoingReassignments(cluster, undefined, { signal });
  return fromController(cluster, list).catch(recoverWith([]));
}

/** NaN if unknown. A replica that the running reassignment adds keeps what it has copied. */
function bytesLeft(move: PlannedReassignment, running: ReassignmentProgress | undefined): number {
  const copied = running?.adding.every((id) => move.target.includes(id)) ? (running.copiedBytes ?? 0) : 0;
  return Math.max(0, (bytesToCopy(move) ?? Number.NaN) - copied);
}

function replacedWarnings(running: readonly ReassignmentProgress[]): string[] {
  if (running.length === 0) return [];
  const moves = running.map(({ topic, partition, replicas, removing, remainingBytes }) => {
    const target = replicas.filter((id) => !removing.includes(id)).join();
    const left = remainingBytes === null ? 'an unknown amount' : formatBytes(remainingBytes);
    return `${partitionName(topic, partition)} to ${target} with ${left} left to copy`;
  });
  return [`This replaces ${countedNames(moves, 'running reassignment')}.`];
}

function nameOf({ topic, partition }: TopicPartition): string {
  return partitionName(topic, partition);
}

/** AlterPartitionReassignments has no `validateOnly`. */
async function whyInvalid(
  cluster: Cluster,
  moves: readonly PlannedReassignment[],
  running: ReadonlyMap<string, OngoingReassignment>,
): Promise<string | undefined> {
  const cordoned = moves.some((move) => newReplicas(move).length > 0) ? await readCordonedBrokers(cluster) : [];
  const known = new Set((await new Admin(cluster).describeCluster()).brokers.map(({ id }) => id));
  for (const { topic, partition, replicas, target } of moves) {
    const name = partitionName(topic, partition);
    if (target.length === 0) return `${name} needs at least one replica`;
    if (new Set(target).size < target.length) return `the replicas of ${name} list the same broker twice`;
    const unknown = target.find((id) => !known.has(id) && !replicas.includes(id));
    if (unknown !== undefined) return `there is no broker ${unknown}`;
    const existing = running.get(name)?.replicas ?? replicas;
    const closed = target.find((id) => cordoned.includes(id) && !existing.includes(id));
    if (closed !== undefined) return `broker ${closed} is cordoned, so it takes no new replicas`;
  }
  return missingAlterPermission(cluster);
}

async function stuckWarnings(cluster: Cluster, moves: readonly PlannedReassignment[]): Promise<string[]> {
  const added = new Set(moves.flatMap(newReplicas));
  return (await new Admin(cluster).describeCluster()).brokers
    .filter(({ id, fenced }) => fenced && added.has(id))
    .map(({ id }) => `Broker ${id} is down, so moves to it are stuck until it returns.`);
}

export function dropsReplicas({ replicas, target }: PlannedReassignment): boolean {
  return target.length < replicas.length;
}

function dropWarnings(reduced: readonly PlannedReassignment[]): string[] {
  return [...new Set(reduced.map(({ target }) => target.length))].map((left) => {
    const partitions = formatCounted(reduced.filter(({ target }) => target.length === left).length, 'partition');
    const risk = left === 1 ? ' If that disk fails, the records are lost.' : '';
    return `${partitions} will have only ${formatCounted(left, 'replica')}, even when all brokers are running.${risk}`;
  });
}

async function minIsrWarnings(cluster: Cluster, moves: readonly PlannedReassignment[]): Promise<string[]> {
  const resized = moves.filter(({ replicas, target }) => target.length !== replicas.length);
  if (resized.length === 0) return [];
  const warnings: string[] = [];
  const topics = [...new Set(resized.map(({ topic }) => topic))];
  for (const [name, minIsr] of await readMinIsr(new Admin(cluster), topics).catch(recoverWith([]))) {
    // The derived minimum follows the new replica count.
    if (minIsr === 'derived') continue;
    const ofTopic = resized.filter(({ topic }) => topic === name);
    const below = ofTopic.filter((move) => dropsReplicas(move) && move.target.length < minIsr).length;
    const equal = ofTopic.filter(({ target }) => target.length === minIsr).length;
    if (below > 0) {
      warnings.push(
        `${formatCounted(below, 'partition')} of ${name} will have fewer than min.insync.replicas=${minIsr}, so acknowledged records have fewer copies than the topic requires.`,
      );
    }
    if (equal > 0 && minIsr > 1) {
      warnings.push(
        `${formatCounted(equal, 'partition')} of ${name} will have no more replicas than min.insync.replicas=${minIsr}, so restarting any of their brokers stops writes with acks=all.`,
      );
    }
  }
  return warnings;
}

/** Cancels all reassignments in progress unless `only` is given. */
export async function planCancellation(admin: Admin, only?: readonly TopicPartition[]): Promise<Plan> {
  const selected = only && new Set(only.map(({ topic, partition }) => partitionName(topic, partition)));
  const ongoing = await admin.ongoingReassignments();
  const cancelled = ongoing.filter((each) => selected?.has(nameOf(each)) ?? true);
  const targets = cancelled.map(({ topic, partition }) => ({ topic, partition }));
  return {
    action: `cancel these reassignments${targets.length === ongoing.length ? ', and remove the throttle' : ''}`,
    targets,
    consequences: ['The new replicas are deleted along with the data copied so far. The original replicas are kept.'],
    identity: Object.fromEntries(
      cancelled.map((each) => [`the reassignment of ${nameOf(each)}`, [each.adding, each.removing]]),
    ),
  };
}

export function planDirectoryMoves(moves: readonly { readonly path: string }[]): Plan {
  const paths = [...new Set(moves.map(({ path }) => path))];
  return { action: `move ${formatCounted(moves.length, 'replica')} to ${paths.join(', ')}` };
}
