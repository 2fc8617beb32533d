/** What tiered storage needs to know about the local segments of a log. */

import { SluiceError } from '../../../common/base/errors.ts';
import type { Offset, Timestamp } from '../../../common/base/units.ts';
import type { EpochStart } from '../base/checkpoint-file.ts';
import { encodeSnapshot } from '../producers/producer-snapshot.ts';
import { intactBytes } from '../segment/batch-cursor.ts';
import type { Segment } from '../segment/segment.ts';
import { epochsBetween } from './leader-epochs.ts';
import type { LogParts } from './log-parts.ts';
import { producersAt } from './producer-replay.ts';

export interface SegmentSummary {
  readonly baseOffset: Offset;
  /** The base offset of the next segment, or the log's end. */
  readonly nextOffset: Offset;
  readonly sizeBytes: number;
  /** The largest timestamp, or the file's if the records have none. Reading it may read the end of the segment. */
  readonly maxTimestamp: Timestamp;
  /** When the segment last received a batch that had already expired. Undefined if it never did. */
  readonly backfillMs?: Timestamp | undefined;
}

/** The time from which `retention.ms` counts. */
export function retainedSinceMs({
  maxTimestamp,
  backfillMs = -1,
}: Pick<SegmentSummary, 'maxTimestamp' | 'backfillMs'>): Timestamp {
  return Math.max(maxTimestamp, backfillMs);
}

export interface ClosedSegment extends SegmentSummary {
  readonly path: string;
  /** The epochs of the segment's records. The first one begins no earlier than the segment. */
  readonly epochs: readonly EpochStart[];
  /** The epochs from the start of the log to the end of the segment. */
  readonly lineage: readonly EpochStart[];
  readonly offsetIndex: Buffer;
  readonly timeIndex: Buffer;
  /** Empty if no transaction was aborted. */
  readonly transactionIndex: Buffer;
  /** The producers at `nextOffset`. */
  readonly producerSnapshot: Buffer;
  /** False once the log was truncated or closed, or the segment deleted: the file may then have other bytes. */
  isUnchanged(): boolean;
}

/** Runs `intactBytes` in another thread. */
export interface SegmentChecker {
  intactBytes(path: string, sizeBytes: number, signal?: AbortSignal): Promise<number>;
}

export async function readClosedSegment(
  log: LogParts,
  baseOffset: Offset,
  signal?: AbortSignal,
  checker?: SegmentChecker,
): Promise<ClosedSegment | undefined> {
  const index = log.segments.indexOf(baseOffset);
  const segment = log.segments.all[index];
  const nextOffset = log.segments.all[index + 1]?.baseOffset;
  if (segment?.baseOffset !== baseOffset || nextOffset === undefined) return undefined;
  const { truncations } = log.offsets;
  const isUnchanged = (): boolean => log.offsets.truncations === truncations && !segment.file.isRetired;
  try {
    await checkBatches(segment, signal, checker);
    const indexes = isUnchanged() ? await readIndexes(segment) : undefined;
    if (indexes === undefined || !isUnchanged()) return undefined;
    const producerSnapshot = encodeSnapshot((await producersAt(log, nextOffset)).entries);
    if (!isUnchanged()) return undefined;
    const lineage = log.epochs.entries.filter(({ startOffset }) => startOffset < nextOffset);
    return {
      baseOffset,
      nextOffset,
      sizeBytes: segment.size,
      maxTimestamp: segment.retentionTimestamp(),
      backfillMs: log.backfills.lastArrivalMs(log.segments.indexOf(baseOffset)),
      path: segment.file.path,
      epochs: epochsBetween(lineage, baseOffset, nextOffset),
      lineage,
      ...indexes,
      producerSnapshot,
      isUnchanged,
    };
  } catch (error) {
    if (isUnchanged()) throw error;
    return undefined;
  }
}

/** All replicas delete their local files after the upload, so a corrupt file would replace their intact copies. */
async function checkBatches(segment: Segment, signal?: AbortSignal, checker?: SegmentChecker): Promise<void> {
  const { file, size } = segment;
  const checkHere = () => intactBytes(segment.borrow(), size, signal).finally(() => file.giveBack());
  const position = await (checker?.intactBytes(file.path, size, signal) ?? checkHere());
  if (position === size) return;
  throw new SluiceError('STORAGE_FAILED', `${file.path} has a corrupt batch at byte ${position}`, {
    remedy: `Make another in-sync replica the leader: list it first with "sluice cluster reassign", and run "sluice cluster elect-leaders". If there is none, stop the broker and either restore an intact file or discard the rest of its records: truncate it to ${position} bytes, and remove its .index and .timeindex.`,
  });
}

async function readIndexes(segment: Segment) {
  await segment.loadLargest();
  await Promise.all([segment.offsetIndex.file.readAll(), segment.timeIndex.file.readAll()]);
  if (segment.file.isRetired) return undefined;
  // Nothing can repair an index in the bucket.
  if (!segment.offsetIndex.isPlausible(segment.size) || !segment.timeIndex.isPlausible()) segment.rebuildIndexes();
  return {
    offsetIndex: await segment.offsetIndex.file.readAll(),
    timeIndex: await segment.timeIndex.file.readAll(),
    transactionIndex: await segment.transactionIndex.file.readAll(),
  };
}
