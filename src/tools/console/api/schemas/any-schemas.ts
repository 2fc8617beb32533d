/** Resolves the schema of a google.protobuf.Any payload, first from the given files and then from the registry. */
import { type LoadedSchema, resolveReferences } from '../../../../client/schemas/load-schema.ts';
import type { SchemaFile, SchemaLookup, SchemaVersion } from '../../../../client/schemas/registry-types.ts';
import { isFaultOfRecord } from '../../../../client/schemas/schema-cache.ts';
import { SluiceError } from '../../../../common/base/errors.ts';
import type { CodecOptions, SchemaCodec, SchemaSource } from '../../../../common/schemas/format.ts';
import { ProtobufSchema, protobufFormat } from '../../../../common/schemas/protobuf/protobuf-format.ts';

/** Type names come from untrusted records. Beyond this many, payloads are left as bytes. */
const MAX_NAMES = 200;

export interface MessageLookup extends SchemaLookup {
  /** The latest versions that may declare this message, the most likely one first. */
  schemasWithMessage(fullName: string): Promise<SchemaVersion[]>;
}

export class AnySchemas {
  readonly #lookup: MessageLookup | undefined;
  readonly #files: readonly SchemaFile[];
  /** Undefined if no schema has the message. */
  readonly #schemas = new Map<string, ProtobufSchema | undefined>();
  readonly #missing = new Set<string>();
  readonly #codecs = new WeakMap<SchemaCodec, SchemaCodec>();

  constructor(lookup: MessageLookup | undefined, files: readonly SchemaFile[]) {
    this.#lookup = lookup;
    this.#files = files;
  }

  /** Returns a codec that uses the schemas resolved so far and records the message types it could not resolve. */
  codec(schema: LoadedSchema, message: CodecOptions['message']): SchemaCodec {
    const plain = schema.codec(message);
    if (!(schema.parsed instanceof ProtobufSchema)) return plain;
    if (!this.#codecs.has(plain)) {
      this.#codecs.set(plain, schema.parsed.codec({ message, findSchema: (name) => this.#find(name) }));
    }
    return this.#codecs.get(plain)!;
  }

  get hasMissing(): boolean {
    return this.#missing.size > 0;
  }

  /** Returns true if any schema was found, so that a retry can convert more. Rejects if the registry is unavailable. */
  async loadMissing(): Promise<boolean> {
    const names = [...this.#missing];
    this.#missing.clear();
    for (const name of names) this.#schemas.set(name, await this.#load(name));
    return names.some((name) => this.#schemas.get(name) !== undefined);
  }

  #find(name: string): ProtobufSchema | undefined {
    const hasCapacity = this.#schemas.size + this.#missing.size < MAX_NAMES;
    if (hasCapacity && !this.#schemas.has(name) && /^[\w.]{1,512}$/.test(name)) this.#missing.add(name);
    return this.#schemas.get(name);
  }

  async #load(name: string): Promise<ProtobufSchema | undefined> {
    for (const known of new Set(this.#schemas.values())) if (known?.messageNames.includes(name)) return known;
    for (const { text } of this.#files.filter((file) => file.text.includes(name.split('.').at(-1)!))) {
      const schema = await declaring(name, { text, references: this.#files });
      if (schema !== undefined) return schema;
    }
    for (const version of (await this.#lookup?.schemasWithMessage(name)) ?? []) {
      const schema = await declaring(name, resolveReferences(this.#lookup!, version));
      if (schema !== undefined) return schema;
    }
    return undefined;
  }
}

async function declaring(
  name: string,
  source: SchemaSource | Promise<SchemaSource>,
): Promise<ProtobufSchema | undefined> {
  try {
    const schema = protobufFormat.parse(await source);
    return schema.messageNames.includes(name) ? schema : undefined;
  } catch (error) {
    if (error instanceof SluiceError && isFaultOfRecord(error)) return undefined;
    throw error;
  }
}
