/**
 * Lets the logs rename, replace and remove open files on Windows, as they do on Unix.
 *
 * - Windows cannot rename a directory that contains an open file. Such files are closed, and reopened on their next use.
 * - Windows cannot replace an open file, and a removed one can keep its name until it is closed. Such a file first moves to the
 *   locked directory above it, under a unique name.
 *
 * Descriptors can therefore change, and must not be given to a writer thread or to Node's pool.
 */
import { dirname, join, resolve, sep } from 'node:path';
import type { DirectoryLock, FileHandle, FileSystem } from '../../../common/base/files/file-system.ts';
import type { FileThreads, HandleCall } from '../file-threads/file-call.ts';
import { FinishableCalls } from '../file-threads/finishable-calls.ts';

const REMOVED_PREFIX = '.sluice-removed-';

export function windowsFiles(disk: FileSystem, threads: Pick<FileThreads, 'start'> | undefined): FileSystem {
  const calls = new FinishableCalls(disk, threads);
  const files = new TrackedFiles(disk, calls);
  return {
    open: (path) => files.add(disk.open(path), 'openExisting'),
    openExisting: (path) => files.add(disk.openExisting(path), 'openExisting'),
    openReadOnly: (path) => files.add(disk.openReadOnly(path), 'openReadOnly'),
    rename: (from, to) => files.rename(resolve(from), resolve(to)),
    remove: (path) => disk.remove(files.vacate(path)),
    removeAsync: async (path) => disk.removeAsync(files.vacate(path)),
    removeTree: async (path) => disk.removeTree(files.vacate(path)),
    replaceFile: (path, content, mode) => files.replace(resolve(path), content, mode),
    replaceFileAsync: async (path, content) => {
      if (files.isOpen(resolve(path))) return files.replace(resolve(path), content);
      const bytes = new Uint8Array(content);
      await calls.run(resolve(path), () => ({ kind: 'replace', path, bytes, mode: undefined }));
    },
    syncDirectoryAsync: async (path) => {
      await calls.run(resolve(path), () => ({ kind: 'syncDirectory', path }));
    },
    lock: (directory) => files.lock(resolve(directory)),
    exists: (path) => disk.exists(path),
    sizeOf: (path) => disk.sizeOf(path),
    modifiedMs: (path) => disk.modifiedMs(path),
    setModifiedMs: (path, timeMs) => disk.setModifiedMs(path, timeMs),
    readFile: (path) => disk.readFile(path),
    list: (path) => disk.list(path).filter(({ name }) => !name.startsWith(REMOVED_PREFIX)),
    makeDirectory: (path) => disk.makeDirectory(path),
    makePrivate: (parent, prefix) => disk.makePrivate(parent, prefix),
    syncDirectory: (path) => disk.syncDirectory(path),
    openVolume: (path) => disk.openVolume(path),
    volume: (path) => disk.volume(path),
    usableBytes: (path) => disk.usableBytes(path),
    reservesDeviceNames: true,
  };
}

function isWithin(path: string, outer: string): boolean {
  return (path.length === outer.length || path[outer.length] === sep) && path.startsWith(outer);
}

class TrackedFiles {
  readonly #disk: FileSystem;
  readonly #calls: FinishableCalls;
  /** The open files that still have a name. */
  readonly #files = new Set<ReopeningFile>();
  readonly #locked = new Set<string>();
  #removedCount = 0;

  constructor(disk: FileSystem, calls: FinishableCalls) {
    this.#disk = disk;
    this.#calls = calls;
  }

  add(handle: FileHandle, reopen: 'openExisting' | 'openReadOnly'): FileHandle {
    const file: ReopeningFile = new ReopeningFile(handle, {
      calls: this.#calls,
      open: (path) => this.#disk[reopen](path),
      onClose: () => this.#files.delete(file),
    });
    this.#files.add(file);
    return file;
  }

  rename(from: string, to: string): void {
    if (from !== to && this.#disk.exists(from)) this.#removeOpen(to, (path) => path === to);
    const moved = this.#suspend(from);
    this.#disk.rename(from, to);
    for (const file of moved) file.location = to + file.location.slice(from.length);
  }

  isOpen(path: string): boolean {
    return [...this.#files].some(({ location }) => location === path);
  }

  /** If the file is open, its name is absent for a moment. Files that must survive a crash, such as checkpoints, are never open. */
  replace(path: string, content: Uint8Array, mode?: number): void {
    this.#calls.finish((each) => each === path);
    const written = this.isOpen(path) ? `${path}.tmp` : path;
    this.#disk.replaceFile(written, content, mode);
    if (written === path) return;
    this.rename(written, path);
    this.#disk.syncDirectory(dirname(path));
  }

  /** Closes the descriptors at and below a path. */
  #suspend(path: string): ReopeningFile[] {
    this.#calls.finish((each) => isWithin(each, path));
    const files = [...this.#files].filter(({ location }) => isWithin(location, path));
    for (const file of files) file.suspend();
    return files;
  }

  /** Removes the open files at and below a path, and returns the path. They can still be used. */
  vacate(given: string): string {
    const path = resolve(given);
    this.#removeOpen(path, (each) => isWithin(each, path));
    return given;
  }

  #removeOpen(path: string, matches: (path: string) => boolean): void {
    this.#calls.finish(matches);
    for (const { location } of this.#files) {
      if (!matches(location)) continue;
      const parent = [...this.#locked].find((each) => isWithin(dirname(path), each)) ?? dirname(path);
      const aside = join(parent, REMOVED_PREFIX + this.#removedCount++);
      const users = this.#suspend(location);
      this.rename(location, aside);
      for (const user of users) user.resume();
      for (const user of users) this.#files.delete(user);
      this.#disk.remove(aside);
    }
  }

  lock(directory: string): DirectoryLock {
    const lock = this.#disk.lock(directory);
    this.#locked.add(directory);
    try {
      for (const { name } of this.#disk.list(directory)) {
        if (name.startsWith(REMOVED_PREFIX)) this.#disk.remove(join(directory, name));
      }
    } catch {
      // Files left by a crash only waste space. A failed disk is detected at the next read.
    }
    return {
      release: () => {
        this.#locked.delete(directory);
        lock.release();
      },
    };
  }
}

interface FileOwner {
  readonly calls: FinishableCalls;
  open(path: string): FileHandle;
  onClose(): void;
}

class ReopeningFile implements FileHandle {
  readonly path: string;
  readonly fd = -1;
  /** Where the file is now. */
  location: string;
  readonly #owner: FileOwner;
  #handle: FileHandle | undefined;
  #isClosed = false;
  #runningCalls = 0;

  constructor(handle: FileHandle, owner: FileOwner) {
    this.path = handle.path;
    this.location = resolve(handle.path);
    this.#handle = handle;
    this.#owner = owner;
  }

  suspend(): void {
    const handle = this.#handle;
    this.#handle = undefined;
    handle?.close();
  }

  resume(): FileHandle {
    if (this.#isClosed) throw Object.assign(new Error(`EBADF: the file is closed, '${this.path}'`), { code: 'EBADF' });
    this.#handle ??= this.#owner.open(this.location);
    return this.#handle;
  }

  size(): number {
    return this.resume().size();
  }

  writeSync(buffers: readonly Uint8Array[], position: number): void {
    this.resume().writeSync(buffers, position);
  }

  readSync(target: Uint8Array, position: number): number {
    return this.resume().readSync(target, position);
  }

  async read(target: Uint8Array, position: number): Promise<number> {
    const bytes = (await this.#run({ kind: 'read', position, length: target.length })) as Uint8Array;
    target.set(bytes);
    return bytes.length;
  }

  truncateSync(length: number): void {
    this.resume().truncateSync(length);
  }

  async sync(): Promise<void> {
    await this.#run({ kind: 'sync' });
  }

  #run(call: HandleCall): Promise<unknown> {
    this.#runningCalls++;
    return this.#owner.calls
      .run(this.location, () => ({ ...call, file: this.resume() }))
      .finally(() => this.#runningCalls--);
  }

  syncNow(): void {
    this.resume().syncNow();
  }

  close(): void {
    if (this.#runningCalls > 0) this.#owner.calls.finish((path) => path === this.location);
    this.#isClosed = true;
    this.#owner.onClose();
    this.suspend();
  }
}
