/**
 * The order in which a log's files reach the disk. A flush has two stages:
 *
 * 1. The batches, and what recovery needs to find them. That advances the durable end, and is all that an acknowledgment needs.
 * 2. What recovery rebuilds only beyond the recovery point: indexes, producer snapshots and leader epochs. That advances the recovery point.
 *
 * A failed fsync takes the log offline: the kernel may have dropped the pages, so a second fsync would report success for lost bytes.
 */

import { messageOf, SluiceError } from '../../../common/base/errors.ts';
import type { Offset } from '../../../common/base/units.ts';
import { isTransient } from '../base/storage-errors.ts';
import { isOutOfDescriptors, retryForDescriptors } from '../files/descriptor-shortage.ts';
import { SharedTask } from '../files/shared-task.ts';
import type { Segment } from '../segment/segment.ts';
import type { Uses } from './log-context.ts';
import { currentEnd, type LogEnd } from './log-end.ts';
import type { LogHealth } from './log-health.ts';
import type { LogJournal } from './log-journal.ts';
import type { LogSegments } from './log-segments.ts';
import { type CapturedSnapshot, ResumeSnapshots } from './resume-snapshots.ts';
import type { StagedWrites } from './staged-writes.ts';
import type { TruncationBarrier } from './truncation-barrier.ts';

interface DurableParts
  extends Uses<
    | 'name'
    | 'topic'
    | 'clock'
    | 'logger'
    | 'writer'
    | 'partitionDirectory'
    | 'offsets'
    | 'epochs'
    | 'producers'
    | 'snapshots'
    | 'checkpoints'
  > {
  readonly segments: LogSegments;
  readonly health: LogHealth;
  readonly staged: StagedWrites;
  readonly journal: LogJournal;
  readonly barrier: TruncationBarrier;
  /** A function, because the writes are created later and depend on this part. */
  readonly pendingWrites: () => { readonly hasJob: boolean; written(): Promise<void> };
}

/** The state of the log when a flush began. */
interface Flush {
  readonly end: LogEnd;
  readonly barrierRaises: number;
  readonly snapshot: CapturedSnapshot | undefined;
}

/** A small file that must be durable before the recovery point moves could not be written. No record is lost. */
class NotWritten extends Error {}

function throwNotWritten(error: unknown): never {
  throw isTransient(error) && !isOutOfDescriptors(error) ? new NotWritten(messageOf(error), { cause: error }) : error;
}

export class LogDurability {
  readonly resumeSnapshots: ResumeSnapshots;
  readonly #parts: DurableParts;
  readonly #batchSyncs = new SharedTask((begin) => this.#guard(() => this.#syncBatches(begin)));
  readonly #flushes = new SharedTask((begin) => this.#flushAfterTurn(begin));
  #lastFlushMs: number;
  /** The end of the log when the last flush began. */
  #flushed: LogEnd | undefined;
  /** The log is closing, so the flush includes the indexes of the active segment. */
  #isClosing = false;
  #isSnapshotDue = false;
  /** After a move, the durability of the log that replaced this one and writes its staged batches. */
  #successor: LogDurability | undefined;

  constructor(parts: DurableParts) {
    this.#parts = parts;
    this.resumeSnapshots = new ResumeSnapshots(parts);
    this.#lastFlushMs = this.#parts.clock.monotonicMs();
  }

  /** Time of the last flush on the monotonic clock. */
  get lastFlushMs(): number {
    return this.#lastFlushMs;
  }

  /** The bytes that were appended to the active segment since the last flush began. */
  get unflushedBytes(): number {
    const { active } = this.#parts.segments;
    return Math.max(0, active.size - (this.#flushed?.segment === active ? this.#flushed.position : 0));
  }

  get isClosing(): boolean {
    return this.#isClosing;
  }

  /** Resolves when all flushes requested so far have succeeded or failed. Undefined if none is pending. */
  get pending(): Promise<void> | undefined {
    return this.#flushes.pending;
  }

  /**
   * Runs both stages for everything written so far. With `withSnapshot`, it also stores a snapshot at which crash recovery can resume.
   * Rejects with SluiceError STORAGE_FAILED.
   */
  flush({ withSnapshot = false } = {}): Promise<void> {
    if (this.#successor !== undefined) return this.#successor.flush();
    this.#isSnapshotDue ||= withSnapshot;
    return this.#flushes.run();
  }

  /** Like `flush`, for everything appended so far. Also rejects if a pending write fails. */
  flushAfterWrites(): Promise<void> {
    if (this.#parts.staged.isEmpty) return this.flush();
    const flushed = this.#parts
      .pendingWrites()
      .written()
      .then(() => this.flush());
    flushed.catch(() => undefined);
    return flushed;
  }

  /** Runs only the first stage, for everything that is written when it calls `onBegin`. Rejects like `flush`. */
  syncBatches(onBegin: () => void): Promise<void> {
    return this.#batchSyncs.run(onBegin);
  }

  /** Takes over the flushes that the staged batches of `other` are waiting for. */
  takeOver(other: LogDurability): void {
    other.#successor = this;
  }

  async #syncBatches(begin: () => void): Promise<void> {
    const { checkpoints, journal } = this.#parts;
    const end = await this.#inSlot(() => this.#syncSegments(begin));
    while (checkpoints.isStartTooHigh) await this.#writeStart();
    journal.noteDurable(end);
  }

  /** Many logs share each write of the checkpoint, so they must not hold a slot meanwhile. */
  async #writeStart(): Promise<void> {
    if (!(await this.#parts.checkpoints.writeStart())) throw new NotWritten('the start offset could not be written');
  }

  async #syncSegments(begin: () => void): Promise<LogEnd> {
    const { segments, offsets, partitionDirectory, journal, health } = this.#parts;
    if (!health.isOnline) throw health.unusableError();
    health.runDeferred();
    begin();
    const end = currentEnd(this.#parts);
    const token = journal.cancelledToken;
    for (const segment of segments.from(offsets.recoveryPoint)) await segment.sync();
    if (!health.isOnline) throw health.unusableError();
    if (token !== undefined) journal.removeToken(token);
    await partitionDirectory.syncMetadata();
    await this.#syncNames();
    if (token !== undefined) journal.noteRemoved(token);
    return end;
  }

  /** The directory of a closed log may have been renamed, and another log may have its name. */
  async #syncNames(): Promise<void> {
    const { health, partitionDirectory } = this.#parts;
    if (health.isClosed) throw health.unusableError();
    await partitionDirectory.syncNames();
  }

  async #flushAfterTurn(begin: () => void): Promise<void> {
    // All appends of this turn share the flush.
    await new Promise<void>((resolve) => this.#parts.clock.afterTurn(resolve));
    await this.#flush(begin);
  }

  async #flush(begin: () => void): Promise<void> {
    const { health, offsets } = this.#parts;
    let flush!: Flush;
    await this.syncBatches(() => {
      begin();
      flush = this.#beginFlush();
    });
    await this.#guard(() => this.#syncDerivedFiles(flush));
    if (health.isSuperseded) return;
    const { end, snapshot } = flush;
    this.#lastFlushMs = this.#parts.clock.monotonicMs();
    if (end.truncations !== offsets.truncations) return;
    offsets.flushedTo(Math.min(end.offset, this.#unsyncedFrom()));
    if (snapshot !== undefined) this.resumeSnapshots.store(snapshot);
    // A segment was closed during the sync. Callers wait for the recovery point, so sync that segment now.
    if (offsets.recoveryPoint < end.offset && !health.isClosed) await this.#flush(begin);
  }

  #beginFlush(): Flush {
    const snapshot = this.#isSnapshotDue && !this.#isClosing ? this.resumeSnapshots.capture() : undefined;
    this.#isSnapshotDue = false;
    this.#flushed = currentEnd(this.#parts);
    return { end: this.#flushed, barrierRaises: this.#parts.barrier.raises, snapshot };
  }

  /** Base offset of the first segment that was closed during the sync: its indexes are not on disk. */
  #unsyncedFrom(): Offset {
    const { segments, offsets } = this.#parts;
    const isUnsynced = (segment: Segment): boolean => segment !== segments.active && segment.hasDirtyIndexes;
    return segments.from(offsets.recoveryPoint).find(isUnsynced)?.baseOffset ?? Number.POSITIVE_INFINITY;
  }

  async #syncDerivedFiles(flush: Flush): Promise<void> {
    const { segments, offsets, partitionDirectory, snapshots, checkpoints, epochs, barrier, health } = this.#parts;
    if (!health.isOnline) throw health.unusableError();
    health.runDeferred();
    const needsIndexes = (segment: Segment): boolean =>
      segment.hasDirtyIndexes && (segment !== segments.active || this.#isClosing || flush.snapshot !== undefined);
    // Recovery rebuilds only the entries beyond the recovery point, so even the active segment's transaction index must be durable.
    const unsynced = segments
      .from(offsets.recoveryPoint)
      .filter((each) => each.transactionIndex.dirty || needsIndexes(each));
    if (unsynced.length > 0 || snapshots.hasUnsynced)
      await this.#inSlot(() => this.#syncIndexes(unsynced, needsIndexes));
    // The epochs are written from the start offset on. If an older, lower start offset were restored by a crash, the epochs before it
    // would be unknown. The start can change while this flush waits for its slot.
    const syncEpochs = async (): Promise<boolean> => {
      if (checkpoints.isStartDirty) return false;
      await epochs.persist(offsets.end).catch(throwNotWritten);
      await this.#syncNames();
      return true;
    };
    do {
      while (checkpoints.isStartDirty) await this.#writeStart();
      health.runDeferred();
      // Appends need not wait for the leader epochs, which are the slowest part of a flush: recovery reads them from the batches.
      barrier.liftIfUnchanged(flush.barrierRaises);
    } while ((epochs.isDirty || partitionDirectory.hasUnsyncedNames) && !(await this.#inSlot(syncEpochs)));
  }

  async #syncIndexes(segments: readonly Segment[], needsIndexes: (segment: Segment) => boolean): Promise<void> {
    const { partitionDirectory, snapshots } = this.#parts;
    for (const segment of segments) {
      const { transactionIndex, file } = segment;
      // A segment can be deleted or truncated away while another file is synced.
      if (transactionIndex.dirty && !file.isRetired && (await transactionIndex.sync())) partitionDirectory.noteChange();
      if (needsIndexes(segment) && !file.isRetired) await segment.syncIndexes();
    }
    if (await snapshots.sync()) partitionDirectory.noteChange();
  }

  #inSlot<Result>(work: () => Promise<Result>): Promise<Result> {
    return this.#parts.writer?.flushSlots.run(this.#parts.topic, work) ?? work();
  }

  /** Runs a stage, and handles its I/O errors. A log that has moved has nothing to do, because its copy is durable. */
  async #guard(stage: () => Promise<void>): Promise<void> {
    const { health, clock } = this.#parts;
    try {
      await retryForDescriptors(clock, stage, (error) => {
        health.noteError(error, 'make the log durable');
        return health.isOnline && !this.#isClosing;
      });
    } catch (error) {
      if (health.isSuperseded) return;
      // The log was deleted or closed during the sync: not a disk error.
      if (health.isClosed) throw health.unusableError();
      if (error instanceof NotWritten || isOutOfDescriptors(error)) throw this.#notDurable(error as Error);
      health.fail(error, 'make the log durable');
      throw health.unusableError();
    }
  }

  /** The recovery point does not advance, and the next flush retries. */
  #notDurable(cause: Error): SluiceError {
    this.#parts.logger.warn('Cannot make the log durable', { error: cause.message });
    const message = `${this.#parts.name} cannot be made durable: ${cause.message}`;
    return new SluiceError('STORAGE_FAILED', message, { retriable: true, cause });
  }

  /** Writes the indexes and a producer snapshot. No append may follow. Throws the I/O error. */
  beginClose(): void {
    const { checkpoints, segments, offsets, snapshots, producers } = this.#parts;
    this.#isClosing = true;
    this.#parts.health.runDeferred();
    // Recovery trusts a snapshot at or below the recovery point, so that point must not be too high.
    checkpoints.correctRecoveryPoint();
    segments.active.finishIndexes();
    // Like Kafka, write none for a log that never held a record: a broker may have thousands of those.
    if (offsets.end > (snapshots.latest ?? 0)) snapshots.write(offsets.end, producers.entries);
  }
}
