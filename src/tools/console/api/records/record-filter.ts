/**
 * Finds the records whose key, value or headers contain a text. It searches the bytes of a whole batch first, because most batches
 * contain no match, and then looks only at the records around the occurrences. A search that ignores case has to decode every field.
 */
import type { FetchedBatch } from '../../../../client/consumer/fetched-batch.ts';
import { BATCH_HEADER_BYTES } from '../../../../common/records/batch.ts';
import type { RecordCursor } from '../../../../common/records/record-cursor.ts';
import { BytesSearch } from './bytes-search.ts';

export interface FilterTexts {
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
export type FieldTexts = Pick<FilterTexts, 'key' | 'value'> & FilterOptions;

type Parts<T> = { readonly key?: T; readonly value?: T };

/** Examines the field at a position. The length of a null field is negative. */
type FieldTest = (bytes: Buffer, at: number, length: number) => boolean;
type Condition = (record: RecordCursor) => boolean;

export class RecordFilter {
  readonly #searches: BytesSearch[] = [];
  readonly #conditions: Condition[] = [];
  readonly #headerConditions: Condition[] = [];
  readonly #ignoresCase: boolean;

  /** A record has to match all texts. Null and an empty text match every record. */
  constructor({ key, value, header }: FilterTexts, { isKeyExact = false, ignoresCase = false }: FilterOptions = {}) {
    this.#ignoresCase = ignoresCase;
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
    if (this.#ignoresCase) {
      const wanted = text.toUpperCase();
      return (bytes, at, length) => length > 0 && upperCaseAt(bytes, at, length).includes(wanted);
    }
    const search = new BytesSearch(Buffer.from(text));
    this.#searches.push(search);
    return (bytes, at, length) => length > 0 && search.find(bytes, at, at + length) >= 0;
  }

  #equals(text: string): FieldTest {
    if (this.#ignoresCase) {
      const wanted = text.toUpperCase();
      return (bytes, at, length) => length > 0 && upperCaseAt(bytes, at, length) === wanted;
    }
    const contains = this.#contains(text);
    const wantedLength = Buffer.byteLength(text);
    return (bytes, at, length) => length === wantedLength && contains(bytes, at, length);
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
    for (const search of this.#searches) {
      const found = search.find(bytes, from, end);
      if (found < 0) return -1;
      latest = Math.max(latest, found);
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
  const folded = (text: string): string => (texts.ignoresCase ? text.toUpperCase() : text);
  return (['key', 'value'] as const).every((part) => {
    const wanted = folded(texts[part] ?? '');
    if (wanted === '') return true;
    const forms = [json[part], record[part]?.toString('utf8')].flatMap((form) =>
      form === undefined ? [] : folded(form),
    );
    if (part === 'value' || !texts.isKeyExact) return forms.some((form) => form.includes(wanted));
    // The JSON of a string has quotes.
    return forms.includes(wanted) || (json.key !== undefined && forms[0] === JSON.stringify(wanted));
  });
}

/** Upper case does not depend on the place of a letter in its word. The lower case of the Greek sigma does. */
function upperCaseAt(bytes: Buffer, at: number, length: number): string {
  return bytes.toString('utf8', at, at + length).toUpperCase();
}
