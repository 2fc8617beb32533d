/**
 * Runs a large CommonJS file from bytecode that the build has stored beside it, because compiling the file takes longer than
 * the rest of a broker's start. Bytecode fits only one release of Node. Other releases compile the file as usual.
 */
import { isAscii } from 'node:buffer';
import { closeSync, fstatSync, openSync, readSync, writeFileSync } from 'node:fs';
import { createRequire, Module } from 'node:module';
import { dirname } from 'node:path';
import { Script } from 'node:vm';

/** Node 20 has resizable buffers, but the types of ES2023 do not. */
type Resizable = ArrayBuffer & { resize(bytes: number): void };
const Resizable = ArrayBuffer as unknown as new (bytes: number, options: { maxByteLength: number }) => Resizable;

/** Returns whether the stored bytecode was used. Other files can `require` the file afterwards. It cannot use `import()`. */
export function runWithCodeCache(path: string): boolean {
  const cache = readCodeCache(path);
  const script = compile(path, cache);
  cache?.buffer.resize(0);
  const module = new Module(path);
  const require = createRequire(path);
  require.cache[path] = module;
  script.runInThisContext()(module.exports, require, module, path, dirname(path));
  module.loaded = true;
  return script.cachedDataRejected === false;
}

export async function writeCodeCache(path: string): Promise<void> {
  const { setFlagsFromString } = await import('node:v8');
  // By default, V8 compiles a function at its first call.
  setFlagsFromString('--no-lazy');
  const script = compile(path, undefined);
  // V8 rejects a cache that was written with other flags than those of the reading process.
  setFlagsFromString('--lazy');
  writeFileSync(cachePath(path), script.createCachedData());
}

function compile(path: string, cachedData: Buffer | undefined): Script {
  const parameters = 'exports, require, module, __filename, __dirname';
  const bytes = readResizable(path, `(function (${parameters}) {`, '\n})');
  // Node keeps a long Latin-1 string outside the heap, so it does not make the young generation grow.
  const source = bytes.toString(isAscii(bytes) ? 'latin1' : 'utf8');
  bytes.buffer.resize(0);
  return new Script(source, { filename: path, cachedData });
}

function readCodeCache(path: string): Buffer<Resizable> | undefined {
  try {
    return readResizable(cachePath(path));
  } catch {
    // The package was built with another release of Node.
    return undefined;
  }
}

/**
 * Reads a file between two ASCII texts. `buffer.resize(0)` returns the memory to the system at once. An ordinary buffer
 * would stay until a garbage collection, and so would the parts of a joined string.
 */
function readResizable(path: string, prefix = '', suffix = ''): Buffer<Resizable> {
  const fd = openSync(path, 'r');
  try {
    const end = prefix.length + fstatSync(fd).size;
    const length = end + suffix.length;
    const bytes = Buffer.from(new Resizable(length, { maxByteLength: length }));
    for (let at = bytes.write(prefix); at < end; ) {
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
