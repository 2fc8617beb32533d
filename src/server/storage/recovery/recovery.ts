/**
 * Loads the log in a partition's directory, like Kafka's LogLoader. After a clean shutdown, recovery trusts the files.
 * Otherwise it validates every batch from the recovery point on, truncates the log at the first corrupt one, and
 * rebuilds the indexes, leader epochs and producer state from the remaining batches. A missing or corrupt index alone
 * never truncates a log. Valid batches that cannot remain in the log are set aside.
 */

import { messageOf } from '../../../common/base/errors.ts';
import type { FileSystem } from '../../../common/base/files/file-system.ts';
import type { Offset } from '../../../common/base/units.ts';
import * as batch from '../../../common/records/batch.ts';
import { matchesChecksum } from '../../../common/records/bounds.ts';
import { ownerRemedy } from '../../system/files/foreign-owner.ts';
import type { Steps } from '../../system/scheduling/steps.ts';
import {
  CLEANED_SUFFIX,
  DELETED_SUFFIX,
  LEADER_EPOCH_FILE,
  LOG_SUFFIX,
  OFFSET_INDEX_SUFFIX,
  offsetFileName,
  offsetOfFileName,
  SWAP_SUFFIX,
  TIME_INDEX_SUFFIX,
  TRANSACTION_INDEX_SUFFIX,
} from '../base/log-files.ts';
import type { LogParts } from '../log/log-parts.ts';
import { rebuildProducersAsync } from '../log/producer-replay.ts';
import { BatchCursor, nextBatch, nextBatchAsync } from '../segment/batch-cursor.ts';
import { OFFSET_ENTRY_BYTES } from '../segment/offset-index.ts';
import type { Segment } from '../segment/segment.ts';
import { TIME_ENTRY_BYTES } from '../segment/time-index.ts';
import { abortsBySegment, canResumeTransactionIndex, checkTransactionIndexes } from './check-transaction-indexes.ts';
import { settleInterruptedSwap } from './interrupted-swap.ts';
import { setAside } from './set-aside.ts';
import { TailRewriter } from './tail-rewriter.ts';

export interface RecoveryOptions {
  /** From recovery-point-offset-checkpoint. */
  readonly recoveryPoint: Offset;
  /** From log-start-offset-checkpoint; undefined if that has no entry. */
  readonly startOffset: Offset | undefined;
  readonly cleanShutdown: boolean;
  /** Called after each segment that had to be checked. */
  readonly onProgress?: ((segmentsLeft: number) => void) | undefined;
  /** From sluice-aborts-checkpoint. They may be outdated. */
  readonly abortMarkers: readonly Offset[];
  /** Result of `listLogFiles`. */
  readonly fileNames: readonly string[];
}

const CHECK_WINDOW_BYTES = 2 ** 20;
const MAX_SYNCHRONOUS_BYTES = 64 * 1024;
const FILES_PER_STEP = 200;
const UNFINISHED_SUFFIXES = [DELETED_SUFFIX, SWAP_SUFFIX, CLEANED_SUFFIX];

/** Loads a log that has no segments yet from its directory. Rejects with the I/O error. */
export async function recover(log: LogParts, options: RecoveryOptions): Promise<void> {
  const { segments, offsets } = log;
  const hasEpochs = loadEpochs(log);
  segments.set(await log.budget.runSoon('loading segments', loadSegments(log, new Set(options.fileNames))));
  const firstOffset = segments.all[0]?.baseOffset ?? 0;
  const localStart = Math.max(options.startOffset ?? 0, firstOffset);
  const start = log.config.tier === undefined ? localStart : tieredStart(log, options.startOffset, firstOffset);
  offsets.restore({ start, localStart, recoveryPoint: options.recoveryPoint });
  if (!hasEpochs || lacksEpochFile(log, options) || (!options.cleanShutdown && lacksFirstEpochs(log)))
    await readEpochs(log);
  const unchecked = await firstUnchecked(log, options);
  if (unchecked < segments.all.length) await checkFrom(log, unchecked, options);
  else await loadClean(log);
  // The recovery point may be above these segments, and then no flush looks at them again.
  for (const { transactionIndex } of segments.all) if (transactionIndex.dirty) await transactionIndex.sync();
  if (segments.all.length > 0 && offsets.end < offsets.start) await removeAll(log);
  if (segments.all.length === 0) startEmpty(log);
  finish(log, options);
  // Load the largest timestamp now, because new entries would hide that the time index is incomplete.
  if (segments.active.lacksTimes) await segments.active.loadLargest();
}

/**
 * File names do not reveal the start offset of a tiered log. The oldest leader epochs may be missing if this replica or
 * an uploader has rebuilt them, so epochs are used only if there is no checkpoint: a start offset that is too high
 * would delete records.
 */
function tieredStart({ epochs }: LogParts, checkpointed: Offset | undefined, firstOffset: Offset): Offset {
  return checkpointed ?? Math.min(epochs.entries[0]?.startOffset ?? 0, firstOffset);
}

/** Completes or reverts what the last process left unfinished, and lists the log's files. Throws the I/O error. */
export function listLogFiles(directory: string, fileSystem: FileSystem): string[] {
  const names = fileSystem.list(directory).flatMap((entry) => (entry.directory ? [] : [entry.name]));
  // Usually nothing is unfinished, and then thousands of directories are listed only once each.
  if (!names.some((name) => UNFINISHED_SUFFIXES.some((suffix) => name.endsWith(suffix)))) return names;
  for (const name of names) {
    const isDeleted = name.endsWith(DELETED_SUFFIX) && !name.endsWith(`.checkpoint${DELETED_SUFFIX}`);
    if (isDeleted) fileSystem.remove(`${directory}/${name}`);
  }
  settleInterruptedSwap(directory, fileSystem);
  return fileSystem.list(directory).map((entry) => entry.name);
}

/** Returns false if the file is corrupt. Then the epochs must be read from the batches. */
function loadEpochs({ epochs, logger }: LogParts): boolean {
  try {
    epochs.load();
    return true;
  } catch (error) {
    logger.warn('Reading the leader epochs from the batches', { error: messageOf(error), remedy: ownerRemedy(error) });
    return false;
  }
}

function* loadSegments(log: LogParts, names: ReadonlySet<string>): Steps<Segment[]> {
  const loaded: Segment[] = [];
  let visited = 0;
  for (const name of names) {
    const base = offsetOfFileName(name, LOG_SUFFIX);
    if (base !== undefined) loaded.push(loadSegment(log, base));
    else removeOrphan(log, name, names);
    if (++visited % FILES_PER_STEP === 0) yield;
  }
  return loaded.sort((left, right) => left.baseOffset - right.baseOffset);
}

function loadSegment({ fileSystem, partitionDirectory, segments }: LogParts, base: Offset): Segment {
  const size = (suffix: string): number =>
    fileSystem.sizeOf(`${partitionDirectory.path}/${offsetFileName(base, suffix)}`) ?? -1;
  const bytes = {
    log: size(LOG_SUFFIX),
    offsetIndex: size(OFFSET_INDEX_SUFFIX),
    timeIndex: size(TIME_INDEX_SUFFIX),
    // There is no such file if no transaction was aborted.
    transactionIndex: Math.max(0, size(TRANSACTION_INDEX_SUFFIX)),
  };
  const isCorrupt = bytes.offsetIndex % OFFSET_ENTRY_BYTES !== 0 || bytes.timeIndex % TIME_ENTRY_BYTES !== 0;
  if (!isCorrupt) return segments.open(base, bytes);
  const segment = segments.open(base, { ...bytes, offsetIndex: 0, timeIndex: 0 });
  segment.distrustIndexes();
  return segment;
}

function removeOrphan(
  { logger, fileSystem, partitionDirectory }: LogParts,
  name: string,
  names: ReadonlySet<string>,
): void {
  for (const suffix of [OFFSET_INDEX_SUFFIX, TIME_INDEX_SUFFIX, TRANSACTION_INDEX_SUFFIX]) {
    const base = offsetOfFileName(name, suffix);
    if (base === undefined || names.has(offsetFileName(base, LOG_SUFFIX))) continue;
    logger.warn('Removing an index without a segment', { file: name });
    fileSystem.remove(`${partitionDirectory.path}/${name}`);
  }
}

/** Whether the file is missing or empty although there are batches that recovery does not check. */
function lacksEpochFile(log: LogParts, options: RecoveryOptions): boolean {
  const { segments, offsets, epochs, fileSystem, partitionDirectory } = log;
  const skipsBatches = options.cleanShutdown || options.recoveryPoint > offsets.localStart;
  if (epochs.entries.length > 0 || !skipsBatches || segments.all.every(({ size }) => size === 0)) return false;
  return (fileSystem.sizeOf(`${partitionDirectory.path}/${LEADER_EPOCH_FILE}`) ?? 0) === 0;
}

/**
 * The epochs are written from the start offset on. If the start offset was advanced and a crash restored the old one,
 * the file lacks the epochs of the first records.
 */
function lacksFirstEpochs({ epochs, segments, offsets }: LogParts): boolean {
  const [first] = epochs.entries;
  return segments.all.length > 0 && first !== undefined && first.startOffset > offsets.localStart;
}

async function readEpochs(log: LogParts): Promise<void> {
  log.epochs.clear();
  for (const segment of log.segments.all) {
    const cursor = new BatchCursor({ from: 0, to: segment.size });
    const file = segment.borrow();
    try {
      while (await nextBatchAsync(cursor, file)) addEpoch(log, cursor);
    } finally {
      segment.file.giveBack();
    }
  }
}

/** The first batch of an epoch gives it its start offset. */
function addEpoch({ epochs }: LogParts, { bytes, at }: BatchCursor): void {
  const epoch = batch.leaderEpoch(bytes, at);
  if (epoch < 0 || epoch === epochs.latest) return;
  // If the file has newer epochs, a truncation removed their batches.
  epochs.removeAfter(epoch);
  epochs.assign(epoch, batch.baseOffset(bytes, at));
}

/** Index of the first segment whose batches must be checked; the number of segments if none must. */
async function firstUnchecked(log: LogParts, options: RecoveryOptions): Promise<number> {
  const segments = log.segments.all;
  if (segments.length === 0) return 0;
  const first = options.cleanShutdown ? segments.length : Math.max(0, log.segments.indexOf(options.recoveryPoint));
  // This runs first, because missing offset and time indexes indicate that a transaction index may be lost too.
  await checkTransactionIndexes(log, segments.slice(0, first), abortsBySegment(log, options.abortMarkers));
  for (const segment of segments.slice(0, first)) {
    if (segment.hasIndexes) continue;
    log.logger.warn('Rebuilding the indexes of a segment', { segment: segment.baseOffset });
    segment.rebuildIndexes();
  }
  return first === segments.length && !endsAsClosed(log, options) ? segments.length - 1 : first;
}

/**
 * Sets the end offset, and returns whether the log ends as a clean shutdown leaves it: with a batch, at the recovery point. No
 * checksum covers the base offset of that batch.
 */
function endsAsClosed(log: LogParts, { recoveryPoint }: RecoveryOptions): boolean {
  return endsWithBatch(log) && log.offsets.end >= recoveryPoint && log.segments.active.canHold(log.offsets.end - 1);
}

/** Sets the end offset from the last segment. Returns false if its file has other bytes after the last batch. */
function endsWithBatch({ segments, offsets }: LogParts): boolean {
  const { active } = segments;
  let from = active.offsetIndex.lastPosition();
  if (from >= active.size && active.size > 0) {
    active.rebuildIndexes();
    from = active.offsetIndex.lastPosition();
  }
  const cursor = new BatchCursor({ from, to: active.size });
  let end = active.baseOffset;
  while (nextBatch(cursor, active.file.use())) end = batch.lastOffset(cursor.bytes, cursor.at) + 1;
  offsets.restore({ end });
  return cursor.position === active.size;
}

async function loadClean(log: LogParts): Promise<void> {
  const { segments, offsets } = log;
  if (segments.all.length === 0) return;
  offsets.restore({ recoveryPoint: offsets.end });
  await rebuildProducersAsync(log, offsets.end);
  const { active } = segments;
  if (log.snapshots.latest === offsets.end) log.durability.resumeSnapshots.noteLoaded(active, active.size);
}

async function checkFrom(log: LogParts, first: number, options: RecoveryOptions): Promise<void> {
  const { segments, offsets, logger } = log;
  const resumed = findResumePoint(log, segments.all[first]!, options);
  const from = resumed?.offset ?? segments.all[first]!.baseOffset;
  await rebuildProducersAsync(log, from);
  offsets.restore({ end: from });
  // The file may have epochs that a truncation removed. The batches from here on have the true ones.
  const storedEpochs = log.epochs.entries.filter(({ startOffset }) => startOffset >= from);
  log.epochs.truncateFromEnd(from);
  for (let index = first; index < segments.all.length; index++) {
    const segment = segments.all[index]!;
    offsets.restore({ end: index === first ? from : segment.baseOffset });
    if (index > first) log.snapshots.write(segment.baseOffset, log.producers.entries);
    const segmentsDropped = segments.all.length - index - 1;
    const indexedTo = segmentsDropped > 0 ? indexedEnd(segment) : 0;
    const cutBytes = await checkSegment(log, segment, index === first ? resumed : undefined);
    // The last process may have truncated the index without an fsync, and a power failure would bring its entries back.
    segment.transactionIndex.dirty ||= options.fileNames.includes(segment.transactionIndex.file.slot.name);
    const endOffset = offsets.end;
    if (cutBytes > 0) {
      logger.warn('Truncating the log at the first corrupt batch', { endOffset, cutBytes, segmentsDropped });
      await truncateAfter(log, index);
    } else if (await hasLostItsEnd(log, index, indexedTo)) {
      const nextSegment = segments.all[index + 1]!.baseOffset;
      logger.warn('Truncating the log where batches are missing', { endOffset, nextSegment, segmentsDropped });
      await truncateAfter(log, index);
    }
    options.onProgress?.(segments.all.length - index - 1);
  }
  // In the compacted range, which is never truncated, only the file shows where the epochs begin.
  for (const { epoch, startOffset } of storedEpochs.reverse())
    if (startOffset < offsets.mark.offset) log.epochs.backdate(epoch, startOffset);
  if (resumed !== undefined) log.durability.resumeSnapshots.noteLoaded(segments.all[first]!, resumed.position);
}

interface ResumePoint {
  readonly offset: Offset;
  readonly position: number;
}

/**
 * Where in the first segment the check can begin: at the newest producer snapshot up to the recovery point, which a
 * clean shutdown or a background flush wrote. Everything below it is durable. Undefined if there is none in the segment,
 * or if one of the segment's indexes is damaged. Then the whole segment is validated, as in Kafka.
 */
function findResumePoint(log: LogParts, segment: Segment, options: RecoveryOptions): ResumePoint | undefined {
  const { recoveryPoint, abortMarkers } = options;
  const offset = log.snapshots.offsets.findLast((candidate) => candidate <= recoveryPoint);
  if (offset === undefined || offset <= segment.baseOffset || offset <= log.offsets.localStart) return undefined;
  const position = segment.positionToResume(offset);
  if (position === undefined) return undefined;
  const canResume = canResumeTransactionIndex(segment, offset, abortsBySegment(log, abortMarkers));
  return canResume ? { offset, position } : undefined;
}

/** A lower bound on the segment's end offset, according to the time index that the previous process left. */
function indexedEnd({ timeIndex }: Segment): Offset {
  const { timestamp, offset } = timeIndex.lastEntry();
  return timestamp > 0 ? offset + 1 : 0;
}

/**
 * Call after the check of the segment at `index`. Segments reach the disk in any order, so the next one can be complete although
 * the end of this one was lost.
 */
async function hasLostItsEnd(log: LogParts, index: number, indexedTo: Offset): Promise<boolean> {
  const { segments, offsets, gaps } = log;
  const next = segments.all[index + 1]?.baseOffset ?? offsets.end;
  if (next <= offsets.end) return next < offsets.end;
  if (gaps.isKnown(next)) return false;
  if (gaps.isRecorded || (indexedTo > offsets.end && indexedTo <= next)) return true;
  // Kafka and earlier versions do not record their gaps, so signs of compaction decide.
  for (const segment of segments.all.slice(Math.max(0, index - 1))) await lookForCompaction(log, segment);
  return !gaps.mayBeCompacted;
}

async function lookForCompaction({ gaps }: LogParts, segment: Segment): Promise<void> {
  if (gaps.mayBeCompacted) return;
  const cursor = new BatchCursor({
    from: 0,
    to: segment.size,
    windowBytes: CHECK_WINDOW_BYTES,
    need: batch.batchBytes,
  });
  const file = segment.borrow();
  try {
    let end = segment.baseOffset;
    while (!gaps.mayBeCompacted && (await nextBatchAsync(cursor, file)) && isValid(segment, cursor, end)) {
      gaps.noteBatch(cursor.bytes, cursor.at, end);
      end = batch.lastOffset(cursor.bytes, cursor.at) + 1;
    }
  } finally {
    segment.file.giveBack();
  }
}

/**
 * Truncates the log after the valid batches of the segment at `index`. The corrupt part is removed last, so that a
 * crash cannot hide it.
 */
async function truncateAfter(log: LogParts, index: number): Promise<void> {
  const { segments, barrier } = log;
  const last = segments.all[index]!;
  // Newest first, so that a crash in between leaves no gap.
  const removed = segments.all.slice(index + 1).reverse();
  await setAside(log, removed, last);
  segments.set(segments.all.slice(0, index + 1));
  segments.delete(removed);
  last.file.use().truncateSync(last.size);
  barrier.raise();
}

/** Applies the valid batches from the resume point on. Returns the number of bytes in the file after them. */
async function checkSegment(log: LogParts, segment: Segment, resumed: ResumePoint | undefined): Promise<number> {
  const fileBytes = segment.size;
  const from = resumed?.position ?? 0;
  const cursor = new BatchCursor({ from, to: fileBytes, windowBytes: CHECK_WINDOW_BYTES, need: batch.batchBytes });
  // An idle log has little or nothing to check, and a round trip to the thread pool would cost more than the read.
  const next = fileBytes - from <= MAX_SYNCHRONOUS_BYTES ? nextBatch : nextBatchAsync;
  if (resumed === undefined) {
    segment.clearIndexes();
    segment.transactionIndex.clear();
  } else segment.resumeAt(resumed.offset, resumed.position);
  const file = segment.borrow();
  const rewriter = new TailRewriter(file, log.fileSystem);
  try {
    let hasBatch = await next(cursor, file);
    for (; hasBatch && isValid(segment, cursor, log.offsets.end); hasBatch = await next(cursor, file)) {
      if (batch.lastOffset(cursor.bytes, cursor.at) >= log.offsets.recoveryPoint) rewriter.add(cursor);
      log.gaps.noteBatch(cursor.bytes, cursor.at, log.offsets.end);
      segment.added(cursor.bytes, cursor.at);
      addEpoch(log, cursor);
      const completed = log.producers.apply(cursor.bytes, cursor.at);
      log.offsets.appendedTo(batch.lastOffset(cursor.bytes, cursor.at) + 1);
      if (completed !== undefined) log.segments.indexTransaction(segment, completed);
    }
    rewriter.finish();
    // A batch that is intact except for its base offset was written completely, so it may have been acknowledged.
    let lostTo = log.offsets.end;
    for (; hasBatch && matchesChecksum(cursor.bytes, cursor.at); hasBatch = await next(cursor, file))
      lostTo += batch.lastOffsetDelta(cursor.bytes, cursor.at) + 1;
    if (lostTo > log.offsets.end)
      log.gaps.noteLost({ endOffset: Math.max(lostTo, log.offsets.recoveryPoint), wereLast: true });
  } finally {
    segment.file.giveBack();
  }
  if (segment !== log.segments.active) segment.finishIndexes();
  segment.dirty = true;
  return fileBytes - segment.size;
}

function isValid(segment: Segment, { bytes, at }: BatchCursor, previousEnd: Offset): boolean {
  const base = batch.baseOffset(bytes, at);
  if (base < previousEnd || !Number.isSafeInteger(base) || batch.lastOffsetDelta(bytes, at) < 0) return false;
  if (!segment.canHold(batch.lastOffset(bytes, at))) return false;
  return matchesChecksum(bytes, at);
}

/** According to the checkpoint, all records in the files were deleted. This happens if an older directory was restored. */
async function removeAll(log: LogParts): Promise<void> {
  const { segments, offsets, epochs, snapshots, barrier, logger } = log;
  logger.warn('Dropping all segments because they are below the log start offset', { startOffset: offsets.start });
  const deleted = segments.all;
  await setAside(log, deleted);
  segments.set([]);
  segments.delete(deleted);
  barrier.raise();
  epochs.clear();
  snapshots.removeWhere(() => true);
}

function startEmpty({ segments, offsets, producers, snapshots }: LogParts): void {
  // A log that restarts from tiered storage writes its snapshot before its segment.
  snapshots.removeWhere((offset) => offset > offsets.start);
  segments.set([segments.create(offsets.start)]);
  offsets.restore({ end: offsets.start });
  producers.reset(offsets.start);
}

function finish(log: LogParts, options: RecoveryOptions): void {
  const { segments, offsets, epochs, producers, snapshots, checkpoints, barrier, partitionDirectory } = log;
  const recoveryPoint = options.cleanShutdown ? offsets.recoveryPoint : options.recoveryPoint;
  offsets.restore({ recoveryPoint: Math.min(recoveryPoint, offsets.end) });
  if (options.recoveryPoint > offsets.end) checkpoints.recoveryPointTooHigh();
  if (!options.cleanShutdown) {
    // What the last process wrote, renamed or truncated may be in the page cache only. The flush after the log is
    // opened makes it durable, and costs little if it is already on disk.
    barrier.raise();
    partitionDirectory.markUnsynced();
    snapshots.distrustLatest();
  }
  log.gaps.noteRecovered();
  producers.updateEndOffset(offsets.end);
  epochs.truncateFromEnd(offsets.end);
  epochs.truncateFromStart(offsets.start);
  snapshots.removeStrays(new Set(segments.all.map((segment) => segment.baseOffset)), segments.active.baseOffset);
  // Load what an append needs from the active segment, so that it does not wait for the disk.
  segments.active.largestTimestamp();
  segments.active.timeIndex.lastTimestamp();
}
