/**
 * One segment of a log: a file of batches with its offset, time and transaction indexes. `Log` decides when to roll and
 * what to delete. Files are opened and indexes loaded on use: see `OpenFiles` and `IndexMemory`.
 */
import type { Clock } from '../../../common/base/clock.ts';
import { systemErrorCode } from '../../../common/base/errors.ts';
import type { FileHandle, FileSystem } from '../../../common/base/files/file-system.ts';
import type { Offset, Timestamp } from '../../../common/base/units.ts';
import { BATCH_HEADER_BYTES, batchBytes, lastOffset, NO_TIMESTAMP } from '../../../common/records/batch.ts';
import { BatchHeader } from '../../../common/records/batch-header.ts';
import { matchesChecksum } from '../../../common/records/bounds.ts';
import { bytesForTimestamp, headerTimestamp, largestTimestamp } from '../../../common/records/max-timestamp.ts';
import { libc } from '../../system/process/libc.ts';
import {
  CLEANED_SUFFIX,
  DELETED_SUFFIX,
  LOG_SUFFIX,
  OFFSET_INDEX_SUFFIX,
  offsetFileName,
  SEGMENT_SUFFIXES,
  TIME_INDEX_SUFFIX,
  TRANSACTION_INDEX_SUFFIX,
} from '../base/log-files.ts';
import { isSegmentMissing, segmentMissing } from '../base/storage-errors.ts';
import { BatchCursor, nextBatch } from './batch-cursor.ts';
import { type BatchSearch, searchBatch } from './batch-search.ts';
import type { IndexMemory } from './index-memory.ts';
import { MAX_RELATIVE_OFFSET, OffsetIndex } from './offset-index.ts';
import type { DirectoryPath, FileSlot, OpenFiles } from './open-files.ts';
import { largestInRange, largestInTail, readTimeEntries, warmTail } from './segment-times.ts';
import { TimeIndex, type TimestampOffset } from './time-index.ts';
import { TransactionIndex } from './transaction-index.ts';

export interface SegmentDependencies {
  readonly fileSystem: FileSystem;
  readonly files: OpenFiles;
  readonly indexes: IndexMemory;
}

export interface SegmentOptions {
  readonly partitionDirectory: DirectoryPath;
  readonly baseOffset: Offset;
  /** Suffix of the file names while compaction writes the segment or swaps it in. */
  readonly suffix?: string;
  /** Lengths of the files. */
  readonly logBytes: number;
  readonly offsetIndexBytes: number;
  readonly timeIndexBytes: number;
  /** 0 if there is no such file. */
  readonly transactionIndexBytes?: number;
  /** How much earlier than segment.ms this segment is closed. */
  readonly jitterMs: number;
  readonly indexIntervalBytes: number;
  /** On the monotonic clock. */
  readonly createdMs: number;
}

/** Read ahead again when less than this remains of the last read-ahead. */
const MIN_CACHED_BYTES = 2 ** 20;

export class Segment {
  readonly baseOffset: Offset;
  readonly file: FileSlot;
  readonly offsetIndex: OffsetIndex;
  readonly timeIndex: TimeIndex;
  readonly transactionIndex: TransactionIndex;
  readonly jitterMs: number;
  createdMs: number;
  /** Size of the complete batches. The file is longer only after a failed write. */
  size: number;
  /** Batches were appended since the last sync. */
  dirty = false;
  /** A `sync` is running or has failed. The kernel reports a write error to only one fsync, so the success of another one proves nothing. */
  hasUnconfirmedSync = false;
  /** The position from which this process has appended. */
  #appendedFrom: number;
  /** The last range that was read ahead. */
  #cachedFrom = 0;
  #cachedTo = 0;
  #bytesSinceIndexEntry = 0;
  #largest: TimestampOffset | undefined;
  /** The time index is known to be incomplete, so `#largest` may be too low. */
  #lacksTimes = false;
  #timesRepair: Promise<void> | undefined;
  #firstTimestamp: Timestamp | undefined;
  readonly #indexIntervalBytes: number;
  readonly #partitionDirectory: DirectoryPath;
  readonly #fileSystem: FileSystem;
  #isOffsetIndexChecked = false;
  #isTimeIndexChecked = false;
  #hasIndexes = true;

  constructor(options: SegmentOptions, dependencies: SegmentDependencies) {
    const { partitionDirectory, baseOffset, suffix = '' } = options;
    const { files, indexes } = dependencies;
    const slot = (kind: string): FileSlot =>
      files.slot(partitionDirectory, offsetFileName(baseOffset, kind) + suffix, {
        mustExist: kind === LOG_SUFFIX && suffix !== CLEANED_SUFFIX,
      });
    this.baseOffset = baseOffset;
    this.size = options.logBytes;
    this.jitterMs = options.jitterMs;
    this.createdMs = options.createdMs;
    this.#appendedFrom = options.logBytes;
    this.file = slot(LOG_SUFFIX);
    this.offsetIndex = new OffsetIndex(
      {
        slot: slot(OFFSET_INDEX_SUFFIX),
        baseOffset,
        fileBytes: options.offsetIndexBytes,
      },
      indexes,
    );
    this.timeIndex = new TimeIndex(
      {
        slot: slot(TIME_INDEX_SUFFIX),
        baseOffset,
        fileBytes: options.timeIndexBytes,
      },
      indexes,
    );
    this.transactionIndex = new TransactionIndex(
      {
        slot: slot(TRANSACTION_INDEX_SUFFIX),
        baseOffset,
        fileBytes: options.transactionIndexBytes ?? 0,
      },
      indexes,
    );
    this.#indexIntervalBytes = options.indexIntervalBytes;
    this.#partitionDirectory = partitionDirectory;
    this.#fileSystem = dependencies.fileSystem;
    this.#isOffsetIndexChecked = options.offsetIndexBytes === 0 && options.logBytes === 0;
    this.#isTimeIndexChecked = this.#isOffsetIndexChecked;
    if (options.logBytes === 0) this.#largest = { timestamp: NO_TIMESTAMP, offset: baseOffset };
  }

  /** Whether the indexes can store `last`, which they do relative to the base offset. */
  canHold(last: Offset): boolean {
    return last - this.baseOffset <= MAX_RELATIVE_OFFSET;
  }

  /**
   * Writes batches at the end of the file. Call `added` for each of them afterwards. If the write fails, truncates the
   * file to its old size and throws the I/O error. If that fails too, calls `onTornWrite` first: then the file ends
   * with a partial write and must not be used anymore.
   */
  write(bytes: Uint8Array, onTornWrite: () => void): void {
    const file = this.file.use();
    // Set it first, because a partial write that was truncated again must be synced as well.
    this.dirty = true;
    try {
      file.writeSync([bytes], this.size);
    } catch (error) {
      try {
        file.truncateSync(this.size);
      } catch {
        onTornWrite();
      }
      throw error;
    }
  }

  /** Updates size, timestamps and indexes for the batch at `at` in `bytes`, which is at the end of the file. */
  added(bytes: Buffer, at: number, header = new BatchHeader().read(bytes, at)): void {
    const timestamp = header.isTimestampLargest ? header.timestamp : largestTimestamp(bytes, at);
    const { lastOffset: last, batchBytes: size } = header;
    const largest = this.largestTimestamp();
    if (timestamp > largest.timestamp) this.#largest = { timestamp, offset: last };
    if (this.size === 0) this.#firstTimestamp = header.timestamp;
    if (this.#bytesSinceIndexEntry > this.#indexIntervalBytes) {
      this.offsetIndex.append(last, this.size);
      const newest = this.largestTimestamp();
      this.timeIndex.append(newest.timestamp, newest.offset);
      this.#bytesSinceIndexEntry = 0;
    }
    this.#bytesSinceIndexEntry += size;
    this.size += size;
  }

  /** Largest timestamp, and the last offset of the batch that has it; (-1, base offset) if no record has one. */
  largestTimestamp(): TimestampOffset {
    if (this.#largest === undefined) {
      if (!this.#isTimeIndexChecked && !this.timeIndex.hasPlausibleEnds()) this.rebuildIndexes();
      this.#largest ??= this.#storedLargest();
    }
    return this.#largest;
  }

  #storedLargest(): TimestampOffset {
    const indexed = this.timeIndex.lastEntry();
    try {
      const largest = largestInTail(this.file.use(), this.#tail(), indexed);
      this.#lacksTimes = largest !== indexed;
      return largest;
    } catch (error) {
      // Retention must still be able to delete a segment whose file was removed externally.
      if (isSegmentMissing(error)) return indexed;
      throw error;
    }
  }

  /** The batches from the last entry of the offset index on. */
  #tail(): { readonly from: number; readonly to: number } {
    return { from: Math.max(0, this.offsetIndex.lastPosition()), to: this.size };
  }

  /** Whether `loadLargest` would read the whole segment. Known after `largestTimestamp`. */
  get lacksTimes(): boolean {
    return this.#lacksTimes;
  }

  /** Reads what `largestTimestamp` needs on the thread pool, and rebuilds a time index that is incomplete. */
  async loadLargest(): Promise<void> {
    if (this.#largest === undefined) {
      await Promise.all([this.timeIndex.file.warmEnds(), this.offsetIndex.file.warmEnds()]);
      await this.#whileBorrowed((file) => warmTail(file, this.#tail()));
      if (this.file.isRetired) return;
      this.largestTimestamp();
    }
    if (!this.#lacksTimes) return;
    this.#timesRepair ??= this.#whileBorrowed((file) => this.#repairTimes(file)).finally(() => {
      this.#timesRepair = undefined;
    });
    await this.#timesRepair;
  }

  async #whileBorrowed(use: (file: FileHandle) => Promise<void>): Promise<void> {
    if (this.file.isRetired) return;
    try {
      const file = this.borrow();
      try {
        await use(file);
      } finally {
        this.file.giveBack();
      }
    } catch (error) {
      // A search reports it if it needs the segment.
      if (!isSegmentMissing(error)) throw error;
    }
  }

  async #repairTimes(file: FileHandle): Promise<void> {
    const { size } = this;
    const entries = await readTimeEntries(file, size, this.#indexIntervalBytes);
    if (!this.#lacksTimes || this.size !== size || this.file.isRetired) return;
    this.timeIndex.clear();
    this.timeIndex.file.trim();
    for (const { timestamp, offset } of entries) this.timeIndex.append(timestamp, offset);
    this.#largest = this.timeIndex.lastEntry();
    this.#lacksTimes = false;
    this.timeIndex.file.flush();
  }

  /**
   * The largest timestamp. Falls back to the file's modification time if no record has a timestamp, or not all are
   * known.
   */
  retentionTimestamp(): Timestamp {
    const timestamp = Number(this.largestTimestamp().timestamp);
    return timestamp >= 0 && !this.#lacksTimes ? timestamp : Math.max(timestamp, this.modifiedMs());
  }

  modifiedMs(): Timestamp {
    try {
      return Math.floor(this.#fileSystem.modifiedMs(this.file.path));
    } catch (error) {
      throw systemErrorCode(error) === 'ENOENT' ? segmentMissing(this.file.path, error) : error;
    }
  }

  /** Time from the first batch to `timestamp`; if it has none, time since the segment was created. */
  ageMs(timestamp: Timestamp, clock: Clock): number {
    const first = this.firstTimestamp();
    return first >= 0 ? timestamp - first : clock.monotonicMs() - this.createdMs;
  }

  /** Largest timestamp of the first batch, or -1. */
  firstTimestamp(): Timestamp {
    if (this.#firstTimestamp === undefined && this.size > 0) {
      const header = Buffer.allocUnsafe(BATCH_HEADER_BYTES);
      const length = this.file.use().readSync(header, 0);
      this.#firstTimestamp = length === BATCH_HEADER_BYTES ? headerTimestamp(header, 0) : NO_TIMESTAMP;
    }
    return this.#firstTimestamp ?? NO_TIMESTAMP;
  }

  /** Finds the first batch whose last offset is `offset` or higher. */
  search(offset: Offset): BatchSearch {
    this.check();
    const from = this.offsetIndex.positionFor(offset);
    return searchBatch(this.file.use(), offset, { from, to: this.size });
  }

  /** Position of the batch that `search` finds, or the segment's size if there is none. */
  positionOf(offset: Offset): number {
    const result = this.search(offset);
    return result.outcome === 'found' ? result.position : this.size;
  }

  /** Checks the offset index once if an earlier process wrote it, and rebuilds it if it is corrupt. */
  check(): void {
    if (this.#isOffsetIndexChecked) return;
    if (!this.offsetIndex.isPlausible(this.size)) this.rebuildIndexes();
    this.#isOffsetIndexChecked = true;
  }

  /** Like `check`, for the time index. */
  checkTimes(): void {
    if (this.#isTimeIndexChecked) return;
    if (!this.timeIndex.isPlausible()) this.rebuildIndexes();
    this.#isTimeIndexChecked = true;
  }

  /** The index files are missing or corrupt. They must be rebuilt before the first search. */
  distrustIndexes(): void {
    this.#hasIndexes = false;
  }

  get hasIndexes(): boolean {
    return this.#hasIndexes;
  }

  /** Whether a search needs no read of an index file. */
  get isReady(): boolean {
    return this.#isOffsetIndexChecked && this.offsetIndex.file.inMemory;
  }

  /** Rebuilds the offset and time index from the batch headers. */
  rebuildIndexes(): void {
    const { size } = this;
    const cursor = new BatchCursor({ from: 0, to: size, need: bytesForTimestamp });
    // Open the file first, so that a failure to open it leaves the indexes and timestamps as they were.
    const file = this.borrow();
    try {
      this.clearIndexes();
      while (nextBatch(cursor, file)) this.added(cursor.bytes, cursor.at);
      this.finishIndexes();
    } finally {
      this.size = size;
      this.file.giveBack();
    }
  }

  /** Clears indexes, timestamps and size. To restore them, call `added` for each batch from the first on. */
  clearIndexes(): void {
    // Small logs have empty index files, and recovering thousands of them should not open those.
    const mustTrim = !this.#hasIndexes || this.offsetIndex.count + this.timeIndex.count > 0;
    this.#isOffsetIndexChecked = true;
    this.#isTimeIndexChecked = true;
    this.#hasIndexes = true;
    this.#lacksTimes = false;
    this.offsetIndex.file.truncate(0);
    this.timeIndex.clear();
    if (mustTrim) {
      this.offsetIndex.file.trim();
      this.timeIndex.file.trim();
    }
    this.#largest = { timestamp: NO_TIMESTAMP, offset: this.baseOffset };
    this.#firstTimestamp = undefined;
    this.#bytesSinceIndexEntry = 0;
    this.size = 0;
  }

  /**
   * Position after the batch that ends before `offset`. Undefined if that batch is missing or corrupt, or an earlier process
   * left corrupt indexes.
   */
  positionToResume(offset: Offset): number | undefined {
    if (!this.#hasIndexes || !this.offsetIndex.isPlausible(this.size) || !this.timeIndex.isPlausible())
      return undefined;
    const cursor = new BatchCursor({ from: this.offsetIndex.positionFor(offset - 1), to: this.size, need: batchBytes });
    while (nextBatch(cursor, this.file.use())) {
      const { bytes, at, size, position } = cursor;
      if (!matchesChecksum(bytes, at)) return undefined;
      const next = lastOffset(bytes, at) + 1;
      if (next >= offset) return next === offset ? position + size : undefined;
    }
    return undefined;
  }

  /** Like `clearIndexes`, but only from `position` on, where the batch with `offset` begins. */
  resumeAt(offset: Offset, position: number): void {
    this.#isOffsetIndexChecked = true;
    this.#isTimeIndexChecked = true;
    this.offsetIndex.truncateTo(offset);
    this.timeIndex.truncateTo(offset);
    this.transactionIndex.truncateTo(offset);
    this.offsetIndex.file.trim();
    this.timeIndex.file.trim();
    this.#bytesSinceIndexEntry = 0;
    this.size = position;
    this.#largest = this.#scanLargest();
  }

  /** Completes the indexes: adds the largest timestamp, and writes all entries to the files. */
  finishIndexes(): void {
    this.indexLargestTimestamp();
    this.offsetIndex.file.flush();
    this.timeIndex.file.flush();
    this.transactionIndex.file.flush();
  }

  indexLargestTimestamp(): void {
    const { timestamp, offset } = this.largestTimestamp();
    this.timeIndex.append(timestamp, offset);
  }

  /** See `EntryFile.defersEntries`. */
  deferIndexEntries(defers: boolean): void {
    this.offsetIndex.file.defersEntries = defers;
    this.timeIndex.file.defersEntries = defers;
    this.transactionIndex.file.defersEntries = defers;
  }

  get hasDirtyIndexes(): boolean {
    return this.offsetIndex.file.isDirty || this.timeIndex.file.isDirty;
  }

  /** Makes the indexes durable. Recovery trusts those of segments below the recovery point. */
  async syncIndexes(): Promise<void> {
    await this.offsetIndex.file.sync();
    await this.timeIndex.file.sync();
  }

  /** Like `syncIndexes`, but synchronous. */
  syncIndexesNow(): void {
    this.offsetIndex.file.syncNow();
    this.timeIndex.file.syncNow();
  }

  /** Completes the indexes and releases their append buffers, because the segment is closed. */
  seal(): void {
    this.finishIndexes();
    this.offsetIndex.file.seal();
    this.timeIndex.file.seal();
    this.transactionIndex.file.seal();
  }

  /** The base offset of the batch that holds `offset`, or `offset` if none does. */
  batchStartAt(offset: Offset): Offset {
    const result = this.search(offset);
    return result.outcome === 'found' ? Math.min(offset, result.baseOffset) : offset;
  }

  /** Removes the batches from `end` on, which is not inside a batch. May be retried after an error. */
  truncateTo(end: Offset, nowMs: number): void {
    const result = this.search(end);
    if (result.outcome === 'found') {
      const { position } = result;
      this.file.use().truncateSync(position);
      this.size = position;
      this.#appendedFrom = Math.min(this.#appendedFrom, position);
      this.#cachedTo = Math.min(this.#cachedTo, position);
      this.dirty = true;
    }
    this.offsetIndex.truncateTo(end);
    this.timeIndex.truncateTo(end);
    this.transactionIndex.truncateTo(end);
    this.#bytesSinceIndexEntry = 0;
    if (this.size === 0) {
      this.createdMs = nowMs;
      this.#firstTimestamp = undefined;
    }
    this.#largest = this.#scanLargest();
  }

  /** Uses the time index, and reads only the headers of the batches after its last entry. */
  #scanLargest(): TimestampOffset {
    const indexed = this.timeIndex.lastEntry();
    this.#lacksTimes = false;
    return largestInRange(
      this.file.use(),
      { from: this.offsetIndex.positionFor(indexed.offset), to: this.size },
      indexed,
    );
  }

  /** The files were renamed, and have no `suffix` anymore. */
  useFinalNames(): void {
    this.file.name = offsetFileName(this.baseOffset, LOG_SUFFIX);
    this.offsetIndex.file.slot.name = offsetFileName(this.baseOffset, OFFSET_INDEX_SUFFIX);
    this.timeIndex.file.slot.name = offsetFileName(this.baseOffset, TIME_INDEX_SUFFIX);
    this.transactionIndex.file.slot.name = offsetFileName(this.baseOffset, TRANSACTION_INDEX_SUFFIX);
  }

  /** Renames the files to `.deleted` and closes them. Readers that have borrowed the log file can still use it. */
  markDeleted(): void {
    for (const suffix of SEGMENT_SUFFIXES) {
      const path = `${this.#partitionDirectory.path}/${offsetFileName(this.baseOffset, suffix)}`;
      if (this.#fileSystem.exists(path)) this.#fileSystem.rename(path, path + DELETED_SUFFIX);
    }
    this.retire();
  }

  /** Names of the files after `markDeleted`. Some may not exist. */
  deletedNames(): string[] {
    return SEGMENT_SUFFIXES.map((suffix) => offsetFileName(this.baseOffset, suffix) + DELETED_SUFFIX);
  }

  /** Closes the files, now or when the last borrower gives them back, and releases the indexes. */
  retire(): void {
    this.file.retire();
    this.offsetIndex.file.slot.retire();
    this.timeIndex.file.slot.retire();
    this.transactionIndex.file.slot.retire();
    this.offsetIndex.file.evict();
    this.timeIndex.file.evict();
    this.transactionIndex.file.evict();
  }

  /** Makes the batches durable. Rejects with the I/O error. */
  async sync(): Promise<void> {
    if (!this.dirty || this.file.isRetired) return;
    const file = this.borrow();
    this.dirty = false;
    this.hasUnconfirmedSync = true;
    try {
      await file.sync();
      this.hasUnconfirmedSync = false;
    } finally {
      this.file.giveBack();
    }
  }

  /** Whether a sync of the batches or an index has work to do. */
  get isUnsynced(): boolean {
    return this.dirty || this.hasDirtyIndexes || this.transactionIndex.dirty;
  }

  /** The whole volume was synced. */
  noteSynced(): void {
    this.dirty = false;
    this.offsetIndex.file.isDirty = false;
    this.timeIndex.file.isDirty = false;
    this.transactionIndex.dirty = false;
  }

  /** Whether the bytes from `position` on were appended or read ahead, and the kernel has not evicted them since. */
  isCached(position: number): boolean {
    if (!this.#wasLoaded(position)) return false;
    const fd = this.file.openDescriptor;
    return fd < 0 || libc?.isResident(fd, position, Math.min(this.size - position, MIN_CACHED_BYTES)) !== false;
  }

  #wasLoaded(position: number): boolean {
    if (position >= this.#appendedFrom) return true;
    if (position < this.#cachedFrom || position >= this.#cachedTo) return false;
    return this.#cachedTo >= Math.min(this.size, this.#appendedFrom) || this.#cachedTo - position >= MIN_CACHED_BYTES;
  }

  /** These bytes were read ahead. */
  noteCached(from: number, to: number): void {
    this.#cachedFrom = from;
    this.#cachedTo = to;
  }

  /** The log file for asynchronous work. Call `file.giveBack` afterwards. */
  borrow(): FileHandle {
    return this.file.borrow();
  }
}

/** Describes a corrupt batch. `LogHealth` recognizes repeated damage by this text. */
export function corruptBatchAt({ file }: Segment, position: number): string {
  return `${file.path} has a corrupt batch at position ${position}`;
}
