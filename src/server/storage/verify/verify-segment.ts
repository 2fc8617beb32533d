/** Checks one segment's batches and indexes, and tracks its producer state. Reads each byte once. */

import type { FileSystem } from '../../../common/base/files/file-system.ts';
import type { LeaderEpoch, Offset } from '../../../common/base/units.ts';
import * as batch from '../../../common/records/batch.ts';
import { matchesChecksum } from '../../../common/records/bounds.ts';
import { largestTimestamp } from '../../../common/records/max-timestamp.ts';
import { LOG_SUFFIX, offsetFileName } from '../base/log-files.ts';
import type { ProducerStates } from '../producers/producer-state.ts';
import { BatchCursor, nextBatchAsync } from '../segment/batch-cursor.ts';
import { MAX_RELATIVE_OFFSET } from '../segment/offset-index.ts';
import type { Findings } from './finding.ts';
import { IndexChecks } from './index-checks.ts';

/** What the check knows about the log up to the current batch. */
export interface LogProgress {
  /** Lowest offset that the next batch may have. */
  next: Offset;
  epoch: LeaderEpoch;
  /** Offsets are missing between batches, or before the first. */
  hasGaps: boolean;
  /** Offsets are missing inside a segment. */
  showsCompaction: boolean;
  readonly producers: ProducerStates;
  readonly epochStarts: { readonly epoch: LeaderEpoch; readonly offset: Offset }[];
  batches: number;
}

export interface SegmentContext {
  readonly directory: string;
  readonly baseOffset: Offset;
  /** The first offset of the next segment; undefined for the last one. */
  readonly nextBase: Offset | undefined;
  /**
   * The next startup checks this segment's batches from `resumeOffset` onward, and truncates the log at the first
   * corrupt one.
   */
  readonly checkedAtStart: boolean;
  readonly resumeOffset: Offset;
  /** The check ends at this offset, and ignores the bytes and index entries after it. */
  readonly checkBelow: Offset;
  readonly onBytes: (bytes: number) => void;
}

const WINDOW_BYTES = 2 ** 20;

export async function verifySegment(
  context: SegmentContext,
  log: LogProgress,
  findings: Findings,
  fileSystem: FileSystem,
): Promise<void> {
  const { directory, baseOffset, checkedAtStart, resumeOffset, checkBelow } = context;
  const path = `${directory}/${offsetFileName(baseOffset, LOG_SUFFIX)}`;
  const file = fileSystem.openReadOnly(path);
  const isIncomplete = (): boolean => log.hasGaps;
  const indexes = new IndexChecks(
    { directory, baseOffset, rebuiltAtStart: checkedAtStart && resumeOffset <= baseOffset, isIncomplete },
    findings,
    fileSystem,
  );
  try {
    const size = file.size();
    const cursor = new BatchCursor({ from: 0, to: size, windowBytes: WINDOW_BYTES, need: batch.batchBytes });
    await indexes.begin();
    while (await nextBatchAsync(cursor, file)) {
      checkBatch(cursor, { ...context, path, size }, log, findings);
      log.showsCompaction ||= batch.showsCompaction(cursor.bytes, cursor.at, Math.max(log.next, baseOffset));
      await followBatch(cursor, log, indexes);
      context.onBytes(cursor.size);
      if (log.next >= checkBelow) return;
    }
    if (cursor.position < size) {
      const problem = `${size - cursor.position} bytes are not a batch`;
      const recovery = recoveryOf(context, { next: log.next, bytes: size - cursor.position });
      findings.add({ severity: 'error', path, position: cursor.position, offset: log.next, problem, recovery });
      context.onBytes(size - cursor.position);
    }
    await indexes.end();
  } finally {
    indexes.close();
    file.close();
  }
}

/** What happens to a corrupt batch and everything after it. */
function recoveryOf(
  { checkedAtStart, resumeOffset, nextBase }: SegmentContext,
  { next, bytes }: { readonly next: Offset; readonly bytes: number },
): string {
  if (checkedAtStart && next >= resumeOffset) {
    const later = nextBase === undefined ? '' : ' and all later segments';
    return `the next startup truncates the log to offset ${next}; ${bytes} bytes${later} are removed from the log, and any valid batches in them are set aside`;
  }
  const restore = 'restore it from another replica';
  if (nextBase === undefined) return `the next startup may truncate the log to offset ${next}; ${restore}`;
  return `the next startup does not check this segment, and consumers get an error at offset ${next}; ${restore}`;
}

function checkBatch(
  { bytes, at, position }: BatchCursor,
  context: SegmentContext & { readonly path: string; readonly size: number },
  log: LogProgress,
  findings: Findings,
): void {
  const problem = problemOf(bytes, at, context, log);
  if (problem !== undefined) {
    const recovery = recoveryOf(context, { next: log.next, bytes: context.size - position });
    const { path } = context;
    findings.add({ severity: 'error', path, position, offset: batch.baseOffset(bytes, at), problem, recovery });
  }
  const epoch = batch.leaderEpoch(bytes, at);
  if (epoch < log.epoch) {
    const what = `leader epoch ${epoch} follows ${log.epoch}`;
    const recovery = 'none; followers may truncate too much, so compare the log with another replica';
    findings.add({ severity: 'warning', path: context.path, position, problem: what, recovery });
  }
}

function problemOf(bytes: Buffer, at: number, context: SegmentContext, log: LogProgress): string | undefined {
  const base = batch.baseOffset(bytes, at);
  const last = batch.lastOffset(bytes, at);
  const count = batch.recordCount(bytes, at);
  if (!matchesChecksum(bytes, at)) return 'the batch does not match its checksum';
  if (!Number.isSafeInteger(base) || base < 0) return `offset ${base} is invalid`;
  if (base < log.next) return `offset ${base} does not follow ${log.next - 1}`;
  if (last < base) return `the last offset ${last} is lower than the first, ${base}`;
  if (last - context.baseOffset > MAX_RELATIVE_OFFSET)
    return `offset ${last} is too far from the segment's base offset`;
  if (context.nextBase !== undefined && last >= context.nextBase) return `offset ${last} belongs to the next segment`;
  if (count < 0 || count > last - base + 1) return `${count} records do not fit into offsets ${base}..${last}`;
  return undefined;
}

/** Updates producers, epochs and the end offset, and compares the batch with the indexes. */
async function followBatch(
  { bytes, at, position }: BatchCursor,
  log: LogProgress,
  indexes: IndexChecks,
): Promise<void> {
  const baseOffset = batch.baseOffset(bytes, at);
  const lastOffset = batch.lastOffset(bytes, at);
  const epoch = batch.leaderEpoch(bytes, at);
  if (baseOffset > log.next) log.hasGaps = true;
  if (epoch > log.epoch) log.epochStarts.push({ epoch, offset: baseOffset });
  log.epoch = Math.max(log.epoch, epoch);
  log.next = Math.max(log.next, lastOffset + 1);
  log.batches++;
  await indexes.check({
    position,
    baseOffset,
    lastOffset,
    maxTimestamp: batch.exactMaxTimestamp(bytes, at),
    largestTimestamp: largestTimestamp(bytes, at),
    isControl: batch.isControl(batch.attributes(bytes, at)),
    completed: log.producers.apply(bytes, at),
  });
}
