/**
 * Finds, retries and cancels jobs by ID, for the CLI and the console. A leader remembers dead jobs only for a limited
 * time, and not at all for a plain topic. In those cases, the job is reconstructed from its dead-letter record.
 */

import { incompleteResult, readablePartitions } from '../../client/admin/availability.ts';
import { checked } from '../../client/base/arguments.ts';
import { type HeaderDeserializer, lenientString } from '../../client/base/serializers.ts';
import type { Cluster } from '../../client/cluster/cluster.ts';
import { OUTAGE_REMEDY } from '../../client/cluster/silent-brokers.ts';
import { type DeadJob, findDeadLetters } from '../../client/queue/admin/dead-letters.ts';
import { redriveDeadLetters } from '../../client/queue/admin/redrive.ts';
import { cancelJob, checkListOptions, getJob, listJobs, retryJob } from '../../client/queue/job-lookup.ts';
import { shortText } from '../../client/queue/job-record.ts';
import type { JobInfo, ListJobsOptions } from '../../client/queue/queue.ts';
import { QueueLeaders } from '../../client/queue/queue-leaders.ts';
import { SluiceError } from '../../common/base/errors.ts';
import { DEFAULT_PRIORITY, MAX_JOBS_PER_REQUEST } from '../../common/protocol/apis/job-limits.ts';
import { ErrorCode } from '../../common/protocol/error-codes.ts';
import {
  JOB_ID_HEADER,
  JOB_NAME_HEADER,
  JOB_PRIORITY_HEADER,
  jobIdOf,
  positionOf as parsePosition,
} from '../../common/records/job-headers.ts';
import type { RecordHeader } from '../../common/records/reader.ts';
import { jobNotFound, requireQueue } from './jobs.ts';

type JobDeadLetter = DeadJob['letter'];

export interface NamedQueue {
  readonly cluster: Cluster;
  readonly topic: string;
  readonly group: string;
  /** How this user can redrive a dead letter that `retryJobs` rejects. Default: with the CLI. */
  readonly redriveRemedy?: string;
}

export interface StoredJob extends JobInfo<Buffer, unknown> {
  /** The headers may identify the value's schema. */
  readonly headers: readonly RecordHeader[];
  /**
   * Set only for a dead job that its leader no longer tracks under this ID, or whose record the leader no longer has.
   */
  readonly letter?: JobDeadLetter;
  /** The job's ID now refers to another job, so only its position identifies it. */
  readonly isReplaced?: boolean;
}

export interface JobChange {
  readonly id: string;
  /** Why the job was not changed. */
  readonly error?: SluiceError;
  /** True if a retry appended a dead job again, rather than skipping a delay. */
  readonly wasDead?: boolean;
  /** A caveat to show even though the change succeeded. */
  readonly warning?: string;
}

const MAX_CHANGED_JOBS = 100;
const FINISHED_STATES = ['done', 'dead', 'cancelled'] as const;

const NO_DEAD_LETTERS = /^(INVALID_CONFIG|UNKNOWN_TOPIC_OR_PARTITION|GROUP_ID_NOT_FOUND)$|_AUTHORIZATION_FAILED$/;
const WITH_HEADERS: HeaderDeserializer<{ bytes: Buffer; headers: readonly RecordHeader[] }> = {
  deserialize: (bytes) => ({ bytes, headers: [] }),
  deserializeWithHeaders: (bytes, headers) => ({ bytes, headers }),
};
const DESERIALIZERS = { key: lenientString, value: WITH_HEADERS };

export async function listStoredJobs(queue: NamedQueue, options: ListJobsOptions) {
  checkListOptions(options);
  const { jobs, cursor } = await listJobs(await leadersOf(queue), DESERIALIZERS, options);
  return { jobs: jobs.map(toStored), cursor };
}

/**
 * Like `listStoredJobs`, but does not wait for missing replicas. `errors` reports what the page omits and what may
 * still change.
 */
export async function listAvailableJobs(queue: NamedQueue, options: ListJobsOptions) {
  checkListOptions(options);
  const { cluster, topic } = queue;
  const leaders = await leadersOf(queue);
  const partitions = (await leaders.partitions(false)).map((partition) => ({ topic, partition }));
  const { unavailable } = await readablePartitions(cluster, partitions);
  const errors = unavailable.length === 0 ? [] : [incompleteResult(unavailable)];
  const reasons = new Set<string>();
  const { jobs, cursor } = await listJobs(leaders, DESERIALIZERS, options, async (partition, request) => {
    if (unavailable.some((each) => each.partition === partition)) return { jobs: [], offset: -1 };
    const page = await leaders.askUncommitted(partition, request);
    if (page.errorCode !== ErrorCode.NONE) reasons.add(page.errorMessage ?? `partition ${partition} has timed out`);
    return page;
  });
  for (const reason of reasons) {
    const message = `the list may be incomplete, and its job states may not be committed: ${reason}`;
    errors.push(new SluiceError('REQUEST_TIMED_OUT', message, { retriable: true, remedy: OUTAGE_REMEDY }));
  }
  return { jobs: jobs.map(toStored), cursor, errors };
}

/**
 * Looks up jobs by ID, omitting unknown IDs. Because IDs can be reused, `positions` can give the position (such as `0-17`)
 * of the job that each ID refers to. The result is then that job or its latest retry, and never another job with its ID.
 */
export async function findJobs(
  queue: NamedQueue,
  ids: readonly string[],
  positions: readonly string[] = [],
): Promise<Map<string, StoredJob>> {
  checkIds(ids, positions);
  const wantedAt = (id: string): string | undefined => positions[ids.indexOf(id)];
  const [jobs, current] = [new Map<string, StoredJob>(), new Map<string, StoredJob>()];
  let noQueue: SluiceError | undefined;
  try {
    const leaders = await leadersOf(queue);
    for (const id of ids) {
      const job = await readJob(leaders, id);
      if (job !== undefined) current.set(id, job);
      const at = wantedAt(id);
      const isWanted = at === undefined || (job !== undefined && (positionOf(job) === at || isPosition(id)));
      const found = isWanted ? job : await readReplacedJob(leaders, id, at);
      if (found !== undefined) jobs.set(id, job !== undefined && isSameJob(found, job) ? job : found);
    }
  } catch (error) {
    if (!(error instanceof SluiceError && ['NOT_A_QUEUE', 'NEEDS_SLUICE'].includes(error.code))) throw error;
    noQueue = error;
  }
  const needsLetter = (job: StoredJob | undefined) =>
    job === undefined || (job.state === 'dead' && (job.uid === undefined || job.isReplaced === true));
  const letters = await deadLettersOf(
    queue,
    ids.filter((id) => needsLetter(jobs.get(id))),
    ({ jobId, source }) => [undefined, positionOf(source)].includes(wantedAt(jobId)),
  );
  for (const [id, found] of letters) {
    const [dead, known, newest] = [jobOfDeadLetter(found), jobs.get(id), current.get(id)];
    // For the same job, the leader has a more complete attempt history than the dead letter.
    if (known !== undefined && positionOf(known) === positionOf(dead))
      jobs.set(id, { ...dead, attempts: known.attempts, failures: known.failures });
    else jobs.set(id, found.letter.isHandled && newest?.uid !== undefined && isSameJob(dead, newest) ? newest : dead);
  }
  if (noQueue !== undefined && jobs.size === 0) throw noQueue;
  return jobs;
}

/**
 * Finds the outcome of a dead job's retry, even if the ID now refers to another job. Leaders cannot look that up, so this
 * searches one page of each finished state.
 */
export async function findFinishedRetry(queue: NamedQueue, dead: StoredJob): Promise<StoredJob | undefined> {
  const cursor = positionOf(dead);
  const pages = await Promise.all(
    FINISHED_STATES.map((state) => listStoredJobs(queue, { state, cursor, limit: MAX_JOBS_PER_REQUEST })),
  );
  return pages
    .flatMap(({ jobs }) => jobs)
    .filter((job) => job.offset > dead.offset && job.id === dead.id && isSameJob(dead, job))
    .sort((left, right) => Number(right.offset - left.offset))[0];
}

async function readJob(leaders: QueueLeaders, id: string): Promise<StoredJob | undefined> {
  const job = await getJob(leaders, DESERIALIZERS, id);
  return job && toStored(job);
}

async function readReplacedJob(leaders: QueueLeaders, id: string, position: string): Promise<StoredJob | undefined> {
  const job = await readJob(leaders, position);
  // Only the job's record has its ID, and retention may have deleted it.
  return job !== undefined && (job.id === id || job.uid === undefined) ? { ...job, id, isReplaced: true } : undefined;
}

/** A retried job has a new position. It keeps its `uid`, which a dead letter lacks, and names its first position. */
function isSameJob(left: StoredJob, right: StoredJob): boolean {
  const firstPositionOf = ({ partition, offset, headers }: StoredJob): string =>
    jobIdOf(
      partition,
      Number(offset),
      headers.filter(({ key }) => key !== JOB_ID_HEADER),
    );
  return (left.uid !== undefined && left.uid === right.uid) || firstPositionOf(left) === firstPositionOf(right);
}

async function deadLettersOf(
  { cluster, topic, group }: NamedQueue,
  ids: readonly string[],
  isWanted: (deadLetter: JobDeadLetter) => boolean,
): Promise<ReadonlyMap<string, DeadJob>> {
  if (ids.length === 0) return new Map();
  try {
    return await findDeadLetters(cluster, group, {
      ids,
      where: (deadLetter) => deadLetter.source.topic === topic && isWanted(deadLetter),
    });
  } catch (error) {
    // The group may have no dead letters, or the user may lack permission to read them.
    if (error instanceof SluiceError && NO_DEAD_LETTERS.test(error.code)) return new Map();
    throw error;
  }
}

/** Returns the reason that `retryJobs` would not retry the job, if any. */
export function whyNoRetry(queue: NamedQueue, id: string, job: StoredJob | undefined): SluiceError | undefined {
  if (job === undefined) return jobNotFound(id, 'job');
  const remedy =
    queue.redriveRemedy ??
    `To redrive a dead letter with this ID anyway, use sluice queues redrive ${queue.group} --id.`;
  if (job.letter?.isHandled) {
    return new SluiceError('JOB_NOT_FOUND', `job ${id} was already sent again or skipped`, { remedy });
  }
  if (['dead', 'delayed', 'retrying'].includes(job.state)) return undefined;
  return new SluiceError(
    'JOB_NOT_FOUND',
    `job ${id} is ${job.state}, but only dead, delayed or retrying jobs can be retried`,
    {
      remedy: job.finishedAt === undefined ? undefined : remedy,
    },
  );
}

/** Reruns dead jobs and makes delayed or retrying jobs run immediately, in the order of `ids`. */
export async function retryJobs(
  queue: NamedQueue,
  ids: readonly string[],
  positions?: readonly string[],
): Promise<JobChange[]> {
  const { cluster, topic, group } = queue;
  const jobs = await findJobs(queue, ids, positions);
  const retry = async (id: string): Promise<JobChange> => {
    const job = jobs.get(id);
    const error = whyNoRetry(queue, id, job);
    if (error !== undefined) return { id, error };
    if (positionOf(job!) !== (positions?.[ids.indexOf(id)] ?? positionOf(job!))) {
      return { id, error: new SluiceError('JOB_NOT_FOUND', `job ${id} was already sent again`) };
    }
    const wasDead = job!.state === 'dead';
    if (job!.letter !== undefined) {
      const [skipped] = (await redriveDeadLetters(cluster, { group, records: [job!.letter] }, { onlyPending: true }))
        .skipped;
      if (skipped === undefined) return { id, wasDead };
      return { id, error: new SluiceError('INVALID_RECORD', `job ${id} cannot be sent again: ${skipped.reason}`) };
    }
    let warning: string | undefined;
    const onUnmarked = (text: string): void => {
      warning = text;
    };
    const name = job!.isReplaced ? positionOf(job!) : id;
    if (await retryJob(new QueueLeaders(cluster, topic, group), name, onUnmarked)) return { id, wasDead, warning };
    return { id, error: jobNotFound(id, 'dead, delayed or retrying job') };
  };
  const changes: JobChange[] = [];
  for (const id of new Set(ids)) {
    try {
      changes.push(await retry(id));
    } catch (error) {
      // If some jobs were already changed, report them instead of throwing. Skip the rest, which would fail the same
      // way, possibly slowly.
      if (!(error instanceof SluiceError) || changes.every((change) => change.error !== undefined)) throw error;
      return [...changes, ...[...new Set(ids)].slice(changes.length).map((each) => failed(each, error))];
    }
  }
  return changes;
}

/**
 * Cancels the jobs concurrently, because each call may wait up to a second for a worker. Without `positions`, cancels every
 * unfinished job with one of the IDs.
 */
export async function cancelJobs(
  queue: NamedQueue,
  ids: readonly string[],
  positions?: readonly string[],
): Promise<JobChange[]> {
  checkIds(ids);
  const chosen = positions && (await findJobs(queue, ids, positions));
  const leaders = await leadersOf(queue);
  const cancel = async (id: string): Promise<boolean> => {
    const job = chosen?.get(id);
    return chosen === undefined ? cancelJob(leaders, id) : job !== undefined && cancelJob(leaders, positionOf(job));
  };
  const unique = [...new Set(ids)];
  const outcomes = await Promise.allSettled(unique.map(cancel));
  const isAnyCancelled = outcomes.some((outcome) => outcome.status === 'fulfilled' && outcome.value);
  return outcomes.map((outcome, at) => {
    const id = unique[at]!;
    if (outcome.status === 'fulfilled')
      return outcome.value ? { id } : { id, error: jobNotFound(id, 'unfinished job') };
    if (isAnyCancelled && outcome.reason instanceof SluiceError) return failed(id, outcome.reason);
    throw outcome.reason;
  });
}

function positionOf({ partition, offset }: Pick<StoredJob, 'partition' | 'offset'>): string {
  return `${partition}-${offset}`;
}

function isPosition(id: string): boolean {
  return parsePosition(id) !== undefined;
}

function failed(id: string, { code, message, remedy }: SluiceError): JobChange {
  return { id, error: new SluiceError(code, `job ${id}: ${message}`, { remedy }) };
}

function checkIds(ids: readonly string[], positions: readonly string[] = []): void {
  if (!positions.every(isPosition)) throw new SluiceError('INVALID_ARGUMENT', "a job's position must look like 0-17");
  if (positions.length > 0 && positions.length !== ids.length)
    throw new SluiceError('INVALID_ARGUMENT', 'specify one position for each job ID');
  if (ids.length === 0 || ids.length > MAX_CHANGED_JOBS) {
    throw new SluiceError('INVALID_ARGUMENT', `expected 1 to ${MAX_CHANGED_JOBS} job IDs, but got ${ids.length}`);
  }
  for (const id of ids) checked('id', id, shortText);
}

async function leadersOf({ cluster, topic, group }: NamedQueue): Promise<QueueLeaders> {
  await requireQueue(cluster, topic, group);
  return new QueueLeaders(cluster, topic, group);
}

function toStored({ value, ...job }: JobInfo<ReturnType<typeof WITH_HEADERS.deserialize>, unknown>): StoredJob {
  return { ...job, value: value?.bytes, headers: value?.headers ?? [] };
}

function jobOfDeadLetter({ letter, value, headers }: DeadJob): StoredJob {
  const header = (name: string) => headers.findLast(({ key }) => key === name)?.value?.toString();
  const attempts = letter.deliveryCount ?? 0;
  return {
    id: letter.jobId,
    ...letter.source,
    state: 'dead',
    attempts,
    priority: Number(header(JOB_PRIORITY_HEADER)) || DEFAULT_PRIORITY,
    name: header(JOB_NAME_HEADER),
    key: letter.key ?? undefined,
    value: value ?? undefined,
    finishedAt: letter.timestamp,
    reason: letter.reason ?? undefined,
    failures:
      letter.reason === null
        ? undefined
        : [{ attempt: attempts, reason: letter.reason, ...(letter.stack !== null && { stack: letter.stack }) }],
    headers,
    letter,
  };
}
