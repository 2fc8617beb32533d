/** The in-memory job table of one group on one partition. Its `TableOwner` persists the changes. */
import { Fifo } from '../../../common/base/collections/fifo.ts';
import type { Offset, Timestamp } from '../../../common/base/units.ts';
import { JobState } from '../../../common/protocol/apis/sluice-jobs.ts';
import type { ChangeEntry, Seed, SnapshotItem } from '../../../common/protocol/state/job-state-record.ts';
import type { JobHeaders } from '../../../common/records/job-headers.ts';
import type { QueueConfig } from '../../storage/logs.ts';
import { hashId, type IdHash, IdIndex } from './id-index.ts';
import { Column, JobRows } from './job-rows.ts';
import type { Holder, JobChange, JobDetails, JobRow, JobStatus, JobTable, JobTableListener } from './ledger-types.ts';

export interface TableOwner {
  store(table: Table, offset: Offset, change: JobChange): void;
  details(table: Table, offset: Offset): Promise<JobDetails>;
}

export const DETAILS = ['reason', 'progress', 'result'] as const;
export type Detail = (typeof DETAILS)[number];
export const WAITING: JobStatus = { state: JobState.waiting, attempts: 0, losses: 0, timeMs: 0 };
/** How long a finished job's ID is retained, space permitting, to deduplicate client retries. */
const RETRY_WINDOW_MS = 120_000;
const MAX_RETRY_IDS = 200_000;
/** A job can finish before the application that added it asks for the result. */
const MIN_KEEP_FINISHED_MS = 5000;
const MAX_COUNT = 255;
/** Stored in `losses` of a canceled job to mark that an offset reset skipped it, which does not affect other groups. */
const SKIPPED = MAX_COUNT;
/** Stored in the `isExpired` column, because earlier releases reject additional columns but treat this value like 0. */
const RETRIED = 2;
const MAX_BACKOFF_MS = 2 ** 31 - 1;

export function isFinished(state: number): boolean {
  return state === JobState.done || state === JobState.dead || state === JobState.cancelled;
}

/** The internal ID of a retried job that has no custom ID. Applications cannot use IDs of this form. */
export function retriedId(firstOffset: Offset): string {
  return `0-${firstOffset}`;
}

/** Maps a stored state to the state reported in responses, which also distinguish `delayed` and `retrying`. */
export function shownState(state: JobState, attempts: number, timeMs: Timestamp, nowMs: Timestamp): JobState {
  if (state === JobState.waiting && timeMs > nowMs) return attempts > 0 ? JobState.retrying : JobState.delayed;
  return state === JobState.archiving ? JobState.dead : state;
}

export class Table implements JobTable {
  /** The finish time of the last job whose ID was evicted. Cleared once that has been reported. */
  forgottenIdMs: Timestamp | undefined;
  /** The group name as written in job state records. */
  group: string | null;
  seed: Seed;
  indexedTo: Offset;
  /** Records below this offset are already indexed, and are reread only to apply a new seed to their rows. */
  knownTo: Offset = 0;
  isFull = false;
  /**
   * The table's group was deleted. The table keeps the unfinished jobs, but the next group must also get the finished
   * ones.
   */
  isAbandoned = false;
  /** Since it was loaded, the table has indexed a delayed job that uses no queue-specific options. */
  hasPlainDelay = false;
  listener: JobTableListener | undefined;
  readonly #owner: TableOwner;
  readonly #rows = new JobRows();
  readonly #ids = new IdIndex(this.#rows);
  /**
   * The unfinished rows whose ID `#ids` maps to a newer row, oldest first. Only SluiceAddJobs rejects the ID of an
   * unfinished job, so a redrive or a producer can repeat it.
   */
  readonly #shadowed = new Map<string, Set<Offset>>();
  readonly #holders = new Map<Offset, Holder>();
  readonly #counts = Object.values(JobState).map(() => 0);
  /** Both are ordered by finish time. */
  #finished = new Fifo<Offset>();
  #keptIds = new Fifo<Offset>();
  #finishedBelow: Offset = 0;
  #hasRemoved = false;

  constructor(group: string | null, seed: Seed, owner: TableOwner) {
    this.group = group;
    this.seed = seed;
    this.indexedTo = seed.scanFrom;
    this.#owner = owner;
  }

  get size(): number {
    return this.#rows.size;
  }

  /** Until the table is indexed up to this offset, jobs that the seed marks as finished may appear to be waiting. */
  get seedAppliedAt(): Offset {
    return this.seed.followsCopies ? this.seed.endOffset : Math.min(this.knownTo, this.seed.endOffset);
  }

  get startOffset(): Offset {
    const rows = this.#rows;
    for (; rows.seekFrom(this.#finishedBelow); this.#finishedBelow = rows.offset + 1) {
      if (!isFinished(rows.get(Column.state))) return Math.min(rows.offset, this.indexedTo);
    }
    return this.indexedTo;
  }

  /** The offset of the first state record that holds a retained result. */
  get resultsFrom(): Offset {
    return this.#rows.lowest(Column.result);
  }

  count(state: JobState): number {
    return this.#counts[state]!;
  }

  row(offset: Offset): JobRow | undefined {
    return this.#rows.seek(offset) ? this.#currentRow() : undefined;
  }

  /** The newest unfinished row with the ID, or else the newest finished one. */
  rowWithId(id: IdHash): JobRow | undefined {
    const offset = this.#ids.find(id);
    const newest = offset === undefined ? undefined : this.row(offset);
    if (this.#shadowed.size === 0 || (newest !== undefined && !isFinished(newest.state))) return newest;
    const older = this.shadowedWithId(id).at(-1);
    return older === undefined ? newest : this.row(older);
  }

  /** The unfinished jobs whose ID a newer job has taken. */
  shadowedWithId(id: IdHash): Offset[] {
    return [...(this.#shadowed.get(id.join()) ?? [])];
  }

  #indexId(id: IdHash, offset: Offset): void {
    const replaced = this.#ids.set(id, offset);
    if (replaced !== undefined && this.#rows.seek(replaced) && !isFinished(this.#rows.get(Column.state)))
      this.#shadowed.getOrInsertComputed(id.join(), () => new Set()).add(replaced);
  }

  /** Call this when the current row finishes or is removed. Returns its ID if it was shadowed. */
  #unshadowCurrent(): IdHash | undefined {
    if (this.#shadowed.size === 0) return undefined;
    const rows = this.#rows;
    const id: IdHash = [rows.get(Column.id0), rows.get(Column.id1), rows.get(Column.id2)];
    const offsets = this.#shadowed.get(id.join());
    if (!offsets?.delete(rows.offset)) return undefined;
    if (offsets.size === 0) this.#shadowed.delete(id.join());
    return id;
  }

  *rows(from: Offset): Generator<JobRow> {
    for (let next = from; this.#rows.seekFrom(next);) {
      next = this.#rows.offset + 1;
      yield this.#currentRow();
    }
  }

  *cancelledForAll(from: Offset): Generator<Offset> {
    if (this.count(JobState.cancelled) === 0) return;
    for (const { offset, state, losses } of this.rows(from)) {
      if (state === JobState.cancelled && losses !== SKIPPED) yield offset;
    }
  }

  #currentRow(): JobRow {
    const rows = this.#rows;
    const { offset } = rows;
    const state = rows.get(Column.state) as JobState;
    const multiplier = rows.get(Column.backoffMultiplier);
    return {
      offset,
      state,
      attempts: rows.get(Column.attempts),
      losses: rows.get(Column.losses),
      timeMs: rows.get(Column.timeMs),
      holder: state === JobState.running ? this.#holders.get(offset) : undefined,
      priority: rows.get(Column.priority),
      maxAttempts: rows.get(Column.maxAttempts),
      backoff:
        multiplier === 0
          ? undefined
          : { delayMs: rows.get(Column.backoffMs), multiplier, maxDelayMs: rows.get(Column.backoffMaxMs) },
      keyHash: rows.get(Column.keyHash),
    };
  }

  /** Whether the job is kept only for its id. */
  isExpired(offset: Offset): boolean {
    return this.#rows.seek(offset) && this.#rows.get(Column.isExpired) === 1;
  }

  /** The state under which the job is listed and counted, or undefined if it is omitted. */
  listedState(offset: Offset, nowMs: Timestamp): JobState | undefined {
    return this.#rows.seek(offset) ? this.#listedState(nowMs) : undefined;
  }

  #listedState(nowMs: Timestamp): JobState | undefined {
    const rows = this.#rows;
    const state = shownState(
      rows.get(Column.state) as JobState,
      rows.get(Column.attempts),
      rows.get(Column.timeMs),
      nowMs,
    );
    const mark = rows.get(Column.isExpired);
    return mark === 1 || (mark === RETRIED && state === JobState.dead) ? undefined : state;
  }

  /** Adds up to `limit` rows to `counts` by `listedState`. Returns the offset to continue from, or -1 at the end. */
  addCounts(counts: number[], from: Offset, limit: number, nowMs: Timestamp): Offset {
    const rows = this.#rows;
    let next = from;
    for (let left = limit; left > 0; left--, next = rows.offset + 1) {
      if (!rows.seekFrom(next)) return -1;
      const state = this.#listedState(nowMs);
      if (state !== undefined) counts[state]!++;
    }
    return next;
  }

  details(offset: Offset): Promise<JobDetails> {
    return this.#owner.details(this, offset);
  }

  /** The offset of the state record that holds the detail, or 0 if there is none. */
  stateRecordWith(detail: Detail, offset: Offset): Offset {
    return this.#rows.seek(offset) ? this.#rows.get(Column[detail]) : 0;
  }

  noteDetails(change: ChangeEntry, stateRecordOffset: Offset): void {
    for (const detail of DETAILS) {
      for (let at = 0; change[detail] !== null && at < change.count; at++) {
        if (this.#rows.seek(change.firstOffset + at)) this.#rows.set(Column[detail], stateRecordOffset);
      }
    }
  }

  add(offset: Offset, headers: JobHeaders, keyHash: number, status: JobStatus): void {
    const { priority, attempts, backoff, retried } = headers;
    const id = headers.id ?? (retried && retriedId(retried.firstOffset));
    const rows = this.#rows;
    if (retried !== undefined && rows.seek(retried.lastOffset) && rows.get(Column.isExpired) === 0)
      rows.set(Column.isExpired, RETRIED);
    rows.append(offset);
    rows.set(Column.priority, priority);
    rows.set(Column.maxAttempts, attempts);
    rows.set(Column.keyHash, keyHash);
    if (backoff !== undefined) {
      rows.set(Column.backoffMs, Math.min(backoff.delayMs, MAX_BACKOFF_MS));
      rows.set(Column.backoffMultiplier, backoff.multiplier);
      rows.set(Column.backoffMaxMs, Math.min(backoff.maxDelayMs, MAX_BACKOFF_MS));
    }
    this.#counts[JobState.waiting]!++;
    if (status !== WAITING) this.apply(offset, status);
    if (id !== undefined) {
      const hash = hashId(id);
      rows.set(Column.id0, hash[0]);
      rows.set(Column.id1, hash[1]);
      rows.set(Column.id2, hash[2]);
      this.#indexId(hash, offset);
    }
    this.listener?.onAdded(this.row(offset)!);
  }

  change(offset: Offset, change: JobChange): void {
    const hadStoredLock = this.#holders.has(offset);
    if (!this.apply(offset, change)) return;
    if (change.state !== JobState.running || change.holder !== undefined) this.#owner.store(this, offset, change);
    else if (hadStoredLock || change.progress !== undefined) {
      this.#owner.store(this, offset, { ...change, state: JobState.waiting, timeMs: 0 });
    }
  }

  cancel(row: JobRow, nowMs: Timestamp, reason?: string): void {
    this.change(row.offset, {
      state: JobState.cancelled,
      attempts: begunAttempts(row),
      losses: 0,
      timeMs: nowMs,
      reason,
    });
    this.listener?.onCancelled(row);
  }

  /** Makes a delayed or retrying job due immediately. */
  makeDue(row: JobRow, nowMs: Timestamp): void {
    this.change(row.offset, { ...row, timeMs: Math.floor(nowMs) });
    this.listener?.onDue(row);
  }

  /** Applies a change in memory only. Returns false if the job is unknown or finished. */
  apply(offset: Offset, { state, attempts, losses, timeMs, holder }: JobStatus): boolean {
    const rows = this.#rows;
    if (!rows.seek(offset)) return false;
    const before = rows.get(Column.state);
    if (isFinished(before)) return false;
    this.#counts[before]!--;
    this.#counts[state]!++;
    rows.set(Column.state, state);
    rows.set(Column.attempts, Math.min(attempts, MAX_COUNT));
    rows.set(Column.losses, Math.min(losses, MAX_COUNT));
    rows.set(Column.timeMs, timeMs);
    if (state === JobState.running && holder !== undefined) this.#holders.set(offset, holder);
    else if (before === JobState.running) this.#holders.delete(offset);
    if (!isFinished(state)) return true;
    this.#finished.push(offset);
    const id = this.#unshadowCurrent();
    // The job's outcome must be found even if the newer row was evicted.
    if (id !== undefined && (this.#ids.find(id) ?? -1) < offset) this.#ids.set(id, offset);
    return true;
  }

  /** Reindexes the unfinished jobs to apply the progress recorded in `seed`. */
  catchUp(seed: Seed): void {
    this.release();
    this.knownTo = Math.max(this.knownTo, this.indexedTo);
    this.indexedTo = this.startOffset;
    this.seed = { ...seed, scanFrom: this.seed.scanFrom };
  }

  /** An undefined `status` means that the seed marks the job as finished. Progress is never reverted. */
  applySeed(offset: Offset, status: JobStatus | undefined): void {
    if (status === WAITING || !this.#rows.seek(offset) || isFinished(this.#rows.get(Column.state))) return;
    if (status === undefined) this.#removeCurrent();
    else if (isLater(status, this.#currentRow())) this.apply(offset, status);
  }

  #removeCurrent(): void {
    const rows = this.#rows;
    this.#counts[rows.get(Column.state)]!--;
    if (rows.get(Column.id0) !== 0) this.#ids.delete(rows.get(Column.id0), rows.offset);
    this.#unshadowCurrent();
    rows.remove();
    this.#hasRemoved = true;
  }

  /** Evicts finished rows that are past the retention limits, and more of them while the table exceeds `maxRows`. */
  evict(nowMs: Timestamp, { keepFinishedJobs, keepFinishedMs, keepIdsMs }: QueueConfig, maxRows = Infinity): void {
    const rows = this.#rows;
    const ageMs = (): number => Math.max(0, nowMs - rows.get(Column.timeMs));
    const evictIds = (): void => {
      for (const kept = this.#keptIds; kept.length > 0 && rows.seek(kept.first!); kept.shift()) {
        const hasCapacity = rows.size <= maxRows && kept.length <= MAX_RETRY_IDS;
        if (ageMs() < keepIdsMs || (hasCapacity && ageMs() < RETRY_WINDOW_MS)) return;
        this.forgottenIdMs = rows.get(Column.timeMs);
        this.#removeCurrent();
      }
    };
    evictIds();
    const keepMs = Math.max(keepFinishedMs, MIN_KEEP_FINISHED_MS);
    for (const finished = this.#finished; finished.length > 0 && rows.seek(finished.first!); finished.shift()) {
      if (finished.length <= keepFinishedJobs && rows.size <= maxRows && ageMs() < keepMs) break;
      if (rows.get(Column.id0) === 0) this.#removeCurrent();
      else {
        rows.set(Column.isExpired, 1);
        for (const detail of DETAILS) rows.set(Column[detail], 0);
        this.#keptIds.push(rows.offset);
        evictIds();
      }
    }
    if (this.#hasRemoved) rows.compact();
    this.#hasRemoved = false;
  }

  /**
   * Jobs from the seed's start offset onward run again. Earlier jobs are canceled, except delayed jobs that have not
   * yet run.
   */
  reset(seed: Seed): void {
    this.release();
    for (const { offset, attempts, timeMs, state } of this.rows(0)) {
      const isDelayed = state === JobState.waiting && attempts === 0 && timeMs > seed.atMs;
      if (offset >= seed.startOffset) this.#removeCurrent();
      else if (!isDelayed)
        this.apply(offset, { state: JobState.cancelled, attempts, losses: SKIPPED, timeMs: seed.atMs });
    }
    this.#rows.trimEnd();
    this.seed = seed;
    this.indexedTo = Math.min(Math.max(this.indexedTo, this.knownTo), seed.startOffset);
    this.knownTo = this.#finishedBelow = 0;
    this.sortFinished();
  }

  /** Stops delivery and returns running jobs to the waiting state. */
  release(): void {
    this.close();
    for (const row of this.rows(this.startOffset)) {
      if (this.count(JobState.running) === 0) return;
      if (row.state === JobState.running) this.apply(row.offset, { ...row, state: JobState.waiting, timeMs: 0 });
    }
  }

  close(): void {
    const { listener } = this;
    this.listener = undefined;
    listener?.onClosed();
  }

  *save(): Generator<SnapshotItem> {
    const { group, indexedTo, knownTo, isAbandoned } = this;
    const seed = indexedTo < this.seed.endOffset ? this.seed : { ...this.seed, stateBatches: [], cancelled: [] };
    yield { table: { group, seed, indexedTo, knownTo, isAbandoned } };
    for (const [offset, holder] of this.#holders) yield { lock: { offset, holder } };
    for (const columns of this.#rows.save()) yield { page: { columns } };
  }

  /** Restores the items produced by `save`, in order. Call `sortFinished` after the last one. */
  restore({ lock, page }: SnapshotItem): void {
    if (lock?.holder) this.#holders.set(lock.offset, lock.holder);
    if (!page) return;
    const rows = this.#rows;
    rows.restore(page.columns);
    for (let offset = page.columns[Column.offset]!.readDoubleLE(0); rows.seekFrom(offset); offset++) {
      offset = rows.offset;
      if (rows.get(Column.state) === JobState.running && !this.#holders.has(offset)) {
        rows.set(Column.state, JobState.waiting);
        rows.set(Column.timeMs, 0);
      }
      this.#counts[rows.get(Column.state)]!++;
      const first = rows.get(Column.id0);
      if (first !== 0) this.#indexId([first, rows.get(Column.id1), rows.get(Column.id2)], offset);
    }
  }

  sortFinished(): void {
    const rows = this.#rows;
    const offsets: Offset[] = [];
    const times: Timestamp[] = [];
    for (let from = 0; rows.seekFrom(from); from = rows.offset + 1) {
      if (!isFinished(rows.get(Column.state))) continue;
      offsets.push(rows.offset);
      times.push(rows.get(Column.timeMs));
    }
    this.#finished = new Fifo();
    this.#keptIds = new Fifo();
    for (const at of [...offsets.keys()].sort((a, b) => times[a]! - times[b]!)) {
      (this.isExpired(offsets[at]!) ? this.#keptIds : this.#finished).push(offsets[at]!);
    }
  }
}

function isLater(status: JobStatus, other: JobStatus): boolean {
  return (status.state - other.state || status.attempts - other.attempts || status.timeMs - other.timeMs) > 0;
}

export function begunAttempts({ state, attempts }: JobStatus): number {
  return attempts + (state === JobState.running ? 1 : 0);
}
