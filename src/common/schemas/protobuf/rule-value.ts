/**
 * Converts messages for CEL rules, which see the field names of the .proto file, enums as numbers, and defaults for
 * unset fields.
 */

import { isBytes } from '../../base/bytes/is-bytes.ts';
import { withMaps } from '../cel/condition.ts';
import { convertTime, timeOf } from '../cel/times.ts';
import type { JsonObject, JsonValue } from '../exact-json.ts';
import { type Field, isMap, type Message } from './model.ts';
import { hasSpecialJson, isTransparent } from './well-known-values.ts';

/** `json` comes from `decodeJson`, and is undefined if the message is not set. */
export function ruleValueOf(type: Message, json: JsonValue | undefined): unknown {
  if (type.fullName === 'google.protobuf.Timestamp') return convertTime('timestamp', json ?? 0n);
  if (type.fullName === 'google.protobuf.Duration') return timeOf(json ?? '0s');
  if (hasSpecialJson(type)) return json === undefined && !isTransparent(type) ? undefined : withMaps(json ?? null);
  const present = new Map<string, unknown>();
  for (const field of type.fields) {
    if (json === undefined || !Object.hasOwn(json as JsonObject, field.key)) continue;
    const value = fieldValue(field, (json as JsonObject)[field.key]);
    if (field.hasPresence || !isZero(value)) present.set(field.name, value);
  }
  // `has()` sees only the fields that are set. Defaults are created on demand, because a type can be recursive.
  const get = (name: string): unknown => {
    if (present.has(name)) return present.get(name);
    const field = type.fields.find((each) => each.name === name);
    return field && fieldValue(field, undefined);
  };
  return Object.assign(new Map(present), { get });
}

function fieldValue(field: Field, json: JsonValue | undefined): unknown {
  if (field.label !== 'repeated') return itemValue(field, json);
  if (!isMap(field)) return ((json ?? []) as JsonValue[]).map((item) => itemValue(field, item));
  const valueField = field.message!.fieldsByNumber.get(2)!;
  return new Map(Object.entries((json ?? {}) as JsonObject).map(([key, item]) => [key, itemValue(valueField, item)]));
}

function itemValue(field: Field, json: JsonValue | undefined): unknown {
  if (field.message !== undefined) return ruleValueOf(field.message, json);
  const value = json ?? (field.defaultValue as JsonValue | undefined);
  if (field.enum !== undefined && typeof value !== 'number') {
    const { values } = field.enum;
    return withMaps((values.find((each) => each.name === value) ?? values[0]!).number);
  }
  if (field.scalar === 'bytes') return new Uint8Array(Buffer.from((value ?? '') as string, 'base64'));
  return withMaps(value ?? (field.scalar === 'string' ? '' : field.scalar === 'bool' ? false : 0));
}

function isZero(value: unknown): boolean {
  if (value instanceof Map) return value.size === 0;
  if (typeof value === 'string' || Array.isArray(value) || isBytes(value)) return value.length === 0;
  return Number(value) === 0;
}
