/** A JSON Schema payload is UTF-8 JSON. Every conversion validates it against the schema. */
import { isUtf8 } from 'node:buffer';
import { messageOf, SluiceError } from '../../base/errors.ts';
import { clipText } from '../../base/text/clip-text.ts';
import { ExactNumber, exactNumberOf, type JsonValue, parseExactJson, stringifyExactJson } from '../exact-json.ts';
import type { SchemaCodec } from '../format.ts';
import { MAX_VALUE_DEPTH } from '../limits.ts';
import { ValueError } from '../value-error.ts';
import type { SchemaGraph } from './build-nodes.ts';
import { forLibrary, type TrySchema } from './library-values.ts';
import { PlainCheck } from './plain-check.ts';
import { forProgram, fromProgram, type LongNumbers } from './program-values.ts';
import { ALWAYS, type SchemaNode } from './schema-node.ts';
import { Budget, TooMuchWork, Validator } from './validator.ts';
import { PATTERN_REMEDY } from './warnings.ts';

/** The step budget for one payload. A step validates one value against one subschema. */
const BASE_STEPS = 10_000;
const STEPS_PER_NODE = 10;
const STEPS_PER_BYTE = 50;
const MAX_STEPS = 2_000_000;

/**
 * These patterns find every number that `JSON.parse` may round, with some false positives. `PlainCheck` rejects large
 * numbers. The repetition is unrolled because V8 only then skips ahead in the text.
 */
const LONG_NUMBER = new RegExp('[0-9.]'.repeat(16));
const TINY_NUMBER = /\d[eE]-\d\d\d+(?:[\s,\]}]|$)/;
const NO_PREFIX = Buffer.alloc(0);

export interface JsonCodecOptions {
  /** If false, every JSON value is accepted. */
  readonly validate?: boolean;
  readonly checkFormats?: boolean;
  readonly longNumbers?: LongNumbers;
  /** Set if the application has a validation library. See `forLibrary`. */
  readonly trySchema?: TrySchema;
}

export class JsonSchemaCodec implements SchemaCodec {
  readonly name: string | undefined;
  readonly #root: SchemaNode;
  readonly #baseSteps: number;
  readonly #checksFormats: boolean;
  readonly #longNumbers: LongNumbers;
  readonly #trySchema: TrySchema | undefined;
  readonly #plain: PlainCheck;

  constructor(graph: SchemaGraph, name: string | undefined, options: JsonCodecOptions) {
    this.name = name;
    this.#root = options.validate === false ? ALWAYS : graph.root;
    this.#baseSteps = BASE_STEPS + STEPS_PER_NODE * graph.places.length;
    this.#checksFormats = options.checkFormats ?? false;
    this.#longNumbers = options.longNumbers ?? 'fail';
    this.#trySchema = options.trySchema;
    this.#plain = new PlainCheck(this.#root, MAX_STEPS, this.#checksFormats);
  }

  decode(payload: Buffer): unknown {
    return this.decodeFrom(payload, 0);
  }

  decodeFrom(bytes: Buffer, start: number): unknown {
    const plain = parseIfExact(bytes.toString(undefined, start));
    if (this.#plain.accepts(plain, true)) return plain;
    const value = this.#decode(bytes.subarray(start), exactNumberOf);
    try {
      const trySchema = this.#trySchema;
      return trySchema ? forLibrary(value, this.#longNumbers, trySchema) : forProgram(value, this.#longNumbers);
    } catch (error) {
      throw this.#failed('DESERIALIZATION_FAILED', error);
    }
  }

  decodeJson(payload: Buffer): JsonValue {
    return this.#decode(payload, numberAsWritten);
  }

  encode(value: unknown): Buffer {
    return this.encodeAfter(NO_PREFIX, value);
  }

  encodeAfter(prefix: Buffer, value: unknown): Buffer {
    const text = this.#plain.accepts(value) ? JSON.stringify(value) : this.#exactText(value);
    const bytes = Buffer.allocUnsafe(prefix.length + Buffer.byteLength(text));
    for (let at = 0; at < prefix.length; at++) bytes[at] = prefix[at]!;
    bytes.write(text, prefix.length);
    return bytes;
  }

  #exactText(value: unknown): string {
    let json: JsonValue;
    try {
      json = fromProgram(value);
    } catch (error) {
      throw this.#failed('SERIALIZATION_FAILED', error);
    }
    if (this.#plain.accepts(json)) return JSON.stringify(json);
    const text = stringifyExactJson(json);
    const { problem } = this.#read(Buffer.from(text), exactNumberOf);
    if (problem !== undefined) throw new SluiceError('SERIALIZATION_FAILED', problem);
    return text;
  }

  #failed(code: SluiceError['code'], cause: unknown): SluiceError {
    return new SluiceError(code, cause instanceof ValueError ? cause.describe(this.name ?? '$') : messageOf(cause), {
      cause,
    });
  }

  encodeJson(value: JsonValue): Buffer {
    return this.encode(value);
  }

  /** Brokers store only what is known to be valid. Readers and a producer's own validation library skip a pattern that cannot run. */
  check(payload: Buffer): string | undefined {
    return this.#read(payload, exactNumberOf, { needsPatterns: true }).problem;
  }

  #decode(payload: Buffer, number: (text: string) => JsonValue): JsonValue {
    const { value, problem } = this.#read(payload, number);
    if (problem !== undefined) throw new SluiceError('DESERIALIZATION_FAILED', problem);
    return value!;
  }

  #read(
    payload: Buffer,
    number: (text: string) => JsonValue,
    { needsPatterns = false } = {},
  ): { value?: JsonValue; problem?: string } {
    if (!isUtf8(payload)) return { problem: 'The payload is not text in UTF-8' };
    try {
      const value = parseExactJson(payload.toString(), { number, maxDepth: MAX_VALUE_DEPTH });
      return { value, problem: this.#problemOf(value, payload.length, needsPatterns) };
    } catch (error) {
      if (error instanceof SyntaxError) return { problem: `The payload is not valid JSON: ${error.message}` };
      if (!(error instanceof TooMuchWork || error instanceof RangeError)) throw error;
      return { problem: 'Checking the payload against this schema takes too much work' };
    }
  }

  #problemOf(value: JsonValue, bytes: number, needsPatterns: boolean): string | undefined {
    const root = this.#root;
    const budget = new Budget(Math.min(MAX_STEPS, this.#baseSteps + STEPS_PER_BYTE * bytes));
    const validator = new Validator(budget, true, this.#checksFormats);
    const failure = validator.check(root, value);
    const { guessed } = validator;
    if (guessed !== undefined && needsPatterns)
      return `The schema's pattern ${clipText(guessed.source)} applies to the value, but cannot be enforced. ${PATTERN_REMEDY}`;
    if (failure === undefined) return undefined;
    // Inside `not` or `oneOf`, assuming that a pattern matches can reject a valid value.
    if (guessed && new Validator(budget, false, this.#checksFormats).check(root, value) === undefined) return undefined;
    return `${clipText((this.name ?? '$') + failure.path)} ${failure.problem()}`;
  }
}

/** Returns undefined if the text needs the exact parser. Invalid UTF-8 shows up here as U+FFFD. */
function parseIfExact(text: string): unknown {
  if (LONG_NUMBER.test(text) || (text.includes('-') && TINY_NUMBER.test(text)) || text.includes('\ufffd'))
    return undefined;
  try {
    return JSON.parse(text);
  } catch {
    return undefined;
  }
}

/** Preserves the notation, such as the trailing zero of `19.90`. */
function numberAsWritten(text: string): JsonValue {
  const number = exactNumberOf(text);
  return String(number) === text ? number : new ExactNumber(text);
}
