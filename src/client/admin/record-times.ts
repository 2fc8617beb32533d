/** When records were written, which shows how many seconds a group is behind. */
import type { BrokerId, Offset, Timestamp, TopicPartition } from '../../base/units.ts';
import { fetch } from '../../protocol/apis/fetch.ts';
import { ErrorCode } from '../../protocol/error-codes.ts';
import * as batch from '../../records/batch.ts';
import type { BrokerConnection } from '../broker-connection.ts';
import type { Cluster } from '../cluster.ts';

export interface RecordPosition extends TopicPartition {
  readonly offset: Offset;
}

/**
 * The time of the batch that contains each offset, or of the next one after it. Undefined if there is none, or if the leader does
 * not respond. Each position costs the transfer of one batch, so give only a few at a time.
 */
export async function recordTimes(
  cluster: Cluster,
  positions: readonly RecordPosition[],
): Promise<(Timestamp | undefined)[]> {
  const times: (Timestamp | undefined)[] = positions.map(() => undefined);
  const byLeader = new Map<BrokerId, number[]>();
  for (const [index, { topic, partition }] of positions.entries()) {
    const leader = cluster.lastKnownTopic(topic)?.partitions[partition]?.leader ?? -1;
    if (leader >= 0) byLeader.set(leader, [...(byLeader.get(leader) ?? []), index]);
  }
  await Promise.all(
    [...byLeader].map(async ([leader, indexes]) => {
      const connection = await cluster.connection(leader).catch(() => undefined);
      if (connection === undefined) return;
      // A response contains a whole batch only for its first partition, so each partition needs a request.
      for (const index of indexes) times[index] = await timeAt(connection, positions[index]!).catch(() => undefined);
    }),
  );
  return times;
}

async function timeAt(connection: BrokerConnection, position: RecordPosition): Promise<Timestamp | undefined> {
  const { topic, partition, offset: fetchOffset } = position;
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
  if (records === null || records === undefined || records.length < batch.BATCH_HEADER_BYTES) return undefined;
  // If the cleaner has set a delete horizon, the base timestamp holds that instead of the time of a record.
  const isCompacted = batch.hasDeleteHorizon(batch.attributes(records, 0));
  return isCompacted ? batch.maxTimestamp(records, 0) : batch.baseTimestamp(records, 0);
}
