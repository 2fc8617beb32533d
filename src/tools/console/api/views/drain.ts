/** Draining a broker. */

import { allOrThrow } from '../../../../client/admin/outcome.ts';
import { startReassignments } from '../../../../client/public/admin/reassignment-plan.ts';
import { invalidRequest } from '../../../../server/http/request-error.ts';
import { hiddenReplicaWarnings } from '../../../inspect/cluster/hidden-replicas.ts';
import { checkReplicationFactor, planBrokerDrain } from '../../../inspect/plans/drain.ts';
import { whyOutdated } from '../../../inspect/plans/preview.ts';
import type { DrainCheck, StartedDrain } from '../api-types.ts';
import { previewIn, rejectedOnError } from '../plan-routes.ts';
import type { ApiRequest, Route } from '../route.ts';

export const drainRoutes: readonly Route[] = [
  { method: 'GET', path: '/api/brokers/:id/drain', handle: checkDrain },
  {
    method: 'POST',
    path: '/api/brokers/:id/drain',
    plan: (request) => planBrokerDrain(request.cluster, brokerIn(request)).then(rejectedOnError),
    handle: drain,
  },
];

async function checkDrain(request: ApiRequest): Promise<DrainCheck> {
  const [{ cluster }, id] = [request, brokerIn(request)];
  const [error, [warning = null]] = await Promise.all([
    checkReplicationFactor(cluster, id),
    hiddenReplicaWarnings(cluster, id),
  ]);
  return { obstacle: error === undefined ? null : `${error.message}. ${error.remedy}`, warning };
}

async function drain(request: ApiRequest): Promise<StartedDrain> {
  const plan = await planBrokerDrain(request.cluster, brokerIn(request));
  const preview = previewIn(request);
  // The request does not list the moves, so the very plan that is executed must match the preview.
  const error = plan.errors[0] ?? (preview && whyOutdated(preview, plan, 'Review the new preview.'));
  if (error !== undefined) throw error;
  await startReassignments(request.admin, plan, { throttle: undefined, brokers: [], onOutcomes: allOrThrow });
  return { partitions: plan.moves.length };
}

function brokerIn({ params: { id = '' } }: ApiRequest): number {
  if (!/^\d{1,10}$/.test(id)) throw invalidRequest('a broker ID must be a non-negative integer');
  return Number(id);
}
