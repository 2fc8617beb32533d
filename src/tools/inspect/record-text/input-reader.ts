/** Turns a file into records with their line numbers, for `sluice produce` and the console's import. */
import { isUtf8 } from 'node:buffer';
import type { LineOptions } from '../../../server/system/files/text-source.ts';
import { type CsvReadOptions, readCsv } from './csv-reader.ts';
import { inputLimits } from './input-limits.ts';
import { checkIsText, checkUtf8, numberedLines } from './input-lines.ts';
import { badInput, failedRow, type InputRecord, type InputRow, type InputTerms } from './input-record.ts';
import { isBlank, parseJsonRecord } from './json-record.ts';

export type ReadOptions = CsvReadOptions &
  Pick<LineOptions, 'delimiter'> &
  ({ readonly format: 'csv' | 'json' | 'text' } | ByteOptions);

/** The lines are sent byte for byte, so they may be binary. */
interface ByteOptions extends Pick<LineOptions, 'acceptsRest' | 'onCarriageReturn'> {
  readonly format: 'bytes';
  /** Returns undefined to skip the line. */
  readonly parse: (line: Buffer) => InputRecord | undefined;
  /** Called for the first line that is not blank, before any line of its batch is returned. */
  readonly onFirstLine?: ((bytes: Buffer, line: number) => void) | undefined;
  /** Called at most once, and only for the first lines. */
  readonly onNotUtf8?: ((line: number) => void) | undefined;
}

/** Consecutive lines or CSV rows. They have no objects of their own, which would slow down the reading of plain lines. */
export interface InputBatch {
  readonly count: number;
  /** The input that they took, including delimiters. */
  readonly bytes: number;
  /** Undefined for a line that is skipped. Throws if it is invalid. */
  readonly read: (index: number) => InputRecord | undefined;
  /** A file begins with line 1. */
  readonly lineOf: (index: number) => number;
}

/** Checking every line of binary-safe input would lower the throughput. */
const MAX_ENCODING_CHECK_LINES = 1000;
const CARRIAGE_RETURN = 0x0d;

export async function* readInput(
  chunks: AsyncIterable<Buffer>,
  options: ReadOptions,
): AsyncGenerator<InputBatch, void, void> {
  if (options.format !== 'csv') return yield* readLines(chunks, options);
  for await (const { rows, bytes } of readCsv(chunks, options)) yield batchOf(rows, bytes);
}

async function* readLines(chunks: AsyncIterable<Buffer>, options: ReadOptions): AsyncGenerator<InputBatch, void, void> {
  const { format, terms, delimiter } = options;
  const raw = options.format === 'bytes' ? options : undefined;
  const maxLineBytes = raw === undefined ? inputLimits().maxRowBytes : undefined;
  let onNotUtf8 = raw?.onNotUtf8;
  let firstText: number | undefined;
  const parse = (bytes: Buffer, line: number): InputRecord | undefined => {
    if (raw !== undefined) return raw.parse(bytes);
    if (isBlank(bytes)) return undefined;
    if (line === firstText) checkIsText(bytes, terms);
    return format === 'json' ? parseJsonRecord(bytes, terms) : parseText(bytes, terms);
  };
  for await (const { firstLine, lines, tooLong } of numberedLines(chunks, { ...options, maxLineBytes })) {
    if (tooLong !== undefined) return yield batchOf([failedRow(firstLine, tooLong)], 0);
    const first = firstText === undefined ? lines.findIndex((line) => !isBlank(line)) : -1;
    if (first !== -1) {
      firstText = firstLine + first;
      raw?.onFirstLine?.(lines[first]!, firstText);
    }
    if (onNotUtf8 !== undefined && firstLine <= MAX_ENCODING_CHECK_LINES) {
      const invalid = lines.slice(0, MAX_ENCODING_CHECK_LINES + 1 - firstLine).findIndex((line) => !isUtf8(line));
      if (invalid !== -1) {
        onNotUtf8(firstLine + invalid);
        onNotUtf8 = undefined;
      }
    }
    yield {
      count: lines.length,
      bytes: lines.reduce((sum, line) => sum + line.length + (delimiter?.length ?? 1), 0),
      read: (index) => parse(lines[index]!, firstLine + index),
      lineOf: (index) => firstLine + index,
    };
  }
}

function batchOf(rows: readonly InputRow[], bytes: number): InputBatch {
  return { count: rows.length, bytes, read: (index) => rows[index]!.read(), lineOf: (index) => rows[index]!.line };
}

function parseText(line: Buffer, terms: InputTerms): InputRecord {
  checkUtf8(line, terms);
  if (!line.includes(CARRIAGE_RETURN)) return { value: line };
  throw badInput(
    'some lines of the file end with CR, and others with LF',
    'Save the file with LF or CRLF line endings.',
  );
}
