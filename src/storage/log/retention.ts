/**
 * Which segments retention deletes. Like Kafka, it never deletes a segment that reaches above the high watermark, and
 * time and size count only if the cleanup policy includes `delete`. They also spare delayed records that wait.
 */
import type { Timestamp } from '../../base/units.ts';
import type { Segment } from '../segment/segment.ts';
import type { LogState } from './log-state.ts';

/** Called for segments from the oldest on, until it returns false. */
type IsExpired = (segment: Segment, next: Segment | undefined) => boolean;

export interface RetentionRule {
  readonly reason: string;
  readonly isExpired: (log: LogState, nowMs: Timestamp) => IsExpired;
}

const BELOW_START: RetentionRule = {
  reason: 'below the log start offset',
  isExpired:
    ({ offsets }) =>
    (_segment, next) =>
      next !== undefined && next.baseOffset <= offsets.localStart,
};

const SIZE: RetentionRule = {
  reason: 'size retention',
  isExpired({ config, segments }) {
    if (config.retentionBytes < 0) return () => false;
    let excessBytes = segments.sizeBytes - config.retentionBytes;
    return ({ size }) => {
      if (excessBytes < size) return false;
      excessBytes -= size;
      return true;
    };
  },
};

const TIME: RetentionRule = {
  reason: 'time retention',
  isExpired({ config }, nowMs) {
    if (config.retentionMs < 0) return () => false;
    return (segment) => nowMs - segment.retentionTimestamp() > config.retentionMs;
  },
};

export function retentionRules({ config }: LogState): readonly RetentionRule[] {
  return config.deletePolicy && config.restoreId === undefined ? [BELOW_START, SIZE, TIME] : [BELOW_START];
}

/** How many of the oldest segments `rule` deletes. */
export function countExpired(log: LogState, rule: RetentionRule, nowMs: Timestamp): number {
  const segments = log.segments.all;
  const isExpired = rule.isExpired(log, nowMs);
  const keepsDelayed = log.config.delaysDelivery === true && rule !== BELOW_START;
  const upTo = Math.min(log.offsets.highWatermark, keepsDelayed ? log.offsets.retainedFrom : Infinity);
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
