/** Listing and redriving a consumer's dead letters. */
import assert from 'node:assert/strict';
import { after, afterEach, before, describe, it } from 'node:test';
import { startBroker } from '../../src/testing/index.ts';
import { ConsolePage, serveConsoleOf, skipReason } from '../harness/console/browser.ts';

describe("a consumer's dead letters in a browser", { skip: skipReason }, () => {
  let page: ConsolePage;

  before(async () => {
    page = await ConsolePage.open();
  });
  after(() => page?.[Symbol.asyncDispose]());
  afterEach(() => page.checkFaults());

  it('are listed on their topic, and redriven one at a time or all together', async () => {
    await using broker = await startBroker({ topics: { orders: 1 } });
    await using served = await serveConsoleOf(broker.bootstrapServers);
    const values = ['lamp', 'desk', '<b>sofa</b>'];
    await broker.produce(
      'orders',
      values.map((value) => ({ value })),
    );
    for (const groupId of ['shipping', 'billing']) {
      await using consumer = served.client.consumer({ groupId, topics: ['orders'], until: 'end' });
      const handle = ({ value }) => assert.ok(groupId === 'billing', `no ${value} in stock`);
      await consumer.run(handle, {
        classifyError: () => 'permanent',
        deadLetterTopic: 'failed',
        onError: () => undefined,
      });
    }
    const redriven = async () => (await broker.records('orders')).slice(values.length).map(({ value }) => value);

    await page.open(served, '/topics/failed/records');
    await page.page.getByRole('link', { name: 'List and redrive the dead letters of shipping' }).click();
    const row = (text: string) => page.page.getByRole('row').filter({ hasText: `no ${text} in stock` });
    await row('<b>sofa</b>').waitFor();
    await page.photograph('consumer-dead-letters');
    await row('desk').getByRole('button', { name: 'Redrive' }).click();
    assert.match(await page.apply('Send again'), /sluice groups redrive shipping --topic failed --id 0:1/);
    await row('desk').waitFor({ state: 'detached' });
    assert.deepEqual(await redriven(), ['desk']);

    await page.button('Redrive all').click();
    await page.page.locator('dialog').getByText('also reach these groups: billing.').waitFor();
    await page.apply('Send again');
    await page.page.getByText('No dead letters').waitFor();
    assert.deepEqual(await redriven(), ['desk', 'lamp', '<b>sofa</b>']);
    await page.page.getByLabel('Include handled records').check();
    await row('lamp').getByText('Handled').waitFor();
    await page.page.getByLabel('Consumer group').fill('billing');
    await page.page.getByText('No dead letters').waitFor();
  });
});
