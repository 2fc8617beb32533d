/** gzip (RFC 1952) with one or several members. */
import { gunzipSync, gzipSync } from 'node:zlib';
import { systemErrorCode } from '../../base/errors.ts';
import { CorruptRecords } from '../corrupt-records.ts';

/** Selects zlib's default level. */
const DEFAULT_LEVEL = -1;
const MIN_CHUNK_BYTES = 4 * 1024;
const MAX_CHUNK_BYTES = 1024 * 1024;
/** Text and JSON shrink to about a quarter. If the whole result fits into the first chunk, no copy is needed. */
const EXPECTED_RATIO = 4;

export function compressGzip(bytes: Buffer, level: number = DEFAULT_LEVEL): Buffer {
  return gzipSync(bytes, { level, chunkSize: chunkBytes(bytes.length) });
}

/** Throws CorruptRecords as soon as the result exceeds `maxBytes`. */
export function decompressGzip(bytes: Buffer, maxBytes: number): Buffer {
  const chunkSize = chunkBytes(Math.min(bytes.length * EXPECTED_RATIO, maxBytes));
  try {
    return gunzipSync(bytes, { maxOutputLength: Math.max(1, maxBytes), chunkSize });
  } catch (error) {
    if (systemErrorCode(error) === 'ERR_BUFFER_TOO_LARGE') {
      throw new CorruptRecords(`the decompressed gzip data exceeds ${maxBytes} bytes`, { cause: error });
    }
    throw new CorruptRecords('the gzip data is corrupt', { cause: error });
  }
}

function chunkBytes(expected: number): number {
  return Math.min(MAX_CHUNK_BYTES, Math.max(MIN_CHUNK_BYTES, expected));
}
