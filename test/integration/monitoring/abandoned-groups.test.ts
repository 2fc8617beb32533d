/** Groups that a program has left behind, as `doctor`, the console and `groups describe` report them. */
import assert from 'node:assert/strict';
import { it } from 'node:test';
import { startCluster } from '../../../src/testing/index.ts';
import type { Problem } from '../../../src/tools/console/api/api-types.ts';
import { openConsole } from '../../harness/console/console-client.ts';
import { SluiceCommand } from '../../harness/sluice/sluice-command.ts';

it('many empty groups behind the start of the log are one finding, whose resets work', async () => {
  await using cluster = await startCluster({ topics: { events: 1 } });
  const sluice = new SluiceCommand({ brokers: cluster.bootstrapServers });
  await sluice.output(['produce', 'events'], { input: 'x\n'.repeat(10) });
  const admin = cluster.client().admin();
  for (let at = 0; at < 8; at++)
    await admin.commitGroupOffsets(`dashboard-${at}`, [{ topic: 'events', partition: 0, offset: 1n }]);
  await admin.deleteRecords([{ topic: 'events', partition: 0, before: 5n }]);
  const isDeleted = ({ check }: Problem) => check === 'deleted-offsets';
  const inDoctor = async () =>
    (await sluice.json<{ findings: Problem[] }>('doctor', ['doctor'])).findings.filter(isDeleted);

  const [{ commands, ...merged }, ...others] = await inDoctor();
  assert.deepEqual([merged.severity, commands!.length, others], ['warning', 8, []]);
  assert.match(merged.message, /^8 groups without members .* and 3 more$/);
  const printed = await sluice.output(['doctor']);
  assert.ok(printed.includes(merged.message) && !printed.includes('reset-offsets'), printed);
  await using page = await openConsole({ bootstrapServers: cluster.bootstrapServers });
  assert.deepEqual((await page.call<Problem[]>('GET', '/api/problems')).filter(isDeleted), [merged]);
  assert.match((await sluice.run(['groups', 'describe', 'dashboard-7'])).stderr, /reset-offsets dashboard-7 /);

  for (const command of commands!.slice(3)) await sluice.output(command.split(' ').slice(1));
  assert.deepEqual((await inDoctor()).flatMap((each) => each.commands).sort(), commands!.slice(0, 3).sort());
});

it('a group that has been unused for seven days keeps its offset, but causes no finding', async () => {
  await using cluster = await startCluster({
    topics: { events: { partitions: 1, configs: { 'retention.ms': '-1' } } },
  });
  const sluice = new SluiceCommand({ brokers: cluster.bootstrapServers });
  await sluice.output(['produce', 'events'], { input: 'x\n'.repeat(10) });
  const admin = cluster.client().admin();
  await admin.commitGroupOffsets('dashboard', [{ topic: 'events', partition: 0, offset: 1n }]);
  await admin.deleteRecords([{ topic: 'events', partition: 0, before: 5n }]);
  const isReported = async () => (await sluice.output(['doctor'])).includes('dashboard');
  await cluster.advanceTime(6 * 86_400_000);
  assert.equal(await isReported(), true);
  await cluster.advanceTime(2 * 86_400_000);
  assert.equal(await isReported(), false);
  assert.equal((await admin.groupOffsets('dashboard'))[0]!.offset, 1n);
});
