/** A zstd (RFC 8878) decompressor in pure JavaScript. It skips the frame checksum, because a batch has its own. */
import { BlockOutput } from '../portable-blocks.ts';
import { readZstdFrame } from '../zstd-frames.ts';
import { BackwardBits } from './backward-bits.ts';
import { type FseTable, readFseTable, sequenceFields } from './fse.ts';
import { LiteralReader } from './literals.ts';

const RAW_BLOCK = 0;
const RLE_BLOCK = 1;
const PREDEFINED_TABLE = 0;
const SINGLE_SYMBOL = 1;
const DESCRIBED_TABLE = 2;

/** Allocates the maximum size that the headers allow, so callers check that first. Throws a RangeError for invalid data. */
export function decompressFrame(frame: Buffer): Buffer {
  const { blocksAt, contentBytes, maxBytes } = readZstdFrame(frame, 0);
  const output = new BlockOutput(Math.min(maxBytes, contentBytes ?? maxBytes));
  const decoder = new BlockDecoder(output);
  for (let at = blocksAt, header = 0; (header & 1) === 0;) {
    header = frame.readUIntLE(at, 3);
    at += 3;
    const size = header >>> 3;
    const kind = (header >>> 1) & 3;
    if (kind === RAW_BLOCK) output.literal(frame, at, size);
    else if (kind === RLE_BLOCK) output.literal(Buffer.alloc(size, frame[at]), 0, size);
    else decoder.decode(frame.subarray(at, at + size));
    at += kind === RLE_BLOCK ? 1 : size;
  }
  if (output.end !== (contentBytes ?? output.end)) throw new RangeError('the frame is shorter than its declared size');
  const plain = output.bytes.subarray(0, output.end);
  // A small result must not keep a large buffer alive.
  return 2 * plain.length < output.bytes.length ? Buffer.from(plain) : plain;
}

/** Decodes the compressed blocks of one frame, which share tables and recent offsets. */
class BlockDecoder {
  readonly #output: BlockOutput;
  readonly #literals = new LiteralReader();
  readonly #tables: FseTable[] = [];
  readonly #recentOffsets = [1, 4, 8];

  constructor(output: BlockOutput) {
    this.#output = output;
  }

  decode(block: Buffer): void {
    const { literals, end } = this.#literals.read(block);
    let at = end;
    let count = block.readUInt8(at++);
    if (count === 255) count = 0x7f00 + block.readUInt8(at++) + (block.readUInt8(at++) << 8);
    else if (count >= 128) count = ((count - 128) << 8) + block.readUInt8(at++);
    const used = count === 0 ? 0 : this.#runSequences(block.subarray(this.#readTables(block, at)), count, literals);
    this.#output.literal(literals, used, literals.length - used);
  }

  /** Returns the position after the tables. */
  #readTables(block: Buffer, from: number): number {
    const modes = block.readUInt8(from);
    let at = from + 1;
    for (const [index, field] of sequenceFields().entries()) {
      const mode = (modes >>> (6 - 2 * index)) & 3;
      if (mode === PREDEFINED_TABLE) this.#tables[index] = field.predefined;
      else if (mode === SINGLE_SYMBOL) {
        const symbols = Uint8Array.of(block.readUInt8(at++));
        if (symbols[0]! >= field.bits.length) throw new RangeError('a sequence code is out of range');
        this.#tables[index] = { log: 0, symbols, bits: new Uint8Array(1), bases: new Uint16Array(1) };
      } else if (mode === DESCRIBED_TABLE) {
        const { table, end } = readFseTable(block.subarray(at), field.maxLog, field.bits.length);
        this.#tables[index] = table;
        at += end;
      } else if (this.#tables[index] === undefined) throw new RangeError('there is no table to repeat');
    }
    return at;
  }

  /** Returns the number of literals that the sequences have used. */
  #runSequences(stream: Buffer, count: number, literals: Buffer): number {
    const [literalField, offsetField, matchField] = sequenceFields();
    const [literalTable, offsetTable, matchTable] = this.#tables as [FseTable, FseTable, FseTable];
    const bits = new BackwardBits(stream);
    let literalState = bits.read(literalTable.log);
    let offsetState = bits.read(offsetTable.log);
    let matchState = bits.read(matchTable.log);
    let used = 0;
    for (let left = count; left > 0; left--) {
      const offsetCode = offsetTable.symbols[offsetState]!;
      const matchCode = matchTable.symbols[matchState]!;
      const literalCode = literalTable.symbols[literalState]!;
      const offset = offsetField.bases[offsetCode]! + bits.read(offsetCode);
      const matchBytes = matchField.bases[matchCode]! + bits.read(matchField.bits[matchCode]!);
      const literalBytes = literalField.bases[literalCode]! + bits.read(literalField.bits[literalCode]!);
      used = this.#output.literal(literals, used, literalBytes);
      this.#output.repeat(this.#distanceOf(offset, literalBytes), matchBytes);
      if (left === 1) break;
      literalState = literalTable.bases[literalState]! + bits.read(literalTable.bits[literalState]!);
      matchState = matchTable.bases[matchState]! + bits.read(matchTable.bits[matchState]!);
      offsetState = offsetTable.bases[offsetState]! + bits.read(offsetTable.bits[offsetState]!);
    }
    bits.requireEnd();
    return used;
  }

  /** Offset values 1 to 3 are repeat codes for recent distances. Their meaning shifts when there are no literals. */
  #distanceOf(offset: number, literalBytes: number): number {
    const recent = this.#recentOffsets;
    const index = offset > 3 ? 3 : offset - (literalBytes === 0 ? 0 : 1);
    const distance = offset > 3 ? offset - 3 : index === 3 ? recent[0]! - 1 : recent[index]!;
    if (index > 1) recent[2] = recent[1]!;
    if (index > 0) recent[1] = recent[0]!;
    recent[0] = distance;
    return distance;
  }
}
