/**
 * Finds, lists, counts, cancels and retries jobs for one request. The caller must await the ledger's commit before
 * responding.
 */

import type { Offset } from '../../../common/base/units.ts';
import { DEFAULT_PRIORITY, MAX_PAGE_BYTES, START_WINDOW_MS } from '../../../common/protocol/apis/job-limits.ts';
import { type DescribedJob, JobState } from '../../../common/protocol/apis/sluice-jobs.ts';
import { buildBatch } from '../../../common/records/builder.ts';
import { CorruptRecords } from '../../../common/records/corrupt-records.ts';
import { jobHeadersOf, positionOf } from '../../../common/records/job-headers.ts';
import { viewRecord } from '../../../common/records/reader.ts';
import { TurnBudget } from '../../system/scheduling/turn-budget.ts';
import { hashId } from './id-index.ts';
import type { JobLedger } from './job-ledger.ts';
import { JobReader } from './job-reader.ts';
import type { JobDetails, JobRow } from './ledger-types.ts';
import { begunAttempts, isFinished, retriedId, shownState, type Table, WAITING } from './table.ts';

interface Found {
  readonly id: string | null;
  readonly row: JobRow;
  /** The row is from another group's table, whose attempts and results do not apply. */
  readonly isNew?: boolean;
}

const ROWS_PER_STEP = 64;
const COUNTED_ROWS_PER_STEP = 4096;
const NOT_KEPT = Buffer.alloc(0);
const UNINDEXED = { ...WAITING, priority: DEFAULT_PRIORITY, maxAttempts: 0, backoff: undefined, keyHash: 0 };

export class JobQueries {
  readonly #ledger: JobLedger;
  readonly #groupId: string;

  constructor(ledger: JobLedger, groupId: string) {
    this.#ledger = ledger;
    this.#groupId = groupId;
  }

  /** Falls back to another table, because an application that only adds jobs need not know the workers' group. */
  get #table(): Table {
    const { state } = this.#ledger;
    return state.all.get(state.nameOf(this.#groupId)) ?? state.all.get(null) ?? state.all.values().next().value!;
  }

  /**
   * Whether `#table` is another group's, although the caller has named its own. A group with share state from before the topic
   * became a queue gets its table here.
   */
  async #isUnstarted(): Promise<boolean> {
    const { source, state } = this.#ledger;
    const groupId = this.#groupId;
    if (groupId === source.topic || state.all.has(groupId) || state.all.has(null)) return false;
    await this.#ledger.table(groupId, { begins: false });
    return !state.all.has(groupId);
  }

  #rowIn(table: Table, id: string): JobRow | undefined {
    const { source, unindexedIds } = this.#ledger;
    const position = positionOf(id);
    if (position !== undefined && position.partition !== source.partition) return undefined;
    const rowAt = (offset: Offset, end: Offset): JobRow | undefined =>
      offset >= table.indexedTo && offset < end ? { ...UNINDEXED, offset } : table.row(offset);
    const first = position && rowAt(position.offset, source.highWatermark);
    if (first !== undefined && first.state <= JobState.running) return first;
    const key = indexKeyOf(id);
    const unindexed = unindexedIds.get(key);
    return (unindexed === undefined ? table.rowWithId(hashId(key)) : rowAt(unindexed, Infinity)) ?? first;
  }

  /** Unknown IDs are omitted from the result. */
  find(ids: readonly string[]): Found[] {
    const table = this.#table;
    const keptFromMs = this.#ledger.clock.wallMs() - this.#ledger.state.limits.keepIdsMs;
    return ids.flatMap((id) => {
      const row = this.#rowIn(table, id);
      return row === undefined || (table.isExpired(row.offset) && row.timeMs <= keptFromMs) ? [] : [{ id, row }];
    });
  }

  /** Undefined if one of the jobs is finished or unknown. */
  unfinishedOffsets(ids: readonly string[]): Offset[] | undefined {
    const unfinished = this.find(ids).filter(({ row }) => !isFinished(row.state));
    return unfinished.length < ids.length ? undefined : unfinished.map(({ row }) => row.offset);
  }

  /**
   * Cancels every unfinished job with one of the IDs, in all groups. Does nothing and returns undefined if a table has not
   * yet indexed one of the jobs.
   */
  cancel(ids: readonly string[]): { count: number; waitMs: number } | undefined {
    const { state, source } = this.#ledger;
    const tables = [...state.all.values()];
    if (tables.some((table) => ids.some((id) => (this.#rowIn(table, id)?.offset ?? -1) >= table.indexedTo)))
      return undefined;
    const cancelled = new Set<string>();
    const nowMs = this.#ledger.clock.wallMs();
    let waitMs = 0;
    // The queue's own group releases IDs. A slower group must still get an older job whose ID was released and reused.
    const own = state.all.get(state.nameOf(source.topic));
    for (const id of ids) {
      const hash = hashId(indexKeyOf(id));
      const older = own?.shadowedWithId(hash);
      for (const table of tables) {
        const found = this.#rowIn(table, id);
        if (found === undefined) continue;
        for (const offset of [found.offset, ...(older ?? table.shadowedWithId(hash))]) {
          const row = table.row(offset);
          if (row?.state !== JobState.waiting && row?.state !== JobState.running) continue;
          if (row.holder !== undefined) waitMs = Math.max(waitMs, row.timeMs + START_WINDOW_MS - nowMs);
          table.cancel(row, nowMs);
          cancelled.add(id);
        }
      }
    }
    return { count: cancelled.size, waitMs: Math.ceil(Math.min(waitMs, START_WINDOW_MS)) };
  }

  /**
   * Finds a job that is eligible for `retry`. Matching on `offset` keeps a duplicate request from retrying the job
   * twice.
   */
  findRetriable(id: string, offset: Offset): { table: Table; row: JobRow } | undefined {
    const table = this.#table;
    const row = this.#rowIn(table, id);
    const state = row?.offset === offset ? table.listedState(offset, this.#ledger.clock.wallMs()) : undefined;
    const isRetriable = state === JobState.dead || state === JobState.delayed || state === JobState.retrying;
    return isRetriable ? { table, row: row! } : undefined;
  }

  /** Returns the job counts, indexed by `JobState`. */
  async counts(): Promise<number[]> {
    const { clock, source } = this.#ledger;
    const counts = Object.values(JobState).map(() => 0);
    if (await this.#isUnstarted()) {
      const found = await this.#ledger.unstarted.count(this.#groupId);
      for (const state of ['waiting', 'delayed', 'cancelled'] as const) counts[JobState[state]] = found[state];
      return counts;
    }
    const table = this.#table;
    const budget = TurnBudget.of(clock);
    for (let from = 0; from >= 0; from = table.addCounts(counts, from, COUNTED_ROWS_PER_STEP, clock.wallMs())) {
      if (budget.isSpent()) await budget.next('counting jobs');
    }
    if (table.isFull) counts[JobState.waiting]! += Math.max(0, source.highWatermark - table.indexedTo);
    return counts;
  }

  /** The returned `offset` is the cursor for the next page, or -1 at the end. */
  async list(state: number, from: Offset, limit: number): Promise<{ jobs: DescribedJob[]; offset: Offset }> {
    const { clock, unstarted } = this.#ledger;
    const isUnstarted = await this.#isUnstarted();
    const start = isUnstarted ? Math.max(from, await unstarted.startOf(this.#groupId)) : from;
    const table = this.#table;
    const nowMs = clock.wallMs();
    const found: Found[] = [];
    const budget = TurnBudget.of(clock);
    let rows = 0;
    for (const row of table.rows(start)) {
      const listed = table.listedState(row.offset, nowMs);
      const isNew = isUnstarted && listed !== JobState.delayed && row.state !== JobState.cancelled;
      if (isNew ? state === JobState.waiting : listed === state)
        found.push(isNew ? { id: null, row: { ...row, ...WAITING }, isNew } : { id: null, row });
      if (found.length > limit) break;
      if (++rows % ROWS_PER_STEP === 0 && budget.isSpent()) await budget.next('listing jobs');
    }
    const jobs = await this.describe(found.slice(0, limit), { withRecords: true, maxFailures: 1, nowMs });
    return { jobs, offset: found[jobs.length]?.row.offset ?? -1 };
  }

  /** Stops early when the page is full. */
  async describe(
    found: readonly Found[],
    { withRecords = false, maxFailures = 0, nowMs = this.#ledger.clock.wallMs() },
  ): Promise<DescribedJob[]> {
    const table = this.#table;
    const reader = new JobReader(this.#ledger);
    const details = found.map(({ row: { state, offset }, isNew }) => {
      if (isNew) return async (): Promise<JobDetails> => ({});
      return state === JobState.done && table.isExpired(offset) ? undefined : reader.locateDetails(table, offset);
    });
    const located = found.map(({ row, isNew }) => reader.locateFailures(table, row.offset, isNew ? 0 : maxFailures));
    const jobs: DescribedJob[] = [];
    let bytes = 0;
    for (const [at, { id, row }] of found.entries()) {
      // Without records, only the limit on the number of IDs applies, because an omitted job would appear to be
      // unknown.
      if (withRecords && bytes >= MAX_PAGE_BYTES) break;
      const { reason = null, progress = null, result = null } = (await details[at]?.()) ?? { result: NOT_KEPT };
      const failures = maxFailures > 0 ? await located[at]!() : [];
      const { offset, priority, timeMs } = row;
      const stored = withRecords ? await recordOf(reader, offset) : undefined;
      const record = stored?.record ?? null;
      const [state, attempts] = [shownState(row.state, row.attempts, timeMs, nowMs), begunAttempts(row)];
      jobs.push({
        id: id ?? stored?.id ?? null,
        offset,
        state,
        attempts,
        priority,
        timeMs: Math.ceil(timeMs),
        reason,
        progress,
        result,
        record,
        failures,
      });
      for (const each of failures) bytes += each.reason.length + (each.stack?.length ?? 0);
      bytes += (record?.length ?? 0) + (result?.length ?? 0);
    }
    return jobs;
  }
}

/** A job without a custom ID is in the ID index only after it has been retried. */
function indexKeyOf(id: string): string {
  const position = positionOf(id);
  return position === undefined ? id : retriedId(position.offset);
}

async function recordOf(reader: JobReader, offset: Offset) {
  try {
    const cursor = await reader.record(offset);
    return (
      cursor && {
        id: jobHeadersOf(cursor).id,
        record: buildBatch({ baseOffset: offset, records: [viewRecord(cursor)] }),
      }
    );
  } catch (error) {
    // An operator must still be able to find and cancel a job whose record is corrupt.
    if (error instanceof CorruptRecords) return undefined;
    throw error;
  }
}
