/** The command of the image and its health check, with the variables and files of each image of Kafka. */
import assert from 'node:assert/strict';
import { copyFileSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { afterEach, beforeEach, it } from 'node:test';
import { makeTemporaryDirectory } from '../../../src/server/system/files/temporary-directory.ts';
import { TestAuthority } from '../../harness/security/certificates.ts';
import { SluiceCommand } from '../../harness/sluice/sluice-command.ts';
import { SluiceProcess } from '../../harness/sluice/sluice-process.ts';
import { unusedPorts } from '../../harness/system/ports.ts';

type Variables = Readonly<Record<string, string>>;

const CLUSTER_ID = 'MkU3OEVBNTcwNTJENDM2Qk';
const sluice = new SluiceCommand();
const running: SluiceProcess[] = [];
let root = '';

beforeEach(() => {
  root = makeTemporaryDirectory('sluice-container');
});

afterEach(async () => {
  await Promise.all(running.splice(0).map((each) => each.end('SIGKILL')));
  rmSync(root, { recursive: true });
});

async function addresses(count: number): Promise<string[]> {
  return (await unusedPorts(count)).map((port) => `127.0.0.1:${port}`);
}

function mounted(path: string): string {
  mkdirSync(dirname(join(root, path)), { recursive: true });
  return join(root, path);
}

function start(variables: Variables): SluiceProcess {
  const environment = { SLUICE_CONTAINER_ROOT: root, KAFKA_SLUICE_HTTP_LISTENER: 'none', ...variables };
  const node = new SluiceProcess(['--container'], { environment });
  running.push(node);
  return node;
}

async function health(variables: Variables, timeout = '60s'): Promise<number> {
  const environment = { SLUICE_CONTAINER_ROOT: root, KAFKA_SLUICE_HTTP_LISTENER: 'none', ...variables };
  return (await sluice.run(['wait', '--container', '--timeout', timeout], { environment })).code;
}

async function isServed(address: string, environment: Variables): Promise<boolean> {
  return (await sluice.run(['topics', 'list', '-b', address, '--timeout', '10s'], { environment })).code === 0;
}

function login(mechanism: string, user: string, password: string): Variables {
  const module = mechanism === 'PLAIN' ? 'plain.PlainLoginModule' : 'scram.ScramLoginModule';
  return {
    SLUICE_SECURITY_PROTOCOL: 'SASL_PLAINTEXT',
    SLUICE_SASL_MECHANISM: mechanism,
    SLUICE_SASL_JAAS_CONFIG: `org.apache.kafka.common.security.${module} required username="${user}" password="${password}";`,
  };
}

async function assertNeedsCertificate(address: string, authority: TestAuthority): Promise<void> {
  const tls = { SLUICE_SECURITY_PROTOCOL: 'SSL', SLUICE_SSL_TRUSTSTORE_LOCATION: authority.path('ca.crt') };
  const store = { SLUICE_SSL_KEYSTORE_LOCATION: authority.path('node.p12'), SLUICE_SSL_KEYSTORE_PASSWORD: 'secret' };
  assert.equal(await isServed(address, { ...tls, ...store }), true);
  assert.equal(await isServed(address, tls), false);
}

it('applies the mounted config file, the cluster id and the topic list, and later rejects a different id', async () => {
  const [address, http] = await addresses(2);
  writeFileSync(mounted('mnt/shared/config/server.properties'), `listeners=PLAINTEXT://${address}\nport=1\n`);
  const variables = { CLUSTER_ID, KAFKA_CREATE_TOPICS: 'a:3:1,b:1:1:compact', KAFKA_SLUICE_HTTP_LISTENER: http! };
  assert.notEqual(await health(variables, '200ms'), 0);
  for (let starts = 0; starts < 2; starts++) {
    const node = start(variables);
    await node.ready;
    assert.equal(await health(variables), 0);
    assert.match(await sluice.output(['topics', 'list', '-b', address!]), /^a\s.*\b3\b/m);
    assert.match(await sluice.output(['topics', 'describe', 'b', '-b', address!]), /cleanup.policy.*compact/);
    assert.match(node.log(), /port: no longer an option/);
    assert.doesNotMatch(node.log(), /"level":"error"/);
    await node.end('SIGTERM');
    assert.equal(node.child.exitCode, 0);
  }
  assert.match(readFileSync(join(root, 'var/lib/kafka/data/meta.properties'), 'utf8'), new RegExp(CLUSTER_ID));
  await assert.rejects(start({ CLUSTER_ID: 'other' }).ready, new RegExp(`belong to cluster ${CLUSTER_ID}`));
});

it("uses the stores, credentials files and JAAS file of Apache's and Confluent's images", async () => {
  const [tls, sasl, http] = await addresses(3);
  const authority = new TestAuthority(dirname(mounted('etc/kafka/secrets/ca.crt')));
  authority.certify('node');
  writeFileSync(authority.path('credentials'), 'secret\n');
  const module = 'org.apache.kafka.common.security.plain.PlainLoginModule';
  writeFileSync(authority.path('jaas.conf'), `KafkaServer { ${module} required user_alice="one"; };`);
  const variables = {
    KAFKA_LISTENERS: `SSL://${tls},SASL_PLAINTEXT://${sasl}`,
    KAFKA_SSL_KEYSTORE_FILENAME: 'node.p12',
    KAFKA_SSL_KEYSTORE_CREDENTIALS: 'credentials',
    KAFKA_SSL_KEY_CREDENTIALS: 'credentials',
    KAFKA_SSL_TRUSTSTORE_FILENAME: 'ca.crt',
    KAFKA_SSL_CLIENT_AUTH: 'required',
    KAFKA_SASL_ENABLED_MECHANISMS: 'PLAIN',
    KAFKA_OPTS: `-Djava.security.auth.login.config=${authority.path('jaas.conf')}`,
    KAFKA_CONFLUENT_BALANCER_TOPIC_REPLICATION_FACTOR: '1',
    KAFKA_SLUICE_HTTP_LISTENER: http!,
    KAFKA_SLUICE_HTTP_SSL_KEYSTORE_LOCATION: authority.path('node.p12'),
    KAFKA_SLUICE_HTTP_SSL_KEYSTORE_PASSWORD: 'secret',
  };
  await start(variables).ready;
  assert.equal(await health(variables), 0);
  await assertNeedsCertificate(tls!, authority);
  assert.equal(await isServed(sasl!, login('PLAIN', 'alice', 'one')), true);
  assert.equal(await isServed(sasl!, login('PLAIN', 'alice', 'two')), false);
});

it("uses the PEM files of Bitnami's image", async () => {
  const [address] = await addresses(1);
  const authority = new TestAuthority(root);
  authority.certify('node');
  const names = { 'node.key': 'keystore.key', 'node.crt': 'keystore.pem', 'ca.crt': 'truststore.pem' };
  for (const [from, to] of Object.entries(names))
    copyFileSync(authority.path(from), mounted(`opt/bitnami/kafka/config/certs/kafka.${to}`));
  const variables = { KAFKA_CFG_LISTENERS: `SSL://${address}`, KAFKA_TLS_TYPE: 'PEM' };
  await start(variables).ready;
  assert.equal(await health(variables), 0);
  await assertNeedsCertificate(address!, authority);
});

it("forms a cluster with Bitnami's users, and creates a topic once the second broker has joined", async () => {
  const nodes = [await addresses(3), await addresses(3)];
  const startNode = (id: number): SluiceProcess => {
    const [client, internal, controller] = nodes[id]!;
    return start({
      SLUICE_CONTAINER_ROOT: join(root, String(id)),
      KAFKA_KRAFT_CLUSTER_ID: CLUSTER_ID,
      KAFKA_CFG_NODE_ID: String(id),
      KAFKA_CFG_PROCESS_ROLES: id === 0 ? 'controller,broker' : 'broker',
      KAFKA_CFG_CONTROLLER_QUORUM_VOTERS: `0@${nodes[0]![2]}`,
      KAFKA_CFG_LISTENERS: `CLIENT://${client},INTERNAL://${internal}${id === 0 ? `,CONTROLLER://${controller}` : ''}`,
      KAFKA_CFG_LISTENER_SECURITY_PROTOCOL_MAP:
        'CLIENT:SASL_PLAINTEXT,INTERNAL:SASL_PLAINTEXT,CONTROLLER:SASL_PLAINTEXT',
      KAFKA_CFG_CONTROLLER_LISTENER_NAMES: 'CONTROLLER',
      KAFKA_CFG_INTER_BROKER_LISTENER_NAME: 'INTERNAL',
      KAFKA_CFG_SASL_MECHANISM_INTER_BROKER_PROTOCOL: 'SCRAM-SHA-256',
      KAFKA_CFG_SASL_MECHANISM_CONTROLLER_PROTOCOL: 'PLAIN',
      KAFKA_CLIENT_USERS: 'alice,bob',
      KAFKA_CLIENT_PASSWORDS: 'one,two',
      KAFKA_INTER_BROKER_PASSWORD: 'three',
      KAFKA_CONTROLLER_PASSWORD: 'fo"ur\\',
      KAFKA_CREATE_TOPICS: id === 0 ? 'both:2:2' : '',
    });
  };
  const address = nodes[0]![0]!;
  await startNode(0).ready;
  await startNode(1).ready;
  const environment = login('SCRAM-SHA-512', 'alice', 'one');
  await sluice.output(['wait', '-b', address, '--min-brokers', '2', '--topic', 'both'], { environment });
  await sluice.output(['produce', 'both', '-b', address], { environment, input: 'replicated\n' });
  assert.equal(await isServed(address, login('PLAIN', 'bob', 'two')), true);
  assert.equal(await isServed(address, login('PLAIN', 'user', 'bitnami')), false);
  const refused = await sluice.run(['wait', '-b', address], { environment: login('PLAIN', 'bob', 'one') });
  assert.equal(refused.code, 1);
  assert.doesNotMatch(refused.stderr, /not ready after/);
});
