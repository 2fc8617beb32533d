/**
 * Decodes keys and values, including those of internal topics, into JSON for display and filtering. Shared by `sluice
 * consume` and the console.
 */
import { type Clock, systemClock } from '../../common/base/clock.ts';
import { messageOf, type SluiceError } from '../../common/base/errors.ts';
import type { RecordHeader } from '../../common/records/reader.ts';
import { stringifyExactJson } from '../../common/schemas/exact-json.ts';
import type { CodecOptions, SchemaCodec } from '../../common/schemas/format.ts';
import { type Frame, payloadOf, readFrame, SCHEMA_ID_HEADERS } from '../../common/schemas/framing.ts';
import { asSluiceError } from '../base/errors.ts';
import { decodeInternalRecord, type InternalField } from './internal-topics/internal-topics.ts';
import { type LoadedSchema, loadSchemaFiles } from './load-schema.ts';
import type { SchemaFile, SchemaLookup, SchemaTypeName } from './registry-types.ts';
import { type CachedSchema, SchemaCache } from './schema-cache.ts';

export interface StoredRecord {
  readonly topic: string;
  readonly key: Buffer | null;
  readonly value: Buffer | null;
  readonly headers: readonly RecordHeader[];
}

/** A part is undefined if it is null or has no schema ID. */
export interface DecodedRecord {
  readonly key: DecodedPart | undefined;
  readonly value: DecodedPart | undefined;
}

export type DecodedPart = DecodedContent | UndecodedContent;

export interface DecodedContent {
  readonly kind: 'decoded';
  /** Single-line JSON, with numbers at full precision. */
  readonly json: string;
  readonly type: SchemaTypeName | 'INTERNAL';
  /** The name of the record or message type. */
  readonly name?: string;
  readonly id?: number;
  readonly guid?: string;
}

export interface UndecodedContent {
  readonly kind: 'failed';
  readonly reason: string;
  readonly bytes: Buffer;
  readonly id?: number;
  readonly guid?: string;
  /** Set if the registry is unavailable or denies access. The record itself may be valid. */
  readonly registryError?: SluiceError;
}

export interface FileSchema {
  /** The schema, followed by its references. */
  readonly files: readonly SchemaFile[];
  /** The Protobuf message type for payloads that do not specify one. Default: the first message. */
  readonly message?: string;
}

export interface DecoderOptions {
  readonly lookup?: SchemaLookup;
  /** Used instead of the registry, for payloads with or without a schema id. */
  readonly key?: FileSchema;
  readonly value?: FileSchema;
  readonly clock?: Clock;
  /** Default: `schema.codec(message)`, with Kafka Connect's types shown as their stored numbers. */
  readonly codecOf?: CodecOf;
}

type CodecOf = (schema: LoadedSchema, message: CodecOptions['message']) => JsonDecoder;
type JsonDecoder = Pick<SchemaCodec, 'name' | 'decodeJson'>;
type Part = 'key' | 'value';
type Pending<T> = T | Promise<T>;
type LoadedFile = { readonly schema: LoadedSchema; readonly bare: JsonDecoder };

/** After a failure, the registry is not contacted for this long, so that each record does not wait for it in turn. */
const REGISTRY_BACKOFF_MS = 10_000;

export class RecordDecoder {
  readonly #cache: SchemaCache | undefined;
  readonly #files: Readonly<Record<Part, LoadedFile | undefined>>;
  readonly #clock: Clock;
  readonly #codecOf: CodecOf;
  #outage: { readonly error: SluiceError; readonly untilMs: number } | undefined;

  /** Throws INVALID_SCHEMA if a schema file is invalid. */
  constructor({ lookup, key, value, clock = systemClock, codecOf = codecForScripts }: DecoderOptions) {
    const guarded =
      lookup &&
      ({
        schemaById: (id, subject) => this.#unlessAway(() => lookup.schemaById(id, subject)),
        schemaByGuid: (guid) => this.#unlessAway(() => lookup.schemaByGuid(guid)),
        version: (subject, version, settings) => lookup.version(subject, version, settings),
      } satisfies SchemaLookup);
    this.#cache = guarded && new SchemaCache(guarded, clock);
    this.#files = { key: key && loadFile(key, codecOf), value: value && loadFile(value, codecOf) };
    this.#clock = clock;
    this.#codecOf = codecOf;
  }

  /** Returns a promise only if a schema has to be fetched. Never throws or rejects. */
  decode(record: StoredRecord): Pending<DecodedRecord> {
    const internal = decodeInternalRecord(record.topic, record.key, record.value);
    if (internal !== undefined) {
      return { key: internalPart(internal.key, record.key), value: internalPart(internal.value, record.value) };
    }
    const key = this.#decodePart(record, 'key');
    const value = this.#decodePart(record, 'value');
    if (!(key instanceof Promise || value instanceof Promise)) return { key, value };
    return Promise.all([key, value]).then(([key, value]) => ({ key, value }));
  }

  #decodePart(record: StoredRecord, part: Part): Pending<DecodedPart | undefined> {
    const bytes = record[part];
    if (bytes === null) return undefined;
    const frame = readFrame(bytes, record.headers.findLast(({ key }) => key === SCHEMA_ID_HEADERS[part])?.value);
    const file = this.#files[part];
    if (file !== undefined) return decodeWithFile(file, bytes, frame, this.#codecOf);
    // No schema has ID 0, but small binary integers start with the same bytes.
    if (frame === undefined || this.#cache === undefined || (frame.schemaId.id ?? 1) <= 0) return undefined;
    const cached = this.#cache.get(frame.schemaId, `${record.topic}-${part}`);
    if (!(cached instanceof Promise)) return decodeCached(cached, frame, this.#codecOf);
    return cached.then(
      (loaded) => decodeCached(loaded, frame, this.#codecOf),
      (thrown: unknown) => {
        const error = asSluiceError(thrown);
        if (this.#outage?.error !== error)
          this.#outage = { error, untilMs: this.#clock.monotonicMs() + REGISTRY_BACKOFF_MS };
        return { ...failure(frame, thrown), registryError: error };
      },
    );
  }

  #unlessAway<T>(request: () => Promise<T>): Promise<T> {
    const outage = this.#outage;
    const isAway = outage?.error.code === 'REGISTRY_UNREACHABLE' && outage.untilMs > this.#clock.monotonicMs();
    return isAway ? Promise.reject(outage.error) : request();
  }
}

function codecForScripts(schema: LoadedSchema, message: CodecOptions['message']): JsonDecoder {
  const codec = schema.codec(message);
  return codec.decodeStoredJson ? { name: codec.name, decodeJson: codec.decodeStoredJson.bind(codec) } : codec;
}

function internalPart(field: InternalField, bytes: Buffer | null): DecodedPart | undefined {
  if (field === null || bytes === null) return undefined;
  return 'json' in field
    ? { kind: 'decoded', json: field.json, type: 'INTERNAL' }
    : { kind: 'failed', reason: field.problem, bytes };
}

function loadFile({ files, message }: FileSchema, codecOf: CodecOf): LoadedFile {
  const schema = loadSchemaFiles(files);
  return { schema, bare: codecOf(schema, message) };
}

function decodeCached({ schema, error }: CachedSchema, frame: Frame, codecOf: CodecOf): DecodedPart {
  return schema === undefined ? failure(frame, error) : decodeFrame(schema, frame, codecOf);
}

function decodeFrame(schema: LoadedSchema, frame: Frame, codecOf: CodecOf): DecodedPart {
  const { type } = schema.parsed;
  try {
    const { payload, messageIndexes } = payloadOf(frame, type);
    const codec = codecOf(schema, messageIndexes);
    return {
      kind: 'decoded',
      json: stringifyExactJson(codec.decodeJson(payload)),
      type,
      name: codec.name,
      ...frame.schemaId,
    };
  } catch (error) {
    return failure(frame, error);
  }
}

/** An Avro payload without a prefix can look as if it had one, so both interpretations are tried. */
function decodeWithFile(
  { schema, bare }: LoadedFile,
  bytes: Buffer,
  frame: Frame | undefined,
  codecOf: CodecOf,
): DecodedPart {
  const framed = frame && decodeFrame(schema, frame, codecOf);
  if (framed?.kind === 'decoded') return framed;
  try {
    return {
      kind: 'decoded',
      json: stringifyExactJson(bare.decodeJson(bytes)),
      type: schema.parsed.type,
      name: bare.name,
    };
  } catch (error) {
    return framed ?? { kind: 'failed', reason: messageOf(error), bytes };
  }
}

function failure({ schemaId, data }: Frame, error: unknown): UndecodedContent {
  const reason = `schema ${schemaId.id ?? schemaId.guid}: ${messageOf(error)}`;
  return { kind: 'failed', reason, bytes: data, ...schemaId };
}
