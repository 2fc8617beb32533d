import { assert } from '../../../common/base/assert.ts';
import type { Offset } from '../../../common/base/units.ts';
import type { EpochStart } from '../base/checkpoint-file.ts';
import { isTransient } from '../base/storage-errors.ts';
import { requireDescriptors } from '../files/descriptor-shortage.ts';
import type { ProducerEntry } from '../producers/producer-entry.ts';
import type { Segment } from '../segment/segment.ts';
import { keepRecords } from './keep-records.ts';
import { epochsBetween } from './leader-epochs.ts';
import type { LogParts } from './log-parts.ts';
import { rebuildProducers } from './producer-replay.ts';

/** The state that a replica would have after replicating the records from `startOffset` up to `offset`. */
export interface TierStart {
  readonly startOffset: Offset;
  /** The base offset of the first local segment. */
  readonly offset: Offset;
  readonly epochs: readonly EpochStart[];
  readonly producers: readonly ProducerEntry[];
}

/**
 * The only class that takes records out of an open log: for retention, compaction and truncation. Its callers decide what to
 * remove, and `LogOffsets` asserts that they may. Files change in an order that leaves a valid log after a crash at any point.
 */
export class LogTrimmer {
  /** Set while `.swap` files may exist, which recovery would use to undo a truncation. Reverts or completes that swap. */
  settleSwap: (() => void) | undefined;
  readonly #parts: LogParts;

  constructor(parts: LogParts) {
    this.#parts = parts;
  }

  /** Hides the records below `offset`, even if the log is unusable or `offset` is above the high watermark. */
  advanceStart(offset: Offset): void {
    const { offsets, checkpoints, epochs, producers } = this.#parts;
    offsets.advanceStart(offset);
    checkpoints.startAdvanced();
    epochs.truncateFromStart(offsets.start);
    producers.replicatedUpTo(offsets.start);
  }

  /** With `isLocal`, the records stay in tiered storage. */
  deleteOldest(count: number, { isLocal }: { readonly isLocal?: boolean }): void {
    const { segments, offsets, roller, snapshots, config } = this.#parts;
    offsets.assertDeletableBelow(segments.all[count]?.baseOffset ?? offsets.end);
    if (count === segments.all.length) roller.roll(offsets.end);
    const deleted = segments.all.slice(0, count);
    segments.removeOldest(count);
    if (isLocal === true) offsets.advanceLocalStart(segments.firstOffset);
    else if (config.tier === undefined) this.advanceStart(segments.firstOffset);
    segments.delete(deleted);
    // The snapshot from a clean shutdown lies between the base offsets of two segments.
    snapshots.removeBelow(segments.firstOffset);
  }

  /** Replaces adjacent closed segments with the one that compaction has made of them. */
  replace(replaced: readonly Segment[], compacted: Segment): void {
    const { segments, snapshots } = this.#parts;
    for (const segment of replaced) {
      if (segment.baseOffset !== compacted.baseOffset) snapshots.remove(segment.baseOffset);
      segment.markDeleted();
    }
    segments.replace(replaced, compacted);
  }

  truncateTo(offset: Offset, { mayBeCommitted = false } = {}): boolean {
    const { writes, offsets, epochs } = this.#parts;
    assert(offset >= 0, 'a log is not truncated to a negative offset');
    writes.requireWritten();
    const isTruncated = offset < offsets.end;
    const keepsCopy = mayBeCommitted || offset < offsets.highWatermark;
    if (isTruncated)
      this.#truncate(() => this.#truncateTo(offset, () => keepsCopy && keepRecords(this.#parts, offset)));
    // A leader that appended nothing may have left an epoch at the log's end that the next leader does not know.
    else epochs.truncateFromEnd(offsets.end);
    return isTruncated;
  }

  /** For records that `TailSaver` has copied, or has decided not to copy. */
  truncateSaved(offset: Offset, { isComplete }: { readonly isComplete: boolean }): true {
    this.#truncate(() => this.#truncateTo(offset, () => isComplete));
    return true;
  }

  truncateFully(offset: Offset, startOffset: Offset): void {
    this.#truncate(() => this.#truncateFullyAndStartAt(offset, startOffset));
  }

  startFromTier(start: TierStart): void {
    this.truncateFully(start.startOffset, start.startOffset);
    this.#truncate(() => {
      skipTieredRecords(this.#parts, start);
      this.#afterTruncation();
      void this.#parts.checkpoints.rewriteAfterTruncation();
    });
  }

  #truncate(change: () => void): void {
    const { health, segments } = this.#parts;
    this.#parts.writes.requireWritten();
    const { all, active } = segments;
    try {
      requireDescriptors(this.#parts.fileSystem, active.file.path);
      change();
    } catch (error) {
      const isUnchanged = segments.all === all && !active.file.isRetired;
      if (isUnchanged && isTransient(error)) throw error;
      // The files and the in-memory state may disagree.
      health.fail(error, 'truncate the log');
      throw health.unusableError();
    }
    // Appends must wait until the truncation is durable, so start the flush now. It also retries deferred steps.
    void this.#parts.durability.flush();
  }

  /** `save` returns whether all of the records have been copied. */
  #truncateTo(offset: Offset, save: () => boolean): void {
    const { segments, offsets, producers, health } = this.#parts;
    this.settleSwap?.();
    const isSaved = save();
    // The copy may have taken the space that other partitions need, so the originals give theirs back at once. Without a
    // complete copy, file.delete.delay.ms is an operator's last chance to rescue them.
    const deleteDelayMs = isSaved ? 0 : undefined;
    if (segments.firstOffset > offset) {
      // The producer state at `offset` is unknown. A tiered replica that restarts at its start offset gets it from
      // tiered storage.
      const start = this.#parts.config.tier === undefined ? offset : Math.min(offset, offsets.start);
      this.#truncateFullyAndStartAt(start, start, deleteDelayMs);
      return;
    }
    const kept = segments.indexOf(offset) + 1;
    const end = segments.all[kept - 1]!.batchStartAt(offset);
    this.#parts.epochs.truncateFromEnd(offset);
    const removed = segments.all.slice(kept);
    segments.set(segments.all.slice(0, kept));
    // Delete the newest segment first: a crash in between leaves a log that is too long, but never one with a gap.
    segments.delete(removed.reverse(), deleteDelayMs);
    // If a later segment reappeared after a crash, recovery could begin there and miss that this one was truncated.
    if (removed.length > 0)
      health.runOrDefer(() => this.#parts.fileSystem.syncDirectory(this.#parts.partitionDirectory.path));
    health.runOrDefer(() => segments.active.truncateTo(end, this.#parts.clock.monotonicMs()));
    offsets.truncateTo(end, segments.active.baseOffset);
    this.#afterTruncation();
    health.runOrDefer(() => rebuildProducers(this.#parts, end));
    health.runOrDefer(() => producers.replicatedUpTo(offsets.highWatermark));
    void this.#parts.checkpoints.rewriteAfterTruncation();
  }

  #truncateFullyAndStartAt(offset: Offset, startOffset: Offset, deleteDelayMs?: number): void {
    const { segments, offsets, barrier, health } = this.#parts;
    this.settleSwap?.();
    const old = segments.all;
    const reused = old.find((segment) => segment.baseOffset === offset);
    // If possible create the new segment first, so that a full disk fails the truncation before anything is lost. Do
    // not do so below the old end offset: after a crash the new segment would hide records there.
    const canCreateFirst =
      barrier.lifted === undefined && !this.#parts.checkpoints.isRecoveryPointTooHigh && offset >= offsets.end;
    if (canCreateFirst) this.#parts.gaps.forbidNewGaps();
    const created = canCreateFirst && reused === undefined ? segments.create(offset) : undefined;
    // Delete the oldest segment first: a crash in between leaves no gap before a segment that stays.
    segments.delete(
      old.filter((segment) => reused === undefined || segment.baseOffset < offset),
      deleteDelayMs,
    );
    if (reused !== undefined) {
      // Newest first, for the same reason as in `#truncateTo`.
      segments.delete(old.filter((segment) => segment.baseOffset > offset).reverse(), deleteDelayMs);
      health.runOrDefer(() => this.#parts.fileSystem.syncDirectory(this.#parts.partitionDirectory.path));
      health.runOrDefer(() => reused.truncateTo(offset, this.#parts.clock.monotonicMs()));
    }
    this.#parts.snapshots.removeWhere(() => true);
    if ((reused ?? created) === undefined) health.runOrDefer(() => segments.create(offset));
    segments.set([reused ?? created ?? segments.open(offset)]);
    offsets.startAgain(offset, startOffset);
    this.#afterTruncation();
    this.#parts.epochs.clear();
    this.#parts.producers.reset(offset);
    void this.#parts.checkpoints.rewriteAfterTruncation();
  }

  #afterTruncation(): void {
    const { segments, partitionDirectory, checkpoints, barrier, commits, offsets, health } = this.#parts;
    // The removal of producer snapshots must be durable, or a crash could restore them next to different records.
    partitionDirectory.noteChange();
    checkpoints.startTooHigh();
    barrier.raise();
    commits.forgetBeyond(offsets.end);
    health.runOrDefer(() => offsets.mark.lowerTo(offsets.end));
    segments.tail.reset();
    this.#parts.staged.producers.clear();
    this.#parts.missedBatches.clear();
    this.#parts.verifications.forgetEnded();
  }
}

/**
 * The log must be empty, at `startOffset`. The new segment is created last: until then, recovery finds a log that ends
 * at its start, and discards the snapshot and the epochs above that end. Throws the I/O error.
 */
function skipTieredRecords(log: LogParts, { startOffset, offset, epochs, producers }: TierStart): void {
  const { segments, snapshots, offsets, fileSystem, partitionDirectory } = log;
  assert(offsets.end === startOffset && startOffset < offset, 'only an empty log skips records');
  log.barrier.liftNow();
  try {
    snapshots.writeDurably(offset, new Map(producers.map((entry) => [entry.producerId, entry])));
    log.epochs.restore(epochsBetween(epochs, startOffset, offset));
  } catch (error) {
    snapshots.remove(offset);
    throw error;
  }
  segments.delete(segments.all);
  // Recovery must never find both segments: in a log that was once compacted, it would accept the gap as legitimate.
  log.health.runOrDefer(() => fileSystem.syncDirectory(partitionDirectory.path));
  log.health.runOrDefer(() => segments.create(offset));
  segments.set([segments.open(offset)]);
  offsets.startAgain(offset, startOffset);
  log.producers.reset(offset, producers);
  // Only committed records are uploaded.
  offsets.updateHighWatermark(offset);
}
