/** The web console of a cluster with users: logins, rights, users, ACLs, quotas and transactions. */
import assert from 'node:assert/strict';
import { after, before, describe, it } from 'node:test';
import { Client } from '../../../src/client/public/client.ts';
import type {
  Acl,
  Quota,
  Session,
  TopicSummary,
  TransactionDetails,
  TransactionSummary,
  User,
} from '../../../src/tools/console/api/api-types.ts';
import { type ConsoleClient, openConsole } from '../../harness/console/console-client.ts';
import { type InProcessNode, startTestBroker } from '../../harness/sluice/test-broker.ts';

const MODULE = 'org.apache.kafka.common.security.plain.PlainLoginModule';

describe('a console with users', () => {
  let broker: InProcessNode;
  let admin: Client;
  let page: ConsoleClient;

  const logIn = (user: string, password: string): Promise<Session> =>
    page.call('POST', '/api/session', { user, password });

  before(async () => {
    broker = await startTestBroker({
      config: {
        listeners: 'SASL_PLAINTEXT://localhost:0',
        'sasl.enabled.mechanisms': 'PLAIN,SCRAM-SHA-256',
        'sasl.jaas.config': `${MODULE} required username="admin" password="right" user_admin="right";`,
        'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
        'super.users': 'User:admin',
        'connection.failed.authentication.delay.ms': '0',
        'transaction.state.log.num.partitions': '1',
      },
    });
    const brokers = `localhost:${broker.port}`;
    admin = new Client({ brokers, sasl: { mechanism: 'PLAIN', username: 'admin', password: 'right' } });
    await admin.admin().createTopic({ name: 'secret' });
    await admin.admin().createUsers([{ name: 'alice', password: 'first' }]);
    page = await openConsole({ bootstrapServers: brokers });
  });

  after(async () => {
    await page[Symbol.asyncDispose]();
    await admin.close();
    await broker.close();
  });

  it('shows nothing before login', async () => {
    const session = await page.call<Session>('GET', '/api/session');
    assert.deepEqual([session.login, session.cluster.id, session.user], ['required', null, null]);
    assert.deepEqual(session.mechanisms, ['SCRAM-SHA-256', 'PLAIN']);
    assert.equal(await page.failure('GET', '/api/topics'), 'LOGIN_REQUIRED');
    assert.equal(await page.failure('POST', '/api/topics', { name: 'x' }), 'LOGIN_REQUIRED');
  });

  it('gives users only their own permissions, until they log out', async () => {
    const session = await logIn('alice', 'first');
    assert.deepEqual([session.login, session.user], ['done', 'alice']);
    assert.ok(session.cluster.id);
    assert.deepEqual(await page.call('GET', '/api/topics'), []);
    assert.equal(await page.failure('POST', '/api/topics', { name: 'x' }), 'TOPIC_AUTHORIZATION_FAILED');
    assert.equal(await page.failure('GET', '/api/users'), 'CLUSTER_AUTHORIZATION_FAILED');
    const { cookie } = page;
    await page.call('DELETE', '/api/session');
    page.cookie = cookie;
    assert.equal(await page.failure('GET', '/api/topics'), 'LOGIN_REQUIRED');
  });

  it('ends the session of a deleted user before its next change', async () => {
    await admin.admin().createUsers([{ name: 'carol', password: 'secret' }]);
    await logIn('carol', 'secret');
    await admin.admin().deleteUsers([{ name: 'carol' }]);
    assert.equal(await page.failure('POST', '/api/users', { name: 'carol', password: 'again' }), 'LOGIN_REQUIRED');
    assert.equal(await page.failure('GET', '/api/topics'), 'LOGIN_REQUIRED');
  });

  it('keeps the session in a cookie that scripts and other sites cannot use', async () => {
    const headers = { 'content-type': 'application/json', origin: page.url };
    const answer = await page.send('POST', '/api/session', headers, '{"user":"admin","password":"right"}');
    assert.match(
      String(answer.headers['set-cookie']),
      /^sluice-session-\d+=[\w-]{43}; Path=\/; HttpOnly; SameSite=Strict$/,
    );
  });

  it('accepts a password only from a page that is served over HTTPS or on localhost', async () => {
    const logInAt = (origin: string, more = {}) => {
      const headers = { 'content-type': 'application/json', origin, host: new URL(origin).host, ...more };
      return page.send('POST', '/api/session', headers, '{"user":"admin","password":"right"}');
    };
    for (const origin of ['http://10.0.0.1:8092', 'http://console.example', 'http://localhost.example']) {
      const { status, headers, text } = await logInAt(origin);
      assert.deepEqual(
        [status, headers['set-cookie'], JSON.parse(text).error.code],
        [403, undefined, 'HTTPS_REQUIRED'],
      );
    }
    for (const origin of ['https://console.example', 'http://localhost:1', 'http://[::1]:1', 'http://sluice.localhost'])
      assert.equal((await logInAt(origin)).status, 200, origin);
    // This proxy rewrites the origin.
    assert.equal((await logInAt('http://sluice:8092', { 'x-forwarded-proto': 'https' })).status, 200);
  });

  it('manages users, ACLs and quotas', async () => {
    const session = await logIn('admin', 'right');
    assert.deepEqual(session.features, {
      transactions: true,
      users: true,
      acls: true,
      quotas: true,
      history: false,
    });
    assert.deepEqual(
      (await page.call<TopicSummary[]>('GET', '/api/topics')).map(({ name }) => name),
      ['secret'],
    );
    await page.call('POST', '/api/users', { name: 'bob', password: 'x' });
    assert.deepEqual(
      (await page.call<User[]>('GET', '/api/users')).map(({ name }) => name),
      ['alice', 'bob'],
    );
    await page.call('DELETE', '/api/users', { name: 'bob', mechanism: 'SCRAM-SHA-256' });
    assert.deepEqual(
      (await admin.admin().listUsers()).map(({ name }) => name),
      ['alice'],
    );

    const acl: Acl = {
      principal: 'User:alice',
      permission: 'allow',
      operation: 'describe',
      host: '*',
      resourceType: 'topic',
      patternType: 'prefixed',
      resourceName: 'sec',
    };
    await page.call('POST', '/api/acls', acl);
    assert.deepEqual(await page.call('GET', '/api/acls'), [acl]);
    assert.equal((await admin.admin().describeAcls({ principal: 'User:alice' })).length, 1);
    await page.call('DELETE', '/api/acls', acl);
    assert.equal(await page.failure('DELETE', '/api/acls', acl), 'RESOURCE_NOT_FOUND');
    assert.equal(await page.failure('POST', '/api/acls', { ...acl, operation: 'fly' }), 'INVALID_REQUEST');

    const quota: Quota = { user: 'alice', clientId: '<default>', ip: null, quota: 'producer_byte_rate', value: 5000 };
    await page.call('POST', '/api/quotas', quota);
    assert.deepEqual(await page.call('GET', '/api/quotas'), [quota]);
    const { value: _, ...named } = quota;
    await page.call('DELETE', '/api/quotas', named);
    assert.deepEqual(await page.call('GET', '/api/quotas'), []);
  });

  it('aborts a transaction and fences its producer', async () => {
    await logIn('admin', 'right');
    const producer = admin.producer({ transactionalId: 'pay/1' });
    const path = `/api/transactions/${encodeURIComponent('pay/1')}`;
    const transaction = producer.transaction(async (open) => {
      await open.send({ topic: 'secret', value: 'a' });
      const [listed] = await page.call<TransactionSummary[]>('GET', '/api/transactions');
      assert.deepEqual([listed!.transactionalId, listed!.state], ['pay/1', 'Ongoing']);
      const details = await page.call<TransactionDetails>('GET', path);
      assert.deepEqual(details.partitions, [{ topic: 'secret', partition: 0 }]);
      await page.call('POST', `${path}/abort`, {});
    });
    await assert.rejects(transaction, { code: 'PRODUCER_FENCED' });
    assert.notEqual((await page.call<TransactionDetails>('GET', path)).state, 'Ongoing');
    assert.equal(await page.failure('POST', '/api/transactions/none/abort', {}), 'TRANSACTIONAL_ID_NOT_FOUND');
    await producer.close().catch(() => undefined);
  });

  it('throttles a client after failed logins', async () => {
    page.cookie = '';
    const guess = () => page.failure('POST', '/api/session', { user: 'alice', password: 'guess' });
    assert.deepEqual([await guess(), await guess(), await guess()], ['LOGIN_FAILED', 'LOGIN_FAILED', 'LOGIN_FAILED']);
    assert.equal(await guess(), 'TOO_MANY_LOGINS');
    assert.equal(await page.failure('POST', '/api/session', { user: 'alice', password: 'first' }), 'TOO_MANY_LOGINS');
  });
});
