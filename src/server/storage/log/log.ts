/**
 * The log of one partition, the counterpart of Kafka's UnifiedLog: record batches stored by offset in segments. This class exposes
 * the offsets and the config, and gives each kind of user its own operations. An append may be written later (`writes`), and
 * offsets, reads and flushes see only written records. Only operations that wait for the disk return a promise.
 */
import { assert } from '../../../common/base/assert.ts';
import type { LeaderEpoch, Offset } from '../../../common/base/units.ts';
import type { Uuid } from '../../../common/base/uuid.ts';
import { keepingAssumedTier, type LogConfig, startsFromSnapshot } from '../base/log-config.ts';
import { tooManyOpenFiles } from '../base/storage-errors.ts';
import { isOutOfDescriptors } from '../files/descriptor-shortage.ts';
import type { DirectoryWriter } from '../files/directory-writer.ts';
import type { ConfigMarks } from './config-marks.ts';
import { DroppedTail } from './dropped-tail.ts';
import { ATTACHED_EPOCH, type EpochEnd, type LeaderEpochs } from './leader-epochs.ts';
import { LogAppender } from './log-appender.ts';
import { LogCompaction } from './log-compaction.ts';
import { LogFlushes } from './log-flushes.ts';
import { LogHandover } from './log-handover.ts';
import { LogHosting } from './log-hosting.ts';
import { LogMaintenance } from './log-maintenance.ts';
import { firstUnstableOffset, type LogParts } from './log-parts.ts';
import { LogProducers } from './log-producers.ts';
import { LogReader } from './log-reader.ts';
import type { LogSpace } from './log-space.ts';
import { LogTrimmer, type TierStart } from './log-trimmer.ts';
import type { PendingWrites } from './log-writes.ts';
import type { WriteBackpressure } from './staged-writes.ts';
import { TailSaver } from './tail-saver.ts';

/** Use `openLog` or `createLog`. */
export class Log {
  readonly topic: string;
  readonly partition: number;
  /** `topic-partition` */
  readonly name: string;
  readonly reader: LogReader;
  readonly appender: LogAppender;
  readonly producers: LogProducers;
  readonly maintenance: LogMaintenance;
  readonly writes: PendingWrites;
  readonly backpressure: WriteBackpressure;
  readonly space: LogSpace;
  readonly epochs: Pick<LeaderEpochs, 'entries' | 'latest' | 'epochOf' | 'prepend' | 'backdate'>;
  readonly marks: ConfigMarks;
  /** The writer of the log's directory. Undefined if all writes run on the event loop. */
  readonly writer: Pick<DirectoryWriter, 'isStalled' | 'isHanging' | 'isFull'> | undefined;
  // The next four are for the upper layers of this module.
  readonly compaction: LogCompaction;
  readonly flushes: LogFlushes;
  readonly handover: LogHandover;
  readonly hosting: LogHosting;
  readonly #parts: LogParts;
  readonly #trimmer: LogTrimmer;
  #isAttached = false;

  constructor(parts: LogParts) {
    this.topic = parts.topic;
    this.partition = parts.partition;
    this.name = parts.name;
    this.#trimmer = new LogTrimmer(parts);
    this.reader = new LogReader(parts);
    this.producers = new LogProducers(parts);
    this.appender = new LogAppender(parts, this.producers);
    this.compaction = new LogCompaction(parts, this.#trimmer, this.reader);
    this.maintenance = new LogMaintenance(parts, this.#trimmer, this.compaction);
    this.flushes = new LogFlushes(parts);
    this.handover = new LogHandover(parts);
    this.hosting = new LogHosting(parts, this.#trimmer);
    this.writes = parts.writes;
    this.backpressure = parts.staged;
    this.space = parts.space;
    this.epochs = parts.epochs;
    this.marks = parts.marks;
    this.writer = parts.writer;
    this.#parts = parts;
  }

  /** For tests that inspect or break a part. `npm run check` rejects any other call. */
  static partsOf(log: Log): LogParts {
    return log.#parts;
  }

  get config(): LogConfig {
    return this.#parts.config;
  }

  /** The next append, roll or retention check uses the new configuration. */
  setConfig(config: LogConfig): void {
    this.#applyConfig(this.startOffset < this.localStartOffset ? keepingAssumedTier(this.config, config) : config);
  }

  /** Call when tiered storage turns out to have no records of this log. */
  dropAssumedTier(): void {
    this.#applyConfig(this.config.withoutTier ?? this.config);
  }

  #applyConfig(config: LogConfig): void {
    const isTierDisabled = this.#parts.config.tier !== undefined && config.tier === undefined;
    this.#parts.config = config;
    // flush.ms may now apply to the records that are not flushed.
    this.#parts.offsets.onChange?.();
    const range = config.attachment?.partitions[this.partition];
    // A broker that does not know the config may have accepted records. They are not deleted.
    if (range !== undefined && !this.#isAttached && this.size === 0) this.#attach(range[0], range[1]);
    if (!isTierDisabled) return;
    this.#parts.offsets.tieredTo = 0;
    this.#trimmer.advanceStart(this.localStartOffset);
  }

  /** Whether the log represents the records of `config.attachment`, which all lie below its local start. */
  get isAttached(): boolean {
    return this.#isAttached;
  }

  /**
   * The offsets are derived from the config at each startup, so all replicas agree regardless of their files and
   * checkpoints.
   */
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

  /** Throws the I/O error. */
  setTopicId(topicId: Uuid): void {
    this.#parts.partitionDirectory.setTopicId(topicId);
  }

  /** Path of the partition's directory. It changes if the directory is renamed. */
  get directory(): string {
    return this.#parts.partitionDirectory.path;
  }

  /** Offset of the partition's first record, as reported to clients and other replicas. */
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

  /** The limit for a leader's high watermark: `endOffset`, unless records wait for a flush that flush.messages requires. */
  get committableOffset(): Offset {
    return this.#parts.commits.committableOffset;
  }

  /** Whether written records are not durable as flush.messages requires, because their commit has failed and is being retried. */
  get isRetryingCommit(): boolean {
    return this.#parts.commits.isRetrying;
  }

  /** Everything below this offset is durable without the journal. */
  get recoveryPoint(): Offset {
    return this.#parts.offsets.recoveryPoint;
  }

  /** A truncation below this offset may remove the replacements of records that compaction has dropped. */
  get compactedTo(): Offset {
    return this.#parts.offsets.compactedTo;
  }

  /** Raises `compactedTo`, before records from a compacted log are appended. Throws the I/O error. */
  markCompactedTo(offset: Offset): void {
    try {
      this.#parts.offsets.mark.raiseTo(offset);
    } catch (error) {
      this.#parts.health.noteError(error, 'record the compacted range');
      throw error;
    }
  }

  /** A truncation below this offset may remove the replacements of pruned records. Undefined if any truncation may. */
  get prunedWith(): Offset | undefined {
    return this.#parts.pruningMark.offset;
  }

  /** Sets `prunedWith` after the start offset has advanced. A mirror or a restore may prune before the replacements have arrived. */
  markPrunedWith(offset: Offset): void {
    const { mirrorId, restoreId } = this.config.policy;
    if (this.startOffset > 0 && startsFromSnapshot(this.config) && (mirrorId ?? restoreId) === undefined)
      this.#parts.pruningMark.record(offset);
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
    const unstable = firstUnstableOffset(this.#parts);
    return unstable === undefined ? highWatermark : Math.min(Math.max(unstable, start), highWatermark);
  }

  /** Bytes of all segments. */
  get size(): number {
    return this.#parts.segments.sizeBytes;
  }

  /** Whether an I/O error took the log offline. */
  get offline(): boolean {
    return this.#parts.health.failure !== undefined;
  }

  /** The I/O error that took the log offline. */
  get failure(): Error | undefined {
    return this.#parts.health.failure;
  }

  /** Sets the one listener for the removal of records from either end. It must not read or change records. */
  onTrim(listener: () => void): void {
    this.#parts.offsets.onTrim = listener;
  }

  /** The last epoch up to `epoch` and the offset where it ends; (-1, -1) if unknown. */
  endOffsetForEpoch(epoch: LeaderEpoch): EpochEnd {
    return this.#parts.epochs.endOffsetFor(epoch, this.endOffset);
  }

  /**
   * Everything below `offset` is replicated. Retention and DeleteRecords delete nothing above it, and a transaction
   * stays open for consumers until its marker is below it. The offset may move backwards after a truncation.
   */
  updateHighWatermark(offset: Offset): void {
    this.#parts.offsets.updateHighWatermark(offset);
    this.#parts.producers.replicatedUpTo(offset);
  }

  /**
   * Truncates the log so that it ends at `offset`, or before the batch that holds `offset`. Returns false if it ended
   * there or lower. Saves a copy of the records if they are below the high watermark, or with `mayBeCommitted`.
   */
  truncateTo(offset: Offset, { mayBeCommitted = false } = {}): boolean {
    assert(offset >= Math.min(this.compactedTo, this.endOffset), 'only truncateIntoCompacted cuts the compacted range');
    return this.#trimmer.truncateTo(offset, { mayBeCommitted });
  }

  /** Truncation with a copy that does not block the event loop. It has no state of its own, and few logs need it. */
  get tails(): TailSaver {
    return new TailSaver(this.#parts, this.#trimmer);
  }

  /** Whether the copy that a truncation to `offset` saves would fit on the disk. Throws the I/O error. */
  hasSpaceToSave(offset: Offset): boolean {
    return new DroppedTail(this.#parts, offset).fitsOnDisk;
  }

  /**
   * Like `truncateTo`, but also below `compactedTo`, where a key can lose its latest value after compaction has dropped its earlier
   * ones. The caller must restore such keys, as a mirror failback does.
   */
  truncateIntoCompacted(offset: Offset): boolean {
    return this.#trimmer.truncateTo(offset);
  }

  /** Deletes every record. The local log restarts at `offset`, and the log start offset becomes `startOffset`. */
  truncateFullyAndStartAt(offset: Offset, startOffset: Offset = offset): void {
    this.#trimmer.truncateFully(offset, startOffset);
  }

  /**
   * Deletes every local record, and continues after the records in tiered storage. After a crash, the log either has
   * all of `start`, or ends no later than its previous end or at `start.startOffset`. No flush may be running.
   */
  startFromTier(start: TierStart): void {
    this.#trimmer.startFromTier(start);
  }

  /** Counts truncations, so that asynchronous work can detect one. */
  get truncations(): number {
    return this.#parts.offsets.truncations;
  }

  /** Resolves when an append no longer has to fsync the last truncation on the event loop. Never rejects: the log reports a failure itself. */
  afterTruncationSync(): Promise<void> {
    const { barrier, durability } = this.#parts;
    return Promise.race([barrier.lifted, durability.pending]);
  }

  /** Resolves when everything appended until now is durable. Rejects with SluiceError STORAGE_FAILED. */
  flush(): Promise<void> {
    return this.#parts.durability.flushAfterWrites();
  }

  /**
   * Makes everything durable, writes a producer snapshot and closes the files. Rejects with SluiceError STORAGE_FAILED;
   * the files are closed then too, but the next startup must recover the log.
   */
  async close(): Promise<void> {
    const { health, durability } = this.#parts;
    if (health.isClosed) return;
    this.writes.writeNow();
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
