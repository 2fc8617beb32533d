/**
 * The state of a partition that only its leader has: the progress of the followers and the in-sync replicas (ISR). Proposes
 * changes of the ISR to the controller and applies them when the controller has committed them.
 */

import { assert } from '../../../common/base/assert.ts';
import type { Clock } from '../../../common/base/clock.ts';
import type { Logger } from '../../../common/base/logging/logger.ts';
import type { BrokerId, Offset } from '../../../common/base/units.ts';
import type { Uuid } from '../../../common/base/uuid.ts';
import { ErrorCode, errorName } from '../../../common/protocol/error-codes.ts';
import { type MinIsrSetting, minIsrOf } from '../../config/min-isr.ts';
import { countedReplicas, type PartitionState } from '../partition-state.ts';
import type { BusyFollowers } from './busy-followers.ts';
import { type FollowerPosition, FollowerProgress } from './follower-progress.ts';
import { InSyncReplicas, type PendingChange } from './in-sync-replicas.ts';
import { type IsrOutcome, type IsrProposals, isCertainlyNotApplied } from './isr-proposals.ts';

/** What a leader needs to know about brokers. */
export interface ReplicaBrokers {
  /** The epoch of this broker's registration. */
  localBrokerEpoch(): number;
  /** The epoch of a broker's registration; undefined if it is not registered. */
  epochOf(brokerId: BrokerId): number | undefined;
  /** Whether the broker is registered, not fenced and not shutting down. */
  isActive(brokerId: BrokerId): boolean;
}

export interface LeaderEnvironment {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly brokers: ReplicaBrokers;
  readonly proposals: IsrProposals;
  /** replica.lag.time.max.ms */
  readonly lagTimeMaxMs: () => number;
  /** How long an in-sync follower that is behind the leader may go without a fetch; infinity for no limit. */
  readonly silenceMaxMs: () => number;
  readonly busyFollowers: BusyFollowers;
  /** Whether a graceful shutdown has begun; see `drainLeaders`. */
  readonly isDraining?: () => boolean;
  /** Called when the controller has committed a change that this leader proposed. */
  readonly onIsrChange?: (kind: PendingChange['kind']) => void;
  /** Called when the controller has rejected these brokers as successors. */
  readonly onHandoverRejected?: (successors: readonly BrokerId[]) => void;
}

export interface LedPartition {
  readonly topic: string;
  readonly partition: number;
  readonly topicId: Uuid;
  readonly brokerId: BrokerId;
}

/** The offsets of the leader's log. */
export interface LogOffsets {
  readonly endOffset: Offset;
  readonly highWatermark: Offset;
}

/** What a newly elected leader knows about the records that are already in its log. */
interface Inheritance {
  /** The previous leader, if this log is a prefix of its log. */
  readonly predecessor: BrokerId | undefined;
  /** Until the records are committed, another replica can become electable only by copying them. */
  readonly electable: readonly BrokerId[];
}

interface ShrinkOptions {
  readonly wasStalled?: boolean;
  readonly minInSyncReplicas?: MinIsrSetting;
}

const UNKNOWN_EPOCH = -1;
/** The time between two attempts to leave the ISR. */
const LEAVE_RETRY_MS = 1000;
const UNSUPPORTED_LEAVE_RETRY_MS = 60_000;

export class Leadership {
  readonly #partition: LedPartition;
  readonly #environment: LeaderEnvironment;
  readonly #onCommitted: () => void;
  #inSync: InSyncReplicas;
  #followers: FollowerProgress[] = [];
  #state: PartitionState;
  #countedReplicas: number;
  #stateFromResponse: PartitionState | undefined;
  #nextLeaveMs = 0;
  #inheritance: Inheritance | undefined;
  /** The end of the log at the start of this leader epoch. */
  epochStartOffset: Offset = 0;
  /** The end offset of the last batch that was acknowledged without waiting for replication (acks=0 or acks=1). */
  leaderAckEndOffset: Offset = 0;

  /** Calls `onCommitted` when the controller has committed a change that this leader proposed. */
  constructor(partition: LedPartition, state: PartitionState, environment: LeaderEnvironment, onCommitted: () => void) {
    this.#partition = partition;
    this.#environment = environment;
    this.#onCommitted = onCommitted;
    this.#state = state;
    this.#countedReplicas = countedReplicas(state);
    this.#inSync = new InSyncReplicas(state.inSyncReplicas);
    this.#updateFollowers(state);
  }

  /** The latest known state, including changes that the controller confirmed to this leader. */
  get state(): PartitionState {
    return this.#state;
  }

  get inSync(): InSyncReplicas {
    return this.#inSync;
  }

  get followers(): readonly FollowerProgress[] {
    return this.#followers;
  }

  /** How many replicas must be in sync to commit a record. It never depends on what other brokers advertise. */
  effectiveMinIsr(minInSyncReplicas: MinIsrSetting): number {
    return minIsrOf(minInSyncReplicas, this.#countedReplicas);
  }

  /** Applies a state from the metadata. A higher partition epoch shows that the pending change was committed or rejected. */
  update(state: PartitionState): void {
    assert(state.leader === this.#partition.brokerId, 'this broker is the leader');
    assert(state.leaderEpoch >= this.#state.leaderEpoch, 'the leader epoch of a leader only grows');
    assert(state.partitionEpoch >= this.#state.partitionEpoch, 'the partition epoch of a leader only grows');
    const isLater = state.partitionEpoch > this.#state.partitionEpoch;
    if (state.replicas !== this.#state.replicas || state.directories !== this.#state.directories) {
      this.#updateFollowers(state);
    }
    for (const follower of this.#followers)
      follower.wasInSync ||= this.#state.inSyncReplicas.includes(follower.brokerId);
    this.#state = state;
    // The controller's response to a shrink does not tell whether the removed replica has become eligible.
    this.#countedReplicas = countedReplicas(state, (id) => this.follower(id)?.wasInSync === true);
    const { pending } = this.#inSync;
    // The metadata can arrive before the controller's response.
    if (isLater && pending !== undefined && isResultOf(pending, state)) this.#report(pending);
    if (isLater || pending === undefined) this.#inSync.commit(state.inSyncReplicas);
  }

  beginEpoch(leaderEndOffset: Offset, { isNewLeader }: { readonly isNewLeader: boolean }): void {
    if (isNewLeader || leaderEndOffset !== this.epochStartOffset) this.forgetInheritance();
    this.epochStartOffset = leaderEndOffset;
    const nowMs = this.#environment.clock.monotonicMs();
    for (const follower of this.#followers) {
      const inSync = this.#state.inSyncReplicas.includes(follower.brokerId);
      follower.reset({ isNewLeader, inSync, leaderEndOffset }, nowMs);
    }
  }

  /** Call after `beginEpoch` if this broker was previously a follower. */
  inherit(predecessor: BrokerId | undefined): void {
    const { inSyncReplicas, eligibleLeaderReplicas = [] } = this.#state;
    this.#inheritance = { predecessor, electable: [...inSyncReplicas, ...eligibleLeaderReplicas] };
  }

  forgetInheritance(): void {
    this.#inheritance = undefined;
  }

  /**
   * How far the records of earlier epochs are committed while too few replicas are in sync. A follower learns the high
   * watermark late, so those records may have been acknowledged. They are safe if min.insync.replicas replicas have
   * them, including every electable replica.
   */
  inheritedEndOffset(minInSyncReplicas: MinIsrSetting): Offset {
    if (this.#inheritance === undefined) return 0;
    const { predecessor, electable } = this.#inheritance;
    let end = this.epochStartOffset;
    let copies = 1;
    for (const { brokerId, endOffset } of this.#followers) {
      if (brokerId !== predecessor && !electable.includes(brokerId)) continue;
      if (brokerId !== predecessor) end = Math.min(end, endOffset);
      copies++;
    }
    return copies >= this.effectiveMinIsr(minInSyncReplicas) ? end : 0;
  }

  #updateFollowers({ replicas, directories }: PartitionState): void {
    const known = this.#followers;
    this.#followers = replicas
      .filter((id) => id !== this.#partition.brokerId)
      .map((id) => known.find(({ brokerId }) => brokerId === id) ?? new FollowerProgress(id));
    for (const follower of this.#followers) {
      const id = directories?.[replicas.indexOf(follower.brokerId)];
      follower.disk = id === undefined ? undefined : this.#environment.busyFollowers.disk(follower.brokerId, id);
    }
  }

  follower(brokerId: BrokerId): FollowerProgress | undefined {
    const followers = this.#followers;
    for (let index = 0; index < followers.length; index++) {
      if (followers[index]!.brokerId === brokerId) return followers[index];
    }
    return undefined;
  }

  /** Returns false and records nothing if the broker has registered again since it sent the fetch. */
  recordFetch(
    follower: FollowerProgress,
    position: FollowerPosition,
    brokerEpoch: number,
    log: LogOffsets,
    minInSyncReplicas: MinIsrSetting = 1,
  ): boolean {
    if (this.hasRegisteredAgain(follower.brokerId, brokerEpoch)) return false;
    const { clock, busyFollowers } = this.#environment;
    const nowMs = clock.monotonicMs();
    if (follower.recordFetch(position, brokerEpoch, log.endOffset, nowMs))
      busyFollowers.record(follower.brokerId, nowMs);
    if (this.#canJoinIsr(follower, log, minInSyncReplicas)) {
      assert(this.#state.replicas.includes(follower.brokerId), 'only a replica joins the ISR');
      this.#propose({ kind: 'expand', members: [...this.#inSync.committed, follower.brokerId] });
    }
    return true;
  }

  hasRegisteredAgain(brokerId: BrokerId, brokerEpoch = UNKNOWN_EPOCH): boolean {
    return brokerEpoch !== UNKNOWN_EPOCH && (this.#environment.brokers.epochOf(brokerId) ?? brokerEpoch) > brokerEpoch;
  }

  /** Returns the lowest log end offset of the replicas that are in the ISR or may be joining it. */
  committedEndOffset(leaderEndOffset: Offset): Offset {
    const followers = this.#followers;
    if (followers.length === 0) return leaderEndOffset;
    let committed = leaderEndOffset;
    for (let index = 0; index < followers.length; index++) {
      const follower = followers[index]!;
      if (follower.endOffset >= committed) continue;
      if (this.isAwaited(follower, leaderEndOffset)) committed = follower.endOffset;
    }
    return committed;
  }

  /** Whether the high watermark waits for this follower. */
  isAwaited(follower: FollowerProgress, leaderEndOffset: Offset): boolean {
    return this.#inSync.maximal.includes(follower.brokerId) || this.#isAboutToJoin(follower, leaderEndOffset);
  }

  /** How many records below `leaderAckEndOffset` would be lost if the controller elected the worst running candidate now. */
  unreplicatedRecords({ endOffset, highWatermark }: LogOffsets): number {
    let missing = 0;
    for (const follower of this.#followers) {
      if (!this.#environment.brokers.isActive(follower.brokerId)) continue;
      if (!this.isAwaited(follower, endOffset) && !this.#state.eligibleLeaderReplicas?.includes(follower.brokerId))
        continue;
      missing = Math.max(missing, this.leaderAckEndOffset - Math.max(follower.endOffset, highWatermark));
    }
    return missing;
  }

  /**
   * The high watermark waits for a follower that keeps up, although it is not in sync yet. Otherwise the high watermark could
   * always be ahead of the follower, which could then never join.
   */
  #isAboutToJoin(follower: FollowerProgress, leaderEndOffset: Offset): boolean {
    const { clock, lagTimeMaxMs, silenceMaxMs } = this.#environment;
    const nowMs = clock.monotonicMs();
    if (!follower.isCaughtUp(leaderEndOffset, nowMs, lagTimeMaxMs())) return false;
    return !follower.isSilent(nowMs, silenceMaxMs()) && this.#isEligible(follower);
  }

  /** Fetches from before a restart of the broker do not make it eligible for the ISR (KIP-903). */
  #isEligible({ brokerId, brokerEpoch }: FollowerProgress): boolean {
    const { brokers } = this.#environment;
    if (!brokers.isActive(brokerId)) return false;
    return brokerEpoch === UNKNOWN_EPOCH || brokerEpoch === brokers.epochOf(brokerId);
  }

  /**
   * The follower must have reached the start of this leader epoch. Records between the high watermark and that offset may have
   * been committed by the previous leader.
   *
   * Below min.insync.replicas the high watermark is frozen while acks=1 writes continue, so reaching it proves nothing
   * (KAFKA-19996). The follower must then have reached a recent end of the log. Under steady load it never reaches the current one.
   */
  #canJoinIsr(follower: FollowerProgress, log: LogOffsets, minInSyncReplicas: MinIsrSetting): boolean {
    const { brokerId, endOffset } = follower;
    if (this.#inSync.pending !== undefined || this.#inSync.committed.includes(brokerId)) return false;
    if (endOffset < log.highWatermark || endOffset < this.epochStartOffset || !this.#isEligible(follower)) return false;
    const { clock, lagTimeMaxMs, silenceMaxMs, isDraining } = this.#environment;
    if (endOffset < this.leaderAckEndOffset && isDraining?.()) return false;
    if (this.#inSync.committed.length >= this.effectiveMinIsr(minInSyncReplicas)) return true;
    return follower.isCaughtUp(log.endOffset, clock.monotonicMs(), Math.min(lagTimeMaxMs(), silenceMaxMs()));
  }

  /** Whether every replica has all records, and they are committed. Then time alone changes nothing. */
  isIdle({ endOffset, highWatermark }: LogOffsets): boolean {
    if (highWatermark !== endOffset || this.#inSync.committed.length !== this.#followers.length + 1) return false;
    for (const follower of this.#followers) if (follower.endOffset !== endOffset) return false;
    return true;
  }

  /**
   * Proposes an ISR without followers that lag. A follower that is silent while producers wait for it is removed sooner, but
   * not if this broker was stalled: then it could not receive the fetches. It also stays if fewer than min.insync.replicas
   * would remain, because its removal would commit nothing.
   */
  maybeShrinkIsr(
    { endOffset, highWatermark }: LogOffsets,
    { wasStalled = false, minInSyncReplicas = 1 }: ShrinkOptions = {},
  ): void {
    if (this.#inSync.pending !== undefined) return;
    const nowMs = this.#environment.clock.monotonicMs();
    const lagTimeMaxMs = this.#environment.lagTimeMaxMs();
    const silenceMaxMs = wasStalled ? Number.POSITIVE_INFINITY : this.#environment.silenceMaxMs();
    const { committed } = this.#inSync;
    let lagging = committed.filter((id) => {
      if (id === this.#partition.brokerId) return false;
      const follower = this.follower(id);
      if (follower === undefined || !follower.isCaughtUp(endOffset, nowMs, lagTimeMaxMs)) return true;
      if (follower.endOffset >= endOffset) return false;
      follower.recordBehind();
      return follower.isSilent(nowMs, silenceMaxMs, this.#environment.busyFollowers.lastBusyMs(id));
    });
    if (committed.length - lagging.length < this.effectiveMinIsr(minInSyncReplicas)) {
      lagging = lagging.filter((id) => this.follower(id)?.isCaughtUp(endOffset, nowMs, lagTimeMaxMs) !== true);
    }
    if (lagging.length === 0) return;
    const ends = lagging.map((id) => this.follower(id)?.endOffset ?? -1);
    this.#log('Shrinking ISR because followers are lagging', { lagging, ends, endOffset, highWatermark });
    this.#propose({ kind: 'shrink', members: this.#inSync.committed.filter((id) => !lagging.includes(id)) });
  }

  /**
   * Proposes an ISR without this broker, because it cannot write, for example to a full disk. The controller then elects
   * another leader. Does nothing if too few other replicas are in sync.
   */
  leaveIsr(minInSyncReplicas: MinIsrSetting): void {
    const members = this.#inSync.committed.filter((id) => id !== this.#partition.brokerId);
    if (members.length < this.effectiveMinIsr(minInSyncReplicas)) return;
    this.#handOverTo(members, 'Handing over leadership because this broker cannot write to the log');
  }

  /**
   * Gives up leadership if all running followers are `cutOff`, and one of them has every committed record. Returns the proposed
   * successors. Each was in sync under this leader, so leadership cannot bounce between brokers that cannot reach each other.
   */
  leaveIfUnreachable(cutOff: ReadonlySet<BrokerId>, { highWatermark }: LogOffsets): readonly BrokerId[] {
    const running = this.#followers.filter(({ brokerId }) => this.#environment.brokers.isActive(brokerId));
    if (!running.every(({ brokerId }) => cutOff.has(brokerId))) return [];
    let successors = running.filter(({ brokerId }) => this.#inSync.committed.includes(brokerId));
    // An eligible replica (KIP-966) has all committed records too, but could lack hours of acks=1 writes.
    if (this.#inSync.committed.length === 1 && this.#isMetadataCurrent() && this.leaderAckEndOffset <= highWatermark) {
      successors = running.filter(
        ({ brokerId, wasInSync }) => wasInSync && this.#state.eligibleLeaderReplicas?.includes(brokerId),
      );
    }
    const members = successors.map(({ brokerId }) => brokerId);
    this.#handOverTo(members, 'Handing over leadership because no follower can reach this broker');
    return members;
  }

  /** The controller's response to a proposal does not include the eligible replicas. */
  #isMetadataCurrent(): boolean {
    return this.#state !== this.#stateFromResponse;
  }

  #handOverTo(members: readonly BrokerId[], message: string): void {
    const nowMs = this.#environment.clock.monotonicMs();
    if (members.length === 0 || this.#inSync.pending !== undefined || nowMs < this.#nextLeaveMs) return;
    this.#nextLeaveMs = nowMs + LEAVE_RETRY_MS;
    this.#log(message, { members });
    this.#propose({ kind: 'shrink', members });
  }

  #propose(change: PendingChange): void {
    this.#inSync.propose(change);
    const { leaderEpoch, partitionEpoch } = this.#state;
    const { topicId, partition } = this.#partition;
    this.#environment.proposals.submit({
      topicId,
      partition,
      leaderEpoch,
      partitionEpoch,
      members: change.members.map((brokerId) => ({ brokerId, brokerEpoch: this.#brokerEpochOf(brokerId) })),
      isHandover: this.#isHandover(change),
      canWait: change.kind === 'expand' && change.members.length > 2,
      isWanted: () => this.#inSync.pending === change,
      settle: (outcome) => this.#settle(change, outcome),
    });
  }

  #isHandover({ members }: PendingChange): boolean {
    return !members.includes(this.#partition.brokerId);
  }

  /** Unknown for a member that has not fetched yet. The controller itself notices if that broker has restarted. */
  #brokerEpochOf(brokerId: BrokerId): number {
    if (brokerId === this.#partition.brokerId) return this.#environment.brokers.localBrokerEpoch();
    return this.follower(brokerId)?.brokerEpoch ?? UNKNOWN_EPOCH;
  }

  #settle(change: PendingChange, outcome: IsrOutcome): void {
    if (this.#inSync.pending !== change) return;
    if (outcome.errorCode === ErrorCode.NEW_LEADER_ELECTED) {
      this.#log('The controller changed the in-sync replicas and elected another leader', { members: change.members });
      return;
    }
    if (outcome.errorCode !== ErrorCode.NONE) {
      // After other errors the change may have been committed. It stays pending until the metadata shows the outcome.
      if (this.#isHandover(change)) this.#withdrawHandover(change, outcome.errorCode);
      else if (isCertainlyNotApplied(outcome.errorCode)) this.#inSync.withdraw();
      const error = errorName(outcome.errorCode);
      this.#log('The controller rejected a change of the in-sync replicas', { members: change.members, error });
      return;
    }
    const { leaderEpoch, partitionEpoch, inSyncReplicas } = outcome;
    if (leaderEpoch !== this.#state.leaderEpoch || partitionEpoch < this.#state.partitionEpoch) return;
    this.#stateFromResponse = { ...this.#state, partitionEpoch, inSyncReplicas };
    this.update(this.#stateFromResponse);
    this.#onCommitted();
  }

  /** The backoff starts with the rejection, so that even with a slow controller the ISR can shrink between two attempts. */
  #withdrawHandover({ members }: PendingChange, errorCode: ErrorCode): void {
    // Kafka's controllers see an empty ISR.
    const isUnsupported = errorCode === ErrorCode.INVALID_REQUEST;
    if (!isUnsupported && !isCertainlyNotApplied(errorCode)) return;
    const { clock, onHandoverRejected } = this.#environment;
    this.#inSync.withdraw();
    this.#nextLeaveMs = clock.monotonicMs() + (isUnsupported ? UNSUPPORTED_LEAVE_RETRY_MS : LEAVE_RETRY_MS);
    onHandoverRejected?.(members);
  }

  #report({ kind, members }: PendingChange): void {
    this.#environment.onIsrChange?.(kind);
    if (kind === 'expand') this.#log('Expanded ISR: a follower has caught up', { follower: members.at(-1) });
  }

  /** Call when this broker stops leading the partition. Discards any pending change. */
  end(): void {
    this.#inSync.withdraw();
  }

  #log(message: string, fields: Readonly<Record<string, unknown>>): void {
    const { topic, partition } = this.#partition;
    this.#environment.logger.info(message, { topic, partition, ...fields });
  }
}

/** Other members can differ, for example if the change has completed a reassignment. */
function isResultOf({ kind, members }: PendingChange, { inSyncReplicas }: PartitionState): boolean {
  return kind === 'expand'
    ? inSyncReplicas.includes(members.at(-1)!)
    : inSyncReplicas.every((id) => members.includes(id));
}
