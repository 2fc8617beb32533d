/** A queue: a producer for its jobs, its workers, and the setup that both wait for. */
import { SluiceError } from '../../base/errors.ts';
import { onAbort } from '../../base/waiting.ts';
import { DELIVER_AT_HEADER } from '../../records/delivery-time.ts';
import { unlessAborted } from '../abort.ts';
import {
  anObject,
  atLeast,
  callback,
  checked,
  checkOptions,
  fields,
  iterable,
  must,
  optional,
  text,
} from '../arguments.ts';
import type { Cluster } from '../cluster.ts';
import { invalidOption } from '../errors.ts';
import { ClientProducer, type OutgoingRecord, type Receipt } from '../public/client-producer.ts';
import { json, type Serde, string } from '../public/serializers.ts';
import type {
  AddedJob,
  AddOptions,
  JobHandler,
  NewJob,
  ProcessOptions,
  QueueCloseOptions,
  QueueOptions,
} from './queue.ts';
import { checkProcessOptions, checkQueueOptions } from './queue-options.ts';
import { QueueSetup } from './queue-setup.ts';
import { Worker } from './worker.ts';

const closeOptions = optional(fields<QueueCloseOptions>({}, { timeoutMs: atLeast(0) }));
const aValue = must('a value', (value) => value !== undefined && value !== null);
const ADD_OPTIONS = {
  key: text,
  headers: must(
    'an object or a list',
    (value) => typeof value === 'object' && value !== null && !(value instanceof Map),
  ),
  delayMs: must('a finite number', Number.isFinite),
  at: must('a date, or milliseconds since the epoch', (value) =>
    Number.isFinite(value instanceof Date ? +value : value),
  ),
};

export class JobQueue<V> {
  readonly #cluster: Cluster;
  readonly #name: string;
  readonly #options: QueueOptions<V>;
  readonly #serde: Serde<V>;
  readonly #setup: QueueSetup;
  readonly #producer: ClientProducer<string, V>;
  readonly #workers = new Set<Worker<V>>();
  readonly #stopping = new AbortController();
  /** The calls of `add` that wait for the setup, in their order. Undefined if there are none. */
  #preparing: Promise<unknown> | undefined;
  #hasTopic = false;
  #hasDelays = false;
  #nextPartition: number;
  #isClosed = false;

  /** Throws a SluiceError INVALID_OPTION. */
  constructor(cluster: Cluster, name: string, options: QueueOptions<V>) {
    checkQueueOptions(options);
    this.#cluster = cluster;
    this.#name = name;
    this.#options = options;
    this.#serde = options.value ?? json();
    this.#setup = new QueueSetup(cluster, name, options, cluster.closing);
    const producing = { lingerMs: 0, ...options.producer, createTopics: false, key: string, value: this.#serde };
    this.#producer = new ClientProducer(cluster, producing, () => undefined);
    // Programs that add one job each must not all choose the same partition.
    this.#nextPartition = Math.floor(cluster.dependencies.random.fraction() * 2 ** 20);
  }

  async add(value: V, options?: AddOptions): Promise<AddedJob> {
    const record = this.#toRecord(value, options);
    return toAddedJob(
      await this.#whenPrepared(delayOptionOf(options), () => this.#producer.send(this.#placed(record))),
    );
  }

  async addAll(jobs: Iterable<NewJob<V>>): Promise<AddedJob[]> {
    let delayOption: string | undefined;
    const records = Array.from(checked('jobs', jobs, iterable), (job, index) => {
      const { value, ...options } = checked(`jobs[${index}]`, job, anObject, 'Pass each job as { value }.');
      delayOption ??= delayOptionOf(options);
      return this.#toRecord(value, options);
    });
    const send = (): Promise<Receipt[]> => this.#producer.sendAll(records.map((record) => this.#placed(record)));
    return (await this.#whenPrepared(delayOption, send)).map(toAddedJob);
  }

  /** Calls `send` in the order of the calls, even if an earlier one needs more setup than a later one. */
  #whenPrepared<T>(delayOption: string | undefined, send: () => Promise<T>): Promise<T> {
    if (this.#isClosed) throw this.#closedError();
    const isPrepared = this.#hasTopic && (delayOption === undefined || this.#hasDelays);
    if (isPrepared && this.#preparing === undefined) return send();
    const prepared = Promise.all([this.#setup.topic(), delayOption && this.#setup.delays(delayOption)]);
    const turn = Promise.allSettled([prepared, this.#preparing]).then(async () => {
      await prepared;
      this.#hasTopic = true;
      this.#hasDelays ||= delayOption !== undefined;
      return { sent: send() };
    });
    const leave = (): void => {
      if (this.#preparing === preparing) this.#preparing = undefined;
    };
    const preparing = turn.then(leave, leave);
    this.#preparing = preparing;
    return turn.then(({ sent }) => sent);
  }

  #toRecord(value: V, options: AddOptions | undefined): OutgoingRecord<string, V> {
    const topic = this.#name;
    checked('value', value, aValue);
    if (options === undefined) return { topic, value };
    checkOptions(checked('options', options, anObject), ADD_OPTIONS);
    const { key, headers, delayMs, at } = options;
    if (delayMs === undefined && at === undefined) return { topic, key, value, headers };
    if (delayMs !== undefined && at !== undefined) throw invalidOption('a job has both delayMs and at', 'Remove one.');
    if (delayOptionOf(options) === undefined) return { topic, key, value, headers };
    const atMs = at === undefined ? this.#cluster.dependencies.clock.wallMs() + delayMs! : Number(at);
    const others = Array.isArray(headers)
      ? headers
      : Object.entries(headers ?? {}).map(([key, value]) => ({ key, value }));
    return {
      topic,
      key,
      value,
      headers: [...others, { key: DELIVER_AT_HEADER, value: String(Math.max(0, Math.ceil(atMs))) }],
    };
  }

  /**
   * Jobs without a key take turns among the partitions. The producer would fill a batch of one partition first, while the
   * workers of the others are idle.
   */
  #placed(record: OutgoingRecord<string, V>): OutgoingRecord<string, V> {
    if (record.key !== undefined || this.#options.producer?.partitioner !== undefined) return record;
    const partitions = this.#cluster.lastKnownTopic(this.#name)?.partitions;
    if (partitions === undefined || partitions.length < 2) return record;
    const { partition, leader } = partitions[this.#nextPartition++ % partitions.length]!;
    return leader < 0 ? record : { ...record, partition };
  }

  async process(handler: JobHandler<V>, options: ProcessOptions<V> = {}): Promise<void> {
    checked('handler', handler, callback);
    checkProcessOptions(checked('options', options, anObject));
    if (this.#isClosed) throw this.#closedError();
    const signals = [this.#stopping.signal, options.signal];
    const isStopped = (): boolean => signals.some((signal) => signal?.aborted);
    await unlessAborted(this.#setup.group(), signals).catch((error: unknown) => {
      if (!isStopped()) throw error;
    });
    if (isStopped()) return;
    const worker = new Worker(this.#cluster, {
      ...options,
      topic: this.#name,
      groupId: this.#options.groupId ?? this.#name,
      deserializers: { key: string, value: this.#serde },
      handler,
    });
    this.#workers.add(worker);
    const detach = options.signal && onAbort(options.signal, () => worker.stop(Infinity));
    try {
      await worker.done;
    } finally {
      detach?.();
      this.#workers.delete(worker);
    }
  }

  /** The handlers that still run can add jobs. */
  async stopWorkers(timeoutMs: number): Promise<void> {
    this.#stopping.abort();
    for (const worker of this.#workers) worker.stop(timeoutMs);
    // `process` reports the failure of a worker.
    await Promise.allSettled([...this.#workers].map(({ done }) => done));
  }

  async close(options?: QueueCloseOptions): Promise<void> {
    const timeoutMs = checked('options', options, closeOptions)?.timeoutMs ?? Infinity;
    await this.stopWorkers(timeoutMs);
    this.#isClosed = true;
    await this.#preparing;
    await this.#producer.close({ timeoutMs });
  }

  #closedError(): SluiceError {
    return new SluiceError('CLIENT_CLOSED', `queue ${this.#name} is closed`, { remedy: 'Call client.queue() again.' });
  }
}

/** The name of the option that makes this a job for later. */
function delayOptionOf(options: AddOptions | undefined): string | undefined {
  if (options?.at !== undefined) return 'at';
  return options?.delayMs !== undefined && options.delayMs > 0 ? 'delayMs' : undefined;
}

function toAddedJob({ topic, partition, offset, timestamp }: Receipt): AddedJob {
  return { id: `${partition}-${offset}`, topic, partition, offset, timestamp };
}
