/** The delivery statistics of one group on one partition, as seen by the partition leader. */
import type { Offset, Timestamp } from '../../../common/base/units.ts';
import type { DeadLetterProblem } from '../dead-letters/dead-letters.ts';
import type { OffsetRange } from './record-ranges.ts';

export interface QueueCounts {
  /** -1 until the group has fetched for the first time. Until then, only a queue counts the group's jobs. */
  readonly startOffset: Offset;
  readonly endOffset: Offset;
  /** Includes unread offsets that hold no job, such as transaction markers, unless the topic has delayed delivery. */
  readonly waiting: number;
  /** False if `waiting` may include delayed records. */
  readonly isWaitingExact: boolean;
  readonly inProgress: number;
  readonly paused: number;
  /** Records that are blocked by an earlier record with the same key. */
  readonly blocked: number;
  /** Records that are waiting to be written to the dead-letter topic. */
  readonly archiving: number;
  /** This count and `dead` start at zero when the leader loads the share partition. */
  readonly failedAttempts: number;
  /** Records that were rejected or failed their final delivery attempt. */
  readonly dead: number;
  /** The first timestamp of the batch with the oldest unfinished record, or -1. */
  readonly oldestTimestamp: Timestamp;
  /** Like `oldestTimestamp`, for the oldest record that is available for delivery. */
  readonly oldestWaitingTimestamp: Timestamp;
  /** The latest failures, newest first. */
  readonly failures: readonly DeliveryFailure[];
  readonly deadLetterProblem: DeadLetterProblem | undefined;
  /** Set only for queues. On other topics, `DelayedDelivery` counts the delayed records. */
  readonly delays?: { readonly count: number; readonly nextDueMs: Timestamp | undefined } | undefined;
}

/** For a range of records, `offset` is the first one. */
export interface DeliveryFailure {
  readonly offset: Offset;
  readonly deliveryCount: number;
  readonly atMs: Timestamp;
  /** Empty if the worker did not give a reason. */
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
