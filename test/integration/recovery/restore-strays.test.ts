/** Follows "Stray logs" in docs/runbooks/recovery.md on directories that release 78167f8 has damaged. */

import assert from 'node:assert/strict';
import { cpSync, readdirSync, readFileSync, renameSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { type TestContext, test } from 'node:test';
import { eventually } from '../../../src/common/base/until.test-support.ts';
import { blocksOf } from '../../harness/manual/blocks.ts';
import { NodeProcesses } from '../../harness/sluice/node-processes.ts';
import { type Damage, restoreDamage } from './stray-logs/damage.ts';

const RECORDS = ['0a', '0b', '1a', '1b', '2a', '2b', '3a', '3b'];
const [RESTORE] = blocksOf('runbooks/recovery.md', 'Stray logs') as [string];
const [REBUILD] = blocksOf('runbooks/recovery.md', 'Rebuild lost metadata on a single node') as [string];
const COMMAND = ['log', 'restore-strays', '--config', 'server.properties'];

interface Plan {
  readonly logs: readonly { readonly action: string; readonly topic: string; readonly reason: string | null }[];
}

async function damagedNode(context: TestContext, damage: Damage, order = ['d1', 'd2'], metadata?: string) {
  const nodes = await NodeProcesses.create(context);
  restoreDamage(nodes.path(1));
  const path = (...names: string[]): string => nodes.path(1, damage, ...names);
  nodes.configure(1, {
    'log.dirs': order.map((name) => path(name)).join(','),
    'log.retention.ms': '-1',
    ...(metadata !== undefined && { 'metadata.log.dir': path(metadata) }),
  });
  return { nodes, path, sluice: nodes.command(1) };
}

async function recordsOf(nodes: NodeProcesses, topic = 'orders'): Promise<string[]> {
  const output = await nodes.command(1).output(['consume', topic, '--from-beginning', '--exit']);
  return output.split('\n').filter(Boolean).sort();
}

/** The records and the offsets of the group are back, and the log continues after them. */
async function assertRestored(nodes: NodeProcesses): Promise<void> {
  const sluice = nodes.command(1);
  await nodes.start(1);
  assert.deepEqual(await recordsOf(nodes), RECORDS);
  await sluice.output(['produce', 'orders', '--partition', '1'], { input: 'next\n' });
  assert.equal(
    await sluice.output(['consume', 'orders', '--group', 'readers', '--from-beginning', '--max', '1']),
    'next\n',
  );
  await nodes.stop(1);
  await nodes.start(1);
  assert.deepEqual(await recordsOf(nodes), [...RECORDS, 'next']);
}

const CASES: readonly [string, Damage, string[], string?][] = [
  ['the first disk was not mounted once', 'unmounted', ['d1', 'd2']],
  ['log.dirs is reordered', 'reordered', ['d2', 'd1']],
  ['log.dirs was reordered once', 'reordered', ['d1', 'd2']],
  ['metadata.log.dir is added, and the topic was created again', 'metadata-dir', ['d1', 'd2'], 'm'],
];

for (const [title, damage, order, metadata] of CASES) {
  test(`records, offsets and configs are restored if ${title}`, async (context) => {
    const { nodes, sluice } = await damagedNode(context, damage, order, metadata);
    const doctor = ['doctor', '--config', 'server.properties'];
    assert.match((await sluice.run(doctor)).stdout, /stray logs? with .* that clients cannot read .*orders/);
    await nodes.follow(1, RESTORE);
    await assertRestored(nodes);
    assert.match(await sluice.output(['config', 'describe', 'topic', 'orders']), /max\.message\.bytes +12345/);
    assert.doesNotMatch((await sluice.run(doctor)).stdout, /stray/);
  });
}

test('a node can read the checkpoints that a repair by another account has rewritten', async (context) => {
  const { nodes, path } = await damagedNode(context, 'healthy');
  const directory = ['d1', 'd2'].find((name) => readdirSync(path(name)).includes('orders-0'))!;
  renameSync(path(directory, 'orders-0'), path(directory, `orders-0.${'0'.repeat(32)}-stray`));
  const checkpoint = path(directory, 'recovery-point-offset-checkpoint');
  writeFileSync(checkpoint, '0\n1\norders 0 2\n');
  writeFileSync(path('readable'), '', { mode: 0o644 });
  await nodes.follow(1, RESTORE);
  assert.doesNotMatch(readFileSync(checkpoint, 'utf8'), /orders/);
  assert.equal(statSync(checkpoint).mode, statSync(path('readable')).mode);
});

test('the metadata of a healthy node moves to a new metadata.log.dir', async (context) => {
  const { nodes } = await damagedNode(context, 'healthy', ['d1', 'd2'], 'new');
  assert.match(await nodes.follow(1, RESTORE), /moves to/);
  await assertRestored(nodes);
});

test('restore-strays skips a partition with new records, unless --replace marks its current log as stray', async (context) => {
  const { nodes, path, sluice } = await damagedNode(context, 'written');
  const files = (): string[] =>
    readdirSync(path(), { recursive: true, encoding: 'utf8' })
      .filter((name) => !name.endsWith('.lock'))
      .sort();
  const before = files();
  const { logs } = await sluice.json<Plan>('log restore-strays', COMMAND);
  assert.deepEqual(files(), before, 'the plan changes nothing');
  assert.deepEqual(
    logs.filter(({ topic }) => topic === 'orders').map(({ action, reason }) => reason ?? action),
    ['has-records', 'rename', 'rename', 'rename'],
  );
  await nodes.follow(1, RESTORE);
  await nodes.start(1);
  assert.deepEqual(await recordsOf(nodes), [...RECORDS.slice(2), 'new']);
  assert.match(
    (await sluice.run(['doctor'])).stdout,
    /has 1 stray log with /,
    'doctor looks at a broker on this machine',
  );
  assert.match((await sluice.run([...COMMAND, '--execute'])).stderr, /a running node is using /);
  await nodes.stop(1);
  await sluice.output([...COMMAND, '--replace', '--only', 'orders', '--execute']);
  await assertRestored(nodes);
  const found = await sluice.run(['doctor', '--data-dir', path('d1'), '--data-dir', path('d2')]);
  assert.match(found.stdout, /has 1 stray log with /, 'the new record still exists');
});

test('restore-strays does not set a log aside while the journal has its latest records', async (context) => {
  const { nodes, sluice } = await damagedNode(context, 'written');
  await nodes.follow(1, RESTORE);
  await nodes.start(1);
  // A log's first write creates its token, and goes to its own segment only.
  for (const input of ['a\n', 'b\n', 'c\n']) await sluice.output(['produce', 'orders', '--partition', '0'], { input });
  await nodes.kill(1);
  const replace = [...COMMAND, '--replace', '--only', 'orders', '--execute'];
  assert.match((await sluice.run(replace)).stderr, /orders-0 would be set aside, .* only in the journal/);
  await nodes.start(1);
  await nodes.stop(1);
  await sluice.output(replace);
  await assertRestored(nodes);
});

for (const damage of ['healthy', 'reordered', 'metadata-dir'] as const) {
  test(`topics are recreated if the metadata is permanently lost (${damage})`, async (context) => {
    const { nodes, path, sluice } = await damagedNode(
      context,
      damage,
      ['d1', 'd2'],
      damage === 'metadata-dir' ? 'm' : undefined,
    );
    rmSync(path('d1', '__cluster_metadata-0'), { recursive: true });
    assert.match((await sluice.run(COMMAND)).stderr, /--rebuild-metadata/);
    assert.match(await nodes.follow(1, REBUILD), /orders \(4 partitions\)/);
    await assertRestored(nodes);
    assert.match(await sluice.output(['config', 'describe', 'topic', 'orders']), /retention\.ms +-1/);
    assert.match(
      await sluice.output(['config', 'describe', 'topic', '__consumer_offsets']),
      /cleanup\.policy +compact/,
    );
  });
}

test('stray logs of replicated partitions are copied, and serve their records again', async (context) => {
  const nodes = await NodeProcesses.start(context, { count: 2, voters: [1, 2] });
  await nodes.command(1).output(['topics', 'create', 'orders', '--partitions', '1', '--replication-factor', '2']);
  await nodes.command(1).output(['produce', 'orders'], { input: 'kept\n' });
  await Promise.all([nodes.kill(1), nodes.kill(2)]);
  for (const id of [1, 2]) {
    renameSync(nodes.path(id, 'data', 'orders-0'), nodes.path(id, 'data', 'orders-0.0123-stray'));
    assert.match(await nodes.follow(id, RESTORE), /^copy +orders /m);
    assert.ok(readdirSync(nodes.path(id, 'data')).includes('orders-0.0123-stray'));
    assert.match((await nodes.command(id).run([...COMMAND, '--rebuild-metadata'])).stderr, /needs a single node/);
  }
  await nodes.start(1, 2);
  await eventually(async () => assert.deepEqual(await recordsOf(nodes), ['kept']), { timeoutMs: 200 });
});

test('deleted records stay deleted when their log is restored', async (context) => {
  const nodes = await NodeProcesses.create(context);
  const metadata = nodes.path(1, 'data', '__cluster_metadata-0');
  const sluice = nodes.command(1);
  nodes.configure(1);
  await nodes.start(1);
  await nodes.stop(1);
  cpSync(metadata, nodes.path(1, 'older'), { recursive: true });
  await nodes.start(1);
  await sluice.output(['topics', 'create', 'orders', '--partitions', '1']);
  await sluice.output(['produce', 'orders'], { input: 'deleted\nkept\n' });
  await sluice.output(['topics', 'delete-records', 'orders', '--before', '1']);
  await nodes.stop(1);
  rmSync(metadata, { recursive: true });
  renameSync(nodes.path(1, 'older'), metadata);
  nodes.configure(1, { 'sluice.older.metadata.accept': 'true' });
  await nodes.start(1);
  await nodes.stop(1);
  assert.match(await nodes.follow(1, REBUILD), /^rename +orders /m);
  await nodes.start(1);
  assert.deepEqual(await recordsOf(nodes), ['kept']);
});
