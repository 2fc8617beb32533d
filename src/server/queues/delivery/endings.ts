/** What becomes of a job when a delivery ends. */
import type { Timestamp } from '../../../common/base/units.ts';
import { JobState } from '../../../common/protocol/apis/sluice-jobs.ts';
import type { ShareGroupSettings } from '../../config/share-group-settings.ts';
import { type Failure, pauseAfterMs } from '../group-partition/delivery-rules.ts';
import type { JobChange, JobRow } from '../jobs/ledger-types.ts';

export interface Ending extends Omit<Failure, 'kind'> {
  readonly kind: Failure['kind'] | 'accepted' | 'unattempted';
}

/** One crash takes all jobs of a worker with it, so it says nothing about any of them. */
const LOSSES_OF_SUSPECT = 2;

/** Whether the job may be the one that crashes its workers. A member holds one such job at a time. */
export function isSuspect({ losses }: JobRow): boolean {
  return losses >= LOSSES_OF_SUSPECT;
}

export function maxAttemptsOf(row: JobRow, settings: ShareGroupSettings): number {
  return row.maxAttempts || settings.queueAttempts;
}

/** The job is then done, waiting or archiving. */
export function changeFor(row: JobRow, ending: Ending, settings: ShareGroupSettings, nowMs: Timestamp): JobChange {
  const { kind, reason } = ending;
  if (kind === 'accepted') return { state: JobState.done, attempts: row.attempts + 1, losses: 0, timeMs: nowMs };
  const losses = lossesAfter(row, ending);
  const isLast = row.attempts + 1 >= maxAttemptsOf(row, settings);
  const counts = kind !== 'unattempted' && (kind !== 'unacknowledged' || !isLast || isSuspect(row));
  const attempts = row.attempts + (counts ? 1 : 0);
  if (kind === 'rejected' || (counts && isLast))
    return { state: JobState.archiving, attempts, losses, timeMs: nowMs, reason };
  const pauseMs = ending.pauseMs ?? (counts ? backoffMs(row, settings) : 0);
  // The wall clock counts whole milliseconds, and a part of this one has passed.
  return { state: JobState.waiting, attempts, losses, timeMs: pauseMs > 0 ? nowMs + pauseMs + 1 : 0, reason };
}

function lossesAfter({ losses, attempts, keyHash }: JobRow, { kind, pauseMs }: Ending): number {
  if (kind === 'unacknowledged') return Math.min(losses + 1, LOSSES_OF_SUSPECT);
  if (kind === 'released' || kind === 'rejected') return 0;
  if (kind === 'returned' || pauseMs === undefined) return losses;
  // A postponed job keeps the turn of its key. With neither an attempt nor a loss, the next leader would take it for a delayed one.
  return attempts === 0 && keyHash !== 0 ? 1 : 0;
}

function backoffMs({ attempts, backoff }: JobRow, settings: ShareGroupSettings): number {
  const own = backoff && {
    retryBackoffMs: backoff.delayMs,
    retryBackoffMultiplier: backoff.multiplier,
    retryBackoffMaxMs: backoff.maxDelayMs,
  };
  return pauseAfterMs(attempts + 1, own ?? settings);
}
