/**
 * The worker process that decodes, filters and encodes records and diffs schemas for the console. See
 * schema-processes.ts.
 */

import { loadSchema, loadSchemaFiles } from '../../../../client/schemas/load-schema.ts';
import { type DecodedPart, RecordDecoder } from '../../../../client/schemas/record-decoder.ts';
import { PartEncoder } from '../../../../client/schemas/record-encoder.ts';
import { diffSchemas } from '../../../../client/schemas/schema-diff.ts';
import { BoundedMap } from '../../../../common/base/collections/bounded-map.ts';
import { SluiceError } from '../../../../common/base/errors.ts';
import { stringifyExactJson } from '../../../../common/schemas/exact-json.ts';
import { serveJobs } from '../../../../server/system/workers/serve-jobs.ts';
import { compileFieldFilter, type FieldFilter } from '../../../inspect/field-filter/field-filter.ts';
import { rejectUncheckedPatterns } from '../../../inspect/record-text/unchecked-patterns.ts';
import { compileTextFilter } from '../../../inspect/search/text-filter.ts';
import type { SchemaExample } from '../api-types.ts';
import { AnySchemas, type MessageLookup } from './any-schemas.ts';
import { type ChosenPart, decodeAs } from './chosen-decoders.ts';
import { exampleValue } from './example-value.ts';
import { unpackRecords } from './packed-records.ts';
import type { DecodedParts, DecodeJob, DecodeResult, Job, Lookup, Part, SchemaJob } from './worker-messages.ts';

/** User-selected decoders produce no schema information. */
type Content = DecodedPart | (ChosenPart & Partial<Record<'id' | 'guid' | 'name' | 'registryError', undefined>>);

const MAX_DECODERS = 16;
const MAX_FILTERS = 16;
/** A few bytes can expand into a lot of JSON, which both processes would have to hold in memory. */
const MAX_RESULT_CHARS = 2 * 1024 * 1024;

const decoders = new BoundedMap<string, { decoder: RecordDecoder; anySchemas: AnySchemas }>(MAX_DECODERS);
const filters = new BoundedMap<string, FieldFilter>(MAX_FILTERS);
/** The current job's lookup function. It is global because a cached decoder outlives the job that created it. */
let ask: <Result>(lookup: Lookup) => Promise<Result>;

serveJobs((job: Job, running) => {
  ask = running.ask;
  return run(job);
});

const lookup: MessageLookup = {
  schemasWithMessage: (...parameters) => ask({ method: 'schemasWithMessage', parameters }),
  schemaById: (...parameters) => ask({ method: 'schemaById', parameters }),
  schemaByGuid: (...parameters) => ask({ method: 'schemaByGuid', parameters }),
  version: (...parameters) => ask({ method: 'version', parameters }),
};

async function run({ name, input }: Job): Promise<unknown> {
  switch (name) {
    case 'decode':
      return decode(input);
    case 'encode':
      return encode(input);
    case 'example':
      return example(input);
    case 'compare':
      return diffSchemas(input.from, input.to);
  }
}

function cached<Value>(cache: BoundedMap<string, Value>, key: string, create: () => Value): Value {
  const value = cache.get(key) ?? create();
  cache.set(key, value);
  return value;
}

async function decode(job: DecodeJob): Promise<DecodeResult[]> {
  const { scope, topic, hasRegistry, files, filter: expression, texts, chosen, maxChars, needsRegistry } = job;
  const filter =
    expression === undefined ? undefined : cached(filters, expression, () => compileFieldFilter(expression));
  const { decoder, anySchemas } = cached(decoders, `${scope} ${hasRegistry} ${topic}`, () => {
    const registry = hasRegistry ? lookup : undefined;
    const anySchemas = new AnySchemas(registry, [...(files.key?.files ?? []), ...(files.value?.files ?? [])]);
    const codecOf = anySchemas.codec.bind(anySchemas);
    return { anySchemas, decoder: new RecordDecoder({ lookup: registry, codecOf, ...files }) };
  });
  const isNeeded = (part: Part): boolean =>
    Boolean(needsRegistry || filter?.uses(part) || texts?.[part] || texts?.text);
  const unlessNeeded = (error: unknown): false => {
    if (isNeeded('key') || isNeeded('value')) throw error;
    return false;
  };
  const jsonOf = (part: Part, content: Content | undefined): { readonly json: string } | undefined => {
    // Without the schema, a search would silently miss records.
    if (content?.kind === 'failed' && content.registryError && isNeeded(part)) throw content.registryError;
    return content?.kind === 'decoded' ? content : undefined;
  };
  const hasTexts = compileTextFilter(texts ?? {});
  const results: DecodeResult[] = [];
  let chars = 0;
  for (const record of unpackRecords(job.records)) {
    const stored = {
      topic,
      key: chosen?.key ? null : record.key,
      value: chosen?.value ? null : record.value,
      headers: record.headers,
    };
    // Awaiting only promises keeps this loop fast.
    const pending = decoder.decode(stored);
    let bySchema = pending instanceof Promise ? await pending : pending;
    while (anySchemas.hasMissing && (await anySchemas.loadMissing().catch(unlessNeeded)))
      bySchema = await decoder.decode(stored);
    const decoded: Record<Part, Content | undefined> = {
      key: chosen?.key && record.key ? decodeAs(chosen.key, record.key) : bySchema.key,
      value: chosen?.value && record.value ? decodeAs(chosen.value, record.value) : bySchema.value,
    };
    const key = jsonOf('key', decoded.key);
    const value = jsonOf('value', decoded.value);
    const hasText = hasTexts(record, { key: key?.json, value: value?.json });
    // A value that cannot be decoded seems to lack every field.
    let failure =
      hasText && filter?.uses('value') && decoded.value?.kind === 'failed'
        ? `its value cannot be decoded: ${decoded.value.reason}`
        : null;
    const filtered = { ...record, key: key ?? record.key, value: value ?? record.value };
    const isMatch = hasText && (filter?.matches(filtered, (reason) => (failure ??= reason)) ?? true);
    results.push(isMatch ? { key: shown(decoded.key, maxChars), value: shown(decoded.value, maxChars) } : failure);
    if (isMatch) chars += Math.min(maxChars, key?.json.length ?? 0) + Math.min(maxChars, value?.json.length ?? 0);
    // The console resubmits the remaining records in another job.
    if (chars > MAX_RESULT_CHARS) break;
  }
  return results;
}

function shown(part: Content | undefined, maxChars: number): DecodedParts[Part] {
  if (part === undefined) return undefined;
  const origin = { id: part.id ?? null, guid: part.guid, subject: null, version: null };
  if (part.kind === 'failed') {
    const isRegistryAway = part.registryError !== undefined;
    return {
      ...origin,
      isRegistryAway,
      json: null,
      isTruncated: false,
      reason: part.reason,
      type: null,
      message: null,
    };
  }
  const { json, type, name = null } = part;
  const message = type === 'PROTOBUF' ? name : null;
  return { ...origin, json: json.slice(0, maxChars), isTruncated: json.length > maxChars, reason: null, type, message };
}

async function openEncoder({ part, choice: { subject, version, message }, file }: SchemaJob) {
  if (subject !== undefined) {
    const found = await lookup.version(subject, version ?? 'latest', { deleted: version !== undefined });
    const encoder = new PartEncoder(part, await loadSchema(lookup, found), { message, id: found.id });
    return { encoder, version: found.version };
  }
  if (file === undefined) throw new SluiceError('INVALID_ARGUMENT', 'a schema subject is required');
  const encoder = new PartEncoder(part, loadSchemaFiles(file.files), { message: message ?? file.message });
  return { encoder, version: null };
}

async function encode(job: SchemaJob & { readonly json: string }): Promise<Buffer> {
  const { encoder } = await openEncoder(job);
  rejectUncheckedPatterns(encoder.schema);
  const anySchemas = new AnySchemas(lookup, job.file?.files ?? []);
  const codec = anySchemas.codec(encoder.schema, encoder.codec.messageIndexes);
  for (;;) {
    try {
      return encoder.encodeText(job.json, codec);
    } catch (error) {
      if (!(await anySchemas.loadMissing())) throw error;
    }
  }
}

async function example(job: SchemaJob): Promise<SchemaExample> {
  const { encoder, version } = await openEncoder(job);
  const { schema, codec } = encoder;
  const { messageNames = [] } = schema.parsed;
  return { version, messages: messageNames, json: stringifyExactJson(exampleValue(schema.parsed, codec)) };
}
