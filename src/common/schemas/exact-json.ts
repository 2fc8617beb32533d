/**
 * Lossless JSON. A reviver of `JSON.parse` could keep the digits of a number, but not the order of integer keys, and Avro's
 * comments and the depth limit need a parser too.
 */

import { MAX_VALUE_DEPTH } from './limits.ts';

/** Integers beyond 2^53 are bigints. Other numbers that a double would change are `ExactNumber`s. */
export type JsonValue = null | boolean | number | bigint | string | ExactNumber | JsonValue[] | JsonObject;
export interface JsonObject {
  [key: string]: JsonValue;
}

/** A JSON number kept as text, such as `19.90`. */
export class ExactNumber {
  readonly text: string;

  constructor(text: string) {
    this.text = text;
  }

  /** The nearest double. */
  valueOf(): number {
    return Number(this.text);
  }

  toString(): string {
    return this.text;
  }

  /** `JSON.stringify` can keep the digits only in a string. */
  toJSON(): string {
    return this.text;
  }
}

export function isJsonObject(value: unknown): value is JsonObject {
  return typeof value === 'object' && value !== null && !Array.isArray(value) && !(value instanceof ExactNumber);
}

/** Sets an own property, even if its name is `__proto__`. */
export function setProperty<T>(object: Record<string, T>, key: string, value: T): void {
  if (key !== '__proto__') object[key] = value;
  else Object.defineProperty(object, key, { value, enumerable: true, writable: true, configurable: true });
}

/** The members of an object that are needed. Any other value, such as an array, is always selected as a whole. */
export type Selection = 'all' | readonly SelectedMember[];

/** Not an entry of a Map, because hashing each name in a text costs more than comparing it with a few others. */
interface SelectedMember {
  readonly name: string;
  readonly selection: Selection;
}

/** Selects what either of the two does. */
export function mergeSelections(a: Selection | undefined, b: Selection): Selection {
  if (a === undefined) return b;
  if (a === 'all' || b === 'all') return 'all';
  return [
    ...a.filter(({ name }) => selectionOf(b, name) === undefined),
    ...b.map(({ name, selection }) => ({ name, selection: mergeSelections(selectionOf(a, name), selection) })),
  ];
}

function selectionOf(members: readonly SelectedMember[], name: string): Selection | undefined {
  for (const member of members) if (member.name === name) return member.selection;
  return undefined;
}

export interface JsonParseOptions {
  /** Other members are left out of the result, but must still be valid. Default: all. */
  readonly select?: Selection;
  readonly maxDepth?: number;
  /** Converts the text of each number to a value. */
  readonly number?: (text: string) => JsonValue;
  /** Allows JavaScript comments, as Avro's parser does. */
  readonly comments?: boolean;
  /**
   * Called with the keys of each object in source order. JavaScript objects enumerate integer keys such as "1" first.
   */
  readonly onKeys?: (object: JsonObject, keys: string[]) => void;
}

/** Throws a SyntaxError that names the line and column. */
export function parseExactJson(text: string, options: JsonParseOptions = {}): JsonValue {
  return new JsonParser(text, options).document();
}

/** Like `JSON.stringify`, but prints bigints and `ExactNumber`s as numbers, and keeps the sign of -0. */
export function stringifyExactJson(value: unknown, indent = 0): string {
  if (isOrdinary(value, 0)) return JSON.stringify(value, undefined, indent) ?? 'null';
  return stringify(value, ' '.repeat(indent), indent > 0 ? '\n' : '', 0) ?? 'null';
}

/** Whether `JSON.stringify`, which is several times faster, certainly prints the same. */
function isOrdinary(value: unknown, depth: number): boolean {
  if (typeof value !== 'object' || value === null) return typeof value !== 'bigint' && !Object.is(value, -0);
  if (depth > MAX_VALUE_DEPTH || 'toJSON' in value) return false;
  if (Array.isArray(value)) return value.every((item) => isOrdinary(item, depth + 1));
  if (value.constructor !== Object) return false;
  for (const key in value) if (!isOrdinary((value as JsonObject)[key], depth + 1)) return false;
  return true;
}

function stringify(value: unknown, step: string, newline: string, depth: number): string | undefined {
  if (typeof value === 'bigint' || value instanceof ExactNumber) return value.toString();
  if (typeof value !== 'object' || value === null) return Object.is(value, -0) ? '-0' : JSON.stringify(value);
  if (depth > 2 * MAX_VALUE_DEPTH) throw new TypeError('The value is circular or nested too deeply');
  const { toJSON } = value as { toJSON?: unknown };
  if (typeof toJSON === 'function') return stringify(toJSON.call(value), step, newline, depth + 1);
  const inner = newline + step;
  const parts: string[] = [];
  const isArray = Array.isArray(value);
  if (isArray) {
    for (const item of value) parts.push(stringify(item, step, inner, depth + 1) ?? 'null');
  } else {
    for (const [key, item] of Object.entries(value)) {
      const text = stringify(item, step, inner, depth + 1);
      if (text !== undefined) parts.push(`${JSON.stringify(key)}:${step === '' ? '' : ' '}${text}`);
    }
  }
  const content = parts.length === 0 ? '' : inner + parts.join(`,${inner}`) + newline;
  return isArray ? `[${content}]` : `{${content}}`;
}

/** Converting digits to a bigint takes superlinear time. */
const MAX_BIGINT_DIGITS = 1000;
/** A double preserves every decimal number with up to this many digits. */
const SAFE_DIGITS = 15;

/** Converts the text of a JSON number, to a plain number if that is lossless. */
export function exactNumberOf(text: string): number | bigint | ExactNumber {
  const number = Number(text);
  if (/^-?\d+$/.test(text)) {
    if (Number.isSafeInteger(number)) return number;
    return text.length <= MAX_BIGINT_DIGITS ? BigInt(text) : new ExactNumber(text);
  }
  if (text.length <= SAFE_DIGITS && !/e/i.test(text)) return number;
  const isKept = Number.isFinite(number) && significantDigits(String(number)) === significantDigits(text);
  return isKept ? number : new ExactNumber(text);
}

export function significantDigits(text: string): string {
  const digits = text.replace(/e.*|[-.]/gi, '');
  let start = 0;
  let end = digits.length;
  while (digits[start] === '0') start++;
  while (end > start && digits[end - 1] === '0') end--;
  return digits.slice(start, end);
}

const MANTISSA = /-?(?:0|[1-9]\d*)(?:\.\d+)?/y;
const EXPONENT = /[eE][+-]?\d+/y;
// biome-ignore lint/suspicious/noControlCharactersInRegex: JSON forbids them in strings.
const PLAIN_CHARACTERS = /[^"\\\x00-\x1f]*/y;
/** A regular expression scans faster than a loop, but takes longer to start. */
const SHORT_STRING_LENGTH = 20;
const QUOTE = 0x22;
const BACKSLASH = 0x5c;
const SLASH = 0x2f;
const SPACE = 0x20;
const TAB = 0x09;
const LINE_FEED = 0x0a;
const CARRIAGE_RETURN = 0x0d;
const COMMA = 0x2c;
const COLON = 0x3a;
const OPEN_BRACKET = 0x5b;
const CLOSE_BRACKET = 0x5d;
const OPEN_BRACE = 0x7b;
const CLOSE_BRACE = 0x7d;
const UPPER_E = 0x45;
const LOWER_E = 0x65;
const LOWER_F = 0x66;
const LOWER_N = 0x6e;
const LOWER_T = 0x74;
const END = -1;

/** A method without a selection only validates its part of the text, and its result has no meaning. */
class JsonParser {
  readonly #text: string;
  readonly #options: JsonParseOptions;
  #position = 0;

  constructor(text: string, options: JsonParseOptions) {
    this.#text = text;
    this.#options = options;
  }

  document(): JsonValue {
    const value = this.#value(0, this.#options.select ?? 'all');
    if (this.#peek() !== END) throw this.#expected('the end');
    return value;
  }

  #value(depth: number, selection: Selection | undefined): JsonValue {
    const first = this.#peek();
    if (first === QUOTE) return this.#string(selection);
    if (first === OPEN_BRACE || first === OPEN_BRACKET) {
      const { maxDepth = 2 * MAX_VALUE_DEPTH } = this.#options;
      if (depth >= maxDepth) throw this.#error(`More than ${maxDepth} levels of nesting`);
      this.#position++;
      return first === OPEN_BRACE ? this.#object(depth + 1, selection) : this.#array(depth + 1, selection && 'all');
    }
    if (first === LOWER_T) return this.#word('true', true);
    if (first === LOWER_F) return this.#word('false', false);
    if (first === LOWER_N) return this.#word('null', null);
    return this.#number(selection);
  }

  #number(selection: Selection | undefined): JsonValue {
    const start = this.#position;
    if (!this.#match(MANTISSA)) throw this.#expected('a value');
    const next = this.#text.charCodeAt(this.#position);
    const hasExponent = (next === LOWER_E || next === UPPER_E) && this.#match(EXPONENT);
    // The conversion may reject an exponent, and the validity of a text must not depend on the selection.
    if (selection === undefined && !hasExponent) return null;
    return (this.#options.number ?? exactNumberOf)(this.#text.slice(start, this.#position));
  }

  #match(pattern: RegExp): boolean {
    pattern.lastIndex = this.#position;
    if (!pattern.test(this.#text)) return false;
    this.#position = pattern.lastIndex;
    return true;
  }

  #word(word: string, value: JsonValue): JsonValue {
    if (!this.#text.startsWith(word, this.#position)) throw this.#expected('a value');
    this.#position += word.length;
    return value;
  }

  #object(depth: number, selection: Selection | undefined): JsonObject {
    const object: JsonObject = {};
    if (this.#skip(CLOSE_BRACE)) return object;
    const keys: string[] | undefined = this.#options.onKeys && [];
    do {
      if (this.#peek() !== QUOTE) throw this.#expected('a name in double quotes');
      const key = this.#string(selection);
      if (!this.#skip(COLON)) throw this.#expected("':'");
      const ofMember = typeof selection === 'object' ? selectionOf(selection, key) : selection;
      const value = this.#value(depth, ofMember);
      if (ofMember === undefined) continue;
      if (keys !== undefined && !Object.hasOwn(object, key)) keys.push(key);
      setProperty(object, key, value);
    } while (this.#skip(COMMA));
    if (!this.#skip(CLOSE_BRACE)) throw this.#expected("',' or '}'");
    if (keys !== undefined) this.#options.onKeys?.(object, keys);
    return object;
  }

  #array(depth: number, selection: 'all' | undefined): JsonValue[] {
    const array: JsonValue[] = [];
    if (this.#skip(CLOSE_BRACKET)) return array;
    do {
      const item = this.#value(depth, selection);
      if (selection !== undefined) array.push(item);
    } while (this.#skip(COMMA));
    if (!this.#skip(CLOSE_BRACKET)) throw this.#expected("',' or ']'");
    return array;
  }

  #string(selection: Selection | undefined): string {
    const text = this.#text;
    const start = this.#position;
    let isPlain = true;
    for (let end = start + 1; end < text.length; end++) {
      if (end === start + SHORT_STRING_LENGTH) {
        PLAIN_CHARACTERS.lastIndex = end;
        PLAIN_CHARACTERS.test(text);
        end = PLAIN_CHARACTERS.lastIndex;
      }
      const code = text.charCodeAt(end);
      if (code === QUOTE) {
        let value = '';
        if (!isPlain) value = this.#unescape(text.slice(start, end + 1));
        else if (selection !== undefined) value = text.slice(start + 1, end);
        this.#position = end + 1;
        return value;
      }
      if (code === BACKSLASH) end++;
      if (code === BACKSLASH || code < SPACE) isPlain = false;
    }
    throw this.#error('Unterminated string');
  }

  #unescape(literal: string): string {
    try {
      return JSON.parse(literal);
    } catch {
      throw this.#error('Control character or invalid escape in a string');
    }
  }

  #skip(code: number): boolean {
    if (this.#peek() !== code) return false;
    this.#position++;
    return true;
  }

  /** Skips whitespace and comments, and returns the code of the next character. */
  #peek(): number {
    const text = this.#text;
    while (this.#position < text.length) {
      const next = text.charCodeAt(this.#position);
      if (next === SPACE || next === LINE_FEED || next === TAB || next === CARRIAGE_RETURN) this.#position++;
      else if (next !== SLASH || !this.#options.comments || !this.#skipComment()) return next;
    }
    return END;
  }

  #skipComment(): boolean {
    const kind = this.#text[this.#position + 1];
    if (kind !== '/' && kind !== '*') return false;
    const closing = kind === '/' ? '\n' : '*/';
    const end = this.#text.indexOf(closing, this.#position + 2);
    if (end === -1 && kind === '*') throw this.#error('Unterminated comment');
    this.#position = end === -1 ? this.#text.length : end + closing.length;
    return true;
  }

  #expected(what: string): SyntaxError {
    const found = this.#text[this.#position];
    return this.#error(`Expected ${what} but found ${found === undefined ? 'the end' : JSON.stringify(found)}`);
  }

  #error(problem: string): SyntaxError {
    const lines = this.#text.slice(0, this.#position).split('\n');
    return new SyntaxError(`${problem} at line ${lines.length}, column ${lines.at(-1)!.length + 1}`);
  }
}
