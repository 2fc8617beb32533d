/** Finds the config changes that make unread records deletable at once, which a script must confirm. */
import type { Cluster } from '../../../client/cluster/cluster.ts';
import { type Offset, partitionName } from '../../../common/base/units.ts';
import type { PartitionOutline } from '../../../common/protocol/apis/sluice-query.ts';
import { BATCH_HEADER_BYTES } from '../../../common/records/batch.ts';
import type { GroupSurvey } from '../cluster/all-groups.ts';
import { readOutlines } from '../cluster/read-outlines.ts';
import { groupsBehindRetention } from './data-loss.ts';
import { countedNames } from './name-list.ts';
import { firstOffsetsWithin, type LimitedTopic, type RetentionLoss } from './retention-timing.ts';

interface PartitionFacts {
  readonly outline: PartitionOutline;
  /** The first offset that is younger than one of the loss's `compacts` ages. */
  readonly firstWithin: (ageMs: number) => Offset;
}

interface Rule {
  /** The offset below which the loss makes records deletable. Undefined if that is unknown, or if the rule does not apply. */
  readonly before: (loss: RetentionLoss, facts: PartitionFacts | undefined) => Offset | undefined;
  /** Completes "unread records of 1 group ...". */
  readonly text: string;
}

const RULES: readonly Rule[] = [
  { before: ({ before }) => before, text: 'are already older than the new retention time' },
  {
    before: ({ beyondBytes }, facts) =>
      beyondBytes === undefined ? undefined : facts && keptFrom(beyondBytes, facts.outline),
    text: 'are already beyond the new size limit',
  },
  {
    before: ({ isTierOnly }, facts) => (isTierOnly ? facts?.outline.localStartOffset : undefined),
    text: 'are only in tiered storage',
  },
  {
    before: ({ compacts }, facts) => compacts && facts && compactedTo(compacts, facts),
    text: 'can be compacted at once',
  },
  {
    before: (loss, facts) => facts && keptAtLeastFrom(loss, facts.outline),
    text: 'may already be beyond the new size limit',
  },
];

/** `readers` is the result of `readersOf`. */
export async function configHazard(
  cluster: Cluster,
  topics: readonly LimitedTopic[],
  { losses, readers }: { readonly losses: readonly RetentionLoss[]; readonly readers: GroupSurvey },
): Promise<string | undefined> {
  if (readers.groups.length === 0) return undefined;
  const facts = new Map<string, PartitionFacts>();
  const byTopic = Map.groupBy(
    losses.filter(({ olderThanMs }) => olderThanMs === undefined),
    ({ topic }) => topic,
  );
  for (const each of topics)
    if (byTopic.has(each.topic))
      for (const entry of await readFacts(cluster, each, byTopic.get(each.topic)!)) facts.set(...entry);
  for (const { before, text } of RULES) {
    const deletable = losses.map((loss) => ({
      ...loss,
      before: before(loss, facts.get(partitionName(loss.topic, loss.partition))),
    }));
    const behind = await groupsBehindRetention(cluster, deletable, readers);
    if (behind.length > 0) return `unread records of ${countedNames(behind, 'group')} ${text}`;
  }
  return undefined;
}

/** By partition name. Omits unavailable partitions. */
async function readFacts(cluster: Cluster, { topic, layout }: LimitedTopic, losses: readonly RetentionLoss[]) {
  const partitions = layout.map(({ partition }) => ({ topic, partition }));
  const offsets = new Map<number, ReadonlyMap<string, Offset>>();
  for (const ageMs of new Set(losses.flatMap(({ compacts }) => Object.values(compacts ?? {}))))
    if (ageMs > 0 && Number.isFinite(ageMs)) offsets.set(ageMs, await firstOffsetsWithin(cluster, partitions, ageMs));
  return Array.from(await readOutlines(cluster, topic, layout), ([partition, outline]): [string, PartitionFacts] => {
    const name = partitionName(topic, partition);
    const firstWithin = (ageMs: number): Offset =>
      ageMs === 0 ? outline.endOffset : (offsets.get(ageMs)?.get(name) ?? 0);
    return [name, { outline, firstWithin }];
  });
}

/** Retention deletes a segment once the newer ones alone reach the limit. Undefined if the reported sizes do not reach it. */
function keptFrom(
  limitBytes: number,
  { segmentStarts, segmentBytes, endOffset }: PartitionOutline,
): Offset | undefined {
  if (limitBytes === 0) return endOffset;
  let keptBytes = 0;
  for (let index = segmentBytes.length - 1; index >= 0; index--) {
    keptBytes += segmentBytes[index]!;
    if (keptBytes >= limitBytes) return segmentStarts[index];
  }
  return undefined;
}

/** Counts segments of unknown size as deletable. Brokers report only the newest sizes, and earlier versions report none. */
function keptAtLeastFrom(
  { beyondBytes, totalBytes = Infinity }: RetentionLoss,
  outline: PartitionOutline,
): Offset | undefined {
  // No segment with records is smaller than a batch header.
  if (beyondBytes === undefined || totalBytes - beyondBytes < BATCH_HEADER_BYTES) return undefined;
  return outline.segmentStarts.at(outline.segmentBytes.length === 0 ? -1 : 0);
}

function compactedTo(
  { minAgeMs, maxAgeMs }: NonNullable<RetentionLoss['compacts']>,
  { outline, firstWithin }: PartitionFacts,
): Offset | undefined {
  const activeStart = outline.segmentStarts.at(-1);
  if (activeStart === undefined) return undefined;
  const isRolled = firstWithin(maxAgeMs) > Math.max(activeStart, outline.startOffset);
  return Math.min(firstWithin(minAgeMs), isRolled ? outline.endOffset : activeStart);
}
