/**
 * Decides which of a table's waiting jobs is delivered next. A waiting job is ahead (not yet due), blocked by its key,
 * or ready. None of this state is persisted. Heap entries are deleted lazily: a job that stops waiting leaves its entry
 * behind, so each entry is checked against its row when it reaches the top.
 */
import type { Offset, Timestamp } from '../../../common/base/units.ts';
import { JobState } from '../../../common/protocol/apis/sluice-jobs.ts';
import type { JobRow, JobTable } from '../jobs/ledger-types.ts';
import { isSuspect } from './endings.ts';
import { KeyLines } from './key-lines.ts';
import { OffsetHeap } from './offset-heap.ts';

/** Ready jobs with priority N are in heap N. Heap 0 holds the suspects. */
const SUSPECTS_LINE = 0;
const LINE_COUNT = 11;
/** If more jobs than this become due at once, other requests are served in between. */
const MAX_DUE_IN_TURN = 20_000;
const MIN_STALE_TO_REBUILD = 10_000;

export class WaitingJobs {
  /** The number of jobs that are not yet due: `delayed` before their first attempt, and `retrying` after it. */
  delayed = 0;
  retrying = 0;
  blocked = 0;
  readonly #table: JobTable;
  #ready: OffsetHeap[] = [];
  #delays = new OffsetHeap();
  #retries = new OffsetHeap();
  /** Ready jobs whose records cannot be read now. */
  #aside = new OffsetHeap();
  #keys: KeyLines | undefined;
  /** The hashes of keys that are still blocked by a finished job. */
  readonly #blockedKeys = new Map<Offset, number>();
  /** The last entry that became due. A job is ahead if and only if it sorts after this entry. */
  #dueMs = 0;
  #dueOffset: Offset = 0;
  #staleEntries = 0;

  constructor(table: JobTable, nowMs: Timestamp, hasKeyOrder: boolean) {
    this.#table = table;
    this.#rebuild(nowMs, hasKeyOrder);
  }

  get readyCount(): number {
    return this.#table.count(JobState.waiting) - this.delayed - this.retrying - this.blocked;
  }

  get hasJobsAside(): boolean {
    return this.#aside.size > 0;
  }

  /** Infinity if no job is delayed or waiting for a retry. */
  get nextDueMs(): Timestamp {
    return Math.min(this.#delays.firstMs, this.#retries.firstMs);
  }

  get nextDelayedMs(): Timestamp {
    return this.#delays.firstMs;
  }

  get needsRebuild(): boolean {
    return this.#staleEntries > MIN_STALE_TO_REBUILD + this.#table.count(JobState.waiting);
  }

  /** Catches up with the time and the group's ordering mode. May scan all rows, so the table must not be mid-update. */
  update(nowMs: Timestamp, hasKeyOrder: boolean): void {
    const isOutdated = hasKeyOrder !== (this.#keys !== undefined) || nowMs < this.#dueMs || this.needsRebuild;
    if (isOutdated) this.#rebuild(nowMs, hasKeyOrder);
    else this.#takeDue(nowMs);
  }

  /** Adds a job that has started waiting. */
  add(row: JobRow, nowMs: Timestamp): void {
    if (this.#isAhead(row)) {
      (row.attempts === 0 ? this.#delays : this.#retries).push(row.offset, row.timeMs);
      this.#countAhead(row, 1);
      // A job that is already due must not be overtaken by later jobs with the same key.
      if (row.timeMs <= nowMs) this.#takeDue(nowMs);
    } else this.#enqueue(row);
  }

  /** Removes a job that stopped waiting other than through `take`. */
  remove(before: JobRow): void {
    this.#staleEntries++;
    if (this.#isAhead(before)) this.#countAhead(before, -1);
    else if (!this.hasTurn(before)) this.blocked--;
  }

  /** Whether the job is first in line for its key. */
  hasTurn({ keyHash, offset }: JobRow): boolean {
    return this.#keys === undefined || keyHash === 0 || this.#keys.first(keyHash) === offset;
  }

  /**
   * Takes the next jobs, including at most one suspect. The caller must start each job, put it back, or set it aside.
   */
  take(count: number, takesSuspect: boolean): JobRow[] {
    const rows: JobRow[] = [];
    for (let line = takesSuspect ? SUSPECTS_LINE : SUSPECTS_LINE + 1; line < LINE_COUNT; line++) {
      const heap = this.#ready[line]!;
      while (rows.length < (line === SUSPECTS_LINE ? 1 : count)) {
        const row = this.#firstOf(line);
        if (row === undefined) break;
        while (heap.size > 0 && heap.first === row.offset) heap.pop();
        rows.push(row);
      }
    }
    return rows;
  }

  putBack(row: JobRow): void {
    this.#ready[lineOf(row)]!.push(row.offset);
  }

  setAside({ offset }: JobRow): void {
    this.#aside.push(offset);
  }

  /** Puts back the oldest jobs that were set aside. */
  bringBack(count: number): void {
    for (let left = Math.min(count, this.#aside.size); left > 0; left--) {
      const row = this.#table.row(this.#aside.pop());
      if (row !== undefined) this.putBack(row);
    }
  }

  oldestReady(): JobRow | undefined {
    const firsts = this.#ready.flatMap((_, line) => this.#firstOf(line) ?? []);
    return firsts.sort((one, other) => one.offset - other.offset)[0];
  }

  /** Called when a job finishes. Returns true if the job is blocking its key, which lasts until `freeKey`. */
  blockKey(row: JobRow): boolean {
    if (this.#keys === undefined || row.keyHash === 0 || !this.hasTurn(row)) return false;
    this.#blockedKeys.set(row.offset, row.keyHash);
    return true;
  }

  freeKey(offset: Offset): void {
    const keys = this.#keys;
    const hash = this.#blockedKeys.get(offset);
    this.#blockedKeys.delete(offset);
    if (hash === undefined || keys?.first(hash) !== offset) return;
    for (let next = keys.advance(hash); next !== undefined; next = keys.advance(hash)) {
      const row = this.#table.row(next);
      if (row?.state !== JobState.waiting) continue;
      this.blocked--;
      this.putBack(row);
      return;
    }
  }

  #firstOf(line: number): JobRow | undefined {
    for (const heap = this.#ready[line]!; heap.size > 0; heap.pop()) {
      const row = this.#table.row(heap.first);
      if (row?.state === JobState.waiting && lineOf(row) === line && !this.#isAhead(row)) return row;
    }
    return undefined;
  }

  #isAhead({ timeMs, offset }: JobRow): boolean {
    return timeMs === this.#dueMs ? offset > this.#dueOffset : timeMs > this.#dueMs;
  }

  #countAhead({ attempts }: JobRow, change: number): void {
    if (attempts === 0) this.delayed += change;
    else this.retrying += change;
  }

  /** Enqueues the jobs that have become due, and drops stale entries up to the next job that is not yet due. */
  #takeDue(nowMs: Timestamp): void {
    const [delays, retries] = [this.#delays, this.#retries];
    for (let left = MAX_DUE_IN_TURN; left > 0 && delays.size + retries.size > 0; left--) {
      const ahead = (delays.firstMs - retries.firstMs || delays.first - retries.first) < 0 ? delays : retries;
      const row = this.#table.row(ahead.first);
      const isCurrent = row?.state === JobState.waiting && row.timeMs === ahead.firstMs && this.#isAhead(row);
      if (isCurrent && row.timeMs > nowMs) return;
      ahead.pop();
      if (!isCurrent) continue;
      this.#dueMs = row.timeMs;
      this.#dueOffset = row.offset;
      this.#countAhead(row, -1);
      this.#enqueue(row);
    }
  }

  #enqueue(row: JobRow): void {
    if (!this.hasTurn(row)) this.#keys?.push(row.keyHash, row.offset);
    if (this.hasTurn(row)) this.putBack(row);
    else this.blocked++;
  }

  #rebuild(nowMs: Timestamp, hasKeyOrder: boolean): void {
    this.delayed = this.retrying = this.blocked = this.#staleEntries = 0;
    this.#ready = Array.from({ length: LINE_COUNT }, () => new OffsetHeap());
    this.#delays = new OffsetHeap();
    this.#retries = new OffsetHeap();
    this.#aside = new OffsetHeap();
    this.#dueMs = nowMs;
    this.#dueOffset = Number.POSITIVE_INFINITY;
    this.#keys = hasKeyOrder ? this.#begunKeys() : undefined;
    for (const row of this.#table.rows(this.#table.startOffset)) {
      if (row.state === JobState.waiting) this.add(row, nowMs);
    }
  }

  /**
   * A job that has started stays first in line for its key, even if a delayed job with a lower offset has since become
   * due.
   */
  #begunKeys(): KeyLines {
    const keys = new KeyLines();
    const lead = (hash: number, offset: Offset): void => {
      if (hash !== 0 && keys.first(hash) === undefined) keys.push(hash, offset);
    };
    this.#blockedKeys.forEach(lead);
    for (const { state, attempts, losses, keyHash, offset } of this.#table.rows(this.#table.startOffset)) {
      if (state === JobState.running || (state === JobState.waiting && attempts + losses > 0)) lead(keyHash, offset);
    }
    return keys;
  }
}

function lineOf(row: JobRow): number {
  return isSuspect(row) ? SUSPECTS_LINE : row.priority;
}
