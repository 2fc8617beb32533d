/** The program of the previous release runs, and compiles against the package's declarations as in a user's project. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { cpSync, mkdirSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { makeTemporaryDirectory } from '../../../src/server/system/files/temporary-directory.ts';
import { builtPath, projectRoot } from '../../harness/system/paths.ts';
import * as program from './program.ts';

const OPTIONS = '--noEmit --strict --skipLibCheck --module nodenext --target esnext --types node'.split(' ');

for (const [name, run] of Object.entries(program)) test(`the program of the previous release runs: ${name}`, run);

for (const type of ['module', 'commonjs']) {
  test(`the program of the previous release compiles in a package of the type ${type}`, (context) => {
    const cwd = makeTemporaryDirectory('sluice-released');
    context.after(() => rmSync(cwd, { recursive: true }));
    mkdirSync(join(cwd, 'node_modules'));
    symlinkSync(builtPath('..'), join(cwd, 'node_modules/sluice'), 'dir');
    for (const name of ['@types', 'zod'])
      symlinkSync(join(projectRoot, 'node_modules', name), join(cwd, 'node_modules', name), 'dir');
    cpSync(join(projectRoot, 'test/released/previous/program.ts'), join(cwd, 'program.ts'));
    writeFileSync(join(cwd, 'package.json'), JSON.stringify({ type }));
    const compiler = join(projectRoot, 'node_modules/typescript/bin/tsc');
    const { status, stdout } = spawnSync(process.execPath, [compiler, ...OPTIONS, 'program.ts'], {
      cwd,
      encoding: 'utf8',
    });
    assert.deepEqual([stdout, status], ['', 0]);
  });
}
