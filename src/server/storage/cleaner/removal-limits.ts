/**
 * Decides which expired tombstones and transaction markers a compaction may remove: only those whose records no replica has any
 * more. That all replicas have received them is not enough. A new replica could copy an old value from one leader, and miss the
 * tombstone with the next.
 */
import type { Offset, Timestamp } from '../../../common/base/units.ts';

export interface ReplicaProgress {
  /** Everything below is compacted in that replica. */
  readonly cleanedTo: Offset;
  /** For the operator, if this replica holds something back. */
  readonly reason: string;
}

export interface RemovalLimit {
  /** Tombstones and markers from this offset on stay. */
  readonly below: Offset;
  /** Markers that got their delete horizon after this time stay too. */
  readonly markedUntilMs: Timestamp;
}

/** Of one log. A restart forgets the state, which only delays removals. */
export class RemovalLimits {
  #markedUntilMs: Timestamp = Number.NEGATIVE_INFINITY;
  /** It stays until the others reach it, so that a replica that is always ahead removes markers too. */
  #awaited: { readonly cleanedTo: Offset; readonly atMs: Timestamp } | undefined;

  /**
   * Call before each compaction. A commit marker gets its horizon when later records have replaced all of its transaction. Those
   * can lie far after the marker, so the others must have come as far as this log had at that time.
   */
  next(cleanedTo: { readonly own: Offset; readonly slowest: Offset }, nowMs: Timestamp): RemovalLimit {
    const present = { cleanedTo: cleanedTo.own, atMs: nowMs };
    const reached = [present, this.#awaited].find((each) => each !== undefined && each.cleanedTo <= cleanedTo.slowest);
    if (reached !== undefined) this.#markedUntilMs = reached.atMs;
    if (reached !== undefined || this.#awaited === undefined) this.#awaited = present;
    return { below: Math.min(cleanedTo.own, cleanedTo.slowest), markedUntilMs: this.#markedUntilMs };
  }
}
