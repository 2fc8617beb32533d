/** What delivery and upkeep use of the job tables. docs/internals/job-ledger.md explains them. */
import type { Offset, Timestamp } from '../../../common/base/units.ts';
import type { JobState } from '../../../common/protocol/apis/sluice-jobs.ts';
import type { ErrorCode } from '../../../common/protocol/error-codes.ts';
import type { JobBackoff } from '../../../common/records/job-headers.ts';
import type { Partition } from '../../replication/partition.ts';

export interface Holder {
  readonly memberId: string;
  readonly principal: string;
}

/** They stay on disk. One that a change leaves out keeps its value. */
export interface JobDetails {
  reason?: string | undefined;
  progress?: Buffer | undefined;
  result?: Buffer | undefined;
}

export interface JobStatus {
  state: JobState;
  /** Those that have ended and count. */
  attempts: number;
  /** Deliveries in a row that ended without an answer. */
  losses: number;
  /** When the job is due (0: now), has started or has finished. */
  timeMs: Timestamp;
  /** A running job without one is not stored: it waits again under the next leader. */
  holder?: Holder | undefined;
}

export interface JobChange extends JobStatus, JobDetails {
  /** It is stored with `reason`. */
  stack?: string | undefined;
}

export interface JobRow extends Readonly<JobStatus> {
  readonly offset: Offset;
  readonly priority: number;
  /** 0: those of the group. */
  readonly maxAttempts: number;
  readonly backoff: JobBackoff | undefined;
  /** A signed 32-bit number, 0 without a key. */
  readonly keyHash: number;
}

export interface JobTableListener {
  /** It must not read the log, or change the table. A row from share state may also be archiving. */
  onAdded(row: JobRow): void;
  onCancelled(before: JobRow): void;
  /** A job that has waited for its time is due at once. */
  onDue(before: JobRow): void;
  /** Also after a reset, and if the group is forgotten. */
  onClosed(): void;
}

/** The jobs of one partition for one group. Finished rows leave without notice. */
export interface JobTable {
  /** A copy. */
  row(offset: Offset): JobRow | undefined;
  /** Ascending. The table may change between two rows. */
  rows(from: Offset): Iterable<JobRow>;
  /** Changes the row at once, and stores that soon. A finished job stays as it is. */
  change(offset: Offset, change: JobChange): void;
  /** Rejects if the log cannot be read. */
  details(offset: Offset): Promise<JobDetails>;
  /** Of the six stored states. */
  count(state: JobState): number;
  /** The oldest unfinished job, or `indexedTo`. */
  readonly startOffset: Offset;
  readonly indexedTo: Offset;
  readonly isFull: boolean;
  listener: JobTableListener | undefined;
}

/** All tables of one partition, on its leader. */
export interface Ledger {
  readonly source: Partition;
  /** Grows at once by about the size in the log of each change of a job or schedule. Quotas count the difference. */
  readonly factBytes: number;
  /** Without `begins`, a group gets a new table only if it has share state. */
  table(groupId: string, options: { readonly begins: boolean }): Promise<JobTable | ErrorCode | undefined>;
  tables(): Iterable<readonly [groupId: string | null, JobTable]>;
  /** Waits for all changes and appends so far. */
  committed(): Promise<ErrorCode>;
  reset(groupId: string, startOffset: Offset): Promise<ErrorCode>;
  forget(groupId: string): Promise<ErrorCode>;
  /** Afterwards, the records below `offset` may be deleted. */
  cancelBelow(offset: Offset): Promise<ErrorCode>;
}

export interface Ledgers {
  of(source: Partition): Ledger | Promise<Ledger | ErrorCode>;
  loaded(): Iterable<Ledger>;
}
