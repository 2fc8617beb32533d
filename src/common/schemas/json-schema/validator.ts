/**
 * Validates values against the nodes of a schema. It runs on the broker's event loop, so it interprets the nodes and
 * meters its work. A code-generating validator such as ajv needs a second for a schema with a thousand properties, and
 * computes with doubles, in which 19.99 is not a multiple of 0.01.
 */
import { clipText } from '../../base/text/clip-text.ts';
import { ExactNumber, isJsonObject, type JsonObject, type JsonValue } from '../exact-json.ts';
import type { Pattern } from './pattern.ts';
import { ANY_COUNT, type Bound, NEVER, type Range, type SchemaNode } from './schema-node.ts';
import { STRING_FORMATS } from './string-formats.ts';
import { decimalOf, describeKinds, isNumber, type JsonNumber, kindOf, normalizedJson, propertyStep } from './values.ts';

/** The maximum depth of nested schemas while validating one value. Prevents a stack overflow. */
const MAX_NESTING = 1200;
/** The limit on the sum of text length times pattern size. */
const MAX_PATTERN_WORK = 20_000_000;
const CHARACTERS_PER_STEP = 8;
const LISTED_VALUES = 10;

export class TooMuchWork extends Error {}

export class Budget {
  #stepsLeft: number;
  #patternWorkLeft = MAX_PATTERN_WORK;

  constructor(steps: number) {
    this.#stepsLeft = steps;
  }

  spend(steps: number): void {
    this.#stepsLeft -= steps;
    if (this.#stepsLeft < 0) throw new TooMuchWork();
  }

  test(pattern: Pattern, text: string): boolean | undefined {
    this.spend(5);
    this.#patternWorkLeft -= text.length * pattern.size;
    if (this.#patternWorkLeft < 0) throw new TooMuchWork();
    return pattern.test(text);
  }
}

export interface Failure {
  /** The path from the validated value to the invalid part. */
  readonly path: string;
  readonly depth: number;
  /** Most failures belong to alternatives and are never shown, so the message is built lazily. */
  readonly problem: () => string;
  /** The value has a different type or constant, so this is probably not the intended alternative. */
  readonly isOtherShape?: boolean;
}

/** The properties or indexes that a schema has evaluated, for `unevaluatedProperties` and `unevaluatedItems`. */
type Evaluated = Set<string | number>;

export class Validator {
  /** The first pattern that was applied but cannot be evaluated. */
  guessed: Pattern | undefined;
  readonly #budget: Budget;
  readonly #guess: boolean;
  readonly #checksFormats: boolean;
  /** Memoized results. Without them, references that share targets would take exponential time. */
  readonly #results = new Map<SchemaNode, Map<JsonValue, { failure?: Failure; evaluated?: Evaluated }>>();
  #nesting = 0;

  /** `guess` is the assumed result of patterns that cannot be evaluated. */
  constructor(budget: Budget, guess = true, checksFormats = false) {
    this.#checksFormats = checksFormats;
    this.#budget = budget;
    this.#guess = guess;
  }

  /** Throws TooMuchWork. If the value is valid, adds to `evaluated`. */
  check(node: SchemaNode, value: JsonValue, evaluated?: Evaluated): Failure | undefined {
    this.#budget.spend(1);
    let result = node.name === undefined ? undefined : this.#results.get(node)?.get(value);
    if (result === undefined || (evaluated && !result.evaluated)) {
      if (++this.#nesting > MAX_NESTING) throw new TooMuchWork();
      const own = evaluated || node.unevaluatedItems || node.unevaluatedProperties ? new Set<string>() : undefined;
      const failure =
        this.#checkOwn(node, value, own) ?? this.#checkInPlace(node, value, own) ?? this.#checkRest(node, value, own);
      this.#nesting--;
      result = { failure, evaluated: own };
      if (node.name !== undefined) {
        this.#budget.spend(2);
        this.#results.set(node, (this.#results.get(node) ?? new Map()).set(value, result));
      }
    }
    if (evaluated && !result.failure) {
      this.#budget.spend(result.evaluated!.size);
      for (const each of result.evaluated!) evaluated.add(each);
    }
    return result.failure;
  }

  #checkOwn(node: SchemaNode, value: JsonValue, evaluated?: Evaluated): Failure | undefined {
    if (value instanceof ExactNumber || typeof value === 'bigint') this.#budget.spend(String(value).length);
    const { kinds, values } = node;
    const kind = kindOf(value);
    if (node === NEVER) return fail(() => 'is not allowed');
    if (!kinds.includes(kind)) return otherShape(() => `must be ${describeKinds(kinds)}, not ${describeKinds([kind])}`);
    if (values && !values.has(this.#textOf(value))) return otherShape(() => `must be ${listValues(values.keys())}`);
    if (typeof value === 'string') return this.#checkString(node, value);
    if (isNumber(value)) return checkNumber(node, value);
    if (Array.isArray(value))
      return this.#checkItems(node, value, evaluated) ?? this.#checkContent(node, value, evaluated);
    if (isJsonObject(value)) return this.#checkRequired(node, value) ?? this.#checkProperties(node, value, evaluated);
    return undefined;
  }

  #checkString({ length, pattern, format }: SchemaNode, text: string): Failure | undefined {
    if (this.#checksFormats && format !== undefined) {
      this.#budget.spend(text.length / CHARACTERS_PER_STEP);
      if (STRING_FORMATS.get(format)?.(text) === false) return fail(() => `must have the format ${format}`);
    }
    if (length !== ANY_COUNT) {
      this.#budget.spend(text.length / CHARACTERS_PER_STEP);
      let count = 0;
      for (const _codePoint of text) count++;
      const failure = checkCount(length, count, 'characters');
      if (failure) return failure;
    }
    return pattern && !this.#matches(pattern, text) ? fail(() => `must match ${clipText(pattern.source)}`) : undefined;
  }

  #checkItems(node: SchemaNode, items: JsonValue[], evaluated?: Evaluated): Failure | undefined {
    for (let index = 0; index < items.length; index++) {
      const schema = node.prefixItems[index] ?? node.items;
      if (schema === undefined) break;
      const failure = this.check(schema, items[index]!);
      if (failure) return inside(index, failure);
      evaluated?.add(index);
    }
    return checkCount(node.itemCount, items.length, 'items');
  }

  #checkContent(node: SchemaNode, items: JsonValue[], evaluated?: Evaluated): Failure | undefined {
    if (node.uniqueItems && new Set(items.map((item) => this.#textOf(item))).size < items.length) {
      return fail(() => 'must not have equal items');
    }
    if (node.contains === undefined) return undefined;
    let count = 0;
    for (const [index, item] of items.entries()) {
      if (this.check(node.contains, item)) continue;
      count++;
      if (node.containsEvaluates) evaluated?.add(index);
    }
    return checkCount(node.containsCount, count, 'items that match "contains"');
  }

  #checkRequired(node: SchemaNode, object: JsonObject): Failure | undefined {
    const missingOf = (names: readonly string[]) =>
      names.find((name) => {
        this.#budget.spend(1);
        return !Object.hasOwn(object, name);
      });
    const missing = missingOf(node.required);
    if (missing !== undefined)
      return {
        ...inside(
          missing,
          fail(() => 'is required'),
        ),
        depth: 0,
      };
    this.#budget.spend(node.dependentRequired.size);
    for (const [name, others] of node.dependentRequired) {
      const other = Object.hasOwn(object, name) ? missingOf(others) : undefined;
      if (other !== undefined)
        return inside(
          other,
          fail(() => `is required together with ${clipText(name)}`),
        );
    }
    return undefined;
  }

  #checkProperties(node: SchemaNode, object: JsonObject, evaluated?: Evaluated): Failure | undefined {
    const names = Object.keys(object);
    this.#budget.spend(names.length);
    for (const name of names) {
      const wrongName = node.propertyNames && this.check(node.propertyNames, name);
      if (wrongName)
        return inside(
          name,
          fail(() => `has a name that ${wrongName.problem()}`),
        );
      const declared = node.properties.get(name);
      const schemas = declared ? [declared] : [];
      for (const [pattern, schema] of node.patternProperties) if (this.#matches(pattern, name)) schemas.push(schema);
      if (schemas.length === 0 && node.additionalProperties) schemas.push(node.additionalProperties);
      for (const schema of schemas) {
        const failure = this.check(schema, object[name]!);
        if (failure) return inside(name, failure);
        evaluated?.add(name);
      }
    }
    return checkCount(node.propertyCount, names.length, 'properties');
  }

  #checkInPlace(node: SchemaNode, value: JsonValue, evaluated?: Evaluated): Failure | undefined {
    const { condition, dependentSchemas } = node;
    let schemas = node.allOf;
    if (condition)
      schemas = [...schemas, this.check(condition.test, value, evaluated) ? condition.unmet : condition.met];
    if (dependentSchemas.size > 0 && isJsonObject(value)) {
      this.#budget.spend(dependentSchemas.size);
      schemas = [
        ...schemas,
        ...[...dependentSchemas].flatMap(([name, each]) => (Object.hasOwn(value, name) ? each : [])),
      ];
    }
    for (const schema of schemas) {
      const failure = this.check(schema, value, evaluated);
      if (failure) return failure;
    }
    if (node.not && !this.check(node.not, value)) return fail(() => 'must not match the schema in "not"');
    return (
      (node.anyOf && this.#checkAlternatives('anyOf', node.anyOf, value, evaluated)) ??
      (node.oneOf && this.#checkAlternatives('oneOf', node.oneOf, value, evaluated))
    );
  }

  #checkAlternatives(
    keyword: 'anyOf' | 'oneOf',
    alternatives: readonly SchemaNode[],
    value: JsonValue,
    evaluated?: Evaluated,
  ): Failure | undefined {
    let matches = 0;
    let nearest: Failure | undefined;
    for (const alternative of alternatives) {
      const failure = this.check(alternative, value, evaluated);
      if (failure === undefined) matches++;
      else if (nearest === undefined || nearness(failure) > nearness(nearest)) nearest = failure;
      if (matches > 0 && keyword === 'anyOf' && !evaluated) break;
    }
    if (matches > 1 && keyword === 'oneOf') return fail(() => `matches ${matches} alternatives of "oneOf"`);
    if (matches > 0) return undefined;
    return nearest && nearness(nearest) >= 0 ? nearest : otherShape(() => `matches no alternative of "${keyword}"`);
  }

  #checkRest(node: SchemaNode, value: JsonValue, evaluated?: Evaluated): Failure | undefined {
    const schema = Array.isArray(value) ? node.unevaluatedItems : isJsonObject(value) && node.unevaluatedProperties;
    if (!schema || !evaluated) return undefined;
    for (const [step, part] of Array.isArray(value) ? value.entries() : Object.entries(value as JsonObject)) {
      this.#budget.spend(1);
      const failure = evaluated.has(step) ? undefined : this.check(schema, part);
      if (failure) return inside(step, failure);
      evaluated.add(step);
    }
    return undefined;
  }

  #matches(pattern: Pattern, text: string): boolean {
    const result = this.#budget.test(pattern, text);
    if (result === undefined) this.guessed ??= pattern;
    return result ?? this.#guess;
  }

  #textOf(value: JsonValue): string {
    const text = normalizedJson(value);
    this.#budget.spend(1 + text.length / (typeof value === 'string' ? CHARACTERS_PER_STEP : 1));
    return text;
  }
}

function checkNumber({ minimum, maximum, multipleOf }: SchemaNode, value: JsonNumber): Failure | undefined {
  if (!minimum && !maximum && !multipleOf) return undefined;
  const number = decimalOf(value);
  for (const [bound, direction] of [
    [minimum, 1],
    [maximum, -1],
  ] as const) {
    if (bound === undefined) continue;
    const distance = direction * number.compare(bound.value);
    if (distance < 0 || (distance === 0 && bound.isExclusive))
      return fail(() => `must be ${describeBound(bound, direction)}`);
  }
  return multipleOf && !number.isMultipleOf(multipleOf) ? fail(() => `must be a multiple of ${multipleOf}`) : undefined;
}

function checkCount({ min, max }: Range, count: number, what: string): Failure | undefined {
  if (count < min) return fail(() => `must have at least ${min} ${what}`);
  return count > max ? fail(() => `must have at most ${max} ${what}`) : undefined;
}

/** `direction` is 1 for a minimum. */
export function describeBound({ value, isExclusive }: Bound, direction: number): string {
  const words = direction > 0 ? ['at least', 'above'] : ['at most', 'below'];
  return `${words[Number(isExclusive)]} ${clipText(value.text)}`;
}

export function listValues(texts: Iterable<string>): string {
  const all = [...texts];
  const more = all.length > LISTED_VALUES ? ` or one of ${all.length - LISTED_VALUES} more` : '';
  return all.length === 0 ? 'absent' : clipText(all.slice(0, LISTED_VALUES).join(' or ')) + more;
}

function nearness({ depth, isOtherShape }: Failure): number {
  return isOtherShape ? depth - 1 : depth + 0.5;
}

function fail(problem: () => string): Failure {
  return { path: '', depth: 0, problem };
}

function otherShape(problem: () => string): Failure {
  return { path: '', depth: 0, problem, isOtherShape: true };
}

function inside(step: string | number, failure: Failure): Failure {
  const text = typeof step === 'number' ? `[${step}]` : propertyStep(clipText(step));
  return { ...failure, path: text + failure.path, depth: failure.depth + 1 };
}
