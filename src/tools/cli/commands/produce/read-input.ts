/** Reads the files of `produce` as its options say, and prints what the user should know about them. */
import { messageOf, SluiceError } from '../../../../common/base/errors.ts';
import { clipText } from '../../../../common/base/text/clip-text.ts';
import { visibleText } from '../../../../common/base/text/visible-text.ts';
import {
  knownLength,
  MAX_LINE_BYTES,
  readChunks,
  readWhole,
  STANDARD_STREAM,
} from '../../../../server/system/files/byte-source.ts';
import type { CellTypes, RowKind } from '../../../inspect/record-text/csv-header.ts';
import {
  type InputBatch,
  type ReadOptions as ReaderOptions,
  readInput,
} from '../../../inspect/record-text/input-reader.ts';
import { CLI_TERMS, type InputRecord } from '../../../inspect/record-text/input-record.ts';
import { isBlank, MAX_OPENING_LINE, ONE_PER_LINE, opensJson } from '../../../inspect/record-text/json-record.ts';
import { isWorkbook, SAVE_AS_CSV } from '../../../inspect/record-text/workbooks.ts';
import { unreadableFile } from '../../input/input-file.ts';
import type { InputOptions, RecordParser } from '../../input/record-parser.ts';
import { printMessage } from '../../output/output.ts';

export interface ReadOptions extends InputOptions {
  readonly whole: boolean;
  readonly columns?: string;
  readonly keyColumn?: string;
  readonly rows?: RowKind;
}

export interface InputPosition {
  readonly path: string;
  /** The first line is 1. Undefined if the whole file is one record. */
  readonly line: number | undefined;
}

export interface FileBatch extends Omit<InputBatch, 'lineOf'> {
  readonly placeOf: (index: number) => InputPosition;
}

interface Pass {
  /** Files may be read twice, but only the pass that sends them prints warnings and headers. */
  readonly isSending?: boolean;
  readonly types?: CellTypes | undefined;
  readonly skipsBlankLines?: boolean;
}

const AS_LINES = 'To send each line as a record anyway, add --format value.';

export async function* readFiles(
  paths: readonly string[],
  parser: RecordParser,
  options: ReadOptions,
  pass: Pass = {},
): AsyncGenerator<FileBatch> {
  for (const path of paths) {
    try {
      if (options.whole) {
        const value = await readWhole(path, MAX_LINE_BYTES);
        yield { count: 1, bytes: value.length, read: () => ({ value }), placeOf: () => ({ path, line: undefined }) };
        continue;
      }
      for await (const { lineOf, ...batch } of readInput(readChunks(path), readerOptions(path, parser, options, pass)))
        yield { ...batch, placeOf: (index) => ({ path, line: lineOf(index) }) };
    } catch (error) {
      throw error instanceof SluiceError ? error : unreadableFile(path, error);
    }
  }
}

/** Rejects files whose lines are not records, unless the options say how to split them. A pipe is checked as it is read. */
export async function checkFileTypes(paths: readonly string[], parser: RecordParser, options: ReadOptions) {
  const workbook = paths.find(isWorkbook);
  if (workbook !== undefined && (options.format === 'csv' || hasDefaultFormat(options)))
    throw new SluiceError('BAD_INPUT', `${workbook} is an Excel workbook (nothing was sent)`, { remedy: SAVE_AS_CSV });
  if (!hasDefaultFormat(options)) return;
  for (const path of paths) {
    if (/\.csv$/i.test(path)) {
      throw new SluiceError('BAD_INPUT', `${path} is a CSV file, whose lines are not records (nothing was sent)`, {
        remedy: `To send its rows, add --format csv. ${AS_LINES}`,
      });
    }
    if (knownLength(path) === undefined) continue;
    // The first line that is not blank is checked when it is read.
    for await (const { count, read } of readFiles([path], parser, options, { skipsBlankLines: true })) {
      if (Array.from({ length: count }).some((_, index) => read(index) !== undefined)) break;
    }
  }
}

function hasDefaultFormat({ format, keySeparator, delimiter, whole }: ReadOptions): boolean {
  return !whole && (format ?? keySeparator ?? delimiter) === undefined;
}

function readerOptions(path: string, parser: RecordParser, options: ReadOptions, pass: Pass): ReaderOptions {
  const { format, encoding, columns, keyColumn, rows } = options;
  const { isSending, types, skipsBlankLines } = pass;
  const shared = { encoding, terms: CLI_TERMS, delimiter: parser.isDelimiterExact ? parser.delimiter : undefined };
  if (format === 'json') return { ...shared, format };
  if (format === 'csv') {
    const onHeader: ReaderOptions['onHeader'] = ({ names, kind }) => {
      const meaning = kind === 'records' ? 'each row is an exported record' : 'each row is sent as a JSON object';
      const text = `columns ${names.map((name) => JSON.stringify(clipText(name))).join(', ')}; ${meaning}`;
      if (isSending) printMessage(visibleText(path === STANDARD_STREAM ? text : `${path}: ${text}`));
    };
    return { ...shared, format, separator: parser.cellSeparator, columns, keyColumn, rows, types, onHeader };
  }
  return {
    ...shared,
    format: 'bytes',
    acceptsRest: parser.acceptsRest,
    parse: (line) => (skipsBlankLines && isBlank(line) ? undefined : parseLine(line, parser, encoding)),
    onFirstLine: hasDefaultFormat(options) ? (bytes, line) => checkFirstLine(bytes, { path, line }) : undefined,
    onNotUtf8: isSending && !parser.isDelimiterExact ? (line) => warnAboutEncoding({ path, line }) : undefined,
    onCarriageReturn: isSending ? (line) => warnAboutCarriageReturn({ path, line }) : undefined,
  };
}

/** Returns undefined for a blank line that does not parse, because many programs end a file with one. */
function parseLine(line: Buffer, parser: RecordParser, encoding: string | undefined): InputRecord | undefined {
  try {
    return parser.parse(line);
  } catch (cause) {
    if (isBlank(line)) return undefined;
    if (!line.includes(0) || encoding !== undefined || !(cause instanceof SluiceError)) throw cause;
    const remedy = 'If the input is UTF-16 without a byte-order mark, add --encoding utf-16le or --encoding utf-16be.';
    throw new SluiceError(cause.code, `${messageOf(cause)} (it contains NUL bytes)`, { remedy, cause });
  }
}

function checkFirstLine(line: Buffer, position: InputPosition): void {
  if (line.length > MAX_OPENING_LINE || !opensJson(line.toString())) return;
  throw new SluiceError('BAD_INPUT', `${locationOf(position)}: this JSON document spans several lines`, {
    remedy: `To send it as one record, add --whole. ${ONE_PER_LINE} ${AS_LINES}`,
  });
}

function warnAboutEncoding(position: InputPosition): void {
  printMessage(
    `${locationOf(position)}: this is not UTF-8, and is sent byte for byte. ` +
      'To convert text, add --encoding with its encoding, such as windows-1252 or cp949.',
  );
}

/** A CR may be content, as in a logged progress bar, or a line ending written by another program. */
function warnAboutCarriageReturn(position: InputPosition): void {
  printMessage(`${locationOf(position)}: a CR is sent as part of the record, because other lines end with LF`);
}

export function locationOf({ line, path }: InputPosition): string {
  if (line === undefined) return path === STANDARD_STREAM ? 'standard input' : path;
  return path === STANDARD_STREAM ? `line ${line}` : `${path}:${line}`;
}
