/**
 * The only owner of a consumer's progress in one partition, like `TopicPartitionState` in Kafka's `SubscriptionState`. Each
 * offset is that of the next record, or -1 while it is unknown.
 *
 * | Offset       | Records before it                                                            |
 * | ------------ | ---------------------------------------------------------------------------- |
 * | `position`   | are fetched. The fetcher advances it, and this class replaces it.            |
 * | `delivered`  | have reached the application                                                 |
 * | `processed`  | are finished                                                                 |
 * | `requested`  | are committed once processed, because a handler has called `commit()`        |
 * | `committed`  | are committed, as far as this consumer knows                                 |
 * | `checkpoint` | are not redelivered after an aborted transaction                             |
 *
 * Automatic commits use `processed`, so at-least-once delivery rests on one invariant: `processed` never passes `delivered`.
 * `committed` is independent of both, because an application can seek backward or commit any offset.
 */

import { assert } from '../../../common/base/assert.ts';
import type { LeaderEpoch, Offset, TopicPartition } from '../../../common/base/units.ts';
import { Contact } from '../../base/contact.ts';
import type { OffsetToCommit } from '../../cluster/committed-offsets.ts';
import type { Reset } from '../fetching/fetch-buffer.ts';
import type { FetchedBatch } from '../fetching/fetched-batch.ts';
import type { ReadPosition } from '../fetching/read-position.ts';
import { EpochHistory } from './epoch-history.ts';

const UNKNOWN = -1;

/** A record or batch that the application has received. */
export interface Delivered {
  readonly position: ReadPosition;
  readonly batch: FetchedBatch;
  /** Its first offset, and the offset after it. Both grow while the records of a batch are delivered one by one. */
  first: Offset;
  next: Offset;
  leaderEpoch: LeaderEpoch;
}

/**
 * `processed` covers every finished record, and `requested` only those that a handler has asked to commit. `start` covers no
 * record, and only keeps a group without an offset from starting somewhere else.
 */
export type CommitScope = 'processed' | 'requested' | 'start';

export class PartitionProgress {
  readonly epochs = new EpochHistory();
  /** Tracks the failures of this partition's commits. */
  readonly commits = new Contact();
  readonly #topic: string;
  readonly #partition: number;
  #position: ReadPosition | undefined;
  #delivered: Offset = UNKNOWN;
  #processed: Offset = UNKNOWN;
  #processedEpoch: LeaderEpoch = UNKNOWN;
  #committed: Offset = UNKNOWN;
  #checkpoint: Offset = UNKNOWN;
  /** Without `autoCommit`, the offset up to which handlers have requested a commit. It is committed once processed. */
  #requested: Offset = UNKNOWN;
  /** The offsets without records that `delivered` has most recently skipped. */
  #gap = { first: UNKNOWN, next: UNKNOWN };
  #hasOpenRecords = false;
  #hasDelivered = false;
  #unconfirmed: (Delivered & { readonly hasFailed?: true }) | undefined;

  constructor({ topic, partition }: TopicPartition) {
    this.#topic = topic;
    this.#partition = partition;
  }

  /** Undefined until the start offset is known. */
  get position(): ReadPosition | undefined {
    return this.#position;
  }

  get delivered(): Offset {
    return this.#delivered;
  }

  get processed(): Offset {
    return this.#processed;
  }

  /** The last offset that this consumer committed, or the group's offset when the partition was assigned. */
  get committed(): Offset {
    return this.#committed;
  }

  /** The start position, or the end of the last transaction. */
  get checkpoint(): Offset {
    return this.#checkpoint;
  }

  /** Whether any record was delivered since the assignment. */
  get hasDelivered(): boolean {
    return this.#hasDelivered;
  }

  /** Whether records were delivered that no transaction has committed. */
  get hasOpenRecords(): boolean {
    return this.#hasOpenRecords;
  }

  /** Whether the partition's next owner would repeat records that were delivered here. */
  get hasUncommittedRecords(): boolean {
    return this.#endOfRecords() > Math.max(this.#committed, this.#checkpoint);
  }

  #endOfRecords(): Offset {
    return this.#delivered === this.#gap.next ? this.#gap.first : this.#delivered;
  }

  /**
   * The record or batch on which the last loop ended. The next loop starts with it, unless an explicit commit shows that it
   * was processed. If a handler failed on it, the commit must specify its offset.
   */
  get unconfirmed(): Delivered | undefined {
    return this.#unconfirmed;
  }

  /** Continues at this position with no record in progress: after an assignment, a seek or a rewind. */
  startAt(position: ReadPosition): void {
    this.cancelRequest();
    this.refetchFrom(position, { hasUnfinished: false });
    this.epochs.add(position.epoch, position.next - 1);
    this.#checkpoint = position.next;
  }

  /** Replaces the fetch position, and keeps the checkpoint. */
  refetchFrom(position: ReadPosition, { hasUnfinished }: { readonly hasUnfinished: boolean }): void {
    this.#position = position;
    // The records before the position are not delivered again, so no handler would repeat their request.
    this.#requested = Math.min(this.#requested, position.next);
    if (!hasUnfinished) this.#set(position.next, position.next, UNKNOWN);
  }

  /** Delivers nothing until the partition starts at a position again. Keeps the checkpoint. */
  forgetPosition(): void {
    this.#position = undefined;
    this.#set(UNKNOWN, UNKNOWN, UNKNOWN);
  }

  /** The fetcher has reset the position, perhaps to a lower offset: delivery and commits continue there. */
  onReset(to: Reset): void {
    this.#set(to.offset, to.offset, to.epoch);
    this.#checkpoint = to.offset;
    this.#requested = UNKNOWN;
    this.#unconfirmed = undefined;
    // The committed offset belongs to records that are gone, so reaching the same offset again needs another commit.
    if (to.isNewTopic || to.offset < this.#committed) this.#committed = UNKNOWN;
    if (to.isNewTopic) {
      this.epochs.clear();
      this.#position!.deletedTopicId = undefined;
    }
    this.epochs.add(to.epoch, to.offset - 1);
  }

  /** Advances past offsets without records, such as transaction markers. Call only while no record is in progress. */
  skipGaps(): void {
    const position = this.#position;
    // Batches of a dropped position are never delivered.
    if (position === undefined || position.isDropped || this.#unconfirmed !== undefined) return;
    if (position.bufferedBytes > 0 || position.next <= this.#processed) return;
    this.#gap = { first: this.#endOfRecords(), next: position.next };
    this.#set(position.next, position.next, position.epoch);
    this.epochs.add(position.epoch, position.next - 1);
  }

  markDelivered(next: Offset): void {
    this.#set(Math.max(next, this.#delivered), this.#processed, this.#processedEpoch);
    this.#hasOpenRecords = true;
    this.#hasDelivered = true;
  }

  /** The records before `next` are processed, unless they came from an earlier position. */
  markProcessed(position: ReadPosition, { next, leaderEpoch }: Pick<Delivered, 'next' | 'leaderEpoch'>): void {
    if (position === this.#position) this.#set(this.#delivered, next, leaderEpoch);
  }

  /** The record at this offset has failed, even if its handler has already committed it. */
  markUnprocessed(offset: Offset): void {
    if (offset < this.#processed) this.#set(this.#delivered, offset, UNKNOWN);
  }

  redeliverFrom(offset: Offset): void {
    assert(offset <= this.#delivered, 'a redelivery skips no record');
    this.markUnprocessed(offset);
    this.#set(offset, this.#processed, this.#processedEpoch);
  }

  /** It is unknown whether the loop has processed its last record or batch. */
  onLoopEnded(last: Delivered): void {
    if (this.#processed !== last.next) this.#unconfirmed = last;
  }

  onHandlerFailed(last: Delivered): void {
    this.#unconfirmed = { ...last, hasFailed: true };
  }

  takeUnconfirmed(): Delivered | undefined {
    const last = this.#unconfirmed;
    this.#unconfirmed = undefined;
    return last;
  }

  /** The application commits everything that was delivered, so no background commit may set a lower offset. */
  confirmDelivered(): void {
    if (this.#requested >= 0) this.requestCommit(this.#processed);
    if (this.#unconfirmed?.hasFailed) return;
    const last = this.takeUnconfirmed();
    if (last?.next === this.#delivered) this.markProcessed(last.position, last);
  }

  /** The application commits this offset itself. If that covers the last record or batch, it counts as processed. */
  confirmBefore(offset: Offset, last: Delivered | undefined): void {
    this.cancelRequest();
    if (last === undefined || offset < last.next) return;
    this.markProcessed(last.position, last);
    this.#unconfirmed = undefined;
  }

  requestCommit(next: Offset): void {
    this.#requested = Math.max(this.#requested, next);
  }

  hasRequested(offset: Offset): boolean {
    return this.#requested >= offset;
  }

  cancelRequest(): void {
    this.#requested = UNKNOWN;
  }

  /** The offset that is safe to commit without the application's help; undefined if the group needs none. */
  offsetToCommit(scope: CommitScope): OffsetToCommit | undefined {
    if (scope === 'processed') return this.#unlessCommitted(this.#processed, this.#processedEpoch);
    if (scope === 'start') return this.#committed < 0 && this.#checkpoint >= 0 ? this.checkpointOffset() : undefined;
    const offset = Math.min(this.#requested, this.#processed);
    if (offset <= this.#committed) return undefined;
    return this.#at(offset, offset === this.#processed ? this.#processedEpoch : UNKNOWN);
  }

  /** The offset for an explicit commit, which includes the caller's own records, but no other unfinished ones. */
  deliveredOffset(
    own: Delivered | undefined,
    { hasUnfinished }: { hasUnfinished: boolean },
  ): OffsetToCommit | undefined {
    const offset = hasUnfinished || this.#unconfirmed?.hasFailed ? (own?.next ?? this.#processed) : this.#delivered;
    return this.#unlessCommitted(offset, own?.leaderEpoch ?? this.#processedEpoch);
  }

  processedOffset(): OffsetToCommit {
    return this.#at(this.#processed, this.#processedEpoch);
  }

  checkpointOffset(): OffsetToCommit & { readonly leaderEpoch: LeaderEpoch } {
    return this.#at(this.#checkpoint, this.epochs.before(this.#checkpoint));
  }

  /**
   * The group has this offset, whichever way it was committed. A transaction also closes the open records. It advances the
   * checkpoint, unless a seek has set one since the transaction took its offsets.
   */
  onCommitted(offset: Offset, transaction?: { readonly wasSought: boolean }): void {
    assert(!Number.isNaN(offset), 'a committed offset is a number');
    this.#committed = offset;
    this.commits.onSuccess();
    if (transaction === undefined) return;
    this.closeRecords();
    if (!transaction.wasSought) this.#checkpoint = offset;
  }

  /** For records that join or leave the next transaction without a commit, such as a dead letter. */
  moveCheckpoint(offset: Offset): void {
    this.#checkpoint = offset;
  }

  /** The transaction of all delivered records has ended. */
  closeRecords(): void {
    this.#hasOpenRecords = false;
  }

  #unlessCommitted(offset: Offset, leaderEpoch: LeaderEpoch): OffsetToCommit | undefined {
    return offset < 0 || offset === this.#committed ? undefined : this.#at(offset, leaderEpoch);
  }

  #at(offset: Offset, leaderEpoch: LeaderEpoch): OffsetToCommit & { readonly leaderEpoch: LeaderEpoch } {
    return { topic: this.#topic, partition: this.#partition, offset, leaderEpoch };
  }

  #set(delivered: Offset, processed: Offset, processedEpoch: LeaderEpoch): void {
    assert(processed <= delivered, 'a record is delivered before it is processed');
    assert(processed >= 0 || delivered < 0, 'delivery starts at a known position');
    this.#delivered = delivered;
    this.#processed = processed;
    this.#processedEpoch = processedEpoch;
  }
}
