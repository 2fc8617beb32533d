/** Reads a CSV file for `sluice produce` and the console's import. */
import { isUtf8 } from 'node:buffer';
import { clipText } from '../../../common/base/text/clip-text.ts';
import { CsvRows } from '../../../common/base/text/csv-rows.ts';
import { notText } from '../../../server/system/files/text-decoding.ts';
import { badEncoding, textLines } from '../../../server/system/files/text-source.ts';
import { type CsvHeader, type CsvOptions, readHeader } from './csv-header.ts';
import { inputLimits } from './input-limits.ts';
import { badInput, failedRow, type InputRow, isLineTooLong } from './input-record.ts';

export interface CsvReadOptions extends CsvOptions {
  readonly encoding?: string | undefined;
  readonly onHeader?: (header: CsvHeader) => void;
}

const SHAPE_REMEDY =
  'The first row must name all columns, so delete any title above the header. Use one separator in all rows, and put cells with separators or line breaks in double quotes.';

/** Rows of a larger batch outlive the young generation, which doubles the time and the memory. */
const MAX_BATCH_ROWS = 256;

/** Yields batches of rows, and the number of bytes that they took. An invalid row is the last one. */
export async function* readCsv(
  chunks: AsyncIterable<Buffer>,
  options: CsvReadOptions,
): AsyncGenerator<{ readonly rows: readonly InputRow[]; readonly bytes: number }, void, void> {
  const parser = new CsvParser(options);
  const { encoding } = options;
  let isParsing = false;
  try {
    const lineOptions = { encoding, keepsCarriageReturns: true, maxLineBytes: inputLimits().maxRowBytes };
    for await (const lines of textLines(chunks, lineOptions)) {
      isParsing = true;
      for (const line of lines) if (parser.add(line) >= MAX_BATCH_ROWS) yield parser.take();
      yield parser.take();
      isParsing = false;
    }
    isParsing = true;
    parser.end();
  } catch (error) {
    if (!isParsing && !isLineTooLong(error)) throw error;
    parser.fail(error);
    yield parser.take();
  }
}

/** Collects the rows of a file, line by line. */
class CsvParser {
  readonly #options: CsvReadOptions;
  readonly #csv = new CsvRows(inputLimits());
  #header: CsvHeader | undefined;
  #headerLine = 0;
  #lines = 0;
  /** The first line of the current row. */
  #rowLine = 1;
  #batch = { rows: [] as InputRow[], bytes: 0 };
  #hasTakenRows = false;

  constructor(options: CsvReadOptions) {
    this.#options = options;
  }

  /** Returns the number of collected rows. Throws BAD_INPUT or BAD_ENCODING. */
  add(line: Buffer): number {
    this.#batch.bytes += line.length + 1;
    this.#lines++;
    // The header shows whether the file is text. A record may contain NUL.
    if (this.#header === undefined && line.includes(0)) throw notText();
    const text = line.toString();
    if (text.includes('\ufffd') && !isUtf8(line))
      throw badEncoding('the line is not UTF-8', line, this.#options.terms.encoding);
    const cells = this.#csv.add(text);
    if (cells !== undefined) this.#addRow(cells, text);
    if (!this.#csv.isOpen) this.#rowLine = this.#lines + 1;
    return this.#batch.rows.length;
  }

  #addRow(cells: readonly string[], lastLine: string): void {
    const header = this.#header;
    if (header === undefined) {
      this.#header = readHeader(cells, this.#options);
      this.#headerLine = this.#rowLine;
      this.#options.onHeader?.(this.#header);
    } else if (header.kind === 'records' || cells.some((cell) => cell !== '')) {
      if (header.kind === 'objects' && this.#csv.separator === undefined)
        checkSingleCell(cells[0]!, lastLine, this.#headerLine);
      checkCells(cells, header, this.#headerLine);
      this.#batch.rows.push({ line: this.#rowLine, read: () => header.toRecord(cells) });
    }
  }

  end(): void {
    this.#csv.end();
  }

  fail(error: unknown): void {
    // Below a title, the rows before the first mismatch are subtitles.
    const mayBeTitle = this.#header?.kind === 'objects' && this.#header.names.length === 1;
    if (mayBeTitle && !this.#hasTakenRows) this.#batch.rows = [];
    this.#batch.rows.push(failedRow(this.#rowLine, error));
  }

  take(): { readonly rows: readonly InputRow[]; readonly bytes: number } {
    const batch = this.#batch;
    this.#hasTakenRows ||= batch.rows.length > 0;
    this.#batch = { rows: [], bytes: 0 };
    return batch;
  }
}

function checkCells(cells: readonly string[], { names, columns, minCells }: CsvHeader, headerLine: number): void {
  if (cells.length < minCells) {
    throw badInput(`the row ends before the column "${clipText(columns[minCells - 1]!)}"`, SHAPE_REMEDY);
  }
  const unnamed = cells.findIndex((cell, at) => !columns[at] && cell.trim() !== '');
  if (unnamed !== -1)
    throw badInput(`column ${unnamed + 1} has data, but no name in the header on line ${headerLine}`, SHAPE_REMEDY);
  // The first cell of a file that was appended can begin with a byte-order mark, which `trim` removes.
  if (names.length > 1 && columns.every((name, at) => cells[at]?.trim() === name))
    throw badInput('the row repeats the header', 'Delete this row.');
}

/** A title has no separator, so the rows below it would pass for one column. */
function checkSingleCell(cell: string, line: string, headerLine: number): void {
  const isQuoted = !line.startsWith(cell);
  if (isQuoted || !/[;\t]/.test(cell)) return;
  throw badInput(`the row has several cells, but the header on line ${headerLine} has only one`, SHAPE_REMEDY);
}
