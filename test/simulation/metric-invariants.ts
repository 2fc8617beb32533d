/** Each metric that a broker reports is true or absent. */
import type { DescribeLogDirsResponse } from '../../src/common/protocol/apis/describe-log-dirs.ts';
import { handleDescribeLogDirs } from '../../src/server/broker/requests/handlers/describe-log-dirs.ts';
import type { BrokerServices } from '../../src/server/broker/services.ts';
import { groupFamilies } from '../../src/server/node/http/metrics/collect.ts';
import { GroupLags } from '../../src/server/node/http/metrics/group-lag.ts';
import { knownHighWatermark, replicaStats } from '../../src/server/node/http/metrics/replica-stats.ts';
import type { Partition } from '../../src/server/replication/partition.ts';
import { TurnBudget } from '../../src/server/system/scheduling/turn-budget.ts';
import type { CommittedLog } from './committed-log.ts';

/** By name and labels. */
export type Metrics = ReadonlyMap<string, number>;

/** For every event of every seed: it causes no event itself. A leader that was replaced cannot know of later commits. */
export function findFalseEnd(partition: Partition, committed: CommittedLog): string | undefined {
  if (!partition.isLeader || partition.state.leaderEpoch < committed.leaderEpoch) return undefined;
  const reported = knownHighWatermark(partition);
  if (reported === undefined || reported >= committed.endOffset) return undefined;
  return `${partition.topic}-${partition.partition} reports the end ${reported}, but is committed up to ${committed.endOffset}`;
}

/** For a cluster whose records and offsets do not change, so that each metric has one true value. */
export function findFalseMetrics(reported: Metrics, truth: Metrics): string[] {
  return [...reported]
    .filter(([name, value]) => truth.has(name) && truth.get(name) !== value)
    .map(([name, value]) => `${name} is ${truth.get(name)}, but reported as ${value}`);
}

const lagsOf = new WeakMap<BrokerServices, GroupLags>();

/** The ends, sizes and lags in a broker's metrics. A lag in seconds counts only as 0 or 1, because it grows. */
export async function scrapedMetrics(services: BrokerServices): Promise<Metrics> {
  const metrics = new Map<string, number>();
  for (const each of replicaStats(services)) {
    const end = each.isLeader ? knownHighWatermark(each) : undefined;
    if (end !== undefined) metrics.set(`end of ${each.topic}-${each.partition}`, end);
    if (each.log !== undefined) metrics.set(`size of ${each.topic}-${each.partition}`, each.log.size);
  }
  if (!lagsOf.has(services)) lagsOf.set(services, new GroupLags(services));
  const families = await groupFamilies(await lagsOf.get(services)!.read(), TurnBudget.of(services.clock));
  for (const { metric, samples } of families) {
    for (const [labels, value] of samples)
      metrics.set(metric.name + labels, metric.name.endsWith('_seconds') ? Math.sign(value) : value);
  }
  return metrics;
}

/** The sizes in a broker's response to DescribeLogDirs, for which the simulated clients would not wait long enough. */
export async function describedMetrics(services: BrokerServices): Promise<Metrics> {
  const response = await handleDescribeLogDirs(services).handle({ topics: null } as never, {} as never);
  const topics = (response as DescribeLogDirsResponse).results.flatMap((directory) => directory.topics);
  return new Map(
    topics.flatMap(({ name, partitions }) =>
      partitions.map((each) => [`size of ${name}-${each.partitionIndex}`, each.partitionSize!] as const),
    ),
  );
}
