/**
 * The codec of `json()` and of job results. It rejects what `JSON.stringify` and `JSON.parse` would change silently, and keeps the
 * digits of large integers. Both directions leave ordinary values to the built-in functions after a quick scan.
 */
import { clipText } from '../../common/base/text/clip-text.ts';
import { parseExactJson } from '../../common/schemas/exact-json.ts';
import { hasOnlyGetters, ONLY_GETTERS } from '../../common/schemas/opaque-objects.ts';
import { decodeUtf8 } from './decode-utf8.ts';

/** Converting digits to a bigint takes superlinear time. */
const MAX_INTEGER_DIGITS = 1000;
/** Every integer with fewer digits is a safe integer. */
const MIN_UNSAFE_DIGITS = 16;
/** From this magnitude on, JavaScript prints a number with an exponent. */
const FIRST_WITH_EXPONENT = 1e21;
/** The scan leaves deeper values to `stringifyChecked`, where `JSON.stringify` finds cycles. */
const MAX_SCAN_DEPTH = 32;
/** Types that lose their content even if they have enumerable properties. */
const LOSSY_TYPES: ReadonlySet<string> = new Set(['Map', 'Set', 'Error', 'Promise']);
/** Types that `JSON.stringify` writes completely, although they may have no properties. */
const KEPT_TYPES: ReadonlySet<string> = new Set(['Object', 'Array', 'String', 'Number', 'Boolean']);
/** Databases print an integer in a decimal column with this suffix. */
const ZERO_FRACTION = /\.0+$/;
const INTEGER_END = /(?:\.0+)?(?:[,\]}\s]|$)/y;

type Members = Readonly<Record<string, unknown>>;

/** Throws a TypeError with the path of a part that JSON cannot hold. Like `JSON.stringify`, returns undefined for a function. */
export function stringifyJson(value: unknown): string {
  const scan = { isOrdinary: true };
  const converted = convert(value, '', 0, scan);
  return scan.isOrdinary ? JSON.stringify(converted) : stringifyChecked(converted);
}

interface Scan {
  /** Whether `JSON.stringify` certainly loses nothing. The scan ends at the first doubt. */
  isOrdinary: boolean;
}

/** Scans a value, and replaces its parts that have a custom `toJSON` with the results, so that no such method is called twice. */
function convert(value: unknown, name: string | number, depth: number, scan: Scan): unknown {
  if (typeof value !== 'object' || value === null) {
    if (typeof value === 'number' ? !Number.isFinite(value) : typeof value === 'bigint') scan.isOrdinary = false;
    return value;
  }
  const { toJSON } = value as Members;
  if (toJSON === Buffer.prototype.toJSON) return value;
  if (toJSON === Date.prototype.toJSON) scan.isOrdinary &&= Number.isFinite(Number(value));
  else if (depth > MAX_SCAN_DEPTH) scan.isOrdinary = false;
  else if (typeof toJSON === 'function') {
    const result = toJSON.call(value, String(name));
    const isInvalidDate = result === null && invalidDateOf(value) !== undefined;
    if (!isInvalidDate && result?.toJSON === undefined) return convert(result, name, depth + 1, scan);
    scan.isOrdinary = false;
    // `JSON.stringify` does not call the `toJSON` of a result.
    if (!isInvalidDate) return { toJSON: () => result };
  } else if (toJSON !== undefined) scan.isOrdinary = false;
  else if (Array.isArray(value)) return convertArray(value, depth + 1, scan);
  else if (value.constructor === Object || (typeOf(value) === 'Object' && !hasOnlyGetters(value)))
    return convertMembers(value as Members, depth + 1, scan);
  else scan.isOrdinary = false;
  return value;
}

function convertArray(array: readonly unknown[], depth: number, scan: Scan): unknown {
  let copy: unknown[] | undefined;
  for (let index = 0; index < array.length && scan.isOrdinary; index++) {
    const part = array[index];
    const converted = convert(part, index, depth, scan);
    if (typeof part !== 'object' || converted === part) continue;
    copy ??= [...array];
    copy[index] = converted;
  }
  return copy ?? array;
}

function convertMembers(members: Members, depth: number, scan: Scan): unknown {
  let copy: Record<string, unknown> | undefined;
  for (const name in members) {
    if (!scan.isOrdinary) break;
    // biome-ignore lint/suspicious/noPrototypeBuiltins: V8 optimizes this form away inside for-in, but not Object.hasOwn.
    if (!Object.prototype.hasOwnProperty.call(members, name)) continue;
    const part = members[name];
    if (typeof part === 'string') continue;
    const converted = convert(part, name, depth, scan);
    if (typeof part !== 'object' || converted === part) continue;
    copy ??= { ...members };
    copy[name] = converted;
  }
  return copy ?? members;
}

function stringifyChecked(root: unknown): string {
  const paths = new Map<unknown, string>();
  return JSON.stringify(root, function (this: Members, name: string, value: unknown) {
    // `toJSON` has already turned an invalid date into null.
    const loss = value === null ? invalidDateOf(this[name]) : lossOf(value);
    if (loss !== undefined)
      throw new TypeError(`${pathOf(paths.get(this), name)}: JSON cannot hold ${loss}; convert it first`);
    if (typeof value === 'object') paths.set(value, pathOf(paths.get(this), name));
    return typeof value === 'bigint' ? JSON.rawJSON(String(value)) : value;
  });
}

function pathOf(parent: string | undefined, name: string): string {
  return parent === undefined ? '$' : `${parent}.${clipText(name)}`;
}

function invalidDateOf(given: unknown): string | undefined {
  const isDate = typeof given === 'object' && given !== null && typeOf(given) === 'Date';
  return isDate && Number.isNaN(Number(given)) ? 'an invalid Date' : undefined;
}

/** Describes a value that would not be read back. Does not look at its parts. */
function lossOf(value: unknown): string | undefined {
  if (typeof value === 'number') return Number.isFinite(value) ? undefined : String(value);
  if (typeof value === 'bigint')
    return isTooLong(String(value)) ? `a bigint of more than ${MAX_INTEGER_DIGITS} digits` : undefined;
  if (typeof value !== 'object' || value === null) return undefined;
  const type = typeOf(value);
  if (type === 'Number') return lossOf(Number(value));
  if (type === 'Object' && hasOnlyGetters(value)) return ONLY_GETTERS;
  if (KEPT_TYPES.has(type) || ArrayBuffer.isView(value)) return undefined;
  // Other built-in types, such as RegExp and Blob, would be written as {}.
  return LOSSY_TYPES.has(type) || Object.keys(value).length === 0 ? `this ${type}` : undefined;
}

/** Unlike `instanceof`, the tag also identifies objects from another realm, as under Jest. */
function typeOf(value: object): string {
  if (value instanceof Error) return 'Error';
  const tag = Object.prototype.toString.call(value);
  return tag === '[object Object]' ? 'Object' : tag.slice('[object '.length, -1);
}

/** Parses the bytes from `start` to `end`. Throws if they are not JSON in UTF-8. */
export function parseJsonBytes(bytes: Buffer, start: number, end: number): unknown {
  const text = decodeUtf8(bytes, start, end);
  if (text === undefined) throw new TypeError('it is not valid UTF-8');
  return parseJsonText(text);
}

/** An integer, even one that ends in `.00`, is a bigint if a number would not print the same digits. */
export function parseJsonText(text: string): unknown {
  return mayHaveBigint(text) ? parseExactJson(text, { number: numberOrBigint }) : JSON.parse(text);
}

/**
 * Parses the text with a number in place of each bigint, or returns undefined if it has none. The numbers print without an exponent,
 * as do all that a consumer can receive for a bigint.
 */
export function parseWithoutBigints(text: string): unknown {
  if (!mayHaveBigint(text)) return undefined;
  const number = (literal: string): number => {
    const rounded = Number(literal);
    const hasExponent = Math.abs(rounded) >= FIRST_WITH_EXPONENT && isBigint(literal.replace(ZERO_FRACTION, ''));
    return hasExponent ? Math.sign(rounded) * Number.MAX_SAFE_INTEGER : rounded;
  };
  return parseExactJson(text, { number });
}

function numberOrBigint(literal: string): number | bigint {
  const digits = literal.replace(ZERO_FRACTION, '');
  if (!isBigint(digits)) return Number(literal);
  if (isTooLong(digits)) throw new RangeError(`it has an integer of more than ${MAX_INTEGER_DIGITS} digits`);
  return BigInt(digits);
}

function isBigint(literal: string): boolean {
  const number = Number(literal);
  return !Number.isSafeInteger(number) && /^-?\d+$/.test(literal) && String(number) !== literal;
}

function isTooLong(integer: string): boolean {
  return integer.length - (integer.startsWith('-') ? 1 : 0) > MAX_INTEGER_DIGITS;
}

/**
 * A run of 16 digits includes one of every 16th character, so the scan skips the others. It can mistake the inside of a string for
 * an integer, which only costs time.
 */
function mayHaveBigint(text: string): boolean {
  for (let at = MIN_UNSAFE_DIGITS - 1; at < text.length; at += MIN_UNSAFE_DIGITS) {
    if (!isDigit(text.charCodeAt(at))) continue;
    let start = at;
    while (start > 0 && isDigit(text.charCodeAt(start - 1))) start--;
    while (at < text.length && isDigit(text.charCodeAt(at))) at++;
    if (at - start < MIN_UNSAFE_DIGITS) continue;
    // Fractions and IDs in strings are common, and need no exact parser.
    const isLiteral = /^[-:,[\s]?$/.test(text.charAt(start - 1)) && endsInteger(text, at);
    if (isLiteral && isBigint(text.slice(start, at))) return true;
  }
  return false;
}

function endsInteger(text: string, at: number): boolean {
  INTEGER_END.lastIndex = at;
  return INTEGER_END.test(text);
}

function isDigit(code: number): boolean {
  return code >= 0x30 && code <= 0x39;
}
