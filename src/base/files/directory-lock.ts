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
import { SluiceError, systemErrorCode } from '../errors.ts';
import type { Libc } from '../process/libc.ts';
import type { DirectoryLock } from './file-system.ts';

/** Directories that this process has locked, by real path. */
const lockedPaths = new Set<string>();
const TAKEOVER_ATTEMPTS = 3;
const DISK_FULL: readonly (string | undefined)[] = ['ENOSPC', 'EDQUOT'];

/** Returns the `lock` function of a FileSystem. Without `libc` there are only owner files. */
export function openDirectoryLocks(libc: Libc | undefined): (directory: string) => DirectoryLock {
  return (directory) => {
    const path = realpathSync(directory);
    if (lockedPaths.has(path)) throw lockedError(path, 'this process');
    const descriptor = libc === undefined ? undefined : takeFileLock(libc, path);
    try {
      takeOwnerFile(path);
    } catch (error) {
      // On a full disk the owner file cannot be written. The fcntl lock alone still excludes most other processes.
      if (descriptor === undefined || !DISK_FULL.includes(systemErrorCode(error))) {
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
    // A failed disk must not fail the shutdown. The next process takes over the file of one that has ended.
  }
  // Closing the descriptor releases the fcntl lock. The empty `.lock` file stays, as in Kafka.
  if (descriptor !== undefined) closeSync(descriptor);
}

function takeFileLock(libc: Libc, path: string): number {
  const descriptor = openSync(join(path, '.lock'), 'a+', 0o644);
  if (libc.lockFile(descriptor) === 0) return descriptor;
  const holder = libc.lockHolder(descriptor);
  closeSync(descriptor);
  throw lockedError(path, holder === undefined ? 'another process' : `process ${holder}`);
}

/**
 * `link` fails if the name exists, so only one of several processes succeeds. To take over a stale file, it is renamed and
 * read again: another process may have replaced it in the meantime, and then its file is put back.
 */
function takeOwnerFile(path: string): void {
  const owner = ownerPath(path);
  const candidate = `${owner}.${process.pid}`;
  try {
    writeFileSync(candidate, ownerText(process.pid, path));
    for (let attempt = 0; attempt < TAKEOVER_ATTEMPTS; attempt++) {
      if (tryLink(candidate, owner)) return;
      const holder = liveOwner(owner, path);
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
  const holder = liveOwner(aside, path);
  if (holder !== undefined) tryLink(aside, owner);
  rmSync(aside, { force: true });
  if (holder !== undefined) throw lockedError(path, `process ${holder}`);
}

/** Errors of `link` on file systems without hard links (FAT, some FUSE mounts). */
const NO_HARD_LINKS: readonly (string | undefined)[] = ['EPERM', 'ENOTSUP', 'EOPNOTSUPP', 'ENOSYS', 'EMLINK'];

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
export function ownerText(pid: number, directory: string): string {
  return `${pid} ${startedAt(pid)} ${identityOf(directory)}\n`;
}

/** The process of Sluice that has locked the directory, if there is one. */
export function lockOwner(directory: string): number | undefined {
  return liveOwner(ownerPath(directory), directory);
}

/** Device and inode: a renamed directory keeps them, a copy has others. */
function identityOf(directory: string): string {
  const { dev, ino } = statSync(directory, { bigint: true });
  return `${dev}:${ino}`;
}

/**
 * The process id in an owner file, if that process is still alive. Undefined for a file that was copied together with
 * its directory. The identity of the directory is missing in files of earlier releases.
 */
export function liveOwner(file: string, directory: string): number | undefined {
  let text: string;
  try {
    text = readFileSync(file, 'utf8');
  } catch (error) {
    if (systemErrorCode(error) === 'ENOENT') return undefined;
    throw error;
  }
  const [pidText, started, identity] = text.trimEnd().split(' ');
  if (identity !== undefined && identity !== identityOf(directory)) return undefined;
  const pid = Number(pidText);
  if (!Number.isInteger(pid) || pid <= 0 || !isAlive(pid)) return undefined;
  return (started ?? '') === startedAt(pid) ? pid : undefined;
}

function isAlive(pid: number): boolean {
  try {
    process.kill(pid, 0);
  } catch (error) {
    return systemErrorCode(error) === 'EPERM';
  }
  // A zombie still accepts signals until its parent reads its exit code, but it has no open files.
  return !DEAD_STATES.includes(statFields(pid)[STATE_FIELD] ?? '');
}

const STATE_FIELD = 0;
const START_TIME_FIELD = 19;
const DEAD_STATES: readonly string[] = ['Z', 'X', 'x'];

/** The start time of a process in clock ticks since boot, to detect reused process ids. Empty without /proc. */
function startedAt(pid: number): string {
  return statFields(pid)[START_TIME_FIELD] ?? '';
}

/** The fields of /proc/<pid>/stat from the third on (the second, the name, may contain spaces); empty without /proc. */
function statFields(pid: number): readonly string[] {
  try {
    const stat = readFileSync(`/proc/${pid}/stat`, 'latin1');
    return stat.slice(stat.lastIndexOf(')') + 2).split(' ');
  } catch {
    return [];
  }
}

function ownerPath(path: string): string {
  return join(path, '.lock.owner');
}

function lockedError(path: string, holder: string): SluiceError {
  return new SluiceError('DIRECTORY_LOCKED', `data directory ${path} is in use by ${holder}`, {
    remedy: 'Stop the other broker, or give this one its own data directory (log.dirs).',
  });
}
