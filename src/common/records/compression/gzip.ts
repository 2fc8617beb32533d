/** gzip (RFC 1952) with one or several members. */
import { gunzipSync, gzipSync } from 'node:zlib';
import { systemErrorCode } from '../../base/errors.ts';
import { CorruptRecords } from '../corrupt-records.ts';
import { decompressWithZlib } from './zlib-output.ts';

/** Selects zlib's default level. */
const DEFAULT_LEVEL = -1;
const MIN_CHUNK_BYTES = 4 * 1024;
const MAX_CHUNK_BYTES = 1024 * 1024;
/** The highest compression ratio of deflate. */
const MAX_EXPANSION = 1032;
const SIZE_BYTES = 4;

export function compressGzip(bytes: Buffer, level: number = DEFAULT_LEVEL): Buffer {
  return gzipSync(bytes, { level, chunkSize: Math.min(MAX_CHUNK_BYTES, Math.max(MIN_CHUNK_BYTES, bytes.length)) });
}

/** Throws CorruptRecords as soon as the result exceeds `maxBytes`. */
export function decompressGzip(bytes: Buffer, maxBytes: number): Buffer {
  try {
    return decompressWithZlib(gunzipSync, bytes, maxBytes, expectedBytes(bytes));
  } catch (error) {
    if (systemErrorCode(error) === 'ERR_BUFFER_TOO_LARGE') {
      throw new CorruptRecords(`the decompressed gzip data exceeds ${maxBytes} bytes`, { cause: error });
    }
    throw new CorruptRecords('the gzip data is corrupt', { cause: error });
  }
}

/** The size in the trailer is only a hint, because it covers just the last member and has not been verified yet. */
function expectedBytes(bytes: Buffer): number {
  const declared = bytes.length < SIZE_BYTES ? 0 : bytes.readUInt32LE(bytes.length - SIZE_BYTES);
  return Math.min(Math.max(declared, bytes.length), bytes.length * MAX_EXPANSION);
}
