/** The form of a user: the ACLs that it writes and leaves alone, and how many actions it takes. */
import assert from 'node:assert/strict';
import { after, afterEach, before, describe, it } from 'node:test';
import type { Acl } from '../../src/client/admin/acls.ts';
import { ADMIN, ConsolePage, type SecureConsole, serveSecureConsole, skipReason } from '../harness/console/browser.ts';
import { CountedTask, DEVICES } from './counted-task.ts';

describe('the user form', { skip: skipReason }, () => {
  let secure: SecureConsole;
  let page: ConsolePage;

  const aclsOf = async (name: string): Promise<string[]> =>
    (await secure.client.admin().describeAcls({ principal: `User:${name}` }))
      .map(
        (acl) =>
          `${acl.permission} ${acl.operation} ${acl.resourceType} ${acl.patternType} ${acl.resourceName} ${acl.host}`,
      )
      .sort();
  const shownPassword = async (): Promise<string> =>
    (await page.page.getByRole('dialog', { name: 'Copy the password' }).locator('pre').textContent())!;
  const submit = () => page.page.locator('dialog [type=submit]');

  before(async () => {
    [secure, page] = await Promise.all([serveSecureConsole(), ConsolePage.open()]);
    await secure.client.admin().createTopics([{ name: 'orders' }, { name: 'payments' }]);
    await secure.client.producer().send({ topic: 'orders', value: 'lamp' });
    await page.open(secure, '/');
    await page.logIn(ADMIN);
  });

  after(async () => {
    await page?.[Symbol.asyncDispose]();
    await secure?.[Symbol.asyncDispose]();
  });

  afterEach(() => page.checkFaults());

  for (const device of DEVICES) {
    it(`grants consumer permissions to a new user in five ${device} actions`, async () => {
      const task = await CountedTask.start(page, secure, device);
      await task.activate(page.page.getByRole('link', { name: 'Users' }));
      await task.activate(page.button('Create user'));
      await task.type(page.field('Name'), device);
      await task.type(page.field('May consume from'), 'orders');
      await task.activate(submit());
      await using client = secure.connect(device, await shownPassword());
      assert.deepEqual(await aclsOf(device), [
        `allow read group literal ${device} *`,
        'allow read topic literal orders *',
      ]);
      for await (const { value } of client.consumer({ groupId: device, topics: ['orders'], offsetReset: 'earliest' })) {
        assert.equal(String(value), 'lamp');
        break;
      }
    });
  }

  it('changes permissions, and preserves unrelated and concurrently created ACLs', async () => {
    const admin = secure.client.admin();
    const acl: Acl = {
      principal: 'User:billing',
      permission: 'allow',
      operation: 'read',
      resourceType: 'topic',
      patternType: 'literal',
      resourceName: 'orders',
      host: '*',
    };
    await admin.createUsers([{ name: 'billing', password: 'first' }]);
    await admin.createAcls([
      acl,
      { ...acl, resourceType: 'group', resourceName: 'invoicing' },
      { ...acl, host: '10.0.0.1' },
      { ...acl, permission: 'deny', resourceName: 'payroll' },
      { ...acl, principal: 'User:other' },
    ]);
    await page.open(secure, '/users');
    await page.row('use group invoicing').getByText('2 other ACLs').waitFor();
    await page.button('billing').click();
    assert.equal(await page.field('May consume from').inputValue(), 'orders');
    await page.page.getByText('Denied: read on topic payroll').waitFor();
    await page.field('May produce to').fill('two words');
    assert.ok(await submit().isDisabled());
    await page.field('May produce to').fill('invoices.*');
    await page.field('May consume from').fill('payments');
    await page.field('May work on').fill('emails');
    await page.page.getByText('Does not exist yet: emails').waitFor();
    await admin.createAcls([{ ...acl, resourceName: 'meanwhile' }]);
    await page.photograph('user');
    assert.equal(
      (await page.apply('Save')).replace(/ --cluster-id \S+/g, ''),
      "sluice acls create --user billing --produce-to 'invoices.*' --consume-from payments --work-on emails && " +
        'sluice acls delete --user billing --consume-from orders',
    );
    assert.deepEqual(await aclsOf('billing'), [
      'allow read group literal emails *',
      'allow read group literal invoicing *',
      'allow read topic literal emails *',
      'allow read topic literal meanwhile *',
      'allow read topic literal orders 10.0.0.1',
      'allow read topic literal payments *',
      'allow write topic prefixed invoices. *',
      'deny read topic literal payroll *',
    ]);
    assert.equal((await aclsOf('other')).length, 1);
    await using client = secure.connect('billing', 'first');
    await client.admin().describeCluster();
  });

  it('does not overwrite an existing user, even if the user list is stale', async () => {
    await secure.client.admin().createUsers([{ name: 'taken', password: 'first' }]);
    await page.open(secure, '/users');
    await page.button('Create user').click();
    await page.field('Name').fill('taken');
    await page.page.getByText('This user already exists.').waitFor();
    assert.ok(await submit().isDisabled());

    await page.page.route('**/api/users', (route) =>
      route.request().method() === 'GET' ? route.fulfill({ json: [] }) : route.continue(),
    );
    await page.open(secure, '/users');
    await page.button('Create user').click();
    await page.field('Name').fill('taken');
    await page.field('May produce to').fill('orders');
    await submit().click();
    await page.page.getByText('The user taken already exists.').waitFor();
    await page.page.unroute('**/api/users');
    assert.deepEqual(await aclsOf('taken'), []);
    await using client = secure.connect('taken', 'first');
    await client.admin().describeCluster();
  });

  it('trims whitespace from a new user name, and marks super users', async () => {
    await page.open(secure, '/users');
    await page.button('Create user').click();
    await page.field('Name').fill(`${ADMIN.username} `);
    await page.field('Password').fill(ADMIN.password);
    assert.match(await page.apply('Create user'), /^sluice users create admin --/);
    await page.row('everything, as a super user').getByText(ADMIN.username, { exact: true }).waitFor();
  });

  it('shows a working password after a failed ACL request is retried', async () => {
    await page.open(secure, '/users');
    await page.page.route('**/api/users/rights', (route) => route.abort(), { times: 1 });
    await page.button('Create user').click();
    await page.field('Name').fill('late');
    await page.field('May produce to').fill('payments');
    await submit().click();
    await page.button('Save permissions').click();
    await using client = secure.connect('late', await shownPassword());
    await client.producer().send({ topic: 'payments', value: 'paid' });
  });
});
