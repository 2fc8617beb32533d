/** The replica state that metrics report, whether or not its log is open. */
import type { Offset, TopicPartition } from '../../../../common/base/units.ts';
import type { BrokerServices } from '../../../broker/services.ts';
import type { Partition } from '../../../replication/partition.ts';
import type { PartitionState } from '../../../replication/partition-state.ts';

export interface ReplicaStats extends TopicPartition, Pick<Partition, 'isLeader' | 'leadership'> {
  readonly state: PartitionState;
  readonly commits: { readonly effectiveMinIsr: number };
  /** Undefined until an unopened log is checked. */
  readonly log: { readonly size: number; readonly startOffset: Offset; readonly endOffset: Offset } | undefined;
  readonly highWatermark: Offset | undefined;
}

const SOLE_REPLICA = { effectiveMinIsr: 1 };

export function replicaStats({ replicas, brokerId }: BrokerServices): ReplicaStats[] {
  const unopened = Array.from(replicas.unopened(), ({ pending: { id, state }, summary }) => ({
    topic: id.topic,
    partition: id.partition,
    isLeader: state.leader === brokerId,
    leadership: undefined,
    state,
    commits: SOLE_REPLICA,
    log: summary,
    highWatermark: summary?.endOffset,
  }));
  return [...replicas.partitions(), ...unopened];
}

/** A new leader does not know the high watermark until it has reached the start of its epoch. */
export function knownHighWatermark({ leadership, highWatermark }: ReplicaStats): Offset | undefined {
  return highWatermark !== undefined && highWatermark >= (leadership?.epochStartOffset ?? 0)
    ? highWatermark
    : undefined;
}
