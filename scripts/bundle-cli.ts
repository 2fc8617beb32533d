/**
 * Bundles the command line into dist/bundle/cli. Loading and compiling modules would be most of the start time of a broker,
 * so all that it needs is in one CommonJS file with a code cache. Other commands load further files. Each included
 * package is a file of its own.
 */
import { chmodSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Plugin } from 'rolldown';
import { writeCodeCache } from '../src/server/system/process/code-cache.ts';
import { Bundle, isExternal, minifyLibraries, replaceLoads, withoutIndentation } from './bundler.ts';

const source = join(import.meta.dirname, '..', 'src');
const directory = join(import.meta.dirname, '..', 'bundle', 'cli');

/** The global `Buffer` is a getter, which even optimized code calls for each use. */
const LOCAL_BUFFER = "const { Buffer } = require('node:buffer');";

/** Puts the broker into the first file, although `sluice start` imports it on demand. */
const withBroker: Plugin = {
  name: 'with-broker',
  transform: {
    filter: { id: /[\\/]cli[\\/]main\.js$/ },
    handler: (code) => `export * from './commands/start/start-brokers.js';\n${code}`,
  },
};

/** With a single other character, V8 would decode the source slowly and keep it in twice the memory. */
function toAscii(code: string): string {
  return code.replaceAll(/[\u0080-\uffff]/g, (char) => `\\u${char.charCodeAt(0).toString(16).padStart(4, '0')}`);
}

const bundle = new Bundle('bundle/cli');

/** What `loadPackage` asks for, by the name of its file. */
const libraries = new Map<string, string>();
const loadLibraryFiles = replaceLoads((id) => {
  const name = `library-${id.replaceAll(/\W+/g, '-')}`;
  libraries.set(name, id);
  return `loadPackage('./${name}.js')`;
});

/** Exports exactly what `require` would return for the package. */
function writeLibrary(name: string, id: string): Promise<void> {
  const entry = join(import.meta.dirname, `${name}.cjs`);
  const virtualEntry: Plugin = {
    name: 'virtual-entry',
    resolveId: (path) => (path === entry ? entry : undefined),
    load: (path) => (path === entry ? `module.exports = require('${id}');` : undefined),
  };
  return writeEntries({ [name]: entry }, [virtualEntry]);
}

/** The entries of one call share the files with their common code. */
function writeEntries(input: Record<string, string>, plugins: Plugin[] = []): Promise<void> {
  return bundle.write(
    {
      input,
      platform: 'node',
      external: isExternal,
      preserveEntrySignatures: 'allow-extension',
      checks: { ineffectiveDynamicImport: false },
      plugins: [...plugins, loadLibraryFiles, minifyLibraries, withoutIndentation],
    },
    // Code from a cache cannot use `import()`, and system/process/installation.ts redirects only `require`.
    { dir: directory, format: 'cjs', strict: true, comments: false, dynamicImportInCjs: false, intro: LOCAL_BUFFER },
  );
}

rmSync(directory, { recursive: true, force: true });
await writeEntries({ main: join(source, 'tools', 'cli', 'launcher.js') });
await writeEntries({ program: join(source, 'tools', 'cli', 'main.js') }, [withBroker]);
// Loaded by file name from the same folder; see `fileBeside`.
await writeEntries({
  'write-worker': join(source, 'server', 'system', 'file-threads', 'write-worker.js'),
  'file-worker': join(source, 'server', 'system', 'file-threads', 'file-worker.js'),
  'cleaning-worker': join(source, 'server', 'storage', 'cleaner', 'cleaning-worker.js'),
  'record-worker': join(source, 'server', 'storage', 'record-work', 'record-worker.js'),
  'transfer-worker': join(source, 'server', 'storage', 'remote', 'transfer-worker.js'),
  'backup-worker': join(source, 'server', 'node', 'backups', 'backup-worker.js'),
  'schema-worker': join(source, 'server', 'registry', 'checker', 'schema-worker.js'),
  'console-worker': join(source, 'tools', 'console', 'api', 'schemas', 'console-worker.js'),
});
for (const [name, id] of libraries) await writeLibrary(name, id);
writeFileSync(join(directory, 'package.json'), '{ "type": "commonjs" }\n');
const program = join(directory, 'program.js');
writeFileSync(program, toAscii(readFileSync(program, 'utf8')));
await writeCodeCache(program);
// A global installation links to this file.
chmodSync(join(directory, 'main.js'), 0o755);
