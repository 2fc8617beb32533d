/** One run of a broker's automatic backup: finds the cluster's series, adds a backup and prunes old ones. */

import { listTopics } from '../../client/admin/topics.ts';
import type { TopicInfo } from '../../client/cluster/metadata-cache.ts';
import type { Timestamp } from '../../common/base/units.ts';
import type { ObjectStore } from '../object-store/object-store.ts';
import { hasRunningRestore, soleSinceMs } from '../storage/remote-objects.ts';
import { ByteRate } from '../system/scheduling/byte-rate.ts';
import { createBackup } from './create.ts';
import type { ClusterJob } from './job.ts';
import { areRelated, isOfClone, joinedStore, lineageOf, type TracedSeries, traceSeries } from './lineage.ts';
import { lastBeforeLosses } from './losses.ts';
import { backupId, type SavedCredential, timeOfBackup, timeOfConsistencyPoint, UNFINISHED_NAME } from './manifest.ts';
import { pruneBackups } from './prune.ts';
import { isInternal, isSelected } from './select-topics.ts';
import { folderNameOf, listSeries, openSeries } from './series.ts';

export interface AutomaticOptions {
  readonly exclude: readonly string[];
  readonly retentionMs: number;
  readonly credentials: readonly SavedCredential[];
  readonly notes: readonly string[];
  /** The start time of the series to use. Defaults to the series that this cluster last wrote, or a new one. */
  readonly series: string | undefined;
  /** The broker's current incarnation ID, followed by its earlier ones. */
  readonly incarnationIds?: readonly string[];
  readonly maxBytesPerSecond?: number;
}

const NEWEST_KEPT = 3;
const PERIODS_KEPT = 24;

/**
 * `onSaved` receives the time up to which the cluster is backed up: first for the previous backup, then for the new
 * one.
 */
export async function backUpAutomatically(
  job: ClusterJob,
  tier: ObjectStore,
  options: AutomaticOptions,
  onSaved: (cutAt: Timestamp, missing?: readonly string[]) => Promise<void>,
): Promise<void> {
  const { cluster, signal } = job;
  const { dependencies } = cluster;
  const nowMs = dependencies.clock.wallMs();
  const topics = await listTopics(cluster, { signal });
  const selection = { ...options, topics: [] };
  // An empty cluster may be about to be restored from this store, and a second series would make the store's URL
  // ambiguous.
  if (!topics.some((topic) => !isInternal(topic) && isSelected(topic.name, selection))) return onSaved(nowMs);
  const [found, ...earlier] = options.series === undefined ? await findOwnSeries(job, tier, topics, options) : [];
  if (found?.last?.cutAt !== undefined) await onSaved(found.last.cutAt, found.last.missing);
  const { store } = found ?? openSeries(tier, options.series ?? backupId(nowMs), cluster.clusterId ?? '', dependencies);
  const rate = new ByteRate(dependencies.clock, () => options.maxBytesPerSecond ?? Infinity);
  const { manifest } = await createBackup(
    { ...job, store, throttle: rate.throttle },
    { ...selection, allowOutages: true, defersErasure: true, full: false, verify: false },
  );
  await onSaved(timeOfConsistencyPoint(manifest), manifest.missing);
  if (await hasRunningRestore(tier, dependencies.clock.wallMs(), signal)) return;
  const stores = earlier.map((series) => series.store);
  const keep = async (ids: readonly string[]): Promise<string[]> => {
    const { retentionMs } = options;
    const kept = thinned(ids, retentionMs);
    const recent = ids.filter((id) => kept.includes(id) || timeOfBackup(id) > nowMs - retentionMs);
    return [...kept, ...(await lastBeforeLosses(joinedStore([store, ...stores]), recent, kept))];
  };
  await pruneBackups(store, { keep, earlier: stores, dryRun: false });
}

/** The series that this cluster last wrote, followed by the series that it continues. */
async function findOwnSeries(
  { cluster, signal }: ClusterJob,
  tier: ObjectStore,
  topics: readonly TopicInfo[],
  { incarnationIds = [] }: AutomaticOptions,
): Promise<TracedSeries[]> {
  const own = { clusterId: folderNameOf(cluster.clusterId ?? ''), topicIds: topics.map(({ id }) => id) };
  const ownedAtMs = await soleSinceMs(tier, signal);
  const all: TracedSeries[] = [];
  let found: TracedSeries | undefined;
  for (const each of await listSeries(tier, cluster.dependencies)) {
    if (each.clusterId !== own.clusterId) continue;
    const series = await traceSeries(each, [UNFINISHED_NAME]);
    const lastId = series.last?.id ?? '';
    // Unless ownership changed afterward, only this broker's disk was rolled back, and the cluster is still the same.
    if (isOfClone(series, incarnationIds) && timeOfBackup(lastId) < ownedAtMs) continue;
    all.push(series);
    if ((series.ids.length === 0 || areRelated(own, series)) && lastId >= (found?.last?.id ?? '')) found = series;
  }
  return found === undefined ? [] : lineageOf(found, all, ownedAtMs);
}

/**
 * Keeps the newest backups, plus the last backup of each earlier period. Periods without a backup do not count, so
 * neither an outage nor a clock jump expires the backups taken before it.
 */
export function thinned(ids: readonly string[], retentionMs: number): string[] {
  const lastOfPeriod = new Map(ids.map((id) => [Math.floor(timeOfBackup(id) / (retentionMs / PERIODS_KEPT)), id]));
  const kept = new Set([...[...lastOfPeriod.values()].slice(-PERIODS_KEPT - 2), ...ids.slice(-NEWEST_KEPT)]);
  return ids.filter((id) => kept.has(id));
}
