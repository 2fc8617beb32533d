import { foldedPath } from '../system/files/file-names.ts';
import { RECORDS_FOLDER } from './manifest.ts';
import type { BackupStore } from './store.ts';

/**
 * The sizes of the files with records. On macOS and Windows, `Orders` and `orders` share a folder, which is listed under one of the
 * names. The files do not collide, because their names have their checksums. Those of `wanted` are also found in such a folder.
 */
export async function recordSizes(
  store: BackupStore,
  wanted: readonly (readonly [name: string, file: unknown])[],
  listed?: ReadonlyMap<string, number>,
): Promise<Map<string, number>> {
  const sizes = new Map(listed ?? (await store.list(RECORDS_FOLDER)));
  const folded = new Set([...sizes.keys()].map(foldedPath));
  const hidden = wanted.filter(([name]) => !sizes.has(name) && folded.has(foldedPath(name)));
  for (const folder of new Set(hidden.map(([name]) => name.slice(0, name.lastIndexOf('/'))))) {
    for (const [name, bytes] of await store.list(folder)) sizes.set(name, bytes);
  }
  return sizes;
}
