/** `sluice topics alter --replication-factor`: a reassignment of one topic, which may run alongside those of others. */

import type { Cluster } from '../../../../client/cluster/cluster.ts';
import { Admin } from '../../../../client/public/admin/admin.ts';
import {
  availableBrokers,
  type ClusterState,
  readClusterState,
} from '../../../../client/public/admin/cluster-state.ts';
import { startReassignments } from '../../../../client/public/admin/reassignment-plan.ts';
import { SluiceError } from '../../../../common/base/errors.ts';
import type { BrokerId } from '../../../../common/base/units.ts';
import { describeCluster } from '../../../../common/protocol/apis/describe-cluster.ts';
import { dropsReplicas, planReassignment } from '../../../inspect/plans/reassignments.ts';
import type { ClientOptions } from '../../connection/connection-options.ts';
import { openCluster } from '../../connection/open-cluster.ts';
import { confirm, type SafetyOptions } from '../../input/approve.ts';
import { reportFailures } from '../../output/outcomes.ts';
import { planMessage, printMessage } from '../../output/output.ts';
import { cordonMessage } from '../cluster/cordons.ts';
import { printPlan } from '../cluster/run-reassignment.ts';
import { planReplicaChanges } from './replica-changes.ts';

export async function alterReplicationFactor(
  name: string,
  factor: number,
  options: ClientOptions & SafetyOptions & { readonly execute: boolean },
): Promise<void> {
  await using cluster = await openCluster(options, 'sluice-topics');
  const admin = new Admin(cluster);
  await cluster.topic(name);
  if ((await admin.ongoingReassignments()).some(({ topic }) => topic === name)) {
    throw new SluiceError('REASSIGNMENT_IN_PROGRESS', `topic ${name} is already being reassigned`, {
      remedy: 'Run the command again when sluice cluster reassignments no longer lists the topic.',
    });
  }
  const state = await readClusterState(admin);
  const changed = state.partitions.filter(({ topic, replicas }) => topic === name && replicas.length !== factor);
  const isRaised = changed.some(({ replicas }) => replicas.length < factor);
  const unregistered = await unregisteredBrokers(cluster, state);
  for (const id of changed.length > 0 ? downBrokers(state) : []) {
    if (unregistered.includes(id))
      printMessage(`broker ${id} is not registered, so its replicas are removed or replaced`);
    else
      printMessage(
        `broker ${id} is down, so ${isRaised ? 'it keeps its replicas but gets no new ones' : 'its out-of-sync replicas are among the first to be removed'}`,
      );
  }
  if (changed.length > 0)
    for (const id of state.cordonedBrokers ?? []) printMessage(cordonMessage(id, state.partitions));
  const moves = planReplicaChanges(state, name, factor, unregistered);
  const plan = { moves, stuck: [] };
  printPlan(plan, options);
  if (moves.length === 0) return;
  const asking = moves.some(dropsReplicas) ? 'terminal' : 'never';
  await confirm(options, () => planReassignment(cluster, moves), asking, 'warn');
  if (!options.execute) return printMessage(planMessage(options));
  await startReassignments(admin, plan, { throttle: undefined, brokers: state.brokers, onOutcomes: reportFailures });
  if (process.exitCode === undefined)
    printMessage('The reassignment has started. Run sluice cluster reassignments to follow it.');
}

/** Before DescribeCluster version 2, an unlisted broker may only be restarting, so it counts as registered. */
async function unregisteredBrokers(cluster: Cluster, state: ClusterState): Promise<BrokerId[]> {
  const { versions } = await cluster.connection('any');
  if (!versions.serves(describeCluster) || versions.choose(describeCluster) < 2) return [];
  return downBrokers(state).filter((id) => !state.brokers.some((broker) => broker.id === id));
}

/** Some clusters do not list their fenced brokers, which then appear only as replicas. */
function downBrokers(state: ClusterState): BrokerId[] {
  const known = new Set([
    ...state.brokers.map(({ id }) => id),
    ...state.partitions.flatMap(({ replicas }) => replicas),
  ]);
  for (const id of availableBrokers(state)) known.delete(id);
  return [...known].sort((left, right) => left - right);
}
