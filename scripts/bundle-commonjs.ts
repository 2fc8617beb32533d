/**
 * Writes the entry points of `sluice` as CommonJS to dist/commonjs, for programs that call `require`: Jest, ts-jest, and
 * TypeScript with `"module": "commonjs"`.
 *
 * Also writes dist/kafkajs, a separate package with only the kafkajs entry. Programs can install it under the name
 * `kafkajs` if their dependencies import that name.
 */
import { join } from 'node:path';
import { Bundle } from './bundler.ts';
import { compiled, writeCommonjs, writeReexport, writeTypes } from './library-bundles.ts';
import { FULL_ENTRIES, modulePathOf } from './packages.ts';
import { writeKafkajsPackage } from './write-kafkajs-package.ts';

const dist = join(import.meta.dirname, '..');

await writeCommonjs(new Bundle('commonjs'), join(dist, 'commonjs'), {
  ...FULL_ENTRIES,
  // The ES modules of the package use this broker too; see bundle-modules.ts.
  embedded: 'testing/embedded',
  // Loaded by file name from the same folder; see `fileBeside`.
  'file-worker': 'server/system/file-threads/file-worker',
  'write-worker': 'server/system/file-threads/write-worker',
  'cleaning-worker': 'server/storage/cleaner/cleaning-worker',
  'record-worker': 'server/storage/record-work/record-worker',
  'transfer-worker': 'server/storage/remote/transfer-worker',
  'backup-worker': 'server/node/backups/backup-worker',
  'schema-worker': 'server/registry/checker/schema-worker',
});
writeTypes(join(dist, 'commonjs'), FULL_ENTRIES);
await writeKafkajsPackage(join(dist, 'kafkajs'));

const source = FULL_ENTRIES['kafkajs']!;
for (const end of ['js', 'd.ts']) {
  writeReexport(source, join(dist, `${modulePathOf('kafkajs')}.${end}`), join(compiled, `${source}.js`));
}
