import assert from 'node:assert/strict';
import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { eventually, until } from '../../../src/common/base/until.test-support.ts';
import { makeTemporaryDirectory } from '../../../src/server/system/files/temporary-directory.ts';
import { SluiceProcess } from '../../harness/sluice/sluice-process.ts';
import { builtPath } from '../../harness/system/paths.ts';
import { unusedConsecutivePorts } from '../../harness/system/ports.ts';

/**
 * Logs whether each file that runs was read asynchronously first. The reads finish at once, so they cannot time out.
 * The first attempt to load the file named by FAILING_FILE fails.
 */
const SPY = `
  const fs = require('node:fs');
  const { prototype } = require('node:module');
  const compile = prototype._compile;
  const inodes = new Set();
  let failing = process.env.FAILING_FILE;
  fs.read[require('node:util').promisify.custom] = async (fd, ...rest) => {
    inodes.add(fs.fstatSync(fd).ino);
    return { bytesRead: fs.readSync(fd, ...rest) };
  };
  prototype._compile = function (code, path, ...rest) {
    const name = require('node:path').basename(path);
    if (failing && name.startsWith(failing)) {
      failing = undefined;
      throw new Error('EMFILE: too many open files');
    }
    fs.writeSync(2, (inodes.has(fs.statSync(path).ino) ? 'preloaded ' : 'blocking ') + name + '\\n');
    return compile.call(this, code, path, ...rest);
  };`;

async function startBroker(t, environment = {}) {
  const home = makeTemporaryDirectory('sluice-lazy-imports');
  writeFileSync(join(home, 'spy.cjs'), SPY);
  const port = await unusedConsecutivePorts(3);
  const sluice = new SluiceProcess(['--data-dir', join(home, 'data'), '--log-level', 'debug'], {
    main: builtPath('bundle/cli/main.js'),
    nodeFlags: ['--require', join(home, 'spy.cjs')],
    settings: { listeners: `PLAINTEXT://localhost:${port}`, 'sluice.http.listener': `localhost:${port + 2}` },
    environment,
  });
  t.after(async () => {
    await sluice.end('SIGKILL');
    rmSync(home, { recursive: true, force: true });
  });
  await sluice.ready;
  const url = `http://localhost:${port + 2}/api/history?series=records`;
  return {
    sluice,
    logs: (text) =>
      until(
        () => sluice.log().includes(text),
        () => `${text} in ${sluice.log()}`,
      ),
    servesHistory: () => eventually(async () => assert.equal((await fetch(url)).status, 200)),
  };
}

test('a running broker reads the code of the console and its history asynchronously', async (t) => {
  const { sluice, logs, servesHistory } = await startBroker(t);
  await logs('Keeping package files open');
  await servesHistory();
  for (const name of ['create-console', 'cluster-history', 'fetcher'])
    assert.match(sluice.log(), new RegExp(`^preloaded ${name}-`, 'm'));
});

test('the metrics history loads on a later request if its first load failed', async (t) => {
  const { logs, servesHistory } = await startBroker(t, { FAILING_FILE: 'cluster-history-' });
  await logs("Cannot open the console's metrics history");
  await servesHistory();
});
