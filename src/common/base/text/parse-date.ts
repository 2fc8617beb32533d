/** Parses dates and times of day as people and programs write them. */
import type { Timestamp } from '../units.ts';

const DAY_MS = 86_400_000;
const DATE = /^(\d{4})-(\d{2})(?:-(\d{2}))?/;
const TIME_OF_DAY = /^[T ](\d{2}):(\d{2})(?::(\d{2})(?:[.,](\d{1,9}))?)?/i;
const ZONE = /^ ?(?:(Z|UTC|GMT)|([+-])(\d{2}):?(\d{2})?)$/i;

/**
 * Parses ISO 8601, also with a space instead of the T: `2026-05`, `2026-05-01`, `2026-05-01 12:30:00.5+02:00`. Without a zone
 * the time is in UTC. Returns undefined for a date or time that does not exist. `Date.parse` would return 2 March for
 * 30 February.
 */
export function parseDate(text: string): Timestamp | undefined {
  const date = DATE.exec(text);
  if (date === null) return undefined;
  const afterDate = text.slice(date[0].length);
  const time = date[3] === undefined ? null : TIME_OF_DAY.exec(afterDate);
  const afterTime = afterDate.slice(time?.[0].length ?? 0);
  const zone = ZONE.exec(afterTime);
  // After a date without a time, `-02` is not a zone.
  if (afterTime !== '' && (zone === null || (time === null && zone[1] === undefined))) return undefined;
  const [year, month, day] = [Number(date[1]), Number(date[2]), Number(date[3] ?? 1)];
  const [hour, minute, second] = [1, 2, 3].map((at) => Number(time?.[at] ?? 0)) as [number, number, number];
  const midnight = new Date(0);
  // `Date.UTC` would take the year 1 for 1901.
  midnight.setUTCFullYear(year, month - 1, day);
  const isDay = midnight.getUTCMonth() === month - 1 && midnight.getUTCDate() === day;
  const [zoneHours, zoneMinutes] = [Number(zone?.[3] ?? 0), Number(zone?.[4] ?? 0)];
  const milliseconds = Number((time?.[4] ?? '').slice(0, 3).padEnd(3, '0'));
  const sinceMidnightMs = ((hour * 60 + minute) * 60 + second) * 1000 + milliseconds;
  // 24:00 is valid: it is midnight at the end of the day.
  if (!isDay || minute > 59 || second > 59 || sinceMidnightMs > DAY_MS) return undefined;
  if (zoneHours > 23 || zoneMinutes > 59) return undefined;
  const eastOfUtcMs = (zone?.[2] === '-' ? -1 : 1) * (zoneHours * 60 + zoneMinutes) * 60_000;
  return midnight.getTime() + sinceMidnightMs - eastOfUtcMs;
}
