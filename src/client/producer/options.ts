/** Options of a producer. Names and defaults follow Kafka's Java client. */

import { CODECS, type CodecName } from '../../common/records/compression/codecs.ts';
import { atLeast, callback, checkOptions, either, flag, oneOf, text, wholeNumber } from '../base/arguments.ts';
import { invalidOption } from '../base/errors.ts';
import { PARTITIONERS, type PartitionerChoice } from './partitioner.ts';

export interface ProducerOptions {
  /**
   * When a record counts as sent: once all in-sync replicas have it (`'all'`), once the leader has it (`1`), or without
   * an acknowledgment (`0`). Default `'all'`.
   */
  readonly acks?: 'all' | 1 | 0;
  /** Compression of whole batches. Default `'none'`. */
  readonly compression?: CodecName;
  /** Prevents retries from causing duplicates or gaps. Default true if `acks` is `'all'`, otherwise false. */
  readonly idempotent?: boolean;
  /** The compression level for `gzip` or `zstd`. Default: same as the Java client. */
  readonly compressionLevel?: number;
  /** How long a batch waits for more records before it is sent. Default 5. */
  readonly lingerMs?: number;
  /** Size at which a batch is sent without waiting, before compression. Default 16384. */
  readonly batchBytes?: number;
  /** Maximum size of one request, and so of one record. Default 1 MiB. */
  readonly maxRequestBytes?: number;
  /** The size of the buffer for unacknowledged records. Default 32 MiB. */
  readonly bufferBytes?: number;
  /** How long `send` waits when the buffer is full. Default 60000. */
  readonly maxBlockMs?: number;
  /**
   * The maximum number of in-flight requests per broker. Default 5, which is also the limit for an idempotent producer.
   */
  readonly maxInFlight?: number;
  /** The total time allowed from `send` to acknowledgment, including retries. Default 120000. */
  readonly deliveryTimeoutMs?: number;
  /** Maximum number of retries of a batch. Default: no limit within `deliveryTimeoutMs`. */
  readonly retries?: number;
  /** How long a broker waits for in-sync replicas before it rejects the request. Default 30000. */
  readonly ackTimeoutMs?: number;
  /**
   * The partitioning strategy for records without an explicit partition. Default `'default'`, which matches the Java
   * client.
   */
  readonly partitioner?: PartitionerChoice;
  /** Let the broker create topics that do not exist, if its settings allow it. Default true. */
  readonly createTopics?: boolean;
  /**
   * Enables transactions. A new producer with the same ID fences this one, so each running instance needs a unique ID
   * that is stable across restarts.
   */
  readonly transactionalId?: string;
  /** Time after which the cluster aborts a transaction that is still open. Default 60000. */
  readonly transactionTimeoutMs?: number;
}

/** For the KafkaJS API. */
export interface InternalProducerOptions extends ProducerOptions {
  /**
   * Fall back to non-idempotent sends if the cluster denies a producer ID, and risk a duplicate rather than fail a
   * send.
   */
  readonly isIdempotenceOptional?: boolean;
  /** How often to look for a partition's leader again. Default: no limit within `deliveryTimeoutMs`. */
  readonly leaderRetries?: number;
  /** Send a batch even if it exceeds the broker's request limit, so that it fails with a connection error. */
  readonly ignoresRequestLimit?: boolean;
}

export interface ResolvedProducerOptions {
  readonly acks: number;
  /** The sender turns it off if it is optional and unavailable. */
  idempotent: boolean;
  readonly isIdempotenceOptional: boolean;
  readonly leaderRetries: number;
  readonly ignoresRequestLimit: boolean;
  readonly codec: number;
  readonly compressionLevel: number | undefined;
  readonly lingerMs: number;
  readonly batchBytes: number;
  readonly maxRequestBytes: number;
  /** Size up to which batches share a request. */
  readonly sharedRequestBytes: number;
  readonly bufferBytes: number;
  readonly maxBlockMs: number;
  readonly maxInFlight: number;
  readonly deliveryTimeoutMs: number;
  readonly retries: number;
  readonly ackTimeoutMs: number;
  readonly partitioner: PartitionerChoice;
  readonly createTopics: boolean;
  readonly transactionalId: string | undefined;
  readonly transactionTimeoutMs: number;
}

/** A broker remembers the last five batches of a producer, and recognizes only those when they are sent again. */
const MAX_IN_FLIGHT_IDEMPOTENT = 5;

/** Azure Event Hubs closes the connection if a request exceeds 1,046,528 bytes, slightly less than 1 MiB. */
const SHARED_REQUEST_BYTES = 1_000_000;
const ONLY_FOR_RECORDS = Symbol('onlyForRecords');

/** Returns options that allow large records without also packing small records into large requests. */
export function allowRecordsUpTo(maxRequestBytes: number): { readonly maxRequestBytes: number } {
  const options = { maxRequestBytes, [ONLY_FOR_RECORDS]: true };
  return options;
}

/** Throws a SluiceError INVALID_OPTION. */
export function resolveProducerOptions(options: InternalProducerOptions): ResolvedProducerOptions {
  const {
    isIdempotenceOptional = false,
    leaderRetries = Infinity,
    ignoresRequestLimit = false,
    ...publicOptions
  } = options;
  checkOptions(
    publicOptions,
    {
      acks: oneOf('all', 1, 0),
      compression: oneOf(...Object.keys(CODECS)),
      idempotent: flag,
      compressionLevel: wholeNumber(),
      lingerMs: atLeast(0),
      batchBytes: atLeast(0),
      maxRequestBytes: atLeast(1),
      bufferBytes: atLeast(1),
      maxBlockMs: atLeast(0),
      maxInFlight: atLeast(1),
      deliveryTimeoutMs: atLeast(0),
      retries: atLeast(0),
      ackTimeoutMs: atLeast(0),
      partitioner: either(`one of ${PARTITIONERS.join(', ')}, or a function`, oneOf(...PARTITIONERS), callback),
      createTopics: flag,
      transactionalId: text,
      transactionTimeoutMs: atLeast(1),
    },
    ['key', 'value'],
  );
  const acks = options.acks === undefined || options.acks === 'all' ? -1 : options.acks;
  const idempotent = options.idempotent ?? acks === -1;
  const maxInFlight = options.maxInFlight ?? 5;
  if (idempotent && acks !== -1) throw invalidOption('an idempotent producer needs acks "all"', 'Set acks to "all".');
  if (idempotent && maxInFlight > MAX_IN_FLIGHT_IDEMPOTENT) {
    throw invalidOption('an idempotent producer allows at most 5 in-flight requests', 'Lower maxInFlight.');
  }
  const { transactionalId, transactionTimeoutMs } = options;
  if (transactionalId === '') throw invalidOption('transactionalId is empty', 'Choose a name, such as "billing-1".');
  if (transactionalId !== undefined && !idempotent) {
    throw invalidOption('a transactional producer must be idempotent', 'Remove the idempotent and acks options.');
  }
  return {
    acks,
    idempotent,
    isIdempotenceOptional,
    leaderRetries,
    ignoresRequestLimit,
    codec: CODECS[options.compression ?? 'none'],
    compressionLevel: options.compressionLevel,
    lingerMs: options.lingerMs ?? 5,
    batchBytes: options.batchBytes ?? 16_384,
    maxRequestBytes: options.maxRequestBytes ?? 1024 * 1024,
    sharedRequestBytes: (ONLY_FOR_RECORDS in options ? undefined : options.maxRequestBytes) ?? SHARED_REQUEST_BYTES,
    bufferBytes: options.bufferBytes ?? 32 * 1024 * 1024,
    maxBlockMs: options.maxBlockMs ?? 60_000,
    maxInFlight,
    deliveryTimeoutMs: options.deliveryTimeoutMs ?? 120_000,
    retries: options.retries ?? Number.POSITIVE_INFINITY,
    ackTimeoutMs: options.ackTimeoutMs ?? 30_000,
    partitioner: options.partitioner ?? 'default',
    createTopics: options.createTopics ?? true,
    transactionalId,
    transactionTimeoutMs: transactionTimeoutMs ?? 60_000,
  };
}
