/** What the leader of a partition knows about the queue of one group. */
import type { Offset, Timestamp } from '../../../common/base/units.ts';
import type { DeadLetterProblem } from '../dead-letters/dead-letters.ts';
import type { OffsetRange } from './record-ranges.ts';

export interface QueueCounts {
  /** -1 until the group has fetched for the first time. All counts are 0 until then. */
  readonly startOffset: Offset;
  readonly endOffset: Offset;
  /** Includes offsets that nobody has looked at yet and that have no job, such as markers, unless the topic has delayed delivery. */
  readonly waiting: number;
  /** False if `waiting` may include delayed records. */
  readonly isWaitingExact: boolean;
  readonly inProgress: number;
  readonly paused: number;
  /** Records that wait for an earlier one with the same key. */
  readonly blocked: number;
  /** Records that wait to be written as dead letters. */
  readonly archiving: number;
  /** This and `dead` count from when this leader loaded the share partition. */
  readonly failedAttempts: number;
  /** Records that were rejected or have failed their last delivery. */
  readonly dead: number;
  /** The first timestamp of the batch with the oldest unfinished record, or -1. */
  readonly oldestTimestamp: Timestamp;
  /** The same for the oldest record that a member could get now. */
  readonly oldestWaitingTimestamp: Timestamp;
  /** The latest failures, newest first. */
  readonly failures: readonly DeliveryFailure[];
  readonly deadLetterProblem: DeadLetterProblem | undefined;
  /** Only for a queue. On other topics, delayed delivery counts them. */
  readonly delays?: { readonly count: number; readonly nextDueMs: Timestamp | undefined } | undefined;
}

/** For a range of records, `offset` is the first one. */
export interface DeliveryFailure {
  readonly offset: Offset;
  readonly deliveryCount: number;
  readonly atMs: Timestamp;
  /** Empty if the worker gave none. */
  readonly reason: string;
}

const MAX_FAILURES = 10;

export class FailureHistory {
  failedAttempts = 0;
  dead = 0;
  readonly latest: DeliveryFailure[] = [];

  add(range: OffsetRange & { readonly deliveryCount: number }, atMs: Timestamp, reason = ''): void {
    this.failedAttempts += range.lastOffset - range.firstOffset + 1;
    this.latest.unshift({ offset: range.firstOffset, deliveryCount: range.deliveryCount, atMs, reason });
    if (this.latest.length > MAX_FAILURES) this.latest.pop();
  }
}
