/** Builds the functions that validate program values or JSON against a schema and encode them. */

import { types } from 'node:util';
import { clipText } from '../../base/text/clip-text.ts';
import { opaqueTypeOf } from '../opaque-objects.ts';
import { ValueError } from '../value-error.ts';
import { defaultOf, hasTextDefault } from './defaults.ts';
import { checkDepth } from './input.ts';
import { logicalTypeOf } from './logical-types.ts';
import { fieldsWriter, type Write } from './record-code.ts';
import {
  type AvroType,
  branchName,
  describeType,
  type Field,
  isNullable,
  type RecordType,
  type UnionType,
  type ValueStyle,
} from './types.ts';
import { layoutOf, type Shape, shapeOfType, shapeOfValue } from './unions.ts';
import { Fit, fitOf, scalarWriter } from './write-scalar.ts';

type Members = Readonly<Record<string, unknown>>;

const FORWARDING_REMEDY = '. To forward values that a newer schema wrote, use avro({ schema }) on the consumer';

/** The functions throw a ValueError for a value that does not match the schema. */
export class ValueWriters {
  readonly #style: ValueStyle;
  readonly #records = new Map<RecordType, Write>();

  constructor(style: ValueStyle) {
    this.#style = style;
  }

  of(type: AvroType): Write {
    switch (type.kind) {
      case 'union':
        return this.#union(type);
      case 'record':
        if (!this.#records.has(type)) this.#records.set(type, this.#record(type));
        return this.#records.get(type)!;
      case 'array':
        return arrayWriter(this.of(type.items));
      case 'map':
        return mapWriter(this.of(type.values));
      default:
        return scalarWriter(type, this.#style);
    }
  }

  /** Field writers are built on first use, because types can be recursive. */
  #record(type: RecordType): Write {
    const logical = logicalTypeOf(type);
    const names = type.fields.map(({ name }) => name);
    let writeFields: Write | undefined;
    return (output, value, depth) => {
      const members = membersOf(logical === undefined ? value : logical.write(value));
      if (names.length > 0) checkDepth(depth);
      let position = 0;
      for (const key in members) {
        if (key !== names[position++] && !type.fieldsByName.has(key)) this.#rejectUnknown(type, members, key);
      }
      // An Error or a URL can have the fields as non-enumerable properties.
      if (members.constructor !== Object && opaqueTypeOf(members) && !names.some((name) => name in members))
        throw new ValueError(`expected an object with properties, but found a ${opaqueTypeOf(members)}`);
      writeFields ??= fieldsWriter(type.fields.map((field) => this.#field(field)));
      writeFields(output, members, depth + 1);
    };
  }

  #field(field: Field): { name: string; write: Write; writeMissing: Write } {
    const write = this.of(field.type);
    const isDefaultText = hasTextDefault(field);
    const writeMissing: Write = (output, _, depth) => {
      if (isDefaultText)
        throw new ValueError('the field is missing, and its default is text, not the bytes of a decimal');
      if (field.default !== undefined) output.fixed(defaultOf(field));
      else if (isNullable(field.type)) write(output, null, depth);
      else throw new ValueError('the field is missing and has no default');
    };
    return { name: field.name, write, writeMissing };
  }

  /** Methods and undefined properties hold no data. */
  #rejectUnknown(type: RecordType, members: Members, key: string): void {
    if (!Object.hasOwn(members, key) || members[key] === undefined || typeof members[key] === 'function') return;
    const names = clipText(type.fields.map(({ name }) => name).join(', '));
    const remedy = this.#style === 'json' ? '' : FORWARDING_REMEDY;
    throw new ValueError(`the schema has no field ${JSON.stringify(clipText(key))}; it has ${names}${remedy}`);
  }

  /** Also accepts a redundant wrapper, as in Avro's own JSON encoding, and any bare value that matches a branch. */
  #union(union: UnionType): Write {
    const style = this.#style;
    const { bare, indexByName } = layoutOf(union, style);
    const writers = union.branches.map((branch) => this.of(branch));
    const candidates = new Map<Shape | undefined, readonly number[]>();
    const write: Write = (output, value, depth) => {
      checkDepth(depth);
      const shape = shapeOfValue(value, style);
      let index: number | undefined;
      let inner = value;
      if (shape === 'object') {
        index = bare.get(shape);
        const keys = Object.keys(value as Members);
        const named = keys.length === 1 ? indexByName.get(keys[0]!) : undefined;
        if (named !== undefined && (index === undefined || !hasMember(union.branches[index]!, keys[0]!))) {
          index = named;
          inner = (value as Members)[keys[0]!];
        }
        index ??= objectBranch(union, value as Members);
      } else {
        const indexes = candidates.get(shape) ?? candidates.set(shape, candidatesFor(union, shape, style)).get(shape)!;
        index = indexes.length === 1 ? indexes[0]! : bestBranch(union, indexes, value, style);
      }
      output.int(index);
      writers[index]!(output, inner, depth + 1);
    };
    const nullIndex = bare.get('null');
    if (nullIndex === undefined || writers.length !== 2) return write;
    // Most unions are optional values, which need no search.
    const writeOther = writers[1 - nullIndex]!;
    return (output, value, depth) => {
      if (value === undefined || typeof value === 'object') return write(output, value, depth);
      checkDepth(depth);
      output.int(1 - nullIndex);
      writeOther(output, value, depth + 1);
    };
  }
}

function arrayWriter(writeItem: Write): Write {
  return (output, value, depth) => {
    if (!Array.isArray(value)) throw ValueError.expected('an array', value);
    const { length } = value;
    if (length > 0) {
      checkDepth(depth);
      output.int(length);
    }
    let index = 0;
    try {
      for (; index < length; index++) writeItem(output, value[index], depth + 1);
    } catch (error) {
      throw ValueError.within(`[${index}]`, error);
    }
    output.int(0);
  };
}

function mapWriter(writeValue: Write): Write {
  return (output, value, depth) => {
    const map = isMap(value) ? withStringKeys(value) : undefined;
    const keys = map === undefined ? keysOfMap(value) : [...map.keys()];
    if (keys.length > 0) {
      checkDepth(depth);
      output.int(keys.length);
    }
    for (const key of keys) {
      try {
        output.string(key);
        writeValue(output, map === undefined ? (value as Members)[key] : map.get(key), depth + 1);
      } catch (error) {
        throw ValueError.within(`[${JSON.stringify(key)}]`, error);
      }
    }
    output.int(0);
  };
}

/** Under Jest, a Map can come from another realm. */
function isMap(value: unknown): value is Map<unknown, unknown> {
  return value instanceof Map || (value?.constructor !== Object && types.isMap(value));
}

function keysOfMap(value: unknown): string[] {
  const keys = Object.keys(membersOf(value));
  const opaque = keys.length === 0 ? opaqueTypeOf(value as object) : undefined;
  if (opaque !== undefined) throw new ValueError(`expected an object with properties or a Map, but found a ${opaque}`);
  return keys;
}

function withStringKeys(map: ReadonlyMap<unknown, unknown>): Map<string, unknown> {
  const result = new Map(Array.from(map, ([key, item]) => [String(key), item]));
  if (result.size < map.size) throw new ValueError('several keys of the Map become the same string');
  return result;
}

/** Rejects objects whose content is not in their properties, because they would be encoded as empty. */
function membersOf(value: unknown): Members {
  if (typeof value === 'object' && value?.constructor === Object) return value as Members;
  if (shapeOfValue(value, 'program') !== 'object') throw ValueError.expected('an object', value);
  if (value instanceof Map || value instanceof Set || value instanceof Promise) {
    throw new ValueError(`expected an object with properties, but found a ${value[Symbol.toStringTag]}`);
  }
  return value as Members;
}

/**
 * The branches that may accept a bare value. The branch for its shape comes first; if there is one, only numbers have
 * further candidates.
 */
function candidatesFor(union: UnionType, shape: Shape | undefined, style: ValueStyle): number[] {
  const own = shape && layoutOf(union, style).bare.get(shape);
  const isNumber = shape === 'number' || shape === 'bigint';
  const others = union.branches.flatMap((branch, index) => {
    const mayFit = own === undefined ? branch.kind !== 'null' : isNumber && shapeOfType(branch, 'json') === 'number';
    return mayFit && index !== own ? [index] : [];
  });
  return own === undefined ? others : [own, ...others];
}

/** The first branch that holds the value exactly, or else the one that changes it least. */
function bestBranch(union: UnionType, indexes: readonly number[], value: unknown, style: ValueStyle): number {
  let best: number | undefined;
  let bestFit: number = Fit.none;
  for (const index of indexes) {
    const fit = fitOf(union.branches[index]!, value, style);
    if (fit === Fit.exact) return index;
    if (fit < bestFit) [best, bestFit] = [index, fit];
  }
  if (best === undefined) throw ValueError.expected(`one of ${describeType(union)}`, value);
  return best;
}

/** Reads class getters too, but not properties of Object.prototype such as `constructor`. */
function memberOf(members: Members, name: string): unknown {
  return name in Object.prototype && !Object.hasOwn(members, name) ? undefined : members[name];
}

function hasMember(type: AvroType, key: string): boolean {
  return type.kind !== 'record' || type.fieldsByName.has(key);
}

function unknownKey(type: RecordType, members: Members): string | undefined {
  return Object.keys(members).find((key) => !type.fieldsByName.has(key));
}

/** Selects the branch by field names alone, because trying each record in turn could take exponential time. */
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
