/** If the first process of `sluice start --brokers` ends for any reason, even by SIGKILL, the other brokers shut down. */

import assert from 'node:assert/strict';
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { ended } from '../../harness/sluice/sluice-command.ts';
import { MAIN } from '../../harness/sluice/sluice-process.ts';

/** A broker that tried to move its leaderships during the shutdown would never exit, and the test would time out. */
const ENDLESS_SHUTDOWN_RETRIES = ['--set', 'controlled.shutdown.max.retries=1000000'];

function start(context: TestContext, args: readonly string[], ipc: boolean): { child: ChildProcess; data: string } {
  const directory = mkdtempSync(join(tmpdir(), 'sluice-first-gone-'));
  const data = join(directory, 'data');
  const command = ['start', '--host', '127.0.0.1', '--port', '0', '--data-dir', data, '--log-level', 'silent', ...args];
  const stdio = ['ignore', 'pipe', 'pipe', ...(ipc ? (['ipc'] as const) : [])] as const;
  const child = spawn(process.execPath, [MAIN, ...command], { stdio: [...stdio], cwd: directory });
  context.after(() => {
    child.kill('SIGKILL');
    rmSync(directory, { recursive: true, force: true });
  });
  return { child, data };
}

test('the other brokers shut down cleanly if the first one is killed', { timeout: 60_000 }, async (context) => {
  const { child, data } = start(context, ['--brokers', '3', ...ENDLESS_SHUTDOWN_RETRIES], false);
  await once(child.stdout!, 'data');
  const others = [`${data}-2`, `${data}-3`];
  const ids = others.map((directory) => Number.parseInt(readFileSync(join(directory, '.lock.owner'), 'utf8'), 10));
  let allEnded = false;
  context.after(() => {
    if (!allEnded) for (const id of ids) process.kill(id, 'SIGKILL');
  });
  child.stderr!.resume();
  // All brokers write to the same pipe, so it ends when the last of them exits.
  const lastEnded = once(child.stderr!, 'end');
  child.kill('SIGKILL');
  await lastEnded;
  allEnded = true;
  for (const directory of others) assert.ok(existsSync(join(directory, '.kafka_cleanshutdown')), directory);
});

test('a broker that is still starting stops if the process that started it is gone', {
  timeout: 60_000,
}, async (context) => {
  const { child } = start(context, [], true);
  child.stdout!.resume();
  child.stderr!.resume();
  const exit = ended(child);
  child.disconnect();
  assert.equal(await exit, 0);
});
