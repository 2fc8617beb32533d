/**
 * The log of one partition: record batches by offset, in segments. Appends, reads and truncations are synchronous, so a
 * caller that checks something and then writes needs no lock. Only what waits for a disk returns a promise. The log
 * knows no replicas, groups or requests.
 */

import { assert } from '../../base/assert.ts';
import { messageOf, systemErrorCode } from '../../base/errors.ts';
import type { Int64 } from '../../base/int64.ts';
import type { LeaderEpoch, Offset, Timestamp } from '../../base/units.ts';
import type { Uuid } from '../../base/uuid.ts';
import { ErrorCode } from '../../protocol/error-codes.ts';
import * as batch from '../../records/batch.ts';
import { CorruptRecords } from '../../records/corrupt-records.ts';
import { validateBatches } from '../../records/validate.ts';
import { isSegmentMissing } from '../directories/log-directory-errors.ts';
import { isInTransaction } from '../producers/producer-entry.ts';
import { rebuildProducers } from '../producers/producer-replay.ts';
import type { VerificationGuard, VerificationRequest } from '../producers/transaction-verification.ts';
import { keepRecords } from './keep-records.ts';
import { maxSegmentMs } from './log-config.ts';
import { isTransient } from './log-health.ts';
import { type ReadOptions, type ReadOutcome, read, warm } from './log-read.ts';
import { LogState } from './log-state.ts';
import { maxTimestampOffset, offsetForTimestamp, type TimestampedOffset } from './log-timestamps.ts';
import {
  type AppendOutcome,
  type AppendRefused,
  applyTopicFormat,
  assignOffsets,
  checkProducers,
  type LeaderAppendOptions,
  refuseAppend,
} from './prepare-append.ts';
import { countExpired, retentionRules } from './retention.ts';

export type { ActiveProducer, CompletedTransaction } from '../producers/producer-state.ts';
export type { AbortedTransaction } from '../producers/transaction-index.ts';
export type { VerificationGuard, VerificationRequest } from '../producers/transaction-verification.ts';
export type { LogListeners } from './log-listeners.ts';
export type { Read, ReadOptions, ReadOutcome, ReadRefused } from './log-read.ts';
export type { LogDependencies } from './log-state.ts';
export type { TimestampedOffset } from './log-timestamps.ts';
export type { Appended, AppendOutcome, AppendRefused, LeaderAppendOptions } from './prepare-append.ts';

export interface FollowerAppendOptions {
  /** Batches of later epochs are ignored: they come from a fetch that was sent before this replica's role changed. */
  readonly leaderEpoch?: LeaderEpoch;
}

/** Batches that have their offsets. */
interface PlacedBatches {
  readonly bytes: Buffer;
  readonly firstOffset: Offset;
  readonly lastOffset: Offset;
  readonly maxTimestamp: Timestamp;
}

/** Use `openLog` or `createLog`. */
export class Log extends LogState {
  /** Undefined if the directory has no `partition.metadata`. */
  get topicId(): Uuid | undefined {
    return this.partitionDirectory.topicId;
  }

  /** Path of the partition's directory. It changes if the directory is renamed. */
  get directory(): string {
    return this.partitionDirectory.path;
  }

  /** Offset of the first record that may be read. */
  get startOffset(): Offset {
    return this.offsets.start;
  }

  /** Offset of the next record. */
  get endOffset(): Offset {
    return this.offsets.end;
  }

  /** Everything below is durable. */
  get recoveryPoint(): Offset {
    return this.offsets.recoveryPoint;
  }

  /** The offset of the last `updateHighWatermark`, or the end offset if there was none. */
  get highWatermark(): Offset {
    return this.offsets.highWatermark;
  }

  /**
   * End of what a consumer with isolation level read_committed sees: every transaction below is complete and its marker
   * replicated. Equals the high watermark if no transaction is open.
   */
  get lastStableOffset(): Offset {
    const { highWatermark, start } = this.offsets;
    const unstable = this.firstUnstableOffset;
    return unstable === undefined ? highWatermark : Math.min(Math.max(unstable, start), highWatermark);
  }

  /** Bytes of all segments. */
  get size(): number {
    return this.segments.sizeBytes;
  }

  /** Whether an I/O error took the log out of service. */
  get offline(): boolean {
    return this.health.failure !== undefined;
  }

  /** The I/O error that took the log out of service. */
  get failure(): Error | undefined {
    return this.health.failure;
  }

  /**
   * Appends batches that have no offsets yet; changes `sent` in place. KAFKA_STORAGE_ERROR means that nothing was
   * written.
   */
  appendAsLeader(sent: Buffer, options: LeaderAppendOptions): AppendOutcome {
    if (!this.health.isUsable) return refuseAppend(ErrorCode.KAFKA_STORAGE_ERROR, this.health.unusableReason);
    const { config, offsets } = this;
    const nowMs = this.clock.wallMs();
    const valid = validateBatches(sent, {
      origin: options.origin,
      maxMessageBytes: config.maxMessageBytes,
      maxRecordBytes: config.maxRecordBytes,
      validatesRecords: config.validatesRecords,
      segmentBytes: config.segmentBytes,
      timestampType: config.timestampType,
      timestampBeforeMaxMs: config.timestampBeforeMaxMs,
      timestampAfterMaxMs: config.timestampAfterMaxMs,
      nowMs,
      compacted: config.compactPolicy,
      produceVersion: options.produceVersion,
    });
    if (!valid.ok) return valid;
    const refusedOrDuplicate = checkProducers(this, sent, options);
    if (refusedOrDuplicate !== undefined) return refusedOrDuplicate;
    const bytes = applyTopicFormat(config, sent, nowMs);
    if (!Buffer.isBuffer(bytes)) return bytes;
    const firstOffset = offsets.end;
    const lastOffset = assignOffsets(bytes, firstOffset, options.leaderEpoch);
    const appendTimeMs = config.timestampType === 'LogAppendTime' ? nowMs : batch.NO_TIMESTAMP;
    const maxTimestamp = appendTimeMs === batch.NO_TIMESTAMP ? valid.maxTimestamp : appendTimeMs;
    return this.#append({ bytes, firstOffset, lastOffset, maxTimestamp }, appendTimeMs);
  }

  /**
   * Appends batches that have the offsets and epochs of their leader. Ignores an incomplete batch at the end. Returns
   * OFFSET_OUT_OF_RANGE if they begin below this log's end.
   */
  appendAsFollower(fetched: Buffer, options: FollowerAppendOptions = {}): AppendOutcome {
    if (!this.health.isUsable) return refuseAppend(ErrorCode.KAFKA_STORAGE_ERROR, this.health.unusableReason);
    const { config, offsets } = this;
    const valid = validateBatches(fetched, {
      origin: 'replica',
      maxMessageBytes: config.maxMessageBytes,
      segmentBytes: config.segmentBytes,
      timestampType: config.timestampType,
      timestampBeforeMaxMs: config.timestampBeforeMaxMs,
      timestampAfterMaxMs: config.timestampAfterMaxMs,
      nowMs: this.clock.wallMs(),
      compacted: config.compactPolicy,
      leaderEpoch: options.leaderEpoch,
    });
    if (!valid.ok) return valid;
    if (valid.batches === 0) return this.#nothingAppended();
    const { firstOffset, lastOffset, maxTimestamp } = valid;
    if (firstOffset < offsets.end) {
      const message = `the fetched batches begin at offset ${firstOffset}, below the log's end at ${offsets.end}`;
      return refuseAppend(ErrorCode.OFFSET_OUT_OF_RANGE, message);
    }
    const bytes = valid.bytes === fetched.length ? fetched : fetched.subarray(0, valid.bytes);
    return this.#append({ bytes, firstOffset, lastOffset, maxTimestamp }, batch.NO_TIMESTAMP);
  }

  #nothingAppended(): AppendOutcome {
    const { start, end } = this.offsets;
    return {
      ok: true,
      firstOffset: end,
      lastOffset: end - 1,
      appendTimeMs: batch.NO_TIMESTAMP,
      startOffset: start,
      duplicate: false,
      durable: undefined,
    };
  }

  #append(batches: PlacedBatches, appendTimeMs: Timestamp): AppendOutcome {
    const refused = this.#write(batches);
    if (refused !== undefined) return refused;
    this.#update(batches.bytes);
    const durable = this.durability.flushIfDue(this.config.flushMessages);
    this.listeners.onAppend?.(this.offsets.end);
    const { firstOffset, lastOffset } = batches;
    const startOffset = this.offsets.start;
    return { ok: true, firstOffset, lastOffset, appendTimeMs, startOffset, duplicate: false, durable };
  }

  /** Writes the batches to the active segment, or to a new one. An error leaves the log as it was. */
  #write(batches: PlacedBatches): AppendRefused | undefined {
    const { health, durability } = this;
    if (this.diskSpace?.isAvailable() === false) {
      return refuseAppend(ErrorCode.KAFKA_STORAGE_ERROR, health.noteError(fullDisk(), 'append to the log'));
    }
    try {
      durability.syncTruncation();
      if (this.#mustRoll(batches)) {
        this.#roll(batches.firstOffset);
        // Recovery does not check a closed segment that is durable.
        void durability.flush();
      }
      this.segments.active.write(batches.bytes, () =>
        health.fail(new Error('a partial write could not be truncated'), 'append'),
      );
    } catch (error) {
      // A partial write may have been truncated: make that durable before the next append.
      durability.markTruncated();
      return refuseAppend(ErrorCode.KAFKA_STORAGE_ERROR, health.noteError(error, 'append to the log'));
    }
    health.noteWrite();
    return undefined;
  }

  /** Updates indexes, epochs, producers and the end offset for batches that were written. Cannot fail. */
  #update(bytes: Buffer): void {
    const { segments, offsets, producers } = this;
    const segment = segments.active;
    for (let at = 0; at < bytes.length; at += batch.batchBytes(bytes, at)) {
      segments.tail.add(bytes, at, segment.size);
      segment.added(bytes, at);
      this.epochs.assign(batch.leaderEpoch(bytes, at), batch.baseOffset(bytes, at));
      const completed = producers.apply(bytes, at);
      this.verifications.noteAppend(bytes, at);
      offsets.appendedTo(batch.lastOffset(bytes, at) + 1);
      if (completed === undefined) continue;
      producers.replicatedUpTo(offsets.highWatermark);
      segments.indexTransaction(segment, completed);
    }
  }

  /** As Kafka's LogSegment.shouldRoll. */
  #mustRoll({ bytes, lastOffset, maxTimestamp }: PlacedBatches): boolean {
    const { config } = this;
    const { active } = this.segments;
    if (active.size > config.segmentBytes - bytes.length) return true;
    if (!active.canHold(lastOffset)) return true;
    if (active.offsetIndex.isFull(config.indexMaxBytes) || active.timeIndex.isFull(config.indexMaxBytes)) return true;
    if (active.size === 0) return false;
    const ageMs = active.ageMs({ monotonicMs: this.clock.monotonicMs(), timestamp: maxTimestamp });
    return ageMs > maxSegmentMs(config) - active.jitterMs;
  }

  /** Begins a new segment at the log's end. Throws SluiceError STORAGE_FAILED, or the system's error of a full disk. */
  roll(): void {
    if (!this.health.isUsable) throw this.health.unusableError();
    try {
      this.#roll(this.offsets.end);
    } catch (error) {
      this.health.noteError(error, 'roll the log');
      throw error;
    }
  }

  /**
   * Closes the active segment and begins one at `offset`, or at the log's end if that is higher. Does nothing if the
   * active segment is empty and begins there. Throws the system's error and then leaves the log as it was.
   */
  #roll(offset: Offset): void {
    const { segments, snapshots, offsets, producers } = this;
    const base = Math.max(offset, offsets.end);
    const closing = segments.active;
    if (closing.baseOffset === base && closing.size === 0) return;
    this.durability.syncTruncation();
    this.checkpoints.correctRecoveryPoint();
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

  /** Returns the bytes for a fetch at `offset`. OFFSET_OUT_OF_RANGE outside of start offset .. end offset. */
  read(offset: Offset, options: ReadOptions): ReadOutcome {
    return read(this, offset, options);
  }

  /** Loads what a `read` at `offset` needs from the disk. Undefined if it needs nothing. Never rejects. */
  warm(offset: Offset): Promise<void> | undefined {
    return warm(this, offset);
  }

  /**
   * Finds the first record below `upTo` with `timestamp` or a later one. Rejects with CorruptRecords if the records
   * cannot be read, and with SluiceError STORAGE_FAILED.
   */
  offsetForTimestamp(timestamp: Int64, upTo: Offset): Promise<TimestampedOffset | undefined> {
    return this.#search(() => offsetForTimestamp(this, timestamp, upTo));
  }

  /** Finds the first record with the largest timestamp. Rejects like `offsetForTimestamp`. */
  maxTimestampOffset(): Promise<TimestampedOffset | undefined> {
    return this.#search(() => maxTimestampOffset(this));
  }

  async #search(search: () => Promise<TimestampedOffset | undefined>): Promise<TimestampedOffset | undefined> {
    if (!this.health.isUsable) throw this.health.unusableError();
    const searched = [...this.segments.all];
    try {
      return await search();
    } catch (error) {
      if (error instanceof CorruptRecords || isSegmentMissing(error)) {
        this.health.reportDamage(error.message);
        throw new CorruptRecords(error.message, { cause: error });
      }
      // If a segment was deleted during the search, the error says nothing about the disk.
      const isDiskError =
        /^E[A-Z]+$/.test(systemErrorCode(error) ?? '') && !searched.some(({ file }) => file.isRetired);
      if (isDiskError) this.health.noteError(error, 'search by timestamp');
      else this.logger.error('Searching by timestamp failed', { error: messageOf(error) });
      throw this.health.unusableError();
    }
  }

  /** The last epoch up to `epoch` and the offset where it ends; (-1, -1) if unknown. */
  endOffsetForEpoch(epoch: LeaderEpoch): { readonly epoch: LeaderEpoch; readonly endOffset: Offset } {
    return this.epochs.endOffsetFor(epoch, this.offsets.end);
  }

  /**
   * Everything below `offset` is replicated. Retention and DeleteRecords delete nothing above it, and a transaction
   * stays open for consumers until its marker is below it. The offset may go back after a truncation.
   */
  updateHighWatermark(offset: Offset): void {
    this.offsets.updateHighWatermark(offset);
    this.producers.replicatedUpTo(offset);
  }

  /**
   * Truncates the log so that it ends at `offset`, or before the batch that holds `offset`. Returns false if it ended
   * there or lower.
   */
  truncateTo(offset: Offset): boolean {
    const isTruncated = this.#change('truncate the log', () => this.#truncateTo(offset));
    if (isTruncated) this.#flushTruncation();
    return isTruncated;
  }

  /** Deletes every record. The next record gets `offset`, and the log starts at `startOffset`. */
  truncateFullyAndStartAt(offset: Offset, startOffset: Offset = offset): void {
    this.#change('truncate the log', () => this.#truncateFullyAndStartAt(offset, startOffset));
    this.#flushTruncation();
  }

  /** An append must wait until the truncation is durable, so begin with that now. */
  #flushTruncation(): void {
    this.durability.flush().catch(() => undefined);
  }

  #change<Result>(doing: string, change: () => Result): Result {
    const { health, segments } = this;
    if (!health.isUsable) throw health.unusableError();
    const { all, active } = segments;
    try {
      return change();
    } catch (error) {
      const isUnchanged = segments.all === all && !active.file.isRetired;
      if (isUnchanged && isTransient(error)) throw error;
      // Files and memory may disagree.
      health.fail(error, doing);
      throw health.unusableError();
    }
  }

  #truncateTo(offset: Offset): boolean {
    assert(offset >= 0, 'a log is not truncated to a negative offset');
    const { segments, offsets, producers } = this;
    // A leader that appended nothing may have left an epoch at the log's end that the next leader does not know.
    this.epochs.truncateFromEnd(Math.min(offset, offsets.end));
    if (offset >= offsets.end) return false;
    if (offset < offsets.highWatermark) keepRecords(this, offset);
    if (segments.firstOffset > offset) {
      this.#truncateFullyAndStartAt(offset, offset);
      return true;
    }
    const kept = segments.indexOf(offset) + 1;
    const removed = segments.all.slice(kept);
    segments.set(segments.all.slice(0, kept));
    // Delete the newest segment first: a crash in between leaves a log that is too long, but never one with a gap.
    segments.delete(removed.reverse());
    // If a later segment came back after a crash, recovery could begin there and miss that this one was truncated.
    if (removed.length > 0) this.fileSystem.syncDirectory(this.partitionDirectory.path);
    const end = segments.active.truncateTo(offset, this.clock.monotonicMs());
    this.#afterTruncation(end, Math.min(offsets.start, end));
    rebuildProducers(this, end);
    producers.replicatedUpTo(offsets.highWatermark);
    this.listeners.onTruncated?.();
    return true;
  }

  #truncateFullyAndStartAt(offset: Offset, startOffset: Offset): void {
    const { segments, offsets, durability } = this;
    const old = segments.all;
    const reused = old.find((segment) => segment.baseOffset === offset);
    // If possible create the new segment first, so that a full disk refuses the truncation before anything is lost. Do
    // not do so below the old end offset: after a crash the new segment would hide records there.
    const canCreateFirst =
      !durability.isTruncationUnsynced && !this.checkpoints.isRecoveryPointTooHigh && offset >= offsets.end;
    const created = canCreateFirst && reused === undefined ? segments.create(offset) : undefined;
    // Delete the oldest segment first: a crash in between leaves no gap before a segment that stays.
    segments.delete(old.filter((segment) => reused === undefined || segment.baseOffset < offset));
    if (reused !== undefined) {
      // The last one first, for the same reason as in `#truncateTo`.
      segments.delete(old.filter((segment) => segment.baseOffset > offset).reverse());
      this.fileSystem.syncDirectory(this.partitionDirectory.path);
      reused.truncateTo(offset, this.clock.monotonicMs());
    }
    this.snapshots.removeWhere(() => true);
    segments.set([reused ?? created ?? segments.create(offset)]);
    this.#afterTruncation(offset, startOffset);
    this.epochs.clear();
    this.producers.reset(offset);
    this.listeners.onTruncated?.();
  }

  #afterTruncation(end: Offset, start: Offset): void {
    const { segments, offsets } = this;
    offsets.truncateTo(end, start);
    // The removal of producer snapshots must be durable, or they would come back beside other records.
    this.partitionDirectory.noteChange();
    this.checkpoints.truncated();
    this.durability.markTruncated();
    this.compaction.truncateTo(segments.active.baseOffset);
    segments.tail.reset();
  }

  /**
   * Deletes the records below `offset`, for DeleteRecords. OFFSET_OUT_OF_RANGE above the high watermark; NONE if the
   * log starts there or later already.
   */
  advanceStartOffset(offset: Offset): ErrorCode {
    if (!this.health.isUsable) return ErrorCode.KAFKA_STORAGE_ERROR;
    if (offset > this.offsets.highWatermark) return ErrorCode.OFFSET_OUT_OF_RANGE;
    if (offset > this.offsets.start) this.#advanceStart(offset);
    return ErrorCode.NONE;
  }

  #advanceStart(offset: Offset): void {
    const { offsets } = this;
    offsets.advanceStart(offset);
    this.checkpoints.startAdvanced();
    this.epochs.truncateFromStart(offsets.start);
    this.producers.replicatedUpTo(offsets.start);
  }

  /** Deletes segments by the topic's retention; returns how many. */
  applyRetention(nowMs: Timestamp): number {
    if (!this.health.isUsable || this.compaction.isRunning) return 0;
    let deleted = 0;
    try {
      for (const rule of retentionRules(this)) {
        const count = countExpired(this, rule, nowMs);
        if (count > 0) this.#deleteOldest(count, rule.reason);
        deleted += count;
      }
      return deleted;
    } catch (error) {
      this.health.noteError(error, 'delete old segments');
      return 0;
    }
  }

  #deleteOldest(count: number, reason: string): void {
    const { segments } = this;
    if (count === segments.all.length) this.#roll(this.offsets.end);
    const deleted = segments.all.slice(0, count);
    segments.removeOldest(count);
    this.#advanceStart(segments.firstOffset);
    this.logger.info('Deleting segments', { reason, count, upTo: this.offsets.start });
    segments.delete(deleted);
  }

  /** Resolves when everything appended until now is durable. Rejects with SluiceError STORAGE_FAILED. */
  flush(): Promise<void> {
    return this.durability.flush();
  }

  /** Makes the batches durable before it returns. The recovery point stays. Throws SluiceError STORAGE_FAILED. */
  flushNow(): void {
    this.#change('make the log durable', () => this.durability.flushNow());
  }

  /**
   * Call before a producer begins a transaction (KIP-890): verify it with its transaction coordinator and append with
   * the guard. The guard is undefined if the transaction is open here already. Returns INVALID_PRODUCER_EPOCH if the
   * producer epoch is stale.
   */
  beginVerification(request: VerificationRequest): { readonly guard: VerificationGuard | undefined } | AppendRefused {
    const { producerId, producerEpoch } = request;
    const entry = this.producers.entries.get(producerId);
    if (entry !== undefined && producerEpoch < entry.epoch) {
      const message = `epoch ${producerEpoch} of producer ${producerId} is older than ${entry.epoch}`;
      return refuseAppend(ErrorCode.INVALID_PRODUCER_EPOCH, message);
    }
    if (isInTransaction(entry, producerEpoch)) return { guard: undefined };
    return { guard: this.verifications.begin(request, this.clock.wallMs()) };
  }

  /** Forgets producers and verifications that were idle for producer.id.expiration.ms. */
  expireProducers(nowMs: Timestamp, expirationMs = this.producers.expirationMs): void {
    this.producers.expire(nowMs, expirationMs);
    this.verifications.expire(nowMs, expirationMs);
  }

  /** Takes over everything but the batches from `other`, of which this log is a complete copy. */
  takeOver(other: Log): void {
    this.setConfig(other.config);
    this.producers.takeOver(other.producers);
    const { replicatedTo } = other.offsets;
    if (replicatedTo !== undefined) this.updateHighWatermark(replicatedTo);
    if (other.epochs.latest > this.epochs.latest) this.epochs.assign(other.epochs.latest, this.offsets.end);
    this.advanceStartOffset(other.offsets.start);
  }

  /** Closes the log because another one holds a durable copy. Pending flushes succeed. */
  supersede(): void {
    this.health.supersede();
    this.durability.flush().finally(() => this.abandon());
  }

  /**
   * Makes everything durable, writes a producer snapshot and closes the files. Rejects with SluiceError STORAGE_FAILED;
   * the files are closed then too, but the next start must recover the log.
   */
  async close(): Promise<void> {
    const { health, durability } = this;
    if (health.isClosed) return;
    try {
      if (health.failure !== undefined) throw health.unusableError();
      durability.beginClose();
      await durability.flush();
    } catch (error) {
      health.fail(error, 'close the log');
      throw health.unusableError();
    } finally {
      this.abandon();
    }
  }

  /** Closes the files without writing anything: for a log that is deleted, or whose disk failed. */
  abandon(): void {
    if (!this.health.close()) return;
    for (const segment of this.segments.all) segment.retire();
  }
}

/** The error that the system reports for a full disk. */
function fullDisk(): Error {
  return Object.assign(new Error('ENOSPC: no space left on device'), { code: 'ENOSPC' });
}
