/** Parses Java's properties files, in the encodings that editors use. */
import { isAscii, isUtf8 } from 'node:buffer';
import { messageOf, SluiceError } from '../../common/base/errors.ts';
import { decodeText, hasByteOrderMark } from '../system/files/text-decoding.ts';

export interface Property {
  readonly name: string;
  readonly value: string;
  /** Number of its first line, from 1. */
  readonly line: number;
  /** The allowed escapes, if one is invalid. The text follows "allowed: " in a message. */
  readonly malformed?: string;
}

const ESCAPES: Readonly<Record<string, string>> = { t: '\t', n: '\n', r: '\r', f: '\f' };

/**
 * Supports the syntax of java.util.Properties.load: comments (# and !), continuation lines (an odd number of
 * backslashes at the end), separators (=, : or white space) and escapes. Repeated names are all returned, in order.
 */
export function parseProperties(text: string): Property[] {
  const properties: Property[] = [];
  const lines = text.replace(/^\uFEFF/, '').split(/\r\n|\n|\r/);
  for (let index = 0; index < lines.length; index++) {
    const line = index + 1;
    let logical = lines[index]!.replace(/^[ \t\f]+/, '');
    if (logical === '' || logical.startsWith('#') || logical.startsWith('!')) continue;
    while (endsInContinuation(logical)) {
      index++;
      logical = logical.slice(0, -1) + (lines[index] ?? '').replace(/^[ \t\f]+/, '');
      if (index >= lines.length) break;
    }
    properties.push({ ...splitProperty(logical), line });
  }
  return properties;
}

/** Characters that are letters in Windows-1252 and console code pages, but not in ISO 8859-1. */
const NOT_LATIN_1 = /[\u0080-\u009f]/;

/**
 * Kafka reads ISO 8859-1, but editors save UTF-8, or UTF-16 with a byte-order mark. Text in ISO 8859-1 is hardly ever valid UTF-8.
 * Throws a SluiceError CONFIG_UNREADABLE with the line, for other encodings and for a mix of them.
 */
export function decodeProperties(bytes: Buffer, path: string): string {
  const isLatin1 = !isUtf8(bytes) && !hasByteOrderMark(bytes);
  try {
    const text = decodeText(bytes, { encoding: isLatin1 ? 'iso-8859-1' : 'utf-8' });
    if (isLatin1) checkLatin1(bytes);
    return text;
  } catch (cause) {
    throw new SluiceError('CONFIG_UNREADABLE', `${path}: ${messageOf(cause)}`, { remedy: 'Save the file as UTF-8.' });
  }
}

/** Any bytes can be read as ISO 8859-1, so another encoding would silently change a path or a password. */
function checkLatin1(bytes: Buffer): void {
  const lines = bytes.toString('latin1').split(/\r\n?|\n/);
  for (const [index, line] of lines.entries()) {
    const content = Buffer.from(line, 'latin1');
    if (isAscii(content)) continue;
    // A comment can be in any code page, in which a few bytes may happen to be UTF-8.
    const isComment = /^\s*[#!]/.test(line);
    if (isComment ? isUtf8(content) : /[^\p{ASCII}\ufffd]/u.test(content.toString('utf8'))) {
      const other = lines.findIndex((each) => !isUtf8(Buffer.from(each, 'latin1')));
      throw new Error(
        `the file mixes encodings: line ${index + 1} has text in UTF-8, and line ${other + 1} has text in another`,
      );
    }
    if (!isComment && NOT_LATIN_1.test(line))
      throw new Error(`line ${index + 1} contains characters that are neither UTF-8 nor ISO 8859-1`);
  }
}

function endsInContinuation(line: string): boolean {
  const backslashes = /\\+$/.exec(line)?.[0].length ?? 0;
  return backslashes % 2 === 1;
}

/** Java rejects such a file, too. The usual cause is a Windows path. */
const BROKEN_ESCAPE = /^(?:[^\\]|\\[^u]|\\u[0-9a-fA-F]{4})*\\u(?![0-9a-fA-F]{4})/s;

function splitProperty(line: string): Omit<Property, 'line'> {
  let at = 0;
  while (at < line.length && !/[=: \t\f]/.test(line[at]!)) at += line[at] === '\\' ? 2 : 1;
  const rest = /^[ \t\f]*[=:]?[ \t\f]*/.exec(line.slice(at))![0].length;
  const property = { name: withoutEscapes(line.slice(0, at)), value: withoutEscapes(line.slice(at + rest)) };
  if (!BROKEN_ESCAPE.test(line)) return property;
  return { ...property, malformed: 'four hexadecimal digits after \\u; write a backslash as \\\\' };
}

function withoutEscapes(text: string): string {
  return text.replace(/\\(u[0-9a-fA-F]{4}|.|$)/gs, (_, escaped: string) => {
    if (escaped.length === 5) return String.fromCharCode(Number.parseInt(escaped.slice(1), 16));
    return ESCAPES[escaped] ?? escaped;
  });
}
