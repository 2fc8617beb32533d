/** Disks are missing, new, old, mixed up, full or slow, and lose their power. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { mkdirSync, readdirSync, renameSync, rmSync, statSync, truncateSync } from 'node:fs';
import { join } from 'node:path';
import { until } from '../../../src/common/base/until.test-support.ts';
import { buildFaultyMachine, createFaultyMachine } from '../../harness/cluster/faulty-machine.ts';
import { mountSmallDisk, type SmallDisk } from '../../harness/cluster/small-disk.ts';
import { REPLICATED, SINGLE } from '../layout.ts';
import { copyLedger, type Shop } from '../shop.ts';
import { copyDirectory, emptyDirectory, type Site } from '../site.ts';
import { invoices } from '../state/queues.ts';
import { tieredTopic } from '../state/topics.ts';
import { type Action, remedyIn } from './action.ts';
import { followDoctor } from './buckets.ts';

export const SEVERAL = { directories: ['several'] } as const;
/** The cache of tiered storage needs 64 MiB that are free. */
const DISK_BYTES = 128 * 2 ** 20;

export const disksReplaced: Action = {
  name: 'all disks of one node are replaced',
  needs: REPLICATED,
  isShort: true,
  async run(site) {
    await site.stop([1]);
    emptyDirectory(site.path(1));
    await site.start([1]);
    await site.leadWith(1);
  },
};

export const DISK_ACTIONS: readonly Action[] = [
  disksReplaced,
  {
    name: 'one disk is replaced on each node in turn',
    needs: { ...REPLICATED, ...SEVERAL },
    run: (site) => site.roll((id) => emptyDirectory(site.path(id, id === 2 ? 'first' : 'second'))),
  },
  {
    name: 'a directory is taken out of log.dirs on one node',
    needs: { ...REPLICATED, ...SEVERAL },
    async run(site) {
      site.nodeOptions[1] = { 'log.dirs': site.path(1, 'first') };
      await site.restart([1]);
      await site.leadWith(1);
    },
  },
  ...(['missing', 'empty'] as const).map(
    (how): Action => ({
      name: `a directory is ${how} on all nodes, and comes back`,
      needs: SEVERAL,
      beginsStopped: true,
      async run(site) {
        for (const id of site.brokers) {
          renameSync(site.path(id, 'second'), site.path(id, 'away'));
          if (how === 'empty') mkdirSync(site.path(id, 'second'));
          else site.nodeOptions[id] = { 'log.dirs': site.path(id, 'first') };
        }
        await site.start();
        await site.stop();
        for (const id of site.brokers) {
          copyDirectory(site.path(id, 'away'), site.path(id, 'second'));
          site.nodeOptions[id] = {};
        }
        await site.start();
      },
    }),
  ),
  {
    name: 'log.dirs is reordered on all nodes, and each remedy is followed',
    needs: { nodes: ['combined', 'single'], ...SEVERAL },
    beginsStopped: true,
    async run(site) {
      for (const id of site.nodes) {
        const reordered = { 'log.dirs': site.logDirectories(id).toReversed().join() };
        site.nodeOptions[id] = reordered;
        const printed = await site.refusal(id, /METADATA_MISSING/);
        if (id === 1) execFileSync('sh', ['-ec', remedyIn(printed, /(mkdir -p \S+ && mv \S+ [^\s"]+)/)]);
        else
          site.nodeOptions[id] = { ...reordered, 'metadata.log.dir': remedyIn(printed, /metadata.log.dir=([^,]+),/) };
      }
      await site.start();
    },
  },
  {
    name: 'a node gets the disk of another',
    needs: REPLICATED,
    beginsStopped: true,
    async run(site) {
      site.nodeOptions[1] = { 'log.dirs': site.logDirectories(2).join() };
      await site.refusal(1, /FOREIGN_LOG_DIRECTORY/);
      site.nodeOptions[1] = {};
      await site.start();
    },
  },
  {
    name: 'a snapshot of the disks is rolled back on one node',
    needs: REPLICATED,
    beginsStopped: true,
    isShort: true,
    async run(site, shop) {
      copyDirectory(site.path(1), shop.path('snapshot'));
      await site.start();
      await site.settle();
      await shop.trade();
      await site.stop([1]);
      copyDirectory(shop.path('snapshot'), site.path(1));
      await site.start([1]);
      await site.leadWith(1);
    },
  },
  {
    name: 'the last in-sync broker comes back from a snapshot that was made while it ran',
    needs: { nodes: ['dedicated', 'zookeeper'] },
    async run(site, shop) {
      await site.leadWith(1);
      site.whileSuspended(1, () => copyDirectory(site.path(1), shop.path('snapshot')));
      await shop.trade();
      await site.kill([2, 3]);
      await until(async () => (await site.partitions()).every(({ inSync }) => inSync.length <= 1));
      await site.kill([1]);
      copyDirectory(shop.path('snapshot'), site.path(1));
      await site.start(site.brokers);
      await site.leadWith(1);
      // Messages about partitions are written a second late.
      await until(() => site.log(1).includes('has a longer log'), 'the broker reports the longer log');
    },
  },
  {
    name: 'the indexes of aborted transactions are removed on all nodes',
    beginsStopped: true,
    async run(site) {
      const indexes = filesOf(site, site.brokers, /\.txnindex$/);
      assert.ok(indexes.length > 0);
      for (const file of indexes) rmSync(file);
      await site.start();
    },
  },
  {
    name: 'a snapshot of the disks is rolled back on all nodes',
    beginsStopped: true,
    async run(site, shop) {
      await rollBack(site, shop, () => shop.trade());
      // The store has an upload that the cluster has forgotten.
      await followDoctor(site, 'tier take-ownership');
    },
  },
  ...(['mounted', 'accepted'] as const).map(
    (remedy): Action => ({
      name: `a disk is not mounted, and then ${remedy === 'mounted' ? 'mounted' : 'the volume below is accepted'}`,
      needs: { ...REPLICATED, ...SEVERAL },
      beginsStopped: true,
      async run(site, shop) {
        const path = site.path(1, 'second');
        const disk = moveToOwnDisk(shop, path);
        await site.start();
        await site.settle();
        await site.stop([1]);
        copyDirectory(path, shop.path('unmounted'));
        disk.unmount();
        const printed = await site.refusal(1, /DISK_NOT_MOUNTED/);
        assert.deepEqual(readdirSync(path), []);
        if (remedy === 'mounted') moveToOwnDisk(shop, path, shop.path('unmounted'));
        else site.nodeOptions[1] = Object.fromEntries([remedyIn(printed, /--set ([^\s"]+)/).split('=')]);
        await site.start([1]);
        await site.leadWith(1);
      },
    }),
  ),
  {
    name: 'the metadata disk of a node is full for a while',
    needs: { nodes: ['combined', 'dedicated'] },
    beginsStopped: true,
    async run(site, shop) {
      const disk = moveToOwnDisk(shop, site.metadataDirectory(1));
      await site.start();
      await site.leadWith(1);
      let changes = 0;
      await until(async () => {
        // The node frees its reserve, and the last page of its log has some room.
        disk.fill();
        await site.attempt(
          `config alter client-metrics filler --set metrics=${'m'.repeat(4000)}${changes++} --timeout 2s`,
        );
        return /disk is full|ENOSPC|no space/i.test(site.log(1));
      });
      disk.free();
      await site.leadWith(1);
    },
  },
  {
    name: 'the metadata disk of a node is slow',
    needs: { nodes: ['combined', 'single', 'dedicated'] },
    beginsStopped: true,
    async run(site, shop) {
      const home = shop.path('.');
      const library = (await buildFaultyMachine(home)) ?? assert.fail('there is no C compiler');
      const machine = createFaultyMachine(library, { home, dataDirectory: site.metadataDirectory(1) });
      const environment = Object.fromEntries(machine.prefix.slice(1).map((each) => each.split('=')));
      site.process = { ...site.process, environment };
      await site.start();
      machine.setFault({ disk: 'slow', delayMs: 20 });
      await site.leadWith(1);
    },
  },
  {
    name: 'the power fails on the node that leads',
    needs: REPLICATED,
    async run(site, shop) {
      await site.leadWith(1);
      const loseWrites = noteSegments(site, [1]);
      await shop.trade();
      await site.kill([1]);
      loseWrites();
      await site.start([1]);
      await site.leadWith(1);
    },
  },
  {
    name: 'the power fails on all nodes, and takes all recent writes',
    async run(site, shop) {
      const [ledger, loseWrites] = [copyLedger(shop.ledger), noteSegments(site, site.brokers)];
      await shop.trade([...ledger.keys()].filter((state) => state !== tieredTopic));
      await site.kill();
      loseWrites();
      shop.ledger = ledger;
      await site.start();
    },
  },
  {
    name: 'the power fails, and takes the end of a queue but not its progress',
    needs: SINGLE,
    async run(site, shop) {
      const loseWrites = noteSegments(site, [1], /^invoices-0\/.*\.log$/);
      const unfinished = [...shop.notes(invoices).unfinished];
      await shop.trade([invoices]);
      await site.kill();
      loseWrites();
      // The log has also lost that these jobs are done.
      shop.notes(invoices).unfinished = unfinished;
      await site.start();
    },
  },
];

/** Starts the stopped shop, and undoes `work` on all disks, but not in the store. */
export async function rollBack(site: Site, shop: Shop, work: () => Promise<unknown>): Promise<void> {
  const ledger = copyLedger(shop.ledger);
  copyDirectory(site.plan.root, shop.path('snapshot'));
  await site.start();
  await site.settle();
  await work();
  await site.close();
  copyDirectory(shop.path('snapshot'), site.plan.root);
  shop.ledger = ledger;
  await site.start();
}

function filesOf(site: Site, ids: readonly number[], names: RegExp): string[] {
  return ids
    .flatMap((id) => site.logDirectories(id))
    .flatMap((path) =>
      readdirSync(path, { recursive: true, encoding: 'utf8' })
        .filter((name) => names.test(name))
        .map((name) => join(path, name)),
    );
}

/** The returned function cuts off what was written since, and leaves a torn batch. The metadata is always synced. */
function noteSegments(site: Site, ids: readonly number[], names = /^(?!__cluster_metadata).*\d{20}\.log$/): () => void {
  const files = () => filesOf(site, ids, names);
  const sizeOf = (file: string) => statSync(file, { throwIfNoEntry: false })?.size ?? 0;
  const sizes = new Map(files().map((file) => [file, sizeOf(file)]));
  const tornBytes = 30;
  return () => {
    for (const file of files()) truncateSync(file, Math.min(sizeOf(file), (sizes.get(file) ?? 0) + tornBytes));
    // The journal would restore these writes.
    for (const file of filesOf(site, ids, /^sluice-journal-[ab]$/)) rmSync(file);
  };
}

function moveToOwnDisk(shop: Shop, path: string, content = path): Pick<SmallDisk, 'fill' | 'free' | 'unmount'> {
  const moving = shop.path('moving');
  renameSync(content, moving);
  const disk = mountSmallDisk(path, DISK_BYTES) ?? assert.fail('mounting a disk needs the sandbox of the test runner');
  let isMounted = true;
  const unmount = (): void => {
    if (isMounted) disk.unmount();
    isMounted = false;
  };
  shop.defer(unmount);
  execFileSync('cp', ['-a', `${moving}/.`, path]);
  rmSync(moving, { recursive: true });
  return { ...disk, unmount };
}
