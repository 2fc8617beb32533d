/** Tiered storage. The leader reports a partition, so sums over all brokers are right. */
import { type Family, family, type Metric, single } from '../../../http/metrics/exposition.ts';
import type { PartitionFigures, TierFigures } from '../../../tier/tier-figures.ts';
import { METRICS } from './catalogue.ts';

export function tierFamilies(figures: TierFigures | undefined, nowMs: number): Family[] {
  if (figures === undefined) return [];
  const { counters, partitions } = figures;
  const { copy, fetch, delete: deletion } = counters.activities;
  const byTopic = (metric: Metric, read: (each: PartitionFigures) => number, join = add): Family => {
    const values = new Map<string, number>();
    for (const each of partitions) values.set(each.topic, join(values.get(each.topic) ?? 0, read(each)));
    // A sum that lacks a partition would look like a loss of data.
    const known = [...values].filter(([, value]) => !Number.isNaN(value));
    return family(metric, known, ([topic, value]) => [[topic], value]);
  };
  const waitSeconds = ({ waitingSinceMs }: PartitionFigures): number =>
    waitingSinceMs < 0 ? 0 : (nowMs - waitingSinceMs) / 1000;
  return [
    byTopic(METRICS.remoteBytes, ({ remoteBytes }) => (remoteBytes < 0 ? Number.NaN : remoteBytes)),
    byTopic(METRICS.remoteSegments, (each) => (each.remoteBytes < 0 ? Number.NaN : each.remoteSegments)),
    byTopic(METRICS.remoteCopyLagBytes, ({ waitingBytes }) => waitingBytes),
    byTopic(METRICS.remoteCopyLagSegments, ({ waitingSegments }) => waitingSegments),
    byTopic(METRICS.tierUploadWait, waitSeconds, Math.max),
    byTopic(METRICS.tierFailingPartitions, ({ problem }) => (problem === undefined ? 0 : 1)),
    single(METRICS.tierBlockedFollowers, figures.blockedFollowers.length),
    single(METRICS.remoteCopyBytes, copy.bytes),
    single(METRICS.remoteCopyRequests, copy.requests),
    single(METRICS.remoteCopyErrors, copy.errors),
    single(METRICS.remoteFetchBytes, fetch.bytes),
    single(METRICS.remoteFetchRequests, fetch.requests),
    single(METRICS.remoteFetchErrors, fetch.errors),
    single(METRICS.remoteDeleteRequests, deletion.requests),
    single(METRICS.remoteDeleteErrors, deletion.errors),
    single(METRICS.tierCorruptReads, counters.corruptReads),
    single(METRICS.tierShared, Number(figures.foreignObject !== null)),
    single(METRICS.tierLostLogs, figures.lostLogs.length),
    single(METRICS.tierCacheBytes, figures.cacheBytes),
    single(METRICS.tierMaxCacheBytes, figures.maxCacheBytes),
    single(METRICS.tierCacheDiskFull, Number(figures.isCacheDiskFull)),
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
