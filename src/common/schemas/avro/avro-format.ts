import { SluiceError } from '../../base/errors.ts';
import type { JsonValue } from '../exact-json.ts';
import { type CodecOptions, invalidSchema, type ParsedSchema, type SchemaCodec, type SchemaFormat } from '../format.ts';
import { DEFAULT_SCHEMA_LIMITS, MAX_VALUE_DEPTH } from '../limits.ts';
import { ValueError } from '../value-error.ts';
import { compareAvro } from './compare.ts';
import { Input } from './input.ts';
import { withoutConnectTypes } from './logical-types.ts';
import { Output } from './output.ts';
import { type AvroDocument, parseAvro } from './parse.ts';
import { printCanonical, printNormalized } from './print.ts';
import { ValueReaders } from './read-value.ts';
import type { Read, Write } from './record-code.ts';
import { ruleValueOf } from './rule-value.ts';
import { skipValue } from './skip-value.ts';
import { type AvroType, innerTypes, isNamed, type ValueStyle } from './types.ts';
import { avroTypeScript } from './typescript.ts';
import { avroWarnings } from './warnings.ts';
import { wireValueOf } from './write-scalar.ts';
import { ValueWriters } from './write-value.ts';

export const avroFormat: SchemaFormat<AvroSchema> = {
  type: 'AVRO',
  parse: (source, limits = DEFAULT_SCHEMA_LIMITS) => new AvroSchema(parseAvro(source, limits)),
  compare: (reader, writer, options) => compareAvro(reader.root, writer.root, options),
  warnings: (proposed, earlier) => avroWarnings(proposed.root, earlier?.root),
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

const NO_PREFIX = Buffer.alloc(0);

/**
 * Validates and converts in one pass. avsc is not used because it trusts the counts in a payload, silently replaces
 * invalid UTF-8 and rounds promoted numbers. With extra passes to compensate, it needs three to five times the CPU.
 */
class AvroCodec implements SchemaCodec {
  readonly name: string | undefined;
  readonly #writer: AvroType;
  readonly #reader: AvroType;
  /** Confluent's serializers write a value of the schema "bytes" raw, without a length prefix. */
  readonly #isPlainBytes: boolean;
  /** Created on first use, so a broker that only validates payloads generates no code. */
  readonly #readers: Partial<Record<ValueStyle, Read>> = {};
  readonly #writers: Partial<Record<ValueStyle, Write>> = {};
  #storedCodec: AvroCodec | undefined;

  constructor(writer: Pick<AvroSchema, 'name' | 'root'>, reader: AvroType) {
    this.name = writer.name;
    this.#writer = writer.root;
    this.#reader = reader;
    this.#isPlainBytes = writer.root.kind === 'bytes';
  }

  decode(payload: Buffer): unknown {
    return this.#decode(payload, 0, 'program');
  }

  decodeFrom(bytes: Buffer, start: number): unknown {
    return this.#decode(bytes, start, 'program');
  }

  decodeJson(payload: Buffer): JsonValue {
    return this.#decode(payload, 0, 'json') as JsonValue;
  }

  decodeStoredJson(payload: Buffer): JsonValue {
    return this.#stored.decodeJson(payload);
  }

  get #stored(): AvroCodec {
    if (this.#storedCodec === undefined) {
      const root = withoutConnectTypes(checkedNesting(this.#writer));
      this.#storedCodec = new AvroCodec({ name: this.name, root }, root);
    }
    return this.#storedCodec;
  }

  decodeForRules(payload: Buffer): unknown {
    return ruleValueOf(this.#stored.#reader, this.decodeStoredJson(payload));
  }

  encode(value: unknown): Buffer {
    return this.#encode(NO_PREFIX, value, 'program');
  }

  encodeAfter(prefix: Buffer, value: unknown): Buffer {
    return this.#encode(prefix, value, 'program');
  }

  encodeJson(value: JsonValue): Buffer {
    return this.#encode(NO_PREFIX, value, 'json');
  }

  check(payload: Buffer): string | undefined {
    if (this.#isPlainBytes) return undefined;
    try {
      const input = new Input(payload, 0);
      skipValue(input, 0, this.#writer);
      input.checkEnd();
      return undefined;
    } catch (error) {
      return this.#describe(error);
    }
  }

  #decode(bytes: Buffer, start: number, style: ValueStyle): unknown {
    this.#readers[style] ??= new ValueReaders(style).of(this.#reader, checkedNesting(this.#writer));
    const input = this.#isPlainBytes ? new Input(withLength(bytes.subarray(start)), 0) : new Input(bytes, start);
    try {
      const value = this.#readers[style](input, 0);
      input.checkEnd();
      return value;
    } catch (error) {
      throw new SluiceError('DESERIALIZATION_FAILED', this.#describe(error));
    }
  }

  #encode(prefix: Buffer, value: unknown, style: ValueStyle): Buffer {
    try {
      if (this.#isPlainBytes) return Buffer.concat([prefix, wireValueOf(this.#writer, value, style) as Uint8Array]);
      this.#writers[style] ??= new ValueWriters(style).of(checkedNesting(this.#writer));
      const output = Output.open();
      output.fixed(prefix);
      this.#writers[style](output, value, 0);
      return output.finish();
    } catch (error) {
      throw new SluiceError('SERIALIZATION_FAILED', this.#describe(error));
    }
  }

  #describe(error: unknown): string {
    if (!(error instanceof ValueError)) throw error;
    return error.describe(isNamed(this.#writer) ? this.#writer.name : 'value');
  }
}

/** The parser limits the nesting of the schema text, but references to named types can nest more deeply. */
function checkedNesting(type: AvroType, seen = new Set<AvroType>(), depth = 0): AvroType {
  if (depth > MAX_VALUE_DEPTH) throw invalidSchema(`Types are nested more than ${MAX_VALUE_DEPTH} levels deep`);
  seen.add(type);
  for (const inner of innerTypes(type)) if (!seen.has(inner)) checkedNesting(inner, seen, depth + 1);
  return type;
}

function withLength(bytes: Buffer): Buffer {
  const output = Output.open();
  output.bytes(bytes);
  return output.finish();
}
