import { assert } from '../../../common/base/assert.ts';
import type { BrokerId, LeaderEpoch, Offset } from '../../../common/base/units.ts';
import { ErrorCode } from '../../../common/protocol/error-codes.ts';
import { type MinIsrSetting, minIsrOf } from '../../config/min-isr.ts';
import { LOST_DIRECTORY } from '../../metadata/image.ts';
import { isPruned, type Log, type WriteListener } from '../../storage/logs.ts';
import { PrunedStart } from '../follower/pruned-start.ts';
import { countedReplicas, type PartitionState } from '../partition-state.ts';
import { type FetchingFollower, type PartitionFetch, UNKNOWN_BYTES } from '../reads/partition-fetch.ts';
import { type CommitWait, CommitWaits } from './commit-waits.ts';
import type { FollowerProgress } from './follower-progress.ts';
import type { LeaderEnvironment, Leadership } from './leadership.ts';

/** The view of a partition that its components use. */
export interface Replica {
  readonly log: Log;
  readonly state: PartitionState;
  readonly leadership: Leadership | undefined;
  readonly reader: { wakeConsumers(bytes: number): void; wakeFollowers(bytes: number): void; noteChange(): void };
}

/**
 * Advances a partition's high watermark and log start offset, and completes the requests that wait for them or for a
 * write.
 */
export class PartitionCommits implements WriteListener {
  readonly #partition: Replica;
  readonly #environment: LeaderEnvironment;
  #dropListeners: Set<() => void> | undefined;
  #writeWaits: CommitWaits | undefined;
  #commitWaits: CommitWaits | undefined;
  /** DeleteRecords requests that wait until all replicas have deleted the records. */
  #deletionWaits: CommitWaits | undefined;
  minInSyncReplicas: MinIsrSetting;
  /** Bytes appended since the high watermark last reached the end of the log. */
  #uncommittedBytes = 0;
  /** The highest high watermark of the current leadership, for assertions. */
  committedTo: Offset = 0;
  /** A follower's high watermark after its pending write; 0 if it has none. */
  #committedWhenWritten: Offset = 0;
  /** The leader's start offset that came with `#committedWhenWritten`. The leader sends it again only if it changes. */
  #startWhenWritten: Offset = 0;
  #prunedStart: PrunedStart | undefined;
  /** The last leader epoch in which this log was known to be a prefix of the leader's. */
  matchedEpoch: LeaderEpoch | undefined = undefined;
  /** Where this process began to append as the leader. Infinity if it has followed another leader since. */
  ledFrom: Offset = Number.POSITIVE_INFINITY;

  constructor(partition: Replica, minInSyncReplicas: MinIsrSetting, environment: LeaderEnvironment) {
    this.#partition = partition;
    this.minInSyncReplicas = minInSyncReplicas;
    this.#environment = environment;
  }

  #log(): Log {
    return this.#partition.log;
  }

  /**
   * The high watermark never decreases. While fewer than min.insync.replicas are in sync, it does not advance past any
   * record of this leader (KIP-966). With flush.messages it also waits for the leader's flush, which runs concurrently
   * with replication.
   */
  advance(): void {
    const leadership = this.#partition.leadership;
    if (leadership === undefined) return;
    const { endOffset, highWatermark } = this.#log();
    const replicated =
      leadership.inSync.committed.length < leadership.effectiveMinIsr(this.minInSyncReplicas)
        ? Math.min(leadership.inheritedEndOffset(this.minInSyncReplicas), endOffset)
        : leadership.committedEndOffset(endOffset);
    const committed = Math.min(replicated, this.#log().committableOffset);
    assert(highWatermark >= this.committedTo, 'the high watermark of a leader never decreases');
    if (committed <= highWatermark) return;
    assert(replicated <= endOffset, 'the high watermark is within the log');
    this.committedTo = committed;
    const { lastStableOffset } = this.#log();
    this.#log().updateHighWatermark(committed);
    if (this.#commitWaits !== undefined) this.#commitWaits.reached(committed, this.#checkMinIsr(leadership));
    // The end of a transaction also makes earlier records readable.
    const endsTransaction = lastStableOffset < highWatermark && this.#log().lastStableOffset > lastStableOffset;
    const bytes = committed === endOffset && !endsTransaction ? this.#uncommittedBytes : UNKNOWN_BYTES;
    if (committed === endOffset) this.#uncommittedBytes = 0;
    this.#partition.reader.wakeConsumers(bytes);
  }

  /** The leader's epoch begins at the end of the log. Followers may have records of a later epoch than any in this log. */
  beginEpoch(leadership: Leadership, options: { readonly isNewLeader: boolean }): void {
    if (this.#log().failure === undefined) this.#log().writes.beginEpoch(leadership.state.leaderEpoch);
    leadership.beginEpoch(this.#log().nextOffset, options);
    if (options.isNewLeader) this.ledFrom = this.#log().nextOffset;
    this.#uncommittedBytes = UNKNOWN_BYTES;
    this.#committedWhenWritten = 0;
  }

  setMinInSyncReplicas(setting: MinIsrSetting): void {
    this.minInSyncReplicas = setting;
    this.advance();
  }

  /** How many replicas must be in sync to commit a record, as far as this broker knows. */
  get effectiveMinIsr(): number {
    const { leadership, state } = this.#partition;
    return (
      leadership?.effectiveMinIsr(this.minInSyncReplicas) ?? minIsrOf(this.minInSyncReplicas, countedReplicas(state))
    );
  }

  onWritten(bytes: number): void {
    if (this.#partition.leadership === undefined) {
      if (this.#committedWhenWritten > 0) this.#takeOffsets(this.#committedWhenWritten, this.#startWhenWritten);
      return;
    }
    this.#uncommittedBytes += bytes;
    this.#writeWaits?.reached(this.#log().endOffset, ErrorCode.NONE);
    this.#partition.reader.wakeFollowers(bytes);
    this.advance();
  }

  onFlushed(): void {
    this.advance();
  }

  /** A leader prunes only what committed records replace. Its high watermark may be stale until it has reached its own epoch. */
  onTrimmed(): void {
    const { leadership, log } = this.#partition;
    if (leadership === undefined || leadership.followers.length === 0) return;
    if (log.highWatermark >= leadership.epochStartOffset) log.markPrunedWith(log.highWatermark);
  }

  onDropped(): void {
    const { endOffset } = this.#log();
    const lost = [this.#writeWaits, this.#commitWaits].flatMap((waits) => waits?.takeAbove(endOffset) ?? []);
    this.#committedWhenWritten = 0;
    const leadership = this.#partition.leadership;
    if (leadership !== undefined) {
      leadership.epochStartOffset = Math.min(leadership.epochStartOffset, endOffset);
      leadership.leaderAckEndOffset = Math.min(leadership.leaderAckEndOffset, endOffset);
    }
    for (const listener of this.#dropListeners ?? []) listener();
    for (const wait of lost) wait.settle(ErrorCode.KAFKA_STORAGE_ERROR);
    this.handOver();
  }

  /** Calls `listener` when appended records are lost because their write has failed, until the returned function is called. */
  onLost(listener: () => void): () => void {
    this.#dropListeners ??= new Set();
    this.#dropListeners.add(listener);
    return () => this.#dropListeners?.delete(listener);
  }

  /**
   * Asks the controller for another leader. That is unnecessary if the log has failed, because the controller then
   * elects one anyway.
   */
  handOver(): void {
    if (this.#log().failure === undefined) this.#partition.leadership?.leaveIsr(this.minInSyncReplicas);
  }

  /** See `Leadership.leaveIfUnreachable`. */
  handOverIfUnreachable(cutOff: ReadonlySet<BrokerId>): readonly BrokerId[] {
    return this.#partition.leadership?.leaveIfUnreachable(cutOff, this.#log()) ?? [];
  }

  /** See `Leadership.unreplicatedRecords`. */
  get unreplicatedRecords(): number {
    return this.#partition.leadership?.unreplicatedRecords(this.#log()) ?? 0;
  }

  /** Whether acks=all writes are rejected until another replica has caught up. */
  get isUnderMinIsr(): boolean {
    return this.#partition.state.inSyncReplicas.length < this.effectiveMinIsr;
  }

  /** The response to a producer with acks=1 for records below `requiredOffset`; undefined until they are written. */
  writeOutcome(requiredOffset: Offset): ErrorCode | undefined {
    if (this.#log().endOffset >= requiredOffset) return ErrorCode.NONE;
    if (this.#log().nextOffset < requiredOffset) return ErrorCode.KAFKA_STORAGE_ERROR;
    return this.#partition.leadership === undefined ? ErrorCode.NOT_LEADER_OR_FOLLOWER : undefined;
  }

  /** Settles `wait` when `writeOutcome`, which must be undefined now, has a result. */
  awaitWrite(wait: CommitWait): void {
    assert(this.writeOutcome(wait.requiredOffset) === undefined, 'a leader waits for records that are not written');
    this.#writeWaits ??= new CommitWaits();
    this.#writeWaits.add(wait);
  }

  /** The response to a producer with acks=all for records below `requiredOffset`; undefined until they are committed. */
  commitOutcome(requiredOffset: Offset): ErrorCode | undefined {
    const leadership = this.#partition.leadership;
    if (this.#log().failure !== undefined) return ErrorCode.KAFKA_STORAGE_ERROR;
    if (leadership === undefined) return ErrorCode.NOT_LEADER_OR_FOLLOWER;
    if (this.#log().highWatermark < requiredOffset) return undefined;
    return this.#checkMinIsr(leadership);
  }

  #checkMinIsr(leadership: Leadership): ErrorCode {
    return leadership.effectiveMinIsr(this.minInSyncReplicas) <= leadership.inSync.maximal.length
      ? ErrorCode.NONE
      : ErrorCode.NOT_ENOUGH_REPLICAS_AFTER_APPEND;
  }

  /** Settles `wait` when `commitOutcome`, which must be undefined now, has a result. */
  awaitCommit(wait: CommitWait): void {
    assert(
      this.#partition.leadership !== undefined && wait.requiredOffset > this.#log().highWatermark,
      'a leader waits for records that are not committed',
    );
    this.#commitWaits ??= new CommitWaits();
    this.#commitWaits.add(wait);
  }

  stopAwaiting(wait: CommitWait): void {
    this.#commitWaits?.remove(wait);
  }

  /** Fails waiting requests, so that producers look for the new leader. */
  failWaits(errorCode: ErrorCode = ErrorCode.NOT_LEADER_OR_FOLLOWER): void {
    this.#writeWaits?.failAll(errorCode);
    this.#commitWaits?.failAll(errorCode);
    this.#deletionWaits?.failAll(errorCode);
    this.#commitWaits = undefined;
    this.#deletionWaits = undefined;
  }

  /** A follower that fetches from an offset has all records below it. */
  recordFetch(fetch: PartitionFetch, { brokerId, brokerEpoch }: FetchingFollower): boolean {
    const leadership = this.#partition.leadership;
    const follower = leadership?.follower(brokerId);
    if (leadership === undefined || follower === undefined) return false;
    const before = follower.endOffset;
    if (!leadership.recordFetch(follower, fetch, brokerEpoch, this.#log(), this.minInSyncReplicas)) return false;
    if (follower.endOffset !== before) {
      this.#partition.reader.noteChange();
      this.advance();
    }
    this.#deletionWaits?.reached(this.lowWatermark, ErrorCode.NONE);
    return true;
  }

  /** A replication stream reports that a follower has all records below `endOffset`. */
  recordAcknowledgement(follower: FollowerProgress, endOffset: Offset, startOffset: Offset, nowMs: number): void {
    const isBusy = follower.recordAcknowledgement(endOffset, startOffset, this.#log().endOffset, nowMs);
    if (isBusy) this.#environment.busyFollowers.record(follower.brokerId, nowMs);
    this.advance();
    this.#deletionWaits?.reached(this.lowWatermark, ErrorCode.NONE);
  }

  /**
   * Removes followers that do not keep up from the in-sync replicas. Replication calls this periodically. `wasStalled` means
   * that this broker itself did not run for a while and could not receive fetches. Returns false if no check is needed
   * until the partition changes or its directory stalls.
   */
  checkFollowers({ wasStalled = false } = {}): boolean {
    const leadership = this.#partition.leadership;
    if (leadership === undefined || leadership.followers.length === 0 || this.#log().failure !== undefined)
      return false;
    if (this.#log().writer?.isStalled) this.handOver();
    if (this.#deletionWaits?.isEmpty !== false && leadership.isIdle(this.#log())) return false;
    leadership.maybeShrinkIsr(this.#log(), { wasStalled, minInSyncReplicas: this.minInSyncReplicas });
    this.advance();
    this.#deletionWaits?.reached(this.lowWatermark, ErrorCode.NONE);
    return true;
  }

  /**
   * Applies the high watermark and log start offset from a response of the leader, whose log must match this one. Returns a promise
   * if the start offset advances later.
   */
  followLeaderOffsets(leaderHighWatermark: Offset, leaderStartOffset: Offset): Promise<void> | undefined {
    assert(this.#partition.leadership === undefined, 'only a follower takes offsets from another broker');
    this.matchedEpoch = this.#partition.state.leaderEpoch;
    this.ledFrom = Number.POSITIVE_INFINITY;
    const log = this.#log();
    // A full disk may accept neither the replacing records nor their flush until it has deleted the old ones.
    const awaitsFlush = leaderStartOffset > log.startOffset && isPruned(log.config) && !log.space.isFull;
    this.#takeOffsets(leaderHighWatermark, awaitsFlush ? log.startOffset : leaderStartOffset);
    if (!awaitsFlush) return undefined;
    this.#prunedStart ??= new PrunedStart(this.#partition);
    return this.#prunedStart.follow(leaderStartOffset, leaderHighWatermark);
  }

  #takeOffsets(leaderHighWatermark: Offset, leaderStartOffset: Offset): void {
    const log = this.#log();
    const before = log.highWatermark;
    const { startOffset, endOffset } = log;
    const highWatermark = Math.max(before, Math.min(leaderHighWatermark, endOffset), startOffset);
    this.#committedWhenWritten = log.nextOffset > endOffset ? Math.min(leaderHighWatermark, log.nextOffset) : 0;
    this.#startWhenWritten = leaderStartOffset;
    if (highWatermark > before) log.updateHighWatermark(highWatermark);
    if (leaderStartOffset > startOffset) log.maintenance.advanceStartOffset(Math.min(leaderStartOffset, highWatermark));
    // Kafka waits for the next checkpoint, so deleted records can return if all replicas crash.
    if (log.startOffset > startOffset) void log.maintenance.persistStartOffset();
    if (highWatermark > before) this.#partition.reader.wakeConsumers(UNKNOWN_BYTES);
  }

  /**
   * Advances the log start offset to `offset`, or to the high watermark if it is -1. Resolves when the new start offset
   * is on disk and the followers have deleted the records too.
   */
  async deleteRecords(offset: Offset, timeoutMs: number): Promise<{ errorCode: ErrorCode; lowWatermark: Offset }> {
    const rejection = this.#advanceStartOffset(offset === -1 ? this.#log().highWatermark : offset);
    if (rejection !== ErrorCode.NONE) return { errorCode: rejection, lowWatermark: -1 };
    const { startOffset } = this.#log();
    if (!(await this.#log().maintenance.persistStartOffset()))
      return { errorCode: ErrorCode.KAFKA_STORAGE_ERROR, lowWatermark: -1 };
    return { errorCode: await this.#untilDeleted(startOffset, timeoutMs), lowWatermark: this.lowWatermark };
  }

  #advanceStartOffset(offset: Offset): ErrorCode {
    const { compactPolicy, deletePolicy, policy } = this.#log().config;
    if (this.#partition.leadership === undefined) return ErrorCode.NOT_LEADER_OR_FOLLOWER;
    if (compactPolicy && !deletePolicy && policy.restoreId === undefined) return ErrorCode.POLICY_VIOLATION;
    return offset < 0 ? ErrorCode.OFFSET_OUT_OF_RANGE : this.#log().maintenance.advanceStartOffset(offset);
  }

  /** Waits until the low watermark has reached `requiredOffset`. */
  #untilDeleted(requiredOffset: Offset, timeoutMs: number): ErrorCode | Promise<ErrorCode> {
    if (this.#partition.leadership === undefined) return ErrorCode.NOT_LEADER_OR_FOLLOWER;
    if (this.lowWatermark >= requiredOffset) return ErrorCode.NONE;
    return new Promise((resolve) => {
      const settle = (errorCode: ErrorCode): void => {
        timer.cancel();
        this.#deletionWaits?.remove(wait);
        resolve(errorCode);
      };
      const wait = { requiredOffset, settle };
      const timer = this.#environment.clock.after(timeoutMs, () => settle(ErrorCode.REQUEST_TIMED_OUT));
      this.#deletionWaits ??= new CommitWaits();
      this.#deletionWaits.add(wait);
      this.#partition.reader.noteChange();
    });
  }

  /** The lowest log start offset of the replicas that a deletion waits for, as far as the leader knows. */
  get lowWatermark(): Offset {
    let lowest = this.#log().startOffset;
    for (const { brokerId, startOffset } of this.#partition.leadership?.followers ?? []) {
      if (startOffset < lowest && this.#deletesPromptly(brokerId)) lowest = startOffset;
    }
    return lowest;
  }

  /**
   * Outside the ISR, the follower of a pruned log deletes nothing until it has copied the replacing records, and one that is being
   * rebuilt may be waiting for disk space. Like a broker that is down, both adopt the start offset when they have caught up.
   */
  #deletesPromptly(brokerId: BrokerId): boolean {
    const { leadership, state, log } = this.#partition;
    if (!this.#environment.brokers.isActive(brokerId)) return false;
    if (leadership?.inSync.maximal.includes(brokerId)) return true;
    return !isPruned(log.config) && state.directories?.[state.replicas.indexOf(brokerId)] !== LOST_DIRECTORY;
  }
}
