/** zstd with or without a content size. */
import zlib from 'node:zlib';
import { systemErrorCode } from '../../base/errors.ts';
import { CorruptRecords } from '../corrupt-records.ts';
import { joinOutput } from './free-output.ts';
import { decompressWithZlib } from './zlib-output.ts';
import { readZstdFrame, type ZstdFrame } from './zstd-frames.ts';

const DEFAULT_LEVEL = 3;
/** Few batches compress better. */
const HIGH_RATIO = 16;

export function compressZstd(bytes: Buffer, level: number = DEFAULT_LEVEL): Buffer {
  return zlib.zstdCompressSync(bytes, { params: { [zlib.constants.ZSTD_c_compressionLevel]: level } });
}

/** Decompresses one or several frames. Throws CorruptRecords if the result exceeds `maxBytes`. */
export function decompressZstd(bytes: Buffer, maxBytes: number, maxParts: number): Buffer {
  const parts: Buffer[] = [];
  let total = 0;
  let at = 0;
  do {
    const frame = readZstdFrame(bytes, at);
    if (frame.maxBytes > 0) {
      if (parts.length >= maxParts) throw new CorruptRecords('too many zstd frames');
      const part = decompressFrame(bytes.subarray(at, frame.end), maxBytes - total, expectedBytesOf(frame));
      total += part.length;
      if (total > maxBytes) throw tooLarge(maxBytes);
      parts.push(part);
    }
    at = frame.end;
  } while (at < bytes.length);
  return joinOutput(parts, bytes);
}

/**
 * Undefined if the frame declares both a size and a window. With room for the whole result, zstd would not check that window,
 * and consumers that do could not read the batch.
 */
function expectedBytesOf({ contentBytes, singleSegment, maxBytes, blocksAt, end }: ZstdFrame): number | undefined {
  if (contentBytes !== undefined && !singleSegment) return undefined;
  // The block headers overestimate the size by far if the blocks were flushed early.
  return Math.min(contentBytes ?? maxBytes, HIGH_RATIO * (end - blocksAt));
}

function decompressFrame(frame: Buffer, maxBytes: number, expectedBytes?: number): Buffer {
  try {
    return expectedBytes === undefined
      ? zlib.zstdDecompressSync(frame, { maxOutputLength: Math.max(1, maxBytes) })
      : decompressWithZlib(zlib.zstdDecompressSync, frame, maxBytes, expectedBytes);
  } catch (error) {
    if (systemErrorCode(error) === 'ERR_BUFFER_TOO_LARGE') throw tooLarge(maxBytes, error);
    throw new CorruptRecords('a zstd frame is corrupt', { cause: error });
  }
}

function tooLarge(maxBytes: number, cause?: unknown): CorruptRecords {
  return new CorruptRecords(`the decompressed zstd data exceeds ${maxBytes} bytes`, { cause });
}
