/** The memory through which a restore passes its records. A new buffer for each file would cost more than reading the file. */
import { SpareBuffers } from '../../common/base/bytes/spare-buffers.ts';

const MIN_BYTES = 2 ** 20;
/** A file of a backup fits, unless it ends with a huge batch. Pages that are never written take no memory. */
const BUFFER_BYTES = 24 * 2 ** 20;

const spare = new SpareBuffers();
const taken = new WeakSet<ArrayBufferLike>();

/** Undefined for a length that these buffers do not suit. The caller need not give it back. */
export function takeRecordBuffer(length: number): Buffer | undefined {
  if (length < MIN_BYTES || length > BUFFER_BYTES) return undefined;
  const memory = spare.take(BUFFER_BYTES);
  taken.add(memory.buffer);
  return memory.subarray(0, length);
}

/** Gives back the whole buffer that `part` lies in, so nothing may use any of it afterwards. Ignores other buffers. */
export function releaseRecordBuffer(part: Buffer): void {
  if (taken.delete(part.buffer)) spare.giveBack(part);
}
