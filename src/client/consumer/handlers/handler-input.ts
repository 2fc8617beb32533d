import { SluiceError } from '../../../common/base/errors.ts';
import type { Offset } from '../../../common/base/units.ts';
import { describeError } from '../../base/describe-error.ts';
import type { OffsetToCommit } from '../../cluster/committed-offsets.ts';
import type { ConsumedOffsets } from '../../cluster/transactional-consumer.ts';
import type { AssignedPartition } from '../assignment/assigned-partition.ts';
import type { AssignedPartitions } from '../assignment/assigned-partitions.ts';
import type { AssignmentManager } from '../assignment/assignment-manager.ts';
import type { OffsetManager } from '../commits/offset-manager.ts';
import { StartCommits } from '../commits/start-commits.ts';
import type { RecordDelivery } from '../delivery/record-delivery.ts';
import type { ReadPosition } from '../fetching/read-position.ts';
import type { HandledRecord } from './handled-records.ts';
import { MAX_DEAD_LETTERS, MAX_DELIVERIES_WITH_DEAD_LETTERS, MAX_FUTILE_DELIVERIES, Redelivery } from './redelivery.ts';
import { UnsafeTransactionError, type Violation, violationError } from './unsafe-transaction-error.ts';

export interface HandlerInputParts {
  readonly assigned: AssignedPartitions;
  readonly delivery: Pick<RecordDelivery<unknown>, 'handled' | 'deliveredOffsets'>;
  readonly offsetManager: OffsetManager;
  readonly assignmentManager: AssignmentManager;
  readonly seekToCheckpoint: (assigned: AssignedPartition) => void;
}

/** Which records can be in other handlers at the same time. */
export type Parallelism = 'none' | 'partitions' | 'keys';

/** Offsets in a transaction, and how to apply them to the partitions that they were taken from. */
export interface InputOffsets extends ConsumedOffsets {
  confirm(): void;
}

/**
 * The offsets that a handler's transaction commits: those of the current call, and of the records that the same handler has
 * finished without a transaction, because it has skipped or buffered them. Concurrent handlers own one partition each. A
 * sole handler owns them all.
 *
 * Only the handler knows whether it has skipped or buffered such records, and whether a failure has emptied its buffer. So after
 * any failure they count as *dropped*, and no transaction commits them until a rewind has redelivered them. Dropping does not
 * rewind, because a handler that never commits in a transaction must not see its records again.
 */
export class HandlerInput {
  readonly #parts: HandlerInputParts;
  readonly #startCommits: StartCommits;
  #parallelism: Parallelism = 'none';
  /** Set while `run` or `runBatches` is active. */
  #loop: { readonly end: (error: SluiceError) => void; violation?: SluiceError } | undefined;
  /** The offset after the last record that was finished without a transaction. */
  readonly #finished = new Map<AssignedPartition, Offset>();
  /** The offset after the last dropped record. */
  readonly #dropped = new WeakMap<AssignedPartition, Offset>();
  /** Whether another member may process finished records again. */
  #hasLostFinished = false;
  #usesTransactions = false;
  #commitsInTransactions = false;
  /** Only `rewind` carries an entry over to the next position, so a seek or a reassignment delivers every record. */
  readonly #redeliveries = new WeakMap<ReadPosition, Redelivery>();

  constructor(parts: HandlerInputParts) {
    this.#parts = parts;
    this.#startCommits = new StartCommits(parts.assigned, parts.offsetManager);
  }

  onLoopStarted(parallelism: Parallelism, end: (error: SluiceError) => void): void {
    this.#parallelism = parallelism;
    this.#loop = { end };
  }

  onLoopEnded(): void {
    if (this.violation !== undefined) this.#rewindIfDropped();
    this.#loop = undefined;
  }

  /** The unsupported use of transactions that is ending the loop. */
  get violation(): SluiceError | undefined {
    return this.#loop?.violation;
  }

  /** Ends the loop, even if the application catches the returned error. */
  reject(violation: Violation): SluiceError {
    return this.#endLoop(violationError(violation));
  }

  #endLoop(error: SluiceError): SluiceError {
    if (this.#loop === undefined) return error;
    for (const each of this.#parts.assigned.all) this.#dropped.set(each, each.progress.delivered);
    this.#loop.violation ??= error;
    this.#loop.end(error);
    return error;
  }

  /** Throws unless a transaction may commit all delivered records, as it does in a `for await` loop. */
  checkOffsetsOutsideCall(): void {
    if (this.#loop !== undefined) throw this.reject('outsideCall');
    if (this.#usesTransactions && this.#rewindIfDropped()) throw outputDropped();
  }

  onTransactionStarted(): void {
    this.#usesTransactions = true;
  }

  /** Work that has outlived its call may also have taken the records of a running call from the buffer. */
  drop(record: HandledRecord, { includesRunning = false } = {}): void {
    for (const each of this.#partitionsOf(record)) {
      const next = includesRunning ? each.progress.delivered : (this.#finished.get(each) ?? -1);
      this.#dropped.set(each, Math.max(next, this.#dropped.get(each) ?? -1));
    }
  }

  /** Whether the record's transaction would commit dropped records. */
  coversDropped(record: HandledRecord): boolean {
    return this.#partitionsOf(record).some((each) => this.#isDropped(each));
  }

  /** Whether the handler commits offsets in transactions, and the record's would also cover records of earlier calls. */
  coversEarlierCalls(record: HandledRecord): boolean {
    return this.#commitsInTransactions && this.#partitionsOf(record).some((each) => this.#awaitsTransaction(each));
  }

  onFinishedWithoutCommit({ window: { assigned }, delivered }: HandledRecord): void {
    if (!this.#finished.has(assigned)) this.#forgetLostPartitions();
    this.#finished.set(assigned, delivered.next);
  }

  /** Whether the record is no longer this handler's to commit or to dead-letter, because it will be delivered again. */
  isSuperseded(record: HandledRecord): boolean {
    if (record.isRewound) return true;
    const { assigned } = record.window;
    const isGone = this.#parts.delivery.handled.isAbandoned || !this.#owns(assigned) || assigned.position === undefined;
    return this.#usesTransactions && isGone;
  }

  /** Throws if committing the record could duplicate its output or skip other records. */
  offsetsOf(record: HandledRecord): InputOffsets {
    const { delivery, offsetManager, assigned: partitions } = this.#parts;
    const { assigned } = record.window;
    this.#commitsInTransactions = true;
    if (this.#parallelism === 'keys' || delivery.handled.hasOvertaken(record)) throw outOfOrder();
    if (record.isRewound) throw supersededCall(record);
    // The output may include buffered records of a partition that another member has now, which is not this call's fault.
    const hasLostFinished = this.#takeLostFinished();
    if (hasLostFinished) this.rewind(record);
    if (hasLostFinished || this.isSuperseded(record)) throw offsetManager.partitionsLost();
    const others = this.#parallelism === 'none' ? delivery.deliveredOffsets() : [];
    const consumed = offsetManager.forTransaction([
      this.#offsetAfter(record),
      ...others.filter((each) => partitions.get(each) !== assigned && this.#mayInclude(partitions.get(each)!)),
    ]);
    const confirmations = consumed.offsets.map((each) => this.#prepareCommit(partitions.get(each)!, each.offset));
    const confirm = (): void => {
      for (const each of confirmations) each();
      if (this.#parallelism === 'none') partitions.closeRecords();
    };
    const after = this.#parallelism === 'none' ? undefined : this.#startCommits.beforeTransaction(assigned);
    return { ...consumed, after, confirm };
  }

  /** Delivers the handler's records again, from the end of its last transaction. */
  rewind(record: HandledRecord): void {
    for (const each of this.#partitionsOf(record)) this.#rewind(each, -1);
  }

  /** Like `rewind`, for a transaction that has aborted only because another call failed. Ends the loop if that keeps happening. */
  rewindAfterOtherFailure(record: HandledRecord): void {
    const partitions = this.#partitionsOf(record);
    for (const each of partitions.filter((one) => this.#isDropped(one))) {
      const { checkpoint, committed, position } = each.progress;
      const redelivery = position && this.#redeliveries.get(position);
      if (redelivery?.addFutileDelivery(Math.max(checkpoint, committed)) === false)
        this.#endLoop(endlessRedelivery(record, redelivery.lastRetriedError));
    }
    for (const each of partitions) this.#rewind(each, each === record.window.assigned ? record.offset : Infinity);
  }

  /** Call after `drop`, if the record is retried without a redelivery. */
  onRetry(record: HandledRecord, error: unknown): void {
    for (const each of this.#partitionsOf(record))
      if (each.position !== undefined && this.#isDropped(each))
        this.#redeliveryAt(each.position).onRetry(record.delivered, error);
  }

  #rewindIfDropped(): boolean {
    const { all } = this.#parts.assigned;
    const isDropped = all.some((each) => this.#isDropped(each));
    if (isDropped) for (const each of all) this.#rewind(each, Infinity);
    return isDropped;
  }

  /** Undoes a commit that the application has made without a transaction only if it is past `keptUpTo`. */
  #rewind(assigned: AssignedPartition, keptUpTo: Offset): void {
    const { checkpoint, committed, processed, position } = assigned.progress;
    if (checkpoint < committed && committed <= Math.min(processed, keptUpTo))
      assigned.progress.moveCheckpoint(committed);
    this.#finished.delete(assigned);
    this.#dropped.delete(assigned);
    const redelivery = position && this.#redeliveries.get(position);
    redelivery?.onRewind();
    if (this.#owns(assigned)) this.#parts.seekToCheckpoint(assigned);
    if (redelivery && assigned.position) this.#redeliveries.set(assigned.position, redelivery);
  }

  redeliveryOf({ window }: HandledRecord): Redelivery {
    return this.#redeliveryAt(window.position);
  }

  #redeliveryAt(position: ReadPosition): Redelivery {
    if (!this.#redeliveries.has(position)) this.#redeliveries.set(position, new Redelivery());
    return this.#redeliveries.get(position)!;
  }

  /** Call after a record's dead letter. Throws if the handler makes no progress this way. */
  skipOnRedelivery(record: HandledRecord, cause: unknown): void {
    const isWithinLimits = this.redeliveryOf(record).addDeadLetter(record.delivered);
    if (!isWithinLimits && this.coversEarlierCalls(record)) throw endlessDeadLetters(record, cause);
  }

  /**
   * Moves the group back to the start of a call that has failed after its commit, so that a restart redelivers its
   * records. Resolves with false if the group stays ahead of them.
   */
  async revertCommit(record: HandledRecord): Promise<boolean> {
    if (this.isSuperseded(record)) return false;
    // A seek has chosen where the partition continues.
    if (!this.#parts.delivery.handled.isNextToCommit(record)) return true;
    const { progress } = record.delivered.assigned;
    progress.moveCheckpoint(record.offset);
    return this.#parts.offsetManager.tryCommit([progress.checkpointOffset()]);
  }

  /** Delivers the handler's records again unless the group has these offsets. */
  onUnknownOutcome(record: HandledRecord, { offsets }: ConsumedOffsets): void {
    this.rewind(record);
    // A partition that was lost and assigned again has already started at the group's offset.
    if (this.#owns(record.window.assigned)) this.#parts.assignmentManager.continueAfterTransaction(offsets);
  }

  /**
   * No transaction commits a dead-lettered record, and the partition's next owner would dead-letter it again. If earlier
   * records still await a transaction, their output may only be buffered, so the commit is left to that transaction.
   */
  async commitDeadLetter(record: HandledRecord): Promise<void> {
    const { assigned, next } = record.delivered;
    if (!this.#usesTransactions || this.#parallelism === 'keys' || this.isSuperseded(record)) return;
    if (!this.#parts.delivery.handled.isNextToCommit(record) || this.#awaitsTransaction(assigned)) return;
    assigned.progress.moveCheckpoint(next);
    if (assigned.progress.committed !== next) await this.#parts.offsetManager.tryCommit([this.#offsetAfter(record)]);
  }

  /** After a seek or a truncation, the partition's new position is committed instead. */
  #offsetAfter(record: HandledRecord): OffsetToCommit {
    const { assigned, next, leaderEpoch } = record.delivered;
    const { topic, partition, progress } = assigned;
    return this.#parts.delivery.handled.isNextToCommit(record)
      ? { topic, partition, offset: next, leaderEpoch }
      : progress.processedOffset();
  }

  #prepareCommit(assigned: AssignedPartition, offset: Offset): () => void {
    const { progress } = assigned;
    const { checkpoint, position } = progress;
    // A background commit of an earlier offset must not overwrite that of the transaction.
    progress.cancelRequest();
    return () => {
      this.#finished.delete(assigned);
      this.#dropped.delete(assigned);
      progress.onCommitted(offset, { wasSought: progress.checkpoint !== checkpoint || progress.position !== position });
      if (position !== undefined) this.#redeliveries.get(position)?.onTransactionCommitted(offset);
    };
  }

  /** The position of a revoked partition is not corrected after a failed transaction, so it may be outdated. */
  #mayInclude(assigned: AssignedPartition): boolean {
    return !assigned.isRevoked || this.#awaitsTransaction(assigned);
  }

  #partitionsOf({ window }: HandledRecord): readonly AssignedPartition[] {
    return this.#parallelism === 'none' ? this.#parts.assigned.all : [window.assigned];
  }

  #awaitsTransaction(assigned: AssignedPartition, next = this.#finished.get(assigned)): boolean {
    return (next ?? -1) > Math.max(assigned.progress.checkpoint, assigned.progress.committed);
  }

  #isDropped(assigned: AssignedPartition): boolean {
    return this.#awaitsTransaction(assigned) && this.#awaitsTransaction(assigned, this.#dropped.get(assigned) ?? -1);
  }

  #owns(assigned: AssignedPartition): boolean {
    return !assigned.isLost && this.#parts.assigned.get(assigned) === assigned;
  }

  #takeLostFinished(): boolean {
    this.#forgetLostPartitions();
    const hasLost = this.#hasLostFinished && this.#parallelism === 'none';
    this.#hasLostFinished = false;
    return hasLost;
  }

  #forgetLostPartitions(): void {
    for (const assigned of this.#finished.keys()) {
      if (this.#owns(assigned)) continue;
      this.#hasLostFinished ||= this.#awaitsTransaction(assigned);
      this.#finished.delete(assigned);
    }
  }
}

/** Not retriable, because only a redelivery helps. */
export function outputDropped(): SluiceError {
  const message =
    'a call or a transaction has failed while the records of earlier calls were uncommitted, so they are delivered again';
  return new SluiceError('TRANSACTION_ABORTED', message, {
    remedy: 'Let this error propagate. To avoid such redeliveries, commit every call in its own transaction.',
  });
}

export function supersededCall({ name }: HandledRecord): SluiceError {
  return new SluiceError('TRANSACTION_ABORTED', `another call of the handler has taken over ${name}`, {
    remedy: 'Await the transaction in the handler, and let its error propagate.',
  });
}

function endlessDeadLetters({ name }: HandledRecord, cause: unknown): SluiceError {
  const message = `${MAX_DELIVERIES_WITH_DEAD_LETTERS} transactions in a row ended in a dead letter, or ${MAX_DEAD_LETTERS} dead letters are uncommitted, the last at ${name}. Earlier calls of the handler are uncommitted too, and their records may be the cause`;
  const remedy =
    'Commit every call in its own transaction, even if it has no output, and use runBatches instead of buffering records.';
  return new UnsafeTransactionError('TRANSACTION_ABORTED', message, { cause, remedy });
}

function endlessRedelivery({ name }: HandledRecord, cause: unknown): SluiceError {
  const message = `the handler makes no progress: the records before ${name} were delivered ${MAX_FUTILE_DELIVERIES} times in a row, because it returns without a transaction for some of them, and every failure of a call redelivers those. The last failure was: ${describeError(cause)}`;
  const remedy =
    'Filter inside the transaction, so that every call commits its offsets: await producer.transaction(async (transaction) => { if (isWanted) await transaction.send(output); await transaction.commitOffsets(consumer); }). To put many records into one transaction, use runBatches.';
  return new UnsafeTransactionError('TRANSACTION_ABORTED', message, { cause, remedy });
}

function outOfOrder(): SluiceError {
  return new UnsafeTransactionError(
    'INVALID_OPTION',
    "a transaction cannot commit a handler's offset with order 'key', because the records of a partition finish out of order",
    { remedy: "Use order 'partition', or a concurrency of 1." },
  );
}
