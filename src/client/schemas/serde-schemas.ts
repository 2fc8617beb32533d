/** Resolves the schemas for one serde of one producer or consumer. */

import { createHash, getFips } from 'node:crypto';
import { BoundedMap } from '../../common/base/collections/bounded-map.ts';
import { messageOf, SluiceError } from '../../common/base/errors.ts';
import { clipText } from '../../common/base/text/clip-text.ts';
import { stringifyExactJson } from '../../common/schemas/exact-json.ts';
import { invalidSchema, type ResolvedReference, type SchemaCodec } from '../../common/schemas/format.ts';
import { formatOf } from '../../common/schemas/formats.ts';
import { type Frame, findPayload, formatGuid, type SchemaId } from '../../common/schemas/framing.ts';
import { JsonSchema, PATTERN_REMEDY } from '../../common/schemas/json-schema/json-schema.ts';
import type { ProtobufSchema } from '../../common/schemas/protobuf/protobuf-format.ts';
import { compileRules, type RuleCheck } from '../../common/schemas/rules.ts';
import type { ClientLog } from '../base/client-log.ts';
import { asSluiceError, invalidOption } from '../base/errors.ts';
import type { ContentPlace } from '../base/serializers.ts';
import { parseWith, type StandardSchema, trying } from '../base/standard-schema.ts';
import type { Cluster } from '../cluster/cluster.ts';
import { builtInRegistry, noRegistry } from './built-in-registry.ts';
import { generatedDecoder, withGeneratedFiles } from './generated-protobuf.ts';
import { unadjustedJsonSchemaOf } from './library-json-schema.ts';
import { contextPrefix, inContextOf, LoadedSchema, loadSchema, resolveReferences } from './load-schema.ts';
import { PartEncoder } from './record-encoder.ts';
import { RegistryClient } from './registry-client.ts';
import type { SchemaReference, SchemaText, SchemaVersion } from './registry-types.ts';
import { type CachedSchema, SchemaCache } from './schema-cache.ts';
import type { InlineReference, SerdeSettings } from './serde-settings.ts';

/** Decodes the records that were written with one schema. */
export type FrameDecoder = (frame: Frame) => unknown;

type Definition = Pick<InlineReference, 'schema' | 'references'>;

export interface SerdeContext {
  readonly cluster: Cluster;
  readonly part: ContentPlace['part'];
  readonly signal: AbortSignal;
}

const MAX_REMEMBERED_WARNINGS = 1000;

export class SerdeSchemas {
  readonly #settings: SerdeSettings;
  readonly #part: ContentPlace['part'];
  readonly #log: ClientLog;
  readonly #registry: RegistryClient;
  /** The schema given in the `schema` option. */
  readonly #own: LoadedSchema | undefined;
  readonly #decodeGenerated: ((payload: Buffer) => unknown) | undefined;
  readonly #cache: SchemaCache;
  readonly #decoders = new WeakMap<LoadedSchema, FrameDecoder>();
  readonly #warnings = new BoundedMap<string, true>(MAX_REMEMBERED_WARNINGS);

  /** Rejects with NO_REGISTRY, INVALID_SCHEMA or a registry error. */
  static async open(given: SerdeSettings, context: SerdeContext): Promise<SerdeSchemas> {
    const settings = withGeneratedFiles(given);
    const { cluster, signal } = context;
    const { operationTimeoutMs } = cluster.options;
    const registry =
      settings.registry === undefined
        ? await builtInRegistry(cluster, { signal })
        : new RegistryClient({ operationTimeoutMs, ...settings.registry }, { signal });
    if (registry === undefined) throw noRegistry('pass the URL of an external registry in the registry option');
    const { type, schema } = settings;
    if (schema === undefined) return new SerdeSchemas(settings, context, registry, undefined);
    const references = await referenceTexts(registry, settings);
    return new SerdeSchemas(settings, context, registry, new LoadedSchema(type, { text: textOf(schema), references }));
  }

  private constructor(
    settings: SerdeSettings,
    context: SerdeContext,
    registry: RegistryClient,
    own: LoadedSchema | undefined,
  ) {
    this.#settings = settings;
    this.#part = context.part;
    this.#log = context.cluster.log;
    this.#registry = registry;
    this.#own = own;
    this.#decodeGenerated = generatedDecoder(settings);
    this.#cache = new SchemaCache(registry, context.cluster.dependencies.clock);
  }

  /** Registers the schema, or looks it up. */
  async encoderFor(topic: string): Promise<PartEncoder> {
    const { type, schema, version, message, standard } = this.#settings;
    // An invalid message name must fail before anything is registered.
    this.#own?.codec(message);
    const subject = this.#subjectOf(topic);
    if (schema !== undefined && version === undefined) {
      this.#rejectUncheckedPatterns(this.#own!);
      const encoder = this.#registeredEncoder(subject, schema, this.#own!);
      return standard === undefined
        ? encoder
        : encoder.catch((error) => this.#afterRejection(subject, standard, error));
    }
    const found = await this.#registry.version(subject, version ?? 'latest');
    if (found.schemaType !== type)
      throw invalidSchema(`${subject} has a schema of type ${found.schemaType}, not ${type}`);
    return this.#newEncoder(subject, await loadSchema(this.#registry, found), { id: found.id, guid: found.guid });
  }

  async #registeredEncoder(subject: string, schema: string | object, loaded: LoadedSchema): Promise<PartEncoder> {
    const { references, framing } = this.#settings;
    const { id, guid } = await this.#register(subject, { schema, references }, framing === 'header');
    if (isGuidOfText(guid, loaded)) return this.#newEncoder(subject, loaded, { id, guid });
    // A version inherits rules from its subject, but the registration response does not include them.
    const stored = { ...(await this.#registry.schemaById(id!, subject)), subject };
    const ruleSet = stored.ruleSet && (await loadSchema(this.#registry, stored)).ruleSet;
    return this.#newEncoder(subject, loaded, { id, guid, ruleSet });
  }

  /**
   * Tries other JSON Schemas that describe the same validation library schema. Throws `rejection` if none is accepted.
   */
  async #afterRejection(subject: string, standard: StandardSchema, rejection: unknown): Promise<PartEncoder> {
    const unlessRetriable = (error: unknown): undefined => {
      if (asSluiceError(error).retriable) throw error;
    };
    unlessRetriable(rejection);
    const spellings = [this.#own!];
    // The subject may hold the stricter output of the library's converter, and be read-only or reject a looser schema.
    const text = textOf(unadjustedJsonSchemaOf(standard) ?? this.#settings.schema!);
    if (text !== textOf(this.#settings.schema!)) {
      const loaded = new LoadedSchema('JSON', { text });
      spellings.push(loaded);
      const encoder = await this.#registeredEncoder(subject, text, loaded).catch(unlessRetriable);
      if (encoder !== undefined) return encoder;
    }
    const isIncompatible = asSluiceError(rejection).code === 'SCHEMA_INCOMPATIBLE';
    const encoder = isIncompatible ? await this.#openEncoder(subject, spellings).catch(unlessRetriable) : undefined;
    if (encoder === undefined) throw rejection;
    return encoder;
  }

  /**
   * Other registries do not support `lenient`, and reject adding an optional property to an open object. Because the
   * object is open, though, the latest version already allows the records, so it is used instead.
   */
  async #openEncoder(subject: string, spellings: readonly LoadedSchema[]): Promise<PartEncoder | undefined> {
    const config = await this.#registry.config(subject, { defaultToGlobal: true });
    const found = await this.#registry.version(subject, 'latest');
    if (config?.['compatibilityPolicy'] !== undefined || found.schemaType !== 'JSON') return undefined;
    const latest = await loadSchema(this.#registry, found);
    const reads = (reader: LoadedSchema, writer: LoadedSchema): boolean =>
      formatOf('JSON').compare(reader.parsed, writer.parsed, { lenient: true }).length === 0;
    if (!spellings.some((own) => reads(own, latest) && reads(latest, own))) return undefined;
    this.#log.warn(
      `subject ${subject}: the registry rejects changes to optional properties, so records are written with version ${found.version}, ` +
        'which allows them. To register the change, set compatibilityPolicy to LENIENT for the subject.',
    );
    return this.#newEncoder(subject, latest, { id: found.id, guid: found.guid });
  }

  #newEncoder(subject: string, schema: LoadedSchema, { id, guid, ruleSet }: Partial<SchemaVersion>): PartEncoder {
    const { message, framing, skipRules, standard, checkFormats } = this.#settings;
    const json = schema.parsed instanceof JsonSchema ? schema.parsed : undefined;
    this.#rejectUncheckedPatterns(schema);
    this.#warn(subject, json?.warnings(checkFormats) ?? schema.warnings());
    const codec = json?.codec({ checkFormats, trySchema: standard && trying(standard) });
    return new PartEncoder(this.#part, schema, { message, framing, id, guid, codec, ruleSet, skipRules, standard });
  }

  /** A validation library enforces the patterns of its own schema, but not those that only a registered version has. */
  #rejectUncheckedPatterns(schema: LoadedSchema): void {
    const patternsOf = ({ parsed }: LoadedSchema) => (parsed instanceof JsonSchema ? parsed.uncheckedPatterns() : []);
    let unchecked = patternsOf(schema);
    const { standard } = this.#settings;
    if (unchecked.length > 0 && standard !== undefined) {
      const text = textOf(unadjustedJsonSchemaOf(standard) ?? this.#settings.schema!);
      const own = [this.#own!, new LoadedSchema('JSON', { text })].flatMap(patternsOf);
      const enforced = new Set(own.map(({ source }) => source));
      unchecked = unchecked.filter(({ source }) => !enforced.has(source));
    }
    const [first] = unchecked;
    if (first === undefined) return;
    throw invalidSchema(
      `${clipText(first.path)}: the pattern ${clipText(first.source)} cannot be enforced`,
      `${PATTERN_REMEDY} Or pass a zod or Valibot schema with this pattern as the schema option.`,
    );
  }

  /** The registry and the encoder can find the same problem. */
  #warn(subject: string, lines: readonly string[]): void {
    for (const line of lines) {
      const warning = `subject ${subject}: ${line}`;
      if (!this.#warnings.get(warning)) this.#log.warn(warning);
      this.#warnings.set(warning, true);
    }
  }

  /**
   * Not every registry returns the version and GUID of a registration. With `isWhole`, they are looked up if missing.
   */
  async #register(subject: string, definition: Definition, isWhole: boolean): Promise<Partial<SchemaVersion>> {
    const { type, register = true, normalize, standard } = this.#settings;
    const references: SchemaReference[] = [];
    for (const each of definition.references ?? []) {
      if (!('schema' in each)) references.push(each);
      else {
        const reference = { name: each.name, subject: each.subject ?? each.name, version: 0 };
        const { version } = await this.#register(inContextOf(subject, reference).subject, each, true);
        references.push({ ...reference, version: version! });
      }
    }
    const text: SchemaText = { schemaType: type, schema: textOf(definition.schema), references };
    if (register) {
      const done = await this.#registry.register(subject, text, { normalize, lenient: standard && true });
      // For JSON Schema, the encoder computes the warnings itself, whichever registry is used.
      if (type !== 'JSON') this.#warn(subject, done.warnings ?? []);
      if (!isWhole || (done.version !== undefined && done.guid !== undefined)) return done;
    }
    return this.#registry.find(subject, text, { normalize });
  }

  #subjectOf(topic: string): string {
    const { subject = 'topic', message } = this.#settings;
    if (subject === 'topic') return `${topic}-${this.#part}`;
    if (typeof subject === 'function') return calledForSubject(subject, { topic, part: this.#part });
    const name = this.#own?.codec(message).name;
    if (name === undefined)
      throw invalidSchema(`The subject name strategy "${subject}" requires a schema with a name or a title`);
    return subject === 'record' ? name : `${topic}-${name}`;
  }

  /**
   * Returns a promise only if the registry must be queried. It rejects if the registry is unavailable or denies access.
   */
  decoderFor(schemaId: SchemaId, topic: string): FrameDecoder | Promise<FrameDecoder> {
    // With record name strategies, a topic holds schemas from many subjects, so only the context is taken from the
    // subject.
    const context = typeof this.#settings.subject === 'function' ? contextPrefix(this.#subjectOf(topic)) : '';
    const cached = this.#cache.get(schemaId, `${context}${topic}-${this.#part}`);
    return cached instanceof Promise
      ? cached.then((each) => this.#decoderOf(each, schemaId))
      : this.#decoderOf(cached, schemaId);
  }

  #decoderOf({ schema, error }: CachedSchema, { id, guid }: SchemaId): FrameDecoder {
    if (schema === undefined) {
      return () => {
        throw new SluiceError(error.code, `schema ${id ?? guid}: ${error.message}`, { cause: error });
      };
    }
    const decoder = this.#decoders.get(schema) ?? this.#newDecoder(schema);
    this.#decoders.set(schema, decoder);
    return decoder;
  }

  #newDecoder(writer: LoadedSchema): FrameDecoder {
    const { type, check, standard } = this.#settings;
    let checkRules: RuleCheck | undefined;
    const codecs = new WeakMap<SchemaCodec, SchemaCodec>();
    let last: { readonly messageIndexes: readonly number[] | undefined; readonly codec: SchemaCodec } | undefined;
    return (frame) => {
      if (writer.parsed.type !== type) throw new Error(`its schema has the type ${writer.parsed.type}, not ${type}`);
      const { start, messageIndexes } = findPayload(frame, type);
      if (last === undefined || last.messageIndexes !== messageIndexes) {
        checkRules ??= compileRules(writer.ruleSet, 'READ', this.#settings);
        const written = writer.codec(messageIndexes);
        if (!codecs.has(written)) codecs.set(written, this.#readingCodec(writer, written));
        last = { messageIndexes, codec: codecs.get(written)! };
      }
      const { codec } = last;
      checkRules?.(writer.codec(messageIndexes), frame.data.subarray(start));
      const decoded = codec.decodeFrom ? codec.decodeFrom(frame.data, start) : codec.decode(frame.data.subarray(start));
      const content = standard === undefined ? decoded : parseWith(standard, decoded);
      return check === undefined ? content : check(content);
    };
  }

  /** Records of a type that the application's schema does not define are decoded with their writer schema. */
  #readingCodec(writer: LoadedSchema, written: SchemaCodec): SchemaCodec {
    const own = this.#own;
    const { standard } = this.#settings;
    if (writer.parsed instanceof JsonSchema)
      return writer.parsed.codec({ ...this.#settings, trySchema: standard && trying(standard) });
    if (own === undefined) return written;
    if (own.parsed.type === 'AVRO') {
      const { subject } = this.#settings;
      const isOther = (subject === 'record' || subject === 'topic-record') && own.parsed.name !== written.name;
      return isOther ? written : writer.parsed.codec({ reader: own.parsed });
    }
    const isGenerated = this.#decodeGenerated !== undefined && own.codec(this.#settings.message).name === written.name;
    const decodeWith = isGenerated ? this.#decodeGenerated : undefined;
    return (writer.parsed as ProtobufSchema).codec({ message: written.messageIndexes, reader: own.parsed, decodeWith });
  }
}

/**
 * A GUID is the MD5 of the text and any rules, so a GUID that matches the text alone proves that there are no rules.
 */
function isGuidOfText(guid: string | undefined, { parsed }: LoadedSchema): boolean {
  // In FIPS mode, Node has no MD5.
  return !getFips() && guid === formatGuid(createHash('md5').update(parsed.canonicalText()).digest());
}

function calledForSubject(subjectOf: (place: ContentPlace) => string, place: ContentPlace): string {
  let subject: unknown;
  try {
    subject = subjectOf(place);
  } catch (error) {
    throw invalidOption(`the subject function failed for topic ${place.topic}: ${messageOf(error)}`);
  }
  if (typeof subject === 'string' && subject !== '') return subject;
  throw invalidOption(`the subject function did not return a name for topic ${place.topic}`);
}

function textOf(schema: string | object): string {
  // Some Windows editors start files with a byte order mark, which `readFileSync` preserves.
  return typeof schema === 'string' ? schema.replace(/^\ufeff/, '') : stringifyExactJson(schema);
}

/** Returns each reference once, in dependency order. */
async function referenceTexts(
  registry: RegistryClient,
  { references = [] }: Partial<Definition>,
): Promise<ResolvedReference[]> {
  const texts: ResolvedReference[] = [];
  for (const each of references) {
    if ('schema' in each)
      texts.push(...(await referenceTexts(registry, each)), { name: each.name, text: textOf(each.schema) });
    else
      texts.push(
        ...(await resolveReferences(registry, { schemaType: 'AVRO', schema: '', references: [each] })).references!,
      );
  }
  return texts.filter(({ name }, at) => texts.findIndex((other) => other.name === name) === at);
}
