/** Stocks a shop once for each layout and version, stops it, and gives each test a copy of its disks and objects. */
import { realpathSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { after } from 'node:test';
import { directoryIdentity } from '../../src/server/system/files/directory-identity.ts';
import { makeTemporaryDirectory } from '../../src/server/system/files/temporary-directory.ts';
import { TestAuthority } from '../harness/security/certificates.ts';
import { unusedPorts } from '../harness/system/ports.ts';
import type { Layout, Version } from './layout.ts';
import { copyLedger, Shop, statesOf, within } from './shop.ts';
import { copyDirectory, PORTS_PER_SITE } from './site.ts';
import { directoryStore, minioStore, readObjects, replaceObjects, type Store } from './store.ts';

const STOCK_TIMEOUT_MS = 90_000;

const home = realpathSync(makeTemporaryDirectory('sluice-shop'));
const authority = new TestAuthority(home);
authority.certify('broker', { hosts: ['127.0.0.1'], validUntil: 365 });
const stores: Store[] = [];
const stocked = new Map<string, Promise<() => Promise<Shop>>>();

after(async () => {
  for (const store of stores) await store.close();
  rmSync(home, { recursive: true, force: true });
});

/** Its nodes are stopped. Copies have the same paths and ports, so only one can be open at a time. */
export async function openShop(layout: Layout, version: Version = 'current'): Promise<Shop> {
  const key = [...Object.values(layout), version].join('-');
  if (!stocked.has(key)) stocked.set(key, stock(join(home, key), layout, version));
  return (await stocked.get(key)!)();
}

async function stock(folder: string, layout: Layout, version: Version): Promise<() => Promise<Shop>> {
  const [live, saved] = [join(folder, 'live'), join(folder, 'saved')];
  const store = layout.store === 'minio' ? await minioStore() : directoryStore(join(folder, 'bucket'));
  stores.push(store);
  const plan = { root: join(live, 'shop'), layout, authority, store, ports: await unusedPorts(PORTS_PER_SITE) };
  await using original = new Shop(plan);
  await original.install(version);
  await original.site.start();
  await within(STOCK_TIMEOUT_MS, original.stock(statesOf(version)));
  await original.site.settle();
  await original.site.stop();
  await original.site.close();
  copyDirectory(live, saved);
  const objects = await readObjects(store);
  return async () => {
    copyDirectory(saved, live);
    await replaceObjects(store, new Map([...objects].map(([key, content]) => [key, forCopy(key, content)])));
    const shop = new Shop(plan);
    shop.ledger = copyLedger(original.ledger);
    await shop.install(version);
    return shop;
  };
}

/** With the claims of the original, each copy would rightly count as a clone. */
function forCopy(key: string, content: Buffer): Buffer {
  if (!key.includes('sluice-owners/')) return content;
  const claim = JSON.parse(content.toString());
  const [host, path] = claim.place.split(':');
  return Buffer.from(JSON.stringify({ ...claim, place: `${host}:${path}:${directoryIdentity(path)}` }));
}
