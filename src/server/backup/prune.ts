/** Deletes old backups, and the files that no remaining backup needs. */

import { assert } from '../../common/base/assert.ts';
import { SluiceError } from '../../common/base/errors.ts';
import { TEMPORARY_SUFFIX } from '../system/files/directory-store.ts';
import { foldedPath } from '../system/files/file-names.ts';
import { joinedStore } from './lineage.ts';
import {
  isDamage,
  isRecordFileName,
  listBackupIds,
  manifestName,
  RECORDS_FOLDER,
  readManifest,
  recordFilesOf,
  requireBackupIds,
  UNFINISHED_NAME,
} from './manifest.ts';
import { recordSizes } from './record-sizes.ts';
import type { BackupStore } from './store.ts';

export interface Pruned {
  readonly backups: readonly string[];
  readonly files: number;
  readonly bytes: number;
}

export interface PruneOptions {
  readonly keep: number | ((ids: readonly string[]) => Promise<string[]>);
  /**
   * Stores with older backups of the same cluster. Their backups form one list with those in the main store, and may
   * all be deleted.
   */
  readonly earlier?: readonly BackupStore[];
  readonly dryRun: boolean;
}

/**
 * Keeps the newest `keep` backups, or those that the `keep` function selects, plus the newest complete backup that has
 * topics. Deletes nothing if a kept manifest is corrupt or the newest backup is missing a file. The result counts only
 * what is deleted from `store`.
 */
export async function pruneBackups(store: BackupStore, { keep, earlier = [], dryRun }: PruneOptions): Promise<Pruned> {
  // Check first, because taking the lock would create the directory even if its name is mistyped.
  await requireBackupIds(store);
  await using _lock = await store.lock();
  const all = joinedStore([store, ...earlier]);
  const ids = await requireBackupIds(all);
  const listed = await store.list(RECORDS_FOLDER);
  await requireFiles(store, ids.at(-1)!, listed);
  const kept = new Set([
    ...(typeof keep === 'number' ? ids.slice(-keep) : await keep(ids)),
    ...(await newestComplete(all, ids)),
  ]);
  assert(kept.has(ids.at(-1)!), 'the newest backup is never removed');
  const { backups, files } = await findUnused(store, kept, listed, [UNFINISHED_NAME]);
  if (!dryRun) {
    // Delete manifests first, so that an interruption never leaves a backup without its files.
    for (const name of [...backups.map(manifestName), ...files.keys()]) await store.remove(name);
    for (const each of earlier) await pruneEarlier(each, kept);
  }
  return { backups, files: files.size, bytes: files.values().reduce((sum, bytes) => sum + bytes, 0) };
}

async function pruneEarlier(store: BackupStore, kept: ReadonlySet<string>): Promise<void> {
  const ids = await listBackupIds(store);
  if (ids.every((id) => kept.has(id))) return;
  await using _lock = await store.lock();
  const { backups, files } = await findUnused(store, kept, await store.list(RECORDS_FOLDER), []);
  const manifests = backups.map(manifestName);
  // Only a manifest identifies the directory's cluster, so the last one is deleted after the files.
  const last = ids.some((id) => kept.has(id)) ? [] : manifests.splice(-1);
  for (const name of [...manifests, UNFINISHED_NAME, ...files.keys(), ...last]) await store.remove(name);
}

/** `checkpoints` are additional manifests whose files are kept. They are ignored if missing or corrupt. */
async function findUnused(
  store: BackupStore,
  kept: ReadonlySet<string>,
  listed: ReadonlyMap<string, number>,
  checkpoints: readonly string[],
): Promise<{ backups: string[]; files: Map<string, number> }> {
  const ids = await listBackupIds(store);
  // A file may be listed under a topic name that differs only in case.
  const used = new Set<string>();
  for (const name of [...ids.filter((id) => kept.has(id)).map(manifestName), ...checkpoints]) {
    const manifest = await readManifest(store, name).catch((error: unknown) => {
      if (!checkpoints.includes(name) || !isDamage(error)) throw error;
    });
    for (const [file] of recordFilesOf(manifest?.topics ?? [])) used.add(foldedPath(file));
  }
  const files = [...listed].filter(
    ([name]) =>
      !used.has(foldedPath(name)) &&
      isRecordFileName(name.endsWith(TEMPORARY_SUFFIX) ? name.slice(0, -TEMPORARY_SUFFIX.length) : name),
  );
  return { backups: ids.filter((id) => !kept.has(id)), files: new Map(files) };
}

async function newestComplete(store: BackupStore, ids: readonly string[]): Promise<string[]> {
  for (const id of ids.toReversed()) {
    const { topics, missing = [] } = await readManifest(store, manifestName(id));
    if (topics.length > 0 && missing.length === 0) return [id];
  }
  return [];
}

/** Throws if the backup's files are not intact, because an older backup may then be the only restorable one. */
async function requireFiles(store: BackupStore, id: string, listed: ReadonlyMap<string, number>): Promise<void> {
  const { topics } = await readManifest(store, manifestName(id));
  const files = recordFilesOf(topics);
  const sizes = await recordSizes(store, files, listed);
  const [damaged] = files.find(([name, { bytes, segment }]) => !segment && sizes.get(name) !== bytes) ?? [];
  if (damaged === undefined) return;
  throw new SluiceError(
    'BACKUP_DAMAGED',
    `backup ${id} is corrupt: ${damaged} is missing or has the wrong size; nothing was removed`,
    {
      remedy: 'Create a new backup first.',
    },
  );
}
