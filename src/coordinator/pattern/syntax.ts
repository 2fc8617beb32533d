/**
 * The syntax tree of a pattern, and character sets. Sets have only ASCII characters, because topic names have no
 * others.
 */

export const ALPHABET = 128;

/** One byte per character code: 1 if the set contains the character. */
export type CharacterSet = Uint8Array;

/** Assertions about a position between characters. */
export type Assertion = 'begin' | 'end' | 'word boundary' | 'no word boundary';

export type Expression =
  | { readonly kind: 'empty' }
  | { readonly kind: 'set'; readonly set: CharacterSet }
  | { readonly kind: 'assertion'; readonly assertion: Assertion }
  | { readonly kind: 'sequence'; readonly parts: readonly Expression[] }
  | { readonly kind: 'choice'; readonly branches: readonly Expression[] }
  /** `max` is undefined if the number of repetitions is unlimited. */
  | { readonly kind: 'repeat'; readonly inner: Expression; readonly min: number; readonly max: number | undefined };

/** The pattern is invalid. The message has the reason and the position. */
export class PatternSyntaxError extends Error {
  override readonly name = 'PatternSyntaxError';
}

export function setOf(contains: (code: number) => boolean): CharacterSet {
  const set = new Uint8Array(ALPHABET);
  for (let code = 0; code < ALPHABET; code++) set[code] = contains(code) ? 1 : 0;
  return set;
}

export function invert(set: CharacterSet): CharacterSet {
  return setOf((code) => set[code] === 0);
}

const range = (from: string, to: string) => (code: number) => code >= from.charCodeAt(0) && code <= to.charCodeAt(0);
const isDigit = range('0', '9');
const isLower = range('a', 'z');
const isUpper = range('A', 'Z');
const isAlpha = (code: number): boolean => isLower(code) || isUpper(code);
const isAlnum = (code: number): boolean => isAlpha(code) || isDigit(code);
export const isWord = (code: number): boolean => isAlnum(code) || code === 0x5f;
const isGraphic = range('!', '~');
const oneOf = (characters: string) => (code: number) => characters.includes(String.fromCharCode(code));

/** `\d`, `\s` and `\w`. The upper-case classes are their complements. */
export const PERL_CLASSES: Readonly<Record<string, CharacterSet>> = {
  d: setOf(isDigit),
  s: setOf(oneOf('\t\n\f\r ')),
  w: setOf(isWord),
};

/** `[:name:]` inside brackets. */
export const POSIX_CLASSES: Readonly<Record<string, CharacterSet>> = {
  alnum: setOf(isAlnum),
  alpha: setOf(isAlpha),
  ascii: setOf(() => true),
  blank: setOf(oneOf('\t ')),
  cntrl: setOf((code) => code < 0x20 || code === 0x7f),
  digit: setOf(isDigit),
  graph: setOf(isGraphic),
  lower: setOf(isLower),
  print: setOf((code) => code === 0x20 || isGraphic(code)),
  punct: setOf((code) => isGraphic(code) && !isAlnum(code)),
  space: setOf(oneOf('\t\n\v\f\r ')),
  upper: setOf(isUpper),
  word: setOf(isWord),
  xdigit: setOf((code) => isDigit(code) || range('a', 'f')(code) || range('A', 'F')(code)),
};

/** Non-ASCII characters that equal an ASCII letter when case is ignored. */
const NON_ASCII_CASE_FOLDS: Readonly<Record<number, string>> = { 383: 's', 8490: 'k' };

/** The set of one character, which is empty for a non-ASCII character. */
export function singleton(code: number, ignoreCase: boolean): CharacterSet {
  const folded = ignoreCase ? NON_ASCII_CASE_FOLDS[code] : undefined;
  const own = folded === undefined ? code : folded.charCodeAt(0);
  const set = new Uint8Array(ALPHABET);
  if (own < ALPHABET) set[own] = 1;
  return ignoreCase ? foldCase(set) : set;
}

/** The set of characters from `low` to `high`. */
export function span(low: number, high: number, ignoreCase: boolean): CharacterSet {
  const set = setOf((code) => code >= low && code <= high);
  if (!ignoreCase) return set;
  for (const [foreign, letter] of Object.entries(NON_ASCII_CASE_FOLDS)) {
    if (Number(foreign) >= low && Number(foreign) <= high) set[letter.charCodeAt(0)] = 1;
  }
  return foldCase(set);
}

export function foldCase(set: CharacterSet): CharacterSet {
  const folded = Uint8Array.from(set);
  for (let code = 0; code < ALPHABET; code++) {
    if (set[code] === 1 && isAlpha(code)) folded[code ^ 0x20] = 1;
  }
  return folded;
}
