/** `sluice log restore-strays` keeps deleted records deleted, or names the logs for which it cannot. */
import assert from 'node:assert/strict';
import { cpSync, renameSync, rmSync } from 'node:fs';
import { test } from 'node:test';
import { NodeProcesses } from '../../harness/sluice/node-processes.ts';

const RESTORE = ['log', 'restore-strays', '--config', 'server.properties'];

test('restore-strays warns that a stray log without a start offset may contain deleted records, and a replaced log keeps its start offset', async (context) => {
  const nodes = await NodeProcesses.create(context);
  const sluice = nodes.command(1);
  const older = nodes.path(1, 'data', 'orders-0.0123-stray');
  const named = async () =>
    (await sluice.json<{ mayHaveDeletedRecords: string[] }>('log restore-strays', [...RESTORE, '--replace']))
      .mayHaveDeletedRecords;
  const records = () => sluice.output(['consume', 'orders', '--from-beginning', '--exit']);
  nodes.configure(1);
  await nodes.start(1);
  await sluice.output(['topics', 'create', 'orders', '--partitions', '1']);
  await sluice.output(['produce', 'orders'], { input: 'a\nb\nc\n' });
  await sluice.output(['topics', 'delete-records', 'orders', '--before', '1']);
  await nodes.stop(1);
  // Kafka and earlier releases only rename the directory.
  cpSync(nodes.path(1, 'data', 'orders-0'), older, { recursive: true });
  assert.deepEqual(await named(), [older]);
  assert.match((await sluice.run([...RESTORE, '--replace', '--execute'])).stderr, /Delete them again: orders-0\.$/m);
  await nodes.start(1);
  assert.equal(await records(), 'a\nb\nc\n');
  await nodes.stop(1);

  assert.deepEqual(await named(), []);
  await sluice.output([...RESTORE, '--replace', '--execute']);
  await nodes.start(1);
  assert.equal(await records(), 'b\nc\n');
  await nodes.stop(1);
  assert.equal((await named()).length, 1, 'the stray log starts before the log that it would replace');
});

test('restore-strays does not warn about deleted records in a log that the broker marked as stray, even if none were deleted', async (context) => {
  const nodes = await NodeProcesses.create(context);
  const metadata = nodes.path(1, 'data', '__cluster_metadata-0');
  const sluice = nodes.command(1);
  nodes.configure(1, { 'sluice.older.metadata.accept': 'true' });
  await nodes.start(1);
  await nodes.stop(1);
  cpSync(metadata, nodes.path(1, 'older'), { recursive: true });
  await nodes.start(1);
  await sluice.output(['topics', 'create', 'orders', '--partitions', '1']);
  await sluice.output(['produce', 'orders'], { input: 'a\n' });
  await nodes.stop(1);
  rmSync(metadata, { recursive: true });
  renameSync(nodes.path(1, 'older'), metadata);
  await nodes.start(1);
  await nodes.stop(1);
  const { stdout, stderr } = await sluice.run([...RESTORE, '--rebuild-metadata']);
  assert.match(stdout, /^rename +orders /m);
  assert.doesNotMatch(stderr, /delete-records/);
});
