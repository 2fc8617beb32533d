/**
 * Timestamps and durations in conditions. The library's own types stop at milliseconds, and depend on the time zone of
 * the machine.
 */
import { parseDate } from '../../base/text/parse-date.ts';
import { Decimal } from '../decimal.ts';

type Kind = 'timestamp' | 'duration';

const MS = 1_000_000n;
const SECOND = 1000n * MS;
const DAY_MS = 86_400_000;
const UNITS: Readonly<Record<string, bigint>> = {
  h: 3600n * SECOND,
  m: 60n * SECOND,
  s: SECOND,
  ms: MS,
  us: 1000n,
  ns: 1n,
};
const MAX_TEXT_LENGTH = 40;
const DURATION = /^-?(?:\d+(?:\.\d+)?(?:h|m|[mun]?s))+$/;
/** Go prints the zone's name after the offset, as in `2026-03-01 12:00:00 +0000 UTC`. */
const NAME_AFTER_OFFSET = /(?<=[+-]\d{4}) [A-Z]{3,4}$/;
/** Without a zone after the time of day, `Date.parse` would use the machine's. It skips text in parentheses. */
const HAS_ZONE =
  /^(?=.*(?:\d{4}|-[A-Z]{3}-\d\d ))[^(]*\d:\d\d[:.\d]*(?: [AP]M| \d{4})? ?(?:Z|UT|GMT|[ECMP][SD]T|[+-]\d)/i;
/** The years 1 to 9999, as in CEL. */
const [MIN_SECONDS, MAX_SECONDS] = [-62_135_596_800n, 253_402_300_799n];

export class Time {
  readonly kind: Kind;
  /** A timestamp counts from the epoch. */
  readonly nanos: bigint;
  /** The JSON form of a field. It lets a rule treat the field as a string too. */
  readonly text: string | undefined;

  constructor(kind: Kind, nanos: bigint, text?: string) {
    this.kind = kind;
    this.nanos = nanos;
    this.text = text;
  }

  static ofEpochMs(ms: number | bigint): Time {
    return new Time('timestamp', BigInt(ms) * MS);
  }

  /** Takes a duration such as `1h30m`, an ISO 8601 date or time, which is in UTC by default, or another time with a zone. */
  static parse(text: string): Time | undefined {
    if (text.length > MAX_TEXT_LENGTH) return undefined;
    if (DURATION.test(text)) {
      let nanos = 0n;
      for (const [, whole, fraction = '', unit] of text.matchAll(/(\d+)(?:\.(\d+))?([a-z]+)/g))
        nanos += (BigInt(whole + fraction) * UNITS[unit!]!) / 10n ** BigInt(fraction.length);
      return new Time('duration', text.startsWith('-') ? -nanos : nanos, text);
    }
    const ms = parseDate(text.replace(NAME_AFTER_OFFSET, '')) ?? parseZonedTime(text);
    if (ms === undefined) return undefined;
    const belowMs = /:\d\d[.,]\d{3}(\d{1,6})/.exec(text)?.[1] ?? '';
    return new Time('timestamp', BigInt(ms) * MS + BigInt(belowMs.padEnd(6, '0')), text);
  }

  get milliseconds(): Decimal {
    return Decimal.fromJson(`${this.nanos}e-6`);
  }

  toString(): string {
    if (this.text !== undefined) return this.text;
    if (this.kind === 'duration') {
      const length = this.nanos < 0n ? -this.nanos : this.nanos;
      return `${this.nanos < 0n ? '-' : ''}${length / SECOND}${fractionOf(length % SECOND)}s`;
    }
    const seconds = epochSeconds(this);
    const whole = new Date(Number(seconds) * 1000).toISOString().slice(0, -'.000Z'.length);
    return `${whole}${fractionOf(this.nanos - seconds * SECOND)}Z`;
  }
}

/** Parses times such as the HTTP date `Sun, 01 Mar 2026 12:00:00 GMT`. */
function parseZonedTime(text: string): number | undefined {
  // `Date.parse` would take 2026-02-30 for 2 March.
  const day = /^\d{4}-\d\d-\d\d/.exec(text)?.[0];
  if (!HAS_ZONE.test(text) || (day !== undefined && parseDate(day) === undefined)) return undefined;
  const ms = Date.parse(text);
  return Number.isNaN(ms) ? undefined : ms;
}

function fractionOf(nanos: bigint): string {
  return `.${String(nanos).padStart(9, '0')}`.replace(/\.?0*$/, '');
}

export function timeOf(value: unknown): Time | undefined {
  if (typeof value === 'string') return Time.parse(value);
  return value instanceof Time ? value : undefined;
}

export function epochSeconds({ nanos }: Time): bigint {
  return nanos / SECOND - (nanos % SECOND < 0n ? 1n : 0n);
}

/** The functions `timestamp()` and `duration()`. As in CEL, `timestamp()` also takes seconds since the epoch. */
export function convertTime(kind: Kind, value: unknown): Time {
  const seconds = value instanceof Decimal ? value.toBigInt() : value;
  if (kind === 'timestamp' && typeof seconds === 'bigint' && seconds >= MIN_SECONDS && seconds <= MAX_SECONDS)
    return new Time(kind, seconds * SECOND);
  const time = timeOf(value);
  if (time?.kind !== kind) throw new TypeError(`The value is not a ${kind}`);
  return new Time(kind, time.nanos);
}

/** Undefined unless CEL defines the operation. */
export function calculateTime(operator: string, a: Time | undefined, b: Time | undefined): Time | undefined {
  if (a === undefined || b === undefined) return undefined;
  const kind = a.kind === b.kind ? 'duration' : 'timestamp';
  if (operator === '+' && (a.kind === 'duration' || b.kind === 'duration')) return new Time(kind, a.nanos + b.nanos);
  if (operator === '-' && (a.kind === 'timestamp' || b.kind === 'duration')) return new Time(kind, a.nanos - b.nanos);
  return undefined;
}

/** The methods of timestamps. Each takes a date whose UTC fields show the time in the wanted zone. */
export const TIME_PARTS: Readonly<Record<string, (date: Date) => number>> = {
  getFullYear: (date) => date.getUTCFullYear(),
  getMonth: (date) => date.getUTCMonth(),
  getDate: (date) => date.getUTCDate(),
  getDayOfWeek: (date) => date.getUTCDay(),
  getDayOfYear: (date) => (date.getTime() - new Date(date).setUTCMonth(0, 1)) / DAY_MS,
  getHours: (date) => date.getUTCHours(),
  getMinutes: (date) => date.getUTCMinutes(),
  getSeconds: (date) => date.getUTCSeconds(),
};

/** For a duration, `getHours()`, `getMinutes()` and `getSeconds()` return its whole length in that unit. */
export function timePart(method: string, value: unknown, zone?: unknown): bigint {
  const time = timeOf(value);
  if (time?.kind === 'timestamp') {
    const ms = Number(epochSeconds(time)) * 1000;
    return BigInt(TIME_PARTS[method]!(new Date(zone === undefined ? ms : ms + offsetMs(String(zone), ms))));
  }
  const unit = { getHours: UNITS['h'], getMinutes: UNITS['m'], getSeconds: SECOND }[method];
  if (time === undefined || unit === undefined || zone !== undefined)
    throw new TypeError(`${method}() needs a timestamp`);
  return time.nanos / unit;
}

/** `timeZone` is a name, or an offset such as `+05:30`. */
function offsetMs(timeZone: string, atMs: number): number {
  const offset = /^[+-]\d\d:\d\d$/.test(timeZone)
    ? timeZone
    : new Intl.DateTimeFormat('en', { timeZone, timeZoneName: 'longOffset' }).format(atMs);
  const [, sign, hours = 0, minutes = 0, seconds = 0] = /(.)(\d\d):(\d\d)(?::(\d\d))?$/.exec(offset) ?? [];
  return (sign === '+' ? 1000 : -1000) * (3600 * Number(hours) + 60 * Number(minutes) + Number(seconds));
}
