/**
 * Encodes and decodes messages by interpreting the schema field by field. It is slow and used only by tests, which
 * compare it with the generated functions. Both share only the Reader and the Writer.
 */
import type { Reader } from '../reader.ts';
import {
  type Field,
  type Fields,
  isOmittable,
  type MessageSchema,
  type RecordsSource,
  type ScalarKind,
} from '../schema.ts';
import { includesVersion } from '../versions.ts';
import type { Writer } from '../writer.ts';

type Struct = Record<string, unknown>;

interface Context {
  readonly schema: MessageSchema;
  readonly version: number;
  readonly flexible: boolean;
}

export function interpretDecode(schema: MessageSchema, version: number, reader: Reader): unknown {
  return readStruct(contextOf(schema, version), schema.fields, reader);
}

export function interpretEncode(schema: MessageSchema, version: number, writer: Writer, value: unknown): void {
  writeStruct(contextOf(schema, version), schema.name, schema.fields, writer, value as Struct);
}

function contextOf(schema: MessageSchema, version: number): Context {
  return { schema, version, flexible: includesVersion(schema.flexible, version) };
}

/** The value of a field that a message does not contain. */
export function defaultOf(field: Field): unknown {
  if (field.defaultValue === null) return null;
  if (field.kind === 'array') return [];
  if (field.kind !== 'struct') return field.defaultValue;
  return Object.fromEntries(Object.entries(field.fields!).map(([name, inner]) => [name, defaultOf(inner)]));
}

function isCompact(context: Context, field: Field): boolean {
  return field.flexible === undefined ? context.flexible : includesVersion(field.flexible, context.version);
}

function isTagged(context: Context, field: Field): boolean {
  return (
    context.flexible &&
    includesVersion(field.versions, context.version) &&
    includesVersion(field.tagged, context.version)
  );
}

function isInline(context: Context, field: Field): boolean {
  return includesVersion(field.versions, context.version) && !isTagged(context, field);
}

function readStruct(context: Context, fields: Fields, reader: Reader): Struct {
  const value: Struct = {};
  for (const [name, field] of Object.entries(fields)) {
    value[name] = isInline(context, field) ? readValue(context, field, reader, false) : defaultOf(field);
  }
  if (!context.flexible) return value;
  for (let left = reader.taggedCount(); left > 0; left--) {
    const tag = reader.unsignedVarint();
    const end = reader.taggedEnd();
    const known = Object.entries(fields).find(([, field]) => field.tag === tag && isTagged(context, field));
    if (known === undefined) {
      reader.at = end;
    } else {
      value[known[0]] = readValue(context, known[1], reader, true);
      reader.closeTagged(end);
    }
  }
  return value;
}

function readValue(context: Context, field: Field, reader: Reader, tagged: boolean): unknown {
  const nullable = includesVersion(field.nullable, context.version);
  const compact = isCompact(context, field);
  switch (field.kind) {
    case 'struct':
      if (nullable && !(tagged ? reader.unsignedVarint() > 0 : reader.int8() >= 0)) return null;
      return readStruct(context, field.fields!, reader);
    case 'array':
      return readArray(context, field, reader, { nullable, compact });
    case 'string':
    case 'bytes':
    case 'records':
      return readSized(field, reader, { nullable, compact });
    default:
      return reader[field.kind]();
  }
}

interface LengthEncoding {
  readonly nullable: boolean;
  readonly compact: boolean;
}

function readSized(field: Field, reader: Reader, { nullable, compact }: LengthEncoding): unknown {
  if (field.kind === 'string') {
    if (nullable) return compact ? reader.compactNullableString() : reader.nullableString();
    return compact ? reader.compactString() : reader.string();
  }
  if (nullable) return compact ? reader.compactNullableByteView() : reader.nullableByteView();
  return compact ? reader.compactByteView() : reader.byteView();
}

function readArray(context: Context, field: Field, reader: Reader, { nullable, compact }: LengthEncoding): unknown {
  const minBytes = minBytesOf(context, { ...field.element!, flexible: field.flexible });
  const count = nullable
    ? compact
      ? reader.compactNullableCount(minBytes)
      : reader.nullableCount(minBytes)
    : compact
      ? reader.compactCount(minBytes)
      : reader.count(minBytes);
  if (count < 0) return null;
  const values: unknown[] = [];
  for (let index = 0; index < count; index++) values.push(readValue(context, elementOf(field), reader, false));
  return values;
}

/** Array elements are never null, whatever their declaration says. */
function elementOf(array: Field): Field {
  return { ...array.element!, nullable: { from: 0, to: -1 }, flexible: array.flexible };
}

function minBytesOf(context: Context, field: Field): number {
  switch (field.kind) {
    case 'bool':
    case 'int8':
      return 1;
    case 'int16':
    case 'uint16':
      return 2;
    case 'int32':
      return 4;
    case 'int64':
    case 'exactInt64':
    case 'wideInt64':
    case 'float64':
      return 8;
    case 'uuid':
      return 16;
    case 'string':
      return isCompact(context, field) ? 1 : 2;
    case 'struct':
      return Object.values(field.fields!)
        .filter((inner) => isInline(context, inner))
        .map((inner) =>
          inner.kind === 'struct' && includesVersion(inner.nullable, context.version) ? 1 : minBytesOf(context, inner),
        )
        .reduce((sum, minBytes) => sum + minBytes, context.flexible ? 1 : 0);
    default:
      return isCompact(context, field) ? 1 : 4;
  }
}

function isDefault(field: Field, value: unknown): boolean {
  if (field.defaultValue === null || value === null) return field.defaultValue === null && value === null;
  if (field.kind === 'struct') {
    return Object.entries(field.fields!).every(([name, inner]) => isDefault(inner, memberOf(value, name, inner)));
  }
  if (field.kind === 'array' || field.kind === 'bytes' || field.kind === 'records') {
    return (value as { length: number }).length === 0;
  }
  return value === field.defaultValue;
}

function memberOf(value: unknown, name: string, field: Field): unknown {
  const member = (value as Struct)[name];
  return member === undefined ? defaultOf(field) : member;
}

function writeStruct(context: Context, owner: string, fields: Fields, writer: Writer, value: Struct): void {
  const tagged: [Field, unknown][] = [];
  for (const [name, field] of Object.entries(fields)) {
    const member = memberOf(value, name, field);
    if (isInline(context, field)) writeValue(context, field, writer, member, false);
    else if (isTagged(context, field)) {
      if (!isDefault(field, member)) tagged.push([field, member]);
    } else if (!isOmittable(context.schema, field) && !isDefault(field, member)) {
      writer.rejectField(`${owner}.${name}`, context.version);
    }
  }
  if (!context.flexible) return;
  writer.unsignedVarint(tagged.length);
  for (const [field, member] of tagged.sort(([left], [right]) => left.tag! - right.tag!)) {
    const mark = writer.openTagged(field.tag!);
    writeValue(context, field, writer, member, true);
    writer.closeTagged(mark);
  }
}

function writeValue(context: Context, field: Field, writer: Writer, value: unknown, tagged: boolean): void {
  const nullable = includesVersion(field.nullable, context.version);
  if (value === null) {
    if (!nullable) writer.reject(null, `a ${field.kind}`);
    writeNull(context, field, writer, tagged);
    return;
  }
  if (field.kind === 'struct') {
    if (nullable) tagged ? writer.unsignedVarint(1) : writer.int8(1);
    writeStruct(context, field.kind, field.fields!, writer, value as Struct);
  } else if (field.kind === 'array') {
    const values = value as unknown[];
    isCompact(context, field) ? writer.compactCount(values) : writer.count(values);
    for (const element of values) writeValue(context, elementOf(field), writer, element, false);
  } else {
    writeScalar(field.kind, isCompact(context, field), writer, value);
  }
}

function writeScalar(kind: ScalarKind, compact: boolean, writer: Writer, value: unknown): void {
  if (kind === 'string') {
    compact ? writer.compactString(value as string) : writer.string(value as string);
  } else if (kind === 'bytes') {
    compact ? writer.compactByteField(value as Uint8Array) : writer.byteField(value as Uint8Array);
  } else if (kind === 'records') {
    compact ? writer.compactRecords(value as RecordsSource) : writer.records(value as RecordsSource);
  } else {
    writer[kind](value as never);
  }
}

function writeNull(context: Context, field: Field, writer: Writer, tagged: boolean): void {
  if (field.kind === 'struct') tagged ? writer.unsignedVarint(0) : writer.int8(-1);
  else if (isCompact(context, field)) writer.unsignedVarint(0);
  else if (field.kind === 'string') writer.int16(-1);
  else writer.int32(-1);
}
