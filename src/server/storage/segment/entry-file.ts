/**
 * A file of fixed-size entries that grows only at its end: the base of all indexes. New entries collect in memory, in
 * the tail, and are written 64 at a time. The file is loaded when a search first needs it, and `IndexMemory` may evict
 * it again. A crash loses only the tail, and recovery rebuilds the indexes of every segment that was not flushed.
 * Unlike Kafka's, index files are not preallocated. The tail and the content are long-lived, so they are not in Node's buffer pool.
 */

import { assert } from '../../../common/base/assert.ts';
import { readExactInt64, readInt64 } from '../../../common/base/bytes/big-endian.ts';
import type { Int64 } from '../../../common/base/bytes/int64.ts';
import { SluiceError } from '../../../common/base/errors.ts';
import type { QueuedJob } from '../files/directory-writer.ts';
import type { IndexMemory } from './index-memory.ts';
import type { FileSlot } from './open-files.ts';

const TAIL_ENTRIES = 64;
const EMPTY: Buffer = Buffer.alloc(0);

export class EntryFile {
  readonly entryBytes: number;
  readonly slot: FileSlot;
  wasSearched = false;
  /** The file was changed since the last sync. */
  isDirty = false;
  /** New entries stay in memory, because the caller writes them in a thread: see `unwritten`. */
  defersEntries = false;
  readonly #memory: IndexMemory;
  /** Length of the file. */
  #written: number;
  /** The file's content in its first `#written` bytes; undefined if it is not in memory. */
  #content: Buffer | undefined;
  /** Entries that are not in the file yet. */
  #tail: Buffer = EMPTY;
  #tailBytes = 0;
  #runningSyncs = 0;

  constructor(
    options: { readonly slot: FileSlot; readonly entryBytes: number; readonly fileBytes: number },
    memory: IndexMemory,
  ) {
    this.slot = options.slot;
    this.entryBytes = options.entryBytes;
    this.#written = options.fileBytes - (options.fileBytes % options.entryBytes);
    this.#memory = memory;
    if (this.#written === 0) this.#content = EMPTY;
  }

  get count(): number {
    return (this.#written + this.#tailBytes) / this.entryBytes;
  }

  get heldBytes(): number {
    return this.#content?.length ?? 0;
  }

  /** Whether a search needs no read of the file. */
  get inMemory(): boolean {
    return this.#content !== undefined;
  }

  evict(): void {
    const held = this.heldBytes;
    if (held === 0) return;
    this.#content = undefined;
    this.#memory.changed(this, -held);
  }

  /** Loads the file if it is not in memory. */
  load(): void {
    if (this.#content !== undefined) return;
    const content = Buffer.allocUnsafeSlow(this.#written);
    this.#keep(content, this.slot.use().readSync(content, 0));
  }

  /** Like `load`, but on the thread pool. */
  async loadAsync(): Promise<void> {
    if (this.#content !== undefined || this.slot.isRetired) return;
    const content = Buffer.allocUnsafeSlow(this.#written);
    const file = this.slot.borrow();
    try {
      const length = await file.read(content, 0);
      // If entries were added or removed meanwhile, the next search loads the file.
      if (this.#content === undefined && content.length === this.#written) this.#keep(content, length);
    } finally {
      this.slot.giveBack();
    }
  }

  /** A copy of all entries, read on the thread pool. For the index of a closed segment. */
  async readAll(): Promise<Buffer> {
    if (!this.inMemory) await this.loadAsync();
    if (this.slot.isRetired) throw new SluiceError('STORAGE_FAILED', `${this.slot.path} was closed or deleted`);
    this.load();
    return Buffer.concat([this.#content!.subarray(0, this.#written), this.#tail.subarray(0, this.#tailBytes)]);
  }

  #keep(content: Buffer, length: number): void {
    if (length < content.length) {
      // The file is shorter than expected. Without its last entries a search only starts earlier.
      this.#written = length - (length % this.entryBytes);
    }
    this.#content = content;
    this.#memory.changed(this, content.length);
  }

  int32(entry: number, at: number): number {
    const position = entry * this.entryBytes + at;
    if (position >= this.#written) return this.#tail.readInt32BE(position - this.#written);
    if (this.#content === undefined) this.load();
    return this.#content!.readInt32BE(position);
  }

  int64(entry: number, at: number): number {
    const position = entry * this.entryBytes + at;
    if (position >= this.#written) return readInt64(this.#tail, position - this.#written);
    if (this.#content === undefined) this.load();
    return readInt64(this.#content!, position);
  }

  exactInt64(entry: number, at: number): Int64 {
    const value = this.int64(entry, at);
    return Number.isSafeInteger(value) ? value : readExactInt64(this.entry(entry), at);
  }

  /** The bytes of the last entry, or undefined if there is none. Does not load the file. */
  last(): Buffer | undefined {
    return this.count === 0 ? undefined : this.entry(this.count - 1);
  }

  /** The bytes of one entry. Does not load the file. */
  entry(number: number): Buffer {
    const position = number * this.entryBytes;
    if (position >= this.#written) {
      return this.#tail.subarray(position - this.#written, position - this.#written + this.entryBytes);
    }
    if (this.#content !== undefined) return this.#content.subarray(position, position + this.entryBytes);
    const entry = Buffer.alloc(this.entryBytes);
    this.slot.use().readSync(entry, position);
    return entry;
  }

  /** Reads the first and the last entry on the thread pool, so that they are in the page cache. */
  async warmEnds(): Promise<void> {
    if (this.#written === 0 || this.#content !== undefined) return;
    const entry = Buffer.allocUnsafe(this.entryBytes);
    const file = this.slot.borrow();
    try {
      await file.read(entry, 0);
      await file.read(entry, Math.max(0, this.#written - this.entryBytes));
    } finally {
      this.slot.giveBack();
    }
  }

  /** To add an entry, write it to `newEntryBytes` at the returned position and call `added`. */
  beginEntry(): number {
    if (this.#tailBytes === this.#tail.length) this.#emptyTail();
    return this.#tailBytes;
  }

  get newEntryBytes(): Buffer {
    return this.#tail;
  }

  added(): void {
    this.#tailBytes += this.entryBytes;
  }

  #emptyTail(): void {
    const blockBytes = TAIL_ENTRIES * this.entryBytes;
    this.tryFlush();
    if (this.#tailBytes < this.#tail.length) return;
    const larger = Buffer.allocUnsafeSlow(Math.max(blockBytes, 2 * this.#tail.length));
    this.#tail.copy(larger, 0, 0, this.#tailBytes);
    this.#tail = larger;
  }

  /** Writes the tail to the file, unless it `defersEntries`. */
  tryFlush(): void {
    try {
      if (!this.defersEntries) this.flush();
    } catch {
      // The records are written, so a full disk must not fail the append. The entries stay in memory until the flush at
      // the next roll or close, which reports an error.
    }
  }

  get hasUnwritten(): boolean {
    return this.#tailBytes > 0;
  }

  get isFlushDue(): boolean {
    return this.#tailBytes >= TAIL_ENTRIES * this.entryBytes;
  }

  /** What `flush` would write. Add no entry until `noteWritten`. */
  unwritten(): { readonly bytes: Buffer; readonly position: number } {
    return { bytes: this.#tail.subarray(0, this.#tailBytes), position: this.#written };
  }

  /** Writes the tail to the file. Throws the I/O error and then leaves everything as it was. */
  flush(): void {
    if (this.#tailBytes === 0) return;
    const { bytes, position } = this.unwritten();
    this.slot.use().writeSync([bytes], position);
    this.noteWritten(bytes, position);
  }

  noteWritten(entries: Buffer, position: number): void {
    this.isDirty = true;
    // A flush or a repair has written the entries meanwhile.
    if (position !== this.#written || entries.length !== this.#tailBytes) return;
    if (this.#content !== undefined) this.#extend(entries);
    this.#written += entries.length;
    this.#tailBytes = 0;
    if (this.#tail.length > TAIL_ENTRIES * this.entryBytes) this.#tail = EMPTY;
  }

  #extend(entries: Buffer): void {
    const needed = this.#written + entries.length;
    if (needed <= this.#content!.length) {
      entries.copy(this.#content!, this.#written);
      return;
    }
    const before = this.#content!;
    const larger = Buffer.allocUnsafeSlow(Math.max(needed, before.length * 2));
    before.copy(larger, 0, 0, this.#written);
    entries.copy(larger, this.#written);
    this.#content = larger;
    this.#memory.changed(this, larger.length - before.length);
  }

  /** Releases the tail, because no entry follows. Call after `flush`. */
  seal(): void {
    assert(this.#tailBytes === 0, 'an index is flushed before it is sealed');
    this.#tail = EMPTY;
  }

  /** Keeps the first `count` entries. */
  truncate(count: number): void {
    const bytes = count * this.entryBytes;
    if (bytes >= this.#written) {
      this.#tailBytes = Math.min(this.#tailBytes, bytes - this.#written);
      return;
    }
    this.slot.use().truncateSync(bytes);
    this.isDirty = true;
    this.#written = bytes;
    this.#tailBytes = 0;
    if (bytes === 0) {
      this.evict();
      this.#content = EMPTY;
    }
  }

  /** The file was replaced by another one with `content`. */
  replacedBy(content: Buffer): void {
    this.slot.close();
    this.evict();
    this.#written = content.length;
    this.#tailBytes = 0;
    this.isDirty = false;
    this.#content = content;
    this.#memory.changed(this, content.length);
  }

  /** Truncates the file to `count` entries if it is longer, because Kafka preallocated it or a write was incomplete. */
  trim(): void {
    const file = this.slot.use();
    if (file.size() === this.#written) return;
    file.truncateSync(this.#written);
    this.isDirty = true;
  }

  /** Makes the file durable if it was changed. Rejects with the I/O error. */
  async sync(): Promise<void> {
    if (!this.isDirty || this.slot.isRetired) return;
    const file = this.slot.borrow();
    this.isDirty = false;
    this.#runningSyncs++;
    try {
      await file.sync();
    } finally {
      this.#runningSyncs--;
      this.slot.giveBack();
    }
  }

  /** Like `sync`, but synchronous. Does not rely on an fsync that is still running. */
  syncNow(): void {
    if (!this.isDirty && this.#runningSyncs === 0) return;
    this.slot.use().syncNow();
    this.isDirty = false;
  }
}

/** Writes the entries that an index has in memory. They stay there if that fails. Throws the I/O error. */
export function flushJob(index: EntryFile): QueuedJob {
  const file = index.slot.borrow();
  const { bytes, position } = index.unwritten();
  return {
    begin: () => ({ kind: 'write', file, parts: [bytes], position, isAppend: false }),
    finish: (result) => {
      if (result !== undefined && result.error === undefined) index.noteWritten(bytes, position);
      index.slot.giveBack();
    },
  };
}
