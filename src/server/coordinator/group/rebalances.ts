/**
 * Remembers why each group last rebalanced. This is not persisted, so a new coordinator knows nothing about earlier
 * rebalances.
 */
import type { Clock } from '../../../common/base/clock.ts';
import type { Logger } from '../../../common/base/logging/logger.ts';
import type { Timestamp } from '../../../common/base/units.ts';
import { type Departure, type EndOffsetOf, MemberTurnover } from './member-turnover.ts';

interface RebalanceServices {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly endOffsetOf?: EndOffsetOf;
}

export interface Rebalance {
  readonly at: Timestamp;
  readonly reason: string;
}

/** Clients send text of any length (KIP-800). */
const MAX_CLIENT_REASON_LENGTH = 255;
/** A crash-looping consumer returns sooner than this: Kubernetes waits at most five minutes before a restart. */
const MIN_CALM_MS = 6 * 60_000;

export class Rebalances {
  readonly #clock: Clock;
  readonly #logger: Logger;
  readonly #endOffsetOf: EndOffsetOf;
  readonly #last = new Map<string, { readonly rebalance: Rebalance; readonly calmEndedAt: Timestamp }>();
  readonly #turnovers = new Map<string, MemberTurnover>();

  constructor({ clock, logger, endOffsetOf = async () => undefined }: RebalanceServices) {
    this.#endOffsetOf = endOffsetOf;
    this.#clock = clock;
    this.#logger = logger;
  }

  /** Call this once per rebalance. */
  started(groupId: string, reason: string): void {
    const [at, before] = [this.#clock.wallMs(), this.#last.get(groupId)];
    const calmEndedAt = before === undefined || at - before.rebalance.at >= MIN_CALM_MS ? at : before.calmEndedAt;
    this.#last.set(groupId, { rebalance: { at, reason }, calmEndedAt });
    this.#logger.info('Preparing to rebalance group', { group: groupId, reason });
  }

  /** Unlike `started`, this and `memberLeaving` are called even during a rebalance. */
  memberJoined(groupId: string, memberId: string): void {
    this.#turnoverOf(groupId).onJoin(this.#clock.wallMs(), memberId);
  }

  memberLeaving(groupId: string, departure: Departure): void {
    void this.#turnoverOf(groupId).onDeparture(this.#clock.wallMs(), departure);
  }

  turnover(groupId: string): Pick<MemberTurnover, 'describe' | 'resumedAt'> | undefined {
    return this.#turnovers.get(groupId);
  }

  last(groupId: string): Rebalance | undefined {
    return this.#last.get(groupId)?.rebalance;
  }

  /**
   * When the latest series of rebalances began, for example when the consumers started after being idle. 0 if there was
   * none.
   */
  calmEndedAt(groupId: string): Timestamp {
    return this.#last.get(groupId)?.calmEndedAt ?? 0;
  }

  /** A group that changes its protocol is deleted and recreated, so call this only for its final deletion. */
  forget(groupId: string): void {
    this.#last.delete(groupId);
    this.#turnovers.delete(groupId);
  }

  forgetUnknown(groups: { get(groupId: string): unknown }): void {
    for (const known of [this.#last, this.#turnovers])
      for (const groupId of known.keys()) if (groups.get(groupId) === undefined) known.delete(groupId);
  }

  #turnoverOf(groupId: string): MemberTurnover {
    return this.#turnovers.getOrInsertComputed(groupId, () => new MemberTurnover(this.#endOffsetOf));
  }
}

/** Appends the reason that the client itself reported. */
export function withClientReason(what: string, clientReason: string | null | undefined): string {
  return clientReason ? `${what}: ${clientReason.slice(0, MAX_CLIENT_REASON_LENGTH)}` : what;
}
