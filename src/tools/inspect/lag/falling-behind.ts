/** Finds groups that have members and commit, but are far behind and keep losing ground. */

import type { Cluster } from '../../../client/cluster/cluster.ts';
import { recoverWith } from '../../../common/base/errors.ts';
import { sleep, withTimeout } from '../../../common/base/scheduling/waiting.ts';
import { type Offset, partitionName, type TopicPartition } from '../../../common/base/units.ts';
import { TurnBudget } from '../../../server/system/scheduling/turn-budget.ts';
import { type GroupOverview, type TimedOffset, timedOffsets } from '../cluster/all-groups.ts';
import { allOffsets } from '../cluster/all-offsets.ts';
import { LagTimes, MEASURING_LAG } from './lag-times.ts';
import { LagTrend, type MemberProgress } from './lag-trend.ts';

export interface FallingGroup {
  readonly group: string;
  /** The age of its oldest unread record. */
  readonly behindSeconds: number;
  /** The lag has grown by at least this many records in `seconds`. */
  readonly records: number;
  readonly seconds: number;
}

type EndOf = (partition: TopicPartition) => Offset | undefined;

/** The groups and the log ends that a check has read. */
export interface GroupProgress {
  readonly groups: readonly GroupOverview[];
  readonly endOf: EndOf;
}

interface Watched {
  readonly group: GroupOverview;
  readonly history: LagTrend;
}

type Behind = Watched & { readonly behindSeconds: number };

export const MAX_SAMPLING_MS = 15_000;
export const SAMPLE_INTERVAL_MS = 400;
const MAX_SAMPLED_GROUPS = 100;
/** Each timestamp costs a fetch, so only a group's partitions with the most lag are read. */
const MAX_READS_PER_GROUP = 4;
const MAX_READS = 200;

const histories = new WeakMap<Cluster, ReadonlyMap<string, LagTrend>>();

/** Compares this call with earlier ones for the same cluster, and never waits. */
export async function compareWithEarlierChecks(
  cluster: Cluster,
  progress: GroupProgress,
  behindMs: number,
): Promise<FallingGroup[]> {
  const watched = await measure(cluster, progress, histories.get(cluster));
  histories.set(cluster, new Map(watched.map(({ group, history }) => [group.id, history])));
  const growing = watched.filter(({ history }) => history.trend.direction === 'growing');
  return fallingOf(await farBehind(cluster, growing, progress.endOf, behindMs));
}

/** For a caller without history: samples all groups that are far behind, until their trends are known or time is up. */
export async function sampleLag(
  cluster: Cluster,
  progress: GroupProgress,
  behindMs: number,
  timeoutMs: number,
): Promise<FallingGroup[]> {
  const { clock } = cluster.dependencies;
  const stop = new AbortController();
  let sampled: Behind[] = [];
  const sample = async (): Promise<void> => {
    const watched = await measure(cluster, progress);
    sampled = (await farBehind(cluster, watched, progress.endOf, behindMs)).slice(0, MAX_SAMPLED_GROUPS);
    while (sampled.some(({ history }) => history.trend.direction === 'unknown')) {
      await sleep(clock, SAMPLE_INTERVAL_MS, { signals: [stop.signal] });
      if (stop.signal.aborted) return;
      sampled = await measureAgain(cluster, sampled);
    }
  };
  await withTimeout(clock, Math.min(timeoutMs, MAX_SAMPLING_MS), sample().catch(recoverWith(undefined)));
  stop.abort();
  return fallingOf(sampled);
}

/** Returns the groups that have members and lag. Queues are left out, because they have no committed offsets. */
async function measure(cluster: Cluster, { groups, endOf }: GroupProgress, known?: ReadonlyMap<string, LagTrend>) {
  const { clock } = cluster.dependencies;
  const atMs = clock.monotonicMs();
  const measured = await TurnBudget.of(clock).map(MEASURING_LAG, groups, (group): Watched[] => {
    const members = group.type === 'share' ? [] : membersOf(group, group.offsets, endOf);
    if (!hasLag(members)) return [];
    const history = known?.get(group.id) ?? new LagTrend();
    history.add(atMs, members);
    return [{ group, history }];
  });
  return measured.flat();
}

/** Drops the groups that have caught up, or whose offsets cannot be read. */
async function measureAgain(cluster: Cluster, sampled: readonly Behind[]): Promise<Behind[]> {
  const offsets = await Promise.all(
    sampled.map(({ group }) => timedOffsets(cluster, group.id, group.coordinator).catch(recoverWith([]))),
  );
  const names = new Set(offsets.flat().map(({ topic }) => topic));
  const topics = [...names].flatMap((name) => cluster.lastKnownTopic(name) ?? []);
  const ends = await allOffsets(cluster, topics, 'latest');
  const atMs = cluster.dependencies.clock.monotonicMs();
  return sampled.filter(({ group, history }, index) => {
    const members = membersOf(group, offsets[index]!, ({ topic, partition }) => ends.get(topic)?.[partition]?.offset);
    history.add(atMs, members);
    return hasLag(members);
  });
}

function membersOf({ members = [] }: GroupOverview, offsets: readonly TimedOffset[], endOf: EndOf): MemberProgress[] {
  if (members.length === 0) return [];
  const byName = new Map(offsets.map((each) => [partitionName(each.topic, each.partition), each.offset]));
  return members.map(({ id, assignment }) => {
    const sums = { key: id, committed: 0, end: 0 };
    for (const each of assignment) {
      const name = partitionName(each.topic, each.partition);
      const [committed, end] = [byName.get(name), endOf(each)];
      if (committed === undefined || end === undefined) continue;
      sums.key += ` ${name}`;
      sums.committed += committed;
      sums.end += Math.max(committed, end);
    }
    return sums;
  });
}

function hasLag(members: readonly MemberProgress[]): boolean {
  return members.some(({ committed, end }) => end > committed);
}

/** Returns the groups whose oldest unread record is older than `behindMs`, furthest behind first. */
async function farBehind(cluster: Cluster, watched: readonly Watched[], endOf: EndOf, behindMs: number) {
  if (watched.length === 0) return [];
  const lags = watched.map(({ group: { members = [], offsets } }) => {
    const assigned = new Set(
      members.flatMap(({ assignment }) => assignment.map(({ topic, partition }) => partitionName(topic, partition))),
    );
    return offsets
      .filter(({ topic, partition }) => assigned.has(partitionName(topic, partition)))
      .map((each) => ({ ...each, committed: each.offset, lag: Math.max(0, (endOf(each) ?? 0) - each.offset) }))
      .sort((left, right) => right.lag - left.lag)
      .slice(0, MAX_READS_PER_GROUP);
  });
  const secondsOf = await new LagTimes(cluster, MAX_READS).read(lags);
  return watched
    .map(
      (each, index): Behind => ({
        ...each,
        behindSeconds: Math.max(...lags[index]!.map((lag) => secondsOf(lag) ?? 0)),
      }),
    )
    .filter(({ behindSeconds }) => 1000 * behindSeconds > behindMs)
    .sort((left, right) => right.behindSeconds - left.behindSeconds);
}

function fallingOf(groups: readonly Behind[]): FallingGroup[] {
  return groups.flatMap(({ group, behindSeconds, history: { trend } }) =>
    trend.direction === 'growing'
      ? { group: group.id, behindSeconds, records: trend.records, seconds: trend.seconds }
      : [],
  );
}
