/** Checks a value of a program or of JSON, and turns it into the fields of a message. */

import { clipText } from '../../base/text/clip-text.ts';
import { MAX_VALUE_DEPTH } from '../limits.ts';
import { ValueError } from '../value-error.ts';
import {
  type Enum,
  type Field,
  type FieldValues,
  is64Bit,
  isMap,
  type Message,
  SCALARS,
  type Scalar,
} from './model.ts';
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
import { writeMessage } from './wire.ts';

export class ValueWriter {
  readonly #style: ValueStyle;
  readonly #symbols: Symbols;

  constructor(style: ValueStyle, symbols: Symbols) {
    this.#style = style;
    this.#symbols = symbols;
  }

  message(type: Message, value: unknown, depth: number): FieldValues {
    if (depth >= MAX_VALUE_DEPTH) throw new ValueError(`more than ${MAX_VALUE_DEPTH} levels of nesting`);
    if (isTransparent(type)) {
      const field = isWellKnown(type, 'Value') ? type.fieldsByName.get(kindOf(value))! : type.fields[0]!;
      return new Map([[field, this.#field(field, value, depth)]]);
    }
    const isExpanded = isWellKnown(type, 'Any') && isPlain(value) && Object.hasOwn(value, '@type');
    const object = isExpanded ? this.#any(value, depth) : (shortFormOf(type)?.expand(value) ?? value);
    if (!isPlain(object)) throw ValueError.expected('an object', value);
    const values: FieldValues = new Map();
    for (const key of Object.keys(object)) {
      try {
        this.#property(type, key, object[key], values, depth);
      } catch (error) {
        throw ValueError.within(`.${key}`, error);
      }
    }
    const missing = type.requiredFields.find((field) => !values.has(field));
    if (missing !== undefined) throw new ValueError(`the required field ${missing.key} is missing`);
    return values;
  }

  #property(type: Message, key: string, value: unknown, values: FieldValues, depth: number): void {
    if (value === undefined) return;
    const field = type.fieldsByName.get(key) ?? this.#extension(type, key);
    if (field === undefined) {
      const keys = clipText(type.fields.map((each) => each.key).join(', '));
      throw new ValueError(`${type.name} has no such field${keys === '' ? '' : `; it has ${keys}`}`);
    }
    const holdsNull = isWellKnown(field.message, 'Value') || field.enum?.fullName === NULL_VALUE;
    if (value === null && (!holdsNull || field.label === 'repeated')) return;
    if (values.has(field)) throw new ValueError(`the field is given twice, as ${field.name} and ${field.key}`);
    const rival = field.oneof && [...values.keys()].find((each) => each.oneof === field.oneof);
    if (rival !== undefined)
      throw new ValueError(`${rival.key} is set too, and the oneof ${field.oneof!.name} holds one field`);
    values.set(field, this.#field(field, value, depth));
  }

  #extension(type: Message, key: string): Field | undefined {
    const found = this.#symbols.get(key.slice(1, -1));
    return found?.kind === 'field' && found.extendee === type && found.key === key ? found : undefined;
  }

  #any({ '@type': url, ...rest }: Plain, depth: number): Plain {
    const type = typeof url === 'string' ? this.#symbols.get(url.slice(url.lastIndexOf('/') + 1)) : undefined;
    if (type?.kind !== 'message') throw ValueError.expected('a @type that the schema or its imports define', url);
    if (hasSpecialJson(type) && Object.keys(rest).join() !== 'value') {
      throw new ValueError(`an Any of ${type.name} has only @type and value`);
    }
    const content = this.message(type, hasSpecialJson(type) ? rest['value'] : rest, depth + 1);
    return { typeUrl: url, value: writeMessage(content) };
  }

  #field(field: Field, value: unknown, depth: number): unknown {
    if (field.label !== 'repeated') return this.#item(field, value, depth);
    if (isMap(field)) return this.#entries(field.message!, value, depth + 1);
    if (!Array.isArray(value)) throw ValueError.expected('an array', value);
    return Array.from(value, (item, index) => {
      try {
        return this.#item(field, item, depth);
      } catch (error) {
        throw ValueError.within(`[${index}]`, error);
      }
    });
  }

  #entries(entry: Message, map: unknown, depth: number): FieldValues[] {
    if (!(map instanceof Map) && !isPlain(map)) throw ValueError.expected('an object', map);
    const keyField = entry.fieldsByNumber.get(1)!;
    const valueField = entry.fieldsByNumber.get(2)!;
    return (map instanceof Map ? [...map] : Object.entries(map)).map(([key, value]) => {
      try {
        const isBool = keyField.scalar === 'bool' && (key === 'true' || key === 'false');
        return new Map([
          [keyField, this.#item(keyField, isBool ? key === 'true' : key, depth)],
          [valueField, this.#item(valueField, value, depth)],
        ]);
      } catch (error) {
        throw ValueError.within(`[${JSON.stringify(String(key))}]`, error);
      }
    });
  }

  #item(field: Field, value: unknown, depth: number): unknown {
    if (field.message !== undefined) return this.message(field.message, value, depth + 1);
    if (field.enum !== undefined) return enumNumber(field.enum, value);
    const scalar = field.scalar!;
    if (SCALARS[scalar].range !== undefined) return integer(scalar, value);
    if (scalar === 'float' || scalar === 'double') return float(scalar, value);
    if (scalar === 'bytes') return this.#bytes(value);
    if (typeof value === (scalar === 'bool' ? 'boolean' : 'string')) return value;
    throw ValueError.expected(scalar === 'bool' ? 'true or false' : 'a string', value);
  }

  #bytes(value: unknown): Buffer {
    if (ArrayBuffer.isView(value)) return Buffer.from(value.buffer, value.byteOffset, value.byteLength);
    if (this.#style === 'program') throw ValueError.expected('a Buffer', value);
    const digits = typeof value === 'string' ? /^([\w+/-]*)={0,2}$/.exec(value)?.[1] : undefined;
    if (digits === undefined || digits.length % 4 === 1) throw ValueError.expected('bytes in base64', value);
    return Buffer.from(digits, 'base64');
  }
}

/** The field of google.protobuf.Value that holds this value. */
function kindOf(value: unknown): string {
  if (value === null) return 'null_value';
  if (isNumber(value)) return 'number_value';
  if (typeof value === 'string') return 'string_value';
  if (typeof value === 'boolean') return 'bool_value';
  return Array.isArray(value) ? 'list_value' : 'struct_value';
}

/** A number without a name is valid, because a newer schema may have one for it. */
function enumNumber(type: Enum, value: unknown): unknown {
  if (value === null && type.fullName === NULL_VALUE) return 0;
  if (isNumber(value)) return integer('int32', value);
  const number = typeof value === 'string' ? type.numbers.get(value) : undefined;
  if (number === undefined) throw ValueError.expected(`one of ${clipText([...type.numbers.keys()].join(', '))}`, value);
  return number;
}

/** Strings of digits are valid, because Protobuf's JSON mapping writes 64-bit integers that way. */
function integer(scalar: Scalar, value: unknown): number | bigint {
  const [min, max] = SCALARS[scalar].range!;
  let whole: number | bigint | undefined;
  if (typeof value === 'number') {
    if (Number.isSafeInteger(value)) whole = value + 0;
    else if (Number.isInteger(value) && is64Bit(scalar)) {
      throw ValueError.expected('a bigint or a string, because a number of this size has lost digits', value);
    }
  } else if (typeof value === 'string' || isNumber(value)) {
    const digits = /^(-?\d{1,20})(?:\.0+)?$/.exec(String(value))?.[1];
    if (digits !== undefined) whole = BigInt(digits);
  }
  if (whole === undefined || whole < min || whole > max)
    throw ValueError.expected(`an integer from ${min} to ${max}`, value);
  return is64Bit(scalar) ? BigInt(whole) : Number(whole);
}

function float(scalar: 'float' | 'double', value: unknown): number {
  if (value === 'NaN' || value === 'Infinity' || value === '-Infinity') return Number(value);
  if (!isNumber(value) && !(typeof value === 'string' && /^-?\d+(\.\d+)?(e[+-]?\d+)?$/i.test(value))) {
    throw ValueError.expected('a number', value);
  }
  const number = scalar === 'float' ? Math.fround(Number(value)) : Number(value);
  if (Number.isFinite(number) || Object.is(number, value)) return number;
  throw ValueError.expected(`a number that fits a ${scalar}`, value);
}
