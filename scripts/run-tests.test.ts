import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, extname, join, relative } from 'node:path';
import { type TestContext, test } from 'node:test';
import { dealOut, findTests, sharedEntry } from './run-tests.ts';

const extension = extname(import.meta.filename);

/** A project folder with compiled and source files; removed after the test. */
function project(t: TestContext, compiled: readonly string[], sources: readonly string[]) {
  const source = mkdtempSync(join(tmpdir(), 'sluice-run-tests-'));
  t.after(() => rmSync(source, { recursive: true }));
  const code = join(source, 'dist');
  const paths = [
    ...compiled.map((file) => join(code, file + extension)),
    ...sources.map((file) => join(source, `${file}.ts`)),
  ];
  for (const path of paths) {
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, '');
  }
  return { code, source };
}

function findTestNames(suite: string, roots: { code: string; source: string }): string[] {
  return findTests(suite, roots).map((file) => relative(roots.code, file).slice(0, -extension.length));
}

test('unit tests are found in all folders of the sources, other suites in their own folder', (t) => {
  const files = ['src/a/x.test', 'src/a/b/y.test', 'scripts/z.test', 'test/golden/g.test', 'src/a/x'];
  const roots = project(t, files, files);
  assert.deepEqual(findTestNames('unit', roots), ['scripts/z.test', 'src/a/b/y.test', 'src/a/x.test']);
  assert.deepEqual(findTestNames('golden', roots), ['test/golden/g.test']);
});

test('a compiled test without a source is ignored', (t) => {
  const roots = project(t, ['src/a/old.test', 'src/a/new.test'], ['src/a/new.test']);
  assert.deepEqual(findTestNames('unit', roots), ['src/a/new.test']);
});

test('a suite without test files has no tests', (t) => {
  assert.deepEqual(findTestNames('integration', project(t, ['src/a.test'], ['src/a.test'])), []);
});

test('the simulation suite runs random tests of other suites, too', (t) => {
  const files = ['src/random.test', 'src/plain.test', 'test/simulation/s.test'];
  const roots = project(t, files, files);
  writeFileSync(join(roots.code, `src/random.test${extension}`), "import '../base/random-tests.test-support.js';");
  assert.deepEqual(findTestNames('simulation', roots), ['test/simulation/s.test', 'src/random.test']);
});

/** Runs two test files in one process: one without a fault, and `untidy.test` with the given body of its test. */
function runShared(t: TestContext, body: string): { status: number | null; stderr: string; stdout: string } {
  const roots = project(t, ['src/tidy.test', 'src/untidy.test'], []);
  const files = ['tidy', 'untidy'].map((name) => join(roots.code, 'src', `${name}.test${extension}`));
  writeFileSync(files[0]!, "import { test } from 'node:test'; test('tidy', () => {});");
  writeFileSync(files[1]!, `import { test } from 'node:test'; test('untidy', async () => { ${body} });`);
  const entry = join(roots.code, 'entry.mjs');
  writeFileSync(entry, sharedEntry(files, { root: roots.code, leftOpenMs: 100 }));
  const { NODE_TEST_CONTEXT: _, ...env } = process.env;
  return spawnSync(process.execPath, [entry], { encoding: 'utf8', env });
}

test('if a test leaves a timer open, the run fails with an error that names the file', (t) => {
  const { status, stderr } = runShared(t, 'setInterval(() => {}, 1000);');
  assert.equal(status, 1);
  assert.match(stderr, /Timeout.* keep the process alive. Left open by one of: src\/untidy.test/);
});

test('if a test leaves a connection open, the error names the file that opened it', (t) => {
  const body = `const { connect, createServer } = await import('node:net');
    const server = createServer().listen(0, '127.0.0.1');
    await new Promise((resolve) => server.once('listening', resolve));
    const socket = connect(server.address().port, '127.0.0.1');
    await new Promise((resolve) => socket.write('abc', resolve));`;
  const { status, stderr } = runShared(t, body);
  assert.equal(status, 1);
  assert.match(stderr, /src\/untidy.test\S* opened the connection from port \d+ to \d+: 3 bytes written, 0 read/);
});

test('if a test causes an uncaught error, the run fails and names the file', (t) => {
  for (const cause of ["setTimeout(() => { throw new Error('lost'); })", "Promise.reject(new Error('lost'))"]) {
    const { status, stderr } = runShared(t, `${cause}; await new Promise((resolve) => setTimeout(resolve, 50));`);
    assert.equal(status, 1);
    assert.match(stderr, /Uncaught error while src\/untidy.test\S* runs: Error: lost/);
  }
});

test('every file runs in one of the shared processes, and the slow ones are spread over them', () => {
  const files = ['a', 'b', 'c', 'd', 'e'];
  assert.deepEqual(dealOut(files, 2, ['e', 'b', 'missing']), [
    ['c', 'd', 'e'],
    ['b', 'a'],
  ]);
  assert.deepEqual(dealOut(['a'], 4), [['a']]);
});
