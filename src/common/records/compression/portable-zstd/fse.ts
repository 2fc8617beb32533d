/** Finite State Entropy tables, and the codes of zstd's sequences (RFC 8878, 3.1.1.3.2 and 4.1). */

/** Each state decodes to a symbol. The next state is its base plus a value read with the given number of bits. */
export interface FseTable {
  readonly log: number;
  readonly symbols: Uint8Array;
  readonly bits: Uint8Array;
  readonly bases: Uint16Array;
}

/**
 * One of a sequence's three fields. Its value is the base of its code plus a value read with the given number of bits.
 */
export interface SequenceField {
  readonly bases: readonly number[];
  readonly bits: readonly number[];
  readonly maxLog: number;
  readonly predefined: FseTable;
}

export const highestBit = (value: number): number => 31 - Math.clz32(value);

/** `counts` holds each symbol's number of states. -1 means a single state at the end of the table. */
export function buildFseTable(log: number, counts: readonly number[]): FseTable {
  const size = 1 << log;
  const symbols = new Uint8Array(size);
  let free = size;
  for (const [symbol, count] of counts.entries()) if (count === -1) symbols[--free] = symbol;
  const step = (size >>> 1) + (size >>> 3) + 3;
  let at = 0;
  for (const [symbol, count] of counts.entries()) {
    for (let left = count; left > 0; left--) {
      symbols[at] = symbol;
      do at = (at + step) & (size - 1);
      while (at >= free);
    }
  }
  const next = counts.map(Math.abs);
  const bits = new Uint8Array(size);
  const bases = new Uint16Array(size);
  for (let state = 0; state < size; state++) {
    const rank = next[symbols[state]!]!++;
    bits[state] = log - highestBit(rank);
    bases[state] = (rank << bits[state]!) - size;
  }
  return { log, symbols, bits, bases };
}

/** Reads the description of a table at the start of `bytes`. Throws a RangeError if it is invalid. */
export function readFseTable(bytes: Buffer, maxLog: number, maxSymbols: number): { table: FseTable; end: number } {
  let position = 0;
  const read = (count: number): number => {
    position += count;
    return bitsAt(bytes, position - count, count);
  };
  const log = read(4) + 5;
  if (log > maxLog) throw new RangeError('a table is too large');
  const counts: number[] = [];
  for (let left = 1 << log; left > 0;) {
    // The smallest values are one bit shorter.
    const width = highestBit(left + 1);
    const shortValues = (2 << width) - 2 - left;
    let value = read(width);
    if (value >= shortValues && read(1) === 1) value += (1 << width) - shortValues;
    counts.push(value - 1);
    left -= Math.abs(value - 1);
    for (let zeros = 3; value === 1 && zeros === 3 && counts.length <= maxSymbols;) {
      zeros = read(2);
      for (let each = 0; each < zeros; each++) counts.push(0);
    }
    if (counts.length > maxSymbols || position > 8 * bytes.length) throw new RangeError('a table is invalid');
  }
  return { table: buildFseTable(log, counts), end: (position + 7) >>> 3 };
}

/** Reads at most 24 bits at a bit position. Bits past the end read as zero. */
export function bitsAt(bytes: Buffer, position: number, count: number): number {
  const at = position >>> 3;
  let word = 0;
  if (at + 3 < bytes.length)
    word = bytes[at]! | (bytes[at + 1]! << 8) | (bytes[at + 2]! << 16) | (bytes[at + 3]! << 24);
  else for (let last = bytes.length - 1; last >= at; last--) word = (word << 8) | bytes[last]!;
  return (word >>> (position & 7)) & ((1 << count) - 1);
}

function field(first: number, bits: number[], maxLog: number, log: number, counts: number[]): SequenceField {
  const bases = [first];
  for (const count of bits) bases.push(bases.at(-1)! + 2 ** count);
  return { bases, bits, maxLog, predefined: buildFseTable(log, counts) };
}

const times = (count: number, value: number): number[] => Array(count).fill(value);
const range = (from: number, to: number): number[] => times(to - from + 1, from).map((value, index) => value + index);

let fields: readonly [SequenceField, SequenceField, SequenceField] | undefined;

/** Literal length, offset and match length, in the order in which their tables appear in a block. */
export function sequenceFields(): NonNullable<typeof fields> {
  fields ??= [
    field(
      0,
      times(16, 0).concat(1, 1, 1, 1, 2, 2, 3, 3, 4, range(6, 16)),
      9,
      6,
      [4, 3].concat(times(11, 2), 1, 1, 1, times(9, 2), 3, 2, times(5, 1), times(4, -1)),
    ),
    field(1, range(0, 31), 8, 5, times(6, 1).concat(2, 2, 2, times(15, 1), times(5, -1))),
    field(
      3,
      times(32, 0).concat(1, 1, 1, 1, 2, 2, 3, 3, 4, 4, 5, range(7, 16)),
      9,
      6,
      [1, 4, 3].concat(times(6, 2), times(37, 1), times(7, -1)),
    ),
  ];
  return fields;
}
