/** The interface for writing dead letters (KIP-1191), after `archiving` is persisted and before `archived` is. */
import type { Offset, Timestamp } from '../../../common/base/units.ts';
import type { ServedPartition } from '../../replication/served-partition.ts';
import type { ByteQuota } from '../byte-quota.ts';

export interface DeadLetters {
  /**
   * Whether a failed record becomes a dead letter, which needs `share.version` 2. A group that has no stored topic name keeps
   * only the records that reach the delivery limit.
   */
  isEnabled(groupId: string, cause: DeadRange['cause']): boolean;
  /** Returns the writer for one share partition. An idle writer costs nothing. */
  open(groupId: string, source: ServedPartition): DeadLetterWriter;
}

export interface DeadLetterWriter {
  /**
   * Resolves to true once the records may be archived: all in-sync replicas have the dead letters, the group
   * has opted out, or it cannot have a default topic. Retries until then, resolves to false only after `close`, and never rejects.
   * Pending ranges hold no record data and are batched together.
   */
  write(range: DeadRange): Promise<boolean>;
  /** Why the last attempt failed, if dead letters are still pending. */
  readonly problem: DeadLetterProblem | undefined;
  /** The number of dead letters that this writer has written. */
  readonly writtenCount: number;
  /**
   * Stops writing when the share partition is unloaded. Records that are still archiving are written on the next load.
   */
  close(): void;
}

export interface DeadRange {
  readonly firstOffset: Offset;
  readonly lastOffset: Offset;
  readonly deliveryCount: number;
  /** For a range that was loaded as archiving, Kafka assumes `delivery-limit` if the count has reached the limit. */
  readonly cause: 'rejected' | 'delivery-limit';
  /** The reason that the worker reported for the last failure. */
  readonly reason?: string | undefined;
  /** The stack trace of the last failure. Only queues have it. */
  readonly stack?: string | undefined;
  /** The quota of the member that ended the last delivery. Undefined after a lock expiration or a leader change. */
  readonly quota?: ByteQuota | undefined;
}

export interface DeadLetterProblem {
  /** The cause and its remedy, for the operator. */
  readonly message: string;
  readonly sinceMs: Timestamp;
}
