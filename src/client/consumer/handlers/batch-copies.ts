import type { Offset } from '../../../common/base/units.ts';
import { type Deserializers, ReceivedRecord } from '../delivery/received-record.ts';
import type { FetchedBatch } from '../fetching/fetched-batch.ts';

/**
 * A copy of each stored batch from before its first handler ran. A handler may overwrite its record's bytes, and refetching
 * would miss a record that compaction or retention has since removed.
 */
export class BatchCopies {
  readonly #copies = new WeakMap<FetchedBatch, FetchedBatch>();
  /** The copy of a finished batch, kept for reuse. Allocating memory for each batch would cost more than the copy itself. */
  #spare: FetchedBatch | undefined;

  of({ whole }: FetchedBatch): FetchedBatch {
    let copy = this.#copies.get(whole);
    if (copy === undefined) {
      copy = whole.copy(this.#spare);
      this.#spare = undefined;
      this.#copies.set(whole, copy);
    }
    return copy;
  }

  release({ whole }: FetchedBatch): void {
    this.#spare = this.#copies.get(whole);
    this.#copies.delete(whole);
  }
}

/** The records from `first` up to `next` with new bytes and new deserialized values, because a handler may have changed them. */
export function readAgain<K, V>(
  copy: FetchedBatch,
  deserializers: Deserializers<K, V>,
  { first, next }: { readonly first: Offset; readonly next: Offset },
): ReceivedRecord<K, V>[] {
  if (copy.lastOffset < first || copy.baseOffset >= next) return [];
  const batch = copy.copy();
  const cursor = batch.cursor();
  const records: ReceivedRecord<K, V>[] = [];
  while (cursor.next()) {
    if (cursor.offset >= first) records.push(new ReceivedRecord(batch, cursor, deserializers));
    // The range ends with a record, and the one after it may be corrupt.
    if (cursor.offset + 1 >= next) break;
  }
  return records;
}
