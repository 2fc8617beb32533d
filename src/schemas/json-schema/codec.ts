/** The payload of JSON Schema is JSON in UTF-8. Every conversion checks it against the schema. */
import { isUtf8 } from 'node:buffer';
import { messageOf, SluiceError } from '../../base/errors.ts';
import { clipText } from '../../base/text/clip-text.ts';
import { ExactNumber, exactNumberOf, type JsonValue, parseExactJson, stringifyExactJson } from '../exact-json.ts';
import type { SchemaCodec } from '../format.ts';
import { MAX_VALUE_DEPTH } from '../limits.ts';
import type { SchemaGraph } from './build-nodes.ts';
import { Budget, TooMuchWork, Validator } from './validator.ts';

/** The work for one payload. A step is one value against one subschema. */
const BASE_STEPS = 10_000;
const STEPS_PER_NODE = 10;
const STEPS_PER_BYTE = 50;
const MAX_STEPS = 2_000_000;

export class JsonSchemaCodec implements SchemaCodec {
  readonly name: string | undefined;
  readonly #graph: SchemaGraph;

  constructor(graph: SchemaGraph, name: string | undefined) {
    this.#graph = graph;
    this.name = name;
  }

  decode(payload: Buffer): unknown {
    let hasRounding = false;
    const value = this.#decode(payload, (text) => {
      const number = exactNumberOf(text);
      hasRounding ||= number instanceof ExactNumber;
      return number;
    });
    // The check needs all digits of a fraction, but a program expects a number.
    return hasRounding ? parseExactJson(payload.toString(), { number: numberForPrograms }) : value;
  }

  decodeJson(payload: Buffer): JsonValue {
    return this.#decode(payload, numberAsWritten);
  }

  encode(value: unknown): Buffer {
    let payload: Buffer;
    try {
      payload = Buffer.from(stringifyExactJson(value));
    } catch (error) {
      throw new SluiceError('SERIALIZATION_FAILED', messageOf(error), { cause: error });
    }
    const problem = this.check(payload);
    if (problem !== undefined) throw new SluiceError('SERIALIZATION_FAILED', problem);
    return payload;
  }

  encodeJson(value: JsonValue): Buffer {
    return this.encode(value);
  }

  check(payload: Buffer): string | undefined {
    return this.#read(payload, exactNumberOf).problem;
  }

  #decode(payload: Buffer, number: (text: string) => JsonValue): JsonValue {
    const { value, problem } = this.#read(payload, number);
    if (problem !== undefined) throw new SluiceError('DESERIALIZATION_FAILED', problem);
    return value!;
  }

  #read(payload: Buffer, number: (text: string) => JsonValue): { value?: JsonValue; problem?: string } {
    if (!isUtf8(payload)) return { problem: 'The payload is not text in UTF-8' };
    try {
      const value = parseExactJson(payload.toString(), { number, maxDepth: MAX_VALUE_DEPTH });
      return { value, problem: this.#problemOf(value, payload.length) };
    } catch (error) {
      if (error instanceof SyntaxError) return { problem: `The payload is not valid JSON: ${error.message}` };
      if (!(error instanceof TooMuchWork || error instanceof RangeError)) throw error;
      return { problem: 'Checking the payload against this schema takes too much work' };
    }
  }

  #problemOf(value: JsonValue, bytes: number): string | undefined {
    const { root, nodeCount } = this.#graph;
    const budget = new Budget(Math.min(MAX_STEPS, BASE_STEPS + STEPS_PER_NODE * nodeCount + STEPS_PER_BYTE * bytes));
    const validator = new Validator(budget);
    const failure = validator.check(root, value);
    if (failure === undefined) return undefined;
    // In `not` or `oneOf`, a pattern that is assumed to match can refuse a valid value.
    if (validator.hasGuessed && new Validator(budget, false).check(root, value) === undefined) return undefined;
    return `${clipText((this.name ?? '$') + failure.path)} ${failure.problem()}`;
  }
}

function numberForPrograms(text: string): JsonValue {
  const number = exactNumberOf(text);
  return number instanceof ExactNumber ? Number(text) : number;
}

/** Keeps the zero of `19.90`. */
function numberAsWritten(text: string): JsonValue {
  const number = exactNumberOf(text);
  return String(number) === text ? number : new ExactNumber(text);
}
