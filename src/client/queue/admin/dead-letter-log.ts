/** Reads ranges and single offsets of a dead-letter topic, or of the topic that its records came from. */
import type { Offset, TopicPartition } from '../../../common/base/units.ts';
import type { RecordView } from '../../../common/records/reader.ts';
import { groupOffsets } from '../../admin/groups.ts';
import type { Cluster } from '../../cluster/cluster.ts';
import { listOffsetsAt } from '../../cluster/list-offsets.ts';
import type { ConsumedRecord } from '../../consumer/fetching/fetched-batch.ts';
import { PartitionReader } from '../../consumer/fetching/reader.ts';
import { type Bounds, type RedriveProgress, redriveGroupOf, validProgress } from './redrive-progress.ts';

const MAX_PAGE_RECORDS = 200;
const MAX_PAGE_BYTES = 4 * 2 ** 20;
/** Offsets that are further apart than this are fetched in separate reads. */
const MAX_GAP = 1000;

/** A partition of a dead-letter topic, with one group's progress in it. */
export interface Extent extends Bounds {
  readonly progress: RedriveProgress;
}

/**
 * For callers that change the progress, so it waits for unavailable partitions. End offsets are captured up front, so that a
 * record that fails again during a redrive is not sent a second time.
 */
export async function extentsToChange(
  cluster: Cluster,
  { group, topic }: { readonly group: string; readonly topic: string },
  signal: AbortSignal | undefined,
): Promise<Extent[]> {
  const { partitions } = await cluster.topic(topic, { signal });
  const allBounds = await boundsOf(
    cluster,
    partitions.map(({ partition }) => ({ topic, partition })),
    signal,
  );
  const committed = await groupOffsets(cluster, redriveGroupOf(group), { signal });
  const extents: Extent[] = [];
  for (const bounds of allBounds) {
    const stored = committed.find((each) => each.topic === topic && each.partition === bounds.partition);
    const progress = await validProgress(cluster, stored, bounds, signal);
    if (stored !== undefined && stored.offset > bounds.end) await progress.save(cluster, group, bounds);
    extents.push({ ...bounds, progress });
  }
  return extents;
}

export async function boundsOf(
  cluster: Cluster,
  partitions: readonly TopicPartition[],
  signal?: AbortSignal,
): Promise<Bounds[]> {
  const at = (place: 'earliest' | 'latest') => listOffsetsAt(cluster, partitions, place, { signal });
  const [starts, ends] = await Promise.all([at('earliest'), at('latest')]);
  return partitions.map(({ topic, partition }, index) => ({
    topic,
    partition,
    start: starts[index]!.offset,
    end: ends[index]!.offset,
    leaderEpoch: ends[index]!.leaderEpoch,
  }));
}

/** Reads the offsets from `start` to just before `end`, or as many of them as the log still has. */
export async function* readRange(
  cluster: Cluster,
  { topic, partition, start, end }: Omit<Bounds, 'leaderEpoch'>,
  signal?: AbortSignal,
): AsyncGenerator<ConsumedRecord> {
  if (start >= end) return;
  await using reader = await PartitionReader.open(cluster, {
    partitions: [{ topic, partition }],
    from: { offset: start },
    until: () => end,
    isolation: 'read_uncommitted',
    whenOutOfRange: 'earliest',
    maxWaitMs: 0,
    prefetchBytes: MAX_PAGE_BYTES,
    signal,
  });
  yield* reader;
}

/** Reads those of `offsets` that are within the bounds, in ascending order. */
export async function* readAt(
  cluster: Cluster,
  bounds: Omit<Bounds, 'leaderEpoch'>,
  offsets: readonly Offset[],
): AsyncGenerator<ConsumedRecord> {
  const wanted = new Set(offsets.filter((offset) => offset >= bounds.start && offset < bounds.end));
  const sorted = [...wanted].sort((left, right) => left - right);
  for (let first = 0, last = 0; first < sorted.length; first = ++last) {
    while (last + 1 < sorted.length && sorted[last + 1]! - sorted[last]! <= MAX_GAP) last++;
    for await (const record of readRange(cluster, { ...bounds, start: sorted[first]!, end: sorted[last]! + 1 })) {
      if (wanted.has(record.offset)) yield record;
    }
  }
}

export async function* pagesOf(records: AsyncIterable<RecordView>): AsyncGenerator<RecordView[]> {
  let [page, bytes] = [[] as RecordView[], 0];
  for await (const record of records) {
    page.push(record);
    bytes += (record.key?.length ?? 0) + (record.value?.length ?? 0);
    if (page.length < MAX_PAGE_RECORDS && bytes < MAX_PAGE_BYTES) continue;
    yield page;
    [page, bytes] = [[], 0];
  }
  if (page.length > 0) yield page;
}
