/**
 * The injectable file system interface. Page cache operations take microseconds and are synchronous, so that a decision
 * and its write happen in the same event loop iteration. Operations that wait for the disk return a promise and run on
 * the thread pool. Failures throw the system error with its `code` (ENOSPC, EIO, ...).
 */

/** An open file. Positions and lengths are in bytes. */
export interface FileHandle {
  readonly path: string;
  /** The descriptor for `sendfile`. It is -1 on Windows and simulated disks; responses then copy the bytes through memory. */
  readonly fd: number;
  size(): number;
  /** Writes the buffers consecutively at `position`, retrying short writes. */
  writeSync(buffers: readonly Uint8Array[], position: number): void;
  /** Reads `target.length` bytes at `position` and returns the count, which is lower only at the end of the file. */
  readSync(target: Uint8Array, position: number): number;
  /** Like `readSync`, but on the thread pool: for bytes that may not be in the page cache. */
  read(target: Uint8Array, position: number): Promise<number>;
  /** Loads a range into the page cache outside the event loop, at less cost than `read`. */
  readAhead?(position: number, length: number): Promise<void>;
  truncateSync(length: number): void;
  /** fdatasync on the thread pool. After a failure, unsynced content may be lost, and a second sync does not report it. */
  sync(): Promise<void>;
  /** Blocking fdatasync: only for startup, shutdown and rolling a segment. */
  syncNow(): void;
  close(): void;
}

export interface FileEntry {
  readonly name: string;
  readonly directory: boolean;
}

/** `length` bytes at `from` in the file `source`, and their place at `to` in the file `path`. */
export interface FileRange {
  readonly source: string;
  readonly from: number;
  readonly length: number;
  readonly path: string;
  readonly to: number;
}

/** An exclusive lock on a directory. It does not outlive the process. */
export interface DirectoryLock {
  release(): void;
}

/** The volume that holds a directory. Open it before the writes to be synced, as it may miss earlier failures. */
export interface Volume {
  /**
   * Calls syncfs, which makes every process's writes to the volume durable: contents, lengths and names. Resolves with
   * false and does nothing if syncfs is unavailable or the file system is not known to honor it. Rejects if a write to
   * any file has failed since this volume was opened or last synced. The kernel reports a failure once to each
   * descriptor that was open at the time. A descriptor opened later sees it only if no other has reported it yet.
   */
  sync(): Promise<boolean>;
  /** Whether a directory is on this volume. False for a mount point or a symbolic link to another volume. */
  contains(path: string): boolean;
  close(): void;
}

export interface FileSystem {
  /** Opens for reading and writing, and creates the file if it is absent. */
  open(path: string): FileHandle;
  /** Opens an existing file for reading and writing; throws ENOENT if it is absent. */
  openExisting(path: string): FileHandle;
  /** Opens an existing file for reading only. */
  openReadOnly(path: string): FileHandle;
  exists(path: string): boolean;
  /** Length in bytes, or undefined if there is no such file. */
  sizeOf(path: string): number | undefined;
  /** The file's mtime, in epoch milliseconds. */
  modifiedMs(path: string): number;
  /** Sets the time that `modifiedMs` returns, until the data changes again. */
  setModifiedMs(path: string, timeMs: number): void;
  readFile(path: string): Buffer;
  /**
   * Replaces the file atomically and durably: writes and fsyncs a temporary file, renames it and fsyncs the directory.
   * `mode` defaults to 0o640, or 0o600 in a private directory.
   */
  replaceFile(path: string, content: Uint8Array, mode?: number): void;
  /** Like `replaceFile`, but on the thread pool. */
  replaceFileAsync(path: string, content: Uint8Array): Promise<void>;
  /** Entries of a directory, in no particular order. Omits the regular files `.DS_Store` and `._*`, which macOS creates. */
  list(path: string): FileEntry[];
  /** Creates a directory and its parents, without access for "other" accounts; does nothing if it exists. */
  makeDirectory(path: string): void;
  /**
   * Restricts the directories in `parent` whose names start with `prefix`, and their current and future files, to the
   * owner. Skips anything that this process has no permission to change.
   */
  makePrivate(parent: string, prefix: string): void;
  /**
   * Removes the access of "other" accounts to a directory that this process's account owns. Returns whether it changed
   * the mode, and throws no system error. Only the real disk of a POSIX system has this method.
   */
  closeToOthers?(path: string): boolean;
  rename(from: string, to: string): void;
  /** Removes a file; does nothing if it is absent. */
  remove(path: string): void;
  /**
   * Like `remove`, but on the thread pool, for large files: the kernel takes 0.25 ms per MiB in the page cache, and more if
   * the disk is busy.
   */
  removeAsync(path: string): Promise<void>;
  /** Removes a directory with its content on the thread pool; does nothing if it is absent. */
  removeTree(path: string): Promise<void>;
  /** Makes creations, renames and removals in a directory durable. */
  syncDirectory(path: string): void;
  /** Like `syncDirectory`, but on the thread pool. */
  syncDirectoryAsync(path: string): Promise<void>;
  openVolume(path: string): Volume;
  /** The size of the volume, and how many bytes this process may still write there. */
  volume(path: string): Promise<{ totalBytes: number; usableBytes: number }>;
  /** The `usableBytes` of `volume`, synchronously. */
  usableBytes(path: string): number;
  /** Locks a directory; throws a SluiceError DIRECTORY_LOCKED if another process or this one has locked it already. */
  lock(directory: string): DirectoryLock;
  /**
   * In a log directory on a slow disk, a synchronous change may still be pending when its call returns. This is
   * invisible to later calls on that directory. Call this method before another disk, thread or node relies on the
   * changes to `path`. It returns undefined if they are complete, or else a promise after which to call it again.
   * Throws if they failed.
   */
  pendingChanges?(path: string): Promise<void> | undefined;
  /**
   * Resolves once synchronous reads of a directory (with `files`, also of its small files) are unlikely to block on the
   * disk. Never rejects.
   */
  prefetch?(directory: string, what: 'names' | 'files'): Promise<void>;
  /**
   * Copies a range to another file in the same log directory and fsyncs that file, in a file thread. Creates the file if it is absent.
   * Returns undefined and does nothing if there are no file threads.
   */
  copyRange?(range: FileRange): Promise<void> | undefined;
  /** Whether names such as `aux.log` refer to devices, as on Windows. */
  readonly reservesDeviceNames?: boolean;
}
