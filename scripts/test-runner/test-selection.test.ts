import assert from 'node:assert/strict';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { after, test } from 'node:test';
import { projectRoot } from '../../test/harness/system/paths.ts';
import { needsBuild, selectTests } from './test-selection.ts';

const root = mkdtempSync(join(tmpdir(), 'sluice-selection-'));
after(() => rmSync(root, { recursive: true }));
for (const [path, text] of Object.entries({
  'dist/built.test.ts': '',
  'scripts/z.test.ts': '',
  'src/a/x.ts': '',
  'src/a/x.test.ts': '',
  'src/ab/random.test.ts': "import { seeds } from '../base/random-tests.test-support.ts';\n",
  'test/compat/node_modules/foreign.test.ts': '',
  'test/ecosystem/streams/s.test.ts': '',
  'test/integration/built.test.ts': "import { builtPath, codePath } from '../harness/system/paths.ts';",
  'test/simulation/s.test.ts': '',
})) {
  mkdirSync(dirname(join(root, path)), { recursive: true });
  writeFileSync(join(root, path), text);
}

function select(include: readonly string[], exclude: readonly string[] = [], cwd = root): string[] {
  return selectTests({ include, exclude, root, cwd }).map(({ suite, path }) => `${suite} ${path}`);
}

test('a file can be selected without its extension', () => {
  assert.deepEqual(select(['simulation/s']), ['simulation test/simulation/s.test.ts']);
});

test("a slow file outside a suite's directory is rejected instead of running as a quick test", (context) => {
  const path = join(root, 'test', 'misplaced.test.ts');
  writeFileSync(path, '');
  context.after(() => rmSync(path));
  assert.throws(() => select(['unit']), /misplaced.test.ts must be in the folder of a suite/);
});

test('a test file with another extension is rejected instead of being ignored', () => {
  for (const name of ['y.test.tsx', 'y.test.mjs', 'y.spec.ts']) {
    const path = join(root, 'src', 'a', name);
    writeFileSync(path, '');
    assert.throws(() => select(['unit']), { message: `src/a/${name} would never run: its name must end in .test.ts` });
    rmSync(path);
  }
});

test('suites, folders and files are selected in any mix', () => {
  assert.deepEqual(select(['integration', 'src/a', 'ecosystem/streams', './scripts/z.test.ts', 'src/a/x.test.ts']), [
    'integration test/integration/built.test.ts',
    'unit src/a/x.test.ts',
    'ecosystem test/ecosystem/streams/s.test.ts',
    'unit scripts/z.test.ts',
  ]);
});

test('a path may be absolute or relative to the working directory', () => {
  assert.deepEqual(select(['x.test.ts'], [], join(root, 'src', 'a')), ['unit src/a/x.test.ts']);
  assert.deepEqual(select([join(root, 'src', 'a')]), ['unit src/a/x.test.ts']);
});

test('the simulation suite includes the randomized tests of other suites, but its directory does not', () => {
  assert.deepEqual(select(['simulation']), [
    'simulation test/simulation/s.test.ts',
    'simulation src/ab/random.test.ts',
  ]);
  assert.deepEqual(select(['test/simulation']), ['simulation test/simulation/s.test.ts']);
});

test('suites, directories and files can be excluded', () => {
  assert.deepEqual(select(['unit'], ['src/ab', 'scripts/z.test.ts']), ['unit src/a/x.test.ts']);
  assert.deepEqual(select(['src', 'simulation'], ['simulation']), [
    'unit src/a/x.test.ts',
    'unit src/ab/random.test.ts',
  ]);
});

test('an argument that matches nothing is an error', () => {
  for (const argument of ['compat', 'unti', 'src/a/x.ts', 'src/a/removed.test.ts', 'dist', 'constructor'])
    assert.throws(() => select(['unit', argument]), { message: new RegExp(`^${argument} is no suite`) });
  assert.throws(() => select(['unit'], ['integration']), /--exclude integration matches none/);
  assert.throws(() => select(['src/a'], ['src']), /all selected files are excluded/);
});

test('a test needs the build because of its suite, or because it reads built files', () => {
  const files = selectTests({ include: ['.'], root }).filter((file) => needsBuild([file], root, true));
  assert.deepEqual(
    files.map(({ path }) => path),
    ['test/ecosystem/streams/s.test.ts', 'test/integration/built.test.ts'],
  );
});

test('a test needs the build if its helpers do, but not just to run the CLI from source', () => {
  const needs = (path: string) => needsBuild(selectTests({ include: [path], root: projectRoot }), projectRoot);
  assert.equal(needs('integration/packaging/packages'), true);
  assert.equal(needs('integration/cli/demo'), false);
  assert.equal(needs('src/server/controller'), false);
});

test("a file's suffix determines whether it runs by default", (context) => {
  const added = ['src/a/long.integration.test.ts', 'test/golden/g.test.ts', 'test/integration/short.quick.test.ts'];
  mkdirSync(join(root, 'test', 'golden'));
  for (const path of added) {
    writeFileSync(join(root, path), '');
    context.after(() => rmSync(join(root, path)));
  }
  const addedIn = (include: string[]) => select(include).filter((line) => added.some((path) => line.endsWith(path)));
  assert.deepEqual(addedIn([]), [`golden ${added[1]}`, `integration ${added[2]}`]);
  assert.deepEqual(addedIn(['integration']), [`integration ${added[0]}`, `integration ${added[2]}`]);
  assert.deepEqual(select(['quick']), [`integration ${added[2]}`]);
  assert.deepEqual(addedIn(['integration/short']), [`integration ${added[2]}`]);
});
