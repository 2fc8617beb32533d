/** The public queue interface. `job-queue.ts` implements it, and is loaded only by applications that use a queue. */
import type { Instant } from '../../common/base/instant.ts';
import type { Health, HealthOptions } from '../base/health.ts';
import type { Serde } from '../base/serializers.ts';
import type { ProducerOptions } from '../producer/options.ts';
import type { OutgoingRecord, Receipt } from '../typed/producer.ts';
import type { Job } from './job.ts';

/**
 * A job queue, returned by `client.queue()`. You add values of type `Input`, and handlers receive `V`. The types differ
 * if a validation schema transforms values.
 */
export interface Queue<V, R = unknown, Input = V> extends AsyncDisposable {
  readonly name: string;
  /**
   * Returns the same queue with typed job results. Unlike passing type arguments to `client.queue`, this preserves the
   * input and output types inferred from a schema.
   */
  withResult<Result>(): Queue<V, Result, Input>;
  /** Adds a job, and resolves when it is stored. Rejects like a producer's `send`, and with NEEDS_SLUICE. */
  add(value: Input, options?: AddOptions): Promise<AddedJob>;
  /** Adds jobs in batches. If any fail, rejects after all have been attempted. */
  addAll(jobs: Iterable<NewJob<Input>>): Promise<AddedJob[]>;
  /**
   * Starts a worker and resolves when the queue is closed. A job completes when its handler resolves and is retried if
   * the handler throws. Rejects only if the worker cannot continue, for example because it lacks read permission. Pass
   * an object to use a separate handler for each job name.
   */
  process(
    handler: JobHandler<V, R> | Readonly<Record<string, JobHandler<V, R>>>,
    options?: ProcessOptions<V>,
  ): Promise<void>;
  /** Looks up a job. Undefined if it is unknown, or finished and no longer kept. Requires a Sluice broker. */
  get(id: string): Promise<JobInfo<V, R> | undefined>;
  /**
   * Cancels a job. A result of true guarantees that the job will not start; if it is already running, its signal is
   * aborted. Returns false for an unknown or finished job. Can take a second if a worker has just fetched the job.
   * Requires a Sluice broker.
   */
  cancel(id: string): Promise<boolean>;
  /**
   * Reruns a dead job with its attempts reset, or runs a delayed or retrying job immediately. The job keeps its ID.
   * Returns false for any other job. Requires a Sluice broker.
   */
  retry(id: string): Promise<boolean>;
  /** Counts the jobs that `list` would return in each state. Requires a Sluice broker. */
  counts(): Promise<Record<JobStateName, number>>;
  /** One page of the jobs in a state, by partition and offset. Requires a Sluice broker. */
  list(options: ListJobsOptions): Promise<JobPage<V, R>>;
  /**
   * Waits for a job's result. Rejects with JOB_FAILED, JOB_CANCELLED, JOB_NOT_FOUND or RESULT_NOT_KEPT. Requires a
   * Sluice broker.
   */
  result(id: string, options?: ResultOptions): Promise<R>;
  /**
   * Creates a recurring job, replacing any schedule with the same name. The brokers add one job per occurrence, no
   * matter how many applications declare the schedule. Requires a Sluice broker.
   */
  schedule(name: string, when: ScheduleTimes, value: Input, options?: ScheduleOptions): Promise<void>;
  /**
   * Removes a schedule, keeping any jobs it has already added. Returns false if the schedule does not exist. Requires a
   * Sluice broker.
   */
  unschedule(name: string): Promise<boolean>;
  /** Lists the schedules with their next times. Requires a Sluice broker. */
  schedules(): Promise<ScheduleInfo[]>;
  /**
   * Pauses delivery to all workers in the group until you call `resume`. Workers finish the jobs they already hold.
   * Requires a Sluice broker.
   */
  pause(): Promise<void>;
  /** Resumes delivery to the group's workers. Requires a Sluice broker. */
  resume(): Promise<void>;
  /**
   * Returns the health of the workers started by `process` on this object, for a readiness probe. Sends no requests.
   */
  health(options?: HealthOptions): Health;
  /** Stops fetching jobs, waits for running jobs and releases the rest. Do not await this method from a handler. */
  close(options?: QueueCloseOptions): Promise<void>;
}

/** A queue of named jobs. `Jobs` maps each job name to its value type. */
export interface NamedQueue<Jobs, R = unknown>
  extends Omit<Queue<Jobs[keyof Jobs], R>, 'add' | 'addAll' | 'process' | 'schedule' | 'withResult'> {
  /** The same queue, with a type for the results of its jobs. */
  withResult<Result>(): NamedQueue<Jobs, Result>;
  /** Adds a job with this name, and resolves when it is stored. */
  add<Name extends keyof Jobs & string>(
    value: Jobs[Name],
    options: AddOptions & { readonly name: Name },
  ): Promise<AddedJob>;
  /** Adds jobs in batches. If any fail, rejects after all have been attempted. */
  addAll(
    jobs: Iterable<{ [Name in keyof Jobs]: NewJob<Jobs[Name]> & { readonly name: Name } }[keyof Jobs]>,
  ): Promise<AddedJob[]>;
  /** Calls the handler for each job's name until the queue is closed. */
  process(
    handlers: { readonly [Name in keyof Jobs]: JobHandler<Jobs[Name], R> },
    options?: ProcessOptions<Jobs[keyof Jobs]>,
  ): Promise<void>;
  /** Creates a recurring job, named after the schedule unless `options` sets a name. Requires a Sluice broker. */
  schedule<Name extends keyof Jobs & string>(
    name: Name,
    when: ScheduleTimes,
    value: Jobs[Name],
    options?: Omit<ScheduleOptions, 'name'>,
  ): Promise<void>;
  schedule<Name extends keyof Jobs & string>(
    name: string,
    when: ScheduleTimes,
    value: Jobs[Name],
    options: ScheduleOptions & { readonly name: Name },
  ): Promise<void>;
}

/** Processes a job and returns its result. May also return nothing, as in `return job.retry()`. */
// biome-ignore lint/suspicious/noExplicitAny: a handler that is declared without a result fits every queue
export type JobHandler<V, R = any> = (job: Job<V>) => Returned<R> | PromiseLike<Returned<R>>;
// biome-ignore lint/suspicious/noConfusingVoidType: `undefined` would reject the calls that return void
type Returned<R> = R | void;

export interface QueueOptions<V, Input = V> {
  /** The serializer and deserializer for job values. Default `json()`. */
  readonly value?: Serde<V, Input>;
  /** The share group of the workers. Every group gets every job. Default: the name of the queue. */
  readonly groupId?: string;
  /** The maximum number of attempts per job. Default: the group's current setting, initially 5. */
  readonly attempts?: number;
  /**
   * The backoff between attempts. A number sets a fixed delay. Requires a Sluice broker. Default: 1 s, doubling up to a
   * minute.
   */
  readonly backoff?: number | Backoff;
  /**
   * How long before an unresponsive worker's jobs are redelivered to other workers. Default: the group's current
   * setting, initially 30 s.
   */
  readonly lockMs?: number;
  /** With `'key'`, jobs with the same key run one at a time, in order. Requires a Sluice broker. */
  readonly order?: 'none' | 'key';
  /** The topic for failed jobs, or false to discard them. Default: `dlq.` followed by the group name. */
  readonly deadLetterTopic?: string | false;
  /** A rate limit shared by all workers in the group, or false to remove the limit. Requires a Sluice broker. */
  readonly rateLimit?: RateLimit | false;
  /**
   * How long a finished job's ID is kept for deduplication. Requires a Sluice broker. Default: the topic's current
   * setting, initially 0.
   */
  readonly keepIdsMs?: number;
  /**
   * How long a finished job and its result can be looked up. Requires a Sluice broker. Default: the topic's current
   * setting, initially an hour.
   */
  readonly keepFinishedMs?: number;
  /** The partition count used when creating the topic. Default 1. */
  readonly partitions?: number;
  /** The replication factor used when creating the topic. Default: set by the broker. */
  readonly replicationFactor?: number;
  /**
   * Lets workers start on a topic that is not a queue, even though its retention can delete unfinished jobs. Otherwise, `process`
   * rejects with NOT_A_QUEUE if the topic could be converted and the group is new to it. Default false.
   */
  readonly plainTopic?: boolean;
  /** With false, the queue neither creates topics nor reads or changes configs. Default true. */
  readonly setup?: boolean;
  /**
   * Options for the producer that adds jobs. `lingerMs` defaults to 0. For jobs with a custom ID, only the compression,
   * size and timeout options apply.
   */
  readonly producer?: Omit<ProducerOptions, 'transactionalId' | 'transactionTimeoutMs' | 'createTopics'>;
}

/** At most `max` jobs start in any window of `perMs`. */
export interface RateLimit {
  readonly max: number;
  readonly perMs: number;
}

export interface Backoff {
  /** The delay before the first retry. */
  readonly delayMs: number;
  /** The factor by which the delay grows with each retry. Default 2. */
  readonly multiplier?: number;
  /** The maximum delay. Default: a minute or `delayMs`, whichever is longer. */
  readonly maxDelayMs?: number;
}

export interface AddOptions {
  /**
   * A custom ID for deduplication. The job is not added if another with this ID is unfinished or finished within the
   * last `keepIdsMs`. Requires a Sluice broker.
   */
  readonly id?: string;
  /** The job name, which selects the handler. */
  readonly name?: string;
  /** The priority, from 1 (highest) to 10. Default 5. Requires a Sluice broker. */
  readonly priority?: number;
  /** The maximum number of attempts, from 1 to 100. Default: the queue's setting. Requires a Sluice broker. */
  readonly attempts?: number;
  /** The backoff between attempts. Default: the queue's setting. Requires a Sluice broker. */
  readonly backoff?: number | Backoff;
  /** The partitioning key. With `order: 'key'`, jobs that share a key run in order. */
  readonly key?: string;
  readonly headers?: OutgoingRecord<string, unknown>['headers'];
  /** The minimum delay before the job runs. Requires a Sluice broker. */
  readonly delayMs?: number;
  /**
   * The earliest time the job can run, as a `Date`, a `Temporal.Instant` or milliseconds since the epoch. Requires a Sluice
   * broker.
   */
  readonly at?: Date | Instant | number;
}

export interface NewJob<V> extends AddOptions {
  readonly value: V;
}

export interface AddedJob extends Receipt {
  /** The job's custom ID or, if it has none, its partition and offset, such as `0-17`. */
  readonly id: string;
  /** An identifier that is unique across queues, even if a queue is deleted and recreated. */
  readonly uid: string;
  /** Whether the queue already had a job with this ID. If so, the other fields describe the existing job. */
  readonly isDuplicate: boolean;
}

export type JobStateName = 'waiting' | 'delayed' | 'running' | 'retrying' | 'done' | 'dead' | 'cancelled';

/** Details of a job. Timestamps are in milliseconds since the epoch. */
export interface JobInfo<V, R = unknown> {
  readonly id: string;
  readonly topic: string;
  readonly partition: number;
  readonly offset: bigint;
  readonly state: JobStateName;
  /** The number of attempts started. */
  readonly attempts: number;
  readonly priority: number;
  /** This and the fields up to `addedAt` are missing if retention has deleted the record of a finished job. */
  readonly uid?: string;
  readonly name?: string;
  readonly key?: string;
  /** The job's value. Omitted if it cannot be decoded. */
  readonly value?: V;
  readonly addedAt?: number;
  readonly dueAt?: number;
  readonly finishedAt?: number;
  /** Why the last attempt failed. */
  readonly reason?: string;
  /** The last 10 failed attempts, oldest first. `list` returns only the most recent. Omitted if there are none. */
  readonly failures?: readonly FailedAttempt[];
  readonly progress?: unknown;
  readonly result?: R;
}

export interface FailedAttempt {
  readonly attempt: number;
  readonly reason: string;
  /** The stack trace, up to 2000 characters, if the handler threw an error or passed one to `reject`. */
  readonly stack?: string;
}

export interface ListJobsOptions {
  readonly state: JobStateName;
  /** The page size, up to 1000. Default 100. */
  readonly limit?: number;
  /** The cursor returned with the previous page. */
  readonly cursor?: string;
}

export interface JobPage<V, R = unknown> {
  readonly jobs: JobInfo<V, R>[];
  /** The cursor for the next page, or undefined on the last page. */
  readonly cursor: string | undefined;
}

export interface ResultOptions {
  /** After this time the call rejects with REQUEST_TIMED_OUT, and the job continues. Default: no limit. */
  readonly timeoutMs?: number;
  /** Aborting this signal rejects the call with ABORTED. */
  readonly signal?: AbortSignal;
}

/**
 * When a schedule runs. The default time zone is UTC. `everyMs` is aligned to the Unix epoch, so an hourly interval
 * runs on the hour.
 */
export type ScheduleTimes = { readonly cron: string; readonly timeZone?: string } | { readonly everyMs: number };

/** Options for scheduled jobs. `name` defaults to the schedule's name. */
export interface ScheduleOptions extends Pick<AddOptions, 'name' | 'priority' | 'attempts' | 'backoff' | 'headers'> {
  /** Whether to skip an occurrence if the schedule's previous job is unfinished. Default false. */
  readonly skipIfUnfinished?: boolean;
}

export interface ScheduleInfo {
  readonly name: string;
  readonly cron?: string;
  readonly timeZone?: string;
  readonly everyMs?: number;
  readonly skipIfUnfinished?: boolean;
  /** The next run time, in milliseconds since the epoch. */
  readonly nextAt: number;
  /**
   * Set while occurrences are being skipped because the user who declared the schedule lacks Write permission or
   * exceeds a quota.
   */
  readonly problem?: string;
}

export interface ProcessOptions<V> {
  /** How many jobs run at once. Default 1. */
  readonly concurrency?: number;
  /**
   * The maximum number of jobs buffered in the worker, which prefetches only what it can start within 25 ms. Default
   * 1000.
   */
  readonly prefetch?: number;
  /** The timeout for an attempt, after which it fails and its signal is aborted. Default: 30 minutes. */
  readonly timeoutMs?: number;
  /**
   * Called when a handler throws or times out, a value cannot be decoded, or a lock is lost. The worker does not log
   * failures.
   */
  readonly onError?: (error: unknown, job: Job<V>) => unknown;
  /** Stops this worker as `close` does, but leaves the queue open. */
  readonly signal?: AbortSignal;
}

export interface QueueCloseOptions {
  /**
   * How long to wait for running jobs. On timeout, their signals are aborted and they are released to other workers
   * without using up an attempt. `close` then resolves within a second. Default: no separate timeout.
   */
  readonly timeoutMs?: number;
}
