/** Checks the CSV cells of date and timestamp fields, where a number in the wrong unit would pass for a valid time. */
import { badInput, seemsInSeconds } from '../../../inspect/record-text/input-record.ts';

const NUMBER = /^\d{1,20}(?:\.\d{1,9})?$/;
/** Includes PostgreSQL's `2026-01-08 09:00:00+01`. */
const TIME_WITH_OFFSET = /^(\d{4}-\d\d-\d\d)[T ](\d\d:\d\d:\d\d(?:\.\d+)?[+-]\d\d)(?::?(\d\d))?$/;
/** In a spreadsheet, these days are the years 2000 to 2099. Counted from 1970, they are 2070 to 2170. */
const SPREADSHEET_DAYS = { min: 36_526, max: 73_050 };
const SPREADSHEET_EPOCH_MS = Date.UTC(1899, 11, 30);
const DAY_MS = 86_400_000;

/** Returns a time with an offset in RFC 3339, which every schema format takes. Throws BAD_INPUT for Unix seconds. */
export function timestampCell(cell: string, label: string): string {
  if (NUMBER.test(cell) && seemsInSeconds(Number(cell))) {
    throw badInput(
      `${label}: ${cell} seems to be a Unix time in seconds, but this timestamp field does not count seconds`,
      `Write it in ISO 8601, as in ${new Date(Number(cell) * 1000).toISOString()}.`,
    );
  }
  const [, day, time, minutes = '00'] = TIME_WITH_OFFSET.exec(cell) ?? [];
  return day === undefined ? cell : `${day}T${time}:${minutes}`;
}

/** Throws BAD_INPUT for a spreadsheet's day number. */
export function dateCell(cell: string, label: string): string {
  const days = NUMBER.test(cell) ? Math.floor(Number(cell)) : 0;
  if (days < SPREADSHEET_DAYS.min || days > SPREADSHEET_DAYS.max) return cell;
  const date = new Date(SPREADSHEET_EPOCH_MS + days * DAY_MS).toISOString().slice(0, 10);
  throw badInput(
    `${label}: ${cell} seems to be a spreadsheet's day number for ${date}`,
    'Format the column as YYYY-MM-DD, and save the file again.',
  );
}
