/** Synchronous compression and decompression of a batch's records. */
import { CorruptRecords } from '../corrupt-records.ts';
import { CODECS } from './codec-numbers.ts';
import { compressGzip, decompressGzip } from './gzip.ts';
import { compressLz4, decompressLz4 } from './lz4.ts';
import { compressSnappy, decompressSnappy } from './snappy.ts';
import { compressZstd, decompressZstd } from './zstd.ts';

export { CODECS, type CodecName } from './codec-numbers.ts';

/** The default limit on a batch's decompressed size. */
export const MAX_UNCOMPRESSED_BYTES = 128 * 1024 * 1024;

const NAMES: readonly string[] = Object.keys(CODECS);

/** The name of a codec in `compression.type`. */
export function codecName(codec: number): string {
  return NAMES[codec] ?? `unknown codec ${codec}`;
}

/**
 * Compresses in the format of Kafka's Java clients, which every client can read. `level` is the value of
 * `compression.<codec>.level`; it is ignored for lz4 and snappy.
 */
export function compress(codec: number, bytes: Buffer, level?: number): Buffer {
  switch (codec) {
    case CODECS.none:
      return bytes;
    case CODECS.gzip:
      return compressGzip(bytes, level);
    case CODECS.snappy:
      return compressSnappy(bytes);
    case CODECS.lz4:
      return compressLz4(bytes);
    case CODECS.zstd:
      return compressZstd(bytes, level);
    default:
      throw new CorruptRecords(`unknown compression codec ${codec}`);
  }
}

/**
 * Decompresses the formats of all known Kafka clients. Throws CorruptRecords if the data is corrupt or the result
 * exceeds `maxBytes`. `maxParts` limits the snappy blocks, LZ4 blocks or zstd frames, each of which takes a library call
 * however small it is.
 */
export function decompress(codec: number, bytes: Buffer, maxBytes: number, maxParts = Infinity): Buffer {
  switch (codec) {
    case CODECS.none:
      return bytes;
    case CODECS.gzip:
      return decompressGzip(bytes, maxBytes);
    case CODECS.snappy:
      return decompressSnappy(bytes, maxBytes, maxParts);
    case CODECS.lz4:
      return decompressLz4(bytes, maxBytes, maxParts);
    case CODECS.zstd:
      return decompressZstd(bytes, maxBytes, maxParts);
    default:
      throw new CorruptRecords(`unknown compression codec ${codec}`);
  }
}
