/** Makes one log of the segments that the leaders of a partition have uploaded, without their catalog. */
import type { LeaderEpoch, Offset } from '../../../common/base/units.ts';
import type { EpochStart } from '../directories/checkpoint-file.ts';
import { epochInSegment, type RemoteSegment } from './remote-segment.ts';

/** From `baseOffset` up to `endOffset`, exclusive. */
export interface OffsetRange {
  readonly baseOffset: Offset;
  readonly endOffset: Offset;
}

export interface SegmentPart extends OffsetRange {
  readonly segment: RemoteSegment;
}

export interface ResolvedLog {
  readonly startOffset: Offset;
  readonly endOffset: Offset;
  /** In order and without overlaps. The first may begin before the start offset. */
  readonly parts: readonly SegmentPart[];
  readonly gaps: readonly OffsetRange[];
}

/** The segment that ends the history of the last leader. An older leader's may have higher offsets. */
export function newestSegment(segments: readonly RemoteSegment[]): RemoteSegment | undefined {
  return segments.toSorted(newestFirst)[0];
}

/**
 * `history` is the index of leader epochs of the newest segment. It decides between segments that have different records at
 * the same offsets. `knownStart` is the start offset, if a leader has stored it. With `upTo`, the log and its history end there.
 */
export function resolveSegments(
  segments: readonly RemoteSegment[],
  history: readonly EpochStart[],
  knownStart: Offset | undefined,
  upTo: Offset = (newestSegment(segments)?.endOffset ?? -1) + 1,
): ResolvedLog {
  const lineage = lineageOf(segments, history);
  const parts: SegmentPart[] = [];
  for (const segment of segments.toSorted((a, b) => a.startOffset - b.startOffset || b.endOffset - a.endOffset)) {
    const baseOffset = Math.max(segment.startOffset, parts.at(-1)?.endOffset ?? 0);
    const endOffset = Math.min(sharedEnd(segment, lineage), upTo);
    if (endOffset > Math.max(baseOffset, knownStart ?? 0)) parts.push({ segment, baseOffset, endOffset });
  }
  const [first] = parts;
  // The history begins at the start offset that the log had at the upload, unless it was rebuilt from the disk.
  const historyStart = history[0]?.startOffset ?? 0;
  const guessedStart = first && Math.max(first.baseOffset, historyStart < first.endOffset ? historyStart : 0);
  const startOffset = knownStart ?? guessedStart ?? 0;
  const gaps = parts
    .map((part, at) => ({ baseOffset: parts[at - 1]?.endOffset ?? startOffset, endOffset: part.baseOffset }))
    .filter((gap) => gap.baseOffset < gap.endOffset);
  return { startOffset, endOffset: parts.at(-1)?.endOffset ?? startOffset, parts, gaps };
}

/** Below the history, the later leader wins. */
function lineageOf(segments: readonly RemoteSegment[], history: readonly EpochStart[]): EpochStart[] {
  const lineage = [...history];
  for (const segment of segments.toSorted(newestFirst)) {
    for (const entry of segment.leaderEpochs.toReversed()) {
      const [first] = lineage;
      if (first !== undefined && (entry.epoch > first.epoch || entry.startOffset >= first.startOffset)) continue;
      lineage.splice(0, entry.epoch === first?.epoch ? 1 : 0, entry);
    }
  }
  return lineage;
}

/** The first offset of the segment at which the lineage has another epoch, or the offset after it. */
function sharedEnd(segment: RemoteSegment, lineage: readonly EpochStart[]): Offset {
  const epochAt = (offset: Offset): LeaderEpoch => lineage.findLast((each) => each.startOffset <= offset)?.epoch ?? -1;
  let end = segment.endOffset + 1;
  for (const { startOffset: offset } of [segment, ...segment.leaderEpochs, ...lineage]) {
    if (offset >= segment.startOffset && offset < end && epochInSegment(segment, offset) !== epochAt(offset))
      end = offset;
  }
  return end;
}

function newestFirst(a: RemoteSegment, b: RemoteSegment): number {
  return epochInSegment(b, b.endOffset) - epochInSegment(a, a.endOffset) || b.endOffset - a.endOffset;
}
