/**
 * Converts values for CEL rules, which see a union value without its branch name, and bytes as bytes instead of base64.
 */
import { withMaps } from '../cel/condition.ts';
import { timeOf } from '../cel/times.ts';
import type { JsonObject, JsonValue } from '../exact-json.ts';
import { logicalTypeOf } from './logical-types.ts';
import type { AvroType } from './types.ts';
import { layoutOf, shapeOfValue } from './unions.ts';

/** `json` comes from `decodeJson`. */
export function ruleValueOf(type: AvroType, json: JsonValue): unknown {
  const quantity = logicalTypeOf(type)?.quantity;
  if (quantity === 'timestamp' || quantity === 'date') return timeOf(json) ?? json;
  if (logicalTypeOf(type) !== undefined) return withMaps(json);
  const members = json as JsonObject;
  switch (type.kind) {
    case 'record':
      return new Map(type.fields.map((field) => [field.name, ruleValueOf(field.type, members[field.name]!)]));
    case 'map':
      return new Map(Object.entries(members).map(([key, item]) => [key, ruleValueOf(type.values, item)]));
    case 'array':
      return (json as JsonValue[]).map((item) => ruleValueOf(type.items, item));
    case 'bytes':
    case 'fixed':
      return new Uint8Array(Buffer.from(json as string, 'base64'));
    case 'union': {
      const { bare, indexByName } = layoutOf(type, 'json');
      const shape = shapeOfValue(json, 'json')!;
      const name = shape === 'object' && !bare.has(shape) ? Object.keys(members)[0] : undefined;
      const index = name === undefined ? bare.get(shape) : indexByName.get(name);
      // NaN is a string in JSON, even if the union has no string branch.
      if (index === undefined) return withMaps(json);
      return ruleValueOf(type.branches[index]!, name === undefined ? json : members[name]!);
    }
    default:
      return withMaps(json);
  }
}
