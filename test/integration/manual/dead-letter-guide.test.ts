/** The commands and the program of docs/guides/dead-letters.md, run verbatim on a secured cluster with the documented ACLs. */
import assert from 'node:assert/strict';
import { mkdirSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { Client, json } from '../../../src/index.ts';
import { makeTemporaryDirectory } from '../../../src/server/system/files/temporary-directory.ts';
import { startCluster } from '../../../src/testing/index.ts';
import { blocksOf } from '../../harness/manual/blocks.ts';
import { SluiceCommand } from '../../harness/sluice/sluice-command.ts';
import { builtPath } from '../../harness/system/paths.ts';
import { runProgram } from '../../harness/system/program.ts';

const PAGE = 'guides/dead-letters.md';
const LONG = 'x'.repeat(2000);

test("an operator finds a consumer's dead letters, and repairs only that group", {
  timeout: 120_000,
}, async (context) => {
  const users = { admin: 'secret', shipping: { password: 'secret', acls: [] } };
  await using cluster = await startCluster({ topics: { orders: 1 }, users, config: { 'num.partitions': 2 } });
  const project = makeTemporaryDirectory('sluice-repair');
  context.after(() => rmSync(project, { recursive: true }));
  const properties = Object.entries(cluster.clientSettings('admin').java).map((entry) => entry.join('='));
  writeFileSync(join(project, 'admin.properties'), properties.join('\n'), { mode: 0o600 });
  const command = new SluiceCommand({ brokers: cluster.bootstrapServers });
  const environment = { SLUICE_COMMAND_CONFIG: join(project, 'admin.properties') };
  const sluice = async (lines: string): Promise<string> => {
    let output = '';
    for (const line of lines.split('\n')) {
      const { code, stdout, stderr } = await command.run(line.split(' ').slice(1), { environment });
      assert.equal(code, 0, `${line}: ${stdout}${stderr}`);
      output += stdout + stderr;
    }
    return output;
  };
  const follow = (heading: string) => sluice(blocksOf(PAGE, heading)[0]!);
  await follow('Permissions on a secured cluster');

  const clientOptions = cluster.clientSettings('shipping').sluice;
  const warnings: string[] = [];
  await using service = new Client({ ...clientOptions, logger: { warn: (line) => warnings.push(line) } });
  const fail = async (items: readonly string[]): Promise<void> => {
    const orders = items.map((item) => ({ key: item, value: JSON.stringify({ item, note: LONG }) }));
    await cluster.produce('orders', orders);
    await using consumer = service.consumer({ groupId: 'shipping', topics: ['orders'], until: 'end', value: json() });
    const options = { classifyError: () => 'permanent' as const, deadLetterTopic: 'orders-failed' };
    await consumer.run(() => assert.fail('out of stock'), options);
  };
  await fail(['lamp', 'desk', 'sofa', 'bed']);
  assert.doesNotMatch(warnings.join('\n'), /permission|expire/);
  await using root = cluster.client({ user: 'admin' });
  await root.admin().commitGroupOffsets('billing', [{ topic: 'orders', partition: 0, offset: 4n }]);

  assert.match(await sluice('sluice doctor'), /group shipping has 4 pending dead letters in orders-failed/);
  assert.equal((await follow('Find the cause')).match(/out of stock/g)?.length, 4);
  assert.match(await sluice('sluice groups redrive shipping --dry-run'), /billing\.\n.*"Repair one group only"/);

  mkdirSync(join(project, 'node_modules'));
  symlinkSync(builtPath('..'), join(project, 'node_modules', 'sluice'), 'dir');
  writeFileSync(join(project, 'repair.mjs'), blocksOf(PAGE, 'Repair one group only', 'js service')[0]!);
  writeFileSync(
    join(project, 'shipping.mjs'),
    `export const clientOptions = ${JSON.stringify(clientOptions)};
     export async function ship({ topic, offset, value }) {
       if (value.item === process.env.MISSING) throw new Error('still out of stock');
       console.log(topic, Number(offset), value.item, value.note.length);
     }`,
  );
  const repair = async (MISSING: string) => {
    const options = { workingDirectory: project, environment: { MISSING, NO_COLOR: '1', FORCE_COLOR: undefined } };
    const { exitCode, stdout } = await runProgram(process.execPath, ['repair.mjs'], options);
    const lines = String(stdout).trim().split('\n');
    if (exitCode !== 0) assert.match(lines.at(-1)!, /^dead letter \d:\d$/);
    return [exitCode, ...lines.filter((line) => !line.startsWith('dead letter'))];
  };
  assert.deepEqual(await repair('sofa'), [1, 'orders 0 lamp 2000', 'orders 1 desk 2000']);
  assert.match(await sluice('sluice groups describe shipping'), /2 pending dead letters/);
  assert.deepEqual(await repair('nothing'), [0, 'orders 2 sofa 2000', 'orders 3 bed 2000', 'repaired 2 records']);
  assert.doesNotMatch(await sluice('sluice doctor'), /dead letter/);
  assert.equal((await cluster.records('orders')).length, 4);

  await fail(['chair']);
  assert.match(await follow('Redrive to every group'), /Sent 1 dead letter again/);
  assert.match(await follow('Skip a dead letter'), /Skipped 0 dead letters/);
});
