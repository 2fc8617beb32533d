/**
 * Determines the fields of a struct in one version: which are present, how they are encoded, and their minimum size.
 * The code generators use it; the interpreter does not, so that tests can find errors in it.
 */
import type { Field, Fields, MessageSchema } from '../schema.ts';
import { includesVersion } from '../versions.ts';

export interface FieldLayout {
  readonly name: string;
  readonly field: Field;
  readonly encoding: 'inline' | 'tagged' | 'absent';
  /** Whether lengths are compact. */
  readonly compact: boolean;
  readonly nullable: boolean;
}

export interface StructLayout {
  readonly version: number;
  /** Whether the struct ends with tagged fields. */
  readonly flexible: boolean;
  readonly fields: readonly FieldLayout[];
  /** Tagged fields of this version in tag order. */
  readonly tagged: readonly FieldLayout[];
}

export function layoutOf(schema: MessageSchema, fields: Fields, version: number): StructLayout {
  const flexible = includesVersion(schema.flexible, version);
  const layouts = Object.entries(fields).map(([name, field]) => layoutOfField(name, field, version, flexible));
  const tagged = layouts.filter((layout) => layout.encoding === 'tagged');
  tagged.sort((left, right) => left.field.tag! - right.field.tag!);
  return { version, flexible, fields: layouts, tagged };
}

function layoutOfField(name: string, field: Field, version: number, flexible: boolean): FieldLayout {
  const present = includesVersion(field.versions, version);
  const tagged = present && flexible && includesVersion(field.tagged, version);
  const encoding = tagged ? 'tagged' : present ? 'inline' : 'absent';
  const compact = field.flexible === undefined ? flexible : includesVersion(field.flexible, version);
  return { name, field, encoding, compact, nullable: includesVersion(field.nullable, version) };
}

/** The layout of array elements, which are never null. */
export function elementLayout(array: FieldLayout): FieldLayout {
  return { ...array, field: array.field.element!, encoding: 'inline', nullable: false };
}

const FIXED_BYTES = {
  bool: 1,
  int8: 1,
  int16: 2,
  uint16: 2,
  int32: 4,
  int64: 8,
  exactInt64: 8,
  wideInt64: 8,
  float64: 8,
  uuid: 16,
} as const;

/** The minimum size of a field that is encoded inline. */
export function minFieldBytes(schema: MessageSchema, layout: FieldLayout, version: number): number {
  const { kind } = layout.field;
  switch (kind) {
    case 'string':
      return layout.compact ? 1 : 2;
    case 'bytes':
    case 'records':
    case 'array':
      return layout.compact ? 1 : 4;
    case 'struct':
      return layout.nullable ? 1 : minStructBytes(schema, layoutOf(schema, layout.field.fields!, version));
    default:
      return FIXED_BYTES[kind];
  }
}

function minStructBytes(schema: MessageSchema, layout: StructLayout): number {
  let total = layout.flexible ? 1 : 0;
  for (const field of layout.fields) {
    if (field.encoding === 'inline') total += minFieldBytes(schema, field, layout.version);
  }
  return total;
}
