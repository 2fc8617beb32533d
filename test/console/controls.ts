/** Controls that change only what the browser shows. */
import assert from 'node:assert/strict';
import { it } from 'node:test';
import type { Context } from '../harness/console/browser.ts';

export function testControls(context: Context): void {
  it('sorts a list, and shows internal topics on request', async () => {
    const { served, page } = context();
    await page.open(served, '/topics');
    await page.button('Partitions').click();
    assert.equal(await page.page.locator('tbody td').first().textContent(), 'clicks');
    assert.equal(page.view, '/topics?sort=-partitions');
    assert.equal(await page.row('__consumer_offsets').count(), 0);
    await page.field('Internal topics').check();
    await page.row('__consumer_offsets').waitFor();
  });

  it('keeps the chosen theme', async () => {
    const { served, page } = context();
    const textColour = () => page.page.evaluate('getComputedStyle(document.body).color');
    await page.open(served, '/topics');
    const light = await textColour();
    await page.field('Theme').getByText('Dark').click();
    await page.open(served, '/groups');
    assert.notEqual(await textColour(), light);
    await page.field('Theme').getByText('System').click();
    await page.open(served, '/topics');
    assert.equal(await textColour(), light);
  });

  it('copies the equivalent command', async () => {
    const { served, page } = context();
    await page.page.context().grantPermissions(['clipboard-read', 'clipboard-write'], { origin: served.url });
    await page.open(served, '/groups/billing');
    await page.button('Delete group').click();
    await page.button('Copy: Equivalent command').click();
    await page.button('Copied').waitFor();
    const copied = await page.page.evaluate('navigator.clipboard.readText()');
    assert.equal(copied, `sluice groups delete billing --brokers ${served.broker.bootstrapServers}`);
  });
}
