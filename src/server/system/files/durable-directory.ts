import { dirname } from 'node:path';
import type { FileSystem } from '../../../common/base/files/file-system.ts';

/** Creates a directory and its parents, and syncs each parent so that the new directories survive a power loss. */
export function makeDurableDirectory(path: string, fileSystem: FileSystem): void {
  if (fileSystem.exists(path)) return;
  const parent = dirname(path);
  if (parent !== path) makeDurableDirectory(parent, fileSystem);
  fileSystem.makeDirectory(path);
  fileSystem.syncDirectory(parent);
}
