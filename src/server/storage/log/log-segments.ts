/**
 * The segments of a log, sorted by base offset. The last one is active: it receives the appends. Creates segment files
 * and deletes them; `SegmentRoller`, `LogTrimmer` and recovery decide when.
 */

import { assert } from '../../../common/base/assert.ts';
import type { Offset } from '../../../common/base/units.ts';
import { LOG_SUFFIX, offsetFileName, SEGMENT_SUFFIXES, TRANSACTION_INDEX_SUFFIX } from '../base/log-files.ts';
import type { CompletedTransaction } from '../producers/producer-state.ts';
import type { IndexMemory } from '../segment/index-memory.ts';
import type { OpenFiles } from '../segment/open-files.ts';
import { Segment } from '../segment/segment.ts';
import { TailPositions } from '../segment/tail-positions.ts';
import type { AbortedTransaction } from '../segment/transaction-index.ts';
import type { Uses } from './log-context.ts';
import type { LogHealth } from './log-health.ts';

/** Lengths of a segment's files. */
export interface SegmentFileBytes {
  readonly log: number;
  readonly offsetIndex: number;
  readonly timeIndex: number;
  readonly transactionIndex?: number;
}

const NO_TRANSACTIONS: readonly AbortedTransaction[] = [];
const NO_BYTES: SegmentFileBytes = { log: 0, offsetIndex: 0, timeIndex: 0 };

interface SegmentedLog
  extends Uses<'partitionDirectory' | 'snapshots' | 'config' | 'fileSystem' | 'clock' | 'logger' | 'random'> {
  readonly health: LogHealth;
  readonly files: OpenFiles;
  readonly indexes: IndexMemory;
}

export class LogSegments {
  /** Positions of the newest batches, which are in the active segment. */
  readonly tail = new TailPositions();
  readonly #log: SegmentedLog;
  #all: readonly Segment[] = [];
  /** Files are removed one at a time, so that thousands of them do not crowd reads and fsyncs out of the thread pool. */
  #removals: Promise<void> = Promise.resolve();

  constructor(log: SegmentedLog) {
    this.#log = log;
  }

  /** Every change makes a new array, so asynchronous work can iterate over this one. Empty only during recovery. */
  get all(): readonly Segment[] {
    return this.#all;
  }

  get active(): Segment {
    const last = this.#all.at(-1);
    assert(last !== undefined, 'an open log has an active segment');
    return last;
  }

  /**
   * Base offset of the oldest segment. Below the log's start offset if DeleteRecords removed a part of that segment.
   */
  get firstOffset(): Offset {
    return this.#all[0]!.baseOffset;
  }

  get sizeBytes(): number {
    let total = 0;
    for (const segment of this.#all) total += segment.size;
    return total;
  }

  /** Index of the segment that `offset` belongs to, or -1 if all segments begin above it. */
  indexOf(offset: Offset): number {
    let low = 0;
    let high = this.#all.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (this.#all[middle]!.baseOffset <= offset) low = middle + 1;
      else high = middle;
    }
    return low - 1;
  }

  /** The segment that holds `offset`, and all later ones. */
  from(offset: Offset): readonly Segment[] {
    return this.#all.slice(Math.max(0, this.indexOf(offset)));
  }

  /** The segment that holds `from` and the later ones that begin below `to`. */
  between(from: Offset, to: Offset): readonly Segment[] {
    if (from >= to) return [];
    return this.from(from).filter((segment) => segment.baseOffset < to);
  }

  /** Replaces the whole list. */
  set(segments: readonly Segment[]): void {
    this.#all = segments;
    this.tail.reset();
  }

  /** Makes `segment` the active one. */
  add(segment: Segment): void {
    this.set([...this.#all, segment]);
  }

  /** Takes the `count` oldest segments out of the log. The active one must stay. */
  removeOldest(count: number): void {
    assert(count < this.#all.length, 'the active segment stays');
    this.#all = this.#all.slice(count);
  }

  /** Replaces a run of adjacent segments with the segment that compaction produced from them. */
  replace(replaced: readonly Segment[], segment: Segment): void {
    const first = this.#all.indexOf(replaced[0]!);
    // The active segment is never compacted, so the tail positions stay valid.
    this.#all = this.#all.toSpliced(first, replaced.length, segment);
  }

  /** A segment object for files with these lengths and `suffix` at the end of their names. Adds nothing to the log. */
  open(baseOffset: Offset, bytes: SegmentFileBytes = NO_BYTES, suffix = ''): Segment {
    return new Segment(
      {
        partitionDirectory: this.#log.partitionDirectory,
        baseOffset,
        suffix,
        logBytes: bytes.log,
        offsetIndexBytes: bytes.offsetIndex,
        timeIndexBytes: bytes.timeIndex,
        transactionIndexBytes: bytes.transactionIndex,
        jitterMs: this.#jitterMs(),
        indexIntervalBytes: this.#log.config.indexIntervalBytes,
        createdMs: this.#log.clock.monotonicMs(),
      },
      this.#log,
    );
  }

  #jitterMs(): number {
    const { segmentJitterMs, segmentMs } = this.#log.config;
    const bound = Math.min(segmentJitterMs, segmentMs);
    return bound <= 0 ? 0 : Math.floor(this.#log.random.fraction() * bound);
  }

  /** Creates the files of a segment. Adds nothing to the log. Throws the I/O error and then leaves no file. */
  create(baseOffset: Offset): Segment {
    const { fileSystem, logger, partitionDirectory } = this.#log;
    const paths = SEGMENT_SUFFIXES.map((suffix) => `${partitionDirectory.path}/${offsetFileName(baseOffset, suffix)}`);
    for (const path of paths) {
      if (!fileSystem.exists(path)) continue;
      logger.warn('Replacing a file that a new segment needs', { file: path });
      fileSystem.remove(path);
    }
    try {
      for (const path of paths) {
        // Like Kafka, create the transaction index only with the first aborted transaction.
        if (!path.endsWith(TRANSACTION_INDEX_SUFFIX)) fileSystem.open(path).close();
      }
    } catch (error) {
      for (const path of paths) fileSystem.remove(path);
      throw error;
    }
    partitionDirectory.noteChange();
    return this.open(baseOffset);
  }

  /** Renames the files of segments that are no longer in the log, and removes them with `removeLater`. */
  delete(segments: readonly Segment[], delayMs?: number): void {
    const names: string[] = [];
    for (const segment of segments) {
      names.push(this.#log.snapshots.markDeleted(segment.baseOffset));
      segment.markDeleted();
      names.push(...segment.deletedNames());
    }
    this.#log.partitionDirectory.noteChange();
    this.removeLater(names, delayMs);
  }

  /** Removes files, by default after file.delete.delay.ms. If the process ends first, the next startup removes them. */
  removeLater(names: readonly string[], delayMs = this.#log.config.fileDeleteDelayMs): void {
    const remove = (): void => {
      this.#removals = this.#removals.then(() => this.#remove(names));
    };
    this.#log.clock.after(delayMs, remove, { keepsProcessAlive: false });
  }

  /** Runs on the thread pool: removing a cached 1 GiB file would block the event loop for 250 ms. Never rejects. */
  async #remove(names: readonly string[]): Promise<void> {
    const { partitionDirectory, health } = this.#log;
    try {
      // Remove the `.log` files first: on a full disk, only they can overtake a change that is waiting for space.
      for (const name of new Set([...names.filter((each) => each.includes(LOG_SUFFIX)), ...names])) {
        if (health.isClosed) return;
        await this.#log.fileSystem.removeAsync(`${partitionDirectory.path}/${name}`);
      }
    } catch (error) {
      if (!health.isClosed) health.noteError(error, 'remove deleted segments');
    }
  }

  /**
   * The aborted transactions with records in `from` .. `to` (exclusive), sorted by marker, like Kafka's
   * collectAbortedTransactions. `to` must not be above the last stable offset. The result may include transactions
   * whose records compaction removed.
   */
  abortedTransactions(from: Offset, to: Offset): readonly AbortedTransaction[] {
    let aborted: AbortedTransaction[] | undefined;
    for (let index = Math.max(0, this.indexOf(from)); index < this.#all.length; index++) {
      const { transactionIndex } = this.#all[index]!;
      if (transactionIndex.count === 0) continue;
      aborted ??= [];
      if (transactionIndex.collect(from, to, aborted)) break;
    }
    return aborted ?? NO_TRANSACTIONS;
  }

  /**
   * Like `abortedTransactions`, for a read that started at `from` and ended at `position` of the segment at `index`,
   * below `limit`.
   */
  abortedTransactionsOfRead(
    from: Offset,
    { index, position, limit }: { readonly index: number; readonly position: number; readonly limit: Offset },
  ): readonly AbortedTransaction[] {
    // Most logs have none. Then the end offset of the read need not be searched for.
    let withAborts = index;
    while (this.#all[withAborts]?.transactionIndex.count === 0) withAborts++;
    if (withAborts === this.#all.length) return NO_TRANSACTIONS;
    const segment = this.#all[index]!;
    let to = Math.min(limit, this.#all[index + 1]?.baseOffset ?? limit);
    if (position < segment.size) to = Math.min(to, segment.offsetIndex.offsetFrom(position) ?? to);
    return this.abortedTransactions(from, to);
  }

  /** Adds an aborted transaction to the index of `segment`, which holds its marker. */
  indexTransaction(segment: Segment, completed: CompletedTransaction): void {
    if (!completed.aborted) return;
    // The first entry creates the file.
    if (segment.transactionIndex.count === 0) this.#log.partitionDirectory.noteChange();
    segment.transactionIndex.append(completed);
  }
}
