/** The interface of a queue. `job-queue.ts` implements it, and is loaded only by programs that use a queue. */
import type { ProducerOptions } from '../producer/options.ts';
import type { OutgoingRecord, Receipt } from '../public/client-producer.ts';
import type { Serde } from '../public/serializers.ts';
import type { Job } from './job.ts';

export interface Queue<V> extends AsyncDisposable {
  readonly name: string;
  /** Resolves when the job is stored. Rejects like a producer's `send`, and with NEEDS_SLUICE. */
  add(value: V, options?: AddOptions): Promise<AddedJob>;
  /** Adds many jobs in few requests. If some fail, it rejects after all have been tried. */
  addAll(jobs: Iterable<NewJob<V>>): Promise<AddedJob[]>;
  /**
   * Calls `handler` for jobs until the queue is closed, and then resolves. A job is done when the handler resolves, and is
   * tried again if it throws. Rejects only if the worker cannot continue, for example without the right to read.
   */
  process(handler: JobHandler<V>, options?: ProcessOptions<V>): Promise<void>;
  /** Takes no more jobs, waits for the running ones, and gives the others back. A handler must not wait for it. */
  close(options?: QueueCloseOptions): Promise<void>;
}

export type JobHandler<V> = (job: Job<V>) => unknown;

export interface QueueOptions<V> {
  /** Default `json()`. */
  readonly value?: Serde<V>;
  /** The share group of the workers. Every group gets every job. Default: the name of the queue. */
  readonly groupId?: string;
  /** How often a job is tried. Default: what the group has, at first 5. */
  readonly attempts?: number;
  /** The pauses between attempts; a number is a fixed pause. Needs Sluice. Default: 1 s, doubling up to a minute. */
  readonly backoff?: number | Backoff;
  /** After this time, the jobs of a worker that has stopped responding go to others. Default: what the group has, at first 30 s. */
  readonly lockMs?: number;
  /** With `'key'`, jobs with the same key run one after the other. Needs Sluice. */
  readonly order?: 'none' | 'key';
  /** Where failed jobs go; false drops them. Default: `dlq.` and the name of the group. */
  readonly deadLetterTopic?: string | false;
  /** For all workers of the group together; false removes it. Needs Sluice. */
  readonly rateLimit?: RateLimit | false;
  /** How long the id of a finished job still prevents a duplicate. Needs Sluice. Default: what the topic has, at first 0. */
  readonly keepIdsMs?: number;
  /** How long a finished job and its result can be looked up. Needs Sluice. Default: what the topic has, at first an hour. */
  readonly keepFinishedMs?: number;
  /** Of a new topic. Default 1. */
  readonly partitions?: number;
  /** Of a new topic. Default: set by the broker. */
  readonly replicationFactor?: number;
  /** With false, the queue neither creates topics nor reads or changes configs. Default true. */
  readonly setup?: boolean;
  /** For the producer that adds jobs. Its `lingerMs` is 0 by default. */
  readonly producer?: Omit<ProducerOptions, 'transactionalId' | 'transactionTimeoutMs' | 'createTopics'>;
}

/** At most `max` jobs start within `perMs`. */
export interface RateLimit {
  readonly max: number;
  readonly perMs: number;
}

export interface Backoff {
  /** The first pause. */
  readonly delayMs: number;
  /** Default 2. */
  readonly multiplier?: number;
  /** Default: a minute, or `delayMs` if that is longer. */
  readonly maxDelayMs?: number;
}

export interface AddOptions {
  /** Chooses the partition, and the jobs that keep their order with `order: 'key'`. */
  readonly key?: string;
  readonly headers?: OutgoingRecord<string, unknown>['headers'];
  /** The job runs no earlier than after this time. Needs Sluice. */
  readonly delayMs?: number;
  /** The job runs no earlier than at this time: a date, or milliseconds since the epoch. Needs Sluice. */
  readonly at?: Date | number;
}

export interface NewJob<V> extends AddOptions {
  readonly value: V;
}

export interface AddedJob extends Receipt {
  /** Partition and offset, such as `0-17`. */
  readonly id: string;
}

export interface ProcessOptions<V> {
  /** How many jobs run at once. Default 1. */
  readonly concurrency?: number;
  /** The most jobs that wait in the worker. It takes only as many as it can start within 25 ms. Default 1000. */
  readonly prefetch?: number;
  /** After this time an attempt has failed, and its signal fires. Default: 30 minutes. */
  readonly timeoutMs?: number;
  /** Called when a handler throws or times out, a value cannot be decoded, or a lock is lost. */
  readonly onError?: (error: unknown, job: Job<V>) => unknown;
  /** Stops this worker as `close` does, but leaves the queue open. */
  readonly signal?: AbortSignal;
}

export interface QueueCloseOptions {
  /** After this time, the signals of running jobs fire and other workers get the jobs. Default: no limit of its own. */
  readonly timeoutMs?: number;
}
