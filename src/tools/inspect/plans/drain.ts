/** Plans moving all replicas off a broker. */

import { allOrThrow } from '../../../client/admin/outcome.ts';
import { planDrain, type RebalancePlan } from '../../../client/admin/rebalance-plan.ts';
import type { Cluster } from '../../../client/cluster/cluster.ts';
import { Admin } from '../../../client/public/admin/admin.ts';
import {
  type ClusterPartition,
  type ClusterState,
  readClusterState,
} from '../../../client/public/admin/cluster-state.ts';
import { SluiceError } from '../../../common/base/errors.ts';
import { formatCounted } from '../../../common/base/text/quantities.ts';
import { type BrokerId, partitionName } from '../../../common/base/units.ts';
import { beforeReassignments, enabledBalancer, ongoingBeside, whyUndone } from '../cluster/beside-balancer.ts';
import { cordonOf } from '../cluster/decommission.ts';
import { hiddenReplicaWarnings } from '../cluster/hidden-replicas.ts';
import { missingAlterPermission } from './cluster-access.ts';
import { countedNames } from './name-list.ts';
import type { Plan } from './plan.ts';
import { planReassignment } from './reassignments.ts';
import { rejectionOf } from './rejections.ts';

export interface DrainPlan extends Plan, RebalancePlan {
  /** Why the drain must not start. */
  readonly errors: readonly SluiceError[];
  /** How many replicas stay on the broker, because they have no source to copy from. */
  readonly leftBehind: number;
}

/** Includes the replicas of internal topics. */
export function drainMoves(state: ClusterState, id: BrokerId): RebalancePlan {
  return planDrain(remainingBrokers(state, id), partitionsOn(state, id).movable);
}

/** Makes the same checks and moves as `sluice cluster drain`. With `cordon`, the broker is cordoned first. */
export async function planBrokerDrain(cluster: Cluster, id: BrokerId, { cordon = false } = {}): Promise<DrainPlan> {
  const action = `drain broker ${id}`;
  const rejected = (error: SluiceError): DrainPlan => ({
    action,
    moves: [],
    stuck: [],
    leftBehind: 0,
    errors: [error],
  });
  const denied = await missingAlterPermission(cluster);
  if (denied !== undefined) return rejected(new SluiceError('CLUSTER_AUTHORIZATION_FAILED', denied));
  const admin = new Admin(cluster);
  const balancer = await enabledBalancer(cluster);
  const { all, ofOperators } = await ongoingBeside(cluster, admin, balancer !== undefined);
  if (ofOperators.length > 0) {
    const remedy = 'Wait until it has finished, or cancel it.';
    return rejected(new SluiceError('REASSIGNMENT_IN_PROGRESS', 'another reassignment is in progress', { remedy }));
  }
  const state = beforeReassignments(await readClusterState(admin), [...all, ...(await admin.ongoingReassignments())]);
  const { movable, leaderless } = partitionsOn(state, id);
  const leftBehind = whyLeftBehind(state, id);
  const error =
    whyUnknown(state, id) ??
    whyTooFewBrokers(state, id) ??
    (movable.length === 0 ? leftBehind : undefined) ??
    (balancer && !cordon ? await whyUndone(cluster, balancer, id) : undefined);
  if (error !== undefined) return rejected(error);
  const { moves, stuck } = drainMoves(state, id);
  const plan = await planReassignment(cluster, moves, { isDrain: true });
  const targets = moves.map(({ topic, partition, replicas, target }) => {
    return { topic, partition, replicas: replicas.join(), target: target.join() };
  });
  const cordoned = `Broker ${id} is cordoned first, and gets no new replicas until its cordoned.log.dirs is reset.`;
  const validate = () => admin.alterConfigs([cordonOf(id)], { validateOnly: true }).then(allOrThrow);
  return {
    ...plan,
    consequences: [...(plan.consequences ?? []), ...(cordon ? [cordoned] : [])],
    warnings: [
      ...(leftBehind === undefined ? [] : [`${leftBehind.message}. ${leftBehind.remedy}`]),
      ...(await hiddenReplicaWarnings(cluster, id)),
      ...(plan.warnings ?? []),
    ],
    refusal: plan.refusal ?? (cordon ? await rejectionOf(validate()) : undefined),
    targets,
    // One entry, because a broker can have too many partitions for a digest of each.
    identity: { [`the plan to ${action}`]: [plan.identity, targets] },
    moves,
    stuck,
    leftBehind: leaderless.length,
    errors: [],
  };
}

export function whyUnknown(state: ClusterState, id: BrokerId): SluiceError | undefined {
  const isKnown = state.brokers.some((broker) => broker.id === id);
  if (isKnown || state.partitions.some(({ replicas }) => replicas.includes(id))) return undefined;
  return new SluiceError('BROKER_NOT_AVAILABLE', `there is no broker ${id}`);
}

/** Names the partitions that a drain leaves on the broker. Their reassignment could not finish, and would block others. */
export function whyLeftBehind(state: ClusterState, id: BrokerId): SluiceError | undefined {
  const { leaderless } = partitionsOn(state, id);
  if (leaderless.length === 0) return undefined;
  const down = downBrokers(state, leaderless).filter((each) =>
    leaderless.some(({ replicas }) => replicas.includes(each)),
  );
  const first = down.length === 0 ? 'Run sluice doctor to restore a leader' : `Start ${brokerNames(down)}`;
  const names = leaderless.map(({ topic, partition }) => partitionName(topic, partition));
  const message = `${countedNames(names, 'partition')} cannot leave broker ${id}, because there is no live leader to copy from`;
  return new SluiceError('BROKER_NOT_DRAINED', message, {
    remedy: `${first}, then drain again. Until then, keep the broker's disks, which may have the only copy.`,
  });
}

/** A drain puts every replica of the partitions that it moves on a remaining broker. */
export function whyTooFewBrokers(state: ClusterState, id: BrokerId): SluiceError | undefined {
  const remaining = remainingBrokers(state, id).length;
  const stuck = partitionsOn(state, id).movable.filter(({ replicas }) => replicas.length > remaining);
  const example = stuck.find(({ internal }) => !internal) ?? stuck[0];
  if (example === undefined) return undefined;
  const down = downBrokers(state, stuck).filter((each) => each !== id);
  const cordoned = (state.cordonedBrokers ?? []).filter((each) => each !== id && !down.includes(each));
  const unusable = [
    { ids: down, is: 'down', step: 'start' },
    { ids: cordoned, is: 'cordoned', step: 'reset cordoned.log.dirs on' },
  ].filter(({ ids }) => ids.length > 0);
  const causes = unusable.map(({ ids, is }) => `${brokerNames(ids)} ${ids.length === 1 ? 'is' : 'are'} ${is}`);
  const brokers = remaining === 0 ? 'no other broker' : `only ${formatCounted(remaining, 'other broker')}`;
  const others = stuck.length > 1 ? ` (${formatCounted(stuck.length, 'partition')} cannot move)` : '';
  const name = partitionName(example.topic, example.partition);
  const problem = `${brokers} can take replicas, and ${name} has a replication factor of ${example.replicas.length}${others}`;
  const steps = [...unusable.map(({ ids, step }) => `${step} ${brokerNames(ids)}`), 'add a broker'];
  const remedy = [...steps, ...(remaining === 0 ? [] : ['lower the replication factor'])].join(', or ');
  return new SluiceError('TOO_FEW_BROKERS', causes.length === 0 ? problem : `${causes.join(' and ')}, so ${problem}`, {
    remedy: `${remedy[0]!.toUpperCase()}${remedy.slice(1)}.`,
  });
}

/** Some clusters do not list brokers that are down, so the replicas of `partitions` are searched too. */
function downBrokers({ brokers }: ClusterState, partitions: readonly ClusterPartition[]): BrokerId[] {
  const all = new Set([...brokers.map(({ id }) => id), ...partitions.flatMap(({ replicas }) => replicas)]);
  const up = new Set(brokers.filter(({ fenced }) => !fenced).map(({ id }) => id));
  return [...all.difference(up)].sort((left, right) => left - right);
}

function brokerNames(ids: readonly BrokerId[]): string {
  return `${ids.length === 1 ? 'broker' : 'brokers'} ${ids.join(', ')}`;
}

function remainingBrokers({ brokers, cordonedBrokers = [] }: ClusterState, drainedId: BrokerId) {
  return brokers.filter(({ id, fenced }) => id !== drainedId && !fenced && !cordonedBrokers.includes(id));
}

export function partitionsOn({ partitions }: ClusterState, id: BrokerId) {
  const held = partitions.filter(({ replicas }) => replicas.includes(id));
  return { movable: held.filter(({ leader }) => leader >= 0), leaderless: held.filter(({ leader }) => leader < 0) };
}
