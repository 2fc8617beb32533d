/**
 * The segment that replaces a group of neighbouring segments. Its files are written as `.cleaned`, made durable,
 * renamed to `.swap`, and then take the place of the old ones synchronously. After a crash or power loss at any point,
 * the next start finds either all old segments or the new one (interrupted-swap.ts).
 */
import type { Offset, Timestamp } from '../../base/units.ts';
import * as batch from '../../records/batch.ts';
import { CorruptRecords } from '../../records/corrupt-records.ts';
import {
  CLEANED_SUFFIX,
  LOG_SUFFIX,
  OFFSET_INDEX_SUFFIX,
  offsetFileName,
  SEGMENT_SUFFIXES,
  SWAP_SUFFIX,
  TIME_INDEX_SUFFIX,
} from '../log/log-files.ts';
import type { LogState } from '../log/log-state.ts';
import { type AbortedTransaction, TRANSACTION_ENTRY_BYTES } from '../producers/transaction-index.ts';
import { OFFSET_ENTRY_BYTES } from '../segment/offset-index.ts';
import type { Segment } from '../segment/segment.ts';
import { TIME_ENTRY_BYTES } from '../segment/time-index.ts';

/** Sync after so many bytes. One large sync at the end would delay the syncs of the broker's logs. */
const SYNC_INTERVAL_BYTES = 16 * 2 ** 20;

export class CleanedSegment {
  readonly #log: LogState;
  readonly #replaced: readonly Segment[];
  readonly #segment: Segment;
  #unsyncedBytes = 0;

  /** Creates the files. Throws the system's error. */
  constructor(log: LogState, replaced: readonly Segment[]) {
    this.#log = log;
    this.#replaced = replaced;
    const { baseOffset } = replaced[0]!;
    // An earlier attempt may have left `.cleaned` files.
    for (const path of this.#unfinishedPaths(baseOffset)) log.fileSystem.remove(path);
    for (const kind of [LOG_SUFFIX, OFFSET_INDEX_SUFFIX, TIME_INDEX_SUFFIX]) {
      log.fileSystem.open(this.#path(kind, CLEANED_SUFFIX, baseOffset)).close();
    }
    this.#segment = log.segments.open(baseOffset, undefined, CLEANED_SUFFIX);
  }

  get size(): number {
    return this.#segment.size;
  }

  /** Writes whole batches. Rejects with the system's error. */
  async append(batches: Buffer, transactions: readonly AbortedTransaction[]): Promise<void> {
    const segment = this.#segment;
    for (const transaction of transactions) segment.transactionIndex.append(transaction);
    if (batches.length === 0) return;
    // After any failed write the file is removed.
    segment.write(batches, () => undefined);
    for (let at = 0; at < batches.length; at += batch.batchBytes(batches, at)) {
      if (!segment.canHold(batch.lastOffset(batches, at))) {
        throw new CorruptRecords(`offset ${batch.lastOffset(batches, at)} is too far from the segment's base`);
      }
      segment.added(batches, at);
    }
    this.#unsyncedBytes += batches.length;
    if (this.#unsyncedBytes < SYNC_INTERVAL_BYTES) return;
    this.#unsyncedBytes = 0;
    await this.#sync(segment.file);
  }

  async #sync(slot: Segment['file']): Promise<void> {
    const file = slot.borrow();
    try {
      await file.sync();
    } finally {
      slot.giveBack();
    }
  }

  /**
   * Completes the files and makes them durable. They keep the modification time of the replaced ones, for retention.
   */
  async finish(modifiedMs: Timestamp): Promise<void> {
    const segment = this.#segment;
    segment.seal();
    await this.#sync(segment.file);
    await this.#sync(segment.offsetIndex.file.slot);
    await this.#sync(segment.timeIndex.file.slot);
    if (segment.transactionIndex.count > 0) await segment.transactionIndex.sync();
    segment.retire();
    this.#log.fileSystem.setModifiedMs(segment.file.path, modifiedMs);
  }

  /**
   * Removes deleted files that a recent compaction of the same segments left. Otherwise `swapIn` would rename other
   * files over them, and replacing a large file blocks as long as removing it.
   */
  async removeLeftovers(): Promise<void> {
    const { fileSystem, partitionDirectory } = this.#log;
    for (const name of this.#replaced.flatMap((segment) => segment.deletedNames())) {
      const path = `${partitionDirectory.path}/${name}`;
      // Usually there are none. Check that first, because `removeAsync` waits for all earlier removals.
      if (fileSystem.exists(path)) await fileSystem.removeAsync(path);
    }
  }

  /** Once this resolves, recovery after a crash uses the new segment instead of the old ones. */
  async commit(): Promise<void> {
    for (const kind of SEGMENT_SUFFIXES) this.#rename(kind, CLEANED_SUFFIX, SWAP_SUFFIX);
    await this.#log.fileSystem.syncDirectoryAsync(this.#log.partitionDirectory.path);
  }

  /**
   * Puts the segment in the place of the old ones. Call after `commit`. Synchronous, so that no read sees segments of both.
   * After an error the log must fail, because its files and its memory may disagree.
   */
  swapIn(): void {
    const log = this.#log;
    const { baseOffset } = this.#segment;
    const names = this.#replaced.flatMap((segment) => {
      if (segment.baseOffset !== baseOffset) log.snapshots.remove(segment.baseOffset);
      segment.markDeleted();
      return segment.deletedNames();
    });
    // If the old names came back after a crash, beside the new segment, records would be in the log twice.
    log.fileSystem.syncDirectory(log.partitionDirectory.path);
    for (const kind of SEGMENT_SUFFIXES) this.#rename(kind, SWAP_SUFFIX, '');
    log.partitionDirectory.noteChange();
    log.segments.replace(this.#replaced, this.#successor());
    log.segments.removeLater(names);
  }

  #successor(): Segment {
    const { baseOffset, size, offsetIndex, timeIndex, transactionIndex } = this.#segment;
    return this.#log.segments.open(baseOffset, {
      log: size,
      offsetIndex: offsetIndex.count * OFFSET_ENTRY_BYTES,
      timeIndex: timeIndex.count * TIME_ENTRY_BYTES,
      transactionIndex: transactionIndex.count * TRANSACTION_ENTRY_BYTES,
    });
  }

  /** Removes the files. Only before `swapIn`. */
  async discard(): Promise<void> {
    const { baseOffset } = this.#segment;
    if (!this.#segment.file.isRetired) this.#segment.retire();
    // Revert `commit` synchronously: if the log is truncated and appended to next, recovery must not use the new
    // segment. Rename the log file last, because recovery treats a `.swap` index without its log file as left over from
    // a completed swap.
    for (const kind of SEGMENT_SUFFIXES.toReversed()) this.#rename(kind, SWAP_SUFFIX, CLEANED_SUFFIX);
    for (const path of this.#unfinishedPaths(baseOffset)) await this.#log.fileSystem.removeAsync(path);
  }

  #unfinishedPaths(baseOffset: Offset): string[] {
    return SEGMENT_SUFFIXES.map((kind) => this.#path(kind, CLEANED_SUFFIX, baseOffset));
  }

  #rename(kind: string, from: string, to: string): void {
    const { baseOffset } = this.#segment;
    const path = this.#path(kind, from, baseOffset);
    if (this.#log.fileSystem.exists(path)) this.#log.fileSystem.rename(path, this.#path(kind, to, baseOffset));
  }

  #path(kind: string, suffix: string, baseOffset: number): string {
    return `${this.#log.partitionDirectory.path}/${offsetFileName(baseOffset, kind)}${suffix}`;
  }
}
