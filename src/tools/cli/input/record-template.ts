/**
 * Parses `produce` input with a template such as `%k=%v{base64}\n`. It reads back what `consume` prints with the same
 * template.
 */
import { type Int64, parseInt64 } from '../../../common/base/bytes/int64.ts';
import { SluiceError } from '../../../common/base/errors.ts';
import { parseDate } from '../../../common/base/text/parse-date.ts';
import { shownText } from '../../../server/system/files/text-source.ts';
import { badInput, CLI_TERMS, checkMilliseconds, type InputRecord } from '../../inspect/record-text/input-record.ts';
import { bytesFromBase64, bytesFromJson, isBlank } from '../../inspect/record-text/json-record.ts';
import { unescaped } from '../output/record-format.ts';
import { invalidArgument } from './arguments.ts';

interface Field {
  readonly part: 'key' | 'value' | 'topic' | 'partition' | 'timestamp';
  /** Throws BAD_INPUT. */
  readonly read: (bytes: Buffer) => InputRecord[Field['part']];
  /** Matches separators that can occur inside the encoded field and therefore cannot terminate it. */
  readonly ambiguous?: RegExp;
  /** A JSON string ends at its closing quote, even if it contains separators. */
  readonly isJson?: boolean;
}

function bytesFields(letter: string, part: 'key' | 'value'): [string, Field][] {
  return [
    [`%${letter}`, { part, read: (bytes) => bytes }],
    [`%${letter}{hex}`, { part, read: bytesFromHex, ambiguous: /^[\da-f]+$/i }],
    [`%${letter}{base64}`, { part, read: (bytes) => bytesFromBase64(bytes.toString()), ambiguous: /^[a-z\d+/=]+$/i }],
    [`%${letter}{json}`, { part, read: bytesFromJson, isJson: true }],
  ];
}

/** The tokens that a template can have. */
export const INPUT_TOKENS: ReadonlyMap<string, Field> = new Map([
  ...bytesFields('k', 'key'),
  ...bytesFields('v', 'value'),
  ...bytesFields('s', 'value'),
  ['%t', { part: 'topic', read: (bytes) => bytes.toString() }],
  ['%p', { part: 'partition', read: partitionOf, ambiguous: /^\d+$/ }],
  ['%T', { part: 'timestamp', read: timestampOf, ambiguous: /^\d+$/ }],
  ['%T{s}', { part: 'timestamp', read: timestampOfSeconds, ambiguous: /^\d+$/ }],
  ['%T{iso}', { part: 'timestamp', read: timestampOf, ambiguous: /^[\dTZ:.+-]+$/ }],
]);

interface Template {
  /** The text after the last field, which ends a record. */
  readonly delimiter: Buffer;
  readonly parse: (piece: Buffer) => InputRecord;
  readonly acceptsRest: ((rest: Buffer) => boolean) | undefined;
  readonly namesTopics: boolean;
}

/**
 * Text between two fields separates them. `defaultEnd` terminates a record if no text follows the last field. Throws
 * INVALID_ARGUMENT.
 */
export function parseTemplate(format: string, defaultEnd: Buffer): Template {
  const fields: Field[] = [];
  /** The text before each field, and after the last one. */
  const texts: Buffer[] = [Buffer.alloc(0)];
  for (const part of format.match(/%%|%(?:.(?:\{[^}%]*\})?)?|[^%]+/gs) ?? []) {
    if (part.startsWith('%') && part !== '%%') {
      fields.push(fieldOf(part));
      texts.push(Buffer.alloc(0));
    } else texts.push(Buffer.concat([texts.pop()!, part === '%%' ? Buffer.from('%') : unescaped('--format', part)]));
  }
  const end = texts.pop()!;
  const delimiter = end.length === 0 ? defaultEnd : end;
  const problem = templateProblem(fields, texts, delimiter);
  if (problem !== undefined) throw invalidArgument('--format', format, problem);
  return {
    delimiter,
    parse: (piece) => parseRecord(piece, fields, texts, format),
    acceptsRest: end.length === 0 || end.toString() === '\n' ? undefined : (rest) => isLastRecord(rest, format),
    namesTopics: fields.some(({ part }) => part === 'topic'),
  };
}

function fieldOf(token: string): Field {
  const field = INPUT_TOKENS.get(token);
  if (field !== undefined) return field;
  const allowed = [...INPUT_TOKENS.keys()].sort(
    (left, right) => Number(left.includes('{')) - Number(right.includes('{')),
  );
  throw new SluiceError('INVALID_ARGUMENT', `--format: ${token} is not a field; allowed: ${allowed.join(' ')} %%`);
}

/** Explains why input cannot be parsed with the template, if so. `texts` holds the text before each field. */
function templateProblem(fields: readonly Field[], texts: readonly Buffer[], delimiter: Buffer): string | undefined {
  const parts = fields.map(({ part }) => part);
  if (!parts.includes('value')) return 'specify value, json, csv, or a template with %v';
  const repeated = parts.find((part, index) => parts.indexOf(part) !== index);
  if (repeated !== undefined) return `the ${repeated} occurs twice, but a record has only one`;
  if (texts.slice(1).some((text) => text.length === 0)) return 'put a separator between the fields';
  if (texts.some((text) => text.includes(delimiter)))
    return 'the text that ends a record also occurs inside the template';
  for (const [index, { part, ambiguous, isJson }] of fields.entries()) {
    const separator = [texts[index + 1], delimiter].find((text) => text && ambiguous?.test(text.toString()));
    if (separator !== undefined) return `the ${part} can contain "${separator}", so choose another separator`;
    if (isJson && delimiter.every((byte) => byte >= 0x20))
      return `the ${part} can contain "${delimiter}", so end records with \\n`;
  }
  return undefined;
}

/**
 * The last record may be unterminated. If it contains line breaks, however, the lines are probably records with a
 * different terminator.
 */
function isLastRecord(rest: Buffer, format: string): boolean {
  if (isBlank(rest)) return false;
  if (!rest.includes('\n')) return true;
  throw badInput(`the input does not end with the terminator in --format ${format}: ${shownText(rest)}`);
}

const JSON_FIELD = /^(?:"[^"\\]*(?:\\.[^"\\]*)*"|null|\{"base64":"[^"]*"\})/;

function parseRecord(piece: Buffer, fields: readonly Field[], texts: readonly Buffer[], format: string): InputRecord {
  const mismatch = (): SluiceError => badInput(`a record does not match --format ${format}: ${shownText(piece)}`);
  const before = texts[0]!;
  if (!piece.subarray(0, before.length).equals(before)) throw mismatch();
  const record: Record<string, unknown> = { key: null };
  let from = before.length;
  for (const [index, { part, read, isJson }] of fields.entries()) {
    const after = texts[index + 1];
    const skipped = isJson && after ? (JSON_FIELD.exec(piece.toString('latin1', from))?.[0].length ?? 0) : 0;
    const end = after === undefined ? piece.length : piece.indexOf(after, from + skipped);
    if (end === -1) throw mismatch();
    record[part] = read(piece.subarray(from, end));
    from = end + (after?.length ?? 0);
  }
  return record as InputRecord;
}

/** `Buffer.from` alone would silently stop at the first non-hex character. */
function bytesFromHex(digits: Buffer): Buffer {
  const bytes = Buffer.from(digits.toString('latin1'), 'hex');
  if (bytes.length * 2 === digits.length) return bytes;
  throw badInput(`"${shownText(digits)}" is not hexadecimal`);
}

function wholeNumberOf(text: string): Int64 | undefined {
  return /^\d+$/.test(text) ? parseInt64(text) : undefined;
}

function partitionOf(bytes: Buffer): number {
  const partition = wholeNumberOf(bytes.toString());
  if (typeof partition === 'number') return partition;
  throw badInput(`%p: "${shownText(bytes)}" is not a partition`);
}

function timestampOf(bytes: Buffer): Int64 {
  const text = bytes.toString();
  checkMilliseconds(Number(text), CLI_TERMS);
  const timestamp = /^\d+$/.test(text) ? parseInt64(text) : parseDate(text);
  if (timestamp !== undefined && timestamp >= 0) return timestamp;
  throw badInput(`%T: "${shownText(bytes)}" is not a timestamp in milliseconds`);
}

function timestampOfSeconds(bytes: Buffer): Int64 {
  const timestamp = bytes.length === 0 ? undefined : wholeNumberOf(`${bytes}000`);
  if (timestamp !== undefined) return timestamp;
  throw badInput(`%T{s}: "${shownText(bytes)}" is not a timestamp in seconds`);
}
