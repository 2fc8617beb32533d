/**
 * People search for what they see, which differs from the stored bytes: JSON is indented, invisible characters have symbols, and
 * binary data is a hex dump. A search field also turns pasted line feeds into spaces.
 */
import { isText } from '../record-text/is-text.ts';
import { escapePrefixOf, matchesWithEscapes } from '../record-text/json-escapes.ts';

const PUNCTUATION = /[{}[\],:]/;
const SPACES = /[ \t\r\n]+/g;
/** A fragment of indented JSON that does not match this lies within one token, so it is stored exactly as displayed. */
const DEPENDS_ON_LAYOUT = /[ \n]|[:,]$|\{\}|\[\]/;
const SYMBOL = /[␀-␟␡]|\[U\+([\dA-F]{4})\]/g;
const DUMP_ROW = /(?:^|\s)[\da-f]{5}0 ((?: [\da-f]{2}){1,16})(?!\S)/g;
/** A single pair of digits is more likely a number or a word. */
const HEX_BYTES = /^[\da-f]{2}(?: [\da-f]{2})+$/;
/** An escaped or multibyte character may uppercase to ASCII, as ß does to SS. */
const ESCAPE_OR_MULTIBYTE = /\\|[\xc2-\xf4][\x80-\xbf]/;
/** Bounds the matching work at each position. */
const MAX_PATTERN_BYTES = 128;

/** A byte sequence, or a pattern to match against bytes decoded as Latin-1. */
export type Clue = Buffer | RegExp;

export class SearchedText {
  /**
   * Every matching field contains one of these, so a search can skip fields that contain none. Undefined if there is no
   * such prefilter.
   */
  readonly clues: readonly Clue[] | undefined;
  readonly #ignoresCase: boolean;
  readonly #text: string;
  /** The text as typed, and with its symbols converted back to characters. `compact` is set if JSON layout matters. */
  readonly #forms: readonly { readonly text: string; readonly compact: string | undefined }[];
  readonly #escapePrefix: string | undefined;
  readonly #dumped: Buffer | undefined;

  constructor(text: string, ignoresCase = false) {
    this.#ignoresCase = ignoresCase;
    this.#text = this.#folded(text);
    const forms = [...new Set([text, text.replace(SYMBOL, characterOf)])];
    this.#forms = forms.map((form) => ({
      text: this.#folded(form),
      compact: dependsOnLayout(form) ? compactJson(this.#folded(form)) : undefined,
    }));
    this.#escapePrefix = escapePrefixOf(forms.at(-1)!);
    this.#dumped = dumpedBytes(text);
    const others = [this.#escapePrefix, this.#dumped].flatMap((each) =>
      each === undefined ? [] : [Buffer.from(each)],
    );
    if (!ignoresCase)
      this.clues = [...forms.map((form) => (dependsOnLayout(form) ? patternOf(form) : Buffer.from(form))), ...others];
    else if (/^[ -~]+$/.test(text))
      this.clues = [...forms.map((form) => patternOf(form, 'i')), ESCAPE_OR_MULTIBYTE, ...others];
  }

  /** Whether a key, value or header contains the text. */
  isIn(field: Buffer | string | null | undefined): boolean {
    if (field === null || field === undefined) return false;
    if (typeof field !== 'string') return this.isInRange(field, 0, field.length);
    // A space in the text must not match an escaped line feed, because the clues would not find that match.
    const mayBeEscaped = this.#ignoresCase || (this.#escapePrefix !== undefined && field.includes(this.#escapePrefix));
    if (mayBeEscaped) return matchesWithEscapes(field, this.#isInForm);
    return this.#isInForm(field) || matchesWithEscapes(field, (form) => form.includes(this.#text));
  }

  isInRange(bytes: Buffer, from: number, to: number): boolean {
    if (this.isIn(bytes.toString('utf8', from, to))) return true;
    if (this.#dumped === undefined) return false;
    const field = bytes.subarray(from, to);
    return field.includes(this.#dumped) && !isText(field);
  }

  /** Whether the text is the whole key or header, as stored or as displayed. */
  equals(field: Buffer | string | null | undefined): boolean {
    if (field === null || field === undefined) return false;
    if (typeof field !== 'string' && this.#dumped?.equals(field) && !isText(field)) return true;
    return matchesWithEscapes(field.toString(), (form) => this.#forms.some(({ text }) => this.#folded(form) === text));
  }

  readonly #isInForm = (form: string): boolean => {
    const field = this.#folded(form);
    return this.#forms.some(({ text, compact }) => {
      if (field.includes(text)) return true;
      if (compact === undefined) return false;
      if (field.includes('\n') && field.replaceAll('\n', ' ').includes(text)) return true;
      // Without punctuation, indenting changes nothing.
      return PUNCTUATION.test(compact) && /^\s*[[{]/.test(field) && compactJson(field).includes(compact);
    });
  };

  /** Fold to uppercase, which does not depend on a letter's position in its word. The lowercase Greek sigma does. */
  #folded(text: string): string {
    return this.#ignoresCase ? text.toUpperCase() : text;
  }
}

function dependsOnLayout(text: string): boolean {
  return DEPENDS_ON_LAYOUT.test(text) && text.trim() !== '';
}

/**
 * Removes whitespace around punctuation, even inside strings, because a JSON fragment does not show where strings
 * begin.
 */
function compactJson(text: string): string {
  return text.replace(SPACES, (spaces: string, at: number) =>
    PUNCTUATION.test(text.charAt(at - 1) + text.charAt(at + spaces.length)) ? '' : spaces,
  );
}

function patternOf(text: string, flags?: string): RegExp {
  const spaced = Buffer.from(text)
    .toString('latin1')
    .replace(new RegExp(PUNCTUATION, 'g'), ' $& ')
    .replace(SPACES, ' ');
  const words = spaced.slice(0, MAX_PATTERN_BYTES).split(' ').filter(Boolean);
  return new RegExp(words.map(RegExp.escape).join('[ \\t\\r\\n]*'), flags);
}

function characterOf(symbol: string, code: string | undefined): string {
  if (code !== undefined) return String.fromCharCode(Number.parseInt(code, 16));
  return symbol === '␡' ? '\x7f' : String.fromCharCode(symbol.charCodeAt(0) - '␀'.charCodeAt(0));
}

/** Parses hex bytes such as `de ad`, or entire rows of a hex dump. */
function dumpedBytes(text: string): Buffer | undefined {
  const digits = HEX_BYTES.test(text) ? text : Array.from(text.matchAll(DUMP_ROW), (row) => row[1]).join('');
  return digits === '' ? undefined : Buffer.from(digits.replaceAll(' ', ''), 'hex');
}
