/**
 * Writes the package that replaces kafkajs. Its code is in index.js. The other files have the paths of inner files of kafkajs:
 * those that programs import, and those that tracing libraries find by their path.
 */
import { appendFileSync, cpSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { basename, dirname, join, posix } from 'node:path';
import { INNER_FILES } from '../src/client/kafkajs/package/inner-files.ts';
import { projectRoot } from '../test/harness/system/paths.ts';
import { Bundle } from './bundler.ts';
import { writeCommonjs, writeJson, writeTypes } from './library-bundles.ts';
import { CLIENT_ENTRIES, NATIVE_PACKAGES, packageNames } from './packages.ts';

const source = join(import.meta.dirname, '..', 'src', 'client', 'kafkajs', 'package');
const manifest = JSON.parse(readFileSync(join(projectRoot, 'package.json'), 'utf8'));
const ENTRY = 'index.js';
const TRACED_FILES: Readonly<Record<string, string>> = {
  'traced-kafka.js': 'src/index.js',
  'traced-producer.js': 'src/producer/index.js',
  'traced-sends.js': 'src/producer/messageProducer.js',
  'traced-consumer.js': 'src/consumer/index.js',
};

/** index.js also works as a single file. If a program imports src/index.js first, that has no exports yet. */
const USE_TRACED_CLASS = `
try {
  const TracedKafka = require('./src/index.js');
  if (typeof TracedKafka === 'function') exports.Kafka = exports.default.Kafka = TracedKafka;
} catch (error) {
  if (error.code !== 'MODULE_NOT_FOUND') throw error;
}
`;

export async function writeKafkajsPackage(directory: string): Promise<void> {
  const bundle = new Bundle('kafkajs');
  await writeCommonjs(bundle, directory, { index: 'client/kafkajs/package/entry' });
  writeTypes(directory, { index: CLIENT_ENTRIES['kafkajs']! });
  await writeInnerFiles(bundle, directory);
  for (const name of ['LICENSE', 'NOTICE']) cpSync(join(projectRoot, name), join(directory, name));
  writeJson(join(directory, 'package.json'), {
    name: packageNames().kafkajs,
    version: standInVersion(),
    description: `The Kafka client of Sluice ${manifest.version} with the interface of kafkajs`,
    type: 'commonjs',
    main: './index.js',
    types: './index.d.ts',
    ...clientFields(),
  });
}

/**
 * The version of kafkajs with the same interface, because other packages ask for a range of versions. A registry takes each
 * version only once, so the last number grows with a `published` version of Sluice: 0.1.2 gives 2.2.1006.
 */
export function standInVersion(published = '0.0.0'): string {
  return `2.2.${4 + published.split('.').reduce((sum, part) => sum * 1000 + Number.parseInt(part, 10), 0)}`;
}

/** What this package and `sluice-client` have in common in package.json. */
export function clientFields(): object {
  const { license, engines, dependencies } = manifest;
  const optionalDependencies = Object.fromEntries(NATIVE_PACKAGES.map((name) => [name, dependencies[name]]));
  return { license, engines, optionalDependencies };
}

async function writeInnerFiles(bundle: Bundle, directory: string): Promise<void> {
  appendFileSync(join(directory, ENTRY), USE_TRACED_CLASS);
  for (const [name, path] of Object.entries(TRACED_FILES)) {
    const paths = (id: string): string => importPath(path, TRACED_FILES[basename(id)] ?? ENTRY);
    await bundle.write(
      { input: join(source, name), platform: 'node', external: (id) => id.startsWith('.') },
      { file: join(directory, path), format: 'cjs', exports: 'default', minify: false, paths },
    );
  }
  for (const [name, content] of Object.entries(INNER_FILES)) {
    const path = `src/${name}.js`;
    const value = `require('${importPath(path, ENTRY)}').Kafka[Symbol.for('sluice.kafkajs.files')]['${name}']`;
    // Node finds the named exports for `import` in the text of the file.
    const names = typeof content === 'function' ? [] : Object.keys(content).join(', ');
    const hint = names.length === 0 ? '' : `0 && (module.exports = { ${names} });\n`;
    write(join(directory, path), `module.exports = ${value};\n${hint}`);
  }
  write(join(directory, 'types', 'index.d.ts'), "export * from '../index.js';\n");
}

function importPath(from: string, to: string): string {
  const path = posix.relative(posix.dirname(from), to);
  return path.startsWith('.') ? path : `./${path}`;
}

function write(path: string, text: string): void {
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, text);
}
