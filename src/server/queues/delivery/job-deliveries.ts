/**
 * Drives the jobs of one table through their states, from waiting to running and beyond. Each change takes effect in
 * memory immediately. Three things wait for its commit: the response to the member, writing a dead letter, and
 * delivering the next job with the same key.
 */

import { queueMicrotask } from '../../../common/base/clock.ts';
import { IoBatch } from '../../../common/base/scheduling/io-batch.ts';
import type { Offset } from '../../../common/base/units.ts';
import { QueueLimit } from '../../../common/protocol/apis/queue-tags.ts';
import { JobState } from '../../../common/protocol/apis/sluice-jobs.ts';
import { ErrorCode } from '../../../common/protocol/error-codes.ts';
import type { ShareGroupSettings } from '../../config/share-group-settings.ts';
import type { SharePartitionKey } from '../../coordinator/share/share-state-store.ts';
import type { DeadRange } from '../dead-letters/dead-letters.ts';
import { Alarm, NEVER } from '../group-partition/alarm.ts';
import type {
  AcquiredRange,
  AcquiredRecords,
  Demand,
  GroupPartitionDependencies,
} from '../group-partition/group-partition.ts';
import { FailureHistory } from '../group-partition/queue-counts.ts';
import { sizeOf } from '../group-partition/record-ranges.ts';
import type { JobDetails, JobRow, JobTable, Ledger } from '../jobs/ledger-types.ts';
import { ArchivingJobs } from './archiving-jobs.ts';
import { changeFor, type Ending, isSuspect } from './endings.ts';
import { JobLocks } from './job-locks.ts';
import { JobPicker } from './job-picker.ts';
import type { BatchCache } from './job-records.ts';
import type { PermitSupply, Permits } from './permits.ts';
import { ShareStateCopy } from './share-state-copy.ts';
import { WaitingJobs } from './waiting-jobs.ts';

export interface DeliveryDependencies extends GroupPartitionDependencies {
  readonly permits: Pick<Permits, 'supplyFor'>;
  readonly batches: BatchCache;
}

interface Owner {
  readonly key: SharePartitionKey;
  readonly ledger: Ledger;
  readonly table: JobTable;
  /** Signals that waiting fetches may now find jobs. */
  readonly wake: () => void;
  readonly onClosed: () => void;
}

const DELETED: Ending = { kind: 'rejected', reason: "The job's record was deleted from the log." };

export class JobDeliveries {
  readonly ledger: Ledger;
  readonly table: JobTable;
  readonly waiting: WaitingJobs;
  readonly locks: JobLocks;
  readonly picker: JobPicker;
  readonly permits: PermitSupply;
  readonly archiving: ArchivingJobs;
  readonly copy: ShareStateCopy;
  readonly history = new FailureHistory();
  readonly #settings: () => ShareGroupSettings;
  readonly #hasDeadLetters: (cause: DeadRange['cause']) => boolean;
  readonly #wake: () => void;
  readonly #time: IoBatch;
  readonly #dueAlarm: Alarm;
  /** Finished jobs whose keys are unblocked by the next commit. */
  #keyHolders: Offset[] = [];
  #isClosed = false;

  constructor({ key, ledger, table, wake, onClosed }: Owner, dependencies: DeliveryDependencies) {
    const { clock, deadLetters, states, batches } = dependencies;
    const { source } = ledger;
    const settings = () => dependencies.settingsOf(key.groupId);
    const waiting = new WaitingJobs(table, clock.wallMs(), settings().hasKeyOrder);
    const permits = dependencies.permits.supplyFor(key, wake);
    const writer = deadLetters.open(key.groupId, source);
    const onDeleted = (row: JobRow): void => this.#end(row, DELETED, undefined);
    this.#settings = settings;
    this.#hasDeadLetters = (cause) => deadLetters.isEnabled(key.groupId, cause);
    this.#wake = wake;
    this.#time = IoBatch.of(clock);
    this.#dueAlarm = new Alarm(clock, () => {
      this.update();
      wake();
    });
    this.ledger = ledger;
    this.table = table;
    this.waiting = waiting;
    this.permits = permits;
    this.locks = new JobLocks({
      clock,
      table,
      waiting,
      settings,
      onEnded: this.#end,
      onStopped: this.#freeKey,
      onUnstarted: (grantedMs) => permits.giveBack(1, grantedMs),
    });
    this.picker = new JobPicker({ clock, source, waiting, batches, permits, onDeleted, wake });
    this.copy = new ShareStateCopy({ clock, key, ledger, table, states });
    this.archiving = new ArchivingJobs({ ledger, table, writer, settings, onDead: () => this.copy.noteChange() });
    table.listener = { onAdded: this.#onAdded, onCancelled: this.#onCancelled, onDue: this.#onDue, onClosed };
    this.#continueBegun();
    this.update();
  }

  get maxAttempts(): number {
    return this.#settings().queueAttempts;
  }

  /** The limit, if any, that would prevent a member from receiving jobs now. */
  get limit(): QueueLimit {
    const { isPaused, maxRecordLocks } = this.#settings();
    if (isPaused) return QueueLimit.paused;
    if (this.waiting.readyCount === 0) return this.table.isFull ? QueueLimit.tableFull : QueueLimit.none;
    if (this.locks.size >= maxRecordLocks) return QueueLimit.locks;
    return this.permits.isExhausted ? QueueLimit.rate : QueueLimit.none;
  }

  /** With too few in-sync replicas nothing can commit, and the response would hold up the member's other partitions. */
  mayDeliver(): boolean {
    const { state, commits } = this.ledger.source;
    this.update();
    const canCommit = state.inSyncReplicas.length >= commits.effectiveMinIsr;
    return this.waiting.readyCount > 0 && this.limit === QueueLimit.none && canCommit;
  }

  /** Catches up with the current time and the group's settings. */
  update(): void {
    this.waiting.update(this.#time.wallMs(), this.#settings().hasKeyOrder);
    this.#ringWhenDue();
  }

  acquire(demand: Demand): AcquiredRecords | undefined {
    if (!this.mayDeliver()) return undefined;
    const { member } = demand;
    const count = Math.min(demand.maxRecords, this.#settings().maxRecordLocks - this.locks.size);
    const picked = this.picker.pick(count, demand);
    if (picked === undefined) return undefined;
    const { rows, records } = picked;
    demand.maxRecords -= rows.length;
    demand.maxBytes -= records.length;
    demand.isEmpty = false;
    demand.holdsSuspect ||= rows.some(isSuspect);
    const locks = rows.map((row) => this.locks.acquire(row, member));
    const stored = member.keepsLocks ? this.ledger.committed() : undefined;
    return { records, ranges: rangesOf(rows, demand), stored, onSent: () => this.locks.start(locks) };
  }

  close(): void {
    this.#isClosed = true;
    this.table.listener = undefined;
    for (const part of [this.#dueAlarm, this.locks, this.picker, this.permits, this.archiving, this.copy]) part.close();
  }

  #continueBegun(): void {
    const { table } = this;
    if (table.count(JobState.running) + table.count(JobState.archiving) === 0) return;
    const running: JobRow[] = [];
    for (const row of table.rows(table.startOffset)) {
      if (row.state === JobState.running) running.push(row);
      else if (row.state === JobState.archiving) this.archiving.add(row.offset);
    }
    for (const row of running) this.locks.inherit(row);
  }

  readonly #onAdded = (row: JobRow): void => {
    if (row.state === JobState.archiving) this.archiving.add(row.offset);
    else if (row.state === JobState.waiting) this.#wait(row);
  };

  readonly #onCancelled = (before: JobRow): void => {
    this.copy.noteChange();
    if (before.state === JobState.waiting) this.waiting.remove(before);
    if (this.waiting.needsRebuild) this.#dueAlarm.ringIn(0);
    const holdsKey = this.waiting.blockKey(before);
    if (!this.locks.cancel(before.offset) && holdsKey) this.#freeKey(before.offset);
  };

  readonly #onDue = (before: JobRow): void => {
    this.copy.noteChange();
    this.waiting.remove(before);
    this.#wait(this.table.row(before.offset)!);
  };

  #wait(row: JobRow): void {
    this.waiting.add(row, row.timeMs === 0 ? 0 : this.#time.wallMs());
    if (row.timeMs === this.waiting.nextDueMs) this.#ringWhenDue();
    this.#wake();
  }

  #ringWhenDue(): void {
    const { nextDueMs } = this.waiting;
    if (nextDueMs === NEVER) return;
    this.#dueAlarm.ringBy(Math.ceil(this.#time.monotonicMs()) + nextDueMs - this.#time.wallMs());
  }

  readonly #end = (row: JobRow, ending: Ending, details: JobDetails | undefined): void => {
    const { offset } = row;
    const { kind, reason, stack, quota } = ending;
    const nowMs = this.#time.wallMs();
    const change = changeFor(row, ending, this.#settings(), nowMs);
    if (stack !== undefined) change.stack = stack;
    if (details?.progress !== undefined) change.progress = details.progress;
    if (details?.result !== undefined && kind === 'accepted') change.result = details.result;
    if (kind === 'released' || kind === 'rejected' || kind === 'unacknowledged') {
      this.history.add({ firstOffset: offset, lastOffset: offset, deliveryCount: row.attempts + 1 }, nowMs, reason);
    }
    if (change.state === JobState.archiving) {
      this.history.dead++;
      const cause = kind === 'rejected' ? 'rejected' : 'delivery-limit';
      if (this.#hasDeadLetters(cause)) this.archiving.add(offset, { cause, reason, stack, quota });
      else change.state = JobState.dead;
    }
    this.table.change(offset, change);
    if (this.#isClosed) return;
    if (change.state === JobState.waiting) this.#wait(this.table.row(offset)!);
    else if (this.waiting.blockKey(row)) this.#freeKey(offset);
    this.copy.noteChange();
    this.#wake();
  };

  readonly #freeKey = (offset: Offset): void => {
    if (this.#keyHolders.push(offset) === 1) queueMicrotask(() => void this.#freeKeysWhenCommitted());
  };

  async #freeKeysWhenCommitted(): Promise<void> {
    const offsets = this.#keyHolders;
    this.#keyHolders = [];
    if ((await this.ledger.committed()) !== ErrorCode.NONE || this.#isClosed) return;
    for (const offset of offsets) this.waiting.freeKey(offset);
    this.#wake();
  }
}

function rangesOf(rows: readonly JobRow[], { isExact, batchSize }: Demand): AcquiredRange[] {
  const ranges: AcquiredRange[] = [];
  for (const { offset, attempts } of rows) {
    const last = ranges.at(-1);
    const continues = last?.lastOffset === offset - 1 && last.deliveryCount === attempts + 1;
    if (continues && (isExact || sizeOf(last) < batchSize)) last.lastOffset = offset;
    else ranges.push({ firstOffset: offset, lastOffset: offset, deliveryCount: attempts + 1 });
  }
  return ranges;
}
