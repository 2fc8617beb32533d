/**
 * Lets a process keep loading its own code after an upgrade has replaced or removed the package. Much is loaded lazily:
 * the console, codecs, threads and libraries. Loading everything at startup would cost time and memory, so the process
 * just keeps the files open. If they have been replaced or removed when it needs one, it copies them from the
 * descriptors into its cache directory and loads from there.
 *
 * `require` is redirected for all code, and the bundle has no `import()`. Code that passes the path of an installed
 * file to anything else must go through `installedPath`.
 */

import {
  closeSync,
  existsSync,
  fstatSync,
  mkdirSync,
  mkdtempSync,
  openSync,
  readdirSync,
  readlinkSync,
  readSync,
  realpathSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { createRequire, isBuiltin, Module } from 'node:module';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { getEnvironmentData, setEnvironmentData } from 'node:worker_threads';
import { queueMicrotask } from '../../../common/base/clock.ts';
import { messageOf } from '../../../common/base/errors.ts';
import { type Logger, silentLogger } from '../../../common/base/logging/logger.ts';
import { cacheDirectory } from './cache-directory.ts';
import { dependenciesOf, filesIn, type InstalledPackage, loadableFilesIn } from './installed-files.ts';

/** Opening the files is delayed, so that it costs nothing at startup or in a short-lived process. */
const OPEN_DELAY_MS = 1000;
const THREAD_DATA = 'sluice.installation';
/** A copy has each file under its absolute path, below a directory of this form. */
const OWN_COPY = new RegExp(`^.*?/running-${process.pid}-\\w{6}(?=/)`);

/** Plain data, so that threads can get it. */
interface OpenFiles {
  /** By the path at which the file was installed. */
  readonly descriptors: ReadonlyMap<string, number>;
  readonly inodes: ReadonlyMap<string, number>;
  readonly links: readonly InstalledPackage[];
  /** The directory of the current copy, or an empty string while the installed files are in use. */
  copy: string;
}

export interface KeptPackage {
  /** The directory of the package. */
  readonly root: string;
  /** The directory with the files that the process loads from the package. */
  readonly folder: string;
}

export interface KeepOptions extends KeptPackage {
  readonly maxOpenFiles: () => number;
  readonly logger: Logger;
}

let kept: OpenFiles | undefined;
let location: KeptPackage | undefined;
let pending: KeepOptions | undefined;
let logger: Logger | undefined;
let isChecked = false;
let stampAtStart: string | undefined;

/** Affects the whole process, so only the command line calls it. */
export function keepInstallation(options: KeepOptions): void {
  if (logger !== undefined) return;
  logger = options.logger;
  pending = options;
  stampAtStart = stampOf(options);
  setTimeout(openInstallation, OPEN_DELAY_MS).unref();
}

/** Opens the files now if they are not open yet. A thread inherits only the files that are open when it starts. */
export function openInstallation(): void {
  const options = pending;
  pending = undefined;
  if (options === undefined) return;
  if (stampOf(options) !== stampAtStart) {
    options.logger.error('The package was modified while this process was starting', {
      remedy: 'Restart the process. Until then, it may fail when it loads more of its code.',
    });
    return;
  }
  try {
    kept = openFiles(options);
  } catch (error) {
    options.logger.info('Stop this process before upgrading its package', { reason: messageOf(error) });
    return;
  }
  location = options;
  setEnvironmentData(THREAD_DATA, kept);
  redirectRequire(kept);
  process.once('exit', removeCopies);
  options.logger.debug('Keeping package files open to allow an in-place upgrade', { files: kept.descriptors.size });
}

/** A thread that loads code late calls this first. Its creator calls `openInstallation` before. */
export function keepInstallationInThread(): void {
  kept = getEnvironmentData(THREAD_DATA) as OpenFiles | undefined;
  if (kept !== undefined) redirectRequire(kept);
}

/** Undefined if this process does not keep the file open. */
export function keptDescriptor(path: string): number | undefined {
  return kept?.descriptors.get(path);
}

/** Where a child process finds the version of this one. Undefined if this one does not keep its files. */
export function keptPackage(): KeptPackage | undefined {
  return location && { root: installedPath(location.root), folder: installedPath(location.folder) };
}

/** A child process that loads code late calls this first. Its parent has checked the limit of open files. */
export function keepInstallationInChild(ofParent: KeptPackage): void {
  keepInstallation({ ...ofParent, maxOpenFiles: () => Number.POSITIVE_INFINITY, logger: silentLogger });
  openInstallation();
}

/**
 * Returns the current location of a package file or directory, with the content that it had at startup. Use the result
 * immediately.
 */
export function installedPath(path: string): string {
  if (kept === undefined) return path;
  // Check once per tick, because a single load needs many files.
  if (!isChecked) {
    isChecked = true;
    queueMicrotask(() => (isChecked = false));
    if (!isInPlace(kept)) moveToCopy(kept);
  }
  return kept.copy + originalOf(path);
}

/** The path of a file beside a module, with the same extension: `.ts` when run from source, `.js` when built. */
export function fileBeside(moduleUrl: string, name: string): string {
  return fileURLToPath(new URL(`./${name}${moduleUrl.slice(moduleUrl.lastIndexOf('.'))}`, moduleUrl));
}

/** A path that runs this process's Node.js binary. On Linux, it works even if an upgrade has deleted the file. */
export function runningNode(): string {
  if (process.platform !== 'linux') return process.execPath;
  const link = '/proc/self/exe';
  return existsSync(link) && readlinkSync(link) !== process.execPath ? link : process.execPath;
}

/**
 * Identifies an installation. The inode alone is not enough because inodes are reused, and archives have fixed
 * modification times.
 */
function stampOf({ root }: KeptPackage): string | undefined {
  const stats = statSync(join(root, 'package.json'), { throwIfNoEntry: false });
  return stats && `${stats.ino} ${stats.birthtimeMs} ${stats.size}`;
}

function openFiles({ root, folder, maxOpenFiles }: KeepOptions): OpenFiles {
  const packages = dependenciesOf(root);
  const paths = new Set([join(root, 'package.json'), ...filesIn(folder)]);
  for (const { realPath } of packages) for (const path of loadableFilesIn(realPath)) paths.add(path);
  if (paths.size > maxOpenFiles()) throw new Error(`the open file limit is too low to keep ${paths.size} files open`);
  const descriptors = new Map<string, number>();
  try {
    for (const path of paths) descriptors.set(path, openSync(path, 'r'));
  } catch (error) {
    for (const descriptor of descriptors.values()) closeSync(descriptor);
    throw error;
  }
  const inodes = new Map(Array.from(descriptors, ([path, descriptor]) => [path, fstatSync(descriptor).ino]));
  return { descriptors, inodes, links: packages.filter(({ path, realPath }) => path !== realPath), copy: '' };
}

function redirectRequire(files: OpenFiles): void {
  const load = Module.prototype.require;
  /** Code may ask for a library for each request. Node then has it in memory, so the files need no check. */
  const loaders = new Map<string, Module>();
  Module.prototype.require = function (this: Module, id: string) {
    if (isBuiltin(id) || !this.filename || !files.descriptors.has(originalOf(this.filename)))
      return load.call(this, id);
    const key = `${this.filename}\0${id}`;
    const loader =
      loaders.get(key) ??
      (isSiblingInPlace(files, this.filename, id) ? this : moduleAt(installedPath(this.filename), this));
    const exports = load.call(loader, id);
    loaders.set(key, loader);
    return exports;
  } as typeof load;
}

/** Checking the whole installation takes milliseconds. A bundle file needs only its own check, because its imports get theirs. */
function isSiblingInPlace({ inodes, copy }: OpenFiles, importer: string, id: string): boolean {
  if (copy !== '' || !id.startsWith('./') || location === undefined || !importer.startsWith(location.folder))
    return false;
  const path = join(dirname(importer), id);
  const inode = inodes.get(path);
  return inode !== undefined && isInPlace({ inodes: new Map([[path, inode]]), links: [], copy });
}

/** A module that looks for others as if its file were at `path`. */
function moduleAt(path: string, module: Module): Module {
  if (path === module.filename) return module;
  const paths = createRequire(path).resolve.paths('any')!;
  return Object.assign(new Module(path), { filename: path, paths });
}

/** The path at which a file was installed. For a process that was started from another's copy, that copy is the installation. */
function originalOf(path: string): string {
  return path.replace(OWN_COPY, '');
}

function isInPlace({ inodes, links, copy }: Omit<OpenFiles, 'descriptors'>): boolean {
  try {
    for (const [path, inode] of inodes) {
      const { ino } = statSync(copy + path);
      if (copy === '' && ino !== inode) return false;
    }
    return links.every(({ path, realPath }) => realpathSync.native(copy + path) === copy + realPath);
  } catch {
    return false;
  }
}

/** If that fails, the process continues with what is installed, and tries again at the next load. */
function moveToCopy(files: OpenFiles): void {
  let copy: string | undefined;
  try {
    mkdirSync(cacheDirectory(), { recursive: true, mode: 0o700 });
    removeCopiesOf((pid) => !isRunning(pid));
    copy = realpathSync.native(mkdtempSync(join(cacheDirectory(), `running-${process.pid}-`)));
    writeCopy(files, copy);
  } catch (error) {
    if (copy !== undefined) rmSync(copy, { recursive: true, force: true });
    logger?.error('The installed package changed on disk, and the running version could not be copied to the cache', {
      reason: messageOf(error),
      remedy: 'Restart the process, or give its user write access to the cache directory.',
    });
    return;
  }
  // Modules that are already loaded must not be loaded again from the copy.
  const { cache } = createRequire(`${copy}/`);
  for (const [path, module] of Object.entries(cache)) {
    const original = originalOf(path);
    if (files.descriptors.has(original)) cache[copy + original] = module;
  }
  files.copy = copy;
  logger?.info('The installed package changed on disk. This process keeps its version until it restarts', { copy });
}

function writeCopy({ descriptors, links }: OpenFiles, copy: string): void {
  for (const [path, descriptor] of descriptors) {
    const content = Buffer.allocUnsafe(fstatSync(descriptor).size);
    if (readSync(descriptor, content, 0, content.length, 0) < content.length) throw new Error(`cannot read ${path}`);
    mkdirSync(dirname(copy + path), { recursive: true });
    writeFileSync(copy + path, content);
  }
  for (const { path, realPath } of links) {
    mkdirSync(dirname(copy + path), { recursive: true });
    if (!existsSync(copy + path)) symlinkSync(copy + realPath, copy + path);
  }
}

/** Threads make copies too, and so do child processes, which are killed before they can remove theirs. */
function removeCopies(): void {
  removeCopiesOf((pid) => pid === process.pid || !isRunning(pid));
}

/** A process whose copy is removed by mistake makes a new one. */
function removeCopiesOf(matches: (pid: number) => boolean): void {
  try {
    for (const name of readdirSync(cacheDirectory())) {
      const pid = /^running-(\d+)-\w{6}$/.exec(name)?.[1];
      if (pid !== undefined && matches(Number(pid))) rmSync(join(cacheDirectory(), name), { recursive: true });
    }
  } catch {
    // There is no cache directory, or another process removes the same copy.
  }
}

function isRunning(pid: number): boolean {
  try {
    return process.kill(pid, 0);
  } catch (error) {
    return (error as NodeJS.ErrnoException).code !== 'ESRCH';
  }
}
