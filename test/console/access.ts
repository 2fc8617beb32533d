/** The login, users, ACLs and quotas. */
import assert from 'node:assert/strict';
import { it } from 'node:test';
import { ADMIN, type Context } from '../harness/console/browser.ts';

const NAME = '<b class=foreign>"bob" & co</b>';

async function canLogIn(context: Context, name: string, password: string): Promise<boolean> {
  const client = context().secure.connect(name, password);
  try {
    await client.admin().describeCluster();
    return true;
  } catch {
    return false;
  } finally {
    await client.close();
  }
}

export function testUsers(context: Context): void {
  it('asks for a login, and then opens the requested URL', async () => {
    const { secure, page } = context();
    await page.open(secure, '/users');
    await page.field('User').fill(ADMIN.username);
    await page.field('Password').fill('wrong');
    await page.button('Log in').click();
    await page.page.getByRole('alert').waitFor();
    await page.field('Password').fill(ADMIN.password);
    await page.button('Log in').click();
    await page.page.getByRole('heading', { name: 'There are no users yet' }).waitFor();
    assert.equal(page.view, '/users');
  });

  it('explains that charts are unavailable if the console has no credentials of its own', async () => {
    const { secure, page } = context();
    await page.open(secure, '/');
    await page.page.getByText(/^The console needs its own credentials/).waitFor();
  });

  it('creates a user, changes the password and deletes the user', async () => {
    const { secure, page } = context();
    await page.open(secure, '/users');
    await page.button('Create user').click();
    await page.field('Name').fill(NAME);
    await page.field('Password').fill('first');
    const command = await page.apply('Create user');
    assert.ok(
      command.startsWith(`sluice users create '${NAME}' --mechanism SCRAM-SHA-256 --password-file - `),
      command,
    );
    await page.button(NAME).waitFor();
    assert.equal(await page.page.locator('.foreign').count(), 0);
    assert.ok(await canLogIn(context, NAME, 'first'));

    await page.button(NAME).click();
    await page.field('New password').fill('second');
    await page.apply('Save');
    assert.ok(await canLogIn(context, NAME, 'second'));
    assert.ok(!(await canLogIn(context, NAME, 'first')));

    await page.button(`Delete user ${NAME}`).click();
    await page.apply('Delete user');
    await page.button(NAME).waitFor({ state: 'detached' });
    assert.deepEqual(await secure.client.admin().listUsers(), []);
  });
}

export function testAcls(context: Context): void {
  it('creates, changes and deletes an ACL', async () => {
    const { secure, page } = context();
    const admin = secure.client.admin();
    await page.open(secure, '/acls');
    await page.button('Create ACL').click();
    await page.field('Principal').fill('User:alice');
    await page.field('Operation').selectOption('write');
    await page.field('Name').fill('orders');
    assert.match(
      await page.apply('Create ACL'),
      /^sluice acls create --user alice --operation write --topic orders --cluster-id /,
    );
    await page.row('topic orders').waitFor();
    const acl = {
      principal: 'User:alice',
      permission: 'allow',
      operation: 'write',
      host: '*',
      resourceType: 'topic',
      patternType: 'literal',
      resourceName: 'orders',
    };
    assert.deepEqual(await admin.describeAcls(), [acl]);

    await page.button('User:alice').click();
    await page.field('All names that begin with this').check();
    assert.match(await page.apply('Save'), /^sluice acls create .* --prefixed .* && sluice acls delete /);
    await page.row('topics that begin with orders').waitFor();
    assert.deepEqual(await admin.describeAcls(), [{ ...acl, patternType: 'prefixed' }]);
    await page.photograph('acls');

    await page.button('Delete ACL User:alice').click();
    await page.apply('Delete ACL');
    await page.page.getByRole('heading', { name: 'There are no ACLs yet' }).waitFor();
    assert.deepEqual(await admin.describeAcls(), []);
  });

  it('explains why a cluster has no ACLs', async () => {
    const { served, page } = context();
    await page.open(served, '/acls');
    await page.page.getByText('Its brokers have no authorizer').waitFor();
    assert.equal(await page.button('Create ACL').count(), 0);
    assert.equal(await page.page.getByRole('link', { name: 'ACLs' }).count(), 0);
  });
}

export function testQuotas(context: Context): void {
  it('creates, changes and deletes a quota', async () => {
    const { served, page } = context();
    const admin = served.client.admin();
    await page.open(served, '/quotas');
    await page.button('Create quota').click();
    await page.field('For').selectOption('both');
    await page.field('User').fill(NAME);
    await page.field('Limit').fill('1048576');
    const command = await page.apply('Create quota');
    assert.match(command, /^sluice quotas set producer_byte_rate=1048576 --user '.*' --default-client-id --brokers /);
    const text = `user ${NAME}, all other client ids`;
    await page.row('1 MiB/s').waitFor();
    const entity = { user: NAME, clientId: null };
    assert.deepEqual(await admin.describeQuotas(), [{ entity, quotas: { producer_byte_rate: 1048576 } }]);

    await page.button(text).click();
    await page.field('Bytes written per second').fill('2048');
    await page.apply('Save');
    await page.row('2 KiB/s').waitFor();
    assert.deepEqual(await admin.describeQuotas(), [{ entity, quotas: { producer_byte_rate: 2048 } }]);

    await page.button(`Delete quota ${text}`).click();
    await page.apply('Delete quota');
    await page.page.getByRole('heading', { name: 'There are no quotas yet' }).waitFor();
    assert.deepEqual(await admin.describeQuotas(), []);
  });
}

export function testLogout(context: Context): void {
  it('does not ask for a password over plain HTTP from another machine', async () => {
    const { secure, page } = context();
    const remote = 'http://console.example';
    await page.page.context().clearCookies();
    await page.page.route(`${remote}/**`, async (route) =>
      route.fulfill({ response: await route.fetch({ url: route.request().url().replace(remote, secure.url) }) }),
    );
    await page.open({ url: remote }, '/users');
    await page.page.getByRole('alert').getByText('accepts passwords only over HTTPS').waitFor();
    assert.equal(await page.page.locator('input').count(), 0);
    await page.open(secure, '/users');
    await page.field('Password').waitFor();
    await page.page.unrouteAll({ behavior: 'ignoreErrors' });
  });

  it('ends the session on logout, and reports a failed logout', async () => {
    const { secure, page } = context();
    await page.page.context().clearCookies();
    await page.open(secure, '/users');
    await page.logIn(ADMIN);
    const cookie = (await page.page.context().cookies()).map(({ name, value }) => `${name}=${value}`).join('; ');
    const status = async () => (await fetch(`${secure.url}/api/users`, { method: 'HEAD', headers: { cookie } })).status;
    await page.page.route('**/api/session', (route) => route.abort(), { times: 1 });
    await page.button('Log out').click();
    await page.page.getByRole('alert').getByText('You are still logged in.').waitFor();
    assert.equal(await status(), 200);
    await page.button('Log out').click();
    await page.button('Log in').waitFor();
    assert.equal(await status(), 401);
    assert.deepEqual(await page.page.context().cookies(), []);
  });
}
