/** Mistakes with tiered topics, and the remedies that brokers print for them. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { eventually } from '../../../src/common/base/until.test-support.ts';
import { SINGLE } from '../layout.ts';
import type { Shop } from '../shop.ts';
import { copyDirectory, type Site } from '../site.ts';
import { assertRecords, read, write } from '../state/records.ts';
import { type Action, remedyIn } from './action.ts';

const TIERED = '--config remote.storage.enable=true --config local.retention.ms=1';

export const BUCKET_ACTIONS: readonly Action[] = [
  {
    name: 'a deleted tiered topic comes back as the log says, and its old objects are purged',
    async run(site) {
      const old = await segmentsOf(site, 'clicks');
      await site.sluice('topics delete clicks');
      await site.spreadMetadata();
      await followLog(site, 'backup restore');
      await site.sluice(`tier purge ${site.plan.store.url('shop')} --topic clicks --force`);
      await untilGone(site, old);
    },
  },
  {
    name: 'older metadata lacks a tiered topic and the tiering of another, and each remedy is followed',
    needs: SINGLE,
    async run(site, shop) {
      const metadata = join(site.metadataDirectory(1), '__cluster_metadata-0');
      await site.sluice('topics create earlier --partitions 1');
      await site.stop();
      copyDirectory(metadata, shop.path('older'));
      await site.start();
      await site.sluice(`topics alter earlier ${TIERED}`);
      await site.sluice(`topics create later --partitions 1 ${TIERED}`);
      const checks = [await writeToTier(shop, 'earlier'), await writeToTier(shop, 'later')];
      const old = await segmentsOf(site, 'later');
      await site.stop();
      copyDirectory(shop.path('older'), metadata);
      site.nodeOptions[1] = { 'sluice.older.metadata.accept': 'true' };
      await site.start();
      for (const words of ['topics alter earlier', 'backup restore', 'tier purge']) await followLog(site, words);
      await untilGone(site, old);
      for (const check of checks) await check();
    },
  },
];

/** Runs the command with these first words that `doctor` prints, and waits until it no longer does. */
export async function followDoctor(site: Site, words: string): Promise<void> {
  const pattern = commandPattern(words);
  const printed = async () => (await site.attempt('doctor')).stdout;
  await site.sluice(await eventually(async () => remedyIn(await printed(), pattern)));
  await eventually(async () => assert.doesNotMatch(await printed(), pattern));
}

async function followLog(site: Site, words: string): Promise<void> {
  const printed = () => site.brokers.map((id) => site.log(id)).join();
  await site.sluice(await eventually(async () => remedyIn(printed(), commandPattern(words))));
}

function commandPattern(words: string): RegExp {
  return new RegExp(`"sluice (${words} [^"\\\\]+)`);
}

/** Resolves with the check of the records, when only the store has them. */
async function writeToTier(shop: Shop, name: string): Promise<() => Promise<void>> {
  const { site } = shop;
  const written = await shop.visit((visit) => write({ ...visit, writer: site.connect('admin') }, name, 2));
  await eventually(async () => {
    const { partitions } = await site.admin.describeTieredStorage();
    assert.equal(partitions.find(({ topic }) => topic === name)?.localStartOffset, 2n);
  });
  return async () =>
    assertRecords(await shop.visit((visit) => read({ ...visit, reader: site.connect('admin') }, name)), written);
}

async function segmentsOf(site: Site, topic: string): Promise<string[]> {
  const keys = await eventually(() => site.plan.store.keys());
  return keys.filter((key) => key.startsWith(`shop/${topic}-`) && key.endsWith('.log'));
}

function untilGone(site: Site, keys: readonly string[]): Promise<void> {
  assert.ok(keys.length > 0);
  return eventually(async () => assert.ok(!(await site.plan.store.keys()).some((key) => keys.includes(key))));
}
