/**
 * Reads the end offsets and sizes of the leaders' logs. An idle partition costs one offset lookup on a remote broker,
 * and no request on the local broker.
 */
import type { Cluster } from '../../../client/cluster/cluster.ts';
import { unlessSilent } from '../../../client/cluster/silent-brokers.ts';
import { recoverWith } from '../../../common/base/errors.ts';
import type { BrokerId, Offset } from '../../../common/base/units.ts';
import { describeLogDirs } from '../../../common/protocol/apis/describe-log-dirs.ts';
import { TurnBudget } from '../../../server/system/scheduling/turn-budget.ts';
import { allOffsets } from '../../inspect/cluster/all-offsets.ts';

export interface SampledTopic {
  readonly name: string;
  readonly id: string;
  /** By partition number. */
  readonly partitions: readonly { readonly leader: BrokerId }[];
}

export interface LeaderCounts {
  readonly id: string;
  /** By partition. Undefined if the leader did not respond. */
  readonly ends: (Offset | undefined)[];
  readonly bytes: (number | undefined)[];
}

/** The local broker, whose process runs the sampler. */
export interface LocalBroker {
  topics(): Iterable<SampledTopic>;
  /** Returns the high watermark and log size, or undefined if the leader must be queried. */
  logOf(topic: string, partition: number): { readonly endOffset: Offset; readonly size: number } | undefined;
}

export const SAMPLING = 'a sample for the console';

/** The results are by topic name. A partition whose end has not moved keeps its size from `before`. */
export async function leaderCounts(
  cluster: Cluster,
  topics: readonly SampledTopic[],
  { before, own }: { readonly before: ReadonlyMap<string, LeaderCounts>; readonly own: LocalBroker | undefined },
): Promise<Map<string, LeaderCounts>> {
  const counts = new Map<string, LeaderCounts>();
  await TurnBudget.of(cluster.dependencies.clock).map(SAMPLING, topics, ({ name, id, partitions }) => {
    const logs = partitions.map((_, partition) => own?.logOf(name, partition));
    counts.set(name, { id, ends: logs.map((log) => log?.endOffset), bytes: logs.map((log) => log?.size) });
  });
  const asked = topics.flatMap(({ name, partitions }) => {
    const { ends } = counts.get(name)!;
    if (!ends.includes(undefined)) return [];
    const unknown = partitions.map(({ leader }, partition) => ({
      partition,
      leader: ends[partition] === undefined ? leader : -1,
    }));
    return [{ name, partitions: unknown }];
  });
  const offsets = await allOffsets(cluster, asked, 'latest');
  const moved = new Map<BrokerId, Map<string, number[]>>();
  for (const { name, partitions } of asked) {
    const { id, ends, bytes } = counts.get(name)!;
    const known = before.get(name)?.id === id ? before.get(name) : undefined;
    const found = offsets.get(name)!;
    for (const { partition, leader } of partitions) {
      const end = found[partition]?.offset;
      if (end === undefined) continue;
      ends[partition] = end;
      if (known?.ends[partition] === end) bytes[partition] = known.bytes[partition];
      if (bytes[partition] === undefined)
        moved
          .getOrInsertComputed(leader, () => new Map())
          .getOrInsert(name, [])
          .push(partition);
    }
  }
  await Promise.all(Array.from(moved, ([leader, partitions]) => readSizes(cluster, leader, partitions, counts)));
  return counts;
}

async function readSizes(
  cluster: Cluster,
  leader: BrokerId,
  partitionsByTopic: ReadonlyMap<string, number[]>,
  counts: ReadonlyMap<string, LeaderCounts>,
): Promise<void> {
  const topics = Array.from(partitionsByTopic, ([topic, partitions]) => ({ topic, partitions }));
  const response = await unlessSilent(cluster, leader, (signal) =>
    cluster.call(leader, describeLogDirs, { topics }, { signal }),
  ).catch(recoverWith(undefined));
  for (const { name, partitions } of response?.results.flatMap((directory) => directory.topics) ?? []) {
    const bytes = counts.get(name)?.bytes ?? [];
    for (const { partitionIndex, partitionSize, isFutureKey } of partitions) {
      if (!isFutureKey && partitionIndex < bytes.length) bytes[partitionIndex] = partitionSize;
    }
  }
}
