/**
 * Flushes a log to disk. Concurrent appends share one fdatasync (group commit). The recovery point advances only when
 * the batches, leader epochs and producer snapshots below it are on disk. A failed fsync takes the log offline: the
 * kernel may have dropped the pages, so a second fsync would report success for lost bytes.
 */

import { messageOf, SluiceError } from '../../../common/base/errors.ts';
import type { Offset } from '../../../common/base/units.ts';
import { isTransient } from '../base/storage-errors.ts';
import { isOutOfDescriptors, retryForDescriptors } from '../files/descriptor-shortage.ts';
import type { FlushSlots } from '../files/flush-slots.ts';
import type { Segment } from '../segment/segment.ts';
import { FlushLinger } from './flush-linger.ts';
import type { Uses } from './log-context.ts';
import type { LogHealth } from './log-health.ts';
import type { LogSegments } from './log-segments.ts';
import { ResumeSnapshots } from './resume-snapshots.ts';
import type { StagedWrites } from './staged-writes.ts';

interface DurableParts
  extends Uses<
    | 'name'
    | 'fileSystem'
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
  /** A function, because the writes are created later and depend on this part. */
  readonly pendingWrites: () => {
    readonly hasJob: boolean;
    readonly listener: { onFlushed?(): void } | undefined;
    written(): Promise<void>;
  };
}

const FLUSH_RETRY_MS = 1000;

/** A small file that must be durable before the recovery point moves could not be written. No record is lost. */
class NotWritten extends Error {}

function throwNotWritten(error: unknown): never {
  throw isTransient(error) && !isOutOfDescriptors(error) ? new NotWritten(messageOf(error), { cause: error }) : error;
}

export class LogDurability {
  readonly resumeSnapshots: ResumeSnapshots;
  readonly #parts: DurableParts;
  readonly #linger: FlushLinger;
  /** The next flush, before it begins. It covers everything that is appended until then. */
  #waiting: Promise<void> | undefined;
  #running: Promise<void> = Promise.resolve();
  #isRunning = false;
  /** Set while the running flush holds one of these slots. */
  #slots: FlushSlots | undefined;
  /**
   * The log was truncated, and that is not durable yet. Nothing may be appended before it is: a power loss could
   * bring the old bytes back after the new ones, or between them.
   */
  #isTruncationUnsynced = false;
  #onTruncationSynced: (() => void) | undefined;
  /** End of the log at the last flush that flush.messages required. */
  #requestedTo: Offset = 0;
  #isRetryScheduled = false;
  #lastFlushMs: number;
  /** The active segment and its size when the last flush began. */
  #flushed: { readonly segment: Segment; readonly size: number } | undefined;
  /** The log is closing, so the flush includes the indexes of the active segment. */
  #isClosing = false;
  #isSnapshotDue = false;
  /** After a move, the durability of the log that replaced this one and writes its staged batches. */
  #successor: LogDurability | undefined;

  constructor(parts: DurableParts) {
    this.#parts = parts;
    this.resumeSnapshots = new ResumeSnapshots(parts);
    this.#linger = new FlushLinger(parts.clock);
    this.#lastFlushMs = this.#parts.clock.monotonicMs();
  }

  /** Time of the last flush on the monotonic clock. */
  get lastFlushMs(): number {
    return this.#lastFlushMs;
  }

  /** The bytes that were appended to the active segment since the last flush began. */
  get unflushedBytes(): number {
    const { active } = this.#parts.segments;
    return Math.max(0, active.size - (this.#flushed?.segment === active ? this.#flushed.size : 0));
  }

  /** Resolves when all flushes requested so far have succeeded or failed. Undefined if none is pending. */
  pendingFlushes(): Promise<void> | undefined {
    return this.#isRunning || this.#waiting !== undefined ? this.#running.catch(() => undefined) : undefined;
  }

  /** Resolves when everything written so far is durable. Rejects with SluiceError STORAGE_FAILED. */
  flush(): Promise<void> {
    if (this.#successor !== undefined) return this.#successor.flush();
    if (this.#waiting !== undefined) return this.#waiting;
    const begin = (): Promise<void> => this.#begin();
    // If an fsync is running, the next one starts after it. Otherwise wait for the end of this event loop turn, so that
    // all its appends share one fsync.
    const turn = this.#isRunning ? this.#running : new Promise<void>((resolve) => this.#parts.clock.afterTurn(resolve));
    this.#waiting = turn.then(begin, begin);
    this.#running = this.#waiting;
    // Nothing awaits a background flush. If it fails, `LogHealth` has reported that.
    this.#running.catch(() => undefined);
    return this.#waiting;
  }

  /** Appends that arrive while the flush lingers or waits for a slot still share it. */
  async #begin(): Promise<void> {
    const lingering = this.#linger.wait();
    if (lingering !== undefined) await lingering;
    this.#slots = this.#parts.writer?.flushSlots;
    const slot = this.#slots?.take();
    if (slot !== undefined) await slot;
    this.#waiting = undefined;
    this.#isRunning = true;
    const onEnd = this.#linger.timeFlush();
    try {
      await this.#sync();
    } finally {
      onEnd?.();
      this.#releaseSlot();
      this.#isRunning = false;
    }
  }

  #releaseSlot(): void {
    this.#slots?.release();
    this.#slots = undefined;
  }

  /** Like `flush`, and stores a snapshot at which crash recovery can resume. */
  flushWithSnapshot(): Promise<void> {
    this.#isSnapshotDue = true;
    return this.flush();
  }

  /** Like `flush`, for everything appended so far. Also rejects if a pending write fails. */
  flushAfterWrites(isForProducer = false): Promise<void> {
    const flush = (): Promise<void> => {
      if (isForProducer) this.#linger.noteProducer();
      return this.flush();
    };
    if (this.#parts.staged.isEmpty) return flush();
    const flushed = this.#parts.pendingWrites().written().then(flush);
    flushed.catch(() => undefined);
    return flushed;
  }

  /** Resolves when the pending records are written, and the flushes that flush.messages has required are done. */
  afterWrites(): Promise<void> {
    if (this.#requestedTo > this.#parts.offsets.recoveryPoint) return this.flushAfterWrites();
    const written = this.#parts.pendingWrites().written();
    written.catch(() => undefined);
    return written;
  }

  /** Flushes if `flushMessages` records were appended since the last flush (flush.messages). */
  flushIfDue(flushMessages: number, isForProducer: boolean): Promise<void> | undefined {
    if (flushMessages < 1) return undefined;
    const { end } = this.#parts.staged;
    const { recoveryPoint } = this.#parts.offsets;
    if (end - Math.max(recoveryPoint, this.#requestedTo) < flushMessages) return undefined;
    this.#requestedTo = end;
    return this.#flushRequested(isForProducer);
  }

  /** Takes over the flushes that the staged batches of `other` are waiting for. */
  takeOver(other: LogDurability): void {
    other.#successor = this;
    this.#requestedTo = other.#requestedTo;
    if (this.#requestedTo > this.#parts.offsets.recoveryPoint) void this.#flushRequested();
  }

  /** The end of the log, without the records that wait for a flush that flush.messages requires. */
  get committableOffset(): Offset {
    const { recoveryPoint, end } = this.#parts.offsets;
    return this.#requestedTo > recoveryPoint ? recoveryPoint : end;
  }

  #flushRequested(isForProducer = false): Promise<void> {
    const flushed = this.flushAfterWrites(isForProducer);
    void flushed.then(this.#onFlushed, this.#onFlushFailed);
    return flushed;
  }

  readonly #onFlushed = (): void => this.#parts.pendingWrites().listener?.onFlushed?.();

  /** Retries the flush, because consumers are waiting for it and there may be no further append to trigger it. */
  readonly #onFlushFailed = (): void => {
    const { staged, health } = this.#parts;
    // If records were dropped, the records that reuse their offsets need their own flush.
    this.#requestedTo = Math.min(this.#requestedTo, staged.end);
    if (this.#isRetryScheduled || !health.isOnline) return;
    this.#isRetryScheduled = true;
    const retry = (): void => {
      this.#isRetryScheduled = false;
      if (health.isOnline && !this.#isClosing) void this.#flushRequested();
    };
    this.#parts.clock.after(FLUSH_RETRY_MS, retry, { keepsProcessAlive: false });
  };

  /** For a duplicate batch: acknowledge it no earlier than the first append of the batch at `lastOffset`. */
  flushIfRequested(lastOffset: Offset): Promise<void> | undefined {
    const isPending = lastOffset < this.#requestedTo && lastOffset >= this.#parts.offsets.recoveryPoint;
    return isPending ? this.flushAfterWrites() : undefined;
  }

  async #sync(): Promise<void> {
    const { health, offsets, segments } = this.#parts;
    if (health.isSuperseded) return;
    if (health.failure !== undefined) throw health.unusableError();
    const { end, truncations } = offsets;
    this.#flushed = { segment: segments.active, size: segments.active.size };
    const snapshot = this.#isSnapshotDue && !this.#isClosing ? this.resumeSnapshots.capture() : undefined;
    this.#isSnapshotDue = false;
    try {
      await retryForDescriptors(
        this.#parts.clock,
        () => this.#syncFiles(truncations, { withActiveIndexes: snapshot !== undefined }),
        (error) => this.#mayRetry(error),
      );
    } catch (error) {
      if (health.isSuperseded) return;
      // The log was deleted or closed during the sync: not a disk error.
      if (health.isClosed) throw health.unusableError();
      if (error instanceof NotWritten || isOutOfDescriptors(error)) throw this.#notDurable(error as Error);
      health.fail(error, 'make the log durable');
      throw health.unusableError();
    }
    this.#lastFlushMs = this.#parts.clock.monotonicMs();
    if (truncations !== offsets.truncations) return;
    offsets.flushedTo(Math.min(end, this.#unsyncedFrom()));
    if (snapshot !== undefined) this.resumeSnapshots.store(snapshot);
    // A segment was closed during the sync. Callers wait for the recovery point, so sync that segment now.
    if (offsets.recoveryPoint < end && !health.isClosed) await this.#sync();
  }

  #mayRetry(error: unknown): boolean {
    const { health } = this.#parts;
    this.#releaseSlot();
    health.noteError(error, 'make the log durable');
    return health.isOnline && !this.#isClosing;
  }

  /** The recovery point does not advance, and the next flush retries. */
  #notDurable(cause: Error): SluiceError {
    this.#parts.logger.warn('Cannot make the log durable', { error: cause.message });
    const message = `${this.#parts.name} cannot be made durable: ${cause.message}`;
    return new SluiceError('STORAGE_FAILED', message, { retriable: true, cause });
  }

  /** Base offset of the first segment that was closed during the sync: its indexes are not on disk. */
  #unsyncedFrom(): Offset {
    const { segments, offsets } = this.#parts;
    const { all, active } = segments;
    for (let index = Math.max(0, segments.indexOf(offsets.recoveryPoint)); index < all.length; index++) {
      const segment = all[index]!;
      if (segment !== active && segment.hasDirtyIndexes) return segment.baseOffset;
    }
    return Number.POSITIVE_INFINITY;
  }

  /** `truncations` is the log's count when the flush began. */
  async #syncFiles(truncations: number, { withActiveIndexes }: { readonly withActiveIndexes: boolean }): Promise<void> {
    const { segments, offsets, partitionDirectory, snapshots, checkpoints, epochs, health } = this.#parts;
    health.runDeferred();
    for (const segment of segments.all.slice(Math.max(0, segments.indexOf(offsets.recoveryPoint)))) {
      // Deleted or truncated away while another file was synced.
      if (segment.file.isRetired) continue;
      // Recovery rebuilds only the entries beyond the recovery point, so even the active segment's index must be durable.
      if (segment.transactionIndex.dirty) await segment.transactionIndex.sync();
      if (segment !== segments.active || this.#isClosing || withActiveIndexes) await segment.syncIndexes();
      await segment.sync();
    }
    await partitionDirectory.syncMetadata();
    // Many logs share each write of a checkpoint, so the rest must not be limited to a few of them.
    this.#releaseSlot();
    if (await snapshots.sync()) partitionDirectory.noteChange();
    // The epochs are written from the start offset on. If an older, lower start offset were restored by a crash, the
    // epochs before it would be unknown. The start can change while it is written, so check again without waiting.
    while (checkpoints.isStartDirty) {
      if (!(await checkpoints.writeStart())) throw new NotWritten('the start offset could not be written');
    }
    health.runDeferred();
    if (this.#isTruncationUnsynced) await this.#finishTruncation(truncations);
    await epochs.persist(offsets.end).catch(throwNotWritten);
    if (health.isClosed) throw health.unusableError();
    await partitionDirectory.syncNames();
  }

  /** Appends need not wait for the leader epochs, which are the slowest part of a flush: recovery reads them from the batches. */
  async #finishTruncation(truncations: number): Promise<void> {
    await this.#parts.partitionDirectory.syncNames();
    if (truncations !== this.#parts.offsets.truncations) return;
    this.#isTruncationUnsynced = false;
    this.#onTruncationSynced?.();
    this.#onTruncationSynced = undefined;
  }

  /** Makes the batches durable before it returns. Does not advance the recovery point. Throws the I/O error. */
  flushNow(): void {
    this.#parts.health.runDeferred();
    for (const segment of this.#parts.segments.all) segment.syncNow();
    this.#parts.fileSystem.syncDirectory(this.#parts.partitionDirectory.path);
  }

  /**
   * Fsyncs the active segment, even if a flush is in progress. Does not advance the recovery point. Throws the I/O
   * error.
   */
  syncActiveSegment(): void {
    const { segments, offsets, health } = this.#parts;
    if (!segments.active.dirty && offsets.recoveryPoint >= offsets.end) return;
    try {
      segments.active.file.use().syncNow();
    } catch (error) {
      if (!isOutOfDescriptors(error)) health.fail(error, 'make a segment durable');
      throw error;
    }
  }

  /** The end of the log was truncated. */
  markTruncated(): void {
    this.#isTruncationUnsynced = true;
    this.#requestedTo = Math.min(this.#requestedTo, this.#parts.offsets.end);
  }

  get isTruncationUnsynced(): boolean {
    return this.#isTruncationUnsynced;
  }

  /** Resolves when the flush that follows a truncation has done the work of `syncTruncation`, or has failed. */
  afterTruncationSync(): Promise<void> {
    return new Promise((resolve) => {
      if (!this.#isTruncationUnsynced) return resolve();
      this.#onTruncationSynced = resolve;
      void this.#running.catch(() => undefined).then(resolve);
    });
  }

  /** Call before an append: makes a truncation durable synchronously if no flush did. Throws the I/O error. */
  syncTruncation(): void {
    if (!this.#isTruncationUnsynced) return;
    const { segments, partitionDirectory, checkpoints, health } = this.#parts;
    try {
      segments.active.file.use().syncNow();
      this.#parts.fileSystem.syncDirectory(partitionDirectory.path);
    } catch (error) {
      if (!isOutOfDescriptors(error)) health.fail(error, 'make a truncation durable');
      throw error;
    }
    try {
      checkpoints.correctStart();
    } catch (error) {
      // Nothing was written, so the next append can try again.
      health.noteError(error, 'checkpoint the log start offset');
      throw error;
    }
    this.#isTruncationUnsynced = false;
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
