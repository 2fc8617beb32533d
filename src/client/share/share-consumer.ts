/** A share group consumer (KIP-932) whose application acknowledges each record explicitly, like KafkaShareConsumer. */

import type { SluiceError } from '../../common/base/errors.ts';
import { onAbort } from '../../common/base/scheduling/waiting.ts';
import {
  abortSignal,
  callback,
  checked,
  checkOptions,
  flag,
  listOf,
  must,
  oneOf,
  optional,
  text,
} from '../base/arguments.ts';
import { aborted, invalidOption } from '../base/errors.ts';
import { EventLoopBudget } from '../base/event-loop-budget.ts';
import { buffer, type Deserializer, deserializer } from '../base/serializers.ts';
import { type Closable, LOOP_TIMEOUT_MS } from '../base/shutdown.ts';
import { knownOptions } from '../base/unknown-options.ts';
import type { Cluster } from '../cluster/cluster.ts';
import type { Deserializers } from '../consumer/delivery/received-record.ts';
import { type BatchSchemas, SchemaReads } from '../schemas/schema-reads.ts';
import { ConsumerTracing } from '../telemetry/consumer-tracing.ts';
import { OpenTelemetry } from '../telemetry/open-telemetry.ts';
import { between, DEFAULT_MAX_BYTES, DEFAULT_MAX_WAIT_MS, MAX_RECORDS, MAX_WAIT_MS } from './limits.ts';
import type { RecordLock } from './record-lock.ts';
import { type FetcherSettings, ShareFetcher } from './share-fetcher.ts';
import { ShareRecord } from './share-record.ts';
import { WaitingRecords } from './waiting-records.ts';

export interface ShareConsumerOptions<K = Buffer, V = Buffer> {
  /** A group starts at the earliest offset, unless it has a position or its own `share.auto.offset.reset`. */
  readonly groupId: string;
  readonly topics: readonly string[];
  /** The key deserializer. By default, keys are `Buffer`s. */
  readonly key?: Deserializer<K>;
  readonly value?: Deserializer<V>;
  /** How many records the consumer asks for at once. Default 100. */
  readonly maxRecords?: number;
  /** With `'batch_optimized'`, brokers round `maxRecords` up to the end of a batch. Default `'record_limit'`. */
  readonly acquireMode?: 'record_limit' | 'batch_optimized';
  /**
   * Renews the lock of every record until it is acknowledged. Default false: only records that wait for their turn are renewed,
   * and only while the application makes progress.
   */
  readonly renewLocks?: boolean;
  /** How long a fetch waits for records, which is also how long `close` may wait for the last fetch. Default 500. */
  readonly maxWaitMs?: number;
  /** Maximum size of a response, unless one batch is larger. Default 1 MiB. */
  readonly maxBytes?: number;
}

export interface ReceiveSettings {
  /** Aborting this signal rejects the call with ABORTED. */
  readonly signal?: AbortSignal;
}

export interface ShareConsumer<K, V> extends AsyncIterable<ShareRecord<K, V>>, AsyncDisposable {
  /** Waits for records. Resolves with an empty list only when the consumer is closed. */
  receive(settings?: ReceiveSettings): Promise<ShareRecord<K, V>[]>;
  /** Calls `run` with the span of the loop's current record active. */
  withSpan<T>(run: () => T): Promise<Awaited<T>>;
  /** Sends the last acknowledgments, releases all other records, and leaves the group. Ends a running loop. */
  close(): Promise<void>;
}

interface Buffered<K, V> {
  readonly record: ShareRecord<K, V>;
  readonly lock: RecordLock;
  readonly schemas: BatchSchemas<K, V> | undefined;
  /** The records that the application has received together with this one, and its index in them. */
  received: readonly Buffered<K, V>[] | undefined;
  index: number;
}

const DEFAULT_MAX_RECORDS = 100;
const receiveSettings = optional(knownOptions<ReceiveSettings>({ signal: abortSignal }));

export class SharingConsumer<K, V> implements ShareConsumer<K, V> {
  readonly #cluster: Cluster;
  readonly #budget: EventLoopBudget;
  readonly #settings: FetcherSettings;
  readonly #deserializers: Deserializers<K, V>;
  readonly #maxRecords: number;
  readonly #limitsRecords: boolean;
  /** Calls that wait for records. */
  readonly #waiting = new Set<() => void>();
  readonly #schemas: SchemaReads<K, V> | undefined;
  readonly #buffered: Buffered<K, V>[] = [];
  readonly #waitingRecords: WaitingRecords;
  #fetcher: ShareFetcher | undefined;
  #tracing: ConsumerTracing | undefined;
  #failure: SluiceError | undefined;
  #isStopping = false;
  #closing: Promise<void> | undefined;

  /** Throws a SluiceError INVALID_OPTION. */
  constructor(cluster: Cluster, options: ShareConsumerOptions<K, V>) {
    checkOptions(options, {
      groupId: must('a name', (value) => typeof value === 'string' && value !== ''),
      topics: listOf(text),
      key: deserializer,
      value: deserializer,
      maxRecords: between(1, MAX_RECORDS),
      acquireMode: oneOf('record_limit', 'batch_optimized'),
      renewLocks: flag,
      maxWaitMs: between(1, MAX_WAIT_MS),
      maxBytes: between(1, 2 ** 31 - 1),
    });
    const { groupId, topics, maxWaitMs = DEFAULT_MAX_WAIT_MS, maxBytes = DEFAULT_MAX_BYTES } = options;
    if (groupId === undefined || !topics?.length) throw invalidOption('a share consumer needs groupId and topics');
    this.#cluster = cluster;
    this.#budget = new EventLoopBudget(cluster.dependencies.clock, () => this.#fetcher?.catchUp());
    this.#waitingRecords = new WaitingRecords(cluster.dependencies.clock, this.#buffered);
    this.#maxRecords = options.maxRecords ?? DEFAULT_MAX_RECORDS;
    this.#limitsRecords = options.acquireMode !== 'batch_optimized';
    const renewsLocks = options.renewLocks ?? false;
    this.#settings = {
      groupId,
      topics: [...topics],
      maxWaitMs,
      maxBytes,
      renewsLocks,
      startsAtEarliest: true,
      setsDefaultStart: true,
      limitsRecords: this.#limitsRecords,
    };
    this.#deserializers = {
      // Without a deserializer, the type parameter is `Buffer`.
      key: options.key ?? (buffer as Deserializer<unknown> as Deserializer<K>),
      value: options.value ?? (buffer as Deserializer<unknown> as Deserializer<V>),
    };
    this.#schemas = SchemaReads.for(cluster, this.#deserializers, () => this.#wakeAll());
  }

  async receive(settings?: ReceiveSettings): Promise<ShareRecord<K, V>[]> {
    const signal = checked('settings', settings, receiveSettings)?.signal ?? undefined;
    return this.#take(this.#limitsRecords ? this.#maxRecords : Infinity, signal);
  }

  /** Skips records whose locks were lost while they were buffered. */
  async #take(limit: number, signal?: AbortSignal): Promise<ShareRecord<K, V>[]> {
    for (;;) {
      if (this.#failure !== undefined) throw this.#failure;
      if (this.#isStopping) return [];
      if (signal?.aborted) throw aborted(signal);
      const schemas = this.#buffered[0]?.schemas;
      if (schemas?.failure !== undefined) this.#fail(schemas.failure);
      else if (this.#buffered.length === 0 || schemas?.isLoading) await this.#wait(signal);
      else if (this.#budget.isSpent()) await this.#budget.yield();
      else {
        this.#waitingRecords.onProgress();
        const held = this.#buffered.splice(0, this.#readyCount(limit)).filter(({ lock }) => lock.isHeld);
        if (held.length > 0) return this.#handOver(held);
      }
    }
  }

  #handOver(received: readonly Buffered<K, V>[]): ShareRecord<K, V>[] {
    this.#waitingRecords.onTaken(received.length);
    return received.map((each, index) => {
      if (received.length > 1) {
        each.received = received;
        each.index = index;
      }
      return each.record;
    });
  }

  /** The number of buffered records before the first one whose schema is unavailable. */
  #readyCount(limit: number): number {
    if (this.#schemas === undefined) return limit;
    const at = this.#buffered.slice(0, limit).findIndex(({ schemas }) => schemas!.isLoading || schemas!.failure);
    return at < 0 ? limit : at;
  }

  #fail(error: SluiceError): void {
    this.#failure = error;
    void this.close();
  }

  #wait(signal: AbortSignal | undefined): Promise<void> {
    if (this.#buffered.length === 0) this.#waitingRecords.onDrained();
    this.#fetcher ??= this.#startFetcher();
    this.#fetcher.wakeUp();
    return new Promise((resolve) => {
      const wake = (): void => {
        this.#waiting.delete(wake);
        detach?.();
        resolve();
      };
      const detach = signal && onAbort(signal, wake);
      this.#waiting.add(wake);
    });
  }

  #wakeAll(): void {
    for (const wake of this.#waiting) wake();
  }

  #startFetcher(): ShareFetcher {
    const isHeldUp = (): boolean => this.#buffered[0]?.schemas?.isLoading === true;
    return new ShareFetcher(this.#cluster, this.#settings, {
      isHeldUp,
      wanted: () =>
        this.#waiting.size > 0 && !isHeldUp() ? Math.min(this.#maxRecords, this.#waitingRecords.fetchLimit) : 0,
      onRecord: (batch, cursor, lock) => {
        const schemas = this.#schemas?.of(batch);
        const onProgress = (): void => this.#waitingRecords.onProgress(buffered.received, buffered.index + 1);
        const record = new ShareRecord(batch, cursor, schemas ?? this.#deserializers, lock, onProgress);
        const buffered: Buffered<K, V> = { record, lock, schemas, received: undefined, index: 0 };
        this.#buffered.push(buffered);
        this.#waitingRecords.onAcquired(lock);
      },
      onRecordsEnd: () => this.#wakeAll(),
      onFailure: (error) => this.#fail(error),
    });
  }

  [Symbol.asyncIterator](): AsyncIterableIterator<ShareRecord<K, V>> {
    const records: AsyncIterableIterator<ShareRecord<K, V>> = {
      next: async () => {
        const [value] = await this.#take(1);
        return value === undefined ? { done: true, value } : { done: false, value };
      },
      [Symbol.asyncIterator]: () => records,
    };
    this.#tracing ??= findTracing(this.#cluster, this.#settings.groupId);
    return this.#tracing?.records(records) ?? records;
  }

  async withSpan<T>(run: () => T): Promise<Awaited<T>> {
    checked('run', run, callback);
    return await (this.#tracing === undefined ? run() : this.#tracing.runInCurrent(run));
  }

  /** When the client closes, the application can still acknowledge the records that it has received. */
  readonly closable: Closable = {
    stop: () => this.#stop(),
    finishWork: async (hasDeadline) => {
      await this.#returnBuffered();
      await this.#fetcher?.whenAcknowledged(hasDeadline ? Infinity : LOOP_TIMEOUT_MS);
    },
    leave: () => this.close(),
    abort: () => void this.close(),
  };

  close(): Promise<void> {
    this.#stop();
    this.#closing ??= this.#close();
    return this.#closing;
  }

  #stop(): void {
    this.#isStopping = true;
    this.#schemas?.close();
    this.#wakeAll();
  }

  async #returnBuffered(): Promise<void> {
    await this.#fetcher?.stopFetching();
    for (const { lock } of this.#buffered.splice(0)) lock.handBack();
  }

  async #close(): Promise<void> {
    await this.#returnBuffered();
    await this.#fetcher?.close();
    this.#tracing?.endCurrent();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.close();
  }
}

/** Returns undefined if tracing is disabled or the application does not have OpenTelemetry. */
export function findTracing({ options }: Cluster, groupId: string): ConsumerTracing | undefined {
  const telemetry = options.tracing ? OpenTelemetry.find() : undefined;
  return telemetry && new ConsumerTracing(telemetry, options.connection.clientId ?? undefined, groupId);
}
