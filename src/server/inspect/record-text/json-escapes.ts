/** JSON writers escape characters as they like: Python writes `Müller` as `M\u00fcller`. A search must find both. */

const ESCAPE = /\\(?:u[\da-fA-F]{4}|["\\/bfnrt])/g;
const CONTROL_CHARACTERS: Readonly<Record<string, string>> = { b: '\b', f: '\f', n: '\n', r: '\r', t: '\t' };

/** Whether the test is true for the text as it is written, or with characters in the place of its escapes. */
export function matchesWithEscapes(text: string, test: (text: string) => boolean): boolean {
  return test(text) || (text.includes('\\') && test(text.replace(ESCAPE, characterOf)));
}

function characterOf(sequence: string): string {
  const kind = sequence[1]!;
  if (kind === 'u') return String.fromCharCode(Number.parseInt(sequence.slice(2), 16));
  return CONTROL_CHARACTERS[kind] ?? kind;
}

/** How every escape begins that can stand for a character of the text. Undefined if no writer escapes any of them. */
export function escapePrefixOf(text: string): string | undefined {
  if (/^[\w .,:-]*$/.test(text)) return undefined;
  return /["\\/\b\f\n\r\t]/.test(text) ? '\\' : '\\u';
}
