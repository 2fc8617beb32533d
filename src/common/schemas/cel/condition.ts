/** A condition in the Common Expression Language (CEL), with exact numbers and bounded work. */
import type * as Cel from '@marcbachmann/cel-js';
import type * as Re2 from 're2js';
import { messageOf, SluiceError } from '../../base/errors.ts';
import { loadPackage } from '../../base/process/load-package.ts';
import { Decimal } from '../decimal.ts';
import { ExactNumber, isJsonObject, type JsonValue, type Selection } from '../exact-json.ts';
import { calculationFailure, callFailure, comparisonFailure, resultFailure, zonedFailure } from './failures.ts';
import { calculate, checkComparable, compare, compareJson, forLibrary, sizeOf } from './operators.ts';
import { convertTime, Time, timePart } from './times.ts';
import { invalidCondition, type Source, type Translation, translate } from './translate.ts';

const MAX_EXPRESSION_LENGTH = 4096;
const MAX_EXPRESSION_DEPTH = 100;
/** The limit per record. A step is one operator, one list or map element, or 16 characters. */
const MAX_STEPS = 2_000_000;
/** The cost in steps of the exception that the library throws for a missing field. */
const FAILURE_STEPS = 20;
/** Each conversion to a time zone builds a formatter. */
const TIME_ZONE_STEPS = 1000;
/** A loop can fail once per element. */
const MAX_FAILURES = 1000;

export class Condition {
  readonly #translation: Translation;
  readonly #evaluate: (variables: Cel.Context) => unknown;
  readonly #tooMuchWork: SluiceError;
  #stepsLeft = 0;
  /** The errors that this file's functions have thrown in the current evaluation, with their reasons. */
  readonly #failures = new Map<unknown, () => string | undefined>();

  /** Throws INVALID_ARGUMENT with the position of the error. */
  constructor(source: Source) {
    const { kind, text } = source;
    if (text.length > MAX_EXPRESSION_LENGTH) {
      throw new SluiceError('INVALID_ARGUMENT', `The ${kind} has more than ${MAX_EXPRESSION_LENGTH} characters`, {
        remedy: `Shorten the ${kind}.`,
      });
    }
    this.#tooMuchWork = new SluiceError(
      'INVALID_ARGUMENT',
      `The ${kind} needs more than ${MAX_STEPS} steps for one record`,
      { remedy: `Simplify the ${kind}, for example with fewer nested loops.` },
    );
    const cel = loadPackage('@marcbachmann/cel-js') as typeof Cel;
    this.#translation = translate(parse(cel, source), source);
    const evaluate = this.#environment(cel, source).parse(this.#translation.expression);
    const { valid, type, error } = evaluate.check();
    if (!valid) throw invalidCondition(source, error?.summary ?? 'the types do not match');
    if (type !== 'bool' && type !== 'dyn') throw invalidCondition(source, 'it does not evaluate to a boolean');
    this.#evaluate = evaluate;
  }

  /** The variables that the condition reads, and which of their fields. Other fields cannot affect the result. */
  get variables(): ReadonlyMap<string, Selection> {
    return this.#translation.variables;
  }

  /**
   * Returns an error if a field is missing or has the wrong type. Throws INVALID_ARGUMENT if the step limit is
   * exceeded.
   */
  evaluate(variables: Record<string, unknown>): unknown {
    this.#stepsLeft = MAX_STEPS;
    if (this.#failures.size > 0) this.#failures.clear();
    let result: unknown;
    try {
      result = this.#evaluate(variables);
    } catch (error) {
      result = error;
    }
    if (this.#stepsLeft < 0) throw this.#tooMuchWork;
    return result;
  }

  /** Why the last evaluation returned this result instead of a boolean. Undefined if a field was merely missing or null. */
  reasonFor(result: unknown): string | undefined {
    // In `a || b`, the error of a missing field can hide that of the other operand.
    for (const describe of this.#failures.values()) {
      const reason = describe();
      if (reason !== undefined) return reason;
    }
    return this.#failures.has(result) ? undefined : resultFailure(result);
  }

  #withReason<Args extends unknown[], Result>(
    describe: (...args: NoInfer<Args>) => string | undefined,
    run: (...args: Args) => Result,
  ): (...args: Args) => Result {
    return (...args) => {
      try {
        return run(...args);
      } catch (error) {
        if (this.#failures.size < MAX_FAILURES) this.#failures.set(error, () => describe(...args));
        throw error;
      }
    };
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
  #environment(cel: typeof Cel, source: Source): Cel.Environment {
    const { numbers, patterns } = this.#translation;
    const environment = new cel.Environment({ homogeneousAggregateLiterals: false, limits: { maxDepth: 1000 } });
    environment.registerType('Decimal', { ctor: Decimal as unknown as new () => Decimal, fields: {} });
    environment.registerType('Time', { ctor: Time as unknown as new () => Time, fields: {} });
    const isJson = source.kind === 'filter';
    for (const name of source.variables) environment.registerVariable(name, 'dyn');
    const plain = new cel.Environment({ unlistedVariablesAreDyn: true });
    const otherTypes = new Map(['+', '-'].map((operator) => [operator, plain.parse(`a ${operator} b`)]));
    return environment
      .registerFunction('_number(int): dyn', (index: bigint) => numbers[Number(index)])
      .registerFunction(
        '_compare(string, dyn, dyn): bool',
        this.#withReason(comparisonFailure, (name: string, a: unknown, b: unknown) => {
          const operator = name === 'has' ? 'in' : name;
          if (!isJson) checkComparable(operator, a, b);
          return (isJson ? compareJson : compare)(
            operator,
            this.#read(a),
            operator === 'in' && b instanceof Map ? b : this.#read(b),
          );
        }),
      )
      .registerFunction(
        '_calculate(string, dyn, dyn): dyn',
        this.#withReason(
          calculationFailure,
          (operator: string, a: unknown, b: unknown) =>
            calculate(operator, this.#read(a), this.#read(b), isJson) ?? otherTypes.get(operator)!({ a, b }),
        ),
      )
      .registerFunction('_argument(dyn, string): dyn', (value: unknown, name: string) =>
        forLibrary(name === 'size' && typeof value === 'object' ? value : this.#read(value), name),
      )
      .registerFunction('_time(string, dyn): dyn', this.#withReason(callFailure, convertTime))
      .registerFunction(
        '_timePart(string, dyn): int',
        this.#withReason(callFailure, (method: string, time: unknown) => timePart(method, time)),
      )
      .registerFunction(
        '_timePart(string, dyn, dyn): int',
        this.#withReason(zonedFailure, (method: string, time: unknown, zone: unknown) => {
          this.#spend(TIME_ZONE_STEPS);
          return timePart(method, time, this.#read(zone));
        }),
      )
      .registerFunction('_loop(dyn, int): dyn', (items: unknown, steps: bigint) => {
        const count = items instanceof Map ? items.size : Array.isArray(items) ? items.length : 0;
        this.#spend(count * (Number(steps) + FAILURE_STEPS));
        return items;
      })
      .registerFunction(
        '_matches(dyn, int): bool',
        this.#withReason(
          (value, _index) => callFailure('matches', value),
          (value: unknown, index: bigint) => {
            const text = value instanceof Time ? value.text : value;
            if (typeof text !== 'string') throw new TypeError('Only a string matches a pattern');
            const pattern: Re2.RE2JS = patterns[Number(index)]!;
            this.#spend(1 + (text.length * pattern.programSize()) / 64);
            return pattern.test(text);
          },
        ),
      );
  }
}

function parse(cel: typeof Cel, source: Source): Cel.ASTNode {
  try {
    return new cel.Environment({ limits: { maxDepth: MAX_EXPRESSION_DEPTH } }).parse(source.text).ast;
  } catch (error) {
    if (!(error instanceof cel.ParseError)) throw invalidCondition(source, messageOf(error));
    throw invalidCondition(source, error.summary, error.range?.start);
  }
}

/**
 * Converts objects to Maps. The library infers the type of an object from its `constructor` property, which a record
 * may have as a field.
 */
export function withMaps(value: JsonValue): unknown {
  if (value instanceof Decimal) return value;
  if (typeof value === 'number' || typeof value === 'bigint' || value instanceof ExactNumber)
    return Decimal.fromJson(String(value));
  if (Array.isArray(value)) return value.map(withMaps);
  if (!isJsonObject(value)) return value;
  const map = new Map<string, unknown>();
  for (const name of Object.keys(value)) map.set(name, withMaps(value[name]!));
  return map;
}
