/** The tokenizer for .proto text. */

import { clipText } from '../../base/text/clip-text.ts';
import { invalidSchema } from '../format.ts';

interface Token {
  readonly kind: 'word' | 'number' | 'string' | 'sign' | 'end';
  /** A string includes its quotes, so it never equals a word or a symbol. */
  readonly text: string;
  readonly start: number;
}

const SPACE = /[ \t\r\n\f\v]+|\/\/[^\r\n]*/y;
const WORD = /[A-Za-z_]\w*/y;
const NUMBER = /0[xX][0-9A-Fa-f]+|(?:\d+\.?\d*|\.\d+)(?:[eE][+-]?\d+)?[fF]?/y;
const SIGNS = '=;{}[]()<>,.:-/';
const MAX_NUMBER_LENGTH = 400;
const ESCAPE =
  /\\(?:([0-7]{1,3})|[xX]([0-9A-Fa-f]{1,2})|((?:u[0-9A-Fa-f]{4}\\)?u[0-9A-Fa-f]{4})|U([0-9A-Fa-f]{8})|(.?))/gs;
const ESCAPED_LETTERS = 'abfnrtv\\?\'"';
const ESCAPED_CHARACTERS = '\x07\b\f\n\r\t\v\\?\'"';

export class Tokens {
  readonly #text: string;
  #token: Token;

  constructor(text: string) {
    this.#text = text;
    this.#token = this.#scan(text.startsWith('\ufeff') ? 1 : 0);
  }

  get current(): Token {
    return this.#token;
  }

  /** The token after the current one. */
  peek(): Token {
    return this.#scan(this.#token.start + this.#token.text.length);
  }

  next(): Token {
    const token = this.#token;
    this.#token = this.peek();
    return token;
  }

  is(text: string): boolean {
    return this.#token.text === text;
  }

  skip(text: string): boolean {
    if (!this.is(text)) return false;
    this.next();
    return true;
  }

  expect(text: string): void {
    if (!this.skip(text)) throw this.expected(`'${text}'`);
  }

  word(what: string): string {
    if (this.#token.kind !== 'word') throw this.expected(what);
    return this.next().text;
  }

  /** Adjacent string literals are concatenated. */
  string(what: string): Buffer {
    if (this.#token.kind !== 'string') throw this.expected(what);
    const parts: Buffer[] = [];
    while (this.#token.kind === 'string') {
      const bytes = unescapeBytes(this.#token.text.slice(1, -1));
      if (bytes === undefined) throw this.error('A string has an invalid escape');
      parts.push(bytes);
      this.next();
    }
    return Buffer.concat(parts);
  }

  expected(what: string): Error {
    const { kind, text } = this.#token;
    return this.error(`Expected ${what} but found ${kind === 'end' ? 'the end' : `'${clipText(text)}'`}`);
  }

  error(problem: string, position = this.#token.start): Error {
    const lines = this.#text.slice(0, position).split('\n');
    return invalidSchema(`${problem} at line ${lines.length}, column ${lines.at(-1)!.length + 1}`);
  }

  #scan(from: number): Token {
    const start = this.#afterSpace(from);
    const first = this.#text[start];
    if (first === undefined) return { kind: 'end', text: '', start };
    const word = this.#match(WORD, start);
    if (word !== undefined) return { kind: 'word', text: word, start };
    const number = this.#match(NUMBER, start);
    if (number !== undefined) {
      const runsOn = /[\w.]/.test(this.#text[start + number.length] ?? '');
      if (runsOn || number.length > MAX_NUMBER_LENGTH || /^0\d*[89]\d*$/.test(number)) {
        throw this.error('Invalid number', start);
      }
      return { kind: 'number', text: number, start };
    }
    if (SIGNS.includes(first)) return { kind: 'sign', text: first, start };
    if (first !== '"' && first !== "'") throw this.error(`Unexpected character ${JSON.stringify(first)}`, start);
    for (let end = start + 1; end < this.#text.length && this.#text[end] !== '\n'; end++) {
      if (this.#text[end] === first) return { kind: 'string', text: this.#text.slice(start, end + 1), start };
      if (this.#text[end] === '\\') end++;
    }
    throw this.error('Unterminated string', start);
  }

  #afterSpace(from: number): number {
    for (let position = from; ;) {
      const space = this.#match(SPACE, position);
      if (space !== undefined) {
        position += space.length;
        continue;
      }
      if (!this.#text.startsWith('/*', position)) return position;
      const end = this.#text.indexOf('*/', position + 2);
      if (end === -1) throw this.error('Unterminated comment', position);
      position = end + 2;
    }
  }

  #match(pattern: RegExp, position: number): string | undefined {
    pattern.lastIndex = position;
    return pattern.exec(this.#text)?.[0];
  }
}

/** Decodes C escape sequences to bytes. Returns undefined if an escape is invalid. */
export function unescapeBytes(text: string): Buffer | undefined {
  const parts: Buffer[] = [];
  let position = 0;
  for (const match of text.matchAll(ESCAPE)) {
    const [all, octal, hex, units, codePoint, letter] = match;
    parts.push(Buffer.from(text.slice(position, match.index)));
    position = match.index + all.length;
    if (octal !== undefined) parts.push(Buffer.of(Number.parseInt(octal, 8)));
    else if (hex !== undefined) parts.push(Buffer.of(Number.parseInt(hex, 16)));
    else if (units !== undefined) parts.push(Buffer.from(JSON.parse(`"\\${units}"`)));
    else if (codePoint !== undefined) {
      if (Number.parseInt(codePoint, 16) > 0x10ffff) return undefined;
      parts.push(Buffer.from(String.fromCodePoint(Number.parseInt(codePoint, 16))));
    } else {
      if (!letter || !ESCAPED_LETTERS.includes(letter)) return undefined;
      parts.push(Buffer.from(ESCAPED_CHARACTERS[ESCAPED_LETTERS.indexOf(letter)]!));
    }
  }
  return Buffer.concat([...parts, Buffer.from(text.slice(position))]);
}

function escapeCharacter(character: string): string {
  if ('\n\r\t\\\'"'.includes(character)) return `\\${ESCAPED_LETTERS[ESCAPED_CHARACTERS.indexOf(character)]}`;
  return `\\${character.charCodeAt(0).toString(8).padStart(3, '0')}`;
}

export function escapeBytes(bytes: Buffer): string {
  return bytes.toString('latin1').replace(/[^ -~]|["'\\]/g, escapeCharacter);
}

export function quote(text: string): string {
  return `"${text.replace(/[^ -~\u0080-\uffff]|["\\]/g, escapeCharacter)}"`;
}

/** The value of a decimal, octal or hexadecimal integer with its sign, or undefined. */
export function integerOf(text: string): bigint | undefined {
  const [, sign, digits] = /^(-?)(0[xX][0-9A-Fa-f]+|0[0-7]*|[1-9]\d*)$/.exec(text) ?? [];
  if (digits === undefined || digits.length > MAX_NUMBER_LENGTH) return undefined;
  const value = BigInt(/^0\d/.test(digits) ? `0o${digits}` : digits);
  return sign === '-' ? -value : value;
}
