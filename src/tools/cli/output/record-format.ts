/** The formats of `consume`: value, key-value, json, csv, and templates in the notation of kcat and rpk. */

import type { ConsumedRecord } from '../../../client/consumer/fetching/fetched-batch.ts';
import type { Int64 } from '../../../common/base/bytes/int64.ts';
import { SluiceError } from '../../../common/base/errors.ts';
import { exactTimestampOf } from '../../../common/base/exact-values.ts';
import { csvLine } from '../../inspect/record-text/csv-line.ts';
import { decodedJsonLine, jsonHeaders, jsonLine, jsonText } from '../../inspect/record-text/json-line.ts';
import type { UnpackedRecord } from './record-unpack.ts';
import type { OutputPiece } from './record-writer.ts';

/** Returns the output for a record, including the end of the line. `index` counts the printed records from 0. */
export type RecordFormatter = (record: UnpackedRecord, index: number) => readonly OutputPiece[];
type TokenFormatter = (record: UnpackedRecord, index: number) => OutputPiece;

const NEWLINE = Buffer.from('\n');
const TAB = Buffer.from('\t');
const NOTHING = Buffer.alloc(0);
const PERCENT = Buffer.from('%');

interface Token {
  readonly meaning: string;
  /** Formatters by modifier: `''` for `%v`, `hex` for `%v{hex}`. */
  readonly formatters: Readonly<Record<string, TokenFormatter>>;
}

const text = (of: (record: UnpackedRecord, index: number) => string | Int64): TokenFormatter => {
  return (record, index) => String(of(record, index));
};

function bytesToken(meaning: 'key' | 'value', of: (record: ConsumedRecord) => Buffer | null): Token {
  const formatters = {
    '': (record: ConsumedRecord) => of(record) ?? NOTHING,
    hex: text((record) => of(record)?.toString('hex') ?? ''),
    base64: text((record) => of(record)?.toString('base64') ?? ''),
    json: text((record) => jsonText(of(record), record.decoded?.[meaning])),
  };
  return { meaning, formatters };
}

/** The length in bytes, or -1 for null. `big32` is the binary form of kcat's `%R`. */
function lengthToken(meaning: string, of: (record: ConsumedRecord) => Buffer | null): Token {
  const stored = (record: UnpackedRecord): Buffer | null => of(record.packed ?? record);
  return {
    meaning,
    formatters: { '': text((record) => stored(record)?.length ?? -1), big32: (record) => int32(stored(record)) },
  };
}

function int32(bytes: Buffer | null): Buffer {
  const length = Buffer.alloc(4);
  length.writeInt32BE(bytes?.length ?? -1);
  return length;
}

const ofValue = ({ value }: ConsumedRecord): Buffer | null => value;
const ofKey = ({ key }: ConsumedRecord): Buffer | null => key;

/** All tokens of templates. `%s`, `%S` and `%R` come from kcat. */
export const TOKENS: Readonly<Record<string, Token>> = {
  t: { meaning: 'topic', formatters: { '': text(({ topic }) => topic) } },
  p: { meaning: 'partition', formatters: { '': text(({ partition }) => partition) } },
  o: { meaning: 'offset', formatters: { '': text(({ offset }) => offset) } },
  k: bytesToken('key', ofKey),
  v: bytesToken('value', ofValue),
  s: bytesToken('value', ofValue),
  K: lengthToken('key size in bytes, -1 for null', ofKey),
  S: lengthToken('value size in bytes, -1 for null', ofValue),
  V: lengthToken('value size in bytes, -1 for null', ofValue),
  R: {
    meaning: 'value size in bytes, as a binary big-endian 32-bit integer',
    formatters: { '': (record) => int32((record.packed ?? record).value) },
  },
  T: {
    meaning: 'timestamp in milliseconds',
    formatters: {
      '': text(exactTimestampOf),
      s: text(({ timestamp, exactTimestamp }) =>
        exactTimestamp ? exactTimestamp / 1000n : Math.floor(timestamp / 1000),
      ),
      iso: text((record) => (record.timestamp < 0 ? '-' : isoTime(exactTimestampOf(record)))),
    },
  },
  h: {
    meaning: 'headers as name=value,...',
    formatters: {
      '': text(({ headers }) => headers.map(({ key, value }) => `${key}=${value?.toString() ?? ''}`).join(',')),
      json: text(({ headers }) => JSON.stringify(jsonHeaders(headers))),
    },
  },
  H: { meaning: 'number of headers', formatters: { '': text(({ headers }) => headers.length) } },
  e: { meaning: 'leader epoch', formatters: { '': text(({ leaderEpoch }) => leaderEpoch) } },
  i: {
    meaning: 'sequence number of the record in the output, starting at 1',
    formatters: { '': text((_, index) => index + 1) },
  },
  '%': { meaning: 'a percent sign', formatters: { '': () => PERCENT } },
};

/** Throws INVALID_ARGUMENT. */
export function recordFormatter(format: string): RecordFormatter {
  switch (format) {
    case 'value':
      return ({ value }) => [value ?? NOTHING, NEWLINE];
    case 'key-value':
      return ({ key, value }) => [key ?? NOTHING, TAB, value ?? NOTHING, NEWLINE];
    case 'json':
      return (record) => [record.decoded === undefined ? jsonLine(record) : decodedJsonLine(record, record.decoded)];
    case 'csv':
      return (record) => [csvLine(record)];
    default:
      return template(format);
  }
}

function template(format: string): RecordFormatter {
  const pieces: TokenFormatter[] = [];
  for (const part of format.match(/%(?:.(?:\{[^}]*\})?)?|[^%]+/gs) ?? []) {
    if (part.startsWith('%')) pieces.push(parseToken(part));
    else {
      const literal = unescaped('--format', part);
      pieces.push(() => literal);
    }
  }
  if (!/%[^%]/.test(format)) {
    throw new SluiceError(
      'INVALID_ARGUMENT',
      `--format ${format}: specify value, key-value, json, csv, or a template with % tokens`,
    );
  }
  return (record, index) => pieces.map((piece) => piece(record, index));
}

function parseToken(part: string): TokenFormatter {
  const [, name = '', modifier = ''] = /^%(.)(?:\{([^}]*)\})?$/s.exec(part) ?? [];
  const token = Object.hasOwn(TOKENS, name) ? TOKENS[name] : undefined;
  const piece =
    token !== undefined && Object.hasOwn(token.formatters, modifier) ? token.formatters[modifier] : undefined;
  if (piece !== undefined) return piece;
  const known = token === undefined ? Object.keys(TOKENS).map((each) => `%${each}`) : writtenAs(name, token);
  throw new SluiceError('INVALID_ARGUMENT', `--format: unknown token ${part}; allowed: ${known.join(' ')}`);
}

/** `%v`, `%v{hex}`, ... */
export function writtenAs(name: string, { formatters }: Token): string[] {
  return Object.keys(formatters).map((modifier) => (modifier === '' ? `%${name}` : `%${name}{${modifier}}`));
}

const ESCAPES: Readonly<Record<string, string>> = { n: '\n', r: '\r', t: '\t', '0': '\0', '\\': '\\' };

/** Replaces `\n`, `\r`, `\t`, `\0`, `\\` and `\xHH`. Any other backslash stays as it is. */
export function unescaped(option: string, written: string): Buffer {
  const parts: Buffer[] = [];
  for (const part of written.match(/\\x[0-9a-f]{2}|\\x|\\[nrt0\\]|\\|[^\\]+/gi) ?? []) {
    if (part === '\\x' || part === '\\X') {
      throw new SluiceError('INVALID_ARGUMENT', `${option} ${written}: \\x needs two hexadecimal digits`);
    }
    if (/^\\x/i.test(part)) parts.push(Buffer.from(part.slice(2), 'hex'));
    else parts.push(Buffer.from(part.length === 2 && part.startsWith('\\') ? (ESCAPES[part[1]!] ?? part) : part));
  }
  return Buffer.concat(parts);
}

/** A timestamp that is too large for a date, such as one in nanoseconds, stays a number. */
function isoTime(timestamp: Int64): string {
  const date = new Date(Number(timestamp));
  return Number.isNaN(date.getTime()) ? String(timestamp) : date.toISOString();
}
