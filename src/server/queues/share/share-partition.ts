/**
 * One share group's view of a non-queue partition, which lives for as long as this broker leads the partition. It loads
 * the persisted share state, delivers records, and wakes the fetches that are waiting for them. No record is delivered
 * until the state has been read in the current leader epoch, or while the last state write has failed. The counterpart
 * in Kafka is SharePartition.
 */

import { assert } from '../../../common/base/assert.ts';
import type { Timer } from '../../../common/base/clock.ts';
import { messageOf } from '../../../common/base/errors.ts';
import { IoBatch } from '../../../common/base/scheduling/io-batch.ts';
import type { LeaderEpoch, Offset } from '../../../common/base/units.ts';
import { ErrorCode, errorName } from '../../../common/protocol/error-codes.ts';
import type { ShareGroupSettings } from '../../config/share-group-settings.ts';
import {
  NO_START_OFFSET,
  type SharePartitionKey,
  type ShareStateFailure,
  type ShareStateSummary,
  type StoredShareState,
} from '../../coordinator/share/share-state-store.ts';
import type { Partition } from '../../replication/partition.ts';
import { ListOffsetsTimestamp } from '../../replication/reads/offset-lookup.ts';
import type { Problem, ProblemKind } from '../../system/problem.ts';
import type { StateLimit } from '../../system/state-limits.ts';
import {
  type AcknowledgementBatch,
  NOT_DELIVERED,
  NOT_LEADER,
  type ShareError,
} from '../group-partition/acknowledgement-batches.ts';
import {
  type AcknowledgeOutcome,
  type AcquiredRecords,
  type Demand,
  type GroupPartition,
  type GroupPartitionDependencies,
  type Member,
  type SessionEnd,
  type SuspectCalls,
  WaitingFetches,
} from '../group-partition/group-partition.ts';
import { DEAD_LETTERS, NO_RECORDS, NO_STATE, problemOf } from '../group-partition/problems.ts';
import type { QueueCounts } from '../group-partition/queue-counts.ts';
import { firstTimestampAt, Warming } from '../group-partition/read-batches.ts';
import { RecordState } from '../group-partition/record-ranges.ts';
import { errorForMember, isFencing, STATE_RETRY_MS } from '../group-partition/share-state-errors.ts';
import { type UnreadCount, UnreadJobs } from '../group-partition/unread-jobs.ts';
import { Acquisition, needsWholeMember, nextReadOffset, readableEndOffset } from './acquisition.ts';
import { Deliveries } from './deliveries.ts';
import { provenEndOffset } from './inherited-state.ts';
import { storedEndOffset } from './share-window.ts';

export interface SharePartitionDependencies extends GroupPartitionDependencies {
  readonly windowLimit: StateLimit;
}

/** Yield to other requests after this many reads that find only undeliverable records. */
const MAX_READS_IN_TURN = 4;

export class SharePartition implements GroupPartition, SuspectCalls {
  readonly key: SharePartitionKey;
  readonly source: Partition;
  readonly waiting: WaitingFetches;
  readonly suspects: SuspectCalls = this;
  wasUsed = true;
  readonly #dependencies: SharePartitionDependencies;
  readonly #ioBatch: IoBatch;
  readonly #stopListening: (() => void)[];
  #leaderEpoch: LeaderEpoch;
  #deliveries: Deliveries | undefined;
  #unread: UnreadJobs | undefined;
  /** The persisted state must be read before another record is delivered. */
  #isUnverified = true;
  /**
   * The state left by a previous leader. Retained until loading succeeds, because reading overwrites its leader epoch.
   */
  #inherited: ShareStateSummary | undefined;
  #loading: Promise<ShareError | undefined> | undefined;
  /** While this timer is pending, fetches do not start another load. */
  #retryTimer: Timer | undefined;
  #error: ShareError | undefined;
  /** The failures, if any, of the most recent state read and log read. */
  #stateFailure: ShareStateFailure | undefined;
  #logFailure: string | undefined;
  #isClosed = false;
  readonly #warming: Warming;
  #suspectWaitsSinceMs: number | undefined;

  constructor(key: SharePartitionKey, source: Partition, dependencies: SharePartitionDependencies) {
    this.key = key;
    this.source = source;
    this.#dependencies = dependencies;
    this.#ioBatch = IoBatch.of(dependencies.clock);
    this.waiting = new WaitingFetches(dependencies.clock, () => this.#mayHaveRecords());
    this.#warming = new Warming(source, this.waiting.wake);
    this.#leaderEpoch = source.state.leaderEpoch;
    this.#stopListening = [
      source.reader.onReadable(this.waiting.wake),
      source.onLeadershipChange((isLeader, leaderEpoch) => {
        // If no other broker has been leader in between, the window and its locks are still valid.
        if (isLeader && leaderEpoch === this.#leaderEpoch + 1) this.#leaderEpoch = leaderEpoch;
        else this.close();
        // Reading the state persists the new epoch before any of its records are delivered. #findInherited relies on
        // this.
        this.#isUnverified = true;
      }),
    ];
  }

  get isClosed(): boolean {
    return this.#isClosed;
  }

  get isIdle(): boolean {
    return this.waiting.size === 0 && this.#loading === undefined && this.#deliveries?.isIdle !== false;
  }

  get error(): ShareError | undefined {
    return this.#error;
  }

  /**
   * Must be called when a member starts fetching. Offsets can be altered or deleted while the group is empty, and the
   * leader is not notified.
   */
  verify(): void {
    this.#isUnverified = true;
    if (this.#error !== undefined && !this.#isClosed) this.#allowLoad();
  }

  acquire(demand: Demand): AcquiredRecords | ErrorCode | undefined {
    this.wasUsed = true;
    const deliveries = this.#ready();
    if (deliveries === undefined) return undefined;
    const settings = this.#settings();
    const { log } = this.source;
    const { window, memory, writer } = deliveries;
    const keys = deliveries.keysFor(settings);
    let outcome: ReturnType<Acquisition['run']>;
    for (let reads = 0; reads === 0 || (outcome === 'again' && reads < MAX_READS_IN_TURN); reads++) {
      const offset = this.#nextReadOffset(deliveries, settings);
      if (offset >= readableEndOffset(log, settings)) {
        // Reading at the log end offset makes the log cache its next writes in memory.
        log.reader.read(log.endOffset, { maxBytes: 0, minOneBatch: false, upTo: log.endOffset, allowsCopy: true });
        outcome = undefined;
      } else if (this.#warming.mustWait(offset)) outcome = undefined;
      else {
        const lockedUntilMs = deliveries.beginLock(settings);
        const acquisition = new Acquisition(
          { log, partition: this.source, window, memory, settings, keys, lockedUntilMs },
          demand,
        );
        outcome = acquisition.run(offset);
      }
    }
    this.#logFailure = typeof outcome === 'number' ? errorName(outcome) : undefined;
    if (window.hasChanges) void writer.store();
    if (outcome === 'again') this.#dependencies.clock.afterTurn(this.waiting.wake);
    else if (outcome !== undefined && demand.takesSuspect) this.waiting.wake();
    return outcome === 'again' ? undefined : outcome;
  }

  readableBytes(maxBytes: number): number {
    const deliveries = this.#ready();
    if (deliveries === undefined) return 0;
    const settings = this.#settings();
    const { log } = this.source;
    const offset = this.#nextReadOffset(deliveries, settings);
    const upTo = readableEndOffset(log, settings);
    if (offset >= upTo) return 0;
    const read = this.source.reader.readRecords(offset, { maxBytes, minOneBatch: true, upTo });
    if (read.ok) read.region?.release();
    else if (read.isPending === true) return 0;
    return read.ok ? Math.min(read.availableBytes ?? maxBytes, maxBytes) : maxBytes;
  }

  acknowledge(member: Member, batches: readonly AcknowledgementBatch[]): AcknowledgeOutcome {
    this.wasUsed = true;
    if (this.#deliveries === undefined) return NOT_DELIVERED;
    this.waiting.wake();
    return this.#deliveries.acknowledge(member, batches);
  }

  releaseAll(member: Member, cause: SessionEnd): void {
    this.#deliveries?.releaseAll(member, cause);
    this.waiting.wake();
  }

  /** Whether the member holds any lock here (`any`), or a lock on a suspect record in its final attempt (`suspect`). */
  isHeldBy(memberId: string, records: 'any' | 'suspect'): boolean {
    const window = this.#deliveries?.window;
    if (window === undefined || (records === 'suspect' && !window.hasSuspects)) return false;
    const { deliveryCountLimit } = this.#settings();
    return window.ranges.some(
      (range) =>
        range.memberId === memberId &&
        (records === 'any' || (range.isSuspect && range.deliveryCount >= deliveryCountLimit)),
    );
  }

  /**
   * Reports whether the next record is a suspect that needs an idle member. It becomes `overdue` after one lock
   * duration, because every member may be busy with long-running jobs.
   */
  nextSuspect(): 'waiting' | 'overdue' | undefined {
    const window = this.#deliveries?.window;
    const next = window?.hasSuspects === true ? window.nextAvailable() : undefined;
    if (next === undefined || !needsWholeMember(next, this.#settings())) {
      this.#suspectWaitsSinceMs = undefined;
      return undefined;
    }
    // If the suspect cannot be delivered now, members would wait in vain and receive nothing from other partitions.
    if (this.#ready() === undefined || !this.#mayHaveRecords()) return undefined;
    const nowMs = this.#ioBatch.monotonicMs();
    this.#suspectWaitsSinceMs ??= nowMs;
    return nowMs - this.#suspectWaitsSinceMs < this.#settings().recordLockDurationMs ? 'waiting' : 'overdue';
  }

  /** Restarts the wait for the next suspect after an idle member has taken one. */
  noteFreeMember(): void {
    this.#suspectWaitsSinceMs = undefined;
  }

  async describe(): Promise<QueueCounts | ErrorCode> {
    this.wasUsed = true;
    const isInUse = this.waiting.size > 0 || (this.#deliveries?.window.count(RecordState.acquired) ?? 0) > 0;
    const error = isInUse && this.#deliveries !== undefined ? undefined : await this.#load({ appliesReset: false });
    if (this.#isClosed) return ErrorCode.NOT_LEADER_OR_FOLLOWER;
    if (error !== undefined && error.errorCode !== ErrorCode.UNKNOWN_SERVER_ERROR) return error.errorCode;
    const deliveries = this.#deliveries;
    const window = deliveries?.window;
    const endOffset = readableEndOffset(this.source.log, this.#settings());
    if (deliveries !== undefined) this.#passOverDeleted(deliveries);
    const count = (state: RecordState): number => window?.count(state) ?? 0;
    const available = count(RecordState.available);
    const counts = {
      startOffset: window?.startOffset ?? NO_START_OFFSET,
      endOffset,
      inProgress: count(RecordState.acquired),
      paused: count(RecordState.paused),
      blocked: count(RecordState.blocked),
      archiving: count(RecordState.archiving),
      failedAttempts: deliveries?.history.failedAttempts ?? 0,
      dead: deliveries?.history.dead ?? 0,
      failures: [...(deliveries?.history.latest ?? [])],
    };
    const timestampAt = (offset: Offset | undefined) =>
      offset === undefined ? undefined : firstTimestampAt(this.source, offset, endOffset);
    const [unread, oldest, oldestAvailable] = await Promise.all([
      this.#countUnread(window?.endOffset ?? endOffset, endOffset),
      timestampAt(window !== undefined && window.unfinishedCount > 0 ? window.startOffset : undefined),
      timestampAt(window?.nextAvailable()?.firstOffset),
    ]);
    return {
      ...counts,
      waiting: available + unread.jobs,
      isWaitingExact: unread.isExact,
      oldestTimestamp: oldest ?? unread.timestamp,
      oldestWaitingTimestamp: oldestAvailable ?? unread.timestamp,
      deadLetterProblem: deliveries?.deadLetters?.problem,
    };
  }

  async #countUnread(from: Offset, upTo: Offset): Promise<UnreadCount> {
    if (from >= upTo) return { jobs: 0, isExact: true, timestamp: -1 };
    if (!this.source.log.config.delaysDelivery) {
      return { jobs: upTo - from, isExact: true, timestamp: await firstTimestampAt(this.source, from, upTo) };
    }
    this.#unread ??= new UnreadJobs(this.source, this.#dependencies.clock);
    return this.#unread.count({ from, upTo, skipsAborted: this.#settings().isReadCommitted });
  }

  get problem(): Problem | undefined {
    if (this.#isClosed) return undefined;
    const of = (kind: ProblemKind, message: string) => problemOf(kind, this.key.groupId, this.source, message);
    const state = this.#deliveries?.writer.failure ?? this.#stateFailure;
    if (state !== undefined) return of(NO_STATE, state.message ?? errorName(state.errorCode));
    if (this.#logFailure !== undefined) return of(NO_RECORDS, this.#logFailure);
    const unwritten = this.#deliveries?.deadLetters.problem;
    return unwritten === undefined ? undefined : of(DEAD_LETTERS, unwritten.message);
  }

  /** Discards all locks. The next leader redelivers the locked records. */
  close(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#error = NOT_LEADER;
    this.#retryTimer?.cancel();
    for (const stop of this.#stopListening) stop();
    this.#unload();
  }

  #settings(): ShareGroupSettings {
    return this.#dependencies.settingsOf(this.key.groupId);
  }

  /** Returns undefined while delivery is suspended, and starts loading the state if necessary. */
  #ready(): Deliveries | undefined {
    const deliveries = this.#deliveries;
    if (deliveries !== undefined && !this.#isUnverified) return deliveries.writer.isBehind ? undefined : deliveries;
    if (this.#retryTimer === undefined && !this.#isClosed) void this.#load({ appliesReset: true });
    return undefined;
  }

  #nextReadOffset(deliveries: Deliveries, settings: ShareGroupSettings): Offset {
    const keys = deliveries.keysFor(settings);
    const offset = nextReadOffset(deliveries, keys, settings);
    if (offset >= this.source.startOffset) return offset;
    this.#passOverDeleted(deliveries);
    if (keys !== undefined) keys.knownTo = Math.max(keys.knownTo, this.source.startOffset);
    return nextReadOffset(deliveries, keys, settings);
  }

  /** Skips records below the log start offset, except those that are acquired or waiting to be dead-lettered. */
  #passOverDeleted({ window, writer }: Deliveries): void {
    if (this.source.startOffset <= window.startOffset) return;
    window.passOver({ firstOffset: window.startOffset, lastOffset: this.source.startOffset - 1 });
    void writer.store();
  }

  #mayHaveRecords(): boolean {
    const deliveries = this.#deliveries;
    if (deliveries === undefined || this.#isUnverified) return true;
    const settings = this.#settings();
    return this.#nextReadOffset(deliveries, settings) < readableEndOffset(this.source.log, settings);
  }

  #load(options: { readonly appliesReset: boolean }): Promise<ShareError | undefined> {
    const leaderEpoch = this.#leaderEpoch;
    this.#loading ??= this.#read(options).then((error) => {
      this.#loading = undefined;
      if (error === undefined) this.#inherited = undefined;
      if (leaderEpoch !== this.#leaderEpoch) this.#isUnverified = true;
      if (error !== undefined && !this.#isClosed) {
        this.#retryTimer?.cancel();
        this.#retryTimer = this.#dependencies.clock.after(STATE_RETRY_MS, this.#allowLoad, {
          keepsProcessAlive: false,
        });
      }
      this.waiting.wake();
      return error;
    });
    return this.#loading;
  }

  readonly #allowLoad = (): void => {
    this.#retryTimer?.cancel();
    this.#retryTimer = undefined;
    this.#error = undefined;
    this.waiting.wake();
  };

  /** Fetches keep waiting on transient errors, because the Java consumer treats COORDINATOR_NOT_AVAILABLE as fatal. */
  async #read({ appliesReset }: { readonly appliesReset: boolean }): Promise<ShareError | undefined> {
    if (this.#deliveries === undefined && this.#leaderEpoch > 0) await this.#findInherited();
    if (this.#isClosed) return NOT_LEADER;
    const leastStartOffset = this.#deliveries?.writer.storedStartOffset ?? NO_START_OFFSET;
    const stored = await this.#dependencies.states.read(this.key, this.#leaderEpoch);
    if (this.#isClosed) return NOT_LEADER;
    this.#stateFailure = stored.ok || isFencing(stored) ? undefined : stored;
    if (!stored.ok) {
      if (!isFencing(stored)) return errorForMember(stored);
      this.#unload();
      this.#error = errorForMember(stored);
      return this.#error;
    }
    if (!this.#continues(stored, leastStartOffset)) {
      this.#unload();
      if (stored.startOffset === NO_START_OFFSET && !appliesReset) return undefined;
      const endOffset = provenEndOffset(this, stored, this.#inherited, this.#dependencies.logger);
      if (storedEndOffset(stored) > endOffset) return this.#truncateState(stored, endOffset);
      const start = stored.startOffset === NO_START_OFFSET ? await this.#resetOffset() : { offset: stored.startOffset };
      if (typeof start === 'number' || this.#isClosed) return NOT_LEADER;
      this.#deliveries = this.#createDeliveries(stored, start.offset);
    }
    this.#isUnverified = false;
    return undefined;
  }

  async #findInherited(): Promise<void> {
    const summary = await this.#dependencies.states.readSummary(this.key);
    if (summary.ok && summary.leaderEpoch < this.#leaderEpoch) this.#inherited = summary;
  }

  /**
   * Truncates the share state after a power failure or an unclean leader election has truncated the log. New records
   * will reuse the lost offsets and must not be treated as finished. A state write cannot undo progress, so the state
   * is reinitialized and its remaining part is rewritten.
   */
  async #truncateState(
    { stateEpoch, startOffset: storedStart, stateBatches: all }: StoredShareState,
    endOffset: Offset,
  ): Promise<ShareError | undefined> {
    const startOffset = Math.min(storedStart, endOffset);
    const result = await this.#dependencies.states.initialize(this.key, { stateEpoch, startOffset });
    if (this.#isClosed) return NOT_LEADER;
    if (!result.ok) return errorForMember(result);
    const stateBatches = all
      .filter(({ firstOffset }) => firstOffset < endOffset)
      .map((batch) => ({ ...batch, lastOffset: Math.min(batch.lastOffset, endOffset - 1) }));
    this.#deliveries = this.#createDeliveries({ stateEpoch, startOffset: NO_START_OFFSET, stateBatches }, startOffset);
    this.#isUnverified = false;
    return undefined;
  }

  /**
   * Whether the in-memory window corresponds to this state. The state epoch alone is not enough, because a deleted and
   * recreated group can reach the same one.
   */
  #continues({ stateEpoch, startOffset }: StoredShareState, leastStartOffset: Offset): boolean {
    const deliveries = this.#deliveries;
    if (deliveries?.stateEpoch !== stateEpoch) return false;
    return startOffset >= leastStartOffset && startOffset <= deliveries.window.startOffset;
  }

  async #resetOffset(): Promise<{ readonly offset: Offset } | ErrorCode> {
    const { autoOffsetReset: reset, isReadCommitted } = this.#settings();
    const isolation = isReadCommitted ? 'read_committed' : 'read_uncommitted';
    if (reset.kind === 'earliest') return { offset: this.source.startOffset };
    // Look up the latest offset first, so that records appended during the search are not skipped.
    const latest = await this.source.reader.lookUpOffset(ListOffsetsTimestamp.latest, isolation);
    if (reset.kind !== 'by_duration' || typeof latest === 'number') return latest;
    const sinceMs = Math.max(0, this.#dependencies.clock.wallMs() - reset.durationMs);
    const found = await this.source.reader.lookUpOffset(sinceMs, isolation).catch((error: unknown) => {
      this.#logFailure = messageOf(error);
      return ErrorCode.KAFKA_STORAGE_ERROR;
    });
    return typeof found === 'number' || found.offset >= 0 ? found : latest;
  }

  #createDeliveries(stored: StoredShareState, startOffset: Offset): Deliveries {
    const { clock, windowLimit, states, deadLetters } = this.#dependencies;
    const { key, source } = this;
    const { stateEpoch } = stored;
    assert(this.#deliveries === undefined && !this.#isClosed, 'an open share partition has one window');
    return new Deliveries(stored, startOffset, {
      clock,
      windowLimit,
      settings: () => this.#settings(),
      hasDeadLetters: (cause) => deadLetters.isEnabled(key.groupId, cause),
      deadLetters: deadLetters.open(key.groupId, source),
      write: ({ startOffset, deliveryCompleteCount, stateBatches }) =>
        states.write(key, {
          stateEpoch,
          leaderEpoch: this.#leaderEpoch,
          startOffset,
          deliveryCompleteCount,
          stateBatches,
        }),
      onProgress: this.waiting.wake,
      onFenced: () => this.#unload(),
    });
  }

  #unload(): void {
    this.#deliveries?.close(NOT_LEADER);
    this.#deliveries = undefined;
    this.#isUnverified = true;
    this.waiting.wake();
  }
}
