/** Catches workflow mistakes that actionlint misses and that would otherwise appear only on GitHub. */
import assert from 'node:assert/strict';
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { projectRoot } from '../../test/harness/system/paths.ts';
import { SLOW_SUITES, slowFiles } from '../test-runner/slow-tests.ts';
import { selectTests } from '../test-runner/test-selection.ts';

const read = (path: string) => readFileSync(join(projectRoot, path), 'utf8');
const WORKFLOWS = readdirSync(join(projectRoot, '.github/workflows')).map((name) => read(`.github/workflows/${name}`));
const JOBS = WORKFLOWS.flatMap((text) =>
  text
    .split(/^jobs:$/m)[1]!
    .split(/^(?= {2}[\w-]+:$)/m)
    .slice(1),
);
const TEST_JOBS = JOBS.filter((job) => /run: (\.ci\/|npm test)/.test(job));
const ACTION = read('.github/actions/prepare-linux/action.yml');
const ALL = [
  ...WORKFLOWS,
  ACTION,
  ...['run', 'remaining', 'nightly', 'steps.sh'].map((name) => read(`.ci/${name}`)),
].join('\n');

function some<T>(found: T[], what: unknown): T[] {
  assert.ok(found.length > 0, `nothing has ${what}`);
  return found;
}

const matches = (text: string, pattern: RegExp) =>
  some([...text.matchAll(pattern)], pattern).map(([, found]) => found!);
const having = (jobs: readonly string[], text: string) =>
  some(
    jobs.filter((job) => job.includes(text)),
    text,
  );

test('each job has a time limit, and each test job has the history from which it builds released versions', () => {
  assert.ok(TEST_JOBS.length >= 3);
  for (const job of JOBS) assert.match(job, /^ +timeout-minutes: \d+$/m);
  for (const job of TEST_JOBS) assert.match(job, /^ +fetch-depth: 0$/m);
});

test('the release workflow runs each release step, and publishes only after every build', () => {
  const steps = matches(read('scripts/release/release-step.ts'), /^ {2}(?:async )?'?([a-z-]+)'?\(.*\) \{$/gm);
  assert.deepEqual(matches(WORKFLOWS.join(''), /release:step -- ([a-z-]+)/g), steps);
  const firstWithCredentials = steps.indexOf('check-access');
  let previous = steps.slice(0, firstWithCredentials).join(', ');
  for (const name of [...steps.slice(firstWithCredentials), 'publish-site']) {
    having(JOBS, `  ${name}:\n    needs: [${previous}]`);
    previous = name;
  }
  for (const job of having(JOBS, 'secrets.')) assert.match(job, /^ {2}(check-access|publish-image):/);
  for (const job of [...having(JOBS, 'NPM_REGISTRY'), ...having(JOBS, 'PYPI_UPLOAD_URL')])
    assert.match(job, /environment: release\n.*id-token: write/s);
});

test('each job that runs a .ci script uses prepare-linux, and each matrix job has its own cache', () => {
  const jobs = JOBS.filter((job) => job.includes('run: .ci/'));
  const names = jobs.flatMap((job) => matches(job, /prepare-linux\n +with:\n +cache-name: (.*)/g));
  assert.ok(jobs.length >= 2);
  assert.equal(new Set(names).size, jobs.length);
  for (const job of having(jobs, 'matrix:')) assert.match(job, /cache-name: .*matrix\./);
});

test('CI runs .ci/run and the remaining files of every slow suite for each change', () => {
  const workflow = read('.github/workflows/ci.yml');
  assert.match(workflow, /run: \.ci\/run$/m);
  const [suites] = matches(workflow, /suite: \[(.*)\][\s\S]*run: \.ci\/remaining \$\{\{ matrix\.suite \}\}/g);
  assert.deepEqual(suites!.split(', '), SLOW_SUITES);
  const remaining = SLOW_SUITES.flatMap((suite) =>
    selectTests({ include: [suite], exclude: ['core'], root: projectRoot }),
  );
  const core = selectTests({ include: ['core'], root: projectRoot });
  assert.deepEqual([...core, ...remaining].map(({ path }) => path).sort(), slowFiles().sort());
});

test('the cluster suite runs as root, because it would otherwise skip the power failures', () => {
  having(JOBS, "if: matrix.suite == 'cluster'\n        run: scripts/ci/as-root.sh .ci/remaining cluster");
  assert.match(having(JOBS, 'as-root.sh .ci/nightly')[0]!, /if: matrix\.part == 'cluster'.*\n +run: scripts/);
});

test('each test job may attach strace to a broker', () => {
  for (const job of TEST_JOBS) assert.match(job.includes('prepare-linux') ? ACTION : job, /ptrace_scope=0/);
});

test('Windows jobs set their shell explicitly, because the default is PowerShell', () => {
  for (const job of having(JOBS, 'windows-')) assert.match(job, /run:\n +shell: bash/);
});

test('the files, npm scripts and suites referenced by the workflows and .ci exist', () => {
  const paths = matches(ALL, /(?<=[\s'"(=]|\.\/)((?:scripts|test|src|bench|\.ci|\.github)\/[\w./-]*\w)(?=[\s'")])/g);
  const prepared = matches(ALL, /^ *prepare ([a-z ]+)$/gm).flatMap((suites) => suites.split(' '));
  assert.ok(paths.length > 10 && prepared.length > 3);
  for (const path of [...paths, ...prepared.map((suite) => `test/${suite}/prepare.ts`)])
    assert.ok(existsSync(join(projectRoot, path)), path);
  const { scripts } = JSON.parse(read('package.json'));
  for (const name of matches(ALL, /npm run (?:-s )?([\w:]+)/g)) assert.ok(name in scripts, name);
  for (const suites of matches(WORKFLOWS.join('\n'), /npm test -- (.*)/g))
    assert.ok(selectTests({ include: suites.split(' '), root: projectRoot }).length > 0);
});
