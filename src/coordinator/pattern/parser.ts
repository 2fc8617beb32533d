/**
 * Parses regular expressions in RE2 syntax, which Kafka's broker uses through RE2/J. RE2 excludes what cannot be
 * matched in linear time: backreferences, lookahead, lookbehind and possessive repetition. Greediness and captures are
 * ignored, because only whole topic names are matched.
 */
import { parseBrackets } from './brackets.ts';
import { parseClassEscape, parseEscape } from './escape.ts';
import { PatternReader } from './pattern-reader.ts';
import { type Assertion, type Expression, setOf, singleton } from './syntax.ts';

const MAX_DEPTH = 500;
export const MAX_REPEAT = 1000;

interface Flags {
  readonly ignoreCase: boolean;
  readonly dotMatchesAll: boolean;
}

const EMPTY: Expression = { kind: 'empty' };
const ASSERTIONS: Readonly<Record<string, Assertion>> = {
  A: 'begin',
  z: 'end',
  b: 'word boundary',
  B: 'no word boundary',
};

/** Throws PatternSyntaxError. */
export function parsePattern(text: string): Expression {
  const parser = new Parser(text);
  return parser.parse();
}

class Parser {
  readonly #reader: PatternReader;
  readonly #names = new Set<string>();
  #flags: Flags = { ignoreCase: false, dotMatchesAll: false };
  #depth = 0;

  constructor(text: string) {
    this.#reader = new PatternReader(text);
  }

  parse(): Expression {
    const expression = this.#choice();
    if (!this.#reader.done) throw this.#reader.error('unexpected )');
    return expression;
  }

  #choice(): Expression {
    const branches = [this.#sequence()];
    while (this.#reader.consume('|')) branches.push(this.#sequence());
    return branches.length === 1 ? branches[0]! : { kind: 'choice', branches };
  }

  #sequence(): Expression {
    const reader = this.#reader;
    const parts: Expression[] = [];
    // End of the last repetition. A repetition operator that follows directly is an error.
    let repeatedAt = -1;
    while (!reader.done && !reader.isAt('|') && !reader.isAt(')')) {
      const at = reader.at;
      const times = this.#repetition();
      if (times === undefined) {
        this.#atom(parts);
        continue;
      }
      const inner = parts.pop();
      if (inner === undefined) throw reader.error('missing argument to repetition operator');
      if (repeatedAt === at) throw reader.error('invalid nested repetition operator');
      parts.push({ kind: 'repeat', inner, ...times });
      repeatedAt = reader.at;
    }
    if (parts.length === 0) return EMPTY;
    return parts.length === 1 ? parts[0]! : { kind: 'sequence', parts };
  }

  /** Parses a repetition operator. Returns undefined if there is none. */
  #repetition(): { min: number; max: number | undefined } | undefined {
    const reader = this.#reader;
    let times: { min: number; max: number | undefined } | undefined;
    if (reader.consume('*')) times = { min: 0, max: undefined };
    else if (reader.consume('+')) times = { min: 1, max: undefined };
    else if (reader.consume('?')) times = { min: 0, max: 1 };
    else times = this.#braces();
    if (times !== undefined) reader.consume('?');
    return times;
  }

  /** Parses `{n}`, `{n,}` or `{n,m}`. Any other opening brace is an ordinary character. */
  #braces(): { min: number; max: number | undefined } | undefined {
    const reader = this.#reader;
    const match = reader.consumeMatch(/\{(\d+)(?:(,)(\d*))?\}/y);
    if (match === undefined) return undefined;
    const min = Number(match[1]);
    const max = match[2] === undefined ? min : match[3] === '' ? undefined : Number(match[3]);
    if (min > MAX_REPEAT || (max !== undefined && (max > MAX_REPEAT || max < min))) {
      throw reader.error('invalid repeat count');
    }
    return { min, max };
  }

  #atom(parts: Expression[]): void {
    const reader = this.#reader;
    const { ignoreCase, dotMatchesAll } = this.#flags;
    if (reader.consume('(')) this.#group(parts);
    else if (reader.consume('[')) parts.push({ kind: 'set', set: parseBrackets(reader, ignoreCase) });
    else if (reader.consume('^')) parts.push({ kind: 'assertion', assertion: 'begin' });
    else if (reader.consume('$')) parts.push({ kind: 'assertion', assertion: 'end' });
    else if (reader.consume('.')) parts.push({ kind: 'set', set: setOf((code) => dotMatchesAll || code !== 0x0a) });
    else if (reader.isAt('\\')) this.#escape(parts);
    else parts.push({ kind: 'set', set: singleton(reader.next(), ignoreCase) });
  }

  #escape(parts: Expression[]): void {
    const reader = this.#reader;
    const { ignoreCase } = this.#flags;
    const assertion = ASSERTIONS[reader.text[reader.at + 1] ?? ''];
    if (assertion !== undefined) {
      reader.at += 2;
      parts.push({ kind: 'assertion', assertion });
    } else if (reader.consume('\\Q')) {
      this.#quoted(parts);
    } else {
      const set = parseClassEscape(reader, ignoreCase) ?? singleton(parseEscape(reader), ignoreCase);
      parts.push({ kind: 'set', set });
    }
  }

  /** Parses literal text up to `\E` or the end. */
  #quoted(parts: Expression[]): void {
    const reader = this.#reader;
    while (!reader.done && !reader.consume('\\E')) {
      parts.push({ kind: 'set', set: singleton(reader.next(), this.#flags.ignoreCase) });
    }
  }

  #group(parts: Expression[]): void {
    const reader = this.#reader;
    const outer = this.#flags;
    if (reader.consume('?')) {
      const opens = this.#groupHead();
      // A group such as `(?i)` only sets flags for the rest of the enclosing group.
      if (!opens) return;
    }
    this.#depth++;
    if (this.#depth > MAX_DEPTH) throw reader.error('nested too deeply');
    parts.push(this.#choice());
    if (!reader.consume(')')) throw reader.error('missing closing )');
    this.#depth--;
    this.#flags = outer;
  }

  /** Parses the part after `(?`. Returns false if the group ends with it. */
  #groupHead(): boolean {
    const reader = this.#reader;
    const named = reader.consumeMatch(/P?<([A-Za-z0-9_]+)>/y);
    if (named !== undefined) {
      if (this.#names.has(named[1]!)) throw reader.error('duplicate capture group name');
      this.#names.add(named[1]!);
      return true;
    }
    const head = reader.consumeMatch(/([imsU]*)(-[imsU]+)?([:)])/y);
    if (head === undefined) throw reader.error('invalid or unsupported Perl syntax');
    this.#flags = withFlags(withFlags(this.#flags, head[1]!, true), head[2] ?? '', false);
    return head[3] === ':';
  }
}

function withFlags(flags: Flags, letters: string, value: boolean): Flags {
  return {
    ignoreCase: letters.includes('i') ? value : flags.ignoreCase,
    dotMatchesAll: letters.includes('s') ? value : flags.dotMatchesAll,
  };
}
