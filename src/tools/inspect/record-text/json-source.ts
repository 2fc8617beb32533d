/**
 * Returns parts of a JSON text exactly as they are written. `JSON.parse` loses information: it rounds large integers, drops
 * zeros after a decimal point, reorders members with numeric names and keeps only the last member with a name. All functions
 * except `measureJson` expect valid JSON.
 */

const [QUOTE, BACKSLASH, COMMA, COLON] = [0x22, 0x5c, 0x2c, 0x3a];
const [OPEN_ARRAY, CLOSE_ARRAY, OPEN_OBJECT, CLOSE_OBJECT] = [0x5b, 0x5d, 0x7b, 0x7d];
/** All JSON whitespace is at or below this code. */
const MAX_SPACE = 0x20;

/** Returns an object's members in order, with the source text of each value. */
export function membersOf(text: string): [name: string, source: string][] {
  const members: [string, string][] = [];
  eachMember(text, (name, from, end) => members.push([JSON.parse(name) as string, text.slice(from, end)]));
  return members;
}

/** Returns the source text of a member's value. If the name is duplicated, the last member wins, as in `JSON.parse`. */
export function memberOf(text: string, name: string): string {
  let source = '';
  eachMember(text, (written, from, end) => {
    const isEscaped = written.includes('\\');
    if ((isEscaped ? JSON.parse(written) : written.slice(1, -1)) === name) source = text.slice(from, end);
  });
  return source;
}

function eachMember(text: string, take: (name: string, from: number, end: number) => void): void {
  let at = startOfItem(text, text.indexOf('{') + 1);
  while (text.charCodeAt(at) === QUOTE) {
    const nameEnd = endOfString(text, at);
    const from = skip(text, nameEnd, COLON);
    const end = endOfValue(text, from);
    take(text.slice(at, nameEnd), from, end);
    at = startOfItem(text, end);
  }
}

/** Returns the source text of each array element. */
export function elementsOf(text: string): string[] {
  const elements: string[] = [];
  let at = startOfItem(text, text.indexOf('[') + 1);
  while (text.charCodeAt(at) !== CLOSE_ARRAY) {
    const end = endOfValue(text, at);
    elements.push(text.slice(at, end));
    at = startOfItem(text, end);
  }
  return elements;
}

/** Returns the nesting depth of any text, and roughly how many objects parsing it would allocate. */
export function measureJson(text: string): { readonly depth: number; readonly items: number } {
  let [level, depth, items] = [0, 0, 0];
  for (let at = 0; at < text.length;) {
    const code = text.charCodeAt(at);
    if (code === OPEN_OBJECT || code === OPEN_ARRAY) depth = Math.max(depth, ++level);
    else if (code === CLOSE_OBJECT || code === CLOSE_ARRAY) level--;
    if (code === OPEN_OBJECT || code === OPEN_ARRAY || code === COMMA || code === COLON) items++;
    // An unterminated string ends at 0.
    at = code === QUOTE ? endOfString(text, at) || text.length : at + 1;
  }
  return { depth, items };
}

const startOfItem = (text: string, from: number): number => skip(text, from, COMMA);

/** Skips spaces and one kind of punctuation. */
function skip(text: string, from: number, mark: number): number {
  let at = from;
  for (let code = text.charCodeAt(at); code <= MAX_SPACE || code === mark; code = text.charCodeAt(at)) at++;
  return at;
}

function endOfValue(text: string, from: number): number {
  const first = text.charCodeAt(from);
  if (first === QUOTE) return endOfString(text, from);
  if (first !== OPEN_OBJECT && first !== OPEN_ARRAY) return endOfScalar(text, from);
  let depth = 1;
  let at = from + 1;
  while (depth > 0) {
    const code = text.charCodeAt(at);
    if (code === OPEN_OBJECT || code === OPEN_ARRAY) depth++;
    else if (code === CLOSE_OBJECT || code === CLOSE_ARRAY) depth--;
    at = code === QUOTE ? endOfString(text, at) : at + 1;
  }
  return at;
}

/** For a number, true, false or null. */
function endOfScalar(text: string, from: number): number {
  let at = from;
  for (let code = text.charCodeAt(at); code > MAX_SPACE; code = text.charCodeAt(at)) {
    if (code === COMMA || code === CLOSE_OBJECT || code === CLOSE_ARRAY) break;
    at++;
  }
  return at;
}

function endOfString(text: string, from: number): number {
  let at = text.indexOf('"', from + 1);
  while (text.charCodeAt(at - 1) === BACKSLASH && isEscaped(text, at)) at = text.indexOf('"', at + 1);
  return at + 1;
}

/** Whether the character is preceded by an odd number of backslashes. */
function isEscaped(text: string, at: number): boolean {
  let before = at - 1;
  while (text.charCodeAt(before) === BACKSLASH) before--;
  return (at - before) % 2 === 0;
}
