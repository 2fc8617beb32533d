/** Checks payloads against a schema. It takes and returns plain data, so that another process can do it. */

import { BoundedMap } from '../base/collections/bounded-map.ts';
import type { ParsedSchema, SchemaCodec, SchemaSource } from './format.ts';
import { formatOf } from './formats.ts';

export interface PayloadJob {
  /** The same for jobs with the same source, which is then parsed once. */
  readonly key: number;
  readonly type: string;
  readonly source: SchemaSource;
  /** Protobuf: the indexes of the message. */
  readonly message: readonly number[] | undefined;
  /** The payloads, one after another. */
  readonly bytes: Uint8Array;
  readonly lengths: readonly number[];
}

export interface PayloadVerdicts {
  /** Of the record or message. */
  readonly name: string | undefined;
  /** Why each payload is invalid, or undefined. */
  readonly reasons: readonly (string | undefined)[];
}

interface Entry {
  readonly parsed: ParsedSchema;
  readonly codecs: BoundedMap<string, SchemaCodec>;
  readonly textLength: number;
}

const MAX_SCHEMAS = 500;
const MAX_TEXT_LENGTH = 4 * 1024 * 1024;
const MAX_CODECS_PER_SCHEMA = 256;

/** The least recently used comes first. */
const entries = new BoundedMap<number, Entry>(MAX_SCHEMAS, {
  maxWeight: MAX_TEXT_LENGTH,
  weightOf: ({ textLength }) => textLength,
});

/** Throws INVALID_SCHEMA if the schema or the indexes are invalid. */
export function checkPayloads(job: PayloadJob): PayloadVerdicts {
  const { message, bytes, lengths } = job;
  const { parsed, codecs } = entryOf(job);
  const key = message?.join() ?? '';
  const codec = codecs.getOrCreate(key, () => parsed.codec(message === undefined ? {} : { message }));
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
