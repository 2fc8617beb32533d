/** Parses schemas from a registry or from files, together with their references. */

import { BoundedMap } from '../../common/base/collections/bounded-map.ts';
import { SluiceError } from '../../common/base/errors.ts';
import {
  type CodecOptions,
  checkSourceSize,
  invalidSchema,
  type ParsedSchema,
  type ResolvedReference,
  type SchemaCodec,
  type SchemaSource,
} from '../../common/schemas/format.ts';
import { formatOf } from '../../common/schemas/formats.ts';
import { DEFAULT_SCHEMA_LIMITS } from '../../common/schemas/limits.ts';
import { rulesInUse } from '../../common/schemas/rules.ts';
import type { SchemaFile, SchemaLookup, SchemaReference, SchemaText, SchemaTypeName } from './registry-types.ts';

const MAX_CODECS = 1000;

/** A parsed schema with a cache of its codecs. */
export class LoadedSchema {
  readonly parsed: ParsedSchema;
  /** The total length of the schema and its references. */
  readonly size: number;
  readonly ruleSet: unknown;
  readonly #codecs = new BoundedMap<string, SchemaCodec>(MAX_CODECS);

  /** Throws INVALID_SCHEMA. */
  constructor(type: SchemaTypeName, source: SchemaSource, ruleSet?: unknown) {
    this.ruleSet = ruleSet;
    this.parsed = formatOf(type).parse(source);
    this.size = (source.references ?? []).reduce((sum, { text }) => sum + text.length, source.text.length);
  }

  /** Parts of the schema that have no effect, or another effect than they seem to have. */
  warnings(): string[] {
    return formatOf(this.parsed.type).warnings?.(this.parsed, undefined) ?? [];
  }

  /** `message` applies only to Protobuf, where a schema can define several messages. */
  codec(message?: CodecOptions['message']): SchemaCodec {
    const key = String(message);
    let codec = this.#codecs.get(key);
    if (codec === undefined) {
      codec = this.parsed.codec({ message });
      this.#codecs.set(key, codec);
    }
    return codec;
  }
}

/** Rejects with INVALID_SCHEMA, or with the error from a failed lookup. */
export async function loadSchema(lookup: Pick<SchemaLookup, 'version'>, schema: SchemaText): Promise<LoadedSchema> {
  const source = await resolveReferences(lookup, schema);
  return new LoadedSchema(schema.schemaType, source, rulesInUse(schema.ruleSet, source, schema.metadata));
}

/** Fetches direct and transitive references, and returns them in dependency order. */
export async function resolveReferences(
  lookup: Pick<SchemaLookup, 'version'>,
  root: SchemaText,
): Promise<SchemaSource> {
  const references: ResolvedReference[] = [];
  const source = { text: root.schema, references };
  const seen = new Set<string>();
  const visit = async ({ name, subject, version }: SchemaReference): Promise<void> => {
    if (seen.has(name)) return;
    if (seen.add(name).size > DEFAULT_SCHEMA_LIMITS.maxReferences) {
      throw invalidSchema(`The schema has more than ${DEFAULT_SCHEMA_LIMITS.maxReferences} references`);
    }
    // Include soft-deleted schemas, because existing records may still use them.
    const found = await lookup.version(subject, version === -1 ? 'latest' : version, { deleted: version !== -1 });
    for (const each of found.references) await visit(inContextOf(subject, each));
    references.push({ name, text: found.schema });
    checkSourceSize(source, DEFAULT_SCHEMA_LIMITS);
  };
  const { subject = '' } = root as { readonly subject?: string };
  for (const each of root.references) await visit(inContextOf(subject, each));
  return source;
}

/** Returns `:.eu:` for the subject `:.eu:orders-value`, and an empty string in the default context. */
export function contextPrefix(subject: string): string {
  return /^:\.[^:]+:/.exec(subject)?.[0] ?? '';
}

/** An unqualified reference is resolved in the context of the referring schema. */
export function inContextOf(subject: string, reference: SchemaReference): SchemaReference {
  if (reference.subject.startsWith(':.')) return reference;
  return { ...reference, subject: contextPrefix(subject) + reference.subject };
}

/** The first file is the schema. The others are its references, in dependency order. */
export function loadSchemaFiles(files: readonly SchemaFile[], type?: SchemaTypeName): LoadedSchema {
  const [main, ...references] = files;
  if (main === undefined) throw invalidSchema('No schema file was given');
  try {
    return new LoadedSchema(type ?? schemaTypeOf(main), { text: main.text, references });
  } catch (cause) {
    if (!(cause instanceof SluiceError)) throw cause;
    throw new SluiceError(cause.code, `${main.name}: ${cause.message}`, { cause, remedy: cause.remedy });
  }
}

const AVRO_ONLY = /"type"\s*:\s*"(record|enum|fixed|long|int|bytes|double|float|map)"/;

/**
 * Uses the file extension, and the content if that is ambiguous, because Avro schemas are often kept in `.json` files.
 */
export function schemaTypeOf({ name, text }: SchemaFile): SchemaTypeName {
  if (/\.avsc$/i.test(name)) return 'AVRO';
  if (/\.proto$/i.test(name)) return 'PROTOBUF';
  const first = text.replace(/\/\/.*|\/\*[\s\S]*?(?:\*\/|$)/g, '').trimStart()[0];
  if (first === '"' || first === '[') return 'AVRO';
  if (first !== '{') return /\.json$/i.test(name) ? 'JSON' : 'PROTOBUF';
  return AVRO_ONLY.test(text) && !/"(\$schema|properties)"\s*:/.test(text) ? 'AVRO' : 'JSON';
}
