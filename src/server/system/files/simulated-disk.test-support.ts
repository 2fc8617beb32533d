/**
 * An in-memory disk for simulations, with faults and power losses that are reproducible from a seed. It outlives the
 * simulated processes that use it: `boot` returns the FileSystem of a new process, `kill` ends the process and keeps
 * everything that it wrote, and `losePower` keeps synced content and a random part of the rest. The caller decides when
 * asynchronous operations complete.
 */
import { SluiceError } from '../../../common/base/errors.ts';
import type {
  DirectoryLock,
  FileEntry,
  FileHandle,
  FileSystem,
  Volume,
} from '../../../common/base/files/file-system.ts';
import type { Random } from '../../../common/base/random.ts';
import { type CallResult, type FileThreads, performCall } from '../file-threads/file-call.ts';
import { isDeviceName } from './file-names.ts';
import {
  type NameChange,
  NameJournal,
  SimulatedDirectory,
  type SimulatedNode,
} from './simulated-directory.test-support.ts';
import { type CrashMode, SimulatedFile } from './simulated-file.test-support.ts';
import { windowsFiles } from './windows-files.ts';

export type { CrashMode } from './simulated-file.test-support.ts';

export type DiskOperation = 'read' | 'write' | 'truncate' | 'sync' | 'create' | 'rename' | 'remove' | 'list';

/** The error that an operation fails with. */
export interface DiskFault {
  readonly code: string;
  /** For writes: the number of bytes that are written before the error. */
  readonly shortBytes?: number;
}

/**
 * macOS and Windows file names are case-insensitive. Windows also rejects device names, cannot rename a directory that
 * contains an open file, cannot replace a directory or an open file, keeps a deleted file's name until it is closed,
 * and syncs only writable files.
 */
export type DiskRules = 'linux' | 'macos' | 'windows';

export interface SimulatedDiskOptions {
  /** Default: the variable SLUICE_TEST_DISK, or `linux`. */
  readonly rules?: DiskRules;
  readonly random: Random;
  /** Which unsynced changes survive a power loss; default `journal`. */
  readonly mode?: CrashMode;
  /** The time for modification times, in milliseconds since the epoch; default always 0. */
  readonly nowMs?: () => number;
  /** Space for file content; default 1 TiB. */
  readonly capacityBytes?: number;
  /** Asynchronous operations wait for `completePending`. By default they complete in the next microtask. */
  readonly delaysAsync?: boolean;
}

const DEFAULT_CAPACITY_BYTES = 2 ** 40;

/** The simulated disk has POSIX paths on every host, but on Windows `node:path` adds backslashes and a drive letter. */
function posixPath(path: string): string {
  return process.platform === 'win32' ? path.replace(/^[a-z]:/i, '').replaceAll('\\', '/') : path;
}

export class SimulatedDisk {
  /** Called before each operation; a returned fault makes the operation fail. */
  fault: ((operation: DiskOperation, path: string) => DiskFault | undefined) | undefined;
  /** Called for each asynchronous sync of a file, which then also waits for the returned promise. */
  syncDelay: ((path: string) => Promise<void> | undefined) | undefined;
  /** Mutable, so that a test can fill the disk and make room again. */
  capacityBytes: number;
  /** The number of changes and syncs so far. */
  operations = 0;
  /** The process dies during the operation with this number. Later operations fail. */
  crashAt = Number.POSITIVE_INFINITY;
  usedBytes = 0;
  readonly mode: CrashMode;
  readonly rules: DiskRules;
  /** Mutable, so that a test can use its own seed for each step. */
  random: Random;
  readonly nowMs: () => number;
  readonly #delaysAsync: boolean;
  #root = new SimulatedDirectory();
  #journal: NameJournal;
  #pending: (() => void)[] = [];
  #process: SimulatedProcess | undefined;
  #failingPaths = new Map<string, string>();

  constructor(options: SimulatedDiskOptions) {
    this.rules = options.rules ?? (process.env['SLUICE_TEST_DISK'] as DiskRules | undefined) ?? 'linux';
    if (!['linux', 'macos', 'windows'].includes(this.rules)) throw new Error(`no disk has the rules of ${this.rules}`);
    this.random = options.random;
    this.mode = options.mode ?? 'journal';
    this.nowMs = options.nowMs ?? (() => 0);
    this.capacityBytes = options.capacityBytes ?? DEFAULT_CAPACITY_BYTES;
    this.#delaysAsync = options.delaysAsync ?? false;
    this.#journal = new NameJournal(this.mode);
  }

  /** Starts a process and returns its FileSystem. Kills the previous process. */
  boot(): FileSystem {
    const files = this.bootPlain();
    return this.rules === 'windows' ? windowsFiles(files, this.#threadsOf(files)) : files;
  }

  #threadsOf(files: FileSystem): Pick<FileThreads, 'start'> {
    return {
      start: (call, onDone) => {
        let result: CallResult | undefined;
        const wait = (): void => {
          if (result !== undefined) return;
          try {
            result = { value: performCall(call, files) };
          } catch (error) {
            result = { error: error as Error };
          }
          onDone(result);
        };
        const delay = call.kind === 'sync' ? this.syncDelay?.(posixPath(call.file.path)) : undefined;
        void (delay?.then(() => this.waitForCompletion()) ?? this.waitForCompletion()).then(wait);
        return { wait };
      },
    };
  }

  /** Like `boot`, but without the layer that a broker adds on Windows. */
  bootPlain(): FileSystem {
    this.kill();
    this.#process = new SimulatedProcess(this);
    return this.#process;
  }

  /** Whether the process of the last `boot` is alive. */
  get isUp(): boolean {
    return this.#process?.alive ?? false;
  }

  /** Kills the process (kill -9): all its later operations fail. Its writes stay in the page cache. */
  kill(): void {
    if (this.#process !== undefined) this.#process.alive = false;
    this.crashAt = Number.POSITIVE_INFINITY;
    this.completePending();
  }

  /** Kills the process and drops a random part of everything that was not synced. */
  losePower(): void {
    this.kill();
    this.#journal.settle(this.random);
    this.usedBytes = 0;
    this.#root = this.#survivor(this.#root);
    this.#journal = new NameJournal(this.mode);
  }

  #survivor(lost: SimulatedDirectory): SimulatedDirectory {
    const directory = new SimulatedDirectory();
    for (const [name, node] of lost.durable) {
      const survivor = node instanceof SimulatedDirectory ? this.#survivor(node) : this.#survivingFile(node);
      directory.entries.set(name, survivor);
      directory.durable.set(name, survivor);
    }
    return directory;
  }

  #survivingFile(lost: SimulatedFile): SimulatedFile {
    const file = new SimulatedFile(lost.modifiedMs, lost.survivor(this.random, this.mode));
    this.usedBytes += file.length;
    return file;
  }

  /** Makes every operation below `path` fail with `code`. With EROFS (read-only), only changes fail. */
  failBelow(path: string, code: string): void {
    this.#failingPaths.set(posixPath(path), code);
  }

  /** Ends the effect of `failBelow` for the same path. */
  heal(path: string): void {
    this.#failingPaths.delete(posixPath(path));
  }

  /** Completes all pending asynchronous operations, or `count` random ones. */
  completePending(count = Number.POSITIVE_INFINITY): void {
    if (count >= this.#pending.length) {
      const pending = this.#pending;
      this.#pending = [];
      for (const complete of pending) complete();
      return;
    }
    for (let done = 0; done < count; done++) this.#pending.splice(this.random.below(this.#pending.length), 1)[0]!();
  }

  /** Drops the pending asynchronous operations, because the process that waits for them is dead. */
  dropPending(): void {
    this.#pending = [];
  }

  /** The number of pending asynchronous operations. */
  get pending(): number {
    return this.#pending.length;
  }

  /** For `SimulatedProcess`: resolves when an asynchronous operation may complete. */
  waitForCompletion(): Promise<void> {
    return this.#delaysAsync ? new Promise((resolve) => this.#pending.push(resolve)) : Promise.resolve();
  }

  /** For `SimulatedProcess`: the fault that an operation meets, if any. */
  faultOf(operation: DiskOperation, hostPath: string): DiskFault | undefined {
    const path = posixPath(hostPath);
    for (const [prefix, code] of this.#failingPaths) {
      if (!path.startsWith(prefix)) continue;
      if (code !== 'EROFS' || (operation !== 'read' && operation !== 'list')) return { code };
    }
    return this.fault?.(operation, path);
  }

  get journal(): NameJournal {
    return this.#journal;
  }

  /** For `SimulatedProcess`: makes everything durable. */
  settleAll(): void {
    this.#journal.commitAll();
    settleFiles(this.#root);
  }

  /** The spelling that a name has in a directory. */
  storedName({ entries }: SimulatedDirectory, name: string): string {
    if (this.rules === 'linux' || entries.has(name)) return name;
    return entries.keys().find((each) => each.toLowerCase() === name.toLowerCase()) ?? name;
  }

  /** The file or directory at an absolute path. */
  find(hostPath: string): SimulatedNode | undefined {
    const path = posixPath(hostPath);
    let node: SimulatedNode | undefined = this.#root;
    for (let from = 1; from <= path.length;) {
      if (!(node instanceof SimulatedDirectory)) return undefined;
      const slash = path.indexOf('/', from);
      const end = slash < 0 ? path.length : slash;
      if (end > from) node = node.entries.get(this.storedName(node, path.slice(from, end)));
      from = end + 1;
    }
    return node;
  }
}

function settleFiles(directory: SimulatedDirectory): void {
  for (const node of directory.entries.values()) {
    if (node instanceof SimulatedDirectory) settleFiles(node);
    else node.settle(node.changes);
  }
}

function systemError(code: string, path: string): Error {
  return Object.assign(new Error(`${code}: simulated, '${path}'`), { code });
}

/** The FileSystem of one simulated process. All operations fail once the process is dead. */
class SimulatedProcess implements FileSystem {
  alive = true;
  readonly #disk: SimulatedDisk;
  /** Only on Windows. */
  readonly #openCounts = new Map<SimulatedFile, number>();
  readonly #removedAtClose = new WeakMap<SimulatedFile, string>();
  readonly #locks = new Set<string>();
  /** Pending asynchronous replacements by path. Only the latest of each path takes effect. */
  readonly #replacements = new Map<string, { latest: number; tail: Promise<void> }>();

  constructor(disk: SimulatedDisk) {
    this.#disk = disk;
  }

  /** Called before each operation. Throws if the process is dead or the operation fails; returns the fault of a short write. */
  begin(operation: DiskOperation, path: string): DiskFault | undefined {
    if (!this.alive) throw systemError('EIO', path);
    const fault = this.#disk.faultOf(operation, path);
    if (fault !== undefined && fault.shortBytes === undefined) throw systemError(fault.code, path);
    return fault;
  }

  /** Counts an operation, and kills the process at `crashAt`. Called after a change and before the effect of a sync. */
  countOperation(path: string): void {
    if (++this.#disk.operations < this.#disk.crashAt) return;
    this.alive = false;
    throw systemError('EIO', path);
  }

  waitForCompletion(): Promise<void> {
    return this.#disk.waitForCompletion();
  }

  syncDelay(path: string): Promise<void> | undefined {
    return this.#disk.syncDelay?.(posixPath(path));
  }

  get nowMs(): number {
    return this.#disk.nowMs();
  }

  /** How many of `bytes` more bytes fit on the disk. */
  capacity(bytes: number): number {
    return Math.max(0, Math.min(bytes, this.#disk.capacityBytes - this.#disk.usedBytes));
  }

  addUsedBytes(bytes: number): void {
    this.#disk.usedBytes += bytes;
  }

  random(bound: number): number {
    return this.#disk.random.below(bound);
  }

  open(path: string): FileHandle {
    const node = this.#disk.find(path);
    if (node === undefined) return new SimulatedHandle(this, path, this.#create(path));
    this.begin('read', path);
    if (node instanceof SimulatedDirectory) throw systemError('EISDIR', path);
    return new SimulatedHandle(this, path, node);
  }

  #create(path: string): SimulatedFile {
    this.begin('create', path);
    const { directory, name } = this.#resolve(path);
    if (this.capacity(1) === 0) throw systemError('ENOSPC', path);
    const file = new SimulatedFile(this.nowMs);
    this.#disk.journal.change({ to: { directory, name, node: file } });
    this.countOperation(path);
    return file;
  }

  #resolve(hostPath: string): { directory: SimulatedDirectory; name: string } {
    const path = posixPath(hostPath);
    const slash = path.lastIndexOf('/');
    const directory = this.#disk.find(path.slice(0, slash) || '/');
    if (directory === undefined) throw systemError('ENOENT', path);
    if (!(directory instanceof SimulatedDirectory)) throw systemError('ENOTDIR', path);
    const name = path.slice(slash + 1);
    if (this.isWindows && (isDeviceName(name) || /[<>:"|?*]|[. ]$/.test(name))) throw systemError('EINVAL', path);
    return { directory, name: this.#disk.storedName(directory, name) };
  }

  get isWindows(): boolean {
    return this.#disk.rules === 'windows';
  }

  noteOpen(file: SimulatedFile, path: string): void {
    if (this.#removedAtClose.has(file)) throw systemError('EPERM', path);
    if (this.isWindows) this.#openCounts.set(file, (this.#openCounts.get(file) ?? 0) + 1);
  }

  noteClose(file: SimulatedFile): void {
    const count = this.#openCounts.get(file) ?? 0;
    if (count > 1) this.#openCounts.set(file, count - 1);
    else this.#openCounts.delete(file);
    const path = this.#removedAtClose.get(file);
    if (count !== 1 || path === undefined || !this.alive) return;
    this.addUsedBytes(-file.length);
    this.#disk.journal.change({ from: this.#resolve(path) });
  }

  #isInUse(node: SimulatedNode | undefined): boolean {
    if (node === undefined || !this.isWindows) return false;
    return node instanceof SimulatedFile
      ? this.#openCounts.has(node)
      : node.entries.values().some((each) => this.#isInUse(each));
  }

  openExisting(path: string): FileHandle {
    return new SimulatedHandle(this, path, this.#file('read', path));
  }

  openReadOnly(path: string): FileHandle {
    return new SimulatedHandle(this, path, this.#file('read', path), { maySync: !this.isWindows });
  }

  #file(operation: DiskOperation, path: string): SimulatedFile {
    this.begin(operation, path);
    const node = this.#disk.find(path);
    if (node === undefined) throw systemError('ENOENT', path);
    if (node instanceof SimulatedDirectory) throw systemError('EISDIR', path);
    return node;
  }

  exists(path: string): boolean {
    return this.alive && this.#disk.find(path) !== undefined;
  }

  sizeOf(path: string): number | undefined {
    this.begin('read', path);
    const node = this.#disk.find(path);
    return node instanceof SimulatedFile ? node.length : undefined;
  }

  modifiedMs(path: string): number {
    return this.#file('read', path).modifiedMs;
  }

  setModifiedMs(path: string, timeMs: number): void {
    this.#file('write', path).modifiedMs = timeMs;
    this.countOperation(path);
  }

  readFile(path: string): Buffer {
    return this.#file('read', path).content();
  }

  replaceFile(path: string, content: Uint8Array): void {
    const pending = this.#replacements.get(posixPath(path));
    if (pending !== undefined) pending.latest++;
    const temporary = `${path}.tmp`;
    this.#writeTemporary(temporary, content).syncNow();
    this.rename(temporary, path);
    this.syncDirectory(parentOf(path));
  }

  #writeTemporary(path: string, content: Uint8Array): FileHandle {
    const file = this.open(path);
    // Its callers never close it.
    this.noteClose(this.#disk.find(path) as SimulatedFile);
    if (file.size() > 0) file.truncateSync(0);
    file.writeSync([content], 0);
    return file;
  }

  replaceFileAsync(path: string, content: Uint8Array): Promise<void> {
    const state = this.#replacements.get(posixPath(path)) ?? { latest: 0, tail: Promise.resolve() };
    this.#replacements.set(posixPath(path), state);
    const number = ++state.latest;
    const run = (): Promise<void> => this.#replaceInSteps(path, content, () => number === state.latest);
    const done = state.tail.then(run, run);
    state.tail = done;
    // As in disk.ts, a superseded call waits for the call that supersedes it.
    return done.then(() => (number === state.latest ? undefined : state.tail));
  }

  async #replaceInSteps(path: string, content: Uint8Array, isLatest: () => boolean): Promise<void> {
    if (!isLatest()) return;
    const temporary = `${path}.async.tmp`;
    await this.waitForCompletion();
    const file = this.#writeTemporary(temporary, content);
    await file.sync();
    if (!isLatest()) {
      this.remove(temporary);
      return;
    }
    this.rename(temporary, path);
    await this.waitForCompletion();
    this.syncDirectory(parentOf(path));
  }

  list(path: string): FileEntry[] {
    this.begin('list', path);
    const directory = this.#disk.find(path);
    if (directory === undefined) throw systemError('ENOENT', path);
    if (!(directory instanceof SimulatedDirectory)) throw systemError('ENOTDIR', path);
    return Array.from(directory.entries, ([name, node]) => ({ name, directory: node instanceof SimulatedDirectory }));
  }

  makeDirectory(path: string): void {
    const known = this.#disk.find(path);
    if (known instanceof SimulatedDirectory) return;
    if (known !== undefined) throw systemError('EEXIST', path);
    const parent = parentOf(path);
    this.makeDirectory(parent);
    this.begin('create', path);
    const node = new SimulatedDirectory();
    this.#disk.journal.change({ to: { ...this.#resolve(path), node } });
    this.countOperation(path);
  }

  rename(from: string, to: string): void {
    this.begin('rename', from);
    const source = this.#resolve(from);
    const node = source.directory.entries.get(source.name);
    if (node === undefined) throw systemError('ENOENT', from);
    const target = this.#resolve(to);
    const replaced = target.directory.entries.get(target.name);
    const isBusy = node instanceof SimulatedFile ? this.#removedAtClose.has(node) : this.#isInUse(node);
    if (isBusy || this.#isInUse(replaced) || (this.isWindows && replaced instanceof SimulatedDirectory))
      throw systemError('EPERM', from);
    if (replaced instanceof SimulatedDirectory && replaced.entries.size > 0) throw systemError('ENOTEMPTY', to);
    if (replaced instanceof SimulatedFile) this.addUsedBytes(-replaced.length);
    this.#disk.journal.change({ from: source, to: { ...target, node } });
    this.countOperation(from);
  }

  remove(path: string): void {
    this.begin('remove', path);
    const node = this.#disk.find(path);
    if (node === undefined) return;
    if (node instanceof SimulatedDirectory) throw systemError('EISDIR', path);
    this.#unlink(path, node);
  }

  async removeAsync(path: string): Promise<void> {
    await this.waitForCompletion();
    this.remove(path);
  }

  #unlink(path: string, node: SimulatedNode): void {
    if (this.#isInUse(node)) {
      if (node instanceof SimulatedDirectory) throw systemError('ENOTEMPTY', path);
      this.#removedAtClose.set(node, path);
      return;
    }
    if (node instanceof SimulatedFile) this.addUsedBytes(-node.length);
    this.#disk.journal.change({ from: this.#resolve(path) });
    this.countOperation(path);
  }

  async removeTree(path: string): Promise<void> {
    await this.waitForCompletion();
    this.#removeAll(path);
  }

  #removeAll(path: string): void {
    this.begin('remove', path);
    const node = this.#disk.find(path);
    if (node === undefined) return;
    if (node instanceof SimulatedDirectory)
      for (const name of [...node.entries.keys()]) this.#removeAll(`${path}/${name}`);
    this.#unlink(path, node);
  }

  syncDirectory(path: string): void {
    this.#syncDirectory(path);
  }

  #syncDirectory(path: string, among?: ReadonlySet<NameChange>): void {
    this.begin('sync', path);
    const directory = this.#disk.find(path);
    if (!(directory instanceof SimulatedDirectory)) throw systemError('ENOENT', path);
    this.countOperation(path);
    this.#disk.journal.commit(directory, among);
  }

  async syncDirectoryAsync(path: string): Promise<void> {
    // A sync covers only the changes that were made before it began.
    const { pending } = this.#disk.journal;
    await this.waitForCompletion();
    this.#syncDirectory(path, pending);
  }

  openVolume(path: string): Volume {
    const sync = async (): Promise<boolean> => {
      await this.waitForCompletion();
      this.begin('sync', path);
      this.countOperation(path);
      this.#disk.settleAll();
      return true;
    };
    return { sync, contains: () => true, close: () => undefined };
  }

  async volume(path: string): Promise<{ totalBytes: number; usableBytes: number }> {
    this.begin('read', path);
    const { capacityBytes } = this.#disk;
    return { totalBytes: capacityBytes, usableBytes: this.capacity(capacityBytes) };
  }

  usableBytes(path: string): number {
    this.begin('read', path);
    return this.capacity(this.#disk.capacityBytes);
  }

  makePrivate(): void {
    // The simulated disk has one user.
  }

  lock(hostPath: string): DirectoryLock {
    const directory = posixPath(hostPath);
    this.begin('create', directory);
    if (this.#locks.has(directory)) throw new SluiceError('DIRECTORY_LOCKED', `${directory} is in use`);
    this.#locks.add(directory);
    return { release: () => void this.#locks.delete(directory) };
  }
}

function parentOf(hostPath: string): string {
  const path = posixPath(hostPath);
  return path.slice(0, path.lastIndexOf('/')) || '/';
}

class SimulatedHandle implements FileHandle {
  readonly path: string;
  readonly fd = -1;
  readonly #process: SimulatedProcess;
  readonly #file: SimulatedFile;
  readonly #maySync: boolean;
  #open = true;

  constructor(process: SimulatedProcess, path: string, file: SimulatedFile, { maySync = true } = {}) {
    process.noteOpen(file, path);
    this.#maySync = maySync;
    this.#process = process;
    this.path = path;
    this.#file = file;
  }

  #begin(operation: DiskOperation): DiskFault | undefined {
    if (!this.#open) throw systemError('EBADF', this.path);
    return this.#process.begin(operation, this.path);
  }

  size(): number {
    this.#begin('read');
    return this.#file.length;
  }

  writeSync(buffers: readonly Uint8Array[], position: number): void {
    const fault = this.#begin('write');
    const bytes = buffers.length === 1 ? buffers[0]! : Buffer.concat(buffers);
    const growth = Math.max(0, position + bytes.length - this.#file.length);
    const missing = growth - this.#process.capacity(growth);
    const fits = Math.min(bytes.length - missing, fault?.shortBytes ?? bytes.length);
    if (fits > 0) this.#write(bytes.subarray(0, fits), position);
    if (fault !== undefined) throw systemError(fault.code, this.path);
    if (missing > 0) throw systemError('ENOSPC', this.path);
  }

  #write(bytes: Uint8Array, position: number): void {
    const before = this.#file.length;
    this.#file.write(bytes, position);
    this.#file.modifiedMs = this.#process.nowMs;
    this.#process.addUsedBytes(this.#file.length - before);
    this.#process.countOperation(this.path);
  }

  readSync(target: Uint8Array, position: number): number {
    this.#begin('read');
    return this.#file.read(target, position);
  }

  async read(target: Uint8Array, position: number): Promise<number> {
    this.#begin('read');
    await this.#process.waitForCompletion();
    return this.readSync(target, position);
  }

  truncateSync(length: number): void {
    this.#begin('truncate');
    const before = this.#file.length;
    if (length === before) return;
    this.#file.truncate(length);
    this.#file.modifiedMs = this.#process.nowMs;
    this.#process.addUsedBytes(length - before);
    this.#process.countOperation(this.path);
  }

  async sync(): Promise<void> {
    // A sync covers only the writes that were made before it began.
    const covered = this.#file.changes;
    if (!this.#open) throw systemError('EBADF', this.path);
    const delay = this.#process.syncDelay(this.path);
    if (delay !== undefined) await delay;
    await this.#process.waitForCompletion();
    this.#sync(covered);
  }

  syncNow(): void {
    if (!this.#open) throw systemError('EBADF', this.path);
    this.#sync(this.#file.changes);
  }

  #sync(covered: number): void {
    if (!this.#maySync) throw systemError('EPERM', this.path);
    try {
      this.#process.begin('sync', this.path);
    } catch (error) {
      // After a failed sync Linux may mark the pages clean, so that a second sync succeeds although the bytes are lost.
      if (this.#process.alive && this.#process.random(2) === 0) this.#file.drop(covered);
      throw error;
    }
    this.#process.countOperation(this.path);
    this.#file.settle(covered);
  }

  close(): void {
    if (this.#open) this.#process.noteClose(this.#file);
    this.#open = false;
  }
}
