import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readdirSync, readFileSync, readlinkSync } from 'node:fs';
import { describe, it, type TestContext } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { pathToFileURL } from 'node:url';
import { fileBeside } from '../process/installation.ts';

const WORKER = fileBeside(import.meta.url, 'stubborn-worker.test-support');
const PERMISSION = '--permission';
const ALLOWED = ['--allow-fs-read=*', '--allow-net'];

/** What systemd does to hide a file: it stays, but is /dev/null. */
const MASK_SHELL = `
    import childProcess from 'node:child_process';
    import fs from 'node:fs';
    import { syncBuiltinESMExports } from 'node:module';
    for (const [module, name] of [[childProcess, 'spawn'], [fs, 'accessSync']]) {
      const original = module[name];
      module[name] = (path, ...rest) => original(path === '/bin/sh' ? '/dev/null' : path, ...rest);
    }
    syncBuiltinESMExports();`;

/** Starts a program that sends its child each line of its input, and prints what comes of it. */
function startParent(t: TestContext, options: readonly string[] = [], prelude = '') {
  const program = `
    import { createServer } from 'node:net';
    import { LimitedProcess } from '${pathToFileURL(fileBeside(import.meta.url, 'limited-process'))}';
    ${prelude}
    await new Promise((resolve) => createServer().unref().listen(0, '127.0.0.1', resolve));
    const print = (value) => console.log(JSON.stringify(value));
    const onMessage = ({ output }) => (child.keepAlive(false), print(output));
    const child = new LimitedProcess({ file: ${JSON.stringify(WORKER)}, maxHeapMiB: 16, onMessage, onEnd: print });
    process.on('SIGINT', () => undefined);
    process.stdin.on('data', (input) => child.send({ input: String(input) }));`;
  const args = [...options, '--no-warnings', '--input-type=module', '-e', program];
  const env = { ...process.env, NODE_OPTIONS: '--max-old-space-size=4096', PASSWORD: 'secret' };
  const parent = spawn(process.execPath, args, { env, detached: true });
  t.after(() => parent.kill('SIGKILL'));
  const stderr = parent.stderr.toArray();
  const ask = async (input: string) => {
    parent.stdin.write(input);
    return JSON.parse(String(await once(parent.stdout, 'data')));
  };
  return { parent, ask, stderr };
}

/** A process that has ended has no command line, even while it is a zombie. */
async function untilEnded(pid: number): Promise<void> {
  try {
    while (readFileSync(`/proc/${pid}/cmdline`).length > 0) await sleep(20);
  } catch {
    // It is gone.
  }
}

function socketsOf(pid: number): string[] {
  const targets = readdirSync(`/proc/${pid}/fd`).flatMap((name) => {
    try {
      return readlinkSync(`/proc/${pid}/fd/${name}`);
    } catch {
      // The process has closed it meanwhile.
      return [];
    }
  });
  return targets.filter((target) => target.startsWith('socket:'));
}

describe('a resource-limited child process', {
  skip: process.platform !== 'linux',
  concurrency: true,
  timeout: 60_000,
}, () => {
  it('inherits nothing from its parent, survives group signals, and lets the parent exit when idle', async (t) => {
    const { parent, ask } = startParent(t, ['--inspect=127.0.0.1:0']);
    const { pid, env, execArgv } = await ask('describe');
    assert.doesNotMatch(JSON.stringify([env, execArgv]), /PASSWORD|NODE_OPTIONS|inspect/);
    const ofParent = socketsOf(parent.pid!);
    assert.ok(!socketsOf(pid).some((socket) => ofParent.includes(socket)));
    assert.match(readFileSync(`/proc/${pid}/limits`, 'utf8'), /Max core file size +0 /);
    process.kill(-parent.pid!, 'SIGINT');
    process.kill(pid, 'SIGTERM');
    assert.equal(await ask('still there'), 'still there');
    parent.stdin.end();
    assert.deepEqual(await once(parent, 'exit'), [0, null]);
    await untilEnded(pid);
  });

  it("exits silently on a huge allocation without affecting the parent, whatever the parent's heap size", async (t) => {
    const { parent, ask, stderr } = startParent(t, ['--min-semi-space-size=32']);
    assert.equal((await ask('allocate')).kind, 'out-of-memory');
    parent.stdin.end();
    assert.deepEqual(await once(parent, 'exit'), [0, null]);
    assert.deepEqual(await stderr, []);
  });

  it('ends in the middle of a job if its parent is killed', async (t) => {
    const { parent, ask } = startParent(t);
    const pid = await ask('announce and hang');
    parent.kill('SIGKILL');
    await untilEnded(pid);
  });

  it('starts if the shell exists but is not executable', async (t) => {
    assert.equal(await startParent(t, [], MASK_SHELL).ask('there'), 'there');
  });

  it('reports that its parent may not start processes', async (t) => {
    const { kind, reason } = await startParent(t, [PERMISSION, ...ALLOWED]).ask('any');
    assert.equal(kind, 'not-started');
    assert.match(reason, /restricted/);
  });
});
