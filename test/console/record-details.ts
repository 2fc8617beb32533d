/** What the pages say about unusual records and topics, and how one record is found, copied and saved. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { it } from 'node:test';
import { buffer } from '../../src/client/base/serializers.ts';
import { until } from '../../src/common/base/until.test-support.ts';
import type { Context } from '../harness/console/browser.ts';

export function testRecordDetails(context: Context): void {
  it('marks and hides aborted records, and explains offsets without a record', async () => {
    const { served, page } = context();
    const topic = 'transfers';
    const admin = served.client.admin();
    await admin.createTopic({ name: topic });
    await served.client.producer().sendAll([
      { topic, value: 'old' },
      { topic, key: 'Ann-1', value: 'plain' },
      { topic, key: 'ann-12', value: 'similar' },
    ]);
    const aborted = served.client.producer({ transactionalId: topic }).transaction(async (transaction) => {
      await transaction.send({ topic, value: 'withdrawn' });
      throw new Error('on purpose');
    });
    await assert.rejects(aborted, /on purpose/);
    await until(
      async () => (await admin.listOffsets([{ topic, partition: 0, at: 'latest' }]))[0]?.offset === 5n,
      'the marker is written',
    );
    await admin.deleteRecords([{ topic, partition: 0, before: 1n }]);

    await page.open(served, `/topics/${topic}/records?from=offset%3A0&record=0%3A3`);
    await page.row('withdrawn').getByText('Aborted').waitFor();
    await page.page.getByText('Consumers with read_committed never receive it.').waitFor();
    await page.page.getByText('Offset 0 was deleted from partition 0, which now begins at offset 1.').waitFor();
    await page.photograph('aborted-record');
    await page.button('Options').click();
    await page.field('Hide aborted records').check();
    await page.page.getByText('2 records', { exact: true }).waitFor();
    await page.field('Search records').fill('key=ANN-1');
    await page.button('Search').click();
    await page.page.getByText('No records found').waitFor();
    await page.button('Options (1)').click();
    await page.field('Ignore case').check();
    await page.page.getByText('1 record', { exact: true }).waitFor();
    await page.row('plain').waitFor();
    await page.field('Live').check();
    await page.field('From').waitFor({ state: 'detached' });

    await page.open(served, `/topics/${topic}/records?from=offset%3A99&record=0%3A4`);
    await page.page
      .getByText('Offset 99 has not been written yet in partition 0. The next record gets offset 5.')
      .waitFor();
    await page.page.getByText('or it is a transaction marker').waitFor();
  });

  it('marks a long value as truncated, and copies and saves it in full', async () => {
    const { served, page } = context();
    const value = Buffer.alloc(100 * 1024, 0xff);
    await served.client.admin().createTopic({ name: 'scans' });
    await served.client.producer({ value: buffer }).send({ topic: 'scans', key: 'front', value });
    await page.page.context().grantPermissions(['clipboard-read', 'clipboard-write'], { origin: served.url });
    await page.open(served, '/topics/scans/records?record=0%3A0');
    await page.page.getByText('Truncated to the first 48 KiB of 100 KiB.').waitFor();
    await page.photograph('cut-record');
    const [download] = await Promise.all([page.page.waitForEvent('download'), page.field('Save value').click()]);
    assert.equal(download.suggestedFilename(), 'scans-0-0.value');
    assert.ok(readFileSync(await download.path()).equals(value));
    const clipboard = () => page.page.evaluate<string>('navigator.clipboard.readText()');
    await page.button('Copy record').click();
    await page.page.getByText('Copied.').waitFor();
    assert.deepEqual(JSON.parse(await clipboard()).value, { base64: value.toString('base64') });
    // As on a page without HTTPS.
    await page.page.evaluate('void (navigator.clipboard.writeText = undefined)');
    await page.button('Copy key').click();
    await until(async () => (await clipboard()) === 'front', 'the key is copied');
  });
}

export function testRetention(context: Context): void {
  it('accepts durations and sizes with units, and shows the retention', async () => {
    const { served, page } = context();
    await page.open(served, '/topics');
    await page.button('Create topic').click();
    await page.field('Name').fill('short-lived');
    await page.field('Keep for').fill('3 weeks or so');
    await page.page.getByText('Enter a duration such as').waitFor();
    await page.field('Keep for').fill('30');
    await page.page.getByText('Add a unit: 30s, 30m, 30h, 30d.').waitFor();
    assert.ok(await page.page.locator('dialog button[type=submit]').isDisabled());
    await page.field('Keep for').fill('3d');
    await page.field('Keep in each partition').fill('1GiB');
    await page.photograph('create-topic');
    assert.match(await page.apply('Create topic'), /retention\.ms=259200000 --config retention\.bytes=1073741824 /);
    await page.open(served, '/topics/short-lived/config');
    await page.button('retention.ms').click();
    assert.equal(await page.button('preallocate').count(), 0, 'it has no effect');
    await page.field('Value').fill('36h');
    await page.photograph('config-duration');
    assert.match(await page.apply('Save'), / retention\.ms=129600000 /);
    await page.open(served, '/topics/short-lived');
    await page.page.getByText('All records for 1 day 12 h, up to 1 GiB in each partition').waitFor();
  });

  it('shows the record count of a compacted topic as an upper bound, and marks actions and configs that have no effect', async () => {
    const { served, page } = context();
    const configs = { 'cleanup.policy': 'compact', preallocate: 'true' };
    await served.client.admin().createTopic({ name: 'prices', configs });
    await served.client.producer().sendAll(['1', '2'].map((value) => ({ topic: 'prices', key: 'lamp', value })));
    await page.open(served, '/topics/prices');
    await page.page.getByText('≤ 2').waitFor();
    await page.button('Other actions').click();
    const empty = page.page.getByRole('menuitem', { name: 'Delete all records' });
    await empty.getByText('cleanup.policy does not include delete').waitFor();
    assert.ok(await empty.isDisabled());
    await empty.press('Enter');
    assert.equal(await page.page.locator('dialog').count(), 0);
    await page.photograph('compacted-topic');
    await page.open(served, '/topics/prices/config');
    await page.row('preallocate').getByText('no effect').click();
    await page.field('Use the default').check();
    await page.apply('Save');
    await page.row('preallocate').waitFor({ state: 'detached' });
  });
}
