/**
 * Identifies the delayed records in a topic with delayed delivery. Share partitions always skip these records,
 * regardless of the current time, and instead deliver the copy that the leader appends when a record is due. The
 * decision depends only on the batch contents, so a share partition never needs or waits for an index.
 */

import type { Timestamp } from '../../../common/base/units.ts';
import * as batch from '../../../common/records/batch.ts';
import { CorruptRecords } from '../../../common/records/corrupt-records.ts';
import { deliveryTimeOf, holdsCopies } from '../../../common/records/delivery-time.ts';
import type { RecordCursor } from '../../../common/records/record-cursor.ts';
import { addToRanges, type OffsetRange } from '../group-partition/record-ranges.ts';
import { InflationBudget } from './inflation-budget.ts';

/** Returns false if the batch header shows that the batch contains no delayed records. */
export function mayContainDelayed(bytes: Buffer, at: number): boolean {
  return !batch.isControl(batch.attributes(bytes, at)) && !holdsCopies(bytes, at);
}

/**
 * Returns the offset ranges in the batch at `at` that share groups skip, in ascending order. Applies only to topics
 * with delayed delivery.
 */
export function passedOverIn(bytes: Buffer, at: number, budget = new InflationBudget()): OffsetRange[] {
  const ranges: OffsetRange[] = [];
  forEachDelayed(bytes, at, budget, ({ offset }) => addToRanges(ranges, offset));
  return ranges;
}

/**
 * Visits the records that have a valid delivery time. Records written before delayed delivery was enabled were not
 * validated: those with a malformed time, and all from the first corrupt record onward, are treated as regular records.
 */
export function forEachDelayed(
  bytes: Buffer,
  at: number,
  budget: InflationBudget,
  visit: (cursor: RecordCursor, dueMs: Timestamp) => void,
): void {
  if (!mayContainDelayed(bytes, at)) return;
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
