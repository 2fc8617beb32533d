/**
 * Snappy in two formats: raw blocks, which librdkafka and most other clients send, and the framing of the Java library,
 * which Kafka's clients and brokers use. Data is compressed in the Java framing.
 */
import { CorruptRecords } from '../corrupt-records.ts';
import { joinOutput } from './free-output.ts';
import { nativeLibrary } from './native-library.ts';
import { portableSnappy } from './portable-blocks.ts';
import { isXerial, joinXerial, splitXerial } from './xerial.ts';

interface SnappyBlocks {
  compressSync(plain: Buffer, options: typeof COPIED): Buffer;
  uncompressSync(block: Buffer, options: typeof COPIED): Buffer;
}

const native = nativeLibrary<SnappyBlocks>('snappy', () => portableSnappy);

/** Uncompressed bytes per block of the Java framing: the default of the Java library. */
const XERIAL_BLOCK_BYTES = 32 * 1024;
/** The most compact element of the format represents 64 bytes with three bytes. */
const MAX_EXPANSION = 22;
/** Copying the output costs less than wrapping the memory of the native library in a buffer. */
const COPIED = { copyOutputData: true } as const;

export function compressSnappy(bytes: Buffer): Buffer {
  const blocks: Buffer[] = [];
  for (let at = 0; at < bytes.length; at += XERIAL_BLOCK_BYTES) {
    blocks.push(native().compressSync(bytes.subarray(at, at + XERIAL_BLOCK_BYTES), COPIED));
  }
  return joinXerial(blocks);
}

/** Decompresses both formats. Throws CorruptRecords if the result exceeds `maxBytes`. */
export function decompressSnappy(bytes: Buffer, maxBytes: number, maxParts: number): Buffer {
  if (!isXerial(bytes)) return decompressRaw(bytes, maxBytes);
  const plain: Buffer[] = [];
  let left = maxBytes;
  for (const block of splitXerial(bytes)) {
    if (plain.length >= maxParts) throw new CorruptRecords('too many snappy blocks');
    const part = decompressRaw(block, left);
    left -= part.length;
    plain.push(part);
  }
  return joinOutput(plain, bytes);
}

/** Checks the declared size before decompression: it must be within the limit and possible for this number of bytes. */
function decompressRaw(block: Buffer, maxBytes: number): Buffer {
  const declaredBytes = readDeclaredBytes(block);
  if (declaredBytes > maxBytes) throw new CorruptRecords(`the decompressed snappy data exceeds ${maxBytes} bytes`);
  if (declaredBytes > block.length * MAX_EXPANSION) throw new CorruptRecords('a snappy block has an impossible size');
  try {
    return native().uncompressSync(block, COPIED);
  } catch (error) {
    throw new CorruptRecords('a snappy block is corrupt', { cause: error });
  }
}

/** Reads the varint at the start of a raw block. */
function readDeclaredBytes(block: Buffer): number {
  let value = 0;
  for (let at = 0; at < 5 && at < block.length; at++) {
    const byte = block[at]!;
    value += (byte & 0x7f) * 2 ** (7 * at);
    if (byte < 0x80) return value;
  }
  throw new CorruptRecords('a snappy block has no size');
}
