/**
 * Adds jobs with custom IDs, one round of requests at a time. The hash of an ID selects its partition, whose leader
 * drops duplicates. The other partitions are probed first, because the ID may date from when the topic had fewer
 * partitions. Leaders reject requests whose partition count differs from their own, so after the probe no client can
 * add the ID to its former partition.
 */

import type { Timer } from '../../common/base/clock.ts';
import { Fifo } from '../../common/base/collections/fifo.ts';
import { SluiceError } from '../../common/base/errors.ts';
import { withTimeout } from '../../common/base/scheduling/waiting.ts';
import { MAX_JOBS_PER_REQUEST } from '../../common/protocol/apis/job-limits.ts';
import { type SluiceAddJobsResponse, sluiceAddJobs } from '../../common/protocol/apis/sluice-add-jobs.ts';
import { BATCH_HEADER_BYTES } from '../../common/records/batch.ts';
import { BatchWriter, type NewRecord } from '../../common/records/builder.ts';
import { DELIVER_AT_HEADER } from '../../common/records/delivery-time.ts';
import { partitionOfKey } from '../../common/records/murmur2.ts';
import { Contact } from '../base/contact.ts';
import { asSluiceError, clientClosed, invalidOption, mayRetry } from '../base/errors.ts';
import type { ResolvedProducerOptions } from '../producer/options.ts';
import type { DeliveryCallback, Receipt } from '../producer/producer-core.ts';
import {
  checkRecordSize,
  errorIfOversized,
  type ProducerRecord,
  recordBytes,
  toNewRecord,
} from '../producer/producer-record.ts';
import { SendBuffer } from '../producer/send-buffer.ts';
import { notAcknowledged } from '../producer/sender.ts';
import type { QueueLeaders } from './queue-leaders.ts';

interface PendingJob {
  readonly id: string;
  readonly record: NewRecord;
  readonly bytes: number;
  readonly acceptedMs: number;
  /** Cleared once it has been called. */
  callback: DeliveryCallback | undefined;
  partition: number;
  /** When the job was first sent without a definite outcome. */
  sentMs: number | undefined;
}

/** Kept small because a leader reads a whole batch to deliver one of its jobs. */
const MAX_ROUND_BYTES = 64 * 1024;
const QUICK_ROUND_MS = 20;
/** Errors for which a single job can fail its entire batch. */
const BATCH_ERRORS: ReadonlySet<string> = new Set(['MESSAGE_TOO_LARGE', 'RECORD_LIST_TOO_LARGE', 'INVALID_RECORD']);

export class UniqueJobs {
  readonly #leaders: QueueLeaders;
  readonly #options: ResolvedProducerOptions;
  readonly #buffer: SendBuffer;
  readonly #waiting = new Fifo<PendingJob>();
  readonly #giveUp = new AbortController();
  readonly #contact = new Contact();
  #sending: Promise<void> | undefined;
  #quickTimer: Timer | undefined;
  #endQuickWait: ((hasSucceeded: boolean) => void) | undefined;
  #isClosing = false;
  #isOneByOne = false;

  constructor(leaders: QueueLeaders, options: ResolvedProducerOptions) {
    this.#leaders = leaders;
    this.#options = options;
    const limits = { limitBytes: options.bufferBytes, waitMs: options.maxBlockMs };
    this.#buffer = new SendBuffer(leaders.cluster.dependencies.clock, limits);
  }

  add(id: string, record: ProducerRecord, callback: DeliveryCallback): void {
    if (this.#isClosing) callback(clientClosed(), undefined);
    else if (this.#buffer.hasSpace) this.#accept(id, record, callback);
    else this.#buffer.whenSpace((error) => (error ? callback(error, undefined) : this.#accept(id, record, callback)));
  }

  #accept(id: string, given: ProducerRecord, callback: DeliveryCallback): void {
    const { clock } = this.#leaders.cluster.dependencies;
    let bytes: number;
    try {
      bytes = recordBytes(given);
      checkRecordSize(bytes, this.#options.maxRequestBytes);
    } catch (error) {
      callback(asSluiceError(error), undefined);
      return;
    }
    const record = toNewRecord(given, clock.wallMs());
    this.#buffer.bytes += bytes;
    this.#waiting.push({
      id,
      record,
      bytes,
      acceptedMs: clock.monotonicMs(),
      callback,
      partition: 0,
      sentMs: undefined,
    });
    this.#sending ??= this.#sendAll();
  }

  async #sendAll(): Promise<void> {
    const { clock } = this.#leaders.cluster.dependencies;
    const maxBytes = Math.min(MAX_ROUND_BYTES, this.#options.maxRequestBytes);
    while (this.#waiting.length > 0) {
      // Batch the jobs of one event loop turn into a request, unless the application is adding them one at a time.
      await (this.#isOneByOne ? undefined : new Promise<void>((resolve) => clock.afterTurn(resolve)));
      const jobs = [this.#waiting.shift()!];
      let bytes = BATCH_HEADER_BYTES + jobs[0]!.bytes;
      while (this.#waiting.length > 0 && jobs.length < MAX_JOBS_PER_REQUEST) {
        bytes += this.#waiting.first!.bytes;
        if (bytes > maxBytes) break;
        jobs.push(this.#waiting.shift()!);
      }
      await this.#sendWithRetries(jobs);
      this.#isOneByOne = jobs.length === 1 && this.#waiting.length <= 1;
    }
    this.#sending = undefined;
  }

  async #sendWithRetries(jobs: readonly PendingJob[]): Promise<void> {
    const { cluster, topic } = this.#leaders;
    const { deliveryTimeoutMs } = this.#options;
    const { signal } = this.#giveUp;
    const endMs = jobs[0]!.acceptedMs + deliveryTimeoutMs;
    try {
      signal.throwIfAborted();
      const first = this.#sendRound(jobs);
      if (await this.#succeedsSoon(first)) return this.#contact.onSuccess();
      let attempts = 0;
      const timeoutMs = Math.max(0, Math.ceil(endMs - cluster.dependencies.clock.monotonicMs()));
      const holdsUp = { action: `add jobs to queue ${topic}`, contact: this.#contact };
      await this.#leaders.retrying({ timeoutMs, signal, holdsUp }, () =>
        attempts++ === 0 ? first : this.#sendRound(jobs),
      );
    } catch (thrown) {
      let error = asSluiceError(signal.aborted ? signal.reason : thrown);
      if (!signal.aborted && mayRetry(error)) {
        error = notAcknowledged(`jobs for ${topic} were not acknowledged within ${deliveryTimeoutMs} ms`, error);
      }
      for (const job of jobs) this.#settle(job, error, undefined);
    }
  }

  /** Setting up retries adds about 10% to the cost of a round, so it is done only if the round fails or is slow. */
  #succeedsSoon(round: Promise<void>): Promise<boolean> {
    return new Promise((resolve) => {
      this.#endQuickWait = resolve;
      round.then(
        () => resolve(true),
        () => resolve(false),
      );
      this.#quickTimer ??= this.#leaders.cluster.dependencies.clock.after(QUICK_ROUND_MS, () => {
        this.#quickTimer = undefined;
        this.#endQuickWait?.(false);
      });
    });
  }

  async #sendRound(jobs: readonly PendingJob[]): Promise<void> {
    const { cluster, topic } = this.#leaders;
    const known = cluster.lastKnownTopic(topic) ?? (await cluster.topic(topic));
    const count = known.partitions.length;
    if (count === 1) return this.#append(0, count, jobs.filter(isPending));
    const partitions = [...known.partitions.keys()];
    for (const job of jobs) {
      const id = Buffer.from(job.id);
      job.partition = partitionOfKey(id, count);
      if (job.record.key !== null && !id.equals(job.record.key)) this.#settle(job, idWithKey(topic), undefined);
    }
    const pending = (test: (job: PendingJob) => boolean): PendingJob[] =>
      jobs.filter((job) => isPending(job) && test(job));
    await allEnded(
      partitions.map((each) =>
        this.#probe(
          each,
          count,
          pending((job) => job.partition !== each),
        ),
      ),
    );
    await allEnded(
      partitions.map((each) =>
        this.#append(
          each,
          count,
          pending((job) => job.partition === each),
        ),
      ),
    );
  }

  async #probe(partition: number, count: number, jobs: readonly PendingJob[]): Promise<void> {
    if (jobs.length === 0) return;
    for (const [index, found] of (await this.#request(partition, count, jobs, null)).entries()) {
      if (found.offset < 0) continue;
      this.#settle(jobs[index]!, undefined, { ...found, topic: this.#leaders.topic, partition, isDuplicate: true });
    }
  }

  async #append(partition: number, count: number, jobs: readonly PendingJob[]): Promise<void> {
    if (jobs.length === 0) return;
    const { topic } = this.#leaders;
    try {
      const results = await this.#request(partition, count, jobs, this.#batchOf(jobs));
      for (const [index, job] of jobs.entries()) {
        const { offset, timestamp: time, isDuplicate } = results[index]!;
        const isDelayed = job.record.headers!.some(({ key }) => key === DELIVER_AT_HEADER);
        const timestamp = isDelayed && !isDuplicate ? job.record.timestamp : time;
        this.#settle(job, undefined, { topic, partition, offset, timestamp, isDuplicate });
      }
    } catch (error) {
      if (!(error instanceof SluiceError && BATCH_ERRORS.has(error.code))) throw error;
      if (jobs.length === 1) return this.#settle(jobs[0]!, error, undefined);
      await this.#append(partition, count, jobs.slice(0, jobs.length >> 1));
      await this.#append(partition, count, jobs.slice(jobs.length >> 1));
    }
  }

  #batchOf(jobs: readonly PendingJob[]): Buffer {
    const writer = new BatchWriter({ capacityBytes: jobs.reduce((sum, { bytes }) => sum + bytes, BATCH_HEADER_BYTES) });
    for (const { record } of jobs) writer.append(record.timestamp, record.key, record.value, record.headers);
    return writer.finish({ codec: this.#options.codec, level: this.#options.compressionLevel });
  }

  /** Without `records`, only checks whether the IDs exist. */
  async #request(
    partition: number,
    partitionCount: number,
    jobs: readonly PendingJob[],
    records: Buffer | null,
  ): Promise<SluiceAddJobsResponse['jobs']> {
    const { cluster, topic } = this.#leaders;
    const connection = this.#leaders.knownConnection(partition) ?? (await this.#leaders.connection(partition));
    const { clientId } = cluster.options.connection;
    const outgoing = records && { topic, count: jobs.length, bytes: records.length, clientId };
    const tooLarge = outgoing && errorIfOversized(outgoing, connection.versions.maxRequestBytes);
    if (tooLarge) throw tooLarge;
    const nowMs = cluster.dependencies.clock.monotonicMs();
    const sentMs = jobs.reduce((first, job) => Math.min(first, job.sentMs ?? Infinity), Infinity);
    const retryAgeMs = sentMs === Infinity ? 0 : Math.ceil(nowMs - sentMs) + 1;
    const probeIds = records === null ? jobs.map(({ id }) => id) : [];
    const body = {
      topic,
      partition,
      partitionCount,
      timeoutMs: this.#options.ackTimeoutMs,
      retryAgeMs,
      records,
      probeIds,
    };
    try {
      const results = this.#leaders.checked(await connection.request(sluiceAddJobs, body)).jobs;
      if (results.length === jobs.length) return results;
      throw new SluiceError(
        'MALFORMED_RESPONSE',
        `expected ${jobs.length} jobs in the response, but got ${results.length}`,
      );
    } catch (error) {
      if (records !== null && mayRetry(error)) for (const job of jobs) job.sentMs ??= nowMs;
      throw error;
    }
  }

  #settle(job: PendingJob, error: SluiceError | undefined, receipt: Receipt | undefined): void {
    const { callback } = job;
    if (callback === undefined) return;
    job.callback = undefined;
    this.#buffer.release(job.bytes);
    callback(error, receipt);
  }

  /** Jobs that are still unacknowledged after `timeoutMs` fail. */
  async close(timeoutMs: number): Promise<void> {
    this.#isClosing = true;
    if (this.#sending === undefined) return;
    await withTimeout(this.#leaders.cluster.dependencies.clock, timeoutMs, this.#sending);
    const error = notAcknowledged(`jobs were not acknowledged within ${timeoutMs} ms of closing the queue`, undefined);
    this.#buffer.failAll(error);
    this.#giveUp.abort(error);
    await this.#sending;
  }
}

function isPending(job: PendingJob): boolean {
  return job.callback !== undefined;
}

/** Rejects only after all requests have settled, so that a retry never overlaps them. */
async function allEnded(requests: readonly Promise<void>[]): Promise<void> {
  await Promise.allSettled(requests);
  await Promise.all(requests);
}

function idWithKey(topic: string): SluiceError {
  return invalidOption(
    `a job cannot have both an id and a key, because queue ${topic} has multiple partitions and only one of them can select the partition`,
    'Omit the id or the key, or use a queue with one partition.',
  );
}
