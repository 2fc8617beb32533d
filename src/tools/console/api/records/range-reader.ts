/**
 * Reads offset ranges of one topic with large fetches. The console often shares a process with a broker, so the reader
 * yields to other clients regularly and keeps its buffers small.
 */

import { aborted, PartitionError } from '../../../../client/base/errors.ts';
import type { Cluster } from '../../../../client/cluster/cluster.ts';
import { type Isolation, listOffsets } from '../../../../client/cluster/list-offsets.ts';
import { AbortedBatch, type FetchedBatch } from '../../../../client/consumer/fetching/fetched-batch.ts';
import { Fetcher } from '../../../../client/consumer/fetching/fetcher.ts';
import { resolveFetchOptions } from '../../../../client/consumer/fetching/options.ts';
import { readPosition } from '../../../../client/consumer/fetching/read-position.ts';
import type { Clock } from '../../../../common/base/clock.ts';
import { SluiceError } from '../../../../common/base/errors.ts';
import { onAbort } from '../../../../common/base/scheduling/waiting.ts';
import type { Offset } from '../../../../common/base/units.ts';
import { memoryLimits } from '../../../../server/system/process/memory-limits.ts';
import { TurnBudget } from '../../../../server/system/scheduling/turn-budget.ts';
import type { TransactionOutcome } from '../api-types.ts';

export interface OffsetRange {
  readonly partition: number;
  readonly from: Offset;
  /** The offset after the range. */
  readonly before: Offset;
}

export interface RangeReaderOptions {
  readonly cluster: Cluster;
  readonly topic: string;
  /** Leaves out the records of aborted transactions. */
  readonly hidesAborted: boolean;
  /** How long to wait for a broker that cannot reach tiered storage. */
  readonly tierTimeoutMs: number;
  readonly signal: AbortSignal;
  readonly clock: Clock;
}

/** Limit for one partition in one Fetch response. */
const MAX_PARTITION_BYTES = 4 * 1024 * 1024;
/** Brokers skip a partition whose next batch exceeds its limit, unless it is the first partition in the request. */
const MIN_PARTITION_BYTES = 128 * 1024;

let readers = 0;

export class RangeReader implements AsyncDisposable {
  readonly #options: RangeReaderOptions;
  readonly #connectionName = `console-${++readers}`;
  /** The last stable offset of each partition, as far as it is known. */
  readonly #stableOffsets = new Map<number, Offset>();

  constructor(options: RangeReaderOptions) {
    this.#options = options;
  }

  /**
   * Yields the batches that overlap the ranges, in order within each partition. For a corrupt batch, yields an error
   * and continues with the next batch. Throws any other error, and ABORTED when the signal fires.
   */
  async *read(ranges: readonly OffsetRange[]): AsyncGenerator<FetchedBatch | PartitionError, void, void> {
    await this.#updateStableOffsets(ranges);
    // Brokers only report aborted transactions to read_committed fetches, which stop at the last stable offset.
    const stableOf = ({ partition }: OffsetRange): Offset => this.#stableOffsets.get(partition)!;
    const stable = ranges.map((range) => ({ ...range, before: Math.min(range.before, stableOf(range)) }));
    const unstable = ranges.map((range) => ({ ...range, from: Math.max(range.from, stableOf(range)) }));
    yield* this.#fetch(stable.filter(hasOffsets), 'read_committed');
    yield* this.#fetch(unstable.filter(hasOffsets), 'read_uncommitted');
  }

  /** The transaction outcome of the batch that `read` just yielded, or null if the batch is not transactional. */
  outcomeOf(batch: FetchedBatch): TransactionOutcome | null {
    if (!batch.isTransactional) return null;
    if (batch instanceof AbortedBatch) return 'aborted';
    return batch.baseOffset < this.#stableOffsets.get(batch.partition)! ? 'committed' : 'pending';
  }

  async #updateStableOffsets(ranges: readonly OffsetRange[]): Promise<void> {
    const { cluster, topic, signal } = this.#options;
    const requests = ranges
      .filter(({ partition, before }) => before > (this.#stableOffsets.get(partition) ?? -1))
      .map(({ partition }) => ({ topic, partition, at: 'latest' as const }));
    const found = await listOffsets(cluster, requests, { isolation: 'read_committed', signal });
    for (const { partition, offset } of found) this.#stableOffsets.set(partition, offset);
  }

  async *#fetch(
    ranges: readonly OffsetRange[],
    isolation: Isolation,
  ): AsyncGenerator<FetchedBatch | PartitionError, void, void> {
    if (ranges.length === 0) return;
    const { cluster, topic, signal } = this.#options;
    const positions = new Map(
      ranges.map(({ partition, from, before }) => [partition, readPosition({ topic, partition }, from, before)]),
    );
    const fetcher = new Fetcher(cluster, this.#fetchOptions(ranges.length, isolation), [...positions.values()]);
    const detach = onAbort(signal, () => fetcher.stop(aborted(signal)));
    // The new topic may never reach the end of the ranges.
    fetcher.onTopicRecreated = () => fetcher.stop(topicRecreated(topic));
    try {
      for (;;) {
        const next = await fetcher.next().catch(asDamagedBatch);
        if (next === undefined) return;
        if (next instanceof PartitionError) {
          const position = positions.get(next.partition)!;
          const rest = readPosition(position, next.nextOffset, position.before);
          positions.set(next.partition, rest);
          fetcher.drop([position]);
          fetcher.add([rest]);
        }
        yield next;
        const budget = TurnBudget.of(this.#options.clock);
        if (budget.isSpent()) await budget.next('reading records for the console');
      }
    } finally {
      detach();
      fetcher.stop();
      await fetcher.closeSessions();
    }
  }

  #fetchOptions(partitions: number, isolation: Isolation) {
    const { searchBufferBytes } = memoryLimits();
    const share = Math.floor(searchBufferBytes / partitions);
    return resolveFetchOptions({
      isolation,
      keepsAborted: !this.#options.hidesAborted,
      tierTimeoutMs: this.#options.tierTimeoutMs,
      connectionName: this.#connectionName,
      maxBytes: searchBufferBytes,
      prefetchBytes: searchBufferBytes,
      partitionMaxBytes: Math.min(MAX_PARTITION_BYTES, Math.max(MIN_PARTITION_BYTES, share)),
      // Retention may delete the first records while they are read.
      whenOutOfRange: 'earliest',
    });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#options.cluster.closeConnections(this.#connectionName);
  }
}

export function topicRecreated(topic: string): SluiceError {
  return new SluiceError('UNKNOWN_TOPIC_ID', `topic ${topic} was deleted and recreated during the search`, {
    remedy: 'Start the search again.',
  });
}

function hasOffsets({ from, before }: OffsetRange): boolean {
  return from < before;
}

function asDamagedBatch(error: unknown): PartitionError {
  if (error instanceof PartitionError && error.nextOffset > error.offset) return error;
  throw error;
}
