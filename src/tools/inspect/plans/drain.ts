/** Plans moving all replicas off a broker. */

import { planDrain, type RebalancePlan } from '../../../client/admin/rebalance-plan.ts';
import type { Cluster } from '../../../client/cluster/cluster.ts';
import { Admin } from '../../../client/public/admin/admin.ts';
import { type ClusterState, readClusterState } from '../../../client/public/admin/cluster-state.ts';
import { SluiceError } from '../../../common/base/errors.ts';
import { formatCounted } from '../../../common/base/text/quantities.ts';
import { type BrokerId, partitionName } from '../../../common/base/units.ts';
import { beforeReassignments, enabledBalancer, ongoingBeside, whyUndone } from '../cluster/beside-balancer.ts';
import { hiddenReplicaWarnings } from '../cluster/hidden-replicas.ts';
import { readCordonedBrokers } from '../cluster/replica-sizes.ts';
import { missingAlterPermission } from './cluster-access.ts';
import type { Plan } from './plan.ts';
import { planReassignment, runningReassignments } from './reassignments.ts';

export interface DrainPlan extends Plan, RebalancePlan {
  /** Why the drain must not start. */
  readonly errors: readonly SluiceError[];
}

/** Includes the replicas of internal topics. */
export function drainMoves(state: ClusterState, id: BrokerId): RebalancePlan {
  return planDrain(remainingBrokers(state, id), partitionsOn(state, id));
}

/** Makes the same checks and moves as `sluice cluster drain`. */
export async function planBrokerDrain(cluster: Cluster, id: BrokerId): Promise<DrainPlan> {
  const action = `drain broker ${id}`;
  const rejected = (error: SluiceError): DrainPlan => ({ action, moves: [], stuck: [], errors: [error] });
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
  const error =
    whyUnknown(state, id) ?? whyTooFewBrokers(state, id) ?? (balancer && (await whyUndone(admin, balancer, id)));
  if (error !== undefined) return rejected(error);
  const { moves, stuck } = drainMoves(state, id);
  const plan = await planReassignment(cluster, moves, { isDrain: true });
  const targets = moves.map(({ topic, partition, replicas, target }) => {
    return { topic, partition, replicas: replicas.join(), target: target.join() };
  });
  return {
    ...plan,
    warnings: [...(await hiddenReplicaWarnings(cluster, id)), ...(plan.warnings ?? [])],
    targets,
    // One entry, because a broker can have too many partitions for a digest of each.
    identity: { [`the plan to ${action}`]: [plan.identity, targets] },
    moves,
    stuck,
    errors: [],
  };
}

/** Whether the replication factor allows a drain. Unlike the plan, this needs no sizes and no permission to alter anything. */
export async function checkReplicationFactor(cluster: Cluster, id: BrokerId): Promise<SluiceError | undefined> {
  const earlier = await runningReassignments(cluster);
  const [state, cordonedBrokers] = await Promise.all([
    readClusterState(new Admin(cluster), { sizes: false }),
    readCordonedBrokers(cluster),
  ]);
  const running = [...earlier, ...(await runningReassignments(cluster))];
  return whyTooFewBrokers(beforeReassignments({ ...state, cordonedBrokers }, running), id);
}

export function whyUnknown(state: ClusterState, id: BrokerId): SluiceError | undefined {
  if (state.brokers.some((broker) => broker.id === id) || partitionsOn(state, id).length > 0) return undefined;
  return new SluiceError('BROKER_NOT_AVAILABLE', `there is no broker ${id}`);
}

/** A drain puts every replica of the partitions that it moves on a remaining broker. */
function whyTooFewBrokers(state: ClusterState, id: BrokerId): SluiceError | undefined {
  const remaining = remainingBrokers(state, id).length;
  const stuck = partitionsOn(state, id).filter(({ replicas }) => replicas.length > remaining);
  const example = stuck.find(({ internal }) => !internal) ?? stuck[0];
  if (example === undefined) return undefined;
  const others = stuck.length > 1 ? ` (${formatCounted(stuck.length, 'partition')} cannot move)` : '';
  const brokers = remaining === 0 ? 'no other broker' : `only ${formatCounted(remaining, 'other broker')}`;
  const name = partitionName(example.topic, example.partition);
  return new SluiceError(
    'TOO_FEW_BROKERS',
    `${brokers} can take replicas, and ${name} has a replication factor of ${example.replicas.length}${others}`,
    { remedy: remaining === 0 ? 'Add a broker.' : 'Add a broker, or lower the replication factor.' },
  );
}

function remainingBrokers({ brokers, cordonedBrokers = [] }: ClusterState, drainedId: BrokerId) {
  return brokers.filter(({ id, fenced }) => id !== drainedId && !fenced && !cordonedBrokers.includes(id));
}

function partitionsOn({ partitions }: ClusterState, id: BrokerId) {
  return partitions.filter(({ replicas }) => replicas.includes(id));
}
