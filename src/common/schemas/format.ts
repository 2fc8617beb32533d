/** The interface shared by Avro, Protobuf and JSON Schema. `formats.ts` lists the implementations. */

import { SluiceError } from '../base/errors.ts';
import type { JsonValue } from './exact-json.ts';
import type { SchemaLimits } from './limits.ts';

/** The `schemaType` of the registry's API. */
export type SchemaType = 'AVRO' | 'PROTOBUF' | 'JSON';

/** A schema with the text of everything that it refers to. It is plain data, so it can be sent to another process. */
export interface SchemaSource {
  readonly text: string;
  /**
   * The direct and transitive references, without duplicates, each after its own dependencies. Formats never resolve a
   * name anywhere else.
   */
  readonly references?: readonly ResolvedReference[];
}

export interface ResolvedReference {
  /** The full name of a type in Avro, the path of an import in Protobuf, the target of a `$ref` in JSON Schema. */
  readonly name: string;
  readonly text: string;
}

export interface SchemaFormat<Schema extends ParsedSchema = ParsedSchema> {
  readonly type: SchemaType;
  /**
   * Throws INVALID_SCHEMA if the schema is invalid or exceeds a limit. `limits` defaults to `DEFAULT_SCHEMA_LIMITS`.
   */
  parse(source: SchemaSource, limits?: SchemaLimits): Schema;
  /**
   * Why `reader` cannot read all data written with `writer`; empty if it can. Both come from `parse` of this format.
   * Returns at most `MAX_INCOMPATIBILITIES`.
   */
  compare(reader: Schema, writer: Schema, options?: CompareOptions): Incompatibility[];
  /** One-line warnings about a schema that the registry accepts. `earlier` is the latest registered version. */
  warnings?(proposed: Schema, earlier: Schema | undefined): string[];
}

export interface CompareOptions {
  /** Which of the two schemas is being registered. Remedies propose changes to that one. The default is the reader. */
  readonly proposed?: 'reader' | 'writer';
  /** `compatibilityPolicy: LENIENT`, which applies only to JSON Schema. */
  readonly lenient?: boolean;
  /** Avro: a default counts only if it is valid for its type. Apache Avro's own comparison does not check this. */
  readonly checksDefaults?: boolean;
}

export interface Incompatibility {
  /** Where the schemas differ, as a path that their author recognizes, such as `Order.items[].price`. */
  readonly path: string;
  /** A stable name, such as `READER_FIELD_MISSING_DEFAULT_VALUE`. */
  readonly rule: string;
  /** One sentence, which refers to the schemas as new and old. */
  readonly message: string;
  /** How to make the change compatible, as one imperative sentence. */
  readonly remedy: string;
}

export interface ParsedSchema {
  readonly type: SchemaType;
  /** The full name of the record, of the first message, or the title. The record name strategies use it. */
  readonly name: string | undefined;
  /** Protobuf: the full names of the messages that `codec()` accepts. */
  readonly messageNames?: readonly string[];
  /** The text that a registry stores, and from which it computes the GUID. */
  canonicalText(): string;
  /** The text that a registry stores with `normalize=true`. It is the same for schemas that differ only in notation. */
  normalizedText(): string;
  /** Protobuf: the FileDescriptorProto in base64, which `parse` accepts too. */
  serializedText?(): string;
  /** Loads the format's library. Creating a codec is expensive, so reuse it. */
  codec(options?: CodecOptions): SchemaCodec;
  /**
   * TypeScript declarations for the values of `codec()`. With `rootName`, the root type is also exported under that
   * name.
   */
  typeScript(options?: { readonly rootName?: string }): string;
}

export interface CodecOptions {
  /** Protobuf: the message, by its indexes in the frame or by its name. The default is the first one. */
  readonly message?: readonly number[] | string;
  /** The reader schema, which must have the same format. Decoded values take its shape. JSON Schema ignores it. */
  readonly reader?: ParsedSchema;
}

/**
 * Converts payloads, which have neither a prefix nor message indexes. Decoding throws DESERIALIZATION_FAILED, and
 * encoding SERIALIZATION_FAILED; the message names the field.
 */
export interface SchemaCodec {
  /** The full name of the record or message. */
  readonly name: string | undefined;
  /** Protobuf: the message indexes, which go between the schema id and the payload. */
  readonly messageIndexes?: readonly number[];
  /** Decodes a value for applications: 64-bit integers are bigints, and bytes are Buffers. */
  decode(payload: Buffer): unknown;
  encode(value: unknown): Buffer;
  /** Like `decode`, starting at `start`. Avoids allocating a view. */
  decodeFrom?(bytes: Buffer, start: number): unknown;
  /** Returns the prefix and the result of `encode` in one buffer. Avoids allocating a second buffer. */
  encodeAfter?(prefix: Buffer, value: unknown): Buffer;
  /** Decodes a value for display and filtering, at full precision. `stringifyExactJson` prints it. */
  decodeJson(payload: Buffer): JsonValue;
  /**
   * For scripts: JSON in the shape of the writer schema, with Kafka Connect's types as the stored numbers and bytes.
   */
  decodeStoredJson?(payload: Buffer): JsonValue;
  /** The value of the `message` variable in rules, if it differs from `decodeJson`. */
  decodeForRules?(payload: Buffer): unknown;
  /**
   * Accepts what `decodeJson` returns, including after a round trip through `stringifyExactJson` and `parseExactJson`.
   */
  encodeJson(value: JsonValue): Buffer;
  /** Why the payload is invalid, or undefined. Never throws. Its time and memory are bounded by the payload's size. */
  check(payload: Buffer): string | undefined;
}

export function invalidSchema(message: string, remedy?: string): SluiceError {
  return new SluiceError('INVALID_SCHEMA', message, remedy === undefined ? {} : { remedy });
}

/** Throws INVALID_SCHEMA if the schema or its references exceed the size or count limits. */
export function checkSourceSize({ text, references = [] }: SchemaSource, limits: SchemaLimits): void {
  if (references.length > limits.maxReferences) {
    throw invalidSchema(`The schema has ${references.length} references; the limit is ${limits.maxReferences}`);
  }
  let totalBytes = 0;
  for (const each of [text, ...references.map((reference) => reference.text)]) {
    const bytes = Buffer.byteLength(each);
    if (bytes > limits.maxSchemaBytes) {
      throw invalidSchema(
        `The schema has ${bytes} bytes; the limit is ${limits.maxSchemaBytes}`,
        'Move some of its types to other subjects and refer to them.',
      );
    }
    totalBytes += bytes;
  }
  if (totalBytes > limits.maxTotalBytes) {
    throw invalidSchema(`The schema and its references have ${totalBytes} bytes; the limit is ${limits.maxTotalBytes}`);
  }
}
