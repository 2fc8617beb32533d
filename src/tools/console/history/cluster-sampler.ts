/** Measures the throughput of topics and the lag of groups, with a few requests to each broker. */

import type { Cluster } from '../../../client/cluster/cluster.ts';
import type { Admin } from '../../../client/public/admin/admin.ts';
import { recoverWith } from '../../../common/base/errors.ts';
import { TurnBudget } from '../../../server/system/scheduling/turn-budget.ts';
import { surveyGroups, withoutStaleOffsets } from '../../inspect/cluster/all-groups.ts';
import { allOffsets } from '../../inspect/cluster/all-offsets.ts';
import { LagTimes } from '../../inspect/lag/lag-times.ts';
import { type GroupState, groupStates, isUnwritten, LagSum, mayLackGroups } from '../api/snapshot/cluster-snapshot.ts';
import { bytesReadBetween, type ReadCounters, readCounters } from './bytes-read.ts';
import { CLUSTER, emptyRow, groupSeries, type Row, readSeries, type Sample, SERIES, topicSeries } from './frames.ts';
import { type LeaderCounts, type LocalBroker, leaderCounts, SAMPLING, type SampledTopic } from './leader-counts.ts';

interface TopicCounts extends LeaderCounts {
  /** The most recently measured average size of a record on disk. */
  readonly bytesPerRecord: number | undefined;
}

/** The topics that existed at a given monotonic time. Any other topic's records were written after that time. */
export interface KnownTopics {
  readonly atMs: number;
  readonly ids: ReadonlySet<string>;
}

/** An average over a longer period would not represent the current rate. */
const MAX_FORKED_AGE_MS = 180_000;

const [RECORDS, BYTES, LAG, LAG_SECONDS] = SERIES.map((_, column) => column) as [number, number, number, number];

export class ClusterSampler {
  readonly #cluster: Cluster;
  readonly #admin: Admin;
  readonly #own: LocalBroker | undefined;
  readonly #lagTimes: LagTimes;
  #before: ReadonlyMap<string, TopicCounts> = new Map();
  #readBefore: ReadCounters = new Map();
  #known: KnownTopics | undefined;

  constructor(cluster: Cluster, admin: Admin, own?: LocalBroker, known?: KnownTopics) {
    this.#known = known;
    this.#cluster = cluster;
    this.#admin = admin;
    this.#own = own;
    this.#lagTimes = new LagTimes(cluster);
  }

  /** Returns a new sampler that uses this one's last sample as its baseline, if that sample is recent. */
  fork(): ClusterSampler {
    const fork = new ClusterSampler(this.#cluster, this.#admin, this.#own);
    const nowMs = this.#cluster.dependencies.clock.monotonicMs();
    if (this.#known !== undefined && nowMs - this.#known.atMs < MAX_FORKED_AGE_MS) {
      fork.#known = this.#known;
      fork.#before = this.#before;
      fork.#readBefore = this.#readBefore;
    }
    return fork;
  }

  /** The first sample has rates only for topics that are known to be new. */
  async read(): Promise<Sample> {
    const own = this.#own;
    const topics: readonly SampledTopic[] = own === undefined ? await this.#admin.listTopics() : [...own.topics()];
    const created = topics.filter(({ id }) => this.#known?.ids.has(id) === false);
    const [measured, survey, read] = await Promise.all([
      leaderCounts(this.#cluster, topics, { before: this.#before, own }),
      surveyGroups(this.#cluster).catch(recoverWith(undefined)),
      readCounters(this.#cluster),
    ]);
    const nowMs = this.#cluster.dependencies.clock.monotonicMs();
    const seconds = (nowMs - (this.#known?.atMs ?? Number.NaN)) / 1000;
    const origins = await this.#originsOf(created, measured);
    const counts = new Map<string, TopicCounts>();
    const rows = new Map<string, Row>([[CLUSTER, emptyRow()]]);
    const budget = TurnBudget.of(this.#cluster.dependencies.clock);
    const summed: Row[] = [];
    for (const [name, now] of measured) {
      if (budget.isSpent()) await budget.next(SAMPLING);
      const known = this.#before.get(name);
      const before = known?.id === now.id ? known : origins.get(name);
      const growth = growthOf(before, now);
      counts.set(name, { ...now, bytesPerRecord: growth?.bytesPerRecord ?? before?.bytesPerRecord });
      const row = emptyRow();
      rows.set(topicSeries(name), row);
      row[RECORDS] = (growth?.records ?? Number.NaN) / seconds;
      row[BYTES] = (growth?.bytes ?? Number.NaN) / seconds;
      if (growth !== undefined || !isUnwritten(now)) summed.push(row);
    }
    // An unknown rate is NaN, and so is its sum.
    if (summed.length > 0) {
      for (const column of [RECORDS, BYTES])
        rows.get(CLUSTER)![column] = summed.reduce((sum, row) => sum + row[column]!, 0);
    }
    await addReads(rows, counts.keys(), bytesReadBetween(this.#readBefore, read), { seconds, budget });
    this.#before = counts;
    this.#readBefore = read;
    this.#known = { atMs: nowMs, ids: new Set(topics.map(({ id }) => id)) };
    const groups = withoutStaleOffsets(survey?.groups ?? []);
    // Computing time lags requires leader metadata, which `listTopics` only fetched if there is no local broker.
    const consumed = new Set<string>();
    await budget.map(SAMPLING, groups, ({ offsets }) => {
      for (const { topic } of offsets) consumed.add(topic);
    });
    if (own !== undefined && consumed.size > 0)
      await this.#cluster.fetchMetadata([...consumed].filter((name) => counts.has(name)));
    const states = await groupStates(groups, counts, { lagTimes: this.#lagTimes, budget });
    await addLags(rows, states.values(), { hasSums: !mayLackGroups(survey, counts), budget });
    return rows;
  }

  /** Returns the baseline counts of new topics. A restored or mirrored topic does not start at offset 0. */
  async #originsOf(
    topics: readonly SampledTopic[],
    measured: ReadonlyMap<string, LeaderCounts>,
  ): Promise<Map<string, TopicCounts>> {
    const written = topics
      .filter(({ name }) => !isUnwritten(measured.get(name)!))
      .map(({ name, partitions }) => ({
        name,
        partitions: partitions.map(({ leader }, partition) => ({ leader, partition })),
      }));
    const starts = await allOffsets(this.#cluster, written, 'earliest');
    return new Map(
      topics.map(({ name, id }) => {
        const ends = starts.get(name)?.map((start) => start?.offset) ?? [];
        return [name, { id, ends, bytes: ends.map(() => 0), bytesPerRecord: undefined }];
      }),
    );
  }
}

interface Growth {
  readonly records: number;
  readonly bytes: number | undefined;
  readonly bytesPerRecord: number | undefined;
}

/**
 * Returns undefined unless both samples cover every partition. Partitions added in between are assumed to start empty.
 */
function growthOf(before: TopicCounts | undefined, now: LeaderCounts): Growth | undefined {
  if (before === undefined) return undefined;
  let records = 0;
  let bytes = 0;
  let isComplete = true;
  for (let partition = 0; partition < now.ends.length; partition++) {
    const end = now.ends[partition];
    const isAdded = partition >= before.ends.length;
    const endBefore = isAdded ? 0 : before.ends[partition];
    const size = now.bytes[partition];
    const sizeBefore = isAdded ? 0 : before.bytes[partition];
    if (end === undefined || endBefore === undefined) return undefined;
    records += Math.max(0, end - endBefore);
    // A log can also shrink, when retention deletes a segment.
    if (size === undefined || sizeBefore === undefined || size < sizeBefore) isComplete = false;
    else bytes += size - sizeBefore;
  }
  if (isComplete) return { records, bytes, bytesPerRecord: records === 0 ? undefined : bytes / records };
  const { bytesPerRecord } = before;
  if (records === 0) return { records, bytes: 0, bytesPerRecord };
  return { records, bytes: bytesPerRecord === undefined ? undefined : records * bytesPerRecord, bytesPerRecord };
}

/** Adds a row of reads for each topic and for the cluster, if they are known. */
async function addReads(
  rows: Map<string, Row>,
  topics: Iterable<string>,
  bytesRead: ReadonlyMap<string, number> | undefined,
  { seconds, budget }: { readonly seconds: number; readonly budget: TurnBudget },
): Promise<void> {
  if (bytesRead === undefined) return;
  const add = (name: string, bytes: number): void => {
    const row = emptyRow();
    row[BYTES] = bytes / seconds;
    rows.set(readSeries(name), row);
  };
  let total = 0;
  await budget.map(SAMPLING, topics, (topic) => {
    const bytes = bytesRead.get(topic) ?? 0;
    total += bytes;
    add(topicSeries(topic), bytes);
  });
  add(CLUSTER, total);
}

/** Adds a row for each group. With `hasSums`, also sets the lag of the topics and of the cluster. */
async function addLags(
  rows: Map<string, Row>,
  groups: Iterable<GroupState>,
  { hasSums, budget }: { readonly hasSums: boolean; readonly budget: TurnBudget },
): Promise<void> {
  const ofCluster = new LagSum();
  const byTopic = new Map<string, LagSum>();
  await budget.map(SAMPLING, groups, ({ id, partitions }) => {
    const [row, ofGroup] = [emptyRow(), new LagSum()];
    for (const each of partitions) {
      ofGroup.add(each);
      ofCluster.add(each);
      byTopic.getOrInsertComputed(each.topic, () => new LagSum()).add(each);
    }
    setLag(row, ofGroup);
    rows.set(groupSeries(id), row);
  });
  if (!hasSums) return;
  setLag(rows.get(CLUSTER), ofCluster);
  await budget.map(SAMPLING, byTopic, ([topic, sum]) => setLag(rows.get(topicSeries(topic)), sum));
}

function setLag(row: Row | undefined, sum: LagSum): void {
  if (row === undefined) return;
  const { lag, lagSeconds } = sum.total();
  row[LAG] = lag ?? Number.NaN;
  row[LAG_SECONDS] = lagSeconds ?? Number.NaN;
}
