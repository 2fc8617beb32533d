/**
 * Lists record fields by their filter paths, such as `value.customer.name` or `value["1"]`. A filter does not fail on a
 * missing field, because records vary in shape, so a filter that matches nothing is checked against sample records
 * instead. This file also runs in browsers.
 */
import { nearestName } from '../../../common/base/text/suggest.ts';
import { isJsonObject, type JsonValue } from '../../../common/schemas/exact-json.ts';
import { stepTo } from './full-fields.ts';

/** Objects that are used as maps can have an unbounded number of fields. */
export const MAX_FIELDS = 500;
const MAX_LISTED_FIELDS = 12;
const STRING = String.raw`"(?:[^"\\]|\\.)*"|'(?:[^'\\]|\\.)*'`;
const STEP = String.raw`\.[A-Za-z_]\w*\b(?!\s*\()|\[(?:${STRING})\]`;
const PATH = `(?:key|value|headers)(?:${STEP})+`;

interface ParsedRecord {
  readonly key: JsonValue;
  readonly value: JsonValue;
  readonly headers: readonly (readonly [name: string, value: JsonValue])[];
}

/** Includes both objects and their nested fields. Arrays are not expanded. */
export function fieldsByPath(record: ParsedRecord): Map<string, JsonValue> {
  const fields = new Map<string, JsonValue>();
  const add = (parent: string, object: JsonValue): void => {
    for (const [name, value] of isJsonObject(object) ? Object.entries(object) : []) {
      const path = parent + stepTo(name);
      fields.set(path, value);
      add(path, value);
    }
  };
  add('value', record.value);
  add('key', record.key);
  for (const [name, value] of record.headers) fields.set(`headers${stepTo(name)}`, value);
  return fields;
}

/** A path for people to read: `value["Order ID"]` becomes `Order ID`. A path without brackets stays as it is. */
export function plainName(path: string): string {
  const plain = path.replace(new RegExp(String.raw`\[(${STRING})\]`, 'g'), (step, quoted: string) => {
    try {
      return `.${quoted.startsWith('"') ? JSON.parse(quoted) : quoted.slice(1, -1)}`;
    } catch {
      // A URL can contain an invalid escape.
      return step;
    }
  });
  return plain === path ? path : plain.replace(/^value\./, '').trim() || path;
}

/** Formats the first few names for a message. */
export function listFields(names: readonly string[]): string {
  return [...names.slice(0, MAX_LISTED_FIELDS), ...(names.length > MAX_LISTED_FIELDS ? ['…'] : [])].join(', ');
}

/** Returns the field paths in a filter or column list, exactly as written. */
export function fieldsIn(text: string): string[] {
  const found = text.matchAll(new RegExp(String.raw`${STRING}|(?<![\w.])(${PATH})`, 'g'));
  return [...new Set(Array.from(found).flatMap((match) => match[1] ?? []))];
}

export interface UnknownField {
  readonly field: string;
  /** The most similar known field, and the filter rewritten to use it. Undefined if no field is similar. */
  readonly correction: { readonly field: string; readonly filter: string } | undefined;
}

/** The first field of the filter that is not one of the names. */
export function unknownField(filter: string, names: readonly string[]): UnknownField | undefined {
  const usualForm = (field: string): string => field.replace(/\[(["'])([^"'\\]*)\1\]/g, (_, __, name) => stepTo(name));
  const field = fieldsIn(filter).find((each) => !names.includes(usualForm(each)));
  if (field === undefined || names.length >= MAX_FIELDS) return undefined;
  // `value.user-id` is read as the subtraction `value.user-value.id`.
  const subtractionOf = (name: string): string =>
    name.replace(/\["(\w+(?:-\w+)+)"\]$/, (_, last: string) => `.${last.replaceAll('-', '-value.')}`);
  const hyphenated = names.find((name) => subtractionOf(name) !== name && filter.includes(subtractionOf(name)));
  if (hyphenated !== undefined)
    return { field, correction: { field: hyphenated, filter: filter.replace(subtractionOf(hyphenated), hyphenated) } };
  const wanted = usualForm(field);
  const lastStep = wanted.slice(wanted.lastIndexOf('.'));
  const similar = nearestName(wanted, names) ?? names.find((name) => name.endsWith(lastStep));
  if (similar === undefined) return { field, correction: undefined };
  const corrected = filter.replace(new RegExp(`${STRING}|${PATH}`, 'g'), (each) => (each === field ? similar : each));
  return { field, correction: { field: similar, filter: corrected } };
}
