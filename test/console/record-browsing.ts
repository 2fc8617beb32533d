/** Where the record browser starts, its pages, and a search that is stopped. */
import assert from 'node:assert/strict';
import { it } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { type ConsolePage, type Context, serveConsoleOf } from '../harness/console/browser.ts';
import { HeldRequests } from '../harness/sluice/held-requests.ts';
import { InProcessNodes } from '../harness/sluice/in-process-nodes.ts';

/** The console reports its progress with the first batch after a quarter of a second. */
const MIN_SEARCH_MS = 300;
const MORE = ', more may match';

/** Waits for the end of a search with this many records, and returns their values. */
async function shownValues(page: ConsolePage, count: number, suffix = ''): Promise<string[]> {
  await page.page.getByText(`${count} records${suffix}`, { exact: true }).waitFor();
  await page.button('Refresh').or(page.button('Continue')).waitFor();
  return page.page.locator('tbody td:first-child').allTextContents();
}

export function testRecordStarts(context: Context): void {
  it('browses from an offset, from a time, and in one partition', async () => {
    const { served, page } = context();
    const topic = 'minutes';
    await served.client.admin().createTopic({ name: topic, partitions: 2, configs: { 'retention.ms': '-1' } });
    const timeOf = (minute: number): number => new Date(2024, 0, 15, 12, minute).getTime();
    const records = Array.from({ length: 10 }, (_, at) => ({
      topic,
      partition: at % 2,
      value: `${at}`,
      timestamp: timeOf(at),
    }));
    await served.client.producer().sendAll(records);
    await page.open(served, `/topics/${topic}/records`);
    await page.field('From').selectOption('offset');
    await page.field('Offset').fill('3');
    await page.button('Search').click();
    assert.deepEqual(await shownValues(page, 4), ['6', '7', '8', '9']);
    await page.field('From').selectOption('time');
    await page.field('Time').fill('2024-01-15T12:05');
    await page.button('Search').click();
    assert.deepEqual(await shownValues(page, 5), ['5', '6', '7', '8', '9']);
    await page.field('Partition').selectOption('1');
    assert.deepEqual(await shownValues(page, 3), ['5', '7', '9']);
    assert.equal(page.view, `/topics/${topic}/records?from=time%3A${timeOf(5)}&partition=1`);
  });

  it('syncs the search filters with the URL after following a link and after going back', async () => {
    const { served, page } = context();
    const filters = () => Promise.all(['From', 'Search records'].map((label) => page.field(label).inputValue()));
    await page.open(served, '/topics/orders/records?from=oldest&value=lamp');
    await page.page.getByRole('link', { name: 'Records' }).click();
    await shownValues(page, 100, MORE);
    assert.deepEqual(await filters(), ['newest', '']);
    await page.page.goBack();
    await shownValues(page, 60);
    assert.deepEqual(await filters(), ['oldest', 'value:lamp']);
  });
}

export function testStoppedSearch(context: Context): void {
  it('shows the progress of a search, stops it, and continues without repeating records', async () => {
    const { page } = context();
    await using nodes = await InProcessNodes.create();
    using held = new HeldRequests();
    await nodes.launch(1, { interceptor: held });
    await using served = await serveConsoleOf(nodes.address(1));
    const topic = 'haystack';
    await served.client.admin().createTopic({ name: topic });
    const needles = Array.from({ length: 151 }, (_, index) => `needle ${index}`);
    // It takes several fetches to reach the last match.
    const values = needles.toSpliced(150, 0, ...Array(20).fill('x'.repeat(500_000)));
    await served.client.producer({ compression: 'none' }).sendAll(values.map((value) => ({ topic, value })));
    held.hold('Fetch');
    await page.open(served, `/topics/${topic}/records?from=oldest&value=needle`);
    await page.button('Stop').click();
    await page.page.getByText('Nothing found before the search was stopped').waitFor();
    await shownValues(page, 0, MORE);
    held.release();
    await page.button('Continue').click();
    await shownValues(page, 100, MORE);
    await page.page.getByText('100 of 171 searched').waitFor();

    held.hold('Fetch');
    await page.button('Show more').click();
    await held.untilHeld();
    await sleep(MIN_SEARCH_MS);
    await held.step();
    await page.row('needle 149').waitFor();
    await page.page.getByText(/^15\d of 171 searched/).waitFor();
    await page.page.getByRole('progressbar', { name: 'Searched' }).waitFor();
    const closed = page.page.waitForEvent('requestfailed', (request) => request.url().includes('value=needle'));
    await Promise.all([closed, page.button('Stop').click()]);
    assert.deepEqual(await shownValues(page, 150, MORE), needles.slice(0, 150));

    held.release();
    const continued = page.page.waitForRequest(/value=needle/);
    await page.button('Continue').click();
    assert.match(new URL((await continued).url()).searchParams.get('from')!, /^oldest~0\.15\d\.171$/);
    await page.page.getByText('171 of 171 searched').waitFor();
    assert.equal(await page.page.locator('.search-status [role=status]').textContent(), '151 records');
    assert.deepEqual(await shownValues(page, 151), needles);
  });
}
