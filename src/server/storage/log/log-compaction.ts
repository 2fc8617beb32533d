import { assert } from '../../../common/base/assert.ts';
import { unmovedClock } from '../../../common/base/clock.ts';
import { SluiceError, systemErrorCode } from '../../../common/base/errors.ts';
import type { Offset, Timestamp } from '../../../common/base/units.ts';
import type { ProducerEntry } from '../producers/producer-entry.ts';
import type { Segment } from '../segment/segment.ts';
import { CleanedSegment } from './cleaned-segment.ts';
import { firstUnstableOffset, type LogParts } from './log-parts.ts';
import type { LogReader } from './log-reader.ts';
import type { LogTrimmer } from './log-trimmer.ts';

type Parts = Pick<LogParts, 'durability' | 'gaps' | 'health' | 'journal' | 'segments' | 'writes'> &
  Pick<
    LogParts,
    | 'checkpoints'
    | 'clock'
    | 'config'
    | 'diskSpace'
    | 'fileSystem'
    | 'logger'
    | 'offsets'
    | 'partitionDirectory'
    | 'producers'
    | 'writer'
  >;

export interface DirtyRange {
  readonly from: Offset;
  /** Base offset of the first segment that is not compacted. */
  readonly upTo: Offset;
  /** Fraction of the log's bytes that has not been compacted. */
  readonly ratio: number;
  /** A record is older than max.compaction.lag.ms, so it must be compacted whatever the ratio is. */
  readonly overdue: boolean;
}

/** Ends a compaction that is no longer wanted. Not an error. */
class Stopped extends Error {}

/**
 * What the cleaner may do to a log, like Kafka's LogCleanerManager. The cleaner decides which records to keep, and this class
 * replaces the segments. Appends and reads continue meanwhile, and retention waits, because compaction would restore what it deletes.
 * If the log is truncated, replayed, closed or fails, or its tail is about to be saved, the compaction stops and leaves the remaining segments unchanged.
 */
export class LogCompaction {
  readonly #log: Parts;
  readonly #trimmer: LogTrimmer;
  readonly #reader: Pick<LogReader, 'isReplaying'>;
  /** Set while a compaction runs. */
  #isStopped: (() => boolean) | undefined;
  /** When `rollIfOverdue` last closed a segment, on the monotonic clock. */
  #overdueRollMs = Number.NEGATIVE_INFINITY;

  constructor(log: Parts, trimmer: LogTrimmer, reader: LogReader) {
    this.#log = log;
    this.#trimmer = trimmer;
    this.#reader = reader;
  }

  get isRunning(): boolean {
    return this.#isStopped !== undefined;
  }

  get hasHighWatermark(): boolean {
    return this.#log.offsets.replicatedTo !== undefined;
  }

  get isWritable(): boolean {
    return this.#log.health.isUsable && this.#log.diskSpace?.isFull !== true;
  }

  get firstDirtyOffset(): Offset {
    return firstDirtyOffset(this.#log);
  }

  segmentsBetween(from: Offset, to: Offset): readonly Segment[] {
    return this.#log.segments.between(from, to);
  }

  producers(): Iterable<Readonly<ProducerEntry>> {
    return this.#log.producers.entries.values();
  }

  /**
   * What should be compacted at `nowMs`, if anything: from the end of the last compaction up to the active segment, the last stable
   * offset or min.compaction.lag.ms. With `isForced`, a log that is clean enough has a range too, which may be empty.
   */
  async findDirtyRange(nowMs: Timestamp, isForced = false): Promise<DirtyRange | undefined> {
    const { health, offsets } = this.#log;
    const { truncations } = offsets;
    if (!health.isUsable || this.isRunning || this.#mustWait()) return undefined;
    try {
      const range = await dirtyRange(this.#log, nowMs, isForced);
      if (range === undefined || offsets.truncations !== truncations) return undefined;
      return isForced || range.overdue || range.ratio > this.#log.config.minCleanableRatio ? range : undefined;
    } catch (error) {
      if (!health.isUsable || offsets.truncations !== truncations) return undefined;
      if (systemErrorCode(error) === undefined) throw error;
      health.noteError(error, 'check what must be compacted');
      return undefined;
    }
  }

  #mustWait(): boolean {
    return this.#reader.isReplaying || this.#log.offsets.heldTailFrom !== undefined;
  }

  /**
   * Closes the active segment, unless an open transaction, the high watermark or min.compaction.lag.ms still protects an earlier
   * one. So small segments cannot pile up. Never rejects: `LogHealth` handles I/O errors.
   */
  async roll(): Promise<void> {
    const { health, segments, writes, durability, clock } = this.#log;
    try {
      const cleanableTo = await firstUncleanableOffset(this.#log, this.firstDirtyOffset, clock.wallMs());
      const { baseOffset, size } = segments.active;
      if (!health.isUsable || writes.blocked !== undefined || size === 0 || cleanableTo < baseOffset) return;
      writes.rollSoon();
    } catch (error) {
      if (health.isUsable) health.noteError(error, 'roll the log');
      return;
    }
    // Compaction needs the flush anyway, and it gives the high watermark time to reach the new segment.
    await durability.flush().catch(() => undefined);
  }

  /**
   * Closes the active segment if it has a record older than max.compaction.lag.ms. Appends do that too, but a quiet log has none.
   * Undefined if there is nothing to do. Never rejects.
   */
  rollIfOverdue(): Promise<void> | undefined {
    const { config, clock, segments, health } = this.#log;
    const lagMs = config.maxCompactionLagMs;
    // Producers' clocks do not follow a test cluster's.
    const nowMs = unmovedClock(clock).wallMs();
    if (lagMs > nowMs || !this.isWritable || segments.active.size === 0) return undefined;
    // A stream of old timestamps would otherwise have the whole log compacted at every check.
    if (clock.monotonicMs() - this.#overdueRollMs < lagMs) return undefined;
    const { active } = segments;
    try {
      if (oldestRecordMs(active) >= nowMs - lagMs) return undefined;
    } catch (error) {
      health.noteError(error, 'check what must be compacted');
      return undefined;
    }
    return this.roll().then(() => {
      if (segments.active !== active) this.#overdueRollMs = clock.monotonicMs();
    });
  }

  /** `work` calls `prepare`, `replace` and `finish`. Resolves with undefined if it stopped early, or hit an I/O error. */
  async run<Result>(isStopped: () => boolean, work: () => Promise<Result>): Promise<Result | undefined> {
    const { health, offsets } = this.#log;
    const { truncations } = offsets;
    assert(!this.isRunning, 'a log is compacted once at a time');
    this.#isStopped = () => offsets.truncations !== truncations || this.#mustWait() || isStopped();
    try {
      return await work();
    } catch (error) {
      if (error instanceof Stopped || !health.isUsable || isStopped()) return undefined;
      // A read that a truncation has overtaken finds its file short or missing.
      if (offsets.truncations !== truncations) return undefined;
      // An error of the engine is not a disk error.
      if (systemErrorCode(error) === undefined || error instanceof SluiceError) throw error;
      health.noteError(error, 'compact the log');
      return undefined;
    } finally {
      this.#isStopped = undefined;
    }
  }

  /** Call after every await, because the log may have changed meanwhile. */
  checkStopped(): void {
    if (!this.#log.health.isUsable || this.#isStopped?.() !== false) throw new Stopped();
  }

  /**
   * Makes the replacing records durable: those below `upTo`, and the transaction markers below `markedTo`. Recovery will accept gaps
   * below `upTo`, so a power loss must not be able to add any.
   */
  async prepare(upTo: Offset, markedTo: Offset): Promise<void> {
    const { offsets, durability, gaps, checkpoints, journal } = this.#log;
    this.checkStopped();
    offsets.mark.raiseTo(Math.max(upTo, markedTo));
    // Replay would write entries into the compacted segments. The flush completes their cancellation.
    journal.cancel();
    // The log reports a failed flush itself.
    await durability.flush().catch(() => Promise.reject(new Stopped()));
    // That flush may outlive the other replicas' copies. After a crash, a truncation must know that these records were committed.
    await checkpoints.listeners.writeHighWatermark?.();
    this.checkStopped();
    await gaps.allowBelow(upTo);
  }

  /** Replaces adjacent segments with one that has what `write` appends. */
  async replace(
    group: readonly Segment[],
    write: (to: Pick<CleanedSegment, 'append'>) => Promise<void>,
  ): Promise<void> {
    const { fileSystem, segments, offsets, health, logger } = this.#log;
    this.checkStopped();
    offsets.assertReplaceableBelow(segments.all[segments.all.indexOf(group.at(-1)!) + 1]!.baseOffset);
    const modifiedMs = fileSystem.modifiedMs(group.at(-1)!.file.path);
    const cleaned = new CleanedSegment(this.#log, this.#trimmer, group);
    try {
      await write(cleaned);
      await cleaned.finish(modifiedMs);
      await cleaned.removeLeftovers();
      this.checkStopped();
      await cleaned.commit();
      this.checkStopped();
      if (cleaned.isReverted) throw new Stopped();
      const isInLog = (segment: Segment): boolean => segments.all.includes(segment);
      assert(group.every(isInLog), 'only a truncation removes segments during a compaction');
    } catch (error) {
      // The next compaction or the next startup removes them.
      const message = 'Cannot remove the files of an unfinished compaction';
      await cleaned.discard().catch((cause: unknown) => logger.warn(message, { error: String(cause) }));
      throw error;
    }
    await cleaned.swapIn().catch((error: unknown) => {
      if (health.isUsable) health.fail(error, 'replace segments with a compacted one');
      throw error;
    });
  }

  /** Everything below `offset` is compacted. */
  finish(offset: Offset): void {
    this.checkStopped();
    this.#log.offsets.compactionReached(offset);
  }
}

async function dirtyRange(log: Parts, nowMs: Timestamp, isForced: boolean): Promise<DirtyRange | undefined> {
  const { segments } = log;
  const from = firstDirtyOffset(log);
  const limit = Math.max(from, await firstUncleanableOffset(log, from, nowMs));
  // Compaction takes whole segments only.
  const upTo = (closedSegments(log, limit)[0] ?? segments.active).baseOffset;
  let cleanBytes = 0;
  for (const segment of segments.all) if (segment.baseOffset < from) cleanBytes += segment.size;
  const dirty = segments.between(Math.min(from, upTo), upTo);
  const dirtyBytes = dirty.reduce((bytes, segment) => bytes + segment.size, 0);
  if (dirtyBytes === 0 && !(isForced && cleanBytes > 0 && from <= upTo)) return undefined;
  return { from, upTo, ratio: dirtyBytes / (cleanBytes + dirtyBytes), overdue: isOverdue(log, from, nowMs) };
}

function firstDirtyOffset({ offsets }: Parts): Offset {
  const { cleanedTo } = offsets;
  // The checkpoint is useless if the log was truncated since.
  return cleanedTo === undefined || cleanedTo > offsets.end
    ? offsets.localStart
    : Math.max(cleanedTo, offsets.localStart);
}

async function firstUncleanableOffset(log: Parts, from: Offset, nowMs: Timestamp): Promise<Offset> {
  const { offsets, segments, config } = log;
  const stable = Math.min(offsets.highWatermark, firstUnstableOffset(log) ?? offsets.end);
  const limit = Math.min(stable, segments.active.baseOffset);
  const { minCompactionLagMs } = config;
  if (minCompactionLagMs <= 0) return limit;
  for (const segment of closedSegments(log, from)) {
    if (segment.baseOffset >= limit) break;
    await segment.loadLargest();
    if (segment.file.isRetired) continue;
    if (segment.largestTimestamp().timestamp > nowMs - minCompactionLagMs) return Math.min(limit, segment.baseOffset);
  }
  return limit;
}

function isOverdue(log: Parts, from: Offset, nowMs: Timestamp): boolean {
  const { maxCompactionLagMs } = log.config;
  if (maxCompactionLagMs > nowMs) return false;
  return closedSegments(log, from).some(
    (segment) => segment.size > 0 && oldestRecordMs(segment) < nowMs - maxCompactionLagMs,
  );
}

/** Like retention, falls back to the time of the last write if the records have no timestamps. */
function oldestRecordMs(segment: Segment): Timestamp {
  const first = segment.firstTimestamp();
  return first >= 0 ? first : segment.modifiedMs();
}

/** The segment that holds `from` and the later ones, without the active one. */
function closedSegments({ segments }: Parts, from: Offset): readonly Segment[] {
  return segments.between(from, segments.active.baseOffset);
}
