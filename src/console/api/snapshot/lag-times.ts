/** Computes how far groups are behind, in records and in seconds. */
import type { Offset, Timestamp } from '../../../base/units.ts';
import type { GroupOverview } from '../../../client/admin/all-groups.ts';
import { recordTimes } from '../../../client/admin/record-times.ts';
import type { Cluster } from '../../../client/cluster.ts';
import type { GroupState, PartitionProgress, TopicState } from './cluster-snapshot.ts';

/**
 * How many record timestamps one call of `addLags` reads. Each costs the transfer of a batch. Other partitions keep
 * the timestamp that is known for their committed offset, or get one in a later call.
 */
const MAX_READ_TIMES = 50;

interface KnownTime {
  readonly offset: Offset;
  readonly timestamp: Timestamp;
}

export class LagTimes {
  readonly #cluster: Cluster;
  /** When the record at the committed offset was written, by group and partition. */
  #known = new Map<string, KnownTime>();

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
  }

  async addLags(
    groups: readonly GroupOverview[],
    topics: ReadonlyMap<string, Pick<TopicState, 'ends'>>,
  ): Promise<Map<string, GroupState>> {
    const nowMs = this.#cluster.dependencies.clock.wallMs();
    const measured = groups.map((group) => {
      const partitions = group.offsets.map(({ topic, partition, offset: committed }) => {
        const end = topics.get(topic)?.ends[partition];
        const lag = end === undefined ? undefined : Math.max(0, end - committed);
        return { topic, partition, committed, lag, key: `${partition} ${topic} ${group.id}` };
      });
      return { group, partitions };
    });
    await this.#readTimes(measured.flatMap(({ partitions }) => partitions));
    const secondsOf = ({ key, committed, lag }: Measured): number | undefined => {
      if (lag === undefined || lag === 0) return lag;
      const time = this.#known.get(key);
      return time?.offset === committed ? Math.max(0, (nowMs - time.timestamp) / 1000) : undefined;
    };
    return new Map(
      measured.map(({ group, partitions }) => {
        const progress = partitions.map((each): PartitionProgress => {
          const { topic, partition, committed, lag } = each;
          return { topic, partition, committed, lag, lagSeconds: secondsOf(each) };
        });
        return [group.id, { ...group, partitions: progress }];
      }),
    );
  }

  async #readTimes(partitions: readonly Measured[]): Promise<void> {
    const behind = partitions.filter(({ lag }) => lag !== undefined && lag > 0);
    const known = new Map<string, KnownTime>();
    const missing: Measured[] = [];
    for (const each of behind) {
      const time = this.#known.get(each.key);
      if (time?.offset === each.committed) known.set(each.key, time);
      else missing.push(each);
    }
    // Partitions that are no longer behind are forgotten.
    this.#known = known;
    missing.sort((left, right) => right.lag! - left.lag!);
    const asked = missing.slice(0, MAX_READ_TIMES);
    const times = await recordTimes(
      this.#cluster,
      asked.map(({ topic, partition, committed: offset }) => ({ topic, partition, offset })),
    );
    for (const [index, { key, committed: offset }] of asked.entries()) {
      const timestamp = times[index];
      if (timestamp !== undefined) known.set(key, { offset, timestamp });
    }
  }
}

interface Measured extends Omit<PartitionProgress, 'lagSeconds'> {
  /** Identifies the group and the partition. */
  readonly key: string;
}
