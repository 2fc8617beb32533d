import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { codePath } from '../test/harness/system/paths.ts';
import { dealOut, sharedEntry } from './run-tests.ts';

/** Runs the runner itself. The variable would make Node's test runner report to the runner of this test. */
function runTests(...args: string[]) {
  const { NODE_TEST_CONTEXT: _, ...env } = process.env;
  return spawnSync(process.execPath, [codePath('scripts/run-tests.ts'), ...args], { encoding: 'utf8', env });
}

test('a name selects tests, and only those are printed', () => {
  const { status, stdout } = runTests('scripts/test-selection.test.ts', '--name', 'in any mix$');
  assert.equal(status, 0, stdout);
  assert.match(stdout, /✔ suites, folders and files are selected in any mix/);
  assert.doesNotMatch(stdout, /matches nothing/);
});

test('a name without a test and wrong arguments fail the run', () => {
  for (const [args, message] of [
    [['--name', 'no such title'], /no test in the selected files matches --name no such title/],
    [['--name', '('], /Invalid regular expression/],
    [['--name', 'a', '--name', 'b'], /takes one pattern/],
    [['--nmae', 'a'], /Unknown option '--nmae'/],
  ] as const) {
    const { status, stderr } = runTests('scripts/test-selection.test.ts', ...args);
    assert.equal(status, 2, stderr);
    assert.match(stderr, message);
  }
});

/** Runs two test files in one process: one without a fault, and `untidy.test` with the given body of its test. */
function runShared(t: TestContext, body: string): { status: number | null; stderr: string; stdout: string } {
  const root = mkdtempSync(join(tmpdir(), 'sluice-run-tests-'));
  t.after(() => rmSync(root, { recursive: true }));
  mkdirSync(join(root, 'src'));
  const files = ['tidy', 'untidy'].map((name) => join(root, 'src', `${name}.test.mjs`));
  writeFileSync(files[0]!, "import { test } from 'node:test'; test('tidy', () => {});");
  writeFileSync(files[1]!, `import { test } from 'node:test'; test('untidy', async () => { ${body} });`);
  const entry = join(root, 'entry.mjs');
  writeFileSync(entry, sharedEntry(files, { root, leftOpenMs: 100 }));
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
