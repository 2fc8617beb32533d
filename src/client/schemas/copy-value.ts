/** Snapshots a value so that it can be encoded later. Unlike `structuredClone`, this preserves Buffers and classes. */

import { inspect, types } from 'node:util';
import { isInstant } from '../../common/base/instant.ts';
import type { SerdeSettings } from './serde-settings.ts';

/**
 * An instance can reference much of the application's heap, and getters can create new instances. An instance beyond
 * both limits is not copied.
 */
const MAX_OBJECTS = 10_000;
const MAX_NESTED_INSTANCES = 4;

const UNREADABLE = new Proxy({}, { get: reject, has: reject, ownKeys: reject, getPrototypeOf: reject });
const schemaWords = new WeakMap<SerdeSettings, Set<string>>();

/** Without `settings`, class instances, such as a signal in an options object, are not copied. */
export function copyValue<T>(value: T, settings?: SerdeSettings): T {
  return typeof value === 'object' ? (new ValueCopier(settings).copy(value) as T) : value;
}

class ValueCopier {
  readonly #settings: SerdeSettings | undefined;
  readonly #copies = new Map<object, unknown>();
  /** Each step fills in one copy. The traversal is breadth-first, so the limits affect the most distant objects. */
  readonly #steps: (() => void)[] = [];

  constructor(settings: SerdeSettings | undefined) {
    this.#settings = settings;
  }

  copy(value: unknown): unknown {
    const copy = this.#copyOf(value, 0);
    for (const step of this.#steps) step();
    return copy;
  }

  /** `nesting` counts the instances and calls on the path to the value. */
  #copyOf(value: unknown, nesting: number): unknown {
    if (typeof value !== 'object' || value === null || value === UNREADABLE) return value;
    if (!this.#copies.has(value)) this.#copies.set(value, this.#begin(value, nesting));
    return this.#copies.get(value);
  }

  #begin(value: object, nesting: number): object {
    if (ArrayBuffer.isView(value)) return types.isUint8Array(value) ? Buffer.from(value) : structuredClone(value);
    if (types.isDate(value)) return new Date(value);
    if (isInstant(value)) return value;
    const settings = this.#settings;
    const usesToJson = settings?.type === 'JSON' && typeof (value as Partial<Date>).toJSON === 'function';
    if (!usesToJson && (value instanceof Map || types.isMap(value))) return this.#map(value, nesting);
    if (!usesToJson && (Array.isArray(value) || isPlain(value))) return this.#plain(value, nesting);
    if (settings === undefined || (!usesToJson && isBuiltIn(value))) return value;
    if (this.#copies.size > MAX_OBJECTS && nesting >= MAX_NESTED_INSTANCES) return UNREADABLE;

    // Getters and `toJSON` may use private state that the copy lacks, so the copy inherits their precomputed results.
    const results = Object.create(Object.getPrototypeOf(value));
    const copy = Object.create(results);
    this.#steps.push(() => {
      const now = (read: () => unknown) => this.#remember(read, nesting + 1);
      if (usesToJson) Object.defineProperty(results, 'toJSON', { value: now(() => (value as Date).toJSON()) });
      // protobufjs keeps unknown fields in a non-enumerable property.
      for (const [name, member] of Object.entries(Object.getOwnPropertyDescriptors(value))) {
        if (usesToJson && name === 'toJSON') continue;
        const isRead = (member.enumerable && !usesToJson) || mayBeField(name, settings);
        const read = () => Reflect.get(value, name);
        Object.defineProperty(copy, name, { enumerable: member.enumerable, get: isRead ? now(read) : read });
      }
      for (const name of inheritedGetters(value)) {
        const read = () => Reflect.get(value, name);
        Object.defineProperty(results, name, { get: mayBeField(name, settings) ? now(read) : read });
      }
    });
    return copy;
  }

  #map(value: ReadonlyMap<unknown, unknown>, nesting: number): object {
    const copy = new Map<unknown, unknown>();
    this.#steps.push(() => {
      for (const [key, item] of value) copy.set(key, this.#copyOf(item, nesting));
    });
    return copy;
  }

  #plain(value: object, nesting: number): object {
    const copy = (Array.isArray(value) ? [...value] : { ...value }) as Record<string, unknown>;
    this.#steps.push(() => {
      for (const name of Object.keys(copy)) copy[name] = this.#copyOf(copy[name], nesting);
    });
    return copy;
  }

  /** Calls `read` now, but rethrows an error only if the encoder asks for the result. */
  #remember(read: () => unknown, nesting: number): () => unknown {
    try {
      const result = this.#copyOf(read(), nesting);
      if (types.isPromise(result)) result.catch(() => undefined);
      return () => result;
    } catch (error) {
      return () => {
        throw error;
      };
    }
  }
}

function isPlain(value: object): boolean {
  const prototype: unknown = Object.getPrototypeOf(value);
  return prototype === null || Object.getPrototypeOf(prototype) === null;
}

/** Detects objects such as a Set, whose contents are not properties. Encoders must see the original to reject it. */
function isBuiltIn(value: object): boolean {
  if (types.isNativeError(value) || types.isBoxedPrimitive(value)) return true;
  return Object.prototype.toString.call(value) !== '[object Object]' && Object.keys(value).length === 0;
}

function inheritedGetters(instance: object): Set<string> {
  const names = new Set<string>();
  for (
    let from = Object.getPrototypeOf(instance);
    from && Object.getPrototypeOf(from);
    from = Object.getPrototypeOf(from)
  )
    for (const [name, member] of Object.entries(Object.getOwnPropertyDescriptors(from)))
      if (member.get) names.add(name);
  return names;
}

/** Getters can be expensive, so one is skipped if the entire schema is known and does not mention its name. */
function mayBeField(name: string, settings: SerdeSettings): boolean {
  const { type, standard, schema, references, version, messageType } = settings;
  if (type === 'JSON' && standard === undefined) return false;
  if (schema === undefined || (typeof schema === 'string' && /\bimport\b/.test(schema))) return true;
  if ((references ?? version ?? messageType) !== undefined) return true;
  if (!schemaWords.has(settings))
    schemaWords.set(
      settings,
      new Set(wordsOf(typeof schema === 'string' ? schema : inspect(schema, { depth: null, maxArrayLength: null }))),
    );
  return wordsOf(name).every((word) => schemaWords.get(settings)!.has(word));
}

/** Ignores case and underscores, because the Protobuf field `order_id` maps to the property `orderId`. */
function wordsOf(text: string): string[] {
  return text.toLowerCase().replaceAll('_', '').match(/\w+/g) ?? [];
}

function reject(): never {
  throw new Error(
    'the value has too many nested class instances to be buffered while its schema is fetched; pass plain objects instead',
  );
}
