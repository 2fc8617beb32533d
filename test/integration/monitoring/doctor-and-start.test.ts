/** `sluice doctor --config` refuses exactly the files that `sluice start` refuses, with the same message. */
import assert from 'node:assert/strict';
import { cpSync, existsSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { test } from 'node:test';
import type { Finding } from '../../../src/tools/inspect/checks/findings.ts';
import { NodeProcesses } from '../../harness/sluice/node-processes.ts';

type Options = Record<string, string>;
type Case = (nodes: NodeProcesses) => Options | Promise<Options>;

const listener = (nodes: NodeProcesses, protocol: string): Options => ({
  listeners: `${protocol}://${nodes.address(1)}`,
});

async function used(nodes: NodeProcesses): Promise<void> {
  await nodes.start(1);
  await nodes.stop(1);
}

const REJECTED: Readonly<Record<string, Case>> = {
  'an unknown option': () => ({ 'num.partitionz': '3' }),
  'a damaged key store': (nodes) => {
    writeFileSync(nodes.path(1, 'broker.jks'), Buffer.from('feedfeed0000000200000000', 'hex'));
    return { ...listener(nodes, 'SSL'), 'ssl.keystore.location': 'broker.jks' };
  },
  'a missing key store': (nodes) => ({ ...listener(nodes, 'SSL'), 'ssl.keystore.location': nodes.path(1, 'none.pem') }),
  'a controller listener with TLS but no certificate': (nodes) => ({
    listeners: `PLAINTEXT://${nodes.address(1)},CONTROLLER://${nodes.address(1, 'controller')}`,
    'controller.listener.names': 'CONTROLLER',
    'listener.security.protocol.map': 'PLAINTEXT:PLAINTEXT,CONTROLLER:SSL',
  }),
  'a secured node whose controller listener is not mapped': (nodes) => ({
    listeners: `SASL_PLAINTEXT://${nodes.address(1)},CONTROLLER://:0`,
    'controller.listener.names': 'CONTROLLER',
    'sasl.enabled.mechanisms': 'SCRAM-SHA-256',
  }),
  'a dedicated controller with ACLs whose listener is not mapped': () => ({
    'process.roles': 'controller',
    listeners: 'CONTROLLER://:0',
    'controller.listener.names': 'CONTROLLER',
    'controller.quorum.voters': '1@127.0.0.1:1',
    'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
  }),
  'client certificates without a truststore': async (nodes) => {
    await nodes.command(1).output(['certificates', 'create', '--dir', nodes.path(1, 'tls'), '--host', '127.0.0.1']);
    const keyStore = nodes.path(1, 'tls', 'broker.pem');
    return { ...listener(nodes, 'SSL'), 'ssl.keystore.location': keyStore, 'ssl.client.auth': 'required' };
  },
  'a demand for client certificates that no listener uses': async (nodes) => ({
    ...(await REJECTED['client certificates without a truststore']!(nodes)),
    ...listener(nodes, 'SASL_SSL'),
    'sasl.enabled.mechanisms': 'SCRAM-SHA-256',
  }),
  'OAuth without keys': (nodes) => ({
    ...listener(nodes, 'SASL_PLAINTEXT'),
    'sasl.enabled.mechanisms': 'OAUTHBEARER',
    'sasl.jaas.config': 'org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule required;',
  }),
  'OAuth without keys on the listener of a sole controller': (nodes) => ({
    listeners: `PLAINTEXT://${nodes.address(1)},CONTROLLER://${nodes.address(1, 'controller')}`,
    'controller.listener.names': 'CONTROLLER',
    'listener.security.protocol.map': 'PLAINTEXT:PLAINTEXT,CONTROLLER:SASL_PLAINTEXT',
    'sasl.enabled.mechanisms': 'OAUTHBEARER',
    'sasl.jaas.config': 'org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule required;',
  }),
  'PLAIN without users': (nodes) => ({ ...listener(nodes, 'SASL_PLAINTEXT'), 'sasl.enabled.mechanisms': 'PLAIN' }),
  Kerberos: (nodes) => ({ ...listener(nodes, 'SASL_PLAINTEXT'), 'sasl.enabled.mechanisms': 'GSSAPI' }),
  'Kerberos between controllers': (nodes) => ({
    listeners: `PLAINTEXT://${nodes.address(1)},CONTROLLER://${nodes.address(1, 'controller')}`,
    'controller.listener.names': 'CONTROLLER',
    'controller.quorum.voters': [1, 2].map((id) => `${id}@${nodes.address(id, 'controller')}`).join(','),
    'listener.security.protocol.map': 'PLAINTEXT:PLAINTEXT,CONTROLLER:SASL_PLAINTEXT',
    'sasl.enabled.mechanisms': 'GSSAPI',
    'sasl.mechanism.controller.protocol': 'PLAIN',
    'sasl.jaas.config': 'org.apache.kafka.common.security.plain.PlainLoginModule required username="a" password="b";',
  }),
  'a listener on an address of another machine': () => ({ listeners: 'PLAINTEXT://192.0.2.1:0' }),
  'an HTTP listener on an address of another machine': () => ({ 'sluice.http.listener': '192.0.2.1:0' }),
  'a missing key store of the HTTP listener': (nodes) => ({
    'sluice.http.ssl.keystore.location': nodes.path(1, 'none.pem'),
  }),
  'the directory of another node': async (nodes) => {
    await used(nodes);
    return { 'node.id': '2' };
  },
  'a new metadata.log.dir': async (nodes) => {
    await used(nodes);
    return { 'metadata.log.dir': nodes.path(1, 'metadata') };
  },
  'missing metadata': async (nodes) => {
    await used(nodes);
    rmSync(nodes.path(1, 'data', '__cluster_metadata-0'), { recursive: true });
    return {};
  },
  'older metadata': async (nodes) => {
    const [log, backup] = [nodes.path(1, 'data', '__cluster_metadata-0'), nodes.path(1, 'backup')];
    await used(nodes);
    cpSync(log, backup, { recursive: true });
    await nodes.start(1);
    await nodes.command(1).output(['topics', 'create', 'orders']);
    await nodes.stop(1);
    rmSync(log, { recursive: true });
    cpSync(backup, log, { recursive: true });
    return {};
  },
  'damaged metadata': async (nodes) => {
    await used(nodes);
    const path = nodes.path(1, 'data', '__cluster_metadata-0', `${'0'.repeat(20)}.log`);
    writeFileSync(path, readFileSync(path).fill(0xff, 30, 40));
    return {};
  },
};

async function problemsOf(nodes: NodeProcesses): Promise<string[]> {
  const { stdout } = await nodes.command(1).run(['doctor', '--config', 'server.properties', '--json']);
  const { findings } = JSON.parse(stdout) as { findings: Finding[] };
  return findings
    .filter(({ check, severity }) => check === 'migration-options' && severity === 'error')
    .map(({ message }) => message);
}

for (const [title, prepare] of Object.entries(REJECTED)) {
  test(`doctor and start both reject ${title}`, async (context) => {
    const nodes = await NodeProcesses.create(context);
    nodes.configure(1);
    nodes.configure(1, await prepare(nodes));
    const problems = await problemsOf(nodes);
    await assert.rejects(nodes.start(1));
    const { error } = JSON.parse(nodes.log(1).trimEnd().split('\n').at(-1)!) as { error: { message: string } };
    assert.equal(problems.length, 1);
    assert.ok(problems[0]!.endsWith(error.message), `doctor: ${problems[0]}\nstart: ${error.message}`);
  });
}

test('doctor reports all the problems of a file in one run', async (context) => {
  const nodes = await NodeProcesses.create(context);
  nodes.configure(1);
  nodes.configure(1, {
    ...(await REJECTED['client certificates without a truststore']!(nodes)),
    ...(await REJECTED['OAuth without keys']!(nodes)),
    listeners: `SSL://${nodes.address(1)},SASL_PLAINTEXT://127.0.0.1:0,CONTROLLER://:0`,
    'controller.listener.names': 'CONTROLLER',
  });
  const problems = await problemsOf(nodes);
  assert.equal(problems.length, 3, String(problems));
  assert.match(String(problems), /no keys to verify tokens.*anyone could change the cluster.*has no truststore/);
});

test('doctor accepts a file before the first start and while the node runs, and creates nothing', async (context) => {
  const nodes = await NodeProcesses.create(context);
  // A single node needs no credentials for connections to other brokers.
  const jaas = 'org.apache.kafka.common.security.plain.PlainLoginModule required user_alice="secret";';
  nodes.configure(1, {
    ...listener(nodes, 'SASL_PLAINTEXT'),
    'sasl.enabled.mechanisms': 'PLAIN',
    'listener.name.sasl_plaintext.plain.sasl.jaas.config': jaas,
  });
  assert.deepEqual(await problemsOf(nodes), []);
  assert.ok(!existsSync(nodes.path(1, 'data')), String(readdirSync(nodes.path(1))));
  await nodes.start(1);
  assert.deepEqual(await problemsOf(nodes), []);
});

test('doctor rejects a cluster member that cannot authenticate to the others', async (context) => {
  const nodes = await NodeProcesses.create(context);
  nodes.configureMember(1, [2, 3], {
    'listener.security.protocol.map': 'PLAINTEXT:PLAINTEXT,CONTROLLER:SASL_PLAINTEXT',
    'sasl.mechanism.controller.protocol': 'PLAIN',
  });
  assert.match(String(await problemsOf(nodes)), /listener\.name\.controller\.plain\.sasl\.jaas\.config: is missing/);
});
