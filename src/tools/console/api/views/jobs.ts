/** The jobs, schedules and settings of a queue. `:id` is the group, and the parameter `topic` defaults to it. */

import { isUtf8 } from 'node:buffer';
import { fields, flag, listOf, text, wholeNumber } from '../../../../client/base/arguments.ts';
import type { JobStateName, ScheduleTimes } from '../../../../client/queue/queue.ts';
import { recoverWith, SluiceError } from '../../../../common/base/errors.ts';
import { stringifyWithBigints } from '../../../../common/base/text/json-number.ts';
import { formatExactDuration } from '../../../../common/base/text/quantities.ts';
import { partitionName } from '../../../../common/base/units.ts';
import { positionOf } from '../../../../common/records/job-headers.ts';
import { checkedBody } from '../../../../server/http/validation.ts';
import {
  cancelJobs,
  findFinishedRetry,
  findJobs,
  type JobChange,
  listStoredJobs,
  type NamedQueue,
  retryJobs,
  type StoredJob,
} from '../../../inspect/job-search.ts';
import {
  checkedValue,
  jobNotFound,
  type QueueAction,
  requireGroup,
  scheduleNotFound,
  shownJob,
  shownSchedule,
  withQueue,
} from '../../../inspect/jobs.ts';
import { planCancel, planRetry } from '../../../inspect/plans/jobs.ts';
import type { Plan } from '../../../inspect/plans/plan.ts';
import { topicIdentity } from '../../../inspect/plans/preview.ts';
import {
  checkQueueGroup,
  planPause,
  planQueueCreation,
  planRateLimit,
  planResume,
} from '../../../inspect/plans/queues.ts';
import { validated } from '../../../inspect/plans/rejections.ts';
import { planSchedule, planUnschedule } from '../../../inspect/plans/schedules.ts';
import type {
  AddJobRequest,
  AddJobResponse,
  ChangeJobsRequest,
  ChangeJobsResponse,
  CreateQueueRequest,
  JobDetails,
  JobList,
  JobStateCounts,
  LimitQueueRequest,
  ListedJob,
  QueueSchedule,
  RateLimit,
  ScheduleRequest,
} from '../api-types.ts';
import { READS_TOPIC } from '../missing-permission.ts';
import { rejectedOnError } from '../plan-routes.ts';
import type { ApiRequest, Route } from '../route.ts';
import { TopicDecoder } from '../schemas/topic-decoder.ts';

export const jobRoutes: readonly Route[] = [
  {
    method: 'POST',
    path: '/api/queues',
    plan: ({ cluster, body }) => planQueueCreation(cluster, ...newQueueOf(body)),
    handle: createQueue,
  },
  {
    method: 'POST',
    path: '/api/queues/:id/pause',
    plan: (request) => planOfGroup(request, planPause),
    handle: (request) => changeGroup(request, (queue) => queue.pause()),
  },
  {
    method: 'POST',
    path: '/api/queues/:id/resume',
    plan: (request) => planOfGroup(request, planResume),
    handle: (request) => changeGroup(request, (queue) => queue.resume()),
  },
  {
    method: 'POST',
    path: '/api/queues/:id/limit',
    plan: (request) => planOfGroup(request, (cluster, group) => planRateLimit(cluster, group, limitOf(request.body))),
    handle: limit,
  },
  { method: 'GET', path: '/api/queues/:id/jobs', needs: READS_TOPIC, handle: listJobs },
  { method: 'POST', path: '/api/queues/:id/jobs', plan: 'only adds', handle: addJob },
  {
    method: 'DELETE',
    path: '/api/queues/:id/jobs/:job',
    plan: (request) => planCancel(queueOf(request), [request.params['job']!]).then(rejectedOnError),
    handle: cancelJob,
  },
  { method: 'GET', path: '/api/queues/:id/counts', needs: READS_TOPIC, handle: countJobs },
  // The job id is a query parameter, because browsers would normalize an id such as `..` in the path.
  { method: 'GET', path: '/api/queues/:id/job', needs: READS_TOPIC, handle: readJob },
  {
    method: 'POST',
    path: '/api/queues/:id/retry',
    plan: (request) => planOfJobs(request, planRetry),
    handle: (request) => changeJobs(request, retryJobs),
  },
  {
    method: 'POST',
    path: '/api/queues/:id/cancel',
    plan: (request) => planOfJobs(request, planCancel),
    handle: (request) => changeJobs(request, cancelJobs),
  },
  { method: 'GET', path: '/api/queues/:id/schedules', needs: READS_TOPIC, handle: listSchedules },
  { method: 'POST', path: '/api/queues/:id/schedules', plan: planOfSchedule, handle: schedule },
  {
    method: 'DELETE',
    path: '/api/queues/:id/schedules',
    plan: (request) => planUnschedule(queueOf(request), scheduleNameOf(request)),
    handle: unschedule,
  },
];

/** The record page shows the full value, and the job page shows the full result. */
const MAX_LISTED_CHARS = 1000;
const MAX_FOUND_CHARS = 65_536;
const MAX_BINARY_BYTES = 4096;
const PAGE_JOBS = 50;
const count = wholeNumber(1);
const RAW_REMEDY = 'If the workers do not expect JSON, select "Raw text, not JSON".';
const REDRIVE_REMEDY =
  'To send a dead letter again anyway, select "Include handled jobs" in the Dead list, and open it.';

function onQueue<T>({ cluster, params, query }: ApiRequest, action: QueueAction<T>): Promise<T> {
  return withQueue(cluster, query.get('topic') ?? params['id']!, params['id'], action);
}

async function planOfGroup(request: ApiRequest, makePlan: typeof planPause): Promise<Plan> {
  const { cluster, topic, group } = queueOf(request);
  const plan = await makePlan(cluster, group);
  const identity = { ...(await topicIdentity(cluster, [topic])), ...plan.identity };
  return validated({ ...plan, identity }, () => changeGroup(request, () => Promise.resolve()));
}

function changeGroup(request: ApiRequest, action: QueueAction<void>): Promise<object> {
  return change(request, async (...queue) => {
    await requireGroup(queueOf(request));
    await action(...queue);
  });
}

function queueOf({ cluster, params, query }: ApiRequest): NamedQueue {
  return { cluster, topic: query.get('topic') ?? params['id']!, group: params['id']!, redriveRemedy: REDRIVE_REMEDY };
}

async function change(request: ApiRequest, action: QueueAction<void>): Promise<object> {
  await onQueue(request, action);
  return {};
}

async function createQueue({ body, admin, cluster }: ApiRequest): Promise<object> {
  const [name, options] = newQueueOf(body);
  await checkQueueGroup(cluster, name);
  await admin.createQueue(name, options);
  return {};
}

function newQueueOf(body: unknown) {
  const { name, ...options } = checkedBody<CreateQueueRequest>(
    body,
    { name: text },
    { partitions: count, attempts: count },
  );
  return [name, options] as const;
}

async function limit(request: ApiRequest): Promise<object> {
  const rateLimit = limitOf(request.body);
  return changeGroup(request, (_, setup) => setup.setRateLimit(rateLimit ?? false));
}

function limitOf(body: unknown): RateLimit | undefined {
  const rateLimit = fields<RateLimit>({ max: count, perMs: count }, {});
  return checkedBody<LimitQueueRequest>(body, {}, { rateLimit }).rateLimit;
}

/**
 * Fails fast if a partition has no leader, because the client would wait until its timeout while the page stays blank.
 * An id such as `0-17` only needs that partition's leader.
 */
async function checkLeaders(request: ApiRequest, id: string | null): Promise<void> {
  const { cluster, topic } = queueOf(request);
  const only = positionOf(id ?? '')?.partition;
  const [found] = (await cluster.retrying(request.signal, () => cluster.fetchMetadata([topic]))).topics;
  const lost = found?.partitions.find(
    (each) => each.leaderId < 0 && each.partitionIndex === (only ?? each.partitionIndex),
  );
  if (lost === undefined) return;
  const message = `Jobs cannot be read while ${partitionName(topic, lost.partitionIndex)} has no leader.`;
  throw new SluiceError('LEADER_NOT_AVAILABLE', message, { retriable: true, remedy: 'The overview shows the cause.' });
}

async function countJobs(request: ApiRequest): Promise<JobStateCounts> {
  await checkLeaders(request, null);
  return onQueue(request, (queue) => queue.counts());
}

async function listJobs(request: ApiRequest): Promise<JobList> {
  const { query } = request;
  const id = query.get('job');
  await checkLeaders(request, id);
  if (id) {
    // This list excludes jobs that only exist as dead-letter records.
    const jobs = [...(await findJobs(queueOf(request), [id])).values()].filter(({ letter }) => letter === undefined);
    return { jobs: await decodedJobs(request, jobs, MAX_FOUND_CHARS), cursor: null };
  }
  const state = (query.get('state') ?? 'waiting') as JobStateName;
  const options = { state, limit: PAGE_JOBS, cursor: query.get('cursor') ?? undefined };
  const { jobs, cursor = null } = await listStoredJobs(queueOf(request), options);
  return { jobs: await decodedJobs(request, jobs, MAX_LISTED_CHARS), cursor };
}

async function readJob(request: ApiRequest): Promise<JobDetails> {
  const id = request.query.get('id') ?? '';
  await checkLeaders(request, id);
  const found = (await findJobs(queueOf(request), [id], request.query.getAll('at'))).get(id);
  if (found === undefined) throw jobNotFound(id, 'job');
  // A plain topic has dead letters too, but its leaders track no jobs.
  const retry =
    found.letter?.isHandled && (await findFinishedRetry(queueOf(request), found).catch(recoverWith(undefined)));
  const job = retry || found;
  const { value, failures = [], letter } = job;
  return {
    ...(await decodedJobs(request, [job], MAX_FOUND_CHARS))[0]!,
    binaryValue: value === undefined || isUtf8(value) ? null : value.toString('base64', 0, MAX_BINARY_BYTES),
    valueBytes: value?.length ?? null,
    failures,
    letter: letter
      ? {
          partition: letter.partition,
          offset: String(letter.offset),
          isHandled: letter.isHandled,
          hasCopy: (letter.content ?? 'copied') === 'copied',
        }
      : null,
  };
}

async function decodedJobs(request: ApiRequest, jobs: readonly StoredJob[], maxChars: number): Promise<ListedJob[]> {
  const { schemas, signal } = request;
  const decoder = await TopicDecoder.open(schemas, { topic: queueOf(request).topic, maxChars, signal });
  const decoded = await decoder.decode(
    jobs.map(({ partition, offset, addedAt: timestamp = -1, value = null, headers }) => {
      return { partition, offset: Number(offset), timestamp, key: null, value, headers };
    }),
  );
  return jobs.map((job, at) => ({ ...listed(job, maxChars), decodedValue: decoded[at]?.value }));
}

function listed(info: StoredJob, maxChars: number): ListedJob {
  const { offset, key, value, progress, result, ...rest } = shownJob(info);
  const cut = (content: string | null) =>
    content !== null && content.length > maxChars ? `${content.slice(0, maxChars)}…` : content;
  const json = (content: unknown) => (content === null ? null : cut(stringifyWithBigints(content)));
  return {
    ...rest,
    offset: String(offset),
    key: cut(key),
    value: cut(value),
    progress: json(progress),
    result: json(result),
  };
}

async function addJob(request: ApiRequest): Promise<AddJobResponse> {
  const optional = { id: text, name: text, priority: count, delayMs: wholeNumber(0), raw: flag };
  const { value, raw, ...options } = checkedBody<AddJobRequest>(request.body, { value: text }, optional);
  const { id, isDuplicate } = await onQueue(request, (queue) =>
    queue.add(checkedValue(value, { raw }, RAW_REMEDY), options),
  );
  return { id, isDuplicate };
}

async function cancelJob(request: ApiRequest): Promise<object> {
  const [change] = await cancelJobs(queueOf(request), [request.params['job']!]);
  if (change!.error !== undefined) throw change!.error;
  return {};
}

async function changeJobs(
  request: ApiRequest,
  apply: (queue: NamedQueue, ids: readonly string[], positions?: readonly string[]) => Promise<JobChange[]>,
): Promise<ChangeJobsResponse> {
  const { ids, positions } = chosenJobsOf(request);
  const changes = await apply(queueOf(request), ids, positions);
  const changed = changes.filter(({ error }) => error === undefined).map(({ id }) => id);
  if (changed.length === 0) throw changes[0]!.error;
  return {
    changed,
    hasRestarted: changes.some(({ wasDead }) => wasDead),
    problems: changes.flatMap(({ error, warning }) => error?.message ?? warning ?? []),
  };
}

async function planOfJobs(request: ApiRequest, makePlan: typeof planRetry): Promise<Plan> {
  const { ids, positions } = chosenJobsOf(request);
  await checkLeaders(request, ids.length === 1 ? ids[0]! : null);
  return rejectedOnError(await makePlan(queueOf(request), ids, positions));
}

function chosenJobsOf({ body }: ApiRequest): ChangeJobsRequest {
  return checkedBody<ChangeJobsRequest>(body, { ids: listOf(text) }, { positions: listOf(text) });
}

async function listSchedules(request: ApiRequest): Promise<QueueSchedule[]> {
  return (await onQueue(request, (queue) => queue.schedules())).map(shownSchedule);
}

async function schedule(request: ApiRequest): Promise<object> {
  const { name, value, ...when } = scheduleOf(request);
  return change(request, (queue) => queue.schedule(name, when as ScheduleTimes, checkedValue(value, {}, '')));
}

function planOfSchedule(request: ApiRequest): Promise<Plan> {
  const { name, value, ...times } = scheduleOf(request);
  const when = times.cron ?? `every ${formatExactDuration(times.everyMs ?? 0)}`;
  const encode = () => checkedValue(value, {}, '');
  return planSchedule(queueOf(request), { name, when, value }, { times: times as ScheduleTimes, encode });
}

function scheduleOf({ body }: ApiRequest): ScheduleRequest {
  return checkedBody<ScheduleRequest>(
    body,
    { name: text, value: text },
    { cron: text, timeZone: text, everyMs: count },
  );
}

function scheduleNameOf({ body }: ApiRequest): string {
  return checkedBody<Pick<ScheduleRequest, 'name'>>(body, { name: text }, {}).name;
}

function unschedule(request: ApiRequest): Promise<object> {
  const name = scheduleNameOf(request);
  return change(request, async (queue) => {
    if (!(await queue.unschedule(name))) throw scheduleNotFound(name);
  });
}
