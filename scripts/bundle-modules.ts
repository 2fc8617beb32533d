/**
 * Writes the ES modules that the package `sluice` ships to dist/module. The package does not have the compiler's output, so its
 * entry files in dist/src only refer to these bundles. The broker and the types are those of dist/commonjs.
 *
 * As a program, it changes the repository's own `dist`, from which `npm pack` and an installation from a git URL take the files.
 */
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import type { Plugin } from 'rolldown';
import { Bundle } from './bundler.ts';
import { writeModules, writeReexport } from './library-bundles.ts';
import { FULL_ENTRIES, modulePathOf } from './packages.ts';
import { runAsProgram } from './run-as-program.ts';

const sharedBroker: Plugin = {
  name: 'shared-broker',
  resolveId: {
    filter: { id: /\/(embedded|test-cluster)\.js$/ },
    handler: (id) => ({
      id: `../commonjs/${id.endsWith('embedded.js') ? 'embedded' : 'testing'}.js`,
      external: 'absolute',
    }),
  },
  // An entry such as `testing/vitest` is one folder deeper.
  renderChunk: (code, { fileName }) =>
    fileName.includes('/') ? code.replaceAll('"../commonjs/', '"../../commonjs/') : null,
};

export async function bundleModules(dist: string): Promise<void> {
  await writeModules(new Bundle(), join(dist, 'module'), FULL_ENTRIES, [sharedBroker]);
  for (const [name, source] of Object.entries(FULL_ENTRIES)) {
    const path = join(dist, modulePathOf(name));
    writeReexport(source, `${path}.js`, join(dist, 'module', `${name}.js`));
    writeReexport(source, `${path}.d.ts`, join(dist, 'commonjs', `${name}.js`));
  }
}

await runAsProgram(import.meta, async () => {
  const dist = join(import.meta.dirname, '..');
  // Without this file, the next build writes the compiler's entry files again.
  rmSync(join(dist, 'tsconfig.tsbuildinfo'), { force: true });
  await bundleModules(dist);
});
