/** Backups, each way to restore, and clones. The check runs against the cluster that applications use afterwards. */
import assert from 'node:assert/strict';
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { eventually, poll } from '../../../src/common/base/until.test-support.ts';
import { SINGLE } from '../layout.ts';
import type { Shop } from '../shop.ts';
import { copyDirectory, type Site } from '../site.ts';
import { assertRecords, read } from '../state/records.ts';
import { plainTopic, tieredTopic } from '../state/topics.ts';
import { openTransaction } from '../state/transactions.ts';
import type { Action } from './action.ts';
import { followDoctor } from './buckets.ts';
import { rollBack } from './disks.ts';

/** How long a cluster gets to remove objects that it should keep. Its task runs every 100 ms. */
const REMOVAL_MS = 3000;

export const bucketBackupRestored: Action = {
  name: 'an incremental backup in the bucket is restored to a new cluster',
  async run(site, shop) {
    const url = site.plan.store.url('backups').replace('file://', '');
    await backUp(shop, url);
    await shop.trade();
    await backUp(shop, url);
    await site.sluice(`backup prune ${url} --keep 1`);
    await site.sluice(`backup verify ${url}`);
    await (await replaceCluster(shop)).sluice(`backup restore ${url}`);
  },
};

export const BACKUP_ACTIONS: readonly Action[] = [
  {
    name: 'a backup is restored to a new cluster',
    isShort: true,
    async run(site, shop) {
      await site.sluice(`backup create ${shop.path('backups')}`);
      await (await replaceCluster(shop)).sluice(`backup restore ${shop.path('backups')}`);
      shop.notes(openTransaction).isOpen = false;
    },
  },
  bucketBackupRestored,
  {
    name: 'backups go on after the disks were rolled back, and the last is restored',
    needs: SINGLE,
    beginsStopped: true,
    async run(site, shop) {
      const tradeAndBackUp = () => shop.trade([plainTopic]).then(() => backUp(shop));
      await rollBack(site, shop, tradeAndBackUp);
      await tradeAndBackUp();
      await (await replaceCluster(shop)).sluice(`backup restore ${shop.path('backups')}`);
    },
  },
  {
    name: 'deleted topics are restored from a backup',
    async run(site, shop) {
      await backUp(shop);
      const topics = ['stock', 'visits', 'clicks', 'payments.avro', 'refunds', 'classic-readers'];
      await site.sluice(`topics delete ${topics.join(' ')} --yes`);
      await site.spreadMetadata();
      await site.sluice(`backup restore ${shop.path('backups')} --topic ${topics.join(' --topic ')}`);
    },
  },
  {
    name: 'tier restore copies the tiered topic to a new cluster',
    async run(site, shop) {
      await (await replaceCluster(shop)).sluice(`tier restore ${site.plan.store.url('shop')}`);
      // The bucket has nothing else.
      shop.ledger = new Map([[tieredTopic, shop.notes(tieredTopic)]]);
      await shop.grant(tieredTopic.permissions!);
    },
  },
  {
    name: 'tier verify finds lost objects, which are put back',
    async run(site) {
      const { store } = site.plan;
      await site.sluice('tier verify');
      const keys = (await store.keys()).filter((key) => /^shop\/clicks-.*\/0{20}-.*\.log$/.test(key));
      const contents = await Promise.all(keys.map((key) => store.get(key)));
      for (const key of keys) await store.remove(key);
      await assert.rejects(site.sluice('tier verify clicks'), /clicks-0: offsets 0 to/);
      for (const [at, key] of keys.entries()) await store.put(key, contents[at]!);
      await site.sluice('tier verify');
      // Followers may have noticed the loss too.
      await eventually(() => site.sluice('doctor'));
    },
  },
  {
    name: 'tier attach serves an archive, which is deleted again',
    async run(site, shop) {
      await site.sluice(`tier attach ${site.plan.store.url('shop')} --topic clicks --as archive`);
      await site.spreadMetadata();
      const archived = await shop.visit((visit) => read({ ...visit, reader: site.connect('admin') }, 'archive'));
      assertRecords(archived, shop.notes(tieredTopic));
      await deleteAndWait(site, 'archive');
    },
  },
  {
    name: 'the log of a tiered partition is lost, and the advice of the restore is followed',
    needs: SINGLE,
    beginsStopped: true,
    async run(site, shop) {
      for (const path of site.logDirectories(1)) rmSync(join(path, 'clicks-0'), { recursive: true, force: true });
      await site.start();
      const restore = `backup restore ${site.plan.store.url('shop')} --topic clicks --lost-records`;
      const [advice, name] = /--as ([\w-]+)/.exec((await site.attempt(restore)).stderr)!;
      await site.sluice(`${restore} ${advice}`);
      const copied = await shop.visit((visit) => read({ ...visit, reader: site.connect('admin') }, name!));
      assertRecords(copied, shop.notes(tieredTopic));
      // With that copy, the topic can get its old name back.
      await site.sluice(`backup create ${shop.path('backups')} --topic ${name}`);
      await site.sluice('topics delete clicks --yes');
      await site.sluice(`backup restore ${shop.path('backups')} --topic ${name} --as clicks`);
    },
  },
  ...['a copy of the objects', 'the same bucket'].map(
    (objects): Action => ({
      name: `a clone with ${objects} runs beside the original, and deletes its tiered topic`,
      beginsStopped: true,
      async run(site, shop) {
        const { root, store } = site.plan;
        const clone = await shop.newSite('clone');
        copyDirectory(root, clone.plan.root);
        if (objects === 'the same bucket') clone.options = site.options;
        else for (const key of await store.keys()) await store.put(key.replace('shop', 'clone'), await store.get(key));
        clone.options = { ...clone.options, 'sluice.remote.storage.delete.delay.ms': '0' };
        // A clone refuses to start while it reaches the original at the registered addresses.
        await clone.start();
        await site.start();
        await clone.settle();
        await deleteAndWait(clone, 'clicks');
        if (objects !== 'the same bucket') return;
        await clone.stop();
        await followDoctor(site, 'tier take-ownership');
      },
    }),
  ),
];

/** Ends the open transaction first, because a backup waits five seconds for it. */
export async function backUp(shop: Shop, place = shop.path('backups')): Promise<void> {
  await shop.site.sluice('transactions terminate checkouts');
  shop.notes(openTransaction).isOpen = false;
  await shop.site.sluice(`backup create ${place}`);
}

/** Destroys all disks, and starts an empty cluster on other machines. */
export async function replaceCluster(shop: Shop): Promise<Site> {
  await shop.site.close();
  rmSync(shop.site.plan.root, { recursive: true });
  shop.site = await shop.newSite('successor');
  await shop.site.start();
  await shop.site.spreadMetadata();
  return shop.site;
}

async function deleteAndWait(site: Site, topic: string): Promise<void> {
  await site.admin.deleteTopic(topic);
  const keys = () => eventually(() => site.plan.store.keys());
  await poll(keys, (found) => !found.some((key) => /^shop\/.*\.log$/.test(key)), { timeoutMs: REMOVAL_MS });
}
