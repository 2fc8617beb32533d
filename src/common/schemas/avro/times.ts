/** Dates, times of day and timestamps. */

import { isInstant } from '../../base/instant.ts';
import { ValueError } from '../value-error.ts';
import type { LogicalType } from './types.ts';

const DAY_MS = 86_400_000;
const DAY_NANOS = 86_400_000_000_000n;
const MAX_DATE_MS = 8.64e15;
/**
 * A value outside the range of the calendar or the day is rendered as a numeric string, so that each type maps to one
 * JSON type.
 */
const COUNT = /^-?\d{1,19}$/;
/** Digits such as 20260131, which are far more likely to be a date than a count. */
const COMPACT_DATE = /^(19|2\d)\d\d((0[1-9]|1[0-2])([0-3]\d(\d{4}|\d{6})?)?)?$/;
/** Day counts from 1997 to 2243. These are unambiguous, because no date format has five digits. */
const COUNT_OF_DAYS = /^[1-9]\d{4}$/;
const MIN_COMPACT_DAY = 19000101;
const UNITS: Readonly<Record<number, string>> = { 3: 'millis', 6: 'micros', 9: 'nanos' };
const ISO_TIME = /^((?:\d{4}|[+-]\d{6})-\d\d-\d\d)(?:[T ](\d\d:\d\d)(:\d\d)?(?:\.(\d{1,9}))?(Z|[+-]\d\d:\d\d)?)?$/;

export const DATE: LogicalType = {
  name: 'date',
  quantity: 'date',
  digits: 0,
  programType: 'string',
  jsonType: 'string',
  read(wire) {
    const ms = (wire as number) * DAY_MS;
    return Math.abs(ms) > MAX_DATE_MS ? String(wire) : new Date(ms).toISOString().split('T')[0];
  },
  write(value) {
    if (value instanceof Date) {
      // Midnight in a zone east of Greenwich would become the day before.
      if (value.getTime() % DAY_MS === 0) return value.getTime() / DAY_MS;
      // Database drivers return a date as local midnight.
      const isMidnight = new Date(value).setHours(0, 0, 0, 0) === value.getTime();
      if (isMidnight && value.getDate() === value.getUTCDate()) return Math.floor(value.getTime() / DAY_MS);
      throw ValueError.expected('a date such as "2025-12-31", or a Date at midnight in UTC', value.toJSON() ?? value);
    }
    if (isInstant(value)) {
      if (value.epochNanoseconds % DAY_NANOS === 0n) return value.epochNanoseconds / DAY_NANOS;
      throw ValueError.expected('a date such as "2025-12-31", or an instant at midnight in UTC', value.toJSON());
    }
    const isCompact = typeof value === 'number' && value >= MIN_COMPACT_DAY && COMPACT_DATE.test(String(value));
    if (typeof value !== 'string' && !isCompact) return value;
    if (COUNT_OF_DAYS.test(String(value))) return Number(value);
    if (COUNT.test(String(value)) && Math.abs(Number(value)) * DAY_MS > MAX_DATE_MS) return BigInt(value);
    const ms = parseTime(`${value}T00:00`, 3);
    if (ms === undefined) throw ValueError.expected('a date such as "2025-12-31"', value);
    return ms / BigInt(DAY_MS);
  },
};

export function timeOfDay(digits: number): LogicalType {
  const unitsPerDay = 86_400 * 10 ** digits;
  return {
    name: `time-${UNITS[digits]}`,
    quantity: 'time',
    digits,
    jsonType: 'string',
    read(wire) {
      const units = BigInt(wire as number | bigint);
      return units < 0 || units >= unitsPerDay ? String(units) : formatTime(units, digits)!.split('T')[1];
    },
    write(value) {
      if (typeof value !== 'string') return value;
      const isCount = COUNT.test(value) && (Number(value) < 0 || value.length > 'hhmmss'.length);
      const units = isCount ? BigInt(value) : parseTime(`1970-01-01T${value}Z`, digits);
      if (units === undefined) throw ValueError.expected('a time such as "23:59:00.000"', value);
      return units;
    },
  };
}

/** Programs get a Date only where that is lossless: for milliseconds since the epoch. */
export function timestamp(digits: number, isLocal: boolean): LogicalType {
  const isDate = digits === 3 && !isLocal;
  const zone = isLocal ? '' : 'Z';
  const unitsPerMs = 10n ** BigInt(digits - 3);
  const nanosPerUnit = 10n ** BigInt(9 - digits);
  return {
    name: `${isLocal ? 'local-' : ''}timestamp-${UNITS[digits]}`,
    quantity: 'timestamp',
    digits,
    zone: isLocal ? 'local' : 'UTC',
    ...(isDate ? { programType: 'Date' } : {}),
    jsonType: 'string',
    read(wire, style) {
      if (style === 'program') return isDate && Math.abs(Number(wire)) <= MAX_DATE_MS ? new Date(Number(wire)) : wire;
      const text = formatTime(wire as bigint, digits);
      return text === undefined ? String(wire) : text + zone;
    },
    write(value) {
      if (value instanceof Date && !Number.isNaN(value.getTime())) {
        return BigInt(value.getTime()) * unitsPerMs;
      }
      if (isInstant(value)) {
        if (value.epochNanoseconds % nanosPerUnit === 0n) return value.epochNanoseconds / nanosPerUnit;
        throw ValueError.expected(`an instant that is rounded to whole ${UNITS[digits]}econds`, value.toJSON());
      }
      if (typeof value !== 'string') return value;
      if (isLocal && /[+-](?!00:00)\d\d:\d\d$/.test(value))
        throw ValueError.expected('a local time without an offset', value);
      const units = COUNT.test(value) && !COMPACT_DATE.test(value) ? BigInt(value) : parseTime(value, digits);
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

/** A time without a zone is taken as UTC. Returns undefined if the time is invalid or more precise than the type. */
function parseTime(text: string, digits: number): bigint | undefined {
  const [, date, minute = '00:00', second = ':00', fraction = '', zone = 'Z'] = ISO_TIME.exec(text) ?? [];
  const ms = Date.parse(`${date}T${minute}${second}${zone}`);
  if (date === undefined || Number.isNaN(ms) || /[1-9]/.test(fraction.slice(digits))) return undefined;
  // Date.parse rolls February 30 over into March.
  if (new Date(`${date}T00:00Z`).getUTCDate() !== Number(date.slice(-2))) return undefined;
  return BigInt(ms / 1000) * 10n ** BigInt(digits) + BigInt(fraction.slice(0, digits).padEnd(digits, '0'));
}
