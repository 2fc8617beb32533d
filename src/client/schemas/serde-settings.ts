/** The options of schema-based serdes, and the settings that they expose to producers and consumers. */
import type { ContentPlace } from '../base/serializers.ts';
import type { StandardSchema } from '../base/standard-schema.ts';
import type { ProtobufEsSchema, ProtobufJsType } from './protobuf-types.ts';
import type { RegistryOptions } from './registry-options.ts';
import type { SchemaReference, SchemaTypeName } from './registry-types.ts';

export interface SchemaOptions<T = unknown> {
  /**
   * One or more registry URLs, or connection options. Default: the cluster's own registry, using the client's
   * credentials. Redirects are not followed.
   */
  readonly registry?: string | readonly string[] | RegistryOptions;
  /**
   * The schema as text or, for Avro and JSON Schema, as an object. Producers use it as the writer schema; Avro and
   * Protobuf consumers use it as the reader schema. If omitted, producers use `version` and consumers use each record's
   * own schema.
   */
  readonly schema?: string | object;
  /** Other schemas referenced by `schema`. */
  readonly references?: readonly (SchemaReference | InlineReference)[];
  /** Whether producers register `schema`. With false it must be registered already. Default true. */
  readonly register?: boolean;
  /**
   * The subject version that producers use instead of `schema`. Defaults to `'latest'` if `schema` is omitted. A
   * producer keeps using the first version it resolves.
   */
  readonly version?: number | 'latest';
  /**
   * The subject name strategy: `'topic'` uses TOPIC-key or TOPIC-value, `'record'` uses the fully qualified record
   * name, and `'topic-record'` combines the topic and record names. Default `'topic'`.
   */
  readonly subject?: 'topic' | 'record' | 'topic-record' | ((place: ContentPlace) => string);
  /**
   * Where producers put the schema's ID: before the content, or in a header. Consumers read both. Default `'prefix'`.
   */
  readonly framing?: 'prefix' | 'header';
  /** Whether the registry normalizes `schema` for lookup, ignoring purely syntactic differences. Default false. */
  readonly normalize?: boolean;
  /** Validates a consumed value, as in `json()`. Must return the value or throw. */
  readonly check?: (content: unknown) => T;
  /**
   * Whether consumers validate records against their JSON Schema and condition rules. Producers always validate,
   * and a validation library's schema always parses consumed values. Default true.
   */
  readonly validate?: boolean;
  /** The names of schema rules to skip. Any other rule that Sluice cannot run causes an error. */
  readonly skipRules?: readonly string[];
}

export interface JsonSchemaOptions<T = unknown> extends SchemaOptions<T> {
  /** A JSON Schema, or a Zod, Valibot or TypeBox schema from which types are inferred. */
  readonly schema?:
    | string
    | { readonly '~standard': { readonly types?: { readonly output: T } } }
    | { readonly static: T }
    | object;
  /** Whether strings must match their `format`, such as `date-time`. Default false. */
  readonly checkFormats?: boolean;
  /** How consumers handle decimals that exceed the precision of a JavaScript number. Default `'fail'`. */
  readonly longNumbers?: 'fail' | 'round' | 'string';
}

/** A referenced schema that is registered, or looked up, together with the schema that references it. */
export interface InlineReference {
  readonly name: string;
  readonly schema: string | object;
  /** Default: `name`. */
  readonly subject?: string;
  readonly references?: readonly (SchemaReference | InlineReference)[];
}

export interface SerdeSettings extends Omit<JsonSchemaOptions, 'registry'> {
  /** The validation library schema that `schema` was converted from. */
  readonly standard?: StandardSchema;
  /**
   * Imports serde-schemas.ts. Only schema serdes reference that file, so bundlers omit it from applications that use
   * none.
   */
  readonly loadCode: () => Promise<unknown>;
  readonly type: SchemaTypeName;
  readonly registry: RegistryOptions | undefined;
  readonly message?: string;
  /** The generated code for `message`. */
  readonly messageType?: ProtobufEsSchema | ProtobufJsType;
}
