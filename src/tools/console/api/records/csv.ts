/** Reads the records that `csvLine` writes. */
import { type Int64, parseInt64 } from '../../../../common/base/bytes/int64.ts';
import { CsvRows } from '../../../../common/base/text/csv-rows.ts';
import { wholeNumberFromJson } from '../../../../common/base/text/json-number.ts';
import { parseDate } from '../../../../common/base/text/parse-date.ts';
import { badInput, type InputRecord } from '../../../inspect/record-text/input-record.ts';
import { bytesFromBase64, headersFromJson } from '../../../inspect/record-text/json-record.ts';

const COLUMNS = ['partition', 'offset', 'timestamp', 'key', 'value', 'headers'] as const;
type Column = (typeof COLUMNS)[number];

const BASE64 = 'base64:';
const NULL = 'null';

/** Parses the rows of a CSV file. The first row contains the column names. */
export class CsvParser {
  readonly rows = new CsvRows();
  #columns: readonly Column[] | undefined;

  /**
   * Takes a line without its LF. Returns a record if the line completes a data row, otherwise undefined. Throws
   * BAD_INPUT.
   */
  parse(line: string): InputRecord | undefined {
    const cells = this.rows.add(line);
    if (cells === undefined) return undefined;
    if (this.#columns === undefined) {
      this.#readHeader(cells);
      return undefined;
    }
    // Some applications omit trailing empty cells. A row without a value cell, however, is more likely a fragment of a
    // broken row.
    if (cells.length <= this.#columns.indexOf('value')) {
      throw badInput(
        'the row ends before the column "value"',
        'Use the same separator in all rows, and put cells that contain line breaks in double quotes.',
      );
    }
    if (cells.length > this.#columns.length && cells.slice(this.#columns.length).some((cell) => cell !== '')) {
      throw badInput(`the row has ${cells.length} cells, but there are ${this.#columns.length} columns`, QUOTES_REMEDY);
    }
    const cell = (column: Column): string => cells[this.#columns!.indexOf(column)] ?? '';
    const [key, value, partition, timestamp, headers] = [
      cell('key'),
      cell('value'),
      cell('partition').trim(),
      cell('timestamp').trim(),
      cell('headers'),
    ] as [string, string, string, string, string];
    return {
      key: key === '' ? null : cellBytes(key),
      value: value === NULL ? null : cellBytes(value),
      partition: partition === '' ? undefined : partitionOf(partition),
      timestamp: timestamp === '' ? undefined : timestampOf(timestamp),
      headers: headers === '' ? undefined : headersFromJson(headers),
    };
  }

  #readHeader(cells: readonly string[]): void {
    const names = cells.map((name) => name.trim().toLowerCase());
    // Spreadsheets often end rows with separators.
    while (names.at(-1) === '') names.pop();
    const unknown = names.find((name) => !(COLUMNS as readonly string[]).includes(name));
    if (unknown !== undefined || !names.includes('value')) {
      const what =
        unknown === undefined ? 'the header row has no "value" column' : `the column "${unknown}" is unknown`;
      throw badInput(what, `Name the columns in the first row. Valid columns are ${COLUMNS.join(', ')}.`);
    }
    const repeated = names.find((name, index) => names.indexOf(name) !== index);
    if (repeated !== undefined) throw badInput(`the column "${repeated}" occurs twice`);
    this.#columns = names as Column[];
  }
}

const QUOTES_REMEDY = 'Put cells with separators in double quotes.';

function cellBytes(cell: string): Buffer {
  if (cell.startsWith("'")) return Buffer.from(cell.slice(1));
  return cell.startsWith(BASE64) ? bytesFromBase64(cell.slice(BASE64.length)) : Buffer.from(cell);
}

function partitionOf(cell: string): number {
  const partition = wholeNumberFromJson(cell);
  if (partition !== undefined) return partition;
  throw badInput(`"${cell}" is not a partition number`);
}

function timestampOf(cell: string): Int64 {
  const time = /^\d+$/.test(cell) ? parseInt64(cell) : parseDate(cell);
  if (time !== undefined) return time;
  throw badInput(
    `"${cell}" is not a time`,
    'Use milliseconds since the epoch, or a timestamp such as 2026-05-01T12:00:00Z.',
  );
}
