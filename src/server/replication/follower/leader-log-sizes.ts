import { partitionName, type TopicPartition } from '../../../common/base/units.ts';
import { describeLogDirs } from '../../../common/protocol/apis/describe-log-dirs.ts';
import type { NodeConnection } from '../../connections/nodes/node-connection.ts';

const REQUEST_TIMEOUT_MS = 5000;

/** The sizes of another broker's logs, by partition name. Empty if this broker may not describe the cluster. */
export async function askLogSizes(
  partitions: readonly TopicPartition[],
  connect: () => Promise<NodeConnection>,
): Promise<Map<string, number>> {
  const byTopic = new Map<string, number[]>();
  for (const { topic, partition } of partitions) byTopic.getOrInsert(topic, []).push(partition);
  const request = { topics: Array.from(byTopic, ([topic, partitions]) => ({ topic, partitions })) };
  const connection = await connect();
  try {
    const { results } = await connection.request(describeLogDirs, request, { timeoutMs: REQUEST_TIMEOUT_MS });
    const sizes = new Map<string, number>();
    for (const { name, partitions } of results.flatMap(({ topics }) => topics)) {
      for (const { partitionIndex, partitionSize, isFutureKey } of partitions)
        if (!isFutureKey) sizes.set(partitionName(name, partitionIndex), partitionSize);
    }
    return sizes;
  } finally {
    void connection.close();
  }
}
