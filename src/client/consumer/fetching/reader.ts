/**
 * Reads partitions without a group and without commits. Iterate once, either over records or over batches, which is
 * faster.
 */
import { SluiceError } from '../../../common/base/errors.ts';
import { onAbort } from '../../../common/base/scheduling/waiting.ts';
import type { TopicPartition } from '../../../common/base/units.ts';
import { CorruptRecords } from '../../../common/records/corrupt-records.ts';
import { aborted } from '../../base/errors.ts';
import type { Cluster } from '../../cluster/cluster.ts';
import { corruptBatchError } from './fetch-errors.ts';
import type { ConsumedRecord, FetchedBatch } from './fetched-batch.ts';
import { Fetcher } from './fetcher.ts';
import { type ReaderOptions, resolveFetchOptions } from './options.ts';
import { type ReadPosition, readPosition } from './read-position.ts';
import { resolveBounds } from './start-position.ts';

let readers = 0;

export class PartitionReader implements AsyncIterable<ConsumedRecord>, AsyncDisposable {
  readonly #fetcher: Fetcher;
  readonly #positions: readonly ReadPosition[];
  readonly #detach: () => void;
  #closeConnections: (() => Promise<void>) | undefined;

  private constructor(fetcher: Fetcher, positions: readonly ReadPosition[], signal: AbortSignal | undefined) {
    this.#fetcher = fetcher;
    this.#positions = positions;
    this.#detach = signal === undefined ? () => undefined : onAbort(signal, () => fetcher.stop(aborted(signal)));
  }

  /** Finds the partitions and their start offsets. The cluster is shared and stays open when the reader is closed. */
  static async open(cluster: Cluster, options: ReaderOptions): Promise<PartitionReader> {
    const { signal, from = 'earliest', until = 'forever' } = options;
    // The long polls of a reader without an end would hold up other readers.
    const connectionName = until === 'forever' ? `reader-${++readers}` : undefined;
    const fetchOptions = resolveFetchOptions({
      connectionName,
      tierTimeoutMs: cluster.options.operationTimeoutMs,
      ...options,
    });
    const partitions = (await partitionsOf(cluster, options)).map((each) => ({
      ...each,
      from: typeof from === 'function' ? from(each) : from,
    }));
    const bounds = await resolveBounds(cluster, partitions, { isolation: fetchOptions.isolation, signal });
    const positions = partitions.map((each, index) => {
      const { start, end } = bounds[index]!;
      return readPosition(each, start, typeof until === 'function' ? until(each) : until === 'end' ? end : Infinity);
    });
    const reader = new PartitionReader(new Fetcher(cluster, fetchOptions, positions), positions, signal);
    if (connectionName !== undefined) reader.#closeConnections = () => cluster.closeConnections(connectionName);
    return reader;
  }

  /**
   * The partitions with the offset of the next fetch and their last known ends, which are -1 before the first response.
   */
  progress(): readonly Readonly<Pick<ReadPosition, 'topic' | 'partition' | 'next' | 'highWatermark' | 'endOffset'>>[] {
    return this.#positions.map(({ topic, partition, next, highWatermark, endOffset }) => ({
      topic,
      partition,
      next,
      highWatermark,
      endOffset,
    }));
  }

  /**
   * Batches in the order of arrival, those of one partition in the order of their offsets. Rejects with a
   * SluiceError.
   */
  async *batches(): AsyncGenerator<FetchedBatch, void, void> {
    try {
      for (let batch = await this.#fetcher.next(); batch !== undefined; batch = await this.#fetcher.next()) yield batch;
    } finally {
      await this.close();
    }
  }

  /**
   * Records in the order of arrival, those of one partition in the order of their offsets. Rejects with a
   * SluiceError.
   */
  async *[Symbol.asyncIterator](): AsyncGenerator<ConsumedRecord, void, void> {
    for await (const batch of this.batches()) {
      try {
        for (const record of batch.records()) yield record;
      } catch (error) {
        throw error instanceof CorruptRecords ? corruptBatchError(batch, error) : error;
      }
    }
  }

  /** Ends reading. A running iteration ends as if it had reached the end. */
  async close(): Promise<void> {
    this.#detach();
    this.#fetcher.stop();
    await this.#fetcher.closeSessions();
    await this.#closeConnections?.();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.close();
  }
}

async function partitionsOf(cluster: Cluster, { partitions, signal }: ReaderOptions): Promise<TopicPartition[]> {
  const found: TopicPartition[] = [];
  for (const each of partitions) {
    if (typeof each !== 'string') {
      found.push(each);
      continue;
    }
    const { partitions: all } = await cluster.topic(each, { signal });
    for (const { partition } of all) found.push({ topic: each, partition });
  }
  if (found.length > 0) return found;
  throw new SluiceError('NOTHING_TO_READ', 'no topic or partition was specified', {
    remedy: 'Pass a topic or a partition.',
  });
}
