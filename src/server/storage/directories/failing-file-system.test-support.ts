/** A file system for tests that throws errors from chosen operations on the real disk. */
import type { FileHandle, FileSystem } from '../../../common/base/files/file-system.ts';
import { disk as realDisk } from '../../system/files/disk.ts';

export type Operation =
  'open' | 'write' | 'truncate' | 'sync' | 'read' | 'rename' | 'remove' | 'removeAsync' | 'replace';

export interface Fault {
  readonly operation: Operation;
  /** Applies to files whose path ends with this. */
  readonly suffix: string;
  readonly code: string;
  /** For a write: how many bytes reach the disk before the error. */
  readonly shortBytes?: number;
}

export interface FailingDisk {
  readonly fileSystem: FileSystem;
  /** Active faults. Tests add and remove them. */
  readonly faults: Fault[];
  /** All operations so far, as `operation path`. */
  readonly operations: string[];
  /** Every operation after this many fails. */
  maxOperations: number;
}

function systemError(code: string): Error {
  return Object.assign(new Error(`${code}: injected`), { code });
}

/** Records an operation and returns its fault. */
type Check = (operation: Operation, path: string) => Fault | undefined;
/** The same, but throws the fault's error. */
type Guard = (operation: Operation, path: string) => void;

export function failingDisk(inner: FileSystem = realDisk): FailingDisk {
  const faults: Fault[] = [];
  const operations: string[] = [];
  const state = { maxOperations: Number.POSITIVE_INFINITY };
  const check: Check = (operation, path) => {
    operations.push(`${operation} ${path}`);
    if (operations.length > state.maxOperations) return { operation, suffix: '', code: 'EIO' };
    return faults.find((fault) => fault.operation === operation && path.endsWith(fault.suffix));
  };
  return Object.assign(state, { fileSystem: failingFileSystem(inner, check), faults, operations });
}

function failingFileSystem(disk: FileSystem, check: Check): FileSystem {
  const guard: Guard = (operation, path) => {
    const fault = check(operation, path);
    if (fault !== undefined) throw systemError(fault.code);
  };
  return {
    ...boundMethodsOf(disk),
    open: (path) => {
      guard('open', path);
      return failingHandle(disk.open(path), check, guard);
    },
    openExisting: (path) => {
      guard('open', path);
      return failingHandle(disk.openExisting(path), check, guard);
    },
    openReadOnly: (path) => {
      guard('open', path);
      return failingHandle(disk.openReadOnly(path), check, guard);
    },
    remove: (path) => {
      guard('remove', path);
      disk.remove(path);
    },
    removeAsync: async (path) => {
      guard('removeAsync', path);
      await disk.removeAsync(path);
    },
    rename: (from, to) => {
      guard('rename', from);
      disk.rename(from, to);
    },
    replaceFile: (path, content) => {
      guard('replace', path);
      disk.replaceFile(path, content);
    },
    replaceFileAsync: async (path, content) => {
      guard('replace', path);
      await disk.replaceFileAsync(path, content);
    },
  };
}

/** A simulated disk has its methods in its class, so spreading it would lose them. */
function boundMethodsOf(disk: FileSystem): FileSystem {
  const names = Object.keys(realDisk) as (keyof FileSystem)[];
  const bind = (method: unknown) => (typeof method === 'function' ? method.bind(disk) : method);
  return { ...disk, ...Object.fromEntries(names.map((name) => [name, bind(disk[name])])) };
}

function failingHandle(inner: FileHandle, check: Check, guard: Guard): FileHandle {
  return {
    path: inner.path,
    fd: inner.fd,
    size: () => inner.size(),
    writeSync: (buffers, position) => {
      const fault = check('write', inner.path);
      if (fault === undefined) return inner.writeSync(buffers, position);
      const all = Buffer.concat(buffers);
      if (fault.shortBytes !== undefined) inner.writeSync([all.subarray(0, fault.shortBytes)], position);
      throw systemError(fault.code);
    },
    readSync: (target, position) => {
      guard('read', inner.path);
      return inner.readSync(target, position);
    },
    read: async (target, position) => {
      guard('read', inner.path);
      return inner.read(target, position);
    },
    truncateSync: (length) => {
      guard('truncate', inner.path);
      inner.truncateSync(length);
    },
    sync: async () => {
      guard('sync', inner.path);
      await inner.sync();
    },
    syncNow: () => {
      guard('sync', inner.path);
      inner.syncNow();
    },
    close: () => inner.close(),
  };
}
