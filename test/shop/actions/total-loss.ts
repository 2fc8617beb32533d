/** All disks are destroyed while the shop is busy, and a new cluster takes over. */
import { rmSync } from 'node:fs';
import { until } from '../../../src/common/base/until.test-support.ts';
import { timeOfBackup } from '../../../src/server/backup/manifest.ts';
import { assertBookings, startBookings } from '../../harness/sluice/bookings.ts';
import { REPLICATED } from '../layout.ts';
import type { Shop } from '../shop.ts';
import type { Site } from '../site.ts';
import { openTransaction } from '../state/transactions.ts';
import type { Action } from './action.ts';

const needs = { ...REPLICATED, security: ['secured'], store: ['minio'] } as const;

export const TOTAL_LOSS_ACTIONS: readonly Action[] = [
  {
    name: 'all disks are destroyed, and a backup that was made under load is restored',
    needs,
    async run(site, shop) {
      const url = site.plan.store.url('backups');
      const load = await startBookings(site.connect('admin'));
      await Promise.all([site.sluice(`backup create ${url}`), shop.trade()]);
      const booked = await load.advance();
      await site.sluice(`backup create ${url}`).finally(load.stop);
      await recover(shop, url, booked);
    },
  },
  {
    name: 'all disks are destroyed, and the bucket alone is restored',
    needs,
    beginsStopped: true,
    async run(site, shop) {
      site.options = {
        ...site.options,
        'sluice.backup.interval.ms': '2000',
        'sluice.backup.credentials.enable': 'true',
      };
      await site.start();
      await site.settle();
      const load = await startBookings(site.connect('admin'));
      await Promise.all([nextBackup(site), shop.trade()]);
      // The next broker takes over.
      await site.stop([1]);
      const booked = await load.advance();
      await nextBackup(site).finally(load.stop);
      await recover(shop, site.plan.store.url('shop'), booked);
    },
  },
];

export async function nextBackup({ plan }: Site): Promise<void> {
  const nowMs = Date.now();
  const isNew = (key: string) => timeOfBackup(/\/backups\/(.*)\.jsonl$/.exec(key)?.[1] ?? '') > nowMs;
  await until(async () => (await plan.store.keys()).some(isNew));
}

/** The new cluster has the same configuration, and so the same store. */
async function recover(shop: Shop, url: string, booked: readonly number[]): Promise<void> {
  const lost = shop.site;
  await lost.close();
  rmSync(lost.plan.root, { recursive: true });
  const site = await shop.newSite('successor');
  site.options = lost.options;
  shop.site = site;
  await site.start();
  await site.spreadMetadata();
  await site.sluice(`backup restore ${url}`);
  shop.notes(openTransaction).isOpen = false;
  await assertBookings(site.connect('admin'), booked);
}
