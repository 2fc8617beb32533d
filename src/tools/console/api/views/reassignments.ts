/** Reassignments: plan, progress, start and cancel. */

import { balancerReport } from '../../../../client/admin/balancer.ts';
import { fromController } from '../../../../client/admin/coordinators.ts';
import { allOrThrow } from '../../../../client/admin/outcome.ts';
import { planRebalance } from '../../../../client/admin/rebalance-plan.ts';
import { either, fields, listOf, oneOf, text, wholeNumber } from '../../../../client/base/arguments.ts';
import type { Admin } from '../../../../client/public/admin/admin.ts';
import { bytesToCopy, removeThrottle } from '../../../../client/public/admin/reassignment-plan.ts';
import { messageOf, recoverWith, SluiceError } from '../../../../common/base/errors.ts';
import { partitionName } from '../../../../common/base/units.ts';
import { invalidRequest } from '../../../../server/http/request-error.ts';
import { checkedBody } from '../../../../server/http/validation.ts';
import { readMinIsr } from '../../../inspect/cluster/min-isr.ts';
import {
  largest,
  logDirectoriesOf,
  readCordonedBrokers,
  replicaSizes,
} from '../../../inspect/cluster/replica-sizes.ts';
import { missingAlterPermission } from '../../../inspect/plans/cluster-access.ts';
import type { Plan } from '../../../inspect/plans/plan.ts';
import { planCancellation, planReassignment, runningReassignments } from '../../../inspect/plans/reassignments.ts';
import { readReassignmentProgress } from '../../../inspect/views/reassignment-progress.ts';
import type { Balancer, Done, PlannedReassignment, Reassignment, ReassignRequest } from '../api-types.ts';
import type { ApiRequest, Route } from '../route.ts';

export const reassignmentRoutes: readonly Route[] = [
  { method: 'GET', path: '/api/reassignments', handle: listReassignments },
  { method: 'POST', path: '/api/reassignments', plan: planReassignments, handle: reassign },
  { method: 'GET', path: '/api/topics/:name/replica-plan', handle: planReplicas },
  { method: 'GET', path: '/api/balancer', handle: describeBalancer },
];

async function describeBalancer({ cluster, query, signal }: ApiRequest): Promise<Balancer | null> {
  return (await balancerReport(cluster, { wantsPreview: query.get('preview') === 'true', signal })) ?? null;
}

async function listReassignments({ admin, cluster }: ApiRequest): Promise<Reassignment[]> {
  const ongoing = await fromController(cluster, (signal) => admin.ongoingReassignments(undefined, { signal }));
  return readReassignmentProgress(cluster, ongoing);
}

const REASSIGNMENT = fields<ReassignRequest['moves'][number]>(
  { topic: text, partition: wholeNumber(0), replicas: either('a list or null', listOf(wholeNumber(0)), oneOf(null)) },
  {},
);

function reassignmentsIn(body: unknown): ReassignRequest['moves'] {
  const { moves } = checkedBody<ReassignRequest>(body, { moves: listOf(REASSIGNMENT) }, {});
  if (moves.length === 0) throw invalidRequest('moves must not be empty');
  return moves;
}

async function planReassignments({ admin, cluster, body }: ApiRequest): Promise<Plan> {
  const wanted = reassignmentsIn(body);
  if (wanted.every(({ replicas }) => replicas === null))
    return { ...(await planCancellation(admin, wanted)), refusal: await missingAlterPermission(cluster) };
  const names = [...new Set(wanted.map(({ topic }) => topic))];
  const [described, directories] = await Promise.all([admin.describeTopics(names), logDirectoriesOf(cluster, names)]);
  const current = new Map(
    allOrThrow(described).flatMap(({ name, partitions }) =>
      partitions.map(({ partition, replicas }) => [partitionName(name, partition), replicas] as const),
    ),
  );
  const sizes = replicaSizes(directories);
  const moves = wanted.map(({ topic, partition, replicas: target }) => {
    const replicas = current.get(partitionName(topic, partition));
    if (replicas === undefined) throw invalidRequest(`there is no partition ${partitionName(topic, partition)}`);
    if (target === null) throw invalidRequest('a plan cannot both start and cancel reassignments');
    return { topic, partition, replicas, target, bytes: largest(sizes(topic, partition, replicas)) };
  });
  return planReassignment(cluster, moves);
}

async function reassign({ admin, body }: ApiRequest): Promise<Done> {
  const moves = reassignmentsIn(body);
  const outcomes = await admin.reassignPartitions(moves);
  // Remove the throttle even if some of the reassignments completed before they could be cancelled.
  if (moves.some(({ replicas }) => replicas === null)) await removeUnusedThrottle(admin);
  allOrThrow(outcomes);
  return {};
}

/** A leftover throttle would slow down replicas that are catching up after a restart. */
async function removeUnusedThrottle(admin: Admin): Promise<void> {
  if ((await admin.ongoingReassignments()).length > 0) return;
  try {
    await removeThrottle(admin);
  } catch (error) {
    if (!(error instanceof SluiceError)) throw error;
    throw new SluiceError(
      error.code,
      `no reassignments are in progress, but the throttle is still set: ${messageOf(error)}`,
      {
        remedy:
          'Remove it with sluice cluster rebalance --cancel, as a user who may alter the configs of brokers and topics.',
      },
    );
  }
}

async function planReplicas({ params, query, admin, cluster }: ApiRequest): Promise<PlannedReassignment[]> {
  const topic = params['name']!;
  const [described, { brokers }, directories, minIsrs, running, cordoned] = await Promise.all([
    admin.describeTopics([topic]),
    admin.describeCluster(),
    logDirectoriesOf(cluster, [topic]),
    readMinIsr(admin, [topic]).catch(recoverWith(undefined)),
    runningReassignments(cluster),
    readCordonedBrokers(cluster),
  ]);
  const minIsr = minIsrs?.get(topic) ?? 1;
  const sizes = replicaSizes(directories);
  // A proposal for a partition that is being moved would replace that move, and often undo it.
  const moving = new Set(running.filter((each) => each.topic === topic).map(({ partition }) => partition));
  const all = allOrThrow(described)[0]!.partitions.filter(({ partition }) => !moving.has(partition));
  // A reassignment to a fenced broker could not complete until that broker returns.
  const chosen = selected(query, 'brokers', brokers, ({ id }) => id).filter(
    ({ id, fenced }) => !fenced && !cordoned.includes(id),
  );
  const count = Number(query.get('replicas'));
  if (!Number.isInteger(count) || count < 1 || count > chosen.length) {
    throw invalidRequest(
      `replicas must be between 1 and the number of selected brokers that are neither fenced nor cordoned (${chosen.length})`,
    );
  }
  const partitions = selected(query, 'partitions', all, ({ partition }) => partition).map(({ partition, replicas }) => {
    return { topic, partition, replicas, bytes: largest(sizes(topic, partition, replicas)) };
  });
  return planRebalance(chosen, partitions, { minReplicas: count, maxReplicas: count }).moves.map((move) => {
    const { partition, replicas, target } = move;
    return {
      partition,
      replicas,
      target,
      bytesToCopy: bytesToCopy(move) ?? null,
      ...(minIsr !== 'derived' && target.length < minIsr && { unmetMinInSync: minIsr }),
    };
  });
}

/** Returns the items selected by a range parameter such as `0-3,7`, or all items if the parameter is absent. */
function selected<T>(
  query: URLSearchParams,
  name: string,
  all: readonly T[],
  numberOf: (each: T) => number,
): readonly T[] {
  const ranges = query
    .get(name)
    ?.split(',')
    .map((part) => {
      const [, first, last = first] = /^ *(\d+)(?:[-–](\d+))?$/.exec(part) ?? [];
      if (first === undefined) throw invalidRequest(`${name} must be numbers such as 0-3,7`);
      return { first: Number(first), last: Number(last) };
    });
  return all.filter(
    (each) => ranges?.some(({ first, last }) => numberOf(each) >= first && numberOf(each) <= last) ?? true,
  );
}
