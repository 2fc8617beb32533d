/** What a group that has never fetched finds: on a plain topic, and on a queue that another group works on. */
import assert from 'node:assert/strict';
import { after, describe, it } from 'node:test';
import { eventually } from '../../../src/common/base/until.test-support.ts';
import { Client, type QueueOptions } from '../../../src/index.ts';
import { startCluster } from '../../../src/testing/index.ts';
import { QUEUE_BROKER_SETTINGS } from '../../harness/clients/queue-scenarios.ts';

const acls = ['topic', 'group'].map((resourceType) => ({ operation: 'read', resourceType, resourceName: 'guarded' }));
const users = { admin: 'secret', worker: { password: 'secret', acls } };
const cluster = await startCluster({ config: QUEUE_BROKER_SETTINGS, users });
const warnings: string[] = [];
const connect = (user: string) =>
  new Client({ ...cluster.clientSettings(user).sluice, logger: { warn: (line) => warnings.push(line) } });
const client = connect('admin');
const admin = client.admin();
after(() => client.close().finally(() => cluster.close()));

/** Adds a job as a plain producer, and resolves once a worker has run it. */
async function runJob(topic: string, options: QueueOptions<unknown>, on = client): Promise<void> {
  await client.producer().send({ topic, value: '1' });
  await using queue = on.queue(topic, options);
  const stop = new AbortController();
  await queue.process(() => stop.abort(), { signal: stop.signal });
}

describe('a worker on a topic that a producer created', { timeout: 60_000 }, () => {
  it('is rejected until the topic is converted, with its own group or without the permission to convert', async () => {
    await using worker = connect('worker');
    for (const [topic, groupId, on, command] of [
      ['emails', 'mailers', client, 'sluice queues create emails --group mailers'],
      ['guarded', 'guarded', worker, 'sluice queues create guarded'],
    ] as const) {
      const rejection = { code: 'NOT_A_QUEUE', message: new RegExp(`"${command}", or set plainTopic: true`) };
      await assert.rejects(runJob(topic, { groupId }, on), rejection);
      await admin.createQueue(topic, { groupId });
      await runJob(topic, { groupId }, on);
    }
  });

  it('only warns with plainTopic, with a position, or if no job can expire or the topic cannot be converted', async () => {
    await admin.createTopic({ name: 'kept', configs: { 'retention.ms': '-1' } });
    for (const [topic, plainTopic] of [
      ['events', true],
      ['events', false],
      ['kept', false],
      ['dlq.other', false],
    ] as const) {
      warnings.length = 0;
      await runJob(topic, { groupId: 'readers', plainTopic });
      assert.match(warnings.join(), new RegExp(`topic ${topic} is not a queue`));
    }
    await runJob('unchecked', { groupId: 'readers', setup: false });
    await assert.rejects(runJob('unread', { groupId: 'readers' }), { code: 'NOT_A_QUEUE' });
  });
});

it("a queue's second group counts and lists its own jobs before its first fetch", { timeout: 60_000 }, async () => {
  await using first = client.queue<number>('reports');
  await first.add(0, { id: 'cancelled' });
  await first.cancel('cancelled');
  await first.add(0, { delayMs: 3_600_000 });
  await first.addAll([1, 2, 3].map((value) => ({ value })));
  void first.process((job) => (job.value === 3 ? job.reject('no') : 'result'));
  await eventually(async () => assert.partialDeepStrictEqual(await first.counts(), { done: 2, dead: 1 }));

  await using audit = client.queue<number>('reports', { groupId: 'audit' });
  const none = { waiting: 0, running: 0, retrying: 0, delayed: 0, done: 0, dead: 0, cancelled: 0 };
  assert.deepEqual(await audit.counts(), { ...none, waiting: 3, delayed: 1, cancelled: 1 });
  assert.deepEqual((await audit.list({ state: 'done' })).jobs, []);
  const { jobs } = await audit.list({ state: 'waiting' });
  assert.deepEqual(
    jobs.map(({ value, state, attempts, result, failures }) => [value, state, attempts, result, failures]),
    [1, 2, 3].map((value) => [value, 'waiting', 0, undefined, undefined]),
  );
  await admin.createQueue('reports', { groupId: 'audit' });
  assert.partialDeepStrictEqual(await admin.describeQueue('audit'), { waiting: 3, delayed: 1 });

  await admin.alterConfigs([{ type: 'group', name: 'live', set: { 'share.auto.offset.reset': 'latest' } }]);
  assert.deepEqual(await client.queue('reports', { groupId: 'live' }).counts(), none);
  void audit.process(() => undefined);
  await eventually(async () => assert.deepEqual(await audit.counts(), { ...none, done: 3, delayed: 1, cancelled: 1 }));
});
