/** Sends recorded requests with acks=all to a cluster: each broker gets those of the partitions that it leads. */
import { join } from 'node:path';
import type { Cluster } from '../test/harness/cluster/cluster.ts';
import { replay, writeFrames } from './recorded-frames.ts';

const LEADERS_TIMEOUT_MS = 60_000;

export interface RecordedLoad {
  readonly topic: string;
  readonly recordBytes: number;
  readonly recordsPerBatch: number;
  readonly records: number;
}

export async function replayToLeaders(
  cluster: Cluster,
  load: RecordedLoad,
): Promise<{ readonly recordsPerSecond: number }> {
  const leaders = await runningLeaders(cluster, load.topic);
  const partitions = leaders.length;
  const requestsPerPartition = Math.ceil(load.records / load.recordsPerBatch / partitions);
  const seconds = await Promise.all(
    [...new Set(leaders)].map(async (leader) => {
      const { host, port, home } = cluster.broker(leader).environment;
      const only = [...leaders.keys()].filter((partition) => leaders[partition] === leader);
      const frames = writeFrames(join(home, 'frames'), { ...load, partitions, only });
      const requests = requestsPerPartition * only.length;
      const target = { host: host.address, port, frames, warmUpRequests: 0 };
      // Apache Kafka names a leader before that broker has created the log.
      await cluster.waitUntil(`broker ${leader} accepts records`, LEADERS_TIMEOUT_MS, () =>
        replay({ ...target, requests: only.length }).then(
          () => true,
          () => false,
        ),
      );
      const { requestsPerSecond } = await replay({ ...target, requests });
      return requests / requestsPerSecond;
    }),
  );
  return { recordsPerSecond: (requestsPerPartition * partitions * load.recordsPerBatch) / Math.max(...seconds) };
}

/** Returns the leader of each partition, when none of them is a stopped broker. */
async function runningLeaders(cluster: Cluster, topic: string): Promise<readonly number[]> {
  const leaders: number[] = [];
  await cluster.waitUntil(`all partitions of ${topic} have a leader`, LEADERS_TIMEOUT_MS, async () => {
    for (const { partition, leader } of (await cluster.view(topic))?.partitions ?? []) leaders[partition] = leader;
    return leaders.length > 0 && leaders.every((leader) => leader >= 0 && cluster.broker(leader).running);
  });
  return leaders;
}
