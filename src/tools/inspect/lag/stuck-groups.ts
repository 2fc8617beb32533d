/**
 * Finds partitions where a group has a consumer and unread records, but has not advanced its offset for a long
 * time. Record age alone is not evidence, because a group working through a backlog also reads old records. Nor is a
 * single idle partition, because a member may process its partitions one at a time, unless the member keeps up with all
 * its other partitions. A consumer that keeps crashing or was evicted counts, even though it is not a member now.
 */

import type { Cluster } from '../../../client/cluster/cluster.ts';
import { BoundedMap } from '../../../common/base/collections/bounded-map.ts';
import { SluiceError } from '../../../common/base/errors.ts';
import {
  lagInRecords,
  type Offset,
  partitionName,
  type Timestamp,
  type TopicPartition,
} from '../../../common/base/units.ts';
import { lagSeconds } from '../../../server/inspect/lag.ts';
import { TurnBudget } from '../../../server/system/scheduling/turn-budget.ts';
import type { GroupOverview, TimedOffset } from '../cluster/all-groups.ts';
import { mayCommitsFail } from '../cluster/failing-commits.ts';
import { type AbortedRecords, type NextRecord, nextRecords } from '../cluster/next-record.ts';
import { type MemberFailure, memberFailureAt } from './failing-members.ts';
import { keepsUp, MAX_SAMPLED_PARTITIONS } from './keeps-up.ts';

export interface StuckPartition extends TopicPartition {
  readonly group: string;
  /** The ID of the member that the partition is assigned to. Empty if it has none at the moment. */
  readonly member: string;
  readonly failure: Exclude<MemberFailure, 'stopped'> | undefined;
  /**
   * False if the member is stalled in several partitions, in which case only its log can show which record blocks it.
   */
  readonly isOnlySuspect: boolean;
  /** The member keeps up with its other partitions. Otherwise it commits nothing, or is at a barrier. */
  readonly keepsUpElsewhere: boolean;
  readonly seconds: number;
  /** The cause is `unreadable` if the user lacks permission to read the topic. */
  readonly at: NextRecord | { readonly cause: 'unreadable'; readonly offset: Offset };
  /** Consumers with read_uncommitted get these before `at`. */
  readonly aborted: AbortedRecords | undefined;
}

/** A partition that has been idle as long as a stuck one, but whose member may be busy with other partitions. */
export type WaitingPartition = Pick<StuckPartition, 'group' | 'member' | 'topic' | 'partition' | 'seconds' | 'at'>;

export interface Standstills {
  readonly stuck: readonly StuckPartition[];
  readonly waiting: readonly WaitingPartition[];
  /** Partitions whose consumers crash or were evicted, but which have not been idle long enough to be stuck. */
  readonly failing?: readonly WaitingPartition[];
  /** Partitions at which consumers have stopped repeatedly, which healthy ones do too. */
  readonly stopped?: readonly StuckPartition[];
  /** Offsets are not advancing, but the cluster may be failing commits. The lists are then empty. */
  readonly mayCommitsFail?: true;
}

type Group = Pick<GroupOverview, 'id' | 'type' | 'members' | 'offsets'>;
type Obstacle = Pick<StuckPartition, 'at' | 'aborted'>;

export interface StuckOptions {
  /** Undefined if the end of the log is unknown. */
  readonly endOf: (partition: TopicPartition) => Offset | undefined;
  readonly stuckAfterMs?: number;
}

/** The default `max.poll.interval.ms`, after which a Kafka consumer considers its application stuck. */
export const DEFAULT_STUCK_AFTER_MS = 5 * 60_000;
/** Each read costs several requests and a batch transfer. Later calls read the remaining partitions. */
const MAX_READS = 50;
const MAX_READ_AGE_MS = 60_000;
const MAX_REMEMBERED = 100_000;
/** Stands for the absent consumers of a group's unassigned partitions. */
const NO_MEMBER = '';

/** What this client has observed about a group at one committed offset. */
interface Observation {
  readonly offset: Offset;
  readonly firstSeen: Timestamp;
  read?: { readonly atMs: number; readonly found: Promise<Obstacle | undefined> };
  elsewhere?: { readonly atMs: number; readonly keepsUp: Promise<boolean> };
}

const observed = new WeakMap<Cluster, Map<string, Observation>>();

/**
 * Apache Kafka does not report when an offset last changed, so on Kafka the time is measured from the first call that
 * saw the offset.
 */
export async function findStandstills(
  cluster: Cluster,
  groups: Iterable<Group>,
  { endOf, stuckAfterMs = DEFAULT_STUCK_AFTER_MS }: StuckOptions,
): Promise<Standstills> {
  const { clock } = cluster.dependencies;
  const nowMs = clock.wallMs();
  const isLongAgo = (time: Timestamp): boolean => nowMs - time >= stuckAfterMs;
  const byGroup = await TurnBudget.of(clock).map('looking for stuck groups', groups, (group) =>
    partitionsWithLag(cluster, group, { endOf, nowMs, stuckAfterMs }).filter(
      ({ since, suspicion }) => suspicion !== undefined || isLongAgo(since),
    ),
  );
  // Spend the limited reads on stalled members first.
  const urgencyOf = ({ member, suspicion, memberSince }: Lagging) =>
    member === NO_MEMBER && suspicion === 'stopped' ? -1 : +isLongAgo(memberSince);
  const candidates = byGroup.flat().sort((left, right) => urgencyOf(right) - urgencyOf(left) || right.lag - left.lag);
  if (candidates.length > 0 && (await mayCommitsFail(cluster))) return { stuck: [], waiting: [], mayCommitsFail: true };
  const [stuck, waiting]: [Omit<StuckPartition, 'isOnlySuspect'>[], WaitingPartition[]] = [[], []];
  const [failing, stopped]: [WaitingPartition[], StuckPartition[]] = [[], []];
  const suspects = new Map<string, number>();
  const suspect = (each: Lagging) => suspects.set(memberKey(each), (suspects.get(memberKey(each)) ?? 0) + 1);
  const reads = new LimitedReads(cluster);
  for (const candidate of candidates) {
    const { group, member, topic, partition, seen, since } = candidate;
    reads.refreshObstacle(candidate);
    if (seen.read === undefined) suspect(candidate);
    const found = await seen.read?.found;
    if (found === undefined) continue;
    const { at } = found;
    // A group that had nothing to read until a moment ago is not stuck.
    const writtenAt = at.cause === 'record' ? at.record.timestamp : at.cause === 'transaction' ? at.since : since;
    const end = candidate.offset + candidate.lag;
    const behindSeconds = lagSeconds({ offset: at.offset, timestamp: writtenAt }, end, nowMs);
    const idleMs = Math.min(nowMs - since, 1000 * (behindSeconds ?? Infinity));
    const evidence = memberFailureAt(candidate, { nowMs, stuckAfterMs, next: { offset: at.offset, writtenAt } });
    if (member === NO_MEMBER && evidence === undefined) continue;
    const failure = evidence?.failure === 'stopped' ? undefined : evidence?.failure;
    const stuckMs = Math.max(idleMs, nowMs - (evidence?.since ?? nowMs));
    const place = { group, member, topic, partition, seconds: Math.floor(stuckMs / 1000) };
    if (stuckMs < stuckAfterMs) {
      if (member === NO_MEMBER) failing.push({ ...place, at });
      continue;
    }
    if (at.cause !== 'transaction') suspect(candidate);
    // A batch job may be working through its other partitions, a few records per run.
    const hasLastRunStalled = evidence && candidate.memberSince <= Math.max(since, evidence.stoppedAt.at(-2) ?? nowMs);
    const isStalled = isBarrier(at) || hasLastRunStalled || isLongAgo(candidate.memberSince);
    // A slow member that visits its partitions in turn is at least half as far behind in one of the others.
    const recent = nowMs - Math.min(stuckAfterMs, stuckMs / 2);
    const keepsUpElsewhere = !isStalled && (await reads.keepsUpElsewhere(candidate, recent, isLongAgo));
    // Stops may be harmless, but they do not excuse a current member: those that stopped may have been its siblings.
    const isIdle = member !== NO_MEMBER && idleMs >= stuckAfterMs;
    const isAmbiguous = evidence?.failure === 'stopped' && !isBarrier(at) && !isIdle;
    if (!isStalled && !keepsUpElsewhere) waiting.push({ ...place, at });
    else if (isAmbiguous) stopped.push({ ...place, ...found, failure, keepsUpElsewhere, isOnlySuspect: false });
    else stuck.push({ ...place, ...found, failure, keepsUpElsewhere });
  }
  const isOnlySuspect = (each: (typeof stuck)[number]) => isBarrier(each.at) || suspects.get(memberKey(each)) === 1;
  // A corrupt batch already explains why its member is not reading its other partitions.
  const atDamage = new Set(stuck.filter(({ at }) => at.cause === 'damage').map(memberKey));
  const causes = stuck.filter((each) => isBarrier(each.at) || !atDamage.has(memberKey(each)));
  return { stuck: causes.map((each) => ({ ...each, isOnlySuspect: isOnlySuspect(each) })), waiting, failing, stopped };
}

/** The reads of one call. Results are cached in the observations, because the console calls every few seconds. */
class LimitedReads {
  readonly #cluster: Cluster;
  readonly #nowMs: number;
  readonly #unreadableTopics = new Set<string>();
  readonly #members = new Map<string, Observation['elsewhere']>();
  #obstacles = 0;

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
    this.#nowMs = cluster.dependencies.clock.monotonicMs();
  }

  refreshObstacle(lagging: Lagging): void {
    if (this.#isFresh(lagging.seen.read) || this.#obstacles++ >= MAX_READS) return;
    lagging.seen.read = { atMs: this.#nowMs, found: examine(this.#cluster, lagging, this.#unreadableTopics) };
  }

  async keepsUpElsewhere(
    lagging: Lagging,
    recent: Timestamp,
    isLongAgo: (time: Timestamp) => boolean,
  ): Promise<boolean> {
    const { seen, assigned } = lagging;
    if (!this.#isFresh(seen.elsewhere)) {
      const key = memberKey(lagging);
      if (!this.#members.has(key) && this.#members.size * MAX_SAMPLED_PARTITIONS < MAX_READS) {
        const advancing = assigned.filter(({ since }) => !isLongAgo(since));
        // If one partition has all the lag, the member has nothing else to do, whatever the timestamps say.
        const hasAllLag = assigned.filter(({ lag }) => lag > 0).length === 1;
        const result =
          hasAllLag || advancing.length === 0 ? Promise.resolve(hasAllLag) : keepsUp(this.#cluster, advancing, recent);
        this.#members.set(key, { atMs: this.#nowMs, keepsUp: result });
      }
      seen.elsewhere = this.#members.get(key) ?? seen.elsewhere;
    }
    return seen.elsewhere?.keepsUp ?? false;
  }

  #isFresh(read: { readonly atMs: number } | undefined): boolean {
    return read !== undefined && this.#nowMs - read.atMs <= MAX_READ_AGE_MS;
  }
}

/** True if the cause blocks even a fast and correct consumer. */
function isBarrier({ cause }: StuckPartition['at']): boolean {
  return cause === 'damage' || cause === 'transaction';
}

export function memberKey({ group, member }: Pick<StuckPartition, 'group' | 'member'>): string {
  return JSON.stringify([group, member]);
}

/**
 * `memberSince` is when the member last advanced any offset, and `suspicion` the failure that the next record must confirm. Share groups are excluded because they move past failing
 * records on their own.
 */
function partitionsWithLag(
  cluster: Cluster,
  { id: group, type, members = [], offsets }: Group,
  { endOf, nowMs, stuckAfterMs }: Required<StuckOptions> & { readonly nowMs: Timestamp },
) {
  const suspicionOf = (each: TimedOffset) => memberFailureAt(each, { nowMs, stuckAfterMs })?.failure;
  const owners = offsets.some(suspicionOf) ? [...members, absentMember({ members, offsets })] : members;
  if (type === 'share' || owners.length === 0) return [];
  const byName = new Map(offsets.map((each) => [partitionName(each.topic, each.partition), each]));
  const lagOf = (each: TimedOffset): number => lagInRecords(each.offset, endOf(each) ?? 0);
  return owners.flatMap(({ id: member, assignment }) => {
    const committed = assignment.flatMap(({ topic, partition }) => byName.get(partitionName(topic, partition)) ?? []);
    if (!committed.some((each) => lagOf(each) > 0)) return [];
    const own = committed.map((each) => {
      const seen = observe(cluster, group, each, nowMs);
      const since = Math.min(each.unchangedSince ?? seen.firstSeen, each.stalledSince ?? Infinity);
      return { ...each, group, member, seen, lag: lagOf(each), since, suspicion: suspicionOf(each) };
    });
    const memberSince = own.reduce((latest, { since }) => Math.max(latest, since), 0);
    return own
      .filter((each) => each.lag > 0 && (member !== NO_MEMBER || each.suspicion !== undefined))
      .map((each) => ({ ...each, memberSince, assigned: own }));
  });
}

/** It owns the unassigned partitions of the topics that the failing consumers read. */
function absentMember({ members = [], offsets }: Pick<Group, 'members' | 'offsets'>) {
  const nameOf = ({ topic, partition }: TopicPartition) => partitionName(topic, partition);
  const assigned = new Set(members.flatMap(({ assignment }) => assignment.map(nameOf)));
  const topics = new Set(offsets.filter((each) => each.stops ?? each.stalledSince).map(({ topic }) => topic));
  return { id: NO_MEMBER, assignment: offsets.filter((each) => topics.has(each.topic) && !assigned.has(nameOf(each))) };
}

type Lagging = ReturnType<typeof partitionsWithLag>[number];

function observe(
  cluster: Cluster,
  group: string,
  { topic, partition, offset }: TimedOffset,
  nowMs: Timestamp,
): Observation {
  const all = observed.get(cluster) ?? new BoundedMap<string, Observation>(MAX_REMEMBERED);
  observed.set(cluster, all);
  const key = `${partition} ${topic} ${group}`;
  const known = all.get(key);
  if (known?.offset === offset) return known;
  const seen = { offset, firstSeen: nowMs };
  all.set(key, seen);
  return seen;
}

/**
 * Reads take seconds to fail while the object store is unavailable, so a topic is skipped after its first such failure.
 */
async function examine(
  cluster: Cluster,
  lagging: Lagging,
  unreadableTopics: Set<string>,
): Promise<Obstacle | undefined> {
  const { topic, offset, lag } = lagging;
  if (unreadableTopics.has(topic)) return undefined;
  try {
    const { next, aborted } = await nextRecords(cluster, lagging, offset);
    return next && { at: next, aborted };
  } catch (error) {
    if (!(error instanceof SluiceError)) throw error;
    if (error.code === 'OBJECT_STORE_UNAVAILABLE') unreadableTopics.add(topic);
    // A lag of 1 may be just a transaction marker. Other checks report unavailable partitions.
    if (error.code !== 'TOPIC_AUTHORIZATION_FAILED' || lag <= 1) return undefined;
    return { at: { cause: 'unreadable', offset }, aborted: undefined };
  }
}
