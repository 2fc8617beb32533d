import type { Offset, Timestamp } from '../../../common/base/units.ts';
import * as batch from '../../../common/records/batch.ts';
import { MAX_JOB_PARTS } from '../../system/file-threads/write-thread.ts';
import { maxSegmentMs } from '../base/log-config.ts';
import { MAX_ROUND_BYTES } from '../files/write-backlog.ts';
import { MAX_RELATIVE_OFFSET } from '../segment/offset-index.ts';
import type { Backfills } from './backfills.ts';
import type { Uses } from './log-context.ts';
import type { LogDurability } from './log-durability.ts';
import type { SegmentGaps } from './segment-gaps.ts';
import type { StagedWrites } from './staged-writes.ts';
import { type SyncParts, syncNow } from './sync-now.ts';
import type { TruncationBarrier } from './truncation-barrier.ts';

interface RollParts extends SyncParts, Uses<'config' | 'clock' | 'writer' | 'producers' | 'snapshots' | 'checkpoints'> {
  readonly barrier: TruncationBarrier;
  readonly durability: LogDurability;
  readonly gaps: SegmentGaps;
  readonly backfills: Backfills;
  readonly staged: StagedWrites;
}

/**
 * Decides when the active segment ends, and begins the next one, like `UnifiedLog.maybeRoll` and `roll` in Kafka.
 *
 * It also has `Backfills` record expired batches, because it knows which segment receives them.
 *
 * Invariants: every new segment has a producer snapshot from which recovery can start, and a failed roll changes nothing.
 */
export class SegmentRoller {
  readonly #log: RollParts;
  #isRollDue = false;

  constructor(log: RollParts) {
    this.#log = log;
  }

  /** Rolls unless `bytes` belong in the active segment. Throws the I/O error. */
  prepareWrite(bytes: Buffer, lastOffset: Offset, maxTimestamp: Timestamp): void {
    if (this.#mustRoll(bytes.length, lastOffset, maxTimestamp)) this.#rollFor(bytes);
    this.#log.backfills.prepareWrite(bytes, bytes.length);
  }

  /** Rolls if necessary, and returns how many of the staged bytes to write next. Throws the I/O error. */
  prepareStagedWrite(staged: Buffer): number {
    const length = this.#fittingBytes(staged, 0) || this.#rollFor(staged);
    this.#log.backfills.prepareWrite(staged, length);
    return length;
  }

  /** The same for staged bytes in several places, which the writer thread writes with one system call. */
  prepareStagedJob(views: readonly Buffer[]): number {
    let length = 0;
    for (const view of views.slice(0, MAX_JOB_PARTS)) {
      const fitting = this.#fittingBytes(view, length);
      this.#log.backfills.prepareWrite(view, fitting);
      length += fitting;
      if (fitting < view.length) break;
    }
    if (length > 0) return length;
    const firstBytes = this.#rollFor(views[0]!);
    this.#log.backfills.prepareWrite(views[0]!, firstBytes);
    return firstBytes;
  }

  /** Whether this write would fsync indexes on the event loop. That goes for the roll of a flushed log. */
  wouldSyncIndexes(bytes: number, lastOffset: Offset, maxTimestamp: Timestamp): boolean {
    const { config, offsets } = this.#log;
    if (config.flushMessages !== 1 || offsets.recoveryPoint < offsets.end) return false;
    return this.#mustRoll(bytes, lastOffset, maxTimestamp);
  }

  /** For a roll that cannot happen now, because the writer thread is using the active segment. */
  rollBeforeNextWrite(): void {
    this.#isRollDue = true;
  }

  /**
   * Closes the active segment and begins one at `offset`, or at the log's end if that is higher. Does nothing if the
   * active segment is empty and begins there. Throws the I/O error and then leaves the log as it was.
   */
  roll(offset: Offset): void {
    const { segments, snapshots, offsets, producers, barrier, checkpoints } = this.#log;
    const base = Math.max(offset, offsets.end);
    const closing = segments.active;
    if (closing.baseOffset === base && closing.size === 0) return;
    barrier.liftNow();
    if (this.#log.config.syncsBeforeRoll && (closing.dirty || offsets.recoveryPoint < offsets.end))
      syncNow(this.#log, [closing], { doing: 'make a segment durable', withNames: false });
    checkpoints.correctRecoveryPoint();
    this.#log.gaps.prepareRoll(base);
    closing.finishIndexes();
    // A recovery of the new segment begins with this snapshot.
    if (base > (snapshots.latest ?? -1)) snapshots.write(base, producers.entries);
    const next = segments.create(base);
    closing.seal();
    // No flush and no recovery looks at a segment below the recovery point again, so its indexes must be durable now.
    if (offsets.recoveryPoint >= offsets.end) closing.syncIndexesNow();
    segments.add(next);
    this.#isRollDue = false;
    producers.updateEndOffset(base);
  }

  /** As Kafka's LogSegment.shouldRoll. */
  #mustRoll(bytes: number, lastOffset: Offset, maxTimestamp: Timestamp): boolean {
    const { config } = this.#log;
    const { active } = this.#log.segments;
    if (active.size > 0 && active.size > config.segmentBytes - bytes) return true;
    if (!active.canHold(lastOffset) || (this.#isRollDue && active.size > 0)) return true;
    if (active.offsetIndex.isFull(config.indexMaxBytes) || active.timeIndex.isFull(config.indexMaxBytes)) return true;
    if (active.size > 0 && this.#log.backfills.isRollDue()) return true;
    return active.size > 0 && active.ageMs(maxTimestamp, this.#log.clock) > maxSegmentMs(config) - active.jitterMs;
  }

  /**
   * How many of these staged bytes the next write puts into the active segment, after `precedingBytes` others. Segments end where they
   * would without staging.
   */
  #fittingBytes(staged: Buffer, precedingBytes: number): number {
    // The first batch decides the age of a segment.
    const maxBytes =
      this.#log.segments.active.size === 0 ? 1 : (this.#log.writer?.backlog.roundBytes ?? MAX_ROUND_BYTES);
    const { end, maxTimestamp } = this.#log.staged;
    const allBytes = precedingBytes + staged.length;
    if (allBytes <= maxBytes && !this.#mustRoll(allBytes, end - 1, maxTimestamp)) return staged.length;
    let at = 0;
    while (at < Math.min(staged.length, maxBytes - precedingBytes)) {
      const next = at + batch.batchBytes(staged, at);
      if (this.#mustRoll(precedingBytes + next, batch.lastOffset(staged, at), batch.maxTimestamp(staged, at))) break;
      at = next;
    }
    return at;
  }

  /** Begins a segment for `bytes`, and returns the length of their first batch. Throws the I/O error. */
  #rollFor(bytes: Buffer): number {
    if (!this.#log.health.isUsable) throw this.#log.health.unusableError();
    this.roll(this.#baseFor(bytes));
    // Recovery does not check a closed segment that is durable.
    void this.#log.durability.flush();
    return batch.batchBytes(bytes, 0);
  }

  /** Where a new segment for `bytes` begins. A gap before them belongs inside it, if its indexes can reach that far. */
  #baseFor(bytes: Buffer): Offset {
    const { end } = this.#log.offsets;
    const first = batch.baseOffset(bytes, 0);
    for (let at = 0; first > end && at < bytes.length; at += batch.batchBytes(bytes, at)) {
      if (batch.lastOffset(bytes, at) - end > MAX_RELATIVE_OFFSET) return first;
    }
    return end;
  }
}
