/** Commits offsets, and finds the offsets at which partitions start. */

import type { Timer } from '../../../common/base/clock.ts';
import { SluiceError } from '../../../common/base/errors.ts';
import { type LeaderEpoch, type Offset, partitionName, type TopicPartition } from '../../../common/base/units.ts';
import { ErrorCode, errorName } from '../../../common/protocol/error-codes.ts';
import type { Stall } from '../../base/contact.ts';
import { debug, listPartitions } from '../../base/debug.ts';
import { describeFailure } from '../../base/describe-failure.ts';
import {
  asSluiceError,
  brokerError,
  isUnknownTopic,
  mayRetry,
  permanent,
  permanentBrokerError,
  temporary,
} from '../../base/errors.ts';
import type { Cluster, RetryingOptions } from '../../cluster/cluster.ts';
import {
  type CommittedOffset,
  isOfReplacedTopic,
  type MemberIdentity,
  type OffsetToCommit,
  refreshTopics,
} from '../../cluster/committed-offsets.ts';
import type { CoordinatorLink } from '../../cluster/coordinator-link.ts';
import { listOffsetsAt } from '../../cluster/list-offsets.ts';
import type { ConsumedOffsets } from '../../cluster/transactional-consumer.ts';
import { type AssignedPartition, offsetsToCommit } from '../assignment/assigned-partition.ts';
import type { AssignedPartitions } from '../assignment/assigned-partitions.ts';
import type { InitialPartitions } from '../assignment/initial-partitions.ts';
import type { CommitCounters } from '../consumer-counters.ts';
import { publish, publishCommitted } from '../consumer-events.ts';
import type { ResolvedConsumerOptions } from '../consumer-options.ts';
import { findStableEnds, type StableEnd } from '../fetching/stable-ends.ts';
import { resolveReset } from '../fetching/start-position.ts';
import { type GroupMembership, NO_MEMBER } from '../group/membership.ts';
import { commitOffsets, fetchCommitted } from './commit-requests.ts';
import type { FailedWrites } from './failed-writes.ts';
import { OutputBarrier } from './output-barrier.ts';
import { PendingCommits, type PendingOffset } from './pending-commits.ts';

/**
 * Errors that are retriable as long as the member ID is unchanged. ILLEGAL_GENERATION occurs if the group starts a new
 * generation while the request is in flight.
 */
const RETRIABLE_FOR_MEMBERS = new Set<number>([
  ErrorCode.STALE_MEMBER_EPOCH,
  ErrorCode.UNSTABLE_OFFSET_COMMIT,
  ErrorCode.ILLEGAL_GENERATION,
]);
/** Errors that only say that the group has moved on. They are no outage. */
const REBALANCE_ERRORS: ReadonlySet<number> = new Set([
  ErrorCode.REBALANCE_IN_PROGRESS,
  ErrorCode.ILLEGAL_GENERATION,
  ErrorCode.UNKNOWN_MEMBER_ID,
  ErrorCode.STALE_MEMBER_EPOCH,
  ErrorCode.FENCED_MEMBER_EPOCH,
]);
/** Time limit for the last commit before partitions are revoked, because the rebalance waits for it. */
const REVOCATION_COMMIT_TIMEOUT_MS = 5000;
/** How long that commit waits for buffered output first. */
const REVOCATION_OUTPUT_TIMEOUT_MS = 5000;
/**
 * How long the application's commits wait for one rebalance. If the group's leader dies, the rebalance lasts for a session timeout,
 * and a handler that awaits its commit must not hold up its partition, or `close`, for that long.
 */
const REBALANCE_WAIT_MS = 2000;
/** A program that commits every record without awaiting would otherwise pile up retries. */
const MAX_WAITING_COMMITS = 128;

export type Lookup = Pick<RetryingOptions, 'onFailure'> & { readonly signal: AbortSignal };

export interface StartOffset extends TopicPartition {
  readonly offset: Offset;
  /** Epoch of the leader that wrote the record before the offset; -1 if it is unknown. */
  readonly leaderEpoch: LeaderEpoch;
  /** -1 if no offset is committed. */
  readonly committed: Offset;
}

interface CommitKind {
  readonly retriesInRebalance?: boolean;
  readonly isStart?: boolean;
  /** The offsets have waited for output, so they are older than any that are still waiting. */
  readonly wasHeld?: boolean;
}

interface OffsetManagerParts {
  readonly link: CoordinatorLink | undefined;
  readonly assigned: AssignedPartitions;
  readonly initial: InitialPartitions;
  readonly failedWrites: FailedWrites;
}

export class OffsetManager {
  readonly counters: CommitCounters = { commits: 0, commitMs: 0 };
  readonly #cluster: Cluster;
  readonly #options: ResolvedConsumerOptions;
  readonly #link: CoordinatorLink | undefined;
  readonly #assigned: AssignedPartitions;
  readonly #initial: InitialPartitions;
  /** The partitions for which a commit was sent, other than that of their start. */
  readonly #beyondStart = new WeakSet<AssignedPartition>();
  /** The partitions whose last commit has begun. */
  readonly #leaving = new WeakSet<AssignedPartition>();
  readonly #pending = new PendingCommits();
  readonly #barrier: OutputBarrier;
  #membership: GroupMembership | undefined;
  #timer: Timer | undefined;
  #autoCommitInFlight: Promise<void> | undefined;
  /** Whether a background commit is waiting for buffered output. */
  #isAutoCommitHeld = false;
  #waitingCommits = 0;
  /** The last generation in which a rebalance rejected a commit, and when commits stop waiting for that rebalance. */
  #rebalanceWait: { readonly epoch: number; readonly endMs: number } | undefined;

  constructor(
    cluster: Cluster,
    options: ResolvedConsumerOptions,
    { link, assigned, initial, failedWrites }: OffsetManagerParts,
  ) {
    this.#cluster = cluster;
    this.#options = options;
    this.#link = link;
    this.#assigned = assigned;
    this.#initial = initial;
    this.#barrier = new OutputBarrier(cluster, assigned, failedWrites);
  }

  /** Commits as this member from now on; undefined for partitions that are assigned manually. */
  setMembership(membership: GroupMembership | undefined): void {
    this.#membership = membership;
  }

  /** Commits processed records in the background. Calls `prepare` before each commit. */
  startAutoCommit(prepare: () => void): void {
    if (this.#timer !== undefined) return;
    this.#timer = this.#cluster.dependencies.clock.every(this.#options.autoCommitIntervalMs, () => {
      prepare();
      void this.commitProcessed();
    });
  }

  /** Runs a background commit immediately. If that has to wait for buffered output, resolves after the start offsets. Never rejects. */
  commitProcessed(): Promise<void> {
    if (this.#autoCommitInFlight !== undefined) return this.#autoCommitInFlight;
    const { all } = this.#assigned;
    if (!this.#waitsForOutput()) return this.#autoCommit(this.#dueOffsets(all));
    if (this.#dueOffsets(all).length > 0) this.#barrier.onCommitDelayed();
    if (!this.#isAutoCommitHeld) void this.#autoCommitAfterOutput();
    return this.#autoCommit(this.#startOffsets(all), { isStart: true });
  }

  #waitsForOutput(): boolean {
    return this.#options.autoCommit && !this.#barrier.isOpen;
  }

  async #autoCommitAfterOutput(): Promise<void> {
    this.#isAutoCommitHeld = true;
    const held = this.#barrier.hold(this.#dueOffsets(this.#assigned.all));
    const failure = await held.wait(Infinity);
    while (this.#autoCommitInFlight !== undefined) await this.#autoCommitInFlight;
    this.#isAutoCommitHeld = false;
    const offsets = [...held.release()].flatMap(([{ isLost }, offset]) => (isLost ? [] : offset));
    if (failure === undefined) await this.#autoCommit(offsets, { wasHeld: true });
  }

  /** A background commit is retried only at the next interval, and can miss a moving coordinator twice in a row. */
  stalls(nowMs: number): (Stall | undefined)[] {
    const action = `commit offsets of group ${this.#link?.key}`;
    const intervalMs = this.#timer === undefined ? 0 : this.#options.autoCommitIntervalMs;
    const ofPartitions = this.#assigned.all.map(({ progress }) => {
      const { commits } = progress;
      // No background commit would end the failure of a `commit()` call that had nothing new to store.
      const isSettled = progress.committed >= 0 && progress.offsetToCommit('processed') === undefined;
      if (this.#options.autoCommit && isSettled && commits.failure !== undefined) commits.reset();
      const waitMs = commits.failure === undefined || mayRetry(commits.failure) ? intervalMs : 0;
      return this.#options.autoCommit
        ? commits.stall(nowMs, action, waitMs)
        : commits.stallOnDemand(nowMs, action, waitMs);
    });
    const isDue = (): boolean => this.#dueOffsets(this.#assigned.all).length > 0;
    return [...ofPartitions, this.#barrier.stall(nowMs, action, isDue)];
  }

  /** Whether the start of a partition depends on the time, and the consumer may commit it. See `GroupStart`. */
  get commitsStart(): boolean {
    return this.#options.autoCommit && this.startDependsOnTime;
  }

  get startDependsOnTime(): boolean {
    return this.#options.offsetReset !== 'earliest' && this.#options.offsetReset !== 'none';
  }

  async stop(): Promise<void> {
    this.#timer?.cancel();
    await this.#autoCommitInFlight;
  }

  #dueOffsets(partitions: readonly AssignedPartition[]): OffsetToCommit[] {
    return offsetsToCommit(partitions, this.#options.autoCommit ? 'processed' : 'requested');
  }

  /** The offsets that keep a restart from skipping records. They cover no record, so they wait for no output. */
  #startOffsets(partitions: readonly AssignedPartition[]): OffsetToCommit[] {
    const unstarted = partitions.filter((each) => this.commitsStart && !each.isLost && this.needsStart(each));
    return offsetsToCommit(unstarted, 'start');
  }

  /** A failed commit is not retried, because the next one includes its offsets. */
  #autoCommit(offsets: readonly OffsetToCommit[], kind?: CommitKind): Promise<void> {
    if (offsets.length === 0) return Promise.resolve();
    this.#autoCommitInFlight = this.#commitOnce(offsets, kind)
      .catch((error: unknown) => publish('commit-failed', { groupId: this.#link?.key, error: asSluiceError(error) }))
      .finally(() => {
        this.#autoCommitInFlight = undefined;
      });
    return this.#autoCommitInFlight;
  }

  /** The last commit before partitions are revoked. If it fails, it publishes an event and the rebalance continues. */
  async commitRevoked(partitions: readonly TopicPartition[]): Promise<void> {
    const assigned = partitions.map((each) => this.#assigned.get(each)).filter((each) => each !== undefined);
    for (const each of assigned) this.#leaving.add(each);
    await this.#autoCommitInFlight;
    if (this.#waitsForOutput()) await this.#commitRevokedAfterOutput(assigned);
    else await this.#commitLast(assigned, (each) => this.#dueOffsets([each])[0]);
  }

  async #commitRevokedAfterOutput(assigned: readonly AssignedPartition[]): Promise<void> {
    const held = this.#barrier.hold(this.#dueOffsets(assigned));
    const error = await held.wait(REVOCATION_OUTPUT_TIMEOUT_MS);
    await this.#autoCommitInFlight;
    const offsets = held.release();
    if (error === undefined) return this.#commitLast(assigned, (each) => offsets.get(each));
    await this.#commitLast(assigned, (each) => this.#startOffsets([each])[0]);
    publish('commit-failed', { groupId: this.#link?.key, error });
    this.#warnOfRedelivery([...offsets.values()], error);
  }

  async #commitLast(
    assigned: readonly AssignedPartition[],
    dueOf: (each: AssignedPartition) => OffsetToCommit | undefined,
  ): Promise<void> {
    const offsets = assigned.flatMap((each) => this.#lastOffsetOf(each, dueOf(each)) ?? []);
    await this.tryCommit(offsets, { onGivenUp: (cause) => this.#warnOfRedelivery(offsets, cause) });
  }

  /** The deadline of `close` has passed before the last commit could begin. */
  onLastCommitSkipped(): void {
    const owned = this.#assigned.all.filter((each) => !each.isLost && !this.#leaving.has(each));
    for (const each of owned) this.#leaving.add(each);
    const unsent = new SluiceError('ABORTED', 'close() reached its timeout before the commit was sent');
    const cause = this.#autoCommitInFlight === undefined ? unsent : undefined;
    this.#warnOfRedelivery(
      owned.flatMap((each) => this.#lastOffsetOf(each, this.#dueOffsets([each])[0]) ?? []),
      cause,
    );
  }

  /** `cause` is undefined if there was no response, so the coordinator may have stored the offsets. */
  #warnOfRedelivery(offsets: readonly OffsetToCommit[], cause: unknown): void {
    const repeated = this.withoutDeletedTopics(offsets)
      .flatMap((each) => this.#assigned.get(each) ?? [])
      .filter(({ progress }) => progress.hasUncommittedRecords && !isUnknownTopic(progress.commits.failure));
    if (repeated.length === 0 || this.#cluster.outages === undefined) return;
    const why = repeated[0]!.progress.commits.failure ?? cause;
    this.#cluster.log.warn(
      `the last commit of group ${this.#link!.key} failed, so the records of ${listPartitions(repeated)} that were processed since the previous commit ${why === undefined ? 'may' : 'will'} be redelivered: ${describeFailure(why)}`,
    );
  }

  /** A `commit()` call that is waiting to retry could not commit the partition after its release. */
  #lastOffsetOf(assigned: AssignedPartition, due: OffsetToCommit | undefined): OffsetToCommit | undefined {
    const awaited = this.#pending.awaitedOf(assigned);
    return awaited !== undefined && awaited.offset >= (due?.offset ?? -1) ? awaited : due;
  }

  /** Whether the group needs the partition's start offset, and committing it would overwrite no other commit. */
  needsStart(assigned: AssignedPartition): boolean {
    return !this.#beyondStart.has(assigned) && assigned.progress.offsetToCommit('start') !== undefined;
  }

  /** A commit that a rebalance may be waiting for. It has a time limit, and resolves with false instead of rejecting. */
  async tryCommit(
    offsets: readonly OffsetToCommit[],
    { isStart = false, onGivenUp }: { isStart?: boolean; onGivenUp?: (cause: unknown) => void } = {},
  ): Promise<boolean> {
    let retried: unknown;
    const onFailure = (error: unknown): void => {
      retried = error;
    };
    if (offsets.length === 0) return true;
    const signal = new AbortController();
    const timer = this.#cluster.dependencies.clock.after(REVOCATION_COMMIT_TIMEOUT_MS, () => signal.abort());
    try {
      await this.commit(offsets, { signal: signal.signal, onFailure }, { outlastsRebalance: true, isStart });
      return true;
    } catch (error) {
      publish('commit-failed', { groupId: this.#link?.key, error: asSluiceError(error) });
      onGivenUp?.(signal.signal.aborted || this.#cluster.closing.aborted ? retried : error);
      return false;
    } finally {
      timer.cancel();
    }
  }

  /**
   * Rejects with the broker's error or NO_GROUP. A cooperative member keeps its partitions while it rejoins, but the
   * coordinator rejects commits until the leader has sent the assignment. `outlastsRebalance` keeps retrying until
   * then. With `isStart`, each attempt leaves out the partitions that no longer need their start.
   */
  commit(
    given: readonly OffsetToCommit[],
    limits?: RetryingOptions | AbortSignal,
    { outlastsRebalance = false, isStart = false } = {},
  ): Promise<void> {
    if (given.length === 0) return Promise.resolve();
    // Before a retry, the consumer may have moved on to a new topic with the same name.
    const offsets = this.#assigned.withOrigins(given);
    const owned = offsets.map((each) => this.#assigned.get(each));
    return this.#cluster.retrying(limits, async () => {
      // Before a retry, this member may have been fenced and have joined again. Others may have read further meanwhile.
      const isLost = owned.some((each) => each !== undefined && (each.isLost || this.#assigned.get(each) !== each));
      if (isLost) throw this.partitionsLost();
      const state = this.#membership?.state;
      const isJoining = outlastsRebalance && (state === 'joining' || state === 'syncing');
      const due = isStart ? offsets.filter((_, index) => this.needsStart(owned[index]!)) : offsets;
      await this.#commitOnce(due, { retriesInRebalance: isJoining, isStart });
    });
  }

  /**
   * The application's `commit()`. In a cooperative group it retries during a short rebalance, for the partitions that the member still owns.
   * If the rebalance takes a partition whose offset is not committed, the others are committed before the call rejects.
   */
  async commitForApplication(given: readonly OffsetToCommit[], signal: AbortSignal): Promise<void> {
    const mayWait = this.#membership?.isCooperative && this.#waitingCommits < MAX_WAITING_COMMITS;
    if (given.length === 0 || !mayWait) return this.commit(given, signal);
    this.#waitingCommits++;
    const all = this.#assigned.withOrigins(given).map((each) => this.#pending.add(each, this.#assigned.get(each)));
    let rebalance: SluiceError | undefined;
    const onFailure = (error: SluiceError): void => {
      if (error.code === 'REBALANCE_IN_PROGRESS') rebalance = permanent(error);
    };
    // An application may commit a partition of another member, but a rebalance can give it to one that reads further.
    const isGone = ({ assigned }: PendingOffset): boolean =>
      assigned === undefined ? rebalance !== undefined : this.#assigned.get(assigned) !== assigned;
    const isCommitted = (each: PendingOffset): boolean =>
      this.#pending.isOvertaken(each) || (isGone(each) && each.assigned?.progress.committed === each.offset.offset);
    try {
      await this.#cluster.retrying({ signal, onFailure }, async () => {
        if (all.some(({ assigned }) => assigned?.isLost)) throw rebalance ?? this.partitionsLost();
        const open = all.filter((each) => !isCommitted(each));
        const due = open.filter((each) => !isGone(each)).map((each) => this.#pending.latestOf(each));
        const retriesInRebalance = !this.#hasWaitedForRebalance() && !this.#rebalanceWaitsForApplication();
        await this.#commitOnce(due, { retriesInRebalance });
        if (due.length < open.length) throw rebalance ?? this.partitionsLost();
      });
    } catch (error) {
      // Programs expect a rebalance to reject a commit, but not that `close` aborts it.
      throw signal.aborted ? (rebalance ?? error) : error;
    } finally {
      this.#waitingCommits--;
      for (const each of all) this.#pending.remove(each);
    }
  }

  #hasWaitedForRebalance(): boolean {
    const wait = this.#rebalanceWait;
    return (
      wait?.epoch === this.#membership!.identity.epoch && this.#cluster.dependencies.clock.monotonicMs() >= wait.endMs
    );
  }

  /** Whether the member cannot rejoin until a handler or a rebalance callback has returned. */
  #rebalanceWaitsForApplication(): boolean {
    const { state } = this.#membership!;
    return state === 'reconciling' || (state === 'preparing' && this.#assigned.all.some(({ isRevoked }) => isRevoked));
  }

  /** Throws UNKNOWN_MEMBER_ID for a member that has left its group, because the coordinator accepts commits without an ID. */
  forTransaction(offsets: readonly OffsetToCommit[]): ConsumedOffsets {
    const member = this.#membership?.identity ?? NO_MEMBER;
    if (this.#membership !== undefined && member.epoch <= 0) throw this.partitionsLost();
    const isOvertaken = this.#membership === undefined ? () => this.#isOvertaken() : undefined;
    return { group: this.#requireGroup(), member, offsets: this.withoutDeletedTopics(offsets), isOvertaken };
  }

  async #isOvertaken(): Promise<boolean> {
    const { all } = this.#assigned;
    return (await this.committed(all)).some(({ offset }, index) => {
      const { committed, checkpoint } = all[index]!.progress;
      return offset !== committed && offset > checkpoint;
    });
  }

  partitionsLost(): SluiceError {
    return permanentBrokerError(ErrorCode.UNKNOWN_MEMBER_ID, `committing offsets of group ${this.#link?.key}`);
  }

  /**
   * Adds topic IDs and leader epochs, and drops offsets of deleted topics. A broker would reject such an offset, and an
   * older broker would apply it to the recreated topic.
   */
  withoutDeletedTopics(offsets: readonly OffsetToCommit[]): OffsetToCommit[] {
    return this.#assigned
      .withOrigins(offsets)
      .filter(
        (each) =>
          this.#assigned.get(each)?.position?.deletedTopicId === undefined && !isOfReplacedTopic(this.#cluster, each),
      );
  }

  async #commitOnce(
    given: readonly OffsetToCommit[],
    { retriesInRebalance = false, isStart = false, wasHeld = false }: CommitKind = {},
  ): Promise<void> {
    const link = this.#requireGroup();
    const offsets = this.withoutDeletedTopics(given);
    if (offsets.length < given.length) debug?.(`group ${link.key}: not committing the offsets of deleted topics`);
    if (offsets.length === 0) return;
    const identity = this.#membership?.identity ?? NO_MEMBER;
    // A commit without a member id succeeds if the group is empty by now, and could overwrite offsets of later
    // members.
    if (this.#membership !== undefined && identity.epoch <= 0) {
      debug?.(`group ${link.key}: not committing ${listPartitions(offsets)}, because the member has left the group`);
      throw this.partitionsLost();
    }
    const { clock } = this.#cluster.dependencies;
    const sentMs = clock.monotonicMs();
    const { state } = this.#membership ?? {};
    if (!isStart) this.#barrier.onCommitSent();
    for (const each of offsets) {
      const assigned = this.#assigned.get(each);
      if (assigned === undefined) continue;
      if (!isStart) this.#beyondStart.add(assigned);
      if (!isStart && !wasHeld) this.#barrier.onOvertaken(assigned, each);
      this.#pending.onSent(assigned, each);
    }
    const code = await this.#send(link, identity, offsets);
    this.counters.commits++;
    this.counters.commitMs += clock.monotonicMs() - sentMs;
    if (code !== ErrorCode.NONE) {
      // The response may arrive after the rebalance that it refers to, and must not start another one.
      const isOfOwnRebalance = code === ErrorCode.REBALANCE_IN_PROGRESS && retriesInRebalance && state === 'syncing';
      if (!isOfOwnRebalance) this.#membership?.commitRejected(code, identity);
      const about = `committing offsets of group ${link.key}`;
      if (code === ErrorCode.UNKNOWN_TOPIC_ID) {
        refreshTopics(this.#cluster, offsets);
        throw brokerError(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, about);
      }
      // If the rebalance waits for the program to ask for the next record, a retry within this call cannot succeed.
      if (code === ErrorCode.REBALANCE_IN_PROGRESS) {
        if (this.#rebalanceWait?.epoch !== identity.epoch)
          this.#rebalanceWait = { epoch: identity.epoch, endMs: clock.monotonicMs() + REBALANCE_WAIT_MS };
        throw retriesInRebalance ? temporary(brokerError(code, about)) : permanentBrokerError(code, about);
      }
      const rejection = brokerError(code, about);
      throw RETRIABLE_FOR_MEMBERS.has(code) && this.#isSameMember(identity.memberId) ? temporary(rejection) : rejection;
    }
  }

  /** Records the outcome for each partition, and returns the first error code. */
  async #send(link: CoordinatorLink, identity: MemberIdentity, offsets: readonly OffsetToCommit[]): Promise<number> {
    const contacts = offsets.map((each) => this.#assigned.get(each)?.progress.commits);
    for (const contact of contacts) contact?.onAttempt(this.#cluster.dependencies.clock.monotonicMs());
    debug?.(`group ${link.key}: committing ${listPartitions(offsets)}`);
    const codes = await commitOffsets(link, identity, offsets).catch((error: unknown) => {
      if (!this.#cluster.closing.aborted) for (const contact of contacts) contact?.onFailure(error);
      throw error;
    });
    for (const [index, code] of codes.entries()) {
      const each = offsets[index]!;
      if (code === ErrorCode.NONE) this.#assigned.get(each)?.progress.onCommitted(each.offset);
      else if (this.#membership !== undefined && REBALANCE_ERRORS.has(code)) contacts[index]?.reset();
      else {
        const known = code === ErrorCode.UNKNOWN_TOPIC_ID ? ErrorCode.UNKNOWN_TOPIC_OR_PARTITION : code;
        contacts[index]?.onFailure(brokerError(known, partitionName(each.topic, each.partition)));
      }
      if (code !== ErrorCode.NONE)
        debug?.(`group ${link.key}: the commit of ${listPartitions([each])} returned ${errorName(code)}`);
    }
    const stored = offsets.filter((_, index) => codes[index] === ErrorCode.NONE);
    if (stored.length > 0) publishCommitted(link.key, stored);
    return codes.find((code) => code !== ErrorCode.NONE) ?? ErrorCode.NONE;
  }

  #isSameMember(memberId: string): boolean {
    const identity = this.#membership?.identity;
    return identity !== undefined && identity.memberId === memberId && identity.epoch > 0;
  }

  committed(partitions: readonly TopicPartition[], limits?: RetryingOptions | AbortSignal): Promise<CommittedOffset[]> {
    const link = this.#requireGroup();
    return this.#cluster.retrying(limits, async () => {
      const member = this.#membership?.usesMemberEpoch === true ? this.#membership.identity : undefined;
      try {
        return await fetchCommitted(link, member, partitions);
      } catch (error) {
        throw error instanceof SluiceError && error.code === 'STALE_MEMBER_EPOCH' ? temporary(error) : error;
      }
    });
  }

  /** The ends of the logs, in the same order. Rejects with UNKNOWN_TOPIC_OR_PARTITION if a partition does not exist. */
  async findEnds(partitions: readonly TopicPartition[], lookup: Lookup): Promise<StableEnd[]> {
    if (this.#options.fetch.isolation === 'read_committed') return findStableEnds(this.#cluster, partitions, lookup);
    const ends = await listOffsetsAt(this.#cluster, partitions, 'latest', lookup);
    return ends.map(({ topic, partition, offset }) => ({ topic, partition, offset, before: offset }));
  }

  /**
   * The committed offsets, or those of the reset policy where none is committed. Rejects with NO_COMMITTED_OFFSET if
   * the policy is 'none'. A partition that a seek has positioned needs no reset.
   */
  async findStartOffsets(partitions: readonly TopicPartition[], lookup: Lookup): Promise<StartOffset[]> {
    const found = this.#link === undefined ? [] : await this.committed(partitions, lookup);
    const known = partitions.map((each, index) => {
      const { offset: committed, leaderEpoch } = found[index] ?? { offset: -1, leaderEpoch: -1 };
      return { ...each, committed, leaderEpoch };
    });
    const missing: typeof known = [];
    const resets = new Map<string, Pick<StartOffset, 'offset' | 'leaderEpoch'>>();
    for (const each of known.filter(({ committed }) => committed < 0)) {
      const sought = this.#assigned.get(each)?.position;
      if (sought === undefined) missing.push(each);
      else resets.set(partitionName(each.topic, each.partition), { offset: sought.next, leaderEpoch: sought.epoch });
    }
    const { offsetReset, fetch } = this.#options;
    if (missing.length > 0 && offsetReset === 'none') throw noCommittedOffset(missing[0]!);
    if (missing.length > 0 && offsetReset !== 'none') {
      const topics = [...new Set(missing.map(({ topic }) => topic))];
      await this.#initial.load({ kind: 'topics', topics }, lookup.signal);
      // `isNewer` compares the ids of the topics.
      for (const topic of topics) await this.#cluster.topic(topic, lookup);
      const fromStart = missing.filter(
        (each) => this.#initial.isNewer(each) || fetch.topicsFromBeginning.has(each.topic),
      );
      const others = missing.filter((each) => !fromStart.includes(each));
      const where = { isolation: fetch.isolation, ...lookup };
      const offsets = await Promise.all([
        resolveReset(this.#cluster, fromStart, 'earliest', where),
        resolveReset(this.#cluster, others, offsetReset, where),
      ]);
      for (const [index, { topic, partition }] of [...fromStart, ...others].entries()) {
        const name = partitionName(topic, partition);
        const { offset, leaderEpoch } = offsets.flat()[index]!;
        const earlierStart = this.#options.startOffsets?.get(name);
        resets.set(
          name,
          earlierStart === undefined ? { offset, leaderEpoch } : { offset: earlierStart, leaderEpoch: -1 },
        );
      }
    }
    // Another member may have committed the start and reported ready meanwhile. Then these offsets could be too high.
    if (missing.length > 0 && this.commitsStart && this.#membership !== undefined) {
      for (const [index, { offset, leaderEpoch }] of (await this.committed(missing, lookup)).entries())
        Object.assign(missing[index]!, { committed: offset, leaderEpoch });
    }
    return known.map(({ topic, partition, committed, leaderEpoch }) => ({
      topic,
      partition,
      committed,
      ...(committed >= 0 ? { offset: committed, leaderEpoch } : resets.get(partitionName(topic, partition))!),
    }));
  }

  #requireGroup(): CoordinatorLink {
    if (this.#link !== undefined) return this.#link;
    throw new SluiceError('NO_GROUP', 'a consumer without a group has no committed offsets', {
      remedy: 'Set groupId.',
    });
  }
}

function noCommittedOffset({ topic, partition }: TopicPartition): SluiceError {
  const message = `the group has no committed offset for ${partitionName(topic, partition)}`;
  return new SluiceError('NO_COMMITTED_OFFSET', message, {
    remedy: 'Call seek, or set offsetReset to "earliest" or "latest".',
  });
}
