/** The loop of docs/guides/consumer.md that commits in chunks, run verbatim as a child process. */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { makeTemporaryDirectory } from '../../../src/server/system/files/temporary-directory.ts';
import { startCluster } from '../../../src/testing/index.ts';
import { blocksOf } from '../../harness/manual/blocks.ts';
import { builtPath } from '../../harness/system/paths.ts';
import { endWithThisProcess } from '../../harness/system/program.ts';

test('on SIGTERM, the loop commits exactly the records that it has stored', async (context) => {
  const cwd = makeTemporaryDirectory('sluice-archive');
  context.after(() => rmSync(cwd, { recursive: true }));
  mkdirSync(join(cwd, 'node_modules'));
  symlinkSync(builtPath('..'), join(cwd, 'node_modules', 'sluice'), 'dir');
  writeFileSync(
    join(cwd, 'archive.mjs'),
    blocksOf('guides/consumer.md', 'Commit the last chunk of a loop', 'js service')[0]!,
  );
  await using cluster = await startCluster({ topics: ['orders'] });
  const values = Array.from({ length: 250 }, (_, index) => String(index));
  await cluster.produce(
    'orders',
    values.map((value) => ({ value })),
  );
  const env = { BROKERS: cluster.bootstrapServers };
  const child = spawn(process.execPath, ['archive.mjs'], { cwd, env, stdio: 'ignore' });
  endWithThisProcess(child);
  const exited = once(child, 'exit');
  await cluster.waitForGroup('archive', { lag: 50, timeoutMs: 60_000 });
  // A round trip gives the loop the chance to take the last chunk.
  await cluster.records('orders');
  child.kill('SIGTERM');
  assert.deepEqual(await exited, [0, null]);
  const [{ offset }] = await cluster.client().admin().groupOffsets('archive');
  assert.deepEqual(readFileSync(join(cwd, 'orders.log'), 'utf8').trim().split('\n'), values.slice(0, Number(offset)));
});
