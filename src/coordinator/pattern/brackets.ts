/** Parses character sets in brackets, such as `[a-z]`. */
import { parseClassEscape, parseEscape } from './escape.ts';
import type { PatternReader } from './pattern-reader.ts';
import { ALPHABET, type CharacterSet, foldCase, invert, POSIX_CLASSES, span } from './syntax.ts';

/** Parses a set whose opening bracket has been read. */
export function parseBrackets(reader: PatternReader, ignoreCase: boolean): CharacterSet {
  const isInverted = reader.consume('^');
  const set = new Uint8Array(ALPHABET);
  let first = true;
  while (first || !reader.isAt(']')) {
    if (reader.done) throw reader.error('missing closing ]');
    first = false;
    add(set, parseNamed(reader, ignoreCase) ?? parseClassEscape(reader, ignoreCase) ?? parseRange(reader, ignoreCase));
  }
  reader.at++;
  return isInverted ? invert(set) : set;
}

function add(set: CharacterSet, more: CharacterSet): void {
  for (let code = 0; code < ALPHABET; code++) if (more[code] === 1) set[code] = 1;
}

/** `[:alpha:]` or `[:^alpha:]`. */
function parseNamed(reader: PatternReader, ignoreCase: boolean): CharacterSet | undefined {
  const named = reader.consumeMatch(/\[:(\^?)([^\]]*?):\]/y);
  if (named === undefined) return undefined;
  const set = POSIX_CLASSES[named[2]!];
  if (set === undefined) throw reader.error('invalid character class range');
  const folded = ignoreCase ? foldCase(set) : set;
  return named[1] === '^' ? invert(folded) : folded;
}

function parseRange(reader: PatternReader, ignoreCase: boolean): CharacterSet {
  const low = parseOne(reader);
  let high = low;
  if (reader.isAt('-') && reader.at + 1 < reader.text.length && reader.text[reader.at + 1] !== ']') {
    reader.at++;
    high = parseOne(reader);
  }
  if (high < low) throw reader.error('invalid character class range');
  return span(low, high, ignoreCase);
}

function parseOne(reader: PatternReader): number {
  if (reader.done) throw reader.error('missing closing ]');
  return reader.isAt('\\') ? parseEscape(reader) : reader.next();
}
