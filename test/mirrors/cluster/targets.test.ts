/** Mirrors on clusters with other controllers, after repairs of their metadata, and after their deletion. */
import assert from 'node:assert/strict';
import { cpSync, readFileSync, rmSync } from 'node:fs';
import { it, type TestContext } from 'node:test';
import { MIRROR_MARK } from '../../../src/server/state/earlier-releases/rejected-directories.ts';
import { findZooKeeper, startEnsemble } from '../../harness/kafka/zookeeper.ts';
import { blocksOf } from '../../harness/manual/blocks.ts';
import { MirrorSite } from '../../harness/mirror/mirror-site.ts';
import { leaveTransactionOpen } from '../../harness/protocol/hanging-transaction.ts';
import { NodeProcesses } from '../../harness/sluice/node-processes.ts';
import { requireToolchain } from '../../harness/system/toolchain.ts';

const METADATA = ['data', '__cluster_metadata-0'];

/** The source has `a` and `b`, and its group has read `a`. */
async function mirrorTo(context: TestContext, nodes: NodeProcesses, brokers: readonly number[]) {
  const site = new MirrorSite(context);
  const source = await site.start('source', { config: { 'transaction.partition.verification.enable': 'false' } });
  await source.create('orders', ['a', 'b']);
  await source.commit('billing', 'orders', 1);
  const sluice = (line: string, input = '') => nodes.command(...brokers).output(line.split(' '), { input });
  const untilOutput = (line: string, wanted: RegExp) =>
    site.eventually(async () => assert.match(await sluice(line), wanted));
  const untilValues = (values: string, isolation = 'read_committed') =>
    untilOutput(`consume orders -o start -e --isolation ${isolation}`, new RegExp(`^${[...values].join('\n')}\n$`));
  await sluice(`mirrors create old --from ${source.address} --replication-factor ${brokers.length}`);
  await untilValues('ab');
  return { source, sluice, untilOutput, untilValues };
}

async function singleTarget(context: TestContext) {
  const nodes = await NodeProcesses.create(context);
  nodes.configure(1);
  await nodes.start(1);
  return { nodes, ...(await mirrorTo(context, nodes, [1])) };
}

/** Node 1 is the controller, and the first broker the coordinator. */
async function promoteAfterRestart(context: TestContext, nodes: NodeProcesses, brokers: readonly number[]) {
  const { source, sluice, untilValues } = await mirrorTo(context, nodes, brokers);
  await nodes.kill(1);
  await nodes.start(1);
  await nodes.stop(brokers[0]!);
  await source.write('orders', ['c']);
  await source.commit('billing', 'orders', 2);
  await sluice('mirrors promote old --yes --wait 20s');
  await sluice('produce orders', 'd\n');
  await untilValues('abcd');
  assert.equal(await sluice('consume orders --group billing --max 2'), 'c\nd\n');
  await sluice('mirrors verify old');
  await sluice('mirrors delete old --yes');
}

it('a mirror can be promoted on a cluster with a dedicated controller', async (context) => {
  const nodes = await NodeProcesses.create(context);
  for (const id of [1, 2, 3, 4]) nodes.configureMember(id, [1], { 'process.roles': id > 1 ? 'broker' : 'controller' });
  await nodes.start(1, 2, 3, 4);
  await promoteAfterRestart(context, nodes, [2, 3, 4]);
});

it('a mirror can be promoted on a ZooKeeper cluster', async (context) => {
  if (requireToolchain(context, await findZooKeeper()) === undefined) return;
  const nodes = await NodeProcesses.create(context);
  const ensemble = await startEnsemble(1);
  context.after(() => ensemble.close());
  for (const id of [1, 2, 3])
    nodes.configure(id, { 'zookeeper.connect': ensemble.connect, 'zookeeper.session.timeout.ms': '4000' });
  await nodes.start(1);
  await nodes.start(2, 3);
  await promoteAfterRestart(context, nodes, [1, 2, 3]);
});

it('rebuilding the metadata leaves no mirrored transaction open', async (context) => {
  const { nodes, source, sluice, untilValues } = await singleTarget(context);
  await leaveTransactionOpen(source.address, 'orders');
  await untilValues('abx', 'read_uncommitted');
  await nodes.stop(1);
  rmSync(nodes.path(1, ...METADATA), { recursive: true });
  const [rebuild] = blocksOf('runbooks/recovery.md', 'Rebuild lost metadata on a single node');
  await nodes.follow(1, `${rebuild!.trim()} --end-mirrors`);
  await nodes.start(1);
  await sluice('produce orders', 'c\n');
  await untilValues('abc');
});

it('restoring metadata from before a cutover changes neither records nor groups', async (context) => {
  const { nodes, source, sluice, untilOutput, untilValues } = await singleTarget(context);
  await nodes.stop(1);
  cpSync(nodes.path(1, ...METADATA), nodes.path(1, 'older'), { recursive: true });
  await nodes.start(1);
  await sluice('mirrors promote old --yes');
  await sluice('produce orders', 'c\nd\n');
  assert.equal(await sluice('consume orders --group billing --max 2'), 'b\nc\n');
  await source.write('orders', ['x', 'y', 'z']);
  await nodes.stop(1);
  rmSync(nodes.path(1, ...METADATA), { recursive: true });
  cpSync(nodes.path(1, 'older'), nodes.path(1, ...METADATA), { recursive: true });
  await nodes.launch(1, ['--set', 'sluice.older.metadata.accept=true']);
  await untilOutput('mirrors list', /paused/);
  await sluice('mirrors failover old --yes');
  await sluice('produce orders', 'e\n');
  await untilValues('abcde');
  assert.equal(await sluice('consume orders --group billing --max 2'), 'd\ne\n');
});

it('deleting the last mirror unmarks the directory, and its topic takes writes after a restart', async (context) => {
  const { nodes, sluice, untilValues } = await singleTarget(context);
  const isMarked = () => readFileSync(nodes.path(1, 'data', 'meta.properties'), 'utf8').includes(MIRROR_MARK);
  await nodes.kill(1);
  assert.ok(isMarked());
  await nodes.start(1);
  await sluice('mirrors failover old --yes');
  await sluice('mirrors delete old --yes');
  await nodes.stop(1);
  assert.ok(!isMarked());
  await nodes.start(1);
  await sluice('produce orders', 'c\n');
  await untilValues('abc');
  await sluice('config alter topic orders --set retention.ms=-1');
});
