/**
 * Keeps request data out of logs, health checks and dead letters. The errors of HTTP clients hold the request's URL and headers,
 * and thereby its credentials. Messages and stacks belong to the application, so only the URLs in them change.
 */
import { type InspectOptions, inspect, types } from 'node:util';
import { hideSecrets } from '../../common/base/text/hide-secrets.ts';
import { holdsValidatedValue } from './validation-reasons.ts';

/** Causes can form a cycle, and an AggregateError can have an error for every record. */
const MAX_OBJECTS = 1000;
const MAX_DEPTH = 50;
/** These are often inherited getters, which may not work on a copy. */
const STANDARD_KEYS: readonly PropertyKey[] = ['name', 'message', 'stack', 'code', 'cause', 'errors'];
const DEFAULT_FORMATTERS: readonly unknown[] = [Object.prototype.toString, Error.prototype.toString];

/** These print their URL, headers or parameters from private state, so only their fields are used. */
const HTTP_TYPE = /^\[object (Request|Response|(Axios)?Headers|URLSearchParams|FormData)\]$/;
const HEADER_KEY = /headers?$|^(proxy-?)?authorization$|^(set-?)?cookies?$|^x-/i;
const URL_KEY = /(^|[_-])(url|uri|href)s?$|(Url|URL|Uri|URI|Href)s?$/;
const WHOLE_URL = /^\s*(?:[a-z][\w+.:-]{0,31}:\/\/|\/[^\s?]*\?)\S*\s*$/i;
const URL_IN_TEXT = /:\/\/[^\s'"]+/g;

/**
 * Copies an error with its class, message, stack, nested errors, and primitive properties other than URLs, headers and
 * validated values. Returns the error itself if it has nothing else.
 */
export function sanitizeError(error: unknown): unknown {
  const sanitizer = new Sanitizer();
  const copy = sanitizer.copy(error, 0);
  return sanitizer.hasRemoved ? copy : error;
}

/** Formats a thrown value down to this depth. It omits headers, and the query and user info of URLs. */
export function inspectThrown(value: unknown, options: InspectOptions & { readonly depth: number }): string {
  const shown = hideRequestData(value, options.depth);
  return typeof shown === 'string' ? shown : inspect(shown, { breakLength: Infinity, ...options });
}

/** Whether the value's own `toString` would print a URL or headers. */
export function isRequestData(value: unknown): boolean {
  return isUrl(value) || isHttpObject(value);
}

function hideRequestData(value: unknown, depth: number): unknown {
  if (isUrl(value)) return shortenUrl(value);
  if (isError(value)) return sanitizeError(value);
  if (!isObject(value)) return value;
  const isHttp = isHttpObject(value);
  // An application's own inspector often exists to hide a secret.
  if (!isHttp && (depth < 0 || isOpaque(value) || inspect.custom in value)) return value;
  const hide = (each: unknown, key?: unknown): unknown =>
    typeof each === 'string'
      ? key === 'message'
        ? hideSecrets(each)
        : shortenUrl(each)
      : hideRequestData(each, depth - 1);
  const hideFields = (fields: [unknown, unknown][]): [unknown, unknown][] =>
    fields
      .filter(([key]) => typeof key !== 'string' || !HEADER_KEY.test(key))
      .map(([key, each]) => [key, hide(each, key)]);
  if (Array.isArray(value)) return value.map((each) => hide(each));
  if (types.isSet(value)) return new Set([...value].map((each) => hide(each)));
  if (types.isMap(value)) return new Map(hideFields([...value]));
  if (!isHttp) {
    const own = Object.keys(value).flatMap((key): [string, unknown][] =>
      isGetter(value, key) ? [] : [[key, read(value, key)]],
    );
    const shown = hideFields(own);
    const isUnchanged = shown.length === own.length && shown.every(([, each], index) => each === own[index]![1]);
    return isUnchanged ? value : Object.fromEntries(shown);
  }
  const fields = depth < 0 ? [] : httpKeys(value).map((key): [string, unknown] => [key, read(value, key)]);
  return Object.fromEntries(hideFields(fields));
}

/** Under Jest, Node's errors are not instances of the global Error. */
export function isError(value: unknown): value is Error {
  return value instanceof Error || types.isNativeError(value);
}

class Sanitizer {
  hasRemoved = false;
  readonly #copies = new Map<object, object>();

  copy(value: unknown, depth: number): unknown {
    if (isUrl(value)) return this.#replace(value, shortenUrl(value));
    if (typeof value === 'string') return this.#hide(value);
    if (!isObject(value)) return value;
    const known = this.#copies.get(value);
    if (known !== undefined) return known;
    if (this.#copies.size >= MAX_OBJECTS || depth > MAX_DEPTH || ArrayBuffer.isView(value))
      return this.#replace(value, undefined);
    if (Array.isArray(value)) return this.#copyList(value, depth);
    if (types.isMap(value) || types.isSet(value)) return this.#replace(value, inspectThrown(value, { depth: 0 }));
    if (isOpaque(value)) return value;
    const isHttp = !isError(value) && isHttpObject(value);
    const copy: object = isError(value) ? new Error() : {};
    if (isHttp) this.hasRemoved = true;
    else Object.setPrototypeOf(copy, Object.getPrototypeOf(value));
    this.#copies.set(value, copy);
    this.#copyProperties(value, copy, isHttp ? httpKeys(value) : allKeys(value), depth);
    this.#repairInherited(value, copy, depth);
    return copy;
  }

  #copyList(list: readonly unknown[], depth: number): unknown[] {
    const copy: unknown[] = [];
    this.#copies.set(list, copy);
    if (list.length > MAX_OBJECTS) this.hasRemoved = true;
    for (const each of list.slice(0, MAX_OBJECTS)) copy.push(this.copy(each, depth + 1));
    return copy;
  }

  #copyProperties(source: object, copy: object, keys: readonly PropertyKey[], depth: number): void {
    const enumerable = new Set<PropertyKey>(enumerableKeys(source));
    for (const key of keys) {
      // A getter may have side effects, and `inspect` hides its value, so it runs only if the logger reads it.
      if (isGetter(source, key) && !STANDARD_KEYS.includes(key)) {
        this.hasRemoved = true;
        defineGetter(copy, key, () => this.#readSafely(source, key, depth), isError(source) && enumerable.has(key));
        continue;
      }
      const value = read(source, key);
      if (typeof value === 'function' && !Object.hasOwn(source, key)) continue;
      const isKept = keeps(key, value) && !holdsValidatedValue(source, key);
      this.hasRemoved ||= !isKept;
      // An inherited getter may not work on the copy, so it is shadowed.
      if (!isKept && !(key in copy)) continue;
      const isHidden = !isError(source) && isGetter(source, key);
      const isMessage = key === 'message' && typeof value === 'string';
      const kept = !isKept ? undefined : isMessage ? this.#hide(value) : this.copy(value, depth + 1);
      const isEnumerable = isKept && !isHidden && enumerable.has(key);
      define(copy, key, kept, isEnumerable);
    }
  }

  /**
   * Getters and formatters may read private fields, or ones that were removed, so they need the original. None of them runs before
   * the logger calls it. Their replacements are inherited too, because some loggers read every own property.
   */
  #repairInherited(source: object, copy: object, depth: number): void {
    const overlay: object = Object.create(Object.getPrototypeOf(copy));
    for (let type = Object.getPrototypeOf(copy); type !== null; type = Object.getPrototypeOf(type)) {
      for (const key of Reflect.ownKeys(type)) {
        if (isGetter(type, key) && !Object.hasOwn(copy, key) && key !== '__proto__')
          defineGetter(overlay, key, () => this.#readSafely(source, key, depth));
      }
    }
    const repair = (key: PropertyKey, fallback: (formatter: Formatter) => unknown): void => {
      const formatter = read(copy, key);
      if (typeof formatter !== 'function' || DEFAULT_FORMATTERS.includes(formatter)) return;
      define(Object.hasOwn(copy, key) ? copy : overlay, key, withFallback(formatter as Formatter, fallback));
    };
    repair('toString', () => shortenUrl(String(source)));
    repair(inspect.custom, () => shortenUrl(inspect(source, { depth: 0 })));
    repair('toJSON', (toJSON) => this.copy(toJSON.call(source), depth + 1));
    if (Reflect.ownKeys(overlay).length > 0) Object.setPrototypeOf(copy, overlay);
  }

  #readSafely(source: object, key: PropertyKey, depth: number): unknown {
    const value = read(source, key);
    return keeps(key, value) ? this.copy(value, depth + 1) : undefined;
  }

  #hide(text: string): unknown {
    return this.#replace(text, hideSecrets(text));
  }

  #replace(value: unknown, replacement: unknown): unknown {
    this.hasRemoved ||= replacement !== value;
    return replacement;
  }
}

function keeps(key: PropertyKey, value: unknown): boolean {
  if (typeof value === 'function') return key === 'toJSON' || key === inspect.custom;
  if (key === 'message' || key === 'stack' || key === 'cause' || isError(value)) return true;
  if (isObject(value)) return key === 'errors';
  if (typeof value !== 'string') return true;
  const name = typeof key === 'symbol' ? (key.description ?? '') : String(key);
  return !HEADER_KEY.test(name) && !URL_KEY.test(name) && !isUrl(value) && shortenUrl(value) === value;
}

/** Includes the results of Node's legacy `url.parse`. */
function isUrl(value: unknown): value is string | { readonly href: string } {
  if (typeof value === 'string') return WHOLE_URL.test(value);
  return isObject(value) && !isError(value) && typeof read(value, 'href') === 'string' && 'pathname' in value;
}

/** Removes the user info, query and fragment of each URL in a text. */
function shortenUrl(url: string | { readonly href: string }): string {
  const text = typeof url === 'string' ? url : url.href;
  if (text.startsWith('/') && isUrl(text)) return text.slice(0, text.indexOf('?'));
  return text.replace(URL_IN_TEXT, (rest) => rest.replace(/^:\/\/[^/?]*@/, '://').replace(/[?#].*/, ''));
}

function isObject(value: unknown): value is object {
  return typeof value === 'object' && value !== null;
}

function isHttpObject(value: unknown): boolean {
  return isObject(value) && HTTP_TYPE.test(Object.prototype.toString.call(value));
}

function isGetter(value: object, key: PropertyKey): boolean {
  return Object.getOwnPropertyDescriptor(value, key)?.get !== undefined;
}

function isOpaque(value: object): boolean {
  return types.isDate(value) || types.isRegExp(value) || ArrayBuffer.isView(value);
}

/** Some header classes store each header as a property. */
function httpKeys(value: object): string[] {
  if (Object.prototype.toString.call(value).endsWith('Headers]')) return [];
  return enumerableKeys(value).filter((key) => typeof read(value, key) !== 'function');
}

function allKeys(value: object): PropertyKey[] {
  return [
    ...new Set([...STANDARD_KEYS.filter((key) => key in value), ...enumerableKeys(value), ...Reflect.ownKeys(value)]),
  ];
}

/** Includes inherited getters, which is how Response and DOMException expose their fields. */
function enumerableKeys(value: object): string[] {
  const keys: string[] = [];
  for (const key in value) keys.push(key);
  return keys;
}

function read(source: object, key: PropertyKey): unknown {
  try {
    return Reflect.get(source, key);
  } catch {
    return undefined;
  }
}

function define(target: object, key: PropertyKey, value: unknown, enumerable = false): void {
  Object.defineProperty(target, key, { value, enumerable, writable: true, configurable: true });
}

/** A logger may assign to the property, which then holds that value. */
function defineGetter(target: object, key: PropertyKey, get: () => unknown, enumerable = false): void {
  const set = (value: unknown) => define(target, key, value, enumerable);
  Object.defineProperty(target, key, { get, set, enumerable, configurable: true });
}

type Formatter = (this: object, ...args: unknown[]) => unknown;

function withFallback(formatter: Formatter, fallback: (formatter: Formatter) => unknown): Formatter {
  return function (...args) {
    try {
      const result = formatter.apply(this, args);
      return types.isPromise(result) ? result.catch(() => undefined) : result;
    } catch {
      return fallback(formatter);
    }
  };
}
