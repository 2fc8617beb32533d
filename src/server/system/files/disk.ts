/**
 * The FileSystem for real disks, based on node:fs. It replaces small files atomically, caches no content and never
 * retries a failed fsync.
 */

import {
  chmodSync,
  close,
  closeSync,
  constants,
  existsSync,
  fdatasync,
  fdatasyncSync,
  fstatSync,
  fsync,
  fsyncSync,
  ftruncateSync,
  lstatSync,
  mkdirSync,
  open,
  openSync,
  read,
  readdirSync,
  readFileSync,
  readSync,
  rmSync,
  statfsSync,
  statSync,
  utimesSync,
  write,
  writeSync,
  writevSync,
} from 'node:fs';
import { rm, statfs, unlink } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { promisify } from 'node:util';
import { systemErrorCode } from '../../../common/base/errors.ts';
import type { FileEntry, FileHandle, FileSystem } from '../../../common/base/files/file-system.ts';
import { Semaphore } from '../../../common/base/scheduling/semaphore.ts';
import { libc } from '../process/libc.ts';
import { renameWhenFree } from './busy-files.ts';
import { DATA_DIRECTORY_MODE, DATA_FILE_MODE } from './data-modes.ts';
import { openDirectoryLocks } from './directory-lock.ts';
import { isFinderFile } from './finder-files.ts';
import { prefetch } from './prefetch.ts';
import { readAndDiscard } from './read-ahead.ts';
import { openVolume } from './volume.ts';
import { volumeSize } from './volume-size.ts';

const openAsync = promisify(open);
const closeAsync = promisify(close);
const readAsync = promisify(read);
const writeAsync = promisify(write);
const fdatasyncAsync = promisify(fdatasync);
const fsyncAsync = promisify(fsync);

const isWindows = process.platform === 'win32';
/** Windows can fsync only handles that are open for writing. */
const DIRECTORY_FLAGS = isWindows ? 'r+' : 'r';
/** The errors of volumes that cannot sync a directory, such as shared folders of virtual machines. */
const NO_DIRECTORY_SYNC = ['EINVAL', 'ENOTSUP', ...(isWindows ? ['EISDIR', 'EPERM', 'EACCES', 'EBUSY'] : [])];

const [OWNER_BITS, GROUP_AND_OTHER_BITS, OTHER_BITS, STICKY_BIT] = [0o700, 0o077, 0o007, 0o1000];

/** Files in a private directory are private too, so that they stay private in a copy or backup. */
function newFileMode(path: string): number {
  const directory = statSync(dirname(path), { throwIfNoEntry: false });
  return directory !== undefined && (directory.mode & GROUP_AND_OTHER_BITS) === 0 ? 0o600 : DATA_FILE_MODE;
}

function makePrivate(parent: string, prefix: string): void {
  const restrict = (path: string): void => {
    const { mode } = statSync(path);
    if ((mode & GROUP_AND_OTHER_BITS) !== 0) chmodSync(path, mode & OWNER_BITS);
  };
  const restrictTree = (directory: string): void => {
    restrict(directory);
    for (const name of readdirSync(directory)) ifPossible(() => restrict(join(directory, name)));
  };
  ifPossible(() => {
    for (const name of readdirSync(parent))
      if (name.startsWith(prefix)) ifPossible(() => restrictTree(join(parent, name)));
  });
}

function closeToOthers(path: string): boolean {
  let isClosed = false;
  ifPossible(() => {
    const { mode, uid } = statSync(path);
    // A sticky directory, such as /tmp, is meant for all accounts.
    if (uid !== process.geteuid?.() || (mode & OTHER_BITS) === 0 || (mode & STICKY_BIT) !== 0) return;
    chmodSync(path, mode & 0o7777 & ~OTHER_BITS);
    // Some volumes ignore the change.
    isClosed = (statSync(path).mode & OTHER_BITS) === 0;
  });
  return isClosed;
}

/**
 * Files may belong to another user, and some volumes have no permission bits. A failed disk is detected at the next
 * read or write.
 */
function ifPossible(change: () => void): void {
  try {
    change();
  } catch (error) {
    if (systemErrorCode(error) === undefined) throw error;
  }
}

/** Leaves one of the four libuv pool threads free for fsync. */
const MAX_CONCURRENT_READ_AHEADS = 3;
const readingAhead = new Semaphore(MAX_CONCURRENT_READ_AHEADS);

class DiskFile implements FileHandle {
  readonly path: string;
  readonly fd: number;

  constructor(path: string, fd: number) {
    this.path = path;
    this.fd = fd;
  }

  size(): number {
    return fstatSync(this.fd).size;
  }

  writeSync(buffers: readonly Uint8Array[], position: number): void {
    writeWhole(this.fd, buffers, position);
  }

  readSync(target: Uint8Array, position: number): number {
    let filled = 0;
    while (filled < target.length) {
      const count = readSync(this.fd, target, filled, target.length - filled, position + filled);
      if (count === 0) break;
      filled += count;
    }
    return filled;
  }

  async read(target: Uint8Array, position: number): Promise<number> {
    let filled = 0;
    while (filled < target.length) {
      const { bytesRead } = await readAsync(this.fd, target, filled, target.length - filled, position + filled);
      if (bytesRead === 0) break;
      filled += bytesRead;
    }
    return filled;
  }

  readAhead(position: number, length: number): Promise<void> {
    return readingAhead.run(async () => {
      // If the cause of a failure is the disk, the read reports it.
      if (!(await libc?.readAhead(this.fd, position, length))) await readAndDiscard(this, position, length);
    });
  }

  truncateSync(length: number): void {
    ftruncateSync(this.fd, length);
  }

  sync(): Promise<void> {
    return fdatasyncAsync(this.fd);
  }

  syncNow(): void {
    fdatasyncSync(this.fd);
  }

  close(): void {
    closeSync(this.fd);
  }
}

function openFile(path: string, flags: string | number): FileHandle {
  return new DiskFile(path, openSync(path, flags, typeof flags === 'number' ? newFileMode(path) : undefined));
}

/** A file that another thread has opened. */
export function fileOfDescriptor(path: string, fd: number): FileHandle {
  return new DiskFile(path, fd);
}

/** Writes all buffers at `position`. The first call almost always writes everything; the loop handles short writes. */
function writeWhole(fd: number, buffers: readonly Uint8Array[], position: number): void {
  let total = 0;
  for (const buffer of buffers) total += buffer.length;
  let written =
    buffers.length === 1 ? writeSync(fd, buffers[0]!, 0, total, position) : writeVector(fd, buffers, position);
  while (written < total) written += writeVector(fd, skipBytes(buffers, written), position + written);
}

function writeVector(fd: number, buffers: readonly Uint8Array[], position: number): number {
  return buffers.length === 0 ? 0 : writevSync(fd, buffers, position);
}

/** The buffers without their first `count` bytes. */
export function skipBytes(buffers: readonly Uint8Array[], count: number): Uint8Array[] {
  const rest: Uint8Array[] = [];
  let skip = count;
  for (const buffer of buffers) {
    if (skip >= buffer.length) skip -= buffer.length;
    else {
      rest.push(skip === 0 ? buffer : buffer.subarray(skip));
      skip = 0;
    }
  }
  return rest;
}

function syncDirectory(path: string): void {
  let fd: number | undefined;
  try {
    fd = openSync(path, DIRECTORY_FLAGS);
    fsyncSync(fd);
  } catch (error) {
    if (!NO_DIRECTORY_SYNC.includes(systemErrorCode(error) ?? '')) throw error;
  } finally {
    if (fd !== undefined) closeSync(fd);
  }
}

/**
 * Paths with pending asynchronous replacements. Each call gets a number, and only the latest one renames its file, so
 * that a slow call cannot overwrite newer content.
 */
const replacements = new Map<string, { latest: number; tail: Promise<void>; pending: number }>();

function replaceFile(path: string, content: Uint8Array, mode = newFileMode(path)): void {
  const pending = replacements.get(path);
  if (pending !== undefined) pending.latest++;
  const temporary = `${path}.tmp`;
  const fd = openSync(temporary, 'w', mode);
  try {
    writeWhole(fd, [content], 0);
    fdatasyncSync(fd);
  } finally {
    closeSync(fd);
  }
  renameWhenFree(temporary, path);
  syncDirectory(dirname(path));
}

function replaceFileAsync(path: string, content: Uint8Array): Promise<void> {
  const state = replacements.get(path) ?? { latest: 0, tail: Promise.resolve(), pending: 0 };
  replacements.set(path, state);
  const number = ++state.latest;
  state.pending++;
  const run = async (): Promise<void> => {
    try {
      await replacing.run(async () => {
        if (number === state.latest) await replaceOnThreadPool(path, content, () => number === state.latest);
      });
    } finally {
      if (--state.pending === 0) replacements.delete(path);
    }
  };
  // If a later call supersedes this one, wait for that call, because only then is the new content durable.
  const done = state.tail.then(run, run);
  state.tail = done;
  return done.then(() => (number === state.latest ? undefined : state.tail));
}

/**
 * Each replacement occupies a descriptor and one of the four threads of Node's pool. Without a limit, creating thousands
 * of partitions at once would block all other asynchronous file operations.
 */
const MAX_CONCURRENT_REPLACEMENTS = 3;
const replacing = new Semaphore(MAX_CONCURRENT_REPLACEMENTS);

/** Keeps the existing file if `isLatest` returns false after the write, because a newer replacement has begun. */
async function replaceOnThreadPool(path: string, content: Uint8Array, isLatest: () => boolean): Promise<void> {
  const temporary = `${path}.async.tmp`;
  const fd = await openAsync(temporary, 'w', newFileMode(path));
  try {
    for (let at = 0; at < content.length;) {
      at += (await writeAsync(fd, content, at, content.length - at, at)).bytesWritten;
    }
    await fdatasyncAsync(fd);
  } finally {
    closeSync(fd);
  }
  // The rename is synchronous, so that it cannot overtake a newer replacement. Freeing the blocks of the old file can wait for a
  // busy disk, and an open descriptor defers that to the close. Windows cannot replace an open file.
  const replaced = isWindows ? undefined : await openAsync(path, 'r').catch(() => undefined);
  try {
    if (!isLatest()) {
      rmSync(temporary, { force: true });
      return;
    }
    renameWhenFree(temporary, path);
  } finally {
    if (replaced !== undefined) await closeAsync(replaced);
  }
  await syncDirectoryAsync(dirname(path));
}

async function syncDirectoryAsync(path: string): Promise<void> {
  let directory: number | undefined;
  try {
    directory = await openAsync(path, DIRECTORY_FLAGS);
    await fsyncAsync(directory);
  } catch (error) {
    if (!NO_DIRECTORY_SYNC.includes(systemErrorCode(error) ?? '')) throw error;
  } finally {
    if (directory !== undefined) closeSync(directory);
  }
}

const removing = new Semaphore(1);

/** Removes files one at a time: retention may delete hundreds at once, and reads and syncs need the thread pool too. */
function removeAsync(path: string): Promise<void> {
  return removing.run(() => unlinkIfPresent(path));
}

async function unlinkIfPresent(path: string): Promise<void> {
  try {
    await unlink(path);
  } catch (error) {
    if (systemErrorCode(error) !== 'ENOENT') throw error;
  }
}

function list(path: string): FileEntry[] {
  const entries = readdirSync(path, { withFileTypes: true }).filter(
    (entry) => !(entry.isFile() && isFinderFile(entry.name)),
  );
  return entries.map((entry) => ({
    name: entry.name,
    directory: entry.isSymbolicLink() ? isDirectory(join(path, entry.name)) : entry.isDirectory(),
  }));
}

function isDirectory(path: string): boolean {
  return statSync(path, { throwIfNoEntry: false })?.isDirectory() ?? false;
}

async function volume(path: string): Promise<{ totalBytes: number; usableBytes: number }> {
  return volumeSize(await statfs(path));
}

function usableBytes(path: string): number {
  return volumeSize(statfsSync(path)).usableBytes;
}

export const disk: FileSystem = {
  // Read, write and create without truncating: no string flag means that. Trying 'r+' first would throw for each new file.
  // With O_CREAT, even opening an existing file waits for a frozen file system.
  open: (path) => openFile(path, existsSync(path) ? 'r+' : constants.O_RDWR | constants.O_CREAT),
  openExisting: (path) => openFile(path, 'r+'),
  openReadOnly: (path) => openFile(path, 'r'),
  exists: (path) => existsSync(path),
  sizeOf: (path) => statSync(path, { throwIfNoEntry: false })?.size,
  modifiedMs: (path) => statSync(path).mtimeMs,
  setModifiedMs: (path, timeMs) => utimesSync(path, timeMs / 1000, timeMs / 1000),
  readFile: (path) => readFileSync(path),
  replaceFile,
  replaceFileAsync,
  list,
  makeDirectory: (path) => void mkdirSync(path, { recursive: true, mode: DATA_DIRECTORY_MODE }),
  makePrivate,
  closeToOthers,
  rename: renameWhenFree,
  // In most calls the file is absent, and lstat detects that faster than rm.
  remove: (path) => {
    if (lstatSync(path, { throwIfNoEntry: false }) !== undefined) rmSync(path, { force: true });
  },
  removeAsync,
  removeTree: (path) => rm(path, { recursive: true, force: true }),
  syncDirectory,
  syncDirectoryAsync,
  openVolume,
  volume,
  prefetch,
  usableBytes,
  lock: openDirectoryLocks(libc),
};
