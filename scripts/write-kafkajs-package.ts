/**
 * Writes the files of dist/kafkajs that have the paths of inner files of kafkajs: those that programs import, and those
 * that tracing libraries find by their path. All other code is in index.js.
 */
import { appendFileSync, mkdirSync, writeFileSync } from 'node:fs';
import { basename, dirname, join, posix } from 'node:path';
import { INNER_FILES } from '../src/client/kafkajs/package/inner-files.ts';
import type { Bundle } from './bundler.ts';

const source = join(import.meta.dirname, '..', 'src', 'client', 'kafkajs', 'package');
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

export async function writeInnerFiles(bundle: Bundle, directory: string): Promise<void> {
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
