/** The interfaces of a consumer and of its handlers that a transactional producer depends on. */
import type { MemberIdentity, OffsetToCommit } from './committed-offsets.ts';
import type { CoordinatorLink } from './coordinator-link.ts';

/** A consumer whose offsets are committed in transactions. */
export interface TransactionalConsumer {
  /**
   * The offsets after all records that were delivered. Throws if the consumer commits by itself or has no group. `producer`
   * tells apart transactions that are open at the same time.
   */
  consumedOffsets(producer?: object): ConsumedOffsets;
  /** The transaction is committed, and the offsets with it. */
  onCommitted(consumed: ConsumedOffsets): void;
  /** The transaction is aborted: the consumer reads the records since the last commit again. */
  rewind(): void;
  /** The transaction may have committed: the consumer reads its records again unless the group has these offsets. */
  onUnknownOutcome(consumed: ConsumedOffsets): void;
}

/** Offsets of a consumer that take effect when the transaction commits. */
export interface ConsumedOffsets {
  readonly group: CoordinatorLink;
  readonly member: MemberIdentity;
  readonly offsets: readonly OffsetToCommit[];
  /** Whether another consumer has committed records that this one has yet to commit. Absent for a member, which the group fences. */
  readonly isOvertaken?: (() => Promise<boolean>) | undefined;
  /** A commit outside the transaction that must reach the coordinator first. It never rejects. */
  readonly after?: Promise<unknown> | undefined;
}

/**
 * What made a transaction fail:
 *
 * - `input`: the handler threw, or wrote a record that the broker rejected
 * - `timeout`: either the input or the cluster was too slow
 * - `cluster`: a rebalance or an outage, which ends by itself
 * - `producer`: it is fenced, closed or misconfigured, so every other input would fail too
 */
export type Culprit = 'input' | 'timeout' | 'cluster' | 'producer';

export interface Failure {
  readonly error: unknown;
  readonly culprit: Culprit;
}

/** The call of a `run` or `runBatches` handler in whose async context a transaction has started. */
export interface CallingHandler {
  readonly status: 'running' | 'returned' | 'failed';
  /** Runs the function of a transaction. Rejects as soon as the call fails, and if the transaction must not commit. */
  supervise<T>(work: () => Promise<T> | T): Promise<T>;
  /** What `commitOffsets(consumer)` adds to the transaction: this call's records, if they are from that consumer. */
  inputFrom(consumer: TransactionalConsumer): TransactionalConsumer;
  onTransactionStarted(): void;
  onTransactionEnded(failure?: Failure): void;
  /** A transaction that belongs to no call has failed on the same producer. A timer may have emptied a buffer into it. */
  onStrayFailure(): void;
}
