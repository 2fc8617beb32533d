/**
 * Decides whether a reader accepts every value that a writer accepts. An exact answer is too expensive for JSON Schema,
 * so the comparison is conservative: it looks for a proof and reports where it finds none. Only LENIENT accepts a
 * change without a proof.
 */
import { clipText } from '../../../base/text/clip-text.ts';
import type { JsonValue } from '../../exact-json.ts';
import type { CompareOptions, Incompatibility } from '../../format.ts';
import { MAX_INCOMPATIBILITIES } from '../../limits.ts';
import { ALWAYS, type SchemaNode } from '../schema-node.ts';
import { Budget, listValues, TooMuchWork, Validator } from '../validator.ts';
import { describeKinds, type Kind, kindOf, normalizedJson } from '../values.ts';
import { compareArrays } from './arrays.ts';
import type { Comparer } from './comparer.ts';
import { explain, type Finding, noAlternative, OVERLAP, rejected, TOO_COMPLEX, tighter } from './findings.ts';
import { compareObjects } from './objects.ts';
import { SameSchema } from './same-schema.ts';
import { compareNumbers, compareStrings, isOutOfBounds } from './scalars.ts';
import { OF_KIND, Written } from './written.ts';

const MAX_STEPS = 10_000_000;
const MAX_NESTING = 400;
/** How deep to search in nested objects for a property that distinguishes two schemas. */
const MAX_DISCRIMINATOR_DEPTH = 3;

export function compareSchemas(
  reader: SchemaNode,
  writer: SchemaNode,
  rootName: string,
  { proposed = 'reader', lenient = false }: CompareOptions,
): Incompatibility[] {
  const comparison = new Comparison(lenient);
  let findings: readonly Finding[];
  try {
    findings = comparison.compare(reader, comparison.written([writer]));
  } catch (error) {
    if (!(error instanceof TooMuchWork || error instanceof RangeError)) throw error;
    findings = [TOO_COMPLEX];
  }
  return findings.map((finding) => explain(finding, rootName, proposed));
}

const NONE: readonly Finding[] = [];

class Comparison implements Comparer {
  readonly budget = new Budget(MAX_STEPS);
  readonly isLenient: boolean;
  readonly #same = new SameSchema(this.budget);
  readonly #results = new Map<string, readonly Finding[]>();
  /** The pairs currently being compared, and whether a recursive reference has assumed them to be compatible. */
  readonly #running = new Map<string, boolean>();
  /** The compatible pairs, in the order in which they were found. */
  readonly #proven: string[] = [];

  constructor(isLenient: boolean) {
    this.isLenient = isLenient;
  }

  written(nodes: readonly SchemaNode[]): Written {
    return new Written(nodes, this.budget);
  }

  accepts(schema: SchemaNode, value: JsonValue): boolean | undefined {
    const validator = new Validator(this.budget);
    const failure = validator.check(schema, value);
    return validator.guessed ? undefined : failure === undefined;
  }

  compare(reader: SchemaNode, written: Written): readonly Finding[] {
    if (reader === ALWAYS || written.kinds.length === 0) return NONE;
    this.budget.spend(10 + written.nodes.length);
    const key = `${reader.id}:${written.nodes.map((node) => node.id).sort()}`;
    const known = this.#results.get(key);
    if (known !== undefined) return known;
    if (this.#running.has(key)) {
      // Assuming compatibility is sound: a pair recurs only for a part of the value, and values are finite.
      this.#running.set(key, true);
      return NONE;
    }
    if (this.#running.size >= MAX_NESTING) throw new TooMuchWork();
    this.#running.set(key, false);
    const provenBefore = this.#proven.length;
    const findings = this.#compareCases(reader, written);
    if (findings.length === 0) this.#proven.push(key);
    else if (this.#running.get(key)) for (const each of this.#proven.splice(provenBefore)) this.#results.delete(each);
    this.#running.delete(key);
    this.#results.set(key, findings);
    return findings;
  }

  #includes(reader: SchemaNode, written: Written): boolean {
    return this.compare(reader, written).length === 0;
  }

  /** If there is no proof for all written values at once, there may be one for each alternative or type. */
  #compareCases(reader: SchemaNode, written: Written): readonly Finding[] {
    if (written.nodes.some((node) => this.#same.test(reader, node))) return NONE;
    const values = this.#valuesOf(written);
    if (values?.every((value) => this.accepts(reader, value))) return NONE;
    const findings = firstFindings(this.#compareKeywords(reader, written, values));
    if (findings.length === 0) return NONE;
    const hasChoice = reader.anyOf || reader.oneOf || reader.condition;
    const byKind = hasChoice && written.kinds.length > 1 ? written.kinds.map((kind) => OF_KIND[kind]) : undefined;
    const cases = written.openChoice ?? byKind;
    if (cases === undefined) return findings;
    for (const each of cases) {
      const ofCase = this.compare(reader, written.and(each));
      if (ofCase.length > 0) return ofCase;
    }
    return NONE;
  }

  /** The writer's values, if they can be enumerated. */
  #valuesOf(written: Written): JsonValue[] | undefined {
    return written.candidates?.filter((value) => written.nodes.every((node) => this.accepts(node, value) !== false));
  }

  *#compareKeywords(reader: SchemaNode, written: Written, values: JsonValue[] | undefined): Generator<Finding> {
    const kinds = values
      ? written.kinds.filter((kind) => values.some((value) => kindOf(value) === kind))
      : written.kinds;
    const common = kinds.filter((kind) => reader.kinds.includes(kind));
    if (common.length < kinds.length) {
      const [demanded, allowed] = [reader.kinds, kinds].map((each) => describeKinds(each));
      const finding = tighter(common.length > 0 ? 'TYPE_NARROWED' : 'TYPE_CHANGED', 'type', demanded!, allowed);
      yield { ...finding, writer: `allows ${allowed}` };
      return;
    }
    if (values !== undefined) {
      const lost = values.filter((value) => this.accepts(reader, value) === false).map(normalizedJson);
      if (lost.length > 0) {
        yield rejected('ENUM_ARRAY_NARROWED', `the value ${listValues(lost)}`);
        return;
      }
    }
    if (reader.values && !values?.every((value) => reader.values!.has(normalizedJson(value)))) {
      yield tighter('ENUM_ADDED', 'enum', clipText(`the value ${listValues(reader.values.keys())}`));
    }
    if (common.some(isNumeric)) yield* compareNumbers(reader, written);
    if (common.includes('string')) yield* compareStrings(reader, written);
    if (common.includes('array')) yield* compareArrays(reader, written, this);
    if (common.includes('object')) yield* compareObjects(reader, written, this);
    for (const part of reader.allOf) yield* this.compare(part, written);
    if (reader.anyOf) yield* this.#compareAlternatives('anyOf', reader.anyOf, written);
    if (reader.oneOf) yield* this.#compareAlternatives('oneOf', reader.oneOf, written);
    if (reader.not && !this.#isDisjoint(reader.not, written)) {
      yield tighter('NOT_TYPE_EXTENDED', 'not', 'that no value matches its schema in "not"');
    }
    if (reader.condition) yield* this.#compareCondition(reader.condition, written);
  }

  #compareAlternatives(keyword: string, alternatives: readonly SchemaNode[], written: Written): readonly Finding[] {
    if (written.all((node) => node.oneOf).some((others) => this.#areSame(alternatives, others))) return NONE;
    const possible = alternatives.filter((alternative) => !this.#isApart(alternative, written, 0));
    let nearest: readonly Finding[] | undefined;
    for (const [index, alternative] of possible.entries()) {
      const findings = this.compare(alternative, written);
      if (findings.length === 0) {
        if (keyword === 'anyOf' || this.isLenient) return NONE;
        return possible.every((other, i) => i === index || this.#isDisjoint(other, written)) ? NONE : [OVERLAP];
      }
      if (nearest === undefined || findings.length < nearest.length) nearest = findings;
    }
    return nearest ?? [noAlternative(keyword, describeKinds(written.kinds))];
  }

  #areSame(a: readonly SchemaNode[], b: readonly SchemaNode[]): boolean {
    return a.length === b.length && a.every((node, index) => this.#same.test(node, b[index]!));
  }

  *#compareCondition({ test, met, unmet }: NonNullable<SchemaNode['condition']>, written: Written): Generator<Finding> {
    const same = written.all((node) => node.condition).filter((other) => this.#same.test(test, other.test));
    if (!this.#isDisjoint(test, written))
      yield* this.compare(met, written.and(test, ...same.map((other) => other.met)));
    if (!this.#includes(test, written)) yield* this.compare(unmet, written.and(...same.map((other) => other.unmet)));
  }

  /** True only if the schema accepts no written value. */
  #isDisjoint(schema: SchemaNode, written: Written): boolean {
    if (this.#isApart(schema, written, 0)) return true;
    const accepted = this.written([schema]);
    const { excluded } = written;
    return (
      excluded.some((other) => this.#same.test(other, schema)) ||
      excluded.some((other) => this.#includes(other, accepted))
    );
  }

  /** Looks for types, constants, bounds or required properties that contradict each other. */
  #isApart(schema: SchemaNode, written: Written, depth: number): boolean {
    if (this.#valuesOf(written)?.every((value) => this.accepts(schema, value) === false)) return true;
    const other = this.written([schema]);
    const isNeverWritten = (value: JsonValue) => written.nodes.some((node) => this.accepts(node, value) === false);
    if (other.candidates?.every((value) => isNeverWritten(value) || this.accepts(schema, value) === false)) return true;
    return written.kinds.every((kind) => {
      if (!other.kinds.includes(kind)) return true;
      if (isNumeric(kind)) return other.nodes.some((node) => isOutOfBounds(node, written));
      if (kind !== 'object' || depth >= MAX_DISCRIMINATOR_DEPTH) return false;
      return [...written.required, ...other.required].some((name) => {
        const [ours, theirs] = [written.property(name), other.property(name)];
        return ours.kinds.length === 0 || theirs.nodes.some((node) => this.#isApart(node, ours, depth + 1));
      });
    });
  }
}

function isNumeric(kind: Kind): boolean {
  return kind === 'integer' || kind === 'fraction';
}

/** Deduplicates the findings and stops at the number that is reported. */
function firstFindings(findings: Iterable<Finding>): readonly Finding[] {
  const distinct = new Map<string, Finding>();
  for (const finding of findings) {
    distinct.set(`${finding.rule} ${finding.path}`, finding);
    if (distinct.size >= MAX_INCOMPATIBILITIES) break;
  }
  return [...distinct.values()];
}
