/**
 * `avro()`, `protobuf()` and `jsonSchema()`. These serdes are only descriptions: producers and consumers fetch the
 * schemas before converting records, and load the code to do so on first use.
 */
import { SluiceError } from '../../common/base/errors.ts';
import {
  anObject,
  type Check,
  callback,
  checked,
  checkOptions,
  either,
  fields,
  flag,
  listOf,
  must,
  oneOf,
  text,
  wholeNumber,
} from '../base/arguments.ts';
import { invalidOption } from '../base/errors.ts';
import type { Serde } from '../base/serializers.ts';
import { isStandardSchema, type StandardSchema } from '../base/standard-schema.ts';
import type { SchemaInput, SchemaOutput } from '../base/standard-types.ts';
import { jsonSchemaOf } from './library-json-schema.ts';
import { isEsSchema, isJsType, messageNameOf, type ProtobufEsSchema, type ProtobufJsType } from './protobuf-types.ts';
import { type RegistryOptions, registryAddresses } from './registry-options.ts';
import type { SchemaReference, SchemaTypeName } from './registry-types.ts';
import type { InlineReference, JsonSchemaOptions, SchemaOptions, SerdeSettings } from './serde-settings.ts';

export interface ProtobufOptions<T = unknown> extends SchemaOptions<T> {
  readonly schema?: string;
  /** The message type that producers write. Default: the first message in the schema. */
  readonly message?: string;
}

/** Options for generated Protobuf code. Consumers receive the generating library's message objects. */
export type GeneratedProtobufOptions<T = unknown> = Omit<ProtobufOptions<T>, 'schema' | 'message'> &
  (
    | { readonly schema: ProtobufEsSchema<T>; readonly message?: undefined }
    | { readonly schema: string; readonly message: ProtobufJsType<T> }
  );

/** Creates an Avro serde. Generate `T` with `sluice schemas types`. Throws INVALID_OPTION. */
export function avro<T>(options: SchemaOptions<T> = {}): Serde<T> {
  return schemaSerde('AVRO', options);
}

/** Creates a Protobuf serde. Generate `T` with `sluice schemas types`. Throws INVALID_OPTION. */
export function protobuf<T>(options: ProtobufOptions<T> | GeneratedProtobufOptions<T> = {}): Serde<T> {
  const { schema, message } = options ?? {};
  if (isJsType(schema) || (isJsType(message) && typeof schema !== 'string')) {
    throw invalidOption(
      'a protobufjs type cannot be used as the schema, because it omits parts of its .proto file',
      'Pass the text of the file as schema, and the type as message.',
    );
  }
  if (isEsSchema(schema) && message !== undefined)
    throw invalidOption(
      'the message option cannot be used with a protobuf-es schema, which already identifies its message',
    );
  const messageType = isEsSchema(schema) ? schema : isJsType(message) ? message : undefined;
  if (messageType === undefined) return schemaSerde('PROTOBUF', options);
  const named = { ...options, message: messageNameOf(messageType) };
  return schemaSerde('PROTOBUF', named, { messageType });
}

/**
 * Resolves to `never` for a JSON Schema or a generically typed schema. The other `jsonSchema` overload handles those.
 */
type KnownSchema<S> = S extends { readonly '~standard': { readonly types?: { readonly output: infer T } | undefined } }
  ? '$schema' extends keyof S
    ? never
    : unknown extends T
      ? never
      : S
  : never;

/**
 * Registers a validation library's schema as a JSON Schema. Producers accept its input type, and consumers receive its
 * output type.
 */
export function jsonSchema<T>(
  options: Omit<JsonSchemaOptions, 'schema' | 'check'> & {
    readonly schema: KnownSchema<T>;
    readonly check?: undefined;
  },
): T extends StandardSchema ? Serde<SchemaOutput<T>, SchemaInput<T>> : Serde<T>;
/**
 * Creates a serde that validates against a JSON Schema. Generate `T` with `sluice schemas types`. Throws
 * INVALID_OPTION.
 */
export function jsonSchema<T>(options?: JsonSchemaOptions<T>): Serde<T>;
export function jsonSchema<T>(options: JsonSchemaOptions<T> = {}): Serde<T> {
  const standard = options?.schema;
  if (!isLibrarySchema(standard)) return schemaSerde('JSON', options);
  return schemaSerde('JSON', { ...options, schema: jsonSchemaOf(standard) }, { standard });
}

/** The result of `z.toJSONSchema()` also has `~standard`, but it is already a JSON Schema. */
function isLibrarySchema(schema: unknown): schema is StandardSchema {
  return isStandardSchema(schema) && Object(schema).$schema === undefined;
}

/** A global symbol, because an application can load this package as both ESM and CommonJS. */
const SETTINGS = Symbol.for('sluice.schemaSettings');

/** Undefined for other serializers. */
export function settingsOf(serde: object): SerdeSettings | undefined {
  return (serde as { readonly [SETTINGS]?: SerdeSettings })[SETTINGS];
}

const schemaObject = must(
  'an object',
  (value) => typeof value === 'object' && value !== null && !ArrayBuffer.isView(value),
);
const aSchema = either('the text of a schema, or an object', text, schemaObject);
const registered = fields<SchemaReference>({ name: text, subject: text, version: wholeNumber(1) }, {});
const aReference: Check = (value, name) =>
  anObject(value, name) ?? ('schema' in (value as object) ? inline : registered)(value, name);
const inline = fields<InlineReference>(
  { name: text, schema: aSchema },
  { subject: text, references: listOf(aReference) },
);

function schemaSerde<T>(
  type: SchemaTypeName,
  options: SchemaOptions<T>,
  { messageType, standard }: Pick<SerdeSettings, 'messageType' | 'standard'> = {},
): Serde<T> {
  checked('options', options, anObject, 'Pass the schema as { schema }.');
  if ('type' in options || '$schema' in options) {
    throw invalidOption('expected an options object, but got a schema', 'Pass the schema as { schema }.');
  }
  checkOptions(options, {
    registry: either('a URL, a list of URLs or an object', text, listOf(text), anObject),
    schema: type === 'PROTOBUF' && !isEsSchema(messageType) ? text : aSchema,
    references: listOf(aReference),
    register: flag,
    version: either('"latest" or a whole number', oneOf('latest'), wholeNumber(1)),
    subject: either(
      '"topic", "record", "topic-record" or a function',
      oneOf('topic', 'record', 'topic-record'),
      callback,
    ),
    framing: oneOf('prefix', 'header'),
    normalize: flag,
    check: callback,
    validate: flag,
    skipRules: listOf(text),
    ...(type === 'JSON' && { checkFormats: flag, longNumbers: oneOf('fail', 'round', 'string') }),
    ...(type === 'PROTOBUF' && { message: text }),
  });
  if (type !== 'PROTOBUF') rejectLibraryObjects(options);
  const settings: SerdeSettings = {
    ...options,
    loadCode: () => import('./serde-schemas.ts'),
    type,
    messageType,
    standard,
    registry: registryOptionsOf(options.registry),
  };
  const needsName = options.subject === 'record' || options.subject === 'topic-record';
  if (options.schema === undefined && (needsName || options.references !== undefined || options.register === true)) {
    throw invalidOption(
      `${needsName ? 'this subject name strategy' : options.register ? 'register' : 'references'} requires a schema`,
    );
  }
  const serde = { serialize: unbound, deserialize: unbound, [SETTINGS]: settings };
  // Non-enumerable, so that logging the serde does not reveal credentials.
  return Object.defineProperty(serde, SETTINGS, { enumerable: false });
}

/** If it were treated as a JSON Schema, a validation library's schema object would accept every value. */
function rejectLibraryObjects({ schema, references = [] }: Pick<SchemaOptions, 'schema' | 'references'>): void {
  const members = Object(schema);
  if (isLibrarySchema(schema) || ['parse', 'validate', 'Check'].some((name) => typeof members[name] === 'function')) {
    throw invalidOption(
      'a validation library schema cannot be used here',
      'Only the schema option of jsonSchema() accepts zod or Valibot schemas. Convert other schemas first.',
    );
  }
  const parts = new Set([members]);
  for (const part of typeof schema === 'string' ? [] : parts) {
    for (const [name, inner] of Object.entries(part)) {
      if (isLibrarySchema(inner)) {
        throw invalidOption(
          `${name} is a validation library schema nested inside a plain schema`,
          'Write the whole schema with that library, as in jsonSchema({ schema: z.object({ ... }) }).',
        );
      }
      if (typeof inner === 'object' && inner !== null) parts.add(inner);
    }
  }
  for (const each of references) if ('schema' in each) rejectLibraryObjects(each);
}

function registryOptionsOf(registry: SchemaOptions['registry']): RegistryOptions | undefined {
  if (registry === undefined) return undefined;
  const options =
    typeof registry === 'string' || Array.isArray(registry) ? { url: registry } : (registry as RegistryOptions);
  registryAddresses(options);
  return options;
}

function unbound(): never {
  throw new SluiceError('INVALID_ARGUMENT', 'a serializer with a schema cannot be called directly', {
    remedy: 'Pass it as the key or value option of a producer, consumer or queue, which fetches the schemas for it.',
  });
}
