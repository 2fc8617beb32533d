/**
 * Log maintenance: rolls segments, hands them to tiered storage, and applies retention. As in Kafka, retention never
 * deletes a segment that extends beyond the high watermark, and the time and size limits apply only if the cleanup
 * policy includes `delete`. They also respect the retention holds of the topic's policy.
 *
 * In a tiered log, these limits delete only local copies. The leader enforces total retention by advancing the start
 * offset.
 */

import type { Offset, Timestamp } from '../../../common/base/units.ts';
import { ErrorCode } from '../../../common/protocol/error-codes.ts';
import type { Segment } from '../segment/segment.ts';
import type { LogCompaction } from './log-compaction.ts';
import type { LogParts } from './log-parts.ts';
import type { LogTrimmer } from './log-trimmer.ts';
import {
  type ClosedSegment,
  readClosedSegment,
  retainedSinceMs,
  type SegmentChecker,
  type SegmentSummary,
} from './segment-copies.ts';

/** Called for segments from the oldest on, until it returns false. */
type IsExpired = (segment: Segment, next: Segment | undefined) => boolean;

interface RetentionRule {
  readonly reason: string;
  /** Whether the records stay in tiered storage. */
  readonly isLocal?: boolean;
  readonly isExpired: (log: LogParts, nowMs: Timestamp) => IsExpired;
}

interface DeletionLimits {
  /** No deleted segment reaches beyond this offset. */
  readonly upTo?: Offset;
  readonly maxSegments?: number;
}

/** About 2 ms of work on a local disk. */
const SEGMENTS_PER_STEP = 8;
/** A roll writes two indexes and a producer snapshot, and extends the directory. */
const ROLL_BYTES = 16 * 1024;
/** The rolls that fit in the disk reserve must together free enough space for the disk to accept records again. */
const MIN_FREED_BYTES = 128 * 1024;

const BELOW_START: RetentionRule = {
  reason: 'below the log start offset',
  isExpired:
    ({ offsets }) =>
    (_segment, next) =>
      next !== undefined && next.baseOffset <= offsets.localStart,
};

const SIZE: RetentionRule = {
  reason: 'size retention',
  isExpired: (log) => exceedsSize(log, log.config.retentionBytes),
};

const TIME: RetentionRule = {
  reason: 'time retention',
  isExpired: exceedsAge,
};

/** What local retention would delete if everything were in tiered storage. */
const LOCAL_LIMITS: RetentionRule = {
  reason: 'local retention',
  isExpired(log, nowMs) {
    const { localRetentionBytes = -1, localRetentionMs = -1 } = log.config.tier ?? {};
    const isTooLarge = exceedsSize(log, localRetentionBytes);
    let isOverSize = true;
    return (segment, next) => {
      isOverSize &&= isTooLarge(segment, next);
      return isOverSize || (localRetentionMs >= 0 && localAgeMs(segment, nowMs) > localRetentionMs);
    };
  },
};

const LOCAL: RetentionRule = {
  reason: LOCAL_LIMITS.reason,
  isLocal: true,
  isExpired(log, nowMs) {
    const isExpired = LOCAL_LIMITS.isExpired(log, nowMs);
    return (segment, next) => next !== undefined && next.baseOffset <= log.offsets.tieredTo && isExpired(segment, next);
  },
};

export class LogMaintenance {
  readonly #log: LogParts;
  readonly #trimmer: LogTrimmer;
  readonly #compaction: Pick<LogCompaction, 'isRunning'>;

  constructor(log: LogParts, trimmer: LogTrimmer, compaction: LogCompaction) {
    this.#log = log;
    this.#trimmer = trimmer;
    this.#compaction = compaction;
  }

  /**
   * Like `applyRetention`, in steps that share the event loop with requests. Lowering the retention can expire thousands of
   * segments, and each one takes a dozen system calls. Stops early if the log is being compacted or becomes unusable.
   */
  async applyRetentionInSlices(nowMs: Timestamp): Promise<void> {
    const { budget, config, fileSystem, partitionDirectory, health } = this.#log;
    const deleted = new Map<RetentionRule, number>();
    try {
      const upTo =
        config.delaysDelivery === true && config.tier === undefined ? await this.#flushReplacements(nowMs) : Infinity;
      while (this.#deleteExpired(nowMs, { upTo, maxSegments: SEGMENTS_PER_STEP }, deleted) === SEGMENTS_PER_STEP) {
        // On a slow disk, the renames would otherwise overflow the directory's queue of pending operations.
        await fileSystem.pendingChanges?.(partitionDirectory.path);
        if (budget.isSpent()) await budget.next('deleting segments');
      }
    } catch (error) {
      health.noteError(error, 'delete old segments');
    }
    this.#logDeletions(deleted);
  }

  /** Resolves with the offset below which the delivered copies of delayed records are durable. On a full disk, freeing space comes first. */
  async #flushReplacements(nowMs: Timestamp): Promise<Offset> {
    const { offsets, durability, health, diskSpace } = this.#log;
    if (!health.isUsable || offsets.recoveryPoint >= offsets.end || diskSpace?.isFull === true) return Infinity;
    if ([SIZE, TIME].every((rule) => this.#countExpired(rule, nowMs, { maxSegments: 1 }) === 0)) return Infinity;
    const upTo = Math.max(offsets.localStart, this.retainedFrom);
    // The log reports a failed flush itself.
    return durability.flush().then(
      () => upTo,
      () => offsets.localStart,
    );
  }

  /** Deletes the segments that the topic's retention has expired below `upTo`, all at once. Returns how many. */
  applyRetention(nowMs: Timestamp, upTo: Offset = Infinity): number {
    const deleted = new Map<RetentionRule, number>();
    const count = this.#deleteExpired(nowMs, { upTo }, deleted);
    this.#logDeletions(deleted);
    return count;
  }

  /** Returns how many segments it deleted, and adds them to `byRule`. */
  #deleteExpired(
    nowMs: Timestamp,
    { upTo, maxSegments = Infinity }: DeletionLimits,
    byRule: Map<RetentionRule, number>,
  ): number {
    if (!this.#log.health.isUsable || this.#compaction.isRunning) return 0;
    let deleted = 0;
    try {
      for (const rule of retentionRules(this.#log)) {
        // The active segment stays while the writer thread uses it.
        const deletable = this.#log.segments.all.length - (this.#log.writes.hasJob ? 1 : 0);
        const count = this.#countExpired(rule, nowMs, {
          upTo,
          maxSegments: Math.min(deletable, maxSegments - deleted),
        });
        if (count === 0) continue;
        this.#trimmer.deleteOldest(count, rule);
        byRule.set(rule, (byRule.get(rule) ?? 0) + count);
        deleted += count;
      }
      this.#log.backfills.prune();
      if (this.#log.config.tier !== undefined && deleted < maxSegments) this.#rollIfLocallyExpired(nowMs);
      return deleted;
    } catch (error) {
      this.#log.health.noteError(error, 'delete old segments');
      return 0;
    }
  }

  #logDeletions(byRule: ReadonlyMap<RetentionRule, number>): void {
    for (const [{ reason }, count] of byRule)
      this.#log.logger.info('Deleting segments', { reason, count, upTo: this.#log.offsets.localStart });
  }

  /** How many of the oldest segments `rule` deletes. */
  #countExpired(
    rule: RetentionRule,
    nowMs: Timestamp,
    { upTo: limit = Infinity, maxSegments }: DeletionLimits = {},
  ): number {
    const log = this.#log;
    const segments = log.segments.all;
    const isExpired = rule.isExpired(log, nowMs);
    const { highWatermark, heldTailFrom = Infinity } = log.offsets;
    const losesRecords = rule === SIZE || rule === TIME;
    const upTo = Math.min(limit, highWatermark, heldTailFrom, losesRecords ? this.retainedFrom : Infinity);
    let count = 0;
    for (const segment of segments) {
      const next = segments[count + 1];
      const end = next?.baseOffset ?? log.offsets.end;
      if (count === maxSegments || upTo < end || !isExpired(segment, next)) break;
      // An empty active segment stays.
      if (next === undefined && segment.size === 0) break;
      count++;
    }
    return count;
  }

  /**
   * Only closed segments are copied to tiered storage, so the records of a low-traffic partition would never leave the
   * disk.
   */
  #rollIfLocallyExpired(nowMs: Timestamp): void {
    const { segments, writes } = this.#log;
    if (writes.hasJob || this.locallyExpiredTo(nowMs) <= segments.active.baseOffset) return;
    if (takeSpaceForRoll(this.#log)) this.#log.roller.roll(this.#log.offsets.end);
  }

  /** Begins a new segment at the log's end. Throws SluiceError STORAGE_FAILED, or the I/O error of a full disk. */
  roll(): void {
    this.#log.writes.requireWritten();
    try {
      this.#log.roller.roll(this.#log.offsets.end);
    } catch (error) {
      this.#log.health.noteError(error, 'roll the log');
      throw error;
    }
  }

  /**
   * Deletes the records below `offset`, for DeleteRecords. OFFSET_OUT_OF_RANGE above the high watermark; NONE if the
   * log starts there or later already.
   */
  advanceStartOffset(offset: Offset): ErrorCode {
    if (!this.#log.health.isUsable) return ErrorCode.KAFKA_STORAGE_ERROR;
    if (offset > this.#log.offsets.highWatermark) return ErrorCode.OFFSET_OUT_OF_RANGE;
    if (offset > this.#log.offsets.start) this.#trimmer.advanceStart(offset);
    return ErrorCode.NONE;
  }

  /** Writes the start offset to its checkpoint. Resolves with whether it is durable. */
  persistStartOffset(): Promise<boolean> {
    return this.#log.checkpoints.listeners.writeStartOffset?.() ?? Promise.resolve(false);
  }

  /** If the policy has this hold, retention deletes only below `offset`. Until the first call, it deletes nothing. */
  retainFrom(hold: string, offset: Offset): void {
    this.#log.offsets.holds ??= new Map();
    this.#log.offsets.holds.set(hold, offset);
  }

  /** The lowest offset that a retention hold protects from deletion, or Infinity if there are no holds. */
  get retainedFrom(): Offset {
    const { config, offsets } = this.#log;
    return (config.policy.retentionHolds ?? []).reduce(
      (from, hold) => Math.min(from, offsets.holds?.get(hold) ?? 0),
      Infinity,
    );
  }

  /** End of the segments of a tiered log that are past the local retention. The active segment can be one of them. */
  locallyExpiredTo(nowMs: Timestamp): Offset {
    const count = this.#countExpired(LOCAL_LIMITS, nowMs);
    return this.#log.segments.all[count]?.baseOffset ?? this.#log.offsets.end;
  }

  /** Local retention deletes only below this offset. */
  get tieredTo(): Offset {
    return this.#log.offsets.tieredTo;
  }

  /** Records that all local records below `offset` are in tiered storage. A truncation resets this. */
  markTiered(offset: Offset): void {
    this.#log.offsets.tieredTo = offset;
  }

  /** Timestamp of the first batch in the active segment. */
  firstActiveTimestamp(): Timestamp {
    return this.#log.segments.active.firstTimestamp();
  }

  /** The local segments, oldest first. The last one is active. */
  segmentSummaries(): SegmentSummary[] {
    const { segments, offsets, backfills } = this.#log;
    return segments.all.map((segment, index, all) => ({
      baseOffset: segment.baseOffset,
      nextOffset: all[index + 1]?.baseOffset ?? offsets.end,
      sizeBytes: segment.size,
      backfillMs: backfills.lastArrivalMs(index),
      get maxTimestamp() {
        return segment.retentionTimestamp();
      },
    }));
  }

  /** The number of local segments, and the base offsets and sizes of the last `limit`. */
  newestSegments(limit: number): { readonly count: number; readonly starts: Offset[]; readonly sizes: number[] } {
    const { all } = this.#log.segments;
    const newest = all.slice(-limit);
    return {
      count: all.length,
      starts: newest.map(({ baseOffset }) => baseOffset),
      sizes: newest.map(({ size }) => size),
    };
  }

  /** Reads what a copy of a closed segment needs. Undefined if the segment is gone. Rejects if it is damaged. */
  closedSegment(
    baseOffset: Offset,
    signal?: AbortSignal,
    checker?: SegmentChecker,
  ): Promise<ClosedSegment | undefined> {
    return readClosedSegment(this.#log, baseOffset, signal, checker);
  }
}

function exceedsSize({ segments }: LogParts, limitBytes: number): IsExpired {
  if (limitBytes < 0) return () => false;
  let excessBytes = segments.sizeBytes - limitBytes;
  return ({ size }) => {
    if (excessBytes < size) return false;
    excessBytes -= size;
    return true;
  };
}

function exceedsAge({ config: { retentionMs }, segments, backfills }: LogParts, nowMs: Timestamp): IsExpired {
  if (retentionMs < 0) return () => false;
  return (segment) => {
    const backfillMs = backfills.lastArrivalMs(segments.indexOf(segment.baseOffset));
    return nowMs - retainedSinceMs({ maxTimestamp: segment.retentionTimestamp(), backfillMs }) > retentionMs;
  };
}

/** One timestamp in the future must not keep this segment and all later ones on the disk (KAFKA-20609). */
function localAgeMs(segment: Segment, nowMs: Timestamp): number {
  const timestamp = segment.retentionTimestamp();
  return nowMs - (timestamp > nowMs ? segment.modifiedMs() : timestamp);
}

/**
 * Whether a tiered log may close its active segment for the upload. On a full disk all active segments expire, and their rolls
 * would use up the reserve that the uploads need.
 */
function takeSpaceForRoll({ diskSpace, segments }: LogParts): boolean {
  if (diskSpace?.isFull !== true) return true;
  const isUseful = segments.all.length === 1 && segments.active.size >= MIN_FREED_BYTES;
  if (!isUseful || !diskSpace.hasReserveFor?.('roll')) return false;
  diskSpace.take(ROLL_BYTES);
  return true;
}

function retentionRules({ config }: LogParts): readonly RetentionRule[] {
  if (config.tier !== undefined) return config.policy.keepsSegments ? [BELOW_START] : [BELOW_START, LOCAL];
  return config.deletePolicy ? [BELOW_START, SIZE, TIME] : [BELOW_START];
}
