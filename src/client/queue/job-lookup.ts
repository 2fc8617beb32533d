/** Finds, lists, counts, cancels and retries the jobs of a queue. */

import { sleep } from '../../common/base/scheduling/waiting.ts';
import { MAX_JOBS_PER_REQUEST, START_WINDOW_MS } from '../../common/protocol/apis/job-limits.ts';
import {
  type DescribedJob,
  JobAction,
  JobState,
  type SluiceJobsResponse,
} from '../../common/protocol/apis/sluice-jobs.ts';
import { jobHeadersOf, positionOf } from '../../common/records/job-headers.ts';
import { type RecordView, viewRecord } from '../../common/records/reader.ts';
import { anObject, checked, checkOptions, must, oneOf } from '../base/arguments.ts';
import { parseJson } from '../base/serializers.ts';
import { withJson } from '../base/with-json.ts';
import { type Deserializers, ReceivedRecord } from '../consumer/delivery/received-record.ts';
import { FetchedBatch } from '../consumer/fetching/fetched-batch.ts';
import { SchemaReads } from '../schemas/schema-reads.ts';
import { between } from '../share/limits.ts';
import { uidOf } from './job.ts';
import type { JobInfo, JobPage, JobStateName, ListJobsOptions } from './queue.ts';
import type { JobsRequest, QueueLeaders } from './queue-leaders.ts';
import { markDeadLetterAsSent } from './retried-dead-letters.ts';

export interface FoundJob extends DescribedJob {
  readonly partition: number;
}

const STATES: readonly JobStateName[] = ['waiting', 'delayed', 'running', 'retrying', 'done', 'dead', 'cancelled'];
const RETRIED_STATES: readonly JobStateName[] = ['delayed', 'retrying', 'dead'];
const DEFAULT_LIMIT = 100;
const LIST_OPTIONS = {
  state: oneOf(...STATES),
  limit: between(1, MAX_JOBS_PER_REQUEST),
  cursor: must('the cursor of a page', (value) => typeof value === 'string' && /^\d{1,9}-\d{1,15}$/.test(value)),
};

export async function getJob<V, R>(
  leaders: QueueLeaders,
  by: Deserializers<string, V>,
  id: string,
): Promise<JobInfo<V, R> | undefined> {
  const job = await findJob(leaders, id, JobAction.get);
  return job && (await describeJobs<V, R>(leaders, by, [job]))[0];
}

/** If several jobs have the ID, returns the unfinished one, or else the one that finished last. */
export async function findJob(leaders: QueueLeaders, id: string, action: JobAction): Promise<FoundJob | undefined> {
  const found: FoundJob[] = [];
  await search(leaders, id, async (partition) => {
    const { jobs } = await leaders.ask(partition, { action, ids: [id] });
    for (const job of jobs) found.push({ ...job, partition });
    return jobs.some((job) => !isFinished(job));
  });
  return found.find((job) => !isFinished(job)) ?? found.sort((left, right) => right.timeMs - left.timeMs)[0];
}

/**
 * Returns the outcome of a job whose ID has since been reused. Undefined if it was evicted or the queue was recreated.
 */
export async function findReplacedJob(
  leaders: QueueLeaders,
  { id, partition, offset }: FoundJob,
): Promise<DescribedJob | undefined> {
  const [job] = (await leaders.ask(partition, { action: JobAction.get, ids: [`${partition}-${offset}`] })).jobs;
  if (job === undefined || !isFinished(job)) return undefined;
  const cursor = batchOf(leaders.topic, { ...job, partition })?.cursor();
  return cursor?.next() && jobHeadersOf(cursor).id === id ? job : undefined;
}

/** Resolves once no worker can start the job. */
export function cancelJob(leaders: QueueLeaders, id: string): Promise<boolean> {
  return search(leaders, id, async (partition) => {
    const { count, waitMs, isRepeated } = await change(leaders, partition, { action: JobAction.cancel, ids: [id] });
    if (count === 0 && !(isRepeated && (await stateIn(leaders, partition, id)) === 'cancelled')) return false;
    const windowMs = isRepeated ? START_WINDOW_MS : Math.min(waitMs, START_WINDOW_MS);
    if (windowMs > 0) await sleep(leaders.cluster.dependencies.clock, windowMs);
    return true;
  });
}

/** If the job's dead letter cannot be marked as redriven, `onUnmarked` is called instead of logging a warning. */
export async function retryJob(
  leaders: QueueLeaders,
  id: string,
  onUnmarked?: (warning: string) => void,
): Promise<boolean> {
  // More than one partition may have had a job with this ID.
  const job = await findJob(leaders, id, JobAction.wait);
  if (job === undefined || !RETRIED_STATES.includes(stateOf(job))) return false;
  const request = { action: JobAction.retry, ids: [id], offset: job.offset };
  const { count, isRepeated } = await change(leaders, job.partition, request);
  if (count === 0 && !isRepeated) return false;
  const { cluster, topic, groupId: group } = leaders;
  const { partition, offset, timeMs: diedMs } = job;
  if (stateOf(job) === 'dead')
    await markDeadLetterAsSent(cluster, { id, topic, group, partition, offset, diedMs }, onUnmarked);
  return true;
}

export async function countJobs(leaders: QueueLeaders): Promise<Record<JobStateName, number>> {
  const asked = (await leaders.partitions(true)).map((each) => leaders.ask(each, { action: JobAction.counts }));
  const responses = await Promise.all(asked);
  const total = (state: JobStateName) => responses.reduce((sum, { counts }) => sum + (counts[JobState[state]] ?? 0), 0);
  return Object.fromEntries(STATES.map((state) => [state, total(state)])) as Record<JobStateName, number>;
}

/** If `isRepeated` is true, an earlier attempt may have applied the change even though its response was lost. */
async function change(leaders: QueueLeaders, partition: number, request: JobsRequest) {
  let attempts = 0;
  const { count, waitMs } = await leaders.retrying({}, async () => {
    const connection = await leaders.connection(partition);
    attempts++;
    return leaders.askOn(connection, partition, request);
  });
  return { count, waitMs, isRepeated: attempts > 1 };
}

async function stateIn(leaders: QueueLeaders, partition: number, id: string): Promise<JobStateName | undefined> {
  const [job] = (await leaders.ask(partition, { action: JobAction.wait, ids: [id] })).jobs;
  return job && stateOf(job);
}

/**
 * Visits the partitions that may have the job. If no visit succeeds, refreshes the metadata and tries any new
 * partitions.
 */
async function search(
  leaders: QueueLeaders,
  id: string,
  visit: (partition: number) => Promise<boolean>,
): Promise<boolean> {
  const only = positionOf(id)?.partition;
  const visitAll = async (partitions: number[]): Promise<boolean> =>
    (await Promise.all(partitions.filter((each) => each === (only ?? each)).map(visit))).includes(true);
  const known = await leaders.partitions(false);
  if (only !== undefined && only < known.length) return visit(only);
  return (await visitAll(known)) || visitAll((await leaders.partitions(true)).slice(known.length));
}

/** Throws a SluiceError INVALID_ARGUMENT or INVALID_OPTION. */
export function checkListOptions(options: ListJobsOptions): void {
  checkOptions(checked('options', options, anObject), LIST_OPTIONS);
  checked('state', options.state, LIST_OPTIONS.state);
}

type ReadPage = (partition: number, request: JobsRequest) => Promise<Pick<SluiceJobsResponse, 'jobs' | 'offset'>>;

export async function listJobs<V, R>(
  leaders: QueueLeaders,
  by: Deserializers<string, V>,
  options: ListJobsOptions,
  readPage: ReadPage = (partition, request) => leaders.ask(partition, request),
): Promise<JobPage<V, R>> {
  const { state, limit = DEFAULT_LIMIT, cursor = '0-0' } = options;
  const count = (await leaders.partitions(true)).length;
  const found: FoundJob[] = [];
  let { partition, offset } = positionOf(cursor)!;
  while (partition < count && found.length < limit) {
    const request = { action: JobAction.list, state: JobState[state], offset, limit: limit - found.length };
    const page = await readPage(partition, request);
    for (const job of page.jobs) found.push({ ...job, partition });
    if (page.offset < 0) partition++;
    offset = Math.max(0, page.offset);
  }
  return {
    jobs: await describeJobs(leaders, by, found),
    cursor: partition < count ? `${partition}-${offset}` : undefined,
  };
}

export function stateOf({ state }: DescribedJob): JobStateName {
  return STATES.find((name) => JobState[name] === state) ?? 'dead';
}

export function isFinished(job: DescribedJob): boolean {
  return ['done', 'dead', 'cancelled'].includes(stateOf(job));
}

/** Returns undefined for invalid JSON, which another client may have sent. */
export function fromJson(bytes: Buffer | null): unknown {
  return bytes === null ? undefined : unlessUnreadable(() => parseJson(bytes));
}

async function describeJobs<V, R>(
  { cluster, topic }: QueueLeaders,
  by: Deserializers<string, V>,
  jobs: readonly FoundJob[],
): Promise<JobInfo<V, R>[]> {
  let onLoaded: (() => void) | undefined;
  const loaded = (): Promise<void> =>
    new Promise((resolve) => {
      onLoaded = resolve;
    });
  const reads = SchemaReads.for(cluster, by, () => onLoaded?.());
  const infos: JobInfo<V, R>[] = [];
  try {
    for (const job of jobs) {
      const batch = batchOf(topic, job);
      // `retrying` enforces the timeout.
      while (batch !== undefined && reads?.isReady(batch) === false) await cluster.retrying(undefined, loaded);
      infos.push(
        withJson({ ...describeState<R>(topic, job), ...(batch && describeRecord(batch, reads?.of(batch) ?? by)) }),
      );
    }
    return infos;
  } finally {
    reads?.close();
  }
}

function describeState<R>(topic: string, job: FoundJob): JobInfo<never, R> {
  const { partition, offset, attempts, priority, timeMs } = job;
  const state = stateOf(job);
  return {
    id: job.id ?? `${partition}-${offset}`,
    topic,
    partition,
    offset: BigInt(offset),
    state,
    attempts,
    priority,
    dueAt: state === 'delayed' || state === 'retrying' ? timeMs : undefined,
    finishedAt: isFinished(job) ? timeMs : undefined,
    reason: job.reason ?? undefined,
    ...(job.failures.length > 0 && {
      failures: job.failures.map(({ stack, ...each }) => (stack === null ? each : { ...each, stack })),
    }),
    progress: fromJson(job.progress),
    result: fromJson(job.result) as R | undefined,
  };
}

function describeRecord<V>(batch: FetchedBatch, by: Deserializers<string, V>): Partial<JobInfo<V, never>> {
  const cursor = batch.cursor();
  if (!cursor.next()) return {};
  const options = jobHeadersOf(cursor);
  const record = new ReceivedRecord(batch, cursor, by);
  return {
    // For the copy of a delayed job, `job.id` is the original position, but `cancel` needs the current one.
    id: options.id ?? `${record.partition}-${options.retried?.firstOffset ?? record.offset}`,
    uid: uidOf(record, options),
    name: options.name,
    key: record.key ?? undefined,
    // A job that died because its value is undecodable must not fail the whole listing.
    value: unlessUnreadable(() => record.value ?? undefined),
    addedAt: record.timestamp,
  };
}

/** Undefined if retention has deleted it. */
export function recordOfJob(topic: string, job: FoundJob): RecordView | undefined {
  const cursor = batchOf(topic, job)?.cursor();
  return cursor?.next() ? viewRecord(cursor) : undefined;
}

function batchOf(topic: string, { partition, record: bytes }: FoundJob): FetchedBatch | undefined {
  if (bytes === null) return undefined;
  const source = {
    topic,
    partition,
    bytes,
    highWatermark: -1,
    aborted: [],
    checkCrcs: false,
    maxUncompressedBytes: undefined,
  };
  return new FetchedBatch(source, 0, bytes.length, { from: 0, before: Infinity });
}

function unlessUnreadable<T>(read: () => T): T | undefined {
  try {
    return read();
  } catch {
    return undefined;
  }
}
