/** Runs a queue's handler for each acquired job, and acknowledges the job when the handler finishes. */

import { queueMicrotask, type Timer } from '../../common/base/clock.ts';
import { SluiceError } from '../../common/base/errors.ts';
import { withTimeout } from '../../common/base/scheduling/waiting.ts';
import { MAX_RESULT_BYTES, START_WINDOW_MS } from '../../common/protocol/apis/job-limits.ts';
import { jobHeadersOf } from '../../common/records/job-headers.ts';
import { type Finding, type Health, inSeconds, toHealth } from '../base/health.ts';
import { stringifyJson } from '../base/json-text.ts';
import { withStall } from '../base/outage-log.ts';
import { publishHandlerFailure } from '../base/test-channels.ts';
import type { Cluster } from '../cluster/cluster.ts';
import { type Deserializers, ReceivedRecord } from '../consumer/delivery/received-record.ts';
import { isNotFound } from '../schemas/registry-errors.ts';
import { type BatchSchemas, SchemaReads } from '../schemas/schema-reads.ts';
import type { OnAcknowledged } from '../share/acknowledgements.ts';
import { DEFAULT_MAX_BYTES, DEFAULT_MAX_WAIT_MS } from '../share/limits.ts';
import { findTracing } from '../share/share-consumer.ts';
import { ShareFetcher } from '../share/share-fetcher.ts';
import { DeadJobLog } from './dead-job-log.ts';
import { HeldJob, toJson } from './job.ts';
import { Prefetch } from './prefetch.ts';
import type { JobHandler, ProcessOptions } from './queue.ts';
import { reasonOf, stackOf } from './reason.ts';

export interface WorkerSettings<V> extends ProcessOptions<V> {
  readonly topic: string;
  readonly groupId: string;
  /** The group's attempt limit, as far as the setup knows it. */
  readonly attempts: number | undefined;
  readonly deserializers: Deserializers<string, V>;
  readonly handler: JobHandler<V>;
  /** Whether the queue is being set up again. Jobs that are fetched meanwhile would run without its options. */
  isSettingUp(): boolean;
}

interface Entry<V> {
  readonly job: HeldJob<V>;
  readonly schemas: BatchSchemas<string, V> | undefined;
  /** When the job arrived or, once it is running, when it started. */
  sinceMs: number;
}

const DEFAULT_PREFETCH = 1000;
const DEFAULT_TIMEOUT_MS = 30 * 60_000;
const CHECK_MS = 250;
/** If no check has run for this long, the event loop was blocked. */
const BLOCKED_MS = 2 * CHECK_MS;
/**
 * Limits how long handlers without I/O run back to back in one event loop turn, delaying acknowledgements and renewals.
 */
const MAX_TURN_MS = 10;
/** A job that has not started within this time is returned to the queue, where another worker may be idle. */
const MAX_WAITING_MS = 500;
/** The limit is longer on Apache Kafka, where returning a job uses up an attempt. */
const MAX_WAITING_ON_KAFKA_MS = 10_000;
/** The worker reports itself as stuck after waiting this long for a schema. */
const MAX_SCHEMA_WAIT_MS = 60_000;

export class Worker<V> {
  /** Settles when the worker has stopped. */
  readonly done: Promise<void>;
  readonly #cluster: Cluster;
  readonly #settings: WorkerSettings<V>;
  readonly #handler: (job: HeldJob<V>) => unknown;
  readonly #concurrency: number;
  readonly #prefetch: Prefetch;
  readonly #deadJobs: DeadJobLog;
  readonly #fetcher: ShareFetcher;
  readonly #timer: Timer;
  readonly #schemas: SchemaReads<string, V> | undefined;
  readonly #running = new Set<Entry<V>>();
  /** Jobs before `#nextWaiting` have started. */
  #waiting: Entry<V>[] = [];
  #nextWaiting = 0;
  #arrivedMs: number | undefined;
  /** When the first job of this turn of the event loop started. */
  #turnStartMs: number | undefined;
  #isSorted = true;
  #checkedMs: number;
  #isCatchingUp = false;
  #isStopping = false;
  #hasWarned = false;
  #hasWarnedOfSchema = false;
  #failure: SluiceError | undefined;
  /** The number of jobs that have timed out since a handler last finished in time. */
  #timeoutsInRow = 0;
  readonly #stopRequested = Promise.withResolvers<void>();
  #onIdle: (() => void) | undefined;
  readonly #givenUp = Promise.withResolvers<void>();

  constructor(cluster: Cluster, settings: WorkerSettings<V>) {
    const { topic, groupId, deserializers, handler } = settings;
    const { clock } = cluster.dependencies;
    this.#cluster = cluster;
    this.#settings = settings;
    this.#deadJobs = new DeadJobLog(cluster, topic);
    this.#checkedMs = clock.monotonicMs();
    this.#concurrency = settings.concurrency ?? 1;
    this.#prefetch = new Prefetch(this.#concurrency, settings.prefetch ?? DEFAULT_PREFETCH);
    const tracing = findTracing(cluster, groupId);
    this.#handler = tracing === undefined ? handler : (job) => tracing.handler(() => handler(job))(job.record);
    this.#schemas = SchemaReads.for(cluster, deserializers, () => this.#startJobs());
    const fetching = {
      groupId,
      topics: [topic],
      limitsRecords: true,
      renewsLocks: true,
      keepsLocks: true,
      // The group that is named after a queue gets all its jobs anyway.
      startsAtEarliest: groupId !== topic,
      maxWaitMs: DEFAULT_MAX_WAIT_MS,
      maxBytes: DEFAULT_MAX_BYTES,
    };
    this.#fetcher = new ShareFetcher(cluster, fetching, {
      wanted: () =>
        this.#isCatchingUp || settings.isSettingUp()
          ? 0
          : this.#concurrency + this.#prefetch.jobs - this.#running.size - this.#waitingCount,
      onRecord: (batch, cursor, lock) => {
        this.#arrivedMs ??= clock.monotonicMs();
        const schemas = this.#schemas?.of(batch);
        const job = new HeldJob(
          new ReceivedRecord(batch, cursor, schemas ?? deserializers),
          lock,
          jobHeadersOf(cursor),
        );
        this.#isSorted &&= job.priority >= (this.#waiting.at(-1)?.job.priority ?? 0);
        this.#waiting.push({ job, schemas, sinceMs: this.#arrivedMs });
      },
      onRecordsEnd: () => {
        this.#arrivedMs = undefined;
        if (this.#isStopping) this.#handBack(Infinity);
        this.#startJobs();
      },
      onFailure: (error) => {
        this.#failure = error;
        this.stop(0);
      },
    });
    this.#timer = clock.every(CHECK_MS, () => this.#check());
    this.done = this.#run();
  }

  async #run(): Promise<void> {
    await this.#stopRequested.promise;
    await Promise.race([this.#finishJobs(), this.#givenUp.promise]);
    this.#timer.cancel();
    for (const { job } of this.#waiting.splice(0).slice(this.#nextWaiting)) HeldJob.lockOf(job).handBack();
    this.#nextWaiting = 0;
    const reason = 'the worker was closed before the job finished';
    for (const entry of this.#running) {
      // A deployment is not the job's fault, so it does not use up an attempt.
      HeldJob.lockOf(entry.job).handBack();
      this.#giveUp(entry, new SluiceError('CLIENT_CLOSED', reason));
    }
    await this.#fetcher.close();
    this.#deadJobs.flush();
    if (this.#failure !== undefined) throw this.#failure;
  }

  async #finishJobs(): Promise<void> {
    await this.#fetcher.stopFetching();
    await new Promise<void>((resolve) => {
      this.#onIdle = resolve;
      this.#startJobs();
    });
    await this.#fetcher.confirmSuccesses();
  }

  /** Stops taking jobs, and abandons those still running after `timeoutMs`. A later call can shorten the timeout. */
  stop(timeoutMs: number): void {
    this.#isStopping = true;
    this.#schemas?.close();
    void this.#fetcher.stopFetching(0);
    this.#handBack(Infinity);
    this.#stopRequested.resolve();
    // `done` rejects with the same error.
    void withTimeout(this.#cluster.dependencies.clock, timeoutMs, this.done, this.#givenUp.resolve).catch(
      () => undefined,
    );
  }

  health(stuckAfterMs: number | undefined): Health {
    const nowMs = this.#cluster.dependencies.clock.monotonicMs();
    const stall = [...this.#fetcher.acknowledgementStalls(nowMs), ...this.#fetcher.fetchStalls(nowMs)].find(Boolean);
    return toHealth(withStall(this.#judge(stuckAfterMs, nowMs), stall, nowMs), this.#fetcher.assignedPartitions ?? 0);
  }

  #judge(stuckAfterMs: number | undefined, nowMs: number): Finding {
    if (this.#failure !== undefined) return ['failed', this.#failure.message];
    if (this.#isStopping) return ['stopped', 'its workers have been stopped'];
    const outage = this.#fetcher.outage(nowMs);
    if (outage !== undefined) return outage;
    // A worker without a free slot needs no fetch, and cannot notice the recovery.
    if (this.#running.size < this.#concurrency && this.#fetcher.fetchStalls(nowMs).some(Boolean))
      return ['disconnected', 'it is not receiving jobs'];
    const { assignedPartitions } = this.#fetcher;
    if (assignedPartitions === undefined) return ['starting', `it is joining group ${this.#settings.groupId}`];
    const [oldest] = this.#running;
    const next = this.#waiting[this.#nextWaiting];
    if (next?.schemas?.isLoading && nowMs - next.sinceMs > (stuckAfterMs ?? MAX_SCHEMA_WAIT_MS))
      return ['stuck', `jobs have waited for the schema registry for ${inSeconds(nowMs - next.sinceMs)}`];
    if (oldest === undefined)
      return ['idle', assignedPartitions === 0 ? 'it has no partitions' : 'it is waiting for jobs'];
    if (nowMs - oldest.sinceMs > (stuckAfterMs ?? Infinity))
      return ['stuck', `job ${oldest.job.id} has been running for ${inSeconds(nowMs - oldest.sinceMs)}`];
    if (this.#timeoutsInRow >= this.#concurrency) return ['stuck', 'no job has finished since the last ones timed out'];
    return ['working', 'it is running jobs'];
  }

  get #waitingCount(): number {
    return this.#waiting.length - this.#nextWaiting;
  }

  #sortByPriority(): void {
    this.#waiting = this.#waiting
      .slice(this.#nextWaiting)
      .sort((left, right) => left.job.priority - right.job.priority);
    this.#nextWaiting = 0;
    this.#isSorted = true;
  }

  /**
   * If one handler has blocked the event loop, the next may too, and together they could outlast a lock. So before
   * starting more jobs, the worker flushes its acknowledgements and returns the jobs that cannot start. Returns whether
   * jobs must wait for that.
   */
  #catchUpIfBlocked(nowMs: number): boolean {
    if (this.#isCatchingUp || nowMs - this.#checkedMs < BLOCKED_MS) return this.#isCatchingUp;
    this.#isCatchingUp = true;
    void this.#fetcher.catchUp().then(() => {
      this.#isCatchingUp = false;
      this.#checkedMs = this.#cluster.dependencies.clock.monotonicMs();
      this.#startJobs();
    });
    this.#prefetch.reset();
    this.#handBack(nowMs, this.#concurrency - this.#running.size);
    return true;
  }

  #startJobs(): void {
    const { clock } = this.#cluster.dependencies;
    if (!this.#isSorted) this.#sortByPriority();
    while (this.#running.size < this.#concurrency && this.#nextWaiting < this.#waiting.length) {
      if (this.#waiting[this.#nextWaiting]!.schemas?.isLoading) break;
      const nowMs = clock.monotonicMs();
      if (this.#catchUpIfBlocked(nowMs)) break;
      if (this.#turnStartMs === undefined) {
        this.#turnStartMs = nowMs;
        clock.afterTurn(this.#nextTurn);
      } else if (nowMs - this.#turnStartMs > MAX_TURN_MS) break;
      const entry = this.#waiting[this.#nextWaiting++]!;
      entry.sinceMs = nowMs;
      const lock = HeldJob.lockOf(entry.job);
      if (entry.schemas?.failure !== undefined) this.#stopWithoutSchema(entry.job, entry.schemas.failure);
      else if (lock.loss !== undefined || lock.expiresAtMs <= nowMs) lock.handBack();
      else if (lock.startByMs < nowMs && lock.partition.isQueue) this.#askToStart(entry, nowMs);
      else if (lock.isHeld && this.#decode(entry.job)) void this.#runJob(entry);
    }
    if (this.#nextWaiting > this.#waitingCount) {
      this.#waiting = this.#waiting.slice(this.#nextWaiting);
      this.#nextWaiting = 0;
    }
    if (this.#running.size === 0 && this.#waitingCount === 0) this.#onIdle?.();
    this.#fetcher.wakeUp();
  }

  /**
   * Checks with the leader that the job was not canceled. Other jobs start meanwhile, because the leader may be down.
   */
  #askToStart(entry: Entry<V>, askedMs: number): void {
    const lock = HeldJob.lockOf(entry.job);
    if (!lock.isHeld || lock.isRenewing) {
      lock.handBack();
      return;
    }
    lock.askToStart(() => {
      if (this.#isStopping) return lock.handBack();
      entry.sinceMs = this.#cluster.dependencies.clock.monotonicMs();
      // Jobs must still start when a round trip takes longer than the start window.
      lock.startByMs = Math.max(askedMs + START_WINDOW_MS, entry.sinceMs + MAX_TURN_MS);
      this.#waiting.push(entry);
      this.#isSorted = false;
      queueMicrotask(() => this.#startJobs());
    });
  }

  readonly #nextTurn = (): void => {
    this.#turnStartMs = undefined;
    if (this.#waitingCount > 0 && this.#running.size < this.#concurrency) this.#startJobs();
  };

  /** The job is not at fault, so it is returned to the queue. */
  #stopWithoutSchema(job: HeldJob<V>, failure: SluiceError): void {
    HeldJob.lockOf(job).handBack();
    if (this.#isStopping) return;
    this.#failure = failure;
    this.stop(Infinity);
  }

  /** Another attempt would fail in the same way, so a job that cannot be decoded is rejected. */
  #decode(job: HeldJob<V>): boolean {
    try {
      const { value } = job.record;
      if (value === null && job.record.rawValue === null) {
        throw new SluiceError('DESERIALIZATION_FAILED', `a record of topic ${job.record.topic} has no value`);
      }
      job.value = value as V;
      return true;
    } catch (error) {
      const isRetried = error instanceof SluiceError && isNotFound(error.cause);
      // A parser's error can quote the value.
      const done = this.#deadJobs.whenDead(job, 'its value cannot be deserialized');
      if (isRetried) this.#retryUnknownSchema(job, error, this.#diesIfReleased(job) ? done : undefined);
      else HeldJob.lockOf(job).reject(reasonOf(error), done);
      this.#report(error, job);
      return false;
    }
  }

  /**
   * The problem may be this worker's permissions or registry, so the job keeps its remaining attempts. The worker keeps
   * running, because one job with a wrong schema ID must not stop the queue.
   */
  #retryUnknownSchema(job: HeldJob<V>, error: SluiceError, done: OnAcknowledged | undefined): void {
    HeldJob.lockOf(job).release(undefined, reasonOf(error), done);
    if (!this.#hasWarnedOfSchema)
      this.#cluster.log.warn(`a job in queue ${this.#settings.topic} failed: ${reasonOf(error)}`, error);
    this.#hasWarnedOfSchema = true;
  }

  async #runJob(entry: Entry<V>): Promise<void> {
    const { clock } = this.#cluster.dependencies;
    const { job } = entry;
    this.#running.add(entry);
    HeldJob.lockOf(job).hasStarted = true;
    let thrown: { readonly error: unknown } | undefined;
    let result: unknown;
    try {
      result = await this.#handler(job);
    } catch (error) {
      // Yield, so that a handler that throws synchronously does not start the next job on the same stack.
      thrown = await { error };
    }
    if (!this.#running.delete(entry)) return;
    this.#timeoutsInRow = 0;
    this.#prefetch.onFinished(clock.monotonicMs() - entry.sinceMs);
    this.#acknowledge(job, result, thrown);
    this.#startJobs();
  }

  #acknowledge(job: HeldJob<V>, result: unknown, thrown: { readonly error: unknown } | undefined): void {
    const lock = HeldJob.lockOf(job);
    if (lock.loss !== undefined) {
      // If the broker released the lock, it has already counted the attempt.
      lock.handBack();
      if (lock.loss.code !== 'JOB_CANCELLED') this.#report(lock.loss, job);
      return;
    }
    const decision = HeldJob.decisionOf(job);
    let done: OnAcknowledged | undefined =
      this.#settings.onError &&
      ((error?: SluiceError) => error !== undefined && error.code !== 'JOB_CANCELLED' && this.#report(error, job));
    if (decision === undefined && thrown === undefined) {
      if (result !== undefined && lock.partition.isQueue) lock.result = toJson(result, MAX_RESULT_BYTES, stringifyJson);
      lock.accept(done);
      return;
    }
    const reason = decision?.reason ?? (thrown && reasonOf(thrown.error));
    if (lock.partition.isQueue) lock.stack = stackOf(decision?.cause) ?? stackOf(thrown?.error);
    if (decision?.action === 'reject' || (decision?.action !== 'postpone' && this.#diesIfReleased(job))) {
      // A program with `onError` logs its errors itself, and may redact them.
      const cause = this.#settings.onError ? undefined : (decision?.cause ?? decision?.reason ?? thrown?.error);
      done = this.#deadJobs.whenDead(job, cause, done);
    }
    if (decision?.action === 'reject') lock.reject(reason, done);
    else if (decision?.action === 'postpone') lock.postpone(decision.pauseMs!, done);
    else lock.release(decision?.pauseMs, reason, done);
    if (thrown !== undefined) this.#report(thrown.error, job);
    if (!lock.partition.isOnSluice && !this.#hasWarned) {
      this.#hasWarned = true;
      this.#cluster.log.warn(
        `a job in queue ${this.#settings.topic} failed. Apache Kafka retries without backoff and does not store ` +
          'the failure reason; both features require Sluice.',
      );
    }
  }

  #diesIfReleased(job: HeldJob<V>): boolean {
    return HeldJob.lockOf(job).loss?.code !== 'JOB_CANCELLED' && HeldJob.isLastAttempt(job, this.#settings.attempts);
  }

  #report(error: unknown, job: HeldJob<V>): void {
    const { onError, topic } = this.#settings;
    publishHandlerFailure(this.#cluster, `a job of queue ${topic}`, error);
    if (onError === undefined) return;
    const call = async (): Promise<unknown> => onError(error, job);
    call().catch((own: unknown) =>
      this.#cluster.log.warn(`the onError callback of queue ${topic} failed: ${reasonOf(own)}`, own),
    );
  }

  #check(): void {
    const nowMs = this.#cluster.dependencies.clock.monotonicMs();
    const { timeoutMs = DEFAULT_TIMEOUT_MS } = this.#settings;
    const isCatchingUp = this.#catchUpIfBlocked(nowMs);
    this.#checkedMs = nowMs;
    this.#prefetch.nextPeriod();
    for (const entry of this.#running) {
      // The set is ordered by start time.
      if (nowMs - entry.sinceMs < timeoutMs) break;
      this.#timeoutsInRow++;
      const remedy = 'Increase the timeoutMs option of process(), or find out why the handler hangs.';
      this.#giveUp(entry, new SluiceError('JOB_TIMED_OUT', `the job timed out after ${timeoutMs} ms`, { remedy }));
    }
    // Keep jobs that are waiting for a schema, because another worker would have to wait for the registry too.
    if (!isCatchingUp && !this.#waiting[this.#nextWaiting]?.schemas?.isLoading) this.#handBack(nowMs);
    if (this.#waitingCount > 0 || this.#running.size < this.#concurrency) this.#startJobs();
  }

  /** Abandons a job. Its handler may keep running, but the result is ignored and another job takes its slot. */
  #giveUp(entry: Entry<V>, error: SluiceError): void {
    const lock = HeldJob.lockOf(entry.job);
    this.#running.delete(entry);
    const done = this.#diesIfReleased(entry.job) ? this.#deadJobs.whenDead(entry.job, error) : undefined;
    lock.release(undefined, error.message, done);
    this.#report(lock.abort(error), entry.job);
  }

  /** Returns to the queue the jobs that have waited too long as of `nowMs`, except for the first `kept` jobs. */
  #handBack(nowMs: number, kept = 0): void {
    if (this.#waitingCount === 0) return;
    this.#waiting = this.#waiting.slice(this.#nextWaiting).filter(({ job, sinceMs }, index) => {
      const lock = HeldJob.lockOf(job);
      const limitMs = lock.partition.isOnSluice ? MAX_WAITING_MS : MAX_WAITING_ON_KAFKA_MS;
      if (index < kept || nowMs - sinceMs < limitMs || !lock.canHandBack) return true;
      lock.handBack();
      this.#prefetch.reset();
      return false;
    });
    this.#nextWaiting = 0;
  }
}
