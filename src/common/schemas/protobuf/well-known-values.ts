/** Well-known types with a special representation, as in Protobuf's JSON mapping. */

import { isInstant } from '../../base/instant.ts';
import { ExactNumber, isJsonObject } from '../exact-json.ts';
import { ValueError } from '../value-error.ts';
import { defaultJsonName, type Message } from './model.ts';
import { WRAPPED_TYPES } from './well-known.ts';

export type ValueStyle = 'program' | 'json';

/** The fields of a message by their JSON names. */
export type Plain = Record<string, unknown>;

export interface ShortForm {
  /** Programs get an object with the fields instead, because no built-in type has nanosecond precision. */
  readonly isJsonOnly?: boolean;
  /** Takes the fields in their program form. Returns undefined if they have no short form. */
  shorten(fields: Plain, style: ValueStyle): unknown;
  /** Returns the value itself if it is not a short form. */
  expand(value: unknown): unknown;
}

export function shortFormOf(type: Message): ShortForm | undefined {
  return type.file.isWellKnown ? SHORT_FORMS.get(type.fullName) : undefined;
}

/** True for a plain object, as opposed to an array, bytes or a Date. */
export function isPlain(value: unknown): value is Plain {
  if (typeof value === 'object' && value?.constructor === Object) return true;
  return isJsonObject(value) && Object.prototype.toString.call(value) === '[object Object]';
}

const NANOS_PER_SECOND = 1e9;
/** The years 1 to 9999. */
const TIMESTAMP_SECONDS = { min: -62_135_596_800n, max: 253_402_300_799n };
const MAX_DURATION_SECONDS = 315_576_000_000n;
const RFC_3339 = /^(\d{4}-\d\d-\d\d)[T ](\d\d:\d\d:\d\d)(?:\.(\d{1,9}))?(Z|[+-]\d\d:\d\d)$/i;

/** None, 3, 6 or 9 digits. */
function fractionText(nanos: number): string {
  return nanos === 0
    ? ''
    : `.${String(nanos)
        .padStart(9, '0')
        .replace(/(000)+$/, '')}`;
}

const TIMESTAMP: ShortForm = {
  isJsonOnly: true,
  shorten(fields) {
    const { seconds, nanos } = fields as { seconds: bigint; nanos: number };
    const { min, max } = TIMESTAMP_SECONDS;
    if (seconds < min || seconds > max || nanos < 0 || nanos >= NANOS_PER_SECOND) return undefined;
    return `${new Date(Number(seconds) * 1000).toISOString().slice(0, -5)}${fractionText(nanos)}Z`;
  },
  expand(value) {
    if (isPlain(value)) return value;
    const text = value instanceof Date || isInstant(value) ? value.toJSON() : value;
    const [, day, time, fraction = '', zone] = (typeof text === 'string' && RFC_3339.exec(text)) || [];
    const ms = Date.parse(`${day}T${time}${zone?.toUpperCase()}`);
    // Date.parse rolls February 30 over into March.
    if (day === undefined || Number.isNaN(ms) || !new Date(day).toISOString().startsWith(day)) {
      throw ValueError.expected('a time such as "2025-12-31T23:59:59Z"', value);
    }
    return { seconds: ms / 1000, nanos: Number(fraction.padEnd(9, '0')) };
  },
};

const DURATION: ShortForm = {
  isJsonOnly: true,
  shorten(fields) {
    const { seconds, nanos } = fields as { seconds: bigint; nanos: number };
    const whole = seconds < 0n ? -seconds : seconds;
    if (whole > MAX_DURATION_SECONDS || Math.abs(nanos) >= NANOS_PER_SECOND || Number(seconds) * nanos < 0)
      return undefined;
    return `${seconds < 0n || nanos < 0 ? '-' : ''}${whole}${fractionText(Math.abs(nanos))}s`;
  },
  expand(value) {
    if (isPlain(value)) return value;
    const match = typeof value === 'string' && /^(-?)(\d{1,12})(?:\.(\d{1,9}))?s$/.exec(value);
    if (!match) throw ValueError.expected('a duration such as "1.5s"', value);
    const [, sign, seconds, fraction = ''] = match;
    return { seconds: `${sign}${seconds}`, nanos: `${sign}${fraction.padEnd(9, '0')}` };
  },
};

const FIELD_MASK: ShortForm = {
  isJsonOnly: true,
  shorten(fields) {
    const paths = fields['paths'] as string[];
    const isReversible = paths.every((path) => path !== '' && !/[A-Z,]|_(?![a-z])/.test(path));
    return isReversible ? paths.map(defaultJsonName).join(',') : undefined;
  },
  expand(value) {
    if (typeof value !== 'string') return value;
    return { paths: value === '' ? [] : value.replace(/[A-Z]/g, (letter) => `_${letter.toLowerCase()}`).split(',') };
  },
};

/** Conversion between digits and bytes takes superlinear time. */
const MAX_DECIMAL_BYTES = 512;
const MAX_DECIMAL_DIGITS = 1300;

/** Confluent's decimal: the unscaled value in two's complement, and the number of digits after the point. */
const DECIMAL: ShortForm = {
  shorten(fields, style) {
    const { value: bytes, scale } = fields as { value: Buffer; scale: number };
    if (bytes.length > MAX_DECIMAL_BYTES) throw new ValueError(`a decimal has more than ${MAX_DECIMAL_BYTES} bytes`);
    const unscaled = BigInt.asIntN(bytes.length * 8, BigInt(`0x0${bytes.toString('hex')}`));
    let digits = String(unscaled < 0n ? -unscaled : unscaled);
    if (scale < 0 || scale > digits.length + 20) digits += `e${-scale}`;
    else if (scale > 0) digits = `${digits.slice(0, -scale) || '0'}.${digits.slice(-scale).padStart(scale, '0')}`;
    const text = unscaled < 0n ? `-${digits}` : digits;
    return style === 'json' ? new ExactNumber(text) : text;
  },
  expand(value) {
    if (isPlain(value)) return value;
    const text = isNumber(value) || typeof value === 'string' ? String(value) : '';
    const match = text.length <= MAX_DECIMAL_DIGITS && /^(-?\d+)(?:\.(\d+))?(?:e([+-]?\d{1,10}))?$/i.exec(text);
    if (!match) throw ValueError.expected('a decimal number', value);
    const [, whole, fraction = '', exponent = '0'] = match;
    const unscaled = BigInt(whole + fraction);
    const length = Math.ceil(((unscaled < 0n ? ~unscaled : unscaled).toString(2).length + 1) / 8);
    if (length > MAX_DECIMAL_BYTES) throw new ValueError(`a decimal has more than ${MAX_DECIMAL_BYTES} bytes`);
    return {
      value: Buffer.from(
        BigInt.asUintN(length * 8, unscaled)
          .toString(16)
          .padStart(length * 2, '0'),
        'hex',
      ),
      precision: String(unscaled).replace('-', '').length,
      scale: fraction.length - Number(exponent),
    };
  },
};

export function isNumber(value: unknown): value is number | bigint | ExactNumber {
  return typeof value === 'number' || typeof value === 'bigint' || value instanceof ExactNumber;
}

const SHORT_FORMS = new Map([
  ['google.protobuf.Timestamp', TIMESTAMP],
  ['google.protobuf.Duration', DURATION],
  ['google.protobuf.FieldMask', FIELD_MASK],
  ['confluent.type.Decimal', DECIMAL],
]);

const TRANSPARENT_TYPES = new Set(
  [...WRAPPED_TYPES.map((name) => `${name}Value`), 'Struct', 'ListValue', 'Value'].map(
    (name) => `google.protobuf.${name}`,
  ),
);

/** True for a message whose value is that of its only field, or of the one that is set. */
export function isTransparent(type: Message): boolean {
  return type.file.isWellKnown === true && TRANSPARENT_TYPES.has(type.fullName);
}

export function isWellKnown(type: Message | undefined, name: 'Any' | 'Value'): boolean {
  return type?.file.isWellKnown === true && type.name === name && type.file.package === 'google.protobuf';
}

/** In an Any, such a message goes in the `value` property. Other messages have their fields next to `@type`. */
export function hasSpecialJson(type: Message): boolean {
  return isTransparent(type) || shortFormOf(type) !== undefined || isWellKnown(type, 'Any');
}

export const NULL_VALUE = 'google.protobuf.NullValue';
