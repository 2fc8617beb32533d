/** The record browser of three brokers shows every record or says what it leaves out. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { after, afterEach, before, describe, it } from 'node:test';
import { eventually } from '../../src/common/base/until.test-support.ts';
import { type AnyConsole, ConsolePage, serveConsoleOf, skipReason } from '../harness/console/browser.ts';
import { InProcessNodes } from '../harness/sluice/in-process-nodes.ts';

const numbers = (from: number, count: number): number[] => Array.from({ length: count }, (_, index) => from + index);

describe('the results of a search', { skip: skipReason }, () => {
  let nodes: InProcessNodes;
  let served: AnyConsole;
  let page: ConsolePage;

  const create = (name: string, partitions = 3) =>
    served.client.admin().createTopic({ name, partitions, replicationFactor: 3 });
  const shows = (text: string | RegExp) => page.page.getByText(text).waitFor();

  async function send(topic: string, values: readonly number[], partitionOf = (value: number) => value % 3) {
    await using producer = served.client.producer();
    await producer.sendAll(values.map((value) => ({ topic, partition: partitionOf(value), value: `n${value}` })));
  }

  /** Scrolls through the table, which renders only the rows in view if it is long. */
  function listed(): Promise<number[]> {
    return page.page.evaluate<number[]>(`(async () => {
      const values = new Set();
      for (let top = 0; top < document.documentElement.scrollHeight; top += innerHeight) {
        scrollTo(0, top);
        await new Promise((resolve) => requestAnimationFrame(() => requestAnimationFrame(resolve)));
        for (const cell of document.querySelectorAll('tbody td:first-child bdi')) values.add(cell.textContent);
      }
      scrollTo(0, 0);
      return [...values].map((text) => Number(text.slice(1)));
    })()`);
  }

  const assertListed = (expected: readonly number[]) =>
    eventually(async () =>
      assert.deepEqual(
        (await listed()).sort((left, right) => left - right),
        expected,
      ),
    );

  async function follow(topic: string): Promise<void> {
    await page.open(served, `/topics/${topic}/records?live=1`);
    await shows(/ searched/);
    await page.row('n0').waitFor();
  }

  before(async () => {
    [nodes, page] = await Promise.all([InProcessNodes.start({ count: 3 }), ConsolePage.open()]);
    served = await serveConsoleOf(nodes.address(1));
    await eventually(() => create('paged'));
    await send('paged', numbers(0, 300));
  });

  after(async () => {
    await page?.[Symbol.asyncDispose]();
    await served?.[Symbol.asyncDispose]();
    await nodes?.close();
  });

  afterEach(() => page.checkFaults());

  for (const from of ['newest', 'oldest']) {
    it(`keep their total on every page from the ${from}, while records arrive`, async () => {
      await create(from);
      await send(from, numbers(0, 250));
      await page.open(served, `/topics/${from}/records?from=${from}&value=n`);
      for (const count of [100, 200]) {
        await shows(`${count} records, more may match`);
        await shows(`${count} of 250 searched`);
        await send(from, numbers(1000, 10));
        await page.button('Show more').click();
      }
      await shows(/^250 records$/);
      await shows('250 of 250 searched');
      await assertListed(numbers(0, 250));
    });
  }

  it('are described by the form and the URL', async () => {
    const order = () => page.field('From').locator('option:checked').textContent();
    await page.open(served, '/topics/paged/records?from=oldest');
    await shows('100 of 300 searched');
    assert.equal(await order(), 'Oldest first');
    await page.field('Search records').fill('n1');
    await shows('Click Search to apply your changes.');
    await page.button('Search').click();
    await shows(/ of 300 searched/);
    assert.equal(await order(), 'Oldest first per partition');

    await page.field('From').selectOption('time');
    await shows('Click Search to apply your changes.');
    await page.field('Partition').selectOption('1');
    await shows('100 of 100 searched');
    assert.equal(await order(), 'Oldest first');

    await page.field('From').selectOption('offset');
    await page.field('Offset').fill('60');
    await page.field('Partition').selectOption('2');
    await shows('40 of 40 searched');
    assert.equal(page.view, '/topics/paged/records?from=offset%3A60&text=n1&partition=2');
    await page.field('Live').check();
    assert.equal(page.view, '/topics/paged/records?text=n1&partition=2&live=1');
  });

  it('are exported as the dialog says', async () => {
    const exported = async (view: string, promise: string): Promise<number> => {
      await page.open(served, `/topics/paged/${view}`);
      await page.otherAction('Export records');
      await shows(`The file will contain all records ${promise}`);
      const link = page.page.getByRole('link', { name: 'Export', exact: true });
      const [download] = await Promise.all([page.page.waitForEvent('download'), link.click()]);
      return readFileSync(await download.path(), 'utf8').split('\n').length - 1;
    };
    const selection =
      'of partition 2 from offset 60 in which the value contains the text "n1" (case-sensitive), not only';
    assert.equal(await exported('records?from=offset:60&partition=2&value=n1', selection), 6);
    assert.equal(await exported('records?from=newest~0.5', 'of the topic, not only'), 300);
    assert.equal(await exported('config?filter=retention', 'of the topic.'), 300);
  });

  it('of a live view mark the records that do not fit, and lead to them', async () => {
    await create('busy');
    await send('busy', [0]);
    await follow('busy');
    await page.button('Stop').click();
    await send('busy', numbers(1, 650));
    await page.button('Continue').click();
    await shows('Some records are not shown, because the live view keeps only the newest 500.');
    await page.button('Stop').click();
    await shows(/^500 records$/);
    const newest = await listed();
    await page.page.getByRole('link', { name: 'Show the older records' }).click();
    assert.equal(await page.field('From').locator('option:checked').textContent(), 'Before given offsets');
    await page.button('Show more').click();
    await shows(/^151 records$/);
    await assertListed(numbers(0, 651).filter((value) => !newest.includes(value)));
  });

  it('of a live view start over in a recreated topic', async () => {
    await create('recreated');
    await send('recreated', numbers(0, 9));
    await follow('recreated');
    await served.client.admin().deleteTopic('recreated');
    await shows('Reconnecting.');
    await create('recreated', 1);
    await send('recreated', numbers(100, 5), () => 0);
    await shows('The topic was deleted and recreated.');
    await assertListed(numbers(100, 5));

    await page.button('Stop').click();
    await served.client.admin().deleteTopic('recreated');
    await create('recreated', 1);
    await send('recreated', numbers(200, 20), () => 0);
    await page.button('Continue').click();
    await assertListed(numbers(200, 20));
  });

  it('of a live view lack no record across leader changes, also after a lost connection', async () => {
    await create('moving');
    await send('moving', [0]);
    await follow('moving');
    const leaders = async () =>
      (await served.client.admin().describeTopics(['moving']))[0]!.partitions.map(({ leader }) => leader);
    const moved = (await leaders()).indexOf(3);
    await Promise.all([nodes.stop(3), send('moving', numbers(1, 150), () => moved)]);
    assert.notEqual((await leaders())[moved], 3);
    await assertListed(numbers(0, 151));

    await page.button('Stop').click();
    await nodes.start(3);
    await page.page.route('**/records?*', (route) => route.abort());
    await page.button('Continue').click();
    await shows('Reconnecting.');
    await send('moving', numbers(151, 300), () => moved);
    await page.page.unrouteAll();
    await assertListed(numbers(0, 451));
    assert.equal(await page.page.getByText('Some records are not shown').count(), 0);
  });
});
