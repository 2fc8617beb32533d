/**
 * The job tables and schedules of one queue partition. Changes are applied in memory and then appended to the
 * partition's own log, every prefix of which is a valid queue state. The ledger closes when this broker loses
 * leadership or a write fails, because memory may then differ from the log. See docs/internals/job-ledger.md.
 */
import type { Clock } from '../../../common/base/clock.ts';
import { messageOf, SluiceError } from '../../../common/base/errors.ts';
import type { LogFields } from '../../../common/base/logging/logger.ts';
import { IoBatch } from '../../../common/base/scheduling/io-batch.ts';
import { withTimeout } from '../../../common/base/scheduling/waiting.ts';
import type { Offset } from '../../../common/base/units.ts';
import { ErrorCode } from '../../../common/protocol/error-codes.ts';
import { type Seed, TableEvent } from '../../../common/protocol/state/job-state-record.ts';
import type { Partition } from '../../replication/partition.ts';
import { TurnBudget } from '../../system/scheduling/turn-budget.ts';
import { cancelledRanges, MAX_CANCELLED_RANGES } from './cancelled-jobs.ts';
import { findGroupStart, type GroupStart, type GroupStartDependencies } from './group-start.ts';
import { JobReader } from './job-reader.ts';
import { JobStateWriter } from './job-state-writer.ts';
import type { LedgerParts } from './ledger-parts.ts';
import type { JobTable, Ledger } from './ledger-types.ts';
import { Replay } from './replay.ts';
import { Schedules } from './schedules.ts';
import { findShareProgress } from './share-progress.ts';
import { JOBS_HOLD, Snapshots } from './snapshots.ts';
import { isFinished, type Table, type TableOwner } from './table.ts';
import { Tables } from './tables.ts';
import { UnstartedGroups } from './unstarted-groups.ts';

/** The maximum number of groups per partition. */
const MAX_TABLES = 1000;
/** While no worker is waiting, jobs that are added individually within this interval are indexed in one read. */
const SHARED_INDEX_MS = 2;
/** Queues work without the share coordinator, so loading waits for it only this long. */
const MAX_SHARE_STATE_WAIT_MS = 5000;
const DELETED = 'its record was deleted';
const NOT_LEADER = ErrorCode.NOT_LEADER_OR_FOLLOWER;

export class JobLedger implements Ledger, LedgerParts {
  readonly source: Partition;
  readonly clock: Clock;
  readonly state: Tables;
  readonly writer: JobStateWriter;
  readonly schedules: Schedules;
  readonly unstarted: UnstartedGroups;
  readonly snapshots = new Snapshots(this);
  /** Jobs that `addJobs` has appended but that some table has not yet indexed, keyed by ID and in offset order. */
  readonly unindexedIds = new Map<string, Offset>();
  /** IDs can be checked for duplicates once all tables are indexed up to this offset. */
  idsKnownAt: Offset = 0;
  isLoaded = false;
  isClosed = false;
  /** Why the ledger closed or cannot read new jobs. */
  failure: string | undefined;
  readonly #dependencies: GroupStartDependencies;
  readonly #stopListening: (() => void)[];
  readonly #watchers = new Map<Offset, Set<() => void>>();
  #catchingUp: Promise<void> | undefined;
  #isIndexScheduled = false;
  /** When added jobs were last indexed, if no job has changed state since. That implies that no worker is waiting. */
  #untakenSinceMs = -Infinity;
  /** The groups whose starting position is being looked up. */
  readonly #beginning = new Set<{ readonly name: string }>();

  constructor(source: Partition, dependencies: GroupStartDependencies) {
    this.source = source;
    this.clock = dependencies.clock;
    this.#dependencies = dependencies;
    this.state = new Tables(source, this.#tableOwner(), dependencies);
    this.writer = new JobStateWriter(source, this.clock, {
      onAppended: (bytes) => {
        this.state.seenBytes += bytes;
        this.snapshots.noteStateRecord();
      },
      onFailed: (message) => this.close(message),
    });
    this.unstarted = new UnstartedGroups(source, this.state, dependencies);
    this.schedules = new Schedules(this, dependencies);
    let epoch = source.state.leaderEpoch;
    this.#stopListening = [
      source.reader.onReadable(() => this.#scheduleIndex()),
      source.commits.onLost(() => this.close('a write to the log failed')),
      source.onLeadershipChange((isLeader, leaderEpoch) => {
        // If no other broker has been leader in between, the tables are still valid.
        if (isLeader && leaderEpoch <= epoch + 1) epoch = leaderEpoch;
        else this.close();
      }),
    ];
  }

  #tableOwner(): TableOwner {
    return {
      store: (table, offset, change) => {
        if (this.state.all.get(table.group) !== table) return;
        this.writer.addChange(table, offset, change);
        this.#untakenSinceMs = -Infinity;
        if (this.#watchers.size > 0 && isFinished(change.state))
          for (const wake of this.#watchers.get(offset) ?? []) wake();
      },
      details: async (table, offset) => {
        await this.committed();
        return new JobReader(this).locateDetails(table, offset)();
      },
    };
  }

  /** Never rejects. The ledger is loaded or closed afterwards. */
  async load(): Promise<void> {
    try {
      // A previous leader's state records are valid even if that leader never saw them commit.
      if ((await this.committed()) !== ErrorCode.NONE) return this.close();
      this.idsKnownAt = this.source.highWatermark;
      const replay = new Replay(this);
      const snapshot = await replay.run(this.idsKnownAt);
      if (replay.lastStateRecordOffset >= 0) await this.#takeShareProgress(replay.lastStateRecordOffset);
      if (this.isClosed) return;
      if (snapshot !== undefined) void this.snapshots.adopt(snapshot);
      this.snapshots.noteStateRecord();
      this.isLoaded = true;
      this.schedules.run();
      void this.index();
    } catch (error) {
      this.close(messageOf(error));
    }
  }

  /**
   * Imports progress from the share state, in case a broker without queue support has led since the last state record.
   */
  async #takeShareProgress(lastStateRecordOffset: Offset): Promise<void> {
    const { source, state, clock } = this;
    const lastStateRecordEpoch = source.log.epochs.epochOf(lastStateRecordOffset);
    if (source.state.leaderEpoch <= lastStateRecordEpoch + 1) return;
    const seeds = new Map<Table, Seed>();
    const searches = [...state.all.values()].map(async (table) => {
      const groupId = state.groupIdOf(table);
      if (groupId === null || table.startOffset >= source.highWatermark) return;
      const search = { source, groupId, table, lastStateRecordEpoch, nowMs: clock.wallMs() };
      const seed = await findShareProgress(search, this.#dependencies.states);
      if (typeof seed === 'object') seeds.set(table, seed);
      else if (seed === 'unknown' && !this.isLoaded && !this.isClosed)
        this.warn(
          'Cannot use the share state; jobs may run again if a broker without queue support has led this partition',
          { groupId },
        );
    });
    let unanswered = searches.length;
    await withTimeout(
      clock,
      MAX_SHARE_STATE_WAIT_MS,
      Promise.all(searches.map((each) => each.then(() => unanswered--))),
    );
    if (this.isClosed) return;
    if (seeds.size > 0 && !source.log.space.allowsClaimedWrites)
      throw new Error('not enough disk space to record the job progress made under an earlier release');
    if (unanswered > 0) {
      this.warn(
        'The share coordinator did not respond; jobs may run again if a broker without queue support has led this partition',
      );
    }
    await Promise.all([...seeds].map(([{ group }, seed]) => this.#commitEvent(group, TableEvent.catchUp, seed)));
  }

  warn(message: string, fields?: LogFields): void {
    this.#dependencies.logger?.warn(message, { topic: this.source.topic, partition: this.source.partition, ...fields });
  }

  async prepareRead(offset: Offset): Promise<void> {
    await TurnBudget.of(this.clock).next('reading a job ledger');
    if (!this.isClosed)
      await this.source.reader.load(Math.max(offset, this.source.startOffset), { collectAborted: true });
    if (this.isClosed) throw new SluiceError('NOT_LEADER_OR_FOLLOWER', 'this broker no longer leads the partition');
  }

  #scheduleIndex(): void {
    if (this.#isIndexScheduled || this.failure !== undefined) return;
    this.#isIndexScheduled = true;
    const { size } = this.unindexedIds;
    if (size === 0) IoBatch.of(this.clock).respond(this.#indexAsScheduled);
    else if (size === 1 && this.clock.monotonicMs() - this.#untakenSinceMs < SHARED_INDEX_MS)
      this.clock.after(SHARED_INDEX_MS, this.#indexAsScheduled);
    // Respond to the client that added the jobs first, so that it can prepare its next request during indexing.
    else this.clock.afterTurn(this.#indexAsScheduled);
  }

  readonly #indexAsScheduled = (): void => {
    this.#isIndexScheduled = false;
    if (this.unindexedIds.size > 0) this.#untakenSinceMs = this.clock.monotonicMs();
    void this.index();
  };

  /** Indexes committed records into the tables. Returns a promise if that takes more than one in-memory read. */
  index(): Promise<void> | undefined {
    if (!this.isLoaded || this.isClosed) return undefined;
    const { source, state } = this;
    const { log } = source;
    let isBehind = false;
    for (const table of state.all.values()) {
      if (!state.canIndex(table)) continue;
      const isAtHand = table.indexedTo >= log.localStartOffset && source.log.reader.warm(table.indexedTo) === undefined;
      if (!isAtHand || this.#indexNext(table)) isBehind ||= state.canIndex(table);
    }
    // Reading at the log end offset makes the log cache its next writes in memory.
    log.reader.read(log.endOffset, { maxBytes: 0, minOneBatch: false, upTo: log.endOffset, allowsCopy: true });
    this.#afterIndex();
    if (!isBehind) return undefined;
    this.#catchingUp ??= this.#catchUp().finally(() => {
      this.#catchingUp = undefined;
      this.#scheduleIndex();
    });
    return this.#catchingUp;
  }

  async #catchUp(): Promise<void> {
    const goal = this.source.highWatermark;
    for (const table of this.state.all.values()) {
      while (table.indexedTo < goal && this.state.canIndex(table)) {
        const from = table.indexedTo;
        await this.prepareRead(from).catch(() => undefined);
        if (this.isClosed) return;
        if (table.indexedTo === from && !this.#indexNext(table)) break;
      }
    }
  }

  #indexNext(table: Table): boolean {
    try {
      this.state.indexNext(table, this.state.readableEnd(table));
      return true;
    } catch (error) {
      this.failure = messageOf(error);
      return false;
    }
  }

  #afterIndex(): void {
    const indexedTo = this.state.lowest('indexedTo');
    if (indexedTo >= this.source.lastStableOffset) this.failure = undefined;
    for (const [id, offset] of this.unindexedIds) {
      if (offset >= indexedTo) break;
      this.unindexedIds.delete(id);
    }
    this.snapshots.writeIfGrown();
  }

  /** Periodic maintenance, to be called once a second. */
  maintain(): void {
    if (!this.isLoaded || this.isClosed) return;
    this.state.evict();
    this.failure = undefined;
    void this.index();
    // Unfinished jobs below the log start offset are left only by DeleteRecords on a full disk, or by a broker without
    // queue support.
    if (!this.source.log.space.isFull) this.#cancelBelow(this.source.startOffset);
    if (this.state.isUnnamedNeedless && this.source.log.space.allowsClaimedWrites)
      void this.#commitEvent(null, TableEvent.forget, null);
    try {
      if (!this.isClosed) this.snapshots.releaseExpired();
    } catch (error) {
      this.failure = messageOf(error);
    }
  }

  async table(groupId: string, { begins }: { readonly begins: boolean }): Promise<Table | ErrorCode | undefined> {
    const { state } = this;
    const name = state.nameOf(groupId);
    if (!state.all.has(name)) {
      const beginning = { name };
      this.#beginning.add(beginning);
      const start = await findGroupStart(this.source, { groupId, begins }, this.#dependencies);
      // If the group was deleted in the meantime, its table would block retention forever.
      if (!this.#beginning.delete(beginning)) return NOT_LEADER;
      if (typeof start !== 'object') return start;
      const errorCode = await (state.all.has(name) ? this.committed() : this.#begin(name, start));
      if (errorCode !== ErrorCode.NONE) return errorCode;
    }
    // Wait twice, because the first wait may be for reads that started before this table existed.
    await this.#indexFor(name);
    await this.#indexFor(name);
    const table = state.all.get(name);
    return this.isClosed || table === undefined || table.indexedTo < table.seedAppliedAt ? NOT_LEADER : table;
  }

  /** Ensures that a query sees all committed jobs, and the group's progress from before the topic became a queue. */
  async prepareQuery(groupId: string): Promise<void> {
    const { state, source } = this;
    // Every queue from an earlier release has delayed delivery enabled. For other queues, waiting for the share
    // coordinator is not worthwhile.
    if (source.log.config.delaysDelivery === true && state.all.has(null)) await this.table(groupId, { begins: false });
    await this.index();
  }

  #indexFor(name: string): Promise<void> | undefined {
    const reading = this.index();
    const table = this.state.all.get(name);
    return table !== undefined && this.state.canIndex(table) ? reading : undefined;
  }

  *tables(): Iterable<readonly [string | null, JobTable]> {
    for (const table of this.state.all.values()) yield [this.state.groupIdOf(table), table];
  }

  get stateRecordBytes(): number {
    return this.writer.stateRecordBytes;
  }

  committed(): Promise<ErrorCode> {
    return this.writer.committed();
  }

  async #begin(name: string, start: GroupStart, { isReset = false } = {}): Promise<ErrorCode> {
    if (this.state.all.size >= MAX_TABLES) return ErrorCode.GROUP_MAX_SIZE_REACHED;
    const unnamed = this.state.all.get(null);
    const takes =
      unnamed !== undefined &&
      (isReset || (!unnamed.isAbandoned && (start.hasProgress || start.startOffset <= unnamed.startOffset)));
    const seed = this.#seedOf(start);
    if (takes) return this.#commitEvent(name, TableEvent.takeUnnamed, seed);
    const cancelled = isReset ? [] : cancelledRanges(this.state.all.values(), seed.scanFrom);
    const dropped = cancelled.splice(0, Math.max(0, cancelled.length - MAX_CANCELLED_RANGES)).at(-1);
    if (dropped !== undefined)
      this.warn(
        'Too many canceled jobs for a new group to inherit; the oldest will be delivered to it unless you cancel them again',
        {
          upToOffset: dropped.lastOffset,
        },
      );
    return this.#commitEvent(name, TableEvent.begin, { ...seed, cancelled });
  }

  #seedOf(start: GroupStart): Seed {
    const { startOffset: logStart, highWatermark: endOffset, log } = this.source;
    const startOffset = Math.min(Math.max(start.startOffset, logStart), endOffset);
    const stateBatches = start.stateBatches.map((each) => ({ ...each, notBeforeMs: each.notBeforeMs ?? -1 }));
    const followsCopies = log.config.delaysDelivery === true && (startOffset > logStart || stateBatches.length > 0);
    // There may be delayed jobs below the start offset.
    const scanFrom = followsCopies ? logStart : Math.min(startOffset, this.state.lowest('startOffset'));
    return { scanFrom, startOffset, endOffset, atMs: this.clock.wallMs(), followsCopies, stateBatches, cancelled: [] };
  }

  async reset(groupId: string, startOffset: Offset): Promise<ErrorCode> {
    const name = this.state.nameOf(groupId);
    const start = { startOffset, stateBatches: [], hasProgress: true };
    if (!this.state.all.has(name)) {
      if (!this.state.all.has(null)) return this.#begin(name, start, { isReset: true });
      void this.#begin(name, { ...start, startOffset: 0 }, { isReset: true });
    }
    const seed = { ...this.#seedOf(start), scanFrom: this.source.startOffset, followsCopies: false };
    return this.#commitEvent(name, TableEvent.reset, seed);
  }

  /**
   * Restores a group to the state it had when the log ended at `endOffset`, or to its share state if it had no table at
   * that point. The result is persisted only by a snapshot. Rejects if the log cannot be read.
   */
  async rewind(groupId: string, endOffset: Offset): Promise<ErrorCode> {
    const { source, state } = this;
    const name = state.nameOf(groupId);
    const start = await findGroupStart(source, { groupId, begins: true }, this.#dependencies);
    if (typeof start !== 'object') return start ?? NOT_LEADER;
    const earlier = new Tables(source, this.#tableOwner(), this.#dependencies);
    const prepareRead = (offset: Offset) => this.prepareRead(offset);
    await new Replay({ source, state: earlier, writer: { snapshotOffset: -1 }, prepareRead }).run(
      Math.min(endOffset, source.highWatermark),
    );
    if (!earlier.all.has(name))
      earlier.applyEvent({ group: name, event: TableEvent.takeUnnamed, seed: this.#seedOf(start) });
    const table = earlier.all.get(name)!;
    table.release();
    state.all.get(name)?.close();
    state.all.set(name, table);
    if (!earlier.all.has(null)) state.all.delete(null);
    this.idsKnownAt = source.highWatermark;
    source.log.maintenance.retainFrom(JOBS_HOLD, 0);
    this.#wakeWatchers();
    return this.snapshots.write();
  }

  forget(groupId: string): Promise<ErrorCode> {
    const name = this.state.nameOf(groupId);
    for (const each of this.#beginning) if (each.name === name) this.#beginning.delete(each);
    return this.state.all.has(name) ? this.#commitEvent(name, TableEvent.forget, null) : this.committed();
  }

  #commitEvent(group: string | null, event: number, seed: Seed | null): Promise<ErrorCode> {
    const table = this.state.all.get(group);
    table?.close();
    this.writer.addEvent({ group, event, seed, indexedTo: table?.indexedTo ?? 0, holder: null, changes: [] });
    this.state.applyEvent({ group, event, seed });
    this.snapshots.holdUnfinished();
    if (event === TableEvent.reset) this.idsKnownAt = this.source.highWatermark;
    this.#wakeWatchers();
    this.#scheduleIndex();
    return this.committed();
  }

  async cancelBelow(offset: Offset): Promise<ErrorCode> {
    if (offset <= this.source.startOffset) return ErrorCode.NONE;
    if (offset > this.source.highWatermark) return ErrorCode.OFFSET_OUT_OF_RANGE;
    if (this.source.log.space.isFull) {
      // The deletion has to free space before a snapshot can be written. Without a snapshot, replay recovers the state
      // of all later jobs, but not the schedules.
      const keepsSchedules = this.schedules.isEmpty || offset <= this.writer.snapshotOffset;
      if (keepsSchedules)
        this.warn(
          'Deleting jobs on a full disk; their IDs may no longer be deduplicated after a restart or leader election',
          {
            offset,
          },
        );
      return keepsSchedules ? ErrorCode.NONE : ErrorCode.KAFKA_STORAGE_ERROR;
    }
    // The snapshot could not be committed, so the request would fail and still cancel the jobs.
    if (this.source.state.inSyncReplicas.length < this.source.commits.effectiveMinIsr)
      return ErrorCode.NOT_ENOUGH_REPLICAS;
    await this.index();
    this.#cancelBelow(offset);
    return this.snapshots.write();
  }

  #cancelBelow(offset: Offset): void {
    const nowMs = this.clock.wallMs();
    for (const table of this.state.all.values()) {
      for (const row of table.rows(table.startOffset)) {
        if (row.offset >= offset) break;
        if (!isFinished(row.state)) table.cancel(row, nowMs, DELETED);
      }
    }
  }

  /** Calls `wake` whenever one of the jobs may have finished. Returns a function that stops watching. */
  watch(offsets: readonly Offset[], wake: () => void): () => void {
    for (const offset of offsets) this.#watchers.set(offset, (this.#watchers.get(offset) ?? new Set()).add(wake));
    return () => {
      for (const offset of offsets) {
        const watchers = this.#watchers.get(offset);
        if (watchers?.delete(wake) && watchers.size === 0) this.#watchers.delete(offset);
      }
    };
  }

  #wakeWatchers(): void {
    for (const watchers of this.#watchers.values()) for (const wake of watchers) wake();
  }

  close(failure?: string): void {
    if (this.isClosed) return;
    this.isClosed = true;
    this.failure = failure;
    for (const stop of this.#stopListening) stop();
    // A follower deletes only what its leader has deleted.
    this.source.log.maintenance.retainFrom(JOBS_HOLD, 0);
    this.writer.close();
    this.schedules.close();
    for (const table of this.state.all.values()) table.close();
    this.#wakeWatchers();
  }
}
