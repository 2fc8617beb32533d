/** Splits the lines of a CSV file into rows and cells (RFC 4180) with Papa Parse, as the lines arrive. */
import type * as Papa from 'papaparse';
import { SluiceError } from '../errors.ts';
import { loadPackage } from '../process/load-package.ts';

/** Spreadsheets choose the separator based on the system locale. On a tie, the one that is rarest in text wins. */
const SEPARATORS = ['\t', ';', ','];
/** Text often contains it, so it separates only a header that has none of the others. */
const PIPE = '|';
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

/**
 * The first row determines the separator. A quote is special only at the start of a cell, so `12" pipe` is text.
 *
 * The library gets one line at a time. Its own streaming has no limit for a row, does not count lines, and joins rows
 * in a file with mixed line endings.
 */
export class CsvRows {
  /** Undefined if the first row has only one cell. */
  separator: string | undefined;
  readonly #limits: RowLimits;
  readonly #columnCount: number | undefined;
  #parser: Papa.Parser | undefined;
  /** The cells so far of a row whose last cell continues on the next line. */
  #open: string[] | undefined;
  /** The lines that have yet to be appended to the last cell of `#open`. */
  readonly #continued: string[] = [];
  #characters = 0;
  #items = 0;

  /** Limits are needed unless the whole text is in memory anyway. `columnCount` is for a file without a header. */
  constructor(limits: RowLimits = { maxRowBytes: Infinity, maxItems: Infinity }, columnCount?: number) {
    this.#limits = limits;
    this.#columnCount = columnCount;
  }

  /** Whether the next line continues a quoted cell. */
  get isOpen(): boolean {
    return this.#open !== undefined;
  }

  /** Takes a line without its LF. Returns the cells if the line ends a row that is not empty. Throws BAD_INPUT. */
  add(line: string): string[] | undefined {
    const text = line.endsWith('\r') ? line.slice(0, -1) : line;
    const parser = this.#parser ?? this.#begin(text);
    if (parser === undefined) return undefined;
    this.#checkSize(line);
    const open = this.#open;
    const { data, errors }: Papa.ParseResult<string[]> = parser.parse(open ? `"${text}` : text, 0, false);
    const cells = data[0] ?? [];
    if (text.includes('\r')) checkCarriageReturns(text, cells, open !== undefined);
    if (errors[0]?.code === 'InvalidQuotes') throw malformed('a quoted cell has text after its closing quote');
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
    if (this.isOpen) throw malformed('a quoted cell has no closing quote');
  }

  /** Returns undefined for a line before the first row. */
  #begin(text: string): Papa.Parser | undefined {
    if (/^[\s,;|]*$/.test(text)) return undefined;
    const named = SEPARATOR_LINE.exec(text);
    if (named?.[1] === '') return undefined;
    this.separator = named?.[1] ?? separatorOfData(text, this.#columnCount) ?? separatorOf(text);
    const { Parser } = loadPackage('papaparse') as typeof Papa;
    this.#parser = new Parser({ delimiter: this.separator ?? ',', newline: '\n' });
    return named === null ? this.#parser : undefined;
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

/** The most frequent separator outside of quotes. */
function separatorOf(row: string): string | undefined {
  const start = row.slice(0, LONG_LINE_CHARACTERS);
  const betweenPipes = start.replace(/(?<=^|\|)(?:"[^"]*")+/g, '');
  if (!/[,;\t]/.test(betweenPipes)) return betweenPipes.includes(PIPE) ? PIPE : undefined;
  const bare = start.replace(/(?<=^|[,;\t])(?:"[^"]*")+/g, '');
  const counts = SEPARATORS.map((separator) => bare.split(separator).length - 1);
  const most = Math.max(...counts);
  return most === 0 ? undefined : SEPARATORS[counts.indexOf(most)];
}

/** The separator that gives the right number of cells. In data, the most frequent one may be a decimal comma. */
function separatorOfData(row: string, columnCount = 1): string | undefined {
  if (columnCount === 1) return undefined;
  const bare = row.slice(0, LONG_LINE_CHARACTERS).replace(/(?<=^|[,;\t|])(?:"[^"]*")+/g, '');
  const fitting = [...SEPARATORS, PIPE].filter((separator) => bare.split(separator).length === columnCount);
  if (fitting.length <= 1) return fitting[0];
  const message = `the separator could be ${fitting.map((each) => JSON.stringify(each)).join(' or ')}`;
  throw new SluiceError('BAD_INPUT', message, { remedy: 'Add a header, or a first line such as sep=; to the file.' });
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

function malformed(message: string): SluiceError {
  return new SluiceError('BAD_INPUT', message, { remedy: QUOTES_REMEDY });
}
