/** Protobuf as a `SchemaFormat`. A schema is the text of a .proto file, or its FileDescriptorProto in base64. */

import { SluiceError } from '../../base/errors.ts';
import { clipText } from '../../base/text/clip-text.ts';
import type { JsonValue } from '../exact-json.ts';
import {
  type CodecOptions,
  checkSourceSize,
  invalidSchema,
  type ParsedSchema,
  type SchemaCodec,
  type SchemaFormat,
} from '../format.ts';
import { DEFAULT_SCHEMA_LIMITS, type SchemaLimits } from '../limits.ts';
import { ValueError } from '../value-error.ts';
import { compareFiles } from './compare.ts';
import { readDescriptor, writeDescriptor } from './descriptor.ts';
import { Linker } from './linker.ts';
import { allMessages, type Message, type ProtoFile, qualify } from './model.ts';
import { parseProtoText } from './parser.ts';
import { printProtoFile } from './printer.ts';
import { ValueReader } from './read-value.ts';
import type { Symbols } from './symbols.ts';
import { protobufTypeScript } from './typescript.ts';
import type { ValueStyle } from './well-known-values.ts';
import { readMessage, writeMessage } from './wire.ts';
import { ValueWriter } from './write-value.ts';

export const protobufFormat: SchemaFormat<ProtobufSchema> = {
  type: 'PROTOBUF',

  parse(source, limits = DEFAULT_SCHEMA_LIMITS) {
    checkSourceSize(source, limits);
    if (source.text.trim() === '') throw invalidSchema('The schema is empty');
    const read = (text: string) =>
      isBase64(text)
        ? readDescriptor(Buffer.from(text, 'base64'), limits.maxDepth)
        : parseProtoText(text, limits.maxDepth);
    const references = new Map(source.references?.map(({ name, text }) => [name, text]));
    const link = (text: string) => {
      const linker = new Linker((path) => (references.has(path) ? read(references.get(path)!) : undefined));
      return new ProtobufSchema(linker.link(read(text)), linker.symbols, limits);
    };
    const schema = link(source.text);
    // A registry stores the text, so a descriptor is valid only if its text is, and means what its text means.
    return isBase64(source.text) ? link(schema.canonicalText()) : schema;
  },

  compare: (reader, writer, options) => compareFiles(reader.file, writer.file, options?.proposed ?? 'reader'),
};

/** A text that declares anything has a space, a brace or a semicolon. */
function isBase64(text: string): boolean {
  return /^[A-Za-z0-9+][A-Za-z0-9+/\r\n]*={0,2}$/.test(text.trim());
}

export class ProtobufSchema implements ParsedSchema {
  readonly type = 'PROTOBUF';
  readonly name: string | undefined;
  readonly file: ProtoFile;
  readonly #symbols: Symbols;
  readonly #maxBytes: number;

  constructor(file: ProtoFile, symbols: Symbols, limits: SchemaLimits) {
    this.name = file.messages[0]?.fullName;
    this.file = file;
    this.#symbols = symbols;
    this.#maxBytes = limits.maxSchemaBytes;
  }

  get messageNames(): string[] {
    return allMessages(this.file).flatMap((message) => (message.isMapEntry ? [] : [message.fullName]));
  }

  canonicalText(): string {
    return printProtoFile(this.file, { normalize: false, maxBytes: this.#maxBytes });
  }

  normalizedText(): string {
    return printProtoFile(this.file, { normalize: true, maxBytes: this.#maxBytes });
  }

  serializedText(): string {
    return writeDescriptor(this.file).toString('base64');
  }

  codec({ message = [0] }: CodecOptions = {}): SchemaCodec {
    const type = typeof message === 'string' ? this.#messageNamed(message) : this.#messageAt(message);
    return new ProtobufCodec(type, indexesOf(type, this.file)!, this.#symbols);
  }

  typeScript(options?: { readonly rootName?: string }): string {
    return protobufTypeScript(this.file, this.#symbols.extensions, options?.rootName);
  }

  #messageNamed(name: string): Message {
    for (const fullName of [name.replace(/^\./, ''), qualify(this.file.package, name)]) {
      const found = this.#symbols.get(fullName);
      if (found?.kind === 'message' && found.file === this.file && !found.isMapEntry) return found;
    }
    throw invalidSchema(`The schema has no message ${clipText(name)}`, this.#choices());
  }

  #messageAt(indexes: readonly number[]): Message {
    // Serializers that work from a descriptor count the entries of maps, and some that work from a text do not.
    for (const countsEntries of [true, false]) {
      let message: Message | undefined;
      let candidates = this.file.messages;
      for (const index of indexes.length === 0 ? [0] : indexes) {
        message = (countsEntries ? candidates : candidates.filter((each) => !each.isMapEntry))[index];
        candidates = message?.messages ?? [];
      }
      if (message !== undefined && !message.isMapEntry) return message;
    }
    const problem = `The schema has no message with the indexes [${clipText(indexes.join(', '))}]`;
    throw new SluiceError('DESERIALIZATION_FAILED', this.name === undefined ? 'The schema has no message' : problem);
  }

  #choices(): string | undefined {
    return this.name && `Use one of ${clipText(this.messageNames.join(', '))}.`;
  }
}

function indexesOf(type: Message, parent: ProtoFile | Message): number[] | undefined {
  for (const [index, message] of parent.messages.entries()) {
    const inner = message === type ? [] : indexesOf(type, message);
    if (inner !== undefined) return [index, ...inner];
  }
  return undefined;
}

class ProtobufCodec implements SchemaCodec {
  readonly name: string;
  readonly messageIndexes: readonly number[];
  readonly #type: Message;
  readonly #symbols: Symbols;

  constructor(type: Message, messageIndexes: readonly number[], symbols: Symbols) {
    this.name = type.fullName;
    this.messageIndexes = messageIndexes;
    this.#type = type;
    this.#symbols = symbols;
  }

  decode(payload: Buffer): unknown {
    return this.#decode(payload, 'program');
  }

  decodeJson(payload: Buffer): JsonValue {
    return this.#decode(payload, 'json') as JsonValue;
  }

  encode(value: unknown): Buffer {
    return this.#encode(value, 'program');
  }

  encodeJson(value: JsonValue): Buffer {
    return this.#encode(value, 'json');
  }

  check(payload: Buffer): string | undefined {
    try {
      readMessage(this.#type, payload, { extensions: this.#symbols.extensions, checkOnly: true });
      return undefined;
    } catch (error) {
      return this.#describe(error);
    }
  }

  #decode(payload: Buffer, style: ValueStyle): unknown {
    try {
      const values = readMessage(this.#type, payload, { extensions: this.#symbols.extensions });
      return new ValueReader(style, this.#symbols, payload.length).message(this.#type, values, 0);
    } catch (error) {
      throw new SluiceError('DESERIALIZATION_FAILED', this.#describe(error));
    }
  }

  #encode(value: unknown, style: ValueStyle): Buffer {
    try {
      return writeMessage(new ValueWriter(style, this.#symbols).message(this.#type, value, 0));
    } catch (error) {
      throw new SluiceError('SERIALIZATION_FAILED', this.#describe(error));
    }
  }

  #describe(error: unknown): string {
    if (!(error instanceof ValueError)) throw error;
    return error.describe(this.#type.name);
  }
}
