/** Filters on the fields of records in the Common Expression Language (CEL), such as `value.orderId == 4711`. */
import { isUtf8 } from 'node:buffer';
import type * as Cel from '@marcbachmann/cel-js';
import type * as Re2 from 're2js';
import { messageOf, SluiceError } from '../../base/errors.ts';
import { loadPackage } from '../../base/process/load-package.ts';
import { Decimal } from '../../schemas/decimal.ts';
import { isJsonObject, type JsonValue, parseExactJson } from '../../schemas/exact-json.ts';
import { calculate, compare, forLibrary, sizeOf } from '../../schemas/cel/operators.ts';
import { invalidFilter, type Translation, translate, VARIABLES, type Variable } from '../../schemas/cel/translate.ts';

const MAX_EXPRESSION_LENGTH = 4096;
const MAX_EXPRESSION_DEPTH = 100;
/** For one record. A step is an operator, an element of a list or map, or 16 characters. */
const MAX_STEPS = 2_000_000;
/** What the library's exception for a missing field costs, in steps. */
const FAILURE_STEPS = 20;

/** The JSON text of a decoded key or value, or its bytes. */
export type FilteredField = { readonly json: string } | Buffer | null;

export interface FilteredRecord {
  readonly key: FilteredField;
  readonly value: FilteredField;
  readonly headers: readonly { readonly key: string; readonly value: Buffer | null }[];
  readonly partition: number;
  readonly offset: number | bigint;
  readonly timestamp: number | bigint;
}

export interface FieldFilter {
  /** Whether the expression reads this part of a record. A part that it does not read need not be decoded. */
  uses(variable: Variable): boolean;
  /** False also if a field is missing or has another type. Throws INVALID_ARGUMENT if the record needs too much work. */
  matches(record: FilteredRecord): boolean;
}

/** Throws INVALID_ARGUMENT with the place of the mistake. */
export function compileFieldFilter(expression: string): FieldFilter {
  if (expression.length > MAX_EXPRESSION_LENGTH) {
    throw new SluiceError('INVALID_ARGUMENT', `The filter has more than ${MAX_EXPRESSION_LENGTH} characters`, {
      remedy: 'Shorten the filter.',
    });
  }
  return new CelFilter(expression);
}

class CelFilter implements FieldFilter {
  readonly #translation: Translation;
  readonly #evaluate: (variables: Cel.Context) => unknown;
  readonly #tooMuchWork = new SluiceError(
    'INVALID_ARGUMENT',
    `The filter needs more than ${MAX_STEPS} steps for one record`,
    { remedy: 'Simplify the filter, for example with fewer nested loops.' },
  );
  #stepsLeft = 0;

  constructor(expression: string) {
    const cel = loadPackage('@marcbachmann/cel-js') as typeof Cel;
    this.#translation = translate(parse(cel, expression), expression);
    const evaluate = this.#environment(cel).parse(this.#translation.expression);
    const { valid, type, error } = evaluate.check();
    if (!valid) throw invalidFilter(expression, error?.summary ?? 'the types do not match');
    if (type !== 'bool' && type !== 'dyn') throw invalidFilter(expression, 'it is neither true nor false');
    this.#evaluate = evaluate;
  }

  uses(variable: Variable): boolean {
    return this.#translation.variables.has(variable);
  }

  matches(record: FilteredRecord): boolean {
    const variables: Cel.Context = {};
    for (const name of this.#translation.variables) variables[name] = READERS[name](record);
    this.#stepsLeft = MAX_STEPS;
    let result: unknown;
    try {
      result = this.#evaluate(variables);
    } catch {
      // CEL reports a missing field or an unexpected type as an error, and a topic holds records of many shapes.
    }
    if (this.#stepsLeft < 0) throw this.#tooMuchWork;
    return result === true;
  }

  #spend(steps: number): void {
    this.#stepsLeft -= steps;
    if (this.#stepsLeft < 0) throw this.#tooMuchWork;
  }

  #read<T>(value: T): T {
    this.#spend(sizeOf(value, this.#stepsLeft));
    return value;
  }

  /** Declares the variables, and the functions that a translation calls. */
  #environment(cel: typeof Cel): Cel.Environment {
    const { numbers, patterns } = this.#translation;
    const environment = new cel.Environment({ homogeneousAggregateLiterals: false, limits: { maxDepth: 1000 } });
    environment.registerType('Decimal', { ctor: Decimal as unknown as new () => Decimal, fields: {} });
    for (const name of VARIABLES) environment.registerVariable(name, 'dyn');
    const plain = new cel.Environment({ unlistedVariablesAreDyn: true });
    const otherTypes = new Map(['+', '-'].map((operator) => [operator, plain.parse(`a ${operator} b`)]));
    return environment
      .registerFunction('_number(int): dyn', (index: bigint) => numbers[Number(index)])
      .registerFunction('_compare(string, dyn, dyn): bool', (operator: string, a: unknown, b: unknown) =>
        compare(operator, this.#read(a), operator === 'in' && b instanceof Map ? b : this.#read(b)),
      )
      .registerFunction(
        '_calculate(string, dyn, dyn): dyn',
        (operator: string, a: unknown, b: unknown) =>
          calculate(operator, this.#read(a), this.#read(b)) ?? otherTypes.get(operator)!({ a, b }),
      )
      .registerFunction('_argument(dyn, string, int): dyn', (value: unknown, name: string, steps: bigint) => {
        this.#spend(Number(steps));
        return forLibrary(name === 'size' && typeof value === 'object' ? value : this.#read(value), name);
      })
      .registerFunction('_loop(dyn, int): dyn', (items: unknown, steps: bigint) => {
        const count = items instanceof Map ? items.size : Array.isArray(items) ? items.length : 0;
        this.#spend(count * (Number(steps) + FAILURE_STEPS));
        return items;
      })
      .registerFunction('_matches(dyn, int): bool', (text: unknown, index: bigint) => {
        if (typeof text !== 'string') throw new TypeError('Only a string matches a pattern');
        const pattern: Re2.RE2JS = patterns[Number(index)]!;
        this.#spend(1 + (text.length * pattern.programSize()) / 64);
        return pattern.test(text);
      });
  }
}

function parse(cel: typeof Cel, expression: string): Cel.ASTNode {
  try {
    return new cel.Environment({ limits: { maxDepth: MAX_EXPRESSION_DEPTH } }).parse(expression).ast;
  } catch (error) {
    if (!(error instanceof cel.ParseError)) throw invalidFilter(expression, messageOf(error));
    throw invalidFilter(expression, error.summary, error.range?.start);
  }
}

const READERS: Record<Variable, (record: FilteredRecord) => unknown> = {
  key: ({ key }) => fieldValue(key),
  value: ({ value }) => fieldValue(value),
  headers: ({ headers }) => new Map(headers.map(({ key, value }) => [key, value && textOrBytes(value)])),
  partition: ({ partition }) => BigInt(partition),
  offset: ({ offset }) => BigInt(offset),
  timestamp: ({ timestamp }) => new Date(Number(timestamp)),
};

function fieldValue(field: FilteredField): unknown {
  if (field === null) return null;
  const text = 'json' in field ? field.json : textOrBytes(field);
  // A key such as 4711 stays text, so that it has a prefix and a length. It still compares as a number.
  if (typeof text !== 'string' || !('json' in field || /^\s*[{["]/.test(text))) return text;
  try {
    return withMaps(parseExactJson(text, { number: Decimal.fromJson }));
  } catch {
    return text;
  }
}

/** The library takes the type of an object from its property `constructor`, which a record may have as a field. */
function withMaps(value: JsonValue): unknown {
  if (Array.isArray(value)) return value.map(withMaps);
  return isJsonObject(value) ? new Map(Object.entries(value).map(([name, item]) => [name, withMaps(item)])) : value;
}

function textOrBytes(bytes: Buffer): string | Uint8Array {
  return isUtf8(bytes) ? bytes.toString() : new Uint8Array(bytes.buffer, bytes.byteOffset, bytes.length);
}
