/** What the registry has stored, as its readers see it. It has only committed records. Subjects are qualified (`subjects.ts`). */

export interface SchemaReference {
  readonly name: string;
  /** As it was registered. Unless it is qualified, it is in the context of the schema that has the reference. */
  readonly subject: string;
  readonly version: number;
}

/** Fields of a record that the store keeps without reading them. */
export type OtherFields = Readonly<Record<string, unknown>>;

export interface SchemaContent {
  /** `AVRO`, `PROTOBUF` or `JSON`. Another registry may have stored further types. */
  readonly schemaType: string;
  readonly schema: string;
  readonly references: readonly SchemaReference[];
  /** Such as `metadata` and `ruleSet`. */
  readonly otherFields?: OtherFields | undefined;
}

/** Immutable: a change replaces the object, so `===` tells whether a version is still the same. */
export interface SchemaVersion extends SchemaContent {
  readonly subject: string;
  readonly version: number;
  /** Unique in the context of the subject. */
  readonly id: number;
  /** Soft-deleted. */
  readonly deleted: boolean;
}

/** The value of a CONFIG record, without its subject. */
export interface StoredConfig extends OtherFields {
  readonly compatibilityLevel?: string;
  readonly normalize?: boolean;
}

/** Lists of versions include soft-deleted ones. Use a list before the next `await`, unless its method says otherwise. */
export interface RegistryState {
  /** Changes with every record. While it stays the same, so does everything else. */
  readonly revision: number;
  readonly versionCount: number;
  readonly subjectCount: number;
  /** The subjects of all contexts that have a version, in no order. */
  subjects(): Iterable<string>;
  /** Sorted, and with the default context. */
  contexts(): string[];
  /** In ascending order. The result is the same array until a version of the subject changes, and is never changed. */
  versions(subject: string): readonly SchemaVersion[];
  version(subject: string, version: number): SchemaVersion | undefined;
  /** The versions that have this id. Each of them has the schema. */
  versionsWithId(context: string, id: number): readonly SchemaVersion[];
  /** In all contexts. The GUID is in lower case, with hyphens. */
  versionsWithGuid(guid: string): readonly SchemaVersion[];
  /** The versions with exactly this text. Their types, references and other fields may differ. */
  versionsWithText(context: string, schema: string): readonly SchemaVersion[];
  /** The versions that have a reference to this one. */
  referencedBy(subject: string, version: number): readonly SchemaVersion[];
  /** What is set for exactly this subject, for a context (`:.name:`), or for the whole registry (null). */
  config(subject: string | null): StoredConfig | undefined;
  mode(subject: string | null): string | undefined;
  /** Higher than every id that the context has ever had. It may exceed `MAX_SCHEMA_ID` after an import. */
  nextId(context: string): number;
  nextVersion(subject: string): number;
}

/** Records carry an id in four bytes. */
export const MAX_SCHEMA_ID = 2 ** 31 - 1;
