/** Computes the times at which a schedule runs. */

import type * as Croner from 'croner';
import { countWhile } from '../../../common/base/collections/binary-search.ts';
import { loadPackage } from '../../../common/base/process/load-package.ts';
import type { Timestamp } from '../../../common/base/units.ts';
import { MIN_EVERY_MS } from '../../../common/protocol/apis/job-limits.ts';
import type { ScheduleEntry } from '../../../common/protocol/state/job-state-record.ts';

/** The first time after `afterMs`; Infinity if there is none. */
export type NextTime = (afterMs: Timestamp) => Timestamp;

/** Every run missed within this period gets a job. Of older missed runs, only the latest does. */
const CATCH_UP_MS = 5 * 60_000;
const MAX_CRON_LENGTH = 256;
const DAY_MS = 86_400_000;

/** Throws if the times are invalid. */
export function timesOf({ cron, timeZone, everyMs }: Pick<ScheduleEntry, 'cron' | 'timeZone' | 'everyMs'>): NextTime {
  if (cron === null) {
    if (!Number.isSafeInteger(everyMs) || everyMs < MIN_EVERY_MS)
      throw new Error(`everyMs must be at least ${MIN_EVERY_MS}`);
    return (afterMs) => (Math.floor(afterMs / everyMs) + 1) * everyMs;
  }
  // The cron library would parse a string that contains a colon as a date.
  if (cron.length > MAX_CRON_LENGTH || cron.includes(':'))
    throw new Error('cron must be a pattern such as "30 2 * * *"');
  if (timeZone !== null) new Intl.DateTimeFormat('en', { timeZone });
  const { Cron } = loadPackage('croner') as typeof Croner;
  const isFixed = timeZone !== null && hasFixedTimes(cron);
  // Without a callback, `Cron` does not start a timer.
  const pattern = new Cron(cron, timeZone === null || isFixed ? { utcOffset: 0 } : { timezone: timeZone });
  const next: NextTime = (afterMs) => pattern.nextRun(new Date(afterMs))?.getTime() ?? Infinity;
  return isFixed ? onceInZone(next, timeZone) : next;
}

/** Throws if a schedule cannot be declared with these times. Stored schedules are exempt, so that they keep running. */
export function checkNewTimes(times: Pick<ScheduleEntry, 'cron' | 'timeZone' | 'everyMs'>, afterMs: Timestamp): void {
  checkUnambiguous(times);
  if (timesOf(times)(afterMs) === Infinity) throw new Error(`"${times.cron}" does not match any future time`);
}

/** Throws if valid times probably do not mean what the user intends. */
function checkUnambiguous({ cron, timeZone }: Pick<ScheduleEntry, 'cron' | 'timeZone'>): void {
  // ICU takes BST for Bangladesh, and EST for a zone without daylight saving time.
  if (timeZone !== null && !/\/|^(?:UTC|GMT)$/i.test(timeZone))
    throw new Error(`the time zone "${timeZone}" is ambiguous; use UTC, or a name with a slash such as Europe/London`);
  const fields = cron?.trim().split(/\s+/) ?? [];
  const dayFields = fields.length === 5 ? [2, 4] : [3, 5];
  // In EventBridge's six fields, the extra one is the year. Here it is the seconds, which shifts all others.
  if (fields.some((field, index) => field.includes('?') && !dayFields.includes(index))) {
    throw new Error(
      `"${cron}" has a ? outside the day fields; the fields are [SECOND] MINUTE HOUR DAY MONTH WEEKDAY. For an EventBridge expression, remove the year and write weekdays as names`,
    );
  }
}

/** As in Vixie cron, a pattern has fixed times if none of its time-of-day fields contains a wildcard. */
function hasFixedTimes(cron: string): boolean {
  const fields = cron.trim().split(/\s+/);
  return fields.length >= 5 && !/[*?]/.test(fields.slice(0, fields.length === 5 ? 2 : 3).join());
}

/**
 * Runs each local time once, when the zone's clock first reaches it. The library does so only for once-a-day patterns.
 */
function onceInZone(nextLocal: NextTime, timeZone: string): NextTime {
  const format = new Intl.DateTimeFormat('en', { timeZone, timeZoneName: 'longOffset' });
  const offsetAt = (atMs: Timestamp): number => {
    const [, sign, hours = 0, minutes = 0] = /GMT(.)(\d+):(\d+)/.exec(format.format(atMs)) ?? [];
    return (sign === '+' ? 60_000 : -60_000) * (60 * Number(hours) + Number(minutes));
  };
  const reachedAt = (localMs: number): Timestamp => {
    const [before, after] = [offsetAt(localMs - DAY_MS), offsetAt(localMs + DAY_MS)];
    if (offsetAt(localMs - before) === before) return localMs - before;
    // If a clock change skips this local time, find the instant of the change.
    return localMs - after + countWhile(after - before, (ms) => offsetAt(localMs - after + ms) !== after);
  };
  return (afterMs) => {
    for (let localMs = nextLocal(afterMs + offsetAt(afterMs)); localMs < Infinity; localMs = nextLocal(localMs)) {
      const atMs = reachedAt(localMs);
      if (atMs > afterMs) return atMs;
    }
    return Infinity;
  };
}

/** Returns the first run at or after `dueMs` that is still eligible for a job. */
export function skipMissed(next: NextTime, dueMs: Timestamp, nowMs: Timestamp): Timestamp {
  return latestTime(next, dueMs, nowMs - CATCH_UP_MS);
}

/** Returns the last run between `dueMs` and `oldMs`, or `dueMs` if it is after `oldMs`. */
export function latestTime(next: NextTime, dueMs: Timestamp, oldMs: Timestamp): Timestamp {
  let latest = dueMs;
  // Invariant: there is no run between `high` and `oldMs`.
  for (let high = oldMs; latest < high;) {
    const middle = Math.floor((latest + high) / 2);
    const found = next(middle);
    if (found > middle && found <= oldMs) latest = found;
    else high = middle;
  }
  return latest;
}
