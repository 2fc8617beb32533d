/** Cancelling acts on all groups, so the seed of a later group lists the cancelled jobs that other tables still have. */
import type { Offset } from '../../../common/base/units.ts';
import type { Seed } from '../../../common/protocol/state/job-facts.ts';
import { firstIndex } from './job-rows.ts';
import type { Table } from './table.ts';

/** A seed must fit into one batch. The latest ranges stay. */
export const MAX_CANCELLED_RANGES = 20_000;

export function cancelledRanges(tables: Iterable<Table>, from: Offset): Seed['cancelled'][number][] {
  const offsets = new Set<Offset>();
  for (const table of tables) for (const offset of table.cancelledForAll(from)) offsets.add(offset);
  const ranges: { firstOffset: Offset; lastOffset: Offset }[] = [];
  for (const offset of Float64Array.from(offsets).sort()) {
    const last = ranges.at(-1);
    if (last?.lastOffset === offset - 1) last.lastOffset = offset;
    else ranges.push({ firstOffset: offset, lastOffset: offset });
  }
  return ranges;
}

export function isCancelled({ cancelled }: Seed, offset: Offset): boolean {
  const range = cancelled[firstIndex(cancelled.length, (at) => cancelled[at]!.lastOffset >= offset)];
  return range !== undefined && range.firstOffset <= offset;
}
