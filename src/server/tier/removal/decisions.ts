/** Decides where retention moves a tiered log's start offset, and which remote segments can then be deleted. */
import type { LeaderEpoch, Offset, Timestamp } from '../../../common/base/units.ts';
import { retainedSinceMs, type SegmentSummary } from '../../storage/logs.ts';
import { type RemoteSegment, RemoteSegmentState } from '../../storage/remote-objects.ts';
import type { Lineage } from '../catalog/catalog.ts';
import { sharedEndOffset } from '../catalog/lineage.ts';

export interface TieredLog {
  readonly startOffset: Offset;
  readonly localStartOffset: Offset;
  readonly lineage: Lineage;
  /** The segments in the catalog that end at or after `from`, sorted by start offset. */
  remoteSegments(from: Offset): Iterable<RemoteSegment>;
  readonly localSegments: readonly SegmentSummary[];
  /** Segments that end in an earlier epoch predate a loss of all disks, and are the only copy of their records. */
  readonly lostBeforeEpoch?: LeaderEpoch | undefined;
}

export interface Retention {
  /** -1 for no limit. */
  readonly retentionMs: number;
  readonly retentionBytes: number;
  /** Records from this offset onward are retained, because they are uncommitted or waiting for their delivery time. */
  readonly keepFrom: Offset;
}

/**
 * Returns the new log start offset. As in a local log, size-based retention never leaves less than `retentionBytes`.
 */
export function retainedStart(log: TieredLog, retention: Retention, nowMs: Timestamp): Offset {
  const { retentionMs, retentionBytes, keepFrom } = retention;
  let excessBytes = Number.NEGATIVE_INFINITY;
  if (retentionBytes >= 0) {
    excessBytes = -retentionBytes;
    for (const { sizeBytes } of partsOf(log)) excessBytes += sizeBytes;
  }
  let start = log.startOffset;
  for (const part of partsOf(log)) {
    const { nextOffset, sizeBytes } = part;
    const sinceMs = retainedSinceMs(part);
    const isOld = retentionMs >= 0 && sinceMs >= 0 && nowMs - sinceMs > retentionMs;
    if (nextOffset > keepFrom || !(isOld || excessBytes >= sizeBytes)) break;
    excessBytes -= sizeBytes;
    start = nextOffset;
  }
  return start;
}

/**
 * Yields the log from its start with each offset once, even though local segments and segments from different leaders
 * overlap.
 */
function* partsOf(log: TieredLog): Generator<SegmentSummary> {
  let position = log.startOffset;
  for (const segment of log.remoteSegments(position)) {
    if (segment.startOffset >= log.localStartOffset) break;
    const baseOffset = Math.max(position, segment.startOffset);
    const nextOffset = Math.min(readableEnd(segment, log.lineage), log.localStartOffset);
    if (nextOffset <= baseOffset) continue;
    const share = (nextOffset - baseOffset) / (segment.endOffset + 1 - segment.startOffset);
    yield { baseOffset, nextOffset, sizeBytes: Math.ceil(segment.sizeBytes * share), ...timesOf(segment) };
    position = nextOffset;
  }
  for (const segment of log.localSegments) {
    if (segment.nextOffset > Math.max(position, segment.baseOffset)) yield segment;
  }
}

function readableEnd(segment: RemoteSegment, lineage: Lineage): Offset {
  const isReadable = segment.state === RemoteSegmentState.COPY_SEGMENT_FINISHED;
  return isReadable ? sharedEndOffset(segment, lineage) : segment.startOffset;
}

/** Whether finished uploads from this lineage cover every offset of the log from `from` through `last`. */
export function isCovered(log: TieredLog, from: Offset, last: Offset): boolean {
  let position = Math.max(from, log.startOffset);
  for (const segment of log.remoteSegments(position)) {
    if (position > last || segment.startOffset > position) break;
    position = Math.max(position, readableEnd(segment, log.lineage));
  }
  return position > last;
}

/**
 * Whether an unfinished upload must not be finished now that other uploads cover its records. Kafka brokers read an
 * offset from the last segment that starts at or before it, so this upload would hide the rest of a longer segment, or
 * serve a tail from another lineage.
 */
export function isSuperseded(log: TieredLog, segment: RemoteSegment): boolean {
  const sharedEnd = sharedEndOffset(segment, log.lineage);
  if (!isCovered(log, segment.startOffset, sharedEnd - 1)) return false;
  if (sharedEnd <= segment.endOffset) return true;
  for (const other of log.remoteSegments(sharedEnd)) {
    if (other.startOffset >= sharedEnd) break;
    if (other.state === RemoteSegmentState.COPY_SEGMENT_FINISHED) return true;
  }
  return false;
}

/** The first offset at or after the log start offset that exists remotely or on local disk. */
export function firstAvailableOffset(log: TieredLog): Offset {
  for (const { baseOffset } of partsOf(log))
    return Math.max(log.startOffset, Math.min(baseOffset, log.localStartOffset));
  return log.localStartOffset;
}

/**
 * The segments that the leader may delete once all in-sync replicas have adopted the start offset of `log`.
 * `unfinished` holds the catalog's unfinished segments, except for uploads that a broker may still be working on.
 *
 * No replica relies on an unfinished upload, and an earlier leader cannot finish one that the catalog has abandoned. A
 * finished upload from a lost lineage may be the only copy of its first records, or may become valid again after an
 * unclean election, so it is kept until the log start has passed its offsets or its epochs.
 */
export function* removableSegments(
  log: TieredLog,
  unfinished: readonly RemoteSegment[],
  leaderEpoch: LeaderEpoch,
): Generator<RemoteSegment> {
  for (const segment of unfinished) {
    if (segment.state === RemoteSegmentState.DELETE_SEGMENT_STARTED || lastEpochOf(segment) <= leaderEpoch)
      yield segment;
  }
  const [first] = log.lineage.epochs;
  // Epochs that were rebuilt from local segments say nothing about older records.
  const hasLeftEpochs = first !== undefined && first.startOffset <= log.startOffset;
  const firstEpoch = hasLeftEpochs ? first.epoch : -1;
  for (const segment of log.remoteSegments(0)) {
    if (segment.state !== RemoteSegmentState.COPY_SEGMENT_FINISHED || lastEpochOf(segment) > leaderEpoch) continue;
    const isBehind = segment.endOffset < log.startOffset || lastEpochOf(segment) < firstEpoch;
    if (isBehind && !isLost(segment, log)) yield segment;
    // Stop early, so that the cost does not grow with the size of the log.
    else if (segment.startOffset > log.startOffset) return;
  }
}

/** The segments of a lost log, sorted by start offset. */
export function* lostSegments(log: TieredLog): Generator<RemoteSegment> {
  if (!log.lostBeforeEpoch) return;
  for (const segment of log.remoteSegments(0)) if (isLost(segment, log)) yield segment;
}

/** The new log's start offset and size are irrelevant to a lost log, so only time-based retention applies. */
export function* expiredLostSegments(log: TieredLog, retentionMs: number, nowMs: Timestamp): Generator<RemoteSegment> {
  if (retentionMs < 0) return;
  for (const segment of lostSegments(log)) {
    if (segment.state !== RemoteSegmentState.COPY_SEGMENT_FINISHED) continue;
    if (nowMs - retainedSinceMs(timesOf(segment)) <= retentionMs) return;
    yield segment;
  }
}

function isLost(segment: RemoteSegment, { lostBeforeEpoch = 0 }: TieredLog): boolean {
  return lastEpochOf(segment) < lostBeforeEpoch;
}

function timesOf({ maxTimestampMs, eventTimestampMs, backfillMs }: RemoteSegment) {
  return { maxTimestamp: maxTimestampMs >= 0 ? maxTimestampMs : eventTimestampMs, backfillMs };
}

function lastEpochOf({ leaderEpochs }: RemoteSegment): LeaderEpoch {
  return leaderEpochs.at(-1)?.epoch ?? Number.POSITIVE_INFINITY;
}
