/** Topics, records and groups of a small shop, which the screenshots show. */
import { rmSync } from 'node:fs';
import type { Client } from '../../src/client/public/client.ts';
import { systemClock } from '../../src/common/base/clock.ts';
import { silentLogger } from '../../src/common/base/logging/logger.ts';
import { disk } from '../../src/server/system/files/disk.ts';
import { makeTemporaryDirectory } from '../../src/server/system/files/temporary-directory.ts';
import { CLUSTER, type Sample, topicSeries } from '../../src/tools/console/history/frames.ts';
import { History } from '../../src/tools/console/history/history.ts';
import { DAY_MS, HistoryStore } from '../../src/tools/console/history/history-store.ts';

const ITEMS = ['lamp', 'chair', 'desk', 'shelf', 'clock'];
const ORDERS = 300;

export async function fillCluster(client: Client): Promise<void> {
  const now = Date.now();
  const producer = client.producer();
  const orders = Array.from({ length: ORDERS }, (_, index) => ({
    topic: 'orders',
    key: `customer-${(index * 7) % 40}`,
    value: JSON.stringify({ order: 1000 + index, item: ITEMS[index % ITEMS.length], amount: (index % 4) + 1 }),
    headers: { trace: `t-${index}` },
    timestamp: now - (ORDERS - index) * 1000,
  }));
  const payments = orders.slice(0, 120).map(({ key }, index) => ({
    topic: 'payments',
    key,
    value: JSON.stringify({ order: 1000 + index, paid: true }),
  }));
  const levels = ITEMS.map((item, index) => ({ topic: 'stock-levels', key: item, value: String(index * 12) }));
  await producer.sendAll([...orders, ...payments, ...levels]);
  await producer.close();
  const admin = client.admin();
  const commit = (group: string, topic: string, offset: bigint) =>
    admin.commitGroupOffsets(group, [{ topic, partition: 0, offset }]);
  await Promise.all([
    commit('billing', 'orders', 90n),
    commit('shipping', 'orders', 20n),
    commit('stock', 'payments', 5n),
  ]);
}

/** Records, bytes, lag and its age: little at night, and a peak in the evening. */
function sampleAt(time: number): Sample {
  const day = (2 * Math.PI * time) / DAY_MS;
  const level = 1.6 - Math.cos(day - 1) + 0.3 * Math.sin(5 * day) + 0.06 * Math.sin(97 * day);
  const row = new Float32Array([90 * level, 21_000 * level, 40 * level ** 3, level]);
  return new Map([CLUSTER, topicSeries('orders')].map((name) => [name, row]));
}

/** Charts of the last 24 hours, for a console that has just started. */
export async function openExampleHistory(): Promise<{ readonly history: History; close(): Promise<void> }> {
  const directory = makeTemporaryDirectory('sluice-console-history');
  const dependencies = { fileSystem: disk, logger: silentLogger, clock: systemClock };
  const store = await HistoryStore.open(directory, dependencies);
  const now = Date.now();
  for (let time = now - DAY_MS; time < now; time += 60_000) store!.append(time, sampleAt(time));
  store!.close();
  const history = new History({ directory, readSample: async () => sampleAt(Date.now()) }, dependencies);
  return {
    history,
    close: async () => {
      await history.close();
      rmSync(directory, { recursive: true, force: true });
    },
  };
}
