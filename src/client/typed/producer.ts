/**
 * The public producer, with typed keys and values and `bigint` offsets. It delegates to `producer/producer-core.ts`.
 */

import { queueMicrotask } from '../../common/base/clock.ts';
import { SluiceError } from '../../common/base/errors.ts';
import { exactTimestampOf } from '../../common/base/exact-values.ts';
import { type Instant, toEpochMs } from '../../common/base/instant.ts';
import { withTimeout } from '../../common/base/scheduling/waiting.ts';
import type { Timestamp } from '../../common/base/units.ts';
import {
  abortSignal,
  callback as aFunction,
  anObject,
  atLeast,
  checked,
  checkOptions,
  fields,
  iterable,
  optional,
  recordHeaders,
} from '../base/arguments.ts';
import { describeFailure } from '../base/describe-failure.ts';
import { type Serializer, serialized, serializer } from '../base/serializers.ts';
import { type Closable, HANDLER_TIMEOUT_MS, Shutdown } from '../base/shutdown.ts';
import { knownOptions, rejectDryRun, rejectUnknownOptions } from '../base/unknown-options.ts';
import { withJson } from '../base/with-json.ts';
import type { Cluster } from '../cluster/cluster.ts';
import type { OutputDependent, OutputSource } from '../cluster/pending-output.ts';
import type { CallingHandler } from '../cluster/transactional-consumer.ts';
import type { ReceivedBatch } from '../consumer/delivery/received-batch.ts';
import { callingHandler } from '../consumer/handlers/calling-handler.ts';
import type { ProducerOptions } from '../producer/options.ts';
import {
  AbortableSend,
  type Receipt as InnerReceipt,
  type ProducerCloseOptions,
  ProducerCore,
  type ProducerMetrics,
} from '../producer/producer-core.ts';
import { copyRecord } from '../producer/producer-record.ts';
import { readProcessWrite } from '../producer/read-process-write.ts';
import { SchemaSends } from '../schemas/schema-sends.ts';
import { snapshotSerializer } from '../schemas/snapshots.ts';
import { MetricsPusher } from '../telemetry/metrics-pusher.ts';
import { producerMetrics } from '../telemetry/standard-metrics.ts';
import { type RecordSink, tracedProducer } from '../telemetry/traced-producer.ts';
import type { Consumer } from './consumer.ts';
import { rejectMisspelledFields } from './misspelled-fields.ts';
import { transactionalConsumer } from './transactional-consumers.ts';

export interface ClientProducerOptions<K, V> extends ProducerOptions {
  readonly key: Serializer<K>;
  readonly value: Serializer<V>;
}

/** A record to send. */
export interface OutgoingRecord<K, V> {
  readonly topic: string;
  /** The target partition. Default: chosen by the partitioner. */
  readonly partition?: number;
  readonly key?: K | null;
  /** The value, which is required. Null is a tombstone: compaction removes earlier records with the same key. */
  readonly value: V | null;
  /** The record headers, as an object. Use an array if you need duplicate names. */
  readonly headers?:
    | Readonly<Record<string, Uint8Array | string | null>>
    | readonly { readonly key: string; readonly value: Uint8Array | string | null }[];
  /**
   * Milliseconds since the epoch, a `Date`, or a `Temporal.Instant`, which is rounded down to a millisecond. Default: the
   * current time, which `sendAll` reads once for all its records.
   */
  readonly timestamp?: Timestamp | Date | Instant;
  /** The `exactTimestamp` of a consumed record. Written in place of `timestamp` if it rounds to `timestamp`. */
  readonly exactTimestamp?: bigint;
}

/** The location of an acknowledged record. */
export interface Receipt {
  readonly topic: string;
  readonly partition: number;
  /** The record's offset, or -1n if the broker did not return one, as with `acks: 0` or a deduplicated retry. */
  readonly offset: bigint;
  /** Set by the broker if the topic uses log append time. */
  readonly timestamp: Timestamp;
}

/** Called once per record, either with an error or with a receipt. */
export type DeliveryCallback = (error: SluiceError | undefined, receipt: Receipt | undefined) => void;

export interface SendSettings {
  /**
   * Aborting rejects the call with ABORTED and discards its unsent records. Records already sent may still be written.
   */
  readonly signal?: AbortSignal;
}

/**
 * Sends records and commits offsets that become visible together, when the transaction commits. Once the transaction has ended,
 * its methods fail with NO_TRANSACTION.
 */
export interface Transaction<K, V> {
  /** Sends a record in this transaction, and resolves when it is acknowledged. */
  send(record: OutgoingRecord<K, V>, settings?: SendSettings): Promise<Receipt>;
  /** Sends records in this transaction, and resolves with their receipts in the same order. */
  sendAll(records: Iterable<OutgoingRecord<K, V>>, settings?: SendSettings): Promise<Receipt[]>;
  /** Buffers a record without a promise. Returns false if the buffer is full: await the producer's `drained()`. */
  write(record: OutgoingRecord<K, V>, callback?: DeliveryCallback): boolean;
  /**
   * Commits the offsets of all records the consumer has delivered, including the current record or batch. Requires
   * `autoCommit: false` on the consumer. If the transaction later aborts, these records are redelivered.
   *
   * While `run` or `runBatches` is active, it commits only the calling handler's records. Each call may commit them once, while it
   * is running: offsets from a timer, or from a second transaction after the commit, end the loop with an error.
   */
  commitOffsets(consumer: Consumer<unknown, unknown>): Promise<void>;
}

/** Leaves most of the buffer to each call of a handler of `process`, which may write without waiting for space. */
const MAX_FILL_SHARE_OF_BUFFER = 0.125;

type InnerRecord = Parameters<ProducerCore['write']>[0];

/** Kept outside the class, whose members are public API. */
export let closableProducer: <K, V>(
  producer: Producer<K, V>,
) => Required<Pick<Closable, 'flush' | 'close' | 'abort'>> & Closable;

/** A producer, created by `client.producer()`. */
export class Producer<K, V> implements AsyncDisposable {
  readonly #cluster: Cluster;
  readonly #producer: ProducerCore;
  readonly #key: Serializer<K>;
  readonly #value: Serializer<V>;
  readonly #schemas: SchemaSends | undefined;
  readonly #isTransactional: boolean;
  readonly #onClosed: () => void;
  readonly #pusher: MetricsPusher<ProducerMetrics> | undefined;
  #chosenSink: RecordSink | undefined;
  #hasWarnedOfRounding = false;
  #shutdown: Shutdown | undefined;
  readonly #output: OutputSource = {
    // A caller waits for space only while the buffer holds records.
    isPending: () => this.#producer.bufferedBytes > 0 || this.#schemas?.waiting !== undefined,
    whenSettled: async ({ flush }) => {
      await this.#schemas?.waiting;
      await (flush ? this.#producer.sendBuffered() : this.#producer.whenSettled());
    },
    describeOutage: (nowMs) => {
      const stall = this.#producer.findStall(nowMs);
      if (stall === undefined) return this.#schemas?.waiting && 'is waiting for the schema registry';
      const { cause } = stall.contact;
      // Without any broker, a commit would fail too, and the client already reports that outage.
      if (cause instanceof SluiceError && cause.code === 'CLUSTER_UNREACHABLE') return undefined;
      return `cannot ${stall.action}: ${describeFailure(cause)}`;
    },
  };

  constructor(
    cluster: Cluster,
    { key, value, ...options }: ClientProducerOptions<K, V>,
    onClosed: () => void,
    create = (settings: ProducerOptions): ProducerCore => new ProducerCore(cluster, settings),
  ) {
    checkOptions({ key, value }, { key: serializer, value: serializer });
    this.#producer = create(options);
    this.#cluster = cluster;
    this.#schemas = SchemaSends.for(cluster, key, value);
    if (this.#schemas?.usesBuiltInRegistry) this.#producer.useClusterSchemas();
    this.#key = this.#schemas === undefined ? key : (this.#schemas.key ?? snapshotSerializer(key));
    this.#value = this.#schemas === undefined ? value : (this.#schemas.value ?? snapshotSerializer(value));
    this.#isTransactional = options.transactionalId !== undefined;
    if (!this.#isTransactional) cluster.output.sources.add(this.#output);
    this.#onClosed = onClosed;
    const metrics = producerMetrics(() => this.metrics, this.#producer.bufferLimitBytes);
    this.#pusher = cluster.options.pushMetrics ? new MetricsPusher(cluster, metrics) : undefined;
  }

  /** Looks for OpenTelemetry at the first record, because programs often create their producer while modules are loaded. */
  #sink(): RecordSink {
    if (this.#chosenSink !== undefined) return this.#chosenSink;
    const { tracing, connection } = this.#cluster.options;
    this.#chosenSink = tracing ? tracedProducer(this.#producer, connection.clientId ?? undefined) : this.#producer;
    return this.#chosenSink;
  }

  /**
   * Sends a record and resolves when it is acknowledged, first waiting for buffer space if necessary. Rejects with
   * SERIALIZATION_FAILED, RECORD_TOO_LARGE, BUFFER_FULL, DELIVERY_TIMED_OUT or a broker error. If the signal is
   * aborted, rejects with ABORTED, and the error message says whether the record was already sent and may still be
   * written. With a `transactionalId`, it rejects with NO_TRANSACTION, as do `sendAll` and `write`: see `transaction`.
   */
  send(record: OutgoingRecord<K, V>, settings?: SendSettings): Promise<Receipt> {
    return this.#isTransactional ? Promise.reject(outsideTransaction('send')) : this.#send(record, settings);
  }

  #send(record: OutgoingRecord<K, V>, settings: SendSettings | undefined): Promise<Receipt> {
    let call: AbortableSend | undefined;
    const sent = new Promise<Receipt>((resolve, reject) => {
      rejectDryRun('send', settings);
      call = abortable(settings);
      const onDelivery = (error: SluiceError | undefined, receipt: InnerReceipt | undefined): void => {
        if (receipt === undefined) reject(error);
        else resolve(toReceipt(receipt));
      };
      if (this.#mayPass(record)) this.#sink().deliver(this.#serialize(record), onDelivery, call);
      else this.#defer([record], ([copy]) => this.#sink().deliver(this.#serialize(copy!), onDelivery, call), reject);
    });
    return call?.unlessAborted(sent) ?? sent;
  }

  /**
   * Sends records and resolves with their receipts, in the same order, when all are acknowledged. Records for one partition
   * keep their order. If some fail, it rejects with the first error, but only after every record has succeeded or failed.
   */
  sendAll(records: Iterable<OutgoingRecord<K, V>>, settings?: SendSettings): Promise<Receipt[]> {
    return this.#isTransactional ? Promise.reject(outsideTransaction('sendAll')) : this.#sendAll(records, settings);
  }

  async #sendAll(records: Iterable<OutgoingRecord<K, V>>, settings: SendSettings | undefined): Promise<Receipt[]> {
    rejectDryRun('sendAll', settings);
    const call = abortable(settings);
    const given = checked('records', records, iterable, 'Use send for a single record.');
    const sent = new Promise<Receipt[]>((resolve, reject) => {
      const send = (list: Iterable<OutgoingRecord<K, V>>): void => resolve(this.#deliverAll(list, call));
      const schemas = this.#schemas;
      if (schemas === undefined) return send(given);
      // A generator may reuse its objects for the next record.
      const list = Array.isArray(given)
        ? given
        : Array.from(given, (record) => schemas.snapshot(checkedRecord(record)));
      if (list.every((record) => this.#mayPass(record))) send(list);
      else this.#defer(list, send, reject);
    });
    return call?.unlessAborted(sent) ?? sent;
  }

  #deliverAll(records: Iterable<OutgoingRecord<K, V>>, call: AbortableSend | undefined): Promise<Receipt[]> {
    // Reading the clock for each record would cost about 3 % more CPU time.
    const nowMs = this.#cluster.dependencies.clock.wallMs();
    // Serializes all records before it sends the first, so that it sends none if one cannot be serialized.
    const serializedRecords: InnerRecord[] = [];
    const isArray = Array.isArray(records);
    for (const record of records) {
      const inner = this.#serialize(record, nowMs);
      // A generator or a custom serializer may reuse its buffer for the next record.
      serializedRecords.push(isArray && !this.#hasBytesOfSerializer(inner, record) ? inner : copyRecord(inner));
    }
    return new Promise<Receipt[]>((resolve, reject) => {
      const receipts: Receipt[] = new Array(serializedRecords.length);
      let left = serializedRecords.length;
      let failure: SluiceError | undefined;
      const settle = (): void => (failure === undefined ? resolve(receipts) : reject(failure));
      if (left === 0) settle();
      for (let index = 0; index < serializedRecords.length; index++) {
        const onDelivery = (error: SluiceError | undefined, receipt: InnerReceipt | undefined): void => {
          if (receipt === undefined) failure ??= error;
          else receipts[index] = toReceipt(receipt);
          if (--left === 0) settle();
        };
        this.#sink().deliver(serializedRecords[index]!, onDelivery, call);
      }
    });
  }

  /** Serializers with a schema return new bytes each time. */
  #hasBytesOfSerializer({ key, value }: InnerRecord, given: OutgoingRecord<K, V>): boolean {
    return (
      (isOtherBytes(key, given.key) && this.#schemas?.key === undefined) ||
      (isOtherBytes(value, given.value) && this.#schemas?.value === undefined)
    );
  }

  /**
   * Buffers a record without creating a promise. Returns false when the buffer is full (backpressure):
   * `await drained()` before writing more. The result is passed to `callback`; without a callback, `flush` reports a
   * failure, and the next such `write` throws it once instead of buffering its record. The failure also stops any
   * auto-committing consumer of this client that was processing a record during the call, unless its handlers fail with
   * that error. Also throws SERIALIZATION_FAILED, RECORD_TOO_LARGE, BUFFER_FULL, PARTITIONER_FAILED or,
   * if the partition does not exist, UNKNOWN_TOPIC_OR_PARTITION.
   */
  write(record: OutgoingRecord<K, V>, callback?: DeliveryCallback): boolean {
    if (this.#isTransactional) throw outsideTransaction('write');
    if (callback !== undefined && callback !== null) return this.#writeOrDefer(record, callback);
    const failure = this.#producer.takeWriteFailure();
    if (failure !== undefined) throw failure;
    return this.#writeOrDefer(record, undefined, this.#cluster.output.dependent());
  }

  #writeOrDefer(
    record: OutgoingRecord<K, V>,
    callback: DeliveryCallback | undefined,
    dependent?: OutputDependent,
  ): boolean {
    if (callback !== undefined && callback !== null && typeof callback !== 'function')
      checked('callback', callback, aFunction);
    if (this.#mayPass(record)) return this.#write(record, callback, dependent);
    const fail = (error: SluiceError): void => {
      // Unlike an error thrown by `write`, the application cannot catch this one.
      if (this.#isTransactional) this.#producer.transactions.onFailure(error);
      if (callback === undefined || callback === null) this.#producer.reportWriteFailure(error, dependent);
      else queueMicrotask(() => callback(error, undefined));
    };
    this.#defer([record], ([copy]) => void this.#write(copy!, callback, dependent), fail);
    return false;
  }

  #write(record: OutgoingRecord<K, V>, callback: DeliveryCallback | undefined, dependent?: OutputDependent): boolean {
    if (callback === undefined || callback === null)
      return this.#sink().write(this.#serialize(record, undefined, dependent));
    return this.#sink().write(this.#serialize(record), (error, receipt) =>
      callback(error, receipt === undefined ? undefined : toReceipt(receipt)),
    );
  }

  /** False while this record or an earlier one waits for the id of its schema. */
  #mayPass(record: OutgoingRecord<K, V>): boolean {
    return this.#schemas === undefined || this.#schemas.mayPass(checkedRecord(record));
  }

  #defer<R extends OutgoingRecord<K, V>>(
    records: readonly R[],
    send: (records: R[]) => void,
    fail: (error: SluiceError) => void,
  ): void {
    const transactions = this.#isTransactional ? this.#producer.transactions : undefined;
    // Otherwise the record could become a part of a later transaction.
    transactions?.checkOpen();
    this.#schemas!.defer(records.map(checkedRecord), send, (error) => {
      if (error.code !== 'SERIALIZATION_FAILED') transactions?.onFailure(error);
      fail(error);
    });
  }

  /** A transaction must not end while any of its records is waiting for a schema. */
  async #withDeferred<T>(run: () => T): Promise<Awaited<T>> {
    try {
      return await run();
    } finally {
      while (this.#schemas?.waiting !== undefined) await this.#schemas.waiting;
    }
  }

  /**
   * Calls `run` in a transaction, which commits once `run` resolves and all its records are written. The transaction
   * aborts if `run` rejects or a record fails. `read_committed` consumers see either all of its records or none.
   * Requires a `transactionalId`. Only the object that `run` receives can send, and only until the transaction ends.
   *
   * Rejects with the error thrown by `run`, TRANSACTION_ABORTED (check `retriable` to see whether a retry may succeed),
   * PRODUCER_FENCED (another producer has the same ID) or TRANSACTION_OUTCOME_UNKNOWN.
   */
  transaction<T>(run: (transaction: Transaction<K, V>) => Promise<T> | T): Promise<T>;
  async transaction<T>(run: (transaction: Transaction<K, V>) => Promise<T> | T, unsupported?: unknown): Promise<T> {
    rejectDryRun('transaction', unsupported);
    checked('run', run, aFunction);
    const handler = callingHandler();
    const work = (): Promise<T> | T => run(this.#openTransaction(handler));
    return this.#producer.transactions.runFor(handler, () =>
      this.#withDeferred(() => (handler === undefined ? work() : handler.supervise(work))),
    );
  }

  /**
   * Processes records exactly once until the consumer is closed. Calls `handle` for each batch, in a transaction that
   * also commits the batch's offsets. Prefetched batches share a transaction. If it aborts, its batches are
   * redelivered, possibly to another member. Requires `autoCommit: false` on the consumer. Unlike those of `batches()`,
   * the batches are as small as their producer wrote them, so keep the fixed cost of a call low.
   *
   * Rejects with the error thrown by `handle`, with PRODUCER_FENCED, or if transactions keep failing. Calling `process`
   * again resumes from the failed batch.
   */
  process<InputKey, InputValue>(
    consumer: Consumer<InputKey, InputValue>,
    handle: (batch: ReceivedBatch<InputKey, InputValue>, transaction: Transaction<K, V>) => unknown,
  ): Promise<void>;
  async process<InputKey, InputValue>(
    consumer: Consumer<InputKey, InputValue>,
    handle: (batch: ReceivedBatch<InputKey, InputValue>, transaction: Transaction<K, V>) => unknown,
    unsupported?: unknown,
  ): Promise<void> {
    rejectDryRun('process', unsupported);
    checked('handle', handle, aFunction);
    await readProcessWrite(this.#cluster, {
      transactions: this.#producer.transactions,
      consumer: transactionalConsumer(consumer).core,
      batches: transactionalConsumer<InputKey, InputValue>(consumer).storedBatches(),
      handle: (batch) => this.#withDeferred(() => consumer.withSpan(() => handle(batch, this.#openTransaction()))),
      hasSpace: () => this.#producer.bufferedBytes < MAX_FILL_SHARE_OF_BUFFER * this.#producer.bufferLimitBytes,
    });
  }

  /** Work that outlives its transaction, such as the rest of a failed `Promise.all`, must not write into the next one. */
  #openTransaction(handler?: CallingHandler): Transaction<K, V> {
    const { transactions } = this.#producer;
    const { sequence } = transactions;
    const whileOpen = <R>(call: () => Promise<R>): Promise<R> => {
      const ended = transactions.errorIfEnded(sequence);
      return ended === undefined ? call() : Promise.reject(ended);
    };
    return {
      send: (record, settings) => whileOpen(() => this.#send(record, settings)),
      sendAll: (records, settings) => whileOpen(() => this.#sendAll(records, settings)),
      write: (record, callback) => {
        const ended = transactions.errorIfEnded(sequence);
        if (ended !== undefined) throw ended;
        return this.#writeOrDefer(record, callback);
      },
      commitOffsets: (consumer) =>
        whileOpen(() => {
          const { core } = transactionalConsumer(consumer);
          return transactions.commitOffsetsOrFail(handler?.inputFrom(core) ?? core);
        }),
    };
  }

  /** Resolves when the buffer has space. Rejects with BUFFER_FULL or CLIENT_CLOSED. */
  drained(): Promise<void> {
    return this.#schemas?.waiting?.then(() => this.#producer.drained()) ?? this.#producer.drained();
  }

  /**
   * Sends all pending records without lingering, including those waiting for buffer space, and waits until each is
   * acknowledged or fails. If any record written without a callback has failed since the last flush, rejects with the
   * first such error. Every `flush` that is waiting when a record fails rejects.
   */
  flush(): Promise<void> {
    return this.#producer.flush(this.#schemas?.waiting);
  }

  /** Metrics for records, bytes, batches, requests, retries, compression and request latency. */
  get metrics(): ProducerMetrics {
    return this.#producer.metrics;
  }

  /**
   * Waits for any open transaction, stops accepting records and flushes. Records still unacknowledged after `timeoutMs`
   * fail with DELIVERY_TIMED_OUT. Can reject like `flush`, but always closes the producer.
   */
  async close(options?: ProducerCloseOptions): Promise<void> {
    const timeoutMs = checked('options', options, closeOptions)?.timeoutMs ?? undefined;
    // No other part needs the producer after its flush.
    const part = { ...this.#closable(), flush: undefined };
    this.#shutdown ??= new Shutdown(this.#cluster.dependencies.clock, { log: this.#cluster.log, parts: () => [part] });
    await this.#shutdown.close(timeoutMs);
    rejectUnknownOptions(options, closeOptions);
  }

  #closable(): ReturnType<typeof closableProducer> {
    const transactions = this.#isTransactional ? this.#producer.transactions : undefined;
    return {
      finishWork: (hasDeadline) => {
        const ended = transactions?.whenIdle();
        return (
          ended && withTimeout(this.#cluster.dependencies.clock, hasDeadline ? Infinity : HANDLER_TIMEOUT_MS, ended)
        );
      },
      giveUpWork: () => {
        if (transactions?.isOpen) transactions.abandon();
      },
      flush: () => this.flush(),
      close: async () => {
        transactions?.abandon();
        const ended = transactions?.whenIdle();
        if (ended !== undefined) await ended;
        await this.#close(Infinity);
      },
      abort: (timeoutMs) => {
        transactions?.abandon();
        this.#producer.failRest(timeoutMs);
        return this.#close(0, timeoutMs);
      },
    };
  }

  static {
    closableProducer = (producer) => producer.#closable();
  }

  async #close(leftMs: number, timeoutMs = leftMs): Promise<void> {
    try {
      if (this.#schemas !== undefined) await this.#schemas.close(leftMs, timeoutMs);
      await this.#producer.close({ timeoutMs: leftMs });
    } finally {
      this.#cluster.output.sources.delete(this.#output);
      this.#pusher?.stop();
      this.#onClosed();
    }
  }

  /** Calls `close` at the end of `await using`. */
  async [Symbol.asyncDispose](): Promise<void> {
    await this.close();
  }

  #serialize(record: OutgoingRecord<K, V>, defaultTimestamp?: Timestamp, dependent?: OutputDependent): InnerRecord {
    const { topic, partition, headers: given, timestamp = defaultTimestamp } = checkedRecord(record);
    let headers = given === undefined || given === null ? undefined : headerList(given);
    if (this.#schemas !== undefined) {
      headers = this.#schemas.key?.headers(topic, record.key, headers) ?? headers;
      headers = this.#schemas.value?.headers(topic, record.value, headers) ?? headers;
    }
    return {
      topic,
      partition,
      key: serialized(this.#key, record.key, topic, 'key'),
      // The producer rejects an undefined value, which is more often a mistake than a tombstone.
      value: record.value === undefined ? (undefined as never) : serialized(this.#value, record.value, topic, 'value'),
      headers,
      timestamp: this.#exactTimestamp(record, toEpochMs(timestamp)),
      dependent,
    };
  }

  /** A number above 2^53 is sent unchanged, because it may be exactly the time that the application intends. */
  #exactTimestamp(record: OutgoingRecord<K, V>, timestamp: InnerRecord['timestamp']): InnerRecord['timestamp'] {
    if (typeof timestamp !== 'number' || !(timestamp > Number.MAX_SAFE_INTEGER)) return timestamp;
    const exact = exactTimestampOf({ timestamp, exactTimestamp: record.exactTimestamp });
    if (typeof exact === 'number' && !this.#hasWarnedOfRounding) {
      this.#hasWarnedOfRounding = true;
      this.#cluster.log.warn(
        `A record for topic ${record.topic} has the timestamp ${timestamp}, which may be rounded, because it is beyond 2^53. ` +
          'To copy the timestamp of a received record, pass both its timestamp and its exactTimestamp.',
      );
    }
    return exact;
  }
}

const closeOptions = optional(fields<ProducerCloseOptions>({}, { timeoutMs: atLeast(0) }));
const sendSettings = optional(knownOptions<SendSettings>({ signal: abortSignal }));

function abortable(settings: SendSettings | undefined): AbortableSend | undefined {
  // Programs in plain JavaScript may pass null.
  const signal = checked('settings', settings, sendSettings)?.signal ?? undefined;
  return signal === undefined ? undefined : new AbortableSend(signal);
}

function isOtherBytes(serializedContent: InnerRecord['key'], given: unknown): boolean {
  return typeof serializedContent === 'object' && serializedContent !== null && serializedContent !== given;
}

function checkedRecord<R extends OutgoingRecord<unknown, unknown>>(record: R): R {
  if (typeof record !== 'object' || record === null || Array.isArray(record)) {
    checked('record', record, anObject, 'Use sendAll for a list of records.');
  }
  if (record.value === undefined && 'messages' in record) throw recordWithMessages();
  rejectDryRun('a record', record);
  rejectMisspelledFields(record);
  return record;
}

function outsideTransaction(method: 'send' | 'sendAll' | 'write'): SluiceError {
  return new SluiceError('NO_TRANSACTION', `producer.${method} cannot be used on a producer with a transactionalId`, {
    remedy: `Call transaction.${method} on the object that transaction() or process() passes to your function. For records outside a transaction, use another producer without a transactionalId.`,
  });
}

function recordWithMessages(): SluiceError {
  return new SluiceError('UNSENDABLE_RECORD', 'a record cannot be sent: it has messages, as in KafkaJS, and no value', {
    remedy: 'Use sendAll with a list of records, or import Kafka from sluice/kafkajs.',
  });
}

function headerList(headers: NonNullable<OutgoingRecord<unknown, unknown>['headers']>): InnerRecord['headers'] {
  if (Array.isArray(headers)) return headers;
  checked('headers', headers, recordHeaders, 'Convert a Map or Headers with Object.fromEntries.');
  return Object.entries(headers).map(([key, value]) => ({ key, value }));
}

/**
 * Creates plain objects: applications compare receipts with literals, so `toJSON` cannot be on a prototype. Unlike a
 * literal, an object from a constructor has a spare slot for that extra property, which makes creating a receipt 25%
 * faster.
 */
const PlainReceipt = function (this: Record<keyof Receipt, unknown>, inner: InnerReceipt) {
  this.topic = inner.topic;
  this.partition = inner.partition;
  this.offset = BigInt(inner.offset);
  this.timestamp = inner.timestamp;
} as unknown as new (
  inner: InnerReceipt,
) => Receipt;
PlainReceipt.prototype = Object.prototype;

function toReceipt(inner: InnerReceipt): Receipt {
  const receipt = withJson(new PlainReceipt(inner));
  return inner.isDuplicate ? Object.assign(receipt, { isDuplicate: true }) : receipt;
}
