/** Runs build.js in a small project, whose build only writes its entry file. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { cpSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { makeTemporaryDirectory } from '../../src/server/system/files/temporary-directory.ts';
import { projectRoot } from '../../test/harness/system/paths.ts';
import { write } from './files.ts';

const FILES = {
  'node_modules/.package-lock.json': '{}',
  'src/index.ts': "export const origin: string = 'source';",
  'src/index.test.ts': '',
  'scripts/build/main.ts': `import { mkdirSync, writeFileSync } from 'node:fs';
    mkdirSync('dist/src', { recursive: true });
    writeFileSync('dist/src/index.js', 'console.log("package")');
    mkdirSync('dist/declarations', { recursive: true });
    writeFileSync('dist/declarations/index.d.ts', '');
    console.log('built');`,
};

function smallProject(context: TestContext) {
  const root = makeTemporaryDirectory('sluice-build');
  context.after(() => rmSync(root, { recursive: true }));
  const at = (path: string) => join(root, path);
  for (const [path, text] of Object.entries(FILES)) write(at(path), text);
  for (const path of ['package.json', 'scripts/build.js']) cpSync(join(projectRoot, path), at(path));
  const node = (...args: string[]) => String(execFileSync(process.execPath, args, { cwd: root, stdio: 'pipe' })).trim();
  return { at, build: () => node('scripts/build.js') };
}

test('the package is rebuilt after a source or output file changes, but not after a test changes', (context) => {
  const { at, build } = smallProject(context);
  assert.equal(build(), 'built');
  write(at('src/index.test.ts'), 'this is no program');
  assert.equal(build(), '');
  write(at('src/index.ts'), '');
  assert.equal(build(), 'built');
  rmSync(at('dist/src/index.js'));
  assert.equal(build(), 'built');
});

test('the package is rebuilt after dependency versions change, or if a file that scripts read is missing', (context) => {
  const { at, build } = smallProject(context);
  build();
  write(at('node_modules/.package-lock.json'), '{ "packages": {} }');
  assert.equal(build(), 'built');
  rmSync(at('dist/declarations/index.d.ts'));
  assert.equal(build(), 'built');
});
