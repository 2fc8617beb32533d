/** Copies the batches of one partition into files, after those that earlier backups have. */
import { SluiceError } from '../base/errors.ts';
import { sleep } from '../base/scheduling/waiting.ts';
import { type LeaderEpoch, type Offset, partitionName, type Timestamp, type TopicPartition } from '../base/units.ts';
import { type Uuid, ZERO_UUID } from '../base/uuid.ts';
import type { PartitionResponse } from '../client/consumer/fetch-request.ts';
import { brokerError, permanentBrokerError } from '../client/errors.ts';
import { listOffsets } from '../client/list-offsets.ts';
import { fetch } from '../protocol/apis/fetch.ts';
import { ErrorCode } from '../protocol/error-codes.ts';
import * as batch from '../records/batch.ts';
import { BROKEN, matchesChecksum, PARTIAL, wholeBatchBytes } from '../records/bounds.ts';
import { headerTimestamp } from '../records/max-timestamp.ts';
import type { Job } from './job.ts';
import { type RecordFile, recordFileName, type SavedPartition, sha256Of } from './manifest.ts';
import { readRecordFile } from './verify.ts';

const FILE_BYTES = 16 * 2 ** 20;
const FETCH_BYTES = 4 * 2 ** 20;
const FETCH_WAIT_MS = 500;
/** From this version on, the leader compares the epoch of the last fetched batch with its log (KIP-595). */
const DIVERGENCE_VERSION = 12;
/** How often a partition may lose records while it is copied. */
const MAX_RESTARTS = 20;
/** How often the producers of a compacted partition may get further ahead of the copy. */
const MAX_SETBACKS = 5;

export interface CopyPlan extends TopicPartition {
  readonly topicId: Uuid;
  readonly startOffset: Offset;
  readonly endOffset: Offset;
  /** The present one. */
  readonly leaderEpoch: LeaderEpoch;
  readonly plannedAt: Timestamp;
  readonly isCompacted: boolean;
  /** The usable part of an earlier backup. */
  readonly earlier?: SavedPartition;
  /** From then on, compaction may have removed the tombstones and markers that follow `earlier`. */
  readonly earlierUsableUntil?: Timestamp;
}

type FetchListener = (offsets: number, bytes: number) => void;

export class PartitionCopy {
  copiedBytes = 0;
  readonly #job: Job;
  readonly #plan: CopyPlan;
  readonly #name: string;
  #startOffset: Offset;
  #endOffset: Offset;
  #files: RecordFile[];
  /** Whole batches that are in no file yet. */
  #pending: Buffer[] = [];
  #pendingFile: Omit<RecordFile, 'sha256'> | undefined;
  #isComplete = false;
  /** Offsets without records were fetched, whatever the topic's policy is now. */
  #hasSeenCompaction = false;
  /** Of the latest fetch. */
  #highWatermark: Offset = 0;

  constructor(job: Job, plan: CopyPlan) {
    this.#job = job;
    this.#plan = plan;
    this.#name = partitionName(plan.topic, plan.partition);
    this.#startOffset = plan.startOffset;
    this.#endOffset = plan.endOffset;
    this.#files = [...(plan.earlier?.files ?? [])];
    this.#dropDeleted(plan.earlier?.endOffset);
  }

  /** What is in files so far. */
  get saved(): SavedPartition {
    const { earlier, plannedAt } = this.#plan;
    return {
      startOffset: this.#startOffset,
      endOffset: this.#files.at(-1)?.endOffset ?? this.#startOffset,
      completeAt: this.#isComplete ? plannedAt : (earlier?.completeAt ?? plannedAt),
      files: [...this.#files],
    };
  }

  get remainingOffsets(): number {
    return Math.max(0, this.#endOffset - this.#position);
  }

  get #last(): Omit<RecordFile, 'sha256'> | undefined {
    return this.#pendingFile ?? this.#files.at(-1);
  }

  get #position(): Offset {
    return this.#last?.endOffset ?? this.#startOffset;
  }

  /** Rejects with UNKNOWN_TOPIC_OR_PARTITION if the topic is deleted meanwhile. */
  async run(signal: AbortSignal, onFetched: FetchListener): Promise<void> {
    await this.#copy(signal, onFetched);
    if (this.#mayLackTombstones()) {
      this.#dropPending();
      this.#files = [];
      await this.#copy(signal, onFetched);
    }
    if (this.#plan.isCompacted || this.#hasSeenCompaction) await this.#catchUp(signal, onFetched);
    await this.#writeFile();
    this.#isComplete = true;
  }

  /** Whether compaction may have removed tombstones or markers for the records of the earlier backup. */
  #mayLackTombstones(): boolean {
    const { earlier, earlierUsableUntil = Infinity } = this.#plan;
    if (earlierUsableUntil < Infinity) return this.#job.cluster.dependencies.clock.wallMs() >= earlierUsableUntil;
    // The topic was compacted only between the two backups, with an unknown delete.retention.ms.
    return this.#hasSeenCompaction && earlier !== undefined && earlier.files.length > 0;
  }

  /**
   * Compaction may have removed a record before it was copied, because its key has a newer one after the planned end. Only a
   * copy that reaches the high watermark of its last fetch has all keys.
   */
  async #catchUp(signal: AbortSignal, onFetched: FetchListener): Promise<void> {
    for (let setbacks = 0, earlierLag = Infinity; this.#position < this.#highWatermark; ) {
      const lag = this.#highWatermark - this.#position;
      if (lag >= earlierLag && ++setbacks > MAX_SETBACKS) {
        this.#job.note(`${this.#name} grows faster than it can be copied. Keys that changed meanwhile may be missing.`);
        return;
      }
      earlierLag = lag;
      this.#endOffset = this.#highWatermark;
      await this.#copy(signal, onFetched);
    }
  }

  async #copy(signal: AbortSignal, onFetched: FetchListener): Promise<void> {
    const last = this.#last;
    // After an election, the log may have other records at the saved offsets, although it has not grown.
    let isChecked =
      last === undefined || (last.leaderEpoch === this.#plan.leaderEpoch && last.endOffset <= this.#endOffset);
    for (let restarts = 0; !isChecked || this.#position < this.#endOffset; ) {
      const { remainingOffsets, copiedBytes } = this;
      const response = await this.#fetch(signal);
      this.#highWatermark = response.highWatermark;
      isChecked =
        response.errorCode === ErrorCode.NONE && response.divergingEpoch.endOffset < 0 && this.#add(response.records);
      if (!isChecked) {
        if (++restarts > MAX_RESTARTS) throw this.#failure('it loses records faster than they can be copied');
        await this.#restart(response.divergingEpoch.endOffset, signal);
        isChecked = this.#last === undefined;
      }
      if ((this.#pendingFile?.bytes ?? 0) >= FILE_BYTES) await this.#writeFile();
      onFetched(remainingOffsets - this.remainingOffsets, this.copiedBytes - copiedBytes);
    }
  }

  /** Reads like a `read_uncommitted` consumer, which gets the markers too. */
  #fetch(signal: AbortSignal): Promise<PartitionResponse> {
    const { cluster } = this.#job;
    const { topic, topicId, partition } = this.#plan;
    const fetchOffset = this.#position;
    const expectsRecords = fetchOffset < this.#endOffset;
    const lastEpoch = this.#last?.leaderEpoch ?? -1;
    const attempt = async (): Promise<PartitionResponse> => {
      if ((await cluster.topic(topic, { signal })).id !== topicId) {
        throw permanentBrokerError(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, `topic ${topic}`);
      }
      const { leader, leaderEpoch: currentLeaderEpoch } = await cluster.leader(topic, partition, signal);
      const connection = await cluster.connection(leader);
      const atMostVersion = topicId === ZERO_UUID ? fetch.before.topicIds : Infinity;
      const lastFetchedEpoch = connection.versions.choose(fetch, atMostVersion) >= DIVERGENCE_VERSION ? lastEpoch : -1;
      const partitions = [
        { partition, currentLeaderEpoch, fetchOffset, lastFetchedEpoch, partitionMaxBytes: FETCH_BYTES },
      ];
      const limits = { maxWaitMs: expectsRecords ? FETCH_WAIT_MS : 0, minBytes: 1, maxBytes: FETCH_BYTES };
      const body = { ...limits, topics: [{ topic, topicId, partitions }], forgottenTopicsData: [] };
      const { errorCode, responses, throttleTimeMs } = await connection.request(fetch, body, { atMostVersion });
      if (errorCode !== ErrorCode.NONE) throw brokerError(errorCode, this.#name);
      if (throttleTimeMs > 0) await sleep(cluster.dependencies.clock, throttleTimeMs, { signals: [signal] });
      const found = responses[0]?.partitions[0];
      if (found !== undefined) {
        if (found.errorCode === ErrorCode.OFFSET_OUT_OF_RANGE) return found;
        if (found.errorCode !== ErrorCode.NONE) throw brokerError(found.errorCode, this.#name);
        const hasBatch = found.records !== null && wholeBatchBytes(found.records, 0) !== PARTIAL;
        if (hasBatch || !expectsRecords || found.divergingEpoch.endOffset >= 0) return found;
      }
      throw brokerError(
        ErrorCode.OFFSET_NOT_AVAILABLE,
        this.#name,
        `the leader returns no records at offset ${fetchOffset}`,
      );
    };
    return cluster.retrying({ signal, onFailure: () => cluster.forgetTopic(topic) }, attempt);
  }

  /** Returns false if the batches overlap the saved ones, which shows that the log has changed. */
  #add(records: Buffer | null): boolean {
    if (records === null) return true;
    let at = 0;
    while (this.#position < this.#endOffset || this.#plan.isCompacted) {
      const size = wholeBatchBytes(records, at);
      if (size === PARTIAL) break;
      if (size !== BROKEN && batch.magic(records, at) !== batch.MAGIC_V2) {
        throw this.#failure(`offset ${this.#position} has the record format of Kafka before 0.11`);
      }
      if (size === BROKEN || !matchesChecksum(records, at))
        throw this.#failure(`the batch at offset ${this.#position} is damaged`);
      const baseOffset = batch.baseOffset(records, at);
      if (baseOffset < (this.#last?.endOffset ?? 0)) return false;
      this.#hasSeenCompaction ||= batch.showsCompaction(records, at, this.#position);
      const before = this.#pendingFile;
      this.#pendingFile = {
        baseOffset: before?.baseOffset ?? baseOffset,
        endOffset: batch.lastOffset(records, at) + 1,
        leaderEpoch: batch.leaderEpoch(records, at),
        maxTimestamp: Math.max(before?.maxTimestamp ?? batch.NO_TIMESTAMP, headerTimestamp(records, at)),
        bytes: (before?.bytes ?? 0) + size,
      };
      at += size;
    }
    this.#pending.push(records.subarray(0, at));
    this.copiedBytes += at;
    return true;
  }

  /** The log has lost records: at its start by retention, or at its end by an unclean election. */
  async #restart(divergingOffset: Offset, signal: AbortSignal): Promise<void> {
    const { topic, partition } = this.#plan;
    const position = this.#position;
    const requests = (['earliest', 'latest'] as const).map((at) => ({ topic, partition, at }));
    const [start, end] = await listOffsets(this.#job.cluster, requests, { signal });
    this.#dropPending();
    this.#startOffset = start!.offset;
    if (start!.offset > position) {
      this.#dropDeleted(position);
      return;
    }
    this.#job.note(`${this.#name} has lost records that were saved before. This backup has the log as it is now.`);
    this.#files = this.#files.filter(({ endOffset }) => endOffset <= divergingOffset && endOffset > start!.offset);
    this.#endOffset = end!.offset;
  }

  #dropPending(): void {
    this.#pending = [];
    this.#pendingFile = undefined;
  }

  #dropDeleted(savedTo: Offset | undefined): void {
    const start = this.#startOffset;
    if (savedTo !== undefined && savedTo < start) {
      this.#job.note(
        `The offsets ${savedTo} to ${start - 1} of ${this.#name} were deleted before they could be saved.`,
      );
    }
    this.#files = this.#files.filter(({ endOffset }) => endOffset > start);
  }

  async #writeFile(): Promise<void> {
    if (this.#pendingFile === undefined) return;
    const content = Buffer.concat(this.#pending.splice(0));
    const file = { ...this.#pendingFile, sha256: sha256Of(content) };
    const name = recordFileName(this.#plan, file);
    await this.#job.store.put(name, content);
    const stored = await readRecordFile(this.#job.store, name, file);
    if (typeof stored === 'string') throw this.#failure(`${name} was written, but ${stored}`);
    this.#files.push(file);
    this.#pendingFile = undefined;
  }

  #failure(reason: string): SluiceError {
    return new SluiceError('BACKUP_FAILED', `cannot save ${this.#name}: ${reason}`);
  }
}
