/** The list of mirrors, and the page of one. */
import { it } from 'node:test';
import { startBroker } from '../../src/testing/embedded.ts';
import type { Context } from '../harness/console/browser.ts';

export function testMirrors(context: Context): void {
  it('shows a mirror with its partitions, and then its failover', async () => {
    const { served, page } = context();
    const admin = served.client.admin();
    await page.open(served, '/mirrors');
    await page.page.getByText('There are no mirrors').waitFor();
    await using source = await startBroker({ topics: { parcels: 1, drafts: 1 } });
    await admin.createMirror({ name: 'north', from: source.bootstrapServers, schemas: false, exclude: ['drafts'] });
    await page.row('north').getByRole('link').click();
    await page.row('parcels').getByText('mirroring').waitFor();
    await page.page.getByText('these are excluded: drafts').waitFor();
    await page.photograph('mirror');
    await admin.failOverMirror('north');
    await page.page.getByText('failover, done').waitFor();
  });
}
