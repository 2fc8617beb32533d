/** One run of the backups that brokers make by themselves: it finds the series of the cluster, adds a backup and prunes. */

import { listTopics } from '../../client/admin/topics.ts';
import type { TopicInfo } from '../../client/metadata-cache.ts';
import type { Timestamp } from '../../common/base/units.ts';
import type { ObjectStore } from '../object-store/object-store.ts';
import { hasRunningRestore } from '../storage/remote/store-notes.ts';
import { ByteRate } from '../system/scheduling/byte-rate.ts';
import { createBackup } from './create.ts';
import type { ClusterJob } from './job.ts';
import { lastBeforeLosses } from './losses.ts';
import {
  backupId,
  isDamage,
  listBackupIds,
  type Manifest,
  manifestName,
  readManifest,
  type SavedCredential,
  timeOfBackup,
  timeOfCut,
  UNFINISHED_NAME,
} from './manifest.ts';
import { pruneBackups } from './prune.ts';
import { isInternal, isSelected } from './select-topics.ts';
import { folderNameOf, listSeries, openSeries, type Series } from './series.ts';

export interface AutomaticOptions {
  readonly exclude: readonly string[];
  readonly retentionMs: number;
  readonly credentials: readonly SavedCredential[];
  readonly notes: readonly string[];
  /** The beginning of the series to use. Default: the series that this cluster has written last, or a new one. */
  readonly series: string | undefined;
  readonly maxBytesPerSecond?: number;
}

const NEWEST_KEPT = 3;
const PERIODS_KEPT = 24;

/** `onSaved` gets the time up to which the store has the cluster: first that of the last backup, then that of the new one. */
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
  // An empty cluster may wait for a restore from this store, and a second series would make its URL ambiguous.
  if (!topics.some((topic) => !isInternal(topic) && isSelected(topic.name, selection))) return onSaved(nowMs);
  const found = options.series === undefined ? await findOwnSeries(job, tier, topics) : undefined;
  if (found?.last?.cutAt !== undefined) await onSaved(found.last.cutAt, found.last.missing);
  const { store } = found ?? openSeries(tier, options.series ?? backupId(nowMs), cluster.clusterId ?? '', dependencies);
  const rate = new ByteRate(dependencies.clock, () => options.maxBytesPerSecond ?? Infinity);
  const { manifest } = await createBackup(
    { ...job, store, throttle: rate.throttle },
    { ...selection, allowOutages: true, full: false, verify: false },
  );
  await onSaved(timeOfCut(manifest), manifest.missing);
  if (await hasRunningRestore(tier, dependencies.clock.wallMs(), signal)) return;
  const keep = async (ids: readonly string[]): Promise<string[]> => {
    const { retentionMs } = options;
    const kept = thinned(ids, retentionMs);
    const recent = ids.filter((id) => kept.includes(id) || timeOfBackup(id) > nowMs - retentionMs);
    return [...kept, ...(await lastBeforeLosses(store, recent, kept))];
  };
  await pruneBackups(store, { keep, dryRun: false });
}

/** Disks can be formatted again with the same cluster id, but the ids of topics never come back. */
async function findOwnSeries({ cluster }: ClusterJob, tier: ObjectStore, topics: readonly TopicInfo[]) {
  const ids = new Set(topics.map(({ id }) => id));
  let found: (Series & { last: Manifest | undefined }) | undefined;
  for (const series of await listSeries(tier, cluster.dependencies)) {
    if (series.clusterId !== folderNameOf(cluster.clusterId ?? '')) continue;
    const backups = await listBackupIds(series.store);
    const last = await firstReadable(series, [...backups.toReversed().map(manifestName), UNFINISHED_NAME]);
    const saved = [...(last?.topics ?? []).map(({ id }) => id), ...(last?.internalTopicIds ?? [])];
    const isOwn = backups.length === 0 || saved.some((id) => ids.has(id));
    if (isOwn && (last?.id ?? '') >= (found?.last?.id ?? '')) found = { ...series, last };
  }
  return found;
}

async function firstReadable({ store }: Series, names: readonly string[]): Promise<Manifest | undefined> {
  for (const name of names) {
    try {
      return await readManifest(store, name);
    } catch (error) {
      if (!isDamage(error)) throw error;
    }
  }
  return undefined;
}

/**
 * The newest backups, and the last one of each period before. Periods without a backup do not count, so neither an outage
 * nor a jump of the clock removes the backups from before it.
 */
export function thinned(ids: readonly string[], retentionMs: number): string[] {
  const lastOfPeriod = new Map(ids.map((id) => [Math.floor(timeOfBackup(id) / (retentionMs / PERIODS_KEPT)), id]));
  const kept = new Set([...[...lastOfPeriod.values()].slice(-PERIODS_KEPT - 2), ...ids.slice(-NEWEST_KEPT)]);
  return ids.filter((id) => kept.has(id));
}
