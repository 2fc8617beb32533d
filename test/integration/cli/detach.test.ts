/** `sluice start --detach`, `sluice wait` and `sluice stop`. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { afterEach, beforeEach, it } from 'node:test';
import { until } from '../../../src/common/base/until.test-support.ts';
import { lockOwner } from '../../../src/server/system/files/directory-lock.ts';
import { makeTemporaryDirectory } from '../../../src/server/system/files/temporary-directory.ts';
import { backgroundProcessId } from '../../../src/server/system/process/background-process.ts';
import { type CommandResult, SluiceCommand } from '../../harness/sluice/sluice-command.ts';
import { startSluice } from '../../harness/sluice/sluice-process.ts';
import { isFree, unusedConsecutivePorts } from '../../harness/system/ports.ts';

const sluice = new SluiceCommand();
let home = '';
let data = '';
let port = 0;

beforeEach(async () => {
  home = makeTemporaryDirectory('sluice-detach');
  data = join(home, 'data');
  port = await unusedConsecutivePorts(12);
});

afterEach(async () => {
  await sluice.output(['stop', '--data-dir', data]);
  rmSync(home, { recursive: true });
});

/** Resolves when the command has ended and nothing holds its output open, as a shell with `$(...)` needs it. */
async function detach(...args: string[]): Promise<CommandResult> {
  const place = ['--port', String(port), '--data-dir', data, '--set', 'sluice.http.listener=none'];
  const child = sluice.start(['start', '--detach', ...place, ...args]);
  const [stdout, stderr, [code]] = await Promise.all([text(child.stdout!), text(child.stderr!), once(child, 'exit')]);
  return { stdout, stderr, code };
}

async function stop(): Promise<boolean> {
  return (await sluice.json<{ stopped: boolean }>('stop', ['stop', '--data-dir', data])).stopped;
}

it('a detached broker outlives the command, survives a second start, and has released everything when stop returns', async () => {
  const brokers = ['-b', `localhost:${port}`];
  const waiting = sluice.json('wait', ['wait', ...brokers, '--topic', 'later']);
  const started = await detach('--json', '--timeout', '100s');
  assert.deepEqual([started.code, JSON.parse(started.stdout).addresses], [0, [`localhost:${port}`]]);
  for (const more of [
    ['--topic', 'later'],
    ['--min-brokers', '2'],
  ])
    assert.notEqual((await sluice.run(['wait', ...brokers, '--timeout', '300ms', ...more])).code, 0);
  await sluice.output(['topics', 'create', 'later', ...brokers]);
  await waiting;
  const second = await detach();
  assert.equal(second.code, 1);
  assert.match(second.stderr, /is in use/);
  assert.doesNotMatch(second.stderr, /Broker started/);
  assert.equal(await stop(), true);
  assert.deepEqual([await isFree(port), lockOwner(data)], [true, undefined]);
  assert.equal(await stop(), false);
  assert.equal((await sluice.run(['wait', ...brokers, '--timeout', '300ms'])).code, 3);
});

it('stop shuts down all brokers that were started together, and a later start with fewer brokers warns', async () => {
  const both = await detach('--brokers', '2');
  assert.equal(both.code, 0);
  assert.doesNotMatch(both.stderr, /warning/);
  await sluice.output(['wait', '-b', `localhost:${port}`, '--min-brokers', '2']);
  assert.equal(await stop(), true);
  assert.equal(await isFree(port + 1), true);
  const alone = await detach();
  assert.equal(alone.code, 0);
  assert.match(alone.stderr, /warning: this cluster has 2 brokers, .* --brokers 2\./);
});

it('a startup that times out leaves no process behind', async () => {
  const controller = ['--set', 'process.roles=broker', '--set', `controller.quorum.voters=2@127.0.0.1:${port + 1}`];
  const { code, stderr } = await detach('--timeout=1s', ...controller);
  assert.deepEqual([code, lockOwner(data)], [1, undefined]);
  assert.match(stderr, /not ready after 1s/);
});

it('sluice stop signals only processes launched by sluice start --detach', async () => {
  assert.equal((await detach()).code, 0);
  process.kill(backgroundProcessId(data)!, 'SIGKILL');
  await until(() => backgroundProcessId(data) === undefined, 'the end of the broker');
  const other = await startSluice({ dataDirectory: data });
  try {
    // As if the system had given the id of the killed process to this one.
    writeFileSync(join(data, 'sluice.pid'), `${other.child.pid} 1\n`);
    assert.match((await sluice.run(['stop', '--data-dir', data])).stderr, /did not start it/);
    await sluice.output(['wait', '-b', other.bootstrap]);
  } finally {
    await other.remove();
  }
});
