/** Finds the config changes that make unread records deletable at once, which a script must confirm. */
import type { Cluster } from '../../../client/cluster/cluster.ts';
import type { Offset } from '../../../common/base/units.ts';
import type { PartitionOutline } from '../../../common/protocol/apis/sluice-query.ts';
import type { GroupSurvey } from '../cluster/all-groups.ts';
import { readOutlines } from '../cluster/read-outlines.ts';
import { groupsBehindRetention } from './data-loss.ts';
import { countedNames } from './name-list.ts';
import type { LimitedTopic, RetentionLoss } from './retention-timing.ts';

interface Rule {
  readonly appliesTo: (loss: RetentionLoss) => boolean;
  /** The offset below which records become deletable. Undefined if it is unknown. */
  readonly before: (loss: RetentionLoss, outline: PartitionOutline | undefined) => Offset | undefined;
  /** Completes "unread records of 1 group ...". */
  readonly text: string;
}

const RULES: readonly Rule[] = [
  {
    appliesTo: ({ olderThanMs }) => olderThanMs !== undefined,
    before: ({ before }) => before,
    text: 'are already older than the new retention time',
  },
  {
    appliesTo: ({ beyondBytes }) => beyondBytes !== undefined,
    before: ({ beyondBytes }, outline) => outline && firstOffsetWithin(beyondBytes!, outline),
    text: 'are already beyond the new size limit',
  },
  {
    appliesTo: ({ isTierOnly }) => isTierOnly === true,
    before: (_, outline) => outline?.localStartOffset,
    text: 'are only in tiered storage',
  },
  {
    appliesTo: ({ cause }) => cause === 'compaction',
    before: (_, outline) => outline?.segmentStarts.at(-1),
    text: 'are in closed segments, which can be compacted at once',
  },
];

/** `readers` is the result of `readersOf`. */
export async function configHazard(
  cluster: Cluster,
  topics: readonly LimitedTopic[],
  { losses, readers }: { readonly losses: readonly RetentionLoss[]; readonly readers: GroupSurvey },
): Promise<string | undefined> {
  if (readers.groups.length === 0) return undefined;
  const outlines = new Map<string, ReadonlyMap<number, PartitionOutline>>();
  const outlined = new Set(losses.filter(({ olderThanMs }) => olderThanMs === undefined).map(({ topic }) => topic));
  for (const { topic, layout } of topics)
    if (outlined.has(topic)) outlines.set(topic, await readOutlines(cluster, topic, layout));
  for (const { appliesTo, before, text } of RULES) {
    const deletable = losses
      .filter(appliesTo)
      .map((loss) => ({ ...loss, before: before(loss, outlines.get(loss.topic)?.get(loss.partition)) }));
    const behind = await groupsBehindRetention(cluster, deletable, readers);
    if (behind.length > 0) return `unread records of ${countedNames(behind, 'group')} ${text}`;
  }
  return undefined;
}

/**
 * Where the newest `limitBytes` of a partition begin. It is estimated only inside the segment that straddles the limit, which retention
 * keeps. Segments of unknown size count as beyond the limit.
 */
function firstOffsetWithin(limitBytes: number, outline: PartitionOutline): Offset | undefined {
  const { segmentStarts, segmentBytes, endOffset } = outline;
  let [leftBytes, end] = [limitBytes, endOffset];
  for (const [index, bytes] of [...segmentBytes.entries()].reverse()) {
    const start = segmentStarts[index]!;
    if (bytes > leftBytes) return end - Math.floor(((end - start) * leftBytes) / bytes);
    [leftBytes, end] = [leftBytes - bytes, start];
  }
  return segmentBytes.length === 0 ? segmentStarts.at(-1) : end;
}
