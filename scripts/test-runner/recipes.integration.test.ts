/** Runs the commands of "Run tests" in docs/internals/running-tests.md word for word. */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, mkdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, type TestContext, test } from 'node:test';
import { until } from '../../src/common/base/until.test-support.ts';
import { makeTemporaryDirectory } from '../../src/server/system/files/temporary-directory.ts';
import { blocksOf } from '../../test/harness/manual/blocks.ts';
import { projectRoot } from '../../test/harness/system/paths.ts';

const recipes = blocksOf('internals/running-tests.md', 'Run tests')[0]!.split('\n');

/** Starts a shell command, which ends with the test. By default it does not build, because other tests use the build. */
function start(t: TestContext, command: string, cwd = projectRoot) {
  const { NODE_TEST_CONTEXT: _, ...inherited } = process.env;
  const env = { ...inherited, NO_COLOR: '1', SLUICE_TEST_BUILD: 'no', NODE_OPTIONS: '--inspect-port=0' };
  const child = spawn(command, { cwd, env, shell: true, detached: true });
  let output = '';
  for (const stream of [child.stdout, child.stderr]) stream.on('data', (text) => (output += text));
  const closed = once(child, 'close');
  t.after(async () => {
    if (child.exitCode === null) process.kill(-child.pid!, 'SIGKILL');
    await closed;
  });
  return {
    async prints(pattern: RegExp): Promise<RegExpExecArray> {
      await until(
        () => pattern.test(output),
        () => `${pattern} in ${output}`,
      );
      return pattern.exec(output)!;
    },
    async succeeds(): Promise<string> {
      assert.equal((await closed)[0], 0, output);
      return output;
    },
  };
}

/** A project with the real scripts/test.ts, in which the runner only prints its arguments. */
function smallProject(t: TestContext): string {
  const root = makeTemporaryDirectory('sluice-recipes');
  for (const folder of ['src/server/controller', 'test', 'bench', 'examples', 'docs', 'scripts/test-runner'])
    mkdirSync(join(root, folder), { recursive: true });
  cpSync(join(projectRoot, 'scripts', 'test.ts'), join(root, 'scripts', 'test.ts'));
  const scripts = { test: 'node scripts/test.ts' };
  writeFileSync(join(root, 'package.json'), JSON.stringify({ type: 'module', scripts }));
  writeFileSync(join(root, 'scripts', 'test-runner', 'run-tests.ts'), "console.log('runs', ...process.argv.slice(2));");
  t.after(() => rmSync(root, { recursive: true, force: true }));
  return root;
}

describe('the test commands in docs/internals/running-tests.md', {
  skip: process.platform === 'win32' && 'they need a POSIX shell',
}, () => {
  const [file = '', name = '', list = '', watch = '', coverage = '', inspect = '', ...slow] = recipes;

  test('run one file', async (t) => {
    const output = await start(t, file).succeeds();
    assert.match(output, /unit: 1 file/);
    assert.ok(output.match(/✔/g)!.length > 2, output);
  });

  test('run one test', async (t) => {
    const titles = (await start(t, name).succeeds()).match(/(?<=✔ )[a-z ]+(?= \()/g);
    assert.deepEqual(titles, ['leaders are spread over racks of different sizes']);
  });

  test('list the tests in a directory, excluding one file', async (t) => {
    const output = await start(t, list).succeeds();
    assert.match(output, /^src\/server\/controller\/topics\.test\.ts$/m);
    assert.doesNotMatch(output, /^src\/server\/controller\/placement/m);
  });

  test('rerun each time an editor replaces a file', async (t) => {
    const root = smallProject(t);
    const watching = start(t, watch, root);
    const run = 'runs \\S+\\.test\\.ts\nrun-tests: waiting for changes\n';
    for (let runs = 1; runs <= 3; runs++) {
      await watching.prints(new RegExp(`^(${run}){${runs}}`, 'm'));
      writeFileSync(join(root, 'saved'), '');
      renameSync(join(root, 'saved'), join(root, 'src', 'server', 'controller', 'placement.ts'));
    }
  });

  test('report the coverage of source files', async (t) => {
    assert.match(await start(t, coverage).succeeds(), /^Lines +: [1-9][\d.]*%/m);
    const report = readFileSync(join(projectRoot, 'dist', 'coverage', 'lcov.info'), 'utf8');
    assert.match(report, /^SF:src\/server\/controller\/placement\.ts$/m);
    assert.doesNotMatch(report, /^SF:.*(\.test|\.js$)/m);
  });

  test("select a feature's slow tests, or those that .ci/run runs", async (t) => {
    const [feature = '', core = '', , ...untested] = slow;
    assert.deepEqual(untested, []);
    const ofFeature = await start(t, `${feature} --list`).succeeds();
    assert.match(ofFeature, /^test\/mirrors\/cluster\/failback\.test\.ts$/m);
    assert.doesNotMatch(ofFeature, /^test\/(?!mirrors\/)|\/compat\//m);
    assert.match(await start(t, `${core} --list`).succeeds(), /^test\/shop\/short\.test\.ts$/m);
  });

  test('resume a run of all files', async (t) => {
    const folder = makeTemporaryDirectory('sluice-recipes');
    t.after(() => rmSync(folder, { recursive: true }));
    const log = join(folder, 'tests.log');
    const all = slow[2]!.replace('tests.log', log);
    const paths = (await start(t, `${all} --list`).succeeds()).match(/^\S+\.test\.ts$/gm)!;
    assert.ok(paths.some((path) => path.startsWith('test/deploy/')));
    const done = paths.filter((path) => !file.endsWith(path));
    writeFileSync(log, done.map((path) => `${path} passed in 1 s\n`).join(''));
    assert.match(await start(t, all).succeeds(), / 1 of \d+ files to run.*placement\.test\.ts passed/s);
    assert.match(await start(t, all).succeeds(), / 0 of \d+ files to run/);
  });

  test('wait for a debugger', async (t) => {
    const [, address] = await start(t, inspect).prints(/Debugger listening on ws:\/\/(127\.0\.0\.1:\d+)\//);
    await start(t, `node inspect ${address}`).prints(/Break on start in /);
  });
});
