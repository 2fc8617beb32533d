/**
 * Measures consumer lag in seconds from the client side, by fetching each group's first unread record. A share group's
 * first record may be a job that is not due, so its leaders are asked for the oldest job instead.
 */

import type { BrokerConnection } from '../../../client/cluster/broker-connection.ts';
import type { Cluster } from '../../../client/cluster/cluster.ts';
import type { TopicInfo } from '../../../client/cluster/metadata-cache.ts';
import { unlessSilent } from '../../../client/cluster/silent-brokers.ts';
import { countPartitions } from '../../../client/queue/admin/queue-counts.ts';
import { recoverWith } from '../../../common/base/errors.ts';
import type { BrokerId, Offset, TopicPartition } from '../../../common/base/units.ts';
import { fetch } from '../../../common/protocol/apis/fetch.ts';
import {
  type GroupPosition,
  type LagRead,
  type ReadBatches,
  UnreadRecords,
} from '../../../server/inspect/unread-records.ts';
import { TurnBudget } from '../../../server/system/scheduling/turn-budget.ts';
import { allOffsets } from '../cluster/all-offsets.ts';

export interface Lag extends TopicPartition {
  readonly committed: Offset;
  /** The lag in records, if known. */
  readonly lag: number | undefined;
  /** The ID of the group, if it is a share group. */
  readonly shareGroup?: string | undefined;
}

type LedPosition = GroupPosition & { readonly leader: BrokerId };

const DEFAULT_MAX_READS = 50;
export const MEASURING_LAG = 'measuring the lag of groups';

export class LagTimes {
  readonly #cluster: Cluster;
  readonly #maxReads: number;
  readonly #unread: UnreadRecords;

  /** Each `read` fetches at most `maxReads` timestamps, largest lag first. Later calls fetch the rest. */
  constructor(cluster: Cluster, maxReads = DEFAULT_MAX_READS) {
    this.#cluster = cluster;
    this.#maxReads = maxReads;
    this.#unread = new UnreadRecords(cluster.dependencies.clock);
  }

  /**
   * Takes each group's partition lags and returns a lookup for their lags in seconds, which are undefined until their
   * timestamps are known.
   */
  async read(groups: readonly (readonly Lag[])[]): Promise<(lag: Lag) => number | undefined> {
    const cluster = this.#cluster;
    const budget = TurnBudget.of(cluster.dependencies.clock);
    const topics = new Map<string, TopicInfo | undefined>();
    const behind = new Set<string>();
    const shared: Lag[] = [];
    await budget.map(MEASURING_LAG, groups, (lags) => {
      for (const each of lags) {
        const { topic, lag, shareGroup } = each;
        if (!topics.has(topic)) topics.set(topic, cluster.lastKnownTopic(topic));
        if (lag) behind.add(topic);
        if (lag && shareGroup !== undefined) shared.push(each);
      }
    });
    const [starts, jobAges] = await Promise.all([
      allOffsets(
        cluster,
        [...behind].flatMap((name) => topics.get(name) ?? []),
        'earliest',
      ),
      oldestJobSeconds(cluster, shared),
    ]);
    const positionOf = (each: Lag): LedPosition | undefined => {
      const { topic, partition, committed, lag } = each;
      const info = topics.get(topic);
      if (lag === undefined || info === undefined || jobAges.has(each)) return undefined;
      const start = starts.get(topic)?.[partition]?.offset ?? 0;
      const leader = info.partitions[partition]?.leader ?? -1;
      return { topic, topicId: info.id, partition, committed, start, end: committed + lag, leader };
    };
    const wanted = await budget.run(
      MEASURING_LAG,
      this.#unread.retain(positionsOf(groups, positionOf), this.#maxReads),
    );
    const missing = wanted.filter(({ leader }) => leader >= 0);
    const findAt = async (broker: BrokerId): Promise<void> => {
      const connection = await cluster.connection(broker);
      const own = missing.filter(({ leader }) => leader === broker);
      await this.#unread.find(own, (position, read) => readBatches(connection, position, read));
    };
    // Timestamps remain unknown if the partition's leader does not respond.
    const leaders = new Set(missing.map(({ leader }) => leader));
    await Promise.allSettled(Array.from(leaders, (id) => unlessSilent(cluster, id, () => findAt(id))));
    return (each) => {
      const position = positionOf(each);
      return position === undefined ? jobAges.get(each) : this.#unread.secondsOf(position);
    };
  }
}

/** Omits the partitions of Apache Kafka, whose leaders do not count jobs. */
async function oldestJobSeconds(cluster: Cluster, lags: readonly Lag[]): Promise<Map<Lag, number | undefined>> {
  const wanted = lags.map(({ shareGroup, topic, partition }) => ({ groupId: shareGroup!, topic, partition }));
  const counted = await countPartitions(cluster, wanted, { wantsFailures: false }).catch(recoverWith(undefined));
  const nowMs = cluster.dependencies.clock.wallMs();
  const ages = new Map<Lag, number | undefined>();
  for (const [index, lag] of lags.entries()) {
    const { counts, error } = counted?.[index] ?? {};
    if (counts === undefined) {
      if (counted === undefined || error !== undefined) ages.set(lag, undefined);
    } else if (counts.oldestTimestamp >= 0) ages.set(lag, Math.max(0, nowMs - counts.oldestTimestamp) / 1000);
    else ages.set(lag, counts.waiting > 0 ? undefined : 0);
  }
  return ages;
}

function* positionsOf(
  groups: readonly (readonly Lag[])[],
  positionOf: (lag: Lag) => LedPosition | undefined,
): Generator<LedPosition> {
  for (const lags of groups) {
    for (const lag of lags) {
      const position = positionOf(lag);
      if (position !== undefined) yield position;
    }
  }
}

/**
 * A fetch response guarantees a complete batch only for its first partition, so each partition needs its own request.
 */
async function readBatches(
  connection: BrokerConnection,
  { topic, partition }: TopicPartition,
  { offset: fetchOffset, maxBytes, isolation }: LagRead,
): Promise<ReadBatches | undefined> {
  const response = await connection.request(
    fetch,
    {
      maxWaitMs: 0,
      minBytes: 0,
      maxBytes,
      isolationLevel: isolation === 'read_committed' ? 1 : 0,
      sessionId: 0,
      sessionEpoch: -1,
      topics: [{ topic, partitions: [{ partition, fetchOffset, partitionMaxBytes: maxBytes }] }],
      forgottenTopicsData: [],
      isPeek: true,
    },
    { atMostVersion: fetch.before.topicIds },
  );
  const found = response.responses[0]?.partitions[0];
  if (!found?.records) return undefined;
  return { batches: found.records, aborted: found.abortedTransactions ?? [], lastStableOffset: found.lastStableOffset };
}
