/** Tells consumers that crash or hang at an offset from those that were stopped, or that run only now and then. */
import type { Offset, Timestamp } from '../../../common/base/units.ts';
import type { TimedOffset } from '../cluster/all-groups.ts';

/**
 * - `crash-loop`: one consumer after another has timed out or hung.
 * - `evicted`: the last member left after committing nothing for its whole `max.poll.interval.ms`.
 * - `stopped`: the consumers may be healthy. A peek looks the same as a crash that closes its consumer.
 */
export type MemberFailure = 'crash-loop' | 'evicted' | 'stopped';

export interface FailureEvidence {
  readonly failure: MemberFailure;
  /** The next record is known to have been waiting since this time, whatever its timestamp says. */
  readonly since: Timestamp;
  /** The times of the stops, oldest first. */
  readonly stoppedAt: readonly Timestamp[];
}

interface Situation {
  readonly nowMs: Timestamp;
  readonly stuckAfterMs: number;
  /** The offset and timestamp of the next record, once it has been read. */
  readonly next?: { readonly offset: Offset; readonly writtenAt: Timestamp };
}

const MIN_STOPS = 3;
/** Brokers cannot see whether an evicted consumer still hangs, or has been stopped since. */
const MAX_EVICTION_AGE_MS = 3_600_000;

export function memberFailureAt(committed: TimedOffset, situation: Situation): FailureEvidence | undefined {
  const { nowMs, stuckAfterMs, next: { offset, writtenAt } = { offset: committed.offset, writtenAt: 0 } } = situation;
  // If the lag was only a transaction marker, the member had nothing to fail on.
  const stops = (committed.stops ?? []).filter((stop) => stop.endOffset > offset);
  const stoppedAt = stops.map(({ at }) => at);
  const crashes = stops.filter(({ isClean }) => !isClean);
  if (crashes.length >= MIN_STOPS) return { failure: 'crash-loop', since: stoppedAt[0]!, stoppedAt };
  const { stalledSince } = committed;
  const hadLag = committed.stops === undefined || stops.length > 0;
  if (stalledSince !== undefined && hadLag && writtenAt <= stalledSince) {
    const isRecent = nowMs - stalledSince <= stuckAfterMs + MAX_EVICTION_AGE_MS;
    return { failure: isRecent ? 'evicted' : 'stopped', since: stalledSince, stoppedAt };
  }
  return stops.length >= MIN_STOPS ? { failure: 'stopped', since: stoppedAt[0]!, stoppedAt } : undefined;
}
