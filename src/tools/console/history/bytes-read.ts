/** Measures the bytes that brokers send to consumers. Kafka's protocol does not report them, so only Sluice brokers do. */
import type { Cluster } from '../../../client/cluster/cluster.ts';
import { unlessSilent } from '../../../client/cluster/silent-brokers.ts';
import { recoverWith } from '../../../common/base/errors.ts';
import type { BrokerId } from '../../../common/base/units.ts';
import { sluiceQuery } from '../../../common/protocol/apis/sluice-query.ts';

/** Each broker's counters by topic. Undefined for a broker that has not reported them. */
export type ReadCounters = ReadonlyMap<BrokerId, ReadonlyMap<string, number> | undefined>;

export async function readCounters(cluster: Cluster): Promise<ReadCounters> {
  const countersOf = async (broker: BrokerId) => {
    const connection = await cluster.connection(broker);
    if (!connection.versions.serves(sluiceQuery)) return undefined;
    const { bytesRead } = await connection.request(sluiceQuery, { wantsBytesRead: true });
    return bytesRead ? new Map(bytesRead.map(({ topic, bytes }) => [topic, bytes])) : undefined;
  };
  const brokers = (await cluster.fetchMetadata([]).catch(recoverWith(undefined)))?.brokers ?? [];
  const entries = brokers.map(async ({ nodeId }) => {
    const counters = await unlessSilent(cluster, nodeId, () => countersOf(nodeId)).catch(recoverWith(undefined));
    return [nodeId, counters] as const;
  });
  return new Map(await Promise.all(entries));
}

/** The bytes read from each topic in between. Undefined unless every broker has reported both times. */
export function bytesReadBetween(before: ReadCounters, now: ReadCounters): Map<string, number> | undefined {
  if (now.size === 0) return undefined;
  const sums = new Map<string, number>();
  for (const [broker, counters] of now) {
    const earlier = before.get(broker);
    if (counters === undefined || earlier === undefined) return undefined;
    for (const [topic, bytes] of counters) {
      const start = earlier.get(topic) ?? 0;
      // A counter restarts with its broker or its topic.
      sums.set(topic, (sums.get(topic) ?? 0) + (bytes < start ? bytes : bytes - start));
    }
  }
  return sums;
}
