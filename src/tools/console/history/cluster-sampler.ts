/** Measures the throughput of topics and the lag of groups, with a few requests to each broker. */

import type { Admin } from '../../../client/admin/admin.ts';
import type { Cluster } from '../../../client/cluster.ts';
import type { TopicInfo } from '../../../client/metadata-cache.ts';
import { recoverWith } from '../../../common/base/errors.ts';
import { allGroups } from '../../../server/inspect/cluster/all-groups.ts';
import { allOffsets } from '../../../server/inspect/cluster/all-offsets.ts';
import { LagTimes } from '../../../server/inspect/lag/lag-times.ts';
import { TurnBudget } from '../../../server/system/scheduling/turn-budget.ts';
import { type GroupState, groupStates } from '../api/snapshot/cluster-snapshot.ts';
import { leaderBytes, readDisks } from '../api/snapshot/snapshot-reader.ts';
import { CLUSTER, emptyRow, groupSeries, type Row, type Sample, SERIES, topicSeries } from './frames.ts';

interface TopicCounts {
  readonly id: string;
  /** By partition. Undefined if the leader did not respond. */
  readonly ends: readonly (number | undefined)[];
  readonly bytes: readonly (number | undefined)[];
  /** The size of a record on disk, when it could last be measured. */
  readonly bytesPerRecord: number | undefined;
}

const SAMPLING = 'a sample for the console';
const [RECORDS, BYTES, LAG, LAG_SECONDS] = SERIES.map((_, column) => column) as [number, number, number, number];

export class ClusterSampler {
  readonly #cluster: Cluster;
  readonly #admin: Admin;
  readonly #lagTimes: LagTimes;
  #before: ReadonlyMap<string, TopicCounts> = new Map();
  #beforeMs = 0;

  constructor(cluster: Cluster, admin: Admin) {
    this.#cluster = cluster;
    this.#admin = admin;
    this.#lagTimes = new LagTimes(cluster);
  }

  /** The first sample has no rates. */
  async read(): Promise<Sample> {
    const topics = await this.#admin.listTopics();
    const [ends, bytes, groups] = await Promise.all([
      allOffsets(this.#cluster, topics, 'latest'),
      this.#leaderBytes(topics),
      allGroups(this.#cluster).catch(recoverWith([])),
    ]);
    const nowMs = this.#cluster.dependencies.clock.monotonicMs();
    const seconds = (nowMs - this.#beforeMs) / 1000;
    const counts = new Map<string, TopicCounts>();
    const rows = new Map<string, Row>([[CLUSTER, emptyRow()]]);
    const budget = TurnBudget.of(this.#cluster.dependencies.clock);
    for (const { name, id, partitions } of topics) {
      if (budget.isSpent()) await budget.next(SAMPLING);
      const known = this.#before.get(name);
      const before = known?.id === id ? known : undefined;
      const now = {
        ends: ends.get(name)!.map((found) => found?.offset),
        bytes: bytes.get(name) ?? partitions.map(() => undefined),
      };
      const growth = growthOf(before, now);
      counts.set(name, { id, ...now, bytesPerRecord: growth?.bytesPerRecord ?? before?.bytesPerRecord });
      const row = emptyRow();
      rows.set(topicSeries(name), row);
      if (growth === undefined) continue;
      add([row, rows.get(CLUSTER)!], RECORDS, growth.records / seconds);
      add([row, rows.get(CLUSTER)!], BYTES, growth.bytes === undefined ? undefined : growth.bytes / seconds);
    }
    this.#before = counts;
    this.#beforeMs = nowMs;
    const states = await groupStates(groups, counts, this.#lagTimes);
    await budget.map(SAMPLING, states.values(), (group) => addLag(rows, group));
    return rows;
  }

  /** The sizes of the leaders' logs. */
  async #leaderBytes(topics: readonly TopicInfo[]): Promise<ReadonlyMap<string, (number | undefined)[]>> {
    const brokers = this.#cluster.brokers.map(({ id }) => id);
    return leaderBytes(topics, await readDisks(this.#cluster, this.#admin, brokers));
  }
}

interface Growth {
  readonly records: number;
  readonly bytes: number | undefined;
  readonly bytesPerRecord: number | undefined;
}

/** Undefined if no partition is known from both samples. */
function growthOf(before: TopicCounts | undefined, now: Pick<TopicCounts, 'ends' | 'bytes'>): Growth | undefined {
  if (before === undefined) return undefined;
  let records: number | undefined;
  let bytes = 0;
  let isComplete = true;
  for (const [partition, end] of now.ends.entries()) {
    const [endBefore, size, sizeBefore] = [before.ends[partition], now.bytes[partition], before.bytes[partition]];
    if (end === undefined || endBefore === undefined) continue;
    records = (records ?? 0) + Math.max(0, end - endBefore);
    // A log also becomes smaller, when retention deletes a segment.
    if (size === undefined || sizeBefore === undefined || size < sizeBefore) isComplete = false;
    else bytes += size - sizeBefore;
  }
  if (records === undefined) return undefined;
  if (isComplete) return { records, bytes, bytesPerRecord: records === 0 ? undefined : bytes / records };
  const { bytesPerRecord } = before;
  if (records === 0) return { records, bytes: 0, bytesPerRecord };
  return { records, bytes: bytesPerRecord === undefined ? undefined : records * bytesPerRecord, bytesPerRecord };
}

function addLag(rows: Map<string, Row>, { id, partitions }: GroupState): void {
  const group = emptyRow();
  rows.set(groupSeries(id), group);
  for (const { topic, lag, lagSeconds } of partitions) {
    const subjects = [rows.get(CLUSTER)!, rows.get(topicSeries(topic)), group];
    add(subjects, LAG, lag);
    for (const row of subjects) {
      if (row !== undefined && lagSeconds !== undefined && !(row[LAG_SECONDS]! >= lagSeconds))
        row[LAG_SECONDS] = lagSeconds;
    }
  }
}

function add(rows: readonly (Row | undefined)[], column: number, value: number | undefined): void {
  if (value === undefined) return;
  for (const row of rows) if (row !== undefined) row[column] = (Number.isNaN(row[column]) ? 0 : row[column]!) + value;
}
