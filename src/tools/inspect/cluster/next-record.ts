/** Finds the record that a group will read next in a partition, and skips it on request. */
import { fromLeaders, incompleteResult } from '../../../client/admin/availability.ts';
import { commitGroupOffsets, groupOffsets } from '../../../client/admin/groups.ts';
import { allOrThrow } from '../../../client/admin/outcome.ts';
import { describeProducers } from '../../../client/admin/partitions.ts';
import { checkResettable } from '../../../client/admin/reset-offsets.ts';
import { listAvailableTransactions } from '../../../client/admin/transactions.ts';
import { PartitionError } from '../../../client/base/errors.ts';
import type { Cluster } from '../../../client/cluster/cluster.ts';
import { type Isolation, listOffsets } from '../../../client/cluster/list-offsets.ts';
import { PartitionReader } from '../../../client/consumer/fetching/reader.ts';
import { SluiceError } from '../../../common/base/errors.ts';
import { type Offset, partitionName, type Timestamp, type TopicPartition } from '../../../common/base/units.ts';

/** `key` and `value` hold the first `MAX_PREVIEW_BYTES` bytes, decoded as UTF-8. */
export interface RecordPreview {
  readonly timestamp: Timestamp;
  readonly key: string | null;
  readonly value: string | null;
  readonly valueBytes: number;
}

export type NextRecord =
  | { readonly cause: 'record'; readonly offset: Offset; readonly next: Offset; readonly record: RecordPreview }
  /** A batch that no consumer can read. */
  | { readonly cause: 'damage'; readonly offset: Offset; readonly next: Offset }
  /**
   * The first record of an open transaction. `transactionalId` is undefined if no coordinator reports it to this user.
   */
  | {
      readonly cause: 'transaction';
      readonly offset: Offset;
      readonly since: Timestamp;
      readonly transactionalId: string | undefined;
    };

/** Records of aborted transactions, from `offset` (inclusive) to `next` (exclusive). `record` is the first of them. */
export interface AbortedRecords {
  readonly cause: 'aborted';
  readonly offset: Offset;
  readonly next: Offset;
  readonly record: RecordPreview;
}

/** Brokers do not know a group's isolation level, so the next record is reported for both levels. */
export interface NextRecords {
  /** For read_committed. Undefined if only transaction markers and aborted records follow. */
  readonly next: NextRecord | undefined;
  /** The aborted records that a read_uncommitted consumer receives before `next`. */
  readonly aborted: AbortedRecords | undefined;
}

export const MAX_PREVIEW_BYTES = 200;
const FETCH_BYTES = 64 * 1024;

/** Rejects if the partition is unavailable. */
export async function nextRecords(
  cluster: Cluster,
  { topic, partition }: TopicPartition,
  from: Offset,
): Promise<NextRecords> {
  const at = { topic, partition };
  const { results, unavailable } = await fromLeaders(cluster, [at], async (_, signal) => {
    // Fetch the last stable offset first, so that if the reader finds nothing, no committed record can precede that
    // offset.
    const [stable] = await listOffsets(cluster, [{ ...at, at: 'latest' }], { isolation: 'read_committed', signal });
    const committed = await firstRecord(cluster, at, { from, isolation: 'read_committed', signal });
    const before = (committed ?? stable!).offset;
    const first =
      before > from ? await firstRecord(cluster, at, { from, isolation: 'read_uncommitted', signal }) : undefined;
    const isAborted = first?.cause === 'record' && first.offset < before;
    const aborted = isAborted ? { ...first, cause: 'aborted' as const, next: before } : undefined;
    return [{ ...at, next: committed ?? (await openTransaction(cluster, at, before, signal)), aborted }];
  });
  if (unavailable.length > 0) throw incompleteResult(unavailable);
  return results[0]!;
}

async function firstRecord(
  cluster: Cluster,
  at: TopicPartition,
  { from, isolation, signal }: { readonly from: Offset; readonly isolation: Isolation; readonly signal: AbortSignal },
): Promise<NextRecord | undefined> {
  const limits = { maxWaitMs: 0, tierTimeoutMs: 0, partitionMaxBytes: FETCH_BYTES, prefetchBytes: FETCH_BYTES };
  await using reader = await PartitionReader.open(cluster, {
    ...limits,
    partitions: [at],
    from: { offset: from },
    until: 'end',
    isolation,
    signal,
  });
  try {
    for await (const { offset, timestamp, key, value } of reader) {
      const record = {
        timestamp: Number(timestamp),
        key: preview(key),
        value: preview(value),
        valueBytes: value?.length ?? 0,
      };
      return { cause: 'record', offset, next: offset + 1, record };
    }
  } catch (error) {
    if (!(error instanceof PartitionError) || error.nextOffset < 0) throw error;
    return { cause: 'damage', offset: error.offset, next: error.nextOffset };
  }
  return undefined;
}

async function openTransaction(
  cluster: Cluster,
  at: TopicPartition,
  offset: Offset,
  signal: AbortSignal,
): Promise<NextRecord | undefined> {
  const [described] = allOrThrow(await describeProducers(cluster, [at], { signal }));
  const producer = described!.producers.find(({ transactionStart }) => transactionStart === BigInt(offset));
  if (producer === undefined) return undefined;
  const { results } = await listAvailableTransactions(cluster, {
    producerIds: [producer.producerId],
    states: ['Ongoing'],
  });
  return { cause: 'transaction', offset, since: producer.lastTimestamp, transactionalId: results[0]?.transactionalId };
}

function preview(bytes: Buffer | null): string | null {
  return bytes?.toString('utf8', 0, MAX_PREVIEW_BYTES) ?? null;
}

export interface PlannedSkip extends TopicPartition {
  readonly group: string;
  readonly committed: Offset;
  readonly metadata: string;
  readonly skipped: Exclude<NextRecord, { cause: 'transaction' }> | AbortedRecords;
}

/**
 * Plans skipping the group's next record. Rejects with NOTHING_TO_SKIP if there is none, or if `offset` is given and
 * does not match it. If aborted records come first, the plan skips only those, unless `offset` identifies the record
 * after them.
 */
export async function planSkip(
  cluster: Cluster,
  { group, topic, partition, offset }: TopicPartition & { readonly group: string; readonly offset?: Offset },
): Promise<PlannedSkip> {
  const name = partitionName(topic, partition);
  const rejection = (reason: string, remedy: string) =>
    new SluiceError('NOTHING_TO_SKIP', `group ${group} ${reason}`, { remedy });
  const look = "Run sluice groups describe to see the group's offsets.";
  const current = (await groupOffsets(cluster, group)).find(
    (each) => each.topic === topic && each.partition === partition,
  );
  if (current === undefined) throw rejection(`has no committed offset for ${name}`, look);
  const committed = Number(current.offset);
  const { next, aborted } = await nextRecords(cluster, { topic, partition }, committed);
  const isNextWanted = offset !== undefined && offset === next?.offset;
  const skipped = isNextWanted ? next : (aborted ?? next);
  if (skipped === undefined) throw rejection(`has read all records of ${name}`, look);
  if (skipped.cause === 'transaction') {
    const remedy = `The transaction${skipped.transactionalId === undefined ? '' : ` ${skipped.transactionalId}`} must end first.`;
    throw rejection(`is at an open transaction in ${name}`, remedy);
  }
  if (offset !== undefined && skipped.offset !== offset)
    throw rejection(`reads offset ${skipped.offset} of ${name} next, not ${offset}`, look);
  return { group, topic, partition, committed, metadata: current.metadata, skipped };
}

/**
 * Rejects with NON_EMPTY_GROUP while the group has members, which would overwrite the skip with their in-memory
 * positions.
 */
export async function commitSkip(
  cluster: Cluster,
  { group, topic, partition, metadata, skipped }: PlannedSkip,
): Promise<void> {
  await checkResettable(cluster, group);
  allOrThrow(await commitGroupOffsets(cluster, group, [{ topic, partition, offset: skipped.next, metadata }]));
}
