/** How a topic becomes a queue, who may do that, and what keeps its jobs. */

import assert from 'node:assert/strict';
import { after, before, describe, it } from 'node:test';
import { eventually } from '../../../src/common/base/until.test-support.ts';
import { type Admin, Client, type Queue } from '../../../src/index.ts';
import type { BrokerServices } from '../../../src/server/broker/services.ts';
import { durableEnd } from '../../../src/server/storage/log/log-fixture.test-support.ts';
import { QUEUE_BROKER_SETTINGS } from '../../harness/clients/queue-scenarios.ts';
import { blocksOf } from '../../harness/manual/blocks.ts';
import { SluiceCommand } from '../../harness/sluice/sluice-command.ts';
import { argumentsOf } from '../../harness/sluice/suggestions.ts';
import { type InProcessNode, startTestBroker } from '../../harness/sluice/test-broker.ts';

const MODULE = 'org.apache.kafka.common.security.plain.PlainLoginModule';
const USERS = ['admin', 'worker', 'shop', 'mailer'].map((name) => `user_${name}="secret"`).join(' ');
const config = {
  ...QUEUE_BROKER_SETTINGS,
  listeners: 'SASL_PLAINTEXT://127.0.0.1:0',
  'sasl.enabled.mechanisms': 'PLAIN',
  'listener.name.sasl_plaintext.plain.sasl.jaas.config': `${MODULE} required ${USERS};`,
  'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
  'super.users': 'User:admin',
  'log.retention.check.interval.ms': '100',
};

let broker: InProcessNode;
let services: BrokerServices;
let client: Client;
let worker: Client;
let admin: Admin;

const connect = (username: string) =>
  new Client({ brokers: `127.0.0.1:${broker.port}`, sasl: { mechanism: 'PLAIN', username, password: 'secret' } });

before(async () => {
  broker = await startTestBroker({
    config,
    onServices: (found) => {
      services = found;
    },
  });
  [client, worker] = [connect('admin'), connect('worker')];
  admin = client.admin();
});
after(async () => {
  await Promise.all([client?.close(), worker?.close()]);
  await broker?.close();
});

function allow(operation: 'read' | 'create', resourceType: 'topic' | 'group', resourceName: string) {
  return admin.createAcls([
    {
      principal: 'User:worker',
      host: '*',
      resourceType,
      resourceName,
      patternType: 'literal',
      operation,
      permission: 'allow',
    },
  ]);
}

async function ownConfigs(type: 'topic' | 'group', name: string): Promise<Record<string, string | null>> {
  const [described] = await admin.describeConfigs([{ type, name }]);
  return Object.fromEntries(
    described!.entries.filter(({ source }) => source === type).map((each) => [each.name, each.value]),
  );
}

const isQueue = async (name: string) => (await ownConfigs('topic', name))['sluice.queue.enable'] === 'true';
const topicsWith = async (part: string) =>
  (await admin.listTopics()).map(({ name }) => name).filter((name) => name.includes(part));
const logOf = (topic: string) => services.logs.get({ topic, partition: 0 })!;

async function firstJob(queue: Queue<unknown>): Promise<unknown> {
  const values: unknown[] = [];
  await queue.process(({ value }) => values.push(value) && void queue.close());
  return values[0];
}

describe('queue definition', { concurrency: true, timeout: 60_000 }, () => {
  it('changes nothing unless the worker is authorized to set up dead letters', async () => {
    await Promise.all([
      allow('read', 'topic', 'whole'),
      allow('create', 'topic', 'whole'),
      allow('read', 'group', 'whole'),
    ]);
    await assert.rejects(firstJob(worker.queue('whole')), {
      message: /dlq\.whole does not exist, and the user lacks Create/,
    });
    await allow('create', 'topic', 'dlq.whole');
    await assert.rejects(firstJob(worker.queue('whole', { attempts: 3 })), { code: 'GROUP_AUTHORIZATION_FAILED' });
    await assert.rejects(admin.createQueue('whole', { attempts: 101 }), { code: 'INVALID_CONFIG' });
    assert.deepEqual([await topicsWith('whole'), await ownConfigs('group', 'whole')], [[], {}]);

    const queue = worker.queue('whole');
    const working = queue.process((job) => job.reject('declined'));
    await eventually(async () => assert.equal((await topicsWith('whole')).length, 2));
    await client.queue('whole').add(1);
    await eventually(async () => assert.equal((await admin.listDeadLetters('whole')).letters[0]?.reason, 'declined'));
    await assert.rejects(queue.pause(), { code: 'GROUP_AUTHORIZATION_FAILED' });
    await Promise.all([queue.close(), working]);
  });

  it('needs no extra permissions for options that an administrator has already set', async () => {
    const options = { attempts: 25, keepIdsMs: 1000, rateLimit: { max: 5, perMs: 100 } };
    await Promise.all([
      allow('read', 'topic', 'set'),
      allow('read', 'group', 'set'),
      admin.createQueue('set', options),
    ]);
    await client.queue('set').add(1);
    assert.equal(await firstJob(worker.queue('set', options)), 1);
    await admin.createQueue('set', { attempts: 3 });
    const own = await ownConfigs('group', 'set');
    assert.deepEqual([own['share.delivery.count.limit'], own['sluice.queue.attempts']], ['3', undefined]);
  });

  it('lets one user add jobs and another process them after the documented commands', async () => {
    const sluice = new SluiceCommand({ brokers: `127.0.0.1:${broker.port}` });
    const environment = {
      SLUICE_SECURITY_PROTOCOL: 'SASL_PLAINTEXT',
      SLUICE_SASL_MECHANISM: 'PLAIN',
      SLUICE_SASL_USERNAME: 'admin',
      SLUICE_SASL_PASSWORD: 'secret',
    };
    for (const line of blocksOf('guides/queues.md', 'Queue permissions (ACLs)')[0]!.split('\n'))
      await sluice.output(argumentsOf(line), { environment });
    await using shop = connect('shop');
    await using mailer = connect('mailer');
    await shop.queue('emails').add('welcome');
    assert.equal(await firstJob(mailer.queue('emails', { attempts: 3 })), 'welcome');
    // As in Kafka, a user who may write to no topic gets no producer ID.
    await assert.rejects(mailer.queue('emails').add('forged'), { code: 'CLUSTER_AUTHORIZATION_FAILED' });
  });

  it('lets a worker adopt a queue that an earlier release set up', async () => {
    await Promise.all([allow('read', 'topic', 'old'), allow('read', 'group', 'old')]);
    await admin.createTopic({ name: 'old', configs: { 'sluice.delayed.delivery.enable': 'true' } });
    await admin.alterConfigs([{ type: 'group', name: 'old', set: { 'sluice.share.retry.backoff.ms': '1000' } }]);
    await client.queue('old').add(1);
    assert.equal(await isQueue('old'), false);
    assert.equal(await firstJob(worker.queue('old', { deadLetterTopic: false })), 1);
    assert.equal(await isQueue('old'), true);
  });

  it('rejects a delayed job that would run immediately, even with setup disabled', async () => {
    await admin.createTopics([
      { name: 'hasty' },
      { name: 'patient', configs: { 'sluice.delayed.delivery.enable': 'true' } },
    ]);
    const [hasty, later] = [client.queue('hasty', { setup: false }), { delayMs: 60_000 }];
    await assert.rejects(hasty.add(1, later), { code: 'NOT_A_QUEUE', message: /would run immediately/ });
    await client.queue('patient', { setup: false }).add(1, later);
    await admin.createQueue('hasty');
    await hasty.add(1, later);
  });

  it("does not convert other users' topics, compacted topics or dead-letter topics", async () => {
    await admin.createTopics([{ name: 'events' }, { name: 'table', configs: { 'cleanup.policy': 'compact' } }]);
    await client.queue('events').add(1);
    assert.equal(await firstJob(client.queue('events', { groupId: 'mailer' })), 1);
    await assert.rejects(client.queue('events', { setup: false }).add(2, { id: 'a' }), { code: 'NOT_A_QUEUE' });
    await assert.rejects(admin.createQueue('table'), { code: 'NOT_A_QUEUE', message: /compacted/ });
    await client.queue('dlq.late').add(1);
    await admin.createQueue('late');
    assert.deepEqual(await Promise.all(['events', 'dlq.late', 'late'].map(isQueue)), [false, false, true]);
    for (const [name, value] of [
      ['sluice.queue.enable', 'false'],
      ['cleanup.policy', 'compact'],
    ] as const) {
      assert.equal((await admin.alterConfigs([{ type: 'topic', name: 'late', set: { [name]: value } }]))[0]?.ok, false);
    }
  });

  it('counts jobs before the first worker starts, and does not revive canceled jobs', async () => {
    const queue = client.queue('early');
    await queue.addAll([{ value: 1, id: 'a' }, { value: 2 }, { value: 3, delayMs: 3_600_000 }]);
    await queue.cancel('a');
    for (const _ of [1, 2]) await admin.createQueue('early');
    const { waiting, delayed } = await admin.describeQueue('early');
    assert.deepEqual([waiting, delayed, (await admin.groupLag('early'))[0]?.lag], [1, 1, 1]);
    assert.equal(await firstJob(queue), 2);
  });

  it('flushes single-replica queues and dead-letter topics', async () => {
    await admin.createQueue('durable');
    const { offset } = await client.queue('durable').add(1);
    assert.ok(durableEnd(logOf('durable')) > offset);
    await client.producer().send({ topic: 'dlq.durable', value: 'letter' });
    assert.equal(durableEnd(logOf('dlq.durable')), 1);
  });

  it('reports a job that blocks retention, and cancels it if its record is deleted', async () => {
    const findings = async () => {
      await Promise.all(services.features.map((feature) => feature.inspect?.()));
      const problems = services.features.flatMap((feature) => [...(feature.problems?.() ?? [])]);
      return problems.filter(({ kind }) => kind.check === 'queue-backlog').map(({ failure }) => failure.message);
    };
    await admin.createQueue('held');
    await admin.alterConfigs([{ type: 'topic', name: 'held', set: { 'retention.ms': '1' } }]);
    const queue = client.queue('held');
    await queue.add(1, { id: 'a' });
    await eventually(async () => assert.deepEqual(await findings(), ['job 0-0 of group held is retaining 1 MiB']));
    await admin.deleteRecords([{ topic: 'held', partition: 0, before: 1n }]);
    assert.deepEqual([(await queue.get('a'))?.state, await findings()], ['cancelled', []]);
  });
});

it('lets a reader see jobs but not change them, and audits the changes', async () => {
  const denied = { code: 'TOPIC_AUTHORIZATION_FAILED' };
  await using own = client.queue<number>('guarded', { partitions: 1 });
  await using foreign = worker.queue<number>('guarded');
  await own.add(1, { id: 'a' });
  await allow('read', 'topic', 'guarded');
  await eventually(async () => assert.equal((await foreign.get('a'))?.state, 'waiting'));
  await assert.rejects(foreign.add(2, { id: 'b' }), denied);
  await assert.rejects(foreign.cancel('a'), denied);
  await assert.rejects(foreign.schedule('s', { everyMs: 1000 }, 3), denied);
  await assert.rejects(foreign.unschedule('s'), denied);
  await own.cancel('a');
  const lines = broker.lines
    .map(({ fields }) => fields)
    .filter((each) => each['action'] === 'SluiceJobs' && each['resourceName'] === 'guarded');
  assert.deepEqual(
    lines.map((each) => each['outcome']),
    ['denied', 'denied', 'denied', 'done'],
  );
});

it('blocks retention for a group without workers when its topic becomes a queue', async () => {
  const topic = 'two-groups';
  await admin.createTopics([{ name: topic, partitions: 1 }]);
  const { id } = await eventually(async () => services.quorum.image().topics.byName.get(topic) ?? assert.fail());
  await eventually(async () => {
    await admin.resetShareGroupOffsets('asleep', [{ topic, partition: 0, offset: 0n }]);
  });
  await admin.createQueue(topic);
  await client.queue(topic).add(1);
  assert.equal(await firstJob(client.queue(topic)), 1);
  const ledger = [...services.queues.ledgers.loaded()].find(({ source }) => source.topicId === id)!;
  await eventually(async () => assert.equal(new Map(ledger.tables()).get('asleep')?.startOffset, 0));
  await ledger.snapshots.write();
  assert.equal(logOf(topic).maintenance.retainedFrom, 0);
});
