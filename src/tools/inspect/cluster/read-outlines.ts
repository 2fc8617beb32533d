/**
 * Fetches the segment, tier and replica boundaries of partitions from their leaders. Requires Describe on the topic.
 */
import type { Cluster } from '../../../client/cluster/cluster.ts';
import type { PartitionInfo } from '../../../client/cluster/metadata-cache.ts';
import { unlessSilent } from '../../../client/cluster/silent-brokers.ts';
import { recoverWith } from '../../../common/base/errors.ts';
import type { BrokerId, Offset } from '../../../common/base/units.ts';
import { listOffsets } from '../../../common/protocol/apis/list-offsets.ts';
import { type PartitionOutline, sluiceQuery } from '../../../common/protocol/apis/sluice-query.ts';
import { ErrorCode } from '../../../common/protocol/error-codes.ts';

const FIRST_VERSION = 5;
const MAX_PARTITIONS_PER_REQUEST = 100;
/** Kafka's special timestamps, and the first version of ListOffsets that has each. */
const PLACES = {
  latest: { timestamp: -1, since: 0 },
  earliest: { timestamp: -2, since: 0 },
  earliestLocal: { timestamp: -4, since: listOffsets.since.earliestLocal },
  latestTiered: { timestamp: -5, since: listOffsets.since.latestTiered },
} as const;
const CONSUMER = -1;
/**
 * Followers also answer requests with this replica id, and return their log end offset instead of the high watermark.
 */
const DEBUGGING_REPLICA = -2;
const TIER_TIMEOUT_MS = 1000;

/** Keyed by partition. Partitions whose leader does not respond are omitted. */
export async function readOutlines(
  cluster: Cluster,
  topic: string,
  partitions: readonly PartitionInfo[],
): Promise<Map<number, PartitionOutline>> {
  const leaders = new Set(partitions.map(({ leader }) => leader).filter((id) => id >= 0));
  const ofOtherBrokers: PartitionInfo[] = [];
  const askLeader = async (id: BrokerId): Promise<readonly PartitionOutline[]> => {
    const led = partitions.filter(({ leader }) => leader === id);
    const connection = await cluster.connection(id);
    const { versions } = connection;
    if (!versions.serves(sluiceQuery) || versions.choose(sluiceQuery) < FIRST_VERSION) {
      ofOtherBrokers.push(...led);
      return [];
    }
    const outlines: PartitionOutline[] = [];
    for (let from = 0; from < led.length; from += MAX_PARTITIONS_PER_REQUEST) {
      const outlinePartitions = led.slice(from, from + MAX_PARTITIONS_PER_REQUEST).map(({ partition }) => partition);
      const response = await connection.request(sluiceQuery, { outlineTopic: topic, outlinePartitions });
      outlines.push(...(response.outlines ?? []));
    }
    return outlines;
  };
  const found = await Promise.all(
    [...leaders].map((id) => unlessSilent(cluster, id, () => askLeader(id)).catch(recoverWith([]))),
  );
  const listed = await outlinesFromOffsets(cluster, topic, ofOtherBrokers);
  return new Map([...found.flat(), ...listed].map((outline) => [outline.partition, outline]));
}

/** The fallback for Apache Kafka and older Sluice releases, which do not report their segments. */
export async function outlinesFromOffsets(
  cluster: Cluster,
  topic: string,
  partitions: readonly PartitionInfo[],
): Promise<PartitionOutline[]> {
  const ask = (place: keyof typeof PLACES, replicaId = CONSUMER) =>
    offsetsAt(cluster, { topic, partitions, place, replicaId });
  const [starts, localStarts, tiered, watermarks] = await Promise.all([
    ask('earliest'),
    ask('earliestLocal'),
    ask('latestTiered'),
    ask('latest'),
  ]);
  // Read last, so that no in-sync replica seems to end before the high watermark.
  const ends = await ask('latest', DEBUGGING_REPLICA);
  return partitions.flatMap(({ partition, leader, replicas }) => {
    const key = keyOf(leader, partition);
    const [startOffset, highWatermark] = [starts.get(key), watermarks.get(key)];
    if (startOffset === undefined || highWatermark === undefined) return [];
    const endOffset = ends.get(key) ?? highWatermark;
    const highestTiered = tiered.get(key);
    const followers = replicas
      .filter((broker) => broker !== leader)
      .map((broker) => ({ broker, endOffset: Math.min(endOffset, ends.get(keyOf(broker, partition)) ?? -1) }));
    return {
      partition,
      startOffset,
      localStartOffset: localStarts.get(key) ?? startOffset,
      tieredEndOffset: highestTiered === undefined ? -1 : highestTiered + 1,
      highWatermark,
      endOffset,
      segmentCount: 0,
      segmentStarts: [],
      segmentBytes: [],
      followers,
    };
  });
}

const keyOf = (broker: BrokerId, partition: number): string => `${broker} ${partition}`;

interface OffsetQuestion {
  readonly topic: string;
  readonly partitions: readonly PartitionInfo[];
  readonly place: keyof typeof PLACES;
  readonly replicaId: number;
}

/** Keyed by `keyOf`. Queries the leaders for `CONSUMER`, and all replicas for `DEBUGGING_REPLICA`. */
async function offsetsAt(cluster: Cluster, question: OffsetQuestion): Promise<Map<string, Offset>> {
  const { topic: name, partitions, place, replicaId } = question;
  const { timestamp, since } = PLACES[place];
  const offsets = new Map<string, Offset>();
  const askBroker = async (id: BrokerId, asked: readonly PartitionInfo[]): Promise<void> => {
    const connection = await cluster.connection(id);
    if (connection.versions.choose(listOffsets) < since) return;
    const topics = [{ name, partitions: asked.map(({ partition }) => ({ partitionIndex: partition, timestamp })) }];
    const request = { replicaId, isolationLevel: 0, topics, timeoutMs: TIER_TIMEOUT_MS };
    const response = await connection.request(listOffsets, request);
    for (const { partitionIndex, errorCode, offset } of response.topics.flatMap((each) => each.partitions)) {
      if (errorCode === ErrorCode.NONE && offset >= 0) offsets.set(keyOf(id, partitionIndex), offset);
    }
  };
  await Promise.all(
    cluster.brokers.map(async ({ id }) => {
      const asked = partitions.filter(({ leader, replicas }) =>
        replicaId === CONSUMER ? leader === id : replicas.includes(id),
      );
      if (asked.length > 0) await unlessSilent(cluster, id, () => askBroker(id, asked)).catch(recoverWith(undefined));
    }),
  );
  return offsets;
}
