/**
 * Remembers how a group's members stopped, because a consumer that crashes or hangs at a record is rarely a member when
 * somebody looks. A stop counts for the partitions that had lag at that moment, until their offsets move. This is only
 * evidence for diagnostics, and is not persisted.
 */
import { BoundedMap } from '../../../common/base/collections/bounded-map.ts';
import type { Offset, Timestamp, TopicPartition } from '../../../common/base/units.ts';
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

/** The OffsetFetch schema describes these fields. */
interface Stop {
  readonly at: Timestamp;
  readonly isClean: boolean;
}

interface RecordedStop extends Stop {
  /** By topic and partition, for those with lag. An object for each would take more memory than the committed offsets do. */
  readonly endOffsets: ReadonlyMap<string, readonly (Offset | undefined)[]>;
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
  #stops: readonly RecordedStop[] = [];
  #isRecording = false;
  /** The latest stop that waits for the one being recorded. */
  #nextStop: { readonly stop: Stop; readonly offsets: GroupOffsets } | undefined;

  constructor(endOffsetOf: EndOffsetOf) {
    this.#endOffsetOf = endOffsetOf;
  }

  onJoin(nowMs: Timestamp, memberId: string): void {
    if (this.#isResting && this.#stops.length === 0) this.resumedAt = nowMs;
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
        const { stop, offsets } = next;
        const recorded = await this.#withEndOffsets(stop, offsets);
        this.#stops = withinLimit([...this.#stops, recorded].filter((each) => isEvidence(each, offsets)));
      }
    } finally {
      this.#isRecording = false;
    }
  }

  /** The OffsetFetch fields of a committed offset. */
  describe(partition: TopicPartition, committed: Committed) {
    const stops = this.#stops.flatMap((stop) => {
      const endOffset = endOffsetAt(stop, partition, committed);
      return endOffset === undefined ? [] : [{ at: stop.at, isClean: stop.isClean, endOffset }];
    });
    const stall = this.#stall;
    const hasStalled = stall !== undefined && stall.leftAt === stops.at(-1)?.at;
    return { ...(stops.length > 0 && { stops }), ...(hasStalled && { stalledSince: stall.since }) };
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

  async #withEndOffsets({ at, isClean }: Stop, offsets: GroupOffsets): Promise<RecordedStop> {
    const endOffsets = new Map<string, Offset[]>();
    const lookups = this.#topics.flatMap((topic) =>
      Array.from(offsets.get(topic) ?? [], async ([partition, { offset }]) => {
        const endOffset = (await this.#endOffsetOf({ topic, partition })) ?? -Infinity;
        if (endOffset > offset) endOffsets.getOrInsert(topic, [])[partition] = endOffset;
      }),
    );
    await Promise.all(lookups);
    return { at, isClean, endOffsets };
  }
}

/** Undefined if the partition had no lag at the stop, or if its offset has moved since. */
function endOffsetAt(
  stop: RecordedStop,
  { topic, partition }: TopicPartition,
  committed: Committed,
): Offset | undefined {
  return committed.unchangedSince <= stop.at ? stop.endOffsets.get(topic)?.[partition] : undefined;
}

function isEvidence(stop: RecordedStop, offsets: GroupOffsets): boolean {
  for (const topic of stop.endOffsets.keys()) {
    for (const [partition, committed] of offsets.get(topic) ?? [])
      if (endOffsetAt(stop, { topic, partition }, committed) !== undefined) return true;
  }
  return false;
}

/** The first stop of each kind is kept, because it shows when the problem began. */
function withinLimit(stops: readonly RecordedStop[]): RecordedStop[] {
  const alike = stops.filter(({ isClean }) => isClean === stops.at(-1)?.isClean);
  return stops.filter((each) => alike.length <= MAX_STOPS || each !== alike[1]);
}
