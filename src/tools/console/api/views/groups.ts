/** Routes for listing, describing and deleting groups, and for resetting their offsets. */

import { incompleteResult, readablePartitions } from '../../../../client/admin/availability.ts';
import { fromCoordinator } from '../../../../client/admin/coordinators.ts';
import { hasPartitions } from '../../../../client/admin/describe-groups.ts';
import { allOrThrow } from '../../../../client/admin/outcome.ts';
import {
  checkResettable,
  type OffsetTarget,
  planOffsetReset,
  resettableOffsets,
} from '../../../../client/admin/reset-offsets.ts';
import { fields, flag, listOf as list, text, wholeNumber } from '../../../../client/base/arguments.ts';
import type { Cluster } from '../../../../client/cluster/cluster.ts';
import { recoverWith, SluiceError } from '../../../../common/base/errors.ts';
import { partitionName, type TopicPartition } from '../../../../common/base/units.ts';
import { invalidRequest } from '../../../../server/http/request-error.ts';
import type { JsonText } from '../../../../server/http/responses.ts';
import { checkedBody } from '../../../../server/http/validation.ts';
import { explainStuck, formatRecord } from '../../../inspect/checks/group-checks.ts';
import { reportDeletedOffsets } from '../../../inspect/checks/retention-checks.ts';
import { allGroups, listedGroups } from '../../../inspect/cluster/all-groups.ts';
import { mayCommitsFail } from '../../../inspect/cluster/failing-commits.ts';
import { commitSkip, planSkip } from '../../../inspect/cluster/next-record.ts';
import { findBlockingTransactions } from '../../../inspect/lag/blocking-transactions.ts';
import type { StuckPartition } from '../../../inspect/lag/stuck-groups.ts';
import { planGroupDeletion, planRecordSkip, planReset } from '../../../inspect/plans/groups.ts';
import type { Plan } from '../../../inspect/plans/plan.ts';
import { withPreviewedOffsets } from '../../../inspect/plans/preview.ts';
import { redriveOwnerOf } from '../../../inspect/redrive-groups.ts';
import { listRedriveOwners, readPendingDeadLetters } from '../../../inspect/views/dead-letters.ts';
import { readGroup, readGroupProgress } from '../../../inspect/views/group.ts';
import type {
  BlockedPartition,
  Done,
  GroupDetails,
  GroupPartition,
  GroupSummary,
  OffsetReset,
  ResetOffsetsRequest,
  SkipRecordRequest,
  StuckGroupPartition,
} from '../api-types.ts';
import { previewIn, rejectedOnError } from '../plan-routes.ts';
import type { ApiRequest, Route } from '../route.ts';
import { type GroupState, perSnapshot, totalLag } from '../snapshot/cluster-snapshot.ts';
import { createFindings, problemsOf } from './problems.ts';
import { topicsOf } from './topics.ts';

export const groupRoutes: readonly Route[] = [
  { method: 'GET', path: '/api/groups', handle: listGroups },
  { method: 'GET', path: '/api/groups/:id', handle: describeGroup },
  { method: 'POST', path: '/api/groups/:id/offsets', plan: unlessActive(planOfReset), handle: resetOffsets },
  {
    method: 'POST',
    path: '/api/groups/:id/skip',
    plan: unlessActive(async (request) => planRecordSkip(request.cluster, await skipOf(request))),
    handle: skipRecord,
  },
  {
    method: 'DELETE',
    path: '/api/groups/:id',
    plan: async ({ cluster, params }) => rejectedOnError(await planGroupDeletion(cluster, [params['id']!])),
    handle: deleteGroup,
  },
];

const listOf = perSnapshot(({ groups, stuckGroups }): readonly GroupSummary[] =>
  Array.from(groups?.values() ?? [], (group) =>
    stuckGroups.has(group.id) ? { ...summaryOf(group), isStuck: true } : summaryOf(group),
  ),
);

/**
 * With this many groups, reading members and offsets would delay the first response, so they arrive with the next poll.
 */
const MANY_GROUPS = 1000;

async function listGroups({ snapshots, cluster }: ApiRequest): Promise<JsonText | GroupSummary[]> {
  const listed = snapshots.isCurrent ? [] : await listedGroups(cluster);
  if (listed.length >= MANY_GROUPS) {
    snapshots.prepare();
    return listed.map(({ id, type, state, coordinator }) => {
      return { id, type, state, coordinator, members: null, topics: [], lag: null, lagSeconds: null };
    });
  }
  const snapshot = await snapshots.readComplete();
  // Throws the error that caused the groups to be missing.
  if (snapshot.groups === undefined) await allGroups(cluster);
  return listOf(snapshot);
}

function summaryOf(group: GroupState): GroupSummary {
  const { id, type, state, coordinator, members, partitions } = group;
  const { lag, lagSeconds } = totalLag(partitions);
  const redriveOf = redriveOwnerOf(group);
  // Avoid a spread here: V8 is slow at adding fields after one, and this runs once per group.
  return {
    id,
    type,
    state,
    coordinator,
    members: members?.length ?? null,
    topics: topicsOf(group),
    lag,
    lagSeconds,
    redriveOf,
  };
}

const MAX_READ_TIMES = 100;

async function describeGroup({ params, cluster }: ApiRequest): Promise<GroupDetails> {
  const group = await readGroup(cluster, params['id']!);
  const { id, type, state, coordinator, assignor, members, lastRebalance } = group;
  const [{ stuck, failing = [], stopped = [], ...progress }, deadLetters] = await Promise.all([
    readGroupProgress(cluster, group, { maxTimes: MAX_READ_TIMES }),
    listRedriveOwners(cluster).then((owners) => readPendingDeadLetters(cluster, group, owners)),
  ]);
  const waiting = [...progress.waiting, ...(members.length === 0 ? failing : [])];
  const redriveOf = redriveOwnerOf(group);
  const partitions = progress.partitions.map((each) =>
    redriveOf === undefined ? each : { ...each, lag: undefined, lagSeconds: undefined, deleted: 0 },
  );
  const isBehind = members.length > 0 && partitions.some(({ lag = 0 }) => lag > 0);
  const isBlocked = type !== 'share' && isBehind && (progress.mayCommitsFail ?? (await mayCommitsFail(cluster)));
  const findings = createFindings(cluster);
  reportDeletedOffsets(group, partitions, findings);
  const partitionList = partitions.map((each): GroupPartition => {
    const { topic, partition, current, end, lag, lagSeconds, deleted, member, error } = each;
    return {
      topic,
      partition,
      committed: current?.toString() ?? null,
      endOffset: end?.toString() ?? null,
      lag: lag ?? null,
      lagSeconds: lagSeconds ?? null,
      member: member?.id ?? null,
      ...(error && { unavailable: error.message }),
      ...(deleted > 0 && { deleted }),
    };
  });
  const blockedList = type === 'share' ? [] : await blockedPartitions(cluster, partitionList);
  const stuckList = stuck.map((each) => ({ ...positionOf(each), message: explainStuck(each).message }));
  return {
    id,
    type,
    state,
    coordinator,
    otherProtocol: hasPartitions(group.protocolType) ? null : group.protocolType,
    assignor: assignor === '' ? null : assignor,
    members: members.length,
    topics: [...new Set(partitions.map(({ topic }) => topic))],
    ...totalLag(partitions.map((each) => ({ ...each, isUnknown: each.error !== undefined }))),
    memberList: members.map(({ assignment, ...member }) => ({ ...member, partitions: assignment })),
    partitionList,
    lastRebalance,
    redriveOf,
    ...(findings.all.length > 0 && { problems: problemsOf(findings) }),
    ...(deadLetters.length > 0 && { deadLetters }),
    ...(isBlocked && { mayCommitsFail: true }),
    ...(stuck.length > 0 && { isStuck: true, stuckList }),
    ...(blockedList.length > 0 && { blockedList }),
    ...(stopped.length > 0 && { stoppedList: stopped.map(positionOf) }),
    ...(waiting.length > 0 && {
      waitingList: waiting.map(({ topic, partition, seconds, at }) => ({
        topic,
        partition,
        seconds,
        offset: String(at.offset),
      })),
    }),
  };
}

/** A group that keeps up with a transactional producer always waits for it briefly, which needs no explanation. */
const MIN_BLOCKED_SECONDS = 1;

async function blockedPartitions(cluster: Cluster, partitions: readonly GroupPartition[]): Promise<BlockedPartition[]> {
  const lagging = partitions.flatMap(({ topic, partition, committed, lag, lagSeconds, member }) =>
    lag && member !== null && (lagSeconds ?? Infinity) >= MIN_BLOCKED_SECONDS
      ? { topic, partition, committed: Number(committed), lag }
      : [],
  );
  const found = lagging.length === 0 ? [] : await findBlockingTransactions(cluster, lagging).catch(recoverWith([]));
  return found.map(({ topic, partition, transactionalId = null }) => ({ topic, partition, transactionalId }));
}

function positionOf(stuck: StuckPartition): Omit<StuckGroupPartition, 'message'> {
  const { topic, partition, member, isOnlySuspect, seconds, at, aborted } = stuck;
  const transactionalId = (at.cause === 'transaction' ? at.transactionalId : undefined) ?? null;
  return {
    topic,
    partition,
    seconds,
    offset: String(at.offset),
    cause: at.cause,
    member,
    ...(stuck.failure && { failure: stuck.failure }),
    isOnlySuspect,
    ...(stuck.keepsUpElsewhere && { keepsUpElsewhere: true }),
    ...(at.cause === 'record' && { record: formatRecord(at.record) }),
    transactionalId,
    ...(aborted && { abortedOffset: String(aborted.offset) }),
  };
}

/** The offsets of a group with members cannot be changed. */
function unlessActive(makePlan: (request: ApiRequest) => Promise<Plan>): typeof makePlan {
  return (request) =>
    makePlan(request).catch((error: unknown) => {
      if (!(error instanceof SluiceError) || error.code !== 'NON_EMPTY_GROUP') throw error;
      return rejectedOnError({ action: `change the offsets of group ${request.params['id']}`, errors: [error] });
    });
}

async function skipRecord(request: ApiRequest): Promise<Done> {
  await commitSkip(request.cluster, await skipOf(request));
  return {};
}

async function skipOf({ params, body, cluster }: ApiRequest) {
  const checks = { topic: text, partition: wholeNumber(0), offset: text };
  const { topic, partition, offset } = checkedBody<SkipRecordRequest>(body, checks, {});
  if (!/^\d{1,15}$/.test(offset)) throw invalidRequest('offset must be a non-negative integer');
  const group = params['id']!;
  // Check that the group is empty first, so that no member can commit after the offset has been read.
  await checkResettable(cluster, group);
  return planSkip(cluster, { group, topic, partition, offset: Number(offset) });
}

const SELECTION = fields<ResetOffsetsRequest['topics'][number]>({ topic: text }, { partitions: list(wholeNumber(0)) });

async function resetOffsets(request: ApiRequest): Promise<OffsetReset[]> {
  const { planned, commit, isDryRun } = await resetOf(request, previewIn(request)?.offsets);
  if (!isDryRun) allOrThrow(await commit(planned));
  return planned.map(({ topic, partition, current, next }) => {
    return { topic, partition, from: current?.toString() ?? null, to: next.toString() };
  });
}

async function planOfReset(request: ApiRequest): Promise<Plan> {
  const reset = await resetOf(request, previewIn(request)?.offsets);
  return planReset(request.cluster, reset, reset.planned);
}

async function resetOf({ params, body, cluster }: ApiRequest, previewed?: Plan['offsets']) {
  const checks = { to: text, topics: list(SELECTION), dryRun: flag };
  const { to, topics, dryRun: isDryRun } = checkedBody<ResetOffsetsRequest>(body, checks, {});
  const wanted = parseTarget(to);
  const group = params['id']!;
  const { exists, isShare, committed, commit } = await fromCoordinator(cluster, { kind: 'group', key: group }, () =>
    resettableOffsets(cluster, group),
  );
  const selected = await selectedPartitions(cluster, topics);
  const offsets = previewed && withPreviewedOffsets(selected, previewed);
  const partitions = offsets ?? selected;
  const target: OffsetTarget = offsets ? { to: 'listed', offsets } : wanted;
  const { unavailable } = await readablePartitions(cluster, partitions);
  if (unavailable.length > 0) throw incompleteResult(unavailable);
  const planned = await planOffsetReset(cluster, partitions, { target, committed });
  return { group, exists, isShare, target, planned, commit, isDryRun };
}

function parseTarget(text: string): OffsetTarget {
  if (text === 'earliest' || text === 'latest') return { to: text };
  const [, kind, digits] = /^(time|offset|shift):(-?\d+)$/.exec(text) ?? [];
  const number = Number(digits);
  if (kind !== undefined && Number.isSafeInteger(number)) {
    if (kind === 'shift') return { to: 'shift', count: number };
    if (number >= 0) return kind === 'time' ? { to: 'timestamp', timestamp: number } : { to: 'offset', offset: number };
  }
  throw invalidRequest('to must be earliest, latest, time:MS, offset:N or shift:N');
}

async function selectedPartitions(cluster: Cluster, topics: ResetOffsetsRequest['topics']): Promise<TopicPartition[]> {
  const selected = new Map<string, TopicPartition>();
  for (const { topic, partitions } of topics) {
    const known = (await cluster.topic(topic)).partitions.map(({ partition }) => partition);
    const numbers = partitions ?? known;
    const unknown = numbers.find((number) => !known.includes(number));
    if (unknown !== undefined) throw invalidRequest(`topic ${topic} has no partition ${unknown}`);
    for (const partition of numbers) selected.set(partitionName(topic, partition), { topic, partition });
  }
  if (selected.size === 0) throw invalidRequest('topics must name at least one topic');
  return [...selected.values()];
}

async function deleteGroup({ params, admin }: ApiRequest): Promise<Done> {
  allOrThrow(await admin.deleteGroups([params['id']!]));
  return {};
}
