/**
 * Runs a large CommonJS file from bytecode that the build has stored beside it, because compiling the file takes longer than
 * the rest of a broker's start. Bytecode fits only one release of Node. Other releases compile the file as usual.
 */
import { readFileSync, writeFileSync } from 'node:fs';
import { createRequire, Module } from 'node:module';
import { dirname } from 'node:path';
import { Script } from 'node:vm';

/** Returns whether the stored bytecode was used. Other files can `require` the file afterwards. It cannot use `import()`. */
export function runWithCodeCache(path: string): boolean {
  const script = compile(path, readCodeCache(path));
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
  const source = `(function (${parameters}) {${readFileSync(path).toString()}\n})`;
  return new Script(source, { filename: path, cachedData });
}

function readCodeCache(path: string): Buffer | undefined {
  try {
    return readFileSync(cachePath(path));
  } catch {
    // The package was built with another release of Node.
    return undefined;
  }
}

function cachePath(path: string): string {
  return `${path}.${process.version}-${process.platform}-${process.arch}.cache`;
}
