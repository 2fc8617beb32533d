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

export interface JsonParseOptions {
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
  return stringify(value, ' '.repeat(indent), indent > 0 ? '\n' : '', 0) ?? 'null';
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

const NUMBER = /-?(?:0|[1-9]\d*)(?:\.\d+)?(?:[eE][+-]?\d+)?/y;
const WORDS = [
  ['true', true],
  ['false', false],
  ['null', null],
] as const;
const QUOTE = 0x22;
const BACKSLASH = 0x5c;
const SPACE = 0x20;

class JsonParser {
  readonly #text: string;
  readonly #options: JsonParseOptions;
  #position = 0;

  constructor(text: string, options: JsonParseOptions) {
    this.#text = text;
    this.#options = options;
  }

  document(): JsonValue {
    const value = this.#value(0);
    if (this.#peek() !== undefined) throw this.#expected('the end');
    return value;
  }

  #value(depth: number): JsonValue {
    const first = this.#peek();
    if (first === '"') return this.#string();
    if (first === '{' || first === '[') {
      const { maxDepth = 2 * MAX_VALUE_DEPTH } = this.#options;
      if (depth >= maxDepth) throw this.#error(`More than ${maxDepth} levels of nesting`);
      this.#position++;
      return first === '{' ? this.#object(depth + 1) : this.#array(depth + 1);
    }
    NUMBER.lastIndex = this.#position;
    const number = NUMBER.exec(this.#text)?.[0];
    if (number !== undefined) {
      this.#position += number.length;
      return (this.#options.number ?? exactNumberOf)(number);
    }
    for (const [word, value] of WORDS) {
      if (!this.#text.startsWith(word, this.#position)) continue;
      this.#position += word.length;
      return value;
    }
    throw this.#expected('a value');
  }

  #object(depth: number): JsonObject {
    const object: JsonObject = {};
    if (this.#skip('}')) return object;
    const keys: string[] | undefined = this.#options.onKeys && [];
    do {
      if (this.#peek() !== '"') throw this.#expected('a name in double quotes');
      const key = this.#string();
      if (!this.#skip(':')) throw this.#expected("':'");
      if (keys !== undefined && !Object.hasOwn(object, key)) keys.push(key);
      setProperty(object, key, this.#value(depth));
    } while (this.#skip(','));
    if (!this.#skip('}')) throw this.#expected("',' or '}'");
    if (keys !== undefined) this.#options.onKeys?.(object, keys);
    return object;
  }

  #array(depth: number): JsonValue[] {
    const array: JsonValue[] = [];
    if (this.#skip(']')) return array;
    do array.push(this.#value(depth));
    while (this.#skip(','));
    if (!this.#skip(']')) throw this.#expected("',' or ']'");
    return array;
  }

  #string(): string {
    const text = this.#text;
    const start = this.#position;
    let isPlain = true;
    for (let end = start + 1; end < text.length; end++) {
      const code = text.charCodeAt(end);
      if (code === QUOTE) {
        const value = isPlain ? text.slice(start + 1, end) : this.#unescape(text.slice(start, end + 1));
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

  #skip(character: string): boolean {
    if (this.#peek() !== character) return false;
    this.#position++;
    return true;
  }

  /** Skips whitespace and comments, and returns the next character. */
  #peek(): string | undefined {
    for (;;) {
      const next = this.#text[this.#position];
      if (next === ' ' || next === '\n' || next === '\t' || next === '\r') this.#position++;
      else if (next !== '/' || !this.#options.comments || !this.#skipComment()) return next;
    }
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
