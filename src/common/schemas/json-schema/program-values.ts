/** Converts between program values and JSON. Both directions throw a ValueError instead of altering a value. */
import { types } from 'node:util';
import { clipText } from '../../base/text/clip-text.ts';
import { ExactNumber, isJsonObject, type JsonValue, setProperty, significantDigits } from '../exact-json.ts';
import { MAX_VALUE_DEPTH } from '../limits.ts';
import { hasOnlyGetters, ONLY_GETTERS, opaqueTypeOf } from '../opaque-objects.ts';
import { ValueError } from '../value-error.ts';
import { propertyStep } from './values.ts';

/** How to decode a number that neither a double nor a bigint can represent. */
export type LongNumbers = 'fail' | 'round' | 'string';

/** Libraries print a double with up to this many digits, and do not always round to the nearest. */
const DOUBLE_DIGITS = 17;
/** The limit of `toPrecision`. */
const MAX_PRECISION = 100;
/** Types whose content is not in their properties. */
const OPAQUE_TYPES = [
  types.isAnyArrayBuffer,
  types.isArrayBufferView,
  types.isBoxedPrimitive,
  types.isNativeError,
  types.isPromise,
  types.isRegExp,
];

export function fromProgram(value: unknown, depth = 0): JsonValue {
  if (typeof value === 'string' || typeof value === 'boolean' || typeof value === 'bigint') return value;
  if (value === null || value instanceof ExactNumber) return value;
  if (typeof value === 'number' && Number.isFinite(value)) return value;
  if (typeof value !== 'object') throw ValueError.expected('a value that JSON can hold', value);
  if (depth >= MAX_VALUE_DEPTH) throw new ValueError('the value is circular or nested too deeply');
  if (value instanceof Date && Number.isNaN(value.getTime())) throw new ValueError('the Date is invalid');
  if ('toJSON' in value && typeof value.toJSON === 'function') return fromProgram(value.toJSON(), depth + 1);
  const isPlain = Array.isArray(value) || Object.getPrototypeOf(value) === Object.prototype;
  if (!isPlain && hasOnlyGetters(value)) throw new ValueError(`JSON cannot hold ${ONLY_GETTERS}; convert it first`);
  if (!isPlain && (Symbol.iterator in value || opaqueTypeOf(value) || OPAQUE_TYPES.some((is) => is(value)))) {
    throw new ValueError(
      `JSON cannot hold this ${value.constructor.name}; convert it to an object, an array or a string`,
    );
  }
  return mapParts(value, (part) => fromProgram(part, depth + 1));
}

/** `isNumber` selects the integers beyond 2^53 that become numbers instead of bigints. */
export function forProgram(
  value: JsonValue,
  longNumbers: LongNumbers,
  isNumber?: (integer: bigint) => boolean,
): JsonValue {
  if (typeof value === 'bigint' && isNumber?.(value)) return Number(value);
  if (Array.isArray(value) || isJsonObject(value))
    return mapParts(value, (part) => forProgram(part as JsonValue, longNumbers, isNumber));
  if (!(value instanceof ExactNumber)) return value;
  if (longNumbers === 'string') return value.text;
  if (longNumbers === 'round' || isPrintedDouble(value.text)) return Number(value.text);
  throw new ValueError(`a number cannot hold ${clipText(value.text)}; set longNumbers to 'string' or 'round'`);
}

/** Whether the text is a double printed with extra digits, such as 0.10000000000000001, which is how C prints 0.1. */
function isPrintedDouble(text: string): boolean {
  const number = Number(text);
  const digits = significantDigits(text);
  if (!Number.isFinite(number) || number === 0 || digits.length > MAX_PRECISION) return false;
  if (digits.length === DOUBLE_DIGITS && (Math.abs(number) <= Number.MAX_SAFE_INTEGER || /e/i.test(text))) return true;
  return significantDigits(number.toPrecision(digits.length)) === digits;
}

/** Leaves out methods, and properties that are undefined. */
export function mapParts(value: object, convert: (part: unknown, step: string | number) => JsonValue): JsonValue {
  const at = (part: unknown, step: string | number): JsonValue => {
    try {
      return convert(part, step);
    } catch (error) {
      throw ValueError.within(typeof step === 'number' ? `[${step}]` : propertyStep(step), error);
    }
  };
  if (Array.isArray(value)) return Array.from(value, at);
  const object: Record<string, JsonValue> = {};
  for (const [name, part] of Object.entries(value)) {
    if (part !== undefined && typeof part !== 'function') setProperty(object, name, at(part, name));
  }
  return object;
}
