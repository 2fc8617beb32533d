/** Coordinates with the balancer: manual reassignments take precedence, and the balancer must not undo a drain. */

import { balancerReport } from '../../../client/admin/balancer.ts';
import type { Cluster } from '../../../client/cluster/cluster.ts';
import { Admin } from '../../../client/public/admin/admin.ts';
import { availableBrokers, type ClusterState } from '../../../client/public/admin/cluster-state.ts';
import { recoverWith, SluiceError } from '../../../common/base/errors.ts';
import { type BrokerId, partitionName } from '../../../common/base/units.ts';
import type { BalancerReport } from '../../../common/protocol/apis/sluice-query.ts';
import { readCordonedBrokers } from './replica-sizes.ts';

type Reassignment = Awaited<ReturnType<Admin['ongoingReassignments']>>[number];

const EXCLUDED_BROKERS = 'sluice.balancer.excluded.brokers';
const MAX_ATTEMPTS = 3;

/** Returns undefined if the balancer is disabled or this user cannot get its report. */
export async function enabledBalancer(cluster: Cluster): Promise<BalancerReport | undefined> {
  const report = await balancerReport(cluster).catch(recoverWith(undefined));
  return report?.enabled === true ? report : undefined;
}

/**
 * The balancer prefers empty brokers, so it would move replicas back just as the operator removes the drained broker.
 * Returns that error, unless the broker is excluded.
 */
export async function whyUndone(
  cluster: Cluster,
  balancer: BalancerReport,
  id: BrokerId,
): Promise<SluiceError | undefined> {
  const admin = new Admin(cluster);
  if (!availableBrokers(await admin.describeCluster()).includes(id)) return undefined;
  if (balancer.brokers.some(({ broker, state }) => broker === id && state === 'excluded')) return undefined;
  // The report dates from the balancer's last plan, and the options may have changed since.
  if ((await readCordonedBrokers(cluster)).includes(id)) return undefined;
  const resource = { type: 'broker' as const, name: String(balancer.broker), options: [EXCLUDED_BROKERS] };
  const [described] = await admin.describeConfigs([resource]);
  const excluded = (described?.ok === true ? described.entries[0]?.value?.match(/\d+/g) : undefined)?.map(Number) ?? [];
  if (excluded.includes(id)) return undefined;
  const message = `the balancer is on, and would move replicas back to broker ${id}`;
  const remedy = `Exclude it first: sluice config alter broker --set ${EXCLUDED_BROKERS}=${[...excluded, id].join(',')}`;
  return new SluiceError('BROKER_NOT_DRAINED', message, { remedy });
}

/** Returns all reassignments in progress, and the subset that operators started. */
export async function ongoingBeside(cluster: Cluster, admin: Admin, isBalancerOn: boolean) {
  for (let attempt = 1; ; attempt++) {
    const all = await admin.ongoingReassignments();
    const balancer = isBalancerOn && all.length > 0 ? await enabledBalancer(cluster) : undefined;
    const ofOperators = all.filter((each) => balancer === undefined || !isBalancerReassignment(each, balancer));
    // Retry, because a balancer reassignment can start or finish between the two responses.
    if (balancer === undefined || ofOperators.length === 0 || attempt === MAX_ATTEMPTS) return { all, ofOperators };
  }
}

function isBalancerReassignment(
  { topic, partition, adding, removing }: Reassignment,
  { moves }: BalancerReport,
): boolean {
  const move = moves.find((each) => each.running && each.topic === topic && each.partition === partition);
  return move !== undefined && adding.join() === String(move.to) && removing.join() === String(move.from);
}

/**
 * Restores the original replica lists. A partition has an extra replica during a reassignment, which a plan must not
 * mistake for its replication factor.
 */
export function beforeReassignments(state: ClusterState, copies: readonly Reassignment[]): ClusterState {
  const originals = new Map(
    copies.map(({ topic, partition, replicas, adding }) => [
      partitionName(topic, partition),
      replicas.filter((id) => !adding.includes(id)),
    ]),
  );
  const partitions = state.partitions.map((each) => ({
    ...each,
    replicas: originals.get(partitionName(each.topic, each.partition)) ?? each.replicas,
  }));
  return { ...state, partitions };
}
