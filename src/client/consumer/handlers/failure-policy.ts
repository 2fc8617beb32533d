/** Decides what follows a failed call of a handler, like Spring Kafka's `DefaultErrorHandler`. */
import type { Culprit } from '../../cluster/transactional-consumer.ts';
import type { ErrorKind } from './run-options.ts';

export interface FailurePolicy {
  readonly retries: number;
  readonly hasDeadLetterTopic: boolean;
}

export interface FailedCall {
  /** `fatal` is a mistake in the application that affects every record. */
  readonly kind: ErrorKind | 'unclassified' | 'fatal';
  /** How many retries the same records have used. */
  readonly usedRetries: number;
  /** `part`: several records of a batch that was split. */
  readonly input: 'record' | 'batch' | 'part';
  /** Whether the consumer or the partition's next owner delivers the records again. */
  readonly isRedelivered: boolean;
  /** Set if the call's transaction has committed its offsets: those of one record in `run`, or of a batch that may be half done. */
  readonly committed: 'record' | 'batch' | undefined;
  readonly culprit: Culprit;
}

/**
 * - `retry`: call the handler again after a backoff, which uses up a retry
 * - `wait`: the same, for as long as the outage lasts
 * - `split`: continue with the first half of the records
 * - `deadLetter`: write the record to the dead-letter topic, and move on
 * - `stopAfter`: leave the record committed, and end the loop
 * - `moveBack`: move the group back to the call's first record, and end the loop
 * - `giveUp`: back off, and leave the records to their next delivery
 * - `stop`: end the loop with the error
 */
export type FailureAction = 'retry' | 'wait' | 'split' | 'deadLetter' | 'stopAfter' | 'moveBack' | 'giveUp' | 'stop';

/** A record is dead-lettered only after it has failed on its own, and through its own fault. */
export function decideAfterFailure(
  { kind, usedRetries, input, isRedelivered, committed, culprit }: FailedCall,
  { retries, hasDeadLetterTopic }: FailurePolicy,
): FailureAction {
  const isTransient = kind === 'transient' || (kind === 'unclassified' && retries === Infinity);
  // A retry would duplicate the output. Other errors can recur forever, as with a rejected email address, so their record stays committed.
  if (committed === 'batch' || (committed === 'record' && (isTransient || kind === 'fatal'))) return 'moveBack';
  if (committed === 'record') return hasDeadLetterTopic ? 'deadLetter' : 'stopAfter';
  if (kind === 'fatal') return 'stop';
  if (isRedelivered) return 'giveUp';
  if (isTransient) return 'wait';
  if (culprit === 'cluster' && hasDeadLetterTopic) return 'wait';
  // The whole batch has had its retries, and a part only narrows down which record fails.
  if (kind === 'unclassified' && input !== 'part' && usedRetries < retries) return 'retry';
  if (input !== 'record') return 'split';
  if (!hasDeadLetterTopic || culprit === 'producer') return 'stop';
  return culprit === 'timeout' ? 'wait' : 'deadLetter';
}

export interface PendingRetry {
  readonly kind: 'counted' | 'transient';
  readonly dueAtMs: number;
  readonly atFailure: Circumstances;
}

/** What can change while a record waits for its retry. */
export interface Circumstances {
  readonly nowMs: number;
  /** Whether a rebalance or a shutdown is waiting for the record, and until when a retry may delay it. */
  readonly isLeaving: boolean;
  readonly leaveByMs: number;
  /** Whether later records have started, which would run twice if this one were given up. */
  readonly isOvertaken: boolean;
  readonly isSought: boolean;
  /** Whether a call has succeeded since the last transient failure. */
  readonly hasRecovered: boolean;
}

/** A rebalance or shutdown leaves the retry to the next owner, unless that causes duplicates and there is still time. */
export function keepsWaiting({ kind, dueAtMs, atFailure }: PendingRetry, now: Circumstances): boolean {
  if (kind === 'counted') return !now.isLeaving || (now.isOvertaken && dueAtMs <= now.leaveByMs);
  if (now.isLeaving) return now.isOvertaken && Math.max(dueAtMs, now.nowMs) <= now.leaveByMs;
  // A handler that seeks back before it throws still has to back off.
  return atFailure.isSought || !now.isSought;
}

/** `isDue` is false if the wait was cut short. */
export function retriesAfterWait({ kind, atFailure }: PendingRetry, now: Circumstances, isDue: boolean): boolean {
  // A seek during the backoff ends the retries. A seek by the failing handler does not, or they would never be exhausted.
  if (kind === 'counted') return isDue && (atFailure.isSought || !now.isSought);
  // If the outage ended during the backoff, one immediate attempt saves later records from running twice.
  const getsLastAttempt = !atFailure.isLeaving && now.hasRecovered && now.isOvertaken;
  return (isDue || getsLastAttempt) && !now.isSought;
}
