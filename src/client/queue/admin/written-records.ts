/**
 * Finds the records that an interrupted redrive wrote. They are identified by their page's timestamp and their content,
 * so jobs need no extra header and the user needs no permission to use transactions.
 */

import { createHash } from 'node:crypto';
import { partitionName, type Timestamp, type TopicPartition } from '../../../common/base/units.ts';
import { isKeptHeader } from '../../../common/records/dead-letter.ts';
import { JOB_RETRIED_HEADER } from '../../../common/records/job-headers.ts';
import type { Cluster } from '../../cluster/cluster.ts';
import { PartitionReader } from '../../consumer/fetching/reader.ts';
import type { RecordContent } from './found-dead-letter.ts';

/** The search stops at a record that is this much newer. By default, brokers accept timestamps up to an hour ahead. */
const MAX_SEARCH_MS = 2 * 3_600_000;

export class WrittenRecords {
  readonly #cluster: Cluster;
  readonly #timestamp: Timestamp;
  readonly #signal: AbortSignal | undefined;
  /** For each partition, the number of records by digest. */
  readonly #counts = new Map<string, Promise<Map<string, number>>>();

  constructor(cluster: Cluster, timestamp: Timestamp, signal: AbortSignal | undefined) {
    this.#cluster = cluster;
    this.#timestamp = timestamp;
    this.#signal = signal;
  }

  /** Whether the partition has a matching record. Each record matches once, because jobs can have identical content. */
  async take({ topic, partition }: TopicPartition, record: RecordContent): Promise<boolean> {
    const counts = await this.#counts.getOrInsertComputed(partitionName(topic, partition), () =>
      this.#count({ topic, partition }),
    );
    const digest = digestOf(record);
    const count = counts.get(digest) ?? 0;
    if (count > 0) counts.set(digest, count - 1);
    return count > 0;
  }

  async #count(source: TopicPartition): Promise<Map<string, number>> {
    await using reader = await PartitionReader.open(this.#cluster, {
      partitions: [source],
      from: { timestamp: this.#timestamp },
      until: 'end',
      whenOutOfRange: 'earliest',
      maxWaitMs: 0,
      signal: this.#signal,
    });
    const counts = new Map<string, number>();
    const latestMs = this.#cluster.dependencies.clock.wallMs() + MAX_SEARCH_MS;
    for await (const record of reader) {
      // A far-future timestamp, such as one in nanoseconds, says nothing about when the record was written.
      if (record.timestamp > this.#timestamp + MAX_SEARCH_MS && record.timestamp <= latestMs) break;
      if (record.timestamp !== this.#timestamp) continue;
      const digest = digestOf(record);
      counts.set(digest, (counts.get(digest) ?? 0) + 1);
    }
    return counts;
  }
}

function digestOf({ key, value, headers }: RecordContent): string {
  const hash = createHash('sha256');
  const own = headers.filter((header) => isKeptHeader(header) && header.key !== JOB_RETRIED_HEADER);
  for (const part of [key, value, ...own.flatMap((header) => [header.key, header.value])])
    hash.update(`${part?.length}:`).update(part ?? '');
  return hash.digest('base64');
}
