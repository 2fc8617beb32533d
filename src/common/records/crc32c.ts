/**
 * CRC-32C (Castagnoli, RFC 3720), the checksum of record batches. ISA-L processes 20 GB/s and @node-rs/crc32 5 GB/s,
 * but a call costs as much as a table lookup of a few hundred bytes. So short ranges are computed in JavaScript.
 */
import { nativeLibrary } from './compression/native-library.ts';
import { type Checksum, openIsal } from './isal.ts';

/** Reversed Castagnoli polynomial. */
const POLYNOMIAL = 0x82f63b78;
/** Both ways cost about the same for this length; shorter ranges use the tables. */
const MIN_NATIVE_BYTES = 384;
/** Loading ISA-L takes 2 ms, and koffi 12 ms, which a start or a short command would not win back. */
const BYTES_BEFORE_ISAL = 4 * 2 ** 20;

/** The package is optional. Without it, the tables compute all checksums. */
const nativePackage = nativeLibrary<{ crc32c?: Checksum }>('@node-rs/crc32', () => ({}));
let isal: Checksum | undefined;
let bytesUntilIsal = BYTES_BEFORE_ISAL;

/** False if the package for native checksums is missing. A broker then uses several times the CPU for large batches. */
export function hasNativeCrc32c(): boolean {
  return nativePackage().crc32c !== undefined;
}

const TABLES = buildTables();
const [T0, T1, T2, T3, T4, T5, T6, T7] = TABLES as [
  Int32Array,
  Int32Array,
  Int32Array,
  Int32Array,
  Int32Array,
  Int32Array,
  Int32Array,
  Int32Array,
];

/** Unsigned checksum of the bytes in `[from, to)`. */
export function crc32c(bytes: Buffer, from: number, to: number): number {
  const length = to - from;
  if (length < MIN_NATIVE_BYTES) return tableCrc32c(bytes, from, to);
  if (bytesUntilIsal > length) bytesUntilIsal -= length;
  else loadIsal();
  const native = isal ?? nativePackage().crc32c;
  if (native === undefined) return tableCrc32c(bytes, from, to);
  return native(from === 0 && to === bytes.length ? bytes : bytes.subarray(from, to));
}

/** Tries only once. Returns whether ISA-L computes the checksums from now on. */
export function loadIsal(): boolean {
  if (bytesUntilIsal > 0) isal = openIsal((sample) => tableCrc32c(sample, 0, sample.length));
  bytesUntilIsal = 0;
  return isal !== undefined;
}

/**
 * If the checksums of two beginnings of equal length differ by `difference` (XOR), returns by what they differ after the same
 * `length` further bytes. That is a multiplication with x^(8 * length), as in zlib's crc32_combine.
 */
export function carryCrcDifference(difference: number, length: number): number {
  let result = difference;
  for (let rest = length, bit = 0; rest > 0; rest >>>= 1, bit++) {
    BYTE_POWERS[bit] ??= multiply(BYTE_POWERS[bit - 1]!, BYTE_POWERS[bit - 1]!);
    if (rest & 1) result = multiply(BYTE_POWERS[bit]!, result);
  }
  return result;
}

/** x^(8 * 2^index). The highest bit stands for x^0. */
const BYTE_POWERS = [1 << 23];

function multiply(left: number, right: number): number {
  let product = 0;
  for (let bits = left | 0, term = right | 0; bits !== 0; bits <<= 1) {
    product ^= term & (bits >> 31);
    term = (term >>> 1) ^ (POLYNOMIAL & -(term & 1));
  }
  return product;
}

/** Slicing-by-8 (Kounavis and Berry, 2005): eight independent table lookups for eight bytes. */
export function tableCrc32c(bytes: Buffer, from: number, to: number): number {
  let crc = -1;
  let at = from;
  for (const lastWhole = to - 8; at <= lastWhole; at += 8) {
    crc ^= bytes[at]! | (bytes[at + 1]! << 8) | (bytes[at + 2]! << 16) | (bytes[at + 3]! << 24);
    crc =
      T7[crc & 0xff]! ^
      T6[(crc >>> 8) & 0xff]! ^
      T5[(crc >>> 16) & 0xff]! ^
      T4[crc >>> 24]! ^
      T3[bytes[at + 4]!]! ^
      T2[bytes[at + 5]!]! ^
      T1[bytes[at + 6]!]! ^
      T0[bytes[at + 7]!]!;
  }
  for (; at < to; at++) crc = (crc >>> 8) ^ T0[(crc ^ bytes[at]!) & 0xff]!;
  return ~crc >>> 0;
}

function buildTables(): Int32Array[] {
  const tables = Array.from({ length: 8 }, () => new Int32Array(256));
  const first = tables[0]!;
  for (let byte = 0; byte < 256; byte++) {
    let crc = byte;
    for (let bit = 0; bit < 8; bit++) crc = (crc & 1) === 0 ? crc >>> 1 : (crc >>> 1) ^ POLYNOMIAL;
    first[byte] = crc;
  }
  for (let slice = 1; slice < 8; slice++) {
    const table = tables[slice]!;
    const previous = tables[slice - 1]!;
    for (let byte = 0; byte < 256; byte++) table[byte] = (previous[byte]! >>> 8) ^ first[previous[byte]! & 0xff]!;
  }
  return tables;
}
