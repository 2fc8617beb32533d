/** Turns the fields of a decoded message into a value for applications, or into JSON. */

import { setProperty } from '../exact-json.ts';
import { MAX_VALUE_DEPTH } from '../limits.ts';
import { shortestFloat } from '../shortest-float.ts';
import { ValueError } from '../value-error.ts';
import { type FindSymbols, findAnyType } from './any-types.ts';
import { type Field, type FieldValues, is64Bit, isMap, type Message, valueNamed } from './model.ts';
import type { Symbols } from './symbols.ts';
import {
  hasSpecialJson,
  isTransparent,
  isWellKnown,
  NULL_VALUE,
  type Plain,
  shortFormOf,
  type ValueStyle,
} from './well-known-values.ts';
import { readMessage } from './wire.ts';

/** An empty message takes two bytes but expands to a zero value for each of its fields. This bounds the expansion. */
const MAX_FIELDS = { always: 1_000_000, perByte: 20 };

/** Reads one payload. */
export class ValueReader {
  readonly #style: ValueStyle;
  readonly #symbols: Symbols;
  readonly #findOther: FindSymbols | undefined;
  #fieldsLeft: number;

  constructor(style: ValueStyle, symbols: Symbols, payloadBytes: number, findOther?: FindSymbols) {
    this.#findOther = findOther;
    this.#style = style;
    this.#symbols = symbols;
    this.#fieldsLeft = MAX_FIELDS.always + MAX_FIELDS.perByte * payloadBytes;
  }

  message(type: Message, values: FieldValues, depth: number): unknown {
    if (depth >= MAX_VALUE_DEPTH) throw new ValueError(`more than ${MAX_VALUE_DEPTH} levels of nesting`);
    return type.file.isWellKnown ? this.#wellKnown(type, values, depth) : this.#object(type, values, depth);
  }

  #wellKnown(type: Message, values: FieldValues, depth: number): unknown {
    if (isTransparent(type)) {
      const [field = type.fields[0]!] = values.keys();
      return this.#field(field, values.get(field), depth);
    }
    const form = shortFormOf(type);
    if (form !== undefined && (this.#style === 'json' || !form.isJsonOnly)) {
      const fields = type.fields.map((field) => [field.key, values.get(field) ?? zeroOf(field)]);
      const short = form.shorten(Object.fromEntries(fields), this.#style);
      if (short !== undefined) return short;
    }
    const content = this.#style === 'json' && isWellKnown(type, 'Any') ? this.#contentOfAny(values, depth) : undefined;
    return content ?? this.#object(type, values, depth);
  }

  /** Returns undefined if no schema defines the type, or if the bytes do not match it. */
  #contentOfAny(values: FieldValues, depth: number): Plain | undefined {
    const url = (valueNamed(values, 'type_url') ?? '') as string;
    const found = findAnyType(url, this.#symbols, this.#findOther);
    if (found === undefined || found.type.fieldsByName.has('@type')) return undefined;
    const { type, symbols } = found;
    const bytes = (valueNamed(values, 'value') ?? Buffer.alloc(0)) as Buffer;
    let inner: FieldValues;
    try {
      // The URL does not identify a version. If this version lacks a field, only the raw bytes preserve the whole
      // value.
      inner = readMessage(type, bytes, { extensions: symbols.extensions, isExact: true, rejectsUnknown: true });
    } catch {
      return undefined;
    }
    const value = this.message(type, inner, depth + 1);
    return hasSpecialJson(type) ? { '@type': url, value } : { '@type': url, ...(value as Plain) };
  }

  /** An unset field is omitted if it tracks presence, and gets its zero value otherwise. */
  #object(type: Message, values: FieldValues, depth: number): Plain {
    this.#fieldsLeft -= type.fields.length;
    if (this.#fieldsLeft < 0) throw new ValueError('the messages have too many fields for the size of the payload');
    const object: Plain = {};
    const extensions = type.extensionRanges.length === 0 ? [] : [...values.keys()].filter((field) => field.extendee);
    for (const field of extensions.length === 0 ? type.fields : [...type.fields, ...extensions]) {
      const value = values.get(field);
      if (value === undefined && field.hasPresence) continue;
      try {
        setProperty(object, field.key, this.#field(field, value, depth));
      } catch (error) {
        throw ValueError.within(`.${field.key}`, error);
      }
    }
    return object;
  }

  #field(field: Field, given: unknown, depth: number): unknown {
    const value = given ?? zeroOf(field);
    if (field.label !== 'repeated') return this.#item(field, value, depth);
    if (!isMap(field)) return (value as unknown[]).map((item) => this.#item(field, item, depth));
    const keyField = field.message!.fieldsByNumber.get(1)!;
    const valueField = field.message!.fieldsByNumber.get(2)!;
    const object: Plain = {};
    for (const entry of value as FieldValues[]) {
      const key = String(entry.get(keyField) ?? zeroOf(keyField));
      setProperty(object, key, this.#field(valueField, entry.get(valueField), depth + 1));
    }
    return object;
  }

  #item(field: Field, value: unknown, depth: number): unknown {
    if (field.message !== undefined) return this.message(field.message, value as FieldValues, depth + 1);
    if (field.enum !== undefined) {
      return field.enum.fullName === NULL_VALUE ? null : (field.enum.names.get(value as number) ?? value);
    }
    if (this.#style === 'program' && field.scalar !== 'bytes') return value;
    // Copy, so that the value does not keep the whole batch alive.
    if (Buffer.isBuffer(value)) return this.#style === 'json' ? value.toString('base64') : Buffer.from(value);
    if (typeof value === 'bigint') return Number.isSafeInteger(Number(value)) ? Number(value) : value;
    if (typeof value !== 'number') return value;
    if (!Number.isFinite(value)) return String(value);
    return field.scalar === 'float' ? shortestFloat(value) : value;
  }
}

function zeroOf(field: Field): unknown {
  if (field.label === 'repeated') return [];
  if (field.message !== undefined) return new Map();
  if (field.scalar === 'string') return '';
  if (field.scalar === 'bytes') return Buffer.alloc(0);
  if (field.scalar === 'bool') return false;
  return is64Bit(field.scalar) ? 0n : 0;
}
