/** Says which records a lower retention limit deletes now, and which later. Brokers delete only whole segments. */
import { availableOffsets } from '../../../client/admin/availability.ts';
import type { Cluster } from '../../../client/cluster/cluster.ts';
import type { PartitionInfo } from '../../../client/cluster/metadata-cache.ts';
import { recoverWith } from '../../../common/base/errors.ts';
import { formatCounted, formatExactDuration } from '../../../common/base/text/quantities.ts';
import { partitionName, type TopicPartition } from '../../../common/base/units.ts';
import type { PartitionOutline } from '../../../common/protocol/apis/sluice-query.ts';
import { readOutlines } from '../cluster/read-outlines.ts';
import type { EffectLoss } from './config-effects.ts';
import type { DataLoss } from './data-loss.ts';

export type RetentionLoss = DataLoss &
  Pick<EffectLoss, 'olderThanMs' | 'beyondBytes' | 'isTierOnly' | 'compacts'> & {
    /** The size of the partition, if it is known. */
    readonly totalBytes?: number | undefined;
  };

export interface LimitedTopic {
  readonly topic: string;
  readonly layout: readonly PartitionInfo[];
}

export interface RetentionTiming {
  readonly sentences: readonly string[];
  /** By topic, an upper bound of the records that are deleted now, or NaN if it is unknown. */
  readonly deletedNow: ReadonlyMap<string, number>;
}

/** `losses` lists the partitions that exceed one of the `limits`. */
export async function retentionTiming(
  cluster: Cluster,
  topics: readonly LimitedTopic[],
  { limits, losses }: { readonly limits: readonly EffectLoss[]; readonly losses: readonly RetentionLoss[] },
): Promise<RetentionTiming> {
  const counts = await Promise.all(
    topics.map(async ({ topic, layout }) => {
      const outlines = await readOutlines(cluster, topic, layout);
      const byPartition = new Map<number, number>();
      for (const loss of losses.filter((each) => each.topic === topic)) {
        const count = deletedNow(loss, outlines.get(loss.partition));
        byPartition.set(loss.partition, Math.max(count, byPartition.get(loss.partition) ?? 0));
      }
      return [topic, byPartition.values().reduce((sum, each) => sum + each, 0)] as const;
    }),
  );
  const count = counts.reduce((sum, [, each]) => sum + each, 0);
  return { sentences: [nowSentence(count), ...new Set(limits.map(laterSentence))], deletedNow: new Map(counts) };
}

/** An upper bound, or NaN if the partition is unavailable. Apache Kafka does not report its segments. */
function deletedNow({ olderThanMs, beyondBytes, before }: RetentionLoss, outline?: PartitionOutline): number {
  if (outline === undefined) return Number.NaN;
  const { startOffset, highWatermark: end, segmentStarts } = outline;
  const expired = olderThanMs === undefined ? end : Math.min(end, before ?? Number.NaN);
  // The active segment goes only if all its records are too old, or if the size limit is zero.
  const includesActive = olderThanMs === undefined ? beyondBytes === 0 : expired === end;
  const kept = includesActive ? end : (segmentStarts.findLast((start) => start <= expired) ?? expired);
  return Math.max(0, kept - startOffset);
}

function nowSentence(count: number): string {
  if (Number.isNaN(count)) return 'It is unknown how many records are deleted now.';
  if (count === 0) return 'No records are deleted now.';
  return `Up to ${formatCounted(count, 'record')} will be deleted now, at the next retention check.`;
}

function laterSentence({ olderThanMs }: EffectLoss): string {
  return olderThanMs === undefined
    ? 'Later, the oldest segment is deleted whenever the newer ones alone reach the size limit. The active segment stays until segment.bytes or segment.ms closes it.'
    : `Later, each segment is deleted once its newest record is older than ${formatExactDuration(olderThanMs)}. Until then, its older records stay too.`;
}

/**
 * Finds each partition's first offset within `ageMs`, or Infinity if all its records are older. Omits unavailable
 * partitions.
 */
export async function firstOffsetsWithin(cluster: Cluster, partitions: readonly TopicPartition[], ageMs: number) {
  const at = Math.max(0, Math.floor(cluster.dependencies.clock.wallMs() - ageMs));
  const { results } = await availableOffsets(cluster, partitions, at).catch(recoverWith({ results: [] }));
  return new Map(
    results.map(({ topic, partition, offset }) => {
      return [partitionName(topic, partition), offset < 0 ? Number.POSITIVE_INFINITY : offset];
    }),
  );
}
