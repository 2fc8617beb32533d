/** The first page: health, problems and brokers. */
import assert from 'node:assert/strict';
import { it } from 'node:test';
import type { Context } from '../harness/console/browser.ts';

export function testOverview(context: Context): void {
  it('shows the brokers, problems with their remedies, and charts', async () => {
    const { served, page } = context();
    await page.open(served, '/');
    await page.page.getByText('Set controlled.shutdown.enable=true.').waitFor();
    await page.page.getByRole('table', { name: 'Brokers' }).getByText(served.broker.bootstrapServers).waitFor();
    await page.page.getByRole('table', { name: 'Controllers' }).getByText('Active').waitFor();
    await page.page.getByRole('img', { name: /^Records written since .* now \d/ }).waitFor();
    await page.photograph('overview');
  });

  it('finds a topic from every page, with the keyboard only', async () => {
    const { served, page } = context();
    await page.open(served, '/');
    await page.page.keyboard.press('/');
    await page.page.keyboard.type('stock');
    await page.page.getByRole('option', { name: /stock-levels/ }).waitFor();
    await page.page.keyboard.press('Enter');
    await page.page.getByRole('heading', { name: 'stock-levels' }).waitFor();
    assert.equal(page.view, '/topics/stock-levels');
  });
}
