/** What dialogs say before a change, and what they do if the cluster changes while they are open. */
import assert from 'node:assert/strict';
import { after, afterEach, before, describe, it } from 'node:test';
import type { Admin } from '../../src/client/public/admin/admin.ts';
import { ADMIN, ConsolePage, type SecureConsole, serveSecureConsole, skipReason } from '../harness/console/browser.ts';
import { checkFitsPhone, onPhone } from './phone.ts';

describe('previews in a browser', { skip: skipReason }, () => {
  let served: SecureConsole;
  let page: ConsolePage;
  let admin: Admin;

  const inDialog = (text: string | RegExp) => page.page.locator('dialog').getByText(text).first().waitFor();
  const submit = () => page.page.locator('dialog button[type=submit]').click();
  const notice = (text: string) => page.page.getByRole('status').getByText(text).waitFor();
  const send = (topic: string, count: number, timestamp?: number) =>
    served.client.producer().sendAll(Array.from({ length: count }, () => ({ topic, value: 'x', timestamp })));
  const startOf = async (topic: string) =>
    (await admin.listOffsets([{ topic, partition: 0, at: 'earliest' }]))[0]!.offset;
  const allowWrite = (name: string) =>
    admin.createAcls([
      {
        principal: `User:${name}`,
        permission: 'allow',
        operation: 'write',
        host: '*',
        resourceType: 'topic',
        patternType: 'literal',
        resourceName: 'invoices',
      },
    ]);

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

  it('deletes only the previewed records', async () => {
    await admin.createTopic({ name: 'orders' });
    await send('orders', 90);
    await page.open(served, '/topics/orders');
    await page.otherAction('Delete all records');
    await inDialog('up to 90 records');
    await send('orders', 500);
    await page.field('Type "orders" to confirm').fill('orders');
    await page.apply('Delete records');
    assert.equal(await startOf('orders'), 90n);
  });

  for (const isLasting of [false, true]) {
    it(
      isLasting ? 'applies a change whose preview keeps failing' : 'shows a preview that had failed before it acts',
      async () => {
        const name = `unseen-${isLasting}`;
        await admin.createTopic({ name });
        await send(name, 7);
        await page.open(served, `/topics/${name}`);
        await page.page.route('**/api/plans/**', (route) => route.abort());
        await page.otherAction('Delete all records');
        await inDialog('The change could not be previewed.');
        if (!isLasting) await page.page.unroute('**/api/plans/**');
        await page.field(`Type "${name}" to confirm`).fill(name);
        await submit();
        await (isLasting ? notice(name) : inDialog('up to 7 records'));
        await page.page.unroute('**/api/plans/**');
        assert.equal(await startOf(name), isLasting ? 7n : 0n);
      },
    );
  }

  it('previews a recreated topic again, and asks for its name again', async () => {
    await admin.createTopic({ name: 'drafts' });
    await page.open(served, '/topics/drafts');
    await page.otherAction('Delete all records');
    await inDialog('up to 0 records');
    await admin.deleteTopic('drafts');
    await admin.createTopic({ name: 'drafts' });
    await send('drafts', 7);
    const name = page.field('Type "drafts" to confirm');
    await name.fill('drafts');
    await submit();
    await inDialog(/topic drafts is not as previewed/i);
    await inDialog('up to 7 records');
    assert.deepEqual([await name.inputValue(), await startOf('drafts')], ['', 0n]);
    await name.fill('drafts');
    await page.apply('Delete records');
    assert.equal(await startOf('drafts'), 7n);
  });

  it('says that a transaction has committed, and does not fence its producer', async () => {
    await admin.createTopic({ name: 'payments' });
    await using producer = served.client.producer({ transactionalId: 'paying' });
    await producer.transaction(async (transaction) => {
      await transaction.send({ topic: 'payments', value: 'x' });
      await page.open(served, '/transactions/paying');
      await page.button('Abort transaction').click();
      await inDialog('This will abort the open transaction');
    });
    // The second attempt confirms the new preview, which shows the rejection.
    for (let attempt = 0; attempt < 2; attempt++) {
      await submit();
      await inDialog('is already committed, so nothing was changed');
      await inDialog('would be rejected: the transaction of paying is already committed');
    }
    await producer.transaction((transaction) => transaction.send({ topic: 'payments', value: 'y' }));
  });

  it('says which records a lower retention deletes now, and which later', async () => {
    const preview = async (topic: string, config: string, value: string): Promise<void> => {
      await page.open(served, `/topics/${topic}/config`);
      await page.button(config).click();
      await page.page.locator('dialog input').first().fill(value);
    };
    const old = Date.now() - 2 * 86_400_000;
    for (const [name, segmentMs] of [
      ['active', '604800000'],
      ['rolled', '3600000'],
    ] as const) {
      await admin.createTopic({ name, configs: { 'segment.ms': segmentMs } });
      await send(name, 3, old);
      await send(name, 2);
    }
    await preview('active', 'retention.ms', '1d');
    await inDialog(/No records are deleted now\. Later, each segment .* newest record is older than 1 day/);
    await preview('active', 'retention.bytes', '10');
    await inDialog(/No records are deleted now\. Later, .* The active segment stays/);
    await preview('rolled', 'retention.ms', '1d');
    await inDialog('Up to 3 records will be deleted now');
    await preview('rolled', 'retention.bytes', '10');
    await inDialog('Up to 3 records will be deleted now');
    await preview('active', 'retention.bytes', '0');
    await inDialog('Up to 5 records will be deleted now');
  });

  it('says that a queue exists, and lists the changes', async () => {
    await admin.createQueue('mails', { attempts: 7 });
    await page.open(served, '/queues');
    await page.button('New queue').click();
    await page.field('Name').fill('mails');
    await inDialog('The queue mails already exists, and keeps its settings.');
    await page.field('Partitions').fill('4');
    await page.field('Attempts').fill('3');
    await inDialog(/changes attempts .* from 7 to 3/);
    await inDialog('The partition count stays 1.');
  });

  it('says that a quota exists, and how it changes', async () => {
    await admin.alterQuotas([{ entity: { user: 'ann' }, set: { producer_byte_rate: 2048 } }]);
    await page.open(served, '/quotas');
    await page.button('Create quota').click();
    await page.field('User').fill('ann');
    await page.field('Limit').fill('1KiB');
    await inDialog('already exists, and changes from 2048 to 1024');
  });

  it("rejects a queue with a consumer group's name, and leaves nothing behind", async () => {
    await admin.createTopic({ name: 'parcels' });
    await admin.commitGroupOffsets('shipping', [{ topic: 'parcels', partition: 0, offset: 0n }]);
    await page.open(served, '/queues');
    await page.button('New queue').click();
    await page.field('Name').fill('shipping');
    await inDialog('would be rejected: shipping is a consumer group');
    await submit();
    await inDialog('Choose another name');
    assert.doesNotMatch((await admin.listTopics()).map(({ name }) => name).join(), /shipping/);
  });

  it('rejects a user named *, and does not create it', async () => {
    await page.open(served, '/users');
    await page.button('Create user').click();
    await page.field('Name').fill('*');
    await page.field('May produce to').fill('orders');
    await inDialog('would be rejected: the ACLs of the user * would apply to all users');
    await submit();
    await inDialog('Choose another name');
    assert.deepEqual([await admin.listUsers(), await admin.describeAcls()], [[], []]);
  });

  it("keeps a deleted user's ACLs unless asked, and lists them for a new user with that name", async () => {
    await admin.createUsers([{ name: 'carol', password: 'secret' }]);
    await allowWrite('carol');
    const option = page.field("Also delete the user's 1 ACL");
    await page.open(served, '/users');
    await page.button('Delete user carol').click();
    assert.equal(await option.isChecked(), false);
    await page.apply('Delete user');
    await page.button('Create user').click();
    await page.field('Name').fill('carol');
    await inDialog('inherits 1 ACL (allow write on topic invoices)');
    await page.field('Password').fill('other');
    await page.apply('Create user');
    await page.button('Delete user carol').click();
    await option.check();
    await inDialog('This also deletes 1 ACL (allow write on topic invoices)');
    assert.match(await page.apply('Delete user'), / --delete-acls /);
    assert.deepEqual([await admin.listUsers(), await admin.describeAcls()], [[], []]);
  });

  it('names the credential if the user has another', async () => {
    for (const mechanism of ['SCRAM-SHA-256', 'SCRAM-SHA-512'] as const)
      await admin.createUsers([{ name: 'billing', mechanism, password: 'secret' }]);
    await allowWrite('billing');
    await page.open(served, '/users');
    await page.row('SCRAM-SHA-512').getByRole('button', { name: 'Delete' }).click();
    await inDialog('Delete the SCRAM-SHA-512 credential of billing');
    assert.equal(await page.page.locator('dialog input[type=checkbox]').count(), 0);
    await page.apply('Delete credential');
    await notice('Deleted the SCRAM-SHA-512 credential of billing.');
  });

  it('shows the time zone of a reset, warns of a future time, and fits a phone', async () => {
    const topic = 'warehouse.inventory.reservations';
    await admin.createTopic({ name: topic, partitions: 2 });
    await send(topic, 2500);
    await admin.commitGroupOffsets('stock', [{ topic, partition: 0, offset: 0n }]);
    const session = await page.page.context().newCDPSession(page.page);
    await session.send('Emulation.setTimezoneOverride', { timezoneId: 'Asia/Kolkata' });
    await onPhone(page, async () => {
      await page.open(served, '/groups/stock');
      await page.button('Reset offsets').click();
      await page.field('Continue at').selectOption('time');
      await page.field('Time').fill('2020-01-15T12:00');
      await inDialog('In your time zone, UTC+5:30');
      await inDialog('The time is 2020-01-15 06:30:00 UTC.');
      assert.equal(await page.page.getByText('in the future').count(), 0);
      await page.field('Time').fill('2999-01-15T12:00');
      await inDialog('That time is in the future.');
      await checkFitsPhone(page, 'reset to a time');
      assert.deepEqual(await page.page.evaluate(CRAMPED), []);
    });
  });
});

/** Runs in the page. Finds short words that wrap in the plan's table, and fields that are too narrow for their content. */
const CRAMPED = `[
  ...[...document.querySelectorAll('.targets :is(th, td)')].flatMap((cell) =>
    [...cell.firstChild.data.matchAll(/\\S+/g)].filter(({ 0: word, index }) => {
      const range = document.createRange();
      range.setStart(cell.firstChild, index);
      range.setEnd(cell.firstChild, index + word.length);
      return word.length < 12 && range.getClientRects().length > 1;
    }).map(String)),
  ...[...document.querySelectorAll('dialog [type=datetime-local]')].filter((each) => each.clientWidth < 220).map((each) => each.type),
]`;
