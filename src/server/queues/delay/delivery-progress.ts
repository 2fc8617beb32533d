/**
 * Which delayed records have been copied. The leader copies in rounds: everything that is due at one time, in the order of the
 * offsets. So two numbers describe a round, however far it got. A later round replaces the earlier ones, unless it stopped at
 * a lower offset or a clock went back.
 */
import type { Offset, Timestamp } from '../../../common/base/units.ts';

/** Every record below `endOffset` that was due by `dueMs` has its copy. */
export interface Round {
  readonly endOffset: Offset;
  readonly dueMs: Timestamp;
}

/** No round includes another. */
export type DeliveryProgress = readonly Round[];

export function isDelivered(progress: DeliveryProgress, offset: Offset, dueMs: Timestamp): boolean {
  for (const round of progress) if (offset < round.endOffset && dueMs <= round.dueMs) return true;
  return false;
}

export function withRound(progress: DeliveryProgress, round: Round): DeliveryProgress {
  if (isDelivered(progress, round.endOffset - 1, round.dueMs)) return progress;
  return [...progress.filter(({ endOffset, dueMs }) => endOffset > round.endOffset || dueMs > round.dueMs), round];
}
