/** The setup of a consumer's dead-letter topic and its warnings, on three secured brokers. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { Cluster } from '../../../src/client/cluster/cluster.ts';
import { DeadLetterTopic } from '../../../src/client/typed/dead-letter-topic.ts';
import { eventually } from '../../../src/common/base/until.test-support.ts';
import { Client } from '../../../src/index.ts';
import { startCluster } from '../../../src/testing/index.ts';

const may = (operation: string) => ({
  password: 'secret',
  acls: ['failed', 'missing'].map((resourceName) => ({ resourceType: 'topic', resourceName, operation })),
});

/** Calls the check directly, because a consumer does not tell when it has finished. */
async function warningsOf({ brokers, ...settings }, deadLetterTopic: string): Promise<string> {
  const lines: string[] = [];
  await using cluster = new Cluster({
    ...settings,
    bootstrapServers: brokers,
    logger: { warn: (line) => lines.push(line) },
  });
  await new DeadLetterTopic({ cluster, consumer: {} }, deadLetterTopic, cluster.closing).setUp({ retries: Infinity });
  return lines.join('\n');
}

test('only a dead-letter topic that is unusable or expires records causes a warning', async () => {
  const users = { admin: 'secret', writer: may('write'), reader: may('read') };
  await using cluster = await startCluster({ brokers: 3, tls: true, topics: ['failed'], users });
  for (const [user, topic, expected] of [
    ['writer', 'failed', /^$/],
    ['admin', 'failed', /expires records.*sluice config alter topic failed --set retention.ms=-1$/],
    ['writer', 'missing', /does not exist and cannot be created/],
    ['admin', 'missing', /^$/],
    ['writer', 'missing', /^$/],
    ['reader', 'failed', /Write permission/],
    ['writer', 'hidden', /Write permission/],
  ] as const)
    assert.match(await warningsOf(cluster.clientSettings(user).sluice, topic), expected, `${user}, ${topic}`);
});

test('a consumer logs each warning once, however often its loop starts', async () => {
  await using cluster = await startCluster({ topics: ['orders', 'failed'] });
  const lines: string[] = [];
  await using client = new Client({ brokers: cluster.bootstrapServers, logger: { warn: (line) => lines.push(line) } });
  await cluster.produce('orders', [{ value: 'lamp' }]);
  const consumer = client.consumer({ groupId: 'g', topics: ['orders'], until: 'end' });
  const untilWarned = () => eventually(() => assert.ok(lines.length >= 2));
  for (const method of ['run', 'runBatches']) await consumer[method](untilWarned, { deadLetterTopic: 'failed' });
  assert.match(lines.join('\n'), /^without classifyError.*\n.*failed expires records.*$/);
});

test('a consumer creates its dead-letter topic with unlimited retention, even after it was deleted', async () => {
  await using cluster = await startCluster({ topics: ['orders'], config: { 'auto.create.topics.enable': false } });
  await using client = new Client({ brokers: cluster.bootstrapServers, logger: { warn: () => undefined } });
  const admin = client.admin();
  const untilKept = () =>
    eventually(async () => {
      const [topic] = await admin.describeConfigs([{ type: 'topic', name: 'failed', options: ['retention.ms'] }]);
      assert.equal(topic!.ok && topic.entries[0]!.value, '-1');
    });
  const consumer = client.consumer({ groupId: 'g', topics: ['orders'] });
  const running = consumer.run(() => assert.fail('no stock'), { retries: 0, deadLetterTopic: 'failed' });
  await untilKept();
  await admin.deleteTopics(['failed']);
  await sleep(1100);
  await cluster.produce('orders', [{ value: 'lamp' }]);
  await untilKept();
  await consumer.close();
  await running;
  assert.equal((await cluster.records('failed')).length, 1);
});

test('at its first dead letter, a consumer warns once of each permission that it lacks, and continues', async () => {
  const acls = [
    { operation: 'read', resourceType: 'topic', resourceName: 'orders' },
    { operation: 'read', resourceType: 'group', resourceName: 'g' },
    { operation: 'write', resourceType: 'topic', resourceName: 'failed' },
  ];
  const users = { admin: 'secret', service: { password: 'secret', acls } };
  await using cluster = await startCluster({ topics: { orders: 1, failed: 2 }, users });
  const lines: string[] = [];
  const logger = { warn: (line: string) => lines.push(line) };
  await using client = new Client({ ...cluster.clientSettings('service').sluice, logger });
  const run = async (keys: readonly string[]) => {
    await cluster.produce(
      'orders',
      keys.map((key) => ({ key, value: 'lamp' })),
    );
    await using consumer = client.consumer({ groupId: 'g', topics: ['orders'], until: 'end' });
    await consumer.run(({ key }) => assert.equal(String(key), 'good'), {
      classifyError: () => 'permanent',
      deadLetterTopic: 'failed',
    });
    return lines.filter((line) => line.includes('permission')).sort();
  };
  assert.deepEqual(await run(['good']), []);
  const [hidden, retention, ...others] = await run(['a', 'b', 'c', 'd']);
  assert.match(hidden!, /may not appear in alerts.*Read permission on topic failed and on group g\.redrive$/);
  assert.match(retention!, /may expire.*DescribeConfigs permission on topic failed$/);
  assert.deepEqual([others, (await cluster.records('failed')).length], [[], 4]);
});

test('an outage of the redrive group delays the consumer once, and not for each partition', async (context) => {
  await using cluster = await startCluster({ topics: { failed: 2 } });
  cluster.addFault({ requests: 'OffsetCommit', group: 'g.redrive', error: 'COORDINATOR_NOT_AVAILABLE' });
  await using own = new Cluster({ bootstrapServers: cluster.bootstrapServers, logger: { warn: () => undefined } });
  const topic = new DeadLetterTopic({ cluster: own, consumer: { groupId: 'g' } }, 'failed', own.closing);
  await topic.onWritten(0);
  const after = context.mock.method(own.dependencies.clock, 'after');
  const written = topic.onWritten(1);
  const delays = after.mock.calls.map((call) => call.arguments[0]);
  await written;
  assert.deepEqual([delays.includes(0), delays.includes(5000)], [true, false]);
});
