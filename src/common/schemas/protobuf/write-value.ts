/** Validates a program value or JSON, and converts it to the fields of a message. */

import { clipText } from '../../base/text/clip-text.ts';
import { MAX_VALUE_DEPTH } from '../limits.ts';
import { ValueError } from '../value-error.ts';
import { type FindSymbols, findAnyType } from './any-types.ts';
import { bigintOfLong, fieldsOfMessage, type Library, libraryOf, unknownFieldsOf } from './library-messages.ts';
import { type Enum, type Field, is64Bit, isMap, type Message, SCALARS, type Scalar } from './model.ts';
import type { Symbols } from './symbols.ts';
import {
  hasSpecialJson,
  isNumber,
  isPlain,
  isTransparent,
  isWellKnown,
  NULL_VALUE,
  type Plain,
  shortFormOf,
  type ValueStyle,
} from './well-known-values.ts';
import { type FieldList, readMessage, UNKNOWN_FIELDS, writeMessage } from './wire.ts';

/** Writes one value. */
export class ValueWriter {
  readonly #style: ValueStyle;
  readonly #symbols: Symbols;
  readonly #findOther: FindSymbols | undefined;
  /** Plain objects nested in a protobufjs message follow its conventions too. */
  #isInProtobufJs = false;

  constructor(style: ValueStyle, symbols: Symbols, findOther?: FindSymbols) {
    this.#findOther = findOther;
    this.#style = style;
    this.#symbols = symbols;
  }

  message(type: Message, value: unknown, depth: number): FieldList {
    if (depth >= MAX_VALUE_DEPTH) throw new ValueError(`more than ${MAX_VALUE_DEPTH} levels of nesting`);
    const library = this.#libraryOf(type, value);
    if (library !== undefined) return this.#libraryMessage(type, value as Plain, library, depth);
    if (isTransparent(type)) {
      const field = isWellKnown(type, 'Value') ? type.fieldsByName.get(kindOf(value))! : type.fields[0]!;
      return [{ field, value: this.#field(field, value, depth) }];
    }
    const isExpanded = isWellKnown(type, 'Any') && isPlain(value) && Object.hasOwn(value, '@type');
    const object = isExpanded ? this.#any(value, depth) : (shortFormOf(type)?.expand(value) ?? value);
    if (!isPlain(object)) throw ValueError.expected('an object', value);
    return this.#fields(type, object, depth);
  }

  #libraryOf(type: Message, value: unknown): Library | undefined {
    if (this.#style === 'json' || !isPlain(value)) return undefined;
    const library = libraryOf(value) ?? (this.#isInProtobufJs ? 'protobufjs' : undefined);
    if (library === undefined || !type.file.isWellKnown) return library;
    // A Struct can also be given as its content, which may have any property.
    if (library === 'protobuf-es')
      return !isTransparent(type) || value['$typeName'] === type.fullName ? library : undefined;
    return Object.keys(value).every((key) => type.fieldsByName.has(key)) ? library : undefined;
  }

  #libraryMessage(type: Message, message: Plain, library: Library, depth: number): FieldList {
    const outer = this.#isInProtobufJs;
    this.#isInProtobufJs = library === 'protobufjs';
    const values = this.#fields(type, fieldsOfMessage(type, message, library), depth);
    this.#isInProtobufJs = outer;
    const unknown = unknownFieldsOf(message);
    if (unknown === undefined) return values;
    // The schema may define fields with these numbers, in which case the bytes must be valid for them.
    readMessage({ ...type, requiredFields: [] }, unknown, { extensions: this.#symbols.extensions, checkOnly: true });
    return [...values, { field: UNKNOWN_FIELDS, value: unknown }];
  }

  #fields(type: Message, object: Plain, depth: number): FieldList {
    const values: FieldList = [];
    for (const key of object.constructor === Object ? Object.keys(object) : keysOfInstance(type, object)) {
      try {
        this.#property(type, key, object, values, depth);
      } catch (error) {
        throw ValueError.within(`.${key}`, error);
      }
    }
    for (const field of type.requiredFields) {
      if (!values.some((each) => each.field === field))
        throw new ValueError(`the required field ${field.key} is missing`);
    }
    return values;
  }

  #property(type: Message, key: string, object: Plain, values: FieldList, depth: number): void {
    const value = object[key];
    if (value === undefined) return;
    const field = type.fieldsByName.get(key) ?? this.#extension(type, key);
    if (field === undefined) {
      const keys = clipText(type.fields.map((each) => each.key).join(', '));
      throw new ValueError(`${type.name} has no such field${keys === '' ? '' : `; it has ${keys}`}`);
    }
    if (!isSet(field, value)) return;
    if (key !== field.key && Object.hasOwn(object, field.key) && isSet(field, object[field.key]))
      throw new ValueError(`the field is given twice, as ${field.name} and ${field.key}`);
    const rival = field.oneof && values.find((each) => each.field.oneof === field.oneof)?.field;
    if (rival !== undefined)
      throw new ValueError(`${rival.key} is set too, and the oneof ${field.oneof!.name} holds one field`);
    values.push({ field, value: this.#field(field, value, depth) });
  }

  #extension(type: Message, key: string): Field | undefined {
    const found = this.#symbols.get(key.slice(1, -1));
    return found?.kind === 'field' && found.extendee === type && found.key === key ? found : undefined;
  }

  #any({ '@type': url, ...rest }: Plain, depth: number): Plain {
    const found = typeof url === 'string' ? findAnyType(url, this.#symbols, this.#findOther) : undefined;
    if (found === undefined) throw ValueError.expected('a @type that the schema or its imports define', url);
    const { type, symbols } = found;
    const writer = new ValueWriter(this.#style, symbols, (name) =>
      this.#symbols.get(name) ? this.#symbols : this.#findOther?.(name),
    );
    if (hasSpecialJson(type) && Object.keys(rest).join() !== 'value') {
      throw new ValueError(`an Any of ${type.name} has only @type and value`);
    }
    const content = writer.message(type, hasSpecialJson(type) ? rest['value'] : rest, depth + 1);
    return { typeUrl: url, value: writeMessage(content) };
  }

  #field(field: Field, value: unknown, depth: number): unknown {
    if (field.label !== 'repeated') return this.#item(field, value, depth);
    if (isMap(field)) return this.#entries(field.message!, value, depth + 1);
    if (!Array.isArray(value)) throw ValueError.expected('an array', value);
    const items: unknown[] = [];
    try {
      for (const item of value) items.push(this.#item(field, item, depth));
    } catch (error) {
      throw ValueError.within(`[${items.length}]`, error);
    }
    return items;
  }

  #entries(entry: Message, map: unknown, depth: number): FieldList[] {
    if (!(map instanceof Map) && !isPlain(map)) throw ValueError.expected('an object', map);
    const keyField = entry.fieldsByNumber.get(1)!;
    const valueField = entry.fieldsByNumber.get(2)!;
    // 1, '1' and '01' are one key.
    const keys = keyField.scalar === 'string' ? undefined : new Set();
    return (map instanceof Map ? [...map] : Object.entries(map)).map(([key, value]) => {
      try {
        const isBool = keyField.scalar === 'bool' && (key === 'true' || key === 'false');
        const written = this.#item(keyField, isBool ? key === 'true' : key, depth);
        if (keys?.has(written)) throw new ValueError(`the key ${written} is given twice`);
        keys?.add(written);
        return [
          { field: keyField, value: written },
          { field: valueField, value: this.#item(valueField, value, depth) },
        ];
      } catch (error) {
        throw ValueError.within(`[${JSON.stringify(String(key))}]`, error);
      }
    });
  }

  #item(field: Field, value: unknown, depth: number): unknown {
    if (field.message !== undefined) return this.message(field.message, value, depth + 1);
    if (field.enum !== undefined) return enumNumber(field.enum, value);
    const scalar = field.scalar!;
    if (scalar === 'string') return string(value);
    if (field.scalarType.range !== undefined) return integer(scalar, value);
    if (scalar === 'float' || scalar === 'double') return float(scalar, value);
    if (scalar === 'bytes') return this.#bytes(value);
    if (typeof value === 'boolean') return value;
    throw ValueError.expected('true or false', value);
  }

  #bytes(value: unknown): Buffer {
    if (ArrayBuffer.isView(value)) return Buffer.from(value.buffer, value.byteOffset, value.byteLength);
    if (this.#style === 'program') throw ValueError.expected('a Buffer', value);
    const digits = typeof value === 'string' ? /^([\w+/-]*)={0,2}$/.exec(value)?.[1] : undefined;
    if (digits === undefined || digits.length % 4 === 1) throw ValueError.expected('bytes in base64', value);
    return Buffer.from(digits, 'base64');
  }
}

/** A class can have fields as getters, which `Object.keys` does not list. */
function keysOfInstance(type: Message, object: Plain): string[] {
  const keys = Object.keys(object);
  const has = (field: Field) => keys.includes(field.key) || keys.includes(field.name);
  // Stop before the last prototype, which is Object.prototype.
  for (
    let from = Object.getPrototypeOf(object);
    from && Object.getPrototypeOf(from);
    from = Object.getPrototypeOf(from)
  ) {
    for (const key of Object.getOwnPropertyNames(from)) {
      const field = type.fieldsByName.get(key);
      if (field !== undefined && !has(field) && Object.getOwnPropertyDescriptor(from, key)!.get) keys.push(key);
    }
  }
  return keys;
}

function isSet(field: Field, value: unknown): boolean {
  if (value !== null) return value !== undefined;
  return field.label !== 'repeated' && (isWellKnown(field.message, 'Value') || field.enum?.fullName === NULL_VALUE);
}

function string(value: unknown): string {
  if (typeof value !== 'string') throw ValueError.expected('a string', value);
  if (!value.isWellFormed())
    throw new ValueError('the string contains half of a surrogate pair, which cannot be encoded as UTF-8');
  return value;
}

/** The field of google.protobuf.Value that holds this value. */
function kindOf(value: unknown): string {
  if (value === null) return 'null_value';
  if (isNumber(value)) return 'number_value';
  if (typeof value === 'string') return 'string_value';
  if (typeof value === 'boolean') return 'bool_value';
  return Array.isArray(value) ? 'list_value' : 'struct_value';
}

/** An unnamed number is valid, because a newer schema may define it. */
function enumNumber(type: Enum, value: unknown): unknown {
  if (value === null && type.fullName === NULL_VALUE) return 0;
  if (isNumber(value)) return integer('int32', value);
  const number = typeof value === 'string' ? type.numbers.get(value) : undefined;
  if (number === undefined) throw ValueError.expected(`one of ${clipText([...type.numbers.keys()].join(', '))}`, value);
  return number;
}

/** Strings of digits are valid, because Protobuf's JSON mapping writes 64-bit integers that way. */
function integer(scalar: Scalar, value: unknown): number | bigint {
  // Every integer type holds 31 bits.
  if (typeof value === 'number' && value === (value & 0x7fffffff)) return is64Bit(scalar) ? BigInt(value) : value + 0;
  if (typeof value === 'bigint' && scalar === 'int64' && BigInt.asIntN(64, value) === value) return value;
  const [min, max] = SCALARS[scalar].range!;
  let whole: number | bigint | undefined;
  if (typeof value === 'number') {
    if (Number.isSafeInteger(value)) whole = value + 0;
    else if (Number.isInteger(value) && is64Bit(scalar)) {
      throw ValueError.expected('a bigint or a string, because a number of this size has lost digits', value);
    }
  } else if (typeof value === 'bigint') {
    whole = value;
  } else if (typeof value === 'string' || isNumber(value)) {
    const digits = /^(-?\d{1,20})(?:\.0+)?$/.exec(String(value))?.[1];
    if (digits !== undefined) whole = BigInt(digits);
  } else {
    whole = bigintOfLong(value);
  }
  if (whole === undefined || whole < min || whole > max)
    throw ValueError.expected(`an integer from ${min} to ${max}`, value);
  return is64Bit(scalar) ? BigInt(whole) : Number(whole);
}

/** Rounds to the nearest value, except that an integer in a `double` must keep its digits, because it may be an ID. */
function float(scalar: 'float' | 'double', value: unknown): number {
  if (typeof value === 'number' && scalar === 'double') return value;
  if (value === 'NaN' || value === 'Infinity' || value === '-Infinity') return Number(value);
  if (!isNumber(value) && !(typeof value === 'string' && /^-?\d+(\.\d+)?(e[+-]?\d+)?$/i.test(value))) {
    throw ValueError.expected('a number', value);
  }
  const number = scalar === 'float' ? Math.fround(Number(value)) : Number(value);
  if (Object.is(number, value)) return number;
  if (Number.isFinite(number) && (scalar === 'float' || !changesInteger(value, number))) return number;
  throw ValueError.expected(`a number that fits a ${scalar}`, value);
}

function changesInteger(given: unknown, rounded: number): boolean {
  if (!/^-?\d+$/.test(String(given))) return false;
  const whole = BigInt(String(given));
  // Decoded JSON has the shortest digits that round to a value, and must be accepted again.
  return whole !== BigInt(rounded) && String(whole) !== String(rounded);
}
