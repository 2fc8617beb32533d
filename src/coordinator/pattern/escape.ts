/** Parses escape sequences inside and outside of brackets. */

import type { PatternReader } from './pattern-reader.ts';
import { type CharacterSet, foldCase, invert, PERL_CLASSES, setOf } from './syntax.ts';

const CONTROLS: Readonly<Record<string, number>> = { a: 7, f: 12, n: 10, r: 13, t: 9, v: 11 };
const MAX_CODE_POINT = 0x10ffff;

/** Parses a character class such as `\d`, `\W`, `\pL` or `\P{Greek}`. Returns undefined if there is none. */
export function parseClassEscape(reader: PatternReader, ignoreCase: boolean): CharacterSet | undefined {
  const perl = reader.consumeMatch(/\\([dDsSwW])/y);
  if (perl !== undefined) {
    const set = PERL_CLASSES[perl[1]!.toLowerCase()]!;
    return perl[1] === perl[1]!.toLowerCase() ? set : invert(set);
  }
  const unicode = reader.consumeMatch(/\\([pP])(?:\{(\^?)([^{}]*)\}|([^{]))/y);
  if (unicode === undefined) {
    if (reader.isAt('\\p') || reader.isAt('\\P')) throw reader.error('invalid character class range');
    return undefined;
  }
  const set = unicodeClass(reader, unicode[3] ?? unicode[4]!);
  const isInverted = (unicode[1] === 'P') !== (unicode[2] === '^');
  const folded = ignoreCase ? foldCase(set) : set;
  return isInverted ? invert(folded) : folded;
}

function unicodeClass(reader: PatternReader, name: string): CharacterSet {
  if (name === 'Any') return setOf(() => true);
  if (!/^[A-Za-z_]+$/.test(name)) throw reader.error('invalid character class range');
  for (const property of name.length <= 2 ? [name] : [`Script=${name}`]) {
    try {
      const matcher = new RegExp(`^\\p{${property}}$`, 'u');
      return setOf((code) => matcher.test(String.fromCharCode(code)));
    } catch {
      // The JavaScript engine does not know this class, so it is reported below.
    }
  }
  throw reader.error('invalid character class range');
}

/** Parses one escaped character, starting at the backslash. */
export function parseEscape(reader: PatternReader): number {
  reader.at++;
  if (reader.done) throw reader.error('trailing backslash at end of expression');
  const octal = reader.consumeMatch(/0[0-7]{0,2}|[1-7][0-7]{1,2}/y);
  if (octal !== undefined) return Number.parseInt(octal[0], 8);
  const hex = reader.consumeMatch(/x(?:([0-9A-Fa-f]{2})|\{([0-9A-Fa-f]+)\})/y);
  if (hex !== undefined) {
    const code = Number.parseInt(hex[1] ?? hex[2]!, 16);
    if (code <= MAX_CODE_POINT) return code;
    throw reader.error('invalid escape sequence');
  }
  const code = reader.next();
  const character = String.fromCodePoint(code);
  const control = CONTROLS[character];
  if (control !== undefined) return control;
  // Escaped letters and digits without a meaning are errors, as in RE2.
  if (/[0-9A-Za-z]/.test(character)) throw reader.error('invalid escape sequence');
  return code;
}
