/**
 * Writes batches that have their offsets to the end of a log. Small ones are staged, so that all of one wake-up share a write.
 *
 *     add ─▶ staged ─▶ written: end offset, indexes and producers advance, and readers see the records
 *               └────▶ dropped, with all later ones, if their write fails
 *
 * Except for the leader epochs, the other parts of the log know only written batches, so a failed write leaves little to undo.
 */
import { assert } from '../../base/assert.ts';
import { SluiceError } from '../../base/errors.ts';
import type { LeaderEpoch, Offset, Timestamp } from '../../base/units.ts';
import { WakeUp } from '../../base/wake-up.ts';
import { ErrorCode } from '../../protocol/error-codes.ts';
import * as batch from '../../records/batch.ts';
import { StagedProducers } from '../producers/staged-producers.ts';
import { maxSegmentMs } from './log-config.ts';
import type { LogState } from './log-state.ts';
import { type AppendRefused, refuseAppend } from './prepare-append.ts';
import { StagedBatches } from './staged-batches.ts';

/** The log is consistent when it calls these, and they may append. */
export interface WriteListener {
  /** The end offset has advanced by records with so many bytes. */
  onWritten(bytes: number): void;
  /** The staged batches are lost. Their offsets will belong to other records. */
  onDropped(): void;
}

/** When batches are written: before `add` returns, or with the others of the wake-up if that is cheaper. */
export type WriteTime = 'now' | 'wake-up';

interface WriteWait {
  readonly end: Offset;
  readonly resolve: () => void;
  readonly reject: (error: Error) => void;
}

/** From this size on, a copy costs as much as the write that it may save. */
const MIN_UNCOPIED_BYTES = 12 * 1024;
/** More would leave the processor's cache before it is written. */
const MAX_STAGED_BYTES = 256 * 1024;

export class LogWrites {
  listener: WriteListener | undefined;
  readonly producers: StagedProducers;
  readonly wakeUp: WakeUp;
  readonly #log: LogState;
  readonly #staged = new StagedBatches();
  /** Of the staged batches. */
  #lastOffset: Offset = -1;
  #maxTimestamp: Timestamp = batch.NO_TIMESTAMP;
  #begunEpoch: LeaderEpoch | undefined;
  #isTaskWaiting = false;
  #waits: WriteWait[] = [];
  /** What the listener has not heard yet. */
  #writtenBytes = 0;
  #hasDropped = false;

  constructor(log: LogState) {
    this.#log = log;
    this.wakeUp = WakeUp.of(log.clock);
    this.producers = new StagedProducers(log.producers, this.#staged);
  }

  get isPending(): boolean {
    return this.#staged.length > 0;
  }

  /** The end offset after the staged batches. */
  get end(): Offset {
    return this.isPending ? this.#lastOffset + 1 : this.#log.offsets.end;
  }

  /** Keeps no reference to `bytes`. After a refusal, nothing of them is in the log. Call `report` afterwards. */
  add(bytes: Buffer, lastOffset: Offset, maxTimestamp: Timestamp, time: WriteTime): AppendRefused | undefined {
    const { diskSpace, health, verifications } = this.#log;
    if (diskSpace?.isAvailable() === false) return storageError(health.noteError(fullDisk(), 'append to the log'));
    // On a disk that is nearly full, only the write can tell whether the batches fit.
    const mayWait = (diskSpace?.take(bytes.length) ?? true) && time === 'wake-up';
    let refused: AppendRefused | undefined;
    if (mayWait && bytes.length < MIN_UNCOPIED_BYTES && this.#staged.length < MAX_STAGED_BYTES) {
      this.#stage(bytes, lastOffset, maxTimestamp);
    } else {
      refused = this.#writeStaged() ?? this.#write(bytes, lastOffset, maxTimestamp);
      if (refused === undefined) this.#assignEpochs(bytes);
    }
    if (refused !== undefined || verifications.isIdle) return refused;
    for (let at = 0; at < bytes.length; at += batch.batchBytes(bytes, at)) verifications.noteAppend(bytes, at);
    return undefined;
  }

  #stage(bytes: Buffer, lastOffset: Offset, maxTimestamp: Timestamp): void {
    for (let at = 0; at < bytes.length; at += batch.batchBytes(bytes, at)) this.producers.add(bytes, at);
    this.#assignEpochs(bytes);
    this.#maxTimestamp = this.isPending ? Math.max(this.#maxTimestamp, maxTimestamp) : maxTimestamp;
    this.#lastOffset = lastOffset;
    this.#staged.add(bytes);
    if (this.#isTaskWaiting) return;
    this.#isTaskWaiting = true;
    this.wakeUp.write(this.#task);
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
    this.writeNow();
  };

  /** Nothing is staged afterwards. */
  writeNow(): void {
    while (this.isPending) {
      this.#writeStaged();
      this.report();
    }
  }

  #writeStaged(): AppendRefused | undefined {
    while (this.isPending) {
      let bytes = this.#staged.view();
      let refused: AppendRefused | undefined;
      if (this.#fitsWhole(bytes)) refused = this.#writeToActive(bytes);
      else {
        // One by one, so that segments end where they would without staging.
        bytes = bytes.subarray(0, batch.batchBytes(bytes, 0));
        refused = this.#write(bytes, batch.lastOffset(bytes, 0), batch.maxTimestamp(bytes, 0));
      }
      if (refused !== undefined) {
        this.drop();
        return refused;
      }
      this.#staged.remove(bytes.length);
    }
    return undefined;
  }

  #fitsWhole(staged: Buffer): boolean {
    try {
      // The first batch decides the age of a segment.
      return this.#log.segments.active.size > 0 && !this.#mustRoll(staged.length, this.#lastOffset, this.#maxTimestamp);
    } catch {
      // `#write` asks again, and handles the error.
      return false;
    }
  }

  /** Writes to the active segment, or to a new one. An error leaves the log as it was. */
  #write(bytes: Buffer, lastOffset: Offset, maxTimestamp: Timestamp): AppendRefused | undefined {
    try {
      if (this.#log.health.isUsable && this.#mustRoll(bytes.length, lastOffset, maxTimestamp)) {
        this.roll(batch.baseOffset(bytes, 0));
        // Recovery does not check a closed segment that is durable.
        void this.#log.durability.flush();
      }
    } catch (error) {
      return this.#failed(error);
    }
    return this.#writeToActive(bytes);
  }

  #writeToActive(bytes: Buffer): AppendRefused | undefined {
    const { health, durability, segments } = this.#log;
    if (!health.isUsable) return storageError(health.unusableReason);
    try {
      durability.syncTruncation();
      segments.active.write(bytes, this.#onTornWrite);
    } catch (error) {
      return this.#failed(error);
    }
    this.#update(bytes);
    return undefined;
  }

  readonly #onTornWrite = (): void => {
    this.#log.health.fail(new Error('a partial write could not be truncated'), 'append');
  };

  #failed(error: unknown): AppendRefused {
    // A partial write may have been truncated: make that durable before the next append.
    this.#log.durability.markTruncated();
    return storageError(this.#log.health.noteError(error, 'append to the log'));
  }

  /** Updates indexes, producers and the end offset for batches that were written. Cannot fail. */
  #update(bytes: Buffer): void {
    const { segments, offsets, producers, health } = this.#log;
    const segment = segments.active;
    health.noteWrite();
    this.#log.recentWrites.add(segment, bytes);
    this.#writtenBytes += bytes.length;
    for (let at = 0; at < bytes.length; at += batch.batchBytes(bytes, at)) {
      segments.tail.add(bytes, at, segment.size);
      segment.added(bytes, at);
      const completed = producers.apply(bytes, at);
      offsets.appendedTo(batch.lastOffset(bytes, at) + 1);
      if (completed === undefined) continue;
      producers.replicatedUpTo(offsets.highWatermark);
      segments.indexTransaction(segment, completed);
    }
    while (this.#waits.length > 0 && this.#waits[0]!.end <= offsets.end) this.#waits.shift()!.resolve();
  }

  /** Forgets the staged batches. Call `report` afterwards. */
  drop(): void {
    if (!this.isPending) return;
    this.#staged.remove(this.#staged.length);
    this.producers.clear();
    this.#hasDropped = true;
    const { epochs, offsets } = this.#log;
    const { latest } = epochs;
    epochs.truncateFromEnd(offsets.end);
    if (latest === this.#begunEpoch) epochs.assign(latest, offsets.end);
    const message = `${this.#log.name}: records could not be written`;
    for (const wait of this.#waits.splice(0)) wait.reject(new SluiceError('STORAGE_FAILED', message));
  }

  /** Tells the listener what has happened since the last call. */
  report(): void {
    // First, because `onWritten` may append, and those records get the offsets of the dropped ones.
    if (this.#hasDropped) {
      this.#hasDropped = false;
      this.listener?.onDropped();
    }
    const bytes = this.#writtenBytes;
    if (bytes === 0) return;
    this.#writtenBytes = 0;
    this.listener?.onWritten(bytes);
  }

  /** Resolves when the batches that are staged now are written. Rejects with SluiceError STORAGE_FAILED if they are dropped. */
  written(): Promise<void> {
    assert(this.isPending, 'a write is pending');
    return new Promise((resolve, reject) => this.#waits.push({ end: this.end, resolve, reject }));
  }

  /** As Kafka's LogSegment.shouldRoll. */
  #mustRoll(bytes: number, lastOffset: Offset, maxTimestamp: Timestamp): boolean {
    const { config, segments, clock } = this.#log;
    const { active } = segments;
    if (active.size > config.segmentBytes - bytes) return true;
    if (!active.canHold(lastOffset)) return true;
    if (active.offsetIndex.isFull(config.indexMaxBytes) || active.timeIndex.isFull(config.indexMaxBytes)) return true;
    return active.size > 0 && active.ageMs(maxTimestamp, clock) > maxSegmentMs(config) - active.jitterMs;
  }

  /**
   * Closes the active segment and begins one at `offset`, or at the log's end if that is higher. Does nothing if the
   * active segment is empty and begins there. Throws the system's error and then leaves the log as it was.
   */
  roll(offset: Offset): void {
    const { segments, snapshots, offsets, producers, durability, checkpoints } = this.#log;
    const base = Math.max(offset, offsets.end);
    const closing = segments.active;
    if (closing.baseOffset === base && closing.size === 0) return;
    durability.syncTruncation();
    checkpoints.correctRecoveryPoint();
    closing.finishIndexes();
    // A recovery of the new segment begins with this snapshot.
    if (base > (snapshots.latest ?? -1)) snapshots.write(base, producers.entries);
    const next = segments.create(base);
    closing.seal();
    // No flush and no recovery looks at a segment below the recovery point again, so its indexes must be durable now.
    if (offsets.recoveryPoint >= offsets.end) closing.syncIndexesNow();
    segments.add(next);
    producers.updateEndOffset(base);
  }
}

function storageError(message: string): AppendRefused {
  return refuseAppend(ErrorCode.KAFKA_STORAGE_ERROR, message);
}

/** The error that the system reports for a full disk. */
function fullDisk(): Error {
  return Object.assign(new Error('ENOSPC: no space left on device'), { code: 'ENOSPC' });
}
