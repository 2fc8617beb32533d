/**
 * The log of one partition: record batches by offset, in segments. Appends are decided synchronously, so a caller that checks
 * something and then appends needs no lock. Their write may follow later (`LogWrites`); offsets, reads and flushes know only
 * written records. Only what waits for a disk returns a promise. The log knows no replicas, groups or requests.
 */
import { assert } from '../../../common/base/assert.ts';
import type { Int64 } from '../../../common/base/bytes/int64.ts';
import { messageOf, systemErrorCode } from '../../../common/base/errors.ts';
import type { LeaderEpoch, Offset, Timestamp } from '../../../common/base/units.ts';
import type { Uuid } from '../../../common/base/uuid.ts';
import { ErrorCode } from '../../../common/protocol/error-codes.ts';
import * as batch from '../../../common/records/batch.ts';
import { CorruptRecords } from '../../../common/records/corrupt-records.ts';
import { validateBatches } from '../../../common/records/validate.ts';
import type { EpochStart } from '../directories/checkpoint-file.ts';
import { isSegmentMissing, tooManyOpenFiles } from '../directories/log-directory-errors.ts';
import { isInTransaction } from '../producers/producer-entry.ts';
import { rebuildProducers } from '../producers/producer-replay.ts';
import type { ActiveProducer } from '../producers/producer-state.ts';
import type { AbortedTransaction } from '../producers/transaction-index.ts';
import type { VerificationGuard, VerificationRequest } from '../producers/transaction-verification.ts';
import { type CostlyBatch, recordCostUs } from '../record-work/record-cost.ts';
import type { ConfigMarks } from './config-marks.ts';
import { isOutOfDescriptors, requireDescriptors } from './descriptor-shortage.ts';
import { keepRecords } from './keep-records.ts';
import { ATTACHED_EPOCH, type EpochEnd } from './leader-epochs.ts';
import { keepingAssumedTier, type LogConfig } from './log-config.ts';
import { isTransient } from './log-health.ts';
import { type ReadOptions, type ReadOutcome, read, warm } from './log-reader.ts';
import type { LogState } from './log-state.ts';
import { maxTimestampOffset, offsetForTimestamp, type TimestampedOffset } from './log-timestamps.ts';
import {
  countExpired,
  locallyExpiredTo,
  type RetentionRule,
  retainedFrom,
  retentionRules,
  takeSpaceForRoll,
} from './log-upkeep.ts';
import type { WriteListener, WritePressure, WriteTime } from './log-writes.ts';
import {
  type AppendOutcome,
  type AppendRefused,
  applyCompression,
  applyTimestampType,
  assignOffsets,
  checkProducers,
  configForAppend,
  type LeaderAppendOptions,
  leaderRules,
  refuseAppend,
} from './prepare-append.ts';
import {
  type ClosedSegment,
  readClosedSegment,
  type SegmentChecker,
  type SegmentSummary,
  summarizeSegments,
} from './segment-copies.ts';
import type { LostRecords } from './segment-gaps.ts';
import { skipTieredRecords, type TierStart } from './tier-start.ts';

export type { AbortedTransaction } from '../producers/transaction-index.ts';
export type { Read, ReadOptions, ReadOutcome, ReadRefused } from './log-reader.ts';
export type { LogDependencies } from './log-state.ts';
export type { Appended, AppendOutcome, AppendRefused, LeaderAppendOptions } from './prepare-append.ts';

export interface FollowerAppendOptions {
  /** Batches of later epochs are ignored: they come from a fetch that was sent before this replica's role changed. */
  readonly leaderEpoch?: LeaderEpoch;
}

/** Use `openLog` or `createLog`. */
export class Log {
  readonly topic: string;
  readonly partition: number;
  readonly #parts: LogState;
  #isAttached = false;

  constructor(parts: LogState) {
    this.topic = parts.topic;
    this.partition = parts.partition;
    this.#parts = parts;
  }

  /** For recovery, compaction and log directories. `npm run check` refuses a call from another module. */
  static partsOf(log: Log): LogState {
    return log.#parts;
  }

  get config(): LogConfig {
    return this.#parts.config;
  }

  get marks(): ConfigMarks {
    return this.#parts.marks;
  }

  /** The next append, roll or retention check uses the new configuration. */
  setConfig(config: LogConfig): void {
    this.#applyConfig(this.startOffset < this.localStartOffset ? keepingAssumedTier(this.config, config) : config);
  }

  /** Call it if the tier has no records of this log. */
  dropAssumedTier(): void {
    this.#applyConfig(this.config.withoutTier ?? this.config);
  }

  #applyConfig(config: LogConfig): void {
    const isTierDisabled = this.#parts.config.tier !== undefined && config.tier === undefined;
    this.#parts.config = config;
    const range = config.attachment?.partitions[this.partition];
    // A broker that does not know the config may have accepted records. They are not deleted.
    if (range !== undefined && !this.#isAttached && this.size === 0) this.#attach(range[0], range[1]);
    if (!isTierDisabled) return;
    this.#parts.offsets.tieredTo = 0;
    this.#advanceStart(this.localStartOffset);
  }

  /** Whether the log stands for the records of `config.attachment`, which all lie below its local start. */
  get isAttached(): boolean {
    return this.#isAttached;
  }

  /** The config decides at each start, so every replica has the same offsets, whatever its files and checkpoints say. */
  #attach(startOffset: Offset, endOffset: Offset): void {
    const { offsets, epochs } = this.#parts;
    if (offsets.localStart !== endOffset || offsets.end !== endOffset) this.truncateFullyAndStartAt(endOffset);
    offsets.restore({ start: startOffset });
    epochs.clear();
    if (startOffset < endOffset) epochs.assign(ATTACHED_EPOCH, startOffset);
    this.updateHighWatermark(endOffset);
    this.#isAttached = true;
  }

  /** Undefined if the directory has no `partition.metadata`. */
  get topicId(): Uuid | undefined {
    return this.#parts.partitionDirectory.topicId;
  }

  /** Throws the system's error. */
  setTopicId(topicId: Uuid): void {
    this.#parts.partitionDirectory.setTopicId(topicId);
  }

  /** Path of the partition's directory. It changes if the directory is renamed. */
  get directory(): string {
    return this.#parts.partitionDirectory.path;
  }

  /** Offset of the partition's first record. Clients and other replicas know this one. */
  get startOffset(): Offset {
    return this.#parts.offsets.start;
  }

  /** Offset of the first record that `read` finds in the segments. Never below `startOffset`. */
  get localStartOffset(): Offset {
    return this.#parts.offsets.localStart;
  }

  /** The offset after the last written record. */
  get endOffset(): Offset {
    return this.#parts.offsets.end;
  }

  /** Offset of the next record that is appended. Above `endOffset` while a write is pending. */
  get nextOffset(): Offset {
    return this.#parts.writes.end;
  }

  /** Replaces the listener that hears of writes. */
  onWrites(listener: WriteListener): void {
    this.#parts.writes.listener = listener;
  }

  /** Resolves when the pending records are written or dropped. Undefined if there are none. */
  pendingWrite(): Promise<void> | undefined {
    const { writes } = this.#parts;
    return writes.isPending ? writes.written().catch(() => undefined) : undefined;
  }

  /** Whether the writer thread of the log's directory has made no progress for some seconds. */
  get isStalled(): boolean {
    return this.#parts.writer?.isStalled === true;
  }

  /** Whether the directory is stalled for another reason than a lack of space. */
  get isHanging(): boolean {
    return this.#parts.writer?.isHanging === true;
  }

  /** Whether so many records wait for the log's disk that followers should fetch no more. */
  get isBacklogFull(): boolean {
    return this.#parts.writer?.isFull === true;
  }

  /** Whether a truncation would block the event loop until the writer thread has finished a job. */
  get isWriting(): boolean {
    return this.#parts.writes.hasJob;
  }

  get pressure(): WritePressure {
    return this.#parts.writes;
  }

  /** Whether the log's disk was full at the last check or write. */
  get isDiskFull(): boolean {
    return this.#parts.diskSpace?.isFull === true && !this.#parts.writes.usesReserve;
  }

  /** Whether a queue can store what becomes of its jobs. */
  get hasRoomForFacts(): boolean {
    return !this.isDiskFull || this.#parts.writes.hasReserveForFacts;
  }

  /** Like `writeNow`, but does not wait for a writer thread. */
  startWrite(): void {
    this.#parts.writes.start();
  }

  /** Writes the pending records before it returns, or drops them if that fails. */
  writeNow(): void {
    this.#parts.writes.writeNow();
  }

  /** The limit for a leader's high watermark: `endOffset`, unless records wait for a flush that flush.messages requires. */
  get committableOffset(): Offset {
    return this.#parts.durability.committableOffset;
  }

  /** Everything below is durable. */
  get recoveryPoint(): Offset {
    return this.#parts.offsets.recoveryPoint;
  }

  /** The offset of the last `updateHighWatermark`, or the end offset if there was none. */
  get highWatermark(): Offset {
    return this.#parts.offsets.highWatermark;
  }

  /**
   * End of what a consumer with isolation level read_committed sees: every transaction below is complete and its marker
   * replicated. Equals the high watermark if no transaction is open.
   */
  get lastStableOffset(): Offset {
    const { highWatermark, start } = this.#parts.offsets;
    const unstable = this.#parts.firstUnstableOffset;
    return unstable === undefined ? highWatermark : Math.min(Math.max(unstable, start), highWatermark);
  }

  /** Bytes of all segments. */
  get size(): number {
    return this.#parts.segments.sizeBytes;
  }

  /** Whether an I/O error took the log out of service. */
  get offline(): boolean {
    return this.#parts.health.failure !== undefined;
  }

  /** The I/O error that took the log out of service. */
  get failure(): Error | undefined {
    return this.#parts.health.failure;
  }

  get lostRecords(): readonly LostRecords[] {
    return this.#parts.gaps.lost;
  }

  /** Undefined if an append of this batch of a client needs no work on its records. */
  costOf(records: Buffer): CostlyBatch | undefined {
    const { config, writes, logger } = this.#parts;
    const costUs = recordCostUs(config, records, writes.wakeUp.wallMs());
    return costUs === 0 ? undefined : { records, config, costUs, logger };
  }

  /**
   * Appends batches that have no offsets yet; changes `sent` in place. KAFKA_STORAGE_ERROR means that nothing was
   * written. Unless `time` is 'now', the write may be pending afterwards, also that of a duplicate's original.
   */
  appendAsLeader(sent: Buffer, options: LeaderAppendOptions, time: WriteTime = 'now'): AppendOutcome {
    this.#parts.writes.prepare(time);
    if (!this.#parts.health.isUsable)
      return refuseAppend(ErrorCode.KAFKA_STORAGE_ERROR, this.#parts.health.unusableReason);
    const { writes } = this.#parts;
    const config = configForAppend(this.#parts.config, options);
    const nowMs = writes.wakeUp.wallMs();
    const prepared = options.prepared?.config === config ? options.prepared : undefined;
    const valid = prepared?.valid ?? validateBatches(sent, leaderRules(config, options, nowMs));
    if (!valid.ok) return valid;
    const refusedOrDuplicate = checkProducers(this.#parts, sent, options);
    if (refusedOrDuplicate !== undefined) return refusedOrDuplicate;
    const bytes = prepared?.stored ?? applyCompression(config, sent);
    if (!(bytes instanceof Uint8Array)) return bytes;
    applyTimestampType(config, bytes, nowMs);
    const firstOffset = writes.end;
    const lastOffset = assignOffsets(bytes, firstOffset, options.leaderEpoch);
    const appendTimeMs = config.timestampType === 'LogAppendTime' ? nowMs : batch.NO_TIMESTAMP;
    const maxTimestamp = appendTimeMs === batch.NO_TIMESTAMP ? valid.maxTimestamp : appendTimeMs;
    const refused = writes.add(bytes, lastOffset, maxTimestamp, time);
    if (refused !== undefined) this.expectRetry(bytes);
    return this.#appended(refused, firstOffset, lastOffset, appendTimeMs);
  }

  /**
   * Appends batches that have the offsets and epochs of their leader. Ignores an incomplete batch at the end. Returns
   * OFFSET_OUT_OF_RANGE if they begin below this log's end. If their write is pending, `durable` waits for it.
   */
  appendAsFollower(fetched: Buffer, options: FollowerAppendOptions = {}, time: WriteTime = 'now'): AppendOutcome {
    this.#parts.writes.prepare(time);
    if (!this.#parts.health.isUsable)
      return refuseAppend(ErrorCode.KAFKA_STORAGE_ERROR, this.#parts.health.unusableReason);
    const { config, writes } = this.#parts;
    const valid = validateBatches(fetched, {
      origin: 'replica',
      maxMessageBytes: config.maxMessageBytes,
      segmentBytes: config.segmentBytes,
      timestampType: config.timestampType,
      timestampBeforeMaxMs: config.timestampBeforeMaxMs,
      timestampAfterMaxMs: config.timestampAfterMaxMs,
      nowMs: writes.wakeUp.wallMs(),
      compacted: config.compactPolicy,
      leaderEpoch: options.leaderEpoch,
    });
    if (!valid.ok) return valid;
    if (valid.batches === 0) return this.#nothingAppended();
    const { firstOffset, lastOffset, maxTimestamp } = valid;
    if (firstOffset < writes.end) {
      const message = `the fetched batches begin at offset ${firstOffset}, below the log's end at ${writes.end}`;
      return refuseAppend(ErrorCode.OFFSET_OUT_OF_RANGE, message);
    }
    const bytes = valid.bytes === fetched.length ? fetched : fetched.subarray(0, valid.bytes);
    const refused = writes.add(bytes, lastOffset, maxTimestamp, time);
    const outcome = this.#appended(refused, firstOffset, lastOffset, batch.NO_TIMESTAMP);
    if (!outcome.ok || outcome.durable !== undefined || !writes.isPending) return outcome;
    return { ...outcome, durable: this.#parts.durability.afterWrites() };
  }

  #nothingAppended(): AppendOutcome {
    const { start, end } = this.#parts.offsets;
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

  #appended(
    refused: AppendRefused | undefined,
    firstOffset: Offset,
    lastOffset: Offset,
    appendTimeMs: Timestamp,
  ): AppendOutcome {
    const { durability, offsets, writes, config } = this.#parts;
    const durable = refused === undefined ? durability.flushIfDue(config.flushMessages) : undefined;
    writes.report();
    const startOffset = offsets.start;
    return refused ?? { ok: true, firstOffset, lastOffset, appendTimeMs, startOffset, duplicate: false, durable };
  }

  /** Begins a new segment at the log's end. Throws SluiceError STORAGE_FAILED, or the system's error of a full disk. */
  roll(): void {
    this.#requireWritten();
    try {
      this.#parts.writes.roll(this.endOffset);
    } catch (error) {
      this.#parts.health.noteError(error, 'roll the log');
      throw error;
    }
  }

  /** Returns the bytes for a fetch at `offset`. OFFSET_OUT_OF_RANGE outside of local start offset .. end offset. */
  read(offset: Offset, options: ReadOptions): ReadOutcome {
    return read(this.#parts, offset, options);
  }

  /** Sets the one listener for the removal of records from either end. It must not read or change records. */
  onTrim(listener: () => void): void {
    this.#parts.offsets.onTrim = listener;
  }

  /** The aborted transactions that began below `to` and whose markers are in the local log, at `from` or later. */
  abortedTransactions(from: Offset, to: Offset): readonly AbortedTransaction[] {
    return this.#parts.segments.abortedTransactions(from, to);
  }

  /** Loads what a `read` at `offset` needs from the disk. Undefined if it needs nothing. Never rejects. */
  warm(offset: Offset): Promise<void> | undefined {
    return warm(this.#parts, offset);
  }

  /**
   * Finds the first record below `upTo` with `timestamp` or a later one. Rejects with CorruptRecords if the records
   * cannot be read, and with SluiceError STORAGE_FAILED.
   */
  offsetForTimestamp(timestamp: Int64, upTo: Offset): Promise<TimestampedOffset | undefined> {
    return this.#search(() => offsetForTimestamp(this.#parts, timestamp, upTo));
  }

  /** Finds the first record with the largest timestamp. Rejects like `offsetForTimestamp`. */
  maxTimestampOffset(): Promise<TimestampedOffset | undefined> {
    return this.#search(() => maxTimestampOffset(this.#parts));
  }

  async #search(search: () => Promise<TimestampedOffset | undefined>): Promise<TimestampedOffset | undefined> {
    if (!this.#parts.health.isUsable) throw this.#parts.health.unusableError();
    const searched = [...this.#parts.segments.all];
    try {
      return await search();
    } catch (error) {
      if (error instanceof CorruptRecords || isSegmentMissing(error)) {
        this.#parts.health.reportDamage(error.message);
        throw new CorruptRecords(error.message, { cause: error });
      }
      // If a segment was deleted during the search, the error says nothing about the disk.
      const isDiskError =
        /^E[A-Z]+$/.test(systemErrorCode(error) ?? '') && !searched.some(({ file }) => file.isRetired);
      if (isDiskError) this.#parts.health.noteError(error, 'search by timestamp');
      else this.#parts.logger.error('Searching by timestamp failed', { error: messageOf(error) });
      throw this.#parts.health.unusableError();
    }
  }

  get epochStarts(): readonly EpochStart[] {
    return this.#parts.epochs.entries;
  }

  /** The last leader epoch that has begun in this log; -1 if there is none. */
  get latestEpoch(): LeaderEpoch {
    return this.#parts.epochs.latest;
  }

  /** Records that `epoch` begins at `nextOffset`, before its leader appends anything. */
  beginEpoch(epoch: LeaderEpoch): void {
    this.#parts.writes.beginEpoch(epoch);
  }

  /** Adds the epochs of tiered records before the first known epoch. */
  prependEpochs(earlier: readonly EpochStart[]): void {
    const { epochs } = this.#parts;
    const all = [...earlier, ...epochs.entries];
    epochs.clear();
    for (const { epoch, startOffset } of all) epochs.assign(epoch, startOffset);
    epochs.truncateFromStart(this.startOffset);
  }

  epochOf(offset: Offset): LeaderEpoch {
    return this.#parts.epochs.epochOf(offset);
  }

  /** The last epoch up to `epoch` and the offset where it ends; (-1, -1) if unknown. */
  endOffsetForEpoch(epoch: LeaderEpoch): EpochEnd {
    return this.#parts.epochs.endOffsetFor(epoch, this.endOffset);
  }

  /**
   * Everything below `offset` is replicated. Retention and DeleteRecords delete nothing above it, and a transaction
   * stays open for consumers until its marker is below it. The offset may go back after a truncation.
   */
  updateHighWatermark(offset: Offset): void {
    this.#parts.offsets.updateHighWatermark(offset);
    this.#parts.producers.replicatedUpTo(offset);
  }

  /**
   * Truncates the log so that it ends at `offset`, or before the batch that holds `offset`. Returns false if it ended
   * there or lower.
   */
  truncateTo(offset: Offset): boolean {
    assert(offset >= 0, 'a log is not truncated to a negative offset');
    this.#requireWritten();
    const isTruncated = offset < this.endOffset;
    if (isTruncated) this.#truncate(() => this.#truncateTo(offset));
    // A leader that appended nothing may have left an epoch at the log's end that the next leader does not know.
    else this.#parts.epochs.truncateFromEnd(this.endOffset);
    return isTruncated;
  }

  /** Deletes every record. The local files begin again at `offset`, and the partition starts at `startOffset`. */
  truncateFullyAndStartAt(offset: Offset, startOffset: Offset = offset): void {
    this.#truncate(() => this.#truncateFullyAndStartAt(offset, startOffset));
  }

  /**
   * Deletes every local record, and continues after records that are in the tier. After a crash, the log has either all of
   * `start`, or ends no later than before or at `start.startOffset`. No flush may be running.
   */
  startFromTier(start: TierStart): void {
    this.truncateFullyAndStartAt(start.startOffset);
    this.#truncate(() => {
      skipTieredRecords(this.#parts, start);
      this.#afterTruncation();
      this.#parts.listeners.onTruncated?.();
    });
  }

  #requireWritten(): void {
    this.#parts.health.runDeferred();
    this.writeNow();
    if (!this.#parts.health.isUsable) throw this.#parts.health.unusableError();
  }

  #truncate(change: () => void): void {
    const { health, segments } = this.#parts;
    this.#requireWritten();
    const { all, active } = segments;
    try {
      requireDescriptors(this.#parts.fileSystem, active.file.path);
      change();
    } catch (error) {
      const isUnchanged = segments.all === all && !active.file.isRetired;
      if (isUnchanged && isTransient(error)) throw error;
      // Files and memory may disagree.
      health.fail(error, 'truncate the log');
      throw health.unusableError();
    }
    // An append must wait until the truncation is durable, so begin with that now. The flush repeats deferred steps.
    void this.#parts.durability.flush();
  }

  #truncateTo(offset: Offset): void {
    const { segments, offsets, producers, health } = this.#parts;
    this.#parts.compaction.settleSwap?.();
    if (offset < offsets.highWatermark) keepRecords(this.#parts, offset);
    if (segments.firstOffset > offset) {
      // The producers at `offset` are unknown. From its start, a tiered replica gets them from tiered storage.
      const start = this.config.tier === undefined ? offset : Math.min(offset, offsets.start);
      this.#truncateFullyAndStartAt(start, start);
      return;
    }
    const kept = segments.indexOf(offset) + 1;
    const end = segments.all[kept - 1]!.batchStartAt(offset);
    this.#parts.epochs.truncateFromEnd(offset);
    const removed = segments.all.slice(kept);
    segments.set(segments.all.slice(0, kept));
    // Delete the newest segment first: a crash in between leaves a log that is too long, but never one with a gap.
    segments.delete(removed.reverse());
    // If a later segment came back after a crash, recovery could begin there and miss that this one was truncated.
    if (removed.length > 0) health.runOrDefer(() => this.#parts.fileSystem.syncDirectory(this.directory));
    health.runOrDefer(() => segments.active.truncateTo(end, this.#parts.clock.monotonicMs()));
    offsets.truncateTo(end);
    this.#afterTruncation();
    health.runOrDefer(() => rebuildProducers(this.#parts, end));
    health.runOrDefer(() => producers.replicatedUpTo(offsets.highWatermark));
    this.#parts.listeners.onTruncated?.();
  }

  #truncateFullyAndStartAt(offset: Offset, startOffset: Offset): void {
    const { segments, offsets, durability, health } = this.#parts;
    this.#parts.compaction.settleSwap?.();
    const old = segments.all;
    const reused = old.find((segment) => segment.baseOffset === offset);
    // If possible create the new segment first, so that a full disk refuses the truncation before anything is lost. Do
    // not do so below the old end offset: after a crash the new segment would hide records there.
    const canCreateFirst =
      !durability.isTruncationUnsynced && !this.#parts.checkpoints.isRecoveryPointTooHigh && offset >= offsets.end;
    if (canCreateFirst) this.#parts.gaps.forbidNewGaps();
    const created = canCreateFirst && reused === undefined ? segments.create(offset) : undefined;
    // Delete the oldest segment first: a crash in between leaves no gap before a segment that stays.
    segments.delete(old.filter((segment) => reused === undefined || segment.baseOffset < offset));
    if (reused !== undefined) {
      // The last one first, for the same reason as in `#truncateTo`.
      segments.delete(old.filter((segment) => segment.baseOffset > offset).reverse());
      health.runOrDefer(() => this.#parts.fileSystem.syncDirectory(this.directory));
      health.runOrDefer(() => reused.truncateTo(offset, this.#parts.clock.monotonicMs()));
    }
    this.#parts.snapshots.removeWhere(() => true);
    if ((reused ?? created) === undefined) health.runOrDefer(() => segments.create(offset));
    segments.set([reused ?? created ?? segments.open(offset)]);
    offsets.startAgain(offset, startOffset);
    this.#afterTruncation();
    this.#parts.epochs.clear();
    this.#parts.producers.reset(offset);
    this.#parts.listeners.onTruncated?.();
  }

  #afterTruncation(): void {
    const { segments, partitionDirectory, checkpoints, durability, compaction } = this.#parts;
    // The removal of producer snapshots must be durable, or they would come back beside other records.
    partitionDirectory.noteChange();
    checkpoints.truncated();
    durability.markTruncated();
    // Later appends to the active segment are not compacted.
    compaction.cleanedTo &&= Math.min(compaction.cleanedTo, segments.active.baseOffset);
    segments.tail.reset();
    this.#parts.writes.producers.clear();
    this.#parts.missedBatches.clear();
    this.#parts.verifications.forgetEnded();
  }

  /**
   * Deletes the records below `offset`, for DeleteRecords. OFFSET_OUT_OF_RANGE above the high watermark; NONE if the
   * log starts there or later already.
   */
  advanceStartOffset(offset: Offset): ErrorCode {
    if (!this.#parts.health.isUsable) return ErrorCode.KAFKA_STORAGE_ERROR;
    if (offset > this.#parts.offsets.highWatermark) return ErrorCode.OFFSET_OUT_OF_RANGE;
    if (offset > this.#parts.offsets.start) this.#advanceStart(offset);
    return ErrorCode.NONE;
  }

  /** If the policy has this hold, retention deletes only below `offset`, and nothing before the first call. */
  retainFrom(hold: string, offset: Offset): void {
    this.#parts.offsets.holds ??= new Map();
    this.#parts.offsets.holds.set(hold, offset);
  }

  get retainedFrom(): Offset {
    return retainedFrom(this.#parts);
  }

  /** Writes the start offset to its checkpoint. Resolves with whether it is durable. */
  persistStartOffset(): Promise<boolean> {
    return this.#parts.listeners.writeStartOffset?.() ?? Promise.resolve(false);
  }

  #advanceStart(offset: Offset): void {
    const { offsets } = this.#parts;
    offsets.advanceStart(offset);
    this.#parts.checkpoints.startAdvanced();
    this.#parts.epochs.truncateFromStart(offsets.start);
    this.#parts.producers.replicatedUpTo(offsets.start);
  }

  /** Deletes segments by the topic's retention; returns how many. */
  applyRetention(nowMs: Timestamp): number {
    if (!this.#parts.health.isUsable || this.#parts.compaction.isRunning) return 0;
    let deleted = 0;
    try {
      for (const rule of retentionRules(this.#parts)) {
        // The active segment stays while the writer thread uses it.
        const deletable = this.#parts.segments.all.length - (this.#parts.writes.hasJob ? 1 : 0);
        const count = Math.min(countExpired(this.#parts, rule, nowMs), deletable);
        if (count > 0) this.#deleteOldest(count, rule);
        deleted += count;
      }
      if (this.config.tier !== undefined) this.#rollIfLocallyExpired(nowMs);
      return deleted;
    } catch (error) {
      this.#parts.health.noteError(error, 'delete old segments');
      return 0;
    }
  }

  /** Only closed segments are copied to tiered storage, so the records of a quiet partition would never leave the disk. */
  #rollIfLocallyExpired(nowMs: Timestamp): void {
    const { segments, writes } = this.#parts;
    if (writes.hasJob || locallyExpiredTo(this.#parts, nowMs) <= segments.active.baseOffset) return;
    if (takeSpaceForRoll(this.#parts)) writes.roll(this.endOffset);
  }

  /** The local segments, oldest first. The last one is active. */
  segmentSummaries(): SegmentSummary[] {
    return summarizeSegments(this.#parts);
  }

  /** Reads what a copy of a closed segment needs. Undefined if the segment is gone. Rejects if it is damaged. */
  closedSegment(
    baseOffset: Offset,
    signal?: AbortSignal,
    checker?: SegmentChecker,
  ): Promise<ClosedSegment | undefined> {
    return readClosedSegment(this.#parts, baseOffset, signal, checker);
  }

  /** End of the segments that local retention deletes once they are in tiered storage. */
  locallyExpiredTo(nowMs: Timestamp): Offset {
    return locallyExpiredTo(this.#parts, nowMs);
  }

  /** Local retention deletes only below this offset. */
  get tieredTo(): Offset {
    return this.#parts.offsets.tieredTo;
  }

  /** The caller has seen all local records below `offset` in tiered storage. A truncation takes it back. */
  markTiered(offset: Offset): void {
    this.#parts.offsets.tieredTo = offset;
  }

  /** Counts truncations, so that asynchronous work can detect one. */
  get truncations(): number {
    return this.#parts.offsets.truncations;
  }

  #deleteOldest(count: number, { reason, isLocal }: RetentionRule): void {
    const { segments } = this.#parts;
    if (count === segments.all.length) this.#parts.writes.roll(this.endOffset);
    const deleted = segments.all.slice(0, count);
    segments.removeOldest(count);
    if (isLocal === true) this.#parts.offsets.advanceLocalStart(segments.firstOffset);
    else if (this.config.tier === undefined) this.#advanceStart(segments.firstOffset);
    this.#parts.logger.info('Deleting segments', { reason, count, upTo: this.localStartOffset });
    segments.delete(deleted);
    // A snapshot of a clean stop lies between the base offsets of two segments.
    this.#parts.snapshots.removeWhere((offset) => offset < segments.firstOffset);
  }

  /** Resolves when everything appended until now is durable. Rejects with SluiceError STORAGE_FAILED. */
  flush(): Promise<void> {
    return this.#parts.durability.flushAfterWrites();
  }

  /**
   * Call before a producer begins a transaction (KIP-890): verify it with its transaction coordinator and append with
   * the guard. The guard is undefined if the transaction is open here already. Returns INVALID_PRODUCER_EPOCH if the
   * producer epoch is stale.
   */
  beginVerification(request: VerificationRequest): { readonly guard: VerificationGuard | undefined } | AppendRefused {
    const { producerId, producerEpoch } = request;
    const entry = this.#parts.writes.producers.statesFor(producerId).entries.get(producerId);
    if (entry !== undefined && producerEpoch < entry.epoch) {
      const message = `epoch ${producerEpoch} of producer ${producerId} is older than ${entry.epoch}`;
      return refuseAppend(ErrorCode.INVALID_PRODUCER_EPOCH, message);
    }
    if (isInTransaction(entry, producerEpoch)) return { guard: undefined };
    return { guard: this.#parts.verifications.begin(request, this.#parts.clock.wallMs()) };
  }

  /** Whether `batches`, which need not be validated yet, repeat what their producer has appended before. */
  hasAppended(batches: Buffer): boolean {
    if (batches.length < batch.BATCH_HEADER_BYTES) return false;
    return this.#parts.writes.producers.statesFor(batch.producerId(batches, 0)).duplicateOf(batches, 0) !== undefined;
  }

  /** `batches`, which need not be validated, were refused for now. No later ones of their producer may overtake them. */
  expectRetry(batches: Buffer): void {
    if (batches.length >= batch.BATCH_HEADER_BYTES) this.#parts.missedBatches.add(batches, 0);
  }

  get hasForgottenRefusals(): boolean {
    return this.#parts.missedBatches.hasForgotten;
  }

  /** Including those that are being verified. */
  get producerCount(): number {
    return this.#parts.producers.entries.size + this.#parts.verifications.size;
  }

  knowsProducer(producerId: number): boolean {
    const { producers, writes } = this.#parts;
    return producers.entries.has(producerId) || writes.producers.has(producerId);
  }

  /** Batches whose write is pending count too. */
  hasOpenTransaction(producerId: number): boolean {
    const entry = this.#parts.writes.producers.statesFor(producerId).entries.get(producerId);
    return entry !== undefined && isInTransaction(entry, entry.epoch);
  }

  activeProducers(): ActiveProducer[] {
    return this.#parts.producers.describe();
  }

  /** Forgets producers and verifications that were idle for producer.id.expiration.ms. */
  expireProducers(nowMs: Timestamp, expirationMs = this.#parts.producers.expirationMs): void {
    this.#parts.missedBatches.removeWritten();
    this.#parts.producers.expire(nowMs, expirationMs);
    this.#parts.verifications.expire(nowMs, expirationMs);
  }

  /**
   * Makes everything durable, writes a producer snapshot and closes the files. Rejects with SluiceError STORAGE_FAILED;
   * the files are closed then too, but the next start must recover the log.
   */
  async close(): Promise<void> {
    const { health, durability } = this.#parts;
    if (health.isClosed) return;
    this.writeNow();
    try {
      if (health.failure !== undefined) throw health.unusableError();
      durability.beginClose();
      await durability.flush();
    } catch (error) {
      const shortage = [error, (error as Error).cause].find(isOutOfDescriptors);
      if (shortage !== undefined) throw tooManyOpenFiles(`close ${this.directory}`, shortage);
      health.fail(error, 'close the log');
      throw health.unusableError();
    } finally {
      this.abandon();
    }
  }

  /** Closes the files without writing anything: for a log that is deleted, or whose disk failed. */
  abandon(): void {
    if (!this.#parts.health.close()) return;
    for (const segment of this.#parts.segments.all) segment.retire();
    this.#parts.writes.drop();
    this.#parts.writes.report();
  }
}
