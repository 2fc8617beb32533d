/**
 * Avro's binary encoding, by avsc. avsc generates code from a schema and uses names as keys of objects. So it gets a
 * schema with the same encoding in which nothing comes from a client: no name, symbol or default.
 *
 * The values of that schema are called wire values: a record is `{f0, f1, …}`, an enum its index, a map an array of
 * `{key, value}`, a long a bigint, and a union what `wrapBranch` returns.
 */

import type avsc from 'avsc';
import { loadPackage } from '../../base/process/load-package.ts';
import { invalidSchema } from '../format.ts';
import { MAX_VALUE_DEPTH } from '../limits.ts';
import type { AvroType, NamedType, UnionType } from './types.ts';

export interface WireCodec {
  fromBuffer(payload: Buffer): unknown;
  toBuffer(value: unknown): Buffer;
}

export interface WireEntry {
  readonly key: string;
  readonly value: unknown;
}

export function wireCodec(root: AvroType): WireCodec {
  const { Type, types } = loadPackage('avsc') as typeof avsc;
  const long = types.LongType.__with({
    fromBuffer: (bytes: Buffer) => bytes.readBigInt64LE(),
    toBuffer: (value: bigint) => {
      const bytes = Buffer.allocUnsafe(8);
      bytes.writeBigInt64LE(value);
      return bytes;
    },
    fromJSON: BigInt,
    toJSON: Number,
    isValid: (value: unknown) => typeof value === 'bigint',
    compare: (a: bigint, b: bigint) => Number(a - b),
  });
  return Type.forSchema(wireSchema(root, new Map(), 0) as avsc.Schema, { wrapUnions: true, registry: { long } });
}

const fieldKeys: string[] = [];

export function fieldKey(position: number): string {
  fieldKeys[position] ??= `f${position}`;
  return fieldKeys[position];
}

export function wrapBranch(union: UnionType, index: number, value: unknown): unknown {
  return union.branches[index]!.kind === 'null' ? null : { [branchKey(union, index)]: { value } };
}

export function unwrapBranch(union: UnionType, wire: unknown): { type: AvroType; value: unknown } {
  if (wire === null) return { type: union.branches.find(({ kind }) => kind === 'null')!, value: null };
  const key = Object.keys(wire as object)[0]!;
  const { value } = (wire as Record<string, { value: unknown }>)[key]!;
  return { type: union.branches[Number.parseInt(key.slice(1), 10)]!, value };
}

function branchKey(union: UnionType, index: number): string {
  return `b${index}_${union.id}`;
}

function wireSchema(type: AvroType, names: Map<NamedType, string>, depth: number): unknown {
  if (depth > MAX_VALUE_DEPTH) throw invalidSchema(`Types are nested more than ${MAX_VALUE_DEPTH} levels deep`);
  const field = (name: string, inner: AvroType) => ({ name, type: wireSchema(inner, names, depth + 1) });
  switch (type.kind) {
    case 'enum':
      return 'int';
    case 'array':
      return { type: 'array', items: wireSchema(type.items, names, depth + 1) };
    case 'map': {
      const fields = [{ name: 'key', type: 'string' }, field('value', type.values)];
      return { type: 'array', items: { type: 'record', fields } };
    }
    case 'union':
      // avsc refuses an empty union. It has no values, so the checks before avsc let none pass.
      if (type.branches.length === 0) return 'null';
      return type.branches.map((branch, index) =>
        branch.kind === 'null'
          ? 'null'
          : { type: 'record', name: branchKey(type, index), fields: [field('value', branch)] },
      );
    case 'fixed':
    case 'record': {
      if (names.has(type)) return names.get(type);
      const name = `T${names.size}`;
      names.set(type, name);
      if (type.kind === 'fixed') return { type: 'fixed', name, size: type.size };
      return { type: 'record', name, fields: type.fields.map((each) => field(fieldKey(each.position), each.type)) };
    }
    default:
      return type.kind;
  }
}
