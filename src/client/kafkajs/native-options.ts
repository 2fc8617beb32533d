/**
 * Maps the options of KafkaJS 2.2.4 to native ones. Each mapping must set every native option, so that no native default
 * applies by accident and a new option does not compile until it has a value here.
 */
import type { CodecName } from '../../common/records/compression/codecs.ts';
import type { InternalClusterOptions } from '../base/options.ts';
import type { ObservedConsumerOptions } from '../consumer/consumer-options.ts';
import { allowRecordsUpTo, type InternalProducerOptions } from '../producer/options.ts';
import type { ConsumerConfig, KafkaConfig, ProducerConfig } from './kafkajs-types.ts';
import { amountOr, isOn, limitOr, MAX_INT32 } from './loose-values.ts';
import { type ResolvedRetry, resolveRetry } from './retry-options.ts';

/** Makes every option required, so that even `undefined` must be chosen explicitly. */
type Exhaustive<Options> = { readonly [Name in keyof Required<Options>]: Options[Name] };

const MIB = 1024 * 1024;
export const SESSION_TIMEOUT_MS = 30_000;
export const HEARTBEAT_INTERVAL_MS = 3000;
/** An interval of 0 means as often as possible. This limit keeps an idle consumer from using a whole core. */
export const MIN_INTERVAL_MS = 10;
/** Metadata has to be valid for long enough to be used. */
const MIN_METADATA_AGE_MS = 100;
/** KafkaJS limits the number of retries, never their total duration. */
const NO_TIMEOUT_MS = MAX_INT32;

export interface ClusterSettings {
  readonly brokers: readonly string[];
  readonly retry: ResolvedRetry;
  readonly connectRetries: number | undefined;
  readonly metadataMaxAge: number | undefined;
}

export function clusterOptions(
  config: KafkaConfig,
  { brokers, retry, connectRetries, metadataMaxAge }: ClusterSettings,
) {
  const { clientId = 'kafkajs', ssl } = config;
  return {
    bootstrapServers: brokers,
    clientId: clientId ?? '',
    connectTimeoutMs: limitOr(config.connectionTimeout, 1000),
    requestTimeoutMs: isOn(config.enforceRequestTimeout) ? limitOr(config.requestTimeout, 30_000) : NO_TIMEOUT_MS,
    operationTimeoutMs: NO_TIMEOUT_MS,
    connectRetries,
    metadataMaxAgeMs: amountOr(metadataMaxAge, 300_000, MIN_METADATA_AGE_MS),
    retryBackoffMs: retry.initialRetryTime,
    retryBackoffMaxMs: retry.maxRetryTime,
    backoffCurve: { multiplier: retry.multiplier, jitter: retry.factor },
    tls: ssl ? (typeof ssl === 'object' ? ssl : {}) : undefined,
    // Each connection reads the credentials again, see `kafkajs-sasl.ts`.
    sasl: undefined,
    pushMetrics: false,
    // Tracing libraries instrument the KafkaJS API themselves.
    tracing: false,
    logger: undefined,
    clusterId: undefined,
  } satisfies Exhaustive<InternalClusterOptions>;
}

export interface ProducerSettings {
  readonly acks: number;
  readonly timeout: number;
  readonly compression: CodecName;
  readonly isTransactional: boolean;
  readonly leaderRetries: number;
}

export function producerOptions(
  config: ProducerConfig,
  { acks, timeout, compression, isTransactional, leaderRetries }: ProducerSettings,
) {
  return {
    acks: acks === 0 || acks === 1 ? acks : 'all',
    ackTimeoutMs: timeout,
    compression,
    compressionLevel: undefined,
    // Only sequence numbers let concurrent sends be in flight together, as in KafkaJS, and still keep their order.
    idempotent: acks === -1 && (isTransactional || config.idempotent !== false),
    isIdempotenceOptional: !config.idempotent && !isTransactional,
    // The maximum that idempotence allows. `maxInFlightRequests` is enforced per connection.
    maxInFlight: 5,
    lingerMs: 0,
    // KafkaJS puts the messages of a call for one partition into one batch of any size.
    batchBytes: MIB / 2,
    ...allowRecordsUpTo(64 * MIB),
    // KafkaJS has no buffer that could be full, so a send waits for space for as long as it takes.
    bufferBytes: 32 * MIB,
    maxBlockMs: NO_TIMEOUT_MS,
    deliveryTimeoutMs: NO_TIMEOUT_MS,
    retries: resolveRetry(config.retry).retries,
    leaderRetries,
    ignoresRequestLimit: true,
    // `createPartitioner` has already chosen the partition of every record.
    partitioner: undefined,
    createTopics: isOn(config.allowAutoTopicCreation),
    transactionalId: isTransactional ? config.transactionalId : undefined,
    transactionTimeoutMs: limitOr(config.transactionTimeout, 60_000),
  } as const satisfies Exhaustive<InternalProducerOptions>;
}

/** The options that depend on the state of a running consumer. */
export type ConsumerHooks = Exhaustive<
  Pick<
    ObservedConsumerOptions,
    | 'assignors'
    | 'groupObserver'
    | 'onAssigned'
    | 'onRevoked'
    | 'onLost'
    | 'onOverdue'
    | 'onReset'
    | 'topicsFromBeginning'
    | 'topicsThatMayHaveGrown'
    | 'startOffsets'
  >
>;

export function consumerOptions(config: ConsumerConfig) {
  const sessionTimeoutMs = limitOr(config.sessionTimeout, SESSION_TIMEOUT_MS);
  const heartbeatIntervalMs = amountOr(config.heartbeatInterval, HEARTBEAT_INTERVAL_MS, MIN_INTERVAL_MS);
  const rebalanceTimeoutMs = limitOr(config.rebalanceTimeout, 60_000);
  // A broker returns at least one batch, however low the limits are.
  const maxBytes = amountOr(config.maxBytes, 10 * MIB, 1);
  return {
    groupId: config.groupId,
    groupProtocol: 'classic',
    groupInstanceId: undefined,
    serverAssignor: undefined,
    sessionTimeoutMs,
    heartbeatIntervalMs: Math.max(1, Math.min(heartbeatIntervalMs, sessionTimeoutMs / 3)),
    rebalanceTimeoutMs,
    maxPollIntervalMs: Math.max(sessionTimeoutMs, rebalanceTimeoutMs),
    // `OffsetCommitter` commits by the rules of KafkaJS.
    autoCommit: false,
    autoCommitIntervalMs: undefined,
    offsetReset: 'latest',
    until: 'forever',
    onCaughtUp: undefined,
    onCutShort: undefined,
    // KafkaJS logs nothing while it waits for a rebalance.
    onSlowJoin: () => undefined,
    signal: undefined,
    createTopics: isOn(config.allowAutoTopicCreation),
    isolation: config.readUncommitted ? 'read_uncommitted' : 'read_committed',
    rack: String(config.rackId ?? ''),
    joinsBatches: true,
    maxWaitMs: amountOr(config.maxWaitTimeInMs, 5000),
    minBytes: amountOr(config.minBytes, 1),
    maxBytes,
    partitionMaxBytes: amountOr(config.maxBytesPerPartition, MIB, 1),
    prefetchBytes: maxBytes,
    // KafkaJS checks neither, and passes corrupt records to the handler.
    checkCrcs: true,
    maxUncompressedBytes: 128 * MIB,
  } as const satisfies Exhaustive<Omit<ObservedConsumerOptions, keyof ConsumerHooks>>;
}
