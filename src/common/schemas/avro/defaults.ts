/**
 * Encodes field defaults. In a schema, a default uses the underlying type, bytes are a string of code points, and a
 * union value does not name its branch.
 */

import { ExactNumber, isJsonObject, type JsonValue } from '../exact-json.ts';
import { MAX_VALUE_DEPTH } from '../limits.ts';
import { ValueError } from '../value-error.ts';
import { logicalTypeOf } from './logical-types.ts';
import { Output } from './output.ts';
import { type AvroType, describeType, type Field, type UnionType } from './types.ts';
import { putScalar } from './write-scalar.ts';

/**
 * The default of a record includes the defaults of its fields, so a short schema could have a huge or infinite default.
 */
export const MAX_DEFAULT_VALUES = 10_000;
const MAX_DEFAULT_BYTES = 2 * 1024 * 1024;
const DECIMAL_TEXT = /^(?:null|-?\d+(?:\.\d+)?)$/i;

const known = new WeakMap<Field, Buffer>();

/** The encoded default of a field, which must have one. The buffer is shared: do not modify it. */
export function defaultOf(field: Field): Buffer {
  let bytes = known.get(field);
  if (bytes !== undefined) return bytes;
  bytes = new DefaultWriter().encode(field);
  if (bytes === undefined) throw new ValueError(`the default in the schema is not a valid ${describeType(field.type)}`);
  known.set(field, bytes);
  return bytes;
}

export function hasInvalidDefault(field: Field): boolean {
  return field.default !== undefined && new DefaultWriter().encode(field) === undefined;
}

/** Returns a default such as "0.00" or "null" for a decimal. It is valid, but Avro takes its characters as the bytes of the number. */
export function decimalTextInDefault(field: Field): string | undefined {
  if (field.default === undefined) return undefined;
  const writer = new DefaultWriter();
  return writer.encode(field) && writer.decimalText;
}

/** Whether the default is certainly a mistake. One of only digits may really be meant as bytes: with scale 2, "2" is 0.50. */
export function hasTextDefault(field: Field): boolean {
  return /\D/.test(decimalTextInDefault(field) ?? '');
}

export function defaultRemedy(field: Field): string {
  return `Give ${field.name} a default of its type${field.default === null ? ', or make the type a union with "null"' : ''}.`;
}

class DefaultWriter {
  /** The first decimal in the default that is written as text. */
  decimalText: string | undefined;
  readonly #output = Output.open();
  #valuesLeft = MAX_DEFAULT_VALUES;

  encode(field: Field): Buffer | undefined {
    try {
      const fits = this.#write(field.type, field.default, 0);
      const bytes = this.#output.finish();
      return fits ? bytes : undefined;
    } catch (error) {
      if (error instanceof ValueError) return undefined;
      throw error;
    }
  }

  /** Returns whether the value matches the type. */
  #write(type: AvroType, json: JsonValue | undefined, depth: number): boolean {
    const output = this.#output;
    if (--this.#valuesLeft < 0 || depth > MAX_VALUE_DEPTH || output.position > MAX_DEFAULT_BYTES) return false;
    switch (type.kind) {
      case 'union':
        return this.#union(type, json, depth);
      case 'array':
        return Array.isArray(json) && this.#block(json, (item) => this.#write(type.items, item, depth + 1));
      case 'map':
        if (!isJsonObject(json)) return false;
        return this.#block(Object.keys(json), (key) => {
          output.string(key);
          return this.#write(type.values, json[key], depth + 1);
        });
      case 'record':
        if (!isJsonObject(json)) return false;
        return type.fields.every((field) =>
          this.#write(field.type, Object.hasOwn(json, field.name) ? json[field.name] : field.default, depth + 1),
        );
      default: {
        const wire = scalar(type, json);
        if (wire === undefined) return false;
        putScalar(output, type.kind, wire);
        if (typeof json === 'string' && logicalTypeOf(type)?.quantity === 'decimal' && DECIMAL_TEXT.test(json))
          this.decimalText ??= json;
        return true;
      }
    }
  }

  /** The specification requires the first matching branch. */
  #union({ branches }: UnionType, json: JsonValue | undefined, depth: number): boolean {
    const start = this.#output.position;
    return branches.some((branch, index) => {
      this.#output.position = start;
      this.#output.int(index);
      return this.#write(branch, json, depth + 1);
    });
  }

  #block<T>(items: readonly T[], write: (item: T) => boolean): boolean {
    if (items.length > 0) this.#output.int(items.length);
    const fits = items.every(write);
    this.#output.int(0);
    return fits;
  }
}

function scalar(type: AvroType, json: JsonValue | undefined): unknown {
  const { kind } = type;
  if (json instanceof ExactNumber) {
    if (kind === 'float' || kind === 'double') return kind === 'float' ? Math.fround(Number(json)) : Number(json);
    if (!/^-?\d{1,19}$/.test(json.text)) return undefined;
    const integer = BigInt(json.text);
    if (kind === 'int') return BigInt.asIntN(32, integer) === integer ? Number(integer) : undefined;
    return kind === 'long' && BigInt.asIntN(64, integer) === integer ? integer : undefined;
  }
  if (typeof json !== 'string') {
    return (kind === 'null' && json === null) || (kind === 'boolean' && typeof json === 'boolean') ? json : undefined;
  }
  if (type.kind === 'enum') return type.ordinals.get(json);
  if (kind === 'bytes' || (type.kind === 'fixed' && type.size === json.length)) {
    return /[\u0100-\uffff]/.test(json) ? undefined : Buffer.from(json, 'latin1');
  }
  return kind === 'string' ? json : undefined;
}
