/**
 * Parses a line of `produce --format json` input. It accepts the output of `consume --json` and `kcat -J`, as well as
 * simpler objects written by hand or by other programs. Unknown fields are rejected rather than silently dropped.
 */
import { isUtf8 } from 'node:buffer';
import { type Int64, parseInt64 } from '../../../common/base/bytes/int64.ts';
import { messageOf } from '../../../common/base/errors.ts';
import { wholeNumberFromJson } from '../../../common/base/text/json-number.ts';
import { parseDate } from '../../../common/base/text/parse-date.ts';
import { badEncoding, shownText } from '../../../server/system/files/text-source.ts';
import { checkJsonSize } from './input-limits.ts';
import { badInput, CLI_TERMS, checkMilliseconds, type InputRecord, type InputTerms } from './input-record.ts';
import { elementsOf, memberOf, membersOf } from './json-source.ts';

const FIELDS = new Set(['topic', 'partition', 'offset', 'timestamp', 'key', 'value', 'headers']);
const KCAT_FIELDS = new Set(['topic', 'partition', 'offset', 'tstype', 'ts', 'broker', 'headers', 'key', 'payload']);
/** The value that `consume --json` prints for a record without a timestamp. */
const NO_TIMESTAMP = -1;
/** Decoding replaces bytes that are not UTF-8 with this character. */
const REPLACEMENT = '\ufffd';
const LONE_SURROGATE = /\p{Cs}/u;

type Fields = Readonly<Record<string, unknown>>;

/** Throws BAD_INPUT or BAD_ENCODING. This runs once per record, so the common path is kept short. */
export function parseJsonRecord(line: Buffer, terms: InputTerms = CLI_TERMS): InputRecord {
  const text = line.toString('utf8');
  if (text.includes(REPLACEMENT) && !isUtf8(line)) {
    const record = binaryKcatRecord(line, terms);
    if (record !== undefined) return record;
    throw badEncoding('a line is not UTF-8', line, terms.encoding);
  }
  const fields = parsed(text, line, terms);
  if (!('value' in fields)) return kcatRecord(fields, text, 'utf8');
  for (const name in fields) {
    if (!FIELDS.has(name) && !isDecodedField(name, fields))
      throw badInput(`unknown field "${name}": ${shownText(line)}`, fieldsRemedy(terms));
  }
  const { topic, partition, timestamp, key, value, headers } = fields;
  // Half of a surrogate pair cannot be encoded as UTF-8. It can only come from an escape.
  if (text.includes('\\u')) rejectLoneSurrogates(fields);
  const record: { -readonly [Name in keyof InputRecord]: InputRecord[Name] } = {
    key: typeof key === 'string' ? Buffer.from(key) : bytesOf(key, text, 'key'),
    value: typeof value === 'string' ? Buffer.from(value) : bytesOf(value, text, 'value'),
  };
  for (const part of fields['decoded'] === undefined ? [] : (['key', 'value'] as const)) {
    // A decoded part is JSON even if it is a string, null, or an object with a `base64` field.
    const isDecoded = (fields['decoded'] as Record<string, Fields | undefined>)[part]?.['type'] !== undefined;
    if (isDecoded && part in fields) record[part] = Buffer.from(memberOf(text, part));
  }
  if (isGiven(topic)) record.topic = topicOf(topic);
  if (isGiven(partition)) record.partition = partitionOf(partition);
  if (isGiven(timestamp) && timestamp !== NO_TIMESTAMP) record.timestamp = timestampOf(timestamp, text);
  // An export has an offset, and its timestamps are what the topic holds.
  if (isGiven(timestamp) && !isGiven(fields['offset'])) checkMilliseconds(Number(timestamp), terms);
  if (isGiven(headers)) record.headers = headersOf(headers, text);
  return record;
}

/** An application's own object may have a "payload" too, so the record's position must be there as well. */
function isFromKcat(fields: object): boolean {
  return 'payload' in fields && 'topic' in fields && 'offset' in fields;
}

/** kcat writes non-UTF-8 bytes into its strings unescaped. Latin-1 round-trips each such byte as one character. */
function binaryKcatRecord(line: Buffer, terms: InputTerms): InputRecord | undefined {
  const text = line.toString('latin1');
  if (!/^\{"topic":"[^"]*","partition":\d+,"offset":\d+,"tstype":/.test(text)) return undefined;
  // kcat escapes only control characters. Any other escape was added by an editor, which has also chosen an encoding.
  if (/\\u(?!00[0-7])/.test(text.replaceAll('\\\\', ''))) return undefined;
  const fields = parsed(text, line, terms);
  return isFromKcat(fields) ? kcatRecord(fields, text, 'latin1') : undefined;
}

function kcatRecord(fields: Fields, text: string, encoding: 'utf8' | 'latin1'): InputRecord {
  const unknown = Object.keys(fields).find((name) => !KCAT_FIELDS.has(name));
  if (unknown !== undefined) throw badInput(`unknown field "${unknown}" in a kcat -J record`);
  if (text.includes('\\u')) rejectLoneSurrogates(fields);
  const { topic, partition, tstype, ts, key, payload, headers } = fields;
  const bytes = (value: unknown, name: string): Buffer | null => {
    if (typeof value === 'string') return Buffer.from(value, encoding);
    if (!isGiven(value)) return null;
    throw badInput(
      `${name} is not a string, but kcat -J prints strings`,
      'Run kcat without -s, which decodes the records.',
    );
  };
  const hasTime = isGiven(ts) && ts !== NO_TIMESTAMP && tstype !== 'unknown';
  return {
    key: bytes(key, 'the key'),
    value: bytes(payload, 'the payload'),
    topic: topicOf(topic),
    ...(isGiven(partition) && { partition: partitionOf(partition) }),
    ...(hasTime && { timestamp: timestampOf(ts, text, 'ts') }),
    ...(isGiven(headers) && {
      headers: kcatHeaders(headers, text).map(([name, value]) => ({
        key: Buffer.from(name, encoding).toString(),
        value: bytes(value, 'a header'),
      })),
    }),
  };
}

/** kcat prints `["name", "value", ...]`. An object is accepted too, as in other lines. */
function kcatHeaders(headers: unknown, text: string): (readonly [name: string, value: unknown])[] {
  if (typeof headers === 'object' && !Array.isArray(headers))
    return membersOf(memberOf(text, 'headers')).map(([name, source]) => [name, JSON.parse(source)]);
  const isPairs =
    Array.isArray(headers) &&
    headers.length % 2 === 0 &&
    headers.every((each, at) => at % 2 === 1 || typeof each === 'string');
  if (!isPairs) throw badInput(`headers: ${JSON.stringify(headers)} is not a list of names and values`);
  return headers.flatMap((name, at) => (at % 2 === 0 ? [[name, headers[at + 1]] as const] : []));
}

/** `consume --json --decode` adds the `decoded` field. */
function isDecodedField(name: string, { decoded }: Fields): boolean {
  return name === 'decoded' && typeof decoded === 'object' && decoded !== null;
}

function fieldsRemedy(terms: InputTerms): string {
  return `Use only ${[...FIELDS].join(', ')}. To send whole lines as values, ${terms.lines}.`;
}

function parsed(text: string, line: Buffer, terms: InputTerms): Fields {
  checkJsonSize(text);
  let value: unknown;
  try {
    value = JSON.parse(text);
  } catch (error) {
    throw badInput(`a line is not JSON (${messageOf(error)}): ${shownText(line)}`, remedyFor(text, terms));
  }
  if (typeof value === 'object' && value !== null && ('value' in value || isFromKcat(value))) return value as Fields;
  const remedy = Array.isArray(value) ? `${ONE_PER_LINE} ${fieldsRemedy(terms)}` : fieldsRemedy(terms);
  throw badInput(`a line is not an object with a "value": ${shownText(line)}`, remedy);
}

/** Suggests a remedy for common mistakes. */
function remedyFor(text: string, terms: InputTerms): string | undefined {
  if (text.includes('\0')) return `The input looks like UTF-16: ${terms.utf16}.`;
  return opensJson(text) || /^\s*[[{].*,\s*$/.test(text) ? ONE_PER_LINE : undefined;
}

export const ONE_PER_LINE =
  "Put each record on its own line: jq -c . does that for objects, and jq -c '.[]' for an array.";

/** A longer line is not examined for pretty-printed JSON. */
export const MAX_OPENING_LINE = 4096;
const JSON_SCALAR = /"(?:[^"\\]|\\.)*"|-?\d[\d.e+-]*|true|false|null/gi;

/** Whether a line only starts a JSON document, such as `{` or `[{"id": 1},`. A log line with stray braces does not. */
export function opensJson(line: string): boolean {
  if (line.length > MAX_OPENING_LINE) return false;
  // Reduce each scalar to 0, and then each complete object and array, from the inside out.
  let open = line.replace(JSON_SCALAR, '0').replace(/\s/g, '');
  for (let before = ''; open !== before; open = open.replace(/\{(?:0:0,?)*\}|\[(?:0,?)*\]/g, '0')) before = open;
  return /^(?:\[(?:0,)*|\{(?:0:0,)*0:)*(?:\[(?:0,)*|\{(?:0:0,)*(?:0:)?)$/.test(open);
}

function rejectLoneSurrogates(value: unknown): void {
  if (typeof value === 'string' && LONE_SURROGATE.test(value)) {
    throw badInput(`half of a surrogate pair is not valid text: ${JSON.stringify(value)}`);
  }
  if (typeof value === 'object' && value !== null) Object.values(value).forEach(rejectLoneSurrogates);
}

function isGiven(value: unknown): boolean {
  return value !== undefined && value !== null;
}

function topicOf(topic: unknown): string {
  if (typeof topic === 'string') return topic;
  throw badInput(`topic: ${JSON.stringify(topic)} is not a name`);
}

function partitionOf(partition: unknown): number {
  const number = wholeNumberFromJson(partition);
  if (number !== undefined) return number;
  throw badInput(`partition: ${JSON.stringify(partition)} is not a partition number`);
}

function timestampOf(timestamp: unknown, text: string, member = 'timestamp'): Int64 {
  // `JSON.parse` rounds numbers above 2^53, so take their digits from the source text.
  const time =
    wholeNumberFromJson(timestamp) ??
    (typeof timestamp === 'string'
      ? (parseInt64(timestamp) ?? parseDate(timestamp))
      : parseInt64(memberOf(text, member)));
  if (time !== undefined && time >= 0) return time;
  throw badInput(
    `timestamp: ${JSON.stringify(timestamp)} is not a time`,
    'Use milliseconds since the Unix epoch, or a time such as 2026-05-01T12:00:00Z.',
  );
}

/** Accepts `[{"key": "h", "value": "x"}]` and `{"h": "x"}`. */
function headersOf(headers: unknown, text: string): InputRecord['headers'] {
  if (Array.isArray(headers)) {
    if (headers.length === 0) return headers;
    const sources = elementsOf(memberOf(text, 'headers'));
    return headers.map((header, at) => headerOf(header, sources[at]!));
  }
  if (typeof headers !== 'object')
    throw badInput(`headers: ${JSON.stringify(headers)} is neither an array nor an object`);
  return membersOf(memberOf(text, 'headers')).map(([key, source]) => ({
    key,
    value: bytesOf(JSON.parse(source), source),
  }));
}

/** Parses the headers of a record, as `jsonHeaders` writes them. Throws BAD_INPUT. */
export function headersFromJson(text: string): InputRecord['headers'] {
  checkJsonSize(text);
  let headers: unknown;
  try {
    headers = JSON.parse(text);
  } catch (error) {
    throw badInput(`the headers are not JSON (${messageOf(error)}): ${text.slice(0, 60)}`);
  }
  return headersOf(headers, `{"headers":${text}}`);
}

function headerOf(header: unknown, source: string): { key: string; value: Buffer | null } {
  const { key, value, ...rest } = (header ?? {}) as Fields;
  if (typeof key !== 'string') throw badInput(`a header has no key: ${source}`);
  if (Object.keys(rest).length > 0) throw badInput(`a header can have only a key and a value: ${source}`);
  return { key, value: bytesOf(value, source, 'value') };
}

/**
 * Returns the bytes of a key or value given as a string or as `{"base64": ...}`. Any other JSON is kept verbatim so
 * that numbers keep their precision. `text` is the source of the value, or of the object that contains it as `member`.
 */
function bytesOf(value: unknown, text: string, member?: string): Buffer | null {
  if (value === null || value === undefined) return null;
  if (typeof value === 'string') return Buffer.from(value);
  const { base64 } = value as { readonly base64?: unknown };
  if (typeof base64 === 'string' && Object.keys(value as object).length === 1) return bytesFromBase64(base64);
  return Buffer.from(member === undefined ? text : memberOf(text, member));
}

/** Reads a key or value as `consume --format '%v{json}'` prints it. Throws BAD_INPUT or BAD_ENCODING. */
export function bytesFromJson(json: Buffer): Buffer | null {
  if (!isUtf8(json)) throw badEncoding('a field is not UTF-8', json, CLI_TERMS.encoding);
  const text = json.toString();
  checkJsonSize(text);
  let value: unknown;
  try {
    value = JSON.parse(text);
  } catch (error) {
    throw badInput(`a field is not JSON (${messageOf(error)}): ${shownText(json)}`);
  }
  if (typeof value === 'string') rejectLoneSurrogates(value);
  return bytesOf(value, text);
}

/** Throws BAD_INPUT. `Buffer.from` alone ignores characters that are not base64. */
export function bytesFromBase64(text: string): Buffer {
  const bytes = Buffer.from(text, 'base64');
  const digits = /^([A-Za-z0-9+/_-]*)={0,2}$/.exec(text)?.[1];
  if (digits !== undefined && Math.floor((digits.length * 3) / 4) === bytes.length && digits.length % 4 !== 1)
    return bytes;
  throw badInput(`"${text.slice(0, 60)}" is not base64`);
}

export function isBlank(line: Buffer): boolean {
  return line.every((byte) => byte === 0x20 || (byte >= 0x09 && byte <= 0x0d));
}
