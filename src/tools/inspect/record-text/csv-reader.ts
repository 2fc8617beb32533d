/** Reads the rows of a CSV file, and checks them against its header. */
import { clipText } from '../../../common/base/text/clip-text.ts';
import { CsvRows } from '../../../common/base/text/csv-rows.ts';
import { isHeaderWithIndex, isTableBelow } from './csv-evidence.ts';
import {
  type CsvHeader,
  type CsvOptions,
  checkIsHeader,
  givenColumns,
  headerRemedy,
  INDEX,
  readHeader,
} from './csv-header.ts';
import { inputLimits } from './input-limits.ts';
import { checkIsText, checkUtf8, numberedLines } from './input-lines.ts';
import { badInput, failedRow, type InputRow } from './input-record.ts';

export interface CsvReadOptions extends CsvOptions {
  readonly encoding?: string | undefined;
  /** One character. Default: the first row decides. */
  readonly separator?: string | undefined;
  /** Called before the first row is returned, because that row shows whether the file has an index. */
  readonly onHeader?: (header: Pick<CsvHeader, 'kind' | 'names'>) => void;
}

const SHAPE_REMEDY =
  'The first row must name all columns, so delete any title above the header. Use one separator in all rows, and put cells with separators or line breaks in double quotes.';

const NAMES_REMEDY = 'Give one name for each column, and separate the names with commas.';

const WITHOUT_INDEX = 'write the file with index=False in pandas, or row.names=FALSE in R';

/** Rows of a larger batch outlive the young generation, which doubles the time and the memory. */
const MAX_BATCH_ROWS = 256;
const MAX_COMPARED_CELLS = 1000;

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
    for await (const { firstLine, lines, tooLong } of numberedLines(chunks, lineOptions)) {
      isParsing = true;
      if (tooLong !== undefined) throw tooLong;
      for (let at = 0; at < lines.length; at++)
        if (parser.add(lines[at]!, firstLine + at) >= MAX_BATCH_ROWS) yield parser.take();
      yield parser.take();
      isParsing = false;
    }
    isParsing = true;
    parser.end();
  } catch (error) {
    if (!isParsing) throw error;
    parser.fail(error);
    yield parser.take();
  }
}

/** Where the column names come from, for error messages. */
interface NameSource {
  readonly place: string;
  /** For a row that does not fit the names. */
  readonly remedy: string;
}

/** Collects the rows of a file, line by line. */
class CsvParser {
  readonly #options: CsvReadOptions;
  readonly #csv: CsvRows;
  #header: CsvHeader | undefined;
  /** The header's row, while its separator is tentative. Its errors would mislead if that turns out to be ambiguous. */
  #uncheckedHeader: { readonly cells: readonly string[]; readonly line: number } | undefined;
  #source: NameSource = { place: '', remedy: '' };
  /** Undefined until the first row below the header. */
  #hasIndex: boolean | undefined;
  /** In a file with one column, the parts of the first row that has pipes, until the next row is compared with it. */
  #firstPiped: readonly string[] | 'compared' | undefined;
  /** The first line of the current row. */
  #rowLine = 1;
  #batch = { rows: [] as InputRow[], bytes: 0 };
  #hasTakenRows = false;

  constructor(options: CsvReadOptions) {
    this.#options = options;
    this.#csv = new CsvRows({
      limits: inputLimits(),
      separator: options.separator,
      separatorTerm: options.terms.separator,
      columnCount: givenColumns(options)?.length,
      onAmbiguous: (separators) => {
        const names = separators.map((separator) => JSON.stringify(separator)).join(' or ');
        throw badInput(
          `the separator could be ${names}`,
          `Set ${options.terms.separator} to the one that the file uses.`,
        );
      },
    });
  }

  /** Returns the number of collected rows. Throws BAD_INPUT or BAD_ENCODING. */
  add(line: Buffer, number: number): number {
    this.#batch.bytes += line.length + 1;
    const text = line.toString();
    if (this.#header === undefined) checkIsText(line, this.#options.terms);
    if (text.includes('\ufffd')) checkUtf8(line, this.#options.terms);
    const cells = this.#csv.add(text);
    if (!this.#csv.isTentative) {
      this.#addUncheckedHeader();
      if (cells !== undefined) this.#addRow(cells, text);
    } else if (cells !== undefined) this.#uncheckedHeader ??= { cells, line: this.#rowLine };
    if (!this.#csv.isOpen) this.#rowLine = number + 1;
    return this.#batch.rows.length;
  }

  #addUncheckedHeader(): void {
    if (this.#uncheckedHeader === undefined) return;
    const [{ cells, line }, nextLine] = [this.#uncheckedHeader, this.#rowLine];
    this.#uncheckedHeader = undefined;
    this.#rowLine = line;
    this.#addRow(cells, '');
    this.#rowLine = nextLine;
  }

  #addRow(cells: readonly string[], lastLine: string): void {
    if (this.#header === undefined) {
      const given = givenColumns(this.#options);
      this.#header = readHeader(given ?? cells, this.#options);
      this.#source = given
        ? { place: this.#options.terms.columns, remedy: NAMES_REMEDY }
        : { place: `the header on line ${this.#rowLine}`, remedy: SHAPE_REMEDY };
      if (given === undefined || isHeader(lowercase(cells), lowercase(this.#header.columns))) return;
    }
    const header = this.#header;
    if (header.kind === 'objects' && cells.every((cell) => cell === '')) return;
    if (header.kind === 'objects' && this.#csv.separator === undefined)
      this.#checkSingleCell(cells[0]!, lastLine, header);
    checkCells(cells, header, this.#source);
    if (header.allowsIndex && this.#options.columns === undefined) this.#checkIndex(cells, lastLine, header);
    if (this.#hasIndex === undefined) this.#announce(header, header.allowsIndex && cells[0]!.trim() !== '');
    this.#batch.rows.push({ line: this.#rowLine, read: () => header.toRecord(cells) });
  }

  /** Data or a title can begin with an empty cell too, and would pass for a header with an index. */
  #checkIndex(cells: readonly string[], line: string, { columns }: CsvHeader): void {
    const { terms } = this.#options;
    const hasIndex = cells[0]!.trim() !== '';
    if (this.#hasIndex === hasIndex) return;
    const isFirst = this.#hasIndex === undefined;
    if (isFirst && !hasIndex) checkIsHeader(columns, terms);
    else if (!isFirst || !isHeaderWithIndex(columns, cells, line)) {
      const why = isFirst ? 'that row may be data or a title' : 'only some rows have a value there';
      const message = `column 1 has no name in ${this.#source.place}, and ${why}`;
      throw badInput(message, headerRemedy(terms));
    }
  }

  /** A title has no separator, so the rows below it would pass for one column. */
  #checkSingleCell(cell: string, line: string, { names }: CsvHeader): void {
    const isQuoted = !line.startsWith(cell);
    const message = `the row has several cells, but ${this.#source.place} has only one`;
    if (!isQuoted && /[;\t]/.test(cell)) throw badInput(message, this.#source.remedy);
    if (this.#firstPiped === 'compared' || this.#options.columns !== undefined) return;
    // Pipes also occur in text, so it takes what looks like a header and its first row.
    const parts = isQuoted ? [cell] : cell.split('|', MAX_COMPARED_CELLS);
    if (this.#firstPiped !== undefined && isTableBelow(names[0] ?? '', this.#firstPiped, parts)) {
      const asText = `If the file has one column, set ${this.#options.terms.columns} to first-row.`;
      throw badInput(message, `Delete any title above the header. ${asText}`);
    }
    if (this.#firstPiped !== undefined) this.#firstPiped = 'compared';
    else if (parts.length > 1) this.#firstPiped = parts;
  }

  #announce({ kind, names }: CsvHeader, hasIndex: boolean): void {
    this.#hasIndex = hasIndex;
    this.#options.onHeader?.({ kind, names: hasIndex ? [INDEX, ...names] : names });
  }

  end(): void {
    this.#csv.end();
    this.#addUncheckedHeader();
    if (this.#hasIndex === undefined && this.#header !== undefined) this.#announce(this.#header, false);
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

function checkCells(cells: readonly string[], header: CsvHeader, { place, remedy }: NameSource): void {
  const { kind, names, columns, allowsIndex, minCells } = header;
  if (cells.length < minCells) {
    throw badInput(`the row ends before the column "${clipText(columns[minCells - 1]!)}"`, remedy);
  }
  const unnamed = cells.findIndex((cell, at) => !columns[at] && cell.trim() !== '' && !(at === 0 && allowsIndex));
  if (unnamed === 0 && kind === 'records') {
    const message = 'this export has gained an unnamed first column, such as the index that pandas and R add';
    throw badInput(message, `Delete that column, or ${WITHOUT_INDEX}.`);
  }
  if (unnamed === 0 && names.includes(INDEX)) {
    const message = `column 1 has data, but no name in ${place}, and the name "${INDEX}" is taken`;
    throw badInput(message, `Name that column, or ${WITHOUT_INDEX}.`);
  }
  if (unnamed !== -1) throw badInput(`column ${unnamed + 1} has data, but no name in ${place}`, remedy);
  if (names.length > 1 && isHeader(cells, columns)) throw badInput('the row repeats the header', 'Delete this row.');
}

/** The first cell of a file that was appended can begin with a byte-order mark, which `trim` removes. */
function isHeader(cells: readonly string[], columns: readonly string[]): boolean {
  return columns.every((name, at) => cells[at]?.trim() === name);
}

function lowercase(texts: readonly string[]): string[] {
  return texts.map((text) => text.toLowerCase());
}
