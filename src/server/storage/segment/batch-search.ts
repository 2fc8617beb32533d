/**
 * Finds the batch that holds an offset. An index entry gives a position to start from; from there the search reads
 * batch headers forward, synchronously, through one shared buffer.
 */
import type { FileHandle } from '../../../common/base/files/file-system.ts';
import type { Offset } from '../../../common/base/units.ts';
import {
  BATCH_HEADER_BYTES,
  baseOffset,
  batchBytes,
  LOG_OVERHEAD,
  lastOffset,
  lengthField,
  MAGIC_V2,
  magic,
} from '../../../common/records/batch.ts';

export interface FoundBatch {
  readonly outcome: 'found';
  /** Position of the batch in the segment file. */
  readonly position: number;
  readonly baseOffset: Offset;
  /** Size of the whole batch. */
  readonly bytes: number;
}

export type BatchSearch =
  | FoundBatch
  /** Every batch ends below the offset. */
  | { readonly outcome: 'absent' }
  /** The bytes at `position` are not a whole batch. */
  | { readonly outcome: 'corrupt'; readonly position: number };

const ABSENT: BatchSearch = { outcome: 'absent' };
/** One page. With the default index interval, one read is usually enough for a search. */
const BUFFER_BYTES = 4096;
const buffer = Buffer.allocUnsafe(BUFFER_BYTES);

/** Finds the first batch in `from` .. `to` whose last offset is `offset` or higher. `from` must be a batch boundary. */
export function searchBatch(
  file: FileHandle,
  offset: Offset,
  { from, to }: { readonly from: number; readonly to: number },
): BatchSearch {
  let position = from;
  let bufferFrom = from;
  let bufferLength = 0;
  while (to - position >= BATCH_HEADER_BYTES) {
    let at = position - bufferFrom;
    if (at + BATCH_HEADER_BYTES > bufferLength) {
      bufferFrom = position;
      bufferLength = file.readSync(buffer, position);
      at = 0;
      if (bufferLength < BATCH_HEADER_BYTES) return { outcome: 'corrupt', position };
    }
    if (magic(buffer, at) !== MAGIC_V2 || lengthField(buffer, at) < BATCH_HEADER_BYTES - LOG_OVERHEAD) {
      return { outcome: 'corrupt', position };
    }
    const bytes = batchBytes(buffer, at);
    if (lastOffset(buffer, at) >= offset) {
      if (position + bytes > to) return { outcome: 'corrupt', position };
      return { outcome: 'found', position, baseOffset: baseOffset(buffer, at), bytes };
    }
    position += bytes;
  }
  return position === to ? ABSENT : { outcome: 'corrupt', position };
}
