/** Parses the input of `produce`: a delimiter separates the records, and each is a value, a key and a value, JSON, or a template. */
import { type Int64, parseInt64 } from '../../../common/base/bytes/int64.ts';
import { SluiceError } from '../../../common/base/errors.ts';
import { parseDate } from '../../../common/base/text/parse-date.ts';
import { badInput, type InputRecord } from '../../../server/inspect/record-text/input-record.ts';
import { parseJsonRecord } from '../../../server/inspect/record-text/json-record.ts';
import { decoderOf, shownText } from '../../../server/system/files/text-source.ts';
import { unescaped } from '../output/record-format.ts';
import { invalidArgument } from './arguments.ts';

export interface RecordParser {
  /** The bytes that end a record. */
  readonly delimiter: Buffer;
  /** Whether the user chose the delimiter. Otherwise CRLF ends a record too. */
  readonly isDelimiterExact: boolean;
  /** Throws BAD_INPUT if the bytes do not have the expected format. */
  readonly parse: (piece: Buffer) => InputRecord;
  /** Whether the input names the topic of each record. */
  readonly namesTopics: boolean;
}

export interface InputOptions {
  readonly format?: string;
  readonly encoding?: string;
  readonly delimiter?: string;
  readonly keySeparator?: string;
}

const NEWLINE = Buffer.from('\n');

/** Throws INVALID_ARGUMENT. */
export function createRecordParser(options: InputOptions): RecordParser {
  const { format, delimiter, keySeparator } = options;
  checkEncoding(options.encoding);
  const end = delimiter === undefined ? NEWLINE : unescaped('--delimiter', delimiter);
  if (end.length === 0) throw new SluiceError('INVALID_ARGUMENT', '--delimiter: give at least one character');
  const ending = { delimiter: end, isDelimiterExact: delimiter !== undefined };
  if (format === undefined) {
    return {
      ...ending,
      parse: keySeparator === undefined ? parseValue : keyValueParser(keySeparator),
      namesTopics: false,
    };
  }
  if (keySeparator !== undefined) throw new SluiceError('INVALID_ARGUMENT', 'give one of --format and --key-separator');
  if (format === 'value') return { ...ending, parse: parseValue, namesTopics: false };
  if (format === 'json') return { ...ending, parse: (line) => parseJsonRecord(line), namesTopics: false };
  const { end: templateEnd, ...template } = parseTemplate(format);
  if (templateEnd.length === 0) return { ...template, ...ending };
  return { ...template, delimiter: templateEnd, isDelimiterExact: !templateEnd.equals(NEWLINE) };
}

function checkEncoding(encoding: string | undefined): void {
  if (encoding === undefined) return;
  try {
    decoderOf(encoding);
  } catch {
    throw invalidArgument(
      '--encoding',
      encoding,
      'give the name of an encoding, as in windows-1252, utf-16le or shift_jis',
    );
  }
}

const parseValue = (value: Buffer): InputRecord => ({ value });

function keyValueParser(keySeparator: string): (line: Buffer) => InputRecord {
  const separator = unescaped('--key-separator', keySeparator);
  if (separator.length === 0) throw new SluiceError('INVALID_ARGUMENT', '--key-separator: give at least one character');
  return (line) => {
    const at = line.indexOf(separator);
    if (at === -1) {
      throw new SluiceError(
        'KEY_SEPARATOR_MISSING',
        `a line has no key separator "${keySeparator}": ${shownText(line)}`,
        {
          remedy: 'Correct --key-separator, or leave it out if the lines have no keys.',
        },
      );
    }
    return { key: line.subarray(0, at), value: line.subarray(at + separator.length) };
  };
}

/** The fields that a template can have. */
export const INPUT_TOKENS: Readonly<Record<string, string>> = {
  k: 'key',
  v: 'value',
  s: 'value',
  t: 'topic',
  p: 'partition',
  T: 'timestamp in milliseconds',
};

interface Template {
  /** The text after the last field, which ends a record. */
  readonly end: Buffer;
  readonly parse: (piece: Buffer) => InputRecord;
  readonly namesTopics: boolean;
}

/** Parses a template such as `%k=%v\n`. The text between two fields separates them. */
function parseTemplate(format: string): Template {
  const parts = format.match(/%.?|(?:[^%])+/gs) ?? [];
  const fields: string[] = [];
  /** The text before each field, and after the last one. */
  const texts: Buffer[] = [Buffer.alloc(0)];
  for (const part of parts) {
    const isField = part.startsWith('%') && part !== '%%';
    if (isField) {
      fields.push(parseField(part));
      texts.push(Buffer.alloc(0));
    } else
      texts[texts.length - 1] = Buffer.concat([
        texts.at(-1)!,
        part === '%%' ? Buffer.from('%') : unescaped('--format', part),
      ]);
  }
  if (!fields.includes('v')) {
    throw new SluiceError('INVALID_ARGUMENT', `--format ${format}: give value, json, or a template with %v`);
  }
  const adjacent = texts.slice(1, -1).findIndex((text) => text.length === 0);
  if (adjacent !== -1) {
    throw new SluiceError('INVALID_ARGUMENT', `--format ${format}: put text between the fields, which separates them`);
  }
  const parse = (piece: Buffer): InputRecord => recordOf(splitFields(piece, texts, fields, format));
  return { end: texts.at(-1)!, parse, namesTopics: fields.includes('t') };
}

function parseField(part: string): string {
  const name = part.slice(1);
  if (Object.hasOwn(INPUT_TOKENS, name)) return name === 's' ? 'v' : name;
  const allowed = Object.keys(INPUT_TOKENS).map((each) => `%${each}`);
  throw new SluiceError('INVALID_ARGUMENT', `--format: ${part} is not a field; allowed: ${allowed.join(' ')} %%`);
}

function splitFields(
  piece: Buffer,
  texts: readonly Buffer[],
  fields: readonly string[],
  format: string,
): Map<string, Buffer> {
  const found = new Map<string, Buffer>();
  const before = texts[0]!;
  if (!piece.subarray(0, before.length).equals(before)) throw mismatch(piece, format);
  let from = before.length;
  for (const [index, name] of fields.entries()) {
    const isLast = index === fields.length - 1;
    const after = texts[index + 1]!;
    const end = isLast ? piece.length : piece.indexOf(after, from);
    if (end === -1) throw mismatch(piece, format);
    found.set(name, piece.subarray(from, end));
    from = end + after.length;
  }
  return found;
}

function recordOf(fields: ReadonlyMap<string, Buffer>): InputRecord {
  const number = (name: 'p' | 'T'): Int64 => {
    const text = fields.get(name)!.toString();
    const value = /^\d+$/.test(text) ? parseInt64(text) : name === 'T' ? parseDate(text) : undefined;
    if (value !== undefined && value >= 0 && (name === 'T' || typeof value === 'number')) return value;
    throw badInput(`%${name}: "${text}" is not a ${INPUT_TOKENS[name]}`);
  };
  return {
    ...(fields.has('t') && { topic: fields.get('t')!.toString() }),
    ...(fields.has('p') && { partition: Number(number('p')) }),
    ...(fields.has('T') && { timestamp: number('T') }),
    key: fields.get('k') ?? null,
    value: fields.get('v')!,
  };
}

function mismatch(piece: Buffer, format: string): SluiceError {
  return badInput(`a record does not match --format ${format}: ${shownText(piece)}`);
}
