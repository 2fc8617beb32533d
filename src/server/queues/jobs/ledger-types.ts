/** The job table interfaces used by delivery and maintenance. See docs/internals/job-ledger.md. */
import type { Offset, Timestamp } from '../../../common/base/units.ts';
import type { JobState } from '../../../common/protocol/apis/sluice-jobs.ts';
import type { ErrorCode } from '../../../common/protocol/error-codes.ts';
import type { JobBackoff } from '../../../common/records/job-headers.ts';
import type { Partition } from '../../replication/partition.ts';

export interface Holder {
  readonly memberId: string;
  readonly principal: string;
}

/** Details are kept only on disk. A detail that a change omits keeps its previous value. */
export interface JobDetails {
  reason?: string | undefined;
  /** Persisted together with `reason`. */
  stack?: string | undefined;
  progress?: Buffer | undefined;
  result?: Buffer | undefined;
}

export interface JobStatus {
  state: JobState;
  /** The number of completed deliveries that count toward the attempt limit. */
  attempts: number;
  /** The number of consecutive deliveries that ended without an acknowledgement. */
  losses: number;
  /** When the job is due (0 means immediately), started or finished, depending on its state. */
  timeMs: Timestamp;
  /** Without a holder, the running state is not persisted, and the job returns to waiting under the next leader. */
  holder?: Holder | undefined;
}

export interface JobChange extends JobStatus, JobDetails {}

export interface JobRow extends Readonly<JobStatus> {
  readonly offset: Offset;
  readonly priority: number;
  /** 0 to use the group's limit. */
  readonly maxAttempts: number;
  readonly backoff: JobBackoff | undefined;
  /** A signed 32-bit number, 0 without a key. */
  readonly keyHash: number;
}

export interface JobTableListener {
  /** Must not read the log or modify the table. A row imported from share state may be in the archiving state. */
  onAdded(row: JobRow): void;
  onCancelled(before: JobRow): void;
  /** Called when a delayed or retrying job is made due immediately. */
  onDue(before: JobRow): void;
  /** Also called after an offset reset, and when the group's table is dropped. */
  onClosed(): void;
}

/** One group's jobs in one partition. Finished rows are evicted without notifying the listener. */
export interface JobTable {
  /** Returns a copy of the row. */
  row(offset: Offset): JobRow | undefined;
  /** Iterates in offset order. The table may be modified during iteration. */
  rows(from: Offset): Iterable<JobRow>;
  /** Updates the row immediately and persists the change shortly afterwards. Has no effect on a finished job. */
  change(offset: Offset, change: JobChange): void;
  /** Rejects if the log cannot be read. */
  details(offset: Offset): Promise<JobDetails>;
  /** `state` must be one of the six stored states. */
  count(state: JobState): number;
  /** The oldest unfinished job, or `indexedTo`. */
  readonly startOffset: Offset;
  readonly indexedTo: Offset;
  readonly isFull: boolean;
  listener: JobTableListener | undefined;
}

/** The jobs that a group will find when it fetches for the first time. */
export interface UnstartedCounts {
  readonly waiting: number;
  /** If false, `waiting` includes the offsets that have not been read yet. */
  readonly isExact: boolean;
  readonly delayed: number;
  readonly cancelled: number;
}

/** All tables of one partition, on its leader. */
export interface Ledger {
  readonly source: Partition;
  /**
   * Grows synchronously by the approximate log size of each job or schedule change. Quotas are charged the increase.
   */
  readonly stateRecordBytes: number;
  /** Without `begins`, a group gets a new table only if it has share state. */
  table(groupId: string, options: { readonly begins: boolean }): Promise<JobTable | ErrorCode | undefined>;
  tables(): Iterable<readonly [groupId: string | null, JobTable]>;
  readonly unstarted: { count(groupId: string): Promise<UnstartedCounts> };
  /** Waits until all changes and appends so far are committed. */
  committed(): Promise<ErrorCode>;
  reset(groupId: string, startOffset: Offset): Promise<ErrorCode>;
  forget(groupId: string): Promise<ErrorCode>;
  /** Cancels the jobs below `offset`, after which their records may be deleted. */
  cancelBelow(offset: Offset): Promise<ErrorCode>;
}

export interface Ledgers {
  of(source: Partition): Ledger | Promise<Ledger | ErrorCode>;
  loaded(): Iterable<Ledger>;
}
