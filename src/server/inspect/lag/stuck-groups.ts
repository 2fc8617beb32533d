/**
 * Finds the partitions in which a group has a member and a record to read, but has not moved its offset for a long time. The age
 * of the record alone says nothing, because a group that works through a backlog also reads old records.
 */

import type { Cluster } from '../../../client/cluster.ts';
import { BoundedMap } from '../../../common/base/collections/bounded-map.ts';
import { SluiceError } from '../../../common/base/errors.ts';
import {
  lagInRecords,
  type Offset,
  partitionName,
  type Timestamp,
  type TopicPartition,
} from '../../../common/base/units.ts';
import type { GroupOverview } from '../cluster/all-groups.ts';
import { type AbortedRecords, type NextRecord, nextRecords } from '../cluster/next-record.ts';
import { lagSeconds } from './lag.ts';

export interface StuckPartition extends TopicPartition {
  readonly group: string;
  readonly seconds: number;
  /** `unreadable`: this user may not read the topic. */
  readonly at: NextRecord | { readonly cause: 'unreadable'; readonly offset: Offset };
  /** Consumers with read_uncommitted get these before `at`. */
  readonly aborted: AbortedRecords | undefined;
}

type Obstacle = Pick<StuckPartition, 'at' | 'aborted'>;

export interface StuckOptions {
  /** Undefined if the end of the log is unknown. */
  readonly endOf: (partition: TopicPartition) => Offset | undefined;
  readonly stuckAfterMs?: number;
}

/** The default of `max.poll.interval.ms`, after which Kafka's consumers take their program for stuck. */
const DEFAULT_STUCK_AFTER_MS = 5 * 60_000;
/** Each read costs several requests and the transfer of a batch. A later call reads the others. */
const MAX_READS = 50;
const MAX_READ_AGE_MS = 60_000;
const MAX_REMEMBERED = 100_000;

/** What this client has seen of a group at one offset. */
interface Observation {
  readonly offset: Offset;
  readonly firstSeen: Timestamp;
  read?: { readonly atMs: number; readonly found: Promise<Obstacle | undefined> };
}

const observed = new WeakMap<Cluster, Map<string, Observation>>();

/** Apache Kafka does not report since when an offset is unchanged. There, the time counts from the first call that saw it. */
export async function stuckPartitions(
  cluster: Cluster,
  groups: Iterable<Pick<GroupOverview, 'id' | 'type' | 'members' | 'offsets'>>,
  { endOf, stuckAfterMs = DEFAULT_STUCK_AFTER_MS }: StuckOptions,
): Promise<StuckPartition[]> {
  const { clock } = cluster.dependencies;
  const nowMs = clock.wallMs();
  const candidates = [...groups]
    .flatMap((group) => waitingPartitions(group, endOf))
    .map((each) => {
      const seen = observe(cluster, each, nowMs);
      return { ...each, seen, since: each.unchangedSince ?? seen.firstSeen };
    })
    .filter(({ since }) => nowMs - since >= stuckAfterMs)
    .sort((left, right) => right.lag - left.lag);
  const stuck: StuckPartition[] = [];
  let reads = 0;
  const unreadableTopics = new Set<string>();
  for (const candidate of candidates) {
    const { group, topic, partition, seen, since } = candidate;
    if (clock.monotonicMs() - (seen.read?.atMs ?? -Infinity) > MAX_READ_AGE_MS && reads++ < MAX_READS) {
      seen.read = { atMs: clock.monotonicMs(), found: examine(cluster, candidate, unreadableTopics) };
    }
    const found = await seen.read?.found;
    if (found === undefined) continue;
    const { at } = found;
    // A group that had nothing to read until a moment ago is not stuck.
    const writtenAt = at.cause === 'record' ? at.record.timestamp : at.cause === 'transaction' ? at.since : since;
    const end = candidate.offset + candidate.lag;
    const behindSeconds = lagSeconds({ offset: at.offset, timestamp: writtenAt }, end, nowMs);
    const stuckMs = Math.min(nowMs - since, 1000 * (behindSeconds ?? Infinity));
    if (stuckMs >= stuckAfterMs) stuck.push({ group, topic, partition, seconds: Math.floor(stuckMs / 1000), ...found });
  }
  return stuck;
}

/** Members of a share group pass a record that fails by themselves. */
function waitingPartitions(
  { id: group, type, members = [], offsets }: Pick<GroupOverview, 'id' | 'type' | 'members' | 'offsets'>,
  endOf: StuckOptions['endOf'],
) {
  if (type === 'share' || members.length === 0) return [];
  const assigned = new Set(
    members.flatMap(({ assignment }) => assignment.map((each) => partitionName(each.topic, each.partition))),
  );
  return offsets.flatMap((each) => {
    const lag = lagInRecords(each.offset, endOf(each) ?? 0);
    return lag > 0 && assigned.has(partitionName(each.topic, each.partition)) ? [{ ...each, group, lag }] : [];
  });
}

type Waiting = ReturnType<typeof waitingPartitions>[number];

function observe(cluster: Cluster, { group, topic, partition, offset }: Waiting, nowMs: Timestamp): Observation {
  const all = observed.get(cluster) ?? new BoundedMap<string, Observation>(MAX_REMEMBERED);
  observed.set(cluster, all);
  const key = `${partition} ${topic} ${group}`;
  const known = all.get(key);
  if (known?.offset === offset) return known;
  const seen = { offset, firstSeen: nowMs };
  all.set(key, seen);
  return seen;
}

/** A read takes seconds to fail while the object store is away, so it is tried for only one partition of a topic. */
async function examine(
  cluster: Cluster,
  waiting: Waiting,
  unreadableTopics: Set<string>,
): Promise<Obstacle | undefined> {
  const { topic, offset, lag } = waiting;
  if (unreadableTopics.has(topic)) return undefined;
  try {
    const { next, aborted } = await nextRecords(cluster, waiting, offset);
    return next && { at: next, aborted };
  } catch (error) {
    if (!(error instanceof SluiceError)) throw error;
    if (error.code === 'OBJECT_STORE_UNAVAILABLE') unreadableTopics.add(topic);
    // A lag of 1 can be the marker of a transaction. Other checks report an unavailable partition.
    if (error.code !== 'TOPIC_AUTHORIZATION_FAILED' || lag <= 1) return undefined;
    return { at: { cause: 'unreadable', offset }, aborted: undefined };
  }
}
