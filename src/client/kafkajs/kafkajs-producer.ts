/** The producer of kafkajs. Each call sends its records without lingering, with its own codec and acks. */
import { systemClock } from '../../base/clock.ts';
import { CODECS, type CodecName } from '../../records/compression/codecs.ts';
import { anObject } from '../arguments.ts';
import type { TopicInfo } from '../metadata-cache.ts';
import type { ProducerOptions } from '../producer/options.ts';
import type { AcknowledgedBatch } from '../producer/pending-batch.ts';
import { Producer, type Receipt } from '../producer/producer.ts';
import type { ProducerRecord as InnerRecord } from '../producer/producer-record.ts';
import { checkEventName, valid } from './kafkajs-arguments.ts';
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
import { DefaultPartitioner, partitionMetadata } from './kafkajs-partitioners.ts';
import { beginTransaction } from './kafkajs-transaction.ts';
import {
  DEFAULT_RETRY,
  type ICustomPartitioner,
  type IHeaders,
  type Message,
  type ProducerBatch,
  type ProducerConfig,
  type ProducerRecord,
  type RecordMetadata,
  type TopicMessages,
} from './kafkajs-types.ts';
import type { LazyCluster } from './lazy-cluster.ts';
import { toKafkaJSError } from './to-kafkajs-error.ts';

const PRODUCER_EVENTS: ProducerEvents = {
  CONNECT: 'producer.connect',
  DISCONNECT: 'producer.disconnect',
  REQUEST: 'producer.network.request',
  REQUEST_TIMEOUT: 'producer.network.request_timeout',
  REQUEST_QUEUE_SIZE: 'producer.network.request_queue_size',
};

const CODEC_NAMES = Object.keys(CODECS) as CodecName[];

type SendSettings = Required<Pick<ProducerBatch, 'acks' | 'compression'>> & Pick<ProducerBatch, 'timeout'>;

export class KafkaJSProducer implements KafkaJSProducerInterface {
  readonly events = PRODUCER_EVENTS;
  readonly #lazyCluster: LazyCluster;
  readonly #config: ProducerConfig;
  readonly #choosePartition: ReturnType<ICustomPartitioner>;
  readonly #logger: Logger;
  readonly #instrumentation: Instrumentation<Record<string, unknown>>;
  /** By acks, timeout and codec, because a producer of this client has one setting of each. */
  readonly #producers = new Map<string, Producer>();
  /** Sends the records of transactions. */
  #transactional: Producer | undefined;
  #isConnected = false;

  constructor(lazyCluster: LazyCluster, config: ProducerConfig, logger: Logger) {
    if (config.idempotent === true && (config.retry?.retries ?? 1) < 1) {
      throw new KafkaJSNonRetriableError('Idempotent producer must allow retries to protect against transient errors');
    }
    this.#lazyCluster = lazyCluster;
    this.#config = config;
    this.#choosePartition = (config.createPartitioner ?? DefaultPartitioner)();
    this.#logger = logger.namespace('Producer');
    this.#instrumentation = new Instrumentation(systemClock, logger);
    lazyCluster.networkEvents = {
      hasListeners: () => this.#instrumentation.hasListeners,
      report: (name, payload) => this.#instrumentation.emit(`producer.${name}`, payload),
    };
  }

  async connect(): Promise<void> {
    if (this.#isConnected) return;
    await this.#lazyCluster.connect();
    this.#isConnected = true;
    this.#instrumentation.emit('producer.connect', undefined);
  }

  async disconnect(): Promise<void> {
    if (!this.#isConnected) return;
    this.#isConnected = false;
    const producers = [
      ...this.#producers.values(),
      ...(this.#transactional === undefined ? [] : [this.#transactional]),
    ];
    const closing = producers.map((producer) => producer.close());
    this.#producers.clear();
    this.#transactional = undefined;
    try {
      await this.#lazyCluster.settled(Promise.all(closing));
    } finally {
      await this.#lazyCluster.close();
    }
    this.#instrumentation.emit('producer.disconnect', undefined);
  }

  isIdempotent(): boolean {
    return this.#config.idempotent ?? false;
  }

  /** Resolves with one entry for each partition that got records; with none if `acks` is 0. */
  async send(record: ProducerRecord): Promise<RecordMetadata[]> {
    const { topic, messages, ...settings } = valid(record, anObject);
    return this.sendBatch({ ...settings, topicMessages: [{ topic, messages }] });
  }

  async sendBatch(batch: ProducerBatch): Promise<RecordMetadata[]> {
    return this.#sendBatch(batch, (settings) => this.#producerFor(settings));
  }

  async #sendBatch(batch: ProducerBatch, choose: (settings: SendSettings) => Producer): Promise<RecordMetadata[]> {
    const { topicMessages = [], acks = -1, timeout, compression = 0 } = valid(batch, anObject);
    if (topicMessages.some(({ topic }) => !topic)) throw new KafkaJSNonRetriableError('Invalid topic');
    if (this.isIdempotent() && acks !== -1) {
      throw new KafkaJSNonRetriableError(
        "Not requiring ack for all messages invalidates the idempotent producer's EoS guarantees",
      );
    }
    for (const { topic, messages } of topicMessages) checkMessages(topic, messages);
    if (!this.#isConnected) throw new KafkaJSError('The producer is disconnected');
    try {
      const producer = choose({ acks, timeout, compression });
      const records: InnerRecord[] = [];
      for (const each of topicMessages) records.push(...(await this.#toRecords(each)));
      const results = await deliver(producer, records);
      return acks === 0 ? [] : results;
    } catch (error) {
      throw this.#afterRetries(toKafkaJSError(error));
    }
  }

  /** Calls the partitioner even for records that name a partition, as in kafkajs. */
  async #toRecords({ topic, messages }: TopicMessages): Promise<InnerRecord[]> {
    const cluster = this.#lazyCluster.current;
    const create = this.#config.allowAutoTopicCreation ?? true;
    const info = cluster.knownTopic(topic) ?? (await cluster.topic(topic, { create }).catch(failWithoutMetadata));
    const metadata = partitionMetadataOf(info);
    return messages.map((message) => {
      const partition = this.#choosePartition({ topic, partitionMetadata: metadata, message });
      return toProducerRecord(topic, message, Number(partition));
    });
  }

  #afterRetries(error: KafkaJSError): KafkaJSError {
    if (error instanceof KafkaJSConnectionError) return new KafkaJSNonRetriableError(error, { cause: error });
    return error.retriable ? this.#lazyCluster.retriesExceeded(error) : error;
  }

  /** The records of transactions are sent without compression. */
  async transaction(): Promise<Transaction> {
    const { transactionalId, transactionTimeout } = this.#config;
    if (!transactionalId)
      throw new KafkaJSNonRetriableError('Must provide transactional id for transactional producer');
    const cluster = this.#lazyCluster.current;
    this.#transactional ??= this.#createProducer(
      { acks: -1, timeout: undefined, compression: 0 },
      { transactionalId, transactionTimeoutMs: transactionTimeout },
    );
    const producer = this.#transactional;
    const sendBatch = (batch: ProducerBatch): Promise<RecordMetadata[]> => this.#sendBatch(batch, () => producer);
    return beginTransaction(cluster, producer, {
      sendBatch,
      send: async (record) => {
        const { topic, messages, ...settings } = valid(record, anObject);
        return sendBatch({ ...settings, topicMessages: [{ topic, messages }] });
      },
    });
  }

  on = ((name: string, listener: (event: InstrumentationEvent<unknown>) => void) => {
    checkEventName('producer', PRODUCER_EVENTS, name);
    return this.#instrumentation.on(name, listener);
  }) as ListenToProducer;

  logger(): Logger {
    return this.#logger;
  }

  #producerFor({ acks, timeout, compression }: SendSettings): Producer {
    const key = `${acks}/${timeout}/${compression}`;
    const known = this.#producers.get(key);
    if (known !== undefined) return known;
    const producer = this.#createProducer({ acks, timeout, compression });
    this.#producers.set(key, producer);
    return producer;
  }

  #createProducer({ acks, timeout, compression }: SendSettings, transactional: ProducerOptions = {}): Producer {
    const codec = CODEC_NAMES.find((name) => CODECS[name] === compression);
    if (codec === undefined) throw new KafkaJSNotImplemented(`Compression type ${compression} is unknown`);
    if (acks !== -1 && acks !== 0 && acks !== 1) throw new KafkaJSNonRetriableError(`Invalid acks ${acks}`);
    const { allowAutoTopicCreation, retry } = this.#config;
    return new Producer(this.#lazyCluster.current, {
      ...transactional,
      acks: acks === -1 ? 'all' : acks,
      compression: codec,
      lingerMs: 0,
      ackTimeoutMs: timeout,
      retries: retry?.retries ?? DEFAULT_RETRY.retries,
      createTopics: allowAutoTopicCreation,
      batchBytes: BATCH_BYTES,
      maxRequestBytes: REQUEST_BYTES,
    });
  }
}

/** Large limits, because kafkajs puts the records of a call for one partition into one batch of any size. */
const BATCH_BYTES = 512 * 1024;
const REQUEST_BYTES = 64 * 1024 * 1024;

/** Resolves when the result of every record is known, so that none is still being sent when the call fails. */
function deliver(producer: Producer, records: readonly InnerRecord[]): Promise<RecordMetadata[]> {
  if (records.length === 0) return Promise.resolve([]);
  return new Promise((resolve, reject) => {
    const firstRecords = new Map<string, FirstRecord>();
    const topics = [...new Set(records.map(({ topic }) => topic))];
    let left = records.length;
    let failure: Error | undefined;
    for (const record of records) {
      producer.deliver(record, (error, receipt, batch) => {
        failure ??= error;
        if (receipt !== undefined && batch !== undefined) addReceipt(firstRecords, receipt, batch);
        if (--left > 0) return;
        if (failure === undefined) resolve(toRecordMetadata(firstRecords, topics));
        else reject(failure);
      });
    }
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

/** kafkajs wraps permanent errors of the metadata, such as an invalid topic name, but not those of records. */
function failWithoutMetadata(cause: unknown): never {
  const error = toKafkaJSError(cause);
  throw error.retriable ? error : new KafkaJSNonRetriableError(error, { cause: error });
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

function toProducerRecord(topic: string, { key, value, headers, timestamp }: Message, partition: number): InnerRecord {
  return {
    topic,
    key,
    value,
    partition,
    timestamp: timestamp === undefined ? undefined : Number(timestamp),
    headers: headers === undefined ? undefined : headerList(headers),
  };
}

function headerList(headers: IHeaders): { key: string; value: Buffer | string | null }[] {
  return Object.entries(headers).flatMap(([key, value]) =>
    Array.isArray(value) ? value.map((each) => ({ key, value: each })) : [{ key, value: value ?? null }],
  );
}
