/** Tells a CSV header from data, where the shape of a file fits both. */
import { parseDate } from '../../../common/base/text/parse-date.ts';

const NUMBER = /^[+-]?[.,]?\d[\d.,]*(?:e[+-]?\d+)?$/i;
const UUID = /^[\da-f]{8}(?:-[\da-f]{4}){3}-[\da-f]{12}$/i;
const ISO_DAY = /^\d{4}-\d\d-\d\d/;
/** How pandas and R begin the first row if they number the rows. */
const FIRST_ROW_NUMBER = /^(?:0|"1")[,;\t|]/;
/** A comment, a code fence, or a line such as `Source: shop`. */
const NOT_A_NAME = /^[#`]|: /;

/** Undefined for other text. */
export function dataKindOf(cell: string): 'number' | 'date' | 'UUID' | undefined {
  const text = cell.trim();
  if (NUMBER.test(text)) return 'number';
  if (ISO_DAY.test(text) && parseDate(text) !== undefined) return 'date';
  return UUID.test(text) ? 'UUID' : undefined;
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
