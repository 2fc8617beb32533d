/** Days pass while the shop is closed. */
import { until } from '../../../src/common/base/until.test-support.ts';
import type { Shop } from '../shop.ts';
import { DELAY_MS } from '../state/queues.ts';
import { unique } from '../state/records.ts';
import { DAY_MS } from '../state/state.ts';
import { openTransaction } from '../state/transactions.ts';
import type { Action } from './action.ts';

export const TIME_ACTIONS = [1, 8, 40].map(
  (days): Action => ({
    name: days === 1 ? 'a day passes' : `${days} days pass`,
    beginsStopped: true,
    isShort: days === 1,
    run: (_, shop) => startAfterDays(shop, days),
  }),
);

/** Sets the clocks of the stopped nodes and of the clients. */
export async function startAfterDays(shop: Shop, days: number): Promise<void> {
  const { site } = shop;
  const { now } = Date;
  Date.now = () => now() + days * DAY_MS;
  shop.defer(() => Object.assign(Date, { now }));
  const script = `const { now } = Date; Date.now = () => now() + ${days * DAY_MS};`;
  site.process = { ...site.process, nodeFlags: [`--import=data:text/javascript,${encodeURIComponent(script)}`] };
  shop.notes(openTransaction).isOpen = false;
  await site.start();
  await site.settle();
  // A delayed job holds back retention until it is delivered.
  await until(async () => (await site.admin.describeQueue('emails')).delayed === (days * DAY_MS < DELAY_MS ? 1 : 0));
  await waitForRetention(shop);
}

/** Resolves when each broker has deleted an expired record twice, and so has checked all its logs in between. */
export async function waitForRetention({ site }: Shop): Promise<void> {
  const topic = unique('expiring');
  const assignments = site.brokers.map((id) => [id]);
  await site.admin.createTopic({ name: topic, assignments, configs: { 'retention.ms': '1' } });
  await using client = site.connect('admin');
  for (const end of [1n, 2n]) {
    await client.producer().sendAll(assignments.map((_, partition) => ({ topic, partition, value: 'old' })));
    const starts = assignments.map((_, partition) => ({ topic, partition, at: 'earliest' as const }));
    await until(async () => (await site.admin.listOffsets(starts)).every(({ offset }) => offset === end));
  }
  await site.admin.deleteTopic(topic);
}
