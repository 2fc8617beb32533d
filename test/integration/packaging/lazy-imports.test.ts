import assert from 'node:assert/strict';
import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { eventually, until } from '../../../src/common/base/until.test-support.ts';
import { makeTemporaryDirectory } from '../../../src/server/system/files/temporary-directory.ts';
import { SluiceProcess } from '../../harness/sluice/sluice-process.ts';
import { builtPath } from '../../harness/system/paths.ts';
import { unusedConsecutivePorts } from '../../harness/system/ports.ts';

/** Logs whether each file that runs was read asynchronously first. The reads finish at once, so they cannot time out. */
const SPY = `
  const fs = require('node:fs');
  const { prototype } = require('node:module');
  const compile = prototype._compile;
  const read = new Set();
  fs.promises.readFile = async (path, options) => (read.add(path), fs.readFileSync(path, options));
  prototype._compile = function (code, path, ...rest) {
    fs.writeSync(2, (read.has(path) ? 'preloaded ' : 'blocking ') + require('node:path').basename(path) + '\\n');
    return compile.call(this, code, path, ...rest);
  };`;

test('a running broker reads the code of the console and its history asynchronously', async (t) => {
  const home = makeTemporaryDirectory('sluice-lazy-imports');
  writeFileSync(join(home, 'spy.cjs'), SPY);
  const port = await unusedConsecutivePorts(3);
  const sluice = new SluiceProcess(['--data-dir', join(home, 'data')], {
    main: builtPath('bundle/cli/main.js'),
    nodeFlags: ['--require', join(home, 'spy.cjs')],
    settings: { listeners: `PLAINTEXT://localhost:${port}`, 'sluice.http.listener': `localhost:${port + 2}` },
  });
  t.after(async () => {
    await sluice.end('SIGKILL');
    rmSync(home, { recursive: true, force: true });
  });
  await sluice.ready;
  await eventually(async () => assert.equal((await fetch(`http://localhost:${port + 2}/api/topics`)).status, 200));
  await until(() => sluice.log().includes(' cluster-history-'));
  for (const name of ['create-console', 'cluster-history', 'fetcher'])
    assert.match(sluice.log(), new RegExp(`^preloaded ${name}-`, 'm'));
});
