/**
 * Converts between bytes and `FieldValues` with the reader and writer of protobufjs. Its message types are not used,
 * because they generate code from the names in a schema.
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
  isNumeric,
  MAX_FIELD_NUMBER,
  type Message,
  newField,
  type Scalar,
  WireType,
} from './model.ts';

let library: { Reader: typeof Reader; Writer: typeof Writer } | undefined;

function protobufjs(): NonNullable<typeof library> {
  library ??= loadPackage('protobufjs/minimal.js') as NonNullable<typeof library>;
  return library;
}

/** The protobufjs reader throws plain errors for corrupt bytes. */
function asValueError(error: unknown): ValueError {
  if (error instanceof ValueError) return error;
  const message = messageOf(error);
  return new ValueError(message.startsWith('index out of range') ? 'the bytes end too early' : message);
}

export interface ReadOptions {
  readonly extensions: Extensions;
  /** Keeps no values, so that memory does not grow with the payload. */
  readonly checkOnly?: boolean;
  /** Rejects unknown fields instead of skipping them. */
  readonly rejectsUnknown?: boolean;
  /**
   * Rejects values that Protobuf lets a reader alter: integers that overflow their type, and proto2 strings that are
   * not UTF-8.
   */
  readonly isExact?: boolean;
}

/** Throws a `ValueError`. The values of bytes fields share their memory with `bytes`. */
export function readMessage(type: Message, bytes: Buffer, options: ReadOptions, start = 0): FieldValues {
  const values: FieldValues = new Map();
  try {
    new MessageReader(bytes, options, start).fields(type, values, 0, undefined);
  } catch (error) {
    throw asValueError(error);
  }
  return values;
}

class MessageReader {
  readonly #bytes: Buffer;
  readonly #reader: Reader;
  readonly #options: ReadOptions;

  constructor(bytes: Buffer, options: ReadOptions, start: number) {
    this.#bytes = bytes;
    this.#reader = protobufjs().Reader.create(bytes);
    this.#reader.pos = start;
    this.#options = options;
  }

  /** Reads to the reader's limit, or to the end of the group with the number `group`. An unknown group has no type. */
  fields(type: Message | undefined, values: FieldValues | undefined, depth: number, group: number | undefined): void {
    if (depth >= MAX_VALUE_DEPTH) throw new ValueError(`more than ${MAX_VALUE_DEPTH} levels of nesting`);
    const reader = this.#reader;
    const isMerging = values !== undefined && values.size > 0;
    let oneofs: Map<unknown, Field> | undefined;
    while (group !== undefined || reader.pos < reader.len) {
      const tag = reader.tag();
      const number = tag >>> 3;
      const wireType = tag & 7;
      if (number === 0) throw new ValueError('invalid field number 0');
      if (wireType === WireType.endGroup && number === group) break;
      const field = type && (type.fieldsByNumber.get(number) ?? this.#options.extensions.get(type)?.get(number));
      if (field === undefined) {
        this.#skip(number, wireType, depth);
        continue;
      }
      if (field.oneof !== undefined && !this.#options.checkOnly) {
        // The last field of a oneof wins.
        oneofs ??= isMerging ? new Map([...values!.keys()].map((each) => [each.oneof, each])) : new Map();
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
    // A repeated occurrence of a singular message field is merged into the earlier one.
    const earlier = isRepeated || field.message === undefined ? undefined : values?.get(field);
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
        return this.#string(field);
      case 'bytes': {
        const start = this.#skipBytes();
        return this.#options.checkOnly ? undefined : this.#bytes.subarray(start, reader.pos);
      }
      case 'int32':
        return this.#varint32(scalar) | 0;
      case 'uint32':
        return this.#varint32(scalar);
      case 'sint32': {
        const zigzag = this.#varint32(scalar);
        return (zigzag >>> 1) ^ -(zigzag & 1);
      }
      case 'int64':
        return bigintOf(reader.int64());
      case 'sint64':
      case 'sfixed64':
      case 'uint64':
      case 'fixed64':
        return bigintOf(reader[scalar]());
      case 'double':
        return reader.double();
      case 'bool':
        return reader.bool();
      default:
        return reader[scalar]();
    }
  }

  #string({ checksUtf8 }: Field): string | undefined {
    const start = this.#skipBytes();
    const end = this.#reader.pos;
    const text = this.#options.checkOnly ? undefined : this.#bytes.toString(undefined, start, end);
    // Invalid bytes decode to the replacement character, so a string without one needs no check.
    const isSuspect = (checksUtf8 || this.#options.isExact) && (text === undefined || text.includes('\ufffd'));
    if (isSuspect && !isUtf8(this.#bytes.subarray(start, end))) throw new ValueError('the string is not UTF-8');
    return text;
  }

  /** Writers differ in whether they sign-extend a 32-bit value to 64 bits. */
  #varint32(scalar: Scalar): number {
    const reader = this.#reader;
    const start = reader.pos;
    const value = reader.uint32();
    if (reader.pos - start < 5 || !this.#options.isExact) return value;
    reader.pos = start;
    const { low, high } = reader.int64();
    if (high === 0 || high === low >> 31) return value;
    throw new ValueError(`the integer has too many bits for ${scalar}`);
  }

  #skip(number: number, wireType: number, depth: number): void {
    if (this.#options.rejectsUnknown) throw new ValueError(`no field or extension has the number ${number}`);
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

/** Converts between a bigint and its 32-bit halves faster than arithmetic. */
const halves = new DataView(new ArrayBuffer(8));

export function bigintOf({ low, high, unsigned }: Long): bigint {
  halves.setInt32(0, high);
  halves.setInt32(4, low);
  return unsigned ? halves.getBigUint64(0) : halves.getBigInt64(0);
}

function wireTypeOf(field: Field): number {
  if (field.message === undefined) return field.scalarType.wireType;
  return field.isDelimited ? WireType.startGroup : WireType.bytes;
}

/** Like `FieldValues`, but cheaper to build. Writing needs no lookups. */
export type FieldList = { readonly field: Field; readonly value: unknown }[];

/** A pseudo-field whose value is raw bytes, written after all other fields. */
export const UNKNOWN_FIELDS = newField('', MAX_FIELD_NUMBER + 1, 'bytes');

/** The values must fit their fields. */
export function writeMessage(values: FieldValues | FieldList, prefix?: Buffer): Buffer {
  const writer = protobufjs().Writer.create();
  if (prefix !== undefined) writer.raw(prefix);
  writeFields(writer, values);
  return writer.finish(true) as Buffer;
}

export function tagBytes(number: number, wireType: number): Uint8Array {
  return protobufjs()
    .Writer.create()
    .uint32(number * 8 + wireType)
    .finish();
}

function sorted(values: FieldValues | FieldList): FieldList {
  const list = Array.isArray(values) ? values : Array.from(values, ([field, value]) => ({ field, value }));
  for (let at = 1; at < list.length; at++) {
    if (list[at]!.field.number < list[at - 1]!.field.number)
      return list.sort((a, b) => a.field.number - b.field.number);
  }
  return list;
}

function writeFields(writer: Writer, values: FieldValues | FieldList): void {
  for (const { field, value } of sorted(values)) {
    if (field === UNKNOWN_FIELDS) {
      writer.raw(value as Buffer);
    } else if (field.label !== 'repeated') {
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
  if (typeof value === 'object') return Buffer.isBuffer(value) && value.length === 0;
  return typeof value === 'number' ? Object.is(value, 0) : !value;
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
  if (typeof value === 'bigint') {
    halves.setBigInt64(0, value);
    writer[scalar]({ low: halves.getInt32(4), high: halves.getInt32(0) } as never);
  } else if (scalar === 'string') writer.string(value as string);
  else if (scalar === 'int32') writer.int32(value as number);
  else if (scalar === 'double') writer.double(value as number);
  else if (scalar === 'bool') writer.bool(value as boolean);
  else writer[scalar](value as never);
}
