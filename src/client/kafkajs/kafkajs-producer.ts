/** The KafkaJS producer. Each call sends its records without lingering, with its own codec and acks. */

import { type Int64, parseInt64 } from '../../common/base/bytes/int64.ts';
import { isBytes } from '../../common/base/bytes/is-bytes.ts';
import { SluiceError } from '../../common/base/errors.ts';
import { withTimeout } from '../../common/base/scheduling/waiting.ts';
import { ErrorCode } from '../../common/protocol/error-codes.ts';
import { CODECS, type CodecName } from '../../common/records/compression/codecs.ts';
import { shown } from '../base/arguments.ts';
import { brokerError } from '../base/errors.ts';
import type { TopicInfo } from '../cluster/metadata-cache.ts';
import type { AcknowledgedBatch } from '../producer/pending-batch.ts';
import { type DeliveryCallback, ProducerCore, type Receipt } from '../producer/producer-core.ts';
import type { ProducerRecord as InnerRecord, RecordUnit } from '../producer/producer-record.ts';
import { copyIfBytes } from '../producer/producer-record.ts';
import { anObject, checkEventName, valid } from './kafkajs-arguments.ts';
import type { Producer as KafkaJSProducerInterface, Transaction } from './kafkajs-client-types.ts';
import {
  KafkaJSConnectionError,
  KafkaJSError,
  KafkaJSNonRetriableError,
  KafkaJSNotImplemented,
} from './kafkajs-errors.ts';
import type { ListenToProducer, ProducerEvents } from './kafkajs-event-types.ts';
import { Instrumentation, type InstrumentationEvent } from './kafkajs-events.ts';
import type { Logger } from './kafkajs-logger.ts';
import { DefaultPartitioner } from './kafkajs-partitioners.ts';
import { beginTransaction } from './kafkajs-transaction.ts';
import type {
  ICustomPartitioner,
  IHeaders,
  Message,
  ProducerBatch,
  ProducerConfig,
  ProducerRecord,
  RecordMetadata,
  TopicMessages,
} from './kafkajs-types.ts';
import type { LazyCluster } from './lazy-cluster.ts';
import { amountOr, isOn, numberOr } from './loose-values.ts';
import { producerOptions } from './native-options.ts';
import { partitionMetadata } from './partition-metadata.ts';
import { resolveRetry } from './retry-options.ts';
import { SendSequencer } from './send-sequencer.ts';
import { invalidTopicError, toKafkaJSError } from './to-kafkajs-error.ts';
import type { TransactionOffsets } from './transaction-offsets.ts';

const PRODUCER_EVENTS: ProducerEvents = {
  CONNECT: 'producer.connect',
  DISCONNECT: 'producer.disconnect',
  REQUEST: 'producer.network.request',
  REQUEST_TIMEOUT: 'producer.network.request_timeout',
  REQUEST_QUEUE_SIZE: 'producer.network.request_queue_size',
};

const CODEC_NAMES = Object.keys(CODECS) as CodecName[];

const ACK_TIMEOUT_MS = 30_000;
/** KafkaJS does not wait for retries when it disconnects, and during an outage they may go on for hours. */
const DISCONNECT_TIMEOUT_MS = 30_000;

type SendSettings = Required<Pick<ProducerBatch, 'acks' | 'compression' | 'timeout'>>;

export class KafkaJSProducer implements KafkaJSProducerInterface {
  readonly events = PRODUCER_EVENTS;
  readonly #lazyCluster: LazyCluster;
  readonly #config: ProducerConfig;
  readonly #choosePartition: ReturnType<ICustomPartitioner>;
  readonly #logger: Logger;
  readonly #instrumentation: Instrumentation<Record<string, unknown>>;
  /** Keyed by acks, timeout and codec, because a native producer has a single setting for each. */
  readonly #producers = new Map<string, ProducerCore>();
  /** Sends the records of transactions. */
  #transactional: ProducerCore | undefined;
  readonly #transactionOffsets: TransactionOffsets;
  readonly #sequencer = new SendSequencer((topic, onRetry) => this.#findTopic(topic, onRetry));
  #isConnected = false;
  #disconnecting: Promise<void> | undefined;

  constructor(
    lazyCluster: LazyCluster,
    config: ProducerConfig,
    logger: Logger,
    transactionOffsets: TransactionOffsets,
  ) {
    this.#transactionOffsets = transactionOffsets;
    if (config.idempotent && (config.retry?.retries ?? 1) < 1) {
      throw new KafkaJSNonRetriableError('Idempotent producer must allow retries to protect against transient errors');
    }
    this.#lazyCluster = lazyCluster;
    this.#config = config;
    this.#choosePartition = (config.createPartitioner ?? DefaultPartitioner)();
    this.#logger = logger.namespace('Producer');
    this.#instrumentation = new Instrumentation(lazyCluster.clock, this.#logger);
    lazyCluster.networkEvents = {
      hasListeners: () => this.#instrumentation.hasListeners,
      report: (name, payload) => this.#instrumentation.emit(`producer.${name}`, payload),
    };
  }

  async connect(): Promise<void> {
    if (this.#disconnecting !== undefined) await this.#disconnecting.catch(() => undefined);
    await this.#lazyCluster.connect();
    this.#isConnected = true;
    this.#instrumentation.emit('producer.connect', undefined);
  }

  async disconnect(): Promise<void> {
    this.#disconnecting ??= this.#close().finally(() => {
      this.#disconnecting = undefined;
    });
    await this.#disconnecting;
    this.#instrumentation.emit('producer.disconnect', undefined);
  }

  async #close(): Promise<void> {
    this.#isConnected = false;
    const { clock } = this.#lazyCluster;
    const deadlineMs = clock.monotonicMs() + DISCONNECT_TIMEOUT_MS;
    await withTimeout(clock, DISCONNECT_TIMEOUT_MS, this.#sequencer.drained());
    const timeoutMs = Math.max(0, Math.round(deadlineMs - clock.monotonicMs()));
    const producers = [
      ...this.#producers.values(),
      ...(this.#transactional === undefined ? [] : [this.#transactional]),
    ];
    const closing = producers.map((producer) => producer.close({ timeoutMs }));
    this.#producers.clear();
    this.#transactional = undefined;
    try {
      await this.#lazyCluster.settled(Promise.all(closing));
    } finally {
      await this.#lazyCluster.close();
    }
  }

  isIdempotent(): boolean {
    const { idempotent = false } = this.#config;
    return idempotent;
  }

  /** Resolves with one entry for each partition that got records; with none if `acks` is 0. */
  async send(record: ProducerRecord): Promise<RecordMetadata[]> {
    return this.#sendBatch(toBatch(record));
  }

  async sendBatch(batch: ProducerBatch): Promise<RecordMetadata[]> {
    return this.#sendBatch(batch);
  }

  async #sendBatch(batch: ProducerBatch, transactional?: ProducerCore): Promise<RecordMetadata[]> {
    let topicMessages = checkedTopicMessages(batch, Boolean(this.#config.idempotent) || transactional !== undefined);
    if (this.#disconnecting !== undefined) {
      throw new KafkaJSNonRetriableError(
        "The producer is disconnecting; therefore, it can't safely accept messages anymore",
      );
    }
    if (!this.#isConnected) throw new KafkaJSError('The producer is disconnected');
    const settings = settingsOf(batch);
    try {
      const producer = transactional ?? this.#producerFor(settings);
      // All calls in a transaction share one producer, so each call passes its own codec.
      const unit = { codec: transactional === undefined ? undefined : settings.compression || undefined };
      const topics = topicMessages.map(({ topic }) => topic);
      const results = await this.#sequencer.run(
        this.#lazyCluster.current,
        topics,
        (metadata) => deliver(producer, topics, this.#partition(topicMessages, metadata, unit)),
        () => {
          topicMessages = topicMessages.map(({ topic, messages }) => ({ topic, messages: messages.map(copyMessage) }));
        },
      );
      return settings.acks === 0 ? [] : results;
    } catch (cause) {
      const error = toKafkaJSError(cause);
      this.#logger.error(error.retriable ? `Failed to send messages: ${error.message}` : error.message);
      // Errors from the application's partitioner are rethrown unchanged.
      throw cause instanceof SluiceError || cause === error ? this.#afterRetries(error) : cause;
    }
  }

  #partition(topicMessages: readonly TopicMessages[], metadata: readonly TopicInfo[], unit: RecordUnit): InnerRecord[] {
    const records: InnerRecord[] = [];
    const nowMs = this.#lazyCluster.clock.wallMs();
    for (const [index, { topic, messages }] of topicMessages.entries()) {
      const partitionMetadata = partitionMetadataOf(metadata[index]!);
      for (const message of messages) {
        // As in kafkajs, the partitioner also gets the messages that name a partition.
        const partition = this.#choosePartition({ topic, partitionMetadata, message });
        records.push(toProducerRecord(topic, message, Number(partition), unit, nowMs));
      }
    }
    return records;
  }

  #findTopic(topic: string, onFailure: () => void): Promise<TopicInfo> {
    if (typeof topic !== 'string') failWithoutMetadata(invalidTopicError(topic));
    const create = isOn(this.#config.allowAutoTopicCreation);
    const missingRetries = resolveRetry(this.#config.retry).retries;
    return this.#lazyCluster.current.topic(topic, { create, missingRetries, onFailure }).catch(failWithoutMetadata);
  }

  #afterRetries(error: KafkaJSError): KafkaJSError {
    if (error instanceof KafkaJSConnectionError) return new KafkaJSNonRetriableError(error, { cause: error });
    return error.retriable ? this.#lazyCluster.retriesExceeded(error) : error;
  }

  async transaction(): Promise<Transaction> {
    if (!this.#config.transactionalId)
      throw new KafkaJSNonRetriableError('Must provide transactional id for transactional producer');
    const cluster = this.#lazyCluster.current;
    this.#transactional ??= this.#createProducer(settingsOf({}), true);
    const producer = this.#transactional;
    const sending = {
      sendBatch: (batch: ProducerBatch) => this.#sendBatch(batch, producer),
      send: (record: ProducerRecord) => this.#sendBatch(toBatch(record), producer),
    };
    return beginTransaction(cluster, producer, sending, this.#transactionOffsets);
  }

  on = ((name: string, listener: (event: InstrumentationEvent<unknown>) => void) => {
    checkEventName('producer', PRODUCER_EVENTS, name);
    return this.#instrumentation.on(name, listener);
  }) as ListenToProducer;

  logger(): Logger {
    return this.#logger;
  }

  #producerFor({ acks, timeout, compression }: SendSettings): ProducerCore {
    const key = `${acks}/${timeout}/${compression}`;
    const known = this.#producers.get(key);
    if (known !== undefined) return known;
    const producer = this.#createProducer({ acks, timeout, compression });
    this.#producers.set(key, producer);
    return producer;
  }

  #createProducer({ acks, timeout, compression: codec }: SendSettings, isTransactional = false): ProducerCore {
    const compression = CODEC_NAMES.find((name) => CODECS[name] === codec)!;
    const { current, connectRetry } = this.#lazyCluster;
    const settings = { acks, timeout, compression, isTransactional, leaderRetries: connectRetry.retries };
    return new ProducerCore(current, producerOptions(this.#config, settings));
  }
}

/** Resolves when the result of every record is known, so that none is still being sent when the call fails. */
function deliver(
  producer: ProducerCore,
  topics: readonly string[],
  records: readonly InnerRecord[],
): Promise<RecordMetadata[]> {
  if (records.length === 0) return Promise.resolve([]);
  return new Promise((resolve, reject) => {
    const firstRecords = new Map<string, FirstRecord>();
    let left = records.length;
    let failure: Error | undefined;
    const onDelivery: DeliveryCallback = (error, receipt, batch) => {
      failure ??= error;
      if (receipt !== undefined && batch !== undefined) addReceipt(firstRecords, receipt, batch);
      if (--left > 0) return;
      if (failure === undefined) resolve(toRecordMetadata(firstRecords, topics));
      else reject(failure);
    };
    for (const record of records) producer.deliver(record, onDelivery);
  });
}

/** The first record of a call in one partition. */
interface FirstRecord {
  readonly receipt: Receipt;
  readonly batch: AcknowledgedBatch;
}

function addReceipt(firstRecords: Map<string, FirstRecord>, receipt: Receipt, batch: AcknowledgedBatch): void {
  const name = `${receipt.topic}/${receipt.partition}`;
  const first = firstRecords.get(name);
  if (first === undefined || receipt.offset < first.receipt.offset) firstRecords.set(name, { receipt, batch });
}

/** In the order of the topics and partitions. */
function toRecordMetadata(firstRecords: ReadonlyMap<string, FirstRecord>, topics: readonly string[]): RecordMetadata[] {
  return [...firstRecords.values()]
    .sort(({ receipt: left }, { receipt: right }) =>
      left.topic === right.topic
        ? left.partition - right.partition
        : topics.indexOf(left.topic) - topics.indexOf(right.topic),
    )
    .map(({ receipt, batch }) => ({
      topicName: receipt.topic,
      partition: receipt.partition,
      errorCode: 0,
      baseOffset: String(receipt.offset),
      logAppendTime: String(batch.appendTimestamp),
      logStartOffset: String(batch.logStartOffset),
    }));
}

const knownMetadata = new WeakMap<TopicInfo, ReturnType<typeof partitionMetadata>>();

function partitionMetadataOf(topic: TopicInfo): ReturnType<typeof partitionMetadata> {
  let metadata = knownMetadata.get(topic);
  if (metadata === undefined) {
    metadata = partitionMetadata(topic);
    knownMetadata.set(topic, metadata);
  }
  return metadata;
}

/** KafkaJS wraps permanent metadata errors, such as an invalid topic name, but not record errors. */
function failWithoutMetadata(cause: unknown): never {
  const error = toKafkaJSError(cause);
  throw error.retriable ? error : new KafkaJSNonRetriableError(error, { cause: error });
}

function toBatch(record: ProducerRecord): ProducerBatch {
  const { topic, messages, acks, timeout, compression } = valid(record, anObject);
  return { acks, timeout, compression, topicMessages: [{ topic, messages }] };
}

function settingsOf(batch: ProducerBatch): SendSettings {
  const acks = numberOr(batch.acks, -1);
  const compression = numberOr(batch.compression, 0);
  if (!CODEC_NAMES.some((name) => CODECS[name] === compression)) {
    throw new KafkaJSNotImplemented(`Compression type ${compression} is unknown`);
  }
  if (Math.abs(acks) > 1) throw toKafkaJSError(brokerError(ErrorCode.INVALID_REQUIRED_ACKS, `acks ${acks}`));
  return { acks, compression, timeout: amountOr(batch.timeout, ACK_TIMEOUT_MS) };
}

function checkedTopicMessages(batch: ProducerBatch, isIdempotent: boolean): readonly TopicMessages[] {
  const { topicMessages = [], acks = -1 } = valid(batch, anObject);
  if (!Array.isArray(topicMessages)) throw new KafkaJSNonRetriableError(`Invalid topicMessages array ${topicMessages}`);
  if (topicMessages.some((each) => !each?.topic)) {
    throw new KafkaJSNonRetriableError('Invalid topic');
  }
  if (isIdempotent && acks !== -1) {
    throw new KafkaJSNonRetriableError(
      "Not requiring ack for all messages invalidates the idempotent producer's EoS guarantees",
    );
  }
  for (const { topic, messages } of topicMessages) checkMessages(topic, messages);
  return topicMessages;
}

function checkMessages(topic: string, messages: readonly Message[]): void {
  if (!Array.isArray(messages))
    throw new KafkaJSNonRetriableError(`Invalid messages array [${messages}] for topic "${topic}"`);
  for (const message of messages) {
    if (message?.value === undefined) {
      throw new KafkaJSNonRetriableError(
        `Invalid message without value for topic "${topic}": ${JSON.stringify(message)}`,
      );
    }
  }
}

/** The application may reuse a message and its buffers as soon as `send` returns. The partitioner also gets its other properties. */
function copyMessage(message: Message): Message {
  const { key, value, headers, partition, timestamp } = message;
  const copy = { ...message, value: copyIfBytes(value) };
  // These may be getters of a class, which the spread leaves out.
  if (key !== undefined) copy.key = copyIfBytes(key);
  if (partition !== undefined) copy.partition = partition;
  if (timestamp !== undefined) copy.timestamp = timestamp;
  if (headers) {
    copy.headers = Object.fromEntries(
      Object.entries(headers).map(([name, each]) => [
        name,
        Array.isArray(each) ? each.map(copyIfBytes) : copyIfBytes(each),
      ]),
    );
  }
  return copy;
}

/** Throws if the message cannot be sent, so that the call fails before any of its messages is sent. */
function toProducerRecord(
  topic: string,
  message: Message,
  partition: number,
  unit: RecordUnit,
  nowMs: number,
): InnerRecord {
  const { key, value, headers, timestamp } = message;
  return {
    topic,
    key: checkedContent(key, 'key'),
    value: checkedContent(value, 'value'),
    partition,
    // As in kafkajs, null and 0 stand for the current time.
    timestamp: timestamp ? checkedTimestamp(timestamp) : nowMs,
    headers: headers ? headerList(headers) : undefined,
    unit,
  };
}

function checkedContent(content: unknown, name: string): Uint8Array | string | null {
  if (typeof content === 'string' || isBytes(content)) return content;
  if (content === undefined || content === null) return null;
  throw new KafkaJSNonRetriableError(`The ${name} of a message must be a string or a Buffer, not ${shown(content)}`);
}

function checkedTimestamp(timestamp: unknown): Int64 {
  const timeMs = Number(timestamp);
  if (Number.isSafeInteger(timeMs) && timeMs >= -1) return timeMs;
  // A number beyond 2^53 has lost digits.
  const exact = typeof timestamp === 'number' ? undefined : parseInt64(String(timestamp));
  if (exact !== undefined && exact > 0) return exact;
  throw new KafkaJSNonRetriableError(`The timestamp of a message must be in milliseconds, not ${shown(timestamp)}`);
}

function headerList(headers: IHeaders): InnerRecord['headers'] {
  const header = (key: string, value: unknown) => ({ key, value: checkedContent(value, 'header') });
  return Object.entries(headers).flatMap(([key, value]) =>
    Array.isArray(value) ? value.map((each) => header(key, each)) : [header(key, value)],
  );
}
