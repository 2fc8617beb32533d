/**
 * Validates the names in a condition and translates it to the CEL expression that the library evaluates. The library
 * supports neither overriding operators nor metering, so the translation calls helper functions, prefixed with `_`, for
 * both.
 */
import type { ASTNode } from '@marcbachmann/cel-js';
import type * as Re2 from 're2js';
import { isBytes } from '../../base/bytes/is-bytes.ts';
import { messageOf, SluiceError } from '../../base/errors.ts';
import { loadPackage } from '../../base/process/load-package.ts';
import { nearestName } from '../../base/text/suggest.ts';
import { Decimal } from '../decimal.ts';
import { mergeSelections, type Selection } from '../exact-json.ts';
import { TIME_PARTS, Time } from './times.ts';

export interface Source {
  /** Other clients evaluate rules too, so a rule fails if its result could differ from standard CEL. */
  readonly kind: 'filter' | 'rule';
  readonly text: string;
  readonly variables: readonly string[];
}

const MAX_PATTERN_INSTRUCTIONS = 5000;

const LOOPS = ['all', 'exists', 'exists_one', 'filter', 'map'];
const TIME_EXAMPLES = { timestamp: '2026-03-01T12:00:00Z', duration: '1h30m' };
/** ICU gives these abbreviations an unusual meaning, such as Bangladesh for BST and Alaska for AST. */
const MISREAD_ZONE = /^(?:[ABNS]ST|ART|ECT)$/i;

/** The functions whose cost is proportional to the size of their arguments, with their allowed argument counts. */
const FUNCTIONS = arities([['has', 'size', 'int', 'double', 'string', 'bytes', 'bool', 'timestamp', 'duration'], [1]]);
const METHODS = arities(
  [['size', 'lowerAscii', 'upperAscii', 'trim', 'hex', 'base64'], [0]],
  [['startsWith', 'endsWith', 'contains', 'matches', 'split', 'indexOf'], [1]],
  [['substring'], [1, 2]],
  [LOOPS, [2]],
  [Object.keys(TIME_PARTS), [0, 1]],
);

function arities(...rows: [names: string[], counts: number[]][]): ReadonlyMap<string, number[]> {
  return new Map(rows.flatMap(([names, counts]) => names.map((name) => [name, counts] as const)));
}

export interface Translation {
  readonly expression: string;
  /** The variables that the expression reads, and which of their fields. */
  readonly variables: ReadonlyMap<string, Selection>;
  /** The literals, which the expression refers to by index. */
  readonly numbers: readonly Decimal[];
  readonly patterns: readonly Re2.RE2JS[];
}

export function translate(root: ASTNode, source: Source): Translation {
  const translator = new Translator(source);
  const { variables, numbers, patterns } = translator;
  return { expression: translator.write(root), variables, numbers, patterns };
}

export function invalidCondition(source: Source, problem: string, at?: number, remedy?: string): SluiceError {
  const rest = source.text.slice(at).trim().split('\n')[0]!;
  const excerpt = rest === '' ? 'its end' : `"${rest.slice(0, 20)}"`;
  const place = at === undefined ? '' : ` at column ${at + 1} (${excerpt})`;
  return new SluiceError('INVALID_ARGUMENT', `The ${source.kind} is not valid${place}: ${problem}`, {
    remedy: remedy ?? 'Write a condition such as value.orderId == 4711 && key.startsWith("eu-").',
  });
}

class Translator {
  readonly variables = new Map<string, Selection>();
  readonly numbers: Decimal[] = [];
  readonly patterns: Re2.RE2JS[] = [];
  readonly #source: Source;
  readonly #loopVariables: string[] = [];
  #nodeCount = 0;

  constructor(source: Source) {
    this.#source = source;
  }

  /** `selection` is what the enclosing expression reads of the node's value. */
  write(node: ASTNode, selection: Selection = 'all'): string {
    this.#nodeCount++;
    switch (node.op) {
      case 'value':
        return this.#literal(node, node.args);
      case 'id':
        return this.#variable(node, node.args, selection);
      case '.':
        return `${this.write(node.args[0], fieldOf(node.args[1], selection))}.${node.args[1]}`;
      case '[]': {
        const [object, index] = node.args;
        return `${this.write(object, fieldOf(stringOf(index), selection))}[${this.#argument(index, 'index')}]`;
      }
      case 'list':
        return `dyn([${node.args.map((item) => this.write(item)).join(', ')}])`;
      case 'call':
        return this.#call(node, ...node.args);
      case 'rcall':
        return this.#method(node, ...node.args);
      case '?:':
        return `(${this.write(node.args[0])} ? dyn(${this.write(node.args[1])}) : dyn(${this.write(node.args[2])}))`;
      case '&&':
      case '||':
        return `(${this.write(node.args[0])} ${node.op} ${this.write(node.args[1])})`;
      case '!_':
        return `(!${this.write(node.args)})`;
      case '-_':
        return `_calculate("-", 0, ${this.write(node.args)})`;
      case 'map':
      case '.?':
      case '[?]':
        return this.#fail(
          node.start,
          `${this.#source.kind}s have no map literals or optional fields`,
          'Compare single fields.',
        );
      default: {
        if (node.op === '/' && this.#source.kind === 'rule' && !node.args.some(isDouble)) {
          this.#fail(node.start, 'a division needs an operand such as 2.0 or double(x)');
        }
        const name = '+-*/%'.includes(node.op) ? '_calculate' : '_compare';
        return `${name}("${node.op}", ${this.write(node.args[0])}, ${this.write(node.args[1])})`;
      }
    }
  }

  #literal(node: ASTNode, value: unknown): string {
    if (isBytes(value)) return `b"${Buffer.from(value).toString('hex').replace(/../g, '\\x$&')}"`;
    if (value === null || typeof value === 'boolean' || typeof value === 'string') return JSON.stringify(value);
    // The parser rounds a fraction to a double, so take the digits from the source text.
    const text = typeof value === 'number' ? this.#source.text.slice(node.start, node.end) : String(value);
    const number = Decimal.parse(text) ?? this.#fail(node.start, 'the number is out of range');
    return `_number(${this.numbers.push(number) - 1})`;
  }

  #variable(node: ASTNode, name: string, selection: Selection): string {
    if (this.#loopVariables.includes(name)) return `_${name}`;
    const variable = this.#source.variables.find((known) => known === name);
    if (variable === undefined) {
      const nearest = nearestName(name, this.#source.variables);
      const remedy = `Start with one of ${this.#source.variables.join(', ')}, as in value.${name}, or put text in quotes.`;
      return this.#fail(node.start, `"${name}" is not known`, nearest ? `Did you mean ${nearest}?` : remedy);
    }
    this.variables.set(variable, mergeSelections(this.variables.get(variable), selection));
    return variable;
  }

  #call(node: ASTNode, name: string, args: ASTNode[]): string {
    this.#checkCall(FUNCTIONS, name, args, node.start);
    const argument = args[0]!;
    if (name === 'has') {
      // A field such as `user-id` can only be named with an index. Standard CEL, which rules follow, does not allow
      // that in has().
      if (argument.op === '[]' && this.#source.kind === 'filter' && stringOf(argument.args[1]) !== undefined) {
        const [object, index] = argument.args;
        return `_compare("has", ${this.write(index)}, ${this.write(object, fieldOf(stringOf(index), 'all'))})`;
      }
      if (argument.op !== '.') this.#fail(argument.start, 'has() needs a field', 'Write has(value.name).');
      const [object, field] = argument.args;
      return `_compare("has", "${field}", ${this.write(object, fieldOf(field, 'all'))})`;
    }
    if (name === 'timestamp' || name === 'duration') {
      if (argument.op === 'value' && !isTime(name, argument.args))
        this.#fail(argument.start, `this is not a ${name}`, `Write a ${name} such as "${TIME_EXAMPLES[name]}".`);
      return `_time("${name}", ${this.write(argument)})`;
    }
    return `dyn(${name}(${this.#argument(argument, name)}))`;
  }

  #method(node: ASTNode, name: string, receiver: ASTNode, args: ASTNode[]): string {
    this.#checkCall(METHODS, name, args, Math.max(node.start, this.#source.text.indexOf(name, receiver.end)));
    if (LOOPS.includes(name)) return this.#loop(name, receiver, args[0]!, args[1]!);
    if (name === 'matches') return `_matches(${this.write(receiver)}, ${this.#pattern(args[0]!)})`;
    if (name in TIME_PARTS) {
      const [zone] = args;
      // A rule is stored with its schema, so rejecting it would stop its producers.
      if (this.#source.kind === 'filter' && zone?.op === 'value' && MISREAD_ZONE.test(String(zone.args)))
        this.#fail(zone.start, 'this time zone is ambiguous', 'Use a name such as "Europe/London".');
      return `_timePart("${name}", ${[receiver, ...args].map((each) => this.write(each)).join(', ')})`;
    }
    const written = args.map((argument) => this.#argument(argument, name)).join(', ');
    return `${this.#argument(receiver, name)}.${name}(${written})`;
  }

  #loop(name: string, receiver: ASTNode, variable: ASTNode, body: ASTNode): string {
    if (variable.op !== 'id') return this.#fail(variable.start, `${name}() needs the name of a variable first`);
    const items = this.write(receiver);
    const before = this.#nodeCount;
    this.#loopVariables.push(variable.args);
    const written = this.write(body);
    this.#loopVariables.pop();
    return `_loop(${items}, ${this.#nodeCount - before}).${name}(_${variable.args}, ${written})`;
  }

  #argument(node: ASTNode, functionName: string): string {
    return `_argument(${this.write(node)}, "${functionName}")`;
  }

  /** The library would use JavaScript's regular expressions, which can take exponential time. */
  #pattern(node: ASTNode): number {
    if (node.op !== 'value' || typeof node.args !== 'string') return this.#fail(node.start, 'expected text in quotes');
    const { RE2JS } = loadPackage('re2js') as typeof Re2;
    const text = node.args;
    let pattern: Re2.RE2JS;
    try {
      pattern = RE2JS.compile(text);
    } catch (error) {
      return this.#fail(node.start, messageOf(error), 'Use the syntax of RE2, without lookarounds or backreferences.');
    }
    if (pattern.programSize() > MAX_PATTERN_INSTRUCTIONS) {
      this.#fail(node.start, 'the pattern is too large', 'Use fewer or smaller repetitions.');
    }
    return this.patterns.push(pattern) - 1;
  }

  #checkCall(known: ReadonlyMap<string, number[]>, name: string, args: ASTNode[], at: number): void {
    const counts = known.get(name);
    if (counts === undefined) {
      const names = [...known.keys()];
      const nearest = nearestName(name, names);
      this.#fail(at, `there is no function ${name}`, nearest ? `Did you mean ${nearest}?` : `Use ${names.join(', ')}.`);
    }
    if (!counts.includes(args.length)) {
      this.#fail(at, `the number of arguments of ${name}() must be ${counts.join(' or ')}`);
    }
  }

  #fail(at: number, problem: string, remedy?: string): never {
    throw invalidCondition(this.#source, problem, at, remedy);
  }
}

/** A computed name may be that of any field. */
function fieldOf(name: string | undefined, selection: Selection): Selection {
  return name === undefined ? 'all' : [{ name, selection }];
}

function stringOf(node: ASTNode): string | undefined {
  return node.op === 'value' && typeof node.args === 'string' ? node.args : undefined;
}

function isTime(kind: string, literal: unknown): boolean {
  return typeof literal === 'string' ? Time.parse(literal)?.kind === kind : kind === 'timestamp';
}

function isDouble(node: ASTNode): boolean {
  return node.op === 'call' ? node.args[0] === 'double' : node.op === 'value' && typeof node.args === 'number';
}
