/** Decides what `sluice backup restore` takes from a place: a backup if one has what is asked for, and otherwise segments. */
import type { Timestamp } from '../../../common/base/units.ts';
import type { ObjectStore } from '../../object-store/object-store.ts';
import { openObjectStore } from '../../object-store/open-object-store.ts';
import { listBackupIds, manifestName, readManifest, requireBackupIds } from '../manifest.ts';
import { findBackupStore, openBackupStore, openTier } from '../open-backup-store.ts';
import type { BackupStore } from '../store.ts';
import { listTopicNames } from '../tier/stored-topics.ts';
import type { RestoreOptions } from './scope.ts';

export interface Wish extends RestoreOptions {
  readonly backup?: string;
  readonly tier?: string;
  readonly untilMs: Timestamp | undefined;
  readonly lostRecords?: boolean;
}

export interface Choice {
  readonly store: BackupStore;
  /** Of all backups in the store. */
  readonly ids: readonly string[];
  /** Undefined if the restore begins with the segments in `tier`. */
  readonly id: string | undefined;
  /** With `id`, the store whose newer records are added. The caller closes it. */
  readonly tier: ObjectStore | undefined;
}

export async function chooseSource(place: string, wish: Wish): Promise<Choice> {
  const given = wish.tier === undefined ? undefined : openObjectStore(wish.tier, {});
  if (wish.lostRecords) {
    const store = openBackupStore(place);

    return { store, ids: [], id: undefined, tier: given ?? store.tier ?? openTier(place) };
  }
  const store = await findBackupStore(place, { id: wish.backup, topicIds: wish.topics.filter(isLikeTopicId) });
  const ids = await listBackupIds(store);
  const needsBackup = wish.backup !== undefined || wish.untilMs !== undefined || wish.offsetsOnly;
  if (!needsBackup && (await lacksAll(store, ids.at(-1), wish.topics))) {
    // A mistyped place stays an error, also with --tier.
    const tier = ids.length === 0 ? openTier(place) : (given ?? store.tier);
    if (tier !== undefined && (await hasAll(tier, wish.topics))) return { store, ids, id: undefined, tier };
  }
  // If the ids have chosen none of several clusters, this rejects with their URLs.
  if (ids.length === 0) await findBackupStore(place, { id: wish.backup });
  return { store, ids, id: (await requireBackupIds(store, wish.backup)).at(-1)!, tier: given };
}

/** A topic can also have such a name. It then chooses no cluster, and only its segments can be found. */
function isLikeTopicId(text: string): boolean {
  return /^[\w-]{21}[AQgw]$/.test(text);
}

async function lacksAll(store: BackupStore, id: string | undefined, wanted: readonly string[]): Promise<boolean> {
  if (id === undefined || wanted.length === 0) return id === undefined;
  const { topics } = await readManifest(store, manifestName(id));
  return !topics.some((topic) => wanted.includes(topic.name) || wanted.includes(topic.id));
}

async function hasAll(tier: ObjectStore, wanted: readonly string[]): Promise<boolean> {
  const stored = await listTopicNames(tier, new AbortController().signal);
  const known = new Set(stored.flatMap(({ topic, topicId }) => [topic, topicId]));
  return known.size > 0 && wanted.every((text) => known.has(text));
}
