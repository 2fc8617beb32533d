/** Checks values of programs or JSON against a schema, and turns them into wire values. */

import { clipText } from '../../base/text/clip-text.ts';
import { ExactNumber } from '../exact-json.ts';
import { MAX_VALUE_DEPTH } from '../limits.ts';
import { ValueError } from '../value-error.ts';
import { defaultOf } from './defaults.ts';
import { logicalTypeOf, type ValueStyle } from './logical-types.ts';
import {
  type AvroType,
  branchName,
  describeType,
  type Field,
  isNullable,
  type RecordType,
  type UnionType,
} from './types.ts';
import { layoutOf, shapeOfValue } from './unions.ts';
import { fieldKey, type WireEntry, wrapBranch } from './wire.ts';

type Members = Readonly<Record<string, unknown>>;

/** Its methods throw a ValueError for what does not fit. Only JSON is checked for unknown fields, to find typing errors. */
export class ValueWriter {
  readonly #style: ValueStyle;

  constructor(style: ValueStyle) {
    this.#style = style;
  }

  write(type: AvroType, value: unknown, depth = 0): unknown {
    if (depth > MAX_VALUE_DEPTH) throw new ValueError(`values are nested more than ${MAX_VALUE_DEPTH} levels deep`);
    switch (type.kind) {
      case 'union':
        return this.#union(type, value, depth);
      case 'record':
        return this.#record(type, this.#members(value), depth);
      case 'array':
        if (!Array.isArray(value)) throw ValueError.expected('an array', value);
        return Array.from(value, (item, index) => this.#within(index, type.items, item, depth));
      case 'map':
        return (value instanceof Map ? [...value] : Object.entries(this.#members(value))).map(
          ([key, item]): WireEntry => ({
            key: String(key),
            value: this.#within(String(key), type.values, item, depth),
          }),
        );
      default:
        return this.#scalar(type, logicalTypeOf(type)?.write(value) ?? value);
    }
  }

  #members(value: unknown): Members {
    if (shapeOfValue(value, this.#style) !== 'object') throw ValueError.expected('an object', value);
    return value as Members;
  }

  #within(key: string | number, type: AvroType, value: unknown, depth: number): unknown {
    try {
      return this.write(type, value, depth + 1);
    } catch (error) {
      throw ValueError.within(`[${JSON.stringify(key)}]`, error);
    }
  }

  #record(type: RecordType, members: Members, depth: number): unknown {
    const unknown = this.#style === 'json' ? unknownKey(type, members) : undefined;
    if (unknown !== undefined) {
      const names = clipText(type.fields.map(({ name }) => name).join(', '));
      throw new ValueError(`the schema has no field ${JSON.stringify(clipText(unknown))}; it has ${names}`);
    }
    const record: Record<string, unknown> = {};
    for (const field of type.fields) {
      try {
        record[fieldKey(field.position)] = this.#field(field, memberOf(members, field.name), depth);
      } catch (error) {
        throw ValueError.within(`.${field.name}`, error);
      }
    }
    return record;
  }

  #field(field: Field, value: unknown, depth: number): unknown {
    if (value !== undefined) return this.write(field.type, value, depth + 1);
    if (field.default !== undefined) return defaultOf(field);
    if (isNullable(field.type)) return null;
    throw new ValueError('the field is missing and has no default');
  }

  /** Also accepts a wrapper where none is needed, as in Avro's own JSON encoding, and a bare value that fits a branch. */
  #union(union: UnionType, value: unknown, depth: number): unknown {
    const as = (index: number, inner: unknown) =>
      wrapBranch(union, index, this.write(union.branches[index]!, inner, depth + 1));
    const { bare, indexByName } = layoutOf(union, this.#style);
    const shape = shapeOfValue(value, this.#style);
    const index = shape && bare.get(shape);
    if (shape === 'object') {
      const [key, ...others] = Object.keys(value as Members);
      const named = key !== undefined && others.length === 0 ? indexByName.get(key) : undefined;
      const isWrapper = named !== undefined && (index === undefined || !hasMember(union.branches[index]!, key!));
      if (isWrapper) return as(named, (value as Members)[key!]);
      return as(index ?? objectBranch(union, value as Members), value);
    }
    if (index !== undefined) return as(index, value);
    const problems: unknown[] = [];
    for (const [candidate, { kind }] of union.branches.entries()) {
      try {
        if (kind !== 'null') return as(candidate, value);
      } catch (error) {
        problems.push(error);
      }
    }
    throw problems.length === 1 ? problems[0] : ValueError.expected(`one of ${describeType(union)}`, value);
  }

  #scalar(type: AvroType, value: unknown): unknown {
    switch (type.kind) {
      case 'null':
        if (value === null || value === undefined) return null;
        throw ValueError.expected('null', value);
      case 'int':
        return typeof value === 'number' && (value | 0) === value ? value : Number(integerOf(value, 32));
      case 'long':
        return integerOf(value, 64);
      case 'float':
      case 'double':
        return floatOf(value, type.kind);
      case 'enum': {
        const ordinal = type.ordinals.get(value as string);
        if (ordinal === undefined) throw ValueError.expected(`one of ${clipText(type.symbols.join(', '))}`, value);
        return ordinal;
      }
      case 'bytes':
      case 'fixed': {
        const bytes = this.#bytes(value);
        if (type.kind === 'fixed' && bytes.length !== type.size) throw ValueError.expected(`${type.size} bytes`, bytes);
        return bytes;
      }
      default:
        if (typeof value !== type.kind) throw ValueError.expected(`a ${type.kind}`, value);
        return value;
    }
  }

  #bytes(value: unknown): Buffer {
    if (value instanceof Uint8Array) return Buffer.from(value.buffer, value.byteOffset, value.length);
    if (this.#style === 'program') throw ValueError.expected('a Buffer', value);
    if (typeof value === 'string') {
      const bytes = Buffer.from(value, 'base64');
      if (bytes.toString('base64') === value) return bytes;
    }
    throw ValueError.expected('bytes in base64', value);
  }
}

/** Getters of classes count, but not what every object inherits, such as `constructor`. */
function memberOf(members: Members, name: string): unknown {
  return name in Object.prototype && !Object.hasOwn(members, name) ? undefined : members[name];
}

function hasMember(type: AvroType, key: string): boolean {
  return type.kind !== 'record' || type.fieldsByName.has(key);
}

function unknownKey(type: RecordType, members: Members): string | undefined {
  return Object.keys(members).find((key) => !type.fieldsByName.has(key));
}

/** Decides by the names of the fields alone, because trying each record in turn could take exponential time. */
function objectBranch(union: UnionType, members: Members): number {
  const isGiven = ({ name, type, default: fallback }: Field) =>
    memberOf(members, name) !== undefined || fallback !== undefined || isNullable(type);
  const objects = union.branches.filter(({ kind }) => kind === 'record' || kind === 'map');
  if (objects.length === 0) throw ValueError.expected(`one of ${describeType(union)}`, members);
  const fitting = objects.filter(
    (type) => type.kind !== 'record' || (unknownKey(type, members) === undefined && type.fields.every(isGiven)),
  );
  if (objects.length === 1 || fitting.length === 1) return union.branches.indexOf(fitting[0] ?? objects[0]!);
  const example = branchName(fitting[0] ?? objects[0]!);
  throw new ValueError(`name the branch of the union ${describeType(union)}, as in {"${example}": {…}}`);
}

function integerOf(value: unknown, bits: 32 | 64): bigint {
  if (typeof value === 'number' && Number.isInteger(value) && !Number.isSafeInteger(value) && bits === 64) {
    throw ValueError.expected('a bigint, because a number beyond 2^53 may have lost digits', value);
  }
  const isDigits = value instanceof ExactNumber && /^-?\d{1,19}$/.test(value.text);
  const integer = isDigits || Number.isInteger(value) ? BigInt(isDigits ? value.text : (value as number)) : value;
  if (typeof integer === 'bigint' && BigInt.asIntN(bits, integer) === integer) return integer;
  throw ValueError.expected(`an integer of ${bits} bits`, value);
}

function floatOf(value: unknown, kind: 'float' | 'double'): number {
  if (value === 'NaN' || value === 'Infinity' || value === '-Infinity') return Number(value);
  if (typeof value === 'number' && !Number.isFinite(value)) return value;
  const isNumeric = typeof value === 'number' || typeof value === 'bigint' || value instanceof ExactNumber;
  if (!isNumeric) throw ValueError.expected('a number', value);
  const number = kind === 'float' ? Math.fround(Number(value)) : Number(value);
  if (!Number.isFinite(number)) throw ValueError.expected(`a number in the range of a ${kind}`, value);
  return number;
}
