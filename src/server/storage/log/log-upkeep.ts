/**
 * Which segments retention deletes. Like Kafka, it never deletes a segment that reaches above the high watermark, and
 * time and size count only if the cleanup policy includes `delete`. They also spare what the topic's policy holds back.
 *
 * In a tiered log, time and size delete only local copies. Its leader applies the total retention, by moving the start offset.
 */
import type { Offset, Timestamp } from '../../../common/base/units.ts';
import type { Segment } from '../segment/segment.ts';
import type { LogState } from './log-state.ts';

/** Called for segments from the oldest on, until it returns false. */
type IsExpired = (segment: Segment, next: Segment | undefined) => boolean;

export interface RetentionRule {
  readonly reason: string;
  /** Whether the records stay in tiered storage. */
  readonly isLocal?: boolean;
  readonly isExpired: (log: LogState, nowMs: Timestamp) => IsExpired;
}

/** A roll writes two indexes and a producer snapshot, and extends the directory. */
const ROLL_BYTES = 16 * 1024;
/** The rolls that the reserve allows must together free enough for the disk to take records again. */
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
  isExpired: ({ config }, nowMs) => exceedsAge(nowMs, config.retentionMs),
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

function exceedsSize({ segments }: LogState, limitBytes: number): IsExpired {
  if (limitBytes < 0) return () => false;
  let excessBytes = segments.sizeBytes - limitBytes;
  return ({ size }) => {
    if (excessBytes < size) return false;
    excessBytes -= size;
    return true;
  };
}

function exceedsAge(nowMs: Timestamp, limitMs: number): IsExpired {
  return (segment) => limitMs >= 0 && nowMs - segment.retentionTimestamp() > limitMs;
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
export function takeSpaceForRoll({ diskSpace, segments }: LogState): boolean {
  if (diskSpace?.isFull !== true) return true;
  const isUseful = segments.all.length === 1 && segments.active.size >= MIN_FREED_BYTES;
  if (!isUseful || !diskSpace.hasReserveFor?.('roll')) return false;
  diskSpace.take(ROLL_BYTES);
  return true;
}

export function retentionRules({ config }: LogState): readonly RetentionRule[] {
  if (config.tier !== undefined) return config.policy.keepsSegments ? [BELOW_START] : [BELOW_START, LOCAL];
  return config.deletePolicy ? [BELOW_START, SIZE, TIME] : [BELOW_START];
}

/** The first offset that a hold needs. Infinity without holds. */
export function retainedFrom({ config, offsets }: Pick<LogState, 'config' | 'offsets'>): Offset {
  return (config.policy.retentionHolds ?? []).reduce(
    (from, hold) => Math.min(from, offsets.holds?.get(hold) ?? 0),
    Infinity,
  );
}

/** End of the segments of a tiered log that are past the local retention. The active segment can be one of them. */
export function locallyExpiredTo(log: LogState, nowMs: Timestamp): Offset {
  const count = countExpired(log, LOCAL_LIMITS, nowMs);
  return log.segments.all[count]?.baseOffset ?? log.offsets.end;
}

/** How many of the oldest segments `rule` deletes. */
export function countExpired(log: LogState, rule: RetentionRule, nowMs: Timestamp): number {
  const segments = log.segments.all;
  const isExpired = rule.isExpired(log, nowMs);
  const losesRecords = rule === SIZE || rule === TIME;
  const upTo = Math.min(log.offsets.highWatermark, losesRecords ? retainedFrom(log) : Infinity);
  let count = 0;
  for (const segment of segments) {
    const next = segments[count + 1];
    const end = next?.baseOffset ?? log.offsets.end;
    if (upTo < end || !isExpired(segment, next)) break;
    // An empty active segment stays.
    if (next === undefined && segment.size === 0) break;
    count++;
  }
  return count;
}
