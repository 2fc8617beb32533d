/** The page of records on a laptop: its search line, keys, columns and decoders. */
import assert from 'node:assert/strict';
import { after, afterEach, before, describe, it } from 'node:test';
import type { Locator } from 'playwright-core';
import { buffer } from '../../src/client/base/serializers.ts';
import { ConsolePage, type ServedConsole, serveConsole, skipReason } from '../harness/console/browser.ts';
import { CountedTask, DEVICES } from './counted-task.ts';
import { fillCluster } from './example-data.ts';

const LAPTOP = { width: 1366, height: 657 };
const PHONE = { width: 390, height: 844 };

describe('the records page', { skip: skipReason }, () => {
  let served: ServedConsole;
  let page: ConsolePage;
  let panel: Locator;

  before(async () => {
    served = await serveConsole({ orders: 3, payments: 2, 'stock-levels': 1, people: 4, readings: 1 }, {});
    await fillCluster(served.client);
    page = await ConsolePage.open();
    await page.page.setViewportSize(LAPTOP);
    panel = page.page.getByRole('complementary', { name: 'Record' });
  });

  after(async () => {
    await page?.[Symbol.asyncDispose]();
    await served?.[Symbol.asyncDispose]();
  });

  afterEach(() => page.checkFaults());

  const shows = (text: string) => page.page.getByText(text, { exact: true }).waitFor();
  const cells = (text: string) => page.row(text).locator('td').allTextContents();

  async function search(line: string): Promise<void> {
    await page.field('Search records').fill(line);
    await page.button('Search').click();
  }

  /** Fails unless all of the value is in the window. */
  async function readValue(text: string): Promise<void> {
    const { y, height } = (await panel.locator('.payload').last().filter({ hasText: text }).boundingBox())!;
    assert.ok(y >= 0 && y + height <= page.page.viewportSize()!.height, `the value is at ${y} to ${y + height}`);
  }

  for (const device of DEVICES) {
    it(`finds a record by field and opens it within five ${device} actions`, async () => {
      const task = await CountedTask.start(page, served, device);
      const link = (name: string) => page.page.getByRole('link', { name, exact: true });
      await task.activate(link('Topics'));
      await page.page.getByRole('heading', { name: 'Topics' }).waitFor();
      await task.activate(link('orders'));
      await task.activate(link('Records'));
      await task.type(page.field('Search records'), 'order == 1042\n');
      await readValue('"order": 1042');
    });
  }

  it('shows the value of a clicked record, and moves with the arrow keys', async () => {
    await page.open(served, '/topics/orders/records');
    await shows('100 records, more may match');
    await page.photograph('records-laptop');
    await page.row('"order":1297').click();
    await readValue('"order": 1297');
    await page.photograph('records-open');
    for (let order = 1296; order > 1280; order--) {
      await page.page.keyboard.press('ArrowDown');
      await readValue(`"order": ${order}`);
    }
    await page.page.keyboard.press('ArrowUp');
    await readValue('"order": 1282');
    await page.page.keyboard.press('Escape');
    await panel.waitFor({ state: 'detached' });
    await page.field('Search records').press('ArrowDown');
    await readValue('"order": 1299');

    await page.page.setViewportSize(PHONE);
    await page.button('Next record').click();
    await readValue('"order": 1298');
    await page.screenshot('records-phone-open');
    await page.button('Close').click();
    await page.screenshot('records-phone');
    await page.page.setViewportSize(LAPTOP);
  });

  it('shows fields as columns, and persists them in the URL', async () => {
    await page.open(served, '/topics/orders/records');
    await page.button('Columns').click();
    for (const field of ['value.item', 'value.order', 'headers.trace']) await page.field(field).check();
    await page.photograph('records-columns');
    await page.page.reload();
    await shows('100 records, more may match');
    assert.deepEqual((await cells('t-299')).slice(0, 4), ['clock', '1299', 't-299', 'customer-13']);
  });

  it('suggests a correction for a misspelt field', async () => {
    await page.open(served, '/topics/orders/records');
    await search('value.oredr == 1042');
    await shows('There is no field value.oredr in the newest 100 records.');
    await page.photograph('records-hint');
    await page.button('Use value.order').click();
    await readValue('"order": 1042');
    assert.equal(await page.field('Search records').inputValue(), 'value.order == 1042');
  });

  it('finds a pasted line, and offers to search for a filter expression as literal text', async () => {
    await page.open(served, '/topics/orders/records');
    await search('  "order": 1042,');
    await readValue('"order": 1042');
    await served.client.producer().send({ topic: 'payments', value: 'retries > 3, giving up' });
    await page.open(served, '/topics/payments/records');
    await search('retries > 3, giving up');
    await page.button('Use as text').click();
    await readValue('giving up');
  });

  it('reruns a search when Search is clicked again, and matches JSON-escaped characters', async () => {
    await page.open(served, '/topics/people/records');
    await search('Müller');
    await shows('No records found');
    await served.client.producer().send({ topic: 'people', value: String.raw`{"name":"M\u00fcller"}` });
    await page.button('Search').click();
    await shows('1 record');
    await readValue('"name": "Müller"');
  });

  it('explains how the query was interpreted when a search has no results', async () => {
    await page.open(served, '/topics/orders/records');
    await search('order>1298');
    await shows(
      'Searching for records where the key, the value or a header contains the text "order>1298" (case-sensitive).',
    );
    await page.photograph('records-interpretation');
    await page.button('Use order > 1298').click();
    await readValue('"order": 1299');
    await search('이름 == "김민수"');
    await shows('Searching for records where the condition value["이름"] == "김민수" is true.');
  });

  it('resends a record to its original partition, unless its key is changed', async () => {
    const producer = served.client.producer();
    const { partition: usual } = await producer.send({ topic: 'people', key: 'ann', value: 'usual' });
    const partition = (usual + 1) % 4;
    await producer.send({ topic: 'people', partition, key: 'ann', value: 'placed' });
    await page.open(served, '/topics/people/records?value=placed');
    await page.button('Edit and send again').click();
    const dialog = page.page.locator('dialog');
    await page.field('Key').fill('bob');
    assert.equal(await dialog.getByLabel('Partition').inputValue(), '');
    await page.field('Key').fill('ann');
    await page.field('Value').fill('edited');
    await page.apply('Send');
    const sent = (await served.broker.records('people')).find(({ value }) => value === 'edited');
    assert.equal(sent?.partition, partition);
  });

  it('decodes and searches longs, UUIDs and schemaless Protobuf, and resends the original bytes', async () => {
    const hex = (text: string) => Buffer.from(text, 'hex');
    const first = { key: hex('0020000000000001'), value: hex('08960112056c616d7073') };
    await served.client.producer().sendAll([
      { topic: 'readings', ...first },
      { topic: 'readings', key: hex('123e4567e89b12d3a456426614174000'), value: hex('0807') },
    ]);
    await page.open(served, '/topics/readings/records');
    await page.button('Decode').click();
    await page.field('Key as').selectOption('uuid');
    await page.row('123e4567-e89b-12d3-a456-426614174000').waitFor();
    await page.field('Key as').selectOption('long');
    await page.field('Value as').selectOption('raw_protobuf');
    await page.row('{"1":7}').getByText('Not decoded').waitFor();
    await page.photograph('records-decoders');
    await search('key=9007199254740993 value["1"] == 150');
    await readValue('"2": "lamps"');
    await page.button('Options').click();
    await page.photograph('records-options');
    await page.page.keyboard.press('Escape');
    await page.button('Edit and send again').click();
    await page.apply('Send');
    const { key, value } = (await served.broker.records('readings', { key: buffer, value: buffer }))[2]!;
    assert.deepEqual({ key, value }, first);
  });

  it('closes only the popover if Escape is pressed before the next frame', async () => {
    await page.open(served, '/topics/orders/records');
    await search('order == 1042');
    await readValue('"order": 1042');
    await page.button('Options').evaluate(async (button) => {
      button.click();
      // Preact renders in a microtask.
      await Promise.resolve();
      button.dispatchEvent(new KeyboardEvent('keydown', { key: 'Escape', bubbles: true }));
    });
    assert.deepEqual([await page.button('Options').getAttribute('aria-expanded'), await panel.count()], ['false', 1]);
  });

  it('combines separate URL filters into one query, and shows times in the time zone of the browser', async () => {
    const session = await page.page.context().newCDPSession(page.page);
    await session.send('Emulation.setTimezoneOverride', { timezoneId: 'Asia/Kolkata' });
    const filters = 'key=CUSTOMER-14&keyMatch=exact&case=ignore&value=desk&header=trace&filter=value.order<1050';
    await page.open(served, `/topics/orders/records?${filters}`);
    await shows('2 records');
    const line = await page.field('Search records').inputValue();
    assert.equal(line, 'key=CUSTOMER-14 value:desk header:trace value.order<1050');
    assert.match((await cells('"order":1042'))[2]!, /:\d\d\.\d{3} UTC\+5:30$/);
  });
});
