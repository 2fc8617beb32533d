/**
 * Sends records. `send` returns a promise for each record. `write` is cheaper and returns none: it returns false when the buffer
 * is full, `drained` waits for space, and `flush` waits for all records and reports failures. Both have copied the bytes
 * of the record when they return.
 */

import type { Int64 } from '../../common/base/bytes/int64.ts';
import { queueMicrotask } from '../../common/base/clock.ts';
import { SluiceError } from '../../common/base/errors.ts';
import { onAbort } from '../../common/base/scheduling/waiting.ts';
import type { Offset, Timestamp, TopicPartition } from '../../common/base/units.ts';
import { ErrorCode } from '../../common/protocol/error-codes.ts';
import { shown } from '../base/arguments.ts';
import { Contact, type Stall } from '../base/contact.ts';
import { aborted, asSluiceError, clientClosed, mayRetry, permanentBrokerError } from '../base/errors.ts';
import type { Cluster } from '../cluster/cluster.ts';
import type { TopicInfo } from '../cluster/metadata-cache.ts';
import { allDependents, type OutputDependent } from '../cluster/pending-output.ts';
import { BatchBuffers } from './batch-buffers.ts';
import { type ProducerOptions, type ResolvedProducerOptions, resolveProducerOptions } from './options.ts';
import { PartitionQueue } from './partition-queue.ts';
import { choosePartitioner, type Partitioner } from './partitioner.ts';
import type { AcknowledgedBatch, BatchOutcome, PendingBatch, RecordListener } from './pending-batch.ts';
import {
  checkRecordSize,
  copyRecord,
  type ProducerRecord,
  recordBytes,
  toBytes,
  toHeaders,
} from './producer-record.ts';
import { bufferFull, SendBuffer, type SpaceListener } from './send-buffer.ts';
import { notAcknowledged, Sender } from './sender.ts';
import type { SenderCounters } from './sender-counters.ts';
import { Transactions } from './transactions.ts';

/** The location of an acknowledged record. */
export interface Receipt extends TopicPartition {
  /** -1 if the broker did not return it, with acks 0 or for a duplicate. */
  readonly offset: Offset;
  readonly timestamp: Timestamp;
  /** Only for jobs with an ID: true if the receipt describes a job that was already in the queue. */
  readonly isDuplicate?: boolean;
}

export interface ProducerTotals {
  readonly acknowledgedRecords: number;
  readonly failedRecords: number;
  readonly bufferedBytes: number;
}

/** Totals since the producer was created, and the state of its buffer. */
export interface ProducerMetrics extends ProducerTotals, Readonly<SenderCounters> {
  /** The number of `send` calls waiting for buffer space. */
  readonly waitingForRoom: number;
}

/** Called once per record, either with an error or with a receipt and what the broker returned for the record's batch. */
export type DeliveryCallback = (
  error: SluiceError | undefined,
  receipt: Receipt | undefined,
  batch?: AcknowledgedBatch,
) => void;

export interface ProducerCloseOptions {
  /**
   * How long to wait for acknowledgments before the remaining records fail with DELIVERY_TIMED_OUT. Default: no
   * separate timeout.
   */
  readonly timeoutMs?: number;
}

/**
 * A send call that a signal can abort. Aborting removes its records from unsent batches. If a batch has already been
 * sent, the error says that the records may still be written.
 */
export class AbortableSend {
  readonly signal: AbortSignal;
  /** One function for each record in a batch. It withdraws the record and returns false if the batch was sent. */
  readonly #withdrawals: (() => boolean)[] = [];

  constructor(signal: AbortSignal) {
    this.signal = signal;
  }

  onBatched(withdraw: () => boolean): void {
    this.#withdrawals.push(withdraw);
  }

  /** Resolves like `sent`, or rejects with ABORTED as soon as the signal fires. */
  unlessAborted<T>(sent: Promise<T>): Promise<T> {
    return new Promise((resolve, reject) => {
      const detach = onAbort(this.signal, () => reject(this.#withdrawAll()));
      sent.then(resolve, reject).finally(detach);
    });
  }

  #withdrawAll(): SluiceError {
    let isSent = false;
    for (const withdraw of this.#withdrawals.splice(0)) if (!withdraw()) isSent = true;
    if (!isSent) return aborted(this.signal);
    const message = 'the operation was aborted, but records that were already sent may be written anyway';
    return new SluiceError('ABORTED', message, { cause: this.signal.reason });
  }
}

interface BufferedRecord {
  readonly record: ProducerRecord;
  readonly bytes: number;
  readonly callback: DeliveryCallback | undefined;
  readonly call: AbortableSend | undefined;
}

/** A record that waits for the metadata of its topic. */
interface UnroutedRecord extends BufferedRecord {
  readonly acceptedMs: number;
}

/** The metadata of a topic and its queues by partition. */
interface TopicState {
  info: TopicInfo | undefined;
  /** Settles when the metadata has arrived and the unrouted records are in their queues or have failed. */
  loading: Promise<void> | undefined;
  /** The current step of `loading`, which goes on for as long as new records arrive. */
  lookup?: Promise<void>;
  readonly contact: Contact;
  readonly unrouted: UnroutedRecord[];
  readonly queues: PartitionQueue[];
}

/** `write` throws if a caller ignores backpressure and fills the buffer to this multiple of its limit. */
const MAX_OVERFILL = 4;

let producers = 0;

export class ProducerCore implements AsyncDisposable {
  readonly #cluster: Cluster;
  readonly #options: ResolvedProducerOptions;
  readonly #sender: Sender;
  readonly #partitioner: Partitioner;
  readonly #topics = new Map<string, TopicState>();
  readonly #buffer: SendBuffer;
  readonly #batchBuffers = new BatchBuffers();
  /** Undefined without `transactionalId`. */
  readonly #transactions: Transactions | undefined;
  #acknowledgedRecords = 0;
  #failedRecords = 0;
  /** The first failure of a record without a callback since the last `flush`, and since the last `takeWriteFailure`. */
  #failureForFlush: SluiceError | undefined;
  #failureForWrite: SluiceError | undefined;
  readonly #waitingFlushes = new Set<{ failure: SluiceError | undefined }>();
  /** Why the metadata of a topic is still missing. */
  #metadataFailure: SluiceError | undefined;
  /** Fires when `close` stops waiting, with the error of records that wait for metadata as its reason. */
  readonly #giveUp = new AbortController();
  /** `close` was called: records that wait for space are still sent, but no further ones are accepted. */
  #isClosing = false;
  #closed = false;
  #recentWallMs: number | undefined;

  /** The cluster is shared and stays open when the producer is closed. */
  constructor(cluster: Cluster, options: ProducerOptions = {}) {
    this.#cluster = cluster;
    this.#options = resolveProducerOptions(options);
    const { partitioner, batchBytes, lingerMs } = this.#options;
    const stickiness = { batchBytes, lingerMs, nowMs: () => this.#approximateWallMs() };
    this.#partitioner = choosePartitioner(partitioner, cluster.dependencies.random, stickiness);
    const { bufferBytes: limitBytes, maxBlockMs: waitMs } = this.#options;
    this.#buffer = new SendBuffer(cluster.dependencies.clock, {
      limitBytes,
      waitMs,
      findCause: () => this.#findCause(),
    });
    this.#sender = new Sender(cluster, this.#options, (batch, outcome) => this.#onSettled(batch, outcome));
    this.#sender.hasBlockedCallers = () => this.#buffer.waiting > 0;
    this.#sender.onIdentityChanged = () => {
      for (const { queues } of this.#topics.values()) for (const queue of queues) queue?.restart();
    };
    this.#sender.onTopicRefreshed = (info) => {
      this.#stateOf(info.name).info = info;
    };
    const { transactionalId, transactionTimeoutMs: timeoutMs } = this.#options;
    if (transactionalId === undefined) return;
    const connectionName = `producer-${++producers}`;
    const parts = { sender: this.#sender, flush: () => this.flush() };
    this.#transactions = new Transactions(cluster, { transactionalId, timeoutMs, connectionName }, parts);
  }

  /** The transactions of a producer with a `transactionalId`, which sends records only in them. Throws NO_TRANSACTION. */
  get transactions(): Transactions {
    if (this.#transactions !== undefined) return this.#transactions;
    throw new SluiceError('NO_TRANSACTION', 'the producer has no transactionalId', {
      remedy: 'Set transactionalId, for example to the service name plus the instance number.',
    });
  }

  /** Why records are not acknowledged at the moment, if it is known. */
  #findCause(): SluiceError | undefined {
    return this.#metadataFailure ?? this.#sender.currentFailure;
  }

  /** A topic whose records have made no progress for longer than the grace period. */
  findStall(nowMs: number): Stall | undefined {
    const lookups = [...this.#topics].map(([topic, { contact }]) => contact.stall(nowMs, `send to topic ${topic}`));
    return [...lookups, ...this.#sender.stalls(nowMs)].find(Boolean);
  }

  /** Keeps the error of a record that was written without a callback, for `flush` and `takeWriteFailure`. */
  reportWriteFailure(error: SluiceError, dependent?: OutputDependent): void {
    dependent?.onWriteFailed(error);
    for (const flush of this.#waitingFlushes) flush.failure ??= error;
    this.#failureForFlush ??= error;
    this.#failureForWrite ??= error;
  }

  /** Returns such an error once. `flush` still rejects, because callers take its success to mean that all records are written. */
  takeWriteFailure(): SluiceError | undefined {
    const failure = this.#failureForWrite;
    this.#failureForWrite = undefined;
    return failure;
  }

  get bufferedBytes(): number {
    return this.#buffer.bytes;
  }

  get bufferLimitBytes(): number {
    return this.#options.bufferBytes;
  }

  /** Records carry schema IDs from the cluster's own registry, so buffered ones fail if the client moves to another cluster. */
  useClusterSchemas(): void {
    this.#sender.schemaGeneration = this.#cluster.generation;
  }

  get totals(): ProducerTotals {
    return {
      acknowledgedRecords: this.#acknowledgedRecords,
      failedRecords: this.#failedRecords,
      bufferedBytes: this.#buffer.bytes,
    };
  }

  get metrics(): ProducerMetrics {
    return { ...this.totals, ...this.#sender.counters, waitingForRoom: this.#buffer.waiting };
  }

  /**
   * Sends a record and resolves when it is acknowledged. If the buffer is full, it waits for space first. Rejects with
   * DELIVERY_TIMED_OUT, RECORD_TOO_LARGE, BUFFER_FULL, or the error that the broker returned. When the signal fires, it rejects with
   * ABORTED. The message says if the record was already sent and may be written.
   */
  send(record: ProducerRecord, { signal }: { readonly signal?: AbortSignal } = {}): Promise<Receipt> {
    const call = signal === undefined ? undefined : new AbortableSend(signal);
    const sent = new Promise<Receipt>((resolve, reject) => {
      this.deliver(
        record,
        (error, receipt) => {
          if (receipt === undefined) reject(error);
          else resolve(receipt);
        },
        call,
      );
    });
    return call?.unlessAborted(sent) ?? sent;
  }

  /** Like `send`, with a callback instead of a promise. */
  deliver(record: ProducerRecord, callback: DeliveryCallback, call?: AbortableSend): void {
    if (this.#isClosing) callback(clientClosed(), undefined);
    else if (this.#buffer.hasSpace) this.#writeOrFail(record, callback, call);
    else this.#deliverWhenSpace(copyRecord(record), callback, call);
  }

  #deliverWhenSpace(record: ProducerRecord, callback: DeliveryCallback, call: AbortableSend | undefined): void {
    this.#waitForSpace((failure) => {
      if (failure === undefined || call?.signal.aborted === true) this.#writeOrFail(record, callback, call);
      else callback(failure, undefined);
    });
  }

  #writeOrFail(record: ProducerRecord, callback: DeliveryCallback, call: AbortableSend | undefined): void {
    if (call?.signal.aborted === true) {
      callback(aborted(call.signal), undefined);
      return;
    }
    try {
      this.#accept(record, callback, call);
    } catch (error) {
      callback(asSluiceError(error), undefined);
    }
  }

  /**
   * Puts a record into the buffer without a promise. Returns false if the buffer is full: `await drained()` before the next one.
   * The result goes to `callback`; without one, `flush` reports a failure. Throws RECORD_TOO_LARGE, BUFFER_FULL,
   * PARTITIONER_FAILED, and UNKNOWN_TOPIC_OR_PARTITION if the partition does not exist.
   */
  write(record: ProducerRecord, callback?: DeliveryCallback): boolean {
    if (this.#isClosing) throw clientClosed();
    return this.#accept(record, callback);
  }

  #accept(record: ProducerRecord, callback: DeliveryCallback | undefined, call?: AbortableSend): boolean {
    const bytes = this.#reserve(record);
    const state = this.#stateOf(record.topic);
    if (state.info === undefined) {
      state.unrouted.push({
        record: copyRecord(record),
        bytes,
        callback,
        call,
        acceptedMs: this.#cluster.dependencies.clock.monotonicMs(),
      });
    } else this.#append(state, state.info, { record, bytes, callback, call });
    return this.#buffer.hasSpace;
  }

  /** Resolves when the buffer has space. Rejects with BUFFER_FULL or CLIENT_CLOSED. */
  drained(): Promise<void> {
    if (this.#buffer.hasSpace) return Promise.resolve();
    return new Promise((resolve, reject) => {
      this.#waitForSpace((error) => (error === undefined ? resolve() : reject(error)));
    });
  }

  #waitForSpace(listener: SpaceListener): void {
    this.#buffer.whenSpace(listener);
    // Wakes the sender, because batches do not linger while a caller waits.
    if (this.#buffer.waiting === 1) this.#sender.wakeUp();
  }

  /**
   * Sends all records so far without lingering, including those that wait for space in the buffer, and resolves when
   * each is acknowledged or has failed. Rejects with the first failure, since the last flush, of a record that was
   * written without a callback. Nothing says whose record that was, so every flush that is waiting rejects. `deferred`
   * resolves when the caller has passed on the records that it holds back.
   */
  async flush(deferred?: Promise<void>): Promise<void> {
    const flush = { failure: this.#failureForFlush };
    this.#waitingFlushes.add(flush);
    try {
      if (deferred !== undefined) await deferred;
      await this.sendBuffered();
    } finally {
      this.#waitingFlushes.delete(flush);
    }
    if (flush.failure === undefined) return;
    // If another flush has reported this failure, a newer one is left for the next flush.
    if (flush.failure === this.#failureForFlush) {
      this.#failureForFlush = undefined;
      this.#failureForWrite = undefined;
    }
    throw flush.failure;
  }

  /** Like `flush`, but leaves a failure for the application to find. */
  async sendBuffered(): Promise<void> {
    this.#sender.flushing++;
    try {
      if (this.#buffer.waiting > 0) await this.#waitForEarlierCallers();
      for (const { loading } of this.#topics.values()) await loading;
      const pending = this.#sender.pending().map((batch) => batch.settled());
      this.#sender.wakeUp();
      await Promise.all(pending);
    } finally {
      this.#sender.flushing--;
    }
  }

  /** Like `sendBuffered`, but lets batches linger. */
  async whenSettled(): Promise<void> {
    if (this.#buffer.waiting > 0) await this.#waitForEarlierCallers();
    const nowMs = this.#cluster.dependencies.clock.monotonicMs();
    for (const state of this.#topics.values())
      while (state.loading !== undefined && (state.unrouted[0]?.acceptedMs ?? Infinity) <= nowMs) await state.lookup;
    await Promise.all(this.#sender.pending().map((batch) => batch.settled()));
  }

  /**
   * Resolves when all callers waiting for space have been admitted or have failed. Callers are served in FIFO order.
   */
  #waitForEarlierCallers(): Promise<void> {
    return new Promise((resolve) => this.#waitForSpace(() => resolve()));
  }

  /**
   * Rejects new records and flushes. Records still unacknowledged after `timeoutMs` fail. May reject like `flush`, but
   * closes the producer regardless.
   */
  async close({ timeoutMs = Infinity }: ProducerCloseOptions = {}): Promise<void> {
    if (this.#closed) return;
    this.#isClosing = true;
    const { clock } = this.#cluster.dependencies;
    const timer = timeoutMs === Infinity ? undefined : clock.after(timeoutMs, () => this.failRest(timeoutMs));
    try {
      await this.flush();
    } finally {
      timer?.cancel();
      this.#closed = true;
      this.#buffer.failAll(clientClosed());
      this.#sender.failAll(clientClosed());
      await this.#transactions?.close();
    }
  }

  /** Fails all records that are not acknowledged, because `close` may not wait any longer. */
  failRest(timeoutMs: number): void {
    const limit = `within ${timeoutMs} ms of closing the producer`;
    const error = notAcknowledged(`records were not acknowledged ${limit}`, this.#findCause());
    // Fail blocked callers first, because failing the batches would free space and admit them.
    this.#buffer.failAll(error);
    this.#giveUp.abort(error);
    this.#sender.failUnacknowledged(limit);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.close();
  }

  /** Checks a record and reserves space for it in the buffer. */
  #reserve(record: ProducerRecord): number {
    if (this.#closed || this.#cluster.closing.aborted) throw clientClosed();
    this.#transactions?.onRecord();
    const bytes = recordBytes(record);
    checkRecordSize(bytes, this.#options.maxRequestBytes);
    if (this.#buffer.bytes > this.#options.bufferBytes * MAX_OVERFILL) {
      throw bufferFull(`${this.#buffer.bytes} bytes are not acknowledged`);
    }
    this.#buffer.bytes += bytes;
    return bytes;
  }

  #append(
    state: TopicState,
    info: TopicInfo,
    { record, bytes, callback, call }: BufferedRecord,
    acceptedMs?: number,
  ): void {
    const key = toBytes(record.key ?? null);
    const value = toBytes(record.value);
    // Uses the newest metadata, whose partition count may differ. If it was invalidated, the previous one still applies.
    const topic = this.#cluster.lastKnownTopic(record.topic) ?? info;
    state.info = topic;
    const partition = this.#choosePartition(topic, { record, bytes, key, value });
    state.queues[partition] ??= new PartitionQueue(record.topic, partition, this.#options, this.#batchBuffers);
    const queue = state.queues[partition];
    queue.topicId = topic.id;
    const { clock } = this.#cluster.dependencies;
    const wallMs = record.timestamp === undefined ? clock.wallMs() : this.#approximateWallMs();
    const timestamp = record.timestamp ?? wallMs;
    const batchesBefore = queue.waiting.length;
    const batch =
      queue.openBatch(bytes, record.unit, wallMs) ?? queue.newBatch(bytes, acceptedMs ?? clock.monotonicMs(), wallMs);
    const recordIndex = batch.append(
      timestamp,
      key,
      value,
      record.headers === undefined ? undefined : toHeaders(record.headers),
    );
    batch.reservedBytes += bytes;
    if (record.unit !== batch.lastUnit) batch.beginUnit(record.unit, recordIndex);
    if (callback === undefined) batch.addUnreported(recordIndex, record.dependent);
    // The closures are created in separate functions. Inline, V8 would allocate their variables for every record, and keep the
    // record in memory until its batch is settled.
    else batch.onSettled(recordIndex, listenerOf(callback, queue, timestamp));
    if (call !== undefined) this.#allowWithdrawal(call, queue, batch, recordIndex);
    // Wakes the sender only for a new batch or a full one, because other records do not change when a batch is sent.
    if (queue.waiting.length !== batchesBefore || batch.bytes >= queue.batchBytes) this.#sender.enqueue(queue);
  }

  /** Reads the clock once for the records of a synchronous run. Reading it for each would slow `sendAll` down by a quarter. */
  #approximateWallMs(): number {
    if (this.#recentWallMs === undefined) {
      this.#recentWallMs = this.#cluster.dependencies.clock.wallMs();
      void Promise.resolve().then(this.#forgetWallMs);
    }
    return this.#recentWallMs;
  }

  readonly #forgetWallMs = (): void => {
    this.#recentWallMs = undefined;
  };

  #allowWithdrawal(call: AbortableSend, queue: PartitionQueue, batch: PendingBatch, index: number): void {
    call.onBatched(() => this.#sender.withdraw(queue, batch, index, aborted(call.signal)));
  }

  /** The partition for a record. Throws, and releases the record's space, if there is no such partition. */
  #choosePartition(
    topic: TopicInfo,
    {
      record,
      bytes,
      key,
      value,
    }: { record: ProducerRecord; bytes: number; key: Uint8Array | null; value: Uint8Array | null },
  ): number {
    let failure: SluiceError;
    try {
      const partition = record.partition ?? this.#partitioner(topic, key, value);
      if (!Number.isInteger(partition)) throw new TypeError(`it returned ${shown(partition)}, not a whole number`);
      if (topic.partitions[partition] !== undefined) return partition;
      failure = permanentBrokerError(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, `${record.topic}-${partition}`);
    } catch (cause) {
      const remedy = "Fix the partitioner. See the error's cause property for details.";
      failure = new SluiceError('PARTITIONER_FAILED', `the partitioner failed for a record of topic ${topic.name}`, {
        cause,
        remedy,
      });
    }
    this.#buffer.release(bytes);
    throw failure;
  }

  #stateOf(topic: string): TopicState {
    let state = this.#topics.get(topic);
    if (state === undefined) {
      state = { info: undefined, loading: undefined, contact: new Contact(), unrouted: [], queues: [] };
      this.#topics.set(topic, state);
    }
    if (state.info === undefined) state.loading ??= this.#loadTopic(topic, state);
    return state;
  }

  /** Requests the metadata of a topic until it arrives, or until all waiting records have failed. */
  async #loadTopic(topic: string, state: TopicState): Promise<void> {
    // Lets the caller add the first record.
    await undefined;
    while (state.info === undefined && state.unrouted.length > 0) {
      state.lookup = this.#loadTopicOnce(topic, state);
      await state.lookup;
    }
    state.loading = undefined;
  }

  /** Requests the metadata for as long as the oldest record may wait, then moves the records to their queues. */
  async #loadTopicOnce(topic: string, state: TopicState): Promise<void> {
    const { clock } = this.#cluster.dependencies;
    const { operationTimeoutMs, backoff } = this.#cluster.options;
    const limitMs = Math.min(operationTimeoutMs, this.#options.deliveryTimeoutMs);
    const timeoutMs = Math.max(0, state.unrouted[0]!.acceptedMs + limitMs - clock.monotonicMs());
    const onFailure = (error: SluiceError): void => {
      this.#metadataFailure = error;
    };
    const { signal } = this.#giveUp;
    try {
      const info = await this.#cluster.topic(topic, {
        create: this.#options.createTopics,
        timeoutMs,
        onFailure,
        signal,
        holdsUp: { action: `send to topic ${topic}`, contact: state.contact },
      });
      this.#metadataFailure = undefined;
      state.info = info;
      for (const unrouted of state.unrouted.splice(0)) this.#route(state, info, unrouted);
    } catch (failure) {
      const limit = `within ${limitMs} ms`;
      const error: unknown = signal.aborted
        ? signal.reason
        : isTimeout(failure)
          ? notAcknowledged(`records for ${topic} were not acknowledged ${limit}`, failure)
          : failure;
      // Later records may wait longer, except those that would time out shortly as well.
      const toleranceMs = Math.min(2 * backoff.maxMs, limitMs / 4);
      const failedMs = mayRetry(error) && !signal.aborted ? clock.monotonicMs() + toleranceMs - limitMs : Infinity;
      const firstToKeep = state.unrouted.findIndex(({ acceptedMs }) => acceptedMs > failedMs);
      for (const unrouted of state.unrouted.splice(0, firstToKeep < 0 ? Infinity : Math.max(1, firstToKeep))) {
        this.#buffer.release(unrouted.bytes);
        this.#failUnrouted(unrouted, asSluiceError(error));
      }
    }
  }

  #route(state: TopicState, info: TopicInfo, unrouted: UnroutedRecord): void {
    if (unrouted.call?.signal.aborted === true) {
      this.#buffer.release(unrouted.bytes);
      unrouted.callback?.(aborted(unrouted.call.signal), undefined);
      return;
    }
    try {
      this.#append(state, info, unrouted, unrouted.acceptedMs);
    } catch (error) {
      this.#failUnrouted(unrouted, asSluiceError(error));
    }
  }

  #failUnrouted({ record, callback }: UnroutedRecord, error: SluiceError): void {
    this.#failedRecords++;
    this.#transactions?.onFailure(error);
    if (callback === undefined) this.reportWriteFailure(error, record.dependent);
    else callSafely(callback, error, undefined);
  }

  #onSettled(batch: PendingBatch, outcome: BatchOutcome): void {
    if (outcome.ok) {
      this.#acknowledgedRecords += batch.count;
    } else {
      this.#failedRecords += batch.count;
      this.#transactions?.onFailure(outcome.error);
      if (batch.unreported > 0) this.reportWriteFailure(outcome.error, allDependents(batch.dependents));
    }
    this.#buffer.release(batch.reservedBytes);
  }
}

/** Rethrows errors from the application's callback in a microtask, so that they cannot disrupt the sender. */
function callSafely(
  callback: DeliveryCallback,
  error: SluiceError | undefined,
  receipt: Receipt | undefined,
  batch?: AcknowledgedBatch,
): void {
  try {
    callback(error, receipt, batch);
  } catch (failure) {
    queueMicrotask(() => {
      throw failure;
    });
  }
}

function listenerOf(
  callback: DeliveryCallback,
  { topic, partition }: TopicPartition,
  timestamp: Int64,
): RecordListener {
  return (outcome, index) => {
    if (!outcome.ok) return callSafely(callback, outcome.error, undefined);
    const offset = outcome.baseOffset < 0 ? -1 : outcome.baseOffset + index;
    const actualTimestamp = outcome.appendTimestamp < 0 ? Number(timestamp) : outcome.appendTimestamp;
    callSafely(callback, undefined, { topic, partition, offset, timestamp: actualTimestamp }, outcome);
  };
}

/** Whether a broker did not answer in time, or not at all. More specific errors are reported unchanged. */
function isTimeout(error: unknown): error is SluiceError {
  return error instanceof SluiceError && error.code === 'REQUEST_TIMED_OUT';
}
