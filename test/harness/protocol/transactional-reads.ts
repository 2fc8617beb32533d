/** Reads a partition from its leader with plain Fetch requests, and filters aborted transactions as Kafka's consumer does. */
import assert from 'node:assert/strict';
import * as batch from '../../../src/common/records/batch.ts';
import { readRecords } from '../../../src/common/records/reader.ts';
import { fetchFrom, type Target } from './partition-io.ts';
import type { TestConnection } from './test-connection.ts';

export interface ReadRecord {
  readonly offset: number;
  readonly key: string;
}

export interface ReadRange {
  readonly isolation: 'read_committed' | 'read_uncommitted';
  readonly from?: number;
  /** Exclusive. Default: the last stable offset or the high watermark. */
  readonly to?: number;
}

interface FetchedTransactions {
  readonly lastStableOffset: number;
  readonly abortedTransactions: readonly { readonly producerId: number; readonly firstOffset: number }[] | null;
}

const FETCH_BYTES = 2 ** 20;

export async function readKeys(connection: TestConnection, target: Target, range: ReadRange): Promise<ReadRecord[]> {
  const { isolation, from = 0, to = Number.POSITIVE_INFINITY } = range;
  const isolationLevel = isolation === 'read_committed' ? 1 : 0;
  const found: ReadRecord[] = [];
  for (let offset = from; offset < to;) {
    const response = await fetchFrom(connection, target, offset, { isolationLevel, maxBytes: FETCH_BYTES });
    const { errorCode, highWatermark, lastStableOffset, records, abortedTransactions } = response as typeof response &
      FetchedTransactions;
    assert.equal(errorCode, 0, `fetch of ${target.topic}-${target.partition} at ${offset}`);
    if (offset >= (isolationLevel === 1 ? lastStableOffset : highWatermark)) break;
    const upcoming = (abortedTransactions ?? []).toSorted((left, right) => left.firstOffset - right.firstOffset);
    const aborted = new Set<number>();
    const before = offset;
    for (let at = 0; at + batch.LOG_OVERHEAD <= records.length; at += batch.batchBytes(records, at)) {
      if (at + batch.batchBytes(records, at) > records.length) break;
      const [producerId, last] = [batch.producerId(records, at), batch.lastOffset(records, at)];
      while (upcoming.length > 0 && upcoming[0]!.firstOffset <= last) aborted.add(upcoming.shift()!.producerId);
      if (batch.isControl(batch.attributes(records, at))) aborted.delete(producerId);
      else if (!aborted.has(producerId))
        for (const record of readRecords(records, at)) found.push({ offset: record.offset, key: String(record.key) });
      offset = last + 1;
    }
    // Compaction can remove the last batches.
    if (offset === before) break;
  }
  return found.filter(({ offset }) => offset >= from && offset < to);
}
