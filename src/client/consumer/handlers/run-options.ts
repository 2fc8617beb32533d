/** The options of `consumer.run` and `consumer.runBatches`. */
import { callback, either, must, oneOf, text, wholeNumber } from '../../base/arguments.ts';
import { knownOptions } from '../../base/unknown-options.ts';
import type { ReceivedRecord } from '../delivery/received-record.ts';

/** A `permanent` error would recur on every retry of the record. A `transient` one, such as an outage, ends without a change to it. */
export type ErrorKind = 'permanent' | 'transient';

/** What happens when a handler throws. `Input` is the handler's argument. */
export interface ErrorHandlingOptions<Input> {
  /**
   * Classifies a handler's error. A `'permanent'` error is not retried. A `'transient'` error is retried indefinitely, and never
   * produces a dead letter. Return undefined to apply `retries`. DESERIALIZATION_FAILED is always permanent.
   */
  readonly classifyError?: (error: unknown) => ErrorKind | undefined;
  /** How many times an unclassified error is retried. `Infinity` treats such errors as transient. Default 5. */
  readonly retries?: number;
  /** The initial retry backoff, which doubles with each retry. Default 200. */
  readonly retryBackoffMs?: number;
  /** The maximum retry backoff. Default 10000. */
  readonly retryBackoffMaxMs?: number;
  /**
   * The dead-letter topic for records that fail permanently or exhaust their retries. Headers carry the error, origin, group
   * and original timestamp. A missing topic is created with unlimited retention. After writing a dead letter, the consumer moves on to the next record. It must not consume this topic
   * itself.
   */
  readonly deadLetterTopic?: string;
  /** Called after each failure of the handler, for logs and metrics. Default: log a warning. */
  readonly onError?: (error: unknown, input: Input, failures: number) => void;
}

export interface RunOptions<K = unknown, V = unknown> extends ErrorHandlingOptions<ReceivedRecord<K, V>> {
  /** How many records are processed at the same time. Default 1. */
  readonly concurrency?: number;
  /**
   * Whether records are processed in order per partition, or per key within a partition. With `'key'`, records without
   * a key are unordered. Default `'partition'`.
   */
  readonly order?: 'partition' | 'key';
}

export interface RunBatchesOptions<K = unknown, V = unknown> extends ErrorHandlingOptions<ReceivedRecord<K, V>[]> {
  /** How many batches, each from a different partition, are processed at the same time. Default 1. */
  readonly concurrency?: number;
  /** The maximum number of records in a batch. Default 500. */
  readonly maxRecords?: number;
  /** How long a batch waits to fill up. Default 0: a batch has the records that are already fetched. */
  readonly maxWaitMs?: number;
}

/** The longest delay that timers support. */
const MAX_WAIT_MS = 2 ** 31 - 1;

const common = {
  concurrency: wholeNumber(1),
  classifyError: callback,
  retries: either('a whole number of at least 0, or Infinity', wholeNumber(0), oneOf(Infinity)),
  retryBackoffMs: wholeNumber(0),
  retryBackoffMaxMs: wholeNumber(0),
  deadLetterTopic: text,
  onError: callback,
};

export const runOptions = knownOptions<RunOptions>({ ...common, order: oneOf('partition', 'key') });

export const runBatchesOptions = knownOptions<RunBatchesOptions>({
  ...common,
  maxRecords: wholeNumber(1),
  maxWaitMs: must(
    `a number from 0 to ${MAX_WAIT_MS}`,
    (value) => typeof value === 'number' && value >= 0 && value <= MAX_WAIT_MS,
  ),
});
