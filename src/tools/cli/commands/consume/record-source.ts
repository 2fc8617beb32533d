/** The two sources of records behind one interface: a reader of partitions, and a member of a group. */

import { describeError } from '../../../../client/base/describe-error.ts';
import type { Cluster } from '../../../../client/cluster/cluster.ts';
import { ConsumerCore } from '../../../../client/consumer/consumer-core.ts';
import type { ObservedConsumerOptions } from '../../../../client/consumer/consumer-options.ts';
import type { FetchedBatch } from '../../../../client/consumer/fetching/fetched-batch.ts';
import type { ReadPosition } from '../../../../client/consumer/fetching/read-position.ts';
import { PartitionReader } from '../../../../client/consumer/fetching/reader.ts';
import { type Offset, partitionName, type TopicPartition } from '../../../../common/base/units.ts';
import type { ResolvedRange } from '../../input/offset-range.ts';

export interface RecordSource<Batch> {
  readonly batches: AsyncIterable<Batch>;
  status(): SourceStatus;
  /** Ends `batches`. */
  close(): Promise<void>;
}

export type SourceStatus =
  | { readonly state: 'joining'; readonly reason: string }
  | { readonly state: 'reading' | 'at-end'; readonly lags: readonly PartitionLag[] };

export interface PartitionLag extends TopicPartition {
  /** Undefined if no broker has reported the end of the partition. */
  readonly lag: number | undefined;
  /** Whether an open transaction hides records. They do not count as lag. */
  readonly hasHiddenRecords?: boolean;
}

export async function openPartitions(
  cluster: Cluster,
  ranges: readonly ResolvedRange[],
  options: Pick<Parameters<typeof PartitionReader.open>[1], 'isolation' | 'rack' | 'whenOutOfRange'> = {},
): Promise<RecordSource<FetchedBatch>> {
  const byName = new Map(ranges.map((each) => [partitionName(each.topic, each.partition), each]));
  const rangeOf = ({ topic, partition }: TopicPartition) => byName.get(partitionName(topic, partition))!;
  const reader = await PartitionReader.open(cluster, {
    ...options,
    partitions: ranges.map(({ topic, partition }) => ({ topic, partition })),
    from: (partition) => ({ offset: rangeOf(partition).from }),
    until: (partition) => rangeOf(partition).until,
  });
  const status = (): SourceStatus => {
    const progress = reader.progress();
    const lags = progress.map((each) => {
      const { until, end } = rangeOf(each);
      const lag = Math.max(0, Math.min(until, each.endOffset < 0 ? end : each.endOffset) - each.next);
      return { ...each, lag, hasHiddenRecords: hasHiddenRecords(each, until) };
    });
    const isAtEnd = progress.every(({ next, endOffset }) => endOffset >= 0 && next >= endOffset);
    return { state: isAtEnd ? 'at-end' : 'reading', lags };
  };
  return { batches: reader.batches(), status, close: () => reader.close() };
}

/**
 * The caller chooses how to iterate over the consumer. A member is joining until its first assignment, which may be
 * empty, and again after it has given up partitions with unread records.
 */
export function createMember(
  cluster: Cluster,
  options: ObservedConsumerOptions,
): { readonly consumer: ConsumerCore; status(): SourceStatus } {
  let isJoining = true;
  const consumer: ConsumerCore = new ConsumerCore(cluster, {
    ...options,
    onAssigned: () => {
      isJoining = false;
    },
    onRevoked: (partitions) => {
      isJoining ||= consumer.handled.active.size > 0 || partitions.some((each) => consumer.lag(each) !== 0);
      return options.onRevoked?.(partitions);
    },
  });
  const whyJoining = (): string | undefined => {
    const { state, reason } = consumer.health();
    // The protocol of KIP-848 does not announce an assignment that adds no partition. After the join, a consumer is
    // still starting while it waits for a missing topic or for the group's start offsets.
    const isWaitingToStart = state === 'starting' && consumer.memberId !== '' && consumer.hasJoined;
    isJoining = state !== 'idle' && !isWaitingToStart;
    if (!isJoining) return undefined;
    if (state === 'disconnected') return reason;
    const failure = consumer.retriedFailure;
    return failure === undefined ? 'the rebalance has not finished' : describeError(failure);
  };
  const status = (): SourceStatus => {
    const reason = isJoining ? whyJoining() : undefined;
    if (reason !== undefined) return { state: 'joining', reason };
    const lags = consumer.partitions.all.map(({ topic, partition, position }) => ({
      topic,
      partition,
      lag: consumer.lag({ topic, partition }),
      hasHiddenRecords: position !== undefined && hasHiddenRecords(position, position.before),
    }));
    return { state: lags.length > 0 && lags.every(({ lag }) => lag === 0) ? 'at-end' : 'reading', lags };
  };
  return { consumer, status };
}

function hasHiddenRecords(
  position: Pick<ReadPosition, 'next' | 'endOffset' | 'highWatermark'>,
  until: Offset,
): boolean {
  return Math.max(position.next, position.endOffset) < Math.min(until, position.highWatermark);
}
