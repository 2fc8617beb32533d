import type { Offset } from '../../../common/base/units.ts';
import { MAX_RELATIVE_OFFSET, OFFSET_ENTRY_BYTES } from '../segment/offset-index.ts';
import type { Segment } from '../segment/segment.ts';
import { TIME_ENTRY_BYTES } from '../segment/time-index.ts';

export interface GroupLimits {
  /** segment.bytes */
  readonly segmentBytes: number;
  /** segment.index.bytes */
  readonly indexMaxBytes: number;
  /** End of the compacted range. */
  readonly upTo: Offset;
}

/**
 * Groups the adjacent segments that compaction merges into one, like Kafka's groupSegmentsBySize. Otherwise segments
 * would keep shrinking. A group respects a segment's limits on bytes, index entries and offset range.
 */
export function groupSegments(segments: readonly Segment[], limits: GroupLimits): Segment[][] {
  const groups: Segment[][] = [];
  for (let at = 0; at < segments.length;) {
    const group = [segments[at]!];
    let bytes = sizesOf(segments[at++]!);
    for (; at < segments.length; at++) {
      const segment = segments[at]!;
      const sum = add(bytes, sizesOf(segment));
      const last = (segments[at + 1]?.baseOffset ?? limits.upTo) - 1;
      const isTooWide = segment.size > 0 && last - group[0]!.baseOffset > MAX_RELATIVE_OFFSET;
      if (sum.log > limits.segmentBytes || Math.max(sum.offsets, sum.times) > limits.indexMaxBytes || isTooWide) break;
      group.push(segment);
      bytes = sum;
    }
    groups.push(group);
  }
  return groups;
}

interface Sizes {
  readonly log: number;
  readonly offsets: number;
  readonly times: number;
}

function sizesOf({ size, offsetIndex, timeIndex }: Segment): Sizes {
  return { log: size, offsets: offsetIndex.count * OFFSET_ENTRY_BYTES, times: timeIndex.count * TIME_ENTRY_BYTES };
}

function add(left: Sizes, right: Sizes): Sizes {
  return { log: left.log + right.log, offsets: left.offsets + right.offsets, times: left.times + right.times };
}
