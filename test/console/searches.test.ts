/** A search says what it has left out, and a live view misses nothing. The console is behind the manual's nginx config. */
import assert from 'node:assert/strict';
import { existsSync, rmSync } from 'node:fs';
import { test } from 'node:test';
import { Client } from '../../src/client/public/client.ts';
import { eventually } from '../../src/common/base/until.test-support.ts';
import { parseProperties } from '../../src/server/config/properties-file.ts';
import { makeTemporaryDirectory } from '../../src/server/system/files/temporary-directory.ts';
import { launchBrowser, skipReason } from '../harness/console/browser.ts';
import { blocksOf } from '../harness/manual/blocks.ts';
import { TestAuthority } from '../harness/security/certificates.ts';
import { NodeProcesses } from '../harness/sluice/node-processes.ts';
import { unusedPorts } from '../harness/system/ports.ts';
import { NGINX, startNginx } from './nginx.ts';

const skip = skipReason || (!existsSync(NGINX) && `SKIPPED: ${NGINX} is not installed`);
/** Stands for nginx's default of 60 s, so that a quiet minute takes less time. */
const PROXY_TIMEOUT_SECONDS = 18;
const recipe = (language: string) => blocksOf('guides/console.md', 'Run behind a reverse proxy', language)[0]!;

test('searches in the console', { skip }, async (context) => {
  const nodes = await NodeProcesses.create(context);
  const options = parseProperties(recipe('properties')).map(({ name, value }) => [name, value]);
  nodes.configure(1, { ...Object.fromEntries(options), 'sluice.http.listener': nodes.address(1, 'http') });
  const directory = makeTemporaryDirectory('sluice-searches');
  const authority = new TestAuthority(directory);
  const [port] = await unusedPorts(1);
  const locations = recipe('nginx').replace('127.0.0.1:8092', nodes.address(1, 'http'));
  startNginx(context, authority, new Map([[port!, `proxy_read_timeout ${PROXY_TIMEOUT_SECONDS}s;\n${locations}`]]));
  context.after(() => rmSync(directory, { recursive: true, force: true }));
  await nodes.start(1);
  await using client = new Client({ brokers: nodes.address(1) });
  for (const name of ['invoices', 'payments']) await client.admin().createTopic({ name, partitions: 2 });
  const producer = client.producer();
  const send = (topic: string, partition: number, ...values: object[]) =>
    producer.sendAll(values.map((value) => ({ topic, partition, value: JSON.stringify(value) })));
  await using browser = await launchBrowser();
  const page = await browser.newPage({ ignoreHTTPSErrors: true });
  page.setDefaultTimeout(60_000);
  const open = (path: string) => eventually(() => page.goto(`https://127.0.0.1:${port}${path}`));
  const button = (name: string) => page.getByRole('button', { name, exact: true });
  const search = async (line: string): Promise<void> => {
    await page.getByLabel('Search records').fill(line);
    await button('Search').click();
  };
  const assertIds = async (...ids: string[]): Promise<void> => {
    for (const id of ids) await page.locator('tbody tr', { hasText: id }).waitFor();
    assert.equal(await page.locator('tbody tr').count(), ids.length);
  };

  await send('invoices', 0, { 'Kunden-Nr.': '004242', betrag: '1500,50' }, { betrag: '2000' }, {}, { betrag: '9,90' });

  await context.test('a filter counts the records that it cannot evaluate', async () => {
    await open('/topics/invoices/records');
    await search('betrag > 1000');
    const reason = 'The first is offset 0 of partition 0: cannot compare the text "1500,50" with the number 1000.';
    await page.getByText(`The filter could not be evaluated on 2 records, which were left out. ${reason}`).waitFor();
    await search('betrag == "2000"');
    await page.getByText('could not be evaluated').waitFor({ state: 'detached' });
  });

  await context.test('a column with punctuation gets a suggestion, and is shown by its plain name', async () => {
    await open('/topics/invoices/records');
    await search('Kunden-Nr. == "004242"');
    await button('Use value["Kunden-Nr."] == "004242"').click();
    await assertIds('004242');
    await button('Columns').click();
    await page.getByRole('checkbox', { name: 'Kunden-Nr.', exact: true }).check();
    await page.getByRole('columnheader', { name: 'Kunden-Nr.', exact: true }).waitFor();
  });

  await context.test('a live view outlasts the timeout of the proxy', async () => {
    await send('payments', 0, { id: 'before', total: 500 });
    let requests = 0;
    page.on('request', (request) => (requests += Number(/\/api\/.*live=1/.test(request.url()))));
    await open('/topics/payments/records?live=1&filter=value.total>100');
    await page.getByText(/0 searched/).waitFor();
    // Two heartbeats of an idle view take longer than the timeout.
    const response = await fetch(`http://${nodes.address(1, 'http')}/api/topics/payments/records?live=1&text=none`);
    let text = '';
    for await (const chunk of response.body!.pipeThrough(new TextDecoderStream())) {
      text += chunk;
      if (text.match(/"totalRecords":null\}/g)?.length === 2) break;
    }
    await send('payments', 0, { id: 'first', total: 500 }, { id: 'unclear', total: '1,5' });
    await assertIds('first');
    assert.equal(requests, 1);
  });

  await context.test('Stop and Continue keep the matches, and search the gap', async () => {
    await page.getByText('could not be evaluated on 1 record,').waitFor();
    await button('Stop').click();
    await send('payments', 1, { id: 'stopped', total: 500 }, ...Array(300).fill({ total: 1 }), { total: '2,5' });
    await button('Continue').click();
    await assertIds('first', 'stopped');
    await page.getByText('could not be evaluated on 2 records,').waitFor();
  });

  await context.test('a live view reconnects after a broker restart, and searches the gap', async () => {
    await nodes.stop(1);
    await page.getByText('Reconnecting.').waitFor();
    await page.route('**/records?*', (route) => route.abort());
    await nodes.start(1);
    await send('payments', 0, { id: 'restarted', total: 500 });
    await page.unrouteAll();
    await assertIds('first', 'stopped', 'restarted');
    await page.getByText('Live: new records appear at the top').waitFor();
    assert.equal(
      await page
        .locator('.records')
        .getByRole('alert')
        .filter({ hasText: /console/ })
        .count(),
      0,
    );
  });
});
