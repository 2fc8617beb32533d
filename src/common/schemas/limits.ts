/** Schemas and payloads come from clients, so everything in them has a limit. */

export interface SchemaLimits {
  /** Of one text. */
  readonly maxSchemaBytes: number;
  /** Of a schema and all its references. */
  readonly maxTotalBytes: number;
  /** Direct and indirect ones. */
  readonly maxReferences: number;
  /** Of types in types. */
  readonly maxDepth: number;
  /** Of a regular expression, in characters. */
  readonly maxPatternLength: number;
}

export const DEFAULT_SCHEMA_LIMITS: SchemaLimits = {
  maxSchemaBytes: 1024 * 1024,
  maxTotalBytes: 8 * 1024 * 1024,
  maxReferences: 500,
  maxDepth: 100,
  maxPatternLength: 2000,
};

/** Of values in values. Recursive types allow any depth, and the stack does not. */
export const MAX_VALUE_DEPTH = 500;
/** A comparison stops after so many findings. */
export const MAX_INCOMPATIBILITIES = 50;
