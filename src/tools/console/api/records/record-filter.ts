/**
 * Finds the records whose key, value or headers contain a text. It searches the bytes of a whole batch first, because most batches
 * contain no match, and then looks only at the records around the occurrences. A search that ignores case has to decode every field.
 */
import type { FetchedBatch } from '../../../../client/consumer/fetched-batch.ts';
import { BATCH_HEADER_BYTES } from '../../../../common/records/batch.ts';
import type { RecordCursor } from '../../../../common/records/record-cursor.ts';
import { escapePrefixOf, matchesWithEscapes } from '../../../../server/inspect/record-text/json-escapes.ts';
import { BytesSearch } from './bytes-search.ts';

export interface FilterTexts {
  /** In either the key or the value. */
  readonly text?: string | null;
  readonly key?: string | null;
  readonly value?: string | null;
  /** `name` or `name=text`. */
  readonly header?: string | null;
}

export interface FilterOptions {
  /** Whether the key must equal the text. Otherwise it must contain it. */
  readonly isKeyExact?: boolean;
  readonly ignoresCase?: boolean;
}

/** What a search demands of keys and values. */
export type FieldTexts = Pick<FilterTexts, 'text' | 'key' | 'value'> & FilterOptions;

type Parts<T> = { readonly key?: T; readonly value?: T };

/** Examines the field at a position. The length of a null field is negative. */
type FieldTest = (bytes: Buffer, at: number, length: number) => boolean;
type Condition = (record: RecordCursor) => boolean;

export class RecordFilter {
  /** A matching record contains the bytes of at least one search of each list. */
  readonly #searches: BytesSearch[][] = [];
  readonly #conditions: Condition[] = [];
  readonly #headerConditions: Condition[] = [];
  readonly #ignoresCase: boolean;

  /** A record has to match all texts. Null and an empty text match every record. */
  constructor(
    { text, key, value, header }: FilterTexts,
    { isKeyExact = false, ignoresCase = false }: FilterOptions = {},
  ) {
    this.#ignoresCase = ignoresCase;
    if (text) {
      const has = this.#contains(text);
      this.#conditions.push(
        ({ bytes, keyAt, keyLength, valueAt, valueLength }) =>
          has(bytes, keyAt, keyLength) || has(bytes, valueAt, valueLength),
      );
    }
    if (key) {
      const isKey = isKeyExact ? this.#equals(key) : this.#contains(key);
      this.#conditions.push(({ bytes, keyAt, keyLength }) => isKey(bytes, keyAt, keyLength));
    }
    if (value) {
      const isValue = this.#contains(value);
      this.#conditions.push(({ bytes, valueAt, valueLength }) => isValue(bytes, valueAt, valueLength));
    }
    if (header) this.#addHeader(header);
  }

  get isEmpty(): boolean {
    return this.#conditions.length === 0 && this.#headerConditions.length === 0;
  }

  /** The fields of a batch must be examined in their order, see `BytesSearch`. */
  #contains(text: string): FieldTest {
    if (text === '') return (_bytes, _at, length) => length >= 0;
    const isInText = textTest(text, this.#ignoresCase, false);
    const isInField: FieldTest = (bytes, at, length) => length > 0 && isInText(bytes.toString('utf8', at, at + length));
    if (this.#ignoresCase) return isInField;
    const search = new BytesSearch(Buffer.from(text));
    const prefix = escapePrefixOf(text);
    const escapes = prefix === undefined ? undefined : new BytesSearch(Buffer.from(prefix));
    this.#searches.push(escapes === undefined ? [search] : [search, escapes]);
    return (bytes, at, length) => {
      if (length <= 0) return false;
      if (search.find(bytes, at, at + length) >= 0) return true;
      return escapes !== undefined && escapes.find(bytes, at, at + length) >= 0 && isInField(bytes, at, length);
    };
  }

  #equals(text: string): FieldTest {
    const isText = textTest(text, this.#ignoresCase, true);
    const mayEqual: FieldTest = this.#ignoresCase ? (_bytes, _at, length) => length > 0 : this.#contains(text);
    return (bytes, at, length) => mayEqual(bytes, at, length) && isText(bytes.toString('utf8', at, at + length));
  }

  #addHeader(header: string): void {
    const equals = header.indexOf('=');
    const isName = this.#contains(equals < 0 ? header : header.slice(0, equals));
    const isValue = equals < 0 ? () => true : this.#contains(header.slice(equals + 1));
    this.#headerConditions.push((record) => {
      let isFound = false;
      record.forEachHeader((keyAt, keyLength, valueAt, valueLength) => {
        isFound ||= isName(record.bytes, keyAt, keyLength) && isValue(record.bytes, valueAt, valueLength);
      });
      return isFound;
    });
  }

  /**
   * Yields the cursor at each matching record. If `isEncoded` is true for a record, its key and value count as matching, and the
   * caller examines them with `matchesTexts` once they are decoded. Throws CorruptRecords.
   */
  *matches(batch: FetchedBatch, isEncoded?: Condition): Generator<RecordCursor, void, void> {
    const skipsRecords = isEncoded === undefined || this.#conditions.length === 0;
    const cursor = batch.cursor();
    const { bytes, recordEnd: start } = cursor;
    const end = batch.codec === 0 ? start + batch.byteLength - BATCH_HEADER_BYTES : bytes.length;
    const isMet = (condition: Condition): boolean => condition(cursor);
    for (;;) {
      const at = skipsRecords ? this.#firstPossible(bytes, cursor.recordEnd, end) : 0;
      if (at < 0) return;
      do {
        if (!cursor.next()) return;
      } while (cursor.recordEnd <= at);
      if (!batch.includes(cursor.offset) || !this.#headerConditions.every(isMet)) continue;
      if (isEncoded?.(cursor) || this.#conditions.every(isMet)) yield cursor;
    }
  }

  /** No record that ends at or before this position can match; -1 if none can. */
  #firstPossible(bytes: Buffer, from: number, end: number): number {
    let latest = from;
    for (const alternatives of this.#searches) {
      let first = end;
      for (const search of alternatives) {
        const found = search.find(bytes, from, end);
        if (found >= 0 && found < first) first = found;
      }
      if (first === end) return -1;
      latest = Math.max(latest, first);
    }
    return latest;
  }
}

/** Whether key and value have their texts, each in its bytes or in its decoded JSON. */
export function matchesTexts(
  texts: FieldTexts,
  record: Parts<Buffer | null>,
  json: Parts<string | undefined>,
): boolean {
  const { text, key, value, ignoresCase = false, isKeyExact = false } = texts;
  const has = (part: 'key' | 'value', wanted: string, isExact = false): boolean => {
    const test = textTest(wanted, ignoresCase, isExact);
    return [json[part], record[part]?.toString('utf8')].some((form) => form !== undefined && test(form));
  };
  if (text && !has('key', text) && !has('value', text)) return false;
  if (value && !has('value', value)) return false;
  if (!key || has('key', key, isKeyExact)) return true;
  // The JSON of a string has quotes.
  return isKeyExact && json.key !== undefined && textTest(JSON.stringify(key), ignoresCase, true)(json.key);
}

function textTest(text: string, ignoresCase: boolean, isExact: boolean): (field: string) => boolean {
  // Upper case does not depend on the place of a letter in its word. The lower case of the Greek sigma does.
  const folded = (each: string): string => (ignoresCase ? each.toUpperCase() : each);
  const wanted = folded(text);
  const test = (form: string): boolean => (isExact ? folded(form) === wanted : folded(form).includes(wanted));
  return (field) => matchesWithEscapes(field, test);
}
