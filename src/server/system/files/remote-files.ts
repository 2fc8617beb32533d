/**
 * Accesses files on a volume that may hang, such as a network mount. Nothing here blocks the event loop, and only part
 * of the thread pool is used, so that local disks remain available.
 */

import { writeSync } from 'node:fs';
import * as fs from 'node:fs/promises';
import { systemErrorCode } from '../../../common/base/errors.ts';
import { renameWhenFreeAsync } from './busy-files.ts';
import { DATA_DIRECTORY_MODE, DATA_FILE_MODE } from './data-modes.ts';
import { disk } from './disk.ts';
import { isFinderFile } from './finder-files.ts';

/** Node's pool has four threads. */
const MAX_RUNNING_CALLS = 2;

export interface RemoteFile {
  size(): Promise<number>;
  /** Returns the count, which is lower than `target.length` only at the end of the file. */
  read(target: Uint8Array, position: number): Promise<number>;
  append(bytes: Uint8Array): Promise<void>;
  sync(): Promise<void>;
  close(): Promise<void>;
}

export interface RemoteFileStatus {
  readonly directory: boolean;
  readonly size: number;
  readonly modifiedMs: number;
}

/** The file calls of one volume. A call that is still queued when `signal` fires is not executed. */
export class RemoteFiles {
  #running = 0;
  readonly #waiting = new Set<() => void>();
  readonly #append: (file: fs.FileHandle, bytes: Uint8Array) => Promise<void>;

  /** With `mayBlock`, appends run on the calling thread. Do not use it on the thread that serves clients. */
  constructor({ mayBlock = false }: { readonly mayBlock?: boolean | undefined } = {}) {
    this.#append = mayBlock ? appendBlocking : appendFully;
  }

  /** `wx` creates a file that must not exist. */
  async open(path: string, flags: 'r' | 'wx', signal: AbortSignal): Promise<RemoteFile> {
    const file = await this.#call(signal, () => fs.open(path, flags, DATA_FILE_MODE));
    return {
      size: () => this.#call(signal, async () => (await file.stat()).size),
      read: (target, position) => this.#call(signal, () => readFully(file, target, position)),
      append: (bytes) => this.#call(signal, () => this.#append(file, bytes)),
      sync: () => this.#call(signal, () => file.sync()),
      close: () => this.#call(undefined, () => file.close()),
    };
  }

  async status(path: string, signal: AbortSignal): Promise<RemoteFileStatus | undefined> {
    const found = await this.#call(signal, () => unlessAbsent(fs.stat(path)));
    return found && { directory: found.isDirectory(), size: found.size, modifiedMs: Math.floor(found.mtimeMs) };
  }

  /** The names in a directory; those of directories end with `/`. Undefined if it is absent. */
  async list(path: string, signal: AbortSignal): Promise<string[] | undefined> {
    const entries = await this.#call(signal, () => unlessAbsent(fs.readdir(path, { withFileTypes: true })));
    return entries
      ?.filter((entry) => !(entry.isFile() && isFinderFile(entry.name)))
      .map((entry) => (entry.isDirectory() ? `${entry.name}/` : entry.name));
  }

  /** Does not create parents. Does nothing if the directory exists. */
  async makeDirectory(path: string, signal: AbortSignal): Promise<void> {
    try {
      await this.#call(signal, () => fs.mkdir(path, DATA_DIRECTORY_MODE));
    } catch (error) {
      if (systemErrorCode(error) !== 'EEXIST') throw error;
    }
  }

  syncDirectory(path: string, signal: AbortSignal): Promise<void> {
    return this.#call(signal, () => disk.syncDirectoryAsync(path));
  }

  rename(from: string, to: string, signal: AbortSignal): Promise<void> {
    return this.#call(signal, () => renameWhenFreeAsync(from, to));
  }

  /** Returns whether there was such a file. */
  async remove(path: string, signal?: AbortSignal): Promise<boolean> {
    return (await this.#call(signal, () => unlessAbsent(fs.unlink(path).then(() => true)))) ?? false;
  }

  /** Returns whether the directory was empty and is now gone. */
  removeIfEmpty(path: string, signal: AbortSignal): Promise<boolean> {
    return this.#call(signal, () => fs.rmdir(path)).then(
      () => true,
      () => false,
    );
  }

  async #call<T>(signal: AbortSignal | undefined, call: () => Promise<T>): Promise<T> {
    signal?.throwIfAborted();
    if (this.#running < MAX_RUNNING_CALLS) this.#running++;
    else await this.#waitForTurn(signal);
    try {
      return await call();
    } finally {
      const [next] = this.#waiting;
      if (next === undefined) this.#running--;
      else next();
    }
  }

  #waitForTurn(signal: AbortSignal | undefined): Promise<void> {
    return new Promise((resolve, reject) => {
      const leave = (): void => {
        this.#waiting.delete(start);
        reject(signal?.reason);
      };
      const start = (): void => {
        this.#waiting.delete(start);
        signal?.removeEventListener('abort', leave);
        resolve();
      };
      this.#waiting.add(start);
      signal?.addEventListener('abort', leave, { once: true });
    });
  }
}

async function readFully(file: fs.FileHandle, target: Uint8Array, position: number): Promise<number> {
  let count = 0;
  while (count < target.length) {
    const { bytesRead } = await file.read(target, count, target.length - count, position + count);
    if (bytesRead === 0) break;
    count += bytesRead;
  }
  return count;
}

async function appendFully(file: fs.FileHandle, bytes: Uint8Array): Promise<void> {
  for (let count = 0; count < bytes.length;) count += (await file.write(bytes, count)).bytesWritten;
}

async function appendBlocking(file: fs.FileHandle, bytes: Uint8Array): Promise<void> {
  for (let count = 0; count < bytes.length;) count += writeSync(file.fd, bytes, count);
}

function unlessAbsent<T>(result: Promise<T>): Promise<T | undefined> {
  return result.catch((error: unknown) => {
    const code = systemErrorCode(error);
    if (code !== 'ENOENT' && code !== 'ENOTDIR') throw error;
    return undefined;
  });
}
