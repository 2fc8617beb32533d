/** Import and export of records. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { it } from 'node:test';
import { buffer } from '../../src/client/base/serializers.ts';
import type { ConsolePage, Context, ServedConsole } from '../harness/console/browser.ts';

const RECORDS = [
  { partition: 1, key: 'a', value: 'two\nlines, "quoted"', headers: { trace: 't-1' } },
  { partition: 1, key: '=1+1', value: Buffer.from([0, 0xff, 0xfe]) },
  { partition: 0, key: 'שלום', value: null },
];
const FORMATS = { jsonl: 'JSON lines', csv: 'CSV' } as const;

export function testExport(context: Context): void {
  for (const [extension, format] of Object.entries(FORMATS)) {
    it(`exports records as ${format}, and imports the same records from the file`, async () => {
      const { served, page } = context();
      const [topic, copy] = [`exported-${extension}`, `imported-${extension}`];
      await served.client.admin().createTopics([topic, copy].map((name) => ({ name, partitions: 2 })));
      await served.client.producer().sendAll(RECORDS.map((record) => ({ topic, ...record })));
      await page.open(served, `/topics/${topic}`);
      const { name, content } = await exportFile(page, format);
      assert.equal(name, `${topic}.${extension}`);
      assert.ok(content.includes(extension === 'csv' ? ",'=1+1,base64:AP/+," : '{"base64":"AP/+"}'), content);
      await page.open(served, `/topics/${copy}/records`);
      await chooseFile(page, name, content);
      await page.field('Keep the partitions of the file').check();
      await page.apply('Import');
      await page.row('00 ff fe').waitFor();
      assert.deepEqual(await recordsOf(served, copy), await recordsOf(served, topic));
    });
  }

  it('exports only the records that match the filters', async () => {
    const { served, page } = context();
    await page.open(served, '/topics/orders/records?value=lamp');
    const lines = (await exportFile(page, FORMATS.jsonl)).content.trimEnd().split('\n');
    const lamps = (await served.broker.records('orders')).filter(({ value }) => value?.includes('lamp'));
    assert.deepEqual(lines.map((line) => JSON.parse(line).value).sort(), lamps.map(({ value }) => value).sort());
  });
}

export function testImport(context: Context): void {
  it('imports lines, and reports the number of an invalid line', async () => {
    const { served, page } = context();
    await served.client.admin().createTopic({ name: 'lines' });
    await page.open(served, '/topics/lines');
    await chooseFile(page, 'my notes.txt', 'one\r\n\r\ntwo');
    assert.match(await page.apply('Import'), /^sluice produce lines 'my notes.txt' --brokers \S+$/);
    // The browser is still sending the file when the console finds the fault.
    const beyondPreview = `{"value":"three"}${'\n'.repeat(70_000)}{oops\n`;
    await chooseFile(page, 'wrong.jsonl', beyondPreview + '{"value":"more"}\n'.repeat(500_000));
    await page.button('Import').click();
    assert.match((await page.page.getByRole('alert').textContent())!, /line 70001/i);
    assert.deepEqual(
      (await served.broker.records('lines')).map(({ value }) => value),
      ['one', 'two', 'three'],
    );
  });
}

async function exportFile(page: ConsolePage, format: string): Promise<{ name: string; content: string }> {
  await page.otherAction('Export records');
  await page.field('Format').getByText(format).click();
  const link = page.page.getByRole('link', { name: 'Export', exact: true });
  const [download] = await Promise.all([page.page.waitForEvent('download'), link.click()]);
  return { name: download.suggestedFilename(), content: readFileSync(await download.path(), 'utf8') };
}

async function chooseFile(page: ConsolePage, name: string, content: string): Promise<void> {
  await page.otherAction('Import records');
  await page.field('File').setInputFiles({ name, mimeType: 'text/plain', buffer: Buffer.from(content) });
}

async function recordsOf({ broker }: ServedConsole, topic: string): Promise<unknown[]> {
  const records = await broker.records(topic, { value: buffer });
  return records.map(({ partition, timestamp, key, value, headers }) => ({
    partition,
    timestamp,
    key,
    value,
    headers,
  }));
}
