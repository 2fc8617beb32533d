/**
 * Three brokers whose REMOTE listener has SASL without TLS, and advertises a name that is not loopback. The clients' `connect`
 * leads that name to the brokers on loopback, and `seemRemote` hides that.
 */
import assert from 'node:assert/strict';
import { Socket } from 'node:net';
import { after, before, it, type TestContext } from 'node:test';
import { connectorOf, simulatedDependencies, systemDependencies } from '../../../src/client/cluster/dependencies.ts';
import { Client, type ClientOptions } from '../../../src/client/public/client.ts';
import { ProducingClient } from '../../../src/client/public/producing-client.ts';
import { withClusterCredentials } from '../../../src/client/schemas/cluster-credentials.ts';
import { eventually } from '../../../src/common/base/until.test-support.ts';
import { nodeTransport } from '../../../src/common/network/transport.ts';
import { InProcessNodes } from '../../harness/sluice/in-process-nodes.ts';
import { SluiceCommand } from '../../harness/sluice/sluice-command.ts';
import { unusedPorts } from '../../harness/system/ports.ts';

const IDS = [1, 2, 3];
const REMOTE = 'kafka.invalid';
const plain = { mechanism: 'PLAIN', username: 'admin', password: 'secret' };
const bearer = { mechanism: 'OAUTHBEARER', token: () => assert.fail('a token was requested') } as const;
const REFUSAL = { code: 'INVALID_OPTION', message: /in cleartext/, remedy: /tls: false/ };

let nodes: InProcessNodes;
let ports: number[];

before(async () => {
  ports = await unusedPorts(IDS.length);
  nodes = await InProcessNodes.start({
    count: IDS.length,
    voters: IDS,
    config: (id, all) => ({
      listeners: `LOCAL://${all.address(id)},REMOTE://127.0.0.1:${ports[id - 1]},CONTROLLER://${all.address(id, 'controller')}`,
      'advertised.listeners': `LOCAL://${all.address(id)},REMOTE://${REMOTE}:${ports[id - 1]}`,
      'listener.security.protocol.map': 'LOCAL:SASL_PLAINTEXT,REMOTE:SASL_PLAINTEXT,CONTROLLER:SASL_PLAINTEXT',
      'inter.broker.listener.name': 'LOCAL',
      'sasl.enabled.mechanisms': 'PLAIN,SCRAM-SHA-256',
      'sasl.mechanism.controller.protocol': 'PLAIN',
      'sasl.mechanism.inter.broker.protocol': 'PLAIN',
      'sasl.jaas.config':
        'org.apache.kafka.common.security.plain.PlainLoginModule required username="admin" password="secret" user_admin="secret";',
      'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
      'super.users': 'User:admin',
    }),
  });
  await using client = new Client({ brokers: nodes.address(1), sasl: plain });
  await client.admin().createTopic({ name: 'orders', partitions: 3, replicationFactor: 3 });
  await client.admin().createUsers([{ name: 'admin', password: 'secret' }]);
});

after(() => nodes?.close());

/** Makes every new socket report this peer address. Node's getter cannot be replaced, but its source can. */
function seemRemote(context: TestContext, addressOf = (): string | undefined => '192.0.2.1'): void {
  const original = Socket.prototype._getpeername;
  context.mock.method(Socket.prototype, '_getpeername', function () {
    const peer = original.call(this);
    const isBroker = ports.includes(peer.port) || nodes.address(1).endsWith(`:${peer.port}`);
    return isBroker ? { ...peer, address: addressOf() } : peer;
  });
}

/** `hosts` has those to which the client has sent anything. */
function open(context: TestContext, more: Partial<ClientOptions>) {
  const options = { brokers: `${REMOTE}:${ports[0]}`, ...more };
  const hosts = new Set<string>();
  const connect = (target, listener) => {
    const socket = nodeTransport.connect({ ...target, host: '127.0.0.1' }, listener);
    const write = socket.write.bind(socket);
    socket.writeNow = undefined;
    socket.write = (...data) => {
      hosts.add(target.host);
      return write(...data);
    };
    return socket;
  };
  simulatedDependencies.set(options, {
    ...systemDependencies,
    connect: connectorOf({ clock: systemDependencies.clock, transport: { ...nodeTransport, connect } }),
  });
  const client = new Client(options);
  context.after(() => client.close());
  return { client, hosts };
}

async function assertAllRefuse(client: Client): Promise<void> {
  await assert.rejects(client.connect(), REFUSAL);
  await assert.rejects(client.admin().createTopic({ name: 'other' }), REFUSAL);
  await assert.rejects(client.producer().send({ topic: 'orders', value: 'a' }), REFUSAL);
  await assert.rejects(client.shareConsumer({ groupId: 'workers', topics: ['orders'] }).receive(), REFUSAL);
  for (const group of [{}, { groupId: 'billing' }]) {
    const consumer = client.consumer({ topics: ['orders'], ...group });
    await assert.rejects(consumer[Symbol.asyncIterator]().next(), REFUSAL);
  }
}

it('sends no PLAIN password or bearer token to a remote bootstrap server', async (context) => {
  seemRemote(context);
  for (const sasl of [plain, { ...plain, mechanism: 'plain' }, bearer]) {
    const { client, hosts } = open(context, { sasl });
    await assertAllRefuse(client);
    assert.deepEqual([...hosts], []);
  }
});

it('sends no password to the remote brokers that a local bootstrap server advertises', {
  timeout: 20_000,
}, async (context) => {
  seemRemote(context);
  const { client, hosts } = open(context, { brokers: `localhost:${ports[0]}`, sasl: plain });
  await assertAllRefuse(client);
  assert.deepEqual([...hosts], ['localhost']);
});

it('reaches all remote brokers with SCRAM, or with tls: false', async (context) => {
  seemRemote(context);
  for (const options of [{ sasl: plain, tls: false }, { sasl: { ...plain, mechanism: 'SCRAM-SHA-256' } }] as const) {
    const { client, hosts } = open(context, options);
    await eventually(() => client.connect());
    await client.producer().sendAll([0, 1, 2].map((partition) => ({ topic: 'orders', partition, value: 'a' })));
    assert.deepEqual([...hosts], [REMOTE]);
  }
});

it('sends the password to a name that leads to loopback, even after a connection without an address', async (context) => {
  let connections = 0;
  seemRemote(context, () => (connections++ === 0 ? undefined : '127.0.0.1'));
  const { client, hosts } = open(context, { sasl: plain });
  await client.producer().sendAll([0, 1, 2].map((partition) => ({ topic: 'orders', partition, value: 'a' })));
  assert.deepEqual([...hosts], [REMOTE]);
});

// 0.0.0.0 is not a loopback address, but leads to this machine.
it('restricts the producer-only client too, but not the CLI', async (context) => {
  seemRemote(context);
  const brokers = nodes.address(1).replace(/^.*:/, '0.0.0.0:');
  await using strict = new ProducingClient({ brokers, sasl: plain });
  await assert.rejects(strict.connect(), REFUSAL);
  await using lenient = new ProducingClient({ brokers, sasl: plain, tls: false });
  await lenient.connect();
  const environment = {
    SLUICE_SECURITY_PROTOCOL: 'SASL_PLAINTEXT',
    SLUICE_SASL_MECHANISM: 'PLAIN',
    SLUICE_SASL_USERNAME: 'admin',
    SLUICE_SASL_PASSWORD: 'secret',
  };
  assert.match(await new SluiceCommand({ brokers }).output(['topics', 'list'], { environment }), /orders/);
});

it('rejects a remote http token endpoint without allowHttp or tls: false, even if the brokers use TLS', async () => {
  const create = (tokenEndpoint: string, tls?: ClientOptions['tls'], allowHttp?: boolean) =>
    new Client({
      brokers: nodes.address(1),
      tls,
      sasl: { mechanism: 'OAUTHBEARER', tokenEndpoint, clientId: 'billing', clientSecret: 'secret', allowHttp },
    });
  for (const tls of [undefined, {}]) {
    assert.throws(() => create(`http://${REMOTE}/token`, tls), { ...REFUSAL, remedy: /sasl\.allowHttp/ });
    assert.throws(() => create(`http://${REMOTE}/token`, tls, 'false' as never), /sasl\.allowHttp/);
    await create(`http://${REMOTE}/token`, tls, true).close();
  }
  await create(`http://${REMOTE}/token`, false).close();
  for (const url of [`https://${REMOTE}`, 'http://localhost:1', 'http://[::1]:1']) await create(url).close();
});

it('keeps the credentials from a remote built-in registry without TLS', () => {
  for (const sasl of [plain, bearer]) {
    const optionsFor = (host: string, protectsSecrets: boolean) =>
      withClusterCredentials(`http://${host}:8081`, { sasl, protectsSecrets });
    assert.throws(() => optionsFor(REMOTE, true), { code: 'REGISTRY_ACCESS_DENIED' });
    assert.ok(optionsFor('localhost', true).auth && optionsFor(REMOTE, false).auth);
  }
});
