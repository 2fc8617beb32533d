/**
 * Validates scalars and converts them to wire values: a value of the underlying type, or the index of an enum symbol.
 */

import { isBytes } from '../../base/bytes/is-bytes.ts';
import { clipText } from '../../base/text/clip-text.ts';
import { Decimal } from '../decimal.ts';
import { ExactNumber } from '../exact-json.ts';
import { ValueError } from '../value-error.ts';
import { logicalTypeOf } from './logical-types.ts';
import type { Output } from './output.ts';
import type { Write } from './record-code.ts';
import type { AvroType, ValueStyle } from './types.ts';

export function scalarWriter(type: AvroType, style: ValueStyle): Write {
  const logical = logicalTypeOf(type);
  const write = underlyingWriter(type, style);
  return logical === undefined ? write : (output, value, depth) => write(output, logical.write(value), depth);
}

/** The most common values take a fast path. */
function underlyingWriter(type: AvroType, style: ValueStyle): Write {
  const write = (output: Output, value: unknown) => putScalar(output, type.kind, underlyingOf(type, value, style));
  switch (type.kind) {
    case 'string':
      return (output, value) => (typeof value === 'string' ? output.string(value) : write(output, value));
    case 'boolean':
      return (output, value) => (typeof value === 'boolean' ? output.boolean(value) : write(output, value));
    case 'double':
      return (output, value) => (typeof value === 'number' ? output.double(value) : write(output, value));
    case 'int':
      return (output, value) => (isInt(value) ? output.int(value) : write(output, value));
    case 'long':
      return (output, value) => (isInt(value) ? output.int(value) : output.long(integerOf(value, 64)));
    default:
      return write;
  }
}

/** Throws a ValueError if the value does not match the type. */
export function wireValueOf(type: AvroType, value: unknown, style: ValueStyle): unknown {
  return underlyingOf(type, logicalTypeOf(type)?.write(value) ?? value, style);
}

export function putScalar(output: Output, kind: AvroType['kind'], wire: unknown): void {
  if (kind === 'int' || kind === 'enum') output.int(wire as number);
  else if (kind === 'long') output.long(wire as bigint);
  else if (kind === 'float') output.float(wire as number);
  else if (kind === 'double') output.double(wire as number);
  else if (kind === 'boolean') output.boolean(wire as boolean);
  else if (kind === 'string') output.string(wire as string);
  else if (kind === 'bytes') output.bytes(wire as Uint8Array);
  else if (kind === 'fixed') output.fixed(wire as Uint8Array);
}

/**
 * How well a type preserves a value: exactly, in another form, rounded to a double, rounded to a float, or not at all.
 */
export const Fit = { exact: 0, converted: 1, double: 2, float: 3, none: 4 } as const;

export function fitOf(type: AvroType, value: unknown, style: ValueStyle): number {
  const { kind } = type;
  // These cases are common in unions, and throwing an error costs microseconds.
  if (typeof value === 'number' && (kind === 'int' ? !isInt(value) : kind === 'long' && value % 1 !== 0))
    return Fit.none;
  let wire: unknown;
  try {
    wire = wireValueOf(type, value, style);
  } catch {
    return Fit.none;
  }
  if (kind === 'float' || kind === 'double') {
    const isSame = typeof value === 'bigint' ? BigInt(wire as number) === value : Object.is(wire, value);
    // A `float` branch must not take an integer that a `double` branch would reject.
    if (typeof value === 'bigint' && kind === 'float' && BigInt(Number(value)) !== value) return Fit.none;
    return isSame ? Fit.exact : Fit[kind];
  }
  return keepsForm(type, value, wire) ? Fit.exact : Fit.converted;
}

function keepsForm(type: AvroType, value: unknown, wire: unknown): boolean {
  const logical = logicalTypeOf(type);
  if (typeof value === 'string') {
    return logical === undefined ? !isBytes(wire) : String(logical.read(wire, 'json')) === value;
  }
  if (logical?.programType === undefined) return !Object.is(value, -0);
  return logical.jsonType === 'number' && !isBytes(value);
}

function underlyingOf(type: AvroType, value: unknown, style: ValueStyle): unknown {
  switch (type.kind) {
    case 'null':
      if (value === null || value === undefined) return null;
      throw ValueError.expected('null', value);
    case 'int':
      return isInt(value) ? value : Number(integerOf(value, 32));
    case 'long':
      return integerOf(value, 64);
    case 'float':
    case 'double':
      return floatOf(value, type.kind, style);
    case 'enum': {
      const ordinal = type.ordinals.get(value as string);
      if (ordinal === undefined) throw ValueError.expected(`one of ${clipText(type.symbols.join(', '))}`, value);
      return ordinal;
    }
    case 'bytes':
    case 'fixed': {
      const bytes = bytesOf(value, style);
      if (type.kind === 'fixed' && bytes.length !== type.size) throw ValueError.expected(`${type.size} bytes`, bytes);
      return bytes;
    }
    default:
      if (typeof value !== type.kind) throw ValueError.expected(`a ${type.kind}`, value);
      return value;
  }
}

function bytesOf(value: unknown, style: ValueStyle): Uint8Array {
  if (isBytes(value)) return value;
  if (style === 'program') throw ValueError.expected('a Buffer', value);
  if (typeof value === 'string') {
    const bytes = Buffer.from(value, 'base64');
    if (bytes.toString('base64') === value) return bytes;
  }
  throw ValueError.expected('bytes in base64', value);
}

function isInt(value: unknown): value is number {
  return typeof value === 'number' && (value | 0) === value;
}

function integerOf(value: unknown, bits: 32 | 64): bigint {
  if (bits === 64 && typeof value === 'bigint' && BigInt.asIntN(64, value) === value) return value;
  if (typeof value === 'number' && Number.isInteger(value) && !Number.isSafeInteger(value) && bits === 64) {
    throw ValueError.expected('a bigint, because a number beyond 2^53 may have lost digits', value);
  }
  const isDigits = value instanceof ExactNumber && /^-?\d{1,19}$/.test(value.text);
  const integer = isDigits || Number.isInteger(value) ? BigInt(isDigits ? value.text : (value as number)) : value;
  if (typeof integer === 'bigint' && BigInt.asIntN(bits, integer) === integer) return integer;
  throw ValueError.expected(`an integer of ${bits} bits`, value);
}

/** Rounds to the nearest value, except that an integer in a `double` must keep its digits, because it may be an ID. */
function floatOf(value: unknown, kind: 'float' | 'double', style: ValueStyle): number {
  if (value === 'NaN' || value === 'Infinity' || value === '-Infinity') return Number(value);
  if (typeof value === 'number' && !Number.isFinite(value)) return value;
  const isNumeric = typeof value === 'number' || typeof value === 'bigint' || value instanceof ExactNumber;
  if (!isNumeric) throw ValueError.expected('a number', value);
  const number = kind === 'float' ? Math.fround(Number(value)) : Number(value);
  if (!Number.isFinite(number)) throw ValueError.expected(`a number in the range of a ${kind}`, value);
  if (kind === 'float' || typeof value !== 'bigint' || BigInt(number) === value) return number;
  // Accept the shortest decimal representation of a number, such as 1e23, which is what JSON writes.
  if (style === 'json' && Decimal.of(number).toBigInt() === value) return number;
  throw ValueError.expected('an integer that a double holds exactly', value);
}
