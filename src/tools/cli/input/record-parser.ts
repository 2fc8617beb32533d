/** Parses the input of `produce`: a delimiter separates the records, and each is a value, a key and a value, or a template. */
import { SluiceError } from '../../../common/base/errors.ts';
import { decoderOf } from '../../../server/system/files/text-decoding.ts';
import { shownText } from '../../../server/system/files/text-source.ts';
import type { InputRecord } from '../../inspect/record-text/input-record.ts';
import { unescaped } from '../output/record-format.ts';
import { invalidArgument } from './arguments.ts';
import { parseTemplate } from './record-template.ts';

export interface RecordParser {
  /** The bytes that end a record. */
  readonly delimiter: Buffer;
  /** Whether the user chose the delimiter. Otherwise CRLF ends a record too. */
  readonly isDelimiterExact: boolean;
  /** Throws BAD_INPUT if the bytes do not have the expected format. */
  readonly parse: (piece: Buffer) => InputRecord;
  /** Decides whether the input after the last delimiter is a record. Throws BAD_INPUT if it shows that the format is wrong. */
  readonly acceptsRest?: (rest: Buffer) => boolean;
  /** Whether the input names the topic of each record. */
  readonly namesTopics: boolean;
  /** The separator of a CSV file, if the user chose one. */
  readonly cellSeparator?: string | undefined;
}

export interface InputOptions {
  readonly format?: string;
  readonly encoding?: string;
  readonly delimiter?: string;
  readonly keySeparator?: string;
  readonly separator?: string;
}

const NEWLINE = Buffer.from('\n');

/** Throws INVALID_ARGUMENT. */
export function createRecordParser(options: InputOptions): RecordParser {
  const { format, delimiter, keySeparator } = options;
  checkEncoding(options.encoding);
  const end = delimiter === undefined ? NEWLINE : unescaped('--delimiter', delimiter);
  if (end.length === 0) throw new SluiceError('INVALID_ARGUMENT', '--delimiter: specify at least one character');
  const ending = { delimiter: end, isDelimiterExact: delimiter !== undefined };
  if (format === undefined) {
    return {
      ...ending,
      parse: keySeparator === undefined ? parseValue : keyValueParser(keySeparator),
      namesTopics: false,
    };
  }
  if (keySeparator !== undefined)
    throw new SluiceError('INVALID_ARGUMENT', 'specify either --format or --key-separator');
  if (format === 'csv' && delimiter !== undefined)
    throw invalidArgument('--delimiter', delimiter, 'to set the separator of a CSV file, use --separator');
  // `readInput` parses CSV and JSON itself.
  if (['value', 'csv', 'json'].includes(format))
    return { ...ending, parse: parseValue, namesTopics: false, cellSeparator: cellSeparatorOf(options.separator) };
  if (format === 'key-value')
    throw invalidArgument('--format', format, "to read such lines, use --key-separator '\\t'");
  const template = parseTemplate(format, end);
  if (delimiter !== undefined && !template.delimiter.equals(end))
    throw invalidArgument(
      '--delimiter',
      delimiter,
      'the text after the last field of --format already ends each record',
    );
  return { ...template, isDelimiterExact: delimiter !== undefined || !template.delimiter.equals(NEWLINE) };
}

function cellSeparatorOf(written: string | undefined): string | undefined {
  if (written === undefined) return undefined;
  const separator = unescaped('--separator', written).toString();
  if (/^[^"\r\n\ufeff\ufffd]$/.test(separator)) return separator;
  const remedy = "specify one character other than a quote or a line break, as in ';', or '\\t' for a tab";
  throw invalidArgument('--separator', written, remedy);
}

function checkEncoding(encoding: string | undefined): void {
  if (encoding === undefined) return;
  try {
    decoderOf(encoding);
  } catch {
    throw invalidArgument(
      '--encoding',
      encoding,
      'specify the name of an encoding, as in windows-1252, utf-16le, cp949 or shift_jis',
    );
  }
}

const parseValue = (value: Buffer): InputRecord => ({ value });

function keyValueParser(keySeparator: string): (line: Buffer) => InputRecord {
  const separator = unescaped('--key-separator', keySeparator);
  if (separator.length === 0)
    throw new SluiceError('INVALID_ARGUMENT', '--key-separator: specify at least one character');
  return (line) => {
    const at = line.indexOf(separator);
    if (at === -1) {
      throw new SluiceError(
        'KEY_SEPARATOR_MISSING',
        `a line has no key separator "${keySeparator}": ${shownText(line)}`,
        {
          remedy: 'Correct --key-separator, or omit it if the lines have no keys.',
        },
      );
    }
    return { key: line.subarray(0, at), value: line.subarray(at + separator.length) };
  };
}
