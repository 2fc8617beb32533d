/** Dialogs whose change can destroy more than it seems to, or whose target changes while they are open. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { after, afterEach, before, describe, it } from 'node:test';
import type { Admin } from '../../src/client/public/admin/admin.ts';
import { eventually } from '../../src/common/base/until.test-support.ts';
import {
  ADMIN,
  ConsolePage,
  type ServedConsole,
  serveConsole,
  serveSecureConsole,
  skipReason,
} from '../harness/console/browser.ts';
import { SluiceCommand } from '../harness/sluice/sluice-command.ts';
import { argumentsOf } from '../harness/sluice/suggestions.ts';

const DAY_MS = 86_400_000;

describe('confirmations in a browser', { skip: skipReason }, () => {
  let served: ServedConsole;
  let page: ConsolePage;
  let admin: Admin;

  const inDialog = (text: string | RegExp) => page.page.locator('dialog').getByText(text).first().waitFor();
  const submit = () => page.page.locator('dialog button[type=submit]').click();
  const notice = (text: string) => page.page.getByRole('status').getByText(text).waitFor();
  const sourceOf = async (option: string) => {
    const [described] = await admin.describeConfigs([{ type: 'broker', name: '1', options: [option] }]);
    return described!.entries[0]!.source;
  };
  const editConfig = async (option: string): Promise<void> => {
    await page.open(served, `/brokers/1/config?filter=${option}`);
    await page.button(option).click();
  };

  before(async () => {
    [page, served] = await Promise.all([ConsolePage.open(), serveConsole({ orders: 1 }, {})]);
    admin = served.client.admin();
  });
  after(async () => {
    await page?.[Symbol.asyncDispose]();
    await served?.[Symbol.asyncDispose]();
  });
  afterEach(() => page.checkFaults());

  it('says that keys move before it adds partitions to a compacted topic', async () => {
    await admin.createTopic({ name: 'prices', partitions: 1, configs: { 'cleanup.policy': 'compact' } });
    await page.open(served, '/topics/prices');
    await page.otherAction('Add partitions');
    await inDialog('This will give topic prices 2 partitions.');
    await served.client.producer().send({ topic: 'prices', key: 'a', value: '1' });
    await submit();
    await inDialog('is not as previewed');
    await inDialog('Topic prices is compacted and has records, and keys move to other partitions.');
    await page.apply('Add partitions');
    await notice('Topic prices now has 2 partitions.');
  });

  it('does not restart a job that dies while Run now is open, until the user has seen that', async () => {
    await using queue = served.client.queue<string>('mails', { attempts: 2, backoff: 3_600_000 });
    let runs = 0;
    void queue.process(() => Promise.reject(new Error(`failure ${++runs}`)), { onError: () => undefined });
    const expectState = (state: string) => eventually(async () => assert.equal((await queue.get('a'))?.state, state));
    await queue.add('mail', { id: 'a' });
    await expectState('retrying');
    await page.open(served, '/queues/mails/jobs?state=retrying');
    await page.row('"mail"').getByRole('link').click();
    await page.button('Run now').click();
    await inDialog('skips the rest of its delay');
    await queue.retry('a');
    await expectState('dead');
    await submit();
    await inDialog(/the state of job a is not as previewed/i);
    await inDialog('A dead job is appended to its partition');
    assert.deepEqual([runs, (await queue.get('a'))?.state], [2, 'dead']);
    await submit();
    await notice('Retried 1 job.');
  });

  it('does not cancel a delayed job that has started, until the user has seen that', async () => {
    await using queue = served.client.queue<string>('reports');
    void queue.process((job) => once(job.signal, 'abort'));
    await queue.add('report', { id: 'a', delayMs: DAY_MS });
    await page.open(served, '/queues/reports/job?id=a');
    await page.button('Cancel').click();
    await inDialog(/^delayed$/);
    await queue.retry('a');
    await eventually(async () => assert.equal((await queue.get('a'))?.state, 'running'));
    await submit();
    await inDialog(/the state of job a is not as previewed/i);
    await inDialog(/^running$/);
    assert.equal((await queue.get('a'))?.state, 'running');
    await submit();
    await notice('Cancelled 1 job.');
  });

  it('refuses a reset that would skip what it promised to repeat, but not one whose count has grown', async () => {
    await admin.createTopic({ name: 'events' });
    await served.client.producer().sendAll(Array.from({ length: 10 }, () => ({ topic: 'events', value: 'x' })));
    const commit = (offset: bigint) => admin.commitGroupOffsets('audit', [{ topic: 'events', partition: 0, offset }]);
    const committed = async () => (await admin.groupOffsets('audit'))[0]!.offset;
    await commit(8n);
    await page.open(served, '/groups/audit');
    await page.button('Reset offsets').click();
    await page.field('Continue at').selectOption('offset');
    await page.page.locator('dialog input').first().fill('5');
    await inDialog('read 3 records again');
    await commit(3n);
    await submit();
    await inDialog(/the offset of events-0 is not as previewed/i);
    await inDialog('skip 2 records');
    assert.equal(await committed(), 3n);
    await commit(1n);
    await page.apply('Reset offsets');
    assert.equal(await committed(), 5n);
  });

  it('does not overwrite a rate limit, or remove a schedule, that is edited meanwhile', async () => {
    await admin.createQueue('digests');
    await using queue = served.client.queue<string>('digests');
    await page.open(served, '/queues/digests');
    await page.button('Rate limit').click();
    await page.field('Max jobs').fill('5');
    await inDialog('This will limit group digests to 5 per 1 s.');
    await new SluiceCommand().output(['queues', 'limit', 'digests', '2', '--brokers', served.broker.bootstrapServers]);
    await submit();
    await inDialog(/the rate limit of group digests is not as previewed/i);
    await inDialog('The current limit is 2 per 1 s.');

    await queue.schedule('daily', { everyMs: DAY_MS }, 'old');
    await page.open(served, '/queues/digests/schedules');
    await page.button('Remove').click();
    await inDialog('This will remove the schedule daily');
    await queue.schedule('daily', { everyMs: DAY_MS }, 'new');
    await submit();
    await inDialog(/schedule daily is not as previewed/i);
    await inDialog('This will remove the schedule daily');
    // Each worker declares its schedules when it starts.
    await queue.schedule('daily', { everyMs: DAY_MS }, 'new');
    await page.apply('Remove schedule');
  });

  it('says that a compacted topic ignores a retention limit', async () => {
    await admin.createTopic({ name: 'stock', configs: { 'cleanup.policy': 'compact' } });
    await page.open(served, '/topics/stock/config');
    await page.button('retention.ms').click();
    await page.field('Value').fill('1d');
    await inDialog('Topic stock ignores retention.ms, because its cleanup.policy is compact.');
  });

  it('says that an invalid change would be rejected, not that its preview has failed', async () => {
    await admin.createTopic({ name: 'halves', partitions: 2 });
    await admin.commitGroupOffsets('half', [{ topic: 'halves', partition: 0, offset: 0n }]);
    await page.open(served, '/groups/half');
    await page.button('Reset offsets').click();
    await page.field('Continue at').selectOption('shift');
    await page.page.locator('dialog input').first().fill('1');
    await inDialog(/would be rejected: the group has no committed offset for halves-1/i);
  });

  it('does not recreate a group that is deleted while its reset is open', async () => {
    await admin.commitGroupOffsets('billing', [{ topic: 'orders', partition: 0, offset: 0n }]);
    await page.open(served, '/groups/billing');
    await page.button('Reset offsets').click();
    await inDialog('This will reset the offsets of group billing');
    await admin.deleteGroups(['billing']);
    await submit();
    await inDialog(/group billing is not as previewed/i);
    assert.ok(!(await admin.listGroups()).some(({ id }) => id === 'billing'));
  });

  it('names the other groups that a retry reaches, and shows a command that spares a job with the same ID', async () => {
    await using queue = served.client.queue<string>('emails');
    void queue.process((job) => job.reject('no'));
    await queue.add('old', { id: 'inv-7' });
    await eventually(async () => assert.equal((await admin.describeQueue('emails')).dead, 1));
    await admin.commitGroupOffsets('archive', [{ topic: 'emails', partition: 0, offset: 0n }]);
    await queue.pause();
    await queue.add('new', { id: 'inv-7', delayMs: DAY_MS });
    await page.open(served, '/queues/emails/jobs?state=dead');
    await page.row('"old"').getByRole('link').click();
    await page.button('Retry').click();
    await inDialog('also reach these groups: archive.');
    await new SluiceCommand().output(argumentsOf((await page.page.locator('dialog .command pre').textContent())!));
    const valuesIn = async (state: 'waiting' | 'delayed') =>
      (await queue.list({ state })).jobs.map(({ value }) => value);
    assert.deepEqual([await valuesIn('waiting'), await valuesIn('delayed')], [['old'], ['new']]);
  });

  it('refuses max.connections=0', async () => {
    await editConfig('max.connections');
    await page.field('Value').fill('0');
    await inDialog('would be rejected: max.connections=0 would lock out every client');
    await submit();
    await inDialog('To close one listener');
    assert.equal(await sourceOf('max.connections'), 'default');
  });

  it("sets and resets a config for all brokers, which is the default for the balancer's", async () => {
    const option = 'sluice.balancer.enable';
    const forAll = page.field('Apply to all brokers');
    await editConfig(option);
    assert.ok(await forAll.isChecked());
    await page.page.locator('dialog select').selectOption('true');
    await forAll.uncheck();
    await inDialog(/would be rejected: .*can only be set for all brokers/);
    await forAll.check();
    await inDialog('This will change sluice.balancer.enable of all brokers.');
    assert.match(await page.apply('Save'), /^sluice config alter broker --set sluice.balancer.enable=true --brokers /);
    await eventually(async () => assert.equal(await sourceOf(option), 'all brokers'));
    await editConfig(option);
    await page.field('Use the default').check();
    assert.match(await page.apply('Save'), /^sluice config alter broker --reset sluice.balancer.enable --brokers /);
    await eventually(async () => assert.equal(await sourceOf(option), 'default'));
  });

  it('reopens a config for all brokers as such', async () => {
    await admin.alterConfigs([{ type: 'broker', name: '', set: { 'max.connections': '5000' } }]);
    await editConfig('max.connections');
    assert.ok(await page.field('Apply to all brokers').isChecked());
    await page.field('Use the default').check();
    assert.match(await page.apply('Save'), /^sluice config alter broker --reset max.connections /);
  });

  it('grants no permissions to a user who is deleted while a new password is being confirmed', async () => {
    await using secure = await serveSecureConsole();
    const users = secure.client.admin();
    await users.createUsers([{ name: 'carol', password: 'secret' }]);
    await page.open(secure, '/users');
    await page.logIn(ADMIN);
    await page.row('carol').getByText('carol').click();
    await page.field('May produce to').fill('orders');
    await page.page.locator('dialog input[type=password]').fill('other');
    await inDialog(/replace the password of the user carol\. Web console sessions .* end\./);
    await users.deleteUsers([{ name: 'carol' }]);
    await submit();
    await inDialog(/user carol is not as previewed/i);
    assert.deepEqual([await users.listUsers(), await users.describeAcls()], [[], []]);
  });
});
