/**
 * Keeps lazy imports from stalling a running broker. In the bundle, `import()` becomes `require`, which reads and compiles dozens of
 * files in one turn. Record traffic evicts those files from the page cache, and their reads then queue behind its writeback.
 * The build therefore calls a hook before each lazy import, which reads the files in the thread pool and runs them in time slices.
 */
import { read } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { promisify } from 'node:util';
import type { Clock } from '../../../common/base/clock.ts';
import { withTimeout } from '../../../common/base/scheduling/waiting.ts';
import { TurnBudget } from '../scheduling/turn-budget.ts';
import { keptDescriptor } from './installation.ts';

/** The file in which the build lists the static imports of each bundle file. They have no cycles. */
export const IMPORT_GRAPH = 'import-graph.json';
/** The key of the hook's global symbol. */
export const PRELOAD_HOOK = 'sluice.preload';

/** A hung disk can occupy the whole thread pool, and metrics and the console must still load. */
export const READ_TIMEOUT_MS = 1000;
const MAX_CONCURRENT_READS = 8;
const READ_BYTES = 64 * 1024;

/** Refers to imports by index, because their names would make the file four times as large. */
export function formatImportGraph(graph: ReadonlyMap<string, readonly string[]>): string {
  const names = [...graph.keys()];
  return JSON.stringify([...graph].map(([name, imports]) => [name, imports.map((each) => names.indexOf(each))]));
}

/** Affects the whole process, so only the command line calls it. */
export function preloadLazyImports(directory: string, clock: Clock): void {
  try {
    const preloader = new Preloader(directory, clock, readKeptFile);
    Object.assign(globalThis, { [Symbol.for(PRELOAD_HOOK)]: (name: string) => preloader.load(name) });
  } catch {
    // An upgrade has removed the import graph during startup. Imports stay synchronous.
  }
}

/** Opens no file, so that it cannot take the last descriptors from logs, connections or `require`. */
async function readKeptFile(path: string): Promise<void> {
  const descriptor = keptDescriptor(path);
  if (descriptor === undefined) return;
  const buffer = Buffer.allocUnsafe(READ_BYTES);
  for (let position = 0; ; position += READ_BYTES) {
    const { bytesRead } = await promisify(read)(descriptor, buffer, 0, READ_BYTES, position);
    if (bytesRead < READ_BYTES) return;
  }
}

export class Preloader {
  readonly #directory: string;
  readonly #clock: Clock;
  readonly #read: (path: string) => Promise<void>;
  readonly #require: NodeJS.Require;
  /** The imports of each file that may not be loaded yet. */
  readonly #unloaded: Map<string, readonly string[]>;
  #overdueReads = 0;

  constructor(directory: string, clock: Clock, readFile: (path: string) => Promise<void>) {
    this.#read = readFile;
    this.#directory = directory;
    this.#clock = clock;
    this.#require = createRequire(join(directory, IMPORT_GRAPH));
    const files: readonly (readonly [string, readonly number[]])[] = this.#require(`./${IMPORT_GRAPH}`);
    this.#unloaded = new Map(files.map(([name, imports]) => [name, imports.map((index) => files[index]![0])]));
  }

  /** Runs a file after its imports, in the same order as `require` would. */
  async load(entry: string): Promise<void> {
    const names = [...this.#missingFiles(entry, new Set())];
    for (let at = 0; at < names.length && this.#overdueReads === 0; at += MAX_CONCURRENT_READS) {
      await this.#readIntoPageCache(names.slice(at, at + MAX_CONCURRENT_READS));
    }
    await TurnBudget.of(this.#clock).map('loading code', names, (name) => {
      this.#require(`./${name}`);
      this.#unloaded.delete(name);
    });
  }

  #missingFiles(name: string, found: Set<string>): Set<string> {
    const imports = this.#unloaded.get(name);
    if (imports === undefined || found.has(name)) return found;
    if (join(this.#directory, name) in this.#require.cache) {
      this.#unloaded.delete(name);
      return found;
    }
    for (const imported of imports) this.#missingFiles(imported, found);
    return found.add(name);
  }

  /** Ignores errors, because `require` reads the files again and reports them. */
  async #readIntoPageCache(names: readonly string[]): Promise<void> {
    const reads = Promise.allSettled(names.map((name) => this.#read(join(this.#directory, name))));
    if ((await withTimeout(this.#clock, READ_TIMEOUT_MS, reads)) !== undefined) return;
    this.#overdueReads++;
    void reads.then(() => this.#overdueReads--);
  }
}
