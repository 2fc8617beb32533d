/** Names no fault, and still finds the handler that is not idempotent. It passes with `SERVICE=corrected`. */
import { describe, expect } from 'vitest';
import { CLIENTS, test } from './fixtures.ts';

describe.each(CLIENTS)('with %s', (client) => {
  test('each order is charged once in a disturbed cluster', async ({ cluster, ledger, start }) => {
    const ids = ['lamp', 'desk', 'chair'];
    const service = await start(client);
    const disturbance = cluster.disturb({ seed: 1 });
    for (const id of ids) await service.placeOrder({ id, cents: 100 });
    await cluster.waitForRecords('orders', { count: ids.length });
    await cluster.waitForGroup('billing');
    const actions = await disturbance.stop();

    const charged = ledger.charges.map(({ id }) => id);
    expect(charged.sort(), JSON.stringify(actions)).toEqual(ids.sort());
  });
});
