/** Reports, and exports that fail. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { it } from 'node:test';
import type { ConsolePage, Context } from '../harness/console/browser.ts';

export function testExportOutcomes(context: Context): void {
  it('exports the chosen columns as a report, and shows no error', async () => {
    const { served, page } = context();
    await served.client.admin().createTopic({ name: 'report' });
    await served.client.producer().send({ topic: 'report', value: '{"id":"00042","total":-1.50,"note":"x"}' });
    await page.open(served, '/topics/report/records');
    await page.button('Columns').click();
    for (const field of ['value.id', 'value.total']) await page.field(field).check();
    await page.otherAction('Export records');
    await page.field('Format').getByText('CSV').click();
    await page.field('Only the fields chosen under Columns').check();
    const outcome = page.page.waitForResponse(
      async (response) => response.url().includes('/api/exports/') && (await response.json()).state === 'done',
    );
    const download = await startExport(page);
    assert.equal(readFileSync(await download.path(), 'utf8'), "\ufeffvalue.id,value.total\r\n'00042,-1.50\r\n");
    await outcome;
    assert.equal(await page.page.getByRole('alert').count(), 0);
    await served.client.admin().deleteTopic('report');
  });

  it('counts the records of an export on which the filter could not be evaluated', async () => {
    const { served, page } = context();
    await served.client.admin().createTopic({ name: 'totals', partitions: 1 });
    const values = ['{"total":2000}', '{"total":"1500,50"}', '{}', '{"total":"9,90"}'];
    await served.client.producer().sendAll(values.map((value) => ({ topic: 'totals', value })));
    await page.open(served, `/topics/totals/records?filter=${encodeURIComponent('value.total > 1000')}`);
    await page.otherAction('Export records');
    const download = await startExport(page);
    assert.equal(
      readFileSync(await download.path(), 'utf8')
        .trim()
        .split('\n').length,
      1,
    );
    const notice = page.page.getByRole('alert').filter({ hasText: 'totals was exported' });
    assert.match((await notice.textContent())!, /could not be evaluated on 2 records.*offset 1 of partition 0/);
    await page.button('Dismiss').click();
    await served.client.admin().deleteTopic('totals');
  });

  it('shows why an export failed, both during the download and before it', async () => {
    const { served, page } = context();
    const error = page.page.getByRole('alert').filter({ hasText: 'The export of doomed failed' });
    await served.client.admin().createTopic({ name: 'doomed' });
    await served.client.producer().send({ topic: 'doomed', value: JSON.stringify(Array(2000).fill(1)) });
    const filter = encodeURIComponent('value.exists(a, value.exists(b, false))');
    await page.open(served, `/topics/doomed/records?filter=${filter}`);
    await page.otherAction('Export records');
    const download = await startExport(page);
    assert.match((await error.textContent())!, /steps for one record.*Simplify the filter/);
    assert.notEqual(await download.failure(), null);
    await page.photograph('export-failed');
    await page.button('Dismiss').click();
    await error.waitFor({ state: 'detached' });

    await page.open(served, '/topics/doomed/records');
    await page.otherAction('Export records');
    // Deleting the topic instead would race with the refresh that closes the dialog.
    const link = page.page.getByRole('link', { name: 'Export', exact: true });
    await link.evaluate((element) => {
      element.setAttribute('href', element.getAttribute('href')!.replace('/doomed/', '/missing/'));
    });
    await link.click();
    assert.match((await error.textContent())!, /missing/);
    await served.client.admin().deleteTopic('doomed');
  });
}

async function startExport({ page }: ConsolePage) {
  const link = page.getByRole('link', { name: 'Export', exact: true });
  return (await Promise.all([page.waitForEvent('download'), link.click()]))[0];
}
