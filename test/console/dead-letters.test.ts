/** Listing and redriving the dead letters of consumers and plain share groups. */
import assert from 'node:assert/strict';
import { after, afterEach, before, describe, it } from 'node:test';
import { startBroker } from '../../src/testing/index.ts';
import { ConsolePage, serveConsoleOf, skipReason } from '../harness/console/browser.ts';

describe('dead letters in a browser', { skip: skipReason }, () => {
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
    await page.page.getByRole('link', { name: 'List and redrive the dead letters of shipping' }).waitFor();
    await page.open(served, '/groups/shipping');
    await page.page.getByText('The group has 3 pending dead letters').getByRole('link').click();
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
    await page.page.getByLabel('Consumer group').fill('biling');
    await page.page.getByText('The group biling does not exist.').waitFor();
  });

  it('have a next page, and are sent twice only on purpose', async () => {
    await using broker = await startBroker({ topics: { orders: 1 } });
    await using served = await serveConsoleOf(broker.bootstrapServers);
    await broker.produce(
      'orders',
      Array.from({ length: 101 }, (_, at) => ({ value: `order-${at}` })),
    );
    await using consumer = served.client.consumer({ groupId: 'shipping', topics: ['orders'], until: 'end' });
    await consumer.run(() => assert.fail('no stock'), {
      classifyError: () => 'permanent',
      deadLetterTopic: 'failed',
      onError: () => undefined,
    });
    // A redrive needs the group's offsets, which this commits.
    await consumer.close();
    const count = async () => (await broker.records('orders')).length;

    await page.open(served, '/topics/failed/dead-letters?group=shipping');
    await page.button('Next page').click();
    await page.row('order-0').getByRole('button', { name: 'Redrive' }).click();
    await page.page.locator('dialog').getByText('Each record is appended').waitFor();
    await served.client.admin().redriveDeadLetters({ group: 'shipping' });
    await page.button('Send again').click();
    await page.page.locator('dialog').getByText('0:0 was already sent again').first().waitFor();
    assert.equal(await count(), 202);

    await page.open(served, '/topics/failed/dead-letters?group=shipping&all=1');
    await page.row('order-100').getByRole('button', { name: 'Send again anyway' }).click();
    await page.page.locator('dialog').getByText('It is sent anyway.').waitFor();
    await page.apply('Send again');
    assert.equal(await count(), 203);
  });

  it('of a plain share group are on its first tab, for all its topics, and link to their originals', async () => {
    await using broker = await startBroker({ topics: { orders: 1, returns: 1 } });
    await using served = await serveConsoleOf(broker.bootstrapServers);
    const admin = served.client.admin();
    await admin.createTopic({ name: 'dlq.all', configs: { 'errors.deadletterqueue.group.enable': 'true' } });
    await admin.alterConfigs([
      { type: 'group', name: 'packing', set: { 'errors.deadletterqueue.topic.name': 'dlq.all' } },
    ]);
    const topics = ['orders', 'returns'];
    for (const topic of topics) await broker.produce(topic, [{ value: `parcel of ${topic}` }]);
    await using consumer = served.client.shareConsumer({ groupId: 'packing', topics });
    for (let left = topics.length; left > 0;)
      for (const record of await consumer.receive()) await record.reject({ reason: `torn ${left--}` });
    await broker.waitForRecords('dlq.all', { count: 2 });

    for (const path of ['/queues/packing', '/queues/packing/jobs']) {
      await page.open(served, path);
      for (const topic of topics) await page.row(topic).waitFor();
      for (const action of ['Pause', 'Rate limit', 'New job']) assert.equal(await page.button(action).count(), 0);
    }
    await page.row('returns').getByRole('link', { name: 'Show the original' }).click();
    await page.page.getByText('parcel of returns').first().waitFor();
  });
});
