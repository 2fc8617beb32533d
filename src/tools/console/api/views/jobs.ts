/** The jobs, schedules and settings of a queue. `:id` is the group, and the parameter `topic` defaults to it. */
import { fields, flag, text, wholeNumber } from '../../../../client/arguments.ts';
import type { JobInfo, JobStateName, ScheduleTimes } from '../../../../client/queue/queue.ts';
import { checkedBody } from '../../../../server/http/validation.ts';
import {
  checkedValue,
  jobNotFound,
  type QueueAction,
  scheduleNotFound,
  shownJob,
  shownSchedule,
  withQueue,
} from '../../../../server/inspect/jobs.ts';
import type {
  AddJobRequest,
  AddJobResponse,
  CreateQueueRequest,
  JobList,
  LimitQueueRequest,
  QueueSchedule,
  RateLimit,
  ScheduleRequest,
} from '../api-types.ts';
import type { ApiRequest, Route } from '../route.ts';

export const jobRoutes: readonly Route[] = [
  { method: 'POST', path: '/api/queues', handle: createQueue },
  { method: 'POST', path: '/api/queues/:id/pause', handle: (request) => change(request, (queue) => queue.pause()) },
  { method: 'POST', path: '/api/queues/:id/resume', handle: (request) => change(request, (queue) => queue.resume()) },
  { method: 'POST', path: '/api/queues/:id/limit', handle: limit },
  { method: 'GET', path: '/api/queues/:id/jobs', handle: listJobs },
  { method: 'POST', path: '/api/queues/:id/jobs', handle: addJob },
  { method: 'DELETE', path: '/api/queues/:id/jobs/:job', handle: cancelJob },
  { method: 'GET', path: '/api/queues/:id/schedules', handle: listSchedules },
  { method: 'POST', path: '/api/queues/:id/schedules', handle: schedule },
  { method: 'DELETE', path: '/api/queues/:id/schedules/:name', handle: unschedule },
];

/** The page of the record has the whole value, and the search for an id the whole result. */
const MAX_LISTED_CHARS = 1000;
const MAX_FOUND_CHARS = 65_536;
const PAGE_JOBS = 50;
const count = wholeNumber(1);

function onQueue<T>({ cluster, params, query }: ApiRequest, action: QueueAction<T>): Promise<T> {
  return withQueue(cluster, query.get('topic') ?? params['id']!, params['id'], action);
}

async function change(request: ApiRequest, action: QueueAction<void>): Promise<object> {
  await onQueue(request, action);
  return {};
}

async function createQueue({ body, admin }: ApiRequest): Promise<object> {
  const { name, ...options } = checkedBody<CreateQueueRequest>(
    body,
    { name: text },
    { partitions: count, attempts: count },
  );
  await admin.createQueue(name, options);
  return {};
}

async function limit(request: ApiRequest): Promise<object> {
  const { rateLimit } = checkedBody<LimitQueueRequest>(
    request.body,
    {},
    { rateLimit: fields<RateLimit>({ max: count, perMs: count }, {}) },
  );
  return change(request, (_, setup) => setup.setRateLimit(rateLimit ?? false));
}

function listJobs(request: ApiRequest): Promise<JobList> {
  const { query } = request;
  const id = query.get('job');
  return onQueue(request, async (queue) => {
    if (id) {
      const job = await queue.get(id);
      return { jobs: job === undefined ? [] : [listed(job, MAX_FOUND_CHARS)], cursor: null };
    }
    const state = (query.get('state') ?? 'waiting') as JobStateName;
    const { jobs, cursor = null } = await queue.list({
      state,
      limit: PAGE_JOBS,
      cursor: query.get('cursor') ?? undefined,
    });
    return { jobs: jobs.map((job) => listed(job, MAX_LISTED_CHARS)), cursor };
  });
}

function listed(info: JobInfo<Buffer, unknown>, maxChars: number): JobList['jobs'][number] {
  const { offset, key, value, progress, result, ...rest } = shownJob(info);
  const cut = (content: string | null) =>
    content !== null && content.length > maxChars ? `${content.slice(0, maxChars)}…` : content;
  const json = (content: unknown) => (content === null ? null : cut(JSON.stringify(content)));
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
  const { id, isDuplicate } = await onQueue(request, (queue) => queue.add(checkedValue(value, { raw }), options));
  return { id, isDuplicate };
}

function cancelJob(request: ApiRequest): Promise<object> {
  const id = request.params['job']!;
  return change(request, async (queue) => {
    if (!(await queue.cancel(id))) throw jobNotFound(id, 'unfinished job');
  });
}

async function listSchedules(request: ApiRequest): Promise<QueueSchedule[]> {
  return (await onQueue(request, (queue) => queue.schedules())).map(shownSchedule);
}

async function schedule(request: ApiRequest): Promise<object> {
  const optional = { cron: text, timeZone: text, everyMs: count };
  const { name, value, ...when } = checkedBody<ScheduleRequest>(request.body, { name: text, value: text }, optional);
  return change(request, (queue) => queue.schedule(name, when as ScheduleTimes, checkedValue(value, {})));
}

function unschedule(request: ApiRequest): Promise<object> {
  const name = request.params['name']!;
  return change(request, async (queue) => {
    if (!(await queue.unschedule(name))) throw scheduleNotFound(name);
  });
}
