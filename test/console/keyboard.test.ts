/** Where the focus goes, and what Escape discards. */
import assert from 'node:assert/strict';
import { after, afterEach, before, describe, it } from 'node:test';
import type { Locator } from 'playwright-core';
import { ConsolePage, type ServedConsole, serveConsole, skipReason } from '../harness/console/browser.ts';

const MAX_TABS = 12;

describe('the console with a keyboard', { skip: skipReason }, () => {
  let served: ServedConsole;
  let page: ConsolePage;

  const press = (key: string) => page.page.keyboard.press(key);
  const hasFocus = (control: Locator) => control.and(page.page.locator(':focus')).waitFor();

  before(async () => {
    [served, page] = await Promise.all([serveConsole({ orders: 1 }, {}), ConsolePage.open()]);
    await served.client.producer().sendAll(Array.from({ length: 150 }, (_, n) => ({ topic: 'orders', value: `${n}` })));
  });
  after(async () => {
    await page?.[Symbol.asyncDispose]();
    await served?.[Symbol.asyncDispose]();
  });
  afterEach(() => page.checkFaults());

  it("reaches an open record's buttons in a few presses of Tab, and returns to its row", async () => {
    await page.open(served, '/topics/orders/records');
    await page.button('Record 149 of partition 0').press('Enter');
    await page.button('Edit and send again').waitFor();
    for (let tabs = 0; !(await page.button('Edit and send again').evaluate((each) => each.matches(':focus'))); tabs++) {
      assert.ok(tabs < MAX_TABS, `${MAX_TABS} presses of Tab do not reach the last button`);
      await press('Tab');
    }
    await press('Escape');
    await hasFocus(page.button('Record 149 of partition 0'));
    await press('Enter');
    await page.button('Next record').press('Enter');
    await page.button('Close').press('Enter');
    await hasFocus(page.button('Record 148 of partition 0'));
  });

  it('asks before Escape discards a typed record, however often it is pressed', async () => {
    const question = page.page.getByRole('dialog', { name: 'Discard what you have typed?' });
    await page.open(served, '/topics/orders/records');
    await page.button('Send record').press('Enter');
    await page.field('Value').press('Escape');
    await hasFocus(page.button('Send record'));

    await press('Enter');
    await page.field('Value').pressSequentially('half a record');
    for (let presses = 1; presses <= 4; presses++) {
      await press('Escape');
      await question.waitFor({ state: presses % 2 === 1 ? 'visible' : 'detached' });
    }
    await hasFocus(page.field('Value'));
    assert.equal(await page.field('Value').inputValue(), 'half a record');
    await press('Escape');
    await hasFocus(page.button('Keep editing'));
    await page.photograph('discard');
    await page.button('Discard').press('Enter');
    await hasFocus(page.button('Send record'));
    assert.equal(await page.page.locator('dialog').count(), 0);
  });

  it('moves the focus to a control nearby if a change removes or disables the button of its dialog', async () => {
    await served.client.admin().createQueue('reports');
    await using queue = served.client.queue<string>('reports');
    for (const name of ['first', 'second', 'third']) await queue.schedule(name, { cron: '0 0 29 2 *' }, name);
    await page.open(served, '/queues/reports/schedules');
    await page.row('second').getByRole('button').press('Enter');
    await page.apply('Remove schedule');
    await hasFocus(page.row('third').getByRole('button'));

    await queue.addAll(['a', 'b'].map((id) => ({ id, value: id })));
    await page.open(served, '/queues/reports/jobs');
    await page.field('Select a').check();
    await page.button('Cancel').press('Enter');
    await page.apply('Cancel job');
    await hasFocus(page.field('Select all'));
  });
});
