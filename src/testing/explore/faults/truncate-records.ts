/** Truncates the records of a fetch response at any offset, even within a batch. */

import type { Offset } from '../../../common/base/units.ts';
import * as batch from '../../../common/records/batch.ts';
import { wholeBatchBytes } from '../../../common/records/bounds.ts';
import { crc32c } from '../../../common/records/crc32c.ts';
import { OpenedBatch } from '../../../common/records/select-records.ts';

const CRC_AT = 17;
const LAST_OFFSET_DELTA_AT = 23;

/** The batches as they would be if the log ended just before `end`. */
export function recordsBefore(records: Buffer, end: Offset): Buffer {
  let at = 0;
  for (let size = wholeBatchBytes(records, at); size > 0; size = wholeBatchBytes(records, at)) {
    if (batch.baseOffset(records, at) >= end) break;
    if (batch.lastOffset(records, at) >= end) {
      return Buffer.concat([records.subarray(0, at), batchBefore(records.subarray(at, at + size), end)]);
    }
    at += size;
  }
  return records.subarray(0, at);
}

function batchBefore(bytes: Buffer, end: Offset): Buffer {
  const base = batch.baseOffset(bytes, 0);
  const cut = new OpenedBatch(bytes).select(Array.from({ length: end - base }, (_, delta) => base + delta));
  // Clients continue after the last offset in the header, whichever records the batch has.
  cut.writeInt32BE(end - base - 1, LAST_OFFSET_DELTA_AT);
  cut.writeUInt32BE(crc32c(cut, batch.CRC_START, cut.length), CRC_AT);
  return cut;
}
