/**
 * Loads a ledger from the last complete snapshot and the log after it. Changes are absolute values, so a table may
 * index records earlier than it did on the previous leader, but never later.
 */
import type { Offset } from '../../../common/base/units.ts';
import type { JobState } from '../../../common/protocol/apis/sluice-jobs.ts';
import { type JobStateRecord, type TableEntry, TableEvent } from '../../../common/protocol/state/job-state-record.ts';
import * as batch from '../../../common/records/batch.ts';
import { CorruptRecords } from '../../../common/records/corrupt-records.ts';
import { holdsScheduledJobs } from '../../../common/records/delivery-time.ts';
import { jobStateIn } from '../../../common/records/job-state-batch.ts';
import type { InflationBudget } from '../delay/inflation-budget.ts';
import { visitBatches } from '../delay/visit-batches.ts';
import type { LedgerParts } from './ledger-parts.ts';
import { type ScheduledTime, scheduledTimesIn } from './schedules.ts';
import type { SnapshotSummary } from './snapshots.ts';
import type { Table } from './table.ts';
import { seedAt } from './tables.ts';

type Step =
  { readonly offset: Offset; readonly stateRecord: JobStateRecord } | { readonly times: readonly ScheduledTime[] };

interface Target extends Pick<LedgerParts, 'source' | 'state' | 'prepareRead'> {
  readonly writer: { snapshotOffset: Offset };
  readonly schedules?: LedgerParts['schedules'];
}

const FIRST_SEARCH_OFFSETS = 16;

export class Replay {
  /** -1 if the log contains no job state records. */
  lastStateRecordOffset: Offset = -1;
  readonly #ledger: Target;
  /** Steps that have been read but not yet applied. */
  readonly #steps: Step[] = [];
  #snapshot: SnapshotSummary | undefined;
  #isInSnapshot = false;
  #restoring: Table | undefined;

  constructor(ledger: Target) {
    this.#ledger = ledger;
  }

  /** The log must be committed up to `endOffset`. Rejects if it cannot be read. */
  async run(endOffset: Offset): Promise<SnapshotSummary | undefined> {
    const ledger = this.#ledger;
    const { source, state, writer } = ledger;
    const snapshotOffset = await this.#findSnapshot(endOffset);
    if (snapshotOffset === undefined) return undefined;
    if (snapshotOffset >= source.startOffset) {
      writer.snapshotOffset = snapshotOffset;
      this.#isInSnapshot = true;
      state.all.clear();
    }
    for (let from = Math.max(snapshotOffset, source.startOffset); from < endOffset;) {
      await ledger.prepareRead(from);
      from = visitBatches(source, { from, upTo: endOffset, skipsAborted: false }, this.#visit);
      if (this.#isInSnapshot) continue;
      for (const table of state.all.values()) await this.#index(table, from, 0);
      for (const step of this.#steps.splice(0)) await this.#apply(step);
      state.evict();
    }
    if (this.#isInSnapshot) throw new CorruptRecords(`the job snapshot at offset ${snapshotOffset} is incomplete`);
    return this.#snapshot;
  }

  /** Returns the snapshot offset in the last job state record, or undefined if the log has no such record. */
  async #findSnapshot(endOffset: Offset): Promise<Offset | undefined> {
    const { source } = this.#ledger;
    let found: Offset | undefined;
    for (
      let upTo = endOffset, step = FIRST_SEARCH_OFFSETS;
      found === undefined && upTo > source.startOffset;
      step *= 2
    ) {
      const { localStartOffset } = source.log;
      let first = Math.max(upTo - step, upTo > localStartOffset ? localStartOffset : source.startOffset);
      for (let from = first; from < upTo;) {
        await this.#ledger.prepareRead(from);
        from = visitBatches(source, { from, upTo, skipsAborted: false }, (bytes, at) => {
          first = Math.min(first, batch.baseOffset(bytes, at));
          found = jobStateIn(bytes, at)?.snapshotOffset ?? found;
          return true;
        });
      }
      upTo = first;
    }
    return found;
  }

  readonly #visit = (bytes: Buffer, at: number, budget: InflationBudget): boolean => {
    const { state, writer } = this.#ledger;
    const offset = batch.baseOffset(bytes, at);
    const stateRecord = jobStateIn(bytes, at);
    if (stateRecord !== undefined) this.lastStateRecordOffset = offset;
    if (stateRecord?.snapshotPart === null) {
      this.#steps.push({ offset, stateRecord });
      state.seenBytes += batch.batchBytes(bytes, at);
    } else if (stateRecord?.snapshotPart.firstOffset === writer.snapshotOffset) {
      this.#restore(stateRecord.snapshotPart, batch.batchBytes(bytes, at));
    } else if (holdsScheduledJobs(bytes, at)) this.#steps.push({ times: scheduledTimesIn(bytes, at) });
    // Indexing here saves a second read, but this pass cannot tell which transactions were aborted.
    if (stateRecord === undefined && (this.#isInSnapshot || batch.isTransactional(batch.attributes(bytes, at))))
      return true;
    for (const table of state.all.values()) {
      if (table.indexedTo !== offset) continue;
      if (stateRecord !== undefined || state.canIndex(table)) state.indexBatch(table, bytes, at, budget);
    }
    return true;
  };

  #restore({ items, isLast, retainFrom }: NonNullable<JobStateRecord['snapshotPart']>, bytes: number): void {
    const { state, schedules } = this.#ledger;
    for (const item of items) {
      if (item.table !== null) {
        this.#restoring = state.create(item.table.group, item.table.seed);
        this.#restoring.indexedTo = item.table.indexedTo;
        this.#restoring.knownTo = item.table.knownTo;
        this.#restoring.isAbandoned = item.table.isAbandoned;
      } else if (item.schedule !== null) schedules?.apply(item.schedule);
      else this.#restoring?.restore(item);
    }
    this.#snapshot = { bytes: (this.#snapshot?.bytes ?? 0) + bytes, retainFrom };
    this.#isInSnapshot = !isLast;
    if (isLast) for (const table of state.all.values()) table.sortFinished();
  }

  async #apply(step: Step): Promise<void> {
    const { state, schedules, source } = this.#ledger;
    if ('times' in step) {
      for (const time of step.times) schedules?.noteJob(time);
      return;
    }
    for (const schedule of step.stateRecord.schedules) schedules?.apply(schedule);
    for (const entry of step.stateRecord.tables) {
      const { group, event } = entry;
      // A broker without queue support deleted the `begin` event. The state records of the remaining jobs are intact,
      // because they come after those jobs.
      if (event === TableEvent.changes && !state.all.has(group)) {
        state.applyEvent({ group, event: TableEvent.takeUnnamed, seed: seedAt(source.startOffset) });
      }
      const table = state.all.get(group);
      if (table !== undefined && table.indexedTo < entry.indexedTo) {
        await this.#index(table, source.highWatermark, Math.min(entry.indexedTo, step.offset));
      }
      if (event === TableEvent.changes) applyChanges(table!, entry, step.offset);
      else state.applyEvent(entry);
    }
  }

  /**
   * Indexes up to `requiredTo` regardless of limits. If that is 0, indexes toward `upTo` as far as the limits allow.
   */
  async #index(table: Table, upTo: Offset, requiredTo: Offset): Promise<void> {
    const { state } = this.#ledger;
    while (requiredTo > 0 ? table.indexedTo < requiredTo : table.indexedTo < upTo && state.canIndex(table)) {
      await this.#ledger.prepareRead(table.indexedTo);
      state.indexNext(table, Math.max(requiredTo, Math.min(upTo, state.readableEnd(table))), requiredTo);
    }
  }
}

function applyChanges(table: Table, { changes, holder }: TableEntry, stateRecordOffset: Offset): void {
  for (const change of changes) {
    const { firstOffset, count, attempts, losses, timeMs } = change;
    const status = { state: change.state as JobState, attempts, losses, timeMs, holder: holder ?? undefined };
    for (let at = 0; at < count; at++) table.apply(firstOffset + at, status);
    table.noteDetails(change, stateRecordOffset);
  }
}
