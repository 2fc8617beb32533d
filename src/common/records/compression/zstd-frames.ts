/**
 * Reads the frame and block headers of zstd data (RFC 8878) without decompressing it, to find the end of each frame and
 * its maximum decompressed size.
 */
import { CorruptRecords } from '../corrupt-records.ts';

const MAGIC = 0xfd2fb528;
const SKIPPABLE_MAGIC = 0x184d2a50;
const MAX_BLOCK_BYTES = 128 * 1024;
const RLE_BLOCK = 1;
const COMPRESSED_BLOCK = 2;
const DICTIONARY_ID_BYTES = [0, 1, 2, 4] as const;

export interface ZstdFrame {
  readonly end: number;
  /** Maximum decompressed size; 0 for a skippable frame. */
  readonly maxBytes: number;
  readonly blocksAt: number;
  /** The decompressed size, if the header declares it. */
  readonly contentBytes?: number;
  /** Whether the header declares no window, so that the content size is the window size. */
  readonly singleSegment?: boolean;
}

/** Reads the frame at `from`. Throws CorruptRecords if it is not a complete frame. */
export function readZstdFrame(bytes: Buffer, from: number): ZstdFrame {
  requireBytes(bytes, from, 5);
  const magic = bytes.readUInt32LE(from);
  if ((magic & 0xffff_fff0) === SKIPPABLE_MAGIC) {
    const contentAt = requireBytes(bytes, from, 8);
    return { end: requireBytes(bytes, contentAt, bytes.readUInt32LE(from + 4)), maxBytes: 0, blocksAt: contentAt };
  }
  if (magic !== MAGIC) throw new CorruptRecords('the data is not a zstd frame');
  const descriptor = bytes[from + 4]!;
  const singleSegment = (descriptor & 0x20) !== 0;
  const sizeCode = descriptor >>> 6;
  const sizeBytes = sizeCode === 0 ? (singleSegment ? 1 : 0) : 2 ** sizeCode;
  const windowBytes = singleSegment ? 0 : 1;
  const sizeAt = from + 5 + windowBytes + DICTIONARY_ID_BYTES[(descriptor & 3) as 0 | 1 | 2 | 3];
  const blocksAt = requireBytes(bytes, sizeAt + sizeBytes, 0);
  const contentBytes = sizeBytes === 0 ? undefined : readContentSize(bytes, sizeAt, sizeBytes);
  const window = singleSegment ? contentBytes! : windowBytesOf(bytes[from + 5]!);
  const blocks = readBlocks(bytes, blocksAt, Math.min(window, MAX_BLOCK_BYTES));
  return {
    end: requireBytes(bytes, blocks.end, (descriptor & 0x04) === 0 ? 0 : 4),
    maxBytes: blocks.maxBytes,
    blocksAt,
    contentBytes,
    singleSegment,
  };
}

function readBlocks(bytes: Buffer, from: number, maxBlockBytes: number): Pick<ZstdFrame, 'end' | 'maxBytes'> {
  let at = from;
  let maxBytes = 0;
  for (;;) {
    requireBytes(bytes, at, 3);
    const header = bytes.readUIntLE(at, 3);
    const size = header >>> 3;
    const kind = (header >>> 1) & 3;
    if (kind > COMPRESSED_BLOCK || size > MAX_BLOCK_BYTES) throw new CorruptRecords('a zstd block is corrupt');
    maxBytes += kind === COMPRESSED_BLOCK ? maxBlockBytes : size;
    at = requireBytes(bytes, at + 3, kind === RLE_BLOCK ? 1 : size);
    if ((header & 1) !== 0) return { end: at, maxBytes };
  }
}

/** Decodes the window descriptor: the upper five bits are an exponent, the lower three are eighths to add. */
function windowBytesOf(descriptor: number): number {
  const base = 2 ** (10 + (descriptor >>> 3));
  return base + (base / 8) * (descriptor & 7);
}

/** Reads the frame content size. It limits the block size only if the frame is a single segment. */
function readContentSize(bytes: Buffer, at: number, length: number): number {
  if (length === 1) return bytes[at]!;
  if (length === 2) return bytes.readUInt16LE(at) + 256;
  return bytes.readUInt32LE(at) + (length === 8 ? bytes.readUInt32LE(at + 4) * 2 ** 32 : 0);
}

/** Checks that `length` bytes are available at `at`, and returns their end. */
function requireBytes(bytes: Buffer, at: number, length: number): number {
  if (at + length > bytes.length) throw new CorruptRecords('a zstd frame is incomplete');
  return at + length;
}
