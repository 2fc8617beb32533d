/** An import says what it has written: when it succeeds, is canceled, is rejected or is interrupted. */
import assert from 'node:assert/strict';
import { after, afterEach, before, describe, it } from 'node:test';
import {
  ConsolePage,
  type ServedConsole,
  serveConsole,
  serveConsoleOf,
  skipReason,
} from '../harness/console/browser.ts';

const LINES = 200_000;
const lineOf = (index: number): string => `${`event ${index} `.padEnd(48, '-')}.`;
const EVENTS = Array.from({ length: LINES }, (_, index) => `${lineOf(index)}\n`).join('');

describe('the import dialog', { skip: skipReason }, () => {
  let served: ServedConsole;
  let page: ConsolePage;
  before(async () => {
    served = await serveConsole(
      { sheet: 1, excel: 1, marked: 1, unnamed: 1, canceled: 1, left: 1, interrupted: 1, wrong: 1 },
      {},
    );
    page = await ConsolePage.open();
  });
  afterEach(() => page.checkFaults());
  after(async () => {
    await page[Symbol.asyncDispose]();
    await served[Symbol.asyncDispose]();
  });

  const choose = async (name: string, content: string | Buffer): Promise<void> => {
    await page.otherAction('Import records');
    await page.field('File').setInputFiles({ name, mimeType: 'text/plain', buffer: Buffer.from(content) });
  };
  const alert = async (): Promise<string> => (await page.page.locator('dialog').getByRole('alert').textContent())!;
  const valuesOf = async (topic: string) => (await served.broker.records(topic)).map(({ value }) => value);
  const numberIn = (text: string, pattern: RegExp): number => Number(pattern.exec(text)?.[1]?.replaceAll(',', ''));
  const SENT = /([\d,]+) records were sent/;

  /** Starts an upload that would take minutes, and waits until the dialog shows progress. */
  const startSlowImport = async (): Promise<AsyncDisposable> => {
    await choose('events.txt', EVENTS);
    const devTools = await page.page.context().newCDPSession(page.page);
    const conditions = { offline: false, latency: 0, downloadThroughput: -1, uploadThroughput: 50_000 };
    await devTools.send('Network.enable');
    await devTools.send('Network.emulateNetworkConditions', conditions);
    await page.button('Import').click();
    await page.page.getByText(/Importing: [1-9][\d,]* records written so far/).waitFor();
    assert.equal(await page.page.getByRole('progressbar', { name: 'Import progress' }).count(), 1);
    return { [Symbol.asyncDispose]: () => devTools.detach() };
  };

  it('imports a spreadsheet, and asks what the rows are if the header does not tell', async () => {
    await page.open(served, '/topics/sheet');
    await choose('prices.csv', "key;value\r\n00042;'a\r\n");
    await page.button('Import').click();
    assert.match(await alert(), /line 1: .*set Rows to "Exported records".*set Rows to "JSON objects"/s);
    await page.field('Rows').selectOption('JSON objects');
    await page.field('Key column').fill('key');
    assert.match(await page.apply('Import'), /prices.csv --format csv --rows objects --key-column key /);
    await page.page.getByText(/1 record imported .*with the fields key, value/).waitFor();
    const records = (await served.broker.records('sheet')).map(({ key, value }) => [key, value]);
    assert.deepEqual(records, [['00042', '{"key":"00042","value":"\'a"}']]);
  });

  it('checks the encoding of the whole file before it sends anything, and converts the chosen one', async () => {
    await page.open(served, '/topics/excel');
    const rows = `${lineOf(0)}\r\n`.repeat(2999);
    await choose('cities.csv', Buffer.from(`city\r\n${rows}K\xf6ln \x80\r\n`, 'latin1'));
    await page.button('Import').click();
    assert.match(await alert(), /not UTF-8. No records were sent.*Set Encoding/s);
    assert.deepEqual(await valuesOf('excel'), []);
    await page.field('Encoding').selectOption('windows-1252');
    assert.match(await page.apply('Import'), /--encoding windows-1252/);
    const values = await valuesOf('excel');
    assert.deepEqual([values.length, values.at(-1)], [3000, '{"city":"Köln €"}']);
  });

  it('refuses another encoding for a file that is UTF-8, unless it has only ASCII', async () => {
    await served.client.admin().createTopic({ name: 'garbled' });
    await page.open(served, '/topics/garbled');
    await choose('cities.csv', Buffer.from(`city\r\n${`${lineOf(0)}\r\n`.repeat(2999)}Köln\r\n`));
    await page.field('Encoding').selectOption('windows-1252');
    await page.button('Import').click();
    assert.match(await alert(), /is UTF-8, which WINDOWS-1252 would garble. No records were sent/);
    await page.open(served, '/topics/garbled');
    await choose('cities.csv', Buffer.from('city\r\nBonn\r\n'));
    await page.field('Encoding').selectOption('windows-1252');
    await page.apply('Import');
    assert.deepEqual(await valuesOf('garbled'), ['{"city":"Bonn"}']);
  });

  it('needs no encoding for a byte-order mark, or for the binary values that kcat exports', async () => {
    await page.open(served, '/topics/marked');
    await choose('cities.txt', Buffer.from('\ufeffKöln', 'utf16le'));
    await page.apply('Import');
    const line = '{"topic":"t","partition":0,"offset":0,"tstype":"create","ts":1,"key":"\xff","payload":"a"}';
    await choose('kcat.jsonl', Buffer.from(line, 'latin1'));
    await page.apply('Import');
    assert.deepEqual(await valuesOf('marked'), ['Köln', 'a']);
  });

  it('asks for the column names of a file without a header, and names an index itself', async () => {
    await page.open(served, '/topics/unnamed');
    await choose('sales.csv', '2026-01-08|lamp\n');
    await page.button('Import').click();
    assert.match(await alert(), /line 1: .*begins with the date.*set Column names/s);
    await page.field('Column names').fill('day,item');
    assert.match(await page.apply('Import'), /--columns '?day,item/);
    await choose('frame.csv', ',city\n0,Oslo\n');
    await page.apply('Import');
    await page.page.getByText(/with the fields index, city/).waitFor();
    assert.deepEqual(await valuesOf('unnamed'), ['{"day":"2026-01-08","item":"lamp"}', '{"index":"0","city":"Oslo"}']);
  });

  it('stops on Cancel, and reports exactly what was written', async () => {
    await page.open(served, '/topics/canceled');
    await using _ = await startSlowImport();
    await page.button('Cancel').click();
    const text = await alert();
    assert.match(text, /only part of the file was written/);
    const count = numberIn(text, SENT);
    assert.ok(count > 0 && count < LINES, text);
    assert.match(text, new RegExp(`after the record on line ${count}\\.`));
    assert.deepEqual(
      await valuesOf('canceled'),
      Array.from({ length: count }, (_, index) => lineOf(index)),
    );
    await page.button('Cancel').click();
    await page.page.locator('dialog').waitFor({ state: 'detached' });
  });

  it('stops and reports the count when the user leaves the page', async () => {
    await page.open(served, '/topics');
    await page.page.getByRole('link', { name: 'left', exact: true }).click();
    await using _ = await startSlowImport();
    await page.page.goBack();
    const text = (await page.page.getByText(/only part of the file was written/).textContent())!;
    assert.equal((await valuesOf('left')).length, numberIn(text, SENT));
  });

  it('stops at a record that the broker rejects, and names its line and the later lines that were written', async () => {
    const topic = 'compacted';
    await served.client.admin().createTopic({ name: topic, partitions: 2, configs: { 'cleanup.policy': 'compact' } });
    const rows = Array.from(
      { length: LINES },
      (_, index) => `${index === 40 || index === 50 ? '' : index},${lineOf(index)}\n`,
    );
    await page.open(served, `/topics/${topic}`);
    await choose('events.csv', `id,text\n${rows.join('')}`);
    await page.field('Key column').fill('id');
    await page.button('Import').click();
    const text = await alert();
    assert.match(text, /^line 42: .*key/);
    assert.doesNotMatch(text, /record \d|index/);
    const count = (await valuesOf(topic)).length;
    assert.ok(count < LINES / 4, text);
    assert.deepEqual(
      [numberIn(text, SENT), numberIn(text, /including ([\d,]+) from later lines/)],
      [count, count - 40],
    );
  });

  it('names its own fields instead of options of the command line', async () => {
    await page.open(served, '/topics/wrong');
    for (const [name, content, remedy] of [
      ['a.jsonl', '{"id":1}', /choose the format Lines/],
      ['a.jsonl', '{"value":1,"timestamp":1777636800}', /ISO 8601/],
      ['a.csv', 'a,b\n1,2', /Set Key column to one of a, b/],
    ] as const) {
      await choose(name, content);
      if (name === 'a.csv') await page.field('Key column').fill('c');
      await page.button('Import').click();
      assert.match(await alert(), remedy);
      assert.doesNotMatch(await alert(), /--\w|%T/);
      await page.button('Cancel').click();
    }
  });

  it('says that part of the file was written if the console stops', async () => {
    const stopped = await serveConsoleOf(served.broker.bootstrapServers);
    await page.open(stopped, '/topics/interrupted');
    await using _ = await startSlowImport();
    await stopped[Symbol.asyncDispose]();
    const text = await alert();
    const atLeast = numberIn(text, /interrupted. Part of the file was written: at least ([\d,]+) records/);
    assert.ok(atLeast > 0 && atLeast <= (await valuesOf('interrupted')).length, text);
  });
});
