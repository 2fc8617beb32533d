import { SluiceError } from '../../base/errors.ts';
import type { JsonValue } from '../exact-json.ts';
import { type CodecOptions, invalidSchema, type ParsedSchema, type SchemaCodec, type SchemaFormat } from '../format.ts';
import { DEFAULT_SCHEMA_LIMITS } from '../limits.ts';
import { ValueError } from '../value-error.ts';
import { checkPayload } from './check-payload.ts';
import { compareAvro } from './compare.ts';
import { type AvroDocument, parseAvro } from './parse.ts';
import { printCanonical, printNormalized } from './print.ts';
import { ValueReader } from './read-value.ts';
import { type AvroType, isNamed } from './types.ts';
import { avroTypeScript } from './typescript.ts';
import { type WireCodec, wireCodec } from './wire.ts';
import { ValueWriter } from './write-value.ts';

export const avroFormat: SchemaFormat<AvroSchema> = {
  type: 'AVRO',
  parse: (source, limits = DEFAULT_SCHEMA_LIMITS) => new AvroSchema(parseAvro(source, limits)),
  compare: (reader, writer, options) => compareAvro(reader.root, writer.root, options),
};

export class AvroSchema implements ParsedSchema {
  readonly type = 'AVRO';
  readonly name: string | undefined;
  readonly root: AvroType;
  readonly #referencedNames: readonly string[];

  constructor({ root, referencedNames }: AvroDocument) {
    this.root = root;
    this.name = isNamed(root) ? root.fullName : undefined;
    this.#referencedNames = referencedNames;
  }

  canonicalText(): string {
    return printCanonical(this.root, this.#referencedNames);
  }

  normalizedText(): string {
    return printNormalized(this.root, this.#referencedNames);
  }

  codec({ reader = this }: CodecOptions = {}): SchemaCodec {
    if (!(reader instanceof AvroSchema)) throw invalidSchema(`A ${reader.type} schema cannot read Avro`);
    return new AvroCodec(this, reader.root);
  }

  typeScript({ rootName }: { readonly rootName?: string } = {}): string {
    return avroTypeScript(this.root, rootName);
  }
}

/** Confluent's serializers write a value of the schema "bytes" as it is, without a length. */
const PLAIN_BYTES: WireCodec = { fromBuffer: (payload) => payload, toBuffer: (value) => value as Buffer };

class AvroCodec implements SchemaCodec {
  readonly name: string | undefined;
  readonly #writer: AvroType;
  readonly #reader: AvroType;
  readonly #readers = { program: new ValueReader('program'), json: new ValueReader('json') };
  readonly #writers = { program: new ValueWriter('program'), json: new ValueWriter('json') };
  /** A broker that only checks payloads never loads avsc. */
  #wire: WireCodec | undefined;

  constructor(writer: AvroSchema, reader: AvroType) {
    this.name = writer.name;
    this.#writer = writer.root;
    this.#reader = reader;
    if (writer.root.kind === 'bytes') this.#wire = PLAIN_BYTES;
  }

  decode(payload: Buffer): unknown {
    return this.#decode(payload, this.#readers.program);
  }

  decodeJson(payload: Buffer): JsonValue {
    return this.#decode(payload, this.#readers.json) as JsonValue;
  }

  encode(value: unknown): Buffer {
    return this.#encode(value, this.#writers.program);
  }

  encodeJson(value: JsonValue): Buffer {
    return this.#encode(value, this.#writers.json);
  }

  check(payload: Buffer): string | undefined {
    try {
      if (this.#wire !== PLAIN_BYTES) checkPayload(this.#writer, payload);
      return undefined;
    } catch (error) {
      return this.#describe(error);
    }
  }

  #decode(payload: Buffer, reader: ValueReader): unknown {
    const problem = this.check(payload);
    if (problem !== undefined) throw new SluiceError('DESERIALIZATION_FAILED', problem);
    this.#wire ??= wireCodec(this.#writer);
    try {
      return reader.read(this.#reader, this.#writer, this.#wire.fromBuffer(payload));
    } catch (error) {
      throw new SluiceError('DESERIALIZATION_FAILED', this.#describe(error));
    }
  }

  #encode(value: unknown, writer: ValueWriter): Buffer {
    this.#wire ??= wireCodec(this.#writer);
    try {
      return this.#wire.toBuffer(writer.write(this.#writer, value));
    } catch (error) {
      throw new SluiceError('SERIALIZATION_FAILED', this.#describe(error));
    }
  }

  #describe(error: unknown): string {
    if (!(error instanceof ValueError)) throw error;
    return error.describe(isNamed(this.#writer) ? this.#writer.name : 'value');
  }
}
