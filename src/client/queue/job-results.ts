/** Waits for jobs to finish. All calls for a partition share one long-poll request on a dedicated connection. */
import { SluiceError } from '../../common/base/errors.ts';
import { onAbort } from '../../common/base/scheduling/waiting.ts';
import type { Offset } from '../../common/base/units.ts';
import { MAX_JOBS_PER_REQUEST, MAX_RESULT_BYTES } from '../../common/protocol/apis/job-limits.ts';
import { type DescribedJob, JobAction } from '../../common/protocol/apis/sluice-jobs.ts';
import { unlessAborted } from '../base/abort.ts';
import { aborted, clientClosed, mayRetry } from '../base/errors.ts';
import { type BrokerConnection, ping } from '../cluster/broker-connection.ts';
import { findJob, findReplacedJob, fromJson, isFinished, stateOf } from './job-lookup.ts';
import type { ResultOptions } from './queue.ts';
import type { QueueLeaders } from './queue-leaders.ts';

interface Waiter {
  readonly offset: Offset;
  resolve(job: DescribedJob | undefined): void;
  reject(error: unknown): void;
}

/** If an ID is reused just before a request, it takes this long to notice that its previous job has finished. */
const WAIT_MS = 1000;
/** If the IDs span several requests, only the last one can long-poll. */
const BRIEF_WAIT_MS = 100;

let watchers = 0;

export class JobResults {
  readonly #leaders: QueueLeaders;
  readonly #watchers = new Map<number, PartitionWatcher>();
  readonly #calls = new Set<AbortController>();

  constructor(leaders: QueueLeaders) {
    this.#leaders = leaders;
  }

  /** The timeout and the signal also cover the wait for `prepared`. */
  async of(id: string, { timeoutMs = Infinity, signal }: ResultOptions, prepared: Promise<void>): Promise<unknown> {
    const { cluster, topic } = this.#leaders;
    const about = `job ${id} of queue ${topic}`;
    const call = new AbortController();
    const onTimeout = (): void => {
      const advice = {
        retriable: true,
        remedy: 'The job has not been canceled. Call result again, or check that the queue has workers.',
      };
      call.abort(new SluiceError('REQUEST_TIMED_OUT', `${about} did not finish within ${timeoutMs} ms`, advice));
    };
    const timer = timeoutMs === Infinity ? undefined : cluster.dependencies.clock.after(timeoutMs, onTimeout);
    if (signal?.aborted) call.abort(aborted(signal));
    const detach = signal && onAbort(signal, () => call.abort(aborted(signal)));
    this.#calls.add(call);
    try {
      const finished = prepared.then(() => this.#finished(id, call.signal));
      return resultOf(about, await unlessAborted(finished, [call.signal]));
    } catch (error) {
      throw call.signal.aborted ? call.signal.reason : error;
    } finally {
      timer?.cancel();
      detach?.();
      this.#calls.delete(call);
    }
  }

  async #finished(id: string, signal: AbortSignal): Promise<DescribedJob | undefined> {
    const job = await findJob(this.#leaders, id, JobAction.wait);
    if (job === undefined || isFinished(job)) return job;
    signal.throwIfAborted();
    const { partition } = job;
    const watcher = this.#watchers.getOrInsertComputed(partition, () => new PartitionWatcher(this.#leaders, partition));
    const latest = await watcher.wait(id, job.offset, signal);
    if (latest === undefined || latest.offset === job.offset) return latest;
    // The job finished and its ID was reused between two requests.
    return (await findReplacedJob(this.#leaders, job)) ?? this.#finished(id, signal);
  }

  /** Pending calls reject with CLIENT_CLOSED. */
  async close(): Promise<void> {
    for (const call of this.#calls) call.abort(clientClosed());
    const { cluster } = this.#leaders;
    await Promise.all(
      [...this.#watchers.values()].map(({ connectionName }) => cluster.closeConnections(connectionName)),
    );
  }
}

class PartitionWatcher {
  readonly connectionName = `results-${++watchers}`;
  readonly #leaders: QueueLeaders;
  readonly #partition: number;
  readonly #waiters = new Map<string, Set<Waiter>>();
  #waitingOn: BrokerConnection | undefined;
  #isRunning = false;

  constructor(leaders: QueueLeaders, partition: number) {
    this.#leaders = leaders;
    this.#partition = partition;
  }

  /**
   * Waits until the job is finished, unknown (undefined), or no longer the one at `offset`. Never settles once the
   * signal is aborted.
   */
  wait(id: string, offset: Offset, signal: AbortSignal): Promise<DescribedJob | undefined> {
    return new Promise((resolve, reject) => {
      const waiter = { offset, resolve, reject };
      this.#waiters.getOrInsertComputed(id, () => new Set()).add(waiter);
      onAbort(signal, () => {
        this.#remove(id, waiter);
        if (this.#waiters.size === 0) this.#interrupt();
      });
      if (this.#isRunning) this.#interrupt();
      else void this.#run();
    });
  }

  #remove(id: string, waiter: Waiter): void {
    const waiters = this.#waiters.get(id);
    if (waiters?.delete(waiter) && waiters.size === 0) this.#waiters.delete(id);
  }

  /** The leader completes a long poll when another request arrives. Connection errors are reported by the long poll. */
  #interrupt(): void {
    if (this.#waitingOn !== undefined) ping(this.#waitingOn).catch(() => undefined);
    this.#waitingOn = undefined;
  }

  async #run(): Promise<void> {
    this.#isRunning = true;
    while (this.#waiters.size > 0) {
      await this.#leaders
        .retrying({ timeoutMs: Infinity }, () => this.#poll())
        .catch((error: unknown) => {
          if (mayRetry(error)) return;
          for (const waiters of this.#waiters.values()) for (const { reject } of waiters) reject(error);
          this.#waiters.clear();
        });
    }
    this.#isRunning = false;
  }

  async #poll(): Promise<void> {
    if (this.#waiters.size === 0) return;
    const connection = await this.#leaders.connection(this.#partition, this.connectionName);
    // Snapshot the waiters. A later call may refer to a new job with the same ID, so it must wait for the next
    // response.
    const rest = [...this.#waiters].map(([id, waiters]) => ({ id, waiters: [...waiters] }));
    const lastWaitMs = rest.length > MAX_JOBS_PER_REQUEST ? BRIEF_WAIT_MS : WAIT_MS;
    while (rest.length > 0) {
      const asked = rest.splice(0, MAX_JOBS_PER_REQUEST);
      const request = {
        action: JobAction.wait,
        ids: asked.map(({ id }) => id),
        maxWaitMs: rest.length > 0 ? 0 : lastWaitMs,
      };
      this.#waitingOn = connection;
      const { jobs } = await this.#leaders.askOn(connection, this.#partition, request).finally(() => {
        this.#waitingOn = undefined;
      });
      const known = new Map(jobs.map((job) => [job.id, job]));
      for (const { id, waiters } of asked) {
        const job = known.get(id);
        for (const waiter of waiters) {
          if (job?.offset === waiter.offset && !isFinished(job)) continue;
          this.#remove(id, waiter);
          waiter.resolve(job);
        }
      }
    }
  }
}

function resultOf(about: string, job: DescribedJob | undefined): unknown {
  if (job === undefined) {
    throw new SluiceError('JOB_NOT_FOUND', `${about} was not found`, {
      remedy:
        'Check the job ID. To retain finished jobs longer, increase keepFinishedMs and sluice.queue.keep.finished.jobs.',
    });
  }
  const state = stateOf(job);
  if (state === 'cancelled') throw new SluiceError('JOB_CANCELLED', `${about} was cancelled`);
  if (state === 'dead') throw new SluiceError('JOB_FAILED', `${about} failed: ${job.reason ?? 'no reason was given'}`);
  const result = fromJson(job.result);
  if (job.result === null || result !== undefined) return result;
  throw new SluiceError('RESULT_NOT_KEPT', `${about} is done, but its result was not kept`, {
    remedy: `Return a JSON-serializable value of at most ${MAX_RESULT_BYTES} bytes from the handler. JSON cannot hold NaN, infinities, invalid dates, a Map, a Set, an Error, a Promise or circular references.`,
  });
}
