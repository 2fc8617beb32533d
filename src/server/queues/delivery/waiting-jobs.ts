/**
 * Decides which waiting job of a table is next. A waiting job is ahead (not due yet), blocked by its key, or ready. None of this
 * is stored. A job that stops waiting leaves its entry behind, so each entry is compared with its row when its turn comes.
 */
import type { Offset, Timestamp } from '../../../common/base/units.ts';
import { JobState } from '../../../common/protocol/apis/sluice-jobs.ts';
import type { JobRow, JobTable } from '../jobs/ledger-types.ts';
import { isSuspect } from './endings.ts';
import { KeyLines } from './key-lines.ts';
import { OffsetHeap } from './offset-heap.ts';

/** The ready jobs of priority N are in line N. */
const SUSPECTS_LINE = 0;
const LINE_COUNT = 11;
/** If more jobs become due together, other requests have their turn in between. */
const MAX_DUE_IN_TURN = 20_000;
const MIN_STALE_TO_REBUILD = 10_000;

export class WaitingJobs {
  /** Jobs that are ahead, before their first attempt and after one. */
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
  /** The hashes of the keys that finished jobs still hold. */
  readonly #heldKeys = new Map<Offset, number>();
  /** The last entry that has become due. Exactly the jobs after it are ahead. */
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

  /** Infinity if no job is ahead. */
  get nextDueMs(): Timestamp {
    return Math.min(this.#delays.firstMs, this.#retries.firstMs);
  }

  get nextDelayedMs(): Timestamp {
    return this.#delays.firstMs;
  }

  get needsRebuild(): boolean {
    return this.#staleEntries > MIN_STALE_TO_REBUILD + this.#table.count(JobState.waiting);
  }

  /** Follows the time and the group's order. It may read all rows, so the table must not be in the middle of a change. */
  update(nowMs: Timestamp, hasKeyOrder: boolean): void {
    const isOutdated = hasKeyOrder !== (this.#keys !== undefined) || nowMs < this.#dueMs || this.needsRebuild;
    if (isOutdated) this.#rebuild(nowMs, hasKeyOrder);
    else this.#takeDue(nowMs);
  }

  /** The row has begun to wait. */
  add(row: JobRow, nowMs: Timestamp): void {
    if (this.#isAhead(row)) {
      (row.attempts === 0 ? this.#delays : this.#retries).push(row.offset, row.timeMs);
      this.#countAhead(row, 1);
      // Later jobs of its key must not pass a job whose time has come.
      if (row.timeMs <= nowMs) this.#takeDue(nowMs);
    } else this.#enqueue(row);
  }

  /** The row has stopped waiting, but not by `take`. */
  remove(before: JobRow): void {
    this.#staleEntries++;
    if (this.#isAhead(before)) this.#countAhead(before, -1);
    else if (!this.hasTurn(before)) this.blocked--;
  }

  /** Whether no other job comes before it in its key. */
  hasTurn({ keyHash, offset }: JobRow): boolean {
    return this.#keys === undefined || keyHash === 0 || this.#keys.first(keyHash) === offset;
  }

  /** The next jobs, with at most one suspect. The caller must start each, put it back, or set it aside. */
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

  /** The job has finished. Returns true if it blocks its key, which it does until `freeKey`. */
  holdKey(row: JobRow): boolean {
    if (this.#keys === undefined || row.keyHash === 0 || !this.hasTurn(row)) return false;
    this.#heldKeys.set(row.offset, row.keyHash);
    return true;
  }

  freeKey(offset: Offset): void {
    const keys = this.#keys;
    const hash = this.#heldKeys.get(offset);
    this.#heldKeys.delete(offset);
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

  /** Also drops the stale entries before the next job that is ahead. */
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

  /** A job that has begun is the first of its key, even if a delayed job with a lower offset has become due since. */
  #begunKeys(): KeyLines {
    const keys = new KeyLines();
    const lead = (hash: number, offset: Offset): void => {
      if (hash !== 0 && keys.first(hash) === undefined) keys.push(hash, offset);
    };
    this.#heldKeys.forEach(lead);
    for (const { state, attempts, losses, keyHash, offset } of this.#table.rows(this.#table.startOffset)) {
      if (state === JobState.running || (state === JobState.waiting && attempts + losses > 0)) lead(keyHash, offset);
    }
    return keys;
  }
}

function lineOf(row: JobRow): number {
  return isSuspect(row) ? SUSPECTS_LINE : row.priority;
}
