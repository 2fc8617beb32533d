/**
 * Writes records as lossless, spreadsheet-safe CSV.
 *
 * A leading apostrophe marks the rest of a cell as literal text. It protects what a spreadsheet would evaluate or
 * change, and escapes text that would otherwise have a special meaning here: `base64:...` for binary data, and `null`
 * for a null value.
 */
import { isUtf8 } from 'node:buffer';
import type { ConsumedRecord } from '../../../client/consumer/fetching/fetched-batch.ts';
import { exactTimestampOf } from '../../../common/base/exact-values.ts';
import { jsonHeaders } from './json-line.ts';

/** The first line. Excel recognizes UTF-8 by the byte-order mark. */
export const CSV_HEADER = '\ufeffpartition,offset,timestamp,key,value,headers\r\n';

/** Includes the full-width forms of = + - @, which begin a formula in some locales. */
const FORMULA = /^[=+\-@\t\r\n\uff1d\uff0b\uff0d\uff20]/;
/** Spreadsheets drop leading zeros, and Excel shows and saves 12 or more digits as 1.23457E+11. */
const FRAGILE_DIGITS = /^ *(?:0\d+|\d{12,})(?:\.\d+)? *$/;
/** Spreadsheets save 19.90, 1e5, 50%, dates and booleans in a notation of their own. A report may accept that. */
const REFORMATTED = /^(?!\d+$) *(?:true *|false *|[\d.,($€£][\d .,:/%()e+\-$€£]*)$/i;
const RESERVED = /^(?:'|base64:|null$)/;
const NEEDS_QUOTES = /[",;\r\n\t]|^\s|\s$/;
/** Later dates need more than four digits for the year. */
const MAX_DATE_MS = 253_402_300_799_999;

export function csvLine(record: ConsumedRecord): string {
  const { partition, offset, key, value, headers } = record;
  return csvRow([
    String(partition),
    String(offset),
    timeCell(record),
    key === null ? '' : key.length === 0 ? "'" : bytesCell(key),
    value === null ? 'null' : bytesCell(value),
    headers.length === 0 ? '' : JSON.stringify(jsonHeaders(headers)),
  ]);
}

export function csvRow(cells: readonly string[]): string {
  return `${cells.map((cell) => (NEEDS_QUOTES.test(cell) ? `"${cell.replaceAll('"', '""')}"` : cell)).join(',')}\r\n`;
}

export function isChangedBySpreadsheets(text: string): boolean {
  return FORMULA.test(text) || FRAGILE_DIGITS.test(text);
}

export function timeCell(record: ConsumedRecord): string {
  const timestamp = exactTimestampOf(record);
  if (timestamp < 0) return '';
  return timestamp > MAX_DATE_MS ? String(timestamp) : new Date(Number(timestamp)).toISOString();
}

function bytesCell(bytes: Buffer): string {
  // Spreadsheets drop NUL, which begins every record with a schema ID.
  if (!isUtf8(bytes) || bytes.includes(0)) return `base64:${bytes.toString('base64')}`;
  const text = bytes.toString('utf8');
  return RESERVED.test(text) || REFORMATTED.test(text) || isChangedBySpreadsheets(text) ? `'${text}` : text;
}
