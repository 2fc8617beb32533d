/** Decimals, dates, times and UUIDs. As the specification demands, an unknown or invalid logical type is ignored. */

import { ExactNumber } from '../exact-json.ts';
import { formatGuid, parseGuid } from '../framing.ts';
import { ValueError } from '../value-error.ts';
import type { AvroType } from './types.ts';

/** Whom a value is for: programs, or people who read JSON. */
export type ValueStyle = 'program' | 'json';

export interface LogicalType {
  /** What programs get. Without it, they get the underlying type. */
  readonly programType?: 'string' | 'Date';
  readonly jsonType: 'string' | 'number';
  read(wire: unknown, style: ValueStyle): unknown;
  /** Returns a value of the underlying type. What it does not recognize, it returns unchanged. */
  write(value: unknown): unknown;
}

const known = new WeakMap<AvroType, LogicalType | undefined>();

export function logicalTypeOf(type: AvroType): LogicalType | undefined {
  if (type.kind === 'union' || type.properties.size === 0) return undefined;
  if (!known.has(type)) known.set(type, findLogicalType(type));
  return known.get(type);
}

const FRACTION_DIGITS: Readonly<Record<string, number>> = { millis: 3, micros: 6, nanos: 9 };
const UUID_BYTES = 16;
/** Converting between digits and bytes takes more than linear time. */
const MAX_DECIMAL_DIGITS = 1000;
const MAX_DECIMAL_BYTES = 512;

function findLogicalType(type: Exclude<AvroType, { kind: 'union' }>): LogicalType | undefined {
  const name = type.properties.get('logicalType');
  if (typeof name !== 'string') return undefined;
  const size = type.kind === 'fixed' ? type.size : undefined;
  if (name === 'decimal' && (type.kind === 'bytes' || (size !== undefined && size <= MAX_DECIMAL_BYTES))) {
    const [precision, scale] = ['precision', 'scale'].map((key) => {
      const value = type.properties.get(key);
      return value === undefined ? 0 : value instanceof ExactNumber && /^\d+$/.test(value.text) ? Number(value) : -1;
    }) as [number, number];
    const isValid = precision > 0 && precision <= MAX_DECIMAL_DIGITS && scale >= 0 && scale <= precision;
    return isValid ? decimal(precision, scale, size) : undefined;
  }
  if (name === 'uuid' && size === UUID_BYTES) return UUID;
  if (name === 'date' && type.kind === 'int') return DATE;
  if (name === 'time-millis' && type.kind === 'int') return timeOfDay(3);
  if (name === 'time-micros' && type.kind === 'long') return timeOfDay(6);
  const [, local, unit] = /^(local-)?timestamp-(millis|micros|nanos)$/.exec(name) ?? [];
  return unit !== undefined && type.kind === 'long'
    ? timestamp(FRACTION_DIGITS[unit]!, local !== undefined)
    : undefined;
}

function decimal(precision: number, scale: number, size: number | undefined): LogicalType {
  return {
    programType: 'string',
    jsonType: 'number',
    read(wire, style) {
      const bytes = wire as Buffer;
      if (bytes.length > MAX_DECIMAL_BYTES) throw new ValueError(`a decimal has more than ${MAX_DECIMAL_BYTES} bytes`);
      const unscaled = BigInt.asIntN(bytes.length * 8, BigInt(`0x0${bytes.toString('hex')}`));
      const digits = (unscaled < 0n ? -unscaled : unscaled).toString().padStart(scale + 1, '0');
      const text =
        (unscaled < 0n ? '-' : '') + (scale === 0 ? digits : `${digits.slice(0, -scale)}.${digits.slice(-scale)}`);
      return style === 'json' ? new ExactNumber(text) : text;
    },
    write(value) {
      if (value instanceof Uint8Array) return value;
      const unscaled = unscaledDigits(value, precision, scale);
      const bits = (unscaled < 0n ? ~unscaled : unscaled).toString(2).length + 1;
      const length = size ?? Math.ceil(bits / 8);
      if (bits > length * 8) throw ValueError.expected(`a decimal that fits into ${length} bytes`, value);
      const hex = BigInt.asUintN(length * 8, unscaled).toString(16);
      return Buffer.from(hex.padStart(length * 2, '0'), 'hex');
    },
  };
}

/** Never rounds. */
function unscaledDigits(value: unknown, precision: number, scale: number): bigint {
  const isNumeric = value instanceof ExactNumber || ['string', 'number', 'bigint'].includes(typeof value);
  const text = isNumeric ? String(value) : '';
  const match = text.length <= 2 * MAX_DECIMAL_DIGITS && /^(-?)(\d+)(?:\.(\d+))?(?:e([+-]?\d{1,3}))?$/i.exec(text);
  if (!match) throw ValueError.expected('a decimal number', value);
  const [, sign, whole, fraction = '', exponent = '0'] = match;
  const shift = scale - fraction.length + Number(exponent);
  const digits = BigInt(whole + fraction);
  const factor = 10n ** BigInt(Math.abs(shift));
  if (shift < 0 && digits % factor !== 0n) throw ValueError.expected(`at most ${scale} digits after the point`, value);
  const unscaled = shift < 0 ? digits / factor : digits * factor;
  if (unscaled.toString().length > precision) {
    throw ValueError.expected(`at most ${precision - scale} digits before the point`, value);
  }
  return sign === '-' ? -unscaled : unscaled;
}

const UUID: LogicalType = {
  programType: 'string',
  jsonType: 'string',
  read: (wire) => formatGuid(wire as Buffer),
  write(value) {
    const bytes = typeof value === 'string' ? parseGuid(value) : value;
    if (bytes === undefined) throw ValueError.expected('a UUID', value);
    return bytes;
  },
};

const DAY_MS = 86_400_000;
const MAX_DATE_MS = 8.64e15;
/** What lies outside the calendar or the day is shown as its number in a string, so that a type has one JSON type. */
const COUNT = /^-?\d{1,19}$/;
const ISO_TIME = /^((?:\d{4}|[+-]\d{6})-\d\d-\d\d)(?:[T ](\d\d:\d\d)(:\d\d)?(?:\.(\d{1,9}))?(Z|[+-]\d\d:\d\d)?)?$/;

const DATE: LogicalType = {
  programType: 'string',
  jsonType: 'string',
  read(wire) {
    const ms = (wire as number) * DAY_MS;
    return Math.abs(ms) > MAX_DATE_MS ? String(wire) : new Date(ms).toISOString().split('T')[0];
  },
  write(value) {
    if (value instanceof Date) return Math.floor(value.getTime() / DAY_MS);
    if (typeof value !== 'string') return value;
    if (COUNT.test(value)) return BigInt(value);
    const ms = parseTime(`${value}T00:00`, 3);
    if (ms === undefined) throw ValueError.expected('a date such as "2025-12-31"', value);
    return ms / BigInt(DAY_MS);
  },
};

function timeOfDay(digits: number): LogicalType {
  const unitsPerDay = 86_400 * 10 ** digits;
  return {
    jsonType: 'string',
    read(wire, style) {
      if (style === 'program') return wire;
      const units = BigInt(wire as number | bigint);
      return units < 0 || units >= unitsPerDay ? String(units) : formatTime(units, digits)!.split('T')[1];
    },
    write(value) {
      if (typeof value !== 'string') return value;
      const units = COUNT.test(value) ? BigInt(value) : parseTime(`1970-01-01T${value}Z`, digits);
      if (units === undefined) throw ValueError.expected('a time such as "23:59:00.000"', value);
      return units;
    },
  };
}

/** Programs get a Date only where it loses nothing: for milliseconds since the epoch. */
function timestamp(digits: number, isLocal: boolean): LogicalType {
  const isDate = digits === 3 && !isLocal;
  const zone = isLocal ? '' : 'Z';
  return {
    ...(isDate ? { programType: 'Date' } : {}),
    jsonType: 'string',
    read(wire, style) {
      if (style === 'program') return isDate && Math.abs(Number(wire)) <= MAX_DATE_MS ? new Date(Number(wire)) : wire;
      const text = formatTime(wire as bigint, digits);
      return text === undefined ? String(wire) : text + zone;
    },
    write(value) {
      if (value instanceof Date && !Number.isNaN(value.getTime())) {
        return BigInt(value.getTime()) * 10n ** BigInt(digits - 3);
      }
      if (typeof value !== 'string') return value;
      const units = COUNT.test(value) ? BigInt(value) : parseTime(value, digits);
      if (units !== undefined) return units;
      throw ValueError.expected(`a time such as "2025-12-31T23:59:00.${'0'.repeat(digits)}${zone}"`, value);
    },
  };
}

/** ISO 8601 without a zone, or undefined outside the range of Date. */
function formatTime(units: bigint, digits: number): string | undefined {
  const perSecond = 10n ** BigInt(digits);
  const fraction = ((units % perSecond) + perSecond) % perSecond;
  const ms = Number((units - fraction) / perSecond) * 1000;
  if (Math.abs(ms) > MAX_DATE_MS) return undefined;
  return `${new Date(ms).toISOString().slice(0, -'.000Z'.length)}.${fraction.toString().padStart(digits, '0')}`;
}

/** A time without a zone is in UTC. Returns undefined if it is invalid or has more digits than the type. */
function parseTime(text: string, digits: number): bigint | undefined {
  const [, date, minute = '00:00', second = ':00', fraction = '', zone = 'Z'] = ISO_TIME.exec(text) ?? [];
  const ms = Date.parse(`${date}T${minute}${second}${zone}`);
  if (date === undefined || Number.isNaN(ms) || /[1-9]/.test(fraction.slice(digits))) return undefined;
  // Date.parse turns February 30 into a day of March.
  if (new Date(`${date}T00:00Z`).getUTCDate() !== Number(date.slice(-2))) return undefined;
  return BigInt(ms / 1000) * 10n ** BigInt(digits) + BigInt(fraction.slice(0, digits).padEnd(digits, '0'));
}
