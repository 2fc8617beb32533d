/** What a schema registry stores and returns, as plain data with the names of Confluent's REST API. */

export type SchemaTypeName = 'AVRO' | 'PROTOBUF' | 'JSON';

/** `name` is how the schema mentions the other one: a full name in Avro, an import in Protobuf, a `$ref` in JSON Schema. */
export interface SchemaReference {
  readonly name: string;
  readonly subject: string;
  readonly version: number;
}

export interface SchemaText {
  readonly schemaType: SchemaTypeName;
  readonly schema: string;
  readonly references: readonly SchemaReference[];
  readonly metadata?: unknown;
  readonly ruleSet?: unknown;
}

export interface SubjectVersion {
  readonly subject: string;
  readonly version: number;
}

export interface SchemaVersion extends SchemaText, SubjectVersion {
  readonly id: number;
  /** Missing in registries without GUIDs. */
  readonly guid?: string;
}

export interface CompatibilityVerdict {
  readonly isCompatible: boolean;
  readonly messages: readonly string[];
  readonly warnings?: readonly string[];
}

/** The config of a subject, or the default one. Registries have further fields. */
export interface RegistryConfig {
  readonly compatibilityLevel?: string;
  readonly normalize?: boolean;
  readonly [name: string]: unknown;
}

/** What decoders and encoders need of a registry. Each method rejects with SCHEMA_NOT_FOUND if there is no such schema. */
export interface SchemaLookup {
  /** `subject` chooses the context, and tells a registry with ACLs on whose behalf the id is read. */
  schemaById(id: number, subject?: string): Promise<SchemaText>;
  schemaByGuid(guid: string): Promise<SchemaText>;
  version(
    subject: string,
    version: number | 'latest',
    settings?: { readonly deleted?: boolean },
  ): Promise<SchemaVersion>;
}

/** A schema that is not in a registry. The ending of the name tells the format: `.avsc`, `.proto` or `.json`. */
export interface SchemaFile {
  readonly name: string;
  readonly text: string;
}
