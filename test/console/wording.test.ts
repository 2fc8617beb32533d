/** Previews, counts and states that are easy to get wrong. */
import assert from 'node:assert/strict';
import { after, afterEach, before, describe, it } from 'node:test';
import type { Admin } from '../../src/client/public/admin/admin.ts';
import { eventually } from '../../src/common/base/until.test-support.ts';
import { startBroker } from '../../src/testing/embedded.ts';
import {
  ADMIN,
  ConsolePage,
  type SecureConsole,
  serveConsoleOf,
  serveSecureConsole,
  skipReason,
} from '../harness/console/browser.ts';

const DAY_MS = 86_400_000;

describe('what the console says', { skip: skipReason }, () => {
  let served: SecureConsole;
  let page: ConsolePage;
  let admin: Admin;

  const dialog = () => page.page.locator('dialog');
  const inDialog = (text: string | RegExp) => dialog().getByText(text).first().waitFor();
  const fill = (label: string, text: string) => dialog().getByLabel(label, { exact: true }).fill(text);
  const shows = (text: string) => page.page.getByText(text, { exact: true }).waitFor();

  before(async () => {
    [page, served] = await Promise.all([ConsolePage.open(), serveSecureConsole()]);
    admin = served.client.admin();
    await page.open(served, '/');
    await page.logIn(ADMIN);
  });
  after(async () => {
    await page?.[Symbol.asyncDispose]();
    await served?.[Symbol.asyncDispose]();
  });
  afterEach(() => page.checkFaults());

  it("does not count a queue's state records as jobs that a reset delivers again", async () => {
    await admin.createQueue('resized');
    const queue = served.client.queue<number>('resized');
    void queue.process(() => 'ok');
    await queue.addAll([1, 2, 3].map((value) => ({ value })));
    await eventually(async () => assert.equal((await queue.counts()).done, 3));
    await queue.close();
    await page.open(served, '/groups/resized');
    await page.button('Reset offsets').click();
    await inDialog('Every job from the new offset onward is delivered again');
    assert.doesNotMatch((await page.page.locator('.plan').textContent())!, /\d (again|skipped)/);
  });

  it("shows the outcome of a dead job's retry, although another job has its ID", async () => {
    await using queue = served.client.queue<string, string>('invoices');
    let isRepaired = false;
    void queue.process((job) => (isRepaired ? `${job.value} sent` : job.reject('no')));
    await queue.add('old', { id: 'inv-7' });
    await eventually(async () => assert.equal((await admin.describeQueue('invoices')).dead, 1));
    isRepaired = true;
    await queue.add('new', { id: 'inv-7', delayMs: DAY_MS });
    await page.open(served, '/queues/invoices/jobs?state=dead');
    await page.row('"old"').getByRole('link').click();
    await page.button('Retry').click();
    await page.apply('Retry job');
    await page.page.locator('.facts').getByText('Done').waitFor();
    await page.page.getByRole('region', { name: 'Result' }).getByText('old sent').waitFor();
  });

  it('says that expired records stay for now, and which consumers skip to the end', async () => {
    await admin.createTopic({ name: 'readings' });
    const timestamps = [Date.now() - 2 * DAY_MS, Date.now()];
    for (const timestamp of timestamps)
      await served.client.producer().send({ topic: 'readings', value: 'x', timestamp });
    await admin.commitGroupOffsets('meters', [{ topic: 'readings', partition: 0, offset: 0n }]);
    await page.open(served, '/topics/readings/config');
    await page.button('retention.ms').click();
    await fill('Value', '1d');
    await inDialog('No records are deleted now.');
    await inDialog('up to 1 older than 1 day, but none now');
    await inDialog("Sluice's consumer then continues at the oldest record.");
    assert.doesNotMatch((await page.page.locator('.plan').textContent())!, /the default/);
  });

  it("keeps a transaction's timeout when it is aborted", async () => {
    await admin.createTopic({ name: 'payments' });
    const producer = served.client.producer({ transactionalId: 'paying', transactionTimeoutMs: 600_000 });
    const transaction = producer.transaction(async ({ send }) => {
      await send({ topic: 'payments', value: 'x' });
      await page.open(served, '/transactions/paying');
      await page.button('Abort transaction').click();
      await page.apply('Abort transaction');
      await shows('No transaction is open');
    });
    await assert.rejects(transaction, { code: 'PRODUCER_FENCED' });
    await producer.close().catch(() => undefined);
    await page.page.reload();
    await shows('10 min');
  });

  it('counts a user with two mechanisms once', async () => {
    for (const mechanism of ['SCRAM-SHA-256', 'SCRAM-SHA-512'] as const)
      await admin.createUsers([{ name: 'dual', mechanism, password: 'secret' }]);
    await page.open(served, '/users');
    await page.row('SCRAM-SHA-512').waitFor();
    await shows('1 user');
  });

  it('says that a quota without a name applies to all users, and rejects a principal as the name', async () => {
    await page.open(served, '/quotas');
    await page.button('Create quota').click();
    await fill('Limit', '1KiB');
    await inDialog('It applies to all users');
    await fill('User', 'User:dual');
    await inDialog('Enter the name without "User:".');
    assert.ok(await dialog().locator('[type=submit]').isDisabled());
  });

  it('rejects in the preview every schedule that Save rejects', async () => {
    await admin.createQueue('digests');
    await page.open(served, '/queues/digests/schedules');
    await page.button('New schedule').click();
    await fill('Name', 'digest');
    for (const [label, text, reason] of [
      ['Name', 'n'.repeat(257), /256 bytes/],
      ['Value', 'hello', /is not JSON/],
      ['Value', JSON.stringify('v'.repeat(17_000)), /is too large/],
      ['Expression', '0 0 30 2 *', /any future time/],
      ['Every', '5ms', /everyMs/],
    ] as const) {
      if (label === 'Every') await dialog().getByText('Interval').click();
      const valid = await dialog().getByLabel(label, { exact: true }).inputValue();
      await fill(label, text);
      await inDialog(new RegExp(`would be rejected: .*${reason.source}`));
      await page.button('Save schedule').click();
      await dialog().getByRole('alert').getByText(reason).waitFor();
      await fill(label, valid);
      await inDialog('This will add the schedule');
    }
  });

  it('shows long durations in days, and removes a schedule named ..', async () => {
    await admin.createQueue('weekly', { rateLimit: { max: 5, perMs: 3_600_000 } });
    await using queue = served.client.queue<string>('weekly');
    await queue.schedule('..', { everyMs: 7 * DAY_MS }, 'x');
    await page.open(served, '/queues/weekly');
    await shows('At most 5 jobs start within 1 h.');
    await page.open(served, '/queues/weekly/schedules');
    await page.row('every 7 days').getByRole('button').click();
    await page.apply('Remove schedule');
    assert.deepEqual(await queue.schedules(), []);
  });

  it('does not call a state empty because its second page is', async () => {
    await admin.createQueue('bulk');
    await using queue = served.client.queue<number>('bulk');
    await queue.addAll(Array.from({ length: 53 }, (_, value) => ({ value })));
    await page.open(served, '/queues/bulk/jobs');
    await page.button('Next page').click();
    await page.button('First page').waitFor();
    await page.field('Select all').check();
    await page.button('Cancel').click();
    await page.apply('Cancel jobs');
    await page.page.getByRole('link', { name: 'Waiting 50' }).waitFor();
    await shows('There are no jobs on this page');
    await page.button('First page').click();
    await page.field('Select 0-0').waitFor();
  });

  it('does not call an unchanged schema registered', async () => {
    await using broker = await startBroker({ schemaRegistry: true });
    await using registry = await serveConsoleOf(broker.bootstrapServers);
    await page.open(registry, '/schemas');
    await page.page.getByRole('button', { name: /^Register/ }).click();
    await fill('Subject', 'names');
    await fill('Schema', '"string"');
    await page.apply('Register');
    await page.page.getByText('Registered as version 1').waitFor();
    await page.button('New version').click();
    await inDialog('Nothing to change.');
    await page.apply('Register');
    await page.page.getByText('Nothing was changed: the schema is already version 1').waitFor();
  });
});
