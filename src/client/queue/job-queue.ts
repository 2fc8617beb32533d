/** A queue: a producer for its jobs, its workers, and the setup that both wait for. */
import { SluiceError } from '../../base/errors.ts';
import { onAbort, withTimeout } from '../../base/scheduling/waiting.ts';
import type { Uuid } from '../../base/uuid.ts';
import {
  DELAYED_OFFSET_HEADER,
  DELAYED_UNTIL_HEADER,
  DELIVER_AT_HEADER,
  deliveryTimeProblem,
} from '../../records/delivery-time.ts';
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
  readonly #producer: ClientProducer<string, V>;
  readonly #workers = new Set<Worker<V>>();
  readonly #stopping = new AbortController();
  #setup: QueueSetup;
  /** The topic that `#hasTopic` and `#hasDelays` speak of. */
  #topicId: Uuid | undefined;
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
    try {
      return toAddedJob(
        await this.#whenPrepared(delayOptionOf(options), () => this.#producer.send(this.#placed(record))),
      );
    } catch (error) {
      throw this.#afterFailure(error);
    }
  }

  async addAll(jobs: Iterable<NewJob<V>>): Promise<AddedJob[]> {
    let delayOption: string | undefined;
    const records = Array.from(checked('jobs', jobs, iterable), (job, index) => {
      const { value, ...options } = checked(`jobs[${index}]`, job, anObject, 'Pass each job as { value }.');
      delayOption ??= delayOptionOf(options);
      return this.#toRecord(value, options);
    });
    const send = (): Promise<Receipt[]> => this.#producer.sendAll(records.map((record) => this.#placed(record)));
    try {
      return (await this.#whenPrepared(delayOption, send)).map(toAddedJob);
    } catch (error) {
      throw this.#afterFailure(error);
    }
  }

  /** If the topic was deleted, the next job creates it again. */
  #afterFailure(error: unknown): unknown {
    if (error instanceof SluiceError && error.code.startsWith('UNKNOWN_TOPIC')) this.#forgetSetup();
    return error;
  }

  #forgetSetup(): void {
    this.#setup = new QueueSetup(this.#cluster, this.#name, this.#options, this.#cluster.closing);
    this.#topicId = undefined;
    this.#hasTopic = false;
    this.#hasDelays = false;
  }

  /** A recreated topic may lack the config for delayed delivery. */
  #checkTopicId(): void {
    const id = this.#cluster.lastKnownTopic(this.#name)?.id;
    if (id === undefined || id === this.#topicId) return;
    if (this.#topicId !== undefined) this.#forgetSetup();
    this.#topicId = id;
  }

  /** Calls `send` in the order of the calls, even if an earlier one needs more setup than a later one. */
  #whenPrepared<T>(delayOption: string | undefined, send: () => Promise<T>): Promise<T> {
    if (this.#isClosed) throw this.#closedError();
    this.#checkTopicId();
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
    const { key, delayMs, at } = options;
    const headers = withoutDelayHeaders(options.headers);
    if (delayMs === undefined && at === undefined) return { topic, key, value, headers };
    if (delayMs !== undefined && at !== undefined) throw invalidOption('a job has both delayMs and at', 'Remove one.');
    if (delayOptionOf(options) === undefined) return { topic, key, value, headers };
    const nowMs = this.#cluster.dependencies.clock.wallMs();
    const atMs = Math.ceil(at === undefined ? nowMs + delayMs! : Number(at));
    if (deliveryTimeProblem(atMs, nowMs) !== undefined) {
      const problem = atMs > nowMs ? 'is more than a year ahead' : 'looks like seconds, or like a delay';
      const remedy = 'Give delayMs as milliseconds from now, or at as a Date or milliseconds since 1970.';
      throw invalidOption(`${delayOptionOf(options)} ${Number(at ?? delayMs)} ${problem}`, remedy);
    }
    const others = Array.isArray(headers)
      ? headers
      : Object.entries(headers ?? {}).map(([key, value]) => ({ key, value }));
    return {
      topic,
      key,
      value,
      headers: [...others, { key: DELIVER_AT_HEADER, value: String(atMs) }],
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
    if (this.#preparing !== undefined) await withTimeout(this.#cluster.dependencies.clock, timeoutMs, this.#preparing);
    await this.#producer.close({ timeoutMs });
  }

  #closedError(): SluiceError {
    return new SluiceError('CLIENT_CLOSED', `queue ${this.#name} is closed`, { remedy: 'Call client.queue() again.' });
  }
}

/** A handler may pass the headers of its job on to the next one. With those of a job for later, both would have one id. */
function withoutDelayHeaders(headers: AddOptions['headers']): AddOptions['headers'] {
  if (!Array.isArray(headers)) return headers;
  return headers.filter((header) => header?.key !== DELAYED_OFFSET_HEADER && header?.key !== DELAYED_UNTIL_HEADER);
}

/** The name of the option that makes this a job for later. */
function delayOptionOf(options: AddOptions | undefined): string | undefined {
  if (options?.at !== undefined) return 'at';
  return options?.delayMs !== undefined && options.delayMs > 0 ? 'delayMs' : undefined;
}

function toAddedJob({ topic, partition, offset, timestamp }: Receipt): AddedJob {
  return { id: `${partition}-${offset}`, topic, partition, offset, timestamp };
}
