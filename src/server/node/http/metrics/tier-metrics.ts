/** Tiered storage. The leader reports a partition, so sums over all brokers are right. */
import { type Family, family, type Metric, single } from '../../../http/metrics/exposition.ts';
import type { PartitionStats, TierStats } from '../../../tier/tier-stats.ts';
import { METRICS } from './catalogue.ts';

export function tierFamilies(stats: TierStats | undefined, nowMs: number): Family[] {
  if (stats === undefined) return [];
  const { counters, partitions } = stats;
  const { copy, fetch, delete: deletion } = counters.activities;
  const byTopic = (metric: Metric, read: (each: PartitionStats) => number, join = add): Family => {
    const values = new Map<string, number>();
    for (const each of partitions) values.set(each.topic, join(values.get(each.topic) ?? 0, read(each)));
    // A sum that lacks a partition would look like a loss of data.
    const known = [...values].filter(([, value]) => !Number.isNaN(value));
    return family(metric, known, ([topic, value]) => [[topic], value]);
  };
  const waitSeconds = ({ waitingSinceMs }: PartitionStats): number =>
    waitingSinceMs < 0 ? 0 : (nowMs - waitingSinceMs) / 1000;
  return [
    byTopic(METRICS.remoteBytes, ({ remoteBytes }) => (remoteBytes < 0 ? Number.NaN : remoteBytes)),
    byTopic(METRICS.remoteSegments, (each) => (each.remoteBytes < 0 ? Number.NaN : each.remoteSegments)),
    byTopic(METRICS.remoteCopyLagBytes, ({ waitingBytes }) => waitingBytes),
    byTopic(METRICS.remoteCopyLagSegments, ({ waitingSegments }) => waitingSegments),
    byTopic(METRICS.tierUploadWait, waitSeconds, Math.max),
    byTopic(METRICS.tierFailingPartitions, ({ problem }) => (problem === undefined ? 0 : 1)),
    single(METRICS.tierBlockedFollowers, stats.blockedFollowers.length),
    single(METRICS.remoteCopyBytes, copy.bytes),
    single(METRICS.remoteCopyRequests, copy.requests),
    single(METRICS.remoteCopyErrors, copy.errors),
    single(METRICS.remoteFetchBytes, fetch.bytes),
    single(METRICS.remoteFetchRequests, fetch.requests),
    single(METRICS.remoteFetchErrors, fetch.errors),
    single(METRICS.remoteDeleteRequests, deletion.requests),
    single(METRICS.remoteDeleteErrors, deletion.errors),
    single(METRICS.tierCorruptReads, counters.corruptReads),
    single(METRICS.tierShared, Number(stats.foreignObject !== null)),
    single(METRICS.tierLostLogs, stats.lostLogs.length),
    single(METRICS.tierCacheBytes, stats.cacheBytes),
    single(METRICS.tierMaxCacheBytes, stats.maxCacheBytes),
    single(METRICS.tierCacheDiskFull, Number(stats.isCacheDiskFull)),
  ];
}

export function backupFamilies(age: { readonly ms: number; readonly maxMs: number } | undefined): Family[] {
  return age === undefined
    ? []
    : [single(METRICS.backupAge, age.ms / 1000), single(METRICS.backupMaxAge, age.maxMs / 1000)];
}

function add(left: number, right: number): number {
  return left + right;
}
