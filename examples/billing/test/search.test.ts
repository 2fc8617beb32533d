/** Names no request and no error, and still finds the handler that is not idempotent. It passes with `SERVICE=corrected`. */
import { describe, expect } from 'vitest';
import { CLIENTS, test } from './fixtures.ts';

describe.each(CLIENTS)('with %s', (client) => {
  test('each order is charged once in a disturbed cluster', async ({ cluster, ledger, start }) => {
    const service = await start(client);
    const { actions, stop } = cluster.disturb({ seed: 1 });
    let orders = 0;
    // What an action hits depends on timing. The orders continue until one has hit the group under test.
    while (!actions.some(({ type, effect }) => type === 'lose-commit' && effect?.includes('billing'))) {
      await service.placeOrder({ id: `order-${++orders}`, cents: 100 });
      await cluster.waitForRecords('orders', { count: orders, timeoutMs: 15_000 });
      await cluster.waitForGroup('billing');
    }
    await stop();

    await cluster.waitForGroup('billing');
    expect(ledger.charges.length, JSON.stringify(actions)).toBe(orders);
  });
});
