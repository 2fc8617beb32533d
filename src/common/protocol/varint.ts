/**
 * Variable-length integers with seven bits per byte, least significant first. The highest bit of a byte is set if more
 * bytes follow. Signed integers are zigzag-encoded. Varints have 32 bits in at most 5 bytes, varlongs 64 bits in at
 * most 10 bytes.
 */
import { type Int64, wrapInt64 } from '../base/bytes/int64.ts';
import { MalformedMessage } from './message-errors.ts';

/** A read position. Reading advances it, and reading at or beyond `end` is malformed. */
export interface Cursor {
  readonly bytes: Uint8Array;
  at: number;
  readonly end: number;
}

const MAX_VARINT_BYTES = 5;
const MAX_VARLONG_BYTES = 10;

/** Reads an unsigned 32-bit integer. */
export function readUnsignedVarint(cursor: Cursor): number {
  const { bytes, at } = cursor;
  if (at < cursor.end) {
    const first = bytes[at]!;
    if (first < 0x80) {
      cursor.at = at + 1;
      return first;
    }
  }
  return readLongerVarint(cursor);
}

function readLongerVarint(cursor: Cursor): number {
  const { bytes } = cursor;
  let at = cursor.at;
  let value = 0;
  for (let shift = 0; shift < 7 * MAX_VARINT_BYTES; shift += 7) {
    if (at >= cursor.end) throw new MalformedMessage(`incomplete varint at byte ${at}`);
    const byte = bytes[at++]!;
    if (byte < 0x80) {
      if (shift === 28 && byte > 0x0f) break;
      cursor.at = at;
      return (value | (byte << shift)) >>> 0;
    }
    value |= (byte & 0x7f) << shift;
  }
  throw new MalformedMessage(`varint longer than 32 bits before byte ${at}`);
}

/** Reads a zigzag-encoded signed 32-bit integer. */
export function readVarint(cursor: Cursor): number {
  const raw = readUnsignedVarint(cursor);
  return (raw >>> 1) ^ -(raw & 1);
}

/** Reads a zigzag-encoded signed 64-bit integer. */
export function readVarlong(cursor: Cursor): Int64 {
  const { bytes, at: from } = cursor;
  let at = from;
  let low = 0;
  let high = 0;
  for (let index = 0; index < MAX_VARLONG_BYTES; index++) {
    if (at >= cursor.end) throw new MalformedMessage(`incomplete varlong at byte ${at}`);
    const byte = bytes[at++]!;
    // The first four bytes (28 bits) fit into a 32-bit integer. The others are added as doubles.
    if (index < 4) low |= (byte & 0x7f) << (7 * index);
    else high += (byte & 0x7f) * 2 ** (7 * (index - 4));
    if (byte >= 0x80) continue;
    cursor.at = at;
    const half = high * 2 ** 27 + (low >>> 1);
    const value = (low & 1) === 0 ? half : -half - 1;
    return Number.isSafeInteger(value) ? value : readWideVarlong(bytes, from, at);
  }
  throw new MalformedMessage(`varlong longer than ${MAX_VARLONG_BYTES} bytes before byte ${at}`);
}

function readWideVarlong(bytes: Uint8Array, from: number, to: number): Int64 {
  let raw = 0n;
  for (let at = to - 1; at >= from; at--) raw = (raw << 7n) | BigInt(bytes[at]! & 0x7f);
  if (raw >> 64n !== 0n) throw new MalformedMessage(`varlong longer than 64 bits before byte ${to}`);
  return wrapInt64((raw >> 1n) ^ -(raw & 1n));
}

/** Writes an unsigned 32-bit integer and returns the position after it. */
export function writeUnsignedVarint(bytes: Uint8Array, value: number, at: number): number {
  let rest = value;
  let position = at;
  while (rest > 0x7f) {
    bytes[position++] = (rest & 0x7f) | 0x80;
    rest >>>= 7;
  }
  bytes[position++] = rest;
  return position;
}

/** Writes a zigzag-encoded signed 32-bit integer and returns the position after it. */
export function writeVarint(bytes: Uint8Array, value: number, at: number): number {
  return writeUnsignedVarint(bytes, zigzag(value), at);
}

/** Writes a zigzag-encoded signed 64-bit integer and returns the position after it. */
export function writeVarlong(bytes: Uint8Array, value: Int64, at: number): number {
  if (typeof value === 'bigint') return writeWideVarlong(bytes, value, at);
  if (isInt32(value)) return writeVarint(bytes, value, at);
  // Start with the sign and the low 27 bits of the magnitude, so that every step is exact in a double.
  const magnitude = value < 0 ? -value - 1 : value;
  let low = ((magnitude % 2 ** 27) << 1) | (value < 0 ? 1 : 0);
  let high = Math.floor(magnitude / 2 ** 27);
  let position = at;
  for (let index = 0; index < 4; index++) {
    bytes[position++] = (low & 0x7f) | 0x80;
    low >>>= 7;
  }
  while (high > 0x7f) {
    bytes[position++] = (high % 0x80) | 0x80;
    high = Math.floor(high / 0x80);
  }
  bytes[position++] = high;
  return position;
}

function writeWideVarlong(bytes: Uint8Array, value: bigint, at: number): number {
  let rest = wideZigzag(value);
  let position = at;
  for (; rest > 0x7fn; rest >>= 7n) bytes[position++] = Number(rest & 0x7fn) | 0x80;
  bytes[position++] = Number(rest);
  return position;
}

export function sizeOfUnsignedVarint(value: number): number {
  if (value < 0x80) return 1;
  if (value < 0x4000) return 2;
  if (value < 0x20_0000) return 3;
  return value < 0x1000_0000 ? 4 : 5;
}

export function sizeOfVarint(value: number): number {
  return sizeOfUnsignedVarint(zigzag(value));
}

export function sizeOfVarlong(value: Int64): number {
  if (typeof value === 'bigint') return Math.ceil(wideZigzag(value).toString(2).length / 7);
  if (isInt32(value)) return sizeOfVarint(value);
  let high = Math.floor((value < 0 ? -value - 1 : value) / 2 ** 27);
  let size = 5;
  while (high > 0x7f) {
    high = Math.floor(high / 0x80);
    size++;
  }
  return size;
}

function zigzag(value: number): number {
  return ((value << 1) ^ (value >> 31)) >>> 0;
}

function wideZigzag(value: bigint): bigint {
  return (value << 1n) ^ (value >> 63n);
}

function isInt32(value: number): boolean {
  return (value | 0) === value;
}
