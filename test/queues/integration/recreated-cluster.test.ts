/** A service that outlives its cluster, as when a developer deletes the broker's data. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { until } from '../../../src/common/base/until.test-support.ts';
import { Client, startBroker } from '../../../src/index.ts';

const PATIENCE = { timeoutMs: 60_000 };

/** Returns a function that replaces the broker with an empty one. */
async function startService(context, options) {
  let broker = await startBroker();
  const warnings = [];
  const client = new Client({
    brokers: broker.bootstrapServers,
    clusterId: 'any',
    logger: { warn: (line) => warnings.push(line) },
  });
  context.after(() => client.close({ timeoutMs: 0 }).finally(() => broker.close()));
  const queue = client.queue('emails', options);
  const attempts = [];
  const working = queue.process((job) => {
    attempts.push(job.attempt);
    throw new Error('not an address');
  });
  await queue.schedule('digest', { everyMs: 3_600_000 }, {});
  await until(() => queue.health().ok, 'the worker is ready', PATIENCE);
  const recreate = async (config) => {
    await broker.close();
    broker = await startBroker({ port: broker.port, config });
    return broker.bootstrapServers;
  };
  const untilWarned = (text) => until(() => warnings.some((line) => text.test(line)), `${text}`, PATIENCE);
  return { client, queue, attempts, working, recreate, untilWarned };
}

test('a worker applies its options to the new cluster, and names the schedules that are missing', async (context) => {
  const { client, queue, attempts, recreate, untilWarned } = await startService(context, { attempts: 2, backoff: 1 });
  await recreate();
  await untilWarned(/cannot find these schedules.*: digest\./);
  await queue.add({});
  await untilWarned(/is dead after attempt 2/);
  await until(
    async () => (await client.admin().listDeadLetters('emails')).letters.length === 1,
    'a dead letter',
    PATIENCE,
  );
  assert.deepEqual([attempts, await queue.schedules()], [[1, 2], []]);
});

test('a worker leaves the creation of its topic to others, and then applies its options', async (context) => {
  const { client, attempts, recreate, untilWarned } = await startService(context, { attempts: 2, backoff: 1 });
  const brokers = await recreate();
  await untilWarned(/cannot find these schedules/);
  assert.ok((await client.admin().listTopics()).every(({ internal }) => internal));
  await using other = new Client({ brokers });
  await other.admin().createTopic({ name: 'emails', partitions: 12 });
  await other.queue('emails').add({});
  await untilWarned(/is dead after attempt 2/);
  assert.deepEqual(attempts, [1, 2]);
});

test('a worker with its own group creates no topic on the new cluster, and does not skip the first jobs', async (context) => {
  const { attempts, recreate, untilWarned } = await startService(context, { groupId: 'senders' });
  await using other = new Client({ brokers: await recreate() });
  await untilWarned(/cannot find these schedules/);
  const startsAtEarliest = async () => {
    const [group] = await other.admin().describeConfigs([{ type: 'group', name: 'senders' }]);
    return group.entries.some(({ name, value }) => name === 'share.auto.offset.reset' && value === 'earliest');
  };
  await until(startsAtEarliest, 'the worker has configured its group', PATIENCE);
  await other.admin().createTopic({ name: 'emails', partitions: 12 });
  await other.queue('emails').addAll([{ value: 1 }, { value: 2 }]);
  await until(() => attempts.filter((attempt) => attempt === 1).length === 2, 'both jobs run', PATIENCE);
});

test('a worker with its own group and without setup does not skip the jobs that precede it', async () => {
  await using broker = await startBroker();
  await using client = new Client({ brokers: broker.bootstrapServers });
  await client.queue('emails').addAll([{ value: 1 }, { value: 2 }]);
  const values = [];
  void client.queue('emails', { groupId: 'senders', setup: false }).process((job) => void values.push(job.value));
  await until(() => values.length === 2, 'both jobs run', PATIENCE);
});

test('a worker whose setup fails on the new cluster warns and keeps running', async (context) => {
  const { client, attempts, working, recreate, untilWarned } = await startService(context, {
    deadLetterTopic: 'dlq.mail',
  });
  await recreate({ 'errors.deadletterqueue.topic.name.prefix': 'dead.' });
  await untilWarned(/cannot find these schedules/);
  await client.queue('emails').add({});
  await untilWarned(/cannot be set up on the new cluster/);
  await until(() => attempts.length > 0, 'the job runs', PATIENCE);
  await Promise.all([client.close(), working]);
});
