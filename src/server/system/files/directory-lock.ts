/**
 * Exclusive locks on data directories, so that two brokers never use the same one. There are three:
 * - an fcntl lock on `.lock` if libc is available. Apache Kafka takes the same lock.
 * - a `.lock.owner` file with the process id, which also works without libc. It is taken over if its process is gone.
 * - a set of locked directories in memory, because the other two do not exclude a second lock by the same process.
 */
import {
  closeSync,
  constants,
  copyFileSync,
  linkSync,
  openSync,
  readFileSync,
  realpathSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { SluiceError, systemErrorCode } from '../../../common/base/errors.ts';
import type { DirectoryLock } from '../../../common/base/files/file-system.ts';
import type { Libc } from '../process/libc.ts';
import { holdMark, isRunning, newMarkName, startTimeOf, usesMarks } from '../process/process-identity.ts';
import { DATA_FILE_MODE } from './data-modes.ts';

/** Directories that this process has locked, by real path. */
const lockedPaths = new Set<string>();
const TAKEOVER_ATTEMPTS = 3;
const DISK_FULL: readonly (string | undefined)[] = ['ENOSPC', 'EDQUOT'];

/** Returns the `lock` function of a FileSystem. Without `libc` there are only owner files. */
export function openDirectoryLocks(libc: Libc | undefined): (directory: string) => DirectoryLock {
  return (directory) => {
    const path = realpathSync(directory);
    if (lockedPaths.has(path)) throw lockedError(path, 'this process');
    const processIdentity = usesMarks ? newMarkName() : startTimeOf(process.pid);
    const descriptor = usesMarks ? holdMark(join(path, processIdentity)) : libc && takeFileLock(libc, path);
    try {
      takeOwnerFile(path, processIdentity);
    } catch (error) {
      // On a full disk the owner file cannot be written. The fcntl lock alone still excludes most other processes.
      if (libc === undefined || !DISK_FULL.includes(systemErrorCode(error))) {
        if (descriptor !== undefined) closeSync(descriptor);
        throw error;
      }
    }
    lockedPaths.add(path);
    return { release: () => release(path, descriptor) };
  };
}

function release(path: string, descriptor: number | undefined): void {
  if (!lockedPaths.delete(path)) return;
  try {
    rmSync(ownerPath(path), { force: true });
  } catch {
    // A failed disk must not fail the shutdown. The next process takes over the stale file.
  }
  // Closing the descriptor releases the fcntl lock or the mark. The empty `.lock` file stays, as in Kafka.
  if (descriptor !== undefined) closeSync(descriptor);
}

function takeFileLock(libc: Libc, path: string): number {
  const descriptor = openSync(join(path, '.lock'), 'a+', DATA_FILE_MODE);
  if (libc.lockFile(descriptor) === 0) return descriptor;
  const holder = libc.lockHolder(descriptor);
  closeSync(descriptor);
  throw lockedError(path, holder === undefined ? 'another process' : `process ${holder}`);
}

/**
 * `link` fails if the name exists, so only one of several processes succeeds. To take over a stale file, it is renamed and
 * read again: another process may have replaced it in the meantime, and then its file is put back.
 */
function takeOwnerFile(path: string, processIdentity: string): void {
  const owner = ownerPath(path);
  const candidate = `${owner}.${process.pid}`;
  try {
    writeFileSync(candidate, ownerText(process.pid, path, processIdentity), { mode: DATA_FILE_MODE });
    for (let attempt = 0; attempt < TAKEOVER_ATTEMPTS; attempt++) {
      if (tryLink(candidate, owner)) return;
      const holder = liveOwner(owner, path)?.pid;
      if (holder !== undefined) throw lockedError(path, `process ${holder}`);
      discardStale(owner, path);
    }
  } finally {
    rmSync(candidate, { force: true });
  }
  throw lockedError(path, 'another process');
}

function discardStale(owner: string, path: string): void {
  const aside = `${owner}.stale.${process.pid}`;
  try {
    renameSync(owner, aside);
  } catch (error) {
    if (systemErrorCode(error) === 'ENOENT') return;
    throw error;
  }
  const holder = liveOwner(aside, path)?.pid;
  if (holder !== undefined) tryLink(aside, owner);
  rmSync(aside, { force: true });
  if (holder !== undefined) throw lockedError(path, `process ${holder}`);
}

/** Errors of `link` on file systems without hard links (FAT, some FUSE mounts). Windows reports EISDIR. */
const NO_HARD_LINKS: readonly (string | undefined)[] = ['EPERM', 'ENOTSUP', 'EOPNOTSUPP', 'ENOSYS', 'EMLINK', 'EISDIR'];

function tryLink(from: string, to: string): boolean {
  try {
    linkSync(from, to);
    return true;
  } catch (error) {
    if (!NO_HARD_LINKS.includes(systemErrorCode(error))) return falseIfExists(error);
  }
  try {
    copyFileSync(from, to, constants.COPYFILE_EXCL);
    return true;
  } catch (error) {
    return falseIfExists(error);
  }
}

function falseIfExists(error: unknown): false {
  if (systemErrorCode(error) === 'EEXIST') return false;
  throw error;
}

/** The content of an owner file. */
export function ownerText(pid: number, directory: string, processIdentity: string = startTimeOf(pid)): string {
  return `${pid} ${processIdentity} ${identityOf(directory)}\n`;
}

/** The Sluice process that holds the directory lock, if any. */
export function lockOwner(directory: string): number | undefined {
  return liveOwner(ownerPath(directory), directory)?.pid;
}

/** Device and inode: a renamed directory keeps them, a copy has others. */
function identityOf(directory: string): string {
  const { dev, ino } = statSync(directory, { bigint: true });
  return `${dev}:${ino}`;
}

/**
 * The process in an owner file, if it is still alive. Undefined for a file that was copied together with
 * its directory. The identity of the directory is missing in files of earlier releases.
 */
export function liveOwner(file: string, directory: string): { pid: number; processIdentity: string } | undefined {
  let text: string;
  try {
    text = readFileSync(file, 'utf8');
  } catch (error) {
    if (systemErrorCode(error) === 'ENOENT') return undefined;
    throw error;
  }
  const [pidText, processIdentity = '', identity] = text.trimEnd().split(' ');
  if (identity !== undefined && identity !== identityOf(directory)) return undefined;
  const pid = Number(pidText);
  if (!Number.isInteger(pid) || pid <= 0) return undefined;
  return isRunning(pid, processIdentity, directory) ? { pid, processIdentity } : undefined;
}

function ownerPath(path: string): string {
  return join(path, '.lock.owner');
}

function lockedError(path: string, holder: string): SluiceError {
  return new SluiceError('DIRECTORY_LOCKED', `data directory ${path} is in use by ${holder}`, {
    remedy: 'Stop the other broker, or give this one its own data directory (log.dirs).',
  });
}
