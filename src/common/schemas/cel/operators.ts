/**
 * The operators of conditions. CEL distinguishes int, uint and double, but someone looking at a record sees only
 * numbers, and JSON often carries large ones as strings. So all numbers share one exact type here, and a numeric string
 * is coerced to a number when the other operand is a number. Likewise, a string is coerced to a timestamp or a
 * duration when the other operand is one.
 */

import { isBytes } from '../../base/bytes/is-bytes.ts';
import { Decimal } from '../decimal.ts';
import { calculateTime, epochSeconds, Time, timeOf } from './times.ts';

const HAS_TIME_OF_DAY = /^\d{4}-\d\d-\d\d[T ]\d/i;

/** `==`, `!=`, `<`, `<=`, `>`, `>=` and `in`. Throws if the values cannot be ordered. */
export function compare(operator: string, a: unknown, b: unknown): boolean {
  if (operator === '==') return isEqual(a, b);
  if (operator === '!=') return !isEqual(a, b);
  if (operator === 'in') {
    if (b instanceof Map) return b.has(a instanceof Decimal ? a.normalized : a instanceof Time ? String(a) : a);
    if (Array.isArray(b)) return b.some((item) => isEqual(a, item));
    throw new TypeError('"in" needs a list or a map');
  }
  const order = orderOf(a, b);
  if (order === undefined) throw new TypeError('The values cannot be ordered');
  if (order === 0) return operator.endsWith('=');
  return operator.startsWith('<') ? order < 0 : order > 0;
}

/**
 * Like `compare`, for filters. They see JSON, where times and durations are strings, so two such strings compare by what they
 * mean. Equality stays exact unless both have a time of day, because `60s` or `2026-03` may well be a key.
 */
export function compareJson(operator: string, a: unknown, b: unknown): boolean {
  if (typeof a !== 'string') return compare(operator, a, b);
  if (operator === 'in' && Array.isArray(b)) return b.some((item) => compareJson('==', a, item));
  const isExact =
    !/[<>]/.test(operator) && !(HAS_TIME_OF_DAY.test(a) && typeof b === 'string' && HAS_TIME_OF_DAY.test(b));
  return compare(operator, isExact || typeof b !== 'string' ? a : (Time.parse(a) ?? a), b);
}

/** Throws for a test such as `"PAID" != 0`, which would hold for every record. */
export function checkComparable(operator: string, a: unknown, b: unknown): void {
  if (operator === 'in' || a === null || b === null) return;
  if (a?.constructor === b?.constructor && !(a instanceof Time)) return;
  if (orderOf(a, b) === undefined) throw new TypeError('The values have different types');
}

function isEqual(a: unknown, b: unknown): boolean {
  if (Array.isArray(a) && Array.isArray(b)) return a.length === b.length && a.every((item, i) => isEqual(item, b[i]));
  if (a instanceof Map && b instanceof Map) {
    return a.size === b.size && [...a].every(([name, value]) => b.has(name) && isEqual(value, b.get(name)));
  }
  return a === b || orderOf(a, b) === 0;
}

function orderOf(a: unknown, b: unknown): number | undefined {
  if (typeof a === 'string' && typeof b === 'string') return a === b ? 0 : a < b ? -1 : 1;
  if (isBytes(a) || isBytes(b)) {
    const [x, y] = [bytesOf(a), bytesOf(b)];
    return x && y && Buffer.compare(x, y);
  }
  if (a instanceof Time) return orderOfTime(a, b);
  if (b instanceof Time) {
    const order = orderOfTime(b, a);
    return order && -order;
  }
  const [x, y] = [numberOf(a), numberOf(b)];
  return x && y && x.compare(y);
}

/** A number counts milliseconds since the epoch. Other strings, such as `2026`, are compared with the text of a field. */
function orderOfTime(time: Time, value: unknown): number | undefined {
  const other = timeOf(value);
  if (other?.kind === time.kind) return Number(time.nanos - other.nanos);
  if (time.text !== undefined && typeof value === 'string') return orderOf(time.text, value);
  const number = time.kind === 'timestamp' ? numberOf(value) : undefined;
  return number && time.milliseconds.compare(number);
}

const CALCULATIONS = { '+': 'plus', '-': 'minus', '*': 'times', '/': 'dividedBy', '%': 'remainder' } as const;

/** Undefined unless the operands are numbers or times. With `isJson`, both times may be strings. */
export function calculate(operator: string, a: unknown, b: unknown, isJson: boolean): unknown {
  const hasTime = a instanceof Time || b instanceof Time;
  const areStrings = typeof a === 'string' && typeof b === 'string';
  const time = hasTime || (isJson && areStrings) ? calculateTime(operator, timeOf(a), timeOf(b)) : undefined;
  if (time !== undefined) return time;
  const [first, second] = [a, b].map((each) => (each instanceof Time ? each.text : each));
  if (operator === '+' && typeof first === 'string' && typeof second === 'string') return first + second;
  const [x, y] = [numberOf(a), numberOf(b)];
  return x && y && x[CALCULATIONS[operator as keyof typeof CALCULATIONS]](y);
}

/** Converts an argument for one of the library's functions, which support neither `Decimal` nor `Time`. */
export function forLibrary(value: unknown, functionName: string): unknown {
  if (value instanceof Time)
    return functionName === 'int' && value.kind === 'timestamp' ? epochSeconds(value) : String(value);
  if (!(value instanceof Decimal)) return value;
  return functionName === 'string' ? value.text : (value.toBigInt() ?? value.rounded);
}

/** The cost of reading a value, in steps. Stops counting above the limit, because lists can share elements. */
export function sizeOf(value: unknown, limit: number): number {
  if (typeof value === 'string' || isBytes(value)) return 1 + value.length / 16;
  if (value instanceof Decimal) return 1 + value.text.length / 4;
  let size = 1;
  if (!Array.isArray(value) && !(value instanceof Map)) return size;
  for (const item of value.values()) {
    if (size > limit) break;
    size += sizeOf(item, limit - size);
  }
  return size;
}

function numberOf(value: unknown): Decimal | undefined {
  if (value instanceof Decimal) return value;
  if (typeof value === 'string') return Decimal.parse(value);
  return typeof value === 'bigint' || Number.isFinite(value) ? Decimal.of(value as number | bigint) : undefined;
}

function bytesOf(value: unknown): Uint8Array | undefined {
  if (typeof value === 'string') return Buffer.from(value);
  return isBytes(value) ? value : undefined;
}
