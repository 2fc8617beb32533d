import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { projectRoot } from '../../test/harness/system/paths.ts';
import { selectTests } from '../test-runner/test-selection.ts';

const skip = process.platform === 'win32' && 'the nightly run needs bash';

function nightly(...args: string[]) {
  return spawnSync('bash', ['.ci/nightly', ...args], { cwd: projectRoot, encoding: 'utf8' });
}

test('every test file belongs to a part of the nightly run', { skip }, () => {
  const steps = nightly('--dry-run').stdout.match(/(?<=^tests ).*/gm)!;
  const named = new Set(steps.flatMap((step) => step.split(' ')));
  const files = selectTests({ include: ['.'], root: projectRoot });
  assert.deepEqual(
    files.filter(({ suite, path }) => !named.has(suite) && !named.has(path)),
    [],
  );
});

test('the nightly workflow runs every part', { skip }, () => {
  const workflow = readFileSync(join(projectRoot, '.github', 'workflows', 'nightly.yml'), 'utf8');
  assert.deepEqual(/part: \[(.*?)\]/s.exec(workflow)![1]!.match(/\w+/g), nightly('--list').stdout.match(/\w+/g));
});

test('.ci/nightly installs the prerequisites of the selected part, and exits with 2 for an unknown part', {
  skip,
}, () => {
  assert.match(
    nightly('--dry-run', 'compat').stdout,
    /^system_packages\n.*npm ci.*\n.*compat\/prepare\.ts\ntests compat\n(tests test\/compat\/.*\n)*$/,
  );
  const { status, stdout } = nightly('--dry-run', 'compat', 'clustr');
  assert.deepEqual([status, stdout], [2, '']);
});
