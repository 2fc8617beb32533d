/**
 * zstd with or without a content size. It uses Node's own functions if they exist (22.15 and later), otherwise a native
 * library, otherwise JavaScript. The last two have no output limit, so the block headers are checked before decompression.
 */
import zlib from 'node:zlib';
import { systemErrorCode } from '../../base/errors.ts';
import { CorruptRecords } from '../corrupt-records.ts';
import { joinOutput } from './free-output.ts';
import { nativeLibrary } from './native-library.ts';
import { compressFrame } from './portable-zstd/compress.ts';
import { decompressFrame as decompressPortably } from './portable-zstd/decompress.ts';
import { decompressWithZlib, type ZlibOptions } from './zlib-output.ts';
import { readZstdFrame, type ZstdFrame } from './zstd-frames.ts';

const NATIVE_PACKAGE = '@toondepauw/node-zstd';
const DEFAULT_LEVEL = 3;
/**
 * The maximum size from the block headers assumes full blocks. A frame whose maximum is slightly above the limit is
 * still decompressed, so that the limit applies to the real size.
 */
const OVERSHOOT_BYTES = 1024 * 1024;
/** Few batches compress better. */
const HIGH_RATIO = 16;

/** Compresses to one frame, and decompresses one frame to at most `maxBytes`. */
interface ZstdEngine {
  compress(bytes: Buffer, level: number): Buffer;
  decompress(frame: Buffer, maxBytes: number, expectedBytes?: number): Buffer;
  /** Whether `decompress` enforces `maxBytes` itself. */
  readonly stopsAtLimit: boolean;
}

export function compressZstd(bytes: Buffer, level: number = DEFAULT_LEVEL): Buffer {
  return loadZstd().compress(bytes, level);
}

/** Decompresses one or several frames. Throws CorruptRecords if the result exceeds `maxBytes`. */
export function decompressZstd(bytes: Buffer, maxBytes: number, maxParts: number): Buffer {
  const using = loadZstd();
  const parts: Buffer[] = [];
  let total = 0;
  let at = 0;
  do {
    const frame = readZstdFrame(bytes, at);
    if (frame.maxBytes > 0) {
      if (parts.length >= maxParts) throw new CorruptRecords('too many zstd frames');
      const left = maxBytes - total;
      if (!using.stopsAtLimit && frame.maxBytes > left + OVERSHOOT_BYTES) throw tooLarge(maxBytes);
      const part = decompressFrame(using, bytes.subarray(at, frame.end), left, expectedBytesOf(frame));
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

function decompressFrame(using: ZstdEngine, frame: Buffer, maxBytes: number, expectedBytes?: number): Buffer {
  try {
    return using.decompress(frame, maxBytes, expectedBytes);
  } catch (error) {
    if (systemErrorCode(error) === 'ERR_BUFFER_TOO_LARGE') throw tooLarge(maxBytes, error);
    throw new CorruptRecords('a zstd frame is corrupt', { cause: error });
  }
}

function tooLarge(maxBytes: number, cause?: unknown): CorruptRecords {
  return new CorruptRecords(`the decompressed zstd data exceeds ${maxBytes} bytes`, { cause });
}

/** Functions of `node:zlib` since Node 22.15, which the types for Node 20 do not have. */
interface NodeZstd {
  zstdCompressSync(bytes: Buffer, options: { params: Record<number, number> }): Buffer;
  zstdDecompressSync(frame: Buffer, options: ZlibOptions): Buffer;
}

/** ZSTD_c_compressionLevel of the zstd library. */
const LEVEL_PARAMETER = 100;

function nodeEngine(node: NodeZstd): ZstdEngine {
  return {
    compress: (bytes, level) => node.zstdCompressSync(bytes, { params: { [LEVEL_PARAMETER]: level } }),
    decompress: (frame, maxBytes, expectedBytes) =>
      expectedBytes === undefined
        ? node.zstdDecompressSync(frame, { maxOutputLength: Math.max(1, maxBytes) })
        : decompressWithZlib(node.zstdDecompressSync, frame, maxBytes, expectedBytes),
    stopsAtLimit: true,
  };
}

function packageEngine(): ZstdEngine {
  const native = nativeLibrary<typeof import('@toondepauw/node-zstd') | undefined>(NATIVE_PACKAGE, () => undefined)();
  if (native === undefined) return { compress: compressFrame, decompress: decompressPortably, stopsAtLimit: false };
  const decoder = new native.Decoder();
  const encoders = new Map<number, import('@toondepauw/node-zstd').Encoder>();
  return {
    compress: (bytes, level) => {
      let encoder = encoders.get(level);
      if (encoder === undefined) {
        encoder = new native.Encoder(level);
        encoders.set(level, encoder);
      }
      return encoder.encodeSync(bytes);
    },
    decompress: (frame) => decoder.decodeSync(frame),
    stopsAtLimit: false,
  };
}

let engine: ZstdEngine | undefined;

/** Prefers Node's own zstd, which needs no native package. */
function loadZstd(): ZstdEngine {
  engine ??= 'zstdDecompressSync' in zlib ? nodeEngine(zlib as unknown as NodeZstd) : packageEngine();
  return engine;
}
