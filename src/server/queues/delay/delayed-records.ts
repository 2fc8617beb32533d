/**
 * Which records of a topic with delayed delivery wait for their time. Share partitions pass over them, whatever the time is,
 * and deliver the copy that the leader appends when it has come. The bytes of a batch alone decide, so a share partition
 * needs no index and does not wait for one.
 */

import type { Timestamp } from '../../../common/base/units.ts';
import * as batch from '../../../common/records/batch.ts';
import { CorruptRecords } from '../../../common/records/corrupt-records.ts';
import { deliveryTimeOf, holdsCopies } from '../../../common/records/delivery-time.ts';
import type { RecordCursor } from '../../../common/records/record-cursor.ts';
import { addToRanges, type OffsetRange } from '../group-partition/record-ranges.ts';
import { InflationBudget } from './inflation-budget.ts';

/** False if the header of the batch shows that none of its records is passed over. */
export function mayHoldDelayed(bytes: Buffer, at: number): boolean {
  return !batch.isControl(batch.attributes(bytes, at)) && !holdsCopies(bytes, at);
}

/** The ascending ranges of the whole batch at `at` that share groups never deliver. Only for topics with delayed delivery. */
export function passedOverIn(bytes: Buffer, at: number, budget = new InflationBudget()): OffsetRange[] {
  const ranges: OffsetRange[] = [];
  forEachDelayed(bytes, at, budget, ({ offset }) => addToRanges(ranges, offset));
  return ranges;
}

/**
 * Visits the records with a valid delivery time. Records from before the topic had the option were not checked: those with
 * a malformed time, and those from the first corrupt one on, count as ordinary records.
 */
export function forEachDelayed(
  bytes: Buffer,
  at: number,
  budget: InflationBudget,
  visit: (cursor: RecordCursor, dueMs: Timestamp) => void,
): void {
  if (!mayHoldDelayed(bytes, at)) return;
  try {
    const cursor = budget.open(bytes, at);
    const lastOffset = batch.lastOffset(bytes, at);
    let previous = batch.baseOffset(bytes, at) - 1;
    while (cursor.next() && cursor.offset > previous && cursor.offset <= lastOffset) {
      previous = cursor.offset;
      const dueMs = deliveryTimeOf(cursor);
      if (dueMs !== undefined && !Number.isNaN(dueMs)) visit(cursor, dueMs);
    }
  } catch (error) {
    if (!(error instanceof CorruptRecords)) throw error;
  }
}
