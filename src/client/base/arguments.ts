/**
 * Validates the options and arguments that applications pass to the client. TypeScript catches most mistakes at compile
 * time. A plain JavaScript caller gets an error that names the argument, instead of a TypeError in the middle of a
 * request.
 */
import { isObject } from '../../common/base/collections/values.ts';
import { SluiceError } from '../../common/base/errors.ts';
import { nearestName } from '../../common/base/text/suggest.ts';
import { hideUrlCredentials } from '../../common/base/text/url-credentials.ts';
import type { Offset } from '../../common/base/units.ts';

interface Fault {
  /** Path to the value, for example `topics[0].name`. Empty for the only argument of a function. */
  readonly name: string;
  readonly value: unknown;
  /** Completes "must be ...". */
  readonly expected: string;
  /** Completes "not ...", if that says more than the value. */
  readonly found?: string;
}

/** Returns the first problem found in a value, or undefined if it is valid. */
export interface Check {
  (value: unknown, name: string): Fault | undefined;
  /** The known fields, if the value is an object or a list of objects. */
  readonly members?: Readonly<Record<string, Check>> | undefined;
}

/** A check that knows the same fields as `inner`. */
export function wrapping({ members }: Pick<Check, 'members'>, check: Check): Check {
  return Object.assign(check, { members });
}

type OptionalKeys<T> = { [Name in keyof T]-?: Partial<Pick<T, Name>> extends Pick<T, Name> ? Name : never }[keyof T];

/** Returns the value, or throws a SluiceError INVALID_ARGUMENT if it fails the check. */
export function checked<T>(name: string, value: T, check: Check, remedy?: string): T {
  const fault = check(value, name);
  if (fault !== undefined) throw new SluiceError('INVALID_ARGUMENT', messageOf(fault), { remedy });
  return value;
}

/**
 * Throws a SluiceError INVALID_OPTION for the first unknown or invalid option. Undefined options take their defaults.
 * `others` lists options that the caller has removed from `options`, so that they can still be suggested for a typo.
 */
export function checkOptions<T extends object>(
  options: T,
  checks: { readonly [Name in keyof T]-?: Check },
  others: readonly string[] = [],
): void {
  for (const [name, value] of Object.entries(options)) {
    if (value !== undefined && !Object.hasOwn(checks, name))
      throw unknownOption(name, [...Object.keys(checks), ...others]);
  }
  for (const name in checks) {
    const fault = options[name] === undefined ? undefined : checks[name](options[name], name);
    if (fault !== undefined) throw new SluiceError('INVALID_OPTION', messageOf(fault));
  }
}

/** Maps option names from other libraries to ours, where they are too different for a spelling suggestion. */
const SLUICE_NAMES: ReadonlyMap<string, readonly string[]> = new Map([
  ['fromBeginning', ['offsetReset']],
  ['ssl', ['tls']],
  ['tz', ['timeZone']],
  ['pattern', ['cron']],
  ['every', ['everyMs']],
  ['abortSignal', ['signal']],
  ['numPartitions', ['partitions']],
  ['replicaAssignment', ['assignments']],
  ['configEntries', ['configs', 'set']],
  ['configs', ['set']],
  ['configNames', ['options']],
  ['includeSynonyms', ['synonyms']],
  ['resourcePatternType', ['patternType']],
  ['permissionType', ['permission']],
  ['dryRun', ['validateOnly']],
  ['validateOnly', ['dryRun']],
]);

export function unknownOption(name: string, known: readonly string[]): SluiceError {
  const nearest = known.find((each) => SLUICE_NAMES.get(name)?.includes(each)) ?? nearestName(name, known);
  const hint = nearest === undefined ? '' : `; did you mean ${nearest}?`;
  return new SluiceError('INVALID_OPTION', `unknown option ${name}${hint}`, {
    remedy:
      nearest === undefined ? `Use one of ${[...known].sort().join(', ')}.` : `Use ${nearest}, or remove ${name}.`,
  });
}

/** Arguments whose values must not be printed, because they may contain a password or key. */
const SECRET = /\b(sasl|tls|password)$/;

function messageOf({ name, value, expected, found }: Fault): string {
  found ??= typeof value === 'string' && SECRET.test(name) ? 'text' : shown(value);
  return `${name === '' ? 'the argument' : name} must be ${expected}, not ${found}`;
}

/** Formats a value for an error message. */
export function shown(value: unknown): string {
  if (typeof value === 'string') {
    const text = hideUrlCredentials(value);
    return JSON.stringify(text.length > 50 ? `${text.slice(0, 50)}...` : text);
  }
  if (typeof value === 'function') return 'a function';
  if (Array.isArray(value)) return 'a list';
  if (typeof value === 'object' && value !== null) return 'an object';
  return String(value);
}

export function must(expected: string, isRight: (value: unknown) => boolean): Check {
  return (value, name) => (isRight(value) ? undefined : { name, value, expected });
}

export const anything: Check = () => undefined;
export const text = must('a string', (value) => typeof value === 'string');
export const flag = must('true or false', (value) => typeof value === 'boolean');
export const callback = must('a function', (value) => typeof value === 'function');
export const anObject = must('an object', isObject);
export const abortSignal = must(
  'an AbortSignal',
  (value) => isObject(value) && 'aborted' in value && 'addEventListener' in value,
);

export const iterable = must(
  'a list',
  (value) => typeof value === 'object' && value !== null && Symbol.iterator in value,
);

/** These keep their entries where `Object.entries` finds none. The global `Headers` is not used, because it loads `fetch`. */
const OPAQUE_COLLECTIONS: ReadonlySet<unknown> = new Set(['Map', 'Headers']);

export const recordHeaders: Check = (value, name) => {
  const expected = 'an object or a list';
  if (typeof value !== 'object' || value === null) return { name, value, expected };
  const type = (value as { readonly [Symbol.toStringTag]?: string })[Symbol.toStringTag];
  if (type === undefined || !(OPAQUE_COLLECTIONS.has(type) || value instanceof Map)) return undefined;
  return { name, value, expected, found: `a ${type} object` };
};

/** Accepts fractions and Infinity. */
export function atLeast(least: number): Check {
  return must(`a number of at least ${least}`, (value) => typeof value === 'number' && value >= least);
}

export function wholeNumber(least: number = Number.MIN_SAFE_INTEGER): Check {
  const isRight = (value: unknown): boolean => Number.isSafeInteger(value) && (value as number) >= least;
  return must(least === Number.MIN_SAFE_INTEGER ? 'a whole number' : `a whole number of at least ${least}`, isRight);
}

export function oneOf(...values: readonly unknown[]): Check {
  return must(`one of ${values.map((each) => JSON.stringify(each)).join(', ')}`, (value) => values.includes(value));
}

/** Accepts what any of the checks accepts. */
export function either(expected: string, ...checks: readonly Check[]): Check {
  return (value, name) => {
    const faults = checks.map((check) => check(value, name));
    if (faults.includes(undefined)) return undefined;
    // A nested error, such as an invalid array element, is more helpful than rejecting the value as a whole.
    return faults.find((fault) => fault?.name !== name) ?? { name, value, expected };
  };
}

export function optional(check: Check): Check {
  return wrapping(check, (value, name) => (value === undefined || value === null ? undefined : check(value, name)));
}

export function listOf(check: Check): Check {
  const isList = must('a list', Array.isArray);
  return wrapping(
    check,
    (value, name) => isList(value, name) ?? firstFault(value as unknown[], (each, at) => check(each, `${name}[${at}]`)),
  );
}

/** An object whose values, whatever their names, pass the check. */
export function mapOf(check: Check): Check {
  return (value, name) =>
    anObject(value, name) ??
    firstFault(Object.entries(value as object), ([key, each]) => check(each, `${name}[${JSON.stringify(key)}]`));
}

/** An object with these fields. Others are ignored. */
export function fields<T>(
  required: { readonly [Name in Exclude<keyof T, OptionalKeys<T>>]: Check },
  others: { readonly [Name in OptionalKeys<T>]: Check },
): Check {
  const names = Object.keys(required);
  const isRight = must(names.length === 0 ? 'an object' : `an object with ${names.join(', ')}`, isObject);
  const checks: readonly (readonly [string, Check])[] = [
    ...Object.entries<Check>(required),
    ...Object.entries<Check>(others).map(([name, check]) => [name, optional(check)] as const),
  ];
  return wrapping(
    { members: Object.fromEntries(checks) },
    (value, name) =>
      isRight(value, name) ??
      firstFault(checks, ([field, check]) =>
        check((value as Record<string, unknown>)[field], name === '' ? field : `${name}.${field}`),
      ),
  );
}

/**
 * Converts the offset passed as the argument `name`. The public API uses `bigint` because offsets are 64-bit in the
 * protocol, but the client uses safe integers internally. Numeric strings are also accepted, because JSON has no
 * `bigint`. Throws a SluiceError INVALID_OFFSET for other values.
 */
export function toOffset(name: string, value: bigint | number): Offset {
  const isNumeric = typeof value === 'string' ? /^\d+$/.test(value) : /^(bigint|number)$/.test(typeof value);
  const offset = isNumeric ? Number(value) : Number.NaN;
  if (Number.isSafeInteger(offset)) return offset;
  throw invalidOffset(name, value);
}

/** Like `toOffset`, for positions of records. Kafka gives negative offsets special meanings that do not apply to these. */
export function toPosition(name: string, value: bigint | number): Offset {
  const position = toOffset(name, value);
  if (position < 0) throw invalidOffset(name, value);
  return position;
}

function invalidOffset(name: string, value: unknown): SluiceError {
  return new SluiceError('INVALID_OFFSET', `${name} must be an offset, not ${shown(value)}`, {
    remedy: 'Pass an integer below 2^53.',
  });
}

function firstFault<T>(list: readonly T[], check: (each: T, index: number) => Fault | undefined): Fault | undefined {
  for (const [index, each] of list.entries()) {
    const fault = check(each, index);
    if (fault !== undefined) return fault;
  }
  return undefined;
}
