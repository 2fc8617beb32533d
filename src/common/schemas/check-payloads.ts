/** Validates payloads against a schema. Input and output are plain data, so the job can run in a child process. */

import { getHeapStatistics } from 'node:v8';
import { BoundedMap } from '../base/collections/bounded-map.ts';
import type { ParsedSchema, SchemaCodec, SchemaSource } from './format.ts';
import { formatOf } from './formats.ts';

export interface PayloadJob {
  /** Cache key. Jobs with the same source have the same key, so the source is parsed once. */
  readonly key: number;
  readonly type: string;
  readonly source: SchemaSource;
  /** Protobuf: the indexes of the message. */
  readonly message: readonly number[] | undefined;
  /** The concatenated payloads. */
  readonly bytes: Uint8Array;
  readonly lengths: readonly number[];
}

export interface PayloadVerdicts {
  /** The name of the record or message. */
  readonly name: string | undefined;
  /** For each payload, why it is invalid, or undefined if it is valid. */
  readonly reasons: readonly (string | undefined)[];
}

interface Entry {
  readonly parsed: ParsedSchema;
  readonly codecs: BoundedMap<string, SchemaCodec>;
  readonly textLength: number;
}

const MAX_SCHEMAS = 500;
/** Parsed schemas are many times larger than their text, and must not fill the heap of a small worker. */
const MAX_TEXT_LENGTH = Math.min(4 * 1024 * 1024, getHeapStatistics().heap_size_limit / 64);
const MAX_CODECS_PER_SCHEMA = 256;

/** An LRU cache of parsed schemas. */
const entries = new BoundedMap<number, Entry>(MAX_SCHEMAS, {
  maxWeight: MAX_TEXT_LENGTH,
  weightOf: ({ textLength }) => textLength,
});

/** Throws INVALID_SCHEMA if the schema or the indexes are invalid. */
export function checkPayloads(job: PayloadJob): PayloadVerdicts {
  const { message, bytes, lengths } = job;
  const { parsed, codecs } = entryOf(job);
  const key = message?.join() ?? '';
  const codec = codecs.getOrInsertComputed(key, () => parsed.codec(message === undefined ? {} : { message }));
  let end = bytes.byteOffset;
  const reasons = lengths.map((length) => {
    end += length;
    return codec.check(Buffer.from(bytes.buffer, end - length, length));
  });
  return { name: message === undefined ? parsed.name : codec.name, reasons };
}

export function textLengthOf({ text, references = [] }: SchemaSource): number {
  return references.reduce((sum, reference) => sum + reference.text.length, text.length);
}

function entryOf({ key, type, source }: PayloadJob): Entry {
  const entry: Entry = entries.get(key) ?? {
    parsed: formatOf(type).parse(source),
    codecs: new BoundedMap(MAX_CODECS_PER_SCHEMA),
    textLength: textLengthOf(source),
  };
  entries.set(key, entry);
  return entry;
}
