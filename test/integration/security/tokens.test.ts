/** OAUTHBEARER between clients, brokers and the controller, and delegation tokens. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { rmSync, writeFileSync } from 'node:fs';
import { type AddressInfo, createServer } from 'node:net';
import { join } from 'node:path';
import { after, before, describe, it } from 'node:test';
import { Cluster } from '../../../src/client/cluster/cluster.ts';
import { connectorOf, systemDependencies } from '../../../src/client/cluster/dependencies.ts';
import { Kafka, logLevel } from '../../../src/client/kafkajs/index.ts';
import { Client, type ClientOptions } from '../../../src/client/public/client.ts';
import type { SluiceError } from '../../../src/common/base/errors.ts';
import { until } from '../../../src/common/base/until.test-support.ts';
import { RealTurnClock } from '../../../src/common/network/loopback.test-support.ts';
import { makeTemporaryDirectory } from '../../../src/server/system/files/temporary-directory.ts';
import { AUDIENCE, IdentityProvider } from '../../harness/security/identity-provider.ts';
import { InProcessNodes } from '../../harness/sluice/in-process-nodes.ts';
import { SluiceCommand } from '../../harness/sluice/sluice-command.ts';
import { startTestBroker } from '../../harness/sluice/test-broker.ts';

const MODULE = 'org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule';

/** Two brokers that log in to each other, and to the controller on the first one, with tokens. */
describe('a cluster with an identity provider', () => {
  let nodes: InProcessNodes;
  const clients: Client[] = [];
  let provider: IdentityProvider;
  let home: string;

  before(async () => {
    home = makeTemporaryDirectory('sluice-tokens');
    provider = await IdentityProvider.start();
    const config = {
      listeners: 'CLIENTS://127.0.0.1:0',
      'listener.security.protocol.map': 'CLIENTS:SASL_PLAINTEXT,CONTROLLERS:SASL_PLAINTEXT',
      'inter.broker.listener.name': 'CLIENTS',
      'sasl.enabled.mechanisms': 'OAUTHBEARER,SCRAM-SHA-256,SCRAM-SHA-512',
      'sasl.mechanism.inter.broker.protocol': 'OAUTHBEARER',
      'sasl.mechanism.controller.protocol': 'OAUTHBEARER',
      ...provider.brokerOptions(),
      'sasl.oauthbearer.token.endpoint.url': provider.tokenUrl,
      'sasl.oauthbearer.client.credentials.client.id': 'broker',
      'sasl.oauthbearer.client.credentials.client.secret': 'secret',
      'delegation.token.secret.key': 'key-of-all-brokers',
      'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
      'super.users': 'User:broker;User:admin',
      'connection.failed.authentication.delay.ms': '1',
    };
    nodes = await InProcessNodes.start({ config });
    await nodes.launch(2, { config: { 'controller.listener.names': 'CONTROLLERS' } });
    const admin = client({ mechanism: 'OAUTHBEARER', token: () => provider.token('admin') }).admin();
    await admin.createTopic({ name: 'orders', replicationFactor: 2 });
  });

  after(async () => {
    for (const each of clients) await each.close();
    await nodes?.close();
    await provider[Symbol.asyncDispose]();
    rmSync(home, { recursive: true, force: true });
  });

  function client(sasl: NonNullable<ClientOptions['sasl']>, broker = 1): Client {
    const created = new Client({ brokers: nodes.running[broker]!.address, sasl, operationTimeoutMs: 5000 });
    clients.push(created);
    return created;
  }

  it('accepts clients with a token callback, client credentials and KafkaJS options', async () => {
    const credentials = { mechanism: 'OAUTHBEARER', clientId: 'admin', clientSecret: 'secret' } as const;
    await client({ ...credentials, tokenEndpoint: provider.tokenUrl })
      .producer()
      .send({ topic: 'orders', value: 'a' });
    const kafka = new Kafka({
      brokers: [nodes.address(1)],
      sasl: { mechanism: 'oauthbearer', oauthBearerProvider: async () => ({ value: await provider.token('admin') }) },
      logLevel: logLevel.NOTHING,
    });
    const admin = kafka.admin();
    await admin.connect();
    assert.deepEqual(await admin.listTopics(), ['orders']);
    await admin.disconnect();
  });

  it('distinguishes an unreachable token endpoint from a token function that throws', async (context) => {
    const server = createServer((socket) => socket.destroy()).listen(0, '127.0.0.1');
    context.after(() => server.close());
    await once(server, 'listening');
    const tokenEndpoint = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
    const connectWith = async (sasl: ClientOptions['sasl']) => {
      await using cluster = new Cluster({ bootstrapServers: nodes.address(1), sasl });
      await cluster.connection('any');
    };
    await assert.rejects(connectWith({ mechanism: 'OAUTHBEARER', tokenEndpoint, clientId: 'a', clientSecret: 'b' }), {
      code: 'CLUSTER_UNREACHABLE',
      message: new RegExp(`no token from ${tokenEndpoint}`),
    });
    await assert.rejects(connectWith({ mechanism: 'OAUTHBEARER', token: () => Promise.reject(new Error('busy')) }), {
      code: 'AUTHENTICATION_FAILED',
      message: /the token function threw Error/,
    });
  });

  it('abandons a hung token function after 30 s or when the client closes', async () => {
    const clock = new RealTurnClock();
    let calls = 0;
    const sasl = { mechanism: 'OAUTHBEARER', token: () => new Promise<string>(() => calls++) } as const;
    const cluster = new Cluster(
      { bootstrapServers: nodes.running.map(({ address }) => address), sasl },
      { ...systemDependencies, connect: connectorOf({ clock }) },
    );
    const timeout = { code: 'REQUEST_TIMED_OUT', retriable: true, message: /did not return within 30000 ms/ };
    const first = assert.rejects(cluster.connection('any'), timeout);
    await until(() => calls === 1);
    await Promise.all([first, clock.advance(30_000)]);
    const second = assert.rejects(cluster.connection('any'), { code: 'CLIENT_CLOSED' });
    await until(() => calls === 2);
    await Promise.all([second, cluster.close()]);
  });

  it('reports a rejected token to the client, and the reason only in the log', async () => {
    const token = await provider.token('mallory', { claims: { aud: 'billing' } });
    const listing = client({ mechanism: 'OAUTHBEARER', token: () => token }, 0)
      .admin()
      .listTopics();
    await assert.rejects(listing, { code: 'AUTHENTICATION_FAILED', message: /invalid_token/ });
    const lines = nodes.node(1).lines.filter(({ message }) => message === 'Authentication failed');
    assert.deepEqual(
      lines.map(({ fields }) => [fields['user'], fields['mechanism'], fields['reason']]),
      [['mallory', 'OAUTHBEARER', 'the token has an unexpected audience']],
    );
    assert.ok(!JSON.stringify(lines).includes(token));
  });

  it('reauthenticates with a new token before the old one expires', async () => {
    let tokens = 0;
    const short = client({
      mechanism: 'OAUTHBEARER',
      token: () => {
        tokens++;
        return provider.token('admin', { claims: { exp: Date.now() / 1000 + 0.3 } });
      },
    });
    while (tokens < 3) await short.admin().listTopics();
  });

  it('manages delegation tokens on the command line, and applications authenticate with them', async () => {
    const file = join(home, 'alice.properties');
    const lines = [
      'security.protocol=SASL_PLAINTEXT',
      'sasl.mechanism=OAUTHBEARER',
      `sasl.oauthbearer.token.endpoint.url=${provider.tokenUrl}`,
      `sasl.jaas.config=${MODULE} required clientId="alice" clientSecret="secret";`,
    ];
    writeFileSync(file, lines.join('\n'));
    const sluice = new SluiceCommand({ brokers: nodes.address(2) });
    const run = async (words: string, commandConfig = file): Promise<Record<string, string>[]> => {
      const { code, stdout, stderr } = await sluice.run([
        ...words.split(' '),
        '--command-config',
        commandConfig,
        '--json',
      ]);
      assert.equal(code, 0, stderr);
      return JSON.parse(stdout);
    };
    const [created] = await run('tokens create --renewer bob --lifetime 2d');
    const { id, hmac, ...shown } = created!;
    assert.deepEqual([shown['owner'], shown['renewers']], ['User:alice', 'User:bob']);
    const listed = await run('tokens list');
    assert.deepEqual(listed, [{ id, ...shown }], 'the list has no HMAC');
    const [renewed] = await run(`tokens renew ${id} --for 1h`);
    assert.ok(renewed!['expires']! < shown['expires']!);

    const credentials = { username: id!, password: hmac!, delegationToken: true };
    for (const mechanism of ['SCRAM-SHA-256', 'SCRAM-SHA-512']) {
      const admin = client({ mechanism, ...credentials }).admin();
      assert.deepEqual(await admin.listTopics(), [], 'the token stands for alice, who may see no topic');
      const refused = { code: 'DELEGATION_TOKEN_REQUEST_NOT_ALLOWED' };
      await assert.rejects(admin.createDelegationToken(), refused, 'a token creates no further ones');
      await assert.rejects(admin.listDelegationTokens(), refused);
      await assert.rejects(admin.expireDelegationToken(hmac!), refused);
    }
    await run(`tokens expire ${id}`);
    const expired = client({ mechanism: 'SCRAM-SHA-256', ...credentials }).admin();
    await assert.rejects(expired.listTopics(), { code: 'AUTHENTICATION_FAILED' });
  });

  it("shows and creates other users' tokens only with the required permission", async () => {
    const as = (user: string) => client({ mechanism: 'OAUTHBEARER', token: () => provider.token(user) }).admin();
    const denied = { code: 'DELEGATION_TOKEN_AUTHORIZATION_FAILED' };
    await assert.rejects(as('bob').createDelegationToken({ owner: 'User:carol' }), denied);
    const { id, hmac, requester } = await as('admin').createDelegationToken({ owner: 'User:carol' });
    assert.equal(requester, 'User:admin');
    const ids = async (user: string, owners?: string[]) =>
      (await as(user).listDelegationTokens(owners)).map((token) => token.id);
    assert.deepEqual(await ids('carol'), [id]);
    assert.deepEqual(await ids('bob'), []);
    assert.deepEqual(await ids('admin', ['User:bob']), []);
    await assert.rejects(as('bob').renewDelegationToken(hmac), { code: 'DELEGATION_TOKEN_OWNER_MISMATCH' });
    await as('carol').expireDelegationToken(hmac);
    assert.deepEqual(await ids('carol'), []);
  });

  it("picks up the identity provider's new key, but does not refetch for every unknown key", async () => {
    await provider.replaceKey('second');
    const listTopics = (keyId?: string) => {
      const token = () => provider.token('admin', keyId === undefined ? {} : { keyId });
      return client({ mechanism: 'OAUTHBEARER', token }, 0).admin().listTopics();
    };
    assert.equal((await listTopics()).length, 1);
    const { length } = provider.requests;
    await assert.rejects(listTopics('unknown'), { code: 'AUTHENTICATION_FAILED' });
    assert.equal(provider.requests.length, length);
  });
});

it('a listener does not start without a way to verify tokens, and warns if it accepts unsigned tokens', async () => {
  const config = { listeners: 'SASL_PLAINTEXT://127.0.0.1:0', 'sasl.enabled.mechanisms': 'OAUTHBEARER' };
  const start = (more: Record<string, string>) => startTestBroker({ config: { ...config, ...more } });
  await assert.rejects(start({}), /has no keys to verify tokens/);
  const keys = { 'sasl.oauthbearer.jwks.endpoint.url': 'file:///none' };
  await assert.rejects(start(keys), /expected\.audience is missing/);
  const audience = { ...keys, 'sasl.oauthbearer.expected.audience': AUDIENCE };
  await assert.rejects(start(audience), /expected\.issuer is missing/);
  const expected = { 'sasl.oauthbearer.expected.audience': AUDIENCE, 'sasl.oauthbearer.expected.issuer': 'issuer' };
  let remedy = '';
  for (const options of ['', ' clientId="broker" clientSecret="unsecured"']) {
    await assert.rejects(
      start({ ...expected, 'sasl.jaas.config': `${MODULE} required${options};` }),
      (error: SluiceError) => {
        remedy = error.remedy!;
        return /has no keys to verify tokens/.test(error.message);
      },
    );
  }
  const [, option, entry] = /set (listener\.\S+) to: (.*)$/.exec(remedy)!;
  await using broker = await start({ [option!]: entry! });
  assert.ok(broker.lines.some(({ message }) => message.startsWith('Clients can authenticate as any user')));
});
