/** Draining a broker. */

import { allOrThrow } from '../../../../client/admin/outcome.ts';
import { flag } from '../../../../client/base/arguments.ts';
import type { Cluster } from '../../../../client/cluster/cluster.ts';
import { silentBrokers } from '../../../../client/cluster/silent-brokers.ts';
import { Admin } from '../../../../client/public/admin/admin.ts';
import { availableBrokers, readClusterState } from '../../../../client/public/admin/cluster-state.ts';
import { startReassignments } from '../../../../client/public/admin/reassignment-plan.ts';
import { invalidRequest } from '../../../../server/http/request-error.ts';
import { checkedBody } from '../../../../server/http/validation.ts';
import { beforeReassignments } from '../../../inspect/cluster/beside-balancer.ts';
import { cordonOf, mayCordon, voterWarning } from '../../../inspect/cluster/decommission.ts';
import { hiddenReplicaWarnings } from '../../../inspect/cluster/hidden-replicas.ts';
import { readCordonedBrokers } from '../../../inspect/cluster/replica-sizes.ts';
import { partitionsOn, planBrokerDrain, whyLeftBehind, whyTooFewBrokers } from '../../../inspect/plans/drain.ts';
import { whyOutdated } from '../../../inspect/plans/preview.ts';
import { runningReassignments } from '../../../inspect/plans/reassignments.ts';
import type { DrainCheck, DrainRequest, StartedDrain } from '../api-types.ts';
import { previewIn, rejectedOnError } from '../plan-routes.ts';
import type { ApiRequest, Route } from '../route.ts';

export const drainRoutes: readonly Route[] = [
  { method: 'GET', path: '/api/brokers/:id/drain', handle: checkDrain },
  {
    method: 'POST',
    path: '/api/brokers/:id/drain',
    plan: (request) => planBrokerDrain(request.cluster, brokerIn(request), optionsIn(request)).then(rejectedOnError),
    handle: drain,
  },
];

async function checkDrain(request: ApiRequest): Promise<DrainCheck> {
  const [{ cluster }, id] = [request, brokerIn(request)];
  const [{ state, moving }, hidden] = await Promise.all([readState(cluster, id), hiddenReplicaWarnings(cluster, id)]);
  const { movable } = partitionsOn(state, id);
  const [obstacle, leftBehind] = [whyTooFewBrokers(state, id), whyLeftBehind(state, id)].map(
    (error) => error && `${error.message}. ${error.remedy}`,
  );
  const warnings = [...(leftBehind === undefined ? [] : [leftBehind]), ...hidden];
  const isRunning = availableBrokers(state).includes(id);
  const isEmpty = movable.length === 0 && warnings.length === 0;
  return {
    movable: movable.length,
    moving,
    obstacle: obstacle ?? null,
    warnings,
    isRunning,
    canCordon: isRunning && !state.cordonedBrokers?.includes(id) && (await mayCordon(cluster, id)),
    voterWarning: isEmpty ? ((await voterWarning(cluster, id)) ?? null) : null,
  };
}

/** Unlike the plan, this needs no sizes and no permission to alter anything. */
async function readState(cluster: Cluster, id: number) {
  const earlier = await runningReassignments(cluster);
  const [state, cordonedBrokers] = await Promise.all([
    readClusterState(new Admin(cluster), { sizes: false }),
    readCordonedBrokers(cluster),
  ]);
  const [running, silent] = await Promise.all([
    runningReassignments(cluster),
    silentBrokers(cluster, availableBrokers(state)),
  ]);
  // Without a controller, brokers that are down are not fenced.
  const brokers = state.brokers.map((each) => ({ ...each, fenced: each.fenced || silent.has(each.id) }));
  const counts = [earlier, running].map((all) => all.filter(({ removing }) => removing.includes(id)).length);
  return {
    state: beforeReassignments({ ...state, brokers, cordonedBrokers }, [...earlier, ...running]),
    moving: Math.max(...counts),
  };
}

async function drain(request: ApiRequest): Promise<StartedDrain> {
  const [{ cluster, admin }, id, options] = [request, brokerIn(request), optionsIn(request)];
  const plan = await planBrokerDrain(cluster, id, options);
  const preview = previewIn(request);
  // The request does not list the moves, so the very plan that is executed must match the preview.
  const error = plan.errors[0] ?? (preview && whyOutdated(preview, plan, 'Review the new preview.'));
  if (error !== undefined) throw error;
  if (options.cordon) allOrThrow(await admin.alterConfigs([cordonOf(id)]));
  await startReassignments(admin, plan, { throttle: undefined, brokers: [], onOutcomes: allOrThrow });
  return { partitions: plan.moves.length, leftBehind: plan.leftBehind };
}

function optionsIn({ body }: ApiRequest): DrainRequest {
  return checkedBody<DrainRequest>(body, {}, { cordon: flag });
}

function brokerIn({ params: { id = '' } }: ApiRequest): number {
  if (!/^\d{1,10}$/.test(id)) throw invalidRequest('a broker ID must be a non-negative integer');
  return Number(id);
}
