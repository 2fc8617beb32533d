/**
 * The transaction index of a segment (`<base>.txnindex`): the aborted transactions whose marker is in the segment,
 * which consumers of committed records must skip. There is no file if there are none. Big endian, 34 bytes per entry,
 * as Kafka's AbortedTxn, sorted by marker:
 *
 *   0 version int16 = 0 | 2 producer id int64 | 10 first offset int64 | 18 offset of the marker int64
 *   26 last stable offset once the transaction had ended int64
 */
import { readInt64, writeInt64 } from '../../../common/base/bytes/big-endian.ts';
import { countWhile } from '../../../common/base/collections/binary-search.ts';
import type { FileSystem } from '../../../common/base/files/file-system.ts';
import type { Offset, ProducerId } from '../../../common/base/units.ts';
import { EntryFile } from './entry-file.ts';
import type { IndexMemory } from './index-memory.ts';
import type { FileSlot } from './open-files.ts';

export const TRANSACTION_ENTRY_BYTES = 34;
export const TRANSACTION_INDEX_VERSION = 0;
const PRODUCER_ID_AT = 2;
const FIRST_OFFSET_AT = 10;
const LAST_OFFSET_AT = 18;
const LAST_STABLE_OFFSET_AT = 26;

export interface AbortedTransaction {
  readonly producerId: ProducerId;
  readonly firstOffset: Offset;
  /** Offset of the abort marker. */
  readonly lastOffset: Offset;
  /** The last stable offset after this transaction ended. */
  readonly lastStableOffset: Offset;
}

/** The entry at `at`, whatever its version. */
export function decodeAbortedTransaction(bytes: Buffer, at: number): AbortedTransaction & { readonly version: number } {
  return {
    version: bytes.readInt16BE(at),
    producerId: readInt64(bytes, at + PRODUCER_ID_AT),
    firstOffset: readInt64(bytes, at + FIRST_OFFSET_AT),
    lastOffset: readInt64(bytes, at + LAST_OFFSET_AT),
    lastStableOffset: readInt64(bytes, at + LAST_STABLE_OFFSET_AT),
  };
}

function encodeAbortedTransaction(transaction: AbortedTransaction, bytes: Buffer, at: number): void {
  bytes.writeInt16BE(TRANSACTION_INDEX_VERSION, at);
  writeInt64(bytes, transaction.producerId, at + PRODUCER_ID_AT);
  writeInt64(bytes, transaction.firstOffset, at + FIRST_OFFSET_AT);
  writeInt64(bytes, transaction.lastOffset, at + LAST_OFFSET_AT);
  writeInt64(bytes, transaction.lastStableOffset, at + LAST_STABLE_OFFSET_AT);
}

export class TransactionIndex {
  readonly file: EntryFile;
  readonly #base: Offset;
  /** Entries changed since the last sync. */
  dirty = false;
  /** The file had only whole entries when it was opened. */
  #isWhole: boolean;
  /** The marker of the last entry. Undefined if there is none, or until the entries of an existing file are read. */
  #lastMarker: Offset | undefined;
  /** The value of `#lastMarker` when the index last became dirty. */
  #syncedMarker: Offset | undefined;
  #isNew = false;

  constructor(
    options: { readonly slot: FileSlot; readonly baseOffset: Offset; readonly fileBytes: number },
    memory: IndexMemory,
  ) {
    this.#base = options.baseOffset;
    this.#isWhole = options.fileBytes % TRANSACTION_ENTRY_BYTES === 0;
    this.file = new EntryFile({ ...options, entryBytes: TRANSACTION_ENTRY_BYTES }, memory);
  }

  get count(): number {
    return this.file.count;
  }

  /** Whether there is no file, or an empty one. */
  get isBlank(): boolean {
    return this.count === 0 && this.#isWhole;
  }

  /**
   * A lower bound on the marker offset of the last durable entry, for the aborts checkpoint. Recovery uses it to detect
   * that the file has lost entries. Undefined if the index is empty. Does no I/O.
   */
  get checkpointOffset(): Offset | undefined {
    if (this.count === 0) return undefined;
    return (this.dirty ? this.#syncedMarker : this.#lastMarker) ?? this.#base;
  }

  /** Takes the last marker from an index with the same entries, so that the file need not be read. */
  inheritFrom(other: TransactionIndex): void {
    this.#lastMarker = other.#lastMarker;
  }

  /** Adds a transaction whose marker is above all others here. If the disk is full, the next flush reports that. */
  append(transaction: AbortedTransaction): void {
    this.#isNew ||= this.count === 0;
    const at = this.file.beginEntry();
    encodeAbortedTransaction(transaction, this.file.newEntryBytes, at);
    this.file.added();
    if (!this.dirty) this.#syncedMarker = this.#lastMarker;
    this.#lastMarker = transaction.lastOffset;
    this.dirty = true;
    this.file.tryFlush();
  }

  at(entry: number): AbortedTransaction {
    return {
      producerId: this.file.int64(entry, PRODUCER_ID_AT),
      firstOffset: this.file.int64(entry, FIRST_OFFSET_AT),
      lastOffset: this.file.int64(entry, LAST_OFFSET_AT),
      lastStableOffset: this.file.int64(entry, LAST_STABLE_OFFSET_AT),
    };
  }

  /** All of them, sorted by marker. */
  *entries(): Iterable<AbortedTransaction> {
    for (let entry = 0; entry < this.count; entry++) yield this.at(entry);
  }

  /**
   * Adds the transactions with records in `fetchOffset` .. `upperBound` (exclusive) to `found`. Returns true if later
   * segments have no more, because all transactions below `upperBound` have ended by the last entry.
   */
  collect(fetchOffset: Offset, upperBound: Offset, found: AbortedTransaction[]): boolean {
    if (this.count === 0) return false;
    this.file.wasSearched = true;
    for (let entry = this.#firstEndingAt(fetchOffset); entry < this.count; entry++) {
      if (this.file.int64(entry, FIRST_OFFSET_AT) < upperBound) found.push(this.at(entry));
      if (this.file.int64(entry, LAST_STABLE_OFFSET_AT) >= upperBound) return true;
    }
    return false;
  }

  /** The first entry whose marker is at `offset` or later. */
  #firstEndingAt(offset: Offset): number {
    return countWhile(this.count, (entry) => this.file.int64(entry, LAST_OFFSET_AT) < offset);
  }

  /** The last transaction whose marker is below `offset`. */
  lastBefore(offset: Offset): AbortedTransaction | undefined {
    const count = this.#firstEndingAt(offset);
    return count === 0 ? undefined : this.at(count - 1);
  }

  /** Removes the transactions whose marker is at `offset` or later. */
  truncateTo(offset: Offset): void {
    const kept = this.#firstEndingAt(offset);
    if (kept === this.count) return;
    this.#lastMarker = this.lastBefore(offset)?.lastOffset;
    this.#syncedMarker = undefined;
    this.file.truncate(kept);
    this.dirty = true;
  }

  /** Removes all entries. An existing file is kept, but emptied. */
  clear(): void {
    const existed = !this.isBlank;
    this.file.truncate(0);
    this.#lastMarker = undefined;
    this.#syncedMarker = undefined;
    if (existed) {
      this.file.trim();
      this.dirty = true;
    }
    this.#isWhole = true;
  }

  /** Replaces the file atomically and durably. Rejects with the I/O error. */
  async replace(transactions: readonly AbortedTransaction[], fileSystem: FileSystem): Promise<void> {
    const content = Buffer.alloc(transactions.length * TRANSACTION_ENTRY_BYTES);
    for (const [entry, transaction] of transactions.entries()) {
      encodeAbortedTransaction(transaction, content, entry * TRANSACTION_ENTRY_BYTES);
    }
    await fileSystem.replaceFileAsync(this.file.slot.path, content);
    this.file.replacedBy(content);
    this.#lastMarker = transactions.at(-1)?.lastOffset;
    this.#isWhole = true;
    this.dirty = false;
  }

  /** Whether the entries are valid for a segment that ends at `end`, and reach the `checkpointOffset` that was stored. */
  isPlausible(end: Offset, checkpointed?: Offset): boolean {
    if (!this.#isWhole) return false;
    let previous = this.#base - 1;
    for (let entry = 0; entry < this.count; entry++) {
      const { firstOffset, lastOffset, lastStableOffset } = this.at(entry);
      if (this.file.entry(entry).readInt16BE(0) !== TRANSACTION_INDEX_VERSION) return false;
      if (lastOffset <= previous || lastOffset >= end || firstOffset < 0 || firstOffset >= lastOffset) return false;
      if (!(lastStableOffset >= 0 && lastStableOffset <= end)) return false;
      previous = lastOffset;
    }
    if (this.count > 0) this.#lastMarker = previous;
    return checkpointed === undefined || previous >= checkpointed;
  }

  /** Makes all entries durable. Resolves with whether the file is new, so that its name is not durable. Rejects with the I/O error. */
  async sync(): Promise<boolean> {
    this.file.flush();
    const file = this.file.slot.borrow();
    const isNew = this.#isNew;
    this.dirty = this.#isNew = false;
    try {
      await file.sync();
      return isNew;
    } finally {
      this.file.slot.giveBack();
    }
  }
}
