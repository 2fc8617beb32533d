/** Where brokers keep automatic backups in their store. A series is a folder that no other cluster changes. */
import { type Clock, systemClock } from '../../common/base/clock.ts';
import { type Random, systemRandom } from '../../common/base/random.ts';
import { listFolders, type ObjectStore } from '../object-store/object-store.ts';
import { type BackupNeed, SERIES_FOLDER } from '../storage/remote/store-notes.ts';
import { BucketStore } from './bucket-store.ts';
import { isDamage, listBackupIds, type Manifest, manifestName, readManifest, timeOfCut } from './manifest.ts';
import type { BackupStore } from './store.ts';

const SERIES_NAME = /^(\d{8}T\d{6}\.\d{3}Z)-([^/]+)\/$/;

export interface Series {
  /** The time of its beginning, in the form of the id of a backup. */
  readonly beganAt: string;
  readonly clusterId: string;
  readonly store: BackupStore;
}

interface Dependencies {
  readonly clock: Clock;
  readonly random: Random;
}

const SYSTEM: Dependencies = { clock: systemClock, random: systemRandom };

export function openSeries(tier: ObjectStore, beganAt: string, clusterId: string, dependencies = SYSTEM): Series {
  const store = new BucketStore(tier, dependencies, `${SERIES_FOLDER}${beganAt}-${folderNameOf(clusterId)}/`);
  return { beganAt, clusterId: folderNameOf(clusterId), store };
}

/** An operator can choose any text as the id of a cluster. */
export function folderNameOf(clusterId: string): string {
  return clusterId.replace(/[^\w-]/g, '_');
}

/** The oldest comes first. A series may have no complete backup yet. */
export async function listSeries(tier: ObjectStore, dependencies = SYSTEM): Promise<Series[]> {
  const found: Series[] = [];
  for await (const folder of listFolders(tier, SERIES_FOLDER)) {
    const match = SERIES_NAME.exec(folder.slice(SERIES_FOLDER.length));
    if (match !== null) found.push(openSeries(tier, match[1]!, match[2]!, dependencies));
  }
  return found;
}

/** Manifests never change, so `known` keeps what they need from one call to the next. */
export async function needsOfBackups(
  tier: ObjectStore,
  known = new Map<string, BackupNeed[]>(),
): Promise<BackupNeed[]> {
  const pruned = new Set(known.keys());
  for (const { store } of await listSeries(tier)) {
    for (const id of await listBackupIds(store)) {
      const key = `${store.location}/${id}`;
      if (pruned.delete(key)) continue;
      // It may have been pruned since the list.
      const manifest = await readManifest(store, manifestName(id)).catch((error: unknown) => {
        if (!isDamage(error)) throw error;
      });
      if (manifest) known.set(key, needsOf(manifest));
    }
  }
  for (const key of pruned) known.delete(key);
  return [...known.values()].flat();
}

function needsOf(manifest: Manifest): BackupNeed[] {
  return manifest.topics
    .map(({ id: topicId, partitions }) => ({
      topicId,
      cutAt: timeOfCut(manifest),
      hasSegments: partitions.some(({ files }) => files[0]?.segment !== undefined),
      startOffsets: partitions.map(({ startOffset }) => startOffset),
    }))
    .filter(
      ({ hasSegments }, at) => hasSegments || /true/i.test(manifest.topics[at]!.configs['remote.storage.enable'] ?? ''),
    );
}
