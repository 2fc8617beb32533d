/**
 * Snappy and LZ4 block codecs in pure JavaScript, for bundled applications and platforms without native builds. Both
 * formats alternate between literal bytes and copies of earlier output. The functions have the same signatures as the
 * native ones. Callers must check a block's declared size before decompressing it.
 */

const MIN_MATCH_BYTES = 4;
const MAX_DISTANCE = 0xffff;
const HASH_BITS = 13;
/** LZ4 requires that no match starts in the last 12 bytes of a block, and that the last 5 bytes are literal. */
const LAST_MATCH_MARGIN = 12;
const LAST_LITERAL_BYTES = 5;
const MAX_SNAPPY_COPY_BYTES = 64;
const LZ4_PREFIX_BYTES = 4;

export const portableSnappy = { compressSync: compressSnappyBlock, uncompressSync: decompressSnappyBlock };
export const portableLz4 = { compressSync: compressLz4Block, uncompressSync: decompressLz4Block };

/** Literal bytes in `[from, to)`, followed by a copy. The last sequence in a block has a length of 0. */
type OnSequence = (from: number, to: number, distance: number, length: number) => void;

/** Finds matches greedily, using a hash table that maps each four-byte sequence to its last position. */
export function findSequences(plain: Buffer, onSequence: OnSequence): void {
  const positions = new Int32Array(1 << HASH_BITS);
  const matchLimit = plain.length - LAST_LITERAL_BYTES;
  let literalAt = 0;
  for (let at = 1; at < plain.length - LAST_MATCH_MARGIN;) {
    const word = plain.readInt32LE(at);
    const slot = Math.imul(word, 0x9e3779b1) >>> (32 - HASH_BITS);
    const earlier = positions[slot]!;
    positions[slot] = at;
    if (at - earlier > MAX_DISTANCE || plain.readInt32LE(earlier) !== word) {
      // Skip ahead faster in incompressible data.
      at += 1 + ((at - literalAt) >>> 6);
      continue;
    }
    let length = MIN_MATCH_BYTES;
    while (at + length < matchLimit && plain[earlier + length] === plain[at + length]) length++;
    onSequence(literalAt, at, at - earlier, length);
    at += length;
    literalAt = at;
  }
  onSequence(literalAt, plain.length, 0, 0);
}

function newBlock(plain: Buffer): Buffer {
  return Buffer.allocUnsafe(32 + plain.length + (plain.length >>> 2));
}

function compressSnappyBlock(plain: Buffer): Buffer {
  const block = newBlock(plain);
  let end = 0;
  let size = plain.length;
  for (; size >= 0x80; size >>>= 7) block[end++] = (size & 0x7f) | 0x80;
  block[end++] = size;
  findSequences(plain, (from, to, distance, length) => {
    const stored = to - from - 1;
    if (stored >= 60) {
      const width = Math.ceil((32 - Math.clz32(stored)) / 8);
      block[end++] = (59 + width) << 2;
      end = block.writeUIntLE(stored, end, width);
    } else if (stored >= 0) block[end++] = stored << 2;
    end += plain.copy(block, end, from, to);
    for (let left = length; left > 0; left -= MAX_SNAPPY_COPY_BYTES) {
      block[end++] = ((Math.min(left, MAX_SNAPPY_COPY_BYTES) - 1) << 2) | 2;
      end = block.writeUInt16LE(distance, end);
    }
  });
  return block.subarray(0, end);
}

function decompressSnappyBlock(block: Buffer): Buffer {
  let at = 0;
  let size = 0;
  do size += (block.readUInt8(at) & 0x7f) * 2 ** (7 * at);
  while (block[at++]! >= 0x80);
  const output = new BlockOutput(size);
  while (at < block.length) {
    const tag = block[at++]!;
    const kind = tag & 3;
    const upper = tag >>> 2;
    if (kind === 0) {
      const width = Math.max(0, upper - 59);
      const length = 1 + (width === 0 ? upper : block.readUIntLE(at, width));
      at = output.literal(block, at + width, length);
    } else if (kind === 1) output.repeat(((upper >>> 3) << 8) | block.readUInt8(at++), (upper & 7) + 4);
    else {
      const width = kind === 2 ? 2 : 4;
      output.repeat(block.readUIntLE(at, width), upper + 1);
      at += width;
    }
  }
  if (output.end !== size) throw new RangeError('the block is shorter than its declared size');
  return output.bytes;
}

/** The result starts with the uncompressed size. */
function compressLz4Block(plain: Buffer): Buffer {
  const block = newBlock(plain);
  let end = block.writeUInt32LE(plain.length, 0);
  const writeLongLength = (length: number): void => {
    for (let left = length - 15; left >= 0; left -= 255) block[end++] = Math.min(left, 255);
  };
  findSequences(plain, (from, to, distance, length) => {
    const stored = Math.max(0, length - MIN_MATCH_BYTES);
    block[end++] = (Math.min(to - from, 15) << 4) | Math.min(stored, 15);
    writeLongLength(to - from);
    end += plain.copy(block, end, from, to);
    if (length === 0) return;
    end = block.writeUInt16LE(distance, end);
    writeLongLength(stored);
  });
  return block.subarray(0, end);
}

/**
 * The block starts with an upper bound on the uncompressed size. Its copies may reference `window`, the preceding data.
 */
function decompressLz4Block(block: Buffer, window: Buffer = Buffer.alloc(0)): Buffer {
  const output = new BlockOutput(window.length + block.readUInt32LE(0));
  output.literal(window, 0, window.length);
  let at = LZ4_PREFIX_BYTES;
  const readLength = (short: number): number => {
    let length = short;
    if (short < 15) return length;
    do length += block.readUInt8(at);
    while (block[at++] === 255);
    return length;
  };
  for (;;) {
    const token = block.readUInt8(at++);
    const literalBytes = readLength(token >>> 4);
    at = output.literal(block, at, literalBytes);
    if (at === block.length) return output.bytes.subarray(window.length, output.end);
    const distance = block.readUInt16LE(at);
    at += 2;
    output.repeat(distance, readLength(token & 15) + MIN_MATCH_BYTES);
  }
}

/** Decompressed data. Throws a RangeError if the block refers to bytes that do not exist, or exceeds the size. */
export class BlockOutput {
  readonly bytes: Buffer;
  end = 0;

  constructor(size: number) {
    this.bytes = Buffer.allocUnsafe(size);
  }

  /** Returns the position after the literal in the block. */
  literal(block: Buffer, at: number, length: number): number {
    if (at + length > block.length || this.end + length > this.bytes.length) throw new RangeError('invalid literal');
    this.end += block.copy(this.bytes, this.end, at, at + length);
    return at + length;
  }

  /** Copies byte by byte, because a copy may overlap its source. */
  repeat(distance: number, length: number): void {
    const { bytes, end } = this;
    if (distance === 0 || distance > end || end + length > bytes.length) throw new RangeError('invalid copy');
    for (let at = end; at < end + length; at++) bytes[at] = bytes[at - distance]!;
    this.end += length;
  }
}
