import { assert } from '../../../common/base/assert.ts';
import type { Offset } from '../../../common/base/units.ts';
import { ErrorCode } from '../../../common/protocol/error-codes.ts';
import type { Appended } from '../../storage/logs.ts';
import { type Deadlines, type Expiring, NO_DEADLINE } from '../../system/scheduling/deadlines.ts';
import type { ServedPartition } from '../served-partition.ts';
import type { CommitWait } from './commit-waits.ts';

/** The part of a response that belongs to one append. */
export interface AppendResult {
  errorCode: number;
}

export interface SettledListener {
  /** All results are final. */
  onSettled(): void;
}

export const ALL_REPLICAS = -1;

/** Tracks what one request waits for after its appends: the write, the fsync and replication. */
export class Acknowledgements implements Expiring {
  deadlineIndex = NO_DEADLINE;
  /** Whether any result has an error. */
  hasFailed = false;
  readonly #requiredAcks: number;
  #lastWait: AppendWait | undefined;
  #pendingCount = 0;
  #listener: SettledListener | undefined;
  #deadlines: Deadlines | undefined;

  constructor(requiredAcks: number) {
    this.#requiredAcks = requiredAcks;
  }

  get isSettled(): boolean {
    return this.#pendingCount === 0;
  }

  /**
   * Waits for the records, and reports a failure in `result`. Call in the same event loop turn as the append: after a
   * leader change, the same offsets can belong to other records.
   */
  add(partition: ServedPartition, { lastOffset, durable }: Appended, result: AppendResult): void {
    // Even with acks=0, because the connection's next request must see the records.
    const endFlushWait = durable && this.#waitForFlush(partition, durable, result);
    const needsReplicas = this.#requiredAcks === ALL_REPLICAS;
    const outcome = needsReplicas
      ? partition.commits.commitOutcome(lastOffset + 1)
      : partition.commits.writeOutcome(lastOffset + 1);
    if (outcome !== undefined) {
      this.report(result, outcome);
      return;
    }
    this.#pendingCount++;
    this.#lastWait = new AppendWait(this, partition, lastOffset + 1, result, this.#lastWait);
    this.#lastWait.onFailed = endFlushWait;
    if (needsReplicas) partition.commits.awaitCommit(this.#lastWait);
    else partition.commits.awaitWrite(this.#lastWait);
  }

  /** Returns a function that ends the wait early. A request that has failed must not wait for a disk that may hang. */
  #waitForFlush(partition: ServedPartition, durable: Promise<void>, result: AppendResult): () => void {
    this.#pendingCount++;
    let isWaiting = true;
    const end = (): void => {
      if (!isWaiting) return;
      isWaiting = false;
      this.finishOne();
    };
    void durable.then(end, () => {
      // Deleting or reassigning a partition closes its log, which is no fault of the disk.
      const hasLeft = partition.commits.commitOutcome(0) === ErrorCode.NOT_LEADER_OR_FOLLOWER;
      this.report(result, hasLeft ? ErrorCode.NOT_LEADER_OR_FOLLOWER : ErrorCode.KAFKA_STORAGE_ERROR);
      end();
    });
    return end;
  }

  /** Call once, unless `isSettled`. As in Kafka, only the wait for replicas times out. */
  whenSettled(listener: SettledListener, deadlines: Deadlines, timeoutMs: number): void {
    assert(!this.isSettled, 'a request waits only for what is pending');
    this.#listener = listener;
    if (this.#requiredAcks !== ALL_REPLICAS) return;
    this.#deadlines = deadlines;
    deadlines.addAfter(this, timeoutMs);
  }

  /** Like `whenSettled`, but returns a promise. Undefined if the results are already final. */
  settled(deadlines: Deadlines, timeoutMs: number): Promise<void> | undefined {
    if (this.isSettled) return undefined;
    return new Promise((onSettled) => this.whenSettled({ onSettled }, deadlines, timeoutMs));
  }

  expire(): void {
    for (let wait = this.#lastWait; wait !== undefined; wait = wait.previous) {
      if (wait.isSettled) continue;
      wait.partition.commits.stopAwaiting(wait);
      wait.settle(ErrorCode.REQUEST_TIMED_OUT);
    }
  }

  /**
   * A storage error takes precedence: after a failed flush it is unknown which records are on disk, regardless of what
   * the replicas have.
   */
  report(result: AppendResult, errorCode: ErrorCode): void {
    if (errorCode === ErrorCode.NONE) return;
    this.hasFailed = true;
    if (result.errorCode !== ErrorCode.KAFKA_STORAGE_ERROR) result.errorCode = errorCode;
  }

  finishOne(): void {
    if (--this.#pendingCount > 0) return;
    this.#deadlines?.remove(this);
    this.#listener?.onSettled();
  }
}

class AppendWait implements CommitWait {
  readonly partition: ServedPartition;
  readonly requiredOffset: Offset;
  readonly previous: AppendWait | undefined;
  isSettled = false;
  onFailed: (() => void) | undefined;
  readonly #owner: Acknowledgements;
  readonly #result: AppendResult;

  constructor(
    owner: Acknowledgements,
    partition: ServedPartition,
    requiredOffset: Offset,
    result: AppendResult,
    previous: AppendWait | undefined,
  ) {
    this.partition = partition;
    this.requiredOffset = requiredOffset;
    this.previous = previous;
    this.#owner = owner;
    this.#result = result;
  }

  settle(errorCode: ErrorCode): void {
    assert(!this.isSettled, 'a wait for records ends once');
    this.isSettled = true;
    this.#owner.report(this.#result, errorCode);
    if (errorCode !== ErrorCode.NONE) this.onFailed?.();
    this.#owner.finishOne();
  }
}
