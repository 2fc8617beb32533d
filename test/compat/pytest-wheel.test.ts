/** Builds the wheel, installs its file in a new virtual environment, and runs pytest with nothing else in PATH. */
import assert from 'node:assert/strict';
import { cpSync, globSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { makeTemporaryDirectory } from '../../src/server/system/files/temporary-directory.ts';
import { until } from '../../src/testing/until.ts';
import { blocksOf } from '../harness/manual/blocks.ts';
import { findPythonWheels, PYTHON_REQUIREMENTS } from '../harness/system/example-dependencies.ts';
import { clientsDirectory, codePath, projectRoot } from '../harness/system/paths.ts';
import { findPostgres, startPostgres } from '../harness/system/postgres.ts';
import { runProgram, runSuccessfully } from '../harness/system/program.ts';
import { requireToolchain } from '../harness/system/toolchain.ts';
import { checkRunsWithoutLibatomic } from './minimal-root.ts';
import { NODE_LICENSE_FLAGS } from './node-license.ts';
import { PRELOADS, REJECTED_FLAG, UNKNOWN_FLAG } from './node-preloads.ts';

const TIMEOUT_MS = 300_000;
const home = makeTemporaryDirectory('sluice-wheel');
const [project, temporary, bin] = [join(home, 'project'), join(home, 'tmp'), join(home, 'venv', 'bin')];
after(() => rmSync(home, { recursive: true, force: true }));

test('the wheel', async (context) => {
  const wheels = requireToolchain(context, await findPythonWheels());
  if (wheels === undefined) return;
  await install(wheels);

  await context.test('passes the example under xdist, where each worker has its own cluster', async () => {
    assert.match(await pytest(0, '-n', '2', 'test_plugin.py', 'test_orders.py'), / 33 passed in /);
    const [first, second] = ['gw0', 'gw1'].map((worker) => readFileSync(join(project, `${worker}.brokers`), 'utf8'));
    assert.notEqual(first, second);
    assert.deepEqual(dataDirectories(), []);
  });

  await context.test('passes the tests with FastStream and aiokafka, and the example of its README', async () => {
    const readme = readFileSync(join(projectRoot, 'python', 'README.md'), 'utf8');
    writeFileSync(join(project, 'test_readme.py'), /```python\n(.*?)```/s.exec(readme)![1]!);
    assert.match(await pytest(0, 'test_invoices.py', 'test_asyncio.py', 'test_readme.py'), / 6 passed in /);
  });

  await context.test('shares the cluster with session-scoped fixtures', async () => {
    assert.match(await pytest(0, 'test_session.py', 'test_prices.py'), / 8 passed in /);
    for (const brokers of [1, 3])
      assert.match(
        await pytest(0, '-o', `kafka_cluster_args=--brokers ${brokers}`, 'test_open_producer.py'),
        / 3 passed in /,
      );
  });

  await context.test('explores blocking and asyncio services on secured brokers', async () => {
    const output = await pytest(0, '-o', 'kafka_cluster_args=--brokers 3 --tls --user alice=secret', 'test_explore.py');
    assert.match(output, / 10 passed in /);
  });

  await context.test('finds the lost update of the FastStream example, and passes its fix', async (inner) => {
    const programs = requireToolchain(inner, findPostgres());
    if (programs === undefined) return;
    const postgres = await startPostgres(programs);
    inner.after(postgres.stop);
    const wallet = (exitCode: number, variables = {}) =>
      run(exitCode, 'pytest', ['-o', 'kafka_cluster_args=', 'test_wallet.py'], {
        ...postgres.environment,
        ...variables,
      });
    const output = await wallet(1);
    const [, REPLAY] = /pass replay="(fail-request proxy-1#1 WITH .*)"/.exec(output) ?? assert.fail(output);
    assert.match(await wallet(1, { REPLAY }), /ExplorationFailure: AssertionError: assert 200 == 700/);
    assert.match(await wallet(0, { WALLET: 'fixed' }), /explore tried .*lose-request-response +2 +0 +0/s);
  });

  await context.test('installs the sluice command', async () => {
    const command = ['test-cluster', '--topic', 'orders', '--', '/bin/sh', '-c', 'sluice topics list; exit 3'];
    assert.match(await run(3, 'sluice', command), /orders/);
  });

  await context.test('runs on a system without libatomic', (inner) =>
    checkRunsWithoutLibatomic(inner, globSync(join(home, 'venv/lib/*/site-packages/pytest_sluice/archive'))[0]!),
  );

  await context.test('passes twine check --strict', async () => {
    const packages = join(home, 'dist', 'packages');
    assert.match(await run(0, 'twine', ['check', '--strict', join(packages, readdirSync(packages)[0]!)]), /PASSED/);
  });

  await context.test('passes the example on secured brokers', async () => {
    const secured = `kafka_cluster_args=--brokers 3 --topic orders --tls --user 'alice=pä\\"ss'`;
    assert.match(await pytest(0, '-o', secured, 'test_orders.py'), / 6 passed in /);
  });

  await context.test("shows the cluster's report and log after a failed test, even from a worker", async () => {
    const tests = ['failures.py::test_wait', 'failures.py::test_session_wait'];
    const output = await pytest(1, '-n', '1', '-o', 'kafka_cluster_args=--log-level info', ...tests);
    assert.equal(output.match(/- kafka_cluster -/g)?.length, 2, output);
    assert.match(output, /REQUEST_TIMED_OUT: group billing does not exist/);
    assert.match(output, /- kafka_cluster -.*^Topics:\n {2}orders.*^Log:\n.*orders/ms);
  });

  await context.test("prints the summary even if a failed test's mock replaces the report", async () => {
    assert.match(await pytest(1, 'failures.py::test_mocked_json'), / 1 failed in /);
  });

  await context.test('says why a cluster does not start', async () => {
    const output = await pytest(1, '-o', 'kafka_cluster_args=--brokers many', 'failures.py::test_wait');
    assert.match(output, /the cluster did not start\n.*--brokers.*many/);
  });

  await context.test(
    'fails only the tests that use the cluster if sockets are blocked, and names the remedy',
    async () => {
      const args = ['--disable-socket', 'blocked_sockets.py'];
      for (const warnings of ['default', 'error::UserWarning:pytest_socket']) {
        const output = await pytest(1, '-W', warnings, ...args);
        assert.match(output, /^E +try: Run pytest with --allow-hosts=127\.0\.0\.1/m);
        assert.match(output, / 1 passed, .*3 errors in /);
      }
      const output = await pytest(1, '--allow-hosts=127.0.0.1', ...args);
      assert.match(output, /No report: this test forbids connections/);
      assert.match(output, / 1 failed, 3 passed in /);
    },
  );

  await context.test('removes only the preloads from NODE_OPTIONS, and only for the cluster', async () => {
    const program = "import os; assert '--require' in os.environ['NODE_OPTIONS']";
    writeFileSync(join(project, 'preloads.py'), `def test_environment(kafka_cluster):\n    ${program}\n`);
    await run(0, 'pytest', ['preloads.py'], { NODE_OPTIONS: PRELOADS });
    assert.match(
      await run(1, 'pytest', ['preloads.py'], { NODE_OPTIONS: `${PRELOADS} ${UNKNOWN_FLAG}` }),
      REJECTED_FLAG,
    );
  });

  await context.test('removes the cluster if pytest is killed', async () => {
    assert.match(await pytest(null, '-s', 'failures.py::test_killed'), /127\.0\.0\.1:\d+ \[.*'sluice/);
    await until(() => dataDirectories()[0], { timeoutMs: TIMEOUT_MS });
  });
});

/** Follows the guide. The tests have built already, and others use that build. */
async function install(wheels: string): Promise<void> {
  const [build, installFile] = blocksOf('guides/pytest-and-junit.md', 'Python')[0]!.split('\n');
  const flag = /^npm run archive -- (\S+)/.exec(build!)![1]!;
  const options = { workingDirectory: home, timeoutMs: TIMEOUT_MS };
  await runSuccessfully(
    process.execPath,
    [codePath('scripts/release/build-archive.ts'), flag, '--out', 'dist/packages', ...NODE_LICENSE_FLAGS],
    options,
  );
  await runSuccessfully('python3', ['-m', 'venv', 'venv'], options);
  const environment = { PATH: bin, PYTHONPATH: '', PIP_NO_INDEX: '1', PIP_FIND_LINKS: wheels };
  const script = `${installFile}\npip install ${PYTHON_REQUIREMENTS.join(' ')}`;
  await runSuccessfully('/bin/sh', ['-ec', script], { ...options, environment });
  for (const folder of [
    join(projectRoot, 'examples', 'python'),
    join(projectRoot, 'examples', 'wallet-faststream'),
    join(clientsDirectory, 'pytest'),
  ]) {
    cpSync(folder, project, { recursive: true });
  }
  mkdirSync(temporary);
}

function pytest(expectedExitCode: number | null, ...args: readonly string[]): Promise<string> {
  return run(expectedExitCode, 'pytest', args);
}

/** Runs a program of the virtual environment, and returns its output. */
async function run(
  expectedExitCode: number | null,
  program: string,
  args: readonly string[],
  variables = {},
): Promise<string> {
  const assignments = Object.entries(variables).map((entry) => entry.join('='));
  const command = ['-i', `PATH=${bin}`, `HOME=${home}`, `TMPDIR=${temporary}`, ...assignments, program, ...args];
  const { exitCode, stdout, stderr } = await runProgram('env', command, {
    workingDirectory: project,
    timeoutMs: TIMEOUT_MS,
  });
  assert.equal(exitCode, expectedExitCode, `${stdout}${stderr}`);
  return `${stdout}${stderr}`;
}

function dataDirectories(): string[] {
  return readdirSync(temporary).filter((name) => name.startsWith('sluice'));
}
