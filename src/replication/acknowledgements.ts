import { assert } from '../base/assert.ts';
import type { Clock } from '../base/clock.ts';
import { ErrorCode } from '../protocol/error-codes.ts';
import type { Appended } from '../storage/log/prepare-append.ts';
import type { CommitWait } from './commit-waits.ts';
import type { ServedPartition } from './served-partition.ts';

/** The part of a response that is about one append. */
export interface AppendResult {
  errorCode: number;
}

export const ALL_REPLICAS = -1;

/**
 * What one request waits for after its appends: writes that finish later, the disk, and the other replicas. All share one
 * promise and one timer, because those would cost more than a small append.
 */
export class Acknowledgements {
  readonly #requiredAcks: number;
  #commits: Map<CommitWait, ServedPartition> | undefined;
  #pendingCount = 0;
  #isExpired = false;
  #resolve: (() => void) | undefined;
  #reject: ((error: unknown) => void) | undefined;

  constructor(requiredAcks: number) {
    this.#requiredAcks = requiredAcks;
  }

  /**
   * Waits for written records, and reports a failure in `result`. Call it in the turn in which the append finishes: after a
   * change of the leader, the same offsets can belong to other records.
   */
  add(partition: ServedPartition, { lastOffset, durable }: Appended, result: AppendResult): void {
    if (this.#requiredAcks === 0) return;
    if (durable !== undefined) this.waitFor(durable.catch(() => report(result, ErrorCode.KAFKA_STORAGE_ERROR)));
    if (this.#requiredAcks !== ALL_REPLICAS) return;
    const outcome = partition.commitOutcome(lastOffset + 1);
    if (outcome !== undefined || this.#isExpired) {
      report(result, outcome ?? ErrorCode.REQUEST_TIMED_OUT);
      return;
    }
    const wait: CommitWait = {
      requiredOffset: lastOffset + 1,
      settle: (errorCode) => {
        assert(this.#commits?.delete(wait), 'a wait for replicas ends once');
        report(result, errorCode);
        this.#finishOne();
      },
    };
    this.#pendingCount++;
    this.#commits ??= new Map();
    this.#commits.set(wait, partition);
    partition.awaitCommit(wait);
  }

  waitFor(work: Promise<unknown>): void {
    this.#pendingCount++;
    work.then(
      () => this.#finishOne(),
      (error: unknown) => this.#reject?.(error),
    );
  }

  #finishOne(): void {
    if (--this.#pendingCount === 0) this.#resolve?.();
  }

  /** Resolves when all results are final; undefined if they are now. As in Kafka, only the wait for replicas times out. */
  settled(timeoutMs: number, clock: Clock): Promise<void> | undefined {
    if (this.#pendingCount === 0) return undefined;
    const timer = clock.after(timeoutMs, () => {
      this.#isExpired = true;
      for (const [wait, partition] of this.#commits ?? []) {
        partition.stopAwaiting(wait);
        wait.settle(ErrorCode.REQUEST_TIMED_OUT);
      }
    });
    return new Promise((resolve, reject) => {
      this.#reject = reject;
      this.#resolve = () => {
        timer.cancel();
        resolve();
      };
    });
  }
}

/** After a failed flush it is unknown which records are on disk, whatever the replicas have. */
function report(result: AppendResult, errorCode: ErrorCode): void {
  if (result.errorCode !== ErrorCode.KAFKA_STORAGE_ERROR) result.errorCode = errorCode;
}
