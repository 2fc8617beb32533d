/** Three brokers that require SCRAM close the connections of deleted users and revoked tokens. */
import assert from 'node:assert/strict';
import { after, before, it } from 'node:test';
import { Client } from '../../../src/client/public/client.ts';
import { eventually, until } from '../../../src/common/base/until.test-support.ts';
import { fetch } from '../../../src/common/protocol/apis/fetch.ts';
import { metadata } from '../../../src/common/protocol/apis/metadata.ts';
import { connectTo } from '../../harness/security/rejected-clients.ts';
import { InProcessNodes } from '../../harness/sluice/in-process-nodes.ts';
import { SluiceCommand } from '../../harness/sluice/sluice-command.ts';

const IDS = [1, 2, 3];
const mechanism = 'SCRAM-SHA-256';
const password = 'secret';
const as = (username: string, more = {}) => ({ sasl: { mechanism, username, password, ...more } });

let nodes: InProcessNodes;
let client: Client;

before(async () => {
  nodes = await InProcessNodes.start({
    count: 3,
    voters: IDS,
    config: (id, all) => ({
      listeners: `BROKER://${all.address(id)},CONTROLLER://${all.address(id, 'controller')}`,
      'listener.security.protocol.map': 'BROKER:SASL_PLAINTEXT,CONTROLLER:SASL_PLAINTEXT',
      'inter.broker.listener.name': 'BROKER',
      'sasl.enabled.mechanisms': mechanism,
      'sasl.mechanism.controller.protocol': mechanism,
      'sasl.mechanism.inter.broker.protocol': mechanism,
      'sasl.jaas.config': `org.apache.kafka.common.security.scram.ScramLoginModule required username="node" password="${password}";`,
      'sluice.initial.scram.credentials': `${mechanism}=[name=admin,password=${password}]`,
      'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
      'super.users': 'User:node;User:admin;User:alice;User:bob;User:carol',
      'delegation.token.secret.key': 'key-of-all-brokers',
    }),
  });
  client = new Client({ brokers: nodes.address(1), ...as('admin') });
  await client.admin().createTopic({ name: 'payroll', replicationFactor: 3 });
});

after(async () => {
  await client?.close();
  await nodes?.close();
});

/** One connection to each broker. A broker may not know a new credential yet. */
const connectEverywhere = (options: ReturnType<typeof as>) =>
  Promise.all(IDS.map((id) => eventually(() => connectTo(nodes.address(id), options))));
type Connections = Awaited<ReturnType<typeof connectEverywhere>>;

const use = (connections: Connections) =>
  Promise.all(connections.map((each) => each.request(metadata, { topics: [] })));
/** Sends nothing, so the brokers must act on their own. */
const untilClosed = (connections: Connections) => until(() => connections.every(({ usable }) => !usable));

it('a new password keeps connections, and deleting the user closes them, even if it is created again', async () => {
  const admin = client.admin();
  await admin.createUsers([{ name: 'alice', password }]);
  const [old, others] = [await connectEverywhere(as('alice')), await connectEverywhere(as('admin'))];
  await admin.createUsers([{ name: 'alice', password: 'rotated' }]);
  const rotated = await connectEverywhere(as('alice', { password: 'rotated' }));
  await use(old);

  await admin.deleteUsers([{ name: 'alice' }]);
  await admin.createUsers([{ name: 'alice', password: 'again' }]);
  await untilClosed([...old, ...rotated]);
  const recreated = await connectEverywhere(as('alice', { password: 'again' }));
  await use([...others, ...recreated]);
  for (const each of [...others, ...recreated]) await each.close();
});

it('the waiting fetch of a deleted user ends without the records that are written later', async () => {
  await client.admin().createUsers([{ name: 'bob', password }]);
  const connections = await connectEverywhere(as('bob'));
  const [topic] = (await connections[0]!.request(metadata, { topics: [{ name: 'payroll' }] })).topics;
  const leader = connections[topic!.partitions[0]!.leaderId - 1]!;
  const partitions = [{ partition: 0, fetchOffset: 0, partitionMaxBytes: 1000 }];
  const topics = [{ topic: 'payroll', topicId: topic!.topicId, partitions }];
  const waiting = leader.request(fetch, { maxWaitMs: 3_600_000, minBytes: 1, topics });
  await client.admin().deleteUsers([{ name: 'bob' }]);
  await untilClosed(connections);
  await client.producer().send({ topic: 'payroll', value: 'after' });
  const { responses } = await waiting;
  assert.equal(responses[0]!.partitions[0]!.records?.length ?? 0, 0);
});

it('revoking a token, or shortening its life, closes only the connections of that token', async () => {
  const admin = client.admin();
  const connectWithToken = async () => {
    const { id, hmac } = await admin.createDelegationToken();
    return { hmac, connections: await connectEverywhere(as(id, { password: hmac, delegationToken: true })) };
  };
  const [revoked, shortened, kept] = await Promise.all([connectWithToken(), connectWithToken(), connectWithToken()]);
  await admin.expireDelegationToken(revoked.hmac);
  await admin.expireDelegationToken(shortened.hmac, 1500);
  await admin.renewDelegationToken(kept.hmac);
  await untilClosed([...revoked.connections, ...shortened.connections]);
  await use(kept.connections);
  for (const each of kept.connections) await each.close();
});

it('deleting the last password of a user revokes its tokens, but not those of others', async () => {
  const admin = client.admin();
  const credentials = [mechanism, 'SCRAM-SHA-512'].map((each) => ({ name: 'dave', mechanism: each, password }));
  for (const each of credentials) await admin.createUsers([each]);
  const [owned, other] = [
    await admin.createDelegationToken({ owner: 'User:dave' }),
    await admin.createDelegationToken(),
  ];
  const asToken = ({ id, hmac }: typeof owned) => as(id, { password: hmac, delegationToken: true });
  const kept = await connectEverywhere(asToken(other));

  await admin.createUsers([{ name: 'dave', password: 'rotated' }]);
  await admin.deleteUsers([{ name: 'dave', mechanism }]);
  assert.equal((await admin.deleteUsers([{ name: 'dave', mechanism }]))[0]!.ok, false);
  // Each broker has seen the deletion once it knows this later token.
  for (const each of await connectEverywhere(asToken(await admin.createDelegationToken()))) await each.close();
  const revoked = await connectEverywhere(asToken(owned));

  await admin.deleteUsers([{ name: 'dave', mechanism: 'SCRAM-SHA-512' }]);
  await admin.createUsers([{ name: 'dave', password }]);
  await untilClosed(revoked);
  for (const id of IDS)
    await assert.rejects(connectTo(nodes.address(id), asToken(owned)), { code: 'AUTHENTICATION_FAILED' });
  assert.deepEqual(await admin.listDelegationTokens(['User:dave']), []);
  await use(kept);
  for (const each of kept) await each.close();
});

it('the CLI says how to cut off the old password, and lets administrators delete themselves', async () => {
  await client.admin().createUsers([{ name: 'carol', password }]);
  await client.admin().createUsers([{ name: 'carol', password, mechanism: 'SCRAM-SHA-512' }]);
  const connections = await connectEverywhere(as('carol'));
  const sluice = new SluiceCommand({ brokers: nodes.address(2) });
  const environment = {
    SLUICE_SECURITY_PROTOCOL: 'SASL_PLAINTEXT',
    SLUICE_SASL_MECHANISM: mechanism,
    SLUICE_SASL_USERNAME: 'carol',
    SLUICE_SASL_PASSWORD: password,
  };
  const replace = ['users', 'create', 'carol'];
  const preview = await sluice.run([...replace, '--dry-run'], { environment });
  const refusal = await sluice.run(replace, { environment });
  const question = await sluice.run(replace, { environment, terminal: ['stdin'], input: 'n\n' });
  for (const { stderr } of [preview, refusal, question])
    assert.match(stderr, /revokes nothing.*Deleting the user closes its connections/);
  assert.deepEqual([refusal.code, refusal.stdout], [1, '']);
  assert.match(refusal.stderr, /needs --yes; nothing was changed/);
  assert.match(question.stderr, /Replace the password of the user carol\? \[y\/N]/);
  await sluice.output([...replace, '--password-file', '-'], { environment, input: password });
  await use(connections);
  assert.match(await sluice.output(['users', 'delete', 'carol'], { environment }), /SCRAM-SHA-512.*SCRAM-SHA-256/s);
  await untilClosed(connections);
});

it('deleting the user of the nodes disconnects its clients, but the cluster can still create it again', async () => {
  const connections = await connectEverywhere(as('node'));
  await use(connections);
  await client.admin().deleteUsers([{ name: 'node' }]);
  await untilClosed(connections);
  assert.ok((await client.admin().createUsers([{ name: 'node', password }]))[0]!.ok);
  await client.producer().send({ topic: 'payroll', value: 'replicated' });
});
