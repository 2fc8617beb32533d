/** Appends the job state records of one I/O batch as a single record batch, and reports when they commit. */
import type { Clock } from '../../../common/base/clock.ts';
import { IoBatch } from '../../../common/base/scheduling/io-batch.ts';
import type { Offset } from '../../../common/base/units.ts';
import { JobState } from '../../../common/protocol/apis/sluice-jobs.ts';
import { ErrorCode } from '../../../common/protocol/error-codes.ts';
import { type ChangeEntry, type TableEntry, TableEvent } from '../../../common/protocol/state/job-state-record.ts';
import { buildJobStateBatch, type NewJobStateRecord } from '../../../common/records/job-state-batch.ts';
import type { Partition } from '../../replication/partition.ts';
import type { Holder, JobChange } from './ledger-types.ts';
import type { Table } from './table.ts';

export interface JobStateListener {
  /** Not called for snapshots. */
  onAppended(bytes: number): void;
  /** Called when an append fails, which leaves the in-memory state ahead of the log. */
  onFailed(message: string): void;
}

interface Entry extends TableEntry {
  readonly table: Table;
  readonly changes: ChangeEntry[];
}

/** A batch is closed after the change or page that takes it past this size. */
export const FULL_BATCH_BYTES = 128 * 1024;
const CHANGE_BYTES = 32;
const EMPTY_BATCH_BYTES = 90;
/** Appends with acks=1, so that having too few in-sync replicas delays the commit instead of failing the append. */
const LEADER_ONLY = 1;
const COMMITTED = Promise.resolve(ErrorCode.NONE);
const CLOSED = Promise.resolve(ErrorCode.NOT_LEADER_OR_FOLLOWER);

export class JobStateWriter {
  /** The offset of the first part of the latest complete snapshot. */
  snapshotOffset: Offset = -1;
  /** The total size of all job and schedule changes so far, including pending ones. Job change sizes are estimates. */
  stateRecordBytes = 0;
  readonly #source: Partition;
  readonly #ioBatch: IoBatch;
  readonly #listener: JobStateListener;
  #pending: { readonly entries: Entry[]; bytes: number }[] = [];
  /** While the log is empty, table events are deferred until the next write, so that the first job gets offset 0. */
  #deferred: TableEntry[] = [];
  #pendingCommit: Promise<ErrorCode> | undefined;
  #settlePending: ((errorCode: ErrorCode) => void) | undefined;
  readonly #waits = new Set<(errorCode: ErrorCode) => void>();
  #flushing: Promise<void> | undefined;
  #isClosed = false;

  constructor(source: Partition, clock: Clock, listener: JobStateListener) {
    this.#source = source;
    this.#ioBatch = IoBatch.of(clock);
    this.#listener = listener;
  }

  addChange(table: Table, offset: Offset, change: JobChange): void {
    if (this.#isClosed) return;
    const { state, attempts, losses, reason = null, stack = null } = change;
    const timeMs = Math.ceil(change.timeMs);
    const { changes } = this.#entryFor(table, state === JobState.running ? change.holder : undefined);
    // Copy these buffers, because they may be views into a request.
    const progress = change.progress === undefined ? null : Buffer.from(change.progress);
    const result = change.result === undefined ? null : Buffer.from(change.result);
    const earlierReason = reason === null ? 0 : table.stateRecordWith('reason', offset);
    const next = {
      firstOffset: offset,
      count: 1,
      state,
      attempts,
      losses,
      timeMs,
      reason,
      progress,
      result,
      stack,
      earlierReason,
    };
    const last = changes.at(-1);
    if (last !== undefined && continues(last, next)) last.count++;
    else {
      changes.push(next);
      const detailBytes =
        Buffer.byteLength(reason ?? '') +
        Buffer.byteLength(stack ?? '') +
        (progress?.length ?? 0) +
        (result?.length ?? 0);
      this.#addPendingBytes(CHANGE_BYTES + detailBytes);
    }
  }

  #addPendingBytes(bytes: number): void {
    this.#pending.at(-1)!.bytes += bytes;
    this.stateRecordBytes += bytes;
  }

  #entryFor(table: Table, holder: Holder | undefined): Entry {
    let open = this.#pending.at(-1);
    if (open === undefined) this.#ioBatch.write(this.writePending);
    if (open === undefined || open.bytes >= FULL_BATCH_BYTES) {
      open = { entries: [], bytes: 0 };
      this.#pending.push(open);
      this.stateRecordBytes += EMPTY_BATCH_BYTES;
    }
    let entry = open.entries.at(-1);
    if (entry?.table !== table || (holder !== undefined && !isSameHolder(entry.holder ?? holder, holder))) {
      const { group } = table;
      entry = { table, group, event: TableEvent.changes, seed: null, indexedTo: 0, holder: null, changes: [] };
      open.entries.push(entry);
      this.#addPendingBytes(2 * CHANGE_BYTES + (group?.length ?? 0) + (holder?.principal.length ?? 0));
    }
    entry.indexedTo = table.indexedTo;
    entry.holder = holder ?? entry.holder;
    return entry;
  }

  addEvent(event: TableEntry): void {
    if (this.#source.log.nextOffset > 0) this.append({ tables: [event] });
    else {
      this.#deferred = this.#deferred.filter(({ group }) => group !== event.group);
      if (event.event !== TableEvent.forget) this.#deferred.push({ ...event, event: TableEvent.takeUnnamed });
    }
  }

  readonly writePending = (): void => {
    if (this.#pending.length === 0) return;
    const [pending, settle] = [this.#pending, this.#settlePending];
    this.#pending = [];
    this.#pendingCommit = this.#settlePending = undefined;
    for (const { entries } of pending) {
      const offset = this.#source.log.nextOffset;
      this.#append({ tables: entries });
      for (const { table, changes } of entries) for (const change of changes) table.noteDetails(change, offset);
    }
    if (settle !== undefined) this.#awaitCommit(settle);
  };

  /** Appends everything outstanding, so that the log matches the in-memory state. */
  writeAll(): void {
    this.writePending();
    if (this.#deferred.length > 0) this.#append({});
  }

  /** Appends immediately, after any pending changes. */
  append(stateRecord: Partial<NewJobStateRecord>): void {
    this.writePending();
    this.#append(stateRecord);
  }

  #append({ tables: own = [], schedules = [], snapshotPart = null }: Partial<NewJobStateRecord>): void {
    if (this.#isClosed) return;
    const tables = this.#deferred.length === 0 ? own : [...this.#deferred.splice(0), ...own];
    const { snapshotOffset } = this;
    const bytes = buildJobStateBatch({ snapshotOffset, tables, schedules, snapshotPart }, this.#ioBatch.wallMs());
    const outcome = this.#source.append(bytes, { origin: 'coordinator' }, LEADER_ONLY);
    if (!outcome.ok) {
      this.#listener.onFailed(outcome.message);
      return;
    }
    // A failed flush takes the log offline, which closes the ledger.
    outcome.durable?.catch(() => undefined);
    if (schedules.length > 0) this.stateRecordBytes += bytes.length;
    if (snapshotPart === null) this.#listener.onAppended(bytes.length);
    // Flush table events. If a power failure lost a `begin` event, the group would restart from share state that is
    // ahead of the log.
    if (tables.some(({ event }) => event !== TableEvent.changes)) this.#flush();
  }

  #flush(): void {
    const end = (): void => {
      if (this.#flushing === flushing) this.#flushing = undefined;
    };
    const flushing: Promise<void> = this.#source.log.flush().then(end, end);
    this.#flushing = flushing;
  }

  committed(): Promise<ErrorCode> {
    if (this.#isClosed) return CLOSED;
    if (this.#pending.length > 0) {
      this.#pendingCommit ??= new Promise((settle) => {
        this.#settlePending = settle;
      });
      return this.#pendingCommit;
    }
    const { highWatermark, log } = this.#source;
    if (highWatermark >= log.nextOffset && this.#flushing === undefined) return COMMITTED;
    return new Promise((settle) => this.#awaitCommit(settle));
  }

  /**
   * Like `committed`, but can settle within the same I/O batch as the write. Only the first call to `settle` counts.
   */
  whenCommitted(settle: (errorCode: ErrorCode) => void): void {
    this.writePending();
    this.#awaitCommit(settle);
  }

  #awaitCommit(resolve: (errorCode: ErrorCode) => void): void {
    const source = this.#source;
    const flushing = this.#flushing;
    const requiredOffset = source.log.nextOffset;
    const settle = (errorCode: ErrorCode): void => {
      this.#waits.delete(resolve);
      // NOT_ENOUGH_REPLICAS_AFTER_APPEND is a success here: the high watermark has passed the records, even if the ISR
      // has shrunk since.
      if (errorCode !== ErrorCode.NONE && errorCode !== ErrorCode.NOT_ENOUGH_REPLICAS_AFTER_APPEND) resolve(errorCode);
      else if (flushing === undefined) resolve(ErrorCode.NONE);
      else void flushing.then(() => resolve(source.log.offline ? ErrorCode.KAFKA_STORAGE_ERROR : ErrorCode.NONE));
    };
    const outcome = this.#isClosed ? ErrorCode.NOT_LEADER_OR_FOLLOWER : source.commits.commitOutcome(requiredOffset);
    if (outcome !== undefined) settle(outcome);
    else {
      this.#waits.add(resolve);
      source.commits.awaitCommit({ requiredOffset, settle });
    }
  }

  close(): void {
    this.#isClosed = true;
    this.#pending = [];
    for (const settle of [this.#settlePending, ...this.#waits]) settle?.(ErrorCode.NOT_LEADER_OR_FOLLOWER);
  }
}

function continues(last: ChangeEntry, next: ChangeEntry): boolean {
  return (
    last.firstOffset + last.count === next.firstOffset &&
    last.state === next.state &&
    last.attempts === next.attempts &&
    last.losses === next.losses &&
    last.timeMs === next.timeMs &&
    last.reason === next.reason &&
    last.stack === next.stack &&
    last.earlierReason === next.earlierReason &&
    last.progress === next.progress &&
    last.result === next.result
  );
}

function isSameHolder(a: Holder, b: Holder): boolean {
  return a.memberId === b.memberId && a.principal === b.principal;
}
