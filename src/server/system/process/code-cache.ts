/**
 * Runs large CommonJS files from cached bytecode, which cuts broker startup time by a quarter. Bytecode is specific to
 * one Node.js release. A build stores it next to the last file. The published package has none, so a broker writes it
 * to the user's cache on first startup.
 */
import { isAscii } from 'node:buffer';
import {
  closeSync,
  fstatSync,
  mkdirSync,
  openSync,
  promises,
  readdirSync,
  readFileSync,
  readSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { createRequire, Module } from 'node:module';
import { dirname, join } from 'node:path';
import { Script } from 'node:vm';
import { cacheDirectory } from './cache-directory.ts';

/** The file in which the build lists what the command loads at startup. */
export const START_FILES = 'start-files.json';

/** In a cache, the bytecode of each file follows its length. V8 copies bytecode that is not aligned to this size. */
const LENGTH_BYTES = 8;

/** Each installation and each release of Node has a file of about 3 MB. */
const MAX_USER_CACHES = 4;

/** The launcher and the code that it runs each have a copy of this module. */
const SAVE = Symbol.for('sluice.saveCodeCache');
const shared = globalThis as { [SAVE]?: () => Promise<void> };

export function startFilesIn(directory: string): string[] {
  return JSON.parse(readFileSync(join(directory, START_FILES), 'utf8')).map((name: string) => join(directory, name));
}

/**
 * Runs the files in this order, and returns whether stored bytecode was used. If there is none, `saveCodeCache` can store it.
 * Later files can `require` earlier ones. They cannot use `import()`.
 */
export function runWithCodeCache(paths: readonly string[]): boolean {
  const built = readCodeCache(cachePath(paths.at(-1)!));
  const userPath = built === undefined ? userCachePath(paths) : undefined;
  const cache = built ?? readUserCache(userPath);
  const parts = cache === undefined ? [] : decodeCache(cache);
  const scripts = paths.map((path, index) => compile(path, parts[index]));
  const isUsed = scripts.every((script) => script.cachedDataRejected === false);
  // An upgrade may have replaced the files while they were read.
  if (!isUsed && userPath !== undefined && userPath === userCachePath(paths)) {
    shared[SAVE] = () => saveUserCache(scripts, userPath);
  }
  cache?.buffer.resize(0);
  for (const [index, path] of paths.entries()) {
    const module = new Module(path);
    const require = createRequire(path);
    require.cache[path] = module;
    scripts[index]!.runInThisContext()(module.exports, require, module, path, dirname(path));
    module.loaded = true;
  }
  return isUsed;
}

/** Stores the bytecode of the functions that have run so far, if there was none. Call it before a flag of V8 changes. */
export function saveCodeCache(): void {
  void shared[SAVE]?.();
  delete shared[SAVE];
}

export async function writeCodeCache(paths: readonly string[]): Promise<void> {
  const { setFlagsFromString } = await import('node:v8');
  // By default, V8 compiles a function at its first call.
  setFlagsFromString('--no-lazy');
  const scripts = paths.map((path) => compile(path, undefined));
  // V8 rejects a cache that was written with other flags than those of the reading process.
  setFlagsFromString('--lazy');
  writeFileSync(cachePath(paths.at(-1)!), Buffer.concat(encodeCache(scripts)));
}

function encodeCache(scripts: readonly Script[]): Buffer[] {
  return scripts.flatMap((script) => {
    const bytecode = script.createCachedData();
    const length = Buffer.alloc(LENGTH_BYTES);
    length.writeUInt32LE(bytecode.length);
    return [length, bytecode];
  });
}

/** Omits a truncated part. */
function decodeCache(cache: Buffer): Buffer[] {
  const parts: Buffer[] = [];
  for (let start = LENGTH_BYTES; start < cache.length;) {
    const end = start + cache.readUInt32LE(start - LENGTH_BYTES);
    if (end === start || end > cache.length) break;
    parts.push(cache.subarray(start, end));
    start = end + LENGTH_BYTES;
  }
  return parts;
}

function compile(path: string, cachedData: Buffer | undefined): Script {
  const parameters = 'exports, require, module, __filename, __dirname';
  const bytes = readResizable(path, `(function (${parameters}) {`, '\n})');
  // Node keeps a long Latin-1 string outside the heap, so it does not make the young generation grow.
  const source = bytes.toString(isAscii(bytes) ? 'latin1' : 'utf8');
  bytes.buffer.resize(0);
  return new Script(source, { filename: path, cachedData });
}

function readCodeCache(path: string): Buffer<ArrayBuffer> | undefined {
  try {
    return readResizable(path);
  } catch {
    // There is none for this release of Node.
    return undefined;
  }
}

/** V8 checks only the source length, so the cache file name must distinguish versions of the files. */
function userCachePath(paths: readonly string[]): string | undefined {
  try {
    const stats = paths.map((path) => statSync(path));
    const { ino, size } = stats.at(-1)!;
    const ctimeMs = Math.max(...stats.map((each) => each.ctimeMs));
    return cachePath(join(cacheDirectory('sluice-code'), `${ino}-${ctimeMs}-${size}`));
  } catch {
    // The user has no home directory.
    return undefined;
  }
}

/** With `sudo`, the home directory may be that of another user, whose code must not run. */
function readUserCache(path: string | undefined): Buffer<ArrayBuffer> | undefined {
  return path !== undefined && isOwn(dirname(path)) && isOwn(path) ? readCodeCache(path) : undefined;
}

function isOwn(path: string): boolean {
  try {
    return statSync(path).uid === (process.getuid?.() ?? 0);
  } catch {
    return false;
  }
}

/**
 * A failure only slows the next startup. V8 does not detect corruption, so the file is renamed into place only after it
 * has been flushed.
 */
async function saveUserCache(scripts: readonly Script[], path: string): Promise<void> {
  const directory = dirname(path);
  const temporary = `${path}.${process.pid}`;
  try {
    mkdirSync(directory, { recursive: true, mode: 0o700 });
    if (!isOwn(directory)) return;
    const files = readdirSync(directory).map((name) => join(directory, name));
    files.sort((left, right) => statSync(right).mtimeMs - statSync(left).mtimeMs);
    for (const file of files.slice(MAX_USER_CACHES - 1)) rmSync(file);
    await promises.writeFile(temporary, encodeCache(scripts), { flush: true });
    renameSync(temporary, path);
  } catch {
    await promises.rm(temporary, { force: true }).catch(() => undefined);
  }
}

/**
 * Reads a file between two ASCII texts. `buffer.resize(0)` returns the memory to the system at once. An ordinary buffer
 * would stay until a garbage collection, and so would the parts of a joined string.
 */
function readResizable(path: string, prefix = '', suffix = ''): Buffer<ArrayBuffer> {
  const fd = openSync(path, 'r');
  try {
    const end = prefix.length + fstatSync(fd).size;
    const length = end + suffix.length;
    const bytes = Buffer.from(new ArrayBuffer(length, { maxByteLength: length }));
    for (let at = bytes.write(prefix); at < end;) {
      const count = readSync(fd, bytes, at, end - at, null);
      if (count === 0) throw new Error(`${path} became shorter while it was read`);
      at += count;
    }
    bytes.write(suffix, end);
    return bytes;
  } finally {
    closeSync(fd);
  }
}

function cachePath(path: string): string {
  return `${path}.${process.version}-${process.platform}-${process.arch}.cache`;
}
