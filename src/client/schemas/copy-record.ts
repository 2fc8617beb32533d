/** Copies a record that waits for its schema or its queue, because the program may reuse its objects for the next one. */
import { types } from 'node:util';
import type { SerdeSettings } from './serdes.ts';

type Part = 'key' | 'value';

/** Deeper values are circular, and the encoder refuses them. */
const MAX_COPY_DEPTH = 1000;
/** An instance can refer to much of the program. After so many objects of a record, instances are not copied. */
const MAX_OBJECTS_WITH_INSTANCES = 10_000;

export function copyRecord<R extends object>(record: R, settings: Partial<Record<Part, SerdeSettings>>): R {
  if (!isPlain(record)) return record;
  const copy = { ...record } as Record<string, unknown>;
  for (const name of Object.keys(copy)) {
    if (typeof copy[name] !== 'object') continue;
    copy[name] = copyOf(copy[name], 0, new Map(), name === 'key' || name === 'value' ? settings[name] : undefined);
  }
  return copy as R;
}

/** Unlike `structuredClone`, keeps Buffers. Without `settings`, instances stay, because a serializer may call their methods. */
function copyOf(
  value: unknown,
  depth: number,
  copies: Map<object, unknown>,
  settings: SerdeSettings | undefined,
): unknown {
  if (typeof value !== 'object' || value === null || depth > MAX_COPY_DEPTH) return value;
  if (copies.has(value)) return copies.get(value);
  if (value instanceof Uint8Array) return Buffer.from(value);
  if (value instanceof Date) return new Date(value);
  const inner = (item: unknown) => copyOf(item, depth + 1, copies, settings);
  if (value instanceof Map) {
    const map = new Map<unknown, unknown>();
    copies.set(value, map);
    for (const [key, item] of value) map.set(key, inner(item));
    return map;
  }
  const isInstance = !isPlain(value) && !Array.isArray(value);
  if (isInstance && (!settings || copies.size > MAX_OBJECTS_WITH_INSTANCES || !hasOnlyProperties(value, settings)))
    return value;
  const copy = (Array.isArray(value) ? [...value] : { ...value }) as Record<string, unknown>;
  copies.set(value, copy);
  for (const name of Object.keys(copy)) copy[name] = inner(copy[name]);
  if (!isInstance) return copy;
  // protobufjs keeps unknown fields in a property that is not enumerable.
  const members = { ...Object.getOwnPropertyDescriptors(value), ...Object.getOwnPropertyDescriptors(copy) };
  return Object.setPrototypeOf(Object.defineProperties(copy, members), Object.getPrototypeOf(value));
}

function isPlain(value: object): boolean {
  const prototype: unknown = Object.getPrototypeOf(value);
  return prototype === null || Object.getPrototypeOf(prototype) === null;
}

/** Getters and `toJSON` can use private state, which a copy lacks. */
function hasOnlyProperties(instance: object, { type }: SerdeSettings): boolean {
  if (types.isProxy(instance) || Object.prototype.toString.call(instance) !== '[object Object]') return false;
  const { encode, decode } = Object(instance.constructor);
  // A message of protobufjs has getters for its oneofs, and they are not written.
  if (type === 'PROTOBUF' && typeof encode === 'function' && typeof decode === 'function') return true;
  if (type === 'JSON' && 'toJSON' in instance) return false;
  for (let from = instance; Object.getPrototypeOf(from) !== null; from = Object.getPrototypeOf(from)) {
    const members = Object.values(Object.getOwnPropertyDescriptors(from));
    if (members.some((member) => member.get)) return false;
  }
  return true;
}
