/** Keeps the files of backups in a directory. `BackupStore` in src/server/backup/store.ts describes the methods. */

import { mkdir, open, readdir, readFile, rm, stat } from 'node:fs/promises';
import { dirname, join, resolve, toNamespacedPath } from 'node:path';
import { messageOf, SluiceError, systemErrorCode } from '../../../common/base/errors.ts';
import { renameWhenFreeAsync } from './busy-files.ts';
import { disk } from './disk.ts';
import { isFinderFile } from './finder-files.ts';

/** A crash can leave such files behind. */
export const TEMPORARY_SUFFIX = '.tmp';
/** Backups contain all records and user credentials. */
const FILE_MODE = 0o600;
const DIRECTORY_MODE = 0o700;

export class DirectoryStore {
  readonly location: string;

  constructor(directory: string) {
    this.location = resolve(directory);
  }

  put(name: string, content: Uint8Array): Promise<void> {
    return this.#attempt('write', name, async (path) => {
      await makeDirectory(dirname(path));
      const temporary = path + TEMPORARY_SUFFIX;
      try {
        const file = await open(temporary, 'w', FILE_MODE);
        try {
          await file.writeFile(content);
          await file.sync();
        } finally {
          await file.close();
        }
        await renameWhenFreeAsync(temporary, path);
      } finally {
        await rm(temporary, { force: true });
      }
      await disk.syncDirectoryAsync(dirname(path));
    });
  }

  get(name: string, memory?: Buffer): Promise<Buffer | undefined> {
    return this.#attempt('read', name, (path) => unlessAbsent(memory ? readInto(memory, path) : readFile(path)));
  }

  list(folder: string): Promise<Map<string, number>> {
    return this.#attempt('list', folder, async () => {
      const sizes = new Map<string, number>();
      await this.#addSizes(folder, sizes);
      return sizes;
    });
  }

  async #addSizes(folder: string, sizes: Map<string, number>): Promise<void> {
    for (const entry of (await unlessAbsent(readdir(join(this.location, folder), { withFileTypes: true }))) ?? []) {
      const name = `${folder}/${entry.name}`;
      if (entry.isDirectory()) await this.#addSizes(name, sizes);
      else if (!(entry.isFile() && isFinderFile(entry.name))) {
        const found = await unlessAbsent(stat(join(this.location, name)));
        if (found !== undefined) sizes.set(name, found.size);
      }
    }
  }

  remove(name: string): Promise<void> {
    return this.#attempt('remove', name, (path) => rm(path, { force: true }));
  }

  async lock(): Promise<Disposable> {
    await this.#attempt('create', '', makeDirectory);
    try {
      const lock = disk.lock(this.location);
      return { [Symbol.dispose]: () => lock.release() };
    } catch (error) {
      if (!(error instanceof SluiceError) || error.code !== 'DIRECTORY_LOCKED')
        throw failure('lock', this.location, error);
      throw new SluiceError(error.code, error.message, { remedy: 'Wait for the other backup or prune to finish.' });
    }
  }

  #attempt<T>(verb: string, name: string, action: (path: string) => Promise<T>): Promise<T> {
    const path = join(this.location, name);
    return action(path).catch((error: unknown) => {
      throw failure(verb, path, error);
    });
  }
}

async function readInto(memory: Buffer, path: string): Promise<Buffer> {
  await using file = await open(path);
  for (let done = 0; ;) {
    const { bytesRead } = await file.read(memory, done, memory.length - done, done);
    done += bytesRead;
    if (bytesRead === 0 || done === memory.length) return memory.subarray(0, done);
  }
}

async function makeDirectory(path: string): Promise<void> {
  const first = await mkdir(path, { recursive: true, mode: DIRECTORY_MODE });
  if (first === undefined) return;
  // On Windows, `first` can have the prefix of long paths.
  for (
    let created = path;
    toNamespacedPath(created).length >= toNamespacedPath(first).length;
    created = dirname(created)
  ) {
    await disk.syncDirectoryAsync(dirname(created));
  }
}

function unlessAbsent<T>(result: Promise<T>): Promise<T | undefined> {
  return result.catch((error: unknown) => {
    if (systemErrorCode(error) !== 'ENOENT') throw error;
    return undefined;
  });
}

function failure(verb: string, path: string, cause: unknown): SluiceError {
  return new SluiceError('BACKUP_FAILED', `cannot ${verb} ${path}: ${messageOf(cause)}`, {
    cause,
    remedy: 'Check the path, its permissions and the free space.',
  });
}
