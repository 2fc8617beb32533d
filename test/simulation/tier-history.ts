/** The committed batches of tiered partitions, and what they say about retention, searches by time and aborted transactions. */
import type { Offset, Timestamp } from '../../src/common/base/units.ts';
import * as batch from '../../src/common/records/batch.ts';
import { ControlType, controlTypeOf } from '../../src/common/records/control.ts';
import { readRecords } from '../../src/common/records/reader.ts';
import type { Partition } from '../../src/server/replication/partition.ts';
import { batchesBetween } from './committed-log.ts';

export type PartitionId = Pick<Partition, 'topicId' | 'partition'>;

export interface BatchSummary {
  readonly base: Offset;
  readonly last: Offset;
  readonly bytes: number;
  readonly maxTimestamp: Timestamp;
  readonly producerId: number;
  readonly kind: 'plain' | 'transactional' | 'commit' | 'abort';
}

export class TierHistory {
  readonly #batches = new Map<string, BatchSummary[]>();

  onCommit(partition: PartitionId, bytes: Buffer, at: number): void {
    const batches = this.#batches.get(keyOf(partition)) ?? [];
    batches.push(summarize(bytes, at));
    this.#batches.set(keyOf(partition), batches);
  }

  of(partition: PartitionId): readonly BatchSummary[] {
    return this.#batches.get(keyOf(partition)) ?? [];
  }

  /** Whether the leader's retention explains that its start has moved on from `from`. */
  hasExpired(leader: Partition, from: Offset, nowMs: Timestamp): boolean {
    const { log } = leader;
    const { retentionBytes, retentionMs } = log.config;
    const committed = this.of(leader);
    const kept = committed.filter(({ last }) => last >= log.startOffset);
    let keptBytes = kept.reduce((sum, { bytes }) => sum + bytes, 0);
    batchesBetween(log, (kept.at(-1)?.last ?? log.startOffset - 1) + 1, log.endOffset, (bytes, at) => {
      keptBytes += batch.batchBytes(bytes, at);
    });
    // Retention estimates the size of segments that overlap.
    if (retentionBytes >= 0 && keptBytes >= retentionBytes / 2) return true;
    const deleted = committed.filter(({ last }) => last >= from && last < log.startOffset);
    return retentionMs >= 0 && deleted.every(({ maxTimestamp }) => nowMs - maxTimestamp > retentionMs);
  }

  /** Undefined while the transaction of the batch is open. */
  isAborted(partition: PartitionId, { last, producerId }: BatchSummary): boolean | undefined {
    const marker = this.of(partition).find(
      (each) => each.base > last && each.producerId === producerId && (each.kind === 'commit' || each.kind === 'abort'),
    );
    return marker && marker.kind === 'abort';
  }
}

export function summarize(bytes: Buffer, at: number): BatchSummary {
  return {
    base: batch.baseOffset(bytes, at),
    last: batch.lastOffset(bytes, at),
    bytes: batch.batchBytes(bytes, at),
    maxTimestamp: batch.maxTimestamp(bytes, at),
    producerId: batch.producerId(bytes, at),
    kind: kindOf(bytes, at),
  };
}

function kindOf(bytes: Buffer, at: number): BatchSummary['kind'] {
  const attributes = batch.attributes(bytes, at);
  if (!batch.isControl(attributes)) return batch.isTransactional(attributes) ? 'transactional' : 'plain';
  const [marker] = readRecords(bytes, at);
  return controlTypeOf(marker!.key) === ControlType.COMMIT ? 'commit' : 'abort';
}

export function keyOf({ topicId, partition }: PartitionId): string {
  return `${topicId}/${partition}`;
}
