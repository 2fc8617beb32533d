/**
 * One partition that this broker hosts: its log and its role. The controller decides who leads, and `update` applies its decisions.
 *
 *     follower ◀──▶ leader       A follower's fetcher appends to the log. A leader's `Leadership` tracks the followers.
 *        ▲            ▲
 *        └▶ checking ─┘          It is elected, but may have lost its log's tail, and waits for its `EndChecker`.
 *
 * Appends and reads are synchronous. Therefore nothing can change between the check of a leader epoch and what depends on it.
 */

import { assert } from '../../common/base/assert.ts';
import type { BrokerId, LeaderEpoch, Offset } from '../../common/base/units.ts';
import type { Uuid } from '../../common/base/uuid.ts';
import type { PartitionOutline } from '../../common/protocol/apis/sluice-query.ts';
import { ErrorCode } from '../../common/protocol/error-codes.ts';
import { attributes, isControl } from '../../common/records/batch.ts';
import type { MinIsrSetting } from '../config/min-isr.ts';
import type { TopicPolicy } from '../state/config-policies.ts';
import {
  type AppendOutcome,
  type AppendRejected,
  type CostlyBatch,
  type LeaderAppendOptions,
  type Log,
  rejectAppend,
  type VerificationRequest,
} from '../storage/logs.ts';
import type { TierStates } from './follower/tier-start.ts';
import { ImportedLog } from './imported-log.ts';
import { type LeaderEnvironment, Leadership } from './leader/leadership.ts';
import { PartitionCommits } from './leader/partition-commits.ts';
import type { PartitionState } from './partition-state.ts';
import {
  type FetchingFollower,
  type FetchParams,
  failedRead,
  type PartitionFetch,
  type ReadLimits,
  type ReadResult,
} from './reads/partition-fetch.ts';
import { outlineOf } from './reads/partition-outline.ts';
import { PartitionReader } from './reads/partition-reader.ts';
import { ClientTraffic, TopicStatistics } from './statistics.ts';
import { NO_THROTTLE, type PartitionThrottle } from './throttle.ts';

export interface PartitionOptions {
  readonly topicId: Uuid;
  readonly log: Log;
  readonly brokerId: BrokerId;
  readonly state: PartitionState;
  readonly minInSyncReplicas: MinIsrSetting;
  /** From the checkpoint of the previous run. Default: the start of the log. */
  readonly highWatermark?: Offset;
  readonly throttle?: PartitionThrottle;
  /** Shared by all partitions of the topic. */
  readonly statistics?: TopicStatistics;
  /** Set unless the replica is new. Its log may have lost its tail while the broker was down. */
  readonly endChecks?: EndChecker | undefined;
}

/** Decides when a replica that may have lost the tail of its log can become leader. */
export interface EndChecker {
  /** Called for an elected replica that has not been in sync with another one since startup. */
  isNeeded(state: PartitionState, log: Log): boolean;
  /** Later calls `leadAfterCheck`, unless `end` comes first. */
  begin(partition: Partition): void;
  recordFetch(partition: Partition, follower: FetchingFollower, fetch: PartitionFetch): void;
  end(partition: Partition): void;
}

export type Role = 'follower' | 'checking' | 'leader';
export type AppendOptions = Omit<LeaderAppendOptions, 'leaderEpoch'>;
export type Verified = NonNullable<AppendOptions['verification']>;
type LeadershipListener = (isLeader: boolean, leaderEpoch: LeaderEpoch) => void;

const NO_BATCHES = Buffer.alloc(0);

export class Partition {
  readonly topic: string;
  readonly partition: number;
  readonly topicId: Uuid;
  readonly commits: PartitionCommits;
  readonly reader: PartitionReader;
  readonly imported: ImportedLog = new ImportedLog(this);
  /** Set while the partition is tiered. */
  tier: TierStates | undefined;
  #log: Log;
  readonly #brokerId: BrokerId;
  readonly #environment: LeaderEnvironment;
  #leadershipListeners: Set<LeadershipListener> | undefined;
  #state: PartitionState;
  #role: Role = 'follower';
  #leadership: Leadership | undefined;
  /** Set until this replica has been the leader, or in sync with another replica. */
  #endChecks: EndChecker | undefined;
  throttle: PartitionThrottle;
  readonly traffic = new ClientTraffic();
  readonly #statistics: TopicStatistics;
  /** The partition is no longer assigned to this broker. */
  #isRemoved = false;

  constructor(options: PartitionOptions, environment: LeaderEnvironment) {
    this.topic = options.log.topic;
    this.partition = options.log.partition;
    this.topicId = options.topicId;
    this.#log = options.log;
    this.commits = new PartitionCommits(this, options.minInSyncReplicas, environment);
    this.reader = new PartitionReader(this, environment.logger);
    this.#brokerId = options.brokerId;
    this.#environment = environment;
    this.throttle = options.throttle ?? NO_THROTTLE;
    this.#statistics = options.statistics ?? new TopicStatistics();
    const { startOffset, endOffset } = this.log;
    const committed = this.log.isAttached ? endOffset : (options.highWatermark ?? 0);
    this.log.updateHighWatermark(Math.min(Math.max(committed, startOffset), endOffset));
    this.#listenTo(this.log);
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
    this.commits.committedTo = Math.min(this.commits.committedTo, log.endOffset);
    if (log.nextOffset < (this.#leadership?.epochStartOffset ?? 0)) this.#leadership?.forgetInheritance();
    this.#log = log;
    this.#listenTo(log);
    this.reader.wakeAll(0);
  }

  #listenTo(log: Log): void {
    log.writes.listener = this.commits;
    log.onTrim(() => {
      this.commits.onTrimmed();
      // Idle fetches must read the offsets again, but have no reason to respond earlier.
      this.reader.wakeAll(0);
    });
  }

  /** The latest known state, including changes that the controller confirmed to this leader. */
  get state(): PartitionState {
    return this.#leadership?.state ?? this.#state;
  }

  get role(): Role {
    return this.#role;
  }

  get isLeader(): boolean {
    return this.#role === 'leader';
  }

  /** Undefined unless this broker leads the partition. */
  get leadership(): Leadership | undefined {
    return this.#leadership;
  }

  /** Whether this replica is in the ISR, as far as this broker knows. */
  get isInSync(): boolean {
    return this.state.inSyncReplicas.includes(this.#brokerId);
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

  outline(): PartitionOutline | undefined {
    return outlineOf(this);
  }

  get policy(): TopicPolicy {
    return this.log.config.policy;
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
    this.reader.noteChange();
    const isNewEpoch = state.leaderEpoch !== known.leaderEpoch;
    if (this.#canLead(state)) this.#takeLead(state, { isNewEpoch });
    else this.#stopLeading(state, ErrorCode.NOT_LEADER_OR_FOLLOWER);
    if (state.inSyncReplicas.length > 1 && state.inSyncReplicas.includes(this.#brokerId)) this.#forgetEndChecks();
    if (isNewEpoch) this.#leadershipChanged();
  }

  #takeLead(state: PartitionState, { isNewEpoch }: { readonly isNewEpoch: boolean }): void {
    if (this.#role === 'checking' && !isNewEpoch) {
      this.#state = state;
      return;
    }
    if (this.#endChecks?.isNeeded(state, this.log)) {
      this.reader.checkedEnd = this.log.endOffset;
      // If another broker was the leader, then an operator or that leader's own check has chosen this replica.
      if (this.#state.leader < 0 || this.#state.leader === this.#brokerId) {
        this.#state = state;
        this.#role = 'checking';
        this.#endChecks.begin(this);
        return;
      }
    }
    this.#lead(state, { isNewEpoch });
  }

  /** Called by `EndChecker` when no other replica has more records, or none that has can become leader. */
  leadAfterCheck(): void {
    if (this.#canLead(this.#state)) this.#lead(this.#state, { isNewEpoch: true });
    else this.#forgetEndChecks();
    this.#leadershipChanged();
  }

  #endCheck(): void {
    this.#endChecks?.end(this);
    if (this.#role === 'checking') this.#role = 'follower';
  }

  #forgetEndChecks(): void {
    this.#endCheck();
    this.#endChecks = undefined;
  }

  #lead(state: PartitionState, { isNewEpoch }: { readonly isNewEpoch: boolean }): void {
    this.#forgetEndChecks();
    // If this broker missed an epoch, another broker led in it and followers may have truncated their logs.
    const isNewLeader = this.#leadership === undefined || state.leaderEpoch > this.#state.leaderEpoch + 1;
    const previous = this.#state;
    this.#state = state;
    this.#role = 'leader';
    this.log.tails.release();
    this.#leadership ??= new Leadership(
      { topic: this.topic, partition: this.partition, topicId: this.topicId, brokerId: this.#brokerId },
      state,
      this.#environment,
      () => {
        this.reader.noteChange();
        this.commits.advance();
      },
    );
    this.#leadership.update(state);
    if (isNewEpoch || isNewLeader) this.commits.beginEpoch(this.#leadership, { isNewLeader });
    if (previous.leader >= 0 && previous.leader !== this.#brokerId) {
      const isPrefix = this.commits.matchedEpoch === state.leaderEpoch - 1;
      this.#leadership.inherit(isPrefix ? previous.leader : undefined);
    }
    this.log.appender.skipLostOffsets(state.leaderEpoch);
    this.commits.advance();
  }

  /** Responds to waiting requests with `errorCode`. */
  #stopLeading(state: PartitionState, errorCode: ErrorCode): void {
    this.#state = state;
    this.#endCheck();
    this.#leadership?.end();
    this.#leadership = undefined;
    this.#role = 'follower';
    this.commits.committedTo = 0;
    this.commits.failWaits(errorCode);
  }

  /**
   * Checks the batches and assigns their offsets before it returns, so records are in the order of the calls. With
   * `requiredAcks` -1 it fails if fewer than min.insync.replicas are in sync. The write may follow later, from a copy:
   * the caller can use `batches` again immediately.
   */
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
      return rejectAppend(ErrorCode.NOT_LEADER_OR_FOLLOWER, 'this broker is not the leader of the partition');
    }
    const { writeRejection, isInternal } = this.policy;
    if (writeRejection !== undefined && !(this.policy.takesMarkers && options.origin === 'coordinator')) {
      if (writeRejection.isTemporary) this.log.producers.expectRetry(batches);
      // A transaction on an earlier topic with this name may end now. Its coordinator would retry the marker forever.
      else if (options.origin === 'coordinator' && isControl(attributes(batches, 0)))
        return this.log.appender.appendAsFollower(NO_BATCHES);
      return rejectAppend(writeRejection.errorCode, writeRejection.message);
    }
    // Produce has checked this, with Kafka's exception for one client id.
    if (isInternal && options.origin === 'client' && options.produceVersion === undefined) {
      return rejectAppend(ErrorCode.INVALID_TOPIC_EXCEPTION, 'clients cannot write to an internal topic');
    }
    const minIsr = leadership.effectiveMinIsr(this.commits.minInSyncReplicas);
    const inSyncCount = leadership.inSync.committed.length;
    if (requiredAcks === -1 && inSyncCount < minIsr) {
      this.log.producers.expectRetry(batches);
      // On NOT_ENOUGH_REPLICAS, librdkafka assumes that the batch was never written, and sends it with a new producer epoch.
      return rejectAppend(
        this.log.producers.hasAppended(batches)
          ? ErrorCode.NOT_ENOUGH_REPLICAS_AFTER_APPEND
          : ErrorCode.NOT_ENOUGH_REPLICAS,
        `${inSyncCount} replicas are in sync, min.insync.replicas is ${minIsr}`,
      );
    }
    const skipsReplicas = requiredAcks !== -1 && options.origin === 'client' && leadership.followers.length > 0;
    if (skipsReplicas && this.#environment.isDraining?.()) {
      this.log.producers.expectRetry(batches);
      return rejectAppend(ErrorCode.NOT_LEADER_OR_FOLLOWER, 'this broker is shutting down');
    }
    const { origin, produceVersion, transactionVersion, verification, prepared } = options;
    const { leaderEpoch } = leadership.state;
    // Callers pass options of several shapes. Spreading them would take V8 longer than the rest of a small append.
    const asLeader = { leaderEpoch, origin, produceVersion, transactionVersion, verification, prepared };
    assert(this.log.nextOffset >= this.commits.committedTo, 'an append does not replace committed records');
    // A coordinator updates its state at the append, and must reload it if the write fails later.
    const outcome = this.log.appender.appendAsLeader(batches, asLeader, origin === 'client' ? 'batched' : 'soon');
    if (skipsReplicas && outcome.ok) leadership.leaderAckEndOffset = this.log.nextOffset;
    // Callers copy the code of a rejection into their response, where a missing one would mean success.
    assert(outcome.ok || Boolean(outcome.errorCode), 'a refused append has an error');
    if (!outcome.ok && outcome.errorCode === ErrorCode.KAFKA_STORAGE_ERROR) this.commits.handOver();
    return outcome;
  }

  /** Undefined if `append` would not decompress, scan or compress the records of this client batch. */
  costOf(batch: Buffer): CostlyBatch | undefined {
    return this.#leadership === undefined ? undefined : this.log.appender.costOf(batch);
  }

  /** Call before a producer begins a transaction (KIP-890), and append with the result. */
  beginVerification(request: VerificationRequest): Verified | AppendRejected {
    const { writeRejection } = this.policy;
    if (writeRejection?.isTemporary === false) return rejectAppend(writeRejection.errorCode, writeRejection.message);
    return this.log.producers.beginVerification(request);
  }

  /** Whether an append from this producer would add an entry to the log's producer state. */
  wouldAddProducer(producerId: number): boolean {
    return this.isLeader && !this.log.producers.knows(producerId);
  }

  /** Returns an error if the client expects another leader epoch (KIP-320), or if this broker may not respond. */
  checkLeaderEpoch(currentLeaderEpoch: LeaderEpoch, { allowsFollowers = false } = {}): ErrorCode {
    if (this.#isRemoved) return ErrorCode.NOT_LEADER_OR_FOLLOWER;
    const { leaderEpoch } = this.#state;
    if (currentLeaderEpoch !== -1 && currentLeaderEpoch !== leaderEpoch) {
      return currentLeaderEpoch < leaderEpoch ? ErrorCode.FENCED_LEADER_EPOCH : ErrorCode.UNKNOWN_LEADER_EPOCH;
    }
    return this.#leadership !== undefined || allowsFollowers ? ErrorCode.NONE : ErrorCode.NOT_LEADER_OR_FOLLOWER;
  }

  /** Finds the records that answer a fetch. Those in remote storage become readable when they are downloaded. */
  read(fetch: PartitionFetch, params: FetchParams, limits: ReadLimits): ReadResult {
    const isChecking = this.#role === 'checking';
    if (isChecking && params.follower !== undefined) this.#endChecks?.recordFetch(this, params.follower, fetch);
    const result = isChecking ? failedRead(ErrorCode.NOT_LEADER_OR_FOLLOWER) : this.reader.fetch(fetch, params, limits);
    if (!limits.isRetry) this.#statistics.fetchRequests++;
    if (result.errorCode !== ErrorCode.NONE) this.#statistics.failedFetchRequests++;
    return result;
  }

  /** Calls `listener` after each new leader epoch, and when the partition is removed or goes offline. */
  onLeadershipChange(listener: LeadershipListener): () => void {
    this.#leadershipListeners ??= new Set();
    this.#leadershipListeners.add(listener);
    return () => this.#leadershipListeners?.delete(listener);
  }

  /** The partition is no longer assigned to this broker. */
  markRemoved(): void {
    this.#isRemoved = true;
    this.#stopLeading({ ...this.#state, leader: -1 }, ErrorCode.NOT_LEADER_OR_FOLLOWER);
    this.#leadershipChanged();
  }

  /** The log directory failed. */
  markOffline(): void {
    this.#stopLeading({ ...this.#state, leader: -1 }, ErrorCode.KAFKA_STORAGE_ERROR);
    this.#leadershipChanged();
  }

  #leadershipChanged(): void {
    for (const listener of this.#leadershipListeners ?? []) listener(this.isLeader, this.#state.leaderEpoch);
    // Waiting fetches must check the leader epoch again.
    this.reader.wakeAll();
  }
}
