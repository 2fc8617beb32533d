/** The real disk without waiting for it. A sync protects against a failure of the machine, which temporary data need not survive. */

import { renameSync, rmSync, writeFileSync } from 'node:fs';
import type { FileHandle, FileSystem } from '../../../common/base/files/file-system.ts';
import { disk } from './disk.ts';

const nothing = (): void => undefined;
const resolved = (): Promise<void> => Promise.resolve();

function unsynced(file: FileHandle): FileHandle {
  return Object.assign(file, { sync: resolved, syncNow: nothing });
}

function replaceFile(path: string, content: Uint8Array, mode = 0o600): void {
  writeFileSync(`${path}.tmp`, content, { mode });
  renameSync(`${path}.tmp`, path);
}

export const unsyncedDisk: FileSystem = {
  ...disk,
  open: (path) => unsynced(disk.open(path)),
  openExisting: (path) => unsynced(disk.openExisting(path)),
  openReadOnly: (path) => unsynced(disk.openReadOnly(path)),
  replaceFile,
  replaceFileAsync: async (path, content) => replaceFile(path, content),
  removeTree: async (path) => rmSync(path, { recursive: true, force: true }),
  syncDirectory: nothing,
  syncDirectoryAsync: resolved,
  openVolume: () => ({ sync: () => Promise.resolve(true), close: nothing }),
};
