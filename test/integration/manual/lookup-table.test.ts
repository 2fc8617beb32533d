/** The lookup table of docs/guides/consumer.md, run verbatim as a child process. */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { test } from 'node:test';
import { until } from '../../../src/common/base/until.test-support.ts';
import { makeTemporaryDirectory } from '../../../src/server/system/files/temporary-directory.ts';
import { startCluster } from '../../../src/testing/index.ts';
import { blocksOf } from '../../harness/manual/blocks.ts';
import { builtPath } from '../../harness/system/paths.ts';
import { endWithThisProcess } from '../../harness/system/program.ts';

const RECIPE = blocksOf('guides/consumer.md', 'Load a compacted topic into a lookup table', 'js service')[0]!;
/** Prints the table for each line of input. It goes first, because the recipe never ends. */
const PROBE = "process.stdin.on('data', () => console.log(JSON.stringify([...customers].sort())));\n";

test('the recipe loads the table at every start, and follows updates, tombstones and a recreated topic', async (context) => {
  assert.ok(RECIPE.trim().split('\n').length <= 15);
  const cwd = makeTemporaryDirectory('sluice-table');
  context.after(() => rmSync(cwd, { recursive: true }));
  mkdirSync(join(cwd, 'node_modules'));
  symlinkSync(builtPath('..'), join(cwd, 'node_modules', 'sluice'), 'dir');
  writeFileSync(join(cwd, 'table.mjs'), PROBE + RECIPE);
  const topic = { partitions: 3, configs: { 'cleanup.policy': 'compact' } };
  await using cluster = await startCluster({ topics: { customers: topic } });
  const write = (table) =>
    cluster.produce(
      'customers',
      Object.entries(table).map(([key, value]) => ({ key, value })),
    );

  async function start(loaded: number) {
    const env = { BROKERS: cluster.bootstrapServers };
    const child = spawn(process.execPath, ['table.mjs'], { cwd, env, stdio: ['pipe', 'pipe', 'ignore'] });
    endWithThisProcess(child);
    const exited = once(child, 'exit');
    context.after(() => child.kill() && exited);
    const lines = createInterface(child.stdout)[Symbol.asyncIterator]();
    assert.equal((await lines.next()).value, `loaded ${loaded} customers`);
    return (table) =>
      until(async () => {
        child.stdin.write('\n');
        return (await lines.next()).value === JSON.stringify(Object.entries(table));
      });
  }

  const first = await start(0);
  await write({ ada: '1', bob: '2', eve: '3' });
  await write({ ada: '4', bob: null });
  const second = await start(2);
  for (const has of [first, second]) await has({ ada: 4, eve: 3 });

  const admin = cluster.client().admin();
  await admin.deleteTopic('customers');
  await admin.createTopic({ name: 'customers', ...topic });
  await write({ joe: '5' });
  for (const has of [first, second]) await has({ joe: 5 });
});
