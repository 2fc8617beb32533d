/**
 * The records of a live view, newest first. For each partition, the list has an unbroken run of its latest matches, so
 * whatever the view has left out can be read by continuing where the list ends.
 */
import type { BrowsedRecord } from '../../api/api-types.ts';

type Placed = Pick<BrowsedRecord, 'partition' | 'offset' | 'timestamp'>;

/**
 * Puts the records that have arrived on top, even if their timestamps are old. They are in offset order within each
 * partition, and replace any at the same or later offsets, which a resumed view receives twice.
 */
export function withArrived<T extends Placed>(shown: readonly T[], arrived: readonly T[]): T[] {
  const firstOffsets = new Map<number, number>();
  const latestTimes = new Map<number, number>();
  const timed = arrived.map((record) => {
    const { partition, offset, timestamp } = record;
    if (!firstOffsets.has(partition)) firstOffsets.set(partition, Number(offset));
    // A timestamp that goes back must not reorder its partition.
    const time = Math.max(timestamp, latestTimes.get(partition) ?? timestamp);
    latestTimes.set(partition, time);
    return { record, time };
  });
  const newestFirst = timed.sort((left, right) => left.time - right.time).reverse();
  const earlier = shown.filter(({ partition, offset }) => Number(offset) < (firstOffsets.get(partition) ?? Infinity));
  return [...newestFirst.map(({ record }) => record), ...earlier];
}

/** The `from` of a search for the records that precede the list. */
export function startBefore(shown: readonly Placed[]): string {
  const oldest = new Map(shown.map(({ partition, offset }) => [partition, offset]));
  return `newest${[...oldest].map(([partition, offset]) => `~${partition}.${offset}`).join('')}`;
}
