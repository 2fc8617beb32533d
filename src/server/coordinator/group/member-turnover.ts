/**
 * Remembers how a group's members stopped, because a consumer that crashes or hangs at a record is rarely a member when
 * somebody looks. A stop counts for the partitions that had lag at that moment, until their offsets move. This is only
 * evidence for diagnostics, and is not persisted.
 */
import { BoundedMap } from '../../../common/base/collections/bounded-map.ts';
import { type Offset, partitionName, type Timestamp, type TopicPartition } from '../../../common/base/units.ts';
import type { CommittedOffset } from './offsets/committed-offsets.ts';

type Committed = Pick<CommittedOffset, 'offset' | 'unchangedSince'>;
type GroupOffsets = ReadonlyMap<string, ReadonlyMap<number, Committed>>;

/** Resolves to the high watermark, or to undefined if its leader does not answer. */
export type EndOffsetOf = (partition: TopicPartition) => Promise<Offset | undefined>;

export interface Departure {
  /** The group, which still includes the member. */
  readonly group: { readonly members: { readonly size: number }; isSubscribedTo(topic: string): boolean };
  readonly offsets: GroupOffsets | undefined;
  /** A consumer sends its `max.poll.interval.ms` as the rebalance timeout. */
  readonly member: { readonly memberId: string; readonly rebalanceTimeoutMs?: number } | undefined;
  /** Whether the member asked to leave. Otherwise, it has timed out. */
  readonly hasLeft: boolean;
  /** How long the member may have been dead. */
  readonly silentMs: number;
}

/** The OffsetFetch schema describes the fields. */
interface Stop {
  readonly at: Timestamp;
  readonly endOffset: Offset;
  readonly isClean: boolean;
}

interface Evidence {
  /** Identifies the committed offset, even if the group returns to it later. */
  readonly unchangedSince: Timestamp;
  readonly stops: readonly Stop[];
}

/** For clean and unclean stops each, so that a few peeks do not hide a crash loop. */
const MAX_STOPS = 5;
const MAX_RECENT_JOINS = 16;
/** By default, a background commit can follow a hang by five seconds, and heartbeats are up to five seconds apart. */
const MAX_SLACK_MS = 12_000;

export class MemberTurnover {
  /** When a consumer last joined after all others had stopped cleanly and without lag, as a scheduled job does. */
  resumedAt: Timestamp = 0;
  readonly #endOffsetOf: EndOffsetOf;
  readonly #recentJoins = new BoundedMap<string, Timestamp>(MAX_RECENT_JOINS);
  #lastJoinAt: Timestamp = 0;
  /** When the member of the last stop was last known to be alive. */
  #lastSeenAt: Timestamp = -1;
  #isResting = false;
  #stall: { readonly since: Timestamp; readonly leftAt: Timestamp } | undefined;
  /** The group may also have offsets for topics that it no longer reads. */
  #topics: readonly string[] = [];
  /** By partition name. Each stop rebuilds it, so it has no more entries than the group had offsets. */
  #evidence: ReadonlyMap<string, Evidence> = new Map();
  #isRecording = false;
  /** The latest stop that waits for the one being recorded. */
  #nextStop: { readonly stop: Omit<Stop, 'endOffset'>; readonly offsets: GroupOffsets } | undefined;

  constructor(endOffsetOf: EndOffsetOf) {
    this.#endOffsetOf = endOffsetOf;
  }

  onJoin(nowMs: Timestamp, memberId: string): void {
    if (this.#isResting && this.#evidence.size === 0) this.resumedAt = nowMs;
    this.#isResting = false;
    this.#recentJoins.set(memberId, nowMs);
    this.#lastJoinAt = nowMs;
    this.#stall = undefined;
  }

  /** Resolves when the stop has been recorded, or at once if it has to wait for another. */
  async onDeparture(nowMs: Timestamp, departure: Departure): Promise<void> {
    const { group, member, offsets = new Map(), hasLeft, silentMs } = departure;
    const topics = [...offsets.keys()].filter((topic) => group.isSubscribedTo(topic));
    // A classic group has no subscriptions until its first rebalance completes.
    if (topics.length > 0) this.#topics = topics;
    const stalledSince = this.#stalledSince(nowMs, departure);
    if (stalledSince !== undefined) this.#stall = { since: stalledSince, leftAt: nowMs };
    const isClean = hasLeft && stalledSince === undefined;
    this.#isResting = isClean && group.members.size <= 1;
    // Members that ran side by side count once, so stopping or losing many of them is not a loop.
    const isSuccessor = (this.#recentJoins.get(member?.memberId ?? '') ?? 0) >= this.#lastSeenAt;
    this.#recentJoins.delete(member?.memberId ?? '');
    if (!isSuccessor && stalledSince === undefined) return;
    this.#lastSeenAt = nowMs - silentMs;
    this.#nextStop = { stop: { at: nowMs, isClean }, offsets };
    if (!this.#isRecording) await this.#recordStops();
  }

  async #recordStops(): Promise<void> {
    this.#isRecording = true;
    try {
      for (let next = this.#nextStop; next !== undefined; next = this.#nextStop) {
        this.#nextStop = undefined;
        this.#evidence = await this.#evidenceWith(next.stop, next.offsets);
      }
    } finally {
      this.#isRecording = false;
    }
  }

  /** The OffsetFetch fields of a committed offset. */
  describe({ topic, partition }: TopicPartition, committed: Committed) {
    const stops = this.#stopsAt(partitionName(topic, partition), committed);
    const restartedAt = stops.filter(({ isClean }) => !isClean).map(({ at }) => at);
    const stall = this.#stall;
    const hasStalled = stall !== undefined && stall.leftAt === stops.at(-1)?.at;
    return { ...(stops.length > 0 && { stops, restartedAt }), ...(hasStalled && { stalledSince: stall.since }) };
  }

  /** A client leaves, or stops its heartbeats, when the application stops polling, but few clients send that reason. */
  #stalledSince(nowMs: Timestamp, { group, member, offsets, silentMs }: Departure): Timestamp | undefined {
    const pollTimeoutMs = member?.rebalanceTimeoutMs ?? 0;
    if (pollTimeoutMs <= 0 || group.members.size > 1) return undefined;
    const since = nowMs - silentMs - pollTimeoutMs + Math.min(MAX_SLACK_MS, Math.floor(pollTimeoutMs / 2));
    const hasAdvanced = (topic: string) =>
      [...(offsets?.get(topic)?.values() ?? [])].some((each) => each.unchangedSince > since);
    return this.#lastJoinAt <= since && !this.#topics.some(hasAdvanced) ? since : undefined;
  }

  async #evidenceWith(stop: Omit<Stop, 'endOffset'>, offsets: GroupOffsets): Promise<Map<string, Evidence>> {
    const evidence = new Map<string, Evidence>();
    const subscribed = new Set(this.#topics);
    const record = async (topic: string, partition: number, committed: Committed) => {
      const name = partitionName(topic, partition);
      const endOffset =
        (subscribed.has(topic) ? await this.#endOffsetOf({ topic, partition }) : undefined) ?? -Infinity;
      const earlier = this.#stopsAt(name, committed);
      const stops = endOffset > committed.offset ? withStop(earlier, { ...stop, endOffset }) : earlier;
      if (stops.length > 0) evidence.set(name, { unchangedSince: committed.unchangedSince, stops });
    };
    await Promise.all(
      [...offsets].flatMap(([topic, partitions]) =>
        Array.from(partitions, ([partition, committed]) => record(topic, partition, committed)),
      ),
    );
    return evidence;
  }

  #stopsAt(name: string, { unchangedSince }: Committed): readonly Stop[] {
    const known = this.#evidence.get(name);
    return known?.unchangedSince === unchangedSince ? known.stops : [];
  }
}

/** The first stop of each kind is kept, because it shows when the problem began. */
function withStop(stops: readonly Stop[], stop: Stop): Stop[] {
  const alike = stops.filter(({ isClean }) => isClean === stop.isClean);
  const dropped = alike.length < MAX_STOPS ? undefined : alike[1];
  return [...stops.filter((each) => each !== dropped), stop];
}
