/** Plans new offsets for a group, and commits them. */
import { type Int64, wrapInt64 } from '../../common/base/bytes/int64.ts';
import { SluiceError } from '../../common/base/errors.ts';
import { type Offset, partitionName, type Timestamp, type TopicPartition } from '../../common/base/units.ts';
import type { Cluster } from '../cluster/cluster.ts';
import { listOffsetsAt } from '../cluster/list-offsets.ts';
import { describeGroup, type GroupDescription } from './describe-groups.ts';
import { commitGroupOffsets, groupOffsets, shareGroupOffsets } from './groups.ts';
import type { Outcome } from './outcome.ts';
import { resetShareGroupOffsets } from './share-offsets.ts';

export type OffsetTarget =
  | { readonly to: 'earliest' | 'latest' | 'current' }
  | { readonly to: 'offset'; readonly offset: Offset }
  | { readonly to: 'timestamp'; readonly timestamp: Timestamp }
  | { readonly to: 'shift'; readonly count: number }
  | { readonly to: 'listed'; readonly offsets: readonly (TopicPartition & { readonly offset: Offset })[] };

export interface PlannedOffset extends TopicPartition {
  /** The committed offset; undefined if there is none. */
  readonly current: Int64 | undefined;
  /** The requested offset, which may be out of range. */
  readonly wanted: Offset;
  /** `wanted`, clamped to the log's range, because a consumer would reset an out-of-range offset. */
  readonly next: Offset;
  readonly start: Offset;
  readonly end: Offset;
}

/** The committed offsets of a consumer group, or the start offsets of a share group. */
export interface ResettableOffsets {
  /** If false, a commit creates a consumer group. */
  readonly exists: boolean;
  readonly isShare: boolean;
  readonly committed: readonly (TopicPartition & { readonly offset: bigint })[];
  commit(planned: readonly PlannedOffset[]): Promise<Outcome<TopicPartition>[]>;
}

/** Rejects with NON_EMPTY_GROUP if the group has members. */
export async function resettableOffsets(cluster: Cluster, group: string): Promise<ResettableOffsets> {
  const described = await findGroup(cluster, group);
  throwIfActive(described);
  const isShare = described?.type === 'share';
  const write = isShare ? resetShareGroupOffsets : commitGroupOffsets;
  return {
    exists: described !== undefined,
    isShare,
    committed: await (isShare ? shareGroupOffsets : groupOffsets)(cluster, group),
    commit: (planned) =>
      write(
        cluster,
        group,
        planned.map(({ topic, partition, next }) => ({ topic, partition, offset: next })),
      ),
  };
}

/**
 * Rejects with NON_EMPTY_GROUP if the consumer group has members. The coordinator rejects the commit for such a group too, but only after all
 * offsets were read.
 */
export async function checkResettable(cluster: Cluster, group: string): Promise<void> {
  const described = await findGroup(cluster, group);
  if (described?.type === 'share') {
    throw new SluiceError('UNSUPPORTED_GROUP_TYPE', `${group} is a share group, which has no committed offsets`, {
      remedy: 'A job that keeps failing is dead-lettered. To move the start offset, use sluice groups reset-offsets.',
    });
  }
  throwIfActive(described);
}

/** A reset can create the group, to set where its first consumer starts. */
export function findGroup(cluster: Cluster, group: string): Promise<GroupDescription | undefined> {
  return describeGroup(cluster, group).catch((error: unknown) => {
    if (error instanceof SluiceError && error.code === 'GROUP_ID_NOT_FOUND') return undefined;
    throw error;
  });
}

function throwIfActive(described: GroupDescription | undefined): void {
  if (described === undefined || described.members.length === 0) return;
  const count = described.members.length;
  const members = `${count} active member${count === 1 ? '' : 's'}`;
  throw new SluiceError('NON_EMPTY_GROUP', `group ${described.id} has ${members} (${described.state})`, {
    remedy: 'Stop its consumers first: they would overwrite the new offsets.',
  });
}

/** Throws INVALID_ARGUMENT if an offset has to be shifted and there is none. */
export async function planOffsetReset(
  cluster: Cluster,
  partitions: readonly TopicPartition[],
  { target, committed }: { readonly target: OffsetTarget; readonly committed: ResettableOffsets['committed'] },
): Promise<PlannedOffset[]> {
  const currentOffsets = new Map(
    committed.map((each) => [partitionName(each.topic, each.partition), wrapInt64(each.offset)]),
  );
  const offsetsAt = (at: 'earliest' | 'latest' | number) => listOffsetsAt(cluster, partitions, at);
  const [starts, ends, atTimestamp] = await Promise.all([
    offsetsAt('earliest'),
    offsetsAt('latest'),
    target.to === 'timestamp' ? offsetsAt(target.timestamp) : undefined,
  ]);
  return partitions.map(({ topic, partition }, index) => {
    const name = partitionName(topic, partition);
    const current = currentOffsets.get(name);
    const [start, end] = [starts[index]!.offset, ends[index]!.offset];
    const rounded = current === undefined ? undefined : Number(current);
    const wanted = targetOffset(target, {
      name,
      current: rounded,
      start,
      end,
      atTimestamp: atTimestamp?.[index]?.offset,
    });
    return { topic, partition, current, wanted, next: Math.min(end, Math.max(start, wanted)), start, end };
  });
}

function targetOffset(
  target: OffsetTarget,
  partition: {
    readonly name: string;
    readonly current: Offset | undefined;
    readonly start: Offset;
    readonly end: Offset;
    readonly atTimestamp: Offset | undefined;
  },
): Offset {
  const { name, current, start, end, atTimestamp } = partition;
  switch (target.to) {
    case 'earliest':
      return start;
    case 'latest':
      return end;
    case 'offset':
      return target.offset;
    case 'timestamp':
      // If every record is older than the timestamp, the group resumes at the end of the log.
      return atTimestamp === undefined || atTimestamp < 0 ? end : atTimestamp;
    case 'current':
      return current ?? end;
    case 'shift':
      if (current !== undefined) return current + target.count;
      throw new SluiceError('INVALID_ARGUMENT', `the group has no committed offset for ${name} to shift`);
    case 'listed':
      return target.offsets.find((each) => partitionName(each.topic, each.partition) === name)!.offset;
  }
}
