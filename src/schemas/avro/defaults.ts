/** The defaults of fields. They have the underlying types, bytes are strings of code points, and unions are bare. */

import { ExactNumber, isJsonObject, type JsonValue } from '../exact-json.ts';
import { MAX_VALUE_DEPTH } from '../limits.ts';
import { ValueError } from '../value-error.ts';
import { type AvroType, describeType, type Field, type RecordType } from './types.ts';
import { fieldKey, wrapBranch } from './wire.ts';

/** A default of a record includes those of its fields, so a short schema could have a huge or endless one. */
const MAX_DEFAULT_VALUES = 10_000;

const known = new WeakMap<Field, unknown>();

/** The wire value of the default of a field that has one. It is shared, so do not change it. */
export function defaultOf(field: Field): unknown {
  if (!known.has(field)) known.set(field, new DefaultReader().read(field.type, field.default, 0));
  const wire = known.get(field);
  if (wire !== undefined) return wire;
  throw new ValueError(`the default in the schema is not a valid ${describeType(field.type)}`);
}

/** Its methods return undefined for what does not fit. */
class DefaultReader {
  #valuesLeft = MAX_DEFAULT_VALUES;

  read(type: AvroType, json: JsonValue | undefined, depth: number): unknown {
    if (--this.#valuesLeft < 0 || depth > MAX_VALUE_DEPTH) return undefined;
    switch (type.kind) {
      case 'union':
        for (const [index, branch] of type.branches.entries()) {
          const wire = this.read(branch, json, depth + 1);
          if (wire !== undefined) return wrapBranch(type, index, wire);
        }
        return undefined;
      case 'array': {
        const items = Array.isArray(json) ? json.map((item) => this.read(type.items, item, depth + 1)) : undefined;
        return items?.includes(undefined) ? undefined : items;
      }
      case 'map': {
        if (!isJsonObject(json)) return undefined;
        const entries = Object.keys(json).map((key) => ({ key, value: this.read(type.values, json[key], depth + 1) }));
        return entries.some(({ value }) => value === undefined) ? undefined : entries;
      }
      case 'record':
        return this.#record(type, json, depth);
      default:
        return scalar(type, json);
    }
  }

  #record(type: RecordType, json: JsonValue | undefined, depth: number): unknown {
    if (!isJsonObject(json)) return undefined;
    const record: Record<string, unknown> = {};
    for (const field of type.fields) {
      const wire = this.read(field.type, Object.hasOwn(json, field.name) ? json[field.name] : field.default, depth + 1);
      if (wire === undefined) return undefined;
      record[fieldKey(field.position)] = wire;
    }
    return record;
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
  if (kind === 'bytes' || (type.kind === 'fixed' && type.size === json.length)) return Buffer.from(json, 'latin1');
  return kind === 'string' ? json : undefined;
}
