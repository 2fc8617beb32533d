/** How many seconds groups are behind: the age of the first record that they have not read. */

import type { BrokerId, Offset, Timestamp, TopicPartition } from '../../base/units.ts';
import { fetch } from '../../protocol/apis/fetch.ts';
import { ErrorCode } from '../../protocol/error-codes.ts';
import { BATCH_HEADER_BYTES } from '../../records/batch.ts';
import { ageSeconds, firstTimestamp } from '../../records/max-timestamp.ts';
import type { BrokerConnection } from '../broker-connection.ts';
import type { Cluster } from '../cluster.ts';
import { unlessSilent } from '../silent-brokers.ts';

export interface Lag extends TopicPartition {
  readonly committed: Offset;
  /** In records. Undefined if it is unknown. */
  readonly lag: number | undefined;
}

const DEFAULT_MAX_READS = 50;
/** A broker holds a fetch back while its object store is slow or away. These limit the time of such fetches in one call. */
const MAX_TOPIC_WAIT_MS = 400;
const MAX_BROKER_WAIT_MS = 1500;

/** Remembers when the records at committed offsets were written, because each time costs the transfer of a batch. */
export class LagTimes {
  readonly #cluster: Cluster;
  readonly #maxReads: number;
  #known = new Map<string, Timestamp>();

  /** One call of `read` asks for at most `maxReads` times, those of the largest lags. Later calls ask for the others. */
  constructor(cluster: Cluster, maxReads = DEFAULT_MAX_READS) {
    this.#cluster = cluster;
    this.#maxReads = maxReads;
  }

  /** Returns a function for the seconds of each of the lags, which are undefined if the time is not known yet. */
  async read(lags: readonly Lag[]): Promise<(lag: Lag) => number | undefined> {
    const known = new Map<string, Timestamp>();
    const missing = new Map<string, Lag>();
    for (const each of lags.filter(({ lag = 0 }) => lag > 0)) {
      const key = keyOf(each);
      const time = this.#known.get(key);
      if (time === undefined) missing.set(key, each);
      else known.set(key, time);
    }
    // Offsets at which no group is behind any more are forgotten.
    this.#known = known;
    const largest = [...missing.values()].sort((left, right) => right.lag! - left.lag!).slice(0, this.#maxReads);
    await readTimes(this.#cluster, largest, known);
    const nowMs = this.#cluster.dependencies.clock.wallMs();
    return (each) => (each.lag === undefined || each.lag === 0 ? each.lag : ageSeconds(known.get(keyOf(each)), nowMs));
  }
}

function keyOf({ topic, partition, committed }: Lag): string {
  return `${committed} ${partition} ${topic}`;
}

/** Adds nothing to `times` for a partition whose leader does not respond. */
async function readTimes(cluster: Cluster, lags: readonly Lag[], times: Map<string, Timestamp>): Promise<void> {
  const { clock } = cluster.dependencies;
  const byLeader = new Map<BrokerId, Lag[]>();
  for (const each of lags) {
    const leader = cluster.lastKnownTopic(each.topic)?.partitions[each.partition]?.leader ?? -1;
    if (leader >= 0) byLeader.set(leader, [...(byLeader.get(leader) ?? []), each]);
  }
  await Promise.all(
    [...byLeader].map(([leader, own]) =>
      unlessSilent(cluster, leader, async () => {
        const connection = await cluster.connection(leader);
        // A response contains a whole batch only for its first partition, so each partition needs a request.
        const waitsMs = new Map<string, number>();
        let totalWaitMs = 0;
        for (const each of own) {
          const [topicWaitMs, beganMs] = [waitsMs.get(each.topic) ?? 0, clock.monotonicMs()];
          if (topicWaitMs >= MAX_TOPIC_WAIT_MS || totalWaitMs >= MAX_BROKER_WAIT_MS) continue;
          const time = await timeAt(connection, each).catch(() => undefined);
          if (time !== undefined) times.set(keyOf(each), time);
          const waitMs = time === undefined ? clock.monotonicMs() - beganMs : 0;
          waitsMs.set(each.topic, topicWaitMs + waitMs);
          totalWaitMs += waitMs;
        }
      }).catch(() => undefined),
    ),
  );
}

/** The time of the batch that contains the committed offset, or of the next one after it. */
async function timeAt(connection: BrokerConnection, lag: Lag): Promise<Timestamp | undefined> {
  const { topic, partition, committed: fetchOffset } = lag;
  const response = await connection.request(
    fetch,
    {
      maxWaitMs: 0,
      minBytes: 0,
      maxBytes: 1,
      isolationLevel: 0,
      sessionId: 0,
      sessionEpoch: -1,
      topics: [{ topic, partitions: [{ partition, fetchOffset, partitionMaxBytes: 1 }] }],
      forgottenTopicsData: [],
    },
    { atMostVersion: fetch.before.topicIds },
  );
  const found = response.responses[0]?.partitions[0];
  const records = found?.errorCode === ErrorCode.NONE ? found.records : null;
  if (records === null || records === undefined || records.length < BATCH_HEADER_BYTES) return undefined;
  return firstTimestamp(records, 0);
}
