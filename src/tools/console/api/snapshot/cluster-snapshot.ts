/** A point-in-time view of a cluster, from which the list pages and the overview are computed. */

import { isUnavailable } from '../../../../client/admin/availability.ts';
import type { ClusterDescription, LogDirectory } from '../../../../client/admin/brokers.ts';
import type { Outcome } from '../../../../client/admin/outcome.ts';
import type { TopicInfo } from '../../../../client/cluster/metadata-cache.ts';
import type { BrokerId, Offset, Timestamp } from '../../../../common/base/units.ts';
import { lagInRecords } from '../../../../common/base/units.ts';
import { OFFSETS_TOPIC } from '../../../../common/config-names/system-topics.ts';
import { JsonText } from '../../../../server/http/responses.ts';
import { partitionHealth } from '../../../../server/inspect/partition-health.ts';
import type { TurnBudget } from '../../../../server/system/scheduling/turn-budget.ts';
import type { GroupOverview, GroupSurvey } from '../../../inspect/cluster/all-groups.ts';
import { type Lag, type LagTimes, MEASURING_LAG } from '../../../inspect/lag/lag-times.ts';
import { redriveOwnerOf } from '../../../inspect/redrive-groups.ts';

export interface TopicState {
  readonly info: TopicInfo;
  /** By partition. Undefined if the leader did not respond. */
  readonly starts: readonly (Offset | undefined)[];
  readonly ends: readonly (Offset | undefined)[];
  /** Size of the leader's log by partition. */
  readonly bytes: readonly (number | undefined)[];
  /** Undefined before the second snapshot, and if a partition is unknown. */
  readonly recordsPerSecond: number | undefined;
  readonly bytesPerSecond: number | undefined;
  readonly lastRecordAt: Timestamp | undefined;
}

export interface PartitionProgress extends Lag {
  readonly lagSeconds: number | undefined;
  /** Set if totals cannot be computed, because the end offset is unknown or some of the group's offsets are missing. */
  readonly isUnknown: boolean;
}

export interface GroupState extends GroupOverview {
  readonly partitions: readonly PartitionProgress[];
}

export interface ClusterSnapshot {
  readonly cluster: ClusterDescription;
  /** The brokers that are not fenced, but do not respond. */
  readonly silent: ReadonlySet<BrokerId>;
  /** `host:port,...` */
  readonly bootstrap: string;
  readonly topics: ReadonlyMap<string, TopicState>;
  /** By id. Undefined if they are not known yet, or if the user may not list them. */
  readonly groups: ReadonlyMap<string, GroupState> | undefined;
  /** Some groups or their offsets may be missing. */
  readonly mayLackGroups?: boolean | undefined;
  /** The ids of the groups that are stuck in a partition. */
  readonly stuckGroups: ReadonlySet<string>;
  /** Undefined if the broker did not respond, or if the user may not describe the cluster. */
  readonly disks: ReadonlyMap<BrokerId, readonly Outcome<LogDirectory>[]>;
  /** When the offsets, sizes and groups were read, in monotonic time. The brokers and topics can be newer. */
  readonly readAtMs: number;
}

/**
 * Computes the lag of each group, keyed by group id. A partition's lag is unknown if it no longer exists or its leader
 * did not respond. Redrive groups have no lag.
 */
export async function groupStates(
  groups: readonly GroupOverview[],
  topics: ReadonlyMap<string, Pick<TopicState, 'ends'>>,
  { lagTimes, budget }: { readonly lagTimes: Pick<LagTimes, 'read'>; readonly budget: TurnBudget },
): Promise<Map<string, GroupState>> {
  const lags = await budget.map(MEASURING_LAG, groups, (group) => {
    const isRedrive = redriveOwnerOf(group) !== undefined;
    return group.offsets.map(({ topic, partition, offset: committed, lag }) => {
      const ends = isRedrive ? [] : (topics.get(topic)?.ends ?? []);
      const end = ends[partition];
      return {
        topic,
        partition,
        committed,
        shareGroup: group.type === 'share' ? group.id : undefined,
        lag: end === undefined ? undefined : (lag ?? lagInRecords(committed, end)),
        isUnknown: group.lacksOffsets === true || (end === undefined && partition < ends.length),
        lagSeconds: undefined as number | undefined,
      };
    });
  });
  const secondsOf = await lagTimes.read(lags);
  await budget.map(MEASURING_LAG, lags, (partitions) => {
    for (const each of partitions) each.lagSeconds = secondsOf(each);
  });
  return new Map(groups.map((group, index) => [group.id, { ...group, partitions: lags[index]! }]));
}

/** No broker lists groups whose offsets partition has no leader, or whose records are above a stale high watermark. */
export function mayLackGroups(
  survey: GroupSurvey | undefined,
  topics: ReadonlyMap<string, Pick<TopicState, 'ends'>>,
): boolean {
  return survey?.isComplete !== true || topics.get(OFFSETS_TOPIC)?.ends.includes(undefined) === true;
}

/** A new topic has no rates yet, but if nothing was ever written to it, the cluster-wide rates are still known. */
export function isUnwritten({ ends }: Pick<TopicState, 'ends'>): boolean {
  return ends.every((end) => end === 0);
}

export function totalLag(partitions: readonly PartitionProgress[]): ReturnType<LagSum['total']> {
  const sum = new LagSum();
  for (const each of partitions) sum.add(each);
  return sum.total();
}

export class LagSum {
  #records: number | null = null;
  #maxSeconds = -1;
  #isComplete = true;
  #hasAllTimes = true;

  add({ lag, lagSeconds, isUnknown }: PartitionProgress): void {
    if (lag !== undefined) this.#records = (this.#records ?? 0) + lag;
    if (lagSeconds !== undefined) this.#maxSeconds = Math.max(this.#maxSeconds, lagSeconds);
    else if (lag) this.#hasAllTimes = false;
    if (isUnknown) this.#isComplete = false;
  }

  /**
   * Returns the total lag, or null if any part is unknown, and the highest known time lag. The time lag is only 0 if it
   * is known for every partition.
   */
  total(): { lag: number | null; lagSeconds: number | null } {
    const isTimeKnown = this.#maxSeconds > 0 || (this.#maxSeconds === 0 && this.#isComplete && this.#hasAllTimes);
    return { lag: this.#isComplete ? this.#records : null, lagSeconds: isTimeKnown ? this.#maxSeconds : null };
  }
}

/** Null if a value is unknown. */
export function completeSum(values: readonly (number | null | undefined)[]): number | null {
  const sum = values.reduce<number>((total, value) => total + (value ?? Number.NaN), 0);
  return Number.isNaN(sum) ? null : sum;
}

/** The sum of the known values; undefined if there is none. */
export function sumOf(values: Iterable<number | undefined>): number | undefined {
  let sum: number | undefined;
  for (const value of values) if (value !== undefined) sum = (sum ?? 0) + value;
  return sum;
}

/**
 * Memoizes a serialized response per snapshot. The frontend polls the same lists repeatedly, and serializing 10,000
 * topics dominates the cost.
 */
export function perSnapshot(compute: (snapshot: ClusterSnapshot) => unknown): (snapshot: ClusterSnapshot) => JsonText {
  const responses = new WeakMap<ClusterSnapshot, JsonText>();
  return (snapshot) => {
    return responses.getOrInsertComputed(snapshot, () => new JsonText(JSON.stringify(compute(snapshot))));
  };
}

const healthKeys = new WeakMap<ClusterSnapshot, string>();

/** Differs between two snapshots if a broker, a partition or a group has failed or recovered. */
export function healthKeyOf(snapshot: ClusterSnapshot): string {
  return healthKeys.getOrInsertComputed(snapshot, () => {
    const { cluster, silent, topics, stuckGroups } = snapshot;
    const down = cluster.brokers.filter(({ id, fenced }) => fenced || silent.has(id));
    const partitions = [...topics.values()].flatMap(({ info }) => info.partitions);
    return JSON.stringify([
      cluster.controllerId >= 0,
      down.map(({ id, fenced }) => `${id} ${fenced ? 'fenced' : 'silent'}`).sort(),
      partitions.filter((each) => isUnavailable(each, silent)).length,
      partitions.filter((each) => partitionHealth(each, snapshot).isUnderReplicated).length,
      stuckGroups.size,
    ]);
  });
}
