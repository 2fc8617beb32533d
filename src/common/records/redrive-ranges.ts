/**
 * The dead letters that were handled beyond the committed offset of a redrive group. They are stored as ranges in the offset's
 * metadata, such as `4,6-7,`.
 */
import type { Offset } from '../base/units.ts';

export type Range = readonly [first: Offset, last: Offset];

/** Returns sorted, non-adjacent ranges. Offsets from the log `end` on were lost, and new dead letters will reuse them. */
export function parseRanges(metadata: string, end: Offset): Range[] {
  const stored = Array.from(
    metadata.matchAll(/(\d+)(?:-(\d+))?/g),
    ([, first, last = first]): Range => [Number(first), Math.min(Number(last), end - 1)],
  );
  return mergeRanges(stored.filter(([first, last]) => first <= last));
}

export function formatRanges(ranges: readonly Range[]): string {
  return ranges.map(([first, last]) => (first === last ? `${first},` : `${first}-${last},`)).join('');
}

export function mergeRanges(ranges: readonly Range[]): Range[] {
  const result: [Offset, Offset][] = [];
  for (const [first, last] of ranges.toSorted(([left], [right]) => left - right)) {
    const previous = result.at(-1);
    if (previous !== undefined && first <= previous[1] + 1) previous[1] = Math.max(previous[1], last);
    else result.push([first, last]);
  }
  return result;
}

/** Counts the offsets in [from, end) that are in none of the merged `ranges`. */
export function countOutside(ranges: readonly Range[], from: Offset, end: Offset): number {
  const within = ([first, last]: Range): number => Math.max(0, Math.min(last + 1, end) - Math.max(first, from));
  return ranges.reduce((count, range) => count - within(range), Math.max(0, end - from));
}
