/** The offset ranges of a partition, for the topic diagram in the console. */
import type { PartitionOutline } from '../../../common/protocol/apis/sluice-query.ts';
import type { Log } from '../../storage/logs.ts';
import type { Leadership } from '../leader/leadership.ts';
import type { PartitionReader } from './partition-reader.ts';

interface OutlinedPartition {
  readonly partition: number;
  readonly log: Log;
  readonly leadership: Leadership | undefined;
  readonly reader: PartitionReader;
}

/** The diagram cannot show more. */
const MAX_SEGMENT_STARTS = 100;

/** Undefined unless this broker is the leader, because only the leader knows the end offsets of all replicas. */
export function outlineOf({ partition, log, leadership, reader }: OutlinedPartition): PartitionOutline | undefined {
  if (leadership === undefined) return undefined;
  const { count, starts, sizes } = log.maintenance.newestSegments(MAX_SEGMENT_STARTS);
  const highestTiered = reader.remote?.source.highestOffset() ?? -1;
  return {
    partition,
    startOffset: log.startOffset,
    localStartOffset: log.localStartOffset,
    tieredEndOffset: highestTiered < 0 ? -1 : highestTiered + 1,
    highWatermark: log.highWatermark,
    endOffset: log.endOffset,
    segmentCount: count,
    segmentStarts: starts,
    segmentBytes: sizes,
    followers: leadership.followers.map(({ brokerId, endOffset }) => ({ broker: brokerId, endOffset })),
  };
}
