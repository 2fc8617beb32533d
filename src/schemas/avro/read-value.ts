/** Turns wire values into values for programs or JSON, in the shape of the reader's schema. */

import { setProperty } from '../exact-json.ts';
import { shortestFloat } from '../shortest-float.ts';
import { ValueError } from '../value-error.ts';
import { isPromotable, matchingFields, namesMatch } from './compare.ts';
import { defaultOf } from './defaults.ts';
import { logicalTypeOf, type ValueStyle } from './logical-types.ts';
import {
  type AvroType,
  branchName,
  describeType,
  type EnumType,
  type Field,
  isNamed,
  type NamedType,
  type RecordType,
  type UnionType,
} from './types.ts';
import { layoutOf } from './unions.ts';
import { fieldKey, unwrapBranch, type WireEntry } from './wire.ts';

/** Its methods throw a ValueError if the reader's schema has no place for a value. */
export class ValueReader {
  readonly #style: ValueStyle;
  readonly #sources = new PairCache<RecordType, RecordType, (Field | undefined)[]>((reader, writer) =>
    reader.fields.map((field) => matchingFields(field, writer)[0]),
  );
  readonly #branches = new PairCache(branchFor);

  constructor(style: ValueStyle) {
    this.#style = style;
  }

  read(reader: AvroType, writer: AvroType, wire: unknown): unknown {
    if (writer.kind === 'union') {
      const { type, value } = unwrapBranch(writer, wire);
      return this.read(reader, type, value);
    }
    if (reader.kind === 'union') return this.#union(reader, writer, wire);
    if (reader !== writer && !isSameType(reader, writer) && !isPromotable(reader, writer))
      throw mismatch(reader, writer);
    if (reader.kind === 'record' && writer.kind === 'record') return this.#record(reader, writer, wire);
    if (reader.kind === 'enum' && writer.kind === 'enum') return symbolFor(reader, writer.symbols[wire as number]!);
    if (reader.kind === 'array' && writer.kind === 'array') {
      return (wire as unknown[]).map((item, index) => this.#within(index, reader.items, writer.items, item));
    }
    if (reader.kind === 'map' && writer.kind === 'map') {
      const map = {};
      for (const { key, value } of wire as WireEntry[]) {
        setProperty(map, key, this.#within(key, reader.values, writer.values, value));
      }
      return map;
    }
    return this.#scalar(reader, reader.kind === writer.kind ? wire : promote(reader, wire));
  }

  #within(key: string | number, reader: AvroType, writer: AvroType, wire: unknown): unknown {
    try {
      return this.read(reader, writer, wire);
    } catch (error) {
      throw ValueError.within(`[${JSON.stringify(key)}]`, error);
    }
  }

  #record(reader: RecordType, writer: RecordType, wire: unknown): unknown {
    const sources = reader === writer ? reader.fields : this.#sources.get(reader, writer);
    const record = {};
    for (const field of reader.fields) {
      const source = sources[field.position];
      try {
        if (source === undefined && field.default === undefined) {
          throw new ValueError("the record lacks this field, and the reader's schema has no default for it");
        }
        const value = source ? (wire as Record<string, unknown>)[fieldKey(source.position)] : defaultOf(field);
        setProperty(record, field.name, this.read(field.type, (source ?? field).type, value));
      } catch (error) {
        throw ValueError.within(`.${field.name}`, error);
      }
    }
    return record;
  }

  #union(reader: UnionType, writer: AvroType, wire: unknown): unknown {
    const branch = this.#branches.get(reader, writer);
    const value = this.read(branch, writer, wire);
    const { wrapped, wrapsNonFinite } = layoutOf(reader, this.#style);
    const isNonFinite = typeof wire === 'number' && !Number.isFinite(wire);
    return wrapped.has(branch) || (wrapsNonFinite && isNonFinite) ? { [branchName(branch)]: value } : value;
  }

  #scalar(type: AvroType, wire: unknown): unknown {
    const logical = logicalTypeOf(type);
    if (logical !== undefined) return logical.read(wire, this.#style);
    // The bytes of a default are shared, so programs get a copy.
    if (wire instanceof Buffer) return this.#style === 'json' ? wire.toString('base64') : Buffer.from(wire);
    if (this.#style === 'program') return wire;
    if (typeof wire === 'bigint') return Number.isSafeInteger(Number(wire)) ? Number(wire) : wire;
    if (typeof wire !== 'number') return wire;
    if (!Number.isFinite(wire)) return String(wire);
    return type.kind === 'float' ? shortestFloat(wire) : wire;
  }
}

function isSameType(reader: AvroType, writer: AvroType): boolean {
  if (reader.kind !== writer.kind) return false;
  if (reader.kind === 'fixed' && writer.kind === 'fixed' && reader.size !== writer.size) return false;
  return !isNamed(reader) || namesMatch(reader, writer as NamedType);
}

function branchFor(reader: UnionType, writer: AvroType): AvroType {
  const same = reader.branches.filter((branch) => isSameType(branch, writer));
  const branch =
    same.find((each) => branchName(each) === branchName(writer)) ??
    same[0] ??
    reader.branches.find((each) => isPromotable(each, writer));
  if (branch === undefined) throw mismatch(reader, writer);
  return branch;
}

function mismatch(reader: AvroType, writer: AvroType): ValueError {
  return new ValueError(`the record has ${describeType(writer)}, but the reader's schema has ${describeType(reader)}`);
}

function symbolFor(reader: EnumType, symbol: string): string {
  const known = reader.ordinals.has(symbol) ? symbol : reader.default;
  if (known === undefined) throw new ValueError(`the reader's schema lacks the symbol ${symbol}`);
  return known;
}

function promote({ kind }: AvroType, wire: unknown): unknown {
  if (kind === 'long') return BigInt(wire as number);
  if (kind === 'bytes') return Buffer.from(wire as string);
  if (kind === 'string') return (wire as Buffer).toString();
  return kind === 'float' ? Math.fround(Number(wire)) : Number(wire);
}

/** What follows from a reader's and a writer's type, computed once. */
class PairCache<Reader, Writer, Result> {
  readonly #compute: (reader: Reader, writer: Writer) => Result;
  readonly #results = new Map<Reader, Map<Writer, Result>>();

  constructor(compute: (reader: Reader, writer: Writer) => Result) {
    this.#compute = compute;
  }

  get(reader: Reader, writer: Writer): Result {
    let result = this.#results.get(reader)?.get(writer);
    if (result === undefined) {
      result = this.#compute(reader, writer);
      this.#results.set(reader, (this.#results.get(reader) ?? new Map()).set(writer, result));
    }
    return result;
  }
}
