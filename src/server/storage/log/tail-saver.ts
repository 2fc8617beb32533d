import { basename, dirname } from 'node:path';
import { assert } from '../../../common/base/assert.ts';
import { messageOf, systemErrorCode } from '../../../common/base/errors.ts';
import type { Offset } from '../../../common/base/units.ts';
import { uuidToBytes } from '../../../common/base/uuid.ts';
import { copyRangeSync } from '../../system/file-threads/copy-range.ts';
import { isOutOfDescriptors } from '../files/descriptor-shortage.ts';
import {
  DroppedTail,
  endsCopy,
  MAX_SAVED_BYTES,
  SAVING_ID_PREFIX,
  strayIdsOf,
  strayPath,
  type TailPart,
} from './dropped-tail.ts';
import type { LogParts } from './log-parts.ts';
import type { LogTrimmer } from './log-trimmer.ts';

/** Each step ends with an fsync, so that dirty pages do not pile up and stall the writes of other logs. */
const STEP_BYTES = 8 * 2 ** 20;
const RANDOM_BYTES = 4;
const TOPIC_ID_BYTES = 6;

type TailRange = Pick<DroppedTail, 'offset' | 'endOffset'>;

/** A deleted log that holds a tail. */
export interface UnsavedLog {
  /** What to rename the log to. Unlike a deleted log, a stray one is kept if the broker stops first. */
  readonly path: string;
  /** Call once the log is closed and renamed. Never rejects. */
  saveAndRemove(): Promise<void>;
}

interface Save {
  readonly tail: DroppedTail;
  readonly path: string;
  readonly isWanted: () => boolean;
  /** How much of the tail is durable in the copy. */
  bytes: number;
}

/**
 * Saves a follower's dropped tail in the file threads, and then truncates the log.
 *
 *     hold ─▶ wait for its turn ─▶ copy to `saving_OFFSET_END_EPOCH_TOPIC_RANDOM-stray` ─▶ truncate ─▶ rename to `RANDOM-stray`
 *
 * Invariant: after a crash at any step, the log or the copy has each record that is to be saved. A copy that still has its first name
 * does not count towards the partition's limit, and its name tells whether the log still has its records.
 *
 * It has no state: the log's offsets have the hold, and `WaitingTails` has the space that is kept for it.
 */
export class TailSaver {
  readonly #log: LogParts;
  readonly #trimmer: LogTrimmer;

  constructor(log: LogParts, trimmer: LogTrimmer) {
    this.#log = log;
    this.#trimmer = trimmer;
  }

  /**
   * Protects the records from `offset` on from compaction, retention and the deletion of the log. The hold survives a leader change,
   * and ends with a truncation or with `release`.
   */
  hold(offset: Offset): void {
    this.#log.offsets.heldTailFrom = offset;
    this.#log.waitingTails?.add(this.#log, this.#estimateBytes(offset));
  }

  /** Reads no file, because thousands of logs can hold their tails in one turn. */
  #estimateBytes(offset: Offset): number {
    const [first, ...later] = this.#log.segments.between(offset, Infinity);
    if (first === undefined) return 0;
    const end = later[0]?.baseOffset ?? this.#log.offsets.end;
    const share = Math.min(1, (end - offset) / Math.max(1, end - first.baseOffset));
    const bytes = later.reduce((sum, { size }) => sum + size, share * first.size);
    return Math.min(Math.ceil(bytes), MAX_SAVED_BYTES);
  }

  /** Call when the tail stays in the log: its replica leads the partition, or matches the leader. */
  release(): void {
    this.#log.offsets.heldTailFrom = undefined;
    this.#log.waitingTails?.remove(this.#log);
  }

  takeTurn(work: () => Promise<void>): Promise<void> {
    return this.#log.waitingTails?.takeTurn(work) ?? work();
  }

  /** Whether this log must not catch up now, to leave space for the tails of other logs. */
  mustPause(): boolean {
    return this.#log.waitingTails?.mustPause(this.#log) === true;
  }

  /**
   * Like `Log.truncateTo` with a copy. Call it in `takeTurn`, and append nothing meanwhile. Resolves with false, and leaves the log as it
   * is, if `isWanted` returns false or the log changes. Rejects with the I/O error.
   */
  async saveAndTruncate(offset: Offset, isWanted: () => boolean): Promise<boolean> {
    const { offsets, health, writes } = this.#log;
    assert(offsets.compactedTo <= offset, 'a tail that is saved was not compacted');
    this.hold(offset);
    writes.requireWritten();
    const { truncations, end } = offsets;
    const isUnchanged = (): boolean => health.isUsable && offsets.truncations === truncations && writes.end === end;
    let save: Save | undefined;
    try {
      const tail = new DroppedTail(this.#log, offset);
      if (!tail.shouldCopy()) return this.#trimmer.truncateSaved(offset, { isComplete: false });
      save = this.#newSave(tail, () => isWanted() && isUnchanged());
      await this.#copy(save);
      if (save.isWanted()) {
        this.#finish(save, (isComplete) => this.#trimmer.truncateSaved(offset, { isComplete }));
        return true;
      }
    } catch (error) {
      if (save?.isWanted() !== false) {
        if (!this.#mayRetry(error, save)) health.noteError(error, 'save the records of a truncation');
        if (save !== undefined) await this.#abandon(save.path, save.tail);
        throw error;
      }
    }
    await this.#abandon(save.path, save.tail);
    return false;
  }

  /** Call before the log is closed for its deletion. Returns undefined unless it holds a tail. */
  beforeDeletion(isWanted: () => boolean): UnsavedLog | undefined {
    const { offsets, health, logger, waitingTails } = this.#log;
    const offset = offsets.heldTailFrom;
    if (offset === undefined || !health.isUsable) return undefined;
    const range = { offset, endOffset: offsets.end };
    const path = this.#newPath(range);
    logger.warn('Keeping a deleted log until the records that its leader does not have are copied', { ...range, path });
    const report = (error: unknown): void =>
      logger.error('Cannot copy and remove a deleted log', { ...range, path, error: messageOf(error) });
    try {
      const save = this.#newSave(new DroppedTail(this.#log, offset), isWanted);
      const bytes = this.#estimateBytes(offset);
      const work = (): Promise<void> => this.#saveAndRemove(save, path).catch(report);
      return { path, saveAndRemove: () => waitingTails?.takeLastTurn(this.#log, bytes, work) ?? work() };
    } catch (error) {
      return { path, saveAndRemove: async () => report(error) };
    }
  }

  /** The next tail may need the space, so the log is removed within the turn. */
  async #saveAndRemove(save: Save, logPath: string): Promise<void> {
    if (save.isWanted() && save.tail.shouldCopy()) {
      await this.#copy(save);
      if (save.isWanted()) this.#finish(save);
    }
    if (save.isWanted()) await this.#log.fileSystem.removeTree(logPath);
  }

  /** An operator who tidies up stray logs may have removed the copy, which is no reason to take the log offline. */
  #mayRetry(error: unknown, save: Save | undefined): boolean {
    if (isOutOfDescriptors(error)) return true;
    return systemErrorCode(error) === 'ENOENT' && save !== undefined && !this.#log.fileSystem.exists(save.path);
  }

  #newSave(tail: DroppedTail, isWanted: () => boolean): Save {
    return { tail, path: this.#newPath(tail), isWanted, bytes: 0 };
  }

  #newPath(range: TailRange): string {
    return strayPath(this.#log, this.#idPrefix(range) + this.#log.random.bytes(RANDOM_BYTES).toString('hex'));
  }

  /** Stops early if the disk is full. */
  async #copy(save: Save): Promise<void> {
    const { fileSystem } = this.#log;
    const { tail, path } = save;
    try {
      fileSystem.makeDirectory(path);
      // Read once, because a disk that fills up releases its reserve, which is not meant for the copy.
      const maxBytes = fileSystem.usableBytes(path);
      for (const part of tail.parts) if (!(await this.#copyPart(save, part, maxBytes))) break;
    } catch (error) {
      if (!endsCopy(error)) throw error;
    }
    if (save.bytes > 0 && save.isWanted())
      await Promise.all([path, dirname(path)].map((each) => fileSystem.syncDirectoryAsync(each)));
  }

  async #copyPart(save: Save, { segment, fileName, from, length }: TailPart, maxBytes: number): Promise<boolean> {
    const { fileSystem, budget } = this.#log;
    for (let done = 0; done < length;) {
      const count = save.isWanted() ? Math.min(STEP_BYTES, length - done, maxBytes - save.bytes) : 0;
      if (count === 0) return false;
      const path = `${save.path}/${fileName}`;
      const range = { source: segment.file.path, from: from + done, length: count, path, to: done };
      await (fileSystem.copyRange?.(range) ??
        budget.next('saving a tail').then(() => copyRangeSync(range, fileSystem)));
      done += count;
      save.bytes += count;
    }
    return true;
  }

  /** Reports the copy, drops the originals, and gives the copy its final name. */
  #finish({ tail, path, bytes }: Save, dropOriginals?: (isComplete: boolean) => void): void {
    const { fileSystem, logger } = this.#log;
    const finalPath = tail.newCopyPath();
    const isComplete = tail.report(finalPath, bytes);
    dropOriginals?.(isComplete);
    try {
      if (fileSystem.exists(path)) fileSystem.rename(path, finalPath);
    } catch (error) {
      logger.warn('Cannot rename a copy of truncated records', { copy: path, error: messageOf(error) });
    }
  }

  /** Identifies the records of a range: two logs of a topic with the same epoch at an offset are equal up to there. */
  #idPrefix({ offset, endOffset }: TailRange): string {
    const { epochs, partitionDirectory } = this.#log;
    const topic = uuidToBytes(partitionDirectory.topicId ?? '')?.toString('hex', 0, TOPIC_ID_BYTES) ?? '';
    return `${SAVING_ID_PREFIX}_${offset}_${endOffset}_${epochs.epochOf(endOffset - 1)}_${topic}_`;
  }

  /** Handles the copies among the stray logs in `names` that a crash has interrupted. */
  settleInterrupted(names: readonly string[]): void {
    for (const id of strayIdsOf(this.#log, names)) {
      const [prefix, offset, endOffset] = id.split('_');
      if (prefix === SAVING_ID_PREFIX)
        void this.#abandon(strayPath(this.#log, id), { offset: Number(offset), endOffset: Number(endOffset) });
    }
  }

  /** Deletes a copy whose records are still in the log, and reports any other. Never rejects. */
  async #abandon(path: string, range: TailRange): Promise<void> {
    const { fileSystem, logger } = this.#log;
    try {
      if (!fileSystem.exists(path)) return;
      if (this.#hasRecords(path, range) || fileSystem.list(path).length === 0) await fileSystem.removeTree(path);
      else {
        logger.error('Copied committed records that the log no longer has, but the copy was interrupted', {
          offset: range.offset,
          endOffset: range.endOffset,
          copy: path,
          remedy: 'Inspect them with: sluice log dump. The copy may be incomplete, and the only one of these records.',
        });
      }
    } catch (error) {
      logger.warn('Cannot remove an abandoned copy of records', { copy: path, error: messageOf(error) });
    }
  }

  /** A log that has moved has passed its records and its hold on, and one that is being deleted saves what it holds. */
  #hasRecords(path: string, range: TailRange): boolean {
    const { offsets, health } = this.#log;
    const isWhole = Math.max(offsets.localStart, offsets.compactedTo) <= range.offset && range.endOffset <= offsets.end;
    return health.failure === undefined && isWhole && basename(path).includes(`.${this.#idPrefix(range)}`);
  }
}
