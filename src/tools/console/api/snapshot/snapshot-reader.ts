/** Reads snapshots of a cluster with few requests. */

import type { ClusterDescription } from '../../../../client/admin/brokers.ts';
import { formatEndpoint } from '../../../../client/base/bootstrap.ts';
import type { Cluster } from '../../../../client/cluster/cluster.ts';
import type { TopicInfo } from '../../../../client/cluster/metadata-cache.ts';
import { silentBrokers, unlessSilent } from '../../../../client/cluster/silent-brokers.ts';
import type { Admin } from '../../../../client/public/admin/admin.ts';
import { availableBrokers } from '../../../../client/public/admin/cluster-state.ts';
import { recoverWith } from '../../../../common/base/errors.ts';
import type { Offset } from '../../../../common/base/units.ts';
import { TurnBudget } from '../../../../server/system/scheduling/turn-budget.ts';
import { surveyGroups } from '../../../inspect/cluster/all-groups.ts';
import { allOffsets, type OffsetsByTopic } from '../../../inspect/cluster/all-offsets.ts';
import { readAddingReplicas } from '../../../inspect/cluster/replica-status.ts';
import { LagTimes } from '../../../inspect/lag/lag-times.ts';
import { findStandstills } from '../../../inspect/lag/stuck-groups.ts';
import { type ClusterSnapshot, groupStates, mayLackGroups, type TopicState } from './cluster-snapshot.ts';
import { NewestRecords } from './newest-records.ts';

/** Only retention and DeleteRecords move the start of a log. */
const MAX_START_AGE_MS = 60_000;

/** Reads snapshots of one cluster, and remembers what the next one can reuse. */
export class SnapshotReader {
  readonly #cluster: Cluster;
  readonly #admin: Admin;
  readonly #newest: NewestRecords;
  readonly #lagTimes: LagTimes;
  #starts: OffsetsByTopic = new Map();
  #startsReadAtMs = 0;

  constructor(cluster: Cluster, admin: Admin) {
    this.#cluster = cluster;
    this.#admin = admin;
    this.#newest = new NewestRecords(cluster);
    this.#lagTimes = new LagTimes(cluster);
  }

  /** The fast first phase: reads only brokers and topics, and takes everything else from the previous snapshot. */
  async readTopics(previous: ClusterSnapshot | undefined): Promise<ClusterSnapshot> {
    const [cluster, topics] = await Promise.all([this.#admin.describeCluster(), this.#admin.listTopics()]);
    const [silent, withAdding] = await Promise.all([
      silentBrokers(this.#cluster, availableBrokers(cluster)),
      readAddingReplicas(this.#cluster, cluster.controllerId < 0 ? [] : topics.flatMap(({ partitions }) => partitions)),
    ]);
    const states = topics.map((listed): [string, TopicState] => {
      const info = { ...listed, partitions: listed.partitions.map((each) => withAdding(listed.name, each)) };
      const before = previous?.topics.get(info.name);
      const isSame = before !== undefined && before.info.id === info.id;
      return [info.name, isSame ? { ...before, info } : unknownTopic(info)];
    });
    return {
      cluster,
      silent,
      bootstrap: this.#cluster.options.bootstrap.map(formatEndpoint).join(','),
      topics: new Map(states),
      groups: previous?.groups,
      mayLackGroups: previous?.mayLackGroups,
      stuckGroups: previous?.stuckGroups ?? new Set(),
      disks: previous?.disks ?? new Map(),
      readAtMs: previous?.readAtMs ?? this.#cluster.dependencies.clock.monotonicMs(),
    };
  }

  /**
   * Adds offsets, sizes and groups, omitting whatever the brokers do not return. `isChanged` means that the console has
   * modified the cluster.
   */
  async readDetails(
    listed: ClusterSnapshot,
    { previous, isChanged }: { readonly previous: ClusterSnapshot | undefined; readonly isChanged: boolean },
  ): Promise<ClusterSnapshot> {
    const infos = Array.from(listed.topics.values(), ({ info }) => info);
    const [starts, ends, disks, survey] = await Promise.all([
      this.#readStarts(infos, isChanged),
      allOffsets(this.#cluster, infos, 'latest'),
      this.#readDisks(listed.cluster),
      surveyGroups(this.#cluster).catch(recoverWith(undefined)),
    ]);
    await this.#newest.update(infos, ends);
    const readAtMs = this.#cluster.dependencies.clock.monotonicMs();
    const seconds = previous === undefined ? 0 : (readAtMs - previous.readAtMs) / 1000;
    const bytes = leaderBytes(infos, disks);
    const topics = new Map<string, TopicState>();
    for (const info of infos) {
      const now = { starts: offsetsOf(starts, info), ends: offsetsOf(ends, info), bytes: bytes.get(info.name)! };
      const known = previous?.topics.get(info.name);
      // A topic that was created since the previous snapshot began empty.
      const before = known?.info.id === info.id ? known : { ends: now.starts, bytes: [] };
      topics.set(info.name, {
        info,
        ...now,
        lastRecordAt: this.#newest.timestampOf(info.name),
        recordsPerSecond: ratePerSecond(before.ends, now.ends, seconds),
        bytesPerSecond: ratePerSecond(before.bytes, now.bytes, seconds),
      });
    }
    const groups = survey?.groups;
    const budget = TurnBudget.of(this.#cluster.dependencies.clock);
    const states = groups && (await groupStates(groups, topics, { lagTimes: this.#lagTimes, budget }));
    const { stuck } = await findStandstills(this.#cluster, groups ?? [], {
      endOf: ({ topic, partition }) => topics.get(topic)?.ends[partition],
    });
    const stuckGroups = new Set(stuck.map(({ group }) => group));
    return {
      ...listed,
      topics,
      groups: states,
      mayLackGroups: mayLackGroups(survey, topics),
      stuckGroups,
      disks,
      readAtMs,
    };
  }

  async #readStarts(topics: readonly TopicInfo[], isChanged: boolean): Promise<OffsetsByTopic> {
    const nowMs = this.#cluster.dependencies.clock.monotonicMs();
    const isOld = nowMs - this.#startsReadAtMs > MAX_START_AGE_MS;
    const isKnown = ({ name, partitions }: TopicInfo): boolean => {
      const starts = this.#starts.get(name);
      return (
        starts?.length === partitions.length &&
        partitions.every(({ leader }, index) => leader < 0 || starts[index] !== undefined)
      );
    };
    if (isChanged || isOld || !topics.every(isKnown)) {
      this.#starts = await allOffsets(this.#cluster, topics, 'earliest');
      this.#startsReadAtMs = nowMs;
    }
    return this.#starts;
  }

  async #readDisks({ brokers }: ClusterDescription): Promise<ClusterSnapshot['disks']> {
    const available = brokers.filter(({ fenced }) => !fenced).map(({ id }) => id);
    return readDisks(this.#cluster, this.#admin, available);
  }
}

function unknownTopic(info: TopicInfo): TopicState {
  const unknown = info.partitions.map(() => undefined);
  const rates = { recordsPerSecond: undefined, bytesPerSecond: undefined, lastRecordAt: undefined };
  return { info, starts: unknown, ends: unknown, bytes: unknown, ...rates };
}

function offsetsOf(offsets: OffsetsByTopic, { name }: TopicInfo): (Offset | undefined)[] {
  return offsets.get(name)!.map((found) => found?.offset);
}

/** Leaves out the brokers that do not respond. */
async function readDisks(cluster: Cluster, admin: Admin, brokers: number[]): Promise<ClusterSnapshot['disks']> {
  const described = brokers.map(async (id) => {
    const directories = await unlessSilent(cluster, id, (signal) =>
      admin.describeLogDirectories({ brokers: [id], signal }),
    ).catch(recoverWith(undefined));
    return directories === undefined ? [] : [[id, directories] as const];
  });
  return new Map((await Promise.all(described)).flat());
}

/** The sizes of the leaders' logs. */
function leaderBytes(
  topics: readonly TopicInfo[],
  disks: ClusterSnapshot['disks'],
): Map<string, (number | undefined)[]> {
  const bytes = new Map(
    topics.map(({ name, partitions }) => [name, partitions.map((): number | undefined => undefined)]),
  );
  const leaders = new Map(topics.map(({ name, partitions }) => [name, partitions]));
  for (const [broker, directories] of disks) {
    for (const { replicas } of directories) {
      for (const { topic, partition, bytes: size, future } of replicas) {
        if (!future && leaders.get(topic)?.[partition]?.leader === broker) bytes.get(topic)![partition] = size;
      }
    }
  }
  return bytes;
}

/**
 * Returns undefined unless every value is known in both snapshots. Values can decrease when old records are deleted.
 */
function ratePerSecond(
  before: readonly (number | undefined)[],
  now: readonly (number | undefined)[],
  seconds: number,
): number | undefined {
  let growth = 0;
  for (const [partition, value] of now.entries()) {
    const earlier = partition < before.length ? before[partition] : 0;
    if (value === undefined || earlier === undefined) return undefined;
    growth += Math.max(0, value - earlier);
  }
  return seconds <= 0 ? undefined : growth / seconds;
}
