/** Splits the lines of a CSV file into rows and cells (RFC 4180) with Papa Parse, as the lines arrive. */
import type * as Papa from 'papaparse';
import { SluiceError } from '../errors.ts';
import { loadPackage } from '../process/load-package.ts';
import { cellCounts, endsInQuotedCell, MAX_EXAMINED_CHARACTERS, separatorOf } from './csv-separator.ts';

/** A first line that tells Excel the separator. */
const SEPARATOR_LINE = /^"?sep=([^"]?)"?[,;\t]*$/i;
/** A shorter line costs little memory, whatever it contains. */
const LONG_LINE_CHARACTERS = 16 * 1024;
/** Appending each line to a cell would keep two objects per line, many times the size of a short line. */
const LINES_PER_APPEND = 1024;
const QUOTES_REMEDY = 'Enclose the cell in double quotes, and double each quote inside it.';

export interface RowLimits {
  readonly maxRowBytes: number;
  /** Limits what the parser allocates an object for, such as cells and lines. */
  readonly maxItems: number;
}

type Rival = readonly [separator: string, cellCount: number];

export interface CsvRowsOptions {
  /** Needed unless the whole text is in memory anyway. */
  readonly limits?: RowLimits;
  /** Overrides what the file suggests. */
  readonly separator?: string | undefined;
  /** How the user sets `separator`, for error messages. */
  readonly separatorTerm?: string;
  /** For a file without a header. */
  readonly columnCount?: number | undefined;
  /** Called if several separators fit the file. Throw to reject it. */
  readonly onAmbiguous?: (separators: readonly string[]) => void;
}

/**
 * By default, the first row determines the separator. A quote is special only at the start of a cell, so `12" pipe` is text.
 *
 * The library gets one line at a time. Its own streaming has no limit for a row, does not count lines, and joins rows
 * in a file with mixed line endings.
 */
export class CsvRows {
  /** Undefined if the first row has only one cell. */
  separator: string | undefined;
  readonly #limits: RowLimits;
  readonly #options: CsvRowsOptions;
  #parser: Papa.Parser | undefined;
  /** The lines so far of a row that has a say in the separator, and so cannot be parsed until it is complete. */
  #held = '';
  /** The other separators that split a comma-separated header, until the next row is compared. */
  #rivals: Rival[] = [];
  /** The cells so far of a row whose last cell continues on the next line. */
  #open: string[] | undefined;
  /** The lines that have yet to be appended to the last cell of `#open`. */
  readonly #continued: string[] = [];
  #characters = 0;
  #items = 0;

  constructor(options: CsvRowsOptions = {}) {
    this.#limits = options.limits ?? { maxRowBytes: Infinity, maxItems: Infinity };
    this.#options = options;
  }

  /** Whether the next line continues a quoted cell. */
  get isOpen(): boolean {
    return this.#open !== undefined || this.#held !== '';
  }

  /** Whether the next row may still show that the separator is ambiguous. */
  get isTentative(): boolean {
    return this.#rivals.length > 0;
  }

  /** Takes a line without its LF. Returns the cells if the line ends a row that is not empty. Throws BAD_INPUT. */
  add(line: string): string[] | undefined {
    const isDecided = this.#parser !== undefined && !this.isTentative;
    const complete = isDecided ? line : this.#completeRow(line);
    if (complete === undefined) return undefined;
    const text = complete.endsWith('\r') ? complete.slice(0, -1) : complete;
    if (this.isTentative) this.#compareRivals(text);
    const parser = this.#parser ?? this.#begin(text);
    return parser === undefined ? undefined : this.#parse(parser, complete, text);
  }

  /** `text` is `line` without a final CR. */
  #parse(parser: Papa.Parser, line: string, text: string): string[] | undefined {
    this.#checkSize(line);
    const open = this.#open;
    const { data, errors }: Papa.ParseResult<string[]> = parser.parse(open ? `"${text}` : text, 0, false);
    const cells = data[0] ?? [];
    // The held lines were several rows, so the quote that joined them did not begin a cell.
    if (data.length > 1) throw this.#malformedHeldRow('a cell has a stray quote');
    if (text.includes('\r')) checkCarriageReturns(text, cells, open !== undefined);
    if (errors[0]?.code === 'InvalidQuotes') {
      // The quotes of a header may be valid with another separator.
      this.#reportRivals(this.#rivals);
      throw malformed('a quoted cell has text after its closing quote');
    }
    // The library returns an unterminated cell as it is written.
    if (errors.length > 0) cells.push(`${cells.pop()!.replaceAll('""', '"')}${line.slice(text.length)}\n`);
    if (open !== undefined) {
      const hasEnded = cells.length > 1 || errors.length === 0;
      if (this.#continued.push(cells[0]!) === LINES_PER_APPEND || hasEnded)
        open[open.length - 1] += this.#continued.splice(0).join('');
      for (const cell of cells.slice(1)) open.push(cell);
    }
    this.#items += cells.length;
    this.#open = errors.length > 0 ? (open ?? cells) : undefined;
    if (this.isOpen) return undefined;
    return open ?? (cells.every((cell) => cell.trim() === '') && !text.includes('"') ? undefined : cells);
  }

  /** Call it after the last line. Throws BAD_INPUT. */
  end(): void {
    const message = 'a quoted cell has no closing quote';
    if (this.isOpen) throw this.#held === '' ? malformed(message) : this.#malformedHeldRow(message);
  }

  /** Joins the lines of a row, as far as they are examined. Returns undefined until then. */
  #completeRow(line: string): string | undefined {
    const row = this.#held + line;
    const continues =
      this.#options.separator === undefined &&
      row.length < MAX_EXAMINED_CHARACTERS &&
      endsInQuotedCell(this.#held === '' ? line : `"${line}`);
    this.#held = continues ? `${row}\n` : '';
    return continues ? undefined : row;
  }

  /** For a quote that may have followed a character that is not the separator. */
  #malformedHeldRow(message: string): SluiceError {
    const term = this.#options.separatorTerm;
    return malformed(message, term && `${QUOTES_REMEDY} If the quote does not begin a cell, set ${term}.`);
  }

  /** Returns undefined for a line before the first row. */
  #begin(text: string): Papa.Parser | undefined {
    if (/^[\s,;|]*$/.test(text)) return undefined;
    const named = SEPARATOR_LINE.exec(text);
    if (named?.[1] === '') return undefined;
    this.separator = this.#options.separator ?? named?.[1] ?? this.#chooseSeparator(text);
    const { Parser } = loadPackage('papaparse') as typeof Papa;
    this.#parser = new Parser({ delimiter: this.separator ?? ',', newline: '\n' });
    return named === null ? this.#parser : undefined;
  }

  #chooseSeparator(row: string): string | undefined {
    const { columnCount, onAmbiguous } = this.#options;
    const [mostFrequent, counts] = [separatorOf(row), [...cellCounts(row)]];
    if (columnCount === undefined) {
      // Names and amounts often contain commas.
      if (mostFrequent === ',') this.#rivals = counts.filter(([separator]) => separator !== ',');
      return mostFrequent;
    }
    // In data, the most frequent one may be a decimal comma.
    const fitting = counts.filter(([, count]) => count === columnCount).map(([separator]) => separator);
    if (fitting.length > 1) onAmbiguous?.(fitting);
    return fitting[0] ?? mostFrequent;
  }

  #compareRivals(row: string): void {
    if (/^[\s,"]*$/.test(row)) return;
    const counts = cellCounts(row);
    this.#reportRivals(this.#rivals.splice(0).filter(([separator, count]) => counts.get(separator) === count));
  }

  #reportRivals(rivals: readonly Rival[]): void {
    if (rivals.length > 0) this.#options.onAmbiguous?.([',', ...rivals.map(([separator]) => separator)]);
  }

  #checkSize(line: string): void {
    if (!this.isOpen) this.#characters = this.#items = 0;
    this.#characters += line.length + 1;
    const marks = line.length < LONG_LINE_CHARACTERS ? 0 : countMarks(line, this.separator ?? ',');
    if (this.#characters <= this.#limits.maxRowBytes && this.#items + marks <= this.#limits.maxItems) return;
    if (this.isOpen) throw malformed('a quoted cell has no closing quote within the size limit for a row');
    throw new SluiceError('BAD_INPUT', 'the row is too large', { remedy: 'Check that the file is CSV.' });
  }
}

/** Each separator can become a cell, and each quote that is not doubled an error object. */
function countMarks(line: string, separator: string): number {
  let count = 0;
  for (let at = 0; at < line.length; at++) {
    if (line[at] === '"' && line[at + 1] === '"') at++;
    else if (line[at] === '"' || line[at] === separator) count++;
  }
  return count;
}

/** A CR outside of quotes was meant to end a row. */
function checkCarriageReturns(text: string, cells: readonly string[], isContinued: boolean): void {
  let at = isContinued ? -1 : 0;
  for (const cell of cells) {
    const isQuoted = at < 0 || text[at] === '"';
    if (!isQuoted && cell.includes('\r')) {
      const remedy = 'Save it with LF or CRLF line endings.';
      throw new SluiceError('BAD_INPUT', 'the file uses CR line endings', { remedy });
    }
    at += 1 + (isQuoted ? cell.replaceAll('"', '""').length + 2 : cell.length);
  }
}

function malformed(message: string, remedy = QUOTES_REMEDY): SluiceError {
  return new SluiceError('BAD_INPUT', message, { remedy });
}
