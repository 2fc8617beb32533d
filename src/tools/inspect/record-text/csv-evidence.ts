/** Tells a CSV header from data, where the shape of a file fits both. */
import { clipText } from '../../../common/base/text/clip-text.ts';
import { parseDate } from '../../../common/base/text/parse-date.ts';

const NUMBER = /^[+-]?[.,]?\d[\d.,]*(?:e[+-]?\d+)?$/i;
const UUID = /^[\da-f]{8}(?:-[\da-f]{4}){3}-[\da-f]{12}$/i;
const ISO_DAY = /^\d{4}-\d\d-\d\d/;
/** With or without any locale's thousands separators. */
const DECIMAL = /^[+-]?(?:\d*|\d{1,3}([.,'’\s])(?:\d{2,3}\1)*\d{3}(?!\1))[.,]\d+$/;
/** Two digits may be a month or a week. */
const ZERO_PADDED = /^0\d{2,}$/;
/** Day, month and year in any locale's order, and perhaps a time. */
const LOCAL_DATE =
  /^(?:\d\d?([/-]|\. ?)(?:\d\d?|[a-z]{3})\1(?:\d\d){1,2}|\d{4}([/.-])\d\d?\2\d\d?)(?:$|,? +\d\d?:\d\d)/i;
/** How pandas and R begin the first row if they number the rows. */
const FIRST_ROW_NUMBER = /^(?:0|"1")[,;\t|]/;
/** A comment, a code fence, or a line such as `Source: shop`. */
const NOT_A_NAME = /^[#`]|: /;

/** Undefined for other text. */
function dataKindOf(cell: string): 'number' | 'date' | 'UUID' | undefined {
  const text = cell.trim();
  if (NUMBER.test(text)) return 'number';
  if (ISO_DAY.test(text) && parseDate(text) !== undefined) return 'date';
  return UUID.test(text) ? 'UUID' : undefined;
}

/**
 * Says why the first row is probably data, or returns undefined. Only the very first cell counts for a date, because a
 * table may well have one column per day.
 */
export function signOfData(cells: readonly string[]): string | undefined {
  const first = cells.find((cell) => cell !== '') ?? '';
  const kind = dataKindOf(first) ?? (LOCAL_DATE.test(first) ? 'date' : undefined);
  if (kind === 'number' || (kind !== undefined && cells[0] !== '')) return `begins with the ${kind} ${clipText(first)}`;
  const number = cells.find((cell) => DECIMAL.test(cell) || ZERO_PADDED.test(cell));
  return number === undefined ? undefined : `contains the number ${clipText(number)}`;
}

/** Whether this is how pandas writes the header of a table whose columns have no names: `,0,1,2`. */
export function isNumberedHeader(columns: readonly string[]): boolean {
  return columns.length > 1 && columns.every((name, at) => name === (at === 0 ? '' : String(at - 1)));
}

/**
 * Whether a first row that begins with an empty cell is a header, given the row below it, which has a value there. It could
 * also be a title, or data.
 */
export function isHeaderWithIndex(
  [, ...names]: readonly string[],
  [, ...cells]: readonly string[],
  line: string,
): boolean {
  return FIRST_ROW_NUMBER.test(line) || differsFromData(names, cells);
}

/** Whether two rows of a one-column file, split at `|`, are really the header and the first row of a table below a title. */
export function isTableBelow(title: string, names: readonly string[], cells: readonly string[]): boolean {
  if (names.length !== cells.length) return false;
  return NOT_A_NAME.test(title) || (names.every((name) => !/^\s*\d/.test(name)) && differsFromData(names, cells));
}

/** Whether some column has a number, date or UUID below a name that is not one. */
function differsFromData(names: readonly string[], cells: readonly string[]): boolean {
  return names.some((name, at) => {
    const kind = dataKindOf(cells[at] ?? '');
    return name.trim() !== '' && kind !== undefined && kind !== dataKindOf(name);
  });
}
