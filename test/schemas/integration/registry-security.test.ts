/** The schema registry on three brokers with TLS, SASL and ACLs. */
import assert from 'node:assert/strict';
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import type { Acl } from '../../../src/client/admin/acls.ts';
import { Client } from '../../../src/client/public/client.ts';
import { until } from '../../../src/common/base/until.test-support.ts';
import { writeSchemaId } from '../../../src/common/schemas/framing.ts';
import type { BrokerServices } from '../../../src/server/broker/services.ts';
import { makeTemporaryDirectory } from '../../../src/server/system/files/temporary-directory.ts';
import { readSchemaSources } from '../../../src/tools/cli/commands/console/schema-sources.ts';
import { basic, recordSchema, registryAt } from '../../harness/protocol/registry-requests.ts';
import { TestAuthority } from '../../harness/security/certificates.ts';
import { InProcessNodes } from '../../harness/sluice/in-process-nodes.ts';
import { SluiceCommand } from '../../harness/sluice/sluice-command.ts';

const JAAS =
  'org.apache.kafka.common.security.plain.PlainLoginModule required username="admin" password="secret" user_admin="secret";';
const home = makeTemporaryDirectory('sluice-registry');
const authority = new TestAuthority(home);
authority.certify('broker');
const ca = readFileSync(authority.path('ca.crt'));
let nodes: InProcessNodes;
const services: BrokerServices[] = [];
let client: Client;

const as = (user: string, { password = 'secret', broker = 1, headers = {} } = {}) =>
  registryAt(nodes.running[broker]!.schemaRegistryUrl!, { ca, headers: { ...basic(user, password), ...headers } });
const connect = (username: string, mechanism: 'PLAIN' | 'SCRAM-SHA-256' = 'SCRAM-SHA-256') =>
  new Client({
    brokers: nodes.address(1),
    tls: { ca },
    sasl: { mechanism, username, password: 'secret' },
  });

/** Waits until all brokers have the change. */
async function changed(change: Promise<unknown>): Promise<void> {
  await change;
  const [first, ...others] = services.map(({ quorum }) => quorum);
  const { offset } = first!.image();
  await until(() => others.every((quorum) => quorum.image().offset >= offset), 'the metadata');
}

function grant(
  user: string,
  operation: Acl['operation'],
  resourceName: string,
  more: Partial<Acl> = {},
): Promise<void> {
  const acl = { resourceType: 'topic', patternType: 'literal', host: '*', permission: 'allow' } as const;
  return changed(client.admin().createAcls([{ ...acl, principal: `User:${user}`, operation, resourceName, ...more }]));
}

before(async () => {
  const config = {
    listeners: 'SASL_SSL://127.0.0.1:0',
    'inter.broker.listener.name': 'SASL_SSL',
    'sasl.enabled.mechanisms': 'PLAIN,SCRAM-SHA-256,SCRAM-SHA-512',
    'sasl.mechanism.inter.broker.protocol': 'PLAIN',
    'sasl.jaas.config': JAAS,
    'ssl.keystore.location': authority.path('broker.p12'),
    'ssl.keystore.password': 'secret',
    'ssl.truststore.location': authority.path('ca.crt'),
    'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
    'super.users': 'User:admin',
    'delegation.token.secret.key': 'key',
    'connection.failed.authentication.delay.ms': '0',
  };
  nodes = await InProcessNodes.start({
    count: 3,
    schemaRegistry: true,
    config,
    onServices: (each) => services.push(each),
  });
  client = connect('admin', 'PLAIN');
  const users = ['writer', 'reader', 'stranger', 'office'].map((name) => ({ name, password: 'secret' }));
  await client.admin().createUsers([...users, { name: 'carol', password: 'a:ä', mechanism: 'SCRAM-SHA-512' }]);
  await grant('writer', 'write', 'orders');
  await grant('reader', 'read', 'orders');
});

after(async () => {
  await client.close();
  await nodes?.close();
  rmSync(home, { recursive: true });
});

const auditLines = (action: string) =>
  nodes
    .node(2)
    .lines.filter(({ message, fields }) => message === 'Audit' && fields['action'] === action)
    .map(({ fields }) => fields);

test('users authenticate with their password until it is changed', async () => {
  const { status, headers, body } = await registryAt(nodes.node(2).schemaRegistryUrl!, { ca }).send('GET', '/subjects');
  assert.deepEqual([status, body['error_code'], headers['www-authenticate']], [401, 40101, 'Basic realm="Sluice"']);
  const logIn = (user: string, password: string) => as(user, { password }).status('GET', '/subjects');
  assert.deepEqual([await logIn('admin', 'secret'), await logIn('carol', 'a:ä')], [200, 200]);
  for (const user of ['admin', 'carol', 'nobody', '']) assert.equal(await logIn(user, 'wrong'), 401);
  assert.equal(await logIn('nobody', ''), 401);
  assert.ok(auditLines('Login').some(({ user, listener }) => user === 'carol' && listener === 'registry'));
  await changed(client.admin().createUsers([{ name: 'carol', password: 'new', mechanism: 'SCRAM-SHA-512' }]));
  assert.deepEqual([await logIn('carol', 'a:ä'), await logIn('carol', 'new')], [401, 200]);
  await changed(client.admin().deleteUsers([{ name: 'carol', mechanism: 'SCRAM-SHA-512' }]));
  assert.equal(await logIn('carol', 'new'), 401);
});

test('permissions on a topic grant access to its subjects, and to no others', async () => {
  const secret = await as('admin').register('salaries-value', recordSchema('Salary'));
  const { id } = await as('writer').register('orders-value', recordSchema('Order'));
  await as('writer').register('orders-com.example.Refund', recordSchema('com.example.Refund'));
  assert.deepEqual((await as('reader').send('GET', '/subjects')).body, ['orders-com.example.Refund', 'orders-value']);
  const schema = { schema: '"string"' };
  const references = [{ name: 'Salary', subject: 'salaries-value', version: 1 }];
  const cases = [
    ['reader', 'GET', `/schemas/ids/${id}`, 200],
    ['writer', 'GET', '/subjects/orders-value/versions/latest', 200],
    ['writer', 'PUT', '/config/orders-value', 200, { compatibility: 'BACKWARD' }],
    ['writer', 'PUT', '/config/orders-value', 403, { compatibility: 'NONE' }],
    ['reader', 'POST', '/subjects/orders-key/versions', 403, schema],
    ['writer', 'POST', '/subjects/orders-eu-value/versions', 403, schema],
    ['writer', 'POST', '/subjects/:.test:orders-value/versions', 403, schema],
    ['writer', 'POST', '/contexts/.test/subjects/orders-value/versions', 403, schema],
    ['writer', 'POST', '/subjects/orders-key/versions', 403, { schema: '["null","Salary"]', references }],
    ['writer', 'DELETE', '/subjects/orders-value', 403],
    ['writer', 'PUT', '/config', 403, { compatibility: 'NONE' }],
    ['writer', 'PUT', '/config/:.:', 403, { compatibility: 'NONE' }],
    ['writer', 'PUT', '/mode', 403, { mode: 'READONLY' }],
    ['stranger', 'GET', '/subjects/orders-value/versions', 403],
    ['stranger', 'GET', `/schemas/ids/${id}`, 403],
    ['reader', 'GET', `/schemas/ids/${secret.id}?subject=orders-value`, 403],
    ['reader', 'GET', `/schemas/ids/${secret.id}/schema`, 403],
    ['reader', 'GET', `/schemas/guids/${secret.guid}`, 403],
  ] as const;
  for (const [user, method, path, expected, body] of cases)
    assert.equal(await as(user).status(method, path, body), expected, `${user}: ${method} ${path}`);
  assert.doesNotMatch(JSON.stringify((await as('reader').send('GET', '/schemas')).body), /salar/i);
  await grant('writer', 'delete', 'orders');
  assert.equal(await as('writer').status('DELETE', '/subjects/orders-com.example.Refund'), 200);
  const deletions = auditLines('DeleteSchema').map(({ user, outcome }) => `${user} ${outcome}`);
  assert.deepEqual(deletions, ['User:writer denied', 'User:writer done']);
});

test("a delegation token has its owner's permissions until it expires", async () => {
  await using reader = connect('reader');
  const creating = reader.admin().createDelegationToken();
  await changed(creating);
  const { id, hmac } = await creating;
  const status = () => as(id, { password: hmac }).status('GET', '/subjects/orders-value/versions');
  assert.equal(await status(), 200);
  await changed(reader.admin().expireDelegationToken(hmac));
  assert.equal(await status(), 401);
});

test("host ACLs apply to the address in a console's ticket, which can be used only once", async () => {
  await grant('office', 'describe', 'orders', { host: '10.1.2.3' });
  const status = (headers = {}) => as('office', { headers }).status('GET', '/subjects/orders-value/versions');
  await services[0]!.addressTickets.withTicket('10.1.2.3', async ({ issuer, secret }) => {
    const headers = { 'sluice-address-ticket': `${issuer}:${secret.toString('hex')}` };
    assert.deepEqual([await status(headers), await status(), await status(headers)], [200, 403, 403]);
  });
  assert.equal(await status({ 'x-forwarded-for': '10.1.2.3' }), 403);
});

test('producers use schemas that they have just registered through another broker', async () => {
  const configs = {
    'sluice.value.schema.payload.validation': 'true',
    'confluent.value.subject.name.strategy': 'TopicRecordNameStrategy',
  };
  await changed(client.admin().createTopic({ name: 'orders', partitions: 3, replicationFactor: 3, configs }));
  await using writer = connect('writer');
  await Promise.all(
    [0, 1, 2].map(async (partition) => {
      const producer = writer.producer();
      for (let round = 0; round < 6; round++) {
        const name = `Event${partition}x${round}`;
        const { id } = await as('writer', { broker: round % 3 }).register(`orders-${name}`, recordSchema(name));
        const value = Buffer.concat([writeSchemaId({ id }), Buffer.from([2])]);
        assert.equal((await producer.send({ topic: 'orders', partition, value })).offset, BigInt(round));
      }
      await assert.rejects(producer.send({ topic: 'orders', partition, value: 'text' }), /has no schema id/);
    }),
  );
});

test('a client properties file can name the built-in registry', async () => {
  const commandConfig = join(home, 'client.properties');
  const list = async (...lines: string[]) => {
    const settings = [
      `bootstrap.servers=${nodes.address(1)}`,
      'security.protocol=SASL_SSL',
      `ssl.ca.location=${authority.path('ca.crt')}`,
      'sasl.mechanism=PLAIN\nsasl.username=admin\nsasl.password=secret',
      `schema.registry.url=${nodes.running.map(({ schemaRegistryUrl }) => schemaRegistryUrl).join()}`,
    ];
    writeFileSync(commandConfig, [...settings, ...lines].join('\n'));
    return (await new SluiceCommand().run(['schemas', 'list', '--command-config', commandConfig])).code;
  };
  const trust = `schema.registry.ssl.truststore.location=${authority.path('ca.crt')}`;
  assert.equal(await list(), 0);
  assert.equal(await list(trust, 'basic.auth.user.info=admin:wrong'), 1);
  assert.equal(await list(trust, 'basic.auth.credentials.source=SASL_INHERIT'), 0);
  const options = { commandConfig, json: false, registryLogin: false, schemaFile: [], keySchemaFile: [] };
  assert.equal((await readSchemaSources(options)).registry, undefined, "the console keeps each user's permissions");
});
