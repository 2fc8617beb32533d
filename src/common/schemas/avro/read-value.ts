/** Builds the functions that decode values, for programs or as JSON, in the shape of the reader schema. */

import { setProperty } from '../exact-json.ts';
import { shortestFloat } from '../shortest-float.ts';
import { ValueError } from '../value-error.ts';
import { matchingFields } from './compare.ts';
import { branchesFor, conversionOf, describeMeaning, isReadable } from './conversions.ts';
import { defaultOf, hasTextDefault, MAX_DEFAULT_VALUES } from './defaults.ts';
import { Input } from './input.ts';
import { logicalTypeOf } from './logical-types.ts';
import { fieldsReader, type Read, type ReadStep } from './record-code.ts';
import { skipValue } from './skip-value.ts';
import {
  type AvroType,
  branchName,
  type EnumType,
  type Field,
  type PrimitiveKind,
  type RecordType,
  type UnionType,
  type ValueStyle,
} from './types.ts';
import { layoutOf } from './unions.ts';

const PRIMITIVE_READERS: Readonly<Record<PrimitiveKind, Read>> = {
  null: () => null,
  boolean: (input) => input.boolean(),
  int: (input) => input.int(),
  long: (input) => input.long(),
  float: (input) => input.float(),
  double: (input) => input.double(),
  bytes: (input) => input.view(input.int()),
  string: (input) => input.string(),
};

/**
 * The functions throw a ValueError if the payload is invalid or if the reader schema cannot represent a value exactly.
 * Readers for fields and branches are built lazily, because types can be recursive and two schemas can have a very
 * large number of type pairs.
 */
export class ValueReaders {
  readonly #style: ValueStyle;
  readonly #records = new Map<RecordType, Map<RecordType, Read>>();

  constructor(style: ValueStyle) {
    this.#style = style;
  }

  of(reader: AvroType, writer: AvroType): Read {
    if (writer.kind === 'union') return this.#fromUnion(reader, writer);
    if (reader.kind === 'union') return this.#intoUnion(reader, writer);
    if (!isReadable(reader, writer)) return mismatch(reader, writer);
    if (reader.kind === 'record' && writer.kind === 'record') {
      const known = this.#records.get(reader) ?? new Map<RecordType, Read>();
      if (!known.has(writer)) this.#records.set(reader, known.set(writer, this.#record(reader, writer)));
      return known.get(writer)!;
    }
    if (reader.kind === 'enum' && writer.kind === 'enum') return enumReader(reader, writer);
    if (reader.kind === 'array' && writer.kind === 'array') return arrayReader(this.of(reader.items, writer.items));
    if (reader.kind === 'map' && writer.kind === 'map') return mapReader(this.of(reader.values, writer.values));
    const read: Read =
      writer.kind === 'fixed' ? (input) => input.view(writer.size) : PRIMITIVE_READERS[writer.kind as PrimitiveKind];
    return followedBy(followedBy(read, conversionOf(reader, writer)), this.#presentation(reader));
  }

  #record(reader: RecordType, writer: RecordType): Read {
    let readFields: Read | undefined;
    const read: Read = (input, depth) => {
      input.enter(writer.fields.length, depth);
      readFields ??= fieldsReader([...reader.fieldsByName.keys()], this.#steps(reader, writer));
      return readFields(input, depth + 1);
    };
    return followedBy(read, this.#presentation(reader));
  }

  #steps(reader: RecordType, writer: RecordType): ReadStep[] {
    const targets = writer.fields.map((): Field[] => []);
    const added: Field[] = [];
    for (const field of reader.fields) {
      const [source] = matchingFields(field, writer);
      (source === undefined ? added : targets[source.position]!).push(field);
    }
    const written = writer.fields.flatMap(({ name, type, position }): ReadStep[] => {
      const fields = targets[position]!;
      if (fields.length === 0)
        return [{ name, read: (input, depth) => skipValue(input, depth, type), isDropped: true }];
      // With aliases, several reader fields can have the same source field.
      return fields.map((field) => {
        const read = this.of(field.type, type);
        return { name: field.name, read: field === fields.at(-1) ? read : keepingPosition(read) };
      });
    });
    return [...written, ...added.map((field) => ({ name: field.name, read: this.#default(field) }))];
  }

  #default(field: Field): Read {
    if (field.default === undefined)
      return failing("the record lacks this field, and the reader's schema has no default for it");
    if (hasTextDefault(field))
      return failing(
        'the record lacks this field, and its default is text. Write "\\u0000" for zero, or null without quotes',
      );
    const read = this.of(field.type, field.type);
    return () => read(new Input(defaultOf(field), 0, MAX_DEFAULT_VALUES), 0);
  }

  #fromUnion(reader: AvroType, { branches }: UnionType): Read {
    const readers = branches.map((): Read | undefined => undefined);
    return (input, depth) => {
      input.enter(1, depth);
      const index = input.index(branches.length, 'branch');
      readers[index] ??= this.of(reader, branches[index]!);
      return readers[index](input, depth + 1);
    };
  }

  #intoUnion(reader: UnionType, writer: AvroType): Read {
    const { wrapped, wrapsNonFinite } = layoutOf(reader, this.#style);
    const readers = branchesFor(reader, writer).map((branch) => {
      const read = this.of(branch, writer);
      const name = branchName(branch);
      if (wrapped.has(branch)) return followedBy(read, (value) => ({ [name]: value }));
      if (!wrapsNonFinite || (branch.kind !== 'float' && branch.kind !== 'double')) return read;
      return followedBy(read, (value) => (typeof value === 'string' ? { [name]: value } : value));
    });
    return readers.length === 0 ? mismatch(reader, writer) : readers.reduce(orElse);
  }

  /** Returns the conversion from the underlying type to this style, or undefined if none is needed. */
  #presentation(type: AvroType): ((wire: never) => unknown) | undefined {
    const style = this.#style;
    const { kind } = type;
    const logical = logicalTypeOf(type);
    if (logical !== undefined && (style === 'json' || logical.programType)) return (wire) => logical.read(wire, style);
    // Applications get a copy, because the bytes belong to a batch or to a default.
    if (kind === 'bytes' || kind === 'fixed')
      return (wire: Buffer) => (style === 'json' ? wire.toString('base64') : Buffer.from(wire));
    if (style === 'program') return undefined;
    if (kind === 'long') return (wire: bigint) => (Number.isSafeInteger(Number(wire)) ? Number(wire) : wire);
    if (kind !== 'float' && kind !== 'double') return undefined;
    return (wire: number) => (!Number.isFinite(wire) ? String(wire) : kind === 'float' ? shortestFloat(wire) : wire);
  }
}

function arrayReader(readItem: Read): Read {
  const add = (input: Input, depth: number, items: unknown[]) => items.push(readItem(input, depth));
  return (input, depth) => input.blocks([], depth, add);
}

function mapReader(readValue: Read): Read {
  const add = (input: Input, depth: number, map: Record<string, unknown>) =>
    setProperty(map, input.string(), readValue(input, depth));
  return (input, depth) => input.blocks({}, depth, add);
}

function enumReader(reader: EnumType, writer: EnumType): Read {
  return (input) => {
    const symbol = writer.symbols[input.index(writer.symbols.length, 'symbol')]!;
    const known = reader === writer || reader.ordinals.has(symbol) ? symbol : reader.default;
    if (known === undefined) throw new ValueError(`the reader's schema lacks the symbol ${symbol}`);
    return known;
  };
}

function followedBy(read: Read, convert: ((value: never) => unknown) | undefined): Read {
  return convert === undefined ? read : (input, depth) => convert(read(input, depth) as never);
}

function orElse(first: Read, second: Read): Read {
  return (input, depth) => {
    const start = input.position;
    try {
      return first(input, depth);
    } catch {
      input.position = start;
      return second(input, depth);
    }
  };
}

function keepingPosition(read: Read): Read {
  return (input, depth) => {
    const start = input.position;
    const value = read(input, depth);
    input.position = start;
    return value;
  };
}

function mismatch(reader: AvroType, writer: AvroType): Read {
  return failing(`the record has ${describeMeaning(writer)}, but the reader's schema has ${describeMeaning(reader)}`);
}

function failing(message: string): Read {
  return () => {
    throw new ValueError(message);
  };
}
