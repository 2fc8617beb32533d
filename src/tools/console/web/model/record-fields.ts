/** The fields of records, for columns and hints. A field is named as in a filter: `value.customer.name`, `value["1"]`. */
import { nearestName } from '../../../../common/base/text/suggest.ts';
import { ExactNumber, isJsonObject, type JsonValue, parseExactJson } from '../../../../common/schemas/exact-json.ts';
import type { BrowsedRecord, RecordData } from '../../api/api-types.ts';
import { readableData } from './record-text.ts';

/** Objects that are used as maps have any number of fields. */
const MAX_FIELDS = 500;
const STRING = String.raw`"(?:[^"\\]|\\.)*"|'(?:[^'\\]|\\.)*'`;
const STEP = String.raw`\.[A-Za-z_]\w*\b(?!\s*\()|\[(?:${STRING})\]`;
const PATH = `(?:key|value|headers)(?:${STEP})+`;

const parsed = new WeakMap<BrowsedRecord, ReadonlyMap<string, JsonValue>>();

/** Has objects and the fields in them. Lists are not taken apart. */
export function fieldsOf(record: BrowsedRecord): ReadonlyMap<string, JsonValue> {
  const known = parsed.get(record);
  if (known !== undefined) return known;
  const fields = new Map<string, JsonValue>();
  const add = (parent: string, object: JsonValue): void => {
    for (const [name, value] of isJsonObject(object) ? Object.entries(object) : []) {
      const path = parent + stepTo(name);
      fields.set(path, value);
      add(path, value);
    }
  };
  add('value', jsonOf(record.value));
  add('key', jsonOf(record.key));
  for (const { key, value } of record.headers) fields.set(`headers${stepTo(key)}`, value?.text ?? null);
  parsed.set(record, fields);
  return fields;
}

function stepTo(name: string): string {
  return /^[A-Za-z_]\w*$/.test(name) ? `.${name}` : `[${JSON.stringify(name)}]`;
}

function jsonOf(data: RecordData | null): JsonValue {
  const shown = data && readableData(data);
  try {
    return shown?.kind === 'json' ? parseExactJson(shown.text, { number: (text) => new ExactNumber(text) }) : null;
  } catch {
    return null;
  }
}

/** In the order in which they first occur. */
export function fieldNames(records: readonly BrowsedRecord[]): string[] {
  const names = new Set<string>();
  for (const record of records) {
    for (const name of fieldsOf(record).keys()) if (names.add(name).size === MAX_FIELDS) return [...names];
  }
  return [...names];
}

/** The fields that a filter or a list of columns names, as they are written there. */
export function fieldsIn(text: string): string[] {
  const found = text.matchAll(new RegExp(String.raw`${STRING}|(?<![\w.])(${PATH})`, 'g'));
  return [...new Set(Array.from(found).flatMap((match) => match[1] ?? []))];
}

export interface UnknownField {
  readonly field: string;
  /** The filter with the most similar field in its place; undefined if none is similar. */
  readonly correction: { readonly field: string; readonly filter: string } | undefined;
}

/** The first field of the filter that is not one of the names. */
export function unknownField(filter: string, names: readonly string[]): UnknownField | undefined {
  const usualForm = (field: string): string => field.replace(/\[(["'])([^"'\\]*)\1\]/g, (_, __, name) => stepTo(name));
  const field = fieldsIn(filter).find((each) => !names.includes(usualForm(each)));
  if (field === undefined || names.length >= MAX_FIELDS) return undefined;
  const wanted = usualForm(field);
  const lastStep = wanted.slice(wanted.lastIndexOf('.'));
  const similar = nearestName(wanted, names) ?? names.find((name) => name.endsWith(lastStep));
  if (similar === undefined) return { field, correction: undefined };
  const corrected = filter.replace(new RegExp(`${STRING}|${PATH}`, 'g'), (each) => (each === field ? similar : each));
  return { field, correction: { field: similar, filter: corrected } };
}
