/** Scripted steps to situations that few seeds reach. Unlike a seed, they get there however the timing changes. */
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { reaches } from '../../src/common/base/marks.test-support.ts';
import { RESTORING_FILE } from '../../src/server/metadata/quorums/raft/stored-log.ts';
import { newRecord } from '../../src/server/metadata/records.ts';
import { type Layout, PLAIN_LAYOUT } from '../harness/cluster/layouts.ts';
import { createCluster } from './cluster-origins.ts';
import { ClusterRun } from './cluster-run.ts';
import { replaceDirectory } from './disk-images.ts';
import type { SimulatedHost } from './host.ts';
import { DATA_DIRECTORY } from './node-properties.ts';
import { copyMachine } from './operator-actions.ts';

async function start(context: TestContext, layout: Partial<Layout>): Promise<ClusterRun> {
  const run = new ClusterRun({ seed: 1, brokers: 3, layout: { ...PLAIN_LAYOUT, ...layout } });
  context.after(() => run.close());
  await createCluster(run);
  await run.expectRecovery();
  return run;
}

async function expectRejection(run: ClusterRun, copy: SimulatedHost): Promise<void> {
  run.world.copies.push(copy);
  await reaches('node runs already', async () => {
    copy.start();
    await run.expectSoon('the copy exits', () => !copy.isUp);
  });
  assert.match(String(copy.failure), /node.id=\d is used by the node at/);
}

test('a controller that resigns during an append does not report it as committed', async (context) => {
  const run = await start(context, { nodes: 'combined' });
  const { world } = run;
  const former = run.controller!;
  former.suspend();
  await run.expectSoon('another controller is active', () => run.controller !== former);
  // The successor commits other records at the offset of the append.
  await world.runFor(5000);
  former.resume();
  const record = newRecord('config', { resourceType: 2, resourceName: 'a', name: 'retention.ms', value: '123456789' });
  await reaches('leader resigns during an append', () =>
    assert.rejects(world.runUntilSettled(former.services!.quorum.append([record]), 10_000), { code: 'NOT_CONTROLLER' }),
  );
  await run.expectRecovery();
});

test('a controller shuts down gracefully if its disk fails while it becomes a voter', async (context) => {
  const run = await start(context, { nodes: 'combined' });
  const host = run.world.hosts.find((each) => each !== run.controller)!;
  await run.stopNodes([host]);
  host.loseDisk();
  run.hostWithLostData = host;
  host.disk.fault = (operation, path) =>
    operation === 'remove' && path.endsWith(RESTORING_FILE) ? { code: 'EIO' } : undefined;
  await reaches('voting rights cannot be stored', async () => {
    host.start();
    await run.expectSoon('the controller exits', () => !host.isUp);
  });
  assert.match(String(host.failure), /cannot write the metadata log/);
});

test('a broker coordinates groups once its full disk has space for their log', async (context) => {
  const { world, admin } = await start(context, { nodes: 'single' });
  const { disk } = world.host(1);
  const commit = () => admin.commitGroupOffsets('group', [{ topic: 'a', partition: 0, offset: 0n }]);
  disk.fault = (operation, path) =>
    operation === 'create' && path.includes('__consumer_offsets') ? { code: 'ENOSPC' } : undefined;
  await assert.rejects(world.runUntilSettled(commit(), 60_000));
  disk.fault = undefined;
  await reaches('log is created late', () => world.runFor(15_000));
  await world.runUntilSettled(commit(), 60_000);
});

test('a single node starts after a kill even though its only log directory is gone', async (context) => {
  const run = await start(context, { nodes: 'single', directories: 'separate-metadata' });
  const host = run.world.host(1);
  await run.stopNodes([host], () => true);
  run.hostsWithOtherData.add(host);
  replaceDirectory(host.disk, DATA_DIRECTORY, undefined);
  host.start();
  await run.expectSoon('the start ends', () => host.hasStarted || !host.isUp);
  assert.ifError(host.failure);
});

test('a clone of the controller on ZooKeeper is rejected', async (context) => {
  const run = await start(context, { nodes: 'zookeeper' });
  await expectRejection(run, copyMachine(run.world, run.controller!));
});

test("a clone of a voter is rejected even though its log lacks that voter's new address", async (context) => {
  const run = await start(context, { nodes: 'dedicated', origin: 'dynamic-voters' });
  const { world } = run;
  await run.stopNodes(world.hosts);
  world.changePlan({ domain: '.moved' });
  const copy = copyMachine(world, world.host(1));
  for (const host of world.hosts) run.startNode(host);
  await run.expectRecovery();
  await expectRejection(run, copy);
});
