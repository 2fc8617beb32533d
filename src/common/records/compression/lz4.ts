/**
 * LZ4 frames around the blocks of the native library, whose own frame functions are several times slower and have no
 * size limit.
 *
 *   magic | FLG | BD | [content size int64] | [dictionary id int32] | HC   header; HC is a hash of it
 *   (size int32 | block | [hash int32])*                                   bit 31 of a size: stored, not compressed
 *   0 int32 | [hash of all content int32]                                  end; all integers little-endian
 *
 * Frames are written as Kafka's Java client requires: independent blocks of at most 64 KiB and no content size. All
 * frames without a dictionary can be read, because a log may hold frames that were not validated.
 */
import { CorruptRecords } from '../corrupt-records.ts';
import { joinOutput } from './free-output.ts';
import { nativeLibrary } from './native-library.ts';
import { portableLz4 } from './portable-blocks.ts';
import { xxhash32 } from './xxhash32.ts';

const native = nativeLibrary('lz4-napi', () => portableLz4);

const MAGIC = 0x184d2204;
const SKIPPABLE_MAGIC = 0x184d2a50;
const STORED_BIT = 0x8000_0000;
const BLOCK_BYTES = 64 * 1024;
/** Magic, version 1 with independent blocks of up to 64 KiB, and the header checksum. */
const HEADER = Buffer.from('04224d18604082', 'hex');
const END_MARK = Buffer.alloc(4);
/** Linked blocks can refer to this much of the preceding data. */
const WINDOW_BYTES = 64 * 1024;
/** One compressed byte expands to at most 255 bytes. */
const MAX_EXPANSION = 255;
/** The native library puts the uncompressed size in front of a block. */
const PREFIX_BYTES = 4;

/** Holds a block with its prefix during one synchronous call. */
let reusedInput: Buffer | undefined;

export function compressLz4(bytes: Buffer): Buffer {
  const parts: Buffer[] = [HEADER];
  for (let at = 0; at < bytes.length; at += BLOCK_BYTES) {
    const plain = bytes.subarray(at, at + BLOCK_BYTES);
    const block = native().compressSync(plain);
    const size = block.length - PREFIX_BYTES;
    if (size < plain.length) {
      // The frame needs the compressed size at the position of the native prefix.
      block.writeUInt32LE(size, 0);
      parts.push(block);
    } else {
      const sizeField = Buffer.allocUnsafe(4);
      sizeField.writeUInt32LE((plain.length | STORED_BIT) >>> 0, 0);
      parts.push(sizeField, plain);
    }
  }
  parts.push(END_MARK);
  return Buffer.concat(parts);
}

/** Throws CorruptRecords as soon as the result exceeds `maxBytes`. */
export function decompressLz4(bytes: Buffer, maxBytes: number, maxParts: number): Buffer {
  const output: Output = { parts: [], total: 0, maxBytes, maxParts };
  let at = 0;
  do at = readFrame(bytes, at, output);
  while (at < bytes.length);
  return joinOutput(output.parts, bytes);
}

/**
 * Throws CorruptRecords unless the Java client's Lz4BlockInputStream would read all of `bytes`. It supports only one
 * frame, whose blocks are independent (KIP-57). Reads only the frame header and the block sizes.
 */
export function requireKafkaLz4Frame(bytes: Buffer): void {
  if (uint32(bytes, 0) !== MAGIC) throw new CorruptRecords('the data does not begin with a standard LZ4 frame');
  const header = readHeader(bytes, 4);
  if (!header.independent) throw new CorruptRecords('Kafka requires independent LZ4 blocks, but these are linked');
  if (header.hasReservedBits) throw new CorruptRecords('the LZ4 frame header sets reserved bits');
  let at = header.end;
  for (let sizeField = uint32(bytes, at); sizeField !== 0; sizeField = uint32(bytes, at)) {
    at += 4 + (sizeField & ~STORED_BIT) + (header.blockHash ? 4 : 0);
    // The Java client takes an empty stored block for the end mark.
    if (sizeField === STORED_BIT && uint32(bytes, at) !== 0)
      throw new CorruptRecords('the LZ4 frame continues after an empty block');
  }
  if (at + 4 + (header.contentHash ? 4 : 0) < bytes.length)
    throw new CorruptRecords('Kafka requires a single LZ4 frame, but more data follows the first');
}

interface Output {
  readonly parts: Buffer[];
  total: number;
  readonly maxBytes: number;
  readonly maxParts: number;
}

interface FrameHeader {
  readonly independent: boolean;
  readonly blockHash: boolean;
  readonly contentHash: boolean;
  readonly hasReservedBits: boolean;
  readonly maxBlockBytes: number;
  readonly end: number;
}

/** Decompresses the frame at `from` and returns its end. */
function readFrame(bytes: Buffer, from: number, output: Output): number {
  const magic = uint32(bytes, from);
  if ((magic & 0xffff_fff0) === SKIPPABLE_MAGIC) return checkedPosition(bytes, from + 8 + uint32(bytes, from + 4));
  if (magic !== MAGIC) throw new CorruptRecords('the data is not an LZ4 frame');
  const header = readHeader(bytes, from + 4);
  const firstPart = output.parts.length;
  let at = header.end;
  let window: Buffer | undefined;
  for (;;) {
    const sizeField = uint32(bytes, at);
    at += 4;
    if (sizeField === 0) break;
    const size = sizeField & ~STORED_BIT;
    const end = checkedPosition(bytes, at + size);
    if (size > header.maxBlockBytes) throw new CorruptRecords('an LZ4 block is larger than its frame allows');
    if (header.blockHash && xxhash32(bytes, at, end) !== uint32(bytes, end)) {
      throw new CorruptRecords('an LZ4 block does not match its checksum');
    }
    const block = bytes.subarray(at, end);
    const part = (sizeField & STORED_BIT) === 0 ? inflate(block, header, window) : block;
    add(output, part);
    if (!header.independent) window = slide(window, part);
    at = header.blockHash ? end + 4 : end;
  }
  if (!header.contentHash) return at;
  const content = Buffer.concat(output.parts.slice(firstPart));
  if (xxhash32(content, 0, content.length) !== uint32(bytes, at)) {
    throw new CorruptRecords('an LZ4 frame does not match its checksum');
  }
  return at + 4;
}

function readHeader(bytes: Buffer, at: number): FrameHeader {
  const flags = byteAt(bytes, at);
  const descriptor = byteAt(bytes, at + 1);
  const sizeCode = (descriptor >>> 4) & 7;
  if (flags >>> 6 !== 1 || sizeCode < 4) throw new CorruptRecords('the LZ4 frame has an unknown version');
  if ((flags & 0x01) !== 0) throw new CorruptRecords('LZ4 frames with a dictionary are not supported');
  const hashAt = at + 2 + ((flags & 0x08) === 0 ? 0 : 8);
  if (((xxhash32(bytes, at, checkedPosition(bytes, hashAt)) >>> 8) & 0xff) !== byteAt(bytes, hashAt)) {
    throw new CorruptRecords('an LZ4 frame header does not match its checksum');
  }
  return {
    independent: (flags & 0x20) !== 0,
    blockHash: (flags & 0x10) !== 0,
    contentHash: (flags & 0x04) !== 0,
    hasReservedBits: (flags & 0x02) !== 0 || (descriptor & 0x8f) !== 0,
    maxBlockBytes: 2 ** (8 + 2 * sizeCode),
    end: hashAt + 1,
  };
}

function inflate(block: Buffer, header: FrameHeader, window: Buffer | undefined): Buffer {
  reusedInput ??= Buffer.allocUnsafeSlow(PREFIX_BYTES + BLOCK_BYTES);
  const size = PREFIX_BYTES + block.length;
  const prefixed = size <= reusedInput.length ? reusedInput.subarray(0, size) : Buffer.allocUnsafe(size);
  prefixed.writeUInt32LE(Math.min(header.maxBlockBytes, block.length * MAX_EXPANSION), 0);
  block.copy(prefixed, PREFIX_BYTES);
  try {
    return native().uncompressSync(prefixed, window);
  } catch (error) {
    throw new CorruptRecords('an LZ4 block is corrupt', { cause: error });
  }
}

/** The last 64 KiB of a frame's decompressed data, once `part` has been added. */
function slide(window: Buffer | undefined, part: Buffer): Buffer {
  const tail = window === undefined || part.length >= WINDOW_BYTES ? part : Buffer.concat([window, part]);
  return tail.subarray(-WINDOW_BYTES);
}

function add(output: Output, part: Buffer): void {
  output.total += part.length;
  if (output.total > output.maxBytes) {
    throw new CorruptRecords(`the decompressed LZ4 data exceeds ${output.maxBytes} bytes`);
  }
  if (output.parts.push(part) > output.maxParts) throw new CorruptRecords('too many LZ4 blocks');
}

function checkedPosition(bytes: Buffer, at: number): number {
  if (at > bytes.length) throw new CorruptRecords('an LZ4 frame is incomplete');
  return at;
}

function uint32(bytes: Buffer, at: number): number {
  return bytes.readUInt32LE(checkedPosition(bytes, at + 4) - 4);
}

function byteAt(bytes: Buffer, at: number): number {
  return bytes[checkedPosition(bytes, at + 1) - 1]!;
}
