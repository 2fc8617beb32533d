/**
 * Writes the package's entry points as CommonJS to dist/commonjs, for programs that call `require`: Jest, ts-jest, and
 * TypeScript with `"module": "commonjs"`. Their types are copies of the declarations, because the package.json above a
 * declaration file determines whether it counts as CommonJS or as an ES module.
 *
 * Also writes dist/kafkajs, a separate package with only the kafkajs entry. Programs can install it under the name
 * `kafkajs` if their dependencies import that name.
 */
import { cpSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';
import { Bundle, isPackageImport } from './bundler.ts';
import { writeInnerFiles } from './write-kafkajs-package.ts';

const root = join(import.meta.dirname, '..', '..');
const source = join(import.meta.dirname, '..', 'src');
const target = join(import.meta.dirname, '..', 'commonjs');
const kafkajsTarget = join(import.meta.dirname, '..', 'kafkajs');
const ENTRIES = { index: 'index', kafkajs: 'client/kafkajs/index' };

const KAFKAJS_VERSION = '2.2.4';

/** Returns this declaration file and all that it imports. */
function reachableTypes(file: string, found: Set<string> = new Set()): Set<string> {
  if (found.has(file)) return found;
  found.add(file);
  for (const [, specifier] of readFileSync(file, 'utf8').matchAll(/(?:from |import\()['"](\.[^'"]+)\.[jt]s['"]/g)) {
    reachableTypes(join(dirname(file), `${specifier}.d.ts`), found);
  }
  return found;
}

function writeCode(bundle: Bundle, directory: string, input: Readonly<Record<string, string>>): Promise<void> {
  rmSync(directory, { recursive: true, force: true });
  return bundle.write(
    { input, platform: 'node', external: isPackageImport },
    {
      dir: directory,
      format: 'cjs',
      exports: 'named',
      entryFileNames: '[name].js',
      chunkFileNames: '[name]-[hash].js',
    },
  );
}

function writeTypes(directory: string, name: string, path: string): void {
  for (const file of reachableTypes(join(source, `${path}.d.ts`))) {
    const copy = join(directory, 'types', relative(source, file));
    mkdirSync(dirname(copy), { recursive: true });
    cpSync(file, copy);
  }
  const types = readFileSync(join(source, `${path}.d.ts`), 'utf8');
  const defaultExport = /^export default /m.test(types) ? `export { default } from './types/${path}.js';\n` : '';
  writeFileSync(join(directory, `${name}.d.ts`), `export * from './types/${path}.js';\n${defaultExport}`);
}

await writeCode(new Bundle('commonjs'), target, {
  ...Object.fromEntries(Object.entries(ENTRIES).map(([name, path]) => [name, join(source, `${path}.js`)])),
  // Loaded by file name from the same folder; see `fileBeside`.
  'file-worker': join(source, 'server', 'system', 'file-threads', 'file-worker.js'),
  'write-worker': join(source, 'server', 'system', 'file-threads', 'write-worker.js'),
  'cleaning-worker': join(source, 'server', 'storage', 'cleaner', 'cleaning-worker.js'),
  'record-worker': join(source, 'server', 'storage', 'record-work', 'record-worker.js'),
  'transfer-worker': join(source, 'server', 'storage', 'remote', 'transfer-worker.js'),
  'backup-worker': join(source, 'server', 'node', 'backups', 'backup-worker.js'),
  'schema-worker': join(source, 'server', 'registry', 'checker', 'schema-worker.js'),
});
for (const [name, path] of Object.entries(ENTRIES)) writeTypes(target, name, path);
writeFileSync(join(target, 'package.json'), '{ "type": "commonjs" }\n');

const { version, license, engines, dependencies } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'));
const kafkajsBundle = new Bundle('kafkajs');
await writeCode(kafkajsBundle, kafkajsTarget, { index: join(source, 'client', 'kafkajs', 'package', 'entry.js') });
writeTypes(kafkajsTarget, 'index', ENTRIES.kafkajs);
await writeInnerFiles(kafkajsBundle, kafkajsTarget);
for (const name of ['LICENSE', 'NOTICE']) cpSync(join(root, name), join(kafkajsTarget, name));
const program = readFileSync(join(kafkajsTarget, 'index.js'), 'utf8');
const kafkajsPackage = {
  name: 'sluice-kafkajs',
  // The version of kafkajs with the same interface, because other packages ask for a range of versions.
  version: KAFKAJS_VERSION,
  description: `The Kafka client of Sluice ${version} with the interface of kafkajs`,
  license,
  type: 'commonjs',
  main: './index.js',
  types: './index.d.ts',
  engines,
  // Native packages are loaded by their names when they are first needed.
  dependencies: Object.fromEntries(
    Object.entries(dependencies).filter(([name]) => program.includes(`"${name}"`) || program.includes(`'${name}'`)),
  ),
};
writeFileSync(join(kafkajsTarget, 'package.json'), `${JSON.stringify(kafkajsPackage, undefined, 2)}\n`);

// Aliases of bundlers and test runners may name the file that package.json names for `sluice/kafkajs`, so it stays there.
const entry = join(source, 'kafkajs');
const reexports = ['*', '{ default }'].map((names) => `export ${names} from '../client/kafkajs/index.js';\n`).join('');
mkdirSync(entry, { recursive: true });
for (const name of ['index.js', 'index.d.ts']) writeFileSync(join(entry, name), reexports);
