/**
 * The README's demo and the install guide's routes that need no container engine, word for word, each in a fresh clone of the
 * last commit. They need npm's registry, and the archive needs nodejs.org if this Node has no license file. test/deploy has
 * the other ways.
 */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { stripVTControlCharacters } from 'node:util';
import { packageNames } from '../../scripts/build/packages.ts';
import { smokeTest, smokeTestOtherNodes } from '../../scripts/release/smoke-test.ts';
import type { History } from '../../src/tools/console/api/api-types.ts';
import { blocksOf, findBlocks } from '../harness/manual/blocks.ts';
import { projectRoot } from '../harness/system/paths.ts';
import { freshClone, timeout } from './fresh-clone.ts';

const INSTALL_GUIDE = readFileSync(join(projectRoot, 'docs/guides/getting-started.md'), 'utf8');
const { version } = JSON.parse(readFileSync(join(projectRoot, 'package.json'), 'utf8'));

test('npm start runs the demo, and its console charts show the activity', { timeout }, async (context) => {
  const { clone, environment } = await freshClone(context);
  const child = spawn('sh', ['-c', findBlocks(['../README.md'], 'sh')[0]!.code.split('\n')[0]!], {
    cwd: clone,
    env: { ...process.env, ...environment },
    stdio: ['ignore', 'pipe', 'inherit'],
    // Ctrl-C goes to a whole process group.
    detached: true,
  });
  const closed = once(child, 'close');
  try {
    const output = await new Promise<string>((resolve, reject) => {
      let text = '';
      child.stdout.on('data', (chunk) => {
        text += chunk;
        if (text.includes('Press Ctrl-C')) resolve(stripVTControlCharacters(text));
      });
      const fail = (): void => reject(new Error(`the demo did not finish:\n${text}`));
      child.once('close', fail);
      context.signal.addEventListener('abort', fail);
    });
    const url = /The web console is at (\S+)/.exec(output)![1]!;
    assert.match(await (await fetch(url)).text(), /console\.js/);
    const { values } = (await (await fetch(new URL('/api/history?series=records', url))).json()) as History;
    assert.ok(values.filter(Boolean).length >= 2, `the chart has ${JSON.stringify(values)}`);
  } finally {
    if (child.exitCode === null) process.kill(-child.pid!, 'SIGINT');
    await closed;
  }
});

test("the package installs as a CLI, and as a project's client library", { timeout }, async (context) => {
  const { folder, clone, run } = await freshClone(context);
  await run(`export npm_config_strict_allow_scripts=true; ${commandFor('the command')}`, clone);
  const inHome = blocksOf('runbooks/troubleshooting.md', 'npm install -g fails with EACCES')[0]!;
  assert.equal(
    await run(`HOME=${folder}\n{ ${inHome}\n} >&2 && command -v sluice`, clone),
    join(folder, '.local/bin/sluice'),
  );
  await run('mkdir project && cp sluice/dist/packages/*.tgz project', folder);
  rmSync(clone, { recursive: true });
  assert.equal(await run('prefix/bin/sluice --version', folder), version);
  await smokeTest(join(folder, 'prefix', 'lib'), version, { full: packageNames().full });

  const project = join(folder, 'project');
  await run('npm init --yes', project);
  await run(commandFor('the [clients]'), project);
  await run(`npm install ./sluice-${version}.tgz ./sluice-kafkajs-*.tgz`, project);
  await smokeTest(project, version, packageNames());
  assert.equal((await smokeTestOtherNodes(project, version, packageNames())).length, 2);
});

test('the package installs from a git URL', { timeout }, async (context) => {
  const { folder, clone, run } = await freshClone(context);
  const project = join(folder, 'project');
  mkdirSync(project);
  const [install] = blocksOf('guides/getting-started.md', 'Install from a git URL');
  await run(`npm init --yes && ${install!.replace('GIT_URL', `git+file://${clone}`)}`, project);
  rmSync(clone, { recursive: true });
  await smokeTest(project, version, { full: packageNames().full });
});

test('the image build steps produce a CLI with bytecode', { timeout }, async (context) => {
  const { folder, clone, run } = await freshClone(context);
  const target = join(folder, 'image');
  mkdirSync(target);
  const stage = readFileSync(join(clone, 'deploy', 'Dockerfile'), 'utf8').split(/^FROM /m)[1]!;
  const steps = stage
    .replaceAll('\\\n', '')
    .replaceAll('WORKDIR', 'RUN cd')
    .match(/(?<=^RUN ).*/gm)!;
  await run(steps.join(' && ').replaceAll('/source', clone).replaceAll('/opt/sluice', target), clone);
  rmSync(clone, { recursive: true });
  assert.match(await run('ls dist/bundle/cli', target), /\.cache$/m);
  assert.match(
    await run('node dist/bundle/cli/main.js demo --port 0 --speed 10 --exit', target),
    /read the whole topic again/,
  );
});

test('the CLI in the archive runs without the repository', { timeout }, async (context) => {
  const { folder, clone, run } = await freshClone(context);
  await run(commandFor('an [archive'), clone);
  await run('tar -xzf sluice/sluice-*.tar.gz', folder);
  rmSync(clone, { recursive: true });
  assert.match(await run('sluice-*/bin/sluice demo --port 0 --speed 10 --exit', folder), /read the whole topic again/);
});

/** The command at the end of the row of the install guide's table that begins with these words. */
function commandFor(words: string): string {
  const row = INSTALL_GUIDE.split('\n').find((line) => line.startsWith(`| ${words}`));
  return /`([^`]+)` \|$/.exec(row ?? '')?.[1] ?? assert.fail(`the install guide has no command for "${words}"`);
}
