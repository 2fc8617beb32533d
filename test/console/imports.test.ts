/** An import shows its records first, and then says what it has written, even if it is canceled, rejected or interrupted. */
import assert from 'node:assert/strict';
import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, afterEach, before, describe, it } from 'node:test';
import { makeTemporaryDirectory } from '../../src/server/system/files/temporary-directory.ts';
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
      {
        previewed: 1,
        twice: 1,
        sheet: 1,
        excel: 1,
        marked: 1,
        unnamed: 1,
        canceled: 1,
        left: 1,
        interrupted: 1,
        wrong: 1,
      },
      {},
    );
    page = await ConsolePage.open();
  });
  afterEach(() => page.checkFaults());
  after(async () => {
    await page[Symbol.asyncDispose]();
    await served[Symbol.asyncDispose]();
  });

  const setFile = (name: string, content: string | Buffer): Promise<void> =>
    page.field('File').setInputFiles({ name, mimeType: 'text/plain', buffer: Buffer.from(content) });
  const choose = async (name: string, content: string | Buffer): Promise<void> => {
    await page.otherAction('Import records');
    await setFile(name, content);
  };
  const previewed = () => page.page.locator('dialog [aria-busy=true]').waitFor({ state: 'detached' });
  /** The line, key and value of each record in the preview. */
  const preview = async (): Promise<string[][]> => {
    await previewed();
    const rows = await page.page.getByRole('table', { name: 'Preview' }).locator('tbody tr').all();
    return Promise.all(rows.map((row) => row.locator('td').allTextContents()));
  };
  /** Why the preview blocks the import. */
  const rejection = async (): Promise<string> => {
    await previewed();
    assert.ok(await page.button('Import').isDisabled());
    return alert();
  };
  const alert = async (): Promise<string> => (await page.page.locator('dialog').getByRole('alert').textContent())!;
  const valuesOf = async (topic: string) => (await served.broker.records(topic)).map(({ value }) => value);
  const numberIn = (text: string, pattern: RegExp): number => Number(pattern.exec(text)?.[1]?.replaceAll(',', ''));
  const SENT = /([\d,]+) records were sent/;

  /** Starts an upload that would take minutes, and waits until the dialog shows progress. */
  const startSlowImport = async (): Promise<AsyncDisposable> => {
    await choose('events.txt', EVENTS);
    await previewed();
    const devTools = await page.page.context().newCDPSession(page.page);
    const conditions = { offline: false, latency: 0, downloadThroughput: -1, uploadThroughput: 50_000 };
    await devTools.send('Network.enable');
    await devTools.send('Network.emulateNetworkConditions', conditions);
    await page.button('Import').click();
    await page.page.getByText(/Importing: [1-9][\d,]* records written so far/).waitFor();
    assert.equal(await page.page.getByRole('progressbar', { name: 'Import progress' }).count(), 1);
    return { [Symbol.asyncDispose]: () => devTools.detach() };
  };

  it('previews the records as they will be stored, and follows the format, encoding, separator and names', async () => {
    await page.open(served, '/topics/previewed');
    const text = 'Name, Vorname;Betrag, EUR\r\nMüller, Jürgen;19,90\r\n<img src=x onerror=alert(1)>;5,00\r\n';
    await choose('amounts.txt', Buffer.from(text, 'latin1'));
    assert.match(await rejection(), /line 2: .*not UTF-8.*Set Encoding/s);
    await page.field('Encoding').selectOption('windows-1252');
    assert.deepEqual((await preview())[1], ['2', 'null', 'Müller, Jürgen;19,90']);
    await page.field('Format').getByText('CSV').click();
    assert.match(await rejection(), /could be "," or ";".*Set Separator/s);
    await page.field('Separator').selectOption('Semicolon');
    await page.field('Column names').fill('name,amount');
    assert.deepEqual((await preview())[0], ['1', 'null', '{"name":"Name, Vorname","amount":"Betrag, EUR"}']);
    await page.field('Column names').fill('');
    await page.field('Key column').fill('Betrag, EUR');
    const expected = [
      ['2', '19,90', '{"Name, Vorname":"Müller, Jürgen","Betrag, EUR":"19,90"}'],
      ['3', '5,00', '{"Name, Vorname":"<img src=x onerror=alert(1)>","Betrag, EUR":"5,00"}'],
    ];
    assert.deepEqual(await preview(), expected);
    await page.photograph('import-preview');
    assert.deepEqual(await valuesOf('previewed'), []);
    assert.match(await page.apply('Import'), /--separator ';'/);
    const stored = (await served.broker.records('previewed')).map(({ key, value }) => [key, value]);
    assert.deepEqual(
      stored,
      expected.map(([, ...record]) => record),
    );
  });

  it('previews a long first record, and asks for a workbook to be saved as CSV', async () => {
    await page.open(served, '/topics/wrong');
    await choose('long.txt', `${'a'.repeat(100_000)}\n`.repeat(6));
    assert.match((await preview())[0]![2]!, /^a{2048}…$/);
    await setFile('Orders.XLSX', 'PK\x03\x04\x14\0');
    assert.match(await rejection(), /Excel workbook.*Save the sheet as CSV/s);
  });

  it('previews a corrected file when it is chosen again', async (context) => {
    const directory = makeTemporaryDirectory('sluice-import');
    context.after(() => rmSync(directory, { recursive: true }));
    const path = join(directory, 'orders.csv');
    await page.open(served, '/topics/wrong');
    await page.otherAction('Import records');
    writeFileSync(path, 'A-1001,19.90\n');
    await page.field('File').setInputFiles(path);
    assert.match(await rejection(), /contains the number 19.90.*Column names/s);
    writeFileSync(path, 'id,price\nA-1001,19.90\n');
    await page.field('File').setInputFiles(path);
    await page.row('{"id":"A-1001","price":"19.90"}').waitFor();
  });

  it('sends the same rows again after a partial import only if the user confirms it each time', async () => {
    await page.open(served, '/topics/twice');
    const rows = `id,text\n${`a,${lineOf(0)}\n`.repeat(2000)}`;
    const confirmation = page.field('Import this file anyway');
    await choose('rows.csv', `${rows}b\n`);
    for (const count of [2000, 4000]) {
      await page.button('Import').dblclick();
      assert.match(await alert(), /line 2002: .*2,000 records were sent/);
      assert.ok(await page.button('Import').isDisabled());
      await page.field('Key column').press('Enter');
      assert.equal((await valuesOf('twice')).length, count);
      await confirmation.check();
    }
    await setFile('corrected.csv', `${rows}b,c\n`);
    await previewed();
    assert.ok(await page.button('Import').isDisabled());
  });

  it('needs no confirmation after an import that wrote nothing', async () => {
    await served.client.admin().createTopic({ name: 'keyed', configs: { 'cleanup.policy': 'compact' } });
    await page.open(served, '/topics/keyed');
    await choose('rows.csv', 'id,text\na,b\n');
    await page.button('Import').click();
    assert.match(await alert(), /no records were sent/);
    await page.field('Key column').fill('id');
    await page.apply('Import');
    assert.deepEqual(await valuesOf('keyed'), ['{"id":"a","text":"b"}']);
  });

  it('imports a spreadsheet, and asks what the rows are if the header does not tell', async () => {
    await page.open(served, '/topics/sheet');
    await choose('prices.csv', "key;value\r\n00042;'a\r\n");
    assert.match(await rejection(), /line 1: .*set Rows to "Exported records".*set Rows to "JSON objects"/s);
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
    assert.match(await rejection(), /line 1: .*begins with the date.*set Column names/s);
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
    assert.ok(await page.button('Import').isDisabled());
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
      assert.match(await rejection(), remedy);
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
