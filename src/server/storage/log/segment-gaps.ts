/**
 * Tracks where offsets may legitimately be missing between two segments, so that recovery can distinguish a gap from
 * the lost tail of a segment.
 *
 * A roll names the new segment after the log end offset, so gaps that a follower replicates lie inside segments. Gaps
 * between segments come from compaction, and rarely from a roll. Before such a gap appears, the segments below it are
 * made durable, and an empty file `sluice-gaps-below-OFFSET` records that. The file moves with the partition's
 * directory, and needs no space on a full disk. A log that compaction has never affected has no such file.
 */

import type { Offset } from '../../../common/base/units.ts';
import * as batch from '../../../common/records/batch.ts';
import { offsetsAfterPrefix } from '../base/log-files.ts';
import type { Uses } from './log-context.ts';
import { type SyncParts, syncNow } from './sync-now.ts';

type GapParts = SyncParts & Uses<'config'>;

/** Records that a log should have, and whose files are gone. */
export interface LostRecords {
  /** The offset after the last lost record. */
  readonly endOffset: Offset;
  /** The lost records were the newest in the log, so a leader has to skip their offsets. */
  readonly wereLast: boolean;
}

const FILE_PREFIX = 'sluice-gaps-below-';

export class SegmentGaps {
  readonly #log: GapParts;
  /** The offsets in the names of the files, ascending. A crash can leave several, and the highest wins. */
  #files: Offset[];
  /** Kafka or an earlier version may have rolled the segments up to this one. They record no gaps. */
  #inheritedTo: Offset = 0;
  #hasCompactedBatches = false;
  #lost: LostRecords[] = [];

  constructor(log: GapParts, fileNames: readonly string[]) {
    this.#log = log;
    this.#files = storedGapLimits(fileNames);
  }

  #stored(): Offset | undefined {
    return this.#files.at(-1);
  }

  /** Whether the log has the marker file. If so, a gap that is not `isKnown` means lost records. */
  get isRecorded(): boolean {
    return this.#stored() !== undefined;
  }

  /** Whether anything suggests that the log was compacted, here or by another replica. */
  get mayBeCompacted(): boolean {
    return this.#hasCompactedBatches || this.#log.offsets.cleanedTo !== undefined || this.#log.config.compactPolicy;
  }

  /** Whether a gap before the segment at `baseOffset` is known to be legitimate. */
  isKnown(baseOffset: Offset): boolean {
    return baseOffset <= this.#limit();
  }

  #limit(): Offset {
    const recorded = this.#stored() ?? (this.mayBeCompacted ? this.#inheritedTo : 0);
    return Math.max(recorded, this.#log.offsets.cleanedTo ?? 0);
  }

  /** The latest known losses, until the log start offset passes them. */
  get lost(): LostRecords[] {
    return this.#lost.filter(({ endOffset }) => endOffset > this.#log.offsets.localStart);
  }

  /** The end offset that the log had before it lost its newest records, or 0. A truncation gives up those offsets. */
  get endBeforeLoss(): Offset {
    if (this.#lost.length === 0 || this.#log.offsets.truncations > 0) return 0;
    return this.#lost.find(({ wereLast }) => wereLast)?.endOffset ?? 0;
  }

  noteLost(lost: LostRecords): void {
    const isAlike = ({ wereLast }: LostRecords) => wereLast === lost.wereLast;
    if (lost.endOffset > (this.#lost.find(isAlike)?.endOffset ?? 0))
      this.#lost = [...this.#lost.filter((each) => !isAlike(each)), lost];
  }

  /**
   * Call before a follower appends `bytes` at `end`. In a log with compacted batches but no marker file, recovery would take a
   * lost tail for a gap. Throws the I/O error.
   */
  prepareCopy(bytes: Buffer, end: Offset): void {
    if (this.isRecorded) return;
    for (let at = 0, previousEnd = end; at < bytes.length; at += batch.batchBytes(bytes, at)) {
      this.noteBatch(bytes, at, previousEnd);
      previousEnd = batch.lastOffset(bytes, at) + 1;
    }
    if (this.#hasCompactedBatches) this.forbidNewGaps();
  }

  /** `previousEnd` is the end offset before the batch. */
  noteBatch(bytes: Buffer, at: number, previousEnd: Offset): void {
    this.#hasCompactedBatches ||= batch.showsCompaction(bytes, at, previousEnd);
  }

  /** Recovery has accepted all present segments. */
  noteRecovered(): void {
    this.#inheritedTo = this.#log.segments.active.baseOffset;
  }

  /** Call before a roll. For most logs, this writes to disk at most once. Throws the I/O error. */
  prepareRoll(baseOffset: Offset): void {
    if (!this.#leavesGap(baseOffset)) {
      this.forbidNewGaps();
      return;
    }
    const { segments, offsets, health } = this.#log;
    health.runDeferred();
    syncNow(this.#log, segments.from(offsets.recoveryPoint), { doing: 'make the log durable', withNames: true });
    this.#storeNow(baseOffset);
  }

  /** From now on, recovery treats a gap after the active segment as data loss. Throws the I/O error. */
  forbidNewGaps(): void {
    const { baseOffset } = this.#log.segments.active;
    // After a truncation, both limits can be too high.
    this.#inheritedTo = Math.min(this.#inheritedTo, baseOffset);
    if (this.isRecorded || this.mayBeCompacted) this.#storeNow(Math.min(this.#limit(), baseOffset));
  }

  #leavesGap(baseOffset: Offset): boolean {
    const { offsets, segments } = this.#log;
    if (baseOffset > offsets.end) return true;
    // A truncation can end the log inside a gap.
    if (offsets.truncations === 0 || segments.tail.find(baseOffset - 1) !== undefined) return false;
    return segments.active.search(baseOffset - 1).outcome === 'absent';
  }

  /** Call before compaction replaces the segments below `offset`, which must be durable. Rejects with the I/O error. */
  async allowBelow(offset: Offset): Promise<void> {
    const { fileSystem } = this.#log;
    const limit = Math.max(this.#limit(), offset);
    if (limit === this.#stored()) return;
    await fileSystem.replaceFileAsync(this.#path(limit), Buffer.alloc(0));
    // A roll may have stored another limit meanwhile.
    this.#files = [...new Set([...this.#files, limit])].sort((left, right) => left - right);
    for (const lower of this.#files.splice(0, this.#files.length - 1)) await fileSystem.removeAsync(this.#path(lower));
  }

  #storeNow(limit: Offset): void {
    const stored = this.#stored();
    if (limit === stored) return;
    const { fileSystem, partitionDirectory } = this.#log;
    for (const lower of this.#files.slice(0, -1)) fileSystem.remove(this.#path(lower));
    const exists = stored !== undefined && fileSystem.exists(this.#path(stored));
    if (exists) fileSystem.rename(this.#path(stored), this.#path(limit));
    else fileSystem.open(this.#path(limit)).close();
    this.#files = [limit];
    fileSystem.syncDirectory(partitionDirectory.path);
  }

  #path(limit: Offset): string {
    return `${this.#log.partitionDirectory.path}/${FILE_PREFIX}${limit}`;
  }
}

/** The offsets in the names of the gap files, in ascending order. */
export function storedGapLimits(fileNames: readonly string[]): Offset[] {
  return offsetsAfterPrefix(fileNames, FILE_PREFIX);
}
