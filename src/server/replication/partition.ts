/**
 * One partition that this broker hosts: its log, its leader and its high watermark. The controller decides who leads, and
 * `update` applies its decisions. While this broker leads the partition, `Leadership` tracks the followers. While it follows,
 * a fetcher appends to the log.
 *
 * All methods except `lookUpOffset` and `deleteRecords` are synchronous. Therefore nothing can change between the check of a leader epoch and
 * the append or read that depends on it.
 */
import { assert } from '../../common/base/assert.ts';
import type { Int64 } from '../../common/base/bytes/int64.ts';
import { type BrokerId, type LeaderEpoch, type Offset, partitionName } from '../../common/base/units.ts';
import type { Uuid } from '../../common/base/uuid.ts';
import { ErrorCode } from '../../common/protocol/error-codes.ts';
import type { TopicPolicy } from '../state/config-policies.ts';
import type { EpochEnd } from '../storage/log/leader-epochs.ts';
import type { Log } from '../storage/log/log.ts';
import type { ReadOptions, ReadOutcome } from '../storage/log/log-reader.ts';
import type { WriteListener, WritePressure } from '../storage/log/log-writes.ts';
import { type AppendOutcome, type AppendRefused, refuseAppend } from '../storage/log/prepare-append.ts';
import type { ActiveProducer } from '../storage/producers/producer-state.ts';
import type { VerificationRequest } from '../storage/producers/transaction-verification.ts';
import type { CostlyBatch } from '../storage/record-work/record-cost.ts';
import type { RemoteLog } from '../storage/remote/remote-log.ts';
import { type CommitWait, CommitWaits } from './commit-waits.ts';
import type { FollowerProgress } from './follower-progress.ts';
import { type LeaderEnvironment, Leadership } from './leadership.ts';
import { mayHaveCutRecords, missedCut } from './missed-cut.ts';
import { ListOffsetsTimestamp, NO_OFFSET, type OffsetLookup } from './offset-lookup.ts';
import {
  type FetchingFollower,
  type FetchParams,
  failedRead,
  type Isolation,
  type PartitionFetch,
  type ReadLimits,
  type ReadResult,
} from './partition-fetch.ts';
import type { PartitionState } from './partition-state.ts';
import { flushRestored, prepareRestored } from './restored-batches.ts';
import type {
  AppendOptions,
  Deletion,
  LeadershipListener,
  ReadableListener,
  RestoreOptions,
  ServedPartition,
  Verified,
} from './served-partition.ts';
import { ClientTraffic, TopicStatistics } from './statistics.ts';
import { NO_THROTTLE, type PartitionThrottle } from './throttle.ts';
import type { FindTierCut, FindTierStart } from './tier-start.ts';
import { readBelowLocalLog, searchWholeLog, tieredOffset } from './tiered-reads.ts';

export interface PartitionOptions {
  readonly topicId: Uuid;
  readonly log: Log;
  readonly brokerId: BrokerId;
  readonly state: PartitionState;
  readonly minInSyncReplicas: number;
  /** From the checkpoint of the previous run. Default: the start of the log. */
  readonly highWatermark?: Offset;
  readonly throttle?: PartitionThrottle;
  /** Shared by all partitions of the topic. */
  readonly statistics?: TopicStatistics;
  /** Set unless the replica is new. Its log may have lost its end while the broker was down. */
  readonly endChecks?: EndChecker | undefined;
}

/** Decides when a replica leads that may lack the end of its log. */
export interface EndChecker {
  /** For a replica that is elected, and was not in sync with another one since the start. */
  isNeeded(state: PartitionState, log: Log): boolean;
  /** Later calls `leadAfterCheck`, unless `end` comes first. */
  begin(partition: Partition): void;
  recordFetch(partition: Partition, follower: FetchingFollower, fetch: PartitionFetch): void;
  end(partition: Partition): void;
}

const UNKNOWN_BYTES = Number.POSITIVE_INFINITY;
const NO_BATCHES = Buffer.alloc(0);

export class Partition implements ServedPartition {
  readonly topic: string;
  readonly partition: number;
  readonly topicId: Uuid;
  /** Set while the partition has a remote log. */
  findTierStart: FindTierStart | undefined;
  findTierCut: FindTierCut | undefined;
  #log: Log;
  readonly #brokerId: BrokerId;
  readonly #environment: LeaderEnvironment;
  /** Fetches of consumers, which read up to the high watermark. */
  readonly #consumerFetches = new Set<ReadableListener>();
  /** Fetches of followers, which read up to the end of the log. */
  readonly #followerFetches = new Set<ReadableListener>();
  #leadershipListeners: Set<LeadershipListener> | undefined;
  #dropListeners: Set<() => void> | undefined;
  #state: PartitionState;
  #leadership: Leadership | undefined;
  /** Set until this replica has led, or was in sync with another one. */
  #endChecks: EndChecker | undefined;
  /** The controller has elected this replica, but it does not lead before its `EndChecker` agrees. */
  #isCheckingEnd = false;
  /** Where the log ended when it was elected although it may lack its end, or -1. */
  #checkedEnd: Offset = -1;
  #writeWaits: CommitWaits | undefined;
  #commitWaits: CommitWaits | undefined;
  /** DeleteRecords requests that wait until all replicas have deleted the records. */
  #deletionWaits: CommitWaits | undefined;
  #minInSyncReplicas: number;
  throttle: PartitionThrottle;
  /** Reads the records below the local log. Undefined unless the partition has a remote log. */
  remote: RemoteLog | undefined = undefined;
  readonly traffic = new ClientTraffic();
  readonly #statistics: TopicStatistics;
  /** The partition is no longer assigned to this broker. */
  #isRemoved = false;
  /** Bytes appended since the high watermark last reached the end of the log. */
  #uncommittedBytes = 0;
  /** The highest high watermark of the current leadership. */
  #committedTo: Offset = 0;
  /** A follower's high watermark after its pending write; 0 if it has none. */
  #committedWhenWritten: Offset = 0;
  /** The leader's start offset that came with `#committedWhenWritten`. The leader sends it again only if it changes. */
  #startWhenWritten: Offset = 0;
  readonly #writeListener: WriteListener = {
    onWritten: (bytes) => this.#onWritten(bytes),
    onFlushed: () => this.#advanceHighWatermark(),
    onDropped: () => this.#onDropped(),
  };

  constructor(options: PartitionOptions, environment: LeaderEnvironment) {
    this.topic = options.log.topic;
    this.partition = options.log.partition;
    this.topicId = options.topicId;
    this.#log = options.log;
    this.#log.writes.listener = this.#writeListener;
    this.#brokerId = options.brokerId;
    this.#environment = environment;
    this.#minInSyncReplicas = options.minInSyncReplicas;
    this.throttle = options.throttle ?? NO_THROTTLE;
    this.#statistics = options.statistics ?? new TopicStatistics();
    const { startOffset, endOffset } = this.log;
    const committed = this.log.isAttached ? endOffset : (options.highWatermark ?? 0);
    this.log.updateHighWatermark(Math.min(Math.max(committed, startOffset), endOffset));
    this.log.onTrim(this.#noteTrim);
    this.#state = options.state;
    this.#endChecks = options.endChecks;
    if (this.#canLead(options.state)) this.#takeLead(options.state, { isNewEpoch: true });
  }

  /** Read this again after every `await`: a move to another log directory replaces the log. */
  get log(): Log {
    return this.#log;
  }

  /** Uses the copy of the log in another directory from now on. */
  replaceLog(log: Log): void {
    // The copy of a damaged log can end earlier.
    this.#committedTo = Math.min(this.#committedTo, log.endOffset);
    this.#log = log;
    log.writes.listener = this.#writeListener;
    log.onTrim(this.#noteTrim);
    this.#noteTrim();
  }

  /** Idle fetches must read the offsets again, but have no reason to respond earlier. */
  readonly #noteTrim = (): void => {
    notify(this.#consumerFetches, 0);
    notify(this.#followerFetches, 0);
  };

  /** The latest known state, including changes that the controller confirmed to this leader. */
  get state(): PartitionState {
    return this.#leadership?.state ?? this.#state;
  }

  get isLeader(): boolean {
    return this.#leadership !== undefined;
  }

  /** Undefined unless this broker leads the partition. */
  get leadership(): Leadership | undefined {
    return this.#leadership;
  }

  get startOffset(): Offset {
    return this.log.startOffset;
  }

  get highWatermark(): Offset {
    return this.log.highWatermark;
  }

  get lastStableOffset(): Offset {
    return this.log.lastStableOffset;
  }

  get pressure(): WritePressure {
    return this.log.writes;
  }

  get policy(): TopicPolicy {
    return this.log.config.policy;
  }

  get hasForgottenRefusals(): boolean {
    return this.log.producers.hasForgottenRefusals;
  }

  /** A new leader does not know the true high watermark until its followers have fetched up to the start of its epoch. */
  get #isHighWatermarkStale(): boolean {
    return this.#leadership !== undefined && this.#leadership.epochStartOffset > this.highWatermark;
  }

  /** Whether this broker leads, all records are committed, and each in-sync follower has confirmed that its log ends there too. */
  get isSettled(): boolean {
    const leadership = this.#leadership;
    const { nextOffset, highWatermark, failure } = this.log;
    if (leadership === undefined || failure !== undefined || highWatermark < nextOffset) return false;
    const { maximal } = leadership.inSync;
    return leadership.followers.every(
      ({ brokerId, endOffset }) => endOffset === nextOffset || !maximal.includes(brokerId),
    );
  }

  #canLead({ leader }: PartitionState): boolean {
    return leader === this.#brokerId && this.log.failure === undefined;
  }

  /** Applies a decision of the controller. Ignores it if a later one is known. */
  update(state: PartitionState): void {
    // Producers get their responses from the leader that accepted their records.
    this.log.writes.start();
    const known = this.state;
    if (this.#isRemoved) return;
    if (state.partitionEpoch < known.partitionEpoch || state.leaderEpoch < known.leaderEpoch) return;
    const isNewEpoch = state.leaderEpoch !== known.leaderEpoch;
    if (this.#canLead(state)) this.#takeLead(state, { isNewEpoch });
    else this.#stopLeading(state, ErrorCode.NOT_LEADER_OR_FOLLOWER);
    if (state.inSyncReplicas.length > 1 && state.inSyncReplicas.includes(this.#brokerId)) this.#forgetEndChecks();
    if (isNewEpoch) this.#leadershipChanged();
  }

  #takeLead(state: PartitionState, { isNewEpoch }: { readonly isNewEpoch: boolean }): void {
    if (this.#isCheckingEnd && !isNewEpoch) {
      this.#state = state;
      return;
    }
    if (this.#endChecks?.isNeeded(state, this.log)) {
      this.#checkedEnd = this.log.endOffset;
      // After another leader, an operator or that leader's check has chosen this replica.
      if (this.#state.leader < 0 || this.#state.leader === this.#brokerId) {
        this.#state = state;
        this.#isCheckingEnd = true;
        this.#endChecks.begin(this);
        return;
      }
    }
    this.#lead(state, { isNewEpoch });
  }

  get isCheckingEnd(): boolean {
    return this.#isCheckingEnd;
  }

  /** For `EndChecker`: no other replica has more, or none of those can lead. */
  leadAfterCheck(): void {
    if (this.#canLead(this.#state)) this.#lead(this.#state, { isNewEpoch: true });
    else this.#forgetEndChecks();
    this.#leadershipChanged();
  }

  #endCheck(): void {
    this.#endChecks?.end(this);
    this.#isCheckingEnd = false;
  }

  #forgetEndChecks(): void {
    this.#endCheck();
    this.#endChecks = undefined;
  }

  #lead(state: PartitionState, { isNewEpoch }: { readonly isNewEpoch: boolean }): void {
    this.#forgetEndChecks();
    // If this broker missed an epoch, another broker led in it and followers may have truncated their logs.
    const isNewLeader = this.#leadership === undefined || state.leaderEpoch > this.#state.leaderEpoch + 1;
    this.#state = state;
    this.#committedWhenWritten = 0;
    this.#leadership ??= new Leadership(
      { topic: this.topic, partition: this.partition, topicId: this.topicId, brokerId: this.#brokerId },
      state,
      this.#environment,
      () => this.#advanceHighWatermark(),
    );
    this.#leadership.update(state);
    if (isNewEpoch || isNewLeader) {
      // Followers may have records of a later epoch than any in this log. They need to know where the new epoch starts.
      this.log.writes.beginEpoch(state.leaderEpoch);
      this.#leadership.beginEpoch(this.log.nextOffset, { isNewLeader });
      this.#uncommittedBytes = UNKNOWN_BYTES;
    }
    this.#advanceHighWatermark();
  }

  /** Responds to waiting requests with `errorCode`. */
  #stopLeading(state: PartitionState, errorCode: ErrorCode): void {
    this.#state = state;
    this.#endCheck();
    this.#leadership?.end();
    this.#leadership = undefined;
    this.#committedTo = 0;
    this.failWaits(errorCode);
  }

  /** min.insync.replicas, but at most the number of replicas. */
  get effectiveMinIsr(): number {
    return Math.min(this.#minInSyncReplicas, this.state.replicas.length);
  }

  setMinInSyncReplicas(count: number): void {
    this.#minInSyncReplicas = count;
    this.#advanceHighWatermark();
  }

  append(batches: Buffer, options: AppendOptions, requiredAcks: number): AppendOutcome {
    const outcome = this.#append(batches, options, requiredAcks);
    const statistics = this.#statistics;
    statistics.produceRequests++;
    this.traffic.requests++;
    if (!outcome.ok) statistics.failedProduceRequests++;
    else if (!outcome.duplicate) {
      statistics.recordsIn += outcome.lastOffset - outcome.firstOffset + 1;
      statistics.bytesIn += batches.length;
      this.traffic.bytesIn += batches.length;
    }
    return outcome;
  }

  #append(batches: Buffer, options: AppendOptions, requiredAcks: number): AppendOutcome {
    const leadership = this.#leadership;
    if (leadership === undefined) {
      return refuseAppend(ErrorCode.NOT_LEADER_OR_FOLLOWER, 'this broker does not lead the partition');
    }
    const { writeRefusal, isInternal } = this.policy;
    if (writeRefusal !== undefined && !(this.policy.takesMarkers && options.origin === 'coordinator')) {
      if (writeRefusal.isTemporary) this.log.producers.expectRetry(batches);
      // A transaction on an earlier topic with this name may end now. Its coordinator would retry the marker for ever.
      else if (options.origin === 'coordinator') return this.log.appender.appendAsFollower(NO_BATCHES);
      return refuseAppend(writeRefusal.errorCode, writeRefusal.message);
    }
    // Produce has checked this, with Kafka's exception for one client id.
    if (isInternal && options.origin === 'client' && options.produceVersion === undefined) {
      return refuseAppend(ErrorCode.INVALID_TOPIC_EXCEPTION, 'only its coordinator writes to an internal topic');
    }
    const inSyncCount = leadership.inSync.committed.length;
    if (requiredAcks === -1 && inSyncCount < leadership.effectiveMinIsr(this.#minInSyncReplicas)) {
      this.log.producers.expectRetry(batches);
      // On NOT_ENOUGH_REPLICAS, librdkafka assumes that the batch was never written, and sends it with a new producer epoch.
      return refuseAppend(
        this.log.producers.hasAppended(batches)
          ? ErrorCode.NOT_ENOUGH_REPLICAS_AFTER_APPEND
          : ErrorCode.NOT_ENOUGH_REPLICAS,
        `${inSyncCount} replicas are in sync, min.insync.replicas is ${this.#minInSyncReplicas}`,
      );
    }
    const { origin, produceVersion, transactionVersion, verification, prepared } = options;
    const { leaderEpoch } = leadership.state;
    // Callers pass options of several shapes. V8 needs more time to spread them than for the rest of a small append.
    const asLeader = { leaderEpoch, origin, produceVersion, transactionVersion, verification, prepared };
    assert(this.log.nextOffset >= this.#committedTo, 'an append does not replace committed records');
    // A coordinator changes its state with the append, and must load it again if the write fails later.
    const outcome = this.log.appender.appendAsLeader(batches, asLeader, origin === 'client' ? 'wake-up' : 'soon');
    if (!outcome.ok && outcome.errorCode === ErrorCode.KAFKA_STORAGE_ERROR) this.#handOver();
    return outcome;
  }

  costOf(batch: Buffer): CostlyBatch | undefined {
    return this.#leadership === undefined ? undefined : this.log.appender.costOf(batch);
  }

  expectRetry(batches: Buffer): void {
    this.log.producers.expectRetry(batches);
  }

  restore(batches: Buffer, options: RestoreOptions): AppendOutcome {
    const { previousEndOffset } = options;
    const { log } = this;
    const leadership = this.#leadership;
    if (leadership === undefined) {
      return refuseAppend(ErrorCode.NOT_LEADER_OR_FOLLOWER, 'this broker does not lead the partition');
    }
    const isCopy = 'mirrorId' in options;
    if (isCopy && this.policy.mirrorId !== options.mirrorId) {
      return refuseAppend(ErrorCode.POLICY_VIOLATION, 'the topic does not belong to this mirror');
    }
    if (!isCopy && this.policy.restoreId !== options.restoreId) {
      return refuseAppend(ErrorCode.POLICY_VIOLATION, 'the topic is not being restored from this backup');
    }
    if (leadership.inSync.committed.length < this.effectiveMinIsr) {
      return refuseAppend(ErrorCode.NOT_ENOUGH_REPLICAS, 'fewer replicas than min.insync.replicas are in sync');
    }
    const { nextOffset } = log;
    if (nextOffset < previousEndOffset) {
      const message = `the log ends at offset ${nextOffset}, and has lost restored records up to ${previousEndOffset}`;
      return refuseAppend(ErrorCode.OFFSET_OUT_OF_RANGE, message);
    }
    const { leaderEpoch } = leadership.state;
    const missing = prepareRestored(batches, {
      nextOffset,
      leaderEpoch,
      allowsGaps: log.config.compactPolicy,
      hasOpenTransaction: (producerId) => log.producers.hasOpenTransaction(producerId),
    });
    if (!Buffer.isBuffer(missing)) return missing;
    const outcome = log.appender.appendAsFollower(missing, { leaderEpoch }, 'soon');
    if (outcome.ok) {
      flushRestored(log, missing.length);
      return { ...outcome, lastOffset: Math.max(outcome.lastOffset, nextOffset - 1) };
    }
    if (outcome.errorCode === ErrorCode.KAFKA_STORAGE_ERROR) this.#handOver();
    return outcome;
  }

  /**
   * Lets `truncate` remove records, committed ones too. The leader's epoch must have no records: it then begins at the cut,
   * and followers truncate as after an unclean election. No write may be pending. Throws like `Log.truncateTo`.
   */
  cut(truncate: () => void): void {
    const { log } = this;
    const leadership = this.#leadership;
    assert(leadership?.epochStartOffset === log.nextOffset, 'only a leader that has appended nothing cuts its log');
    for (const follower of leadership.followers) follower.endStream?.();
    this.failWaits();
    this.#committedTo = 0;
    // What the followers have confirmed must not move the high watermark while the log changes.
    leadership.beginEpoch(log.nextOffset, { isNewLeader: true });
    try {
      truncate();
    } finally {
      if (log.failure === undefined) log.writes.beginEpoch(leadership.state.leaderEpoch);
      leadership.beginEpoch(log.nextOffset, { isNewLeader: true });
    }
    this.#uncommittedBytes = UNKNOWN_BYTES;
    notify(this.#consumerFetches, UNKNOWN_BYTES);
    notify(this.#followerFetches, UNKNOWN_BYTES);
  }

  /** If the log has failed, the controller elects another leader anyway. */
  #handOver(): void {
    if (this.log.failure === undefined) this.#leadership?.leaveIsr(this.#minInSyncReplicas);
  }

  #onWritten(bytes: number): void {
    if (this.#leadership === undefined) {
      if (this.#committedWhenWritten > 0) this.followLeaderOffsets(this.#committedWhenWritten, this.#startWhenWritten);
      return;
    }
    this.#uncommittedBytes += bytes;
    this.#writeWaits?.reached(this.log.endOffset, ErrorCode.NONE);
    if (this.#followerFetches.size > 0) notify(this.#followerFetches, bytes);
    this.#advanceHighWatermark();
  }

  #onDropped(): void {
    const { endOffset } = this.log;
    const lost = [this.#writeWaits, this.#commitWaits].flatMap((waits) => waits?.takeAbove(endOffset) ?? []);
    this.#committedWhenWritten = 0;
    const leadership = this.#leadership;
    if (leadership !== undefined) leadership.epochStartOffset = Math.min(leadership.epochStartOffset, endOffset);
    for (const listener of this.#dropListeners ?? []) listener();
    for (const wait of lost) wait.settle(ErrorCode.KAFKA_STORAGE_ERROR);
    this.#handOver();
  }

  writeOutcome(requiredOffset: Offset): ErrorCode | undefined {
    if (this.log.endOffset >= requiredOffset) return ErrorCode.NONE;
    if (this.log.nextOffset < requiredOffset) return ErrorCode.KAFKA_STORAGE_ERROR;
    return this.#leadership === undefined ? ErrorCode.NOT_LEADER_OR_FOLLOWER : undefined;
  }

  awaitWrite(wait: CommitWait): void {
    assert(this.writeOutcome(wait.requiredOffset) === undefined, 'a leader waits for records that are not written');
    this.#writeWaits ??= new CommitWaits();
    this.#writeWaits.add(wait);
  }

  commitOutcome(requiredOffset: Offset): ErrorCode | undefined {
    const leadership = this.#leadership;
    if (this.log.failure !== undefined) return ErrorCode.KAFKA_STORAGE_ERROR;
    if (leadership === undefined) return ErrorCode.NOT_LEADER_OR_FOLLOWER;
    if (this.highWatermark < requiredOffset) return undefined;
    return this.#checkMinIsr(leadership);
  }

  #checkMinIsr(leadership: Leadership): ErrorCode {
    return leadership.effectiveMinIsr(this.#minInSyncReplicas) <= leadership.inSync.maximal.length
      ? ErrorCode.NONE
      : ErrorCode.NOT_ENOUGH_REPLICAS_AFTER_APPEND;
  }

  awaitCommit(wait: CommitWait): void {
    assert(
      this.isLeader && wait.requiredOffset > this.highWatermark,
      'a leader waits for records that are not committed',
    );
    this.#commitWaits ??= new CommitWaits();
    this.#commitWaits.add(wait);
  }

  stopAwaiting(wait: CommitWait): void {
    this.#commitWaits?.remove(wait);
  }

  beginVerification(request: VerificationRequest): Verified | AppendRefused {
    const { writeRefusal } = this.policy;
    if (writeRefusal?.isTemporary === false) return refuseAppend(writeRefusal.errorCode, writeRefusal.message);
    return this.log.producers.beginVerification(request);
  }

  wouldAddProducer(producerId: number): boolean {
    return this.isLeader && !this.log.producers.knows(producerId);
  }

  activeProducers(): readonly ActiveProducer[] {
    return this.log.producers.active();
  }

  /**
   * The high watermark never decreases, and does not advance while fewer than min.insync.replicas are in sync
   * (KIP-966). With flush.messages it also waits for the leader's flush, which runs while the followers copy the records.
   */
  #advanceHighWatermark(): void {
    const leadership = this.#leadership;
    if (leadership === undefined) return;
    if (leadership.inSync.committed.length < leadership.effectiveMinIsr(this.#minInSyncReplicas)) return;
    const { endOffset, highWatermark } = this.log;
    const replicated = leadership.committedEndOffset(endOffset);
    const committed = Math.min(replicated, this.log.committableOffset);
    assert(highWatermark >= this.#committedTo, 'the high watermark of a leader never decreases');
    if (committed <= highWatermark) return;
    assert(replicated <= endOffset, 'the high watermark is within the log');
    this.#committedTo = committed;
    const { lastStableOffset } = this.log;
    this.log.updateHighWatermark(committed);
    if (this.#commitWaits !== undefined) this.#commitWaits.reached(committed, this.#checkMinIsr(leadership));
    // The end of a transaction also makes earlier records readable.
    const endsTransaction = lastStableOffset < highWatermark && this.log.lastStableOffset > lastStableOffset;
    const bytes = committed === endOffset && !endsTransaction ? this.#uncommittedBytes : UNKNOWN_BYTES;
    if (committed === endOffset) this.#uncommittedBytes = 0;
    notify(this.#consumerFetches, bytes);
  }

  /**
   * Removes followers that do not keep up from the in-sync replicas. Replication calls this periodically. `wasStalled` means
   * that this broker itself did not run for a while and could not receive fetches.
   */
  checkFollowers({ wasStalled = false } = {}): void {
    const leadership = this.#leadership;
    if (leadership === undefined || leadership.followers.length === 0 || this.log.failure !== undefined) return;
    if (this.log.writer?.isStalled) this.#handOver();
    leadership.maybeShrinkIsr(this.log, { wasStalled, minInSyncReplicas: this.#minInSyncReplicas });
    this.#advanceHighWatermark();
    this.#deletionWaits?.reached(this.lowWatermark, ErrorCode.NONE);
  }

  /** Applies the high watermark and log start offset from a fetch response of the leader. */
  followLeaderOffsets(leaderHighWatermark: Offset, leaderStartOffset: Offset): void {
    assert(!this.isLeader, 'only a follower takes offsets from another broker');
    const { log } = this;
    const before = log.highWatermark;
    const { startOffset, endOffset } = log;
    const highWatermark = Math.max(before, Math.min(leaderHighWatermark, endOffset), startOffset);
    this.#committedWhenWritten = log.nextOffset > endOffset ? Math.min(leaderHighWatermark, log.nextOffset) : 0;
    this.#startWhenWritten = leaderStartOffset;
    if (highWatermark > before) log.updateHighWatermark(highWatermark);
    if (leaderStartOffset > startOffset) log.upkeep.advanceStartOffset(Math.min(leaderStartOffset, highWatermark));
    // Kafka waits for the next checkpoint, so deleted records can return if all replicas crash.
    if (log.startOffset > startOffset) void log.upkeep.persistStartOffset();
    if (highWatermark > before) notify(this.#consumerFetches, UNKNOWN_BYTES);
  }

  checkLeaderEpoch(currentLeaderEpoch: LeaderEpoch, { allowsFollowers = false } = {}): ErrorCode {
    if (this.#isRemoved) return ErrorCode.NOT_LEADER_OR_FOLLOWER;
    const { leaderEpoch } = this.#state;
    if (currentLeaderEpoch !== -1 && currentLeaderEpoch !== leaderEpoch) {
      return currentLeaderEpoch < leaderEpoch ? ErrorCode.FENCED_LEADER_EPOCH : ErrorCode.UNKNOWN_LEADER_EPOCH;
    }
    return this.#leadership !== undefined || allowsFollowers ? ErrorCode.NONE : ErrorCode.NOT_LEADER_OR_FOLLOWER;
  }

  warm(offset: Offset): Promise<void> | undefined {
    return this.log.reader.warm(offset);
  }

  load(offset: Offset, options?: { readonly collectAborted?: boolean }): Promise<void> | undefined {
    return this.#isRemote(offset) ? this.remote?.load(offset, options) : this.log.reader.warm(offset);
  }

  /** Like `LogReader.read`, but from the start of the partition on. With `readsAhead`, later records are downloaded too. */
  readRecords(offset: Offset, options: ReadOptions, readsAhead = true): ReadOutcome {
    return this.#isRemote(offset)
      ? readBelowLocalLog(this, offset, options, readsAhead)
      : this.log.reader.read(offset, options);
  }

  #isRemote(offset: Offset): boolean {
    const { log } = this;
    return offset < log.localStartOffset && offset >= log.startOffset && log.failure === undefined;
  }

  /** For `RemoteLog`: a download has ended. */
  onLoaded(): void {
    notify(this.#consumerFetches, UNKNOWN_BYTES);
  }

  read(fetch: PartitionFetch, params: FetchParams, limits: ReadLimits): ReadResult {
    const result = this.#read(fetch, params, limits);
    if (!limits.isRetry) this.#statistics.fetchRequests++;
    if (result.errorCode !== ErrorCode.NONE) this.#statistics.failedFetchRequests++;
    return result;
  }

  #read(fetch: PartitionFetch, params: FetchParams, limits: ReadLimits): ReadResult {
    const { follower } = params;
    if (this.#isCheckingEnd) {
      if (follower !== undefined) this.#endChecks?.recordFetch(this, follower, fetch);
      return failedRead(ErrorCode.NOT_LEADER_OR_FOLLOWER);
    }
    const allowsFollowers = follower === undefined && params.allowsFollowers === true;
    const epochError = this.checkLeaderEpoch(fetch.currentLeaderEpoch, { allowsFollowers });
    if (epochError !== ErrorCode.NONE) return failedRead(epochError);
    const leadership = this.#leadership;
    if (follower !== undefined && leadership?.follower(follower.brokerId) === undefined) {
      // If the leader epochs match, the assignment has not reached this broker yet, and the follower should retry.
      const isRetriable = fetch.currentLeaderEpoch >= 0;
      return failedRead(isRetriable ? ErrorCode.UNKNOWN_LEADER_EPOCH : ErrorCode.NOT_LEADER_OR_FOLLOWER);
    }
    if (leadership !== undefined && params.selectReplica !== undefined) {
      const preferredReadReplica = params.selectReplica(leadership, fetch.offset);
      if (preferredReadReplica >= 0) return { ...this.#emptyRead(), preferredReadReplica };
    }
    if (this.policy.savedEpochs && follower && !leadership?.inSync.committed.includes(follower.brokerId)) {
      const divergingEpoch = missedCut(this.log, fetch);
      if (divergingEpoch !== undefined) return { ...this.#emptyRead(), divergingEpoch };
    }
    if (fetch.lastFetchedEpoch >= 0) {
      const epochEnd = this.log.endOffsetForEpoch(fetch.lastFetchedEpoch);
      if (epochEnd.epoch < 0 || fetch.offset < this.log.startOffset) return failedRead(ErrorCode.OFFSET_OUT_OF_RANGE);
      if (epochEnd.epoch < fetch.lastFetchedEpoch || epochEnd.endOffset < fetch.offset) {
        if (follower !== undefined && epochEnd.endOffset === this.#checkedEnd) this.#reportLateReplica(follower, fetch);
        return { ...this.#emptyRead(), divergingEpoch: epochEnd };
      }
    }
    return follower === undefined
      ? this.#readForConsumer(fetch, params.isolation, limits)
      : this.#readForFollower(fetch, follower, limits);
  }

  /** The follower copies only what it knows to be committed, and after a crash its high watermark is some seconds old. */
  #reportLateReplica({ brokerId }: FetchingFollower, fetch: PartitionFetch): void {
    const { offset } = fetch;
    if (offset <= this.#checkedEnd || mayHaveCutRecords(this.log, fetch)) return;
    this.#environment.logger.warn(
      'A replica that came too late to lead removes records, which may have been acknowledged',
      {
        // With `topic` and `partition`, the messages of several partitions would be combined, without their offsets.
        log: partitionName(this.topic, this.partition),
        replica: brokerId,
        from: this.#checkedEnd,
        to: offset,
      },
    );
  }

  #readForConsumer(fetch: PartitionFetch, isolation: Isolation, limits: ReadLimits): ReadResult {
    const { maxBytes, minOneBatch, allowsCopy } = limits;
    const collectAborted = isolation === 'read_committed';
    const upTo = collectAborted ? this.lastStableOffset : this.highWatermark;
    const options = { maxBytes, minOneBatch, upTo, collectAborted, allowsCopy };
    // Whoever asks for one byte looks at a single batch, as for the lag of a group, and needs no downloads ahead.
    const outcome = this.readRecords(fetch.offset, options, fetch.maxBytes > 1);
    if (!outcome.ok && outcome.isPending !== true) return failedRead(outcome.errorCode);
    const result = outcome.ok
      ? this.#readResult(outcome.copy ?? outcome.region, outcome.aborted ?? null, outcome.availableBytes)
      : this.#readResult(undefined, collectAborted ? [] : null);
    if (this.remote === undefined || !this.#isRemote(fetch.offset)) return result;
    return { ...result, remoteWaitMs: this.remote.fetchWaitMs };
  }

  #readForFollower(
    fetch: PartitionFetch,
    follower: FetchingFollower,
    { maxBytes, minOneBatch, isRetry, allowsCopy }: ReadLimits,
  ): ReadResult {
    if (fetch.offset < this.log.localStartOffset && fetch.offset >= this.log.startOffset) {
      return failedRead(ErrorCode.OFFSET_MOVED_TO_TIERED_STORAGE);
    }
    const upTo = this.log.endOffset;
    const outcome = this.log.reader.read(fetch.offset, {
      maxBytes,
      minOneBatch,
      upTo,
      collectAborted: false,
      allowsCopy,
    });
    if (!outcome.ok) return failedRead(outcome.errorCode);
    const { region } = outcome;
    if (!isRetry && !this.#recordFetch(fetch, follower)) {
      region?.release();
      return failedRead(ErrorCode.NOT_LEADER_OR_FOLLOWER);
    }
    const records = outcome.copy ?? region;
    if (outcome.availableBytes === undefined) return this.#emptyRead();
    if (this.#isThrottled(follower.brokerId)) {
      region?.release();
      return this.#emptyRead();
    }
    if (records !== undefined) {
      this.throttle.leader?.record(records.length);
      this.#leadership?.follower(follower.brokerId)?.recordSent(records.length);
    }
    return this.#readResult(records, null, outcome.availableBytes);
  }

  /** A follower that fetches from an offset has all records below it. */
  #recordFetch(fetch: PartitionFetch, { brokerId, brokerEpoch }: FetchingFollower): boolean {
    const leadership = this.#leadership;
    const follower = leadership?.follower(brokerId);
    if (leadership === undefined || follower === undefined) return false;
    const before = follower.endOffset;
    if (!leadership.recordFetch(follower, fetch, brokerEpoch, this.log)) return false;
    if (follower.endOffset !== before) this.#advanceHighWatermark();
    this.#deletionWaits?.reached(this.lowWatermark, ErrorCode.NONE);
    return true;
  }

  /** A replication stream reports that a follower has all records below `endOffset`. */
  recordAcknowledgement(follower: FollowerProgress, endOffset: Offset, startOffset: Offset, nowMs: number): void {
    const isBusy = follower.recordAcknowledgement(endOffset, startOffset, this.log.endOffset, nowMs);
    if (isBusy) this.#environment.busyFollowers.record(follower.brokerId, nowMs);
    this.#advanceHighWatermark();
    this.#deletionWaits?.reached(this.lowWatermark, ErrorCode.NONE);
  }

  /** In-sync replicas are never throttled: they would fall out of sync, and producers would wait for them until then. */
  #isThrottled(brokerId: BrokerId): boolean {
    const { leader } = this.throttle;
    return leader?.isExceeded() === true && this.#leadership?.inSync.committed.includes(brokerId) === false;
  }

  #emptyRead(): ReadResult {
    return this.#readResult(undefined, null);
  }

  #readResult(
    records: ReadResult['records'],
    abortedTransactions: ReadResult['abortedTransactions'],
    availableBytes = 0,
  ): ReadResult {
    return {
      errorCode: ErrorCode.NONE,
      highWatermark: this.highWatermark,
      lastStableOffset: this.lastStableOffset,
      logStartOffset: this.log.startOffset,
      records,
      availableBytes,
      abortedTransactions,
      divergingEpoch: undefined,
      preferredReadReplica: -1,
    };
  }

  async lookUpOffset(
    timestamp: Int64,
    isolation: Isolation | 'log_end',
    timeoutMs = 0,
  ): Promise<OffsetLookup | ErrorCode> {
    const endOffset = this.#readableEndOffset(isolation);
    const isEndStale = isolation !== 'log_end' && this.#isHighWatermarkStale;
    switch (timestamp) {
      case ListOffsetsTimestamp.latest:
        if (isEndStale) return ErrorCode.OFFSET_NOT_AVAILABLE;
        return { offset: endOffset, timestamp: -1, leaderEpoch: this.#state.leaderEpoch };
      case ListOffsetsTimestamp.earliest:
      case ListOffsetsTimestamp.earliestLocal: {
        const offset = timestamp === ListOffsetsTimestamp.earliest ? this.log.startOffset : this.log.localStartOffset;
        return { offset, timestamp: -1, leaderEpoch: this.log.epochs.epochOf(offset) };
      }
      case ListOffsetsTimestamp.latestTiered:
      case ListOffsetsTimestamp.earliestPendingUpload:
        return belowEnd(tieredOffset(this, timestamp), endOffset, isEndStale);
      default: {
        const searchEnd = isEndStale ? this.log.endOffset : endOffset;
        return belowEnd(await searchWholeLog(this, timestamp, { upTo: searchEnd, timeoutMs }), endOffset, isEndStale);
      }
    }
  }

  #readableEndOffset(isolation: Isolation | 'log_end'): Offset {
    if (isolation === 'log_end') return this.log.endOffset;
    return isolation === 'read_committed' ? this.lastStableOffset : this.highWatermark;
  }

  endOffsetForEpoch(epoch: LeaderEpoch): EpochEnd {
    return this.log.endOffsetForEpoch(epoch);
  }

  async deleteRecords(offset: Offset, timeoutMs: number): Promise<Deletion> {
    const refusal = this.#advanceStartOffset(offset === -1 ? this.highWatermark : offset);
    if (refusal !== ErrorCode.NONE) return { errorCode: refusal, lowWatermark: -1 };
    const { startOffset } = this;
    if (!(await this.log.upkeep.persistStartOffset()))
      return { errorCode: ErrorCode.KAFKA_STORAGE_ERROR, lowWatermark: -1 };
    return { errorCode: await this.#untilDeleted(startOffset, timeoutMs), lowWatermark: this.lowWatermark };
  }

  #advanceStartOffset(offset: Offset): ErrorCode {
    const { compactPolicy, deletePolicy, policy } = this.log.config;
    if (!this.isLeader) return ErrorCode.NOT_LEADER_OR_FOLLOWER;
    if (compactPolicy && !deletePolicy && policy.restoreId === undefined) return ErrorCode.POLICY_VIOLATION;
    return offset < 0 ? ErrorCode.OFFSET_OUT_OF_RANGE : this.log.upkeep.advanceStartOffset(offset);
  }

  /** Waits until no replica on an active broker has records below `requiredOffset`. */
  #untilDeleted(requiredOffset: Offset, timeoutMs: number): ErrorCode | Promise<ErrorCode> {
    if (!this.isLeader) return ErrorCode.NOT_LEADER_OR_FOLLOWER;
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
    });
  }

  /** The lowest log start offset of all replicas on active brokers, as far as the leader knows. */
  get lowWatermark(): Offset {
    let lowest = this.log.startOffset;
    for (const { brokerId, startOffset } of this.#leadership?.followers ?? []) {
      if (startOffset < lowest && this.#environment.brokers.isActive(brokerId)) lowest = startOffset;
    }
    return lowest;
  }

  onLeadershipChange(listener: LeadershipListener): () => void {
    this.#leadershipListeners ??= new Set();
    this.#leadershipListeners.add(listener);
    return () => this.#leadershipListeners?.delete(listener);
  }

  /** Calls `listener` when appended records are lost because their write has failed, until the returned function is called. */
  onDropped(listener: () => void): () => void {
    this.#dropListeners ??= new Set();
    this.#dropListeners.add(listener);
    return () => this.#dropListeners?.delete(listener);
  }

  onReadable(listener: ReadableListener, { uncommitted = false } = {}): () => void {
    const listeners = uncommitted ? this.#followerFetches : this.#consumerFetches;
    listeners.add(listener);
    return () => listeners.delete(listener);
  }

  isIdleAt({ offset, currentLeaderEpoch }: PartitionFetch): boolean {
    const isLeader = this.checkLeaderEpoch(currentLeaderEpoch) === ErrorCode.NONE;
    // After a cut, each follower must confirm its position again.
    if (this.policy.mirrorId !== undefined && !this.isSettled) return false;
    return isLeader && offset === this.log.endOffset && offset === this.highWatermark;
  }

  /** The partition is no longer assigned to this broker. */
  markRemoved(): void {
    this.#isRemoved = true;
    this.#stopLeading({ ...this.#state, leader: -1 }, ErrorCode.NOT_LEADER_OR_FOLLOWER);
    this.#leadershipChanged();
  }

  /** Fails waiting requests, so that producers look for the new leader. */
  failWaits(errorCode: ErrorCode = ErrorCode.NOT_LEADER_OR_FOLLOWER): void {
    this.#writeWaits?.failAll(errorCode);
    this.#commitWaits?.failAll(errorCode);
    this.#deletionWaits?.failAll(errorCode);
    this.#commitWaits = undefined;
    this.#deletionWaits = undefined;
  }

  /** The log directory failed. */
  markOffline(): void {
    this.#stopLeading({ ...this.#state, leader: -1 }, ErrorCode.KAFKA_STORAGE_ERROR);
    this.#leadershipChanged();
  }

  #leadershipChanged(): void {
    for (const listener of this.#leadershipListeners ?? []) listener(this.isLeader, this.#state.leaderEpoch);
    // Waiting fetches must check the leader epoch again.
    notify(this.#consumerFetches, UNKNOWN_BYTES);
    notify(this.#followerFetches, UNKNOWN_BYTES);
  }
}

function notify(listeners: ReadonlySet<ReadableListener>, bytes: number): void {
  for (const listener of listeners) listener(bytes);
}

function belowEnd(
  found: OffsetLookup | ErrorCode | undefined,
  endOffset: Offset,
  isEndStale: boolean,
): OffsetLookup | ErrorCode {
  if (typeof found === 'number') return found;
  if (found === undefined || found.offset < endOffset) return found ?? NO_OFFSET;
  return isEndStale ? ErrorCode.OFFSET_NOT_AVAILABLE : NO_OFFSET;
}
