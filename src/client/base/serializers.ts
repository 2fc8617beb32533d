/** Serializers convert keys and values between application types and bytes. Null is passed through. */

import { isBytes } from '../../common/base/bytes/is-bytes.ts';
import type { SluiceErrorCode } from '../../common/base/error-codes.ts';
import { messageOf, SluiceError } from '../../common/base/errors.ts';
import type { RecordHeader } from '../../common/records/reader.ts';
import { type Check, callback, checked, fields } from './arguments.ts';
import { decodeUtf8 } from './decode-utf8.ts';
import { parseJsonBytes, parseJsonText, parseWithoutBigints, stringifyJson } from './json-text.ts';
import { isStandardSchema, parseWith, type StandardSchema, writeChecked } from './standard-schema.ts';
import type { SchemaInput, SchemaOutput } from './standard-types.ts';

/** The topic and the part of the record that a serializer or deserializer is called for. */
export interface ContentPlace {
  readonly topic: string;
  readonly part: 'key' | 'value';
}

export interface Serializer<T> {
  /** Strings are sent as UTF-8. If it throws, sending fails with SERIALIZATION_FAILED and the error as its cause. */
  serialize(content: T, place: ContentPlace): Uint8Array | string;
}

export interface Deserializer<T> {
  /**
   * `bytes` may be a view of a larger buffer. If it throws, access to the key or value fails with DESERIALIZATION_FAILED and
   * the error as its cause.
   */
  deserialize(bytes: Buffer, place: ContentPlace): T;
}

/** A deserializer that finds its schema in the headers of the record. */
export interface HeaderDeserializer<T> extends Deserializer<T> {
  deserializeWithHeaders(bytes: Buffer, headers: readonly RecordHeader[]): T;
}

/** A serializer and a deserializer in one, for producers and consumers. Producers take `Input`, and consumers get `T`. */
export interface Serde<T, Input = T> extends Serializer<Input>, Deserializer<T> {}

/** UTF-8 text. Rejects what would become U+FFFD and so merge different keys: invalid bytes, and a lone surrogate in a key. */
export const string: Readonly<Serde<string>> = Object.freeze({
  serialize: rejectIllFormedKey<string>,
  deserialize(bytes: Buffer) {
    const text = decodeUtf8(bytes, 0, bytes.length);
    if (text !== undefined) return text;
    throw new TypeError(
      'it is not valid UTF-8. Use buffer for binary data. To replace invalid bytes, use { deserialize: (bytes) => bytes.toString() }',
    );
  },
});

function rejectIllFormedKey<T>(content: T, place?: ContentPlace): T {
  if (place?.part !== 'key' || typeof content !== 'string' || content.isWellFormed()) return content;
  throw new TypeError('it has a lone surrogate, which UTF-8 cannot hold. To replace it, call toWellFormed()');
}

/** Like `string`, but replaces invalid text with U+FFFD. For queues and tools. */
export const lenientString: Readonly<Serde<string>> = Object.freeze({
  serialize: (content: string) => content,
  deserialize: (bytes: Buffer) => bytes.toString('utf8'),
});

/**
 * Bytes without conversion. Consumers get views of the fetched batch, which stays in memory while any view is in use.
 */
export const buffer: Readonly<Serializer<Uint8Array> & Deserializer<Buffer>> = Object.freeze({
  serialize: (content: Uint8Array) => content,
  deserialize: (bytes: Buffer) => bytes,
});

/**
 * JSON validated by both producers and consumers against a Standard Schema, such as a Zod or Valibot schema. Producers
 * accept the schema's input type and write it unchanged; consumers receive its output type. Validation errors include
 * `issues`.
 */
export function json<S extends StandardSchema>(schema: S): Serde<SchemaOutput<S>, SchemaInput<S>>;
/**
 * JSON serialization. Rejects values that JSON cannot hold, such as NaN or a Map, and reads an integer as a bigint if a number
 * would change its digits. Consumed values are not validated as `T` unless you pass `check`, which must return the value or throw.
 */
export function json<T>(check?: (content: unknown) => T): Serde<T>;
export function json<T>(check?: StandardSchema | ((content: unknown) => T)): Serde<T> {
  // ArkType schemas are also functions, so check for a schema first.
  if (isStandardSchema(check)) {
    return {
      serialize: (content) => stringifyWith(check, content),
      deserialize: (bytes) => parseWith(check, parseJson(bytes)) as T,
    };
  }
  if (check !== undefined)
    checked('check', check, callback, 'Pass a function or a Standard Schema, such as a Zod or Valibot schema.');
  return {
    serialize: stringifyJson,
    deserialize: check === undefined ? (parseJson as (bytes: Buffer) => T) : (bytes) => check(parseJson(bytes)),
  };
}

/** The deserializer of `json()` without a check. It runs no application code. */
export function parseJson(bytes: Buffer): unknown {
  return parseJsonBytes(bytes, 0, bytes.length);
}

const JSON_CODEC = { write: stringifyJson, read: parseJsonText };

/** Whether a bigint arrives as a number depends on its digits, so a schema must accept both types for every bigint. */
function stringifyWith(schema: StandardSchema, content: unknown): string {
  const text = writeChecked(schema, content, JSON_CODEC);
  const withNumbers = text && parseWithoutBigints(text);
  if (withNumbers) parseWith(schema, withNumbers, '. The field of a bigint must also accept a number');
  return text;
}

/** Keys and values of a producer that has no serializers. */
export type Content = Uint8Array | string;

export const unchanged: Serializer<Content> = { serialize: rejectIllFormedKey };

export const serializer = notASchema(fields<Serializer<unknown>>({ serialize: callback }, {}));
export const deserializer = notASchema(fields<Deserializer<unknown>>({ deserialize: callback }, {}));

export function notASchema(check: Check): Check {
  return (value, name) => {
    const fault = check(value, name);
    if (fault === undefined || !isStandardSchema(value)) return fault;
    return { name, value, expected: 'a serializer such as json(Schema)', found: 'the schema itself' };
  };
}

/** Throws a SluiceError SERIALIZATION_FAILED. */
export function serialized<T>(
  by: Serializer<T>,
  content: T | null | undefined,
  topic: string,
  part: ContentPlace['part'],
): Uint8Array | string | null {
  if (content === null || content === undefined) return null;
  let bytes: unknown = content;
  // Skip the call and its argument allocation if it has nothing to reject.
  if ((by as unknown) !== unchanged || (part === 'key' && typeof content === 'string' && !content.isWellFormed())) {
    try {
      bytes = by.serialize(content, { topic, part });
    } catch (cause) {
      throw failed('SERIALIZATION_FAILED', { topic, part }, cause);
    }
  }
  if (typeof bytes === 'string' || isBytes(bytes)) return bytes;
  const cause = new TypeError(`it is ${typeof bytes}, not a string or bytes`);
  throw failed('SERIALIZATION_FAILED', { topic, part }, cause);
}

/** Throws a SluiceError DESERIALIZATION_FAILED. */
export function deserialized<T>(
  by: Deserializer<T> | HeaderDeserializer<T>,
  bytes: Buffer | null,
  { topic, headers }: { readonly topic: string; readonly headers: readonly RecordHeader[] },
  part: ContentPlace['part'],
): T | null {
  if (bytes === null) return null;
  // Skip the call and its argument allocation for raw bytes.
  if ((by as unknown) === buffer) return bytes as T;
  try {
    if ('deserializeWithHeaders' in by) return by.deserializeWithHeaders(bytes, headers);
    return by.deserialize(bytes, { topic, part });
  } catch (cause) {
    throw failed('DESERIALIZATION_FAILED', { topic, part }, cause);
  }
}

function failed(code: SluiceErrorCode, { topic, part }: ContentPlace, cause: unknown): SluiceError {
  const { issues } = Object(cause);
  return new SluiceError(code, `the ${part} of a record of topic ${topic}: ${messageOf(cause)}`, {
    cause,
    issues: Array.isArray(issues) ? issues : undefined,
    remedy: 'Check that the serializer matches the format of the data.',
  });
}
