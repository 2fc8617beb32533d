/** Nothing fails in these tests, so they pass in spite of the bugs. */
import { describe, expect } from 'vitest';
import { CLIENTS, test } from './fixtures.ts';

describe.each(CLIENTS)('with %s', (client) => {
  test('an order is charged and shipped', async ({ cluster, ledger, start }) => {
    const service = await start(client);
    await service.placeOrder({ id: 'lamp', cents: 4900 });

    expect(await cluster.waitForRecords('shipments')).toMatchObject([{ key: 'lamp' }]);
    await cluster.waitForGroup('billing');
    expect(ledger.charges).toEqual([{ id: 'lamp', cents: 4900 }]);
  });

  test('a restart repeats nothing', async ({ cluster, ledger, start }) => {
    const service = await start(client);
    await service.placeOrder({ id: 'lamp', cents: 4900 });
    await cluster.waitForRecords('shipments');
    await cluster.waitForGroup('billing');
    await service.stop();

    await (await start(client)).placeOrder({ id: 'desk', cents: 19_900 });
    expect(await cluster.waitForRecords('shipments', { count: 2 })).toMatchObject([{ key: 'lamp' }, { key: 'desk' }]);
    await cluster.waitForGroup('billing');
    expect(ledger.charges.map(({ id }) => id)).toEqual(['lamp', 'desk']);
  });
});
