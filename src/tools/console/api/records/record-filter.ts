/**
 * Finds records whose key, value or headers contain a string. Most batches have no match, so it scans the raw bytes of
 * the whole batch first and only inspects the records around each occurrence.
 */
import type { FetchedBatch } from '../../../../client/consumer/fetching/fetched-batch.ts';
import { BATCH_HEADER_BYTES } from '../../../../common/records/batch.ts';
import type { RecordCursor } from '../../../../common/records/record-cursor.ts';
import { splitHeaderTerm } from '../../../inspect/search/search-line.ts';
import { SearchedText } from '../../../inspect/search/searched-text.ts';
import type { SearchTexts } from '../../../inspect/search/text-filter.ts';
import { BytesSearch } from './bytes-search.ts';
import { PatternSearch } from './pattern-search.ts';

/** Examines the field at a position. The length of a null field is negative. */
type FieldTest = (bytes: Buffer, at: number, length: number) => boolean;
type Condition = (record: RecordCursor) => boolean;

export class RecordFilter {
  /** A matching record must satisfy at least one search in every list. */
  readonly #searches: (BytesSearch | PatternSearch)[][] = [];
  readonly #conditions: Condition[] = [];
  readonly #headerConditions: Condition[] = [];
  readonly #ignoresCase: boolean;

  constructor({ text, key, value, header, isKeyExact = false, ignoresCase = false }: SearchTexts) {
    this.#ignoresCase = ignoresCase;
    if (text) {
      const has = this.#contains(text);
      this.#conditions.push((record) => {
        const { bytes } = record;
        let isFound = has(bytes, record.keyAt, record.keyLength) || has(bytes, record.valueAt, record.valueLength);
        if (isFound || record.headerCount === 0) return isFound;
        record.forEachHeader((keyAt, keyLength, valueAt, valueLength) => {
          isFound ||= has(bytes, keyAt, keyLength) || has(bytes, valueAt, valueLength);
        });
        return isFound;
      });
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
    const wanted = new SearchedText(text, this.#ignoresCase);
    const hasClue = this.#hasClue(wanted);
    return (bytes, at, length) => hasClue(bytes, at, length) && wanted.isInRange(bytes, at, at + length);
  }

  #equals(text: string): FieldTest {
    if (text === '') return (_bytes, _at, length) => length === 0;
    const wanted = new SearchedText(text, this.#ignoresCase);
    const hasClue = this.#hasClue(wanted);
    return (bytes, at, length) => hasClue(bytes, at, length) && wanted.equals(bytes.subarray(at, at + length));
  }

  #hasClue({ clues }: SearchedText): FieldTest {
    if (clues === undefined) return (_bytes, _at, length) => length > 0;
    const searches = clues.map((clue) => (clue instanceof RegExp ? new PatternSearch(clue) : new BytesSearch(clue)));
    this.#searches.push(searches);
    return (bytes, at, length) => {
      if (length <= 0) return false;
      for (const search of searches) if (search.find(bytes, at, at + length) >= 0) return true;
      return false;
    };
  }

  #addHeader(header: string): void {
    const [name, value] = splitHeaderTerm(header);
    const isName = name === '' ? () => true : this.#equals(name);
    const isValue = value === undefined ? () => true : this.#equals(value);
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
   * caller examines them with a `TextFilter` once they are decoded. Throws CorruptRecords.
   */
  *matches(batch: FetchedBatch, isEncoded?: Condition): Generator<RecordCursor, void, void> {
    const skipsRecords = isEncoded === undefined || this.#conditions.length === 0;
    const cursor = batch.cursor();
    const { bytes, recordEnd: start } = cursor;
    const end = batch.codec === 0 ? start + batch.byteLength - BATCH_HEADER_BYTES : bytes.length;
    const isMet = (condition: Condition): boolean => condition(cursor);
    for (;;) {
      const at = this.#firstPossible(bytes, cursor.recordEnd, end);
      if (at === Infinity && skipsRecords) return;
      do {
        if (!cursor.next()) return;
      } while (cursor.recordEnd <= at && (skipsRecords || !isEncoded(cursor)));
      if (!batch.includes(cursor.offset) || !this.#headerConditions.every(isMet)) continue;
      if (isEncoded?.(cursor) || this.#conditions.every(isMet)) yield cursor;
    }
  }

  /** No record that ends at or before this position can match; Infinity if none can. */
  #firstPossible(bytes: Buffer, from: number, end: number): number {
    let latest = from;
    for (const alternatives of this.#searches) {
      let first = end;
      for (const search of alternatives) {
        const found = search.find(bytes, from, end);
        if (found >= 0 && found < first) first = found;
      }
      if (first === end) return Infinity;
      latest = Math.max(latest, first);
    }
    return latest;
  }
}
