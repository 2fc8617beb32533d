/**
 * The public consumer, with typed keys and values and `bigint` offsets. It delegates to `consumer/consumer-core.ts`.
 */

import type { Offset, Timestamp, TopicPartition } from '../../common/base/units.ts';
import {
  callback as aFunction,
  anything,
  type Check,
  checked,
  checkOptions,
  either,
  fields,
  flag,
  listOf,
  optional,
  text,
  toPosition,
  wholeNumber,
} from '../base/arguments.ts';
import { type Health, type HealthOptions, stuckAfterMsOf } from '../base/health.ts';
import { type Deserializer, deserializer } from '../base/serializers.ts';
import { type Closable, Shutdown } from '../base/shutdown.ts';
import { rejectDryRun, rejectUnknownOptions } from '../base/unknown-options.ts';
import { withJson } from '../base/with-json.ts';
import type { Cluster } from '../cluster/cluster.ts';
import type { CommitPoint } from '../cluster/committed-offsets.ts';
import { type CloseOptions, ConsumerCore } from '../consumer/consumer-core.ts';
import type { ConsumerCounters } from '../consumer/consumer-counters.ts';
import type { ConsumerOptions } from '../consumer/consumer-options.ts';
import { ReceivedBatch } from '../consumer/delivery/received-batch.ts';
import { type Deserializers, ReceivedRecord } from '../consumer/delivery/received-record.ts';
import type { MakeRecord } from '../consumer/delivery/record-delivery.ts';
import type { FetchedBatch } from '../consumer/fetching/fetched-batch.ts';
import { HandlerCall } from '../consumer/handlers/handler-call.ts';
import {
  type RunBatchesOptions,
  type RunOptions,
  runBatchesOptions,
  runOptions,
} from '../consumer/handlers/run-options.ts';
import { SchemaReads } from '../schemas/schema-reads.ts';
import { ConsumerTracing } from '../telemetry/consumer-tracing.ts';
import { MetricsPusher } from '../telemetry/metrics-pusher.ts';
import { OpenTelemetry } from '../telemetry/open-telemetry.ts';
import { consumerMetrics } from '../telemetry/standard-metrics.ts';
import { type BatchHandler, type RecordHandler, runBatches, runRecords } from './handler-runner.ts';
import { setTransactionalConsumer } from './transactional-consumers.ts';

export interface ClientConsumerOptions<K, V> extends ConsumerOptions {
  readonly key: Deserializer<K>;
  readonly value: Deserializer<V>;
  /** Topics to subscribe to. `subscribe` accepts a pattern, too. */
  readonly topics?: readonly string[];
}

const topicPartition = fields<TopicPartition>({ topic: text, partition: wholeNumber(0) }, {});
const topicPartitions = listOf(topicPartition);
const isPattern: Check = (value, name) =>
  value instanceof RegExp ? undefined : { name, value, expected: 'a regular expression' };
const topicsOrPattern = either('a topic, a list of topics or a regular expression', text, listOf(text), isPattern);
const commitPoint = fields<CommitPoint>(
  { topic: text, partition: wholeNumber(0), offset: anything },
  { leaderEpoch: wholeNumber(-1), metadata: text },
);
const commitPoints = optional(listOf(commitPoint));
const closeOptions = optional(fields<CloseOptions>({}, { leave: flag, timeoutMs: wholeNumber(0) }));

/** Checks an argument whose default is all assigned partitions. */
function checkedPartitions(partitions: readonly TopicPartition[] | undefined): readonly TopicPartition[] | undefined {
  return partitions === undefined ? undefined : checked('partitions', partitions, topicPartitions);
}

/** Kept outside the class, whose members are public API. */
export let closableConsumer: <K, V>(consumer: Consumer<K, V>) => Closable;

/** A consumer, created by `client.consumer()`. */
export class Consumer<K, V> implements AsyncIterable<ReceivedRecord<K, V>>, AsyncDisposable {
  readonly #cluster: Cluster;
  readonly #consumer: ConsumerCore<ReceivedRecord<K, V>>;
  readonly #deserializers: Deserializers<K, V>;
  readonly #schemas: SchemaReads<K, V> | undefined;
  readonly #onClosed: () => void;
  readonly #shutdown: Shutdown;
  #leaves: boolean | undefined;
  readonly #groupId: string | undefined;
  readonly #pusher: MetricsPusher<ConsumerCounters> | undefined;
  #tracing: ConsumerTracing | undefined;

  constructor(
    cluster: Cluster,
    { key, value, topics, ...options }: ClientConsumerOptions<K, V>,
    onClosed: () => void,
    beforeCommit?: () => Promise<void> | undefined,
  ) {
    checkOptions({ key, value, topics }, { key: deserializer, value: deserializer, topics: topicsOrPattern });
    this.#deserializers = { key, value };
    this.#onClosed = onClosed;
    // The client's connections stay open, so a late commit may still arrive after the deadline.
    const part = { ...this.#closable, flush: beforeCommit, abort: () => void this.#leave() };
    this.#shutdown = new Shutdown(cluster.dependencies.clock, {
      log: cluster.log,
      parts: () => [part],
      addsLastSteps: true,
    });
    this.#cluster = cluster;
    const schemas = SchemaReads.for(cluster, this.#deserializers, () => this.#consumer.wakeLoop());
    this.#schemas = schemas;
    const makeRecord: MakeRecord<ReceivedRecord<K, V>> = (batch, cursor) => {
      return new ReceivedRecord(batch, cursor, schemas?.of(batch) ?? this.#deserializers);
    };
    this.#consumer = new ConsumerCore(cluster, options, makeRecord);
    if (schemas !== undefined) this.#consumer.holdBatchesUntil((batch) => schemas.isReady(batch));
    setTransactionalConsumer(this, {
      core: this.#consumer,
      storedBatches: () => this.#received(this.#consumer.batches()),
    });
    if (topics !== undefined) this.#consumer.subscribe(topics);
    this.#groupId = options.groupId;
    const metrics = consumerMetrics(() => this.#consumer.counters);
    this.#pusher = cluster.options.pushMetrics ? new MetricsPusher(cluster, metrics) : undefined;
  }

  /** Looks for OpenTelemetry when a loop starts. */
  #findTracing(): ConsumerTracing | undefined {
    const { tracing, connection } = this.#cluster.options;
    const telemetry = tracing ? OpenTelemetry.find() : undefined;
    if (telemetry === undefined) return undefined;
    this.#tracing ??= new ConsumerTracing(telemetry, connection.clientId ?? undefined, this.#groupId);
    return this.#tracing;
  }

  /**
   * Subscribes to topics, replacing any previous subscription. Without a group, the consumer reads all their partitions.
   * A pattern must match the entire topic name. Throws NO_GROUP or MIXED_ASSIGNMENT.
   */
  subscribe(topics: string | readonly string[] | RegExp): void {
    this.#consumer.subscribe(checked('topics', topics, topicsOrPattern));
  }

  /** Assigns partitions manually, without joining the group. Replaces any previous assignment. */
  assign(partitions: readonly TopicPartition[]): void {
    this.#consumer.assign(checked('partitions', partitions, topicPartitions));
  }

  /** The partitions currently assigned to this consumer. */
  get assignment(): readonly TopicPartition[] {
    return this.#consumer.assignment;
  }

  /** The consumer's member ID, or an empty string until it joins the group. */
  get memberId(): string {
    return this.#consumer.memberId;
  }

  /**
   * Iterates over records, in offset order within each partition. A record is marked as processed when the loop
   * requests the next one. If the loop exits through an error or `break`, the current record remains unprocessed and is
   * redelivered to the next loop, unless you called `commit`.
   *
   * A PartitionError recurs until you seek. Any other error stops the consumer.
   */
  [Symbol.asyncIterator](): AsyncIterableIterator<ReceivedRecord<K, V>> {
    const records = this.#consumer[Symbol.asyncIterator]();
    return this.#findTracing()?.records(records) ?? records;
  }

  /**
   * Calls `run` with the span of the loop's current record or batch active, so that new spans join its trace. Without
   * OpenTelemetry, simply calls `run`.
   */
  async withSpan<T>(run: () => T): Promise<Awaited<T>> {
    checked('run', run, aFunction);
    return await (this.#tracing === undefined ? run() : this.#tracing.runInCurrent(run));
  }

  /**
   * Calls `handler` for each record until the consumer is closed. A record is committed after its handler resolves, and
   * failures are retried with exponential backoff. If retries are exhausted and no `deadLetterTopic` is set, rejects
   * with the handler's error and leaves the record uncommitted. Set `classifyError` to wait out an outage instead.
   */
  async run(handler: RecordHandler<K, V>, options: RunOptions<K, V> = {}): Promise<void> {
    checked('handler', handler, aFunction);
    checked('options', options, runOptions);
    if (options.deadLetterTopic) this.#consumer.allowDeadLetters();
    const traced = this.#findTracing()?.handler(handler) ?? handler;
    await runRecords({ cluster: this.#cluster, consumer: this.#consumer, handler: traced }, options);
  }

  /**
   * Like `run`, but calls `handler` with up to `maxRecords` consecutive records of one partition, as for a bulk insert. A batch
   * that fails permanently is split until the poison record is alone, so the handler must be atomic or idempotent.
   */
  async runBatches(handler: BatchHandler<K, V>, options: RunBatchesOptions<K, V> = {}): Promise<void> {
    checked('handler', handler, aFunction);
    checked('options', options, runBatchesOptions);
    if (options.deadLetterTopic) this.#consumer.allowDeadLetters();
    const traced = this.#findTracing()?.batchHandler(handler) ?? handler;
    await runBatches({ cluster: this.#cluster, consumer: this.#consumer, handler: traced }, options);
  }

  /**
   * Iterates over batches, which is faster than iterating over records. Each batch holds buffered records from one
   * partition, limited by `partitionMaxBytes` and by how much the loop can process in a third of the session timeout.
   */
  batches(): AsyncIterableIterator<ReceivedBatch<K, V>> {
    return this.#received(this.#consumer.joinedBatches());
  }

  #received(batches: AsyncIterableIterator<FetchedBatch>): AsyncIterableIterator<ReceivedBatch<K, V>> {
    const deserializersOf = (part: FetchedBatch) => this.#schemas?.of(part) ?? this.#deserializers;
    const iterator: AsyncIterableIterator<ReceivedBatch<K, V>> = {
      next: async () => {
        const { done, value } = await batches.next();
        if (done === true) return { done: true, value: undefined };
        return { done: false, value: new ReceivedBatch(value, deserializersOf) };
      },
      return: async () => {
        await batches.return?.();
        return { done: true, value: undefined };
      },
      [Symbol.asyncIterator]: () => iterator,
    };
    return this.#findTracing()?.batches(iterator) ?? iterator;
  }

  /** Seeks to the given offset. Throws NOT_ASSIGNED if the partition is not assigned to this consumer. */
  seek(partition: TopicPartition, offset: bigint | Offset): void {
    this.#consumer.seek(checked('partition', partition, topicPartition), toPosition('offset', offset));
  }

  /** Seeks to the earliest offset. Default: all assigned partitions. */
  async seekToBeginning(partitions?: readonly TopicPartition[]): Promise<void> {
    await this.#consumer.seekToBeginning(checkedPartitions(partitions));
  }

  /** Seeks to the end of the log. Default: all assigned partitions. */
  async seekToEnd(partitions?: readonly TopicPartition[]): Promise<void> {
    await this.#consumer.seekToEnd(checkedPartitions(partitions));
  }

  /** Seeks to the first record at or after the timestamp, or to the end of the log if there is none. */
  async seekToTimestamp(timestamp: Timestamp, partitions?: readonly TopicPartition[]): Promise<void> {
    checked('timestamp', timestamp, wholeNumber(0));
    await this.#consumer.seekToTimestamp(timestamp, checkedPartitions(partitions));
  }

  /**
   * Suspends delivery and retries for the given partitions until you call `resume`. Defaults to all assigned
   * partitions, or to the first assignment if there is none yet. Partitions retained across a rebalance stay paused.
   * Use `onAssigned` to pause newly assigned partitions.
   */
  pause(partitions?: readonly TopicPartition[]): void {
    this.#consumer.pause(checkedPartitions(partitions));
  }

  /** Resumes paused partitions. Default: all assigned partitions. */
  resume(partitions?: readonly TopicPartition[]): void {
    this.#consumer.resume(checkedPartitions(partitions));
  }

  /** The assigned partitions that are paused. */
  get paused(): readonly TopicPartition[] {
    return this.#consumer.paused;
  }

  /** Offset of the next record to deliver; undefined until the consumer has found its start position. */
  position(partition: TopicPartition): bigint | undefined {
    const offset = this.#consumer.position(checked('partition', partition, topicPartition));
    return offset === undefined ? undefined : BigInt(offset);
  }

  /**
   * Returns the lag between the current position and the log end offset, or undefined until a broker reports the end
   * offset. As in Kafka's Java client, `read_committed` counts only up to the first open transaction.
   */
  lag(partition: TopicPartition): number | undefined {
    return this.#consumer.lag(checked('partition', partition, topicPartition));
  }

  /**
   * Commits the given offsets. With no arguments, commits all processed records plus a loop's current record or batch.
   * When called from a `run` handler, it never commits past a record that another handler is processing. Rejects with
   * the broker's error on failure, but retries briefly during a cooperative rebalance. Call it before `close`, which gives up the
   * partitions. Calling it while the handler's own transaction is open ends the loop: use `transaction.commitOffsets` there.
   */
  commit(points?: readonly CommitPoint[]): Promise<void>;
  async commit(points?: readonly CommitPoint[], unsupported?: unknown): Promise<void> {
    for (const argument of [points, unsupported]) rejectDryRun('commit', argument);
    checked('points', points, commitPoints);
    HandlerCall.find(this.#consumer)?.checkManualCommit();
    await this.#consumer.commit(
      points?.map((each, index) => ({ ...each, offset: toPosition(`points[${index}].offset`, each.offset) })),
    );
  }

  /**
   * Returns the group's committed offsets, with -1n for partitions that have none. Default: all assigned partitions.
   */
  async committed(partitions?: readonly TopicPartition[]): Promise<Required<CommitPoint>[]> {
    const found = await this.#consumer.committed(checkedPartitions(partitions));
    return found.map(({ exactOffset, ...each }) => withJson({ ...each, offset: BigInt(exactOffset ?? each.offset) }));
  }

  /** Reports the consumer's health without sending a request. Suitable for a readiness probe. */
  health(options?: HealthOptions): Health {
    return this.#consumer.health(stuckAfterMsOf(options));
  }

  /**
   * Stops delivery, waits up to `timeoutMs` for records in progress, commits offsets and leaves the group. Any running
   * loop ends. A handler or loop may call `close`, but must not await it. In a loop, `break` first.
   */
  async close(options?: CloseOptions): Promise<void> {
    const { leave, timeoutMs } = checked('options', options, closeOptions) ?? {};
    this.#leaves ??= leave ?? undefined;
    await this.#shutdown.close(timeoutMs ?? undefined);
    rejectUnknownOptions(options, closeOptions);
  }

  readonly #closable: Closable = {
    stop: () => {
      this.#consumer.stop();
      this.#schemas?.close();
    },
    finishWork: (hasDeadline) => this.#consumer.finishWork(hasDeadline ? Infinity : undefined),
    giveUpWork: () => this.#consumer.giveUpWork(),
    leave: () => this.#leave(),
    abort: () => {
      this.#consumer.abort();
      return void this.#leave();
    },
  };

  static {
    closableConsumer = (consumer) => consumer.#closable;
  }

  async #leave(): Promise<void> {
    this.#schemas?.close();
    await this.#consumer.close({ leave: this.#leaves, timeoutMs: 0 });
    this.#tracing?.endCurrent();
    this.#pusher?.stop();
    this.#onClosed();
  }

  /** Calls `close` at the end of `await using`. */
  async [Symbol.asyncDispose](): Promise<void> {
    await this.close();
  }
}
