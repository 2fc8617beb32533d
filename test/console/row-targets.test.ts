/** Rows, filters and messages refer to what the page shows. */
import assert from 'node:assert/strict';
import { after, afterEach, before, describe, it } from 'node:test';
import { Client } from '../../src/client/public/client.ts';
import { eventually } from '../../src/common/base/until.test-support.ts';
import {
  ADMIN,
  ConsolePage,
  type ServedConsole,
  serveConsole,
  serveSecureConsole,
  skipReason,
} from '../harness/console/browser.ts';

const DAY_MS = 86_400_000;

describe('rows, filters and messages in a browser', { skip: skipReason }, () => {
  let served: ServedConsole;
  let page: ConsolePage;

  before(async () => {
    const config = { 'transaction.state.log.num.partitions': '1' };
    [served, page] = await Promise.all([
      serveConsole({ traces: 1, growing: 1, payments: 2 }, config),
      ConsolePage.open(),
    ]);
  });
  after(async () => {
    await page?.[Symbol.asyncDispose]();
    await served?.[Symbol.asyncDispose]();
  });
  afterEach(() => page.checkFaults());

  const expectQueue = (name: string, expected: object) =>
    eventually(async () => {
      const queue = await served.client.admin().describeQueue(name);
      assert.deepEqual(Object.fromEntries(Object.keys(expected).map((key) => [key, queue[key]])), expected);
    });
  const shownValue = (value: string) =>
    page.page.getByRole('region', { name: 'Value' }).getByText(`"${value}"`).waitFor();

  it('opens the job of a row in Done and Latest failures, although its ID was reused', async () => {
    await using queue = served.client.queue<string, string>('syncs', { backoff: 1 });
    const failed = new Set<string>();
    void queue.process(({ value }) => {
      if (value === 'dead' || !failed.has(value)) {
        failed.add(value);
        throw new Error(`${value} failed`);
      }
      return `${value} result`;
    });
    for (const value of ['first', 'dead', 'second']) {
      await queue.add(value, { id: 'user-5', attempts: value === 'dead' ? 1 : 2 });
      await expectQueue('syncs', { unfinished: 0 });
    }
    await queue.add('later', { id: 'user-5', delayMs: DAY_MS });
    for (const [view, row, value] of [
      ['/jobs?state=done', 'first result', 'first'],
      ['/jobs?state=done', 'second result', 'second'],
      ['', 'first failed', 'first'],
      ['', 'dead failed', 'dead'],
    ]) {
      await page.open(served, `/queues/syncs${view}`);
      await page.row(row).getByRole('link').click();
      await shownValue(value);
      assert.equal(await page.page.locator('h1').textContent(), 'Job user-5');
    }
  });

  for (const isRetryDone of [false, true]) {
    it(`cancels a delayed job whose ID a ${isRetryDone ? 'finished' : 'waiting'} retry has taken`, async () => {
      const name = `mails-${isRetryDone}`;
      await using queue = served.client.queue<string>(name);
      let isRepaired = false;
      void queue.process((job) => (isRepaired ? undefined : job.reject('no')));
      await queue.add('old', { id: 'user-5' });
      await expectQueue(name, { dead: 1, unfinished: 0 });
      isRepaired = true;
      if (!isRetryDone) await queue.pause();
      await queue.add('new', { id: 'user-5', delayMs: DAY_MS });
      await page.open(served, `/queues/${name}/jobs?state=dead`);
      await page.row('"old"').getByRole('link').click();
      await page.button('Retry').click();
      await page.apply('Retry job');
      await expectQueue(name, { dead: 0, unfinished: isRetryDone ? 0 : 1 });
      await page.page.getByText(isRetryDone ? /^Done$/ : 'because the queue is paused').waitFor();
      await shownValue('old');

      await page.open(served, `/queues/${name}/jobs?state=delayed`);
      await page.field('Select user-5').check();
      await page.button('Cancel').click();
      await page.apply('Cancel job');
      const { delayed, cancelled, waiting } = await queue.counts();
      assert.deepEqual({ delayed, cancelled, waiting }, { delayed: 0, cancelled: 1, waiting: isRetryDone ? 0 : 1 });
    });
  }

  it('names its own fields when a value is not JSON', async () => {
    await served.client.admin().createQueue('texts');
    const dialog = page.page.getByRole('dialog');
    for (const [tab, opener, action, expected] of [
      ['jobs', 'New job', 'Add job', /select "Raw text, not JSON"\.$/],
      ['schedules', 'New schedule', 'Save schedule', /Put text in double quotes\.$/],
    ] as const) {
      await page.open(served, `/queues/texts/${tab}`);
      await page.button(opener).click();
      await dialog.getByLabel('Name', { exact: true }).fill('greeting');
      await dialog.getByLabel('Value', { exact: true }).fill('hello');
      await page.button(action).click();
      assert.match((await dialog.getByRole('alert').textContent())!, expected);
    }
  });

  it('does not name a CLI flag when a job cannot be retried', async () => {
    await using queue = served.client.queue<string>('cancelled');
    await queue.add('a', { id: 'a' });
    await queue.cancel('a');
    await page.open(served, '/queues');
    const response = await page.page.request.post(`${served.url}/api/queues/cancelled/retry`, {
      headers: { origin: served.url },
      data: { ids: ['a'] },
    });
    const { remedy } = (await response.json()).error;
    assert.match(remedy, /"Include handled jobs"/);
    assert.doesNotMatch(remedy, /--/);
  });

  it('finds only the header with the given name and value', async () => {
    for (const [name, value] of [
      ['trace', 'abc-17'],
      ['traceparent', '7'],
      ['trace', '7'],
    ])
      await served.client
        .producer()
        .send({ topic: 'traces', value: `${name} is ${value}`, headers: { [name]: value } });
    await page.open(served, '/topics/traces/records?from=oldest&header=trace%3D7');
    await page.row('trace is 7').waitFor();
    assert.equal(await page.page.locator('tbody tr').count(), 1);
  });

  it('follows a partition that is added during a live view of all partitions', async () => {
    const producer = served.client.producer();
    await producer.send({ topic: 'growing', value: 'before' });
    await page.open(served, '/topics/growing/records');
    await page.field('Live').check();
    await page.page.getByText('Live: new records appear at the top').waitFor();
    await page.row('before').waitFor();
    await producer.send({ topic: 'growing', value: 'during' });
    await page.row('during').waitFor();
    await served.client.admin().createPartitions([{ name: 'growing', count: 2 }]);
    await using client = new Client({ brokers: served.broker.bootstrapServers });
    await client.producer().send({ topic: 'growing', partition: 1, value: 'in the new one' });
    await page.row('in the new one').waitFor();
  });

  it('names the open transaction that blocks a group, instead of blaming its consumers', async () => {
    const { client } = served;
    const producer = client.producer({ transactionalId: 'checkout-1', transactionTimeoutMs: 900_000 });
    const consumer = client.consumer({ groupId: 'ledger', topics: ['payments'], offsetReset: 'earliest' });
    void consumer.run(() => undefined);
    const record = { topic: 'payments', value: 'x', timestamp: Date.now() - 60_000 };
    await client.producer().send({ ...record, partition: 0 });
    // A transaction marker follows this record, so the committed offset may be below the last stable offset.
    await producer.transaction(({ send }) => send({ ...record, partition: 1 }));
    await producer.transaction(async ({ send }) => {
      for (const partition of [0, 1]) await send({ ...record, partition });
      await page.open(served, '/groups/ledger');
      await page.page.getByText(/^The open transaction checkout-1 blocks payments-\d, payments-\d\.$/).waitFor();
      assert.doesNotMatch((await page.page.locator('main').textContent())!, /faster|too slow/);
      await page.page.getByRole('link', { name: 'Show the transaction' }).click();
      await page.page.getByRole('heading', { name: 'checkout-1' }).waitFor();
    });
    await consumer.close();
    await producer.close();
  });

  it('filters users, ACLs and quotas by the text on screen, and tells consumers from workers', async () => {
    await using secure = await serveSecureConsole();
    const admin = secure.client.admin();
    await admin.createTopic({ name: 'orders' });
    await admin.createQueue('emails');
    await admin.createUsers(['ann', 'bob'].map((name) => ({ name, password: 'secret' })));
    const read = { permission: 'allow', operation: 'read', patternType: 'literal', host: '*' };
    await admin.createAcls([
      ...['topic', 'group'].flatMap((resourceType) => [
        { ...read, resourceType, principal: 'User:ann', resourceName: 'orders' },
        { ...read, resourceType, principal: 'User:bob', resourceName: 'emails' },
      ]),
      { ...read, permission: 'deny', resourceType: 'topic', principal: 'User:eve', resourceName: 'orders' },
    ]);
    await admin.alterQuotas([
      { entity: { user: 'ann' }, set: { request_percentage: 0.4 } },
      { entity: { user: null }, set: { producer_byte_rate: 1024 } },
    ]);
    await page.open(secure, '/users');
    await page.logIn(ADMIN);
    await page.row('bob').getByText('work on emails').waitFor();
    assert.match((await page.row('ann').textContent())!, /consume from ordersuse group orders/);
    await page.button('ann').click();
    assert.equal(await page.field('May consume from').inputValue(), 'orders');

    for (const [view, filter, row] of [
      ['users', 'work on', 'bob'],
      ['acls', 'Denied', 'User:eve'],
      ['quotas', 'all other users', '1 KiB/s'],
      ['quotas', 'Request thread', '0.4 %'],
      ['quotas', 'request_percentage', '0.4 %'],
    ]) {
      await page.open(secure, `/${view}`);
      await page.field('Filter').fill(filter);
      await page.page
        .getByRole('status')
        .getByText(/^1 of \d/)
        .waitFor();
      await page.row(row).waitFor();
    }
  });
});
