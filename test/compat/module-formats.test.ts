/** Loads the package with the module formats, test runners and bundlers that Node programs use. */
import assert from 'node:assert/strict';
import { existsSync, mkdtempSync, rmSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import { clientsDirectory, projectRoot } from '../harness/system/paths.ts';
import { runSuccessfully } from '../harness/system/program.ts';
import { requireToolchain } from '../harness/system/toolchain.ts';

const directory = join(clientsDirectory, 'formats');
const bin = (name: string) => join(directory, 'node_modules', '.bin', name);
const run = (name: string, ...parameters: string[]) =>
  runSuccessfully(bin(name), parameters, { workingDirectory: directory });

/**
 * Values of TypeScript's options `module` and `moduleResolution`. The first and the last one also check the package's
 * declaration files, for `require` and for `import`.
 */
const RESOLUTIONS = [
  ['commonjs', 'node10', '--ignoreDeprecations', '6.0'],
  ['node16', 'node16', '--skipLibCheck'],
  ['nodenext', 'nodenext', '--skipLibCheck'],
  ['esnext', 'bundler'],
] as const;

describe('module formats', { concurrency: 1 }, () => {
  const installed = existsSync(bin('jest')) ? { value: directory } : { reason: `no node_modules in ${directory}` };
  const output = mkdtempSync(join(tmpdir(), 'sluice-formats-'));

  before(() => {
    const link = join(directory, 'node_modules', 'sluice');
    if (installed.value !== undefined && !existsSync(link)) symlinkSync(projectRoot, link, 'dir');
  });
  after(() => rmSync(output, { recursive: true }));

  for (const [module, resolution, ...more] of RESOLUTIONS) {
    test(`TypeScript finds the types with module ${module}`, async (context) => {
      if (requireToolchain(context, installed) === undefined) return;
      const options = ['--ignoreConfig', '--noEmit', '--strict', '--target', 'es2022', '--types', 'node'];
      await run('tsc', ...options, '--module', module, '--moduleResolution', resolution, ...more, 'round-trip.ts');
    });
  }

  test('Jest and ts-jest run programs, including under jsdom', async (context) => {
    if (requireToolchain(context, installed) === undefined) return;
    const { stderr } = await run('jest');
    assert.match(stderr, /Tests: +8 passed, 8 total/);
    assert.doesNotMatch(stderr, /did not exit/);
  });

  test('Vitest runs a broker under fake timers', async (context) => {
    if (requireToolchain(context, installed) === undefined) return;
    const { stdout } = await run('vitest', 'run', '--no-color');
    assert.match(stdout.toString(), /Tests +3 passed/);
  });

  for (const order of ['before', 'after']) {
    test(`all clients work if node:test fakes the timers ${order} the import`, async (context) => {
      if (requireToolchain(context, installed) === undefined) return;
      const parameters = ['fake-timers.node.mjs', order];
      const { stdout } = await runSuccessfully(process.execPath, parameters, { workingDirectory: directory });
      assert.equal(stdout.toString(), 'done\n');
    });
  }

  test('an esbuild bundle runs without node_modules', async (context) => {
    if (requireToolchain(context, installed) === undefined) return;
    const bundle = join(output, 'main.js');
    await run(
      'esbuild',
      'main.ts',
      '--bundle',
      '--platform=node',
      '--format=cjs',
      '--log-level=error',
      `--outfile=${bundle}`,
    );
    const { stdout } = await runSuccessfully(process.execPath, [bundle], { workingDirectory: output });
    assert.equal(stdout.toString().trim(), '["orders","{\\"id\\":1}"]');
  });
});
