/**
 * Converts between bytes and `FieldValues` with the reader and writer of protobufjs. Its message types are not used,
 * because they are code that is generated from the names in a schema.
 */

import { isUtf8 } from 'node:buffer';
import type { Long, Reader, Writer } from 'protobufjs';
import { messageOf } from '../../base/errors.ts';
import { loadPackage } from '../../base/process/load-package.ts';
import { MAX_VALUE_DEPTH } from '../limits.ts';
import { ValueError } from '../value-error.ts';
import {
  type Extensions,
  type Field,
  type FieldValues,
  inOrderOfNumbers,
  isNumeric,
  type Message,
  SCALARS,
  type Scalar,
  WireType,
} from './model.ts';

let library: { Reader: typeof Reader; Writer: typeof Writer } | undefined;

function protobufjs(): NonNullable<typeof library> {
  library ??= loadPackage('protobufjs/minimal.js') as NonNullable<typeof library>;
  return library;
}

/** The reader of protobufjs throws plain errors for damaged bytes. */
function asValueError(error: unknown): ValueError {
  if (error instanceof ValueError) return error;
  const message = messageOf(error);
  return new ValueError(message.startsWith('index out of range') ? 'the bytes end too early' : message);
}

export interface ReadOptions {
  readonly extensions: Extensions;
  /** Keeps no values, so that memory does not grow with the payload. */
  readonly checkOnly?: boolean;
  /** Refuses fields that the schema does not have. The default is to skip them. */
  readonly refusesUnknown?: boolean;
}

/** Throws a `ValueError`. The values of bytes fields share their memory with `bytes`. */
export function readMessage(type: Message, bytes: Buffer, options: ReadOptions): FieldValues {
  const values: FieldValues = new Map();
  try {
    new MessageReader(bytes, options).fields(type, values, 0, undefined);
  } catch (error) {
    throw asValueError(error);
  }
  return values;
}

class MessageReader {
  readonly #bytes: Buffer;
  readonly #reader: Reader;
  readonly #options: ReadOptions;

  constructor(bytes: Buffer, options: ReadOptions) {
    this.#bytes = bytes;
    this.#reader = protobufjs().Reader.create(bytes);
    this.#options = options;
  }

  /** Reads to the reader's limit, or to the end of the group with the number `group`. An unknown group has no type. */
  fields(type: Message | undefined, values: FieldValues | undefined, depth: number, group: number | undefined): void {
    if (depth >= MAX_VALUE_DEPTH) throw new ValueError(`more than ${MAX_VALUE_DEPTH} levels of nesting`);
    const reader = this.#reader;
    let oneofs: Map<unknown, Field> | undefined;
    while (group !== undefined || reader.pos < reader.len) {
      const tag = reader.tag();
      const number = tag >>> 3;
      const wireType = tag & 7;
      if (number === 0) throw new ValueError('a field has the number 0');
      if (wireType === WireType.endGroup && number === group) break;
      const field = type && (type.fieldsByNumber.get(number) ?? this.#options.extensions.get(type)?.get(number));
      if (field === undefined) {
        this.#skip(number, wireType, depth);
        continue;
      }
      if (field.oneof !== undefined && !this.#options.checkOnly) {
        // The last field of a oneof wins.
        oneofs ??= new Map([...values!.keys()].map((each) => [each.oneof, each]));
        const earlier = oneofs.get(field.oneof);
        if (earlier !== undefined && earlier !== field) values!.delete(earlier);
        oneofs.set(field.oneof, field);
      }
      try {
        this.#field(field, wireType, values, depth);
      } catch (error) {
        throw ValueError.within(`.${field.key}`, asValueError(error));
      }
    }
    for (const field of type?.requiredFields ?? []) {
      if (!values!.has(field)) throw new ValueError(`the required field ${field.key} is missing`);
    }
  }

  #field(field: Field, wireType: number, values: FieldValues | undefined, depth: number): void {
    const reader = this.#reader;
    const isRepeated = field.label === 'repeated';
    let items: unknown[] | undefined;
    if (isRepeated && !this.#options.checkOnly) {
      items = (values!.get(field) as unknown[] | undefined) ?? [];
      values!.set(field, items);
    }
    if (isRepeated && wireType === WireType.bytes && isNumeric(field)) {
      const outerLimit = this.#limit();
      while (reader.pos < reader.len) {
        const item = this.#scalar(field);
        items?.push(item);
      }
      reader.len = outerLimit;
      return;
    }
    if (wireType !== wireTypeOf(field)) {
      const type = field.scalar ?? (field.message ?? field.enum)!.fullName;
      throw new ValueError(`the bytes have wire type ${wireType}, but ${type} has ${wireTypeOf(field)}`);
    }
    // A message that occurs again is merged into the earlier one.
    const earlier = isRepeated ? undefined : values?.get(field);
    const value = field.message ? this.#message(field, earlier as FieldValues, depth) : this.#scalar(field);
    if (isRepeated) items?.push(value);
    else values?.set(field, value);
  }

  #message(field: Field, earlier: FieldValues | undefined, depth: number): FieldValues | undefined {
    const type = field.message!;
    const values = earlier ?? (this.#options.checkOnly && type.requiredFields.length === 0 ? undefined : new Map());
    const outerLimit = field.isDelimited ? this.#reader.len : this.#limit();
    this.fields(type, values, depth + 1, field.isDelimited ? field.number : undefined);
    this.#reader.len = outerLimit;
    return values;
  }

  #scalar(field: Field): unknown {
    const reader = this.#reader;
    const scalar = field.scalar ?? 'int32';
    switch (scalar) {
      case 'string':
      case 'bytes': {
        const start = this.#skipBytes();
        if (this.#options.checkOnly && !field.checksUtf8) return undefined;
        const bytes = this.#bytes.subarray(start, reader.pos);
        if (field.checksUtf8 && !isUtf8(bytes)) throw new ValueError('the string is not UTF-8');
        return scalar === 'bytes' || this.#options.checkOnly ? bytes : bytes.toString();
      }
      case 'int64':
      case 'sint64':
      case 'sfixed64':
        return bigintOf(reader[scalar]());
      case 'uint64':
      case 'fixed64':
        return BigInt.asUintN(64, bigintOf(reader[scalar]()));
      default:
        return reader[scalar]();
    }
  }

  #skip(number: number, wireType: number, depth: number): void {
    if (this.#options.refusesUnknown) throw new ValueError(`no field or extension has the number ${number}`);
    if (wireType === WireType.varint) this.#reader.bool();
    else if (wireType === WireType.fixed64) this.#reader.skip(8);
    else if (wireType === WireType.fixed32) this.#reader.skip(4);
    else if (wireType === WireType.bytes) this.#skipBytes();
    else if (wireType === WireType.startGroup) this.fields(undefined, undefined, depth + 1, number);
    else throw new ValueError(`field ${number} has the invalid wire type ${wireType}`);
  }

  /** Returns where the bytes begin. */
  #skipBytes(): number {
    const outerLimit = this.#limit();
    const start = this.#reader.pos;
    this.#reader.pos = this.#reader.len;
    this.#reader.len = outerLimit;
    return start;
  }

  /** Reads a length and limits the reader to it. Returns the former limit. */
  #limit(): number {
    const reader = this.#reader;
    const outerLimit = reader.len;
    const end = reader.size() + reader.pos;
    if (end > outerLimit) throw new ValueError('the bytes end too early');
    reader.len = end;
    return outerLimit;
  }
}

function bigintOf({ low, high }: Long): bigint {
  return (BigInt(high | 0) << 32n) | BigInt(low >>> 0);
}

function wireTypeOf(field: Field): number {
  if (field.message === undefined) return SCALARS[field.scalar ?? 'int32'].wireType;
  return field.isDelimited ? WireType.startGroup : WireType.bytes;
}

/** The values must fit their fields. */
export function writeMessage(values: FieldValues): Buffer {
  const writer = protobufjs().Writer.create();
  writeFields(writer, values);
  const bytes = writer.finish();
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
}

function writeFields(writer: Writer, values: FieldValues): void {
  for (const [field, value] of inOrderOfNumbers(values)) {
    if (field.label !== 'repeated') {
      if (field.hasPresence || !isZero(value)) writeField(writer, field, value);
    } else if (!field.isPacked) {
      for (const item of value as unknown[]) writeField(writer, field, item);
    } else if ((value as unknown[]).length > 0) {
      writer.uint32(field.number * 8 + WireType.bytes).fork();
      for (const item of value as unknown[]) writeScalar(writer, field.scalar ?? 'int32', item);
      writer.ldelim();
    }
  }
}

export function isZero(value: unknown): boolean {
  return Buffer.isBuffer(value) ? value.length === 0 : Object.is(value, 0) || (typeof value !== 'number' && !value);
}

function writeField(writer: Writer, field: Field, value: unknown): void {
  writer.uint32(field.number * 8 + wireTypeOf(field));
  if (field.message === undefined) {
    writeScalar(writer, field.scalar ?? 'int32', value);
  } else if (field.isDelimited) {
    writeFields(writer, value as FieldValues);
    writer.uint32(field.number * 8 + WireType.endGroup);
  } else {
    writeFields(writer.fork(), value as FieldValues);
    writer.ldelim();
  }
}

function writeScalar(writer: Writer, scalar: Scalar, value: unknown): void {
  let written = value;
  if (typeof value === 'bigint') {
    written = { low: Number(BigInt.asIntN(32, value)), high: Number(BigInt.asIntN(32, value >> 32n)) };
  }
  // Buffer replaces half of a surrogate pair, which would be invalid UTF-8.
  if (scalar === 'string') writer.bytes(Buffer.from(value as string));
  else writer[scalar](written as never);
}
