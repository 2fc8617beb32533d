import type { ZlibOptions } from 'node:zlib';
import { freeMemory } from './free-output.ts';

/**
 * Calls a synchronous decompressor of `node:zlib`. If the result has at most `expectedBytes`, it fits into the first chunk, and
 * Node does not have to concatenate chunks. Node keeps that chunk until the next full garbage collection, so a result that
 * leaves most of it unused is copied out.
 */
export function decompressWithZlib(
  decompress: (bytes: Buffer, options: Pick<ZlibOptions, 'maxOutputLength' | 'chunkSize'>) => Buffer,
  bytes: Buffer,
  maxBytes: number,
  expectedBytes: number,
): Buffer {
  // Too large to be a part of Node's buffer pool, and odd, so that it cannot be mistaken for the whole pool.
  const chunkSize = Math.max(Buffer.poolSize, Math.min(expectedBytes, maxBytes) + 1) | 1;
  const output = decompress(bytes, { maxOutputLength: Math.max(1, maxBytes), chunkSize });
  if (output.length > chunkSize / 2 || output.buffer.byteLength !== chunkSize) return output;
  const copy = Buffer.from(output);
  freeMemory(output.buffer);
  return copy;
}
