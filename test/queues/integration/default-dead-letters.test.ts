/** The dead letters of a share group that has no stored dead-letter topic name. */
import assert from 'node:assert/strict';
import { after, describe, it } from 'node:test';
import { eventually } from '../../../src/common/base/until.test-support.ts';
import { Client, string } from '../../../src/index.ts';
import { startCluster } from '../../../src/testing/index.ts';
import { QUEUE_BROKER_SETTINGS } from '../../harness/clients/queue-scenarios.ts';
import { SluiceCommand } from '../../harness/sluice/sluice-command.ts';

const PREFIX = 'errors.deadletterqueue.';
const ENABLED = { [`${PREFIX}group.enable`]: 'true' };
const logger = { warn: () => undefined };

const cluster = await startCluster({ config: QUEUE_BROKER_SETTINGS });
const client = new Client({ brokers: cluster.bootstrapServers, logger });
const admin = client.admin();
const sluice = new SluiceCommand({ brokers: cluster.bootstrapServers });
after(() => client.close().finally(() => cluster.close()));

async function alter(on: Client, type: 'topic' | 'group' | 'broker', name: string, set: Record<string, string>) {
  const [outcome] = await on.admin().alterConfigs([{ type, name, set }]);
  assert.ok(outcome!.ok);
}

/** Rejects the value `rejected`, and releases any other until the group has finished every record. */
async function fail(on: Client, groupId: string, topic: string, values = ['lamp']): Promise<void> {
  await on.producer().sendAll(values.map((value) => ({ topic, key: 'key', value, headers: { trace: 't' } })));
  await using consumer = on.shareConsumer({ groupId, topics: [topic], value: string });
  for (let left = values.length; left > 0;) {
    for (const record of await consumer.receive()) {
      const isRejected = record.value === 'rejected';
      await record[isRejected ? 'reject' : 'release']({ reason: `no ${record.value}` });
      if (isRejected || record.deliveryCount === 5) left--;
    }
  }
  await eventually(async () => assert.equal((await on.admin().describeQueue(groupId)).unfinished, 0));
}

async function summaryOf(on: Client, group: string): Promise<string[]> {
  const { letters } = await on.admin().listDeadLetters(group);
  return letters.map(({ content, key, value, reason }) => `${content} ${key} ${value} ${reason}`);
}

const POSITION_ONLY = 'omitted null null Offset delivery count exceeded the threshold.';
const exists = async (topic: string) => (await admin.listTopics()).some(({ name }) => name === topic);
const doctor = async () => (await sluice.run(['doctor'])).stdout.replaceAll(/\s+/g, ' ');

describe('a share group without a stored dead-letter topic', { timeout: 60_000 }, () => {
  it('keeps a record that reaches the delivery limit, but not a rejected one', async () => {
    await fail(client, 'shipping', 'orders', ['rejected']);
    await assert.rejects(admin.listDeadLetters('shipping'), /has no dead-letter topic yet/);
    await fail(client, 'shipping', 'orders', ['rejected', 'lamp']);
    assert.deepEqual(await summaryOf(client, 'shipping'), ['copied key lamp no lamp']);
    const [topic] = await admin.describeConfigs([{ type: 'topic', name: 'dlq.shipping', options: ['retention.ms'] }]);
    assert.equal(topic!.ok && topic.entries[0]!.value, '-1');
    assert.equal((await admin.describeQueue('shipping')).dead, 1);
    assert.match(
      await sluice.output(['groups', 'dead-letters', 'shipping']),
      /^0:0 +orders-0@2 .* no lamp +key +lamp$/m,
    );
    assert.equal(await sluice.output(['groups', 'redrive', 'shipping', '--yes']), 'Sent 1 dead letter again.\n');
    const again = (await cluster.records('orders')).at(-1)!;
    assert.deepEqual([again.key, again.value, again.headers.map(({ key }) => key)], ['key', 'lamp', ['trace']]);
  });

  it('gets a shortened topic name if its ID is long', async () => {
    const groups = ['a', 'b'].map((last) => `${'long/'.repeat(60)}${last}`);
    for (const [at, group] of groups.entries()) await fail(client, group, `long-${at}`);
    const topics = await Promise.all(groups.map(async (group) => (await admin.listDeadLetters(group)).topic));
    for (const topic of topics) assert.match(topic, /^dlq\.[a-z_]{228}-[0-9a-f]{16}$/);
    assert.notEqual(topics[0], topics[1]);
  });

  it("gets a topic with a hash if the plain name collides with another group's", async () => {
    await fail(client, 'a.b', 'dots', ['dot']);
    await fail(client, 'a_b', 'underscores', ['underscore']);
    assert.deepEqual(await summaryOf(client, 'a.b'), ['copied key dot no dot']);
    assert.deepEqual(await summaryOf(client, 'a_b'), ['copied key underscore no underscore']);
    assert.match((await admin.listDeadLetters('a_b')).topic, /^dlq\.a_b-[0-9a-f]{16}$/);
    await admin.deleteTopic('dlq.a.b');
    await fail(client, 'a_b', 'underscores', ['later']);
    assert.equal((await admin.redriveDeadLetters({ group: 'a_b' })).sent, 2);
  });

  it('keeps only the position of a compacted record, and never redrives it', async () => {
    await admin.createTopic({ name: 'profiles', configs: { 'cleanup.policy': 'compact' } });
    await fail(client, 'indexing', 'profiles');
    const { sent, skipped } = await admin.redriveDeadLetters({ group: 'indexing' });
    assert.equal(sent, 0);
    assert.match(skipped[0]!.reason, /profiles is compacted/);
    assert.deepEqual(await summaryOf(client, 'indexing'), [POSITION_ONLY]);
    await alter(client, 'group', 'indexing', { [`${PREFIX}topic.name`]: 'dlq.indexing' });
    assert.equal((await admin.redriveDeadLetters({ group: 'indexing' })).sent, 1);
  });

  it('keeps a dead letter pending until --to allows a topic whose offsets were deleted', async () => {
    for (const topic of ['returns', 'refunds']) await fail(client, 'support', topic);
    await eventually(async () => assert.ok((await admin.deleteShareGroupOffsets('support', ['refunds']))[0]!.ok));
    const { sent, skipped } = await admin.redriveDeadLetters({ group: 'support' });
    assert.deepEqual([sent, /no offsets in refunds/.test(skipped[0]!.reason)], [1, true]);
    assert.equal((await admin.listDeadLetters('support')).letters.length, 1);
    assert.equal((await admin.redriveDeadLetters({ group: 'support', to: 'refunds' })).sent, 1);
  });

  it('opts out with an empty name, which deadLetterTopic: false stores', async () => {
    await alter(client, 'group', 'careless', { [`${PREFIX}topic.name`]: '' });
    await fail(client, 'careless', 'clicks');
    assert.equal(await exists('dlq.careless'), false);
    for (const [topic, groupId] of [
      ['pings', 'pings'],
      ['clicks', 'counting'],
    ] as const) {
      await using queue = client.queue(topic, { groupId, deadLetterTopic: false, plainTopic: true, backoff: 0 });
      await queue.add(1);
      void queue.process(() => assert.fail('broken'), { onError: () => undefined });
      await eventually(async () => {
        const { givenUp, unfinished } = await admin.describeQueue(groupId);
        assert.deepEqual([givenUp! > 0, unfinished], [true, 0]);
      });
      assert.equal(await exists(`dlq.${groupId}`), false);
    }
  });

  for (const [group, configs, reason, correction] of [
    ['blocked', {}, /dlq\.blocked: the topic is not enabled/, ENABLED],
    [
      'tiny',
      { ...ENABLED, 'max.message.bytes': '100' },
      /dlq\.tiny: .*MESSAGE_TOO_LARGE/,
      { 'max.message.bytes': '9999' },
    ],
  ] as const) {
    it(`keeps the record unfinished while its topic is ${group}, and doctor says why`, async () => {
      await admin.createTopic({ name: `dlq.${group}`, configs });
      const failing = fail(client, group, `${group}-parcels`);
      await eventually(async () => assert.match((await admin.describeQueue(group)).problems.join(), reason));
      assert.match(await doctor(), reason);
      await alter(client, 'topic', `dlq.${group}`, correction);
      await failing;
      assert.deepEqual(await summaryOf(client, group), ['copied key lamp no lamp']);
    });
  }

  it('can use a topic that a reader has created automatically', async () => {
    const topics = ['dlq.watched', 'watched'];
    await using reader = client.consumer({ topics, createTopics: true, until: 'end' });
    await reader.run(() => undefined);
    const options = [`${PREFIX}group.enable`, 'retention.ms'];
    const described = await admin.describeConfigs(topics.map((name) => ({ type: 'topic', name, options })));
    assert.deepEqual(
      described.map((each) => each.ok && each.entries.map(({ value }) => value).sort()),
      [
        ['-1', 'true'],
        ['604800000', 'false'],
      ],
    );
    await fail(client, 'watched', 'watched');
    assert.equal((await cluster.records('dlq.watched')).length, 1);
  });

  it('shows its unset configs as null, and warns before they are turned off', async () => {
    const options = [`${PREFIX}topic.name`, `${PREFIX}copy.record.enable`];
    const [described] = await admin.describeConfigs([{ type: 'group', name: 'shipping', options }]);
    assert.deepEqual(described!.ok && described.entries.map(({ value }) => value), [null, null]);
    const preview = async (change: string) =>
      (await sluice.run(['config', 'alter', 'group', 'shipping', '--set', change, '--dry-run'])).stderr;
    assert.match(await preview(`${options[0]}=`), /are lost, without a dead letter/);
    assert.match(await preview(`${options[1]}=false`), /lose the job's key and value/);
  });

  it('counts only its own dead letters in a topic that another group names', async () => {
    await fail(client, 'owner', 'owned');
    await alter(client, 'group', 'guest', { [`${PREFIX}topic.name`]: 'dlq.owner' });
    const counts = () => Promise.all(['owner', 'guest'].map(async (id) => (await admin.describeQueue(id)).dead));
    await fail(client, 'guest', 'visits', ['rejected', 'rejected']);
    assert.deepEqual(await counts(), [1, 2]);
    await fail(client, 'guest', 'visits', ['rejected']);
    await admin.redriveDeadLetters({ group: 'guest', records: [{ partition: 0, offset: 2 }], skip: true });
    await fail(client, 'guest', 'visits', ['rejected']);
    assert.deepEqual(await counts(), [1, 3]);
  });

  it('does not copy its own dead letters endlessly', async () => {
    await admin.createTopic({ name: 'dlq.loop', configs: ENABLED });
    await fail(client, 'loop', 'dlq.loop');
    assert.equal((await cluster.records('dlq.loop')).length, 1);
    assert.match(await doctor(), /discard records.*dlq\.loop: the group reads it/);
  });

  it('gets no topic if creation is explicitly turned off', async () => {
    await alter(client, 'broker', '', { [`${PREFIX}auto.create.topics.enable`]: 'false' });
    await fail(client, 'strict', 'audits');
    assert.equal(await exists('dlq.strict'), false);
    assert.match(await doctor(), /dlq\.strict: the topic does not exist/);
  });

  it('keeps the record while the dead-letter topic has no leader', async () => {
    await using three = await startCluster({ brokers: 3, config: QUEUE_BROKER_SETTINGS });
    await using own = new Client({ brokers: three.bootstrapServers, logger });
    await own.admin().createTopics([
      { name: 'orders', assignments: [[1]] },
      { name: 'dlq.patient', assignments: [[3]], configs: { [`${PREFIX}group.enable`]: 'true' } },
    ]);
    await fail(own, 'patient', 'orders', ['desk']);
    await three.broker(3).stop();
    const failing = fail(own, 'patient', 'orders');
    await eventually(async () =>
      assert.match((await own.admin().describeQueue('patient')).problems.join(), /no leader/),
    );
    await three.broker(3).start();
    await failing;
    assert.deepEqual(await summaryOf(own, 'patient'), ['copied key lamp no lamp', 'copied key desk no desk']);
  });

  it('keeps a copy on three secured brokers, unless the group turns copies off', async () => {
    const config = { ...QUEUE_BROKER_SETTINGS, [`${PREFIX}topic.name.prefix`]: 'dead.' };
    const may = (operation: string, resourceType: string, resourceName: string) => ({
      operation,
      resourceType,
      resourceName,
    });
    const acls = [
      ...['read', 'write', 'describeConfigs'].map((operation) => may(operation, 'topic', 'salaries')),
      ...['describe', 'describeConfigs'].map((operation) => may(operation, 'group', 'payroll')),
      may('read', 'group', 'payroll.redrive'),
      may('read', 'topic', 'dead.payroll'),
    ];
    const users = { admin: 'secret', operator: { password: 'secret', acls } };
    await using secured = await startCluster({ brokers: 3, tls: true, topics: ['salaries'], users, config });
    await using root = new Client({ ...secured.clientSettings('admin').sluice, logger });
    await using operator = new Client({ ...secured.clientSettings('operator').sluice, logger });
    await fail(root, 'payroll', 'salaries', ['shown']);
    await alter(root, 'group', 'payroll', { [`${PREFIX}copy.record.enable`]: 'false' });
    await fail(root, 'payroll', 'salaries', ['secret']);
    assert.deepEqual(await summaryOf(operator, 'payroll'), [POSITION_ONLY, 'copied key shown no shown']);
    assert.equal((await operator.admin().redriveDeadLetters({ group: 'payroll' })).sent, 2);
    const values = (await secured.records('salaries')).map(({ value }) => value);
    assert.deepEqual(values.slice(2).sort(), ['secret', 'shown']);
  });
});
