/** Each test finds one bug. All pass with `SERVICE=corrected`. */
import { describe, expect } from 'vitest';
import { CLIENTS, test } from './fixtures.ts';

const LAMP = { id: 'lamp', cents: 4900 };
const DESK = { id: 'desk', cents: 19_900 };

describe.each(CLIENTS)('with %s', (client) => {
  // A client may commit its starting position. After the first order, the next commit is that of the second.
  test('an order is charged once if a commit is lost', async ({ cluster, ledger, start }) => {
    await cluster.produce('orders', [{ value: JSON.stringify(LAMP) }]);
    await start(client);
    await cluster.waitForGroup('billing');

    cluster.addFault({ requests: 'OffsetCommit', group: 'billing', error: 'ILLEGAL_GENERATION', times: 1 });
    await cluster.produce('orders', [{ value: JSON.stringify(DESK) }]);

    await cluster.waitForGroup('billing');
    expect(ledger.charges).toHaveLength(2);
  });

  test('an order is shipped if the service stops in the middle of it', async ({ cluster, start }) => {
    await cluster.produce('orders', [{ key: 'lamp', value: JSON.stringify(LAMP) }]);
    const fault = cluster.addFault({ requests: 'Produce', topic: 'shipments', error: 'TOPIC_AUTHORIZATION_FAILED' });
    const service = await start(client);
    await fault.waitForHits();
    await service.stop();
    fault();
    await start(client);

    await cluster.waitForGroup('shipping');
    expect(await cluster.records('shipments')).toHaveLength(1);
  });

  test('the customer is told if an order is not stored', async ({ cluster, start }) => {
    cluster.addFault({ requests: 'Produce', topic: 'orders', error: 'TOPIC_AUTHORIZATION_FAILED' });
    const service = await start(client);

    await expect(service.placeOrder(LAMP)).rejects.toThrow();
  });
});
