/** Words the reasons why a filter cannot be evaluated on a record. A field that is missing or null has no reason. */
import { isBytes } from '../../base/bytes/is-bytes.ts';
import { messageOf } from '../../base/errors.ts';
import { clipText } from '../../base/text/clip-text.ts';
import { Decimal } from '../decimal.ts';
import { Time } from './times.ts';

const MAX_SHOWN_CHARACTERS = 60;
const MISSING_FIELD_CODES: readonly unknown[] = ['no_such_key', 'index_out_of_bounds'];

export function comparisonFailure(operator: string, a: unknown, b: unknown): string | undefined {
  if (a === null || b === null) return undefined;
  if (operator === 'in') return `${shown(b)} is not a list or an object`;
  // What is not an object lacks every field.
  if (operator === 'has') return undefined;
  return `cannot compare ${shown(a)} with ${shown(b)}${timeHint(a, b)}`;
}

export function calculationFailure(operator: string, a: unknown, b: unknown): string | undefined {
  return a === null || b === null ? undefined : `cannot calculate ${shown(a)} ${operator} ${shown(b)}${timeHint(a, b)}`;
}

/** `name` is that of a function which does not take the value. */
export function callFailure(name: string, value: unknown): string | undefined {
  if (value === null) return undefined;
  const failure = `${name}() does not take ${shown(value)}`;
  if (name !== 'timestamp' || !(value instanceof Decimal)) return failure;
  return `${failure}, because it counts whole seconds; for milliseconds, write timestamp(int(FIELD / 1000))`;
}

export function zonedFailure(method: string, time: unknown, zone: unknown): string | undefined {
  return time === null || zone === null
    ? undefined
    : `${callFailure(method, time)} with ${shown(zone)} as its time zone`;
}

/** For an error that the library has thrown, or a result that is not a boolean. */
export function resultFailure(result: unknown): string | undefined {
  if (!(result instanceof Error)) return result === null ? undefined : `${shown(result)} is neither true nor false`;
  const { code, summary = messageOf(result) } = result as { code?: string; summary?: string };
  // The library's message is the only place that names the types of the operands.
  return MISSING_FIELD_CODES.includes(code) || /\bnull\b/.test(summary) ? undefined : clipText(summary);
}

function timeHint(a: unknown, b: unknown): string {
  const isMixed = [a, b].some((each) => each instanceof Time) && [a, b].some((each) => each instanceof Decimal);
  return isMixed ? '; convert the number with timestamp() or duration()' : '';
}

function shown(value: unknown): string {
  if (value instanceof Map) return 'an object';
  if (Array.isArray(value)) return 'a list';
  if (isBytes(value)) return 'binary data';
  const text = value instanceof Decimal ? value.text : String(value);
  const short = text.length > MAX_SHOWN_CHARACTERS ? `${text.slice(0, MAX_SHOWN_CHARACTERS)}…` : text;
  if (typeof value === 'string') return `the text ${JSON.stringify(short)}`;
  return value instanceof Time
    ? `the ${value.kind} ${short}`
    : value instanceof Decimal
      ? `the number ${short}`
      : short;
}
