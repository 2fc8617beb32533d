/** What a start of a broker says about itself in the store, and whether the claims show that it is no clone. */
import type { Timestamp } from '../../../common/base/units.ts';
import type { BrokerIdentity } from '../tier-context.ts';

export interface Claim {
  /** Also those of replaced disks, because a clone may be older than their replacement. */
  readonly directoryIds: readonly string[];
  readonly place: string;
  /** How often the broker looks for other claims. */
  readonly intervalMs: number;
  /** Since when the broker may be a clone. Absent in the claim of an owner. */
  readonly movedAtMs: Timestamp | undefined;
  /** The incarnation ids of the brokers in its cluster. */
  readonly members: readonly string[];
}

export interface Claimant {
  readonly incarnationId: string;
  readonly place: string;
  /** The claims of its earlier starts. */
  readonly earlierKeys: readonly string[];
  /** The incarnation ids and directory ids of the brokers in its cluster. */
  readonly knownIds: ReadonlySet<string>;
  readonly origin: BrokerIdentity['origin'];
  /** Whether it was running when a person took ownership. A clone that starts later was not meant. */
  readonly isChosen: boolean;
}

/**
 * True if the broker was an owner at the same place, or if an owner has this very start in its cluster. Without an owner, it
 * becomes one if it was chosen or upgraded in place, or if nothing shows that the cluster has been elsewhere. `claims` are by key, and undefined if
 * they cannot be read.
 */
export function belongsToOwner(broker: Claimant, claims: ReadonlyMap<string, Claim | undefined>): boolean {
  let hasOwner = false;
  let hasMoved = broker.origin === 'moved';
  for (const [key, claim] of claims) {
    if (claim === undefined) {
      hasOwner = true;
      continue;
    }
    const isEarlier = broker.earlierKeys.includes(key);
    const isOfCluster = isEarlier || [...claim.directoryIds, ...claim.members].some((id) => broker.knownIds.has(id));
    if (claim.movedAtMs !== undefined) hasMoved ||= isOfCluster;
    else if ((isEarlier && claim.place === broker.place) || claim.members.includes(broker.incarnationId)) return true;
    else hasOwner ||= isOfCluster;
  }
  return !hasOwner && (broker.isChosen || broker.origin === 'upgraded' || !hasMoved);
}

export function parseClaim(text: string): Claim | undefined {
  try {
    const { directoryIds, place, intervalMs, movedAtMs, members } = JSON.parse(text);
    const isValid =
      [directoryIds, members].every(Array.isArray) &&
      typeof place === 'string' &&
      [intervalMs, movedAtMs === undefined ? 0 : movedAtMs].every(Number.isFinite);
    return isValid ? { directoryIds, place, intervalMs, movedAtMs, members } : undefined;
  } catch {
    return undefined;
  }
}
