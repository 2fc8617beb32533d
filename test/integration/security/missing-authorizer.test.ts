/** A secured node lacks its authorizer.class.name line. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Client } from '../../../src/client/public/client.ts';
import { eventually } from '../../../src/common/base/until.test-support.ts';
import { NodeProcesses } from '../../harness/sluice/node-processes.ts';

const NAME = 'authorizer.class.name';
const REST = { 'super.users': 'User:admin', 'allow.everyone.if.no.acl.found': 'true' };
const ACLS = { ...REST, [NAME]: 'org.apache.kafka.metadata.authorizer.StandardAuthorizer' };
const REFUSAL = /the cluster has ACLs, but this node would ignore them/;

async function denySalaries(nodes: NodeProcesses, id: number): Promise<void> {
  const sluice = nodes.command(id);
  await sluice.output(['topics', 'create', 'salaries']);
  await sluice.output('acls create --deny --user ANONYMOUS --topic salaries --operation all'.split(' '));
  await eventually(async () => assert.equal(await seesSalaries(nodes, id), false));
}

async function seesSalaries(nodes: NodeProcesses, id: number): Promise<boolean> {
  return (await nodes.command(id).output(['topics', 'list'])).includes('salaries');
}

test('a node starts without an authorizer only if that is explicit, or if it has no security options', async (context) => {
  const nodes = await NodeProcesses.create(context);
  const doctor = async () => (await nodes.command(1).run(['doctor', '--config', 'server.properties', '--json'])).stdout;
  nodes.configure(1, REST);
  await nodes.start(1);
  await nodes.stop(1);
  nodes.configure(1, ACLS);
  await nodes.start(1);
  await denySalaries(nodes, 1);
  nodes.configure(1, REST);
  assert.match(await doctor(), REFUSAL);
  await nodes.stop(1);

  const withSasl = { listeners: `SASL_PLAINTEXT://${nodes.address(1)}`, 'sasl.enabled.mechanisms': 'SCRAM-SHA-256' };
  for (const config of [{ 'super.users': 'User:admin' }, { 'allow.everyone.if.no.acl.found': 'true' }, withSasl]) {
    nodes.configure(1, config);
    await assert.rejects(nodes.start(1), REFUSAL);
  }
  assert.ok(nodes.log(1).includes(`Set ${NAME}=${ACLS[NAME]}.`), nodes.log(1));
  for (const config of [{ ...REST, [NAME]: '' }, {}, ACLS]) {
    nodes.configure(1, config);
    assert.doesNotMatch(await doctor(), REFUSAL);
    await nodes.start(1);
    assert.equal(await seesSalaries(nodes, 1), config !== ACLS);
    await nodes.stop(1);
  }
});

test('a new broker and a dedicated controller refuse to join without an authorizer, while the cluster keeps serving', async (context) => {
  const nodes = await NodeProcesses.create(context);
  const voters = [1, 2, 3];
  const configure = (id: number, config: Record<string, string>) =>
    nodes.configureMember(id, voters, { ...config, 'process.roles': voters.includes(id) ? 'controller' : 'broker' });
  for (const id of [...voters, 4]) configure(id, ACLS);
  await nodes.start(...voters, 4);
  await denySalaries(nodes, 4);
  await nodes.stop(3);
  for (const id of [3, 5]) {
    configure(id, REST);
    await assert.rejects(nodes.start(id), REFUSAL);
    await nodes.command(4).output(['topics', 'create', `after-${id}`]);
    configure(id, ACLS);
    await nodes.start(id);
  }
  assert.equal(await seesSalaries(nodes, 5), false);
});

test('three brokers with SASL and a super user refuse to start without an authorizer, before any ACL exists', async (context) => {
  const nodes = await NodeProcesses.create(context);
  const ids = [1, 2, 3];
  const configure = (id: number, more: Record<string, string>) =>
    nodes.configureMember(id, ids, {
      'listener.security.protocol.map': 'PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:SASL_PLAINTEXT',
      'inter.broker.listener.name': 'PLAINTEXT',
      'sasl.enabled.mechanisms': 'PLAIN',
      'sasl.mechanism.controller.protocol': 'PLAIN',
      'sasl.mechanism.inter.broker.protocol': 'PLAIN',
      'sasl.jaas.config':
        'org.apache.kafka.common.security.plain.PlainLoginModule required username="admin" password="pw" user_admin="pw" user_alice="pw";',
      'super.users': 'User:admin',
      ...more,
    });
  const refusal = /every other user would have full access too/;
  for (const id of ids) {
    configure(id, {});
    await assert.rejects(nodes.start(id), refusal);
  }
  assert.match((await nodes.command(1).run(['doctor', '--config', 'server.properties', '--json'])).stdout, refusal);
  for (const id of ids) configure(id, { [NAME]: '' });
  await nodes.start(...ids);
  await using alice = new Client({
    brokers: nodes.address(2),
    sasl: { mechanism: 'PLAIN', username: 'alice', password: 'pw' },
  });
  await alice.admin().createTopic({ name: 'open-on-purpose' });
});
