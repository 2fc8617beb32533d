/** Installs, compiles and runs examples/nestjs. */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { test } from 'node:test';
import { Client, startBroker } from '../../src/index.ts';
import { makeTemporaryDirectory } from '../../src/server/system/files/temporary-directory.ts';
import { builtPath, projectRoot } from '../harness/system/paths.ts';
import { runSuccessfully } from '../harness/system/program.ts';
import { requireToolchain } from '../harness/system/toolchain.ts';

const TIMEOUT_MS = 300_000;

test('the NestJS example renders, deduplicates, cancels and schedules jobs', {
  timeout: TIMEOUT_MS,
}, async (context) => {
  const app = makeTemporaryDirectory('sluice-nestjs');
  context.after(() => rmSync(app, { recursive: true, force: true }));
  cpSync(join(projectRoot, 'examples', 'nestjs'), app, {
    recursive: true,
    filter: (path) => !/(node_modules|lock\.json)$/.test(path),
  });
  const manifest = JSON.parse(readFileSync(join(app, 'package.json'), 'utf8'));
  delete manifest.dependencies.sluice;
  writeFileSync(join(app, 'package.json'), JSON.stringify(manifest));
  const npm = (...words: string[]) => runSuccessfully('npm', words, { workingDirectory: app, timeoutMs: TIMEOUT_MS });
  const installed = await npm('install', '--ignore-scripts', '--no-audit', '--no-fund', '--prefer-offline').then(
    () => ({ value: app }),
    (error: Error) => ({ reason: error.message }),
  );
  if (requireToolchain(context, installed) === undefined) return;
  symlinkSync(builtPath('..'), join(app, 'node_modules', 'sluice'), 'dir');
  await npm('run', 'build');

  await using broker = await startBroker();
  await using client = new Client({ brokers: broker.bootstrapServers });
  const env = { ...process.env, PORT: '0', SLUICE_BROKERS: broker.bootstrapServers };
  const child = spawn(process.execPath, ['dist/main.js'], { cwd: app, env, stdio: ['ignore', 'pipe', 'inherit'] });
  context.after(() => child.kill('SIGKILL'));
  const [line] = await once(createInterface({ input: child.stdout }), 'line');
  const call = async (method: string, path: string) =>
    (await fetch(`${line.split(' ').at(-1)}/reports/${path}`, { method })).json();

  assert.deepEqual(await call('POST', 'ada'), { isDuplicate: false });
  assert.deepEqual(await call('POST', 'ada'), { isDuplicate: true });
  assert.deepEqual(await call('GET', 'ada/result'), { file: 'ada.pdf' });
  const queue = client.queue('reports');
  await queue.pause();
  await call('POST', 'grace');
  assert.deepEqual(await call('DELETE', 'grace'), { isCancelled: true });
  assert.deepEqual(await call('GET', 'grace'), { state: 'cancelled' });
  assert.deepEqual(
    (await queue.schedules()).map(({ name }) => name),
    ['nightly'],
  );
  child.kill('SIGTERM');
  await once(child, 'exit');
  assert.deepEqual((await client.admin().describeQueue('reports')).workers, []);
});
