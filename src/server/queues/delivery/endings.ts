/** Computes a job's next state when a delivery ends. */
import type { Timestamp } from '../../../common/base/units.ts';
import { JobState } from '../../../common/protocol/apis/sluice-jobs.ts';
import type { ShareGroupSettings } from '../../config/share-group-settings.ts';
import { backoffAfterMs, type Failure } from '../group-partition/delivery-rules.ts';
import type { JobChange, JobRow } from '../jobs/ledger-types.ts';

export interface Ending extends Omit<Failure, 'kind'> {
  readonly kind: Failure['kind'] | 'accepted' | 'unattempted';
}

/** A crash loses every job that the worker holds, so a single lost delivery does not implicate any of them. */
const LOSSES_OF_SUSPECT = 2;

/** Whether the job may be crashing its workers. A member holds at most one such job at a time. */
export function isSuspect({ losses }: JobRow): boolean {
  return losses >= LOSSES_OF_SUSPECT;
}

export function maxAttemptsOf(row: JobRow, settings: ShareGroupSettings): number {
  return row.maxAttempts || settings.queueAttempts;
}

/** The resulting state is done, waiting or archiving. */
export function changeFor(row: JobRow, ending: Ending, settings: ShareGroupSettings, nowMs: Timestamp): JobChange {
  const { kind, reason } = ending;
  if (kind === 'accepted') return { state: JobState.done, attempts: row.attempts + 1, losses: 0, timeMs: nowMs };
  const losses = lossesAfter(row, ending);
  const isLast = row.attempts + 1 >= maxAttemptsOf(row, settings);
  const counts = kind !== 'unattempted' && (kind !== 'unacknowledged' || !isLast || isSuspect(row));
  const attempts = row.attempts + (counts ? 1 : 0);
  if (kind === 'rejected' || (counts && isLast))
    return { state: JobState.archiving, attempts, losses, timeMs: nowMs, reason };
  const delayMs = ending.pauseMs ?? (counts ? backoffMs(row, settings) : 0);
  // Add 1 ms because the wall clock is truncated to whole milliseconds.
  return { state: JobState.waiting, attempts, losses, timeMs: delayMs > 0 ? nowMs + delayMs + 1 : 0, reason };
}

function lossesAfter({ losses, attempts, keyHash }: JobRow, { kind, pauseMs }: Ending): number {
  if (kind === 'unacknowledged') return Math.min(losses + 1, LOSSES_OF_SUSPECT);
  if (kind === 'released' || kind === 'rejected') return 0;
  if (kind === 'returned' || pauseMs === undefined) return losses;
  // A postponed job stays first in line for its key. With no attempts and no losses, the next leader would mistake it
  // for a delayed job.
  return attempts === 0 && keyHash !== 0 ? 1 : 0;
}

function backoffMs({ attempts, backoff }: JobRow, settings: ShareGroupSettings): number {
  const own = backoff && {
    retryBackoffMs: backoff.delayMs,
    retryBackoffMultiplier: backoff.multiplier,
    retryBackoffMaxMs: backoff.maxDelayMs,
  };
  return backoffAfterMs(attempts + 1, own ?? settings);
}
