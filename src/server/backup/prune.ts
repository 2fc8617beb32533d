/** Removes old backups, and the files that no other backup needs. */

import { assert } from '../../common/base/assert.ts';
import { SluiceError } from '../../common/base/errors.ts';
import { TEMPORARY_SUFFIX } from '../system/files/directory-store.ts';
import { foldedPath } from '../system/files/file-names.ts';
import {
  isDamage,
  isRecordFileName,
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

/**
 * Keeps the newest `keep` backups, or those that it chooses, and the newest one that is complete and has topics. Removes nothing
 * if one of their manifests is damaged, or the newest lacks a file.
 */
export async function pruneBackups(
  store: BackupStore,
  {
    keep,
    dryRun,
  }: { readonly keep: number | ((ids: readonly string[]) => Promise<string[]>); readonly dryRun: boolean },
): Promise<Pruned> {
  // The lock would create a directory whose name is mistyped.
  await requireBackupIds(store);
  await using _lock = await store.lock();
  const ids = await requireBackupIds(store);
  const listed = await store.list(RECORDS_FOLDER);
  await requireFiles(store, ids.at(-1)!, listed);
  const kept = new Set([
    ...(typeof keep === 'number' ? ids.slice(-keep) : await keep(ids)),
    ...(await newestComplete(store, ids)),
  ]);
  // A file can be listed under the name of a topic that differs only in case.
  const used = new Set<string>();
  for (const name of [...[...kept].map(manifestName), UNFINISHED_NAME]) {
    const manifest = await readManifest(store, name).catch((error: unknown) => {
      if (name !== UNFINISHED_NAME || !isDamage(error)) throw error;
    });
    for (const [file] of recordFilesOf(manifest?.topics ?? [])) used.add(foldedPath(file));
  }
  const backups = ids.filter((id) => !kept.has(id));
  const files = [...listed].filter(
    ([name]) =>
      !used.has(foldedPath(name)) &&
      isRecordFileName(name.endsWith(TEMPORARY_SUFFIX) ? name.slice(0, -TEMPORARY_SUFFIX.length) : name),
  );
  assert(kept.has(ids.at(-1)!), 'the newest backup is never removed');
  // Manifests go first, so that an interruption leaves no backup without its files.
  if (!dryRun)
    for (const name of [...backups.map(manifestName), ...files.map(([file]) => file)]) await store.remove(name);
  return { backups, files: files.length, bytes: files.reduce((sum, [, bytes]) => sum + bytes, 0) };
}

async function newestComplete(store: BackupStore, ids: readonly string[]): Promise<string[]> {
  for (const id of ids.toReversed()) {
    const { topics, missing = [] } = await readManifest(store, manifestName(id));
    if (topics.length > 0 && missing.length === 0) return [id];
  }
  return [];
}

/** Otherwise an older backup may be the only one that can be restored. */
async function requireFiles(store: BackupStore, id: string, listed: ReadonlyMap<string, number>): Promise<void> {
  const { topics } = await readManifest(store, manifestName(id));
  const files = recordFilesOf(topics);
  const sizes = await recordSizes(store, files, listed);
  const [damaged] = files.find(([name, { bytes, segment }]) => !segment && sizes.get(name) !== bytes) ?? [];
  if (damaged === undefined) return;
  throw new SluiceError(
    'BACKUP_DAMAGED',
    `backup ${id} is damaged: ${damaged} is missing or has another size; nothing was removed`,
    {
      remedy: 'Make a new backup first.',
    },
  );
}
