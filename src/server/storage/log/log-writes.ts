import { assert } from '../../../common/base/assert.ts';
import type { LeaderEpoch, Offset, Timestamp } from '../../../common/base/units.ts';
import { ErrorCode } from '../../../common/protocol/error-codes.ts';
import * as batch from '../../../common/records/batch.ts';
import { BatchHeader } from '../../../common/records/batch-header.ts';
import type { SharedFrame } from '../../system/file-threads/shared-frames.ts';
import type { JobResult } from '../../system/file-threads/write-thread.ts';
import type { QueuedJob } from '../files/directory-writer.ts';
import { type AppendRejected, rejectAppend } from '../record-work/prepare-append.ts';
import { flushJob } from '../segment/entry-file.ts';
import type { Segment } from '../segment/segment.ts';
import type { GroupCommit } from './group-commit.ts';
import type { Uses } from './log-context.ts';
import type { LogDurability } from './log-durability.ts';
import type { LogHealth } from './log-health.ts';
import type { LogSegments } from './log-segments.ts';
import { fullDiskError, type LogSpace } from './log-space.ts';
import type { SegmentRoller } from './segment-roller.ts';
import type { StagedWrites } from './staged-writes.ts';
import type { TruncationBarrier } from './truncation-barrier.ts';

/** The log is consistent when these callbacks run, and they may append. */
export interface WriteListener {
  /** The end offset has advanced by records of this total size. */
  onWritten(bytes: number): void;
  /** A commit that flush.messages required has ended. */
  onFlushed?(): void;
  /** The staged batches were dropped. Their offsets will be reused for other records. */
  onDropped(): void;
}

/**
 * When batches are written. `now`: before the append returns. `soon`: the same, unless the directory has a writer
 * thread. `batched`: like `soon`, but coalesced with other appends of the same I/O batch if that is cheaper.
 */
export type WriteTime = 'now' | 'soon' | 'batched';

interface WriteParts
  extends Uses<
    | 'name'
    | 'clock'
    | 'ioBatch'
    | 'writer'
    | 'diskSpace'
    | 'offsets'
    | 'epochs'
    | 'producers'
    | 'verifications'
    | 'missedBatches'
    | 'recentWrites'
  > {
  readonly segments: LogSegments;
  readonly health: LogHealth;
  readonly barrier: TruncationBarrier;
  readonly durability: LogDurability;
  readonly commits: GroupCommit;
  readonly staged: StagedWrites;
  readonly space: LogSpace;
  readonly roller: SegmentRoller;
}

interface WriteWait {
  readonly end: Offset;
  readonly resolve: () => void;
  readonly reject: (error: Error) => void;
}

/** The part of `LogWrites` that other modules may use. */
export type PendingWrites = Pick<
  LogWrites,
  'listener' | 'start' | 'writeNow' | 'pending' | 'hasJob' | 'beginEpoch' | 'useThreadDuring'
>;

/**
 * Followers and coordinators get this many times a producer's share of a saturated disk, so that replicas keep up with
 * leaders.
 */
const REPLICATION_WEIGHT = 4;
const MAX_BLOCKED_BYTES = 32 * 2 ** 20;
/** A log that keeps receiving 4 MB/s has its next large flush within this time. */
const BULK_LOAD_MS = 5000;
/** For a smaller write, the round trip to the thread costs several times as much as the write itself. */
const MIN_BULK_WRITE_BYTES = 12 * 1024;
/** All logs share it, because each updates its state synchronously. */
const header = new BatchHeader();

/**
 * Writes batches that have their offsets to the end of a log: the second half of `UnifiedLog.append` in Kafka. Small batches are
 * staged, so that those of one I/O batch share a write. While the log uses the writer thread, all batches are staged.
 *
 *     add ─▶ staged ─▶ written: end offset, indexes and producers advance, and readers see the records
 *               └────▶ dropped, with all later ones, if their write fails
 *
 * Invariants: batches are written in offset order. Except for leader epochs and verifications, the other parts of the log know
 * only written batches, so a failed write leaves little to undo. A log has at most one job in the writer thread. Until that job
 * ends, nothing else writes, truncates or rolls the active segment.
 */
export class LogWrites {
  listener: WriteListener | undefined;
  /** Set while writes are blocked and batches are only staged. Resolves when writes resume. */
  blocked: Promise<void> | undefined;
  readonly #log: WriteParts;
  readonly #staged: StagedWrites;
  #begunEpoch: LeaderEpoch | undefined;
  #isTaskWaiting = false;
  #waits: WriteWait[] = [];
  /** Events that have not been reported to the listener yet. */
  #writtenBytes = 0;
  #hasDropped = false;
  /** This log's share of a saturated disk. */
  #weight = 1;
  #hasJob = false;
  #onJobEnd: (() => void) | undefined;
  #isWritingBack = false;
  /** Writes are blocked until the indexes are durable, so that the next one can roll. */
  #isPreparingRoll = false;
  #bulkLoadEndMs = Number.NEGATIVE_INFINITY;
  /** After a failure, index entries stay in memory until an append succeeds, so that their job is not retried in a loop. */
  #skipsIndexes = false;

  constructor(log: WriteParts) {
    this.#log = log;
    this.#staged = log.staged;
  }

  get isPending(): boolean {
    return !this.#staged.isEmpty;
  }

  /** Whether a roll or truncation would have to wait for the writer thread. */
  get hasJob(): boolean {
    return this.#hasJob;
  }

  /** The end offset after the staged batches. */
  get end(): Offset {
    return this.#staged.end;
  }

  /** Call before an append is checked, because it may finish earlier writes. */
  prepare(time: WriteTime): void {
    if (time === 'now' || (this.#isPreparingRoll && this.#isBacklogFull())) this.writeNow();
  }

  #isBacklogFull(): boolean {
    const { backlog } = this.#log.writer!;
    return backlog.bytes >= backlog.maxAdmittedBytes;
  }

  /** Keeps no reference to `bytes`, unless it holds their `SharedFrame`. If they are rejected, none of them are in the log. Call `report` afterwards. */
  add(bytes: Buffer, lastOffset: Offset, maxTimestamp: Timestamp, time: WriteTime): AppendRejected | undefined {
    const { diskSpace, space, health, verifications } = this.#log;
    if (!space.allows(bytes)) return storageError(health.noteError(fullDiskError(), 'append to the log'));
    // On a disk that is nearly full, only the write can tell whether the batches fit.
    const mayWait = (diskSpace?.take(bytes.length) ?? true) && time === 'batched';
    const frame = this.#staged.frameToHold(bytes);
    if (frame !== undefined && this.#log.writer!.noteLargeBatch(bytes.length)) this.#expectBulkLoad();
    if (time !== 'now') this.#waitForTruncation();
    if (time !== 'now') this.#prepareRoll(bytes.length, lastOffset, maxTimestamp);
    if (time !== 'now' && (this.#needsThread(this.#staged.sizeBytes + bytes.length) || this.blocked !== undefined)) {
      if (this.#isOverflowing())
        return rejectAppend(ErrorCode.REQUEST_TIMED_OUT, 'too many records are waiting to be written to disk');
      this.#weight = time === 'soon' ? REPLICATION_WEIGHT : 1;
      this.#stage(bytes, lastOffset, maxTimestamp, this.blocked === undefined ? frame : undefined);
    } else if (mayWait && this.#staged.isWorthCoalescing(bytes)) {
      this.#stage(bytes, lastOffset, maxTimestamp);
    } else {
      const rejection = this.#writeStaged() ?? this.#write(bytes, lastOffset, maxTimestamp);
      if (time === 'batched') this.#log.ioBatch.refreshTime();
      if (rejection !== undefined) return rejection;
      this.#assignEpochs(bytes);
    }
    if (verifications.isIdle) return undefined;
    const { end } = this.#log.offsets;
    for (let at = 0; at < bytes.length; at += batch.batchBytes(bytes, at)) verifications.noteAppend(bytes, at, end);
    return undefined;
  }

  /**
   * Partitions that were created together also roll together, and their index fsyncs would block the event loop for seconds on a slow
   * disk. So a flush does them first. Blocked writes get no backpressure, and `prepare` stops waiting if they fill the backlog.
   */
  #prepareRoll(bytes: number, lastOffset: Offset, maxTimestamp: Timestamp): void {
    const { roller, durability, writer } = this.#log;
    if (!roller.wouldSyncIndexes(bytes, lastOffset, maxTimestamp)) return;
    if (writer === undefined || this.blocked !== undefined || this.isPending || this.#needsThread(bytes)) return;
    this.#isPreparingRoll = true;
    const end = (): void => {
      this.#isPreparingRoll = false;
    };
    this.blockUntil(durability.flush({ withSnapshot: true }).then(end, end));
  }

  /** Blocks writes while the barrier cannot be lifted on the event loop. */
  #waitForTruncation(): void {
    const { barrier, durability, health } = this.#log;
    if (!barrier.needsFlush || this.blocked !== undefined || !health.isOnline) return;
    this.blockUntil(Promise.race([barrier.lifted, durability.flush().catch(() => undefined)]));
  }

  /** Backpressure does not apply to a stalled disk or a blocked log, so these limits bound their staged batches. */
  #isOverflowing(): boolean {
    const writer = this.#log.writer!;
    return (
      (writer.isFull && writer.isStalled) || (this.blocked !== undefined && this.#staged.sizeBytes > MAX_BLOCKED_BYTES)
    );
  }

  #stage(bytes: Buffer, lastOffset: Offset, maxTimestamp: Timestamp, frame?: SharedFrame): void {
    this.#staged.add(bytes, lastOffset, maxTimestamp, frame);
    this.#assignEpochs(bytes);
    if (this.#isTaskWaiting) return;
    this.#isTaskWaiting = true;
    this.#log.ioBatch.write(this.#task);
  }

  #assignEpochs(bytes: Buffer): void {
    for (let at = 0; at < bytes.length; at += batch.batchBytes(bytes, at)) {
      this.#log.epochs.assign(batch.leaderEpoch(bytes, at), batch.baseOffset(bytes, at));
    }
  }

  /** The epoch begins after the staged batches, or in their place if they are dropped. */
  beginEpoch(epoch: LeaderEpoch): void {
    this.#begunEpoch = epoch;
    this.#log.epochs.assign(epoch, this.end);
  }

  readonly #task = (): void => {
    this.#isTaskWaiting = false;
    this.start();
  };

  /** Begins to write the staged batches. Without a writer thread, that is done when it returns. */
  start(): void {
    if (this.isPending) this.#waitForTruncation();
    if (this.blocked === undefined) {
      if (this.#needsThread(this.#staged.sizeBytes)) this.#submitNext();
      else this.#writeStaged();
    }
    this.report();
  }

  /** No write begins until `end` resolves, except by `writeNow`. */
  blockUntil(end: Promise<unknown>): void {
    assert(this.blocked === undefined, 'a log is blocked by one caller at a time');
    this.blocked = end.then(() => {
      this.blocked = undefined;
      this.start();
    });
  }

  /** Takes over the staged batches, and their waiters, from a log with the same records. */
  takeOver(other: LogWrites): void {
    this.#begunEpoch = other.#begunEpoch;
    if (!other.isPending) return;
    assert(!other.hasJob && this.end === other.#log.offsets.end, 'staged batches continue the copy of their log');
    this.#stage(Buffer.concat(other.#staged.views()), other.end - 1, other.#staged.maxTimestamp);
    this.#waits = other.#waits.splice(0);
    other.#staged.remove(other.#staged.sizeBytes);
    other.#log.writer?.backlog.wake({ all: false });
  }

  /** Nothing is staged afterwards. Blocks the event loop, even if the directory has a writer thread. */
  writeNow(): void {
    while (this.isPending || (this.hasJob && this.#log.health.isUsable)) {
      if (this.hasJob && this.#log.health.isUsable) this.#log.writer!.waitForJob();
      else this.#writeStaged();
      this.report();
    }
  }

  /** Rolls now, or before the next write if the writer thread is using the active segment. Throws the I/O error. */
  rollSoon(): void {
    if (this.#hasJob) this.#log.roller.rollBeforeNextWrite();
    else this.#log.roller.roll(this.#log.offsets.end);
  }

  /** Call before a roll or truncation. Throws if the log cannot be used. */
  requireWritten(): void {
    const { health } = this.#log;
    health.runDeferred();
    this.writeNow();
    if (!health.isUsable) throw health.unusableError();
  }

  #writeStaged(): AppendRejected | undefined {
    while (this.isPending) {
      const staged = this.#staged.view();
      let length: number;
      try {
        if (!this.#log.space.allows(staged)) throw fullDiskError();
        length = this.#log.roller.prepareStagedWrite(staged);
      } catch (error) {
        const rejection = this.#onWriteError(error);
        this.drop();
        return rejection;
      }
      const rejection = this.#writeToActive(length === staged.length ? staged : staged.subarray(0, length));
      if (rejection !== undefined) {
        this.drop();
        return rejection;
      }
      this.#staged.remove(length);
    }
    return undefined;
  }

  /** Writes to the active segment, or to a new one. An error leaves the log as it was. */
  #write(bytes: Buffer, lastOffset: Offset, maxTimestamp: Timestamp): AppendRejected | undefined {
    try {
      this.#log.roller.prepareWrite(bytes, lastOffset, maxTimestamp);
    } catch (error) {
      return this.#onWriteError(error);
    }
    return this.#writeToActive(bytes);
  }

  #writeToActive(bytes: Buffer): AppendRejected | undefined {
    const { health, barrier, segments, writer, clock } = this.#log;
    if (!health.isUsable) return storageError(health.unusableReason);
    assert(!this.hasJob, 'the event loop and the writer thread never write to a log at the same time');
    try {
      barrier.liftNow();
      const startedMs = writer?.wantsSample(bytes.length) === true ? clock.monotonicMs() : undefined;
      segments.active.write(bytes, this.#onTornWrite);
      if (startedMs !== undefined) writer!.noteSample(clock.monotonicMs() - startedMs);
    } catch (error) {
      return this.#onWriteError(error);
    }
    this.#update(bytes);
    return undefined;
  }

  readonly #onTornWrite = (): void => {
    this.#log.health.fail(new Error('a partial write could not be truncated'), 'append');
  };

  #onWriteError(error: unknown): AppendRejected {
    // A partial write may have been truncated: make that durable before the next append.
    this.#log.barrier.raise();
    this.#log.commits.forgetBeyond(this.#log.offsets.end);
    return storageError(this.#log.health.noteError(error, 'append to the log'));
  }

  /** Updates indexes, producers and the end offset for batches that were written. Cannot fail. */
  #update(bytes: Buffer): void {
    const { segments, offsets, producers, health } = this.#log;
    const segment = segments.active;
    health.noteWrite();
    this.#log.recentWrites.add(segment, bytes);
    this.#writtenBytes += bytes.length;
    for (let at = 0; at < bytes.length; at += header.batchBytes) {
      header.read(bytes, at);
      segments.tail.add(header, segment.size);
      segment.added(bytes, at, header);
      const completed = producers.apply(bytes, at, header);
      offsets.appendedTo(header.lastOffset + 1);
      if (completed === undefined) continue;
      producers.replicatedUpTo(offsets.highWatermark);
      segments.indexTransaction(segment, completed);
    }
    while (this.#waits.length > 0 && this.#waits[0]!.end <= offsets.end) this.#waits.shift()!.resolve();
  }

  /** Discards the staged batches. Call `report` afterwards. */
  drop(): void {
    if (!this.isPending) return;
    const { epochs, offsets, missedBatches, verifications } = this.#log;
    for (const staged of this.#staged.views()) {
      for (let at = 0; at < staged.length; at += batch.batchBytes(staged, at)) missedBatches.add(staged, at);
    }
    verifications.resumeFrom(offsets.end);
    this.#staged.remove(this.#staged.sizeBytes);
    this.#staged.producers.clear();
    this.#hasDropped = true;
    const { latest } = epochs;
    epochs.truncateFromEnd(offsets.end);
    if (latest === this.#begunEpoch) epochs.assign(latest, offsets.end);
    const message = `${this.#log.name}: records could not be written`;
    for (const wait of this.#waits.splice(0)) wait.reject(new Error(message));
  }

  /** Tells the listener what has happened since the last call. */
  report(): void {
    // Report drops first, because `onWritten` may append records that reuse the dropped offsets.
    if (this.#hasDropped) {
      this.#hasDropped = false;
      this.listener?.onDropped();
    }
    const bytes = this.#writtenBytes;
    if (bytes === 0) return;
    this.#writtenBytes = 0;
    this.listener?.onWritten(bytes);
  }

  /** Resolves when the batches that are staged now are written. Rejects if they are dropped. */
  written(): Promise<void> {
    assert(this.isPending, 'a write is pending');
    return new Promise((resolve, reject) => this.#waits.push({ end: this.end, resolve, reject }));
  }

  /** Resolves when the pending records are written or dropped. Undefined if there are none. */
  pending(): Promise<void> | undefined {
    return this.isPending ? this.written().catch(() => undefined) : undefined;
  }

  /** Whether the next write, of this size, must use the thread. */
  #needsThread(bytes: number): boolean {
    if (this.#hasJob || this.#isWritingBack || this.#log.writer?.isActive === true) return true;
    return bytes >= MIN_BULK_WRITE_BYTES && this.#log.ioBatch.monotonicMs() < this.#bulkLoadEndMs;
  }

  /** Resolves when the running job has ended. For one caller at a time. */
  afterJob(): Promise<void> | undefined {
    if (!this.#hasJob) return undefined;
    return new Promise((resolve) => {
      this.#onJobEnd = resolve;
    });
  }

  /**
   * Uses the thread until `flush` resolves. While ext4 allocates blocks for megabytes of dirty pages, it holds a lock that
   * an append to the same file needs, at times for 200 ms. That then delays only this log.
   *
   * Large writes stay in the thread for a while afterwards. A log under bulk load always has megabytes of dirty pages, and the
   * kernel or another process can start their writeback at any time.
   */
  async useThreadDuring(flush: Promise<unknown>): Promise<void> {
    this.#isWritingBack = this.#log.writer?.canStartThread === true;
    try {
      await flush;
    } finally {
      if (this.#isWritingBack) this.#expectBulkLoad();
      this.#isWritingBack = false;
    }
  }

  #expectBulkLoad(): void {
    this.#bulkLoadEndMs = this.#log.ioBatch.monotonicMs() + BULK_LOAD_MS;
  }

  /** Gives the thread the next job of this log, if there is one. */
  #submitNext(): void {
    if (this.#hasJob) return;
    try {
      const job = this.#log.health.isUsable ? this.#nextJob() : undefined;
      if (job === undefined) this.drop();
      else this.#submit(job);
    } catch (error) {
      this.#onWriteError(error);
      this.drop();
    }
  }

  /** Undefined if nothing is staged, and no index is due. */
  #nextJob(): QueuedJob | undefined {
    const { staged, space, roller } = this.#log;
    const job = this.#skipsIndexes ? undefined : indexJob(this.#log.segments.active);
    if (job !== undefined || staged.isEmpty) return job;
    const views = staged.views();
    if (!views.every((bytes) => space.allows(bytes))) throw fullDiskError();
    return this.#appendJob(roller.prepareStagedJob(views));
  }

  #submit(job: QueuedJob): void {
    this.#hasJob = true;
    this.#log.writer!.submit({
      cost: job.cost,
      begin: () => (this.#log.health.isUsable ? job.begin() : undefined),
      finish: (result) => {
        assert(this.#hasJob, 'a job finishes once');
        this.#skipsIndexes ||= result === undefined || result.error !== undefined;
        job.finish(result);
        this.#hasJob = false;
        this.#onJobEnd?.();
        this.#onJobEnd = undefined;
        this.start();
      },
    });
  }

  #appendJob(length: number): QueuedJob {
    const { barrier, segments, staged, space } = this.#log;
    barrier.liftNow();
    const segment = segments.active;
    const file = segment.borrow();
    const releaseFrames = staged.holdFrames();
    let isDiskFull = false;
    return {
      cost: length / this.#weight,
      begin: () => {
        isDiskFull = !staged.views().every((bytes) => space.allows(bytes));
        if (isDiskFull) return undefined;
        const { sharedMemory } = staged;
        return {
          kind: 'write',
          file,
          parts: staged.views(length),
          sharedMemory,
          position: segment.size,
          isAppend: true,
        };
      },
      finish: (result) => {
        segment.file.giveBack();
        releaseFrames();
        if (isDiskFull) this.#onWriteError(fullDiskError());
        // Mark it dirty only now, because an fsync that started earlier may have missed the write.
        segment.dirty = true;
        if (!this.#checkAppend(result)) return this.drop();
        assert(segment === segments.active, 'the log does not roll during a job');
        this.#skipsIndexes = false;
        segment.deferIndexEntries(true);
        for (const bytes of staged.views(length)) this.#update(bytes);
        staged.remove(length);
        segment.deferIndexEntries(false);
      },
    };
  }

  /** Reports the job's error, and returns whether its batches are written. */
  #checkAppend(result: JobResult | undefined): boolean {
    if (result === undefined || !this.#log.health.isUsable) return false;
    if (result.isTorn) this.#onTornWrite();
    if (result.error !== undefined) this.#onWriteError(result.error);
    return result.error === undefined;
  }
}

/** Writes an index whose entries fill a block. If that fails, the next roll writes them and handles the error. */
function indexJob({ offsetIndex, timeIndex, transactionIndex }: Segment): QueuedJob | undefined {
  if (offsetIndex.file.isFlushDue) return flushJob(offsetIndex.file);
  if (timeIndex.file.isFlushDue) return flushJob(timeIndex.file);
  return transactionIndex.file.hasUnwritten ? flushJob(transactionIndex.file) : undefined;
}

function storageError(message: string): AppendRejected {
  return rejectAppend(ErrorCode.KAFKA_STORAGE_ERROR, message);
}
