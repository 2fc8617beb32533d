/** Parses the schemas that records name, and keeps them. */
import { SluiceError } from '../../base/errors.ts';
import type { RegistryState, SchemaVersion } from '../../coordinator/schemas/registry-state.ts';
import { contextOf, qualify } from '../../coordinator/schemas/subjects.ts';
import { invalidSchema, type ParsedSchema, type ResolvedReference, type SchemaCodec } from '../../schemas/format.ts';
import { formatOf } from '../../schemas/formats.ts';
import { DEFAULT_SCHEMA_LIMITS } from '../../schemas/limits.ts';

interface Entry {
  /** A failure is kept too, so that records cannot make the broker parse again and again. */
  readonly parsed: ParsedSchema | SluiceError;
  /** By message indexes. */
  readonly codecs: Map<string, SchemaCodec | SluiceError>;
  readonly textLength: number;
}

/** With its references. Parsing stops the event loop, and would take seconds for the largest schemas that a registry accepts. */
const MAX_PARSED_LENGTH = 128 * 1024;
const MAX_SCHEMAS = 2000;
const MAX_TEXT_LENGTH = 16 * 1024 * 1024;
const MAX_CODECS_PER_SCHEMA = 256;

/** Its methods throw a SluiceError if the schema or the indexes are invalid. */
export class SchemaCodecs {
  readonly #state: () => RegistryState;
  /** The oldest comes first. */
  readonly #entries = new Map<SchemaVersion, Entry>();
  #textLength = 0;

  constructor(state: () => RegistryState) {
    this.#state = state;
  }

  recordName(version: SchemaVersion, messageIndexes: readonly number[] | undefined): string | undefined {
    if (messageIndexes !== undefined) return this.codecOf(version, messageIndexes).name;
    return orThrow(this.#entryOf(version).parsed).name;
  }

  codecOf(version: SchemaVersion, message: readonly number[] | undefined): SchemaCodec {
    const { parsed, codecs } = this.#entryOf(version);
    const key = message?.join() ?? '';
    let codec = codecs.get(key);
    if (codec === undefined) {
      codec = attempt(() => orThrow(parsed).codec(message === undefined ? {} : { message }));
      if (codecs.size >= MAX_CODECS_PER_SCHEMA) codecs.delete(codecs.keys().next().value!);
      codecs.set(key, codec);
    }
    return orThrow(codec);
  }

  #entryOf(version: SchemaVersion): Entry {
    const known = this.#entries.get(version);
    if (known !== undefined) return known;
    const references = this.#referencesOf(version);
    const textLength = references.reduce((sum, { text }) => sum + text.length, version.schema.length);
    if (textLength > MAX_PARSED_LENGTH)
      throw invalidSchema(
        `It has ${textLength} characters with its references; a topic can check ${MAX_PARSED_LENGTH}`,
      );
    const entry = {
      parsed: attempt(() => formatOf(version.schemaType).parse({ text: version.schema, references })),
      codecs: new Map(),
      textLength,
    };
    this.#textLength += entry.textLength;
    for (const [oldest, kept] of this.#entries) {
      if (this.#entries.size < MAX_SCHEMAS && this.#textLength <= MAX_TEXT_LENGTH) break;
      this.#entries.delete(oldest);
      this.#textLength -= kept.textLength;
    }
    this.#entries.set(version, entry);
    return entry;
  }

  /** Each one follows those that it needs. */
  #referencesOf(root: SchemaVersion): ResolvedReference[] {
    const resolved: ResolvedReference[] = [];
    const seen = new Set<string>();
    const visit = (from: SchemaVersion): void => {
      for (const { name, subject, version } of from.references) {
        if (seen.has(name)) continue;
        seen.add(name);
        if (seen.size > DEFAULT_SCHEMA_LIMITS.maxReferences) throw invalidSchema('The schema has too many references');
        const target = this.#state().version(qualify(contextOf(from.subject), subject), version);
        if (target === undefined) throw invalidSchema(`The reference ${name} does not exist`);
        visit(target);
        resolved.push({ name, text: target.schema });
      }
    };
    visit(root);
    return resolved;
  }
}

function attempt<T>(create: () => T): T | SluiceError {
  try {
    return create();
  } catch (error) {
    if (error instanceof SluiceError) return error;
    throw error;
  }
}

function orThrow<T>(result: T | SluiceError): T {
  if (result instanceof SluiceError) throw result;
  return result;
}
