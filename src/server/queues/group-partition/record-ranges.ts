/** Ranges of offsets, and the states that their records can have in a share group. */
import type { Offset } from '../../../common/base/units.ts';

export interface OffsetRange {
  readonly firstOffset: Offset;
  readonly lastOffset: Offset;
}

export function sizeOf({ firstOffset, lastOffset }: OffsetRange): number {
  return lastOffset - firstOffset + 1;
}

export const RecordState = {
  available: 0,
  acquired: 1,
  acknowledged: 2,
  /** Waits until it is written as a dead letter. */
  archiving: 3,
  archived: 4,
  /** Stored as available, with a time. */
  paused: 5,
  /** Waits for an earlier record with the same key. Stored as available. */
  blocked: 6,
} as const;
export type RecordState = (typeof RecordState)[keyof typeof RecordState];

/** Adds an offset that is higher than all in `ranges`. */
export function addToRanges(ranges: { firstOffset: Offset; lastOffset: Offset }[], offset: Offset): void {
  const last = ranges.at(-1);
  if (last?.lastOffset === offset - 1) last.lastOffset = offset;
  else ranges.push({ firstOffset: offset, lastOffset: offset });
}
