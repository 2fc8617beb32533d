/** Start positions and reset policies, and how they resolve to offsets. */
import type { LeaderEpoch, Offset, Timestamp, TopicPartition } from '../../../common/base/units.ts';
import type { Cluster } from '../../cluster/cluster.ts';
import { type LookupSettings, listOffsets, listOffsetsAt } from '../../cluster/list-offsets.ts';

export type StartPosition =
  | 'earliest'
  | 'latest'
  | { readonly offset: Offset }
  /** The first record at or after a time, or the end of the log if there is none. */
  | { readonly timestamp: Timestamp }
  /** This many offsets before the end of the log, or its start if it has fewer. */
  | { readonly last: number };

/**
 * Where to continue if the fetch offset is beyond the log: at one of its ends, or at the first record within a time span. Below
 * the log, every policy but `'fail'` continues at its start.
 */
export type OutOfRangePolicy = 'earliest' | 'latest' | 'fail' | { readonly withinMs: number };

interface OffsetWithEpoch {
  readonly offset: Offset;
  readonly leaderEpoch: LeaderEpoch;
}

export interface Bounds {
  readonly start: Offset;
  /** End of the log at the time of the request. */
  readonly end: Offset;
}

/** The start offset and the current end of each partition, in the same order. */
export async function resolveBounds(
  cluster: Cluster,
  partitions: readonly (TopicPartition & { readonly from: StartPosition })[],
  options: LookupSettings,
): Promise<Bounds[]> {
  const findOffsets = (at: (from: StartPosition) => 'earliest' | 'latest' | Timestamp) =>
    listOffsets(
      cluster,
      partitions.map(({ topic, partition, from }) => ({ topic, partition, at: at(from) })),
      options,
    );
  const [beginnings, ends, times] = await Promise.all([
    findOffsets(() => 'earliest'),
    findOffsets(() => 'latest'),
    findOffsets((from) => (typeof from === 'object' && 'timestamp' in from ? from.timestamp : 'latest')),
  ]);
  return partitions.map(({ from }, index) => {
    const beginning = beginnings[index]!.offset;
    const end = ends[index]!.offset;
    if (from === 'earliest') return { start: beginning, end };
    if (from === 'latest') return { start: end, end };
    if ('offset' in from) return { start: from.offset, end };
    if ('last' in from) return { start: Math.max(beginning, end - from.last), end };
    const found = times[index]!.offset;
    return { start: found < 0 ? end : found, end };
  });
}

/**
 * The offset at which each partition continues under this policy, in the same order. The end of a log comes with its leader epoch,
 * because a truncation can remove that offset before any record is read.
 */
export async function resolveReset(
  cluster: Cluster,
  partitions: readonly TopicPartition[],
  policy: Exclude<OutOfRangePolicy, 'fail'>,
  options: LookupSettings,
): Promise<OffsetWithEpoch[]> {
  const findOffsets = (at: 'earliest' | 'latest' | Timestamp): ReturnType<typeof listOffsets> =>
    listOffsetsAt(cluster, partitions, at, options);
  if (policy === 'latest') return findEnds(cluster, partitions, options);
  if (policy === 'earliest') return (await findOffsets(policy)).map(({ offset }) => ({ offset, leaderEpoch: -1 }));
  const since = cluster.dependencies.clock.wallMs() - policy.withinMs;
  const [found, ends] = await Promise.all([findOffsets(since), findEnds(cluster, partitions, options)]);
  return found.map(({ offset }, index) => (offset < 0 ? ends[index]! : { offset, leaderEpoch: -1 }));
}

/** Like `resolveReset`, for a position that is out of range. One that retention has overtaken skips no remaining record. */
export async function resolveOutOfRange(
  cluster: Cluster,
  position: TopicPartition & { readonly next: Offset },
  policy: Exclude<OutOfRangePolicy, 'fail'>,
  options: LookupSettings,
): Promise<OffsetWithEpoch> {
  const [start] = await resolveReset(cluster, [position], 'earliest', options);
  if (policy === 'earliest' || position.next < start!.offset) return start!;
  return (await resolveReset(cluster, [position], policy, options))[0]!;
}

/**
 * A broker returns the last stable offset with its current epoch, even if an open transaction of an earlier epoch starts there.
 * The next leader would report that pair as a divergence, so the epoch is kept only at the high watermark.
 */
async function findEnds(
  cluster: Cluster,
  partitions: readonly TopicPartition[],
  options: LookupSettings,
): Promise<OffsetWithEpoch[]> {
  const finding = listOffsetsAt(cluster, partitions, 'latest', options);
  if (options.isolation !== 'read_committed') return finding;
  const [ends, highWatermarks] = await Promise.all([
    finding,
    listOffsetsAt(cluster, partitions, 'latest', { ...options, isolation: 'read_uncommitted' }),
  ]);
  return ends.map((end, index) => (end.offset < highWatermarks[index]!.offset ? { ...end, leaderEpoch: -1 } : end));
}
