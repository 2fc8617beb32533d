/** Copies one partition's batches into files, continuing from where earlier backups ended. */

import type { FoundOffset } from '../../client/cluster/offset-request.ts';
import type { PartitionResponse } from '../../client/consumer/fetching/fetch-request.ts';
import { SluiceError } from '../../common/base/errors.ts';
import type { LeaderEpoch, Offset, Timestamp, TopicPartition } from '../../common/base/units.ts';
import type { Uuid } from '../../common/base/uuid.ts';
import { ErrorCode } from '../../common/protocol/error-codes.ts';
import * as batch from '../../common/records/batch.ts';
import { BROKEN, matchesChecksum, PARTIAL, wholeBatchBytes } from '../../common/records/bounds.ts';
import { crc32c } from '../../common/records/crc32c.ts';
import { headerTimestamp } from '../../common/records/max-timestamp.ts';
import { memoryLimits } from '../system/process/memory-limits.ts';
import { type Commit, CommitFinder } from './consistency/commits.ts';
import { type Job, nameOf } from './job.ts';
import { FETCH_BYTES, type FetchPosition, fetchBatches, viewsOf } from './leader-log.ts';
import { type RecordFile, recordFileName, type SavedPartition, sha256Of } from './manifest.ts';
import { withSegments } from './tier-references.ts';
import { readRecordFile } from './verify.ts';

/** How many times a partition may lose records during the copy before the backup fails. */
const MAX_RESTARTS = 20;
/**
 * A compacted partition's files also hold superseded records, so it is copied in full again once they have grown by
 * this factor.
 */
const MAX_GROWTH = 2;

export interface PartitionBackupPlan extends TopicPartition {
  readonly topicId: Uuid;
  readonly startOffset: Offset;
  readonly plannedAt: Timestamp;
  readonly isCompacted: boolean;
  readonly isTiered: boolean;
  /** False if `earlier` comes only from an interrupted backup. */
  readonly isInLastBackup: boolean;
  /** The usable part of an earlier backup. */
  readonly earlier?: SavedPartition;
  /** After this time, compaction may have removed the tombstones and markers that follow `earlier`, or a full copy is due. */
  readonly earlierUsableUntil?: Timestamp;
}

interface PartitionBackupRun {
  readonly signal: AbortSignal;
  onFetched(offsets: number, bytes: number): void;
  onCommit(commit: Commit): void;
}

export class PartitionBackup {
  copiedBytes = 0;
  /** See `SavedPartition`. */
  factsEndOffset: Offset | undefined;
  readonly #job: Job;
  readonly #fileBytes = memoryLimits().backupFileBytes;
  readonly #plan: PartitionBackupPlan;
  readonly #name: string;
  #startOffset: Offset;
  #endOffset: Offset;
  #files: RecordFile[];
  /** Whole batches that have not been written to a file yet. */
  #pending: Buffer[] = [];
  #pendingFile: Omit<RecordFile, 'sha256'> | undefined;
  #leaderEpoch: LeaderEpoch = -1;
  #endReadAt: Timestamp = 0;
  /** Undefined until the first run has finished. */
  #completeAt: Timestamp | undefined;
  #usesEarlier = true;
  #isExact = true;
  /** True if a fetch returned offsets without records, regardless of the topic's current cleanup policy. */
  #hasSeenCompaction = false;
  readonly #commits = new CommitFinder();

  constructor(job: Job, plan: PartitionBackupPlan) {
    this.#job = job;
    this.#plan = plan;
    this.#name = nameOf(plan);
    this.#startOffset = plan.startOffset;
    this.#endOffset = plan.startOffset;
    this.#files = (plan.earlier?.files ?? []).map(({ undoneCommits: _, ...file }) => file);
    this.#dropDeleted(plan.earlier?.endOffset);
  }

  /** The data written to files so far. */
  get saved(): SavedPartition {
    const { earlier, plannedAt } = this.#plan;
    const endOffset = this.#files.at(-1)?.endOffset ?? this.#startOffset;
    const { factsEndOffset = endOffset } = this;
    return {
      startOffset: this.#startOffset,
      endOffset,
      ...(factsEndOffset < endOffset && { factsEndOffset }),
      completeAt: this.#completeAt ?? (this.#usesEarlier ? earlier?.completeAt : undefined) ?? plannedAt,
      ...(this.#plan.isCompacted && {
        wholeBytes: (this.#usesEarlier ? earlier?.wholeBytes : undefined) ?? bytesOf(this.#files),
      }),
      files: [...this.#files],
    };
  }

  get remainingOffsets(): number {
    return Math.max(0, this.#endOffset - this.#position);
  }

  /** Whether an earlier backup copied this log to its end. */
  get #isContinued(): boolean {
    return this.#plan.earlier !== undefined && this.#plan.isInLastBackup;
  }

  get #last(): Omit<RecordFile, 'sha256'> | undefined {
    return this.#pendingFile ?? this.#files.at(-1);
  }

  get #position(): Offset {
    return this.#last?.endOffset ?? this.#startOffset;
  }

  /**
   * Sets the target end offset. `end` carries the current leader epoch, and is undefined if a broker with stale
   * metadata omitted the partition.
   */
  aimAt(end: FoundOffset | undefined, readAt: Timestamp): void {
    this.#isExact = end !== undefined;
    if (end === undefined) return;
    this.#endOffset = end.offset;
    this.#leaderEpoch = end.leaderEpoch;
    this.#endReadAt = readAt;
  }

  /**
   * Resolves to false if the log may have changed since its end offset was read: compaction removes a record that has a
   * newer one with the same key, even beyond that offset. Rejects with UNKNOWN_TOPIC_OR_PARTITION if the topic is
   * deleted during the copy.
   */
  async run(run: PartitionBackupRun): Promise<boolean> {
    if (this.#completeAt === undefined) await this.#begin(run.signal);
    await this.#copy(run);
    if (this.#usesEarlier && this.#mayLackTombstones()) {
      this.#dropPending();
      this.#files = [];
      this.#usesEarlier = false;
      await this.#copy(run);
    }
    await this.#writeFile();
    this.#completeAt = this.#endReadAt;
    return this.#isExact;
  }

  /** Whether compaction may have removed tombstones or markers for the records of the earlier backup. */
  #mayLackTombstones(): boolean {
    const { earlierUsableUntil = Infinity } = this.#plan;
    if (earlierUsableUntil < Infinity) return this.#job.cluster.dependencies.clock.wallMs() >= earlierUsableUntil;
    // The topic was compacted only for a while between the two backups, so its delete.retention.ms is unknown.
    return this.#hasSeenCompaction && !this.#files[0]?.segment;
  }

  /**
   * Keeps the earlier files that still match the log, and replaces files with references to remote segments where
   * possible.
   */
  async #begin(signal: AbortSignal): Promise<void> {
    const { isCompacted, isTiered, earlier } = this.#plan;
    const { tier } = this.#job.store;
    const hasOutgrown =
      isCompacted && bytesOf(this.#files) > MAX_GROWTH * (earlier?.wholeBytes ?? Infinity) + this.#fileBytes;
    if (hasOutgrown || (!isTiered && this.#files[0]?.segment)) this.#files = [];
    await this.#dropUndone(signal);
    this.#usesEarlier = this.#files.length > 0;
    if (tier === undefined || !isTiered) return;
    const log = {
      ...this.#plan,
      endOffset: this.#endOffset,
      batchAt: (offset: Offset) => this.#batchAt(offset, signal),
    };
    this.#files = await withSegments(tier, log, this.#files, signal);
  }

  /**
   * Drops files that no longer match the log. After a disk rollback, different records can have the same offsets and
   * even the same leader epochs.
   */
  async #dropUndone(signal: AbortSignal): Promise<void> {
    const files = this.#files;
    if (files.length === 0 || (await this.#isInLog(files.at(-1)!, signal))) return;
    // A compacted log is copied again in full, because compaction can change any batch, not just the last ones.
    let [kept, firstUndone] = [0, this.#plan.isCompacted ? 0 : files.length - 1];
    while (kept < firstUndone) {
      const middle = (kept + firstUndone) >> 1;
      if (await this.#isInLog(files[middle]!, signal)) kept = middle + 1;
      else firstUndone = middle;
    }
    if (!this.#plan.isCompacted) this.#noteLoss();
    this.#files = files.slice(0, kept);
  }

  async #isInLog(file: RecordFile, signal: AbortSignal): Promise<boolean> {
    const found = file.endOffset > this.#endOffset ? undefined : await this.#batchAt(file.endOffset - 1, signal);
    if (found === undefined || batch.lastOffset(found, 0) !== file.endOffset - 1) return false;
    if (file.lastChecksum !== undefined) return batch.storedCrc(found, 0) === file.lastChecksum;
    const content = await readRecordFile(this.#job.store, recordFileName(this.#plan, file), file);
    return typeof content !== 'string' && content.subarray(-found.length).equals(found);
  }

  async #batchAt(fetchOffset: Offset, signal: AbortSignal): Promise<Buffer | undefined> {
    const { records } = await this.#fetch({ fetchOffset, maxBytes: 1 }, signal);
    const size = records === null ? 0 : wholeBatchBytes(records, 0);
    return size > 0 ? records!.subarray(0, size) : undefined;
  }

  async #copy({ signal, onFetched, onCommit }: PartitionBackupRun): Promise<void> {
    const last = this.#last;
    // After an election, the log may hold different records at the backed-up offsets, even if it has not grown.
    let isChecked = last === undefined || (last.leaderEpoch === this.#leaderEpoch && last.endOffset <= this.#endOffset);
    const maxBytes = Math.min(FETCH_BYTES, this.#fileBytes);
    for (let restarts = 0; !isChecked || this.#position < this.#endOffset;) {
      const { remainingOffsets, copiedBytes } = this;
      const response = await this.#fetch(
        { fetchOffset: this.#position, lastEpoch: this.#last?.leaderEpoch, maxBytes },
        signal,
      );
      isChecked =
        response.errorCode === ErrorCode.NONE &&
        response.divergingEpoch.endOffset < 0 &&
        this.#add(response.records, onCommit);
      if (!isChecked) {
        if (++restarts > MAX_RESTARTS) throw this.#failure('records are being deleted faster than they can be copied');
        await this.#restart(response.divergingEpoch.endOffset, signal);
        isChecked = this.#last === undefined;
      }
      if ((this.#pendingFile?.bytes ?? 0) >= this.#fileBytes) await this.#writeFile();
      onFetched(remainingOffsets - this.remainingOffsets, this.copiedBytes - copiedBytes);
      // Incremental records are not throttled, or the backups of a busy cluster would never catch up.
      if (this.#completeAt === undefined && !this.#isContinued)
        await this.#job.throttle?.(this.copiedBytes - copiedBytes, signal);
    }
  }

  #fetch(position: FetchPosition, signal: AbortSignal): Promise<PartitionResponse> {
    return fetchBatches({ ...this.#job, signal }, { ...this.#plan, endOffset: this.#endOffset }, position);
  }

  /** Returns false if the batches overlap those already copied, which means that the log has changed. */
  #add(records: Buffer | null, onCommit: PartitionBackupRun['onCommit']): boolean {
    if (records === null) return true;
    let at = 0;
    while (this.#position < this.#endOffset) {
      const size = wholeBatchBytes(records, at);
      if (size === PARTIAL) break;
      if (size !== BROKEN && batch.magic(records, at) !== batch.MAGIC_V2) {
        throw this.#failure(`offset ${this.#position} uses a message format older than Kafka 0.11`);
      }
      if (size === BROKEN || !matchesChecksum(records, at))
        throw this.#failure(`the batch at offset ${this.#position} is corrupt`);
      const baseOffset = batch.baseOffset(records, at);
      if (baseOffset < (this.#last?.endOffset ?? 0)) return false;
      if (batch.showsCompaction(records, at, this.#position)) {
        this.#hasSeenCompaction = true;
        this.#isExact = false;
      }
      const commit = this.#commits.next(records, at);
      if (commit !== undefined) onCommit(commit);
      const before = this.#pendingFile;
      this.#pendingFile = {
        baseOffset: before?.baseOffset ?? baseOffset,
        endOffset: batch.lastOffset(records, at) + 1,
        leaderEpoch: batch.leaderEpoch(records, at),
        maxTimestamp: Math.max(before?.maxTimestamp ?? batch.NO_TIMESTAMP, headerTimestamp(records, at)),
        bytes: (before?.bytes ?? 0) + size,
        lastChecksum: batch.storedCrc(records, at),
      };
      at += size;
    }
    this.#pending.push(records.subarray(0, at));
    this.copiedBytes += at;
    return true;
  }

  /**
   * Recovers after the log has lost records, either at its start through retention or at its end through an unclean
   * election.
   */
  async #restart(divergingOffset: Offset, signal: AbortSignal): Promise<void> {
    const position = this.#position;
    const { start, end } = (await viewsOf({ ...this.#job, signal }, [this.#plan]))[0]!;
    this.#dropPending();
    this.#startOffset = start;
    // The earlier job state records may depend on a snapshot that has now been deleted.
    this.factsEndOffset = undefined;
    if (start > position) {
      this.#dropDeleted(position);
      return;
    }
    this.#noteLoss();
    this.#isExact = false;
    this.#files = this.#files.filter(({ endOffset }) => endOffset <= divergingOffset && endOffset > start);
    this.#endOffset = end;
  }

  #noteLoss(): void {
    this.#job.note(
      `${this.#name} has lost records that an earlier backup contains. This backup contains the log in its current state.`,
    );
  }

  #dropPending(): void {
    this.#pending = [];
    this.#pendingFile = undefined;
  }

  #dropDeleted(savedTo: Offset | undefined): void {
    const start = this.#startOffset;
    if (savedTo !== undefined && savedTo < start) {
      this.#job.note(
        `Records at offsets ${savedTo} to ${start - 1} of ${this.#name} were deleted before they could be backed up.`,
      );
    }
    this.#files = this.#files.filter(({ endOffset }) => endOffset > start);
  }

  async #writeFile(): Promise<void> {
    if (this.#pendingFile === undefined) return;
    const joined = await this.#readSmallFiles(this.#pendingFile.bytes);
    const content = Buffer.concat([...joined.map((each) => each.content), ...this.#pending.splice(0)]);
    const file = {
      ...this.#pendingFile,
      baseOffset: batch.baseOffset(content, 0),
      maxTimestamp: Math.max(this.#pendingFile.maxTimestamp, ...joined.map((each) => each.maxTimestamp)),
      bytes: content.length,
      sha256: sha256Of(content),
      crc32c: crc32c(content, 0, content.length),
    };
    const name = recordFileName(this.#plan, file);
    await this.#job.store.put(name, content);
    const stored = await readRecordFile(this.#job.store, name, file);
    if (typeof stored === 'string') throw this.#failure(`${name} failed verification after it was written: ${stored}`);
    this.#files.splice(this.#files.length - joined.length, joined.length, file);
    this.#pendingFile = undefined;
  }

  /**
   * Reads the trailing files that an automatic backup merges with its new batches. Each remaining small file is more
   * than twice the size of the next, so a partition has only a few of them, no matter how many backups are taken.
   */
  async #readSmallFiles(newBytes: number): Promise<{ content: Buffer; maxTimestamp: Timestamp }[]> {
    const { store } = this.#job;
    const joined = [];
    let bytes = newBytes;
    for (const file of store.tier === undefined ? [] : this.#files.toReversed()) {
      // A file that contains deleted records should age out, so do not merge it.
      const isWhole = file.segment === undefined && file.skipTo === undefined && file.baseOffset >= this.#startOffset;
      if (!isWhole || file.bytes > 2 * bytes || file.bytes + bytes > this.#fileBytes) break;
      const name = recordFileName(this.#plan, file);
      const content = await readRecordFile(store, name, file);
      if (typeof content === 'string')
        throw this.#failure(`${name}: ${content}. If that file is removed, the next backup copies its records again`);
      joined.unshift({ content, maxTimestamp: file.maxTimestamp });
      bytes += file.bytes;
    }
    return joined;
  }

  #failure(reason: string): SluiceError {
    return new SluiceError('BACKUP_FAILED', `cannot back up ${this.#name}: ${reason}`);
  }
}

function bytesOf(files: readonly RecordFile[]): number {
  return files.reduce((sum, { bytes }) => sum + bytes, 0);
}
