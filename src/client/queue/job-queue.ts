/**
 * Implements `Queue`: owns the producer for its jobs, its workers, and the topic and group setup that both wait for.
 */

import { SluiceError } from '../../common/base/errors.ts';
import { onAbort } from '../../common/base/scheduling/waiting.ts';
import type { Uuid } from '../../common/base/uuid.ts';
import { unlessAborted } from '../base/abort.ts';
import { abortSignal, anObject, atLeast, checked, checkOptions, iterable } from '../base/arguments.ts';
import { describeError } from '../base/describe-error.ts';
import { describeFailure } from '../base/describe-failure.ts';
import { clientClosed, queueClosed } from '../base/errors.ts';
import { type Finding, type Health, toHealth } from '../base/health.ts';
import { json, lenientString, type Serde, string } from '../base/serializers.ts';
import { type Closable, Shutdown } from '../base/shutdown.ts';
import { type ClusterReset, clusterResets } from '../base/test-channels.ts';
import { withJson } from '../base/with-json.ts';
import type { Cluster } from '../cluster/cluster.ts';
import { snapshotSerializer } from '../schemas/snapshots.ts';
import { closableProducer, type OutgoingRecord, Producer, type Receipt } from '../typed/producer.ts';
import { toHandler } from './handlers.ts';
import { formatUid } from './job.ts';
import { cancelJob, checkListOptions, countJobs, getJob, listJobs, retryJob } from './job-lookup.ts';
import { JobProducer } from './job-producer.ts';
import { type JobRecord, SCHEDULE_OPTIONS, shortText, toJobRecord, withClusterTime } from './job-record.ts';
import { JobResults } from './job-results.ts';
import type {
  AddedJob,
  AddOptions,
  JobHandler,
  JobInfo,
  JobPage,
  JobStateName,
  ListJobsOptions,
  NewJob,
  ProcessOptions,
  QueueCloseOptions,
  QueueOptions,
  ResultOptions,
  ScheduleInfo,
  ScheduleOptions,
  ScheduleTimes,
} from './queue.ts';
import { QueueLeaders } from './queue-leaders.ts';
import { checkProcessOptions, checkQueueOptions } from './queue-options.ts';
import { QueueSetup } from './queue-setup.ts';
import { checkTimes, DeclaredSchedules, listSchedules, putSchedule, removeSchedule } from './schedules.ts';
import { Worker } from './worker.ts';

type Needs = Pick<JobRecord<unknown>, 'delayOption' | 'queueOption'>;

export class JobQueue<V, R = unknown> {
  readonly #cluster: Cluster;
  readonly #name: string;
  readonly #options: QueueOptions<V>;
  readonly #serde: Serde<V>;
  readonly #producer: Producer<string, V>;
  readonly #leaders: QueueLeaders;
  readonly #results: JobResults;
  readonly #workers = new Set<Worker<V>>();
  readonly #stopping = new AbortController();
  readonly #schedules = new DeclaredSchedules();
  #setup: QueueSetup;
  /** The `generation` of the cluster that `#setup` belongs to. */
  #generation: number;
  /** Whether the workers' setup on a new cluster is waiting for the topic. */
  #isSetupDue = false;
  /** The workers' setup on a new cluster. Never rejects. */
  #settingUpAgain: Promise<void> | undefined;
  /** The topic that `#hasTopic`, `#hasDelays` and `#isQueue` refer to. */
  #topicId: Uuid | undefined;
  /** The chain of `add` calls that are waiting for setup, in call order. Undefined if there are none. */
  #preparing: Promise<unknown> | undefined;
  #hasTopic = false;
  #hasDelays = false;
  #isQueue = false;
  #nextPartition: number;
  #isClosed = false;
  #shutdown: Shutdown | undefined;
  /** The number of `process` calls that are waiting for setup. */
  #startingWorkers = 0;
  /** How the last worker ended. Cleared when `process` is called again. */
  #workerEnd: Finding | undefined;

  /** Throws a SluiceError INVALID_OPTION. */
  constructor(cluster: Cluster, name: string, options: QueueOptions<V>) {
    checkQueueOptions(options);
    this.#cluster = cluster;
    this.#name = name;
    this.#options = options;
    this.#serde =
      (options.value as unknown) === string ? (lenientString as Serde<unknown> as Serde<V>) : (options.value ?? json());
    this.#setup = this.#newSetup();
    this.#generation = cluster.generation;
    const producing = {
      lingerMs: 0,
      ...options.producer,
      createTopics: false,
      key: lenientString,
      value: snapshotSerializer(this.#serde),
    };
    this.#producer = new Producer(
      cluster,
      producing,
      () => undefined,
      (settings) => new JobProducer(cluster, name, settings),
    );
    this.#leaders = new QueueLeaders(cluster, name, options.groupId);
    this.#results = new JobResults(this.#leaders);
    // Start at a random partition, so that applications that each add a single job do not all pick the same one.
    this.#nextPartition = Math.floor(cluster.dependencies.random.fraction() * 2 ** 20);
  }

  async add(value: V, options?: AddOptions): Promise<AddedJob> {
    let record = this.#toRecord(value, options);
    try {
      const receipt = await this.#whenPrepared(record, (aheadMs) => {
        record = withClusterTime(record, aheadMs);
        return this.#producer.send(this.#placed(record));
      });
      return toAddedJob(record, receipt);
    } catch (error) {
      throw this.#afterFailure(error);
    }
  }

  async addAll(jobs: Iterable<NewJob<V>>): Promise<AddedJob[]> {
    let records = Array.from(checked('jobs', jobs, iterable), (job, index) => {
      const { value, ...options } = checked(`jobs[${index}]`, job, anObject, 'Pass each job as { value }.');
      return this.#toRecord(value, options);
    });
    const delayOption = records.find((record) => record.delayOption)?.delayOption;
    const queueOption = records.find((record) => record.queueOption)?.queueOption;
    const send = (aheadMs: number): Promise<Receipt[]> => {
      if (aheadMs !== 0) records = records.map((record) => withClusterTime(record, aheadMs));
      return this.#producer.sendAll(records.map((record) => this.#placed(record)));
    };
    try {
      const receipts = await this.#whenPrepared({ delayOption, queueOption }, send);
      return receipts.map((receipt, index) => toAddedJob(records[index]!, receipt));
    } catch (error) {
      throw this.#afterFailure(error);
    }
  }

  /** If the topic was deleted, resets the setup so that the next job recreates it. */
  #afterFailure(error: unknown): unknown {
    if (error instanceof SluiceError && /^(UNKNOWN_TOPIC|NOT_A_QUEUE)/.test(error.code)) this.#forgetSetup();
    return error;
  }

  #newSetup(): QueueSetup {
    // Running workers continue on a replaced topic, so their group needs its configs even if that is not a queue.
    const options = this.#workers.size > 0 ? { ...this.#options, plainTopic: true } : this.#options;
    const setup = new QueueSetup(this.#cluster, this.#name, options, this.#cluster.closing);
    setup.onTestCluster = () => {
      clusterResets.unsubscribe(this.#onReset);
      if (!this.#stopping.signal.aborted) clusterResets.subscribe(this.#onReset);
    };
    return setup;
  }

  /** Workers never recreate a deleted topic, except after a test cluster is reset. */
  readonly #onReset = (message: unknown): void => {
    const { clusterId, setups } = message as ClusterReset;
    if (clusterId !== this.#cluster.clusterId) return;
    this.#cluster.forgetTopic(this.#name);
    this.#forgetSetup();
    if (this.#workers.size > 0) setups.push(this.#setup.group());
  };

  /** A cluster that was recreated has none of the queue's options, so its workers must repeat their setup. */
  readonly #followCluster = (): void => {
    if (this.#generation === this.#cluster.generation) return;
    this.#generation = this.#cluster.generation;
    this.#forgetSetup();
    void this.#schedules.warnOfMissing(this.#leaders);
    this.#isSetupDue = this.#workers.size + this.#startingWorkers > 0;
    if (this.#isSetupDue) this.#setup.offsetReset().catch((error: unknown) => this.#warnOfFailedSetup(error));
  };

  /** Waits for someone else to create the topic, because an empty one would block the restore of a backup. */
  #setUpIfDue(): void {
    if (!this.#isSetupDue || this.#cluster.lastKnownTopic(this.#name) === undefined) return;
    this.#isSetupDue = false;
    const settingUp = this.#setup
      .group()
      .catch((error: unknown) => this.#warnOfFailedSetup(error))
      .then(() => {
        if (this.#settingUpAgain === settingUp) this.#settingUpAgain = undefined;
      });
    this.#settingUpAgain = settingUp;
  }

  #warnOfFailedSetup(error: unknown): void {
    if (this.#stopping.signal.aborted) return;
    this.#cluster.log.warn(
      `queue ${this.#name} cannot be set up on the new cluster: ${describeFailure(error)}. Its workers keep running, but its options, such as attempts and dead letters, may not apply until the application restarts. Workers with their own groupId may skip the first jobs.`,
    );
  }

  #forgetSetup(): void {
    this.#setup = this.#newSetup();
    this.#topicId = undefined;
    this.#hasTopic = false;
    this.#hasDelays = false;
    this.#isQueue = false;
  }

  /** A recreated topic may lack the config for delayed delivery. */
  #checkTopicId(): void {
    const id = this.#cluster.lastKnownTopic(this.#name)?.id;
    if (id === undefined || id === this.#topicId) return;
    if (this.#topicId !== undefined) this.#forgetSetup();
    this.#topicId = id;
  }

  /** Calls `send` in call order, even if an earlier call needs more setup than a later one. */
  #whenPrepared<T>({ delayOption, queueOption }: Needs, send: (aheadMs: number) => Promise<T>): Promise<T> {
    if (this.#isClosed) throw this.#closedError();
    this.#followCluster();
    this.#checkTopicId();
    const isPrepared =
      this.#hasTopic && (delayOption === undefined || this.#hasDelays) && (queueOption === undefined || this.#isQueue);
    if (isPrepared && this.#preparing === undefined) return send(0);
    const prepared = this.#prepare({ delayOption, queueOption });
    const turn = Promise.allSettled([prepared, this.#preparing]).then(async () => {
      const aheadMs = await prepared;
      this.#hasTopic = true;
      // A test cluster's clock may be advanced between jobs, so it is checked for each one.
      this.#hasDelays ||= delayOption !== undefined && !this.#setup.hasMovableTime;
      this.#isQueue ||= queueOption !== undefined;
      return { sent: send(aheadMs) };
    });
    const leave = (): void => {
      if (this.#preparing === preparing) this.#preparing = undefined;
    };
    const preparing = turn.then(leave, leave);
    this.#preparing = preparing;
    return turn.then(({ sent }) => sent);
  }

  /** Resolves to how far the cluster's clock is ahead of the client's. */
  async #prepare({ delayOption, queueOption }: Needs): Promise<number> {
    const setup = this.#setup;
    if (queueOption !== undefined) await setup.require(queueOption);
    await Promise.all([setup.topic(), delayOption && setup.delays(delayOption)]);
    return delayOption !== undefined && setup.hasMovableTime ? setup.clusterAheadMs() : 0;
  }

  #toRecord(value: V, options: AddOptions | undefined): JobRecord<V> {
    return toJobRecord(this.#cluster.dependencies.clock, this.#name, value, options);
  }

  /**
   * Distributes jobs without a key round-robin. The producer would otherwise fill a batch for one partition first,
   * leaving the workers of the other partitions idle.
   */
  #placed(record: JobRecord<V>): OutgoingRecord<string, V> {
    if ((record.key ?? record.id) !== undefined || this.#options.producer?.partitioner !== undefined) return record;
    const partitions = this.#cluster.lastKnownTopic(this.#name)?.partitions;
    if (partitions === undefined || partitions.length < 2) return record;
    const { partition, leader } = partitions[this.#nextPartition++ % partitions.length]!;
    return leader < 0 ? record : { ...record, partition };
  }

  async process(
    handlers: JobHandler<V> | Readonly<Record<string, JobHandler<V>>>,
    options: ProcessOptions<V> = {},
  ): Promise<void> {
    const handler = toHandler(handlers);
    checkProcessOptions(checked('options', options, anObject));
    if (this.#isClosed) throw this.#closedError();
    const signals = [this.#stopping.signal, options.signal];
    const isStopped = (): boolean => signals.some((signal) => signal?.aborted);
    this.#followCluster();
    this.#cluster.changeListeners.add(this.#followCluster);
    this.#workerEnd = undefined;
    this.#startingWorkers++;
    try {
      await unlessAborted(this.#setup.group(), signals);
    } catch (error) {
      if (!isStopped()) throw this.#onWorkerFailed(error);
    } finally {
      this.#startingWorkers--;
    }
    if (isStopped()) return;
    const worker = new Worker(this.#cluster, {
      ...options,
      topic: this.#name,
      groupId: this.#options.groupId ?? this.#name,
      attempts: this.#setup.attempts,
      deserializers: { key: lenientString, value: this.#serde },
      handler,
      isSettingUp: () => {
        this.#setUpIfDue();
        return this.#settingUpAgain !== undefined;
      },
    });
    this.#workers.add(worker);
    const stopAdopting = this.#setup.keepAdopting();
    const detach = options.signal && onAbort(options.signal, () => worker.stop(Infinity));
    try {
      await worker.done;
      this.#workerEnd ??= ['stopped', 'its workers have been stopped'];
    } catch (error) {
      // The `close` timeout has closed the worker's connections, which is not a failure.
      if (!(isStopped() && this.#cluster.closing.aborted)) throw this.#onWorkerFailed(error);
    } finally {
      detach?.();
      stopAdopting();
      this.#workers.delete(worker);
    }
  }

  #onWorkerFailed(error: unknown): unknown {
    this.#workerEnd = ['failed', describeError(error)];
    return error;
  }

  /** Returns the health of the least healthy worker. Stopping workers are ignored while others are still active. */
  health(stuckAfterMs: number | undefined): Health {
    if (this.#workerEnd?.[0] === 'failed') return toHealth(this.#workerEnd, 0);
    if (this.#stopping.signal.aborted) return toHealth(['closed', 'close() was called'], 0);
    const all = [...this.#workers].map((worker) => worker.health(stuckAfterMs));
    const active = all.filter(({ state }) => state !== 'stopped');
    const worst =
      active.find(({ ok }) => !ok) ?? active.find(({ state }) => state === 'working') ?? active[0] ?? all[0];
    if (worst !== undefined) return worst;
    if (this.#startingWorkers === 0) return toHealth(this.#workerEnd ?? ['starting', 'no worker has started yet'], 0);
    const { brokers, lastFailure } = this.#cluster;
    const cause = brokers.length === 0 ? lastFailure?.message : undefined;
    return toHealth(['starting', cause ?? `it is setting up queue ${this.#name}`], 0);
  }

  async get(id: string): Promise<JobInfo<V, R> | undefined> {
    checked('id', id, shortText);
    return this.#asQueue('get', () => getJob(this.#leaders, { key: lenientString, value: this.#serde }, id));
  }

  async cancel(id: string): Promise<boolean> {
    checked('id', id, shortText);
    return this.#asQueue('cancel', () => cancelJob(this.#leaders, id));
  }

  async retry(id: string): Promise<boolean> {
    checked('id', id, shortText);
    return this.#asQueue('retry', () => retryJob(this.#leaders, id));
  }

  counts(): Promise<Record<JobStateName, number>> {
    return this.#asQueue('counts', () => countJobs(this.#leaders));
  }

  async list(options: ListJobsOptions): Promise<JobPage<V, R>> {
    checkListOptions(options);
    return this.#asQueue('list', () => listJobs(this.#leaders, { key: lenientString, value: this.#serde }, options));
  }

  async result(id: string, options: ResultOptions = {}): Promise<R> {
    checked('id', id, shortText);
    checkOptions(checked('options', options, anObject), { timeoutMs: atLeast(0), signal: abortSignal });
    if (this.#isClosed) throw this.#closedError();
    return (await this.#results.of(id, options, this.#setup.require('result'))) as R;
  }

  async schedule(name: string, when: ScheduleTimes, value: V, options: ScheduleOptions = {}): Promise<void> {
    checked('name', name, shortText);
    checkTimes(when);
    checkOptions(checked('options', options, anObject), SCHEDULE_OPTIONS);
    const { skipIfUnfinished, ...jobOptions } = options;
    const job = this.#toRecord(value, { ...jobOptions, name: options.name ?? name });
    // This call may be the one that discovers a new cluster, and its schedule is then not missing.
    this.#schedules.delete(name);
    await this.#asQueue('schedule', () =>
      putSchedule(this.#leaders, snapshotSerializer(this.#serde), {
        name,
        when,
        job,
        skipIfUnfinished: skipIfUnfinished === true,
      }),
    );
    this.#schedules.add(name);
    this.#cluster.changeListeners.add(this.#followCluster);
  }

  async unschedule(name: string): Promise<boolean> {
    checked('name', name, shortText);
    this.#schedules.delete(name);
    return this.#asQueue('unschedule', () => removeSchedule(this.#leaders, name));
  }

  schedules(): Promise<ScheduleInfo[]> {
    return this.#asQueue('schedules', () => listSchedules(this.#leaders));
  }

  pause(): Promise<void> {
    return this.#asQueue('pause', () => this.#setup.setPaused(true));
  }

  resume(): Promise<void> {
    return this.#asQueue('resume', () => this.#setup.setPaused(false));
  }

  /** Runs a call that requires the topic to be a queue. */
  async #asQueue<T>(call: string, run: () => Promise<T>): Promise<T> {
    if (this.#isClosed) throw this.#closedError();
    this.#followCluster();
    try {
      await this.#setup.require(call);
      return await run();
    } catch (error) {
      throw this.#afterFailure(error);
    }
  }

  /** The producer closes last, because handlers that are still running can add jobs. */
  readonly closable: Closable = {
    stop: () => this.#stopWorkers(Infinity),
    finishWork: () => this.#whenWorkersDone(),
    giveUpWork: () => this.#stopWorkers(0),
    flush: async () => {
      await this.#preparing;
      await this.#producer.flush();
    },
    leave: () => this.#whenWorkersDone(),
    close: async () => {
      this.#isClosed = true;
      await this.#preparing;
      await Promise.all([this.#producer.close(), this.#results.close()]);
    },
    abort: (timeoutMs) => {
      this.#isClosed = true;
      return Promise.all([closableProducer(this.#producer).abort(timeoutMs), this.#results.close()]);
    },
  };

  #stopWorkers(timeoutMs: number): void {
    this.#stopping.abort();
    this.#cluster.changeListeners.delete(this.#followCluster);
    clusterResets.unsubscribe(this.#onReset);
    for (const worker of this.#workers) worker.stop(timeoutMs);
  }

  /** Never rejects, because worker failures are reported by `process`. */
  #whenWorkersDone(): Promise<unknown> {
    return Promise.allSettled([...this.#workers].map(({ done }) => done));
  }

  async close(options?: QueueCloseOptions): Promise<void> {
    const { clock } = this.#cluster.dependencies;
    this.#shutdown ??= new Shutdown(clock, {
      log: this.#cluster.log,
      parts: () => [this.closable],
      addsLastSteps: true,
    });
    await this.#shutdown.close(options?.timeoutMs ?? undefined);
  }

  #closedError(): SluiceError {
    return this.#cluster.closing.aborted ? clientClosed() : queueClosed(this.#name);
  }
}

function toAddedJob(
  { id, uidMs }: JobRecord<unknown>,
  receipt: Receipt & { readonly isDuplicate?: boolean },
): AddedJob {
  const { topic, partition, offset, timestamp, isDuplicate = false } = receipt;
  const position = `${partition}-${offset}`;
  const uid = formatUid(topic, position, isDuplicate ? timestamp : (uidMs ?? timestamp));
  return withJson({ id: id ?? position, uid, isDuplicate, topic, partition, offset, timestamp });
}
