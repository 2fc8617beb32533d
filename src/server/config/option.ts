/**
 * Declares an option: type, default, range, documentation, and how it can change at run time. Values are stored as the
 * text that a user wrote, and `parseValue` returns the typed value.
 */
import { resolve } from 'node:path';
import { type Effect, HONOURED } from './effect.ts';

/** Kafka's ConfigDef types. A `password` is never shown. */
export type OptionType = 'boolean' | 'short' | 'int' | 'long' | 'double' | 'string' | 'list' | 'class' | 'password';

/** Whether the value can change at run time, for the cluster or for each broker (KIP-226). */
export type UpdateMode = 'read-only' | 'cluster-wide' | 'per-broker';

/** An option that is used if this one is unset. Its number is multiplied by `times`. */
export interface Fallback {
  readonly option: string;
  readonly times: number;
}

export type OptionValue = boolean | number | string | readonly string[] | null;

declare const valueType: unique symbol;

/** A declared option. `Value` is the type that `parseValue` returns. */
export interface Option<Value extends OptionValue = OptionValue> {
  readonly [valueType]?: Value;
  readonly type: OptionType;
  /** The default as text. Null if there is none. */
  readonly default: string | null;
  /** A description of one line. */
  readonly doc: string;
  readonly mode: UpdateMode;
  readonly effect: Effect;
  /** Whether a listener can have its own value, as `listener.name.<listener>.<option>`. */
  readonly perListener: boolean;
  readonly fallbacks: readonly Fallback[];
  readonly min: number | undefined;
  readonly max: number | undefined;
  /** The allowed values, or the allowed elements of a list. */
  readonly allowed: readonly string[] | undefined;
  /** Ignores case in `allowed`. */
  readonly ignoreCase: boolean;
  /** For lists: whether the list can be empty. */
  readonly mayBeEmpty: boolean;
  /** An additional rule, with a description of what it allows. */
  readonly check: { readonly accepts: (text: string) => boolean; readonly allowed: string } | undefined;
  /** Converts a string, or each element of a list, to the form in which the broker uses and compares it. */
  readonly normalize: ((text: string) => string) | undefined;
  /** For tests: accepted, but neither listed nor documented. */
  readonly internal: boolean;
}

/** The value of an option after parsing. */
export type ValueOf<O> = O extends Option<infer Value> ? Value : never;

interface Shared {
  readonly mode?: UpdateMode;
  readonly effect?: Effect;
  readonly perListener?: boolean;
  readonly fallbacks?: readonly Fallback[];
  readonly check?: { readonly accepts: (text: string) => boolean; readonly allowed: string };
  readonly normalize?: (text: string) => string;
  readonly internal?: boolean;
}

interface NumberSpec extends Shared {
  readonly default: number | null;
  readonly min?: number;
  readonly max?: number;
}

interface TextSpec extends Shared {
  readonly default: string | null;
  readonly allowed?: readonly string[];
  readonly ignoreCase?: boolean;
}

interface ListSpec extends Shared {
  readonly default: string | null;
  readonly allowed?: readonly string[];
  readonly mayBeEmpty?: boolean;
}

/** A number if the option has a default or a fallback, otherwise also null. */
type NumberOf<S extends NumberSpec> = S['default'] extends null
  ? S extends { readonly fallbacks: readonly Fallback[] }
    ? number
    : number | null
  : number;
type TextOf<S extends TextSpec> = S['default'] extends null
  ? string | null
  : S extends { readonly allowed: readonly (infer A extends string)[] }
    ? A
    : string;
type ListOf<S extends ListSpec> = S['default'] extends null
  ? S extends { readonly fallbacks: readonly Fallback[] }
    ? readonly string[]
    : readonly string[] | null
  : readonly string[];

/** Java's Long.MAX_VALUE, which means "no limit" in Kafka, as the nearest double. */
export const LONG_MAX = 2 ** 63;
const LONG_MAX_TEXT = '9223372036854775807';
const LONG_MIN_TEXT = '-9223372036854775808';
export const INT_MAX = 2 ** 31 - 1;
export const DOUBLE_MAX = Number.MAX_VALUE;

function declare<Value extends OptionValue>(
  type: OptionType,
  defaultText: string | null,
  spec: Shared & Partial<Pick<Option, 'min' | 'max' | 'allowed' | 'ignoreCase' | 'mayBeEmpty'>>,
  doc: string,
): Option<Value> {
  return {
    type,
    default: defaultText,
    doc,
    mode: spec.mode ?? 'read-only',
    effect: spec.effect ?? HONOURED,
    perListener: spec.perListener ?? false,
    fallbacks: spec.fallbacks ?? [],
    min: spec.min,
    max: spec.max,
    allowed: spec.allowed,
    ignoreCase: spec.ignoreCase ?? false,
    mayBeEmpty: spec.mayBeEmpty ?? false,
    check: spec.check,
    normalize: spec.normalize,
    internal: spec.internal ?? false,
  };
}

export function bool<const S extends Shared & { readonly default: boolean | null }>(
  spec: S,
  doc: string,
): Option<boolean | Extract<S['default'], null>> {
  return declare('boolean', spec.default === null ? null : String(spec.default), spec, doc);
}

export function short<const S extends NumberSpec>(spec: S, doc: string): Option<NumberOf<S>> {
  return declare('short', numberText('short', spec.default), spec, doc);
}

export function int<const S extends NumberSpec>(spec: S, doc: string): Option<NumberOf<S>> {
  return declare('int', numberText('int', spec.default), spec, doc);
}

export function long<const S extends NumberSpec>(spec: S, doc: string): Option<NumberOf<S>> {
  return declare('long', numberText('long', spec.default), spec, doc);
}

export function double<const S extends NumberSpec>(spec: S, doc: string): Option<NumberOf<S>> {
  return declare('double', numberText('double', spec.default), spec, doc);
}

export function string<const S extends TextSpec>(spec: S, doc: string): Option<TextOf<S>> {
  return declare('string', spec.default, spec, doc);
}

export function list<const S extends ListSpec>(spec: S, doc: string): Option<ListOf<S>> {
  return declare('list', spec.default, spec, doc);
}

/** The name of a Java class. */
export function className(spec: Shared & { readonly default: string | null }, doc: string): Option<string | null> {
  return declare('class', spec.default, spec, doc);
}

export function password(spec: Shared, doc: string): Option<string | null> {
  return declare('password', null, spec, doc);
}

/** Whether the value must not be shown. */
export const isSensitive = (option: Option): boolean => option.type === 'password';

const BOUNDS: Partial<Record<OptionType, { readonly min: bigint; readonly max: bigint }>> = {
  short: { min: -32768n, max: 32767n },
  int: { min: -(2n ** 31n), max: 2n ** 31n - 1n },
  long: { min: BigInt(LONG_MIN_TEXT), max: BigInt(LONG_MAX_TEXT) },
};

/** The parsed value, or a description of what is allowed. */
export type Parsed =
  { readonly ok: true; readonly value: OptionValue } | { readonly ok: false; readonly allowed: string };

/** Parses and checks a value. Numbers beyond the safe integers become the nearest double. */
export function parseValue(option: Option, raw: string): Parsed {
  const text = option.type === 'password' ? raw : raw.trim();
  const value = typedValue(option, text);
  if (value === undefined || !withinRange(option, value)) return { ok: false, allowed: describeAllowed(option) };
  if (option.check !== undefined && !option.check.accepts(text)) return { ok: false, allowed: option.check.allowed };
  return { ok: true, value };
}

function typedValue(option: Option, text: string): OptionValue | undefined {
  switch (option.type) {
    case 'boolean':
      return /^true$/i.test(text) ? true : /^false$/i.test(text) ? false : undefined;
    case 'short':
    case 'int':
    case 'long':
      return wholeNumber(option.type, text);
    case 'double':
      return /^[+-]?(\d+\.?\d*|\.\d+)([eE][+-]?\d+)?$/.test(text) ? Number(text) : undefined;
    case 'list':
      // As in Kafka, duplicates are dropped. Empty elements are kept and make the value invalid.
      return text === '' ? [] : [...new Set(text.split(',').map((element) => element.trim()))];
    default:
      return canonicalWord(option, text);
  }
}

function wholeNumber(type: OptionType, text: string): number | undefined {
  if (!/^[+-]?\d{1,20}$/.test(text)) return undefined;
  const exact = BigInt(text.replace(/^\+/, ''));
  const bounds = BOUNDS[type]!;
  return exact < bounds.min || exact > bounds.max ? undefined : Number(exact);
}

/** Kafka's protocol and tools identify directories by absolute path, without a trailing slash. */
export function absolutePath(path: string): string {
  return path === '' ? path : resolve(path);
}

/** Applies the option's `normalize` to a parsed value, and drops any duplicates that result. */
export function normalizeValue({ normalize }: Option, value: OptionValue): OptionValue {
  if (normalize === undefined) return value;
  if (typeof value === 'string') return normalize(value);
  return Array.isArray(value) ? [...new Set(value.map((element) => normalize(element)))] : value;
}

function canonicalWord(option: Option, text: string): string {
  if (option.allowed === undefined || !option.ignoreCase) return text;
  return option.allowed.find((word) => word.toLowerCase() === text.toLowerCase()) ?? text;
}

function withinRange(option: Option, value: OptionValue): boolean {
  if (typeof value === 'number') {
    if (option.check !== undefined) return true;
    return (option.min === undefined || value >= option.min) && (option.max === undefined || value <= option.max);
  }
  if (typeof value === 'string') {
    return option.allowed === undefined || option.allowed.includes(value);
  }
  if (Array.isArray(value)) {
    if (value.length === 0) return option.mayBeEmpty;
    if (value.includes('')) return false;
    return option.allowed === undefined || value.every((item) => option.allowed!.includes(item));
  }
  return true;
}

const TYPE_WORDS: Record<OptionType, string> = {
  boolean: 'true or false',
  short: 'an integer',
  int: 'an integer',
  long: 'an integer',
  double: 'a number',
  string: 'text',
  list: 'a comma-separated list',
  class: 'text',
  password: 'text',
};

/** Describes the allowed values. */
export function describeAllowed(option: Option): string {
  if (option.check !== undefined) return option.check.allowed;
  if (option.allowed !== undefined) {
    const words = option.allowed.map((word) => (word === '' ? '(empty)' : word)).join(', ');
    return option.type === 'list' ? `a list of: ${words}` : `one of: ${words}`;
  }
  const words = TYPE_WORDS[option.type];
  if (option.type === 'list') return option.mayBeEmpty ? `${words}` : `${words}, not empty`;
  if (option.min !== undefined && option.max !== undefined) return `${words} from ${option.min} to ${option.max}`;
  if (option.min !== undefined) return `${words} of at least ${option.min}`;
  return words;
}

/**
 * Formats a value like Kafka: numbers and booleans in their plain form, lists with commas but without spaces. Returns
 * invalid values unchanged.
 */
export function canonicalText(option: Option, raw: string): string {
  const parsed = parseValue(option, raw);
  if (!parsed.ok || parsed.value === null) return raw;
  if (typeof parsed.value === 'number') {
    return option.type === 'double' ? doubleText(parsed.value) : BigInt(raw.trim().replace(/^\+/, '')).toString();
  }
  return typeof parsed.value === 'object' ? parsed.value.join(',') : String(parsed.value);
}

/** Formats a number like Java, limited to the range of a long. */
export function numberText(type: OptionType, value: number | null): string | null {
  if (value === null) return null;
  if (type === 'double') return doubleText(value);
  if (value >= LONG_MAX) return LONG_MAX_TEXT;
  if (value <= -LONG_MAX) return LONG_MIN_TEXT;
  return BigInt(value).toString();
}

/** Formats a number like Java's Double.toString: with an exponent below 1e-3 and from 1e7, and always with a fraction. */
function doubleText(value: number): string {
  const size = Math.abs(value);
  if (value === 0 || (size >= 1e-3 && size < 1e7)) {
    const plain = String(value);
    return plain.includes('.') ? plain : `${plain}.0`;
  }
  const [digits, exponent] = value.toExponential().split('e') as [string, string];
  return `${digits.includes('.') ? digits : `${digits}.0`}E${Number(exponent)}`;
}
