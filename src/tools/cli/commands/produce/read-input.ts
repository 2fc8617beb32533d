/** Splits the files of `produce` into the pieces that become records. */
import { isUtf8 } from 'node:buffer';
import { SluiceError } from '../../../../common/base/errors.ts';
import { clipText } from '../../../../common/base/text/clip-text.ts';
import { visibleText } from '../../../../common/base/text/visible-text.ts';
import {
  knownLength,
  MAX_LINE_BYTES,
  readChunks,
  readWhole,
  STANDARD_STREAM,
} from '../../../../server/system/files/byte-source.ts';
import { readTextLines } from '../../../../server/system/files/text-source.ts';
import type { CellTypes, CsvHeader, RowKind } from '../../../inspect/record-text/csv-header.ts';
import { readCsv } from '../../../inspect/record-text/csv-reader.ts';
import { inputLimits } from '../../../inspect/record-text/input-limits.ts';
import { CLI_TERMS, failedRow, type InputRow, isLineTooLong } from '../../../inspect/record-text/input-record.ts';
import { isBlank, MAX_OPENING_LINE, ONE_PER_LINE, opensJson } from '../../../inspect/record-text/json-record.ts';
import { unreadableFile } from '../../input/input-file.ts';
import type { InputOptions, RecordParser } from '../../input/record-parser.ts';
import { printMessage } from '../../output/output.ts';

export interface ReadOptions extends InputOptions {
  readonly whole: boolean;
  readonly keyColumn?: string;
  readonly rows?: RowKind;
}

export interface InputPosition {
  readonly path: string;
  /** The first line is 1. */
  readonly line: number;
}

/** Bytes that the record parser has yet to parse, or a row that parses itself. */
export type Piece = Buffer | InputRow;

export interface Pieces {
  /** Each piece is one record. */
  readonly pieces: readonly Piece[];
  /** The number of input bytes consumed, including delimiters. */
  readonly length: number;
  /** Maps a 1-based piece number to its line. Undefined if a whole file is one record. */
  readonly placeOf: ((piece: number) => InputPosition) | undefined;
}

interface Pass {
  /** Files may be read twice, but only the pass that sends them prints warnings and headers. */
  readonly isSending?: boolean;
  readonly types?: CellTypes | undefined;
}

/** Only the first lines of a file are checked for UTF-8, so that the check does not lower throughput. */
const MAX_ENCODING_CHECK_LINES = 1000;
const AS_LINES = 'To send each line as a record anyway, add --format value.';

export async function* readPieces(
  paths: readonly string[],
  parser: RecordParser,
  options: ReadOptions,
  pass: Pass = {},
): AsyncGenerator<Pieces> {
  for (const path of paths) {
    try {
      if (options.whole) {
        const content = await readWhole(path, MAX_LINE_BYTES);
        yield { pieces: [content], length: content.length, placeOf: undefined };
      } else if (options.format === 'csv') yield* readRows(path, options, pass);
      else yield* readLinePieces(path, parser, options, pass);
    } catch (error) {
      throw error instanceof SluiceError ? error : unreadableFile(path, error);
    }
  }
}

/** Rejects files whose lines are not records, unless the options say how to split them. A pipe is checked as it is read. */
export async function checkFileTypes(paths: readonly string[], parser: RecordParser, options: ReadOptions) {
  if (!hasDefaultFormat(options)) return;
  for (const path of paths) {
    if (/\.csv$/i.test(path)) {
      throw new SluiceError('BAD_INPUT', `${path} is a CSV file, whose lines are not records (nothing was sent)`, {
        remedy: `To send its rows, add --format csv. ${AS_LINES}`,
      });
    }
    if (knownLength(path) === undefined) continue;
    for await (const { pieces } of readPieces([path], parser, options)) {
      if (pieces.some((piece) => !Buffer.isBuffer(piece) || !isBlank(piece))) break;
    }
  }
}

function hasDefaultFormat({ format, keySeparator, delimiter, whole }: ReadOptions): boolean {
  return !whole && (format ?? keySeparator ?? delimiter) === undefined;
}

async function* readRows(path: string, options: ReadOptions, { isSending, types }: Pass): AsyncGenerator<Pieces> {
  const { encoding, keyColumn } = options;
  const onHeader = ({ names, kind }: CsvHeader): void => {
    const meaning = kind === 'records' ? 'each row is an exported record' : 'each row is sent as a JSON object';
    const columns = `columns ${names.map((name) => JSON.stringify(clipText(name))).join(', ')}; ${meaning}`;
    if (isSending) printMessage(visibleText(path === STANDARD_STREAM ? columns : `${path}: ${columns}`));
  };
  const csv = { encoding, keyColumn, rows: options.rows, types, terms: CLI_TERMS, onHeader };
  for await (const { rows, bytes } of readCsv(readChunks(path), csv))
    yield { pieces: rows, length: bytes, placeOf: (piece) => ({ path, line: rows[piece - 1]!.line }) };
}

async function* readLinePieces(
  path: string,
  { delimiter, isDelimiterExact, acceptsRest }: RecordParser,
  options: ReadOptions,
  { isSending }: Pass,
): AsyncGenerator<Pieces> {
  const isJson = options.format === 'json';
  let linesBefore = 0;
  let awaitsFirstLine = hasDefaultFormat(options);
  let linesToCheck = isSending && !isDelimiterExact && !isJson ? MAX_ENCODING_CHECK_LINES : 0;
  const lines = readTextLines(path, {
    delimiter: isDelimiterExact ? delimiter : undefined,
    acceptsRest,
    encoding: options.encoding,
    maxLineBytes: isJson ? inputLimits().maxRowBytes : undefined,
    onCarriageReturn: isSending ? (line) => warnAboutCarriageReturn({ path, line }) : undefined,
  });
  try {
    for await (const pieces of lines) {
      const length = pieces.reduce((sum, piece) => sum + piece.length + delimiter.length, 0);
      const firstLine = linesBefore;
      const first = awaitsFirstLine ? pieces.findIndex((piece) => !isBlank(piece)) : -1;
      if (first !== -1) {
        awaitsFirstLine = false;
        checkFirstLine(pieces[first]!, { path, line: firstLine + first + 1 });
      }
      const invalid = pieces.slice(0, linesToCheck).findIndex((piece) => !isUtf8(piece));
      if (invalid !== -1) warnAboutEncoding({ path, line: firstLine + invalid + 1 });
      linesToCheck = invalid === -1 ? Math.max(0, linesToCheck - pieces.length) : 0;
      yield { pieces, length, placeOf: (piece) => ({ path, line: firstLine + piece }) };
      linesBefore += pieces.length;
    }
  } catch (error) {
    if (!isJson || !isLineTooLong(error)) throw error;
    const line = linesBefore + 1;
    yield { pieces: [failedRow(line, error)], length: 0, placeOf: () => ({ path, line }) };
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
  return path === STANDARD_STREAM ? `line ${line}` : `${path}:${line}`;
}
