/** How a consumer or a partition reader fetches records. If Kafka has the same option, the name is Kafka's. */
import type { Offset, TopicPartition } from '../../../common/base/units.ts';
import { atLeast, type Check, flag, oneOf, text } from '../../base/arguments.ts';
import type { Isolation } from '../../cluster/list-offsets.ts';
import type { OutOfRangePolicy, StartPosition } from './start-position.ts';

/** How records are fetched. */
export interface FetchSettings {
  /** `'read_committed'`, the default, hides the records of open and aborted transactions. */
  readonly isolation?: Isolation;
  /** The maximum time a broker waits for `minBytes` to accumulate. Default 500. */
  readonly maxWaitMs?: number;
  /** The minimum amount of data a fetch waits for. Default 1. */
  readonly minBytes?: number;
  /** Maximum size of one response. Default 50 MiB. */
  readonly maxBytes?: number;
  /** Maximum size of one partition's batches in a response. Default 1 MiB. */
  readonly partitionMaxBytes?: number;
  /**
   * The size of the buffer for fetched but undelivered batches. Default 64 MiB; in-flight responses may exceed it. If
   * paused or slow partitions fill the buffer, the remaining partitions get a second allowance of the same size.
   */
  readonly prefetchBytes?: number;
  /** Whether to verify each batch's checksum. Default true. */
  readonly checkCrcs?: boolean;
  /** Maximum size of one batch after decompression. Default 128 MiB. */
  readonly maxUncompressedBytes?: number;
  /**
   * The client's rack, matching `broker.rack`. Enables fetching from a replica in the same rack if the cluster allows
   * it (KIP-392).
   */
  readonly rack?: string;
}

export const fetchSettingChecks: { readonly [Name in keyof FetchSettings]-?: Check } = {
  isolation: oneOf('read_uncommitted', 'read_committed'),
  maxWaitMs: atLeast(0),
  minBytes: atLeast(0),
  maxBytes: atLeast(0),
  partitionMaxBytes: atLeast(0),
  prefetchBytes: atLeast(0),
  checkCrcs: flag,
  maxUncompressedBytes: atLeast(1),
  rack: text,
};

export interface ReaderOptions extends FetchSettings {
  /** Default `'read_uncommitted'`, unlike that of a consumer. */
  readonly isolation?: Isolation;
  /** Topics, or single partitions of them. */
  readonly partitions: readonly (string | TopicPartition)[];
  /** Where to start, for all partitions or for each. Default `'earliest'`. */
  readonly from?: StartPosition | ((partition: TopicPartition) => StartPosition);
  /**
   * `'end'` stops at the end that each partition had when reading started. A function returns the offset before which
   * reading of a partition stops, or Infinity. Default `'forever'`.
   */
  readonly until?: 'end' | 'forever' | ((partition: TopicPartition) => Offset);
  /** Default `'fail'`. */
  readonly whenOutOfRange?: OutOfRangePolicy;
  /** See `FetchOptions`. Default: `operationTimeoutMs` of the cluster. */
  readonly tierTimeoutMs?: number;
  /** When it fires, reading fails with ABORTED. */
  readonly signal?: AbortSignal;
}

export interface FetchOptions {
  readonly isolation: Isolation;
  readonly whenOutOfRange: OutOfRangePolicy;
  /** Topics that reset to their earliest offset, whatever the policy of the others is. */
  readonly topicsFromBeginning: Pick<ReadonlySet<string>, 'has'>;
  readonly maxWaitMs: number;
  readonly minBytes: number;
  readonly maxBytes: number;
  readonly partitionMaxBytes: number;
  readonly prefetchBytes: number;
  readonly checkCrcs: boolean;
  readonly maxUncompressedBytes: number | undefined;
  readonly rack: string;
  /** Name of the connections that this reader shares with no other, because its fetches wait on the broker. */
  readonly connectionName: string;
  /** Whether to wait for a deleted topic to come back. Otherwise its deletion ends reading. */
  readonly waitsForTopics: boolean;
  /** Whether the batches of a partition in one response are delivered as one, see `JoinedBatch`. */
  readonly joinsBatches: boolean;
  /** Whether `read_committed` delivers aborted transactions too, see `AbortedBatch`. */
  readonly keepsAborted: boolean;
  /** How long a partition with an end waits for records in tiered storage, before it fails with OBJECT_STORE_UNAVAILABLE. */
  readonly tierTimeoutMs: number;
}

export function resolveFetchOptions(
  options: FetchSettings &
    Partial<
      Pick<
        FetchOptions,
        | 'whenOutOfRange'
        | 'topicsFromBeginning'
        | 'connectionName'
        | 'waitsForTopics'
        | 'joinsBatches'
        | 'keepsAborted'
        | 'tierTimeoutMs'
      >
    >,
): FetchOptions {
  return {
    isolation: options.isolation ?? 'read_uncommitted',
    whenOutOfRange: options.whenOutOfRange ?? 'fail',
    topicsFromBeginning: options.topicsFromBeginning ?? new Set(),
    maxWaitMs: options.maxWaitMs ?? 500,
    minBytes: options.minBytes ?? 1,
    maxBytes: options.maxBytes ?? 50 * 1024 * 1024,
    partitionMaxBytes: options.partitionMaxBytes ?? 1024 * 1024,
    prefetchBytes: options.prefetchBytes ?? 64 * 1024 * 1024,
    checkCrcs: options.checkCrcs ?? true,
    maxUncompressedBytes: options.maxUncompressedBytes,
    rack: options.rack ?? '',
    connectionName: options.connectionName ?? 'fetch',
    waitsForTopics: options.waitsForTopics ?? false,
    joinsBatches: options.joinsBatches ?? false,
    keepsAborted: options.keepsAborted ?? false,
    tierTimeoutMs: options.tierTimeoutMs ?? Infinity,
  };
}
